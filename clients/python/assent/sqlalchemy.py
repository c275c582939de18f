"""Commits a SQLAlchemy 2 Session(twophase=True) through Assent.

    assent.sqlalchemy.enlist(db, ledger=ledger_engine, shop=shop_engine)
"""

from __future__ import annotations

import threading
from dataclasses import dataclass
from typing import Any, Mapping
from weakref import WeakKeyDictionary, ref

from sqlalchemy import Connection, Engine, event
from sqlalchemy.orm import Session, SessionTransaction

from .atomic import WITHIN_SECONDS, Atomic, new_branch_on
from .client import Client
from .drivers import OpenBranch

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
thread = threading.local()
"""`prepared` is a weak reference to the transaction that the thread has prepared last."""


class SessionAtomic(Atomic):
    _prepared = False

    def _prepare(self, *branches: OpenBranch) -> None:
        """Refuses a caller that acts as a transaction manager, because each transaction has its own decision."""
        other = thread.prepared() if hasattr(thread, "prepared") else None
        if other is not None and other is not self and other._prepared and not other._sent:
            raise RuntimeError("another session is already prepared, and two sessions cannot commit atomically; "
                               "use one session with `binds` for all engines")
        thread.prepared, self._prepared = ref(self), True
        for open in branches:
            open.prepare(self.id)

    def _roll_back(self, *branches: OpenBranch) -> None:
        self._prepared = False
        super()._roll_back(*branches)


@dataclass(eq=False)
class Keys:
    """Stands among a session's connections, so that keys commit after all listeners even if there is no branch."""

    root: ref[SessionTransaction]
    txn: SessionAtomic
    is_active = True

    def prepare(self) -> None:
        refuse_unenlisted(self.root())
        self.txn._prepare()

    def commit(self) -> None:
        self.txn._decide()

    def rollback(self) -> None:
        self.txn._roll_back()

    close = invalidate = rollback


def attach(root: SessionTransaction, txn: SessionAtomic) -> None:
    """SQLAlchemy has no event between a session's last flush and its commit, so this uses a private attribute."""
    transactions[root] = txn
    keys: Any = Keys(ref(root), txn)
    root._connections[keys] = (keys, keys, True, False)


@dataclass
class TwoPhase:
    """Replaces the two-phase methods of one engine's dialect."""

    client: Client
    database: str
    within: float

    def do_begin_twophase(self, connection: Connection, xid: object) -> None:
        branch = new_branch_on(self.client, self.database, connection.connection.dbapi_connection, self.within)
        try:
            branch.begin()
        except BaseException:
            branch.roll_back()
            raise
        members[connection] = Member(branch, SessionAtomic(self.client))
        members[connection].txn._branches.append(branch)

    def do_prepare_twophase(self, connection: Connection, xid: object) -> None:
        members[connection].txn._prepare(members[connection].branch)

    def do_rollback_twophase(self, connection: Connection, xid: object, is_prepared: bool = True,
                             recover: bool = False) -> None:
        refuse_recovery(recover)
        member = members.pop(connection)
        member.txn._roll_back(member.branch)

    def do_commit_twophase(self, connection: Connection, xid: object, is_prepared: bool = True,
                           recover: bool = False) -> None:
        """A session prepares all its connections before it commits one, so the first commit decides for all."""
        refuse_recovery(recover)
        member = members.pop(connection)
        try:
            if not is_prepared:
                member.txn._prepare(member.branch)
            member.txn._decide()
        except BaseException:
            member.txn._roll_back(member.branch)
            raise


def refuse_recovery(recover: bool) -> None:
    if recover:
        raise RuntimeError("Assent finishes the prepared transactions of this engine; see `assent indoubt`")


def enlist(client: Client, engines: Mapping[str, Engine] | None = None, /, *, within: float = WITHIN_SECONDS,
           **named: Engine) -> None:
    """Makes Assent commit the two-phase transactions of these engines, which are given by participant name.

    Call it once, before you use the engines. Their other transactions are not affected. `within` is as for
    Client.atomic().
    """
    for database, engine in {**(engines or {}), **named}.items():
        if engine.dialect.is_async:
            raise TypeError(f"{database} needs a blocking engine; asyncio engines are not supported")
        replacement = TwoPhase(client, database, within)
        for step in ("begin", "prepare", "rollback", "commit"):
            setattr(engine.dialect, f"do_{step}_twophase", getattr(replacement, f"do_{step}_twophase"))
    if not event.contains(Session, "after_begin", claim_branch):
        event.listen(Session, "after_begin", claim_branch)


def transaction(client: Client, session: Session) -> Atomic:
    """Returns the transaction that takes keys and events, and commits when the session's current one does."""
    if not session.twophase:
        raise RuntimeError("the session needs twophase=True to commit through Assent")
    if not event.contains(Session, "after_begin", claim_branch):
        raise RuntimeError("call assent.sqlalchemy.enlist() first")
    root = session.get_transaction() or session.begin()
    if root not in transactions:
        attach(root, SessionAtomic(client))
    refuse_unenlisted(root)
    return transactions[root]


def refuse_unenlisted(root: SessionTransaction | None) -> None:
    if root is not None and root in transactions and root in unenlisted:
        raise RuntimeError(f"the session also uses {unenlisted[root]}, which is not enlisted with Assent")


def claim_branch(session: Session, root: SessionTransaction, connection: Connection) -> None:
    if not session.twophase or root.parent is not None:
        return
    member = members.get(connection)
    if member is None:
        unenlisted[root] = repr(connection.engine.url)  # The representation hides the password.
    elif root in transactions:
        member.txn = transactions[root]
        member.txn._branches.append(member.branch)
    else:
        attach(root, member.txn)
    refuse_unenlisted(root)
