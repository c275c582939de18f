"""The transaction of one enlisted alias. It is the database's own until a group needs it as a branch."""

from abc import ABC, abstractmethod
from contextlib import closing
from functools import partial
from typing import Any

from django.core.exceptions import ImproperlyConfigured

from ..block.nesting import check_apart
from ..drivers import marks, postgresql
from ..drivers.branch import Connection, OpenBranch, driver_connection
from ..drivers.guard import Guard
from ..drivers.psycopg import psycopg_branch_on
from ..drivers.steps import run
from ..drivers.xa import XaBranch
from ..errors import Mixed
from . import shortcut
from .config import config
from .lazy_guard import LazyGuard
from .local_settings import LocalSettings
from .outermost import Method
from .wrappers import Wrapper, connect, is_stand_in

type Frame = Any  # This class and the next one depend on this module.
type Group = Any


class Alias(ABC):
    """Like its wrapper, it belongs to one thread."""

    guard: Guard
    has_stand_ins = False  # Whether the tests use SQLite for any alias.

    def __init__(self, wrapper: Wrapper, database: str, groups: list[Group]) -> None:
        self.wrapper, self.database = wrapper, database
        self.groups = groups  # The thread's open groups, the innermost one last. All its aliases share the list.
        self.frames: list[Frame | None] = []  # One for each block that is entered. None: Django handles the block.
        self.given: Connection = None  # The wrapper's connection, which may be a proxy of the driver's.
        self.driver: Connection = None
        self.group: Group | None = None  # It is set while the transaction is open.
        self.branch: OpenBranch | None = None
        wrapper.close = partial(self.close_wrapper, vars(wrapper).get("close"))

    def close_wrapper(self, own: Method | None) -> None:
        """A pool may lend the connection to another thread before the block ends."""
        if self.group is not None:
            self.wrapper.validate_thread_sharing()
            self.guard.release()
            self.group.release(self)
        own() if own else type(self.wrapper).close(self.wrapper)

    def begin(self, frame: Frame, enter: Method) -> None:
        wrapper = self.wrapper
        if wrapper.health_check_enabled or wrapper.connection is None:
            connect(wrapper)
        if wrapper.connection is not self.given:
            with wrapper.wrap_database_errors:
                self.driver = driver_connection(wrapper.connection)
            self.given = wrapper.connection
        self.start(frame, enter)
        self.group, self.guard.on_write = frame.group, partial(check_apart, frame.group)
        self.guard.on_undo = frame.group.undo_since

    def close(self) -> None:
        self.guard.release()
        if self.group is not None:
            self.group.release(self)
        self.group = self.branch = None

    def has_failed(self) -> bool:
        """Whether the transaction is already known not to commit."""
        return self.guard.violation is not None

    @abstractmethod
    def start(self, frame: Frame, enter: Method) -> None:
        """Enters Django's block, and guards the transaction, which begins with its first statement."""

    def note_company(self) -> None:  # noqa: B027
        """Another alias or a key now depends on the transaction."""

    @abstractmethod
    def is_used(self) -> bool:
        """Whether the application may have run a statement in the transaction."""

    @abstractmethod
    def commit(self) -> None:
        """Commits a transaction that has not become a branch."""

    @abstractmethod
    def roll_back(self) -> Mixed | None:
        """Rolls back, unless the driver's rollback() does that. Returns an error if some work remains."""

    @abstractmethod
    def adopt(self) -> OpenBranch:
        """Returns the transaction as a branch."""


