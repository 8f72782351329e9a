"""The chain of seals in an archive of changes, and its retention (docs/internals/archive.md).

One counter stands for all journals, and each seal has one segment. A later read may end
before an earlier one, because a shard may be unreadable. Two archivers may pause between any two
steps. A write that fails, or whose archiver is killed, may still arrive at any later time.

A listing is not atomic: it may or may not show an object that is written or deleted while it runs.
One observer stands for every listing that confirms a cursor or lets a restore point return, because
one wrong confirmation is enough to lose events. It confirms at once, which is the worst case.
"""

from collections.abc import Iterable, Iterator
from enum import IntEnum
from itertools import combinations, pairwise
from typing import NamedTuple


class SealRules(NamedTuple):
    """Each field is a rule that check.py disables in turn."""

    list_before_seal: bool = True  # An archiver continues only the head.
    discard_on_adoption: bool = True  # It drops what it has read from another position.
    settle_by_successor: bool = True  # Only the predecessor of the head is confirmed.
    settle_alone: bool = True  # That seal must be the only one with its number.
    successor_before_listing: bool = True  # The head was known before the listing began.
    keep_from_settled: bool = True  # The first seal that a deletion keeps is settled.
    keep_for_rivals: bool = True  # No deleted seal ends after the start of that one.
    seals_before_segments: bool = True  # A deletion removes the seals first.
    honor_use_tag: bool = True  # A base that a restore has tagged keeps its changes.
    fail_on_missing_segment: bool = True  # A restore never skips a segment.


class SealBounds(NamedTuple):
    """How much may happen at most, and who takes part."""

    seals: int = 4  # Attempts to write one, after the first.
    events: int = 1
    failures: int = 0  # Kills and failed writes.
    stale_heads: bool = True  # An archiver's listing may miss the newest seals.
    forked: bool = False  # One archiver has written the next seal, and the other is writing its own.
    observer: bool = False
    deletion: bool = False
    base_expired: bool = False  # The only base precedes the first event.
    restore: bool = False


class Seal(NamedTuple):
    """It has the events after `start`, up to `end`. The greatest seal is the head."""

    number: int
    id: float
    previous: float
    start: int
    end: int


class Archiver(NamedTuple):
    """What one process remembers."""

    last: Seal
    read: tuple[int, ...] = ()  # The start and the end of its uploaded segment.
    writing: tuple[Seal, ...] = ()


class Phase(IntEnum):
    """The progress of the deletion or the restore."""

    WAITING = 0
    PREPARED = 1  # The deletion has read the tags, or the restore has chosen its segments.
    RUNNING = 2  # The deletion has its limit, or the restore has written its tag.
    LOADED = 3
    FAILED = 4


class Deletion(NamedTuple):
    """It removes everything below `limit`."""

    phase: Phase = Phase.WAITING
    keeps_base: bool = False
    limit: int = 0
    seals: tuple[Seal, ...] = ()  # Those that it has yet to remove.


class Restore(NamedTuple):
    """A restore of the latest state."""

    phase: Phase = Phase.WAITING
    unread: tuple[Seal, ...] = ()
    protected: bool = False  # Its tag preceded the deletion's reading of the tags.
    skipped: bool = False


FIRST = Seal(0, 0, 0, 0, 0)
BASE_CUT = 0


class Archive(NamedTuple):
    """The store, the shards and the processes. Archivers are interchangeable, so they are sorted."""

    seals: frozenset[Seal] = frozenset({FIRST})
    late: frozenset[Seal] = frozenset()  # Failed writes that may still arrive.
    segments_from: int = 0  # Those of lower numbers are deleted.
    confirmed: int = 0
    attempts: int = 0
    failures: int = 0
    archivers: tuple[Archiver, ...] = (Archiver(FIRST),) * 2
    listing: frozenset[Seal] = frozenset()  # What existed when the observer's listing began.
    deletion: Deletion = Deletion()
    restore: Restore = Restore()


Step = tuple[str, Archive]


def predecessor(seal: Seal, seals: Iterable[Seal]) -> Seal | None:
    """Returns the seal that `seal` continues, if it is among `seals`."""
    wanted = (seal.number - 1, seal.previous)
    return next((each for each in seals if each[:2] == wanted), None)


def chain(seals: frozenset[Seal]) -> list[Seal]:
    """Returns what a reader finds from the head, the oldest first."""
    found = [max(seals)]
    while earlier := predecessor(found[-1], seals):
        found.append(earlier)
    return found[::-1]


