"""Translates the lines of the conformance protocol (clients/conformance/README.md) to and from the client's public API."""

import base64
import json
from datetime import datetime
from typing import Any

import etalon

Json = dict[str, Any]


def _bytes(message: Json, field: str) -> bytes:
    return base64.b64decode(message.get(field, ""))


def _text(data: bytes) -> str:
    return base64.b64encode(data).decode()


def _sharding_key(key: Json) -> etalon.ShardingKey:
    if "int" in key:
        return int(key["int"])
    if "routingValue" in key:
        return etalon.RoutingValue(int(key["routingValue"]))
    return str(key["text"]) if "text" in key else _bytes(key, "raw")


def _sharding_key_json(key: etalon.ShardingKey) -> Json:
    if isinstance(key, etalon.RoutingValue):
        return {"routingValue": str(key.value)}
    if isinstance(key, bytes):
        return {"raw": _text(key)}
    return {"text": key} if isinstance(key, str) else {"int": str(key)}


def _condition(condition: Json) -> etalon.Condition:
    space, key = condition.get("space", ""), _bytes(condition, "key")
    if "equals" in condition:
        return etalon.Equals(space, key, _bytes(condition, "equals"))
    return etalon.Exists(space, key) if condition["exists"] else etalon.Absent(space, key)


def _expiry(change: Json) -> Json:
    expiry = change.get("expiry", {})
    if "ttlMillis" in expiry:
        return {"ttl": int(expiry["ttlMillis"]) / 1000}
    if "atMillis" in expiry:
        return {"expires_at": int(expiry["atMillis"]) / 1000}
    return {"ttl": etalon.NO_EXPIRY if "never" in expiry else etalon.KEEP_TTL} if expiry else {}


def _bounds(keys: Json) -> Json:
    return {name: _bytes(keys, name) for name in keys}


def _deleted_keys(keys: Json) -> Json:
    return _bounds(keys) or {"all_keys": True}


def _mutation(mutation: Json) -> etalon.Mutation:
    space, key = mutation.get("space", ""), _bytes(mutation, "key")
    if "deleteAll" in mutation:
        return etalon.DeleteAll()
    if "deleteRange" in mutation:
        return etalon.DeleteRange(space, **_deleted_keys(mutation["deleteRange"]))
    if "increment" in mutation:
        return etalon.Increment(space, key, int(mutation["increment"]), **_expiry(mutation))
    if "touch" in mutation:
        return etalon.Touch(space, key, **_expiry(mutation))
    return etalon.Put(space, key, _bytes(mutation, "put"), **_expiry(mutation)) if "put" in mutation else etalon.Delete(space, key)


def _change(change: Json) -> tuple[str, Json]:
    """Returns the method that makes a change, and its keyword arguments."""
    record = {"space": change.get("space", ""), "key": _bytes(change, "key")}
    if "deleteAll" in change:
        return "delete_all", {}
    if "deleteRange" in change:
        return "delete_range", {"space": record["space"]} | _deleted_keys(change["deleteRange"])
    if "delete" in change:
        return {"PREVIOUS_FOUND": "remove", "PREVIOUS_VALUE": "get_and_delete"}.get(change.get("previous", ""), "delete"), record
    if "increment" in change:
        return "increment", record | {"by": int(change["increment"])} | _expiry(change)
    if "touch" in change:
        return "touch", record | _expiry(change)
    (kind,) = change.keys() & {"put", "insert", "update"}
    return "get_and_put" if "previous" in change else kind, record | {"value": _bytes(change, kind)} | _expiry(change)


def _page_options(request: Json) -> Json:
    token = {"token": request["pageToken"]} if "pageToken" in request else {}
    return _bounds(request.get("range", {})) | token | {"space": request.get("space", ""), "limit": request.get("limit") or None,
                                                        "reverse": request.get("reverse", False), "keys_only": request.get("keysOnly", False)}


def _read_options(request: Json) -> Json:
    read = request.get("read", {})
    return {"mode": etalon.ReadMode[read.get("mode", "LEADER").removeprefix("READ_MODE_")],
            "max_staleness": read.get("maxStalenessMillis", 0) / 1000 or None}


