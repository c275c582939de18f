"""SQL in transactions, with the servers of tests/integration/databases.sh."""

from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from typing import Any

import assent
from harness import DEADLINE, Case, add, fresh


def sql(database: str, statement: str, *parameters: Any, **more: int) -> dict[str, Any]:
    return {"op": "sql", "database": database, "statement": statement, "parameters": list(parameters), **more}


def transfer(amount: int, to: str = "bob") -> list[dict[str, Any]]:
    return [sql("ledger", "UPDATE account SET balance = balance - $1 WHERE name = $2", amount, "alice", expect_rows=1),
            sql("shop", "UPDATE account SET balance = balance + ? WHERE name = ?", amount, to, expect_rows=1),
            add("dc3/paid", amount)]


class Sql(Case):
    def test_racing_copies_of_a_transfer_between_databases_agree(self) -> None:
        # The calling script looks at the balances.
        with ThreadPoolExecutor(4) as pool:
            for id in [fresh() for _ in range(3)]:
                answers = list(pool.map(lambda gateway: gateway.txn(transfer(10), id), [self.one, self.two] * 2))
                self.assertEqual({(a.code, a.body["txid"]) for a in answers}, {(200, answers[0].body["txid"])})

    def test_rows_keep_their_types_and_a_repeat_runs_no_statement(self) -> None:
        values = [None, "ü'; --", {"number": "12345678901234567890.10"}, {"hex": "61"}]
        count = sql("ledger", "SELECT nextval('runs') AS run")
        ops = [{"op": "guard", "name": "g"}, sql("shop", "SELECT ? AS n", 2**63 - 1), add(fresh(), 7, returns=True),
               sql("ledger", "SELECT $1::text, $2::text, $3::numeric, $4::bytea", *values), count]
        first = self.one.commit(*ops)
        guard, shop, added, ledger, run = first["results"]
        self.assertEqual(shop, {"count": 1, "columns": ["n"], "rows": [[{"number": str(2**63 - 1)}]]})
        self.assertEqual((guard, added["value"], ledger["rows"], first["databases"]), (None, "7", [values], "committed"))
        again = self.two.txn(ops, first["id"]).body
        self.assertEqual((list(again["results"][1]), again["results"][2], again["databases"]), (["lost"], added, "unconfirmed"))
        self.assertEqual(self.one.commit(count)["results"][0]["rows"], [[{"number": str(int(run["rows"][0][0]["number"]) + 1)}]])

    def test_a_failed_statement_aborts_the_id_for_good(self) -> None:
        first = self.one.txn(transfer(5000))
        self.fails(first, 409, "aborted SQL_FAILED.*constraint")
        self.assertEqual(first.body["sqlstate"], "23514")
        self.assertEqual(self.two.txn(transfer(5000), first.body["id"]).body, first.body)
        self.fails(self.one.txn(transfer(1, "nobody")), 409, "aborted CHECK_FAILED")

    def test_bad_statements_are_refused(self) -> None:
        for op, said in [(sql("ledger", "SELECT $1", 19.99), "number"), (sql("ledger", "SELECT $1", True), r"parameters\[0\]"),
                         (sql("ledger", "SELECT $1", {"number": "1,5"}), "number"), (sql("ledger", "COMMIT"), "SELECT"),
                         (sql("nowhere", "SELECT 1"), "nowhere"), (sql("shop", "SELECT 1", expect_rows=-1), "0 or more"),
                         ({"op": "guard", "name": "g"}, "statement")]:
            self.fails(self.one.txn([op]), 400, said)

    def test_python_sends_and_gets_sql_values(self) -> None:
        db = assent.Client(self.one.url, timeout=DEADLINE)
        values = None, "ü", Decimal("19.90"), b"a\xff", 10**30
        statement = "SELECT $1::text a, $2::text b, $3::numeric c, $4::bytea d, $5::numeric e"
        commit = db.txn().sql("ledger", statement, *values, expect_rows=1).guard("g").commit()
        self.assertEqual((commit.results, commit.databases), ([assent.Rows(1, list("abcde"), [values]), None], "committed"))
        with self.assertRaises(assent.Aborted) as raised:
            db.txn().sql("ledger", "SELECT 1 / 0").commit()
        self.assertEqual(raised.exception.sqlstate, "22012")
