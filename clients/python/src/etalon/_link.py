"""The connection to one router."""

import threading
import time
from collections.abc import Callable
from dataclasses import replace

import grpc

from ._attempt import Failure, failure_of, is_rejection, unavailable
from ._batch import BatchStream, CallQueue
from ._generated import store_pb2 as pb
from ._retry import Backoff

MAX_MESSAGE_BYTES = 64 << 20
_SERVICE = "/etalon.api.v1.Store/"
_HEALTHY_STREAM_SECONDS = 1.0
_OPTIONS = (
    ("grpc.max_receive_message_length", MAX_MESSAGE_BYTES),
    ("grpc.max_send_message_length", MAX_MESSAGE_BYTES),
    ("grpc.enable_http_proxy", 0),
    ("grpc.enable_retries", 0),
    ("grpc.use_local_subchannel_pool", 1),
    ("grpc.keepalive_time_ms", 10_000),
    ("grpc.keepalive_timeout_ms", 5_000),
    ("grpc.http2.ping_timeout_ms", 5_000),
    ("grpc.http2.max_pings_without_data", 0),
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 500),
    ("grpc.min_reconnect_backoff_ms", 5_000),  # Despite its name, this is the timeout of a connection attempt.
)


class Link:
    """Keeps a Batch stream open to `address`, an IP address and port, until it is closed.

    `authority` is the name that the address came from; TLS checks the certificate against it. `on_rejected` learns of a
    server that does not accept the stream.
    """

    def __init__(self, address: str, authority: str, credentials: grpc.ChannelCredentials | None, queue: CallQueue,
                 on_rejected: Callable[[Failure], None]) -> None:
        self.address = address
        self.rejection: Failure | None = None
        target = f"ipv6:{address}" if address.startswith("[") else f"ipv4:{address}"
        options = (*_OPTIONS, ("grpc.default_authority", authority))
        channel = grpc.insecure_channel(target, options) if credentials is None else grpc.secure_channel(target, credentials, options)
        self.batch_get = channel.unary_unary(_SERVICE + "BatchGet", pb.BatchGetRequest.SerializeToString, pb.BatchGetResponse.FromString)
        self.scan = channel.unary_stream(_SERVICE + "Scan", pb.ScanRequest.SerializeToString, pb.ScanResponse.FromString)
        self.map_call = channel.unary_stream(_SERVICE + "MapCall", pb.MapCallRequest.SerializeToString, pb.MapCallResponse.FromString)
        self._batch = channel.stream_stream(_SERVICE + "Batch", pb.BatchRequest.SerializeToString, pb.BatchResponse.FromString)
        self._channel = channel
        self._queue = queue
        self._on_rejected = on_rejected
        self._closed = threading.Event()
        self._backoff = Backoff()
        self._open_stream(delay=0)

    @property
    def ready(self) -> bool:
        return self._stream.ready

    def close(self) -> None:
        """Cancels everything in flight."""
        self._closed.set()
        self._stream.half_close()
        self._channel.close()

    def _open_stream(self, delay: float) -> None:
        self._stream = BatchStream(self._queue)
        threading.Thread(target=self._run, args=(self._stream, delay), name=f"etalon {self.address}", daemon=True).start()

    def _renew(self, opened: float, answered: bool) -> None:
        if self._closed.is_set():
            return
        if answered or time.monotonic() - opened > _HEALTHY_STREAM_SECONDS:
            self._backoff = Backoff()
            self._open_stream(delay=0)
        else:
            self._open_stream(self._backoff.next())

    def _run(self, stream: BatchStream, delay: float) -> None:
        """Reads one stream to its end. It opens its successor as soon as it takes no more calls."""
        if self._closed.wait(delay):
            return
        self.rejection = None
        opened, answered, renewed = time.monotonic(), False, False
        failure = unavailable(f"{self.address} ended the stream without a response", lost=True)
        try:
            for frame in self._batch(stream.frames(), wait_for_ready=True):
                answered = answered or bool(frame.responses)
                if frame.closing and not renewed:
                    stream.half_close()
                    self._renew(opened, answered)
                    renewed = True
                stream.receive(frame)
        except grpc.RpcError as error:
            failure = failure_of(error, self.address)
        except ValueError:
            # gRPC raises this for a channel that was closed just before the stream began.
            if not self._closed.is_set():
                raise
        rejected = is_rejection(failure) and not answered
        # The stream's status says nothing about a single call, and another router may serve it.
        stream.end(replace(failure, retryable=True, lost=not rejected))
        if rejected:
            self.rejection = replace(failure, retryable=False, lost=False)
            self._on_rejected(self.rejection)
        if not renewed:
            self._renew(opened, answered)
