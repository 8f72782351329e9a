"""Every operation and typed error, on a healthy collection. Each client uses its own name as a sharding key or key."""

import secrets
from collections.abc import Awaitable

from adapter import HUGE, Adapter, Json, Record, b64, fails, record_json
from checks import expect, together
from collection import BUCKETS
from fixtures import LARGE, OWNERS, PAGES, Marks, in_any_order, put_json, store

MIB = 1 << 20
INVALID_ARGUMENT, NOT_FOUND, ALREADY_EXISTS, RESOURCE_EXHAUSTED, FAILED_PRECONDITION, OUT_OF_RANGE, UNIMPLEMENTED = 3, 5, 6, 8, 9, 11, 12


async def single_records(client: Adapter) -> None:
    record = ("records", client.name, b"single")
    expect("a missing record", await client.get(*record), None)
    await fails(client.write("update", *record, b"0"), "KeyNotFound", NOT_FOUND, "KEY_NOT_FOUND")
    await client.write("insert", *record, b"1")
    await fails(client.write("insert", *record, b"2"), "KeyExists", ALREADY_EXISTS, "KEY_EXISTS")
    expect("after insert", await client.get(*record), b"1")
    await client.write("update", *record, b"3")
    expect("after update", await client.get(*record), b"3")
    await client.put(*record, b"4")
    expect("after put", await client.get(*record), b"4")
    expect("the same key in another space", await client.get("other", client.name, b"single"), None)
    for _ in range(2):
        await client.delete(*record)
        expect("after delete", await client.get(*record), None)


async def batch_get(client: Adapter) -> None:
    wanted = PAGES[:998]
    keys = [(record.space, record.sharding_key, record.key) for record in wanted]
    expect("1,000 reads", await client.batch_get([("pages", "many", b"missing"), *keys, keys[0]]),
           [None, *(record.value for record in wanted), wanted[0].value])
    expect("no reads", await client.batch_get([]), [])
    expect("6 MiB", await client.batch_get([("large", "large", record.key) for record in LARGE]), [record.value for record in LARGE])
    await fails(client.batch_get([keys[0], ("nowhere", "a", b"a")]), "UnknownSpace", NOT_FOUND, "UNKNOWN_SPACE")


async def transactions(client: Adapter) -> None:
    owner = f"{client.name} txn"
    a: Json = {"space": "records", "key": b64(b"a")}
    b: Json = {"space": "other", "key": b64(b"b")}
    await client.txn(owner, [a | {"exists": False}], [put_json("records", b"a", b""), put_json("other", b"b", b"1")])
    holds = [a | {"exists": True}, a | {"equals": ""}, b | {"equals": b64(b"1")}]
    for index, false in enumerate([a | {"exists": False}, b | {"equals": ""}, a | {"key": b64(b"c"), "exists": True}]):
        error = await fails(client.txn(owner, [*holds[:index], false], [b | {"delete": True}]),
                            "ConditionFailed", FAILED_PRECONDITION, "CONDITION_FAILED")
        expect("the index of the false condition", error.get("metadata", {}).get("condition"), str(index))
    expect("all spaces after failed transactions", in_any_order(await client.scan("", owner)),
           [Record(owner, "other", b"b", b"1"), Record(owner, "records", b"a", b"")])
    await client.txn(owner, holds, [b | {"delete": True}, put_json("records", b"a", b"2"), put_json("records", b"a", b"3")])
    expect("all spaces after a transaction", await client.scan("", owner), [Record(owner, "records", b"a", b"3")])


async def awkward_data(client: Adapter) -> None:
    name = client.name.encode()
    values = {b"": b"", b"\x00": b"\x00", b"\xff\xfe\x00\x80": bytes(range(256)), b"k" * 4096: b"long key", b"mib": secrets.token_bytes(MIB)}
    for owner in (name + b"\xff\x00\xc3", f"{client.name} \u017elu\u0165 \U0001f40e\n\""):
        records = [Record(owner, "records", key, value) for key, value in sorted(values.items())]
        await store(client, records)
        expect("gets", await together(client.get("records", owner, record.key) for record in records), [one.value for one in records])
        expect("a scan", await client.scan("records", owner), records)
    await client.put("records", "", name, b"empty")
    expect("the empty sharding key, as bytes", await client.get("records", b"", name), b"empty")
    await client.put("records", "\u00e9", name, b"text")
    expect("a sharding key as text and as bytes", await client.get("records", b"\xc3\xa9", name), b"text")


