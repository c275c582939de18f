"""Commits a SQLAlchemy 2 Session(twophase=True) or AsyncSession(twophase=True) through Assent.

    assent.sqlalchemy.enlist(db, ledger=ledger_engine, shop=shop_engine)
"""

from __future__ import annotations

import asyncio
import inspect
import threading
import traceback
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, Iterator, Mapping, TypeVar
from weakref import WeakKeyDictionary, WeakSet, ref

from sqlalchemy import Connection, Engine, Pool, event
from sqlalchemy.orm import Session, SessionTransaction

from .aio import AsyncClient
from .atomic import WITHIN_SECONDS, Atomic
from .client import Client
from .drivers import UNNAMED, OpenBranch
from .errors import Unknown
from .sqlalchemy_aio import AwaitedBranch, in_thread, run_uninterrupted

if TYPE_CHECKING:
    from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession

T = TypeVar("T")

__all__ = ["enlist", "transaction"]


@dataclass
class Member:
    """A branch and the transaction that decides it, which is its own until a session claims the branch."""

    branch: OpenBranch
    txn: SessionAtomic


members: WeakKeyDictionary[Connection, Member] = WeakKeyDictionary()
transactions: WeakKeyDictionary[SessionTransaction, SessionAtomic] = WeakKeyDictionary()
unenlisted: WeakKeyDictionary[SessionTransaction, str] = WeakKeyDictionary()
"""The URL of an engine that the session uses although Assent cannot commit it."""
binding: WeakSet[SessionTransaction] = WeakSet()
"""The transactions whose prepare() the application has called, and which therefore do not commit in one phase."""
last_prepared: WeakKeyDictionary[Any, ref[SessionAtomic]] = WeakKeyDictionary()
"""The transaction that each thread or task has prepared last."""
databases: WeakKeyDictionary[Client, set[str]] = WeakKeyDictionary()


class SessionAtomic(Atomic):
    _prepared = False
    _root: ref[SessionTransaction] | None = None

    def __init__(self, client: Client, is_async: bool) -> None:
        super().__init__(client)
        self._is_async = is_async
        self._connections: list[ref[Connection]] = []

    def _join(self, connection: Connection, branch: OpenBranch) -> None:
        self._is_async |= connection.dialect.is_async
        self._branches.append(branch)
        self._connections.append(ref(connection))

    def _awaits_commit(self) -> bool:
        """SQLAlchemy calls no rollback for a connection that it has invalidated."""
        alive = [each is not None and not each.invalidated and not each.closed
                 for each in (reference() for reference in self._connections)]
        return self._prepared and not self._sent and all(alive)

    def _wait(self, call: Callable[[], T]) -> T:
        return in_thread(call) if self._is_async else call()

    def _run(self, step: Callable[[], None]) -> None:
        run_uninterrupted(step) if self._is_async else step()

    def _prepare(self, for_commit: bool = False) -> None:
        """Prepares all branches at the first call.

        It refuses a caller that acts as a transaction manager, because each transaction has its own decision.
        """
        if self._prepared:
            return
        root = self._root() if self._root else None
        refuse_unenlisted(root)
        caller = asyncio.current_task() if self._is_async else threading.current_thread()
        other = last_prepared[caller]() if caller in last_prepared else None
        if other is not None and other._awaits_commit():
            raise RuntimeError("another session is already prepared, and two sessions cannot commit atomically; "
                               "use one session with `binds` for all engines")
        try:
            self._run(partial(self._prepare_all, not for_commit and (root is None or root in binding)))
        except BaseException:
            self._roll_back(*self._branches)  # SQLAlchemy closes a connection after a cancellation.
            raise
        last_prepared[caller], self._prepared = ref(self), True

    def _decide(self) -> None:
        self._run(super()._decide)

    def _roll_back(self, *branches: OpenBranch) -> None:
        self._prepared = False
        if any(open.begun for open in branches):
            self._run(partial(super()._roll_back, *branches))


