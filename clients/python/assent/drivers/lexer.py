"""Finds the code of a statement, without the strings and the comments that could pass for code."""

import re
from string.templatelib import Template
from typing import Any

from .. import rules

# Each of these opens a quotation or a comment in PostgreSQL.
OPENING = re.compile(r"""--|/\*|['"]|(?<![\w$\x80-\U0010ffff])(?:[eE]'|\$(?!\d)[\w\x80-\U0010ffff]*\$)""", re.A)
# A string continues if another one follows on a later line.
MARKS = {"--": r"[\n\r]", "/*": r"/\*|\*/", "e'": r"\\.|'(?:[ \t]*(?:--[^\n\r]*)?[\n\r])+[ \t]*'|''|'"}
MYSQL_TEXT = re.compile(r"""'(?:[^'\\]++|\\.)*+'|"(?:[^"\\]++|\\.)*+"|(`[^`]*`)|(?:--\s|#)[^\n]*|/\*(?!M?!).*?\*/""",
                        re.S)
HARMLESS = re.compile(r"\s*(?:XA\b|DESC|EXPLAIN(?!\W+ANALY[SZ]E)|COMMIT|;?\s*$)", re.I)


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


def code_of(text: str, connection: Any) -> str:
    """A quoted name stays, with underscores for its special characters."""
    if hasattr(connection, "show_warnings"):
        return MYSQL_TEXT.sub(lambda found: re.sub(r"[^\w`]", "_", found[1] or "") or " ", text)
    has_escapes = "\\'" in text and "off" == (
        connection.get_settings().standard_conforming_strings if hasattr(connection, "get_settings") else
        connection.info.parameter_status("standard_conforming_strings"))
    code, position = [], 0
    while opening := OPENING.search(text, position):
        code.append(text[position:opening.start()])
        position = end_of(text, opening, has_escapes)
        code.append(re.sub(r'[^\w"]', "_", text[opening.start():position]) if opening[0] == '"' else " ")
    return "".join([*code, text[position:]])


def enters(text: str, connection: Any) -> bool:
    """Whether the statement may lock or write, apart from the package's own."""
    if not rules.READING_START.match(text) and not HARMLESS.match(text):
        return not (text.startswith(("BEGIN NOT", "DO ")) and "'assent-block-" in text)
    return bool(rules.LOCKING_WORDS.search(text) and rules.LOCKING_WORDS.search(code_of(text, connection)))


def text_of(query: Any, connection: Any) -> str:
    """A template's values become placeholders. Raises TypeError for an unknown kind of query."""
    if isinstance(query, str):
        return query
    if isinstance(query, (bytes, bytearray)):
        return query.decode(errors="replace")
    if isinstance(query, Template):
        return "".join(each if isinstance(each, str) else text_of(each.value, connection) if each.format_spec == "q"
                       else '"' + re.sub(r"\W", "_", str(each.value)) + '"' if each.format_spec == "i" else "$1"
                       for each in query)
    if hasattr(query, "as_string"):
        return str(query.as_string(connection))
    raise TypeError(f"Assent cannot check a query of the type {type(query).__name__}; pass it as a string")
