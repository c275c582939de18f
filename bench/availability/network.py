"""Datacenters as network namespaces on this machine, with emulated distances between them.

The namespaces are joined by a bridge in one more namespace, and none has a route to anywhere else. They
have no names, so they disappear with their processes, and those are killed when this program ends.

In each datacenter, nftables redirects incoming connections to one link of `assent-chaos links` for each
source and port. The servers need no special configuration, so Assent and etcd run behind the same links.
"""

import os
import subprocess
import sys
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

Process = subprocess.Popen[str]
Command = Sequence[str | int | Path]

DIES_WITH_PARENT = ["setpriv", "--pdeathsig", "KILL"]
COMMAND_TIMEOUT_S = 60


class SetupError(Exception):
    """A cluster could not be set up or measured."""


def become_root() -> None:
    """Prepare this program to create namespaces. That may restart it."""
    if os.geteuid() != 0:
        # In a user namespace of its own, an ordinary user may create network namespaces.
        os.execvp("unshare", ["unshare", "--user", "--map-root-user", *sys.orig_argv])
    os.environ["PATH"] += ":/usr/sbin"
    os.environ["NO_PROXY"] = "*"  # The namespaces cannot reach an HTTP proxy, which etcd would use.


def read_line(process: Process) -> str:
    """Return the next line from a process that was started with `piped`, or "" at the end."""
    assert process.stdout is not None
    return process.stdout.readline()


def address(datacenter: int) -> str:
    return f"10.77.0.{datacenter}"


class Network:
    """Datacenters are numbered from 1. Number 0 is the namespace of the bridge."""

    def __init__(self, datacenters: int, directory: Path) -> None:
        self.datacenters = range(1, datacenters + 1)
        self.directory = directory
        self._processes: list[Process] = []
        self._holders: list[int] = []
        self._proxies: dict[int, Process] = {}
        self._links: dict[tuple[int, int], list[int]] = {}

    def open(self) -> None:
        self._holders = [self._new_namespace() for _ in range(len(self.datacenters) + 1)]
        hub = ["link add bridge0 type bridge", "link set bridge0 up"]
        for dc in self.datacenters:
            hub.append(f"link add dc{dc} type veth peer name eth0 netns {self._holders[dc]}")
            hub.append(f"link set dc{dc} master bridge0 up")
        self.run(0, ["ip", "-batch", "-"], "\n".join(hub) + "\n")
        for dc in self.datacenters:
            script = f"link set lo up\naddress add {address(dc)}/24 dev eth0\nlink set eth0 up\n"
            self.run(dc, ["ip", "-batch", "-"], script)

    def close(self) -> None:
        for process in self._processes:
            process.kill()
        for process in self._processes:
            process.wait()

    # ---- processes ----

    def _new_namespace(self) -> int:
        holder = subprocess.Popen([*DIES_WITH_PARENT, "unshare", "--net", "sleep", "1d"], text=True)
        self._processes.append(holder)
        while holder.poll() is None:
            if Path(f"/proc/{holder.pid}/ns/net").readlink() != Path("/proc/self/ns/net").readlink():
                return holder.pid
            time.sleep(0.01)
        raise SetupError("cannot create a network namespace")

    def _inside(self, dc: int, command: Command) -> list[str]:
        return [*DIES_WITH_PARENT, "nsenter", f"--target={self._holders[dc]}", "--net", *map(str, command)]

    def run(self, dc: int, command: Command, stdin: str = "", *, check: bool = True) -> str:
        """Run a command in a datacenter and return its output."""
        try:
            done = subprocess.run(
                self._inside(dc, command), input=stdin, text=True, capture_output=True, check=False,
                timeout=COMMAND_TIMEOUT_S,
            )  # fmt: skip
        except subprocess.TimeoutExpired as error:
            raise SetupError(f"{command[0]} did not finish in {COMMAND_TIMEOUT_S} s") from error
        if check and done.returncode != 0:
            raise SetupError(f"{command[0]} failed: {done.stderr.strip()}")
        return done.stdout

    def start(
        self, dc: int, name: str, command: Command, env: dict[str, str] | None = None, *, piped: bool = False
    ) -> Process:
        """Start a program that logs to NAME.log. With `piped`, the caller has its input and output."""
        with (self.directory / f"{name}.log").open("w") as log:
            process = subprocess.Popen(
                self._inside(dc, command), text=True, env=os.environ | (env or {}), stderr=log,
                stdin=subprocess.PIPE if piped else subprocess.DEVNULL,
                stdout=subprocess.PIPE if piped else log,
            )  # fmt: skip
        self._processes.append(process)
        return process

    # ---- links ----

    def add_links(self, chaos: Path, target: int, ports: Iterable[int], rtt_ms: dict[int, float]) -> None:
        """Put the given ports of a datacenter behind links. `rtt_ms` has the distance of each source."""
        links = [(source, port) for port in ports for source in self.datacenters if source != target]
        command: list[str | Path] = [chaos, "links"]
        for source, port in links:
            command += ["--listen", f"{address(target)}:0", "--to", f"{address(target)}:{port}"]
            command += ["--delay", f"{round(rtt_ms[source] / 2)}ms"]
        proxy = self._proxies[target] = self.start(target, f"links{target}", command, piped=True)
        rules = ["add table ip wan", "add chain ip wan links { type nat hook prerouting priority -100; }"]
        for number, (source, port) in enumerate(links, 1):
            words = read_line(proxy).split()
            if not words:
                raise SetupError(f"the links of dc{target} did not start")
            redirect = f"tcp dport {port} dnat to {words[1]}"
            rules.append(f"add rule ip wan links ip saddr {address(source)} {redirect}")
            self._links.setdefault((source, target), []).append(number)
        rules.append("add chain ip wan loss { type filter hook input priority 0; }")
        self.run(target, ["nft", "-f", "-"], "\n".join(rules) + "\n")

    def change(self, sender: int, receiver: int, verb: str, value: str = "") -> None:
        """Apply a link command to the bytes that one datacenter sends to another, whichever connected."""
        for source, target, way in ((sender, receiver, "up"), (receiver, sender, "down")):
            proxy = self._proxies[target]
            for number in self._links[source, target]:
                print(verb, number, way, value, file=proxy.stdin, flush=True)
                answer = read_line(proxy).strip()
                if answer != "ok":
                    raise SetupError(f"the links of dc{target} refused '{verb}': {answer}")

    def drop_packets(self, sender: int, receiver: int, percent: int = 100) -> None:
        """Make the kernel discard IP packets in one direction."""
        chance = f"numgen random mod 100 < {percent}" if percent < 100 else ""
        self.run(receiver, ["nft", f"add rule ip wan loss ip saddr {address(sender)} {chance} drop"])
