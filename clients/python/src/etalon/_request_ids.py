"""Gives request IDs their expiry, and remembers what this process knows about each. No I/O happens here.

All of this runs on callers' threads, so it takes no lock: see _threads.py.
"""

import enum
import itertools
import math
import time
import weakref
from collections import OrderedDict
from collections.abc import Callable
from typing import NamedTuple

from ._entropy import random_uint64
from ._generated import store_pb2 as pb
from ._types import RequestId, millis, request_id_of

MAX_TTL = 600.0
MAX_ENTRIES = 1 << 15  # Of IDs with an unknown outcome, and as many recent ones.
TTL_MARGIN = 5.0  # An attempt that is sent later could arrive after its ID has expired.
_LONG_AGO_MILLIS = 1

# Client, sequence and scope. A shard keeps an ID for each sharding key, which the scope stands for.
type Key = tuple[int, int, int]


class Outcome(enum.Enum):
    """What a call has found out about its write."""

    UNKNOWN = enum.auto()
    UNKNOWN_ELSEWHERE = enum.auto()  # This call has applied nothing, but another one may have.
    SETTLED = enum.auto()  # The shard has returned the result that it remembers.
    NOT_APPLIED = enum.auto()


type _Calls = tuple[weakref.ref[Claim], ...]


class _Entry(NamedTuple):
    ttl_millis: int
    expires_at_millis: int
    expiry: float  # By the monotonic clock.
    foreign: bool = False  # Another process may have used the ID, with another expiry.
    renewed: bool = False  # A map call has outlasted the first expiry, so some buckets have forgotten the ID.
    maybe_applied: bool = False
    applied_here: bool = False  # An attempt of this process may have been applied.
    unknown: bool = False  # In addition, the last call has left its caller with a reason to repeat it.
    calls: _Calls = ()  # In progress, or interrupted before they could end.

    def reusable(self, now: float) -> bool:
        """Whether the ID gets a new expiry if it comes without one."""
        return not (self.unknown or self.calls) and now >= self.expiry - (0 if self.applied_here else TTL_MARGIN)

    def joined(self, call: weakref.ref[Claim], in_doubt: bool) -> _Entry:
        return _Entry(*self[:5], self.maybe_applied or in_doubt or bool(self.calls), self.applied_here, self.unknown, (*self.calls, call))

    def after(self, outcome: Outcome, ended: _Calls = ()) -> _Entry:
        calls = () if self.calls == ended else tuple(call for call in self.calls if call not in ended)
        if outcome is Outcome.NOT_APPLIED:
            return self._replace(calls=calls)
        applied_here = self.applied_here or outcome is not Outcome.UNKNOWN_ELSEWHERE
        return _Entry(*self[:5], maybe_applied=True, applied_here=applied_here, unknown=applied_here and outcome is not Outcome.SETTLED, calls=calls)


type _Version = tuple[_Entry, list[_Version]]


class _Cell:
    """Holds an entry, which changes in one step. Each version lists the candidates for the next one, and the first of them wins."""

    __slots__ = ("_version",)

    def __init__(self, entry: _Entry) -> None:
        self._version: _Version = (entry, [])  # The newest or an earlier one.

    def get(self) -> _Entry:
        return self._newest()[0]

    def update(self, change: Callable[[_Entry], _Entry]) -> _Entry:
        """Returns the new entry. `change` runs again if another update came between."""
        while True:
            entry, candidates = self._newest()
            version: _Version = (change(entry), [])
            candidates.append(version)
            if candidates[0] is version:
                self._version = version
                return version[0]

    def _newest(self) -> _Version:
        version = self._version
        while version[1]:
            version = version[1][0]
        return version


