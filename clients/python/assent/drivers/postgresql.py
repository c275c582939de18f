"""A branch in PostgreSQL, with any driver."""

from abc import abstractmethod
from contextlib import suppress

from .. import rules
from . import marks
from .branch import OpenBranch, is_xa, report_mixed, transaction_ended, unknown_commit, wrong_kind
from ..errors import Aborted
from ..values import Branch
from .screens import RELEASE, SAVEPOINT, UNDO

IDLE, IN_TRANSACTION, FAILED, CLOSED = 0, 2, 3, 4  # Values of libpq's PGTransactionStatusType.
IN_FAILED_TRANSACTION, NO_TRANSACTION, NO_SAVEPOINT = "25P02", "25P01", "3B001"  # SQLSTATEs of PostgreSQL.
EARLY_END = "the block ran COMMIT or ROLLBACK"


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


class PostgresqlBranch(OpenBranch):
    """The block runs inside a savepoint, which is missing at the end if something has ended the transaction."""

    # Whether the driver sends ROLLBACK even after a prepare. The server logs a warning if no transaction is open then.
    tracks_transaction = False
    has_company = True  # Whether the block has begun with further databases.
    pending_begin = ""  # The next request starts with this text.
    is_watched = False  # Whether an idle connection reveals an early end.
    has_left = False

    @abstractmethod
    async def execute(self, statements: str) -> int:
        """Sends one message. If it ends with a query, returns the number of its rows."""

    @abstractmethod
    def status(self) -> int:
        """Returns libpq's transaction status. A driver may report a failed transaction as an intact one."""

    @abstractmethod
    def check(self) -> None:
        """Raises RuntimeError unless a branch can begin on the connection."""

    @abstractmethod
    async def enter(self) -> None:
        """Begins a transaction at the level that is set on the connection, or makes the next request do that."""

    @abstractmethod
    async def leave(self, commit: bool = False) -> None:
        """Ends the driver's transaction and restores the connection's mode. A prepared branch is not affected."""

    @abstractmethod
    def watch(self) -> None:
        """Shows the block's calls to the guard."""

    def with_begin(self, statements: str) -> str:
        begin, self.pending_begin = self.pending_begin, ""
        return f"{begin}; {statements}" if begin else statements

    async def start(self) -> None:
        self.check()
        self.begun, self.guard.is_paused = True, True
        self.guard.attach(self.connection, {})
        if question := marks.question(self.database, self.connection):  # It takes a snapshot, so it runs on its own.
            await self.enter()
            marks.is_direct.setdefault(self.database, await self.execute(question) == 1)
            await self.leave()
        mark = self.guard.mark = marks.for_postgresql(self.database, self.connection)
        await self.enter()
        await self.open_bracket(f"{rules.SHOW_MARK % mark}; {SAVEPOINT}" if mark else SAVEPOINT)
        self.is_watched, self.guard.before, self.guard.is_paused = True, self.check_intact, False
        self.watch()

    async def open_bracket(self, statements: str) -> None:
        await self.execute(statements)
        self.guard.is_bracketed = True

    def check_intact(self, *_: object) -> None:
        """After an end that has bypassed the guard, each further statement could commit by itself."""
        if self.status() == IDLE:
            self.guard.fail(transaction_ended(self.database, EARLY_END))

    async def close_bracket(self, *then: str, first: str = RELEASE) -> int:
        was_bracketed, self.guard.is_bracketed, self.is_watched = self.guard.is_bracketed, False, False
        try:
            return await self.execute("; ".join([*[first] * was_bracketed, *then]))
        except Exception as error:
            if sqlstate_of(error) in (NO_TRANSACTION, NO_SAVEPOINT):
                self.ended = transaction_ended(self.database, EARLY_END)
            if sqlstate_of(error) != IN_FAILED_TRANSACTION:
                raise
            self.guard.is_bracketed = was_bracketed
            raise statement_failed(self.database) from error

    def note_status(self) -> int:
        if (status := self.status()) == IDLE and self.is_watched:
            self.ended = transaction_ended(self.database, EARLY_END)
        return status

    async def verify(self) -> None:
        status = self.note_status()
        report_mixed([self.ended])
        if status == FAILED:
            raise statement_failed(self.database)
        if status not in (IDLE, IN_TRANSACTION):
            await self.close_bracket("SELECT")
        self.unused = status == IDLE

    async def has_written(self) -> bool:
        return self.guard.saw_write or await self.close_bracket(rules.HAS_ONLY_READ) != 1

    async def commit(self) -> None:
        if self.guard.is_bracketed and self.tracks_transaction and self.has_company:
            await self.close_bracket()
        try:
            if self.guard.is_bracketed and not self.tracks_transaction:
                await self.close_bracket("COMMIT")
            self.guard.is_bracketed = self.is_watched = False
            await self.leave(True)
        except Exception as error:
            if not isinstance(error, Aborted):
                check_rejected(self.database, error, self.status() == CLOSED)
            raise
        self.begun = False

    async def accept(self, fresh: Branch) -> None:
        if is_xa(fresh):
            advice = "; with AsyncClient.atomic(), use the transaction's sql() there" * self.is_async
            raise TypeError(f"{wrong_kind(self.database, fresh)}{advice}")
        if not self.guard.first_used and self.tracks_transaction and self.has_company and await self.has_written():
            raise RuntimeError(f"{self.database}: the block has written through a cursor that Assent cannot see; "
                               "create the client before you connect, or create the cursor inside the block")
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
        self.note_status()
        if was_bracketed := self.guard.is_bracketed:
            with suppress(Exception):  # It succeeds only in the block's own transaction, even if that has failed.
                await self.close_bracket(*["ROLLBACK"] * (not self.tracks_transaction), first=UNDO)
        if not self.has_left:
            await self.leave()
        if self.may_be_prepared and not was_bracketed:
            await self.roll_back_prepared()

    async def roll_back_prepared(self) -> None:
        if await self.execute(rules.IS_PREPARED % self.branch.name):
            await self.execute(f"ROLLBACK PREPARED '{self.branch.name}'")
