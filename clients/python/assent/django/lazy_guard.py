"""Guards the PostgreSQL transactions that Django begins on one connection, without a round trip."""

from contextlib import closing
from functools import partial
from importlib import import_module
from typing import Any, Callable

from .. import rules
from ..drivers import marks
from ..drivers.branch import Connection, transaction_ended
from ..drivers.guard import Guard
from ..drivers.postgresql import EARLY_END, IDLE, IN_TRANSACTION
from ..drivers.psycopg import begin_of, guarded_methods, without_own_begin
from ..drivers.screens import Subtransaction
from ..errors import Mixed


class LazyGuard(Guard):
    """The driver sends BEGIN only with the first statement, so an idle connection is no sign of an early end."""

    def __init__(self, database: str, driver: Connection) -> None:
        super().__init__(database)
        self.driver = driver
        self.session = getattr(driver, "pgconn", None) or driver.info
        self.methods = guarded_methods(self, driver)
        if hasattr(driver, "transaction"):
            self.methods["transaction"] = self.subtransaction
        self.has_pipelines = hasattr(driver, "pipeline") and import_module("psycopg").Pipeline.is_supported()

    def begin(self, is_far: bool) -> None:
        self.around_first = self.with_begin if is_far and self.has_pipelines else None
        self.is_alone, self.has_begun, self.saw_write, self.violation, self.savepoints = True, False, False, None, []
        self.mark = self.first_used = self.entered = self.last_written = 0
        self.attach(self.driver, self.methods)

    def show_mark(self) -> None:
        """The mark shares the request of the transaction's first statement if it still can."""
        self.mark = marks.for_postgresql(self.database, self.driver)
        statement, status = rules.SHOW_MARK % self.mark, self.session.transaction_status
        if self.mark and status == IDLE:
            self.around_first = (partial(self.with_begin, mark=statement) if self.has_pipelines
                                 else lambda execute: execute(f"{statement}; "))
        elif self.mark and status == IN_TRANSACTION:
            with self.paused(), closing(self.driver.cursor()) as cursor:
                cursor.execute(statement)

    def with_begin(self, execute: Callable[[str], object], mark: str = "") -> object:
        """Sends BEGIN and the first statement in one pipeline. If BEGIN fails, the server skips the statement."""
        if self.session.transaction_status != IDLE or self.session.pipeline_status or self.driver.autocommit:
            return execute("")
        try:
            with without_own_begin(self.driver), self.driver.pipeline(), self.paused():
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
            self.violation = transaction_ended(self.database, EARLY_END)
        self.has_begun = has_begun

    def see(self, text: str, connection: Any, parameters: object = None) -> None:
        if self.has_begun:
            self.observe()
        if isinstance(self.violation, Mixed):
            raise self.violation
        if not self.has_begun and self.driver.autocommit:
            self.refuse("autocommit")
        super().see(text, connection, parameters)

    def subtransaction(self, *arguments: Any, **options: Any) -> Any:
        """On an idle connection, transaction() of psycopg 3 would end with COMMIT."""
        if self.session.transaction_status == IDLE:
            self.driver.execute("", prepare=False)
        return Subtransaction(self, self.driver, *arguments, **options)

    def release(self) -> None:
        if self.changes:  # After the release, the package itself may end the transaction.
            self.observe()
        super().release()
