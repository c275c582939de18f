"""The part of a client that its blocks and snapshots use."""

import os
import ssl
from typing import Iterator, Literal, Sequence

from ..drivers.screens import screen_drivers
from ..drivers.sessions import keep_mysqlclient_arguments
from ..transport.http import Transport
from ..transport.names import Names
from ..transport.threads import Threads
from ..values import Data, Entry, entry_of
from .retry import Budget, current_attempt
from .watchdog import Watch, Watchdog, check_time_limit

Level = Literal["strong", "snapshot", "session", "bounded", "eventual"]


class BaseClient:
    def __init__(self, url: str | Sequence[str] = "http://127.0.0.1:7080", *, token: str | None = None,
                 timeout: float = 30, tls: ssl.SSLContext | None = None, id_prefix: str = "",
                 one_phase: bool = True, combine: bool | None = None, time_limit: float | None = None) -> None:
        self._time_limit = check_time_limit(time_limit)
        self._watchdogs: dict[int, Watchdog] = {}  # A forked process has none of its parent's threads.
        self._budget = Budget()
        screen_drivers()
        keep_mysqlclient_arguments()
        self._one_phase = one_phase
        self._transport = Transport([url] if isinstance(url, str) else url, token, timeout, tls)
        if combine is not None:
            self._transport.headers["Prefer"] = "assent-combine=true" if combine else "assent-combine=false"
        self._id_prefix = id_prefix
        self._names = Names(self._transport)
        self._threads = Threads()  # Only callers with asyncio use them.

    def _new_watch(self, time_limit: float | None = None, began: float | None = None) -> Watch:
        pid = os.getpid()
        watchdog = self._watchdogs.get(pid) or self._watchdogs.setdefault(pid, Watchdog(self._transport))
        watch = Watch(watchdog, check_time_limit(time_limit) or self._time_limit, began)
        if (attempt := current_attempt()) is not None:
            watch.first_began = attempt.first_began
        return watch

    def get(self, key: Data, *, level: Level | None = None, bound: str | None = None, session: str | None = None,
            timestamp: int | None = None, at: str | None = None) -> Entry | None:
        """Strong by default. `bound` is a time such as "500ms"; `session` and `timestamp` come from a Commit."""
        [answer] = self._transport.pages(key=key, level=level, bound=bound, session=session, timestamp=timestamp, at=at)
        return entry_of(answer) if answer["found"] else None

    def scan(self, prefix: Data | None = None, *, start: Data | None = None, end: Data | None = None,
             descending: bool = False, level: Level | None = None, bound: str | None = None,
             session: str | None = None, timestamp: int | None = None, at: str | None = None) -> Iterator[Entry]:
        """All of a range, fetched page by page. Only at level snapshot are the pages of one moment."""
        for page in self._transport.pages(prefix=prefix, start=start, end=end, descending=str(descending).lower(),
                                          level=level, bound=bound, session=session, timestamp=timestamp, at=at):
            yield from map(entry_of, page["entries"])
