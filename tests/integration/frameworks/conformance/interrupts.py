"""Deadlocks and time limits in each set-up, while other sessions of the same account keep working."""

import itertools
import os
import random
import re
import socket
import subprocess
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

import psycopg
import pymysql

WORK, DEADLINE, DATABASES = os.environ["WORK"], int(os.environ["DEADLINE"]), os.environ["SERVERS"].split()
SOCKETS = {name: "ledger/.s.PGSQL.5432" if name == "ledger" else f"{name}/socket" for name in DATABASES}
SETUPS = ["directly", "through PgBouncer", "through HAProxy", "with TLS", "with a default role"]
LIMIT_SECONDS = 1  # That of the adapters' mode "limited".
AS_SERVER = {"user": "nobody", "group": "nogroup"} if os.getuid() == 0 else {}
USUAL_ERROR = re.compile("deadlock", re.I)


def connect(work, name):
    if name == "ledger":
        return psycopg.connect(os.environ["LEDGER"].replace(WORK, work), autocommit=True, prepare_threshold=None)
    return pymysql.connect(unix_socket=f"{work}/{name}/socket", user="app", password="sesame", database="bank",
                           autocommit=True)


def execute(connection, *statements):
    with connection.cursor() as cursor:
        for statement in statements:
            cursor.execute(statement)
        return cursor.fetchone()[0] if cursor.description else None


def insert(row):
    return f"INSERT INTO trial VALUES ('{row}')"


def accepts(work, name):
    """A socket's file exists before its process listens."""
    with suppress(psycopg.OperationalError, pymysql.OperationalError), closing(connect(work, name)):
        return True
    return False


@contextmanager
def intermediary(setup):
    """Yields a directory with the servers' sockets as the application sees them, and further environment."""
    if setup in ("directly", "with a default role"):
        yield WORK, {}
        return
    own = Path(WORK, f"via-{SETUPS.index(setup)}-{uuid.uuid4().hex[:4]}")
    for name in DATABASES:
        (own / name).mkdir(parents=True)
        (own / name).chmod(0o777)
    if setup == "through HAProxy":
        command, environment = ["haproxy", "-db", "-f"], {}
        text = f"defaults\n timeout connect {DEADLINE}s\n timeout client 1h\n timeout server 1h\n" + "".join(
            f"listen {name}\n bind unix@{own}/{path}\n server only unix@{WORK}/{path}\n"
            for name, path in SOCKETS.items())
    else:
        for name in DATABASES[1:]:
            (own / SOCKETS[name]).symlink_to(Path(WORK, SOCKETS[name]))
        command, (text, environment) = ["pgbouncer"], pgbouncer(own, setup == "with TLS")
    (own / "config").write_text(text)
    with open(own / "log", "w") as log, subprocess.Popen([*command, own / "config"], stdin=subprocess.DEVNULL,
                                                         stdout=log, stderr=log, **AS_SERVER) as process:
        try:
            end = time.monotonic() + DEADLINE
            while not all(accepts(str(own), name) for name in DATABASES):
                assert process.poll() is None and time.monotonic() < end, (own / "log").read_text()
                time.sleep(0.02)
            yield str(own), environment
        finally:
            process.kill()


def pgbouncer(own, has_tls):
    """With TLS, it pools sessions, and the adapters reach it through TCP, where it accepts nothing else."""
    (own / "users").write_text('"app" "sesame"\n')
    text = (f"[databases]\nbank = host={WORK}/ledger\n[pgbouncer]\nunix_socket_dir = {own}/ledger\nauth_type = plain\n"
            f"auth_file = {own}/users\nignore_startup_parameters = options, extra_float_digits\n")
    if not has_tls:
        return text + "listen_port = 5432\npool_mode = transaction\n", {}
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", "/CN=localhost", "-keyout", own / "ledger/key", "-out", own / "ledger/certificate"],
                   check=True, capture_output=True, **AS_SERVER)
    (own / SOCKETS["ledger"]).symlink_to(f".s.PGSQL.{port}")
    text += (f"listen_addr = 127.0.0.1\nlisten_port = {port}\nclient_tls_sslmode = require\n"
             f"client_tls_key_file = {own}/ledger/key\nclient_tls_cert_file = {own}/ledger/certificate\n")
    return text, {"TLS_PORT": str(port)}


