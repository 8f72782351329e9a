"""The pipeline of `put_many`. It never waits: `Client` and `AsyncClient` do that."""

import functools
import heapq
import time
from collections import OrderedDict, deque
from collections.abc import Callable, Hashable, Iterable
from dataclasses import dataclass

from . import _messages
from ._attempt import Attempt, Code, Failure
from ._errors import Error, InvalidArgument, PutManyFailed
from ._generated import store_pb2 as pb
from ._operations import Single
from ._types import FailedPut, Row

# Half of a stream's window, so that the client's other calls keep moving.
MAX_WRITES = 512
MAX_BYTES = 4 << 20
_ROWS_PER_STEP = 128  # An event loop gets control back after this many.


@dataclass(slots=True)
class _Write:
    position: int
    row: Row
    request: pb.Request
    size: int
    identity: Hashable
    attempt: Attempt | None = None  # While one is in flight.


class BulkPut:
    """Writes each row as a put with its own request ID and deadline. After a failure it only finishes the writes in progress.

    One thread calls `advance` until it returns None, and always calls `close`. `wake` is called on any thread.
    """

    def __init__(self, rows: Iterable[Row], expiry: pb.Expiry | None, begin: Callable[[pb.Request], Single], wake: Callable[[], None]) -> None:
        self._rows = iter(rows)
        self._expiry = expiry
        self._begin = begin
        self._wake = wake
        self._woken = False
        self._taken = 0
        self._input_ended = False
        self._input_error: Exception | None = None
        self._failures: list[FailedPut] = []
        self._by_record: dict[Hashable, deque[_Write]] = {}  # Only the first write of each record is active.
        self._held_writes = 0
        self._held_bytes = 0
        self._active: OrderedDict[int, tuple[_Write, Single]] = OrderedDict()  # By position, in the order of their deadlines.
        self._backoffs: list[tuple[float, int]] = []  # A heap of times and positions.
        self._outcomes: deque[tuple[int, pb.Response | Failure]] = deque()

    def advance(self) -> float | None:
        """Returns the seconds to wait for `wake`, or None when all rows are written. Raises the call's error."""
        self._woken = False  # This comes first, so an outcome is either seen below or wakes the caller again.
        for _ in range(_ROWS_PER_STEP):
            self._handle_outcomes()
            self._handle_timers()
            if self._input_ended or self._failures or self._held_writes >= MAX_WRITES or self._held_bytes >= MAX_BYTES:
                break
            self._take_row()
        else:
            return 0
        if self._active:
            due = self._oldest()[1].retry.deadline
            return max((min(due, self._backoffs[0][0]) if self._backoffs else due) - time.monotonic(), 0)
        if self._failures:
            raise self._error() from self._input_error
        if self._input_error is not None:
            raise self._input_error
        return None

    def close(self) -> None:
        """Abandons the writes of an interrupted call."""
        while self._active:
            write, operation = self._active.popitem()[1]
            if write.attempt is not None:
                operation.abandon(write.attempt)
            operation.retry.end()

    def _oldest(self) -> tuple[_Write, Single]:
        return next(iter(self._active.values()))

    def _take_row(self) -> None:
        try:
            row = next(self._rows)
        except Exception as error:  # noqa: BLE001 (It is raised when the outcomes of the earlier rows are known.)
            self._input_ended = True
            self._input_error = None if isinstance(error, StopIteration) else error
            return
        position = self._taken
        self._taken += 1
        try:
            sharding_key, space, key, value = row
            request = _messages.write("put", sharding_key, space, key, value, self._expiry)
        except (TypeError, ValueError) as error:
            message = f"a record must be (sharding key, space, key, value): {error}"
            self._failures.append(FailedPut(position, row, InvalidArgument(Code.INVALID_ARGUMENT, "MALFORMED", message)))
            return
        write = _Write(position, (sharding_key, space, key, value), request, request.ByteSize(), _messages.identity_of(sharding_key, space, key))
        self._held_writes += 1
        self._held_bytes += write.size
        writes = self._by_record.setdefault(write.identity, deque())
        writes.append(write)
        if len(writes) == 1:
            self._activate(write)

    def _activate(self, write: _Write) -> None:
        try:
            operation = self._begin(write.request)
        except Error as error:
            self._finish(write, error)
            return
        self._active[write.position] = write, operation
        self._send(write, operation)

    def _send(self, write: _Write, operation: Single) -> None:
        if operation.retry.time_left():
            write.attempt = operation.start(functools.partial(self._deliver, write.position))

    def _deliver(self, position: int, outcome: pb.Response | Failure) -> None:
        self._outcomes.append((position, outcome))
        if not self._woken:
            self._woken = True
            self._wake()

    def _handle_outcomes(self) -> None:
        while self._outcomes:
            position, outcome = self._outcomes.popleft()
            if position not in self._active:
                continue  # The write has timed out.
            write, operation = self._active[position]
            write.attempt = None
            if isinstance(outcome, Failure):
                try:
                    heapq.heappush(self._backoffs, (operation.failed(outcome) + time.monotonic(), position))
                except Error as error:
                    self._finish(write, error)
            else:
                operation.retry.succeeded()
                self._finish(write, None)

    def _handle_timers(self) -> None:
        now = time.monotonic()
        while self._backoffs and self._backoffs[0][0] <= now:
            if active := self._active.get(heapq.heappop(self._backoffs)[1]):
                self._send(*active)
        while self._active:
            write, operation = self._oldest()
            if operation.retry.deadline > now:
                return
            if write.attempt is not None:
                operation.abandon(write.attempt)
            self._finish(write, operation.expired())

    def _finish(self, write: _Write, error: Error | None) -> None:
        if active := self._active.pop(write.position, None):
            active[1].retry.end()
        self._held_writes -= 1
        self._held_bytes -= write.size
        if error is not None:
            self._failures.append(FailedPut(write.position, write.row, error))
        later = self._by_record[write.identity]
        later.popleft()
        if later and not self._failures:
            self._activate(later[0])
            return
        # A write with an unknown outcome may still be applied, and would then replace a later value.
        for unsent in self._by_record.pop(write.identity):
            self._failures.append(FailedPut(unsent.position, unsent.row, Error(Code.ABORTED, "", "not sent, because another write failed")))

    def _error(self) -> PutManyFailed:
        first = self._failures[0]
        error = PutManyFailed(first.error.code, "", f"put_many stopped after {self._taken} records, of which {len(self._failures)} "
                                                    f"failed or have an unknown outcome; record {first.position}: {first.error}")
        error.taken = self._taken
        error.failures = sorted(self._failures, key=lambda failure: failure.position)
        return error
