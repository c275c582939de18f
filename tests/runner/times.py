"""Reads and writes tests/times, which gives each test its tiers and its duration in each of them."""

import re
from pathlib import Path

FILE = Path("tests/times")
TIERS = ["quick", "gate", "asan", "release"]
GATE_TIERS = ["quick", "gate", "asan"]

# The seconds of each test, by its name and then by its tier.
Times = dict[str, dict[str, int]]


def read() -> Times:
    """Raises ValueError for a line that is malformed or repeats a name."""
    times: Times = {}
    for number, line in enumerate(FILE.read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        name, *cells = line.split()
        if not cells or not all(re.fullmatch(f"({'|'.join(TIERS)})=[1-9][0-9]*", cell) for cell in cells):
            raise ValueError(f"{FILE}:{number}: expected a name and TIER=SECONDS; the tiers are {', '.join(TIERS)}")
        if name in times:
            raise ValueError(f"{FILE}:{number}: {name} is listed twice")
        times[name] = {tier: int(seconds) for tier, seconds in (cell.split("=") for cell in cells)}
    return times


def write(times: Times) -> None:
    comments = [line for line in FILE.read_text().splitlines() if line.startswith("#")]
    rows = [f"{name:40} " + " ".join(f"{tier}={row[tier]}" for tier in TIERS if tier in row)
            for name, row in sorted(times.items())]
    FILE.write_text("\n".join(comments + rows) + "\n")
