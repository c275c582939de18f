"""The server's session behind a connection of a block, which another thread can report and interrupt."""

import asyncio
import inspect
import os
import sys
import threading
import warnings
from contextlib import closing, suppress
from functools import wraps
from importlib import import_module
from typing import Any, Callable

from .. import rules
from . import marks
from .branch import Connection, OpenBranch
from .guard import Guard
from .libpq import canceller_of
from .marks import driver_of, driver_of_class
from ..values import Json

CANCEL_SECONDS = 2.0
KILL_SECONDS = 30  # A slow KILL is still useful after the connection has been closed.
GRACE_SECONDS = 1.0  # After a cancel request, a block has this long to roll back before it loses the connection.
VERSION_NAMES = "VERSION_STRING", "__version__", "__VERSION__", "version_info"

Execute = Callable[[str], object]
"""Runs a statement on a new connection to the same server, as the same user."""


warned: set[tuple[str, str]] = set()


def warn_once(connection: object, problem: str, cause: object) -> None:
    """A filter may turn the warning into an error, which must not change the block's outcome."""
    name = driver_of(connection) or type(connection).__module__.partition(".")[0]
    if (name, problem) not in warned:
        warned.add((name, problem))
        module = sys.modules.get(name)
        version = next(filter(None, (getattr(module, each, None) for each in VERSION_NAMES)), "of an unknown version")
        with suppress(Warning):
            warnings.warn(f"with {name} {version}, Assent {problem}: {cause}", RuntimeWarning, stacklevel=2)


def is_closed(driver: Connection) -> bool:
    with suppress(Exception):  # A pool detaches its proxy from a lost connection.
        if hasattr(driver, "is_closed"):
            return bool(driver.is_closed())
        return bool(getattr(driver, "closed", False) or not getattr(driver, "open", getattr(driver, "connected", True)))
    return True


def in_background(work: Callable[..., object], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, name="assent-watchdog", daemon=True).start()


def execute_and_close(connection: Connection, statement: str) -> None:
    with closing(connection), closing(connection.cursor()) as cursor:
        cursor.execute(statement)


def keep_mysqlclient_arguments() -> None:
    """KILL needs a second connection, and mysqlclient alone forgets its password. This affects later connections."""
    if "MySQLdb" not in sys.modules:
        return
    try:  # Older releases import this module with the first connection.
        base = import_module("MySQLdb.connections").Connection
    except ImportError:
        return
    if driver_of_class(base) != "MySQLdb" or hasattr(base, "_assent_another"):
        return
    original = base.__init__

    @wraps(original)
    def initialize(connection: Any, *arguments: object, **named: object) -> None:
        original(connection, *arguments, **named)
        connection._assent_another = lambda: base(*arguments, **named)

    base.__init__, base._assent_another = initialize, None


class Session:
    """The block's own thread creates it, because a driver may refuse all calls while a statement is running."""

    is_interrupted = False

    def __init__(self, given: Connection, guard: Guard, branch: OpenBranch | None, execute: Execute | None) -> None:
        self.database, self.guard, self.branch, self.execute = guard.database, guard, branch, execute
        self.driver: Any = marks.unwrapped(given)
        self.kind = driver_of(self.driver)
        self.identity = self.number, self.descriptor, self.inode = marks.identify(self.driver)
        self.is_postgresql = self.kind in ("psycopg", "psycopg2", "asyncpg")
        self.canceller = canceller_of(self.driver, self.kind)
        self.loop = asyncio.get_running_loop() if self.kind == "asyncpg" else None

    def is_open(self) -> bool:
        """A framework can close a connection without notice, and another one can then get its descriptor."""
        with suppress(OSError):
            return os.fstat(self.descriptor).st_ino == self.inode
        return False

    def is_preparing(self) -> bool:
        """Whether a prepare that overlaps the commit request has yet to end."""
        return self.branch is not None and self.branch.overlaps and not self.branch.prepare_end

    def describe(self) -> Json:
        name = self.branch.branch.name if self.branch else ""
        entry: Json = {"database": self.database}
        if mark := self.guard.mark:
            entry["mark"] = mark
        if marks.is_direct.get(self.database) if self.is_postgresql else mark:
            entry["session"] = self.number
        return entry | ({"branch": name} if name.startswith("assent-") else {})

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

    def cancel_if_abandoned(self) -> None:
        """After its read_timeout, a driver only closes its socket, and a waiting statement keeps the block's locks."""
        if not self.is_postgresql and not self.is_open() and self.guard.mark:
            self.cancel_after_close()

    def cancel_after_close(self) -> None:
        """The session gets no further statement, so this need not wait for the request."""
        def work() -> None:
            with suppress(Exception):  # Usually the session has ended.
                self.cancel()

        with suppress(RuntimeError):
            in_background(work)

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
                is_cancelled = self.cancel_in_time(GRACE_SECONDS if is_last else CANCEL_SECONDS)
                if not is_cancelled or is_last and may_disconnect and not self.released.is_set():
                    marks.disconnect(self.identity)
                    return self.cancel_after_close()  # The block may have sent another statement meanwhile.
            self.released.wait(GRACE_SECONDS)

    def cancel_in_time(self, seconds: float) -> bool:
        failure: list[object] = ["the server has not answered"]
        ended = threading.Event()

        def work() -> None:
            try:
                self.cancel()
                failure.clear()
            except Exception as error:
                failure[0] = error
            ended.set()

        with suppress(RuntimeError):
            in_background(work)
            ended.wait(seconds)
        causes = failure.copy()
        for cause in causes:
            warn_once(self.driver, "could not cancel a statement, so it closes the block's connection. A waiting "
                      "statement keeps its locks until the server's lock timeout", cause)
        return not causes

    def cancel(self) -> None:
        """PostgreSQL's request has a secret key, and KILL finds only the session with the connection's mark."""
        driver, kill = self.driver, rules.KILL_MARKED % ("QUERY", self.guard.mark)
        if self.canceller is not None:
            self.canceller.cancel()
        elif self.loop is not None:
            asyncio.run_coroutine_threadsafe(driver._cancel(self.loop.create_future()), self.loop).result()
        elif self.kind in ("psycopg", "psycopg2"):
            request = driver.cancel_safe(timeout=CANCEL_SECONDS) if hasattr(driver, "cancel_safe") else driver.cancel()
            if inspect.iscoroutine(request):
                asyncio.run(request)
        elif not self.guard.mark:
            pass  # The block has sent nothing.
        elif self.execute is not None:
            self.execute(kill)
        elif self.kind == "pymysql":
            needs_tls = getattr(driver, "_ssl_required", driver.ssl)
            tls = {"ssl": driver.ctx} if needs_tls else {"ssl_disabled": not driver.ssl}
            execute_and_close(sys.modules["pymysql"].connect(
                host=driver.host, port=driver.port, unix_socket=driver.unix_socket, user=driver.user,
                password=driver.password, server_public_key=driver.server_public_key, **tls,
                connect_timeout=KILL_SECONDS, read_timeout=KILL_SECONDS), kill)
        elif (another := getattr(driver, "_assent_another", None)) is not None:
            execute_and_close(another(), kill)
        else:
            raise LookupError("the driver forgets its password; import it and create the client before you connect")
