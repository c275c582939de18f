"""What other libraries and the driver's own methods can do to Django's blocks, and what they see of them."""

import ast
import os
import subprocess
import sys
from contextlib import closing, contextmanager, nullcontext, suppress
from pathlib import Path
from typing import ClassVar
from unittest import mock

import assent.django
import django
from assent.django import checks, internal, nesting, shortcut
from bank import ALIASES, DATABASES, DEADLINE, Case, db, execute, insert, places, query
from django.core.exceptions import ImproperlyConfigured
from django.db import DatabaseError, IntegrityError, connections
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.transaction import Atomic, atomic, on_commit, set_rollback
from django_observers import Cache, Item, around, sql

VIOLATE = "INSERT INTO trial_deferred VALUES (1), (1)"


@contextmanager
def nested():
    with atomic("ledger"), atomic("shop"):
        yield assent.django.current()


def explicit():
    return assent.django.atomic(db, ledger="ledger", shop="shop", within=DEADLINE)


class Blocks(Case):
    def setUp(self):
        self.fresh()

    def tearDown(self):
        self.fresh()
        with nested():
            self.write("ledger", "shop")
        self.assertEqual(places(self.id_), ["ledger", "shop"])

    def write(self, *names):
        for name in names:
            sql(name, insert(self.id_))


class Libraries(Blocks):
    def outcomes(self):
        """Yields each kind of block with each way to end it, and whether that commits."""
        for block in nested, explicit:
            yield block, lambda t: None, True
            yield block, lambda t: {}["missing"], False
            yield block, lambda t: t.check("dc1/absent", exists=True), False
            yield block, lambda t: sql("ledger", VIOLATE), False

    def test_a_cache_that_hooks_the_blocks_gets_the_outcome_of_the_whole_transaction(self):
        for block, end, commits in self.outcomes():
            with Cache() as cache, suppress(KeyError, assent.Aborted, IntegrityError), block() as t:
                for name in "ledger", "shop":
                    sql(name, insert(self.fresh()))
                    cache.put(name, name)
                self.assertEqual(cache.published, [])
                end(t)
            self.assertCountEqual(cache.published, ["ledger", "shop"] * commits)

    def test_a_tenant_router_learns_of_the_rollback_of_a_single_alias_and_of_a_snapshot(self):
        state = {}

        def route():
            state["tenant"] = state.get("tenant") or sql("ledger", "SELECT set_config('my.tenant', 'south', false)")
            return sql("ledger", "SELECT current_setting('my.tenant')")

        with around(type(connections["ledger"]), "rollback", lambda original, _: (state.clear(), original())):
            for block in lambda: atomic("ledger"), assent.django.snapshot:
                sql("ledger", "SET my.tenant = 'north'")
                state.clear()
                with suppress(KeyError), block():
                    route()
                    raise KeyError
                self.assertEqual(route(), [("south",)])

    def test_work_that_a_backend_does_before_its_commit_belongs_to_the_transaction(self):
        def audit(original, wrapper):
            sql(wrapper.alias, insert(self.id_))
            if vetoes:
                raise KeyError
            original()

        for vetoes in False, True:
            self.fresh()
            with around(type(connections["shop"]), "commit", audit), suppress(KeyError):
                with atomic("ledger"), atomic("shop"):
                    self.write("ledger")
            self.assertEqual(places(self.id_), [] if vetoes else ["ledger", "shop"])

    def test_a_subclass_of_the_block_works_inside_the_transaction_until_its_end(self):
        class Audited(Atomic):
            def __exit__(block, *error):
                self.write(block.using)
                Atomic.__exit__(block, *error)

        with Cache(), suppress(KeyError), atomic("ledger"):
            with Audited("shop", True, False):
                pass
            raise KeyError
        self.nowhere()

    def test_a_library_that_rejects_a_block_after_the_decision_causes_a_mixed_outcome(self):
        leave = Atomic.__exit__
        with mock.patch.object(Atomic, "__exit__", lambda block, *_: leave(block, KeyError, KeyError(), None)):
            with self.assertRaisesRegex(assent.Mixed, "has committed"), nested():
                self.write("ledger", "shop")
        self.assertEqual(places(self.id_), ["ledger", "shop"])

    def test_an_error_in_the_hook_of_one_alias_does_not_hide_the_commit_from_the_hooks_of_another(self):
        for library in nullcontext, Cache:
            called = []
            with library(), self.assertRaises(KeyError), nested():
                on_commit(lambda called=called: called.append("ledger"), "ledger")
                on_commit(lambda: {}["missing"], "shop")
            self.assertEqual(called, ["ledger"])

    def test_the_hooks_of_a_library_run_before_the_hooks_of_the_application(self):
        # Suor/django-cacheops#228: a task that on_commit() starts reads from the cache before its invalidation.
        def enter(original, block):
            original()
            on_commit(lambda: called.append("invalidation"), block.using)

        called = []
        with around(Atomic, "__enter__", enter), nested():
            for name in "ledger", "shop":
                on_commit(lambda name=name: called.append(name), name)
        self.assertEqual(called, ["invalidation", "invalidation", "shop", "ledger"])

    def test_a_library_sees_an_unknown_outcome_as_a_failed_commit(self):
        # Suor/django-cacheops#399: a library resets its state only after a DatabaseError.
        def leave(original, *_):
            try:
                original()
            except DatabaseError:
                resets.append(True)

        resets = []
        with around(Atomic, "__exit__", leave), self.assertRaises(assent.Unknown), atomic("ledger"):
            on_commit(self.fail, "ledger")
            sql("ledger", "INSERT INTO trial_fatal VALUES (1)")
        self.assertEqual(resets, [True])

    def test_a_connection_that_a_pool_takes_back_inside_a_block_is_free_for_others(self):
        # django/django#17594: close() inside a block returns the connection to the pool.
        with atomic("shop"), atomic("ledger"):
            with mock.patch.object(connections["ledger"], "_close"), closing(connections["ledger"].connection) as lent:
                connections["ledger"].close()
                execute(lent, insert(self.id_))
                lent.commit()
        self.assertEqual(places(self.id_), ["ledger"])

    def test_the_blocks_of_the_orm_join_when_a_library_has_patched_them(self):
        with Cache(), suppress(KeyError), atomic("ledger"):
            Item.objects.using("shop").get_or_create(id=self.id_)
            raise KeyError
        self.nowhere()

    def test_a_block_that_a_unit_test_has_mocked_needs_no_database(self):
        with mock.patch.multiple(Atomic, __enter__=mock.Mock(), __exit__=mock.Mock()):
            with mock.patch.object(connections["shop"], "connect", self.fail):
                connections["shop"].close()
                with atomic("shop"):
                    self.assertFalse(connections["shop"].in_atomic_block)

    def test_a_block_that_is_older_than_the_hooks_joins(self):
        block = atomic("shop")
        block.__class__ = Atomic
        with suppress(KeyError), atomic("ledger"):
            with block:
                self.write("shop")
            raise KeyError
        self.nowhere()


