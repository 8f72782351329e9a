#!/usr/bin/env bash
# Runs the conformance suite on all three client libraries, with the named Python clients.   conformance.sh BIN_DIR sync [asyncio]
# ETALON_CONFORMANCE_SLOW=1 adds the slow cases.
set -eu
cd "$(dirname "$0")/../.."
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=clients/python/src
python_adapters=()
for kind in "${@:2}"; do
  python_adapters+=(--adapter "python-$kind=/usr/bin/python3 clients/python/conformance/${kind}_adapter.py")
done
exec /usr/bin/python3 clients/conformance/run.py --bin "$1" ${ETALON_CONFORMANCE_SLOW:+--slow} \
  --adapter go=build/clients/go-conformance --adapter "cpp=$1/etalon-conformance" "${python_adapters[@]}"
