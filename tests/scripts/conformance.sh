#!/usr/bin/env bash
# Runs the conformance suite on the named client libraries at once.   conformance.sh BIN_DIR (go|cpp|sync|asyncio|java|node)...
# ETALON_CONFORMANCE_SLOW=1 adds the slow cases.
set -eu
cd "$(dirname "$0")/../.."
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=clients/python/src
adapters=()
for client in "${@:2}"; do
  case $client in
    go) adapter=go=build/clients/go-conformance ;;
    cpp) adapter="cpp=$1/etalon-conformance" ;;
    java) adapter="java=clients/java/run dev.etalon.client.ConformanceAdapter" ;;
    node) adapter="node=node clients/node/conformance/adapter.mjs" ;;
    *) adapter="python-$client=python3 clients/python/conformance/${client}_adapter.py" ;;
  esac
  adapters+=(--adapter "$adapter")
done
exec python3 clients/conformance/run.py --bin "$1" ${ETALON_CONFORMANCE_SLOW:+--slow} --unary java --unary node "${adapters[@]}"
