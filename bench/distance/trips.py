"""Prints the table of bench/distance/run. Usage: trips.py DIRECTORY RTT_MS LANGUAGE..."""

import sys
from collections import defaultdict
from pathlib import Path

PACKAGES = {"python": "Python", "nodejs": "Node.js", "go": "Go", "java": "Java"}
COLUMNS = {"PostgreSQL": "mariadb/%s-dc2.tsv", "MariaDB": "mariadb/%s-dc1.tsv", "Both": "mariadb/%s-dc3.tsv",
           "MySQL": "mysql/%s-dc1.tsv"}


def cells(path: Path, rtt_ms: float) -> dict[str, str]:
    """Returns the round trips of each way's fastest transfer, without and with the one-phase setting."""
    times: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    for line in path.read_text().splitlines() if path.exists() else []:
        way, one_phase, _, milliseconds = line.split("\t")
        times[way][one_phase].append(float(milliseconds))
    return {way: ", ".join(f"{min(each) / rtt_ms:.1f}" for _, each in sorted(settings.items()))
            for way, settings in times.items()}


def main(directory: str, rtt_ms: str, *languages: str) -> None:
    print("| Language | Driver or framework |", " | ".join(COLUMNS), "|")
    print("|---" * (2 + len(COLUMNS)) + "|")
    for language in languages:
        columns = [cells(Path(directory, pattern % language), float(rtt_ms)) for pattern in COLUMNS.values()]
        for way in columns[0]:
            print("|", " | ".join([PACKAGES[language], way, *(column.get(way, "") for column in columns)]), "|")


main(*sys.argv[1:])
