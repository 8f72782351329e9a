"""Signal handlers and finalizers that raise, call the client or close it, at any point of a call.

Opcode tracing chooses the points, because it reaches every bytecode of the client and of the libraries that it calls.
ETALON_INTERRUPT_POINTS sets the number for each kind of call and interruption, and ETALON_INTERRUPT_SEED chooses other points.
"""

import asyncio
import contextlib
import faulthandler
import gc
import itertools
import os
import random
import signal
import subprocess
import sys
import threading
import time
import warnings
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import etalon
import grpc
from etalon import _batch, _process, _routers
from etalon._generated import store_pb2 as pb
from fake_router import WithRouter, error, wait_until

POINTS = int(os.environ.get("ETALON_INTERRUPT_POINTS", "40"))
SEED = int(os.environ.get("ETALON_INTERRUPT_SEED", "1"))
PACKAGE = str(Path(etalon.__file__).parent)
ROWS = [("a", "s", key, "v") for key in "121"]

# Each returns a true value if the result is right.
CALLS: dict[str, Callable[[etalon.Client], object]] = {
    "get": lambda client: client.get("a", "s", "k") == b"k",
    "put": lambda client: client.put("a", "s", "k", "v", request_id=etalon.RequestId.random()) is None,
    "put_many": lambda client: client.put_many(ROWS) is None,
    "batch_get": lambda client: client.batch_get([("a", "s", "k")]) == [b"k"],
    "scan": lambda client: len(list(client.scan_all(limit=2))) == 2,
    "watch": lambda client: len(list(itertools.islice(client.watch(), 2))) == 2,
    "map_write": lambda client: len(client.map_write("m.f", request_id=etalon.RequestId.random())) == 2,
}


class TimeLimit(Exception):
    """What the signal handler of a task queue raises."""


def throw(kind: type[BaseException]) -> Callable[..., None]:
    def action(*_: object) -> None:
        raise kind

    return action


class Tracer:
    """Runs `action` before the bytecode with the number `point`, as a signal handler would. It counts those in the chosen files."""

    def __init__(self, point: int = -1, action: Callable[[], object] = lambda: None, files: Callable[[str], bool] = lambda _: True) -> None:
        self.count = 0
        self.point = point
        self.action = action
        self.files = files

    def __call__(self, frame: Any, event: str, _: object) -> Tracer | None:
        if event == "call" and not self.files(frame.f_code.co_filename):
            return None
        frame.f_trace, frame.f_trace_lines, frame.f_trace_opcodes = self, False, True
        if event == "opcode":
            self.count += 1
            if self.count == self.point + 1:
                self.action()
        return self

    def run(self, call: Callable[..., object], *arguments: object) -> object:
        sys.settrace(self)
        try:
            return call(*arguments)
        finally:
            sys.settrace(None)


def client_threads() -> list[str]:
    return [thread.name for thread in threading.enumerate() if thread.name.startswith("etalon")]


