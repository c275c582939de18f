"""Keeps the processors busy without starving the tests that have real clocks.

Integration tests mostly wait, so another one starts whenever the running ones leave processor time unused. Models and
simulators take the rest of the time at the lowest priority.
"""

import os
import shlex
import shutil
import signal
import sys
import tempfile
import time
from collections import deque
from collections.abc import Callable
from pathlib import Path

from .job import Job
from .plan import Test, sample

PROCESSORS = len(os.sched_getaffinity(0))
LANES_MIN = int(os.environ.get("LANES") or 3)
LANES_MAX = int(os.environ.get("LANES") or min(3 * PROCESSORS, 12))
SPARE_SHARE = 0.25
SAMPLE_SECONDS = 2
PROGRESS_SECONDS = 30
SLOWEST = 10


class Load:
    """Measures the share of processor time that is idle or goes to work of low priority."""

    def __init__(self) -> None:
        self.sampled, self.ticks = time.monotonic(), self.read_ticks()

    @staticmethod
    def read_ticks() -> tuple[int, int]:
        ticks = [int(word) for word in Path("/proc/stat").read_text().split()[1:8]]
        return ticks[1] + ticks[3], sum(ticks)

    def has_room(self) -> bool:
        """Returns true at most once for each sample, so that the next sample includes the test that it admits."""
        if time.monotonic() < self.sampled + SAMPLE_SECONDS:
            return False
        spare, total = self.ticks
        self.sampled, self.ticks = time.monotonic(), self.read_ticks()
        return self.ticks[0] - spare > SPARE_SHARE * (self.ticks[1] - total)


class Pool:
    def __init__(self, tests: list[Test], on_pass: Callable[[Test], None]) -> None:
        self.on_pass = on_pass
        ordered = sorted(tests, key=lambda test: -test.usual_seconds)  # The short ones fill the end.
        self.timed = deque(test for test in ordered if test.timed)
        self.untimed = deque(test for test in ordered if not test.timed)
        self.all_seconds = sum(test.usual_seconds for test in tests)
        self.running: list[Job] = []
        self.ended: list[Job] = []
        self.load = Load()

    def start(self, test: Test) -> None:
        # A test at the lowest priority may have to wait for all others.
        patience = 500 + 5 * test.usual_seconds + (0 if test.timed else self.all_seconds)
        self.running.append(Job(test, float(os.environ.get("TEST_PATIENCE") or patience)))

    def step(self) -> None:
        for job in [job for job in self.running if job.has_ended()]:
            self.running.remove(job)
            self.ended.append(job)
            print(job.conclude(), flush=True)
            if not job.failed and not job.skipped:
                self.on_pass(job.test)
        lanes = sum(job.test.timed for job in self.running)
        for job in self.running:  # At the end, the simulators must not wait for the machine's other work.
            job.give_way(not job.test.timed and (lanes > 0 or bool(self.timed)))
        if self.untimed and len(self.running) - lanes < PROCESSORS:
            self.start(self.untimed.popleft())
        if self.timed:
            # Unit tests mostly compute, so each processor runs one.
            least = max(LANES_MIN, PROCESSORS) if self.timed[0].name.startswith("unit/") else LANES_MIN
            if (self.load.has_room() and lanes < LANES_MAX) or lanes < least:
                self.start(self.timed.popleft())

    def stop(self) -> None:
        for job in self.running:
            job.stop()
        for job in self.running:
            while not job.has_ended():
                time.sleep(0.05)


def bypass_python_shim(folder: str) -> None:
    """A version manager's python3 is a script that takes ten times as long to start as the interpreter behind it."""
    if shutil.which("python3") != sys.executable:
        wrapper = Path(folder, "python3")
        wrapper.write_text(f'#!/bin/sh\nexec {shlex.quote(sys.executable)} "$@"\n')
        wrapper.chmod(0o755)
        os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"


def summarize(jobs: list[Job], seconds: float) -> None:
    print(f"\nThe tests took {seconds:.0f} s. The slowest were:")
    for job in sorted(jobs, key=lambda job: -job.duration)[:SLOWEST]:
        print(f"      {job.summary()}")
    skipped = [f"SKIP  {job.test.label}: {reason}" for job in jobs for reason in job.skipped]
    for line in skipped + [job.advice() for job in jobs if job.failed]:
        print(line)
    counts = f"{sum(job.passed for job in jobs)} passed, {sum(job.failed for job in jobs)} failed"
    print(f"{counts}, {len(skipped)} skipped" if skipped else counts)


def run(tests: list[Test], on_pass: Callable[[Test], None] = lambda _: None) -> list[Job]:
    """Runs the tests, prints their results, and reports the good ones. A signal stops all, and then exits."""
    signals: list[int] = []
    under_nohup = signal.getsignal(signal.SIGHUP) == signal.SIG_IGN
    for number in signal.SIGINT, signal.SIGTERM, signal.SIGHUP:
        signal.signal(number, lambda received, _: signals.append(received))
    if under_nohup:  # The tests would inherit SIG_IGN, but not a handler.
        signal.signal(signal.SIGHUP, lambda *_: None)
    pool = Pool(tests, on_pass)
    began = shown = time.monotonic()
    print(f"Running {len(tests)} test{'s' * (len(tests) != 1)} with SAMPLE={sample()}.", flush=True)
    with tempfile.TemporaryDirectory() as folder:
        bypass_python_shim(folder)
        try:
            while len(pool.ended) < len(tests):
                if signals:
                    sys.exit(128 + signals[0])
                pool.step()
                time.sleep(0.05)
                if time.monotonic() > shown + PROGRESS_SECONDS:
                    shown = time.monotonic()
                    names = ", ".join(job.test.name.split("/")[-1] for job in pool.running)
                    done = f"{len(pool.ended)} of {len(tests)} done after {shown - began:.0f} s"
                    print(f"      {done}; running {names}", flush=True)
        finally:
            pool.stop()
    summarize(pool.ended, time.monotonic() - began)
    return pool.ended
