"""Lists the tests of each kind. A new test file needs no entry here."""

import os
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from . import inputs, times

KINDS = ["unit", "scenario", "model", "sim", "worlds", "integration", "instructions"]
SANITIZERS = ["asan", "ubsan", "tsan"]

# The subjects of these scripts are not written in C, so a sanitizer's build skips them.
NOT_SANITIZED = r"/frameworks/|/test_helper_|/test_chart|/tooling/test_(?!cli_reference|layers|scaling)"
# These scripts need their files on a disk, as does each that mentions `assent doctor`, which objects to data in memory.
# The chaos harness must be able to kill a node during a sync, and the others run the doctor from another file.
ON_DISK = r"/chaos/|/operations/|/test_overload"
# The tests for the thread sanitizer. Add one when a program gets a thread that none of these starts.
THREADED = [
    "storage", "store_pages", "log_queue", "transport", "restart", "client_keys",  # The daemons.
    "client", "client_host", "library", "interactive",  # The client library.
    "shell", "watch", "backup_faults", "gateway", "gateway_sql", "metrics",  # The CLI and the gateway.
    "sql", "service_participant", "service_check",  # Database and service participants.
    "kafka", "redis", "routes", "samples", "chaos", "chaos_services",  # The sinks and the chaos harness.
]
# The numbers of simulator seeds. The first test has fewer, because `make test` runs it.
ALL_SEEDS, ALL_SANITIZED_SEEDS = 2000, 150
FIRST_SEEDS, SEEDS_PER_TEST = 50, 200
# The other tests use Debian's PostgreSQL 15 and MariaDB 10.11, which are the oldest supported releases, and MySQL 9.
SERVER_RELEASES = {
    "oldest": "MYSQL=8.4",
    "newest": "POSTGRESQL=18 MARIADB=sid MYSQL=9.6.0",
}
# The tests that depend on a server's release: conformance, set-up, locks and replicas.
SERVER_TESTS = [
    "conformance", "sql", "sql_kinds",
    "accounts", "server_limits", "sql_setup", "sql_tls",
    "deadlocks", "locks", "mysql_overlap", "mysql_recover",
    "replay", "restore_logs", "sql_standby", "sync_replicas",
]
# The tests of `make test-databases`: a name, a script in tests/integration, and its settings.
DATABASE_SUITE = [
    ("servers", "database/sql_servers", ""),
    *((f"sql_crash-{part}", "database/test_sql_crash", f"STRIDE=2 SAMPLE={part}") for part in range(2)),
    ("group_crash", "database/test_group_crash", "STRIDE=7"),
    ("group_branches", "database/test_group_branches", "ROUNDS=30"),
    ("handover", "database/test_sql_handover", "HANDOVERS=2000"),
    *((f"{age}_{name}", f"database/test_{name}", releases)
      for age, releases in SERVER_RELEASES.items() for name in SERVER_TESTS),
    *((f"lts_{name}", f"database/test_sql_{name}", "MARIADB=trixie MYSQL=8.4 PRIVILEGES=least")
      for name in ("kinds", "standby")),
    ("nodejs_oldest", "frameworks/test_nodejs", "OLDEST=1 PROGRAMS=100"),
    *((name, "frameworks/test_libraries", f"LIBRARIES={name} STRIDE=1")
      for name in ["prisma", "drizzle", "kysely", "gorm", "sqlx", "ent"]),
    ("kysely_oldest", "frameworks/test_libraries", "LIBRARIES=kysely OLDEST=1"),
]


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

    @property
    def identity(self) -> str:
        """A result is valid for each test with the same identity."""
        command = " ".join(self.command)
        return f"{inputs.fingerprint(command)} {os.environ.get('STRIDE', '')} {command}"

    @property
    def usual_seconds(self) -> int:
        return times.read()[self.name].seconds if self.name in times.read() else times.SHORT_SECONDS

    @property
    def needs_disk(self) -> bool:
        scripts = [word for word in self.command if word.endswith(".sh")]
        return any(re.search(ON_DISK, script) or "doctor" in Path(script).read_text() for script in scripts)

    @property
    def tiers(self) -> list[str]:
        """A test that is not listed runs in the gate, under the sanitizers if its subject is written in C."""
        if self.name in times.read():
            return times.read()[self.name].tiers
        if self.name.startswith(("sim/seeds-", "databases/")):
            return ["release"]
        if self.name.startswith("unit/"):
            return ["quick", "asan"]
        return ["asan"] if self.name.startswith("integration/") and is_sanitized(self) else ["gate"]


