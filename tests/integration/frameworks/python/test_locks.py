"""Deadlocks and time limits, in every kind of block. All kinds wait at the same time."""

import asyncio
import json
import os
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, ExitStack, closing, suppress
from functools import partial
from unittest import mock

import assent
import assent.django
import assent.sqlalchemy
import django.db
import sqlalchemy.exc
from assent.block import watchdog
from assent.django.config import config
from bank import (DATABASES, DEADLINE, DRIVERS, GATEWAY, Case, async_engine, connect, engine, execute, observer,
                  prepared)
from django.conf import settings
from django.db import connections, transaction
from django.test import override_settings
from harness import WORK, eventually, fresh
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session
from test_async_atomic import URLS, open_asyncpg, open_psycopg

books = DRIVERS[0][0].connect(URLS["books"], autocommit=True)
observing = threading.Lock()


def observe(name, statement):
    with observing:
        return execute(books if name == "books" else observer(name), statement)


def setUpModule():
    for name in *DATABASES, "books":
        observe(name, "CREATE TABLE lockable (id varchar(80) PRIMARY KEY, n int)")


def tearDownModule():
    for name in *DATABASES, "books":
        observe(name, "DROP TABLE lockable")


def new_row(names):
    id = fresh()
    for name in names:
        observe(name, f"INSERT INTO lockable VALUES ('{id}', 0)")
    return id


def add(id, amount):
    return f"UPDATE lockable SET n = n + {amount} WHERE id = '{id}'"


def values(names, id):
    """It waits for the locks."""
    return [observe(name, f"SELECT n FROM lockable WHERE id = '{id}' FOR UPDATE")[0][0] for name in names]


# Each kind of block takes a client, the databases, and a function that runs statements with run(database, statement).

def plain(drivers, client, names, work):
    with ExitStack() as stack:
        c = {name: stack.enter_context(closing(connect(name, drivers))) for name in names}
        with client.atomic(c):
            work(lambda name, statement: execute(c[name], statement))


def django_own(client, names, work):
    with closing(connections[names[0]]), closing(connections[names[1]]):
        with transaction.atomic(using=names[0]), transaction.atomic(using=names[1]):
            work(lambda name, statement: execute(connections[name], statement))


def django_named(client, names, work):
    with closing(connections[names[0]]), closing(connections[names[1]]):
        with assent.django.atomic(client, {name: name for name in names}):
            work(lambda name, statement: execute(connections[name], statement))


def session(drivers, client, names, work):
    engines = {name: engine(name, drivers) for name in names}
    assent.sqlalchemy.enlist(client, engines, within=DEADLINE)
    with ExitStack() as stack:
        for each in engines.values():
            stack.callback(each.dispose)
        with Session(twophase=True) as own, own.begin():
            work(lambda name, text: own.execute(sqlalchemy.text(text), bind_arguments={"bind": engines[name]}))


async def from_thread(work, run):
    loop = asyncio.get_running_loop()
    await asyncio.to_thread(work, lambda *step: asyncio.run_coroutine_threadsafe(run(*step), loop).result())


def async_plain(open, client, names, work):
    async def main():
        async with AsyncExitStack() as stack:
            own = await stack.enter_async_context(assent.AsyncClient(GATEWAY, timeout=DEADLINE,
                                                                     time_limit=client._time_limit))
            c = {name: await open(name) for name in names}
            for each in c.values():
                stack.push_async_callback(each.close)
            async with own.atomic(c):
                await from_thread(work, lambda name, statement: c[name].execute(statement))
    asyncio.run(main())


def async_session(drivers, client, names, work):
    async def main():
        engines = {name: async_engine(name, drivers) for name in names}
        assent.sqlalchemy.enlist(client, engines, within=DEADLINE)
        async with AsyncExitStack() as stack:
            for each in engines.values():
                stack.push_async_callback(each.dispose)
            async with AsyncSession(twophase=True) as own, own.begin():
                await from_thread(work, lambda name, text: own.execute(
                    sqlalchemy.text(text), bind_arguments={"bind": engines[name].sync_engine}))
    asyncio.run(main())


