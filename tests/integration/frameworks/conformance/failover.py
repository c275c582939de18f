"""Checks how a package chooses among gateways, of which some are silent or stopping."""

import os
import re
import socket
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from relay import Relay, background

DEADLINE = int(os.environ["DEADLINE"])
ATTEMPT_SECONDS = DEADLINE / 3  # Other requests than a block's wait this long for a silent gateway.
WITHIN_MS = 2000
STOPPING = b'{"status": "unknown", "reason": "STOPPING", "message": "from the test"}'
NO_QUORUM = b'{"status": "refused", "reason": "UNREACHABLE", "message": "from the test"}'
TRANSFER = ["row ledger", "put", "return committed"]
one_at_a_time = threading.Lock()  # On a slow machine, a package also repeats a request that was not lost.


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "Front"

    def serve(self) -> None:
        front, request = self.server, f"{self.command} {self.path}"
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path != "/readyz":
            front.timeouts.append(int(self.headers["Assent-Timeout"].removesuffix("ms")))
        fault = front.fault if request.startswith(front.target) else ""
        if fault and not front.lasts:
            front.fault = ""
        if fault and self.command == "PUT":
            front.relay.commits.append((self.path.rpartition("/")[2], self.headers["Idempotency-Age"]))
        with suppress(OSError):
            if fault == "no quorum":
                self.answer(503, NO_QUORUM, "Retry-After: 1\r\n")
            elif fault == "stopping":
                self.answer(503, STOPPING, f"Retry-After: {DEADLINE}\r\n")
            elif fault:
                self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n{" * (fault == "stalled"))
                self.close_connection = True
                self.rfile.read()
            else:
                self.answer(*self.forward(body))

    do_GET = do_POST = do_PUT = serve

    def forward(self, body: bytes) -> tuple[int, bytes]:
        """The participants get a long branch timeout, so that the machine's speed does not matter."""
        if self.path == "/readyz":
            return 200, b"{}"
        with one_at_a_time, closing(HTTPConnection("127.0.0.1", self.server.relay.server_port)) as relay:
            relay.request(self.command, re.sub(r"within=\w+", "within=600s", self.path), body, dict(self.headers))
            response = relay.getresponse()
            return response.status, response.read()

    def answer(self, status: int, body: bytes, headers: str = "") -> None:
        self.wfile.write(f"HTTP/1.1 {status} X\r\n{headers}Content-Length: {len(body)}\r\n\r\n".encode() + body)


class Front(ThreadingHTTPServer):
    """A gateway's address, which leads to the relay."""

    def __init__(self, relay: Relay) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.relay, self.url = relay, f"http://127.0.0.1:{self.server_port}"
        self.timeouts: list[int] = []  # The header Assent-Timeout of each request, except for probes.
        self.fail("")
        background(self.serve_forever)

    def fail(self, fault: str, target: str = "", lasts: bool = False) -> None:
        """The next request that begins with `target` is silent, stalled, stopping or has no quorum."""
        self.fault, self.target, self.lasts = fault, target, lasts


class Failover:
    def __init__(self, relay: Relay, new_trial: Callable[[], Any]) -> None:
        self.new_trial = new_trial
        self.near, self.far = Front(relay), Front(relay)
        self.faults: list[str] = []

    def connect(self, *urls: str) -> None:
        self.near.fail("")
        self.new_trial().run(["raise failed"])
        self.new_trial().adapter.ask("gateways", str(WITHIN_MS), *urls)

    def run(self, *steps: str, ending: list[str] = TRANSFER) -> None:
        self.near.timeouts, self.far.timeouts, began = [], [], time.monotonic()
        self.faults += self.new_trial().run([*steps, *ending])
        if time.monotonic() - began >= ATTEMPT_SECONDS:
            self.faults.append("the block has waited for the gateway")

    def eventually(self, holds: Callable[[], bool], fault: str) -> None:
        end = time.monotonic() + DEADLINE
        while not self.faults and not holds():
            time.sleep(0.1)
            self.faults += [fault] * (time.monotonic() > end)

    def lost_commit(self) -> None:
        self.connect(self.near.url, self.far.url)
        self.near.fail("silent", "PUT", lasts=True)
        self.run()
        if any(ms < 1000 * ATTEMPT_SECONDS for ms in self.near.timeouts + self.far.timeouts):
            self.faults.append(f"the gateways got the timeouts {self.near.timeouts} and {self.far.timeouts}")

    def avoids_near(self) -> bool:
        self.near.fail("silent", lasts=True)
        self.far.fail("stopping", "PUT")
        self.run()
        return not self.near.timeouts

    def returns_to_near(self) -> bool:
        self.near.fail("")
        self.run()
        return not self.far.timeouts

    def only_gateway(self) -> None:
        self.connect(self.near.url)
        for target, steps in ("POST /v1/branches", []), ("POST /v1/preflight", ["impaired passes"]):
            self.near.fail("stalled", target)
            self.run(*steps)
        self.near.fail("stalled", "GET")
        self.run("relay unconfirmed")

    def no_quorum(self) -> None:
        self.connect(self.near.url, self.far.url)
        for front in self.near, self.far:
            front.fail("no quorum", "POST /v1/branches", lasts=True)
        self.run("refusable", "try ledger INSERT INTO trial VALUES ('ID')", "put",
                 ending=["return failed", "branches none"])
        self.far.fail("")

    def silent_handshake(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as hole:
            self.connect(f"https://127.0.0.1:{hole.getsockname()[1]}", self.far.url)
            self.far.relay.is_bypassed = True  # On a slow machine, a package returns to the first gateway.
            self.run()
            self.far.relay.is_bypassed = False

    def check(self) -> Iterator[tuple[str, list[str]]]:
        """Yields the name and the faults of each check."""
        checks: dict[str, Callable[[], None]] = {
            "a commit request that meets a silent gateway is repeated at the next one in time": self.lost_commit,
            "a silent gateway is avoided even after a 503 of the other, and Retry-After does not delay a block":
                lambda: self.eventually(self.avoids_near, "each block has tried the silent gateway"),
            "the first gateway is used again once it works":
                lambda: self.eventually(self.returns_to_near, "the client stays with the second gateway"),
            "a request whose response stalls is repeated on a new connection": self.only_gateway,
            "a block leaves a gateway that is silent in the TLS handshake": self.silent_handshake,
            "a block is refused long before the client's timeout if no gateway has a quorum": self.no_quorum,
        }
        for name, check in checks.items():
            self.faults = []
            check()
            yield name, self.faults