@contextmanager
def errors_of(reference: ref[Connection]) -> Iterator[None]:
    """One connection's step acts for all, so this hands an error to the connection on which it has occurred."""
    try:
        yield
    except Exception as error:
        if (connection := reference()) is not None:
            if isinstance(error, Unknown):
                connection.invalidate()
            elif isinstance(error, connection.dialect.loaded_dbapi.Error):
                connection._handle_dbapi_exception(error, None, None, None, None)
        raise


@dataclass(eq=False)
class Keys:
    """Stands among a session's connections, so that keys commit after all listeners even if there is no branch."""

    txn: SessionAtomic
    is_active = True

    def prepare(self) -> None:
        self.txn._prepare()

    def commit(self) -> None:
        self.txn._decide()

    def rollback(self) -> None:
        self.txn._roll_back()

    close = invalidate = rollback


def attach(root: SessionTransaction, txn: SessionAtomic) -> None:
    """SQLAlchemy has no event between a session's last flush and its commit, so this uses a private attribute."""
    transactions[root], txn._root = txn, ref(root)
    keys: Any = Keys(txn)
    root._connections[keys] = (keys, keys, True, False)


@dataclass
class TwoPhase:
    """Replaces the two-phase methods of one engine's dialect.

    With `one_phase`, a connection outside any session keeps the dialect's own methods, xids and recovery.
    """

    client: Client
    database: str
    within: float

    def branch_on(self, connection: Connection, txn: SessionAtomic) -> OpenBranch:
        driver, one_phase = connection.connection.dbapi_connection, self.client._one_phase
        if not connection.dialect.is_async or connection.dialect.name != "postgresql":
            return txn._branch_on(self.database, driver, self.within, bracketed=False,
                                  counts_writes=len(databases[self.client]) > 1)
        open = AwaitedBranch(self.database, driver,
                             UNNAMED if one_phase else txn._request_branch(self.database, self.within))
        open.within = self.within if one_phase else None
        return open

    def do_begin_twophase(self, connection: Connection, xid: object) -> None:
        members.pop(connection, None)
        if self.client._one_phase and not is_called_by_session():
            type(connection.dialect).do_begin_twophase(connection.dialect, connection, xid)
            return
        txn = SessionAtomic(self.client, connection.dialect.is_async)
        branch = self.branch_on(connection, txn)
        branch.errors = partial(errors_of, ref(connection))
        try:
            txn._run(branch.begin)
        except BaseException:
            txn._roll_back(branch)
            raise
        members[connection] = connection.info["assent"] = Member(branch, txn)
        txn._join(connection, branch)

    def do_prepare_twophase(self, connection: Connection, xid: object) -> None:
        if connection in members:
            members[connection].txn._prepare()
        else:
            type(connection.dialect).do_prepare_twophase(connection.dialect, connection, xid)

    def is_native(self, connection: Connection, xid: object, recover: bool) -> bool:
        if recover and (not self.client._one_phase or is_assents(xid)):
            raise RuntimeError("Assent finishes the prepared transactions of this engine; see `assent indoubt`")
        return recover or connection not in members

    def do_recover_twophase(self, connection: Connection) -> list[Any]:
        xids = type(connection.dialect).do_recover_twophase(connection.dialect, connection)
        return [xid for xid in xids if not (self.client._one_phase and is_assents(xid))]

    def do_rollback_twophase(self, connection: Connection, xid: object, is_prepared: bool = True,
                             recover: bool = False) -> None:
        if self.is_native(connection, xid, recover):
            type(connection.dialect).do_rollback_twophase(connection.dialect, connection, xid, is_prepared, recover)
            return
        member = members.pop(connection)
        member.txn._roll_back(member.branch)

    def do_commit_twophase(self, connection: Connection, xid: object, is_prepared: bool = True,
                           recover: bool = False) -> None:
        """A session prepares all its connections before it commits one, so the first commit decides for all."""
        if self.is_native(connection, xid, recover):
            type(connection.dialect).do_commit_twophase(connection.dialect, connection, xid, is_prepared, recover)
            return
        member = members.pop(connection)
        try:
            if not is_prepared and len(member.txn._branches) > 1:
                raise RuntimeError("this connection's session has further branches; commit all connections together")
            if not is_prepared:
                member.txn._prepare(for_commit=True)
            member.txn._decide()
        except BaseException:
            member.txn._roll_back(member.branch)
            raise


