"""Watches of the change feed, against a scripted router."""

import asyncio
import contextlib
import functools
import threading
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any
from unittest import mock

import etalon
import grpc
from etalon import Change, ChangeKind, _watch
from etalon._generated import status_details_pb2 as details
from etalon._generated import store_pb2 as pb
from fake_router import FakeRouter, WithRouter, wait_until

Code = grpc.StatusCode
Step = pb.WatchResponse | tuple[Code, str]


def page(token: bytes, **fields: Any) -> pb.WatchResponse:
    return pb.WatchResponse(resume_token=token, **fields)


def abort(context: grpc.ServicerContext, code: Code, reason: str) -> None:
    if reason:
        status = details.Status()
        status.details.add(type_url="type.googleapis.com/google.rpc.ErrorInfo", value=details.ErrorInfo(reason=reason).SerializeToString())
        context.set_trailing_metadata((("grpc-status-details-bin", status.SerializeToString()),))
    context.abort(code, "scripted")


class Watches(WithRouter):
    def setUp(self) -> None:
        super().setUp()
        self.requests: list[pb.WatchRequest] = []
        self.ended: list[threading.Event] = []

    def script(self, *streams: list[Step]) -> None:
        """Each stream stays open after its steps. The last one repeats."""
        left = list(streams)

        def serve(request: pb.WatchRequest, context: grpc.ServicerContext) -> Iterator[pb.WatchResponse]:
            ended = threading.Event()
            self.ended.append(ended)
            self.requests.append(request)
            if not context.add_callback(ended.set):
                ended.set()
            for step in left.pop(0) if len(left) > 1 else left[0]:
                if isinstance(step, tuple):
                    abort(context, *step)
                else:
                    yield step
            ended.wait()

        self.router.watch = serve

    def tokens(self) -> list[bytes]:
        return [request.resume_token for request in self.requests]

    def test_request_and_batches(self) -> None:
        event = pb.ChangeEvent(time_millis=1000, sharding_keys=[pb.ShardingKey(text="a"), pb.ShardingKey(routing_value=0)], changes=[
            pb.RecordChange(space="s", key=b"k", put=b"", expires_at_millis=2000, removes_keyless=pb.ShardingKey(routing_value=0)),
            pb.RecordChange(sharding_key_index=1, space="s", key=b"d", delete=True),
            pb.RecordChange(space="t", delete_range=pb.KeyRange(start=b"b", end=b"c")),
            pb.RecordChange(space="s", key=b"e", expired=True)])
        self.script([page(b"1"), page(b"2", events=[event], unavailable_shards=["shard-1"], dropped_spaces=["old"])])
        watch = self.client.watch(spaces=["s", "t"], part=1, parts=3, resume=b"0", consumer="index")
        self.assertEqual(next(watch), etalon.ChangeBatch([], b"1", [], []))
        changes = [Change(ChangeKind.PUT, "a", "s", b"k", expires_at=datetime.fromtimestamp(2, UTC), removes_keyless=etalon.RoutingValue(0)),
                   Change(ChangeKind.DELETE, etalon.RoutingValue(0), "s", b"d"),
                   Change(ChangeKind.DELETE_RANGE, "a", "t", start=b"b", end=b"c"), Change(ChangeKind.EXPIRED, "a", "s", b"e")]
        self.assertEqual(next(watch), etalon.ChangeBatch([etalon.ChangeEvent(changes, datetime.fromtimestamp(1, UTC))], b"2", ["shard-1"], ["old"]))
        next(self.client.watch(sharding_key=0))
        self.assertEqual(self.requests, [pb.WatchRequest(spaces=["s", "t"], part=1, parts=3, resume_token=b"0", consumer="index"),
                                         pb.WatchRequest(sharding_key=pb.ShardingKey(int=0))])

    def test_a_wrong_list_of_spaces_does_not_select_all(self) -> None:
        self.assertRaises(ValueError, self.client.watch, spaces=[])
        self.assertRaises(TypeError, self.client.watch, spaces="orders")

    def test_an_unknown_change_is_not_skipped(self) -> None:
        self.script([page(b"1", events=[pb.ChangeEvent(sharding_keys=[pb.ShardingKey(int=1)], changes=[pb.RecordChange(space="s")])])])
        with self.assertRaisesRegex(etalon.Error, "upgrade the client"):
            next(self.client.watch())

    def test_a_large_response(self) -> None:
        change = pb.RecordChange(put=bytes(10 << 20))
        self.script([page(b"1", events=[pb.ChangeEvent(sharding_keys=[pb.ShardingKey(int=1)], changes=[change])])])
        self.assertEqual(len(next(self.client.watch()).events[0].changes[0].value), 10 << 20)

    def test_resumes_from_the_last_token(self) -> None:
        self.script([page(b"1"), (Code.UNAVAILABLE, "")], [(Code.RESOURCE_EXHAUSTED, "OVERLOADED")], [page(b"2"), (Code.RESOURCE_EXHAUSTED, "")],
                    [page(b"3")])
        watch = self.client.watch()
        self.assertEqual([next(watch).token for _ in range(3)], [b"1", b"2", b"3"])
        self.assertEqual(self.tokens(), [b"", b"1", b"1", b"2"])

    def test_resumes_on_another_router(self) -> None:
        self.script([page(b"1")], [page(b"2")])
        other, serve, used = self.new_router(), self.router.watch, []

        def note(router: FakeRouter, request: pb.WatchRequest, context: grpc.ServicerContext) -> Iterator[pb.WatchResponse]:
            used.append(router)
            return serve(request, context)

        for router in (self.router, other):
            router.watch = functools.partial(note, router)
        with etalon.Client([self.router.address, other.address]) as client:
            watch = client.watch()
            next(watch)
            used[0].stop()
            self.assertEqual(next(watch).token, b"2")
        self.assertEqual(self.tokens(), [b"", b"1"])

    def test_final_errors(self) -> None:
        for code, reason, kind in ((Code.FAILED_PRECONDITION, "CURSOR_EXPIRED", etalon.CursorExpired),
                                   (Code.FAILED_PRECONDITION, "HISTORY_CHANGED", etalon.HistoryChanged),
                                   (Code.FAILED_PRECONDITION, "CHANGES_DISABLED", etalon.ChangesDisabled),
                                   (Code.NOT_FOUND, "UNKNOWN_SPACE", etalon.UnknownSpace),
                                   (Code.INVALID_ARGUMENT, "MALFORMED", etalon.InvalidArgument),
                                   (Code.PERMISSION_DENIED, "", etalon.PermissionDenied), (Code.UNIMPLEMENTED, "", etalon.Error)):
            self.requests.clear()
            self.script([page(b"1"), (code, reason)])
            watch = self.client.watch()
            next(watch)
            with self.assertRaises(etalon.Error) as raised:
                next(watch)
            self.assertEqual((type(raised.exception), raised.exception.code, len(self.requests)), (kind, code, 1))

    def test_only_the_first_response_has_a_timeout(self) -> None:
        self.script([(Code.UNAVAILABLE, "MISSING_MASTER")])
        with self.assertRaises(etalon.DeadlineExceeded):
            next(self.client.watch(resume=b"1", timeout=0.1))
        self.script([page(b"1"), (Code.UNAVAILABLE, "")], [(Code.RESOURCE_EXHAUSTED, "OVERLOADED")])
        watch = self.client.watch()
        next(watch)
        with mock.patch.object(_watch, "OUTAGE_SECONDS", 0.01):
            for batch in (next(watch), next(watch)):
                self.assertEqual((batch.events, batch.token, batch.outage and batch.outage.reason), ([], b"1", "OVERLOADED"))
        self.script([page(b"2")])
        self.assertEqual(next(watch), etalon.ChangeBatch([], b"2", [], []))

    def test_silence_counts_only_while_the_application_waits(self) -> None:
        self.script([page(b"1"), page(b"2")], [page(b"later")], [page(b"3")])
        with mock.patch.object(_watch, "SILENCE_SECONDS", 0.5):
            watch = self.client.watch()
            next(watch)
            # The application is busy until a later watch has reached the limit.
            with contextlib.closing(self.client.watch()) as later:
                next(batch for batch in later if batch.outage)
            self.assertEqual(next(watch).token, b"2")
            self.assertIsInstance(next(watch).outage, etalon.DeadlineExceeded)
            self.assertEqual(next(batch for batch in watch if not batch.outage).token, b"3")
        self.assertEqual(self.tokens()[:3], [b"", b"", b"2"])
        wait_until(self.ended[0].is_set)

    def test_confirms_when_the_next_batch_is_requested(self) -> None:
        confirmed = []

        def confirm(request: pb.WatchRequest, context: grpc.ServicerContext) -> None:
            confirmed.append((request, context.time_remaining() < 10))
            abort(context, Code.FAILED_PRECONDITION, "CURSOR_EXPIRED")

        self.router.confirm_watch = confirm
        self.script([page(b"1"), page(b"2", confirm=True), page(b"3", confirm=True)])
        watch = self.client.watch(spaces=["s"], consumer="index")
        self.assertEqual([next(watch).token for _ in range(3)], [b"1", b"2", b"3"])
        wait_until(lambda: confirmed)
        watch.close()
        wait_until(self.ended[0].is_set)
        self.assertEqual(confirmed, [(pb.WatchRequest(spaces=["s"], consumer="index", resume_token=b"2"), True)])

    def test_closing_the_client_ends_a_wait(self) -> None:
        self.script([page(b"1")])
        watch = self.client.watch()
        next(watch)
        threading.Timer(0.05, self.client.close).start()
        with self.assertRaisesRegex(etalon.Error, "the client is closed"):
            next(watch)
        wait_until(self.ended[0].is_set)

    def test_asyncio(self) -> None:
        confirmed = []
        self.router.confirm_watch = lambda request, _: confirmed.append(request.resume_token)
        self.script([page(b"1", confirm=True), (Code.UNAVAILABLE, "")], [page(b"2")])

        async def read() -> None:
            async with etalon.AsyncClient(self.router.address) as client, contextlib.aclosing(client.watch(consumer="index")) as watch:
                self.assertEqual([(await anext(watch)).token for _ in range(2)], [b"1", b"2"])
                with self.assertRaises(TimeoutError):
                    await asyncio.wait_for(anext(watch), 0.05)
                await asyncio.to_thread(wait_until, lambda: confirmed and self.ended[1].is_set())

        asyncio.run(read())
        self.assertEqual((self.tokens(), confirmed), ([b"", b"1"], [b"1"]))
