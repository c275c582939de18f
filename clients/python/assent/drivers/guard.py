"""Keeps a block from ending its transaction, as far as a driver lets the package see the block's calls."""

import re
from functools import lru_cache, partial
from inspect import iscoroutine
from typing import Any, Awaitable, Callable, NoReturn
from weakref import ref

from .. import rules

COMMON = ("SELECT ", "INSERT ", "UPDATE ", "DELETE ", "SAVEPOINT ", "RELEASE ")
SIMPLE = re.compile(r"\s*(?:SELECT|INSERT|UPDATE|DELETE|WITH)\b[^;]*(?:;\s*)?", re.I)
MAY_END = re.compile(r"\b(?:COMMIT|END|ABORT|ROLLBACK|PREPARE)\b", re.I)
ENDS = re.compile(r"(?:^|;)\s*(COMMIT|END|ABORT|PREPARE\s+TRANSACTION|ROLLBACK(?!(?:\s+\w+)?\s+TO\b))\b", re.I)
FUNCTION_BODY = re.compile(r"\bBEGIN\s+ATOMIC\b(?:\s+END\b|.*?(?:;\s*END\b|\Z))", re.I | re.S)
# Each of these opens a quotation or a comment in PostgreSQL.
OPENING = re.compile(r"""--|/\*|['"]|(?<![\w$\x80-\U0010ffff])(?:[eE]'|\$(?!\d)[\w\x80-\U0010ffff]*\$)""", re.A)
# A string continues if another one follows on a later line.
MARKS = {"--": r"[\n\r]", "/*": r"/\*|\*/", "e'": r"\\.|'(?:[ \t]*(?:--[^\n\r]*)?[\n\r])+[ \t]*'|''|'"}
# These methods of a cursor take a statement as their first argument, which has the given name.
STATEMENT_ARGUMENTS = {"execute": "query", "executemany": "query", "stream": "query", "copy": "statement",
                       "copy_expert": "sql"}

guards: dict[int, ref[Guard]] = {}
"""The guards of the connections whose statements are screened, by the connection's id()."""


def end_of(statement: str, opening: re.Match[str], has_escapes: bool = False) -> int:
    """Returns the position after the quotation or comment."""
    depth, kind = 1, "e'" if has_escapes and opening[0] == "'" else opening[0].lower()
    marks = re.compile(MARKS.get(kind, re.escape(opening[0])), re.S)
    for mark in marks.finditer(statement, opening.end()):
        if mark[0] == "/*":
            depth += 1
        elif (kind != "e'" or mark[0] == "'") and (depth := depth - 1) == 0:
            return mark.end()
    return len(statement)


def transaction_end_in(statements: str, connection: Any) -> str | None:
    """Returns the first command that would end a PostgreSQL transaction."""
    if statements.startswith(COMMON) and ";" not in statements or not MAY_END.search(statements):
        return None
    has_escapes = "\\'" in statements and connection.info.parameter_status("standard_conforming_strings") == "off"
    code, position = [], 0
    while opening := OPENING.search(statements, position):
        code.append(statements[position:opening.start()])
        position = end_of(statements, opening, has_escapes)
    found = ENDS.search(FUNCTION_BODY.sub("", " ".join([*code, statements[position:]])))
    return found[1].upper() if found else None


def is_simple(query: object) -> bool:
    """Whether the query is one ordinary statement, which can share a request with others."""
    return type(query) is str and SIMPLE.fullmatch(query) is not None


def text_of(query: Any, cursor: Any) -> str:
    text = query.as_string(cursor) if hasattr(query, "as_string") else query
    return text.decode(errors="replace") if isinstance(text, bytes) else str(text)