class Hooks(Case):
    def test_the_package_knows_each_module_in_which_django_opens_a_block(self):
        root, found = Path(django.__file__).parent, set()
        for path in (each for part in ("core", "db", "test") for each in (root / part).rglob("*.py")):
            if "atomic(" in (text := path.read_text()) and any(
                    isinstance(node, ast.Call) and ast.unparse(node.func) in ("atomic", "transaction.atomic")
                    for node in ast.walk(ast.parse(text))):
                found.add(".".join(path.relative_to(root.parent).with_suffix("").parts))
        others = {"django.core.handlers.base", internal.TEST_MODULE, *(name for name in found if "sqlite" in name)}
        self.assertEqual(found - others - set(internal.MODULES), set())

    def test_the_shortcut_applies_only_while_no_library_hooks_a_step(self):
        wrapper = connections["ledger"]
        self.assertTrue(shortcut.applies(wrapper, nesting.methods()[1]))
        for owner, name in (Atomic, "__exit__"), (BaseDatabaseWrapper, "_commit"), (wrapper, "set_autocommit"):
            with around(owner, name, None):
                self.assertFalse(shortcut.applies(wrapper, nesting.methods()[1]))
        with mock.patch.object(shortcut, "mark_committed", lambda wrapper: None):
            self.assertFalse(shortcut.is_faithful.__wrapped__())

    def test_a_hook_that_has_no_effect_stops_the_start(self):
        for owner, name, value in ((BaseDatabaseWrapper, "_commit", lambda _: None),
                                   (Atomic, "__init__", nesting.django_init),
                                   (django.db.models.query, "transaction", django.db.transaction)):
            with mock.patch.object(owner, name, value), self.assertRaisesRegex(ImproperlyConfigured, "cannot hook"):
                checks.check_django.__wrapped__()
                checks.check_hooks(nesting.Enlisted)

    def test_a_backend_that_bypasses_its_connection_commits_nothing(self):
        for name, step in ("shop", "_set_autocommit"), ("shop", "_commit"), ("ledger", "_commit"):
            connections[name].ensure_connection()
            self.fresh()
            with mock.patch.object(connections[name], step), self.assertRaisesRegex(Exception, "DB-API|INTRANS"):
                with atomic(name):
                    sql(name, insert(self.id_))
            self.nowhere()


