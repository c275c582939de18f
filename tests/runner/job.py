"""Runs one test, counts its checks, and keeps the evidence if it fails."""

import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import time
from pathlib import Path

from .plan import Test

# Counts in cmocka's words or in the plain closing line.
PASSED = re.compile(r"^\[  PASSED  \] (\d+) test|^(?:scenarios: )?(\d+) passed, ", re.M)
FAILED = re.compile(r"^\[  FAILED  \] (\d+) test|^(?:scenarios: )?\d+ passed, (\d+) failed", re.M)
# Lines that are worth showing although the test has passed.
NOTES = re.compile(r"^\d+ instructions for.*", re.M)
# The checks that did not run, in the words of lib.sh or of cmocka, which names each of them twice.
SKIPPED = re.compile(r"(?<=^# SKIP ).*|(?<=^\[  SKIPPED \] )[A-Za-z_]\w*$", re.M)
# The variables that change what a test does, and so belong to the command that repeats it.
SETTINGS = ["ASAN_OPTIONS", "TSAN_OPTIONS", "STATUS_PROGRAM", "DEADLINE", "SAMPLE", "STRIDE"]
# The exceptions in the details of a failed check.
EXCEPTIONS = re.compile(r"^    # \s*([\w.]*(?:Error|Exception|Aborted|Refused|Unknown|Mixed)[:(].*)", re.M)
CLEANUP_SECONDS = 60
REPORT_START = "runtime error: |(ERROR|WARNING|SUMMARY): [A-Za-z]+Sanitizer|Sanitizer has encountered"


def last_count(pattern: re.Pattern[str], output: str) -> int:
    found = pattern.findall(output)
    return int("".join(found[-1])) if found else 0


