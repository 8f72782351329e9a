"""The change feed. It needs servers of version 0.4.0."""

import asyncio
import base64
import contextlib
import itertools
import time
from collections.abc import AsyncIterator, Sequence
from typing import Any

from adapter import (
    Adapter,
    CallFailed,
    Json,
    Program,
    b64,
    connect_all,
    fails,
    key_json,
)
from change_cases import HOUR_MS, YEAR_2100_MS
from checks import Mismatch, expect, for_each, together, until
from collection import Collection
from fixtures import OWNERS, put_json
from operation_cases import UNIMPLEMENTED
from scenario import TWO_ROUTERS, Scenario, Stage
from security_cases import SECURITY

CONSUMERS = ("a", "b", "c", "d")
SPEC: Json = {"version": "0.4.0", "shardNum": 2, "changes": {}, "spaces": [{"name": "records"}, {"name": "other"}, {"name": "logins", "ttl": {}}]}
USERS = [{"name": name, "authentication": "Password", "grants": [{"space": space, "allow": allowed}]}
         for name, space, allowed in (("reader", "*", ["Read"]), ("watcher", "records", ["Watch"]), ("mirror", "*", ["Watch", "Write"]))]
SECURED = SPEC | {"shardNum": 1, "security": SECURITY, "users": USERS}

Event = list[tuple[Any, ...]]  # Each change is a sharding key, a space, a key, an action and its details.


def _change_of(change: Json, keys: list[Json]) -> tuple[Any, ...]:
    ((kind, owner),) = keys[change.get("shardingKeyIndex", 0)].items()
    (action,) = change.keys() & {"put", "delete", "deleteRange", "expired"}
    details: list[object] = []
    if action == "put":
        details = [base64.b64decode(change["put"]), int(change.get("expiresAtMillis", 0))]
    elif action == "deleteRange":
        details = [base64.b64decode(change[action].get(bound, "")) for bound in ("start", "end")]
    if "removesKeyless" in change:
        details.append(int(change["removesKeyless"]["routingValue"]))
    sharding_key = base64.b64decode(owner) if kind == "raw" else owner if kind == "text" else int(owner)
    return sharding_key, change["space"], base64.b64decode(change.get("key", "")), action, *details


async def _token(client: Adapter, **selection: Any) -> str:
    response = await client.send("watch", selection)
    expect("the events of the first batch", response.get("events", []), [])
    return str(response["resumeToken"])


async def _read(client: Adapter, token: str, count: int, **selection: Any) -> tuple[list[Event], str]:
    """Returns the batches up to the one with the event number `count`, and their last token."""
    response = await client.send("watch", selection, resumeToken=token, events=count)
    for event in response["events"]:
        expect("the age of an event in hours", round((time.time() * 1000 - int(event["timeMillis"])) / HOUR_MS), 0)
    return [[_change_of(change, event["shardingKeys"]) for change in event["changes"]] for event in response["events"]], response["resumeToken"]


async def _all_read(clients: Sequence[Adapter], token: str, expected: list[Event], **selection: Any) -> str:
    """Each client reads these events, in this order for each sharding key. Returns a token that follows them."""
    async def check(client: Adapter) -> str:
        events, last = await _read(client, token, len(expected), **selection)
        expect(f"the events of {selection}", _by_owner(events), _by_owner(expected))
        return last

    return (await for_each(clients, check))[-1]


def _by_owner(events: list[Event]) -> list[Event]:
    return sorted(events, key=lambda event: repr(event[0][0]))


async def _put_round(client: Adapter, number: int) -> list[Event]:
    await together(client.put("records", owner, b"round", b"%d" % number) for owner in OWNERS)
    return [[(owner, "records", b"round", "put", b"%d" % number, 0)] for owner in OWNERS]


