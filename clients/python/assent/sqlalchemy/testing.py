"""Implements assent.sqlalchemy.rolled_back()."""

from contextlib import ExitStack
from functools import partial
from typing import Any, Callable

from sqlalchemy import Connection, Engine, NestedTransaction, Pool, event
from sqlalchemy.orm import Session, SessionTransaction
from sqlalchemy.util import greenlet_spawn

from ..aio import AsyncClient
from ..block.nesting import open_tests
from ..drivers.screens import sentries
from ..client import Client
from ..drivers.branch import OpenBranch
from ..block.rehearsal import Rehearsal
from .sessions import SessionAtomic, blocking, databases, roots


class Savepoint(NestedTransaction):
    """Takes the place of a session's branch."""

    def prepare(self) -> None:
        pass


class SessionRehearsal(Rehearsal, SessionAtomic):
    def _prepare(self) -> None:
        self._check_commit()

    def _finish(self) -> None:
        if self._is_open():
            self._check_commit()
            self._note_commit()

    def _abandon(self, *branches: OpenBranch) -> None:
        pass


def checked(txn: SessionAtomic, commit: Callable[..., None], **named: object) -> None:
    txn._prepare()
    commit(**named)


active: list[RolledBack] = []
"""One that is inside another, such as a test's inside that of its class, is a savepoint in its transactions."""


class RolledBack:
    outer: RolledBack | None = None

    def __init__(self, client: Client) -> None:
        if client not in databases:
            raise RuntimeError("call assent.sqlalchemy.enlist() first")
        self.client = client
        self.used_ids: set[str] = set()
        self.connections: dict[Pool, Connection] = {}
        self.undo = ExitStack()

    def connection_of(self, engine: Engine) -> Connection:
        if engine.pool not in self.connections:
            connection = self.outer.connection_of(engine) if self.outer else self.undo.enter_context(engine.connect())
            sentries.pop(connection.connection.driver_connection, None)
            savepoint = connection.begin_nested()  # A session joins a savepoint with one of its own.
            if self.outer:
                self.undo.callback(savepoint.rollback)
            connection.begin_twophase = partial(Savepoint, connection)
            self.connections[engine.pool] = connection
        return self.connections[engine.pool]

    def join(self, connect: Callable[..., Connection], bind: Any, options: dict[str, Any] | None) -> Connection:
        enlisted = [engine.pool for reference in databases[self.client].values() if (engine := reference())]
        if not isinstance(bind, Engine) or bind.pool not in enlisted:
            return connect(bind, options)
        return connect(self.connection_of(bind), {k: v for k, v in (options or {}).items() if k != "isolation_level"})

    def watch(self, session: Session, root: SessionTransaction) -> None:
        if root.parent is None and self.scopes()[-1] is self:
            root._connection_for_bind = partial(self.join, root._connection_for_bind)
            if root in roots:
                used_ids = [each.used_ids for each in self.scopes()]
                txn = roots[root].attach(SessionRehearsal(self.client, False)._begin(used_ids), for_keys=True)
                if not session.twophase:  # It has no prepare, so this check must precede the release of its savepoints.
                    root.commit = partial(checked, txn, root.commit)

    def scopes(self) -> list[RolledBack]:
        return [each for each in active if each.client is self.client]

    def __enter__(self) -> None:
        self.outer = next(reversed(self.scopes()), None)
        active.append(self)
        self.undo.callback(active.remove, self)
        open_tests.add(self)
        self.undo.callback(open_tests.remove, self)
        event.listen(Session, "after_transaction_create", self.watch)
        self.undo.callback(event.remove, Session, "after_transaction_create", self.watch)

    def __exit__(self, *_: object) -> None:
        self.undo.close()

    async def __aenter__(self) -> None:
        self.__enter__()

    async def __aexit__(self, *_: object) -> None:
        await greenlet_spawn(self.undo.close)


def rolled_back(client: Client | AsyncClient) -> Any:
    """Returns a context manager for a test. Inside it, all sessions of the process join one transaction in each of the
    client's engines, which is rolled back at the end. With async engines, use `async with`.

    Each session's transaction is a savepoint. Its id counts as used until the end, and its operations are not sent.
    """
    return RolledBack(blocking(client))
