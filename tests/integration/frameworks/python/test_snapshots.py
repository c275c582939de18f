"""Inside a snapshot, a read through an ORM is at the point, or it fails."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, nullcontext
from contextvars import copy_context

import assent.django
import assent.sqlalchemy
from asgiref.sync import async_to_sync
from bank import (DATABASES, DEADLINE, DRIVERS, GATEWAY, LEDGER, WORK, Case, async_engine, connect, db, engine, insert,
                  places)
from django.db import connections
from django_observers import Cache, Item
from psycopg import AsyncConnection
from sqlalchemy import Column, Integer, String, text
from sqlalchemy.ext.asyncio import AsyncSession
from sqlalchemy.orm import Session, declarative_base

NOT_AT_POINT = "not at the snapshot's point"


class Account(declarative_base()):
    __tablename__ = "account"
    name = Column(String, primary_key=True)
    balance = Column(Integer)


class Snapshots(Case):
    def commit(self):
        """Commits a new id in all databases, through the participants."""
        txn = db.txn().put(f"dc1/item/{self.fresh()}", "")
        for name in DATABASES:
            txn.sql(name, insert(self.id_))
        txn.commit()
        return self.id_


class Django(Snapshots):
    def test_the_orm_reads_at_the_point_also_from_a_coroutine(self):
        before = self.commit()
        with assent.django.snapshot():
            after = self.commit()
            for name in DATABASES:
                items = Item.objects.using(name).filter(id__in=[before, after])
                self.assertEqual(([each.id for each in items.iterator()], async_to_sync(items.acount)()), ([before], 1))

    def test_another_alias_of_the_same_database_can_write_but_not_read(self):
        with assent.django.snapshot(db, ledger="ledger", shop="shop"):
            for name in "ledger", "shop":
                items = Item.objects.using(f"plain-{name}")
                self.assertRaisesRegex(RuntimeError, NOT_AT_POINT, items.count)
                items.create(id=self.fresh())
                self.assertEqual(places(self.id_), [name])
            for name in DATABASES[2:]:
                self.assertTrue(Item.objects.using(name).filter(id=self.commit()).exists())
        self.assertTrue(Item.objects.using("plain-ledger").exists())

    def test_an_alias_with_another_address_of_the_same_database_cannot_read(self):
        others = {"ledger": {"HOST": f"{WORK}/ledger/."}, "shop": {"NAME": "bank", "HOST": f"{WORK}/shop/socket"}}
        unrelated = {"ledger": {"NAME": "postgres"}, "shop": {"NAME": "information_schema"}}
        with assent.django.snapshot():
            for name in others:
                for changes, refusal in ((others[name], self.assertRaisesRegex(RuntimeError, NOT_AT_POINT)),
                                         (unrelated[name], nullcontext())):
                    with closing(connections[f"plain-{name}"].copy()) as other, refusal:
                        other.settings_dict.update(changes)
                        other.cursor().execute("SELECT 1")

    def test_another_thread_is_inside_the_snapshot_only_if_it_has_the_context(self):
        def read():
            with closing(connections["ledger"]):
                return Item.objects.using("ledger").filter(id=self.id_).count()

        with assent.django.snapshot(), ThreadPoolExecutor() as pool:
            self.commit()
            self.assertRaisesRegex(RuntimeError, NOT_AT_POINT, pool.submit(copy_context().run, read).result)
            self.assertEqual(pool.submit(read).result(), 1)

    def test_the_orm_cannot_read_inside_a_snapshot_of_other_connections(self):
        async def read():
            async with await AsyncConnection.connect(LEDGER) as ledger, assent.AsyncClient(GATEWAY) as client:
                async with client.snapshot(ledger=ledger):
                    await Item.objects.using("ledger").acount()

        self.assertRaisesRegex(RuntimeError, NOT_AT_POINT, async_to_sync(read))
        with closing(connect("shop")) as shop, db.snapshot(shop=shop):
            self.assertRaisesRegex(RuntimeError, NOT_AT_POINT, Item.objects.using("shop").count)

    def test_a_cache_keeps_nothing_that_a_snapshot_has_read(self):
        with Cache() as cache, assent.django.snapshot():
            cache.put("ledger", Item.objects.using("ledger").count())
        self.assertEqual((cache.published, connections["ledger"].get_autocommit()), ([], True))


class Sqlalchemy(Snapshots):
    def each(self):
        for drivers in DRIVERS:
            self.db = assent.Client(GATEWAY, timeout=DEADLINE)
            self.engines = {name: engine(name, drivers) for name in DATABASES}
            assent.sqlalchemy.enlist(self.db, self.engines, within=DEADLINE)
            with Session(self.engines["ledger"], twophase=True, expire_on_commit=False) as session:
                yield session
            self.assertEqual({each.pool.checkedout() for each in self.engines.values()}, {0})
            for each in self.engines.values():
                each.dispose()

    def counts(self, session, id):
        select = text(f"SELECT count(*) FROM item WHERE id = '{id}'")
        return {session.scalar(select, bind_arguments={"bind": getattr(each, "sync_engine", each)})
                for each in self.engines.values()}

    def test_a_session_reads_at_the_point_and_commits_afterwards(self):
        for session in self.each():
            before = self.commit()
            with assent.sqlalchemy.snapshot(self.db, session) as point:
                after = self.commit()
                self.assertEqual((self.counts(session, before), self.counts(session, after)), ({1}, {0}))
                self.assertEqual([bool(point.get(f"dc1/item/{id}")) for id in (before, after)], [True, False])
            assent.sqlalchemy.transaction(self.db, session).put(f"dc1/item/{self.fresh()}", "")
            session.execute(text(insert(self.id_)))
            session.commit()
            self.assertEqual(places(self.id_), ["ledger", "key"])

    def test_a_session_does_not_answer_from_objects_that_it_loaded_earlier(self):
        def on_its_driver(session):
            session.twophase = False
            connection = session.connection(execution_options={"isolation_level": "AUTOCOMMIT"})
            return self.db.snapshot(ledger=connection.connection.dbapi_connection)

        for session in self.each():
            for snapshot, change in (lambda each: assent.sqlalchemy.snapshot(self.db, each), 1), (on_its_driver, -1):
                balance = (bob := session.get(Account, "bob")).balance
                session.commit()
                db.txn().sql("ledger", f"UPDATE account SET balance = balance + {change} WHERE name = 'bob'").commit()
                with snapshot(session):
                    self.assertEqual((session.get(Account, "bob"), bob.balance), (bob, balance + change))

    def test_another_session_can_write_but_not_read(self):
        for session in self.each():
            with closing(connect("ledger")) as ledger, self.db.snapshot(ledger=ledger):
                self.assertRaisesRegex(RuntimeError, NOT_AT_POINT, session.get, Account, "bob")
                session.execute(text(insert(self.fresh())))
                session.commit()
            self.assertEqual(places(self.id_), ["ledger"])
            self.assertIsNotNone(session.get(Account, "bob"))

    def test_a_session_that_ends_its_transaction_or_uses_another_engine_cannot_read(self):
        for session in self.each():
            for end in session.commit, session.rollback, session.close:
                with self.assertRaisesRegex(assent.Refused, "TRANSACTION_ENDED"):
                    with assent.sqlalchemy.snapshot(self.db, session):
                        end()
                        self.assertRaisesRegex(RuntimeError, NOT_AT_POINT, session.get, Account, "bob")
            with self.assertRaisesRegex(RuntimeError, NOT_AT_POINT), assent.sqlalchemy.snapshot(self.db, session):
                session.execute(text("SELECT 1"), bind_arguments={"bind": engine("ledger")})

    def test_a_session_in_a_transaction_is_refused_and_keeps_its_work(self):
        for session in self.each():
            session.execute(text(insert(self.fresh())))
            with self.assertRaisesRegex(RuntimeError, "already in"), assent.sqlalchemy.snapshot(self.db, session):
                self.fail("the block ran")
            session.commit()
            self.assertEqual(places(self.id_), ["ledger"])

    def test_an_async_session_reads_at_the_point_and_another_one_cannot_read(self):
        async def run(drivers):
            client = assent.AsyncClient(GATEWAY, timeout=DEADLINE)
            self.engines = {name: async_engine(name, drivers) for name in DATABASES}
            assent.sqlalchemy.enlist(client, self.engines)
            before = self.commit()
            async with AsyncSession(twophase=True) as session, AsyncSession(self.engines["shop"]) as other:
                async with assent.sqlalchemy.snapshot(client, session) as point:
                    after = self.commit()
                    self.assertEqual([await session.run_sync(self.counts, id) for id in (before, after)], [{1}, {0}])
                    self.assertIsNone(await point.get(f"dc1/item/{after}"))
                    with self.assertRaisesRegex(RuntimeError, NOT_AT_POINT):
                        await other.get(Account, "bob")
                self.assertIsNotNone(await other.get(Account, "bob"))
            for each in self.engines.values():
                await each.dispose()

        for drivers in ("psycopg", "aiomysql"), ("asyncpg", "asyncmy"):
            asyncio.run(run(drivers))
