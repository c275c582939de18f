"""The steps of a transaction whose SQL runs on the application's own connections, blocking or with asyncio."""

import inspect
import time
from contextlib import contextmanager, suppress
from dataclasses import replace
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Callable, Collection, Iterator, Mapping, NoReturn, TypeVar

from .. import rules
from .background import Background
from ..drivers.steps import Step
from ..drivers.branch import UNNAMED, Connection, OpenBranch, driver_connection, is_psycopg, is_xa, report_mixed
from ..errors import Aborted, Error, Mixed, Refused, Unknown
from ..transport.names import Spare
from .nesting import current_scope, entered, warn_if_inside
from ..drivers.psycopg import psycopg_branch_on
from .requests import PARTICIPANT_WAIT_SECONDS, Requests
from .retry import note_begin
from .transaction import Operations, new_id
from ..transport.http import Delivery
from ..values import Branch, Commit, Json
from .watchdog import Watch
from ..drivers.xa import XaBranch

if TYPE_CHECKING:
    from ..client import Client

WITHIN_SECONDS = 10.0
Self = TypeVar("Self", bound="Block")
T = TypeVar("T")
MakeBranch = Callable[[str, Connection, Branch, bool], OpenBranch]


class Block(Operations):
    """The keys and events that commit together with a block's branches.

    After the block, `committed` has the commit, or None if Assent had nothing to commit.
    """

    committed: Commit | None = None
    _client: Client
    _sent = False
    _is_async = False  # Whether another thread sends the requests, and continues after a cancellation.
    _id: str
    _id_known = False  # Whether the application has seen or chosen the id, and so may look up the outcome.
    _local = False  # Whether the transaction commits without Assent.
    _overlaps = False  # Whether _decide() prepares the branches, together with the commit request.
    _background = Background()
    _prepares: Requests
    _given: Collection[Connection] = ()
    _id_checked: str | None = None  # The id that is known to have had no outcome.
    _is_open = False  # Whether the application's code is running in it.
    _inner_blocks = 0  # So many blocks that have joined it are running.
    _inner_failure: BaseException | None = None

    def __init__(self, client: Client, id: str | None = None, watch: Watch | None = None) -> None:
        Operations.__init__(self, client._transport, client._id_prefix)
        if id is not None:
            self.id = id
        self._client = client
        self._watch: Watch = watch or client._new_watch()
        self._attempt = note_begin(self)
        self._delivery = Delivery()
        self._branches: list[OpenBranch] = []
        self._entered: dict[str, None] = {}  # The databases that a framework has seen the block enter, in that order.
        self._readers: list[OpenBranch] = []  # These branches are not prepared, and end after the others.
        self._failure: BaseException | None = None  # The error of a one-phase commit, or of a prepare in _decide().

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

    @property
    def _within(self) -> float:
        """The shortest timeout of the branches."""
        return min((open.within or open.name and open.name.within or WITHIN_SECONDS for open in self._branches),
                   default=WITHIN_SECONDS)

    def _is_running(self) -> bool:
        return self._watch.is_running()

    def commit(self, id: str | None = None) -> NoReturn:
        """Raises RuntimeError, because the transaction commits when its block ends."""
        raise RuntimeError("this transaction commits together with its connections; do not call its commit()")

    def label(self: Self, label: str) -> Self:
        super().label(label)
        self._watch.label = label
        return self

    def _op(self: Self, op: str, **members: object) -> Self:
        if self._sent or self._local:
            raise RuntimeError("this transaction has ended")
        return super()._op(op, **members)

    async def _wait(self, call: Callable[[], T]) -> T:
        """Makes a call that may wait for the gateway."""
        return call()

    def _step(self, open: OpenBranch, step: Step[T]) -> Step[T]:
        """Runs a step of one branch."""
        return self._uninterrupted(step)

    def _uninterrupted(self, step: Step[T]) -> Step[T]:
        """Delays a cancellation until the step has ended."""
        return step

    async def _take_name(self, database: str, within: float) -> Spare:
        names = self._client._names
        if spare := names.take_spare(database, within):
            return spare
        return await self._wait(lambda: names.request_for_block(database, within))

    async def _branch_on(self, database: str, connection: Connection, within: float, *, bracketed: bool,
                         counts_writes: bool, make: MakeBranch | None) -> OpenBranch:
        """Returns a branch that has not begun. The two flags cost round trips, and apply with `one_phase`.

        Without `make`, the connection must be a blocking one.
        """
        client = self._client
        if make is None:
            check_blocking(database, connection)
        name = None if client._one_phase else await self._take_name(database, within)
        open: OpenBranch
        if make or (not is_xa(name.branch) if name else is_psycopg(driver_connection(connection))):
            make = make or psycopg_branch_on
            open = make(database, connection, name.branch if name else UNNAMED, bracketed or name is not None)
        elif name:
            open = XaBranch(database, connection, name.branch, "compound" in name.template.members)
        else:
            derived = await self._wait(lambda: client._names.derive(database, within))
            open = xa = XaBranch(database, connection, derived, client._names.has_compounds(database, within))
            xa.counts_writes = counts_writes
        open.name, open.within = name, None if name else within
        open.distance = client._names.distances[database]
        return open

    def _look_up(self, id: str, within: float) -> str:
        """Refuses an id that has an outcome. In retry(), it returns the first id of the sequence that has none."""
        answer = self._transport.call_id("GET", id, within=within, query="?attempts=true" * bool(self._attempt))
        if answer["status"] == "committed":
            raise already_committed(answer["id"])
        return str(answer["id"])

    def _check_id(self, within: float) -> None:
        if self._attempt and rules.ATTEMPT_SUFFIX.search(str(self._id)):
            raise ValueError(f"the suffix of the id {self._id!r} is reserved for later attempts; "
                             "pass the id without it")
        self._id = self._id_checked = self._look_up(self._id, within)

    async def _begin_all(self, connections: Mapping[str, Connection], within: float,
                         make: MakeBranch | None = None) -> None:
        self._given = connections.values()
        if self._id_known:
            await self._wait(lambda: self._check_id(within))
        await self._add_all(connections, within, make)

    async def _add_all(self, connections: Mapping[str, Connection], within: float, make: MakeBranch | None) -> None:
        known, many = len(self._branches), len(self._branches) + len(connections) > 1
        for database, connection in connections.items():
            open = await self._branch_on(database, connection, within, bracketed=many, counts_writes=many, make=make)
            self._branches.append(open)
            self._watch.add(database, open.connection, open)
        added = self._branches[known:]
        # A pool's wrapper may belong to this thread. If a connection is given twice, its second begin must fail.
        distant = [open for open in added if open.distance.is_far and open.given is open.connection]
        if len(distant) < 2 or len({id(open.connection) for open in self._branches}) < len(self._branches):
            await self._run_in_turn(OpenBranch.begin, added)
        else:
            await self._run_together(OpenBranch.begin, added, distant, Requests(self._background))

    async def _add_joining(self, connections: Mapping[str, Connection], make: MakeBranch | None = None) -> None:
        """Begins the branches that an inner block adds."""
        given = {open.database: open.given for open in self._branches}
        for database, connection in connections.items():
            if given.get(database, connection) is not connection:
                raise RuntimeError(f"the enclosing block has another connection to {database}; pass the same one")
        await self._add_all({name: each for name, each in connections.items() if name not in given}, self._within, make)

    @contextmanager
    def _running(self) -> Iterator[None]:
        self._is_open = True
        try:
            with entered(current_scope()._replace(block=self)):
                yield
        finally:
            self._is_open = False

    @contextmanager
    def _joined(self) -> Iterator[None]:
        """Encloses an inner block. Nothing can undo only its work, so its failure fails this block too."""
        self._inner_blocks += 1
        try:
            yield
        except BaseException as error:
            self._inner_failure = self._inner_failure or error
            raise
        finally:
            self._inner_blocks -= 1

    def _check_inner_blocks(self) -> None:
        if self._inner_blocks:
            raise RuntimeError("a block that has joined this one is still running; wait for it")
        if self._inner_failure is not None:
            raise Aborted({"reason": "ROLLED_BACK", "message": "a block that had joined this one has failed, so all "
                           "their work was rolled back"}) from self._inner_failure

    async def _run_in_turn(self, step: Callable[[OpenBranch], Step[None]], branches: list[OpenBranch]) -> None:
        for open in branches:
            with open.errors():
                await self._step(open, step(open))

    async def _run_together(self, step: Callable[[OpenBranch], Step[None]], branches: list[OpenBranch],
                            distant: list[OpenBranch], requests: Requests) -> None:
        """Runs the step of the distant branches in the background, and meanwhile that of the others."""
        try:
            for open in distant:
                requests.start(open, self._step(open, step(open)))
            await self._run_in_turn(step, [open for open in branches if open not in distant])
            for open in (each for each in distant if not each.overlaps):
                await requests.wait_for(requests.tasks[open])
            requests.raise_error()
            if not self._overlaps:
                await requests.finish()
        except BaseException as error:
            await self._uninterrupted(requests.finish(is_urgent=not isinstance(error, Exception)))
            raise

    def _enter(self, database: str) -> None:
        self._entered.setdefault(database)

    def _sort_by_entry(self) -> None:
        """The databases commit in the reverse of this order. One without a known entry keeps its place."""
        seen = (open for database in self._entered for open in self._branches if open.database == database)
        self._branches = [next(seen) if open.database in self._entered else open for open in self._branches]

    def _writers(self) -> list[OpenBranch]:
        return [open for open in self._branches if open not in self._readers]

    async def _find_readers(self) -> None:
        """The last branch is not asked if it can commit alone anyway. Asking costs more in MariaDB and MySQL."""
        self._readers = [open for open in self._branches if open.unused]
        for open in sorted(self._writers(), key=lambda each: is_xa(each.branch)):
            is_alone = len(self._writers()) == 1 and self.empty
            with open.errors():
                if not is_alone and not await self._step(open, open.has_written()):
                    self._readers.append(open)
        if self._id_known and self.empty and not self._writers():
            self._readers = self._readers[1:]  # The id gets an outcome only if something commits under it.

    async def _verify_all(self) -> None:
        for open in self._branches:
            if open.within is not None:
                with open.errors():
                    open.settle()
                    await self._step(open, open.verify())

    async def _is_read_only(self) -> bool:
        """If so, _decide() can follow without _prepare_all()."""
        await self._verify_all()
        self._readers = [open for open in self._branches
                         if open.unused or not await self._step(open, open.has_written())]
        self._local = not self._needs_assent and not self._writers()
        return self._local

    async def _prepare_all(self, binding: bool = False) -> None:
        """Chooses between one and two phases. With `binding`, the caller relies on a prepare of every write."""
        self._watch.check()
        self._check_inner_blocks()
        warn_if_inside(self._watch)
        self._sort_by_entry()
        await self._verify_all()
        if self._attempt and self._id not in (self._unsent_id, self._id_checked):  # The block has set its id.
            await self._wait(lambda: self._check_id(self._within))
        self._transport.entrance.check(self._id, self._ops, self._headers.get("Prefer", ""))
        if self._client._one_phase:
            await self._find_readers()
            self._local = not binding and not self._needs_assent and len(self._writers()) <= 1
        if self._local:
            return
        writers = self._writers()
        # All requests come first, so that one abort replaces all outdated names.
        for open in writers:
            if open.within is not None:
                open.name = await self._take_name(open.database, open.within)
        for open in writers:
            if open.within is not None and open.name is not None:
                open.accept(open.name.branch)
        if not self.empty and any(open.name and open.name.impaired for open in self._branches):
            body = self._body()
            await self._wait(lambda: self._transport.call("POST", "/v1/preflight", body, within=self._within))
        if not self._id_known:  # For an old id, the gateway would first ask the coordinators about lost receipts.
            self._id = self._unsent_id = new_id(self._client._id_prefix)
        for open in writers:
            with open.errors():
                open.settle()
            open.id, open.withdraw = self._id, self._withdraw
        # A failed prepare must leave an id unused that the application has chosen.
        for open in writers if not binding and self._id == self._unsent_id else []:
            open.overlaps = open.distance.is_far and open.can_overlap()
            self._overlaps |= open.overlaps
        if not self._overlaps:
            await self._prepare_writers()

    async def _prepare_writers(self) -> None:
        """Returns when only the prepares that overlap the commit request are still running."""
        writers = self._writers()
        distant = [open for open in writers if open.overlaps or open.distance.is_far and len(writers) > 1]
        if not distant:
            return await self._run_in_turn(OpenBranch.prepare, writers)
        self._prepares = Requests(self._background)
        await self._run_together(OpenBranch.prepare, writers, distant, self._prepares)

    async def _decide(self) -> None:
        """Commits after _prepare_all(). A second call gets the same outcome.

        Readers end last, so that they keep their locks, and send their notifications only after a commit. PostgreSQL
        reports the serialization failure of a reader at a query, never at its COMMIT.
        """
        try:
            if self._failure is not None:
                raise self._failure
            await self._commit_locally() if self._local else await self._commit_prepared()
            self._watch.note_commit()
            if self._attempt:
                self._attempt.has_committed = True
            for open in self._readers:
                with suppress(Exception):
                    if open.begun:
                        await self._step(open, open.commit())
        except Exception as error:
            if isinstance(error, Error) or self._local or self.empty or not self._sent or self._failure is not None:
                raise
            # A signal handler has raised it, for example, and its caller would conclude that nothing commits.
            raise Unknown({"reason": "INTERRUPTED", "id": self._id, "message": f"{type(error).__name__} has "
                           "interrupted the commit, which may still succeed; repeat or cancel the id"}) from error
        finally:
            await self._release()
            await self._undo(self._readers)

    async def _release(self, branches: list[OpenBranch] | None = None) -> None:
        """Ends the reports and the interrupts for these branches, or for all."""
        for session in self._watch.remove(None if branches is None else [open.connection for open in branches]):
            await self._uninterrupted(self._wait(session.release))

    async def _commit_locally(self) -> None:
        try:
            if len(self._writers()) > 1:
                raise RuntimeError("a branch has begun after the prepare; commit all connections together")
            self._watch.seal()
            for open in [] if self._sent else self._writers():
                with open.errors():
                    open.settle()
                    await self._step(open, open.commit())
            self._sent = True
        except BaseException as error:
            self._failure = error
            await self._roll_back(*self._branches)
            raise

    async def _commit_prepared(self) -> None:
        if self.committed is not None:
            return
        writers = self._writers()
        for open in writers:
            if not (open.prepared or self._overlaps and open.id and open.begun) and not self._sent:
                raise RuntimeError(f"the branch in {open.database} is not prepared; commit all connections together")
            if open.id != self._id:
                raise RuntimeError("the id has changed after the prepare; set it earlier")
        is_first = not self._sent
        if is_first:
            for open in writers:
                self.branch(open.branch.name)
            self._request = self._body()
            if self._overlaps:
                return await self._commit_during_prepares(writers)
        await self._seal()
        try:
            self._sent = True  # From now on, only Assent may finish the branches.
            if not self.empty:
                await self._wait(lambda: self._send(writers))
        except (Aborted, Refused) as error:
            await self._undo(writers if is_first and cannot_commit(error) else [])
            report_mixed(open.ended for open in writers)
            raise
        except BaseException as error:
            if is_first and self._is_unsent(error):
                self._sent = False
                await self._roll_back(*self._branches)
            raise

    async def _seal(self) -> None:
        """Rolls a doomed block back in place of its commit request."""
        try:
            self._watch.seal()
        except Exception as error:
            self._failure = error
            if self._overlaps:
                await self._uninterrupted(self._prepares.finish(is_urgent=True))
            await self._roll_back(*self._branches)
            raise

    def _is_unsent(self, error: BaseException | None) -> bool:
        """Whether the error is an interrupt that has preceded the request."""
        return not (error is None or isinstance(error, Error) or self._is_async or self._delivery.is_possible)

    async def _commit_during_prepares(self, writers: list[OpenBranch]) -> None:
        try:
            await self._prepare_writers()
            await self._seal()
            self._sent, prepares = True, self._prepares
            request = self._background.new_task()
            try:
                self._background.start(request, self._wait(lambda: self._send(writers)))
                await prepares.wait_for(request)
            except BaseException:
                if not self._is_async:  # The process may exit after an interrupt, and the request releases its locks.
                    await self._background.wait([request], PARTICIPANT_WAIT_SECONDS)
                raise
            await prepares.finish()
            if prepares.is_rejected() or cannot_commit(request.result()) or self._is_unsent(request.result()):
                self._sent = False
                await self._roll_back(*writers)
                if len(self._ops) > len(writers):
                    await self._background.wait([request])  # A retry would conflict with the locks on its keys.
                prepares.note_abort()
                prepares.raise_error()
                self._sent = True
                raise request.result()
        except BaseException as error:
            self._failure = None if self._sent else error
            await self._uninterrupted(self._abandon_prepares() if self._sent else self._roll_back(*writers))
            raise
        await self._abandon_prepares()
        if isinstance(request.result(), (Aborted, Refused)):
            report_mixed(open.ended for open in writers)
        if request.result() is not None:
            raise request.result()

    async def _abandon_prepares(self) -> None:
        """Leaves all branches to Assent. A prepare that has reported an error may still have succeeded."""
        prepares = self._prepares
        await prepares.finish(is_urgent=True)
        await self._release()
        for open in prepares.failed():
            with suppress(Exception):
                await self._step(open, open.abandon())
            with suppress(Exception), open.errors():  # The framework replaces a lost connection.
                raise prepares.tasks[open].result()

    def _send(self, writers: list[OpenBranch]) -> None:
        names, label = self._client._names, self._headers.get("Prefer", "")
        first, within = time.monotonic(), self._within
        try:
            headers = self._commit_headers(self._id == self._unsent_id, "assent-next")
            answer = self._transport.call_id("PUT", self.id, self._request, headers, self._delivery, within)
        except (Aborted, Refused) as error:
            self._transport.entrance.hear(error, self._ops[:len(self._ops) - len(writers)], label)
            if error.reason == "MAP_CHANGED":
                names.spares.clear()
            raise
        except Unknown as unknown:
            if self._attempt is None or not self._attempt.may_settle():
                raise
            answer, first = self._settle(unknown, first), time.monotonic()
        self.committed = self._commit_of(answer)
        for open, offer in zip(reversed(writers), reversed(answer.get("next", [])), strict=False):
            if offer and open.name:
                names.keep(names.receive(open.database, open.name.within, offer))
        try:
            if self.committed.databases == "unconfirmed" and self._transport.confirm(self._id, within, first):
                self.committed = replace(self.committed, databases="committed")
        except Mixed:
            self.committed = None
            raise

    def _settle(self, unknown: Unknown, first: float) -> Json:
        """Aborts the id unless it has committed. It runs inside the commit, so a framework sees the real outcome."""
        age = {"Idempotency-Age": str(int((time.monotonic() - first) * 1000) + 1)}
        try:
            return self._transport.call_id("DELETE", self._id, self._request, age, query="?settle=true")
        except Refused as refusal:
            if refusal.reason == "ID_REUSED":
                raise
            raise unknown from refusal

    async def _withdraw(self, open: OpenBranch) -> bool:
        """Leaves a rollback to the participant. If that fails, it returns False after the session's rest."""
        def call() -> bool:
            if self._transport.roll_back(open.branch.name):
                return True
            time.sleep(max(0, open.prepare_end + open.template.members["rest_ms"] / 1000 - time.monotonic()))
            return False

        return await self._wait(call)

    async def _undo(self, branches: list[OpenBranch]) -> None:
        await self._release(branches)
        for open in sorted(branches, key=lambda each: each.needs_rest()):  # The others need not wait for that.
            if open.begun:
                await self._step(open, open.roll_back())
                if open.name and open.undone and not open.may_be_prepared and not open.ended:
                    self._client._names.keep(open.name)

    async def _roll_back(self, *branches: OpenBranch) -> None:
        if not self._sent:
            try:
                await self._undo(list(branches))
            finally:
                report_mixed(open.ended for open in branches)


def already_committed(id: str) -> Refused:
    return Refused({"reason": "ID_REUSED", "message": "this id has already committed", "id": id})


def cannot_commit(error: BaseException | None) -> bool:
    """Whether the id has aborted, or the only copy of its commit request was refused.

    The package then rolls back the branches itself, because no participant ends one that is in the wrong database.
    """
    return isinstance(error, Aborted) or isinstance(error, Refused) and not error._repeated


@lru_cache(maxsize=16)
def has_blocking_methods(kind: Any) -> bool:
    """It is false for a wrapper that finds the methods at run time."""
    commit = getattr(kind, "commit", None)
    return hasattr(kind, "cursor") and callable(commit) and not inspect.iscoroutinefunction(commit)


def check_blocking(database: str, connection: Connection) -> None:
    if has_blocking_methods(connection.__class__):
        return
    if not hasattr(connection, "commit") or not hasattr(connection, "cursor"):
        raise TypeError(f"{database} needs a DB-API connection, not a {type(connection).__name__}")
    if inspect.iscoroutinefunction(connection.commit):
        raise TypeError(f"{database} needs a blocking connection, not a {type(connection).__name__}; use AsyncClient")
