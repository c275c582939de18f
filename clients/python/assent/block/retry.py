"""Runs a block again after a temporary failure."""

import sys
import time
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Iterator

from .. import rules
from ..errors import Aborted, Error, Refused, Unknown
from ..drivers.marks import driver_of
from .nesting import enclosing, scope
from ..transport.http import back_off
from .watchdog import is_database_error, members_of

type Block = Any  # The class depends on this module.
DRIVER_LOSS_NUMBERS = (0, 2002, 2003, 2006, 2013, 2055)  # PyMySQL has 0 for a closed connection.
MASKING_NUMBERS = (1305, 1399)  # The rollback of a savepoint fails with these after a deadlock.

# The budget allows 250 retries a second and four for each commit, and can save up 1,000.
RETRY_SECONDS = 0.004
SAVED_SECONDS = 1000 * RETRY_SECONDS
BUDGET_WAIT_SECONDS = 1.0

current: ContextVar[Attempt | None] = ContextVar("assent_attempt", default=None)


class Budget:
    """Paces the retries of a client. Threads share it without a lock, because a race costs one further retry."""

    spent_until = 0.0

    def spend(self) -> float | None:
        """Returns the wait before a retry, or None if the budget is exhausted."""
        now = time.monotonic()
        if (owed := self.spent_until - now - SAVED_SECONDS) > BUDGET_WAIT_SECONDS:
            return None
        self.spent_until = max(self.spent_until, now) + RETRY_SECONDS
        return max(0, owed)

    def earn(self) -> None:
        self.spent_until -= 4 * RETRY_SECONDS


def is_temporary_in_database(error: BaseException | None) -> bool:
    if error is None or not is_database_error(error):
        return False
    if members := members_of(error):  # In PostgreSQL, the statements after the first failure fail too.
        return any(map(is_temporary_in_database, members))
    if getattr(error, "connection_invalidated", False):
        return True
    driver = driver_of(error)
    state = getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)
    if driver in ("pymysql", "MySQLdb", "asyncmy"):
        number = error.args[0] if error.args else None
        return (number in (*rules.CONFLICT_NUMBERS, *rules.LOSS_NUMBERS, *DRIVER_LOSS_NUMBERS)
                or number in MASKING_NUMBERS and is_temporary_in_database(error.__context__))
    if state:
        return bool(rules.CONFLICT_STATE.match(state) or rules.LOSS_STATE.match(state))
    if driver is None:
        return is_temporary_in_database(getattr(error, "orig", None) or error.__cause__)
    attempt = getattr(error, "pgconn", None)  # After a failure to connect, psycopg 3 shows whether a login took place.
    if attempt is not None and (attempt.used_password or attempt.needs_password):
        return False
    return type(error).__name__ in ("OperationalError", "ConnectionTimeout")  # libpq's own errors have no SQLSTATE.


def is_inside_transaction() -> bool:
    django = sys.modules.get("django.db")
    if django is None or not sys.modules["django.conf"].settings.configured or scope.get().apart:
        return enclosing() is not None
    wrappers = django.connections.all(initialized_only=True)
    return bool(enclosing()) or any(not block._from_testcase for each in wrappers for block in each.atomic_blocks)


