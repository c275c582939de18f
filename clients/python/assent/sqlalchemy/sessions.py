"""Makes the transaction of each session an atomic block."""

import asyncio
import sys
import threading
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from functools import partial
from importlib import import_module
from types import SimpleNamespace
from typing import TYPE_CHECKING, Any, AsyncIterator, Callable, Iterable, Iterator, Mapping, TypeVar
from weakref import WeakKeyDictionary, WeakSet, ref

from sqlalchemy import Connection, Engine, Pool, __version__, event
from sqlalchemy.exc import IllegalStateChangeError, OperationalError
from sqlalchemy.orm import Session, SessionTransaction

from ..aio import AsyncClient
from ..block.atomic import Atomic
from ..block.core import WITHIN_SECONDS
from ..drivers.steps import Step, run
from ..client import Client
from ..drivers.branch import OpenBranch
from ..errors import Error, Unknown
from ..block.nesting import current_scope, scope
from ..block.retry import note_begin, note_foreign
from ..drivers.sessions import Execute, execute_and_close, warn_once
from .aio import GreenletBackground, adapted_branch_on, in_loop, in_thread, run_uninterrupted, wait_for_step
from .snapshots import AsyncSessionSnapshot, read_session, watch_reads
from ..drivers.xa import is_write

if TYPE_CHECKING:
    from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession

T = TypeVar("T")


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
databases: WeakKeyDictionary[Client, dict[str, ref[Engine]]] = WeakKeyDictionary()
in_session: ContextVar[bool] = ContextVar("assent_in_session", default=False)
"""Whether a session is beginning a connection's transaction, which it announces only afterwards."""


class SessionAtomic(Atomic):
    _prepared = False
    _root: ref[SessionTransaction] | None = None

    def __init__(self, client: Client, is_async: bool) -> None:
        super().__init__(client)
        self._is_async = is_async
        self._watch.translate = translated
        self._connections: list[ref[Connection]] = []
        self._asked: WeakSet[Connection] = WeakSet()  # SQLAlchemy has asked these to prepare.

    def _join(self, connection: Connection, branch: OpenBranch) -> None:
        self._is_async |= connection.dialect.is_async
        if self._is_async:
            self._background = GreenletBackground()
        self._branches.append(branch)
        self._connections.append(ref(connection))
        self._watch.add(branch.database, branch.connection, branch, apart_from(connection.engine))

    def _is_running(self) -> bool:
        """A session has no connection before its first flush, or after one that has failed."""
        root = self._root() if self._root else None
        return root is not None and root.session.get_transaction() is root or super()._is_running()

    def _awaits_commit(self) -> bool:
        """SQLAlchemy calls no rollback for a connection that it has invalidated."""
        alive = [each is not None and not each.invalidated and not each.closed
                 for each in (reference() for reference in self._connections)]
        return self._prepared and not self._sent and all(alive)

    async def _wait(self, call: Callable[[], T]) -> T:
        return in_thread(self._client, call) if self._is_async else call()

    async def _step(self, open: OpenBranch, step: Step[T]) -> T:
        return wait_for_step(open, step) if open.is_async else await step

    def _run(self, step: Step[None]) -> None:
        try:
            run_uninterrupted(step) if self._is_async else run(step)
        except Exception as error:
            self._watch.explain(error)
            raise

    def _ask(self, connection: Connection) -> None:
        """The last connection prepares all branches, after the listeners of each one have run."""
        self._asked.add(connection)
        if len(self._asked) >= len(self._connections):
            self._prepare()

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
            self._run(self._prepare_all(not for_commit and (root is None or root in binding)))
        except BaseException:
            self._abandon(*self._branches)  # SQLAlchemy closes a connection after a cancellation.
            raise
        last_prepared[caller], self._prepared = ref(self), True

    def _finish(self) -> None:
        self._run(self._decide())

    def _abandon(self, *branches: OpenBranch) -> None:
        self._prepared = False
        if any(open.begun for open in branches):
            self._run(self._roll_back(*branches))
        self._watch.remove(open.connection for open in branches)


def translated(error: Exception) -> Exception:
    result: Exception = error if isinstance(error, Error) else OperationalError(None, None, error)
    return result


def apart_from(engine: Engine) -> Execute:
    """A statement gets a pool of its own, because the engine's may have no free connection."""
    def execute(statement: str) -> None:
        connection = engine.pool.recreate().connect()
        connection.detach()
        execute_and_close(connection, statement)

    return in_loop(execute) if engine.dialect.is_async else execute


