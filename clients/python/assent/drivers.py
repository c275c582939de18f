"""A branch on a DB-API connection: how each kind of server begins it, prepares it and rolls it back."""

from __future__ import annotations

import inspect
import os
import time
from abc import ABC, abstractmethod
from contextlib import closing, contextmanager, suppress
from typing import Any, Iterable, Iterator

from .errors import Aborted, Mixed
from .guard import Guard
from .values import Branch

Connection = Any
"""A connection of psycopg 2 or 3, PyMySQL or mysqlclient."""

IDLE = 0  # A value of libpq's PGTransactionStatusType.
IN_FAILED_TRANSACTION, NO_TRANSACTION, NO_SAVEPOINT = "25P02", "25P01", "3B001"  # SQLSTATEs of PostgreSQL.
IN_TRANSACTION = 1  # A bit in the server status of MariaDB and MySQL.
XAER_RMFAIL, XAER_OUTSIDE = (1399,), (1400,)  # How the arguments of these errors of MariaDB and MySQL begin.

# COMMIT evaluates a cursor WITH HOLD, so this one makes a COMMIT inside the block fail with a message that says why.
FORBID_COMMIT = ("DECLARE assent_block CURSOR WITH HOLD FOR "
                 "SELECT current_setting('Assent commits this transaction, so COMMIT is not allowed')")
SHOW_ISOLATION = "SHOW transaction_isolation"

# A rollback to a savepoint warns if the transaction has written a non-transactional table, and Aria refuses the
# savepoint. Only MariaDB executes the comments, where the test shares a round trip with other statements.
INCOMPLETE_ROLLBACK = 1196
PROBE = ("/*M! BEGIN NOT ATOMIC BEGIN DECLARE EXIT HANDLER FOR 1178, 1196 SET @assent_kept = 1; BEGIN */ "
         "SAVEPOINT assent_probe /*M! ; ROLLBACK TO assent_probe; SET @assent_kept = 0; END; END; {}; "
         "SELECT 1 FROM DUAL WHERE @assent_kept; END */")
# Returns a row in MariaDB, which skips the comment, and in MySQL if there is a non-transactional table.
NEEDS_PROBE = ("SELECT 1 /*!80000 FROM information_schema.tables WHERE engine <> 'InnoDB' "
               "AND table_schema NOT IN ('mysql', 'performance_schema') */ LIMIT 1")
NEEDS_PROBE_SECONDS = 60
ProbeNeeds = dict[str, tuple[bool, float]]  # For each database, the result of NEEDS_PROBE and its expiry.


def already_in_transaction(database: str) -> RuntimeError:
    return RuntimeError(f"the connection to {database} is already in a transaction; commit it or roll it back first")


def transaction_ended(database: str, how: str) -> Mixed:
    return Mixed({"reason": "TRANSACTION_ENDED",
                  "message": f"{database}: the transaction ended early because {how}. Some statements there may have "
                             "committed, so check the tables. All other work was rolled back"})


def check_idle(database: str, connection: Connection) -> None:
    """Raises RuntimeError unless a branch can begin on this connection of psycopg 2 or 3."""
    if connection.closed:
        return  # The driver reports that itself.
    if getattr(connection.info, "pipeline_status", 0):
        raise RuntimeError(f"the connection to {database} is in pipeline mode; open the pipeline inside the block")
    if connection.info.transaction_status != IDLE:
        raise already_in_transaction(database)


def report_mixed(results: Iterable[Mixed | None]) -> None:
    """Raises the first error that the rollbacks have returned, which matters more than the error that caused them."""
    for error in list(results):
        if error is not None:
            raise error


class Bracket:
    """The statements around a block in PostgreSQL. docs/internals/databases.md explains them."""

    def __init__(self, database: str) -> None:
        self.database = database
        self.forbids_commit = False
        self.open = False  # Whether the savepoint must exist, unless the block has ended the transaction.
        self.ended: Mixed | None = None

    def opening(self, isolation: str) -> str:
        self.forbids_commit = isolation.startswith("read ")  # At a higher level, the cursor would fix the snapshot.
        return f"{FORBID_COMMIT}; " * self.forbids_commit + "SAVEPOINT assent_block"

    @contextmanager
    def preparing(self, branch: Branch) -> Iterator[str]:
        """Yields the statements that prepare the branch, and explains their error."""
        self.open = False
        try:
            yield "RELEASE assent_block; " + "CLOSE assent_block; " * self.forbids_commit + "; ".join(branch.prepare)
        except Exception as error:
            if self.note(error) != IN_FAILED_TRANSACTION:
                raise
            self.open = True
            why = "a statement failed, which aborts a PostgreSQL transaction even if you catch the error"
            raise Aborted({"reason": "SQL_FAILED", "message": f"{self.database}: {why}"}) from error

    @contextmanager
    def verifying(self) -> Iterator[str]:
        """Yields a statement that succeeds only in the block's own transaction, even if that has failed."""
        try:
            yield "ROLLBACK TO assent_block"
        except Exception as error:
            self.note(error)

    def note(self, error: Exception) -> str | None:
        sqlstate = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
        if sqlstate in (NO_TRANSACTION, NO_SAVEPOINT):
            self.ended = transaction_ended(self.database, "the block ran COMMIT or ROLLBACK")
        return sqlstate


