"""A branch on the application's connection: the steps that all servers and drivers have in common."""

import os
import time
from abc import ABC, abstractmethod
from contextlib import AbstractContextManager, closing, nullcontext, suppress
from typing import Any, Callable, Iterable
from weakref import WeakSet

from .steps import Step
from ..errors import Mixed, Unknown
from . import marks
from .guard import Guard
from ..transport.names import Names, Spare, Template
from ..values import Branch

Connection = Any
"""A connection of psycopg 2 or 3, PyMySQL or mysqlclient."""
UNNAMED = Branch("", ["BEGIN"], [])
"""Stands for a branch that has no name yet."""
NO_RECONNECTION: dict[str, object] = {"_transaction": True, "_failures": ()}
"""DBUtils would answer many errors with a new connection, and it has no public way to suspend that."""

driver_classes: WeakSet[type] = WeakSet()
"""The classes whose connections are known to be no wrappers, which takes a cursor to find out."""


def already_in_transaction(database: str) -> RuntimeError:
    return RuntimeError(f"the connection to {database} is already in a transaction; commit it or roll it back first")


def transaction_ended(database: str, how: str) -> Mixed:
    return Mixed({"reason": "TRANSACTION_ENDED",
                  "message": f"{database}: the transaction ended early because {how}. Some statements there may have "
                             "committed, so check the tables. All other work was rolled back"})


def wrong_kind(database: str, branch: Branch) -> TypeError:
    if is_xa(branch):
        return TypeError(f"{database} is a MariaDB or MySQL database, but the connection is for PostgreSQL")
    return TypeError(f"{database} is a PostgreSQL database and needs a connection of psycopg 2 or 3")


def unknown_commit(database: str, error: BaseException | None) -> Unknown:
    return Unknown({"reason": "CONNECTION",
                    "message": f"{database}: the server did not confirm a one-phase commit ({str(error).strip()}). "
                               "The transaction may have committed and has no id, so check the tables"})


def report_mixed(results: Iterable[Mixed | None]) -> None:
    """Raises the first error that the rollbacks have returned, which matters more than the error that caused them."""
    for error in list(results):
        if error is not None:
            raise error


def driver_connection(connection: Connection) -> Connection:
    """Returns the connection that a pool's wrapper uses at this moment."""
    if type(connection) in driver_classes and not getattr(connection, "closed", False):
        return connection
    with closing(connection.cursor()) as cursor:
        if (driver := getattr(cursor, "connection", None)) is connection:
            driver_classes.add(type(connection))
        return connection if driver is None else driver


def steady_connection(connection: Connection) -> Connection | None:
    """Returns the object of DBUtils that takes NO_RECONNECTION, or None for another kind of connection."""
    if not type(connection).__module__.startswith("dbutils."):
        return None
    steady = getattr(connection.cursor(), "_con", None)
    if not NO_RECONNECTION.keys() <= getattr(steady, "__dict__", {}).keys():
        raise RuntimeError("Assent cannot keep this version of DBUtils from reconnecting inside a block; "
                           "install DBUtils 3, or pass the driver's own connection")
    return steady


def is_psycopg(connection: Connection) -> bool:
    return hasattr(getattr(connection, "info", None), "transaction_status")


def is_xa(branch: Branch) -> bool:
    return branch.begin[0].startswith("XA ")