class Interruptions(WithRouter):
    def setUp(self) -> None:
        super().setUp()
        faulthandler.dump_traceback_later(max(POINTS, 300), exit=True)  # A deadlock shows its stacks.
        self.addCleanup(faulthandler.cancel_dump_traceback_later)
        self.random = random.Random(SEED)
        self.scans: set[object] = set()
        self.router.scan = self.endless_scan
        self.router.watch = lambda _, context: (pb.WatchResponse(confirm=True) for _ in self.endless_scan(pb.ScanRequest(), context))
        self.router.map_call = lambda *_: (pb.MapCallResponse(results=[pb.MapResult()], resume_token=token) for token in (b"more", b""))
        # One leaked place in a stream's window then blocks all calls.
        self.enterContext(mock.patch.object(_batch, "MAX_IN_FLIGHT", 1))
        # An interrupted map call or coroutine may never start.
        self.enterContext(warnings.catch_warnings(action="ignore", category=RuntimeWarning))
        # Python discards an exception that interrupts a finalizer.
        self.enterContext(mock.patch.object(sys, "unraisablehook", lambda _: None))

    def endless_scan(self, _: pb.ScanRequest, context: grpc.ServicerContext) -> Iterator[pb.ScanResponse]:
        ended = threading.Event()
        if context.add_callback(ended.set):
            self.scans.add(ended)
            context.add_callback(lambda: self.scans.discard(ended)) or self.scans.discard(ended)
            yield from [pb.ScanResponse(records=[pb.Record()], resume_token=b"more")] * 2
            ended.wait()

    def new_client(self) -> etalon.Client:
        return etalon.Client(self.router.address, timeout=20)

    def points(self, measure: Callable[[Tracer], object], count: int = POINTS, **options: Any) -> list[int]:
        measure(counter := Tracer(**options))
        self.assertGreater(counter.count, 10)
        return self.random.sample(range(counter.count), min(count, counter.count))

    def assert_nothing_leaked(self, client: etalon.Client) -> None:
        gc.collect()
        wait_until(lambda: not self.scans and not any("pages" in name for name in client_threads()))
        for call in CALLS.values():
            self.assertTrue(call(client))
        client.close()
        wait_until(lambda: not client_threads())

    def test_an_exception_ends_only_its_call(self) -> None:
        for name, call in CALLS.items():
            call(self.client)
            for point in self.points(lambda tracer, call=call: tracer.run(call, self.client), 4 * POINTS):
                kind = self.random.choice((TimeLimit, KeyboardInterrupt))
                with contextlib.suppress(kind):
                    self.assertTrue(Tracer(point, throw(kind)).run(call, self.client), (name, point))
                self.assertEqual(self.client.get("a", "s", "next", timeout=20), b"next", (name, point))
        self.assert_nothing_leaked(self.client)

    def test_an_exception_in_the_first_call_or_in_close(self) -> None:
        def use(client: etalon.Client, call: Callable[[etalon.Client], object]) -> None:
            call(client)
            reached_close.append(True)
            client.close()

        reached_close: list[bool] = []
        for name in ("get", "put_many"):
            for point in self.points(lambda tracer, name=name: tracer.run(use, self.new_client(), CALLS[name]), 2 * POINTS):
                reached_close.clear()
                with self.new_client() as client:
                    with contextlib.suppress(TimeLimit):
                        Tracer(point, throw(TimeLimit)).run(use, client, CALLS[name])
                    self.assertTrue(reached_close or CALLS["get"](client), (name, point))
        wait_until(lambda: not client_threads())

    def test_an_interrupted_write_keeps_its_id_in_doubt_until_it_is_repeated(self) -> None:
        def put(given: etalon.RequestId) -> None:
            self.client.put("a", "s", "k", "v", request_id=given)

        def sent(given: etalon.RequestId) -> list[int]:
            return [one.put.request_id.expires_at_millis for one in self.router.requests if one.put.request_id.client == given.client]

        ids = _process.current().request_ids
        put(etalon.RequestId.random())
        for point in self.points(lambda tracer: tracer.run(put, etalon.RequestId.random()), 3 * POINTS):
            self.router.frames.clear()
            with contextlib.suppress(TimeLimit):
                Tracer(point, throw(TimeLimit)).run(put, given := etalon.RequestId.random())
            self.client.get("a", "s", "k")
            if sent(given):
                self.router.script = [error(grpc.StatusCode.NOT_FOUND, "UNKNOWN_SPACE")]
                self.assertRaises(etalon.OutcomeUnknown, put, given)
            put(given)
            self.assertEqual(len(set(sent(given))), 1, point)
            # No call still holds the ID, so it starts a new write after its TTL.
            with mock.patch.object(ids, "monotonic", return_value=ids.monotonic() + 100), mock.patch.object(ids, "wall", return_value=ids.wall() + 100):
                put(given)
            self.assertEqual(len(set(sent(given))), 2, point)

    def test_a_handler_calls_the_client(self) -> None:
        for name, call in CALLS.items():
            call(self.client)
            for point in self.points(lambda tracer, call=call: tracer.run(call, self.client)):
                nested = self.random.choice(list(CALLS.values()))
                tracer = Tracer(point, lambda nested=nested: self.assertTrue(nested(self.client)))
                self.assertTrue(tracer.run(call, self.client), (name, point))
        self.assert_nothing_leaked(self.client)

    def test_a_handler_repeats_the_write_that_it_interrupts(self) -> None:
        def put(given: etalon.RequestId, timeout: float = 20) -> None:
            self.client.put("a", "s", "k", "v", request_id=given, timeout=timeout)

        put(etalon.RequestId.random())
        for point in self.points(lambda tracer: tracer.run(put, etalon.RequestId.random()), 3 * POINTS):
            self.router.frames.clear()
            given = etalon.RequestId.random()
            Tracer(point, lambda given=given: put(given, timeout=100)).run(put, given)
            self.assertEqual(len({one.put.request_id.expires_at_millis for one in self.router.requests}), 1, point)

    def test_a_handler_closes_the_client_or_calls_it_first(self) -> None:
        def measure(tracer: Tracer, call: Callable[[etalon.Client], object]) -> None:
            with self.new_client() as client:
                tracer.run(call, client)

        for name, call in CALLS.items():
            for point in self.points(lambda tracer, call=call: measure(tracer, call), POINTS // 3):
                with self.new_client() as client:
                    def handler(client: etalon.Client = client, call_first: bool = point % 2 == 0) -> None:
                        self.assertTrue(not call_first or CALLS["get"](client))
                        client.close()

                    try:
                        self.assertTrue(Tracer(point, handler).run(call, client), (name, point))
                    except etalon.Error as raised:
                        self.assertIn("the client is closed", str(raised), (name, point))
        wait_until(lambda: not client_threads())

    def test_real_signals(self) -> None:
        def handle(*_: object) -> None:
            if armed:
                armed.pop()()

        self.addCleanup(signal.signal, signal.SIGALRM, signal.signal(signal.SIGALRM, handle))
        self.addCleanup(signal.setitimer, signal.ITIMER_REAL, 0)
        armed: list[Callable[[], object]] = []
        calls = list(CALLS.values())
        for _ in range(10 * POINTS):
            with contextlib.suppress(TimeLimit):
                armed.append(self.random.choice((throw(TimeLimit), lambda: self.assertTrue(self.random.choice(calls)(self.client)))))
                signal.setitimer(signal.ITIMER_REAL, self.random.uniform(1e-6, 1e-3))
                while armed:
                    self.assertTrue(self.random.choice(calls)(self.client))
            self.assertEqual(self.client.get("a", "s", "next", timeout=20), b"next")
        self.assert_nothing_leaked(self.client)

    def test_a_call_times_out_after_a_handler_that_outlasts_its_timeout(self) -> None:
        def handle(*_: object) -> None:
            end = time.monotonic() + 0.3
            wait_until(lambda: time.monotonic() > end)

        self.client.get("a", "s", "k")
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, handle))
        self.router.executed = lambda _: signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        self.router.script = [None]
        self.assertRaises(etalon.DeadlineExceeded, self.client.get, "a", "s", "k", timeout=0.3)
        self.router.executed = lambda _: None

    def test_asyncio_survives_exceptions_and_cancellation(self) -> None:
        async def use() -> None:
            self.assertEqual(await client.get("a", "s", "k"), b"k")
            await client.put_many(ROWS)
            self.assertEqual(await client.batch_get([("a", "s", "k")]), [b"k"])
            self.assertEqual(len([record async for record in client.scan_all(limit=2)]), 2)
            self.assertEqual(len(await client.map_write("m.f", request_id=etalon.RequestId.random())), 2)

        def run(tracer: Tracer) -> None:
            tasks[:] = [loop.create_task(use())]
            with contextlib.suppress(KeyboardInterrupt):
                tracer.run(loop.run_until_complete, asyncio.wait(tasks))
            tasks[0].cancel()
            with contextlib.suppress(TimeLimit, asyncio.CancelledError):
                loop.run_until_complete(asyncio.wait(tasks))
                if not isinstance(tasks[0].exception(), KeyboardInterrupt):
                    tasks[0].result()

        # The event loop itself does not survive an exception at every point, so only the client's own code is interrupted.
        def files(name: str) -> bool:
            return name.startswith(PACKAGE)

        tasks: list[asyncio.Task[None]] = []
        client = etalon.AsyncClient(self.router.address, timeout=20)
        loop = self.enterContext(contextlib.closing(asyncio.new_event_loop()))
        loop.set_exception_handler(lambda *_: None)
        for point in self.points(run, 4 * POINTS, files=files):
            run(Tracer(point, self.random.choice((throw(KeyboardInterrupt), lambda: tasks[0].cancel())), files))
            self.assertEqual(loop.run_until_complete(asyncio.wait_for(client.get("a", "s", "next", timeout=100), 20)), b"next", point)
        tasks.clear()
        gc.collect()
        loop.run_until_complete(use())
        wait_until(lambda: loop.run_until_complete(asyncio.sleep(0)) or not self.scans)
        loop.run_until_complete(client.close())
        wait_until(lambda: not client_threads())


