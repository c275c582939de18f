"""Gives Django's test databases a cluster of their own.

    TEST_RUNNER = "assent.django.testing.Runner"
"""

import threading
from contextlib import closing, contextmanager
from typing import Any, Iterator
from urllib.parse import quote, urlencode

from django.conf import settings
from django.db import connections
from django.test.runner import DiscoverRunner, ParallelTestSuite

from ..testing import Sandbox, redirected
from ..transport.http import Transport
from .config import named_aliases
from .used_ids import forget_at_flush
from .wrappers import Wrapper, is_stand_in, is_test_database

__all__ = ["Runner", "sandbox"]

# The options of Django's connections that a participant needs too, and their names in its URL.
POSTGRESQL_OPTIONS = {name: name for name in ("host", "port", "service", "passfile", "options", "sslmode",
                                              "sslrootcert", "sslcert", "sslkey")}
MYSQL_OPTIONS = {"unix_socket": "socket", "read_default_file": "defaults-file", "ssl_mode": "sslMode"}


def url_of(wrapper: Wrapper) -> str:
    given = wrapper.get_connection_params()
    user, password = (quote(given.get(name) or "", safe="") for name in ("user", "password"))
    authority = f"{user}:{password}@" if password else f"{user}@" if user else ""
    if wrapper.vendor == "mysql" and "unix_socket" not in given:
        host = given.get("host", "localhost" if "port" in given else "")
        authority += (f"[{host}]" if ":" in host else host) + (f":{given['port']}" if "port" in given else "")
    names = MYSQL_OPTIONS if wrapper.vendor == "mysql" else POSTGRESQL_OPTIONS
    query = urlencode({names[each]: given[each] for each in names if given.get(each)}, safe="/", quote_via=quote)
    return f"{wrapper.vendor}://{authority}/{quote(wrapper.settings_dict['NAME'])}?{query}".rstrip("?")


class LazySandbox:
    """Starts at the first request, when a parallel worker has its databases and atomic() has named its aliases."""

    def __init__(self) -> None:
        self.running: Sandbox | None = None
        self.lock = threading.Lock()
        forget_at_flush()

    def url(self) -> str:
        aliases = getattr(settings, "ASSENT", {}).get("DATABASES", {}) | named_aliases
        # An alias that no test uses still leads to the real database.
        databases = {name: url_of(connections[alias]) for name, alias in aliases.items()
                     if is_test_database(connections[alias]) and not is_stand_in(connections[alias])}
        with self.lock:
            if self.running is None or self.running.databases != databases:
                self.close()
                self.running = Sandbox(databases)
            return self.running.url

    def close(self) -> None:
        if self.running is not None:
            self.running.close()
            self.running = None


@contextmanager
def sandbox() -> Iterator[None]:
    """Directs all clients to a cluster for the test databases. Leave the block before Django destroys them."""
    with closing(LazySandbox()) as lazy, redirected(lazy.url):
        yield


def redirect_worker(*_: object) -> None:
    """Prepares a worker that is not a fork of the runner."""
    Transport.redirect = LazySandbox().url


class ParallelSuite(ParallelTestSuite):
    process_setup = redirect_worker


class Runner(DiscoverRunner):
    """If you have a runner of your own, add this class to its bases."""

    parallel_test_suite = ParallelSuite

    def run_suite(self, suite: Any, **options: Any) -> Any:
        with sandbox():
            return super().run_suite(suite, **options)
