"""Serves the seat service that seat_cases.py describes, with each driver: through WSGI on a port, and ASGI on the next.

    seats.py PORT
"""

import json
import os
import socket
import sqlite3
import sys
import threading
import time
from contextlib import suppress
from socketserver import ThreadingMixIn
from wsgiref.simple_server import WSGIRequestHandler, WSGIServer, make_server

import MySQLdb
import psycopg
import psycopg2
import pymysql
import uvicorn

from assent.service import AsgiApp, Refusal, Service, WsgiApp, read_secrets

WORK = os.environ["WORK"]
LOGIN = {"user": "app", "password": "sesame", "database": "bank"}
DRIVERS = {
    "ledger": lambda: psycopg.connect(os.environ["LEDGER"], row_factory=psycopg.rows.dict_row),
    "ledger-psycopg2": lambda: with_autocommit(psycopg2.connect(os.environ["LEDGER"])),
    "shop": lambda: pymysql.connect(unix_socket=f"{WORK}/shop/socket", ssl_disabled=True, **LOGIN),
    "depot": lambda: MySQLdb.connect(unix_socket=f"{WORK}/depot/socket", autocommit=True, **LOGIN),
    "sqlite": lambda: sqlite3.connect(f"{WORK}/seats.db", int(os.environ["DEADLINE"]), check_same_thread=False),
}
deadlocked = set()


def with_autocommit(connection):
    connection.autocommit = True
    return connection


def inject_fault(tx, call):
    fault = call.payload.get("faults", {}).get(call.step)
    if fault in ("pause", "refuse"):
        time.sleep(0.02)
    if fault == "refuse":
        raise Refusal("no seats\r\nto Zürich")
    if fault == "raise":
        raise KeyError("a private detail")
    if fault == "roll back":
        tx.cursor().execute("ROLLBACK")
    if fault == "ignore an error":
        with suppress(Exception):
            tx.cursor().execute("SELECT 1 / 0")
    if fault == "disconnect":
        tx.cursor().execute("SELECT pg_terminate_backend(pg_backend_pid())")
    if fault == "deadlock once" and call.id not in deadlocked:
        deadlocked.add(call.id)
        tx.cursor().execute("SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213" if hasattr(tx, "get_server_info")
                            else "DO $$ BEGIN RAISE deadlock_detected; END $$")


def move(tx, call, source, target):
    seats = int(call.payload["seats"])
    tx.cursor().execute(f"UPDATE seat SET {source} = {source} - {seats}, {target} = {target} + {seats}")
    inject_fault(tx, call)


def prepare(tx, call):
    move(tx, call, "available", "reserved")
    if "result_length" in call.payload:
        return "x" * call.payload["result_length"] or None
    return {"ticket": os.urandom(8).hex(), "note": call.payload.get("note")}


class Seats:
    def __init__(self, driver, **options):
        self.driver = driver
        self.taken = []
        self.reader, self.lock = None, threading.Lock()
        self.service = Service(self.connect, secrets=read_secrets(f"{WORK}/secrets"), prepare=prepare,
                               commit=lambda tx, call: move(tx, call, "reserved", "sold"),
                               abort=lambda tx, call: move(tx, call, "reserved", "available"), **options)
        self.service.create_table()

    def connect(self):
        self.taken.append(None)
        return self.driver()

    def get(self, page):
        if page != "state":
            return json.dumps(self.service.purge() if page == "purge" else len(self.taken)).encode()
        with self.lock:
            self.reader = self.reader or self.driver()
            cursor = self.reader.cursor()
            cursor.execute("SELECT available, reserved, sold FROM seat")
            [row] = cursor.fetchall()
            self.reader.rollback()
        names = ("available", "reserved", "sold")
        return json.dumps(row if isinstance(row, dict) else dict(zip(names, row, strict=True))).encode()


services = {f"/{name}": Seats(driver) for name, driver in DRIVERS.items()}
services |= {f"/{name}/forever": Seats(driver, retention=365 * 24 * 3600) for name, driver in DRIVERS.items()}


def wsgi(environ, start_response):
    base, page = environ["PATH_INFO"].rsplit("/", 1)
    if page == "assent":
        return WsgiApp(services[base].service)(environ, start_response)
    start_response("200 OK", [("content-type", "application/json")])
    return [services[base].get(page)]


async def asgi(scope, receive, send):
    base, page = scope.get("path", "/sqlite/assent").rsplit("/", 1)  # The lifespan scope has no path.
    if page == "assent":
        return await AsgiApp(services[base].service)(scope, receive, send)
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": services[base].get(page)})


class Server(ThreadingMixIn, WSGIServer):
    request_queue_size = 128
    daemon_threads = True


class QuietHandler(WSGIRequestHandler):
    def log_message(self, *_):
        pass


port = int(sys.argv[1])
threading.Thread(target=make_server("127.0.0.1", port, wsgi, Server, QuietHandler).serve_forever, daemon=True).start()
listener = socket.create_server(("127.0.0.1", port + 1))
print("listening", flush=True)
uvicorn.Server(uvicorn.Config(asgi, lifespan="on", log_level="warning")).run([listener])
