"""Lets Django enter and leave an outermost atomic block whose transaction this package begins and ends.

Django's own code runs, and with it every library that hooks a block or a backend. Only its last step, the call to the
driver, is diverted.
"""

from abc import ABC, abstractmethod
from contextlib import suppress
from typing import Any, Callable, Sequence

from django.db import DatabaseError, Error, OperationalError

from ..errors import Mixed
from . import shortcut
from .stand_in import EndStandIn, ModeStandIn, Step
from .wrappers import Wrapper

Method = Callable[..., Any]


def bypassed(wrapper: Wrapper, step: str) -> RuntimeError:
    return RuntimeError(f"the backend of {wrapper.alias!r} does not {step} through its DB-API connection, so Assent "
                        "cannot commit it; use a backend that is derived from Django's own")


class Outermost(ABC):
    """An entry into an atomic block. Only leave() applies unless the block has begun the transaction."""

    wrapper: Wrapper
    block: Any
    exit: Method  # The block's __exit__().
    is_open = True  # Whether the transaction has yet to end.
    library_hooks = 0  # The number of on_commit() functions that libraries have registered in __enter__().
    failure: BaseException | None = None
    decide: Step | None = None

    @abstractmethod
    def undo(self) -> None:
        """Rolls the transaction back. Raises Mixed if some of the work remains."""

    def leave(self, error: BaseException | None) -> None:
        if error is None:
            self.exit(self.block, None, None, None)
        else:
            self.exit(self.block, type(error), error, error.__traceback__)

    def enter_in_autocommit_mode(self, enter: Method) -> None:
        """The package begins the transaction, so Django must not change the driver's mode."""
        if shortcut.applies(self.wrapper, enter):
            shortcut.mark_open(self.wrapper, self.block)
            return
        stand_in = ModeStandIn(self.wrapper)
        try:
            enter(self.block)
        finally:
            is_unused = stand_in.withdraw()
        self.library_hooks = len(self.wrapper.run_on_commit)
        if is_unused:
            error = bypassed(self.wrapper, "begin")
            with suppress(RuntimeError):  # A guard refuses the driver's rollback().
                self.block.__exit__(type(error), error, None)
            raise error

    def end(self, error: BaseException | None, decide: Step | None = None) -> None:
        """Leaves the block. If Django commits, `decide` does that. Without it, the transaction rolls back."""
        self.decide = decide
        self.stand_in = stand_in = EndStandIn(self.wrapper)
        stand_in.commit, stand_in.rollback = self.commit, self.roll_back
        try:
            self.leave(error)
            if self.is_open and not self.wrapper.closed_in_transaction:
                self.failure = bypassed(self.wrapper, "end a transaction")
        except BaseException:
            if self.failure is None:
                raise
        finally:
            if self.is_open:  # The connection is closed, or a library has kept Django from ending the transaction.
                self.discard()
                with suppress(Error):
                    self.wrapper.close()
            del self.stand_in
        if self.failure is not None:
            raise self.failure

    def commit(self) -> None:
        self.stand_in.withdraw()
        try:
            if self.decide is None:
                raise RuntimeError(f"the transaction in {self.wrapper.alias!r} must roll back")
            self.decide()
            self.is_open = False
        except BaseException as error:
            self.failure = error
            self.discard()
            if isinstance(error, DatabaseError):
                raise
            raise OperationalError(str(error)) from error  # Django rolls back only after an error of its own.

    def discard(self) -> None:
        self.stand_in.withdraw()
        self.is_open = False
        try:
            self.undo()
        except BaseException as error:
            self.failure = error

    def roll_back(self) -> None:
        self.discard()
        self.wrapper.connection.rollback()  # If the connection is lost, this error makes Django replace it.

    def leave_committed(self) -> None:
        """The wrapper's commit() has run earlier, so this skips Django's call of it."""
        wrapper, attributes = self.wrapper, self.wrapper.__dict__
        own = attributes.get("commit")

        def restore() -> None:
            self.is_open = False
            attributes.pop("commit") if own is None else attributes.update(commit=own)

        attributes["commit"] = restore
        stand_in = ModeStandIn(wrapper)
        try:
            self.leave(None)
        finally:
            stand_in.withdraw()
            if self.is_open:
                restore()
                raise Mixed({"reason": "TRANSACTION_ENDED",
                             "message": "the transaction has committed, but a library then rejected its block in "
                                        f"{wrapper.alias!r}; make such checks inside the block"})


def roll_back_together(blocks: Sequence[Outermost], error: BaseException) -> None:
    if blocks:
        try:
            blocks[-1].end(error)
        finally:
            roll_back_together(blocks[:-1], error)
