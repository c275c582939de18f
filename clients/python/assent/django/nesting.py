"""Takes over Django's own atomic blocks on the enlisted aliases, and assigns each block to a group."""

from __future__ import annotations

import sys
from functools import wraps
from typing import Any, Callable

from django.db import DEFAULT_DB_ALIAS, connections, transaction
from django.db.backends.base.base import BaseDatabaseWrapper

from ..atomic import Atomic, completed, refuse_deferred_body
from .aliases import Alias, new_alias
from .config import config
from .group import Frame, Group, django_enter, django_exit
from .state import Wrapper, in_test_case

# These modules open blocks for one call of the ORM, for schema changes and for tests. Such a block neither begins a
# group nor brings its alias into one. Otherwise delete() would join a transaction that save() does not join, and
# MariaDB and MySQL would refuse migrations.
INTERNAL = ("django.db.", "django.core.", "django.test.")
SHELL = "django.core.management.commands.shell"  # It runs the user's scripts with its own globals.

django_connect = BaseDatabaseWrapper.connect


def install() -> None:
    config()
    transaction.Atomic.__enter__, transaction.Atomic.__exit__, transaction.Atomic.__call__ = enter, leave, decorate
    BaseDatabaseWrapper.connect = connect


def connect(wrapper: Wrapper) -> None:
    """In psycopg 2, a guard can replace commit() and rollback() only on an instance of a subclass."""
    given = wrapper.settings_dict  # All threads share it, and parallel tests pickle it.
    if wrapper.alias in config().databases and wrapper.Database.__name__ == "psycopg2":
        factory = type("connection", (wrapper.Database.extensions.connection,), {})
        wrapper.settings_dict = {**given, "OPTIONS": {"connection_factory": factory, **given["OPTIONS"]}}
    try:
        django_connect(wrapper)
    finally:
        wrapper.settings_dict = given


def alias_of(using: str | None) -> Alias | None:
    wrapper = connections[using or DEFAULT_DB_ALIAS]
    try:
        alias: Alias | None = wrapper.assent_alias
    except AttributeError:
        databases, alias = config().databases, None
        if wrapper.alias in databases:
            others = (getattr(connections[each], "assent_alias", None) for each in databases)
            alias = new_alias(wrapper, databases[wrapper.alias], next((each.groups for each in others if each), []))
        wrapper.assent_alias = alias
    return alias


def enter(block: Any) -> None:
    alias = alias_of(block.using)
    if alias is None:
        django_enter(block)
    else:
        module = sys._getframe(1).f_globals.get("__name__", "")
        is_internal = module.startswith(INTERNAL) and module != SHELL
        alias.frames.append(frame_for(alias, block, is_internal))


def frame_for(alias: Alias, block: Any, is_internal: bool) -> Frame | None:
    wrapper, groups = alias.wrapper, alias.groups
    if groups and alias in groups[-1].members:
        return groups[-1].enter(alias, block, is_internal)
    is_tested = in_test_case(wrapper)
    if is_internal or not is_tested and (wrapper.in_atomic_block or not wrapper.get_autocommit()):
        django_enter(block)
        return None
    if groups and not block.durable and groups[-1].in_test_case == is_tested:
        return groups[-1].enter(alias, block, False)
    frame = Group(is_tested).enter(alias, block, False)
    groups.append(frame.group)
    return frame


def leave(block: Any, exc_type: object, exc_value: object, traceback: object) -> None:
    alias = alias_of(block.using)
    frame = alias.frames.pop() if alias is not None and alias.frames else None
    if frame is None:
        django_exit(block, exc_type, exc_value, traceback)
    else:
        frame.group.exit(frame, exc_type is not None)


def decorate(block: Any, function: Callable[..., Any]) -> Callable[..., Any]:
    is_enlisted = (block.using or DEFAULT_DB_ALIAS) in config().databases
    if is_enlisted:
        refuse_deferred_body(function)

    @wraps(function)
    def call(*arguments: Any, **named: Any) -> Any:
        with block:
            result = function(*arguments, **named)
            return completed(function, result) if is_enlisted else result
    return call


def current() -> Atomic:
    """Returns the transaction that takes keys and events, and commits with the open block of transaction.atomic()."""
    for alias in map(alias_of, config().databases):
        if alias is not None and alias.groups:
            return alias.groups[-1].coordinate()
    raise RuntimeError('assent.django.current() needs "assent.django" in INSTALLED_APPS, and a transaction that your '
                       'code or ATOMIC_REQUESTS has begun with transaction.atomic() on an alias in ASSENT["DATABASES"]')
