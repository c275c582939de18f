"""Ends PostgreSQL's local settings with the inner block that has made them.

Without Assent, each inner block of an alias is a transaction of its own. With it, they share one. The earlier values
return only before the alias is used again, so that deferred triggers still see the settings of the last block.
"""

import re
from contextlib import closing
from typing import Any, Callable, Iterator, Mapping, Sequence

from ..drivers.branch import Connection
from ..drivers.guard import Guard
from ..drivers.lexer import OPENING, end_of

PLACEHOLDER = re.compile(r"%(?:%|(?:\((\w+)\))?[sbt])")
CHANGE = re.compile(r"(?:^|;|\b(?:begin|then|else|loop)\b)\s*(?:re)?set\s+(?:(local)\s+|session\s+(?!authorization))?"
                    r"(time\s+zone|session\s+authorization|xml\s+option|[\w.$]+)|\bset_config\s*\(")
BEFORE_CODE = re.compile(r"\bdo\s*(?:language\s+\w+\s*)?$")
CONSTANT = re.compile(r"\s*'?([\w.$]+)'?\s*(?:::\s*\w+\s*)?")
SYNONYMS = {"time zone": "timezone", "session authorization": "session_authorization", "xml option": "xmloption",
            "schema": "search_path", "names": "client_encoding"}
BOOLEANS = {**dict.fromkeys(("true", "t", "on", "yes", "1"), True),
            **dict.fromkeys(("false", "f", "off", "no", "0"), False)}
RESTORE = "SELECT pg_catalog.set_config(%s, %s, true) WHERE pg_catalog.current_setting(%s, true) IS DISTINCT FROM %s"


def with_values(statements: str, parameters: object) -> str:
    """Inserts the parameters that can be a setting's name or a boolean."""
    values = iter(parameters if isinstance(parameters, Sequence) else ())

    def value_of(found: re.Match[str]) -> str:
        if found[0] == "%%":
            return "%"
        value = parameters.get(found[1]) if isinstance(parameters, Mapping) else next(values, None)
        return f"'{value}'" if isinstance(value, (str, bool)) and re.fullmatch(r"[\w.$]+", str(value)) else "?"

    return PLACEHOLDER.sub(value_of, statements)


def code_of(statements: str) -> str:
    """Removes comments, and the quotations that cannot be a setting's name. The body of DO counts as code."""
    code, position = "", 0
    while opening := OPENING.search(statements, position):
        code += statements[position:opening.start()]
        mark, position = opening[0], end_of(statements, opening)
        text = statements[opening.end():position - len(mark.lstrip("e"))]
        if mark in ("--", "/*"):
            code += " "
        elif mark[0] == "$" and BEFORE_CODE.search(code):
            code += f";{code_of(text)};"
        elif re.fullmatch(r"[\w.$]+", text):
            code += text if mark == '"' else f"'{text}'"
        else:
            code += "?"
    return code + statements[position:]


def arguments_at(code: str, position: int) -> list[str]:
    arguments, depth = [""], 0
    for character in code[position:]:
        depth += (character in "([") - (character in ")]")
        if depth < 0:
            break
        if character == "," and depth == 0:
            arguments.append("")
        else:
            arguments[-1] += character
    return arguments


def changes_in(code: str) -> Iterator[tuple[str | None, bool]]:
    """Yields the name of each setting that the code changes, or None if it is unknown, and whether that is local."""
    for found in CHANGE.finditer(code):
        if found[2]:
            name = " ".join(found[2].split())
            yield SYNONYMS.get(name, name), bool(found[1])
            continue
        arguments = arguments_at(code, found.end())
        constant, flag = CONSTANT.fullmatch(arguments[0]), CONSTANT.fullmatch(arguments[-1])
        is_local = BOOLEANS.get(flag[1]) if flag else None
        yield constant[1] if constant and "'" in constant[0] and is_local is not None else None, is_local is not False


class LocalSettings:
    """`blocks` are the alias's open blocks, and `can_restore` tells whether the transaction accepts more work."""

    def __init__(self, guard: Guard, driver: Connection, wrapper: Any, blocks: Sequence[object],
                 can_restore: Callable[[], bool]) -> None:
        self.guard, self.driver, self.wrapper = guard, driver, wrapper
        self.blocks, self.can_restore = blocks, can_restore
        self.earlier: dict[str | None, str | None] = {}  # The key None stands for a setting that is unknown.
        self.block: object = None  # The outermost block of the alias when the settings were made, if there was one.

    def before(self, statements: str, parameters: object) -> None:
        if self.earlier:
            self.restore(statements)
        text = statements.lower()
        if "local" in text or "set_config" in text or self.earlier and "set" in text:
            self.note(code_of(with_values(statements, parameters).lower() if parameters else text))

    def note(self, code: str) -> None:
        lasting = set()  # The same string has changed these for the session, so their earlier value cannot be read.
        for name, is_local in changes_in(code):
            if is_local:
                self.keep(None if name in lasting else name)
            elif name is None and self.earlier:
                self.keep(None)
            else:
                lasting.add(name)
                for each in self.earlier.keys() - {None, "role"} if name == "all" else {name}:
                    self.earlier.pop(each, None)

    def keep(self, name: str | None) -> None:
        if name in self.earlier or not self.can_restore():
            return
        self.earlier[name] = name and self.show(name)
        self.block = self.blocks[0] if self.blocks else None

    def run(self, statement: str, *parameters: object) -> Any:
        with self.guard.paused(), closing(self.driver.cursor()) as cursor:
            cursor.execute(statement, parameters or None)
            return cursor.description and cursor.fetchone()

    def show(self, name: str) -> str | None:
        """A query would begin the transaction's snapshot. SHOW does not, but it fails if the setting does not exist."""
        value = None
        self.run("SAVEPOINT assent_setting")
        try:
            value, = self.run(f'SHOW "{name}"')
        except self.wrapper.Database.ProgrammingError:
            self.run("ROLLBACK TO assent_setting")
        self.run("RELEASE assent_setting")
        return value

    def restore(self, statements: str) -> None:
        """Django ends the block itself with RELEASE or ROLLBACK."""
        if (self.blocks and self.blocks[0] is self.block or not self.can_restore()
                or statements.startswith(("RELEASE", "ROLLBACK"))):
            return
        if None in self.earlier:
            self.guard.fail(RuntimeError(
                f"{self.guard.database}: Assent cannot restore a local setting of an earlier inner block, so it would "
                "apply to this statement; give set_config() its name and is_local as constants or parameters, and "
                "change a setting only once in each call of execute()"))
        while self.earlier:
            name, value = self.earlier.popitem()
            self.run(RESTORE, name, value, name, value)
