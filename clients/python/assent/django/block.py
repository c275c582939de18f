"""The block that names its client and its aliases itself."""

import os
import threading
from contextlib import AbstractContextManager, ExitStack, contextmanager
from functools import partial
from typing import Collection, Iterable, Iterator, Mapping, TypeVar, cast

from django.db import Error, connections, transaction

from ..block.atomic import Atomic, block_manager
from ..block.core import WITHIN_SECONDS
from ..client import Client
from ..drivers.steps import run
from ..block.nesting import enclosing, refuse_id, refuse_inside
from ..block.rehearsal import Rehearsal
from .checks import check_django
from .config import named_aliases
from .errors import advice_for_tests, django_errors, marked_for_rollback, translated
from .joint_commit import JointCommit, commit_unobserved
from .nesting import alias_of, current, current_group, managing, methods
from .outermost import Method, Outermost, roll_back_together
from .stand_in import Step
from .used_ids import used_ids
from .wrappers import Wrapper, close_if_lost, connect, execute_apart, in_own_block, in_test_case, is_stand_in

T = TypeVar("T")


@block_manager
def atomic(client: Client, aliases: Mapping[str, str] | None = None, /, *, id: str | None = None,
           within: float = WITHIN_SECONDS, label: str = "", time_limit: float | None = None,
           **named: str) -> Iterator[Atomic]:
    """Does what Client.atomic() does, for the database aliases that are given by participant name.

    It is also a decorator. It joins an enclosing block of Django, and other mapped aliases join it. Functions that are
    registered with on_commit() run after the transaction has committed, when no alias is in an atomic block any more.
    In a TestCase or with test databases in SQLite, the blocks are Django's own, and the operations are not sent.
    """
    aliases = {**(aliases or {}), **named}
    if label in connections.settings and label not in aliases.values():
        aliases["label"], label = label, ""  # This is the alias of a participant whose name is "label".
    wrappers = {database: connections[alias] for database, alias in aliases.items()}
    named_aliases.update(aliases)
    if (outer := transaction_to_join(wrappers)) is not None:
        refuse_id(id)
        with outer._joined(), unmarked(wrappers.values()), ExitStack() as inner:
            for alias in aliases.values():
                inner.enter_context(transaction.atomic(using=alias, savepoint=isinstance(outer, Rehearsal)))
            yield outer
        return
    refuse_inside("a block of other aliases", "map its aliases in the setting ASSENT, so that it can join")
    if is_rehearsed(wrappers.values()):
        rehearsal = Rehearsal(client, id)._begin(used_ids())
        with ExitStack() as savepoints:
            for alias in aliases.values():
                savepoints.enter_context(transaction.atomic(using=alias))
            with rehearsal._running():
                yield rehearsal.label(label)
            check_unmarked(wrappers.values())
            rehearsal._check_commit()
        rehearsal._note_commit()
        return
    branches = ExitStack()

    def decide() -> None:
        with django_errors(wrappers.values()):
            branches.close()

    with advice_for_tests(wrappers.values()), Blocks(wrappers, "atomic", branches) as blocks:
        txn = blocks.begin(client.atomic(blocks.drivers, id=id, within=within, time_limit=time_limit))
        txn._watch.translate, txn._framework = partial(translated, wrappers.values()), blocks
        blocks.txn = txn
        blocks.enter(wrappers.values())
        yield txn.label(label) if label else txn
        check_unmarked(wrappers.values())
        blocks.commit(decide)


def is_rehearsed(wrappers: Collection[Wrapper]) -> bool:
    is_in_test_case = len(wrappers) > 0 and all(map(in_test_case, wrappers))
    return is_in_test_case or any(map(is_stand_in, wrappers)) and not any(map(in_own_block, wrappers))


@contextmanager
def unmarked(wrappers: Iterable[Wrapper]) -> Iterator[None]:
    """Django would roll back a marked block in silence. Without the mark, its commit reports the failure."""
    clean = [wrapper for wrapper in wrappers if not wrapper.needs_rollback]
    try:
        yield
    except BaseException:
        for wrapper in clean:
            wrapper.needs_rollback = False
        raise


