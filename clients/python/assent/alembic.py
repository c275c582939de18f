"""Keeps Alembic's autogenerate from dropping a participant's journal. Alembic 1.18 and later load it as a plugin."""

from typing import Any

__all__ = ["include_name"]

JOURNAL = "assent_journal"


def include_name(name: str | None, type_: str, parent_names: object) -> bool:
    """With an earlier Alembic, pass this function to context.configure()."""
    return (type_, name) != ("table", JOURNAL)


def hide_journal(context: Any, upgrade: object) -> None:
    others = context.run_name_filters
    context.run_name_filters = lambda *name: include_name(*name) and others(*name)


def setup(plugin: Any) -> None:
    from alembic.util import DispatchPriority

    plugin.add_autogenerate_comparator(hide_journal, "autogenerate", priority=DispatchPriority.FIRST)
