"""The asyncio client."""

import asyncio
import functools
import os
from collections.abc import AsyncGenerator, Callable, Iterable, Sequence
from typing import Any, Self, TypeVar

import grpc

from . import _messages
from ._attempt import Failure
from ._core import DEFAULT_TIMEOUT, DEFAULT_TTL, Core
from ._errors import OutcomeUnknown
from ._generated import store_pb2 as pb
from ._inbox import inbox_of, settle
from ._misuse import StartGuard, warn_of_unscoped_scan
from ._operations import Operation, Single
from ._types import (
    Condition,
    Data,
    MapResult,
    Mutation,
    ReadMode,
    Record,
    RequestId,
    ShardingKey,
)

T = TypeVar("T")


async def _attempt(operation: Operation[T], time_left: float) -> T | Failure | None:
    """Returns the outcome of one attempt, or None if the time ran out."""
    loop = asyncio.get_running_loop()
    future: asyncio.Future[T | Failure | None] = loop.create_future()
    attempt = operation.start(functools.partial(inbox_of(loop).deliver, future))
    timer = loop.call_later(time_left, settle, future, None)
    outcome = None
    try:
        outcome = await future
        return outcome
    finally:
        timer.cancel()
        if outcome is None:
            operation.abandon(attempt)


async def _run(operation: Operation[T]) -> T:
    while time_left := operation.retry.time_left():
        outcome = await _attempt(operation, time_left)
        if outcome is None:
            break
        if not isinstance(outcome, Failure):
            return outcome
        await asyncio.sleep(operation.failed(outcome))
    raise operation.expired()


async def _write(operation: Single) -> pb.Response:
    try:
        response = await _run(operation)
        operation.retry.succeeded()
        return response
    finally:
        operation.retry.end()


