"""The adapter for the Python package. README.md describes the protocol."""

import asyncio
import inspect
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress
from functools import partial

import assent.django
import assent.sqlalchemy
import asyncpg
import bank
import psycopg
import psycopg2.extensions
import pymysql
import sqlalchemy.exc
from assent.django.config import config
from bank import DATABASES, LEDGER, WORK
from dbutils.pooled_db import PooledDB
from django.conf import settings
from django.db import IntegrityError, connections, transaction
from django_observers import around
from sqlalchemy import event
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.util import await_only, greenlet_spawn

WITHIN = 600  # A branch that the package leaves prepared outlasts the scenario.
PARENT = os.getpid()
loop = asyncio.new_event_loop()
HOOK_ERROR = ArithmeticError("the hook's own error")
METHODS = {"txn": "keys_alone", "run": "run_alone", "independent-txn": "independent_txn"}
heard, listeners = [], ExitStack()


def failing_hook(*_):
    raise HOOK_ERROR


def say(word, error=None):
    if os.getpid() != PARENT:
        os._exit(0)
    root = error  # A framework wraps the driver's error, whose notes the traceback still shows.
    while getattr(root, "__cause__", None):
        root = root.__cause__
    print(word, repr(error or "").replace("\n", " "), *getattr(root, "__notes__", ()), flush=True)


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
    integrity = psycopg.IntegrityError, psycopg2.IntegrityError, asyncpg.UniqueViolationError
    within, asked, mode = WITHIN, None, ""
    is_partial = property(lambda self: self.mode == "partial")

    def __init__(self, kind):
        self.c = {name: self.connect(kind, name) for name in DATABASES}

    def connect(self, kind, name):
        if kind != "dbutils":
            return bank.connect(name, bank.DRIVERS[kind != "psycopg+pymysql"])
        if name == "ledger":
            return PooledDB(psycopg, conninfo=bank.LEDGER).connection()
        return PooledDB(pymysql, read_default_file=f"{WORK}/{name}.options", autocommit=True).connection()

    def close(self):
        for connection in self.c.values():
            with suppress(Exception):
                connection.close()

    def run(self):
        with db.atomic({"ledger": self.c["ledger"]} if self.is_partial else self.c, within=self.within) as self.txn:
            self.block()

    def joining(self, name):
        return db.atomic({name: self.c[name]}, join=self.is_partial)

    def joined(self, name, statement):
        def work(_):
            self.inner_runs += 1
            self.sql(name, statement)

        self.inner_runs = 0
        db.retry(partial(self.joining, name), work)

    def inner(self, name: str, statement: str) -> None:
        with closing(bank.connect(name)) as other, db.atomic({name: other}):
            bank.execute(other, statement)

    def independent(self, name: str, statement: str) -> None:
        with assent.outside():
            Driver.inner(self, name, statement)

    def keys_alone(self, key: str) -> object:
        return db.txn().put(key, "").commit()

    def run_alone(self, key: str) -> object:
        return db.run(lambda txn: txn.put(key, ""))

    def independent_txn(self, key: str) -> None:
        with assent.outside():
            Driver.keys_alone(self, key)

    def snapshot(self):
        with db.snapshot(self.c) as self.keys:
            self.block()

    def get(self, key):
        assert self.keys.get(key)

    def read(self):
        return read()

    def steps(self):
        say("ok")
        while True:
            verb, *rest = self.read()
            if verb == "fork" and (child := os.fork()):
                yield partial(os.waitpid, child, 0)
                continue
            verb = rest[0] if verb == "fork" else verb
            self.hooked = verb == "hook"
            if verb == "runs":
                say(self.inner_runs)
                continue
            if verb == "raise":
                raise LookupError
            if verb in ("return", "hook"):
                return
            yield partial(getattr(self, METHODS.get(verb, verb)), *rest)

    def block(self):
        for step in self.steps():
            with answering():
                step()

    def raw(self, name):
        return self.c[name]

    def sql(self, name, statement):
        bank.execute(self.c[name], statement)

    def take(self, name: str) -> None:
        self.raw(name)

    def bypass(self, name, statement):
        raw = self.raw(name)
        if isinstance(raw, psycopg.Connection):
            raw.pgconn.exec_(statement.encode())
        else:
            psycopg2.extensions.cursor(raw).execute(statement)

    def nested(self, name, statement):
        with self.raw(name).transaction():
            self.raw(name).execute(statement)

    def stranger(self, name, statement):
        with ThreadPoolExecutor() as pool:
            pool.submit(self.request, name, statement).result()

    def call(self, name, method):
        return getattr(self.raw(name), method)(*[True] * (method == "ping"))

    def label(self, text):
        self.txn.label(text)

    def put(self, key):
        self.txn.put(key, "")

    def ask(self, _):
        self.asked = self.txn

    def id(self, id):
        self.txn.id = id

    def check(self, key):
        self.txn.check(key, exists=True)


