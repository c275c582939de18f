"""Chooses the gateway for each request. docs/internals/databases.md explains the rules."""

import threading
import time
from contextlib import suppress
from enum import IntEnum
from typing import Callable, Container, Sequence

PROBE_EVERY_SECONDS = 1.0


class Health(IntEnum):
    WORKING = 0
    FAILING = 1  # Its last response was a temporary failure.
    SILENT = 2  # It could not be reached, or did not respond in time.


class Gateways:
    """Threads share it without a lock, because a race costs at most one further attempt or probe."""

    def __init__(self, urls: Sequence[str]) -> None:
        self._states = dict.fromkeys(urls, (Health.WORKING, 0.0))  # Each has the time of its last failure.
        self._next_probes = dict.fromkeys(urls, 0.0)

    def note(self, url: str, health: Health) -> None:
        now = time.monotonic()
        self._states[url] = health, 0.0 if health is Health.WORKING else now
        self._next_probes[url] = now + PROBE_EVERY_SECONDS

    def choose(self, held: Container[str], probe: Callable[[str], None]) -> str | None:
        """Returns the first working gateway, or else the one whose failure is the oldest.

        A silent one counts only if all are silent. Returns None if the request must wait for a gateway in `held`.
        Calls `probe` in the background for the other gateways that have failed.
        """
        states = self._states.copy()
        usable = [url for url in states if states[url][0] is not Health.SILENT] or list(states)
        chosen = min((url for url in usable if url not in held), key=states.__getitem__, default=None)
        for url, (health, _) in states.items():
            if health and url != chosen and url not in held and time.monotonic() >= self._next_probes[url]:
                self._next_probes[url] = time.monotonic() + PROBE_EVERY_SECONDS
                with suppress(RuntimeError):  # The process is exiting, or has reached its limit of threads.
                    threading.Thread(target=probe, args=[url], name="assent-probe", daemon=True).start()
        return chosen
