"""One object for each call in progress. It starts attempts and never waits: `Client` and `AsyncClient` do that."""

import abc
import functools
import math
import time
from collections.abc import Callable

from google.protobuf.message import Message

from ._attempt import Attempt, Code, Done, Failure, unavailable
from ._batch import CALL_OVERHEAD_BYTES, MAX_ATTEMPT_SECONDS, BatchCall
from ._errors import Error, InvalidArgument, TooLarge
from ._generated import store_pb2 as pb
from ._link import MAX_MESSAGE_BYTES, Link, ServerStream
from ._retry import Retry
from ._routers import Routers
from ._rpcs import BatchGetCall, PageReader

_ID_EXPIRED = "the request ID has expired or is about to, so no further attempt is safe; read the data to find the outcome"
_REQUEST_ID_BYTES = 48
# A response can look like a stall on a slow link. A call that has been moved once therefore tolerates more.
_SLOW_SECONDS = 2.0
_TOLERANCE_GROWTH = 10
_STREAM_LIMIT_GROWTH = 4
_FULL_PAGE_RECORDS = 1000


def checked_size(request: Message) -> int:
    """Returns the size with a request ID. A message above gRPC's limit would end the stream for all its calls."""
    size: int = request.ByteSize() + _REQUEST_ID_BYTES
    if size + CALL_OVERHEAD_BYTES > MAX_MESSAGE_BYTES:
        raise TooLarge(Code.INVALID_ARGUMENT, "TOO_LARGE", f"the request has {size} bytes; a message is limited to 64 MiB")
    return size


class Operation[T](abc.ABC):
    def __init__(self, routers: Routers, retry: Retry) -> None:
        self.retry = retry
        self._routers = routers
        self._attempt: Attempt | None = None  # It is set before it starts, so that an interrupted caller can withdraw it.
        self._retried = False
        self._tolerance = 0.0  # The seconds that an attempt stays with an unresponsive router.

    @abc.abstractmethod
    def start(self, done: Done[T]) -> None:
        """Starts an attempt."""

    def failed(self, failure: Failure) -> float:
        """Returns the time until the next attempt, or raises the call's error."""
        if failure.lost:
            self.retry.may_have_applied()
        self._attempt, self._retried = None, True
        delay = self.retry.delay_after(failure)
        if failure.stalled:
            self._tolerance = max(self._tolerance * _TOLERANCE_GROWTH, _SLOW_SECONDS)
        if failure.error.reason == "OVERLOADED":
            return min(max(delay, self._routers.pacer.delay(time.monotonic())), self.retry.time_left())
        return delay

    def abandon(self) -> None:
        """Gives up the attempt whose outcome has not been used, if there is one. It may be repeated."""
        if self._attempt is not None and self._attempt.withdraw():
            self.retry.may_have_applied()
        self.retry.attempting = False

    def expired(self) -> Error:
        if rejection := self._routers.login_failure():
            return self.retry.final(rejection.error)
        return self.retry.expired(self._routers.situation())


class Single(Operation[pb.Response]):
    """A call that travels on a Batch stream. `size` comes from `checked_size`."""

    def __init__(self, routers: Routers, retry: Retry, request: pb.Request, size: int) -> None:
        super().__init__(routers, retry)
        self._request = request
        self._size = size
        self._started = False

    def start(self, done: Done[pb.Response]) -> None:
        self._attempt = call = BatchCall(self._routers.queue, self._request, self._size, self.retry.deadline, done, self._tolerance)
        self._started = self.retry.attempting = True
        self._routers.submit(call, self._retried)

    def failed(self, failure: Failure) -> float:
        if self.retry.claim and self.retry.correct_clock(failure.error):
            self.retry.claim.fill(getattr(self._request, str(self._request.WhichOneof("call"))).request_id)
            self._attempt = None
            return 0
        return super().failed(failure)

    def expired(self) -> Error:
        if not self._started and self.retry.claim and self.retry.claim.last_send <= time.monotonic():
            return self.retry.expired(_ID_EXPIRED)
        return super().expired()