# The router's threads would run these finalizers too, so they get a process of their own.
FINALIZERS = """
import faulthandler, gc, random, sys, threading, time
import etalon

faulthandler.dump_traceback_later(240, exit=True)
address, rounds, choice = sys.argv[1], int(sys.argv[2]), random.Random(int(sys.argv[3]))
outcomes, rejections, modules = [], 0, set(sys.modules)


class Garbage:
    # Each collection finds one. The first after `skip` others that runs off the main thread uses the client.
    def __init__(self, skip, action):
        self.cycle, self.skip, self.action = self, skip, action

    def __del__(self):
        elsewhere = threading.get_ident() != threading.main_thread().ident
        if self.skip or not elsewhere:
            Garbage(self.skip - elsewhere, self.action)
            return
        try:
            outcomes.append(self.action())
        except Exception as error:
            outcomes.append(error)


def use(client):
    client.put_many([("a", "s", "k", "v")])
    return client.batch_get([("a", "s", "k")]) == [b"k"] and len(client.map_write("m.f")) == 2


gc.collect()
gc.freeze()
gc.set_threshold(1, 1, 1)
for number in range(rounds):
    outcomes.clear()
    closes = number % 4 == 0
    with etalon.Client(address, timeout=20) as client:
        Garbage(choice.randrange(choice.choice((100, 1000))), lambda: client.close() is None if closes else use(client))
        try:
            while not outcomes:
                assert use(client)
            assert closes or use(client)
        except etalon.Error as error:
            assert closes and "the client is closed" in str(error), (number, error)
        while not outcomes:
            time.sleep(0.001)
        rejected = "cannot serve this finalizer" in str(outcomes)
        rejections += rejected
        assert rejected or outcomes == [True], (number, outcomes)
assert rejections <= rounds // 4, rejections
assert not sys.modules.keys() - modules, f"a finalizer could have interrupted the import of {sys.modules.keys() - modules}"
"""


