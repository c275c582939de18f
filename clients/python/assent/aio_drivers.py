"""A PostgreSQL branch on an asyncio connection of psycopg 3 or asyncpg."""

from __future__ import annotations

import asyncio
import inspect
from contextlib import suppress
from typing import Any, Awaitable, TypeVar

from .drivers import already_in_transaction, is_psycopg
from .postgresql import PostgresqlBranch
from .psycopg_branches import PsycopgBranch
from .values import Branch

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
        command, _, rows = (await self.connection.execute(statements)).partition(" ")
        return int(rows) if command == "SELECT" else 0

    def is_closed(self) -> bool:
        with suppress(Exception):  # A pool detaches its proxy from a lost connection.
            return bool(self.connection.is_closed())
        return True

    async def ask(self, query: str) -> str:
        return str(await self.connection.fetchval(query))

    def check(self) -> None:
        if self.connection.is_in_transaction():
            raise already_in_transaction(self.database)

    async def enter(self) -> None:
        self.transaction = self.connection.transaction()
        await self.transaction.start()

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
