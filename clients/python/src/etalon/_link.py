"""The connection to one router."""

import importlib
import math
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Protocol, cast

import grpc

from ._attempt import Code, Done, Failure, failure_of, is_rejection, unavailable
from ._batch import BatchStream, CallQueue
from ._generated import store_pb2 as pb
from ._hosts import unblock_exit
from ._liveness import Liveness
from ._retry import Backoff
from ._secret import Secret
from ._threads import spawn

type Security = Secret | grpc.ChannelCredentials | None

MAX_MESSAGE_BYTES = 64 << 20
MAX_DRAIN_SECONDS = 600.0  # No write waits longer for its response.
REJECTION_LIFETIME_SECONDS = 3.0
_SERVICE = "/etalon.api.v1.Store/"
_HEALTHY_STREAM_SECONDS = 1.0
_OPTIONS = (
    ("grpc.max_receive_message_length", MAX_MESSAGE_BYTES),
    ("grpc.max_send_message_length", MAX_MESSAGE_BYTES),
    ("grpc.enable_http_proxy", 0),
    ("grpc.enable_retries", 0),
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.keepalive_time_ms", 10_000),
    # The response to a ping waits behind all data on a slow link. Probes find a dead router sooner: see _liveness.py.
    ("grpc.keepalive_timeout_ms", 60_000),
    ("grpc.http2.ping_timeout_ms", 60_000),
    ("grpc.http2.max_pings_without_data", 0),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 500),
    ("grpc.min_reconnect_backoff_ms", 5_000),  # Despite its name, this is the timeout of a connection attempt.
)

# These would be imported at the first connection. A finalizer that interrupts an import holds locks that other imports need.
for _module in ("encodings.idna", "grpc._channel", "grpc.experimental"):
    importlib.import_module(_module)


class ServerStream[Page](Protocol):
    def __iter__(self) -> Iterator[Page]: ...
    def cancel(self) -> bool: ...


def _open_channel(address: str, authority: str, security: Security) -> grpc.Channel:
    target = f"ipv6:{address}" if address.startswith("[") else f"ipv4:{address}"
    if isinstance(security, Secret):
        names = (("grpc.default_authority", security.server_name), ("grpc.ssl_target_name_override", security.server_name))
        return grpc.secure_channel(target, grpc.ssl_channel_credentials(security.trust, security.key, security.certificate), _OPTIONS + names)
    options = (*_OPTIONS, ("grpc.default_authority", authority))
    return grpc.insecure_channel(target, options) if security is None else grpc.secure_channel(target, security, options)


