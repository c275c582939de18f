"""A branch in MariaDB or MySQL."""

from contextlib import closing, suppress
from functools import partial
from typing import Any, Callable

from .. import rules
from . import batch, marks
from .batch import Row, is_among
from ..distance import Distance
from .branch import Connection, OpenBranch, already_in_transaction, is_psycopg, is_xa, unknown_commit, wrong_kind
from ..errors import Mixed
from ..transport.names import Name
from ..values import Branch

XAER_RMFAIL, XAER_OUTSIDE = (1399,), (1400,)  # How the arguments of these errors of MariaDB and MySQL begin.


def is_write(statement: str | bytes) -> bool:
    start = statement if isinstance(statement, str) else str(statement[:80], "latin-1")
    return rules.WRITING_STATEMENT.match(start) is not None


def check_rejected(database: str, error: Exception) -> None:
    """Raises Unknown unless this error of a one-phase commit proves that nothing has committed."""
    if not is_among(error, rules.XA_REJECTIONS):
        raise unknown_commit(database, error) from error


def start(connection: Connection, name: str, has_compounds: bool, counts_writes: bool,
          distance: Distance) -> list[Row]:
    """Begins a branch. If that needs no further request, it can return the session's counts of writes."""
    counts_writes = counts_writes and (has_compounds or batch.is_possible(connection, distance))
    with marks.taking(connection) as first:
        statements = [*first, f"XA START '{name}'", *[rules.COUNT_WRITES] * counts_writes]
        if has_compounds and len(statements) > 1:
            statements = [f"BEGIN NOT ATOMIC {'; '.join(statements)}; END"]
        return list(batch.run(connection, statements, distance))


