"""A branch in PostgreSQL, with any driver."""

from abc import abstractmethod
from contextlib import contextmanager
from typing import Iterator

from .. import rules
from . import marks
from .branch import Connection, OpenBranch, is_xa, report_mixed, transaction_ended, unknown_commit, wrong_kind
from ..errors import Aborted, Mixed
from ..values import Branch

IDLE, IN_TRANSACTION, FAILED = 0, 2, 3  # Values of libpq's PGTransactionStatusType.
IN_FAILED_TRANSACTION, NO_TRANSACTION, NO_SAVEPOINT = "25P02", "25P01", "3B001"  # SQLSTATEs of PostgreSQL.

SAVEPOINT = "SAVEPOINT assent_block"
SHOW_ISOLATION = "SHOW transaction_isolation"

above_read_committed: set[str] = set()
"""The databases whose last block had such a level. It is only a guess about the next one."""


def begin_statement(level: str | None, read_only: bool | None, deferrable: bool | None) -> str:
    """None leaves a mode to the session's default."""
    return ("BEGIN" + (f" ISOLATION LEVEL {level.replace('_', ' ')}" if level else "")
            + {None: "", True: " READ ONLY", False: " READ WRITE"}[read_only]
            + {None: "", True: " DEFERRABLE", False: " NOT DEFERRABLE"}[deferrable])


def statement_failed(database: str) -> Aborted:
    why = "a statement failed, which aborts a PostgreSQL transaction even if you catch the error"
    return Aborted({"reason": "SQL_FAILED", "message": f"{database}: {why}"})


def sqlstate_of(error: BaseException | None) -> str | None:
    return getattr(error, "sqlstate", None) or getattr(error, "pgcode", None)


def check_rejected(database: str, error: BaseException | None, closed: bool) -> None:
    """Raises Unknown unless this error of a COMMIT proves that the server has rolled back."""
    if closed or rules.INCONCLUSIVE_STATE.match(sqlstate_of(error) or ""):
        raise unknown_commit(database, error) from error


class Bracket:
    """The statements around a block in PostgreSQL. docs/internals/databases.md explains them."""

    def __init__(self, database: str) -> None:
        self.database = database
        self.forbids_commit = False
        self.open = False  # Whether the savepoint must exist, unless the block has ended the transaction.
        self.watching = False  # Whether the connection's status, in place of a savepoint, reveals an early end.
        self.ended: Mixed | None = None

    @contextmanager
    def closing(self, *then: str) -> Iterator[str]:
        """Yields the statements that end the block, followed by the given ones, and explains their error."""
        own = ["RELEASE assent_block", *["CLOSE assent_block"] * self.forbids_commit] if self.open else []
        self.open = False
        try:
            yield "; ".join([*own, *then])
        except Exception as error:
            if self.note(error) != IN_FAILED_TRANSACTION:
                raise
            self.open = True
            raise statement_failed(self.database) from error

    def note_status(self, status: int) -> None:
        if self.watching and status == IDLE:
            self.ended = transaction_ended(self.database, "the block ran COMMIT or ROLLBACK")
        self.watching = False

    def needs_closing(self, status: int) -> bool:
        """Raises an exception if the status rules out a commit. Returns whether the server must explain it."""
        self.note_status(status)
        report_mixed([self.ended])
        if status == FAILED:
            raise statement_failed(self.database)
        return self.open if status == IDLE else status != IN_TRANSACTION

    @contextmanager
    def verifying(self) -> Iterator[str]:
        """Yields a statement that succeeds only in the block's own transaction, even if that has failed."""
        try:
            yield "ROLLBACK TO assent_block"
        except Exception as error:
            self.note(error)

    def note(self, error: Exception) -> str | None:
        sqlstate = sqlstate_of(error)
        if sqlstate in (NO_TRANSACTION, NO_SAVEPOINT):
            self.ended = transaction_ended(self.database, "the block ran COMMIT or ROLLBACK")
        return sqlstate


