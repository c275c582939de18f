"""Checks that the gate fits its budget. It reads only tests/times, so the result is the same on every machine."""

import sys
from pathlib import Path

from . import plan, times

# The limit for `.ci/run`, in seconds on the machine that tests/times describes.
BUDGET_SECONDS = 2100
# The average number of tests that run at once on that machine.
LANES = 4.2
# The gate's steps other than tests. Each of them uses the whole machine.
STEPS = ["step/lint", "step/quick-build", "step/other-builds"]


def gate_seconds(recorded: times.Times) -> int:
    return round(sum(seconds / (1 if name in STEPS else LANES)
                     for name, row in recorded.items() for tier, seconds in row.items() if tier in times.GATE_TIERS))


def problems(recorded: times.Times) -> list[str]:
    tests = plan.every_test("build/release")
    names = [test.name for test in tests] + STEPS
    found = [f"{name} has no duration in {times.FILE}. "
             f"Run: TEST='^{name.split('/')[-1]}$' tests/run --record build/release"
             for name in names if name not in recorded]
    found += [f"{times.FILE} lists {name}, which does not exist" for name in recorded if name not in names]
    found += [f"two tests are named {name}" for name in sorted(set(names)) if names.count(name) > 1]
    unsanitized = {test.name for test in tests} - {test.name for test in plan.every_test("build/asan")}
    found += [f"{name} cannot be in the tier asan, because that build leaves it out"
              for name, row in recorded.items() if "asan" in row and name in unsanitized]
    in_gate = {name for name, row in recorded.items() if set(row) & set(times.GATE_TIERS)}
    for folder in sorted({file.parent for file in Path("tests/integration").glob("*/test_*.sh")}):
        if not any(f"integration/{file.stem}" in in_gate for file in folder.glob("test_*.sh")):
            found.append(f"no test of {folder} is in the gate")
    if gate_seconds(recorded) > BUDGET_SECONDS:
        found.append(f"the gate is {gate_seconds(recorded) - BUDGET_SECONDS} s over its budget. "
                     "Let tests share a set-up, move logic into a simulator, "
                     f"or move a test to the tier 'release' in {times.FILE}")
    return found


def check() -> int:
    """Prints the gate's recorded time and any problems, and returns the exit status."""
    recorded = times.read()
    print(f"budget: the gate's recorded time is {gate_seconds(recorded)} s of {BUDGET_SECONDS} s")
    found = problems(recorded)
    for problem in found:
        print(f"budget: {problem}", file=sys.stderr)
    return int(bool(found))
