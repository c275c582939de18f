"""Runs blocks in 24 processes, and prints how many have committed and failed: failing_blocks.py GATEWAY SECONDS

Half of them fail at PostgreSQL's prepare, so the package has to roll back a branch that is prepared in MySQL.
"""

import multiprocessing
import os
import sys
import time

import assent
import psycopg2
import pymysql

WORK = os.environ["WORK"]
END = time.monotonic() + float(sys.argv[2])


def run(number):
    db = assent.Client(sys.argv[1])
    depot = pymysql.connect(unix_socket=f"{WORK}/depot/socket", user="app", password="sesame", database="bank")
    ledger = psycopg2.connect(host=f"{WORK}/ledger", user="app", password="sesame", dbname="bank")
    committed = failed = 0
    while time.monotonic() < END or committed + failed == 0:
        try:
            with db.atomic(depot=depot, ledger=ledger):
                depot.cursor().execute("UPDATE counter SET balance = balance + 1 WHERE id = %s", (number,))
                ledger.cursor().execute("INSERT INTO pair VALUES (%s), (%s)", [number if number % 2 else None] * 2)
            committed += 1
        except psycopg2.IntegrityError:
            failed += 1
    return committed, failed


with multiprocessing.get_context("fork").Pool(24) as pool:
    print(*map(sum, zip(*pool.map(run, range(24), 1), strict=True)))
