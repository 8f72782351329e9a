"""Sends single calls on Batch streams. All streams of a client take their calls from one queue."""

import contextlib
import math
import threading
import time
from collections import OrderedDict
from collections.abc import Iterator

from ._attempt import Done, Failure, error_of, reported
from ._generated import store_pb2 as pb
from ._threads import Bell

MAX_FRAME_BYTES = 1 << 20
MAX_IN_FLIGHT = 1024  # Per stream.
CALL_OVERHEAD_BYTES = 32  # At least what the id, the timeout and the framing add to a call.
# After this time the router reports why it could not finish, and the next attempt may go to another router.
MAX_ATTEMPT_SECONDS = 10.0


class BatchCall:
    """One attempt. Whoever removes it from the queue or from its stream may report its outcome."""

    def __init__(self, queue: CallQueue, request: pb.Request, size: int, deadline: float, done: Done[pb.Response], tolerance: float = 0) -> None:
        self.request = request
        self.size = size + CALL_OVERHEAD_BYTES
        self.deadline = deadline
        self.done = done
        self.tolerance = tolerance  # The seconds that it stays with an unresponsive router.
        # A stream sets `stream` before it reads `withdrawn`, and `withdraw` does the reverse, so at least one sees the other.
        self.stream: BatchStream | None = None
        self.withdrawn = False
        self.id = 0
        self._queue = queue

    def withdraw(self) -> bool:
        self.withdrawn = True
        self._queue.fresh.pop(self, None)
        self._queue.retries.pop(self, None)
        if self.stream is None:
            return False
        self.stream.forget(self.id)
        return True


class CallQueue:
    """The calls that no stream has taken yet. Each belongs to a caller that waits for it, which bounds their number.

    Callers add and remove calls without the lock, here and in the streams.
    """

    def __init__(self) -> None:
        self.lock = threading.Lock()  # Guards the streams and `idle`. Only the client's own threads take it.
        self.fresh: OrderedDict[BatchCall, bool] = OrderedDict()  # The values are true.
        self.retries: OrderedDict[BatchCall, bool] = OrderedDict()
        self.retry_is_next = False  # The two take turns, so neither starves the other.
        self.idle: list[BatchStream] = []
        self._closed: Failure | None = None

    def submit(self, call: BatchCall, retry: bool = False) -> None:
        calls = self.retries if retry else self.fresh
        calls[call] = True
        if self._closed is None:
            self.wake_one()
        elif calls.pop(call, False):
            call.done(self._closed)

    def wake_one(self) -> None:
        """Wakes the stream that has been idle longest, so routers take turns. A stream that leaves `idle` calls this again."""
        if self.fresh or self.retries:
            for stream in self.idle[:1]:
                stream.bell.ring()

    def fail_waiting(self, failure: Failure) -> None:
        for calls in (self.fresh, self.retries):
            with contextlib.suppress(KeyError):
                for _ in range(len(calls)):
                    calls.popitem(last=False)[0].done(failure)

    def close(self, failure: Failure) -> None:
        self._closed = failure
        self.fail_waiting(failure)


