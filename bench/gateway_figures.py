"""The measurements of bench/gateway, on the processes that it has started."""

import argparse
import http.client
import json
import os
import resource
import socket
import subprocess
import time
from pathlib import Path
from statistics import median
from typing import NamedTuple

UNIX_SOCKET = "receipts in dc1, Unix socket"
WAYS = {
    "libassent": ("library", ""),
    "libassent, with receipts in dc1": ("receipts", "dc1/"),
    "gateway, receipts in dc1": ("http", "dc1/"),
    "receipts in dc1, combined": ("combined", "dc1/"),
    UNIX_SOCKET: ("http", "dc1/"),
    "gateway, receipts everywhere": ("http", ""),
    "receipts everywhere, combined": ("combined", ""),
}


class Figures(NamedTuple):
    per_second: float
    median_ms: float
    p99_ms: float
    gateway_us: float  # processor time for one transaction
    all_us: float  # with nodes and load


def processor_seconds(*pids: int) -> float:
    fields = [Path(f"/proc/{pid}/stat").read_text().split() for pid in pids]
    return sum(int(f[13]) + int(f[14]) for f in fields) / os.sysconf("SC_CLK_TCK")


def resident_mib(pid: int) -> float:
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * resource.getpagesize() / 2**20


def measure(run: argparse.Namespace, way: str, clients: int) -> Figures:
    def used() -> tuple[float, float]:
        return processor_seconds(gateway), processor_seconds(gateway, *run.nodes) + sum(os.times()[2:4])

    mode, id_prefix = WAYS[way]
    address, gateway = (run.socket, run.gateway_at_socket) if way == UNIX_SOCKET else (str(run.port), run.gateway)
    before = used()
    command = [f"{run.build}/bench/gateway_load", mode, str(clients), str(run.seconds), address, id_prefix]
    count, seconds, median_us, p99_us = map(float, subprocess.check_output(command).split())
    processor_us = [(after - earlier) * 1e6 / count for after, earlier in zip(used(), before)]
    return Figures(count / seconds, median_us / 1000, p99_us / 1000, *processor_us)


def compare(run: argparse.Namespace, clients: int, ways: list[str], title: str = "") -> None:
    """Medians of rounds in which the ways take turns, each beside the first way."""
    rounds = [[measure(run, way, clients) for way in ways] for _ in range(run.rounds)]
    rows = [Figures(*(median(column) for column in zip(*of_way))) for of_way in zip(*rounds)]
    print(f"\n{f'clients: {clients}{title}':33}   txn/s  ratio  median ms   added  p99 ms  CPU us/txn: gateway    all")
    for way, f in zip(ways, rows):
        print(f"{way:33}{f.per_second:8.0f}{f.per_second / rows[0].per_second:7.2f}{f.median_ms:11.2f}"
              f"{f.median_ms - rows[0].median_ms:8.2f}{f.p99_ms:8.2f}{f.gateway_us:21.0f}{f.all_us:7.0f}", flush=True)


def await_text(watcher: socket.socket, text: str) -> None:
    received = b""
    while text.encode() not in received:
        piece = watcher.recv(65536)
        if not piece:
            raise SystemExit(f"a watch ended: {received!r}")
        received += piece


def put_all(port: int, keys: list[str]) -> None:
    gateway = http.client.HTTPConnection("127.0.0.1", port)
    for at in range(0, len(keys), 500):
        ops = [{"op": "put", "key": key, "value": key} for key in keys[at:at + 500]]
        gateway.request("PUT", f"/v1/txn/dc1/watched-{at}", json.dumps({"ops": ops}))
        if b'"committed"' not in (answer := gateway.getresponse().read()):
            raise SystemExit(answer.decode())


def watch(run: argparse.Namespace) -> None:
    def took() -> str:
        return f"{time.monotonic() - began:.2f} s, {processor_seconds(run.gateway) - used:.2f} s of the gateway's CPU"

    keys = [f"dc1/watched/{n}" for n in range(run.watchers)]
    began, used, mib, watchers = time.monotonic(), processor_seconds(run.gateway), resident_mib(run.gateway), []
    for key in keys:
        watchers.append(socket.create_connection(("127.0.0.1", run.port), 60))
        watchers[-1].sendall(f"GET /v1/watch?key={key} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
    for watcher in watchers:
        await_text(watcher, "event: position")
    print(f"\nopened {len(keys)} watches of one key each: {took()}, {resident_mib(run.gateway) - mib:.0f} MiB")
    began, used = time.monotonic(), processor_seconds(run.gateway)
    put_all(run.port, keys)
    for watcher, key in zip(watchers, keys):
        await_text(watcher, f'"value":"{key}"')
    print(f"wrote all keys and notified every watcher: {took()}")
    for clients in 1, 64:
        compare(run, clients, ["libassent", "gateway, receipts in dc1"], ", beside the watchers")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build")
    parser.add_argument("port", type=int)
    parser.add_argument("gateway", type=int)
    parser.add_argument("socket")
    parser.add_argument("gateway_at_socket", type=int)
    parser.add_argument("nodes", type=int, nargs="+")
    parser.add_argument("--seconds", type=float, default=3)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--watchers", type=int, default=10000)
    run = parser.parse_args()
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    print(f"{os.cpu_count()} cores, load {os.getloadavg()[0]:.1f}; medians of {run.rounds} rounds of {run.seconds} s")
    measure(run, "gateway, receipts in dc1", 64)  # creates the accounts
    for clients in 1, 64:
        compare(run, clients, list(WAYS))
    watch(run)


main()
