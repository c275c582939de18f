"""Runs `assent bench` with and without consistent points, in the cluster that bench/points/run has started."""

import json
import os
import subprocess
import sys
import time
from statistics import median

import psycopg2

import assent

REQUIRED_RATIO = 0.9
STATEMENT = "UPDATE account SET balance = balance + 1 WHERE id = $1"
place, ledger_url, shop_url, seconds, rounds = sys.argv[1:]
db, ledger, shop = assent.Client(os.environ["GATEWAY"]), psycopg2.connect(ledger_url), psycopg2.connect(shop_url)


def throughput(with_points: bool) -> float:
    command = ["assent", "bench", "--clients", "64", "--seconds", seconds, "--sql", STATEMENT, "-o", "json"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as load:
        began = time.monotonic()
        for second in range(int(seconds) if with_points else 0):
            time.sleep(max(0, began + second + 0.5 - time.monotonic()))
            if load.poll() is None:
                with db.snapshot(ledger=ledger, shop=shop):
                    pass
        return float(json.loads(load.communicate()[0])["committed_per_s"])


def ratio(points_first: bool) -> float:
    rate = {with_points: throughput(with_points) for with_points in (points_first, not points_first)}
    print(f"  {rate[False]:.0f} tx/s without points, {rate[True]:.0f} with them", flush=True)
    return rate[True] / rate[False]


result = median(ratio(number % 2 == 0) for number in range(int(rounds)))
status = json.loads(subprocess.run(["assent", "status", "-o", "json"], stdout=subprocess.PIPE, check=False).stdout)
counters = [node["counters"] for node in status["nodes"]]
held_us, points = max((node.get("database_held_us", 0), node.get("database_points", 0)) for node in counters)
print(f"{'75 ms apart' if place == 'far' else 'On loopback'}: {points} points, a mean pause of "
      f"{held_us / points / 1000:.0f} ms, and {result:.2f} of the throughput")
if place == "near" and result < REQUIRED_RATIO:
    sys.exit(f"The required ratio is {REQUIRED_RATIO}.")
