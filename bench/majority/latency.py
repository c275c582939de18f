"""The latency of a write from each datacenter of a healthy cluster, compared with etcd."""

import time
from argparse import Namespace

from cluster import (
    AT_ALL,
    DATACENTERS,
    FIRST,
    IRELAND,
    NAMES,
    SECOND,
    TOKYO,
    VIRGINIA,
    WARM_UP_S,
    WRITERS,
    Cluster,
    Write,
    majority_rtt_ms,
    open_cluster,
    open_network,
    parse_writes,
    start_behind_links,
    start_writers,
    stop_writers,
)
from network import SetupError, read_line
from systems import Etcd
from table import markdown, percentile
from trial import PAUSE_MS, sleep

SECONDS = 8
LIMIT_MS = {VIRGINIA: 92, IRELAND: 92, TOKYO: 160}

Column = dict[int, list[Write]]  # By the client's datacenter.


def _measure_assent(cluster: Cluster, *prefixes: str) -> Column:
    writers = start_writers(cluster, *prefixes)
    begin_s = time.monotonic()
    sleep(SECONDS)
    stop_writers(writers.values())
    return {dc: [w for w in writers[dc].writes() if w.begin_s > begin_s] for dc in DATACENTERS}


def _measure_etcd(options: Namespace) -> Column:
    with open_network(options.directory / "latency-etcd") as network:
        etcd = Etcd(network)
        start_behind_links(etcd, options.build)
        load = [len(DATACENTERS), WRITERS, PAUSE_MS]
        clients = {dc: network.start(dc, f"client{dc}", [*etcd.client(dc), *load], piped=True) for dc in DATACENTERS}
        if any(read_line(client) != "ready\n" for client in clients.values()):
            raise SetupError("a client of etcd could not commit")
        begin_s = time.monotonic() + WARM_UP_S
        sleep(WARM_UP_S + SECONDS)
        writes = {dc: parse_writes(client.communicate()[0]) for dc, client in clients.items()}
    return {dc: [w for w in writes[dc] if w.begin_s > begin_s] for dc in DATACENTERS}


def _percentile(writes: list[Write], percent: int) -> float:
    return percentile([w.took_ms for w in writes], percent)


def _misses(heading: str, column: Column) -> list[str]:
    misses = []
    for dc, writes in column.items():
        if failed := sum(not w.succeeded for w in writes):
            misses.append(f"{heading}: {failed} writes from {NAMES[dc]} failed")
        if (p50 := _percentile(writes, 50)) > LIMIT_MS[dc]:
            misses.append(f"{heading}: p50 from {NAMES[dc]} is {p50:.1f} ms (limit {LIMIT_MS[dc]})")
    return misses


def measure(options: Namespace) -> list[str]:
    with open_cluster(options, "latency") as cluster:
        columns = {
            "one majority prefix": _measure_assent(cluster, FIRST),
            "two majority prefixes": _measure_assent(cluster, FIRST, SECOND),
        }
        misses = [miss for heading, column in columns.items() for miss in _misses(heading, column)]
        columns["writes: all"] = _measure_assent(cluster, AT_ALL)
    if options.etcd == "yes":
        columns["etcd"] = _measure_etcd(options)
    rows = [
        [NAMES[dc], f"{majority_rtt_ms(dc):.0f}", str(LIMIT_MS[dc])]
        + [f"{_percentile(c[dc], 50):.1f} ({_percentile(c[dc], 99):.0f})" for c in columns.values()]
        for dc in DATACENTERS
    ]
    print(f"\nWrite latency in ms as p50 (p99), with {WRITERS} writers in each datacenter for {SECONDS} s.")
    print("The primaries and etcd's leader are in Virginia.\n")
    print(markdown(rows, ["write from", "RTT to a majority", "limit of p50", *columns], (0,)), end="\n\n", flush=True)
    return misses