def explain_interrupt(context: Any) -> None:
    if context.connection is not None and (member := members.get(context.connection)) is not None:
        member.txn._watch.explain(context.original_exception)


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
    """Stands for a connection while a session has none, so that its keys commit after all listeners.

    SQLAlchemy has no event between a session's last flush and its commit.
    """

    txn: SessionAtomic
    is_active = True

    def prepare(self) -> None:
        self.txn._prepare()

    def commit(self) -> None:
        self.txn._finish()

    def rollback(self) -> None:
        self.txn._abandon()

    close = invalidate = rollback


def attach(root: SessionTransaction, txn: SessionAtomic) -> None:
    transactions[root], txn._root = txn, ref(root)


def attach_with_keys(root: SessionTransaction, txn: SessionAtomic) -> None:
    attach(root, txn)
    keys = Keys(txn)
    root._connections[Keys] = (keys, keys, True, False)


@dataclass
class TwoPhase:
    """Replaces the two-phase methods of one engine's dialect.

    With `one_phase`, a connection outside any session keeps the dialect's own methods, xids and recovery.
    """

    client: Client
    database: str
    within: float

    def branch_on(self, connection: Connection, txn: SessionAtomic) -> OpenBranch:
        is_adapted = connection.dialect.is_async and connection.dialect.name == "postgresql"
        return run(txn._branch_on(self.database, connection.connection.dbapi_connection, self.within, bracketed=False,
                                  counts_writes=len(databases[self.client]) > 1,
                                  make=adapted_branch_on if is_adapted else None))

    def do_begin_twophase(self, connection: Connection, xid: object) -> None:
        members.pop(connection, None)
        if self.client._one_phase and not in_session.get():
            type(connection.dialect).do_begin_twophase(connection.dialect, connection, xid)
            return
        txn = SessionAtomic(self.client, connection.dialect.is_async)
        branch = self.branch_on(connection, txn)
        branch.errors = partial(errors_of, ref(connection))
        txn._join(connection, branch)
        try:
            txn._run(txn._step(branch, branch.begin()))
        except BaseException:
            txn._abandon(branch)
            raise
        members[connection] = connection.info["assent"] = Member(branch, txn)

    def do_prepare_twophase(self, connection: Connection, xid: object) -> None:
        if connection in members:
            members[connection].txn._ask(connection)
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
        member.txn._abandon(member.branch)
        if member.txn._watch.is_doomed and not member.branch.undone:
            connection.invalidate()  # The interrupt has ended it, and the pool would log its failure to reset it.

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
            member.txn._finish()
        except BaseException:
            member.txn._abandon(member.branch)
            raise
        root = member.txn._root() if member.txn._root else None
        if root is not None and root._connections[connection][3]:  # The session is about to close the connection.
            connection.close = partial(close_committed, ref(connection))


def close_committed(reference: Any) -> None:
    """Saves the pool's ROLLBACK, a round trip in MySQL. SQLAlchemy omits it if close() ends a transaction."""
    connection = reference()
    if connection._transaction is None:
        connection._transaction = SimpleNamespace(close=partial(setattr, connection, "_transaction", None))
    Connection.close(connection)


def note_entry(connection: Connection, *_: object) -> None:
    """A session can take a connection before it needs it, for example to set the isolation level."""
    if (member := members.get(connection)) is not None:
        member.txn._enter(member.branch.database)


def note_write(connection: Connection, cursor: Any, statement: str, *_: object) -> None:
    """The guard sees the statements of blocking drivers by itself."""
    if (member := members.get(connection)) is not None and cursor.rowcount > 0 and is_write(statement):
        member.branch.guard.saw_write = True


def is_assents(xid: object) -> bool:
    return (xid.decode(errors="replace") if isinstance(xid, bytes) else str(xid)).startswith("assent-")


def roll_back_abandoned(driver: object, record: Any, state: Any) -> None:
    """Ends the branch of a connection that returns to its pool without a commit or a rollback."""
    member = record.info.pop("assent", None) if record is not None else None
    if member is not None and state.asyncio_safe:
        member.txn._abandon(member.branch)
    elif member is not None:
        member.txn._watch.remove([member.branch.connection])


def blocking(client: Client | AsyncClient) -> Client:
    return client._blocking if isinstance(client, AsyncClient) else client


