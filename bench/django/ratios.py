"""Alternates transactions of one ORM call with and without Assent, on the same sessions, and prints their medians.

    ratios.py POSTGRESQL_PORT MARIADB_PORT GATEWAY SECONDS
"""

import sys
import time
from contextlib import ExitStack
from statistics import median
from typing import Any, Callable

import django
from django.conf import settings
from django.db import connections, models, transaction

# This copy of Django's block is made before Assent is installed.
Plain = type("Plain", (transaction.Atomic,),
             {name: vars(transaction.Atomic)[name] for name in ("__enter__", "__exit__")})
SERVERS = {
    "PostgreSQL": {"ENGINE": "django.db.backends.postgresql", "PORT": sys.argv[1], "NAME": "postgres",
                   "USER": "postgres"},
    "MariaDB": {"ENGINE": "django.db.backends.mysql", "PORT": sys.argv[2], "NAME": "bench", "USER": "root"}}
VARIANTS = {"plain ": Plain, "": transaction.Atomic}  # The block for each prefix of an alias.
settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.dummy"}} | {
        prefix + name: {**server, "HOST": "127.0.0.1"} for name, server in SERVERS.items() for prefix in VARIANTS},
    INSTALLED_APPS=["assent.django"],
    ASSENT={"URL": sys.argv[3], "DATABASES": {"ledger": "PostgreSQL", "shop": "MariaDB"}})
django.setup()


class Account(models.Model):
    id = models.IntegerField(primary_key=True)
    balance = models.BigIntegerField()

    class Meta:
        app_label = "bench"
        db_table = "account"


def read(accounts: Any) -> None:
    accounts.get(id=1)


def write(accounts: Any) -> None:
    accounts.filter(id=1).update(balance=models.F("balance") + 1)


def medians_us(work: Callable[[Any], None], server: str, opened: list[str]) -> list[float]:
    times: dict[str, list[float]] = {prefix: [] for prefix in VARIANTS}
    end = time.monotonic() + float(sys.argv[4])
    while time.monotonic() < end:
        for prefix, block in VARIANTS.items():
            start = time.perf_counter()
            with ExitStack() as blocks:
                for name in opened:
                    blocks.enter_context(block(prefix + name, True, False))
                work(Account.objects.using(prefix + server))
            times[prefix].append(time.perf_counter() - start)
    return [median(each) * 1e6 for each in times.values()]


def main() -> None:
    for server in SERVERS:
        for prefix in VARIANTS:
            connections[prefix + server].ensure_connection()
        connections["plain " + server].connection = connections[server].connection
    print("| Database | Transaction | Aliases in a block | Django | With Assent | Ratio |\n|---|---|---|---|---|---|")
    for both in False, True:
        for server in SERVERS:
            for work in write, read:
                plain, ours = medians_us(work, server, list(SERVERS) if both else [server])
                print(f"| {server} | {work.__name__} | {1 + both} "
                      f"| {plain:.0f} µs | {ours:.0f} µs | {ours / plain:.2f} |")


main()