class Job:
    """A test in a session of its own, so that one test with many busy threads cannot starve the nodes of another."""

    def __init__(self, test: Test, patience_seconds: float) -> None:
        self.test = test
        self.passed = self.failed = 0
        self.skipped: list[str] = []
        self.seconds = self.processor_seconds = 0.0
        self.began = time.monotonic()
        self.deadline = self.began + patience_seconds
        self.stopped = self.gives_way = False
        self.folder = Path(test.build, "failed", f"{test.name.replace('/', '-')}.{os.getpid()}")
        shutil.rmtree(self.folder, ignore_errors=True)
        self.folder.mkdir(parents=True)
        memory = os.environ.get("MEMORY_DIR")
        self.settings = {name: os.environ[name] for name in SETTINGS if name in os.environ}
        if memory and not test.needs_disk:
            self.settings["TMPDIR"] = memory
        environment = os.environ | self.settings | {"TEST_EVIDENCE": str(self.folder.resolve())}
        environment.pop("MEMORY_DIR", None)
        with contextlib.suppress(FileNotFoundError):  # A test that calls make must not link the programs again.
            environment["ASSENT_BUILD_VERSION"] = Path(test.build, "version").read_text().strip()
        # Tests discard the errors of many commands. Next to a shared libasan, only UBSan's summary reaches the file.
        logging = f"log_path='{self.folder.resolve()}/sanitizer':print_summary=1"
        for name in "ASAN_OPTIONS", "TSAN_OPTIONS", "UBSAN_OPTIONS":
            environment[name] = f"{environment.get(name, '')}:{logging}"
        with (self.folder / "output").open("ab") as output:
            self.process = subprocess.Popen(
                ["nice", "-n", "0" if test.timed else "19", *test.command], env=environment, stdin=subprocess.DEVNULL,
                stdout=output, stderr=output, start_new_session=True)

    @property
    def duration(self) -> float:
        """The elapsed time of a test at the lowest priority mostly measures the other tests."""
        return self.seconds if self.test.timed else self.processor_seconds

    def give_way(self, wanted: bool) -> None:
        """Sets the priority of the session, which Linux considers before that of a process."""
        if wanted != self.gives_way:
            with contextlib.suppress(OSError):
                Path(f"/proc/{self.process.pid}/autogroup").write_text("19" if wanted else "0")
                self.gives_way = wanted

    def signal(self, number: int) -> None:
        """Signals the whole session, because a command under `timeout` has a process group of its own."""
        groups = set()
        for entry in Path("/proc").iterdir():
            with contextlib.suppress(OSError):
                if entry.name.isdigit() and os.getsid(int(entry.name)) == self.process.pid:
                    groups.add(os.getpgid(int(entry.name)))
        for group in groups:
            with contextlib.suppress(OSError):
                os.killpg(group, number)

    def stop(self) -> None:
        """The first call lets the test clean up, and the second kills it."""
        self.signal(signal.SIGKILL if self.stopped else signal.SIGTERM)
        self.signal(signal.SIGCONT)
        self.stopped = True
        self.deadline = time.monotonic() + CLEANUP_SECONDS

    def has_ended(self) -> bool:
        self.seconds = time.monotonic() - self.began
        if os.waitid(os.P_PID, self.process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT) is None:
            if time.monotonic() > self.deadline:
                self.stop()
            return False
        self.signal(signal.SIGKILL)  # The test is not reaped yet, so the session's id is still its own.
        _, status, usage = os.wait4(self.process.pid, 0)
        self.process.returncode = os.waitstatus_to_exitcode(status)
        self.processor_seconds = usage.ru_utime + usage.ru_stime
        return True

    def conclude(self) -> str:
        """Counts the checks of a test that has ended, and returns the text to show for it."""
        output = (self.folder / "output").read_text(errors="replace")
        self.passed, self.failed = last_count(PASSED, output), last_count(FAILED, output)
        # A script cannot count a check that has failed in one of its subshells.
        self.failed = max(self.failed, len(re.findall(r"^not ok \d+ - ", output, re.M)))
        self.skipped = list(dict.fromkeys(SKIPPED.findall(output)))
        logs = [log.read_text(errors="replace") for log in self.folder.glob("sanitizer.*")]
        reports = [log for log in logs if "SUMMARY: " in log]
        output += "".join((reports or logs)[:3])
        if reports or self.stopped or self.process.returncode != 0 or not (self.passed or self.skipped):
            self.failed = max(self.failed, 1)
        if not self.failed:
            shutil.rmtree(self.folder)
            return "\n      ".join([f"{'part' if self.skipped else 'ok':6}{self.summary()}", *NOTES.findall(output)])
        settings = [f"{name}={value}" for name, value in self.settings.items()]
        settings += re.findall(r"^# (SEED=\d+)$", output, re.M)[:1]
        command = ["env", *settings, *self.test.command] if settings else self.test.command
        (self.folder / "command").write_text(shlex.join(command) + "\n")
        ending = f"hung for {self.seconds:.0f} s" if self.stopped else f"exit status {self.process.returncode}"
        shown = [line for line in output.splitlines() if not re.match(r"ok \d+ - ", line)]
        if self.stopped:
            shown += [f"after {line}" for line in re.findall(r"^ok \d+ - .*", output, re.M)[-1:]]
        heading = f"FAIL  {self.test.label}: {self.passed} passed, {self.failed} failed, {ending}"
        return "\n      | ".join([heading, *shown])

    def summary(self) -> str:
        times = f"{self.seconds:4.0f} s {self.processor_seconds:4.0f} s of CPU"
        return f"{self.test.label:44} {self.passed:5} checks {times}"

    def cause(self) -> list[str]:
        """Returns the first failed checks and exceptions, and the start of a sanitizer's report from any file."""
        output = (self.folder / "output").read_text(errors="replace")
        checks = re.findall(r"^not ok .*", output, re.M)
        search = ["grep", "-rhIE", "-m1", "-A12", REPORT_START, str(self.folder)]
        report = subprocess.run(search, capture_output=True, text=True, errors="replace", check=False).stdout
        return checks[:3] + list(dict.fromkeys(EXCEPTIONS.findall(output)))[:5] + report.splitlines()[:13]

    def advice(self) -> str:
        """The cause is repeated here, because a CI service may keep only the end of the output."""
        command = (self.folder / "command").read_text().strip()
        lines = [f"| {line[:160]}" for line in self.cause()]
        return "\n      ".join([f"FAIL  {self.test.label}", *lines, f"logs:   {self.folder}", f"repeat: {command}"])
