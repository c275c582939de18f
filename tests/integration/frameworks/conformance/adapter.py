"""The adapter for the Python package. README.md describes the protocol."""

import asyncio
import inspect
import os
import sys
from contextlib import contextmanager, suppress
from functools import partial

import assent.django
import assent.sqlalchemy
import asyncpg
import bank
import psycopg
import psycopg2.extensions
import pymysql
from bank import DATABASES, LEDGER, WORK, db
from dbutils.pooled_db import PooledDB
from django.db import connections, transaction
from sqlalchemy import event
from sqlalchemy.orm import Session

WITHIN = 600  # A branch that the package leaves prepared outlasts the scenario.
PARENT = os.getpid()
loop = asyncio.new_event_loop()
HOOK_ERROR = ArithmeticError("the hook's own error")


def failing_hook(*_):
    raise HOOK_ERROR


def say(word, error=None):
    if os.getpid() != PARENT:
        os._exit(0)
    print(word, repr(error or "").replace("\n", " "), flush=True)


def read():
    return sys.stdin.readline().rstrip("\n").replace("\\n", "\n").split("\t")


@contextmanager
def answering():
    try:
        yield
        say("ok")
    except Exception as error:
        say("error", error)


class Driver:
    def __init__(self, kind):
        self.c = {name: self.connect(kind, name) for name in DATABASES}

    def connect(self, kind, name):
        if kind != "dbutils":
            return bank.connect(name, bank.DRIVERS[kind != "psycopg+pymysql"])
        if name == "ledger":
            return PooledDB(psycopg, conninfo=LEDGER).connection()
        return PooledDB(pymysql, read_default_file=f"{WORK}/{name}.options", autocommit=True).connection()

    def close(self):
        for connection in self.c.values():
            with suppress(Exception):
                connection.close()

    def run(self):
        with db.atomic(self.c, within=WITHIN) as self.txn:
            self.block()

    def steps(self):
        say("ok")
        while True:
            verb, *rest = read()
            if verb == "fork" and (child := os.fork()):
                yield partial(os.waitpid, child, 0)
                continue
            verb = rest[0] if verb == "fork" else verb
            self.hooked = verb == "hook"
            if verb == "raise":
                raise LookupError
            if verb in ("return", "hook"):
                return
            yield partial(getattr(self, verb), *rest)

    def block(self):
        for step in self.steps():
            with answering():
                step()

    def raw(self, name):
        return self.c[name]

    def sql(self, name, statement):
        bank.execute(self.c[name], statement)

    def bypass(self, name, statement):
        raw = self.raw(name)
        (psycopg.Cursor if isinstance(raw, psycopg.Connection) else psycopg2.extensions.cursor)(raw).execute(statement)

    def call(self, name, method):
        return getattr(self.raw(name), method)(*[True] * (method == "ping"))

    def put(self, key):
        self.txn.put(key, "")

    def id(self, id):
        self.txn.id = id

    def check(self, key):
        self.txn.check(key, exists=True)


class Django(Driver):
    def connect(self, kind, name):
        return connections[name]

    def run(self):
        with assent.django.atomic(db, bank.ALIASES, within=WITHIN) as self.txn:
            self.block()

    def raw(self, name):
        return self.c[name].connection

    def after(self, how):
        transaction.on_commit(failing_hook, using="ledger", robust=how == "robust")


class Sqlalchemy(Driver):
    txn = property(lambda self: assent.sqlalchemy.transaction(db, self.session))

    def connect(self, kind, name):
        assent.sqlalchemy.enlist(db, {name: (engine := bank.engine(name))}, within=WITHIN)
        return engine

    def close(self):
        for engine in self.c.values():
            assert engine.pool.checkedout() == 0
            engine.dispose()

    def run(self):
        with Session(twophase=True) as self.session, self.session.begin():
            event.listen(self.session, "before_commit", lambda _: self.hooked and self.block())
            self.block()

    def raw(self, name):
        return self.session.connection({"bind": self.c[name]}).connection.dbapi_connection

    def sql(self, name, statement):
        self.session.connection({"bind": self.c[name]}).exec_driver_sql(statement)

    def after(self, _):
        event.listen(self.session, "after_commit", failing_hook)


class Asyncio(Driver):
    client = assent.AsyncClient(bank.GATEWAY, timeout=bank.DEADLINE)

    def __init__(self, kind):
        opening = psycopg.AsyncConnection.connect(LEDGER) if kind != "asyncpg" else asyncpg.connect(
            host=f"{WORK}/ledger", user="app", database="bank", server_settings={"options": os.environ["PGOPTIONS"]})
        self.c = {"ledger": loop.run_until_complete(opening)}

    def close(self):
        loop.run_until_complete(self.c["ledger"].close())

    def run(self):
        loop.run_until_complete(self.block())

    async def block(self):
        async with self.client.atomic(self.c, within=WITHIN) as self.txn:
            for step in self.steps():
                with answering():
                    if inspect.isawaitable(result := step()):
                        await result

    def sql(self, name, statement):
        return self.c[name].execute(statement)

    def cancel(self):
        asyncio.current_task().cancel()
        return loop.create_future()


KINDS = {"django": Django, "sqlalchemy": Sqlalchemy, "psycopg-async": Asyncio, "asyncpg": Asyncio}
driver = None
while (fields := read()) != [""]:
    if fields[0] == "spawn":
        if child := os.fork():
            os.waitpid(child, 0)
        else:
            PARENT, loop = os.getpid(), asyncio.new_event_loop()
        say("ok", PARENT)
        continue
    if fields[0] == "open":
        os.environ["PGOPTIONS"] = fields[2]
        with answering():
            previous, driver = driver, KINDS.get(fields[1], Driver)(fields[1])
            if previous:
                previous.close()
        continue
    try:
        driver.run()
        say("committed")
    except (Exception, asyncio.CancelledError) as error:
        answer = {assent.Mixed: "mixed", assent.Unknown: "unknown"}.get(type(error), "failed")
        say("hook-error" if error is HOOK_ERROR else answer, error)
