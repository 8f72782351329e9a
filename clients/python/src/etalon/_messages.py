"""Converts between the public types and the messages of store.proto."""

import json
import math
from collections.abc import Hashable, Iterable
from typing import Any, Literal

from ._attempt import Code, error_of
from ._errors import Error, InvalidArgument
from ._expiry import expiry_of, time_of
from ._generated import store_pb2 as pb
from ._misuse import warn
from ._types import (
    Absent,
    Condition,
    Data,
    Delete,
    DeleteAll,
    DeleteRange,
    Equals,
    Exists,
    Increment,
    MapResult,
    MutateResult,
    Mutation,
    Page,
    Put,
    ReadMode,
    Record,
    RoutingValue,
    ShardingKey,
    Touch,
    with_expiry,
)

_PAGE_RECORDS = 1000


def _bytes(data: Data) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, bytes | bytearray | memoryview):
        return bytes(data)
    raise TypeError(f"a key or value must be bytes or str, not {type(data).__name__}")


def set_sharding_key(field: pb.ShardingKey, key: ShardingKey) -> pb.ShardingKey:
    if isinstance(key, str):
        field.text = key
    elif isinstance(key, bytes):
        field.raw = key
    elif isinstance(key, RoutingValue):
        field.routing_value = key.value
    elif isinstance(key, int) and not isinstance(key, bool):
        field.int = key
    else:
        raise TypeError(f"a sharding key must be int, str, bytes or RoutingValue, not {type(key).__name__}")
    return field


def _sharding_key(key: ShardingKey) -> pb.ShardingKey:
    return set_sharding_key(pb.ShardingKey(), key)


def _read(mode: ReadMode, max_staleness: float | None) -> pb.ReadOptions:
    if max_staleness is not None and not max_staleness > 0:
        raise ValueError(f"max_staleness must be a positive number of seconds, or None for no bound, not {max_staleness}")
    return pb.ReadOptions(mode=f"READ_MODE_{mode.name}", max_staleness_millis=math.ceil((max_staleness or 0) * 1000))


def _json(args: object) -> str:
    return "" if args is None else json.dumps(args, separators=(",", ":"), ensure_ascii=False, allow_nan=False)


def _condition(condition: Condition) -> pb.Condition:
    if isinstance(condition, Equals):
        return pb.Condition(space=condition.space, key=_bytes(condition.key), equals=_bytes(condition.value))
    if isinstance(condition, Exists | Absent):
        return pb.Condition(space=condition.space, key=_bytes(condition.key), exists=isinstance(condition, Exists))
    raise TypeError(f"a condition must be Exists, Absent or Equals, not {type(condition).__name__}")


def _deleted_range(mutation: DeleteRange) -> pb.KeyRange:
    keys = pb.KeyRange(start=_bytes(mutation.start), end=_bytes(mutation.end))
    if mutation.all_keys:
        if keys.start or keys.end or mutation.prefix is not None:
            raise ValueError("a range delete takes all_keys or bounds, not both")
    elif mutation.prefix is not None:
        keys.prefix = _bytes(mutation.prefix)
        if not (keys.start or keys.end or keys.prefix):
            warn("a range delete with an empty prefix deletes all keys; use all_keys=True if that is intended")
    elif not (keys.start or keys.end):
        raise ValueError("a range delete needs a start, an end or a prefix; pass all_keys=True to delete all keys")
    return keys


def _int64(by: int) -> int:
    if isinstance(by, bool) or not isinstance(by, int):
        raise TypeError(f"an increment must be an int, not {type(by).__name__}")
    if not -2**63 <= by < 2**63:
        raise ValueError("an increment must fit into a signed 64-bit integer")
    return by


def _change(mutation: Mutation) -> pb.Change:
    if isinstance(mutation, Put):
        return pb.Change(space=mutation.space, key=_bytes(mutation.key), put=_bytes(mutation.value),
                         expiry=expiry_of(mutation.ttl, mutation.expires_at))
    if isinstance(mutation, Delete):
        return pb.Change(space=mutation.space, key=_bytes(mutation.key), delete=True)
    if isinstance(mutation, DeleteRange):
        return pb.Change(space=mutation.space, delete_range=_deleted_range(mutation))
    if isinstance(mutation, DeleteAll):
        return pb.Change(delete_all=True)
    if isinstance(mutation, Increment):
        return pb.Change(space=mutation.space, key=_bytes(mutation.key), increment=_int64(mutation.by),
                         expiry=expiry_of(mutation.ttl, mutation.expires_at))
    if isinstance(mutation, Touch):
        return pb.Change(space=mutation.space, key=_bytes(mutation.key), touch=True, expiry=expiry_of(mutation.ttl, mutation.expires_at))
    raise TypeError(f"a mutation must be Put, Delete, DeleteRange, DeleteAll, Increment or Touch, not {type(mutation).__name__}")


