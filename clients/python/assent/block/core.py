"""The steps of a transaction whose SQL runs on the application's own connections, blocking or with asyncio."""

import asyncio
import inspect
import threading
import time
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Any, Callable, Collection, Iterator, Mapping, NoReturn, TypeVar

from .. import rules
from ..drivers.branch import Connection, OpenBranch, driver_connection, is_psycopg, is_xa, report_mixed
from ..drivers.guard import tick
from ..drivers.postgresql import PostgresqlBranch
from ..drivers.psycopg import psycopg_branch_on
from ..drivers.steps import Step
from ..drivers.xa import XaBranch
from ..errors import Aborted, Error, Mixed, Refused, Unknown
from ..transport.http import Delivery
from ..transport.names import Names, Spare
from ..values import Commit, Json, as_bytes
from .background import Background
from .base import BaseClient
from .nesting import check_apart, enclosing, entered, refuse_id, refuse_in_test, refuse_inside, scope
from .requests import PARTICIPANT_WAIT_SECONDS, Requests
from .retry import note_begin
from .transaction import Operations, new_id
from .watchdog import Watch

WITHIN_SECONDS = 10.0
Self = TypeVar("Self", bound="Block")
T = TypeVar("T")
MakeBranch = Callable[[str, Connection, Names, float], OpenBranch]


