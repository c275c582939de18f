"""Prints the figures from the files that bench/takeover/run has written. Exits with 1 if one misses its requirement."""

import sys
from collections import Counter, defaultdict
from itertools import pairwise
from math import inf
from pathlib import Path
from statistics import median

RTT_SECONDS = 0.08
KINDS = "without", "with"
NOISE = 0.5  # An added sync, statement or round trip would add at least 1 to each commit.


def lines_of(name: str) -> list[list[str]]:
    path = Path(sys.argv[1], name)
    return [line.split() for line in path.read_text().splitlines()] if path.exists() else []


results: dict[str, list[list[float]]] = defaultdict(list)
for figure, *numbers in lines_of("results"):
    results[figure].append([float(number) for number in numbers])
blocks = [(float(began), float(ended), result) for _, began, ended, result in lines_of("blocks")]
commits = [(began, ended) for began, ended, result in blocks if result == "committed"]
samples = [(float(time), set(owners)) for time, *owners in lines_of("prepared")]
missed: list[str] = []


def show(title: str, values: list[float], least: float = -inf, most: float = inf) -> None:
    spread = f"  (median of {len(values)}, {min(values):.2f} to {max(values):.2f})" if len(values) > 1 else ""
    print(f"{title:60}{median(values):8.2f}{spread}")
    if not least <= median(values) <= most:
        missed.append(title)


def counts_of(kind: str) -> dict[str, float]:
    """The work of the idle cluster is subtracted from that of the blocks."""
    busy, idle = ([after - before for before, after in zip(*pair, strict=True)]
                  for pair in pairwise(results[f"counters-{kind}"]))
    count, seconds, syncs, records, statements = busy
    _, idle_seconds, idle_syncs, idle_records, idle_statements = idle
    return {"Syncs per block": (syncs - idle_syncs * seconds / idle_seconds) / count,
            "Log records per block": (records - idle_records * seconds / idle_seconds) / count,
            "SQL statements per block": (statements - idle_statements * seconds / idle_seconds) / count,
            "Round trips per block": results[f"latency-{kind}"][0][0] / RTT_SECONDS,
            "Syncs per idle second": idle_syncs / idle_seconds,
            "SQL statements per idle second": idle_statements / idle_seconds}


def show_counts() -> None:
    before, after = map(counts_of, KINDS)
    for title, value in before.items():
        show(f"{title}, without standbys", [value])
        is_required = title.endswith("per block") and not title.startswith("Log")
        show(f"{title}, with standbys", [after[title]], most=value + NOISE if is_required else inf)


def show_throughput() -> None:
    rates = {kind: [rate for rate, in results[f"rate-{kind}"]] for kind in KINDS}
    for kind in KINDS:
        show(f"Blocks per second, {kind} standbys", rates[kind])
    show("Relative throughput", [after / before for before, after in zip(*rates.values(), strict=True)], least=0.95)


def longest_pause(start: float, end: float) -> float:
    times = sorted(ended for _, ended in commits if start < ended < end)
    return max(later - earlier for earlier, later in pairwise([start, *times]))


def show_failures(title: str, periods: list[list[float]]) -> None:
    failures = [Counter(result for _, ended, result in blocks if start < ended < end and result != "committed")
                for start, end in periods]
    show(f"{title}: failed blocks", [each.total() for each in failures])
    for reason, count in sum(failures, Counter[str]()).items():
        print(f"    {reason} in all rounds: {count}")


def show_handovers() -> None:
    for way in "away", "back":
        periods = results[f"handover-{way}"]
        show(f"Handover {way}: pause, s", [longest_pause(*period) for period in periods], most=2)
        show_failures(f"Handover {way}", periods)


def seconds_until_unlocked(loss: float) -> float:
    """A replacement has another node id, so a lost owner's names never return."""
    lost = next(owners for time, owners in reversed(samples) if time < loss and len(owners) == 2)
    return max(after for (_, owners), (after, _) in pairwise(samples) if owners & lost) - loss


def show_losses() -> None:
    losses = [start for start, _ in results["loss"]]
    resumed = [min(ended for began, ended in commits if began > loss) - loss for loss in losses]
    unlocked = [seconds_until_unlocked(loss) for loss in losses]
    show("Loss: until a new block commits, s", resumed)
    show("Loss: until the owners' prepared transactions are gone, s", unlocked)
    show("Loss: until both, s", [max(pair) for pair in zip(resumed, unlocked, strict=True)], most=5)
    show_failures("Loss", results["loss"])


for figure, part in {"latency-with": show_counts, "rate-with": show_throughput, "handover-away": show_handovers,
                     "loss": show_losses}.items():
    if figure in results:
        part()
for requirement in missed:
    print("MISSED:", requirement)
sys.exit(bool(missed))
