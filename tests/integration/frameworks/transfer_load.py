"""Commits a row in two databases, a key and an event until its input ends: transfer_load.py GATEWAY

It prints the id of each transaction and the caller's result, which begins with "committed" or "failed".
"""

import os
import sys
import threading
import uuid

import assent
import psycopg2
import pymysql

GATEWAY, DEADLINE = sys.argv[1], int(os.environ["DEADLINE"])
stopping = threading.Event()


def transfer(db, connections, id):
    try:
        with db.atomic(connections, id=id, within=3) as t:
            for connection in connections.values():
                connection.cursor().execute("INSERT INTO item VALUES (%s)", [id])
            t.put(f"dc1/item/{id}", "").event("dc1/events", "item", "added", id)
    except (assent.Aborted, assent.Refused):
        return "failed"
    except assent.Unknown:
        with assent.Client(GATEWAY, timeout=DEADLINE) as patient:
            return "committed after Unknown" if patient.cancel(id) else "failed after Unknown"
    return "committed"


def work(timeout):
    db = assent.Client(GATEWAY, timeout=timeout)
    socket = f"{os.environ['WORK']}/shop/socket"
    shop = pymysql.connect(unix_socket=socket, user="app", password="sesame", database="bank")
    connections = {"ledger": psycopg2.connect(os.environ["LEDGER"]), "shop": shop}
    while not stopping.is_set():
        id = uuid.uuid4().hex
        result = transfer(db, connections, id)
        os.write(1, f"{id} {result}\n".encode())
        if result != "committed":
            stopping.wait(0.2)  # Failures must not fill the servers with prepared branches.


# The short timeout makes one caller get Unknown during the faults.
threads = [threading.Thread(target=work, args=[timeout]) for timeout in (DEADLINE, DEADLINE, DEADLINE, 0.2)]
for thread in threads:
    thread.start()
sys.stdin.read()
stopping.set()
