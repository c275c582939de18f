"""The transaction of one enlisted alias. It is the database's own until a group needs it as a branch."""

import re
from abc import ABC, abstractmethod
from contextlib import closing, suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, cast

from django.core.exceptions import ImproperlyConfigured
from django.db import Error

from ..drivers import marks, postgresql, xa
from ..drivers.steps import run
from ..drivers.branch import UNNAMED, Connection, OpenBranch, driver_connection
from ..errors import Mixed
from ..drivers.guard import Guard
from ..transport.names import Name
from ..drivers.psycopg import psycopg_branch_on
from . import shortcut
from .checks import check_driver
from .config import config
from .lazy_guard import LazyGuard
from .local_settings import LocalSettings
from .outermost import Method
from .wrappers import Wrapper, connect, is_stand_in

if TYPE_CHECKING:
    from .group import Frame, Group

SET_TRANSACTION = re.compile(rb"\s*SET\s+(?:SESSION\s+)?TRANSACTION\b[^;]*;?\s*", re.I)


def sets_transaction(statement: str | bytes) -> bool:
    """MariaDB and MySQL accept this statement only before a transaction has begun."""
    text = statement.encode(errors="replace") if isinstance(statement, str) else statement
    return SET_TRANSACTION.fullmatch(text) is not None


class Alias(ABC):
    """Like its wrapper, it belongs to one thread."""

    guard: Guard
    has_stand_ins = False  # Whether the tests use SQLite for any alias.
    join: Callable[[], None] | None = None  # Inside atomic_all(), it precedes each use of the alias.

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
        if wrapper.health_check_enabled:
            connect(wrapper)
        if wrapper.connection is not self.given:
            with wrapper.wrap_database_errors:
                self.driver = driver_connection(wrapper.connection)
            self.guard = self.new_guard()
            self.given = wrapper.connection
        self.start(frame, enter)
        self.group = frame.group

    def close(self) -> None:
        self.guard.release()
        if self.group is not None:
            self.group.release(self)
        self.group = self.branch = None

    def has_failed(self) -> bool:
        """Whether the transaction is already known not to commit."""
        return self.guard.violation is not None

    @abstractmethod
    def new_guard(self) -> Guard:
        """Returns the guard for all transactions of a new connection."""

    @abstractmethod
    def start(self, frame: Frame, enter: Method) -> None:
        """Enters Django's block, and guards the transaction, which begins with its first statement."""

    @abstractmethod
    def note_company(self) -> None:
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

    def new_guard(self) -> Guard:
        return LazyGuard(self.database, self.driver)

    def start(self, frame: Frame, enter: Method) -> None:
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
                self.guard.show_mark(marks.showing(self.database, self.driver))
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
        ended = self.guard.outcome_of_rollback()
        return (self.branch and run(self.branch.roll_back())) or ended

    def adopt(self) -> OpenBranch:
        branch = psycopg_branch_on(self.database, self.given, UNNAMED)
        branch.guard, branch.begun = self.guard, True
        return branch


class MysqlAlias(Alias):
    """Its three XA statements replace Django's COMMIT and two changes of the autocommit mode."""

    unused, has_compounds = True, False
    name: Name | None = None  # It is set after XA START.

    def new_guard(self) -> Guard:
        check_driver(self.wrapper, self.driver)
        guard = Guard(self.database)
        self.methods: dict[str, object] = {"query": self.query, "begin": partial(self.query, b"BEGIN"),
                                           "ping": self.ping, "connect": partial(guard.refuse, "connect()")}
        return guard

    def start(self, frame: Frame, enter: Method) -> None:
        self.send, self.unused, self.name, self.guard.violation = self.driver.query, True, None, None
        self.guard.saw_write = False
        self.guard.replace_all(self.driver, self.methods)
        try:
            frame.enter_in_autocommit_mode(enter)
        except BaseException:
            self.roll_back()
            raise

    def start_xa(self, counts_writes: bool = False) -> Name:
        if self.name is None:
            names = config().client._names
            name = names.derive(self.database, config().within)
            self.has_compounds = names.has_compounds(self.database, config().within)
            unused, self.unused = self.unused, False  # These statements are not the application's.
            try:
                self.writes_before = xa.start(self.driver, name.text, self.has_compounds, counts_writes,
                                              names.distances[self.database])
            finally:
                self.unused = unused
            self.name = name
        return self.name

    def ping(self, *_: object, **__: object) -> None:
        """It must not reconnect."""
        self.send(b"DO 0")

    def query(self, statement: str | bytes, *arguments: Any, **options: Any) -> Any:
        """All cursors of both drivers send their statements through this method."""
        self.guard.saw_write = self.guard.saw_write or xa.is_write(statement)
        if self.unused and not sets_transaction(statement):
            self.note_use()
        return self.send(statement, *arguments, **options)

    def note_company(self) -> None:
        """The server refuses an early end in any case."""

    def is_used(self) -> bool:
        return not self.unused

    def note_use(self) -> None:
        """Counting the writes is slow, and a transaction in a single database must not pay for it."""
        group, self.unused = self.group, False
        try:
            has_company = group is not None and len(group.members) > 1 and len(group.used()) > 1
            self.start_xa(has_company and config().client._one_phase and not self.guard.saw_write)
        except BaseException:
            self.unused = True
            raise
        if self.branch is not None:
            self.branch.unused = False
        if group is not None and has_company:
            with suppress(Error, self.wrapper.Database.Error):  # Without the count, the branch is prepared.
                group.coordinate()
                if config().client._one_phase:
                    cast(xa.XaBranch, self.branch).count_writes()

    def commit(self) -> None:
        if self.name is None:
            return
        self.send(f"XA END '{self.name.text}'".encode())
        try:
            self.send(f"XA COMMIT '{self.name.text}' ONE PHASE".encode())
        except Exception as error:
            xa.check_rejected(self.database, error)
            raise

    def roll_back(self) -> Mixed | None:
        self.guard.release()
        with suppress(Exception):  # A closed connection has no transaction.
            if self.name is not None:
                return run((self.branch or self.adopt()).roll_back())
        return None

    def adopt(self) -> OpenBranch:
        branch = xa.XaBranch(self.database, self.given, self.start_xa(), self.has_compounds)
        branch.guard = self.guard
        branch.adopt()
        branch.unused, branch.writes_before = self.unused, self.writes_before
        return branch


def new_alias(wrapper: Wrapper, database: str, groups: list[Group]) -> Alias:
    if is_stand_in(wrapper):
        return PostgresqlAlias(wrapper, database, groups)  # Its blocks are rehearsals, which begin no branch.
    if wrapper.vendor not in ("postgresql", "mysql") or not wrapper.settings_dict["AUTOCOMMIT"]:
        raise ImproperlyConfigured(f"Assent cannot commit the alias {wrapper.alias!r}, which must be a PostgreSQL, "
                                   'MariaDB or MySQL database with AUTOCOMMIT; remove it from ASSENT["DATABASES"]')
    if wrapper.vendor == "mysql":
        return MysqlAlias(wrapper, database, groups)
    return PostgresqlAlias(wrapper, database, groups)
