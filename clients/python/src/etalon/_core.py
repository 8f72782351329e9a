"""What `Client` and `AsyncClient` share: it gives each request its deadline and request ID."""

import atexit
import math
import os
import threading
import time
import weakref
from collections.abc import Callable, Sequence
from pathlib import Path

import grpc

from . import _messages, _process
from ._generated import store_pb2 as pb
from ._key_scan import KeyScan
from ._operations import BatchGet, MapCall, Scan, Single, checked_size
from ._request_ids import MAX_TTL, Claim
from ._retry import Retry
from ._routers import Address, Routers, parse_addresses
from ._secret import read_addresses, read_secret
from ._secret_watcher import SecretWatcher
from ._types import RequestId

DEFAULT_TIMEOUT = 30.0
DEFAULT_TTL = 300.0
_MAX_TIMEOUT = 1e8  # Three years. Locks and gRPC overflow on much longer waits.
_TTL_BEYOND_DEADLINE = 10.0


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
        self._by_process: dict[_process.Process, Routers] = {}
        _cores.add(self)

    def close(self) -> None:
        process = _process.current()
        with process.lock:
            self._closed = True
            routers = self._by_process.get(process)
        if routers is not None:
            routers.close()
            _open.discard(routers)

    def close_with(self, owner: object) -> None:
        """Closes the connections when `owner` is collected."""
        weakref.finalize(owner, self._close_on_thread).atexit = False

    def new_request_id(self, ttl: float) -> RequestId:
        return _process.current().request_ids.mint(ttl)

    def read(self, request: pb.Request, timeout: float | None) -> Single:
        return Single(self._routers(_process.current()), Retry(time.monotonic() + self._seconds(timeout)), request, checked_size(request))

    def write(self, request: pb.Request, request_id: RequestId | None, timeout: float | None) -> Single:
        """The caller must end the operation's `retry`."""
        body = getattr(request, str(request.WhichOneof("call")))
        process = _process.current()
        routers, seconds, size = self._routers(process), self._seconds(timeout), checked_size(request)
        claim = _claim(process, request_id, lambda: _messages.scope_of(body.sharding_key), seconds)
        claim.fill(body.request_id)
        return Single(routers, Retry(min(time.monotonic() + seconds, claim.last_send), claim), request, size)

    def call(self, request: pb.CallRequest, request_id: RequestId | None, timeout: float | None) -> Single:
        """Only the router knows whether a function writes, and only the leader runs one that does."""
        if request.read.mode == pb.READ_MODE_LEADER:
            return self.write(pb.Request(function=request), request_id, timeout)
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
        claim = _claim(process, request_id, lambda: 0, seconds) if request.write else None
        return MapCall(routers, Retry(time.monotonic() + seconds, claim), patience, request)

    def _close_on_thread(self) -> None:
        """The collector may run on a thread that holds one of the locks that closing needs."""
        if not self._closed and self._by_process:
            threading.Thread(target=self.close, daemon=True).start()

    def _routers(self, process: _process.Process) -> Routers:
        """Each process has its own connections and locks. They are made at its first call, when gevent has patched `threading`."""
        if not self._closed:
            process.prepare_grpc()
        if routers := self._by_process.get(process):
            return routers
        if self._watcher:
            self._watcher = SecretWatcher(self._watcher.directory, self._watcher.current)
        routers = Routers(self._addresses, self._credentials, self._watcher)
        with process.lock:
            routers = self._by_process.setdefault(process, routers)
            if not self._closed:
                _open.add(routers)
                return routers
        routers.close()
        return routers

    def _seconds(self, timeout: float | None) -> float:
        return self._timeout if timeout is None else _checked_timeout(timeout)

    def _stream_limits(self, timeout: float | None) -> tuple[float, float | None]:
        """Returns the seconds for the whole stream, and those for each page."""
        return (math.inf, self._timeout) if timeout is None else (_checked_timeout(timeout), None)


_cores: "weakref.WeakSet[Core]" = weakref.WeakSet()
_open: set[Routers] = set()  # A child never releases those it inherits: their destructors would act on the parent's connections.


@atexit.register
def _close_all() -> None:
    """Threads that are still inside gRPC can hang or crash an interpreter that shuts down."""
    for core in list(_cores):
        core.close()
