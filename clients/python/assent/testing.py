"""A temporary cluster for an application's tests.

    with assent.testing.sandbox(ledger="postgresql://app@localhost/test_bank"):
        ...
"""

import os
import subprocess
import tempfile
from contextlib import ExitStack, closing, contextmanager
from typing import Callable, Iterator, Mapping

from .transport.http import Transport

__all__ = ["forget_ids", "sandbox"]


class Sandbox:
    """A process of `assent sandbox`. It also ends when this process does, because its input is closed then."""

    def __init__(self, databases: Mapping[str, str]) -> None:
        self.databases, self.owner = databases, os.getpid()
        program = os.environ.get("ASSENT_PROGRAM", "assent")
        command = [program, "sandbox", *(f"--database={name}={url}" for name, url in databases.items())]
        with ExitStack() as undo:
            self.errors = undo.enter_context(tempfile.TemporaryFile("a+"))
            try:
                self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                                stderr=self.errors, text=True)
            except OSError as error:
                raise RuntimeError(f"cannot run {program}: {error.strerror}; install Assent, or set ASSENT_PROGRAM "
                                   "to the path of `assent`") from error
            undo.callback(undo.enter_context(self.process).terminate)
            if not (url := self.answer()):
                raise self.failure("did not start")
            self.url, self.undo = url, undo.pop_all()
        running.append(self)

    def answer(self) -> str:
        return next(iter(self.process.stdout or []), "").strip()

    def failure(self, what: str) -> RuntimeError:
        self.errors.seek(0)
        return RuntimeError(f"the sandbox {what}: {self.errors.read().strip()}")

    def forget_ids(self) -> None:
        print("forget-ids", file=self.process.stdin, flush=True)
        if self.answer() != "0":
            raise self.failure("could not forget its ids")

    def close(self) -> None:
        running.remove(self)
        if os.getpid() == self.owner:
            self.undo.close()


running: list[Sandbox] = []


def forget_ids() -> None:
    """Makes all ids unused again in the sandboxes that this process has started. Call it when you empty the tables."""
    for each in running:
        if each.owner == os.getpid():
            each.forget_ids()


@contextmanager
def redirected(url: Callable[[], str]) -> Iterator[None]:
    before, Transport.redirect = Transport.redirect, url
    try:
        yield
    finally:
        Transport.redirect = before


@contextmanager
def sandbox(databases: Mapping[str, str] | None = None, /, **named: str) -> Iterator[str]:
    """Runs a cluster for the database URLs that are given by participant name, and yields its gateway's URL.

    Until the block ends, every client in this process uses that gateway in place of its own.
    """
    with closing(Sandbox({**(databases or {}), **named})) as own, redirected(lambda: own.url):
        yield own.url