def blocking_engines(engines: Mapping[str, Any] | None, named: Mapping[str, Any]) -> dict[str, Engine]:
    return {database: getattr(each, "sync_engine", each) for database, each in {**(engines or {}), **named}.items()}


def check_hooks(engines: Iterable[Engine]) -> None:
    """Checks the parts of SQLAlchemy that are not public. claim_branch() checks that the hooks have taken effect."""
    hooks: list[tuple[object, str]] = [(Session().begin(), "_connections"),
                                       (SessionTransaction, "_connection_for_bind"),
                                       (Connection, "_handle_dbapi_exception")]
    if any(engine.dialect.driver == "asyncpg" for engine in engines):
        module = import_module("sqlalchemy.dialects.postgresql.asyncpg")
        hooks.append((getattr(module, "AsyncAdapt_asyncpg_connection", None), "_handle_exception"))
    for owner, name in hooks:
        if not hasattr(owner, name):
            raise unsupported(f"it lacks {name}")
    if not __version__.startswith(("2.0.", "2.1.")):  # No check can show that these parts still have the same meaning.
        warn_once(Session(), "is not tested", "it supports SQLAlchemy 2.0 and 2.1")


def unsupported(why: str) -> RuntimeError:
    return RuntimeError(f"Assent cannot commit the sessions of SQLAlchemy {__version__}, because {why}; "
                        "install a version that the assent package supports")


def enlist(client: Client | AsyncClient, engines: Mapping[str, Engine | AsyncEngine] | None = None, /, *,
           within: float = WITHIN_SECONDS, **named: Engine | AsyncEngine) -> None:
    """Makes Assent commit the two-phase transactions of these engines, which are given by participant name.

    Call it once, before you use the engines. Their other transactions are not affected. `within` is as for
    Client.atomic().
    """
    client = blocking(client)
    given = blocking_engines(engines, named)
    check_hooks(given.values())
    for database, engine in given.items():
        databases.setdefault(client, {})[database] = ref(engine)
        watch_reads(engine, database)
        if not event.contains(engine, "before_cursor_execute", note_entry):
            event.listen(engine, "before_cursor_execute", note_entry)
            event.listen(engine, "handle_error", explain_interrupt)
        if engine.dialect.is_async and not event.contains(engine, "after_cursor_execute", note_write):
            event.listen(engine, "after_cursor_execute", note_write)
        replacement = TwoPhase(client, database, within)
        for step in ("begin", "prepare", "rollback", "commit", "recover"):
            setattr(engine.dialect, f"do_{step}_twophase", getattr(replacement, f"do_{step}_twophase"))
    if not event.contains(Session, "after_begin", claim_branch):
        event.listen(Session, "after_begin", claim_branch)
        event.listen(Session, "after_transaction_create", watch_transaction)
        event.listen(Pool, "reset", roll_back_abandoned)


def watch_transaction(session: Session, root: SessionTransaction) -> None:
    """No event precedes a session's BEGIN, or distinguishes a call of prepare() from the first half of commit()."""
    if not session.twophase or root.parent is not None:
        return
    reference: Any = ref(root)
    note_begin()
    if root.origin.name == "BEGIN" and enclosing_session() is None:  # One that has begun by itself may never commit.
        scope.set(current_scope()._replace(session=reference))

    def prepare() -> None:
        binding.add(reference())
        keeping_errors(SessionTransaction.prepare, reference())

    def commit(*arguments: Any, **named: Any) -> None:
        try:
            keeping_errors(SessionTransaction.commit, root := reference(), *arguments, **named)
        except BaseException:
            txn = transactions.get(root)
            if txn is not None and (txn._overlaps or txn._watch.is_doomed) and txn._failure and not txn._sent:
                root.rollback()  # SQLAlchemy does that after a failed prepare, but has taken this one for the commit.
            raise

    def connection_for_bind(*arguments: Any, **named: Any) -> Any:
        token = in_session.set(True)
        try:
            return SessionTransaction._connection_for_bind(reference(), *arguments, **named)
        finally:
            in_session.reset(token)

    root.prepare, root.commit, root._connection_for_bind = prepare, commit, connection_for_bind


