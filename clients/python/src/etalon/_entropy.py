"""Random numbers straight from the kernel."""

import os
from collections.abc import Callable


def _from_urandom() -> int:
    return int.from_bytes(os.urandom(8))


def _best_source() -> Callable[[], int]:
    """`os.urandom` releases the interpreter's lock. The sender would then run after every write, and send frames of one call."""
    try:
        import ctypes  # Python can be built without it.

        getentropy = ctypes.PyDLL(None).getentropy
    except (ImportError, AttributeError, OSError, TypeError):
        return _from_urandom
    one_number, size = ctypes.c_uint64 * 1, ctypes.c_size_t(8)

    def from_libc() -> int:
        buffer = one_number()
        return buffer[0] if getentropy(buffer, size) == 0 else _from_urandom()

    return from_libc


random_uint64 = _best_source()
