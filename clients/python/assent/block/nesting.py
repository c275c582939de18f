"""Which block encloses the running code, and whether another block joins it."""

import sys
import traceback
import warnings
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, Iterator, NamedTuple

from .watchdog import Watch, running

if TYPE_CHECKING:
    from .core import Block

INNER_COMMIT = ("a block commits on its own inside another block, so its work stays even if the outer block fails. Let "
                "it join the outer block, or run it in `with assent.outside():` if that is intended")
LIBRARIES = "assent", "contextlib", "django", "sqlalchemy"  # The warning names the first caller outside them.


class Scope(NamedTuple):
    block: Block | None = None  # The innermost block of atomic(). It may have ended.
    session: Any = None  # A weak reference to the innermost two-phase transaction of SQLAlchemy.
    is_outside: bool = False


scope: ContextVar[Scope | None] = ContextVar("assent_scope", default=None)


def current_scope() -> Scope:
    return scope.get() or Scope()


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
    """Runs code that belongs to no enclosing block. Its blocks commit independently, and need their own connections."""
    watches = running.get()
    running.set(())
    try:
        with entered(Scope(is_outside=True)):
            yield
    finally:
        running.set(watches)


def is_inside_block(own: Watch | None = None) -> bool:
    """Whether a block is running, apart from the one with this watch. A block of Django's own may have no watch."""
    if any(watch is not own and watch.is_running() for watch in running.get()):
        return True
    django = sys.modules.get("assent.django.nesting")
    group = django.current_group() if django and not current_scope().is_outside else None
    return group is not None and not group.is_rehearsal and (own is None or group.watch is not own)


def warn_if_inside(own: Watch) -> None:
    """Call it before the commit, because a filter can turn the warning into an error."""
    if is_inside_block(own):
        frames = traceback.walk_stack(sys._getframe())
        modules = (frame.f_globals.get("__name__", "").partition(".")[0] for frame, _ in frames)
        level = next((n for n, module in enumerate(modules, 1) if module not in LIBRARIES), 1)
        warnings.warn(INNER_COMMIT, RuntimeWarning, stacklevel=level)


def block_to_join(connections: list[object], id: str | None, join: bool) -> Block | None:
    """Returns the enclosing block if the new one has asked to join it, or shares a connection with it."""
    outer = current_scope().block
    if outer is None or not outer._is_open:
        if join and is_inside_block():
            raise RuntimeError("the enclosing transaction belongs to a framework, so only its blocks can join it")
        return None
    if not join and not any(open.given is each for open in outer._branches for each in connections):
        return None
    refuse_id(id)
    return outer


def refuse_id(id: str | None) -> None:
    if id is not None:
        raise RuntimeError("a block that joins another cannot have an id; give the id to the outermost block")
