"""The barrier table, which makes a service's functions idempotent and safe against reordered calls.

The table has a row for each step that a reservation has taken. A step inserts its row in the same transaction as the
function's writes. Each step first inserts or locks the prepare row, and reads the other rows only afterwards. Under
REPEATABLE READ, its snapshot therefore includes the work of any call for which it had to wait.
"""

import inspect
import time
from typing import Callable

from .calls import TOO_DEEP, Call, Refusal, Response, encode_result, reason_of
from .database import Connection, Session

Function = Callable[[Connection, Call], object]

DONE = Response(200)
PURGE_BATCH = 500


def conflict(reason: str) -> Response:
    return Response(409, reason.encode())


class Reservation:
    """Handles one call inside an open transaction. The caller commits, whatever the response is."""

    def __init__(self, session: Session, call: Call, function: Function, retention: float) -> None:
        self._session, self._call, self._function, self._retention = session, call, function, retention

    def respond(self) -> Response:
        return {"prepare": self._prepare, "commit": self._commit, "abort": self._abort}[self._call.step]()

    def _prepare(self) -> Response:
        if not self._insert("prepare"):
            steps = self._steps()
            if "abort" in steps:
                return conflict(steps["abort"] or "the reservation was aborted")
            return Response(200, steps["prepare"].encode())
        # This test follows the insert, because a purge may have deleted the rows of an abort just before it.
        if self._is_old():
            return self._refuse("the transaction is older than the service's retention time")
        try:
            result = encode_result(self._run())
        except Refusal as refusal:
            self._session.execute("ROLLBACK TO SAVEPOINT assent_step")
            return self._refuse(reason_of(refusal))
        self._session.execute("UPDATE assent_barrier SET result = ? WHERE id = ? AND step = 'prepare'",
                              result, self._call.id)
        return Response(200, result.encode())

    def _refuse(self, reason: str) -> Response:
        """Records an abort. If the prepare row were rolled back, calls that wait for it would deadlock in InnoDB."""
        self._insert("abort", reason)
        return conflict(reason)

    def _commit(self) -> Response:
        lock = "SELECT step FROM assent_barrier WHERE id = ? AND step = 'prepare'" + self._session.dialect.for_update
        if not self._session.query(lock, self._call.id):
            return DONE if self._is_old() else conflict("the reservation was not prepared")
        if "abort" in self._steps():
            return conflict("the reservation was aborted")
        if self._insert("commit"):
            self._run()
        return DONE

    def _abort(self) -> Response:
        prepared = not self._insert("prepare")
        if prepared and "commit" in self._steps():
            return conflict("the reservation was committed")
        if self._insert("abort") and prepared:
            self._run()
        return DONE

    def _run(self) -> object:
        """Calls the function. RELEASE fails if the transaction has ended, or if PostgreSQL has aborted it."""
        self._session.execute("SAVEPOINT assent_step")
        if self._call.payload is TOO_DEEP:
            raise Refusal("the payload is nested too deeply")
        value = self._function(self._session.connection, self._call)
        if inspect.isawaitable(value):
            raise TypeError(f"{self._call.step} returned an awaitable; it must be a blocking function")
        if isinstance(value, Refusal):
            raise value
        try:
            self._session.execute("RELEASE SAVEPOINT assent_step")
        except Exception as error:
            raise RuntimeError(f"the transaction did not survive {self._call.step}; the function must not commit, "
                               "roll back or ignore an SQL error") from error
        return value

    def _insert(self, step: str, result: str | None = None) -> bool:
        """Returns whether the row is new."""
        return self._session.execute(self._session.dialect.insert, self._call.id, step, self._call.created, result) == 1

    def _steps(self) -> dict[str, str]:
        """Returns the stored result of each step that the reservation has taken."""
        rows = self._session.query("SELECT step, result FROM assent_barrier WHERE id = ?", self._call.id)
        return {step: result or "" for step, result in rows}

    def _is_old(self) -> bool:
        return self._call.created < time.time() - self._retention


def purge_batch(session: Session, before: int, after_id: str) -> list[str]:
    """Deletes some finished reservations that were created before a Unix time. Returns their ids in order."""
    rows = session.query("SELECT id FROM assent_barrier WHERE id > ? AND step <> 'prepare' AND created < ? "
                         f"ORDER BY id LIMIT {PURGE_BATCH}", after_id, before)
    ids = [id for id, in rows]
    if ids:
        session.execute(f"DELETE FROM assent_barrier WHERE id IN ({', '.join('?' * len(ids))})", *ids)
    return ids