class Django(Driver):
    integrity = IntegrityError

    def connect(self, kind, name):
        return connections[name]

    def run(self):
        aliases = {"ledger": "ledger"} if self.is_partial else bank.ALIASES
        with assent.django.atomic(db, aliases, within=WITHIN) as self.txn:
            self.block()

    def joining(self, name):
        return assent.django.atomic(db, {name: name})

    def snapshot(self):
        with assent.django.snapshot(db, bank.ALIASES) as self.keys:
            self.block()

    def inner(self, name: str, statement: str) -> None:
        with transaction.atomic(using=name):
            self.sql(name, statement)

    def escape(self, name: str, statement: str) -> None:
        self.sql(name, statement)

    def raw(self, name):
        self.c[name].ensure_connection()
        return self.c[name].connection

    def after(self, how):
        transaction.on_commit(failing_hook, using="ledger", robust=how == "robust")

    def listen(self, name):
        def note(call, original, wrapper):
            original()
            heard.extend([call] * (wrapper.alias == name))

        for call in "commit", "rollback":
            listeners.enter_context(around(type(self.c[name]), call, partial(note, call)))

    def request(self, name, statement):
        with closing(connections[name]), transaction.atomic(using=name):
            bank.execute(connections[name], statement)


class DjangoSettings(Django):
    txn = property(lambda _: assent.django.current())

    def snapshot(self):
        with assent.django.snapshot() as self.keys, transaction.atomic(using="ledger", savepoint=False):
            self.block()

    def run(self):
        with transaction.atomic(using="shop" if self.mode == "locked-out" else "ledger"):
            self.block()


class Sqlalchemy(Driver):
    integrity = sqlalchemy.exc.IntegrityError
    txn = property(lambda self: assent.sqlalchemy.transaction(db, self.session))

    def connect(self, kind, name):
        assent.sqlalchemy.enlist(db, {name: (engine := bank.engine(name))}, within=WITHIN)
        return engine

    def close(self):
        for engine in self.c.values():
            assert engine.pool.checkedout() == 0
            engine.dispose()

    def run(self):
        unused = {f"unused{n}": bank.engine("shop") for n in range(300 * (self.mode == "crowded"))}
        if unused:
            assent.sqlalchemy.enlist(db, unused, within=WITHIN)
        binds = {sqlalchemy.Table(name, sqlalchemy.MetaData()): engine for name, engine in unused.items()}
        with Session(binds=binds) as self.session, self.session.begin():
            event.listen(self.session, "before_commit", lambda _: self.hooked and self.block())
            self.block()
            self.ended = None if self.hooked else self.txn

    def joining(self, _):
        return assent.sqlalchemy.atomic(db, sessionmaker())

    def snapshot(self):
        with Session() as self.session, assent.sqlalchemy.snapshot(db, self.session, self.c) as self.keys:
            self.block()

    def inner(self, name: str, statement: str) -> None:
        self.request(name, statement)

    def escape(self, name: str, statement: str) -> None:
        with self.c[name].begin() as connection:
            connection.exec_driver_sql(statement)

    def raw(self, name):
        return self.session.connection({"bind": self.c[name]}).connection.dbapi_connection

    def sql(self, name, statement):
        self.session.connection({"bind": self.c[name]}).exec_driver_sql(statement)

    def after(self, _):
        event.listen(self.session, "after_commit", failing_hook)

    def listen(self, _):
        for call in "commit", "rollback":
            event.listen(self.session, f"after_{call}", lambda _, call=call: heard.append(call))

    def request(self, name, statement):
        with Session(self.c[name]) as session, session.begin():
            session.connection().exec_driver_sql(statement)


class AsyncSqlalchemy(Sqlalchemy):
    def connect(self, kind, name):
        assent.sqlalchemy.enlist(db, {name: (engine := bank.async_engine(name, kind.split("+")[1:]))}, within=WITHIN)
        return engine.sync_engine

    def close(self):
        loop.run_until_complete(greenlet_spawn(super().close))

    def run(self):
        loop.run_until_complete(self.in_session())

    def read(self):
        """An interrupt needs the event loop, which an application does not block."""
        return await_only(loop.run_in_executor(None, read))

    def sql(self, name, statement):
        """With asyncpg, SQLAlchemy takes one command at a time."""
        for each in statement.split("; ") if statement.startswith("SAVEPOINT") else [statement]:
            super().sql(name, each)

    async def in_session(self):
        async with AsyncSession(twophase=True) as session, session.begin():
            self.session = session.sync_session
            event.listen(self.session, "before_commit", lambda _: self.hooked and self.block())
            await session.run_sync(lambda _: self.block())
            self.ended = None if self.hooked else self.txn


