"""The application that every server and task queue runs. Each job appends its outcome to the file `outcomes`."""

import contextlib
import json
import os
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import etalon

DIRECTORY = Path(os.environ["APP_DIRECTORY"])
OWNER = DIRECTORY.name

client = etalon.Client(os.environ["APP_ROUTERS"])
async_client = etalon.AsyncClient(os.environ["APP_ROUTERS"])


def report(**outcome: object) -> None:
    with (DIRECTORY / "outcomes").open("a") as outcomes:
        outcomes.write(json.dumps(outcome | {"pid": os.getpid()}) + "\n")


@contextlib.contextmanager
def reporting_errors() -> Iterator[None]:
    try:
        yield
    except Exception as error:  # noqa: BLE001 (The test must see every failure.)
        report(error=f"{type(error).__name__}: {error}")


def job(key: str) -> None:
    with reporting_errors():
        client.put(OWNER, "records", key, key)
        count = client.call(OWNER, "suite.increment", {"key": "jobs"})
        client.batch_get([(OWNER, "records", key)])
        list(client.scan(OWNER, "records", limit=1))
        report(count=count)


def application(environ: dict[str, Any], start_response: Callable[..., object]) -> list[bytes]:
    job(environ["QUERY_STRING"])
    start_response("200 OK", [("Content-Length", "0")])
    return [b""]


async def asgi(scope: dict[str, Any], _: object, send: Callable[..., Any]) -> None:
    if scope["type"] != "http":
        return
    with reporting_errors():
        key = scope["query_string"]
        await async_client.put(OWNER, "records", key, key)
        count = await async_client.call(OWNER, "suite.increment", {"key": "jobs"})
        await async_client.batch_get([(OWNER, "records", key)])
        assert [record async for record in async_client.scan(OWNER, "records", limit=1)]
        report(count=count)
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body"})


if os.environ.get("APP_USE_AT_IMPORT"):
    with reporting_errors():
        client.get(OWNER, "records", "settings")
