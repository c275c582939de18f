"""Sends signed calls to the service `rooms`, which exists in each language and must behave alike in all of them.

The service counts in the table `stock` of each database. TARGETS has a base URL for each database and driver, with
these paths under it. PEER is a second service, in Go, that shares the tables.

    /assent    the handler; the database of the base /missing cannot be opened
    /hourly    a handler with a retention of one hour
    /create    creates the barrier table
    /purge     purges, and returns the number of deleted reservations
    /state     returns [available, reserved, sold]

After it has changed the counts, each of the three functions obeys these members of the payload:

    hold: FILE          create the file, and wait until it has been deleted
    ignore: SQL         run the statement, and ignore its error
    once: SQL           run the statement, unless this step of this reservation has run it before
    refuse: TEXT        refuse with this reason
    fail, panic: TEXT   fail with an ordinary error, or with the language's most severe one
    result: VALUE       return this value
    echo: true          return [id, service, created, payload], and the payload's text if the library provides it
"""

import base64
import concurrent.futures
import contextlib
import copy
import hmac
import http.client
import json
import os
import pathlib
import subprocess
import time
import unittest
import urllib.parse
import uuid

WORK = pathlib.Path(os.environ["WORK"])
DEADLINE = int(os.environ["DEADLINE"])
FIRST_SECRET, _, SECRET = (WORK / "secrets").read_text("utf-8").replace('"', "").split()[-3:]
TARGETS = os.environ.get("TARGETS", "").split()
DAY = 24 * 3600
TEXT = "Zoë's 100% \\ ? 🛏"
UNCHANGED, RESERVED, SOLD = [0, 0, 0], [-1, 1, 0], [-1, 0, 1]


def sign(name, timestamp, body, secret=SECRET):
    key = base64.b64decode(secret.removeprefix("whsec_"))
    return "v1," + base64.b64encode(hmac.digest(key, f"{name}.{timestamp}.".encode() + body, "sha256")).decode()


def signed(body, secret=SECRET, skew=0):
    now = int(time.time()) + skew
    signature = sign("a-call", now, body, secret)
    return {"webhook-id": "a-call", "webhook-timestamp": str(now), "webhook-signature": signature,
            "content-type": "application/json"}


def request(method, url, body=None, headers=None):
    _, address, path, *_ = urllib.parse.urlsplit(url)
    connection = http.client.HTTPConnection(address, timeout=DEADLINE)
    with contextlib.closing(connection):
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()


def wait_until(condition):
    end = time.monotonic() + DEADLINE
    while not condition():
        assert time.monotonic() < end, "the condition did not become true"
        time.sleep(0.005)


def database_of(target):
    return target.rpartition("/")[2].partition("-")[0]


class Reservation:
    def __init__(self, target, age=0, path="assent"):
        self.target = target
        self.database = database_of(target)
        self.url = f"{target}/{path}"
        self.id = str(uuid.uuid4())
        self.created = int(time.time()) - age

    def body(self, step, payload="{}"):
        head = json.dumps({"step": step, "id": self.id, "service": "rooms", "new": [{}], "created": self.created})
        return f'{head[:-1]}, "payload": {payload} }}'.encode()

    def send(self, step, payload="{}"):
        body = self.body(step, payload)
        return request("POST", self.url, body, signed(body))

    def call(self, step, **payload):
        return self.send(step, json.dumps(payload, ensure_ascii=False))

    def statuses(self, *steps):
        return [self.call(step)[0] for step in steps]

    def at_peer(self):
        """Returns the same reservation, with the peer as the receiver of its calls. The peer cannot open SQLite."""
        other = copy.copy(self)
        if self.database != "sqlite":
            other.url = f"{os.environ['PEER']}/{self.database}/assent"
        return other

    def race(self, steps):
        """Sends the calls at the same time, and returns their statuses."""
        with concurrent.futures.ThreadPoolExecutor(len(steps)) as threads:
            return [status for status, _ in threads.map(self.call, steps)]

    def overlap(self, step, others, receiver=None, **payload):
        """Holds one call inside its function until the other calls wait for it in the database."""
        file = WORK / f"hold-{self.id}"
        with concurrent.futures.ThreadPoolExecutor(1 + len(others)) as threads:
            calls = [threads.submit(self.call, step, hold=str(file), **payload)]
            wait_until(lambda: file.exists() or calls[0].done())
            calls += [threads.submit((receiver or self).call, other, **payload) for other in others]
            try:
                if self.database == "sqlite":
                    time.sleep(0.02)  # SQLite does not show waiting calls. The responses must be the same in any case.
                else:
                    wait_until(lambda: any(call.done() for call in calls) or waiting(self.database) == len(others))
            finally:
                file.unlink()
            return [call.result() for call in calls]


