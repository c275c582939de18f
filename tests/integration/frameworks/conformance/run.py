"""Runs the scenarios through an adapter, and prints PASS or FAIL for each. Usage: run.py LANGUAGE COMMAND..."""

import importlib
import itertools
import os
import random
import re
import select
import signal
import subprocess
import sys
import threading
import time
import uuid
from configparser import ConfigParser
from contextlib import suppress
from functools import partial
from pathlib import Path
from urllib.parse import unquote

import assent
import psycopg
import pymysql
from distance import LatePrepare, excess_trips
from failover import Failover
from interrupts import Interrupts
from relay import GENERATED_ID, Relay, forward
from reports import Reports
from retries import FAILING_WORK, OTHER_WORK, Retries
from traffic import Traffic

WORK, DEADLINE = os.environ["WORK"], int(os.environ["DEADLINE"])
DATABASES = os.environ["SERVERS"].split()
LOG = Path(WORK, "ledger.log")
RULES = ConfigParser(interpolation=None)
RULES.read(Path(__file__).parents[4] / "clients/rules/rules.ini")
NOTIFY_ADVICE = RULES["NOTIFY_ADVICE"]["text"].replace("\n", " ")

LANGUAGE = importlib.import_module(f"languages.{sys.argv[1]}")
chosen = os.environ.get("LIBRARIES", "").split()
DRIVERS = {name: traits for name, traits in LANGUAGE.LIBRARIES.items() if name in chosen} if chosen else (
    LANGUAGE.DRIVERS)
HOOKS = {"python": "django"}  # The retry function is tested with this driver, if the first one has no hooks.
LOSE = {"ledger": "SELECT pg_terminate_backend(pg_backend_pid())"}
# These steps precede the block. All but the first need the trait of the same name.
MODES = ["two-phase", "elsewhere", "shared", "ambient", "replica", "read-only", "queried", "partial", "locked-out",
         "pair", "crowded"]
# For each database, a statement that takes a lock without writing, and a query that returns a row if the lock is free.
LOCKS = {name: ("SELECT n FROM trial_counter FOR UPDATE", "SELECT n FROM trial_counter FOR UPDATE SKIP LOCKED")
         for name in DATABASES}
LOCKS["ledger"] = "SELECT pg_advisory_xact_lock(1)::text", "SELECT 1 WHERE pg_try_advisory_xact_lock(1)"
TAPPED_STEPS = {"distant", "held", "unmarked"}  # These need the relay in front of the servers.
CHOICE = re.compile(r"\{([^{}]*\|[^{}]*)\}")

relay = Relay()
db = assent.Client(os.environ["GATEWAY"], timeout=DEADLINE)
observers = {name: psycopg.connect(os.environ["LEDGER"], autocommit=True) if name == "ledger" else
             pymysql.connect(unix_socket=f"{WORK}/{name}/socket", user="app", password="sesame", database="bank",
                             autocommit=True) for name in DATABASES}
notifications = []
observers["ledger"].add_notify_handler(lambda each: notifications.append(each.payload))
observers["ledger"].execute("LISTEN trial")


def query(name, statement):
    with observers[name].cursor() as cursor:
        cursor.execute(statement)
        return [row[-1] for row in cursor.fetchall()] if cursor.description else None


def prepared():
    return {branch for name in DATABASES
            for branch in query(name, "SELECT gid FROM pg_prepared_xacts" if name == "ledger" else "XA RECOVER")}


def node_of(branch: str) -> str:
    return branch.rsplit("-", 2)[1]


def scenarios():
    """Yields each scenario's name, and the steps of each of its variants."""
    for paragraph in Path(__file__).with_name("scenarios.txt").read_text().split("\n\n")[1:]:
        name, body = paragraph.split("\n", 1)
        variants = []
        for choices in itertools.product(*(each.split("|") for each in CHOICE.findall(body))):
            left = list(choices)
            text = CHOICE.sub(lambda _, left=left: left.pop(0), body.replace("{0}", "".join(choices[:1])))
            variants.append([line.strip() for line in text.splitlines()])
        yield name, variants
    yield "random quotations and comments neither hide COMMIT nor pass for it", [random_steps(n) for n in range(8)]