async def _kinds_of_changes(clients: Sequence[Adapter]) -> None:
    writer, token = clients[0], await _token(clients[0])
    large = bytes(1 << 20)
    await writer.txn("ann", [], [put_json("records", b"a", b"1"), put_json("other", b"b", b""), {"space": "records", "key": b64(b"c"), "delete": True}])
    await fails(writer.write("insert", "records", "ann", b"a", b"2"), "KeyExists")
    await writer.change("ann", {"space": "records", "deleteRange": {"prefix": b64(b"a")}})
    await writer.change("ann", {"space": "other", "deleteRange": {"start": b64(b"b")}})
    await writer.change("ann", put_json("logins", b"k", b"v") | {"expiry": {"atMillis": YEAR_2100_MS}})
    for update in ({"touch": True, "key": b64(b"missing")}, {"increment": "7"}, {"touch": True, "expiry": {"never": True}}):
        await writer.change("ann", {"space": "logins", "key": b64(b"n"), "expiry": {"atMillis": YEAR_2100_MS}} | update)
    await writer.txn(b"\xff", [], [put_json("other", b"%d" % number, large) for number in range(3)])
    token = await _all_read(clients, token, [
        [("ann", "records", b"a", "put", b"1", 0), ("ann", "other", b"b", "put", b"", 0), ("ann", "records", b"c", "delete")],
        [("ann", "records", b"", "deleteRange", b"a", b"b")], [("ann", "other", b"", "deleteRange", b"b", b"")],
        [("ann", "logins", b"k", "put", b"v", YEAR_2100_MS)], [("ann", "logins", b"n", "put", b"7", YEAR_2100_MS)],
        [("ann", "logins", b"n", "put", b"7", 0)], [(b"\xff", "other", b"%d" % number, "put", large, 0) for number in range(3)]])
    await writer.change("ann", {"deleteAll": True})
    await writer.change("bob", put_json("logins", b"k", b"v") | {"expiry": {"atMillis": (soon := round(time.time() * 1000) + 2000)}})
    await _all_read(clients, token, [[("ann", space, b"", "deleteRange", b"", b"") for space in ("records", "other", "logins")],
                                     [("bob", "logins", b"k", "put", b"v", soon)], [("bob", "logins", b"k", "expired")]])


async def _filters(clients: Sequence[Adapter]) -> None:
    selections: list[Json] = [{"spaces": ["other"]}, {"shardingKey": key_json("ann")}, {"shardingKey": key_json("ann"), "spaces": ["records"]}]
    tokens = await together(_token(clients[-1], **selection) for selection in selections)
    await clients[0].put("records", "bob", b"k", b"v")
    await clients[0].txn("ann", [], [put_json("records", b"k", b"v"), put_json("other", b"k", b"v")])
    record, other = (("ann", space, b"k", "put", b"v", 0) for space in ("records", "other"))
    for selection, token, event in zip(selections, tokens, ([other], [record, other], [record]), strict=True):
        await _all_read(clients, token, [event], **selection)


async def _parts(clients: Sequence[Adapter], collection: Collection) -> None:
    tokens = await together(_token(clients[-1], part=part, parts=3) for part in range(3))
    events = await _put_round(clients[0], 0)
    routes = [(await collection.ctl("route", owner))[0]["bucket"] for owner in OWNERS]
    for part, token in enumerate(tokens):
        await _all_read(clients, token, [event for event, bucket in zip(events, routes, strict=True) if bucket % 3 == part], part=part, parts=3)


async def _keyless_records(clients: Sequence[Adapter], collection: Collection) -> None:
    token, hashed = await _token(clients[0]), int((await collection.ctl("route", "eve"))[0]["value"])
    await clients[0].send("put", {"shardingKey": {"routingValue": str(hashed)}, "space": "other", "key": b64(b"k")})
    await clients[0].delete("other", "eve", b"k")
    await _all_read(clients, token, [[(hashed, "other", b"k", "put", b"", 0)], [("eve", "other", b"k", "delete", hashed)]])


async def _bad_requests(client: Adapter) -> None:
    token = base64.b64decode(await _token(client, spaces=["records"]))
    requests: list[Json] = [{"spaces": ["records"], "resumeToken": b64(bad)} for bad in (b"nonsense", token[:-1], token[:-1] + bytes([token[-1] ^ 1]))]
    requests += [{"spaces": ["other"], "resumeToken": b64(token)}, {"spaces": ["records"], "part": 1, "parts": 2, "resumeToken": b64(token)},
                 {"part": 2, "parts": 2}, {"parts": 65}, {"consumer": "unlisted"}, {"shardingKey": key_json("ann"), "parts": 2}]
    for request in requests:
        await fails(client.send("watch", request), "InvalidArgument")
    await fails(client.send("watch", {"spaces": ["missing"]}), "UnknownSpace")


async def _gap(clients: Sequence[Adapter], collection: Collection) -> None:
    token = await _token(clients[0])
    await _put_round(clients[0], 1)
    await collection.ctl("changes", "reset", "--yes")

    async def check(client: Adapter) -> None:
        try:
            await _read(client, token, 1)
        except CallFailed as failed:
            expect(f"{failed.error} is a gap", failed.error["type"] in ("CursorExpired", "HistoryChanged"), True)
        else:
            raise Mismatch("a token from before a reset is accepted")

    await for_each(clients, check)


async def watch(programs: Sequence[Program], collection: Collection) -> None:
    async with connect_all(programs, *collection.addresses()) as clients:
        await _kinds_of_changes(clients)
        await _filters(clients)
        await _parts(clients, collection)
        await for_each(clients, _bad_requests)
        await _keyless_records(clients, collection)
        await _gap(clients, collection)


