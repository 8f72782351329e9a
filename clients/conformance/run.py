#!/usr/bin/env python3
"""Runs the conformance suite: the same cases for all given clients at once, against real local collections."""

import argparse
import asyncio
import contextlib
import dataclasses
import functools
import random
import re
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

import change_cases
import connection_cases
import counter_cases
import isolation_cases
import late_cases
import operation_cases
import repeat_cases
import security_cases
import watch_cases
from adapter import Adapter, Program
from checks import Mismatch, Named, for_each, together
from collection import WITH_FUNCTIONS, Collection
from fixtures import LARGE, PAGES, store
from load import under_load
from scenario import Scenario, Stage

PORTS_PER_COLLECTION = 30
PORTS_PER_SCENARIO = 10
SCENARIOS = (*late_cases.SCENARIOS, *repeat_cases.SCENARIOS, *isolation_cases.SCENARIOS, *watch_cases.SCENARIOS)


class Report:
    """Runs the selected cases and prints a line for each."""

    def __init__(self, only: str) -> None:
        self.passed = 0
        self.failed = 0
        self._only = only

    async def once(self, name: str, case: Callable[[], Awaitable[str | None]]) -> None:
        if not re.search(self._only, name):
            return
        started = time.monotonic()
        try:
            summary = await case()
        except (Mismatch, OSError) as error:
            self.failed += 1
            print(f"FAILED {name}: {error}", flush=True)
        else:
            self.passed += 1
            print(f"ok     {name} ({time.monotonic() - started:.1f} s{'; ' + summary if summary else ''})", flush=True)

    async def each(self, clients: Sequence[Named], case: Callable[..., Awaitable[None]], *arguments: object) -> None:
        async def run_all() -> None:
            await for_each(clients, lambda client: case(client, *arguments))

        await self.once(case.__name__, run_all)


async def connect(stack: contextlib.AsyncExitStack, options: argparse.Namespace, collection: Collection, port: int) -> list[Adapter]:
    await stack.enter_async_context(collection.running(options.bin.resolve(), port))
    await collection.ready()
    return [await stack.enter_async_context(program.connect(*collection.addresses())) for program in options.adapter]


async def run_on_shared_collections(options: argparse.Namespace, work: Path, report: Report) -> None:
    async with contextlib.AsyncExitStack() as stack:
        integers = Collection(work / "integers", {"shardNum": 1, "replicasPerShard": 1, "router": {"replicas": 2},
                                                  "shardBy": {"field": "owner", "type": "Int64", "hash": "Murmur3"}})
        clients = await connect(stack, options, integers, options.base_port + PORTS_PER_COLLECTION)
        await report.each(clients, operation_cases.integer_sharding_keys)
        await report.each(clients, connection_cases.load_reaches_two_routers, integers)

    async with contextlib.AsyncExitStack() as stack:
        strings = Collection(work / "strings", {"shardNum": 2, "replicasPerShard": 3, "router": {"replicas": 1}} | WITH_FUNCTIONS
                             | ({} if options.old_servers else change_cases.SPEC))
        clients = await connect(stack, options, strings, options.base_port)
        # All clients read what each of them wrote.
        await together(store(client, (PAGES + LARGE)[index::len(clients)]) for index, client in enumerate(clients))
        for operation_case in (*operation_cases.CASES, *(operation_cases.SLOW_CASES if options.slow else ())):
            if not (options.old_servers and operation_case in operation_cases.NEED_NEW_SERVERS):
                await report.each(clients, operation_case)
        for change_case in change_cases.OLD_SERVER_CASES if options.old_servers else (*change_cases.CASES, *counter_cases.CASES):
            await report.each(clients, change_case)
        await report.each(clients, watch_cases.watch_on_an_old_router if options.old_servers else watch_cases.watch_without_a_feed)
        for repeat_case in repeat_cases.CASES:
            await report.each(clients, repeat_case)
        for connection_case in connection_cases.CASES:
            await report.each(clients, connection_case, strings)
        faults: dict[str, Callable[[], Awaitable[None]]] = {
            "only_router_restarts": lambda: strings.restart_router(signal.SIGTERM),
            "only_router_is_killed": lambda: strings.restart_router(signal.SIGKILL),
            "leader_is_killed": strings.kill_leader,
            "two_shards_become_four": lambda: strings.scale(4),
        }
        for name, fault in faults.items():
            await report.once(name, functools.partial(under_load, clients, name, fault))

    secured = Collection(work / "secured", {"shardNum": 2, "replicasPerShard": 1, "router": {"replicas": 2},
                                            "security": security_cases.SECURITY, "users": security_cases.USERS} | WITH_FUNCTIONS)
    async with secured.running(options.bin.resolve(), options.base_port + 2 * PORTS_PER_COLLECTION):
        await secured.ready()
        await secured.secured()
        for security_case in security_cases.CASES:
            await report.each(options.adapter, security_case, secured)
        for shared_case in security_cases.SHARED_CASES:
            await report.once(shared_case.__name__, functools.partial(shared_case, options.adapter, secured))


