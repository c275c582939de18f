"""Sees the statements of a block on one connection, and keeps them from ending its transaction."""

import itertools
import re
from contextlib import contextmanager
from functools import partial
from typing import Any, Callable, Iterator, NoReturn
from weakref import ref

from .. import rules
from .lexer import code_of, enters

COMMON = ("SELECT ", "INSERT ", "UPDATE ", "DELETE ")
MAY_CONTROL = re.compile(r"\b(?:COMMIT|END|ABORT|ROLLBACK|PREPARE|SAVEPOINT|RELEASE)\b", re.I)
ENDS = re.compile(r"(?:^|;)\s*(COMMIT|END|ABORT|PREPARE\s+TRANSACTION|ROLLBACK(?!(?:\s+\w+)?\s+TO\b))\b", re.I)
FUNCTION_BODY = re.compile(r"\bBEGIN\s+ATOMIC\b(?:\s+END\b|.*?(?:;\s*END\b|\Z))", re.I | re.S)
RELEASE = re.compile(r'\s*RELEASE\s+(SAVEPOINT\s+)?["`]?([^\s"`]+)', re.I)
SET_TRANSACTION = re.compile(r"\s*SET\s+(?:SESSION\s+|LOCAL\s+)?TRANSACTION[^;]*;?\s*", re.I)

tick = itertools.count(1).__next__
"""Returns the next number of a logical clock, which orders the statements and the operations of all blocks."""
guards: dict[int, ref[Guard]] = {}
"""The guards of the connections that are in a block, by the connection's id()."""


def restore(attributes: dict[str, Any], new: dict[str, object], old: dict[str, object] | None) -> None:
    for name in new:
        attributes.pop(name, None)
    if old:
        attributes.update(old)


class Guard:
    """This class is for PostgreSQL, whose server would carry out an early end. Its times come from tick()."""

    before: Callable[[str, object], None] | None = None  # It gets each statement and its parameters.
    # It runs the block's first statement, by calling its argument with the SQL that must precede it.
    around_first: Callable[[Callable[[str], Any]], Any] | None = None
    on_write: Callable[[], None] | None = None  # It precedes each statement that locks or writes, and can refuse it.
    on_undo: Callable[[int], None] | None = None  # It gets the time of a savepoint to which the block rolls back.
    violation: Exception | None = None
    mark = 0  # The number that identifies the session to the participant, if it has one.
    first_used = entered = last_written = 0
    saw_write = False  # If so, the server need not be asked whether the block has written.
    is_bracketed = False  # Whether the block runs inside the package's savepoint.
    is_paused = False  # Whether the package is running a statement of its own.
    forbids_end = True

    def __init__(self, database: str) -> None:
        self.database = database
        self.savepoints: list[tuple[str, int, int]] = []  # Each has its name, its time, and `last_written`.
        self.changes: list[Callable[[], object]] = []  # Each function undoes one change.

    def fail(self, error: Exception, *_: object) -> NoReturn:
        self.violation = self.violation or error
        raise error

    def refuse(self, action: str, /, *_: object, **__: object) -> NoReturn:
        self.fail(RuntimeError(f"{self.database}: {action} is not allowed inside an atomic block; "
                               "leave the block to commit, or raise an exception to roll back"))

    def see(self, text: str, connection: Any, parameters: object = None) -> None:
        """Precedes each statement."""
        if (not text.startswith(COMMON) or ";" in text) and MAY_CONTROL.search(text):
            self.control(FUNCTION_BODY.sub("", code_of(text, connection)))
        if self.before is not None:
            self.before(text, parameters)
        is_query = text.startswith("SELECT ") and ";" not in text
        may_enter = not is_query or not self.entered and ("for" in (lower := text.lower()) or "lock" in lower)
        if may_enter and (text.startswith(COMMON[1:]) or enters(text, connection)):
            self.entered = self.entered or tick()
            if self.on_write is not None:
                self.on_write()
            if not is_query:
                self.last_written = tick()
                self.saw_write = self.saw_write or rules.WRITING_STATEMENT.match(text) is not None
        self.first_used = self.first_used or tick()

    def control(self, code: str) -> None:
        if self.forbids_end and (found := ENDS.search(code)):
            self.refuse(found[1].upper())
        for statement in code.lower().split(";"):
            names = [name for name, *_ in self.savepoints]
            if found := rules.SET_SAVEPOINT.search(statement):
                self.savepoints.append((found.groups()[-1], tick(), self.last_written))
            elif found := rules.UNDO_SAVEPOINT.search(statement) or RELEASE.match(statement):
                place = max((n for n, name in enumerate(names) if name == found.groups()[-1]), default=None)
                if found.re is RELEASE:
                    self.savepoints = self.savepoints[:place]
                elif place is None:
                    self.undo(0, self.last_written)
                else:
                    del self.savepoints[place + 1:]
                    self.undo(*self.savepoints[place][1:])

    def undo(self, since: int, last_written: int) -> None:
        """The time 0 stands for a savepoint that the guard has not seen."""
        self.last_written = last_written
        if self.on_undo is not None:
            self.on_undo(since)

    def observe(self) -> None:
        """Follows each statement of a blocking cursor."""

    @contextmanager
    def paused(self) -> Iterator[None]:
        was_paused, self.is_paused = self.is_paused, True
        try:
            yield
        finally:
            self.is_paused = was_paused

    def replace(self, connection: object, new: dict[str, object]) -> None:
        """Sets attributes until the block ends, unless the connection has no dictionary."""
        if (attributes := getattr(connection, "__dict__", None)) is not None:
            old = None if attributes.keys().isdisjoint(new) else {
                name: attributes[name] for name in new if name in attributes}
            self.changes.append(partial(restore, attributes, new, old))
            attributes.update(new)

    def refusals(self, *methods: str) -> dict[str, object]:
        return {name: partial(self.refuse, f"{name}()") for name in methods}

    def attach(self, connection: object, methods: dict[str, object]) -> None:
        """Takes the statements of a driver's connection until the block ends, and replaces these methods."""
        self.changes.append(partial(guards.pop, id(connection), None))
        guards[id(connection)] = ref(self)
        self.replace(connection, methods)

    def release(self) -> None:
        self.before = self.around_first = self.on_write = self.on_undo = None
        while self.changes:
            self.changes.pop()()

    def finish(self) -> None:
        """Releases the connection. Raises the first refusal, because the block may have swallowed it."""
        self.release()
        if self.violation:
            raise self.violation
