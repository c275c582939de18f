"""Snapshots that SQLAlchemy's sessions read."""

from contextlib import AbstractContextManager, ExitStack, closing, contextmanager
from typing import Any, Callable, Iterator, Mapping
from weakref import WeakKeyDictionary, WeakSet, WeakValueDictionary

from sqlalchemy import Connection, Engine, event
from sqlalchemy.orm import Session, SessionTransaction

from ..block import points
from ..aio import AsyncClient
from ..block.aio_snapshot import AsyncSnapshot
from ..client import Client
from ..block.snapshot import VERIFY, Reader, Snapshot, ended_early, read_at_point
from .aio import in_thread

ADVICE = "read through the session of assent.sqlalchemy.snapshot(), or after the snapshot"

participants: WeakKeyDictionary[Any, str] = WeakKeyDictionary()
"""The participant of each engine's dialect."""
reading: WeakSet[Session] = WeakSet()
"""The sessions that are in a snapshot, whose transactions are no blocks."""
owners: WeakValueDictionary[int, SessionTransaction] = WeakValueDictionary()
"""The transaction that has last used each connection of a driver, by the connection's id()."""


def watch_reads(engine: Engine, database: str) -> None:
    if not event.contains(engine, "before_cursor_execute", check_read):
        event.listen(engine, "before_cursor_execute", check_read)
    participants[engine.dialect] = database
    if expire_objects not in points.observers:
        points.observers.append(expire_objects)
        event.listen(Session, "after_begin", note_owner)


def check_read(connection: Connection, cursor: Any, statement: str, *_: object) -> None:
    if (open := points.open_points()) and (database := participants[connection.dialect]) in open:
        own = connection.connection.driver_connection, getattr(cursor, "connection", cursor)
        if points.is_read(statement) and not any(each in open[database] for each in own):
            raise points.outside_snapshot(database, "SQLAlchemy", ADVICE)


def note_owner(session: Session, transaction: SessionTransaction, connection: Connection) -> None:
    if transaction.parent is None and connection.dialect in participants:
        owners[id(connection.connection.driver_connection)] = transaction


def expire_objects(driver: object) -> None:
    """A session would otherwise answer from the objects that it has loaded before the point."""
    transaction = owners.get(id(driver))
    if transaction is not None and transaction.is_active:
        session = transaction.session
        if session.new or session.dirty or session.deleted:
            raise RuntimeError("the session has pending changes; commit them or roll them back before the snapshot")
        session.expire_all()


class SessionReader(Reader):
    """The session ends the transaction."""

    def __init__(self, database: str, connection: Connection, cleanup: ExitStack) -> None:
        self.database, self.owner = database, connection
        self.given, self.connection = connection.connection.dbapi_connection, connection.connection.driver_connection
        self.is_postgresql = connection.dialect.name == "postgresql"
        cleanup.callback(self.roll_back)

    def has_rows(self, statement: str) -> bool:
        with closing(self.given.cursor()) as cursor:
            cursor.execute(statement)
            return bool(cursor.description and cursor.fetchall())

    def verify(self) -> None:
        try:
            self.owner.exec_driver_sql(VERIFY)
        except Exception as error:
            raise ended_early(self.database) from error

    def roll_back(self) -> None:
        if not self.owner.closed and not self.owner.invalidated:  # Otherwise, the pool has the connection.
            self.connection = self.given
            super().roll_back()


def refuse_engine(session: Session, transaction: SessionTransaction, connection: Connection) -> None:
    """The engine may lead to a replica of one of the databases."""
    def refuse(*_: object) -> None:
        raise RuntimeError(f"the connection to {connection.engine.url!r} is not at the snapshot's point; do not end "
                           "the session's transaction inside the block, and name all its engines in snapshot()")

    if transaction.parent is None:
        event.listen(connection, "before_cursor_execute", refuse)


@contextmanager
def read_session(client: Client, session: Session, engines: Mapping[str, Engine],
                 limit: float | None) -> Iterator[Snapshot]:
    if session.in_transaction():
        raise RuntimeError("the session is already in a transaction; commit it or roll it back first")
    is_async = any(engine.dialect.is_async for engine in engines.values())
    with ExitStack() as cleanup:
        cleanup.callback(setattr, session, "twophase", session.twophase)
        cleanup.callback(session.rollback)
        cleanup.callback(reading.discard, session)
        session.twophase = False
        reading.add(session)
        for database, engine in engines.items():
            watch_reads(engine, database)
        connections = {database: session.connection({"bind": engine}) for database, engine in engines.items()}
        event.listen(session, "after_begin", refuse_engine)
        cleanup.callback(event.remove, session, "after_begin", refuse_engine)

        def wait(call: Callable[[], Any]) -> Any:
            return in_thread(client, call) if is_async else call()

        yield cleanup.enter_context(read_at_point(client, connections, limit, SessionReader, wait))


class AsyncSessionSnapshot:
    """Runs the steps of a blocking snapshot in an AsyncSession's greenlet."""

    def __init__(self, client: AsyncClient, session: Any, steps: AbstractContextManager[Snapshot]) -> None:
        self.client, self.session, self.steps = client, session, steps

    async def __aenter__(self) -> AsyncSnapshot:
        point = await self.session.run_sync(lambda _: self.steps.__enter__())
        return AsyncSnapshot(self.client, point.timestamp)

    async def __aexit__(self, *error: Any) -> None:
        await self.session.run_sync(lambda _: self.steps.__exit__(*error))
