"""Decides which tests run on which build. A new test file needs no entry here: the gate runs it."""

import hashlib
import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path

TIMES = Path("tests/times")
KINDS = ["unit", "scenario", "model", "sim", "worlds", "integration", "instructions"]
SANITIZERS = ["asan", "ubsan", "tsan"]

# The integration tests of `make test`. They need only TEST_PACKAGES, and no root access.
QUICK_SCRIPTS = ["chaos", "command", "guides", "interactive", "library", "released", "restart", "tutorial"]
# The unit tests that `make test` leaves out, and that the gate runs without a sanitizer.
SLOW_UNITS = r"/test_(check_register|history|kv_store_model|sim_disks)$"
# The scripts that the gate runs without a sanitizer. Faster ones run the same programs with it.
SLOW_SCRIPTS = r"/test_(broker|chaos|packaging|replicas|report_page|techniques|upgrade)\."
# The subjects of these scripts are not written in C, so a sanitizer's build skips them.
NOT_SANITIZED = r"/frameworks/|/test_helper_|/test_chart|/tooling/test_(?!cli_reference|layers|scaling)"
# These scripts run only some of their cases under a sanitizer.
PARTLY_SANITIZED = r"/test_(scaling|service_crash)\."
# The tests for the thread sanitizer. Add one when a program gets a thread that none of these starts.
THREADED = [
    "storage", "store_pages", "log_queue", "transport", "restart", "client_keys",  # The daemons.
    "client", "client_host", "library", "interactive",  # The client library.
    "shell", "watch", "backup_faults", "gateway", "gateway_sql", "metrics",  # The CLI and the gateway.
    "sql", "service_participant", "service_check",  # Database and service participants.
    "kafka", "redis", "routes", "samples", "chaos", "chaos_services",  # The sinks and the chaos harness.
]
# The numbers of simulator seeds.
QUICK_SEEDS = 50
GATE_SEEDS, GATE_SANITIZED_SEEDS = 250, 50
ALL_SEEDS, ALL_SANITIZED_SEEDS = 2000, 150
SEEDS_PER_TEST = 200


@dataclass
class Test:
    build: str
    name: str
    command: list[str]
    timed: bool = True  # A test that has no real clock can run at the lowest priority.

    @property
    def label(self) -> str:
        variant = Path(self.build).name
        return self.name if variant == "release" else f"{self.name} ({variant})"

    @cached_property
    def identity(self) -> str:
        script = Path(self.command[1]).read_bytes() if self.command[0] == "bash" else b""
        return " ".join([*self.command, hashlib.sha256(script).hexdigest()])


def usual_seconds() -> dict[str, int]:
    rows = (line.split() for line in TIMES.read_text().splitlines() if not line.startswith("#"))
    return {name: int(seconds) for name, seconds in rows}


def record(measured: dict[str, float]) -> None:
    times = usual_seconds() | {name: round(seconds) for name, seconds in measured.items()}
    comments = [line for line in TIMES.read_text().splitlines() if line.startswith("#")]
    rows = [f"{name} {seconds}" for name, seconds in sorted(times.items()) if seconds >= 5]
    TIMES.write_text("\n".join(comments + rows) + "\n")


def units(build: str) -> Iterator[Test]:
    for file in sorted(Path("tests/unit").glob("*/test_*.c")):
        yield Test(build, f"unit/{file.stem}", [f"{build}/{file.with_suffix('')}"])


def scripts(build: str) -> Iterator[Test]:
    for file in sorted(Path("tests/integration").glob("*/test_*.sh")):
        yield Test(build, f"integration/{file.stem}", ["bash", str(file), build])


def matching(pattern: str, tests: Iterator[Test], wanted: bool = True) -> Iterator[Test]:
    return (test for test in tests if bool(re.search(pattern, " ".join(test.command))) == wanted)


def untimed(build: str, name: str, command: str) -> Test:
    return Test(build, name, command.split(), timed=False)


