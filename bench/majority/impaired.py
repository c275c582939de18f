"""Writes from the other two datacenters while the datacenter of a standby, or of the primary, is impaired."""

import signal
import sys
import threading
import time
from argparse import Namespace
from collections.abc import Callable
from typing import NamedTuple

from cluster import (
    DATACENTERS,
    FIRST,
    IRELAND,
    NAMES,
    TOKYO,
    VIRGINIA,
    Cluster,
    Write,
    majority_rtt_ms,
    open_cluster,
    side_by_side,
    start_writers,
    stop_writers,
)
from faults import DISK_HANGS, Steps
from table import markdown, percentile
from trial import sleep

FACTOR = 1.2  # The limit of the latency, in round trips to the remaining majority.
SETTLED_S = 10  # By this time, an impaired primary must have been replaced.


def change_links(cluster: Cluster, dc: int, verb: str, value: str = "") -> None:
    for other in set(DATACENTERS) - {dc}:
        cluster.network.change(dc, other, verb, value)
        cluster.network.change(other, dc, verb, value)


def signal_nodes(cluster: Cluster, dc: int, number: int) -> None:
    for process in cluster.processes[dc]:
        process.send_signal(number)


def _stutter(cluster: Cluster, dc: int) -> Steps:
    while True:
        signal_nodes(cluster, dc, signal.SIGSTOP)
        yield 0.9
        signal_nodes(cluster, dc, signal.SIGCONT)
        yield 0.1


def _flap(cluster: Cluster, dc: int) -> Steps:
    while True:
        change_links(cluster, dc, "cut")
        yield 1
        change_links(cluster, dc, "heal", "resume")
        yield 1


FAULTS: dict[str, tuple[str, Callable[[Cluster, int], Steps]]] = {
    "none": ("none", lambda _cluster, _dc: None),
    "kill": ("killed", lambda cluster, dc: signal_nodes(cluster, dc, signal.SIGKILL)),
    "delay": ("800 ms more round trip", lambda cluster, dc: change_links(cluster, dc, "extra", "400ms")),
    "stutter": ("paused for 0.9 s of every second", _stutter),
    "flap": ("cut for 1 s of every 2", _flap),
    "isolate": ("cut off", lambda cluster, dc: change_links(cluster, dc, "cut")),
    "slow-disk": ("the replica's syncs take 500 ms", lambda cluster, dc: cluster.delay_disk(f"dc{dc}-p", 500)),
    "disk-hang": ("the replica's disk hangs", lambda cluster, dc: cluster.delay_disk(f"dc{dc}-p", DISK_HANGS)),
}


class Case(NamedTuple):
    fault: str
    dc: int

    @property
    def name(self) -> str:
        return f"{self.fault}-{NAMES[self.dc].lower()}"

    @property
    def healthy(self) -> list[int]:
        return [dc for dc in DATACENTERS if dc != self.dc]


class Result(NamedTuple):
    begin_s: float
    writes: dict[int, list[Write]]  # Those that the fault overlapped, by the client's datacenter.
    primary: str  # At the end.


def _keep_up(steps: Steps, over: threading.Event) -> None:
    for pause_s in steps or ():
        if over.wait(pause_s):
            return


def _run(options: Namespace, case: Case) -> Result:
    with open_cluster(options, case.name) as cluster:
        writers = start_writers(cluster, FIRST)
        cluster.wait_until_ready()
        over = threading.Event()
        begin_s = time.monotonic()
        fault = threading.Thread(target=_keep_up, args=(FAULTS[case.fault][1](cluster, case.dc), over))
        fault.start()
        try:
            sleep(options.seconds)
            stop_writers(writers[dc] for dc in case.healthy)  # The end of the fault must not rescue a write.
            primary = cluster.primary(case.healthy[0])
        finally:
            over.set()
            fault.join()
    print(f"measured {case.name}", file=sys.stderr)
    return Result(begin_s, {dc: [w for w in writers[dc].writes() if w.end_s > begin_s] for dc in case.healthy}, primary)


def _judge(case: Case, result: Result, dc: int) -> tuple[list[str], list[str]]:
    """Return the row for the writers of one datacenter, and the requirements that they missed."""
    writes, of_primary = result.writes[dc], case.dc == VIRGINIA
    judged = [w.took_ms for w in writes if not of_primary or w.begin_s >= result.begin_s + SETTLED_S]
    limit = FACTOR * majority_rtt_ms(dc, case.healthy)
    p50, p99 = percentile(judged, 50), percentile(judged, 99)
    misses = []
    if failed := sum(not w.succeeded for w in writes):
        misses.append(f"{failed} of {len(writes)} writes failed")
    # An impaired primary only has to be replaced, and the median shows whether it was.
    if of_primary and p50 > limit:
        misses.append(f"p50 is {p50:.0f} ms (limit {limit:.0f})")
    if (result.primary == "dc1-p") == of_primary:
        misses.append(f"the primary at the end is {result.primary}")
    figures = (p50, p99, percentile([w.took_ms for w in writes], 100))
    row = [NAMES[case.dc], FAULTS[case.fault][0], NAMES[dc], str(len(writes)), str(failed)]
    row += [*(f"{ms:,.0f}" for ms in figures), result.primary, "MISSED" if misses else "met"]
    return row, [f"{case.name}, from {NAMES[dc]}: {miss}" for miss in misses]


def _measure(options: Namespace, cases: list[Case], title: str) -> list[str]:
    cases = [case for case in cases if options.only in case.name]
    results = side_by_side(options, lambda case: _run(options, case), cases)
    judged = [_judge(case, result, dc) for case, result in zip(cases, results, strict=True) for dc in case.healthy]
    headings = ["impaired", "fault", "write from", "writes", "failed", "p50", "p99", "longest"]
    table = markdown([row for row, _ in judged], [*headings, "primary", "requirements"], (0, 1, 2, 8, 9))
    print("", title, "", table, "", sep="\n", flush=True)
    return [miss for _, misses in judged for miss in misses]


def measure_standbys(options: Namespace) -> list[str]:
    faults = ("kill", "delay", "stutter", "flap", "isolate", "disk-hang")
    cases = [Case("none", TOKYO), *(Case(fault, dc) for dc in (TOKYO, IRELAND) for fault in faults)]
    title = f"A standby's datacenter is impaired for {options.seconds} s. Times are in ms."
    return _measure(options, cases, title)


def measure_primary(options: Namespace) -> list[str]:
    cases = [Case(fault, VIRGINIA) for fault in ("delay", "stutter", "flap", "slow-disk", "disk-hang")]
    title = f"The primary's datacenter is impaired for {options.seconds} s. Times are in ms.\n"
    title += f"The percentiles cover the writes that began after {SETTLED_S} s."
    return _measure(options, cases, title)
