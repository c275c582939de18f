from contextlib import suppress

import assent.django
from django import test
from django.db import IntegrityError, connections, transaction

from .models import Payment


def counts():
    return [Payment.objects.using(alias).count() for alias in connections]


class InBothKinds:
    databases = "__all__"

    def test_request(self):
        self.client.post("/pay")
        self.assertEqual(counts(), [1, 1])

    def test_inner_block_rolls_back_with_the_outer_one(self):
        with suppress(KeyError), transaction.atomic(durable=True):
            with transaction.atomic("shop"):
                Payment.objects.using("shop").create(id=1)
            raise KeyError
        self.assertEqual(counts(), [0, 0])

    def test_call_outside_any_block_of_its_alias_commits_at_once(self):
        with suppress(KeyError), transaction.atomic():
            Payment.objects.using("shop").get_or_create(id=1)
            raise KeyError
        self.assertEqual(counts(), [0, 1])

    def test_queries_are_counted_as_without_assent(self):
        for alias in connections:
            with self.assertNumQueries(3, using=alias), transaction.atomic(alias):
                Payment.objects.using(alias).count()

    def test_keys(self):
        key = f"dc1/{self.id()}"
        with assent.django.atomic(assent.django.client(), ledger="default") as t:
            Payment.objects.create(id=1)
            t.add(key, 1)
        with transaction.atomic():
            assent.django.current().add(key, 1)
        entry = assent.django.client().get(key)
        self.assertEqual((counts(), entry and entry.text), ([1, 0], None if isinstance(self, test.TestCase) else "2"))


class RolledBack(InBothKinds, test.TestCase):
    def test_hooks_can_be_captured(self):
        with self.captureOnCommitCallbacks() as hooks, transaction.atomic():
            transaction.on_commit(self.fail)
        self.assertEqual(hooks, [self.fail])


class Committed(InBothKinds, test.TransactionTestCase):
    def test_request_with_a_deferred_violation(self):
        self.assertRaises(IntegrityError, self.client.post, "/pay", {"refunds": 7})
        self.assertEqual(counts(), [0, 0])