def driver_connection(connection: Connection) -> Connection:
    """Returns the connection that a pool's wrapper uses at this moment."""
    with closing(connection.cursor()) as cursor:
        return getattr(cursor, "connection", connection)


def is_psycopg(connection: Connection) -> bool:
    return hasattr(getattr(connection, "info", None), "transaction_status")


def is_xa(branch: Branch) -> bool:
    return branch.begin[0].startswith("XA ")


class OpenBranch(ABC):
    """Follows one branch from its beginning until it is prepared or rolled back."""

    def __init__(self, database: str, connection: Connection, branch: Branch) -> None:
        self.database, self.given, self.branch = database, connection, branch
        self.connection = driver_connection(connection)
        self.session = self.current_session()
        self.process = os.getpid()
        self.guard = Guard(database)
        self.ended: Mixed | None = None  # The outcome unless the transaction commits.
        self.begun = False
        self.may_be_prepared = False
        self.prepared = False
        self.id = ""  # The id of the transaction for which the branch is prepared.

    def execute(self, *statements: str) -> None:
        options = {"prepare": False} if hasattr(self.connection, "prepare_threshold") else {}
        with closing(self.connection.cursor()) as cursor:
            for statement in statements:
                cursor.execute(statement, **options)

    def current_session(self) -> tuple[int, int | None]:
        connection = driver_connection(self.given)
        return id(connection), connection.thread_id() if hasattr(connection, "thread_id") else None

    def note_reconnection(self) -> None:
        with suppress(Exception):  # A connection that stays closed has run nothing more.
            if not self.may_be_prepared and self.current_session() != self.session:
                self.ended = transaction_ended(self.database, "the driver reconnected inside the block")
                self.guard.release()
                self.given.rollback()  # The statements since then are in an ordinary transaction.

    @abstractmethod
    def start(self) -> None:
        """Raises an exception, and leaves the connection as it was, if it is already in a transaction."""

    @abstractmethod
    def detach(self) -> None:
        """Prepares the branch, and leaves the connection free for other work."""

    @abstractmethod
    def undo(self) -> None:
        """Rolls back, whichever step was the last to reach the server."""

    def begin(self) -> None:
        self.start()
        if type(self.given).__module__.startswith("dbutils."):
            # DBUtils would answer many errors with a new connection, and it has no public way to suspend that.
            self.guard.replace(self.given.cursor()._con, _transaction=True, _failures=())

    def prepare(self, id: str) -> None:
        if os.getpid() != self.process:
            raise RuntimeError("only the process that began an atomic block can commit it")
        self.note_reconnection()
        self.guard.finish()
        report_mixed([self.ended])
        self.may_be_prepared, self.id = True, id
        self.detach()
        self.prepared = True

    def roll_back(self) -> Mixed | None:
        """Returns an error if some work may have committed.

        It never fails: a lost connection ends an open branch, and the participant ends a prepared one.
        """
        if self.begun and os.getpid() == self.process:
            self.begun = self.prepared = False
            self.note_reconnection()
            self.guard.release()
            with suppress(Exception):
                self.undo()
        return self.ended


