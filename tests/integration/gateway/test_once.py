"""An id has one outcome, and its transaction is applied at most once."""

import hashlib
import json
import os
import signal
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Iterator

from harness import BUILD, DEADLINE, Case, add, eventually, fresh, put

PIDS = {name: int(pid) for name, pid in (pair.split("=") for pair in os.environ["NODE_PIDS"].split())}


@contextmanager
def paused(*nodes: str) -> Iterator[None]:
    try:
        for node in nodes:
            os.kill(PIDS[node], signal.SIGSTOP)
            eventually(lambda: ") T " in Path(f"/proc/{PIDS[node]}/stat").read_text())
        yield
    finally:
        for node in nodes:
            os.kill(PIDS[node], signal.SIGCONT)


class Once(Case):
    def setUp(self) -> None:
        self.id, self.alice, self.bob = fresh(), fresh("dc1/"), fresh("dc2/")
        self.url = f"/v1/txn/{self.id}"
        self.transfer = [add(self.alice, -1, min=0), add(self.bob, 1)]
        self.one.commit(put(self.alice, "100"))

    def moved(self, amount: int) -> None:
        self.assertEqual((self.two.value(self.alice), self.two.value(self.bob) or "0"), (str(100 - amount), str(amount)))

    def wait_until_prepared(self) -> None:
        """A strong read waits for a transaction in doubt. Pausing a node for too long refuses it instead."""
        end = time.monotonic() + 5
        eventually(lambda: self.one.call("GET", f"/v1/keys/{self.alice}?timeout=200ms").code == 503 or time.monotonic() > end)

    def test_sent_again_elsewhere_and_spelled_otherwise_it_gives_the_first_answer(self) -> None:
        first = self.one.txn(self.transfer, self.id)
        again = self.two.txn(json.dumps({"ops": self.transfer}, sort_keys=True, indent=2), self.id)
        self.assertEqual(again[:2], (200, first.body))
        self.assertEqual((first.headers["Assent-Replayed"], again.headers["Assent-Replayed"]), (None, "true"))
        self.assertEqual(self.two.call("GET", self.url)[:2], first[:2])
        self.assertEqual(self.two.call("DELETE", self.url)[:2], first[:2])
        self.fails(self.two.txn(self.transfer * 2, self.id), 422, "ID_REUSED.*has committed")
        self.fails(self.two.call("GET", "/v1/txn/" + first.body["txid"]), 404, "assent outcome TXID")
        self.moved(1)
        said = subprocess.check_output([BUILD / "assent", "outcome", "--client=app", first.body["txid"]], text=True)
        self.assertIn("committed", said)

    def test_a_txid_leads_to_its_id(self) -> None:
        def ids(txid: str, *options: str) -> tuple[int, str]:
            command = [BUILD / "assent", "ids", "--client=app", f"--timeout={DEADLINE}s", txid, *options]
            ended = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
            return ended.returncode, ended.stdout

        committed = self.one.txn(self.transfer, self.id).body["txid"]
        aborted = self.one.txn([add(fresh(), -1, min=0)], other := fresh()).body["txid"]
        self.assertEqual((ids(committed), ids(aborted)), ((0, f"{self.id}\n"), (0, f"{other}\n")))
        self.assertEqual(json.loads(ids(committed, "-o", "json")[1]), {"ids": [self.id]})
        receipt = self.one.call("GET", f"/v1/keys/_txn/{self.id}?raw").body
        copier = self.one.commit(put(f"dc1/copies/{self.id}", receipt.decode()))["txid"]
        self.assertEqual(ids(committed, "--receipts=dc1/copies/"), (0, f"{self.id}\n"))
        status, said = ids(copier, "--receipts=dc1/copies/")
        self.assertEqual((status, "no receipt under dc1/copies/" in said), (1, True))
        self.assertEqual(ids("order-1")[0], 64)

    def test_the_fingerprint_in_a_receipt_is_that_of_the_sorted_compact_body(self) -> None:
        # Gateways of different releases must agree on it.
        ops = [add(fresh(), -2**63, max=0, returns=False), put(fresh(), '\n"ü\\/'), put(fresh(), {"hex": "00"})]
        text = json.dumps({"ops": ops}, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
        receipt = self.one.value("_txn/" + self.one.commit(*ops)["id"])
        self.assertEqual(receipt.split()[1], hashlib.blake2b(text.encode(), digest_size=32).hexdigest()[:32])

    def test_an_abort_stays_when_its_cause_is_gone(self) -> None:
        ops = [{"op": "check", "key": self.bob + "ü", "exists": True}, *self.transfer]
        first = self.one.txn(ops, self.id)
        self.fails(first, 409, "aborted CHECK_FAILED")
        self.one.commit(put(self.bob + "ü", ""))
        self.assertEqual(self.two.txn(ops, self.id)[:2], first[:2])
        self.assertEqual(self.two.call("GET", self.url)[:2], first[:2])
        self.moved(0)

    def test_results_are_in_the_order_of_the_operations_and_the_same_when_sent_again(self) -> None:
        self.one.commit(put(self.bob + "/1", "a"), put(self.bob + "/2", "b"))
        ops = [{"op": "scan", "prefix": self.bob, "limit": 1}, put(self.bob, "x"), {"op": "get", "key": self.bob},
               add(self.alice, 5, returns=True), {"op": "get", "key": self.alice}, add(fresh(), 7, returns=True),
               {"op": "scan", "prefix": fresh("dc3/")}]
        first = self.two.txn(ops, self.id).body
        scan, written, *entries, empty = first["results"]
        self.assertEqual(([e["value"] for e in scan["entries"]], scan["truncated"], written), (["a"], True, None))
        self.assertEqual(([e.get("value") for e in entries], empty["entries"]), ([None, "105", "100", "7"], []))
        self.one.commit(put(self.alice, "0"), {"op": "delete", "key": self.bob + "/1"})
        self.assertEqual(self.one.txn(ops, self.id).body, first)

    def test_a_result_that_cannot_be_read_again_says_so(self) -> None:
        ops = [add(self.alice, 1, returns=True), put(self.alice, "0")]
        self.assertEqual(self.one.txn(ops, self.id).body["results"][0]["value"], "101")
        self.assertIn("wrote this key again", self.one.txn(ops, self.id).body["results"][0]["lost"])

    def test_copies_and_a_cancel_that_race_at_two_gateways_agree(self) -> None:
        committed = 0
        with ThreadPoolExecutor(7) as pool:
            for round in range(30):
                url = "/v1/txn/" + fresh("dc1/" if round % 2 else "")
                calls = [(gateway.call, "PUT", url, self.transfer) for gateway in [self.one, self.two] * 3]
                if round >= 10:
                    calls.insert(round % 3, (self.two.call, "DELETE", url))
                answers = [future.result()[:2] for future in [pool.submit(*call) for call in calls]]
                self.assertEqual(answers, answers[:1] * len(calls))
                committed += answers[0][0] == 200
        self.assertGreaterEqual(committed, 10)
        self.moved(committed)

    def test_asking_decides_nothing_and_cancelling_does(self) -> None:
        for _ in range(2):
            self.fails(self.one.call("GET", self.url), 404, "unknown NOT_FOUND")
        self.fails(self.one.call("DELETE", self.url), 409, "aborted ROLLED_BACK")
        self.fails(self.two.txn(self.transfer, self.id), 409, "aborted ROLLED_BACK")
        self.moved(0)

    def test_post_tells_the_id_before_it_commits(self) -> None:
        told = self.one.call("POST", "/v1/txn?timeout=80s", self.transfer)
        self.assertEqual((told.code, told.headers["Location"]), (307, f"/v1/txn/{told.body['id']}?timeout=80s"))
        self.moved(0)
        for _ in range(2):
            self.assertEqual(self.one.call("POST", told.headers["Location"], self.transfer).code, 200)
        self.moved(1)
        self.fails(self.one.call("POST", "/v1/txn", self.transfer, Idempotency_Key="7"), 400, "PUT /v1/txn/KEY")

    def test_a_gateway_is_killed_in_mid_commit_and_another_is_asked(self) -> None:
        doomed = self.gateway()
        with paused("dc2-p"):
            connection = doomed.send("PUT", self.url, self.transfer)
            self.wait_until_prepared()
            doomed.kill()
            self.assertRaises(ConnectionError, connection.getresponse)
            again = self.two.send("PUT", self.url, self.transfer)
        outcome = json.load(again.getresponse())
        self.assertEqual(self.gateway().txn(self.transfer, self.id)[:2], (200, outcome))
        self.moved(1)

    def test_a_caller_leaves_in_mid_commit(self) -> None:
        with paused("dc2-p"):
            connection = self.one.send("PUT", self.url, self.transfer)
            self.wait_until_prepared()
            connection.close()
        self.assertEqual(self.one.txn(self.transfer, self.id).code, 200)
        self.moved(1)

    def test_a_gateway_that_is_stopped_answers_first(self) -> None:
        leaving = self.gateway()
        with paused("dc2-p"):
            connection = leaving.send("PUT", self.url, self.transfer)
            leaving.call("GET", "/v1/version")
            self.wait_until_prepared()
            leaving.process.terminate()
            eventually(lambda: "gateway.stopping" in leaving.log.read_text())
        status = connection.getresponse().status
        self.assertIn(status, (200, 503))
        self.assertEqual(leaving.process.wait(DEADLINE), 0)
        self.moved(int(status == 200))

    def test_without_coordinators_the_outcome_is_unknown_and_the_id_stays_good(self) -> None:
        with paused("dc1-c", "dc2-c", "dc3-c"):
            answer = self.one.call("PUT", self.url + "?timeout=300ms", self.transfer)
        self.assertIn((answer.code, answer.body["reason"]), [(504, "UNKNOWN"), (503, "NOT_SENT")])
        self.assertEqual((answer.body["status"], answer.headers["Retry-After"]), ("unknown", "1"))
        self.assertIn("txid", answer.body)
        self.assertEqual(self.two.txn(self.transfer, self.id).code, 200)
        self.moved(1)

    def test_an_id_that_is_placed_with_its_keys_needs_no_other_datacenter(self) -> None:
        with paused("dc2-p", "dc3-p"):
            self.assertEqual(self.one.txn([add(self.alice, 1)], fresh("dc1/")).code, 200)

    def test_only_receipts_whose_own_time_is_over_are_swept(self) -> None:
        subprocess.check_output([BUILD / "assent", "put", "--client=app", "_txn/foreign", "mine"])
        self.one.txn(self.transfer, self.id)
        brief = self.gateway("--keep-ids=200ms")
        for id in "brief", "dc1/brief", "zz":
            self.assertEqual(brief.txn(self.transfer, id).code, 200)
            eventually(lambda: self.one.call("GET", f"/v1/txn/{id}").code == 404)
        self.assertEqual(self.one.call("GET", self.url).code, 200)
        self.fails(self.one.txn(self.transfer, "foreign"), 400, "another program")
        self.moved(4)

    def test_sweeping_goes_past_pages_of_receipts_that_stay(self) -> None:
        self.one.commit(*(put(f"dc3/ids/{i:04}", f"receipt - {1 if i >= 600 else 10**8} OK") for i in range(1800)))
        self.gateway("--receipts=dc3/ids/", "--keep-ids=200ms")
        eventually(lambda: not self.one.call("GET", "/v1/keys?start=dc3/ids/0600&end=dc3/ids0&limit=1").body["entries"])
        self.assertEqual(len(self.one.call("GET", "/v1/keys?prefix=dc3/ids/").body["entries"]), 600)

    def settle(self, ops):
        return self.two.call("DELETE", self.url + "?settle=true", json.dumps({"ops": ops}))

    def test_settling_finds_the_commit_of_its_own_body_and_names_that_of_another(self) -> None:
        first = self.one.txn(self.transfer, self.id)
        own, other = self.settle(self.transfer), self.settle([add(self.bob, 5)])
        self.assertEqual((own.code, own.body["txid"]), (200, first.body["txid"]))
        self.assertEqual((other.code, other.body["outcome"], other.body["repeatable"]), (422, "committed", False))
        self.moved(1)

    def test_settling_commits_nothing_and_lets_the_work_be_repeated(self) -> None:
        for answer in self.settle(self.transfer), self.one.txn(self.transfer, self.id):
            self.assertEqual((answer.code, answer.body["reason"], answer.body["repeatable"]), (409, "ROLLED_BACK", True))
        self.assertEqual(self.one.call("DELETE", self.url + "?settle=true").code, 400)
        self.moved(0)

    def outcomes(self, *requests: str) -> list[tuple[int, str | None]]:
        answers = [self.two.call(*each.replace(" ", " " + self.url).split()) for each in requests]
        return [(each.code, each.body.get("reason")) for each in answers]

    def test_an_id_names_all_of_its_attempts(self) -> None:
        for id in self.id, f"{self.id}~attempt-2":
            body = json.dumps({"ops": self.transfer})
            self.assertEqual(self.one.call("DELETE", f"/v1/txn/{id}?settle=true", body).code, 409)
        self.assertEqual(self.outcomes("GET "), [(404, "NOT_FOUND")])  # A block may be repeating its work.
        answer = self.two.call("GET", self.url + "?attempts=true")
        self.assertEqual((answer.code, answer.body["id"]), (404, f"{self.id}~attempt-3"))
        self.one.txn(self.transfer, answer.body["id"])
        self.assertEqual(self.outcomes("GET ", "DELETE ", "GET ?attempts=true"), [(200, None)] * 3)
        self.assertEqual(self.two.call("GET", self.url).body["id"], self.id)
        self.moved(1)

    def test_a_cancellation_ends_all_attempts_and_keeps_the_reason_of_the_work(self) -> None:
        self.one.txn([{"op": "check", "key": "dc1/-", "exists": True}], self.id)
        self.assertEqual(self.outcomes("GET ", "GET ?attempts=true"), [(409, "CHECK_FAILED"), (404, "NOT_FOUND")])
        self.assertEqual(self.outcomes("DELETE ", "DELETE ", "GET ", "GET ?attempts=true"),
                         [(409, "CHECK_FAILED")] * 3 + [(409, "ROLLED_BACK")])
        self.assertEqual(self.one.txn(self.transfer, f"{self.id}~attempt-2").code, 409)
        self.assertEqual(self.two.call("GET", self.url + "~attempt-3").code, 404)
        self.fails(self.one.txn(self.transfer, "a~attempt-b"), 400, "reserved")
        self.moved(0)

    def test_a_commit_after_a_cancellation_is_found(self) -> None:
        self.one.call("DELETE", self.url)
        self.one.txn(self.transfer, f"{self.id}~attempt-2")
        self.assertEqual(self.outcomes("GET ", "DELETE "), [(200, None)] * 2)
