"""Refuses transactions without a request, while a gateway has said that it would refuse them."""

import time
from contextlib import contextmanager
from typing import Iterator

from .errors import Refused
from .values import Json


def keys_of(ops: list[Json], label: str) -> list[str]:
    """The first key stands for the label, the statements and the services. Each further one is an operation."""
    return [repr([label, *((op.get("database"), op.get("statement"), op.get("service")) for op in ops)]),
            *map(repr, ops)]


class Entrance:
    def __init__(self) -> None:
        self._closures: dict[str, tuple[float, Json]] = {}  # Threads replace it, and never change it.

    @contextmanager
    def passing(self, id: str, ops: list[Json], label: str) -> Iterator[None]:
        """Surrounds the first commit of a generated id."""
        closures = self._closures = {key: each for key, each in self._closures.items() if each[0] > time.monotonic()}
        if closures and not any(op["op"] == "branch" for op in ops):
            for key in closures.keys() & keys_of(ops, label):
                raise Refused({**closures[key][1], "id": id})
        try:
            yield
        except Refused as error:
            refusal = error.args[0]
            if (closed := refusal.get("closed")) and closed["op"] <= len(ops):
                until = time.monotonic() + closed["ms"] / 1000
                self._closures = {keys_of(ops, label)[closed["op"]]: (until, refusal), **self._closures}
            raise
