"""A service for the participant's tests: scripted.py PORT SECRET_FILE DIRECTORY [CERTIFICATE].

It keeps the contract, with its reservations in DIRECTORY/state.db, and logs each call in
DIRECTORY/calls. A payload {"prepare": MISBEHAVIOUR} spoils the response to that step after the step
has taken effect. A file DIRECTORY/STEP with a misbehaviour in it does the same for all calls of a
step. The file DIRECTORY/pause, with "before STEP" or "after STEP", stops the process there once.
While the file DIRECTORY/stale exists, each connection is closed when its second request arrives.
A list of misbehaviours applies to successive calls. The member "retry-after" becomes that header, and
DIRECTORY/times has the time of each call, and DIRECTORY/traces its traceparent header.
"""

import base64
import contextlib
import hmac
import json
import signal
import sqlite3
import ssl
import sys
import threading
import time
from collections import Counter
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

port, secret_file, directory = int(sys.argv[1]), Path(sys.argv[2]), Path(sys.argv[3])
lock = threading.Lock()
attempts = Counter()
db = sqlite3.connect(directory / "state.db", check_same_thread=False, isolation_level=None)
db.executescript(
    "PRAGMA journal_mode = WAL; PRAGMA synchronous = OFF;"
    "CREATE TABLE IF NOT EXISTS reservation (id TEXT PRIMARY KEY, state TEXT)"
)
NEXT_STATE = {
    (None, "prepare"): "reserved",
    (None, "abort"): "released",
    ("reserved", "prepare"): "reserved",
    ("reserved", "commit"): "confirmed",
    ("reserved", "abort"): "released",
    ("confirmed", "prepare"): "confirmed",
    ("confirmed", "commit"): "confirmed",
    ("released", "prepare"): "released",
    ("released", "abort"): "released",
}
OK = b"HTTP/1.1 200 OK\r\n"
SPOILED = {
    "close": b"",
    "garbage": b"\x00\xff committed\r\n\r\n",
    "short headers": OK + b"Content-Le",
    "short body": OK + b"Content-Length: 100\r\n\r\n{",
    "bad chunks": OK + b"Transfer-Encoding: chunked\r\n\r\nzz\r\n",
    "huge body": OK + b"Content-Length: 65537\r\n\r\n" + b"x" * 65537,
    "huge headers": OK + (b"X-Filler: " + b"x" * 990 + b"\r\n") * 100 + b"\r\n",
    "only interim": b"HTTP/1.1 100 Continue\r\n\r\n",
}


def read(name):
    with contextlib.suppress(FileNotFoundError):
        return (directory / name).read_text().strip()
    return ""


def pause_at(moment):
    if read("pause") == moment:
        (directory / "pause").unlink()
        # A signal to the process could let this thread respond before it stops.
        signal.raise_signal(signal.SIGSTOP)


def take_step(call, body):
    with lock:
        pause_at("before " + call["step"])
        with (directory / "calls").open("ab") as log:
            log.write(body.replace(b"\n", b" ") + b"\n")
        with (directory / "times").open("a") as log:
            print(call["id"], call["step"], time.time(), file=log)
        row = db.execute("SELECT state FROM reservation WHERE id = ?", (call["id"],)).fetchone()
        state = NEXT_STATE.get((row and row[0], call["step"]), "VIOLATED")
        db.execute("REPLACE INTO reservation VALUES (?, ?)", (call["id"], state))
        pause_at("after " + call["step"])
        return state


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    requests = 0
    retry_after = None

    def log_message(self, *_):
        pass

    def respond(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Location", "/redirected")
        if self.retry_after:
            self.send_header("Retry-After", self.retry_after)
        self.end_headers()
        self.wfile.write(body)

    def is_signed(self, body):
        key = base64.b64decode(secret_file.read_text().split()[0].removeprefix("whsec_"))
        sent = self.headers["webhook-timestamp"]
        mac = hmac.digest(key, f"{self.headers['webhook-id']}.{sent}.".encode() + body, "sha256")
        signatures = self.headers["webhook-signature"].split()
        return abs(time.time() - int(sent)) < 300 and f"v1,{base64.b64encode(mac).decode()}" in signatures

    def do_POST(self):  # noqa: N802
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.requests += 1
        if self.requests > 1 and (directory / "stale").exists():
            self.close_connection = True
            return None
        if self.path != "/assent":
            (directory / "wrong path").touch()
            return self.respond(404)
        if not self.is_signed(body):
            return self.respond(401)
        call = json.loads(body)
        with lock, (directory / "traces").open("a") as log:
            print(call["id"], call["step"], self.headers["traceparent"], file=log)
        wishes = call["payload"] if isinstance(call["payload"], dict) else {}
        how = read(call["step"]) or wishes.get(call["step"], "")
        self.retry_after = wishes.get("retry-after")
        if isinstance(how, list):
            how = [*how, ""][min(attempts[call["id"], call["step"]], len(how))]
            attempts[call["id"], call["step"]] += 1
        if how == "unavailable":  # Unlike the others, this misbehaviour prevents the step.
            return self.respond(503)
        state = take_step(call, body)
        while how == "hang" and (read(call["step"]) or call["step"] in wishes):
            time.sleep(0.05)
        time.sleep(wishes.get("seconds", 0) if call["step"] == "prepare" else 0)
        if how == "drip":
            self.wfile.write(OK + b"Content-Length: 60000\r\n\r\n")
            while True:  # The write fails when the participant has closed the connection.
                self.wfile.write(b"x")
                time.sleep(0.05)
        if how in SPOILED:
            self.close_connection = True
            with contextlib.suppress(OSError):
                self.wfile.write(SPOILED[how])
            return None
        if call["step"] != "prepare":
            return self.respond(int(how) if how.isdigit() else 204)
        status = 409 if state == "released" else int(how) if how.isdigit() else 200
        return self.respond(status, wishes.get("body", "").encode("latin-1"))


class Server(ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, *_):
        if not isinstance(sys.exc_info()[1], OSError):
            super().handle_error(*_)


server = Server(("127.0.0.1", port), Handler)
if len(sys.argv) > 4:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(sys.argv[4])
    server.socket = context.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
(directory / "ready").touch()
server.serve_forever()
