"""The state of a whole small collection, and what may happen to it at most.

What is left out, or rather allowed more freely than it can happen:

* Replication. A shard is what its log has committed and applied, and the entries that its leader has proposed. A new leader
  finds any first part of these in the log, adds an entry of its own, and has forgotten all else.
* The network. What was said once can be heard at any later time, again and again, or never: a message is a word in the
  transfer's `told`. Numbered chunks keep their contents.
* Time. Whatever a timer ends may end at any moment, and nothing may depend on it: only steps that need no timer are promised.
"""

from typing import NamedTuple

NONE, ACTIVE, SENDING, SENT = "none", "ACTIVE", "SENDING", "SENT"
RECEIVING, GARBAGE = "RECEIVING", "GARBAGE"


class Copy(NamedTuple):
    """A bucket as one shard knows it: its row, and the marks that stay without one."""

    status: str = NONE
    epoch: int = 0
    transfer: int = 0       # that the row carries; 0: none
    data: tuple = ()        # by key: the number of the write that is there
    chunks: int = 0         # of what is received: the highest number that was applied,
    digest: int = 0         # the hash of what was applied,
    prepared: bool = False  # all of it is here,
    mismatch: bool = False  # or it is not what was sent
    own: int = 0
    left: int = 0           # the transfer of the last SENT


class Shard(NamedTuple):
    copies: tuple           # by bucket
    log: tuple = ()         # proposed and not applied yet
    leads: bool = True      # its leader has applied an entry of its own term
    retired: bool = False   # and removed from the topology
    before: tuple = ()      # the copies one step of a transfer ago, where somebody may still stand there
    deposed: tuple = ()     # (copies, transfers there were) of a leader that does not know of the next one


class Transfer(NamedTuple):
    source: int
    target: int
    epochs: tuple           # (bucket, its epoch at the source), for each bucket of the set
    streams: bool           # the leader that opened it still leads
    chunks: tuple = ()      # each: the data by bucket of the set; 0: nothing of that key
    last: int = 0           # number of the last one, once it is cut
    dirty: frozenset = frozenset()  # (bucket, key) written since the last cut
    told: frozenset = frozenset()   # what was ever said of it


class World(NamedTuple):
    shards: tuple
    transfers: tuple        # transfer x stands at x - 1
    truth: tuple            # by bucket and key: the last write that was acknowledged
    changes: int = 0        # of leaders, so far
    writes: int = 0
    retirements: int = 0
    losses: int = 0


class Bounds(NamedTuple):
    """How much may happen at most."""

    shards: int = 2
    buckets: int = 1
    keys: int = 1
    transfers: int = 1
    changes: int = 0
    writes: int = 0
    retirements: int = 0
    losses: int = 0         # of a majority's disks: the last step of a transfer is undone
    proposals: int = 1      # in a log at one time
    rounds: int = 2         # chunks of a transfer: the snapshot is the first
    orders: tuple = ()      # (source, buckets, target) in this order; empty: any
    timers: bool = True     # may end a transfer that could go on


def name(shard):
    return "ABCD"[shard]


def describe(shard, does, entry=()):
    """A step in words."""
    kind, *about = entry or ("",)
    if kind == "OPEN":
        what = f" OPEN: buckets {about[0]} go to {name(about[1])}"
    elif kind == "CHUNK":
        what = f" chunk {about[1]} of transfer {about[0]}"
    elif kind == "WRITE":
        what = f" a write to key {about[1]} of bucket {about[0]}"
    else:
        what = f" {kind}" + (f" of transfer {about[0]}" if about else "") if kind else ""
    return f"{name(shard)} {does}{what}"
