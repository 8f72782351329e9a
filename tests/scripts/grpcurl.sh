#!/usr/bin/env bash
# Runs the commands of docs/develop/grpc.md with a real grpcurl, and compares what they print with the page.
#   grpcurl.sh BIN_DIR [BASE_PORT]
set -euo pipefail
bin=$(cd "$1" && pwd)
cd "$(dirname "$0")/../.."
page=docs/develop/grpc.md

# The page names the version. ./test sets ETALON_GO.
package=$(grep -o 'github.com/fullstorydev/grpcurl/cmd/grpcurl@v[0-9.]*[0-9]' "$page")
# shellcheck source=/dev/null
. e2e/deps.sh
etalon_go_tool grpcurl "${package#*@v}" "${package%@*}"
export PATH=$PWD/build/tools/grpcurl-${package#*@v}/bin:$PATH

work=$(mktemp -d)
"$bin/etalon-operator" --platform local --manifest examples/bank/bank.yaml --data "$work/data" --base-port "${2:-7300}" \
  --stop-children-on-exit 2>"$work/operator.log" &
operator=$!
trap 'kill "$operator" || true; wait "$operator" || true; rm -rf "$work"' EXIT

export ETALON_DATA=$work/data
# shellcheck disable=SC2016  # The backticks delimit a Markdown code block.
log_in=$(sed -n '/^```bash$/,/^```$/{/^```/!p}' "$page")
login=()

# Every shard must have the stored functions.
ready() {
  ROUTER=$(python3 -c 'import json, sys; print(json.load(sys.stdin)["routers"][0]["address"])' <"$work/data/endpoints.json") &&
    [ -f "$ETALON_DATA/secrets/bank-user-teller/password" ] && eval "$log_in" &&
    grpcurl "${login[@]}" -max-time 10 -d '{"function": "bank.total"}' "$ROUTER" etalon.api.v1.Store/MapCall
}
deadline=$((SECONDS + 120))
until ready &>"$work/ready.log"; do
  if [ "$SECONDS" -ge "$deadline" ]; then
    echo "FAILED: the collection did not start"
    tail -n 5 "$work/ready.log" "$work/operator.log"
    exit 1
  fi
  sleep 0.2
done
export ROUTER

# Splits the page into N.sh, the Nth block of commands, and N.text, the output that follows it.
awk -v dir="$work" '
  /^```$/ { file = "" }
  file { print >file }
  /^```sh$/ { file = sprintf("%s/%02d.sh", dir, ++n) }
  /^```text$/ { file = sprintf("%s/%02d.text", dir, n) }' "$page"
failed=0
for commands in "$work"/*.sh; do
  # The page shows JSON on fewer lines. A command may fail, if the page shows its error.
  printed=$(timeout 60 bash -e -c "$log_in; $(<"$commands")" 2>&1 || true)
  if [ "$(tr -d '[:space:]' <<<"$printed")" != "$(tr -d '[:space:]' <"${commands%.sh}.text")" ]; then
    printf 'FAILED: %s shows other output for\n%s\nIt is:\n%s\n' "$page" "$(cat "$commands")" "$printed"
    failed=1
  fi
done

# This fails unless reflection describes every service that it lists.
grpcurl "${login[@]}" "$ROUTER" describe >/dev/null || { echo "FAILED: grpcurl describe"; failed=1; }
[ "$failed" -eq 0 ] && echo "grpcurl: the examples work"
