#!/usr/bin/env bash
# Runs the conformance suite on all three client libraries.   conformance.sh BIN_DIR
# ETALON_CONFORMANCE_SLOW=1 adds the slow cases.
set -eu
cd "$(dirname "$0")/../.."
export PYTHONDONTWRITEBYTECODE=1 PYTHONPATH=clients/python/src
exec /usr/bin/python3 clients/conformance/run.py --bin "$1" ${ETALON_CONFORMANCE_SLOW:+--slow} \
  --adapter go=build/clients/go-conformance --adapter "cpp=$1/etalon-conformance" \
  --adapter "python-sync=/usr/bin/python3 clients/python/conformance/sync_adapter.py" \
  --adapter "python-asyncio=/usr/bin/python3 clients/python/conformance/asyncio_adapter.py"
