"""The asyncio client."""

import asyncio
import contextlib
import functools
import os
from collections.abc import AsyncGenerator, Callable, Iterable, Sequence
from typing import Any, Self

import grpc

from . import _messages
from ._attempt import Failure
from ._core import CLOSE_SECONDS, DEFAULT_TIMEOUT, DEFAULT_TTL, Core
from ._errors import DeadlineExceeded, OutcomeUnknown
from ._expiry import expiry_of
from ._generated import store_pb2 as pb
from ._inbox import Inbox, current_inbox
from ._misuse import StartGuard, warn_of_unscoped_scan
from ._operations import Operation, Single
from ._types import (
    ChangeBatch,
    Condition,
    Data,
    Delete,
    DeleteAll,
    DeleteRange,
    Increment,
    MapResult,
    Moment,
    MutateResult,
    Mutation,
    Page,
    Put,
    ReadMode,
    Record,
    RequestId,
    Row,
    ShardingKey,
    Touch,
    Ttl,
)
from ._watch import watch_request


async def _wait[T](inbox: Inbox, future: asyncio.Future[T | None], seconds: float) -> T | None:
    """Returns None if the time ran out."""
    timer = inbox.loop.call_later(seconds, inbox.expire, future)
    try:
        return await future
    finally:
        timer.cancel()


