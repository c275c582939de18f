"""A group is one transaction: an outermost atomic block, and the blocks of enlisted aliases inside it.

A block that ends without an error stays open in Django's eyes until the block around it ends, unless that one already
covers the alias. Every block therefore rolls back all blocks that were inside it, whatever their aliases.
"""

from __future__ import annotations

import os
from contextlib import suppress
from functools import partial
from typing import Any

from django.db import transaction

from ..atomic import Atomic
from ..errors import Aborted, Refused
from .aliases import Alias
from .config import config
from .errors import advice_for_tests, django_errors, marked_for_rollback, operational
from .state import Hook, run_hooks, take_hooks

django_enter, django_exit = transaction.Atomic.__enter__, transaction.Atomic.__exit__


class Frame:
    """One entry into an atomic block."""

    failed: bool | None = None  # Whether an exception has left the block. It is None until the block is left.

    def __init__(self, group: Group, alias: Alias, block: Any, is_first: bool, is_internal: bool) -> None:
        self.group, self.alias, self.block = group, alias, block
        self.is_first = is_first  # Whether the alias has joined the group with this block.
        self.is_internal = is_internal  # Whether Django has opened the block for its own purposes.
        self.held: dict[Alias, Frame] = {}  # The blocks of other aliases that end together with this one.


class Group:
    txn: Atomic | None = None  # It exists only if the transaction may need Assent.
    discarded: str | None = None  # An alias that was rolled back without an exception.

    def __init__(self, in_test_case: bool) -> None:
        self.in_test_case = in_test_case  # All blocks are savepoints then, and nothing is sent.
        self.members: list[Alias] = []
        self.frames: list[Frame] = []
        self.process = os.getpid()

    def used(self) -> list[Alias]:
        return [alias for alias in self.members if alias.is_used()]

    def coordinate(self) -> Atomic:
        """Makes a branch of each member's transaction."""
        if self.txn is None:
            self.txn = Atomic(config().client)
        for alias in self.members:
            if alias.branch is None and not self.in_test_case and not alias.wrapper.closed_in_transaction:
                with alias.wrapper.wrap_database_errors:
                    alias.branch = branch = alias.adopt()
                branch.within, branch.errors = config().within, partial(django_errors, [alias.wrapper])
                self.txn._branches.append(branch)
        return self.txn

    def enter(self, alias: Alias, block: Any, is_internal: bool) -> Frame:
        frame = Frame(self, alias, block, alias not in self.members, is_internal)
        if frame.is_first and not self.in_test_case:
            alias.begin(block, self)
        else:
            django_enter(block)
        if frame.is_first:
            self.members.append(alias)
            if self.frames and not self.in_test_case:
                for each in self.members:
                    each.protect()
        self.frames.append(frame)
        return frame

    def exit(self, frame: Frame, failed: bool) -> None:
        """A block that is left before a block inside it ends after that one."""
        if os.getpid() != self.process:
            if failed:
                return
            raise RuntimeError("only the process that began an atomic block can commit it")
        frame.failed = failed
        try:
            if self.frames[-1] is frame:
                self.end(self.frames.pop())
        except BaseException:
            failed = True
            raise
        finally:
            if self.frames and (outer := self.frames[-1]).failed is not None:
                self.exit(outer, failed or bool(outer.failed))

    def end(self, frame: Frame) -> None:
        frames, wrapper = [frame, *frame.held.values()], frame.alias.wrapper
        if not self.frames:
            frame.alias.groups.remove(self)
        if frame.failed or wrapper.needs_rollback or wrapper.closed_in_transaction:
            if frame.is_first and not frame.failed:
                self.discarded = wrapper.alias
            self.roll_back(frames)
            if frame.held and not frame.failed and wrapper.connection is None:  # The connection was lost or closed.
                raise operational(marked_for_rollback(wrapper.alias))
        elif self.frames:
            self.hand_over(frames, self.frames[-1])
        else:
            self.commit(frames)

    def hand_over(self, frames: list[Frame], outer: Frame) -> None:
        covered = [each for each in frames if each.is_internal or each.alias is outer.alias or each.alias in outer.held]
        for number, each in enumerate(covered):
            frames.remove(each)
            try:
                is_marked = each.alias.wrapper.needs_rollback
                django_exit(each.block, None, None, None)
                each.alias.wrapper.needs_rollback |= is_marked  # The block's other aliases keep their work.
            except BaseException:
                for released in covered[:number]:
                    released.alias.wrapper.needs_rollback = True
                self.roll_back(frames)
                raise
        outer.held.update({each.alias: each for each in frames})

    def roll_back(self, frames: list[Frame]) -> None:
        if not frames:
            return
        frame, alias = frames[0], frames[0].alias
        try:
            if frame.is_first:
                self.members.remove(alias)
            if frame.is_first and not self.in_test_case:
                self.roll_back_alias(alias)
            else:
                django_exit(frame.block, Exception, None, None)
        finally:
            self.roll_back(frames[1:])

    def roll_back_alias(self, alias: Alias) -> None:
        branch = alias.branch
        if alias.guard is not None:
            alias.guard.release()
        is_open = not alias.wrapper.closed_in_transaction  # A pool may have lent a closed connection again.
        try:
            if self.txn is not None and branch is not None:
                self.txn._branches.remove(branch)
                branch.guard.release()
                if is_open:
                    self.txn._roll_back(branch)
            elif is_open:
                with suppress(Exception):
                    alias.roll_back()
        finally:
            alias.close(committed=False)

    def commit(self, frames: list[Frame]) -> None:
        try:
            self.decide()
        except BaseException as error:
            self.roll_back(frames)
            if isinstance(error, (Aborted, Refused)):
                raise operational(error) from error
            raise
        hooks: list[Hook] = []
        for frame in reversed(frames):  # Django runs the hooks of an inner block first.
            alias = frame.alias
            if self.in_test_case:
                django_exit(frame.block, None, None, None)
                continue
            if alias.wrapper.run_on_commit:
                hooks += take_hooks(alias.wrapper)
            alias.close(committed=True)
        run_hooks(hooks)

    def decide(self) -> None:
        for alias in self.members:
            if alias.wrapper.needs_rollback or alias.wrapper.closed_in_transaction:
                raise marked_for_rollback(alias.wrapper.alias)
        if self.in_test_case:
            return
        used = self.members if len(self.members) == 1 else self.used()
        if self.txn is not None or len(used) > 1 or self.discarded is not None or not config().client._one_phase:
            self.decide_branches(self.coordinate())
            return
        for alias in self.members:
            if alias.guard is not None:
                alias.guard.finish()
        for alias in [each for each in self.members if each not in used] + used:
            with alias.wrapper.wrap_database_errors:
                alias.commit()

    def decide_branches(self, txn: Atomic) -> None:
        wrappers = [alias.wrapper for alias in self.members]
        if self.discarded is not None:
            with django_errors(wrappers):
                if not txn._is_read_only():
                    raise marked_for_rollback(self.discarded)
        with advice_for_tests(wrappers):
            if self.discarded is None:
                txn._prepare_all()
            txn._decide()