def random_steps(seed):
    """The server must accept each query, which confirms how the generator has quoted its text."""
    dice = random.Random(seed)
    pieces = ["'", '"', "\\", "$$", "$b$", "--", "; COMMIT ", "; END ", "E'", " /* ' */ ", " BEGIN ATOMIC "]

    def column():
        text = "".join(dice.choices(pieces, k=4))
        plain, name = text.replace("'", "''"), text.replace('"', '""')
        escaped = text.replace("\\", "\\\\").replace("'", dice.choice(["''", "\\'"]))
        return dice.choice([f"'{plain}'", f"E'{escaped}'", f'1 "{name}"', f"$a${text}$a$", f"1 /* {text} */",
                            f"1 -- {text} \\n", "1 AS a$b$"])

    *queries, last = ("SELECT " + ", ".join(column() for _ in range(6)) for _ in range(6))
    return [*(f"sql ledger {each}" for each in queries), f"bad ledger {last}; COMMIT", "return failed"]


class Killed(Exception):
    pass


class Adapter:
    def __init__(self, command, url=relay.url, **environment):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                        env=os.environ | dict.fromkeys(["GATEWAY", "ASSENT_URL"], url) | environment)
        self.opened, self.killed, self.pid = None, False, self.process.pid

    def ask(self, *fields):
        with suppress(BrokenPipeError):
            os.write(self.process.stdin.fileno(), ("\t".join(fields) + "\n").encode())
        if not select.select([self.process.stdout], [], [], DEADLINE)[0]:
            self.process.kill()
        answer = self.process.stdout.readline().strip()
        if self.killed:
            raise Killed
        return answer or sys.exit(f"the adapter did not answer {fields}")

    def kill(self):
        self.killed = True
        os.kill(self.pid, signal.SIGKILL)

    def close(self):
        self.process.stdin.close()
        return self.process.wait(DEADLINE)


