"""Prints how many updates per second 16 threads commit through $GATEWAY: journal_load.py DATABASE SECONDS"""

import os
import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import assent

THREADS = 16


def commit_until(end: float) -> int:
    database, commits = sys.argv[1], 0
    update = "UPDATE account SET balance = balance + 1 WHERE id = " + ("$1" if database == "ledger" else "?")
    with assent.Client(os.environ["GATEWAY"]) as db:
        while time.monotonic() < end:
            db.txn().sql(database, update, random.randint(1, 100_000), expect_rows=1).commit()
            commits += 1
    return commits


start = time.monotonic()
with ThreadPoolExecutor(THREADS) as pool:
    print(round(sum(pool.map(commit_until, [start + float(sys.argv[2])] * THREADS)) / (time.monotonic() - start)))
