"""One stopped process, one greedy call or one slow link must not fail other calls."""

import asyncio
import functools
import json
import secrets
import time
from collections.abc import Awaitable, Callable, Sequence

from adapter import Adapter, CallFailed, Program, Record, b64, connect_all, record_json
from checks import WAIT_SECONDS, Mismatch, expect, for_each, polling, together
from collection import Collection
from fixtures import Counter, Marks, bare_id, open_streams, store
from relay import Relay
from scenario import TWO_ROUTERS, Scenario, Stage, behind_relays

MIB = 1 << 20
MIN_READS = 8
PATIENT_MS = (WAIT_SECONDS - 5) * 1000
Backlog = Callable[[Adapter, str], list[Awaitable[object]]]


async def _reads_succeed(client: Adapter, control: Adapter, owner: str, timeout_ms: int, seconds: int) -> None:
    """Expects sequential reads to succeed: at least MIN_READS, and for at least `seconds`.

    The fault does not affect `control`. If its reads are slow too, the machine is to blame for a timeout, and the count restarts.
    """
    successes, end = 0, time.monotonic() + seconds
    async for _ in polling(f"{MIN_READS} reads in a row succeed", 0.1):
        read = asyncio.create_task(client.get("records", owner, b"probe", timeout_ms=timeout_ms))
        slowest = 0.0
        while not read.done():
            started = time.monotonic()
            await control.get("records", owner, b"probe")
            await asyncio.wait([read], timeout=0.02)
            slowest = max(slowest, time.monotonic() - started)
        try:
            await read
        except CallFailed as failed:
            if failed.error["type"] != "DeadlineExceeded" or slowest * 1000 < timeout_ms / 5:
                raise Mismatch(f"after {successes} reads, and while those of another client took at most {slowest:.2f} s: {failed}") from None
            successes = 0
        else:
            if (successes := successes + 1) >= MIN_READS and time.monotonic() > end:
                return


def _large_puts(client: Adapter, owner: str) -> list[Awaitable[object]]:
    return [client.put("large", owner, b"%d" % number, bytes(100_000), timeout_ms=PATIENT_MS) for number in range(100)]


def _many_gets(client: Adapter, owner: str) -> list[Awaitable[object]]:
    return [client.get("records", owner, b"%d" % number, timeout_ms=PATIENT_MS) for number in range(1200)]


async def stopped_shard(programs: Sequence[Program], collection: Collection, *, backlog: Backlog, timeout_ms: int) -> None:
    async def use_healthy_shard(client: Adapter) -> None:
        await _reads_succeed(client, control, healthy, timeout_ms, seconds=3)
        expect("an increment on the healthy shard", await Counter(healthy).increment(client), 1)

    stopped, healthy = await collection.owner_on("shard-0"), await collection.owner_on("shard-1")
    async with connect_all([programs[0], *programs], *collection.addresses()) as (control, *clients):
        await together(client.get("records", owner, b"warm-up") for client in (control, *clients) for owner in (stopped, healthy))
        waiting = asyncio.create_task(for_each(clients, lambda client: together(backlog(client, stopped))))
        try:
            # The task cannot start before the next await, when the shard is stopped.
            with collection.paused(f"{collection.directory.name}-shard-0-0"):
                await for_each(clients, use_healthy_shard)
                expect("the calls for the stopped shard have ended", waiting.done(), False)
        finally:
            await waiting


async def _until_router_gets_calls(client: Adapter, relay: Relay) -> None:
    key = secrets.token_hex(8)
    async for _ in polling("the first router gets calls", 0.1):
        await together(client.get("records", "a", key.encode()) for _ in range(8))
        if relay.request_with(key):
            return


async def frozen_router(programs: Sequence[Program], collection: Collection, *, timeout_ms: int) -> None:
    async def use_healthy_router(client: Adapter) -> None:
        await _reads_succeed(client, control, "a", timeout_ms, seconds=8)
        counter = Counter()
        for count in range(1, 5):
            expect("an increment", await counter.increment(client), count)
            expect("a scan", await client.scan("records", counter.key), [])
            expect("a batch of reads", await client.batch_get([("records", counter.key, b"")]), [None])
        expect("a request that the frozen router received", relays[client].request_with(counter.key), b"")

    frozen, healthy = collection.routers()
    async with behind_relays(programs, frozen["address"], healthy["address"]) as relays, programs[0].connect(healthy["address"]) as control:
        await open_streams(control)
        await for_each(relays, lambda client: _until_router_gets_calls(client, relays[client]))
        with collection.paused(frozen["name"]):
            await for_each(relays, use_healthy_router)
        await for_each(relays, lambda client: _until_router_gets_calls(client, relays[client]))


