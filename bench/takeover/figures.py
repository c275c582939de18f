"""Prints the figures from the runs of bench/takeover/run. Exits with 1 if one misses its requirement."""

import json
import sys
from itertools import pairwise
from math import inf
from pathlib import Path
from statistics import median
from typing import Any

RTT_SECONDS = 0.08
KINDS = "without", "with"
NOISE = 0.5  # An added sync or round trip would add at least 1 to each commit.
missed: list[str] = []


def files(pattern: str) -> list[Path]:
    return sorted(Path(sys.argv[1]).glob(pattern))


def read(pattern: str) -> list[Any]:
    return [json.loads(path.read_text()) for path in files(pattern)]


def show(title: str, values: list[float], most: float = inf) -> None:
    spread = f"  (median of {len(values)}, {min(values):.2f} to {max(values):.2f})" if len(values) > 1 else ""
    print(f"{title:60}{median(values):8.2f}{spread}")
    if median(values) > most:
        missed.append(title)


def counts_of(kind: str) -> dict[str, float]:
    """The work of the idle cluster is subtracted from that of the blocks."""
    [run] = read(f"counts-{kind}/figures.json")
    busy, idle = ([after - before for before, after in zip(*pair, strict=True)] for pair in pairwise(run["counters"]))
    seconds, syncs, records, statements = busy
    idle_seconds, idle_syncs, idle_records, idle_statements = idle
    return {"Syncs per block": (syncs - idle_syncs * seconds / idle_seconds) / run["blocks"],
            "Log records per block": (records - idle_records * seconds / idle_seconds) / run["blocks"],
            "SQL statements per block": (statements - idle_statements * seconds / idle_seconds) / run["blocks"],
            "Round trips per block": run["latency"] / RTT_SECONDS,
            "Syncs a second just after the load": idle_syncs / idle_seconds,
            "SQL statements a second just after the load": idle_statements / idle_seconds}


def show_counts() -> None:
    before, after = map(counts_of, KINDS)
    for title, value in before.items():
        show(f"{title}, without standbys", [value])
        is_required = title in ("Syncs per block", "Round trips per block")
        show(f"{title}, with standbys", [after[title]], most=value + NOISE if is_required else inf)


def show_throughput() -> None:
    rates = {kind: read(f"rate-{kind}-*/figures.json") for kind in KINDS}
    for kind in KINDS:
        show(f"Blocks per second, {kind} standbys", rates[kind])
    show("Relative throughput", [after / before for before, after in zip(*rates.values(), strict=True)])


def periods_of(part: str, number: int) -> list[Any]:
    """Returns that period of each round. Period 0 is calm, and each fault of both databases begins two more."""
    return [report["application"]["periods"][number] for report in read(f"{part}-*/report.json")]


def show_failures(title: str, periods: list[Any]) -> None:
    show(f"{title}: failed blocks", [period["failed"] + period["unknown"] for period in periods], most=0)
    print("    by round:", "; ".join(period["reasons"] or "none" for period in periods))


def show_handovers() -> None:
    for way, number in ("away", 1), ("back", 3):
        periods = periods_of("handover", number)
        show(f"Handover {way}: pause, s", [period["pause_us"] / 1e6 for period in periods])
        show_failures(f"Handover {way}", periods)


def seconds_until_new_commit(attempts: Path, loss: float) -> float:
    """The harness's pause would end earlier, with a commit that was decided before the loss."""
    lines = [line.split() for line in attempts.read_text().splitlines()]
    return min(float(ended) for ended, _, _, answer, milliseconds, *_ in lines
               if answer == "committed" and float(ended) - float(milliseconds) / 1000 > loss) - loss


def resumptions_of(part: str) -> list[float]:
    return [seconds_until_new_commit(attempts, period["begin_us"] / 1e6)
            for attempts, period in zip(files(f"{part}-*/attempts.log"), periods_of(part, 1), strict=True)]


def show_idle() -> None:
    show("Loss of idle owners: until a new block commits, s", resumptions_of("idle"), most=5)
    show_failures("Loss of idle owners", periods_of("idle", 1))


def show_losses() -> None:
    periods, resumed = periods_of("loss", 1), resumptions_of("loss")
    locked = [period["locked_us"] / 1e6 for period in periods]
    show("Loss: until a new block commits, s", resumed)
    show("Loss: longest time for which a row is locked, s", locked)
    show("Loss: the longer of both, s", [max(pair) for pair in zip(resumed, locked, strict=True)], most=4)
    show_failures("Loss", periods)


for name, part in {"counts": show_counts, "rate": show_throughput, "handover": show_handovers,
                   "loss": show_losses, "idle": show_idle}.items():
    if files(f"{name}-*/report.json"):
        part()
for requirement in missed:
    print("MISSED:", requirement)
sys.exit(bool(missed))
