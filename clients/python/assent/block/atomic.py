"""Atomic blocks for blocking code, as context managers and as decorators."""

import inspect
from contextlib import contextmanager
from functools import wraps
from typing import Any, Callable, Iterator, Mapping, ParamSpec, TypeVar, cast

from .core import Block, block_to_join
from ..drivers.steps import run
from ..drivers.branch import Connection
from .transaction import Transaction
from .base import BaseClient

DEFERRED_BODY = ("atomic() cannot decorate an async function or a generator, whose body would run after the commit; "
                 "move the work into an ordinary function")
P = ParamSpec("P")
T = TypeVar("T")


class Atomic(Block, Transaction):
    """The transaction that Client.atomic() gives to its block."""


def with_named(connections: Mapping[str, Connection] | None, named: Mapping[str, Connection],
               join: object) -> tuple[dict[str, Connection], bool]:
    """Returns the connections and the option. A value that is no bool belongs to a participant with the name "join"."""
    return {**(connections or {}), **named, **({} if isinstance(join, bool) else {"join": join})}, join is True


def refuse_deferred_body(function: Callable[..., object]) -> None:
    if (inspect.iscoroutinefunction(function) or inspect.isasyncgenfunction(function)
            or inspect.isgeneratorfunction(function)):
        raise TypeError(DEFERRED_BODY)


def completed(function: Callable[..., object], result: T) -> T:
    """Checks the result of a decorated function, whose kind another decorator may have hidden."""
    if (inspect.iscoroutine(result) or inspect.isasyncgen(result)
            or inspect.isgenerator(result) and inspect.isgeneratorfunction(inspect.unwrap(function))):
        raise TypeError(DEFERRED_BODY)
    return result


class BlockManager:
    """A context manager that also decorates functions, unless their bodies would run after the commit."""

    def __init__(self, steps: Callable[[], Iterator[Atomic]]) -> None:
        self._new = contextmanager(steps)
        self._own = self._new()

    def __enter__(self) -> Atomic:
        return self._own.__enter__()

    def __exit__(self, *error: Any) -> None:
        self._own.__exit__(*error)

    def __call__(self, function: Callable[P, T]) -> Callable[P, T]:
        refuse_deferred_body(function)

        @wraps(function)
        def call(*arguments: P.args, **named: P.kwargs) -> T:
            with self._new():
                return completed(function, function(*arguments, **named))
        return call


def block_manager(steps: Callable[P, Iterator[Atomic]]) -> Callable[P, BlockManager]:
    """Replaces contextlib.contextmanager for atomic blocks."""
    @wraps(steps)
    def create(*arguments: P.args, **named: P.kwargs) -> BlockManager:
        return BlockManager(lambda: steps(*arguments, **named))
    return create


@block_manager
def run_atomically(client: BaseClient, connections: Mapping[str, Connection], id: str | None,
                   within: float, time_limit: float | None, join: bool) -> Iterator[Atomic]:
    """Implements Client.atomic()."""
    if (outer := block_to_join(list(connections.values()), id, join)) is not None:
        with outer._joined():
            run(outer._add_joining(connections))
            yield cast(Atomic, outer)
        return
    txn = Atomic(client, id, client._new_watch(time_limit))
    try:
        run(txn._begin_all(connections, within))
        with txn._running():
            yield txn
        run(txn._prepare_all())
        run(txn._decide())
    except BaseException as error:
        run(txn._roll_back())
        txn._watch.explain(error)
        raise
