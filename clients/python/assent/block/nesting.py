"""Which block encloses the running code. Other work joins that block, or is refused."""

from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Iterator, NamedTuple

from ..drivers.lexer import enters, text_of

Enclosing = Any
"""A block, or a framework's transaction. It has _is_open(), the `_apart` of its scope, and _fail()."""


class Scope(NamedTuple):
    block: Enclosing = None  # It may have ended.
    apart: object = None  # It identifies the innermost call of outside().


scope: ContextVar[Scope] = ContextVar("assent_scope", default=Scope())  # noqa: B039
open_tests: set[object] = set()
"""The transactions of this process that a test will roll back."""


@contextmanager
def entered(new: Scope) -> Iterator[None]:
    """A fixture may leave a block in another context than it has entered it, where a token would not work."""
    previous = scope.get()
    scope.set(new)
    try:
        yield
    finally:
        scope.set(previous)


@contextmanager
def outside() -> Iterator[None]:
    """Runs code that belongs to no enclosing block. Its work commits independently, and needs its own connections."""
    with entered(Scope(apart=object())):
        yield


def enclosing() -> Enclosing:
    block = scope.get().block
    return block if block is not None and block._is_open() else None


def refuse_inside(work: str, remedy: str, own: Enclosing = None) -> None:
    """Raises RuntimeError if a block other than `own` is running, and fails that block."""
    if (block := enclosing()) is not None and block is not own:
        block._fail(error := RuntimeError(f"{work} would commit on its own inside an atomic block; {remedy}, or run it "
                                          "in `with assent.outside():` if it must stay when the block fails"))
        raise error


def refuse_write(work: str, remedy: str, connection: object, query: object) -> None:
    """Takes a query on a connection that does not belong to the running block."""
    if enclosing() is not None and enters(text_of(query, connection), connection):
        refuse_inside(work, remedy)


def check_apart(block: Enclosing) -> None:
    """Precedes a write in the block's transaction."""
    if scope.get().apart not in (None, block._apart):
        block._fail(error := RuntimeError("work in assent.outside() cannot write through a connection of the enclosing "
                                          "block, which would roll it back; use another connection, alias or session"))
        raise error


def refuse_in_test() -> None:
    if open_tests:
        raise RuntimeError("this block would really commit during a test that rolls back; let it join the test's "
                           "transaction, or use a test that commits (docs/guides/testing.md)")


def refuse_id(id: str | None) -> None:
    if id is not None:
        raise RuntimeError("a block that joins another cannot have an id; give the id to the outermost block")