class Trial:
    """One variant of a scenario, with one driver."""

    def __init__(self, adapter, driver, traits):
        self.adapter, self.driver, self.traits = adapter, driver, traits
        self.databases = ["ledger"] if "only-postgresql" in traits else DATABASES
        self.chosen, self.listens, self.late, self.is_dated, self.rival = None, False, None, False, None
        self.id = uuid.uuid4().hex
        self.written, self.faults = set(), []
        self.marks: set[tuple[str, str]] = set()  # The user locks that the block has sent, each after its database.
        self.was_free: list[bool] = []  # Whether the lock was free at each response to a commit.

    def applies(self, steps):
        words = [[*step.split(), ""][:2] for step in steps]
        if "only-traits" in self.traits and not any(verb in ["needs", *MODES[1:]] for verb, _ in words):
            return False
        return all((verb != "needs" or word in self.traits) and (verb != "call" or "no-calls" not in self.traits)
                   and (verb != "kill" or "no-kills" not in self.traits)
                   and (verb != "unmarked" or "shop" in self.databases)
                   and (verb != "snapshot" or "no-snapshots" not in self.traits)
                   and (verb not in MODES[1:] or verb in self.traits)
                   and (word not in ("shop", "depot") or word in self.databases) for verb, word in words)

    def expect(self, wanted, *fields):
        answer = self.answer = self.adapter.ask(*fields)
        if answer.split()[0] not in wanted:
            self.faults.append(f"{' '.join(fields)}: {answer}")
        return answer.split()[0]

    def run(self, steps):
        level = next((step[5:] for step in steps if step.startswith("open ")), "default")
        level = level.replace("default", "read committed").replace(" ", "\\ ")
        modes = [step for step in steps if step in MODES]
        relay.down, relay.distant = "down" in steps, "distant" in steps
        relay.in_prepare = [step.split(" ", 2)[1:] for step in steps if step.startswith("in-prepare ")]
        relay.proxy = next((step[6:] for step in steps if step.startswith("proxy ")), "")
        relay.rollbacks, relay.refuses_rollbacks = 0, "rollbacks refused" in steps
        if self.adapter.opened != (self.driver, level, modes) or relay.down or relay.proxy:
            self.expect(["ok"], "open", self.driver, f"-c default_transaction_isolation={level}")
            for mode in modes:
                self.expect(["ok"], mode)
            self.adapter.opened = self.driver, level, modes
        self.earlier = prepared()
        if relay.proxy == "strict" and self.adapter.ask("begin").split()[0] == "ok":  # This block may fail at any step.
            for name in self.databases:
                self.adapter.ask("sql", name, f"INSERT INTO trial VALUES ('{uuid.uuid4().hex}')")
            self.adapter.ask("return")
            self.await_branches()
        if relay.proxy == "strict" and "reconnect" in self.traits:
            self.expect(["ok"], "reconnect")
        relay.began_ms, usual_step = time.time_ns() // 10**6, relay.step
        relay.faults, relay.commits, relay.branches = [], [], []
        relay.lookups, relay.names, relay.on_preflight, self.preflights = [], "", self.note_preflight, 0
        relay.impaired = next((step[9:] for step in steps if step.startswith("impaired ")), "")
        self.logged = LOG.stat().st_size
        if "unmarked" in steps:
            relay.step = self.note_marks
        snapshot = next((step[9:] for step in steps if step.startswith("snapshot")), None)
        begins = ["ok", "failed"] if "refusable" in steps else ["ok"]
        if (self.expect(begins, "begin") if snapshot is None else self.begin_snapshot(snapshot)) == "ok":
            for step in steps:
                self.step(*step.replace("ID", self.id).split(" ", 2))
        if self.late and not self.late.has_overlapped:
            self.faults.append("the commit request has waited for the prepare")
        if self.faults or relay.down or self.late and (self.late.fault != "late" or relay.in_prepare):
            self.adapter.opened = None
        relay.down, relay.step = False, usual_step
        return self.faults

    def note_preflight(self, body):
        self.preflights += 1
        if prepared() - self.earlier or [op.get("key") for op in body["ops"]] != [f"dc1/trial/{self.id}"]:
            self.faults.append(f"the preflight {body} has followed a prepare, or has the wrong operations")

    def begin_snapshot(self, how):
        self.step("commit", f"{self.id}-before")
        relay.points, relay.point_fault = 0, how
        relay.after_lapse = lambda: self.step("commit", f"{self.id}-during")
        answer = self.expect(["failed" if how.isupper() else "ok"], "snapshot")
        if how.isupper() and how not in self.answer:
            self.faults.append(f"the error was {self.answer}")
        return answer

    def sees(self, id, count):
        """Each statement fails unless the count is right."""
        for name in self.databases:
            self.step("sql", name, f"SELECT (SELECT {count} UNION SELECT count(*) FROM trial WHERE id = 'other-{id}')")
        self.expect(["ok" if count == "1" else "error"], "get", f"dc1/trial/{id}")

    def commits_alone(self, verb, name):
        """Another session must see the step's write while the block is still open."""
        row = f"other-{self.id}"
        count = f"SELECT count(*) FROM trial WHERE id = '{row}'"
        count = "SELECT n FROM trial_counter" if verb == "sequence" else count
        before = query(name, count)
        self.expect(["ok"], verb, name, f"INSERT INTO trial VALUES ('{row}')")
        if query(name, count) == before:
            self.faults.append(f"the {verb} has not committed")

    def note_marks(self, moment, request, server="gateway"):
        if moment == "request" and server in DATABASES[1:]:
            self.marks |= {(server, mark.decode()) for mark in re.findall(rb"assent-block-\d+", request)}

    def check_marks(self):
        """A package may release a mark after the block has returned."""
        deadline = time.monotonic() + DEADLINE
        while (held := [mark for name, mark in self.marks if query(name, f"SELECT IS_USED_LOCK('{mark}')") != [None]]
               ) and time.monotonic() < deadline:
            time.sleep(0.02)
        if held or not self.marks:
            self.faults.append(f"of the marks {self.marks}, these are still held: {held}")

    def escape(self, verb, name):
        """The work either belongs to the block, or it is refused."""
        text = f"dc1/trial/{self.id}" if name == "key" else f"INSERT INTO trial VALUES ('{self.id}')"
        if self.expect(["ok", "error"], verb, *[name][:name != "key"], text) == "ok":
            self.written.add((name, self.id))
        elif "outside" not in self.answer.lower() and "join" not in self.answer and "REQUIRES_NEW" not in self.answer:
            self.faults.append(f"the refusal names no remedy: {self.answer}")

    def independent(self, name):
        if name != "key":
            return self.commits_alone("independent", name)
        self.expect(["ok"], "independent-txn", key := f"dc1/trial/other-{self.id}")
        if not db.get(key):
            self.faults.append("the independent transaction has not committed")

    def lose_deadlock(self, name):
        """InnoDB's victim is the transaction with fewer changes, if both have written a non-transactional table."""
        self.step("sql", name, "UPDATE trial_counter SET n = n + 1")
        query(name, "BEGIN")
        query(name, "INSERT INTO trial_myisam VALUES (1)")
        query(name, f"INSERT INTO trial SELECT concat('other-{self.id}-', seq) FROM seq_1_to_100")
        rival = threading.Thread(target=query, args=(name, "UPDATE trial_counter SET n = n + 1"))
        rival.start()
        self.step("bad", name, f"INSERT INTO trial VALUES ('other-{self.id}-1')")
        return rival

    def use_id(self, *outcomes):
        """Earlier calls have decided the attempts of the id own-ID."""
        for number, outcome in enumerate(outcomes, 1):
            path = f"/v1/txn/own-{self.id}" + f"~attempt-{number}" * (number > 1)
            body = {"cancelled": b"", "aborted": FAILING_WORK, "committed": OTHER_WORK}[outcome]
            forward("PUT" if body else "DELETE", path, body)

    def check_order(self, *wanted: str) -> None:
        databases = {node_of(db.new_branch(name).name): name for name in self.databases}
        found = [databases[node_of(branch)] for branch in relay.branches]
        if found != list(wanted):
            self.faults.append(f"the request has listed {found} instead of {wanted}")

    def lock(self, name: str) -> None:
        take, probe = LOCKS[name]

        def step(moment: str, request: bytes, server: str = "gateway") -> None:
            is_writer = server == "gateway" or (server, self.id) in self.written
            if moment == "response" and is_writer and re.search(rb"(?<![A-Z])COMMIT\b|^PUT$", request, re.I):
                self.was_free.append(bool(query(name, probe)))

        self.step("sql", name, take)
        relay.step = step

    def step(self, verb, *rest):
        match verb:
            case "needs" | "open" | "kill" | "down" | "snapshot" | "distant" | "in-prepare" | "impaired" | "refusable":
                pass
            case _ if verb in MODES:
                pass
            case "rollbacks" if rest[0] == "refused":
                pass
            case "names":
                relay.names, self.adapter.opened = rest[0], None
            case "proxy":
                self.adapter.opened = None
            case "next":
                self.id, self.written, relay.commits = uuid.uuid4().hex, set(), []
                self.expect(["ok"], "begin")
            case "dated":
                self.is_dated = True
                time.sleep(0.005)
            case "prepare":
                self.late = LatePrepare(*rest)
                relay.step = self.late.step
            case "commit":
                txn = db.txn().put(f"dc1/trial/{rest[0]}", "")
                for name in self.databases:
                    txn.sql(name, f"INSERT INTO trial VALUES ('other-{rest[0]}')")
                txn.commit()
            case "ordered":
                self.check_order(*" ".join(rest).split())
            case "escape" | "inner":
                self.escape(verb, *rest)
            case "txn" | "run":
                self.escape(verb, "key")
            case "independent":
                self.independent(*rest)
            case "late":
                self.expect(["error"], verb, f"dc1/trial/{self.id}")
            case "undone":
                self.expect(["ok"], "put", f"dc1/trial/{self.id}")
            case "victim":
                self.rival = self.lose_deadlock(*rest)
            case "earlier":
                self.use_id(*" ".join(rest).split())
            case "unmarked":
                self.check_marks()
            case "through-assent":
                if not relay.branches:
                    self.faults.append("no commit request has listed a branch")
            case "mentions":
                if " ".join(rest) not in self.answer:
                    self.faults.append(f"the answer was {self.answer}")
            case "lock":
                self.lock(*rest)
            case "held":
                if not self.was_free or any(self.was_free):
                    self.faults.append(f"at the responses to commits, the lock was free: {self.was_free}")
            case "sees":
                self.sees(*rest)
            case "ends":
                ran = self.expect(["ok", "error"], "sql", *rest) == "ok"
                self.end("return", "failed" if ran else "committed")
                self.adapter.opened = None
            case "write":
                for name in self.databases:
                    self.step("row", name)
                self.step("put")
            case "joined-bad":
                self.expect(["error"], "joined", *rest)
                self.expect(["1"], "runs", "-")
            case "row" | "nested" | "entity" | "joined":
                text = self.id if verb == "entity" else f"INSERT INTO trial VALUES ('{self.id}')"
                self.expect(["ok"], "sql" if verb == "row" else verb, *rest, text)
                self.written.add((*rest, self.id))
            case "stranger" | "sequence":
                self.commits_alone(verb, *rest)
            case "listen":
                self.listens = self.expect(["ok"], verb, *rest) == "ok"
            case "use":
                self.expect(["ok"], "sql", *rest, "USE trial_schema")
                self.adapter.opened = None
            case "branches" | "notified" | "warnings" | "says" | "advised" | "points" | "preflights" | "rollbacks":
                if (found := self.observe(verb)) != rest[0]:
                    self.faults.append(f"{verb} {found} instead of {rest[0]}")
            case "put":
                self.expect(["ok"], "put", f"dc1/trial/{self.id}")
                self.written.add(("key", self.id))
            case "sql" | "bad" | "try":
                self.expect({"sql": ["ok"], "bad": ["error"], "try": ["ok", "error"]}[verb], "sql", *rest)
            case "call" | "bypass":
                self.expect(["ok", "error"], verb, *rest)
            case "lose":
                self.step("try", *rest, LOSE.get(rest[0], "KILL connection_id()"))
                self.adapter.opened = None
            case "relay":
                relay.faults.append(rest)
            case "id":
                self.chosen = rest[0]
                self.expect(["ok"], verb, *rest)
            case "outside":
                query(*rest)
            case "return" | "raise" | "cancel":
                self.end(verb, " ".join(rest))
            case "unchanged":
                self.compare(set())
            case _:
                self.expect(["ok"], verb, *rest)

    def observe(self, what):
        match what:
            case "branches":
                return str(len(relay.branches)) if relay.commits else "none"
            case "points":
                return str(relay.points)
            case "rollbacks":
                return str(relay.rollbacks)
            case "preflights":
                return str(self.preflights)
            case "notified":
                query("ledger", "NOTIFY trial")  # Notifications arrive in the order of their commits.
                return str(notifications.count(self.id))
            case "advised":
                return str(self.answer.count(NOTIFY_ADVICE))
            case "warnings":
                return str(LOG.read_bytes()[self.logged:].count(b"WARNING"))
        return "".join(self.answer.split()[1:2])

    def end(self, verb, wanted):
        self.ended_ms = time.time_ns() // 10**6
        answer = self.expect(wanted.split(" or "), verb)
        if self.rival:
            self.rival.join()
            query("shop", "ROLLBACK")
        if relay.hurried:
            return  # Kills.check() follows for all trials, after a single wait.
        self.await_branches()
        committed = answer in ("committed", "hook-error")
        if answer == "unknown" and relay.commits:
            committed = db.cancel(relay.commits[0][0])
        elif answer == "unknown":
            self.adapter.opened = None  # It has lost a connection.
        if answer != "mixed":
            self.compare(self.written if committed else set())
        if relay.commits:
            self.check_requests(answer, committed)
        if self.listens:
            self.expect(["commit" if committed else "rollback"], "heard")

    def check_requests(self, answer, committed):
        (id, age), *retries = relay.commits
        form = self.chosen + r"(~attempt-\d)?" if self.chosen else GENERATED_ID
        if not re.fullmatch(form, unquote(id)) or answer == "unknown" and id not in self.answer:
            self.faults.append(f"the id was {id}, and the answer was {self.answer}")
        elif self.is_dated and int(id[:12], 16) < self.ended_ms:
            self.faults.append("the id is older than the end of the block")
        if relay.is_id_generated == bool(self.chosen) and not relay.is_bypassed:
            self.faults.append(f"the request has told the gateway the wrong origin of the id {id}")
        is_first = age is None or relay.is_bypassed
        if not is_first or not all(again == id and (age or "").isdigit() for again, age in retries):
            self.faults.append(f"the ids and ages of the requests were {relay.commits}")
        for name in {name for name, _ in self.written if committed} - {"ledger", "key"}:
            if not query(name, f"SELECT id FROM trial WHERE BINARY id = '{unquote(id).encode().hex()}'"):
                self.faults.append(f"{name} has no evidence of the id")

    def await_branches(self):
        deadline = time.monotonic() + DEADLINE
        while (left := prepared() - self.earlier) and time.monotonic() < deadline:
            time.sleep(0.02)
        if left:
            self.faults.append(f"{left} stay prepared")

    def compare(self, wanted, locking=""):
        found = {(name, id) for name in self.databases
                 for id in query(name, f"SELECT id FROM trial WHERE id LIKE '{self.id}%' {locking}")}
        found |= {("key", self.id)} if db.get(f"dc1/trial/{self.id}") else set()
        if found != wanted:
            self.faults.append(f"found {sorted(found)} instead of {sorted(wanted)}")


