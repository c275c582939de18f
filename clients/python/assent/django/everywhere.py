"""A block that the other enlisted aliases join when it first uses them."""

from contextlib import ExitStack, contextmanager
from typing import Any, Iterator

from django.db import connections, transaction

from ..block.nesting import current_scope
from .aliases import Alias
from .config import config
from .group import Group
from .nesting import alias_of, managing, passing
from .outermost import Method


@contextmanager
def atomic_all(using: str | None = None) -> Iterator[None]:
    """Is like transaction.atomic(using), but also covers each other alias of ASSENT["DATABASES"] that the block uses.

    An alias that the block does not use gets no connection. This function is also a decorator.
    """
    with transaction.atomic(using), ExitStack() as hooks:
        hooks.callback(setattr, passing, "is_managing", passing.is_managing)
        passing.is_managing = False  # A hook after a commit may have called this function.
        home = alias_of(using)
        if home is None or not home.groups or home not in home.groups[-1].members:
            raise RuntimeError('assent.django.atomic_all() needs "assent.django" in INSTALLED_APPS, and an alias that '
                               'is in ASSENT["DATABASES"] and in autocommit mode')
        for name in config().databases.keys() & connections.settings.keys():
            if (alias := alias_of(name)) is not None and alias is not home:
                hooks.enter_context(joining_on_use(alias, home.groups[-1]))
        yield


@contextmanager
def joining_on_use(alias: Alias, group: Group) -> Iterator[None]:
    """Django calls ensure_connection() for each cursor, and whenever it asks whether a transaction is open."""
    def join() -> None:
        is_apart = alias.groups[-1:] != [group] or current_scope().is_outside > group.is_outside
        if not (is_apart or passing.is_managing or alias in group.members or None in alias.frames[depth:]):
            with transaction.atomic(wrapper.alias):
                pass  # The group keeps this block open until the one around it ends.

    def joining(method: Method) -> Method:
        def call(*arguments: Any, **named: Any) -> Any:
            join()
            return method(*arguments, **named)
        return call

    wrapper, depth = alias.wrapper, len(alias.frames)
    with ExitStack() as undo:
        undo.callback(setattr, alias, "join", alias.join)
        alias.join = join
        for name, wrap in {"ensure_connection": joining, "on_commit": joining, "set_rollback": joining,
                           "connect": managing}.items():
            if name in vars(wrapper):
                undo.callback(setattr, wrapper, name, getattr(wrapper, name))
            else:
                undo.callback(delattr, wrapper, name)
            setattr(wrapper, name, wrap(getattr(wrapper, name)))
        yield
