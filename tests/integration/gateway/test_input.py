"""Bad input is refused with its cause, and changes nothing."""

import json
import re
import select
import socket
import subprocess

from harness import BUILD, Answer, Case, Gateway, add, eventually, fresh, put


def exchange(gateway: Gateway, request: str) -> str:
    """All that comes until the gateway closes the connection."""
    answer = b""
    with gateway.connect() as s:
        s.sendall(request.encode())
        try:
            while piece := s.recv(65536):
                answer += piece
        except ConnectionResetError:
            pass
    return answer.decode()


def head(method: str, url: str, *headers: str) -> str:
    return "\r\n".join([f"{method} {url} HTTP/1.1", "Host: localhost", *headers, "", ""])


class Input(Case):
    def test_the_gateway_serves_its_own_protocol_and_the_one_before(self) -> None:
        gateway, key, id = self.gateway(), fresh(), fresh()

        def commit(id: str, **headers: str) -> Answer:
            answer = gateway.call("PUT", f"/v1/txn/{id}", [add(key, 1)], User_Agent="assent-go", **headers)
            self.assertEqual(answer.headers["Assent-Protocol"], "7")
            return answer

        for _ in range(2):
            self.fails(commit(id, Assent_Protocol="5"), 400, "OUTDATED_PACKAGE.*assent-go.*install release 0.6.0")
        self.fails(commit(id, Assent_Protocol="8", Assent_Future="x"), 400, "OUTDATED_GATEWAY")
        self.fails(commit(id, Assent_Protocol="seven"), 400, "must be a number")
        self.fails(commit(id, Assent_Finish="caller"), 400, "unknown header")
        served = commit(id), commit(fresh(), Assent_Protocol="6"), commit(fresh(), Assent_Protocol="7")
        self.assertEqual(([each.code for each in served], gateway.value(key)), ([200] * 3, "3"))
        self.assertRegex(gateway.call("GET", "/metrics").body, rb"\nassent_gateway_outdated_requests_total\S* 2\n")
        self.assertEqual(len(re.findall("gateway.outdated_package.*assent-go", gateway.log.read_text())), 1)
        warning = "WARNING: package 'assent-go' at the gateway 'app' runs .* too old: install 0.6.0"
        command = [BUILD / "assent", "status", "--client=app"]
        eventually(lambda: re.search(warning, subprocess.check_output(command, text=True)))
        status = json.loads(subprocess.check_output([*command, "-o", "json"]))
        self.assertEqual(status["outdated"], ["package 'assent-go' at the gateway 'app'"])

    def test_bad_operations_name_their_cause_and_do_not_use_up_the_id(self) -> None:
        id, key = fresh(), fresh()
        for op, code, said in [
            (b'{"op":"put"', 400, "MALFORMED.*line 1, column"),
            (b'{"op":"add","key":"k","by":9223372036854775808}', 400, "too big integer"),
            (b'{"op":"add","key":"k","by":"9223372036854775808"}', 400, r'ops\[1\]: "by".*64 bits'),
            (b'{"op":"add","key":"k","by":1.5}', 400, "without fraction"),
            (b'{"op":"add","key":"k","by":1e3}', 400, "without fraction or exponent"),
            (b'{"op":"add","key":"k","by":1,"min":null}', 400, '"min" must be'),
            (b'{"op":"add","key":"k"}', 400, '"by" is missing'),
            (b'{"op":"add","key":"k","by":1,"by":2}', 400, "duplicate"),
            (b'{"op":"put","key":"k","value":"\xe9t"}', 400, "not UTF-8"),
            (b'{"op":"put","key":"k","value":"\\ud800"}', 400, "invalid Unicode"),
            (b'{"op":"put","key":"k","value":70}', 400, "must be a string"),
            (b'{"op":"put","key":"k","value":{"hex":"abc"}}', 400, "pairs of hex"),
            (b'{"op":"put","key":"k","value":{"hex":"ab\\u0000c"}}', 400, "pairs of hex"),
            (b'{"op":"put","key":"","value":""}', 400, "empty key"),
            (b'{"op":"put\\u0000","key":"k","value":""}', 400, "one of: put"),
            (b'{"op":"delete","key":"_txn/7"}', 403, "receipts"),
            (b'{"op":"check","key":"k","exists":true,"value":""}', 400, "one of exists"),
            (b'{"op":"check","key":"k","version":"7"}', 400, "that a read gave"),
            (b'{"op":"unchanged","key":"k","since":117831379703955460}', 400, "as a string"),
            (b'{"op":"unchanged","key":"k","since":"1798000000000000000"}', 400, "in the future"),
            (b'{"op":"scan","prefix":"k","limit":0}', 400, "limit"),
            (b'{"op":"get","key":"%s"}' % (b"k" * 4097), 413, "4096"),
            (b'{"op":"put","key":"k","value":"%s"}' % (b"v" * (2**20 + 1)), 413, "TOO_LARGE"),
            (b"[" * 100_000, 400, "depth"),
            (b"0," * 20_000 + b"0", 413, "16384 operations"),
            (b"{}," * 10**6 + b"0", 413, "200000 JSON values"),
        ]:
            self.fails(self.one.txn(b'{"ops":[%s,%s]}' % (json.dumps(add(key, 1)).encode(), op), id), code, said)
        good = json.dumps({"ops": [add(key, 1)]}, indent=1)
        for body, said in [("", "no body"), ("[]", '"ops"'), ('{"ops":[]}', "at least one"), (good + good, "end of file"),
                           ('{"dry_run":true}', "dry_run"), (good.encode("utf-16"), "UTF-16")]:
            self.fails(self.one.txn(body, id), 400, said)
        self.assertEqual(self.one.txn(good.replace("\n", "\r\n").encode("utf-8-sig"), id).code, 200)
        self.assertEqual(self.one.value(key), "1")

    def test_bad_urls_and_headers_name_their_cause(self) -> None:
        for url, said in [
            ("keys/100%", "%25"), ("keys/", "empty"), ("keys", "key, prefix, or"), ("keys?key=a&prefix=a", "one way"),
            ("keys?key=a&limit=1", "'limit'"), ("keys?prefix=a&raw", "one key"), ("keys?prefix=a&limit=-1", "limit"),
            ("keys?start=b&end=a", "not after"), ("keys/a?raw=1", "true nor false"), ("keys/a?level=firm", "one of"),
            ("keys/a?level=bounded", "bound"), ("keys/a?bound=500", "500ms"), ("keys/a?at=mars", "mars"),
            ("keys/a?level=strong&timestamp=1", "snapshot only"), ("keys/a?session=x", "token"),
            ("keys/a?at=dc1&at=dc2", "twice"), ("keys/a?%ff=1", "unknown parameter"), ("keys/a?timeout=1h", "300s"),
            (f"keys/a?timestamp={2**63 - 1}", "CLOCK_AHEAD"), (f"watch?key=a&since={2**63 - 1}", "CLOCK_AHEAD"),
            ("txn/", "an id"), ("txn/a%00b", "an id"), ("txn/" + "x" * 257, "an id"),
            ("keys/a?timestamp=1798000000000", "Unix time"),
        ]:
            self.fails(self.one.call("GET", "/v1/" + url), 400, said)
        self.fails(self.one.call("GET", "/v2/keys/a"), 404, "speaks /v1/")
        self.fails(self.one.call("PUT", "/v1/keys/a", "x"), 405, "takes GET")
        self.fails(self.one.call("GET", "/v1/keys/a", Assent_Levle="strong"), 400, "Assent-Levle")
        self.fails(self.one.call("GET", "/v1/keys/a?level=strong", Assent_Level="eventual"), 400, "twice")
        self.fails(self.one.call("GET", "/v1/watch?key=a", Last_Event_ID="x"), 400, "Last-Event-ID")
        self.fails(self.one.call("PUT", "/v1/txn/z", [put("z", "")], If_Match='"7"'), 400, "If-Match")
        self.fails(self.one.call("GET", "/v1/keys/a", '{"level":"eventual"}'), 400, "no body")
        self.fails(self.one.call("DELETE", "/v1/txn/z", iter([b"{}"])), 400, "no body")
        self.fails(self.one.call("PUT", "/v1/txn/z", "x", Content_Encoding="gzip"), 400, "gzip")
        self.assertEqual(self.one.txn([put(fresh(), "no timestamp from the future has stuck")]).code, 200)

    def test_huge_requests_are_refused(self) -> None:
        small = self.gateway("--max-body=1000")
        body = json.dumps({"ops": [put(fresh(), "")]}).encode().ljust(1000)
        self.assertEqual(small.txn(iter([body[:9], body[9:]])).code, 200)
        for huge in body + b" ", body * 8000, iter([body] * 100):
            self.fails(small.txn(huge), 413, "1000 bytes")
        self.assertIn(" 413 ", exchange(small, head("PUT", "/v1/txn/z", f"Content-Length: {10**12}")))
        self.assertIn(" 413 ", exchange(small, head("PUT", "/v1/txn/z", "Content-Length: 1001", "Expect: 100-continue")))
        self.assertIn(" 414 ", exchange(small, head("GET", "/" + "x" * 40_000)))
        self.assertIn(" 431 ", exchange(small, head("GET", "/v1/version", "Cookie: " + "x" * 40_000)))

    def test_a_body_of_unclear_length_ends_the_connection(self) -> None:
        for second in "Content-Length: 5", "Transfer-Encoding: chunked":
            said = exchange(self.one, head("PUT", "/v1/txn/z", "Content-Length: 0", second) + head("GET", "/v1/version"))
            self.assertEqual(set(re.findall(r"HTTP/1.1 (\d+)", said)), {"400"})

    def test_pipelined_requests_are_answered_in_order(self) -> None:
        key = fresh()
        body = json.dumps({"ops": [add(key, 1, returns=True)]})
        urls = [f"/v{1 + n % 2}/txn/{fresh()}" for n in range(40)]
        said = exchange(self.one, "".join(head("PUT", url, f"Content-Length: {len(body)}") + body for url in urls)
                        + head("GET", f"/v1/keys/{key}", "Connection: close"))
        self.assertEqual(re.findall(r"HTTP/1.1 (\d+)", said), ["200", "404"] * 20 + ["200"])
        self.assertEqual(re.findall(r'"value":"(\d+)"', said), [*map(str, range(1, 21)), "20"])

    def test_slow_senders_and_half_requests_are_cut_off_and_commit_nothing(self) -> None:
        gateway, key = self.gateway("--client-timeout=300ms"), fresh()
        begun = head("PUT", f"/v1/txn/{key}", "Content-Length: 100000") + json.dumps({"ops": [put(key, "")]})

        def closed_while_dripping(s: socket.socket) -> bool:
            try:
                s.send(b" ")
                return bool(select.select([s], [], [], 0)[0]) and s.recv(1) == b""
            except ConnectionError:
                return True

        with gateway.connect() as s:
            s.sendall(begun.encode())
        for beginning in "GET /", "GET /v1/version HTTP/1.1\r\nAccept:", begun:
            with gateway.connect() as s:
                s.sendall(beginning.encode())
                eventually(lambda: closed_while_dripping(s))
        self.assertEqual(exchange(gateway, ""), "")
        self.assertIsNone(self.one.value(key))
