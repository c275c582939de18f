"""Branches for SQLAlchemy's asyncio engines, which call blocking code in a greenlet that can wait for coroutines."""

from __future__ import annotations

import asyncio
from typing import Awaitable, Callable, TypeVar, cast

from sqlalchemy.util import concurrency

from .aio_drivers import uninterrupted
from .aio_drivers import AsyncpgBranch, PsycopgBranch
from .drivers import Connection, OpenBranch, is_psycopg, is_xa, wrong_kind
from .errors import Error
from .postgresql import SHOW_ISOLATION
from .values import Branch

T = TypeVar("T")


def wait_for(step: Awaitable[T]) -> T:
    return cast(T, (getattr(concurrency, "await_", None) or concurrency.await_only)(step))  # SQLAlchemy 2.1 renamed it.


def in_thread(call: Callable[[], T]) -> T:
    return wait_for(asyncio.to_thread(call))


def run_uninterrupted(step: Callable[[], None]) -> None:
    wait_for(uninterrupted(concurrency.greenlet_spawn(step)))


class AdaptedAsyncpgBranch(AsyncpgBranch):
    """Leaves BEGIN and COMMIT to SQLAlchemy's adapter, which knows the isolation level and tracks the transaction."""

    def __init__(self, database: str, adapter: Connection, branch: Branch) -> None:
        super().__init__(database, adapter.driver_connection, branch)
        self.adapter = adapter

    async def enter(self) -> str:
        cursor = self.adapter.cursor()
        await concurrency.greenlet_spawn(cursor.execute, SHOW_ISOLATION)
        return str(cursor.fetchone()[0])

    async def leave(self, commit: bool = False) -> None:
        await concurrency.greenlet_spawn(self.adapter.commit if commit else self.adapter.rollback)


class AwaitedBranch(OpenBranch):
    """Runs the steps of an asyncio branch in PostgreSQL."""

    def __init__(self, database: str, adapter: Connection, branch: Branch) -> None:
        super().__init__(database, adapter, branch)
        if is_xa(branch):
            raise wrong_kind(database, branch)
        self.inner = (PsycopgBranch(database, adapter.driver_connection, branch)
                      if is_psycopg(adapter.driver_connection) else AdaptedAsyncpgBranch(database, adapter, branch))

    def wait(self, step: Awaitable[T]) -> T:
        try:
            return wait_for(step)
        except Exception as error:
            if isinstance(self.inner, AsyncpgBranch) and not isinstance(error, Error):
                self.given._handle_exception(error)  # It raises the DB-API counterpart of an error of asyncpg.
            raise

    def start(self) -> None:
        self.inner.check()
        self.begun = True
        self.wait(self.inner.begin(bracketed=self.within is None))

    def verify(self) -> None:
        self.wait(self.inner.verify())

    def has_written(self) -> bool:
        return self.wait(self.inner.has_written())

    def commit(self) -> None:
        self.wait(self.inner.commit())
        self.begun = False

    def accept(self, fresh: Branch) -> None:
        if is_xa(fresh):
            raise wrong_kind(self.database, fresh)
        self.branch = self.inner.branch = fresh

    def detach(self) -> None:
        self.wait(self.inner.prepare())

    def undo(self) -> None:
        self.ended = self.wait(self.inner.roll_back())
