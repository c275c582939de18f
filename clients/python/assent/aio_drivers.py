"""A PostgreSQL branch on an asyncio connection of psycopg 3 or asyncpg."""

from __future__ import annotations

import inspect
from abc import ABC, abstractmethod
from contextlib import suppress
from typing import Any

from .drivers import SHOW_ISOLATION, Bracket, already_in_transaction, check_idle, is_psycopg, is_xa
from .errors import Mixed
from .guard import Guard
from .values import Branch

AsyncConnection = Any
"""An AsyncConnection of psycopg 3, or a connection of asyncpg."""


class AsyncBranch(ABC):
    """Follows one branch until it is prepared or rolled back. The caller must not cancel its coroutines."""

    def __init__(self, database: str, connection: AsyncConnection, branch: Branch) -> None:
        self.database, self.connection, self.branch = database, connection, branch
        self.open = False  # Whether the driver has a transaction for the branch.
        self.may_be_prepared = False
        self.guard, self.bracket = Guard(database), Bracket(database)

    async def execute(self, statement: str) -> None:
        await self.connection.execute(statement)

    @abstractmethod
    def check(self) -> None:
        """Raises RuntimeError unless a branch can begin on the connection."""

    @abstractmethod
    async def enter(self) -> str:
        """Begins a transaction through the driver, which then makes savepoints of inner ones. Returns its level."""

    @abstractmethod
    async def leave(self) -> None:
        """Ends the driver's transaction and restores the connection's mode. A prepared branch is not affected."""

    async def execute_outside(self, statement: str) -> None:
        """Runs a statement that PostgreSQL does not allow in a transaction."""
        await self.execute(statement)

    async def begin(self) -> None:
        self.check()
        self.open = True
        await self.execute(self.bracket.opening(await self.enter()))
        self.bracket.open = True

    async def prepare(self) -> None:
        self.guard.finish()
        self.may_be_prepared = True
        with self.bracket.preparing(self.branch) as statements:
            await self.execute(statements)
        self.open = False
        await self.leave()

    async def roll_back(self) -> Mixed | None:
        """Does what OpenBranch.roll_back() does."""
        self.guard.release()
        if self.bracket.open:
            with self.bracket.verifying() as statement:
                await self.execute(statement)
        with suppress(Exception):
            if self.open:
                await self.leave()
            if self.may_be_prepared and not self.bracket.open:
                await self.execute_outside(f"ROLLBACK PREPARED '{self.branch.name}'")
        return self.bracket.ended


class PsycopgBranch(AsyncBranch):
    autocommit = False  # The connection's setting before the branch began.

    def check(self) -> None:
        check_idle(self.database, self.connection)

    async def enter(self) -> str:
        self.autocommit = self.connection.autocommit
        await self.connection.set_autocommit(False)
        self.guard.forbid(self.connection, "commit", "rollback")
        self.guard.screen(self.connection)
        return str((await self.connection.execute(SHOW_ISOLATION, prepare=False)).pgresult.get_value(0, 0), "ascii")

    async def execute(self, statement: str) -> None:
        await self.connection.execute(statement, prepare=False)

    async def leave(self) -> None:
        await self.connection.rollback()
        await self.connection.set_autocommit(self.autocommit)

    async def execute_outside(self, statement: str) -> None:
        await self.connection.set_autocommit(True)
        try:
            await self.execute(statement)
        finally:
            await self.connection.set_autocommit(self.autocommit)


class AsyncpgBranch(AsyncBranch):
    def check(self) -> None:
        if self.connection.is_in_transaction():
            raise already_in_transaction(self.database)

    async def enter(self) -> str:
        self.transaction = self.connection.transaction()
        await self.transaction.start()
        return str(await self.connection.fetchval(SHOW_ISOLATION))

    async def leave(self) -> None:
        await self.transaction.rollback()


def async_branch_on(database: str, connection: AsyncConnection, branch: Branch) -> AsyncBranch:
    """Returns a branch that has not begun yet. Raises TypeError for any other server or kind of connection."""
    if is_xa(branch):
        raise TypeError(f"{database} is a MariaDB or MySQL database, for which AsyncClient.atomic() supports no "
                        "driver; send its statements with the transaction's sql()")
    if is_psycopg(connection) and inspect.iscoroutinefunction(connection.close):
        return PsycopgBranch(database, connection, branch)
    if hasattr(connection, "is_in_transaction"):
        return AsyncpgBranch(database, connection, branch)
    raise TypeError(f"{database} needs an AsyncConnection of psycopg 3 or a connection of asyncpg, "
                    f"not a {type(connection).__module__}.{type(connection).__name__}")
