"""The file of one table chunk in the target's Raft group (docs/internals/tables.md).

The log has one position, which holds the chunk's entry or nothing. Replicas copy the file, append
the entry, cover it with a checkpoint and remove the file. Until that checkpoint, a restart needs
the file; ingestion.py models the apply. The leader does not wait for its followers before it
proposes, and files expire at any time, because safety must not depend on either delay.
"""

from collections.abc import Iterator
from enum import IntEnum
from typing import NamedTuple


class StagingRules(NamedTuple):
    """Each field is a rule that check.py disables in turn."""

    verify_download: bool = True  # A copy with a wrong checksum is discarded.
    sync_file: bool = True  # A replica holds a file only once it is durable.
    propose_with_file: bool = True  # The leader proposes only while it holds the file.
    append_with_file: bool = True  # A follower appends only while it holds the file.
    pull_after_drop: bool = True  # A follower that drops an append copies the file from its leader.
    keep_until_checkpoint: bool = True  # A logged file stays until a checkpoint covers its entry.
    expire_unlogged: bool = True  # A file that no entry names is removed.
    snapshot_fallback: bool = True  # A follower that cannot get the file gets a snapshot.


class StagingBounds(NamedTuple):
    """How much may happen at most. Crashes are not limited."""

    replicas: int = 3
    changes: int = 2  # Of the leader.


class File(IntEnum):
    """The state of a replica's copy."""

    ABSENT = 0
    DAMAGED = 1
    UNSYNCED = 2
    DURABLE = 3


class Replica(NamedTuple):
    """One replica's disk."""

    file: File = File.ABSENT
    logged: bool = False
    covered: bool = False  # Its checkpoint includes the entry.


class Group(NamedTuple):
    """The leader comes first. Followers are interchangeable, so they are sorted."""

    replicas: tuple[Replica, ...]
    offered: bool = True  # The source has the table, and repeats the chunk.
    committed: bool = False
    withheld: bool = False  # The leader treats the entry as trimmed.
    changes: int = 0

    def updated(self, number: int, replica: Replica) -> Group:
        """Returns the group with one replica replaced."""
        replicas = list(self.replicas)
        replicas[number] = replica
        leader, *followers = replicas
        return self._replace(replicas=(leader, *sorted(followers)))


# What happens, the state after it, and whether it will happen if nothing fails any more.
Step = tuple[str, Group, bool]
ReplicaStep = tuple[str, Replica, bool]


class Staging:
    """The protocol, in the form that search.py explores."""

    def __init__(self, bounds: StagingBounds, rules: StagingRules) -> None:
        """Takes the bounds of the search and the rules in force."""
        self.bounds = bounds
        self.rules = rules

    def start(self) -> Group:
        """Returns the group after the source has built the table."""
        return Group((Replica(),) * self.bounds.replicas)

    def steps(self, group: Group) -> Iterator[Step]:
        """Yields everything that can happen next."""
        yield from self._group_steps(group)
        for number, replica in enumerate(group.replicas):
            name, act = ("a follower", self._follow) if number else ("the leader", self._lead)
            for what, after, certain in (*act(group, replica), *self._disk_steps(group, replica)):
                yield f"{name} {what}", group.updated(number, after), certain

    def _group_steps(self, group: Group) -> Iterator[Step]:
        leader = group.replicas[0]
        majority = 2 * sum(each.logged for each in group.replicas) > self.bounds.replicas
        if leader.logged and majority and not group.committed:
            yield "the entry is committed", group._replace(committed=True), True
        if group.offered:
            yield "the source frees the table", group._replace(offered=False), group.committed
        waiting = any(not each.logged and not each.file for each in group.replicas)
        unavailable = waiting and leader.covered and not leader.file
        if unavailable and not group.withheld and self.rules.snapshot_fallback:
            yield "a follower reports the file as unavailable", group._replace(withheld=True), True
        if group.changes == self.bounds.changes:
            return
        for number, candidate in enumerate(group.replicas):
            if candidate.logged or not group.committed:
                after = group._replace(withheld=False, changes=group.changes + 1)
                yield "a new leader", after.updated(number, leader).updated(0, candidate), False

    def _download(self, replica: Replica) -> Iterator[ReplicaStep]:
        if replica.file:
            return
        file = File.DURABLE if self.rules.sync_file else File.UNSYNCED
        yield "copies the file", replica._replace(file=file), True
        if not self.rules.verify_download:
            yield "receives a damaged file", replica._replace(file=File.DAMAGED), False

    def _lead(self, group: Group, leader: Replica) -> Iterator[ReplicaStep]:
        if group.offered and not leader.logged:
            yield from self._download(leader)
            if leader.file or not self.rules.propose_with_file:
                yield "proposes the chunk", leader._replace(logged=True), True

    def _follow(self, group: Group, follower: Replica) -> Iterator[ReplicaStep]:
        leader = group.replicas[0]
        if follower.logged:
            if not leader.logged:
                yield "truncates its log", follower._replace(logged=False), True
            return
        if leader.file and (self.rules.pull_after_drop if leader.logged else group.offered):
            yield from self._download(follower)
        if group.withheld:
            yield "installs a snapshot", follower._replace(logged=True, covered=True), True
        elif leader.logged and (follower.file or not self.rules.append_with_file):
            yield "appends the entry", follower._replace(logged=True), True

    def _disk_steps(self, group: Group, replica: Replica) -> Iterator[ReplicaStep]:
        if group.committed and replica.logged and not replica.covered:
            yield "applies the entry and takes a checkpoint", replica._replace(covered=True), True
        if not replica.file:
            return
        removed = replica._replace(file=File.ABSENT)
        if replica.file == File.UNSYNCED:
            yield "crashes", removed, False
        if not replica.logged:
            if self.rules.expire_unlogged:
                idle = not group.offered and not group.replicas[0].logged
                yield "removes the unlogged file", removed, idle
        elif replica.covered or (group.committed and not self.rules.keep_until_checkpoint):
            # The budget can force this while another member needs the file.
            yield "removes the file", removed, all(each.logged for each in group.replicas)

    def has_moved(self, group: Group) -> bool:
        """Returns whether every replica has the records."""
        return all(each.covered for each in group.replicas)

    def violation(self, group: Group) -> str | None:
        """Returns what is wrong in this state."""
        for each in group.replicas:
            usable = each.file in (File.UNSYNCED, File.DURABLE)
            if group.committed and each.logged and not each.covered and not usable:
                return "a replica cannot apply a committed entry"
        return None

    def unsettled(self, group: Group) -> str | None:
        """Returns what is wrong if nothing else is certain to happen."""
        if (group.offered or group.replicas[0].logged) and not self.has_moved(group):
            return "a replica never gets the records"
        return "a file is never removed" if any(each.file for each in group.replicas) else None
