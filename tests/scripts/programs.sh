#!/usr/bin/env bash
# Bad input to the real programs: a clear sentence, the right exit code, nothing lost.
#   programs.sh BIN_DIR
set -u
bin=$1
work=$(mktemp -d)
pids=()
trap 'for p in "${pids[@]}"; do kill -9 "$p" 2>/dev/null; done; wait 2>/dev/null; rm -rf "$work"' EXIT
passed=0
failed=0

# expect NAME CODE TEXT COMMAND...: the exit code, and TEXT somewhere in what it says.
expect() {
  local name=$1 code=$2 text=$3 out got
  shift 3
  out=$(timeout 30 bash -c '"$@"' run "$@" 2>&1)
  got=$?
  if [ "$got" = "$code" ] && grep -qF -- "$text" <<<"$out"; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
    printf 'FAILED %s: exit %s (wanted %s), wanted "%s" in:\n%s\n' "$name" "$got" "$code" "$text" "$out"
  fi
}
# until_true SECONDS COMMAND...: waits for a condition.
until_true() {
  local end=$(($(date +%s) + $1))
  shift
  until "$@" >/dev/null 2>&1; do
    [ "$(date +%s)" -lt "$end" ] || return 1
    sleep 0.1
  done
}
check() {
  local name=$1
  shift
  if "$@" >/dev/null 2>&1; then passed=$((passed + 1)); else failed=$((failed + 1)); echo "FAILED $name"; fi
}

storage() { exec "$bin/etalon-storage" --name s-0 --shard-uid "$1" --collection "$2" --data "$3" --listen "$4" --store memory; }
export bin
export -f storage
port=$((30000 + RANDOM % 2700))  # other tests take those below, the kernel those above
at=127.0.0.1:$port

# --version works without the flags that a program otherwise requires.
version=$(sed -n 's/^project(etalon VERSION \([0-9.]*\) .*/\1/p' "$(dirname "$0")/../../CMakeLists.txt")
for program in etalon-storage etalon-router etalon-sidecar etalon-operator etalon-show etalonctl etalon-bench etalon-sim; do
  expect "$program --version" 0 "$program $version (data formats 1 to " "$bin/$program" --version
done

expect "a host that is no address" 2 "--host" "$bin/etalon-operator" --manifest "$work/m" --data "$work/op" --host ::1::
expect "no flags" 2 "--name" "$bin/etalon-storage"
expect "unknown flag" 2 "--nonsense" "$bin/etalon-router" --name r --nonsense 1
expect "bad collection" 2 "hexadecimal" "$bin/etalon-storage" --name s --shard-uid 1 --collection xyz --data "$work/a"
minimal=("$bin/etalon-storage" --name s --shard-uid 1 --collection 2 --data "$work/a")
expect "too little memory" 2 "its budget is 100 MiB" "${minimal[@]}" --memory-bytes 100Mi
expect "too little memory, by variable" 2 "its budget is 1 MiB" env ETALON_MEMORY_BYTES=1048576 "${minimal[@]}"
expect "a negative budget" 2 "--memory-bytes" "${minimal[@]}" --memory-bytes -5
expect "too few descriptors" 2 "the hard limit is 100" prlimit --nofile=50:100 "${minimal[@]}"
expect "too short an election timeout" 2 "--election-timeout-ms" env ETALON_ELECTION_TIMEOUT_MS=10 "${minimal[@]}"
expect "bad level" 2 "--log-level" "$bin/etalon-router" --name r --log-level loud
echo '{"version": "1", "colection": "5"}' >"$work/bad.json"
expect "unknown field in a topology" 2 "bad.json" "$bin/etalon-router" --name r --topology "$work/bad.json"
expect "missing topology" 2 "cannot be read" "$bin/etalon-router" --name r --topology "$work/none.json"
expect "a file in place of the data directory" 3 "$work/bad.json" "$bin/etalon-storage" --name s --shard-uid 1 --collection 2 --data "$work/bad.json"

storage a1 c1 "$work/disk" "$at" 2>"$work/log" & pids+=($!)
until_true 20 test -s "$work/disk/IDENTITY" || echo "the storage did not start: $(cat "$work/log")"
until_true 20 grep -q started "$work/log"
expect "two processes on one directory" 3 "is in use by process" storage a1 c1 "$work/disk" "127.0.0.1:$((port + 1))"
expect "a port in use" 2 "$at" storage a2 c1 "$work/disk2" "$at"
expect "a port in use, for pages" 2 "Address already in use" "$bin/etalon-sidecar" --storage "$at" --listen "$at"
expect "no address for pages" 2 "host:port" "$bin/etalon-router" --name r --metrics-listen 9401
kill -TERM "${pids[0]}"
check "SIGTERM ends a storage" until_true 20 bash -c "! kill -0 ${pids[0]}"
identity=$(sha256sum "$work/disk/IDENTITY")
expect "a disk of another shard" 3 "Nothing was modified" storage bb c1 "$work/disk" "$at"
expect "a disk of another collection" 3 "Nothing was modified" storage a1 cc "$work/disk" "$at"
[ "$identity" = "$(sha256sum "$work/disk/IDENTITY")" ] && passed=$((passed + 1)) || failed=$((failed + 1))
cp -r "$work/disk" "$work/newer"
python3 - "$work/newer/IDENTITY" <<'PYTHON'
import sys
identity = bytearray(open(sys.argv[1], "rb").read()[:-4])
identity[4] = 9
crc = 0xFFFFFFFF  # CRC-32C
for byte in identity:
    crc ^= byte
    for _ in range(8):
        crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
