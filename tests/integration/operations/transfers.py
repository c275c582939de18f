"""Moves money from ledger to shop in atomic blocks until SIGTERM: transfers.py GATEWAY ACCOUNT...

Each account has its own thread. The program prints the Unix time and the result of each transfer.
"""

import os
import signal
import sys
import threading
import time

import assent
import psycopg2
import pymysql

stopping = threading.Event()


def work(account: str) -> None:
    db = assent.Client(sys.argv[1], timeout=int(os.environ["DEADLINE"]))
    socket = f"{os.environ['WORK']}/shop/socket"
    shop = pymysql.connect(unix_socket=socket, user="app", password="sesame", database="bank")
    ledger = psycopg2.connect(os.environ["LEDGER"])
    while not stopping.wait(0.02):
        result = "committed"
        try:
            with db.atomic(ledger=ledger, shop=shop):
                ledger.cursor().execute("UPDATE account SET balance = balance - 1 WHERE name = %s", [account])
                shop.cursor().execute("UPDATE account SET balance = balance + 1 WHERE name = %s", [account])
        except (assent.Aborted, assent.Refused, assent.Unknown) as error:
            result = f"{type(error).__name__} {error.reason}"
        os.write(1, f"{time.time():.3f} {result}\n".encode())


signal.signal(signal.SIGTERM, lambda *_: stopping.set())
threads = [threading.Thread(target=work, args=[account]) for account in sys.argv[2:]]
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
