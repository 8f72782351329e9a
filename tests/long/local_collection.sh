# shellcheck shell=bash
# Sourced by tests from the top of the source tree. Runs the local collection of `$work/manifest.yaml`; `new` has the programs of
# build/dev. When the test exits, it stops the collection and the process in `load`, and keeps `work` only after a failure.
# ETALON_BIN replaces build/dev/bin, and ETALON_BASE_PORT selects the ports.
new=$(realpath -e "${ETALON_BIN:-build/dev/bin}")
work=$(mktemp -d)
data=$work/data
base_port=${ETALON_BASE_PORT:-$((12000 + RANDOM % 7000))}
operator=
load=

# json FILE EXPRESSION prints a Python expression over `j`, the content of a file in the data directory.
json() {
  python3 -c 'import json, sys; j = json.load(open(sys.argv[1])); print(eval(sys.argv[2]))' "$data/$1" "$2"
}
pids() { json endpoints.json '" ".join(str(p["pid"]) for p in j["storages"] + j["routers"])'; }
condition() { json status.json "[c['status'] + ' ' + c['reason'] for c in j['conditions'] if c['type'] == '$1'][0]"; }
ctl() { "$new/etalonctl" --data "$data" "$@"; }

stop_collection() {
  local pid
  [ -z "$operator" ] || stop_operator
  for pid in $(pids); do
    if grep -qsF "$data" "/proc/$pid/cmdline"; then kill -9 "$pid"; fi
  done
}
clean_up() {
  local status=$?
  set +e
  # A stopped process handles the first signal only after the second.
  [ -z "$load" ] || { kill "$load" && kill -CONT "$load"; }
  stop_collection
  if [ "$status" -eq 0 ]; then
    rm -rf "$work"
  else
    tail -n 20 "$work"/*.log >&2
    echo "FAILED; logs and data are in $work" >&2
  fi
}
trap clean_up EXIT

# is EXPECTED COMMAND... succeeds if the command prints exactly that.
is() {
  local found
  found=$("${@:2}") || return
  [ "$found" = "$1" ] || { echo "'${*:2}' printed '$found' instead of '$1'" >&2; return 1; }
}
await() {
  local deadline=$((SECONDS + 300))
  until "$@" >"$work/await.log" 2>&1; do
    [ "$SECONDS" -lt "$deadline" ] || { cat "$work/await.log" "$data/status.json" >&2; return 1; }
    sleep 0.5
  done
}

stop_operator() {
  kill "$operator"
  wait "$operator"
  operator=
}
# run_operator OPERATOR_DIR PROGRAMS_DIR replaces the running operator. Storages and routers keep running.
run_operator() {
  [ -z "$operator" ] || stop_operator
  rm -f "$data/status.json"
  "$1/etalon-operator" --manifest "$work/manifest.yaml" --data "$data" --bin-dir "$2" --base-port "$base_port" \
    >>"$work/operator.log" 2>&1 3>&- &
  operator=$!
}
# all_run PROGRAMS_DIR: every process runs a program from that directory.
all_run() {
  local pid
  for pid in $(pids); do
    is "$1" dirname "$(readlink "/proc/$pid/exe")" || return
  done
}
# settled PROGRAMS_DIR SHARDS: the collection is ready, and runs those programs.
settled() { is "$2" json status.json 'len(j["shards"])' && all_run "$1" && is "True AsSpecified" condition Ready; }
say() { echo "[$SECONDS s] $*"; }
