"""Random programs for Django's atomic blocks. A failure names its seed, and SAMPLE=SEED repeats it first."""

import itertools
import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, nullcontext, suppress
from functools import partial
from typing import Iterator
from unittest import mock

import assent.django
import psycopg
import pymysql
from bank import DATABASES, WORK, Case, execute, insert, observer, prepared, rows, seeds
from django.db import Error, connections, transaction
from django_observers import Cache, Item, logged_calls, sql

VIOLATE = "INSERT INTO trial_deferred VALUES (1), (1)"
THREADS, INCREMENTS = 3, 4


class Failure(Exception):
    pass


class HookFailure(Exception):
    pass


class Program:
    """Makes its choices while it runs, so two runs that behave alike run the same steps."""

    def __init__(self, seed, prefix, aliases):
        self.dice, self.prefix, self.aliases = random.Random(seed), prefix, aliases
        self.numbers, self.log = itertools.count(), []
        self.open = []  # The aliases of the open blocks.

    def run(self):
        """Returns the exception, or None."""
        try:
            self.block(3, catches=False)
        except Exception as error:
            return error
        return None

    def block(self, depth, catches=True):
        alias = self.dice.choice(self.aliases)
        block = transaction.atomic(alias, savepoint=self.dice.random() < 0.85)
        self.log.append(f"block {len(self.open)} of {alias.removeprefix('plain-')}, savepoint={block.savepoint}")
        self.open.append(alias)
        try:
            self.run_in(block, depth)
        except (Failure, Error) as error:
            self.log.append(f"caught {type(error).__name__}")
            if not catches or self.dice.random() < 0.2:
                raise
        finally:
            self.open.pop()

    def run_in(self, block, depth):
        if self.dice.random() < 0.3:
            block(self.body)(depth)
        else:
            with block:
                self.body(depth)

    def body(self, depth):
        for _ in range(self.dice.randint(1, 4)):
            step, = self.dice.choices(list(self.STEPS), self.STEPS.values())
            if step in ("block", "savepoint"):
                getattr(self, step)(depth - 1) if depth else None
            else:
                self.log.append(step)
                getattr(self, step)(self.dice.choice(self.open))

    def write(self, alias):
        name = str(next(self.numbers))
        id, wrapper = self.prefix + name, connections[alias]
        self.dice.choice([lambda: Item.objects.using(alias).create(id=id),
                          lambda: Item.objects.using(alias).get_or_create(id=id),
                          lambda: sql(alias, insert(id)),
                          lambda: execute(wrapper.connection, insert(id))])()
        return name

    def read(self, alias):
        self.log.append(Item.objects.using(alias).filter(id__startswith=self.prefix).count())

    def fail(self, _):
        raise Failure

    def bad_statement(self, alias):
        sql(alias, "SELECT * FROM missing")

    def swallowed_error(self, alias):
        with suppress(Error):
            Item.objects.using(alias).create(id="too long" * 20)

    def mark(self, alias):
        transaction.set_rollback(True, alias)

    def late_violation(self, alias):
        if alias.endswith("ledger"):
            sql(alias, VIOLATE)


class InOneDatabase(Program):
    STEPS = {"block": 25, "savepoint": 6, "write": 30, "read": 6, "hook": 15, "fail": 4, "bad_statement": 2,
             "swallowed_error": 2, "mark": 2, "late_violation": 2, "driver_block": 3}

    def body(self, depth):
        if depth == 3:
            transaction.on_commit(partial(self.log.append, "committed"), self.aliases[0])
        super().body(depth)

    def savepoint(self, depth):
        alias = self.aliases[0]
        name = transaction.savepoint(alias)
        self.body(depth)
        self.dice.choice([transaction.savepoint_commit, transaction.savepoint_rollback])(name, alias)

    def hook(self, alias):
        number, kind = next(self.numbers), self.dice.choice(["log", "log", "write", "block", "fail"])

        def hook():
            self.log.append((number, connections[alias].in_atomic_block, transaction.get_autocommit(alias)))
            if kind == "fail":
                raise HookFailure
            with transaction.atomic(alias) if kind == "block" else nullcontext():
                transaction.on_commit(partial(self.log.append, f"after {number}"), alias)
                self.write(alias) if kind != "log" else None

        transaction.on_commit(hook, alias, robust=self.dice.random() < 0.3)

    def driver_block(self, alias):
        if hasattr(driver := connections[alias].connection, "transaction"):
            self.write(alias)
            with driver.transaction(force_rollback=self.dice.random() < 0.5):
                self.write(alias)


