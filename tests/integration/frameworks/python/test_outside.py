"""Ways in which work could leave a block that only Python has. The conformance suite has the common rules."""

import asyncio
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from itertools import product
from typing import Any
from unittest import mock

import assent.django
import assent.sqlalchemy
import asyncpg
import psycopg2.extras
from assent.transport.http import Transport
from bank import DEADLINE, DRIVERS, GATEWAY, LEDGER, WORK, Case, connect, db, engine, execute, insert, places, query
from django.db import OperationalError, connections
from django.db.transaction import atomic, savepoint, savepoint_rollback, set_rollback
from sqlalchemy import Column, String, text
from sqlalchemy.exc import IntegrityError, InvalidRequestError
from sqlalchemy.orm import Session, declarative_base, sessionmaker

NAMES = ["ledger", "shop"]


class Outside(Case):
    def setUp(self) -> None:
        self.key = f"dc1/item/{self.fresh()}"

    def connections(self, drivers: Any = DRIVERS[0]) -> dict[str, Any]:
        return {name: self.enterContext(closing(connect(name, drivers))) for name in NAMES}


class Drivers(Outside):
    def test_older_cursors_and_those_of_other_classes_cannot_commit(self) -> None:
        new, old = (self.connections(drivers)["ledger"] for drivers in DRIVERS)
        for ledger, cursor in ((new, new.cursor()), (new, DRIVERS[0][0].ClientCursor(new)), (old, old.cursor()),
                               (old, old.cursor(cursor_factory=psycopg2.extras.DictCursor))):
            with self.assertRaisesRegex(RuntimeError, "COMMIT is not allowed"), db.atomic(ledger=ledger):
                cursor.execute(insert(self.id_))
                self.assertRaises(RuntimeError, cursor.execute, "COMMIT")
            self.nowhere()

    def test_a_write_through_a_cursor_that_the_package_cannot_see_is_refused(self) -> None:
        c = self.connections(DRIVERS[1])
        with self.assertRaisesRegex(RuntimeError, "cannot see"), db.atomic(c):
            psycopg2.extensions.cursor(c["ledger"]).execute(insert(self.id_))
            execute(c["shop"], insert(self.id_))
        self.nowhere()

    def test_only_the_code_of_a_template_string_is_checked(self) -> None:
        ledger, value, inner = self.connections()["ledger"], "it's; end \"it\"", t"; COMMIT"
        with db.atomic(ledger=ledger):
            ledger.execute(t"SELECT {value}, 1 AS {value:i}")
        for statement, error in (t"SELECT 1{inner:q}", RuntimeError), (object(), TypeError):
            with self.assertRaises(error), db.atomic(ledger=ledger):
                execute(ledger, insert(self.id_))
                self.assertRaises(error, ledger.execute, statement)
            self.nowhere()

    def test_a_value_in_mariadb_passes_neither_for_a_lock_nor_for_a_savepoint(self) -> None:
        for drivers in DRIVERS:
            c = self.connections(drivers)
            with db.atomic(c) as t:
                t.put(f"dc1/item/{self.fresh()}", "")
                c["shop"].cursor().execute("SELECT %s", ["it's; ROLLBACK TO s; LOCK IN SHARE MODE"])
                execute(c["shop"], insert(self.id_))
            self.assertEqual(places(self.id_), ["shop", "key"])

    def test_a_repeated_block_really_is_serializable_and_the_next_one_is_not(self) -> None:
        shop, locks = self.connections()["shop"], []

        def work(t: assent.Atomic) -> None:
            t.put(self.key, "")
            execute(shop, "SELECT 1 FROM item WHERE id = 'absent' FOR UPDATE")
            execute(shop, "SELECT 1 FROM account WHERE name = 'bob'")
            locks.append(not query("shop", "SELECT 1 FROM account WHERE name = 'bob' FOR UPDATE SKIP LOCKED"))

        for _ in range(2):
            db.retry(lambda: db.atomic(shop=shop), work)
        self.assertEqual(locks, [False, True] * 2)

    def test_savepoints_of_psycopg_and_asyncpg_cover_the_keys(self) -> None:
        async def with_asyncpg() -> None:
            async with asyncpg.create_pool(host=f"{WORK}/ledger", user="app", database="bank", min_size=1) as pool:
                async with pool.acquire() as own, assent.AsyncClient(GATEWAY) as client:
                    commit = await own.prepare("COMMIT")
                    async with client.atomic(ledger=own) as t:
                        with suppress(KeyError):
                            async with own.transaction():
                                t.put(self.key, "")
                                raise KeyError
                    with self.assertRaisesRegex(RuntimeError, "COMMIT is not allowed"):
                        async with client.atomic(ledger=own):
                            await own.execute(insert(self.id_))
                            await commit.fetch()

        with db.atomic(ledger=(ledger := self.connections()["ledger"])) as t, ledger.transaction(force_rollback=True):
            t.put(self.key, "")
        asyncio.run(with_asyncpg())
        self.nowhere()

    def test_a_task_cannot_write_through_the_connection_of_its_ended_block(self) -> None:
        async def late(client: assent.AsyncClient, own: Any, ended: asyncio.Event) -> None:
            await ended.wait()
            with self.assertRaisesRegex(RuntimeError, "has ended"):
                await own.execute(insert(self.id_))
            self.nowhere()
            with assent.outside():
                await own.execute(insert(self.fresh()))
            async with client.atomic(ledger=own):
                await own.execute(insert(self.fresh()))

        async def main() -> None:
            async with (asyncpg.create_pool(host=f"{WORK}/ledger", user="app", database="bank", min_size=1) as pool,
                        pool.acquire() as pooled, assent.AsyncClient(GATEWAY) as client,
                        await DRIVERS[0][0].AsyncConnection.connect(LEDGER, autocommit=True) as other):
                for own, fails in product((pooled, other), (True, False)):
                    ended = asyncio.Event()
                    with suppress(KeyError):
                        async with client.atomic(ledger=own):
                            task = asyncio.create_task(late(client, own, ended))
                            if fails:
                                raise KeyError
                    await own.execute(insert(self.fresh()))
                    self.fresh()
                    ended.set()
                    await task
                    self.assertEqual(places(self.id_), ["ledger"])

        asyncio.run(main())

    def test_a_savepoint_does_not_drop_the_key_of_another_thread_in_silence(self) -> None:
        ledger = self.connections()["ledger"]
        with self.assertRaisesRegex(assent.Aborted, "another thread"), db.atomic(ledger=ledger) as t:
            with ledger.transaction(force_rollback=True), ThreadPoolExecutor() as pool:
                pool.submit(t.put, self.key, "").result()

    def test_work_in_outside_cannot_write_through_the_connection_of_the_block(self) -> None:
        shop = self.connections()["shop"]
        with self.assertRaisesRegex(RuntimeError, "another connection"), db.atomic(shop=shop), assent.outside():
            execute(shop, insert(self.id_))
        self.nowhere()

    def test_an_id_of_another_database_is_not_taken_for_done_work(self) -> None:
        c = self.connections()
        with db.atomic(ledger=c["ledger"], id=self.id_) as t:
            t.sql("shop", insert(self.id_))
        for block, reason in (({"ledger": c["ledger"]}, "ID_REUSED"), ({"books": c["ledger"]}, "ID_TAKEN"),
                              ({}, "ID_TAKEN")):
            with self.assertRaisesRegex(assent.Refused, reason), db.atomic(block, id=self.id_) as t:
                t.put(self.key, "")

    def test_the_message_of_a_later_attempt_has_the_id_of_the_application(self) -> None:
        for _ in range(2):
            with self.assertRaisesRegex(assent.Aborted, rf"\(id {self.id_}\)$"), db.atomic(id=self.id_) as t:
                t.put(self.key, "").check("dc1/absent", exists=True)

    def test_the_first_block_gives_the_gateway_at_least_a_second_for_a_name(self) -> None:
        with mock.patch.object(Transport, "exchange", autospec=True, side_effect=Transport.exchange) as exchange:
            with assent.Client(GATEWAY).atomic(shop=self.connections()["shop"]):
                self.assertGreaterEqual(min(exchange.call_args.args[5:7]), 1)


