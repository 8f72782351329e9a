"""Expiry, previous values, range deletes and pages. They need servers of version 0.3.0."""

import time

from adapter import Adapter, Json, Record, b64, fails, key_json, record_json
from checks import expect, polling
from collection import SPACES
from fixtures import LARGE, PAGES, bare_id, put_json, store
from operation_cases import UNIMPLEMENTED

HOUR_MS = 3_600_000
YEAR_2100_MS = 4_102_444_800_123
SPEC: Json = {"version": "0.4.0", "spaces": [*({"name": name} for name in SPACES), {"name": "logins", "ttl": {"defaultSeconds": 3600}}]}


def _range(**bounds: bytes) -> Json:
    return {name: b64(bound) for name, bound in bounds.items()}


def _login(kind: str, **expiry: object) -> Json:
    return {"space": "logins", "key": b64(b"k"), kind: b64(b"v")} | ({"expiry": expiry} if expiry else {})


async def _expiry(client: Adapter, owner: str) -> int:
    response = await client.send("get_record", record_json("logins", owner, b"k"))
    expect("the record's value", response.get("value"), b64(b"v"))
    return int(response.get("expiresAtMillis", 0))


async def expiries(client: Adapter) -> None:
    owner = f"{client.name} expiries"
    await fails(client.change(owner, _login("update", never=True)), "KeyNotFound")
    for change, hours in ((_login("insert", ttlMillis=5 * HOUR_MS), 5), (_login("update", keep=True), 5), (_login("put"), 1)):
        await client.change(owner, change)
        expect(f"the hours left after {change}", round((await _expiry(client, owner) - time.time() * 1000) / HOUR_MS), hours)
    await fails(client.change(owner, _login("insert", never=True)), "KeyExists")
    await client.change(owner, _login("put", never=True))
    expect("no expiry", await _expiry(client, owner), 0)
    await client.mutate(owner, [], [_login("put", atMillis=YEAR_2100_MS)])
    await fails(client.change(owner, _login("put", ttlMillis=0)), "InvalidArgument")
    await fails(client.change(owner, _login("put", ttlMillis=1) | {"space": "records"}), "InvalidArgument")
    expect("an absolute expiry", await _expiry(client, owner), YEAR_2100_MS)
    for op, options in (("scan", {}), ("scan_page", {}), ("scan_range", {"reverse": True})):
        response = await client.send(op, {"space": "logins", "shardingKey": key_json(owner)}, **options)
        expect(f"the expiries of {op}", [int(one.get("expiresAtMillis", 0)) for one in response["records"]], [YEAR_2100_MS])


async def expired_records_are_absent(client: Adapter) -> None:
    owner = f"{client.name} expired"
    await client.change(owner, _login("put", ttlMillis=1))
    async for _ in polling("the record has expired"):
        if await client.get("logins", owner, b"k") is None:
            break
    expect("a scan", await client.scan("logins", owner), [])
    expect("a page", await client.scan_page("logins", owner), ([], ""))
    await client.change(owner, _login("insert"))


async def previous_values(client: Adapter) -> None:
    owner, record = f"{client.name} previous", {"space": "records", "key": b64(b"k")}
    swap: Json = record | {"previous": "PREVIOUS_VALUE"}
    for value, previous in ((b"", None), (b"\xff", b""), (b"last", b"\xff")):
        request_id = bare_id()
        for attempt in ("a put", "its repeat"):
            expect(attempt, await client.change(owner, swap | {"put": b64(value)}, requestId=request_id), [previous])
    for previous in (b"last", None):
        expect("a delete", await client.change(owner, swap | {"delete": True}), [previous])
    await client.put("records", owner, b"k", b"unreported")
    for previous in (b"", None):
        expect("whether a delete found it", await client.change(owner, record | {"delete": True, "previous": "PREVIOUS_FOUND"}), [previous])


