# Written by clients/python/generate.py.
# ruff: noqa
# mypy: ignore-errors
from google.protobuf.internal import containers as _containers
from google.protobuf.internal import enum_type_wrapper as _enum_type_wrapper
from google.protobuf import descriptor as _descriptor
from google.protobuf import message as _message
from typing import ClassVar as _ClassVar, Iterable as _Iterable, Mapping as _Mapping, Optional as _Optional, Union as _Union

DESCRIPTOR: _descriptor.FileDescriptor
PREVIOUS_FOUND: Previous
PREVIOUS_NONE: Previous
PREVIOUS_VALUE: Previous
READ_MODE_BALANCED: ReadMode
READ_MODE_BALANCED_FOLLOWER: ReadMode
READ_MODE_LEADER: ReadMode
READ_MODE_NEAREST: ReadMode
READ_MODE_NEAREST_FOLLOWER: ReadMode

class BatchGetRequest(_message.Message):
    __slots__ = ["requests"]
    REQUESTS_FIELD_NUMBER: _ClassVar[int]
    requests: _containers.RepeatedCompositeFieldContainer[GetRequest]
    def __init__(self, requests: _Optional[_Iterable[_Union[GetRequest, _Mapping]]] = ...) -> None: ...

class BatchGetResponse(_message.Message):
    __slots__ = ["responses"]
    RESPONSES_FIELD_NUMBER: _ClassVar[int]
    responses: _containers.RepeatedCompositeFieldContainer[GetResponse]
    def __init__(self, responses: _Optional[_Iterable[_Union[GetResponse, _Mapping]]] = ...) -> None: ...

class BatchRequest(_message.Message):
    __slots__ = ["requests"]
    REQUESTS_FIELD_NUMBER: _ClassVar[int]
    requests: _containers.RepeatedCompositeFieldContainer[Request]
    def __init__(self, requests: _Optional[_Iterable[_Union[Request, _Mapping]]] = ...) -> None: ...

class BatchResponse(_message.Message):
    __slots__ = ["closing", "responses"]
    CLOSING_FIELD_NUMBER: _ClassVar[int]
    RESPONSES_FIELD_NUMBER: _ClassVar[int]
    closing: bool
    responses: _containers.RepeatedCompositeFieldContainer[Response]
    def __init__(self, responses: _Optional[_Iterable[_Union[Response, _Mapping]]] = ..., closing: bool = ...) -> None: ...

