"""Sends libpq's cancel request without the interpreter's lock, which some drivers keep until the server answers."""

import ctypes
import sys
from functools import lru_cache
from typing import Any

MESSAGE_BYTES = 256


@lru_cache(maxsize=None)
def library_of(module: str) -> ctypes.CDLL | None:
    """The extension module leads to the copy of libpq that the driver itself uses."""
    try:
        library = ctypes.CDLL(sys.modules[module].__file__)
        library.PQgetCancel.argtypes, library.PQgetCancel.restype = [ctypes.c_void_p], ctypes.c_void_p
        library.PQcancel.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_int]
        library.PQfreeCancel.argtypes, library.PQfreeCancel.restype = [ctypes.c_void_p], None
    except (AttributeError, KeyError, OSError):
        return None
    return library


class Canceller:
    """It has its own copy of the server's address and key, so it may outlive the connection."""

    def __init__(self, library: ctypes.CDLL, connection: int) -> None:
        self.library, self.handle = library, library.PQgetCancel(connection)

    def cancel(self) -> None:
        if not self.library.PQcancel(self.handle, message := ctypes.create_string_buffer(MESSAGE_BYTES), MESSAGE_BYTES):
            raise OSError(message.value.decode(errors="replace").strip())

    def __del__(self) -> None:
        self.library.PQfreeCancel(self.handle)


def canceller_of(driver: Any, kind: str | None) -> Canceller | None:
    """Call it in the connection's thread. Returns None if the driver's own method is harmless, or the only way."""
    if kind == "psycopg2":
        library, owner = library_of("psycopg2._psycopg"), driver
    elif kind == "psycopg" and sys.modules["psycopg.pq"].version() < 170000:
        library, owner = library_of(type(driver.pgconn).__module__), driver.pgconn
    else:
        return None
    connection = getattr(owner, "pgconn_ptr", None)
    return Canceller(library, connection) if library and connection else None
