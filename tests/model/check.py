#!/usr/bin/env python3
"""Searches the model of the transfer: the protocol must be clean, and what goes wrong without each rule must be found.

    tests/model/check.py            both checks, about half a minute
    tests/model/check.py --clean    only the first, with all rules
    tests/model/check.py --large    larger bounds as well: some minutes, a gigabyte
    tests/model/check.py RULE       a shortest way to what goes wrong without that rule (names: rules.py)
"""

import gc
import sys
import time

from clocks import ClockBounds, ClockRules, Clocks
from copying import CopyBounds, Copying, CopyRules
from ingestion import Ingestion, IngestionBounds, IngestionRules
from protocol import Protocol
from rollback import Rollback, RollbackBounds, RollbackRules
from rules import Rules
from seals import SealBounds, SealRules, Seals
from search import search
from staging import Staging, StagingBounds, StagingRules
from world import Bounds, describe

# A set goes to the second shard, which gives its buckets to two others and is removed before the first one hears of it.
SCATTERED = Bounds(shards=4, buckets=2, transfers=3, retirements=1, timers=False,
                   orders=((0, (0, 1), 1), (1, (0,), 2), (1, (1,), 3)))
COPIED = Bounds(keys=2, writes=2, rounds=3)
MOVED_ID = ClockBounds(returns=1, moves=1)
OBSERVED = SealBounds(observer=True)
RESTORED = SealBounds(seals=3, deletion=True, restore=True, base_expired=True)
HIDDEN_FORK = SealBounds(seals=3, forked=True, stale_heads=False, observer=True, deletion=True, base_expired=True)

CLEAN = {
    "one transfer, two changes of leaders": Bounds(changes=2, writes=1, proposals=2, rounds=3),
    "two transfers, a change of leaders, a write": Bounds(transfers=2, changes=1, writes=1),
    "two keys written during the copy": COPIED._replace(changes=1),
    "three transfers": Bounds(transfers=3),
    "three shards, one is removed": Bounds(shards=3, transfers=2, retirements=1),
    "buckets that move alone and as a set": Bounds(buckets=2, transfers=2),
    "a set that is scattered": SCATTERED,
    "a loss of disks": Bounds(losses=1),
    "a copy with a new leader": CopyBounds(),
    "a shard that goes back in time": RollbackBounds(),
    "a copy with lost notes": CopyBounds(changes=0, overflows=1),
    "range deletes with a new leader": CopyBounds(keys=1, ranges=True),
    "range deletes with lost notes": CopyBounds(changes=0, overflows=1, ranges=True),
    "a table file on three replicas": StagingBounds(),
    "a table file on five replicas": StagingBounds(replicas=5),
    "tables that are ingested in the background": IngestionBounds(),
    "tables of a restore": IngestionBounds(restore=True),
    "a request ID while the time goes back twice": ClockBounds(),
    "a request ID that moves while the time goes back": MOVED_ID,
    "seals of two archivers": OBSERVED,
    "seals that arrive late": OBSERVED._replace(seals=3, failures=1),
    "a deletion of seals beside a kept base": SealBounds(deletion=True),
    "a deletion of seals during a listing": HIDDEN_FORK,
    "a deletion of seals during a restore": RESTORED,
}

LARGE = {
    "four seals, of which one arrives late": OBSERVED._replace(failures=1),
    "a deletion of seals during a long listing": HIDDEN_FORK._replace(seals=5),
    "a deletion of seals beside long forks": SealBounds(seals=6, deletion=True),
    "a deletion of forked seals during a restore": RESTORED._replace(seals=4),
    "a request ID while the time jumps twice": ClockBounds(jumps=2),
    "a request ID that moves while the time jumps twice": MOVED_ID._replace(jumps=2),
    "two transfers, two entries in a log": Bounds(transfers=2, changes=1, writes=1, proposals=2, rounds=3),
    "two transfers, two changes of leaders": Bounds(transfers=2, changes=2, writes=1, proposals=2),
    "three transfers, a change of leaders, a write": Bounds(transfers=3, changes=1, writes=1),
    "three shards, a change of leaders, a write": Bounds(shards=3, transfers=2, changes=1, writes=1, retirements=1),
    "sets, a change of leaders": Bounds(buckets=2, transfers=2, changes=1, proposals=2),
    "a set that is scattered, with timers": SCATTERED._replace(timers=True),
    "a shard that goes back in time, four transfers": RollbackBounds(transfers=4),
    "range deletes of two keys, a new leader": CopyBounds(ranges=True),
    "range deletes among three writes, lost notes": CopyBounds(writes=3, changes=0, overflows=1, ranges=True),
    "a copy of one key, two new leaders, lost notes": CopyBounds(keys=1, changes=2, overflows=1),
}