class Block(Operations):
    """The keys and events that commit together with a block's branches.

    After the block, `committed` has the commit. Its id and its txid are empty if the database has committed directly.
    """

    committed: Commit | None = None
    _state = "open"  # A key of BLOCK_STATES. Only _move() changes it.
    _is_async = False  # Whether another thread sends the requests, and continues after a cancellation.
    _id: str
    _id_known = False  # Whether the application has seen or chosen the id, and so may look up the outcome.
    _id_checked: str | None = None  # The chosen id whose next attempt is `_attempt_id`.
    _attempt_id: str
    _local = False  # Whether the transaction commits without Assent.
    _overlaps = False  # Whether _decide() prepares the branches, together with the commit request.
    _background = Background()
    _prepares: Requests
    _given: Collection[Connection] = ()
    _databases: Collection[str] = ()  # Those that the block was given, or that its framework knows.
    _framework: Any = None  # The object through which a framework's connections join the block.
    _inner_blocks = 0  # So many blocks that have joined it are running.
    _inner_failure: BaseException | None = None
    _failure: BaseException | None = None  # A refusal inside the block, or the error of its commit.

    def __init__(self, client: BaseClient, id: str | None = None, watch: Watch | None = None) -> None:
        Operations.__init__(self, client._transport, client._id_prefix)
        if id is not None:
            self.id = id
        self._client, self._apart = client, scope.get().apart
        self._watch: Watch = watch or client._new_watch()
        self._attempt = note_begin(self)
        self._delivery = Delivery()
        self._branches: list[OpenBranch] = []
        self._readers: list[OpenBranch] = []  # These branches are not prepared, and end after the others.
        self._origins: list[tuple[int, object]] = []  # The time of each operation, and its thread or task.
        self._strays: list[tuple[OpenBranch, int]] = []  # These have written since a savepoint that is undone.

    def _move(self, state: str) -> None:
        if state not in rules.BLOCK_STATES[self._state]:
            raise RuntimeError(f"this transaction has ended or is ending: it cannot go from {self._state} to {state}")
        self._state = state

    @property
    def _sent(self) -> bool:
        """Whether the block may have committed, so that the package must not roll it back."""
        return self._state in ("requested", "committed", "unknown")

    def _is_open(self) -> bool:
        return self._state == "open"

    _is_running = _is_open

    def _fail(self, error: BaseException) -> None:
        self._failure = self._failure or error

    @property
    def id(self) -> Any:
        """Reading or setting the id rules out a one-phase commit. After such a commit, it is None."""
        self._id_known = True
        return None if self._local else self._id

    @id.setter
    def id(self, id: str) -> None:
        if not self._is_open():
            raise RuntimeError("this transaction has ended; set its id earlier")
        self._id_known, self._id = hasattr(self, "_id"), id

    @property
    def _needs_assent(self) -> bool:
        return self._id_known or not self.empty

    @property
    def _within(self) -> float:
        """The shortest timeout of the branches."""
        return min((open.within for open in self._branches), default=WITHIN_SECONDS)

    def commit(self, id: str | None = None) -> NoReturn:
        """Raises RuntimeError, because the transaction commits when its block ends."""
        raise RuntimeError("this transaction commits together with its connections; do not call its commit()")

    def label(self: Self, label: str) -> Self:
        super().label(label)
        self._watch.label = label
        return self

    def _op(self: Self, op: str, **members: object) -> Self:
        if not self._is_open():
            raise RuntimeError("this transaction has ended; add the operation inside its block, or commit it "
                               "outside with the client's txn()")
        self._note_write()
        self._origins.append((tick(), running_code()))
        return super()._op(op, **members)

    def _note_write(self) -> None:
        check_apart(self)

    def _undo_since(self, savepoint: int) -> None:
        """Drops the operations after a savepoint's time. It follows the rollback in each of the databases."""
        kept = sum(time < savepoint for time, _ in self._origins)
        if dropped := self._origins[kept:]:
            if not savepoint or any(code != running_code() for _, code in dropped):
                self._fail(unattributed("Assent has not seen the savepoint, or another thread or task has added them"))
            del self._origins[kept:], self._ops[kept:]
            self._typed = {place for place in self._typed if place < kept}
            self._written = {as_bytes(op["key"]) for op in self._ops if op["op"] in ("put", "delete", "add")}
        if dropped or savepoint and self._framework is not None:  # An inner block of Django stands for all aliases.
            self._strays += [(open, savepoint) for open in self._branches]
        self._strays = [(open, time) for open, time in self._strays
                        if open in self._branches and open.guard.last_written > time]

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
        return names.take_spare(database, within) or await self._wait(lambda: names.request_for_block(database, within))

    async def _branch_on(self, database: str, connection: Connection, within: float, has_company: bool,
                         make: MakeBranch | None, is_lazy: bool = False) -> OpenBranch:
        """Returns a branch that has not begun. Without `make`, the connection must be a blocking one."""
        if make is None:
            check_blocking(database, connection)
            make = psycopg_branch_on if is_psycopg(driver_connection(connection)) else XaBranch
        open = make(database, connection, self._client._names, within)
        if isinstance(open, PostgresqlBranch):
            open.has_company = has_company
        elif isinstance(open, XaBranch):
            open.has_company, open.is_lazy = lambda: has_company, is_lazy
            open.keeps_locks = self._attempt is not None and self._attempt.call.keeps_locks
            if not is_lazy:
                await self._wait(open.derive_name)
        open.guard.on_write = self._note_write
        return open

    def _add(self, open: OpenBranch) -> None:
        self._branches.append(open)
        open.guard.on_undo = self._undo_since

    def _look_up(self, within: float) -> str:
        """Returns the next attempt of the id. Raises an exception if the id has committed or is cancelled."""
        try:
            answer = self._transport.call_id("GET", self._id, within=within, query="?attempts=true")
        except Aborted as error:
            raise Aborted({**error.args[0], "repeatable": False}) from None
        if answer["status"] == "committed":
            raise self._id_taken(answer) or already_committed(answer["id"])
        return str(answer["id"])

    def _id_taken(self, answer: Mapping[str, Any]) -> Refused | None:
        own = {*self._databases, *(open.database for open in self._branches),
               *(op.get("database") or op.get("service") for op in self._ops)}
        if not (others := answer.get("committed_in")) or not own.isdisjoint(others):
            return None
        return Refused({"reason": "ID_TAKEN", "id": self._id, "message": "another application uses this id, which has "
                        f"committed only in {', '.join(others)}; give each application its own prefix of ids"})

    def _explain_reuse(self, error: BaseException) -> BaseException:
        """ID_REUSED from a block always means that the id has committed, so it gives way to another outcome."""
        if not isinstance(error, Refused) or error.reason != "ID_REUSED":
            return error
        if (outcome := (failure := error.args[0]).get("outcome")) == "committed":
            return self._id_taken(failure) or error
        known = {"aborted": (Aborted, "CONFLICT"), "mixed": (Mixed, "MIXED")}
        kind, reason = known.get(outcome, (Unknown, "FORGOTTEN"))
        return kind({**failure, "reason": reason})

    def _check_id(self, within: float) -> None:
        if rules.ATTEMPT_SUFFIX.search(str(self._id)):
            raise ValueError(f"the suffix of the id {self._id!r} is reserved for later attempts; "
                             "pass the id without it")
        self._attempt_id, self._id_checked = self._look_up(within), self._id

    async def _begin_all(self, connections: Mapping[str, Connection], within: float,
                         make: MakeBranch | None = None) -> None:
        self._given, self._databases = connections.values(), list(connections)
        try:
            if self._id_known:
                await self._wait(lambda: self._check_id(within))
        except Refused as error:
            if connections or error.reason != "ID_TAKEN":  # Otherwise, only the block's operations will show that.
                raise
        await self._add_all(connections, within, make)

    async def _add_all(self, connections: Mapping[str, Connection], within: float, make: MakeBranch | None) -> None:
        known, many = len(self._branches), len(self._branches) + len(connections) > 1
        for database, connection in connections.items():
            self._add(open := await self._branch_on(database, connection, within, many, make))
            self._watch.add(open.connection, open.guard, open)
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
        with entered(scope.get()._replace(block=self)):
            yield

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
        if self._failure is not None:
            raise self._failure
        if self._strays:
            if self._framework is not None:
                raise partly_undone(self._strays[0][0].database)
            raise unattributed(f"the block has also written to {self._strays[0][0].database} since the savepoint")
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

    def _writers(self) -> list[OpenBranch]:
        return [open for open in self._branches if open not in self._readers]

    async def _choose_phases(self, may_be_direct: bool) -> None:
        """A branch is asked whether it has written only if that matters. Asking costs more in MariaDB and MySQL."""
        self._readers = [open for open in self._branches if open.unused]
        may_be_direct = may_be_direct and sum(open.guard.saw_write for open in self._branches) <= 1
        for open in sorted(self._writers(), key=lambda each: is_xa(each.branch)):
            is_alone = len(self._writers()) == 1 and self.empty
            with open.errors():
                if not is_alone and (may_be_direct or not open.guard.entered) and not await self._step(
                        open, open.has_written()):
                    self._readers.append(open)
        self._local = not self._needs_assent and len(self._writers()) <= may_be_direct
        if not self._local:  # Only a prepared branch keeps its locks if the application stops.
            self._readers = [open for open in self._readers if not open.guard.entered]
        # An id gets an outcome only if something commits under it, and a repeated call must recognize that commit.
        if self._id_known and (self.empty or self._id != self._unsent_id) and not any(
                open.database in self._databases for open in self._writers()):
            self._readers = self._readers[1:]
        await self._run_in_turn(lambda open: open.verify_reader(), self._readers)

    async def _verify_all(self) -> None:
        self._move("ending")
        self._watch.check()
        self._check_inner_blocks()
        for open in self._branches:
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
        await self._verify_all()
        if not self.empty or any(open.guard.entered for open in self._branches):
            refuse_in_test()
        # The databases commit in the reverse of this order.
        self._branches.sort(key=lambda open: (not open.guard.entered, open.guard.entered or open.guard.first_used))
        if self._id not in (self._unsent_id, self._id_checked):  # The block has set its id.
            await self._wait(lambda: self._check_id(self._within))
        self._transport.entrance.check(self._id, self._ops, self._headers.get("Prefer", ""))
        await self._choose_phases(self._client._one_phase and not binding and not self._needs_assent)
        if self._local:
            return
        writers = self._writers()
        # All requests come first, so that one abort replaces all outdated names.
        names = [await self._take_name(open.database, open.within) for open in writers]
        for open, name in zip(writers, names, strict=True):
            open.name = name
        try:
            await self._run_in_turn(lambda open: open.accept(names[writers.index(open)].branch), writers)
        except Aborted as error:
            if self._attempt and error.reason == "LOCK_NOT_KEPT":
                self._attempt.call.keeps_locks = True
            raise
        if not self.empty and any(name.impaired for name in names):
            body = self._body()
            await self._wait(lambda: self._transport.call("POST", "/v1/preflight", body, within=self._within))
        if not self._id_known:  # For an old id, the gateway would first ask the coordinators about lost receipts.
            self._id = self._unsent_id = new_id(self._client._id_prefix)
        if self._id == self._unsent_id:
            self._attempt_id = self._id
        # A failed prepare must leave an id unused that the application has chosen.
        may_overlap = not (binding or self._id != self._unsent_id or self._attempt and self._attempt.call.was_late)
        for open in writers:
            open.id, open.withdraw = self._attempt_id, self._withdraw
            open.overlaps = may_overlap and open.distance.is_far and open.can_overlap()
            self._overlaps |= open.overlaps
        self._move("preparing")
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
        if self._failure is not None:
            raise self._failure
        if self._state == "committed":
            return
        try:
            await self._commit_locally() if self._local else await self._commit_prepared()
            self._move("committed")
            self._watch.deadlock = None  # A prepare may have succeeded although it was interrupted.
            if self._attempt and enclosing() is None:  # Inside another block, a session can only have read.
                self._attempt.has_committed = True
            self.committed = self.committed or Commit("", "", 0, "", [], "committed")
            for open in self._readers:
                with suppress(Exception):
                    if open.begun:
                        await self._step(open, open.commit())
        except BaseException as error:
            self._failure = self._explain_reuse(error)
            if self._state == "requested":
                self._leave_to_assent(error)
            await self._roll_back()
            if self._failure is error:
                raise
            raise self._failure from error
        finally:
            await self._release()
            await self._undo(self._readers)

    def _leave_to_assent(self, error: BaseException) -> None:
        for open in self._writers():
            open.begun = False
        self._move("failed" if isinstance(error, (Aborted, Refused)) else "mixed" if isinstance(error, Mixed) else
                   "unknown")
        if isinstance(error, Exception) and not isinstance(error, Error):
            # A signal handler has raised it, for example, and its caller would conclude that nothing commits.
            self._failure = Unknown({"reason": "INTERRUPTED", "id": self._id, "message": f"{type(error).__name__} has "
                                     "interrupted the commit, which may still succeed; repeat or cancel the id"})

    async def _release(self, branches: list[OpenBranch] | None = None) -> None:
        """Ends the reports and the interrupts for these branches, or for all."""
        for session in self._watch.remove(None if branches is None else [open.connection for open in branches]):
            await self._uninterrupted(self._wait(session.release))

    async def _commit_locally(self) -> None:
        if len(self._writers()) > 1:
            raise RuntimeError("a branch has begun after the prepare; commit all connections together")
        self._watch.seal()
        self._move("requested")
        try:
            await self._run_in_turn(lambda open: open.commit(), self._writers())
        except BaseException as error:
            self._move("failed" if isinstance(error, Exception) and not isinstance(error, Unknown) else "unknown")
            await self._undo(self._branches)
            raise

    async def _commit_prepared(self) -> None:
        writers = self._writers()
        for open in writers:
            if not (open.prepared or self._overlaps and open.id and open.begun):
                raise RuntimeError(f"the branch in {open.database} is not prepared; commit all connections together")
            self._ops.append({"op": "branch", "name": open.branch.name})
        self._request = self._body()
        if self._overlaps:
            return await self._commit_during_prepares(writers)
        self._watch.seal()
        try:
            self._move("requested")  # From now on, only Assent may finish the branches.
            if not self.empty:
                await self._wait(lambda: self._send(writers))
        except BaseException as error:
            if cannot_commit(error) or self._is_unsent(error):
                self._move("failed")
            raise

    def _is_unsent(self, error: BaseException | None) -> bool:
        """Whether the error is an interrupt that has preceded the request."""
        return not (error is None or isinstance(error, Error) or self._is_async or self._delivery.is_possible)

    async def _commit_during_prepares(self, writers: list[OpenBranch]) -> None:
        try:
            await self._prepare_writers()
            prepares = self._prepares
            try:
                self._watch.seal()
            except Exception:
                await self._uninterrupted(prepares.finish(is_urgent=True))
                raise
            self._move("requested")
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
                self._move("failed")
                await self._undo(writers)
                if len(self._ops) > len(writers):
                    await self._background.wait([request])  # A retry would conflict with the locks on its keys.
                if self._attempt and prepares.was_late():
                    self._attempt.call.was_late = True
                prepares.raise_error()
                raise request.result()
        except BaseException:
            if self._sent:
                await self._uninterrupted(self._abandon_prepares())
            raise
        await self._abandon_prepares()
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
            answer = self._transport.call_id("PUT", self._attempt_id, self._request, headers, self._delivery, within)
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
            if self.committed.databases == "unconfirmed" and self._transport.confirm(self._attempt_id, within, first):
                self.committed = replace(self.committed, databases="committed")
        except Mixed:
            self.committed = None
            raise

    def _settle(self, unknown: Unknown, first: float) -> Json:
        """Aborts the id unless it has committed. It runs inside the commit, so a framework sees the real outcome."""
        age = {"Idempotency-Age": str(int((time.monotonic() - first) * 1000) + 1)}
        try:
            return self._transport.call_id("DELETE", self._attempt_id, self._request, age, query="?settle=true")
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

    async def _roll_back(self, branches: list[OpenBranch] | None = None) -> None:
        """Fails the block unless it may have committed. A framework rolls its branches back one by one."""
        if self._sent:
            return
        branches = self._branches if branches is None else branches
        if self._state not in ("failed", "mixed"):
            self._move("failed")
        try:
            await self._undo(branches)
        finally:
            if self._state == "failed" and any(open.ended for open in branches):
                self._move("mixed")
            report_mixed(open.ended for open in branches)


