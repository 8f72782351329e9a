"""The client's own threads, and the rule that keeps the application's threads from blocking them.

Between any two bytecodes of a caller, a signal handler or a finalizer can raise an exception, or use the client and wait. Code
that runs on a caller's thread therefore takes no lock, starts no `threading.Thread` and never enters gRPC. It changes shared state
only in single operations of built-in types, after each of which that state is valid. It posts all other work to a `Worker`.

The client's own threads get no signals, so they may use locks. The collector still runs finalizers on them: see `current_owner`.
"""

import _thread
import contextvars
import math
import sys
import threading
import time
import traceback
from collections import deque
from collections.abc import Callable
from typing import Final

# Returns the seconds after which it runs again, or None. It must not block, and must tolerate running more often.
type Job = Callable[[], float | None]

UNKNOWN_OWNER: Final = object()
POLL_SECONDS = 1.0  # For what no wake-up announces, such as a caller that was interrupted while it cleaned up.
# Every new connection needs these reentrant locks.
_PROCESS_LOCKS = (("grpc._observability", "_plugin_lock"), ("threading", "_active_limbo_lock"))

_owner: contextvars.ContextVar[object] = contextvars.ContextVar("etalon_owner", default=None)  # gRPC passes it on to its threads.
_local = threading.local()


class Bell:
    """Wakes one waiter. Any thread may ring it at any time."""

    def __init__(self) -> None:
        self._silence = threading.Lock()  # Unlocked while a ring is pending.
        self._silence.acquire()

    def ring(self) -> None:
        if self._silence.locked():
            try:
                self._silence.release()
            except RuntimeError as error:  # Another thread has just rung, unless this comes from the frame of a signal handler.
                if error.__traceback__ and error.__traceback__.tb_next:
                    raise

    def wait(self, seconds: float = -1) -> None:
        """Waits for at most `seconds`, if given. One event may end more than one wait."""
        self._silence.acquire(True, seconds)


class Mailbox[T](Bell):
    """A queue with one reader. Any thread may put at any time."""

    def __init__(self) -> None:
        super().__init__()
        self.items: deque[T] = deque()

    def put(self, item: T) -> None:
        self.items.append(item)
        self.ring()

    def get(self, seconds: float) -> T | None:
        """Returns None after `seconds`. It may do so earlier once an item has been taken."""
        if not self.items:
            self.wait(seconds)
        return self.items.popleft() if self.items else None


class _Thread(threading.Thread):
    def __init__(self, name: str, target: Callable[[], None]) -> None:
        super().__init__(target=target, name=f"etalon {name}", daemon=True, context=contextvars.copy_context())
        self.owner = _owner.get()


def spawn(name: str, target: Callable[[], None]) -> None:
    """Starts a thread with the same owner as this one."""
    _Thread(name, target).start()


def current_owner() -> object:
    """Returns the `Worker` that has started this thread, directly or through gRPC, or None for a thread of the application.

    The owner's connections may need this thread or a lock that it holds, so a finalizer that runs here must not wait for them.
    A thread of gRPC that is still starting has an `UNKNOWN_OWNER`.
    """
    if (owner := _owner.get()) is not None or hasattr(_local, "unowned"):
        return owner
    # A thread gets its context only when it reaches its target. Until then, only its outermost frame identifies it.
    frame, inside_grpc = sys._getframe(), False
    while frame.f_back is not None:
        frame = frame.f_back
        inside_grpc = inside_grpc or frame.f_globals.get("__package__") == "grpc"
    thread = frame.f_locals.get("self") if frame.f_globals is vars(threading) else None
    if isinstance(thread, _Thread):
        return thread.owner
    if not inside_grpc and getattr(getattr(thread, "_target", None), "__module__", "") == "grpc._cython.cygrpc":
        return UNKNOWN_OWNER
    _local.unowned = True
    return None


def blocks_all_connections() -> bool:
    """Whether the code that a finalizer has interrupted on this thread holds a lock of the whole process."""
    locks = (getattr(sys.modules.get(module), name, None) for module, name in _PROCESS_LOCKS)
    return any(getattr(lock, "_is_owned", bool)() for lock in locks)


class Worker:
    """Runs jobs one at a time. Its thread exists while a job is posted or due."""

    def __init__(self) -> None:
        self._posted: Mailbox[Job] = Mailbox()
        self._serving = threading.Lock()  # Callers may start several threads, of which this admits one.
        self._due: dict[Job, float] = {}
        self._first_due = math.inf  # It may be too early.

    def post(self, job: Job) -> None:
        """Runs `job` soon. Any thread may call this at any time."""
        self._posted.put(job)
        if self._serving.locked():
            return
        if sys.is_finalizing():
            raise RuntimeError("the Etalon client cannot connect while the interpreter shuts down: make the call earlier")
        context = contextvars.Context()
        context.run(_owner.set, self)
        _thread.start_new_thread(context.run, (spawn, "worker", self._run))  # Unlike `Thread.start`, this is one step.

    def hurry(self, job: Job) -> None:
        """Like `post`, for a job that is posted or due already, or no longer matters. It starts no thread."""
        self._posted.put(job)

    def _run(self) -> None:
        while self._posted.items and self._serving.acquire(blocking=False):
            try:
                while self._due or self._posted.items:
                    self._step()
            finally:
                self._serving.release()

    def _step(self) -> None:
        if posted := self._posted.get(min(max(self._first_due - time.monotonic(), 0), POLL_SECONDS)):
            self._call(posted)
        if self._first_due <= (now := time.monotonic()):
            for job in [job for job, due in self._due.items() if due <= now]:
                self._call(job)
            self._first_due = min(self._due.values(), default=math.inf)

    def _call(self, job: Job) -> None:
        try:
            seconds = job()
        except Exception:  # noqa: BLE001 (The other jobs must continue, for example while the process cannot start a thread.)
            traceback.print_exc()
            seconds = POLL_SECONDS
        if seconds is None:
            self._due.pop(job, None)
        else:
            self._due[job] = due = time.monotonic() + seconds
            self._first_due = min(self._first_due, due)
