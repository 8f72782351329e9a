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
from typing import NamedTuple

import grpc

from ._attempt import Attempt, Done, Failure, NotSent, closed, unavailable
from ._batch import CallQueue
from ._generated import store_pb2 as pb
from ._link import Link

RESOLVE_SECONDS = 5.0
URGENT_RESOLVE_SECONDS = 0.5  # While no router is connected.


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
    """Thread-safe. It starts no thread and no connection before the first call, so a process can fork until then."""

    def __init__(self, names: Sequence[Address], credentials: grpc.ChannelCredentials | None) -> None:
        self._names = names
        self._credentials = credentials
        self._queue = CallQueue()
        self._lock = threading.Lock()
        self._links: dict[tuple[Address, Address], Link] = {}  # Replaced, never changed, so readers need no lock.
        self._unresolved: dict[Address, str] = {}
        self._turn = itertools.count()
        self._started = False
        self._closed = threading.Event()

    def submit(self, request: pb.Request, size: int, deadline: float, done: Done[pb.Response]) -> Attempt:
        """Queues a call for the next Batch stream that can take it."""
        self._start()
        if rejection := self._rejection():
            done(rejection)
            return NotSent()
        return self._queue.submit(request, size, deadline, done)

    def pick(self) -> Link | Failure:
        """Returns the connected routers in turn, or why there is none."""
        self._start()
        if self._closed.is_set():
            return closed(lost=False)
        if ready := self._ready():
            return ready[next(self._turn) % len(ready)]
        return self._rejection() or unavailable(self.situation(), lost=False)

    def situation(self) -> str:
        """Says what a call without a response is waiting for."""
        if self._ready():
            return "the router did not respond"
        problems = "".join(f"; {problem}" for problem in list(self._unresolved.values()))
        return f"cannot connect to a router at {', '.join(map(str, self._names))}{problems}"

    def close(self) -> None:
        with self._lock:
            self._closed.set()
            links, self._links = self._links, {}
        self._queue.close(closed(lost=False))
        for link in links.values():
            link.close()

    def _ready(self) -> list[Link]:
        return [link for link in self._links.values() if link.ready]

    def _rejection(self) -> Failure | None:
        """Returns a server's refusal of this client, unless another router is connected."""
        rejection = next(filter(None, (link.rejection for link in self._links.values())), None)
        return None if rejection is None or self._ready() else rejection

    def _on_rejected(self, failure: Failure) -> None:
        if not self._ready():
            self._queue.fail_waiting(failure)

    def _start(self) -> None:
        if self._started:
            return
        with self._lock:
            if self._started:
                return
            self._started = True
        for name in self._names:
            if _is_ip(name.host):
                self._update(name, {name})
            else:
                threading.Thread(target=self._follow, args=(name,), name=f"etalon {name}", daemon=True).start()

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

    def _update(self, name: Address, addresses: set[Address]) -> None:
        with self._lock:
            if self._closed.is_set():
                return
            links = dict(self._links)
            gone = [links.pop(key) for key in self._links if key[0] == name and key[1] not in addresses]
            for address in addresses:
                if (name, address) not in links:
                    links[name, address] = Link(str(address), str(name), self._credentials, self._queue, self._on_rejected)
            self._links = links
        for link in gone:
            link.close()
