"""Increments and touches. They need servers of version 0.4.0."""

import time
from typing import Any

from adapter import Adapter, Json, b64, fails, key_json, record_json
from change_cases import HOUR_MS
from checks import expect, together
from fixtures import bare_id, put_json
from operation_cases import FAILED_PRECONDITION


def _increment(by: int, key: bytes = b"k", space: str = "logins") -> Json:
    return {"space": space, "key": b64(key), "increment": str(by)}


def _touch(key: bytes = b"k", space: str = "logins") -> Json:
    return {"space": space, "key": b64(key), "touch": True}


def _hours(hours: int) -> Json:
    return {"expiry": {"ttlMillis": hours * HOUR_MS}}


async def _results(client: Adapter, owner: str, *changes: Json, **options: Any) -> list[int | bool]:
    """Returns the counters, and then whether each touch found its record."""
    response = await client.send("change" if len(changes) == 1 else "mutate", {"shardingKey": key_json(owner), "changes": changes}, **options)
    return [*map(int, response.get("counters", [])), *response.get("touched", [])]


async def _hours_left(client: Adapter, owner: str) -> int:
    response = await client.send("get_record", record_json("logins", owner, b"k"))
    return round((int(response["expiresAtMillis"]) - time.time() * 1000) / HOUR_MS)


async def increments(client: Adapter) -> None:
    owner, request_id = f"{client.name} increments", bare_id()
    for attempt in ("an increment", "its repeat"):
        expect(attempt, await _results(client, owner, _increment(2**53 + 1) | _hours(5), requestId=request_id), [2**53 + 1])
    expect("a decrement", await _results(client, owner, _increment(-2**53 - 2) | _hours(9)), [-1])
    expect("the hours left", await _hours_left(client, owner), 5)
    await fails(_results(client, owner, _increment(-2**63)), "CounterOverflow", FAILED_PRECONDITION, "COUNTER_OVERFLOW")
    expect("an increment by 0", await _results(client, owner, _increment(0)), [-1])
    expect("the record", await client.get("logins", owner, b"k"), b"-1")
    counts = await together(_results(client, owner, _increment(1, space="counters")) for _ in range(64))
    expect("64 concurrent increments", sorted(counts), [[count] for count in range(1, 65)])
    # The error is the write's result, so a repeat does not report it as OutcomeUnknown.
    await client.put("logins", owner, b"text", b"1.5")
    await fails(_results(client, owner, _increment(1, b"text"), request_id_text=await client.new_request_id(60_000)),
                "NotANumber", FAILED_PRECONDITION, "NOT_A_NUMBER")


async def touches(client: Adapter) -> None:
    owner, value = f"{client.name} touches", bytes(1 << 20)
    expect("a touch of a missing record", await _results(client, owner, _touch()), [False])
    expect("the record", await client.get("logins", owner, b"k"), None)
    await client.put("logins", owner, b"k", value)
    for change, hours in ((_touch() | _hours(7), 7), (_touch(), 1)):
        expect("a touch", await _results(client, owner, change), [True])
        expect("the hours left", await _hours_left(client, owner), hours)
    expect("the value", await client.get("logins", owner, b"k"), value)
    await fails(_results(client, owner, _touch(space="records")), "InvalidArgument")


async def updates_in_transactions(client: Adapter) -> None:
    owner, keep = f"{client.name} updates", {"expiry": {"keep": True}}
    changes = (_touch(), _increment(2) | _hours(3), _increment(3), _touch() | _hours(4), put_json("logins", b"k", b"text") | keep)
    expect("a transaction", await _results(client, owner, *changes), [2, 5, False, True])
    expect("the hours left", await _hours_left(client, owner), 4)
    await fails(_results(client, owner, _increment(1, b"other"), _increment(1)), "NotANumber")
    expect("the other counter", await client.get("logins", owner, b"other"), None)


CASES = (increments, touches, updates_in_transactions)
