"""SQLAlchemy's sessions and Django's atomic blocks."""

import pickle
from contextlib import suppress
from unittest import mock

import assent.django
import assent.sqlalchemy
import django.db
import psycopg
from bank import (ALIASES, DATABASES, DEADLINE, DRIVERS, GATEWAY, Case, async_engine, db, engine, execute, insert,
                  places, prepared)
from django.db import connections, transaction
from harness import eventually
from sqlalchemy import event, text
from sqlalchemy.exc import IntegrityError, PendingRollbackError
from sqlalchemy.orm import Session, sessionmaker


class Sqlalchemy(Case):
    def each(self):
        """Yields a session for each pair of drivers. After the test, it must commit another transaction."""
        for drivers in DRIVERS:
            self.engines = {name: engine(name, drivers) for name in DATABASES}
            assent.sqlalchemy.enlist(db, self.engines, within=DEADLINE)
            with Session(twophase=True) as session:
                self.fresh()
                yield session
                self.fresh()
                self.work(session)
                session.commit()
                self.everywhere()
            for each in self.engines.values():
                each.dispose()

    def work(self, session):
        for each in self.engines.values():
            session.execute(text(insert(self.id_)), bind_arguments={"bind": each})
        return assent.sqlalchemy.transaction(db, session).put(f"dc1/item/{self.id_}", "")

    def test_sqlalchemy_rolls_back_or_closes_before_and_after_the_prepare(self):
        for session in self.each():
            for end in session.rollback, session.close:
                for prepare in False, True:
                    self.work(session)
                    if prepare:
                        session.prepare()
                        self.assertEqual(len(prepared()), len(DATABASES))
                    end()
                    self.nowhere()

    def test_sqlalchemy_raises_an_abort_from_commit(self):
        for session in self.each():
            with self.assertRaisesRegex(assent.Aborted, "CHECK_FAILED"), session.begin():
                self.work(session).check("dc1/absent", exists=True)
            eventually(lambda: not prepared())
            self.nowhere()

    def test_sqlalchemy_aborts_after_a_swallowed_postgresql_error(self):
        for session in self.each():
            self.work(session)
            with suppress(IntegrityError):
                self.work(session)
            self.assertRaises(assent.Aborted, session.commit)
            self.nowhere()

    def test_sqlalchemy_savepoints_commit_nothing_early(self):
        for session in self.each():
            with session.begin_nested():
                self.work(session)
            with self.assertRaises(IntegrityError), session.begin_nested():
                self.work(session)
            self.nowhere()
            session.commit()
            self.everywhere()

    def test_sqlalchemy_commits_keys_without_any_statement(self):
        for session in self.each():
            assent.sqlalchemy.transaction(db, session).put(f"dc1/item/{self.id_}", "")
            with session.begin_nested():
                pass
            self.nowhere()
            session.commit()
            self.assertEqual(places(self.id_), ["key"])

    def test_sqlalchemy_keys_follow_the_end_of_the_session(self):
        for session in self.each():
            for first, end, expected in ("prepare", "rollback", []), ("begin_nested", "commit", ["key"]):
                assent.sqlalchemy.transaction(db, session).put(f"dc1/item/{self.fresh()}", "")
                getattr(session, first)()
                getattr(session, end)()
                self.assertEqual(places(self.id_), expected)

    def test_sqlalchemy_refuses_to_write_in_two_sessions(self):
        for session in self.each():
            self.work(session)
            with Session(self.engines["shop"], twophase=True) as second:
                self.assertRaisesRegex(RuntimeError, "own session", second.execute, text(insert(f"{self.id_}-2")))
            self.assertRaisesRegex(RuntimeError, "own session", session.prepare)
            session.rollback()
            self.nowhere()

    def test_sqlalchemy_refuses_an_engine_that_is_not_enlisted(self):
        for session in self.each():
            self.work(session)
            with self.assertRaisesRegex(RuntimeError, "not enlisted"):
                session.connection(bind_arguments={"bind": engine("shop")})
            self.assertRaisesRegex(RuntimeError, "not enlisted", session.commit)
            session.rollback()
            self.nowhere()

    def test_sqlalchemy_refuses_to_commit_one_connection_of_a_session(self):
        for session in self.each():
            self.work(session)
            with self.assertRaisesRegex(RuntimeError, "commit all connections together"):
                session.connection(bind_arguments={"bind": self.engines["shop"]}).commit()
            session.close()
            self.nowhere()

    def test_sqlalchemy_listeners_before_the_prepare_write_in_the_transaction(self):
        def audit(connection, _):
            connection.execute(text(insert(f"{self.id_}-audit")))

        for session in self.each():
            self.work(session)
            for each in self.engines.values():
                event.listen(session.connection({"bind": each}), "prepare_twophase", audit)
            session.commit()
            self.assertEqual(places(f"{self.id_}-audit"), DATABASES)

    def test_sqlalchemy_refuses_to_write_if_the_hook_for_sessions_has_no_effect(self):
        assent.sqlalchemy.enlist(assent.Client(GATEWAY), ledger=(ledger := engine("ledger")))
        with Session(ledger, twophase=True) as session:
            del session.begin()._connection_for_bind
            self.assertRaisesRegex(RuntimeError, "without Assent", session.execute, text(insert(self.fresh())))
            self.assertRaises(PendingRollbackError, session.execute, text(insert(self.id_)))
        self.nowhere()

    def test_sqlalchemy_refuses_an_asyncpg_engine_whose_errors_it_cannot_translate(self):
        with mock.patch("sqlalchemy.dialects.postgresql.asyncpg.AsyncAdapt_asyncpg_connection", object):
            self.assertRaisesRegex(RuntimeError, "lacks _handle_exception", assent.sqlalchemy.enlist,
                                   assent.Client(GATEWAY), ledger=async_engine("ledger", ["asyncpg"]))

    def test_sqlalchemy_leaves_sessions_in_autocommit_mode_alone(self):
        for _ in self.each():
            for name, each in self.engines.items():
                with Session(each.execution_options(isolation_level="AUTOCOMMIT")) as plain, plain.begin():
                    plain.execute(text(insert(self.fresh())))
                    self.assertEqual(places(self.id_), [name])
                    self.assertRaisesRegex(RuntimeError, "autocommit", assent.sqlalchemy.transaction, db, plain)


