"""Records the beginning and the commit of an outermost block directly, if no library could notice the difference.

Django's own code for these steps takes a tenth of a short transaction's time. The shortcut applies only while all of
that code is Django's own, and only after a trial has shown that both leave a wrapper in the same state.
"""

from functools import cache, lru_cache
from types import FunctionType, SimpleNamespace
from typing import Any

from django.db import connections
from django.db.transaction import Atomic

from .wrappers import Trial, Wrapper

ENTER, EXIT = Atomic.__enter__, Atomic.__exit__  # Libraries that patch them later must not see the trial.
SKIPPED = frozenset(("commit", "_commit", "set_autocommit", "_set_autocommit"))


def applies(wrapper: Wrapper, method: object) -> bool:
    """`method` is the block's __enter__() or __exit__()."""
    kind = type(wrapper)
    return (are_own(method, kind.commit, kind._commit, kind.set_autocommit, kind._set_autocommit)
            and vars(wrapper).keys().isdisjoint(SKIPPED) and not wrapper.queries_logged)


@lru_cache(maxsize=64)
def are_own(*methods: Any) -> bool:
    return all(map(is_own, methods)) and is_faithful()


def is_own(method: Any) -> bool:
    """A library's wrapper may have the name and the module of the function that it wraps, but not its globals."""
    return (type(method) is FunctionType and method.__globals__["__name__"].startswith("django.")
            and (not hasattr(method, "__wrapped__") or is_own(method.__wrapped__)))


def mark_open(wrapper: Wrapper, block: object) -> None:
    wrapper.commit_on_exit = wrapper.in_atomic_block = True
    wrapper.autocommit = wrapper.needs_rollback = False
    wrapper.atomic_blocks.append(block)


def mark_committed(wrapper: Wrapper) -> None:
    wrapper.atomic_blocks.pop()
    wrapper.in_atomic_block = wrapper.errors_occurred = False
    wrapper.autocommit = True


def state_of(wrapper: Wrapper) -> dict[str, object]:
    return {name: list(value) if isinstance(value, list) else value for name, value in vars(wrapper).items()
            if isinstance(value, (bool, int, str, list, type(None)))}


@cache
def is_faithful() -> bool:
    if not is_own(ENTER) or not is_own(EXIT):
        return False
    block, real, short = Atomic(Trial.ALIAS, True, False), Trial(), Trial()
    for wrapper in real, short:
        wrapper.connection, wrapper.autocommit = SimpleNamespace(commit=list), True
        wrapper.needs_rollback = wrapper.errors_occurred = True
    connections[Trial.ALIAS] = real
    try:
        ENTER(block)
        mark_open(short, block)
        is_same = state_of(real) == state_of(short)
        EXIT(block, None, None, None)
        mark_committed(short)
        return is_same and state_of(real) == state_of(short)
    except Exception:
        return False
    finally:
        del connections[Trial.ALIAS]
