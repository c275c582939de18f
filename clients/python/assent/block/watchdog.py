"""Reports the blocks that run for long, and interrupts those that are in a deadlock or over their time limit."""

import json
import math
import os
import threading
import time
from contextlib import suppress
from typing import Callable, Iterable

from ..drivers.branch import Connection, OpenBranch
from ..errors import Aborted, Mixed, Refused, Unknown
from ..drivers.guard import Guard
from ..drivers.marks import driver_of, unwrapped
from ..drivers.sessions import Execute, Session, in_background, is_closed, warn_once
from ..transport.http import Transport, given

REPORT_AFTER_SECONDS = 1.0
FAILURE_PAUSE_SECONDS = 1.0
IDLE_TICKS = 30  # The timer's thread ends after so many seconds without a block.


def check_time_limit(seconds: float | None) -> float | None:
    if seconds is not None and not seconds > 0:
        raise ValueError("a time limit must be greater than 0 seconds")
    return seconds


def members_of(error: BaseException) -> tuple[BaseException, ...]:
    """A TaskGroup raises the errors of its tasks as one group."""
    return error.exceptions if isinstance(error, BaseExceptionGroup) else ()


def is_database_error(error: BaseException) -> bool:
    """Whether a driver has raised the error, or a framework on its behalf."""
    if members := members_of(error):
        return all(map(is_database_error, members))
    return driver_of(error) is not None or any(
        (kind.__module__, kind.__name__) in (("django.db.utils", "Error"), ("sqlalchemy.exc", "DBAPIError"),
                                             ("sqlalchemy.exc", "PendingRollbackError"))
        or kind.__module__.startswith("sqlalchemy.dialects.") for kind in type(error).__mro__)


class Watchdog:
    """The timer for all blocks of a client in one process. Its lock also guards their watches."""

    def __init__(self, transport: Transport) -> None:
        self.transport = transport
        self.process = os.getpid()
        self.lock = threading.RLock()  # The garbage collector can end a block in a thread that holds it.
        self.changed = threading.Condition(self.lock)
        self.watches: set[Watch] = set()
        self.wake_at: float | None = None  # It is None without a thread.

    def add(self, watch: Watch) -> None:
        """The caller holds the lock. The thread wakes every second anyway, so most blocks need not wake it."""
        self.watches.add(watch)
        if self.wake_at is None:
            with suppress(RuntimeError):  # The process is exiting, or has reached its limit of threads.
                in_background(self.run)
                self.wake_at = 0.0
        elif min(watch.report_at, watch.deadline) < self.wake_at:
            self.changed.notify()

    def run(self) -> None:
        idle = 0
        with self.lock:
            while (idle := 0 if self.watches else idle + 1) < IDLE_TICKS:
                now = time.monotonic()
                self.wake_at = min([now + REPORT_AFTER_SECONDS, *(watch.tick(now) for watch in self.watches.copy())])
                self.changed.wait(self.wake_at - now)
            self.wake_at = None


