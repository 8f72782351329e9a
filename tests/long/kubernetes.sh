# shellcheck shell=bash
# Sourced from the repository root by the tests that need a build tag of e2e/collection.
# shellcheck source=/dev/null
. scripts/deps.sh
# shellcheck source=/dev/null
. e2e/deps.sh

# run_kubernetes_tests TAG FLAG...: builds the images, and passes the flags to `go test`.
run_kubernetes_tests() {
  # shellcheck disable=SC2154
  etalon_install "${etalon_prometheus_packages[@]}"
  etalon_e2e_install
  e2e/build
  e2e/build-images

  # Nodes need root.
  local as_root=()
  [ "$(id -u)" -eq 0 ] || as_root=(-exec "sudo -E")
  "$ETALON_GO" -C e2e test -v -count 1 -tags "$1" "${as_root[@]}" ./collection "${@:2}"
}
