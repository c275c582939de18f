"""Reads lines "FIGURE MANAGER VALUE", and prints a table of medians. Exits with 1 if Assent misses a requirement."""

import collections
import statistics
import sys

MANAGERS = ("Assent", "Narayana", "Atomikos")
OTHERS = MANAGERS[1:]
FAR = {"ledger": "PostgreSQL", "shop": "MariaDB"}
THROUGHPUT_REQUIRED = 0.7

Results = dict[str, dict[str, list[float]]]


def read_results() -> Results:
    results: Results = collections.defaultdict(lambda: collections.defaultdict(list))
    for line in sys.stdin:
        figure, manager, value = line.split()
        results[figure][manager].append(float(value))
    return dict(results)


def row(title: str, cells: list[str], required: str = "", met: bool = True) -> list[str]:
    verdict = "" if not required else "met" if met else "MISSED"
    return [title, *cells, *[""] * (len(MANAGERS) - len(cells)), required, verdict]


def medians(values: dict[str, list[float]], form: str) -> list[str]:
    return [format(statistics.median(values[manager]), form) for manager in MANAGERS]


def crash_rows(results: Results) -> list[list[str]]:
    rows = [row("Steps at which the process was killed", medians(results["steps"], ".0f"))]
    for figure, title in ("half", "Half-committed transactions"), ("prepared", "Branches still prepared after 15 s"):
        rows.append(row(title, medians(results[figure], ".0f"), "0", results[figure]["Assent"] == [0]))
    return rows


def latency_rows(results: Results, far: str) -> list[list[str]]:
    commits = results[f"commit-{far}"]
    median = {manager: statistics.median(values) for manager, values in commits.items()}
    met = all(median["Assent"] <= median[other] for other in OTHERS)
    title = f"{FAR[far]} 100 ms away: "
    return [
        row(title + "commit, ms", medians(commits, ".1f"), "no slower", met),
        row(title + "commit without waiting, ms", [f"{median['Assent-nowait']:.1f}"]),
        row(title + "whole transfer, ms", medians(results[f"transfer-{far}"], ".1f")),
    ]


def throughput_rows(results: Results) -> list[list[str]]:
    rates = results["rate"]
    faster = max(OTHERS, key=lambda manager: statistics.median(rates[manager]))
    ratios = [own / other for own, other in zip(rates["Assent"], rates[faster], strict=True)]
    ratio = statistics.median(ratios)
    return [
        row("64 threads: tx/s", medians(rates, ",.0f")),
        row("64 threads: CPU time per transfer, µs", medians(results["cpu"], ",.0f")),
        row(f"Throughput relative to {faster}", [f"{ratio:.2f}"], str(THROUGHPUT_REQUIRED),
            ratio >= THROUGHPUT_REQUIRED),
        row("Lowest and highest ratio of a round", [f"{min(ratios):.2f}, {max(ratios):.2f}"]),
    ]


def main() -> int:
    results = read_results()
    rows = [["", *MANAGERS, "Required", "Verdict"]]
    if "steps" in results:
        rows += crash_rows(results)
    for far in FAR:
        if f"commit-{far}" in results:
            rows += latency_rows(results, far)
    if "rate" in results:
        rows += throughput_rows(results)
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    rows.insert(1, ["-" * width for width in widths])
    for cells in rows:
        print("| " + " | ".join(cell.ljust(width) for cell, width in zip(cells, widths, strict=True)) + " |")
    return int(any(cells[-1] == "MISSED" for cells in rows))


if __name__ == "__main__":
    sys.exit(main())
