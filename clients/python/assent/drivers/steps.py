"""Lets blocking code use the steps of a block, which are coroutines so that asyncio can use them too."""

from typing import Any, Coroutine, TypeVar

T = TypeVar("T")
Step = Coroutine[Any, Any, T]


def run(step: Step[T]) -> T:
    """With blocking connections, a step never suspends, so it needs no event loop."""
    try:
        step.send(None)
    except StopIteration as end:
        result: T = end.value
        return result
    step.close()
    raise RuntimeError("a blocking transaction cannot wait for a coroutine; use AsyncClient")