class Django(Case):
    def setUp(self):
        self.fresh()
        self.seen = []

    def tearDown(self):
        self.fresh()
        with self.atomic() as t:
            self.work(t)
        self.everywhere()

    def atomic(self):
        return assent.django.atomic(db, ALIASES, within=DEADLINE)

    def work(self, t):
        for name in DATABASES:
            execute(connections[name], insert(self.id_))
            transaction.on_commit(self.look, using=name)
        return t.put(f"dc1/item/{self.id_}", "")

    def test_django_errors_at_the_commit_have_the_types_of_django_and_of_the_driver(self):
        with self.assertRaises(django.db.IntegrityError) as caught, self.atomic() as t:
            self.work(t)
            execute(connections["ledger"], "INSERT INTO trial_deferred VALUES (1), (1)")
        self.assertIsInstance(caught.exception, psycopg.errors.UniqueViolation)
        self.assertEqual((caught.exception.diag.table_name, caught.exception.__cause__.sqlstate),
                         ("trial_deferred", "23505"))
        self.assertIsInstance(pickle.loads(pickle.dumps(caught.exception)), django.db.IntegrityError)
        self.nowhere()

    def look(self):
        self.seen.append((places(self.id_), [connections[name].in_atomic_block for name in DATABASES]))

    def test_django_runs_on_commit_after_the_decision_and_outside_every_block(self):
        with self.atomic() as t:
            self.work(t)
        self.assertEqual(self.seen, [([*DATABASES, "key"], [False] * len(DATABASES))] * len(DATABASES))

    def test_django_does_not_run_on_commit_after_an_abort(self):
        with self.assertRaises(assent.Aborted), self.atomic() as t:
            self.work(t).check("dc1/absent", exists=True)
        eventually(lambda: not prepared())
        self.nowhere()
        with self.atomic():
            pass
        self.assertEqual(self.seen, [])

    def test_django_aborts_all_if_one_alias_is_marked_for_rollback(self):
        with self.assertRaisesRegex(assent.Aborted, "'shop' for rollback"), self.atomic() as t:
            self.work(t)
            transaction.set_rollback(True, using="shop")
        self.nowhere()

    def test_django_makes_savepoints_of_inner_blocks(self):
        with self.atomic() as t:
            for name in DATABASES:
                with suppress(KeyError), transaction.atomic(using=name):
                    execute(connections[name], insert(self.id_))
                    transaction.on_commit(self.fail, using=name)
                    raise KeyError
            self.work(t)
        self.everywhere()

    def test_django_joins_a_block_of_a_managed_alias_and_refuses_another(self):
        with transaction.atomic(using="shop"), self.atomic() as t:
            self.work(t)
        self.everywhere()
        with transaction.atomic(using="plain-shop"):
            with self.assertRaisesRegex(RuntimeError, "outermost"), assent.django.atomic(db, shop="plain-shop"):
                self.fail("the block ran")

    def test_django_reports_the_caught_failure_of_an_inner_block(self):
        with self.assertRaisesRegex(Exception, "had joined this one has failed"), transaction.atomic(using="shop"):
            execute(connections["shop"], insert(self.id_))
            with suppress(LookupError), assent.django.atomic(db, shop="shop"):
                raise LookupError
        self.nowhere()

    def test_django_commits_its_own_block_independently_in_outside(self):
        with self.assertRaises(LookupError), transaction.atomic(using="ledger"):
            execute(connections["ledger"], insert(self.id_))
            with assent.outside(), transaction.atomic(using="shop"):
                execute(connections["shop"], insert(self.id_))
            raise LookupError
        self.assertEqual(places(self.id_), ["shop"])

    def test_a_session_with_other_binds_cannot_join(self):
        engines = {name: engine(name) for name in ("ledger", "shop")}
        assent.sqlalchemy.enlist(db, engines)
        ledger, shop = (sessionmaker(each, twophase=True) for each in engines.values())
        with ledger.begin() as outer:
            with assent.sqlalchemy.atomic(db, ledger) as inner:
                self.assertIs(inner, outer)
            with self.assertRaisesRegex(RuntimeError, "other binds"):
                assent.sqlalchemy.atomic(db, shop)

    def test_django_decorates_a_function_that_is_called_twice(self):
        @self.atomic()
        def view():
            execute(connections["shop"], insert(self.fresh()))

        for _ in range(2):
            view()
            self.assertEqual(places(self.id_), ["shop"])

    def test_a_decorator_refuses_a_function_whose_body_would_run_after_the_commit(self):
        async def coroutine():
            pass

        async def stream():
            yield

        for block in self.atomic(), db.atomic():
            for function in coroutine, stream, lambda: (yield):
                self.assertRaisesRegex(TypeError, "after the commit", block, function)
            self.assertRaisesRegex(TypeError, "after the commit", block(lambda: stream()))
