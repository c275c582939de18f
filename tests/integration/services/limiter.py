"""A rate limiter in front of an imaginary gateway: limiter.py PORT.

It answers the first request for a path with 429 and Retry-After in seconds, and the second with 503 and a date. The
third gets an abort, whose message says whether the client has waited, and quotes the payload.

With the payload "sustained", the first request meets a full queue instead. With "burst", the second then gets the
abort. With "doubt", the first has an unknown outcome, and all others meet a full queue.
"""

import json
import sys
import time
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

allowed_times: dict[str, list[float]] = {}


class Handler(BaseHTTPRequestHandler):
    def respond(self, status: int, retry_after: str, body: str = "") -> None:
        self.send_response(status)
        self.send_header("Retry-After", retry_after)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body.encode())

    def turn_away(self, sustained: bool) -> None:
        closed = {"closed": {"ms": 60000, "op": 1}} if sustained else {}
        self.respond(503, "1", json.dumps({"status": "refused", "reason": "OVERLOADED", "message": "full " + self.path,
                                           "sustained": sustained, "retry_after": 1, **closed}))

    def do_PUT(self) -> None:
        body, now = self.rfile.read(int(self.headers["Content-Length"])).decode(), time.time()
        allowed = allowed_times.setdefault(self.path, [])
        early = bool(allowed) and now < allowed[-1] - 0.01
        if "doubt" in body:
            allowed.append(now)
            self.turn_away(True) if len(allowed) > 1 else self.respond(504, "0")
        elif not allowed and ("sustained" in body or "burst" in body):
            allowed += [now, now + 1]
            self.turn_away("sustained" in body)
        elif early or len(allowed) == 2:
            message = "too early" if early else "waited with " + body.split("payload")[1].strip('": ')
            self.respond(409, "never", json.dumps({"status": "aborted", "reason": "CONFLICT", "message": message}))
        elif allowed:
            allowed.append(int(now) + 2)
            self.respond(503, formatdate(allowed[-1], usegmt=True))
        else:
            allowed.append(now + 1)
            self.respond(429, "1")


ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
