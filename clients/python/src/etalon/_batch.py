"""Sends single calls on Batch streams. All streams of a client take their calls from one queue."""

import threading
import time
from collections import OrderedDict
from collections.abc import Iterator

from ._attempt import Done, Failure, error_of, reported
from ._generated import store_pb2 as pb

MAX_FRAME_BYTES = 1 << 20
MAX_IN_FLIGHT = 1024  # Per stream.
CALL_OVERHEAD_BYTES = 32  # At least what the id, the timeout and the framing add to a call.
# After this time the router reports why it could not finish, and the next attempt may go to another router.
MAX_ATTEMPT_SECONDS = 10.0


class _Wakeup:
    """A condition variable for one waiter, which costs less per frame than `threading.Condition`. Its callers hold `lock`."""

    def __init__(self, lock: threading.Lock) -> None:
        self._lock = lock
        self._signal = threading.Lock()  # Unlocked while a notification is pending.

    def notify(self) -> None:
        if self._signal.locked():
            self._signal.release()

    def wait(self) -> None:
        """May return without a notification."""
        self._lock.release()
        try:
            self._signal.acquire()
        finally:
            self._lock.acquire()


class BatchCall:
    """One attempt. Whoever removes it from the queue or from its stream may report its outcome."""

    def __init__(self, queue: "CallQueue", request: pb.Request, size: int, deadline: float, done: Done[pb.Response], tolerance: float) -> None:
        self.request = request
        self.size = size + CALL_OVERHEAD_BYTES
        self.deadline = deadline
        self.done = done
        self.tolerance = tolerance  # The seconds that it stays with an unresponsive router.
        self.stream: BatchStream | None = None
        self.id = 0
        self._queue = queue

    def withdraw(self) -> bool:
        with self._queue.lock:
            self._queue.fresh.pop(self, None)
            self._queue.retries.pop(self, None)
            if self.stream is None:
                return False
            self.stream.take_back(self.id)
            return True


class CallQueue:
    """The calls that no stream has taken yet. Each belongs to a caller that waits for it, which bounds their number."""

    def __init__(self) -> None:
        self.lock = threading.Lock()  # Also guards the streams.
        self.fresh: OrderedDict[BatchCall, None] = OrderedDict()
        self.retries: OrderedDict[BatchCall, None] = OrderedDict()
        self.retry_is_next = False  # The two take turns, so neither starves the other.
        self.idle: OrderedDict[BatchStream, None] = OrderedDict()
        self._closed: Failure | None = None

    def submit(self, request: pb.Request, size: int, deadline: float, done: Done[pb.Response], retry: bool = False,
               tolerance: float = 0) -> BatchCall:
        call = BatchCall(self, request, size, deadline, done, tolerance)
        with self.lock:
            if self._closed is None:
                (self.retries if retry else self.fresh)[call] = None
                self.wake_one()
                return call
        done(self._closed)
        return call

    def wake_one(self) -> None:
        """Wakes the stream that has been idle longest, so routers take turns. The caller holds the lock."""
        if self.idle and (self.fresh or self.retries):
            self.idle.popitem(last=False)[0].wakeup.notify()

    def fail_waiting(self, failure: Failure) -> None:
        with self.lock:
            calls = [*self.fresh, *self.retries]
            self.fresh.clear()
            self.retries.clear()
        for call in calls:
            call.done(failure)

    def close(self, failure: Failure) -> None:
        with self.lock:
            self._closed = failure
        self.fail_waiting(failure)


