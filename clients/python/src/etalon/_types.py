"""The arguments and results of calls."""

import enum
import math
import re
import secrets
import string
from dataclasses import KW_ONLY, dataclass
from datetime import datetime, timedelta
from typing import Any, Final, NamedTuple

from ._errors import Error


@dataclass(frozen=True)
class RoutingValue:
    """A hash in place of a sharding key. It addresses keyless records."""

    value: int


# The aliases are public, and `isinstance` would reject those of a `type` statement.
ShardingKey = int | str | bytes | RoutingValue
Data = bytes | str  # A string is encoded as UTF-8.
Row = tuple[ShardingKey, str, Data, Data]  # A sharding key, a space, a key and a value.


class SpecialTtl(enum.Enum):
    """The values of `ttl` that are not durations."""

    NO_EXPIRY = enum.auto()  # The record never expires, whatever the space's default is.
    KEEP_TTL = enum.auto()  # The record keeps its expiry. A new record gets the space's default.


NO_EXPIRY: Final = SpecialTtl.NO_EXPIRY
KEEP_TTL: Final = SpecialTtl.KEEP_TTL
Ttl = float | timedelta | SpecialTtl  # A number is in seconds.
Moment = float | datetime  # A number is in seconds since 1970.


class ReadMode(enum.Enum):
    """Which replica serves a read. Only LEADER is linearizable."""

    LEADER = 0
    NEAREST = 1
    NEAREST_FOLLOWER = 2
    BALANCED = 3
    BALANCED_FOLLOWER = 4


def millis(seconds: float) -> int:
    """Rounds up, but not for the error of a float that stands for whole milliseconds."""
    return math.ceil(seconds * 1000 - 1e-5)


@dataclass(frozen=True)
class RequestId:
    """Identifies a write across calls, so that repeating it returns the first result.

    The result is kept for `ttl` seconds, at most 600. The default is the call's timeout plus 10 seconds.

    `expires_at_millis`, in milliseconds since 1970, is when the ID can no longer repeat its write. The IDs of `new_request_id` and
    `OutcomeUnknown` have it. Any other gets an expiry at its first use, which only that process knows.

    `str` gives a text form that `parse` and the clients in other languages read.
    """

    client: int
    sequence: int
    ttl: float | None = None
    expires_at_millis: int | None = None

    def __post_init__(self) -> None:
        if not (0 < self.client < 2**64 and 0 <= self.sequence < 2**64):
            raise ValueError("a request ID needs a non-zero client and a sequence, both unsigned 64-bit numbers")
        if self.ttl is not None and not 5 < self.ttl <= 600:
            raise ValueError(f"the TTL of a request ID must be above 5 and at most 600 seconds, not {self.ttl}")
        if self.expires_at_millis is not None and not (isinstance(self.expires_at_millis, int) and 0 < self.expires_at_millis < 2**64):
            raise ValueError(f"the expiry of a request ID must be a positive 64-bit integer, not {self.expires_at_millis}")

    def __str__(self) -> str:
        return f"{self.client:016x}-{self.sequence}-{millis(self.ttl or 0)}-{self.expires_at_millis or 0}"

    @classmethod
    def parse(cls, text: str) -> RequestId:
        """Reads the text form, ignoring white space around it. Raises `ValueError` for anything else."""
        match = re.fullmatch("([0-9a-f]{16})" + 3 * "-(0|[1-9][0-9]{0,19})", text.strip(string.whitespace))
        if not match:
            raise ValueError(f"a request ID must be CLIENT-SEQUENCE-TTL-EXPIRY, as 16 lowercase hex digits and three numbers, not {text[:100]!r}")
        return request_id_of(int(match[1], 16), int(match[2]), int(match[3]), int(match[4]))

    @classmethod
    def random(cls, ttl: float | None = None) -> RequestId:
        """Returns a new, unique ID without an expiry. Prefer the client's `new_request_id`."""
        return cls(secrets.randbits(64) or 1, secrets.randbits(63), ttl)


def request_id_of(client: int, sequence: int, ttl_millis: int, expires_at_millis: int) -> RequestId:
    """Converts the protocol's fields. Unlike the constructor, it takes any TTL that a client in another language can format."""
    if ttl_millis >= 2**32:
        raise ValueError(f"the TTL of a request ID must be an unsigned 32-bit number of milliseconds, not {ttl_millis}")
    request_id = RequestId(client, sequence, None, expires_at_millis or None)
    object.__setattr__(request_id, "ttl", ttl_millis / 1000 or None)
    return request_id


@dataclass(frozen=True)
class Exists:
    """The condition that a record exists."""

    space: str
    key: Data


@dataclass(frozen=True)
class Absent:
    """The condition that a record does not exist."""

    space: str
    key: Data