class BatchGet(Operation[pb.BatchGetResponse]):
    def __init__(self, routers: Routers, retry: Retry, request: pb.BatchGetRequest) -> None:
        super().__init__(routers, retry)
        checked_size(request)
        self._request = request
        self._attempt_seconds = MAX_ATTEMPT_SECONDS

    def failed(self, failure: Failure) -> float:
        self.abandon()
        if failure.error.code == Code.DEADLINE_EXCEEDED:
            self._attempt_seconds *= 2  # The response may need longer on a slow link.
        return super().failed(failure)

    def start(self, done: Done[pb.BatchGetResponse]) -> None:
        link = self._routers.pick()
        if isinstance(link, Failure):
            done(link)
            return
        deadline = min(self.retry.deadline, time.monotonic() + self._attempt_seconds)
        self._attempt = call = BatchGetCall(self._routers.worker, link, self._request, deadline)
        call.start(done, self._tolerance)


class Paged[Page: (pb.ScanResponse, pb.MapCallResponse, pb.WatchResponse)](Operation[Page]):
    """A server stream. Each successful attempt yields one page; after a failure the stream resumes from the last token.

    With `patience`, that many seconds are allowed for each page, and `retry.deadline` is only when attempts must stop.
    """

    prompt = True  # A router sends each page as soon as it can.

    def __init__(self, routers: Routers, retry: Retry, patience: float | None) -> None:
        super().__init__(routers, retry)
        self.finished = False
        self._patience = patience
        self._last_attempt = retry.deadline
        self._tolerance = min(_SLOW_SECONDS, (patience or retry.time_left()) / 4)
        self._reader: PageReader[Page] | None = None

    def next_page(self) -> Paged[Page]:
        """Prepares the wait for the next page. The time that the consumer took does not count as waiting."""
        if self._patience is not None:
            self.retry.deadline = time.monotonic() + self._patience
        return self

    def start(self, done: Done[Page]) -> None:
        if self._reader is None:
            self._attempt = self._reader = self._new_reader(done)
        if self._reader is not None:
            self._reader.read(done, self._tolerance, self.prompt)

    def failed(self, failure: Failure) -> float:
        self._close_stream()
        return super().failed(failure)

    def close(self) -> None:
        """Ends the call."""
        self.retry.end()
        self._close_stream()

    def _close_stream(self) -> None:
        if self._reader is not None:
            self._reader.withdraw()
            self._attempt = self._reader = None

    def _prepare_stream(self) -> float:
        """Returns the time at which the next stream must end, or raises the call's error."""
        return self._last_attempt

    def _new_reader(self, done: Done[Page]) -> PageReader[Page] | None:
        link = self._routers.pick()
        deadline = self._prepare_stream()
        if deadline <= time.monotonic():
            raise self.retry.expired("the stream broke and it is too late to resume it")
        if isinstance(link, Failure):
            done(link)
            return None
        return PageReader(self._routers.worker, link, self._opener(link), deadline, self)

    def _advance(self, token: bytes) -> None:
        self.finished = not token
        self.retry.progressed()

    @abc.abstractmethod
    def _opener(self, link: Link) -> Callable[[float | None], ServerStream[Page]]:
        """Returns what starts the stream after the last accepted page, given a timeout. That must not refer to this object."""


