"""The conformance adapter of `etalon.AsyncClient`: asyncio_adapter.py ADDR[,ADDR...]

With ETALON_SECRET_DIR it connects with that Secret, and the addresses may be empty.
"""

import asyncio
import contextlib
import inspect
import json
import os
import sys
from collections.abc import AsyncGenerator
from typing import Any

import etalon
import protocol


async def collect(line: protocol.Json, generator: AsyncGenerator[object, Any]) -> list[object]:
    items = []
    async with contextlib.aclosing(generator):
        async for item in generator:
            items.append(item)
            if protocol.is_complete(line, items):
                break
    return items


async def serve(client: etalon.AsyncClient, line: protocol.Json) -> None:
    try:
        result = protocol.invoke(client, line)
        if inspect.isasyncgen(result):
            result = await collect(line, result)
        answer = protocol.response(line, await result if inspect.isawaitable(result) else result)
    except Exception as error:  # noqa: BLE001 (The suite must see every failure.)
        answer = protocol.failure(line, error)
    print(answer, flush=True)


async def main() -> None:
    tasks: set[asyncio.Task[None]] = set()
    lines = asyncio.StreamReader(limit=256 << 20)
    await asyncio.get_running_loop().connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    async with etalon.AsyncClient(sys.argv[1], secret_directory=os.environ.get("ETALON_SECRET_DIR") or None) as client:
        while text := await lines.readline():
            task = asyncio.create_task(serve(client, json.loads(text)))
            tasks.add(task)
            task.add_done_callback(tasks.discard)
        await asyncio.gather(*tasks)


if __name__ == "__main__":
    asyncio.run(main())
