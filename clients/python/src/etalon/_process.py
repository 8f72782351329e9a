"""The state that belongs to one process. Servers such as uWSGI fork without running Python's fork hooks."""

import os
import threading

from . import _hosts
from ._request_ids import RequestIds


class Process:
    def __init__(self, parent: Process | None) -> None:
        self.request_ids: RequestIds = parent.request_ids.forked() if parent else RequestIds()
        self._inherits_grpc: bool = parent is not None and (parent._inherits_grpc or parent._threads is not None)
        self._threads: _hosts.Threads | None = None
        self._prepared_for: object = None

    def prepare_grpc(self) -> None:
        """Precedes each call. Raises `RuntimeError` with the remedy if gRPC would hang in this process."""
        if self._prepared_for is not threading.Lock:  # Monkey patching replaces it.
            self._threads = _hosts.prepare(self._threads, self._inherits_grpc)
            self._prepared_for = threading.Lock


_latest = Process(None)
_by_pid = {os.getpid(): _latest}  # This process and its ancestors.


def current() -> Process:
    global _latest
    pid = os.getpid()
    if pid not in _by_pid:
        # Threads that arrive together agree through `setdefault`.
        _latest = _by_pid.setdefault(pid, Process(_latest))
    return _by_pid[pid]


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_by_pid.clear)  # A child can have the ID of an ancestor.
