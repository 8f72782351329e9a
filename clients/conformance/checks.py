"""Assertions and waits."""

import asyncio
import contextlib
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import Protocol

WAIT_SECONDS = 120


class Mismatch(Exception):
    """A client, or the collection, did not do what the case expects."""


class TooSlow(Mismatch):
    """A call timed out before the case had set up its fault."""


class Named(Protocol):
    @property
    def name(self) -> str: ...


def brief(value: object) -> str:
    text = repr(value)
    return text if len(text) <= 400 else f"{text[:300]} ... {text[-100:]} ({len(text)} characters)"


def expect(what: str, actual: object, expected: object) -> None:
    if actual == expected:
        return
    if isinstance(actual, list) and isinstance(expected, list):
        first = next((i for i, (a, b) in enumerate(zip(actual, expected)) if a != b), min(len(actual), len(expected)))
        what += f" ({len(actual)} items, expected {len(expected)}; from item {first})"
        actual, expected = actual[first:first + 3], expected[first:first + 3]
    raise Mismatch(f"{what}: got {brief(actual)}, expected {brief(expected)}")


async def polling(what: str, interval: float = 0.02) -> AsyncIterator[None]:
    """Yields until the caller leaves its loop, and fails if that takes too long."""
    deadline = time.monotonic() + WAIT_SECONDS
    while True:
        yield
        if time.monotonic() > deadline:
            raise Mismatch(f"timed out after {WAIT_SECONDS} s waiting until {what}")
        await asyncio.sleep(interval)


async def until(what: str, condition: Callable[[], object]) -> None:
    async for _ in polling(what):
        if condition():
            return


async def sleep_until(moment: float) -> None:
    """Lets a TTL or an outage pass. `moment` is a time of `time.monotonic`."""
    await asyncio.sleep(moment - time.monotonic())


async def with_short_timeout[T](attempt: Callable[[int], Awaitable[T]]) -> T:
    """Gives `attempt` a timeout in milliseconds, and a longer one after TooSlow. A short timeout makes for a short TTL."""
    for timeout_ms in (4_000, 16_000):
        with contextlib.suppress(TooSlow):
            return await attempt(timeout_ms)
    return await attempt(64_000)


async def together[T](calls: Iterable[Awaitable[T]]) -> list[T]:
    """Runs all calls concurrently and to their end, and then raises the first failure."""
    results = []
    for outcome in await asyncio.gather(*calls, return_exceptions=True):
        if isinstance(outcome, BaseException):
            raise outcome
        results.append(outcome)
    return results


async def for_each[Client: Named, T](clients: Iterable[Client], step: Callable[[Client], Awaitable[T]]) -> list[T]:
    """Runs `step` for all clients at once. A failure names each client that failed, and is TooSlow only if all failures are."""
    problems: dict[str, Mismatch] = {}

    async def run(client: Client) -> list[T]:
        try:
            return [await step(client)]
        except Mismatch as mismatch:
            problems[client.name] = mismatch
            return []

    results = await together(run(client) for client in clients)
    if problems:
        kind = TooSlow if all(isinstance(problem, TooSlow) for problem in problems.values()) else Mismatch
        raise kind("".join(f"\n  [{name}] {problems[name]}" for name in sorted(problems)))
    return [result for (result,) in results]
