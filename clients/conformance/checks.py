"""Assertions and waits."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable
from typing import TypeVar

T = TypeVar("T")
WAIT_SECONDS = 120


class Mismatch(Exception):
    """A client, or the collection, did not do what the case expects."""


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


async def until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise Mismatch(f"timed out after {WAIT_SECONDS} s waiting until {what}")
        await asyncio.sleep(0.02)


async def together(calls: Iterable[Awaitable[T]]) -> list[T]:
    """Runs all calls concurrently and to their end, and then raises the first failure."""
    results = []
    for outcome in await asyncio.gather(*calls, return_exceptions=True):
        if isinstance(outcome, BaseException):
            raise outcome
        results.append(outcome)
    return results
