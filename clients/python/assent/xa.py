"""A branch in MariaDB or MySQL."""

from __future__ import annotations

import math
import time
from binascii import unhexlify
from contextlib import closing, suppress
from functools import partial
from typing import Any, Callable, NamedTuple

from . import rules
from .drivers import Connection, OpenBranch, already_in_transaction, is_psycopg, is_xa, unknown_commit, wrong_kind
from .errors import Aborted, Mixed
from .names import ID_DIGITS, Name, renamed
from .values import Branch

IN_TRANSACTION = 1  # A bit in the server status of MariaDB and MySQL.
XAER_RMFAIL, XAER_OUTSIDE = (1399,), (1400,)  # How the arguments of these errors of MariaDB and MySQL begin.

SURVEY_SECONDS = 60


class Survey(NamedTuple):
    """The facts about a server that a prepare needs."""

    is_mariadb: bool
    needs_probe: bool
    journal_prefix: str  # The journal's quoted schema and a dot, or an empty string.
    expiry: float


Surveys = dict[str, Survey]  # The key is the part of a branch name that identifies the cluster and the participant.


def is_write(statement: str | bytes) -> bool:
    start = statement if isinstance(statement, str) else str(statement[:80], "latin-1")
    return rules.WRITING_STATEMENT.match(start) is not None


def is_among(error: Exception, numbers: list[int]) -> bool:
    return bool(error.args) and error.args[0] in numbers


def check_rejected(database: str, error: Exception) -> None:
    """Raises Unknown unless this error of a one-phase commit proves that nothing has committed."""
    if not is_among(error, rules.XA_REJECTIONS):
        raise unknown_commit(database, error) from error


def rows_of(connection: Connection, query: str) -> list[tuple[Any, ...]]:
    with closing(connection.cursor()) as cursor:
        cursor.execute(query)
        rows = cursor.fetchall() if cursor.description else []
        return [tuple(row.values() if isinstance(row, dict) else row) for row in rows]


def start_counting(connection: Connection, name: str) -> list[tuple[Any, ...]]:
    """Begins a branch, and returns the session's counts of writes. MySQL skips the comments, and returns none."""
    return rows_of(connection, f"/*M! BEGIN NOT ATOMIC */ XA START '{name}' /*M! ; {rules.COUNT_WRITES}; END */")


