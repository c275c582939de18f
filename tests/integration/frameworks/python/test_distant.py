"""What only the Python package does with distant databases. The conformance suite has the common rules."""

import os
import signal
import threading
from contextlib import closing, nullcontext, suppress
from unittest import mock

import assent
import assent.sqlalchemy
import psycopg
import psycopg2
import sqlalchemy.exc
from assent.transport.names import Distance
from assent.drivers.branch import OpenBranch
from assent.transport.http import Transport
from assent.drivers.xa import XaBranch
from bank import DEADLINE, DRIVERS, GATEWAY, Case, connect, db, engine, execute, insert, places, prepared, query
from django.db import connections, transaction
from harness import eventually
from sqlalchemy.orm import Session

DUPLICATE = "INSERT INTO trial_deferred VALUES (1), (1)"


class TimeLimit(Exception):
    """A task queue raises such an exception from a signal handler."""


class Distant(Case):
    def setUp(self):
        self.enterContext(mock.patch.object(Distance, "is_far", True))

    def connections(self, drivers=DRIVERS[0]):
        return {name: self.enterContext(closing(connect(name, drivers))) for name in ("ledger", "shop")}

    def write(self, c):
        self.fresh()
        for connection in c.values():
            execute(connection, insert(self.id_))

    def test_a_rejected_prepare_frees_the_other_rows_before_the_gateway_answers(self):
        c, release, waits = self.connections(), threading.Event(), []
        self.addCleanup(release.set)
        with mock.patch.object(Transport, "call_id", lambda *_: waits.append(release.wait(DEADLINE))):
            with self.assertRaises(psycopg.DataError), db.atomic(c, within=600):
                self.write(c)
                execute(c["ledger"], "INSERT INTO trial_prepare VALUES ('SELECT pg_sleep(0.2)'), ('SELECT 1 / 0')")
        self.assertEqual(waits, [])
        self.nowhere()

    def test_a_prepare_that_outlasts_the_abort_is_named_and_suspends_the_overlap_for_its_call(self):
        holder, attempts, overlaps = self.connections()["ledger"], [], []
        execute(holder, "INSERT INTO trial_deferred VALUES (-1)")

        def block():
            attempts.append(self.connections()["ledger"])
            return db.atomic(ledger=attempts[-1], within=1.5)

        def work(t):
            overlaps.append(t.put(f"dc1/item/{self.fresh()}", ""))
            execute(attempts[-1], insert(self.id_) if attempts[1:] else "INSERT INTO trial_deferred VALUES (-1)")

        def call_id(transport, *arguments, original=Transport.call_id, **named):
            if not attempts[1:]:
                raise assent.Aborted({"reason": "TIMED_OUT", "message": "injected"})
            return original(transport, *arguments, **named)

        with mock.patch.object(Transport, "call_id", call_id):
            for _ in range(2):
                db.retry(block, work)
        self.assertRegex(str(overlaps[0]._failure), "ledger: .*`within`")
        self.assertEqual([t._overlaps for t in overlaps], [True, False, True])
        holder.rollback()
        eventually(lambda: not query("ledger", "SELECT 1 FROM pg_locks WHERE relation = 'trial_deferred'::regclass"))

    def test_a_signal_interrupts_a_prepare_that_hangs(self):
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, signal.default_int_handler))
        for drivers in DRIVERS:
            c, holder, ended = self.connections(drivers), self.connections()["shop"], threading.Event()
            execute(holder, "DO GET_LOCK('hang', 0)")

            async def hang(branch, ended=ended):
                threading.Timer(0.2, signal.pthread_kill, [threading.main_thread().ident, signal.SIGUSR1]).start()
                try:
                    branch.execute("DO GET_LOCK('hang', 600)")
                finally:
                    ended.set()

            with mock.patch.object(XaBranch, "detach", hang):
                with self.assertRaises(KeyboardInterrupt), db.atomic(c, within=600):
                    self.write(c)
            self.assertTrue(ended.wait(DEADLINE))
            execute(holder, "DO RELEASE_LOCK('hang')")
            eventually(lambda: not prepared())
            self.nowhere()

    def test_a_time_limit_keeps_its_exception_in_the_first_statement_of_django(self):
        self.addCleanup(signal.signal, signal.SIGUSR1, signal.signal(signal.SIGUSR1, mock.Mock(side_effect=TimeLimit)))
        holder = self.connections()["ledger"]
        execute(holder, "SELECT pg_advisory_xact_lock(1)")

        def interrupt():
            eventually(lambda: execute(holder, "SELECT 1 FROM pg_locks WHERE NOT granted"))
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)

        threading.Thread(target=interrupt).start()
        with self.assertRaises(TimeLimit), transaction.atomic("ledger"):
            execute(connections["ledger"], "SELECT pg_advisory_xact_lock(1)")
        with transaction.atomic("ledger"):
            execute(connections["ledger"], insert(self.fresh()))
        self.assertEqual(places(self.id_), ["ledger"])

    def test_a_block_commits_if_no_thread_can_start(self):
        c = self.connections()
        with mock.patch.object(threading.Thread, "start", side_effect=RuntimeError), db.atomic(c):
            self.write(c)
        self.assertEqual(places(self.id_), list(c))

    def test_blocks_leave_no_descriptors_open(self):
        c, counts = self.connections(), []
        for id in None, None, self.fresh():
            with db.atomic(c, id=id):
                self.write(c)
            counts.append(len(os.listdir("/proc/self/fd")))
        self.assertLessEqual(max(counts), counts[0])

    def test_a_session_is_usable_after_a_failed_prepare(self):
        assent.sqlalchemy.enlist(assent.Client(GATEWAY, one_phase=False), ledger=(ledger := engine("ledger")))
        self.addCleanup(ledger.dispose)
        with Session(ledger, twophase=True) as session:
            session.connection().exec_driver_sql(DUPLICATE)
            self.assertRaises(sqlalchemy.exc.IntegrityError, session.commit)
            session.connection().exec_driver_sql(insert(self.fresh()))
            session.commit()
        self.assertEqual(places(self.id_), ["ledger"])

    def test_psycopg2_guards_the_block_from_its_first_statement(self):
        c = self.connections(DRIVERS[1])
        with self.assertRaises(assent.Mixed), assent.Client(GATEWAY).atomic(c):
            self.write(c)
            with suppress(psycopg2.Error):
                psycopg2.extensions.cursor(c["ledger"]).execute("COMMIT; BEGIN")

    def test_the_writes_are_counted_in_the_request_that_begins_a_branch(self):
        c, aliases = self.connections(), {name: connections[name] for name in ("ledger", "shop")}
        aliases["shop"].ensure_connection()
        client = assent.Client(GATEWAY)
        for driver, own, outer, inner in ((c["shop"], c, client.atomic(c), nullcontext()), (
                aliases["shop"].connection, aliases, transaction.atomic("ledger"), transaction.atomic("shop"))):
            with mock.patch.dict(vars(driver), query=(sent := mock.Mock(wraps=driver.query))), outer, inner:
                execute(own["ledger"], insert(self.fresh()))
                execute(own["shop"], "SELECT 1")
                self.assertEqual(sent.call_count, 2)
            self.assertIn("ONE PHASE", str(sent.call_args))

    def test_distant_databases_begin_at_the_same_time(self):
        c, both = self.connections(), threading.Barrier(2, timeout=DEADLINE)

        async def begin(branch, original=OpenBranch.begin):
            both.wait()
            await original(branch)

        with mock.patch.object(OpenBranch, "begin", begin), db.atomic(c):
            self.write(c)
        self.assertEqual(places(self.id_), list(c))

    def test_a_failed_begin_leaves_the_other_connection_idle(self):
        c = self.connections()
        execute(c["shop"], "BEGIN")
        with self.assertRaisesRegex(RuntimeError, "already in a transaction"), db.atomic(c):
            self.fail("the block has run")
        self.assertEqual(c["ledger"].info.transaction_status, psycopg.pq.TransactionStatus.IDLE)

    def test_the_isolation_level_of_a_branch_does_not_outlast_it_in_mariadb(self):
        c, other = self.connections(), self.connections()["shop"]
        execute(c["shop"], "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED")
        with db.atomic(c):
            self.write(c)
        execute(other, insert(self.fresh()))
        self.assertEqual(execute(c["shop"], f"SELECT id FROM item WHERE id = '{self.id_}'"), [])
