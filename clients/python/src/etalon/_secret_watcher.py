"""Keeps the last usable version of a user's Secret."""

import threading
import time
from pathlib import Path

from ._handshake import validity_problem
from ._secret import Secret, read_secret

# Rejected credentials are tried for this long, because files and routers do not change at one instant.
REJECTION_GRACE_SECONDS = 1.0


class SecretWatcher:
    """Thread-safe. It has no thread: its callers read the files."""

    def __init__(self, directory: Path, first: Secret) -> None:
        self.directory = directory
        self.current = first
        self._lock = threading.Lock()
        self._unusable = ""  # Why the files on disk are not in force.
        self._rejected_since: float | None = None

    def reload(self) -> None:
        with self._lock:
            try:
                secret = read_secret(self.directory, self.current)
            except ValueError as error:
                self._unusable = str(error)
                return
            self._unusable = ""
            if secret is not self.current:
                self.current, self._rejected_since = secret, None

    def accepted(self, used: Secret | None) -> None:
        with self._lock:
            if used is self.current:
                self._rejected_since = None

    def rejected(self, used: Secret | None) -> bool:
        """Records that a router has rejected a version. Returns whether calls should fail rather than wait."""
        with self._lock:
            if used is not self.current:
                return False
            if self._rejected_since is None:
                self._rejected_since = time.monotonic()
            return time.monotonic() - self._rejected_since >= REJECTION_GRACE_SECONDS

    def problems(self) -> list[str]:
        """Returns what is known to be wrong with the files."""
        certificate, unusable = self.current.certificate, self._unusable
        found = [validity_problem(certificate, time.time()) if certificate else "",
                 unusable and f"the current files in {self.directory} are ignored: {unusable}"]
        return [problem for problem in found if problem]
