"""The client for asyncio. It runs the blocking client's calls in threads, so the event loop never waits."""

import asyncio
import inspect
import ssl
import threading
import time
from concurrent.futures import Future
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import partial
from typing import AsyncGenerator, AsyncIterator, Awaitable, Callable, Generator, Mapping, Sequence, TypeVar, cast

from .drivers.aio import AsyncConnection, async_branch_on, uninterrupted
from .block.aio_snapshot import AsyncSnapshot, read_at_point
from .block.atomic import with_named
from .block.background import AsyncBackground
from .block.core import WITHIN_SECONDS, Block, block_to_join
from .block.nesting import scope
from .drivers.lexer import enters, text_of
from .drivers.screens import checks
from .drivers.steps import Step
from .block.base import Level
from .client import Client
from .drivers.branch import OpenBranch
from .errors import Aborted
from .block.retry import Retries
from .transport.threads import Threads
from .block.transaction import Operations
from .transport.http import back_off
from .values import Branch, Commit, Data, Entry, Json, Update, change_of, entry_of

T = TypeVar("T")
Yielded = TypeVar("Yielded")


class AsyncTransaction(Operations):
    """A Transaction whose get(), scan() and commit() are coroutines. It is for one task at a time."""

    def __init__(self, client: AsyncClient) -> None:
        super().__init__(client._blocking._transport, client._blocking._id_prefix)
        self._async_client = client

    async def get(self, key: Data) -> Entry | None:
        return await self._async_client._call(partial(self._get, key))

    async def scan(self, prefix: Data | None = None, *, start: Data | None = None,
                   end: Data | None = None) -> list[Entry]:
        return await self._async_client._call(partial(self._scan, prefix, start, end))

    async def commit(self, id: str | None = None) -> Commit:
        """If the task is cancelled, the transaction may still commit. AsyncClient.cancel() with its id settles that."""
        self._check_alone()
        self.id = self.id if id is None else id
        return await self._async_client._call(partial(self._commit, self._body()))


class AsyncAtomic(Block, AsyncTransaction):
    """The transaction that AsyncClient.atomic() gives to its block."""

    _is_async = True
    _background = AsyncBackground()

    def __init__(self, client: AsyncClient, id: str | None, time_limit: float | None = None) -> None:
        super().__init__(client._blocking, id, client._blocking._new_watch(time_limit))
        self._async_client = client

    async def _wait(self, call: Callable[[], T]) -> T:
        """The shield keeps a commit request that still waits for a thread from being dropped."""
        answer = asyncio.wrap_future(self._client._threads.pool.submit(call))
        return await (asyncio.shield(answer) if self._sent else answer)

    async def _uninterrupted(self, step: Step[T]) -> T:
        return await uninterrupted(step)

    async def _decide(self) -> None:
        await (uninterrupted(super()._decide()) if self._local or self._readers else super()._decide())

    async def _undo(self, branches: list[OpenBranch]) -> None:
        if branches:
            await uninterrupted(super()._undo(branches))


