"""Building and committing a transaction."""

import json
import os
import re
import secrets
import time
from decimal import Decimal
from typing import Any, TypeVar

from ..errors import Aborted, Refused
from ..sql import SqlValue, sql_parameter
from ..transport.tracing import label_preference, trace_headers
from ..transport.http import Transport, given
from ..values import Commit, Data, Entry, Json, as_bytes, commit_of, encode, entry_of
from .nesting import refuse_inside

Self = TypeVar("Self", bound="Operations")

_to_json = json.JSONEncoder(default=encode, ensure_ascii=False).encode


def _op_text(op: Json) -> str:
    """The payload of a call is JSON text already."""
    if op["op"] != "call":
        return _to_json(op)
    return f'{{"op": "call", "service": {_to_json(op.get("service"))}, "payload": {op["payload"]}}}'


def payload_text(payload: object) -> str:
    """Writes a Decimal as a number with all its digits. Raises TypeError or ValueError for a value that JSON lacks."""
    mark = secrets.token_hex(16)  # The json module has no hook for numbers, so they pass through it as marked strings.

    def marked(value: object) -> str:
        if not isinstance(value, Decimal) or not value.is_finite():
            raise TypeError(f"JSON cannot express this value of type {type(value).__name__}")
        return f"{mark}{value}"

    text = json.dumps(payload, allow_nan=False, default=marked)
    return re.sub(f'"{mark}([^"]*)"', r"\1", text) if mark in text else text


def new_id(prefix: str) -> str:
    return f"{prefix}{time.time_ns() // 10**6:012x}{os.urandom(12).hex()}"


