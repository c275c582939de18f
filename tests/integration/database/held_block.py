"""Moves one unit from ledger to depot, and prints the answer: held_block.py GATEWAY STEP

The prepare in MySQL waits for the user lock `gate` before its statement with that number. With the step `rollback`,
PostgreSQL rejects its prepare instead, after MySQL has prepared.
"""

import os
import sys
import uuid

import assent
import psycopg2
import pymysql
from assent.transport.names import Template

WORK, STEP = os.environ["WORK"], sys.argv[2]
usual = Template.prepare


def held(template, name, id, overlaps):
    statements = usual(template, name, id, overlaps)
    if len(statements) > 1 and STEP != "rollback":
        assert overlaps and len(statements) == 5, statements
        statements.insert(int(STEP), "DO GET_LOCK('gate', 600)")
    return statements


Template.prepare = held
depot = pymysql.connect(unix_socket=f"{WORK}/depot/socket", user="app", password="sesame", database="bank")
ledger = psycopg2.connect(host=f"{WORK}/ledger", user="app", password="sesame", dbname="bank")
db = assent.Client(sys.argv[1], timeout=int(os.environ["DEADLINE"]))
try:
    with db.atomic(depot=depot, ledger=ledger, id=uuid.uuid4().hex if STEP == "rollback" else None, within=5):
        depot.cursor().execute("UPDATE account SET balance = balance + 1 WHERE name = 'bob'")
        ledger.cursor().execute("UPDATE account SET balance = balance - 1 WHERE name = 'alice'")
        if STEP == "rollback":
            ledger.cursor().execute("INSERT INTO pair VALUES (1), (1)")
    print("committed")
except assent.Unknown:
    print("unknown")
except (assent.Aborted, assent.Refused, psycopg2.Error, pymysql.Error):
    print("failed")