SHOP, OTHER = ["ledger", "shop"], ["ledger", DATABASES[-1]]
KINDS = [(partial(plain, DRIVERS[0]), SHOP, None), (partial(plain, DRIVERS[0]), OTHER, None),
         (partial(plain, DRIVERS[1]), SHOP, None),
         (django_own, SHOP, django.db.OperationalError), (django_named, OTHER, django.db.OperationalError),
         (partial(session, DRIVERS[1]), OTHER, sqlalchemy.exc.OperationalError),
         (partial(async_session, ("asyncpg", "aiomysql")), SHOP, sqlalchemy.exc.OperationalError),
         (partial(async_session, ("psycopg", "asyncmy")), SHOP, sqlalchemy.exc.OperationalError),
         (partial(async_plain, open_psycopg), list(URLS), None), (partial(async_plain, open_asyncpg), list(URLS), None)]


def together(calls):
    """Returns the error of each call, or None."""
    with ThreadPoolExecutor(len(calls)) as pool:
        return [future.exception() for future in [pool.submit(call) for call in calls]]


def code_of(error):
    error = getattr(error, "orig", error)
    return error.args[0] if error.args[0] == 1213 else getattr(error, "pgcode", None) or error.sqlstate


def expire(t):
    """Lets the block's time limit pass now."""
    with t._watch.watchdog.lock:
        t._watch.deadline = time.monotonic()
        t._watch.tick(t._watch.deadline)


