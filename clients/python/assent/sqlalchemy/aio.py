"""Branches for SQLAlchemy's asyncio engines, which call blocking code in a greenlet that can wait for coroutines."""

import asyncio
from typing import Any, Awaitable, Callable, Collection, TypeVar, cast

from sqlalchemy.util import concurrency

from ..drivers.aio import AsyncpgBranch, AsyncPsycopgBranch, uninterrupted
from ..block.background import AsyncBackground, Task
from ..drivers.steps import Step, run
from ..block.base import BaseClient
from ..drivers.branch import Connection, OpenBranch, is_psycopg
from ..errors import Error
from ..drivers.sessions import Execute
from ..transport.names import Names

T = TypeVar("T")


def wait_for(step: Awaitable[T]) -> T:
    return cast(T, (getattr(concurrency, "await_", None) or concurrency.await_only)(step))  # SQLAlchemy 2.1 renamed it.


def in_thread(client: BaseClient, call: Callable[[], T]) -> T:
    return wait_for(client._threads.call(call))


def in_loop(execute: Execute) -> Execute:
    """Lets another thread call a function that needs the current event loop."""
    loop = asyncio.get_running_loop()
    return lambda text: asyncio.run_coroutine_threadsafe(concurrency.greenlet_spawn(execute, text), loop).result()


def run_uninterrupted(step: Step[None]) -> None:
    wait_for(uninterrupted(concurrency.greenlet_spawn(run, step)))


class GreenletBackground(AsyncBackground):
    def start(self, task: Task, step: Step[None]) -> None:
        super().start(task, concurrency.greenlet_spawn(run, step))

    async def wait(self, tasks: Collection[Task], seconds: float | None = None) -> bool:
        return wait_for(super().wait(tasks, seconds))


class AdaptedAsyncpgBranch(AsyncpgBranch):
    """Shares its transaction with SQLAlchemy's adapter, which would otherwise begin another."""

    def __init__(self, database: str, adapter: Connection, names: Names, within: float) -> None:
        super().__init__(database, adapter.driver_connection, names, within)
        self.adapter = adapter

    async def enter(self, **_: Any) -> None:
        adapter = self.adapter
        await super().enter(isolation=adapter.isolation_level, readonly=adapter.readonly, deferrable=adapter.deferrable)
        adapter._transaction = self.transaction
        if hasattr(adapter, "_started"):  # SQLAlchemy 2.0 has it.
            adapter._started = True

    async def end(self, commit: bool) -> None:
        await concurrency.greenlet_spawn(self.adapter.commit if commit else self.adapter.rollback)


def adapted_branch_on(database: str, adapter: Connection, names: Names, within: float) -> OpenBranch:
    if is_psycopg(adapter.driver_connection):
        return AsyncPsycopgBranch(database, adapter.driver_connection, names, within)
    return AdaptedAsyncpgBranch(database, adapter, names, within)


def wait_for_step(open: OpenBranch, step: Step[T]) -> T:
    try:
        return wait_for(step)
    except Exception as error:
        if isinstance(open, AdaptedAsyncpgBranch) and not isinstance(error, Error):
            open.adapter._handle_exception(error)  # It raises the DB-API counterpart of an error of asyncpg.
        raise