class InSeveralDatabases(Program):
    STEPS = {"block": 35, "savepoint": 4, "write": 35, "read": 6, "fail": 4, "bad_statement": 2, "swallowed_error": 1,
             "mark": 1, "late_violation": 1, "failing_check": 1, "key": 2, "driver_block": 3, "driver_end": 1}

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.cache, self.hooked = None, []
        self.is_unmarked = True  # Whether Django has never marked a block for a rollback without an exception.
        self.covered = [set()]  # For each depth, the aliases of the open block and of those that have ended in it.
        self.kept = {}  # The rows that no exception has undone, and the depth of the block that each one belongs to.

    def run_in(self, block, depth):
        before = set(self.kept)
        self.covered.append({self.open[-1]})
        try:
            super().run_in(block, depth)
            self.covered[-2] |= self.covered[-1]
        except Exception:
            self.kept = {name: own for name, own in self.kept.items() if name in before or own < len(self.open)}
            raise
        finally:
            self.covered.pop()

    def body(self, depth):
        try:
            super().body(depth)
        finally:
            self.is_unmarked &= not any(connections[alias].needs_rollback for alias in self.aliases)

    def write(self, alias):
        name = super().write(alias)
        self.kept[name] = max(depth for depth, aliases in enumerate(self.covered) if alias in aliases)
        transaction.on_commit(partial(self.note_commit, name), alias)
        if self.cache:
            self.cache.put(alias, name)

    def note_commit(self, name):
        assert not any(connections[alias].in_atomic_block for alias in self.aliases)
        self.hooked.append(name)

    def savepoint(self, _):
        alias = self.dice.choice(self.open)
        name = transaction.savepoint(alias)
        super().write(alias)
        transaction.savepoint_rollback(name, alias)

    def key(self, _):
        assent.django.current().put(f"dc1/item/{self.prefix}", "")

    def failing_check(self, _):
        assent.django.current().check("dc1/absent", exists=True)

    def driver_block(self, alias):
        with getattr(connections[alias].connection, "transaction", nullcontext)():
            self.write(alias)

    def driver_end(self, alias):
        with suppress(Exception):
            getattr(connections[alias].connection, self.dice.choice(["commit", "rollback"]))()


@contextmanager
def slow_commits(name: str) -> Iterator[None]:
    """Each commit in this database takes 20 ms longer, so a lock that is released too early loses a write."""
    if name == "ledger":
        root = psycopg.connect(host=f"{WORK}/ledger", user="root", dbname="bank", autocommit=True)
        statements = ["ALTER SYSTEM SET commit_siblings = {}", "ALTER SYSTEM SET commit_delay = {}",
                      "SELECT pg_reload_conf()"]
        values = [0, 20000, None]
    else:
        root = pymysql.connect(unix_socket=f"{WORK}/{name}/socket", user="root")
        statements = ["SET GLOBAL binlog_commit_wait_count = {}", "SET GLOBAL binlog_commit_wait_usec = {}"]
        values = [100, 20000]
    with closing(root):
        try:
            for statement, value in zip(statements, values, strict=True):
                execute(root, statement.format(value))
            yield
        finally:
            for statement in statements:
                execute(root, statement.format("DEFAULT"))


