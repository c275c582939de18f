"""Diverts the calls with which Django begins and ends a transaction in the driver."""

from typing import Any, Callable

from .wrappers import Wrapper

Step = Callable[[], object]


class StandIn:
    """Takes the place of a wrapper's driver until Django makes the diverted call. Other members are the driver's."""

    __slots__ = ("_driver", "_wrapper", "commit", "rollback")
    commit: Step
    rollback: Step

    def __init__(self, wrapper: Wrapper) -> None:
        self._wrapper, self._driver = wrapper, wrapper.connection
        if self._driver is not None:
            wrapper.connection = self

    def __getattr__(self, name: str) -> Any:
        return getattr(self._driver, name)

    def withdraw(self, *_: object) -> bool:
        """Returns whether it was still in place."""
        if is_in_place := self._wrapper.connection is self:
            self._wrapper.connection = self._driver
        return is_in_place


class EndStandIn(StandIn):
    """Its user sets `commit` or `rollback` to a function that begins by withdrawing it."""

    __slots__ = ()

    @property
    def autocommit(self) -> Any:
        return self._driver.autocommit

    @autocommit.setter
    def autocommit(self, value: bool) -> None:
        self._driver.autocommit = value


class ModeStandIn(StandIn):
    """Ignores one change of the autocommit mode, which is an attribute in psycopg and a method in the other drivers."""

    __slots__ = ()

    @property
    def autocommit(self) -> Any:
        return self.withdraw if callable(mode := self._driver.autocommit) else mode

    @autocommit.setter
    def autocommit(self, _: bool) -> None:
        self.withdraw()
