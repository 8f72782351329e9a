"""Finds the routers behind a list of addresses, and spreads calls over them.

gRPC's own balancing assigns a stream once, to a router that is connected at that moment, so long-lived streams pile up on
the first one. Resolving names here gives every router exactly one stream.
"""

import functools
import ipaddress
import itertools
import re
import socket
import threading
import time
import weakref
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import NamedTuple

import grpc

from . import _liveness, _process
from ._attempt import Failure, closed, unavailable
from ._batch import BatchCall, CallQueue
from ._errors import Unauthenticated
from ._handshake import diagnose
from ._link import Link
from ._retry import Pacer
from ._secret_watcher import SecretWatcher
from ._threads import UNKNOWN_OWNER, Worker, spawn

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


# With their processes. A child never releases those that it inherits: their destructors would act on the parent's connections.
_open: dict[Routers, _process.Process] = {}


def open_routers() -> list[Routers]:
    """Returns the connections of this process, including those of collected clients that have not closed yet."""
    return [routers for routers, process in _open.copy().items() if process is _process.current()]


class Routers:
    """Its public methods are safe for callers, in the sense of _threads.py.

    It starts no thread and no connection before the first call, and closes itself when `client` is collected.
    """

    def __init__(self, names: Sequence[Address], credentials: grpc.ChannelCredentials | None, watcher: SecretWatcher | None, client: object) -> None:
        self.pacer = Pacer()
        self.worker = Worker()
        self.queue = CallQueue()
        self.client = weakref.ref(client)
        self.closing = False
        self._names = names
        self._credentials = credentials
        self._watcher = watcher
        self._lock = threading.Lock()
        self._links: dict[tuple[Address, Address], Link] = {}  # Replaced, never changed, so readers need no lock.
        self._retired: list[Link] = []  # Of earlier versions of the Secret, until their calls have ended.
        self._unresolved: dict[Address, str] = {}
        self._diagnosis = ""  # Why a handshake with the Secret has failed.
        self._turn = itertools.count()
        self._posted = False
        self._unstarted: list[Callable[[], None]] | None = None
        self._checked_at = 0.0
        self._liveness_time = 0.0  # A pause of this process does not count against the routers.
        self._closed = threading.Event()
        self._after_close: list[Callable[[], object]] = []

    def submit(self, call: BatchCall, retry: bool) -> None:
        """Queues a call for the next Batch stream that can take it."""
        self._start()
        if failure := (closed(lost=False) if self.closing else self._rejection()):
            call.done(failure)
        else:
            self.queue.submit(call, retry)

    def pick(self) -> Link | Failure:
        """Returns the connected routers in turn, or why there is none."""
        self._start()
        if self.closing:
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

    def may_need(self, owner: object) -> bool:
        """Whether calls may depend on a thread with this result of `current_owner`. A link is ready only after its threads have started."""
        return owner is self.worker or (owner is UNKNOWN_OWNER and self in _open and not self._ready())

    def close(self) -> None:
        """Fails new calls, and lets the worker do the rest."""
        self.closing = True
        if self in _open:
            self.worker.hurry(self._tend)

    def after_close(self, done: Callable[[], object]) -> None:
        """Follows `close`. It calls `done` at least once, on any thread, when no connection is left."""
        if self in _open:
            self._after_close.append(done)
        if self not in _open:
            done()

    def _ready(self) -> list[Link]:
        return [link for link in self._links.values() if link.ready]

    def _rejection(self) -> Failure | None:
        """Returns a server's refusal of this client, unless another router is connected or the Secret has changed since."""
        for link in self._links.values():
            if (rejection := link.rejection) and (self._watcher is None or link.secret is self._watcher.current):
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
            self.queue.fail_waiting(failure)

    def _start(self) -> None:
        if not (self._posted or self.closing):
            self.worker.post(self._tend)
            self._posted = True  # This comes last, so the next call repeats an interrupted start.

    def _startup(self) -> list[Callable[[], None]]:
        steps: list[Callable[[], None]] = []
        if self._watcher:
            steps.append(functools.partial(spawn, "secret", functools.partial(self._follow_secret, self._watcher)))
            steps.append(functools.partial(spawn, "handshakes", self._follow_handshakes))
        for name in self._names:
            if _is_ip(name.host):
                steps.append(functools.partial(self._update, name, {name}))
            else:
                steps.append(functools.partial(spawn, str(name), functools.partial(self._follow, name)))
        return steps

    def _tend(self) -> float | None:
        """The worker's job from the first call until the end."""
        if self._closed.is_set():
            return None
        _open[self] = _process.current()  # This comes first, so `close` is either seen below or sees that there is something to close.
        if self.closing or self.client() is None:
            self._shut_down()
            return None
        if self._unstarted is None:
            self._unstarted = self._startup()
        while self._unstarted:  # After an exception, the worker calls this again.
            self._unstarted[0]()
            del self._unstarted[0]
        period, now = LONE_LIVENESS_SECONDS if len(self._links) == 1 else LIVENESS_SECONDS, time.monotonic()
        self._liveness_time += min(now - self._checked_at, 2 * period)
        self._checked_at = now
        with self._lock:
            links = [*self._links.values(), *self._retired]
        dead = _liveness.check(links, self._liveness_time)
        for link in links:
            if link in dead:
                self._reconnect(link)
        return period

    def _shut_down(self) -> None:
        self.closing = True
        with self._lock:
            self._closed.set()
            links, self._links, self._retired = [*self._links.values(), *self._retired], {}, []
        self.queue.close(closed(lost=False))
        try:
            spawn("close", lambda: self._close_links(links))  # gRPC can block, and the worker still has calls to end.
        except RuntimeError:  # The process cannot start another thread.
            self._close_links(links)

    def _close_links(self, links: list[Link]) -> None:
        for link in links:
            link.close()
        del _open[self]
        while self._after_close:
            self._after_close.pop()()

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
        return Link(str(address), str(name), security, self.queue, self._on_accepted, self._on_rejected)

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
