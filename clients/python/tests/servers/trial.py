"""Runs the application under one server or task queue, and checks what it has stored."""

import contextlib
import http.client
import json
import os
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import etalon
from setups import HTTP, STDIN, Setup

WAIT_SECONDS = 120


def wait_until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.05)


class Trial:
    """`work` has the application and the client in `code`. `port` is for the HTTP server or for Redis."""

    def __init__(self, setup: Setup, used: bool, work: Path, routers: str, port: int) -> None:
        self.directory = work / f"{setup.name}-{'used' if used else 'created'}"
        self._setup = setup
        self._used = used
        self._code = work / "code"
        self._routers = routers
        self._port = port
        self._sent = 0
        self._environment = os.environ | {
            "APP_DIRECTORY": str(self.directory), "APP_ROUTERS": routers, "APP_PORT": str(port), "APP_REDIS": f"redis://127.0.0.1:{port}",
            "APP_PYTHON_HOME": sys.base_prefix,
            "PYTHONPATH": f"{self._code}:{os.environ.get('PYTHONPATH', '')}"}

    def run(self) -> str:
        """Returns what happened, or raises an exception if that is not what the setup expects."""
        setup = self._setup
        self.directory.mkdir()
        (self.directory / "outcomes").touch()
        (self.directory / "outcomes").chmod(0o666)  # Apache's workers do not run as root.
        with contextlib.ExitStack() as stack:
            if setup.feed not in (HTTP, STDIN):
                stack.enter_context(self._running(["redis-server", "--bind", "127.0.0.1", "--port", str(self._port), "--save", ""]))
                wait_until("Redis listens", self._listening)
            command = [word.format(python=sys.executable, port=self._port, redis=self._environment["APP_REDIS"]) for word in setup.command.split()]
            server = stack.enter_context(self._running(command))
            if setup.feed == HTTP:
                wait_until("the server listens", lambda: server.poll() is not None or self._listening())
            wait_until(f"{setup.processes} processes have run jobs", lambda: self._run_jobs(server))
            self._stop(server)
        errors = set(self._outcomes("error"))
        if remedy := setup.remedy or (self._used and setup.remedy_if_used):
            assert errors and all(error.startswith("RuntimeError") and remedy in error for error in errors), f"expected {remedy!r}, not {errors}"
            return f"fails with the remedy: {remedy}"
        assert not errors, errors
        with etalon.Client(self._routers) as client:
            stored = len(list(client.scan(self.directory.name, "records")))
        assert stored == self._sent, f"{self._sent} puts succeeded, but {stored} are stored"
        assert sorted(self._outcomes("count")) == list(range(1, self._sent + 1)), "increments were lost or repeated"
        return f"works: {stored} jobs in {len(set(self._outcomes('pid')))} processes"

    @contextlib.contextmanager
    def _running(self, command: list[str]) -> Iterator[subprocess.Popen[bytes]]:
        environment = self._environment | {"APP_USE_AT_IMPORT": "1" if self._used else ""}
        if self._used and (self._setup.remedy or self._setup.remedy_if_used):
            # The fork handlers of gRPC sometimes abort a child before it has run the client, which no test can then observe.
            environment["GRPC_ENABLE_FORK_SUPPORT"] = "0"
        with (self.directory / "log").open("ab") as log, subprocess.Popen(
                command, cwd=self._code, env=environment, stdin=subprocess.PIPE, stdout=log, stderr=log, bufsize=0, start_new_session=True) as process:
            try:
                yield process
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)

    def _stop(self, server: subprocess.Popen[bytes]) -> None:
        """The client must not keep its host from exiting."""
        server.stdin.close()
        if self._setup.feed != STDIN:
            server.terminate()
        server.wait(WAIT_SECONDS)
        log = (self.directory / "log").read_text(errors="replace")
        assert "NO MERCY" not in log, "uWSGI had to kill a worker"
        assert "Segmentation Fault" not in log, "a worker of uWSGI has crashed"

    def _run_jobs(self, server: subprocess.Popen[bytes]) -> bool:
        """Returns whether enough have run. One fast process may have taken them all."""
        keys = [str(self._sent + index) for index in range(self._setup.jobs)]
        self._sent += len(keys)
        if self._setup.feed == HTTP:
            with ThreadPoolExecutor(8) as threads:
                list(threads.map(self._request, keys))
        elif self._setup.feed == STDIN:
            server.stdin.write("".join(f"{key}\n" for key in keys).encode())
        else:
            subprocess.run([sys.executable, self._setup.feed, *keys], cwd=self._code, env=self._environment, check=True, timeout=WAIT_SECONDS)
        wait_until("all jobs have ended", lambda: server.poll() is not None or len(self._outcomes("pid")) >= self._sent)
        assert server.returncode is None, f"the server has exited with {server.returncode}"
        return len(set(self._outcomes("pid"))) >= self._setup.processes

    def _request(self, key: str) -> None:
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self._port, timeout=WAIT_SECONDS)) as connection:
            connection.request("GET", f"/?{key}")
            status = connection.getresponse().status
            assert status == 200, f"the server responded with {status}"

    def _listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self._port)) == 0

    def _outcomes(self, field: str) -> list[Any]:
        complete_lines = (self.directory / "outcomes").read_text().split("\n")[:-1]
        return [outcome[field] for outcome in map(json.loads, complete_lines) if field in outcome]
