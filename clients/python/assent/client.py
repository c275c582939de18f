"""The client: reads, watches, and where transactions begin."""

import inspect
import time
from contextlib import AbstractContextManager
from typing import Callable, Generator, Mapping, TypeVar

from .block.atomic import BlockManager, completed, run_atomically, with_named
from .block.base import BaseClient
from .block.core import WITHIN_SECONDS
from .block.retry import Retries
from .block.snapshot import Snapshot, read_at_point
from .block.transaction import Transaction
from .drivers.branch import Connection
from .errors import Aborted
from .transport.http import attempts
from .transport.names import branch_of
from .values import Branch, Commit, Data, Update, change_of, commit_of

T = TypeVar("T")
Yielded = TypeVar("Yielded")


class Client(BaseClient):
    """For any number of threads. Calls go from gateway to gateway until one answers.

    url: http://HOST:PORT[/PATH], https://HOST:PORT[/PATH] or unix:PATH, or several of them.
    timeout: seconds until a call raises Unknown; one attempt gets a third of it.
    id_prefix: begins the ids that the client chooses, and so places their receipts.
    one_phase: a block that writes to at most one database, and has no operations or id, commits there directly.
    time_limit: seconds after which a block is interrupted and rolled back, unless it has requested its commit.
    """

    def close(self) -> None:
        """Closes the connections that are kept for later calls."""
        self._transport.close()

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def txn(self) -> Transaction:
        return Transaction(self._transport, self._id_prefix)

    def run(self, build: Callable[[Transaction], T]) -> T:
        """Commits what build() makes of a new transaction; again, until the timeout, if what it read has changed."""
        for _ in attempts(self._transport.timeout):
            txn = self.txn()
            result = build(txn)
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("Client.run() cannot wait for an async function; use AsyncClient.run()")
            try:
                if not txn.empty:
                    txn.commit()
                return result
            except Aborted as error:
                last = error
                if error.reason != "CHANGED":
                    break
        raise last

    def atomic(self, connections: Mapping[str, Connection] | None = None, /, *, id: str | None = None,
               within: float = WITHIN_SECONDS, time_limit: float | None = None, join: bool = False,
               **named: Connection) -> BlockManager:
        """Runs a block on DB-API connections, which are given by participant name, and commits in all or in none.

        The end of the block raises Aborted, Refused, Unknown, Mixed or the driver's error. If the program stops
        before its commit request, the participants roll back its branches `within` seconds after they were prepared.
        An `id` that has already committed raises Refused with the reason ID_REUSED, and the block is skipped.
        `time_limit` replaces that of the client. Inside another block, this one joins it if they share a connection, or
        with `join`. Otherwise it is refused.
        """
        given, join = with_named(connections, named, join)
        return run_atomically(self, given, id, within, time_limit, join)

    def retry(self, block: Callable[[], AbstractContextManager[Yielded]], work: Callable[[Yielded], T]) -> T:
        """Runs `with block() as t: return work(t)`, and repeats it after a temporary failure until the timeout.

        It resolves an unknown outcome first. It repeats nothing after a commit, or inside another block.
        It raises Refused with the reason ID_REUSED only if that error's id has committed.
        """
        retries = Retries(self._budget, self._transport.timeout)
        while True:
            try:
                with retries.attempt() as attempt, block() as yielded, attempt.working(yielded):
                    result = completed(work, work(yielded))
                return result
            except Exception as error:
                if failed := attempt.failed_work(error):
                    attempt.refuse_if_committed(failed, error)
                pause = retries.pause_after(error)
            time.sleep(pause)

    def outcome(self, id: str) -> Commit | None:
        """Raises Aborted if it was. None: the id has no outcome, and may still commit."""
        answer = self._transport.call_id("GET", id)
        return commit_of(answer) if answer["status"] == "committed" else None

    def snapshot(self, connections: Mapping[str, Connection] | None = None, /, *, limit: float | None = None,
                 **named: Connection) -> AbstractContextManager[Snapshot]:
        """Runs a read-only block in which DB-API connections, given by participant name, show the same instant.

        Commits pause before the block begins, for at most `limit` seconds. If something prevents such a point, it
        raises Refused with the reason NO_POINT.
        """
        return read_at_point(self, {**(connections or {}), **named}, limit)

    def cancel(self, id: str) -> Commit | None:
        """The commit if there was one; else None, and there will be none. This takes an id, not a txid."""
        try:
            return commit_of(self._transport.call_id("DELETE", id))
        except Aborted:
            return None

    def new_branch(self, database: str, *, within: float | None = None) -> Branch:
        """Returns a name for Transaction.branch(), with the statements that begin and prepare the branch.

        The branch is rolled back unless a commit includes it `within` so many seconds after it is prepared.
        """
        return branch_of(self._names.ask(database, within, for_block=False))

    def watch(self, prefix: Data | None = None, *, key: Data | None = None, start: Data | None = None,
              end: Data | None = None, since: int | None = None) -> Generator[Update, None, None]:
        """Every commit after the timestamp `since`, or after this call, once and in order, across reconnects."""
        events = self._transport.events(since, prefix=prefix, key=key, start=start, end=end)
        next(events)  # the position: the watch begins here, not when it is first iterated
        return (Update(int(event["timestamp"]), [change_of(change) for change in event["changes"]])
                for event in events if "changes" in event)
