"""The ways in which a call fails."""

from typing import Any, Mapping

from .rules import ATTEMPT_SUFFIX


class Error(Exception):
    """`reason` is a name for programs, such as CHECK_FAILED. The others are None where there are none."""

    def __init__(self, failure: Mapping[str, Any]) -> None:
        super().__init__(failure)
        self.reason: str = failure["reason"]
        self.message: str = failure["message"]
        self.id: str | None = failure.get("id")
        self.txid: str | None = failure.get("txid")
        self.sqlstate: str | None = failure.get("sqlstate")
        self.retry_after: int | None = failure.get("retry_after")  # In seconds, after a refusal under overload.
        self._repeated = bool(failure.get("repeated"))  # An earlier copy of the request may have reached a gateway.

    def __str__(self) -> str:
        return f"{self.reason}: {self.message}" + (f" (id {ATTEMPT_SUFFIX.sub('', str(self.id))})" if self.id else "")


class Aborted(Error):
    """The transaction did not commit, and never will under this id."""


class Refused(Error):
    """The call did nothing. It must be changed, unless `retry_after` says when you can repeat it."""


class Unknown(Error):
    """No answer in time. A transaction may have committed: commit it again under `id`, or cancel that."""


class Mixed(Error):
    """Only some parts of the transaction may have committed. Do not repeat it: the tables may need repair."""
