"""The blocks of bench/locks/run. Usage: lock_waits.py deadlocks|waits COUNT"""

import contextlib
import itertools
import os
import random
import statistics
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import assent
import psycopg2.errors
import pymysql

THREADS = 256
HOT_ROWS = 8
PAUSE_SECONDS = 1.5
DEADLOCK = 1213

db = assent.Client(os.environ["GATEWAY"])
Connections = dict[str, Any]


class Undo(Exception):
    """It rolls a block back."""


def connect() -> Connections:
    return {"ledger": psycopg2.connect(os.environ["LEDGER_URL"]),
            "shop": pymysql.connect(host="127.0.0.1", port=int(os.environ["SHOP_PORT"]), user="root", database="bench")}


def lock(connection: Any, row: int) -> None:
    connection.cursor().execute("UPDATE account SET balance = balance + 1 WHERE id = %s", (row,))


def is_deadlock(error: Exception) -> bool:
    return isinstance(error, psycopg2.errors.DeadlockDetected) or error.args[:1] == (DEADLOCK,)


def cross(connections: Connections, order: list[str], both_hold: threading.Barrier) -> float | None:
    """Returns the seconds for which the second statement has waited, or None if the block was the victim."""
    try:
        with db.atomic(connections):
            lock(connections[order[0]], 1)
            both_hold.wait()
            began = time.monotonic()
            lock(connections[order[1]], 1)
            return time.monotonic() - began
    except Exception as error:
        if not is_deadlock(error):
            raise
        return None


def deadlocks(count: int) -> None:
    waits: list[float] = []
    with ThreadPoolExecutor(2) as threads:
        for _ in range(count):
            both_hold = threading.Barrier(2)
            blocks = [threads.submit(cross, connect(), order, both_hold)
                      for order in (["ledger", "shop"], ["shop", "ledger"])]
            [survivor] = [wait for block in blocks if (wait := block.result()) is not None]
            waits.append(survivor)
    print(f"{count} deadlocks with MariaDB 80 ms away: the survivor has its lock after "
          f"{statistics.median(waits):.2f} s ({min(waits):.2f} to {max(waits):.2f})")


def hold_rows(stop: threading.Event) -> None:
    """Keeps all hot rows of one database locked for a while, so that every running block has a long wait."""
    connections = connect()
    for database in itertools.takewhile(lambda _: not stop.wait(0.5), itertools.cycle(connections)):
        with db.atomic(connections):
            for row in range(1, HOT_ROWS + 1):
                lock(connections[database], row)
            time.sleep(PAUSE_SECONDS)


def queue(count: int) -> tuple[int, int]:
    """Runs blocks that all lock in one order. Returns the numbers of long waits and of cancelled blocks."""
    connections, long_waits, cancelled = connect(), 0, 0
    for _ in range(count):
        began, row = time.monotonic(), random.randint(1, HOT_ROWS)
        try:
            with contextlib.suppress(Undo), db.atomic(connections):
                for database in random.choice([["ledger", "shop"], ["shop"]]):
                    lock(connections[database], row)
                long_waits += time.monotonic() - began > 1
                if random.random() < 0.9:  # A rollback frees the session sooner, and reuses it faster.
                    raise Undo
        except Exception as error:
            if not is_deadlock(error):
                raise
            cancelled += 1
    return long_waits, cancelled


def waits(count: int) -> None:
    stop, each = threading.Event(), -(-count // THREADS)
    with ThreadPoolExecutor(THREADS + 1) as threads:
        holder = threads.submit(hold_rows, stop)
        try:
            long_waits, cancelled = map(sum, zip(*threads.map(queue, [each] * THREADS), strict=True))
        finally:
            stop.set()
        holder.result()
    print(f"{each * THREADS} blocks without a cycle: {long_waits} have waited for more than a second, "
          f"and {cancelled} were cancelled")
    sys.exit(cancelled > 0)


if __name__ == "__main__":
    {"deadlocks": deadlocks, "waits": waits}[sys.argv[1]](int(sys.argv[2]))
