"""Runs the scenarios through an adapter, and prints PASS or FAIL for each. Usage: run.py LANGUAGE COMMAND..."""

import itertools
import os
import random
import re
import select
import subprocess
import sys
import time
import uuid
from pathlib import Path

import assent
import psycopg
import pymysql

WORK, DEADLINE = os.environ["WORK"], int(os.environ["DEADLINE"])
DATABASES = os.environ["SERVERS"].split()

# What a driver lets its package prevent at every isolation level:
#   commit      a method that commits
#   methods     also one that rolls back
#   strings     COMMIT in SQL
#   statements  all transaction control in SQL
# The other traits name optional steps.
STRICT = "commit methods strings statements"
DRIVERS = {
    "python": {
        "psycopg+pymysql": f"{STRICT} bypass fork",
        "psycopg2+MySQLdb": "commit strings statements bypass fork",
        "dbutils": STRICT,
        "sqlalchemy": f"{STRICT} bypass hook",
        "django": f"{STRICT} bypass fork",
        "psycopg-async": f"{STRICT} cancel only-postgresql",
        "asyncpg": "cancel only-postgresql",
    },
    "nodejs": {"pools": f"{STRICT} cancel", "clients": f"{STRICT} bypass cancel", "knex": f"{STRICT} cancel"},
    "go": {"stdlib": "cancel", "pq": "cancel", "pgxpool": "commit methods strings bypass cancel"},
    "java": {"jta": f"{STRICT} bypass hook"},
}
LOSE = {"ledger": "SELECT pg_terminate_backend(pg_backend_pid())"}
CHOICE = re.compile(r"\{([^{}]*\|[^{}]*)\}")

db = assent.Client(os.environ["GATEWAY"], timeout=DEADLINE)
observers = {name: psycopg.connect(os.environ["LEDGER"], autocommit=True) if name == "ledger" else
             pymysql.connect(unix_socket=f"{WORK}/{name}/socket", user="app", password="sesame", database="bank",
                             autocommit=True) for name in DATABASES}


def query(name, statement):
    with observers[name].cursor() as cursor:
        cursor.execute(statement)
        return [row[-1] for row in cursor.fetchall()] if cursor.description else None


def prepared():
    return {branch for name in DATABASES
            for branch in query(name, "SELECT gid FROM pg_prepared_xacts" if name == "ledger" else "XA RECOVER")}


def scenarios():
    """Yields each scenario's name, and the steps of each of its variants."""
    for paragraph in Path(__file__).with_name("scenarios.txt").read_text().split("\n\n")[1:]:
        name, body = paragraph.split("\n", 1)
        variants = []
        for choices in itertools.product(*(each.split("|") for each in CHOICE.findall(body))):
            text = CHOICE.sub("{}", body.replace("{0}", "".join(choices[:1]))).format(*choices)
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
    return ["needs statements", *(f"sql ledger {each}" for each in queries), f"bad ledger {last}; COMMIT",
            "return failed"]


class Adapter:
    def __init__(self, command):
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.opened = None

    def ask(self, *fields):
        print(*fields, sep="\t", file=self.process.stdin, flush=True)
        if not select.select([self.process.stdout], [], [], DEADLINE)[0]:
            self.process.kill()
        return self.process.stdout.readline().strip() or sys.exit(f"the adapter did not answer {fields}")


class Trial:
    """One variant of a scenario, with one driver."""

    def __init__(self, adapter, driver, traits):
        self.adapter, self.driver, self.traits = adapter, driver, traits
        self.databases = ["ledger"] if "only-postgresql" in traits else DATABASES
        self.id = uuid.uuid4().hex
        self.written, self.faults = set(), []

    def applies(self, steps):
        """A connection of asyncpg has none of the methods that the scenarios call."""
        words = [[*step.split(), ""][:2] for step in steps]
        return all((verb != "needs" or word in self.traits) and (verb != "call" or self.driver != "asyncpg")
                   and (word not in ("shop", "depot") or word in self.databases) for verb, word in words)

    def expect(self, wanted, *fields):
        answer = self.adapter.ask(*fields)
        if answer.split()[0] not in wanted:
            self.faults.append(f"{' '.join(fields)}: {answer}")
        return answer.split()[0]

    def run(self, steps):
        level = next((step[5:] for step in steps if step.startswith("open ")), "default")
        level = level.replace("default", "read committed").replace(" ", "\\ ")
        if self.adapter.opened != (self.driver, level):
            self.expect(["ok"], "open", self.driver, f"-c default_transaction_isolation={level}")
            self.adapter.opened = self.driver, level
        self.earlier = prepared()
        if self.expect(["ok"], "begin") == "ok":
            for step in steps:
                self.step(*step.replace("ID", self.id).split(" ", 2))
        if self.faults:
            self.adapter.opened = None
        return self.faults

    def step(self, verb, *rest):
        match verb:
            case "needs" | "open":
                pass
            case "write":
                for name in self.databases:
                    self.expect(["ok"], "sql", name, f"INSERT INTO trial VALUES ('{self.id}')")
                    self.written.add((name, self.id))
                self.step("put")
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
            case "outside":
                query(*rest)
            case "return" | "raise" | "cancel":
                self.end(verb, " ".join(rest))
            case "unchanged":
                self.compare(set())
            case _:
                self.expect(["ok"], verb, *rest)

    def end(self, verb, wanted):
        usual, _, trait = wanted.partition(", or mixed without ")
        answer = self.expect(usual.split(" or ") + ["mixed"] * (trait not in ["", *self.traits]), verb)
        deadline = time.monotonic() + DEADLINE
        while (left := prepared() - self.earlier) and time.monotonic() < deadline:
            time.sleep(0.02)
        if left:
            self.faults.append(f"{left} stay prepared")
        if answer != "mixed":
            self.compare(self.written if answer == "committed" else set())

    def compare(self, wanted):
        found = {(name, id) for name in self.databases
                 for id in query(name, f"SELECT id FROM trial WHERE id LIKE '{self.id}%'")}
        found |= {("key", self.id)} if db.get(f"dc1/trial/{self.id}") else set()
        if found != wanted:
            self.faults.append(f"found {sorted(found)} instead of {sorted(wanted)}")


def main(language, *command):
    adapter = Adapter(command)
    for driver, traits in DRIVERS[language].items():
        for name, variants in (each for each in scenarios() if os.environ.get("SCENARIO", "") in each[0]):
            trials = [(Trial(adapter, driver, traits.split()), steps) for steps in variants]
            results = [(steps, trial.run(steps)) for trial, steps in trials if trial.applies(steps)]
            faults = [f"{faults} in {steps}" for steps, faults in results if faults]
            if results:
                print("FAIL" if faults else "PASS", f"{driver}: {name}", *faults[:2], sep="\t", flush=True)
    adapter.process.stdin.close()
    return adapter.process.wait(DEADLINE)


sys.exit(main(*sys.argv[1:]))
