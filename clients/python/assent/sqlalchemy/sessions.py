"""Makes the transaction of each session an atomic block."""

import sys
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

from .. import rules
from ..aio import AsyncClient
from ..block.atomic import Atomic
from ..block.core import WITHIN_SECONDS
from ..block.nesting import enclosing, refuse_inside, refuse_write, scope
from ..block.retry import current_attempt, note_begin, note_foreign
from ..client import Client
from ..drivers.branch import OpenBranch
from ..drivers.guard import tick
from ..drivers.marks import driver_of, unwrapped
from ..drivers.screens import screen_drivers, screen_psycopg2, sentries
from ..drivers.sessions import Execute, execute_and_close, warn_once
from ..drivers.steps import Step, run
from ..errors import Aborted, Error, Unknown
from .aio import GreenletBackground, adapted_branch_on, in_loop, in_thread, run_uninterrupted, wait_for_step
from .snapshots import AsyncSessionSnapshot, read_session, reading, watch_reads

if TYPE_CHECKING:
    from sqlalchemy.ext.asyncio import AsyncEngine, AsyncSession

T = TypeVar("T")
REMEDY = "use the block's own session, for example through assent.sqlalchemy.atomic()"

members: WeakKeyDictionary[Connection, tuple[SessionAtomic, OpenBranch]] = WeakKeyDictionary()
roots: WeakKeyDictionary[SessionTransaction, Root] = WeakKeyDictionary()
savepoints: WeakKeyDictionary[SessionTransaction, int] = WeakKeyDictionary()
"""The time at which each nested transaction has begun."""
databases: WeakKeyDictionary[Client, dict[str, ref[Engine]]] = WeakKeyDictionary()
beginning: ContextVar[Root | None] = ContextVar("assent_beginning", default=None)
"""The transaction that is taking a connection, which it announces only afterwards."""


class Root:
    """A session's outermost transaction. It is a block from begin() on, or else from its first write."""

    txn: SessionAtomic | None = None  # It exists from the first branch or operation on.
    refusal: BaseException | None = None
    unenlisted = ""  # The URL of an engine that the session needs to commit, although Assent cannot do that.
    is_binding = False  # Whether the application has called prepare(), and so rules out a one-phase commit.
    is_foreign = False  # Whether it has only connections that Assent does not commit.
    has_committed = False
    was_left_open = had_changes = False  # These describe the moment at which the work of retry() has returned.

    def __init__(self, own: SessionTransaction) -> None:
        self.own: Any = ref(own)

    def _is_open(self) -> bool:
        if (own := self.own()) is None or not self.is_current():
            return False
        if self.txn is not None:
            return self.txn._is_open()
        binds = binds_of(own.session)
        return own.is_active and not self.is_foreign and (not binds or any(map(is_enlisted, binds.values())))

    def _fail(self, error: BaseException) -> None:
        self.refusal = self.refusal or error

    def is_current(self) -> bool:
        return (own := self.own()) is not None and own.session.get_transaction() is own

    def note_return(self) -> None:
        self.was_left_open = self.is_current()
        if self._is_open():
            session = self.own().session
            self.had_changes = bool(session.new or session.deleted or any(map(session.is_modified, session.dirty)))

    def is_lost(self) -> bool:
        """Whether the transaction has had something to commit, and has ended without a commit."""
        if self.has_committed or self.is_current() or (txn := self.txn) and txn._sent:
            return False
        return self.had_changes or txn is not None and (not txn.empty or any(
            open.guard.last_written for open in txn._branches))

    def attach(self, txn: SessionAtomic, for_keys: bool = False) -> SessionAtomic:
        self.txn, txn._root = txn, self
        if for_keys:
            self.own()._connections[Keys] = (keys := Keys(txn), keys, True, False)
        return txn

    def check_engines(self, *, is_writing: bool = False) -> None:
        if self.unenlisted and (txn := self.txn) and (is_writing or self.own().session.twophase or not txn.empty or any(
                open.guard.entered for open in txn._branches)):
            self._fail(error := RuntimeError(f"the session also uses {self.unenlisted}, which is not enlisted with "
                                             "Assent; enlist it, or give it a session of its own"))
            raise error


