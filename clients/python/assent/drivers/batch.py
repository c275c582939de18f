"""Sends several statements to MySQL in one request. The server skips those after the first error."""

import struct
from collections.abc import Iterator, Sequence
from contextlib import closing, suppress
from typing import Any
from weakref import WeakSet

from .. import rules
from . import marks
from ..transport.names import Distance
from .branch import Connection

Row = tuple[Any, ...]
MULTI_STATEMENTS = 1 << 16  # A flag of the handshake.
COM_QUERY, COM_SET_OPTION = 3, 27
OPTION_ON, OPTION_OFF = b"\0\0", b"\1\0"
SWITCH_NEEDS = ("_sock", "_next_seq_id", "_write_bytes", "_read_packet", "_force_close", "_result")

refusing: WeakSet[Connection] = WeakSet()
"""The connections on which the server has taken a batch for one malformed statement."""


def is_among(error: Exception, numbers: list[int]) -> bool:
    return bool(error.args) and error.args[0] in numbers


def needs_switch(connection: Connection) -> bool:
    """The other drivers ask for several statements by default."""
    return marks.driver_of(connection) == "pymysql" and not connection.client_flag & MULTI_STATEMENTS


def is_possible(connection: Connection, distance: Distance) -> bool:
    """The switch costs the server two commands, which only distance makes worthwhile."""
    if needs_switch(connection) and not (distance.is_far and distance.passes_pipelines is not False
                                         and all(hasattr(connection, name) for name in SWITCH_NEEDS)):
        return False
    return not refusing or marks.unwrapped(connection) not in refusing


def through_cursor(connection: Connection, text: str, results: int = 1) -> Iterator[Row]:
    """SQLAlchemy's cursor for asyncio does not say whether another result follows."""
    if hasattr(connection, "field_count"):  # In mysqlclient, a cursor would cost a tenth of a short transaction.
        connection.query(text)
        while True:
            yield from connection.store_result().fetch_row(0) if connection.field_count() else ()
            if connection.next_result():
                return
    with closing(connection.cursor()) as cursor:
        cursor.execute(text)
        while True:
            for row in cursor.fetchall() if cursor.description else []:
                yield tuple(row.values() if isinstance(row, dict) else row)
            results -= 1
            if not (getattr(cursor, "nextset", bool)() or results > 0):
                return


def packet(command: int, payload: bytes) -> bytes:
    return struct.pack("<IB", len(payload) + 1, command) + payload


def through_switch(connection: Connection, text: str, distance: Distance) -> Iterator[Row]:
    """One write of PyMySQL turns several statements on, runs them, and turns them off for the application's SQL."""
    if connection._sock is None or connection._result and (connection._result.has_next
                                                           or connection._result.unbuffered_active):
        list(through_cursor(connection, "DO 0"))  # The driver reads what is left, or reports that it is closed.
    rows: list[Row] = []
    failure, was_on = None, True
    try:
        connection._write_bytes(packet(COM_SET_OPTION, OPTION_ON) + packet(COM_QUERY, text.encode(connection.encoding))
                                + packet(COM_SET_OPTION, OPTION_OFF))
        for command in OPTION_ON, text, OPTION_OFF:
            connection._next_seq_id = 1
            try:
                if command is not text:
                    connection._read_packet()
                while command is text:
                    connection.next_result()
                    rows += connection._result.rows or []
                    if not connection._result.has_next:
                        break
            except connection.Error as error:
                if connection._sock is None or command is OPTION_OFF and was_on:
                    raise
                was_on &= command is not OPTION_ON
                failure = error if command is text else failure
    except BaseException:
        connection._force_close()  # The option may still be on.
        distance.passes_pipelines = bool(distance.passes_pipelines)
        raise
    distance.passes_pipelines = True
    yield from rows
    if failure is not None:
        raise failure


def run(connection: Connection, statements: Sequence[str], distance: Distance) -> Iterator[Row]:
    """Yields the rows of all statements, also of those before an error."""
    if len(statements) > 1 and is_possible(connection, distance):
        text = "; ".join(statements)
        try:
            yield from (through_switch(connection, text, distance) if needs_switch(connection) else
                        through_cursor(connection, text, len(statements)))
            return
        except Exception as error:
            if not is_among(error, rules.BATCH_REFUSALS):
                raise
        with suppress(TypeError):
            refusing.add(marks.unwrapped(connection))
    for statement in statements:
        yield from through_cursor(connection, statement)