class Django(Outside):
    def blocks(self) -> list[Any]:
        return [lambda: atomic("ledger"), lambda: assent.django.atomic(db, ledger="ledger", within=DEADLINE)]

    def test_an_alias_joins_through_an_older_cursor_or_the_driver(self) -> None:
        for home, other in NAMES, NAMES[::-1]:
            for cursor in connections[other].cursor(), connections[other].connection.cursor():
                for block in lambda home=home: atomic(home), lambda home=home: assent.django.atomic(db, {home: home}):
                    for fails in True, False:
                        with suppress(KeyError), block():
                            execute(connections[home], insert(self.fresh()))
                            cursor.execute(insert(self.id_))
                            if fails:
                                raise KeyError
                        self.assertEqual(places(self.id_), [] if fails else NAMES)

    def test_an_alias_joins_again_after_its_first_block_was_rolled_back(self) -> None:
        for block in self.blocks():
            with suppress(LookupError), block():
                with suppress(KeyError), atomic("shop"):
                    raise KeyError
                execute(connections["shop"], insert(self.id_))
                raise LookupError
            self.nowhere()

    def test_an_inner_block_undoes_its_keys_and_its_writes_to_an_alias_that_has_joined_earlier(self) -> None:
        for inner in "ledger", "shop":
            with atomic("ledger"):
                execute(connections["shop"], "SELECT 1") if inner == "ledger" else None
                with suppress(KeyError), atomic(inner):
                    execute(connections["shop"], insert(self.id_))
                    assent.django.current().put(self.key, "")
                    raise KeyError
            self.nowhere()

    def write(self) -> None:
        for name in NAMES:
            execute(connections[name], insert(self.id_))

    def test_an_inner_block_that_undoes_only_one_alias_fails_the_transaction(self) -> None:
        named = [assent.django.atomic(db, ledger="ledger", shop="shop"), assent.django.atomic(db, ledger="ledger")]
        for outer, inner in (atomic("shop"), "ledger"), (atomic("ledger"), "shop"), *((b, "ledger") for b in named):
            with self.assertRaisesRegex((assent.Aborted, OperationalError), "without its writes"), outer:
                with suppress(KeyError), atomic(inner):
                    self.write()
                    raise KeyError
            self.nowhere()
        with self.assertRaisesRegex(OperationalError, "without its writes to shop"), atomic("ledger"):
            name = savepoint("ledger")
            self.write()
            savepoint_rollback(name, "ledger")
        self.nowhere()

    def test_inner_blocks_of_all_aliases_roll_back_without_failing_the_transaction(self) -> None:
        for block in *self.blocks(), lambda: atomic("shop"):
            self.fresh()
            with block():
                for _ in range(2):
                    with suppress(KeyError), atomic("ledger"), atomic("shop"):
                        self.write()
                        raise KeyError
                self.write()
            self.assertEqual(places(self.id_), NAMES)

    def test_an_inner_block_without_a_savepoint_takes_its_keys_along(self) -> None:
        with atomic("ledger"), atomic("ledger"):
            with atomic("ledger", savepoint=False):
                assent.django.current().put(self.key, "")
                set_rollback(True, "ledger")
        self.nowhere()

    def test_an_alias_or_a_copy_of_it_cannot_write_inside_a_block_that_it_cannot_join(self) -> None:
        with closing(connections["shop"].copy()) as copy:
            for block, wrapper in (db.atomic(), connections["shop"]), (atomic("ledger"), copy):
                with self.assertRaisesRegex(RuntimeError, "outside"), block:
                    execute(wrapper, "SELECT 1")
                    self.assertRaises(RuntimeError, execute, wrapper, insert(self.id_))
        self.nowhere()


