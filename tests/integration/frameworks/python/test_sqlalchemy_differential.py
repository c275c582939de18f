"""Random programs for SQLAlchemy's sessions. A failure names its seed, and SAMPLE=SEED repeats it first."""

import itertools
import random
from contextlib import suppress
from functools import partial

import assent.sqlalchemy
from bank import DATABASES, DEADLINE, DRIVERS, GATEWAY, Case, engine, execute, insert, prepared, rows, seeds
from sqlalchemy import Column, String, event, func, select, text
from sqlalchemy.exc import SQLAlchemyError
from sqlalchemy.orm import Session, declarative_base

EVENTS = ("after_begin", "before_flush", "after_flush", "before_commit", "after_commit", "after_rollback",
          "after_soft_rollback", "after_transaction_end", "pending_to_persistent", "persistent_to_transient")
MODELS = {name: type("Item", (declarative_base(),), {"__tablename__": "item", "id": Column(String, primary_key=True)})
          for name in DATABASES}


class Failure(Exception):
    pass


class HookFailure(Exception):
    pass


class Program:
    """Makes its choices while it runs, so two runs that behave alike run the same steps."""

    STEPS = {"nested": 22, "write": 40, "read": 8, "flush": 5, "hook": 10, "fail": 4, "bad_statement": 2,
             "late_violation": 2, "driver_block": 3}

    def __init__(self, seed, prefix, engines, client=None):
        self.dice, self.prefix, self.engines, self.client = random.Random(seed), prefix, engines, client
        self.session = Session(binds={MODELS[name]: each for name, each in engines.items()},
                               twophase=bool(client) and not client._one_phase)
        self.numbers, self.log, self.kept = itertools.count(), [], []
        for name in EVENTS:
            event.listen(self.session, name, partial(self.note, name))

    def note(self, name, *_):
        self.log.append(name if self.session.in_nested_transaction() else f"outer {name}")

    def run(self):
        """Returns the exception, or None."""
        try:
            with self.session, self.session.begin():
                self.body(3)
        except Exception as error:
            return error
        return None

    def body(self, depth):
        for _ in range(self.dice.randint(1, 5)):
            step, = self.dice.choices(list(self.STEPS), self.STEPS.values())
            self.log.append(step)
            if step != "nested":
                getattr(self, step)(self.dice.choice(list(self.engines)))
            elif depth:
                self.nested(depth - 1)

    def nested(self, depth):
        before = len(self.kept)
        try:
            with self.session.begin_nested():
                self.body(depth)
        except (Failure, SQLAlchemyError) as error:
            del self.kept[before:]
            self.log.append(f"caught {type(error).__name__}")
            if self.dice.random() < 0.2:
                raise

    def connection(self, name):
        return self.session.connection({"bind": self.engines[name]})

    def driver(self, name):
        return self.connection(name).connection.dbapi_connection

    def write(self, name):
        id = self.prefix + (number := str(next(self.numbers)))
        self.dice.choice([lambda: self.session.add(MODELS[name](id=id)),
                          lambda: self.connection(name).execute(text(insert(id))),
                          lambda: execute(self.driver(name), insert(id))])()
        self.kept.append(number)

    def read(self, name):
        self.log.append(self.session.scalar(select(func.count(MODELS[name].id)).where(
            MODELS[name].id.startswith(self.prefix))))

    def flush(self, _):
        self.session.flush()

    def hook(self, name):
        def fail(error):
            if not self.session.in_nested_transaction():
                raise error

        moment, hook = self.dice.choice([("before_commit", partial(self.write, name))] * 4 + [
            ("before_commit", partial(fail, Failure)), ("after_commit", partial(fail, HookFailure))])
        event.listen(self.session, moment, lambda _: hook())

    def fail(self, _):
        raise Failure

    def bad_statement(self, name):
        self.connection(name).execute(text("SELECT * FROM missing"))

    def late_violation(self, name):
        if name == "ledger":
            self.connection(name).execute(text("INSERT INTO trial_deferred VALUES (1), (1)"))

    def driver_block(self, name):
        if hasattr(driver := self.driver(name), "transaction"):
            execute(driver, "SELECT 1")
            with driver.transaction(force_rollback=True):
                execute(driver, insert(f"{self.prefix}undone"))


class InSeveralDatabases(Program):
    STEPS = Program.STEPS | {"key": 3, "failing_check": 1, "driver_end": 2}

    def key(self, _):
        assent.sqlalchemy.transaction(self.client, self.session).put(f"dc1/item/{self.prefix}", "")

    def failing_check(self, _):
        assent.sqlalchemy.transaction(self.client, self.session).check("dc1/absent", exists=True)

    def driver_end(self, name):
        driver = self.driver(name)
        with suppress(Exception):
            self.dice.choice([driver.commit, driver.rollback, partial(execute, driver, "COMMIT")])()


class Differential(Case):
    maxDiff = None

    def setUp(self):
        self.setups = []
        for drivers, one_phase in itertools.product(DRIVERS, (True, False)):
            client = assent.Client(GATEWAY, timeout=DEADLINE, one_phase=one_phase)
            plain, enlisted = ({name: engine(name, drivers) for name in DATABASES} for _ in range(2))
            assent.sqlalchemy.enlist(client, enlisted, within=DEADLINE)
            self.setups.append((client, plain, enlisted))
            for each in *plain.values(), *enlisted.values():
                self.addCleanup(each.dispose)

    def observe(self, *arguments):
        program = Program(arguments[0], self.fresh(), *arguments[1:])
        return type(program.run()), rows(self.id_), program.log

    def test_in_one_database_a_session_behaves_as_it_does_without_assent(self):
        for seed in seeds(48):
            client, plain, enlisted = self.setups[seed % len(self.setups)]
            name = DATABASES[seed // len(self.setups) % len(DATABASES)]
            self.assertEqual(self.observe(seed, {name: enlisted[name]}, client),
                             self.observe(seed, {name: plain[name]}), f"seed {seed}")

    def test_in_several_databases_the_answer_and_the_events_of_a_session_match_the_tables(self):
        for seed in seeds(48):
            client, _, engines = self.setups[seed % len(self.setups)]
            program = InSeveralDatabases(seed, self.fresh(), engines, client)
            error = program.run()
            committed, why = error is None or isinstance(error, HookFailure), f"seed {seed}: {error!r}"
            self.assertIsInstance(error, (type(None), Failure, HookFailure, SQLAlchemyError, assent.Aborted)
                                  + (RuntimeError, assent.Mixed) * ("driver_end" in program.log), why)
            self.assertEqual(rows(self.id_), sorted(program.kept) if committed else [], why)
            self.assertEqual("outer after_commit" in program.log, committed, why)
            if not isinstance(error, assent.Mixed):
                self.assertEqual("outer after_rollback" in program.log, not committed, why)
            self.assertEqual({each.pool.checkedout() for each in engines.values()}, {0}, why)
        self.assertEqual(prepared(), [])
