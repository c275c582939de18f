"""A model of the table `item`, and hooks of the kinds that Django's add-ons install."""

from collections import defaultdict
from contextlib import ExitStack, contextmanager
from unittest import mock

import bank
from django.db import connections, models
from django.db.transaction import Atomic

CALLS = ("set_autocommit", "commit", "rollback", "savepoint", "savepoint_commit", "savepoint_rollback")


class Item(models.Model):
    id = models.CharField(max_length=80, primary_key=True)

    class Meta:
        app_label, db_table = "bank", "item"


def sql(alias, statement):
    return bank.execute(connections[alias], statement)


@contextmanager
def around(owner, name, hook):
    """Replaces a method. The hook gets a function that calls the original, and the method's arguments."""
    original = getattr(owner, name)
    with mock.patch.object(owner, name, lambda *all, **named: hook(lambda: original(*all, **named), *all)):
        yield


@contextmanager
def logged_calls(alias, log):
    """Logs what an audit tool sees of the alias, in its backend and in its blocks."""
    def hook(name):
        def call(original, *_):
            log.append(f"{name} begins")
            result = original()
            log.append(f"{name} returns")
            return result
        return call

    with ExitStack() as hooks:
        for owner, names in (type(connections[alias]), CALLS), (Atomic, ("__enter__", "__exit__")):
            for name in names:
                hooks.enter_context(around(owner, name, hook(name)))
        yield


class Cache(ExitStack):
    """Holds values back until their block has ended, and judges the outcome by the arguments of __exit__()."""

    def __init__(self):
        super().__init__()
        self.published, self.levels = [], defaultdict(list)
        self.enter_context(around(Atomic, "__enter__", self.enter))
        self.enter_context(around(Atomic, "__exit__", self.exit))

    def put(self, alias, *values):
        (self.levels[alias] or [self.published])[-1].extend(values)

    def enter(self, original, block):
        self.levels[block.using].append([])
        original()

    def exit(self, original, block, kind, *_):
        is_kept = kind is None and not connections[block.using].needs_rollback
        values = self.levels[block.using].pop()
        if is_kept:
            self.put(block.using, *values)
        original()
