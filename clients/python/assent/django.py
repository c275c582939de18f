"""Commits several Django databases through Assent. It needs Django 4.2 or later.

    with assent.django.atomic(db, ledger="default", shop="shop"):
        ...
"""

from __future__ import annotations

import os
from contextlib import ExitStack, contextmanager
from operator import attrgetter
from typing import Any, Iterable, Iterator, Mapping

from django.db import Error, connections, transaction

from .atomic import WITHIN_SECONDS, Atomic, block_manager
from .client import Client
from .errors import Aborted

__all__ = ["atomic"]


@block_manager
def atomic(client: Client, aliases: Mapping[str, str] | None = None, /, *, id: str | None = None,
           within: float = WITHIN_SECONDS, **named: str) -> Iterator[Atomic]:
    """Does what Client.atomic() does, for the database aliases that are given by participant name.

    It is also a decorator. It must be the outermost atomic block of each alias. Functions that are registered with
    on_commit() run after the transaction has committed, when no alias is in an atomic block any more.
    """
    wrappers = {database: connections[alias] for database, alias in {**(aliases or {}), **named}.items()}
    hooks: list[tuple[str, Any, bool]] = []
    with ExitStack() as blocks:
        for wrapper in wrappers.values():
            if wrapper.in_atomic_block or not wrapper.get_autocommit():
                raise RuntimeError(f"the database {wrapper.alias!r} is already in a transaction; "
                                   "assent.django.atomic() must be the outermost atomic block")
            blocks.enter_context(block_of(wrapper))
        drivers = {name: each.connection for name, each in wrappers.items()}
        with ExitStack() as translation, client.atomic(drivers, id=id, within=within) as txn:
            yield txn
            translation.enter_context(django_errors(wrappers.values()))  # It covers only the commit.
            for wrapper in wrappers.values():
                if wrapper.needs_rollback:
                    raise Aborted({"reason": "SQL_FAILED",
                                   "message": f"Django has marked the transaction in {wrapper.alias!r} for rollback"})
        for wrapper in wrappers.values():
            hooks += [(wrapper.alias, function, robust) for _, function, robust in wrapper.run_on_commit]
            wrapper.run_on_commit = []
    for alias, function, robust in hooks:
        transaction.on_commit(function, using=alias, robust=robust)


def error_type(of_django: type[Error], of_driver: type[Exception]) -> Any:
    """Returns a subclass of both types. Its instances show the attributes of their cause, which the driver raised."""
    members: dict[str, Any] = {name: property(attrgetter(f"__cause__.{name}"))
                               for name in ("pgcode", "pgerror", "cursor", "diag", "pgconn", "pgresult")
                               if hasattr(of_driver, name)}
    members["__module__"] = of_django.__module__
    members["__reduce__"] = lambda self: (of_django, self.args)  # Pickle cannot find this class by its name.
    return type(of_django.__name__, (of_driver, of_django), members)


@contextmanager
def django_errors(wrappers: Iterable[Any]) -> Iterator[None]:
    """Gives a driver's error the type that Django would raise, in addition to its own."""
    try:
        yield
    except Exception as error:
        for wrapper in wrappers:
            try:
                wrapper.wrap_database_errors.__exit__(type(error), error, None)
            except Error as translated:
                both = error_type(type(translated), type(error))(*error.args)
                vars(both).update(vars(error))
                raise both from error
        raise


@contextmanager
def block_of(wrapper: Any) -> Iterator[None]:
    """Enters Django's own atomic block, whose end has nothing left to do and must not hide the outcome."""
    block = transaction.atomic(using=wrapper.alias)
    block.__enter__()
    process = os.getpid()
    try:
        yield
    finally:
        wrapper.needs_rollback = True  # Whatever the connection may still hold was not part of the decision.
        try:
            if os.getpid() == process:  # A child process shares its parent's connection.
                block.__exit__(None, None, None)
        except Error:
            wrapper.close()
