"""The server's session behind a connection of a block, which another thread can report and interrupt."""

from __future__ import annotations

import asyncio
import inspect
import os
import socket
import sys
import threading
from contextlib import closing, suppress
from functools import lru_cache
from typing import Any, Callable

from .drivers import Connection, OpenBranch
from .libpq import canceller_of
from .values import Json

CANCEL_SECONDS = 2.0
GRACE_SECONDS = 1.0  # After a cancel request, a block has this long to roll back before it loses the connection.
DRIVERS = ("psycopg", "psycopg2", "asyncpg", "pymysql", "MySQLdb", "aiomysql", "asyncmy")

Execute = Callable[[str], object]
"""Runs a statement on a new connection to the same server, as the same user."""


@lru_cache(maxsize=64)
def driver_of_class(kind: type) -> str | None:
    """Returns the driver from which a class of connections or errors is derived."""
    return next((name for base in kind.__mro__ if (name := base.__module__.partition(".")[0]) in DRIVERS), None)


def driver_of(instance: object) -> str | None:
    """A pool's proxy may claim the class of its connection."""
    kind: Any = instance.__class__
    return driver_of_class(kind)


def in_background(work: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, name="assent-watchdog", daemon=True).start()


def execute_and_close(connection: Connection, statement: str) -> None:
    with closing(connection), closing(connection.cursor()) as cursor:
        cursor.execute(statement)


def identify(driver: Connection, kind: str | None) -> tuple[int, int]:
    """Returns the server's number for the session, and the descriptor of its socket."""
    if kind == "psycopg":
        return driver.pgconn.backend_pid, driver.pgconn.socket
    if kind == "psycopg2":
        return driver.get_backend_pid(), driver.fileno()
    if kind in ("pymysql", "MySQLdb"):
        return driver.thread_id(), (driver._sock if kind == "pymysql" else driver).fileno()
    transport = driver._writer if kind == "aiomysql" else driver._transport
    number = driver.get_server_pid() if kind == "asyncpg" else driver.thread_id()
    return number, transport.get_extra_info("socket").fileno()


class Session:
    """The block's own thread creates it, because a driver may refuse all calls while a statement is running."""

    is_interrupted = False

    def __init__(self, database: str, connection: Connection, branch: OpenBranch | None,
                 execute: Execute | None) -> None:
        self.database, self.branch, self.execute = database, branch, execute
        self.driver: Any = getattr(connection, "driver_connection", connection)  # SQLAlchemy has adapters.
        self.kind = driver_of(self.driver)
        self.number, self.descriptor = identify(self.driver, self.kind)
        self.inode = os.fstat(self.descriptor).st_ino
        self.canceller = canceller_of(self.driver, self.kind)

    def is_open(self) -> bool:
        """A framework can close a connection without notice, and another one can then get its descriptor."""
        with suppress(OSError):
            return os.fstat(self.descriptor).st_ino == self.inode
        return False

    def is_preparing(self) -> bool:
        """Whether a prepare that overlaps the commit request has yet to end."""
        return self.branch is not None and self.branch.overlaps and not self.branch.prepare_has_ended

    def describe(self) -> Json:
        name = self.branch.branch.name if self.branch else ""
        return {"database": self.database, "session": self.number} | (
            {"branch": name} if name.startswith("assent-") else {})

    def deadlock_error(self, message: str) -> Exception:
        """Returns the error that the driver raises if the server itself has found a deadlock."""
        module = sys.modules[{"aiomysql": "pymysql", "asyncmy": "asyncmy.errors"}.get(kind := str(self.kind), kind)]
        error: Any
        if kind == "asyncpg":
            error = module.DeadlockDetectedError(message)
        elif kind.startswith("psycopg"):
            error = module.errors.DeadlockDetected(message)
            if kind == "psycopg2":
                error.__setstate__({"pgcode": "40P01", "pgerror": message})
        else:
            error = module.OperationalError(1213, message)
            error.sqlstate = "40001"
        result: Exception = error
        return result

    def interrupt(self, may_disconnect: bool) -> None:
        """Returns at once. From now on, release() must precede any other use of the connection."""
        if not self.is_interrupted:
            self.busy, self.released, self.is_interrupted = threading.Lock(), threading.Event(), True
            with suppress(RuntimeError):  # The process is exiting, or has reached its limit of threads.
                in_background(self.run_interrupt, may_disconnect)

    def release(self) -> None:
        """Waits for a cancel request that is on its way, so that it cannot hit a later statement."""
        self.released.set()
        with self.busy:
            pass

    def run_interrupt(self, may_disconnect: bool) -> None:
        """A server does not notice a closed socket while a statement waits, so a cancel request always comes first."""
        for is_last in False, True:
            with self.busy:
                if self.released.is_set() or not self.is_open():
                    return
                if self.branch is not None and self.branch.prepared:
                    return  # Nothing waits here, and the rollback needs the connection.
                if not self.cancel_in_time() or is_last and may_disconnect and not self.released.is_set():
                    return self.disconnect()
            self.released.wait(GRACE_SECONDS)

    def cancel_in_time(self) -> bool:
        results: list[bool] = []
        ended = threading.Event()

        def work() -> None:
            with suppress(Exception):
                results.append(self.cancel())
            ended.set()

        with suppress(RuntimeError):
            in_background(work)
            ended.wait(CANCEL_SECONDS)
        return any(results)

    def cancel(self) -> bool:
        """Returns false if there is no way to do that. mysqlclient does not keep the password."""
        driver, kill = self.driver, f"KILL QUERY {self.number:d}"
        if self.canceller is not None:
            return self.canceller.cancel()
        if self.kind == "asyncpg":
            asyncio.run_coroutine_threadsafe(driver._cancel(driver._loop.create_future()), driver._loop).result()
        elif self.kind in ("psycopg", "psycopg2"):
            request = driver.cancel_safe(timeout=CANCEL_SECONDS) if hasattr(driver, "cancel_safe") else driver.cancel()
            if inspect.iscoroutine(request):
                asyncio.run(request)
        elif self.execute is not None:
            self.execute(kill)
        elif self.kind == "pymysql":
            needs_tls = getattr(driver, "_ssl_required", driver.ssl)
            tls = {"ssl": driver.ctx} if needs_tls else {"ssl_disabled": not driver.ssl}
            execute_and_close(sys.modules["pymysql"].connect(
                host=driver.host, port=driver.port, unix_socket=driver.unix_socket, user=driver.user,
                password=driver.password, server_public_key=driver.server_public_key, **tls,
                connect_timeout=CANCEL_SECONDS, read_timeout=CANCEL_SECONDS), kill)
        else:
            return False
        return True

    def disconnect(self) -> None:
        """The server then rolls back, and the driver reports a lost connection."""
        with suppress(OSError):
            copy = os.dup(self.descriptor)
            try:
                if self.inode and os.fstat(copy).st_ino == self.inode:
                    own = socket.socket(fileno=copy)
                    with suppress(OSError):
                        own.shutdown(socket.SHUT_RDWR)
                    own.detach()
            finally:
                os.close(copy)
