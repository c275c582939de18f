"""Reads tests/times, which gives tests their tiers and their approximate durations."""

import re
from functools import cache
from pathlib import Path
from typing import NamedTuple

FILE = Path("tests/times")
TIERS = ["quick", "gate", "asan", "release"]
SHORT_SECONDS = 15


class Row(NamedTuple):
    tiers: list[str]
    seconds: int


@cache
def read() -> dict[str, Row]:
    """Returns the rows by test name. Raises ValueError for a line that is malformed or repeats a name."""
    rows: dict[str, Row] = {}
    for number, line in enumerate(FILE.read_text().splitlines(), 1):
        if not line.strip() or line.startswith("#"):
            continue
        found = re.fullmatch(r"(\S+) +([a-z,]+) *([0-9]*)", line)
        if not found or not set(found[2].split(",")) <= set(TIERS):
            raise ValueError(f"{FILE}:{number}: expected NAME TIER[,TIER] [SECONDS]; the tiers are {', '.join(TIERS)}")
        if found[1] in rows:
            raise ValueError(f"{FILE}:{number}: {found[1]} is listed twice")
        rows[found[1]] = Row(found[2].split(","), int(found[3] or SHORT_SECONDS))
    return rows