@contextlib.asynccontextmanager
async def _watching(readers: Sequence[tuple[Adapter, str]], writer: Adapter, rounds: int) -> AsyncIterator[list[Event]]:
    """Keeps one watch of each client and consumer open during the block, which must add `rounds` of puts to the list."""
    token = await _token(readers[0][0])
    reads = [asyncio.create_task(_read(client, token, (rounds + 1) * len(OWNERS), consumer=name)) for client, name in readers]
    try:
        events = await _put_round(writer, 0)
        await _all_read([client for client, _ in readers], token, events)
        yield events
        for (client, _), (read, _) in zip(readers, await together(reads), strict=True):
            expect(f"the events of {client.name}", _by_owner(read), _by_owner(events))
    finally:
        for task in reads:
            task.cancel()


async def watch_across_faults(programs: Sequence[Program], collection: Collection) -> None:
    """The retired shard goes only when all consumers have confirmed it."""
    async with connect_all(programs, *collection.addresses()) as clients:
        readers = list(itertools.islice(zip(itertools.cycle(clients), itertools.cycle(CONSUMERS)), max(len(clients), len(CONSUMERS))))
        async with _watching(readers, clients[0], 2) as events:
            await collection.kill_routers()
            events += await _put_round(clients[0], 1)
            collection.change(shardNum=1)
            await until("the retired shard is gone", lambda: len(collection.storages()) == 1)
            events += await _put_round(clients[0], 2)


async def watch_leaves_a_paused_router(programs: Sequence[Program], collection: Collection) -> None:
    """Each client has two watches, so that one of them is likely to be on the paused router."""
    paused, other = collection.routers()
    async with contextlib.AsyncExitStack() as stack:
        clients = await stack.enter_async_context(connect_all(programs, *collection.addresses()))
        writer = await stack.enter_async_context(programs[0].connect(other["address"]))
        await for_each(clients, _token)
        async with _watching([(client, "") for client in clients * 2], writer, 1) as events:
            stack.enter_context(collection.paused(paused["name"]))
            events += await _put_round(writer, 1)


async def watch_across_a_rotation(programs: Sequence[Program], collection: Collection) -> None:
    await collection.secured()
    password = collection.secret("mirror") / "password"
    old = password.read_text()

    def is_rotated() -> bool:
        with contextlib.suppress(FileNotFoundError):  # A link can dangle while the operator replaces its revision.
            return password.read_text() != old
        return False

    async with contextlib.AsyncExitStack() as stack:
        clients = [await stack.enter_async_context(program.connect(environment={"ETALON_SECRET_DIR": str(password.parent)})) for program in programs]
        async with _watching([(client, "") for client in clients], clients[0], 1) as events:
            collection.change(users=[user | {"rotation": 1} for user in USERS], security=SECURITY | {"caRotation": 1})
            await until("the password has changed", is_rotated)
            await collection.secured()
            events += await _put_round(clients[0], 1)


async def watch_grant(programs: Sequence[Program], collection: Collection) -> None:
    async def check(program: Program) -> None:
        for user, allowed, denied in (("reader", [], [["records"], []]), ("watcher", [["records"]], [["records", "other"], []]), ("mirror", [[]], [])):
            async with program.connect(environment={"ETALON_SECRET_DIR": str(collection.secret(user))}) as client:
                for spaces in allowed:
                    await _token(client, **({"spaces": spaces} if spaces else {}))
                for spaces in denied:
                    await fails(client.send("watch", {"spaces": spaces} if spaces else {}), "PermissionDenied")

    await collection.secured()
    await for_each(programs, check)


async def watch_without_a_feed(client: Adapter) -> None:
    await fails(_token(client), "ChangesDisabled")


async def watch_on_an_old_router(client: Adapter) -> None:
    error = await fails(_token(client), "Error", UNIMPLEMENTED)
    expect(f"{error} names the version", "0.4.0" in error["message"], True)


SCENARIOS = (
    Scenario("watch", watch, spec=SPEC),
    Scenario("watch_across_faults", watch_across_faults, spec=SPEC | TWO_ROUTERS | {"changes": {"consumers": CONSUMERS, "retiredShardSeconds": 0}}),
    Scenario("watch_grant", watch_grant, spec=SECURED),
    Scenario("watch_leaves_a_paused_router", watch_leaves_a_paused_router, Stage.SLOW, SPEC | TWO_ROUTERS),
    Scenario("watch_across_a_rotation", watch_across_a_rotation, Stage.SLOW, SECURED),
)
