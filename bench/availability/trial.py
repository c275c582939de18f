"""One cell of the table: a new cluster, clients in every datacenter, and one fault."""

import contextlib
import csv
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple

import faults
from network import Network, Process, SetupError, read_line
from systems import Assent, Etcd, System

RTT_MS = 100
REGIONS = ["virginia", "ireland", "tokyo", "oregon", "sydney"]
REGIONS_FILE = Path(__file__).parents[2] / "chaos/scenarios/regions.csv"
WRITERS, PAUSE_MS = 2, 50
LOAD_WRITERS = 500
WARM_UP_S = 3
IN_SYNC_TIMEOUT_S = 60

interrupted = threading.Event()


class Operation(NamedTuple):
    is_write: bool
    begin_s: float  # Counted from the start of the fault.
    took_ms: float
    succeeded: bool


@dataclass
class Result:
    operations: dict[int, list[Operation]] = field(default_factory=dict)  # By the client's datacenter.
    dropped: set[str] = field(default_factory=set)  # The replicas that are not in sync at the end.
    map_changes: int = 0


@dataclass(frozen=True)
class Trial:
    fault: faults.Fault
    is_etcd: bool
    datacenters: int
    seconds: int
    build: Path
    daemons: Path
    directory: Path


def sleep(seconds: float) -> None:
    if interrupted.wait(seconds):
        raise SetupError("interrupted")


def region_distances() -> Callable[[int, int], float]:
    """Return the round trip between two datacenters that are numbered like REGIONS, from 1."""
    lines = [line for line in REGIONS_FILE.read_text().splitlines() if not line.startswith("#")]
    rows = {row[""]: row for row in csv.DictReader(lines)}
    return lambda source, target: float(rows[REGIONS[source - 1]][REGIONS[target - 1]] or 0)


def _distances(trial: Trial) -> Callable[[int, int], float]:
    return region_distances() if trial.fault is faults.LOAD else lambda _source, _target: RTT_MS


def _start_system(trial: Trial, network: Network) -> System:
    system: System = Etcd(network) if trial.is_etcd else Assent(network, trial.build, trial.daemons)
    rtt_ms = _distances(trial)
    system.configure()
    for target in network.datacenters:
        sources = {source: rtt_ms(source, target) for source in network.datacenters}
        network.add_links(trial.build / "assent-chaos", target, system.ports[target], sources)
    system.start()
    return system


def _start_clients(trial: Trial, system: System) -> dict[int, Process]:
    load = [LOAD_WRITERS, 0] if trial.fault is faults.LOAD else [WRITERS, PAUSE_MS]
    clients = {
        dc: system.network.start(dc, f"client{dc}", [*system.client(dc), trial.datacenters, *load], piped=True)
        for dc in system.network.datacenters
    }
    for dc, client in clients.items():
        if read_line(client) != "ready\n":
            raise SetupError(f"the client in dc{dc} could not commit before the fault")
    return clients


def _wait_until_in_sync(system: Assent) -> int:
    """Return the number of the first map with all replicas. One that started late may have been dropped."""
    deadline = time.monotonic() + IN_SYNC_TIMEOUT_S
    while time.monotonic() < deadline:
        with contextlib.suppress(SetupError):  # The coordinators may still be starting.
            number, dropped = system.cluster_map(1)
            if not dropped:
                return number
        sleep(1)
    raise SetupError("the cluster did not get all replicas in sync before the fault")


def _collect(client: Process, fault_begin_us: int, seconds: int) -> list[Operation]:
    """Stop a client when the time is up, and return the operations that the fault overlapped."""
    sleep(seconds)
    output, _ = client.communicate()
    if client.returncode != 0:
        raise SetupError(f"a client exited with status {client.returncode}")
    return [
        Operation(kind == "write", (int(begin) - fault_begin_us) / 1e6, (int(end) - int(begin)) / 1e3, good == "1")
        for kind, begin, end, good in map(str.split, output.splitlines())
        if int(end) >= fault_begin_us
    ]


def _measure(trial: Trial, system: System) -> Result:
    result = Result()
    first_map = 0
    if isinstance(system, Assent) and trial.fault is faults.LOAD:
        first_map = _wait_until_in_sync(system)  # A drop while the load ramps up counts, too.
    clients = _start_clients(trial, system)
    sleep(WARM_UP_S)
    if isinstance(system, Assent) and trial.fault is not faults.LOAD:
        first_map = _wait_until_in_sync(system)
    begin_us = time.monotonic_ns() // 1000
    steps = trial.fault.inject(system)
    with ThreadPoolExecutor(len(clients)) as pool:
        collected = {dc: pool.submit(_collect, client, begin_us, trial.seconds) for dc, client in clients.items()}
        # The fault lasts until the last operation has ended, so that its end cannot rescue any.
        for pause_s in steps or ():
            sleep(pause_s)
            if all(future.done() for future in collected.values()):
                break
        result.operations = {dc: future.result() for dc, future in collected.items()}
    if isinstance(system, Assent):
        last_map, result.dropped = system.cluster_map(faults.healthy(trial.datacenters)[-1])
        result.map_changes = last_map - first_map
    return result


def run(trial: Trial) -> Result:
    sleep(0)
    trial.directory.mkdir()
    network = Network(trial.datacenters, trial.directory)
    try:
        network.open()
        return _measure(trial, _start_system(trial, network))
    finally:
        network.close()
