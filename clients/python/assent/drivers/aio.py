"""A PostgreSQL branch on an asyncio connection of psycopg 3 or asyncpg."""

import asyncio
import inspect
from contextlib import nullcontext, suppress
from typing import Any, Awaitable, TypeVar

from .branch import already_in_transaction, is_psycopg
from .postgresql import CLOSED, IDLE, IN_TRANSACTION, PostgresqlBranch
from .psycopg import PsycopgBranch
from .screens import screen_driver, withholding
from ..transport.names import Names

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
    """The driver's transaction object lets the block nest its own. The package sends its BEGIN and its end."""

    is_async = True

    async def execute(self, statements: str) -> int:
        command, _, rows = (await self.connection.execute(self.with_begin(statements))).partition(" ")
        return int(rows) if command == "SELECT" else 0

    def status(self) -> int:
        with suppress(Exception):  # A pool detaches its proxy from a lost connection.
            if not self.connection.is_closed():
                return IN_TRANSACTION if self.connection.is_in_transaction() else IDLE
        return CLOSED

    def check(self) -> None:
        if self.connection.is_in_transaction():
            raise already_in_transaction(self.database)

    async def enter(self, **modes: Any) -> None:
        screen_driver("asyncpg")
        self.transaction = self.connection.transaction(**modes)
        self.driver = self.transaction._connection  # The given connection may be a pool's proxy.
        with withholding(self.driver) as statements:
            await self.transaction.start()
        self.pending_begin = statements[0].removesuffix(";")

    def watch(self) -> None:
        self.guard.attach(self.driver, {})

    async def leave(self, commit: bool = False) -> None:
        with withholding(self.driver) if self.status() == IDLE else nullcontext():
            await self.end(commit)

    async def end(self, commit: bool) -> None:
        await (self.transaction.commit() if commit else self.transaction.rollback())


def async_branch_on(database: str, connection: AsyncConnection, names: Names, within: float) -> PostgresqlBranch:
    """Returns a branch that has not begun yet. Raises TypeError for any other server or kind of connection."""
    if is_psycopg(connection) and inspect.iscoroutinefunction(connection.close):
        return AsyncPsycopgBranch(database, connection, names, within)
    if hasattr(connection, "is_in_transaction"):
        return AsyncpgBranch(database, connection, names, within)
    raise TypeError(f"{database} needs an AsyncConnection of psycopg 3 or a connection of asyncpg, "
                    f"not a {type(connection).__module__}.{type(connection).__name__}; "
                    "for MariaDB and MySQL, use the transaction's sql()")
