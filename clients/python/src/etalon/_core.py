"""What `Client` and `AsyncClient` share: it gives each request its deadline and request ID."""

import atexit
import itertools
import math
import os
import secrets
import threading
import time
import weakref
from collections.abc import Sequence
from pathlib import Path

import grpc

from ._generated import store_pb2 as pb
from ._operations import BatchGet, MapCall, Scan, Single
from ._retry import Retry
from ._routers import Address, Routers, parse_addresses
from ._secret import read_addresses, read_secret
from ._secret_watcher import SecretWatcher
from ._types import RequestId

DEFAULT_TIMEOUT = 30.0
_MAX_TIMEOUT = 1e8  # Three years. Locks and gRPC overflow on much longer waits.
_MAX_TTL = 600.0
_TTL_BEYOND_DEADLINE = 10.0
_TTL_MARGIN = 5.0  # An attempt that is sent later could arrive after its ID has expired.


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


class Core:
    def __init__(self, addresses: str | Sequence[str], timeout: float, credentials: grpc.ChannelCredentials | None,
                 secret_directory: str | os.PathLike[str] | None) -> None:
        if not timeout > 0:
            raise ValueError(f"timeout must be a positive number of seconds, not {timeout}")
        self._watcher: SecretWatcher | None = None
        if secret_directory is None:
            self._addresses = parse_addresses(addresses)
        else:
            self._watcher, self._addresses = _open_secret(os.fspath(secret_directory), addresses)
        self._timeout = _checked_timeout(timeout)
        self._credentials = credentials
        self._closed = False
        self._begin()
        _cores.add(self)

    def close(self) -> None:
        self._closed = True
        self._routers.close()

    def close_with(self, owner: object) -> None:
        """Closes the connections when `owner` is collected."""
        weakref.finalize(owner, self._close_on_thread).atexit = False

    def after_fork(self) -> None:
        """The child must share neither request IDs nor connections with its parent."""
        _inherited.append(self._routers)
        if self._watcher:  # A thread of the parent may have held its lock.
            self._watcher = SecretWatcher(self._watcher.directory, self._watcher.current)
        self._begin()
        if self._closed:
            self._routers.close()

    def read(self, request: pb.Request, timeout: float | None) -> Single:
        return Single(self._routers, Retry(time.monotonic() + self._seconds(timeout), writes=False), request)

    def write(self, request: pb.Request, request_id: RequestId | None, timeout: float | None) -> Single:
        body = getattr(request, str(request.WhichOneof("call")))
        seconds = self._seconds(timeout)
        last_send = self._identify(body.request_id, request_id, seconds)
        return Single(self._routers, Retry(min(time.monotonic() + seconds, last_send), writes=True), request)

    def call(self, request: pb.CallRequest, request_id: RequestId | None, timeout: float | None) -> Single:
        """Only the router knows whether a function writes, and only the leader runs one that does."""
        if request.read.mode == pb.READ_MODE_LEADER:
            return self.write(pb.Request(function=request), request_id, timeout)
        return self.read(pb.Request(function=request), timeout)

    def batch_get(self, request: pb.BatchGetRequest, timeout: float | None) -> BatchGet:
        return BatchGet(self._routers, Retry(time.monotonic() + self._seconds(timeout), writes=False), request)

    def scan(self, request: pb.ScanRequest, timeout: float | None) -> Scan:
        seconds, patience = self._stream_limits(timeout)
        return Scan(self._routers, Retry(time.monotonic() + seconds, writes=False), patience, request)

    def map_call(self, request: pb.MapCallRequest, request_id: RequestId | None, timeout: float | None) -> MapCall:
        seconds, patience = self._stream_limits(timeout)
        last_send = self._identify(request.request_id, request_id, seconds) if request.write else math.inf
        return MapCall(self._routers, Retry(time.monotonic() + seconds, writes=request.write), patience, request, last_send)

    def _close_on_thread(self) -> None:
        """The collector may run on a thread that holds one of the locks that closing needs."""
        if not self._closed:
            threading.Thread(target=self.close, daemon=True).start()

    def _begin(self) -> None:
        self._routers = Routers(self._addresses, self._credentials, self._watcher)
        self._client_id = secrets.randbits(64) or 1
        self._sequence = itertools.count(1)

    def _seconds(self, timeout: float | None) -> float:
        return self._timeout if timeout is None else _checked_timeout(timeout)

    def _stream_limits(self, timeout: float | None) -> tuple[float, float | None]:
        """Returns the seconds for the whole stream, and those for each page."""
        return (math.inf, self._timeout) if timeout is None else (_checked_timeout(timeout), None)

    def _identify(self, field: pb.RequestId, given: RequestId | None, seconds: float) -> float:
        """Fills in the request ID. Returns the time at which attempts must end for the shard to still know it."""
        ttl = (given and given.ttl) or min(seconds + _TTL_BEYOND_DEADLINE, _MAX_TTL)
        field.client, field.sequence = (given.client, given.sequence) if given else (self._client_id, next(self._sequence))
        field.ttl_millis = math.ceil(ttl * 1000)
        return time.monotonic() + ttl - _TTL_MARGIN


_cores: "weakref.WeakSet[Core]" = weakref.WeakSet()
_inherited: list[Routers] = []  # Never released: their destructors would act on the parent's connections.


def _after_fork() -> None:
    for core in _cores:
        core.after_fork()


@atexit.register
def _close_all() -> None:
    """Threads that are still inside gRPC can hang or crash an interpreter that shuts down."""
    for core in list(_cores):
        core.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
