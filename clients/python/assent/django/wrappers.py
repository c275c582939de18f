"""Django's connection objects."""

import sys
from contextlib import closing, suppress
from os.path import splitext
from typing import Any

from django.db import Error
from django.db.backends.base.base import BaseDatabaseWrapper

from ..drivers.sessions import execute_and_close

Wrapper = Any
"""An element of django.db.connections."""


class Trial(BaseDatabaseWrapper):
    """A wrapper without a database, with which the package tries out Django's code."""

    ALIAS = "__assent_trial__"
    client_class = creation_class = features_class = introspection_class = ops_class = staticmethod(lambda _: None)

    def __init__(self) -> None:
        super().__init__({}, self.ALIAS)

    def _set_autocommit(self, autocommit: bool) -> None:
        pass


def in_test_case(wrapper: Wrapper) -> bool:
    """Whether the only open blocks are those that a TestCase will roll back."""
    return bool(wrapper.atomic_blocks and wrapper.atomic_blocks[-1]._from_testcase)


def in_own_block(wrapper: Wrapper) -> bool:
    return bool(wrapper.in_atomic_block and not in_test_case(wrapper))


def is_test_database(wrapper: Wrapper) -> bool:
    """Parallel tests append a number to the name."""
    if wrapper.vendor == "sqlite" and wrapper.is_in_memory_db():
        return True
    return str(wrapper.settings_dict["NAME"]).startswith(splitext(wrapper.settings_dict["TEST"]["NAME"] or "test_")[0])


def is_stand_in(wrapper: Wrapper) -> bool:
    """Whether SQLite replaces the alias's server during the tests."""
    is_testing = hasattr(sys.modules.get("django.core.mail"), "outbox")  # Every test runner sets that up.
    return bool(wrapper.vendor == "sqlite" and is_testing and is_test_database(wrapper))


def execute_apart(wrapper: Wrapper, statement: str) -> None:
    """Any thread may call it."""
    execute_and_close(wrapper.get_new_connection(wrapper.get_connection_params()), statement)


def connect(wrapper: Wrapper) -> None:
    """Does what Django does to the connection before it begins a transaction."""
    if wrapper.health_check_enabled:
        wrapper.close_if_health_check_failed()
    if wrapper.connection is None:
        wrapper.ensure_connection()


def close_if_lost(wrapper: Wrapper) -> None:
    """Django then connects again. Its is_usable() could let PyMySQL reconnect without the session's settings."""
    try:
        with wrapper.wrap_database_errors, closing(wrapper.connection.cursor()) as cursor:
            cursor.execute("SELECT 1")
    except Error:
        with suppress(Error):
            wrapper.close()
