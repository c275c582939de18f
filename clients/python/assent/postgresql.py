"""A branch in PostgreSQL, on a connection of psycopg 2 or 3."""

from __future__ import annotations

from contextlib import closing, contextmanager
from typing import Iterator

from .drivers import (Connection, OpenBranch, already_in_transaction, is_psycopg, is_xa, report_mixed,
                      transaction_ended, unknown_commit, wrong_kind)
from .errors import Aborted, Mixed
from .values import Branch

IDLE, IN_TRANSACTION, FAILED = 0, 2, 3  # Values of libpq's PGTransactionStatusType.
IN_FAILED_TRANSACTION, NO_TRANSACTION, NO_SAVEPOINT = "25P02", "25P01", "3B001"  # SQLSTATEs of PostgreSQL.

# COMMIT evaluates a cursor WITH HOLD, so this one makes a COMMIT inside the block fail with a message that says why.
FORBID_COMMIT = ("DECLARE assent_block CURSOR WITH HOLD FOR "
                 "SELECT current_setting('Assent commits this transaction, so COMMIT is not allowed')")
SHOW_ISOLATION = "SHOW transaction_isolation"
# A write through a foreign table takes no transaction id.
HAS_WRITTEN = ("SELECT (pg_catalog.txid_current_if_assigned() IS NOT NULL "
               "OR EXISTS (SELECT FROM pg_catalog.pg_foreign_table) AND EXISTS ("
               "SELECT FROM pg_catalog.pg_locks JOIN pg_catalog.pg_foreign_table ON ftrelid = relation "
               "WHERE pid = pg_catalog.pg_backend_pid() AND mode <> 'AccessShareLock'))::text")
IS_PREPARED = "SELECT EXISTS (SELECT FROM pg_catalog.pg_prepared_xacts WHERE gid = '{}')::text"


def statement_failed(database: str) -> Aborted:
    why = "a statement failed, which aborts a PostgreSQL transaction even if you catch the error"
    return Aborted({"reason": "SQL_FAILED", "message": f"{database}: {why}"})


def sqlstate_of(error: BaseException | None) -> str | None:
    return getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)


def check_rejected(database: str, error: BaseException | None, closed: bool) -> None:
    """Raises Unknown unless this error of a COMMIT proves that the server has rolled back."""
    sqlstate = sqlstate_of(error)
    if closed or sqlstate is None or sqlstate.startswith(("08", "57P", "40003", "XX")):
        raise unknown_commit(database, error) from error


def begin_statement(connection: Connection) -> str:
    """Returns the statement with which psycopg 3 would begin a transaction."""
    level = connection.isolation_level
    return ("BEGIN" + (f" ISOLATION LEVEL {level.name.replace('_', ' ')}" if level else "")
            + {None: "", True: " READ ONLY", False: " READ WRITE"}[connection.read_only]
            + {None: "", True: " DEFERRABLE", False: " NOT DEFERRABLE"}[connection.deferrable])


def check_idle(database: str, connection: Connection) -> None:
    """Raises RuntimeError unless a branch can begin on this connection of psycopg 2 or 3."""
    if connection.closed:
        return  # The driver reports that itself.
    if getattr(connection.info, "pipeline_status", 0):
        raise RuntimeError(f"the connection to {database} is in pipeline mode; open the pipeline inside the block")
    if connection.info.transaction_status != IDLE:
        raise already_in_transaction(database)


class Bracket:
    """The statements around a block in PostgreSQL. docs/internals/databases.md explains them."""

    def __init__(self, database: str) -> None:
        self.database = database
        self.forbids_commit = False
        self.open = False  # Whether the savepoint must exist, unless the block has ended the transaction.
        self.watching = False  # Whether the connection's status, in place of a savepoint, reveals an early end.
        self.ended: Mixed | None = None

    def opening(self, isolation: str) -> str:
        self.forbids_commit = isolation.startswith("read ")  # At a higher level, the cursor would fix the snapshot.
        return f"{FORBID_COMMIT}; " * self.forbids_commit + "SAVEPOINT assent_block"

    @contextmanager
    def closing(self, *then: str) -> Iterator[str]:
        """Yields the statements that end the block, followed by the given ones, and explains their error."""
        own = ["RELEASE assent_block", *["CLOSE assent_block"] * self.forbids_commit] if self.open else []
        self.open = False
        try:
            yield "; ".join([*own, *then])
        except Exception as error:
            if self.note(error) != IN_FAILED_TRANSACTION:
                raise
            self.open = True
            raise statement_failed(self.database) from error

    def note_status(self, status: int) -> None:
        if self.watching and status == IDLE:
            self.ended = transaction_ended(self.database, "the block ran COMMIT or ROLLBACK")
        self.watching = False

    def needs_closing(self, status: int) -> bool:
        """Raises an exception if the status rules out a commit. Returns whether the server must be asked as well."""
        self.note_status(status)
        report_mixed([self.ended])
        if status == FAILED:
            raise statement_failed(self.database)
        return self.open or status not in (IDLE, IN_TRANSACTION)

    @contextmanager
    def verifying(self) -> Iterator[str]:
        """Yields a statement that succeeds only in the block's own transaction, even if that has failed."""
        try:
            yield "ROLLBACK TO assent_block"
        except Exception as error:
            self.note(error)

    def note(self, error: Exception) -> str | None:
        sqlstate = sqlstate_of(error)
        if sqlstate in (NO_TRANSACTION, NO_SAVEPOINT):
            self.ended = transaction_ended(self.database, "the block ran COMMIT or ROLLBACK")
        return sqlstate


