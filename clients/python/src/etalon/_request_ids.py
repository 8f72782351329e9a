"""Gives request IDs their expiry, and remembers what this process knows about each. No I/O happens here."""

import enum
import itertools
import math
import threading
import time
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import TypeAlias

from ._entropy import random_uint64
from ._generated import store_pb2 as pb
from ._types import RequestId, millis, request_id_of

MAX_TTL = 600.0
MAX_ENTRIES = 1 << 15  # Of IDs with an unknown outcome, and as many others.
TTL_MARGIN = 5.0  # An attempt that is sent later could arrive after its ID has expired.
_LONG_AGO_MILLIS = 1

# Client, sequence and scope. A shard keeps an ID for each sharding key, which the scope stands for.
Key: TypeAlias = tuple[int, int, int]


class Outcome(enum.Enum):
    """What a call has found out about its write."""

    UNKNOWN = enum.auto()
    UNKNOWN_ELSEWHERE = enum.auto()  # This call has applied nothing, but another one may have.
    SETTLED = enum.auto()  # The shard has returned the result that it remembers.
    NOT_APPLIED = enum.auto()


@dataclass(slots=True)
class _Entry:
    ttl_millis: int
    expires_at_millis: int
    expiry: float  # By the monotonic clock.
    foreign: bool = False  # Another process may have used the ID, with another expiry.
    maybe_applied: bool = False
    applied_here: bool = False  # An attempt of this process may have been applied.
    unknown: bool = False  # In addition, the last call has left its caller with a reason to repeat it.
    renewed: bool = False  # A map call has outlasted the first expiry, so some buckets have forgotten the ID.
    calls: int = 0  # In progress.

    def reusable(self, now: float) -> bool:
        """Whether the ID gets a new expiry if it comes without one."""
        return not (self.unknown or self.calls) and now >= self.expiry - (0 if self.applied_here else TTL_MARGIN)


class RequestIds:
    """The IDs of all clients of one process. Thread-safe."""

    def __init__(self, monotonic: Callable[[], float] = time.monotonic, wall: Callable[[], float] = time.time) -> None:
        self.monotonic = monotonic
        self.wall = wall
        self.lock = threading.RLock()  # The collector may end an abandoned map call on a thread that holds it.
        self._sequence = itertools.count(1)
        self._unsettled: OrderedDict[Key, _Entry] = OrderedDict()
        self._others: OrderedDict[Key, _Entry] = OrderedDict()

    def forked(self) -> "RequestIds":
        """Returns the table of a child, whose relatives may send any of the IDs. It takes no lock, which a lost thread may hold."""
        child = RequestIds(self.monotonic, self.wall)
        for source, target in ((self._unsettled, child._unsettled), (self._others, child._others)):
            for key, entry in list(source.items()):
                running = entry.calls > 0
                target[key] = replace(entry, maybe_applied=True, applied_here=entry.applied_here or running, unknown=entry.unknown or running, calls=0)
        return child

    def mint(self, ttl: float) -> RequestId:
        """Returns a new ID whose TTL starts now."""
        minted, entry = RequestId.random(ttl), self._starting_now(ttl)
        return RequestId(minted.client, minted.sequence, entry.ttl_millis / 1000, entry.expires_at_millis)

    def generate(self, scope: Callable[[], int], ttl: float) -> "Claim":
        """Starts a call with a new ID. Each comes from the kernel, because a copy of this process would share any other state."""
        return Claim(self, random_uint64() or 1, next(self._sequence), scope, self._starting_now(ttl))

    def claim(self, given: RequestId, scope: Callable[[], int], default_ttl: float) -> "Claim":
        """Starts a call with the application's ID."""
        key = (given.client, given.sequence, scope())
        with self.lock:
            entry = self._unsettled.get(key) or self._others.get(key)
            chosen = False
            if given.expires_at_millis is not None:
                if entry is None or entry.expires_at_millis != given.expires_at_millis:
                    replaced, entry = entry, self._from_elsewhere(given.expires_at_millis, given.ttl, default_ttl)
                    if replaced is not None:
                        # Either entry may be stored last, without knowing what the calls of the other have sent.
                        entry.applied_here = replaced.applied_here or replaced.calls > 0
                        replaced.maybe_applied = replaced.applied_here = True
                entry.maybe_applied = True  # Any process may have used the ID.
            elif entry is None or entry.reusable(self.monotonic()):
                # A parsed ID can have any TTL.
                entry = self._starting_now(min(given.ttl, MAX_TTL) if given.ttl and given.ttl > TTL_MARGIN else default_ttl)
                chosen = entry.foreign = True
            entry.maybe_applied |= entry.calls > 0
            entry.calls += 1
            self.store(key, entry, unsettled=True)
            return Claim(self, given.client, given.sequence, scope, entry, supplied=True, chosen=chosen)

    def store(self, key: Key, entry: _Entry, unsettled: bool = False) -> None:
        """Only unsettled entries displace unsettled ones. The caller holds the lock."""
        self._unsettled.pop(key, None)
        self._others.pop(key, None)
        entries = self._unsettled if unsettled else self._others
        entries[key] = entry
        if len(entries) > MAX_ENTRIES:
            entries.popitem(last=False)

    def _starting_now(self, ttl: float) -> _Entry:
        ttl_millis = millis(ttl)
        return _Entry(ttl_millis, int(self.wall() * 1000) + ttl_millis, self.monotonic() + ttl)

    def _from_elsewhere(self, expires_at_millis: int, ttl: float | None, default_ttl: float) -> _Entry:
        # Shards before data format 6 know only the TTL, so attempts must end within that too.
        now, left = self.monotonic(), expires_at_millis / 1000 - self.wall()
        ttl = ttl or min(max(default_ttl, left), MAX_TTL)
        return _Entry(millis(ttl), expires_at_millis, now + min(left, ttl, MAX_TTL))


