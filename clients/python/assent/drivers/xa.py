"""A branch in MariaDB or MySQL."""

import re
from contextlib import suppress
from functools import partial
from typing import Any, Callable, Iterable, Iterator

from .. import rules
from ..errors import Aborted, Mixed
from ..transport.names import Name, Names
from ..values import Branch
from . import batch, marks
from .batch import Row, is_among
from .branch import Connection, OpenBranch, already_in_transaction, is_xa, unknown_commit, wrong_kind
from .guard import SET_TRANSACTION, Guard
from .lexer import code_of
from .screens import screen_driver

XAER_RMFAIL, XAER_OUTSIDE = (1399,), (1400,)  # How the arguments of these errors of MariaDB and MySQL begin.
LEVEL = re.compile(r"SERIALIZABLE|REPEATABLE\s+READ|READ\s+\w*COMMITTED", re.I)
OWN_METHODS = "commit", "rollback", "connect", "begin"
UNBUFFERED = 1 << 63  # A driver reports more rows than this, or -1, if it has yet to read them.


class XaGuard(Guard):
    """The server itself refuses to end a branch early. This guard notes the locks that a prepare could free."""

    forbids_end = False
    has_shared_read = has_failed = False
    gap_reads = 0
    exclusive_read = ""  # The last statement, while it counts as a gap read only because its rows are unknown.
    kept_writes: Mixed | None = None  # The outcome of a rollback after a write to a non-transactional table.

    def see(self, text: str, connection: Any, parameters: object = None) -> None:
        self.exclusive_read = ""
        super().see(text, connection, parameters)
        if self.entered and ("for" in (lower := text.lower()) and "update" in lower or "share" in lower):
            code = code_of(text, connection)
            self.has_shared_read |= bool(rules.SHARED_READ.search(code))
            if rules.EXCLUSIVE_READ.search(code) and not rules.SKIPPING_READ.search(code):
                self.gap_reads += 1
                self.exclusive_read = "" if rules.RANGE_READ.search(code) else code

    def note_rows(self, rows: int | None) -> None:
        if rows is not None:
            code, self.exclusive_read = self.exclusive_read, ""
            self.gap_reads -= rows == 1 or 1 < rows < UNBUFFERED and bool(rules.LISTING_READ.search(code))

    def note_error(self, warnings: Iterable[Row]) -> None:
        self.has_failed = True
        self.note_rows(1 if self.exclusive_read else None)
        if any(int(row[1]) in rules.INCOMPLETE_ROLLBACK for row in warnings or ()):
            self.violation = self.note_kept_writes()

    def note_kept_writes(self) -> Mixed:
        self.kept_writes = Mixed({"reason": "NOT_TRANSACTIONAL", "message": f"{self.database}: the block was rolled "
                                  "back, except for any writes to non-transactional tables. Check those tables, and "
                                  "convert them to InnoDB"})
        return self.kept_writes


