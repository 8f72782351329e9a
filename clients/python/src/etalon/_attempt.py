"""How one attempt of a call ends, as the transport reports it to the retry loop."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Protocol, cast

import grpc
from google.protobuf.message import DecodeError

from ._errors import Error, typed_error
from ._generated import status_details_pb2
from ._generated import store_pb2 as pb

Code = grpc.StatusCode

_CODES = {code.value[0]: code for code in Code}
_TRANSIENT = (Code.UNAVAILABLE, Code.ABORTED, Code.CANCELLED, Code.DEADLINE_EXCEEDED)
# gRPC itself rejects a call with these before a handler runs, and would do so again.
_REJECTED = (Code.UNIMPLEMENTED, Code.UNAUTHENTICATED, Code.PERMISSION_DENIED, Code.FAILED_PRECONDITION)
# A router of version 0.2.0 reports the calls that came later with this text, and with no reason of their own.
_UNKNOWN_CALL = "the request has no call, or one that this router does not support"


@dataclass(frozen=True)
class Failure:
    """A failed attempt."""

    error: Error
    retryable: bool
    lost: bool  # The attempt may have taken effect nevertheless.
    stalled: bool = False  # The client ended the attempt because its router was unresponsive.


# Receives the outcome of an attempt, at most once and on any thread. It must not block.
type Done[T] = Callable[[T | Failure], None]


class Attempt(Protocol):
    """An attempt in progress."""

    def withdraw(self) -> bool:
        """Stops the attempt if that is still possible. Returns whether it may have been sent. It may be repeated."""


def closed(lost: bool) -> Failure:
    return Failure(Error(Code.CANCELLED, "", "the client is closed"), retryable=False, lost=lost)


def unavailable(message: str, lost: bool) -> Failure:
    return Failure(Error(Code.UNAVAILABLE, "", message), retryable=True, lost=lost)


def error_of(error: pb.Error) -> Error:
    if error.message == _UNKNOWN_CALL and _CODES.get(error.code) == Code.INVALID_ARGUMENT:
        return Error(Code.UNIMPLEMENTED, "", "this operation or option needs routers of version 0.3.0 or later; upgrade the collection")
    return typed_error(_CODES.get(error.code, Code.UNKNOWN), error.reason, error.message, error.metadata)


def reported(error: Error) -> Failure:
    """Classifies an error that a router reported for the call."""
    unknown = error.reason == "OUTCOME_UNKNOWN"
    return Failure(error, retryable=unknown or error.code in _TRANSIENT or error.reason == "OVERLOADED",
                   lost=unknown or error.code in (Code.DEADLINE_EXCEEDED, Code.CANCELLED, Code.INTERNAL, Code.UNKNOWN))


def _error_info(error: grpc.RpcError) -> status_details_pb2.ErrorInfo | None:
    for key, value in cast("Iterable[tuple[str, bytes]]", error.trailing_metadata() or ()):
        if key != "grpc-status-details-bin":
            continue
        try:
            for detail in status_details_pb2.Status.FromString(value).details:
                if detail.type_url.endswith("/google.rpc.ErrorInfo"):
                    return status_details_pb2.ErrorInfo.FromString(detail.value)
        except DecodeError:
            return None
    return None


def failure_of(error: grpc.RpcError, address: str) -> Failure:
    """Classifies the status that ended a gRPC call to `address`."""
    code, message, info = error.code(), error.details() or "", _error_info(error)
    if info is not None and info.reason:
        return reported(typed_error(code, info.reason, message, info.metadata))
    if code == Code.UNIMPLEMENTED:
        message = "it does not serve etalon.api.v1.Store; check that it is a router, and upgrade it if it is"
    # A connection that breaks can also show as INTERNAL or UNKNOWN.
    broken = code in _TRANSIENT or (info is None and code in (Code.INTERNAL, Code.UNKNOWN))
    return Failure(typed_error(code, "", f"{address}: {message}"), retryable=broken, lost=code not in _REJECTED)


def is_rejection(failure: Failure) -> bool:
    """Whether the status of a Batch stream means that this server would accept no other stream either."""
    return failure.error.code in _REJECTED
