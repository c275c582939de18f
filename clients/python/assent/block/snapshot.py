"""Reads several databases and the keys at one instant."""

from contextlib import ExitStack, closing, contextmanager, suppress
from functools import partial
from typing import Any, Callable, Iterable, Iterator, Mapping

from .core import check_blocking
from ..drivers.branch import (NO_RECONNECTION, Connection, already_in_transaction, driver_connection, is_psycopg,
                      steady_connection)
from ..errors import Error, Refused
from ..drivers.guard import Guard
from .points import at_point
from ..drivers.psycopg import check_idle
from ..transport.http import Transport, attempts, with_query
from ..values import Data, Entry, Json
from .base import BaseClient

# The second statement succeeds only in the transaction that has run the first.
MARK, VERIFY = "SAVEPOINT assent_snapshot", "ROLLBACK TO assent_snapshot"
IN_TRANSACTION = (1568,)  # How the arguments of this error of MariaDB and MySQL begin.


class Snapshot:
    """Reads keys at the instant that the block's connections show."""

    def __init__(self, client: BaseClient, timestamp: int) -> None:
        self._client, self.timestamp = client, timestamp

    def get(self, key: Data) -> Entry | None:
        return self._client.get(key, timestamp=self.timestamp or None)

    def scan(self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None,
             descending: bool = False) -> Iterator[Entry]:
        return self._client.scan(prefix, start=start, end=end, descending=descending, timestamp=self.timestamp or None)


def begin_point(transport: Transport, databases: Iterable[str], limit: float | None) -> Json:
    if not (names := ",".join(databases)):
        raise TypeError("snapshot() needs at least one connection")
    limit_text = None if limit is None else f"{round(limit * 1000)}ms"
    return transport.call("POST", with_query("/v1/points", databases=names, limit=limit_text))


def end_point(transport: Transport, point: Json) -> Error | None:
    """Returns the error if the point is not known to be valid."""
    try:
        valid = transport.call("DELETE", "/v1/points/" + point["point"]).get("valid") is True
    except Error as error:
        return error
    return None if valid else Refused({"reason": "HTTP", "message": "the response is not a gateway's"})


def wrong_server(database: str) -> Refused:
    return Refused({"reason": "WRONG_SERVER",
                    "message": f"the connection for {database} leads to a replica, or to another database than the "
                               "one that its participant uses"})


def ended_early(database: str) -> Refused:
    return Refused({"reason": "TRANSACTION_ENDED",
                    "message": f"the snapshot in {database} ended inside the block, so discard what the block read"})


def statements_for(database: str, point: Json, is_postgresql: bool) -> list[str]:
    """A driver for PostgreSQL sends BEGIN itself."""
    first, *rest = point["databases"][database]["begin"]
    if first.startswith("BEGIN") != is_postgresql:
        raise wrong_server(database)
    return [first.replace("BEGIN", "SET TRANSACTION"), *rest]


class Reader:
    open = False  # Whether the package has begun a transaction.

    def __init__(self, database: str, given: Connection, cleanup: ExitStack) -> None:
        check_blocking(database, given)
        self.database, self.given, self.connection = database, given, driver_connection(given)
        self.is_postgresql = is_psycopg(self.connection)
        if self.is_postgresql:
            check_idle(database, self.connection)
            cleanup.callback(self.restore, self.connection.autocommit)
            self.connection.autocommit = False
        cleanup.callback(self.roll_back)
        if (steady := steady_connection(given)) is not None:
            cleanup.callback((guard := Guard(database)).release)
            guard.replace(steady, NO_RECONNECTION)

    def has_rows(self, statement: str) -> bool:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(statement, **{"prepare": False} if hasattr(self.connection, "prepare_threshold") else {})
            return bool(cursor.description and cursor.fetchall())

    def capture(self, point: Json) -> None:
        for statement in statements_for(self.database, point, self.is_postgresql):
            self.open = True
            try:
                self.has_rows(statement)
            except Exception as error:
                if error.args[:1] != IN_TRANSACTION:
                    raise
                self.open = False
                raise already_in_transaction(self.database) from error

    def verify(self) -> None:
        try:
            self.connection = driver_connection(self.given)  # A pool may have reconnected.
            self.has_rows(VERIFY)
        except Exception as error:
            raise ended_early(self.database) from error

    def roll_back(self) -> None:
        with suppress(Exception):  # A lost connection has ended the transaction.
            if self.open:
                self.connection.rollback()

    def restore(self, autocommit: bool) -> None:
        with suppress(Exception):
            self.connection.autocommit = autocommit


@contextmanager
def read_at_point(client: BaseClient, connections: Mapping[str, Connection], limit: float | None,
                  reader_of: Callable[[str, Connection, ExitStack], Reader] = Reader,
                  wait: Callable[[Callable[[], Any]], Any] = lambda call: call()) -> Iterator[Snapshot]:
    """Implements Client.snapshot(). `wait` makes the calls that wait for the gateway or for the next attempt."""
    transport = client._transport
    left = attempts(transport.timeout)
    while wait(lambda: next(left, None)):
        with ExitStack() as cleanup:
            readers = [reader_of(database, connection, cleanup) for database, connection in connections.items()]
            point = wait(partial(begin_point, transport, connections, limit))
            try:
                for reader in readers:
                    reader.capture(point)
            finally:
                error = wait(partial(end_point, transport, point))
            if error is not None:
                last = error
                continue
            for reader in readers:
                if not reader.has_rows(point["databases"][reader.database]["check"]):
                    raise wrong_server(reader.database)
                reader.has_rows(MARK)
            with at_point(point, {reader.database: [reader.given, reader.connection] for reader in readers}):
                yield Snapshot(client, int(point["timestamp"]))
            for reader in readers:
                reader.verify()
            return
    raise last