class PostgresqlAlias(Alias):
    guard: LazyGuard

    def start(self, frame: Frame, enter: Method) -> None:
        if getattr(self, "guard", None) is None or self.guard.driver is not self.driver:
            self.guard = LazyGuard(self.database, self.driver)
        if self.driver.autocommit and (question := marks.question(self.database, self.driver)):
            with self.wrapper.wrap_database_errors, closing(self.driver.cursor()) as cursor:
                cursor.execute(question)
                marks.is_direct.setdefault(self.database, cursor.rowcount == 1)
        if self.guard.session.transaction_status == postgresql.IDLE and shortcut.applies(self.wrapper, enter):
            self.given.autocommit = False
            shortcut.mark_open(self.wrapper, frame.block)
        else:
            enter(frame.block)
            frame.library_hooks = len(self.wrapper.run_on_commit)
        self.guard.begin(config().client._names.distances[self.database].is_far)
        if frame.group.frames:  # The block is inside one of another alias.
            settings = LocalSettings(self.guard, self.driver, self.wrapper, self.frames, self.accepts_work)
            self.guard.before = settings.before

    def accepts_work(self) -> bool:
        return bool(self.group and self.group.frames) and self.guard.session.transaction_status != postgresql.FAILED

    def has_failed(self) -> bool:
        self.guard.observe()
        return super().has_failed() or self.guard.session.transaction_status == postgresql.FAILED

    def note_company(self) -> None:
        if self.guard.is_alone:  # A transaction in a single database is left as the application has made it.
            with self.wrapper.wrap_database_errors:
                self.guard.show_mark()
        self.guard.is_alone = False

    def is_used(self) -> bool:
        return bool(self.guard.session.transaction_status != postgresql.IDLE)

    def commit(self) -> None:
        driver, status = self.driver, self.guard.session.transaction_status
        if status == postgresql.FAILED:
            raise postgresql.statement_failed(self.database)
        if status != postgresql.IN_TRANSACTION and driver.closed:
            driver.cursor()  # It raises the driver's error, and no COMMIT is in doubt.
        try:
            if status != postgresql.IDLE or not hasattr(driver, "pgconn"):  # Psycopg 2 has a status of its own.
                self.given.commit()
        except Exception as error:
            postgresql.check_rejected(self.database, error, driver.closed)
            raise

    def roll_back(self) -> Mixed | None:
        self.guard.release()
        ended = self.guard.violation if isinstance(self.guard.violation, Mixed) else None
        return (self.branch and run(self.branch.roll_back())) or ended

    def adopt(self) -> OpenBranch:
        branch = psycopg_branch_on(self.database, self.given, config().client._names, config().within)
        branch.guard, branch.begun = self.guard, True
        return branch


class MysqlAlias(Alias):
    """Its three XA statements replace Django's COMMIT and two changes of the autocommit mode."""

    def start(self, frame: Frame, enter: Method) -> None:
        settings, attempt = config(), frame.group.attempt
        self.own = own = XaBranch(self.database, self.given, settings.client._names, settings.within)
        own.is_lazy, own.keeps_locks = True, attempt is not None and attempt.call.keeps_locks
        self.guard, own.has_company = own.guard, self.has_company
        own.open()
        try:
            frame.enter_in_autocommit_mode(enter)
        except BaseException:
            self.roll_back()
            raise

    def has_company(self) -> bool:
        """Counting the writes is slow, and a transaction in a single database must not pay for it."""
        return self.group is not None and len(self.group.members) > 1 and len(self.group.used()) > 1

    def is_used(self) -> bool:
        return not self.own.unused

    def commit(self) -> None:
        run(self.own.commit())

    def roll_back(self) -> Mixed | None:
        return run(self.own.roll_back())

    def adopt(self) -> OpenBranch:
        return self.own


def new_alias(wrapper: Wrapper, database: str, groups: list[Group]) -> Alias:
    if is_stand_in(wrapper):
        return PostgresqlAlias(wrapper, database, groups)  # Its blocks are rehearsals, which begin no branch.
    if wrapper.vendor not in ("postgresql", "mysql") or not wrapper.settings_dict["AUTOCOMMIT"]:
        raise ImproperlyConfigured(f"Assent cannot commit the alias {wrapper.alias!r}, which must be a PostgreSQL, "
                                   'MariaDB or MySQL database with AUTOCOMMIT; remove it from ASSENT["DATABASES"]')
    if wrapper.vendor == "mysql":
        return MysqlAlias(wrapper, database, groups)
    return PostgresqlAlias(wrapper, database, groups)