class SessionAtomic(Atomic):
    _root: Root

    def __init__(self, client: Client, is_async: bool) -> None:
        super().__init__(client)
        self._is_async, self._databases = is_async, databases.get(client, ())
        self._watch.translate = translated
        self._asked: WeakSet[Connection] = WeakSet()  # SQLAlchemy has asked these to prepare.

    def _note_write(self) -> None:
        super()._note_write()
        refuse_inside("the write of a second session", REMEDY, self._root)
        self._root.check_engines(is_writing=True)
        scope.set(scope.get()._replace(block=self._root))

    def _join(self, connection: Connection, branch: OpenBranch) -> None:
        if self._is_async:
            self._background = GreenletBackground()
        self._add(branch)
        self._watch.add(branch.connection, branch.guard, branch, apart_from(connection.engine))

    def _is_running(self) -> bool:
        """A session has no connection before its first flush, or after one that has failed."""
        return self._root.is_current()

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
        if len(self._asked) >= len(self._branches):
            self._prepare()

    def _prepare(self) -> None:
        """Prepares all branches at the first call."""
        if self._state in ("failed", "mixed"):
            raise self._failure or Aborted({"reason": "ROLLED_BACK", "message": "a connection of the session has "
                                            "already been rolled back; call the session's rollback()"})
        if not self._is_open():
            return
        try:
            self._root.check_engines()
            self._failure = self._failure or self._root.refusal
            self._run(self._prepare_all(self._root.is_binding))
        except BaseException as error:
            self._fail(error)
            self._abandon(*self._branches)  # SQLAlchemy closes a connection after a cancellation.
            raise

    def _finish(self) -> None:
        self._prepare()
        self._run(self._decide())

    def _abandon(self, *branches: OpenBranch) -> None:
        if any(open.begun for open in branches):
            self._run(self._roll_back(list(branches)))
        else:
            run(self._roll_back([]))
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
        member[0]._watch.explain(context.original_exception)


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


@dataclass
class TwoPhase:
    """Replaces the two-phase methods of one engine's dialect.

    A connection outside any session keeps the dialect's own methods, xids and recovery.
    """

    client: Client
    database: str
    within: float

    def do_begin_twophase(self, connection: Connection, xid: object) -> None:
        members.pop(connection, None)
        if (root := beginning.get()) is None:
            type(connection.dialect).do_begin_twophase(connection.dialect, connection, xid)
            return
        is_async = connection.dialect.is_async
        txn = root.txn or root.attach(SessionAtomic(self.client, is_async))
        has_company = len(databases[self.client]) > 1 and len(set(binds_of(root.own().session).values())) != 1
        txn._is_async |= is_async
        make = adapted_branch_on if is_async and connection.dialect.name == "postgresql" else None
        branch = run(txn._branch_on(self.database, connection.connection.dbapi_connection, self.within,
                                    has_company and connection.dialect.driver != "psycopg2", make, not is_async))
        branch.errors = partial(errors_of, ref(connection))
        txn._join(connection, branch)
        try:
            txn._run(txn._step(branch, branch.begin()))
        except BaseException:
            txn._branches.remove(branch)
            txn._run(txn._undo([branch]))
            raise
        members[connection] = connection.info["assent"] = txn, branch

    def do_prepare_twophase(self, connection: Connection, xid: object) -> None:
        if connection in members:
            members[connection][0]._ask(connection)
        else:
            type(connection.dialect).do_prepare_twophase(connection.dialect, connection, xid)

    def is_native(self, connection: Connection, xid: object, recover: bool) -> bool:
        if recover and is_assents(xid):
            raise RuntimeError("Assent finishes the prepared transactions of this engine; see `assent indoubt`")
        return recover or connection not in members

    def do_recover_twophase(self, connection: Connection) -> list[Any]:
        xids = type(connection.dialect).do_recover_twophase(connection.dialect, connection)
        return [xid for xid in xids if not is_assents(xid)]

    def do_rollback_twophase(self, connection: Connection, xid: object, is_prepared: bool = True,
                             recover: bool = False) -> None:
        if self.is_native(connection, xid, recover):
            type(connection.dialect).do_rollback_twophase(connection.dialect, connection, xid, is_prepared, recover)
            return
        txn, branch = members.pop(connection)
        txn._abandon(branch)
        if txn._watch.is_doomed and not branch.undone:
            connection.invalidate()  # The interrupt has ended it, and the pool would log its failure to reset it.

    def do_commit_twophase(self, connection: Connection, xid: object, is_prepared: bool = True,
                           recover: bool = False) -> None:
        """The commit of a session's first connection decides for all."""
        if self.is_native(connection, xid, recover):
            type(connection.dialect).do_commit_twophase(connection.dialect, connection, xid, is_prepared, recover)
            return
        txn, branch = members.pop(connection)
        try:
            if (own := txn._root.own()) is None or own.is_active:
                raise RuntimeError("this connection belongs to a session; commit all connections together")
            txn._finish()
        except BaseException:
            txn._abandon(branch)
            raise
        if own._connections[connection][3]:  # The session is about to close the connection.
            connection.close = partial(close_committed, ref(connection))


