"""Commits several Django databases through Assent.

With these settings, each of Django's own atomic blocks covers all mapped aliases:

    INSTALLED_APPS += ["assent.django"]
    ASSENT = {"URL": "http://127.0.0.1:7080", "DATABASES": {"ledger": "default", "shop": "shop"}}

atomic() is a block that needs no settings.
"""

from .block import atomic
from .config import client
from .nesting import atomic_all, current
from .snapshots import snapshot

__all__ = ["atomic", "atomic_all", "client", "current", "snapshot"]
