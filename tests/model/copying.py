"""The copy of one resumable transfer (docs/internals/transfer.md, "The copy").

protocol.py treats the copy as a sequence of chunks that is complete. This model checks that it is:
with a watermark, reads that take time, forwarded writes and range deletes, lost notes and new leaders
of the source. A chunk that was sent once can be applied at any later time. The hash of the whole
sequence is left out, so that no rule can hide behind it.
"""

from collections.abc import Iterator
from typing import NamedTuple

Records = tuple[tuple[int, int], ...]  # Pairs of a key and its value; 0 is a deleted record.
RANGE = -1  # In the journal, a range delete of all keys.


class CopyRules(NamedTuple):
    """Each field is a rule that check.py disables in turn."""

    note_during_read: bool = True  # Writes above the watermark are noted while a read moves it.
    one_read_at_a_time: bool = True  # Nothing is forwarded while a read of the copy is in flight.
    nothing_above_watermark: bool = True  # Keys at or above the watermark are not forwarded.
    index_after_round: bool = True  # Only a round's last chunk advances the forwarded index.
    replay_journal: bool = True  # Writes that are not in the notes come from the journal.
    trim_acknowledged: bool = True  # The journal is trimmed only up to what the target applied.
    fence_chunks: bool = True  # The target applies chunks of one term of the source only.
    resume_after_fence: bool = True  # A new leader continues from the position after its RESUME.
    range_during_read: bool = True  # A range deleted during a read is noted up to where that ends.
    range_clipped_when_noted: bool = True  # A noted range ends at the watermark of its own time.
    range_clipped_in_journal: bool = True  # A journaled one ends at that of the start of the notes.
    range_before_keys: bool = True  # A round sends its ranges first.


class CopyBounds(NamedTuple):
    """How much may happen at most."""

    keys: int = 2
    writes: int = 2
    changes: int = 1  # Of the source's leader.
    overflows: int = 0
    ranges: bool = False  # Records are deleted by range instead of by key.


class Position(NamedTuple):
    """What the target has applied, or will have applied after a chunk."""

    term: int = 1
    number: int = 0
    watermark: int = 0
    forwarded: int = 0
    last: bool = False


class Stream(NamedTuple):
    """What the source's leader holds in memory."""

    position: Position
    noted_after: int
    notes: frozenset[int] = frozenset()
    round_keys: frozenset[int] = frozenset()
    round_up_to: int = 0
    read: Records | None = None  # What the read in flight saw at the watermark.
    noted_range: int = 0  # The end of the noted range, which starts at the first key.
    round_range: int = 0
    journal_end: int = 0  # Where the ranges of the journal are clipped.


class CopyWorld(NamedTuple):
    """Both shards and the network. The source's log index is the number of writes."""

    source: tuple[int, ...]
    target: tuple[int, ...]
    stream: Stream | None
    journal: tuple[int, ...] = ()  # The key of each write.
    trimmed: int = 0
    term: int = 1
    frozen: bool = False
    overflows: int = 0
    chunks: frozenset[tuple[Position, Records]] = frozenset()
    applied: Position = Position()


# What happens, the world after it, and whether it will happen if nothing fails any more.
Step = tuple[str, CopyWorld, bool]


def updated(values: tuple[int, ...], records: Records) -> tuple[int, ...]:
    """Returns the values with the records applied."""
    changes = dict(records)
    return tuple(changes.get(key, value) for key, value in enumerate(values))


def send(world: CopyWorld, stream: Stream, records: Records, position: Position) -> CopyWorld:
    """Cuts the next chunk, after which the target is at `position`."""
    position = position._replace(number=position.number + 1)
    return world._replace(
        stream=stream._replace(position=position), chunks=world.chunks | {(position, records)}
    )


def without_notes(world: CopyWorld, stream: Stream) -> Stream:
    """Returns the stream with notes that start now."""
    return stream._replace(notes=frozenset(), noted_range=0, noted_after=len(world.journal))


