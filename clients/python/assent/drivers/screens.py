"""Wraps the drivers' public methods that send a statement, so that a guard also sees the older cursors of a connection.

Outside a block, a wrapper only calls its method.
"""

import asyncio
import inspect
import re
import sys
from contextlib import contextmanager, suppress
from functools import cache, partial, wraps
from importlib import import_module
from operator import attrgetter
from typing import Any, Callable, Iterator
from weakref import WeakKeyDictionary

from .guard import SET_TRANSACTION, Guard, guards, tick
from .lexer import text_of

Method = Callable[..., Any]
SIMPLE = re.compile(r"\s*(?:SELECT|INSERT|UPDATE|DELETE|WITH)\b[^;]*(?:;\s*)?", re.I)  # It can share a request.
SAVEPOINT, RELEASE, UNDO = "SAVEPOINT assent_block", "RELEASE assent_block", "ROLLBACK TO assent_block"
DEADLOCK = (1213,)
KEYWORDS = "query", "statement", "sql", "command", "procname"  # The names of the methods' first argument.
CURSOR_METHODS = "execute", "executemany", "stream", "copy", "copy_expert", "copy_from", "callproc"
ASYNCPG_METHODS = "execute", "executemany", "fetch", "fetchval", "fetchrow", "fetchmany", "cursor"
COPY_METHODS = "copy_from", "copy_to_table", "copy_records_to_table"

sentries: WeakKeyDictionary[Any, Callable[[Any, Any], None]] = WeakKeyDictionary()
"""A framework's function gets its connection and each query outside a transaction. It can refuse it, or begin one."""
checks: list[Callable[[Any, Any], None]] = []
"""These functions get every connection and query first, and can refuse the query."""
withheld: dict[int, list[str]] = {}
"""The connections of asyncpg whose execute() only adds its statement to the list, by their id()."""


def guard_of(connection: object) -> Any:
    return (reference := guards.get(id(connection))) and reference()


def guard_for(connection: Any, query: object, parameters: object = None) -> Any:
    """Shows the query to the connection's guard, and returns that guard or None."""
    for check in checks:
        check(connection, query)
    if (guard := guard_of(connection)) is None and sentries and (sentry := sentries.get(connection)):
        sentry(connection, query)
        guard = guard_of(connection)
    if guard is None or guard.is_paused:
        return None
    try:
        text = text_of(query, connection)
    except TypeError as error:
        guard.fail(error)
    guard.see(text, connection, parameters)
    return guard


def for_postgresql(connection_of: Callable[[Any], Any], name: str, original: Method) -> Method:
    def method(self: Any, *arguments: Any, **options: Any) -> Any:
        connection = connection_of(self)
        query = arguments[0] if arguments else next((options[each] for each in KEYWORDS if each in options), "")
        if id(connection) in withheld:
            withheld[id(connection)].append(query)
            return asyncio.sleep(0)
        text = (self.get_query() if hasattr(self, "get_query") else "COPY" if name in COPY_METHODS else
                f"SELECT {query}(%s, %s, %s)" if name == "callproc" else query)
        guard = guard_for(connection, text, *arguments[1:2] or [options.get("params", options.get("vars"))])
        if guard is None:
            return original(self, *arguments, **options)
        is_text = name == "execute" and arguments and type(query) is str and not getattr(self, "name", None)
        around, guard.around_first = guard.around_first, None
        try:
            if around and is_text and SIMPLE.fullmatch(query):
                return around(lambda prefix: original(self, prefix + query, *arguments[1:], **options))
            if around:
                with guard.paused():
                    around(lambda prefix: prefix and connection.cursor().execute(prefix))
            if guard.is_bracketed and is_text and not guard.savepoints and SET_TRANSACTION.fullmatch(query):
                arguments = f"{RELEASE}; {query}\n; {SAVEPOINT}", *arguments[1:]  # It fails inside a savepoint.
            return original(self, *arguments, **options)
        finally:
            guard.observe()

    return inspect.markcoroutinefunction(method) if inspect.iscoroutinefunction(original) else method


