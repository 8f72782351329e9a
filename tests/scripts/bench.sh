#!/usr/bin/env bash
# Small scenarios through bench/run to the page: one of each kind, or only calls and a resharding.
#   bench.sh BIN_DIR all|basic [OPTION_OF_BENCH_RUN...]
set -u
kinds=$2
here=$(cd "$(dirname "$0")/../../bench" && pwd)
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkdir "$dir/scenarios"
scenario() { printf '%s\n' "$2" >"$dir/scenarios/$1.yaml"; }
scenario calls 'kind: calls
seconds: 1
warmUpSeconds: 0.1
keys: 1000
points: [{outstanding: 8}, {outstanding: 8, transport: unary, gets: 1, txns: 1}, {outstanding: 8, rate: 200},
  {outstanding: 8, transport: pipe, seconds: 0.2}, {outstanding: 8, gets: 1, txns: 1, updates: 1, seconds: 0.2}]'
scenario functions 'kind: functions
keys: 1000
seconds: 0.3
warmUpSeconds: 0.1'
scenario reshard 'kind: reshard
system: {shards: 2, buckets: 30, maxTransferBytesPerSecond: 10Mi}
bucketBytes: 10Ki
secondsBefore: 0.5'
scenario security-puts 'kind: calls
peers: [etalon-secure]
seconds: 0.2
warmUpSeconds: 0.1
keys: 1000
points: [{outstanding: 512}, {outstanding: 512, transport: pipe}, {outstanding: 8, transport: unary}]'
scenario security-reshard 'kind: reshard
peers: [etalon-secure]
system: {shards: 2, buckets: 30}
bucketBytes: 10Ki
secondsBefore: 0.2'
scenario steady 'kind: reshard
system: {shards: 2, buckets: 30}
bucketBytes: 10Ki
randomOrder: true
getPercent: 50
steadyPercent: 33
settleSeconds: 0.1
secondsBefore: 0.2'
scenario discovery 'kind: discovery
buckets: [30, 3000]'
scenario recovery 'kind: recovery
system: {shards: 2, buckets: 300}
bucketBytes: 10Ki'
scenario replacement 'kind: replacement
system: {replicas: 3, buckets: 30}
bucketBytes: 10Ki'
scenario backup 'kind: backup
system: {buckets: 30}
to: 2
dataBytes: 3M
seconds: 0.2'
scenario large 'kind: large
system: {buckets: 30, diskMillis: 2}
dataBytes: 6M
seconds: 0.2
limitSeconds: 120
points: [{outstanding: 8, updates: 1}]'

selection=()
[ "$kinds" = all ] || selection=(--only "calls reshard")
"$here/run" --bin "$1" --scenarios "$dir/scenarios" --systems "etalon etalon-secure" --no-profiles "${selection[@]}" "${@:3}" "$dir/out" || exit 1
if grep 'class="error"' "$dir/out/report.html"; then exit 1; fi
page_has() {
  for part; do
    grep -qF "$part" "$dir/out/report.html" || { echo "the page lacks: $part"; exit 1; }
  done
}
# used_transports SCENARIO EXPECTED
used_transports() {
  transports=$(grep -ho '"transport": "[a-z]*"' "$dir/out/$1.etalon.1.result.json" | cut -d'"' -f4 | xargs)
  [ "$transports" = "$2" ] || { echo "the points of $1 used: $transports"; exit 1; }
}
page_has "put, 8 outstanding" "get:put:txn 1:0:1, 8 unary callers" "Latency by load" "Until balanced" "put, 8 outstanding, Pipe"
used_transports calls "client unary client pipe client"
[ "$kinds" = all ] || exit 0

page_has "<td>3k</td>" "until the storage serves" "Until the new disk is level" "update, 8 outstanding" "Records verified" \
  "<td>finishes</td><td>holds</td>" "increment, 64 outstanding, hot key" "increments lost or applied twice</td><td>0</td>" \
  "Uploaded by the next backup"
compared=$(grep -o 'with security / without</td><td>[0-9]' "$dir/out/report.html" | wc -l)
[ "$compared" = 3 ] || { echo "the page compares $compared figures with security, not 3"; exit 1; }
used_transports large pipe
for part in '"storageCpuSecondsPerGb": [1-9]' 'a steady [0-9]* calls/s'; do
  grep -q "$part" "$dir/out/steady.etalon.1.result.json" || { echo "the steady resharding lacks: $part"; exit 1; }
done