class XaBranch(OpenBranch):
    """MariaDB and MySQL themselves refuse to begin inside a transaction, and to commit inside a branch."""

    def __init__(self, database: str, connection: Connection, branch: Branch | Name, surveys: Surveys) -> None:
        if isinstance(branch, Name):
            self.derived, branch = branch, Branch(branch.text, [f"XA START '{branch.text}'"], [])
        super().__init__(database, connection, branch)
        self.surveys = surveys
        self.counts_writes = False  # Whether it is worth finding out that the branch has only read.
        self.observed = 0  # The number of statements that observe() has seen, beginning with XA START.
        self.writes_before: list[Any] = []
        self.idle = False  # Whether XA END has run.

    async def start(self) -> None:
        if is_psycopg(self.connection):
            raise wrong_kind(self.database, self.branch)
        self.begun = True
        if self.counts_writes and hasattr(self.connection, "affected_rows"):
            self.guard.replace(self.connection, query=partial(self.observe, self.connection.query))
        try:
            if self.counts_writes and (self.distance.is_far or not hasattr(self.connection, "affected_rows")):
                self.writes_before = start_counting(self.connection, self.branch.name)
            else:
                self.execute(*self.branch.begin)
        except Exception as error:
            if error.args[:1] in (XAER_RMFAIL, XAER_OUTSIDE):
                self.begun = False
                self.guard.release()
                raise already_in_transaction(self.database) from error
            raise
        self.session = self.current_session()  # The driver may have reconnected for these statements.
        self.adopt()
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

    def rows(self, query: str) -> list[tuple[Any, ...]]:
        return rows_of(self.connection, query)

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
        self.branch = renamed(self.database, fresh, self.derived)

    async def detach(self) -> None:
        survey = self.survey()
        statements = [each.replace("INTO ", "INTO " + survey.journal_prefix, 1)
                      if rules.UNQUALIFIED_JOURNAL.match(each) else each for each in self.branch.prepare_for(self.id)]
        if survey.is_mariadb:
            try:
                self.probe_and_execute(statements)
            except Exception as error:
                self.note_failure(error)
                raise
        else:
            if survey.needs_probe:
                self.execute("SAVEPOINT assent_probe")
                self.execute_rollback("ROLLBACK TO assent_probe")
            self.execute(*statements)
            self.check_detached()

    def note_failure(self, error: Exception) -> None:
        self.rejected = is_among(error, rules.XA_REJECTIONS + rules.UNREADABLE)
        if is_among(error, rules.UNREADABLE):
            self.surveys.pop(self.branch.name[:-ID_DIGITS], None)
        if self.overlaps and not self.rejected:
            with suppress(Exception):  # A statement that is killed runs no handler.
                self.execute(f"DO RELEASE_LOCK('{self.branch.name}')")

    def can_overlap(self) -> bool:
        """In MySQL, the prepare takes several requests, and a check follows it."""
        with self.errors():
            return self.survey().is_mariadb

    async def abandon(self) -> None:
        self.hold_socket()
        self.disconnect()  # In mysqlclient, close() would make the application's own close() fail.

    def survey(self) -> Survey:
        """Only the facts about MySQL's tables expire."""
        stem, now = self.branch.name[:-ID_DIGITS], time.monotonic()
        if (survey := self.surveys.get(stem)) is None or now >= survey.expiry:
            is_mariadb = bool(self.rows(rules.IS_MARIADB))
            needs_probe = is_mariadb or bool(self.rows(rules.HAS_OTHER_ENGINES))
            expiry = math.inf if is_mariadb else now + SURVEY_SECONDS
            survey = self.surveys[stem] = Survey(is_mariadb, needs_probe, self.find_journal(stem), expiry)
        return survey

    def find_journal(self, stem: str) -> str:
        """The connection may have another default schema than the participant, and even another journal there."""
        if not (table := rules.UNQUALIFIED_JOURNAL.match(self.branch.prepare[0])):
            return ""
        schemas = self.rows(rules.JOURNAL_SCHEMAS % table[1])
        for digits, in schemas:
            prefix = "`" + unhexlify(digits).decode().replace("`", "``") + "`."
            try:
                if len(schemas) == 1 or self.rows(rules.JOURNAL_IDENTITY % (prefix, table[1], stem)):
                    return prefix
            except Exception as error:
                if not is_among(error, rules.UNREADABLE):
                    raise
        return ""

    def probe_and_execute(self, statements: list[str]) -> None:
        *first, prepare = statements
        body = "; ".join([*first, rules.WITHOUT_WARNINGS % prepare, rules.END_DETACHED])
        if self.overlaps:
            name = self.branch.name
            body = rules.WHILE_LOCKED % (name, name, body, name)
        try:
            self.execute(rules.PROBE_AND_RUN % (rules.STOP_AT_PROBE, body))
        except Exception as error:
            if not is_among(error, rules.INCOMPLETE_ROLLBACK):
                raise
            self.note_kept_writes()
            self.execute(f"BEGIN NOT ATOMIC {body}; END")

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

    def check_detached(self) -> None:
        """Raises Aborted if the connection still holds the prepared branch, which Assent could not commit then."""
        if not getattr(self.connection, "server_status", IN_TRANSACTION) & IN_TRANSACTION:
            return  # PyMySQL shows the server status, which saves a round trip.
        try:
            self.execute("ROLLBACK AND NO CHAIN NO RELEASE")
        except Exception as error:
            if error.args[:1] != XAER_RMFAIL:
                raise
            why = "the server did not detach the branch from the connection; set xa_detach_on_prepare to ON"
            raise Aborted({"reason": "SQL_FAILED", "message": f"{self.database}: {why}"}) from error

    async def undo(self) -> None:
        roll_back = f"XA ROLLBACK '{self.branch.name}'"
        with suppress(Exception):
            self.execute(f"XA END '{self.branch.name}'")
        survey = self.surveys.get(self.branch.name[:-ID_DIGITS])
        if self.may_be_prepared and not (survey and survey.is_mariadb):
            with suppress(Exception):
                self.execute(rules.AWAIT_XA_RECOVER)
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
