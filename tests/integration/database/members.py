"""Sends transactions in bursts, so that the gateway combines them. ../members.sh sets the environment.

Each member inserts its id into every database, in one of these ways, and appends its answer to $WORK/members:

    statements  Assent runs the statements.
    branches    It prepares branches.
    bare        The same, without prepare_with_id, and with an offer to commit them itself.
    python-*    The Python package on PYTHONPATH sends the statements.
    blocks*     That package runs an atomic block, which also transfers money between the databases.
"""

import functools
import http.client
import inspect
import itertools
import json
import os
import random
import signal
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path

import psycopg2
import pymysql

WORK, GATEWAY = Path(os.environ["WORK"]), os.environ["GATEWAY"]
DATABASES, DEADLINE = os.environ["DATABASES"].split(), int(os.environ["DEADLINE"])
KEYS = os.environ.get("MEMBER_KEYS")  # If it is set, each member also writes a key under this prefix.
SQL_ERRORS, HTTP_ERRORS = (psycopg2.Error, pymysql.Error), (OSError, http.client.HTTPException)
TIMEOUT = os.environ.get("MEMBER_TIMEOUT", "20s")
SIZE = 8
# The evidence of a generated id expires after a minute. An id with this suffix has no time, and keeps it.
CHOSEN = "-chosen"
suffixes = itertools.cycle(["", CHOSEN] if os.environ.get("CHOSEN_IDS") else [""])
sessions = {}


def attempts():
    end = time.monotonic() + 2 * DEADLINE
    while time.monotonic() < end:
        yield
        time.sleep(0.1)
    raise AssertionError("the wait has timed out")


def address_of(database: str) -> dict[str, str | int]:
    """The servers are those of assent-chaos, or else those of ../databases.sh."""
    if "CHAOS_DIR" in os.environ:
        address = {key: os.environ[f"{database}_{key}".upper()] for key in ("host", "user", "password", "database")}
        return address | {"port": int(os.environ[f"{database.upper()}_PORT"])}
    place = ({"host": os.environ.get("LEDGER_HOSTS", f"{WORK}/ledger")} if database == "ledger"
             else {"unix_socket": f"{WORK}/{database}/socket"})
    return place | {"user": "app", "password": "sesame", "database": "bank"}


def connect(database):
    if database != "ledger":
        return pymysql.connect(**address_of(database), autocommit=True)
    connection = psycopg2.connect(**address_of(database))
    connection.autocommit = True
    return connection


def run(database, *statements):
    """Returns the first column of the last statement. After an error, the next call connects again."""
    session = sessions.pop(database, None) or connect(database)
    cursor = session.cursor()
    for statement in statements:
        cursor.execute(statement)
    sessions[database] = session
    return [row[0] for row in cursor.fetchall()] if cursor.description else []


def end_branch(database, name, verb):
    with suppress(*SQL_ERRORS):
        run(database, f"{verb} PREPARED '{name}'" if database == "ledger" else f"XA {verb} '{name}'")
        return True
    return False


def dial():
    return http.client.HTTPConnection(GATEWAY.removeprefix("http://"), timeout=2 * DEADLINE)


def receive(connection):
    response = connection.getresponse()
    group = int(response.headers.get("Assent-Group", "1").split(";")[0])
    return json.load(response) | {"code": response.status, "group": group}


def is_final(answer):
    return answer["code"] not in (424, 503, 504) or answer["reason"] == "FORGOTTEN"


def call(method, path, body=None, headers=dict):
    for _ in attempts():
        with suppress(*HTTP_ERRORS):
            connection = dial()
            connection.request(method, path, body, headers())
            if is_final(answer := receive(connection)):
                return answer


def insert(database):
    return f"INSERT INTO joined (id) VALUES ({'$1' if database == 'ledger' else '?'})"