async def large_map_results(programs: Sequence[Program], collection: Collection, *, defaults: bool = False) -> None:
    """The results of one map call need more memory than the shard has for all request IDs."""
    async def overflow(client: Adapter) -> None:
        options = {} if defaults else {"timeout_ms": 3_000, "requestId": bare_id(600_000)}
        try:
            await client.map_call("suite.mark", {"key": "none", "padding": 30_000}, write=True, **options)
        except CallFailed as failed:
            expect(f"the type of the error ({failed})", failed.error["type"], "OutcomeUnknown")

    async def write(client: Adapter) -> None:
        await store(client, (Record(f"{client.name} {number}", "records", b"small", b"") for number in range(20)))
        expect("a function with a small result", await Counter().increment(client), 1)
        expect("a function with a result of 1 KB", await client.call("suite.pad", client.name, {"bytes": 1000}), "x" * 1000)
        await (await Marks(client, "small results").create()).increment()

    async with connect_all(programs, *collection.addresses()) as clients:
        expect("an alert before the map call", "WRITES_REJECTED" in json.dumps(await collection.ctl("status")), False)
        async for _ in polling("the status shows the alert WRITES_REJECTED"):
            await for_each(clients, overflow)
            status = await collection.ctl("status")
            await for_each(clients, write)
            if "WRITES_REJECTED" in json.dumps(status):
                return


async def large_reads(programs: Sequence[Program], collection: Collection) -> None:
    value, turn = b64(secrets.token_bytes(MIB)), asyncio.Lock()
    record = record_json("large", "a", b"a")

    async def executed() -> int:
        calls = (await collection.storage_info())["calls"]
        return sum(int(one["count"]) for one in calls if (one["function"], one["code"]) == ("get", "OK"))

    async def read(client: Adapter) -> None:
        expect("a value of 1 MiB", (await client.send("get", record, timeout_ms=PATIENT_MS)).get("value"), value)

    async def run(program: Program) -> None:
        async with turn, program.connect(*collection.addresses()) as client:
            await client.send("put", record, value=value)
            before = await executed()
            await together(read(client) for _ in range(400))
            expect("the reads that the storage executed", await executed() - before, 400)

    await for_each(programs, run)


async def slow_scan(programs: Sequence[Program], collection: Collection, *, count: int, value_bytes: int, kbit_per_second: int = 1000) -> None:
    """Scans over a slow link with default settings."""
    records = [Record("a", "large", b"%04d" % number, secrets.token_bytes(value_bytes)) for number in range(count)]

    async def scan(client: Adapter) -> None:
        relays[client].response_bytes_per_second = kbit_per_second * 125
        expect("the records", await client.scan("large", "a"), records)

    async with behind_relays(programs, *collection.addresses()) as relays:
        await store(next(iter(relays)), records)
        await for_each(relays, scan)


async def map_call_outlasts_its_ttl(programs: Sequence[Program], collection: Collection) -> None:
    """The results, 60 MB, take twice the TTL to arrive."""
    async def run(client: Adapter) -> None:
        marks = await Marks(client, "long").create()
        relays[client].response_bytes_per_second = MIB
        results = await marks.increment(padding=20_000, requestId=bare_id(30_000))
        expect("the buckets", [one["bucket"] for one in results], list(range(3000)))
        await marks.verify()

    async with behind_relays(programs, *collection.addresses()) as relays:
        await for_each(relays, run)


_TWO_SHARDS = {"shardNum": 2}
_MANY_BUCKETS = {"bucketCount": 3000}
SCENARIOS = (
    Scenario("stopped_shard_with_puts", functools.partial(stopped_shard, backlog=_large_puts, timeout_ms=4_000), Stage.BUSY, _TWO_SHARDS),
    Scenario("stopped_shard_with_gets", functools.partial(stopped_shard, backlog=_many_gets, timeout_ms=4_000), Stage.BUSY, _TWO_SHARDS),
    Scenario("stopped_shard_with_puts_in_2_s", functools.partial(stopped_shard, backlog=_large_puts, timeout_ms=2_000), Stage.HEAVY, _TWO_SHARDS),
    Scenario("stopped_shard_with_gets_in_2_s", functools.partial(stopped_shard, backlog=_many_gets, timeout_ms=2_000), Stage.HEAVY, _TWO_SHARDS),
    Scenario("frozen_router", functools.partial(frozen_router, timeout_ms=4_000), spec=TWO_ROUTERS, old_servers=True),
    Scenario("frozen_router_in_1_s", functools.partial(frozen_router, timeout_ms=1_000), Stage.HEAVY, TWO_ROUTERS, old_servers=True),
    Scenario("large_map_results", large_map_results, environment={"ETALON_MAX_REQUEST_IDS": "12000"}),
    Scenario("large_map_results_in_256_mib", functools.partial(large_map_results, defaults=True), Stage.HEAVY, _MANY_BUCKETS,
             {"ETALON_MEMORY_BYTES": str(256 * MIB)}),
    Scenario("large_reads", large_reads, Stage.HEAVY),
    # One page takes 18 s, which is longer than a keep-alive interval and a short ping timeout together.
    Scenario("slow_scan", functools.partial(slow_scan, count=25, value_bytes=40_000, kbit_per_second=440)),
    Scenario("slow_scan_of_4_mb", functools.partial(slow_scan, count=100, value_bytes=40_000), Stage.SLOW),
    Scenario("slow_scan_of_large_values", functools.partial(slow_scan, count=4, value_bytes=MIB), Stage.SLOW),
    Scenario("map_call_outlasts_its_ttl", map_call_outlasts_its_ttl, Stage.SLOW, _MANY_BUCKETS, old_servers=True),
)
