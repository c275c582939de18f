"""The ways to commit a transfer in Python. The script `run` starts this program."""

import asyncio
import sys
import time
import uuid
from functools import partial
from importlib import import_module
from os import environ
from typing import Any, Callable

import assent
import assent.django
import assent.sqlalchemy
import django
import sqlalchemy
from assent.django.config import config
from django.conf import settings
from django.db import connections, transaction
from sqlalchemy.ext.asyncio import AsyncSession, create_async_engine
from sqlalchemy.orm import Session

Transfer = Callable[[str], object]
INSERT = "INSERT INTO transfer VALUES (%s)"
ENGINES = {"ledger": "postgresql", "shop": "mysql"}
loop = asyncio.new_event_loop()


def address(name: str) -> dict[str, Any]:
    parts = {part: environ[f"{name}_{part}".upper()] for part in ("host", "port", "user", "password", "database")}
    return {**parts, "port": int(parts["port"])}


def with_drivers(for_ledger: str, for_shop: str, one_phase: bool) -> Transfer:
    db = assent.Client(environ["ASSENT_URL"], one_phase=one_phase)
    both = {"ledger": import_module(for_ledger).connect(environ["LEDGER_URL"]),
            "shop": import_module(for_shop).connect(**address("shop"))}

    def transfer(id: str) -> None:
        with db.atomic(both):
            for connection in both.values():
                connection.cursor().execute(INSERT % f"'{id}'")
    return transfer


def with_asyncio(connect: Callable[[str], Any], one_phase: bool) -> Transfer:
    """These drivers are only for PostgreSQL, so the participant runs the other statement."""
    db = assent.AsyncClient(environ["ASSENT_URL"], one_phase=one_phase)
    ledger = loop.run_until_complete(connect(environ["LEDGER_URL"]))

    async def transfer(id: str) -> None:
        async with db.atomic(ledger=ledger) as txn:
            await ledger.execute(INSERT % f"'{id}'")
            txn.sql("shop", INSERT % f"'{id}'")
    return lambda id: loop.run_until_complete(transfer(id))


def with_django(one_phase: bool) -> Transfer:
    settings.ASSENT["ONE_PHASE"] = one_phase
    config.cache_clear()

    def transfer(id: str) -> None:
        with transaction.atomic("ledger"), transaction.atomic("shop"):
            for name in ENGINES:
                connections[name].cursor().execute(INSERT, [id])
    return transfer


def with_sqlalchemy(create: Callable[[str], Any], drivers: list[str], one_phase: bool) -> Transfer:
    engines = {name: create(environ[f"{name.upper()}_URL"].replace(":", f"+{driver}:", 1))
               for name, driver in zip(ENGINES, drivers, strict=True)}
    assent.sqlalchemy.enlist(assent.Client(environ["ASSENT_URL"], one_phase=one_phase), engines)

    def transfer(session: Session, id: str) -> None:
        with session, session.begin():
            for engine in engines.values():
                session.execute(sqlalchemy.text(INSERT % ":id"), {"id": id},
                                bind_arguments={"bind": getattr(engine, "sync_engine", engine)})

    if create is create_async_engine:
        return lambda id: loop.run_until_complete(AsyncSession(twophase=True).run_sync(transfer, id))
    return lambda id: transfer(Session(twophase=True), id)


WAYS: dict[str, Callable[[bool], Transfer]] = {
    "psycopg 3, PyMySQL": partial(with_drivers, "psycopg", "pymysql"),
    "psycopg 2, mysqlclient": partial(with_drivers, "psycopg2", "MySQLdb"),
    "Django": with_django,
    "SQLAlchemy": partial(with_sqlalchemy, sqlalchemy.create_engine, ["psycopg", "pymysql"]),
    "SQLAlchemy with asyncio": partial(with_sqlalchemy, create_async_engine, ["asyncpg", "aiomysql"]),
    "psycopg 3 with asyncio, `sql()`": partial(with_asyncio, import_module("psycopg").AsyncConnection.connect),
    "asyncpg, `sql()`": partial(with_asyncio, import_module("asyncpg").connect),
}


def main(count: int) -> None:
    aliases = {name: {"ENGINE": f"django.db.backends.{engine}", "NAME": address(name)["database"],
                      **{part.upper(): value for part, value in address(name).items()}}
               for name, engine in ENGINES.items()}
    settings.configure(DATABASES=dict(aliases, default={}), INSTALLED_APPS=["assent.django"],
                       ASSENT={"DATABASES": {name: name for name in ENGINES}})
    django.setup()
    for way, make in WAYS.items():
        for one_phase in False, True:
            transfer = make(one_phase)
            for _ in range(count):
                id, start = str(uuid.uuid4()), time.monotonic()
                transfer(id)
                print(way, int(one_phase), id, f"{1000 * (time.monotonic() - start):.1f}", sep="\t")


main(int(sys.argv[1]))
