"""Throughput on loopback: compared with `writes: all`, and while one transaction stays in doubt."""

import contextlib
import os
import re
import statistics
import time
from argparse import Namespace
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

from cluster import (
    AT_ALL,
    DATACENTERS,
    FIRST,
    READY_TIMEOUT_S,
    Cluster,
    open_network,
    placement_text,
    wait_until,
    without_receipts,
)
from faults import DISK_HANGS
from network import SetupError
from table import markdown

CLIENTS = 64
ROUND_S = 3
WARM_UP_S = 0.5  # As in load.c.
RATIO_LIMIT = 0.8
STEP_S, STEPS_BEFORE = 6, 3
RECOVERY_S, RECOVERY_LIMIT = 5, 0.9
CAUGHT_UP_MS = 1000
FOLLOWED = "followed/"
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

    more_prefixes = ""

    def configure(self) -> None:
        self.network.run(1, [self.build / "assent", "init", self.directory, "--datacenters", 4, "--coordinators", 3])
        text = re.sub(r'(- prefix: ""\s+participants:\n.*\n)(?: +- "dc.*\n)+', r"\1", self.file.read_text())
        self.file.write_text(without_receipts(text) + placement_text() + self.more_prefixes)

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

    def has_caught_up(self) -> bool:
        status = self.network.run(1, self.command(1, "status", "--timeout", "2s", "-o", "json"), check=False)
        lags_ms = [int(ms) for ms in re.findall(r'"follows_behind_ms": ?(\d+)', status)]
        return len(lags_ms) == len(DATACENTERS) - 1 and max(lags_ms) < CAUGHT_UP_MS

    def catch_up_s(self) -> float:
        """Wait until the standbys and followers have caught up, and return how long that took."""
        begin_s = time.monotonic()
        if not wait_until(self.has_caught_up, READY_TIMEOUT_S):
            raise SetupError(f"the replicas did not catch up in {READY_TIMEOUT_S} s")
        return time.monotonic() - begin_s


@contextlib.contextmanager
def _open_loopback(options: Namespace, name: str, more_prefixes: str = "") -> Iterator[Loopback]:
    with open_network(options.directory / name, 1) as network:
        cluster = Loopback(network, options.build, options.build)
        cluster.more_prefixes = more_prefixes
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


def _hold_in_doubt(cluster: Loopback, prefix: str) -> None:
    """Commit a transaction whose other participant cannot make its vote durable."""
    cluster.delay_disk(SLOW_NODE, DISK_HANGS)
    operations = ("put", f"{prefix}held", "1", ",", "put", f"{SLOW_PREFIX}held", "1")
    cluster.network.start(1, "held", [*cluster.command(1, "txn", "--timeout", "60s"), *operations])
    if not wait_until(lambda: cluster.in_doubt_s() > 0, READY_TIMEOUT_S):
        raise SetupError("the transaction did not stay in doubt")


def _load_in_doubt(cluster: Loopback, prefix: str, seconds: int) -> list[tuple[str, Figures]]:
    _hold_in_doubt(cluster, prefix)
    steps, age_s = [], 0.0
    while (step_s := min(STEP_S, round(seconds - age_s))) > 0:
        figures, earlier_s, age_s = cluster.load(prefix, step_s), age_s, cluster.in_doubt_s()
        if age_s < earlier_s + step_s:
            raise SetupError(f"the transaction was resolved after about {earlier_s:.0f} s")
        steps.append((f"in doubt, up to {age_s:.0f} s", figures))
    cluster.delay_disk(SLOW_NODE, 0)
    return steps


def _recover_once(options: Namespace, prefix: str, name: str) -> tuple[float, list[str]]:
    followed = f'  - {{prefix: "{FOLLOWED}", participants: [dc1-p], followers: [dc2-p, dc3-p]}}\n'
    with _open_loopback(options, name, followed if prefix == FOLLOWED else "") as cluster, ThreadPoolExecutor() as pool:
        cluster.load(prefix, STEP_S)  # A new cluster has empty tables, and its map may still change.
        steps = [("before", cluster.load(prefix, STEP_S)) for _ in range(STEPS_BEFORE)]
        before_per_s = statistics.median(figures.per_s for _, figures in steps)
        steps += _load_in_doubt(cluster, prefix, options.doubt)
        catch_up_s = pool.submit(cluster.catch_up_s)
        # The warm-ups of this step and the next are part of the time allowed for the recovery.
        steps.append(("just after", cluster.load(prefix, round(RECOVERY_S - 2 * WARM_UP_S))))
        after = cluster.load(prefix, STEP_S)
        steps += [(f"from {RECOVERY_S} s after", after), ("later", cluster.load(prefix, STEP_S))]
    ratio = after.per_s / before_per_s
    print(f"\n{CLIENTS} clients put single keys under {prefix} on loopback while one transaction there is in doubt.")
    print("Times are in ms.\n")
    print(markdown([[when, *figures.cells()] for when, figures in steps], ["when", *HEADINGS], (0,)), end="\n\n")
    if prefix != AT_ALL:
        print(f"The replicas caught up in {catch_up_s.result():.1f} s.")
    print(f"From {RECOVERY_S} s after the transaction was resolved, the throughput was {ratio:.2f} of that before.\n")
    misses = [f"{name}: {figures.failed:.0f} writes failed ({when})" for when, figures in steps if figures.failed > 0]
    return ratio, misses


def _measure_recovery(options: Namespace, prefix: str) -> list[str]:
    name = f"in-doubt-{prefix.rstrip('/')}"
    rounds = [_recover_once(options, prefix, f"{name}-{number + 1}") for number in range(options.rounds)]
    median = statistics.median(ratio for ratio, _ in rounds)
    misses = [miss for _, missed in rounds for miss in missed]
    print(f"The median ratio of {options.rounds} rounds is {median:.2f}.\n", flush=True)
    if median < RECOVERY_LIMIT:
        misses.append(f"{name}: the median ratio is {median:.2f} (at least {RECOVERY_LIMIT})")
    return misses


def measure_in_doubt(options: Namespace) -> list[str]:
    return _measure_recovery(options, FIRST)


def measure_in_doubt_at_all(options: Namespace) -> list[str]:
    return _measure_recovery(options, AT_ALL)


def measure_in_doubt_followed(options: Namespace) -> list[str]:
    return _measure_recovery(options, FOLLOWED)