def sql(database, statement):
    return subprocess.run(["bash", "-c", f'{database} "$(cat)"'], input=statement, stdout=subprocess.PIPE, text=True,
                          check=True).stdout.split()


def waiting(database):
    if database == "ledger":
        return int(sql(database, "SELECT count(*) FROM pg_locks WHERE NOT granted")[0])
    return sql(database, "SHOW FULL PROCESSLIST").count("assent_barrier")


def state(target):
    return json.loads(request("GET", f"{target}/state")[1])


def setUpModule():
    """Each library creates its own table, in several concurrent calls."""
    for target in TARGETS:
        sql(database_of(target), "DROP TABLE IF EXISTS assent_barrier")
        with concurrent.futures.ThreadPoolExecutor(3) as threads:
            responses = list(threads.map(request, ["GET"] * 3, [f"{target}/create"] * 3))
        assert [status for status, _ in responses] == [200] * 3, responses


def in_each_database(change, sqlite=True):
    """Runs a test with a new reservation in each database, and checks how it changes the counts."""
    def decorate(test):
        def run(self):
            for target in TARGETS:
                if sqlite or database_of(target) != "sqlite":
                    with self.subTest(target):
                        before = state(target)
                        test(self, Reservation(target))
                        self.assertEqual([b - a for a, b in zip(before, state(target), strict=True)], change)
        return run
    return decorate


class Requests(unittest.TestCase):
    """The database of these calls cannot be opened, so status 500 means that a call was accepted."""

    BODY = Reservation("missing").body("abort")

    def status(self, body=BODY, headers=None):
        return self.common_status("POST", body, signed(body) if headers is None else headers)

    def common_status(self, method, body, headers):
        """Returns the status, which must be the same on each of the service's HTTP servers."""
        servers = {target.rpartition("/")[0] for target in TARGETS}
        [status] = {request(method, f"{server}/missing/assent", body, headers)[0] for server in servers}
        return status

    def test_a_signature_as_in_the_Standard_Webhooks_test_vector_is_accepted(self):
        self.assertEqual(sign("msg_p5jXN8AQM9LWM0D4loKWxJek", 1614265330, b'{"test": 2432232314}'),
                         "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=")
        self.assertEqual(self.status(), 500)

    def test_any_secret_of_the_file_and_any_signature_of_the_header_may_match(self):
        headers = signed(self.BODY, FIRST_SECRET)
        headers["webhook-signature"] = f"v1a,AAAA v1,%%% {headers['webhook-signature']} v1,AAAA"
        self.assertEqual(self.status(headers=headers), 500)

    def test_a_missing_or_wrong_signature_gets_401(self):
        good = signed(self.BODY)
        wrong = [{}, signed(self.BODY + b" "), signed(self.BODY, "A" * 32), good | {"webhook-id": "another"},
                 good | {"webhook-signature": "v1,"}, good | {"webhook-timestamp": "9" * 30},
                 good | {"webhook-timestamp": "soon"}, good | {"webhook-signature": "v1,é"},
                 good | {"webhook-signature": good["webhook-signature"].replace("v1,", "v2,")}]
        wrong += [{name: value for name, value in good.items() if name != absent} for absent in good
                  if absent != "content-type"]
        self.assertEqual([self.status(headers=headers) for headers in wrong], [401] * len(wrong))

    def test_a_timestamp_must_be_within_five_minutes(self):
        statuses = [self.status(headers=signed(self.BODY, skew=skew)) for skew in (-310, -200, 290, 400)]
        self.assertEqual(statuses, [401, 500, 500, 401])

    def test_a_malformed_body_gets_400(self):
        good = json.loads(self.BODY)
        values = [[], None, *({name: value for name, value in good.items() if name != absent}
                              for absent in ("step", "id", "service", "created", "payload"))]
        values += [good | {name: value} for name, value in [
            ("step", "Abort"), ("id", ""), ("id", "a" * 65), ("id", "a'b"), ("id", "a\n"), ("id", 7), ("service", None),
            ("created", "1"), ("created", 1.5), ("created", 2 ** 63), ("created", True), ("step", "constructor"),
            ("id", "a b")]]
        bodies = [b"", b"\xff", self.BODY[:-1], self.BODY + b"{}", *(json.dumps(value).encode() for value in values)]
        self.assertEqual([self.status(body) for body in bodies], [400] * len(bodies))

    def test_any_JSON_value_is_a_payload(self):
        payloads = ["null", "true", '"a\\"b"', "-1e99999999999", "9" * 2000, "[" * 2000 + "]" * 2000]
        statuses = [self.status(Reservation("missing").body("abort", payload)) for payload in payloads]
        self.assertEqual(statuses, [500] * len(payloads))

    def test_a_body_above_128_KiB_gets_413(self):
        self.assertEqual([self.status(self.BODY.ljust(128 * 1024 + extra)) for extra in (0, 1)], [500, 413])

    def test_another_method_gets_405(self):
        self.assertEqual(self.common_status("GET", None, {}), 405)
        self.assertEqual(self.common_status("PUT", self.BODY, signed(self.BODY)), 405)


