"""The conformance adapter of `etalon.Client`: sync_adapter.py ADDR[,ADDR...]

With ETALON_SECRET_DIR it connects with that Secret, and the addresses may be empty.
"""

import contextlib
import inspect
import json
import os
import sys
import threading
from collections.abc import Generator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import etalon
import protocol

MAX_CALLS = 16_384  # A call must never wait for a thread behind calls that wait for a stopped shard.
output_lock = threading.Lock()


def collect(line: protocol.Json, generator: Generator[object, Any, object]) -> list[object]:
    items = []
    with contextlib.closing(generator):
        for item in generator:
            items.append(item)
            if protocol.is_complete(line, items):
                break
    return items


def serve(client: etalon.Client, line: protocol.Json) -> None:
    try:
        result = protocol.invoke(client, line)
        answer = protocol.response(line, collect(line, result) if inspect.isgenerator(result) else result)
    except Exception as error:  # noqa: BLE001 (The suite must see every failure.)
        answer = protocol.failure(line, error)
    with output_lock:
        print(answer, flush=True)


def main() -> None:
    secret = os.environ.get("ETALON_SECRET_DIR") or None
    with etalon.Client(sys.argv[1], secret_directory=secret) as client, ThreadPoolExecutor(max_workers=MAX_CALLS) as threads:
        for text in sys.stdin.buffer:
            threads.submit(serve, client, json.loads(text))


if __name__ == "__main__":
    main()
