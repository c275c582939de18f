"""Django's own atomic blocks, with Assent in the settings."""

import multiprocessing
import os
import random
import subprocess
import sys
import threading
from contextlib import closing, suppress
from functools import partial
from unittest import mock

import assent.django
from assent.transport.http import Transport
from bank import DATABASES, Case, connect, execute, insert, places, query
from django.core.management import call_command
from django.db import IntegrityError, OperationalError, connections
from django.db.transaction import atomic, on_commit, set_rollback


def sql(name, statement):
    return execute(connections[name], statement)


class Settings(Case):
    def setUp(self):
        self.fresh()

    def tearDown(self):
        self.assertFalse(any(connections[name].in_atomic_block for name in DATABASES))
        self.fresh()
        self.write(*DATABASES)
        self.assertEqual(places(self.id_), DATABASES)

    def write(self, *names):
        for name in names:
            sql(name, insert(self.id_))

    def random_block(self, dice, depth, called):
        """Returns the rows that the block keeps, according to the rules for savepoints in a single database."""
        name, rows = dice.choice(DATABASES), []
        with suppress(KeyError), atomic(name):
            for _ in range(3):
                if depth and dice.random() < 0.6:
                    rows += self.random_block(dice, depth - 1, called)
                elif dice.random() < 0.7:
                    rows.append(f"{self.id_}-{dice.random()}")
                    sql(name, insert(rows[-1]))
                    on_commit(partial(called.append, rows[-1]), name)
            self.assertEqual(called, [])
            if dice.random() < 0.3:
                raise KeyError
            return rows
        return []

    def test_random_nested_blocks_of_several_aliases_behave_like_those_of_one_database(self):
        for seed in range(40):
            select, called = f"SELECT id FROM item WHERE id LIKE '{self.fresh()}%'", []
            kept = self.random_block(random.Random(seed), 3, called)
            self.assertCountEqual([id for name in DATABASES for id, in sql(name, select)], kept, seed)
            self.assertCountEqual(called, kept, seed)

    def test_a_block_covers_the_aliases_that_it_uses_and_connects_to_no_other(self):
        for home, other in ("ledger", "shop"), ("shop", "ledger"):
            for fails in False, True:
                connections.close_all()
                self.fresh()
                called = []
                with suppress(KeyError), atomic(home):
                    on_commit(partial(called.append, other), other)
                    self.write(home, other)
                    self.assertEqual((places(self.id_), called), ([], []))
                    if fails:
                        raise KeyError
                self.assertEqual((places(self.id_), called), ([], []) if fails else (["ledger", "shop"], [other]))
                self.assertEqual([name for name in DATABASES if connections[name].connection], ["ledger", "shop"])

    def test_a_block_lets_an_alias_join_at_the_blocks_of_the_orm_and_at_the_drivers_connection(self):
        def internally(name):
            with assent.django.internal.atomic(name, savepoint=False):
                self.write(name)

        def directly(name):
            connections[name].ensure_connection()
            execute(connections[name].connection, insert(self.id_))

        for write in internally, directly:
            for home, other in ("ledger", "shop"), ("shop", "ledger"):
                self.fresh()
                with suppress(KeyError), atomic(home):
                    write(other)
                    raise KeyError
                self.nowhere()
                with atomic(home):
                    write(other)
                self.assertEqual(places(self.id_), [other])

    def test_atomic_all_follows_savepoints_and_separate_work(self):
        connections.close_all()
        undone, apart, kept = self.fresh(), self.fresh(), self.fresh()
        with suppress(KeyError), assent.django.atomic_all("ledger"):
            with assent.outside():
                sql("shop", insert(apart))
            raise KeyError
        with assent.django.atomic_all("ledger"):
            with suppress(KeyError), atomic("ledger"):
                sql("shop", insert(undone))
                raise KeyError
            sql("shop", insert(kept))
            self.assertEqual(places(kept), [])
        self.assertEqual([places(undone), places(apart), places(kept)], [[], ["shop"], ["shop"]])

    def test_a_block_of_one_alias_needs_no_gateway(self):
        with mock.patch.object(Transport, "exchange", side_effect=OSError):
            for name in DATABASES:
                with atomic(name):
                    self.write(name)
        self.assertEqual(places(self.id_), DATABASES)
        assent.django.client()._names.next_try.clear()

    def test_further_aliases_that_are_unused_or_only_read_need_no_gateway(self):
        with mock.patch.object(Transport, "exchange", side_effect=OSError):
            for writer, *readers in ["ledger"], ["shop"], ["ledger", "shop"], ["shop", "ledger"]:
                with atomic("shop"), atomic("ledger"):
                    sql(writer, insert(self.fresh()))
                    for name in readers:
                        sql(name, "SELECT count(*) FROM item")
                self.assertTrue(query(writer, f"SELECT 1 FROM item WHERE id = '{self.id_}'"))
        assent.django.client()._names.next_try.clear()

    def test_a_block_of_one_alias_reports_each_failure_of_its_commit(self):
        for error, statement in ((IntegrityError, "INSERT INTO trial_deferred VALUES (1), (1)"),
                                 (assent.Unknown, "INSERT INTO trial_fatal VALUES (1)"),
                                 (assent.Aborted, "SELECT 1 / 0"),
                                 (OperationalError, "SELECT pg_terminate_backend(pg_backend_pid())")):
            with self.assertRaises(error), atomic("ledger"), suppress(Exception):
                self.write("ledger")
                on_commit(self.fail, "ledger")
                sql("ledger", statement)
            self.nowhere()

    def test_nothing_commits_after_a_swallowed_deadlock(self):
        lock = "UPDATE account SET balance = balance + 1 WHERE name = '%s'"
        for name in DATABASES[1:]:
            with closing(connect(name)) as other:
                for n in range(20):  # InnoDB rolls back the smaller transaction.
                    execute(other, insert(f"ballast{n}"))
                execute(other, lock % "bob")
                waiter = threading.Thread(target=execute, args=(other, lock % "alice"))
                with self.assertRaises(OperationalError), atomic(name):
                    sql(name, lock % "alice")
                    waiter.start()
                    self.assertRaisesRegex(OperationalError, "Deadlock", sql, name, lock % "bob")
                    with suppress(OperationalError):
                        self.write(name)
                waiter.join()
            self.nowhere()

    def test_a_block_sets_its_isolation_level_and_gets_the_native_serialization_failure(self):
        skew = "UPDATE account SET balance = balance + 0 * (SELECT sum(balance) FROM account) WHERE name = '%s'"
        other = connect("ledger")
        with self.assertRaises(OperationalError) as caught, atomic("ledger"), atomic("shop"), other:
            self.write("shop")
            for connection, name in (other, "bob"), (connections["ledger"], "alice"):
                execute(connection, "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE")
                execute(connection, skew % name)
        self.assertEqual(caught.exception.__cause__.sqlstate, "40001")
        self.nowhere()

    def test_the_driver_cannot_end_one_half_of_a_transaction(self):
        for method in "commit", "rollback":
            with self.assertRaisesRegex(RuntimeError, "not allowed"), atomic("ledger"), atomic("shop"):
                self.write("ledger")
                getattr(connections["ledger"].connection, method)()
                self.write("shop")
            self.nowhere()
        with self.assertRaisesRegex(RuntimeError, "not allowed"), atomic("ledger"):
            self.write("ledger")
            connections["ledger"].connection.rollback()
            with atomic("shop"):
                self.write("shop")
        self.nowhere()

    def test_psycopg_2_cannot_either(self):
        program = "import sys, unittest, bank; sys.modules['psycopg'] = None; unittest.main('test_django_settings')"
        subprocess.run([sys.executable, "-c", program, "-k", "one_half"], cwd=os.path.dirname(__file__), check=True)

    def test_a_closed_connection_does_not_discard_other_aliases_silently(self):
        with self.assertRaises(assent.Aborted), atomic("ledger"), atomic("shop"):
            self.write("ledger", "shop")
            connections["ledger"].close()
        self.nowhere()

    def test_a_durable_block_inside_another_needs_outside(self):
        with self.assertRaisesRegex(RuntimeError, "durable.*outside"), atomic("ledger"):
            self.write("ledger")
            self.assertRaisesRegex(RuntimeError, "durable", atomic("ledger", durable=True).__enter__)
            with assent.outside(), atomic("shop", durable=True):
                self.write("shop")
            self.assertRaisesRegex(RuntimeError, "outside", atomic("shop", durable=True).__enter__)
        self.assertEqual(places(self.id_), ["shop"])

    def test_a_silent_rollback_of_an_inner_alias_does_not_let_the_outer_one_commit(self):
        with self.assertRaisesRegex(OperationalError, "'ledger' for rollback"), atomic("shop"), atomic("ledger"):
            self.write("ledger", "shop")
            set_rollback(True, "ledger")
        for marked, written in ("ledger", ["ledger"]), ("shop", ["ledger", "shop"]):
            with atomic("shop"), atomic("ledger"):
                self.write(*written)
                set_rollback(True, marked)
        self.nowhere()

    def test_a_connection_that_is_closed_after_its_inner_block_aborts_the_transaction(self):
        for outer, inner in ("ledger", "shop"), ("shop", "ledger"):
            with self.assertRaises(assent.Aborted), atomic(outer):
                with atomic(inner):
                    self.write(outer, inner)
                connections[inner].close()
            self.nowhere()

    def test_blocks_that_are_left_in_the_order_of_their_entry_commit_together(self):
        blocks = [atomic(name) for name in DATABASES]
        for block in blocks:
            block.__enter__()
        self.write(*DATABASES)
        for block in blocks:
            self.nowhere()
            block.__exit__(None, None, None)
        self.assertEqual(places(self.id_), DATABASES)

    def test_a_write_through_an_older_cursor_or_the_driver_is_prepared(self):
        cursor = connections["shop"].cursor()
        for write in cursor.execute, lambda statement: execute(connections["shop"].connection, statement):
            with atomic("shop"), atomic("ledger"):
                write(insert(self.fresh()))
                self.write("ledger")
                t = assent.django.current()
            self.assertTrue(t.committed.txid)

    def test_forked_workers_commit_with_the_client_of_their_parent(self):
        @atomic("ledger")
        @atomic("shop")
        def work(number):
            for name in "ledger", "shop":
                sql(name, insert(f"{self.id_}-{number}"))

        work("parent")
        connections.close_all()
        workers = [multiprocessing.get_context("fork").Process(target=work, args=[number]) for number in range(3)]
        for worker in workers:
            worker.start()
        for worker in workers:
            worker.join()
        self.assertEqual([worker.exitcode for worker in workers], [0, 0, 0])
        for name in "ledger", "shop":
            self.assertEqual(query(name, f"SELECT count(*) FROM item WHERE id LIKE '{self.id_}%'"), [(4,)])

    def test_the_decorator_of_django_refuses_a_body_that_would_run_after_the_commit(self):
        async def coroutine():
            pass

        for function in coroutine, lambda: (yield):
            self.assertRaisesRegex(TypeError, "after the commit", atomic("ledger"), function)

    def test_blocks_in_a_command_of_the_shell_roll_back_together(self):
        script = ("from django.db import connections, transaction\n"
                  "with transaction.atomic('ledger'):\n"
                  "    with transaction.atomic('shop'):\n"
                  f"        connections['shop'].cursor().execute({insert(self.id_)!r})\n"
                  "    raise ZeroDivisionError\n")
        self.assertRaises(ZeroDivisionError, call_command, "shell", command=script, verbosity=0)
        self.nowhere()

    def test_there_is_no_current_transaction_outside_a_block(self):
        self.assertRaisesRegex(RuntimeError, "transaction.atomic", assent.django.current)
