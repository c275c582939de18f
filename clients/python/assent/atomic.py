"""A transaction whose SQL runs on the application's own connections."""

from __future__ import annotations

import inspect
from contextlib import contextmanager
from functools import wraps
from typing import TYPE_CHECKING, Any, Callable, Iterable, Iterator, Mapping, NoReturn, ParamSpec, TypeVar

from .drivers import Connection, OpenBranch, branch_on, report_mixed
from .errors import Aborted, Error, Refused, Unknown
from .transaction import Operations, Transaction
from .values import Branch, Commit

if TYPE_CHECKING:
    from .client import Client

WITHIN_SECONDS = 10.0
Self = TypeVar("Self", bound="Block")
P = ParamSpec("P")
T = TypeVar("T")


class Block(Operations):
    """The keys and events that commit together with a block's branches.

    After the block, `committed` has the commit, or None if there was nothing to commit.
    """

    committed: Commit | None = None
    _sent = False

    def commit(self, id: str | None = None) -> NoReturn:
        """Raises RuntimeError, because the transaction commits when its block ends."""
        raise RuntimeError("this transaction commits together with its connections; do not call its commit()")

    def _op(self: Self, op: str, **members: object) -> Self:
        if self._sent:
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
        self.id = self.id if id is None else id
        self._client = client
        self._branches: list[OpenBranch] = []

    def _decide(self) -> None:
        """Commits the prepared branches. A second call gets the same outcome."""
        if self.committed is not None:
            return
        for open in self._branches:
            if not open.prepared and not self._sent:
                raise RuntimeError(f"the branch in {open.database} is not prepared; commit all connections together")
            if open.id != self.id:
                raise RuntimeError("the id has changed after the prepare; set it earlier")
        is_first = not self._sent
        try:
            self._send(self._seal(open.branch for open in self._branches) if is_first else self._request)
        except (Aborted, Refused) as error:
            report_mixed(open.roll_back() if is_first and lost_id(error) else open.ended for open in self._branches)
            raise

    def _roll_back(self, *branches: OpenBranch) -> None:
        if not self._sent:
            report_mixed(open.roll_back() for open in branches)


def lost_id(error: Error) -> bool:
    """Whether another call decided the id before the only copy of this request, whose branches can never commit."""
    return error.reason in ("ID_REUSED", "ROLLED_BACK") and not error._repeated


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
        refusal = ("atomic() cannot decorate an async function or a generator, whose body would run after the commit; "
                   "move the work into an ordinary function")
        if (inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
                or inspect.isgeneratorfunction(function)):
            raise TypeError(refusal)

        @wraps(function)
        def call(*arguments: P.args, **named: P.kwargs) -> T:
            with self._new():
                result = function(*arguments, **named)
                # Another decorator may have hidden the kind of the function.
                if (inspect.iscoroutine(result) or inspect.isasyncgen(result)
                        or inspect.isgenerator(result) and inspect.isgeneratorfunction(inspect.unwrap(function))):
                    raise TypeError(refusal)
                return result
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


def new_branch_on(client: Client, database: str, connection: Connection, within: float) -> OpenBranch:
    with nothing_sent():
        return branch_on(database, connection, client.new_branch(database, within=within), client._probe_needs)


@block_manager
def run_atomically(client: Client, connections: Mapping[str, Connection], id: str | None,
                   within: float) -> Iterator[Atomic]:
    """Implements Client.atomic()."""
    if id is not None:
        refuse_reuse(client, id)
    txn = Atomic(client, id)
    try:
        for database, connection in connections.items():
            txn._branches.append(new_branch_on(client, database, connection, within))
            txn._branches[-1].begin()
        yield txn
        for open in txn._branches:
            open.prepare(txn.id)
        txn._decide()
    except BaseException:
        txn._roll_back(*txn._branches)
        raise
