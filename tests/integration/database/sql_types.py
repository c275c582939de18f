"""SQL values through the Python client: sql_types.py GATEWAY DATABASE..."""

import os
import sys
import unittest
from datetime import date, datetime, time, timedelta, timezone
from decimal import Decimal
from uuid import UUID

import assent

db = assent.Client(sys.argv[1], timeout=int(os.environ["DEADLINE"]))
DATABASES = sys.argv[2:]
MOMENT = datetime(2026, 1, 31, 23, 59, 59, 120000, timezone(timedelta(hours=14)))


def row(database, statement, *parameters, **options):
    return db.txn().sql(database, statement, *parameters, **options).commit().results[0].rows[0]


class Types(unittest.TestCase):
    def test_postgresql_returns_what_it_was_given(self):
        values = {
            "boolean": False, "numeric": Decimal("0.1"), "date": date(2026, 1, 31), "time": time(1, 2, 3, 400),
            "timestamp": datetime(2026, 1, 31, 1, 2, 3), "timestamptz": MOMENT, "uuid": UUID(int=7),
            "jsonb": {"a": [Decimal("1.10"), "ü", None]}, "text[]": ["", "NULL", None, 'a"b\\c', "{x,y}", "a\nb"],
            "int[]": [[1, 2], [3, None]], "boolean[]": [True, False], "bytea[]": [b"\0\xff"], "uuid[]": [],
            "timestamptz[]": [MOMENT],
        }
        statement = "SELECT " + ", ".join(f"${i}::{name}" for i, name in enumerate(values, 1))
        self.assertEqual(row("ledger", statement, *values.values(), typed=True), tuple(values.values()))

    def test_without_typed_only_booleans_differ_from_text(self):
        got = row("ledger", "SELECT $1, NOT $1, DATE '2026-01-31', ARRAY[1], $2", True, 0.1)
        self.assertEqual(got, (True, False, "2026-01-31", "{1}", Decimal("0.1")))

    def test_a_boolean_needs_a_cast_for_an_integer_column(self):
        statement = "INSERT INTO item SELECT 40, $1%s WHERE $2 RETURNING n"
        with self.assertRaisesRegex(assent.Aborted, "is of type boolean"):
            row("ledger", statement % "", True, True)
        self.assertEqual(row("ledger", statement % "::int", True, True), (1,))

    def test_a_dict_is_json_whatever_its_keys_are(self) -> None:
        values = {"number": "1"}, {"hex": "00"}
        self.assertEqual(row("ledger", "SELECT $1::jsonb, $2::jsonb", *values, typed=True), values)

    def test_a_date_that_python_lacks_stays_text(self):
        self.assertEqual(row("ledger", "SELECT DATE 'infinity'", typed=True), ("infinity",))

    def test_mariadb_and_mysql(self):
        for database in DATABASES[1:]:
            statement = "SELECT ? + 0, UNIX_TIMESTAMP(?), CAST(? AS DATE), JSON_EXTRACT(?, '$.a')"
            got = row(database, statement, True, MOMENT, date(2026, 1, 31), {"a": [1]}, typed=True)
            self.assertEqual(got, (1, Decimal("1769853599.12"), date(2026, 1, 31), [1]))
            got = row(database, "SELECT ? = 1e100, ? = 1e100, ? = 1e-73", 1e100, Decimal("1e100"), Decimal("1e-73"))
            self.assertEqual(got, (1, 1, 1))
            times = [datetime(year, 1, 1, tzinfo=timezone.utc) for year in (1965, 2026, 2040)]
            self.assertEqual(row(database, "SELECT HOUR(?), HOUR(?), HOUR(?)", *times), (9, 9, 9))
            with self.assertRaisesRegex(assent.Refused, "only PostgreSQL has arrays"):
                row(database, "SELECT ?", [1])

    def test_a_branch_comes_with_its_statements(self):
        branch = db.new_branch("shop", within=2.5)
        self.assertEqual(branch.begin, [f"XA START '{branch.name}'"])
        self.assertTrue(branch.name.endswith("0019"))

    def test_a_mixed_outcome_is_an_exception(self):
        self.assertRaises(assent.Mixed, db.outcome, "half")
        self.assertRaises(assent.Mixed, db.cancel, "half")

    def test_a_slow_statement_aborts(self):
        with self.assertRaisesRegex(assent.Aborted, "TIMED_OUT"):
            db.txn().sql("ledger", "SET LOCAL statement_timeout = 50").sql("ledger", "SELECT pg_sleep(600)").commit()


unittest.main(argv=sys.argv[:1])
