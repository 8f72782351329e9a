"""What `Client` and `AsyncClient` share: it gives each request its deadline and request ID."""

import atexit
import math
import os
import sys
import time
import weakref
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

import grpc

from . import _messages, _process
from ._bulk_put import BulkPut, Writer
from ._generated import store_pb2 as pb
from ._key_scan import KeyScan
from ._misuse import warn
from ._operations import BatchGet, MapCall, Scan, Single, checked_size
from ._request_ids import MAX_TTL, Claim
from ._retry import Retry
from ._routers import Address, Routers, open_routers, parse_addresses
from ._secret import read_addresses, read_secret
from ._secret_watcher import SecretWatcher
from ._threads import Bell, blocks_all_connections, current_owner
from ._types import RequestId, Row
from ._watch import Watch

DEFAULT_TIMEOUT = 30.0
DEFAULT_TTL = 300.0
CLOSE_SECONDS = 5.0  # After this time, closing continues in the background.
_MAX_TIMEOUT = 1e8  # Three years. Locks and gRPC overflow on much longer waits.
_TTL_BEYOND_DEADLINE = 10.0
_NO_FREE_CONNECTION = ("the Etalon client cannot serve this finalizer, because it has interrupted a step that all connections need: "
                       "make the call in a `with` or `finally` block, or pass it to a thread of the application")


def _checked_timeout(timeout: float) -> float:
    if math.isnan(timeout):
        raise ValueError("timeout must be a number of seconds, not NaN")
    return min(max(timeout, 0), _MAX_TIMEOUT)


def _open_secret(directory: str, addresses: str | Sequence[str]) -> tuple[SecretWatcher, list[Address]]:
    if not directory:
        raise ValueError("secret_directory is empty; pass None to connect without a Secret")
    path = Path(directory).absolute()
    given = parse_addresses(addresses) if addresses else []
    try:
        return SecretWatcher(path, read_secret(path)), given or parse_addresses(read_addresses(path))
    except ValueError as error:
        raise ValueError(f"cannot use the Secret in {directory}: {error}") from None


def _claim(process: _process.Process, given: RequestId | None, scope: Callable[[], int], seconds: float) -> Claim:
    ttl = min(seconds + _TTL_BEYOND_DEADLINE, MAX_TTL)
    if given is None:
        return process.request_ids.generate(scope, ttl)
    if not isinstance(given, RequestId):
        raise TypeError(f"request_id must be a RequestId, not {type(given).__name__}; RequestId.parse reads the text form")
    return process.request_ids.claim(given, scope, ttl)


def _write(process: _process.Process, routers: Routers, request: pb.Request, request_id: RequestId | None, seconds: float) -> Single:
    body, size = getattr(request, str(request.WhichOneof("call"))), checked_size(request)
    claim = _claim(process, request_id, lambda: _messages.scope_of(body.sharding_key), seconds)
    claim.fill(body.request_id)
    return Single(routers, Retry(min(time.monotonic() + seconds, claim.last_send), claim), request, size)


def _wait_until_closed(connections: list[Routers]) -> None:
    deadline = time.monotonic() + CLOSE_SECONDS
    for routers in connections:
        closed = Bell()
        routers.after_close(closed.ring)
        closed.wait(max(deadline - time.monotonic(), 0))


