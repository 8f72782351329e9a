#!/usr/bin/env bash
# Installs what the build needs on Debian 12 or 13 or Ubuntu 24.04, saying so. Sourced by ./run and ./test, or run by itself.
# Nothing is installed when everything is there. Root or sudo is needed only when a Debian package is missing.

# Debian's compilers are too old. If the PATH has no newer ones, they are installed here.
etalon_tools=${ETALON_TOOLS:-$(cd "${BASH_SOURCE[0]%/*}/.." && pwd)/build/tools}
etalon_oldest_gcc=16
etalon_oldest_clang=22
etalon_oldest_cmake=4.4
etalon_oldest_python=3.15
etalon_oldest_rust=1.100

etalon_packages=(
  ninja-build g++ ccache lld git ca-certificates procps
  protobuf-compiler libprotobuf-dev libprotozero-dev protobuf-compiler-grpc libgrpc++-dev
  librocksdb-dev libgoogle-perftools-dev nlohmann-json3-dev libyaml-cpp-dev libcli11-dev libfmt-dev libabsl-dev
  zlib1g-dev libcsv-dev libgtest-dev libgmock-dev libbenchmark-dev libcpprest-dev libssl-dev prometheus-cpp-dev
  libmicrohttpd-dev libsodium-dev libsqlite3-dev libzstd-dev zstd dpkg-dev file pkgconf
)
# What tests read metrics and check rules with. The package starts a service where there is systemd.
etalon_prometheus_packages=(prometheus)
# One test checks that Debian's old rclone keeps working.
etalon_s3_packages=(rclone)
etalon_clang_packages=(clang-22 clang-tidy-22 libclang-rt-22-dev clang-format-14)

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

# Debian 12 is the reference: later releases build and run Etalon, but lack the clang packages for the sanitizers and linters.
etalon_is_debian_12() { grep -qs '^12\.' /etc/debian_version; }

# etalon_version COMMAND...: prints the version in the first line of the command's output, or nothing.
etalon_version() {
  "$@" 2>/dev/null | sed -nE '1{s/\([^)]*\)//g; s/^(.* )?v?([0-9]+(\.[0-9]+)+).*/\2/; s/^javac //; /^[0-9.]+$/p}' || true
}

# etalon_at_least VERSION OLDEST
etalon_at_least() { sort -C -V <<<"$2"$'\n'"${1:-0}"; }

# etalon_tool_problem OLDEST COMMAND...: prints a line if the tool is missing or too old.
etalon_tool_problem() {
  local oldest=$1 version
  shift
  version=$(etalon_version "$@" --version)
  if [ -z "$version" ]; then
    echo "  $* is missing or does not run; version $oldest or newer is needed"
  elif ! etalon_at_least "$version" "$oldest"; then
    echo "  $* is version $version; $oldest or newer is needed"
  fi
}

# etalon_expose PACKAGE PREFIX: makes the package's commands available in $etalon_tools/bin. PREFIX/bin itself stays off the PATH,
# where it would lead CMake to the prefix's libraries instead of Debian's.
etalon_expose() {
  local bin=$etalon_tools/bin command commands specs
  mkdir -p "$bin"
  case $1 in
    gxx)
      # This GCC would use the C library of conda-forge, and its programs would load the zlib and zstd of the prefix.
      specs=$(echo "$2"/lib/gcc/*/*/specs)
      sed -i "s|-rpath $2/lib|-rpath ${specs%/*}|" "$specs" || return
      for command in cc c++ gcc g++; do
        printf '#!/usr/bin/env bash\nexec %q --sysroot=/ "$@"\n' "$2/bin/$(uname -m)-conda-linux-gnu-$command" >"$bin/$command"
        chmod +x "$bin/$command"
      done
      return
      ;;
    cmake) commands=(cmake cpack ctest) ;;
    maven) commands=(mvn) ;;
    nodejs) commands=(node npm npx) ;;
    openjdk) commands=(jar java javac javadoc) ;;
    python) commands=(python3) ;;
    rust) commands=(cargo cargo-clippy clippy-driver rustc rustdoc) ;;
  esac
  for command in "${commands[@]}"; do ln -sf "$2/bin/$command" "$bin/$command" || return; done
}

# etalon_conda_tool OLDEST COMMAND PACKAGE: if COMMAND is missing or too old, puts that of conda-forge's PACKAGE on the PATH.
etalon_conda_tool() {
  local prefix=$etalon_tools/$3-$1 package=$3
  [ -n "$(etalon_tool_problem "$1" "$2")" ] || return 0
  if [ ! -e "$prefix/complete" ]; then
    if ! command -v micromamba >/dev/null; then
      printf 'etalon:%s. Put it on the PATH, or install micromamba, with which it is installed from conda-forge.\n' \
        "$(etalon_tool_problem "$1" "$2" | sed 's/^ //')" >&2
      return 1
    fi
    echo "etalon: installing $3 $1 or newer from conda-forge in $prefix" >&2
    # The package gxx itself would also add the prefix's headers and libraries to every compilation.
    [ "$3" != gxx ] || package=gxx_impl_linux-$(uname -m | sed s/x86_64/64/)
    rm -rf "$prefix"
    timeout 900 micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "$package>=$1" >&2 &&
      etalon_expose "$3" "$prefix" && touch "$prefix/complete" || return
  fi
  export PATH=$etalon_tools/bin:$PATH
}