def close_committed(reference: Any) -> None:
    """Saves the pool's ROLLBACK, a round trip in MySQL. SQLAlchemy omits it if close() ends a transaction."""
    connection = reference()
    if connection._transaction is None:
        connection._transaction = SimpleNamespace(close=partial(setattr, connection, "_transaction", None))
    Connection.close(connection)


def begin(reference: Any) -> Any:
    """Replaces begin() of a connection, so that a plain session gets a branch unless it has asked for autocommit."""
    connection = reference()
    if beginning.get() is not None and not connection.in_transaction():
        driver = connection.connection.dbapi_connection
        if not (unwrapped(driver).get_autocommit() if connection.dialect.name != "postgresql" else driver.autocommit):
            return connection.begin_twophase()
    return Connection.begin(connection)


def note_connection(connection: Connection) -> None:
    connection.begin = partial(begin, ref(connection))


def note_checkout(given: object, *_: object) -> None:
    sentries[driver := unwrapped(given)] = partial(refuse_write, "a write on another connection of the engine", REMEDY)
    if driver_of(driver) == "psycopg2":
        screen_psycopg2(driver)


def is_enlisted(bind: Engine | Connection) -> bool:
    return isinstance(getattr(bind.dialect.do_begin_twophase, "__self__", None), TwoPhase)


def is_assents(xid: object) -> bool:
    return (xid.decode(errors="replace") if isinstance(xid, bytes) else str(xid)).startswith("assent-")


def roll_back_abandoned(driver: object, record: Any, state: Any) -> None:
    """Ends the branch of a connection that returns to its pool without a commit or a rollback."""
    member = record.info.pop("assent", None) if record is not None else None
    if member is not None and state.asyncio_safe:
        member[0]._abandon(member[1])
    elif member is not None:
        member[0]._watch.remove([member[1].connection])


def blocking(client: Client | AsyncClient) -> Client:
    return client._blocking if isinstance(client, AsyncClient) else client


def blocking_engines(engines: Mapping[str, Any] | None, named: Mapping[str, Any]) -> dict[str, Engine]:
    return {database: getattr(each, "sync_engine", each) for database, each in {**(engines or {}), **named}.items()}


def check_hooks(engines: Iterable[Engine]) -> None:
    """Checks the parts of SQLAlchemy that are not public. claim_branch() checks that the hooks have taken effect."""
    with Session() as session:
        hooks: list[tuple[object, str]] = [(session.begin(), "_connections"), (Connection, "_handle_dbapi_exception"),
                                           (SessionTransaction, "_connection_for_bind")]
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
    """Makes Assent commit the sessions of these engines, which are given by participant name.

    Call it once, before you use the engines. `within` is as for Client.atomic().
    """
    client = blocking(client)
    given = blocking_engines(engines, named)
    check_hooks(given.values())
    screen_drivers()
    for database, engine in given.items():
        databases.setdefault(client, {})[database] = ref(engine)
        watch_reads(engine, database)
        if not event.contains(engine, "handle_error", explain_interrupt):
            event.listen(engine, "handle_error", explain_interrupt)
            event.listen(engine, "engine_connect", note_connection)
            event.listen(engine, "checkout", note_checkout)
        replacement = TwoPhase(client, database, within)
        for step in ("begin", "prepare", "rollback", "commit", "recover"):
            setattr(engine.dialect, f"do_{step}_twophase", getattr(replacement, f"do_{step}_twophase"))
    if not event.contains(Session, "after_begin", claim_branch):
        event.listen(Session, "after_begin", claim_branch)
        event.listen(Session, "after_transaction_create", watch_transaction)
        event.listen(Session, "after_soft_rollback", undo_savepoint)
        event.listen(Pool, "reset", roll_back_abandoned)


