"""Threads for blocking calls from asyncio. The application may fill the loop's default pool, so nothing uses that."""

import asyncio
import os
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from typing import Callable, TypeVar

T = TypeVar("T")


class Threads:
    """A pool that starts at its first use, and again in a forked process, which has none of its parent's threads."""

    def __init__(self, count: int = 64) -> None:
        self._count = count
        self._pools: dict[int, ThreadPoolExecutor] = {}

    @property
    def pool(self) -> ThreadPoolExecutor:
        pid = os.getpid()
        return self._pools.get(pid) or self._pools.setdefault(pid, ThreadPoolExecutor(self._count, "assent"))

    async def call(self, function: Callable[[], T]) -> T:
        """Runs the function with the caller's context variables, as asyncio.to_thread() does."""
        context = copy_context()
        return await asyncio.wrap_future(self.pool.submit(lambda: context.run(function)))

    async def finish(self) -> None:
        """Waits for the calls in progress."""
        if pool := self._pools.pop(os.getpid(), None):
            waiter = ThreadPoolExecutor(1, "assent")
            finished = waiter.submit(pool.shutdown)
            waiter.shutdown(wait=False)
            await asyncio.wrap_future(finished)
