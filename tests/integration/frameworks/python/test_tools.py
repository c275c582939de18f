"""Test runners and migration tools, as an application uses them."""

import os
import subprocess
import sys
from pathlib import Path
from unittest import mock

import assent.testing
from alembic.autogenerate import compare_metadata
from alembic.migration import MigrationContext
from bank import DATABASES, DEADLINE, Case, db, engine, prepared
from sqlalchemy import MetaData, inspect


class Tools(Case):
    def check(self, command, status, output):
        done = subprocess.run([sys.executable, "-B", "-m", *command.split()], cwd=Path(__file__).with_name("project"),
                              env=os.environ | {"DJANGO_SETTINGS_MODULE": "settings"}, timeout=2 * DEADLINE, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        self.assertEqual((done.returncode, output in done.stdout, prepared()), (status, True, []), done.stdout)

    def test_the_tests_of_a_django_project_pass_with_the_runner(self):
        self.check("django test --noinput", 0, "Ran 12 tests")

    def test_each_parallel_worker_of_the_runner_has_a_sandbox(self):
        self.check("django test --noinput --parallel 2 pay.parallel", 0, "Ran 2 tests")

    def test_the_tests_of_a_django_project_pass_with_pytest(self):
        self.check("pytest -p no:cacheprovider -p assent.django.pytest pay/tests.py", 0, "12 passed")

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
