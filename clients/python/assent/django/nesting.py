"""Assigns each of Django's atomic blocks on an enlisted alias to a group.

A group may leave a block later than the application does. Libraries that patch the class Atomic must not see the block
end before that, so the package gives each block a subclass, whose __exit__() decides when to call the patched one.
"""

import threading
from contextlib import contextmanager
from functools import cache, wraps
from typing import Any, Iterator

from django.conf import settings
from django.db import DEFAULT_DB_ALIAS, connections, transaction
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.transaction import Atomic as DjangoAtomic

from ..block.atomic import Atomic, completed, refuse_deferred_body
from ..block.nesting import Enclosing, Scope, check_apart, enclosing, open_tests, refuse_inside, refuse_write, scope
from ..block.rehearsal import Rehearsal
from .aliases import Alias, new_alias
from .config import config
from .group import Group
from .internal import is_internal
from .outermost import Method
from .wrappers import Wrapper, in_test_case, is_stand_in

REMEDY = "make it in the thread of an outermost transaction.atomic()"

django_init, django_enter, django_exit = DjangoAtomic.__init__, DjangoAtomic.__enter__, DjangoAtomic.__exit__


class Passing(threading.local):
    block: object = None  # The block whose patched __exit__() the package is calling.


passing = Passing()


@contextmanager
def managing(block: Enclosing) -> Iterator[None]:
    """Meanwhile, no alias joins the block."""
    owner = getattr(block, "_framework", None) or block or passing
    was_managing, owner.is_managing = getattr(owner, "is_managing", False), True
    try:
        yield
    finally:
        owner.is_managing = was_managing


def join(wrapper: Wrapper) -> bool:
    """Precedes each use of a wrapper, and brings it into the running block if it can. Returns whether it is in it."""
    alias = getattr(wrapper, "assent_alias", None)
    if alias is not None and alias.frames and alias.frames[-1] is not None or (block := enclosing()) is None:
        return True
    if (alias := alias or alias_of(wrapper.alias)) is None or alias.wrapper is not wrapper:
        return False
    if (blocks := getattr(block, "_framework", None)) is not None:
        return bool(blocks.join(alias.database, wrapper))
    if (group := current_group()) is None:
        return False
    if group.frames and not group.is_managing and alias not in group.frames[-1].held and (
            alias in group.members or not wrapper.in_atomic_block or in_test_case(wrapper)):
        with managing(group), transaction.atomic(wrapper.alias):
            pass  # The group keeps this block open until the one around it ends.
    return alias in group.members


def meet(reference: Any, driver: object, query: object) -> None:
    """Gets each statement of a mapped alias that is not in a block, also from an older cursor or from the driver."""
    if enclosing() is not None and (wrapper := reference()) is not None and not (
            wrapper.connection is not None and join(wrapper)):
        refuse_write(f"a write to the alias {wrapper.alias!r}", REMEDY, driver, query)


def joining(method: Method) -> Method:
    @wraps(method)
    def call(wrapper: Wrapper, *arguments: Any, **named: Any) -> Any:
        if wrapper.alias in config().databases:
            join(wrapper)
        return method(wrapper, *arguments, **named)
    return call


def exit_patched(block: Any, *error: object) -> None:
    outer, passing.block = passing.block, block
    try:
        DjangoAtomic.__exit__(block, *error)
    finally:
        passing.block = outer


def enter_patched(block: Any) -> None:
    block.assent_ungrouped = True
    DjangoAtomic.__enter__(block)


def methods() -> tuple[Method, Method]:
    """Returns __enter__() and __exit__() for a block that joins no group, with the patches of all libraries."""
    if DjangoAtomic.__enter__ is enter_directly and DjangoAtomic.__exit__ is exit_directly:
        return django_enter, django_exit
    if DjangoAtomic.__init__ is django_init:  # The package is not among the installed applications.
        return DjangoAtomic.__enter__, DjangoAtomic.__exit__
    return enter_patched, exit_patched


class Enlisted(DjangoAtomic):
    def __enter__(self) -> None:
        if DjangoAtomic.__enter__ is enter_directly:
            enter(self)
            return
        super().__enter__()
        if (alias := alias_of(self.using)) and alias.frames and (frame := alias.frames[-1]):
            frame.library_hooks = len(alias.wrapper.run_on_commit)

    def __exit__(self, kind: Any, error: Any, traceback: object) -> None:
        leave(self, django_exit if DjangoAtomic.__exit__ is exit_directly else exit_patched, kind, error, traceback)

    def __call__(self, function: Method) -> Method:
        refuse_deferred_body(function)

        @wraps(function)
        def call(*arguments: Any, **named: Any) -> Any:
            with self:
                return completed(function, function(*arguments, **named))
        return call


@cache
def enlisted(kind: Any) -> Any:
    """The methods of an application's own subclass keep running when the application enters and leaves the block."""
    if kind is DjangoAtomic:
        return Enlisted
    return kind if issubclass(kind, Enlisted) else type(kind.__name__, (kind, Enlisted), {})