def for_mysql(name: str, original: Method) -> Method:
    """After query(), mysqlclient's cursors read the rows, or the error, with store_result()."""
    def method(connection: Any, *arguments: Any, **options: Any) -> Any:
        guard = guard_of(connection) if name != "query" else guard_for(connection, [*arguments, *options.values()][0])
        try:
            result = original(connection, *arguments, **options)
        except Exception as error:
            if guard:
                with suppress(Exception):
                    guard.note_error(connection.show_warnings() if error.args[:1] == DEADLOCK else ())
            raise
        if guard and guard.exclusive_read:
            guard.note_rows(result if name == "query" else connection.affected_rows())
        return result

    async def coroutine(connection: Any, sql: Any, *arguments: Any, **options: Any) -> Any:
        guard = guard_for(connection, sql)
        try:
            rows = await original(connection, sql, *arguments, **options)
        except Exception as error:
            if guard:
                with suppress(Exception):
                    guard.note_error(await connection.show_warnings() if error.args[:1] == DEADLOCK else ())
            raise
        if guard and guard.exclusive_read:
            guard.note_rows(rows)
        return rows

    return coroutine if inspect.iscoroutinefunction(original) else method


def wrap(kind: type, names: tuple[str, ...], wrapper: Callable[[str, Method], Method]) -> None:
    for name in names:
        if (original := getattr(kind, name, None)) is not None and not hasattr(original, "assent_screened"):
            method: Any = wraps(original)(wrapper(name, original))
            method.assent_screened = True
            setattr(kind, name, method)


@cache
def screen_cursor(kind: type) -> None:
    with suppress(TypeError):  # Psycopg 2 has an immutable class for replication.
        wrap(kind, CURSOR_METHODS, partial(for_postgresql, attrgetter("connection")))


@cache
def psycopg2_class(name: str) -> type:
    """The driver's own classes are immutable."""
    return type(name, (getattr(sys.modules["psycopg2.extensions"], name),), {})


def screen_psycopg2(connection: Any) -> Any:
    if connection.cursor_factory in (None, base := sys.modules["psycopg2.extensions"].cursor):
        connection.cursor_factory = psycopg2_class("cursor")
    for kind in base.__subclasses__():
        screen_cursor(kind)
    return connection


def screen_drivers() -> None:
    for name in "psycopg", "psycopg2", "asyncpg", "pymysql", "MySQLdb", "aiomysql", "asyncmy":
        if hasattr(sys.modules.get(name), "connect"):
            screen_driver(name)


@cache
def screen_driver(name: str | None) -> None:
    module: Any = sys.modules[name] if name else None
    if name == "psycopg":
        for kind in module.Cursor, module.AsyncCursor, module.ServerCursor, module.AsyncServerCursor:
            screen_cursor(kind)
    elif name == "psycopg2":
        connect = module.connect
        module.connect = wraps(connect)(lambda dsn=None, connection_factory=None, *arguments, **named: screen_psycopg2(
            connect(dsn, connection_factory or psycopg2_class("connection"), *arguments, **named)))
    elif name == "asyncpg":
        wrap(module.Connection, (*ASYNCPG_METHODS, *COPY_METHODS, "copy_from_query"),
             partial(for_postgresql, lambda connection: connection))
        wrap(module.prepared_stmt.PreparedStatement, ASYNCPG_METHODS,
             partial(for_postgresql, attrgetter("_connection")))
    elif name is not None:
        home = import_module(f"{name}.connections") if name in ("pymysql", "MySQLdb") else module
        wrap(home.Connection, ("query", "store_result"), for_mysql)


@contextmanager
def withholding(connection: object) -> Iterator[list[str]]:
    try:
        yield withheld.setdefault(id(connection), [])
    finally:
        del withheld[id(connection)]


class Subtransaction:
    """Wraps transaction() of psycopg 3, which sends its savepoints without a cursor."""

    def __init__(self, guard: Guard, connection: Any, *arguments: Any, **options: Any) -> None:
        self.guard, self.own = guard, type(connection).transaction(connection, *arguments, **options)

    def began(self, transaction: Any) -> Any:
        self.transaction, self.savepoint = transaction, (tick(), self.guard.last_written)
        return transaction

    def ended(self, result: Any) -> Any:
        if self.transaction.status.name != "COMMITTED":
            self.guard.undo(*self.savepoint)
        return result

    def __enter__(self) -> Any:
        return self.began(self.own.__enter__())

    def __exit__(self, *error: object) -> Any:
        return self.ended(self.own.__exit__(*error))

    async def __aenter__(self) -> Any:
        return self.began(await self.own.__aenter__())

    async def __aexit__(self, *error: object) -> Any:
        return self.ended(await self.own.__aexit__(*error))
