"""PostgreSQL branches on the blocking connections of psycopg 2 and 3."""

from __future__ import annotations

from contextlib import closing, suppress
from typing import Any

from .drivers import Connection, already_in_transaction, driver_connection, is_psycopg, wrong_kind
from .postgresql import IDLE, PostgresqlBranch
from .values import Branch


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


class PsycopgBranch(PostgresqlBranch):
    """This class is for psycopg 3. Its subclasses differ mainly in the first three methods."""

    autocommit = False  # The connection's setting before the branch began.

    async def query(self, statements: str) -> Any:
        return self.connection.cursor().execute(statements, prepare=False)

    async def set_autocommit(self, value: bool) -> None:
        self.connection.autocommit = value

    async def end(self, commit: bool) -> None:
        self.connection.commit() if commit else self.connection.rollback()

    async def execute(self, statements: str) -> int:
        cursor = await self.query(statements)
        while cursor.nextset():
            pass
        return int(cursor.rowcount)

    async def ask(self, query: str) -> str:
        return str((await self.query(query)).pgresult.get_value(0, 0), "ascii")

    def status(self) -> int:
        return int(self.connection.info.transaction_status)

    def is_closed(self) -> bool:
        return bool(self.connection.closed)

    def check(self) -> None:
        check_idle(self.database, self.connection)
        self.autocommit = self.connection.autocommit

    def watch(self) -> None:
        self.guard.forbid(self.connection, "commit", "rollback")
        self.guard.screen(self.connection)

    async def enter(self) -> None:
        await self.set_autocommit(False)

    async def enter_once(self) -> bool:
        await self.set_autocommit(True)
        await self.execute(begin_statement(self.connection))
        return True

    async def leave(self, commit: bool = False) -> None:
        await self.end(commit)
        await self.set_autocommit(self.autocommit)

    async def roll_back_prepared(self) -> None:
        await self.set_autocommit(True)
        try:
            await super().roll_back_prepared()
        finally:
            await self.set_autocommit(self.autocommit)


class Psycopg2Branch(PsycopgBranch):
    tracks_transaction = True
    two_phase = False  # In this mode, the driver refuses commit() and rollback(), which the guard cannot replace.

    async def execute(self, statements: str) -> int:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(statements)
            return int(cursor.rowcount)

    async def ask(self, query: str) -> str:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(query)
            row = cursor.fetchone()
            return str(next(iter(row.values())) if isinstance(row, dict) else row[0])

    async def end(self, commit: bool) -> None:
        if not self.two_phase:
            return await super().end(commit)
        try:
            self.connection.tpc_commit() if commit else self.connection.tpc_rollback()
        except Exception:
            with suppress(Exception):
                await self.execute("SELECT")  # The driver leaves that mode only from within a transaction.
            raise
        self.two_phase = False

    async def enter_once(self) -> bool:
        self.connection.autocommit = False
        self.connection.tpc_begin("assent")
        self.two_phase = True
        return True

    async def open_without_cursor(self, has_snapshot: bool) -> None:
        if not hasattr(self.connection, "__dict__"):
            self.connection.rollback()
            await self.enter_once()
            has_snapshot = False
        await super().open_without_cursor(has_snapshot)


def psycopg_branch_on(database: str, connection: Connection, branch: Branch, bracketed: bool = True) -> PsycopgBranch:
    driver = driver_connection(connection)
    if not is_psycopg(driver):
        raise wrong_kind(database, branch)
    return (PsycopgBranch if hasattr(driver, "pgconn") else Psycopg2Branch)(database, connection, branch, bracketed)
