"""Drives an adapter process through the protocol in README.md."""

import asyncio
import base64
import contextlib
import functools
import itertools
import json
import os
import shlex
from collections.abc import AsyncIterator, Awaitable, Sequence
from dataclasses import dataclass
from typing import Any, NamedTuple

from checks import WAIT_SECONDS, Mismatch, brief, expect

Json = dict[str, Any]
ShardingKey = int | str | bytes
MAX_LINE_BYTES = 256 << 20
LINE_FIELDS = ("timeout_ms", "request_id_text", "no_buckets", "events")
# Stands for a value above the 64 MiB limit of a message. Encoding a real one for each client would take seconds.
HUGE = "<more than 64 MiB>"


class CallFailed(Mismatch):
    def __init__(self, what: str, error: Json) -> None:
        super().__init__(f"{what} failed: {brief(error)}")
        self.error = error


class Record(NamedTuple):
    sharding_key: ShardingKey
    space: str
    key: bytes
    value: bytes


@functools.cache
def _huge_value() -> bytes:
    return b"AAAA" * ((64 << 20) // 3 + 1)


def b64(data: bytes) -> str:
    return base64.b64encode(data).decode()


def key_json(key: ShardingKey) -> Json:
    if isinstance(key, bytes):
        return {"raw": b64(key)}
    return {"text": key} if isinstance(key, str) else {"int": str(key)}


def record_json(space: str, sharding_key: ShardingKey, key: bytes) -> Json:
    return {"space": space, "shardingKey": key_json(sharding_key), "key": b64(key)}


def _value_of(response: Json) -> bytes | None:
    return base64.b64decode(response.get("value", "")) if response.get("found") else None


def _record_of(record: Json) -> Record:
    """A client may return a String sharding key in either form; this gives text wherever that is possible."""
    given = record.get("shardingKey", {})
    sharding_key: ShardingKey
    if "raw" in given:
        sharding_key = raw = base64.b64decode(given["raw"])
        with contextlib.suppress(UnicodeDecodeError):
            sharding_key = raw.decode()
    elif "int" in given:
        sharding_key = int(given["int"])
    elif "text" in given:
        sharding_key = given["text"]
    else:
        raise Mismatch(f"a scanned record has no sharding key: {brief(record)}")
    return Record(sharding_key, record.get("space", ""), base64.b64decode(record.get("key", "")), base64.b64decode(record.get("value", "")))


async def fails(call: Awaitable[object], kind: str, code: int | None = None, reason: str | None = None) -> Json:
    """Expects an error of this type, and returns it."""
    try:
        result = await call
    except CallFailed as failed:
        error = failed.error
        for field, expected in (("type", kind), ("code", code), ("reason", reason)):
            if expected is not None:
                expect(f"the {field} of {brief(error)}", error.get(field), expected)
        expect(f"{brief(error)} has a message", bool(error.get("message")), True)
        return error
    raise Mismatch(f"expected {kind}, but the call returned {brief(result)}")


class Adapter:
    """One running adapter. `options` are further fields of the request message, or LINE_FIELDS."""

    def __init__(self, program: Program, process: asyncio.subprocess.Process) -> None:
        assert process.stdin and process.stdout
        self.name = program.name
        self.program = program
        self._process = process
        self._stdin = process.stdin
        self._ids = itertools.count(1)
        self._pending: dict[int, asyncio.Future[Json]] = {}
        self._broken: Mismatch | None = None
        self._reader = asyncio.create_task(self._read(process.stdout))

    async def send(self, op: str, request: Json, **options: Any) -> Json:
        if self._broken:
            raise self._broken
        line = {"id": (number := next(self._ids)), "op": op}
        line |= {name: value for name in LINE_FIELDS if (value := options.pop(name, None)) is not None}
        line["request"] = request | options
        future = self._pending[number] = asyncio.get_running_loop().create_future()
        for index, part in enumerate(json.dumps(line).encode().split(HUGE.encode())):
            if index:
                self._stdin.write(_huge_value())
            self._stdin.write(part)
        self._stdin.write(b"\n")
        try:
            async with asyncio.timeout(WAIT_SECONDS):
                answer = await future
        except TimeoutError:
            raise Mismatch(f"{self.name} did not answer {op} within {WAIT_SECONDS} s") from None
        if "error" in answer:
            raise CallFailed(f"{self.name}: {op} {brief(line['request'])}", answer["error"])
        return dict(answer["response"])

    async def get(self, space: str, sharding_key: ShardingKey, key: bytes, **options: Any) -> bytes | None:
        return _value_of(await self.send("get", record_json(space, sharding_key, key), **options))

    async def batch_get(self, keys: Sequence[tuple[str, ShardingKey, bytes]], **options: Any) -> list[bytes | None]:
        response = await self.send("batch_get", {"requests": [record_json(*key) for key in keys]}, **options)
        return [_value_of(one) for one in response.get("responses", [])]

    async def write(self, op: str, space: str, sharding_key: ShardingKey, key: bytes, value: bytes, **options: Any) -> None:
        await self.send(op, record_json(space, sharding_key, key), value=b64(value), **options)

    async def put(self, space: str, sharding_key: ShardingKey, key: bytes, value: bytes, **options: Any) -> None:
        await self.write("put", space, sharding_key, key, value, **options)

    async def delete(self, space: str, sharding_key: ShardingKey, key: bytes) -> None:
        await self.send("delete", record_json(space, sharding_key, key))

    async def txn(self, sharding_key: ShardingKey, conditions: list[Json], mutations: list[Json]) -> None:
        await self.send("txn", {"shardingKey": key_json(sharding_key), "conditions": conditions, "mutations": mutations})

    async def change(self, sharding_key: ShardingKey, change: Json, **options: Any) -> list[bytes | None]:
        """Returns the previous value, if the change asks for it."""
        response = await self.send("change", {"shardingKey": key_json(sharding_key), "changes": [change]}, **options)
        return [_value_of(one) for one in response.get("previous", [])]

    async def mutate(self, sharding_key: ShardingKey, conditions: list[Json], changes: list[Json]) -> None:
        await self.send("mutate", {"shardingKey": key_json(sharding_key), "conditions": conditions, "changes": changes})

    async def scan_page(self, space: str, sharding_key: ShardingKey, **options: Any) -> tuple[list[bytes], str]:
        """Returns the keys and the token."""
        response = await self.send("scan_page", {"space": space, "shardingKey": key_json(sharding_key)}, **options)
        return [base64.b64decode(one.get("key", "")) for one in response.get("records", [])], response.get("nextPageToken", "")

    async def scan(self, space: str, sharding_key: ShardingKey | None = None, op: str = "scan", **options: Any) -> list[Record]:
        scope = {} if sharding_key is None else {"shardingKey": key_json(sharding_key)}
        return [_record_of(record) for record in (await self.send(op, {"space": space} | scope, **options)).get("records", [])]

    async def call(self, function: str, sharding_key: ShardingKey, args: object = None, **options: Any) -> Any:
        request = {"function": function, "shardingKey": key_json(sharding_key), "argsJson": "" if args is None else json.dumps(args)}
        return json.loads((await self.send("call", request, **options)).get("resultJson") or "null")

    async def map_call(self, function: str, args: object, **options: Any) -> list[Json]:
        """Returns each result with "bucket", and with "value" or "error"."""
        response = await self.send("map_call", {"function": function, "argsJson": json.dumps(args)}, **options)
        return [{"bucket": one.get("bucket", 0)} | ({"error": one["error"]} if "error" in one else {"value": json.loads(one["resultJson"])})
                for one in response.get("results", [])]

    async def new_request_id(self, ttl_ms: int) -> str:
        return str((await self.send("new_request_id", {"ttlMillis": ttl_ms}))["text"])

    async def finish(self) -> None:
        self._stdin.close()
        try:
            expect(f"the exit code of {self.name}", await asyncio.wait_for(self._process.wait(), WAIT_SECONDS), 0)
        except TimeoutError:
            raise Mismatch(f"{self.name} did not exit at the end of its input") from None
        await self._reader

    async def _read(self, stdout: asyncio.StreamReader) -> None:
        self._broken = Mismatch(f"{self.name} {await self._deliver(stdout)}")
        for future in self._pending.values():
            if not future.done():
                future.set_exception(self._broken)

    async def _deliver(self, stdout: asyncio.StreamReader) -> str:
        """Passes each answer to its request. Returns why there are no more."""
        while text := await stdout.readline():
            try:
                answer = json.loads(text)
                future = self._pending.pop(int(answer["id"]))
            except (ValueError, KeyError, TypeError):
                return f"wrote a line that answers no open request: {brief(text)}"
            if not future.done():
                future.set_result(answer)
        return "has ended its output"


@dataclass(frozen=True)
class Program:
    name: str
    command: str
    unary: bool = False  # Whether the client sends unary calls, and no Batch stream.

    @contextlib.asynccontextmanager
    async def connect(self, *addresses: str, environment: dict[str, str] | None = None) -> AsyncIterator[Adapter]:
        process = await asyncio.create_subprocess_exec(
            *shlex.split(self.command), ",".join(addresses), stdin=asyncio.subprocess.PIPE, stdout=asyncio.subprocess.PIPE,
            limit=MAX_LINE_BYTES, env={name: value for name, value in os.environ.items() if name != "ETALON_SECRET_DIR"} | (environment or {}))
        try:
            adapter = Adapter(self, process)
            yield adapter
            await adapter.finish()
        finally:
            if process.returncode is None:
                process.kill()
                await process.wait()


@contextlib.asynccontextmanager
async def connect_all(programs: Sequence[Program], *addresses: str) -> AsyncIterator[list[Adapter]]:
    async with contextlib.AsyncExitStack() as stack:
        yield [await stack.enter_async_context(program.connect(*addresses)) for program in programs]