class CallRequest(_message.Message):
    __slots__ = ["args_json", "function", "read", "request_id", "sharding_key"]
    ARGS_JSON_FIELD_NUMBER: _ClassVar[int]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    args_json: str
    function: str
    read: ReadOptions
    request_id: RequestId
    sharding_key: ShardingKey
    def __init__(self, sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., function: _Optional[str] = ..., args_json: _Optional[str] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class CallResponse(_message.Message):
    __slots__ = ["result_json"]
    RESULT_JSON_FIELD_NUMBER: _ClassVar[int]
    result_json: str
    def __init__(self, result_json: _Optional[str] = ...) -> None: ...

class Change(_message.Message):
    __slots__ = ["delete", "delete_all", "delete_range", "expiry", "increment", "insert", "key", "previous", "put", "space", "touch", "update"]
    DELETE_ALL_FIELD_NUMBER: _ClassVar[int]
    DELETE_FIELD_NUMBER: _ClassVar[int]
    DELETE_RANGE_FIELD_NUMBER: _ClassVar[int]
    EXPIRY_FIELD_NUMBER: _ClassVar[int]
    INCREMENT_FIELD_NUMBER: _ClassVar[int]
    INSERT_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    PREVIOUS_FIELD_NUMBER: _ClassVar[int]
    PUT_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    TOUCH_FIELD_NUMBER: _ClassVar[int]
    UPDATE_FIELD_NUMBER: _ClassVar[int]
    delete: bool
    delete_all: bool
    delete_range: KeyRange
    expiry: Expiry
    increment: int
    insert: bytes
    key: bytes
    previous: Previous
    put: bytes
    space: str
    touch: bool
    update: bytes
    def __init__(self, space: _Optional[str] = ..., key: _Optional[bytes] = ..., put: _Optional[bytes] = ..., insert: _Optional[bytes] = ..., update: _Optional[bytes] = ..., delete: bool = ..., delete_range: _Optional[_Union[KeyRange, _Mapping]] = ..., delete_all: bool = ..., increment: _Optional[int] = ..., touch: bool = ..., expiry: _Optional[_Union[Expiry, _Mapping]] = ..., previous: _Optional[_Union[Previous, str]] = ...) -> None: ...

class ChangeEvent(_message.Message):
    __slots__ = ["changes", "sharding_keys", "time_millis"]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEYS_FIELD_NUMBER: _ClassVar[int]
    TIME_MILLIS_FIELD_NUMBER: _ClassVar[int]
    changes: _containers.RepeatedCompositeFieldContainer[RecordChange]
    sharding_keys: _containers.RepeatedCompositeFieldContainer[ShardingKey]
    time_millis: int
    def __init__(self, sharding_keys: _Optional[_Iterable[_Union[ShardingKey, _Mapping]]] = ..., changes: _Optional[_Iterable[_Union[RecordChange, _Mapping]]] = ..., time_millis: _Optional[int] = ...) -> None: ...

class Condition(_message.Message):
    __slots__ = ["equals", "exists", "key", "space"]
    EQUALS_FIELD_NUMBER: _ClassVar[int]
    EXISTS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    equals: bytes
    exists: bool
    key: bytes
    space: str
    def __init__(self, space: _Optional[str] = ..., key: _Optional[bytes] = ..., exists: bool = ..., equals: _Optional[bytes] = ...) -> None: ...

class ConfirmWatchResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class DeleteRequest(_message.Message):
    __slots__ = ["key", "request_id", "sharding_key", "space"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    request_id: RequestId
    sharding_key: ShardingKey
    space: str
    def __init__(self, sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., space: _Optional[str] = ..., key: _Optional[bytes] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class Error(_message.Message):
    __slots__ = ["code", "message", "metadata", "reason"]
    class MetadataEntry(_message.Message):
        __slots__ = ["key", "value"]
        KEY_FIELD_NUMBER: _ClassVar[int]
        VALUE_FIELD_NUMBER: _ClassVar[int]
        key: str
        value: str
        def __init__(self, key: _Optional[str] = ..., value: _Optional[str] = ...) -> None: ...
    CODE_FIELD_NUMBER: _ClassVar[int]
    MESSAGE_FIELD_NUMBER: _ClassVar[int]
    METADATA_FIELD_NUMBER: _ClassVar[int]
    REASON_FIELD_NUMBER: _ClassVar[int]
    code: int
    message: str
    metadata: _containers.ScalarMap[str, str]
    reason: str
    def __init__(self, code: _Optional[int] = ..., reason: _Optional[str] = ..., message: _Optional[str] = ..., metadata: _Optional[_Mapping[str, str]] = ...) -> None: ...

class Expiry(_message.Message):
    __slots__ = ["at_millis", "keep", "never", "ttl_millis"]
    AT_MILLIS_FIELD_NUMBER: _ClassVar[int]
    KEEP_FIELD_NUMBER: _ClassVar[int]
    NEVER_FIELD_NUMBER: _ClassVar[int]
    TTL_MILLIS_FIELD_NUMBER: _ClassVar[int]
    at_millis: int
    keep: bool
    never: bool
    ttl_millis: int
    def __init__(self, ttl_millis: _Optional[int] = ..., at_millis: _Optional[int] = ..., never: bool = ..., keep: bool = ...) -> None: ...

class GetRequest(_message.Message):
    __slots__ = ["key", "read", "sharding_key", "space"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    read: ReadOptions
    sharding_key: ShardingKey
    space: str
    def __init__(self, sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., space: _Optional[str] = ..., key: _Optional[bytes] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ...) -> None: ...

class GetResponse(_message.Message):
    __slots__ = ["expires_at_millis", "found", "value"]
    EXPIRES_AT_MILLIS_FIELD_NUMBER: _ClassVar[int]
    FOUND_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    expires_at_millis: int
    found: bool
    value: bytes
    def __init__(self, found: bool = ..., value: _Optional[bytes] = ..., expires_at_millis: _Optional[int] = ...) -> None: ...

class KeyRange(_message.Message):
    __slots__ = ["end", "prefix", "start"]
    END_FIELD_NUMBER: _ClassVar[int]
    PREFIX_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    end: bytes
    prefix: bytes
    start: bytes
    def __init__(self, start: _Optional[bytes] = ..., end: _Optional[bytes] = ..., prefix: _Optional[bytes] = ...) -> None: ...

class MapCallRequest(_message.Message):
    __slots__ = ["args_json", "buckets", "function", "renewable", "request_id", "resume_token", "write"]
    ARGS_JSON_FIELD_NUMBER: _ClassVar[int]
    BUCKETS_FIELD_NUMBER: _ClassVar[int]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    RENEWABLE_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    args_json: str
    buckets: _containers.RepeatedScalarFieldContainer[int]
    function: str
    renewable: bool
    request_id: RequestId
    resume_token: bytes
    write: bool
    def __init__(self, function: _Optional[str] = ..., args_json: _Optional[str] = ..., buckets: _Optional[_Iterable[int]] = ..., write: bool = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ..., resume_token: _Optional[bytes] = ..., renewable: bool = ...) -> None: ...

class MapCallResponse(_message.Message):
    __slots__ = ["renew", "results", "resume_token"]
    RENEW_FIELD_NUMBER: _ClassVar[int]
    RESULTS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    renew: bool
    results: _containers.RepeatedCompositeFieldContainer[MapResult]
    resume_token: bytes
    def __init__(self, results: _Optional[_Iterable[_Union[MapResult, _Mapping]]] = ..., resume_token: _Optional[bytes] = ..., renew: bool = ...) -> None: ...

class MapResult(_message.Message):
    __slots__ = ["bucket", "error", "level", "result_json"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    LEVEL_FIELD_NUMBER: _ClassVar[int]
    RESULT_JSON_FIELD_NUMBER: _ClassVar[int]
    bucket: int
    error: Error
    level: int
    result_json: str
    def __init__(self, bucket: _Optional[int] = ..., level: _Optional[int] = ..., result_json: _Optional[str] = ..., error: _Optional[_Union[Error, _Mapping]] = ...) -> None: ...

class MutateRequest(_message.Message):
    __slots__ = ["changes", "conditions", "request_id", "sharding_key"]
    CHANGES_FIELD_NUMBER: _ClassVar[int]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    changes: _containers.RepeatedCompositeFieldContainer[Change]
    conditions: _containers.RepeatedCompositeFieldContainer[Condition]
    request_id: RequestId
    sharding_key: ShardingKey
    def __init__(self, sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., conditions: _Optional[_Iterable[_Union[Condition, _Mapping]]] = ..., changes: _Optional[_Iterable[_Union[Change, _Mapping]]] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class MutateResponse(_message.Message):
    __slots__ = ["counters", "previous", "touched"]
    COUNTERS_FIELD_NUMBER: _ClassVar[int]
    PREVIOUS_FIELD_NUMBER: _ClassVar[int]
    TOUCHED_FIELD_NUMBER: _ClassVar[int]
    counters: _containers.RepeatedScalarFieldContainer[int]
    previous: _containers.RepeatedCompositeFieldContainer[GetResponse]
    touched: _containers.RepeatedScalarFieldContainer[bool]
    def __init__(self, previous: _Optional[_Iterable[_Union[GetResponse, _Mapping]]] = ..., counters: _Optional[_Iterable[int]] = ..., touched: _Optional[_Iterable[bool]] = ...) -> None: ...

class Mutation(_message.Message):
    __slots__ = ["delete", "key", "put", "space"]
    DELETE_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    PUT_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    delete: bool
    key: bytes
    put: bytes
    space: str
    def __init__(self, space: _Optional[str] = ..., key: _Optional[bytes] = ..., put: _Optional[bytes] = ..., delete: bool = ...) -> None: ...

class PageRecord(_message.Message):
    __slots__ = ["expires_at_millis", "key", "value"]
    EXPIRES_AT_MILLIS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    expires_at_millis: int
    key: bytes
    value: bytes
    def __init__(self, key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., expires_at_millis: _Optional[int] = ...) -> None: ...

class ReadOptions(_message.Message):
    __slots__ = ["max_staleness_millis", "mode"]
    MAX_STALENESS_MILLIS_FIELD_NUMBER: _ClassVar[int]
    MODE_FIELD_NUMBER: _ClassVar[int]
    max_staleness_millis: int
    mode: ReadMode
    def __init__(self, mode: _Optional[_Union[ReadMode, str]] = ..., max_staleness_millis: _Optional[int] = ...) -> None: ...

class Record(_message.Message):
    __slots__ = ["expires_at_millis", "key", "sharding_key", "space", "value"]
    EXPIRES_AT_MILLIS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    expires_at_millis: int
    key: bytes
    sharding_key: ShardingKey
    space: str
    value: bytes
    def __init__(self, sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., space: _Optional[str] = ..., key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., expires_at_millis: _Optional[int] = ...) -> None: ...

class RecordChange(_message.Message):
    __slots__ = ["delete", "delete_range", "expired", "expires_at_millis", "key", "put", "removes_keyless", "sharding_key_index", "space"]
    DELETE_FIELD_NUMBER: _ClassVar[int]
    DELETE_RANGE_FIELD_NUMBER: _ClassVar[int]
    EXPIRED_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_AT_MILLIS_FIELD_NUMBER: _ClassVar[int]
    KEY_FIELD_NUMBER: _ClassVar[int]
    PUT_FIELD_NUMBER: _ClassVar[int]
    REMOVES_KEYLESS_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_INDEX_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    delete: bool
    delete_range: KeyRange
    expired: bool
    expires_at_millis: int
    key: bytes
    put: bytes
    removes_keyless: ShardingKey
    sharding_key_index: int
    space: str
    def __init__(self, sharding_key_index: _Optional[int] = ..., space: _Optional[str] = ..., key: _Optional[bytes] = ..., put: _Optional[bytes] = ..., delete: bool = ..., delete_range: _Optional[_Union[KeyRange, _Mapping]] = ..., expired: bool = ..., expires_at_millis: _Optional[int] = ..., removes_keyless: _Optional[_Union[ShardingKey, _Mapping]] = ...) -> None: ...

class Request(_message.Message):
    __slots__ = ["delete", "function", "get", "id", "insert", "mutate", "put", "scan_page", "timeout_millis", "txn", "update"]
    DELETE_FIELD_NUMBER: _ClassVar[int]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    GET_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    INSERT_FIELD_NUMBER: _ClassVar[int]
    MUTATE_FIELD_NUMBER: _ClassVar[int]
    PUT_FIELD_NUMBER: _ClassVar[int]
    SCAN_PAGE_FIELD_NUMBER: _ClassVar[int]
    TIMEOUT_MILLIS_FIELD_NUMBER: _ClassVar[int]
    TXN_FIELD_NUMBER: _ClassVar[int]
    UPDATE_FIELD_NUMBER: _ClassVar[int]
    delete: DeleteRequest
    function: CallRequest
    get: GetRequest
    id: int
    insert: WriteRequest
    mutate: MutateRequest
    put: WriteRequest
    scan_page: ScanPageRequest
    timeout_millis: int
    txn: TxnRequest
    update: WriteRequest
    def __init__(self, id: _Optional[int] = ..., timeout_millis: _Optional[int] = ..., get: _Optional[_Union[GetRequest, _Mapping]] = ..., put: _Optional[_Union[WriteRequest, _Mapping]] = ..., insert: _Optional[_Union[WriteRequest, _Mapping]] = ..., update: _Optional[_Union[WriteRequest, _Mapping]] = ..., delete: _Optional[_Union[DeleteRequest, _Mapping]] = ..., txn: _Optional[_Union[TxnRequest, _Mapping]] = ..., function: _Optional[_Union[CallRequest, _Mapping]] = ..., mutate: _Optional[_Union[MutateRequest, _Mapping]] = ..., scan_page: _Optional[_Union[ScanPageRequest, _Mapping]] = ...) -> None: ...

class RequestId(_message.Message):
    __slots__ = ["client", "expires_at_millis", "sequence", "ttl_millis"]
    CLIENT_FIELD_NUMBER: _ClassVar[int]
    EXPIRES_AT_MILLIS_FIELD_NUMBER: _ClassVar[int]
    SEQUENCE_FIELD_NUMBER: _ClassVar[int]
    TTL_MILLIS_FIELD_NUMBER: _ClassVar[int]
    client: int
    expires_at_millis: int
    sequence: int
    ttl_millis: int
    def __init__(self, client: _Optional[int] = ..., sequence: _Optional[int] = ..., ttl_millis: _Optional[int] = ..., expires_at_millis: _Optional[int] = ...) -> None: ...

class Response(_message.Message):
    __slots__ = ["error", "function", "get", "id", "mutate", "scan_page", "write"]
    ERROR_FIELD_NUMBER: _ClassVar[int]
    FUNCTION_FIELD_NUMBER: _ClassVar[int]
    GET_FIELD_NUMBER: _ClassVar[int]
    ID_FIELD_NUMBER: _ClassVar[int]
    MUTATE_FIELD_NUMBER: _ClassVar[int]
    SCAN_PAGE_FIELD_NUMBER: _ClassVar[int]
    WRITE_FIELD_NUMBER: _ClassVar[int]
    error: Error
    function: CallResponse
    get: GetResponse
    id: int
    mutate: MutateResponse
    scan_page: ScanPageResponse
    write: WriteResponse
    def __init__(self, id: _Optional[int] = ..., error: _Optional[_Union[Error, _Mapping]] = ..., get: _Optional[_Union[GetResponse, _Mapping]] = ..., write: _Optional[_Union[WriteResponse, _Mapping]] = ..., function: _Optional[_Union[CallResponse, _Mapping]] = ..., mutate: _Optional[_Union[MutateResponse, _Mapping]] = ..., scan_page: _Optional[_Union[ScanPageResponse, _Mapping]] = ...) -> None: ...

class ScanPageRequest(_message.Message):
    __slots__ = ["keys_only", "limit", "page_token", "range", "read", "reverse", "sharding_key", "space"]
    KEYS_ONLY_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    RANGE_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    REVERSE_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    keys_only: bool
    limit: int
    page_token: str
    range: KeyRange
    read: ReadOptions
    reverse: bool
    sharding_key: ShardingKey
    space: str
    def __init__(self, sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., space: _Optional[str] = ..., range: _Optional[_Union[KeyRange, _Mapping]] = ..., reverse: bool = ..., keys_only: bool = ..., limit: _Optional[int] = ..., page_token: _Optional[str] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ...) -> None: ...

class ScanPageResponse(_message.Message):
    __slots__ = ["next_page_token", "records"]
    NEXT_PAGE_TOKEN_FIELD_NUMBER: _ClassVar[int]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    next_page_token: str
    records: _containers.RepeatedCompositeFieldContainer[PageRecord]
    def __init__(self, records: _Optional[_Iterable[_Union[PageRecord, _Mapping]]] = ..., next_page_token: _Optional[str] = ...) -> None: ...

class ScanRequest(_message.Message):
    __slots__ = ["bucket", "end", "limit", "read", "resume_token", "sharding_key", "space", "start"]
    BUCKET_FIELD_NUMBER: _ClassVar[int]
    END_FIELD_NUMBER: _ClassVar[int]
    LIMIT_FIELD_NUMBER: _ClassVar[int]
    READ_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    START_FIELD_NUMBER: _ClassVar[int]
    bucket: int
    end: bytes
    limit: int
    read: ReadOptions
    resume_token: bytes
    sharding_key: ShardingKey
    space: str
    start: bytes
    def __init__(self, sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., bucket: _Optional[int] = ..., space: _Optional[str] = ..., start: _Optional[bytes] = ..., end: _Optional[bytes] = ..., limit: _Optional[int] = ..., read: _Optional[_Union[ReadOptions, _Mapping]] = ..., resume_token: _Optional[bytes] = ...) -> None: ...

class ScanResponse(_message.Message):
    __slots__ = ["records", "resume_token"]
    RECORDS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    records: _containers.RepeatedCompositeFieldContainer[Record]
    resume_token: bytes
    def __init__(self, records: _Optional[_Iterable[_Union[Record, _Mapping]]] = ..., resume_token: _Optional[bytes] = ...) -> None: ...

class ShardingKey(_message.Message):
    __slots__ = ["int", "raw", "routing_value", "text"]
    INT_FIELD_NUMBER: _ClassVar[int]
    RAW_FIELD_NUMBER: _ClassVar[int]
    ROUTING_VALUE_FIELD_NUMBER: _ClassVar[int]
    TEXT_FIELD_NUMBER: _ClassVar[int]
    int: int
    raw: bytes
    routing_value: int
    text: str
    def __init__(self, int: _Optional[int] = ..., text: _Optional[str] = ..., raw: _Optional[bytes] = ..., routing_value: _Optional[int] = ...) -> None: ...

class TxnRequest(_message.Message):
    __slots__ = ["conditions", "mutations", "request_id", "sharding_key"]
    CONDITIONS_FIELD_NUMBER: _ClassVar[int]
    MUTATIONS_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    conditions: _containers.RepeatedCompositeFieldContainer[Condition]
    mutations: _containers.RepeatedCompositeFieldContainer[Mutation]
    request_id: RequestId
    sharding_key: ShardingKey
    def __init__(self, sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., conditions: _Optional[_Iterable[_Union[Condition, _Mapping]]] = ..., mutations: _Optional[_Iterable[_Union[Mutation, _Mapping]]] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class WatchRequest(_message.Message):
    __slots__ = ["consumer", "part", "parts", "resume_token", "sharding_key", "spaces"]
    CONSUMER_FIELD_NUMBER: _ClassVar[int]
    PARTS_FIELD_NUMBER: _ClassVar[int]
    PART_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    SPACES_FIELD_NUMBER: _ClassVar[int]
    consumer: str
    part: int
    parts: int
    resume_token: bytes
    sharding_key: ShardingKey
    spaces: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, spaces: _Optional[_Iterable[str]] = ..., sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., part: _Optional[int] = ..., parts: _Optional[int] = ..., resume_token: _Optional[bytes] = ..., consumer: _Optional[str] = ...) -> None: ...

class WatchResponse(_message.Message):
    __slots__ = ["confirm", "dropped_spaces", "events", "resume_token", "unavailable_shards"]
    CONFIRM_FIELD_NUMBER: _ClassVar[int]
    DROPPED_SPACES_FIELD_NUMBER: _ClassVar[int]
    EVENTS_FIELD_NUMBER: _ClassVar[int]
    RESUME_TOKEN_FIELD_NUMBER: _ClassVar[int]
    UNAVAILABLE_SHARDS_FIELD_NUMBER: _ClassVar[int]
    confirm: bool
    dropped_spaces: _containers.RepeatedScalarFieldContainer[str]
    events: _containers.RepeatedCompositeFieldContainer[ChangeEvent]
    resume_token: bytes
    unavailable_shards: _containers.RepeatedScalarFieldContainer[str]
    def __init__(self, events: _Optional[_Iterable[_Union[ChangeEvent, _Mapping]]] = ..., resume_token: _Optional[bytes] = ..., unavailable_shards: _Optional[_Iterable[str]] = ..., dropped_spaces: _Optional[_Iterable[str]] = ..., confirm: bool = ...) -> None: ...

class WriteRequest(_message.Message):
    __slots__ = ["key", "request_id", "sharding_key", "space", "value"]
    KEY_FIELD_NUMBER: _ClassVar[int]
    REQUEST_ID_FIELD_NUMBER: _ClassVar[int]
    SHARDING_KEY_FIELD_NUMBER: _ClassVar[int]
    SPACE_FIELD_NUMBER: _ClassVar[int]
    VALUE_FIELD_NUMBER: _ClassVar[int]
    key: bytes
    request_id: RequestId
    sharding_key: ShardingKey
    space: str
    value: bytes
    def __init__(self, sharding_key: _Optional[_Union[ShardingKey, _Mapping]] = ..., space: _Optional[str] = ..., key: _Optional[bytes] = ..., value: _Optional[bytes] = ..., request_id: _Optional[_Union[RequestId, _Mapping]] = ...) -> None: ...

class WriteResponse(_message.Message):
    __slots__ = []
    def __init__(self) -> None: ...

class ReadMode(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []

class Previous(int, metaclass=_enum_type_wrapper.EnumTypeWrapper):
    __slots__ = []