def _common_arguments(line: Json) -> Json:
    request = line["request"]
    found: Json = {"timeout": line["timeout_ms"] / 1000 if line.get("timeout_ms") else None}
    if "shardingKey" in request:
        found["sharding_key"] = _sharding_key(request["shardingKey"])
    if "requestId" in request:
        given = request["requestId"]
        found["request_id"] = etalon.RequestId(int(given["client"]), int(given.get("sequence", 0)), given.get("ttlMillis", 0) / 1000 or None,
                                               int(given.get("expiresAtMillis", 0)) or None)
    if "request_id_text" in line:
        found["request_id"] = etalon.RequestId.parse(line["request_id_text"])
    return found


def _arguments(line: Json) -> Json:
    """Returns the keyword arguments of the client's method for the operation."""
    request, found = line["request"], _common_arguments(line)
    record = {"space": request.get("space", ""), "key": _bytes(request, "key")}
    function = {"function": request.get("function", ""), "args": json.loads(request.get("argsJson") or "null")}
    match line["op"]:
        case "get" | "get_record":
            return found | record | _read_options(request)
        case "batch_get":
            gets = request.get("requests", [])
            keys = [(_sharding_key(get["shardingKey"]), get.get("space", ""), _bytes(get, "key")) for get in gets]
            return found | {"keys": keys} | _read_options(gets[0] if gets else {})
        case "put" | "insert" | "update":
            return found | record | {"value": _bytes(request, "value")}
        case "delete":
            return found | record
        case "txn" | "mutate":
            return found | {"conditions": [_condition(one) for one in request.get("conditions", [])],
                            "mutations": [_mutation(one) for one in request.get("mutations", request.get("changes", []))]}
        case "scan_page" | "scan_range":
            return found | _read_options(request) | _page_options(request)
        case "scan":
            return found | _read_options(request) | {
                "space": record["space"], "bucket": request.get("bucket"), "start": _bytes(request, "start"),
                "end": _bytes(request, "end"), "limit": int(request.get("limit", 0)) or None}
        case "call":
            return found | function | _read_options(request)
        case "map_call":
            return found | function | {"only_buckets": [] if line.get("no_buckets") else request.get("buckets") or None}
        case "watch":
            return found | {"spaces": request.get("spaces"), "part": request.get("part", 0), "parts": request.get("parts", 1),
                            "resume": _bytes(request, "resumeToken"), "consumer": request.get("consumer", "")}
        case "new_request_id":
            return {"ttl": request["ttlMillis"] / 1000} if request.get("ttlMillis") else {}
    raise ValueError(f"unknown operation {line['op']!r}")


def invoke(client: etalon.Client | etalon.AsyncClient, line: Json) -> Any:
    """Calls the safe form of the operation. The result may have to be awaited or iterated."""
    if line["op"] == "change":
        method, arguments = _change(*line["request"]["changes"])
        return getattr(client, method)(**_common_arguments(line), **arguments)
    method, arguments = line["op"], _arguments(line)
    # Only `scan` takes a range, which the router must reject without a sharding key.
    if method == "scan" and not line["request"].keys() & {"shardingKey", "bucket", "start", "end"}:
        return client.scan_all(**{name: value for name, value in arguments.items() if name not in ("bucket", "start", "end")})
    if method == "map_call" and line["request"].get("write"):
        method = "map_write"
    return getattr(client, "scan" if method == "scan_range" else method)(**arguments)


def is_complete(line: Json, items: list[Any]) -> bool:
    """Whether an iteration must end before its iterator does."""
    return line["op"] == "watch" and bool(sum(len(batch.events) for batch in items) >= line.get("events", 0))


def _get_json(value: bytes | None) -> Json:
    return {} if value is None else {"found": True, "value": _text(value)}


def _millis(time: datetime | None) -> str:
    return str(round(time.timestamp() * 1000) if time else 0)