class Member:
    def __init__(self, way):
        self.id = f"{time.time_ns() // 10**6:012x}{os.urandom(8).hex()}" + next(suffixes)
        self.way, self.branches, self.fails, self.answer = way, {}, False, {}
        self.ops = [{"op": "put", "key": KEYS + self.id, "value": ""}] if KEYS else []

    def prepare(self, within=4 * DEADLINE):
        for database in DATABASES:
            if self.way == "statements":
                self.ops.append({"op": "sql", "database": database, "statement": insert(database),
                                 "parameters": [self.id]})
                continue
            branch = call("POST", f"/v1/branches/{database}?within={within}s")
            ending = branch["prepare"] if self.way == "bare" else branch.get("prepare_with_id", branch["prepare"])
            run(database, *branch["begin"], f"INSERT INTO joined (id) VALUES ('{self.id}')",
                *(statement.replace("{id}", self.id.encode().hex()) for statement in ending))
            self.branches[branch["branch"]] = database
            self.ops.append({"op": "branch", "name": branch["branch"]})
        return self

    def spoil(self):
        self.fails = True
        if KEYS:
            self.ops.append({"op": "check", "key": f"{KEYS}{self.id}/none", "exists": True})
        elif self.branches:
            name, database = list(self.branches.items())[-1]
            self.fails = end_branch(database, name, "ROLLBACK")
        else:
            self.ops[-1]["expect_rows"] = 2

    def request(self):
        return "PUT", f"/v1/txn/{self.id}?timeout={TIMEOUT}", json.dumps({"ops": self.ops}).encode()

    def headers(self, again=True):
        prefer = "assent-combine=true, assent-generated-id"
        age = time.time_ns() // 10**6 - int(self.id[:12], 16)
        return {"Content-Type": "application/json", "Prefer": prefer} | ({"Idempotency-Age": age} if again else {})

    def repeat(self):
        return call(*self.request(), self.headers)

    def hear(self, connection):
        with suppress(*HTTP_ERRORS):
            self.answer = receive(connection)
            if is_final(self.answer):
                return
        self.answer = self.repeat()

    def record(self):
        with (WORK / "members").open("a") as file:
            file.write(json.dumps(self.answer | vars(self)) + "\n")


def send(members, pause=True):
    """The paused gateway finds all the requests at once when it continues."""
    connections, gateway = [dial() for _ in members], int(os.environ["GATEWAY_PID"])
    try:
        for connection in connections:
            connection.request("GET", "/v1/version")
            connection.getresponse().read()
        if pause:
            os.kill(gateway, signal.SIGSTOP)
        for member, connection in zip(members, connections, strict=True):
            connection.request(*member.request(), member.headers(again=False))
    except HTTP_ERRORS:
        for connection in connections:
            connection.close()
    if pause:
        os.kill(gateway, signal.SIGCONT)
    return list(zip(members, connections, strict=True))


def recorded():
    return [json.loads(line) for line in (WORK / "members").read_text().split("\n")[:-1]]


def greet():
    """Connects the gateway to the participants, without a step of a commit. It needs that to combine."""
    for first in [member for member in recorded() if member["status"] == "committed"][:1]:
        call("GET", f"/v1/txn/{first['id']}")


def finish(sent):
    for member, connection in sent:
        member.hear(connection)
        member.record()


def burst(way, failing=""):
    greet()
    members = [Member(way).prepare() for _ in range(SIZE)]
    if failing:
        members[3].spoil()
    # The gateway first reads the receipts. These pauses make it likely that it also finds those answers at once,
    # and that the databases vote for branches before a key fails.
    gateway, receipts = int(os.environ["GATEWAY_PID"]), int(os.environ["RECEIPTS_PID"])
    os.kill(receipts, signal.SIGSTOP)
    sent = send(members)
    for process, number in (gateway, signal.SIGSTOP), (receipts, signal.SIGCONT), (gateway, signal.SIGCONT):
        time.sleep(0.07 if way == "statements" or failing else 0)
        os.kill(process, number)
    finish(sent)


@functools.cache
def package():
    import assent
    options = {"combine": True} if "combine" in inspect.signature(assent.Client).parameters else {}
    return assent.Client(os.environ.get("GATEWAYS", GATEWAY).split(), timeout=DEADLINE, **options)


def send_with_package(member):
    txn = package().txn()
    for database in DATABASES:
        txn.sql(database, insert(database), member.id)
    member.answer = {"status": "committed", "txid": txn.commit(member.id).txid}
    member.record()


