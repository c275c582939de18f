"""A cluster in Virginia, Ireland and Tokyo with majority prefixes, and the clients that write to it."""

import contextlib
import json
import os
import re
import shutil
import time
from argparse import Namespace
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple, TypeVar

from network import Command, Network, SetupError
from systems import Assent, System
from trial import PAUSE_MS, interrupted, region_distances, sleep

VIRGINIA, IRELAND, TOKYO = DATACENTERS = 1, 2, 3
NAMES = {VIRGINIA: "Virginia", IRELAND: "Ireland", TOKYO: "Tokyo"}
FIRST, SECOND, AT_ALL = "first/", "second/", "all/"  # The first two have their primary in Virginia.
WRITERS = 4  # In each datacenter.
WARM_UP_S = 2
READY_TIMEOUT_S = 60

rtt_ms = region_distances()

Case = TypeVar("Case")
Outcome = TypeVar("Outcome")


def majority_rtt_ms(dc: int, alive: Iterable[int] = DATACENTERS) -> float:
    """Return the round trip from a datacenter to the nearest other one, with which it forms a majority."""
    return min(rtt_ms(dc, other) for other in alive if other != dc)


def wait_until(condition: Callable[[], bool], seconds: float) -> bool:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        sleep(0.2)
    return True


def side_by_side(options: Namespace, run: Callable[[Case], Outcome], cases: Iterable[Case]) -> list[Outcome]:
    pool = ThreadPoolExecutor(options.parallel)
    try:
        return list(pool.map(run, cases))
    except KeyboardInterrupt:
        interrupted.set()
        raise
    finally:
        pool.shutdown(cancel_futures=True)


def without_receipts(text: str) -> str:
    """Return a file of `assent init` without the majority prefix of the gateway's receipts."""
    return re.sub(r"(?s)  - prefix: ._txn/.*?writes: majority\n", "", text)


def placement_text() -> str:
    """Return the entries that follow those of `assent init` in the cluster file."""
    entry = '  - {{prefix: "{}", participants: [dc1-p, dc2-p, dc3-p], writes: {}}}\n'
    return entry.format(FIRST, "majority") + entry.format(SECOND, "majority") + entry.format(AT_ALL, "all")


class Cluster(Assent):
    def configure(self) -> None:
        super().configure()
        # Without the replicated prefixes of `assent init`, a fault changes the map only for these prefixes.
        text = re.sub(r'(- prefix: ""\s+participants:\n.*\n).*\n.*\n', r"\1", self.file.read_text())
        self.file.write_text(without_receipts(text) + placement_text())

    def command(self, dc: int, *words: str) -> Command:
        return [self.daemons / "assent", *words, "--cluster", self.file, "--dc", f"dc{dc}"]

    def states(self, dc: int, prefix: str) -> dict[str, str]:
        """Return the state of each replica, as a client in this datacenter sees it."""
        found = json.loads(self.network.run(dc, self.command(dc, "map", "--timeout", "2s", "-o", "json")))
        replicas = next(entry["replicas"] for entry in found["prefixes"] if entry["prefix"] == prefix)
        return {replica["participant"]: replica["state"] for replica in replicas}

    def primary(self, dc: int) -> str:
        return ", ".join(name for name, state in self.states(dc, FIRST).items() if state == "full")

    def is_ready(self) -> bool:
        wanted = {"dc1-p": "full", "dc2-p": "following", "dc3-p": "following"}
        with contextlib.suppress(SetupError):  # The coordinators may still be starting.
            return all(self.states(VIRGINIA, prefix) == wanted for prefix in (FIRST, SECOND))
        return False

    def wait_until_ready(self) -> None:
        if not wait_until(self.is_ready, READY_TIMEOUT_S):
            raise SetupError("the majority prefixes did not get their primary in Virginia and two standbys")


@contextlib.contextmanager
def open_network(directory: Path, datacenters: int = len(DATACENTERS)) -> Iterator[Network]:
    """Remove the data at the end, and keep the logs."""
    sleep(0)
    directory.mkdir()
    network = Network(datacenters, directory)
    try:
        network.open()
        yield network
    finally:
        network.close()
        for data in directory.glob("*/"):
            shutil.rmtree(data, ignore_errors=True)
        # A file system that discards freed blocks would otherwise stall the disk during the next measurement.
        os.sync()


def start_behind_links(system: System, build: Path) -> None:
    system.configure()
    for target in DATACENTERS:
        sources = {source: rtt_ms(source, target) for source in DATACENTERS}
        system.network.add_links(build / "assent-chaos", target, system.ports[target], sources)
    system.start()


@contextlib.contextmanager
def open_cluster(options: Namespace, name: str) -> Iterator[Cluster]:
    with open_network(options.directory / name) as network:
        cluster = Cluster(network, options.build, options.build)
        start_behind_links(cluster, options.build)
        cluster.wait_until_ready()
        yield cluster


class Write(NamedTuple):
    begin_s: float  # By time.monotonic().
    end_s: float
    succeeded: bool
    key: str  # Without its prefix.

    @property
    def took_ms(self) -> float:
        return (self.end_s - self.begin_s) * 1000


def parse_writes(text: str) -> list[Write]:
    lines = re.findall(r"^write (\d+) (\d+) ([01]) ?(\S*)\n", text, re.MULTILINE)
    return [Write(int(begin) / 1e6, int(end) / 1e6, good == "1", key) for begin, end, good, key in lines]


class Writers:
    """The writers of one datacenter. Each of their transactions writes a new key under all given prefixes."""

    def __init__(self, cluster: Cluster, dc: int, *prefixes: str) -> None:
        name = "-".join([f"writers{dc}", *(prefix.rstrip("/") for prefix in prefixes)])
        command: Command = [cluster.build / "bench/majority/writer", cluster.directory, f"dc{dc}", WRITERS, PAUSE_MS]
        self.process = cluster.network.start(dc, name, [*command, *prefixes])
        self._log = cluster.network.directory / f"{name}.log"

    def writes(self) -> list[Write]:
        return parse_writes(self._log.read_text())

    def committed_after(self, moment_s: float) -> float | None:
        """Return when the first write that began after the moment was acknowledged."""
        return min((w.end_s for w in self.writes() if w.succeeded and w.begin_s > moment_s), default=None)


def start_writers(cluster: Cluster, *prefixes: str) -> dict[int, Writers]:
    writers = {dc: Writers(cluster, dc, *prefixes) for dc in DATACENTERS}
    if not wait_until(lambda: all(one.committed_after(0) for one in writers.values()), READY_TIMEOUT_S):
        raise SetupError("the writers could not commit in a healthy cluster")
    sleep(WARM_UP_S)
    return writers


def stop_writers(writers: Iterable[Writers]) -> None:
    """Wait for the writes in flight, which end within their timeout."""
    processes = [one.process for one in writers]
    for process in processes:
        process.terminate()
    if any(process.wait() != 0 for process in processes):
        raise SetupError("a client failed")
