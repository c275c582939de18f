"""The random numbers that prove which session belongs to a connection (docs/internals/deadlocks.md)."""

import os
import socket
from contextlib import suppress
from functools import lru_cache
from typing import Any

from .. import rules

DRIVERS = ("psycopg", "psycopg2", "asyncpg", "pymysql", "MySQLdb", "aiomysql", "asyncmy")
MARK_MIN = 1 << 52
PID_MAX = 1 << 22  # A pooler announces a random number of 31 or 32 bits in place of a process id.

Identity = tuple[int, int, int]
"""The server's number for a session, and the descriptor and the inode of its socket."""

is_direct: dict[str, bool] = {}
"""False for a database to which some connection has led through a pooler. It lacks those that were not asked yet."""


@lru_cache(maxsize=64)
def driver_of_class(kind: type) -> str | None:
    """Returns the driver from which a class of connections or errors is derived."""
    return next((name for base in kind.__mro__ if (name := base.__module__.partition(".")[0]) in DRIVERS), None)


def driver_of(instance: object) -> str | None:
    """A pool's proxy may claim the class of its connection."""
    kind: Any = instance.__class__
    return driver_of_class(kind)


def unwrapped(connection: Any) -> Any:
    return getattr(connection, "driver_connection", connection)  # SQLAlchemy has adapters.


def identify(driver: Any) -> Identity:
    """Raises an exception if the connection is closed, or if its driver is not as expected."""
    kind = driver_of(driver)
    if kind == "psycopg":
        number, descriptor = driver.pgconn.backend_pid, driver.pgconn.socket
    elif kind == "psycopg2":
        number, descriptor = driver.get_backend_pid(), driver.fileno()
    elif kind in ("pymysql", "MySQLdb"):
        number, descriptor = driver.thread_id(), (driver._sock if kind == "pymysql" else driver).fileno()
    else:
        transport = getattr(driver, "_transport", None) or driver._writer
        number = driver.get_server_pid() if kind == "asyncpg" else driver.thread_id()
        descriptor = transport.get_extra_info("socket").fileno()
    return number, descriptor, os.fstat(descriptor).st_ino


def disconnect(identity: Identity) -> None:
    """The server then rolls back, and the driver reports a lost connection. Any thread may call it."""
    with suppress(OSError):
        copy = os.dup(identity[1])
        try:
            if identity[2] and os.fstat(copy).st_ino == identity[2]:
                own = socket.socket(fileno=copy)
                with suppress(OSError):
                    own.shutdown(socket.SHUT_RDWR)
                own.detach()
        finally:
            os.close(copy)


def new_mark() -> int:
    return MARK_MIN | int.from_bytes(os.urandom(7)) >> 4


def question(database: str, connection: Any) -> str:
    """Returns the query whose row proves a connection to PostgreSQL direct, or an empty string if none is needed."""
    with suppress(Exception):
        if database not in is_direct and 0 < (number := identify(unwrapped(connection))[0]) <= PID_MAX:
            return rules.IS_OWN_PROCESS % number
    return ""


def for_postgresql(database: str, connection: Any) -> int:
    """Returns the mark of a transaction, or 0 for a direct connection, which needs none."""
    with suppress(Exception):
        if not 0 < identify(unwrapped(connection))[0] <= PID_MAX:
            is_direct[database] = False
    return 0 if is_direct.get(database) else new_mark()
