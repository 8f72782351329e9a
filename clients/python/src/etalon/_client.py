"""The blocking client."""

import contextlib
import os
import time
from collections.abc import Callable, Generator, Iterable, Sequence
from typing import Any, Self

import grpc

from . import _messages
from ._attempt import Failure
from ._core import DEFAULT_TIMEOUT, DEFAULT_TTL, Core
from ._errors import DeadlineExceeded, OutcomeUnknown
from ._expiry import expiry_of
from ._generated import store_pb2 as pb
from ._misuse import StartGuard, warn_of_unscoped_scan
from ._operations import Operation, Single
from ._threads import Bell, Mailbox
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


def _run[T](operation: Operation[T]) -> T:
    try:
        while time_left := operation.retry.time_left():
            outcomes: Mailbox[T | Failure] = Mailbox()
            operation.start(outcomes.put)
            if (outcome := outcomes.get(time_left)) is None:
                break
            if not isinstance(outcome, Failure):
                return outcome
            time.sleep(operation.failed(outcome))
        operation.abandon()
    except BaseException:
        operation.abandon()
        raise
    raise operation.expired()


def _write(operation: Single) -> pb.Response:
    try:
        response = _run(operation)
        operation.retry.succeeded()
        return response
    finally:
        operation.retry.end()


