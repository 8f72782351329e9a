"""Connections that fail at a known point, and the choice of routers. Each case starts an adapter of its own."""

import asyncio
import contextlib
import socket
from collections.abc import Iterator

from adapter import Adapter, fails
from checks import Mismatch, expect, polling, together
from collection import BUCKETS, Collection
from fixtures import LARGE, Marks, open_streams
from relay import Relay

DEADLINE_EXCEEDED = 4


@contextlib.contextmanager
def dead_address() -> Iterator[str]:
    """Reserves a port on which nothing listens."""
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


async def _until_stored(direct: Adapter, space: str, key: bytes) -> None:
    async for _ in polling(f"the write of {key!r} is stored"):
        if await direct.get(space, direct.name, key) is not None:
            return


async def lost_responses(direct: Adapter, collection: Collection) -> None:
    async with Relay(collection.addresses()[0]).listening() as relay, direct.program.connect(relay.address) as client:
        for space, call in (("records", lambda: client.write("insert", "records", client.name, b"lost", b"")),
                            ("counters", lambda: client.call("suite.increment", client.name, {"key": "lost"}))):
            await open_streams(client)
            relay.drop_responses = True
            pending = asyncio.create_task(call())
            await _until_stored(direct, space, b"lost")
            relay.cut()
            result = await pending
        expect("the result of a retried increment", result, 1)
        expect("the counter", await client.get("counters", client.name, b"lost"), b"1")


async def no_response_until_the_deadline(direct: Adapter, collection: Collection) -> None:
    async with Relay(collection.addresses()[0]).listening() as relay, direct.program.connect(relay.address) as client:
        await open_streams(client)
        relay.drop_responses = True
        await together([fails(client.put("records", client.name, b"unknown", b"", timeout_ms=1500), "OutcomeUnknown"),
                        fails(client.get("records", client.name, b"unknown", timeout_ms=1500), "DeadlineExceeded", DEADLINE_EXCEEDED)])
        relay.cut()
        expect("a get after the connection is reset", await client.get("large", "large", LARGE[0].key), LARGE[0].value)


async def streams_resume(direct: Adapter, collection: Collection) -> None:
    async with Relay(collection.addresses()[0]).listening() as relay, direct.program.connect(relay.address) as client:
        relay.cut_after_bytes = 3 << 20
        expect("a scan with a limit", await client.scan("large", "large", limit="90"), LARGE[:90])
        marks = await Marks(client, "resume").create()
        relay.cut_after_bytes = 3 << 19
        expect("the buckets of a map call", [one["bucket"] for one in await marks.increment(padding=48 << 10)], list(range(BUCKETS)))
        await marks.verify()
        expect("the connections that were cut", relay.cuts, 2)


async def nothing_listens(direct: Adapter, _: Collection) -> None:
    with dead_address() as address:
        async with direct.program.connect(address) as client:
            # No write was sent, so the outcome is known.
            calls = (client.get("records", "a", b"a", timeout_ms=300), client.put("records", "a", b"a", b"", timeout_ms=300),
                     client.batch_get([("records", "a", b"a")], timeout_ms=300), client.scan("records", timeout_ms=300),
                     client.call("suite.echo", "a", timeout_ms=300), client.map_call("suite.count", {}, timeout_ms=300))
            await together(fails(call, "DeadlineExceeded", DEADLINE_EXCEEDED) for call in calls)


async def dead_address_and_proxy_are_ignored(direct: Adapter, collection: Collection) -> None:
    with dead_address() as dead:
        proxies = {name: f"http://{dead}" for name in ("grpc_proxy", "https_proxy", "http_proxy", "HTTPS_PROXY", "HTTP_PROXY")}
        proxies |= dict.fromkeys(("no_grpc_proxy", "no_proxy", "NO_PROXY"), "")
        async with direct.program.connect(dead, collection.addresses()[0], environment=proxies) as client:
            for number in range(8):
                await client.write("insert", "records", client.name, b"beside a dead address %d" % number, b"")
            expect("a scan", await client.scan("large", "large", limit="1"), LARGE[:1])


async def load_reaches_two_routers(direct: Adapter, collection: Collection) -> None:
    """Needs a collection with Int64 keys and two routers."""
    first, second = (Relay(address) for address in collection.addresses())
    async with first.listening(), second.listening(), direct.program.connect(first.address, second.address) as client:
        # Each router must get far more than a handshake. The rounds allow for one that connects late.
        for _ in range(100):
            await together(client.put("other", number, client.name.encode(), bytes(4096)) for number in range(32))
            if min(first.request_bytes, second.request_bytes) > 128 << 10:
                return
        raise Mismatch(f"the routers received {first.request_bytes} and {second.request_bytes} bytes")


CASES = (lost_responses, no_response_until_the_deadline, streams_resume, nothing_listens, dead_address_and_proxy_are_ignored)
