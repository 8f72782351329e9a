"""Converts between the public types and the messages of store.proto."""

import json
import math
from collections.abc import Iterable
from typing import Any, Literal

from ._attempt import error_of
from ._generated import store_pb2 as pb
from ._types import (
    Absent,
    Condition,
    Data,
    Delete,
    Equals,
    Exists,
    MapResult,
    Mutation,
    Put,
    ReadMode,
    Record,
    RoutingValue,
    ShardingKey,
)


def _bytes(data: Data) -> bytes:
    if isinstance(data, str):
        return data.encode()
    if isinstance(data, bytes | bytearray | memoryview):
        return bytes(data)
    raise TypeError(f"a key or value must be bytes or str, not {type(data).__name__}")


def _set_sharding_key(field: pb.ShardingKey, key: ShardingKey) -> pb.ShardingKey:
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
    return _set_sharding_key(pb.ShardingKey(), key)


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


def _mutation(mutation: Mutation) -> pb.Mutation:
    if isinstance(mutation, Put):
        return pb.Mutation(space=mutation.space, key=_bytes(mutation.key), put=_bytes(mutation.value))
    if isinstance(mutation, Delete):
        return pb.Mutation(space=mutation.space, key=_bytes(mutation.key), delete=True)
    raise TypeError(f"a mutation must be Put or Delete, not {type(mutation).__name__}")


def get(sharding_key: ShardingKey, space: str, key: Data, mode: ReadMode, max_staleness: float | None) -> pb.GetRequest:
    return pb.GetRequest(sharding_key=_sharding_key(sharding_key), space=space, key=_bytes(key), read=_read(mode, max_staleness))


def batch_get(keys: Iterable[tuple[ShardingKey, str, Data]], mode: ReadMode, max_staleness: float | None) -> pb.BatchGetRequest:
    return pb.BatchGetRequest(requests=[get(sharding_key, space, key, mode, max_staleness) for sharding_key, space, key in keys])


def write(kind: Literal["put", "insert", "update"], sharding_key: ShardingKey, space: str, key: Data, value: Data) -> pb.Request:
    """Fills the request in place, because each nested constructor would copy its part."""
    request = pb.Request()
    body: pb.WriteRequest = getattr(request, kind)
    _set_sharding_key(body.sharding_key, sharding_key)
    body.space, body.key, body.value = space, _bytes(key), _bytes(value)
    return request


def delete(sharding_key: ShardingKey, space: str, key: Data) -> pb.DeleteRequest:
    return pb.DeleteRequest(sharding_key=_sharding_key(sharding_key), space=space, key=_bytes(key))


def txn(sharding_key: ShardingKey, conditions: Iterable[Condition], mutations: Iterable[Mutation]) -> pb.TxnRequest:
    return pb.TxnRequest(sharding_key=_sharding_key(sharding_key), conditions=[_condition(one) for one in conditions],
                         mutations=[_mutation(one) for one in mutations])


def scan(sharding_key: ShardingKey | None, space: str, bucket: int | None, start: Data, end: Data, limit: int | None,
         mode: ReadMode, max_staleness: float | None) -> pb.ScanRequest:
    if sharding_key is not None and bucket is not None:
        raise ValueError("a scan takes a sharding key or a bucket, not both")
    if limit is not None and limit < 1:
        raise ValueError(f"limit must be positive, or None for no limit, not {limit}")
    return pb.ScanRequest(sharding_key=None if sharding_key is None else _sharding_key(sharding_key), bucket=bucket, space=space,
                          start=_bytes(start), end=_bytes(end), limit=limit, read=_read(mode, max_staleness))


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


def value_of(response: pb.GetResponse) -> bytes | None:
    return response.value if response.found else None


def result_of(result_json: str) -> Any:
    return json.loads(result_json) if result_json else None


def record_of(record: pb.Record) -> Record:
    kind = record.sharding_key.WhichOneof("value")
    if kind in (None, "routing_value"):
        return Record(RoutingValue(record.sharding_key.routing_value), record.space, record.key, record.value)
    return Record(getattr(record.sharding_key, str(kind)), record.space, record.key, record.value)


def map_result_of(result: pb.MapResult) -> MapResult:
    error = error_of(result.error) if result.HasField("error") else None
    return MapResult(result.bucket, result.level, error, result_of(result.result_json))
