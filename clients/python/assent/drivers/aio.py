"""A PostgreSQL branch on an asyncio connection of psycopg 3 or asyncpg."""

import asyncio
import inspect
from contextlib import suppress
from functools import partial
from typing import Any, Awaitable, TypeVar

from .. import rules
from .branch import already_in_transaction, is_psycopg
from .postgresql import PostgresqlBranch, begin_statement
from .psycopg import PsycopgBranch
from ..values import Branch

AsyncConnection = Any
"""An AsyncConnection of psycopg 3, or a connection of asyncpg."""
T = TypeVar("T")


async def uninterrupted(step: Awaitable[T]) -> T:
    """Delays a cancellation until the step has ended. An interrupted driver could be left in an unknown state."""
    task = asyncio.ensure_future(step)
    cancellation = None
    while not task.done():
        try:
            await asyncio.wait([task])
        except asyncio.CancelledError as error:
            cancellation = error
    try:
        return task.result()
    finally:
        if cancellation is not None:
            raise cancellation


class AsyncPsycopgBranch(PsycopgBranch):
    is_async = True

    async def query(self, statements: str) -> Any:
        return await self.connection.execute(statements, prepare=False)

    async def set_autocommit(self, value: bool) -> None:
        await self.connection.set_autocommit(value)

    async def end(self, commit: bool) -> None:
        await (self.connection.commit() if commit else self.connection.rollback())


class AsyncpgBranch(PostgresqlBranch):
    """The package does not see this driver's statements, so the block always has a bracket."""

    is_async = tracks_transaction = True

    async def execute(self, statements: str) -> int:
        command, _, rows = (await self.connection.execute(self.with_begin(statements))).partition(" ")
        return int(rows) if command == "SELECT" else 0

    def is_closed(self) -> bool:
        with suppress(Exception):  # A pool detaches its proxy from a lost connection.
            return bool(self.connection.is_closed())
        return True

    async def ask(self, *statements: str) -> str:
        *first, query = statements
        if first:
            await self.execute("; ".join(first))
        return str(await self.connection.fetchval(query))

    def check(self) -> None:
        if self.connection.is_in_transaction():
            raise already_in_transaction(self.database)

    async def enter(self, is_above: bool) -> None:
        self.begin_later()

    def begin_later(self, level: str | None = None, read_only: bool = False, deferrable: bool = False) -> None:
        """Does what the transaction's start() does, except that BEGIN gets no request of its own."""
        transaction = self.transaction = self.connection.transaction(isolation=level)
        transaction._state = type(transaction._state).STARTED
        transaction._connection._top_xact = transaction
        self.pending_begin = begin_statement(level, read_only or None, deferrable or None)

    def watch(self) -> None:
        """The driver shows only the text of a statement that has run. That saves asking a distant server."""
        if self.name is None and self.distance.is_far:
            driver = self.transaction._connection
            driver.add_query_logger(self.note_query)
            self.guard.changes.append(partial(driver.remove_query_logger, self.note_query))

    def note_query(self, record: Any) -> None:
        self.guard.saw_write |= bool(rules.WRITING_STATEMENT.match(record.query))

    def disconnect(self) -> None:
        self.connection.terminate()

    async def leave(self, commit: bool = False) -> None:
        await (self.transaction.commit() if commit else self.transaction.rollback())


def async_branch_on(database: str, connection: AsyncConnection, branch: Branch,
                    bracketed: bool = True) -> PostgresqlBranch:
    """Returns a branch that has not begun yet. Raises TypeError for any other server or kind of connection."""
    if is_psycopg(connection) and inspect.iscoroutinefunction(connection.close):
        return AsyncPsycopgBranch(database, connection, branch, bracketed)
    if hasattr(connection, "is_in_transaction"):
        return AsyncpgBranch(database, connection, branch)
    raise TypeError(f"{database} needs an AsyncConnection of psycopg 3 or a connection of asyncpg, "
                    f"not a {type(connection).__module__}.{type(connection).__name__}; "
                    "for MariaDB and MySQL, use the transaction's sql()")
