"""Test runners and migration tools, as an application uses them."""

import asyncio
import os
import subprocess
import sys
from contextlib import nullcontext, suppress
from pathlib import Path
from unittest import mock

import assent.sqlalchemy
import assent.testing
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from bank import DATABASES, DEADLINE, Case, async_engine, db, engine, insert, places, prepared
from sqlalchemy import MetaData, inspect, text
from sqlalchemy.orm import Session, sessionmaker
from sqlalchemy.util import greenlet_spawn


class Tools(Case):
    def check(self, command, status, output):
        done = subprocess.run([sys.executable, "-B", "-m", *command.split()], cwd=Path(__file__).with_name("project"),
                              env=os.environ | {"DJANGO_SETTINGS_MODULE": "settings"}, timeout=2 * DEADLINE, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual((done.returncode, output in done.stdout, prepared()), (status, True, []), done.stdout)

    def test_the_tests_of_a_django_project_pass_with_the_runner(self):
        self.check("django test --noinput", 0, "Ran 19 tests")

    def test_they_also_pass_on_sqlite_which_is_refused_outside_of_tests(self):
        self.check("django test --noinput --settings sqlite_settings", 0, "Ran 19 tests")
        block = "__import__('django.db').db.transaction.atomic().__enter__()"
        self.check(f"django shell --settings sqlite_settings -c {block}", 1, "cannot commit the alias")

    def test_each_parallel_worker_of_the_runner_has_a_sandbox(self):
        self.check("django test --noinput --parallel 2 pay.parallel", 0, "Ran 2 tests")

    def test_the_tests_of_a_django_project_pass_with_pytest(self):
        self.check("pytest -p no:cacheprovider -p assent.django.pytest pay/tests.py", 0, "19 passed")

    def test_without_a_sandbox_the_tests_end_and_name_the_setting(self):
        for test in "test_keys", "test_request":
            self.check("django test --noinput --testrunner django.test.runner.DiscoverRunner "
                       f"pay.tests.Committed.{test}", 1, "set TEST_RUNNER")

    def test_django_migrates_next_to_the_journal(self):
        for alias in "default", "shop":
            self.check(f"django migrate --database {alias}", 0, "pay.0001_initial... OK")

    def test_alembic_proposes_to_drop_other_tables_but_not_the_journal(self):
        for name in DATABASES:
            with engine(name).connect() as connection:
                changes = compare_metadata(MigrationContext.configure(connection), MetaData())
                self.assertCountEqual([table.name for kind, table in changes if kind == "remove_table"],
                                      set(inspect(connection).get_table_names()) - {"assent_journal"})
                self.assertNotIn("assent_journal", str(changes))

    def in_rolled_back_test(self, sessions, engines):
        def write(row, id=None, error=None):
            with assent.sqlalchemy.atomic(db, sessions) as session:
                for each in engines.values():
                    session.execute(text(insert(f"{self.id_}{row}")), bind_arguments={"bind": each})
                if id:
                    assent.sqlalchemy.transaction(db, session).put(f"dc1/item/{self.id_}", "").id = id
                if error:
                    raise error

        self.assertRaises(KeyError, write, "", "order-1", KeyError)
        write("", "order-1")
        self.assertRaisesRegex(assent.Refused, "ID_REUSED", write, "2", "order-1")
        with self.assertRaisesRegex(assent.Aborted, "ROLLED_BACK"), sessions.begin(), suppress(KeyError):
            write("3", error=KeyError)
        select = text(f"SELECT id FROM item WHERE id LIKE '{self.id_}%'")
        with Session() as reader:
            for each in engines.values():
                self.assertEqual(list(reader.scalars(select, bind_arguments={"bind": each})), [self.id_])

    def test_the_sessions_of_a_test_commit_and_fail_one_by_one_and_leave_nothing(self):
        engines = {name: engine(name) for name in DATABASES}
        assent.sqlalchemy.enlist(db, engines)
        self.fresh()
        for around in nullcontext(), assent.sqlalchemy.rolled_back(db):
            with around:
                for _ in range(2):
                    with assent.sqlalchemy.rolled_back(db):
                        self.in_rolled_back_test(sessionmaker(), engines)
            self.nowhere()
        with Session(twophase=True) as session, session.begin():
            session.execute(text(insert(self.id_)), bind_arguments={"bind": engines["shop"]})
        self.assertEqual(places(self.id_), ["shop"])

    def test_so_do_its_sessions_with_async_engines(self):
        async def test():
            engines = {name: async_engine(name, ("asyncpg", "aiomysql")) for name in ("ledger", "shop")}
            assent.sqlalchemy.enlist(db, engines)
            async with assent.sqlalchemy.rolled_back(db):
                await greenlet_spawn(self.in_rolled_back_test, sessionmaker(twophase=True),
                                     {name: each.sync_engine for name, each in engines.items()})
            for each in engines.values():
                await each.dispose()

        self.fresh()
        asyncio.run(test())
        self.nowhere()

    def test_a_sandbox_takes_the_requests_of_existing_clients(self):
        key = f"dc1/item/{self.fresh()}"
        with assent.testing.sandbox():
            db.txn().put(key, "").commit()
            self.assertIsNotNone(db.get(key))
        self.nowhere()

    def test_a_sandbox_that_cannot_start_says_why(self):
        self.assertRaisesRegex(RuntimeError, "did not start: .", assent.testing.sandbox(ledger="nonsense").__enter__)
        with mock.patch.dict(os.environ, ASSENT_PROGRAM="/nonexistent"):
            self.assertRaisesRegex(RuntimeError, "set ASSENT_PROGRAM", assent.testing.sandbox().__enter__)
