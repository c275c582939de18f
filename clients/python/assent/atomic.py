"""A transaction whose SQL runs on the application's own connections."""

from __future__ import annotations

import inspect
from contextlib import contextmanager, suppress
from functools import wraps
from typing import TYPE_CHECKING, Any, Callable, Iterable, Iterator, Mapping, NoReturn, ParamSpec, TypeVar

from .drivers import UNNAMED, Connection, OpenBranch, driver_connection, is_psycopg, is_xa, report_mixed
from .errors import Aborted, Refused, Unknown
from .postgresql import PostgresqlBranch
from .transaction import Operations, Transaction
from .values import Branch, Commit
from .xa import XaBranch

if TYPE_CHECKING:
    from .client import Client

WITHIN_SECONDS = 10.0
DEFERRED_BODY = ("atomic() cannot decorate an async function or a generator, whose body would run after the commit; "
                 "move the work into an ordinary function")
Self = TypeVar("Self", bound="Block")
P = ParamSpec("P")
T = TypeVar("T")


class Block(Operations):
    """The keys and events that commit together with a block's branches.

    After the block, `committed` has the commit, or None if Assent had nothing to commit.
    """

    committed: Commit | None = None
    _sent = False
    _id: str
    _id_known = False  # Whether the application has seen or chosen the id, and so may look up the outcome.
    _local = False  # Whether the transaction commits without Assent.

    @property
    def id(self) -> Any:
        """Reading or setting the id rules out a one-phase commit. After such a commit, it is None."""
        self._id_known = True
        return None if self._local else self._id

    @id.setter
    def id(self, id: str) -> None:
        if self._local:
            raise RuntimeError("this transaction has ended")
        self._id_known, self._id = hasattr(self, "_id"), id

    @property
    def _needs_assent(self) -> bool:
        return self._id_known or not self.empty

    def commit(self, id: str | None = None) -> NoReturn:
        """Raises RuntimeError, because the transaction commits when its block ends."""
        raise RuntimeError("this transaction commits together with its connections; do not call its commit()")

    def _op(self: Self, op: str, **members: object) -> Self:
        if self._sent or self._local:
            raise RuntimeError("this transaction has ended")
        return super()._op(op, **members)

    def _seal(self, branches: Iterable[Branch]) -> bytes:
        """Returns the commit request for the prepared branches. From now on, only Assent may finish them."""
        for branch in branches:
            self.branch(branch.name)
        self._request = self._body()
        self._sent = True
        return self._request

    def _send(self, body: bytes) -> None:
        if not self.empty:
            self.committed = self._commit(body)


class Atomic(Block, Transaction):
    """The transaction that Client.atomic() gives to its block."""

    def __init__(self, client: Client, id: str | None = None) -> None:
        super().__init__(client._transport, client._id_prefix)
        if id is not None:
            self.id = id
        self._client = client
        self._branches: list[OpenBranch] = []
        self._readers: list[OpenBranch] = []  # These branches are not prepared, and end after the others.
        self._failure: BaseException | None = None  # The error of a one-phase commit.

    def _wait(self, call: Callable[[], T]) -> T:
        """Makes a call that may wait for the gateway."""
        return call()

    def _request_branch(self, database: str, within: float) -> Branch:
        with nothing_sent():
            return self._wait(lambda: self._client.new_branch(database, within=within))

    def _branch_on(self, database: str, connection: Connection, within: float, *, bracketed: bool,
                   counts_writes: bool) -> OpenBranch:
        """Returns a branch that has not begun. The two flags cost round trips, and apply with `one_phase`."""
        check_blocking(database, connection)
        client = self._client
        if not client._one_phase:
            branch = self._request_branch(database, within)
            if is_xa(branch):
                return XaBranch(database, connection, branch, client._surveys)
            return PostgresqlBranch(database, connection, branch)
        if is_psycopg(driver_connection(connection)):
            open: OpenBranch = PostgresqlBranch(database, connection, UNNAMED, bracketed)
        else:
            name = self._wait(lambda: client._names.derive(database, within))
            open = xa = XaBranch(database, connection, name, client._surveys)
            xa.counts_writes = counts_writes
        open.within = within
        return open

    def _writers(self) -> list[OpenBranch]:
        return [open for open in self._branches if open not in self._readers]

    def _find_readers(self) -> None:
        """The last branch is not asked if it can commit alone anyway. Asking costs more in MariaDB and MySQL."""
        self._readers = [open for open in self._branches if open.unused]
        for open in sorted(self._writers(), key=lambda each: is_xa(each.branch)):
            is_alone = len(self._writers()) == 1 and self.empty
            with open.errors():
                if not is_alone and not open.has_written():
                    self._readers.append(open)
        if self._id_known and self.empty and not self._writers():
            self._readers = self._readers[1:]  # The id gets an outcome only if something commits under it.

    def _verify_all(self) -> None:
        for open in self._branches:
            if open.within is not None:
                with open.errors():
                    open.settle()
                    open.verify()

    def _is_read_only(self) -> bool:
        """If so, _decide() can follow without _prepare_all()."""
        self._verify_all()
        self._readers = [open for open in self._branches if open.unused or not open.has_written()]
        self._local = not self._needs_assent and not self._writers()
        return self._local

    def _prepare_all(self, binding: bool = False) -> None:
        """Chooses between one and two phases. With `binding`, the caller relies on a prepare of every write."""
        self._verify_all()
        if self._client._one_phase:
            self._find_readers()
            self._local = not binding and not self._needs_assent and len(self._writers()) <= 1
        if self._local:
            return
        # All requests come first, so that one abort replaces all outdated names.
        fresh = {open: self._request_branch(open.database, open.within)
                 for open in self._writers() if open.within is not None}
        for open, branch in fresh.items():
            open.accept(branch)
        for open in self._writers():
            with open.errors():
                open.prepare(self._id)

    def _decide(self) -> None:
        """Commits after _prepare_all(). A second call gets the same outcome.

        Readers end last, so that they keep their locks, and send their notifications only after a commit. PostgreSQL
        reports the serialization failure of a reader at a query, never at its COMMIT.
        """
        try:
            self._commit_locally() if self._local else self._commit_prepared()
            for open in self._readers:
                with suppress(Exception):
                    if open.begun:
                        open.commit()
        finally:
            for open in self._readers:
                open.roll_back()

    def _commit_locally(self) -> None:
        if self._failure is not None:
            raise self._failure
        try:
            if len(self._writers()) > 1:
                raise RuntimeError("a branch has begun after the prepare; commit all connections together")
            for open in [] if self._sent else self._writers():
                with open.errors():
                    open.settle()
                    open.commit()
            self._sent = True
        except BaseException as error:
            self._failure = error
            self._roll_back(*self._branches)
            raise

    def _commit_prepared(self) -> None:
        if self.committed is not None:
            return
        writers = self._writers()
        for open in writers:
            if not open.prepared and not self._sent:
                raise RuntimeError(f"the branch in {open.database} is not prepared; commit all connections together")
            if open.id != self._id:
                raise RuntimeError("the id has changed after the prepare; set it earlier")
        is_first = not self._sent
        body = self._seal(open.branch for open in writers) if is_first else self._request
        try:
            self._wait(lambda: self._send(body))
        except (Aborted, Refused) as error:
            for open in writers if is_first and cannot_commit(error) else []:
                open.roll_back()
            report_mixed(open.ended for open in writers)
            raise

    def _roll_back(self, *branches: OpenBranch) -> None:
        if not self._sent:
            report_mixed(open.roll_back() for open in branches)


