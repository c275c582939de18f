"""No message or receipt reveals data that a client may not read."""

import subprocess

from harness import BUILD, DEADLINE, Case, add, fresh, put

SECRET_TEXT, SECRET_NUMBER = "for-readers-only", 73519046


def assent(client: str, *arguments: str) -> str:
    command = [str(BUILD / "assent"), arguments[0], f"--client={client}", *arguments[1:]]
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=DEADLINE).stdout


class Privacy(Case):
    """The client dropbox may only write under dc1/, and may also read under dc1/open/. It shares _txn/."""

    def setUp(self) -> None:
        self.text, self.number = fresh("dc1/"), fresh("dc1/")
        self.one.commit(put(self.text, SECRET_TEXT), put(self.number, str(SECRET_NUMBER)))
        self.dropbox = self.gateway("--client=dropbox")

    def assert_no_secret(self, said: object) -> None:
        self.assertNotRegex(str(said), f"{SECRET_TEXT}|{SECRET_NUMBER // 10}|{SECRET_TEXT.encode().hex()}")

    def test_a_failed_add_tells_values_only_to_a_client_that_may_read_them(self) -> None:
        for ops, reason, value in [
            ([add(self.text, 0)], "NOT_INTEGER", SECRET_TEXT),
            ([add(self.number, 1, max=0)], "OUT_OF_BOUNDS", SECRET_NUMBER + 1),
            ([add(self.number, -1, min=10**9)], "OUT_OF_BOUNDS", SECRET_NUMBER - 1),
            ([add(fresh("dc1/"), 1), add(self.number, 2**63 - 1)], "OVERFLOW", SECRET_NUMBER + 2**63 - 1),
        ]:
            self.fails(self.one.txn(ops), 409, f"{reason}.*{value}")
            hidden = self.dropbox.txn(ops)
            self.fails(hidden, 409, f"{reason}: .*{ops[-1]['key']}.*withheld because client dropbox")
            self.assertNotIn(str(value), hidden.body["message"])
        self.assertRegex(assent("dropbox", "add", self.text, "0"), "NOT_INTEGER.*withheld")

    def test_a_client_that_may_only_write_can_add_but_cannot_test_a_value(self) -> None:
        for op in (
            add(self.number, 0, max=0),
            add(self.number, 1, returns=True),
            {"op": "check", "key": self.number, "at_least": 1},
            {"op": "get", "key": self.number},
        ):
            self.fails(self.dropbox.txn([op]), 403, "DENIED")
        self.dropbox.commit(add(self.number, -6, min=0))
        self.assertEqual(self.one.value(self.number), str(SECRET_NUMBER - 6))

    def test_keys_that_it_may_read_keep_their_details(self) -> None:
        self.fails(self.dropbox.txn([add(self.number, 1), add(fresh("dc1/open/"), 7, max=0)]), 409, "gives 7")

    def test_another_client_that_shares_the_receipts_sees_only_the_reason_of_an_abort(self) -> None:
        ops = [{"op": "check", "key": self.text, "value": "x"}]
        first = self.one.txn(ops, id := fresh())
        self.fails(first, 409, SECRET_TEXT)
        self.assertEqual(self.two.call("GET", f"/v1/txn/{id}").body, first.body)
        for method in "GET", "DELETE":
            self.fails(answer := self.dropbox.call(method, f"/v1/txn/{id}"), 409, "CHECK_FAILED: .*only a gateway with")
            self.assert_no_secret(answer.body)
        self.assert_no_secret(self.dropbox.txn(ops, id).body)
        receipt = self.dropbox.call("GET", f"/v1/keys/_txn/{id}?raw").body
        self.assertIn(b"CHECK_FAILED", receipt)
        self.assert_no_secret(receipt)
        self.assertNotIn(self.text.encode(), receipt)
        self.assert_no_secret(assent("dropbox", "outcome", first.body["txid"]))

    def test_another_client_cannot_get_the_results_by_repeating_a_request(self) -> None:
        ops = [{"op": "get", "key": self.text}, add(self.number, 1, returns=True)]
        self.assertEqual(self.one.txn(ops, id := fresh()).code, 200)
        self.assertEqual([list(result) for result in self.dropbox.txn(ops, id).body["results"]], [["lost"]] * 2)

    def test_status_and_metrics_name_no_keys(self) -> None:
        self.one.txn([add(self.text, 1)])
        for said in (
            assent("dropbox", "status"),
            assent("dropbox", "indoubt"),
            self.dropbox.call("GET", "/metrics").body,
            self.dropbox.send("GET", "/overview.json").getresponse().read(),
        ):
            self.assertRegex(str(said), "dc1-p|doubt")
            self.assert_no_secret(said)
            self.assertNotIn(self.text, str(said))

    def test_a_stored_abort_receipt_without_encryption_is_read(self) -> None:
        assent("app", "put", "_txn/" + (id := fresh()), "receipt - 86400000 CHECK_FAILED - - in the clear")
        self.fails(self.one.call("GET", f"/v1/txn/{id}"), 409, "CHECK_FAILED: in the clear")
