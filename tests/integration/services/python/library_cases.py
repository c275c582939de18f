"""The Python helper's interface, and the client's call() through a cluster whose service `rooms` is rooms.py."""

import asyncio
import io
import os
import sqlite3
import unittest
from decimal import Decimal

import pymysql

import assent
from assent.service import Response, Service, WsgiApp, read_secrets
from assent.service.signature import is_authentic, key_of
from helper_cases import SECRET, WORK, Reservation, signed

db = assent.Client(os.environ["GATEWAY"], timeout=3 * int(os.environ["DEADLINE"]))


def connect():
    return sqlite3.connect(WORK / "library.db")


def new_service(**options):
    functions = dict.fromkeys(("prepare", "commit", "abort"), lambda tx, call: None)
    service = Service(connect, **{"secrets": SECRET, **functions, **options})
    service.create_table()
    return service


class Helper(unittest.TestCase):
    def test_the_example_of_the_Standard_Webhooks_libraries_is_authentic_for_five_minutes(self):
        keys = [key_of("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")]
        headers = {"webhook-id": "msg_p5jXN8AQM9LWM0D4loKWxJek", "webhook-timestamp": "1614265330",
                   "webhook-signature": "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="}
        self.assertEqual([is_authentic(keys, headers, b'{"test": 2432232314}', 1614265330 + seconds)
                          for seconds in (-301, -300, 300, 301)], [False, True, True, False])

    def test_wrong_arguments_are_rejected(self):
        async def coroutine(tx, call):
            pass

        for options, message in (({"secrets": []}, "at least one"), ({"secrets": "whsec_c2hvcnQ="}, "24 to 64 bytes"),
                                 ({"retention": 0}, "positive"), ({"commit": coroutine}, "blocking")):
            with self.assertRaisesRegex((TypeError, ValueError), message):
                new_service(**options)

    def test_a_file_in_another_encoding_gets_the_conversion(self) -> None:
        self.assertRaisesRegex(ValueError, "iconv", read_secrets, WORK / "wide-secrets")

    def test_a_function_that_returns_an_awaitable_fails(self):
        body = Reservation("").body("prepare")
        service = new_service(prepare=lambda tx, call: asyncio.sleep(0))
        with self.assertLogs("assent.service") as logs:
            self.assertEqual(service.handle("POST", signed(body), body).status, 500)
        self.assertIn("returned an awaitable", logs.output[0])

    def test_WSGI_reads_a_body_without_a_length_only_if_the_server_ends_it(self):
        body, statuses = Reservation("").body("abort"), []
        headers = {"HTTP_" + name.upper().replace("-", "_"): value for name, value in signed(body).items()}
        for terminated in (True, False):
            environ = {"REQUEST_METHOD": "POST", "wsgi.input": io.BytesIO(body), "wsgi.input_terminated": terminated}
            WsgiApp(new_service())(environ | headers, lambda status, _: statuses.append(status))
        self.assertEqual(statuses, ["200 OK", "401 Unauthorized"])

    def test_a_service_can_read_all_digits(self):
        service = new_service(prepare=lambda tx, call: str(call.exact_payload()[0]))
        body = Reservation("").body("prepare", f"[0.12345678901234567890, {'9' * 5000}]")
        self.assertEqual(service.handle("POST", signed(body), body), Response(200, b'"0.12345678901234567890"'))

    def test_a_payload_beyond_the_limit_of_the_JSON_parser_is_refused_and_aborted(self):
        service, reservation = new_service(), Reservation("")
        payload = '["]\\"", ' * 100 + "[" * 64000 + "]" * 64100
        bodies = [reservation.body(step, payload) for step in ("prepare", "abort")]
        self.assertEqual([service.handle("POST", signed(body), body) for body in bodies],
                         [Response(409, b"the payload is nested too deeply"), Response(200)])


class Calls(unittest.TestCase):
    """These transactions sell four rooms."""

    def test_a_commit_returns_the_reply(self):
        payload = {"result": {"note": "é"}}
        txn = db.txn().put("dc1/trip", "booked").call("rooms", payload)
        payload["result"]["note"] = "changed"
        nothing, reply = txn.commit().results
        self.assertEqual((nothing, reply.service, reply.json()["note"]), (None, "rooms", "é"))

    def test_the_asyncio_client_returns_an_empty_reply(self):
        async def commit():
            async with assent.AsyncClient(os.environ["GATEWAY"], timeout=3 * int(os.environ["DEADLINE"])) as client:
                return await client.txn().call("rooms", {}).commit()

        [reply] = asyncio.run(commit()).results
        self.assertEqual((reply, reply.json()), (assent.Reply("rooms", b""), None))

    def test_a_call_commits_or_aborts_with_the_connections_of_atomic(self):
        with pymysql.connect(unix_socket=f"{WORK}/shop/socket", user="app", password="sesame", database="bank") as shop:
            def book(**payload):
                with db.atomic(shop=shop) as txn:
                    shop.cursor().execute("UPDATE account SET balance = balance - 30 WHERE name = 'alice'")
                    txn.call("rooms", payload)
                return txn.committed.results[0]

            self.assertEqual(book(result="A1").json(), "A1")
            with self.assertRaises(assent.Aborted) as raised:
                book(refuse="no rooms in Zürich")
        self.assertEqual(raised.exception.reason, "SERVICE_REFUSED")
        self.assertRegex(raised.exception.message, "rooms: no rooms in Zürich$")

    def test_a_failed_check_or_service_aborts(self):
        db.txn().call("rooms", {}).check("dc1/absent", exists=False).commit()
        with self.assertRaisesRegex(assent.Aborted, "CHECK_FAILED"):
            db.txn().call("rooms", {}).check("dc1/absent", exists=True).commit()
        with self.assertRaisesRegex(assent.Aborted, "SERVICE_FAILED"):
            db.txn().call("rooms", None).commit()

    def test_a_client_honors_Retry_After_and_keeps_digits(self):
        with self.assertRaisesRegex(assent.Aborted, "waited with 123456789012345678901234567890.10"):
            assent.Client(os.environ["LIMITER"], timeout=90).txn().call(
                "rooms", Decimal("123456789012345678901234567890.10")).commit()

    def test_a_client_repeats_a_refused_transaction_only_after_a_burst(self):
        patient, hasty = (assent.Client(os.environ["LIMITER"], timeout=seconds) for seconds in (90, 0.3))

        def commit(payload, client=patient, id=None):
            client.txn().call("rooms", payload).commit(id)
        with self.assertRaises(assent.Refused) as refused:
            commit("sustained")
        self.assertEqual(refused.exception.retry_after, 1)
        self.assertRaisesRegex(assent.Refused, refused.exception.message, commit, "sustained")  # It is not sent.
        self.assertRaisesRegex(assent.Refused, "/chosen", commit, "sustained", patient, f"chosen-{os.getpid()}")
        self.assertRaisesRegex(assent.Aborted, "waited", commit, "burst")
        self.assertRaises(assent.Unknown, commit, "doubt", hasty)

    def test_a_payload_must_be_JSON(self):
        txn = db.txn()
        for payload in (b"bytes", float("nan")):
            self.assertRaises((TypeError, ValueError), txn.call, "rooms", {"value": payload})
        self.assertTrue(txn.empty)
