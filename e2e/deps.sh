#!/usr/bin/env bash
# What the end-to-end tests need besides scripts/deps.sh: Go, and the programs that nodes of Kubernetes are made of.
# Sourced after scripts/deps.sh. Nothing is installed when everything is there.

# Programs, not packages, are looked for: they may come from elsewhere, and Debian's containerd would displace Docker's.
etalon_e2e_install() {
  local packages=() program package
  while read -r program package; do
    PATH=$PATH:/usr/sbin:/sbin:/usr/lib/cni command -v "$program" >/dev/null || packages+=("$package")
  done <<'TEXT'
etcd etcd-server
containerd containerd
ctr containerd
runc runc
host-local containernetworking-plugins
iptables iptables
ip iproute2
nsenter util-linux
busybox busybox
tcpdump tcpdump
openssl openssl
TEXT
  etalon_install "${packages[@]}" && etalon_go
}

# etalon_go_tool NAME VERSION PACKAGE: provides build/tools/NAME-VERSION/bin/NAME. With micromamba it comes from conda-forge.
# Otherwise the Go package is compiled, without optimization because that is faster.
etalon_go_tool() {
  local target=$PWD/build/tools/$1-$2
  [ ! -e "$target/complete" ] || return 0
  rm -rf "$target"
  { command -v micromamba >/dev/null &&
    timeout 180 micromamba create -q -y -p "$target" --no-deps --override-channels -c conda-forge "$1==$2" &&
    [ -x "$target/bin/$1" ]; } ||
    GOGC=400 GOBIN=$target/bin "${ETALON_GO:-go}" install -gcflags='github.com/...=-N -l -dwarf=false' "$3@v$2" || return
  touch "$target/complete"
}

# etalon_go_module GO MODULE@VERSION CHECKSUM: downloads the module with the program GO, and prints its directory.
etalon_go_module() {
  local downloaded
  if ! downloaded=$("$1" mod download -json "$2"); then
    echo "etalon: the download of $2 failed: $downloaded" >&2
    return 1
  fi
  if [[ $downloaded != *"\"Sum\": \"$3\""* ]]; then
    echo "etalon: $2 does not have the checksum $3: $downloaded" >&2
    return 1
  fi
  sed -n 's/.*"Dir": "\(.*\)".*/\1/p' <<<"$downloaded"
}

# The Go that compiles what is released. The checksums are those of the Go project's module golang.org/toolchain.
etalon_go_version=1.27.5
etalon_go_sum() {
  case $1 in
    amd64) echo h1:sPYjVmg/vHAi/rEghTfQ5CSKqd8QbAv6L5gH4KGPkms= ;;
    arm64) echo h1:xqtd9UKflCdYzddKKf91/hK230lMTqlPHPimV/aLMlw= ;;
    *) return 1 ;;
  esac
}

# etalon_install_pinned_go DIRECTORY
etalon_install_pinned_go() (
  local target=$1 architecture sum go source
  mkdir -p "${target%/*}" && exec 8>"$target.lock" && flock 8 || return
  [ ! -d "$target" ] || return 0
  # Any Go can download it, including the 1.19 of Debian 12.
  go=$(PATH=$PATH:/usr/local/go/bin command -v "${ETALON_GO:-go}") || { etalon_install golang-go && go=/usr/bin/go; } || return
  architecture=$("$go" env GOHOSTARCH) || return
  if ! sum=$(etalon_go_sum "$architecture"); then
    echo "etalon: e2e/deps.sh has no checksum of Go $etalon_go_version for $architecture"
    return 1
  fi
  echo "etalon: installing Go $etalon_go_version in $target"
  source=$(etalon_go_module "$go" "golang.org/toolchain@v0.0.1-go$etalon_go_version.linux-$architecture" "$sum") || return
  # A module cannot contain executable files or further files called go.mod.
  rm -rf "$target.new" && cp -r --no-preserve=mode "$source" "$target.new" && chmod -R +x "$target.new"/{bin,pkg/tool} &&
    find "$target.new" -name _go.mod -execdir cp _go.mod go.mod ';' && mv "$target.new" "$target"
) >&2

# Sets ETALON_GO to the pinned Go, whatever other Go is installed.
etalon_pinned_go() {
  local target=$PWD/build/tools/go-$etalon_go_version
  [ -d "$target" ] || etalon_install_pinned_go "$target" || return
  unset GOROOT  # It would select the compiler and the standard library of another Go.
  export ETALON_GO=$target/bin/go
}

# Sets ETALON_GO to a Go for the tests: an installed one from 1.27 on, or else the pinned one.
etalon_go() {
  local candidate version
  for candidate in "${ETALON_GO:-}" "$(command -v go)" /usr/local/go/bin/go; do
    [ -x "$candidate" ] || continue
    version=$("$candidate" env GOVERSION 2>/dev/null)
    if [ "$(printf '%s\n' 1.27 "${version#go}" | sort -V | head -n 1)" = 1.27 ]; then
      export ETALON_GO=$candidate
      return 0
    fi
  done
  etalon_pinned_go
}