USUAL = Bounds(changes=1, writes=1, proposals=2)
# Rules that are taken away together, and where that shows. The hash catches what the two rules before it let through.
WITHOUT = {
    ("newer_only",): Bounds(transfers=2),
    ("whole_sets",): Bounds(buckets=2, transfers=2, proposals=2),
    ("sent_is_final",): USUAL,
    ("freeze",): USUAL,
    ("marks_stay",): Bounds(losses=1),
    ("capture",): USUAL,
    ("chunks_in_order", "hash_of_the_whole"): COPIED,
    ("same_bytes_again", "hash_of_the_whole"): COPIED,
    ("stream_ends_with_leader",): USUAL,
    ("sent_after_prepared",): USUAL,
    ("gives_up_removed",): Bounds(retirements=1),
    ("names_transfer",): Bounds(transfers=3),
    ("prepared_on_apply",): USUAL,
    ("activate_on_apply",): USUAL,
    ("active_on_apply",): USUAL,
    ("lease_to_answer",): USUAL,
    ("lease_to_judge",): USUAL,
    ("own_entry_to_judge",): USUAL,
    ("answers_repeat_question",): USUAL,
    ("each_bucket",): SCATTERED,
    **{(rule,): CopyBounds(overflows=1) for rule in CopyRules._fields},
    **{(rule,): CopyBounds(changes=0, overflows=1, ranges=True) for rule in CopyRules._fields if rule.startswith("range_")},
    **{(rule,): RollbackBounds() for rule in RollbackRules._fields},
    **{(rule,): StagingBounds() for rule in StagingRules._fields},
    **{(rule,): IngestionBounds(aborts=0) for rule in IngestionRules._fields},
    **{(rule,): MOVED_ID if rule.startswith("move_") else ClockBounds() for rule in ClockRules._fields},
    ("checkpoint_restored_records",): IngestionBounds(restore=True),
    **{(rule,): OBSERVED for rule in SealRules._fields},
    **{(rule,): RESTORED for rule in ("seals_before_segments", "honor_use_tag", "fail_on_missing_segment")},
    ("keep_from_settled",): HIDDEN_FORK,
    ("keep_for_rivals",): RESTORED._replace(seals=4, stale_heads=False),
}
MODELS = {
    Bounds: (Protocol, Rules),
    ClockBounds: (Clocks, ClockRules),
    CopyBounds: (Copying, CopyRules),
    RollbackBounds: (Rollback, RollbackRules),
    SealBounds: (Seals, SealRules),
    StagingBounds: (Staging, StagingRules),
    IngestionBounds: (Ingestion, IngestionRules),
}
ALL_RULES = [name for _, rules in MODELS.values() for name in rules._fields]


def model(bounds, disabled=()):
    kind, rules = MODELS[type(bounds)]
    return kind(bounds, rules(**{name: False for name in disabled}))


def print_way(title, result, nothing_wrong):
    print(f"{title}:")
    for number, step in enumerate(result.way, 1):
        print(f"{number:4} {step if isinstance(step, str) else describe(*step)}")
    print(f"  -> {result.wrong or nothing_wrong}")


def without(names):
    return search(model(WITHOUT[names], names))


def is_clean(what, bounds):
    began = time.monotonic()
    result = search(model(bounds))
    good = not result.wrong and result.moved
    print(f"{'clean ' if good else 'FAILED'} {result.states:8} states {time.monotonic() - began:5.1f} s  {what}", flush=True)
    if not good:
        print_way("The way there", result, "no bucket ever moves")
    return good


def is_missed(names):
    result = without(names)
    print(f"{'missed' if result.wrong else 'FAILED'} {' and '.join(names)}: {result.wrong or 'nothing goes wrong without'}",
          flush=True)
    return bool(result.wrong)


def show(rule):
    for names in WITHOUT:
        if rule in names:
            print_way(f"Without {' and '.join(names)}", without(names), "nothing goes wrong")
            return True
    print(f"unknown rule '{rule}'; choose one of: {', '.join(ALL_RULES)}")
    return False


def main(arguments):
    if arguments == ["--clean"]:
        return all([is_clean(what, bounds) for what, bounds in CLEAN.items()])
    if arguments and arguments != ["--large"]:
        return all([show(rule) for rule in arguments])
    cases = {**CLEAN, **(LARGE if arguments else {})}
    untried = set(ALL_RULES) - {name for names in WITHOUT for name in names}
    if untried:
        print(f"FAILED: no check covers the removal of {', '.join(sorted(untried))}")
    good = [is_clean(what, bounds) for what, bounds in cases.items()] + [is_missed(names) for names in WITHOUT]
    return all(good) and not untried


if __name__ == "__main__":
    gc.disable()  # States have no cycles, and the collector would walk through millions of them again and again.
    sys.exit(0 if main(sys.argv[1:]) else 1)
