"""A load whose result shows every call that failed, was lost or was applied twice."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence

from adapter import Adapter
from checks import expect, together, until
from fixtures import OWNERS, PAGES, Marks, in_any_order

COUNTERS = 4
INSERTERS = 2
# Leaves the processor to the collection, while a call of each kind is still in progress most of the time.
PAUSE_SECONDS = 0.002


class Load:
    """The calls of one client. Each worker repeats one kind of call until `stop`."""

    def __init__(self, client: Adapter, name: str) -> None:
        self._client = client
        self._key = f"{client.name} {name}"
        self._marks = Marks(client, name)
        self._stopping = False
        self._steps: list[Callable[[int, int], Awaitable[None]]] = [
            *[self._increment] * COUNTERS, *[self._insert] * INSERTERS, self._scan, self._mark]
        self._workers: list[asyncio.Task[None]] = []
        self.finished = [0] * len(self._steps)  # The calls of each worker.

    async def start(self) -> None:
        await self._marks.create()
        self._workers = [asyncio.create_task(self._work(worker)) for worker in range(len(self._steps))]

    async def progress(self) -> None:
        """Waits until every worker has begun and finished another call, or has failed."""
        goals = [count + 2 for count in self.finished]
        await until(f"{self._client.name} makes progress", lambda: all(
            task.done() or count >= goal for task, count, goal in zip(self._workers, self.finished, goals, strict=True)))

    async def stop(self) -> None:
        self._stopping = True
        await together(self._workers)

    async def verify(self) -> None:
        await self._marks.verify()
        counters = await self._client.batch_get([("counters", OWNERS[worker], self._key.encode()) for worker in range(COUNTERS)])
        expect(f"the counters of {self._key}", counters, [b"%d" % count for count in self.finished[:COUNTERS]])
        for worker in range(COUNTERS, COUNTERS + INSERTERS):
            keys = [self._inserted(worker, number) for number in range(self.finished[worker])]
            for start in range(0, len(keys), 1000):
                part = keys[start:start + 1000]
                expect(f"the inserts of {self._key}", await self._client.batch_get(part), [key for _, _, key in part])

    async def _work(self, worker: int) -> None:
        while not self._stopping:
            await self._steps[worker](worker, self.finished[worker])
            self.finished[worker] += 1
            await asyncio.sleep(PAUSE_SECONDS)

    async def _increment(self, worker: int, number: int) -> None:
        expect(f"an increment of {self._key}", await self._client.call("suite.increment", OWNERS[worker], {"key": self._key}), number + 1)

    def _inserted(self, worker: int, number: int) -> tuple[str, str, bytes]:
        return "other", OWNERS[number % len(OWNERS)], f"{self._key} {worker} {number}".encode()

    async def _insert(self, worker: int, number: int) -> None:
        space, owner, key = self._inserted(worker, number)
        await self._client.write("insert", space, owner, key, key)

    async def _scan(self, _worker: int, _number: int) -> None:
        expect(f"a scan by {self._client.name}", in_any_order(await self._client.scan("pages")), in_any_order(PAGES))

    async def _mark(self, _worker: int, _number: int) -> None:
        await self._marks.increment()


async def under_load(clients: Sequence[Adapter], name: str, fault: Callable[[], Awaitable[None]]) -> str:
    """Runs `fault` while all clients work, checks every result, and returns a summary."""
    loads = [Load(client, name) for client in clients]
    try:
        await together(load.start() for load in loads)
        await together(load.progress() for load in loads)
        await fault()
        await together(load.progress() for load in loads)
    finally:
        await together(load.stop() for load in loads)
    await together(load.verify() for load in loads)
    return f"{sum(sum(load.finished) for load in loads)} calls"
