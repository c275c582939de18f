"""A temporary cluster for an application's tests.

    with assent.testing.sandbox(ledger="postgresql://app@localhost/test_bank"):
        ...
"""

from __future__ import annotations

import os
import subprocess
import tempfile
from contextlib import closing, contextmanager
from typing import Callable, Iterator, Mapping

from .transport import Transport

__all__ = ["sandbox"]


class Sandbox:
    """A process of `assent sandbox`. It also ends when this process does, because its input is closed then."""

    def __init__(self, databases: Mapping[str, str]) -> None:
        self.databases, self.owner = databases, os.getpid()
        program = os.environ.get("ASSENT_PROGRAM", "assent")
        command = [program, "sandbox", *(f"--database={name}={url}" for name, url in databases.items())]
        with tempfile.TemporaryFile("w+") as errors:
            try:
                self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors,
                                                text=True)
            except OSError as error:
                raise RuntimeError(f"cannot run {program}: {error.strerror}; install Assent, or set ASSENT_PROGRAM "
                                   "to the path of `assent`") from error
            self.url = next(iter(self.process.stdout or []), "").strip()
            if not self.url:
                self.close()
                errors.seek(0)
                raise RuntimeError(f"the sandbox did not start: {errors.read().strip()}")

    def close(self) -> None:
        if os.getpid() == self.owner:
            with self.process:
                self.process.terminate()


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
    with closing(Sandbox({**(databases or {}), **named})) as running, redirected(lambda: running.url):
        yield running.url