# Tries every tool, so that all missing ones are named at once. CXX and CARGO select tools that are not replaced.
etalon_install_compilers() {
  [ -z "${ETALON_SKIP_VERSION_CHECK:-}" ] || return 0
  local status=0
  # clang takes its standard library from g++.
  etalon_conda_tool "$etalon_oldest_gcc" g++ gxx || status=1
  etalon_conda_tool "$etalon_oldest_cmake" cmake cmake || status=1
  etalon_conda_tool "$etalon_oldest_python" python3 python || status=1
  # rustup's directory is often on the PATH of login shells only.
  [ ! -d "${HOME:-/root}/.cargo/bin" ] || [ -z "$(etalon_tool_problem "$etalon_oldest_rust" cargo)" ] ||
    [ -n "$(etalon_tool_problem "$etalon_oldest_rust" "${HOME:-/root}/.cargo/bin/cargo")" ] || export PATH=${HOME:-/root}/.cargo/bin:$PATH
  [ -n "${CARGO:-}" ] || etalon_conda_tool "$etalon_oldest_rust" cargo rust || status=1
  return "$status"
}

etalon_tool_problems() {
  local compiler oldest=$etalon_oldest_gcc
  read -ra compiler <<<"${CXX:-c++}"
  if [[ $("${compiler[@]}" --version 2>/dev/null) = *clang* ]]; then oldest=$etalon_oldest_clang; fi
  etalon_tool_problem "$oldest" "${compiler[@]}"
  etalon_tool_problem "$etalon_oldest_cmake" cmake
  etalon_tool_problem 1.11 ninja
  etalon_tool_problem "$etalon_oldest_python" python3
  etalon_tool_problem 3.21 protoc
  etalon_tool_problem "$etalon_oldest_rust" "${CARGO:-cargo}"
  etalon_tool_problem "$etalon_oldest_rust" "${RUSTC:-rustc}"
}

# The oldest versions are those of Debian 12. CMake may find a library that pkg-config does not know, so that is left to CMake.
etalon_library_problems() {
  local library version protoc
  for library in grpc++=1.51 protobuf=3.21 rocksdb=7.8 absl_base=20220623 fmt=9.1 openssl=3.0 nlohmann_json=3.11 yaml-cpp=0.7 \
    CLI11=2.1 prometheus-cpp-core=1.0 gtest=1.12; do
    version=$(etalon_version pkg-config --modversion "${library%=*}")
    [ -z "$version" ] || etalon_at_least "$version" "${library#*=}" ||
      echo "  the library ${library%=*} is version $version; ${library#*=} or newer is needed"
  done
  # Generated code compiles only with the library of its own release, which is the 21 of 3.21.12 and the 25 of 25.1.
  version=$(etalon_version pkg-config --modversion protobuf)
  protoc=$(etalon_version protoc --version)
  local releases=("${version#[3-9].}" "${protoc#[3-9].}")
  [ -z "$version" ] || [ -z "$protoc" ] || [ "${releases[0]%%.*}" = "${releases[1]%%.*}" ] ||
    echo "  $(command -v protoc) is version $protoc, but the protobuf library is $version; put its own protoc first on the PATH"
}

# Lists every tool and library that would make the build fail, and fails if there is one. Installs nothing.
etalon_check_versions() {
  [ -z "${ETALON_SKIP_VERSION_CHECK:-}" ] || return 0
  local problems rocksdb
  rocksdb=$(etalon_version pkg-config --modversion rocksdb)
  if etalon_at_least "$rocksdb" 11; then echo "etalon: warning: RocksDB $rocksdb is untested; 7.8 to 10 are supported" >&2; fi
  problems=$(etalon_tool_problems; etalon_library_problems)
  [ -n "$problems" ] || return 0
  cat >&2 <<TEXT
etalon: cannot build on this system:
$problems
Debian 12 and 13 have suitable libraries, and conda-forge has the tools. PATH, CXX, CARGO and RUSTC select other tools.
Set ETALON_SKIP_VERSION_CHECK=1 to try anyway.
TEXT
  return 1
}

# The linters of ./test lint, except go vet, which comes with Go, and those that scripts/python.sh installs.
etalon_lint_install() {
  etalon_install "${etalon_clang_packages[@]}" shellcheck || return
  scripts/lint/lint.py --list "$@" 2>/dev/null | grep -q '^rust ' || return 0
  "${CARGO:-cargo}" clippy --version &>/dev/null || rustup component add clippy
}

etalon_install_all() {
  [ -r /etc/debian_version ] || {
    echo "etalon: this is not Debian; install the packages listed in scripts/deps.sh manually" >&2
    return 0
  }
  etalon_install "${etalon_packages[@]}" && etalon_install_compilers
}

if [ "${BASH_SOURCE[0]}" = "$0" ]; then
  etalon_install_all || exit
  etalon_check_versions || exit
  if etalon_is_debian_12; then etalon_install "${etalon_clang_packages[@]}" || exit; fi
  [[ $PATH != *"$etalon_tools/bin:"* ]] || echo "etalon: before you run cmake yourself, put $etalon_tools/bin first on the PATH"
fi
