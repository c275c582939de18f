"""Lets your own HTTP service take part in Assent's transactions.

    service = Service(connect, secrets=read_secrets(path), prepare=reserve, commit=sell, abort=release)
    service.create_table()
    application = WsgiApp(service)
"""

from .adapters import AsgiApp, WsgiApp
from .calls import Call, Refusal, Response
from .core import Service
from .signature import read_secrets

__all__ = ["AsgiApp", "Call", "Refusal", "Response", "Service", "WsgiApp", "read_secrets"]
