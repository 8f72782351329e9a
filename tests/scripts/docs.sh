#!/usr/bin/env bash
# Runs the examples of README.md and docs/ as they are written, on real collections.
#   docs.sh BIN_DIR
set -u
bin=$(cd "$1" && pwd)
root=$(cd "$(dirname "$0")/../.." && pwd)
work=$(mktemp -d)
trap 'for job in $(jobs -p); do kill -TERM "$job"; wait "$job"; done 2>/dev/null; rm -rf "$work"' EXIT
failed=0
fail() { echo "FAILED $*"; failed=1; }

# block PAGE NAME: the code blocks that follow the marker "<!-- test: NAME -->".
block() { sed -n "/^<!-- test: $2 -->\$/,/^\`\`\`\$/p" "$root/$1" | grep -v -e '^```' -e '^<!-- test: '; }
# code LANGUAGE PAGE: all code blocks in that language.
code() { sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/p" "$root/$2" | grep -v '^```'; }

# excerpts LANGUAGE PAGE FILE: the page has blocks in that language, and the file contains each of them.
excerpts() {
  python3 - "$1" "$root/$2" "$3" <<'PYTHON'
import re, sys
language, page, source = sys.argv[1], open(sys.argv[2]).read(), open(sys.argv[3]).read()
blocks = re.findall(rf"^```{language}\n(.*?)^```$", page, re.M | re.S)
stale = [block for block in blocks if block not in source]
if stale or not blocks:
    sys.exit(f"{sys.argv[2]} does not match {sys.argv[3]}:\n" + "\n".join(stale))
PYTHON
}

# The examples run in a stand-in for the repository root, whose release build is BIN_DIR.
mkdir -p "$work/build/release"
ln -s "$bin" "$work/build/release/bin"
ln -s "$root/examples" "$root/proto" "$work"
cd "$work" || exit 1
export TMPDIR=$work PYTHONDONTWRITEBYTECODE=1

# The tutorial, and then the pages that use its collection. It ends at the first failure, and stops that collection.
tutorial() (
  set -eE
  page=docs/start/first-application.md
  exec 3>&2
  trap 'echo "failed: $BASH_COMMAND" >&3; tail -n 20 "$work/step.out" >&3' ERR
  # step NAME [PATTERN]: runs a block, and expects the pattern in its output.
  step() {
    eval "$(block $page "$1")" >"$work/step.out" 2>&1
    [ $# -eq 1 ] || grep -q "$2" "$work/step.out"
  }
  [ -z "${ETALON_GO:-}" ] || PATH=$(dirname "$ETALON_GO"):$PATH
  mkdir clients
  cp -r "$root/clients/python" clients  # pip builds in the source directory.
  ln -s "$root/clients/go" clients
  tar -C "$root" --exclude target --exclude node_modules --exclude dist -c clients/java clients/node | tar -x  # So do these.

  step prepare
  code yaml $page | diff - bank.yaml
  excerpts lua $page functions/bank.lua
  excerpts python $page bank.py
  excerpts java $page Bank.java
  excerpts js $page bank.mjs
  excerpts lua docs/develop/functions.md functions/bank.lua
  code lua docs/develop/recipes.md | awk '/^-- [a-z]+[.]lua$/ {file = "functions/" $2} {print >file}'
  cp "$root/tests/fixtures/frozen.lua" functions
  code yaml docs/develop/recipes.md | tail -n +3 | sed -i '/{name: logins,/r /dev/stdin' bank.yaml
  code yaml docs/develop/changes.md | tail -n +2 >>bank.yaml
  sed -i 's/allow: \[Read, Write, Function/&, Watch/' bank.yaml
  trap 'kill "$operator"; wait' EXIT
  step start
  step by-hand '^{"balance":30}$'
  step python '^[1-9][0-9]* transfers, total 20100$'
  step go '^[1-9][0-9]* transfers, total 40100$'
  step java '[1-9][0-9]* transfers, total 60100$'
  step node '^[1-9][0-9]* transfers, total 80100$'
  step scale '^[1-9][0-9]* transfers, total 80100$'
  end=$((SECONDS + 60))
  until [ "$(etalonctl shards -o json | tee "$work/step.out" | grep -c '"buckets": 100,')" = 4 ]; do
    [ $SECONDS -lt $end ]
    sleep 0.5
  done

  # The pages build on each other and contain their own assertions.
  export PYTHONPATH=$root/clients/python/src
  eval "$(block docs/develop/connecting.md secret)"
  for name in connecting operations transactions scans expiry read-modes retries changes recipes; do code python "docs/develop/$name.md"; done >develop.py
  code python docs/develop/functions.md >>develop.py || true
  PYTHONPATH=$PYTHONPATH:$PWD:$root/examples/mirror python3 "$root/tests/scripts/recipes_test.py" >"$work/step.out" 2>&1  # It imports develop.py.
  code python clients/python/README.md | python3 >"$work/step.out" 2>&1
  grep -q '"balance":30' "$work/step.out"
  for name in connecting retries changes; do code js "docs/develop/$name.md"; done >develop.mjs
  node develop.mjs >"$work/step.out" 2>&1
  code js clients/node/README.md >readme.mjs
  node readme.mjs >"$work/step.out" 2>&1
  for name in docs/develop/{connecting,retries,changes}.md clients/java/README.md; do code java "$name"; done >blocks
  { grep '^import' blocks; echo 'class Develop { public static void main(String[] args) {'; grep -v '^import' blocks; echo '}}'; } >Develop.java
  java -ea --enable-native-access=ALL-UNNAMED -cp 'lib/*' Develop.java >"$work/step.out" 2>&1
)
tutorial  # Bash ignores "set -e" in a function that is called before "||".
[ $? -eq 0 ] || fail "docs/start/first-application.md and the pages that use its collection"

code yaml README.md | diff - examples/orders.yaml || fail "README.md does not show examples/orders.yaml"
# On a timeout, the whole process group gets the signal, the operator included.
timeout 150 bash -e -c "$(block README.md readme-local)" >readme.out || fail "the README's local commands: $(tail -n 5 tmp.*/operator.log)"
grep -q '^shard-3 ' readme.out && [ "$(tail -n 1 readme.out)" = '{"amount": 10}' ] || fail "the README's local commands print: $(cat readme.out)"
pgrep -af "etalon-(storage|router) .*$work/" && fail "the README's local commands leave processes running"

# These two set variables and leave a collection running for the rest of this script.
eval "$(block docs/start/local.md start)" >/dev/null || fail "the commands of docs/start/local.md"
eval "$(block docs/reference/router-service.md stubs)" || fail "the commands of docs/reference/router-service.md"
code python docs/reference/router-service.md >router_service.py && python3 router_service.py ||
  fail "the examples of docs/reference/router-service.md"

bash -e -c "$(block docs/start/local.md dry-run)" | grep -q 'is valid' || fail "the dry run of docs/start/local.md"
code bash docs/reference/security-directory.md | bash -e 2>users.err || fail "the commands of docs/reference/security-directory.md: $(cat users.err)"
"$bin/etalon-router" --name secured --security router-security 2>secured.log &
secured=$!
timeout 60 bash -c "until grep -q '\"started\"' secured.log; do sleep 0.1; done"
kill "$secured"
grep -q '"security_loaded".*"users":"1"' secured.log || fail "the directory of docs/reference/security-directory.md: $(cat secured.log)"
bash -e -c "$(block docs/reference/etalonctl.md binary)" >binary.out && grep -q valueBase64 binary.out || fail "the example of docs/reference/etalonctl.md"
bash -e -c "$(block docs/operate/import-export.md import)" >import.out && grep -q '^Exported ' import.out || fail "the examples of docs/operate/import-export.md"
timeout 200 bash -e -c "$(block docs/operate/backup.md backup)" >backup.out && [ "$(tail -n 1 backup.out)" = '{"amount": 70}' ] ||
  fail "the examples of docs/operate/backup.md: $(cat backup.out)"
bash -e -c "$(block docs/operate/backup-integrity.md integrity)" >/dev/null || fail "the examples of docs/operate/backup-integrity.md"

# Between its second and third procedure, a customer on shard-1 writes, and that shard loses its disk.
point_in_time() {
  local page=docs/operate/point-in-time-recovery.md name
  echo 'trap "kill \$(jobs -p); wait" EXIT'
  for name in setup deploy customer; do block $page $name; done
  cat <<'SCRIPT'
test "$(etalonctl export --shard-key dora | wc -l)" = 1
customer=a
until etalonctl route $customer | grep -q shard-1; do customer+=a; done
etalonctl put orders $customer order-1 archived
etalonctl backup point "$backups" before-loss
mv "$ETALON_DATA/storage/shop-shard-1-0" "$ETALON_DATA/lost"
kill -9 "$(python3 -c 'import json, sys; print(*[s["pid"] for s in json.load(sys.stdin)["storages"] if s["shard"] == "shard-1"])' <"$ETALON_DATA/endpoints.json")"
until etalonctl status -o json 2>&1 | grep -q MajorityLost; do sleep 1; done
SCRIPT
  block $page refill
  echo 'etalonctl get orders $customer order-1'
}
timeout 200 bash -e -c "$(point_in_time)" >recovery.out && [ "$(tail -n 1 recovery.out)" = archived ] ||
  fail "the examples of docs/operate/point-in-time-recovery.md: $(cat recovery.out)"

ctl() { "$bin/etalonctl" "$@"; }
[ "$(ctl get orders alice order-1)" = '{"amount": 10}' ] || fail "etalonctl get"
ctl status | grep -q shard-2 || fail "etalonctl status"
ctl shards -o json | grep -q '"shard": "shard-0"' || fail "etalonctl shards -o json"
ctl route alice | grep -q shard- || fail "etalonctl route"
ctl scan orders alice | grep -q order-1 || fail "etalonctl scan"
ctl insert orders alice order-1 x 2>/dev/null && fail "insert of an existing record must be refused"
ctl delete orders alice order-1 || fail "etalonctl delete"
ctl get orders alice order-1 2>/dev/null && fail "a deleted record is still there"
printf '%s\n' '{"shardKey": "bob", "space": "orders", "key": "1", "value": {"a": 1}}' '{"shardKey": "bob", "space": "orders", "key": "2", "value": "two"}' >"$work/rows"
ctl import "$work/rows" | grep -q '2 records' || fail "etalonctl import"
[ "$(ctl get orders bob 2)" = two ] || fail "an imported record"
ctl plan --shard-num 4 | grep -q 'buckets move' || fail "etalonctl plan"
bucket=$(ctl route alice | awk 'NR == 2 {print $2}')
ctl pin "$bucket" && ctl bucket "$bucket" | grep -q PINNED || fail "etalonctl pin"
ctl unpin "$bucket" || fail "etalonctl unpin"
ctl switchover shard-0 || fail "etalonctl switchover"
ctl report | python3 -c 'import json, sys; json.load(sys.stdin)["storages"]["orders-shard-0-0"]["info"]["topology"]["shards"]' || fail "etalonctl report"
ctl rebalancer | grep -q shard-1 || fail "etalonctl rebalancer"
ctl top | grep -q "Busiest buckets" || fail "etalonctl top"
end=$(($(date +%s) + 60))  # on a busy machine the last of nine storages may still be starting
until ctl status --verify 2>"$work/verify" | grep -q 'replicas equal'; do
  [ "$(date +%s)" -lt $end ] || { fail "etalonctl status --verify: $(tail -n 1 "$work/verify")"; break; }
  sleep 0.5
done
ctl scale 4 && grep -q 'shardNum: 4' "$ETALON_DATA/orders.yaml" || fail "etalonctl scale"
[ $failed -eq 0 ] && echo "docs: the examples work"
exit $failed
