"""A case with a collection of its own, so that it can stop processes and wait for a TTL while other cases do the same."""

import contextlib
import enum
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from adapter import Adapter, Json, Program
from checks import for_each
from collection import WITH_FUNCTIONS, Collection
from fixtures import open_streams
from relay import Relay

TWO_ROUTERS = {"router": {"replicas": 2}}


class Stage(enum.Enum):
    QUICK = enum.auto()  # These mostly wait, and run at the same time.
    BUSY = enum.auto()  # These would starve the relays of other scenarios, and run one after the other.
    SLOW = enum.auto()  # Like QUICK, with --slow.
    HEAVY = enum.auto()  # Like BUSY, with --slow.


@dataclass(frozen=True)
class Scenario:
    name: str
    case: Callable[[Sequence[Program], Collection], Awaitable[None]]
    stage: Stage = Stage.QUICK
    spec: Json = field(default_factory=dict)  # How the collection differs from one storage and one router.
    environment: dict[str, str] = field(default_factory=dict)  # Of the servers.
    old_servers: bool = False  # Whether it also holds with servers of version 0.2.0.

    async def run(self, programs: Sequence[Program], bin_dir: Path, work: Path, base_port: int) -> None:
        (work / self.name).mkdir()
        smallest: Json = {"shardNum": 1, "replicasPerShard": 1, "router": {"replicas": 1}}
        collection = Collection(work / self.name / "own", smallest | WITH_FUNCTIONS | self.spec)
        async with collection.running(bin_dir, base_port, self.environment):
            await collection.ready()
            await self.case(programs, collection)


@contextlib.asynccontextmanager
async def behind_relays(programs: Sequence[Program], router: str, *others: str) -> AsyncIterator[dict[Adapter, Relay]]:
    """Starts clients that each reach `router` through a relay of their own, and `others` directly."""
    async with contextlib.AsyncExitStack() as stack:
        relays = {}
        for program in programs:
            relay = await stack.enter_async_context(Relay(router).listening())
            relays[await stack.enter_async_context(program.connect(relay.address, *others))] = relay
        await for_each(relays, open_streams)
        yield relays