async def range_deletes(client: Adapter) -> None:
    # The two sharding keys have the same CRC-32.
    owner, neighbor = f"plumless {client.name}", f"buckeroo {client.name}"
    keys = [b"", b"a", b"b", b"b\xff", b"b\xff\xff", b"c", b"d", b"e", b"\xff"]
    kept = [Record(neighbor, "records", key, b"") for key in keys]
    await store(client, [*kept, *(Record(owner, space, key, b"") for space in ("records", "other") for key in keys)])
    for bounds, deleted in ((_range(start=b"d", end=b"a"), []), (_range(prefix=b"b\xff"), [b"b\xff", b"b\xff\xff"]), (_range(end=b"a"), [b""]),
                            (_range(start=b"e"), [b"e", b"\xff"]), (_range(start=b"b", end=b"d"), [b"b", b"c"]), ({}, [b"a", b"d"])):
        await client.change(owner, {"space": "records", "deleteRange": bounds})
        keys = [key for key in keys if key not in deleted]
        expect(f"after deleting {bounds}", [one.key for one in await client.scan("records", owner)], keys)
    absent = {"space": "other", "key": b64(b"a"), "exists": False}
    await fails(client.mutate(owner, [absent], [{"deleteAll": True}]), "ConditionFailed")
    await client.mutate(owner, [absent | {"exists": True}], [
        put_json("other", b"before", b""), {"space": "other", "deleteRange": _range(start=b"a")}, put_json("other", b"after", b""),
        {"space": "other", "key": "", "delete": True}, _login("put", never=True)])
    expect("after a transaction", sorted(one.key for one in await client.scan("", owner)), [b"after", b"k"])
    await client.change(owner, {"deleteAll": True})
    expect("after deleting all", await client.scan("", owner), [])
    expect("the other sharding key", await client.scan("", neighbor), kept)


async def scan_options(client: Adapter) -> None:
    many = [record for record in PAGES if record.sharding_key == "many"]
    expect("in reverse", await client.scan("pages", "many", "scan_range", reverse=True, limit=1001), many[::-1][:1001])
    expect("a prefix", await client.scan("pages", "many", "scan_range", range=_range(prefix=b"0001")), many[10:20])
    expect("all bounds", await client.scan("pages", "many", "scan_range", range=_range(prefix=b"0001", start=b"0", end=b"00013"), reverse=True),
           many[12:9:-1])
    expect("keys only", await client.scan("large", "large", "scan_range", keysOnly=True), [one._replace(value=b"") for one in LARGE])
    await fails(client.scan("nowhere", "many", "scan_range", reverse=True), "UnknownSpace")


async def page_tokens(client: Adapter) -> None:
    token = ""
    for numbers in ((19, 18, 17, 16), (15, 14, 13, 12), (11, 10)):
        keys, token = await client.scan_page("pages", "many", range=_range(prefix=b"0001"), reverse=True, limit=4, pageToken=token)
        expect("a page", keys, [b"%05d" % number for number in numbers])
    expect("the token of the last page", token, "")
    for wrong in ("not a token", "\u017e"):
        await fails(client.scan_page("pages", "many", pageToken=wrong), "InvalidArgument")
    await fails(client.scan_page("pages", "many", limit=10_001), "TooLarge")


async def function_tracebacks(client: Adapter) -> None:
    error = await fails(client.call("suite.raise", client.name), "FunctionFailed")
    expect(f"the traceback of {error} names the module", "suite" in error["metadata"].get("traceback", ""), True)


async def old_router_names_the_version(client: Adapter) -> None:
    owner, put = f"{client.name} old router", put_json("records", b"k", b"new")
    await client.put("records", owner, b"k", b"old")
    for call in (client.change(owner, put | {"expiry": {"ttlMillis": 1}}), client.change(owner, put | {"previous": "PREVIOUS_VALUE"}),
                 client.mutate(owner, [], [put, {"deleteAll": True}]), client.scan_page("records", owner),
                 client.scan("records", owner, "scan_range", reverse=True)):
        error = await fails(call, "Error", UNIMPLEMENTED)
        expect(f"{error} names the version", "0.3.0" in error["message"], True)
    expect("the record", await client.get("records", owner, b"k"), b"old")


CASES = (expiries, expired_records_are_absent, previous_values, range_deletes, scan_options, page_tokens, function_tracebacks)
OLD_SERVER_CASES = (old_router_names_the_version,)
