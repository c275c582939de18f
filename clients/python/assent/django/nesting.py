"""Assigns each of Django's atomic blocks on an enlisted alias to a group.

A group may leave a block later than the application does. Libraries that patch the class Atomic must not see the block
end before that, so the package gives each block a subclass, whose __exit__() decides when to call the patched one.
"""

import threading
from functools import cache, wraps
from typing import Any

from django.conf import settings
from django.db import DEFAULT_DB_ALIAS, connections
from django.db.transaction import Atomic as DjangoAtomic

from ..block.atomic import Atomic, completed, refuse_deferred_body
from ..block.nesting import current_scope
from .aliases import Alias, new_alias
from .config import config
from .group import Group
from .internal import is_internal
from .outermost import Method
from .wrappers import in_test_case, is_stand_in

django_init, django_enter, django_exit = DjangoAtomic.__init__, DjangoAtomic.__enter__, DjangoAtomic.__exit__


class Passing(threading.local):
    block: object = None  # The block whose patched __exit__() the package is calling.
    is_managing = False  # Whether a block is beginning or ending, or an alias is connecting. Then no alias joins.


passing = Passing()


def managing(function: Method) -> Method:
    @wraps(function)
    def call(*arguments: Any) -> Any:
        outer, passing.is_managing = passing.is_managing, True
        try:
            return function(*arguments)
        finally:
            passing.is_managing = outer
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
    if alias.join is not None and is_internal(block):
        alias.join()
    enter_enlisted(alias, block)


@managing
def enter_enlisted(alias: Alias, block: Any) -> None:
    group = group_for(alias, block)
    if group is None:
        django_enter(block)
        alias.frames.append(None)
        return
    is_new = not group.frames
    alias.frames.append(group.enter(alias, block, django_enter))
    if is_new:
        alias.groups.append(group)


def group_for(alias: Alias, block: Any) -> Group | None:
    """Returns None if Django handles the block."""
    wrapper, groups = alias.wrapper, alias.groups
    if groups and alias in groups[-1].members:
        return groups[-1]
    if is_internal(block):
        return None
    if wrapper.in_atomic_block:
        if not in_test_case(wrapper):
            return None
    elif not (wrapper.get_autocommit() if wrapper.connection is None else wrapper.autocommit):
        return None
    is_apart = block.durable or groups and current_scope().is_outside > groups[-1].is_outside
    is_rehearsal = wrapper.in_atomic_block or alias.has_stand_ins
    if groups and not is_apart and groups[-1].is_rehearsal == is_rehearsal:
        return groups[-1]
    return Group(is_rehearsal)


@managing
def leave(block: Any, exit: Method, kind: Any, error: Any, traceback: object) -> None:
    alias = alias_of(block.using)
    frame = alias.frames.pop() if alias is not None and alias.frames else None
    if frame is None:
        exit(block, kind, error, traceback)
        return
    if kind is not None and not isinstance(error, BaseException):
        error = Exception(kind)  # A caller of __exit__() may give only the type.
    frame.exit = exit
    frame.group.exit(frame, None if kind is None else error)


def current_group() -> Group | None:
    wrappers = connections.all(initialized_only=True) if settings.configured else []
    aliases = (getattr(wrapper, "assent_alias", None) for wrapper in wrappers)
    return next((alias.groups[-1] for alias in aliases if alias is not None and alias.groups), None)


def current() -> Atomic:
    """Returns the transaction that takes keys and events, and commits with the open block of transaction.atomic()."""
    if (group := current_group()) is not None:
        group.note_company()
        return group.coordinate()
    raise RuntimeError('assent.django.current() needs "assent.django" in INSTALLED_APPS, and a transaction that your '
                       'code or ATOMIC_REQUESTS has begun with transaction.atomic() on an alias in ASSENT["DATABASES"]')
