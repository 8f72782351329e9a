"""Records that several cases use."""

import secrets
from collections.abc import Iterable
from typing import Any

from adapter import Adapter, Json, Record, b64
from checks import expect, together

OWNERS = [f"owner-{number}" for number in range(60)]
# Small records in most buckets, and one sharding key with more records than a page holds.
PAGES = [Record(owner, "pages", b"%d" % number, owner.encode()) for owner in OWNERS for number in range(3)]
PAGES += [Record("many", "pages", b"%05d" % number, b"%d" % number) for number in range(1200)]
# 6 MiB, which exceeds gRPC's default limit and spans several pages.
LARGE = [Record("large", "large", b"%03d" % number, bytes([number]) * (64 << 10)) for number in range(96)]


def in_any_order(records: Iterable[Record]) -> list[Record]:
    return sorted(records, key=lambda record: (repr(record.sharding_key), record.space, record.key))


def put_json(space: str, key: bytes, value: bytes) -> Json:
    return {"space": space, "key": b64(key), "put": b64(value)}


async def store(client: Adapter, records: Iterable[Record]) -> None:
    await together(client.put(record.space, record.sharding_key, record.key, record.value) for record in records)


async def open_streams(client: Adapter) -> None:
    for _ in range(16):
        await client.get("records", client.name, b"warm-up")


def bare_id(ttl_ms: int = 0) -> Json:
    """Returns a new request ID without an expiry."""
    return {"client": str(secrets.randbits(64) | 1), "sequence": "1", "ttlMillis": ttl_ms}


def default_ttl(timeout_ms: int) -> float:
    """Returns the TTL, in seconds, that a client chooses for a call with this timeout."""
    return timeout_ms / 1000 + 10


class Counter:
    """A new counter, which shows how often an increment was applied."""

    def __init__(self, owner: str = "counter") -> None:
        self.owner = owner
        self.key = secrets.token_hex(8)

    async def increment(self, client: Adapter, **options: Any) -> int:
        return int(await client.call("suite.increment", self.owner, {"key": self.key}, **options))

    async def read(self, client: Adapter) -> int:
        return int(await client.get("counters", self.owner, self.key.encode()) or 0)


class Marks:
    """One counter for each owner, which the map call suite.mark increments all at once."""

    def __init__(self, client: Adapter, name: str) -> None:
        self.key = f"{client.name} {name}"
        self._client = client
        self._calls = 0

    async def create(self) -> Marks:
        await store(self._client, (Record(owner, "marks", self.key.encode(), b"0") for owner in OWNERS))
        return self

    async def increment(self, padding: int = 0, **options: Any) -> list[Json]:
        results = await self._client.map_call("suite.mark", {"key": self.key, "padding": padding}, write=True, **options)
        self._calls += 1
        expect("the errors of a map call", [one for one in results if "error" in one], [])
        expect("the marks that a map call reported", sum(one["value"]["count"] for one in results), len(OWNERS))
        return results

    async def verify(self) -> None:
        values = await self._client.batch_get([("marks", owner, self.key.encode()) for owner in OWNERS])
        expect(f"the marks after {self._calls} map calls", values, [b"%d" % self._calls] * len(OWNERS))
