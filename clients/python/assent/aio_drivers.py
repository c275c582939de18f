"""A PostgreSQL branch on an asyncio connection of psycopg 3 or asyncpg."""

from __future__ import annotations

import asyncio
import inspect
from abc import ABC, abstractmethod
from contextlib import suppress
from typing import Any, Awaitable, TypeVar

from .drivers import already_in_transaction, is_psycopg, is_xa
from .errors import Mixed
from .guard import Guard
from .postgresql import (HAS_WRITTEN, IN_TRANSACTION, IS_PREPARED, SHOW_ISOLATION, Bracket, begin_statement, check_idle,
                         check_rejected)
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


class AsyncBranch(ABC):
    """Has the steps of OpenBranch. The caller must not cancel its coroutines."""

    after_prepare: tuple[str, ...] = ()

    def __init__(self, database: str, connection: AsyncConnection, branch: Branch) -> None:
        self.database, self.connection = database, connection
        self.accept(branch)
        self.open = False  # Whether the driver has a transaction for the branch.
        self.may_be_prepared = False
        self.guard, self.bracket = Guard(database), Bracket(database)

    def accept(self, fresh: Branch) -> None:
        if is_xa(fresh):
            raise TypeError(f"{self.database} is a MariaDB or MySQL database, for which AsyncClient.atomic() supports "
                            "no driver; send its statements with the transaction's sql()")
        self.branch = fresh

    def status(self) -> int:
        """Returns libpq's transaction status. A driver without one relies on the bracket."""
        return IN_TRANSACTION

    @abstractmethod
    def is_closed(self) -> bool:
        """Whether the connection has been closed or lost."""

    @abstractmethod
    async def ask(self, query: str) -> str:
        """Returns the only value of a query."""

    async def execute(self, statement: str) -> None:
        await self.connection.execute(statement)

    @abstractmethod
    def check(self) -> None:
        """Raises RuntimeError unless a branch can begin on the connection."""

    @abstractmethod
    async def enter(self) -> str:
        """Begins a transaction through the driver, which then makes savepoints of inner ones. Returns its level."""

    @abstractmethod
    async def leave(self, commit: bool = False) -> None:
        """Ends the driver's transaction and restores the connection's mode. A prepared branch is not affected."""

    async def roll_back_prepared(self) -> None:
        if await self.ask(IS_PREPARED.format(self.branch.name)) == "true":  # The server would log an error.
            await self.execute(f"ROLLBACK PREPARED '{self.branch.name}'")

    async def begin(self, bracketed: bool) -> None:
        self.check()
        self.open = True
        await self.execute(self.bracket.opening(await self.enter()))
        self.bracket.open = True

    async def verify(self) -> None:
        self.guard.finish()
        if self.bracket.needs_closing(self.status()):
            with self.bracket.closing("SELECT") as statements:
                await self.execute(statements)

    async def has_written(self) -> bool:
        return await self.ask(HAS_WRITTEN) != "false"

    async def commit(self) -> None:
        try:
            await self.leave(True)
        except Exception as error:
            check_rejected(self.database, error, self.is_closed())
            raise
        self.open = False

    async def prepare(self) -> None:
        self.guard.finish()
        self.may_be_prepared = True
        with self.bracket.closing(*self.branch.prepare, *self.after_prepare) as statements:
            await self.execute(statements)
        self.open = False
        await self.leave()

    async def roll_back(self) -> Mixed | None:
        """Does what OpenBranch.roll_back() does."""
        self.guard.release()
        self.bracket.note_status(self.status())
        if self.bracket.open:
            with self.bracket.verifying() as statement:
                await self.execute(statement)
        with suppress(Exception):
            if self.open:
                await self.leave()
            if self.may_be_prepared and not self.bracket.open:
                await self.roll_back_prepared()
        return self.bracket.ended


class PsycopgBranch(AsyncBranch):
    autocommit = False  # The connection's setting before the branch began.

    def check(self) -> None:
        check_idle(self.database, self.connection)

    def status(self) -> int:
        return int(self.connection.info.transaction_status)

    def is_closed(self) -> bool:
        return bool(self.connection.closed)

    async def begin(self, bracketed: bool) -> None:
        if bracketed:
            return await super().begin(bracketed)
        self.check()
        self.open = True
        await self.take(autocommit=True)
        await self.execute(begin_statement(self.connection))
        self.bracket.watching = True

    async def take(self, autocommit: bool) -> None:
        self.autocommit = self.connection.autocommit
        await self.connection.set_autocommit(autocommit)
        self.guard.forbid(self.connection, "commit", "rollback")
        self.guard.screen(self.connection)

    async def enter(self) -> str:
        await self.take(autocommit=False)
        return await self.ask(SHOW_ISOLATION)

    async def ask(self, query: str) -> str:
        return str((await self.connection.execute(query, prepare=False)).pgresult.get_value(0, 0), "ascii")

    async def execute(self, statement: str) -> None:
        await self.connection.execute(statement, prepare=False)

    async def leave(self, commit: bool = False) -> None:
        await (self.connection.commit() if commit else self.connection.rollback())
        await self.connection.set_autocommit(self.autocommit)

    async def roll_back_prepared(self) -> None:
        await self.connection.set_autocommit(True)
        try:
            await super().roll_back_prepared()
        finally:
            await self.connection.set_autocommit(self.autocommit)


class AsyncpgBranch(AsyncBranch):
    """The package does not see this driver's statements, so the block always has a bracket."""

    after_prepare = ("BEGIN",)  # The server logs a warning if no transaction is open for the ROLLBACK in leave().

    def is_closed(self) -> bool:
        with suppress(Exception):  # A pool detaches its proxy from a lost connection.
            return bool(self.connection.is_closed())
        return True

    async def ask(self, query: str) -> str:
        return str(await self.connection.fetchval(query))

    def check(self) -> None:
        if self.connection.is_in_transaction():
            raise already_in_transaction(self.database)

    async def enter(self) -> str:
        self.transaction = self.connection.transaction()
        await self.transaction.start()
        return await self.ask(SHOW_ISOLATION)

    async def leave(self, commit: bool = False) -> None:
        await (self.transaction.commit() if commit else self.transaction.rollback())


def async_branch_on(database: str, connection: AsyncConnection, branch: Branch) -> AsyncBranch:
    """Returns a branch that has not begun yet. Raises TypeError for any other server or kind of connection."""
    if is_psycopg(connection) and inspect.iscoroutinefunction(connection.close):
        return PsycopgBranch(database, connection, branch)
    if hasattr(connection, "is_in_transaction"):
        return AsyncpgBranch(database, connection, branch)
    raise TypeError(f"{database} needs an AsyncConnection of psycopg 3 or a connection of asyncpg, "
                    f"not a {type(connection).__module__}.{type(connection).__name__}; "
                    "for MariaDB and MySQL, use the transaction's sql()")
