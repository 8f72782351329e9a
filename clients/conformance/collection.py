"""A local collection, run by a real operator."""

import asyncio
import contextlib
import json
import os
import shutil
import signal
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

from checks import WAIT_SECONDS, Mismatch, polling, until

BUCKETS = 48
SPACES = ("records", "other", "pages", "large", "counters", "marks")
WITH_FUNCTIONS = {"shardBy": {"field": "owner", "type": "String", "hash": "Crc32"}, "functionsConfigMapRef": {"name": "functions"}}


class Collection:
    def __init__(self, directory: Path, spec: dict[str, Any]) -> None:
        self.directory = directory
        self.manifest = directory / "manifest.json"
        self._spec = {"version": "0.2.0", "bucketCount": BUCKETS, "spaces": [{"name": name} for name in SPACES]} | spec
        self._operator: asyncio.subprocess.Process | None = None
        self._bin_dir = Path()
        directory.mkdir()
        if "functionsConfigMapRef" in spec:
            shutil.copytree(Path(__file__).parent / "functions", directory / "functions")
        self._write_manifest()

    @contextlib.asynccontextmanager
    async def running(self, bin_dir: Path, base_port: int, environment: dict[str, str] | None = None) -> AsyncIterator[None]:
        self._bin_dir = bin_dir
        with (self.directory / "operator.log").open("wb") as log:
            self._operator = await asyncio.create_subprocess_exec(
                bin_dir / "etalon-operator", "--platform", "local", "--manifest", self.manifest, "--data", self.directory,
                "--base-port", str(base_port), "--stop-children-on-exit", stdout=log, stderr=log, env=os.environ | (environment or {}))
        try:
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                self._operator.terminate()
            await self._operator.wait()

    def routers(self) -> list[dict[str, Any]]:
        return list(self._read("endpoints.json").get("routers", []))

    def storages(self) -> list[dict[str, Any]]:
        return list(self._read("endpoints.json").get("storages", []))

    def addresses(self) -> list[str]:
        return [router["address"] for router in self.routers()]

    def secret(self, user: str) -> Path:
        return self.directory / "secrets" / f"{self.directory.name}-user-{user}"

    def router_secret(self) -> Path:
        return self.directory / "secrets" / f"{self.directory.name}-router-tls"

    def change(self, **fields: object) -> None:
        self._spec |= fields
        self._write_manifest()

    async def secured(self) -> None:
        await until("the collection is secured and no rotation is in progress", lambda: any(
            (one["type"], one["reason"]) == ("Secure", "Secured") for one in self._read("status.json")["conditions"]))

    async def ready(self) -> None:
        def is_ready() -> bool:
            if self._operator is None or self._operator.returncode is not None:
                raise Mismatch(f"the operator has exited: {(self.directory / 'operator.log').read_text()[-1000:]}")
            status = self._read("status.json")
            if status.get("manifestErrors"):
                raise Mismatch(f"the manifest is invalid: {status['manifestErrors']}")
            return len(status.get("shards", [])) == self._spec["shardNum"] and any(
                (one["type"], one["status"]) == ("Ready", "True") for one in status["conditions"])

        await until(f"the collection is ready with {self._spec['shardNum']} shards", is_ready)

    async def restart_router(self, how: signal.Signals) -> None:
        (router,) = self.routers()
        await self._replace(router["name"], how)

    async def kill_routers(self) -> None:
        for router in self.routers():
            await self._replace(router["name"], signal.SIGKILL)

    async def kill_leader(self) -> None:
        await until("a shard has a leader", lambda: self._read("status.json")["shards"][0].get("leader"))
        await self._replace(self._read("status.json")["shards"][0]["leader"], signal.SIGKILL)

    async def scale(self, shards: int) -> None:
        self.change(shardNum=shards)
        await self.ready()
        await until("every shard has buckets", lambda: all(shard.get("buckets") for shard in self._read("status.json")["shards"]))

    @contextlib.contextmanager
    def paused(self, name: str) -> Iterator[None]:
        """Stops a router or storage with SIGSTOP, and also the operator, which would replace it."""
        assert self._operator
        with contextlib.ExitStack() as stack:
            for pid in (self._operator.pid, self._running_pid(name)):
                os.kill(pid, signal.SIGSTOP)
                stack.callback(os.kill, pid, signal.SIGCONT)
            yield

    async def ctl(self, *arguments: str) -> Any:
        """Runs etalonctl and returns its JSON output."""
        process = await asyncio.create_subprocess_exec(
            self._bin_dir / "etalonctl", "--data", self.directory, "-o", "json", "--timeout", str(WAIT_SECONDS), *arguments,
            stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.PIPE)
        output, errors = await process.communicate()
        if process.returncode:
            raise Mismatch(f"etalonctl {' '.join(arguments)} exited with {process.returncode}: {errors.decode()}")
        return json.loads(output)

    async def storage_info(self) -> dict[str, Any]:
        """Returns the Info response of the only storage."""
        (storage,) = (await self.ctl("report"))["storages"].values()
        return dict(storage["info"])

    async def owner_on(self, shard: str) -> str:
        """Returns a sharding key whose bucket is on `shard`."""
        for number in range(BUCKETS):
            if (await self.ctl("route", str(number)))[0]["shard"] == shard:
                return str(number)
        raise Mismatch(f"found no sharding key on {shard}")

    async def move(self, owner: str, shard: str) -> None:
        """Moves the bucket of a sharding key. The rebalancer must be disabled."""
        bucket = (await self.ctl("route", owner))[0]["bucket"]
        async for _ in polling(f"bucket {bucket} is active on {shard}", 0.5):
            # An election can reject or abort the move, and a move in progress rejects a second one.
            with contextlib.suppress(Mismatch):
                if any(one["bucket"] == bucket for one in await self.ctl("buckets", "--shard", shard, "--status", "ACTIVE")):
                    return
                await self.ctl("move", str(bucket), shard)

    def _pid(self, name: str) -> int:
        endpoints = self._read("endpoints.json")
        return next((int(one.get("pid") or 0) for one in endpoints["routers"] + endpoints["storages"] if one["name"] == name), 0)

    def _running_pid(self, name: str) -> int:
        if (pid := self._pid(name)) <= 0:
            raise Mismatch(f"{name} is not running")
        return pid

    async def _replace(self, name: str, how: signal.Signals) -> None:
        os.kill(old := self._running_pid(name), how)
        await until(f"the operator has restarted {name}", lambda: 0 < self._pid(name) != old)
        await self.ready()

    def _write_manifest(self) -> None:
        draft = self.manifest.with_suffix(".new")
        draft.write_text(json.dumps({"apiVersion": "sharding.etalon.dev/v1alpha1", "kind": "ShardedCollection",
                                     "metadata": {"name": self.directory.name}, "spec": self._spec}))
        draft.replace(self.manifest)

    def _read(self, name: str) -> dict[str, Any]:
        try:
            return dict(json.loads((self.directory / name).read_text()))
        except FileNotFoundError:
            return {}