@cache
def install() -> None:
    global django_init, django_enter, django_exit
    django_init, django_enter, django_exit = DjangoAtomic.__init__, DjangoAtomic.__enter__, DjangoAtomic.__exit__
    DjangoAtomic.__init__, DjangoAtomic.__enter__, DjangoAtomic.__exit__ = initialize, enter_directly, exit_directly
    for name in "ensure_connection", "on_commit", "set_rollback":  # Django calls the first one for each cursor.
        setattr(BaseDatabaseWrapper, name, joining(getattr(BaseDatabaseWrapper, name)))


def initialize(block: Any, *arguments: Any, **named: Any) -> None:
    django_init(block, *arguments, **named)
    if (block.using or DEFAULT_DB_ALIAS) in config().databases:
        block.__class__ = enlisted(block.__class__)


def enter_directly(block: Any) -> None:
    django_enter(block) if hasattr(block, "assent_ungrouped") else enter(block)


def exit_directly(block: Any, *error: Any) -> None:
    """Also serves the blocks that do not pass through the subclass, such as those that are older than install()."""
    django_exit(block, *error) if passing.block is block else leave(block, django_exit, *error)


def alias_of(using: str | None) -> Alias | None:
    wrapper = connections[using or DEFAULT_DB_ALIAS]
    try:
        alias: Alias | None = wrapper.assent_alias
    except AttributeError:
        databases, alias = config().databases, None
        if wrapper.alias in databases:
            others = (getattr(connections[each], "assent_alias", None) for each in databases)
            alias = new_alias(wrapper, databases[wrapper.alias], next((each.groups for each in others if each), []))
            alias.has_stand_ins = any(is_stand_in(connections[each]) for each in databases)
        wrapper.assent_alias = alias
    return alias


def enter(block: Any) -> None:
    alias = alias_of(block.using)
    if alias is None:
        django_enter(block)
        return
    if is_internal(block) and not block._from_testcase or getattr(enclosing(), "_framework", None):
        join(alias.wrapper)
    group = group_for(alias, block)
    if group is None:
        django_enter(block)
        alias.frames.append(None)
        if block._from_testcase:
            open_tests.add(block)
        return
    is_new, was_managing, group.is_managing = not group.frames, group.is_managing, True
    try:
        alias.frames.append(group.enter(alias, block, django_enter))
    finally:
        group.is_managing = was_managing
    if is_new:
        alias.groups.append(group)
        if enclosing() is None:
            scope.set(Scope(group, group._apart))


def group_for(alias: Alias, block: Any) -> Group | None:
    """Returns None if Django handles the block."""
    wrapper = alias.wrapper
    group: Group | None = alias.groups[-1] if alias.groups else None
    if group is not None and alias in group.members:
        check_apart(group)
        return group if group.frames else None  # Without frames, a hook before the commit is running.
    if is_internal(block):
        return None
    if wrapper.in_atomic_block:
        if not in_test_case(wrapper):
            return None
    elif not (wrapper.autocommit if wrapper.connection is not None else wrapper.settings_dict["AUTOCOMMIT"]):
        return None
    is_rehearsal = wrapper.in_atomic_block or alias.has_stand_ins
    if (group is not None and group.frames and not block.durable and group.is_rehearsal == is_rehearsal
            and scope.get().apart in (None, group._apart)):
        return group
    if not (is_rehearsal and isinstance(enclosing(), Rehearsal)):
        refuse_inside(f"a {'durable ' * block.durable}block of {wrapper.alias!r}", "make it the outermost one")
    return Group(is_rehearsal, alias.groups)


def leave(block: Any, exit: Method, kind: Any, error: Any, traceback: object) -> None:
    alias = alias_of(block.using)
    frame = alias.frames.pop() if alias is not None and alias.frames else None
    if frame is None:
        open_tests.discard(block)
        exit(block, kind, error, traceback)
        return
    if kind is not None and not isinstance(error, BaseException):
        error = Exception(kind)  # A caller of __exit__() may give only the type.
    frame.exit, group = exit, frame.group
    was_managing, group.is_managing = group.is_managing, True
    try:
        group.exit(frame, None if kind is None else error)
    finally:
        group.is_managing = was_managing


def current_group() -> Group | None:
    wrappers = connections.all(initialized_only=True) if settings.configured else []
    aliases = (getattr(wrapper, "assent_alias", None) for wrapper in wrappers)
    group: Group | None = next((alias.groups[-1] for alias in aliases if alias is not None and alias.groups), None)
    return group if group is not None and scope.get().apart in (None, group._apart) else None


def current() -> Atomic:
    """Returns the transaction that takes keys and events, and commits with the open block of transaction.atomic()."""
    if (group := current_group()) is not None:
        group.note_company()
        return group.coordinate()
    raise RuntimeError('assent.django.current() needs "assent.django" in INSTALLED_APPS, and a transaction that your '
                       'code or ATOMIC_REQUESTS has begun with transaction.atomic() on an alias in ASSENT["DATABASES"]')


def atomic_all(using: str | None = None) -> Any:
    """Is the same as transaction.atomic(using), which covers all mapped aliases."""
    if (using or DEFAULT_DB_ALIAS) not in config().databases or DjangoAtomic.__init__ is django_init:
        raise RuntimeError('atomic_all() needs "assent.django" in INSTALLED_APPS, and an alias in ASSENT["DATABASES"]')
    return transaction.atomic(using)