class Scan(Paged[pb.ScanResponse]):
    """If a stream fails after a long wait, its pages may be too large for the link. The next streams then ask for few records."""

    def __init__(self, routers: Routers, retry: Retry, patience: float | None, request: pb.ScanRequest) -> None:
        super().__init__(routers, retry, patience)
        checked_size(request)
        self._request = request
        self._left: float = request.limit or math.inf
        self._stream_limit = math.inf
        self._left_in_stream = math.inf
        self._asked_at = 0.0

    def start(self, done: Done[pb.ScanResponse]) -> None:
        self._asked_at = time.monotonic()
        super().start(done)

    def failed(self, failure: Failure) -> float:
        if failure.lost and self._was_slow():
            self._stream_limit = 1
        return super().failed(failure)

    def accept(self, page: pb.ScanResponse) -> list[pb.Record]:
        self._advance(page.resume_token)
        self._request.resume_token = page.resume_token
        self._left -= len(page.records)
        self._left_in_stream -= len(page.records)
        self.finished = self.finished or self._left <= 0
        if self._left_in_stream <= 0:
            self._close_stream()
            if not self._was_slow():
                grown = self._stream_limit * _STREAM_LIMIT_GROWTH
                self._stream_limit = grown if grown < _FULL_PAGE_RECORDS else math.inf
        return list(page.records)

    def _was_slow(self) -> bool:
        return time.monotonic() - self._asked_at >= _SLOW_SECONDS

    def _opener(self, link: Link) -> Callable[[float | None], ServerStream[pb.ScanResponse]]:
        self._left_in_stream = min(self._left, self._stream_limit)
        self._request.limit = 0 if math.isinf(self._left_in_stream) else int(self._left_in_stream)
        return functools.partial(link.scan, self._request)


class MapCall(Paged[pb.MapCallResponse]):
    """A writing stream may outlast its request ID only if no other stream can have run its buckets."""

    def __init__(self, routers: Routers, retry: Retry, patience: float | None, request: pb.MapCallRequest) -> None:
        super().__init__(routers, retry, patience)
        self._request = request
        self._broken = False  # A stream has failed after it may have been sent.
        self._may_outlast_id = retry.claim is not None and retry.deadline > retry.claim.last_send
        self._renew = False
        self._stagnant = False  # The last stream was renewed without progress, so the next one backs off within the same deadline.

    def next_page(self) -> Paged[pb.MapCallResponse]:
        return self if self._stagnant else super().next_page()

    def start(self, done: Done[pb.MapCallResponse]) -> None:
        if not self._stagnant:
            super().start(done)
            return
        self._stagnant = False
        done(unavailable("the router had no time for a bucket before the request ID expired; check its TTL and the clocks", lost=False))

    def failed(self, failure: Failure) -> float:
        if self._reader is not None and self._reader.maybe_sent:
            self._broken = True
            # A map call that fails on one bucket may have run on others, unless the request itself was invalid.
            if not isinstance(failure.error, InvalidArgument) and failure.error.code != Code.UNIMPLEMENTED:
                self.retry.may_have_applied()
        if not failure.retryable and self.retry.in_doubt():
            raise self.retry.final(failure.error)  # No result of one shard settles the whole call.
        return super().failed(failure)

    def accept(self, page: pb.MapCallResponse) -> list[pb.MapResult]:
        renew = page.renew and bool(page.resume_token)  # Without a token, no bucket is left.
        self._stagnant = renew and not page.results and page.resume_token == self._request.resume_token
        if not self._stagnant:
            self._advance(page.resume_token)
        self._request.resume_token = page.resume_token
        self.retry.may_have_applied()
        if renew:
            self._renew = True
            self._close_stream()
        elif self.finished:
            self.retry.succeeded()
        return list(page.results)

    def _prepare_stream(self) -> float:
        claim = self.retry.claim
        if claim is None:
            return self._last_attempt
        # A renewal makes the call unrepeatable, so only a call that may need one allows it.
        if self._may_outlast_id and not self._broken and (self._renew or claim.last_send <= time.monotonic()):
            claim.restart_ttl(partly_applied=self._renew)
        self._request.renewable = self._may_outlast_id and claim.owns_expiry and not self._broken
        if claim.last_send <= time.monotonic() and not self._request.renewable:
            raise self.retry.expired(_ID_EXPIRED)
        claim.fill(self._request.request_id)
        return min(self._last_attempt, claim.last_send) if self._broken or claim.repeat else self._last_attempt

    def _opener(self, link: Link) -> Callable[[float | None], ServerStream[pb.MapCallResponse]]:
        self.retry.attempting = True
        return functools.partial(link.map_call, self._request)