def is_assents(xid: object) -> bool:
    return (xid.decode(errors="replace") if isinstance(xid, bytes) else str(xid)).startswith("assent-")


def is_called_by_session() -> bool:
    """A session announces a connection only after its transaction has begun. claim_branch() checks this answer."""
    callers = traceback.walk_stack(inspect.currentframe())
    return any(frame.f_code.co_name == "_connection_for_bind" for frame, _ in callers)


def roll_back_abandoned(driver: object, record: Any, state: Any) -> None:
    """Ends the branch of a connection that returns to its pool without a commit or a rollback."""
    member = record.info.pop("assent", None) if record is not None else None
    if member is not None and state.asyncio_safe:
        member.txn._roll_back(member.branch)


def blocking(client: Client | AsyncClient) -> Client:
    return client._blocking if isinstance(client, AsyncClient) else client


def enlist(client: Client | AsyncClient, engines: Mapping[str, Engine | AsyncEngine] | None = None, /, *,
           within: float = WITHIN_SECONDS, **named: Engine | AsyncEngine) -> None:
    """Makes Assent commit the two-phase transactions of these engines, which are given by participant name.

    Call it once, before you use the engines. Their other transactions are not affected. `within` is as for
    Client.atomic().
    """
    client = blocking(client)
    for database, engine in {**(engines or {}), **named}.items():
        databases.setdefault(client, set()).add(database)
        replacement = TwoPhase(client, database, within)
        for step in ("begin", "prepare", "rollback", "commit", "recover"):
            setattr(engine.dialect, f"do_{step}_twophase", getattr(replacement, f"do_{step}_twophase"))
    if not event.contains(Session, "after_begin", claim_branch):
        event.listen(Session, "after_begin", claim_branch)
        event.listen(Session, "after_transaction_create", watch_prepare)
        event.listen(Pool, "reset", roll_back_abandoned)


def watch_prepare(session: Session, root: SessionTransaction) -> None:
    """No event distinguishes a call of prepare() from the first half of commit()."""
    reference: Any = ref(root)

    def prepare() -> None:
        binding.add(reference())
        SessionTransaction.prepare(reference())

    if session.twophase and root.parent is None:
        root.prepare = prepare


def transaction(client: Client | AsyncClient, session: Session | AsyncSession) -> Atomic:
    """Returns the transaction that takes keys and events, and commits when the session's current one does."""
    is_async, session = hasattr(session, "sync_session"), getattr(session, "sync_session", session)
    if not session.twophase:
        raise RuntimeError("the session needs twophase=True to commit through Assent")
    if not event.contains(Session, "after_begin", claim_branch):
        raise RuntimeError("call assent.sqlalchemy.enlist() first")
    root = session.get_transaction() or session.begin()
    if root not in transactions:
        attach(root, SessionAtomic(blocking(client), is_async))
    refuse_unenlisted(root)
    return transactions[root]


def refuse_unenlisted(root: SessionTransaction | None) -> None:
    if root is not None and root in transactions and root in unenlisted:
        raise RuntimeError(f"the session also uses {unenlisted[root]}, which is not enlisted with Assent")


def claim_branch(session: Session, root: SessionTransaction, connection: Connection) -> None:
    if not session.twophase or root.parent is not None:
        return
    member = members.get(connection)
    if member is None and isinstance(getattr(connection.dialect.do_begin_twophase, "__self__", None), TwoPhase):
        raise RuntimeError("this version of SQLAlchemy has begun a session's transaction without Assent; "
                           "upgrade the assent package, or turn one_phase off")
    if member is None:
        unenlisted[root] = repr(connection.engine.url)  # The representation hides the password.
    elif root in transactions:
        member.txn = transactions[root]
        member.txn._join(connection, member.branch)
    else:
        attach(root, member.txn)
    refuse_unenlisted(root)
