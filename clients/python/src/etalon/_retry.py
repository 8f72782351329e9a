"""Decides whether a call is tried again, and which error it ends with. No I/O happens here."""

import random
import re
import time

from ._attempt import Code, Failure
from ._errors import DeadlineExceeded, Error, OutcomeUnknown
from ._request_ids import Claim, Outcome

# The shard gives these only after it has looked up the request ID, so they rule out that an earlier attempt was applied.
_DEFINITIVE = ("KEY_EXISTS", "KEY_NOT_FOUND", "CONDITION_FAILED", "FUNCTION_FAILED", "FUNCTION_LIMIT", "NOT_A_NUMBER", "COUNTER_OVERFLOW")
# These reject the request itself, so they would have rejected it in any other process too.
_INVALID = (Code.INVALID_ARGUMENT, Code.OUT_OF_RANGE, Code.NOT_FOUND, Code.FAILED_PRECONDITION, Code.UNIMPLEMENTED,
            Code.UNAUTHENTICATED, Code.PERMISSION_DENIED)
_MAX_CLOCK_CORRECTIONS = 3
_PACE_SECONDS = 0.001
_MAX_PACED_DELAY = 5.0


class Backoff:
    """Jittered exponential delays from 10 ms to 500 ms."""

    def __init__(self) -> None:
        self._ceiling = 0.01

    def next(self) -> float:
        self._ceiling = min(2 * self._ceiling, 0.5)
        return random.uniform(self._ceiling / 2, self._ceiling)


class Pacer:
    """Spreads out the retries of one client, which would take all of the interpreter's time if thousands of calls were rejected.

    Threads share it without a lock: a lost update only lets one retry start early.
    """

    def __init__(self) -> None:
        self._next = 0.0

    def delay(self, now: float) -> float:
        self._next = min(max(self._next, now) + _PACE_SECONDS, now + _MAX_PACED_DELAY)
        return self._next - now


class Retry:
    """The attempts of one call until `deadline`, a time of `time.monotonic`. A write has a `claim` on its request ID."""

    def __init__(self, deadline: float, claim: Claim | None = None) -> None:
        self.deadline = deadline
        self.claim = claim
        self.attempting = False  # An attempt has started, and nothing says yet whether it may have been applied.
        self._maybe_applied = False
        self._outcome = Outcome.UNKNOWN  # It stays so if the call is cancelled or interrupted.
        self._corrections = 0
        self._last: Error | None = None
        self._backoff: Backoff | None = None

    def time_left(self) -> float:
        return max(self.deadline - time.monotonic(), 0)

    def in_doubt(self) -> bool:
        return self.claim is not None and (self._maybe_applied or self.claim.repeat)

    def may_have_applied(self) -> None:
        self._maybe_applied = True

    def succeeded(self) -> None:
        self._outcome = Outcome.SETTLED

    def end(self) -> None:
        """Records the outcome for later calls with the same request ID. Every write ends with this, once."""
        if self.claim is not None:
            if self._outcome is Outcome.UNKNOWN and not (self._maybe_applied or self.attempting):
                self._outcome = Outcome.UNKNOWN_ELSEWHERE
            self.claim.end(self._outcome)

    def correct_clock(self, error: Error) -> bool:
        """Raises the expiry if `error` only shows that this machine's clock is behind. Returns whether to retry at once."""
        if error.reason != "REQUEST_EXPIRED" or self.claim is None or self.in_doubt() or self._corrections == _MAX_CLOCK_CORRECTIONS:
            return False
        self._corrections += 1
        collection_millis = error.metadata.get("time_millis", "")
        return re.fullmatch(r"[0-9]{1,18}", collection_millis) is not None and self.claim.correct_clock(int(collection_millis))

    def progressed(self) -> None:
        """Forgets the failures so far, after a stream has delivered a page."""
        self._last = None
        self._backoff = None

    def delay_after(self, failure: Failure) -> float:
        """Returns the time until the next attempt, or raises the call's error."""
        self.attempting = False
        if not failure.retryable:
            if failure.error.reason not in _DEFINITIVE:
                raise self.final(failure.error)
            self._outcome = Outcome.SETTLED
            raise failure.error
        self._last = failure.error
        self._backoff = self._backoff or Backoff()
        return min(self._backoff.next(), self.time_left())

    def expired(self, situation: str) -> Error:
        """Returns the error of a call that has no time left. `situation` says what it was waiting for."""
        detail = situation if self._last is None else f"the last attempt failed with {self._last}"
        reason = "" if self._last is None or self._last.reason == "OUTCOME_UNKNOWN" else self._last.reason
        return self.final(DeadlineExceeded(Code.DEADLINE_EXCEEDED, reason or "DEADLINE_PASSED", f"timed out: {detail}"))

    def final(self, error: Error) -> Error:
        """Returns `error`, or `OutcomeUnknown` if it would hide that a write may have been applied."""
        if self.claim is None or not (self.in_doubt() or (self.claim.foreign and error.code not in _INVALID)):
            self._outcome = Outcome.NOT_APPLIED
            return error
        unknown = OutcomeUnknown(error.code, "OUTCOME_UNKNOWN", f"the write may or may not have been applied ({error})")
        unknown.request_id = self.claim.request_id()
        unknown.__cause__ = error
        return unknown
