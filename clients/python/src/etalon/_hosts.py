"""Adapts gRPC to the server or task queue that hosts the application, and rejects the setups in which it would hang."""

import enum
import importlib
import os
import sys

import grpc

FORKABLE_GRPC = (1, 86)  # With 1.51 to 1.80, a child of a connected process hangs, times out or aborts.
_GEVENT_POOL_THREADS = 256  # They start on demand.


class Threads(enum.Enum):
    """What the `threading` module starts."""

    NATIVE = enum.auto()
    GEVENT = enum.auto()


def prepare(inherited: Threads | None) -> Threads:
    """Makes gRPC usable or raises `RuntimeError`. `inherited` is the result in an ancestor that connected before it forked."""
    if problem := _eventlet_problem() or _uwsgi_problem() or _mod_wsgi_problem() or _fork_problem(inherited):
        raise RuntimeError(f"the Etalon client cannot connect {problem}")
    monkey = sys.modules.get("gevent.monkey")
    if monkey is None or not monkey.is_module_patched("threading"):
        return Threads.NATIVE
    # Otherwise gRPC waits for the network on a greenlet, which stops all others.
    importlib.import_module("grpc.experimental.gevent").init_gevent()
    # Each connection now occupies a thread of this pool, which has ten and also resolves names.
    pool = sys.modules["gevent"].get_hub().threadpool
    pool.maxsize = max(pool.maxsize, _GEVENT_POOL_THREADS)
    return Threads.GEVENT


def _eventlet_problem() -> str:
    patcher = sys.modules.get("eventlet.patcher")
    if patcher is None or not patcher.is_monkey_patched("thread"):
        return ""
    return "under eventlet, which gRPC does not support: use gevent or threads as the worker class"


def _uwsgi_problem() -> str:
    """uWSGI does not reset the interpreter's lock in a worker, so any thread of the parent can make the worker hang."""
    uwsgi = sys.modules.get("uwsgi")
    if uwsgi is None or not hasattr(uwsgi, "worker_id") or uwsgi.worker_id() != 0:
        return ""
    will_fork = uwsgi.masterpid() == os.getpid() if uwsgi.masterpid() else uwsgi.numproc > 1
    return "before uWSGI forks its workers: start uWSGI with --lazy-apps, or make no call at import" if will_fork else ""


def _mod_wsgi_problem() -> str:
    if not getattr(sys.modules.get("mod_wsgi"), "application_group", ""):
        return ""
    return "in a subinterpreter, which gRPC does not support: set WSGIApplicationGroup %{GLOBAL}"


def _fork_problem(inherited: Threads | None) -> str:
    if inherited is None:
        return ""
    if inherited is Threads.GEVENT:
        alternative = "start the process without a fork"
    elif tuple(int(part) for part in grpc.__version__.split(".")[:2]) < FORKABLE_GRPC:
        alternative = f"upgrade grpcio from {grpc.__version__} to {'.'.join(map(str, FORKABLE_GRPC))} or newer"
    elif os.environ.get("GRPC_ENABLE_FORK_SUPPORT", "").lower() in ("0", "f", "false", "n", "no"):
        alternative = "unset GRPC_ENABLE_FORK_SUPPORT"
    else:
        return ""
    return ("because this process was forked after its parent had made a call, which gRPC does not survive: make no call before the fork "
            f"(gunicorn: omit --preload; Celery and RQ: call only in tasks; multiprocessing: use the spawn method), or {alternative}")
