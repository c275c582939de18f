"""Situations from public bug reports about two-phase commit in other software."""

import unittest
from contextlib import closing, suppress

import assent.sqlalchemy
import psycopg
import psycopg2.extras
import psycopg2.sql
from bank import DATABASES, DEADLINE, DRIVERS, Case, connect, db, engine, execute, insert, places, prepared, query
from harness import eventually
from sqlalchemy import text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.orm import Session


class Drivers(Case):
    def open(self, drivers=DRIVERS[0]):
        self.c = {name: self.enterContext(closing(connect(name, drivers))) for name in reversed(DATABASES)}
        return self.c

    def work(self, t):
        self.fresh()
        for connection in self.c.values():
            execute(connection, insert(self.id_))
        t.put(f"dc1/item/{self.id_}", "")

    def commits(self):
        with db.atomic(self.c, within=DEADLINE) as t:
            self.work(t)
        self.everywhere()

    def test_a_pipeline_inside_the_block_commits_and_one_around_it_is_refused(self):
        # psycopg/psycopg#307: in pipeline mode, the prepare returns before the server has run it.
        ledger = self.open()["ledger"]
        with db.atomic(self.c, within=DEADLINE) as t, ledger.pipeline():
            self.work(t)
        self.everywhere()
        with self.assertRaisesRegex(RuntimeError, "pipeline mode"), ledger.pipeline(), db.atomic(self.c) as t:
            self.work(t)
        self.commits()

    def test_blocks_work_when_psycopg_prepares_every_statement(self):
        # porsager/postgres#1212: the driver turns transaction control into named prepared statements.
        self.open()["ledger"].prepare_threshold = 0
        for _ in range(3):
            self.commits()

    def test_row_factories_and_composed_statements_work_and_are_kept(self):
        for drivers, name, factory in ((DRIVERS[0], "row_factory", psycopg.rows.dict_row),
                                       (DRIVERS[1], "cursor_factory", psycopg2.extras.RealDictCursor)):
            ledger = self.open(drivers)["ledger"]
            setattr(ledger, name, factory)
            before = ledger.cursor_factory
            with db.atomic(self.c, within=DEADLINE):
                self.assertEqual(execute(ledger, drivers[0].sql.SQL("SELECT 1 AS end")), [{"end": 1}])
                kept = ledger.cursor()
            kept.execute("COMMIT")
            self.assertIs(ledger.cursor_factory, before)

    def test_a_reconnection_inside_the_block_is_reported_as_mixed(self):
        # PyMySQL/PyMySQL#372: a wrapper reconnects after a lost connection, and repeats only the last statement.
        shop = self.open()["shop"]
        for autocommit, raises in (False, False), (True, False), (True, True):
            shop.autocommit(autocommit)
            with self.assertRaisesRegex(assent.Mixed, "TRANSACTION_ENDED: shop"), db.atomic(self.c) as t:
                self.work(t)
                shop.close()
                type(shop).connect(shop)
                execute(shop, insert(self.id_))
                if raises:
                    raise KeyError
            shop.commit()
            self.assertEqual((places(self.id_), prepared()), (["shop"] * autocommit, []))
            self.commits()

    def test_a_statement_that_commits_alone_after_a_rollback_is_reported_as_mixed(self):
        # After ROLLBACK as a statement, psycopg2 sends no new BEGIN.
        ledger = self.open(DRIVERS[1])["ledger"]
        with self.assertRaisesRegex(assent.Mixed, "TRANSACTION_ENDED: ledger"), db.atomic(self.c) as t:
            self.work(t)
            psycopg2.extensions.cursor(ledger).execute("ROLLBACK")
            self.assertRaises(assent.Mixed, execute, ledger, insert(f"{self.id_}-seen"))
            psycopg2.extensions.cursor(ledger).execute(insert(self.id_))
        self.assertEqual((places(self.id_), prepared()), (["ledger"], []))
        self.assertEqual(places(f"{self.id_}-seen"), [])
        self.commits()

    @unittest.skipUnless("depot" in DATABASES, "MySQL is not installed")
    def test_a_mysql_session_that_does_not_detach_its_branch_aborts(self):
        # apache/incubator-seata-go#1148: xa_detach_on_prepare is off in the session.
        for drivers in DRIVERS:
            execute(self.open(drivers)["depot"], "SET xa_detach_on_prepare = OFF")
            with self.assertRaisesRegex(drivers[1].Error, "xa_detach_on_prepare"), db.atomic(self.c) as t:
                self.work(t)
            self.nowhere()
            execute(self.c["depot"], "SET xa_detach_on_prepare = ON")
            self.commits()

    def test_a_session_that_was_idle_for_too_long_rolls_all_back(self):
        # brianc/node-postgres#2852: idle_in_transaction_session_timeout ends the session between two statements.
        for drivers in DRIVERS:
            ledger = self.open(drivers)["ledger"]
            session = f"SELECT 1 FROM pg_stat_activity WHERE pid = {ledger.info.backend_pid}"
            with self.assertRaises((psycopg.Error, psycopg2.Error)), db.atomic(self.c) as t:
                self.work(t)
                execute(ledger, "SET LOCAL idle_in_transaction_session_timeout = 1")
                eventually(lambda session=session: not query("ledger", session))
            self.nowhere()