def watch_transaction(session: Session, own: SessionTransaction) -> None:
    """No event precedes a session's BEGIN, or distinguishes a call of prepare() from the first half of commit()."""
    if own.nested:
        savepoints[own] = tick()
    if own.parent is not None or session in reading:
        return
    root = roots[own] = Root(own)
    if session.twophase or root._is_open():
        note_begin()
    if (attempt := current_attempt()) is not None:
        attempt.sessions.append(root)
    if own.origin.name == "BEGIN" and enclosing() is None:  # One that has begun by itself may never commit.
        scope.set(scope.get()._replace(block=root))

    def prepare() -> None:
        root.is_binding = root.own().session.twophase
        keeping_errors(SessionTransaction.prepare, root.own())

    def is_early(named: Mapping[str, Any]) -> bool:
        """Whether a method of the session, and not the end of `with session.begin():`, is ending the transaction."""
        return bool(named.get("_to_root") and getattr(root.own(), "_trans_subject", None))

    def rollback(*arguments: Any, **named: Any) -> None:
        if root.refusal is not None and is_early(named):  # The `with` statement would end without an error.
            raise root.refusal
        SessionTransaction.rollback(root.own(), *arguments, **named)

    def commit(*arguments: Any, **named: Any) -> None:
        own = root.own()
        if is_early(named) and root._is_open():
            root._fail(error := RuntimeError("the session's commit() is not allowed inside an atomic block; call "
                                             "flush() instead, and leave the block to commit"))
            raise error
        try:
            if root.refusal is not None:
                raise root.refusal
            keeping_errors(SessionTransaction.commit, own, *arguments, **named)
            root.has_committed = True
        except BaseException:
            txn = root.txn
            if own.session.get_transaction() is own and (root.refusal or txn and txn._state == "failed" and (
                    txn._overlaps or txn._watch.is_doomed)):
                own.rollback()  # SQLAlchemy does that after a failed prepare, but has taken this one for the commit.
            raise

    def connection_for_bind(*arguments: Any, **named: Any) -> Any:
        token = beginning.set(root)
        try:
            return SessionTransaction._connection_for_bind(root.own(), *arguments, **named)
        finally:
            beginning.reset(token)

    own.prepare, own.commit, own.rollback, own._connection_for_bind = prepare, commit, rollback, connection_for_bind


def undo_savepoint(session: Session, nested: SessionTransaction) -> None:
    """SQLAlchemy sends SAVEPOINT only with the first statement, if there is one."""
    if nested in savepoints and (own := session.get_transaction()) in roots and (txn := roots[own].txn):
        txn._undo_since(savepoints.pop(nested))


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


def binds_of(session: Session) -> dict[object, Any]:
    """Returns the session's engines, the default one under None. Before SQLAlchemy 2.1, the map is private."""
    binds = session.binds if hasattr(session, "binds") else vars(session)["_Session__binds"]
    return {**binds, None: session.bind} if session.bind else dict(binds)


def atomic(client: Client | AsyncClient, factory: Any) -> Any:
    """Returns factory.begin() for a sessionmaker or an async_sessionmaker, unless the code runs inside the transaction
    of a session. The context manager then yields that session, and an exception fails its transaction.
    """
    if not isinstance(root := enclosing(), Root):
        return factory.begin()
    outer = root.own().session
    is_async = hasattr(factory.class_, "sync_session_class")
    inner = factory().sync_session if is_async else factory()
    if binds_of(inner) != binds_of(outer) or type(inner).get_bind is not type(outer).get_bind:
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
    if not event.contains(Session, "after_begin", claim_branch):
        raise RuntimeError("call assent.sqlalchemy.enlist() first")
    if (root := roots.get(session.get_transaction() or session.begin())) is None or root.is_foreign and not root.txn:
        raise RuntimeError("Assent does not commit this session's transaction; enlist its engines before it begins, "
                           "and use neither autocommit nor a connection that is already in a transaction")
    txn = root.txn or root.attach(SessionAtomic(blocking(client), is_async), for_keys=True)
    root.check_engines()
    return txn


def claim_branch(session: Session, own: SessionTransaction, connection: Connection) -> None:
    if (root := roots.get(own)) is None or connection.in_nested_transaction() and root.txn:  # See rolled_back().
        return
    if connection in members:
        own._connections.pop(Keys, None)
    elif is_enlisted(connection) and session.twophase:
        connection.invalidate()  # The session keeps the connection, and must not write through it.
        raise unsupported("it has begun a session's transaction without Assent")
    else:
        root.is_foreign, url = True, repr(connection.engine.url)  # The representation hides the password.

        def note_write(connection: Connection, _: object, statement: str, *__: object) -> None:
            if not rules.READING_START.match(statement):
                note_foreign()
                root.unenlisted = url
                root.check_engines()

        if session.twophase:
            note_write(connection, None, "")
        elif own._connections[connection][3]:  # The connection ends with the transaction.
            event.listen(connection, "before_cursor_execute", note_write)
    root.check_engines()
