"""The parts of one-phase commit that the conformance suite does not reach, and SQLAlchemy's AsyncSession."""

import asyncio
import gc
import os
import signal
import time
import warnings
from contextlib import closing, suppress
from unittest import mock

import assent.sqlalchemy
import psycopg
from assent.drivers.psycopg import PsycopgBranch
from assent.transport.http import Transport
from bank import (DATABASES, DEADLINE, DRIVERS, GATEWAY, WORK, Case, async_engine, connect, engine, execute, insert,
                  places, prepared, query)
from sqlalchemy import text
from sqlalchemy.exc import IntegrityError
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session

VIOLATE = "INSERT INTO trial_deferred VALUES (1), (1)"


class OnePhase(Case):
    def setUp(self):
        self.db = assent.Client(GATEWAY, timeout=DEADLINE)
        self.c = {name: self.enterContext(closing(connect(name))) for name in DATABASES}
        self.fresh()

    def write_all(self):
        with self.db.atomic(self.c, within=DEADLINE):
            for connection in self.c.values():
                execute(connection, insert(self.id_))

    def test_a_single_connection_keeps_its_native_behaviour(self):
        for drivers in DRIVERS:
            with closing(connect("ledger", drivers)) as ledger:
                with self.assertRaises(drivers[0].IntegrityError), self.db.atomic(ledger=ledger):
                    execute(ledger, VIOLATE)
                with self.assertRaises(KeyError), self.db.atomic(ledger=ledger):
                    execute(ledger, insert(self.fresh()))
                    with suppress(Exception):
                        ledger.commit()
                    raise KeyError
                with self.db.atomic(ledger=ledger) as t:
                    execute(ledger, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
                    execute(ledger, insert(self.id_))
                self.assertEqual((places(self.id_), t.id, t.committed.txid, ledger.autocommit),
                                 (["ledger"], None, "", False))

    def test_the_modes_of_a_connection_apply_in_one_phase(self):
        ledger = self.c["ledger"]
        ledger.isolation_level, ledger.read_only = psycopg.IsolationLevel.REPEATABLE_READ, True
        with self.db.atomic(ledger=ledger):
            self.assertEqual([execute(ledger, f"SHOW transaction_{each}") for each in ("isolation", "read_only")],
                             [[("repeatable read",)], [("on",)]])

    def test_a_rollback_that_bypasses_the_package_is_reported_in_one_phase(self):
        with self.assertRaises(assent.Mixed), self.db.atomic(ledger=self.c["ledger"]):
            self.c["ledger"].pgconn.exec_(b"ROLLBACK")
            execute(self.c["ledger"], insert(self.id_))

    def test_an_id_that_was_read_has_an_outcome_even_without_a_write(self):
        with self.db.atomic(self.c, within=DEADLINE) as t:
            id = t.id
        self.assertIsNotNone(self.db.outcome(id))

    def test_a_reader_keeps_its_locks_until_the_writer_has_committed(self):
        lock, ledger = "SELECT 1 FROM account WHERE name = 'bob' FOR UPDATE NOWAIT", self.c["ledger"]

        def commit(branch, original=PsycopgBranch.commit):
            self.assertRaisesRegex(Exception, "Lock wait", query, "shop", lock)
            return original(branch)

        spying = mock.patch.object(PsycopgBranch, "commit", autospec=True, side_effect=commit)
        with spying as spy, self.db.atomic(self.c):
            execute(self.c["shop"], lock)
            execute(ledger, insert(self.id_))
        self.assertEqual((spy.call_count, query("shop", lock)), (1, [(1,)]))

    def test_a_write_through_a_foreign_table_is_not_taken_for_a_read(self):
        with psycopg.connect(host=f"{WORK}/ledger", user="root", dbname="bank", autocommit=True) as root:
            root.execute(f"""CREATE EXTENSION postgres_fdw;
                CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '{WORK}/ledger', dbname 'bank');
                CREATE USER MAPPING FOR app SERVER far OPTIONS (user 'app', password 'sesame');
                CREATE FOREIGN TABLE far (id text) SERVER far OPTIONS (table_name 'item'); GRANT ALL ON far TO app""")
            with self.assertRaisesRegex(psycopg.Error, "cannot PREPARE"), self.db.atomic(self.c):
                execute(self.c["ledger"], insert(self.id_).replace("item", "far"))
                execute(self.c["shop"], insert(self.id_))
            root.execute("DROP EXTENSION postgres_fdw CASCADE")
        self.nowhere()

    def test_a_block_that_began_without_any_name_aborts_and_the_next_one_commits(self):
        with mock.patch.object(Transport, "exchange", side_effect=OSError) as exchange:
            with mock.patch("assent.transport.names.PAUSE_FACTOR", 1e9):
                for _ in range(3):
                    with self.db.atomic(self.c, within=DEADLINE):
                        pass
        self.assertEqual(exchange.call_count, len(DATABASES) - 1)
        self.assertRaisesRegex(assent.Aborted, "no gateway of this cluster", self.write_all)
        self.nowhere()
        self.write_all()
        self.assertEqual(places(self.id_), DATABASES)

    def test_a_name_with_an_implausible_time_aborts_and_is_replaced(self):
        self.write_all()
        self.fresh()
        with mock.patch("assent.transport.names.time", monotonic=lambda: time.monotonic() + 3600):
            self.assertRaisesRegex(assent.Aborted, "clock has jumped", self.write_all)
            self.nowhere()
            self.write_all()

    def test_an_explicit_prepare_of_a_session_prepares_its_only_writer(self):
        assent.sqlalchemy.enlist(self.db, ledger=(ledger := engine("ledger")), within=DEADLINE)
        with Session(ledger, twophase=True) as session:
            session.execute(text(insert(self.id_)))
            session.prepare()
            self.assertEqual(len(prepared()), 1)
            session.commit()
        self.assertEqual(places(self.id_), ["ledger"])

    def test_a_failed_commit_of_a_session_does_not_succeed_when_it_is_repeated(self):
        assent.sqlalchemy.enlist(self.db, ledger=(ledger := engine("ledger", DRIVERS[1])))
        with Session(ledger, twophase=True) as session:
            session.execute(text(VIOLATE))
            self.assertRaises(IntegrityError, session.commit)
            self.assertRaisesRegex(Exception, "duplicate key|rolled back", session.commit)
            session.rollback()
            session.execute(text(insert(self.id_)))
            session.commit()
        self.assertEqual(places(self.id_), ["ledger"])

    def test_a_connection_outside_a_session_keeps_its_xid_and_its_recovery(self):
        assent.sqlalchemy.enlist(self.db, ledger=(ledger := engine("ledger")), within=DEADLINE)
        with ledger.connect() as first, ledger.connect() as second, Session(ledger, twophase=True) as session:
            session.execute(text(insert(self.fresh())))
            session.prepare()
            self.assertRaisesRegex(RuntimeError, "Assent finishes", second.commit_prepared, *prepared(), recover=True)
            own = first.begin_twophase("own")
            first.execute(text(insert(self.fresh())))
            own.prepare()
            first.invalidate()
            self.assertEqual(second.recover_twophase(), ["own"])
            second.commit_prepared("own", recover=True)
        self.assertEqual((places(self.id_), prepared()), (["ledger"], []))

    def test_an_invalidated_prepared_connection_does_not_block_its_thread(self):
        assent.sqlalchemy.enlist(assent.Client(GATEWAY), ledger=(ledger := engine("ledger")), within=DEADLINE)
        with Session(ledger, twophase=True) as lost, Session(ledger, twophase=True) as session:
            (connection := lost.connection()).execute(text(insert(self.fresh() + "-lost")))
            lost.prepare()
            connection.invalidate()
            session.execute(text(insert(self.id_)))
            session.commit()
        self.assertEqual(places(self.id_), ["ledger"])
        self.db.txn().branch(*prepared()).commit()

    def test_an_abandoned_session_returns_clean_connections_to_their_pools(self):
        for name in DATABASES:
            assent.sqlalchemy.enlist(self.db, {name: (each := engine(name))})
            with self.assertNoLogs("sqlalchemy.pool", "ERROR"):
                Session(each, twophase=True).execute(text(insert(self.id_)))
                gc.collect()
            self.assertEqual(each.pool.checkedout(), 0)
        self.nowhere()

    def test_a_branch_writes_the_journal_of_its_participant_if_its_schema_has_another(self):
        execute(self.c["shop"], "USE trial_schema")
        execute(self.c["shop"], "CREATE TABLE assent_journal LIKE bank.assent_journal")
        self.addCleanup(query, "shop", "DROP TABLE trial_schema.assent_journal")
        with self.db.atomic(shop=self.c["shop"], id=self.id_, within=DEADLINE):
            execute(self.c["shop"], insert(self.id_).replace("item", "bank.item"))
        self.assertEqual((places(self.id_), query("shop", "SELECT * FROM trial_schema.assent_journal")), (["shop"], []))

    def test_a_forked_process_does_not_use_the_names_of_its_parent(self):
        names = self.db._names
        names.keep(spare := names.request("ledger", DEADLINE)._replace(expiry=float("inf")))
        if (child := os.fork()) == 0:
            os._exit(names.take_spare("ledger", DEADLINE) is not None)
        self.assertEqual((os.waitpid(child, 0)[1], names.take_spare("ledger", DEADLINE)), (0, spare))

    def test_a_write_that_bypasses_the_package_is_not_taken_for_a_read(self):
        for drivers in DRIVERS:
            with closing(connect("shop", drivers)) as shop:
                bypass = shop.query
                with self.db.atomic(ledger=self.c["ledger"], shop=shop, within=DEADLINE) as t:
                    bypass(insert(self.fresh()))
                    execute(shop, "SELECT 1")
                    execute(self.c["ledger"], insert(self.id_))
                self.assertTrue(t.committed.txid)

    def test_an_async_client_works_in_a_forked_process(self):
        client = assent.AsyncClient(GATEWAY, concurrency=1)
        asyncio.run(client.get("dc1/absent"))
        if (child := os.fork()) == 0:
            signal.alarm(DEADLINE)
            os._exit(asyncio.run(client.get("dc1/absent")) is not None)
        self.assertEqual(os.waitpid(child, 0)[1], 0)


class AsyncSessions(Case):
    def each(self, test):
        async def run(drivers):
            self.db = assent.AsyncClient(GATEWAY, timeout=DEADLINE)
            self.engines = {name: async_engine(name, drivers) for name in DATABASES}
            assent.sqlalchemy.enlist(self.db, self.engines, within=DEADLINE)
            await test()
            for each in self.engines.values():
                await each.dispose()

        for drivers in ("psycopg", "aiomysql"), ("asyncpg", "asyncmy"):
            asyncio.run(run(drivers))

    async def write(self, id):
        async with AsyncSession(twophase=True) as session, session.begin():
            assent.sqlalchemy.transaction(self.db, session).put(f"dc1/item/{id}", "")
            for each in self.engines.values():
                await session.execute(text(insert(id)), bind_arguments={"bind": each.sync_engine})

    def test_concurrent_async_sessions_commit_without_a_warning(self):
        async def test():
            ids = [self.fresh() for _ in range(4)]
            gc.collect()  # Earlier tests leave sockets, which warn wherever they are collected.
            with warnings.catch_warnings(record=True) as caught, self.assertNoLogs("asyncmy"):
                warnings.filterwarnings("always", module="aiomysql|sqlalchemy")
                await asyncio.gather(*map(self.write, ids))
            self.assertEqual(([*map(places, ids)], [*map(str, caught)]), ([[*DATABASES, "key"]] * len(ids), []))
        self.each(test)

    def test_an_async_session_that_is_cancelled_at_any_request_commits_everything_or_nothing(self):
        async def cancelled_at(number):
            methods, loop = [], asyncio.get_running_loop()
            self.db._blocking._names.spares.clear()

            async def cancel():
                task.cancel()

            def exchange(transport, url, method, *rest, original=Transport.exchange):
                methods.append(method)
                if len(methods) == number:
                    asyncio.run_coroutine_threadsafe(cancel(), loop).result(DEADLINE)
                return original(transport, url, method, *rest)

            with mock.patch.object(Transport, "exchange", exchange):
                await asyncio.wait([task := asyncio.create_task(self.write(self.fresh()))])
            self.assertTrue(task.cancelled())
            self.everywhere() if "PUT" in methods else self.nowhere()

        async def test():
            await self.write(self.fresh())
            for number in range(len(DATABASES) + 1):
                await cancelled_at(number + 1)
        self.each(test)

    def test_an_async_session_has_the_isolation_level_of_its_engine(self):
        async def test():
            strict = self.engines["ledger"].execution_options(isolation_level="SERIALIZABLE")
            async with AsyncSession(strict, twophase=True) as session, session.begin():
                self.assertEqual(await session.scalar(text("SHOW transaction_isolation")), "serializable")
        self.each(test)
