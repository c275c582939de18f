"""The clients of bench/takeover/run. Each transfers money between its own rows in two databases, in atomic blocks.

    latency BLOCKS  prints the median seconds of one client's blocks.
    rate SECONDS    prints the blocks per second of all clients.
    blocks          prints "CLIENT BEGAN ENDED RESULT" for each block, until $WORK/stop exists.
    prepared        prints the time and the participants that have prepared transactions, until then too.
"""

import os
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from itertools import islice, takewhile
from pathlib import Path
from statistics import median
from typing import Any, NamedTuple

import psycopg2
import pymysql

import assent

CLIENTS = int(os.environ["CLIENTS"])
WARM_UP_SECONDS = 4
PAUSE_SECONDS = 0.05
WORK = Path(os.environ["WORK"])
UPDATE = "UPDATE account SET balance = balance + %s WHERE name = %s"
db = assent.Client(os.environ["GATEWAY"])


class Block(NamedTuple):
    began: float
    ended: float
    result: str


def connect() -> tuple[Any, Any]:
    return (psycopg2.connect(host=f"{WORK}/ledger", user="app", dbname="bank"),
            pymysql.connect(unix_socket=f"{WORK}/shop/socket", user="app", password="sesame", database="bank"))


def transfers(client: int) -> Iterator[Block]:
    ledger, shop = connect()
    while True:
        began = time.time()
        try:
            with db.atomic(ledger=ledger, shop=shop):
                ledger.cursor().execute(UPDATE, (-1, str(client)))
                shop.cursor().execute(UPDATE, (1, str(client)))
        except assent.Error as error:
            yield Block(began, time.time(), error.reason)
            time.sleep(PAUSE_SECONDS)
        else:
            yield Block(began, time.time(), "committed")


def latency(count: int) -> float:
    blocks = list(islice(transfers(0), count))
    if failures := {block.result for block in blocks} - {"committed"}:
        sys.exit(f"Blocks have failed: {failures}")
    return median(block.ended - block.began for block in blocks)


def rate(seconds: float) -> float:
    start = time.time() + WARM_UP_SECONDS

    def commits(client: int) -> int:
        blocks = takewhile(lambda block: block.ended < start + seconds, transfers(client))
        return sum(block.ended >= start and block.result == "committed" for block in blocks)

    return sum(ThreadPoolExecutor(CLIENTS).map(commits, range(CLIENTS))) / seconds


def print_blocks(client: int) -> None:
    for block in takewhile(lambda _: not (WORK / "stop").exists(), transfers(client)):
        os.write(sys.stdout.fileno(), f"{client} {block.began} {block.ended} {block.result}\n".encode())


def print_prepared() -> None:
    ledger, shop = (connection.cursor() for connection in connect())
    ledger.connection.autocommit = True
    while not (WORK / "stop").exists():
        ledger.execute("SELECT gid FROM pg_prepared_xacts")
        shop.execute("XA RECOVER")
        names = [row[0] for row in ledger] + [os.fsdecode(row[3]) for row in shop]
        print(time.time(), *{name.rpartition("-")[0] for name in names})
        time.sleep(PAUSE_SECONDS)


match sys.argv[1:]:
    case ["latency", number]:
        print(latency(int(number)))
    case ["rate", number]:
        print(rate(float(number)))
    case ["blocks"]:
        list(ThreadPoolExecutor(CLIENTS).map(print_blocks, range(CLIENTS)))
    case ["prepared"]:
        print_prepared()
    case _:
        sys.exit(__doc__)