class Kills:
    """Repeats a scenario in new processes, and kills each one a step later than the one before."""

    def __init__(self, language, command):
        self.language, self.command, self.environment = language, command, relay.tap_databases(DATABASES)
        self.adapter = None

    def restart(self):
        if self.adapter and self.language != "python":
            self.adapter.close()
            self.adapter = None
        adapter = self.adapter = self.adapter or Adapter(self.command, **self.environment)
        if self.language == "python":  # Its imports are slow.
            adapter.opened, adapter.killed = None, False
            adapter.pid = int(adapter.ask("spawn").split()[1])

    def arm(self, number):
        """A JVM starts slowly, so java/Crashes.java halts threads at the other steps and kills them together."""
        steps = itertools.count()

        def step(moment, request, *_):
            tests = moment == "request", re.search(b"PREPARE |^PUT$", request)
            if (all if self.language == "java" else any)(tests) and next(steps) == number:
                self.adapter.kill()
        relay.step = step

    def run(self, driver, traits, steps):
        """Returns the trials. Their branches time out while other drivers are tested."""
        trials, earlier = [], prepared()
        relay.hurried = True
        for number in itertools.count():
            self.arm(None)
            if not self.adapter or self.adapter.killed:
                self.restart()
            trials.append(trial := Trial(self.adapter, driver, traits))
            modes = [step for step in steps if step in MODES]
            trial.run([*modes, "write", "raise failed"])  # Logging in is not a step.
            self.arm(number)
            with suppress(Killed):
                trial.run(steps)
            trial.earlier, trial.commits = set(), relay.commits
            trial.was_prepared = bool(prepared() - earlier)
            if not self.adapter.killed:
                break
        self.arm(None)
        return trials

    @staticmethod
    def check(trials):
        """A commit request that overlaps the prepares can finish the branches before run() has looked for them."""
        for trial in trials:
            trial.await_branches()
            committed = bool(trial.commits and db.cancel(trial.commits[0][0]))
            trial.was_prepared |= committed
            trial.compare(trial.written if committed else set(), "FOR UPDATE")
            if trial.faults:
                return trial.faults
        *killed, last = trials
        if len(killed) <= len(last.databases) or not any(trial.was_prepared for trial in killed):
            return [f"{len(killed)} kills have missed the prepared branches"]
        return []


