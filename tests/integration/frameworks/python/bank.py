"""Connections of every driver and framework to the test's databases, and checks of what these contain."""

import os
import unittest
import uuid
from contextlib import closing
from functools import cache

import assent
import django
import MySQLdb
import psycopg
import psycopg2
import pymysql
import sqlalchemy
from django.conf import settings
from sqlalchemy.ext.asyncio import create_async_engine

WORK, GATEWAY, LEDGER = (os.environ[name] for name in ("WORK", "GATEWAY", "LEDGER"))
DATABASES = os.environ["DATABASES"].split()
DEADLINE = int(os.environ["DEADLINE"])
LEDGER_ADDRESS = {"HOST": "127.0.0.1", "PORT": os.environ["TLS_PORT"]} if "TLS_PORT" in os.environ else {
    "HOST": f"{WORK}/ledger"}
DRIVERS = [(psycopg, pymysql), (psycopg2, MySQLdb)]
db = assent.Client(GATEWAY, timeout=DEADLINE)

# Each database also has an alias that Assent does not manage.
settings.configure(DATABASES={"default": {}} | {
    prefix + name: {"ENGINE": "django.db.backends.postgresql", "NAME": "bank", "USER": "app", **LEDGER_ADDRESS}
    if name == "ledger" else
    {"ENGINE": "django.db.backends.mysql", "OPTIONS": {"read_default_file": f"{WORK}/{name}.options"}}
    for name in DATABASES for prefix in ("", "plain-")}, INSTALLED_APPS=["assent.django"],
    ASSENT={"URL": GATEWAY, "DATABASES": {name: name for name in DATABASES}, "TIMEOUT": DEADLINE, "WITHIN": 600})
django.setup()
ALIASES = {name: name for name in DATABASES}


def connect(name, drivers=DRIVERS[0]):
    if name == "ledger":
        return drivers[0].connect(LEDGER)
    return drivers[1].connect(read_default_file=f"{WORK}/{name}.options")


def engine(name, drivers=DRIVERS[0]):
    if name == "ledger":
        return sqlalchemy.create_engine(LEDGER.replace(":", f"+{drivers[0].__name__}:", 1))
    return sqlalchemy.create_engine(f"mysql+{drivers[1].__name__.lower()}://?read_default_file={WORK}/{name}.options")


def async_engine(name, drivers):
    if name != "ledger":
        return create_async_engine(f"mysql+{drivers[1]}://app:sesame@/bank?unix_socket={WORK}/{name}/socket")
    options = {"server_settings": {"options": os.environ.get("PGOPTIONS", "")}} if drivers[0] == "asyncpg" else {}
    return create_async_engine(LEDGER.replace(":", f"+{drivers[0]}:", 1), connect_args=options)


def execute(connection, statement):
    with closing(connection.cursor()) as cursor:
        cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else None


def query(name, statement):
    with closing(connect(name)) as connection:
        return execute(connection, statement)


def insert(id):
    return f"INSERT INTO item VALUES ('{id}')"


def prepared():
    return [row[-1] if isinstance(row[-1], str) else row[-1].decode() for name in DATABASES
            for row in query(name, "SELECT gid FROM pg_prepared_xacts" if name == "ledger" else "XA RECOVER")]


def places(id):
    """Returns the databases that have the row, and "key" if the key exists."""
    found = [name for name in DATABASES if query(name, f"SELECT id FROM item WHERE id = '{id}'")]
    return found + ["key"] * (db.get(f"dc1/item/{id}") is not None)


@cache
def observer(name):
    connection = connect(name)
    setattr(connection, "autocommit", True) if name == "ledger" else connection.autocommit(True)
    return connection


def rows(prefix):
    """Returns the rest of each id that begins with the prefix, in all databases."""
    return sorted(id.removeprefix(prefix) for name in DATABASES
                  for id, in execute(observer(name), f"SELECT id FROM item WHERE id LIKE '{prefix}%'"))


def seeds(count):
    """STRIDE=1 multiplies the number of seeds."""
    first = int(os.environ["SAMPLE"])
    return range(first, first + count * (5 if os.environ.get("STRIDE") == "1" else 1))


class Case(unittest.TestCase):
    def fresh(self):
        self.id_ = uuid.uuid4().hex
        return self.id_

    def everywhere(self):
        self.assertEqual(places(self.id_), [*DATABASES, "key"])

    def nowhere(self):
        self.assertEqual((places(self.id_), prepared()), ([], []))
