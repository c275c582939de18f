"""A block of a test that commits nothing through Assent. Only its id is kept, until the test ends."""

from typing import Self, Sequence

from .atomic import Atomic
from .core import already_committed


class Rehearsal(Atomic):
    def _begin(self, used_ids: Sequence[set[str]]) -> Self:
        """`used_ids` has a set for each enclosing scope of the test. This block's id goes into the last one."""
        self._used_ids = used_ids
        self._check_commit()
        return self

    def _look_up(self, within: float) -> str:
        if any(self._id in each for each in self._used_ids):
            raise already_committed(self._id)
        return self._id

    def _check_commit(self) -> None:
        """Raises the error with which a commit would now fail."""
        self._check_inner_blocks()
        if self._id != self._unsent_id:
            self._check_id(self._within)

    def _note_commit(self) -> None:
        self._used_ids[-1].add(self._id)
        self._move("ending")
        self._move("committed")
        if self._attempt:
            self._attempt.has_committed = True