def report(driver, name, faults):
    print("FAIL" if faults else "PASS", f"{driver}: {name}", *faults[:2], sep="\t", flush=True)


def await_probes(wanted):
    """Waits until the participant of depot has inspected its tables' engines."""
    deadline = time.monotonic() + DEADLINE
    while "depot" in DATABASES and (b"SAVEPOINT" in forward("POST", "/v1/branches/depot")[1]) != wanted:
        assert time.monotonic() < deadline, "the participant has not noticed the table's engine"
        time.sleep(0.1)


def needless_probes(adapter, driver):
    """Commits while MySQL has only InnoDB tables, and returns the faults. The gateway decides that for all packages."""
    query("depot", "ALTER TABLE trial_myisam ENGINE=InnoDB")
    await_probes(False)
    count = "SHOW GLOBAL STATUS LIKE 'Com_savepoint'"
    before = query("depot", count)
    faults = Trial(adapter, driver, []).run(["write", "return committed"])
    faults += ["a savepoint was set"] * (query("depot", count) != before)
    query("depot", "ALTER TABLE trial_myisam ENGINE=MyISAM")
    return faults


def count_trips(adapter, driver, traits):
    places = [["ledger"]] if "only-postgresql" in traits else [["ledger"], ["shop"], ["ledger", "shop"]]
    places = [["depot"]] * ("depot" in DATABASES and len(places) > 1) + places
    cases = [([], servers) for servers in places] + [(["pair"], places[-1])] * ("pair" in traits)
    faults = (excess_trips(relay, lambda: Trial(adapter, driver, traits), *case) for case in cases)
    report(driver, "a distant block stays within its round trips", next(filter(None, faults), []))


