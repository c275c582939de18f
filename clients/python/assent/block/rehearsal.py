"""A block of a test that commits nothing through Assent. Only its id is kept, until the test ends."""

from typing import Self, Sequence

from .atomic import Atomic
from .core import already_committed


class Rehearsal(Atomic):
    _has_ended = False

    def _begin(self, used_ids: Sequence[set[str]]) -> Self:
        """`used_ids` has a set for each enclosing scope of the test. This block's id goes into the last one."""
        self._used_ids = used_ids
        self._check_commit()
        return self

    def _is_running(self) -> bool:
        return not self._has_ended

    def _look_up(self, id: str, within: float) -> str:
        if any(id in each for each in self._used_ids):
            raise already_committed(id)
        return id

    def _check_commit(self) -> None:
        """Raises the error with which a commit would now fail."""
        self._check_inner_blocks()
        if self._id != self._unsent_id:
            self._check_id(self._within)

    def _note_commit(self) -> None:
        self._used_ids[-1].add(self._id)
        self._has_ended = True
        if self._attempt:
            self._attempt.has_committed = True
