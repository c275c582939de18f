"""Checks the parts of Django that are not public, before the application has written anything."""

from functools import cache, partial
from importlib import import_module
from types import SimpleNamespace

import django
from django.core.exceptions import ImproperlyConfigured
from django.db import transaction

from . import internal
from .config import config
from .stand_in import EndStandIn
from .wrappers import Trial

WRAPPER_FIELDS = ("atomic_blocks", "closed_in_transaction", "errors_occurred", "health_check_enabled",
                  "in_atomic_block", "needs_rollback", "run_on_commit", "_set_autocommit")
BLOCK_FIELDS = ("durable", "using", "_from_testcase")


def require(holds: object, hook: str) -> None:
    if not holds:
        raise ImproperlyConfigured(f"Assent cannot hook {hook} in Django {django.get_version()}; install a version of "
                                   "Django that the assent package supports, or remove the library that replaces it")


@cache
def check_django() -> None:
    wrapper, block = Trial(), transaction.Atomic(Trial.ALIAS, True, False)
    for each, fields in (wrapper, WRAPPER_FIELDS), (block, BLOCK_FIELDS):
        for field in fields:
            require(hasattr(each, field), f"the attribute {field}")
    for step in "commit", "rollback":
        calls: list[str] = []
        wrapper.connection = SimpleNamespace(commit=list, rollback=list)
        setattr(EndStandIn(wrapper), step, partial(calls.append, step))
        getattr(wrapper, step)()
        require(calls, f"the connection's {step}()")


def check_hooks(enlisted: type) -> None:
    for alias in config().databases:
        require(isinstance(transaction.Atomic(alias, True, False), enlisted), "the class Atomic")
    for name in internal.MODULES:
        names = vars(import_module(name))
        opener = getattr(names.get("transaction"), "atomic", names.get("atomic", internal.atomic))
        require(opener is internal.atomic, f"the blocks of {name}")
