"""The two systems under test. Each has one replica of all keys in every datacenter."""

import json
import re
import struct
import sys
import time
from pathlib import Path

from network import Command, Network, Process, SetupError, address

LEADER_TIMEOUT_S = 60


class Assent:
    """A cluster as `assent init` creates it: one coordinator and one participant in each datacenter."""

    name = "Assent"

    def __init__(self, network: Network, build: Path, daemons: Path) -> None:
        self.network, self.build, self.daemons = network, build, daemons
        self.directory = network.directory / "cluster"
        self.file = self.directory / "cluster.yaml"
        self.ports: dict[int, list[int]] = {dc: [] for dc in network.datacenters}
        self.processes: dict[int, list[Process]] = {dc: [] for dc in network.datacenters}

    def configure(self) -> None:
        def relocate(node: re.Match[str]) -> str:
            dc, port = int(node["dc"]), int(node["port"])
            self.ports[dc].append(port)
            return f"{node['head']}{address(dc)}:{port}"

        count = len(self.network.datacenters)
        self.network.run(1, [self.daemons / "assent", "init", self.directory, "--datacenters", count])
        pattern = r'(?P<head>datacenter: "dc(?P<dc>\d+)"\s+address: ")127\.0\.0\.1:(?P<port>\d+)'
        self.file.write_text(re.sub(pattern, relocate, self.file.read_text()))

    def start(self) -> None:
        for dc in self.network.datacenters:
            for role in "cp":
                self.start_node(dc, f"dc{dc}-{role}")

    def start_node(self, dc: int, node: str) -> None:
        role = "coordinator" if node.endswith("-c") else "participant"
        self._disk_file(node).write_bytes(struct.pack("=II", 0, 0))
        env = {
            "LD_PRELOAD": str(self.build / "chaos/preload/slow_disk.so"),
            "ASSENT_CHAOS_DISK": str(self._disk_file(node)),
        }
        command: list[str | Path] = [self.daemons / f"assent-{role}", "--cluster", self.file]
        command += ["--node", node, "--data", self.directory / node]
        self.processes[dc].append(self.network.start(dc, node, command, env))

    def client(self, dc: int) -> Command:
        return [self.build / "bench/availability/client", self.directory, dc]

    def _disk_file(self, node: str) -> Path:
        """Return the node's `struct slow_disk`, which chaos/preload/slow_disk.h defines."""
        return self.directory / f"{node}.disk"

    def delay_disk(self, node: str, delay_ms: int) -> None:
        with self._disk_file(node).open("r+b") as file:
            if struct.unpack("=II", file.read())[1] == 0:
                raise SetupError(f"{node} did not load slow_disk.so")
            file.seek(0)
            file.write(struct.pack("=I", delay_ms))

    def cluster_map(self, dc: int) -> tuple[int, set[str]]:
        """Return the number of the cluster map, and the replicas that are not in sync."""
        command: Command = [self.daemons / "assent", "map", "--cluster", self.file, "--dc", f"dc{dc}"]
        found = json.loads(self.network.run(dc, [*command, "--timeout", "3s", "-o", "json"]))
        written = [prefix for prefix in found["prefixes"] if prefix["prefix"] != "_txn/"]  # That one has standbys.
        replicas = [replica for prefix in written for replica in prefix["replicas"]]
        return found["number"], {r["participant"] for r in replicas if r["state"] != "full"}


class Etcd:
    """One member in each datacenter, with default settings and the leader in dc1."""

    name = "etcd"

    def __init__(self, network: Network) -> None:
        self.network = network
        self.ports = {dc: [2380] for dc in network.datacenters}
        self.processes: dict[int, list[Process]] = {}

    def configure(self) -> None:
        """Do nothing, because etcd takes its configuration from the command line."""

    def start(self) -> None:
        members = ",".join(f"dc{dc}=http://{address(dc)}:2380" for dc in self.network.datacenters)
        for dc in self.network.datacenters:
            peer, client = f"http://{address(dc)}:2380", f"http://{address(dc)}:2379"
            command: list[str | Path] = ["etcd", "--name", f"dc{dc}"]
            command += ["--data-dir", self.network.directory / f"etcd{dc}"]
            command += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]
            command += ["--listen-client-urls", client, "--advertise-client-urls", client]
            command += ["--initial-cluster", members]
            self.processes[dc] = [self.network.start(dc, f"etcd{dc}", command)]
        deadline = time.monotonic() + LEADER_TIMEOUT_S
        while not self._leads_in_dc1():
            if time.monotonic() > deadline:
                raise SetupError("etcd did not elect its leader in dc1")
            time.sleep(0.5)

    def _leads_in_dc1(self) -> bool:
        """Return whether dc1 has the leader, and ask for a transfer if it does not."""
        endpoints = ",".join(f"{address(dc)}:2379" for dc in self.network.datacenters)
        etcdctl = ["etcdctl", "--endpoints", endpoints]
        try:
            status = json.loads(self.network.run(1, [*etcdctl, "endpoint", "status", "-w", "json"]))
            first = status[0]["Status"]
            if first.get("leader") == first["header"]["member_id"]:
                return True
            self.network.run(1, [*etcdctl, "move-leader", f"{first['header']['member_id']:x}"])
        except SetupError:
            pass  # The members are still starting, or have no leader yet.
        return False

    def client(self, dc: int) -> Command:
        return [sys.executable, Path(__file__).with_name("etcd_client.py"), f"{address(dc)}:2379", dc]


System = Assent | Etcd