def transfer_in_block(member):
    import assent
    amounts = [random.randint(-9, 9) for _ in DATABASES[1:]]
    accounts = int(os.environ["ACCOUNTS"]) // len(DATABASES)
    try:
        with ExitStack() as stack:
            connections = {name: stack.enter_context(closing(connect(name))) for name in DATABASES}
            with package().atomic(**connections) as txn:
                for connection, amount in zip(connections.values(), [-sum(amounts), *amounts], strict=True):
                    cursor = connection.cursor()
                    cursor.execute("UPDATE assent_chaos SET balance = balance + %s WHERE account = %s",
                                   (amount, random.randrange(accounts)))
                    cursor.execute("INSERT INTO joined (id) VALUES (%s)", (member.id,))
                if KEYS:
                    txn.put(KEYS + member.id, "")
        member.answer = {"status": "committed"}
    except assent.Unknown as error:
        member.answer = {"status": "committed" if package().cancel(error.id) else "aborted", "message": str(error)}
    except (assent.Aborted, assent.Refused, *SQL_ERRORS) as error:
        member.answer = {"status": "aborted", "message": str(error)}
    member.record()


def load(*ways):
    for number, way in enumerate(itertools.cycle(ways)):
        if (WORK / "members.stop").exists():
            return
        members = [Member(way) for _ in range(SIZE)]
        if "CHAOS_DIR" in os.environ:  # The harness may kill this process before it has recorded the answers.
            with (WORK / "members.begun").open("a") as file:
                file.write("".join(f"{member.id}\n" for member in members))
        if way.startswith("python"):
            list(ThreadPoolExecutor(SIZE).map(send_with_package, members))
        elif way.startswith("blocks"):
            list(ThreadPoolExecutor(SIZE).map(transfer_in_block, members))
        else:
            with suppress(*SQL_ERRORS):
                for member in members:
                    member.prepare(within=5)
                if number % 3 == 0:
                    members[-2].spoil()
                finish(send(members, pause=False))
        time.sleep(0.3)


def repeat(restored=""):
    """Repeats or cancels each id that has committed in a group. The evidence of an old generated id may be gone."""
    chosen = 0
    for number, first in enumerate(member for member in recorded() if member.get("group", 1) > 1):
        member = Member(first["way"])
        member.id, member.ops = first["id"], first["ops"]
        answer = member.repeat() if number % 3 else call("DELETE", f"/v1/txn/{member.id}")
        forgotten = "FORGOTTEN"
        if restored and first["branches"] and answer.get("reason") == "FORGOTTEN":  # They name the earlier cluster.
            answer, forgotten = call("GET", f"/v1/txn/{member.id}"), "NOT_FOUND"
        is_old = restored and not member.id.endswith(CHOSEN) and time.time() - int(member.id[:12], 16) / 1000 > 60
        assert answer["status"] == "committed" or (is_old and answer["reason"] == forgotten), (first, answer)
        chosen += member.id.endswith(CHOSEN)
    assert chosen > 0


def release():
    """A branch for which its participant has not voted waits for its timeout, or for its application."""
    for member in recorded()[-SIZE:]:
        for name, database in member["branches"].items() if member["status"] == "aborted" else []:
            end_branch(database, name, "ROLLBACK")


def verify():
    places = [Counter(run(database, "SELECT id FROM joined")) for database in DATABASES]
    if KEYS:
        pages = [call("GET", f"/v1/keys?prefix={KEYS}&limit=10000")]
        while "next" in pages[-1]:
            pages.append(call("GET", "/" + pages[-1]["next"].lstrip("/")))
        places.append(Counter(entry["key"].removeprefix(KEYS) for page in pages for entry in page["entries"]))
    for member in recorded():
        found = [place.pop(member["id"], 0) for place in places]
        allowed = {"committed": [{1}], "aborted": [{0}], "unknown": [{0}, {1}]}.get(member["status"], [])
        assert set(found) in allowed and not (member["fails"] and any(found)), (found, member)
    for unanswered in (WORK / "members.begun").read_text().split() if "CHAOS_DIR" in os.environ else []:
        found = [place.pop(unanswered, 0) for place in places]
        assert set(found) in ({0}, {1}), (found, unanswered)
    assert not any(places), places


if __name__ == "__main__":
    {command.__name__: command for command in (burst, load, repeat, release, verify)}[sys.argv[1]](*sys.argv[2:])