class Sqlalchemy(Case):
    def each(self):
        """Yields a session for each pair of drivers. Afterwards it must have returned its connections, and commit."""
        for drivers in DRIVERS:
            self.engines = {name: engine(name, drivers) for name in DATABASES}
            assent.sqlalchemy.enlist(db, self.engines, within=DEADLINE)
            with Session(twophase=True) as self.session:
                yield self.session
                self.session.rollback()
                self.nowhere()
                self.assertEqual({each.pool.checkedout() for each in self.engines.values()}, {0})
                self.work()
                self.session.commit()
                self.everywhere()
            for each in self.engines.values():
                each.dispose()

    def sql(self, name, statement):
        return self.session.execute(text(statement), bind_arguments={"bind": self.engines[name]})

    def work(self):
        self.fresh()
        for name in DATABASES:
            self.sql(name, insert(self.id_))
        assent.sqlalchemy.transaction(db, self.session).put(f"dc1/item/{self.id_}", "")

    def test_sqlalchemy_reports_a_serialization_failure_in_the_prepare(self):
        # sqlalchemy/sqlalchemy#13356, zopefoundation/zope.sqlalchemy#93: the error is hidden and connections leak.
        skew = "UPDATE account SET balance = balance + 0 * (SELECT sum(balance) FROM account) WHERE name = '%s'"
        for session in self.each():
            self.engines["ledger"].update_execution_options(isolation_level="SERIALIZABLE")
            self.work()
            with connect("ledger") as other:
                other.isolation_level = psycopg.IsolationLevel.SERIALIZABLE
                other.execute(skew % "bob")
                self.sql("ledger", skew % "alice")
            self.assertRaisesRegex(DBAPIError, "could not serialize", session.commit)

    def test_sqlalchemy_replaces_a_connection_that_is_lost_before_the_prepare(self):
        # canonical/ubuntu-com-security-api#175: an invalidated connection blocks the session.
        for name, kill in ("ledger", "SELECT pg_terminate_backend(pg_backend_pid())"), ("shop", "KILL connection_id()"):
            for session in self.each():
                self.work()
                connection = session.connection(bind_arguments={"bind": self.engines[name]})
                with suppress(Exception):
                    execute(connection.connection.dbapi_connection, kill)
                self.assertRaises((DBAPIError, assent.Aborted), session.commit)

    def test_sqlalchemy_rolls_back_on_engines_in_autocommit_mode(self):
        # sqlalchemy/sqlalchemy#7141: the level AUTOCOMMIT is a mode of the driver, which a transaction ignores.
        for _ in self.each():
            for each in self.engines.values():
                each.update_execution_options(isolation_level="AUTOCOMMIT")
            self.work()

    def test_sqlalchemy_returns_a_clean_connection_after_a_lock_timeout(self):
        # apache/incubator-seata#6492: after a timeout, the connection returns to its pool inside the branch.
        lock = "SELECT 1 FROM account WHERE name = 'alice' FOR UPDATE NOWAIT"
        for name in DATABASES:
            for _ in self.each():
                self.work()
                with closing(connect(name)) as other:
                    execute(other, lock.removesuffix(" NOWAIT"))
                    self.assertRaisesRegex(DBAPIError, "(?i)lock", self.sql, name, lock)