class PostgresqlBranch(OpenBranch):
    """The isolation level that is set on the connection applies."""

    # Whether the driver sends ROLLBACK even after a prepare. The server logs a warning if no transaction is open then.
    tracks_transaction = False
    pending_begin = ""  # The next request starts with this text.
    mark = ""  # Behind a pooler, the statement that marks the transaction, and a semicolon.

    def __init__(self, database: str, connection: Connection, branch: Branch, bracketed: bool = True) -> None:
        super().__init__(database, connection, branch)
        self.bracket, self.bracketed = Bracket(database), bracketed
        self.has_left = False
        self.accept(branch)

    @abstractmethod
    async def execute(self, statements: str) -> int:
        """Sends one message. If it ends with a query, returns the number of its rows."""

    @abstractmethod
    async def ask(self, *statements: str) -> str:
        """Returns the only value of the last statement, with any row factory."""

    @abstractmethod
    def is_closed(self) -> bool:
        """Whether the connection has been closed or lost."""

    @abstractmethod
    def check(self) -> None:
        """Raises RuntimeError unless a branch can begin on the connection."""

    @abstractmethod
    async def enter(self, is_above: bool) -> None:
        """Makes the next request begin a transaction, whose level is expected to be above READ COMMITTED or not."""

    @abstractmethod
    async def leave(self, commit: bool = False) -> None:
        """Ends the driver's transaction and restores the connection's mode. A prepared branch is not affected."""

    async def enter_once(self) -> bool:
        """Begins a transaction after whose end the driver begins no other. Returns false if that is not possible."""
        return False

    def with_begin(self, statements: str) -> str:
        begin, self.pending_begin = self.pending_begin, ""
        return f"{begin}; {statements}" if begin else statements

    def status(self) -> int:
        """Returns libpq's transaction status. A driver without one relies on the bracket."""
        return IN_TRANSACTION

    def watch(self) -> None:
        """Shows the block's calls to the guard, if the driver allows that."""

    async def start(self) -> None:
        self.check()
        self.begun = True
        if question := marks.question(self.database, self.connection):  # It takes a snapshot, so it runs on its own.
            await self.enter(is_above=False)
            marks.is_direct.setdefault(self.database, await self.execute(question) == 1)
            await self.leave()
        self.mark = (mark := marks.showing(self.database, self.connection)) and f"{mark}; "
        if not self.bracketed and await self.enter_once():
            self.bracket.watching = self.status() != IDLE
        else:
            await self.open_bracket()
            self.bracket.open = True
        self.watch()

    async def open_bracket(self) -> None:
        """Above READ COMMITTED, the cursor would take the snapshot, which must be left to the block's first query."""
        with_cursor, without_cursor = f"{self.mark}{rules.FORBID_COMMIT}; {SAVEPOINT}", self.mark + SAVEPOINT
        await self.enter(was_above := self.database in above_read_committed)
        if was_above:
            is_above = not (await self.ask(without_cursor, SHOW_ISOLATION)).startswith("read ")
        else:
            is_above = bool(await self.execute(f"{with_cursor}; {rules.IS_ABOVE_READ_COMMITTED}"))
        if is_above != was_above:
            above_read_committed.add(self.database) if is_above else above_read_committed.discard(self.database)
            await self.enter_again(is_above)
            await self.execute(without_cursor if is_above else with_cursor)
        self.bracket.forbids_commit = not is_above

    async def enter_again(self, is_above: bool) -> None:
        self.pending_begin = "ROLLBACK AND CHAIN"

    async def close_bracket(self, *then: str) -> int:
        with self.bracket.closing(*then) as statements:
            return await self.execute(statements)

    async def verify(self) -> None:
        status = self.status()
        if self.bracket.needs_closing(status):
            await self.close_bracket("SELECT")
        self.unused = status == IDLE

    async def has_written(self) -> bool:
        return self.guard.saw_write or await self.close_bracket(rules.HAS_ONLY_READ) != 1

    async def commit(self) -> None:
        if self.bracket.open:
            await self.close_bracket()
        try:
            await self.leave(True)
        except Exception as error:
            check_rejected(self.database, error, self.is_closed())
            raise
        self.begun = False

    def accept(self, fresh: Branch) -> None:
        if is_xa(fresh):
            advice = "; with AsyncClient.atomic(), use the transaction's sql() there" * self.is_async
            raise TypeError(f"{wrong_kind(self.database, fresh)}{advice}")
        self.branch = fresh

    async def detach(self) -> None:
        try:
            await self.close_bracket(*self.branch.prepare, *["BEGIN"] * self.tracks_transaction)
        except Exception as error:
            self.rejected = isinstance(error, Aborted) or bool(rules.REJECTED_PREPARE.match(sqlstate_of(error) or ""))
            if rules.NOTIFY_REJECTION.match(f"{sqlstate_of(error)} {error}"):
                error.add_note(rules.NOTIFY_ADVICE)
            raise
        await self.abandon()

    def can_overlap(self) -> bool:
        return self.status() != FAILED

    async def abandon(self) -> None:
        await self.leave()
        self.has_left = True

    async def undo(self) -> None:
        self.bracket.note_status(self.status())
        if self.bracket.open:
            with self.bracket.verifying() as statement:
                await self.execute(statement)
        self.ended = self.ended or self.bracket.ended
        if not self.has_left:
            await self.leave()
        if self.may_be_prepared and not self.bracket.open:
            await self.roll_back_prepared()

    async def roll_back_prepared(self) -> None:
        if await self.execute(rules.IS_PREPARED % self.branch.name):
            await self.execute(f"ROLLBACK PREPARED '{self.branch.name}'")
