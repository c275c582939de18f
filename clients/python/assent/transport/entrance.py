"""Refuses transactions without a request, while a gateway has said that it would refuse them."""

import time

from ..errors import Aborted, Refused
from ..values import Json


def keys_of(ops: list[Json], label: str) -> list[str]:
    """The first key stands for the label, the statements and the services. Each further one is an operation."""
    return [repr([label, *((op.get("database"), op.get("statement"), op.get("service")) for op in ops)]),
            *map(repr, ops)]


class Entrance:
    def __init__(self) -> None:
        self._closures: dict[str, tuple[float, Json]] = {}  # Threads replace it, and never change it.

    def check(self, id: str | None, ops: list[Json], label: str) -> None:
        """Raises Refused. The caller must not have sent or prepared the transaction."""
        if not self._closures or not ops or any(op["op"] == "branch" for op in ops):
            return
        closures = self._closures = {key: each for key, each in self._closures.items() if each[0] > time.monotonic()}
        for key in closures.keys() & keys_of(ops, label):
            raise Refused({**closures[key][1], "id": id, "txid": None})

    def hear(self, error: Aborted | Refused, ops: list[Json], label: str) -> None:
        refusal = error.args[0]
        if (closed := refusal.get("closed")) and closed["op"] <= len(ops):
            until = time.monotonic() + closed["ms"] / 1000
            self._closures = {keys_of(ops, label)[closed["op"]]: (until, refusal), **self._closures}
