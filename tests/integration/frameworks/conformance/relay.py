"""The proxies between an adapter and the servers. README.md lists their faults."""

import json
import os
import re
import select
import socket
import tempfile
import threading
from contextlib import closing, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

FORGOTTEN = 504, b'{"status": "unknown", "reason": "FORGOTTEN", "message": "from the relay"}'
MISPLACED = 409, b'{"status": "aborted", "reason": "SQL_FAILED", "message": "from the relay"}'
OVERLOADED = {"reason": "OVERLOADED", "message": "from the relay", "retry_after": 1}
OPTION_ON, OPTION_OFF = b"\3\0\0\0\x1b\0\0", b"\3\0\0\0\x1b\1\0"  # MySQL's COM_SET_OPTION
HOUR_MS = 3600000
GENERATED_ID = re.compile("0[0-9a-f]{35}")
NO_POINT = 409, b'{"status": "refused", "reason": "NO_POINT", "message": "from the relay"}'
UNREACHABLE = 424, b'{"status": "refused", "reason": "UNREACHABLE", "message": "from the relay"}'
PREFLIGHTS = {"passes": (200, b"{}"), "refused": UNREACHABLE}
CANCEL_REQUEST, KEY_DATA = bytes.fromhex("0000001004d2162e"), b"K\0\0\0\x0c"  # These are messages of PostgreSQL.
JUMPS_MS = {"later": 6000, "much-later": 70000, "earlier": -70000}
LOOKUPS = {"forgotten": FORGOTTEN,
           "mixed": (500, b'{"status": "mixed", "reason": "MIXED", "message": "from the relay"}')}


def background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def forward(method, path, body=b"", **headers):
    with closing(HTTPConnection(os.environ["GATEWAY"].removeprefix("http://"))) as gateway:
        timeout = {} if path == "/v1/blocks" else {"Assent-Timeout": os.environ["DEADLINE"] + "s"}
        gateway.request(method, path, body, {**timeout, **headers})
        response = gateway.getresponse()
        return response.status, response.read()


def send_report(report):
    return forward("POST", "/v1/blocks", json.dumps(report).encode())


def unconfirmed(status, body):
    return status, json.dumps({**json.loads(body), "databases": "unconfirmed"}).encode()


def without_tls(greeting):
    """MySQL offers TLS by default, which would hide the statements of some drivers from the relay."""
    flags = greeting.index(0, 5) + 15
    return greeting[:flags] + bytes([greeting[flags] & ~8]) + greeting[flags + 1:]