def seeds(build: str, first: int, last: int) -> Iterator[Test]:
    for start in range(first, last + 1, SEEDS_PER_TEST):
        count = min(SEEDS_PER_TEST, last - start + 1)
        yield untimed(build, f"sim/seeds-{start}-{start + count - 1}",
                      f"{build}/tests/sim/sim --from {start} --seeds {count} --quiet")


def database_sims(build: str, count: int) -> Iterator[Test]:
    yield untimed(build, "sim/database", f"{build}/tests/sim/database/sim {count}")
    yield untimed(build, "sim/points", f"{build}/tests/sim/points/sim {count // 4}")


def other_sims(build: str, count: int) -> Iterator[Test]:
    yield untimed(build, "sim/progress", f"{build}/tests/sim/progress/progress {count // 100}")
    yield from database_sims(build, count)


def of_kind(build: str, kind: str) -> Iterator[Test]:
    sanitized = Path(build).name in SANITIZERS
    match kind:
        case "model" | "worlds" | "instructions" if sanitized:
            pass
        case "unit":
            yield from units(build)
        case "integration":
            yield from matching(NOT_SANITIZED, scripts(build), False) if sanitized else scripts(build)
        case "scenario":
            yield Test(build, kind, ["sh", "-c", f"{build}/tests/scenario/scenario tests/scenario/*/*.txt"])
        case "model":
            for part in "small", "mutants":
                yield untimed(build, f"model/{part}", f"env BUILD={build}/model tests/model/run {part}")
        case "sim":
            count = int(os.environ.get("SEEDS") or (ALL_SANITIZED_SEEDS if sanitized else ALL_SEEDS))
            yield from other_sims(build, count)
            yield from seeds(build, 1, count)
        case "worlds":
            yield untimed(build, "sim/worlds", f"{build}/tests/sim/sim --worlds")
        case "threads":
            by_name = {test.name.split("/test_")[1]: test for test in [*units(build), *scripts(build)]}
            yield from (by_name[name] for name in THREADED)
        case "instructions":
            yield untimed(build, kind, f"bench/quick {build}")
        case "quick":
            by_name = {test.name: test for test in scripts(build)}
            yield from (by_name[f"integration/test_{name}"] for name in QUICK_SCRIPTS)
            yield from matching(SLOW_UNITS, units(build), False)
            yield from of_kind(build, "scenario")
            yield from seeds(build, 1, QUICK_SEEDS)
        case "sanitized":
            yield from matching(SLOW_SCRIPTS, of_kind(build, "integration"), False)
            yield from matching(SLOW_UNITS, units(build), False)
            yield from of_kind(build, "scenario")
            yield from seeds(build, 1, GATE_SANITIZED_SEEDS)
            yield from database_sims(build, ALL_SANITIZED_SEEDS)
        case "unsanitized":
            others = (test for test in scripts(build) if test.name.split("/test_")[1] not in QUICK_SCRIPTS)
            yield from matching(f"{NOT_SANITIZED}|{PARTLY_SANITIZED}|{SLOW_SCRIPTS}", others)
            yield from matching(SLOW_UNITS, units(build))
            yield from of_kind(build, "instructions")
            yield from other_sims(build, ALL_SEEDS)
            yield from seeds(build, QUICK_SEEDS + 1, GATE_SEEDS)
        case _:
            raise ValueError(f"'{kind}' is not a kind of test")


def select(words: list[str]) -> list[Test]:
    """Returns the tests that a command line and TEST ask for. Raises ValueError if there are none."""
    asked: list[tuple[str, list[str]]] = []
    for word in words:
        if "/" in word:
            asked.append((word, []))
        elif asked:
            asked[-1][1].append(word)
        else:
            break
    if not asked:
        raise ValueError("the first argument must be a build directory")
    try:
        wanted = re.compile(os.environ.get("TEST", ""))
    except re.error as error:
        raise ValueError(f"TEST is not a regular expression: {error}") from None
    tests = [test for build, kinds in asked for kind in kinds or KINDS for test in of_kind(build, kind)
             if wanted.search(test.name.split("/")[-1])]
    if not tests:
        raise ValueError(f"no test has '{wanted.pattern}' in its name")
    return tests