class PostgresqlBranch(OpenBranch):
    """The isolation level that is set on the connection applies."""

    autocommit = False  # The connection's setting before the branch began.
    two_phase = False  # In this mode, psycopg 2 refuses commit() and rollback().

    def __init__(self, database: str, connection: Connection, branch: Branch, bracketed: bool = True) -> None:
        super().__init__(database, connection, branch)
        self.bracket, self.bracketed = Bracket(database), bracketed
        self.is_psycopg2 = not hasattr(self.connection, "pgconn")

    def start(self) -> None:
        if not is_psycopg(self.connection):
            raise wrong_kind(self.database, self.branch)
        check_idle(self.database, self.connection)
        self.autocommit = self.connection.autocommit
        self.begun = True
        if self.bracketed:
            self.open_bracket()
            return
        # In these modes, neither driver begins another transaction if the block ends this one.
        self.connection.autocommit = not self.is_psycopg2
        if self.is_psycopg2:
            self.connection.tpc_begin("assent")
            self.two_phase = True
        else:
            self.execute(begin_statement(self.connection))
        self.adopt()

    def adopt(self) -> None:
        """Takes charge of the connection's current transaction, without a round trip."""
        self.begun = True
        self.bracket.watching = self.connection.info.transaction_status != IDLE
        self.guard.forbid(self.connection, "commit", "rollback")
        self.guard.screen(self.connection)

    def open_bracket(self) -> None:
        self.connection.autocommit = False
        opening = self.bracket.opening(self.ask(SHOW_ISOLATION))
        if not self.guard.forbid(self.connection, "commit", "rollback") and not self.bracket.forbids_commit:
            self.connection.rollback()
            self.connection.tpc_begin("assent")
            self.two_phase = True
        self.execute(opening)
        self.bracket.open = True
        self.guard.screen(self.connection)

    def ask(self, query: str) -> str:
        """Returns the only value of a query, with any row factory."""
        with closing(self.connection.cursor()) as cursor:
            if hasattr(cursor, "pgresult"):
                return str(cursor.execute(query, prepare=False).pgresult.get_value(0, 0), "ascii")
            cursor.execute(query)
            row = cursor.fetchone()
            return str(next(iter(row.values())) if isinstance(row, dict) else row[0])

    def leave(self) -> None:
        """Until this call, psycopg 2 believes that it is still in the transaction."""
        two_phase, self.two_phase = self.two_phase, False
        self.connection.tpc_rollback() if two_phase else self.connection.rollback()

    def verify(self) -> None:
        status = self.connection.info.transaction_status
        if self.bracket.needs_closing(status):
            with self.bracket.closing("SELECT") as statements:
                self.execute(statements)
        self.unused = status == IDLE

    def has_written(self) -> bool:
        return self.ask(HAS_WRITTEN) != "false"

    def commit(self) -> None:
        try:
            self.connection.tpc_commit() if self.two_phase else self.connection.commit()
        except Exception as error:
            check_rejected(self.database, error, self.connection.closed)
            if self.two_phase:
                self.execute("SELECT")  # Psycopg 2 leaves that mode only from within a transaction.
            raise
        self.begun = self.two_phase = False
        self.connection.autocommit = self.autocommit

    def accept(self, fresh: Branch) -> None:
        if is_xa(fresh):
            raise wrong_kind(self.database, fresh)
        self.branch = fresh

    def detach(self) -> None:
        with self.bracket.closing(*self.branch.prepare) as statements:
            # Psycopg 2 sends ROLLBACK in leave(), and the server logs a warning if no transaction is open then.
            self.execute(statements + "; BEGIN" * self.is_psycopg2)
        self.leave()
        self.connection.autocommit = self.autocommit

    def undo(self) -> None:
        self.bracket.note_status(self.connection.info.transaction_status)
        if self.bracket.open:
            with self.bracket.verifying() as statement:
                self.execute(statement)
        self.ended = self.ended or self.bracket.ended
        self.leave()
        try:
            if self.may_be_prepared and not self.bracket.open:
                self.connection.autocommit = True
                if self.ask(IS_PREPARED.format(self.branch.name)) == "true":  # The server would log an error.
                    self.execute(f"ROLLBACK PREPARED '{self.branch.name}'")
        finally:
            self.connection.autocommit = self.autocommit
