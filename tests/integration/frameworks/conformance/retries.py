"""Calls a package's retry function through a proxy with faults, and compares its answer with the tables."""

import itertools
import json
import os
import random
import threading
import time
import uuid
from collections import Counter
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Callable, NamedTuple

from relay import FORGOTTEN, background, forward

DEADLINE, DATABASES = int(os.environ["DEADLINE"]), os.environ["SERVERS"].split()
KINDS = ["request lost", "response lost", "delayed", "refused", "proxy error"]
CALLERS = ["no id", "an id", "a concurrent call"]
REFUSAL = 401, b'{"status": "refused", "reason": "UNAUTHORIZED", "message": "from the proxy"}'
OTHER_WORK = b'{"ops": [{"op": "delete", "key": "dc1/absent"}]}'
FAILING_WORK = b'{"ops": [{"op": "check", "key": "dc1/absent", "exists": true}]}'
ELSEWHERE = {"committed_in": ["archive"]}
HURRIED_MS = 400  # A call whose fault lasts gives up after this time. Only the truth of its answer is checked.
WITHIN_SECONDS = 3  # The adapters' branch timeout.
SINGLES, PAIRS = 6, 3  # The size of the sample for each kind of caller.


class Fault(NamedTuple):
    method: str
    number: int  # It strikes this request among those with the method, counting from 1.
    kind: str
    lasts: bool = False  # It also strikes all later ones.

    def strikes(self, method, number):
        return method == self.method and (number == self.number or self.lasts and number > self.number)

    def is_survivable(self):
        return not self.lasts and self.kind not in ("delayed", "refused")


class Request(NamedTuple):
    call: "Call"
    path: str
    body: bytes
    send: Callable  # It forwards the request, and returns the response.


class Call:
    """One call of the retry function. It has a path of its own, so that a late request cannot disturb another."""

    def __init__(self, caller, faults, id, around):
        self.caller, self.faults, self.around = caller, faults, around
        self.row, self.requests, self.reports = uuid.uuid4().hex, [], []
        self.protocols = set()  # The values of the header Assent-Protocol.
        self.id = "-" if caller == "no id" else id or f"order-{self.row}"
        self.lock, self.next_request, self.forwarding = threading.Lock(), threading.Event(), []
        self.has_ended = self.is_outrun = False
        self.word, self.runs, self.hooks, self.said = "", 0, 0, ""
        self.began = self.ended = time.monotonic()

    def admit(self, method, path):
        """Returns its number, its fault or None, and an event that the next request or the call's end sets."""
        with self.lock:
            number = 1 + sum(method == earlier for earlier, _ in self.requests)
            self.requests.append((method, number))
            self.next_request.set()
            self.next_request = threading.Event()
            if self.has_ended:
                self.next_request.set()
            if (method, number) == ("PUT", 1) and self.caller == "a concurrent call":
                self.is_outrun = forward("PUT", path, OTHER_WORK)[0] == 200
            self.forwarding.append(threading.current_thread())
            kind = next((each.kind for each in self.faults if each.strikes(method, number)), None)
            return number, kind, self.next_request

    def outrun(self, *outcomes):
        """Other calls decide the id and its successors. True stands for a commit."""
        for number, commits in enumerate(outcomes, 1):
            path = f"/v1/txn/{self.id.lstrip('+')}" + f"~attempt-{number}" * (number > 1)
            forward("PUT", path, OTHER_WORK if commits else FAILING_WORK)
            self.is_outrun |= commits

    def end(self, answer):
        word, runs, hooks, *_ = answer.split()
        self.word, self.runs, self.hooks, self.said = word, int(runs), int(hooks), answer
        self.ended = time.monotonic()
        with self.lock:
            self.has_ended = True
            self.next_request.set()

    def points(self):
        """Returns the requests that a further fault can strike. Later repetitions are like the second."""
        first = next((i for i, each in enumerate(self.requests) if self.faults and self.faults[0].strikes(*each)), -1)
        return [(method, number) for method, number in self.requests[first + 1:] if number <= 2
                and not any(each.strikes(method, number) for each in self.faults)]

    def verdict(self, rows):
        """Takes the runs whose rows each database has, and returns what is wrong with the answer, or None."""
        runs = rows[0]
        if any(each != runs for each in rows) or len(runs) + self.is_outrun > 1:
            return f"the databases have the runs {rows}"
        is_true = {"committed": runs == [self.runs] and self.hooks == 1,
                   "failed": not runs and self.hooks == 0,
                   "reused": not runs and self.hooks == 0 and self.is_outrun,
                   "mixed": self.hooks == 0, "unknown": self.hooks == 0}.get(self.word)
        if not is_true or self.word == "mixed" and not self.around:
            return f"the runs {runs} have committed"
        return None


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        _, row, path = self.path.split("/", 2)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        headers = {name: self.headers[name] for name in ["Idempotency-Age"] if name in self.headers}
        call, number, kind = self.server.calls[row], 0, None
        call.protocols.add(self.headers["Assent-Protocol"])
        if path.startswith(("v1/txn/", "v1/branches/")):
            number, kind, next_request = call.admit(self.command, "/" + path)
        elif path == "v1/blocks":
            call.reports.append(json.loads(body))

        def send(path="/" + path):
            return forward(self.command, path, body, **headers)

        if kind == "delayed":
            next_request.wait(DEADLINE)
        if kind != "request lost":
            around = call.around.get((self.command, number)) or number and call.around.get(self.command)
            request = Request(call, "/" + path, body, send)
            response = REFUSAL if kind == "refused" else around(request) if around else send()
        if kind not in ("request lost", "response lost"):
            status, text = (502, b"<html>Bad Gateway</html>") if kind == "proxy error" else response
            with suppress(OSError):
                self.wfile.write(b"HTTP/1.1 %d X\r\nConnection: close\r\nContent-Length: %d\r\n\r\n%s"
                                 % (status, len(text), text))

    do_GET = do_POST = do_PUT = do_DELETE = respond