@dataclass(frozen=True)
class Equals:
    """The condition that a record exists and has this value."""

    space: str
    key: Data
    value: Data


@dataclass(frozen=True)
class Put:
    """The mutation that creates or replaces a record. `ttl` and `expires_at` are those of `Client.put`."""

    space: str
    key: Data
    value: Data
    _: KW_ONLY
    ttl: Ttl | None = None
    expires_at: Moment | None = None


@dataclass(frozen=True)
class Delete:
    """The mutation that deletes a record, if it exists."""

    space: str
    key: Data


@dataclass(frozen=True)
class DeleteRange:
    """The mutation that deletes a range of keys, with the bounds of `Client.delete_range`."""

    space: str
    _: KW_ONLY
    start: Data = b""
    end: Data = b""
    prefix: Data | None = None
    all_keys: bool = False


@dataclass(frozen=True)
class DeleteAll:
    """The mutation that deletes the sharding key's records in all spaces."""


@dataclass(frozen=True)
class Increment:
    """The mutation that adds to a counter, with the arguments of `Client.increment`."""

    space: str
    key: Data
    by: int = 1
    _: KW_ONLY
    ttl: Ttl | None = None
    expires_at: Moment | None = None


@dataclass(frozen=True)
class Touch:
    """The mutation that sets a record's expiry, with the arguments of `Client.touch`."""

    space: str
    key: Data
    _: KW_ONLY
    ttl: Ttl | None = None
    expires_at: Moment | None = None


class MutateResult(NamedTuple):
    """The new value of each `Increment`, and whether the record of each `Touch` exists, in the order of the mutations."""

    counters: list[int]
    touched: list[bool]


Condition = Exists | Absent | Equals
Mutation = Put | Delete | DeleteRange | DeleteAll | Increment | Touch


@dataclass(frozen=True)
class Record:
    """A record that was read. A String sharding key is a `str` if it is valid UTF-8, and otherwise `bytes`."""

    sharding_key: ShardingKey
    space: str
    key: bytes
    value: bytes

    @property
    def expires_at(self) -> datetime | None:
        """When the record expires, in UTC, or None for never. It is not a field, so `==`, `astuple` and `asdict` leave it out."""
        return vars(self).get("_expires_at")


def with_expiry(record: Record, expires_at: datetime | None) -> Record:
    if expires_at is not None:
        vars(record)["_expires_at"] = expires_at
    return record


class Page(NamedTuple):
    """The result of `scan_page`. `next_token` is URL-safe text, or None after the last page."""

    records: list[Record]
    next_token: str | None


@dataclass(frozen=True)
class FailedPut:
    """A record of `put_many`, at a zero-based position of its input. It was not written, unless `error` is `OutcomeUnknown`."""

    position: int
    record: Row
    error: Error


@dataclass(frozen=True)
class MapResult:
    """The outcome of a map call on one bucket, which has been halved `level` times."""

    bucket: int
    level: int
    error: Error | None
    _value: Any

    @property
    def value(self) -> Any:
        """The function's result. Raises `error` if the function failed on this bucket."""
        if self.error is not None:
            raise self.error
        return self._value


class ChangeKind(enum.Enum):
    """What a `Change` did."""

    PUT = "put"
    DELETE = "delete"  # The record may not have existed.
    DELETE_RANGE = "delete_range"
    EXPIRED = "expired"  # The record has been removed, some time after it expired.


@dataclass(frozen=True, slots=True)
class Change:
    """One change of a `ChangeEvent`."""

    kind: ChangeKind
    sharding_key: ShardingKey
    space: str
    key: bytes = b""  # Empty for DELETE_RANGE.
    value: bytes = b""  # For PUT.
    expires_at: datetime | None = None  # For PUT. None means never.
    start: bytes = b""  # For DELETE_RANGE: the first key.
    end: bytes = b""  # For DELETE_RANGE: the key after the range. Empty means no bound.
    removes_keyless: RoutingValue | None = None  # The keyless record with this routing value, space and key is deleted too.


@dataclass(frozen=True, slots=True)
class ChangeEvent:
    """The selected changes of one transaction in their order, or the removal of one expired record. `time` does not order events."""

    changes: list[Change]
    time: datetime | None


@dataclass(frozen=True)
class ChangeBatch:
    """What `watch` yields. `token` resumes the watch after this batch."""

    events: list[ChangeEvent]
    token: bytes
    unavailable_shards: list[str]  # Their changes are delayed.
    dropped_spaces: list[str]  # They were dropped before the events. Only a watch of all spaces gets them.
    outage: Error | None = None  # Why the client cannot resume the stream. The batch is then empty, and the client keeps trying.
