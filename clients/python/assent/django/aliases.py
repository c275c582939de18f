"""The transaction of one enlisted alias. It is the database's own until a group needs it as a branch."""

from __future__ import annotations

from abc import ABC, abstractmethod
from contextlib import suppress
from functools import cache
from typing import TYPE_CHECKING, Any, cast

from django.core.exceptions import ImproperlyConfigured
from django.db import Error
from django.db.backends.utils import debug_transaction

from .. import postgresql, xa
from ..drivers import UNNAMED, Connection, OpenBranch
from ..guard import Guard
from .config import config
from .state import Wrapper, mark_closed, mark_open

if TYPE_CHECKING:
    from .group import Frame, Group


class Alias(ABC):
    """Like its wrapper, it belongs to one thread."""

    def __init__(self, wrapper: Wrapper, database: str, groups: list[Group]) -> None:
        self.wrapper, self.database = wrapper, database
        self.groups = groups  # The thread's open groups, the innermost one last. All its aliases share the list.
        self.frames: list[Frame | None] = []  # One for each block that is entered. None: Django handles the block.
        self.driver: Connection = None
        self.group: Group | None = None  # It is set while the transaction is open.
        self.guard: Guard | None = None
        self.branch: OpenBranch | None = None

    def begin(self, block: object, group: Group) -> None:
        wrapper = self.wrapper
        if wrapper.health_check_enabled:
            wrapper.close_if_health_check_failed()
            wrapper.ensure_connection()
        self.driver = wrapper.connection
        with wrapper.wrap_database_errors:
            self.start()
        mark_open(wrapper, block)
        self.group = group
        self.log("BEGIN")

    def close(self, committed: bool) -> None:
        self.group = self.guard = self.branch = None
        mark_closed(self.wrapper, committed)
        self.log("COMMIT" if committed else "ROLLBACK")

    def log(self, statement: str) -> None:
        """Makes the entry that Django would make, which assertNumQueries() counts."""
        if self.wrapper.queries_logged:
            with debug_transaction(self.wrapper, statement):
                pass

    @abstractmethod
    def start(self) -> None:
        """Begins the transaction."""

    @abstractmethod
    def protect(self) -> None:
        """Keeps the application from ending the transaction, now that another alias depends on it."""

    @abstractmethod
    def is_used(self) -> bool:
        """Whether the application may have run a statement in the transaction."""

    @abstractmethod
    def commit(self) -> None:
        """Commits a transaction that has not become a branch."""

    @abstractmethod
    def roll_back(self) -> None:
        """Rolls back such a transaction."""

    @abstractmethod
    def adopt(self) -> OpenBranch:
        """Returns the transaction as a branch."""


class PostgresqlAlias(Alias):
    def start(self) -> None:
        self.driver.autocommit = self.lost_work = False
        if hasattr(type(self.driver), "rollback"):  # A proxy's class may lack it.
            getattr(self.driver, "__dict__", {}).setdefault("rollback", self.note_rollback)

    def note_rollback(self) -> None:
        """As in Django, the driver's rollback() is allowed while the alias is alone."""
        self.lost_work |= self.is_used()
        type(self.driver).rollback(self.driver)

    def close(self, committed: bool) -> None:
        if self.driver.rollback == self.note_rollback:
            del self.driver.rollback
        super().close(committed)

    def protect(self) -> None:
        if self.guard is None and self.branch is None and not self.wrapper.closed_in_transaction:
            self.guard = Guard(self.database)
            self.guard.forbid(self.driver, "commit", "rollback")
            self.guard.screen(self.driver)
            if self.lost_work:
                with suppress(RuntimeError):  # The commit raises it.
                    self.guard.refuse("rollback()")

    def status(self) -> int:
        return int((getattr(self.driver, "pgconn", None) or self.driver.info).transaction_status)

    def is_used(self) -> bool:
        return self.status() != postgresql.IDLE

    def commit(self) -> None:
        driver = self.driver
        if driver.closed:
            driver.cursor()  # It raises the driver's error, and no COMMIT is in doubt.
        if self.status() == postgresql.FAILED:
            raise postgresql.statement_failed(self.database)
        try:
            driver.commit()
        except Exception as error:
            postgresql.check_rejected(self.database, error, driver.closed)
            raise

    def roll_back(self) -> None:
        self.driver.rollback()

    def adopt(self) -> OpenBranch:
        branch = postgresql.PostgresqlBranch(self.database, self.driver, UNNAMED)
        branch.guard = self.guard or branch.guard
        branch.guard.release()
        branch.adopt()
        return branch


