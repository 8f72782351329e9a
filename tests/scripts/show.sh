#!/usr/bin/env bash
# The show as ./run plays it: all of the package index of this machine with --once, or a few packages until Ctrl-C.
#   show.sh BIN_DIR all|few [OPTION_OF_THE_SHOW...]
set -u
bin=$1 packages=$2
shift 2
data=$(mktemp -d)
show=
trap '[ -z "$show" ] || kill -TERM "$show" 2>/dev/null; rm -rf "$data"' EXIT
failed=0
fail() { echo "FAILED $*"; failed=1; }

# ended NAME EXIT_CODE: what it has said, and that all its processes are gone.
ended() {
  local text
  [ "$2" -eq 0 ] || fail "$1: exit code $2"
  for text in 'SHARD +STATE +LEADER +BUCKETS +ETALON +DISBALANCE +DATA' \
    'accepted writes again [0-9.]+ s after its leader was killed' '[0-9.]+ s in total' '^VERDICT: good\.' \
    ' [1-9][0-9]* transfers by a stored function applied once each' \
    'the mirror equals the collection after [1-9][0-9]* events'; do
    grep -qE "$text" "$data/$1.txt" || fail "$1: '$text' is not in what it says"
  done
  ! pgrep -af "$data/$1" || fail "$1: these processes are left"
  [ $failed -eq 0 ] || tail -n 5 "$data/$1"/operator.log "$data/$1"/logs/*.log
}

if [ "$packages" = all ]; then
  "$bin/etalon-show" --data "$data/all" --bin-dir "$bin" --once --calls-per-second 1500 "$@" | tee "$data/all.txt"
  ended all "${PIPESTATUS[0]}"
  exit $failed
fi

"$bin/etalon-show" --data "$data/few" --bin-dir "$bin" --packages 500 --calls-per-second 500 "$@" >"$data/few.txt" &
show=$!
end=$(($(date +%s) + 240))
until grep -q 'Press Ctrl-C to stop it' "$data/few.txt"; do
  if ! kill -0 "$show" 2>/dev/null || [ "$(date +%s)" -ge $end ]; then fail "few: it does not go on running"; cat "$data/few.txt"; break; fi
  sleep 0.1
done
kill -INT "$show"
wait "$show"
code=$?
show=
ended few "$code"
exit $failed
