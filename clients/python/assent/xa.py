"""A branch in MariaDB or MySQL."""

from __future__ import annotations

import re
import time
from binascii import unhexlify
from contextlib import closing, suppress
from typing import Any, NamedTuple

from .drivers import Connection, OpenBranch, already_in_transaction, is_psycopg, is_xa, unknown_commit, wrong_kind
from .errors import Aborted, Mixed
from .names import ID_DIGITS, Name, renamed
from .values import Branch

IN_TRANSACTION = 1  # A bit in the server status of MariaDB and MySQL.
XAER_RMFAIL, XAER_OUTSIDE = (1399,), (1400,)  # How the arguments of these errors of MariaDB and MySQL begin.

# A rollback to a savepoint warns if the transaction has written a non-transactional table, and Aria refuses the
# savepoint. Only MariaDB executes the comments, where the test shares a round trip with other statements.
INCOMPLETE_ROLLBACK = 1196
PROBE = ("/*M! BEGIN NOT ATOMIC BEGIN DECLARE EXIT HANDLER FOR 1178, 1196 SET @assent_kept = 1; BEGIN */ "
         "SAVEPOINT assent_probe /*M! ; ROLLBACK TO assent_probe; SET @assent_kept = 0; END; END; {}; "
         "SELECT 1 FROM DUAL WHERE @assent_kept; END */")
# Returns a row in MariaDB, which skips the comment, and in MySQL if there is a non-transactional table.
NEEDS_PROBE = ("SELECT 1 /*!80000 FROM information_schema.tables WHERE engine <> 'InnoDB' "
               "AND table_schema NOT IN ('mysql', 'performance_schema') */ LIMIT 1")
SURVEY_SECONDS = 60
JOURNAL = re.compile(r"(?<=^INSERT INTO )`?([\w-]+)`?(?= )")  # It matches a name without a schema.
UNREADABLE = ((1054,), (1142,), (1143,), (1146,))  # A table or column does not exist, or the user may not read it.

# Other sources of this knowledge need the PROCESS privilege.
COUNT_WRITES = "SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete')"
# After these errors of a commit, nothing has committed: a deadlock, a read-only server, and XA's own errors.
REJECTIONS = (1213, 1290, 1397, 1399, 1402, 1613, 1614)


class Survey(NamedTuple):
    """The facts about a server that a prepare needs."""

    needs_probe: bool
    journal_prefix: str  # The journal's quoted schema and a dot, or an empty string.
    expiry: float


Surveys = dict[str, Survey]  # The key is the part of a branch name that identifies the cluster and the participant.


def check_rejected(database: str, error: Exception) -> None:
    """Raises Unknown unless this error of a one-phase commit proves that nothing has committed."""
    if not error.args or error.args[0] not in REJECTIONS:
        raise unknown_commit(database, error) from error


class XaBranch(OpenBranch):
    """MariaDB and MySQL themselves refuse to begin inside a transaction, and to commit inside a branch."""

    def __init__(self, database: str, connection: Connection, branch: Branch | Name, surveys: Surveys) -> None:
        if isinstance(branch, Name):
            self.derived, branch = branch, Branch(branch.text, [f"XA START '{branch.text}'"], [])
        super().__init__(database, connection, branch)
        self.surveys = surveys
        self.counts_writes = False  # Whether start() calls count_writes().
        self.writes_before: list[Any] = []
        self.idle = False  # Whether XA END has run.

    def start(self) -> None:
        if is_psycopg(self.connection):
            raise wrong_kind(self.database, self.branch)
        self.begun = True
        try:
            self.execute(*self.branch.begin)
        except Exception as error:
            if error.args[:1] in (XAER_RMFAIL, XAER_OUTSIDE):
                self.begun = False
                raise already_in_transaction(self.database) from error
            raise
        self.session = self.current_session()  # The driver may have reconnected for these statements.
        self.adopt()
        if self.counts_writes:
            self.count_writes()

    def adopt(self) -> None:
        """Takes charge of the branch after its XA START."""
        self.begun = True
        self.guard.forbid(self.connection, "commit", "rollback", "connect")
        self.guard.replace(self.connection, ping=lambda *_, **__: self.execute("DO 0"))  # It must not reconnect.

    def rows(self, query: str) -> list[tuple[Any, ...]]:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(query)
            return [tuple(row.values() if isinstance(row, dict) else row) for row in cursor.fetchall()]

    def count_writes(self) -> None:
        """Unless this call precedes the block's statements, the branch counts as one that has written."""
        self.writes_before = self.rows(COUNT_WRITES)

    def verify(self) -> None:
        """XA END does that, on every path to a commit."""

    def has_written(self) -> bool:
        if not self.writes_before or self.rows(COUNT_WRITES) != self.writes_before:
            return True
        self.end()
        return False

    def end(self) -> None:
        if not self.idle:
            self.execute(f"XA END '{self.branch.name}'")
            self.idle = True

    def commit(self) -> None:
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

    def detach(self) -> None:
        survey = self.survey()
        *first, last = (JOURNAL.sub(lambda table: survey.journal_prefix + table[0], statement)
                        for statement in self.branch.prepare_for(self.id))
        if survey.needs_probe:
            self.probe_and_execute(first)
        else:
            self.execute(*first)
        self.execute(last)
        self.check_detached()

    def survey(self) -> Survey:
        stem, now = self.branch.name[:-ID_DIGITS], time.monotonic()
        if stem not in self.surveys or now >= self.surveys[stem].expiry:
            self.surveys[stem] = Survey(bool(self.rows(NEEDS_PROBE)), self.find_journal(stem), now + SURVEY_SECONDS)
        return self.surveys[stem]

    def find_journal(self, stem: str) -> str:
        """The connection may have another default schema than the participant, and even another journal there."""
        if not (table := JOURNAL.search(self.branch.prepare[0])):
            return ""
        schemas = self.rows(f"SELECT HEX(table_schema) FROM information_schema.tables WHERE table_name = '{table[1]}'")
        for digits, in schemas:
            prefix = "`" + unhexlify(digits).decode().replace("`", "``") + "`."
            try:
                if len(schemas) == 1 or self.rows(f"SELECT 1 FROM {prefix}{table[0]} WHERE entry = '{stem}identity'"):
                    return prefix
            except Exception as error:
                if error.args[:1] not in UNREADABLE:
                    raise
        return ""

    def probe_and_execute(self, statements: list[str]) -> None:
        with closing(self.connection.cursor()) as cursor:
            cursor.execute(PROBE.format("; ".join(statements)))
            is_mariadb = bool(cursor.description)
            if is_mariadb and cursor.fetchall():
                self.note_kept_writes()
        if not is_mariadb:
            self.execute_rollback("ROLLBACK TO assent_probe")
            self.execute(*statements)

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
        if any(int(row[1]) == INCOMPLETE_ROLLBACK for row in warnings):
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

    def undo(self) -> None:
        roll_back = f"XA ROLLBACK '{self.branch.name}'"
        with suppress(Exception):
            self.execute(f"XA END '{self.branch.name}'")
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
