"""A branch on a DB-API connection: how each kind of server begins it, prepares it and rolls it back."""

from __future__ import annotations

import inspect
from abc import ABC, abstractmethod
from contextlib import closing, contextmanager, suppress
from typing import Any, Iterator

from .errors import Aborted, Mixed
from .values import Branch

Connection = Any
"""A connection of psycopg 2 or 3, PyMySQL or mysqlclient."""

IDLE = 0  # A value of libpq's PGTransactionStatusType.
IN_FAILED_TRANSACTION, INVALID_CURSOR_NAME = "25P02", "34000"  # SQLSTATEs of PostgreSQL.
IN_TRANSACTION = 1  # A bit in the server status of MariaDB and MySQL.
XAER_RMFAIL, XAER_OUTSIDE = (1399,), (1400,)  # How the arguments of these errors of MariaDB and MySQL begin.

# COMMIT evaluates a cursor WITH HOLD, so this one makes a COMMIT inside the block fail with a message that says why.
# The cursor also disappears with its transaction, which reveals a ROLLBACK inside the block.
FORBID_COMMIT = ("DECLARE assent_block CURSOR WITH HOLD FOR "
                 "SELECT current_setting('Assent commits this transaction, so COMMIT is not allowed')")
ALLOW_PREPARE = "CLOSE assent_block"


def already_in_transaction(database: str) -> RuntimeError:
    return RuntimeError(f"the connection to {database} is already in a transaction; commit it or roll it back first")


def transaction_ended(database: str, how: str) -> Mixed:
    return Mixed({"reason": "TRANSACTION_ENDED",
                  "message": f"{database}: the transaction ended early because {how}. Later statements there may have "
                             "committed on their own, so check the tables. All other work was rolled back"})


def check_idle(database: str, connection: Connection) -> None:
    """Raises RuntimeError unless a branch can begin on this connection of psycopg 2 or 3."""
    if connection.closed:
        return  # The driver reports that itself.
    if getattr(connection.info, "pipeline_status", 0):
        raise RuntimeError(f"the connection to {database} is in pipeline mode; open the pipeline inside the block")
    if connection.info.transaction_status != IDLE:
        raise already_in_transaction(database)


@contextmanager
def explaining_close(database: str) -> Iterator[None]:
    """Turns an error of ALLOW_PREPARE into one that says what happened to the transaction."""
    try:
        yield
    except Exception as error:
        sqlstate = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
        if sqlstate == IN_FAILED_TRANSACTION:
            why = "a statement failed, which aborts a PostgreSQL transaction even if you catch the error"
            raise Aborted({"reason": "SQL_FAILED", "message": f"{database}: {why}"}) from error
        if sqlstate == INVALID_CURSOR_NAME:
            raise transaction_ended(database, "the block tried to commit it or rolled it back") from error
        raise


def is_psycopg(connection: Connection) -> bool:
    return hasattr(getattr(connection, "info", None), "transaction_status")


def is_xa(branch: Branch) -> bool:
    return branch.begin[0].startswith("XA ")


class OpenBranch(ABC):
    """Follows one branch from its beginning until it is prepared or rolled back."""

    def __init__(self, database: str, connection: Connection, branch: Branch) -> None:
        self.database, self.connection, self.branch = database, connection, branch
        self.begun = False
        self.may_be_prepared = False
        self.prepared = False

    def execute(self, *statements: str) -> None:
        with closing(self.connection.cursor()) as cursor:
            for statement in statements:
                cursor.execute(statement)

    @abstractmethod
    def begin(self) -> None:
        """Raises an exception, and leaves the connection as it was, if it is already in a transaction."""

    @abstractmethod
    def prepare(self) -> None:
        """Leaves the connection free for other work."""

    @abstractmethod
    def undo(self) -> None:
        """Rolls back, whichever step was the last to reach the server."""

    def roll_back(self) -> None:
        """Never fails: a lost connection ends an open branch, and the participant ends a prepared one."""
        if self.begun:
            self.begun = self.prepared = False
            with suppress(Exception):
                self.undo()