def cannot_commit(error: BaseException) -> bool:
    """Whether the only copy of a commit request has failed for certain.

    The package then rolls back the branches itself, because no participant ends one that is in the wrong database.
    """
    return isinstance(error, (Aborted, Refused)) and not error._repeated


def refuse_deferred_body(function: Callable[..., object]) -> None:
    if (inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
            or inspect.isgeneratorfunction(function)):
        raise TypeError(DEFERRED_BODY)


def completed(function: Callable[..., object], result: T) -> T:
    """Checks the result of a decorated function, whose kind another decorator may have hidden."""
    if (inspect.iscoroutine(result) or inspect.isasyncgen(result)
            or inspect.isgenerator(result) and inspect.isgeneratorfunction(inspect.unwrap(function))):
        raise TypeError(DEFERRED_BODY)
    return result


class BlockManager:
    """A context manager that also decorates functions, unless their bodies would run after the commit."""

    def __init__(self, steps: Callable[[], Iterator[Atomic]]) -> None:
        self._new = contextmanager(steps)
        self._own = self._new()

    def __enter__(self) -> Atomic:
        return self._own.__enter__()

    def __exit__(self, *error: Any) -> None:
        self._own.__exit__(*error)

    def __call__(self, function: Callable[P, T]) -> Callable[P, T]:
        refuse_deferred_body(function)

        @wraps(function)
        def call(*arguments: P.args, **named: P.kwargs) -> T:
            with self._new():
                return completed(function, function(*arguments, **named))
        return call


def block_manager(steps: Callable[P, Iterator[Atomic]]) -> Callable[P, BlockManager]:
    """Replaces contextlib.contextmanager for atomic blocks."""
    @wraps(steps)
    def create(*arguments: P.args, **named: P.kwargs) -> BlockManager:
        return BlockManager(lambda: steps(*arguments, **named))
    return create


@contextmanager
def nothing_sent() -> Iterator[None]:
    """Reports an unreachable gateway as Refused before the commit request, when no outcome is in doubt."""
    try:
        yield
    except Unknown as error:
        raise Refused({"reason": error.reason, "message": error.message}) from error


def refuse_reuse(client: Client, id: str) -> None:
    with nothing_sent():
        if client.outcome(id) is not None:
            raise Refused({"reason": "ID_REUSED", "message": "this id has already committed", "id": id})


def check_blocking(database: str, connection: Connection) -> None:
    if not hasattr(connection, "commit") or not hasattr(connection, "cursor"):
        raise TypeError(f"{database} needs a DB-API connection, not a {type(connection).__name__}")
    if inspect.iscoroutinefunction(connection.commit):
        raise TypeError(f"{database} needs a blocking connection, not a {type(connection).__name__}; use AsyncClient")


@block_manager
def run_atomically(client: Client, connections: Mapping[str, Connection], id: str | None,
                   within: float) -> Iterator[Atomic]:
    """Implements Client.atomic()."""
    if id is not None:
        refuse_reuse(client, id)
    txn, several = Atomic(client, id), len(connections) > 1
    try:
        for database, connection in connections.items():
            txn._branches.append(txn._branch_on(database, connection, within, bracketed=several, counts_writes=several))
            txn._branches[-1].begin()
        yield txn
        txn._prepare_all()
        txn._decide()
    except BaseException:
        txn._roll_back(*txn._branches)
        raise