@cache
def sample() -> int:
    """Returns the number that chooses the seeds and the crash cases."""
    given = os.environ.get("SAMPLE")
    if given and not re.fullmatch("0|[1-9][0-9]{0,8}", given):
        raise ValueError(f"SAMPLE must be a number from 0 to 999999999, not '{given}'")
    return int(given or subprocess.run(["tests/sample"], stdout=subprocess.PIPE, check=True).stdout)


def units(build: str) -> Iterator[Test]:
    for file in sorted(Path("tests/unit").glob("*/test_*.c")):
        yield Test(build, f"unit/{file.stem}", [f"{build}/{file.with_suffix('')}"])


def scripts(build: str) -> Iterator[Test]:
    for file in sorted(Path("tests/integration").glob("*/test_*.sh")):
        yield Test(build, f"integration/{file.stem}", ["bash", str(file), build])


def is_sanitized(script: Test) -> bool:
    return not re.search(NOT_SANITIZED, script.command[1])


def untimed(build: str, name: str, command: str) -> Test:
    return Test(build, name, command.split(), timed=False)


def simulators(build: str, count: int) -> Iterator[Test]:
    """Each sample has seeds of its own. The tests' names count them from 1."""
    base = sample() * 100_000
    yield untimed(build, "sim/progress", f"{build}/tests/sim/progress/progress {count // 100} {base + 1}")
    yield untimed(build, "sim/databases",
                  f"{build}/tests/sim/sim --databases --from {base + 1} --seeds {(count + 1) // 2} --quiet")
    yield untimed(build, "sim/mutants", f"tests/mutants/databases {build}/planted/sim")
    yield untimed(build, "sim/overload", f"{build}/tests/sim/overload/overload {2 + count // 5000} {base + 1}")
    done = 0
    while done < count:
        size = min(SEEDS_PER_TEST if done else FIRST_SEEDS, count - done)
        yield untimed(build, f"sim/seeds-{done + 1}-{done + size}",
                      f"{build}/tests/sim/sim --from {base + done + 1} --seeds {size} --quiet")
        done += size


def usual_seeds(build: str) -> int:
    return ALL_SANITIZED_SEEDS if Path(build).name in SANITIZERS else ALL_SEEDS


def every_test(build: str) -> list[Test]:
    others = (test for kind in [*KINDS, "databases"] if kind != "sim" for test in of_kind(build, kind))
    return [*others, *simulators(build, usual_seeds(build))]


def of_kind(build: str, kind: str) -> Iterator[Test]:
    sanitized = Path(build).name in SANITIZERS
    match kind:
        case "model" | "worlds" | "instructions" if sanitized:
            pass
        case "unit":
            yield from units(build)
        case "integration":
            yield from (script for script in scripts(build) if not sanitized or is_sanitized(script))
        case "scenario":
            yield Test(build, kind, ["sh", "-c", f"{build}/tests/scenario/scenario tests/scenario/*/*.txt"])
        case "model":
            for part in "small", "mutants":
                yield untimed(build, f"model/{part}", f"env BUILD={build}/model tests/model/run {part}")
        case "sim":
            yield from simulators(build, int(os.environ.get("SEEDS") or usual_seeds(build)))
        case "worlds":
            yield untimed(build, "sim/worlds", f"{build}/tests/sim/sim --worlds")
        case "threads":
            by_name = {test.name.split("/test_")[1]: test for test in [*units(build), *scripts(build)]}
            yield from (by_name[name] for name in THREADED)
        case "instructions":
            yield untimed(build, kind, f"bench/quick {build}")
        case "databases":
            for name, script, settings in DATABASE_SUITE:
                command = ["env", *settings.split(), "bash", f"tests/integration/{script}.sh", build]
                yield Test(build, f"databases/{name}", command)
        case "quick" | "gate" | "asan":
            # The gate asks for the models separately, and only if they have changed.
            yield from (test for test in every_test(build) if kind in test.tiers and not test.name.startswith("model/"))
        case _:
            raise ValueError(f"'{kind}' is not a kind of test")


def select(words: list[str]) -> list[Test]:
    """Returns the tests that a command line and TEST ask for. Raises ValueError if there are none."""
    asked: list[tuple[str, list[str]]] = []
    for word in words:
        if word.startswith("-"):
            raise ValueError(f"'{word}' is not an option, or cannot be combined with the other arguments")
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
        raise ValueError(f"no test has '{wanted.pattern}' in its name, among the kinds that you have selected")
    return tests
