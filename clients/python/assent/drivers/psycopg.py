"""PostgreSQL branches on the blocking connections of psycopg 2 and 3."""

from contextlib import closing, contextmanager, nullcontext, suppress
from functools import partial
from typing import Any, Callable, Iterator, TypeVar

from ..transport.names import Names
from .branch import Connection, already_in_transaction, driver_connection
from .guard import Guard
from .postgresql import IDLE, IN_TRANSACTION, PostgresqlBranch, begin_statement
from .screens import Subtransaction, screen_driver, screen_psycopg2

T = TypeVar("T")


def begin_of(connection: Connection) -> str:
    """Returns the statement with which psycopg 3 would begin a transaction."""
    level = connection.isolation_level
    return begin_statement(level and level.name, connection.read_only, connection.deferrable)


@contextmanager
def without_own_begin(connection: Connection) -> Iterator[None]:
    """Psycopg 3 gives its BEGIN a round trip, and its public setter cannot end autocommit inside a transaction."""
    connection._autocommit = True
    try:
        yield
    finally:
        connection._autocommit = False


def check_idle(database: str, connection: Connection) -> None:
    """Raises RuntimeError unless a branch can begin on this connection of psycopg 2 or 3."""
    if connection.closed:
        return  # The driver reports that itself.
    if getattr(connection.info, "pipeline_status", 0):
        raise RuntimeError(f"the connection to {database} is in pipeline mode; open the pipeline inside the block")
    if connection.info.transaction_status != IDLE:
        raise already_in_transaction(database)


def guarded_methods(guard: Guard, connection: Connection) -> dict[str, object]:
    """Screens the cursors of psycopg 2 or 3, and returns the methods that the guard must replace."""
    if not hasattr(connection, "pgconn"):
        screen_psycopg2(connection)
        return guard.refusals("commit", "rollback", "tpc_commit", "tpc_rollback", "tpc_prepare", "reset")
    screen_driver("psycopg")
    return guard.refusals("commit", "rollback") | {"transaction": partial(Subtransaction, guard, connection)}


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
        with without_own_begin(self.connection) if self.pending_begin else nullcontext():
            cursor = await self.query(self.with_begin(statements))
        while cursor.nextset():
            pass
        return int(cursor.rowcount)

    def status(self) -> int:
        return int(self.connection.info.transaction_status)

    def check(self) -> None:
        check_idle(self.database, self.connection)
        self.autocommit = self.connection.autocommit

    def watch(self) -> None:
        self.guard.attach(self.connection, guarded_methods(self.guard, self.connection))

    async def enter(self) -> None:
        await self.set_autocommit(False)
        self.pending_begin = begin_of(self.connection)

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
    two_phase = False  # In this mode, the driver refuses commit() and rollback() even without the guard.

    async def execute(self, statements: str) -> int:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(statements)
            return int(cursor.rowcount)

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

    async def enter(self) -> None:
        """The driver must send BEGIN itself, in a request of its own, or it would ignore commit() and rollback()."""
        self.connection.autocommit = False
        self.connection.tpc_begin("assent")
        self.two_phase = True

    async def open_bracket(self, statements: str) -> None:
        """A further request is worthwhile only if it is fast, and if another database depends on this one."""
        if self.has_company and not self.distance.is_far:
            return await super().open_bracket(statements)
        self.guard.around_first = partial(self.with_bracket, statements)

    def with_bracket(self, statements: str, execute: Callable[[str], T]) -> T:
        if self.status() != IN_TRANSACTION:
            return execute("")
        result = execute(f"{statements}; ")
        self.guard.is_bracketed = True
        return result


def psycopg_branch_on(database: str, connection: Connection, names: Names, within: float) -> PsycopgBranch:
    kind = PsycopgBranch if hasattr(driver_connection(connection), "pgconn") else Psycopg2Branch
    return kind(database, connection, names, within)