class Attempt:
    """One run of a block. The transactions that begin during it record their progress here."""

    is_entered = False
    is_savepoint = False
    is_managed = False  # Whether a transaction has begun whose commit the package will see.
    is_foreign = False  # Whether one has begun whose commit it will not see.
    is_ending = False  # Whether the work has returned.
    has_committed = False  # After any commit, an error may be a hook's, and a repetition would apply work twice.

    def __init__(self, call: Retries) -> None:
        self.call, self.first_began, self.apart = call, call.began, scope.get().apart
        self.blocks: list[Block] = []
        self.around: list[Block] = []  # These enclose the work, whereas the work has begun and ended the others.
        self.sessions: list[Any] = []  # The transactions of SQLAlchemy, which can roll back without an exception.

    @contextmanager
    def working(self, yielded: object) -> Iterator[None]:
        self.is_entered, self.is_savepoint = True, getattr(yielded, "nested", False) is True
        checked = [each for each in self.blocks if each._id_checked]
        try:
            yield
        finally:  # A framework begins its transaction with the first statement.
            self.around = checked + [each for each in self.blocks if each._is_running()]
        self.is_ending = True
        for each in self.sessions:
            each.note_return()
        self.is_foreign |= not self.is_managed

    def check_committed(self) -> None:
        """Follows a block that has ended without an exception."""
        has_committed = self.has_committed or any(each.has_committed for each in self.sessions)
        if any(each.is_lost() and (each.was_left_open or not has_committed) for each in self.sessions):
            raise RuntimeError("the work has returned, but its session has not committed its writes; pass "
                               "Session.begin to retry(), and catch a database error only around begin_nested()")

    @property
    def is_opaque(self) -> bool:
        """Whether the block may have committed unnoticed."""
        return self.is_ending and self.is_foreign

    def connections(self) -> list[Any]:
        return [connection for block in self.blocks for connection in block._given]

    def may_settle(self) -> bool:
        """Whether the block that is committing is the one around the work, and not one of the work or of a hook."""
        return self.is_ending and not self.has_committed

    def failed_work(self, error: Exception) -> Block | None:
        """Returns the block with a chosen id that the application's or the driver's error has ended for good."""
        if isinstance(error, Error) or self.is_temporary(error):
            return None
        return next((each for each in self.around if each._id != each._unsent_id and not each._sent), None)

    def refuse_if_committed(self, block: Block, error: Exception) -> None:
        """The work may have failed because it has seen the writes of another call with its id.

        Raises Refused with ID_REUSED, or Mixed. If the lookup fails, the work's error is still true of this call.
        """
        try:
            block._look_up(block._within)
        except (Aborted, Refused) as refusal:
            if refusal.reason in ("ID_REUSED", "ID_TAKEN"):
                raise refusal from error

    def is_temporary(self, error: Exception) -> bool:
        if not isinstance(error, Error):
            return is_temporary_in_database(error)
        cause = error.__cause__
        if isinstance(error, Aborted) and isinstance(cause, Exception) and any(
                cause is block._inner_failure for block in self.blocks):
            return self.is_temporary(cause)
        failure = error.args[0]
        is_read = isinstance(error, Unknown) and failure.get("id", "") is None  # Only a read has None there.
        is_undone = is_read or isinstance(error, (Aborted, Refused))
        return is_undone and bool(failure.get("repeatable") or error.retry_after)


def current_attempt() -> Attempt | None:
    """Code in outside() does not belong to the attempt that encloses it."""
    attempt = current.get()
    return attempt if attempt is not None and attempt.apart is scope.get().apart else None


def note_begin(block: Block | None = None) -> Attempt | None:
    if (attempt := current_attempt()) is not None:
        attempt.is_managed = True
        attempt.blocks += [block] if block else []
    return attempt


def note_foreign() -> None:
    if (attempt := current_attempt()) is not None:
        attempt.is_foreign = True


class Retries:
    """The attempts of one call. Its timeout counts from the first failure, which may itself take that long."""

    keeps_locks = False  # Whether the branches in MariaDB and MySQL begin at SERIALIZABLE.
    was_late = False  # Whether a prepare was late, so that the commit request waits for the prepares from now on.

    def __init__(self, budget: Budget, timeout: float) -> None:
        self.budget, self.timeout, self.pauses = budget, timeout, back_off()
        self.end: float | None = None
        self.began = time.monotonic()
        self.last: tuple[Attempt, Exception] | None = None

    @contextmanager
    def attempt(self) -> Iterator[Attempt]:
        outer, self.current = current_attempt(), Attempt(self)
        token = current.set(self.current)
        try:
            yield self.current
            self.current.check_committed()
            self.budget.earn()
        finally:
            current.reset(token)
            if outer is not None:
                outer.has_committed |= self.current.has_committed

    def pause_after(self, error: Exception) -> float:
        """Returns the seconds until the next attempt, or raises the error for the caller."""
        attempt, now = self.current, time.monotonic()
        if self.last and not attempt.is_entered and is_database_error(error) and (same := attempt.connections()) and (
                list(map(id, same)) == list(map(id, self.last[0].connections()))):
            raise self.last[1]  # The block has no new connection in place of the one that it has lost.
        if attempt.has_committed or attempt.is_opaque or not attempt.is_temporary(error):
            raise error
        self.end, self.last = self.end or now + self.timeout, (attempt, error)
        pause = next(self.pauses) + (getattr(error, "retry_after", None) or 0)
        if attempt.is_savepoint or is_inside_transaction() or now + pause >= self.end:
            raise error
        if (owed := self.budget.spend()) is None:
            raise error
        return max(pause, owed)
