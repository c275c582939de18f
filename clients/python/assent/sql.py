"""SQL parameters and rows, and their form in JSON."""

import json
import math
import re
from datetime import date, datetime, time, timezone
from decimal import Decimal
from typing import Any, Callable, Iterator
from uuid import UUID

Scalar = str | bytes | int | float | Decimal | date | time | UUID | None
SqlValue = Scalar | list[Any] | tuple[Any, ...] | dict[str, Any]
"""A parameter or a column's value. A dict is JSON, and a list or a tuple is a PostgreSQL array."""

ARRAY_TOKEN = re.compile(r'"((?:[^"\\]|\\.)*)"|([{}]|[^{},]+)', re.DOTALL)


def json_text(value: object) -> str:
    """Does what json.dumps() does, and also writes a Decimal, with all its digits."""
    if isinstance(value, Decimal) and value.is_finite():
        return str(value)
    if isinstance(value, dict):
        return "{" + ", ".join(f"{json_text(str(key))}: {json_text(item)}" for key, item in value.items()) + "}"
    if isinstance(value, (list, tuple)):
        return "[" + ", ".join(map(json_text, value)) + "]"
    return json.dumps(value, ensure_ascii=False, allow_nan=False)


def sql_parameter(value: SqlValue) -> object:
    if isinstance(value, bool):
        return value
    if isinstance(value, float) and not math.isfinite(value):
        raise ValueError(f"cannot send {value} as a number")
    if isinstance(value, (int, float, Decimal)):
        return {"number": repr(float(value)) if isinstance(value, float) else f"{Decimal(value):f}"}
    if isinstance(value, datetime) and value.utcoffset() is not None:
        return {"timestamp": value.astimezone(timezone.utc).replace(tzinfo=None).isoformat() + "Z"}
    if isinstance(value, (date, time, UUID)):
        return str(value)
    if isinstance(value, (list, tuple)):
        return [sql_parameter(element) for element in value]
    if isinstance(value, dict):
        return json_text(value)
    return value


def number_of(text: str) -> int | Decimal:
    return int(text) if text.lstrip("-").isdigit() else Decimal(text)


READERS: dict[str, Callable[[str], Any]] = {
    "boolean": lambda text: text == "t",
    "date": date.fromisoformat,
    "time": time.fromisoformat,
    "timestamp": datetime.fromisoformat,
    "timestamptz": datetime.fromisoformat,
    "uuid": UUID,
    "json": lambda text: json.loads(text, parse_float=Decimal),
    "number": number_of,
    "bytes": lambda text: bytes.fromhex(text.removeprefix("\\x")),
}


def elements_of(tokens: Iterator[re.Match[str]], type: str) -> list[Any]:
    """Reads the tokens of an array up to its closing brace."""
    elements: list[Any] = []
    for token in tokens:
        quoted, bare = token.groups()
        if bare == "}":
            break
        if bare == "{":
            elements.append(elements_of(tokens, type))
        elif bare == "NULL":
            elements.append(None)
        else:
            elements.append(read(bare or re.sub(r"\\(.)", r"\1", quoted, flags=re.DOTALL), type))
    return elements


def read(text: str, type: str) -> Any:
    """A value that Python cannot represent, such as the date "infinity", stays text."""
    if type.endswith("[]"):
        return elements_of(ARRAY_TOKEN.finditer(text, text.index("{") + 1), type[:-2])
    try:
        return READERS.get(type, str)(text)
    except ValueError:
        return text


def sql_value_of(value: str | dict[str, str] | None, type: str | None, typed: bool) -> Any:
    if isinstance(value, dict):
        return bytes.fromhex(value["hex"]) if "hex" in value else number_of(value["number"])
    if value is None or type is None or not (typed or type == "boolean"):
        return value
    return read(value, type)