class Locks(Case):
    def setUp(self):
        self.db = self.enterContext(assent.Client(GATEWAY, timeout=DEADLINE))
        self.reports, send = [], self.db._transport.report
        self.db._transport.report = lambda body: self.reports.append(json.loads(body)) or send(body)

    def tearDown(self):
        eventually(lambda: not prepared())

    def for_all(self, *checks):
        calls = [partial(check, *kind) for check in checks for kind in KINDS]
        for call, error in zip(calls, together(calls), strict=True):
            with self.subTest(call):
                if error:
                    raise error

    def deadlock(self, kind, names, error_type, swallows=False):
        id, both, began = new_row(names), threading.Barrier(2, timeout=DEADLINE), threading.Event()

        def work(order, amount, run):
            run(order[0], add(id, amount))
            began.set()
            both.wait()
            with suppress(Exception if swallows else ()):
                run(order[1], add(id, amount))

        def younger():
            began.wait(DEADLINE)
            kind(self.db, names[::-1], partial(work, names[::-1], 10))

        errors = together([lambda: kind(self.db, names, partial(work, names, 1)), younger])
        self.assertEqual(errors.count(None), 1, errors)
        victim = errors[0] or errors[1]
        self.assertIsInstance(victim, error_type or Exception)
        self.assertIn(code_of(victim), ("40P01", 1213), repr(victim))
        self.assertEqual(values(names, id), [10 if errors[0] else 1] * 2)

    def test_a_deadlock_has_one_victim_with_the_usual_error_even_if_it_swallows_the_interrupt(self):
        self.for_all(self.deadlock, lambda kind, names, error: self.deadlock(kind, names[::-1], error, True))

    def test_a_short_block_sends_no_report_and_starts_no_thread(self):
        with mock.patch.object(watchdog, "REPORT_AFTER_SECONDS", DEADLINE):
            plain(DRIVERS[0], self.db, SHOP, lambda run: None)
            with mock.patch.object(watchdog, "in_background") as start:
                plain(DRIVERS[0], self.db, SHOP, lambda run: time.sleep(0.05))
        self.assertEqual((self.reports, start.call_count), ([], 0))

    def test_a_report_has_the_label_and_the_sessions(self):
        with closing(connect("shop")) as shop, self.db.atomic(shop=shop) as t:
            t.label("checkout")
            report = eventually(lambda: next((each for each in self.reports if "label" in each), None))
            session, = report["sessions"]
            self.assertEqual((report["label"], session["database"], session["branch"]),
                             ("checkout", "shop", t._branches[0].branch.name))
            holder = f"SELECT IS_USED_LOCK('assent-block-{session['mark']}') = CONNECTION_ID()"
            self.assertEqual(execute(shop, holder), [(1,)])

    def overdue(self, kind, names, work):
        with self.assertRaisesRegex(assent.Aborted, "TIMED_OUT.*nothing has committed") as caught:
            kind(self.db, names, work)
        self.assertEqual(isinstance(caught.exception, django.db.OperationalError), kind is django_own)

    def waits_too_long(self, place, kind, names, _):
        id, name = new_row(names), names[place]
        with closing(DRIVERS[0][0].connect(URLS[name]) if name in URLS else connect(name)) as holder:
            execute(holder, add(id, 100))
            self.overdue(kind, names, lambda run: [run(each, add(id, 1)) for each in (names[1 - place], name)])
        self.assertEqual(values(names, id), [0, 0])

    def sleeps_too_long(self, kind, names, _):
        id = new_row(names)

        def work(run):
            for name in names:
                run(name, add(id, 1))
            self.assertEqual(values(names, id), [0, 0])

        self.overdue(kind, names, work)

    def test_a_time_limit_interrupts_a_statement_and_frees_the_rows_of_a_sleeping_block(self):
        with override_settings(ASSENT={**settings.ASSENT, "TIME_LIMIT": 1}):
            self.db = config.__wrapped__().client
        with mock.patch.object(config().client, "_time_limit", 1):
            self.for_all(partial(self.waits_too_long, 0), partial(self.waits_too_long, 1))
            self.for_all(self.sleeps_too_long)

    def test_the_rows_are_freed_after_a_read_timeout_and_after_a_change_of_the_user(self):
        (id, held), began = [new_row(["shop"]) for _ in range(2)], time.monotonic()
        with closing(connect("shop")) as holder:
            execute(holder, add(held, 1))
            for drivers, time_limit in zip(DRIVERS, (None, 1), strict=True):
                with closing(connect("shop", drivers)) as shop:
                    if time_limit:
                        with self.db.atomic(shop=shop):
                            pass
                        shop.change_user("app", "sesame", "bank")
                    with self.assertRaises((drivers[1].Error, assent.Aborted)):
                        with self.db.atomic(shop=shop, time_limit=time_limit):
                            execute(shop, add(id, 1))
                            if not time_limit:
                                shop._read_timeout = 1  # As an argument of connect(), it would also limit the login.
                            execute(shop, add(held, 1))
                self.assertEqual(values(["shop"], id), [0])
        self.assertLess(time.monotonic() - began, 50)  # By then, InnoDB would have ended the wait itself.

    def test_an_interrupt_does_not_reach_the_next_block_on_the_connection(self):
        self.enterContext(mock.patch("assent.drivers.sessions.GRACE_SECONDS", DEADLINE))
        self.enterContext(mock.patch("assent.drivers.sessions.CANCEL_SECONDS", DEADLINE))
        c = {name: self.enterContext(closing(connect(name))) for name in DATABASES}
        cancel, id, started = assent.drivers.sessions.Session.cancel, new_row(c), threading.Semaphore(0)

        def late(own):
            started.release()
            time.sleep(0.1)
            return cancel(own)

        with mock.patch.object(assent.drivers.sessions.Session, "cancel", late):
            with self.assertRaisesRegex(assent.Aborted, "TIMED_OUT"), self.db.atomic(c, time_limit=DEADLINE) as t:
                expire(t)
                for _ in c:
                    self.assertTrue(started.acquire(timeout=DEADLINE))
        with self.db.atomic(c):
            execute(c["ledger"], "SELECT pg_sleep(0.3)")
            for each in c.values():
                execute(each, add(id, 1))
        self.assertEqual(values(c, id), [1] * len(c))

    def test_a_cancel_request_lets_other_threads_run(self):
        # The request passes through threads of this process, so it never ends if it keeps the interpreter's lock.
        def copy(source, sink):
            with suppress(OSError):
                while data := source.recv(65536):
                    sink.sendall(data)
                sink.shutdown(socket.SHUT_RDWR)

        def relay():
            with suppress(OSError):
                while near := self.enterContext(listener.accept()[0]):
                    (far := self.enterContext(socket.socket(socket.AF_UNIX))).connect(f"{WORK}/ledger/.s.PGSQL.5432")
                    for ends in (near, far), (far, near):
                        threading.Thread(target=copy, args=ends, daemon=True).start()

        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        threading.Thread(target=relay, daemon=True).start()
        for driver, _ in DRIVERS:
            with closing(driver.connect(f"postgresql://app@127.0.0.1:{listener.getsockname()[1]}/bank")) as c:
                with self.assertRaisesRegex(assent.Aborted, "TIMED_OUT"), self.db.atomic(ledger=c, time_limit=0.2):
                    execute(c, f"SELECT pg_sleep({DEADLINE})")

    def test_a_time_limit_works_in_a_forked_process(self):
        plain(DRIVERS[0], self.db, SHOP, lambda run: None)
        if (child := os.fork()) == 0:
            try:
                with self.db.atomic(ledger=(ledger := connect("ledger")), time_limit=0.1):
                    execute(ledger, f"SELECT pg_sleep({DEADLINE})")
            except assent.Aborted as error:
                os._exit(error.__cause__ is None)
            finally:
                os._exit(1)
        self.assertEqual(os.waitpid(child, 0)[1], 0)
