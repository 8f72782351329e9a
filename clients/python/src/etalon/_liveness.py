"""Tells a frozen or dead router from one that waits for a shard or has a slow link. No I/O happens here, and time is passed in.

gRPC's keep-alive cannot do that: it closes a connection whose ping waits behind data that is still arriving.
"""

import math
from collections.abc import Sequence
from typing import Protocol

PROBE_SECONDS = 0.2  # Without a response, while calls wait.
IDLE_PROBE_SECONDS = 10.0
MOVE_SECONDS = 0.2  # From avoiding a router to moving its calls.
RECONNECT_SECONDS = 15.0  # Only whole messages are visible, and 1 MiB takes 8.4 s at 1 Mbit/s.


class Patience:
    """A time that doubles whenever it has run out, and halves again after each `calm` seconds in which it has not."""

    def __init__(self, least: float, most: float, calm: float) -> None:
        self._least = self._seconds = least
        self._most = most
        self._calm = calm
        self._grown_at = 0.0

    def seconds(self, now: float) -> float:
        return max(math.ldexp(self._seconds, -int((now - self._grown_at) / self._calm)), self._least)

    def grow(self, now: float) -> None:
        self._seconds, self._grown_at = min(2 * self.seconds(now), self._most), now


class Liveness:
    """What `check` remembers about one router."""

    def __init__(self) -> None:
        self.move_after = Patience(MOVE_SECONDS, 16 * MOVE_SECONDS, calm=10)
        self.reconnect_after = Patience(RECONNECT_SECONDS, 4 * RECONNECT_SECONDS, calm=120)
        self.heard_at = -math.inf
        self.reset(math.inf)

    def reset(self, now: float) -> None:
        self.silent_since = now
        self.waiting_since = self.probed_at = self.avoided_at = math.inf
        self.moved = False


class Watched(Protocol):
    """A connection to a router."""

    liveness: Liveness

    @property
    def ready(self) -> bool:
        """Whether it has a stream that can carry calls and probes."""

    @property
    def waiting(self) -> bool:
        """Whether the router owes a response."""

    def take_heard(self) -> bool:
        """Returns whether the router has sent anything since the last time."""

    def probe(self) -> None:
        """Sends a request that the router answers at once, unless one is in flight."""

    def avoid(self, avoided: bool) -> None:
        """Sets whether new calls stay away."""

    def move_calls(self, stalled: float) -> None:
        """Fails the attempts that tolerate no stall of this many seconds, so that they are retried."""


def check(links: Sequence[Watched], now: float) -> list[Watched]:
    """Probes and avoids unresponsive routers. Returns the connections that must be replaced."""
    for link in links:
        _observe(link, now)
    ready = [link for link in links if link.ready]
    last_heard = max((link.liveness.heard_at for link in ready), default=-math.inf)
    # Silence counts against a router only if another one responds meanwhile. Otherwise this machine or its network is slow.
    compare = any(last_heard <= link.liveness.probed_at <= now for link in ready)
    for link in ready:
        state = link.liveness
        if compare or state.probed_at <= now:
            state.probed_at = min(state.probed_at, now)
            link.probe()
        avoided = state.probed_at < last_heard
        state.avoided_at = min(state.avoided_at, now) if avoided else math.inf
        link.avoid(avoided)
        if now - state.avoided_at >= state.move_after.seconds(now):
            state.moved = True
            link.move_calls(now - state.avoided_at)
    dead = [link for link in ready if now - link.liveness.probed_at >= link.liveness.reconnect_after.seconds(now)]
    for link in dead:
        link.liveness.reconnect_after.grow(now)
        link.liveness.reset(now)
    return dead


def _observe(link: Watched, now: float) -> None:
    state, waiting = link.liveness, link.waiting
    if link.take_heard():
        if state.moved:  # The router was only slow.
            state.move_after.grow(now)
        state.heard_at = now
        state.reset(now)
    elif not link.ready:  # It cannot be probed, so its silence proves nothing. Only the keep-alive ends it.
        state.reset(now)
    state.silent_since = min(state.silent_since, now)
    state.waiting_since = min(state.waiting_since, now) if waiting else math.inf
    if now - state.waiting_since >= PROBE_SECONDS or now - state.silent_since >= IDLE_PROBE_SECONDS:
        state.probed_at = min(state.probed_at, now)