class BatchStream:
    """The state of one stream. gRPC draws from `frames` on its own thread, whenever the previous frame is written.

    With `log_in`, it takes calls only after the router has answered an empty request. A stream whose credentials are rejected
    then has no calls, and cannot be confused with one that is ended after it has executed some.
    """

    def __init__(self, queue: CallQueue, log_in: bool = False) -> None:
        self.wakeup = _Wakeup(queue.lock)
        self._queue = queue
        self._in_flight: dict[int, BatchCall] = {}
        self._last_id = 0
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
        with self._queue.lock:
            return bool(self._in_flight)

    def frames(self) -> Iterator[pb.BatchRequest]:
        # gRPC takes the first frame before it has a connection. An empty one keeps the calls available to other
        # routers, and keeps it certain that they were never sent.
        yield pb.BatchRequest(requests=[pb.Request()] if self._logging_in else [])
        self._connected = True
        with self._queue.lock:
            while self._logging_in and self._sending:
                self.wakeup.wait()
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
                self.wakeup.notify()

    def avoid(self, avoided: bool) -> None:
        """Sets whether the stream leaves all calls to others."""
        if avoided != self.avoided:
            with self._queue.lock:
                self.avoided = avoided
                self._leave_idle()

    def move_calls(self, stalled: float, failure: Failure) -> None:
        """Fails the calls in flight that tolerate no stall of this many seconds."""
        with self._queue.lock:
            calls = [call for call in self._in_flight.values() if call.tolerance <= stalled]
            for call in calls:
                self.take_back(call.id)
        for call in calls:
            call.done(failure)

    def receive(self, frame: pb.BatchResponse) -> None:
        with self._queue.lock:
            if self._logging_in:
                self._logging_in = False
                self.wakeup.notify()
            self.unanswered = False
            if self._probing and not all(response.id for response in frame.responses):
                self._probing = False
            answered = [(self.take_back(response.id), response) for response in frame.responses]
        for call, response in answered:
            if call is not None:
                call.done(reported(error_of(response.error)) if response.HasField("error") else response)

    def half_close(self) -> None:
        """Ends `frames`. The calls in flight still get their responses."""
        with self._queue.lock:
            self._sending = False
            self._leave_idle()

    def end(self, failure: Failure) -> None:
        """Fails the calls in flight."""
        self.half_close()
        with self._queue.lock:
            calls, self._in_flight = self._in_flight, {}
        for call in calls.values():
            call.done(failure)

    def take_back(self, call_id: int) -> BatchCall | None:
        """Removes a call in flight. The caller holds the lock."""
        if len(self._in_flight) >= MAX_IN_FLIGHT:
            self.wakeup.notify()
        return self._in_flight.pop(call_id, None)

    def _leave_idle(self) -> None:
        self._queue.idle.pop(self, None)
        self.wakeup.notify()
        self._queue.wake_one()  # This stream may have been woken for a call that it will now not take.

    def _take(self) -> list[BatchCall] | None:
        """Waits for the calls of the next frame. Returns an empty list for a probe, and None once the stream is half-closed."""
        queue = self._queue
        with queue.lock:
            while self._sending:
                if self._probe_due:
                    self._probe_due = False
                    self._leave_idle()
                    return []
                if not self.avoided and len(self._in_flight) < MAX_IN_FLIGHT:
                    if (queue.fresh or queue.retries) and (calls := self._fill_frame()):
                        self.unanswered = True
                        queue.wake_one()
                        return calls
                    queue.idle[self] = None
                self.wakeup.wait()
                queue.idle.pop(self, None)
            return None

    def _fill_frame(self) -> list[BatchCall]:
        queue, now = self._queue, time.monotonic()
        calls: list[BatchCall] = []
        size = 0
        while (queue.fresh or queue.retries) and len(self._in_flight) < MAX_IN_FLIGHT:
            source = (queue.retries or queue.fresh) if queue.retry_is_next else (queue.fresh or queue.retries)
            call = next(iter(source))
            if calls and size + call.size > MAX_FRAME_BYTES:
                break
            del source[call]
            queue.retry_is_next = source is queue.fresh
            if call.deadline <= now:
                continue  # Its request ID may have expired, and its caller is about to time out.
            size += call.size
            self._last_id += 1
            call.stream, call.id = self, self._last_id
            self._in_flight[call.id] = call
            calls.append(call)
        return calls