def faults_at(points):
    return [Fault(*point, kind, lasts) for point in points for kind in KINDS for lasts in (False, True)]


def failing(state):
    return "ledger", f"DO $$ BEGIN RAISE USING ERRCODE = '{state}'; END $$"


def answering(status, word, reason, **members):
    failure = {"status": word, "reason": reason, "message": "injected", **members}
    return lambda request: (status, json.dumps({**failure, "id": request.path.rpartition("/")[2]}).encode())


def committed_elsewhere(request):
    forward("PUT", request.path.partition("?")[0], OTHER_WORK)
    status, text = request.send()
    return status, json.dumps({**json.loads(text), **ELSEWHERE}).encode()


def outrun_before(*outcomes):
    return lambda request: (request.call.outrun(*outcomes), request.send())[1]


def outrun_after(*outcomes):
    return lambda request: (request.send(), request.call.outrun(*outcomes))[0]


def rejecting_the_protocol(request):
    """A gateway of release 0.6.0 answers like this, and sends no number of its own."""
    if request.call.protocols != {"7"}:
        return request.send()
    return 400, b'{"status": "refused", "reason": "INVALID", "message": "unknown header", "repeatable": false}'


def proxy_error_at_first(request):
    """It outlasts the repetitions of one request for a name."""
    return (502, b"<html>") if time.monotonic() - request.call.began < WITHIN_SECONDS + 0.5 else request.send()