class Handler(BaseHTTPRequestHandler):
    def answer(self, status, body):
        with suppress(OSError):
            self.wfile.write(b"HTTP/1.1 %d X\r\nConnection: close\r\nLocation: /login\r\nAssent-Protocol: 7\r\n"
                             b"Content-Length: %d\r\n\r\n%s" % (status, len(body), body))

    def do_GET(self):
        response = forward("GET", self.path)
        fault = self.server.lookups.pop(0) if self.server.lookups else ""
        self.answer(*unconfirmed(*response) if fault == "unconfirmed" else LOOKUPS.get(fault, response))

    def do_DELETE(self):
        if self.path.startswith("/v1/prepared/"):
            self.server.rollbacks += 1
            refuses = self.server.refuses_rollbacks
            self.answer(*UNREACHABLE if refuses else forward("DELETE", self.path, **{"Assent-Timeout": "3s"}))
            return
        response = forward("DELETE", self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))))
        fault, self.server.point_fault = self.server.point_fault, ""
        if fault in ("lapsed", "proxied"):
            self.server.after_lapse()
            response = NO_POINT if fault == "lapsed" else (200, b"{}")
        self.answer(*response)

    def do_POST(self):
        if self.path.startswith("/v1/points"):
            self.server.points += 1
            refused = self.server.point_fault == "NO_POINT"
            self.answer(*NO_POINT if refused else forward("POST", f"{self.path}&limit=5s"))
            return
        if self.path == "/v1/blocks":
            self.answer(*self.server.on_report(json.loads(self.rfile.read(int(self.headers["Content-Length"])))))
            return
        if self.path == "/v1/preflight":
            self.server.on_preflight(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
            self.answer(*PREFLIGHTS[self.server.impaired or "passes"])
            return
        if self.server.names == "refused":
            self.answer(*UNREACHABLE)
            return
        self.server.step("request", b"POST")
        status, body = forward("POST", self.path.partition("?")[0] + "?within=2s" if self.server.hurried else self.path)
        if self.server.names == "renamed" and b"XA START" in body:
            body = re.sub(rb"(assent-[0-9a-f]+-)[0-9a-f]+-", rb"\g<1>fff-", body)
        self.answer(status, json.dumps(self.adapt(json.loads(body))).encode() if status == 200 else body)

    def adapt(self, branch):
        """Makes the id visible in a table, and the life of a name independent of the machine's speed."""
        branch["keep_ms"] = HOUR_MS if self.server.keeps_names and branch["keep_ms"] else 0
        if self.server.impaired:
            branch["impaired"] = True
        template = branch["template"]
        template["distant"] |= self.server.distant
        for member in "time_ms", "earliest_ms", "latest_ms":
            template[member] += JUMPS_MS.get(self.server.names, 0)
        extra = [sql for database, sql in self.server.in_prepare if self.path.startswith(f"/v1/branches/{database}")]
        added = ["INSERT INTO bank.trial VALUES ('{id}')", *extra]
        for member in {"prepare", "overlapped"} & set(template) if branch["begin"][0].startswith("XA ") else []:
            at = next(i for i, statement in enumerate(template[member]) if "INSERT" in statement)
            if template.get("compound"):
                template[member][at] = template[member][at].replace("INSERT", "; ".join([*added, "INSERT"]), 1)
            else:
                template[member][at:at] = added
        return branch

    def commit(self, body):
        wants_names = self.server.keeps_names and "assent-next" in self.headers.get("Prefer", "")
        status, text = forward("PUT", self.path, body, **{"Prefer": "assent-next"} if wants_names else {})
        answer = json.loads(text)
        for branch in filter(None, answer.get("next", [])):
            self.adapt(branch)
        return status, json.dumps(answer).encode()

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        id = self.path.rpartition("/")[2]
        if GENERATED_ID.fullmatch(id) and int(id[:12], 16) < self.server.began_ms:
            self.answer(*self.commit(body))  # An earlier block, whose prepare has failed, did not wait for it.
            return
        self.server.commits.append((id, self.headers["Idempotency-Age"]))
        self.server.is_id_generated = "assent-generated-id" in self.headers.get("Prefer", "")
        self.server.branches = [op["name"] for op in json.loads(body)["ops"] if op["op"] == "branch"]
        fault, *rest = self.server.faults.pop(0) if self.server.faults else [""]
        if fault == "cancelled":
            forward("DELETE", self.path)
        elif fault == "reused":
            forward("PUT", self.path, b'{"ops": [{"op": "delete", "key": "dc1/absent"}]}')
        step = self.server.step  # The response may arrive during a later scenario.
        step("request", b"PUT")
        if fault == "overloaded":
            response = 409, json.dumps({"status": "aborted", "closed": {"ms": HOUR_MS, "op": 1}, **OVERLOADED}).encode()
        elif fault == "denied":
            response = 403, b'{"status": "refused", "reason": "DENIED", "message": "from the relay"}'
        elif fault == "dropped":
            response = 502, b""
        elif fault == "unconfirmed":
            response, self.server.lookups = unconfirmed(*self.commit(body)), " ".join(rest).split()
        else:
            response = MISPLACED if fault == "misplaced" else self.commit(body)
        step("response", b"PUT")
        if fault.isdigit():
            response = int(fault), "".join(rest).encode()
        self.answer(*FORGOTTEN if fault == "forgotten" else response)


class Relay(ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.faults = []  # One for each of the next commit requests.
        self.commits = []  # The id and the age of each commit request.
        self.is_bypassed = False  # Whether a commit request may first go to an address that records nothing.
        self.branches = []  # The names of the branches in the last commit request.
        self.is_id_generated = False  # Whether that request has said that the package generated its id.
        self.lookups = []  # A fault for each of the next lookups of an outcome.
        self.names = ""  # The fault of all requests for names.
        self.impaired = ""  # If set, names say that the cluster is impaired, and this is a key of PREFLIGHTS.
        self.on_preflight = lambda body: None
        self.on_report = send_report  # It returns the response.
        self.points, self.point_fault, self.after_lapse = 0, "", None
        self.down = False  # Whether each connection is closed without an answer.
        self.disguises_pooler, self.pooler_numbers = False, {}
        self.keeps_names = False  # Whether a package may keep names for later blocks.
        self.hurried = False  # Whether branches get a short timeout.
        self.distant = False  # Whether a package is told that every database is distant.
        self.in_prepare = []  # Further statements for the prepares, each after the name of its database.
        self.rollbacks, self.refuses_rollbacks = 0, False  # These are about the requests to roll a branch back.
        self.proxy = ""  # "strict" or "deaf" is a fault of the relay in front of MySQL.
        self.began_ms = 0  # The Unix time at which the current block began.
        self.travel = lambda server: None  # It is called before the requests that wait for a database are read.
        self.step = lambda *_: None  # It is called before a request or its response is forwarded.
        background(self.serve_forever)

    def verify_request(self, *_):
        return not self.down

    def tap_databases(self, names, sockets=os.environ["WORK"]):
        """Returns the environment with which an adapter's messages to these sockets also count as steps."""
        work, urls = os.environ["WORK"], os.environ.get("DATABASES", "")
        tapped = tempfile.mkdtemp(dir=work)
        for name in names:
            path = "ledger/.s.PGSQL.5432" if name == "ledger" else f"{name}/socket"
            Path(tapped, name).mkdir()
            tcp = socket.create_server(("127.0.0.1", 0))
            for listener in tcp, socket.create_server(f"{tapped}/{path}", family=socket.AF_UNIX):
                background(self.accept, listener, f"{sockets}/{path}")
            urls = re.sub(rf"({name}=\S+:)\d+", rf"\g<1>{tcp.getsockname()[1]}", urls)
        for options in Path(work).glob("*.options"):
            Path(tapped, options.name).write_text(options.read_text().replace(work, tapped))
        return {"WORK": tapped, "LEDGER": os.environ["LEDGER"].replace(work, tapped), "DATABASES": urls}

    def accept(self, listener, path):
        while True:
            background(self.copy, listener.accept()[0], path)

    def disguised(self, data):
        """Makes a pooler's number look like a process id, and restores it in a request to cancel."""
        if data.startswith(CANCEL_REQUEST):
            return CANCEL_REQUEST + self.pooler_numbers.get(data[12:], data[8:12]) + data[12:]
        before, found, rest = data.partition(KEY_DATA)
        if not found or not rest.endswith(b"Z\0\0\0\5I") or len(rest) != 14:
            return data
        self.pooler_numbers[rest[4:8]] = rest[:4]
        return before + found + ((1 << 22) - len(self.pooler_numbers)).to_bytes(4) + rest[4:]

    def copy(self, client, path):
        with suppress(OSError), client, socket.socket(socket.AF_UNIX) as server:
            server.connect(path)
            request, name = b"", Path(path).parent.name
            while True:
                if (source := select.select([client, server], [], [])[0][0]) is client:
                    self.travel(name)
                if not (data := source.recv(65536)):
                    return
                if not request and source is server and path == f"{os.environ['WORK']}/depot/socket":
                    data = without_tls(data)
                if source is client and data.startswith(OPTION_ON):
                    if self.proxy == "strict" and data != OPTION_ON:
                        return
                    data = data.replace(OPTION_ON, OPTION_OFF, self.proxy == "deaf")
                if self.disguises_pooler and name == "ledger":
                    data = self.disguised(data)
                request = data if source is client else request
                self.step("request" if source is client else "response", request, name)
                (server if source is client else client).sendall(data)