class Asyncio(Driver):
    def __init__(self, kind):
        self.client = assent.AsyncClient(bank.GATEWAY, timeout=bank.DEADLINE, one_phase=settings.ASSENT["ONE_PHASE"],
                                         time_limit=settings.ASSENT["TIME_LIMIT"])
        opening = psycopg.AsyncConnection.connect(bank.LEDGER) if kind != "asyncpg" else asyncpg.connect(
            bank.LEDGER, server_settings={"options": os.environ["PGOPTIONS"]})
        self.c = {"ledger": loop.run_until_complete(opening)}

    def close(self):
        loop.run_until_complete(self.c["ledger"].close())

    def run(self):
        loop.run_until_complete(self.block(self.client.atomic(self.c, within=WITHIN)))

    def snapshot(self):
        loop.run_until_complete(self.block(self.client.snapshot(self.c)))

    async def get(self, key):
        assert await self.txn.get(key)

    async def block(self, manager):
        async with manager as self.txn:
            for step in self.steps():
                with answering():
                    if inspect.isawaitable(result := step()):
                        await result

    def sql(self, name, statement):
        return self.c[name].execute(statement)

    async def nested(self, name, statement):
        async with self.c[name].transaction():
            await self.c[name].execute(statement)

    def keys_alone(self, key: str) -> object:
        return self.client.txn().put(key, "").commit()

    def run_alone(self, key: str) -> object:
        return self.client.run(lambda txn: txn.put(key, ""))

    def cancel(self):
        asyncio.current_task().cancel()
        return loop.create_future()


def configure(mode):
    """Returns a new client for the line `open`, or for a mode."""
    database = connections["ledger"].settings_dict["NAME"] = "postgres" if mode == "elsewhere" else "bank"
    bank.LEDGER = LEDGER.replace("/bank", f"/{database}")
    connections["ledger"].settings_dict["PASSWORD"] = "wrong" if mode == "locked-out" else ""
    for name in DATABASES[1:]:  # The scenarios assume the servers' default level.
        connections[name].settings_dict["OPTIONS"]["isolation_level"] = "repeatable read"
    settings.ASSENT.update(ONE_PHASE=mode != "two-phase", TIME_LIMIT=1 if mode == "limited" else None)
    config.cache_clear()
    return assent.django.client()


def retry(url, timeout_ms, id, row, first_in, first):
    runs, hooks = [], []
    client = assent.Client(url, timeout=int(timeout_ms) / 1000)

    def work(txn):
        runs.append(None)
        if id.startswith("+"):
            txn.id = id[1:]
        transaction.on_commit(partial(hooks.append, None), using="ledger")
        for name in DATABASES:
            driver.sql(name, f"INSERT INTO trial VALUES ('{row}-{len(runs)}')")
        if (len(runs) == 1 or first.startswith("/* always */")) and first_in != "-":
            driver.sql(first_in, first)
        return len(runs)

    block = partial(assent.django.atomic, client, bank.ALIASES, within=3, id=None if id[0] in "+-" else id)
    try:
        say(f"committed {client.retry(block, work)} {len(hooks)}")
    except Exception as error:
        word = "reused" if getattr(error, "reason", "") == "ID_REUSED" else ANSWERS.get(type(error), "failed")
        say(f"{word} {len(runs)} {len(hooks)}", error)


ANSWERS = {assent.Mixed: "mixed", assent.Unknown: "unknown"}
KINDS = {"django": Django, "django-settings": DjangoSettings, "sqlalchemy": Sqlalchemy, "session": AsyncSqlalchemy,
         "psycopg-async": Asyncio, "asyncpg": Asyncio}
driver = None
while (fields := read()) != [""]:
    if fields[0] == "spawn":
        if child := os.fork():
            os.waitpid(child, 0)
        else:
            PARENT, loop = os.getpid(), asyncio.new_event_loop()
        say("ok", PARENT)
        continue
    if fields[0] == "heard":
        listeners.close()
        say("+".join(heard) or "nothing")
        heard.clear()
        continue
    if fields[0] == "gateways":
        db, driver.within = assent.Client(fields[2:], timeout=bank.DEADLINE), int(fields[1]) / 1000
        say("ok")
        continue
    if fields[0] == "retry":
        retry(*fields[1:])
        continue
    if fields[0] == "late":
        with answering():
            (getattr(driver, "ended", None) or driver.txn).put(fields[1], "")
        continue
    if fields[0] == "queried":
        with answering():
            for name in driver.c:
                driver.sql(name, "SELECT count(*) FROM trial")
        continue
    if fields[0] == "reconnect":
        with answering():
            driver.close()
            driver.c = Driver("psycopg+pymysql").c
        continue
    if fields[0] == "open":
        kind, os.environ["PGOPTIONS"] = fields[1:]
    if fields[0] not in ("begin", "snapshot"):
        with answering():
            db = configure(fields[0])
            previous, driver = driver, KINDS.get(kind.split("+")[0], Driver)(kind)
            driver.mode = fields[0]
            if previous:
                previous.close()
        continue
    try:
        driver.asked = None
        driver.run() if fields[0] == "begin" else driver.snapshot()
        state = driver.asked and driver.asked.committed.databases
        say("committed" + {None: "", "committed": " confirmed", "unconfirmed": " unconfirmed"}[state])
    except (Exception, asyncio.CancelledError) as error:
        answer = ANSWERS.get(type(error), "failed")
        answer += " integrity" * isinstance(error, driver.integrity)
        say("hook-error" if error is HOOK_ERROR else answer, error)
