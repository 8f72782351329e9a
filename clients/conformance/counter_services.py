"""Runs the services of examples/counter through faults and SIGTERM. Each acknowledged increment must count once, and no other.

Usage: counter_services.py BIN_DIR COMMAND...
"""

import asyncio
import collections
import contextlib
import itertools
import os
import random
import shlex
import signal
import sys
import tempfile
from collections.abc import AsyncIterator
from pathlib import Path

from checks import WAIT_SECONDS, Mismatch, expect, together, until
from collection import Collection

CALLERS = 8
SPEC = {"version": "0.4.0", "shardNum": 2, "replicasPerShard": 3, "router": {"replicas": 2}, "security": {},
        "shardBy": {"field": "name", "type": "String", "hash": "Murmur3"},
        "users": [{"name": "service", "authentication": "Password", "grants": [{"space": "counters", "allow": ["Read", "Write"]}]}]}


class Service:
    def __init__(self, process: asyncio.subprocess.Process, port: int) -> None:
        self.process = process
        self.counts: dict[str, list[int]] = collections.defaultdict(list)
        self._port = port
        self._stopping = False

    async def request(self, method: str, name: str) -> int:
        reader, writer = await asyncio.open_connection("127.0.0.1", self._port)
        with contextlib.closing(writer):
            writer.write(f"{method} /counters/{name} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".encode())
            response = await asyncio.wait_for(reader.read(), WAIT_SECONDS)
        if not response:
            raise ConnectionError("no response")
        if not response.startswith(b"HTTP/1.1 200"):
            raise Mismatch(f"{method} {name} returned {response!r}")
        return int(response.partition(b"\r\n\r\n")[2])

    async def load(self) -> None:
        for number in itertools.count():
            name = f"{self._port}-{number % 50}"
            try:
                count = await self.request("POST", name)
            except OSError:
                if self._stopping:
                    return
                raise
            self.counts[name].append(count)

    def total(self) -> int:
        return sum(map(len, self.counts.values()))

    async def stop(self) -> None:
        self._stopping = True
        self.process.terminate()
        # A JVM reports the signal in its exit code after its shutdown hooks have run.
        expect("a clean exit", await asyncio.wait_for(self.process.wait(), WAIT_SECONDS) in (0, 128 + signal.SIGTERM), True)


@contextlib.asynccontextmanager
async def running(command: str, secret: Path) -> AsyncIterator[Service]:
    process = await asyncio.create_subprocess_exec(*shlex.split(command), stdout=asyncio.subprocess.PIPE, env=os.environ | {"ETALON_SECRET_DIR": str(secret)})
    try:
        assert process.stdout
        yield Service(process, int(await asyncio.wait_for(process.stdout.readline(), WAIT_SECONDS)))
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()


async def disturb(collection: Collection, services: list[Service]) -> None:
    async def progress() -> None:
        goals = [(service, service.total() + 200) for service in services]
        await until("all services count", lambda: all(service.total() >= goal for service, goal in goals))

    await progress()
    for fault in (collection.kill_routers, collection.kill_leader):
        await fault()
        await progress()
    collection.change(shardNum=4)
    await until("buckets move", lambda: len(collection.storages()) == 12)
    await collection.kill_routers()
    await collection.scale(4)
    await progress()
    await together(service.stop() for service in services)


async def main(bin_dir: Path, commands: list[str], work: Path) -> None:
    collection = Collection(work / "counters", SPEC)
    async with collection.running(bin_dir, random.randrange(10000, 30000)), contextlib.AsyncExitStack() as stack:
        await collection.ready()
        await collection.secured()
        services = [await stack.enter_async_context(running(command, collection.secret("service"))) for command in commands]
        await together([disturb(collection, services), *(service.load() for service in services * CALLERS)])
        for command, service in zip(commands, services, strict=True):
            reader = await stack.enter_async_context(running(command, collection.secret("service")))
            for name, counts in service.counts.items():
                expect(f"the results for {name}", sorted(counts), list(range(1, await reader.request("GET", name) + 1)))
            print(f"{command}: {service.total()} increments, each counted once")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        asyncio.run(main(Path(sys.argv[1]).resolve(), sys.argv[2:], Path(directory)))