def sample_of[T](cases: list[T], stride: int) -> list[T]:
    """Returns every stride-th case, and at least one if there is any."""
    stride = min(stride, len(cases) or 1)
    return cases[int(os.environ["SAMPLE"]) % stride::stride]


def main(language, *command):
    driver, name = next(iter(DRIVERS)), "a prepare in MySQL has no test without a non-transactional table"
    adapter, kills, deadly = Adapter(command), Kills(language, command), []
    if language == "python" and "depot" in DATABASES and os.environ.get("SCENARIO", "") in name:
        report(driver, name, needless_probes(adapter, driver))
    if not chosen and os.environ.get("SCENARIO", "") in "traffic":
        tapped = Adapter(command, **kills.environment)
        for result in Traffic(relay, lambda driver: Trial(tapped, driver, [])).check(LANGUAGE.BUDGETS):
            report(*result)
        tapped.close()
    if not chosen and os.environ.get("SCENARIO", "") in "failover":
        for result in Failover(relay, lambda: Trial(adapter, driver, ["only-postgresql"])).check():
            report(driver, *result)
        adapter.opened = None
    if not chosen and os.environ.get("SCENARIO", "") in "retries":
        traits = f"{DRIVERS[driver]} {LANGUAGE.PACKAGE}"
        for result in Retries(adapter, HOOKS.get(language, driver), traits, query, prepared).check():
            report(HOOKS.get(language, driver), *result)
        adapter.opened = None
    if not chosen and os.environ.get("SCENARIO", "") in "interrupts":
        for result in Interrupts(relay, partial(Adapter, command), DRIVERS).check():
            report(*result)
    if not chosen and os.environ.get("SCENARIO", "") in "reports":
        for result in Reports(partial(Adapter, command), driver).check():
            report(driver, *result)
    tapped = Adapter(command, **kills.environment)
    await_probes(True)
    for driver, own in DRIVERS.items():
        traits = f"{own} {LANGUAGE.PACKAGE}".split()
        if chosen or os.environ.get("SCENARIO", "") in "trips":
            count_trips(tapped, driver, traits)
        for name, variants in (each for each in scenarios() if os.environ.get("SCENARIO", "") in each[0]):
            if driver != "clients":  # They send the same messages as pools.
                deadly += [(driver, name, traits, steps) for steps in variants
                           if "kill" in steps and Trial(adapter, driver, traits).applies(steps)]
            trials = [(Trial(tapped if TAPPED_STEPS & set(steps) else adapter, driver, traits), steps)
                      for steps in variants if "kill" not in steps]
            if results := [(steps, trial.run(steps)) for trial, steps in trials if trial.applies(steps)]:
                report(driver, name, [f"{faults} in {steps}" for steps, faults in results if faults])
    # Each run kills a sample of the drivers at every step. STRIDE=1 selects all plain ones, and samples the frameworks.
    stride = 1 if os.environ.get("SCENARIO") else int(os.environ.get("STRIDE", 4))
    sampled = sample_of(deadly, stride)
    if stride == 1 and not os.environ.get("SCENARIO"):
        sampled = [each for each in deadly if "framework" not in each[2]]
        sampled += sample_of([each for each in deadly if "framework" in each[2]], 4)
    for driver, name, trials in [(driver, name, kills.run(driver, *rest)) for driver, name, *rest in sampled]:
        report(driver, name, Kills.check(trials))
    return adapter.close() or tapped.close() or kills.adapter and kills.adapter.close()


sys.exit(main(*sys.argv[1:]))