class Barrier(unittest.TestCase):
    @in_each_database(RESERVED)
    def test_a_function_receives_the_members_of_the_call(self, r):
        payload = '{"echo" : true, "name": "Zoë 🛏", "price": 0.10}'
        members = [r.id, "rooms", r.created, json.loads(payload)]
        self.assertIn(json.loads(r.send("prepare", payload)[1]), (members, [*members, payload]))

    @in_each_database(SOLD)
    def test_duplicates_return_the_first_result_and_change_nothing(self, r):
        self.assertEqual(r.call("commit"), (409, "the reservation was not prepared"))
        status, first = r.call("prepare", result=TEXT)
        self.assertEqual((status, json.loads(first)), (200, TEXT))
        self.assertEqual(r.call("prepare", result="second"), (200, first))
        self.assertEqual(r.statuses("commit", "commit", "abort", "commit"), [200, 200, 409, 200])
        self.assertEqual(r.call("prepare"), (200, first))

    @in_each_database(UNCHANGED)
    def test_an_abort_releases_once_and_refuses_a_later_prepare_or_commit(self, r):
        self.assertEqual([r.call("prepare"), r.call("prepare")], [(200, "")] * 2)
        self.assertEqual(r.statuses("abort", "abort", "prepare", "commit"), [200, 200, 409, 409])

    @in_each_database(UNCHANGED)
    def test_a_commit_or_an_abort_before_the_prepare_changes_nothing(self, r):
        self.assertEqual(r.statuses("commit", "abort", "abort", "prepare", "commit", "abort"),
                         [409, 200, 200, 409, 409, 200])

    @in_each_database(UNCHANGED)
    def test_a_refusal_rolls_back_and_its_duplicates_get_the_same_reason(self, r):
        self.assertEqual(r.call("prepare", refuse=f"full\r\n\0{TEXT}"), (409, f"full {TEXT}"))
        self.assertEqual([r.call("prepare"), r.at_peer().call("prepare")], [(409, f"full {TEXT}")] * 2)
        self.assertEqual(r.statuses("commit", "abort"), [409, 200])
        self.assertEqual(Reservation(r.target).call("prepare", refuse="é" * 500), (409, "é" * 400))

    @in_each_database(SOLD)
    def test_the_peer_continues_a_reservation_and_the_reverse(self, r):
        peer = r.at_peer()
        self.assertEqual([r.call("prepare", result=7), peer.call("prepare")], [(200, "7")] * 2)
        self.assertEqual([peer.call("commit"), r.call("commit"), r.call("abort")],
                         [(200, ""), (200, ""), (409, "the reservation was committed")])
        r = Reservation(r.target)
        peer = r.at_peer()
        self.assertEqual([peer.call("prepare"), r.call("prepare")], [(200, "")] * 2)
        self.assertEqual(r.overlap("abort", ["abort", "commit"], peer),
                         [(200, ""), (200, ""), (409, "the reservation was aborted")])
        self.assertEqual([r.call("prepare"), peer.call("prepare")], [(409, "the reservation was aborted")] * 2)

    @in_each_database(SOLD, sqlite=False)
    def test_a_step_is_repeated_after_a_deadlock_or_a_serialization_failure(self, r):
        errors = ["SIGNAL SQLSTATE '40001' SET MYSQL_ERRNO = 1213", "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1020"]
        if r.database == "ledger":
            errors = [f"DO $$ BEGIN RAISE {name}; END $$" for name in ("deadlock_detected", "serialization_failure")]
        for error, last in zip(errors, ("commit", "abort"), strict=True):
            r = Reservation(r.target)
            self.assertEqual([r.call(step, once=error)[0] for step in ("prepare", last)], [200, 200])

    @in_each_database(SOLD)
    def test_a_failure_rolls_back_and_is_logged_once_but_not_returned(self, r):
        for step, faults in ("prepare", "fail panic"), ("abort", "fail panic refuse"), ("commit", "fail panic refuse"):
            for fault in faults.split():
                detail = str(uuid.uuid4())
                self.assertEqual(r.call(step, **{fault: detail}), (500, "the call failed; see the service's log"))
                self.assertEqual((WORK / "rooms.log").read_text().count(detail), 1)
            if step != "abort":
                self.assertEqual(r.statuses(step), [200])
        self.assertRegex((WORK / "rooms.log").read_text(), f"commit.*{r.id}")

    @in_each_database(SOLD)
    def test_a_function_that_ignores_the_loss_of_its_transaction_fails(self, r):
        # InnoDB rolls the whole transaction back only after some errors, such as a deadlock.
        statements = ["ROLLBACK"]
        if r.database == "ledger":
            statements += ["SELECT 1 / 0", "SELECT pg_terminate_backend(pg_backend_pid())"]
        for last in "commit", "abort":
            r = Reservation(r.target)
            for step in "prepare", last:
                before = state(r.target)
                self.assertEqual({r.call(step, ignore=statement)[0] for statement in statements}, {500})
                self.assertEqual(state(r.target), before)
                self.assertEqual(r.statuses(step), [200])

    @in_each_database(RESERVED)
    def test_a_result_may_have_64_KiB_and_no_more(self, r):
        text = "é" * (32 * 1024 - 1)
        self.assertEqual(r.call("prepare", result=text + "x")[0], 500)
        self.assertTrue(r.call("prepare", result=text) == r.call("prepare") == (200, f'"{text}"'))

    @in_each_database(SOLD)
    def test_duplicates_that_wait_for_a_prepare_or_a_commit_see_its_effect(self, r):
        self.assertEqual(r.overlap("prepare", ["prepare"] * 2, result=7), [(200, "7")] * 3)
        self.assertEqual(r.overlap("commit", ["commit", "prepare", "abort"]),
                         [(200, ""), (200, ""), (200, "7"), (409, "the reservation was committed")])

    @in_each_database(UNCHANGED)
    def test_aborts_that_wait_for_a_prepare_release_it_once(self, r):
        self.assertEqual(r.overlap("prepare", ["abort"] * 3), [(200, "")] * 4)

    @in_each_database(UNCHANGED)
    def test_a_commit_that_waits_for_an_abort_is_refused(self, r):
        r.call("prepare")
        self.assertEqual([status for status, _ in r.overlap("abort", ["abort", "commit"])], [200, 200, 409])

    @in_each_database(UNCHANGED)
    def test_calls_that_wait_for_a_refused_prepare_do_not_fail_with_a_deadlock(self, r):
        responses = r.overlap("prepare", ["prepare", "prepare", "abort", "abort"], refuse="full")
        self.assertEqual([status for status, _ in responses], [409, 409, 409, 200, 200])

    @in_each_database(UNCHANGED)
    def test_prepares_that_race_with_aborts_leave_nothing_reserved(self, r):
        for steps in ["prepare", "prepare", "abort", "abort"], ["abort", "prepare", "abort", "prepare"]:
            for step, status in zip(steps, Reservation(r.target).race(steps), strict=True):
                self.assertIn(status, (200, 409) if step == "prepare" else (200,))
        self.assertEqual([status for status, _ in r.overlap("prepare", ["abort"], r.at_peer())], [200, 200])

    @in_each_database(UNCHANGED)
    def test_a_duplicate_prepare_beyond_the_retention_returns_the_first_result(self, r):
        r.created -= DAY
        self.assertEqual(r.call("prepare", result=7), (200, "7"))
        r.url = f"{r.target}/hourly"
        self.assertEqual([r.call("prepare"), r.call("abort")], [(200, "7"), (200, "")])

    @in_each_database(UNCHANGED)
    def test_beyond_the_retention_a_prepare_is_refused_and_a_commit_is_confirmed(self, r):
        for path, retention in ("assent", 7 * DAY), ("hourly", 3600):
            old, young = (Reservation(r.target, retention + seconds, path) for seconds in (5, -1000))
            self.assertEqual(old.statuses("commit", "prepare", "abort"), [200, 409, 200])
            self.assertEqual(young.statuses("commit", "prepare", "abort"), [409, 200, 200])

    @in_each_database(SOLD)
    def test_a_purge_deletes_only_old_finished_reservations(self, r):
        request("GET", f"{r.target}/purge")  # Earlier tests have left old reservations.
        self.assertEqual(r.statuses("prepare", "abort"), [200, 200])
        pending = Reservation(r.target)
        self.assertEqual(pending.statuses("prepare"), [200])
        pending.created -= 8 * DAY
        rows = ", ".join(f"('old-{i}', '{step}', {pending.created})"
                         for i in range(1201) for step in ("prepare", "commit" if i % 2 else "abort"))
        sql(r.database, f"""UPDATE assent_barrier SET created = {pending.created} WHERE id = '{pending.id}';
                            INSERT INTO assent_barrier (id, step, created) VALUES {rows}""")
        self.assertEqual(request("GET", f"{r.target}/purge"), (200, "1201"))
        self.assertEqual(request("GET", f"{r.target}/purge"), (200, "0"))
        self.assertEqual(r.statuses("prepare") + pending.statuses("commit"), [409, 200])
        self.assertEqual(request("GET", f"{r.target}/purge"), (200, "1"))
        self.assertEqual(pending.statuses("commit", "prepare"), [200, 409])
