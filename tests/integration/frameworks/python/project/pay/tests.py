from contextlib import suppress

import assent.django
from django import test
from django.db import IntegrityError, connections, transaction

from .models import Payment


def counts():
    return [Payment.objects.using(alias).count() for alias in connections]


def pay(order, row, in_own_block=False, then=None):
    def work(_):
        if in_own_block:
            assent.django.current().id = order
        for alias in connections:
            with transaction.atomic(alias):
                Payment.objects.using(alias).create(id=row)
        if then:
            then()

    db = assent.django.client()
    try:
        db.retry(transaction.atomic if in_own_block else lambda: block(id=order), work)
        return "paid"
    except assent.Refused as error:
        return error.reason


def block(**options):
    return assent.django.atomic(assent.django.client(), ledger="default", shop="shop", **options)


class InBothKinds:
    databases = "__all__"

    def test_an_id_pays_once(self):
        self.assertRaises(ZeroDivisionError, pay, "order-1", 1, then=lambda: 1 / 0)
        answers = [pay("order-1", 1), pay("order-1", 2), pay("order-1", 3, True), pay("order-1", 1, True)]
        self.assertEqual((answers, counts()), (["paid"] + ["ID_REUSED"] * 3, [1, 1]))

    def test_an_id_pays_once_again(self):
        self.assertEqual([pay("order-1", 1, True), pay("order-1", 2), counts()], ["paid", "ID_REUSED", [1, 1]])

    def test_the_failure_of_a_joined_block_fails_the_outer_one(self):
        for outer in block, transaction.atomic:
            with self.assertRaisesRegex(assent.Aborted, "ROLLED_BACK"), outer():
                Payment.objects.create(id=1)
                with suppress(KeyError), block():
                    Payment.objects.using("shop").create(id=1)
                    raise KeyError
            self.assertEqual(counts(), [0, 0])

    def test_request(self):
        self.client.post("/pay")
        self.assertEqual(counts(), [1, 1])

    def test_inner_block_rolls_back_with_the_outer_one(self):
        with suppress(KeyError), transaction.atomic(durable=True):
            with transaction.atomic("shop"):
                Payment.objects.using("shop").create(id=1)
            raise KeyError
        self.assertEqual(counts(), [0, 0])

    def test_call_outside_any_block_of_its_alias_joins(self):
        with suppress(KeyError), transaction.atomic():
            Payment.objects.using("shop").get_or_create(id=1)
            raise KeyError
        self.assertEqual(counts(), [0, 0])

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
        is_sent = not isinstance(self, test.TestCase) and connections["shop"].vendor != "sqlite"
        self.assertEqual((counts(), entry and entry.text), ([1, 0], "2" if is_sent else None))


class ClassData(test.TestCase):
    databases = "__all__"

    @classmethod
    def setUpTestData(cls):
        pay("order-1", 1)

    def test_an_id_lasts_as_long_as_its_rows(self):
        self.assertEqual(pay("order-1", 2), "ID_REUSED")


class RolledBack(InBothKinds, test.TestCase):
    def test_hooks_can_be_captured(self):
        with self.captureOnCommitCallbacks() as hooks, transaction.atomic():
            transaction.on_commit(self.fail)
        self.assertEqual(hooks, [self.fail])


class Committed(InBothKinds, test.TransactionTestCase):
    def test_request_with_a_deferred_violation(self):
        self.assertRaises(IntegrityError, self.client.post, "/pay", {"refunds": 7})
        self.assertEqual(counts(), [0, 0])