async def colliding_hashes(client: Adapter) -> None:
    key = client.name.encode()
    for owner in ("plumless", "buckeroo"):
        await client.write("insert", "records", owner, key, owner.encode())
    for owner in ("plumless", "buckeroo"):
        expect("a scan", await client.scan("records", owner, start=b64(key), end=b64(key + b"\0")),
               [Record(owner, "records", key, owner.encode())])
    await client.delete("records", "plumless", key)
    expect("after deleting one", await client.batch_get([("records", "plumless", key), ("records", "buckeroo", key)]), [None, b"buckeroo"])


async def invalid_calls(client: Adapter) -> None:
    for call in (client.get("nowhere", "a", b"a"), client.put("nowhere", "a", b"a", b""), client.scan("nowhere")):
        await fails(call, "UnknownSpace", NOT_FOUND, "UNKNOWN_SPACE")
    await fails(client.put("records", 7, b"a", b""), "InvalidArgument", INVALID_ARGUMENT, "MALFORMED")
    await fails(client.scan("records", bucket=BUCKETS), "InvalidArgument", OUT_OF_RANGE, "BUCKET_OUT_OF_RANGE")


async def _fails_alone(client: Adapter, owner: str, oversized: Awaitable[object]) -> None:
    good = [Record(owner, "records", b"good %d" % number, b"") for number in range(4)]
    calls: list[Awaitable[object]] = [client.write("insert", "records", owner, record.key, b"") for record in good]
    await together([*calls[:2], fails(oversized, "TooLarge", reason="TOO_LARGE"), *calls[2:]])
    expect("the records", await client.scan("records", owner), good)


async def oversized_calls_fail_alone(client: Adapter) -> None:
    key, value, txn = (f"{client.name} oversized {what}" for what in ("key", "value", "txn"))
    await _fails_alone(client, key, client.put("records", key, b"k" * 4097, b""))
    await _fails_alone(client, value, client.put("records", value, b"k", bytes(MIB + 1)))
    await _fails_alone(client, txn, client.txn(txn, [], [put_json("records", b"%d" % number, bytes(MIB)) for number in range(4)]))


async def oversized_message_fails_alone(client: Adapter) -> None:
    owner = f"{client.name} oversized message"
    await _fails_alone(client, owner, client.send("put", record_json("records", owner, b"k"), value=HUGE))


async def more_responses_than_a_router_buffers(client: Adapter) -> None:
    owner, value = f"{client.name} large responses", secrets.token_bytes(MIB)
    await client.put("records", owner, b"k", value)
    expect("48 gets of 1 MiB", await together(client.get("records", owner, b"k") for _ in range(48)), [value] * 48)


async def many_calls_at_once(client: Adapter) -> None:
    records = [Record(f"{client.name} {number}", "other", b"burst", b"%d" % number) for number in range(500)]
    await store(client, records)
    expect("each response belongs to its call", await together(client.get("other", one.sharding_key, one.key) for one in records),
           [one.value for one in records])


async def read_modes(client: Adapter) -> None:
    record = PAGES[0]
    for mode in ("LEADER", "NEAREST", "NEAREST_FOLLOWER", "BALANCED", "BALANCED_FOLLOWER"):
        read = {"mode": f"READ_MODE_{mode}", "maxStalenessMillis": 500}
        expect(f"a get in mode {mode}", await client.get("pages", record.sharding_key, record.key, read=read), record.value)
        expect(f"a scan in mode {mode}", await client.scan("pages", record.sharding_key, read=read), PAGES[:3])
        expect(f"a function in mode {mode}", await client.call("suite.echo", "a", 1, read=read), 1)
    # Only this failure shows that the mode reaches the router.
    await fails(client.call("suite.increment", "a", {"key": "a"}, read={"mode": "READ_MODE_BALANCED"}), "InvalidArgument")


async def scans(client: Adapter) -> None:
    many = [record for record in PAGES if record.sharding_key == "many"]
    expect("a sharding key", await client.scan("pages", "many"), many)
    expect("a range", await client.scan("pages", "many", start=b64(b"00010"), end=b64(b"01100")), many[10:1100])
    expect("a limit beyond the first page", await client.scan("pages", "many", limit="1001"), many[:1001])
    expect("no records", await client.scan("pages", "nobody"), [])
    expect("large records", await client.scan("large", "large"), LARGE)
    expect("the collection", in_any_order(await client.scan("pages")), in_any_order(PAGES))
    expect("the collection with a limit", len(await client.scan("pages", limit="7")), 7)
    buckets = await together(client.scan("pages", bucket=bucket) for bucket in range(BUCKETS))
    expect("every bucket", in_any_order(record for bucket in buckets for record in bucket), in_any_order(PAGES))