class XaBranch(OpenBranch):
    """MariaDB and MySQL themselves refuse to begin inside a transaction, and to commit inside a branch."""

    def __init__(self, database: str, connection: Connection, branch: Branch | Name, has_compounds: bool) -> None:
        if isinstance(branch, Name):
            self.derived, branch = branch, Branch(branch.text, [f"XA START '{branch.text}'"], [])
        super().__init__(database, connection, branch)
        self.has_compounds = has_compounds
        self.counts_writes = False  # Whether it is worth finding out that the branch has only read.
        self.observed = 0  # The number of statements that observe() has seen, beginning with XA START.
        self.writes_before: list[Any] = []
        self.idle = False  # Whether XA END has run.

    async def start(self) -> None:
        if is_psycopg(self.connection):
            raise wrong_kind(self.database, self.branch)
        self.begun = True
        can_postpone = hasattr(self.connection, "affected_rows")
        counts_at_once = self.distance.is_far or marks.driver_of(self.connection) != "pymysql"
        try:
            self.writes_before = start(self.connection, self.branch.name, self.has_compounds,
                                       self.counts_writes and counts_at_once, self.distance)
        except Exception as error:
            if error.args[:1] in (XAER_RMFAIL, XAER_OUTSIDE):
                self.begun = False
                raise already_in_transaction(self.database) from error
            raise
        self.session = self.current_session()  # The driver may have reconnected for these statements.
        self.adopt()
        if self.counts_writes and can_postpone:
            self.guard.replace(self.connection, query=partial(self.observe, self.connection.query))
            self.observed = 1
        if self.counts_writes and not self.is_empty():
            self.count_writes()

    def observe(self, send: Callable[..., object], statement: str | bytes, *arguments: Any, **options: Any) -> object:
        """Postpones the count until the block's first statement, which often makes it unnecessary."""
        is_first = self.is_empty()
        self.observed += 1
        self.guard.saw_write = self.guard.saw_write or is_write(statement)
        if is_first:
            self.count_writes()
        return send(statement, *arguments, **options)

    def is_empty(self) -> bool:
        """The driver's count of rows reveals a statement that has bypassed observe(). Only PyMySQL keeps it."""
        return self.observed == 1 and not self.connection.affected_rows()

    def execute(self, *statements: str) -> None:
        with closing(self.connection.cursor()) as cursor:
            for statement in statements:
                cursor.execute(statement)

    def adopt(self) -> None:
        """Takes charge of the branch after its XA START."""
        self.begun = True
        self.guard.forbid(self.connection, "commit", "rollback", "connect")
        self.guard.replace(self.connection, ping=lambda *_, **__: self.execute("DO 0"))  # It must not reconnect.

    def rows(self, query: str) -> list[Row]:
        return list(batch.through_cursor(self.connection, query))

    def count_writes(self) -> None:
        """Unless this call precedes the block's statements, the branch counts as one that has written."""
        if not self.guard.saw_write and not self.writes_before:
            self.writes_before = self.rows(rules.COUNT_WRITES)

    async def verify(self) -> None:
        """XA END does that, on every path to a commit."""

    async def has_written(self) -> bool:
        if self.guard.saw_write:
            return True
        if not self.is_empty() and (not self.writes_before or self.rows(rules.COUNT_WRITES) != self.writes_before):
            return True
        self.end()
        return False

    def end(self) -> None:
        if not self.idle:
            self.execute(f"XA END '{self.branch.name}'")
            self.idle = True

    async def commit(self) -> None:
        self.end()
        try:
            self.execute(f"XA COMMIT '{self.branch.name}' ONE PHASE")
        except Exception as error:
            check_rejected(self.database, error)
            raise
        self.begun = False

    def accept(self, fresh: Branch) -> None:
        if not is_xa(fresh):
            raise wrong_kind(self.database, fresh)
        self.template.check(self.database, self.derived)

    async def detach(self) -> None:
        statements = self.template.prepare(self.branch.name, self.id, self.overlaps)
        try:
            for _ in batch.run(self.connection, statements, self.distance):
                self.note_kept_writes()
        except Exception as error:
            self.rejected = is_among(error, rules.XA_REJECTIONS + rules.JOURNAL_REJECTIONS)
            if self.overlaps and not (self.rejected and len(statements) == 1):
                with suppress(Exception):  # Only a compound statement has a handler, which a KILL skips.
                    self.execute(f"DO RELEASE_LOCK('{self.branch.name}')")
            raise

    def can_overlap(self) -> bool:
        """It saves nothing if each statement needs a request."""
        members = self.template.members
        return "overlapped" in members and ("compound" in members or batch.is_possible(self.connection, self.distance))

    def needs_rest(self) -> bool:
        return self.may_be_prepared and not self.rejected and "rest_ms" in self.template.members

    async def abandon(self) -> None:
        self.hold_socket()
        self.disconnect()  # In mysqlclient, close() would make the application's own close() fail.

    def note_kept_writes(self) -> None:
        self.ended = Mixed({"reason": "NOT_TRANSACTIONAL",
                            "message": f"{self.database}: the block was rolled back, except for any writes to "
                                       "non-transactional tables. Check those tables, and convert them to InnoDB"})

    def execute_rollback(self, statement: str) -> None:
        self.execute(statement)
        connection = self.connection
        count = connection.warning_count() if hasattr(connection, "warning_count") else getattr(
            getattr(connection, "_result", None), "warning_count", 1)
        warnings = self.rows("SHOW WARNINGS") if count else []
        if any(int(row[1]) in rules.INCOMPLETE_ROLLBACK for row in warnings):
            self.note_kept_writes()

    async def undo(self) -> None:
        roll_back = f"XA ROLLBACK '{self.branch.name}'"
        may_be_detached = self.needs_rest()
        if not self.has_prepared:
            with suppress(Exception):
                self.execute(f"XA END '{self.branch.name}'")
                may_be_detached = False
        if may_be_detached and await self.withdraw(self):
            return
        try:
            self.execute_rollback(roll_back)
        except Exception as error:
            if error.args[:1] != XAER_OUTSIDE or not self.may_be_prepared:
                raise
            # MariaDB rolls back a branch that has left its connection only in autocommit mode.
            self.execute("ROLLBACK", "SET autocommit = 1")
            try:
                self.execute(roll_back)
            finally:
                self.execute("SET autocommit = 0")