class Driver(Blocks):
    def commits(self):
        """Yields the ways in which a block can commit in PostgreSQL."""
        connections["ledger"].ensure_connection()
        driver = connections["ledger"].connection
        older = connections["ledger"].cursor()
        yield lambda: driver.commit()
        yield lambda: sql("ledger", "COMMIT AND CHAIN")
        yield lambda: older.execute("SELECT 1; COMMIT; BEGIN")

    def test_an_early_commit_of_a_single_alias_is_refused(self):
        for commit in self.commits():
            with self.assertRaisesRegex(RuntimeError, "not allowed"), atomic("ledger"), suppress(RuntimeError):
                self.write("ledger")
                commit()
            self.nowhere()

    def test_an_early_commit_that_bypasses_the_package_is_reported(self):
        for joins, fails in (True, False), (True, True), (False, True), (False, False):
            with self.assertRaisesRegex(assent.Mixed, "TRANSACTION_ENDED: ledger"), atomic("ledger"):
                sql("ledger", insert(self.fresh()))
                type(driver := connections["ledger"].connection).commit(driver)
                self.write("shop") if joins else None
                if fails:
                    raise KeyError
            self.assertEqual(places(self.id_), ["ledger"])

    def test_an_early_rollback_of_a_single_alias_is_refused(self):
        for roll_back in lambda: connections["ledger"].connection.rollback(), lambda: sql("ledger", "ROLLBACK"):
            with self.assertRaisesRegex(RuntimeError, "not allowed"), atomic("ledger"), suppress(RuntimeError):
                self.write("ledger")
                roll_back()
            self.nowhere()

    def test_the_driver_cannot_return_to_autocommit_inside_a_block(self):
        with self.assertRaisesRegex(RuntimeError, "autocommit is not allowed"), atomic("shop"), atomic("ledger"):
            connections["ledger"].connection.autocommit = True
            self.write("shop", "ledger")
        self.nowhere()

    def test_a_transaction_of_the_driver_on_an_unused_connection_is_a_savepoint(self):
        # The conformance suite has psycopg 3 with several aliases.
        connections["ledger"].ensure_connection()
        driver = connections["ledger"].connection
        is_old = not hasattr(driver, "transaction")
        with suppress(KeyError, RuntimeError), atomic("ledger"), atomic("shop") if is_old else nullcontext():
            with driver if is_old else driver.transaction():
                execute(driver, insert(self.id_))
            raise KeyError
        self.nowhere()

    def test_a_block_in_mariadb_or_mysql_can_set_its_isolation_level(self):
        for name in DATABASES[1:]:
            with atomic(name):
                sql(name, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
                count = sql(name, "SELECT count(*) FROM item")
                with atomic(f"plain-{name}"):
                    sql(f"plain-{name}", insert(self.fresh()))
                self.assertEqual(sql(name, "SELECT count(*) FROM item"), count)

    def test_every_rollback_reports_a_write_to_a_non_transactional_table(self):
        for name in DATABASES[1:]:
            for outer, end in ((name, lambda: {}["missing"]), ("ledger", lambda: {}["missing"]),
                               (name, lambda name=name: set_rollback(True, name))):
                with self.assertRaisesRegex(assent.Mixed, f"NOT_TRANSACTIONAL: {name}"), atomic(outer):
                    with atomic(name) if outer != name else nullcontext():
                        sql(name, "INSERT INTO trial_myisam VALUES (1)")
                    end()

    def test_a_lost_reader_does_not_hide_the_commit(self):
        def lose(original, _):
            query("ledger", f"SELECT pg_terminate_backend({session}, {DEADLINE}000)")
            return original()

        for library in nullcontext, Cache:
            with library(), around(assent.Atomic, "_commit_prepared", lose):
                with assent.django.atomic(assent.django.client(), ALIASES, within=DEADLINE) as t:
                    (session,), = sql("ledger", "SELECT pg_backend_pid()")
                    t.put(f"dc1/item/{self.fresh()}", "")
            self.assertEqual(places(self.id_), ["key"])
            connections["ledger"].close_if_unusable_or_obsolete()


class LocalSettings(Case):
    SHOW = ("SELECT current_setting('search_path'), current_user, current_setting('TimeZone'), "
            "coalesce(current_setting('my.tenant', true), '')")
    FIRST_BLOCKS: ClassVar = [
        [("SET LOCAL search_path = north; /* ; */ set local \"my\".Tenant TO 'a;b'", None)],
        [("SET LOCAL SCHEMA 'north'; SET LOCAL TIME ZONE 'Asia/Tokyo'; SET LOCAL ROLE \"trial's tenant\"", None)],
        [("SELECT pg_catalog.set_config('my.tenant', concat('a', ','), true), 'set_config(x, y, true)'", None)],
        [("SELECT %s, set_config(%s, %s, %s)", [1, "search_path", "north", True])],
        [("SELECT set_config(%(name)s::text, 'north', 't')", {"name": "my.tenant"})],
        [("DO $$ BEGIN SET LOCAL my.tenant = 'north'; END $$", None)],
        [("SET my.tenant = 'kept'", None), ("SET LOCAL my.tenant = 'a'", None), ("SET LOCAL my.tenant = 'b'", None)],
        [("SET LOCAL my.tenant = 'a'", None), ("SELECT set_config('my.tenant', 'kept', false)", None)],
        [("SET LOCAL my.tenant = 'a'", None), ("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", None)],
        [("SET LOCAL my.tenant = 'a'", None), ("SET LOCAL no_such_setting = 1", None)],
    ]

    def setUp(self):
        sql("ledger", "RESET my.tenant")

    def in_block(self):
        with atomic("ledger"):
            return sql("ledger", self.SHOW)

    def in_server_cursor(self):
        with connections["ledger"].chunked_cursor() as cursor:
            cursor.execute(self.SHOW)
            return cursor.fetchall()

    def observe(self, outer, statements, later):
        with outer:
            with suppress(DatabaseError), atomic("ledger"), connections["ledger"].cursor() as cursor:
                for statement in statements:
                    cursor.execute(*statement)
                inside = self.in_block()
                self.assertEqual(self.in_block(), inside)
            seen = later()
        seen += sql("ledger", self.SHOW)
        sql("ledger", "RESET my.tenant")
        return seen

    def test_a_local_setting_ends_with_its_inner_block(self):
        for statements in self.FIRST_BLOCKS:
            for later in self.in_block, self.in_server_cursor, lambda: sql("ledger", self.SHOW):
                self.assertEqual(self.observe(atomic("shop"), statements, later),
                                 self.observe(nullcontext(), statements, later), statements)

    def test_a_local_setting_lasts_for_the_blocks_inside_its_own(self):
        with atomic("shop"), atomic("ledger"):
            sql("ledger", "SET LOCAL my.tenant = 'north'")
            with atomic("shop"):
                self.in_block()
            self.assertEqual(self.in_block()[0][-1], "north")

    def test_a_local_setting_from_callproc_ends_with_its_inner_block(self):
        with atomic("shop"):
            with atomic("ledger"), connections["ledger"].cursor() as cursor:
                cursor.callproc("set_config", ["my.tenant", "north", True])
            self.assertEqual(self.in_block()[0][-1], "")

    def test_a_setting_whose_name_is_unknown_allows_no_later_statement(self):
        for later in list, self.in_block:
            refusal = nullcontext() if later is list else self.assertRaisesRegex(RuntimeError, "cannot restore")
            with refusal, atomic("shop"):
                with atomic("ledger"):
                    sql("ledger", insert(self.fresh()))
                    sql("ledger", "SELECT set_config('my.' || 'tenant', 'north', true)")
                with suppress(RuntimeError):
                    later()
            self.assertEqual(places(self.id_), ["ledger"] * (later is list))


class Psycopg2(Case):
    def test_psycopg_2_is_guarded_in_the_same_way(self):
        program = "import sys, unittest, bank; sys.modules['psycopg'] = None; unittest.main('test_django_libraries')"
        done = subprocess.run([sys.executable, "-B", "-c", program, "Driver", "LocalSettings"], text=True,
                              cwd=os.path.dirname(__file__), capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