class Sqlalchemy(Outside):
    def setUp(self) -> None:
        super().setUp()
        self.client, self.engines = assent.Client(GATEWAY, timeout=DEADLINE), {name: engine(name) for name in NAMES}
        assent.sqlalchemy.enlist(self.client, self.engines)
        for each in self.engines.values():
            self.addCleanup(each.dispose)

    def test_a_session_that_has_begun_by_itself_is_a_block_from_its_first_write(self) -> None:
        with Session(self.engines["ledger"]) as first, Session(self.engines["shop"]) as second:
            first.execute(text("SELECT 1"))
            second.execute(text(insert(self.id_)))
            second.commit()
            first.execute(text(insert(self.fresh())))
            second.execute(text("SELECT 1"))
            second.commit()
            self.assertRaisesRegex(RuntimeError, "outside", second.execute, text(insert(self.id_)))
            self.assertRaisesRegex(RuntimeError, "outside", first.commit)
        self.nowhere()

    def test_a_session_that_only_reads_inside_a_block_does_not_prevent_its_retry(self) -> None:
        ledger, states = self.connections()["ledger"], ["40001"]

        def work(_: object) -> None:
            with Session(self.engines["shop"]) as reader, reader.begin():
                reader.execute(text("SELECT 1"))
            execute(ledger, f"DO $$ BEGIN RAISE SQLSTATE '{states.pop()}'; END $$" if states else insert(self.id_))

        db.retry(lambda: db.atomic(ledger=ledger), work)
        self.assertEqual(places(self.id_), ["ledger"])

    def test_a_session_cannot_commit_inside_its_block(self) -> None:
        def commits(session: Session) -> None:
            session.execute(text(insert(self.id_)))
            session.commit()

        def swallows(session: Session) -> None:
            with suppress(RuntimeError), session.begin_nested():
                commits(session)

        def rolls_back(session: Session) -> None:
            try:
                commits(session)
            except RuntimeError:
                session.rollback()

        for factory in map(sessionmaker, self.engines.values()):
            for work in commits, swallows, rolls_back:
                with self.assertRaisesRegex(RuntimeError, "not allowed"):
                    with assent.sqlalchemy.atomic(self.client, factory) as session:
                        work(session)
                self.assertRaisesRegex(RuntimeError, "not allowed", self.client.retry, factory.begin, work)
            with self.assertRaises(InvalidRequestError), factory.begin() as session:
                session.execute(text(insert(self.id_)))
                session.rollback()
                session.execute(text(insert(self.id_)))
            self.nowhere()

    def test_retry_fails_if_its_session_has_not_committed_its_writes(self) -> None:
        item = type("Item", (declarative_base(),), {"__tablename__": "item", "id": Column(String, primary_key=True)})

        def writes(session: Session) -> None:
            session.execute(text(insert(self.id_)))

        def adds(session: Session) -> None:
            session.add(item(id=self.id_))

        def swallows(session: Session) -> None:
            writes(session)
            adds(session)
            self.assertRaises(IntegrityError, session.flush)

        def commits(session: Session) -> None:
            adds(session)
            session.commit()

        for name, each in self.engines.items():
            factory = sessionmaker(each)
            self.fresh()
            for block, work in (factory.begin, swallows), (factory, writes), (factory, adds):
                self.assertRaisesRegex(RuntimeError, "has not committed", self.client.retry, block, work)
            self.nowhere()
            self.assertEqual(self.client.retry(factory, lambda session: session.scalar(text("SELECT 1"))), 1)
            self.client.retry(factory, commits)
            self.assertEqual(places(self.id_), [name])

    def test_a_raw_connection_of_an_engine_cannot_write_inside_a_block(self) -> None:
        for each in self.engines.values():
            with self.assertRaisesRegex(RuntimeError, "outside"), db.atomic(), closing(each.raw_connection()) as raw:
                execute(raw, insert(self.id_))

    def test_a_plain_session_can_read_an_engine_that_is_not_enlisted_but_not_write_to_both(self) -> None:
        other = {"bind": engine("shop")}
        self.addCleanup(other["bind"].dispose)
        with self.assertRaisesRegex(RuntimeError, "not enlisted"), Session(self.engines["ledger"]) as own, own.begin():
            own.execute(text(insert(self.id_)))
            own.execute(text("SELECT 1"), bind_arguments=other)
            self.assertRaises(RuntimeError, own.execute, text(insert(self.id_)), bind_arguments=other)
        self.nowhere()

    def test_a_nested_transaction_covers_its_keys_with_any_number_of_databases(self) -> None:
        for count in range(3):
            with Session() as session, session.begin(), suppress(KeyError), session.begin_nested():
                assent.sqlalchemy.transaction(self.client, session).put(self.key, "")
                for name in NAMES[:count]:
                    session.execute(text(insert(self.id_)), bind_arguments={"bind": self.engines[name]})
                assent.sqlalchemy.transaction(self.client, session).put(self.key, "")
                raise KeyError
            self.nowhere()

    def test_no_block_really_commits_during_a_test_that_rolls_back(self) -> None:
        shop = self.connections()["shop"]
        with assent.sqlalchemy.rolled_back(self.client):
            with self.assertRaisesRegex(RuntimeError, "during a test"), db.atomic(shop=shop):
                execute(shop, insert(self.id_))
        self.nowhere()
