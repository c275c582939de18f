"""The Python application of cost.py. It has one thread."""

import os
import random
import sys
import time

import assent
import psycopg2
import pymysql

db = assent.Client(os.environ["GATEWAY"])
ledger = psycopg2.connect(os.environ["LEDGER_URL"])
shop = pymysql.connect(host="127.0.0.1", port=int(os.environ["SHOP_PORT"]), user="root", database="bench")


def work(account: int) -> None:
    ledger.cursor().execute(f"UPDATE account SET balance = balance - 1 WHERE id = {account}")
    shop.cursor().execute(f"UPDATE account SET balance = balance + 1 WHERE id = {account}")


def block(account: int) -> None:
    with db.atomic(ledger=ledger, shop=shop):
        work(account)


def bare(account: int) -> None:
    ledger.tpc_begin("bare")
    shop.query("XA START 'bare'")
    work(account)
    ledger.tpc_prepare()
    shop.query("XA END 'bare'")
    shop.query("XA PREPARE 'bare'")
    ledger.tpc_commit()
    shop.query("XA COMMIT 'bare'")


for way, _, seconds, accounts in map(str.split, sys.stdin):
    transfers, deadline = 0, time.monotonic() + int(seconds)
    while time.monotonic() < deadline:
        {"Assent": block, "bare": bare}[way](random.randint(1, int(accounts)))
        transfers += 1
    print("done", transfers, 0, flush=True)