async def run_scenarios(options: argparse.Namespace, work: Path, report: Report) -> None:
    async def run_one(scenario: Scenario, position: int) -> None:
        port = options.base_port + position * PORTS_PER_SCENARIO
        await report.once(scenario.name, lambda: scenario.run(options.adapter, options.bin.resolve(), work, port))

    for stage in Stage if options.slow else (Stage.QUICK, Stage.BUSY):
        scenarios = [one for one in SCENARIOS if one.stage is stage and (one.old_servers or not options.old_servers)]
        if stage in (Stage.BUSY, Stage.HEAVY):
            for scenario in scenarios:
                await run_one(scenario, 0)
        else:
            await together(run_one(scenario, position) for position, scenario in enumerate(scenarios))


async def run(options: argparse.Namespace, work: Path, report: Report) -> None:
    if task := asyncio.current_task():
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, task.cancel)  # So that the collections are stopped.
    if not options.scenarios:
        await run_on_shared_collections(options, work, report)
    await run_scenarios(options, work, report)


def program(text: str) -> Program:
    name, _, command = text.partition("=")
    if not name or not command:
        raise argparse.ArgumentTypeError(f"expected NAME=COMMAND, not {text!r}")
    return Program(name, command)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", type=Path, required=True, metavar="BIN_DIR", help="the directory of etalon-operator")
    parser.add_argument("--adapter", type=program, action="append", required=True, metavar="NAME=COMMAND", help="may be repeated")
    parser.add_argument("--unary", action="append", default=[], metavar="NAME", help="this client sends unary calls; may be repeated")
    parser.add_argument("--only", default="", metavar="REGEX", help="run only the cases whose name matches")
    parser.add_argument("--slow", action="store_true", help="add the cases that move much data or wait for default timeouts")
    parser.add_argument("--scenarios", action="store_true", help="run only the cases that have a collection of their own")
    parser.add_argument("--old-servers", action="store_true", help="the servers are of version 0.2.0, and must reject newer operations")
    # Below the range from which the kernel takes the ports of outgoing connections.
    parser.add_argument("--base-port", type=int, default=random.randrange(10000, 30000), help="default: a random one")
    options = parser.parse_args()
    options.adapter = [dataclasses.replace(one, unary=one.name in options.unary) for one in options.adapter]
    if len({one.name for one in options.adapter}) < len(options.adapter):
        parser.error("each adapter needs a name of its own")
    work, report = Path(tempfile.mkdtemp(prefix="etalon-conformance-")), Report(options.only)
    try:
        asyncio.run(run(options, work, report))
    except (Mismatch, OSError) as error:
        report.failed += 1
        print(f"FAILED: {error}")
    finally:
        for data in [*work.glob("*/storage"), *work.glob("*/*/storage")]:
            shutil.rmtree(data)
    print(f"conformance of {', '.join(one.name for one in options.adapter)}: {report.passed} cases passed, {report.failed} failed")
    if report.failed:
        print(f"The logs of the collections are in {work}")
    else:
        shutil.rmtree(work)
    return 0 if report.passed and not report.failed else 1


if __name__ == "__main__":
    sys.exit(main())