class Operations:
    """The methods that add an operation to a transaction. None of them waits for the gateway.

    A range is a prefix, or the keys from `start` up to but not including `end`.
    """

    def __init__(self, transport: Transport, id_prefix: str) -> None:
        # The time comes first so that receipts are stored side by side.
        self.id = self._unsent_id = new_id(id_prefix)
        self.snapshot: int | None = None  # the timestamp at which get() and scan() read
        self._transport = transport
        self._ops: list[Json] = []
        self._seen: list[Json] = []
        self._written: set[bytes] = set()
        self._typed: set[int] = set()
        self._headers: dict[str, str] = {}

    def label(self: Self, label: str) -> Self:
        """Names the transaction in conflicts, the slow log, `assent top` and `assent explain`.

        Raises ValueError unless the label has at most 64 bytes of UTF-8 without control characters.
        """
        preferences = self._transport.headers.get("Prefer"), label_preference(label)
        self._headers["Prefer"] = ", ".join(filter(None, preferences))
        return self

    def _op(self: Self, op: str, **members: Any) -> Self:
        self._ops.append(given(op=op, **members))
        return self

    def _write(self: Self, op: str, key: Data, **members: Any) -> Self:
        self._written.add(as_bytes(key))
        return self._op(op, key=key, **members)

    def put(self: Self, key: Data, value: Data) -> Self:
        return self._write("put", key, value=value)

    def delete(self: Self, key: Data) -> Self:
        return self._write("delete", key)

    def add(self: Self, key: Data, by: int, *, min: int | None = None, max: int | None = None,
            returns: bool | None = None) -> Self:
        """Adds to a 64-bit integer, 0 if absent; aborts beyond a bound. `returns` puts the sum into the results."""
        return self._write("add", key, by=by, min=min, max=max, returns=returns)

    def check(self: Self, key: Data, *, exists: bool | None = None, value: Data | None = None,
              version: str | None = None, at_least: int | None = None) -> Self:
        """Aborts unless the one condition that is given holds."""
        return self._op("check", key=key, exists=exists, value=value, version=version, at_least=at_least)

    def read(self: Self, key: Data) -> Self:
        """Puts what the key had before this transaction into the commit's results."""
        return self._op("get", key=key)

    def read_range(self: Self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None,
                   limit: int | None = None) -> Self:
        """The same for a range."""
        return self._op("scan", prefix=prefix, start=start, end=end, limit=limit)

    def event(self: Self, topic: str, key: Data, type: str, payload: Data) -> Self:
        """Publishes an event if the transaction commits."""
        return self._op("event", topic=topic, key=key, type=type, payload=payload)

    def sql(self: Self, database: str, statement: str, *parameters: SqlValue, expect_rows: int | None = None,
            typed: bool = False) -> Self:
        """Runs a statement at the commit, with $1 for a parameter in PostgreSQL and ? in MariaDB and MySQL.

        With `typed`, its rows have dates, times, UUIDs, JSON and arrays as Python objects instead of text.
        """
        if typed:
            self._typed.add(len(self._ops))
        return self._op("sql", database=database, statement=statement,
                        parameters=[sql_parameter(value) for value in parameters], expect_rows=expect_rows)

    def call(self: Self, service: str, payload: Any) -> Self:
        """Asks a service to reserve what the payload describes, and puts its Reply into the commit's results.

        A transaction can call each service once. If the service refuses, the commit raises Aborted with the reason
        SERVICE_REFUSED. The payload is copied. This method raises TypeError or ValueError if JSON cannot express it.
        """
        return self._op("call", service=service, payload=payload_text(payload))

    def guard(self: Self, name: Data) -> Self:
        """Transactions that name the same guard are serializable over all their databases."""
        return self._op("guard", name=name)

    def branch(self: Self, name: str) -> Self:
        """What was prepared under this name, from Client.new_branch(), commits or is rolled back with the rest."""
        return self._op("branch", name=name)

    def _look(self, written: bool, **keys: Data | None) -> list[Json]:
        if written:
            raise ValueError("cannot read a key that this transaction has written; read before writing")
        pages = list(self._transport.pages(level="snapshot", timestamp=self.snapshot, **keys))
        self.snapshot = int(pages[0]["timestamp"])
        self._seen.append(given(op="unchanged", since=str(self.snapshot), **keys))
        return pages

    def _get(self, key: Data) -> Entry | None:
        [answer] = self._look(as_bytes(key) in self._written, key=key)
        return entry_of(answer) if answer["found"] else None

    def _scan(self, prefix: Data | None, start: Data | None, end: Data | None) -> list[Entry]:
        stem, low, high = (as_bytes(bound or b"") for bound in (prefix, start, end))
        written = any(key.startswith(stem) and low <= key and (not high or key < high) for key in self._written)
        pages = self._look(written, prefix=prefix, start=start, end=end)
        return [entry_of(entry) for page in pages for entry in page["entries"]]

    @property
    def empty(self) -> bool:
        """Whether there is nothing to commit."""
        return not self._ops and not self._seen

    def _body(self) -> bytes:
        self._headers.update(trace_headers())  # Another thread, which has no span, may send the body.
        return f'{{"ops": [{", ".join(map(_op_text, self._ops + self._seen))}]}}'.encode()

    def _commit_headers(self, is_id_generated: bool, *preferences: str) -> dict[str, str]:
        usual = self._headers.get("Prefer") or self._transport.headers.get("Prefer")
        prefer = ", ".join(filter(None, [usual, *preferences, "assent-generated-id" if is_id_generated else None]))
        return {**self._headers, "Prefer": prefer} if prefer else self._headers

    def _check_alone(self) -> None:
        if any(op["op"] not in ("get", "scan", "check", "guard") for op in self._ops):
            refuse_inside("a transaction of keys or statements", "add its operations to the block's transaction")

    def _commit(self, body: bytes) -> Commit:
        is_new, self._unsent_id = self.id == self._unsent_id, ""
        label = self._headers.get("Prefer", "")
        if is_new:
            self._transport.entrance.check(self.id, self._ops, label)
        try:
            return self._commit_of(self._transport.call_id("PUT", self.id, body, self._commit_headers(is_new)))
        except (Aborted, Refused) as error:
            if is_new:
                self._transport.entrance.hear(error, self._ops, label)
            raise

    def _commit_of(self, answer: Json) -> Commit:
        commit = commit_of(answer, self._typed)
        del commit.results[len(self._ops):]
        return commit


class Transaction(Operations):
    """Operations that happen as a whole or not at all. From Client.txn(); for one thread at a time."""

    def get(self, key: Data) -> Entry | None:
        """Reads now, at the snapshot; the commit aborts with CHANGED if the key was written since.

        Raises ValueError for a key that this transaction has written.
        """
        return self._get(key)

    def scan(self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None) -> list[Entry]:
        """As get(), of a whole range."""
        return self._scan(prefix, start, end)

    def commit(self, id: str | None = None) -> Commit:
        """Commits at most once for the id, by default self.id. Raises Aborted, Refused, Unknown or Mixed."""
        self._check_alone()
        self.id = self.id if id is None else id
        return self._commit(self._body())
