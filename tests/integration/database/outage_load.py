"""Runs transfers from ledger to shop in four threads, until a file appears. test_outage.sh starts it."""

import os
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor

import assent
import psycopg2
import pymysql

client = assent.Client([os.environ["GATEWAY"]], timeout=int(os.environ["DEADLINE"]))


def transfer(account):
    ledger = psycopg2.connect(os.environ["LEDGER"])
    shop = pymysql.connect(unix_socket=os.environ["WORK"] + "/shop/socket", user="app", password="sesame",
                           database="bank", ssl_disabled=True)
    name = uuid.uuid4().hex
    try:
        with client.atomic({"ledger": ledger, "shop": shop}):
            for connection, change in (ledger, -1), (shop, 1):
                cursor = connection.cursor()
                cursor.execute("UPDATE account SET balance = balance + %s WHERE name = %s", (change, account))
                cursor.execute("INSERT INTO transfer VALUES (%s, 1)", (name,))
        return "committed"
    except (assent.Aborted, assent.Refused, assent.Unknown, assent.Mixed) as error:
        return type(error).__name__
    finally:
        ledger.close()
        shop.close()


def work(account):
    while not os.path.exists(sys.argv[1]):
        os.write(1, f"{transfer(account)}\n".encode())


with ThreadPoolExecutor(4) as threads:
    list(threads.map(work, ["a0", "a1", "a2", "a3"]))
