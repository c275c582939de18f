"""What calls take and give, and its form in JSON."""

from dataclasses import dataclass, field
from json import loads
from typing import Any, Container, Literal

from .sql import SqlValue as SqlValue, sql_value_of

Data = str | bytes
"""A key or a value. Text is stored as UTF-8."""

Json = dict[str, Any]


@dataclass(frozen=True)
class Entry:
    """A key that exists. The result of an add has no version."""

    key: bytes
    value: bytes
    version: str | None

    @property
    def text(self) -> str:
        """The value as UTF-8."""
        return self.value.decode()


@dataclass(frozen=True)
class Range:
    entries: list[Entry]
    truncated: bool


@dataclass(frozen=True)
class Lost:
    """The transaction is committed, but this result cannot be had again."""

    why: str


@dataclass(frozen=True)
class Rows:
    """What a statement gave. `count` is the number of rows that it matched or returned."""

    count: int
    columns: list[str]
    rows: list[tuple[SqlValue, ...]]
    types: list[str | None] = field(default_factory=list, compare=False, repr=False)
    """For each column a name such as "uuid" or "text[]", or None for plain text, numbers and bytes."""


@dataclass(frozen=True)
class Reply:
    """A service's response to the prepare call. `result` is the response's body, which may be empty."""

    service: str
    result: bytes

    def json(self) -> Any:
        """Decodes the result, or returns None if it is empty. Raises ValueError if it is not JSON."""
        return loads(self.result) if self.result else None


@dataclass(frozen=True)
class Branch:
    """On your own connection, run the statements of `begin`, then your work, then those of `prepare`."""

    name: str
    begin: list[str]
    prepare: list[str]
    prepare_with_id: list[str] | None = None

    def prepare_for(self, id: str) -> list[str]:
        """Replaces `prepare` for a branch that will commit under this id, so that the database has evidence of it."""
        return [each.replace("{id}", id.encode().hex()) for each in self.prepare_with_id or []] or self.prepare


Result = Entry | Range | Rows | Reply | Lost | None


@dataclass(frozen=True)
class Commit:
    """If any operation reads, `results` has an element for each: None for writes, checks and absent keys."""

    id: str
    txid: str
    timestamp: int
    session: str
    results: list[Result]
    databases: Literal["committed", "unconfirmed", "mixed"] | None
    warning: str | None = None  # Why keys of an earlier commit may have been discarded.


@dataclass(frozen=True)
class Change:
    """`value` is None if the key was deleted."""

    txid: str
    key: bytes
    value: bytes | None


@dataclass(frozen=True)
class Event:
    txid: str
    topic: bytes
    key: bytes
    type: bytes
    payload: bytes


@dataclass(frozen=True)
class Update:
    """What was committed at one timestamp, from which another watch may continue."""

    timestamp: int
    changes: list[Change | Event]


def as_bytes(data: Data) -> bytes:
    if not isinstance(data, (str, bytes, bytearray, memoryview)):
        raise TypeError(f"cannot send a {type(data).__name__}; convert it to str or bytes")
    return data.encode() if isinstance(data, str) else bytes(data)


def encode(value: Data) -> Json:
    """For json.dumps()."""
    return {"hex": as_bytes(value).hex()}


def decode(data: str | Json) -> bytes:
    return data.encode() if isinstance(data, str) else bytes.fromhex(data["hex"])


def entry_of(json: Json) -> Entry:
    return Entry(decode(json["key"]), decode(json["value"]), json.get("version"))


def result_of(json: Json | None, typed: bool = False) -> Result:
    if json is None:
        return None
    if "lost" in json:
        return Lost(json["lost"])
    if "service" in json:
        return Reply(json["service"], decode(json["result"]))
    if "rows" in json:
        types = json.get("types", [None] * len(json["columns"]))
        rows = [tuple(sql_value_of(value, type, typed) for value, type in zip(row, types)) for row in json["rows"]]
        return Rows(json["count"], json["columns"], rows, types)
    if "entries" in json:
        return Range([entry_of(entry) for entry in json["entries"]], json["truncated"])
    return entry_of(json) if json["found"] else None


def commit_of(json: Json, typed: Container[int] = ()) -> Commit:
    """`typed` has the indices of the statements whose values are converted by their columns' types."""
    results = [result_of(result, index in typed) for index, result in enumerate(json.get("results", []))]
    return Commit(json["id"], json["txid"], int(json["timestamp"]), json["session"], results, json.get("databases"),
                  json.get("warning"))


def change_of(json: Json) -> Change | Event:
    if "topic" in json:
        return Event(json["txid"], *(decode(json[name]) for name in ("topic", "key", "type", "payload")))
    return Change(json["txid"], decode(json["key"]), decode(json["value"]) if "value" in json else None)
