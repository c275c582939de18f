"""The checks of test_overload.sh. The ledger has eight prepared slots, and the shop takes 24 connections."""

import json
import os
import re
import signal
import subprocess
import threading
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import Gateway, eventually, fresh


def sql(database, statement):
    return {"op": "sql", "database": database, "statement": statement}


def generated():
    return f"{int(time.time() * 1000):012x}{os.urandom(8).hex()}"


def assent(*words):
    run = subprocess.run([os.environ["ASSENT"], *words, "--client=app"], capture_output=True, text=True)
    return " ".join(run.stdout.split())


def at_once(count, call):
    with ThreadPoolExecutor(count) as threads:
        return list(threads.map(lambda _: call(), range(count)))


ORDER = [sql("ledger", "UPDATE account SET balance = balance + 1 WHERE name = 'bob'"),
         sql("ledger", "SELECT pg_sleep(0.1)")]


class Overload(unittest.TestCase):
    def setUp(self):
        self.gateway = Gateway()
        self.addCleanup(self.gateway.stop)
        for database in "ledger", "shop":
            eventually(lambda name=database: self.gateway.call("POST", f"/v1/branches/{name}").code == 200)

    def put(self, id, ops, **headers):
        return self.gateway.call("PUT", f"/v1/txn/{id}", ops, **headers)

    def test_a_burst_commits_within_the_limits_of_the_servers(self):
        ops = [sql("ledger", "SELECT 1"), sql("shop", "SELECT SLEEP(0.1)")]
        self.assertEqual(at_once(40, lambda: self.put(fresh(), ops).code), [200] * 40)

    def test_a_branch_gets_no_name_without_a_slot(self):
        def name():
            return self.gateway.call("POST", "/v1/branches/ledger?timeout=1ms")
        refused = eventually(lambda: [answer for answer in at_once(20, name) if answer.code != 200])[0]
        self.assertEqual((refused.code, refused.body["status"], refused.body["bottleneck"]),
                         (503, "refused", "prepared"))
        eventually(lambda: at_once(20, name) and re.search("ledger refuses [^:]* for a slot", assent("top")))
        eventually(lambda: name().code == 200)

    def test_a_busy_gateway_refuses_hurried_requests_and_the_tools_name_it(self):
        ops = [{"op": "delete", "key": "dc1/k"}]

        def flood():
            self.gateway.process.send_signal(signal.SIGSTOP)
            connections = [self.gateway.send("PUT", f"/v1/txn/{fresh()}?timeout=1ms", ops, Connection="close")
                           for _ in range(200)]
            self.gateway.process.send_signal(signal.SIGCONT)
            answers = [json.load(each.getresponse()) for each in connections]
            return [each for each in answers if "the gateway's processor" in each.get("message", "")]

        # The status is "refused" only if the receipt can be read in time. The simulator checks that rule.
        for answer in eventually(flood):
            self.assertIn((answer["status"], answer["reason"], answer.get("bottleneck")),
                          [("refused", "OVERLOADED", "gateway"), ("unknown", "OVERLOADED", None)])
            self.assertEqual(self.gateway.call("GET", f"/v1/txn/{answer['id']}").code, 404)
        self.assertRegex(self.gateway.call("GET", "/metrics").body.decode(),
                         'assent_gateway_overload_refusals_total{bottleneck="gateway"} [1-9]')
        eventually(lambda: flood() and assent("top").count("for the gateway's processor") == 1)

    def test_a_commit_names_the_next_branch_on_request_and_while_slots_are_free(self):
        def name():
            return self.gateway.call("POST", "/v1/branches/ledger?within=1h").body.get("branch")

        id, used = fresh(), eventually(name)
        subprocess.run([os.environ["PSQL"], "-Xqc", f"BEGIN; PREPARE TRANSACTION '{used}'", os.environ["LEDGER"]],
                       check=True)
        ops = [{"op": "branch", "name": used}]
        plain = self.put(id, ops)
        self.assertEqual((plain.code, "next" in plain.body), (200, False))

        def offer():
            return self.put(id, ops, Prefer="assent-next").body["next"][0]

        spare = eventually(offer)
        self.assertNotEqual(spare["branch"], used)
        self.assertEqual((spare["branch"][-4:], spare["prepare"]),
                         (used[-4:], [f"PREPARE TRANSACTION '{spare['branch']}'"]))
        eventually(lambda: None in at_once(20, offer))
        eventually(offer)

    def test_a_hot_row_refuses_its_excess_and_the_tools_name_it(self):
        over = threading.Event()

        def refusal(new_id, **headers):
            answer = self.put(new_id(), ORDER, Assent_Timeout="1s", **headers)
            return answer.body.get("reason") == "OVERLOADED" and answer

        def crowd():
            while not over.wait(0.2):
                self.put(fresh(), ORDER, Assent_Timeout="2s")

        with ThreadPoolExecutor(30) as threads:
            try:
                for _ in range(30):
                    threads.submit(crowd)
                refused = eventually(lambda: refusal(fresh))
                forwarded = eventually(lambda: refusal(generated, X_Forwarded_Proto="http"))
                repeated = eventually(lambda: refusal(fresh, Idempotency_Age="5"))
                for command in "top", "doctor":
                    eventually(lambda name=command: re.search(
                        "ledger refuses transactions of the client app[^:]* for one row", assent(name)))
                metrics = self.gateway.call("GET", "/metrics").body.decode()
            finally:
                over.set()
        self.assertEqual((refused.code, refused.body["status"], refused.body["bottleneck"]), (503, "refused", "row"))
        self.assertEqual(refused.headers["Retry-After"], str(refused.body["retry_after"]))
        self.assertEqual((forwarded.code, repeated.code, repeated.body["status"]), (409, 503, "unknown"))
        self.assertRegex(metrics, 'assent_overload_refusals_total{node="ledger",bottleneck="row"} [1-9]')
        self.assertRegex(metrics, 'assent_gateway_overload_refusals_total{bottleneck="row"} [1-9]')
        again = eventually(lambda: (answer := self.put(refused.body["id"], ORDER)).code != 503 and answer)
        self.assertEqual((again.code, again.headers["Assent-Replayed"]), (200, None))
