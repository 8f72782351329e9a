"""A watch of the change feed. It never waits: `Client` and `AsyncClient` do that."""

import contextlib
import functools
import math
import time
from collections.abc import Callable, Iterable
from dataclasses import replace

from . import _messages
from ._attempt import Code, Failure
from ._errors import DeadlineExceeded, Error
from ._expiry import time_of
from ._generated import store_pb2 as pb
from ._link import Link, ServerStream
from ._operations import Paged, checked_size
from ._retry import Retry
from ._routers import Routers
from ._types import (
    Change,
    ChangeBatch,
    ChangeEvent,
    ChangeKind,
    RoutingValue,
    ShardingKey,
)

SILENCE_SECONDS = 30.0  # An idle stream responds every 5 s.
OUTAGE_SECONDS = 5.0  # After failing for this long, the watch reports an outage.
_CONFIRM_SECONDS = 5.0
_KINDS: dict[str | None, ChangeKind] = {kind.value: kind for kind in ChangeKind}


def watch_request(spaces: Iterable[str] | None, sharding_key: ShardingKey | None, part: int, parts: int, resume: bytes | None,
                  consumer: str) -> pb.WatchRequest:
    if isinstance(spaces, str):
        raise TypeError("spaces must be a list of names, not one string")
    request = pb.WatchRequest(spaces=spaces, part=part, parts=0 if parts == 1 else parts, resume_token=resume, consumer=consumer)
    if spaces is not None and not request.spaces:
        raise ValueError("spaces must not be empty; pass None for all spaces")
    if sharding_key is not None:
        _messages.set_sharding_key(request.sharding_key, sharding_key)
    checked_size(request)
    return request


def _change_of(change: pb.RecordChange, keys: list[ShardingKey]) -> Change:
    kind = _KINDS.get(change.WhichOneof("action"))
    if kind is None or change.sharding_key_index >= len(keys):
        raise Error(Code.UNIMPLEMENTED, "", "the router sent a change that this client cannot read; upgrade the client")
    start, end = (change.delete_range.start, change.delete_range.end) if kind is ChangeKind.DELETE_RANGE else (b"", b"")
    keyless = RoutingValue(change.removes_keyless.routing_value) if change.HasField("removes_keyless") else None
    return Change(kind, keys[change.sharding_key_index], change.space, change.key, change.put, time_of(change.expires_at_millis), start, end, keyless)


def _event_of(event: pb.ChangeEvent) -> ChangeEvent:
    keys = [_messages.sharding_key_of(key) for key in event.sharding_keys]
    return ChangeEvent([_change_of(change, keys) for change in event.changes], time_of(event.time_millis))


def _confirm(link: Link, request: pb.WatchRequest) -> None:
    with contextlib.suppress(ValueError):  # The link has been closed. A later response asks again.
        link.confirm_watch(request, _CONFIRM_SECONDS)


class Watch(Paged[pb.WatchResponse]):
    """The first response must arrive within `seconds`. After it, a wait that times out is only an outage."""

    prompt = False

    def __init__(self, routers: Routers, request: pb.WatchRequest, seconds: float) -> None:
        super().__init__(routers, Retry(math.inf), SILENCE_SECONDS)
        self._patience = seconds
        self._request = request
        self._started = False
        self._new_stream = False
        self._must_confirm = False
        self._failing_since = math.inf

    def next_page(self) -> Paged[pb.WatchResponse]:
        if self._must_confirm and isinstance(link := self._routers.pick(), Link):
            self._routers.worker.post(functools.partial(_confirm, link, self._request))
        self._must_confirm, self._failing_since = False, math.inf
        return super().next_page()

    def failed(self, failure: Failure) -> float:
        if failure.error.code == Code.RESOURCE_EXHAUSTED:
            failure = replace(failure, retryable=True)
        elif failure.error.code == Code.UNIMPLEMENTED:
            failure = replace(failure, error=Error(Code.UNIMPLEMENTED, "", "watch needs routers of version 0.4.0 or later; upgrade the collection"))
        delay, now = super().failed(failure), time.monotonic()
        self._failing_since = min(self._failing_since, now)
        if self._started and now - self._failing_since >= OUTAGE_SECONDS:
            self.retry.deadline = now + delay
        return delay

    def accept(self, page: pb.WatchResponse) -> ChangeBatch:
        if not self._new_stream:  # Streams that fail right after their first response must back off too.
            self.retry.progressed()
        self._new_stream = False
        self._started, self._must_confirm, self._patience = True, page.confirm, SILENCE_SECONDS
        previous, self._request = self._request, pb.WatchRequest()  # The worker may still be sending the previous one.
        self._request.CopyFrom(previous)
        self._request.resume_token = page.resume_token
        return ChangeBatch([_event_of(event) for event in page.events], page.resume_token, list(page.unavailable_shards), list(page.dropped_spaces))

    def timed_out(self, error: DeadlineExceeded) -> ChangeBatch:
        """Returns the batch that reports an outage, or raises `error` if the watch has not started."""
        if not self._started:
            raise error
        self._close_stream()
        return ChangeBatch([], self._request.resume_token, [], [], error)

    def _opener(self, link: Link) -> Callable[[float | None], ServerStream[pb.WatchResponse]]:
        self._new_stream = True
        return functools.partial(link.watch_changes, self._request)
