#!/usr/bin/env bash
# Installs the programs with cmake and as a Debian package, and runs a collection from each, outside the checkout.
#   install.sh BUILD_DIR
set -euo pipefail
build=$(cd "$1" && pwd)
work=$(mktemp -d)
operator=
stop_operator() {
  [ -z "$operator" ] || { kill -TERM "$operator" && wait "$operator"; }
  operator=
}
trap 'stop_operator || true; rm -rf "$work"' EXIT
cd "$work"
fail() {
  echo "FAILED: $*" >&2
  exit 1
}

# check_tree PREFIX: everything is installed there, and the example collection stores a record.
check_tree() {
  local prefix=$1 data=$1.data program library
  for program in etalon-storage etalon-router etalon-sidecar etalon-operator etalonctl kubectl-etalon; do
    "$prefix/bin/$program" --help >/dev/null || fail "$prefix/bin/$program does not run"
    # The loader of this machine may know a newer C++ library than that of another machine.
    library=$(realpath "$(ldd "$prefix/bin/$program" | awk '$1 == "libstdc++.so.6" {print $3}')")
    [[ $library = "$prefix"/* ]] || dpkg-query --search "$library" >/dev/null || fail "$program needs $library, which is not installed with it"
  done
  [ "$(readlink "$prefix/bin/kubectl-etalon")" = etalonctl ] || fail "kubectl-etalon is not a relative link to etalonctl"
  grep -q 'Apache License' "$prefix/share/doc/etalon/copyright" || fail "the licence is missing"
  protoc -I "$prefix/share/etalon/proto" -o /dev/null "$prefix"/share/etalon/proto/etalon/v1/*.proto

  env PATH=/nonexistent "$prefix/bin/etalon-operator" --platform local --manifest "$prefix/share/etalon/examples/orders.yaml" \
    --data "$data" --base-port $((30000 + RANDOM % 2600)) --stop-children-on-exit 2>"$data.log" &
  operator=$!
  local deadline=$((SECONDS + 90))
  until "$prefix/bin/etalonctl" --data "$data" put orders alice order-1 '{"amount": 10}' &>"$data.put"; do
    [ "$SECONDS" -lt "$deadline" ] || fail "put: $(tail -n 5 "$data.put" "$data.log")"
    sleep 0.2
  done
  [ "$("$prefix/bin/etalonctl" --data "$data" get orders alice order-1)" = '{"amount": 10}' ] || fail "get returns another value"
  pgrep -f "^$prefix/bin/etalon-storage " >/dev/null || fail "the storages do not run from $prefix"
  stop_operator
}

cmake --install "$build" --prefix "$work/installed" >/dev/null
check_tree "$(realpath installed)"

(umask 077 && cpack --config "$build/CPackConfig.cmake" -B "$work/package" >cpack.log 2>&1) || fail "cpack: $(cat cpack.log)"
package=$(echo package/etalon_*.deb)
dpkg-deb --contents "$package" >contents
if grep -vE '^(drwxr-xr-x|-rwxr-xr-x|-rw-r--r--|lrwxrwxrwx) root/root ' contents; then fail "wrong owners or modes"; fi
dpkg-deb --extract "$package" unpacked

# Every library that a program links directly must be in the .deb, or in a package that it depends on.
depends=$(dpkg-deb --field "$package" Depends)
while read -r library; do
  [ ! -f "unpacked/usr/lib/etalon/$library" ] || continue
  owner=$(dpkg-query --search "*/$library" | sed -nE "s/^([^ :]+)(:$(dpkg --print-architecture))?: .*/\1/p" | sort -u)
  tr -s ',| ' '\n' <<<"$depends" | grep -xF -- "$owner" >/dev/null || fail "$library of '$owner' is not in Depends: $depends"
done < <(objdump -p unpacked/usr/bin/* | awk '$1 == "NEEDED" {print $2}' | sort -u)
check_tree "$(realpath unpacked/usr)"
echo "install: the installed and the packaged programs run a collection"
