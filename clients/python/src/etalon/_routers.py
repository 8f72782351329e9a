"""Finds the routers behind a list of addresses, and spreads calls over them.

gRPC's own balancing assigns a stream once, to a router that is connected at that moment, so long-lived streams pile up on
the first one. Resolving names here gives every router exactly one stream.
"""

import ipaddress
import itertools
import re
import socket
import threading
import time
from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

import grpc

from . import _liveness
from ._attempt import Attempt, Done, Failure, NotSent, closed, unavailable
from ._batch import CallQueue
from ._errors import Unauthenticated
from ._generated import store_pb2 as pb
from ._handshake import diagnose
from ._link import Link
from ._retry import Pacer
from ._secret_watcher import SecretWatcher

RESOLVE_SECONDS = 5.0
URGENT_RESOLVE_SECONDS = 0.5  # While no router is connected.
SECRET_POLL_SECONDS = 0.5
DIAGNOSE_SECONDS = 2.0
LIVENESS_SECONDS = 0.05
LONE_LIVENESS_SECONDS = 0.25  # With one router, calls have nowhere else to go.


class Address(NamedTuple):
    host: str
    port: int

    def __str__(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"


def parse_addresses(addresses: str | Sequence[str]) -> list[Address]:
    parsed = []
    for text in addresses.split(",") if isinstance(addresses, str) else addresses:
        match = re.fullmatch(r"(?:\[([^\]\s]+)\]|([^\s:/,\[\]]+)):([0-9]{1,5})", text.strip())
        if not match or not 0 < int(match[3]) < 65536:
            raise ValueError(f"a router address must be HOST:PORT or [IPV6]:PORT, not {text!r}")
        parsed.append(Address(match[1] or match[2], int(match[3])))
    if not parsed:
        raise ValueError("at least one router address is required")
    return list(dict.fromkeys(parsed))


def resolve(name: Address) -> set[Address]:
    return {Address(str(found[4][0]), name.port) for found in socket.getaddrinfo(name.host, name.port, type=socket.SOCK_STREAM)}


def _is_ip(host: str) -> bool:
    try:
        ipaddress.ip_address(host)
    except ValueError:
        return False
    return True


class Routers:
    """Thread-safe. It starts no thread and no connection before the first call."""

    def __init__(self, names: Sequence[Address], credentials: grpc.ChannelCredentials | None, watcher: SecretWatcher | None) -> None:
        self.pacer = Pacer()
        self._names = names
        self._credentials = credentials
        self._watcher = watcher
        self._queue = CallQueue()
        self._lock = threading.Lock()
        self._links: dict[tuple[Address, Address], Link] = {}  # Replaced, never changed, so readers need no lock.
        self._retired: list[Link] = []  # Of earlier versions of the Secret, until their calls have ended.
        self._unresolved: dict[Address, str] = {}
        self._diagnosis = ""  # Why a handshake with the Secret has failed.
        self._turn = itertools.count()
        self._started = False
        self._closed = threading.Event()

    def submit(self, request: pb.Request, size: int, deadline: float, done: Done[pb.Response], retry: bool, tolerance: float) -> Attempt:
        """Queues a call for the next Batch stream that can take it."""
        self._start()
        if rejection := self._rejection():
            done(rejection)
            return NotSent()
        return self._queue.submit(request, size, deadline, done, retry, tolerance)

    def pick(self) -> Link | Failure:
        """Returns the connected routers in turn, or why there is none."""
        self._start()
        if self._closed.is_set():
            return closed(lost=False)
        if ready := self._ready():
            ready = [link for link in ready if not link.avoided] or ready
            return ready[next(self._turn) % len(ready)]
        return self._rejection() or unavailable(self.situation(), lost=False)

    def situation(self) -> str:
        """Says what a call without a response is waiting for."""
        if self._ready():
            return "no response; the shard or the router may be down or overloaded"
        problems = [*self._unresolved.copy().values(), self._diagnosis, *(self._watcher.problems() if self._watcher else ())]
        return "; ".join([f"cannot connect to a router at {', '.join(map(str, self._names))}", *filter(None, problems)])

    def login_failure(self) -> Failure | None:
        """Returns a router's rejection of the Secret, even within the grace period, unless another router is connected."""
        failure = next(filter(None, (link.login_failure for link in self._links.values())), None)
        return None if failure is None or self._ready() else self._explained(failure)

    def close(self) -> None:
        with self._lock:
            self._closed.set()
            links, self._links, self._retired = [*self._links.values(), *self._retired], {}, []
        self._queue.close(closed(lost=False))
        for link in links:
            link.close()

    def _ready(self) -> list[Link]:
        return [link for link in self._links.values() if link.ready]

    def _rejection(self) -> Failure | None:
        """Returns a server's refusal of this client, unless another router is connected."""
        for link in self._links.values():
            if rejection := link.rejection:
                return None if self._ready() else rejection
        return None

    def _explained(self, failure: Failure) -> Failure:
        assert self._watcher
        message = "; ".join([f"the router rejects the credentials in {self._watcher.directory}: {failure.error.message}", *self._watcher.problems()])
        return replace(failure, error=Unauthenticated(failure.error.code, failure.error.reason, message))

    def _on_accepted(self, link: Link) -> None:
        if self._watcher:
            self._watcher.accepted(link.secret)
            self._diagnosis = ""

    def _on_rejected(self, link: Link, failure: Failure) -> None:
        if self._watcher and link.login_failure:
            self._reload(self._watcher)
            if not self._watcher.rejected(link.secret):
                return
            failure = self._explained(failure)
        link.rejection = failure
        if not self._ready():
            self._queue.fail_waiting(failure)

    def _start(self) -> None:
        if self._started:
            return
        with self._lock:
            if self._started:
                return
            self._started = True
        if self._watcher:
            threading.Thread(target=self._follow_secret, args=(self._watcher,), name="etalon secret", daemon=True).start()
            threading.Thread(target=self._follow_handshakes, name="etalon handshakes", daemon=True).start()
        for name in self._names:
            if _is_ip(name.host):
                self._update(name, {name})
            else:
                threading.Thread(target=self._follow, args=(name,), name=f"etalon {name}", daemon=True).start()
        threading.Thread(target=self._follow_liveness, name="etalon liveness", daemon=True).start()

    def _follow_liveness(self) -> None:
        now = 0.0
        while True:
            period, before = LONE_LIVENESS_SECONDS if len(self._links) == 1 else LIVENESS_SECONDS, time.monotonic()
            if self._closed.wait(period):
                return
            now += min(time.monotonic() - before, 2 * period)  # A pause of this process does not count against the routers.
            with self._lock:
                links = [*self._links.values(), *self._retired]
            dead = _liveness.check(links, now)
            for link in links:
                if link in dead:
                    self._reconnect(link)

    def _reconnect(self, dead: Link) -> None:
        with self._lock:
            successors = {key: self._connect(*key) for key, link in self._links.items() if link is dead}
            for successor in successors.values():
                successor.liveness = dead.liveness
            self._links = self._links | successors
        dead.abort()

    def _follow(self, name: Address) -> None:
        """Keeps the links of a name current. They stay as they are while it does not resolve."""
        due = 0.0
        while not self._closed.is_set():
            if time.monotonic() >= due or not self._ready():
                try:
                    self._update(name, resolve(name))
                    self._unresolved.pop(name, None)
                except (OSError, UnicodeError) as error:
                    self._unresolved[name] = f"cannot resolve {name.host}: {error}"
                due = time.monotonic() + RESOLVE_SECONDS
            self._closed.wait(URGENT_RESOLVE_SECONDS)

    def _follow_secret(self, watcher: SecretWatcher) -> None:
        while not self._closed.is_set():
            self._reload(watcher)
            self._closed.wait(SECRET_POLL_SECONDS)

    def _reload(self, watcher: SecretWatcher) -> None:
        """Reads the Secret, and replaces the links that have another version of it."""
        watcher.reload()
        with self._lock:
            outdated = {key: link for key, link in self._links.items() if link.secret is not watcher.current}
            self._links = self._links | {key: self._connect(*key) for key in outdated}
            self._retired = [link for link in self._retired if not link.closed] + list(outdated.values())
        for link in outdated.values():
            link.retire()

    def _follow_handshakes(self) -> None:
        """While no router is connected, finds out why from one router after another. This can block, so it has its own thread."""
        turn, delay = itertools.count(), SECRET_POLL_SECONDS
        while not self._closed.wait(delay):
            links, delay = list(self._links.items()), SECRET_POLL_SECONDS
            if not links or any(link.ready or link.login_failure for _, link in links):
                continue
            (_, address), link = links[next(turn) % len(links)]
            assert link.secret
            cause = diagnose(address.host, address.port, link.secret)
            self._diagnosis, delay = cause and f"{address}: {cause}", DIAGNOSE_SECONDS

    def _connect(self, name: Address, address: Address) -> Link:
        security = self._watcher.current if self._watcher else self._credentials
        return Link(str(address), str(name), security, self._queue, self._on_accepted, self._on_rejected)

    def _update(self, name: Address, addresses: set[Address]) -> None:
        with self._lock:
            if self._closed.is_set():
                return
            links = dict(self._links)
            gone = [links.pop(key) for key in self._links if key[0] == name and key[1] not in addresses]
            for address in addresses:
                if (name, address) not in links:
                    links[name, address] = self._connect(name, address)
            self._links = links
        for link in gone:
            link.close()
