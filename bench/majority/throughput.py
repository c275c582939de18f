"""Throughput on loopback: compared with `writes: all`, and while one transaction stays in doubt."""

import contextlib
import os
import re
import statistics
from argparse import Namespace
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from cluster import AT_ALL, FIRST, READY_TIMEOUT_S, Cluster, open_network, placement_text, wait_until
from faults import DISK_HANGS
from network import SetupError
from table import markdown

CLIENTS = 64
ROUND_S = 3
WARM_UP_S = 0.5  # As in load.c.
RATIO_LIMIT = 0.8
IN_DOUBT_S, STEP_S = 36, 6
SLOW_NODE, SLOW_PREFIX = "dc4-p", "dc4/"


class Figures(NamedTuple):
    per_s: float
    failed: float
    p50_us: float
    p99_us: float
    longest_us: float
    cpu_us: float  # Of all nodes, for each commit.

    def cells(self) -> list[str]:
        times = (f"{us / 1000:,.1f}" for us in (self.p50_us, self.p99_us, self.longest_us))
        return [f"{self.per_s:,.0f}", f"{self.failed:.0f}", *times, f"{self.cpu_us:.0f}"]


HEADINGS = ["tx/s", "failed", "p50", "p99", "longest", "CPU µs"]


class Loopback(Cluster):
    """All nodes are in one namespace, without links. A fourth participant holds only a prefix of its own."""

    def configure(self) -> None:
        self.network.run(1, [self.build / "assent", "init", self.directory, "--datacenters", 4, "--coordinators", 3])
        text = re.sub(r'(- prefix: ""\s+participants:\n.*\n)(?: +- "dc.*\n)+', r"\1", self.file.read_text())
        self.file.write_text(text + placement_text())

    def start(self) -> None:
        for node in (*(f"dc{dc}-{role}" for dc in (1, 2, 3) for role in "cp"), SLOW_NODE):
            self.start_node(1, node)

    def _cpu_s(self) -> float:
        stats = [Path(f"/proc/{process.pid}/stat").read_text().split() for process in self.processes[1]]
        return sum(int(stat[13]) + int(stat[14]) for stat in stats) / os.sysconf("SC_CLK_TCK")

    def load(self, prefix: str, seconds: int) -> Figures:
        command = self.build / "bench/majority/load"
        before_s = self._cpu_s()
        output = self.network.run(1, [command, self.directory, "dc1", CLIENTS, seconds, prefix])
        per_s, failed, p50_us, p99_us, longest_us = map(float, output.split())
        cpu_us = 1e6 * (self._cpu_s() - before_s) / (per_s * (WARM_UP_S + seconds))
        return Figures(per_s, failed, p50_us, p99_us, longest_us, cpu_us)

    def in_doubt_s(self) -> float:
        """Return the age of the oldest in-doubt transaction at the primary."""
        status = self.network.run(1, self.command(1, "status", "--timeout", "2s", "-o", "json"), check=False)
        found = re.search(r'"dc1-p".*?"in_doubt_oldest_ms": ?(\d+)', status, re.DOTALL)
        return int(found[1]) / 1000 if found else 0


@contextlib.contextmanager
def _open_loopback(options: Namespace, name: str) -> Iterator[Loopback]:
    with open_network(options.directory / name, 1) as network:
        cluster = Loopback(network, options.build, options.build)
        cluster.configure()
        cluster.start()
        cluster.wait_until_ready()
        yield cluster


def measure_ratio(options: Namespace) -> list[str]:
    rows, ratios = [], []
    with _open_loopback(options, "loopback") as cluster:
        for number in range(options.rounds):
            order = (AT_ALL, FIRST) if number % 2 == 0 else (FIRST, AT_ALL)
            seen = {prefix: cluster.load(prefix, ROUND_S) for prefix in order}
            ratios.append(seen[FIRST].per_s / seen[AT_ALL].per_s)
            rows.append([str(number + 1), *seen[AT_ALL].cells(), *seen[FIRST].cells(), f"{ratios[-1]:.2f}"])
    headings = ["round", "all: tx/s", *HEADINGS[1:], "majority: tx/s", *HEADINGS[1:], "ratio"]
    median = statistics.median(ratios)
    print(f"\n{CLIENTS} clients put single keys on loopback, for {ROUND_S} s in each mode. Times are in ms.\n")
    print(markdown(rows, headings, ()))
    print("\nCPU µs is the processor time of all nodes for each commit.")
    print(f"\nThe median ratio is {median:.2f}, in a range from {min(ratios):.2f} to {max(ratios):.2f}.\n", flush=True)
    return [f"loopback: the median ratio is {median:.2f} (at least {RATIO_LIMIT})"] if median < RATIO_LIMIT else []


def _hold_in_doubt(cluster: Loopback) -> None:
    """Commit a transaction whose other participant cannot make its vote durable."""
    cluster.delay_disk(SLOW_NODE, DISK_HANGS)
    operations = ("put", f"{FIRST}held", "1", ",", "put", f"{SLOW_PREFIX}held", "1")
    cluster.network.start(1, "held", [*cluster.command(1, "txn", "--timeout", "60s"), *operations])
    if not wait_until(lambda: cluster.in_doubt_s() > 0, READY_TIMEOUT_S):
        raise SetupError("the transaction did not stay in doubt")


def measure_in_doubt(options: Namespace) -> list[str]:
    with _open_loopback(options, "in-doubt") as cluster:
        steps = [("before", cluster.load(FIRST, STEP_S))]
        _hold_in_doubt(cluster)
        age_s = 0.0
        while age_s < IN_DOUBT_S:
            figures, earlier_s, age_s = cluster.load(FIRST, STEP_S), age_s, cluster.in_doubt_s()
            if age_s < earlier_s + STEP_S:
                raise SetupError(f"the transaction was resolved after about {earlier_s:.0f} s")
            steps.append((f"in doubt, up to {age_s:.0f} s", figures))
        cluster.delay_disk(SLOW_NODE, 0)
        steps += [(when, cluster.load(FIRST, STEP_S)) for when in ("just after", "later")]
    print(f"\n{CLIENTS} clients put single keys on loopback while one transaction on the same prefix is in doubt.")
    print("Times are in ms.\n")
    print(markdown([[when, *figures.cells()] for when, figures in steps], ["when", *HEADINGS], (0,)), end="\n\n")
    return [f"in-doubt: {figures.failed:.0f} writes failed ({when})" for when, figures in steps if figures.failed > 0]