@lru_cache(maxsize=64)
def screened(base: Any) -> type:
    """Returns a subclass of a cursor class of psycopg. Outside a block, it behaves like its base."""

    def checked(name: str, keyword: str) -> Any:
        def method(self: Any, *arguments: Any, **options: Any) -> Any:
            reference = guards.get(id(self.connection))
            if reference is None or (guard := reference()) is None:
                return getattr(base, name)(self, *arguments, **options)
            query = arguments[0] if arguments else options.get(keyword, "")
            guard.check(query if type(query) is str else text_of(query, self), self.connection)
            if guard.before is not None:
                parameters = arguments[1] if arguments[1:] else options.get("params", options.get("vars"))
                guard.before(query if type(query) is str else text_of(query, self), parameters)
            call = partial(getattr(base, name), self, **options)
            around, guard.around_first = guard.around_first, None
            try:
                if around and name == "execute" and arguments and is_simple(query) and not getattr(self, "name", None):
                    result = around(lambda prefix: call(prefix + query, *arguments[1:]))
                else:
                    if around:
                        around(lambda prefix: prefix and base(self.connection).execute(prefix))
                    result = call(*arguments)
            finally:
                guard.observe()
            if guard.saw_write or name not in ("execute", "executemany"):
                return result
            return guard.note_later(self, result) if iscoroutine(result) else guard.note(self, result)

        return method

    def callproc(self: Any, procname: Any, *parameters: Any, **options: Any) -> Any:
        """In psycopg 2, it does not call execute(). A function cannot end the transaction."""
        reference = guards.get(id(self.connection))
        if reference is not None and (guard := reference()) is not None and guard.before is not None:
            guard.before(f"SELECT {procname}(%s, %s, %s)", parameters[0] if parameters else options.get("vars"))
        return base.callproc(self, procname, *parameters, **options)

    methods = {name: checked(name, keyword) for name, keyword in STATEMENT_ARGUMENTS.items() if hasattr(base, name)}
    if hasattr(base, "copy_expert"):
        methods["callproc"] = callproc
    return type(base.__name__, (base,), {**methods, "assent_screened": True})


def screen_cursors(connection: Any) -> None:
    """Lets a guard check the statements of the cursors that a connection of psycopg creates from now on."""
    base = connection.cursor_factory or type(connection.cursor())
    if isinstance(base, type) and not hasattr(base, "assent_screened"):
        connection.cursor_factory = screened(base)


def restore(attributes: dict[str, Any], new: dict[str, object], old: dict[str, object] | None) -> None:
    for name in new:
        attributes.pop(name, None)
    if old:
        attributes.update(old)


class Guard:
    before: Callable[[str, object], None] | None = None  # It gets each checked statement and its parameters.
    # It runs the block's first statement, by calling its argument with the SQL that must precede it.
    around_first: Callable[[Callable[[str], Any]], Any] | None = None
    saw_write = False  # If so, the server need not be asked whether the block has written.

    def __init__(self, database: str) -> None:
        self.database = database
        self.violation: Exception | None = None
        self.changes: list[Callable[[], object]] = []  # Each function undoes one change.

    def refuse(self, action: str, /, *_: object, **__: object) -> NoReturn:
        error = RuntimeError(f"{self.database}: {action} is not allowed inside an atomic block; "
                             "leave the block to commit, or raise an exception to roll back")
        self.violation = self.violation or error
        raise error

    def check(self, statements: str, connection: Any) -> None:
        """A screened cursor calls this before it executes."""
        if command := transaction_end_in(statements, connection):
            self.refuse(command)

    def observe(self) -> None:
        """A screened cursor calls this after it has executed."""

    def note(self, cursor: Any, result: object) -> object:
        self.saw_write = self.saw_write or bool(rules.CHANGED_ROWS.match(cursor.statusmessage or ""))
        return result

    async def note_later(self, cursor: Any, result: Awaitable[object]) -> object:
        return self.note(cursor, await result)

    def replace(self, connection: object, **new: object) -> bool:
        """Sets attributes until the block ends. Returns false if that is not possible, as in psycopg 2."""
        return self.replace_all(connection, new)

    def replace_all(self, connection: object, new: dict[str, object]) -> bool:
        attributes = getattr(connection, "__dict__", None)
        if attributes is None:
            return False
        old = None if attributes.keys().isdisjoint(new) else {
            name: attributes[name] for name in new if name in attributes}
        self.changes.append(partial(restore, attributes, new, old))
        attributes.update(new)
        return True

    def forbid(self, connection: object, *methods: str) -> bool:
        return self.replace(connection, **{name: partial(self.refuse, f"{name}()") for name in methods})

    def screen(self, connection: Any) -> None:
        """Checks the statements of a connection of psycopg until the block ends."""
        if not hasattr(connection.cursor_factory, "assent_screened"):
            self.changes.append(partial(setattr, connection, "cursor_factory", connection.cursor_factory))
            screen_cursors(connection)
        self.changes.append(partial(guards.pop, id(connection), None))
        guards[id(connection)] = ref(self)

    def release(self) -> None:
        while self.changes:
            self.changes.pop()()

    def finish(self) -> None:
        """Releases the connection. Raises the first refusal, because the block may have swallowed it."""
        self.release()
        if self.violation:
            raise self.violation