class AsyncClient:
    """`Client` for asyncio, with the same arguments, results and errors. It is not tied to one event loop.

    A cancelled call raises `asyncio.CancelledError`, as asyncio requires. The outcome of a cancelled write is unknown;
    to be able to repeat it, pass an ID from `new_request_id`.
    """

    def __init__(self, addresses: str | Sequence[str] = (), *, timeout: float = DEFAULT_TIMEOUT,
                 credentials: grpc.ChannelCredentials | None = None, secret_directory: str | os.PathLike[str] | None = None) -> None:
        self._core = Core(addresses, timeout, credentials, secret_directory)
        self._core.close_with(self)

    async def close(self) -> None:
        """Closes the connections. Calls in progress fail; a write that was sent fails with `OutcomeUnknown`."""
        await asyncio.to_thread(self._core.close)

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    def new_request_id(self, ttl: float = DEFAULT_TTL) -> RequestId:
        """Returns a unique ID that expires `ttl` seconds from now. Store it before a write to repeat that from any process."""
        return self._core.new_request_id(ttl)

    async def get(self, sharding_key: ShardingKey, space: str, key: Data, *, mode: ReadMode = ReadMode.LEADER,
                  max_staleness: float | None = None, timeout: float | None = None) -> bytes | None:
        """Returns a record's value, or None if it does not exist."""
        request = pb.Request(get=_messages.get(sharding_key, space, key, mode, max_staleness))
        return _messages.value_of((await _run(self._core.read(request, timeout))).get)

    async def batch_get(self, keys: Iterable[tuple[ShardingKey, str, Data]], *, mode: ReadMode = ReadMode.LEADER,
                  max_staleness: float | None = None, timeout: float | None = None) -> list[bytes | None]:
        """Reads up to 1,000 records, each given as (sharding key, space, key). The reads are independent."""
        response = await _run(self._core.batch_get(_messages.batch_get(keys, mode, max_staleness), timeout))
        return [_messages.value_of(one) for one in response.responses]

    async def put(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, request_id: RequestId | None = None,
                  timeout: float | None = None) -> None:
        """Creates or replaces a record."""
        await _write(self._core.write(_messages.write("put", sharding_key, space, key, value), request_id, timeout))

    async def insert(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, request_id: RequestId | None = None,
                     timeout: float | None = None) -> None:
        """Creates a record, or raises `KeyExists`."""
        await _write(self._core.write(_messages.write("insert", sharding_key, space, key, value), request_id, timeout))

    async def update(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, request_id: RequestId | None = None,
                     timeout: float | None = None) -> None:
        """Replaces a record, or raises `KeyNotFound`."""
        await _write(self._core.write(_messages.write("update", sharding_key, space, key, value), request_id, timeout))

    async def delete(self, sharding_key: ShardingKey, space: str, key: Data, *, request_id: RequestId | None = None,
                     timeout: float | None = None) -> None:
        """Deletes a record. A missing record is not an error."""
        await _write(self._core.write(pb.Request(delete=_messages.delete(sharding_key, space, key)), request_id, timeout))

    async def txn(self, sharding_key: ShardingKey, *, conditions: Iterable[Condition] = (), mutations: Iterable[Mutation] = (),
                  request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Applies the mutations atomically if all conditions hold, or raises `ConditionFailed`."""
        await _write(self._core.write(pb.Request(txn=_messages.txn(sharding_key, conditions, mutations)), request_id, timeout))

    async def call(self, sharding_key: ShardingKey, function: str, args: object = None, *, mode: ReadMode = ReadMode.LEADER,
                   max_staleness: float | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> Any:
        """Runs the stored function "module.function" and returns its result. `args` and the result travel as JSON."""
        request = _messages.call(sharding_key, function, args, mode, max_staleness)
        return _messages.result_of((await _write(self._core.call(request, request_id, timeout))).function.result_json)

    def scan(self, sharding_key: ShardingKey | None = None, space: str = "", *, bucket: int | None = None, start: Data = b"",
             end: Data = b"", limit: int | None = None, mode: ReadMode = ReadMode.LEADER, max_staleness: float | None = None,
             timeout: float | None = None) -> AsyncGenerator[Record, None]:
        """Yields the records of a sharding key or a bucket, in one space or in all."""
        if sharding_key is None and bucket is None:
            warn_of_unscoped_scan()
        return self._scan(lambda: _messages.scan(sharding_key, space, bucket, start, end, limit, mode, max_staleness), timeout)

    def scan_all(self, space: str = "", *, limit: int | None = None, mode: ReadMode = ReadMode.LEADER,
                 max_staleness: float | None = None, timeout: float | None = None) -> AsyncGenerator[Record, None]:
        """Yields the records of the whole collection, in one space or in all. `timeout` works as in `scan`."""
        return self._scan(lambda: _messages.scan(None, space, None, b"", b"", limit, mode, max_staleness), timeout)

    def map_call(self, function: str, args: object = None, *, buckets: Iterable[int] | None = None,
                 only_buckets: Iterable[int] | None = None, write: bool = False, request_id: RequestId | None = None,
                 timeout: float | None = None) -> AsyncGenerator[MapResult, None]:
        """Runs a stored function once on each of the buckets, by default all, and yields the results."""
        return self._map(lambda: _messages.map_call(function, args, buckets, only_buckets, write), request_id, timeout, StartGuard(function, write))

    async def map_write(self, function: str, args: object = None, *, only_buckets: Iterable[int] | None = None,
                        request_id: RequestId | None = None, timeout: float | None = None) -> list[MapResult]:
        """Runs a read-write function once on each of the buckets, by default all, and returns when all have run."""
        results = []
        try:
            async for result in self.map_call(function, args, only_buckets=only_buckets, write=True, request_id=request_id, timeout=timeout):
                results.append(result)
        except OutcomeUnknown as error:
            error.results = results
            raise
        return results

    async def _scan(self, build: Callable[[], pb.ScanRequest], timeout: float | None) -> AsyncGenerator[Record, None]:
        scan = self._core.scan(build(), timeout)
        try:
            while not scan.finished:
                for record in scan.accept(await _run(scan.next_page())):
                    yield _messages.record_of(record)
        finally:
            scan.close()

    async def _map(self, build: Callable[[], pb.MapCallRequest | None], request_id: RequestId | None, timeout: float | None,
                   guard: StartGuard) -> AsyncGenerator[MapResult, None]:
        guard.started()
        if (request := build()) is None:
            return
        call = self._core.map_call(request, request_id, timeout)
        try:
            while not call.finished:
                for result in call.accept(await _run(call.next_page())):
                    yield _messages.map_result_of(result)
        finally:
            call.close()
