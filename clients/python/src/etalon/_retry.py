"""Decides whether a call is tried again, and which error it ends with. No I/O happens here."""

import random
import time

from ._attempt import Code, Failure
from ._errors import DeadlineExceeded, Error, OutcomeUnknown

# The shard gives these only after it has looked up the request ID, so they rule out that an earlier attempt was applied.
_DEFINITIVE = ("KEY_EXISTS", "KEY_NOT_FOUND", "CONDITION_FAILED", "FUNCTION_FAILED", "FUNCTION_LIMIT")


class Backoff:
    """Jittered exponential delays from 10 ms to 500 ms."""

    def __init__(self) -> None:
        self._ceiling = 0.01

    def next(self) -> float:
        self._ceiling = min(2 * self._ceiling, 0.5)
        return random.uniform(self._ceiling / 2, self._ceiling)


class Retry:
    """The attempts of one call until `deadline`, a time of `time.monotonic`."""

    def __init__(self, deadline: float, writes: bool) -> None:
        self.deadline = deadline
        self._writes = writes
        self._maybe_applied = False
        self._last: Error | None = None
        self._backoff = Backoff()

    def time_left(self) -> float:
        return max(self.deadline - time.monotonic(), 0)

    def in_doubt(self) -> bool:
        return self._maybe_applied

    def may_have_applied(self) -> None:
        self._maybe_applied = self._writes

    def progressed(self) -> None:
        """Forgets the failures so far, after a stream has delivered a page."""
        self._last = None
        self._backoff = Backoff()

    def delay_after(self, failure: Failure) -> float:
        """Returns the time until the next attempt, or raises the call's error."""
        if failure.lost:
            self.may_have_applied()
        if not failure.retryable:
            raise failure.error if failure.error.reason in _DEFINITIVE else self.final(failure.error)
        self._last = failure.error
        return min(self._backoff.next(), self.time_left())

    def expired(self, situation: str) -> Error:
        """Returns the error of a call that has no time left. `situation` says what it was waiting for."""
        detail = situation if self._last is None else f"the last attempt failed with {self._last}"
        reason = "" if self._last is None or self._last.reason == "OUTCOME_UNKNOWN" else self._last.reason
        return self.final(DeadlineExceeded(Code.DEADLINE_EXCEEDED, reason or "DEADLINE_PASSED", f"timed out: {detail}"))

    def final(self, error: Error) -> Error:
        """Returns `error`, or `OutcomeUnknown` if it would hide that a write may have been applied."""
        if not self._maybe_applied:
            return error
        unknown = OutcomeUnknown(error.code, "OUTCOME_UNKNOWN", f"the write may or may not have been applied ({error})")
        unknown.__cause__ = error
        return unknown