def with_tls(environment):
    """MySQL has made a certificate for itself."""
    port = environment["TLS_PORT"]
    for options in Path(environment["WORK"]).glob("depot.options"):
        options.write_text(options.read_text() + "ssl-cipher=HIGH\n")
    urls = re.sub(r"(ledger=\S+:)\d+(\S+)disable", rf"\g<1>{port}\g<2>require", environment["DATABASES"])
    return {**environment, "DATABASES": urls.replace("sslMode=DISABLED", "sslMode=REQUIRED"),
            "LEDGER": f"postgresql://app@127.0.0.1:{port}/bank", "PGSSLMODE": "require"}


class Bystanders:
    """In each database, one session has a long transaction, and another logs in for one short one after another."""

    def __init__(self, work):
        self.work, self.faults, self.end = work, [], threading.Event()
        self.threads = [threading.Thread(target=self.run, args=(name, stays), daemon=True)
                        for name in DATABASES for stays in (True, False)]
        for thread in self.threads:
            thread.start()

    def run(self, name, stays):
        sleep = "SELECT 0 FROM pg_sleep(0.5)" if name == "ledger" else "SELECT SLEEP(0.5)"
        try:
            while not self.end.is_set():
                with closing(connect(self.work, name)) as connection:
                    execute(connection, "BEGIN", insert(f"bystander-{uuid.uuid4().hex}"))
                    while execute(connection, sleep) == 0:
                        if not stays or self.end.is_set():
                            break
                    else:
                        raise InterruptedError(sleep)
                    execute(connection, "ROLLBACK")
        except (psycopg.Error, pymysql.Error, InterruptedError) as error:
            self.faults.append(f"a bystander in {name} has failed: {error!r}")

    def stop(self):
        self.end.set()
        for thread in self.threads:
            thread.join()
        return self.faults


