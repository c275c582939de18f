"""Stops an application before and after each of its statements and requests, and never restarts it."""

import itertools
import os
import signal
import traceback
import unittest
from contextlib import suppress
from functools import partial
from http.client import HTTPConnection
from unittest import mock

import assent.django
import assent.sqlalchemy
from assent.drivers.psycopg import Psycopg2Branch, PsycopgBranch
from assent.drivers.xa import XaBranch
from bank import ALIASES, DATABASES, DEADLINE, DRIVERS, connect, db, engine, execute, insert, prepared, query
from django.db import connections
from harness import eventually, fresh
from sqlalchemy import text
from sqlalchemy.orm import Session

WITHIN = 2


def dbapi(drivers, id, step, within):
    c = {name: connect(name, drivers) for name in DATABASES}
    with db.atomic(c, within=within) as t:
        t.put(f"dc1/item/{id}", "")
        for connection in c.values():
            execute(connection, insert(id))
        step()


def session(drivers, id, step, within):
    engines = {name: engine(name, drivers) for name in DATABASES}
    assent.sqlalchemy.enlist(db, engines, within=within)
    with Session(twophase=True) as session, session.begin():
        assent.sqlalchemy.transaction(db, session).put(f"dc1/item/{id}", "")
        for each in engines.values():
            session.execute(text(insert(id)), bind_arguments={"bind": each})
        step()


def django(id, step, within):
    with assent.django.atomic(db, ALIASES, within=within) as t:
        t.put(f"dc1/item/{id}", "")
        for name in DATABASES:
            execute(connections[name], insert(id))
        step()


class Fault:
    """Strikes at the step with the given number. A step follows each statement, connect, request and response."""

    def __init__(self, strike, number):
        self.strike, self.left, self.names = strike, number, []

    def step(self):
        self.left -= 1
        if self.left == -1:
            self.strike()

    def run(self, application, id, within):
        execute_all = XaBranch.execute

        def execute_each(branch, *statements):
            self.names.append(branch.branch.name)
            for statement in statements:
                execute_all(branch, statement)
                self.step()

        def stepping_in(kind):
            async def call(branch, statements, original=kind.execute):
                self.names.append(branch.branch.name)
                rows = await original(branch, statements)
                self.step()
                return rows
            return mock.patch.object(kind, "execute", call)

        def stepping(method):
            def call(connection, *arguments):
                self.sent |= arguments[:1] == ("PUT",)
                result = method(connection, *arguments)
                self.step()
                return result
            return call

        send = stepping(HTTPConnection.request)

        def request(connection, *arguments):
            if connection.sock is None:
                connection.connect()
            send(connection, *arguments)

        self.sent = False
        with mock.patch.object(XaBranch, "execute", execute_each), mock.patch(
                "assent.transport.http.has_ended", return_value=True), mock.patch.multiple(
                HTTPConnection, connect=stepping(HTTPConnection.connect), request=request,
                getresponse=stepping(HTTPConnection.getresponse)), stepping_in(PsycopgBranch), stepping_in(
                Psycopg2Branch):
            application(id, self.step, within)


class Injected(Exception):
    pass


def throw():
    raise Injected


STRIKES = {"exception": throw, "interrupt": partial(signal.raise_signal, signal.SIGINT)}
STRUCK, UNHARMED, WRONG = 0, 1, 2


def in_child(application, id, strike, number):
    signal.signal(signal.SIGINT, signal.default_int_handler)
    fault = Fault(STRIKES[strike], number)
    try:
        with suppress(KeyboardInterrupt, assent.Aborted):  # A slow machine may exceed WITHIN.
            fault.run(application, id, WITHIN)
    except Injected:
        assert not fault.sent, "the application's exception hides a commit request"
    except assent.Unknown as unknown:
        assert isinstance(unknown.__cause__, Injected) and unknown.reason == "INTERRUPTED" and unknown.id
    if not fault.sent:
        assert not set(fault.names) & set(prepared()), "a branch was left prepared"
    return STRUCK if fault.left < 0 else UNHARMED


def at_every_step(application, prefix):
    """Returns the number of steps at which each kind of fault struck."""
    counts = []
    for strike in STRIKES:
        for number in itertools.count():
            if (child := os.fork()) == 0:
                try:
                    os._exit(in_child(application, f"{prefix}-{strike}-{number}", strike, number))
                except BaseException:
                    traceback.print_exc()
                    os._exit(WRONG)
            status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
            assert status != WRONG, f"{strike} at step {number}"
            if status == UNHARMED:
                counts.append(number)
                break
    return counts


class EveryStep(unittest.TestCase):
    def check(self, application):
        prefix = fresh()
        self.assertGreater(min(at_every_step(application, prefix)), 4 * len(DATABASES))
        application(f"{prefix}-unharmed", lambda: None, DEADLINE)
        connections.close_all()
        eventually(lambda: not prepared())
        keys = sorted(entry.key.decode().removeprefix("dc1/item/") for entry in db.scan(f"dc1/item/{prefix}"))
        self.assertIn(f"{prefix}-unharmed", keys)
        for name in DATABASES:
            rows = query(name, f"SELECT id FROM item WHERE id LIKE '{prefix}%' FOR UPDATE")
            self.assertEqual(sorted(id for id, in rows), keys, name)

    def test_psycopg_and_pymysql_survive_a_fault_at_every_step(self):
        self.check(partial(dbapi, DRIVERS[0]))

    def test_psycopg2_and_mysqlclient_survive_a_fault_at_every_step(self):
        self.check(partial(dbapi, DRIVERS[1]))

    def test_sqlalchemy_survives_a_fault_at_every_step(self):
        self.check(partial(session, DRIVERS[0]))

    def test_django_survives_a_fault_at_every_step(self):
        self.check(django)


def load_tests(loader, tests, pattern):
    """Selects a sample of the applications. STRIDE=1 selects both pairs of plain drivers, and one framework."""
    names, sample = loader.getTestCaseNames(EveryStep), int(os.environ["SAMPLE"])
    stride = min(int(os.environ.get("STRIDE", len(names))), len(names))
    chosen = names[sample % stride::stride]
    if stride == 1:
        frameworks = [name for name in names if "psycopg" not in name]
        chosen = [name for name in names if name not in frameworks] + [frameworks[sample % len(frameworks)]]
    return unittest.TestSuite(map(EveryStep, chosen))