class XaBranch(OpenBranch):
    """MariaDB and MySQL themselves refuse to begin inside a transaction, and to commit inside a branch."""

    guard: XaGuard
    new_guard = XaGuard
    derived: Name | None = None
    is_lazy = False  # Whether XA START waits for the first statement. That needs a blocking driver.
    level = ""  # The isolation level, if the package has set it, or has seen the block do that.
    keeps_locks = False  # Whether an earlier attempt has needed SERIALIZABLE.
    has_company: Callable[[], bool] = bool  # Whether it is worth finding out that the branch has only read.
    writes_before: list[Row] | None = None
    has_started = False
    idle = False  # Whether XA END has run.

    def __init__(self, database: str, connection: Connection, names: Names, within: float) -> None:
        super().__init__(database, connection, names, within)
        self.driver = marks.unwrapped(self.connection)

    def derive_name(self) -> None:
        if self.derived is None:
            self.derived = self.names.derive(self.database, self.within)
            self.branch = Branch(self.derived.text, [f"XA START '{self.derived.text}'"], [])

    async def start(self) -> None:
        self.open()

    def open(self) -> None:
        screen_driver(kind := marks.driver_of(self.driver))
        if kind is None or not hasattr(self.driver, "show_warnings"):
            raise TypeError(f"Assent cannot see the statements of {self.database}; use psycopg, PyMySQL or mysqlclient")
        self.begun, self.unused = True, self.driver is self.connection
        if not self.is_lazy:
            self.start_xa(self.has_company() and (self.distance.is_far or not self.unused))
            self.session = self.current_session()  # The driver may have reconnected for these statements.
        methods: dict[str, object] = dict.fromkeys(OWN_METHODS, partial(self.guard.refuse, "ending the transaction"))
        self.guard.before = self.before
        self.guard.attach(self.driver, methods | {"ping": self.ping} if self.unused else methods)

    def ping(self, *_: object, **__: object) -> None:
        """It must not reconnect."""
        with self.guard.paused():
            self.execute("DO 0")

    def start_xa(self, counts_writes: bool) -> None:
        self.derive_name()
        self.guard.mark = marks.new_mark()
        statements = [*[rules.KEEP_LOCKS] * self.keeps_locks, rules.TAKE_MARK % self.guard.mark, *self.branch.begin]
        self.level = "SERIALIZABLE" if self.keeps_locks else self.level
        self.has_started = True
        try:
            rows = list(self.run(*statements, *[rules.COUNT_WRITES] * counts_writes))
        except Exception as error:
            if error.args[:1] in (XAER_RMFAIL, XAER_OUTSIDE, (1568,)):
                self.has_started = False
                self.execute(rules.RELEASE_MARK % self.guard.mark)
                raise already_in_transaction(self.database) from error
            raise
        self.writes_before = rows if counts_writes else None

    def before(self, statement: str, _: object) -> None:
        """Postpones the begin and the count until the first statement, which often makes the count unnecessary."""
        if not self.has_started and SET_TRANSACTION.fullmatch(statement):  # It must precede the begin.
            self.level = "-".join(found[0].upper().split()) if (found := LEVEL.search(statement)) else self.level
            return
        self.guard.before = None
        if self.unused:
            self.unused, self.guard.is_paused = False, True
            try:
                counts_writes = self.has_company() and not rules.WRITING_STATEMENT.match(statement)
                if not self.has_started:
                    self.start_xa(counts_writes)
                elif counts_writes and self.writes_before is None:
                    self.writes_before = self.rows(rules.COUNT_WRITES)
            except Exception as error:
                self.guard.before = partial(self.guard.fail, error)
                self.guard.fail(error)
            finally:
                self.guard.is_paused = False

    def execute(self, *statements: str) -> None:
        for statement in statements:
            self.rows(statement)

    def run(self, *statements: str) -> Iterator[Row]:
        """Sends the statements in one request if it can. The server skips those after an error."""
        if "compound" in self.distance.members:
            return batch.through_cursor(self.connection, f"BEGIN NOT ATOMIC {'; '.join(statements)}; END")
        return batch.run(self.connection, statements, self.distance)

    def rows(self, query: str) -> list[Row]:
        return list(batch.through_cursor(self.connection, query))

    async def verify(self) -> None:
        """XA END does that, on every path to a commit."""

    async def has_written(self) -> bool:
        return self.guard.saw_write or self.writes_before is None or self.rows(rules.COUNT_WRITES) != self.writes_before

    async def verify_reader(self) -> None:
        if self.has_started and not self.idle:
            self.execute(f"XA END '{self.branch.name}'")
            self.idle = True

    async def commit(self) -> None:
        if self.guard.has_failed:  # The connection may already be lost, and the outcome would then be unknown.
            await self.verify_reader()
        try:
            if self.has_started:
                list(self.run(*[f"XA END '{self.branch.name}'"] * (not self.idle),
                              f"XA COMMIT '{self.branch.name}' ONE PHASE", rules.RELEASE_MARK % self.guard.mark))
        except Exception as error:
            if not is_among(error, rules.XA_REJECTIONS):  # Only these errors prove that nothing has committed.
                raise unknown_commit(self.database, error) from error
            raise
        self.begun = False

    async def accept(self, fresh: Branch) -> None:
        if not is_xa(fresh):
            raise wrong_kind(self.database, fresh)
        if not self.has_started:
            self.start_xa(False)
        assert self.derived is not None
        self.template.check(self.database, self.derived)
        guard = self.guard
        if (guard.has_shared_read or guard.gap_reads) and not self.template.members.get("keeps_locks"):
            level = self.level or self.rows(rules.SESSION_ISOLATION)[0][0]
            if level != "SERIALIZABLE" and (guard.has_shared_read or level == "REPEATABLE-READ"):
                raise Aborted({"reason": "LOCK_NOT_KEPT", "repeatable": True,
                               "message": rules.LOCK_ADVICE % self.database})

    async def detach(self) -> None:
        statements = self.template.prepare(self.branch.name, self.id, self.overlaps)
        try:
            for _ in self.run(*statements, rules.RELEASE_MARK % self.guard.mark):
                self.ended = self.guard.note_kept_writes()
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
        self.note_socket()
        marks.disconnect(self.identity)  # In mysqlclient, close() would make the application's own close() fail.

    async def undo(self) -> None:
        if not self.has_started:
            return
        roll_back = f"XA ROLLBACK '{self.branch.name}'"
        may_be_detached = self.needs_rest()
        if not self.has_prepared:
            with suppress(Exception):
                list(self.run(rules.RELEASE_MARK % self.guard.mark, f"XA END '{self.branch.name}'"))
                may_be_detached = False
        if may_be_detached and await self.withdraw(self):
            return
        try:
            self.execute(roll_back)
            connection = self.connection
            if connection.warning_count() if hasattr(connection, "warning_count") else getattr(
                    getattr(connection, "_result", None), "warning_count", 1):
                self.guard.note_error(self.rows("SHOW WARNINGS"))
                self.ended = self.ended or self.guard.kept_writes
        except Exception as error:
            if error.args[:1] != XAER_OUTSIDE or not self.may_be_prepared:
                raise
            # MariaDB rolls back a branch that has left its connection only in autocommit mode.
            self.execute("ROLLBACK", "SET autocommit = 1")
            try:
                self.execute(roll_back)
            finally:
                self.execute("SET autocommit = 0")
