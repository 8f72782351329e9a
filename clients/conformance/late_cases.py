"""An attempt is held up, its retry succeeds, and the attempt arrives after the shard has forgotten the request ID."""

import asyncio
import functools
import time
from collections.abc import Awaitable, Callable, Sequence

import http2
from adapter import Adapter, CallFailed, Program, connect_all
from checks import (
    TooSlow,
    expect,
    for_each,
    polling,
    sleep_until,
    together,
    until,
    with_short_timeout,
)
from collection import Collection
from fixtures import Counter, Marks, default_ttl, open_streams
from relay import Relay
from scenario import TWO_ROUTERS, Scenario, Stage, behind_relays


async def _retried(relay: Relay, calls: dict[str, Awaitable[object]], reconnect: Callable[[], None]) -> list[bytes]:
    """Returns the first attempts of the calls, each found by a text in it. `reconnect` makes the retries succeed."""
    pending = asyncio.create_task(together(calls.values()))
    await until("the first attempts are sent", lambda: pending.done() or all(map(relay.request_with, calls)))
    reconnect()
    try:
        await pending
    except CallFailed as failed:
        if failed.error["type"] in ("DeadlineExceeded", "OutcomeUnknown"):
            raise TooSlow(str(failed)) from None
        raise
    return [relay.request_with(text) for text in calls]


class Writes:
    """An increment, and a put that is then overwritten. Each shows if it is applied again."""

    BATCH_FIELDS = (9, 4)  # Request.function and Request.put.

    def __init__(self, client: Adapter, owner: str) -> None:
        self._client = client
        self._counter = Counter(owner)
        self._key = self._counter.key[::-1]
        self._record = ("records", owner, self._key.encode())

    def calls(self, timeout_ms: int | None) -> dict[str, Awaitable[object]]:
        return {self._counter.key: self._counter.increment(self._client, timeout_ms=timeout_ms),
                self._key: self._client.put(*self._record, b"old", timeout_ms=timeout_ms)}

    async def overwrite(self) -> None:
        await self._client.put(*self._record, b"new")

    async def verify(self) -> None:
        expect("a counter that was incremented once, and a record that was overwritten",
               (await self._counter.read(self._client), await self._client.get(*self._record)), (1, b"new"))


async def _until_router_has_caught_up(program: Program, router: str) -> None:
    """A woken router may drop an attempt without a trace. So this waits for many writes that it receives after the attempt."""
    async with program.connect(router) as client:
        for _ in range(20):
            await Counter().increment(client)
            await asyncio.sleep(0.05)


async def paused_router(programs: Sequence[Program], collection: Collection) -> None:
    async def attempt(timeout_ms: int) -> None:
        async def write(client: Adapter) -> None:
            await _retried(relays[client], writes[client].calls(timeout_ms), lambda: relays[client].fail_over(healthy["address"]))
            await writes[client].overwrite()

        await collection.ready()
        paused, healthy = collection.routers()
        async with behind_relays(programs, paused["address"]) as relays:
            writes = {client: Writes(client, client.name) for client in relays}
            with collection.paused(paused["name"]):
                await for_each(relays, write)
                await asyncio.sleep(default_ttl(timeout_ms) + 1)
            await _until_router_has_caught_up(programs[0], paused["address"])
            await for_each(relays, lambda client: writes[client].verify())

    await with_short_timeout(attempt)


async def paused_router_with_defaults(programs: Sequence[Program], collection: Collection) -> None:
    """The clients know both routers, and have to leave the paused one by themselves."""
    async def write(client: Adapter) -> None:
        for one in writes[client]:
            await together(one.calls(None).values())
            await one.overwrite()

    paused = collection.routers()[0]
    async with connect_all(programs, *collection.addresses()) as clients:
        await for_each(clients, open_streams)
        writes = {client: [Writes(client, client.name) for _ in range(16)] for client in clients}
        with collection.paused(paused["name"]):
            wake_at = time.monotonic() + 58
            await for_each(clients, write)
            await sleep_until(wake_at)
        await _until_router_has_caught_up(programs[0], paused["address"])
        await for_each(clients, lambda client: together(one.verify() for one in writes[client]))


async def held_attempt(programs: Sequence[Program], collection: Collection, *, move_and_kill: bool = False) -> None:
    (router,) = collection.addresses()
    owner = await collection.owner_on("shard-1" if move_and_kill else "shard-0")

    async def hold(client: Adapter, timeout_ms: int) -> tuple[Writes, list[bytes], float]:
        await open_streams(client)
        writes, relay = Writes(client, owner), relays[client]
        relay.drop_requests = True
        attempts = await _retried(relay, writes.calls(timeout_ms), relay.cut)
        if client.program.unary:
            attempts = list(map(http2.as_batch, Writes.BATCH_FIELDS, attempts))
        await writes.overwrite()
        return writes, attempts, time.monotonic() + default_ttl(timeout_ms)

    async def deliver(writes: Writes, attempts: list[bytes], expiry: float) -> None:
        await sleep_until(expiry)
        # A move or an election prolongs the time in which the shard returns the first result.
        async for _ in polling("the shard rejects the attempts with REQUEST_EXPIRED", 0.5):
            responses = [await http2.deliver(router, "Batch", attempt) for attempt in set(attempts)]
            await writes.verify()
            if all(response and b"REQUEST_EXPIRED" in response for response in responses):
                return

    async with behind_relays(programs, router) as relays:
        held = dict(zip(relays, await for_each(relays, lambda client: with_short_timeout(functools.partial(hold, client))), strict=True))
        if move_and_kill:
            await collection.move(owner, "shard-0")
            await collection.kill_leader()
        await for_each(relays, lambda client: deliver(*held[client]))


async def held_map_call(programs: Sequence[Program], collection: Collection) -> None:
    (router,) = collection.addresses()

    async def attempt(client: Adapter, timeout_ms: int) -> None:
        marks, relay = await Marks(client, f"held {timeout_ms}").create(), relays[client]
        relay.drop_requests = True
        # Only the arguments of the map call have the key in quotes.
        (request,) = await _retried(relay, {f'"{marks.key}"': marks.increment(timeout_ms=timeout_ms)}, relay.cut)
        await asyncio.sleep(default_ttl(timeout_ms))
        async for _ in polling("the map call ends without results", 0.5):
            response = await http2.deliver(router, "MapCall", request)
            await marks.verify()
            if response is not None and b'"count"' not in response:
                return

    async with behind_relays(programs, router) as relays:
        await for_each(relays, lambda client: with_short_timeout(functools.partial(attempt, client)))


SCENARIOS = (
    Scenario("paused_router", paused_router, spec=TWO_ROUTERS),
    Scenario("paused_router_for_58_s", paused_router_with_defaults, Stage.SLOW, TWO_ROUTERS),
    Scenario("held_attempt", held_attempt),
    Scenario("held_attempt_after_move_and_leader_kill", functools.partial(held_attempt, move_and_kill=True),
             spec={"shardNum": 2, "replicasPerShard": 3, "rebalancing": {"mode": "Disabled"}}),
    Scenario("held_map_call", held_map_call),
)
