"""Client.retry() with each driver and framework. The conformance suite has its rules."""

import asyncio
import time
from contextlib import closing, nullcontext, suppress
from unittest import mock

import assent
import assent.django
import assent.sqlalchemy
import django.db
import psycopg
import sqlalchemy
from assent.transport.http import Transport
from bank import DEADLINE, DRIVERS, GATEWAY, Case, connect, engine, execute, insert, prepared, rows
from django.db import connections, transaction
from harness import eventually, fresh
from sqlalchemy.orm import registry, sessionmaker
from test_async_atomic import open_asyncpg

NAMES = "ledger", "shop"
RAISE = "DO $$ BEGIN RAISE SQLSTATE '%s'; END $$"
SIGNAL = "SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = %d"
CONFLICTS = [*(("ledger", RAISE % state) for state in ("40001", "40P01", "55P03")),
             *(("shop", SIGNAL % number) for number in (1205, 1213))]
LOSSES = [("ledger", "SELECT pg_terminate_backend(pg_backend_pid())"), ("shop", "KILL CONNECTION_ID()")]


def failure(kind, reason, **more):
    return kind({"reason": reason, "message": "injected", "repeatable": kind is not assent.Unknown, **more})


def fail(error):
    raise error


class Retry(Case):
    def setUp(self):
        self.db = self.enterContext(assent.Client(GATEWAY, timeout=DEADLINE))
        self.connect()

    def tearDown(self):
        eventually(lambda: not prepared())

    def connect(self, drivers=DRIVERS[0]):
        self.c = {name: self.enterContext(closing(connect(name, drivers))) for name in NAMES}
        return self.c

    def retry(self, *faults, block=None, run=None, **options):
        """Each attempt writes its number and then meets the next fault. Returns the number of the last one."""
        self.prefix, self.runs = fresh(), 0

        def work(t):
            self.runs += 1
            execute_in = run or (lambda _, name, statement: execute(self.c[name], statement))
            for name in NAMES:
                execute_in(t, name, insert(f"{self.prefix}{self.runs}"))
            for fault in faults[self.runs - 1:self.runs]:
                fault(t) if callable(fault) else execute_in(t, *fault)
            return self.runs

        return self.db.retry(block or (lambda: self.db.atomic(self.c, **options)), work)

    def commits(self, attempt, *faults, **options):
        self.assertEqual(self.retry(*faults, **options), attempt)
        self.assertEqual(rows(self.prefix), [str(attempt)] * 2)

    def runs_once(self, error, *faults, **options):
        with self.assertRaises(error) as caught:
            self.retry(*faults, **options)
        self.assertEqual(self.runs, 1)
        return caught.exception

    def test_retry_repeats_conflicts_and_lost_connections_with_every_driver(self):
        for drivers in DRIVERS:
            self.connect(drivers)
            self.commits(6, *CONFLICTS)
            self.commits(3, *LOSSES, block=lambda drivers=drivers: self.db.atomic(self.connect(drivers)))

    def test_retry_gives_up_if_the_block_has_no_new_connection(self):
        self.runs_once(psycopg.errors.AdminShutdown, LOSSES[0])

    def test_retry_repeats_django_blocks_but_not_after_a_hook_or_inside_another(self):
        def run(_, name, statement):
            with transaction.atomic(using=name):
                execute(connections[name], statement)

        own = {"block": lambda: transaction.atomic(using="ledger"), "run": run}
        named = {"block": lambda: assent.django.atomic(self.db, ledger="ledger", shop="shop"), "run": run}
        for options in own, named:
            self.commits(3, CONFLICTS[0], CONFLICTS[4], **options)
            self.commits(2, LOSSES[0], **options)
            self.runs_once(assent.Aborted, lambda _: transaction.on_commit(
                lambda: fail(failure(assent.Aborted, "CONFLICT")), using="ledger"), **options)
        self.runs_once(assent.Aborted, lambda _: transaction.on_commit(
            lambda: fail(failure(assent.Aborted, "CONFLICT")), using="plain-ledger"),
            block=lambda: transaction.atomic(using="plain-ledger"), run=lambda *_: None)
        with transaction.atomic(using="ledger"):
            self.runs_once(django.db.OperationalError, CONFLICTS[0], **own)

    def test_retry_repeats_sqlalchemy_sessions_but_not_after_a_hook(self):
        engines = {name: engine(name) for name in NAMES}
        assent.sqlalchemy.enlist(self.db, engines)
        options = {"block": sessionmaker(twophase=True).begin, "run": lambda session, name, text: session.execute(
            sqlalchemy.text(text), bind_arguments={"bind": engines[name]})}
        self.commits(5, CONFLICTS[0], CONFLICTS[4], *LOSSES, **options)
        self.runs_once(assent.Unknown, lambda session: sqlalchemy.event.listen(session, "after_commit", lambda _: fail(
            failure(assent.Unknown, "CONNECTION", id="other"))), **options)
        for each in engines.values():
            each.dispose()

    def test_retry_looks_up_the_id_of_a_session_whose_flush_fails(self):
        class Item:
            pass

        ledger, id = engine("ledger"), fresh()
        self.addCleanup(ledger.dispose)
        assent.sqlalchemy.enlist(self.db, ledger=ledger)
        registry().map_imperatively(Item, sqlalchemy.Table("item", sqlalchemy.MetaData(), autoload_with=ledger))

        def work(session, flushes=False):
            assent.sqlalchemy.transaction(self.db, session).id = id
            session.add(item := Item())
            item.id = id
            if flushes:
                session.flush()

        begin = sessionmaker(ledger, twophase=True).begin
        self.db.retry(begin, work)
        for again in work, lambda session: work(session, True):
            self.assertRaisesRegex(assent.Refused, "ID_REUSED", self.db.retry, begin, again)

    def test_retry_does_not_repeat_a_session_that_has_committed_without_assent(self):
        assent.sqlalchemy.enlist(self.db, shop=(enlisted := engine("shop")))
        plain = engine("ledger")
        self.runs_once(assent.Aborted, lambda session: sqlalchemy.event.listen(session, "after_commit", lambda _: fail(
            failure(assent.Aborted, "CONFLICT"))), block=sessionmaker(plain, twophase=True).begin,
            run=lambda session, name, text: name == "ledger" and session.execute(sqlalchemy.text(text)))
        for each in enlisted, plain:
            each.dispose()

    def test_retry_repeats_an_async_block(self):
        async def main():
            ledger, prefix, states = await open_asyncpg("ledger"), fresh(), ["40001"]

            async def work(_):
                await ledger.execute(insert(f"{prefix}{len(states)}"))
                return await ledger.execute(RAISE % states.pop() if states else "SELECT")

            async with assent.AsyncClient(GATEWAY, timeout=DEADLINE) as own:
                self.assertEqual(await own.retry(lambda: own.atomic(ledger=ledger), work), "SELECT 1")
            await ledger.close()
            self.assertEqual(rows(prefix), ["0"])
        asyncio.run(main())

    def test_retry_finds_a_conflict_in_a_group_of_errors_or_in_a_joined_block(self):
        def joined(_):
            with suppress(Exception), self.db.atomic(shop=self.c["shop"]):
                execute(self.c["shop"], SIGNAL % 1205)

        self.commits(2, joined)
        self.commits(2, lambda _: fail(ExceptionGroup("tasks", [psycopg.errors.DeadlockDetected()])))

    def test_retry_does_not_repeat_other_errors(self):
        def own_error(_):
            raise ValueError from psycopg.errors.DeadlockDetected()

        self.runs_once(ValueError, own_error)
        self.runs_once(psycopg.IntegrityError, ("ledger", RAISE % "23505"))
        self.runs_once(assent.Aborted, lambda t: t.check("dc1/absent", exists=True))
        self.runs_once(assent.Mixed, lambda _: fail(failure(assent.Mixed, "MIXED")))
        self.runs_once(assent.Aborted, lambda t: setattr(t._watch, "deadline", time.monotonic()), time_limit=DEADLINE)

    def test_retry_does_not_repeat_a_one_phase_commit_with_an_unknown_result(self):
        with mock.patch("assent.drivers.psycopg.PsycopgBranch.end", side_effect=psycopg.OperationalError):
            self.runs_once(assent.Unknown, block=lambda: self.db.atomic(ledger=self.c["ledger"]))

    def test_retry_does_not_repeat_a_block_inside_another(self):
        with self.assertRaisesRegex(assent.Aborted, "ROLLED_BACK"), self.db.atomic(ledger=self.c["ledger"]):
            self.runs_once(psycopg.errors.SerializationFailure, CONFLICTS[0])

    def test_retry_ends_with_the_timeout_or_the_budget(self):
        self.db._budget.spent_until = time.monotonic() + 10 * DEADLINE
        self.runs_once(psycopg.errors.SerializationFailure, CONFLICTS[0])
        self.db._budget.spent_until = 0
        self.runs_once(assent.Refused, lambda _: fail(failure(assent.Refused, "OVERLOADED", retry_after=DEADLINE)))

    def losing(self, *methods, arrives=False):
        """The next request with each method has no answer."""
        call, methods = Transport.call_id, list(methods)

        def call_id(transport, method, id, *rest, **named):
            if method not in methods:
                return call(transport, method, id, *rest, **named)
            methods.remove(method)
            if arrives:
                call(transport, method, id, *rest, **named)
            raise failure(assent.Unknown, "CONNECTION", id=id)

        return mock.patch.object(Transport, "call_id", call_id)

    def test_retry_runs_the_hooks_once_if_an_unknown_outcome_turns_out_to_be_a_commit(self):
        def in_django(_, name, statement):
            with transaction.atomic(using=name):
                execute(connections[name], statement)
                transaction.on_commit(lambda run=self.runs: hooks.append((run, name)), using=name)

        def in_session(session, name, text):
            session.execute(sqlalchemy.text(text), bind_arguments={"bind": engines[name]})
            sqlalchemy.event.listen(session, "after_commit", lambda _, run=self.runs: hooks.append((run, name)))

        engines = {name: engine(name) for name in NAMES}
        assent.sqlalchemy.enlist(self.db, engines)
        for block, run in ((lambda: transaction.atomic(using="ledger"), in_django),
                           (lambda: assent.django.atomic(self.db, ledger="ledger", shop="shop"), in_django),
                           (sessionmaker(twophase=True).begin, in_session)):
            for arrives, attempt in (True, 1), (False, 2):
                hooks = []
                with self.subTest(block=block, arrives=arrives), self.losing("PUT", arrives=arrives):
                    self.assertEqual(self.retry(block=block, run=run), attempt)
                    self.assertEqual(sorted(hooks), [(attempt, name) for name in NAMES])
                    eventually(lambda attempt=attempt: rows(self.prefix) == [str(attempt)] * 2)
        for each in engines.values():
            each.dispose()

    def test_an_exception_that_interrupts_the_commit_request_becomes_unknown(self):
        call, limit = Transport.call_id, TimeoutError("a task queue's time limit")

        def call_id(transport, method, *rest, **named):
            answer = call(transport, method, *rest, **named)
            return fail(limit) if method == "PUT" else answer

        with mock.patch.object(Transport, "call_id", call_id):
            error = self.runs_once(assent.Unknown, id=(id := fresh()))
        self.assertEqual((error.reason, error.id, error.__cause__), ("INTERRUPTED", id, limit))
        eventually(lambda: rows(self.prefix) == ["1", "1"])

    def test_async_retry_cancels_an_id_whose_outcome_is_unknown(self):
        async def main(arrives):
            ledger, prefix, runs = await open_asyncpg("ledger"), fresh(), []

            async def work(t):
                runs.append(t)
                await ledger.execute(insert(f"{prefix}{len(runs)}"))

            async with assent.AsyncClient(GATEWAY, timeout=DEADLINE, one_phase=False) as own:
                with self.losing("PUT", arrives=arrives):
                    await own.retry(lambda: own.atomic(ledger=ledger), work)
            await ledger.close()
            self.assertEqual([t.committed is not None for t in runs], [True] if arrives else [False, True])
            eventually(lambda: rows(prefix) == [str(len(runs))])
        for arrives in True, False:
            asyncio.run(main(arrives))

    def rival(self, commits):
        """Returns a fault in which another call decides the block's id."""
        def decide(t):
            with assent.outside(), nullcontext() if commits else self.assertRaises(assent.Aborted):
                self.db.txn().put(fresh("dc1/"), "").check("dc1/absent", exists=not commits).commit(t.id)
        return decide

    def test_retry_looks_up_the_id_of_a_django_block_but_not_that_of_another_block_in_the_work(self):
        def outrun(_):
            (t := assent.django.current()).id = id
            self.rival(True)(t)
            raise LookupError

        def inner(_):
            with self.assertRaises(assent.Refused), assent.outside(), self.db.atomic(id=id):
                pass
            raise LookupError

        id = fresh()
        error = self.runs_once(assent.Refused, outrun, block=lambda: transaction.atomic(using="ledger"),
                               run=lambda _, name, text: name == "ledger" and execute(connections[name], text))
        self.assertEqual((error.reason, error.id), ("ID_REUSED", id))
        self.runs_once(LookupError, inner)

    def test_async_retry_looks_up_its_id_before_it_reports_a_failure_of_the_work(self):
        async def work(t):
            self.rival(True)(t)
            raise LookupError

        async def main():
            async with assent.AsyncClient(GATEWAY, timeout=DEADLINE) as own:
                await own.retry(lambda: own.atomic(id=fresh()), work)
        with self.assertRaisesRegex(assent.Refused, "ID_REUSED"):
            asyncio.run(main())

    def test_async_retry_continues_after_another_call_has_aborted_the_id(self):
        async def main():
            ledger, id, faults = await open_asyncpg("ledger"), fresh(), [lambda _: None, self.rival(False)]

            async def work(t):
                await ledger.execute(insert(f"{t.id}-{len(faults)}"))
                faults.pop()(t)

            async with assent.AsyncClient(GATEWAY, timeout=DEADLINE) as own:
                await own.retry(lambda: own.atomic(ledger=ledger, id=id), work)
            await ledger.close()
            self.assertEqual(rows(id), ["-1"])
            self.assertIsNotNone(self.db.outcome(f"{id}~attempt-2"))
        asyncio.run(main())

    def test_django_replaces_a_connection_that_was_lost_before_the_block(self):
        def block():
            return assent.django.atomic(self.db, ledger="ledger", shop="shop")

        def lose(name, statement):
            connections[name].ensure_connection()
            with self.assertRaises(connections[name].Database.Error):
                execute(connections[name].connection, statement)

        def end_ledger():
            connections["ledger"].ensure_connection()
            with closing(connect("ledger")) as other:
                pid = connections["ledger"].connection.info.backend_pid
                execute(other, f"SELECT pg_terminate_backend({pid}, {int(1000 * DEADLINE)})")

        def end_shop():
            connections["shop"].ensure_connection()
            execute(self.c["shop"], f"KILL {connections['shop'].connection.thread_id()}")

        self.addCleanup(connections.close_all)
        for other, loss in (("shop", end_ledger), ("ledger", end_shop),
                            ("shop", lambda: lose(*LOSSES[0])), ("ledger", lambda: lose(*LOSSES[1]))):
            with self.subTest(other=other, loss=loss):
                connections.close_all()
                connections[other].ensure_connection()
                intact = connections[other].connection
                loss()
                with self.assertRaises(django.db.Error), block():
                    for name in NAMES:
                        execute(connections[name], "SELECT 1")
                loss()
                self.retry(block=block, run=lambda _, name, statement: execute(connections[name], statement))
                self.assertEqual(rows(self.prefix), [str(self.runs)] * 2)
                self.assertIs(connections[other].connection, intact)
