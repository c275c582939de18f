"""Concurrent Django blocks delete and reinsert unique values: replace_rows.py GATEWAY DATABASE SOCKET [ISOLATION]."""

import random
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import django
import pymysql
from django.conf import settings
from django.db import DatabaseError, connection, transaction

THREADS, BLOCKS, CODES = 8, 60, 48
gateway, database, socket, *isolation = sys.argv[1:]
pymysql.install_as_MySQLdb()
settings.configure(
    INSTALLED_APPS=["assent.django"], ASSENT={"URL": gateway, "DATABASES": {database: "default"}, "TIMEOUT": 60},
    DATABASES={"default": {"ENGINE": "django.db.backends.mysql", "HOST": socket, "NAME": "bank", "USER": "app",
                           "PASSWORD": "sesame", "OPTIONS": {"isolation_level": isolation[0]} if isolation else {}}})
django.setup()


def replace(thread: int) -> None:
    for _ in range(BLOCKS):
        code = random.randrange(thread, CODES, THREADS)
        with suppress(DatabaseError), transaction.atomic(), connection.cursor() as cursor:
            cursor.execute("DELETE FROM item WHERE code = %s", [code])
            cursor.execute("INSERT INTO item (code) VALUES (%s)", [code])


list(ThreadPoolExecutor(THREADS).map(replace, range(THREADS)))
