"""Records that several cases use."""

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


class Marks:
    """One counter for each owner, which the map call suite.mark increments all at once."""

    def __init__(self, client: Adapter, name: str) -> None:
        self.key = f"{client.name} {name}"
        self._client = client
        self._calls = 0

    async def create(self) -> "Marks":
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
