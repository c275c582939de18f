"""The snapshots that are open in the current thread or task, so that a framework can refuse reads that miss them."""

import re
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Callable, Iterator, Mapping

from ..drivers.branch import Connection

Readers = dict[str, list[Connection]]
"""The connections that are at a point, by participant name."""

READ = re.compile(r"(?:[\s(]|--.*\n|/\*(?:[^*]|\*(?!/))*\*/)*(?:SELECT|WITH|TABLE|VALUES)\b", re.I)
# Frameworks ask such questions when they connect.
ABOUT_SERVER = re.compile(r"\s*SELECT\s+(?:VERSION\(\)|@@|[\w\s,]+\bFROM\s+(?:pg_type\b|information_schema\.))", re.I)

scopes: ContextVar[tuple[Readers, ...]] = ContextVar("assent_points", default=())
server_checks: dict[str, str] = {}
"""For each participant, the query of its latest point that returns a row only in the participant's server."""
observers: list[Callable[[Connection], None]] = []
"""These functions get each connection whose snapshot has begun."""


@contextmanager
def at_point(point: Mapping[str, Any], readers: Mapping[str, list[Connection]]) -> Iterator[None]:
    """A task that the block starts inherits the scope, so the scope is emptied at the end instead of removed."""
    scope = dict(readers)
    server_checks.update({database: point["databases"][database]["check"] for database in scope})
    scopes.set((*filter(None, scopes.get()), scope))
    try:
        for observer in observers:
            for connections in scope.values():
                for connection in connections:
                    observer(connection)
        yield
    finally:
        scope.clear()


def open_points() -> Readers:
    found: Readers = {}
    for scope in scopes.get():
        for database, connections in list(scope.items()):
            found[database] = found.get(database, []) + connections
    return found


def is_read(statement: object) -> bool:
    """A statement that is not plain text counts as one."""
    return not isinstance(statement, str) or bool(READ.match(statement) and not ABOUT_SERVER.match(statement))


def outside_snapshot(database: str, reader: str, advice: str) -> RuntimeError:
    return RuntimeError(f"{reader} cannot read {database} inside a snapshot, because its connection is not at the "
                        f"snapshot's point; {advice}")
