"""Local transactions on a DB-API connection to PostgreSQL, MariaDB, MySQL or SQLite."""

import inspect
import random
import time
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import Any, Callable, Mapping, TypeVar

T = TypeVar("T")

Connection = Any
"""A connection of psycopg 2 or 3, PyMySQL, mysqlclient or sqlite3."""

ATTEMPTS = 10
CONFLICT_SQLSTATES = ("40001", "40P01")  # PostgreSQL's serialization_failure and deadlock_detected.
CONFLICT_NUMBERS = ((1020,), (1213,))  # ER_CHECKREAD and ER_LOCK_DEADLOCK, as the first argument of an error.


@dataclass(frozen=True)
class Dialect:
    """`insert` adds a row unless its key exists. In that case it locks the existing row and counts no row."""

    create: str
    insert: str
    for_update: str = " FOR UPDATE"
    placeholder: str = "%s"


TABLE = ("CREATE TABLE IF NOT EXISTS assent_barrier (id VARCHAR(64) NOT NULL, step VARCHAR(8) NOT NULL, "
         "created BIGINT NOT NULL, result {}, PRIMARY KEY (id, step))")
ROW = "INTO assent_barrier (id, step, created, result) VALUES (?, ?, ?, ?)"

POSTGRESQL = Dialect(TABLE.format("TEXT"), f"INSERT {ROW} ON CONFLICT (id, step) DO UPDATE SET created = 0 WHERE false")
MYSQL = Dialect(TABLE.format("MEDIUMTEXT") + " ENGINE=InnoDB CHARACTER SET utf8mb4 COLLATE utf8mb4_bin",
                f"INSERT IGNORE {ROW}")
SQLITE = Dialect(TABLE.format("TEXT"), f"INSERT OR IGNORE {ROW}", for_update="", placeholder="?")


def dialect_of(connection: Connection) -> Dialect:
    """Recognizes a driver by its attributes, so that a pool's proxy for a connection also works."""
    if not inspect.iscoroutinefunction(getattr(connection, "commit", None)):
        if hasattr(getattr(connection, "info", None), "transaction_status"):
            return POSTGRESQL
        if hasattr(connection, "get_server_info"):
            return MYSQL
        if hasattr(connection, "total_changes"):
            return SQLITE
    raise TypeError(f"connect() returned a {type(connection).__name__}; it must return a blocking connection of "
                    "psycopg 2 or 3, PyMySQL, mysqlclient or sqlite3")


class Session:
    """Runs the helper's own statements, in which ? stands for a parameter."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.dialect = dialect_of(connection)
        # In autocommit mode, psycopg and sqlite3 leave it to the application to begin and end transactions in SQL.
        self._autocommit = getattr(connection, "autocommit", None) is True

    def execute(self, statement: str, *parameters: object) -> int:
        """Returns the number of rows that the statement changed."""
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(statement.replace("?", self.dialect.placeholder), parameters)
            return int(cursor.rowcount)

    def query(self, statement: str, *parameters: object) -> list[tuple[Any, ...]]:
        """Returns tuples, even if the connection is configured to return dictionaries."""
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(statement.replace("?", self.dialect.placeholder), parameters)
            return [tuple(row.values() if isinstance(row, Mapping) else row) for row in cursor.fetchall()]

    def begin(self) -> None:
        if self.dialect is SQLITE:
            if not self.connection.in_transaction:
                self.execute("BEGIN IMMEDIATE")
        elif self.dialect is MYSQL or self._autocommit:
            self.execute("START TRANSACTION")

    def commit(self) -> None:
        if self._autocommit:
            self.execute("COMMIT")
        else:
            self.connection.commit()

    def roll_back(self) -> None:
        """Never fails, because the server also rolls back when it loses the connection."""
        with suppress(Exception):
            if self._autocommit:
                self.execute("ROLLBACK")
            else:
                self.connection.rollback()


def is_conflict(error: BaseException) -> bool:
    sqlstate = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
    return sqlstate in CONFLICT_SQLSTATES or error.args[:1] in CONFLICT_NUMBERS


def in_transaction(connect: Callable[[], Connection], work: Callable[[Session], T]) -> T:
    """Commits the work on a connection of its own. Repeats it after a deadlock or a serialization failure."""
    session = Session(connect())
    with closing(session.connection):
        attempt = 1
        while True:
            try:
                session.begin()
                result = work(session)
                session.commit()
                return result
            except BaseException as error:
                session.roll_back()
                if attempt == ATTEMPTS or not is_conflict(error):
                    raise
            time.sleep(random.uniform(0, 0.001 * 2**attempt))
            attempt += 1
