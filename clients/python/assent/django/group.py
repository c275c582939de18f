"""A group is one transaction: an outermost atomic block, and all uses of mapped aliases inside it.

A block that ends without an error stays open for Django and its libraries until the block around it ends, unless that
one already covers the alias. Every block therefore rolls back all blocks that were inside it, whatever their aliases.
"""

import os
import time
from functools import partial
from typing import Any, Sequence, cast

from ..block.atomic import Atomic
from ..block.core import partly_undone
from ..drivers.steps import run
from ..drivers.branch import report_mixed
from ..drivers.guard import tick
from ..errors import Aborted, Refused
from ..block.nesting import refuse_in_test, scope
from ..block.rehearsal import Rehearsal
from ..block.retry import note_begin
from ..block.watchdog import Watch
from .aliases import Alias
from .config import config
from .errors import advice_for_tests, django_errors, marked_for_rollback, operational, translated
from .internal import is_internal
from .joint_commit import JointCommit, commit_unobserved
from .outermost import Method, Outermost
from .used_ids import used_ids
from .wrappers import Wrapper, execute_apart


class Frame(Outermost):
    """One entry into an atomic block."""

    is_left = False  # Whether the application has left the block.
    error: BaseException | None = None  # The exception with which it has left.

    def __init__(self, group: Group, alias: Alias, block: Any) -> None:
        self.group, self.alias, self.wrapper, self.block = group, alias, alias.wrapper, block
        self.began = tick()
        self.is_first = alias not in group.members  # Whether the alias has joined the group with this block.
        self.held: dict[Alias, Frame] = {}  # The blocks of other aliases that end together with this one.

    def undo(self) -> None:
        alias, txn = self.alias, self.group.txn
        try:
            self.group.release(alias)
            if txn is not None and alias.branch is not None:
                txn._branches.remove(alias.branch)
            # After a request, only Assent finishes a branch. A pool may have lent a closed connection again.
            if not (txn is not None and txn._sent) and not self.wrapper.closed_in_transaction:
                report_mixed([alias.roll_back()])
        finally:
            alias.close()


def as_operational(wrappers: set[Wrapper], error: Exception) -> Exception:
    return operational(error) if isinstance(error, Aborted) else translated(wrappers, error)