async def functions(client: Adapter) -> None:
    for args in (None, False, 0, -2**63, 2**53 + 1, 0.5, "", "\u017e\U0001f40e\0\"\\", [1, [2, {"a": "b"}]], "x" * 500_000):
        expect("an echo", await client.call("suite.echo", client.name, args), args)
    counts = await together(client.call("suite.increment", "hot", {"key": client.name}) for _ in range(64))
    expect("64 concurrent increments", sorted(counts), list(range(1, 65)))
    error = await fails(client.call("suite.write_then_fail", client.name, {"key": "failed"}),
                        "FunctionFailed", FAILED_PRECONDITION, "FUNCTION_FAILED")
    expect("the function's code", error.get("metadata", {}).get("code"), "ON_PURPOSE")
    expect("the error has the function's message", "failed on purpose" in error["message"], True)
    expect("the write of a failed function", await client.get("counters", client.name, b"failed"), None)
    await fails(client.call("suite.spin", client.name), "FunctionLimit", RESOURCE_EXHAUSTED, "FUNCTION_LIMIT")
    await fails(client.call("suite.missing", client.name), "UnknownFunction", UNIMPLEMENTED, "UNKNOWN_FUNCTION")


async def map_calls(client: Adapter) -> None:
    marks = await Marks(client, "map calls").create()
    expect("the buckets of a writing map call", [one["bucket"] for one in await marks.increment()], list(range(BUCKETS)))
    await marks.verify()
    everywhere = await client.map_call("suite.count", {"key": marks.key})
    expect("the sum over all buckets", sum(one["value"] for one in everywhere), len(OWNERS))
    expect("some buckets", await client.map_call("suite.count", {"key": marks.key}, buckets=[0, 5, 47]), [everywhere[i] for i in (0, 5, 47)])
    results = await client.map_call("suite.count", {"key": marks.key, "fail": OWNERS[0]})
    errors = [(one["error"].get("reason"), one["error"].get("metadata", {}).get("code")) for one in results if "error" in one]
    expect("a failure in one bucket", (len(results), errors), (BUCKETS, [("FUNCTION_FAILED", "ON_PURPOSE")]))
    await fails(client.map_call("suite.missing", {}), "UnknownFunction", UNIMPLEMENTED, "UNKNOWN_FUNCTION")
    await fails(client.map_call("suite.count", {}, buckets=[BUCKETS]), "InvalidArgument", OUT_OF_RANGE, "BUCKET_OUT_OF_RANGE")


async def empty_bucket_selection(client: Adapter) -> None:
    marks = await Marks(client, "no buckets").create()
    results = await client.map_call("suite.mark", {"key": marks.key}, write=True, no_buckets=True)
    await marks.verify()
    expect("the results of a writing map call", results, [])
    expect("the results of a reading map call", await client.map_call("suite.count", {"key": marks.key}, no_buckets=True), [])


async def own_request_ids(client: Adapter) -> None:
    first, second, third = ({"client": str(secrets.randbits(64) | 1 << 63), "sequence": str(number)} for number in range(1, 4))
    marks = await Marks(client, "own ID").create()
    await marks.increment(requestId=third)
    for _ in range(2):
        await client.write("insert", "records", client.name, b"own ID", b"", requestId=first)
        expect("a repeated increment", await client.call("suite.increment", client.name, {"key": "own ID"}, requestId=second), 1)
    await client.map_call("suite.mark", {"key": marks.key}, write=True, requestId=third)
    await marks.verify()


async def integer_sharding_keys(client: Adapter) -> None:
    """Needs a collection with Int64 keys."""
    key = client.name.encode()
    records = [Record(owner, "records", key, b"%d" % owner) for owner in (0, 1, -1, 2**53 + 1, 2**63 - 1, -2**63)]
    await store(client, records)
    expect("a get", await client.get("records", 0, key), b"0")
    expect("a scan of the sharding key 0", [one for one in await client.scan("records", 0) if one.key == key], records[:1])
    expect("a scan", in_any_order(one for one in await client.scan("records") if one.key == key), in_any_order(records))
    await fails(client.get("records", "0", key), "InvalidArgument", INVALID_ARGUMENT, "MALFORMED")


CASES = (single_records, batch_get, transactions, awkward_data, colliding_hashes, invalid_calls, oversized_calls_fail_alone,
         many_calls_at_once, scans, read_modes, functions, map_calls, empty_bucket_selection, own_request_ids)
SLOW_CASES = (oversized_message_fails_alone, more_responses_than_a_router_buffers)
# A router of version 0.2.0 can stop reading a stream for good once 16 MiB of its responses were unread.
NEED_NEW_SERVERS = (more_responses_than_a_router_buffers,)
