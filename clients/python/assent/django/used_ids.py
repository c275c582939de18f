"""Gives the ids of a test the lifetime of its rows."""

from functools import cache, wraps
from importlib import import_module
from typing import Any

from django.db import connections

from ..testing import forget_ids

until_flush: set[str] = set()
"""The ids that have committed in SQLite, where Assent takes no part."""


def used_ids() -> list[set[str]]:
    """Returns a set for each block that a TestCase has opened, the innermost last. They end with these blocks."""
    forget_at_flush()
    scopes = [[vars(block).setdefault("assent_ids", set()) for block in wrapper.atomic_blocks if block._from_testcase]
              for wrapper in connections.all(initialized_only=True)]
    return [until_flush, *(each for of_alias in sorted(scopes, key=len) for each in of_alias)]


@cache
def forget_at_flush() -> None:
    """Both Django's runner and pytest-django empty the tables with this method."""
    case = import_module("django.test").TransactionTestCase
    flush = case._fixture_teardown

    @wraps(flush)
    def flush_and_forget(test: Any) -> None:
        flush(test)
        until_flush.clear()
        forget_ids()

    case._fixture_teardown = flush_and_forget
