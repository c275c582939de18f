"""A client of assent-gateway: atomic transactions across datacenters.

    db = assent.Client("http://localhost:7080")
    db.txn().add("dc1/alice", -30, min=0).add("dc2/bob", 30).commit(id="order-17")
"""

import sys

if sys.version_info < (3, 15):
    raise ImportError("assent needs Python 3.15 or later; install it, and create your virtual environment with it")

from .aio import AsyncAtomic, AsyncClient, AsyncTransaction
from .block.aio_snapshot import AsyncSnapshot
from .block.atomic import Atomic
from .block.base import Level
from .client import Client
from .errors import Aborted, Error, Mixed, Refused, Unknown
from .block.nesting import outside
from .block.snapshot import Snapshot
from .block.transaction import Transaction
from .values import Branch, Change, Commit, Data, Entry, Event, Lost, Range, Reply, Result, Rows, SqlValue, Update

__all__ = [
    "Aborted", "AsyncAtomic", "AsyncClient", "AsyncSnapshot", "AsyncTransaction", "Atomic", "Branch", "Change",
    "Client", "Commit", "Data", "Entry", "Error", "Event", "Level", "Lost", "Mixed", "Range", "Refused", "Reply",
    "Result", "Rows", "Snapshot", "SqlValue", "Transaction", "Unknown", "Update", "outside",
]
