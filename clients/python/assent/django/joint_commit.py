"""Commits the outermost blocks of several aliases with one decision."""

from functools import partial
from typing import Sequence

from . import shortcut
from .outermost import Outermost, bypassed, roll_back_together
from .stand_in import EndStandIn, Step
from .wrappers import Wrapper


def resume_autocommit(wrapper: Wrapper) -> None:
    try:
        wrapper._set_autocommit(True)
    except Exception:  # It would hide the outcome. Django replaces the connection after the request.
        wrapper.errors_occurred = True


def commit_unobserved(blocks: Sequence[Outermost], decide: Step) -> bool:
    """Does what JointCommit does, by the shortcut. Returns false if that does not apply."""
    for block in blocks:
        if block.library_hooks or not shortcut.applies(block.wrapper, block.exit):
            return False
    try:
        decide()
    except BaseException as error:
        roll_back_together(blocks, error)
        raise
    hooked = []
    for block in blocks:
        shortcut.mark_committed(wrapper := block.wrapper)
        resume_autocommit(wrapper)
        if wrapper.run_on_commit:
            hooked.append((wrapper, wrapper.run_on_commit))
            wrapper.run_on_commit = []
    errors = []
    for wrapper, hooks in reversed(hooked):
        wrapper.run_on_commit = hooks
        try:
            wrapper.run_and_clear_commit_hooks()
        except BaseException as error:
            errors.append(error)
    if errors:
        raise errors[0]
    return True


class JointCommit:
    """The decision precedes the blocks' __exit__() methods, so that these get the real outcome.

    Each wrapper's commit() runs inside the previous one, and the last one decides. Work that a backend does before its
    commit therefore belongs to the transaction. The on_commit() functions of the last block run first.
    """

    asked = 0  # The number of blocks whose wrapper has been asked to commit.
    left = 0  # The number of blocks whose __exit__() has been called.
    is_decided = False
    failure: BaseException | None = None  # The error that has prevented the commit.
    hook_error: BaseException | None = None  # The first error after the decision.

    def __init__(self, blocks: Sequence[Outermost], decide: Step) -> None:
        self.blocks, self.decide = blocks, decide

    def run(self) -> None:
        try:
            self.commit_next()
        except BaseException as error:
            self.failure = self.failure or error
        if self.failure is not None:
            try:
                raise self.failure
            finally:
                roll_back_together(self.blocks, self.failure)
        self.leave_rest()
        if self.hook_error is not None:
            raise self.hook_error

    def commit_next(self) -> None:
        if self.asked == len(self.blocks):
            self.commit_all()
            return
        wrapper = self.blocks[self.asked].wrapper
        self.asked += 1
        stand_in = EndStandIn(wrapper)
        stand_in.commit = partial(self.pass_on, stand_in)
        wrapper.in_atomic_block = False
        try:
            wrapper.commit()
        except BaseException as error:
            if not self.is_decided:
                raise
            self.hook_error = self.hook_error or error
        finally:
            wrapper.in_atomic_block = True
            stand_in.withdraw()
            del stand_in.commit
        if not self.is_decided:
            raise self.failure or bypassed(wrapper, "commit")

    def pass_on(self, stand_in: EndStandIn) -> None:
        stand_in.withdraw()
        self.commit_next()

    def commit_all(self) -> None:
        try:
            self.decide()
        except BaseException as error:
            self.failure = error  # Each wrapper would translate it again.
            raise
        self.is_decided = True
        for block in self.blocks:
            resume_autocommit(block.wrapper)

    def leave_rest(self) -> None:
        """An on_commit() function leaves the later blocks, so that the application's functions find no block open."""
        while self.left < len(self.blocks):
            block = self.blocks[self.left]
            self.left += 1
            if (hooks := block.wrapper.run_on_commit) and self.left < len(self.blocks):
                block.wrapper.on_commit(self.leave_rest)
                hooks.insert(block.library_hooks, hooks.pop())
            try:
                block.leave_committed()
            except BaseException as error:
                self.hook_error = self.hook_error or error