class BatchStream:
    """The state of one stream. gRPC draws from `frames` on its own thread, whenever the previous frame is written.

    With `log_in`, it takes calls only after the router has answered an empty request. A stream whose credentials are rejected
    then has no calls, and cannot be confused with one that is ended after it has executed some.
    """

    def __init__(self, queue: CallQueue, log_in: bool = False) -> None:
        self.bell = Bell()
        self._queue = queue
        self._in_flight: dict[int, BatchCall] = {}
        self._last_id = 0
        self._full = False  # The sender waits for a call to leave `_in_flight`.
        self._connected = False
        self._logging_in = log_in
        self._sending = True
        self._probe_due = False
        self._probing = False  # Until the response to the probe.
        self.avoided = False
        self.unanswered = False  # Nothing has arrived since calls were sent, even if they have timed out by now.

    @property
    def ready(self) -> bool:
        return self._connected and self._sending and not self._logging_in

    @property
    def busy(self) -> bool:
        return bool(self._in_flight)

    def frames(self) -> Iterator[pb.BatchRequest]:
        # gRPC takes the first frame before it has a connection. An empty one keeps the calls available to other
        # routers, and keeps it certain that they were never sent.
        yield pb.BatchRequest(requests=[pb.Request()] if self._logging_in else [])
        self._connected = True
        while self._logging_in and self._sending:
            self.bell.wait()
        while (calls := self._take()) is not None:
            frame = pb.BatchRequest()
            add = frame.requests.add
            if not calls:
                add()  # The probe.
            now = time.monotonic()
            for call in calls:
                if call.deadline > now:  # The process may have been paused since `_take`.
                    request = add()
                    request.CopyFrom(call.request)
                    request.id = call.id
                    request.timeout_millis = int(min(call.deadline - now, MAX_ATTEMPT_SECONDS) * 1000) or 1
            yield frame

    def probe(self) -> None:
        """Sends an empty request, which a router rejects at once, unless one is in flight."""
        with self._queue.lock:
            if not self._probing:
                self._probing = self._probe_due = True
                self.bell.ring()

    def avoid(self, avoided: bool) -> None:
        """Sets whether the stream leaves all calls to others."""
        if avoided != self.avoided:
            with self._queue.lock:
                self.avoided = avoided
                self.bell.ring()

    def move_calls(self, stalled: float, failure: Failure) -> None:
        """Fails the calls in flight that tolerate no stall of this many seconds."""
        for call in self._in_flight.copy().values():
            if call.tolerance <= stalled and self.forget(call.id):
                call.done(failure)

    def receive(self, frame: pb.BatchResponse) -> None:
        with self._queue.lock:
            if self._logging_in:
                self._logging_in = False
                self.bell.ring()
            self.unanswered = False
            if self._probing and not all(response.id for response in frame.responses):
                self._probing = False
            answered = [(self._in_flight.pop(response.id, None), response) for response in frame.responses]
            if self._full:
                self.bell.ring()
        for call, response in answered:
            if call is not None:
                call.done(reported(error_of(response.error)) if response.HasField("error") else response)

    def half_close(self) -> None:
        """Ends `frames`. The calls in flight still get their responses."""
        with self._queue.lock:
            self._sending = False
            self._leave_idle()
            self._queue.wake_one()
            self.bell.ring()

    def end(self, failure: Failure) -> None:
        """Fails the calls in flight."""
        self.half_close()
        self.move_calls(math.inf, failure)

    def forget(self, call_id: int) -> bool:
        """Removes a call in flight, and returns whether it was there."""
        found = self._in_flight.pop(call_id, None) is not None
        self.bell.ring()
        return found

    def _leave_idle(self) -> None:
        if self in self._queue.idle:
            self._queue.idle.remove(self)

    def _take(self) -> list[BatchCall] | None:
        """Waits for the calls of the next frame. Returns an empty list for a probe, and None once the stream is half-closed."""
        queue = self._queue
        while True:
            with queue.lock:
                self._leave_idle()
                if not self._sending:
                    return None
                probe, self._probe_due = self._probe_due, False
                calls = [] if probe or self.avoided else self._fill_frame()
                self._full = len(self._in_flight) >= MAX_IN_FLIGHT
                if not (probe or calls or self.avoided or self._full):
                    queue.idle.append(self)
                queue.wake_one()  # For the calls that this stream has left, and those that have arrived meanwhile.
                if probe or calls:
                    return calls
            self.bell.wait()

    def _fill_frame(self) -> list[BatchCall]:
        queue, now = self._queue, time.monotonic()
        calls: list[BatchCall] = []
        size = 0
        while (queue.fresh or queue.retries) and len(self._in_flight) < MAX_IN_FLIGHT:
            source = (queue.retries or queue.fresh) if queue.retry_is_next else (queue.fresh or queue.retries)
            try:
                call = next(iter(source))
            except (RuntimeError, StopIteration):  # A caller has just changed the queue.
                continue
            if calls and size + call.size > MAX_FRAME_BYTES:
                break
            queue.retry_is_next = source is queue.fresh
            if not source.pop(call, False) or call.deadline <= now:
                continue  # If it is late, its request ID may have expired, and its caller is about to time out.
            self._last_id += 1
            call.id = self._last_id
            self._in_flight[call.id] = call
            call.stream = self
            if call.withdrawn:
                self._in_flight.pop(call.id, None)
                continue
            size += call.size
            self.unanswered = True
            calls.append(call)
        return calls