def transaction_to_join(wrappers: Mapping[str, Wrapper]) -> Atomic | None:
    """Returns the enclosing transaction, if it has or can take all the aliases."""
    outer = enclosing()
    if isinstance(outer, Rehearsal) or getattr(outer, "_framework", None) and all(
            outer._framework.join(*each) for each in wrappers.items()):
        return cast(Atomic, outer)
    group = current_group()
    if group is None:
        return None
    own = [alias_of(wrapper.alias) for wrapper in wrappers.values()]
    fits = all(alias and (alias in group.members or not in_own_block(alias.wrapper)) for alias in own)
    return current() if fits else None


def check_unmarked(wrappers: Iterable[Wrapper]) -> None:
    for wrapper in wrappers:
        if wrapper.needs_rollback:
            raise marked_for_rollback(wrapper.alias)


class Entry(Outermost):
    def __init__(self, wrapper: Wrapper, blocks: Blocks, exit: Method) -> None:
        self.wrapper, self.blocks, self.block, self.exit = wrapper, blocks, transaction.atomic(wrapper.alias), exit

    def undo(self) -> None:
        self.blocks.undo()


class Blocks:
    """Django's outermost blocks for the transactions that `work` holds. They roll back unless commit() is called."""

    txn: Atomic | None = None
    is_managing = False  # Whether an alias is connecting, or the commit has begun. Then no alias joins.

    def __init__(self, wrappers: dict[str, Wrapper], function: str, work: ExitStack) -> None:
        check_django()
        for wrapper in wrappers.values():
            if wrapper.in_atomic_block or not wrapper.get_autocommit():
                raise RuntimeError(f"the database {wrapper.alias!r} is already in a transaction that "
                                   f"assent.django.{function}() cannot join; make it the outermost atomic block, "
                                   "or name all of its aliases in that block")
            connect(wrapper)
        self.wrappers, self.work, self.process, self.thread = wrappers, work, os.getpid(), threading.get_ident()
        self.drivers = {database: wrapper.connection for database, wrapper in wrappers.items()}
        self.entered: list[Outermost] = []
        self.error: BaseException = RuntimeError(f"assent.django.{function}() has ended without a commit")

    def begin(self, transactions: AbstractContextManager[T]) -> T:
        """The transactions begin on the drivers' connections, where Django would not notice that one is lost."""
        try:
            with django_errors(self.wrappers.values()):
                return self.work.enter_context(transactions)
        except Error:
            for wrapper in self.wrappers.values():
                close_if_lost(wrapper)
            raise

    def enter(self, wrappers: Iterable[Wrapper]) -> None:
        enter, exit = methods()
        for session in self.txn._watch.sessions.values() if self.txn else ():
            session.execute = partial(execute_apart, self.wrappers[session.database])
        for wrapper in reversed(list(wrappers)):  # The hooks of the first alias run first.
            entry = Entry(wrapper, self, exit)
            entry.enter_in_autocommit_mode(enter)
            self.entered.append(entry)

    def join(self, database: str, wrapper: Wrapper) -> bool:
        """Returns whether the alias is now in the transaction."""
        if wrapper in self.wrappers.values():
            return True
        if (self.txn is None or self.is_managing or database in self.wrappers or wrapper.in_atomic_block
                or threading.get_ident() != self.thread):
            return False
        with managing(self.txn):
            connect(wrapper)
            if not wrapper.autocommit:
                return False
            self.wrappers[database] = wrapper
            try:
                with django_errors([wrapper]):
                    run(self.txn._add_joining({database: wrapper.connection}))
                self.enter([wrapper])
            except BaseException as error:
                del self.wrappers[database]
                self.txn._fail(error)
                close_if_lost(wrapper)
                raise
        return True

    def undo(self) -> None:
        self.work.__exit__(type(self.error), self.error, self.error.__traceback__)

    def commit(self, decide: Step) -> None:
        if os.getpid() != self.process:
            raise RuntimeError("only the process that began an atomic block can commit it")
        blocks, self.entered, self.is_managing = self.entered, [], True
        if not commit_unobserved(blocks, decide):
            JointCommit(blocks, decide).run()

    def __enter__(self) -> Blocks:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.error = self.error if error is None else error
        try:
            if os.getpid() == self.process:  # A child process shares its parent's connections.
                roll_back_together(self.entered, self.error)
        finally:
            self.undo()
