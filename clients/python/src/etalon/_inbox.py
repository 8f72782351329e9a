"""Passes outcomes from gRPC's threads to an event loop, with one wake-up for all that arrive together."""

import asyncio
import contextlib
import threading
from collections import deque
from typing import Any

_local = threading.local()


def settle(future: asyncio.Future[Any], outcome: object) -> None:
    if not future.done():
        future.set_result(outcome)


class Inbox:
    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.loop = loop
        self._outcomes: deque[tuple[asyncio.Future[Any], object]] = deque()  # At most one for each attempt.
        self._woken = False

    def deliver(self, future: asyncio.Future[Any], outcome: object) -> None:
        """Settles a future of the loop from any thread."""
        self._outcomes.append((future, outcome))
        if not self._woken:
            self._woken = True
            with contextlib.suppress(RuntimeError):  # The loop has been closed, so nothing waits for the outcome.
                self.loop.call_soon_threadsafe(self._drain)

    def _drain(self) -> None:
        self._woken = False  # This comes first, so an outcome is either seen below or wakes the loop again.
        while self._outcomes:
            settle(*self._outcomes.popleft())


def inbox_of(running: asyncio.AbstractEventLoop) -> Inbox:
    inbox: Inbox | None = getattr(_local, "inbox", None)
    if inbox is None or inbox.loop is not running:
        inbox = _local.inbox = Inbox(running)
    return inbox
