"""Signed calls to the seat services in python/ and nodejs/, on each database.

SEAT_SERVICES has their base URLs. Under each one, /assent takes calls, /state has the seat counts, /connections counts
the connections that the helper has taken, and /purge purges. A payload's `faults` names a fault for any of the steps.
"""

import base64
import functools
import hmac
import json
import os
import time
import unittest
import uuid
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

WORK = Path(os.environ["WORK"])
SECRETS = (WORK / "secrets").read_text(encoding="utf-8-sig").split()
EIGHT_DAYS = 8 * 24 * 3600


def sign(body, secret=SECRETS[0], age=0):
    timestamp = str(int(time.time()) - age)
    digest = hmac.digest(base64.b64decode(secret[6:]), f"some-id.{timestamp}.".encode() + body, "sha256")
    return {"Webhook-Id": "some-id", "Webhook-Timestamp": timestamp, "Content-Type": "application/json",
            "Webhook-Signature": "v1," + base64.b64encode(digest).decode()}


def reservation(age=0, **payload):
    return {"id": f"{uuid.uuid4()}-7", "service": "seats", "created": int(time.time()) - age,
            "payload": {"seats": 1, **payload}}


def body_of(step, members):
    return json.dumps({"step": step, "unknown": True, **members}, indent=1, ensure_ascii=False).encode()