class Link:
    """Keeps a Batch stream open to `address`, an IP address and port, until it is closed or retired.

    `authority` is the name that the address came from; without a Secret, TLS checks the certificate against it. `on_accepted`
    and `on_rejected` learn whether the server accepts each stream. Starting an RPC on a closed link raises `ValueError`.
    Only the client's own threads may call the methods.
    """

    def __init__(self, address: str, authority: str, security: Security, queue: CallQueue,
                 on_accepted: Callable[[Link], None], on_rejected: Callable[[Link, Failure], None]) -> None:
        self.address = address
        self.secret = security if isinstance(security, Secret) else None
        self.rejection: Failure | None = None  # Set by the owner while calls should fail. Each new stream clears it.
        self._login_failure: Failure | None = None
        self._rejected_at = 0.0
        self.liveness = Liveness()
        self._heard = False
        self._unanswered = False  # As in BatchStream, for the other RPCs.
        self._awaited: dict[Callable[[Failure], None], float] = {}  # With their tolerances. Only atomic operations use it.
        self._listening: dict[Callable[[Failure], None], float] = {}  # The same for watches, which are not owed a prompt response.
        channel = _open_channel(address, authority, security)
        self._batch_get = channel.unary_unary(_SERVICE + "BatchGet", pb.BatchGetRequest.SerializeToString, pb.BatchGetResponse.FromString)
        self._scan = channel.unary_stream(_SERVICE + "Scan", pb.ScanRequest.SerializeToString, pb.ScanResponse.FromString)
        self._map_call = channel.unary_stream(_SERVICE + "MapCall", pb.MapCallRequest.SerializeToString, pb.MapCallResponse.FromString)
        self._watch = channel.unary_stream(_SERVICE + "Watch", pb.WatchRequest.SerializeToString, pb.WatchResponse.FromString)
        self._confirm_watch = channel.unary_unary(_SERVICE + "ConfirmWatch", pb.WatchRequest.SerializeToString, pb.ConfirmWatchResponse.FromString)
        self._batch = channel.stream_stream(_SERVICE + "Batch", pb.BatchRequest.SerializeToString, pb.BatchResponse.FromString)
        self._close_channel = channel.close if isinstance(security, grpc.ChannelCredentials) else unblock_exit(channel)
        self._metadata = self.secret.metadata if self.secret else ()
        self._queue = queue
        self._on_accepted = on_accepted
        self._on_rejected = on_rejected
        self._changed = threading.Condition()  # Guards the next three, and the replacement of the stream.
        self._rpcs = 0  # In progress, other than Batch streams.
        self._streams: set[BatchStream] = set()
        self.closed = False
        self._stopped = threading.Event()  # No stream is opened any more.
        self._backoff = Backoff()
        self._open_stream(delay=0)

    @property
    def ready(self) -> bool:
        return self._stream.ready

    @property
    def avoided(self) -> bool:
        return self._stream.avoided

    @property
    def waiting(self) -> bool:
        if self._awaited or (self.ready and (self._unanswered or self._stream.unanswered)):
            return True
        return any(stream.busy for stream in self._streams.copy())

    @property
    def login_failure(self) -> Failure | None:
        """Why the router rejects the Secret. A router repeats that for each stream, so an old rejection means that it is gone."""
        return self._login_failure if time.monotonic() - self._rejected_at < REJECTION_LIFETIME_SECONDS else None

    def batch_get(self, request: pb.BatchGetRequest, timeout: float) -> grpc.Future[pb.BatchGetResponse]:
        return self._track(lambda: self._batch_get.future(request, timeout=timeout, metadata=self._metadata))

    def scan(self, request: pb.ScanRequest, timeout: float | None) -> ServerStream[pb.ScanResponse]:
        return self._track(lambda: self._scan(request, timeout=timeout, metadata=self._metadata))

    def map_call(self, request: pb.MapCallRequest, timeout: float | None) -> ServerStream[pb.MapCallResponse]:
        return self._track(lambda: self._map_call(request, timeout=timeout, metadata=self._metadata))

    def watch_changes(self, request: pb.WatchRequest, timeout: float | None) -> ServerStream[pb.WatchResponse]:
        return self._track(lambda: self._watch(request, timeout=timeout, metadata=self._metadata))

    def confirm_watch(self, request: pb.WatchRequest, timeout: float) -> None:
        self._track(lambda: self._confirm_watch.future(request, timeout=timeout, metadata=self._metadata))

    def failure_of(self, error: grpc.RpcError) -> Failure:
        """Classifies the status of one of those RPCs. Whether a rejected Secret is final shows on the next Batch stream."""
        failure = failure_of(error, self.address)
        return replace(failure, retryable=True) if self.secret and failure.error.code == Code.UNAUTHENTICATED else failure

    def watch[T](self, done: Done[T], tolerance: float, prompt: bool = True) -> Done[T]:
        """Wraps the callback for one response of those RPCs, so that `move_calls` can end the wait.

        Only the wait for a `prompt` response makes the client probe the router.
        """
        waits = self._awaited if prompt else self._listening

        def finish(outcome: T | Failure) -> None:
            if not isinstance(outcome, Failure):
                self._heard, self._unanswered = True, False
            if waits.pop(finish, None) is not None:
                done(outcome)

        waits[finish] = tolerance
        if prompt:
            self._unanswered = True
        return finish

    def take_heard(self) -> bool:
        if not self._heard:
            return False
        self._heard = False
        return True

    def probe(self) -> None:
        self._stream.probe()

    def avoid(self, avoided: bool) -> None:
        self._stream.avoid(avoided)

    def move_calls(self, stalled: float) -> None:
        failure = replace(unavailable(f"{self.address} is unresponsive", lost=True), stalled=True)
        for stream in self._streams.copy():
            stream.move_calls(stalled, failure)
        for finish, tolerance in (self._awaited.copy() | self._listening.copy()).items():
            if tolerance <= stalled:
                finish(failure)

    def abort(self) -> None:
        """Closes the link without waiting for gRPC, which may be in the middle of a write to a dead router."""
        self._stop()
        self.move_calls(math.inf)
        spawn(f"close {self.address}", self.close)

    def retire(self) -> None:
        """Takes no more calls, and closes once those in flight have ended."""
        self._stop()
        spawn(f"drain {self.address}", self._drain)

    def close(self) -> None:
        """Cancels everything in flight."""
        self._stop()
        with self._changed:
            self.closed = True
            self._changed.notify_all()
        self._close_channel()

    def _stop(self) -> None:
        with self._changed:
            self._stopped.set()
            self._stream.half_close()

    def _drain(self) -> None:
        deadline = time.monotonic() + MAX_DRAIN_SECONDS
        with self._changed:
            # A stream without calls is not waited for: it may never connect. Scans and watches last as long as their consumers want.
            while not self.closed and (self._rpcs or (time.monotonic() < deadline and any(one.busy for one in self._streams))):
                self._changed.wait(1)
            self.closed = True
        self._close_channel()

    def _track[Rpc](self, start: Callable[[], Rpc]) -> Rpc:
        with self._changed:
            if self.closed:
                raise ValueError("the link is closed")
            rpc = start()
            self._rpcs += 1
        cast("grpc.Future[object]", rpc).add_done_callback(self._untrack)
        return rpc

    def _untrack(self, _: object) -> None:
        with self._changed:
            self._rpcs -= 1
            self._changed.notify_all()

    def _open_stream(self, delay: float) -> None:
        with self._changed:
            if self._stopped.is_set():
                return
            self._stream = stream = BatchStream(self._queue, log_in=self.secret is not None)
            self._streams.add(stream)
        spawn(self.address, lambda: self._run(stream, delay))

    def _renew(self, opened: float, answered: bool) -> None:
        if answered or time.monotonic() - opened > _HEALTHY_STREAM_SECONDS:
            self._backoff = Backoff()
            self._open_stream(delay=0)
        else:
            self._open_stream(self._backoff.next())

    def _run(self, stream: BatchStream, delay: float) -> None:
        if not self._stopped.wait(delay):
            self._read(stream)
        with self._changed:
            self._streams.remove(stream)
            self._changed.notify_all()

    def _read(self, stream: BatchStream) -> None:
        """Reads one stream to its end. It opens its successor as soon as it takes no more calls."""
        self.rejection = None
        opened, accepted, answered, renewed = time.monotonic(), False, False, False
        failure = unavailable(f"{self.address} ended the stream without a response", lost=True)
        try:
            for frame in self._batch(stream.frames(), wait_for_ready=True, metadata=self._metadata):
                self._heard, self._unanswered = True, False
                if not accepted:
                    accepted, self._login_failure = True, None
                    self._on_accepted(self)
                answered = answered or any(response.id for response in frame.responses)  # Logins and probes have the ID 0.
                if frame.closing and not renewed:
                    stream.half_close()
                    self._renew(opened, answered)
                    renewed = True
                stream.receive(frame)
        except grpc.RpcError as error:
            failure = failure_of(error, self.address)
        except ValueError:
            # gRPC raises this for a channel that was closed just before the stream began.
            if not self.closed:
                raise
        # An accepted stream whose credentials are withdrawn may have executed its calls.
        rejected = is_rejection(failure) and not accepted
        # The stream's status says nothing about a single call, and another router may serve it.
        stream.end(replace(failure, retryable=True, lost=not rejected))
        if rejected and not self._stopped.is_set():
            failure = replace(failure, retryable=False, lost=False)
            self._rejected_at = time.monotonic()
            self._login_failure = failure if self.secret and failure.error.code == Code.UNAUTHENTICATED else None
            self._on_rejected(self, failure)
        if not renewed:
            self._renew(opened, answered)
