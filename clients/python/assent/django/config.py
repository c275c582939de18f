"""The setting ASSENT."""

import os
from functools import cache
from typing import NamedTuple

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured

from ..block.core import WITHIN_SECONDS
from ..client import Client

CLIENT_KEYS = ("TOKEN", "TIMEOUT", "TLS", "ID_PREFIX", "ONE_PHASE", "COMBINE", "TIME_LIMIT")
KEYS = ("URL", "DATABASES", "WITHIN", *CLIENT_KEYS)

named_aliases: dict[str, str] = {}
"""The alias of each participant that atomic() has been given. A sandbox needs them."""


class Config(NamedTuple):
    client: Client
    databases: dict[str, str]  # The participant of each alias.
    within: float


@cache
def config() -> Config:
    given = getattr(settings, "ASSENT", {})
    if unknown := set(given) - set(KEYS):
        raise ImproperlyConfigured(f"ASSENT has the unknown key {min(unknown)!r}; its keys are {', '.join(KEYS)}")
    aliases = given.get("DATABASES")
    if not isinstance(aliases, dict) or len(set(aliases.values()) & set(settings.DATABASES)) != len(aliases):
        raise ImproperlyConfigured('ASSENT["DATABASES"] must map each participant to a different alias of DATABASES, '
                                   'as in {"ledger": "default"}')
    url = given.get("URL") or os.environ.get("ASSENT_URL") or "http://127.0.0.1:7080"
    return Config(Client(url, **{key.lower(): given[key] for key in CLIENT_KEYS if key in given}),
                  {alias: database for database, alias in aliases.items()}, given.get("WITHIN", WITHIN_SECONDS))


def client() -> Client:
    """Returns the client that the setting ASSENT describes."""
    return config().client
