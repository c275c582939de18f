"""SQL in transactions, with the servers of tests/integration/databases.sh."""

import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor
from decimal import Decimal
from typing import Any

import assent
from harness import DEADLINE, Case, add, eventually, fresh


def sql(database: str, statement: str, *parameters: Any, **more: int) -> dict[str, Any]:
    return {"op": "sql", "database": database, "statement": statement, "parameters": list(parameters), **more}


def transfer(amount: int, to: str = "bob") -> list[dict[str, Any]]:
    return [sql("ledger", "UPDATE account SET balance = balance - $1 WHERE name = $2", amount, "alice", expect_rows=1),
            sql("shop", "UPDATE account SET balance = balance + ? WHERE name = ?", amount, to, expect_rows=1),
            add("dc3/paid", amount)]


def ledger(statements: str) -> str:
    return subprocess.check_output([os.environ["PSQL"], "-XqAt", os.environ["LEDGER"], "-c", statements], text=True).strip()


def prepare(name: str) -> dict[str, Any]:
    ledger(f"BEGIN; INSERT INTO work VALUES ('{name}'); PREPARE TRANSACTION '{name}'")
    return {"op": "branch", "name": name}


def has_committed(name: str) -> bool:
    eventually(lambda: not ledger(f"SELECT 1 FROM pg_prepared_xacts WHERE gid = '{name}'"))
    return bool(ledger(f"SELECT 1 FROM work WHERE name = '{name}'"))


class Sql(Case):
    def branch_name(self) -> str:
        return self.one.call("POST", "/v1/branches/ledger").body["branch"]

    def test_nowait_does_not_ask_the_databases(self) -> None:
        name = self.branch_name()
        answer = self.one.txn(json.dumps({"ops": [prepare(name)], "nowait": True}))
        self.assertEqual((answer.code, answer.body["databases"], has_committed(name)), (200, "unconfirmed", True))
        self.fails(self.one.txn(json.dumps({"ops": transfer(1), "nowait": "yes"})), 400, "nowait")

    def test_a_branch_commits_once_or_is_rolled_back_with_the_keys(self) -> None:
        db, key = assent.Client(self.one.url, timeout=DEADLINE), fresh()
        ops = [prepare(name := db.new_branch("ledger").name), add(key, 5, returns=True)]
        first = db.txn().branch(name).add(key, 5, returns=True).commit()
        self.assertEqual((first.databases, first.results[0], first.results[1].text), ("committed", None, "5"))
        self.assertEqual(self.two.txn(ops, first.id).body["txid"], first.txid)
        self.fails(self.two.txn(ops), 409, "aborted SQL_FAILED")
        self.fails(self.one.txn([prepare(other := self.branch_name()), add(key, -6, min=0)]), 409, "OUT_OF_BOUNDS")
        self.assertEqual((has_committed(name), has_committed(other), self.one.value(key)), (True, False, "5"))

    def test_racing_copies_with_a_branch_agree_with_the_database(self) -> None:
        with ThreadPoolExecutor(4) as pool:
            for name in [self.branch_name() for _ in range(3)]:
                ops = [prepare(name), add(name, 1)]
                codes = set(pool.map(lambda gateway: gateway.txn(ops, name).code, [self.one, self.two] * 2))
                self.assertIn((codes, has_committed(name), self.one.value(name)), [({200}, True, "1"), ({409}, False, None)])

    def test_the_participant_rolls_back_a_branch_that_is_given_up(self) -> None:
        def give_up(name: str, timeout: str = f"{DEADLINE}s") -> Any:
            return self.one.call("DELETE", f"/v1/prepared/{name}?timeout={timeout}")

        prepare(name := self.branch_name())
        self.assertEqual(give_up(name).body, {"status": "rolled_back"})
        self.assertEqual(ledger(f"SELECT 1 FROM pg_prepared_xacts WHERE gid = '{name}'"), "")
        self.assertFalse(has_committed(name))
        self.two.commit(prepare(committed := self.branch_name()))
        self.fails(give_up(committed, "200ms"), 404, "has not confirmed")
        self.assertTrue(has_committed(committed))
        self.fails(give_up("mine"), 400, "name of a branch of this cluster")

    def test_bad_branches_are_refused(self) -> None:
        for database, said in ("nowhere", "no participant"), ("ledger%00", "zero byte"):
            self.fails(self.one.call("POST", f"/v1/branches/{database}"), 400, said)
        self.fails(self.one.call("POST", "/v1/branches/ledger", "{}"), 400, "no body")
        self.fails(self.one.txn([{"op": "branch", "name": "mine"}]), 400, "no branch of this cluster")
        unprepared = {"op": "branch", "name": self.branch_name()}
        self.fails(self.one.txn([unprepared, sql("ledger", "SELECT 1")]), 400, "must be all")
        self.fails(self.one.txn([unprepared]), 409, "aborted SQL_FAILED.*prepared")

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
        guard, shop, added, typed, run = first["results"]
        self.assertEqual(shop, {"count": 1, "columns": ["n"], "rows": [[{"number": str(2**63 - 1)}]]})
        self.assertEqual((guard, added["value"], typed["rows"], first["databases"]), (None, "7", [values], "committed"))
        again = self.two.txn(ops, first["id"]).body
        self.assertEqual((list(again["results"][1]), again["results"][2], again["databases"]), (["lost"], added, "committed"))
        self.assertEqual(self.one.commit(count)["results"][0]["rows"], [[{"number": str(int(run["rows"][0][0]["number"]) + 1)}]])

    def test_a_failed_statement_aborts_the_id_for_good(self) -> None:
        first = self.one.txn(transfer(5000))
        self.fails(first, 409, "aborted SQL_FAILED.*constraint")
        self.assertEqual(first.body["sqlstate"], "23514")
        self.assertEqual(self.two.txn(transfer(5000), first.body["id"]).body, first.body)
        self.fails(self.one.txn(transfer(1, "nobody")), 409, "aborted CHECK_FAILED")

    def test_the_longest_error_message_is_the_same_in_a_repeat_and_fits_its_receipt(self) -> None:
        ops, id = [sql("ledger", f"SELECT '{'x' * 2000}'::integer")], fresh()
        first = self.one.txn(ops, id).body
        self.assertGreater(len(first["message"]), 450)
        self.assertEqual(self.two.txn(ops, id).body, first)
        self.assertLess(len(self.one.call("GET", f"/v1/keys/_txn/{id}?raw").body), 660)

    def test_bad_statements_are_refused(self) -> None:
        for op, said in [(sql("ledger", "SELECT $1", 0.1 + 0.2), "number"), (sql("ledger", "SELECT $1", {}), r"parameters\[0\]"),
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