class RequestIds:
    """The IDs of all clients of one process. Thread-safe."""

    def __init__(self, monotonic: Callable[[], float] = time.monotonic, wall: Callable[[], float] = time.time) -> None:
        self.monotonic = monotonic
        self.wall = wall
        self._sequence = itertools.count(1)
        self._recent: OrderedDict[Key, _Cell] = OrderedDict()
        self._unsettled: OrderedDict[Key, _Cell] = OrderedDict()  # These stay known when they are no longer recent.

    def forked(self) -> RequestIds:
        """Returns the table of a child, whose relatives may send any of the IDs."""
        child = RequestIds(self.monotonic, self.wall)
        copies: dict[Key, _Cell] = {}
        for source, target in ((self._unsettled, child._unsettled), (self._recent, child._recent)):
            for key, cell in list(source.items()):
                if key not in copies:
                    entry = cell.get()
                    copies[key] = _Cell(entry.after(Outcome.UNKNOWN, entry.calls) if entry.calls else entry._replace(maybe_applied=True))
                target[key] = copies[key]
        return child

    def mint(self, ttl: float) -> RequestId:
        """Returns a new ID whose TTL starts now."""
        minted, entry = RequestId.random(ttl), self._starting_now(ttl)
        return RequestId(minted.client, minted.sequence, entry.ttl_millis / 1000, entry.expires_at_millis)

    def generate(self, scope: Callable[[], int], ttl: float) -> Claim:
        """Starts a call with a new ID. Each comes from the kernel, because a copy of this process would share any other state."""
        return Claim(self, random_uint64() or 1, next(self._sequence), scope, _Cell(self._starting_now(ttl)))

    def claim(self, given: RequestId, scope: Callable[[], int], default_ttl: float) -> Claim:
        """Starts a call with the application's ID."""
        key = (given.client, given.sequence, scope())
        if given.expires_at_millis is None:
            # A parsed ID can have any TTL.
            first = self._starting_now(min(given.ttl, MAX_TTL) if given.ttl and given.ttl > TTL_MARGIN else default_ttl, foreign=True)
        else:
            first = self._from_elsewhere(given.expires_at_millis, given.ttl, default_ttl)
        cell = self._recent.setdefault(key, self._unsettled.get(key) or _Cell(first))
        claim, joined = self._join(given, scope, cell, first)
        if given.expires_at_millis not in (None, joined.expires_at_millis):
            # Either entry may be stored last, without knowing what the calls of the other have sent.
            cell.update(lambda entry: entry.after(Outcome.NOT_APPLIED, joined.calls[-1:])._replace(applied_here=True))
            cell = _Cell(first._replace(applied_here=joined.applied_here or len(joined.calls) > 1))
            claim, _ = self._join(given, scope, cell, first)
        self.store(key, cell, unsettled=True)
        return claim

    def store(self, key: Key, cell: _Cell, unsettled: bool) -> None:
        """Only unsettled entries displace unsettled ones."""
        self._recent[key] = cell
        try:
            self._recent.move_to_end(key)
        except KeyError:  # Another thread has just displaced it.
            self._recent[key] = cell
        self._unsettled.pop(key, None)
        if unsettled:
            self._unsettled[key] = cell
        for cells in (self._recent, self._unsettled):
            while len(cells) > MAX_ENTRIES:
                cells.popitem(last=False)

    def _join(self, given: RequestId, scope: Callable[[], int], cell: _Cell, first: _Entry) -> tuple[Claim, _Entry]:
        claim = Claim(self, given.client, given.sequence, scope, cell, supplied=True)
        bare = given.expires_at_millis is None  # Otherwise any process may have used the ID.

        def join(entry: _Entry) -> _Entry:
            if entry.calls and (interrupted := tuple(call for call in entry.calls if call() is None)):
                entry = entry.after(Outcome.UNKNOWN, interrupted)
            if bare and entry.reusable(self.monotonic()):
                entry = first
            claim.chosen = bare and entry is first
            return entry.joined(weakref.ref(claim), in_doubt=not bare)

        return claim, cell.update(join)

    def _starting_now(self, ttl: float, foreign: bool = False) -> _Entry:
        ttl_millis = millis(ttl)
        return _Entry(ttl_millis, int(self.wall() * 1000) + ttl_millis, self.monotonic() + ttl, foreign)

    def _from_elsewhere(self, expires_at_millis: int, ttl: float | None, default_ttl: float) -> _Entry:
        # Shards before data format 6 know only the TTL, so attempts must end within that too.
        now, left = self.monotonic(), expires_at_millis / 1000 - self.wall()
        ttl = ttl or min(max(default_ttl, left), MAX_TTL)
        return _Entry(millis(ttl), expires_at_millis, now + min(left, ttl, MAX_TTL), maybe_applied=True)