class Retries:
    def __init__(self, adapter, driver, traits, query, prepared):
        self.adapter, self.driver, self.query, self.prepared = adapter, driver, query, prepared
        self.traits = traits.split()
        self.proxy = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.proxy.calls = {}
        background(self.proxy.serve_forever)
        self.dice, self.earlier = random.Random(os.environ["SAMPLE"]), prepared()

    def open(self):
        self.adapter.ask("open", self.driver, r"-c default_transaction_isolation=read\ committed")

    def run(self, caller, *faults, first=("-", "-"), id=None, around=None, started=None):
        """`around` has a function for a method, or for a method and a number, which returns the request's response."""
        call = Call(caller, faults, id, around or {})
        self.proxy.calls[call.row] = call
        if started:
            started(call)
        timeout_ms = 1000 * DEADLINE if all(each.is_survivable() for each in faults) else HURRIED_MS
        call.end(self.adapter.ask("retry", f"http://127.0.0.1:{self.proxy.server_port}/{call.row}", str(timeout_ms),
                                  call.id, call.row, *first))
        return call

    def sample(self, faults, size):
        return faults if os.environ.get("STRIDE") == "1" else self.dice.sample(faults, min(size, len(faults)))

    def settle(self):
        """Returns the branches that stay prepared after all requests have been answered."""
        for call in self.proxy.calls.values():
            for thread in list(call.forwarding):
                thread.join(DEADLINE)
        deadline = time.monotonic() + DEADLINE
        while (left := self.prepared() - self.earlier) and time.monotonic() < deadline:
            time.sleep(0.05)
        return left

    def judge(self, call, word=None, is_repeated=None, holds=True):
        rows = [sorted(int(id.rpartition("-")[2]) for id in self.query(
            name, f"SELECT id FROM trial WHERE id LIKE '{call.row}-%'")) for name in DATABASES]
        wrong = call.verdict(rows)
        if not wrong and (word not in (None, call.word) or is_repeated not in (None, call.runs > 1)):
            wrong = f"it should be {word}, with is_repeated={is_repeated}"
        wrong = wrong or not holds and "the scenario's own condition does not hold"
        return [f"{call.caller}, {call.faults}: '{call.said}', but {wrong}"] if wrong else []

    def roll_back_in_ledger(self, request):
        names = {op["name"] for op in json.loads(request.body)["ops"]}
        for name in names & set(self.query("ledger", "SELECT gid FROM pg_prepared_xacts")):
            self.query("ledger", f"ROLLBACK PREPARED '{name}'")
        return request.send()

    # These yield a scenario's name, its call, the answer that it must have, whether it must be repeated, and optionally
    # a further condition.

    def database_errors(self):
        for state in "40001", "40P01", "55P03", "53200":
            yield f"a block is repeated after {state}", self.run("no id", first=failing(state)), "committed", True
        for number in 1020, 1205, 1213, 1613:
            signal = "shop", f"SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = {number}"
            yield f"a block is repeated after error {number}", self.run("an id", first=signal), "committed", True
        for loss in ("ledger", "SELECT pg_terminate_backend(pg_backend_pid())"), ("shop", "KILL CONNECTION_ID()"):
            yield f"a block is repeated after it has lost {loss[0]}", self.run("no id", first=loss), "committed", True
        yield "so is one whose idle session has timed out", self.run("no id", first=failing("57P05")), "committed", True
        yield "a block is not repeated after another error", self.run("an id", first=failing("22012")), "failed", False
        for read in "SELECT n FROM trial_counter LOCK IN SHARE MODE", "SELECT 1 FROM trial WHERE id = '-' FOR UPDATE":
            call = self.run("an id", first=("shop", "/* always */ " + read))
            yield f"a block is repeated at a level that keeps the locks of {read}", call, "committed", True, (
                call.runs == 2)
        log = Path(os.environ["WORK"], "ledger.log")
        self.adapter.ask("locked-out")
        before, call = log.stat().st_size, self.run("no id")
        logins = log.read_bytes()[before:].count(b"password authentication failed")
        yield f"a rejected password is not tried again ({logins} logins)", call, "failed", False, 0 < logins < 4
        self.open()

    def gateway_answers(self):
        def commit_gets(*answer, **members):
            return self.run("no id", around={("PUT", 1): answering(*answer, **members)})

        yield "an abort is repeated if the gateway says so", commit_gets(
            409, "aborted", "A_NEW_REASON", repeatable=True), "committed", True
        yield "and not otherwise", commit_gets(409, "aborted", "CONFLICT", repeatable=False), "failed", False
        call = commit_gets(429, "refused", "OVERLOADED", repeatable=True, retry_after=1, sustained=True)
        has_paused = call.ended - call.began >= 1
        yield "a refusal is repeated after the pause that it asks for", call, "committed", True, has_paused
        yield "a mixed outcome is not repeated", self.run("no id", around={("PUT", 1): lambda request: (
            request.send(), answering(500, "mixed", "MIXED", sqlstate="40001")(request))[1]}), "mixed", False
        yield "a proxy's error for every name is temporary", self.run(
            "no id", around={"POST": proxy_error_at_first}), "committed", None
        call = self.run("no id", around={"POST": rejecting_the_protocol})
        yield "an older gateway is refused before the first write", call, "failed", False, (
            "upgrade" in call.said and ("PUT", 1) not in call.requests)

    def unknown_outcomes(self):
        lost = Fault("PUT", 1, "response lost", True)
        yield "a refused cancellation does not pass for a failure of the block", self.run(
            "no id", lost, Fault("DELETE", 1, "refused", True)), None, None
        yield "nor does a refused repetition of the commit", self.run(
            "an id", lost._replace(lasts=False), Fault("PUT", 2, "refused", True), Fault("DELETE", 1, "refused", True)
        ), None, None
        yield "an unknown outcome that was a commit is a success, with its hooks", self.run(
            "an id", around={("PUT", 1): lambda request: (request.send(), FORGOTTEN)[1]}), "committed", False
        yield "one that was not is repeated, and its branches do not wait for their timeout", self.run("an id", around={
            ("PUT", 1): lambda _: FORGOTTEN,
            "POST": lambda request: request.send(request.path.partition("?")[0] + "?within=10m")}), "committed", True
        yield "nor is another call's commit taken for it", self.run(
            "a concurrent call", around={("PUT", 1): lambda _: FORGOTTEN}), "reused", False

    def ids(self):
        def exists(id):
            return forward("GET", f"/v1/txn/{id}")[0] == 200

        for how, mark in [("", ""), (", if the work sets the id", "+")][:1 + ("id" in self.traits)]:
            id = uuid.uuid4().hex
            call = self.run("an id", id=mark + id, started=lambda call: call.outrun(False, False))
            yield "an id is numbered after each stored abort" + how, call, "committed", False, exists(f"{id}~attempt-3")
            call = self.run("an id", id=mark + id)
            call.is_outrun = True
            yield "a second call finds that commit" + how, call, "reused", False, f"{id}~attempt-3" in call.said
        call = self.run("an id", started=lambda call: (call.outrun(False), forward("DELETE", f"/v1/txn/{call.id}")))
        yield "a cancellation ends all attempts of an id", call, "failed", False, call.runs == 0
        for method, answer in (("GET", committed_elsewhere),
                               ("PUT", answering(422, "refused", "ID_REUSED", outcome="committed", **ELSEWHERE))):
            call = self.run("an id", around={method: answer})
            yield f"an id that {method} finds committed only in other databases is an error", call, "failed", False, (
                "archive" in call.said)
        call = self.run("an id", first=failing("40001"))
        yield "an id stays the same after a database's error", call, "committed", True, exists(call.id)
        call = self.run("an id", id=f"{uuid.uuid4().hex}~attempt-2")
        yield "the suffix of later attempts is reserved", call, "failed", False, "reserved" in call.said
        yield "a call continues if another one aborts its id", self.run(
            "an id", around={("PUT", 1): outrun_before(False)}), "committed", True
        for outcome in "mixed", "unknown":
            yield f"another call's {outcome} outcome is not reported as a commit", self.run("an id", around={
                ("PUT", 1): answering(422, "refused", "ID_REUSED", outcome=outcome)}), outcome, False
        for others, word in ([True], "reused"), ([False, True], "reused"), ([False], "failed"):
            yield f"a failure of the work is {word} if other calls have committed {others}", self.run(
                "an id", first=failing("22012"), around={("GET", 1): outrun_after(*others)}), word, False
        call = self.run("an id", around={"GET": lambda _: FORGOTTEN})
        yield "a forgotten id is refused, because this call has sent nothing", call, "failed", False, call.runs == 0

    def branches(self):
        for name, faults in ("", []), (", also if the abort is a stored one", [Fault("PUT", 1, "response lost")]):
            yield "a block whose branch has timed out is repeated" + name, self.run(
                "an id", *faults, around={("PUT", 1): self.roll_back_in_ledger}), "committed", True
        self.adapter.ask("elsewhere")
        yield "a block in the wrong database is not repeated", self.run("no id"), "failed", False
        self.open()

    def age(self):
        """The first attempt is slow and fails. The second waits for a row until it has sent a report."""
        def hold(call):
            self.query("ledger", "BEGIN")
            self.query("ledger", f"INSERT INTO trial VALUES ('{call.row}-2')")
            background(release, call)

        def release(call):
            while not call.has_ended and not self.query("ledger", "SELECT 1 FROM pg_locks WHERE NOT granted"):
                time.sleep(0.02)
            call.reports.clear()
            while not call.has_ended and not call.reports:
                time.sleep(0.02)
            self.query("ledger", "ROLLBACK")

        call = self.run("no id", started=hold, first=(
            "ledger", "DO $$ BEGIN PERFORM pg_sleep(1.5); RAISE deadlock_detected; END $$"))
        yield "a repeated block keeps the age of its first attempt", call, "committed", True, (
            call.reports and call.reports[0]["age_ms"] >= 1500)

    def named(self):
        is_distant = os.environ["ASSENT_TEST_OVERLAP_MS"] == "0"  # The commit request then precedes the prepares.
        return itertools.chain(self.database_errors(), self.gateway_answers(), self.unknown_outcomes(), self.ids(),
                               [] if is_distant else self.branches(), self.age())

    def enumerate(self, caller):
        calls = [self.run(caller)]
        singles = [self.run(caller, fault) for fault in self.sample(faults_at(calls[0].points()), SINGLES)]
        pairs = [(*call.faults, fault) for call in singles for fault in faults_at(call.points())]
        return calls + singles + [self.run(caller, *faults) for faults in self.sample(pairs, PAIRS)]

    def check(self):
        self.open()
        named = list(self.named())
        enumerated = {caller: self.enumerate(caller) for caller in CALLERS}
        yield "the retry function leaves nothing prepared", list(self.settle())
        for name, *expected in named:
            yield name, self.judge(*expected)
        for caller, calls in enumerated.items():
            usual = "reused" if caller == "a concurrent call" else "committed"
            faults = [self.judge(call, usual if all(each.is_survivable() for each in call.faults) else None)
                      for call in calls]
            answers = ", ".join(f"{n} {word}" for word, n in sorted(Counter(call.word for call in calls).items()))
            yield f"with {caller}, the retry function's answers under faults are true ({answers})", list(
                itertools.chain(*faults))
        self.proxy.shutdown()
