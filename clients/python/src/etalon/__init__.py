"""Client for Etalon, a sharded, Raft-replicated key-value store. Start with `Client` or `AsyncClient`."""

import pkgutil

from ._async_client import AsyncClient
from ._client import Client
from ._errors import (
    ConditionFailed,
    DeadlineExceeded,
    Error,
    FunctionFailed,
    FunctionLimit,
    InvalidArgument,
    KeyExists,
    KeyNotFound,
    OutcomeUnknown,
    PermissionDenied,
    TooLarge,
    Unauthenticated,
    UnknownFunction,
    UnknownSpace,
)
from ._types import (
    Absent,
    Condition,
    Delete,
    Equals,
    Exists,
    MapResult,
    Mutation,
    Put,
    ReadMode,
    Record,
    RequestId,
    RoutingValue,
    ShardingKey,
)

# Stubs that an application generated for the Router service live in `etalon.v1`, which this package must not hide.
__path__ = pkgutil.extend_path(__path__, __name__)

__all__ = [
    "Absent",
    "AsyncClient",
    "Client",
    "Condition",
    "ConditionFailed",
    "DeadlineExceeded",
    "Delete",
    "Equals",
    "Error",
    "Exists",
    "FunctionFailed",
    "FunctionLimit",
    "InvalidArgument",
    "KeyExists",
    "KeyNotFound",
    "MapResult",
    "Mutation",
    "OutcomeUnknown",
    "PermissionDenied",
    "Put",
    "ReadMode",
    "Record",
    "RequestId",
    "RoutingValue",
    "ShardingKey",
    "TooLarge",
    "Unauthenticated",
    "UnknownFunction",
    "UnknownSpace",
]