class Group:
    txn: Atomic | None = None  # It exists only if the transaction may need Assent.
    watch: Watch | None = None  # It exists only with `txn`, several aliases or a time limit.
    refusal: BaseException | None = None
    is_managing = False  # Whether a block is beginning or ending, or an alias is connecting. Then no alias joins.
    discarded: str | None = None  # An alias that was rolled back without an exception.
    strays: Sequence[tuple[Alias, int]] = ()  # These aliases have written since a savepoint that is undone.

    def __init__(self, is_rehearsal: bool, groups: list[Group]) -> None:
        self.groups = groups  # The group is in this list of its thread until its commit or rollback begins.
        self.is_rehearsal = is_rehearsal  # In a TestCase or on SQLite, all blocks are Django's, and nothing is sent.
        self.members: list[Alias] = []
        self.frames: list[Frame] = []
        self.process = os.getpid()
        self.began, self.attempt = time.monotonic(), note_begin()
        self._apart = scope.get().apart

    def _is_open(self) -> bool:
        return self in self.groups

    def _fail(self, error: BaseException) -> None:
        self.refusal = self.refusal or error

    def close(self) -> None:
        if self in self.groups:
            self.groups.remove(self)

    def watch_members(self) -> Watch:
        if self.watch is None:
            self.watch = config().client._new_watch(began=self.began)
            self.wrappers: set[Wrapper] = set()
            self.watch.translate = partial(as_operational, self.wrappers)
        for alias in [] if self.is_rehearsal else self.members:
            if not alias.wrapper.closed_in_transaction:
                self.wrappers.add(alias.wrapper)
                self.watch.add(alias.driver, alias.guard, alias.branch or getattr(alias, "own", None),
                               partial(execute_apart, alias.wrapper))
        return self.watch

    def release(self, alias: Alias) -> None:
        for session in self.watch.remove([alias.driver]) if self.watch else ():
            session.release()

    def used(self) -> list[Alias]:
        return [alias for alias in self.members if alias.is_used()]

    def note_company(self) -> None:
        for alias in [] if self.is_rehearsal else self.members:
            alias.note_company()

    def coordinate(self) -> Atomic:
        """Makes a branch of each member's transaction."""
        if self.txn is None and self.is_rehearsal:
            self.txn = Rehearsal(config().client)._begin(used_ids())
        elif self.txn is None:
            self.txn = Atomic(config().client, watch=self.watch_members())
            self.txn._apart, self.txn._databases = self._apart, config().databases.values()
        for alias in self.members:
            if alias.branch is None and not self.is_rehearsal and not alias.wrapper.closed_in_transaction:
                with alias.wrapper.wrap_database_errors:
                    alias.branch = branch = alias.adopt()
                branch.errors = partial(django_errors, [alias.wrapper])
                self.txn._add(branch)
                alias.guard.on_undo = self.undo_since
                self.watch_members()
        return self.txn

    def enter(self, alias: Alias, block: Any, enter: Method) -> Frame:
        frame = Frame(self, alias, block)
        if frame.is_first and not self.is_rehearsal:
            alias.begin(frame, enter)
        else:
            enter(block)
        if frame.is_first:
            self.members.append(alias)
            if self.frames:
                self.note_company()
            if self.frames or config().client._time_limit:
                self.watch_members()
            if self.txn is not None:
                self.coordinate()
        self.frames.append(frame)
        return frame

    def exit(self, frame: Frame, error: BaseException | None) -> None:
        """A block that is left before a block inside it ends after that one."""
        if os.getpid() != self.process:
            if error is not None:
                return
            raise RuntimeError("only the process that began an atomic block can commit it")
        frame.is_left, frame.error = True, error
        try:
            if self.frames[-1] is frame:
                self.end(self.frames.pop())
        except BaseException as later:
            error = later
            self.explain(error)
            raise
        else:
            self.explain(error)
        finally:
            if self.frames and (outer := self.frames[-1]).is_left:
                self.exit(outer, outer.error if error is None else error)

    def explain(self, error: BaseException | None) -> None:
        """A doomed transaction also fails if the application has swallowed the error of the interrupt."""
        if self.watch is not None and self.watch.is_doomed:
            if error is not None:
                self.watch.explain(error)
            elif not self.frames:
                raise self.watch.verdict()

    def end(self, frame: Frame) -> None:
        frames, wrapper = [frame, *frame.held.values()], frame.wrapper
        if frame.error is None and not (wrapper.needs_rollback or wrapper.closed_in_transaction):
            if self.frames:
                return self.hand_over(frames, self.frames[-1])
            try:
                return self.commit(frames)
            finally:
                self.close()
                self.end_txn(frame)
        if not self.frames:
            self.close()
        try:
            self.roll_back_silently(frames) if frame.error is None else self.roll_back(frames, frame.error)
        finally:
            self.end_txn(frame)

    def end_txn(self, frame: Frame) -> None:
        """Follows the commit of the outermost block, or the rollback of any block."""
        if self.frames:
            self.undo_since(frame.began, frame.alias)
        elif self.txn is not None:
            run(self.txn._roll_back([]))

    def undo_since(self, savepoint: int, own: Alias | None = None) -> None:
        """Follows a rollback in one alias. The transaction fails unless the later writes of the others are undone."""
        if not self.is_rehearsal:
            strays = [*self.strays, *((alias, savepoint) for alias in self.members if savepoint and alias is not own)]
            self.strays = [(alias, since) for alias, since in strays
                           if alias in self.members and alias.guard.last_written > since]
        if self.txn is not None:
            self.txn._undo_since(savepoint)

    def hand_over(self, frames: list[Frame], outer: Frame) -> None:
        covered = [each for each in frames
                   if each.alias is outer.alias or each.alias in outer.held or is_internal(each.block)]
        for number, each in enumerate(covered):
            frames.remove(each)
            try:
                is_marked = each.wrapper.needs_rollback
                each.leave(None)
                each.wrapper.needs_rollback |= is_marked  # The block's other aliases keep their work.
            except BaseException as error:
                for released in covered[:number]:
                    released.wrapper.needs_rollback = True
                self.roll_back(frames, error)
                raise
        outer.held.update({each.alias: each for each in frames})

    def roll_back_silently(self, frames: list[Frame]) -> None:
        frame, *held = frames
        wrapper, connection = frame.wrapper, frame.wrapper.connection
        error = operational(marked_for_rollback(wrapper.alias))
        if frame.is_first:
            self.discarded = wrapper.alias
        try:
            self.roll_back(held, error)
        finally:
            self.roll_back([frame], None)
        if held and (wrapper.connection is None or wrapper.connection is not connection):  # It was lost or closed.
            raise error

    def roll_back(self, frames: list[Frame], error: BaseException | None) -> None:
        if not frames:
            return
        frame = frames[-1]
        try:
            if frame.is_first:
                self.members.remove(frame.alias)
            frame.end(error) if frame.is_first and not self.is_rehearsal else frame.leave(error)
        finally:
            self.roll_back(frames[:-1], error)

    def commit(self, frames: list[Frame]) -> None:
        if self.is_rehearsal:
            return self.rehearse_commit(frames)
        if commit_unobserved(frames, self.decide):
            return
        if len(frames) == 1 and self.is_direct() and not self.strays and not frames[0].alias.has_failed():
            frames[0].end(None, self.decide)  # Libraries see the same calls in the same order as without Assent.
            return
        try:
            self.check_unmarked()
        except Exception as error:
            self.close()
            self.roll_back(frames, error)
            raise
        JointCommit(frames, self.decide).run()

    def rehearse_commit(self, frames: list[Frame]) -> None:
        txn = cast(Rehearsal | None, self.txn)
        self.close()
        try:
            self.check_unmarked()
            try:
                if txn is not None:
                    txn._check_commit()
            except (Aborted, Refused) as error:
                raise operational(error) from error
            while frames:
                frames.pop().leave(None)
        except BaseException as error:
            self.roll_back(frames, error)
            raise
        if txn is not None:
            txn._note_commit()

    def is_direct(self) -> bool:
        """Whether the transaction can commit without Assent if it uses only one database."""
        return self.txn is None and self.discarded is None and config().client._one_phase

    def check_unmarked(self) -> None:
        if self.refusal is not None:
            raise self.refusal
        if self.strays and self.discarded is None:  # Otherwise, decide_branches() refuses every write.
            raise operational(partly_undone(self.strays[0][0].database))
        for alias in self.members:
            if alias.wrapper.needs_rollback or alias.wrapper.closed_in_transaction:
                raise operational(marked_for_rollback(alias.wrapper.alias))

    def decide(self) -> None:
        members = self.members
        self.close()
        self.check_unmarked()
        used = members if len(members) == 1 else self.used()
        try:
            if len(used) > 1 or not self.is_direct():
                self.decide_branches(self.coordinate())
            else:
                for alias in members:
                    alias.guard.finish()
                    if alias.guard.entered:
                        refuse_in_test()
                if self.watch is not None:
                    self.watch.seal()
                for alias in members if used is members else [each for each in members if each not in used] + used:
                    try:
                        alias.commit()
                    except Exception:
                        with alias.wrapper.wrap_database_errors:
                            raise
        except (Aborted, Refused) as error:
            raise operational(error) from error
        if self.attempt is not None:
            self.attempt.has_committed = True
        for alias in members:
            alias.close()

    def decide_branches(self, txn: Atomic) -> None:
        wrappers = [alias.wrapper for alias in self.members]
        if self.discarded is not None:
            with django_errors(wrappers):
                if not run(txn._is_read_only()):
                    raise marked_for_rollback(self.discarded)
        with advice_for_tests(wrappers):
            if self.discarded is None:
                run(txn._prepare_all())
            run(txn._decide())