class AsyncClient:
    """Has the arguments and methods of Client. At most `concurrency` calls run at the same time."""

    def __init__(self, url: str | Sequence[str] = "http://127.0.0.1:7080", *, token: str | None = None,
                 timeout: float = 30, tls: ssl.SSLContext | None = None, id_prefix: str = "",
                 concurrency: int = 64, one_phase: bool = True, combine: bool | None = None,
                 time_limit: float | None = None) -> None:
        self._blocking = Client(url, token=token, timeout=timeout, tls=tls, id_prefix=id_prefix, one_phase=one_phase,
                                combine=combine, time_limit=time_limit)
        self._blocking._threads = Threads(concurrency)

    async def _call(self, function: Callable[[], T]) -> T:
        return await self._blocking._threads.call(function)

    async def close(self) -> None:
        """Waits for the calls in progress and closes the connections."""
        await self._blocking._threads.finish()
        self._blocking.close()

    async def __aenter__(self) -> AsyncClient:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    def txn(self) -> AsyncTransaction:
        return AsyncTransaction(self)

    async def run(self, build: Callable[[AsyncTransaction], Awaitable[T] | T]) -> T:
        end, pauses = time.monotonic() + self._blocking._transport.timeout, back_off()
        while True:
            txn = self.txn()
            built = build(txn)
            result: T = await built if inspect.isawaitable(built) else built
            try:
                if not txn.empty:
                    await txn.commit()
                return result
            except Aborted as error:
                if error.reason != "CHANGED" or time.monotonic() >= end:
                    raise
            await asyncio.sleep(next(pauses))

    @asynccontextmanager
    async def atomic(self, connections: Mapping[str, AsyncConnection] | None = None, /, *, id: str | None = None,
                     within: float = WITHIN_SECONDS, time_limit: float | None = None, join: bool = False,
                     **named: AsyncConnection) -> AsyncIterator[AsyncAtomic]:
        """Does what Client.atomic() does, for PostgreSQL connections of psycopg 3 and asyncpg.

        A task that is cancelled before the commit request rolls all branches back. If it is cancelled later, the
        commit continues, and cancel() with the transaction's id returns the outcome.
        """
        given, join = with_named(connections, named, join)
        if (outer := block_to_join(list(given.values()), id, join)) is not None:
            with outer._joined():
                await outer._add_joining(given, async_branch_on)
                yield cast(AsyncAtomic, outer)
            return
        if refuse_late_write not in checks:
            checks.append(refuse_late_write)
        scope.set(scope.get()._replace(block=None))  # A task of an ended block may run a block of its own.
        txn = AsyncAtomic(self, id, time_limit)
        try:
            await txn._begin_all(given, within, async_branch_on)
            with txn._running():
                yield txn
            await txn._prepare_all()
            await txn._decide()
        except BaseException as error:
            await txn._roll_back()
            txn._watch.explain(error)
            raise

    async def retry(self, block: Callable[[], AbstractAsyncContextManager[Yielded]],
                    work: Callable[[Yielded], Awaitable[T]]) -> T:
        """Does what Client.retry() does, for `async with block() as t: return await work(t)`."""
        retries = Retries(self._blocking._budget, self._blocking._transport.timeout)
        while True:
            try:
                with retries.attempt() as attempt:
                    async with block() as yielded:
                        with attempt.working(yielded):
                            result = await work(yielded)
                return result
            except Exception as error:
                if (failed := attempt.failed_work(error)) is not None:
                    await self._call(partial(attempt.refuse_if_committed, failed, error))
                pause = retries.pause_after(error)
            await asyncio.sleep(pause)

    async def outcome(self, id: str) -> Commit | None:
        return await self._call(partial(self._blocking.outcome, id))

    def snapshot(self, connections: Mapping[str, AsyncConnection] | None = None, /, *, limit: float | None = None,
                 **named: AsyncConnection) -> AbstractAsyncContextManager[AsyncSnapshot]:
        """Does what Client.snapshot() does, for PostgreSQL connections of psycopg 3 and asyncpg."""
        return read_at_point(self, {**(connections or {}), **named}, limit)

    async def cancel(self, id: str) -> Commit | None:
        return await self._call(partial(self._blocking.cancel, id))

    async def new_branch(self, database: str, *, within: float | None = None) -> Branch:
        return await self._call(partial(self._blocking.new_branch, database, within=within))

    async def get(self, key: Data, *, level: Level | None = None, bound: str | None = None,
                  session: str | None = None, timestamp: int | None = None, at: str | None = None) -> Entry | None:
        return await self._call(partial(self._blocking.get, key, level=level, bound=bound, session=session,
                                        timestamp=timestamp, at=at))

    async def scan(self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None,
                   descending: bool = False, level: Level | None = None, bound: str | None = None,
                   session: str | None = None, timestamp: int | None = None,
                   at: str | None = None) -> AsyncIterator[Entry]:
        pages = self._blocking._transport.pages(prefix=prefix, start=start, end=end, level=level, bound=bound, at=at,
                                                descending=str(descending).lower(), session=session,
                                                timestamp=timestamp)
        while (page := await self._call(lambda: next(pages, None))) is not None:
            for entry in page["entries"]:
                yield entry_of(entry)

    async def watch(self, prefix: Data | None = None, *, key: Data | None = None, start: Data | None = None,
                    end: Data | None = None, since: int | None = None) -> AsyncGenerator[Update, None]:
        """The watch has begun when this call returns: `async for update in await db.watch("dc1/")`."""
        events = self._blocking._transport.events(since, prefix=prefix, key=key, start=start, end=end)
        await next_event(events)
        return updates_of(events)


def refuse_late_write(connection: object, query: object) -> None:
    """Only a task that a block has started still has that block in its scope after the block's end."""
    if not isinstance(block := scope.get().block, AsyncAtomic) or block._is_open():
        return
    drivers = (getattr(open, "driver", open.connection) for open in block._branches)  # A pool of asyncpg gives proxies.
    if any(each is connection for each in drivers) and enters(text_of(query, connection), connection):
        block._fail(error := RuntimeError("the atomic block that has started this task has ended, so the write would "
                                          "commit on its own; await the task inside the block, or run the write in "
                                          "`with assent.outside():`"))
        raise error


async def next_event(events: Generator[Json, None, None]) -> Json:
    """Waits in a daemon thread, because an idle watch must hold up neither other calls nor the program's exit."""
    future: Future[Json] = Future()
    future.set_running_or_notify_cancel()

    def wait() -> None:
        try:
            future.set_result(next(events))
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=wait, name="assent-watch", daemon=True).start()
    return await asyncio.wrap_future(future)


async def updates_of(events: Generator[Json, None, None]) -> AsyncGenerator[Update, None]:
    while True:
        event = await next_event(events)
        if "changes" in event:
            yield Update(int(event["timestamp"]), [change_of(change) for change in event["changes"]])
