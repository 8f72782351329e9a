"""A local collection, run by a real operator."""

import asyncio
import contextlib
import json
import os
import signal
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

from checks import Mismatch, until

BUCKETS = 48
SPACES = ("records", "other", "pages", "large", "counters", "marks")


class Collection:
    def __init__(self, directory: Path, spec: dict[str, Any]) -> None:
        self.directory = directory
        self.manifest = directory / "manifest.json"
        self._spec = {"version": "0.2.0", "bucketCount": BUCKETS, "spaces": [{"name": name} for name in SPACES]} | spec
        self._operator: asyncio.subprocess.Process | None = None
        directory.mkdir()
        self._write_manifest()

    @contextlib.asynccontextmanager
    async def running(self, bin_dir: Path, base_port: int) -> AsyncIterator[None]:
        with (self.directory / "operator.log").open("wb") as log:
            self._operator = await asyncio.create_subprocess_exec(
                bin_dir / "etalon-operator", "--platform", "local", "--manifest", self.manifest, "--data", self.directory,
                "--base-port", str(base_port), "--stop-children-on-exit", stdout=log, stderr=log)
        try:
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                self._operator.terminate()
            await self._operator.wait()

    def routers(self) -> list[dict[str, Any]]:
        return list(self._read("endpoints.json").get("routers", []))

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
        await self._replace("routers", router["name"], how)

    async def kill_leader(self) -> None:
        await until("a shard has a leader", lambda: self._read("status.json")["shards"][0].get("leader"))
        await self._replace("storages", self._read("status.json")["shards"][0]["leader"], signal.SIGKILL)

    async def scale(self, shards: int) -> None:
        self.change(shardNum=shards)
        await self.ready()
        await until("every shard has buckets", lambda: all(shard.get("buckets") for shard in self._read("status.json")["shards"]))

    async def _replace(self, kind: str, name: str, how: signal.Signals) -> None:
        def pid() -> int:
            return next((int(one.get("pid") or 0) for one in self._read("endpoints.json")[kind] if one["name"] == name), 0)

        if (old := pid()) <= 0:
            raise Mismatch(f"{name} is not running")
        os.kill(old, how)
        await until(f"the operator has restarted {name}", lambda: pid() > 0 and pid() != old)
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
