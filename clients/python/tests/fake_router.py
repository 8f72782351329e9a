"""A scripted Store service on a real gRPC server."""

import time
import unittest
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import etalon
import grpc
from etalon._generated import store_pb2 as pb


def ok(request: pb.Request) -> pb.Response:
    if request.HasField("get"):
        return pb.Response(get=pb.GetResponse(found=True, value=request.get.key))
    return pb.Response(write=pb.WriteResponse())


def error(code: grpc.StatusCode, reason: str, **metadata: str) -> pb.Response:
    return pb.Response(error=pb.Error(code=code.value[0], reason=reason, message="scripted", metadata=metadata))


def wait_until(condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + 30
    while not condition():
        if time.monotonic() > deadline:
            raise AssertionError("timed out waiting for a condition")
        time.sleep(0.005)


class FakeRouter:
    """`script` holds the responses to the next calls; None withholds one. After it, calls succeed."""

    def __init__(self, serves_store: bool = True, credentials: grpc.ServerCredentials | None = None,
                 other_services: Iterable[grpc.GenericRpcHandler] = ()) -> None:
        self.script: list[pb.Response | None] = []
        self.frames: list[pb.BatchRequest] = []
        self.streams = 0
        self.admit: Callable[[grpc.ServicerContext], None] = lambda _: None  # Runs before a stream and each frame, and may abort.
        self.executed: Callable[[grpc.ServicerContext], None] = lambda _: None  # Runs before the responses to calls are sent.
        self.half_closed = 0
        self.closing = False  # Announces the end of the stream before the next response, which follows the half-close.
        self.scan: Callable[[pb.ScanRequest, grpc.ServicerContext], Iterator[pb.ScanResponse]] = lambda *_: iter(())
        self.map_call: Callable[[pb.MapCallRequest, grpc.ServicerContext], Iterator[pb.MapCallResponse]] = lambda *_: iter(())
        self.watch: Callable[[pb.WatchRequest, grpc.ServicerContext], Iterator[pb.WatchResponse]] = lambda *_: iter(())
        self.confirm_watch: Callable[[pb.WatchRequest, grpc.ServicerContext], object] = lambda *_: None
        methods = {
            "Watch": grpc.unary_stream_rpc_method_handler(
                lambda *call: self.watch(*call), pb.WatchRequest.FromString, pb.WatchResponse.SerializeToString),
            "ConfirmWatch": grpc.unary_unary_rpc_method_handler(
                lambda *call: self.confirm_watch(*call), pb.WatchRequest.FromString, lambda _: b""),
            "BatchGet": grpc.unary_unary_rpc_method_handler(
                lambda batch, _: pb.BatchGetResponse(responses=[ok(pb.Request(get=get)).get for get in batch.requests]),
                pb.BatchGetRequest.FromString, pb.BatchGetResponse.SerializeToString),
            "Batch": grpc.stream_stream_rpc_method_handler(self._batch, pb.BatchRequest.FromString, pb.BatchResponse.SerializeToString),
            "Scan": grpc.unary_stream_rpc_method_handler(
                lambda *call: self.scan(*call), pb.ScanRequest.FromString, pb.ScanResponse.SerializeToString),
            "MapCall": grpc.unary_stream_rpc_method_handler(
                lambda *call: self.map_call(*call), pb.MapCallRequest.FromString, pb.MapCallResponse.SerializeToString),
        }
        handlers = [grpc.method_handlers_generic_handler("etalon.api.v1.Store", methods)] if serves_store else []
        options = [("grpc.so_reuseport", 0), ("grpc.http2.max_ping_strikes", 0)]  # A real router accepts keep-alive pings too.
        self._server = grpc.server(ThreadPoolExecutor(8), [*handlers, *other_services], options=options)
        listen = "127.0.0.1:0"
        self.port = self._server.add_secure_port(listen, credentials) if credentials else self._server.add_insecure_port(listen)
        self.address = f"127.0.0.1:{self.port}"
        self._server.start()

    @property
    def requests(self) -> list[pb.Request]:
        return [request for frame in list(self.frames) for request in frame.requests if request.id]

    def stop(self) -> None:
        self._server.stop(None).wait()

    def _batch(self, frames: Iterator[pb.BatchRequest], context: grpc.ServicerContext) -> Iterator[pb.BatchResponse]:
        self.streams += 1
        self.admit(context)
        draining = []
        for frame in frames:
            self.admit(context)
            self.frames.append(frame)
            responses = []
            for request in frame.requests:
                if not request.id:  # A login or a probe.
                    responses.append(error(grpc.StatusCode.INVALID_ARGUMENT, ""))
                elif (response := self.script.pop(0) if self.script else ok(request)) is not None:
                    response.id = request.id
                    responses.append(response)
            if any(request.id for request in frame.requests):
                self.executed(context)
            if responses and self.closing:
                self.closing, draining = False, responses
                yield pb.BatchResponse(closing=True)
            elif responses:
                yield pb.BatchResponse(responses=responses)
        self.half_closed += 1
        yield pb.BatchResponse(responses=draining)


class WithRouter(unittest.TestCase):
    def setUp(self) -> None:
        self.router = self.new_router()
        self.client = self.enterContext(etalon.Client(self.router.address))

    def new_router(self, **options: Any) -> FakeRouter:
        router = FakeRouter(**options)
        self.addCleanup(router.stop)
        return router
