"""Django's record of an outermost atomic block, for a transaction that this package begins or ends itself."""

from __future__ import annotations

from typing import Any

from django.db import Error

Wrapper = Any
"""An element of django.db.connections."""
Hook = tuple[Wrapper, Any, bool]


def in_test_case(wrapper: Wrapper) -> bool:
    """Whether the only open blocks are those that a TestCase will roll back."""
    return bool(wrapper.atomic_blocks and wrapper.atomic_blocks[-1]._from_testcase)


def mark_open(wrapper: Wrapper, block: object) -> None:
    """Does what entering the block does, but leaves the driver in autocommit mode, which saves round trips."""
    wrapper.commit_on_exit = wrapper.in_atomic_block = True
    wrapper.autocommit = wrapper.needs_rollback = False
    wrapper.atomic_blocks.append(block)


def take_hooks(wrapper: Wrapper) -> list[Hook]:
    hooks, wrapper.run_on_commit = wrapper.run_on_commit, []
    return [(wrapper, function, robust) for _, function, robust in hooks]


def run_hooks(hooks: list[Hook]) -> None:
    for wrapper, function, robust in hooks:
        wrapper.run_on_commit.append((set(), function, robust))
        wrapper.run_and_clear_commit_hooks()


def mark_closed(wrapper: Wrapper, committed: bool) -> None:
    """Leaves the block after its transaction has ended. It raises no error, which would hide the outcome."""
    wrapper.atomic_blocks, wrapper.savepoint_ids, wrapper.run_on_commit = [], [], []
    wrapper.in_atomic_block = wrapper.needs_rollback = False
    wrapper.autocommit = True
    if wrapper.closed_in_transaction:
        wrapper.connection = None
        return
    try:
        if not committed:
            with wrapper.wrap_database_errors:
                wrapper.connection.rollback()  # This fails if the connection is lost, or is still inside a branch.
        if wrapper.vendor == "postgresql":
            wrapper._set_autocommit(True)
    except Error:
        try:
            wrapper.close()
        except Error:
            wrapper.connection = None


def is_test_database(wrapper: Wrapper) -> bool:
    """Parallel tests append a number to the name."""
    return str(wrapper.settings_dict["NAME"]).startswith(wrapper.settings_dict["TEST"]["NAME"] or "test_")