class Seats:
    def __init__(self, url):
        self.url = urlsplit(url)
        self.before = self.get("state")

    def request(self, method, path, body=None, headers=None):
        connection = HTTPConnection(self.url.netloc, timeout=int(os.environ["DEADLINE"]))
        connection.request(method, f"{self.url.path}/{path}", body, headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()

    def get(self, path):
        return json.loads(self.request("GET", path)[1])

    def post(self, body, headers=None):
        return self.request("POST", "assent", body, sign(body) if headers is None else headers)

    def call(self, step, members):
        return self.post(body_of(step, members))

    def statuses(self, steps, members):
        return [self.call(step, members)[0] for step in steps.split()]

    def race(self, steps, members):
        with ThreadPoolExecutor(8) as threads:
            return list(threads.map(lambda step: self.call(step, members), steps.split()))

    def change(self):
        """Returns the change in the numbers of reserved and sold seats since the test began."""
        now = self.get("state")
        assert sum(now.values()) == sum(self.before.values())
        return now["reserved"] - self.before["reserved"], now["sold"] - self.before["sold"]


def on_each_service(test):
    @functools.wraps(test)
    def run(self):
        for url in os.environ["SEAT_SERVICES"].split():
            with self.subTest(url):
                test(self, Seats(url))
    return run


class Requests(unittest.TestCase):
    @on_each_service
    def test_bad_requests_do_not_reach_the_database(self, seats):
        connections = seats.get("connections")
        good = reservation()
        body = body_of("prepare", good)
        self.assertEqual(seats.request("PUT", "assent", body, sign(body))[0], 405)
        self.assertEqual(seats.post(body.ljust(128 * 1024 + 1))[0], 413)
        for headers in ({}, sign(body + b" "), sign(body, "whsec_" + "A" * 32), sign(body, age=400),
                        sign(body, age=-3600), {**sign(body), "Webhook-Id": "other"},
                        {**sign(body), "Webhook-Timestamp": "soon"}, {**sign(body), "Webhook-Signature": "v1,é"}):
            self.assertEqual(seats.post(body, headers)[0], 401, headers)
        wrong = [{"id": "a b"}, {"id": "a" * 65}, {"id": "a\n"}, {"id": 7}, {"created": "1"}, {"created": 2**70},
                 {"created": True}, {"step": "constructor"}, {"service": None}]
        for bad in (b"", b"null", b"[]", b"{}", b"\xff", *(body_of("prepare", good | members) for members in wrong)):
            self.assertEqual(seats.post(bad)[0], 400, bad)
        self.assertEqual(seats.get("connections"), connections)

    @on_each_service
    def test_any_signature_with_any_secret_is_accepted_up_to_the_size_limit(self, seats):
        body = body_of("abort", reservation()).ljust(128 * 1024)
        headers = sign(body, SECRETS[1])
        headers["Webhook-Signature"] = "v1,AAAA v2,BBBB " + headers["Webhook-Signature"]
        self.assertEqual(seats.post(body, headers), (200, ""))


class Steps(unittest.TestCase):
    @on_each_service
    def test_repeated_calls_have_one_effect_and_one_result(self, seats):
        sold, released = reservation(note="it's 100% \\ ? é😀"), reservation()
        status, result = seats.call("prepare", sold)
        self.assertEqual((status, json.loads(result)["note"]), (200, sold["payload"]["note"]))
        self.assertEqual(seats.statuses("prepare prepare", released), [200, 200])
        self.assertEqual(seats.call("prepare", sold), (200, result))
        self.assertEqual(seats.change(), (2, 0))
        self.assertEqual(seats.statuses("commit commit", sold), [200, 200])
        self.assertEqual(seats.statuses("abort abort", released), [200, 200])
        self.assertEqual(seats.call("prepare", sold), (200, result))
        self.assertEqual(seats.change(), (0, 1))

    @on_each_service
    def test_calls_in_the_wrong_order_change_nothing(self, seats):
        self.assertEqual(seats.statuses("commit abort prepare commit abort", reservation()), [409, 200, 409, 409, 200])
        self.assertEqual(seats.statuses("prepare abort prepare commit", reservation()), [200, 200, 409, 409])
        self.assertEqual(seats.statuses("commit prepare commit abort commit", reservation()), [409, 200, 200, 409, 200])
        self.assertEqual(seats.change(), (0, 1))

    @on_each_service
    def test_a_refusal_has_a_reason_and_undoes_the_writes(self, seats):
        refused = reservation(faults={"prepare": "refuse"})
        self.assertEqual([seats.call("prepare", refused) for _ in range(2)], [(409, "no seats to Zürich")] * 2)
        self.assertEqual(seats.statuses("commit abort", refused), [409, 200])
        self.assertEqual(seats.change(), (0, 0))

    @on_each_service
    def test_a_result_may_be_empty_or_have_up_to_64_KiB(self, seats):
        for length, status, result in ((0, 200, ""), (65534, 200, f'"{"x" * 65534}"'), (65535, 500, None)):
            members = reservation(result_length=length)
            for got in (seats.call("prepare", members), seats.call("prepare", members)):
                self.assertEqual(got, (status, got[1] if result is None else result))
            self.assertEqual(seats.statuses("abort", members), [200])
        self.assertEqual(seats.change(), (0, 0))

    @on_each_service
    def test_a_failed_step_is_logged_and_can_be_repeated(self, seats):
        for fault in ("raise", "roll back", *["ignore an error", "disconnect"] * ("ledger" in seats.url.path)):
            for last in ("commit", "abort"):
                good = reservation()
                for step in ("prepare", last):
                    before = seats.change()
                    failing = good | {"payload": {"seats": 1, "faults": {step: fault}}}
                    self.assertEqual(seats.call(step, failing), (500, "the call failed; see the service's log"), fault)
                    self.assertIn(f"{step} of reservation {good['id']} failed", (WORK / "seats.log").read_text())
                    self.assertEqual(seats.change(), before)
                    self.assertEqual(seats.statuses(step, good), [200])
                    self.assertNotEqual(seats.change(), before)

    @on_each_service
    def test_a_step_is_repeated_after_a_deadlock(self, seats):
        if "sqlite" not in seats.url.path:
            members = reservation(faults={"prepare": "deadlock once"})
            self.assertEqual(seats.statuses("prepare commit", members), [200, 200])
            self.assertEqual(seats.change(), (0, 1))

    @on_each_service
    def test_a_purge_deletes_only_old_finished_reservations(self, seats):
        # The service under /forever shares the database, but has a retention time of a year.
        patient = Seats(seats.url.geturl() + "/forever")
        sold, released, open, young = *(reservation(EIGHT_DAYS) for _ in range(3)), reservation()
        for steps, members in ("prepare commit", sold), ("abort", released), ("prepare", open), ("abort", young):
            self.assertEqual(set(patient.statuses(steps, members)), {200})
        self.assertEqual([seats.get("purge"), seats.get("purge")], [2, 0])
        self.assertEqual(seats.statuses("commit prepare", sold), [200, 409])
        self.assertEqual(seats.statuses("prepare abort", released), [409, 200])
        self.assertEqual(seats.statuses("prepare", young), [409])
        self.assertEqual(seats.change(), (1, 1))
        self.assertEqual(seats.statuses("commit", open), [200])
        self.assertEqual(seats.change(), (0, 2))
        self.assertEqual(seats.get("purge"), 3)


class Races(unittest.TestCase):
    """The first call pauses inside its transaction, which makes it likely that the others have to wait for it."""

    @on_each_service
    def test_concurrent_duplicates_have_one_effect(self, seats):
        members = reservation(faults={"prepare": "pause", "commit": "pause"})
        [(status, result)] = set(seats.race("prepare " * 4, members))
        self.assertEqual((status, seats.change()), (200, (1, 0)))
        self.assertEqual(set(seats.race("commit prepare " * 3, members)), {(200, ""), (200, result)})
        self.assertEqual(seats.change(), (0, 1))

    @on_each_service
    def test_prepares_that_race_with_aborts_leave_nothing_reserved(self, seats):
        for fault in ("pause", "refuse", None):
            for steps in ("prepare prepare abort abort", "abort prepare abort prepare"):
                responses = seats.race(steps, reservation(faults={"prepare": fault, "abort": "pause"}))
                for step, (status, _) in zip(steps.split(), responses, strict=True):
                    self.assertIn(status, (200, 409) if step == "prepare" else (200,))
        self.assertEqual(seats.change(), (0, 0))

    @on_each_service
    def test_only_one_of_a_concurrent_commit_and_abort_succeeds(self, seats):
        members = reservation(faults={"commit": "pause", "abort": "pause"})
        seats.call("prepare", members)
        statuses = [status for status, _ in seats.race("commit abort", members)]
        self.assertIn((statuses, seats.change()), [([200, 409], (0, 1)), ([409, 200], (0, 0))])
