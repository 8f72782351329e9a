"""One object for each call in progress. It starts attempts and never waits: `Client` and `AsyncClient` do that."""

import abc
import math
import time
from typing import Generic, TypeVar

import grpc

from ._attempt import Attempt, Code, Done, Failure, NotSent, unavailable
from ._batch import CALL_OVERHEAD_BYTES, MAX_ATTEMPT_SECONDS
from ._errors import Error, InvalidArgument, TooLarge
from ._generated import store_pb2 as pb
from ._link import MAX_MESSAGE_BYTES, Link
from ._pages import PageReader, ServerStream
from ._retry import Retry
from ._routers import Routers

T = TypeVar("T")
Page = TypeVar("Page", pb.ScanResponse, pb.MapCallResponse)

_LINK_CLOSED = "the connection was closed"


def _checked_size(size: int) -> int:
    """A message above gRPC's limit would end the stream for all its calls."""
    if size + CALL_OVERHEAD_BYTES > MAX_MESSAGE_BYTES:
        raise TooLarge(Code.INVALID_ARGUMENT, "TOO_LARGE", f"the request has {size} bytes; a message is limited to 64 MiB")
    return size


class Operation(abc.ABC, Generic[T]):
    def __init__(self, routers: Routers, retry: Retry) -> None:
        self.retry = retry
        self._routers = routers

    @abc.abstractmethod
    def start(self, done: Done[T]) -> Attempt:
        """Starts an attempt."""

    def failed(self, failure: Failure) -> float:
        """Returns the time until the next attempt, or raises the call's error."""
        return self.retry.delay_after(failure)

    def abandon(self, attempt: Attempt) -> None:
        """Gives up an attempt whose outcome has not arrived."""
        if attempt.withdraw():
            self.retry.may_have_applied()

    def expired(self) -> Error:
        if rejection := self._routers.login_failure():
            return self.retry.final(rejection.error)
        return self.retry.expired(self._routers.situation())


class Single(Operation[pb.Response]):
    """A call that travels on a Batch stream."""

    def __init__(self, routers: Routers, retry: Retry, request: pb.Request) -> None:
        super().__init__(routers, retry)
        self._request = request
        self._size = _checked_size(request.ByteSize())

    def start(self, done: Done[pb.Response]) -> Attempt:
        return self._routers.submit(self._request, self._size, self.retry.deadline, done)


class _Unary:
    def __init__(self, future: "grpc.Future[pb.BatchGetResponse]") -> None:
        self._future = future

    def withdraw(self) -> bool:
        self._future.cancel()
        return True


class BatchGet(Operation[pb.BatchGetResponse]):
    def __init__(self, routers: Routers, retry: Retry, request: pb.BatchGetRequest) -> None:
        super().__init__(routers, retry)
        _checked_size(request.ByteSize())
        self._request = request

    def start(self, done: Done[pb.BatchGetResponse]) -> Attempt:
        link = self._routers.pick()
        if isinstance(link, Failure):
            done(link)
            return NotSent()

        def finish(future: "grpc.Future[pb.BatchGetResponse]") -> None:
            try:
                done(future.result())
            except grpc.RpcError as error:
                done(link.failure_of(error))
            except grpc.FutureCancelledError:
                done(unavailable(_LINK_CLOSED, lost=True))

        try:
            future = link.batch_get(self._request, timeout=min(self.retry.time_left(), MAX_ATTEMPT_SECONDS))
        except ValueError:  # Another thread has just closed the channel.
            done(unavailable(_LINK_CLOSED, lost=False))
            return NotSent()
        future.add_done_callback(finish)
        return _Unary(future)


class Paged(Operation[Page]):
    """A server stream. Each successful attempt yields one page; after a failure the stream resumes from the last token.

    With `patience`, that many seconds are allowed for each page, and `retry.deadline` is only when attempts must stop.
    A stream that is opened after a write may have been applied ends at `last_send`, before the request ID expires.
    """

    def __init__(self, routers: Routers, retry: Retry, patience: float | None, last_send: float = math.inf) -> None:
        super().__init__(routers, retry)
        self.finished = False
        self._patience = patience
        self._last_attempt = retry.deadline
        self._last_send = last_send
        self._reader: PageReader[Page] | None = None

    def next_page(self) -> "Paged[Page]":
        """Prepares the wait for the next page. The time that the consumer took does not count as waiting."""
        if self._patience is not None:
            self.retry.deadline = time.monotonic() + self._patience
        return self

    def start(self, done: Done[Page]) -> Attempt:
        if self._reader is None:
            self._reader = self._open_reader(done)
            if self._reader is None:
                return NotSent()
        self._reader.read(done)
        return self._reader

    def failed(self, failure: Failure) -> float:
        # A map call that fails on one bucket may have run on others, unless the request itself was invalid.
        if self._reader is not None and not isinstance(failure.error, InvalidArgument) and failure.error.code != Code.UNIMPLEMENTED:
            self.retry.may_have_applied()
        self.close()
        return super().failed(failure)

    def close(self) -> None:
        if self._reader is not None:
            self._reader.withdraw()
            self._reader = None

    def _open_reader(self, done: Done[Page]) -> PageReader[Page] | None:
        link = self._routers.pick()
        time_left = min(self._last_attempt, self._last_send if self.retry.in_doubt() else math.inf) - time.monotonic()
        if time_left <= 0:
            raise self.retry.expired("the stream broke and it is too late to resume it")
        if isinstance(link, Failure):
            done(link)
            return None
        try:
            return PageReader(self._open(link, None if math.isinf(time_left) else time_left), link.address, link.failure_of)
        except ValueError:  # Another thread has just closed the channel.
            done(unavailable(_LINK_CLOSED, lost=False))
            return None

    def _advance(self, token: bytes) -> None:
        self.finished = not token
        self.retry.may_have_applied()
        self.retry.progressed()

    @abc.abstractmethod
    def _open(self, link: Link, timeout: float | None) -> ServerStream[Page]:
        """Starts the stream after the last accepted page."""


class Scan(Paged[pb.ScanResponse]):
    def __init__(self, routers: Routers, retry: Retry, patience: float | None, request: pb.ScanRequest) -> None:
        super().__init__(routers, retry, patience)
        _checked_size(request.ByteSize())
        self._request = request

    def accept(self, page: pb.ScanResponse) -> list[pb.Record]:
        self._advance(page.resume_token)
        self._request.resume_token = page.resume_token
        if self._request.limit:
            self._request.limit = max(self._request.limit - len(page.records), 0)
            self.finished = self.finished or not self._request.limit
        return list(page.records)

    def _open(self, link: Link, timeout: float | None) -> ServerStream[pb.ScanResponse]:
        return link.scan(self._request, timeout=timeout)


class MapCall(Paged[pb.MapCallResponse]):
    def __init__(self, routers: Routers, retry: Retry, patience: float | None, request: pb.MapCallRequest, last_send: float) -> None:
        super().__init__(routers, retry, patience, last_send)
        _checked_size(request.ByteSize())
        self._request = request

    def accept(self, page: pb.MapCallResponse) -> list[pb.MapResult]:
        self._advance(page.resume_token)
        self._request.resume_token = page.resume_token
        return list(page.results)

    def _open(self, link: Link, timeout: float | None) -> ServerStream[pb.MapCallResponse]:
        return link.map_call(self._request, timeout=timeout)
