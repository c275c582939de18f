"""Runs the steps of a block at the same time: in threads for blocking drivers, and in tasks with asyncio."""

import asyncio
import threading
from concurrent import futures
from contextvars import copy_context
from typing import Any, Collection

from ..drivers.steps import Step, run

Task = Any
"""A future of concurrent.futures or of asyncio. Its result is the step's error, or None."""

running: set[Task] = set()
"""The event loop keeps only weak references to its tasks."""


async def error_of(step: Step[None]) -> BaseException | None:
    try:
        await step
    except BaseException as error:
        return error
    return None


class Background:
    """Each step gets a thread of its own. In a pool, it could wait behind steps that wait for its locks."""

    def new_task(self) -> Task:
        """The caller stores the task before it starts, because a signal can interrupt start() at any point."""
        return futures.Future()

    def start(self, task: Task, step: Step[None]) -> None:
        once = threading.Lock()

        def work() -> None:
            if once.acquire(blocking=False):
                task.set_result(run(error_of(step)))

        try:
            threading.Thread(target=copy_context().run, args=[work], name="assent", daemon=True).start()
        except RuntimeError:  # The process is exiting, or has reached its limit of threads.
            work()
        except BaseException as error:
            if once.acquire(blocking=False):
                step.close()
                task.set_result(error)
            raise

    async def wait(self, tasks: Collection[Task], seconds: float | None = None) -> bool:
        """Returns whether one of the tasks has ended in time."""
        return bool(futures.wait(tasks, seconds, futures.FIRST_COMPLETED).done)


class AsyncBackground(Background):
    def new_task(self) -> Task:
        return asyncio.get_running_loop().create_future()

    def start(self, task: Task, step: Step[None]) -> None:
        def finish(worker: Task) -> None:
            running.discard(worker)
            task.set_result(asyncio.CancelledError() if worker.cancelled() else worker.result())

        running.add(worker := asyncio.ensure_future(error_of(step)))
        worker.add_done_callback(finish)

    async def wait(self, tasks: Collection[Task], seconds: float | None = None) -> bool:
        return bool((await asyncio.wait(tasks, timeout=seconds, return_when=asyncio.FIRST_COMPLETED))[0])
