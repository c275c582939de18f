"""The steps of snapshot.py for asyncio."""

import asyncio
import time
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from typing import Any, AsyncIterator, Mapping

from ..drivers.aio import AsyncConnection, async_branch_on, uninterrupted
from .points import at_point
from ..drivers.postgresql import PostgresqlBranch
from .snapshot import MARK, VERIFY, begin_point, end_point, ended_early, statements_for, wrong_server
from ..transport.http import back_off
from ..values import Data, Entry

type AsyncClient = Any  # The class depends on this module.


class AsyncSnapshot:
    """A Snapshot whose reads do not block."""

    def __init__(self, client: AsyncClient, timestamp: int) -> None:
        self._client, self.timestamp = client, timestamp

    async def get(self, key: Data) -> Entry | None:
        entry: Entry | None = await self._client.get(key, timestamp=self.timestamp)
        return entry

    def scan(self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None,
             descending: bool = False) -> AsyncIterator[Entry]:
        entries: AsyncIterator[Entry] = self._client.scan(prefix, start=start, end=end, descending=descending,
                                                          timestamp=self.timestamp)
        return entries


async def enter(reader: PostgresqlBranch, cleanup: AsyncExitStack) -> PostgresqlBranch:
    """Begins a transaction, which has no snapshot yet."""
    reader.check()
    reader.begun = True
    cleanup.push_async_callback(lambda: uninterrupted(reader.roll_back()))
    await uninterrupted(reader.enter())
    await uninterrupted(reader.execute("SHOW transaction_isolation"))  # BEGIN must precede the pause of commits.
    return reader


@asynccontextmanager
async def read_at_point(client: AsyncClient, connections: Mapping[str, AsyncConnection],
                        limit: float | None) -> AsyncIterator[AsyncSnapshot]:
    """Implements AsyncClient.snapshot()."""
    transport = client._blocking._transport
    end = time.monotonic() + transport.timeout
    for pause in back_off():
        async with AsyncExitStack() as cleanup:
            readers = [await enter(async_branch_on(database, connection, client._blocking._names, 0), cleanup)
                       for database, connection in connections.items()]
            point = await client._call(partial(begin_point, transport, connections, limit))
            try:
                for reader in readers:
                    statements = [*statements_for(reader.database, point, True), MARK]
                    await uninterrupted(reader.execute("; ".join(statements)))
            finally:
                error = await client._call(partial(end_point, transport, point))
            if error is None:
                for reader in readers:
                    check = point["databases"][reader.database]["check"]
                    if not await uninterrupted(reader.execute(check)):
                        raise wrong_server(reader.database)
                    reader.watch()
                with at_point(point, {database: [connection] for database, connection in connections.items()}):
                    yield AsyncSnapshot(client, int(point["timestamp"]))
                for reader in readers:
                    try:
                        await uninterrupted(reader.execute(VERIFY))
                    except Exception as cause:
                        raise ended_early(reader.database) from cause
                return
            if time.monotonic() >= end:
                raise error
        await asyncio.sleep(pause)