class Claim:
    """One call's use of an ID. The call must `end` it."""

    __slots__ = ("_chosen", "_client", "_entry", "_ids", "_scope", "_sequence", "_supplied")

    def __init__(self, ids: RequestIds, client: int, sequence: int, scope: Callable[[], int], entry: _Entry, *,
                 supplied: bool = False, chosen: bool = True) -> None:
        self._ids = ids
        self._client = client
        self._sequence = sequence
        self._scope = scope
        self._entry = entry
        self._supplied = supplied
        self._chosen = chosen

    @property
    def repeat(self) -> bool:
        """Whether an earlier or concurrent call may have applied the write."""
        return self._entry.maybe_applied

    @property
    def foreign(self) -> bool:
        """Whether this may be a repeat of another process's call, although nothing says so."""
        return self._entry.foreign

    @property
    def owns_expiry(self) -> bool:
        """Whether this call chose the expiry, and no other call has used it."""
        return self._chosen and not self.repeat

    @property
    def last_send(self) -> float:
        """The monotonic time by which attempts must have ended."""
        return -math.inf if self._entry.renewed and not self._chosen else self._entry.expiry - TTL_MARGIN

    def fill(self, field: pb.RequestId) -> None:
        field.client = self._client
        field.sequence = self._sequence
        field.ttl_millis = self._entry.ttl_millis
        field.expires_at_millis = self._entry.expires_at_millis

    def request_id(self) -> RequestId:
        """Returns the ID with which the application can repeat the call."""
        entry = self._entry
        return request_id_of(self._client, self._sequence, entry.ttl_millis, _LONG_AGO_MILLIS if entry.renewed else entry.expires_at_millis)

    def correct_clock(self, collection_millis: int) -> bool:
        """Counts the rest of the TTL from a shard's time. Returns false unless the call owns the expiry."""
        with self._ids.lock:
            if self.owns_expiry:
                left = millis(self._entry.expiry - self._ids.monotonic())
                self._entry.expires_at_millis = max(self._entry.expires_at_millis, collection_millis + left)
            return self.owns_expiry

    def restart_ttl(self, partly_applied: bool) -> None:
        """Starts the TTL of a map call again, if the call owns the expiry."""
        with self._ids.lock:
            if self.owns_expiry:
                entry = self._entry
                entry.expires_at_millis = int(self._ids.wall() * 1000) + entry.ttl_millis
                entry.expiry = self._ids.monotonic() + entry.ttl_millis / 1000
                entry.renewed |= partly_applied

    def end(self, outcome: Outcome) -> None:
        if not self._supplied and outcome is not Outcome.UNKNOWN:
            return  # The application never sees this ID.
        with self._ids.lock:
            entry = self._entry
            if self._supplied:
                entry.calls -= 1
            if outcome is not Outcome.NOT_APPLIED:
                entry.maybe_applied = True
                entry.applied_here |= outcome is not Outcome.UNKNOWN_ELSEWHERE
                entry.unknown = entry.applied_here and outcome is not Outcome.SETTLED
            # A generated ID comes back with its expiry, so it is safe to forget.
            self._ids.store((self._client, self._sequence, self._scope()), entry, self._supplied and (entry.unknown or entry.calls > 0))
