"""The entry of INSTALLED_APPS."""

from typing import Any

from django.apps import AppConfig
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.signals import connection_created

from ..drivers.guard import screen_cursors
from . import internal, nesting
from .checks import check_django, check_hooks
from .config import config
from .snapshots import watch_reads
from .wrappers import Wrapper

django_connect = BaseDatabaseWrapper.connect


class AssentConfig(AppConfig):
    name = "assent.django"
    label = "assent"

    def __init__(self, *arguments: Any) -> None:
        """Models are imported before ready() is called, and their decorators must already be checked."""
        super().__init__(*arguments)
        config()
        check_django()
        nesting.install()
        internal.mark_modules()
        BaseDatabaseWrapper.connect = connect
        connection_created.connect(note_connection)
        connection_created.connect(watch_reads)

    def ready(self) -> None:
        check_hooks(nesting.Enlisted)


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


def note_connection(connection: Wrapper, **_: object) -> None:
    internal.mark_tests()
    if connection.vendor == "postgresql" and connection.alias in config().databases:
        screen_cursors(connection.connection)