def _mutation(mutation: Mutation) -> pb.Mutation | None:
    """Returns None unless Txn can express the mutation."""
    if isinstance(mutation, Put) and mutation.ttl is None and mutation.expires_at is None:
        return pb.Mutation(space=mutation.space, key=_bytes(mutation.key), put=_bytes(mutation.value))
    if isinstance(mutation, Delete):
        return pb.Mutation(space=mutation.space, key=_bytes(mutation.key), delete=True)
    return None


def get(sharding_key: ShardingKey, space: str, key: Data, mode: ReadMode, max_staleness: float | None) -> pb.GetRequest:
    return pb.GetRequest(sharding_key=_sharding_key(sharding_key), space=space, key=_bytes(key), read=_read(mode, max_staleness))


def batch_get(keys: Iterable[tuple[ShardingKey, str, Data]], mode: ReadMode, max_staleness: float | None) -> pb.BatchGetRequest:
    return pb.BatchGetRequest(requests=[get(sharding_key, space, key, mode, max_staleness) for sharding_key, space, key in keys])


def write(kind: Literal["put", "insert", "update"], sharding_key: ShardingKey, space: str, key: Data, value: Data,
          expiry: pb.Expiry | None = None) -> pb.Request:
    """Fills the request in place, because each nested constructor would copy its part."""
    request = pb.Request()
    if expiry is not None:
        set_sharding_key(request.mutate.sharding_key, sharding_key)
        setattr(request.mutate.changes.add(space=space, key=_bytes(key), expiry=expiry), kind, _bytes(value))
        return request
    body: pb.WriteRequest = getattr(request, kind)
    set_sharding_key(body.sharding_key, sharding_key)
    body.space, body.key, body.value = space, _bytes(key), _bytes(value)
    return request


def delete(sharding_key: ShardingKey, space: str, key: Data) -> pb.DeleteRequest:
    return pb.DeleteRequest(sharding_key=_sharding_key(sharding_key), space=space, key=_bytes(key))


def with_previous(sharding_key: ShardingKey, mutation: Put | Delete, previous: pb.Previous) -> pb.Request:
    change = _change(mutation)
    change.previous = previous
    return pb.Request(mutate=pb.MutateRequest(sharding_key=_sharding_key(sharding_key), changes=[change]))


def txn(sharding_key: ShardingKey, conditions: Iterable[Condition], mutations: Iterable[Mutation]) -> pb.Request:
    """Prefers Txn, which every router and data format supports."""
    key, checks, given = _sharding_key(sharding_key), [_condition(one) for one in conditions], list(mutations)
    plain = [message for one in given if (message := _mutation(one)) is not None]
    if len(plain) == len(given):
        return pb.Request(txn=pb.TxnRequest(sharding_key=key, conditions=checks, mutations=plain))
    return pb.Request(mutate=pb.MutateRequest(sharding_key=key, conditions=checks, changes=[_change(one) for one in given]))


def scan(sharding_key: ShardingKey | None, space: str, bucket: int | None, start: Data, end: Data, limit: int | None,
         mode: ReadMode, max_staleness: float | None) -> pb.ScanRequest:
    if sharding_key is not None and bucket is not None:
        raise ValueError("a scan takes a sharding key or a bucket, not both")
    if limit is not None and limit < 1:
        raise ValueError(f"limit must be positive, or None for no limit, not {limit}")
    return pb.ScanRequest(sharding_key=None if sharding_key is None else _sharding_key(sharding_key), bucket=bucket, space=space,
                          start=_bytes(start), end=_bytes(end), limit=limit, read=_read(mode, max_staleness))


def needs_pages(prefix: Data, reverse: bool, keys_only: bool) -> bool:
    """Whether a scan has an option that only ScanPage supports."""
    return bool(_bytes(prefix)) or reverse or keys_only


