"""The begins or the prepares that a block sends to distant databases at the same time."""

from ..drivers import marks
from .background import Background, Task
from ..drivers.steps import Step
from ..drivers.branch import OpenBranch
from ..errors import Aborted

PARTICIPANT_WAIT_SECONDS = 1  # A participant waits this long for a prepare that it cannot see.


class Requests:
    def __init__(self, background: Background) -> None:
        self.background = background
        self.tasks: dict[OpenBranch, Task] = {}
        self.overdue: set[OpenBranch] = set()  # These have lost their connections in finish().

    def start(self, open: OpenBranch, step: Step[None]) -> None:
        open.note_socket()
        self.tasks[open] = self.background.new_task()
        self.background.start(self.tasks[open], step)

    def running(self) -> list[Task]:
        return [task for task in self.tasks.values() if not task.done()]

    def failed(self) -> list[OpenBranch]:
        """Returns the branches whose requests have ended with an error, beginning with the rejected ones."""
        return sorted((open for open, task in self.tasks.items() if task.done() and task.result() is not None),
                      key=lambda open: not open.rejected)

    def is_rejected(self) -> bool:
        """Whether a branch will never be prepared, so that the transaction cannot commit."""
        return any(open.rejected for open in self.failed())

    def raise_error(self) -> None:
        """The framework translates the error in the application's own thread."""
        for open in self.failed():
            try:
                with open.errors():
                    raise self.tasks[open].result()
            except Exception as error:
                if open not in self.overdue:
                    raise
                raise Aborted({"reason": "SQL_FAILED", "repeatable": True, "message": f"{open.database}: the prepare "
                               "has outlasted the commit request and the branch timeout, so its connection was closed; "
                               "run the block again on a new connection, or raise `within`"}) from error

    async def wait_for(self, task: Task) -> None:
        """Waits until the task has ended, or a prepare is rejected."""
        while (running := self.running()) and not task.done() and not self.is_rejected():
            await self.background.wait([task, *running])
        if not self.is_rejected():
            await self.background.wait([task])

    async def finish(self, is_urgent: bool = False) -> None:
        """Takes the connections back. A request that outlasts its branch's timeout loses its connection."""
        for open, task in self.tasks.items():
            seconds = open.within if not is_urgent else PARTICIPANT_WAIT_SECONDS
            try:
                if not task.done():
                    await self.background.wait([task], seconds)
            finally:
                if not task.done():
                    self.overdue.add(open)
                    marks.disconnect(open.identity)
                    await self.background.wait([task], seconds)

    def was_late(self) -> bool:
        """Whether a slow prepare may have caused the abort."""
        return any(open.prepare_seconds > PARTICIPANT_WAIT_SECONDS for open in self.tasks)
