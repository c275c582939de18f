"""AsyncClient.atomic() over two PostgreSQL databases, with psycopg 3 and asyncpg."""

import asyncio
import itertools
import math
import threading
import unittest
from contextlib import closing, suppress
from unittest import mock

import assent
import asyncpg
import psycopg
from assent.drivers.aio import AsyncpgBranch, AsyncPsycopgBranch
from assent.transport.http import Transport
from bank import DEADLINE, GATEWAY, LEDGER, WORK, connect, db, insert
from harness import eventually, fresh

URLS = {"ledger": LEDGER, "books": LEDGER.replace("bank", "books", 1)}
EVERYWHERE = [*URLS, "key"]
PATIENT = 10 * DEADLINE  # A branch that the package leaves prepared outlasts the test.


async def open_psycopg(name):
    return await psycopg.AsyncConnection.connect(URLS[name], autocommit=name == "books")


async def open_asyncpg(name):
    return await asyncpg.connect(host=f"{WORK}/ledger", user="app", database="bank" if name == "ledger" else name)


class Cases:
    async def asyncSetUp(self):
        asyncio.get_running_loop().set_debug(False)
        self.db = await self.enterAsyncContext(assent.AsyncClient(GATEWAY, timeout=DEADLINE, concurrency=1))
        self.observers = {name: self.enterContext(psycopg.connect(url, autocommit=True)) for name, url in URLS.items()}
        self.c = {name: await self.open(name) for name in URLS}
        for connection in self.c.values():
            self.addAsyncCleanup(connection.close)

    async def asyncTearDown(self):
        await self.block()
        self.assertEqual(self.places(), EVERYWHERE)

    async def block(self, then=None, **options):
        self.id_, self.t = fresh(), None
        async with self.db.atomic(self.c, within=PATIENT, **options) as self.t:
            self.t.put(f"dc1/item/{self.id_}", "")
            for connection in self.c.values():
                await connection.execute(insert(self.id_))
            if then:
                await then()

    def places(self):
        """Returns the places that have the last block's write, and "prepared" if any branch is prepared."""
        select = f"SELECT 1 FROM item WHERE id = '{self.id_}'"
        found = [name for name, observer in self.observers.items() if observer.execute(select).fetchall()]
        prepared = self.observers["ledger"].execute("TABLE pg_prepared_xacts").fetchall()
        return found + ["key"] * (db.get(f"dc1/item/{self.id_}") is not None) + ["prepared"] * bool(prepared)

    async def fails(self, then, error, message):
        with self.assertRaisesRegex(error, message):
            await self.block(then)
        self.assertEqual(self.places(), [])

    async def test_an_async_block_has_savepoints_reads_and_statements_for_mariadb(self):
        async def then():
            with suppress(psycopg.IntegrityError, asyncpg.UniqueViolationError):
                async with self.c["books"].transaction():
                    await self.c["books"].execute(insert(self.id_))
            self.assertIsNone(await self.t.get(fresh("dc1/")))
            self.t.sql("shop", insert(self.id_), expect_rows=1)
            self.assertEqual(self.places(), [])

        id = fresh()
        await self.block(then, id=id)
        self.assertEqual((self.places(), self.t.committed.txid), (EVERYWHERE, db.outcome(id).txid))
        with self.assertRaisesRegex(assent.Refused, "ID_REUSED"):
            await self.block(self.fail, id=id)

    async def test_an_async_block_rolls_back_after_an_error(self):
        async def swallow():
            with suppress(Exception):
                await self.c["books"].execute("SELECT 1 / 0")

        await self.fails(swallow, assent.Aborted, "books: a statement failed")
        await self.fails(lambda: self.c["books"].execute("NOTIFY x"), Exception, "cannot PREPARE")
        await self.fails(lambda: self.t.commit(), RuntimeError, "do not call its commit")
        await self.fails(lambda: self.db.atomic(self.c).__aenter__(), RuntimeError, "still running")

    async def test_an_async_block_refuses_other_connections(self):
        with closing(connect("ledger")) as blocking:
            for wrong, why in ({"ledger": blocking}, "AsyncConnection"), ({"shop": self.c["ledger"]}, r"sql\(\)"):
                with self.assertRaisesRegex(TypeError, why):
                    async with self.db.atomic({"books": self.c["books"]} | wrong):
                        for connection in self.c.values():
                            await connection.execute(insert(fresh()))

    async def test_an_async_block_is_cancelled_while_its_statement_waits(self):
        task = asyncio.create_task(self.block(lambda: self.c["books"].execute(f"SELECT pg_sleep({PATIENT})")))
        sleeping = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        await asyncio.to_thread(eventually, lambda: self.observers["books"].execute(sleeping).fetchall())
        task.cancel()
        await asyncio.wait([task], timeout=DEADLINE)
        self.assertEqual((task.cancelled(), self.places()), (True, []))

    async def test_a_cancelled_commit_that_waits_for_a_thread_is_still_sent(self):
        release = threading.Event()
        self.addCleanup(release.set)

        async def occupy_the_thread():
            for name in URLS:
                self.db._blocking._names.keep(self.db._blocking._names.request(name, PATIENT)._replace(expiry=math.inf))
            self.db._blocking._threads.pool.submit(release.wait, DEADLINE)

        self.t = None
        task = asyncio.create_task(self.block(occupy_the_thread))
        await asyncio.to_thread(eventually, lambda: self.t and self.t._sent)
        task.cancel()
        await asyncio.wait([task])
        release.set()
        eventually(lambda: self.places() == EVERYWHERE)

    async def cancelled_at(self, number, again):
        """Cancels a block at one step, or from that step on. Returns whether it was cancelled and sent its commit."""
        loop, steps, methods = asyncio.get_running_loop(), itertools.count(), []

        def step():
            if (now := next(steps)) == number or (again and now > number):
                task.cancel()

        def around(original):
            async def call(*arguments):
                step()
                result = await original(*arguments)
                step()
                return result
            return call

        def exchange(transport, url, method, *arguments, original=Transport.exchange):
            methods.append(method)
            loop.call_soon_threadsafe(step)
            return original(transport, url, method, *arguments)

        async def inside():
            step()

        self.db._blocking._names.spares.clear()
        stepping = {name: around(getattr(self.kind, name)) for name in ("enter", "execute", "leave")}
        with mock.patch.multiple(self.kind, **stepping), mock.patch.object(Transport, "exchange", exchange):
            task = asyncio.create_task(self.block(inside))
            await asyncio.wait([task])
            await self.db._call(lambda: None)  # The client's only thread has finished all earlier requests.
        return task.cancelled() or task.result(), "PUT" in methods

    async def test_an_async_block_is_cancelled_at_every_step(self):
        for again in False, True:
            commits = []
            for number in itertools.count():
                cancelled, sent = await self.cancelled_at(number, again)
                if not cancelled:
                    break
                self.assertEqual(self.places(), EVERYWHERE if sent else [], f"step {number}")
                self.assertTrue(self.as_before(), f"step {number}")
                commits.append(sent)
            early = 10 if self.t._overlaps else 19  # The steps that precede the commit request.
            self.assertEqual(commits[:early], [False] * early)
            self.assertTrue(commits[-1])


class Psycopg(Cases, unittest.IsolatedAsyncioTestCase):
    open, kind = staticmethod(open_psycopg), AsyncPsycopgBranch

    def as_before(self):
        return [(each.info.transaction_status, each.autocommit) for each in self.c.values()] == [(0, False), (0, True)]


class Asyncpg(Cases, unittest.IsolatedAsyncioTestCase):
    open, kind = staticmethod(open_asyncpg), AsyncpgBranch

    def as_before(self):
        return not any(each.is_in_transaction() for each in self.c.values())
