"""PostgreSQL branches on the blocking connections of psycopg 2 and 3."""

from contextlib import closing, contextmanager, nullcontext, suppress
from typing import Any, Callable, Iterator, TypeVar

from .branch import Connection, already_in_transaction, driver_connection, is_psycopg, wrong_kind
from .postgresql import IDLE, IN_TRANSACTION, SAVEPOINT, PostgresqlBranch, begin_statement
from ..values import Branch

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


class PsycopgBranch(PostgresqlBranch):
    """This class is for psycopg 3. Its subclasses differ mainly in the first three methods."""

    autocommit = False  # The connection's setting before the branch began.

    async def query(self, statements: str) -> Any:
        return self.connection.cursor().execute(statements, prepare=False)

    async def set_autocommit(self, value: bool) -> None:
        self.connection.autocommit = value

    async def end(self, commit: bool) -> None:
        self.connection.commit() if commit else self.connection.rollback()

    async def last_result(self, statements: str) -> Any:
        with without_own_begin(self.connection) if self.pending_begin else nullcontext():
            cursor = await self.query(self.with_begin(statements))
        while cursor.nextset():
            pass
        return cursor

    async def execute(self, statements: str) -> int:
        return int((await self.last_result(statements)).rowcount)

    async def ask(self, *statements: str) -> str:
        return str((await self.last_result("; ".join(statements))).pgresult.get_value(0, 0), "ascii")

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

    async def enter(self, is_above: bool) -> None:
        await self.set_autocommit(False)
        self.pending_begin = begin_of(self.connection)

    async def enter_once(self) -> bool:
        await self.set_autocommit(True)
        await self.execute(f"{begin_of(self.connection)}; {self.mark}".removesuffix("; "))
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

    async def ask(self, *statements: str) -> str:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute("; ".join(statements))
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

    async def enter(self, is_above: bool) -> None:
        """The driver must send BEGIN itself, in a request of its own, or it would ignore commit() and rollback()."""
        self.connection.autocommit = False
        if is_above and not hasattr(self.connection, "__dict__"):
            await self.enter_once()

    async def enter_again(self, is_above: bool) -> None:
        await self.end(False)
        await self.enter(is_above)

    async def enter_once(self) -> bool:
        self.connection.autocommit = False
        self.connection.tpc_begin("assent")
        self.two_phase = True
        return True

    async def start(self) -> None:
        """With `one_phase`, a bracket is optional, so it can wait for the first statement that the guard sees."""
        if self.bracketed and self.name is None and self.distance.is_far:
            self.bracketed, self.guard.around_first = False, self.with_savepoint
        await super().start()
        if self.mark and not self.bracket.open and not self.guard.around_first:
            self.guard.around_first = lambda execute: execute(self.mark)

    def with_savepoint(self, execute: Callable[[str], T]) -> T:
        if self.status() != IN_TRANSACTION:
            return execute("")
        result = execute(f"{self.mark}{SAVEPOINT}; ")
        self.bracket.open = True
        return result


def psycopg_branch_on(database: str, connection: Connection, branch: Branch, bracketed: bool = True) -> PsycopgBranch:
    driver = driver_connection(connection)
    if not is_psycopg(driver):
        raise wrong_kind(database, branch)
    return (PsycopgBranch if hasattr(driver, "pgconn") else Psycopg2Branch)(database, connection, branch, bracketed)