def increment(outer: str, inner: str, account: str, writes_outer: bool) -> None:
    """The first statement is in the inner alias, but it takes no lock."""
    where = f"WHERE name = '{account}'"
    with closing(connections[outer]), closing(connections[inner]):
        for _ in range(INCREMENTS):
            with transaction.atomic(outer), transaction.atomic(inner):
                execute(connections[inner], "SELECT 1")
                execute(connections[outer], f"UPDATE account SET balance = balance + 1 {where}" if writes_outer
                        else f"SELECT balance FROM account {where} FOR UPDATE")
                (balance,), = execute(connections[inner], f"SELECT balance FROM account {where}")
                execute(connections[inner], f"UPDATE account SET balance = {balance + 1} {where}")


@mock.patch("django.db.backends.base.base.logger", mock.Mock())
@mock.patch("psycopg.transaction.logger", mock.Mock())
class Differential(Case):
    maxDiff = None

    def observe(self, seed, alias):
        program = InOneDatabase(seed, self.fresh(), [alias])
        connections[alias].ensure_connection()
        with logged_calls(alias, program.log) if seed % 2 else nullcontext():
            error = program.run()
        return type(error), rows(self.id_), program.log

    def test_in_one_database_a_program_behaves_as_it_does_without_assent(self):
        for seed in seeds(60):
            name = DATABASES[seed // 2 % len(DATABASES)]
            self.assertEqual(self.observe(seed, name), self.observe(seed, f"plain-{name}"), f"seed {seed}")

    def count_concurrently(self, prefix: str, outer: str, inner: str, writes_outer: bool) -> int:
        account = self.fresh()
        for name in outer, inner:
            execute(observer(name), f"INSERT INTO account VALUES ('{account}', 0)")
            self.addCleanup(execute, observer(name), f"DELETE FROM account WHERE name = '{account}'")
        with ThreadPoolExecutor(THREADS) as pool:
            list(pool.map(lambda _: increment(prefix + outer, prefix + inner, account, writes_outer), range(THREADS)))
        return execute(observer(inner), f"SELECT balance FROM account WHERE name = '{account}'")[0][0]

    def test_a_lock_in_the_outer_database_protects_the_inner_one_as_it_does_without_assent(self) -> None:
        for outer, inner in ("ledger", "shop"), ("shop", "ledger"):
            for writes_outer in True, False:
                with self.subTest(outer=outer, writes_outer=writes_outer), slow_commits(inner):
                    counts = [self.count_concurrently(prefix, outer, inner, writes_outer) for prefix in ("plain-", "")]
                    self.assertEqual(counts, [THREADS * INCREMENTS] * 2)

    def test_in_several_databases_the_answer_the_hooks_and_a_cache_match_the_tables(self):
        for seed in seeds(60):
            program = InSeveralDatabases(seed, self.fresh(), DATABASES)
            with ExitStack() as hooks:
                program.cache = hooks.enter_context(Cache()) if seed % 2 else None
                error = program.run()
            stored, log, why = rows(self.id_), program.log, f"seed {seed}: {error!r} after {program.log}"
            self.assertFalse(any(connections[alias].in_atomic_block for alias in DATABASES), why)
            self.assertNotIsInstance(error, (AssertionError, AttributeError, LookupError, assent.Unknown), why)
            if isinstance(error, assent.Mixed):
                self.assertIn("driver_end", log, why)
                continue
            self.assertEqual(sorted(program.hooked), stored, why)
            self.assertLessEqual(set(stored), set() if error else set(program.kept), why)
            if not error and program.is_unmarked:
                self.assertEqual(stored, sorted(program.kept), why)
            # A failure of Django's own COMMIT or RELEASE misleads such a cache without Assent too.
            if program.cache and not (error and "late_violation" in log or "caught InternalError" in log):
                self.assertEqual(sorted(program.cache.published), stored, why)
        self.assertEqual(prepared(), [])