class MysqlAlias(Alias):
    """Its three XA statements replace Django's COMMIT and two changes of the autocommit mode."""

    def __init__(self, wrapper: Wrapper, database: str, groups: list[Group]) -> None:
        super().__init__(wrapper, database, groups)
        self.unused = False
        base: Any = type(wrapper)
        wrapper.__class__ = watched(base)

    def start(self) -> None:
        self.name = config().client._names.derive(self.database, config().within)
        self.driver.query(f"XA START '{self.name.text}'".encode())
        self.unused = True

    def protect(self) -> None:
        """The server does that."""

    def is_used(self) -> bool:
        return not self.unused

    def note_use(self) -> None:
        """Counting the writes takes a round trip, which a transaction in a single database must not pay."""
        group, self.unused = self.group, False
        if self.branch is not None:
            self.branch.unused = False
        if group is not None and len(group.used()) > 1:
            with suppress(Error, self.wrapper.Database.Error):  # Without the count, the branch is prepared.
                group.coordinate()
                if config().client._one_phase:
                    cast(xa.XaBranch, self.branch).count_writes()

    def commit(self) -> None:
        self.driver.query(f"XA END '{self.name.text}'".encode())
        try:
            self.driver.query(f"XA COMMIT '{self.name.text}' ONE PHASE".encode())
        except Exception as error:
            xa.check_rejected(self.database, error)
            raise

    def roll_back(self) -> None:
        with suppress(Exception):
            self.driver.query(f"XA END '{self.name.text}'".encode())
        self.driver.query(f"XA ROLLBACK '{self.name.text}'".encode())

    def adopt(self) -> OpenBranch:
        branch = xa.XaBranch(self.database, self.driver, self.name, config().client._surveys)
        branch.adopt()
        branch.unused = self.unused
        return branch


@cache
def watched(base: Any) -> type:
    """Returns a subclass of a wrapper's class that reports the first use of the connection in a transaction."""

    def connection(wrapper: Wrapper) -> Connection:
        attributes = wrapper.__dict__
        if (alias := attributes.get("assent_alias")) is not None and alias.unused:
            alias.note_use()
        return attributes["connection"]

    def set_connection(wrapper: Wrapper, value: Connection) -> None:
        wrapper.__dict__["connection"] = value

    def validate_no_broken_transaction(wrapper: Wrapper) -> None:
        connection(wrapper)  # A cursor that is older than the transaction calls only this method.
        base.validate_no_broken_transaction(wrapper)

    return type(base.__name__, (base,), {
        "__module__": base.__module__,
        "connection": property(connection, set_connection),
        "validate_no_broken_transaction": validate_no_broken_transaction})


def new_alias(wrapper: Wrapper, database: str, groups: list[Group]) -> Alias:
    if wrapper.vendor not in ("postgresql", "mysql") or not wrapper.settings_dict["AUTOCOMMIT"]:
        raise ImproperlyConfigured(f"Assent cannot commit the alias {wrapper.alias!r}, which must be a PostgreSQL, "
                                   'MariaDB or MySQL database with AUTOCOMMIT; remove it from ASSENT["DATABASES"]')
    if wrapper.vendor == "mysql":
        return MysqlAlias(wrapper, database, groups)
    return PostgresqlAlias(wrapper, database, groups)
