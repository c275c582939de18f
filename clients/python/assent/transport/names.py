"""The names of branches. docs/internals/databases.md explains the spare and the derived ones."""

import os
import time
from collections import defaultdict, deque
from contextlib import suppress
from typing import Mapping, NamedTuple
from urllib.parse import quote

from ..errors import Aborted, Error, Refused
from .http import Transport
from ..values import Branch, Json

PAUSE_FACTOR = 100  # A gateway that does not answer takes at most one part in so many of the application's time.


def monotonic_ms() -> int:
    return int(time.monotonic() * 1000)


class Name(NamedTuple):
    """A name that the package has derived."""

    text: str
    offset_ms: int  # The cluster's clock is taken to be this far ahead of time.monotonic().


class Template(NamedTuple):
    """The member `template` of the gateway's answer."""

    members: Json
    received_ms: int

    def derive(self) -> Name:
        offset_ms = self.members["time_ms"] - self.received_ms
        text = self.members["name"].format(time=f"{monotonic_ms() + offset_ms:012x}", random=os.urandom(6).hex()[1:])
        return Name(text, offset_ms)

    def check(self, database: str, own: Name) -> None:
        """Raises Aborted unless a branch may be prepared under the derived name."""
        if not own.text.startswith(self.members["prefix"]):
            why = "no gateway of this cluster had answered when it began"
        elif not self.members["earliest_ms"] <= self.received_ms + own.offset_ms <= self.members["latest_ms"]:
            why = "a clock has jumped since the last answer of a gateway"
        else:
            return
        raise Aborted({"reason": "SQL_FAILED", "repeatable": True, "message": f"{database}: the transaction cannot "
                       f"commit in two phases, because {why}; run it again"})

    def prepare(self, name: str, id: str, overlaps: bool) -> list[str]:
        return [each.replace("{name}", name).replace("{id}", id.encode().hex())
                for each in self.members["overlapped" if overlaps else "prepare"]]


class Spare(NamedTuple):
    """A name under which nothing has been prepared."""

    branch: Branch
    template: Template
    database: str
    within: float | None
    expiry: float
    impaired: bool  # Whether a part of the cluster was unavailable.


class Distance:
    """What a client has learned about the way to one database."""

    members: Mapping[str, object] = frozendict()  # Those of the last template.
    passes_pipelines: bool | None = None
    """Some proxies close a connection that sends a command before the last has ended. The first attempt shows that."""

    @property
    def is_far(self) -> bool:
        return bool(self.members.get("distant"))


class Names:
    """Requests branches from the gateway, and derives further names from the last one for a database and timeout."""

    def __init__(self, transport: Transport) -> None:
        self.transport = transport
        self.last: dict[tuple[str, float | None], Template] = {}
        self.distances: dict[str, Distance] = defaultdict(Distance)
        self.next_try: dict[str, float] = {}
        # The key begins with the process, because a forked child must not use its parent's names.
        self.spares: dict[tuple[int, str, float | None], deque[Spare]] = defaultdict(deque)

    def ask(self, database: str, within: float | None, briefly: bool = False, for_block: bool = True) -> Json:
        query = "" if within is None else f"?within={round(within * 1000)}ms"
        return self.transport.call("POST", "/v1/branches/" + quote(database, safe="") + query, briefly=briefly,
                                   within=within if for_block else None)

    def request(self, database: str, within: float, briefly: bool = False) -> Spare:
        return self.receive(database, within, self.ask(database, within, briefly))

    def receive(self, database: str, within: float | None, answer: Json) -> Spare:
        template = self.last[database, within] = Template(answer["template"], monotonic_ms())
        self.distances[database].members = template.members
        expiry = time.monotonic() + answer["keep_ms"] / 1000
        return Spare(branch_of(answer), template, database, within, expiry, answer.get("impaired", False))

    def keep(self, spare: Spare) -> None:
        if Transport.redirect is None:  # A sandbox may be replaced at any time.
            self.spares[os.getpid(), spare.database, spare.within].append(spare)

    def take_spare(self, database: str, within: float) -> Spare | None:
        with suppress(IndexError):
            while Transport.redirect is None:
                spare = self.spares[os.getpid(), database, within].popleft()
                if time.monotonic() < spare.expiry:
                    return spare
        return None

    def request_for_block(self, database: str, within: float) -> Spare:
        slot = [{"op": "name", "database": database}]
        self.transport.entrance.check(None, slot, "")
        try:
            return self.request(database, within)
        except Refused as error:
            self.transport.entrance.hear(error, slot, "")
            raise

    def derive(self, database: str, within: float) -> Name:
        """Without any name from the gateway, returns one that participants ignore."""
        now = time.monotonic()
        if Transport.redirect is not None:  # A sandbox may have been replaced since the last name.
            self.request(database, within)
        elif (database, within) not in self.last and now >= self.next_try.get(database, 0):
            try:
                self.request(database, within, briefly=True)
            except Error:
                self.next_try[database] = now + max(1, PAUSE_FACTOR * (time.monotonic() - now))
        last = self.last.get((database, within))
        return last.derive() if last else Name("local-" + os.urandom(16).hex(), 0)


def branch_of(answer: Json) -> Branch:
    return Branch(answer["branch"], answer["begin"], answer["prepare"], answer.get("prepare_with_id"))