class Copying:
    """The protocol, in the form that search.py explores."""

    def __init__(self, bounds: CopyBounds, rules: CopyRules) -> None:
        """Takes the bounds of the search and the rules in force."""
        self.bounds = bounds
        self.rules = rules

    def start(self) -> CopyWorld:
        """Returns the world after OPEN and RECEIVING."""
        return CopyWorld((1,) * self.bounds.keys, (0,) * self.bounds.keys, Stream(Position(), 0))

    def steps(self, world: CopyWorld) -> Iterator[Step]:
        """Yields everything that can happen next."""
        yield from self._target_steps(world)
        if not world.frozen:
            yield from self._writes(world)
        yield from self._failures(world)
        if world.stream is None:
            yield from self._resume(world)
        elif not world.stream.position.last:
            yield from self._copy(world, world.stream)
            if world.stream.read is None or not self.rules.one_read_at_a_time:
                yield from self._forward(world, world.stream)

    def _writes(self, world: CopyWorld) -> Iterator[Step]:
        if len(world.journal) == self.bounds.writes:
            return
        for key in range(self.bounds.keys):
            stream = world.stream
            if stream and (
                key < stream.position.watermark
                or (stream.read is not None and self.rules.note_during_read)
            ):
                stream = stream._replace(notes=stream.notes | {key})
            after = world._replace(stream=stream, journal=(*world.journal, key))
            written = len(world.journal) + 2
            for value in (written,) if self.bounds.ranges else (0, written):
                source = updated(world.source, ((key, value),))
                yield f"key {key} becomes {value}", after._replace(source=source), False
        if self.bounds.ranges:
            yield "all keys are deleted", self._delete_range(world), False

    def _read_end(self, stream: Stream) -> int:
        if not self.bounds.ranges:
            return 0  # It would only multiply the states.
        reading = stream.read is not None and self.rules.range_during_read
        return stream.position.watermark + reading

    def _delete_range(self, world: CopyWorld) -> CopyWorld:
        stream = world.stream
        if stream:
            end = self._read_end(stream) if self.rules.range_clipped_when_noted else self.bounds.keys
            stream = stream._replace(noted_range=end)
        source = (0,) * self.bounds.keys
        return world._replace(source=source, stream=stream, journal=(*world.journal, RANGE))

    def _failures(self, world: CopyWorld) -> Iterator[Step]:
        if world.term <= self.bounds.changes:
            yield "a new leader", world._replace(term=world.term + 1, stream=None), False
        stream = world.stream
        if stream is None:
            return
        if (stream.notes or stream.noted_range) and world.overflows < self.bounds.overflows:
            emptied = without_notes(world, stream)._replace(journal_end=self._read_end(stream))
            after = world._replace(stream=emptied, overflows=world.overflows + 1)
            yield "the notes overflow", after, False
        known = world.applied if self.rules.trim_acknowledged else stream.position
        if known.forwarded > world.trimmed:
            yield "the journal is trimmed", world._replace(trimmed=known.forwarded), False

    def _resume(self, world: CopyWorld) -> Iterator[Step]:
        if world.applied.term == world.term or not self.rules.resume_after_fence:
            stream = Stream(world.applied._replace(term=world.term), len(world.journal))
            stream = stream._replace(journal_end=self._read_end(stream))
            yield "the leader resumes", world._replace(stream=stream), True

    def _copy(self, world: CopyWorld, stream: Stream) -> Iterator[Step]:
        key = stream.position.watermark
        if stream.read is not None:
            moved = stream.position._replace(watermark=key + 1)
            after = send(world, stream._replace(read=None), stream.read, moved)
            yield f"the read of key {key} ends", after, True
        elif key < self.bounds.keys and not stream.round_keys and not stream.round_range:
            seen = ((key, world.source[key]),) if world.source[key] else ()
            after = world._replace(stream=stream._replace(read=seen))
            yield f"a read of key {key} starts", after, True

    def _forward(self, world: CopyWorld, stream: Stream) -> Iterator[Step]:
        position = stream.position
        if stream.round_keys or stream.round_range:
            yield self._continue_round(world, stream)
        elif position.forwarded < stream.noted_after and self.rules.replay_journal:
            keys = world.journal[max(position.forwarded, world.trimmed) : stream.noted_after]
            end = stream.journal_end if self.rules.range_clipped_in_journal else position.watermark
            taken = stream._replace(round_range=end if RANGE in keys else 0, journal_end=0)
            after = self._begin_round(world, taken, frozenset(keys) - {RANGE})
            yield "the journal is read", after, True
        elif stream.notes or position.forwarded < len(world.journal):
            end = min(stream.noted_range, position.watermark)
            taken = without_notes(world, stream)._replace(round_range=end, journal_end=0)
            yield "a round starts", self._begin_round(world, taken, stream.notes), True
        elif world.frozen and position.watermark == self.bounds.keys:
            yield "the last chunk is cut", send(world, stream, (), position._replace(last=True)), True
        if position.watermark == self.bounds.keys and not world.frozen:
            yield "SENDING is applied", world._replace(frozen=True), True

    def _continue_round(self, world: CopyWorld, stream: Stream) -> Step:
        if stream.round_range and (self.rules.range_before_keys or not stream.round_keys):
            what = f"the range below key {stream.round_range}"
            records = tuple((key, 0) for key in range(stream.round_range))
            rest = stream._replace(round_range=0)
        else:
            key = min(stream.round_keys)
            what = f"key {key}"
            records = ((key, world.source[key]),)
            rest = stream._replace(round_keys=stream.round_keys - {key})
        position = stream.position
        if not (rest.round_keys or rest.round_range) or not self.rules.index_after_round:
            position = position._replace(forwarded=stream.round_up_to)
        return f"{what} is forwarded", send(world, rest, records, position), True

    def _begin_round(self, world: CopyWorld, stream: Stream, keys: frozenset[int]) -> CopyWorld:
        if self.rules.nothing_above_watermark:
            keys = frozenset(key for key in keys if key < stream.position.watermark)
        position = stream.position
        if not keys and not stream.round_range:
            position = position._replace(forwarded=stream.noted_after)
        begun = stream._replace(position=position, round_keys=keys, round_up_to=stream.noted_after)
        return world._replace(stream=begun)

    def _target_steps(self, world: CopyWorld) -> Iterator[Step]:
        applied = world.applied
        if applied.term < world.term:
            yield "RESUME is applied", world._replace(applied=applied._replace(term=world.term)), True
        for position, records in sorted(world.chunks):
            fenced = position.term != applied.term and self.rules.fence_chunks
            if position.number == applied.number + 1 and not fenced:
                after = world._replace(
                    target=updated(world.target, records),
                    applied=position._replace(term=applied.term),
                )
                yield f"chunk {position.number} of term {position.term} is applied", after, True

    def has_moved(self, world: CopyWorld) -> bool:
        """Returns whether the target is prepared."""
        return world.applied.last

    def violation(self, world: CopyWorld) -> str | None:
        """Returns what is wrong in this state."""
        if world.applied.last and world.target != world.source:
            return "the prepared copy differs from the source"
        return None

    def unsettled(self, world: CopyWorld) -> str | None:
        """Returns what is wrong if nothing else is certain to happen."""
        return None if world.applied.last else "the copy does not finish"
