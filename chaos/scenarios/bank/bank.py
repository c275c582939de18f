"""A bank that moves money from PostgreSQL to MariaDB in atomic blocks. The script `bank` starts it."""

import contextlib
import os
import random
import signal
import sys
import threading
import time
import uuid
from typing import Any, Callable

import assent
import psycopg2
import pymysql

env = os.environ
db = assent.Client(env["ASSENT_URLS"].split(","))
stopping = threading.Event()

Connections = dict[str, Any]  # The keys are the names of the participants.
Transfer = Callable[[Connections, str], None]


def connect(connections: Connections) -> None:
    connections["ledger"] = psycopg2.connect(env["LEDGER_URL"])
    connections["shop"] = pymysql.connect(host=env["SHOP_HOST"], port=int(env["SHOP_PORT"]), user=env["SHOP_USER"],
                                          password=env["SHOP_PASSWORD"], database=env["SHOP_DATABASE"])


def disconnect(connections: Connections) -> None:
    while connections:
        with contextlib.suppress(pymysql.Error):  # PyMySQL refuses to close a connection twice.
            connections.popitem()[1].close()


def book(connection: Any, transfer_id: str, amount: int) -> None:
    """Records one side of a transfer. A trigger adds the amount to the account."""
    account = random.randint(1, int(env["BANK_ACCOUNTS"]))
    connection.cursor().execute("INSERT INTO transfer VALUES (%s, %s, %s)", (transfer_id, account, amount))


def transfer_atomically(connections: Connections, transfer_id: str) -> None:
    sides = [("ledger", -10), ("shop", 10)]
    if env.get("BANK_ORDER") == "random":
        random.shuffle(sides)
    is_first = True

    def block() -> contextlib.AbstractContextManager[assent.Atomic]:
        nonlocal is_first
        if not is_first or not connections:  # A failed attempt may have lost a connection.
            disconnect(connections)
            connect(connections)
        is_first = False
        return db.atomic({name: connections[name] for name, _ in sides})

    def move(_: assent.Atomic) -> None:
        for name, amount in sides:
            book(connections[name], transfer_id, amount)

    if env.get("BANK_RETRY") == "1":
        db.retry(block, move)
    else:
        with block() as t:
            move(t)


def transfer_separately(connections: Connections, transfer_id: str) -> None:
    """A failure between the two commits loses the money."""
    if not connections:
        connect(connections)
    for name, amount in ("ledger", -10), ("shop", 10):
        book(connections[name], transfer_id, amount)
        connections[name].commit()


def answer_of(error: Exception) -> str:
    if isinstance(error, assent.Unknown):
        return "unknown"
    if isinstance(error, assent.Mixed):
        return "mixed"
    return "failed"  # After any other error, including a driver's, nothing has committed.


def attempt(transfer: Transfer, connections: Connections) -> bool:
    """Runs one transfer, prints its answer for assent-chaos, and returns whether it has committed."""
    transfer_id, began = str(uuid.uuid4()), time.monotonic()
    answer, reason = "committed", ""
    try:
        transfer(connections, transfer_id)
    except Exception as error:
        answer, reason = answer_of(error), " ".join(str(error).split())
        disconnect(connections)  # They may be broken, so the next attempt opens new ones.
    milliseconds = 1000 * (time.monotonic() - began)
    os.write(1, f"attempt {transfer_id} {answer} {milliseconds:.1f} {reason}\n".encode())
    return answer == "committed"


def work() -> None:
    transfer = transfer_separately if env.get("BANK_BROKEN") == "1" else transfer_atomically
    connections: Connections = {}
    while not stopping.is_set():
        if not attempt(transfer, connections):
            stopping.wait(0.1)


def main() -> None:
    if sys.argv[1] == "separately":
        connections: Connections = {}
        connect(connections)
        sys.exit(0 if all(attempt(transfer_separately, connections) for _ in range(10)) else 1)
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    threads = [threading.Thread(target=work, daemon=True) for _ in range(int(env["BANK_THREADS"]))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


if __name__ == "__main__":
    main()