class PostgresqlBranch(OpenBranch):
    """The driver sends BEGIN itself, so the isolation level that is set on the connection applies."""

    autocommit = False  # The connection's setting before the branch began.

    def begin(self) -> None:
        if not is_psycopg(self.connection):
            raise TypeError(f"{self.database} is a PostgreSQL database and needs a connection of psycopg 2 or 3")
        check_idle(self.database, self.connection)
        self.autocommit = self.connection.autocommit
        self.begun = True
        self.connection.autocommit = False
        self.execute(FORBID_COMMIT)

    def prepare(self) -> None:
        with explaining_close(self.database):
            self.execute(ALLOW_PREPARE)
        self.may_be_prepared = True
        self.execute(*self.branch.prepare)
        self.connection.commit()  # Until this call, psycopg2 believes that it is still in the transaction.
        self.connection.autocommit = self.autocommit
        self.prepared = True

    def undo(self) -> None:
        self.connection.rollback()
        try:
            if self.may_be_prepared:
                self.connection.autocommit = True
                self.execute(f"ROLLBACK PREPARED '{self.branch.name}'")
        finally:
            self.connection.autocommit = self.autocommit


class XaBranch(OpenBranch):
    """MariaDB and MySQL themselves refuse to begin inside a transaction, and to commit inside a branch."""

    session: int | None = None  # The server's id of the session in which the branch began.

    def current_session(self) -> int | None:
        return self.connection.thread_id() if hasattr(self.connection, "thread_id") else None

    def begin(self) -> None:
        if is_psycopg(self.connection):
            raise TypeError(f"{self.database} is a MariaDB or MySQL database, but the connection is for PostgreSQL")
        self.begun = True
        try:
            self.execute(*self.branch.begin)
        except Exception as error:
            if error.args[:1] in (XAER_RMFAIL, XAER_OUTSIDE):
                self.begun = False
                raise already_in_transaction(self.database) from error
            raise
        self.session = self.current_session()

    def prepare(self) -> None:
        if self.current_session() != self.session:
            raise transaction_ended(self.database, "the driver reconnected inside the block")
        self.may_be_prepared = True
        self.execute(*self.branch.prepare)
        self.check_detached()
        self.prepared = True

    def check_detached(self) -> None:
        """Raises Aborted if the connection still holds the prepared branch, which Assent could not commit then."""
        if not getattr(self.connection, "server_status", IN_TRANSACTION) & IN_TRANSACTION:
            return  # PyMySQL shows the server status, which saves a round trip.
        try:
            self.execute("ROLLBACK AND NO CHAIN NO RELEASE")
        except Exception as error:
            if error.args[:1] != XAER_RMFAIL:
                raise
            why = "the server did not detach the branch from the connection; set xa_detach_on_prepare to ON"
            raise Aborted({"reason": "SQL_FAILED", "message": f"{self.database}: {why}"}) from error

    def undo(self) -> None:
        if self.session not in (None, self.current_session()):
            self.connection.rollback()  # The statements since the reconnection are in an ordinary transaction.
        roll_back = f"XA ROLLBACK '{self.branch.name}'"
        with suppress(Exception):
            self.execute(f"XA END '{self.branch.name}'")
        try:
            self.execute(roll_back)
        except Exception as error:
            if error.args[:1] != XAER_OUTSIDE or not self.may_be_prepared:
                raise
            # MariaDB rolls back a branch that has left its connection only in autocommit mode.
            self.execute("ROLLBACK", "SET autocommit = 1")
            try:
                self.execute(roll_back)
            finally:
                self.execute("SET autocommit = 0")


def branch_on(database: str, connection: Connection, branch: Branch) -> OpenBranch:
    """Returns a branch that has not begun yet. Raises TypeError unless the connection is a blocking DB-API one."""
    if not hasattr(connection, "commit") or not hasattr(connection, "cursor"):
        raise TypeError(f"{database} needs a DB-API connection, not a {type(connection).__name__}")
    if inspect.iscoroutinefunction(connection.commit):
        raise TypeError(f"{database} needs a blocking connection, not a {type(connection).__name__}; use AsyncClient")
    kind = XaBranch if is_xa(branch) else PostgresqlBranch
    return kind(database, connection, branch)
