#!/usr/bin/env bash
# Runs the conformance suite on all three client libraries, with Python's sync or asyncio client.   conformance.sh BIN_DIR sync|asyncio
# ETALON_CONFORMANCE_SLOW=1 adds the slow cases.
set -eu
cd "$(dirname "$0")/../.."
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=clients/python/src
exec /usr/bin/python3 clients/conformance/run.py --bin "$1" ${ETALON_CONFORMANCE_SLOW:+--slow} \
  --adapter go=build/clients/go-conformance --adapter "cpp=$1/etalon-conformance" \
  --adapter "python-$2=/usr/bin/python3 clients/python/conformance/$2_adapter.py"