def new_ids(archive: Archive, number: int) -> list[float]:
    """Returns one ID for each rank among the seals with this number."""
    writing = (seal for each in archive.archivers for seal in each.writing)
    ids = sorted(each.id for each in (*archive.seals, *archive.late, *writing) if each.number == number)
    return [(low + high) / 2 for low, high in zip([0, *ids], [*ids, 16])]


def name(seal: Seal) -> str:
    """Describes a seal in a counterexample."""
    return f"{seal.number}/{seal.id:g} (after {seal.previous:g}, events {seal.start}..{seal.end})"


class Seals:
    """The protocol, in the form that search.py explores."""

    def __init__(self, bounds: SealBounds, rules: SealRules) -> None:
        """Takes the bounds of the search and the rules in force."""
        self.bounds = bounds
        self.rules = rules

    def start(self) -> Archive:
        """Returns an archive with the first seal of a window."""
        archive = Archive()
        if self.bounds.forked:
            written, twin = Seal(1, 4, 0, 0, 0), Seal(1, 8, 0, 0, 1)
            archive = Archive(frozenset({FIRST, written}), archivers=(Archiver(FIRST, writing=(twin,)), Archiver(written)))
        if not self.bounds.restore:
            archive = archive._replace(deletion=Deletion(Phase.PREPARED, not self.bounds.base_expired))
        return archive

    def steps(self, archive: Archive) -> Iterator[tuple[str, Archive, bool]]:
        """Yields everything that can happen next. No step is promised."""
        for seal in archive.late:
            after = archive._replace(seals=archive.seals | {seal}, late=archive.late - {seal})
            yield f"the failed write of {name(seal)} arrives", after, False
        for own, other in (archive.archivers, archive.archivers[::-1]):
            for what, changed, after in self._archive(archive, own):
                yield f"an archiver {what}", after._replace(archivers=tuple(sorted((changed, other)))), False
        for present, act in ((self.bounds.observer, self._observe), (self.bounds.deletion, self._delete),
                             (self.bounds.restore, self._restore)):
            for what, after in act(archive) if present else ():
                yield what, after, False

    def _archive(self, archive: Archive, own: Archiver) -> Iterator[tuple[str, Archiver, Archive]]:
        head = max(archive.seals)
        for seal in own.writing:
            yield f"writes {name(seal)}", Archiver(seal), archive._replace(seals=archive.seals | {seal})
            if archive.failures < self.bounds.failures:
                after = archive._replace(late=archive.late | {seal}, failures=archive.failures + 1)
                yield f"fails or is killed as it writes {name(seal)}", Archiver(own.last), after
        if own.writing or archive.attempts == self.bounds.seals:
            return
        # A restart adopts a head too. A listing that misses newer seals can show any of these as the head.
        for seal in archive.seals if self.bounds.stale_heads else (head,):
            if seal > own.last:
                yield f"adopts {name(seal)}", Archiver(seal, () if self.rules.discard_on_adoption else own.read), archive
        if not own.read:
            for end in range(own.last.end, self.bounds.events + 1):
                yield f"reads and uploads the events {own.last.end}..{end}", own._replace(read=(own.last.end, end)), archive
        elif head == own.last or not self.rules.list_before_seal:
            number = own.last.number + 1
            for new_id in new_ids(archive, number):
                writing = Archiver(own.last, writing=(Seal(number, new_id, own.last.id, *own.read),))
                yield f"lists, and will continue {name(own.last)}", writing, archive._replace(attempts=archive.attempts + 1)

    def _observe(self, archive: Archive) -> Iterator[Step]:
        if not archive.listing:
            if any(each.end > archive.confirmed for each in archive.seals):
                yield "a listing begins", archive._replace(listing=archive.seals)
            return
        uncertain = sorted(archive.listing ^ archive.seals)
        for count in range(len(uncertain) + 1):
            for extra in combinations(uncertain, count):
                settled = self._settled((archive.listing & archive.seals).union(extra), archive.listing)
                if settled and settled.end > archive.confirmed:
                    after = archive._replace(listing=frozenset(), confirmed=settled.end)
                    yield f"the listing ends, and {name(settled)} is confirmed", after

    def _settled(self, shown: frozenset[Seal], known: frozenset[Seal]) -> Seal | None:
        head = max(shown, default=None)
        if not head or (self.rules.successor_before_listing and head not in known):
            return None
        seal = predecessor(head, shown) if self.rules.settle_by_successor else head
        if seal and self.rules.settle_alone and sum(each.number == seal.number for each in shown) > 1:
            return None
        return seal

    def _limit(self, archive: Archive) -> int:
        seals = chain(archive.seals)
        needed = next((each for each in seals if each.end > BASE_CUT and archive.deletion.keeps_base), seals[-1])
        for first in reversed(seals[:seals.index(needed) + 1]):
            settled = first != seals[-1] and sum(each.number == first.number for each in archive.seals) == 1
            harmless = all(each.end <= first.start for each in archive.seals if each.number < first.number)
            if (settled or not self.rules.keep_from_settled) and (harmless or not self.rules.keep_for_rivals):
                return first.number
        return 0

    def _delete(self, archive: Archive) -> Iterator[Step]:
        deletion = archive.deletion
        if deletion.phase == Phase.WAITING:
            tagged = archive.restore.phase == Phase.RUNNING and self.rules.honor_use_tag
            deletion = Deletion(Phase.PREPARED, tagged or not self.bounds.base_expired)
            yield "a deletion reads the tags", archive._replace(deletion=deletion)
        elif deletion.phase == Phase.PREPARED:
            limit = self._limit(archive)
            if doomed := tuple(sorted(each for each in archive.seals if each.number < limit)):
                deletion = Deletion(Phase.RUNNING, limit=limit, seals=doomed)
                yield f"the deletion lists, and keeps the numbers from {limit}", archive._replace(deletion=deletion)
        else:
            for seal in deletion.seals[:1]:
                after = archive._replace(seals=archive.seals - {seal}, deletion=deletion._replace(seals=deletion.seals[1:]))
                yield f"the deletion removes {name(seal)}", after
            if archive.segments_from < deletion.limit and not (deletion.seals and self.rules.seals_before_segments):
                yield "the deletion removes the segments", archive._replace(segments_from=deletion.limit)

    def _restore(self, archive: Archive) -> Iterator[Step]:
        restore = archive.restore
        if restore.phase == Phase.WAITING:
            seals = chain(archive.seals)
            if seals[0].start <= BASE_CUT < seals[-1].end:
                restore = Restore(Phase.PREPARED, tuple(each for each in seals if each.end > BASE_CUT))
                yield f"a restore chooses {name(seals[-1])}", archive._replace(restore=restore)
        elif restore.phase == Phase.PREPARED:
            restore = restore._replace(phase=Phase.RUNNING, protected=archive.deletion.phase == Phase.WAITING)
            yield "the restore writes its tag", archive._replace(restore=restore)
        elif restore.phase == Phase.RUNNING and not restore.unread:
            yield "the restore loads", archive._replace(restore=restore._replace(phase=Phase.LOADED))
        elif restore.phase == Phase.RUNNING:
            missing = restore.unread[0].number < archive.segments_from
            phase = Phase.FAILED if missing and self.rules.fail_on_missing_segment else Phase.RUNNING
            after = restore._replace(phase=phase, unread=restore.unread[1:], skipped=restore.skipped or missing)
            yield f"the restore reads the segment of {name(restore.unread[0])}", archive._replace(restore=after)

    def has_moved(self, archive: Archive) -> bool:
        """Returns whether everyone who takes part has achieved something."""
        return ((archive.confirmed > 0 or not self.bounds.observer)
                and (archive.segments_from > 0 or not self.bounds.deletion)
                and (archive.restore.phase == Phase.LOADED or not self.bounds.restore))

    def violation(self, archive: Archive) -> str | None:
        """Returns what is wrong in this state."""
        seals = chain(archive.seals)
        if any(earlier.end != later.start for earlier, later in pairwise(seals)):
            return "the chain skips or repeats an event"
        if seals[-1].end < archive.confirmed:
            return "a confirmed cursor or a returned point is beyond the chain"
        if not self.bounds.base_expired and seals[0].start > BASE_CUT:
            return "a kept base has lost its changes"
        if any(each.number < archive.segments_from and each.start < each.end for each in seals):
            return "the chain offers a deleted segment"
        if archive.restore.phase == Phase.LOADED and archive.restore.skipped:
            return "a restore loads without a segment"
        if archive.restore.phase == Phase.FAILED and archive.restore.protected:
            return "a restore fails although its tag came first"
        return None

    def unsettled(self, _: Archive) -> None:
        """Leaves progress to the simulator."""
