"""Client.atomic() with psycopg 2 and 3, PyMySQL and mysqlclient."""

import io
import threading
from contextlib import ExitStack, closing, suppress
from unittest import mock

import assent
import psycopg
from assent.transport.http import Transport
from bank import DATABASES, DEADLINE, DRIVERS, LEDGER, Case, connect, db, execute, insert, places, prepared, query
from dbutils.pooled_db import PooledDB
from harness import eventually


class Drivers(Case):
    def each(self):
        """Yields connections of each pair of drivers. After the test, they must commit another block."""
        for drivers in DRIVERS:
            with ExitStack() as stack:
                self.c = {name: stack.enter_context(closing(connect(name, drivers))) for name in DATABASES}
                self.fresh()
                yield self.c
                self.fresh()
                with db.atomic(self.c, within=DEADLINE) as t:
                    self.work(t)
                self.everywhere()

    def work(self, t):
        for connection in self.c.values():
            execute(connection, insert(self.id_))
        t.put(f"dc1/item/{self.id_}", "")

    def test_a_commit_causes_no_warning_in_postgresql(self):
        for c in self.each():
            notices = getattr(c["ledger"], "notices", [])
            if hasattr(c["ledger"], "add_notice_handler"):
                c["ledger"].add_notice_handler(notices.append)
            with db.atomic(**c, within=DEADLINE) as t:
                self.work(t)
            self.assertEqual(notices, [])

    def test_no_method_of_a_cursor_can_commit(self):
        for c in self.each():
            calls = [lambda cursor: cursor.executemany("COMMIT", [()])]
            if isinstance(c["ledger"], psycopg.Connection):
                calls += [lambda cursor: list(cursor.stream("COMMIT")),
                          lambda cursor: cursor.copy(statement="COMMIT").__enter__()]
            else:
                calls += [lambda cursor: cursor.copy_expert("COMMIT", io.StringIO())]
            for call in calls:
                with self.assertRaisesRegex(RuntimeError, "COMMIT is not allowed"), db.atomic(c, within=DEADLINE) as t:
                    self.work(t)
                    call(c["ledger"].cursor())
                self.nowhere()
            with db.atomic(c, within=DEADLINE):
                c["ledger"].cursor().executemany("INSERT INTO item VALUES (%s)", [(self.id_,)])
            self.assertEqual(places(self.id_), ["ledger"])

    def test_an_event_is_published_with_the_rows(self):
        for c in self.each():
            with closing(db.watch("dc1/orders")) as watch:
                with db.atomic(**c, within=DEADLINE) as t:
                    self.work(t.event("dc1/orders", "k", "placed", self.id_))
                self.everywhere()
                self.assertEqual([(e.txid, e.payload) for e in next(watch).changes],
                                 [(t.committed.txid, self.id_.encode())])

    def test_a_later_write_can_be_rolled_back(self):
        for c in self.each():
            with db.atomic(c, within=DEADLINE):
                pass
            for connection in c.values():
                execute(connection, insert(self.id_))
                connection.rollback()
            self.nowhere()

    def test_connections_in_autocommit_mode_are_atomic_and_keep_their_mode(self):
        for c in self.each():
            for name, connection in c.items():
                setattr(connection, "autocommit", True) if name == "ledger" else connection.autocommit(True)
            with self.assertRaises(KeyError), db.atomic(c) as t:
                self.work(t)
                raise KeyError
            self.nowhere()
            with db.atomic(c, within=DEADLINE):
                pass
            for connection in c.values():
                execute(connection, insert(self.id_))
            self.assertEqual(places(self.id_), DATABASES)

    def test_a_failed_check_of_a_key_aborts_the_rows(self):
        for c in self.each():
            with self.assertRaisesRegex(assent.Aborted, "CHECK_FAILED"), db.atomic(c, within=DEADLINE) as t:
                self.work(t.check("dc1/absent", exists=True))
            eventually(lambda: not prepared())
            self.nowhere()

    def test_a_swallowed_postgresql_error_aborts(self):
        for c in self.each():
            with self.assertRaisesRegex(assent.Aborted, "ledger: a statement failed"):
                with db.atomic(dict(reversed(c.items()))) as t:
                    self.work(t)
                    with suppress(Exception):
                        execute(c["ledger"], insert(self.id_))
            self.nowhere()

    def test_a_deferred_constraint_fails_the_prepare_and_aborts(self):
        with connect("ledger") as connection:
            connection.execute("CREATE TABLE late (n int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
        for c in self.each():
            with self.assertRaisesRegex(Exception, "late_n_key"), db.atomic(dict(reversed(c.items()))) as t:
                self.work(t)
                execute(c["ledger"], "INSERT INTO late VALUES (1), (1)")
            self.nowhere()

    def test_the_block_cannot_commit_its_keys(self):
        for c in self.each():
            with self.assertRaisesRegex(RuntimeError, "do not call its commit"), db.atomic(c) as t:
                self.work(t)
                t.commit()
            self.nowhere()

    def test_a_swallowed_deadlock_aborts(self):
        lock = "UPDATE account SET balance = balance + 1 WHERE name = '%s'"
        for c in self.each():
            for name in DATABASES[1:]:
                with closing(connect(name)) as other:
                    for n in range(20):  # InnoDB rolls back the smaller transaction.
                        execute(other, insert(f"ballast{n}"))
                    execute(other, lock % "bob")
                    waiter = threading.Thread(target=execute, args=(other, lock % "alice"))
                    with self.assertRaisesRegex(Exception, "XAER_RMFAIL|XA_RB"), db.atomic(c) as t:
                        self.work(t)
                        execute(c[name], lock % "alice")
                        waiter.start()
                        with self.assertRaisesRegex(Exception, "Deadlock"):
                            execute(c[name], lock % "bob")
                    waiter.join()
                self.nowhere()

    def test_an_open_transaction_is_refused_and_kept(self):
        for c in self.each():
            for name in DATABASES:
                execute(c[name], insert(self.fresh()))
                with self.assertRaisesRegex(RuntimeError, f"{name} is already in a transaction"), db.atomic(c):
                    self.fail("the block ran")
                c[name].commit()
                self.assertEqual(places(self.id_), [name])

    def test_an_inner_block_with_an_id_is_refused_and_leaves_the_outer_one_intact(self):
        for c in self.each():
            with db.atomic(c, within=DEADLINE) as t:
                self.work(t)
                for name in DATABASES:
                    with self.assertRaisesRegex(RuntimeError, "outermost"), db.atomic({name: c[name]}, id="inner"):
                        pass
            self.everywhere()

    def test_wrong_connections_are_refused(self):
        for c in self.each():
            with self.assertRaises(TypeError), db.atomic(shop=c["shop"], ledger="text"):
                self.fail("the block ran")
            for wrong, error in (({"ledger": c["shop"]}, TypeError), ({"shop": c["ledger"]}, TypeError),
                                 ({"shop": c["shop"], "ledgre": c["ledger"]}, assent.Refused)):
                with self.assertRaises(error), db.atomic(wrong) as t:
                    for connection in wrong.values():
                        execute(connection, insert(self.id_))
                    t.put(f"dc1/item/{self.id_}", "")
                self.nowhere()

    def test_the_isolation_level_of_the_connection_and_savepoints_work(self):
        with closing(connect("ledger")) as ledger:
            ledger.isolation_level = psycopg.IsolationLevel.SERIALIZABLE
            with db.atomic(ledger=ledger, within=DEADLINE):
                self.assertEqual(execute(ledger, "SHOW transaction_isolation"), [("serializable",)])
                ledger.execute(insert(self.fresh()))
                with suppress(psycopg.IntegrityError), ledger.transaction():
                    ledger.execute(insert(self.id_))
        self.assertEqual(places(self.id_), ["ledger"])

    def test_an_id_commits_once(self):
        for c in self.each():
            with db.atomic(c, id=self.id_, within=DEADLINE) as t:
                self.work(t)
            with self.assertRaisesRegex(assent.Refused, "ID_REUSED"), db.atomic(c, id=self.id_):
                self.fail("the block ran")

    def test_a_lost_connection_aborts(self):
        self.c = {name: connect(name) for name in reversed(DATABASES)}
        self.fresh()
        with self.assertRaises(psycopg.OperationalError), db.atomic(self.c) as t:
            self.work(t)
            query("ledger", f"SELECT pg_terminate_backend({self.c['ledger'].info.backend_pid}, {DEADLINE}000)")
        self.nowhere()

    def test_an_unknown_outcome_leaves_the_branches_to_a_commit_that_arrives_late(self):
        for c in self.each():
            lost = assent.Unknown({"reason": "CONNECTION", "message": "lost"})
            with mock.patch.object(Transport, "call_id", side_effect=lost) as call:
                with self.assertRaises(assent.Unknown), db.atomic(c, within=DEADLINE) as t:
                    self.work(t)
            self.assertEqual(len(prepared()), len(DATABASES))
            db._transport.call_id(*call.call_args.args)
            self.everywhere()

    def test_an_unreachable_gateway_before_the_commit_is_refused(self):
        for c in self.each():
            with self.assertRaises(assent.Refused), assent.Client("unix:/nonexistent", timeout=0.1).atomic(c) as t:
                self.work(t)
            self.nowhere()


class Pools(Case):
    def test_dbutils_is_refused_if_its_reconnection_cannot_be_suspended(self):
        for block in db.atomic, db.snapshot:
            with closing(PooledDB(psycopg, conninfo=LEDGER).connection()) as ledger:
                del ledger.cursor()._con._failures
                with self.assertRaisesRegex(RuntimeError, "version of DBUtils"), block(ledger=ledger):
                    self.fail("the block ran")
