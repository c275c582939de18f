"""The block that names its client and its aliases itself."""

from __future__ import annotations

import os
from contextlib import ExitStack, contextmanager
from typing import Iterable, Iterator, Mapping

from django.db import connections, transaction

from ..atomic import WITHIN_SECONDS, Atomic, block_manager
from ..client import Client
from ..snapshot import Snapshot
from .config import config, named_aliases
from .errors import advice_for_tests, django_errors, marked_for_rollback
from .state import Wrapper, in_test_case, mark_closed, mark_open, run_hooks, take_hooks


@block_manager
def atomic(client: Client, aliases: Mapping[str, str] | None = None, /, *, id: str | None = None,
           within: float = WITHIN_SECONDS, label: str = "", **named: str) -> Iterator[Atomic]:
    """Does what Client.atomic() does, for the database aliases that are given by participant name.

    It is also a decorator. It must be the outermost atomic block of each alias. Functions that are registered with
    on_commit() run after the transaction has committed, when no alias is in an atomic block any more. In a TestCase,
    which commits nothing, the block is a savepoint and its operations are not sent.
    """
    aliases = {**(aliases or {}), **named}
    if label in connections.settings and label not in aliases.values():
        aliases["label"], label = label, ""  # This is the alias of a participant whose name is "label".
    wrappers = {database: connections[alias] for database, alias in aliases.items()}
    named_aliases.update(aliases)
    with ExitStack() as blocks:
        if wrappers and all(map(in_test_case, wrappers.values())):
            for alias in aliases.values():
                blocks.enter_context(transaction.atomic(using=alias))
            yield Atomic(client, id).label(label)
            check_unmarked(wrappers.values())
            return
        for wrapper in wrappers.values():
            blocks.enter_context(block_of(wrapper))
        drivers = {name: each.connection for name, each in wrappers.items()}
        with (advice_for_tests(wrappers.values()), ExitStack() as translation,
              client.atomic(drivers, id=id, within=within) as txn):
            yield txn.label(label) if label else txn
            check_unmarked(wrappers.values())
            translation.enter_context(django_errors(wrappers.values()))  # It covers only the commit.
        hooks = [hook for wrapper in wrappers.values() for hook in take_hooks(wrapper)]
    run_hooks(hooks)


@contextmanager
def snapshot(client: Client | None = None, aliases: Mapping[str, str] | None = None, /, *,
             limit: float | None = None, **named: str) -> Iterator[Snapshot]:
    """Does what Client.snapshot() does, by default for the client and the aliases of the setting ASSENT.

    In a TestCase, the block reads the test's own transactions, and the current keys.
    """
    client = client or config().client
    aliases = {**(aliases or {}), **named} or {database: alias for alias, database in config().databases.items()}
    wrappers = {database: connections[alias] for database, alias in aliases.items()}
    named_aliases.update(aliases)
    if all(map(in_test_case, wrappers.values())):
        yield Snapshot(client, 0)
        return
    with ExitStack() as blocks:
        for wrapper in wrappers.values():
            blocks.enter_context(block_of(wrapper, "snapshot"))
        drivers = {name: each.connection for name, each in wrappers.items()}
        yield blocks.enter_context(client.snapshot(drivers, limit=limit))


def check_unmarked(wrappers: Iterable[Wrapper]) -> None:
    for wrapper in wrappers:
        if wrapper.needs_rollback:
            raise marked_for_rollback(wrapper.alias)


@contextmanager
def block_of(wrapper: Wrapper, function: str = "atomic") -> Iterator[None]:
    if wrapper.in_atomic_block or not wrapper.get_autocommit():
        raise RuntimeError(f"the database {wrapper.alias!r} is already in a transaction; "
                           f"assent.django.{function}() must be the outermost atomic block")
    wrapper.close_if_health_check_failed()
    wrapper.ensure_connection()
    mark_open(wrapper, transaction.atomic(using=wrapper.alias))
    process, committed = os.getpid(), False
    try:
        yield
        committed = True
    finally:
        if os.getpid() == process:  # A child process shares its parent's connection.
            mark_closed(wrapper, committed)
