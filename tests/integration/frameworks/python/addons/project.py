"""A project with one add-on. Its transfers commit in PostgreSQL and MariaDB, in two phases."""

import os
import unittest
import uuid
from contextlib import contextmanager, suppress

import assent.django
import django
from django.conf import settings
from django.db import IntegrityError, connections, models, transaction

WORK = os.environ["WORK"]
ALIASES = ("default", "shop")


def start(apps, engine="django.db.backends.postgresql", atomic_requests=False, **more):
    """Returns the model of the table `item`."""
    common = {"NAME": "bank", "USER": "app", "PASSWORD": "sesame", "ATOMIC_REQUESTS": atomic_requests}
    settings.configure(
        DATABASES={"default": {**common, "ENGINE": engine, "HOST": f"{WORK}/ledger"},
                   "shop": {**common, "ENGINE": "django.db.backends.mysql", "HOST": f"{WORK}/shop/socket"}},
        INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", *apps], SECRET_KEY="test",
        ASSENT={"URL": os.environ["GATEWAY"], "DATABASES": {"ledger": "default", "shop": "shop"}, "ONE_PHASE": True,
                "WITHIN": int(os.environ["DEADLINE"])}, **more)
    django.setup()

    class Item(models.Model):
        id = models.CharField(max_length=80, primary_key=True)

        class Meta:
            app_label, db_table = "auth", "item"  # Some add-ons need the label of an installed application.

    return Item


def sql(alias, statement):
    with connections[alias].cursor() as cursor:
        cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else None


class Case(unittest.TestCase):
    def transfers(self):
        """Yields a block for each way in which a transfer can end, and whether it commits."""
        @contextmanager
        def transfer(end, explicit):
            self.id_ = uuid.uuid4().hex
            with suppress(KeyError, IntegrityError, assent.Aborted):
                if explicit:
                    with assent.django.atomic(assent.django.client(), ledger="default", shop="shop") as t:
                        yield
                        end(t)
                else:
                    with transaction.atomic():
                        with transaction.atomic("shop"):
                            yield
                        end(assent.django.current())

        for explicit in False, True:
            yield transfer(lambda t: {}["missing"], explicit), False
            yield transfer(lambda t: t.check("dc1/absent", exists=True), explicit), False
            yield transfer(lambda t: sql("default", "INSERT INTO trial_deferred VALUES (1), (1)"), explicit), False
            yield transfer(lambda t: None, explicit), True

    def stored(self, alias):
        return bool(sql(alias, f"SELECT 1 FROM item WHERE id = '{self.id_}'"))

    def check_cache(self, item):
        def count(alias):
            return len(item.objects.using(alias).filter(id=self.id_))

        for transfer, commits in self.transfers():
            with transfer:
                for alias in ALIASES:
                    self.assertEqual(count(alias), 0)
                    item.objects.using(alias).create(id=self.id_)
                    self.assertEqual(count(alias), 1)
            self.assertEqual([(count(alias), self.stored(alias)) for alias in ALIASES], [(commits, commits)] * 2)
            with connections["shop"].execute_wrapper(lambda *_: self.fail("the query is not cached")):
                count("shop")

        self.id_ = uuid.uuid4().hex
        self.assertEqual([count(alias) for alias in ALIASES], [0, 0])
        transfer = assent.django.client().txn()
        for database in "ledger", "shop":
            transfer.sql(database, f"INSERT INTO item VALUES ('{self.id_}')")
        transfer.commit()
        with suppress(KeyError), assent.django.snapshot(limit=5):
            self.assertEqual([count(alias) for alias in ALIASES], [1, 1])
            raise KeyError
        self.assertEqual([count(alias) for alias in ALIASES], [0, 0], "the cache is in use again")
