"""Turns results into the table, and compares Assent's with the requirements."""

import math
from collections.abc import Container, Iterable
from dataclasses import dataclass

import faults
from trial import RTT_MS, Result

SETTLED_S = 10  # From this long after the start of a fault, latency must be normal again.
P50_FACTOR, P99_FACTOR = 1.2, 3

HEADINGS = ["fault", "system", "writes", "failed", "p50", "p99", "longest", f"p50 from {SETTLED_S} s"]
HEADINGS += [f"p99 from {SETTLED_S} s", "failed reads", "dropped", "requirements"]
TEXT_COLUMNS = (0, 1, len(HEADINGS) - 1)


def percentile(values: list[float], percent: int) -> float:
    """Return the nearest-rank percentile, or infinity if there are no values."""
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1] if values else math.inf


@dataclass
class Figures:
    """Latencies are in milliseconds, and include the writes that failed."""

    latencies: list[float]
    settled: list[float]
    failed_writes: int
    failed_reads: int


def figures(result: Result, datacenters: Iterable[int]) -> Figures:
    operations = [operation for dc in datacenters for operation in result.operations[dc]]
    writes = [operation for operation in operations if operation.is_write]
    return Figures(
        latencies=[write.took_ms for write in writes],
        settled=[write.took_ms for write in writes if write.begin_s >= SETTLED_S],
        failed_writes=sum(not write.succeeded for write in writes),
        failed_reads=sum(not (operation.is_write or operation.succeeded) for operation in operations),
    )


def _ms(value: float) -> str:
    return "-" if math.isinf(value) else f"{value:,.0f}"


def _allowance_ms(fault: faults.Fault, datacenters: int, dc: int) -> float:
    """Return the latency that a fault must add because a message takes a longer path."""
    if fault.cuts_single_links and any(dc in link for link in faults.single_links(datacenters)):
        return RTT_MS
    return 0


def _misses_in(fault: faults.Fault, seen: Figures, baseline: Figures, allowance_ms: float) -> list[str]:
    misses = []
    if seen.failed_writes > 0:
        misses.append(f"{seen.failed_writes} of {len(seen.latencies)} writes failed")
    if seen.failed_reads > 0:
        misses.append(f"{seen.failed_reads} strong reads failed")
    if (longest := max(seen.latencies, default=0)) > fault.longest_ms:
        misses.append(f"the longest write took {_ms(longest)} ms (limit {_ms(fault.longest_ms)})")
    if not seen.settled:
        return [*misses, f"no write began after {SETTLED_S} s"]
    for percent, factor in ((50, P50_FACTOR), (99, P99_FACTOR)):
        limit = factor * percentile(baseline.latencies, percent) + allowance_ms
        if (value := percentile(seen.settled, percent)) > limit:
            misses.append(f"p{percent} from {SETTLED_S} s is {_ms(value)} ms (limit {_ms(limit)})")
    return misses


def missed_requirements(fault: faults.Fault, result: Result, baseline: Result | None) -> list[str]:
    """Return one sentence for each miss. Only the load row needs no baseline."""
    count = len(result.operations)
    misses = []
    if fault in (faults.NONE, faults.LOAD) and result.map_changes > 0:
        misses.append(f"the cluster map changed {result.map_changes} times without a fault")
    if fault is faults.LOAD:
        return misses
    assert baseline is not None
    # Both ends of a cut link are healthy.
    for dc in result.operations if fault.cuts_single_links else faults.healthy(count):
        found = _misses_in(fault, figures(result, [dc]), figures(baseline, [dc]), _allowance_ms(fault, count, dc))
        misses += [f"dc{dc}: {miss}" for miss in found]
    return misses


def row(fault: faults.Fault, result: Result, misses: list[str] | None) -> list[str]:
    """Return the cells of a row. `misses` is None for etcd, which has no requirements."""
    count = len(result.operations)
    seen = figures(result, result.operations if fault is faults.LOAD else faults.healthy(count))
    latencies = [percentile(seen.latencies, percent) for percent in (50, 99, 100)]
    latencies += [percentile(seen.settled, percent) for percent in (50, 99)]
    cells = [f"{len(seen.latencies):,}", str(seen.failed_writes), *map(_ms, latencies), str(seen.failed_reads)]
    if misses is None:
        return ["", "etcd", *cells, "", ""]
    return [fault.label, "Assent", *cells, str(len(result.dropped)), "MISSED" if misses else "met"]


def markdown(rows: list[list[str]], headings: list[str] = HEADINGS, texts: Container[int] = TEXT_COLUMNS) -> str:
    """Return a table in which the columns `texts` are aligned left, and the others right."""
    widths = [max(map(len, column)) for column in zip(headings, *rows, strict=True)]
    rule = ["-" * width if i in texts else "-" * (width - 1) + ":" for i, width in enumerate(widths)]

    def line(cells: list[str]) -> str:
        padded = [c.ljust(widths[i]) if i in texts else c.rjust(widths[i]) for i, c in enumerate(cells)]
        return "| " + " | ".join(padded) + " |"

    return "\n".join(map(line, [headings, rule, *rows]))
