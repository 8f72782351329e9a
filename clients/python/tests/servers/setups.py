"""The servers and task queues, and what the client must do in each. docs/develop/connecting.md summarizes this."""

from dataclasses import dataclass

HTTP, STDIN = "http", "stdin"


@dataclass(frozen=True)
class Setup:
    name: str
    command: str
    feed: str = HTTP  # How jobs arrive: HTTP, STDIN or a program that enqueues them.
    processes: int = 2  # At least this many must run jobs. A worker that is still loading would miss the signal to stop.
    jobs: int = 40
    remedy: str = ""  # Calls must fail with an error that has this text.
    remedy_if_used: str = ""  # The same, if the application makes a call at import.


_FORK = "make no call before the fork"
_LAZY = "--lazy-apps"
_NO_EVENTLET = "use gevent or threads"
_UWSGI = "pyuwsgi --http-socket 127.0.0.1:{port} --module app --need-app --die-on-term --master --processes 4"
_UWSGI_GEVENT = f"{_UWSGI} --gevent 20"
_GUNICORN = "{python} -m gunicorn --bind 127.0.0.1:{port} --workers 2 --timeout 300 --graceful-timeout 300"
_GUNICORN_WORKERS = {"sync": "app", "gthread": "--threads 4 app", "gevent": "-k gevent app", "uvicorn": "-k uvicorn.workers.UvicornWorker app:asgi"}
_CELERY = "{python} -m celery -A celery_app worker --without-mingle --without-gossip --concurrency 3 --pool"
_APACHE = "/usr/sbin/apache2 -d . -f apache.conf -D FOREGROUND"

SETUPS = (
    Setup("uwsgi", _UWSGI, jobs=200, remedy_if_used=_LAZY),
    Setup("uwsgi-enable-threads", f"{_UWSGI} --enable-threads", remedy_if_used=_LAZY),
    Setup("uwsgi-threads", f"{_UWSGI} --threads 4", remedy_if_used=_LAZY),
    Setup("uwsgi-no-master", _UWSGI.replace(" --master", ""), remedy_if_used=_LAZY),
    Setup("uwsgi-lazy-apps", f"{_UWSGI} --lazy-apps", processes=4),
    Setup("uwsgi-lazy-apps-threads", f"{_UWSGI} --lazy-apps --threads 4", processes=4),
    Setup("uwsgi-gevent", f"{_UWSGI_GEVENT} --gevent-monkey-patch", remedy_if_used=_LAZY),
    Setup("uwsgi-gevent-unpatched", _UWSGI_GEVENT, remedy_if_used=_LAZY),
    Setup("uwsgi-gevent-lazy-apps", f"{_UWSGI_GEVENT} --gevent-early-monkey-patch --lazy-apps", processes=4),
    Setup("uwsgi-gevent-lazy-apps-late-patch", f"{_UWSGI_GEVENT} --gevent-monkey-patch --lazy-apps", processes=4, remedy_if_used="--gevent-early-monkey-patch"),
    *(Setup(f"gunicorn-{name}", f"{_GUNICORN} {options}") for name, options in _GUNICORN_WORKERS.items()),
    *(Setup(f"gunicorn-{name}-preload", f"{_GUNICORN} --preload {options}", remedy_if_used=_FORK) for name, options in _GUNICORN_WORKERS.items()),
    Setup("uvicorn", "{python} -m uvicorn --port {port} --workers 2 --timeout-worker-healthcheck 300 app:asgi"),
    Setup("mod_wsgi", f"{_APACHE} -D MAIN_INTERPRETER"),
    Setup("mod_wsgi-subinterpreter", _APACHE, remedy="WSGIApplicationGroup %{GLOBAL}"),
    Setup("celery-prefork", f"{_CELERY} prefork", "celery_app.py", remedy_if_used=_FORK),
    Setup("celery-threads", f"{_CELERY} threads", "celery_app.py", processes=1),
    Setup("celery-gevent", f"{_CELERY} gevent", "celery_app.py", processes=1),
    Setup("celery-eventlet", f"{_CELERY} eventlet", "celery_app.py", processes=1, remedy=_NO_EVENTLET),
    Setup("rq", "{python} -m rq.cli worker --url {redis}", "rq_app.py", jobs=4),
    Setup("rq-preload", "{python} rq_app.py", "rq_app.py", jobs=10, remedy_if_used=_FORK),
    Setup("dramatiq", "{python} -m dramatiq dramatiq_app --processes 2 --threads 4", "dramatiq_app.py"),
    Setup("multiprocessing-fork", "{python} pool_app.py fork", STDIN, remedy_if_used=_FORK),
    Setup("multiprocessing-forkserver", "{python} pool_app.py forkserver", STDIN, remedy_if_used=_FORK),  # It imports the main module first.
    Setup("multiprocessing-spawn", "{python} pool_app.py spawn", STDIN),
)
