"""Commits a branch in each database and a key until it is killed, and prints the ids: hand_over.py GATEWAY NAME..."""

import os
import sys
import time
import uuid

import assent
import psycopg2
import pymysql


def connect(name):
    if name != "ledger":
        socket = f"{os.environ['WORK']}/{name}/socket"
        return pymysql.connect(unix_socket=socket, user="app", password="sesame", database="bank", autocommit=True)
    connection = psycopg2.connect(os.environ["LEDGER"])
    connection.autocommit = True
    return connection


def commit_one(db, connections):
    id = uuid.uuid4().hex
    txn = db.txn().put(f"dc1/item/{id}", "")
    for name, connection in connections.items():
        branch = db.new_branch(name, within=3)
        with connection.cursor() as cursor:
            for statement in [*branch.begin, f"INSERT INTO item VALUES ('{id}')", *branch.prepare]:
                cursor.execute(statement)
        txn.branch(branch.name)
    txn.commit()
    os.write(1, f"{id}\n".encode())


db = assent.Client(sys.argv[1])
while True:
    try:
        connections = {name: connect(name) for name in sys.argv[2:]}
        while True:
            commit_one(db, connections)
    except (assent.Aborted, assent.Refused, assent.Unknown, psycopg2.Error, pymysql.Error):
        time.sleep(0.2)
