"""Adapts gRPC to the server or task queue that hosts the application, and rejects the setups in which it would hang."""

import enum
import importlib
import os
import sys
from collections.abc import Callable

import grpc

_GEVENT_POOL_THREADS = 256  # They start on demand.
# Depending on the version of gRPC, such a child times out, hangs, or works most of the time and sometimes aborts.
_FORKED = ("because this process was forked after its parent had made a call, which gRPC does not survive: make no call before the fork "
           "(gunicorn: omit --preload; Celery and RQ: call only in tasks; multiprocessing: use the spawn method)")
_PATCHED_LATE = ("because gevent has patched this process after its first call: call gevent.monkey.patch_all() first "
                 "(uWSGI: use --gevent-early-monkey-patch)")


class Threads(enum.Enum):
    """What the `threading` module starts."""

    NATIVE = enum.auto()
    GEVENT = enum.auto()


def prepare(earlier: Threads | None, inherits_grpc: bool) -> Threads:
    """Makes gRPC usable or raises `RuntimeError`. `earlier` is the previous result in this process."""
    monkey = sys.modules.get("gevent.monkey")
    threads = Threads.GEVENT if monkey and monkey.is_module_patched("threading") else Threads.NATIVE
    problems = (_eventlet_problem(), _uwsgi_problem(), _mod_wsgi_problem(), inherits_grpc and _FORKED,
                earlier not in (None, threads) and _PATCHED_LATE)
    if problem := next(filter(None, problems), None):
        raise RuntimeError(f"the Etalon client cannot connect {problem}")
    if threads is Threads.GEVENT:
        _adapt_to_gevent()
    return threads


def unblock_exit(channel: grpc.Channel) -> Callable[[], None]:
    """Lets the process exit while a new channel without credential plugins is open. Returns the function that closes the channel.

    Under gevent, gRPC keeps a thread for such plugins while it counts an open channel, and that thread blocks C's `exit`.
    uWSGI's gevent loop calls it without running any Python hook, so each reload would wait until the workers are killed.
    """
    core = sys.modules.get("grpc._cython.cygrpc")
    count, uncount = (getattr(core, f"gevent_{change}_channel_count", None) for change in ("increment", "decrement"))
    if "uwsgi" not in sys.modules or not (getattr(core, "g_gevent_activated", False) and count and uncount):
        return channel.close
    uncount()

    def close() -> None:
        count()
        channel.close()

    return close


def _adapt_to_gevent() -> None:
    # Otherwise gRPC waits for the network on a greenlet, which stops all others.
    importlib.import_module("grpc.experimental.gevent").init_gevent()
    # Each connection now occupies a thread of this pool, which has ten and also resolves names.
    pool = sys.modules["gevent"].get_hub().threadpool
    pool.maxsize = max(pool.maxsize, _GEVENT_POOL_THREADS)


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
