"""Guards the PostgreSQL transactions that Django begins on one connection, without a round trip."""

from contextlib import closing
from functools import partial
from importlib import import_module
from typing import Any, Callable

from ..drivers.branch import Connection, transaction_ended
from ..errors import Mixed
from ..drivers.guard import Guard, screen_cursors, transaction_end_in
from ..drivers.postgresql import FAILED, IDLE, IN_TRANSACTION
from ..drivers.psycopg import begin_of, without_own_begin

COMMITS = ("COMMIT", "END", "commit()", "autocommit")


class LazyGuard(Guard):
    """The driver sends BEGIN only with the first statement, so an idle connection is no sign of an early end.

    While the alias is alone, an early commit takes effect as it does in Django. The block's outcome is then mixed,
    unless the alias is still alone at the end and commits.
    """

    def __init__(self, database: str, driver: Connection) -> None:
        super().__init__(database)
        self.driver = driver
        self.session = getattr(driver, "pgconn", None) or driver.info
        self.methods: dict[str, object] = {"commit": partial(self.end, "commit()"),
                                           "rollback": partial(self.end, "rollback()")}
        if hasattr(driver, "transaction"):
            self.methods["transaction"] = self.subtransaction
        self.has_pipelines = hasattr(driver, "pipeline") and import_module("psycopg").Pipeline.is_supported()
        screen_cursors(driver)

    def begin(self, is_far: bool) -> None:
        self.around_first = self.with_begin if is_far and self.has_pipelines else None
        self.is_alone, self.has_begun, self.committed_early, self.violation = True, False, False, None
        self.before, self.saw_write = None, False
        self.replace_all(self.driver, self.methods)
        self.screen(self.driver)

    def show_mark(self, statement: str) -> None:
        """The statement, which may be empty, shares the request of the transaction's first one if it still can."""
        status = self.session.transaction_status
        if statement and status == IDLE:
            self.around_first = (partial(self.with_begin, mark=statement) if self.has_pipelines
                                 else lambda execute: execute(f"{statement}; "))
        elif statement and status == IN_TRANSACTION:
            with closing(self.driver.cursor()) as cursor:
                cursor.execute(statement)

    def with_begin(self, execute: Callable[[str], object], mark: str = "") -> object:
        """Sends BEGIN and the first statement in one pipeline. If BEGIN fails, the server skips the statement."""
        if self.session.transaction_status != IDLE or self.session.pipeline_status or self.driver.autocommit:
            return execute("")
        try:
            with without_own_begin(self.driver), self.driver.pipeline():
                for statement in filter(None, [begin_of(self.driver), mark]):
                    import_module("psycopg").Cursor(self.driver).execute(statement, prepare=False)
                return execute("")
        except BaseException as error:
            if self.driver.closed or not self.session.pipeline_status:
                raise
            # After a time limit, psycopg cannot leave the pipeline, and reports that instead of the limit's exception.
            self.driver.close()
            is_masked = isinstance(error, self.driver.OperationalError) and error.sqlstate is None
            raise (is_masked and error.__context__ or error) from None

    def observe(self) -> None:
        has_begun = self.session.transaction_status != IDLE
        if self.has_begun and not has_begun:
            self.violation = transaction_ended(self.database, "the block ran COMMIT or ROLLBACK")
        self.has_begun = has_begun

    def check(self, statements: str, connection: Any) -> None:
        if self.has_begun:
            self.observe()
        if command := transaction_end_in(statements, connection):
            self.permit(command)
        elif not self.has_begun and self.driver.autocommit:
            self.permit("autocommit")

    def permit(self, command: str) -> None:
        if not self.is_alone or command not in COMMITS or self.session.transaction_status == FAILED:
            self.refuse(command)
        self.committed_early, self.has_begun = True, False

    def end(self, method: str) -> None:
        self.observe()
        if self.has_begun:
            self.permit(method)
            type(self.driver).commit(self.driver)

    def subtransaction(self, *arguments: Any, **options: Any) -> Any:
        """On an idle connection, transaction() of psycopg 3 would end with COMMIT."""
        if self.session.transaction_status == IDLE:
            self.driver.execute("", prepare=False)
        return type(self.driver).transaction(self.driver, *arguments, **options)

    def outcome_of_rollback(self) -> Mixed | None:
        if self.changes:  # After the release, the package itself may have ended the transaction.
            self.observe()
        if self.committed_early:
            return transaction_ended(self.database, "the block committed through the driver")
        return self.violation if isinstance(self.violation, Mixed) else None

    def finish(self) -> None:
        if self.changes:
            self.observe()
            if not self.has_begun and self.driver.autocommit:
                self.committed_early = True
            self.release()
        if self.committed_early and not self.is_alone:
            self.violation = self.outcome_of_rollback()
        if self.violation:
            raise self.violation