async def _run[T](operation: Operation[T]) -> T:
    inbox = current_inbox()
    try:
        while time_left := operation.retry.time_left():
            future: asyncio.Future[T | Failure | None] = inbox.expect()
            operation.start(functools.partial(inbox.deliver, future))
            outcome = await _wait(inbox, future, time_left)
            if outcome is None:
                break
            if not isinstance(outcome, Failure):
                return outcome
            await asyncio.sleep(operation.failed(outcome))
        operation.abandon()
    except BaseException:
        operation.abandon()
        raise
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

    async def close(self) -> None:
        """Closes the connections. Calls in progress fail; a write that was sent fails with `OutcomeUnknown`."""
        inbox = current_inbox()
        for routers in self._core.start_closing():
            closed = inbox.expect()
            routers.after_close(functools.partial(inbox.deliver, closed, None))
            await _wait(inbox, closed, CLOSE_SECONDS)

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

    async def get_record(self, sharding_key: ShardingKey, space: str, key: Data, *, mode: ReadMode = ReadMode.LEADER,
                         max_staleness: float | None = None, timeout: float | None = None) -> Record | None:
        """Returns a record with its expiry, or None if it does not exist."""
        request = pb.Request(get=_messages.get(sharding_key, space, key, mode, max_staleness))
        return _messages.found_record(request.get, (await _run(self._core.read(request, timeout))).get)

    async def batch_get(self, keys: Iterable[tuple[ShardingKey, str, Data]], *, mode: ReadMode = ReadMode.LEADER,
                  max_staleness: float | None = None, timeout: float | None = None) -> list[bytes | None]:
        """Reads up to 1,000 records, each given as (sharding key, space, key). The reads are independent."""
        response = await _run(self._core.batch_get(_messages.batch_get(keys, mode, max_staleness), timeout))
        return [_messages.value_of(one) for one in response.responses]

    async def put(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, ttl: Ttl | None = None,
                  expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Creates or replaces a record."""
        request = _messages.write("put", sharding_key, space, key, value, expiry_of(ttl, expires_at))
        await _write(self._core.write(request, request_id, timeout))

    async def insert(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, ttl: Ttl | None = None,
                     expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Creates a record, or raises `KeyExists`."""
        request = _messages.write("insert", sharding_key, space, key, value, expiry_of(ttl, expires_at))
        await _write(self._core.write(request, request_id, timeout))

    async def update(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, ttl: Ttl | None = None,
                     expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Replaces a record, or raises `KeyNotFound`."""
        request = _messages.write("update", sharding_key, space, key, value, expiry_of(ttl, expires_at))
        await _write(self._core.write(request, request_id, timeout))

    async def get_and_put(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, ttl: Ttl | None = None,
                          expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> bytes | None:
        """Like `put`, and returns the previous value, or None if there was no record."""
        request = _messages.with_previous(sharding_key, Put(space, key, value, ttl=ttl, expires_at=expires_at), pb.PREVIOUS_VALUE)
        return _messages.previous_of(await _write(self._core.write(request, request_id, timeout)))

    async def put_many(self, records: Iterable[Row], *, ttl: Ttl | None = None, expires_at: Moment | None = None,
                       timeout: float | None = None) -> None:
        """Puts any number of records, each given as (sharding key, space, key, value). It is not atomic."""
        loop, woken = asyncio.get_running_loop(), asyncio.Event()

        def wake() -> None:
            with contextlib.suppress(RuntimeError):  # The loop has been closed, so nothing waits for the outcome.
                loop.call_soon_threadsafe(woken.set)

        bulk = self._core.bulk_put(records, expiry_of(ttl, expires_at), timeout, wake)
        with contextlib.closing(bulk):
            while (seconds := bulk.advance()) is not None:
                timer = loop.call_later(seconds, woken.set)
                try:
                    await woken.wait()
                finally:
                    timer.cancel()
                woken.clear()

    async def delete(self, sharding_key: ShardingKey, space: str, key: Data, *, request_id: RequestId | None = None,
                     timeout: float | None = None) -> None:
        """Deletes a record. A missing record is not an error."""
        await _write(self._core.write(pb.Request(delete=_messages.delete(sharding_key, space, key)), request_id, timeout))

    async def remove(self, sharding_key: ShardingKey, space: str, key: Data, *, request_id: RequestId | None = None,
                     timeout: float | None = None) -> bool:
        """Like `delete`, and returns whether there was a record."""
        request = _messages.with_previous(sharding_key, Delete(space, key), pb.PREVIOUS_FOUND)
        return _messages.previous_of(await _write(self._core.write(request, request_id, timeout))) is not None

    async def get_and_delete(self, sharding_key: ShardingKey, space: str, key: Data, *, request_id: RequestId | None = None,
                             timeout: float | None = None) -> bytes | None:
        """Like `delete`, and returns the previous value, or None if there was no record."""
        request = _messages.with_previous(sharding_key, Delete(space, key), pb.PREVIOUS_VALUE)
        return _messages.previous_of(await _write(self._core.write(request, request_id, timeout)))

    async def delete_range(self, sharding_key: ShardingKey, space: str, *, start: Data = b"", end: Data = b"", prefix: Data | None = None,
                           all_keys: bool = False, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Atomically deletes the keys from `start` (inclusive) to `end` (exclusive) that begin with `prefix`."""
        keys = DeleteRange(space, start=start, end=end, prefix=prefix, all_keys=all_keys)
        await self.txn(sharding_key, mutations=[keys], request_id=request_id, timeout=timeout)

    async def delete_all(self, sharding_key: ShardingKey, *, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Atomically deletes the records of a sharding key in all spaces."""
        await self.txn(sharding_key, mutations=[DeleteAll()], request_id=request_id, timeout=timeout)

    async def txn(self, sharding_key: ShardingKey, *, conditions: Iterable[Condition] = (), mutations: Iterable[Mutation] = (),
                  request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Applies the mutations atomically if all conditions hold, or raises `ConditionFailed`."""
        await _write(self._core.write(_messages.txn(sharding_key, conditions, mutations), request_id, timeout))

    async def mutate(self, sharding_key: ShardingKey, *, conditions: Iterable[Condition] = (), mutations: Iterable[Mutation] = (),
                     request_id: RequestId | None = None, timeout: float | None = None) -> MutateResult:
        """Like `txn`, and returns the results of its increments and touches."""
        request = _messages.txn(sharding_key, conditions, mutations)
        return _messages.mutate_result_of(request, await _write(self._core.write(request, request_id, timeout)))

    async def increment(self, sharding_key: ShardingKey, space: str, key: Data, by: int = 1, *, ttl: Ttl | None = None,
                        expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> int:
        """Adds to a decimal counter and returns the sum, or raises `NotANumber` or `CounterOverflow`.

        A missing record counts as 0 and gets the expiry. An existing one keeps its own.
        """
        change = Increment(space, key, by, ttl=ttl, expires_at=expires_at)
        return (await self.mutate(sharding_key, mutations=[change], request_id=request_id, timeout=timeout)).counters[0]

    async def touch(self, sharding_key: ShardingKey, space: str, key: Data, *, ttl: Ttl | None = None,
                    expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> bool:
        """Sets a record's expiry, by default to the TTL of its space. Returns whether the record exists."""
        change = Touch(space, key, ttl=ttl, expires_at=expires_at)
        return (await self.mutate(sharding_key, mutations=[change], request_id=request_id, timeout=timeout)).touched[0]

    async def call(self, sharding_key: ShardingKey, function: str, args: object = None, *, mode: ReadMode = ReadMode.LEADER,
                   max_staleness: float | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> Any:
        """Runs the stored function "module.function" and returns its result. `args` and the result travel as JSON."""
        request = _messages.call(sharding_key, function, args, mode, max_staleness)
        return _messages.result_of((await _write(self._core.call(request, request_id, timeout))).function.result_json)

    def scan(self, sharding_key: ShardingKey | None = None, space: str = "", *, bucket: int | None = None, start: Data = b"",
             end: Data = b"", prefix: Data = b"", reverse: bool = False, keys_only: bool = False, limit: int | None = None,
             mode: ReadMode = ReadMode.LEADER, max_staleness: float | None = None,
             timeout: float | None = None) -> AsyncGenerator[Record]:
        """Yields the records of a sharding key or a bucket, in one space or in all."""
        if _messages.needs_pages(prefix, reverse, keys_only):
            scope = _messages.scan(sharding_key, space, bucket, start, end, limit, mode, max_staleness)
            return self._key_scan(_messages.scan_page(scope, prefix, reverse, keys_only), limit, timeout)
        if sharding_key is None and bucket is None:
            warn_of_unscoped_scan()
        return self._scan(lambda: _messages.scan(sharding_key, space, bucket, start, end, limit, mode, max_staleness), timeout)

    async def scan_page(self, sharding_key: ShardingKey, space: str, *, start: Data = b"", end: Data = b"", prefix: Data = b"",
                        reverse: bool = False, keys_only: bool = False, limit: int | None = None, token: str | None = None,
                        mode: ReadMode = ReadMode.LEADER, max_staleness: float | None = None, timeout: float | None = None) -> Page:
        """Reads one page of up to `limit` records: by default 1,000, and at most 10,000."""
        scope = _messages.scan(sharding_key, space, None, start, end, limit, mode, max_staleness)
        scan = self._core.scan_page(_messages.scan_page(scope, prefix, reverse, keys_only, limit, token), timeout)
        while True:
            page = scan.accept(await _run(scan.next_page()))
            if page.records or scan.finished:
                return page

    def scan_all(self, space: str = "", *, limit: int | None = None, mode: ReadMode = ReadMode.LEADER,
                 max_staleness: float | None = None, timeout: float | None = None) -> AsyncGenerator[Record]:
        """Yields the records of the whole collection, in one space or in all. `timeout` works as in `scan`."""
        return self._scan(lambda: _messages.scan(None, space, None, b"", b"", limit, mode, max_staleness), timeout)

    def map_call(self, function: str, args: object = None, *, buckets: Iterable[int] | None = None,
                 only_buckets: Iterable[int] | None = None, write: bool = False, request_id: RequestId | None = None,
                 timeout: float | None = None) -> AsyncGenerator[MapResult]:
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

    def watch(self, *, spaces: Iterable[str] | None = None, sharding_key: ShardingKey | None = None, part: int = 0, parts: int = 1,
              resume: bytes | None = None, consumer: str = "", timeout: float | None = None) -> AsyncGenerator[ChangeBatch]:
        """Yields the collection's changes without end: those after the token `resume`, or else those after the first batch."""
        return self._watch(watch_request(spaces, sharding_key, part, parts, resume, consumer), timeout)

    async def _watch(self, request: pb.WatchRequest, timeout: float | None) -> AsyncGenerator[ChangeBatch]:
        with contextlib.closing(self._core.watch(request, timeout)) as watch:
            while True:
                try:
                    batch = watch.accept(await _run(watch.next_page()))
                except DeadlineExceeded as error:
                    batch = watch.timed_out(error)
                yield batch

    async def _scan(self, build: Callable[[], pb.ScanRequest], timeout: float | None) -> AsyncGenerator[Record]:
        scan = self._core.scan(build(), timeout)
        try:
            while not scan.finished:
                for record in scan.accept(await _run(scan.next_page())):
                    yield _messages.record_of(record)
        finally:
            scan.close()

    async def _key_scan(self, request: pb.ScanPageRequest, limit: int | None, timeout: float | None) -> AsyncGenerator[Record]:
        scan = self._core.key_scan(request, limit, timeout)
        while not scan.finished:
            for record in scan.accept(await _run(scan.next_page())).records:
                yield record

    async def _map(self, build: Callable[[], pb.MapCallRequest | None], request_id: RequestId | None, timeout: float | None,
                   guard: StartGuard) -> AsyncGenerator[MapResult]:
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
