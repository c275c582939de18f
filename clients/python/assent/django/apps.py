"""The entry of INSTALLED_APPS."""

from functools import partial
from typing import Any
from weakref import ref

from django.apps import AppConfig
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.signals import connection_created

from ..drivers.branch import driver_connection
from ..drivers.screens import screen_drivers, sentries
from ..block.nesting import enclosing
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
    """The statements that set a connection up make no alias join."""
    screen_drivers()
    with nesting.managing(enclosing()):
        django_connect(wrapper)


def note_connection(connection: Wrapper, **_: object) -> None:
    internal.mark_tests()
    if connection.alias in config().databases and connection.vendor in ("postgresql", "mysql"):
        sentries[driver_connection(connection.connection)] = partial(nesting.meet, ref(connection))