def scan_page(scope: pb.ScanRequest, prefix: Data, reverse: bool, keys_only: bool, page_size: int | None = None,
              token: str | None = None) -> pb.ScanPageRequest:
    if not (scope.HasField("sharding_key") and scope.space):
        raise ValueError("scan_page, and a scan with prefix, reverse or keys_only, need a sharding key and a space")
    if token and not token.isascii():
        # A token may come from an untrusted caller, so text that cannot be encoded must fail like any other bad token.
        raise InvalidArgument(Code.INVALID_ARGUMENT, "MALFORMED", "the page token is invalid")
    return pb.ScanPageRequest(sharding_key=scope.sharding_key, space=scope.space, read=scope.read, reverse=reverse, keys_only=keys_only,
                              range=pb.KeyRange(start=scope.start, end=scope.end, prefix=_bytes(prefix)),
                              limit=page_size or _PAGE_RECORDS, page_token=token)


def call(sharding_key: ShardingKey, function: str, args: object, mode: ReadMode, max_staleness: float | None) -> pb.CallRequest:
    return pb.CallRequest(sharding_key=_sharding_key(sharding_key), function=function, args_json=_json(args),
                          read=_read(mode, max_staleness))


def map_call(function: str, args: object, buckets: Iterable[int] | None, only_buckets: Iterable[int] | None,
             write: bool) -> pb.MapCallRequest | None:
    """Returns None if no bucket is selected."""
    if buckets is not None and only_buckets is not None:
        raise ValueError("a map call takes buckets or only_buckets, not both")
    request = pb.MapCallRequest(function=function, args_json=_json(args), buckets=only_buckets if buckets is None else buckets, write=write)
    if buckets is not None and not request.buckets:
        # On the wire an empty list means every bucket, which is the opposite of what the caller said.
        raise ValueError("buckets must not be empty; pass None for all buckets, or use only_buckets for a list that may be empty")
    return request if only_buckets is None or request.buckets else None


def scope_of(key: pb.ShardingKey) -> int:
    """Returns a number that is the same for equal sharding keys, whether they are given as text or as bytes."""
    return hash((key.int, key.routing_value, key.raw or key.text.encode()))


def identity_of(sharding_key: ShardingKey, space: str, key: Data) -> Hashable:
    """Returns equal values for one record, whether its keys are given as text or as bytes."""
    return sharding_key.encode() if isinstance(sharding_key, str) else sharding_key, space, _bytes(key)


def value_of(response: pb.GetResponse) -> bytes | None:
    return response.value if response.found else None


def previous_of(response: pb.Response) -> bytes | None:
    if len(response.mutate.previous) != 1:
        raise Error(Code.UNKNOWN, "", "the result has no previous value; was its request ID used for another write?")
    return value_of(response.mutate.previous[0])


def mutate_result_of(request: pb.Request, response: pb.Response) -> MutateResult:
    result = MutateResult(list(response.mutate.counters), list(response.mutate.touched))
    actions = [change.WhichOneof("action") for change in request.mutate.changes]
    if (len(result.counters), len(result.touched)) != (actions.count("increment"), actions.count("touch")):
        raise Error(Code.UNKNOWN, "", "the result does not match the mutations; was its request ID used for another write?")
    return result


def result_of(result_json: str) -> Any:
    return json.loads(result_json) if result_json else None


def sharding_key_of(key: pb.ShardingKey) -> ShardingKey:
    match key.WhichOneof("value"):
        case "text":
            return key.text
        case "int":
            return key.int
        case "raw":
            try:
                return key.raw.decode()
            except UnicodeDecodeError:
                return key.raw
    return RoutingValue(key.routing_value)


def record_of(record: pb.Record) -> Record:
    return with_expiry(Record(sharding_key_of(record.sharding_key), record.space, record.key, record.value), time_of(record.expires_at_millis))


def found_record(request: pb.GetRequest, response: pb.GetResponse) -> Record | None:
    if not response.found:
        return None
    return with_expiry(Record(sharding_key_of(request.sharding_key), request.space, request.key, response.value), time_of(response.expires_at_millis))


def page_of(request: pb.ScanPageRequest, response: pb.ScanPageResponse) -> Page:
    sharding_key, space = sharding_key_of(request.sharding_key), request.space
    records = [with_expiry(Record(sharding_key, space, one.key, one.value), time_of(one.expires_at_millis)) for one in response.records]
    return Page(records, response.next_page_token or None)


def map_result_of(result: pb.MapResult) -> MapResult:
    error = error_of(result.error) if result.HasField("error") else None
    return MapResult(result.bucket, result.level, error, result_of(result.result_json))