class Finalizers(WithRouter):
    def run_program(self, program: str, *arguments: object) -> None:
        result = subprocess.run([sys.executable, "-c", program, self.router.address, *map(str, arguments)], timeout=300, capture_output=True, text=True, check=False)
        self.assertEqual((result.returncode, result.stderr), (0, ""), result.stderr)

    def test_the_collector_calls_and_closes_the_client_on_its_own_threads(self) -> None:
        self.router.map_call = lambda *_: iter([pb.MapCallResponse(results=[pb.MapResult()] * 2)])
        self.run_program(FINALIZERS, POINTS, SEED)

    def test_a_finalizer_that_holds_up_all_connections_fails_at_once(self) -> None:
        def finalizer() -> None:
            with threading._active_limbo_lock:  # No thread can start.
                try:
                    outcomes.append(self.client.get("a", "s", "k"))
                except RuntimeError as raised:
                    outcomes.append(raised)

        outcomes: list[object] = []
        self.client.get("a", "s", "k")
        routers, = self.client._core._connections.values()
        routers.worker.post(finalizer)
        wait_until(lambda: outcomes)
        self.assertIn("pass it to a thread of the application", str(outcomes))

    def test_a_finalizer_uses_a_client_that_is_collected_with_it(self) -> None:
        class Lock:
            def __init__(self, address: str) -> None:
                self.cycle, self.client = self, etalon.Client(address)
                self.client.put("a", "s", "lock", "")

            def __del__(self) -> None:
                time.sleep(4 * _routers.LONE_LIVENESS_SECONDS)  # The client checks several times whether it is garbage.
                self.client.delete("a", "s", "lock")

        Lock(self.router.address)
        wait_until(lambda: gc.collect() >= 0 and len(self.router.requests) == 2)
        wait_until(lambda: gc.collect() >= 0 and not client_threads())

    def test_a_call_while_the_interpreter_shuts_down_fails_at_once(self) -> None:
        self.run_program("""
import os, sys
import etalon

class Late:
    def __del__(self, exit=os._exit, etalon=etalon, address=sys.argv[1]):
        with etalon.Client(address) as client:
            try:
                client.get("a", "s", "k")
            except RuntimeError as error:
                exit(0 if "make the call earlier" in str(error) else 2)

late = Late()
late.cycle = late
del late
sys.exit(1)
""")
