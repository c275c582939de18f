"""Snapshots that Django's ORM reads."""

from contextlib import ExitStack, closing, contextmanager
from importlib import import_module
from typing import Any, Callable, Iterable, Iterator, Mapping

from django.apps import apps
from django.conf import settings
from django.db import connections
from django.db.backends.signals import connection_created

from ..client import Client
from ..block.points import is_read, open_points, outside_snapshot, scopes, server_checks
from ..block.snapshot import Snapshot
from .block import Blocks
from .config import config, named_aliases
from .wrappers import Wrapper, in_test_case

ADDRESS_OPTIONS = ("service", "read_default_file", "unix_socket")
DATABASE_NAME = {"postgresql": "pg_catalog.current_database()", "mysql": "DATABASE()"}
IS_REPLICA = {"postgresql": "pg_catalog.pg_is_in_recovery()",  # From MariaDB 12 on, these settings are words.
              "mysql": "CONCAT(@@read_only) NOT IN ('0', 'OFF') OR CONCAT(@@innodb_read_only) NOT IN ('0', 'OFF')"}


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
    connection_created.connect(watch_reads)
    for wrapper in connections.all(initialized_only=True):
        watch_reads(wrapper)
    # Django's blocks roll back, so that no cache keeps the old rows.
    with Blocks(wrappers, "snapshot", readers := ExitStack()) as blocks:
        point = blocks.begin(client.snapshot(blocks.drivers, limit=limit))
        blocks.enter(wrappers.values())
        bypass_query_caches(aliases.values(), readers)
        yield point
        readers.close()


def bypass_query_caches(aliases: Iterable[str], until: ExitStack) -> None:
    """These libraries answer the ORM's queries without the database, and Django has no hook that would show it."""
    if not apps.apps_ready:
        return
    if apps.is_installed("cachalot"):
        disabled = import_module("cachalot.api").cachalot_disabled()
        disabled.__enter__()
        until.callback(disabled.__exit__, None, None, None)  # It would stay disabled if it saw an exception.
    if apps.is_installed("cacheops"):
        for alias in aliases:
            import_module("cacheops.transaction").transaction_states[alias].mark_dirty()


def watch_reads(connection: Wrapper, **_: object) -> None:
    if check_read not in connection.execute_wrappers:
        connection.execute_wrappers.insert(0, check_read)  # An open execute_wrapper() removes the last element.


def check_read(execute: Callable[..., Any], statement: Any, parameters: Any, many: bool, context: Any) -> Any:
    if scopes.get() and (points := open_points()) and is_read(statement):
        wrapper = context["connection"]
        is_at_point = any(wrapper.connection in readers for readers in points.values())
        for database in [] if is_at_point else points:
            if leads_to(wrapper, database):
                raise outside_snapshot(database, f"the alias {wrapper.alias!r}",
                                       "read through an alias of assent.django.snapshot(), in the same thread")
    return execute(statement, parameters, many, context)


def leads_to(wrapper: Wrapper, database: str) -> bool:
    """Whether an alias leads to a participant's database, or to a replica of it."""
    aliases = getattr(settings, "ASSENT", {}).get("DATABASES", {})
    return any(wrapper.alias == alias or is_copy(wrapper, connections[alias], server_checks[database])
               for alias in {aliases.get(database), named_aliases.get(database)} - {None})


def ask(wrapper: Wrapper, columns: str) -> Any:
    wrapper.ensure_connection()
    with wrapper.wrap_database_errors, closing(wrapper.connection.cursor()) as cursor:
        cursor.execute(f"SELECT {columns}")
        return cursor.fetchone()


def name_of(wrapper: Wrapper) -> object:
    return wrapper.settings_dict["NAME"] or ask(wrapper, DATABASE_NAME[wrapper.vendor])[0]


def address_of(wrapper: Wrapper) -> list[object]:
    given = wrapper.settings_dict
    return [given["HOST"], str(given["PORT"]), *map(given["OPTIONS"].get, ADDRESS_OPTIONS)]


def is_copy(wrapper: Wrapper, original: Wrapper, check: str) -> bool:
    """A server can have several addresses. In PostgreSQL, the check also finds a database that a pooler has renamed."""
    if wrapper.settings_dict["TEST"]["MIRROR"] == original.alias:
        return True
    if wrapper.vendor != original.vendor:
        return False
    if name_of(wrapper) != name_of(original):
        return wrapper.vendor == "postgresql" and any(ask(wrapper, f"EXISTS ({check})"))
    return (address_of(wrapper) == address_of(original)
            or any(ask(wrapper, f"EXISTS ({check}), {IS_REPLICA[wrapper.vendor]}")))