class Client:
    """A client of one collection. Share it between threads: their calls then travel in batches.

    `addresses` are routers as "HOST:PORT", in a list or separated by commas. The client connects at its first call and uses
    every IP address of every name. Without `secret_directory` or `credentials`, connections are plaintext.

    `secret_directory` holds a user's Secret. The client then connects with TLS as that user, by default to the Secret's
    addresses, and ignores `credentials`. It follows changes of the password, the certificate and the CA without failing a
    call. Unusable files raise `ValueError` here; later they are ignored.

    Times are in seconds. Each call is retried until its `timeout`, which defaults to the client's, and a write is applied at
    most once. A failed call raises `etalon.Error`. Keys and values may be `str`, which is encoded as UTF-8.

    A client may be created before a fork. Where gRPC cannot work, such as under eventlet, calls raise `RuntimeError` with the remedy.
    Signal handlers and finalizers may call and close the client, and an exception from a handler ends only the call that it interrupts.
    """

    def __init__(self, addresses: str | Sequence[str] = (), *, timeout: float = DEFAULT_TIMEOUT,
                 credentials: grpc.ChannelCredentials | None = None, secret_directory: str | os.PathLike[str] | None = None) -> None:
        self._core = Core(addresses, timeout, credentials, secret_directory)

    def close(self) -> None:
        """Closes the connections. Calls in progress fail; a write that was sent fails with `OutcomeUnknown`."""
        self._core.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def new_request_id(self, ttl: float = DEFAULT_TTL) -> RequestId:
        """Returns a unique ID that expires `ttl` seconds from now. Store it before a write to repeat that from any process."""
        return self._core.new_request_id(ttl)

    def get(self, sharding_key: ShardingKey, space: str, key: Data, *, mode: ReadMode = ReadMode.LEADER,
            max_staleness: float | None = None, timeout: float | None = None) -> bytes | None:
        """Returns a record's value, or None if it does not exist."""
        request = pb.Request(get=_messages.get(sharding_key, space, key, mode, max_staleness))
        return _messages.value_of(_run(self._core.read(request, timeout)).get)

    def get_record(self, sharding_key: ShardingKey, space: str, key: Data, *, mode: ReadMode = ReadMode.LEADER,
                   max_staleness: float | None = None, timeout: float | None = None) -> Record | None:
        """Returns a record with its expiry, or None if it does not exist."""
        request = pb.Request(get=_messages.get(sharding_key, space, key, mode, max_staleness))
        return _messages.found_record(request.get, _run(self._core.read(request, timeout)).get)

    def batch_get(self, keys: Iterable[tuple[ShardingKey, str, Data]], *, mode: ReadMode = ReadMode.LEADER,
                  max_staleness: float | None = None, timeout: float | None = None) -> list[bytes | None]:
        """Reads up to 1,000 records, each given as (sharding key, space, key). The reads are independent."""
        response = _run(self._core.batch_get(_messages.batch_get(keys, mode, max_staleness), timeout))
        return [_messages.value_of(one) for one in response.responses]

    def put(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, ttl: Ttl | None = None,
            expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Creates or replaces a record.

        In a space with a TTL, the record expires after `ttl`, at `expires_at`, or else after the space's default. `ttl` is a positive
        duration, `NO_EXPIRY` or `KEEP_TTL`. Other spaces reject both arguments.
        """
        request = _messages.write("put", sharding_key, space, key, value, expiry_of(ttl, expires_at))
        _write(self._core.write(request, request_id, timeout))

    def insert(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, ttl: Ttl | None = None,
               expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Creates a record, or raises `KeyExists`."""
        request = _messages.write("insert", sharding_key, space, key, value, expiry_of(ttl, expires_at))
        _write(self._core.write(request, request_id, timeout))

    def update(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, ttl: Ttl | None = None,
               expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Replaces a record, or raises `KeyNotFound`."""
        request = _messages.write("update", sharding_key, space, key, value, expiry_of(ttl, expires_at))
        _write(self._core.write(request, request_id, timeout))

    def get_and_put(self, sharding_key: ShardingKey, space: str, key: Data, value: Data, *, ttl: Ttl | None = None,
                    expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> bytes | None:
        """Like `put`, and returns the previous value, or None if there was no record."""
        request = _messages.with_previous(sharding_key, Put(space, key, value, ttl=ttl, expires_at=expires_at), pb.PREVIOUS_VALUE)
        return _messages.previous_of(_write(self._core.write(request, request_id, timeout)))

    def put_many(self, records: Iterable[Row], *, ttl: Ttl | None = None, expires_at: Moment | None = None,
                 timeout: float | None = None) -> None:
        """Puts any number of records, each given as (sharding key, space, key, value). It is not atomic.

        Up to 512 puts or about 4 MiB are in progress at once, and `timeout` applies to each put. Those of one record keep their order.
        After a failure it takes no more records, finishes the puts in progress and raises `PutManyFailed`. An exception of the
        iterable is raised when the records before it are written. The puts continue while the iterable waits.
        """
        bell = Bell()
        with contextlib.closing(self._core.bulk_put(records, expiry_of(ttl, expires_at), timeout, bell.ring)) as bulk:
            while (seconds := bulk.advance()) is not None:
                bell.wait(seconds)

    def delete(self, sharding_key: ShardingKey, space: str, key: Data, *, request_id: RequestId | None = None,
               timeout: float | None = None) -> None:
        """Deletes a record. A missing record is not an error."""
        _write(self._core.write(pb.Request(delete=_messages.delete(sharding_key, space, key)), request_id, timeout))

    def remove(self, sharding_key: ShardingKey, space: str, key: Data, *, request_id: RequestId | None = None,
               timeout: float | None = None) -> bool:
        """Like `delete`, and returns whether there was a record."""
        request = _messages.with_previous(sharding_key, Delete(space, key), pb.PREVIOUS_FOUND)
        return _messages.previous_of(_write(self._core.write(request, request_id, timeout))) is not None

    def get_and_delete(self, sharding_key: ShardingKey, space: str, key: Data, *, request_id: RequestId | None = None,
                       timeout: float | None = None) -> bytes | None:
        """Like `delete`, and returns the previous value, or None if there was no record."""
        request = _messages.with_previous(sharding_key, Delete(space, key), pb.PREVIOUS_VALUE)
        return _messages.previous_of(_write(self._core.write(request, request_id, timeout)))

    def delete_range(self, sharding_key: ShardingKey, space: str, *, start: Data = b"", end: Data = b"", prefix: Data | None = None,
                     all_keys: bool = False, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Atomically deletes the keys from `start` (inclusive) to `end` (exclusive) that begin with `prefix`.

        An empty `start` or `end` is no bound. Deleting all keys of the sharding key in this space takes `all_keys`.
        An empty `prefix` alone does the same, with a warning.
        """
        keys = DeleteRange(space, start=start, end=end, prefix=prefix, all_keys=all_keys)
        self.txn(sharding_key, mutations=[keys], request_id=request_id, timeout=timeout)

    def delete_all(self, sharding_key: ShardingKey, *, request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Atomically deletes the records of a sharding key in all spaces."""
        self.txn(sharding_key, mutations=[DeleteAll()], request_id=request_id, timeout=timeout)

    def txn(self, sharding_key: ShardingKey, *, conditions: Iterable[Condition] = (), mutations: Iterable[Mutation] = (),
            request_id: RequestId | None = None, timeout: float | None = None) -> None:
        """Applies the mutations atomically if all conditions hold, or raises `ConditionFailed`."""
        _write(self._core.write(_messages.txn(sharding_key, conditions, mutations), request_id, timeout))

    def mutate(self, sharding_key: ShardingKey, *, conditions: Iterable[Condition] = (), mutations: Iterable[Mutation] = (),
               request_id: RequestId | None = None, timeout: float | None = None) -> MutateResult:
        """Like `txn`, and returns the results of its increments and touches."""
        request = _messages.txn(sharding_key, conditions, mutations)
        return _messages.mutate_result_of(request, _write(self._core.write(request, request_id, timeout)))

    def increment(self, sharding_key: ShardingKey, space: str, key: Data, by: int = 1, *, ttl: Ttl | None = None,
                  expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> int:
        """Adds to a decimal counter and returns the sum, or raises `NotANumber` or `CounterOverflow`.

        A missing record counts as 0 and gets the expiry. An existing one keeps its own.
        """
        change = Increment(space, key, by, ttl=ttl, expires_at=expires_at)
        return self.mutate(sharding_key, mutations=[change], request_id=request_id, timeout=timeout).counters[0]

    def touch(self, sharding_key: ShardingKey, space: str, key: Data, *, ttl: Ttl | None = None,
              expires_at: Moment | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> bool:
        """Sets a record's expiry, by default to the TTL of its space. Returns whether the record exists."""
        change = Touch(space, key, ttl=ttl, expires_at=expires_at)
        return self.mutate(sharding_key, mutations=[change], request_id=request_id, timeout=timeout).touched[0]

    def call(self, sharding_key: ShardingKey, function: str, args: object = None, *, mode: ReadMode = ReadMode.LEADER,
             max_staleness: float | None = None, request_id: RequestId | None = None, timeout: float | None = None) -> Any:
        """Runs the stored function "module.function" and returns its result. `args` and the result travel as JSON."""
        request = _messages.call(sharding_key, function, args, mode, max_staleness)
        return _messages.result_of(_write(self._core.call(request, request_id, timeout)).function.result_json)

    def scan(self, sharding_key: ShardingKey | None = None, space: str = "", *, bucket: int | None = None, start: Data = b"",
             end: Data = b"", prefix: Data = b"", reverse: bool = False, keys_only: bool = False, limit: int | None = None,
             mode: ReadMode = ReadMode.LEADER, max_staleness: float | None = None,
             timeout: float | None = None) -> Generator[Record]:
        """Yields the records of a sharding key or a bucket, in one space or in all.

        `start` is inclusive and `end` exclusive, also with `reverse`. They need a space and a sharding key, as do `prefix`,
        `reverse` and `keys_only`, which leaves the values empty. `timeout` limits the whole scan.
        Without it, the client's timeout limits the wait for each page. Passing neither a sharding key nor a bucket is
        deprecated: it reads the whole collection, as `scan_all` does.
        """
        if _messages.needs_pages(prefix, reverse, keys_only):
            scope = _messages.scan(sharding_key, space, bucket, start, end, limit, mode, max_staleness)
            return self._key_scan(_messages.scan_page(scope, prefix, reverse, keys_only), limit, timeout)
        if sharding_key is None and bucket is None:
            warn_of_unscoped_scan()
        return self._scan(lambda: _messages.scan(sharding_key, space, bucket, start, end, limit, mode, max_staleness), timeout)

    def scan_page(self, sharding_key: ShardingKey, space: str, *, start: Data = b"", end: Data = b"", prefix: Data = b"",
                  reverse: bool = False, keys_only: bool = False, limit: int | None = None, token: str | None = None,
                  mode: ReadMode = ReadMode.LEADER, max_staleness: float | None = None, timeout: float | None = None) -> Page:
        """Reads one page of up to `limit` records: by default 1,000, and at most 10,000.

        To continue, pass its `next_token` with the same range and direction. Any page can be short, but only the last can be empty.
        """
        scope = _messages.scan(sharding_key, space, None, start, end, limit, mode, max_staleness)
        scan = self._core.scan_page(_messages.scan_page(scope, prefix, reverse, keys_only, limit, token), timeout)
        while True:
            page = scan.accept(_run(scan.next_page()))
            if page.records or scan.finished:
                return page

    def scan_all(self, space: str = "", *, limit: int | None = None, mode: ReadMode = ReadMode.LEADER,
                 max_staleness: float | None = None, timeout: float | None = None) -> Generator[Record]:
        """Yields the records of the whole collection, in one space or in all. `timeout` works as in `scan`."""
        return self._scan(lambda: _messages.scan(None, space, None, b"", b"", limit, mode, max_staleness), timeout)

    def map_call(self, function: str, args: object = None, *, buckets: Iterable[int] | None = None,
                 only_buckets: Iterable[int] | None = None, write: bool = False, request_id: RequestId | None = None,
                 timeout: float | None = None) -> Generator[MapResult]:
        """Runs a stored function once on each of the buckets, by default all, and yields the results.

        An empty `only_buckets` selects no bucket, while an empty `buckets` is an error. `timeout` works as in `scan`.
        The call starts with the iteration, and only iterating to the end reaches every bucket, so prefer `map_write` to `write`.
        """
        return self._map(lambda: _messages.map_call(function, args, buckets, only_buckets, write), request_id, timeout, StartGuard(function, write))

    def map_write(self, function: str, args: object = None, *, only_buckets: Iterable[int] | None = None,
                  request_id: RequestId | None = None, timeout: float | None = None) -> list[MapResult]:
        """Runs a read-write function once on each of the buckets, by default all, and returns when all have run.

        Check each result's `error`. If the call fails halfway, `OutcomeUnknown` has the results so far.
        """
        results = []
        try:
            for result in self.map_call(function, args, only_buckets=only_buckets, write=True, request_id=request_id, timeout=timeout):
                results.append(result)  # noqa: PERF402 (A failure must keep the results so far.)
        except OutcomeUnknown as error:
            error.results = results
            raise
        return results

    def watch(self, *, spaces: Iterable[str] | None = None, sharding_key: ShardingKey | None = None, part: int = 0, parts: int = 1,
              resume: bytes | None = None, consumer: str = "", timeout: float | None = None) -> Generator[ChangeBatch]:
        """Yields the collection's changes without end: those after the token `resume`, or else those after the first batch.

        It selects `spaces`, by default all, and either one sharding key or `part` of `parts`. A token needs the same selection.
        The first batch has no events, and an idle watch yields about every 5 s. `timeout` limits only the wait for the first batch.
        After it, the client resumes a broken stream for as long as it takes, and meanwhile yields empty batches with an `outage`.

        `consumer` is a name in `spec.changes.consumers`. Asking for the next batch confirms that it has processed the previous one.
        After `CursorExpired` or `HistoryChanged`, take a new token and scan again. Closing the generator ends the stream.
        """
        return self._watch(watch_request(spaces, sharding_key, part, parts, resume, consumer), timeout)

    def _watch(self, request: pb.WatchRequest, timeout: float | None) -> Generator[ChangeBatch]:
        with contextlib.closing(self._core.watch(request, timeout)) as watch:
            while True:
                try:
                    batch = watch.accept(_run(watch.next_page()))
                except DeadlineExceeded as error:
                    batch = watch.timed_out(error)
                yield batch

    def _scan(self, build: Callable[[], pb.ScanRequest], timeout: float | None) -> Generator[Record]:
        scan = self._core.scan(build(), timeout)
        try:
            while not scan.finished:
                yield from map(_messages.record_of, scan.accept(_run(scan.next_page())))
        finally:
            scan.close()

    def _key_scan(self, request: pb.ScanPageRequest, limit: int | None, timeout: float | None) -> Generator[Record]:
        scan = self._core.key_scan(request, limit, timeout)
        while not scan.finished:
            yield from scan.accept(_run(scan.next_page())).records

    def _map(self, build: Callable[[], pb.MapCallRequest | None], request_id: RequestId | None, timeout: float | None,
             guard: StartGuard) -> Generator[MapResult]:
        guard.started()
        if (request := build()) is None:
            return
        call = self._core.map_call(request, request_id, timeout)
        try:
            while not call.finished:
                yield from map(_messages.map_result_of, call.accept(_run(call.next_page())))
        finally:
            call.close()
