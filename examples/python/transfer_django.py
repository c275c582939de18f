"""Moves money from Alice in PostgreSQL to Bob in MariaDB or MySQL, with Django's ORM.

    transfer_django.py GATEWAY POSTGRESQL_HOST MYSQL_OPTION_FILE AMOUNT

Both databases are called `bank`, need the table account(name, balance), and are the participants `ledger` and
`shop`.
"""

import sys

import assent.django
import django
from django.conf import settings
from django.db import models, transaction

gateway, ledger_host, shop_options, amount = *sys.argv[1:4], int(sys.argv[4])
settings.configure(DATABASES={
    "default": {"ENGINE": "django.db.backends.postgresql", "HOST": ledger_host, "NAME": "bank", "USER": "app"},
    "shop": {"ENGINE": "django.db.backends.mysql", "OPTIONS": {"read_default_file": shop_options}},
}, INSTALLED_APPS=["assent.django"], ASSENT={
    "URL": gateway, "DATABASES": {"ledger": "default", "shop": "shop"},
})
django.setup()


class Account(models.Model):
    name = models.CharField(max_length=40, primary_key=True)
    balance = models.BigIntegerField()

    class Meta:
        app_label = "bank"
        db_table = "account"


with transaction.atomic():
    transaction.on_commit(lambda: print("committed"))
    Account.objects.using("shop").filter(name="bob").update(balance=models.F("balance") + amount)
    Account.objects.filter(name="alice").update(balance=models.F("balance") - amount)
    assent.django.current().add("dc1/transferred", amount)
