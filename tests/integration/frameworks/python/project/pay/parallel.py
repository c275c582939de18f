"""Tests for two workers. They use only PostgreSQL, because Django needs mysqldump to clone the other database."""

import assent.django
from django import test
from django.db import transaction

from .models import Payment


class First(test.TransactionTestCase):
    def test_event(self):
        with transaction.atomic():
            Payment.objects.create(id=1)
            assent.django.current().event("dc1/payments", "1", "paid", "30")
        self.assertEqual(Payment.objects.count(), 1)


class Second(First):
    pass
