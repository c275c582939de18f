"""The primary's datacenter is lost without warning: how long writes pause, and whether anything is lost."""

import json
import signal
import statistics
import sys
import time
from argparse import Namespace
from pathlib import Path
from typing import NamedTuple

from cluster import (
    FIRST,
    IRELAND,
    READY_TIMEOUT_S,
    TOKYO,
    VIRGINIA,
    Cluster,
    open_cluster,
    side_by_side,
    start_writers,
    stop_writers,
    wait_until,
)
from impaired import change_links, signal_nodes
from network import SetupError
from table import markdown
from trial import sleep

MEDIAN_LIMIT_S, WORST_LIMIT_S = 3, 5
RESUME_TIMEOUT_S = 30
FEED_TIMEOUT_S = 20
AFTER_S = 1  # The writers continue for this long after the pause.


class Result(NamedTuple):
    pause_s: float
    acknowledged: int
    failed: int  # Of the writes from the surviving datacenters.
    lost: int
    feed_is_whole: bool


def _feed_lines(log: Path) -> list[dict[str, str]]:
    lines = log.read_text().splitlines(keepends=True)
    return [json.loads(line) for line in lines if line.startswith("{") and line.endswith("\n")]


def _start_feed(cluster: Cluster) -> Path:
    cluster.network.start(IRELAND, "feed", cluster.command(IRELAND, "feed", FIRST, "--positions"))
    log = cluster.network.directory / "feed.log"
    if not wait_until(lambda: bool(_feed_lines(log)), READY_TIMEOUT_S):
        raise SetupError("the feed did not start")
    return log


def _feed_is_whole(log: Path, stored: set[str]) -> bool:
    """Return whether the feed prints every stored key once, in commit order, and no other key."""

    def changes() -> list[tuple[int, str]]:
        return [(int(line["ts"]), line["key"]) for line in _feed_lines(log) if "txid" in line]

    wait_until(lambda: len(changes()) >= len(stored), FEED_TIMEOUT_S)
    found = changes()
    times = [ts for ts, _ in found]
    return sorted(key for _, key in found) == sorted(stored) and times == sorted(times)


def _run(options: Namespace, number: int) -> Result:
    with open_cluster(options, f"loss{number}") as cluster:
        feed = _start_feed(cluster)
        writers = start_writers(cluster, FIRST)
        survivors = [writers[IRELAND], writers[TOKYO]]
        # The links are cut first, so that no closed connection tells the others of the loss.
        lost_s = time.monotonic()
        change_links(cluster, VIRGINIA, "cut")
        signal_nodes(cluster, VIRGINIA, signal.SIGKILL)
        writers[VIRGINIA].process.kill()
        killed_s = time.monotonic()
        wait_until(lambda: all(one.committed_after(killed_s) for one in survivors), RESUME_TIMEOUT_S)
        pause_s = max(one.committed_after(killed_s) or float("inf") for one in survivors) - lost_s
        sleep(AFTER_S)
        stop_writers(survivors)
        scan = cluster.network.run(TOKYO, cluster.command(TOKYO, "scan", FIRST, "-o", "json"))
        stored = {entry["key"] for entry in json.loads(scan)["entries"]}
        acknowledged = {FIRST + w.key for one in writers.values() for w in one.writes() if w.succeeded}
        failed = sum(not w.succeeded for one in survivors for w in one.writes())
        result = Result(pause_s, len(acknowledged), failed, len(acknowledged - stored), _feed_is_whole(feed, stored))
    print(f"measured loss{number}: {pause_s:.2f} s", file=sys.stderr)
    return result


def measure(options: Namespace) -> list[str]:
    results = side_by_side(options, lambda number: _run(options, number), range(options.runs))
    pauses = [result.pause_s for result in results]
    median, lost = statistics.median(pauses), sum(result.lost for result in results)
    gaps = sum(not result.feed_is_whole for result in results)
    row = [str(len(results)), *(f"{seconds:.2f} s" for seconds in (min(pauses), median, max(pauses)))]
    row += [f"{sum(r.acknowledged for r in results):,}", str(lost), str(sum(r.failed for r in results)), str(gaps)]
    headings = ["runs", "shortest pause", "median", "longest", "acknowledged", "lost", "failed", "feeds with a gap"]
    print("\nVirginia, the primary's datacenter, is lost. A pause ends when both other datacenters have")
    print("committed a write that began after the loss.", "", markdown([row], headings, ()), "", sep="\n", flush=True)
    checks = {
        f"the median pause is {median:.2f} s (limit {MEDIAN_LIMIT_S})": median > MEDIAN_LIMIT_S,
        f"the longest pause is {max(pauses):.2f} s (limit {WORST_LIMIT_S})": max(pauses) > WORST_LIMIT_S,
        f"{lost} acknowledged writes were lost": lost > 0,
        f"{gaps} feeds did not print every commit once and in order": gaps > 0,
    }
    return [f"losses: {sentence}" for sentence, missed in checks.items() if missed]