class PostgresqlBranch(OpenBranch):
    """The driver sends BEGIN itself, so the isolation level that is set on the connection applies."""

    autocommit = False  # The connection's setting before the branch began.
    two_phase = False  # In this mode, psycopg 2 refuses commit() and rollback().

    def start(self) -> None:
        if not is_psycopg(self.connection):
            raise TypeError(f"{self.database} is a PostgreSQL database and needs a connection of psycopg 2 or 3")
        check_idle(self.database, self.connection)
        self.autocommit, self.bracket = self.connection.autocommit, Bracket(self.database)
        self.begun = True
        self.connection.autocommit = False
        opening = self.bracket.opening(self.isolation())
        if not self.guard.forbid(self.connection, "commit", "rollback") and not self.bracket.forbids_commit:
            self.connection.rollback()
            self.connection.tpc_begin(self.branch.name)
            self.two_phase = True
        self.execute(opening)
        self.bracket.open = True
        self.guard.screen(self.connection)

    def isolation(self) -> str:
        """Works with any row factory."""
        with closing(self.connection.cursor()) as cursor:
            if hasattr(cursor, "pgresult"):
                return str(cursor.execute(SHOW_ISOLATION, prepare=False).pgresult.get_value(0, 0), "ascii")
            cursor.execute(SHOW_ISOLATION)
            row = cursor.fetchone()
            return str(row["transaction_isolation"] if isinstance(row, dict) else row[0])

    def leave(self) -> None:
        """Until this call, psycopg 2 believes that it is still in the transaction."""
        two_phase, self.two_phase = self.two_phase, False
        self.connection.tpc_rollback() if two_phase else self.connection.rollback()

    def detach(self) -> None:
        with self.bracket.preparing(self.branch) as statements:
            # Psycopg 2 sends ROLLBACK in leave(), and the server logs a warning if no transaction is open then.
            self.execute(statements + "; BEGIN" * (not hasattr(self.connection, "pgconn")))
        self.leave()
        self.connection.autocommit = self.autocommit

    def undo(self) -> None:
        if self.bracket.open:
            with self.bracket.verifying() as statement:
                self.execute(statement)
        self.ended = self.ended or self.bracket.ended
        self.leave()
        try:
            if self.may_be_prepared and not self.bracket.open:
                self.connection.autocommit = True
                self.execute(f"ROLLBACK PREPARED '{self.branch.name}'")
        finally:
            self.connection.autocommit = self.autocommit


class XaBranch(OpenBranch):
    """MariaDB and MySQL themselves refuse to begin inside a transaction, and to commit inside a branch."""

    def __init__(self, database: str, connection: Connection, branch: Branch, probe_needs: ProbeNeeds) -> None:
        super().__init__(database, connection, branch)
        self.probe_needs = probe_needs

    def start(self) -> None:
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
        self.session = self.current_session()  # The driver may have reconnected for these statements.
        self.guard.forbid(self.connection, "commit", "rollback", "connect")
        self.guard.replace(self.connection, ping=lambda *_, **__: self.execute("DO 0"))  # It must not reconnect.

    def detach(self) -> None:
        *first, last = self.branch.prepare_for(self.id)
        if self.needs_probe():
            self.probe_and_execute(first)
        else:
            self.execute(*first)
        self.execute(last)
        self.check_detached()

    def needs_probe(self) -> bool:
        needed, expiry = self.probe_needs.get(self.database, (False, 0.0))
        if time.monotonic() >= expiry:
            with closing(self.connection.cursor()) as cursor:
                cursor.execute(NEEDS_PROBE)
                needed = bool(cursor.fetchall())
            self.probe_needs[self.database] = needed, time.monotonic() + NEEDS_PROBE_SECONDS
        return needed

    def probe_and_execute(self, statements: list[str]) -> None:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(PROBE.format("; ".join(statements)))
            is_mariadb = bool(cursor.description)
            if is_mariadb and cursor.fetchall():
                self.note_kept_writes()
        if not is_mariadb:
            self.execute_rollback("ROLLBACK TO assent_probe")
            self.execute(*statements)

    def note_kept_writes(self) -> None:
        self.ended = Mixed({"reason": "NOT_TRANSACTIONAL",
                            "message": f"{self.database}: the block was rolled back, except for any writes to "
                                       "non-transactional tables. Check those tables, and convert them to InnoDB"})

    def execute_rollback(self, statement: str) -> None:
        self.execute(statement)
        connection = self.connection
        count = connection.warning_count() if hasattr(connection, "warning_count") else getattr(
            getattr(connection, "_result", None), "warning_count", 0)
        if count and any(int(code) == INCOMPLETE_ROLLBACK for _, code, _ in connection.show_warnings()):
            self.note_kept_writes()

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
        roll_back = f"XA ROLLBACK '{self.branch.name}'"
        with suppress(Exception):
            self.execute(f"XA END '{self.branch.name}'")
        try:
            self.execute_rollback(roll_back)
        except Exception as error:
            if error.args[:1] != XAER_OUTSIDE or not self.may_be_prepared:
                raise
            # MariaDB rolls back a branch that has left its connection only in autocommit mode.
            self.execute("ROLLBACK", "SET autocommit = 1")
            try:
                self.execute(roll_back)
            finally:
                self.execute("SET autocommit = 0")


def branch_on(database: str, connection: Connection, branch: Branch, probe_needs: ProbeNeeds) -> OpenBranch:
    """Returns a branch that has not begun yet. Raises TypeError unless the connection is a blocking DB-API one."""
    if not hasattr(connection, "commit") or not hasattr(connection, "cursor"):
        raise TypeError(f"{database} needs a DB-API connection, not a {type(connection).__name__}")
    if inspect.iscoroutinefunction(connection.commit):
        raise TypeError(f"{database} needs a blocking connection, not a {type(connection).__name__}; use AsyncClient")
    if is_xa(branch):
        return XaBranch(database, connection, branch, probe_needs)
    return PostgresqlBranch(database, connection, branch)
