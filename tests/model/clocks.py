"""One request ID while the collection time jumps ahead and goes back (docs/internals/time.md).

Clocks may show anything, so the time jumps and returns to any value. Every attempt that the client
has sent can arrive at any later moment, any number of times. The bucket may move to a second
shard, whose time has a history of its own.
"""

from collections.abc import Iterator
from typing import NamedTuple

AHEAD = 2  # An expiry may be this far ahead of the time.


class ClockRules(NamedTuple):
    """Each field is a rule that check.py disables in turn."""

    keep_until_expiry: bool = True  # An ID is kept until the time is certain to have reached its expiry.
    fence_on_undo: bool = True  # Undoing a jump fences the expiries that were judged during it.
    fence_on_command: bool = True  # The command fences all expiries that were ever judged.
    note_rejected: bool = True  # The expiry of a rejected attempt counts as judged.
    new_era: bool = True  # Each fence begins an era.
    remember_fenced: bool = True  # Fenced expiries stay noted, because a fence that is passed is dropped.
    undo_only_jumps: bool = True  # The clocks alone do not set the time below its confirmed part.
    move_time: bool = True  # The target of a move takes the source's time.
    move_expiries: bool = True  # It notes the source's expiries.
    move_to_newest_jump: bool = True  # It notes them with its newest jump.
    move_fence: bool = True  # It takes the source's fence and era.


class ClockBounds(NamedTuple):
    """How much may happen at most."""

    last_time: int = 3
    jumps: int = 1
    returns: int = 2  # How often the time goes back.
    moves: int = 0


class Jump(NamedTuple):
    """An unconfirmed part of the time."""

    size: int
    expiries: frozenset[int] = frozenset()


class Shard(NamedTuple):
    """The replicated state of one shard."""

    time: int = 0
    jumps: tuple[Jump, ...] = ()
    expiries: frozenset[int] = frozenset()  # Those that depend on no jump.
    fence: frozenset[int] = frozenset()
    era: int = 0
    life: int = 0  # The log time for which it still keeps the ID.

    def lowest(self) -> int:
        """Returns the time without its jumps."""
        return self.time - sum(jump.size for jump in self.jumps)

    def all_expiries(self) -> frozenset[int]:
        """Returns every expiry that it has noted."""
        return self.expiries.union(*(jump.expiries for jump in self.jumps))

    def note(self, expiries: frozenset[int]) -> Shard:
        """Notes expiries that were judged by the current time."""
        if not self.jumps:
            return self._replace(expiries=self.expiries | expiries)
        newest = self.jumps[-1]
        return self._replace(jumps=(*self.jumps[:-1], Jump(newest.size, newest.expiries | expiries)))


class World(NamedTuple):
    """The owner of the bucket, the other shard if it may still get it, and the client."""

    owner: Shard
    other: Shard | None
    jumps: int
    returns: int
    sent: frozenset[tuple[int, int]] = frozenset()  # The era and the expiry of each attempt.
    applied: int = 0


Step = tuple[str, World, bool]


