"""Marks the blocks that Django opens for one call of the ORM, for schema changes and for tests.

Such a block joins a running group, but begins none. Otherwise MariaDB and MySQL would refuse migrations.
"""

import sys
from importlib import import_module
from types import ModuleType
from typing import Any

from django.db import transaction

MODULES = ("django.core.cache.backends.db", "django.core.management.commands.createcachetable",
           "django.core.management.commands.loaddata", "django.db.backends.base.creation",
           "django.db.backends.base.operations", "django.db.backends.base.schema", "django.db.migrations.migration",
           "django.db.models.base", "django.db.models.deletion", "django.db.models.fields.related_descriptors",
           "django.db.models.query", "django.db.models.query_utils")
TEST_MODULE = "django.test.testcases"  # Some applications take its presence for a sign that they are being tested.


def atomic(*arguments: Any, **named: Any) -> Any:
    block = transaction.atomic(*arguments, **named)
    block.assent_internal = True
    return block


def is_internal(block: Any) -> bool:
    return bool(getattr(block, "assent_internal", False) or block._from_testcase)


class Transaction:
    """Stands for django.db.transaction in Django's own modules."""

    atomic = staticmethod(atomic)

    def __getattr__(self, name: str) -> Any:
        return getattr(transaction, name)


def mark(module: ModuleType) -> None:
    names = vars(module)
    if names.get("transaction") is transaction:
        names["transaction"] = Transaction()
    if callable(names.get("atomic")):
        names["atomic"] = atomic


def mark_modules() -> None:
    for name in MODULES:
        mark(import_module(name))
    mark_tests()


def mark_tests() -> None:
    if TEST_MODULE in sys.modules:
        mark(sys.modules[TEST_MODULE])
