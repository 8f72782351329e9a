#!/usr/bin/env python3
"""Measures the questions of docs/reference/benchmarks.md, saves bench/results and regenerates the tables.

A question that fails keeps its previous result file, and the exit code is 1. bench/README.md lists the peers to install.
"""

import argparse
import os
import platform
import re
import subprocess
import sys
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path

import render
import tables
from results import RESULTS, ROOT, BenchmarkError, Result
from runners import Runner, Runs


@dataclass(frozen=True)
class Question:
    run: Callable[[Runner], Runs]
    rounds: int = 1
    dev_targets: tuple[str, ...] = ()
    # Whether the result keeps a timeline. The question must then have a single run, which is a move.
    plotted: bool = False


QUESTIONS = {
    "resharding": Question(lambda runner: runner.scenario("reshard-3"), rounds=3, plotted=True),
    "calls": Question(lambda runner: runner.scenario("sustained-3"), rounds=3),
    "resharding-light": Question(lambda runner: runner.scenario("reshard-light", "reshard-light-full")),
    "resharding-peers": Question(lambda runner: runner.scenario("reshard-1kib", "reshard-replicated")),
    "resharding-settings": Question(lambda runner: runner.scenario("reshard-secure", "reshard-100b", "reshard-paced")),
    "calls-peers": Question(lambda runner: runner.scenario("calls-1", "calls-3")),
    "go": Question(lambda runner: runner.go_client("speed")),
    "ycsb": Question(lambda runner: runner.go_client("ycsb")),
    "changes": Question(lambda runner: runner.go_client("changes", seconds=15)),
    "functions": Question(lambda runner: runner.scenario("functions")),
    "operations": Question(lambda runner: runner.scenario("pages", "queue", "deletes", "expiry")),
    "failover": Question(Runner.failover, rounds=5, dev_targets=("programs", "failover")),
    "backup": Question(lambda runner: runner.scenario("backup", "backup-buckets")),
    "archive": Question(lambda runner: runner.scenario("archive"), rounds=3),
    "large": Question(lambda runner: runner.scenario("large")),
    "buckets": Question(lambda runner: runner.scenario("buckets")),
    "shards": Question(Runner.shards, dev_targets=("shards_bench",)),
}


def default_rounds(name: str) -> int:
    return tables.COMPARISON_ROUNDS if name in tables.COMPARISONS else QUESTIONS[name].rounds


def build(preset: str, targets: Sequence[str]) -> None:
    if not (ROOT / "build" / preset / "build.ninja").exists():
        subprocess.run(["cmake", "--preset", preset], cwd=ROOT, check=True)
    subprocess.run(["ninja", "-C", f"build/{preset}", *targets], cwd=ROOT, check=True)


def describe_machine() -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text(encoding="utf-8"))
    return f"{os.cpu_count()} cores ({model[1] if model else platform.machine()})"


def measure(runner: Runner, name: str, rounds: int) -> Result:
    result = Result(runner.version(), describe_machine())
    timelines = []
    for number in range(1, rounds + 1):
        print(f"measure: {name}, round {number} of {rounds}", flush=True)
        for run in QUESTIONS[name].run(runner):
            result.add_round(run.name, run.figures)
            if QUESTIONS[name].plotted:
                if run.timeline is None:
                    raise BenchmarkError("etalon-bench reported no write rate over time: build it again")
                timelines.append(run.timeline)
    if timelines:
        result.timeline = sorted(timelines, key=lambda timeline: timeline.move_seconds)[len(timelines) // 2]
    return result


def main(arguments: Sequence[str]) -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("questions", nargs="*", metavar="QUESTION", help=f"any of {', '.join(QUESTIONS)} (default: all)")
    parser.add_argument(
        "--rounds", type=int, choices=range(1, 100), metavar="N", help="default: 3 for a comparison, otherwise 1 to 5"
    )
    parser.add_argument("--no-build", action="store_true", help="use build/release and build/dev as they are")
    parser.add_argument("--bin", type=Path, metavar="DIR", help="use the release programs in DIR; implies --no-build")
    options = parser.parse_args(arguments)
    names = options.questions or list(QUESTIONS)
    if unknown := [name for name in names if name not in QUESTIONS]:
        parser.error(f"unknown question '{unknown[0]}'; choose from {', '.join(QUESTIONS)}")
    if not options.no_build and not options.bin:
        build("release", ["programs", "etalon-bench"])
        if dev_targets := [target for name in names for target in QUESTIONS[name].dev_targets]:
            build("dev", dev_targets)

    runner = Runner((options.bin or ROOT / "build/release/bin").resolve(), ROOT / "build/dev")
    failed = False
    for name in names:
        try:
            result = measure(runner, name, options.rounds or default_rounds(name))
            render.table_of(name, result)  # This rejects a result that lacks a peer, or a comparison of too few rounds.
            result.save(ROOT / RESULTS / f"{name}.json")
        except BenchmarkError as error:
            print(f"measure: {name}: {error}", file=sys.stderr)
            failed = True
    return render.main([]) or int(failed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
