#!/usr/bin/env bash
# Installs what the build needs on Debian 12 or 13, saying so. Sourced by ./run and ./test, or run by itself.
# Nothing is installed when everything is there. Root or sudo is needed only when something is missing.

etalon_packages=(
  cmake ninja-build g++ ccache lld git ca-certificates python3 python3-yaml procps
  protobuf-compiler libprotobuf-dev libprotozero-dev protobuf-compiler-grpc libgrpc++-dev
  librocksdb-dev libgoogle-perftools-dev nlohmann-json3-dev libyaml-cpp-dev libcli11-dev libfmt-dev libabsl-dev
  zlib1g-dev libcsv-dev libgtest-dev libgmock-dev libbenchmark-dev libcpprest-dev libssl-dev prometheus-cpp-dev
  libmicrohttpd-dev liblua5.4-dev libsqlite3-dev libzstd-dev zstd dpkg-dev file
)
# What tests read metrics and check rules with. The package starts a service where there is systemd.
etalon_prometheus_packages=(prometheus)
# etalonctl reaches S3 through rclone, so its image and the tests of backups need it.
etalon_s3_packages=(rclone)
etalon_clang_packages=(clang-14 libclang-rt-14-dev clang-format-14 clang-tidy-14)

etalon_install() {
  local missing=() package
  for package in "$@"; do
    [ "$(dpkg-query -W -f='${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
  done
  [ ${#missing[@]} -eq 0 ] && return 0
  local sudo=()
  if [ "$(id -u)" -ne 0 ]; then
    command -v sudo >/dev/null || {
      echo "etalon: these Debian packages are missing and installing them needs root or sudo: ${missing[*]}" >&2
      return 1
    }
    sudo=(sudo)
  fi
  echo "etalon: installing Debian packages: ${missing[*]}"
  "${sudo[@]}" apt-get update -q >/dev/null || return 1
  "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "${missing[@]}" \
    >/dev/null || return 1
}

# Debian 12 is the reference: later releases build and run Etalon, but have no clang 14 for the sanitizers and linters.
etalon_is_debian_12() { grep -qs '^12\.' /etc/debian_version; }

# The consensus library is Rust: any cargo from 1.85 on will do; Debian 12 has one beside its old default.
etalon_cargo() {
  local candidate version
  for candidate in "${CARGO:-}" "$(command -v cargo 2>/dev/null)" "${HOME:-/root}/.cargo/bin/cargo"; do
    [ -n "$candidate" ] && [ -x "$candidate" ] || continue
    version=$("$candidate" --version 2>/dev/null | awk '{print $2}')
    if [ "$(printf '%s\n' 1.85.0 "${version:-0}" | sort -V | head -n 1)" = 1.85.0 ]; then return 0; fi
  done
  if etalon_is_debian_12; then etalon_install cargo-web rustc-web; else etalon_install cargo rustc; fi
}

# The linters of ./test lint, except go vet, which comes with Go. Debian 12 has no ruff, so ruff and mypy come from PyPI.
etalon_lint_install() {
  etalon_install "${etalon_clang_packages[@]}" shellcheck python3-venv || return
  local venv=build/lint/venv pinned=scripts/lint/requirements.txt
  if ! cmp -s "$pinned" "$venv/requirements.txt"; then
    echo "etalon: installing ruff and mypy into $venv"
    /usr/bin/python3 -m venv --clear "$venv" && "$venv/bin/pip" install -q --only-binary :all: --no-deps -r "$pinned" &&
      cp "$pinned" "$venv/requirements.txt" || return
  fi
  scripts/lint/lint.py --list "$@" 2>/dev/null | grep -q '^rust ' || return 0
  "${CARGO:-cargo}" clippy --version &>/dev/null || rustup component add clippy 2>/dev/null || etalon_install rust-web-clippy
}

etalon_install_all() {
  [ -r /etc/debian_version ] || {
    echo "etalon: this is not Debian; install the packages listed in scripts/deps.sh manually" >&2
    return 0
  }
  etalon_install "${etalon_packages[@]}" && etalon_cargo
}

if [ "${BASH_SOURCE[0]}" = "$0" ]; then
  etalon_install_all || exit
  if etalon_is_debian_12; then etalon_install "${etalon_clang_packages[@]}"; fi
fi
