"""AsyncClient, and failures that no retry cures."""

import asyncio
import ssl
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing, closing
from http.client import HTTPConnection
from unittest import mock

import assent
import assent.service
import assent.sqlalchemy
import psycopg
from assent.transport.http import Transport
from bank import DATABASES, DEADLINE, GATEWAY, LEDGER, async_engine, db, insert
from harness import Gateway, certificate, fresh
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncSession


class Asyncio(unittest.IsolatedAsyncioTestCase):
    async def asyncSetUp(self):
        self.db = await self.enterAsyncContext(assent.AsyncClient(GATEWAY, timeout=DEADLINE))
        self.key = fresh("dc1/")

    async def increment(self, t):
        entry = await t.get(self.key)
        t.put(self.key, str(int(entry.text) + 1 if entry else 1))

    async def test_concurrent_tasks_lose_no_increment(self):
        await asyncio.gather(*(self.db.run(self.increment) for _ in range(8)))
        self.assertEqual((await self.db.get(self.key)).text, "8")

    async def test_a_scan_returns_every_page(self):
        t = self.db.txn()
        for n in range(1500):
            t.put(f"{self.key}/{n:04}", str(n))
        commit = await t.commit()
        self.assertEqual([int(entry.text) async for entry in self.db.scan(self.key)], list(range(1500)))
        self.assertEqual(len(await self.db.txn().scan(self.key)), 1500)
        self.assertEqual((await self.db.outcome(t.id)).txid, commit.txid)

    async def test_a_waiting_watch_does_not_hold_up_the_event_loop(self):
        async with aclosing(await self.db.watch(self.key)) as watch:
            waiting = asyncio.ensure_future(anext(watch))
            await asyncio.sleep(0)
            await self.db.run(self.increment)
            self.assertEqual((await waiting).changes[0].value, b"1")

    async def test_a_cancelled_id_cannot_commit(self):
        t = self.db.txn().put(self.key, "")
        self.assertIsNone(await self.db.cancel(t.id))
        with self.assertRaises(assent.Aborted):
            await t.commit()

    async def test_the_blocking_client_refuses_coroutines_and_async_connections(self):
        self.assertRaisesRegex(TypeError, "AsyncClient", db.run, self.increment)
        async with await psycopg.AsyncConnection.connect(LEDGER) as ledger:
            with self.assertRaisesRegex(TypeError, "blocking connection"), db.atomic(ledger=ledger):
                self.fail("the block ran")


class FullDefaultPool(unittest.IsolatedAsyncioTestCase):
    """The application's own work occupies the event loop's default pool until the test has ended."""

    async def asyncSetUp(self):
        loop, release = asyncio.get_running_loop(), threading.Event()
        loop.set_debug(False)
        loop.set_default_executor(ThreadPoolExecutor(1))
        loop.run_in_executor(None, release.wait)
        self.addCleanup(release.set)

    async def test_an_async_session_commits_and_reads_a_snapshot_although_the_default_pool_is_full(self):
        client, id = assent.AsyncClient(GATEWAY, timeout=DEADLINE), fresh()
        engines = {name: async_engine(name, ("asyncpg", "aiomysql")) for name in DATABASES}
        assent.sqlalchemy.enlist(client, engines)
        async with asyncio.timeout(DEADLINE), client, AsyncSession(twophase=True) as session:
            for engine in engines.values():
                self.addAsyncCleanup(engine.dispose)
                await session.execute(text(insert(id)), bind_arguments={"bind": engine.sync_engine})
            assent.sqlalchemy.transaction(client, session).put(f"dc1/item/{id}", "")
            await session.commit()
            async with assent.sqlalchemy.snapshot(client, session) as point:
                self.assertIsNotNone(await point.get(f"dc1/item/{id}"))

    async def test_an_asgi_service_answers_although_the_default_pool_is_full(self):
        service, send = mock.Mock(), mock.AsyncMock()
        service.handle.return_value = mock.Mock(status=200, headers=[], body=b"done")
        scope = {"type": "http", "method": "POST", "headers": []}
        receive = mock.AsyncMock(return_value={"type": "http.request"})
        await asyncio.wait_for(assent.service.AsgiApp(service)(scope, receive, send), DEADLINE)
        send.assert_awaited_with({"type": "http.response.body", "body": b"done"})


class Tls(unittest.TestCase):
    def setUp(self):
        self.cert, key = certificate("python")
        self.gateway = Gateway(f"--tls-cert={self.cert}", f"--tls-key={key}")
        self.addCleanup(self.gateway.stop)

    def test_an_untrusted_certificate_is_refused_after_one_attempt(self):
        with assent.Client(self.gateway.url, timeout=DEADLINE) as client:
            with mock.patch.object(Transport, "exchange", autospec=True, side_effect=Transport.exchange) as exchange:
                self.assertRaisesRegex(assent.Refused, "TLS.*CERTIFICATE", client.txn().put("dc1/k", "").commit)
            self.assertEqual(exchange.call_count, 1)
            self.assertRaisesRegex(assent.Refused, "TLS", client.watch, "dc1/")

    def test_another_gateway_is_tried_after_a_tls_failure(self):
        with assent.Client([self.gateway.url, GATEWAY], timeout=DEADLINE) as client:
            self.assertIsNone(client.get("dc1/absent"))
        with closing(assent.Client(self.gateway.url, tls=ssl.create_default_context(cafile=self.cert))) as client:
            self.assertIsNone(client.get("dc1/absent"))

    def test_a_tls_failure_after_a_lost_answer_is_unknown(self):
        refusal = ssl.SSLCertVerificationError()
        refusal.reason = "CERTIFICATE_VERIFY_FAILED"
        with mock.patch.object(HTTPConnection, "getresponse", side_effect=[ConnectionResetError(), refusal]):
            self.assertRaisesRegex(assent.Unknown, "TLS", db.txn().put("dc1/k", "").commit)