class Core:
    """Everything here runs on callers' threads, under the rule of _threads.py."""

    def __init__(self, addresses: str | Sequence[str], timeout: float, credentials: grpc.ChannelCredentials | None,
                 secret_directory: str | os.PathLike[str] | None) -> None:
        if not timeout > 0:
            raise ValueError(f"timeout must be a positive number of seconds, not {timeout}")
        self._watcher: SecretWatcher | None = None
        if secret_directory is None:
            if not isinstance(credentials, grpc.ChannelCredentials | None):
                raise TypeError(f"credentials must be grpc.ChannelCredentials, not {type(credentials).__name__}")
            self._addresses = parse_addresses(addresses)
        else:
            if credentials is not None:
                warn("credentials has no effect together with secret_directory")
            self._watcher, self._addresses = _open_secret(os.fspath(secret_directory), addresses)
        self._timeout = _checked_timeout(timeout)
        self._credentials = credentials
        self._closed = False
        self._connections: dict[tuple[_process.Process, bool], Routers] = {}  # By process, and by whether they are the spare ones.
        _cores.add(self)

    def start_closing(self) -> list[Routers]:
        """Returns the connections whose end this thread may wait for."""
        self._closed = True
        process, owner = _process.current(), current_owner()
        connections = [routers for (holder, _), routers in self._connections.copy().items() if holder is process]
        for routers in connections:
            routers.close()
        return connections if owner is None and not sys.is_finalizing() else []

    def close(self) -> None:
        _wait_until_closed(self.start_closing())

    def new_request_id(self, ttl: float) -> RequestId:
        return _process.current().request_ids.mint(ttl)

    def read(self, request: pb.Request, timeout: float | None) -> Single:
        return Single(self._routers(_process.current()), Retry(time.monotonic() + self._seconds(timeout)), request, checked_size(request))

    def write(self, request: pb.Request, request_id: RequestId | None, timeout: float | None) -> Single:
        """The caller must end the operation's `retry`."""
        process = _process.current()
        return _write(process, self._routers(process), request, request_id, self._seconds(timeout))

    def bulk_put(self, rows: Iterable[Row], expiry: pb.Expiry | None, timeout: float | None, wake: Callable[[], None]) -> BulkPut:
        def connect() -> Writer:
            process = _process.current()
            routers, seconds = self._routers(process), self._seconds(timeout)
            return Writer(routers.worker, lambda request: _write(process, routers, request, None, seconds), seconds, routers.closing)

        return BulkPut(rows, expiry, connect, wake)

    def call(self, request: pb.CallRequest, request_id: RequestId | None, timeout: float | None) -> Single:
        """Only the router knows whether a function writes, and only the leader runs one that does."""
        if request.read.mode == pb.READ_MODE_LEADER:
            return self.write(pb.Request(function=request), request_id, timeout)
        if request_id is not None:
            warn("request_id has no effect on a call that cannot write; only ReadMode.LEADER can")
        return self.read(pb.Request(function=request), timeout)

    def batch_get(self, request: pb.BatchGetRequest, timeout: float | None) -> BatchGet:
        return BatchGet(self._routers(_process.current()), Retry(time.monotonic() + self._seconds(timeout)), request)

    def scan(self, request: pb.ScanRequest, timeout: float | None) -> Scan:
        seconds, patience = self._stream_limits(timeout)
        return Scan(self._routers(_process.current()), Retry(time.monotonic() + seconds), patience, request)

    def key_scan(self, request: pb.ScanPageRequest, limit: int | None, timeout: float | None) -> KeyScan:
        return KeyScan(self._routers(_process.current()), request, limit, *self._stream_limits(timeout))

    def scan_page(self, request: pb.ScanPageRequest, timeout: float | None) -> KeyScan:
        """The empty pages before the first record share one timeout."""
        return self.key_scan(request, None, self._seconds(timeout))

    def map_call(self, request: pb.MapCallRequest, request_id: RequestId | None, timeout: float | None) -> MapCall:
        seconds, patience = self._stream_limits(timeout)
        checked_size(request)
        process = _process.current()
        routers = self._routers(process)
        if request_id is not None and not request.write:
            warn("request_id has no effect on a map call that cannot write; use map_write")
        claim = _claim(process, request_id, lambda: 0, seconds) if request.write else None
        return MapCall(routers, Retry(time.monotonic() + seconds, claim), patience, request)

    def watch(self, request: pb.WatchRequest, timeout: float | None) -> Watch:
        return Watch(self._routers(_process.current()), request, self._seconds(timeout))

    def _routers(self, process: _process.Process) -> Routers:
        """Each process has its own connections and locks. They are made at its first call, when gevent has patched `threading`.

        A finalizer that occupies a thread of these connections gets spare ones, and the reverse. The collector runs on one thread
        at a time, so two sets suffice.
        """
        if not self._closed:
            process.prepare_grpc()
        owner = current_owner()
        for key in ((process, False), (process, True)):
            routers = self._connections.get(key) or self._connections.setdefault(key, self._new_routers())
            if self._closed:
                routers.close()
            if owner is None or self._closed or not (routers.may_need(owner) or blocks_all_connections()):
                return routers
        raise RuntimeError(_NO_FREE_CONNECTION)

    def _new_routers(self) -> Routers:
        watcher = self._watcher = self._watcher and SecretWatcher(self._watcher.directory, self._watcher.current)
        return Routers(self._addresses, self._credentials, watcher, self)

    def _seconds(self, timeout: float | None) -> float:
        return self._timeout if timeout is None else _checked_timeout(timeout)

    def _stream_limits(self, timeout: float | None) -> tuple[float, float | None]:
        """Returns the seconds for the whole stream, and those for each page."""
        return (math.inf, self._timeout) if timeout is None else (_checked_timeout(timeout), None)


_cores: weakref.WeakSet[Core] = weakref.WeakSet()


@atexit.register
def _close_all() -> None:
    """Threads that are still inside gRPC can hang or crash an interpreter that shuts down."""
    for core in list(_cores):
        core.start_closing()
    connections = open_routers()
    for routers in connections:
        routers.close()
    _wait_until_closed(connections)