class Clocks:
    """The steps and the checks, as search.py wants them."""

    def __init__(self, bounds: ClockBounds, rules: ClockRules) -> None:
        self.bounds = bounds
        self.rules = rules

    def start(self) -> World:
        """Returns the first state."""
        return World(Shard(), Shard() if self.bounds.moves else None, self.bounds.jumps, self.bounds.returns)

    def steps(self, world: World) -> Iterator[Step]:
        """Yields everything that can happen next. Nothing is promised."""
        for name, after, jumps, returns in self.time_steps(world, world.owner):
            yield f"owner: {name}", world._replace(owner=after, jumps=jumps, returns=returns), False
        if world.other is not None:
            for name, after, jumps, returns in self.time_steps(world, world.other):
                yield f"other: {name}", world._replace(other=after, jumps=jumps, returns=returns), False
            yield "the bucket moves", world._replace(owner=self.receive(world.owner, world.other), other=None), False
        if not world.sent:
            for expiry in range(1, self.bounds.last_time + 1):
                yield f"the client chooses the expiry {expiry}", world._replace(sent=frozenset({(0, expiry)})), False
        for era, expiry in world.sent:
            yield from self.attempt(world, era, expiry)

    def time_steps(self, world: World, shard: Shard) -> Iterator[tuple[str, Shard, int, int]]:
        """Yields the changes of one shard's time, with the jumps and returns that are left."""
        if shard.time < self.bounds.last_time:
            yield "log time passes", shard._replace(time=shard.time + 1, life=max(shard.life - 1, 0)), world.jumps, world.returns
        if shard.jumps:
            confirmed = shard._replace(jumps=shard.jumps[1:], expiries=shard.expiries | shard.jumps[0].expiries)
            yield "a jump is confirmed", confirmed, world.jumps, world.returns
        if shard.fence and max(shard.fence) <= shard.lowest():
            yield "the fence is dropped", shard._replace(fence=frozenset()), world.jumps, world.returns
        for time in range(shard.time + 1, self.bounds.last_time + 1) if world.jumps else ():
            yield f"the time jumps to {time}", raised(shard, time), world.jumps - 1, world.returns
        for time in range(shard.time) if world.returns else ():
            if time >= shard.lowest() or not self.rules.undo_only_jumps:
                yield f"the clocks return to {time}", self.undo(shard, time), world.jumps, world.returns - 1
            expiries = shard.all_expiries()
            after = self.lower(shard._replace(jumps=(), expiries=expiries), time, expiries, self.rules.fence_on_command)
            yield f"the command sets the time to {time}", after, world.jumps, world.returns - 1

    def undo(self, shard: Shard, time: int) -> Shard:
        """Takes back the newest jumps, down to `time`."""
        jumps, excess = list(shard.jumps), shard.time - time
        expiries: frozenset[int] = frozenset()
        while jumps and excess > 0:
            newest = jumps.pop()
            expiries |= newest.expiries
            if newest.size > excess:
                jumps.append(Jump(newest.size - excess))
            excess -= newest.size
        return self.lower(shard._replace(jumps=tuple(jumps)), time, expiries, self.rules.fence_on_undo)

    def lower(self, shard: Shard, time: int, expiries: frozenset[int], fences: bool) -> Shard:
        """Sets the time back, and fences the expiries that it has not reached then."""
        ahead = frozenset(expiry for expiry in expiries if expiry > time and fences)
        era = shard.era + bool(ahead) if self.rules.new_era else max(shard.era, int(bool(ahead)))
        shard = shard._replace(time=time, fence=shard.fence | ahead, era=era)
        return shard.note(expiries if self.rules.remember_fenced else expiries - ahead)

    def receive(self, source: Shard, target: Shard) -> Shard:
        """Returns the target after the last chunk."""
        if self.rules.move_time and source.time > target.time:
            target = raised(target, source.time)
        if self.rules.move_expiries and self.rules.move_to_newest_jump:
            target = target.note(source.all_expiries())
        elif self.rules.move_expiries:
            target = target._replace(expiries=target.expiries | source.all_expiries())
        if self.rules.move_fence:
            target = target._replace(fence=target.fence | source.fence, era=max(target.era, source.era))
        return target._replace(life=source.life)

    def attempt(self, world: World, era: int, expiry: int) -> Iterator[Step]:
        """Yields what the arrival of one attempt can lead to."""
        shard = world.owner
        if shard.life > 0 or era > shard.era:
            return
        name = f"the attempt with era {era} and expiry {expiry}"
        fenced = era < shard.era and expiry in shard.fence and expiry > shard.time
        if not fenced and expiry > shard.time:
            if expiry <= shard.time + AHEAD:
                life = expiry - shard.time if self.rules.keep_until_expiry else 1
                after = shard.note(frozenset({expiry}))._replace(life=life)
                yield f"{name} is applied", world._replace(owner=after, applied=world.applied + 1), False
            return
        if self.rules.note_rejected:
            world = world._replace(owner=shard.note(frozenset({expiry})))
        yield f"{name} is rejected", world, False
        # The client raises an expiry only within the TTL, while an applied ID would still be known.
        if world.applied == 0 and (era, expiry) == max(world.sent) and shard.time < self.bounds.last_time:
            sent = world.sent | {(shard.era if fenced else era, shard.time + 1)}
            yield f"{name} is rejected and raised", world._replace(sent=sent), False

    def has_moved(self, world: World) -> bool:
        """Returns whether the write has been applied in spite of a fence."""
        return world.applied == 1 and max(world.sent)[0] > 0

    def violation(self, world: World) -> str | None:
        """Returns what is wrong in this state."""
        return "the write is applied twice" if world.applied > 1 else None

    def unsettled(self, _: World) -> None:
        """A write may fail, so every state is a possible end."""


def raised(shard: Shard, time: int) -> Shard:
    """Returns the shard after a jump to `time`."""
    return shard._replace(time=time, jumps=(*shard.jumps, Jump(time - shard.time)))