def keeping_errors(method: Callable[..., None], root: SessionTransaction, *arguments: Any, **named: Any) -> None:
    """After a failed prepare, most releases of SQLAlchemy 2.0 refuse their own rollback, and that hides the error."""
    handled = sys.exc_info()[1]
    try:
        method(root, *arguments, **named)
        return
    except IllegalStateChangeError as error:
        if (hidden := error.__context__) is None or hidden is handled:
            raise
    root.rollback()
    raise hidden


def enclosing_session() -> Session | None:
    root = (reference := current_scope().session) and reference()
    return root.session if root is not None and root.session.get_transaction() is root else None


def binds_of(session: Session) -> tuple[object, ...]:
    """Returns all that chooses a statement's engine. Before SQLAlchemy 2.1, the map is private."""
    binds = session.binds if hasattr(session, "binds") else vars(session)["_Session__binds"]
    return session.bind, dict(binds), type(session).get_bind


def atomic(client: Client | AsyncClient, factory: Any) -> Any:
    """Returns factory.begin() for a sessionmaker or an async_sessionmaker, unless the code runs inside begin() of a
    two-phase session. The context manager then yields that session, and an exception fails its transaction.
    """
    if (outer := enclosing_session()) is None:
        return factory.begin()
    is_async = hasattr(factory.class_, "sync_session_class")
    if binds_of(factory().sync_session if is_async else factory()) != binds_of(outer):
        raise RuntimeError("the enclosing session has other binds, so the inner block would use the wrong database; "
                           "use one sessionmaker with all binds, or run the block in `with assent.outside():`")
    session = import_module("sqlalchemy.ext.asyncio").async_session(outer) if is_async else outer

    @contextmanager
    def joining() -> Iterator[Any]:
        with transaction(client, session)._joined():
            yield session

    @asynccontextmanager
    async def joining_async() -> AsyncIterator[Any]:
        with joining():
            yield session

    return joining_async() if is_async else joining()


def snapshot(client: Client | AsyncClient, session: Session | AsyncSession,
             engines: Mapping[str, Engine | AsyncEngine] | None = None, /, *, limit: float | None = None,
             **named: Engine | AsyncEngine) -> Any:
    """Does what Client.snapshot() does, for a session and by default for all engines that are enlisted with the client.

    The session must not be in a transaction, and its objects expire. For an AsyncSession, use `async with`.
    """
    enlisted = {database: reference() for database, reference in databases.get(blocking(client), {}).items()}
    own = blocking_engines(engines, named) or {database: each for database, each in enlisted.items() if each}
    if not hasattr(session, "sync_session"):
        return read_session(blocking(client), session, own, limit)
    if not isinstance(client, AsyncClient):
        raise TypeError("the snapshot of an AsyncSession needs an AsyncClient")
    return AsyncSessionSnapshot(client, session, read_session(client._blocking, session.sync_session, own, limit))


def transaction(client: Client | AsyncClient, session: Session | AsyncSession) -> Atomic:
    """Returns the transaction that takes keys and events, and commits when the session's current one does."""
    is_async, session = hasattr(session, "sync_session"), getattr(session, "sync_session", session)
    if not session.twophase:
        raise RuntimeError("the session needs twophase=True to commit through Assent")
    if not event.contains(Session, "after_begin", claim_branch):
        raise RuntimeError("call assent.sqlalchemy.enlist() first")
    root = session.get_transaction() or session.begin()
    if root not in transactions:
        attach_with_keys(root, SessionAtomic(blocking(client), is_async))
    refuse_unenlisted(root)
    return transactions[root]


def refuse_unenlisted(root: SessionTransaction | None) -> None:
    if root is not None and root in transactions and root in unenlisted:
        raise RuntimeError(f"the session also uses {unenlisted[root]}, which is not enlisted with Assent")


def claim_branch(session: Session, root: SessionTransaction, connection: Connection) -> None:
    if not session.twophase or root.parent is not None or connection.in_nested_transaction():  # See rolled_back().
        return
    member = members.get(connection)
    if member is None and isinstance(getattr(connection.dialect.do_begin_twophase, "__self__", None), TwoPhase):
        connection.invalidate()  # The session keeps the connection, and must not write through it.
        raise unsupported("it has begun a session's transaction without Assent")
    if member is None:
        unenlisted[root] = repr(connection.engine.url)  # The representation hides the password.
        note_foreign()
    elif root in transactions:
        member.txn._watch.release()
        member.txn = transactions[root]
        member.txn._join(connection, member.branch)
        root._connections.pop(Keys, None)
    else:
        attach(root, member.txn)
    refuse_unenlisted(root)