class Claim:
    """One call's use of an ID. The call must `end` it. If an exception prevents that, the outcome is unknown."""

    __slots__ = ("__weakref__", "_cell", "_client", "_ids", "_scope", "_sequence", "_supplied", "chosen")

    def __init__(self, ids: RequestIds, client: int, sequence: int, scope: Callable[[], int], cell: _Cell, *, supplied: bool = False) -> None:
        self.chosen = True  # This call has given the ID its expiry.
        self._ids = ids
        self._client = client
        self._sequence = sequence
        self._scope = scope
        self._cell = cell
        self._supplied = supplied

    @property
    def repeat(self) -> bool:
        """Whether an earlier or concurrent call may have applied the write."""
        return self._cell.get().maybe_applied

    @property
    def foreign(self) -> bool:
        """Whether this may be a repeat of another process's call, although nothing says so."""
        return self._cell.get().foreign

    @property
    def owns_expiry(self) -> bool:
        """Whether this call chose the expiry, and no other call has used it."""
        return self.chosen and not self.repeat

    @property
    def last_send(self) -> float:
        """The monotonic time by which attempts must have ended."""
        entry = self._cell.get()
        return -math.inf if entry.renewed and not self.chosen else entry.expiry - TTL_MARGIN

    def fill(self, field: pb.RequestId) -> None:
        entry = self._cell.get()
        field.client = self._client
        field.sequence = self._sequence
        field.ttl_millis = entry.ttl_millis
        field.expires_at_millis = entry.expires_at_millis

    def request_id(self) -> RequestId:
        """Returns the ID with which the application can repeat the call."""
        entry = self._cell.get()
        return request_id_of(self._client, self._sequence, entry.ttl_millis, _LONG_AGO_MILLIS if entry.renewed else entry.expires_at_millis)

    def correct_clock(self, collection_millis: int) -> bool:
        """Counts the rest of the TTL from a shard's time. Returns false unless the call owns the expiry."""
        def corrected(entry: _Entry) -> _Entry:
            left = millis(entry.expiry - self._ids.monotonic())
            return entry._replace(expires_at_millis=max(entry.expires_at_millis, collection_millis + left))

        return self._change_expiry(corrected)

    def restart_ttl(self, partly_applied: bool) -> None:
        """Starts the TTL of a map call again, if the call owns the expiry."""
        self._change_expiry(lambda entry: entry._replace(expires_at_millis=int(self._ids.wall() * 1000) + entry.ttl_millis,
                                                         expiry=self._ids.monotonic() + entry.ttl_millis / 1000,
                                                         renewed=entry.renewed or partly_applied))

    def end(self, outcome: Outcome) -> None:
        if self._supplied:
            entry = self._cell.update(lambda entry: entry.after(outcome, (weakref.ref(self),)))
        elif outcome is Outcome.UNKNOWN:
            entry = self._cell.update(lambda entry: entry.after(outcome))
        else:
            return  # The application never sees this ID.
        # A generated ID comes back with its expiry, so it is safe to forget.
        self._ids.store((self._client, self._sequence, self._scope()), self._cell, self._supplied and (entry.unknown or bool(entry.calls)))

    def _change_expiry(self, change: Callable[[_Entry], _Entry]) -> bool:
        return self.chosen and not self._cell.update(lambda entry: entry if entry.maybe_applied else change(entry)).maybe_applied
