"""Commits the sessions of SQLAlchemy 2 through Assent, after assent.sqlalchemy.enlist(db, ledger=engine, ...)."""

from .sessions import atomic, enlist, snapshot, transaction
from .testing import rolled_back

__all__ = ["atomic", "enlist", "rolled_back", "snapshot", "transaction"]
