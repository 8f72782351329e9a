"""The attempts that are gRPC calls of their own. The worker starts and cancels them, because callers must not enter gRPC."""

import functools
import math
import queue
import time
import weakref
from collections.abc import Callable

import grpc

from ._attempt import Done, Failure, unavailable
from ._generated import store_pb2 as pb
from ._link import Link, ServerStream
from ._threads import POLL_SECONDS, Worker, spawn

_LINK_CLOSED = "the connection was closed"


class BatchGetCall:
    """It ends by itself at `deadline`."""

    def __init__(self, worker: Worker, link: Link, request: pb.BatchGetRequest, deadline: float) -> None:
        self._worker = worker
        self._link = link
        self._request = request
        self._deadline = deadline
        self._future: grpc.Future[pb.BatchGetResponse] | None = None

    def start(self, done: Done[pb.BatchGetResponse], tolerance: float) -> None:
        self._worker.post(lambda: self._begin(self._link.watch(done, tolerance)))

    def withdraw(self) -> bool:
        self._worker.hurry(self._cancel)
        return True

    def _begin(self, done: Done[pb.BatchGetResponse]) -> None:
        try:
            self._future = self._link.batch_get(self._request, timeout=max(self._deadline - time.monotonic(), 0))
        except ValueError:  # Another thread has just closed the channel.
            done(unavailable(_LINK_CLOSED, lost=False))
        else:
            self._future.add_done_callback(functools.partial(self._finish, done))

    def _finish(self, done: Done[pb.BatchGetResponse], future: grpc.Future[pb.BatchGetResponse]) -> None:
        try:
            done(future.result())
        except grpc.RpcError as error:
            done(self._link.failure_of(error))
        except grpc.FutureCancelledError:
            done(unavailable(_LINK_CLOSED, lost=True))

    def _cancel(self) -> None:
        if self._future is not None:
            self._future.cancel()


class PageReader[Page]:
    """Reads a server stream on a thread of its own, so that its consumer can time out or be a coroutine.

    It reads a page only on demand, so gRPC's flow control slows the router down to the consumer. The first demand calls `begin`
    with the seconds until `deadline`. The stream is cancelled when it is withdrawn, or else when `consumer` is collected.
    """

    def __init__(self, worker: Worker, link: Link, begin: Callable[[float | None], ServerStream[Page]], deadline: float, consumer: object) -> None:
        self.maybe_sent = True
        self._worker = worker
        self._link = link
        self._begin = begin
        self._deadline = deadline
        self._consumer = weakref.ref(consumer)
        self._demand: queue.SimpleQueue[tuple[Done[Page], float, bool] | None] = queue.SimpleQueue()
        self._posted = False
        self._withdrawn = False
        self._stream: ServerStream[Page] | None = None

    def read(self, done: Done[Page], tolerance: float, prompt: bool) -> None:
        """Requests the next page. The caller knows the last page by its content, so the end of the stream is a failure."""
        self._demand.put((done, tolerance, prompt))
        if not self._posted:
            self._posted = True
            self._worker.post(self._tend)

    def withdraw(self) -> bool:
        self._withdrawn = True
        self._worker.hurry(self._tend)
        return True

    def _tend(self) -> float | None:
        if self._stream is None and not self._withdrawn:
            self._open()
        if not self._withdrawn and self._consumer() is not None:
            return POLL_SECONDS
        self._withdrawn = True
        if self._stream is not None:
            self._stream.cancel()
            self._stream = None
        self._demand.put(None)
        return None

    def _open(self) -> None:
        try:
            self._stream = self._begin(None if math.isinf(self._deadline) else max(self._deadline - time.monotonic(), 0))
            spawn(f"pages {self._link.address}", functools.partial(self._run, self._stream))
        except ValueError:  # Another thread has just closed the channel.
            self.maybe_sent = False
            self._fail(unavailable(_LINK_CLOSED, lost=False))
        except RuntimeError as error:  # The process cannot start a thread.
            self._fail(unavailable(str(error), lost=True))

    def _fail(self, failure: Failure) -> None:
        self._withdrawn = True
        if demand := self._demand.get_nowait():
            demand[0](failure)

    def _run(self, stream: ServerStream[Page]) -> None:
        pages = iter(stream)
        while demand := self._demand.get():
            done = self._link.watch(*demand)
            try:
                done(next(pages))
            except StopIteration:
                done(unavailable(f"{self._link.address} ended the stream before its last page", lost=True))
            except grpc.RpcError as error:
                done(self._link.failure_of(error))