class OpenBranch(ABC):
    """Follows one branch from its beginning until it is prepared, committed or rolled back.

    A driver supplies start(), has_written(), detach(), commit() and undo(). Its Session interrupts it.
    """

    new_guard = Guard
    is_async = False  # Whether its steps need an event loop. They must not be cancelled.
    overlaps = False  # Whether the commit request may leave before the prepare has ended.
    rejected = False  # Whether the prepare has failed in a way that proves that nothing is prepared.
    identity: marks.Identity = 0, -1, 0
    prepare_end = 0.0  # The time at which the prepare has succeeded or failed.
    has_prepared = False  # Whether it has succeeded. Unlike `prepared`, this stays set during a rollback.
    withdraw: Callable[[OpenBranch], Step[bool]]  # The block sets it before the prepare.
    prepare_seconds = 0.0  # The duration of the prepare, also if it has failed.
    ended: Mixed | None = None  # The outcome unless the transaction commits.
    name: Spare | None = None  # The name that the gateway has supplied.
    undone = False  # Whether the server has confirmed a rollback.
    unused = False  # Whether the block is known to have run nothing here.
    begun = settled = may_be_prepared = prepared = False
    id = ""  # The id of the transaction for which the branch is prepared.

    def __init__(self, database: str, connection: Connection, names: Names, within: float) -> None:
        self.database, self.given, self.branch, self.names, self.within = database, connection, UNNAMED, names, within
        self.connection = connection if self.is_async else driver_connection(connection)
        self.session, self.process = self.current_session(self.connection), os.getpid()
        self.guard, self.distance = self.new_guard(database), names.distances[database]
        self.errors: Callable[[], AbstractContextManager[None]] = nullcontext  # A framework translates errors in it.

    @property
    def template(self) -> Template:
        """It exists from the moment at which the branch has its name from the gateway."""
        assert self.name is not None
        return self.name.template

    def current_session(self, connection: Connection = None) -> tuple[int, int | None]:
        connection = connection or (self.given if self.is_async else driver_connection(self.given))
        return id(connection), connection.thread_id() if hasattr(connection, "thread_id") else None

    def note_reconnection(self) -> None:
        with suppress(Exception):  # A connection that stays closed has run nothing more.
            if not self.settled and self.current_session() != self.session:
                self.ended = transaction_ended(self.database, "the driver reconnected inside the block")
                self.guard.release()
                self.given.rollback()  # The statements since then are in an ordinary transaction.

    @abstractmethod
    async def start(self) -> None:
        """Raises an exception, and leaves the connection as it was, if it is already in a transaction."""

    @abstractmethod
    async def verify(self) -> None:
        """Raises an exception if the transaction is known not to commit. It precedes the choice of the phases."""

    @abstractmethod
    async def has_written(self) -> bool:
        """The branch keeps its locks, and can still be prepared."""

    async def verify_reader(self) -> None:
        """Raises an exception unless a branch that stays unprepared still has its locks."""
        await self.verify()

    @abstractmethod
    async def commit(self) -> None:
        """Commits in one phase. Raises Unknown unless the server's answer is clear."""

    @abstractmethod
    async def accept(self, fresh: Branch) -> None:
        """Takes the gateway's statements. Raises an exception if the branch must not be prepared with them."""

    @abstractmethod
    async def detach(self) -> None:
        """Prepares the branch, and leaves the connection free for other work."""

    @abstractmethod
    async def undo(self) -> None:
        """Rolls back, whichever step was the last to reach the server."""

    @abstractmethod
    def can_overlap(self) -> bool:
        """Whether the participant can safely look for the branch during its prepare."""

    @abstractmethod
    async def abandon(self) -> None:
        """Frees the connection after an error in the prepare, without rolling back a branch that is prepared."""

    def needs_rest(self) -> bool:
        """Whether an immediate rollback on the branch's own connection could crash the server."""
        return False

    def note_socket(self) -> None:
        """Precedes marks.disconnect(). A driver may refuse to show its socket while another thread uses it."""
        with suppress(Exception):
            self.identity = marks.identify(marks.unwrapped(self.connection))

    async def begin(self) -> None:
        steady = steady_connection(self.given)
        await self.start()
        if steady is not None:
            self.guard.replace(steady, NO_RECONNECTION)

    def settle(self) -> None:
        """Takes the connection back from the block."""
        if os.getpid() != self.process:
            raise RuntimeError("only the process that began an atomic block can commit it")
        if not self.begun:
            raise RuntimeError(f"the transaction in {self.database} has already ended")
        self.note_reconnection()
        self.guard.finish()
        report_mixed([self.ended])
        self.settled = True

    async def prepare(self) -> None:
        self.may_be_prepared, start = True, time.monotonic()
        try:
            await self.detach()
        finally:
            self.prepare_end = time.monotonic()
            self.prepare_seconds = self.prepare_end - start
        self.prepared = self.has_prepared = True

    async def roll_back(self) -> Mixed | None:
        """Returns an error if some work may have committed.

        It never fails: a lost connection ends an open branch, and the participant ends a prepared one.
        """
        if self.begun and os.getpid() == self.process:
            self.begun = self.prepared = False
            self.note_reconnection()
            self.guard.release()
            if isinstance(self.guard.violation, Mixed):
                self.ended = self.ended or self.guard.violation
            with suppress(Exception):
                await self.undo()
                self.undone = True
        return self.ended