class Watch:
    """Follows one block. A doomed block never sends a commit request, whatever the application does."""

    label: str | None = None
    is_sealed = False  # Whether the commit request may have left.
    is_overdue = False
    deadlock: str | None = None  # The gateway's description, if the block is the victim.
    translate: Callable[[Exception], Exception] | None = None  # It gives an error the type that a framework raises.

    def __init__(self, watchdog: Watchdog, time_limit: float | None, began: float | None = None) -> None:
        self.watchdog, self.time_limit, self.began = watchdog, time_limit, began or time.monotonic()
        self.first_began = self.began  # A retried block keeps the age of its first attempt, and so wins in the end.
        self.deadline = self.began + (time_limit or math.inf)
        self.report_at = self.began + REPORT_AFTER_SECONDS  # It is infinite while a thread sends the reports.
        self.sessions: dict[int, Session] = {}  # The key is the id() of the driver's connection.
        self.reported: list[Session] = []
        self.victims: list[Session] = []

    @property
    def is_doomed(self) -> bool:
        return self.is_overdue or self.deadlock is not None

    def add(self, connection: Connection, guard: Guard, branch: OpenBranch | None = None,
            execute: Execute | None = None) -> None:
        """The block holds the connection until release()."""
        if known := self.sessions.get(id(connection)):
            known.branch = branch or known.branch
            return
        try:
            session = Session(connection, guard, branch, execute)
        except Exception as error:
            if not is_closed(driver := unwrapped(connection)):  # Otherwise the driver will report that.
                warn_once(driver, "can neither enforce a block's time limit nor end its deadlocks", repr(error))
            return
        with self.watchdog.lock:
            self.sessions[id(connection)] = session
            self.watchdog.add(self)
            if self.is_doomed:
                session.interrupt(may_disconnect=True)

    def remove(self, connections: Iterable[Connection] | None = None) -> list[Session]:
        """Takes all connections by default. Returns the sessions whose release() the caller must wait for."""
        if not self.sessions or os.getpid() != self.watchdog.process:
            return []
        with self.watchdog.lock:
            keys = list(self.sessions if connections is None else map(id, connections))
            removed = [self.sessions.pop(key) for key in keys if key in self.sessions]
            if not self.sessions:
                self.watchdog.watches.discard(self)
        for session in [] if self.is_sealed else removed:
            session.cancel_if_abandoned()
        interrupted = [session for session in removed if session.is_interrupted]
        for session in interrupted:
            session.released.set()
        return interrupted

    def check(self) -> None:
        if not self.is_sealed and (self.is_doomed or time.monotonic() >= self.deadline):
            self.is_overdue = self.deadlock is None
            raise self.verdict()

    def seal(self) -> None:
        """Precedes the commit request or a one-phase commit. Raises the error of a doomed block."""
        with self.watchdog.lock:
            self.check()
            self.is_sealed = True

    def verdict(self, cause: BaseException | None = None) -> Exception:
        error: Exception
        if self.deadlock is not None:
            origin = getattr(cause, "orig", None) or getattr(cause, "__cause__", None) or cause
            kinds = driver_of(cause), driver_of(origin)
            session = next((each for each in self.victims if each.kind in kinds), self.victims[0])
            error = session.deadlock_error(self.deadlock)
        else:
            error = Aborted({"reason": "TIMED_OUT", "time_limit": self.time_limit,
                             "message": f"the block has exceeded its time limit of {self.time_limit:g} s and was "
                                        "rolled back; nothing has committed"})
        error = self.translate(error) if self.translate else error
        vars(error)["_assent_verdict"] = True
        return error

    def explain(self, error: BaseException) -> None:
        """Raises the error of a doomed block in place of one that the interrupt may have caused."""
        if self.is_doomed and not hasattr(error, "_assent_verdict") and not isinstance(error, (Mixed, Unknown)) and (
                isinstance(error, (Aborted, Refused)) or is_database_error(error)):
            raise self.verdict(error) from error

    def doom(self, deadlock: str | None) -> None:
        """The caller holds the lock. After the commit request, only the failure of a prepare can end the block."""
        victims = [each for each in self.sessions.values() if not self.is_sealed or deadlock and each.is_preparing()]
        if victims and not self.is_doomed:
            self.victims, self.deadlock, self.is_overdue = victims, deadlock, deadlock is None
            for session in victims:
                session.interrupt(may_disconnect=not self.is_sealed)

    def tick(self, now: float) -> float:
        """The timer calls it with the lock. Returns the time of the next call."""
        if now >= self.deadline:
            self.doom(None)
        if now >= self.report_at:
            self.report_at = now + FAILURE_PAUSE_SECONDS
            with suppress(RuntimeError):
                in_background(self.report)
                self.report_at = math.inf
        return min(self.report_at, self.deadline if now < self.deadline else math.inf)

    def next_report(self, token: str | None) -> bytes | None:
        with self.watchdog.lock:
            held = [session for session in self.sessions.values() if session.is_open()]
            if not held or self.is_sealed and not any(session.is_preparing() for session in held):
                self.watchdog.watches.discard(self)
                self.report_at = time.monotonic()  # A database may still join.
                return None
            if held[:len(self.reported)] != self.reported:
                token = None  # It refers to the sessions by their positions.
            self.reported = held
            return json.dumps(given(age_ms=int((time.monotonic() - self.first_began) * 1000), token=token,
                                    label=self.label or None, sessions=[each.describe() for each in held])).encode()

    def report(self) -> None:
        """Each report lists the sessions after the previous answer has arrived, which its token proves."""
        watchdog, token = self.watchdog, None
        while (body := self.next_report(token)) is not None:
            pause = FAILURE_PAUSE_SECONDS
            with suppress(Exception):
                answer = watchdog.transport.report(body)
                token, pause = answer["token"], max(0, answer["pause_ms"] / 1000)
                if "deadlock" in answer:
                    with watchdog.lock:
                        self.doom(str(answer["deadlock"]))
            time.sleep(pause)
