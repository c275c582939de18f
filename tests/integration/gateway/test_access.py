"""Browsers, tokens, TLS, sockets and grants."""

import json
import signal
import subprocess

from harness import DEADLINE, WORK, Case, Gateway, certificate, eventually, fresh, put
from raw import Raw, request


def curl(*arguments: str) -> str:
    """The HTTP status; 000 without an answer."""
    command = ["curl", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=DEADLINE).stdout


def reload(gateway: Gateway, event: str) -> None:
    gateway.process.send_signal(signal.SIGHUP)
    eventually(lambda: event in gateway.log.read_text())


class Access(Case):
    def does_not_start(self, status: int, said: str, *options: str) -> None:
        ended = subprocess.run([*Gateway.command, *options], capture_output=True, text=True, timeout=DEADLINE)
        self.assertEqual(ended.returncode, status, ended.stderr)
        self.assertIn(said, ended.stderr)

    def test_pages_of_other_sites_are_kept_out(self) -> None:
        key = fresh()
        request = "POST", f"/v1/txn/{key}", [put(key, "")]
        for origin in "https://other.example", "null", "http://127.0.0.1":
            self.fails(self.one.call(*request, Origin=origin), 403, "ORIGIN")
        for host in "other.example:7080", "localhost.example", "127.0.0.1.example":
            self.fails(self.one.call(*request, Host=host, Origin=f"http://{host}"), 403, "HOST")
        self.assertIsNone(self.one.value(key))
        self.assertEqual(self.one.call(*request, Origin=self.one.url).code, 200)
        friendly = self.gateway("--allow-origin=https://app.example")
        for method, code in ("OPTIONS", 204), ("GET", 200):
            answer = friendly.call(method, f"/v1/keys/{key}", Origin="https://app.example")
            self.assertEqual((answer.code, answer.headers["Access-Control-Allow-Origin"]), (code, "https://app.example"))

    def test_tokens_are_needed_and_read_again_on_sighup(self) -> None:
        file, old, new = WORK / "tokens", fresh(), fresh()
        file.write_text(old, "utf-16")
        self.does_not_start(78, "iconv", f"--tokens={file}")
        file.write_bytes(f"# saved on Windows\r\n\r\n {old} \r\n".encode("utf-8-sig"))
        gateway = self.gateway(f"--tokens={file}")
        url = gateway.url + "/v1/version"
        self.fails(gateway.txn([put("k", "")]), 401, "no token")
        self.assertEqual([curl(url, "--oauth2-bearer", t) for t in (old, old[:-1], new)], ["200", "401", "401"])
        self.assertEqual([curl(url, "-u", f"me:{t}") for t in (old, "", new)], ["200", "401", "401"])
        watch = gateway.watch("key=dc1/quiet", Authorization=f"Bearer {old}")
        file.write_text("short\n")
        self.does_not_start(78, "tokens:1: a token has at least 16", f"--tokens={file}")
        reload(gateway, "gateway.not_reloaded")
        self.assertEqual([curl(url, "--oauth2-bearer", t) for t in (old, "short")], ["200", "401"])
        file.write_text(new)
        reload(gateway, "gateway.reloaded")
        self.assertEqual([curl(url, "--oauth2-bearer", t) for t in (old, new)], ["401", "200"])
        self.assertEqual(watch.other_than_position()["event"], "refused")

    def test_a_token_can_be_limited_to_reading_or_to_monitoring(self) -> None:
        file, key = WORK / fresh(), fresh()
        tokens = {scope: fresh() for scope in ("monitor", "read", "write", "")}
        file.write_text("".join(f"{token}\t{scope} \r\n" for scope, token in tokens.items()))
        gateway = self.gateway(f"--tokens={file}")
        for path, options, codes in [
            ("/metrics", [], "200 200 200 200"),
            (f"/v1/keys/{key}", [], "403 404 404 404"),
            ("/v1/txn", ["-L", "--json", json.dumps({"ops": [put(key, "")]})], "403 403 200 200"),
        ]:
            got = [curl(gateway.url + path, "--oauth2-bearer", t, *options) for t in tokens.values()]
            self.assertEqual(" ".join(got), codes, path)
        other = WORK / fresh()
        other.write_text(f"{fresh()} raed\n")
        self.does_not_start(78, "only write, read or monitor may follow", f"--tokens={other}")

    def test_a_deleted_token_file_is_reported(self) -> None:
        file = WORK / fresh()
        file.write_text(fresh())
        gateway = self.gateway(f"--tokens={file}")
        file.unlink()
        eventually(lambda: "all previous tokens remain valid" in gateway.log.read_text())

    def test_removing_the_last_token_revokes_it_even_for_a_request_that_has_begun(self) -> None:
        file, token, key = WORK / fresh(), fresh(), fresh()
        body = json.dumps({"ops": [put(key, "")]}).encode()
        for empty in "", f"# {token}\n":
            file.write_text(token)
            gateway = self.gateway(f"--tokens={file}")
            watch = gateway.watch("key=dc1/quiet", Authorization=f"Bearer {token}")
            with Raw(gateway, request("PUT", f"/v1/txn/{key}", f"Authorization: Bearer {token}",
                                      f"Content-Length: {len(body)}", "Expect: 100-continue")) as begun:
                self.assertEqual(begun.response().code, 100)
                file.write_text(empty)
                reload(gateway, "gateway.reloaded")
                self.assertEqual(begun.ask(body).code, 401)
            self.assertEqual([curl(gateway.url + "/v1/version", "--oauth2-bearer", token), curl(gateway.url)], ["401"] * 2)
            self.assertEqual(watch.other_than_position()["event"], "refused")
            self.does_not_start(78, "the file has no token", f"--tokens={file}")
        self.assertIsNone(self.one.value(key))

    def test_a_proxy_may_rewrite_the_host_without_letting_other_sites_in(self) -> None:
        named = self.gateway("--allow-host=assent.example")
        same, cross = {"Sec_Fetch_Site": "same-origin"}, {"Sec_Fetch_Site": "cross-site"}
        for gateway, headers, code in [
            (self.one, {"Origin": "http://localhost:8080", **same}, 200),
            (self.one, {"Origin": "https://localhost:8443", "Host": "localhost:8443", "X_Forwarded_Proto": "https"}, 200),
            (self.one, {"Origin": "http://localhost:8080", **cross}, 403),
            (self.one, {"Origin": "https://assent.example", **same}, 403),  # DNS rebinding through the proxy
            (named, {"Origin": "https://assent.example", **same}, 200),
            (named, {"Origin": "http://assent.example", "Host": "assent.example"}, 200),
            (named, {"Host": "other.example"}, 403),
        ]:
            self.assertEqual(gateway.call("PUT", f"/v1/txn/{fresh()}", [put(fresh(), "")], **headers).code, code, headers)
        self.assertEqual(self.one.call("GET", "/page/main.js", Origin="http://assent.example").code, 200)
        self.assertEqual(self.one.call("GET", "/overview.json", Origin="http://assent.example").code, 403)
        self.assertEqual(self.one.call("GET", "/livez", Host="assent.example").code, 200)

    def test_tls_serves_the_certificate_and_its_successor(self) -> None:
        cert, key = certificate("served")
        self.does_not_start(78, "a certificate and its key", f"--tls-cert={cert}", f"--tls-key={certificate('other')[1]}")
        gateway = self.gateway(f"--tls-cert={cert}", f"--tls-key={key}")
        request = gateway.url + "/v1/txn", "--cacert", cert, "-L", "--json", '{"ops":[{"op":"get","key":"k"}]}'
        self.assertEqual(curl(*request), "200")
        self.assertEqual(curl(f"http://127.0.0.1:{gateway.port}/v1/version"), "000")
        certificate("served")
        eventually(lambda: curl(*request) == "200")

    def test_tokens_that_are_replaced_through_a_symbolic_link_need_no_signal(self) -> None:
        folder, old, new = WORK / fresh(), fresh(), fresh()
        for token in old, new:
            (folder / token).mkdir(parents=True)
            (folder / token / "tokens").write_text(token)
        (folder / "data").symlink_to(old)
        (folder / "next").symlink_to(new)
        (folder / "tokens").symlink_to("data/tokens")
        url = self.gateway(f"--tokens={folder}/tokens").url + "/v1/version"
        (folder / "next").replace(folder / "data")
        eventually(lambda: [curl(url, "--oauth2-bearer", t) for t in (old, new)] == ["401", "200"])

    def test_bad_options_do_not_start_it(self) -> None:
        self.does_not_start(78, "needs --tokens, --tls-cert", f"--listen=0.0.0.0:{self.one.port}")
        self.does_not_start(69, "in use", f"--listen=127.0.0.1:{self.one.port}")
        self.does_not_start(78, "HOST:PORT", "--listen=7080")
        self.does_not_start(78, "no-such-file", f"--cluster={WORK}/no-such-file")
        self.does_not_start(64, "such as", "--keep-ids=24")
        self.does_not_start(64, "SCHEME://HOST", "--allow-origin=*")

    def test_a_unix_socket_is_taken_over_only_from_a_dead_gateway(self) -> None:
        path = WORK / "gateway.sock"
        self.gateway(f"--listen=unix:{path}").kill()
        gateway = self.gateway(f"--listen=unix:{path}")
        self.does_not_start(69, "in use", f"--listen=unix:{path}")
        self.assertEqual(path.stat().st_mode & 0o777, 0o660)
        self.assertEqual(curl("--unix-socket", str(path), "http://localhost/v1/version"), "200")
        gateway.stop()
        self.assertFalse(path.exists())

    def test_requests_have_the_grants_of_the_client(self) -> None:
        self.fails(self.gateway("--client=narrow").txn([put("dc1/narrow/k", "")]), 403, "receipts under _txn/")
        narrow = self.gateway("--client=narrow", "--receipts=dc1/narrow/ids/")
        narrow.commit(put("dc1/narrow/k", ""))
        self.fails(narrow.txn([put("dc1/k", "")]), 403, "refused DENIED")
        self.fails(narrow.call("GET", "/v1/keys/dc1/k"), 403, "refused DENIED")
        self.fails(narrow.call("GET", "/v1/watch?prefix=dc1/"), 403, "refused DENIED")