def _content_json(record: etalon.Record) -> Json:
    expiry = {"expiresAtMillis": _millis(record.expires_at)} if record.expires_at else {}
    return {"value": _text(record.value)} | expiry


def _change_json(index: int, change: etalon.Change) -> Json:
    actions: dict[etalon.ChangeKind, Json] = {etalon.ChangeKind.PUT: {"put": _text(change.value)}, etalon.ChangeKind.DELETE: {"delete": True},
               etalon.ChangeKind.DELETE_RANGE: {"deleteRange": {"start": _text(change.start), "end": _text(change.end)}},
               etalon.ChangeKind.EXPIRED: {"expired": True}}
    message: Json = {"shardingKeyIndex": index, "space": change.space, "key": _text(change.key), "expiresAtMillis": _millis(change.expires_at)}
    if change.removes_keyless:
        message["removesKeyless"] = _sharding_key_json(change.removes_keyless)
    return message | actions[change.kind]


def _event_json(event: etalon.ChangeEvent) -> Json:
    return {"shardingKeys": [_sharding_key_json(change.sharding_key) for change in event.changes], "timeMillis": _millis(event.time),
            "changes": [_change_json(*one) for one in enumerate(event.changes)]}


def _error_json(error: etalon.Error) -> Json:
    metadata = {}
    if isinstance(error, etalon.ConditionFailed):
        metadata["condition"] = str(error.index)
    if isinstance(error, etalon.FunctionFailed) and error.function_code:
        metadata["code"] = error.function_code
    if isinstance(error, etalon.FunctionFailed) and error.traceback:
        metadata["traceback"] = error.traceback
    return {"code": error.code.value[0], "reason": error.reason, "message": error.message, "metadata": metadata}


def _map_result_json(result: etalon.MapResult) -> Json:
    outcome: Json = {"error": _error_json(result.error)} if result.error else {"resultJson": json.dumps(result.value)}
    return {"bucket": result.bucket, "level": result.level} | outcome


def response(line: Json, result: Any) -> str:
    """Formats what a method returned. The result of a scan, a map call or a watch is the list of all items."""
    message: Json = {}
    match line["op"]:
        case "get":
            message = _get_json(result)
        case "batch_get":
            message = {"responses": [_get_json(value) for value in result]}
        case "get_record" if result:
            message = {"found": True} | _content_json(result)
        case "change" if "previous" in line["request"]["changes"][0]:
            message = {"previous": [{"found": result} if isinstance(result, bool) else _get_json(result)]}
        case "change" if result is not None:
            message = {"touched": [result]} if isinstance(result, bool) else {"counters": [str(result)]}
        case "mutate":
            message = {"counters": [str(counter) for counter in result.counters], "touched": result.touched}
        case "scan_page":
            message = {"records": [{"key": _text(record.key)} | _content_json(record) for record in result.records],
                       "nextPageToken": result.next_token or ""}
        case "scan" | "scan_range":
            message = {"records": [{"shardingKey": _sharding_key_json(record.sharding_key), "space": record.space,
                                    "key": _text(record.key)} | _content_json(record) for record in result]}
        case "call":
            message = {"resultJson": json.dumps(result)}
        case "map_call":
            message = {"results": [_map_result_json(one) for one in result]}
        case "watch":
            message = {"events": [_event_json(event) for batch in result for event in batch.events], "resumeToken": _text(result[-1].token)}
        case "new_request_id":
            message = {"text": str(result)}
    return json.dumps({"id": line["id"], "response": message})


def failure(line: Json, error: Exception) -> str:
    if isinstance(error, etalon.Error):
        request_id = {"request_id": str(error.request_id)} if isinstance(error, etalon.OutcomeUnknown) else {}
        return json.dumps({"id": line["id"], "error": {"type": type(error).__name__} | _error_json(error) | request_id})
    if isinstance(error, ValueError):
        return json.dumps({"id": line["id"], "error": {"type": "InvalidArgument", "code": 3, "reason": "MALFORMED", "message": str(error)}})
    return json.dumps({"id": line["id"], "error": {"type": "Error", "code": 2, "message": repr(error)}})