open(sys.argv[1], "wb").write(identity + (crc ^ 0xFFFFFFFF).to_bytes(4, "little"))
PYTHON
expect "a newer format" 3 "newer version" storage a1 c1 "$work/newer" "$at"
cp -r "$work/disk" "$work/damaged"
printf 'x' | dd of="$work/damaged/IDENTITY" bs=1 seek=20 conv=notrunc 2>/dev/null
expect "a damaged identity" 5 "must be replaced" storage a1 c1 "$work/damaged" "$at"
cp -r "$work/disk" "$work/half"
rm "$work/half/IDENTITY"
mkdir -p "$work/half/log"
expect "a disk that lost its identity" 5 "no identity" storage a1 c1 "$work/half" "$at"

expect "ctl without a collection" 3 "endpoints.json" "$bin/etalonctl" --data "$work" status
expect "ctl with a wrong command" 2 "" "$bin/etalonctl" frobnicate
plugin=$(dirname "$0")/../../ctl/kubectl-etalon
ln -s "$(realpath "$bin/etalonctl")" "$work/kubectl-etalon"
expect "the plugin without a command" 2 "Usage: kubectl etalon" "$work/kubectl-etalon" -n shop orders
expect "the plugin without etalonctl" 1 "etalonctl is not on PATH" env PATH="$work" "$plugin" orders status
expect "the plugin without kubectl" 1 "cannot run kubectl" env PATH="$bin" "$plugin" orders status
expect "a bad collection name" 2 "not a collection name" env PATH="$bin" "$plugin" a,b status
expect "a namespace without a collection" 2 "--collection" "$bin/etalonctl" --data "$work" -n shop status
expect "a watch without a collection" 3 "endpoints.json" "$bin/etalonctl" --data "$work" status --watch
cat >"$work/bad.yaml" <<'YAML'
apiVersion: sharding.etalon.dev/v1alpha1
kind: ShardedCollection
metadata: {name: orders}
spec: {version: 0.2.0, shardNum: 0, bucketCount: many, shardBy: {field: id, type: String, hash: Crc32}, colour: red}
YAML
# The operator says every fault, and waits for the manifest to be put right.
"$bin/etalon-operator" --platform local --manifest "$work/bad.yaml" --data "$work/op" --bin-dir "$bin" 2>"$work/oplog" & pids+=($!)
for fault in shardNum bucketCount colour; do
  check "a bad manifest names $fault" until_true 20 grep -q "$fault" "$work/oplog"
done
expect "two operators on one directory" 3 "is in use by process" "$bin/etalon-operator" --platform local --manifest "$work/bad.yaml" --data "$work/op"
check "nothing was started" bash -c "! test -e '$work/op/endpoints.json' || ! grep -q address '$work/op/endpoints.json'"
kill -TERM "${pids[-1]}"
check "SIGTERM ends an operator" until_true 20 bash -c "! kill -0 ${pids[-1]}"

# status --watch follows a resharding, which is throttled until the watch has seen it.
manifest() {
  cat >"$work/next.yaml" <<YAML
apiVersion: sharding.etalon.dev/v1alpha1
kind: ShardedCollection
metadata: {name: orders}
spec: {version: 0.2.0, shardNum: $1, bucketCount: 200, replicasPerShard: 1, router: {replicas: 1}, spaces: [{name: orders}],
  shardBy: {field: id, type: String, hash: Crc32}, resharding: {strategy: Weights}, rebalancing: {maxTransferBytesPerSecond: $2}}
YAML
  mv "$work/next.yaml" "$work/orders.yaml"
}
ctl() { "$bin/etalonctl" --data "$work/live" "$@"; }
manifest 1 64Ki
"$bin/etalon-operator" --platform local --manifest "$work/orders.yaml" --data "$work/live" --bin-dir "$bin" \
  --stop-children-on-exit 2>"$work/oplog" & pids+=($!)
operator=$!
# Transfers are compressed, so only random records take time.
head -c 750000 /dev/urandom | base64 -w 500 | sed 's/.*/{"id": "&"}/' >"$work/orders.jsonl"
check "a collection to watch" until_true 60 ctl import "$work/orders.jsonl" --space orders --key-field id
"$bin/etalonctl" --data "$work/live" status --watch --interval 0.1 -o json >"$work/watch.json" & pids+=($!)
"$bin/etalonctl" --data "$work/live" status --watch --interval 0.1 >"$work/watch.txt" & pids+=($!)
check "the watch of an idle collection" until_true 60 grep -q "No buckets are moving" "$work/watch.txt"
expect "scale" 0 "Set shardNum to 2" "$bin/etalonctl" --data "$work/live" scale 2
check "the watch shows what is left" until_true 60 grep -qE "Left: [0-9]+ buckets, about [0-9.]+ [KM]iB, [0-9]+ (ms|s)" "$work/watch.txt"
check "the watch shows moves" until_true 60 grep -qE '"bytesLeft":[1-9].*"from":"shard-0".*"to":"shard-1"' "$work/watch.json"
manifest 2 100Mi
check "the watch shows the result" until_true 60 grep -qE '"bytesLeft":0,.*"buckets":100,.*"buckets":100,' "$work/watch.json"
kill -INT "${pids[-1]}" "${pids[-2]}"
check "SIGINT ends a watch" until_true 20 bash -c "! kill -0 ${pids[-1]} && ! kill -0 ${pids[-2]}"
kill -9 "${pids[-1]}" "${pids[-2]}" 2>/dev/null
check "an interrupted watch succeeds" wait "${pids[-1]}"
check "a watch prints one JSON object per line" python3 -m json.tool --json-lines "$work/watch.json"
check "a piped watch does not redraw" bash -c "! grep -q $'\033' '$work/watch.txt'"
kill -TERM "$operator"
check "the collection stops" until_true 60 bash -c "! kill -0 $operator"

echo "programs: $passed passed, $failed failed"
[ "$failed" -eq 0 ]