def block_to_join(connections: list[object], id: str | None, join: bool) -> Block | None:
    """Returns the enclosing block if the new one has asked to join it, or shares a connection with it."""
    outer = enclosing()
    if not isinstance(outer, Block):
        refuse_inside("a block of plain connections", "use the connections of the framework's transaction")
        return None
    if not join and not any(open.given is each for open in outer._branches for each in connections):
        refuse_inside("a block on other connections", "pass join=True and keep them until the outer block has ended")
    refuse_id(id)
    return outer


def running_code() -> object:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return threading.get_ident()


def unattributed(why: str) -> Aborted:
    return Aborted({"reason": "ROLLED_BACK", "message": "a rollback to a savepoint has dropped keys or other "
                    f"operations that may belong to other work, because {why}; add them outside the savepoint"})


def partly_undone(database: str) -> Aborted:
    return Aborted({"reason": "ROLLED_BACK", "message": "an inner block or a savepoint has rolled back without its "
                    f"writes to {database}, so the whole transaction was rolled back; open the inner block for each "
                    "alias that it writes, as in `with atomic(using=a), atomic(using=b):`"})


def already_committed(id: str) -> Refused:
    return Refused({"reason": "ID_REUSED", "message": "this id has already committed", "id": id})


def cannot_commit(error: BaseException | None) -> bool:
    """Whether the id has aborted, or the only copy of its commit request was refused.

    The package then rolls back the branches itself, because no participant ends one that is in the wrong database.
    """
    return isinstance(error, Aborted) or isinstance(error, Refused) and not error._repeated


def check_blocking(database: str, connection: Connection) -> None:
    if not hasattr(connection, "commit") or not hasattr(connection, "cursor"):
        raise TypeError(f"{database} needs a DB-API connection, not a {type(connection).__name__}")
    if inspect.iscoroutinefunction(connection.commit):
        raise TypeError(f"{database} needs a blocking connection, not a {type(connection).__name__}; use AsyncClient")