class Interrupts:
    def __init__(self, relay, new_adapter, drivers):
        self.relay, self.new_adapter, self.drivers = relay, new_adapter, drivers
        self.dice, self.is_full = random.Random(os.environ["SAMPLE"]), os.environ.get("STRIDE") == "1"
        self.pool, self.adapters, self.options = ThreadPoolExecutor(), [], ""

    def choose(self, variants):
        return variants if self.is_full else [self.dice.choice(variants)]

    def open(self, adapter, driver, *modes):
        for fields in ["open", driver, self.options], *([mode] for mode in modes):
            assert (answer := adapter.ask(*fields)).startswith("ok"), f"{driver}: {answer}"

    @staticmethod
    def is_absent(names, row):
        """Waits for the row's locks, and returns whether no database has it."""
        try:
            for name in names:
                with closing(connect(WORK, name)) as connection:
                    execute(connection, "BEGIN", insert(row), "ROLLBACK")
        except (psycopg.IntegrityError, pymysql.IntegrityError):
            return False
        return True

    def overdue(self, driver, names, waits_in):
        """Returns the faults, and the seconds from the limit until the rows were free, before the block returns."""
        adapter, row, held = self.adapters[0], uuid.uuid4().hex, uuid.uuid4().hex
        faults = []
        self.open(adapter, driver, "limited")
        with ExitStack() as stack:
            if waits_in:
                execute(stack.enter_context(closing(connect(WORK, waits_in))), "BEGIN", insert(held))
            began = time.monotonic()
            if not adapter.ask("begin").startswith("ok"):
                return self.overdue(driver, names, waits_in)  # The machine has stalled.
            for name in names:
                adapter.ask("sql", name, insert(row))
            freed = self.pool.submit(lambda: (self.is_absent(names, row), time.monotonic() - began - LIMIT_SECONDS))
            while waits_in and not faults and not wait([freed], 0.02).done:  # The block is stubborn.
                if (answer := adapter.ask("sql", waits_in, insert(held))).startswith("ok"):
                    faults.append(f"the statement has not waited: {answer}")
            is_absent, seconds = freed.result()
            if not (answer := adapter.ask("return")).startswith("failed") or not is_absent:
                faults.append(f"the block with a wait in {waits_in} has answered {answer}")
        if seconds > 45:  # After 50 seconds, InnoDB ends a wait itself.
            faults.append(f"the rows were locked for {seconds:.0f} s after the limit, with a wait in {waits_in}")
        return faults, seconds

    def deadlock(self, driver, order):
        """Both blocks swallow their errors. Returns the faults, and the seconds for which the cycle has lasted."""
        row, faults = uuid.uuid4().hex, []
        for adapter, name in zip(self.adapters, order, strict=True):
            self.open(adapter, driver)
            answers = adapter.ask("begin"), adapter.ask("sql", name, insert(row))
            faults += [each for each in answers if not each.startswith("ok")]
        assert not faults, faults  # Only one block would wait.
        began = time.monotonic()
        waits = list(self.pool.map(lambda own, name: own.ask("sql", name, insert(row)), self.adapters, order[::-1]))
        seconds = time.monotonic() - began
        answers = [adapter.ask("return") for adapter in self.adapters]
        ends = sorted((waited.split()[0], answer.split()[0]) for waited, answer in zip(waits, answers, strict=True))
        if ends != [("error", "failed"), ("ok", "committed")] or not USUAL_ERROR.search(max(answers)):
            faults.append(f"in {order}, the statements have answered {waits}, and the blocks {answers}")
        elif any(self.is_absent([name], row) for name in order):
            faults.append("the survivor's rows are missing")
        return faults, seconds

    def check_driver(self, driver, setup):
        names = ["ledger"] if "only-postgresql" in self.drivers[driver] else DATABASES
        orders = [order for other in names[1:] for order in itertools.permutations(["ledger", other])]
        for name, trial, variants in [
                ("a time limit frees the rows of a block that waits or sleeps",
                 lambda each: self.overdue(driver, names, each), [*names, None]),
                ("a deadlock has one victim, with the usual error", lambda each: self.deadlock(driver, each), orders)]:
            if variants:
                faults, seconds = zip(*map(trial, self.choose(variants)), strict=True)
                yield driver, f"{setup}, {name} ({max(seconds):.1f} s)", list(itertools.chain(*faults))

    def check(self):
        """The gate tries the first driver in every set-up, and each other driver in one."""
        first, *others = [driver for driver, traits in self.drivers.items() if "only-traits" not in traits]
        setups = {first: SETUPS} | {driver: self.choose(
            [each for each in SETUPS if each != "through PgBouncer" or "no-pooler" not in self.drivers[driver]])
            for driver in others}
        for setup in (each for each in SETUPS if os.environ.get("SETUP", "") in each):
            self.options = "-c role=trial_role" if setup == "with a default role" else "-c lock_timeout=0"
            self.relay.disguises_pooler = setup == "through PgBouncer"  # With TLS, its numbers stay random.
            with intermediary(setup) as (work, environment):
                environment |= self.relay.tap_databases(DATABASES, work)
                if setup == "with TLS":
                    environment = with_tls(environment)
                environment["DATABASES"] = environment["DATABASES"].replace("sslmode=", "prepareThreshold=0&sslmode=")
                self.adapters = [self.new_adapter(**environment) for _ in range(2)]
                bystanders = Bystanders(work)
                for driver in (each for each in setups if setup in setups[each]):
                    yield from self.check_driver(driver, setup)
                yield first, f"{setup}, no other session is interrupted", bystanders.stop()
                for adapter in self.adapters:
                    adapter.close()
            if self.relay.disguises_pooler:
                assert self.relay.pooler_numbers, "the relay has not seen PgBouncer's numbers"
                self.relay.disguises_pooler = False
