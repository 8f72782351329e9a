"""One replica applies a transfer or a restore with tables (docs/internals/tables.md, "Order").

The log is committed, and staging.py checks that its files are there. Changes stay in memory, where
they hide the database, until a checkpoint writes them. Tables enter the database directly and in
the background. Every reader is compared with a store that applies each entry at once.
"""

from collections.abc import Iterator
from enum import Enum, auto
from typing import NamedTuple

from copying import Records, updated

Values = tuple[int, ...]  # By key; 0 means no record.
EMPTY: Values = (0, 0, 0)


class Kind(Enum):
    """The kinds of log entries."""

    RECEIVING = auto()
    TABLE = auto()
    FORWARDED = auto()
    LAST = auto()
    ABORT = auto()


Log = tuple[tuple[Kind, Records], ...]
RANGE_DELETION: Records = tuple(enumerate(EMPTY))
ABORTED: Log = (
    (Kind.RECEIVING, RANGE_DELETION),
    (Kind.TABLE, ((0, 3), (2, 3))),
    (Kind.ABORT, RANGE_DELETION),
)
COMPLETED: Log = (
    (Kind.RECEIVING, RANGE_DELETION),
    (Kind.TABLE, ((0, 1), (1, 1))),
    (Kind.FORWARDED, ((0, 0),)),
    (Kind.TABLE, ((2, 1),)),
    (Kind.LAST, ((1, 2),)),
)
# A restore deletes nothing, its keys have no order, and each entry without a table may be the last.
RESTORED: Log = (
    (Kind.RECEIVING, ()),
    (Kind.TABLE, ((1, 1),)),
    (Kind.LAST, ((0, 1), (1, 2))),
    (Kind.TABLE, ((0, 2), (2, 1))),
    (Kind.LAST, ()),
)


class IngestionRules(NamedTuple):
    """Each field is a rule that check.py disables in turn."""

    checkpoint_receiving: bool = True  # A table is applied once RECEIVING is in a checkpoint.
    checkpoint_restored_records: bool = True  # So must be the records of earlier restore steps.
    checkpoint_after_tables: bool = True  # A checkpoint waits for the tables that precede it.
    last_chunk_waits: bool = True  # The last chunk waits until the tables are ingested.
    snapshot_waits: bool = True  # So does a record snapshot.
    replay_ingests: bool = True  # A replay ingests its tables again.
    checksum_skips_copies: bool = True  # Checksums leave out incomplete copies.
    number_tables: bool = True  # Tables get a sequence number while an older snapshot is open.


class IngestionBounds(NamedTuple):
    """How much may happen at most. Checkpoints are not limited."""

    aborts: int = 1  # Transfers of the bucket before the one that completes.
    restarts: int = 2  # From the replica's own disk or from a snapshot.
    restore: bool = False  # The log holds a restore instead of transfers.


class Store(NamedTuple):
    """The changes in memory are those of the entries after `durable`, up to `applied`."""

    database: Values = EMPTY
    durable: int = 0
    applied: int = 0
    writing: int = 0  # The index of the checkpoint in progress.
    queue: tuple[int, ...] = ()  # The indexes of the tables to ingest.
    old_snapshot: Values | None = EMPTY  # What a snapshot from before RECEIVING reads, while open.
    replay_up_to: int = 0
    restarts: int = 0


# What happens, the state after it, and whether it will happen if nothing fails any more.
Step = tuple[str, Store, bool]


class Ingestion:
    """The protocol, in the form that search.py explores. Log indexes start at 1."""

    def __init__(self, bounds: IngestionBounds, rules: IngestionRules) -> None:
        """Takes the bounds of the search and the rules in force."""
        self.bounds = bounds
        self.rules = rules
        self.log = RESTORED if bounds.restore else ABORTED * bounds.aborts + COMPLETED
        self.expected = [EMPTY]  # By applied index.
        for _, records in self.log:
            self.expected.append(updated(self.expected[-1], records))

    def start(self) -> Store:
        """Returns the store before the first transfer."""
        return Store()

    def steps(self, store: Store) -> Iterator[Step]:
        """Yields everything that can happen next."""
        if store.applied < len(self.log):
            yield from self._apply(store)
        if store.queue:
            yield f"the table of entry {store.queue[0]} is ingested", self._ingest(store), True
        yield from self._checkpoint(store)
        if store.restarts < self.bounds.restarts:
            yield from self._restarts(store)

    def _read(self, store: Store, up_to: int) -> Values:
        values = store.database
        for kind, records in self.log[store.durable : up_to]:
            if kind != Kind.TABLE:
                values = updated(values, records)
        return values

    def _apply(self, store: Store) -> Iterator[Step]:
        kind, _ = self.log[store.applied]
        after = store._replace(applied=store.applied + 1)
        if kind == Kind.LAST and store.queue and self.rules.last_chunk_waits:
            return
        if kind == Kind.TABLE:
            in_memory = [each for each, _ in self.log[store.durable : store.applied]]
            if Kind.RECEIVING in in_memory and self.rules.checkpoint_receiving:
                return
            if Kind.LAST in in_memory and self.rules.checkpoint_restored_records:
                return
            if after.applied > store.replay_up_to or self.rules.replay_ingests:
                after = after._replace(queue=(*store.queue, after.applied))
        yield f"entry {after.applied} ({kind.name}) is applied", after, True

    def _ingest(self, store: Store) -> Store:
        _, records = self.log[store.queue[0] - 1]
        if store.old_snapshot is not None and not self.rules.number_tables:
            store = store._replace(old_snapshot=updated(store.old_snapshot, records))
        return store._replace(database=updated(store.database, records), queue=store.queue[1:])

    def _checkpoint(self, store: Store) -> Iterator[Step]:
        index = store.writing
        if not index:
            if store.durable < store.applied:
                yield "a checkpoint starts", store._replace(writing=store.applied), True
        elif all(table > index for table in store.queue) or not self.rules.checkpoint_after_tables:
            after = store._replace(database=self._read(store, index), durable=index, writing=0)
            yield "the checkpoint completes", after, True

    def _restarts(self, store: Store) -> Iterator[Step]:
        fresh = Store(old_snapshot=None, replay_up_to=store.applied, restarts=store.restarts + 1)
        # A file snapshot gives its receiver the same state as a crash.
        crashed = fresh._replace(database=store.database, durable=store.durable, applied=store.durable)
        yield "the replica crashes", crashed, False
        if not store.queue or not self.rules.snapshot_waits:
            records = self._read(store, store.applied)
            copy = fresh._replace(database=records, durable=store.applied, applied=store.applied)
            yield "another replica continues from a record snapshot", copy, False

    def has_moved(self, store: Store) -> bool:
        """Returns whether the copy is prepared."""
        return store.applied == len(self.log)

    def violation(self, store: Store) -> str | None:
        """Returns what is wrong in this state."""
        if store.old_snapshot not in (None, EMPTY):
            return "a snapshot from before RECEIVING sees new records"
        if self._read(store, store.applied) == self.expected[store.applied]:
            return None
        if self.has_moved(store):
            return "the prepared copy differs from the source"
        if store.applied == 0 or self.log[store.applied - 1][0] == Kind.ABORT:
            return "the store has records of a bucket that it does not hold"
        return None if self.rules.checksum_skips_copies else "the checksums of replicas differ"

    def unsettled(self, store: Store) -> str | None:
        """Returns what is wrong if nothing else is certain to happen."""
        return None if store.durable == len(self.log) else "the copy does not become durable"
