"""The exceptions of failed calls."""

from collections.abc import Mapping, Sequence

import grpc

# That module imports this one, and only annotations use these names.
lazy from ._types import FailedPut, MapResult, RequestId


class Error(Exception):
    """A failed call. Decide on the class or on `reason`; the text of `message` may change between versions."""

    def __init__(self, code: grpc.StatusCode, reason: str, message: str, metadata: Mapping[str, str] | None = None) -> None:
        self.code = code
        self.reason = reason
        self.message = message
        self.metadata = dict(metadata or {})
        super().__init__(code, reason, message, self.metadata)  # Pickle rebuilds an exception from these.
        if traceback := self.metadata.get("traceback"):
            self.add_note(traceback)

    def __str__(self) -> str:
        return f"{self.reason or self.code.name}: {self.message}"


class KeyExists(Error):
    """`insert` found a record."""


class KeyNotFound(Error):
    """`update` found no record."""


class ConditionFailed(Error):
    """A condition of a transaction is false. Nothing changed."""

    @property
    def index(self) -> int:
        """The position of the first false condition."""
        return int(self.metadata.get("condition", 0))


class FunctionFailed(Error):
    """A stored function raised or returned an error. Nothing changed."""

    @property
    def function_code(self) -> str:
        """The code that the function gave, such as "INSUFFICIENT_FUNDS", or an empty string."""
        return self.metadata.get("code", "")

    @property
    def traceback(self) -> str:
        """The Lua stack if the function raised the error, or an empty string."""
        return self.metadata.get("traceback", "")


class FunctionLimit(Error):
    """A stored function exceeded a limit of its sandbox. Nothing changed."""


class NotANumber(Error):
    """An increment found a value that is no decimal 64-bit integer. Nothing changed."""


class CounterOverflow(Error):
    """The result of an increment would not fit into 64 bits. Nothing changed."""


class UnknownFunction(Error):
    """The collection has no stored function of this name."""


class UnknownSpace(Error):
    """The collection has no space of this name."""


class TooLarge(Error):
    """The request or its result exceeds a size limit."""


class InvalidArgument(Error):
    """The request is invalid, for example because its sharding key has the wrong type."""


class Unauthenticated(Error):
    """The routers require credentials, or reject those in the Secret."""


class PermissionDenied(Error):
    """The user lacks a grant that the call needs. Nothing changed."""


class CursorExpired(Error):
    """The changes after a watch's token are no longer kept. Take a new token and scan again."""


class HistoryChanged(Error):
    """Records have changed without events, for example by a recovery. Take a new token and scan again."""


class ChangesDisabled(Error):
    """The collection has no change feed. `spec.changes` turns it on."""


class DeadlineExceeded(Error):
    """The call timed out. If it was a write, it was not applied."""


class OutcomeUnknown(Error):
    """A write may or may not have been applied. Repeating the call with `request_id` never applies it twice."""

    request_id: RequestId | None = None  # With its expiry. Every error that a call raises has one.
    results: Sequence[MapResult] = ()  # What `map_write` had received when it failed.


class PutManyFailed(Error):
    """`put_many` has stopped. It took `taken` records from its input, and wrote all of them except `failures`."""

    taken: int = 0
    failures: Sequence[FailedPut] = ()  # In the order of the input.


_BY_REASON: dict[str, type[Error]] = {
    "KEY_EXISTS": KeyExists,
    "KEY_NOT_FOUND": KeyNotFound,
    "CONDITION_FAILED": ConditionFailed,
    "FUNCTION_FAILED": FunctionFailed,
    "FUNCTION_LIMIT": FunctionLimit,
    "NOT_A_NUMBER": NotANumber,
    "COUNTER_OVERFLOW": CounterOverflow,
    "UNKNOWN_FUNCTION": UnknownFunction,
    "UNKNOWN_SPACE": UnknownSpace,
    "TOO_LARGE": TooLarge,
    "OUTCOME_UNKNOWN": OutcomeUnknown,
    "CURSOR_EXPIRED": CursorExpired,
    "HISTORY_CHANGED": HistoryChanged,
    "CHANGES_DISABLED": ChangesDisabled,
}
_BY_CODE: dict[grpc.StatusCode, type[Error]] = {
    grpc.StatusCode.INVALID_ARGUMENT: InvalidArgument,
    grpc.StatusCode.OUT_OF_RANGE: InvalidArgument,
    grpc.StatusCode.DEADLINE_EXCEEDED: DeadlineExceeded,
    grpc.StatusCode.UNAUTHENTICATED: Unauthenticated,
    grpc.StatusCode.PERMISSION_DENIED: PermissionDenied,
}


def typed_error(code: grpc.StatusCode, reason: str, message: str, metadata: Mapping[str, str] | None = None) -> Error:
    """Returns an error of the class that belongs to the reason, or else to the code."""
    return (_BY_REASON.get(reason) or _BY_CODE.get(code, Error))(code, reason, message, metadata)
