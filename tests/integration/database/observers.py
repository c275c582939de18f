"""Requires that a table is combined only if nothing in its schema can observe a group.

    observers.py GATEWAY DATABASE...
"""

import http.client
import json
import os
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from servers import column, sql

GATEWAY, DATABASES = sys.argv[1], sys.argv[2:]
DEADLINE = int(os.environ["DEADLINE"])

TABLE = "CREATE TABLE @ (id varchar(40) PRIMARY KEY"
CHILD = "CREATE TABLE @_child (id varchar(40) PRIMARY KEY REFERENCES @"
INSERT = "INSERT INTO @ (id) VALUES (?)"
UPDATE, DELETE = "UPDATE @ SET id = id WHERE id = ?", "DELETE FROM @ WHERE id = ?"


def trigger(table):
    return f"CREATE TRIGGER @ AFTER INSERT OR DELETE ON {table} FOR EACH ROW EXECUTE FUNCTION idle()"


# Each case has a schema, the statements that must be combined, and those that must not. @ is a name of its own.
POSTGRESQL = [
    (f"{TABLE}, n serial CHECK (n > 0), u text DEFAULT gen_random_uuid()); {CHILD} ON DELETE CASCADE)",
     [INSERT, DELETE], []),
    (f"{TABLE}); {trigger('@')}", [], [INSERT]),
    (f"{TABLE}); CREATE RULE @ AS ON DELETE TO @ DO ALSO DELETE FROM entry WHERE false", [], [DELETE]),
    (f"{TABLE}); CREATE VIEW @_view AS TABLE @", [], ["DELETE FROM @_view WHERE id = ?"]),
    (f"{TABLE}); ALTER TABLE @ ENABLE ROW LEVEL SECURITY", [], [INSERT]),
    (f"{TABLE}, at timestamptz DEFAULT now())", [UPDATE], [INSERT, "UPDATE @ SET at = DEFAULT WHERE id = ?"]),
    (f"{TABLE}, at timestamptz DEFAULT CURRENT_TIMESTAMP)", [], [INSERT]),
    (f"{TABLE}, at timestamptz DEFAULT 'now'::text::timestamptz)", [], [INSERT]),
    (f"CREATE DOMAIN @_xid AS bigint DEFAULT txid_current(); {TABLE}, x @_xid)", [], [INSERT]),
    (f"{TABLE} CHECK (txid_current() > 0))", [], [INSERT]),
    (f"{TABLE}); {CHILD} ON DELETE CASCADE);"
     f"CREATE TABLE @_leaf (id varchar(40) REFERENCES @_child ON DELETE SET NULL); {trigger('@_leaf')}",
     [INSERT, UPDATE], [DELETE]),
    (f"{TABLE}); {CHILD} ON UPDATE CASCADE); {trigger('@_child')}", [INSERT], [UPDATE]),
    (f"{TABLE}) PARTITION BY LIST (id); CREATE TABLE @_part PARTITION OF @ DEFAULT; {trigger('@_part')}", [], [INSERT]),
]
MYSQL = [
    (f"{TABLE}, at timestamp(6) DEFAULT now(6))", [INSERT, "DELETE FROM bank.`@` WHERE id = ?"], []),
    (f"{TABLE}); CREATE TRIGGER @ BEFORE DELETE ON @ FOR EACH ROW DO 1", [], [DELETE]),
    (f"{TABLE}); CREATE VIEW @_view AS SELECT id FROM @", [], ["INSERT INTO @_view VALUES (?)"]),
]
MARIADB = [*MYSQL, (f"{TABLE}) WITH SYSTEM VERSIONING", [], [INSERT])]


def burst(transactions):
    """Sends the transactions at the same moment. Each answer also has its header Assent-Group."""
    links = [http.client.HTTPConnection(GATEWAY.removeprefix("http://")) for _ in transactions]
    for link in links:
        link.connect()
    for link, ops in zip(links, transactions, strict=True):
        link.request("PUT", f"/v1/txn/{uuid.uuid4()}?timeout={DEADLINE}s", json.dumps({"ops": ops}),
                     {"Content-Type": "application/json", "Assent-Combine": "true"})
    responses = [link.getresponse() for link in links]
    return [json.load(each) | {"group": each.headers["Assent-Group"]} for each in responses]


def groups(database, statement):
    """Runs the statement for several new ids, and returns the header of each."""
    ids = [str(uuid.uuid4()) for _ in range(12)]
    answers = burst([[sql(database, statement, id, rows=None)] for id in ids])
    assert all(answer["status"] == "committed" for answer in answers), answers
    return {id: answer["group"] for id, answer in zip(ids, answers, strict=True)}


def repeat(what):
    """Yields until the caller leaves the loop. A busy machine can keep groups from forming for a while."""
    until = time.monotonic() + DEADLINE
    while time.monotonic() < until:
        yield
    sys.exit(f"it has not happened that {what}")


def require(database, statement, combines):
    for _ in repeat(f"{statement} in {database} is {'combined' if combines else 'refused'}"):
        found = set(groups(database, statement).values())
        assert combines or all(each.startswith("1;") for each in found), (database, statement, found)
        if any(each.isdigit() if combines else each == "1;reason=table" for each in found):
            return


def create(database, schema):
    name = f"t{uuid.uuid4().hex[:8]}"
    for statement in schema.replace("@", name).split(";"):
        column(database, statement)
    return name


def a_new_trigger_never_sees_a_group(database):
    name = create(database, f"{TABLE}); CREATE TABLE @_seen (id varchar(40))")
    insert, body = INSERT.replace("@", name), f"INSERT INTO {name}_seen VALUES (NEW.id)"
    if database == "ledger":
        column(database, f"CREATE FUNCTION {name}() RETURNS trigger LANGUAGE plpgsql "
                         f"AS 'BEGIN {body}; RETURN NULL; END'")
        body = f"EXECUTE FUNCTION {name}()"
    require(database, insert, True)
    with ThreadPoolExecutor(1) as other:
        creation = other.submit(column, database, f"CREATE TRIGGER {name} AFTER INSERT ON {name} FOR EACH ROW {body}")
        found = {}
        for _ in repeat(f"{database} refuses the table after its trigger is created"):
            found |= groups(database, insert)
            if "1;reason=table" in found.values():
                break
        creation.result()
    seen = [found[id] for id in column(database, f"SELECT id FROM {name}_seen")]
    assert seen and all(each.startswith("1;") for each in seen), (database, seen)


def a_trigger_that_was_waiting_during_the_inspection_never_sees_a_group(database):
    name = create(database, f"{TABLE}); CREATE TABLE @_seen (id varchar(40))")
    running = "SELECT 1 FROM information_schema.processlist WHERE info LIKE '{}%'"
    with ThreadPoolExecutor(2) as other:
        for statement in (f"INSERT INTO {name} VALUES (SLEEP(0.5))",
                          f"CREATE TRIGGER {name} AFTER INSERT ON {name} FOR EACH ROW "
                          f"INSERT INTO {name}_seen VALUES (NEW.id)"):
            begun = other.submit(column, database, statement)
            for _ in repeat(f"{statement} has begun"):
                if begun.done() or column(database, running.format(statement)):
                    break
        found = groups(database, INSERT.replace("@", name))
    seen = [found[id] for id in column(database, f"SELECT id FROM {name}_seen")]
    assert all(each.startswith("1;") for each in seen), (database, seen)


def a_harmless_change_does_not_end_combining(database):
    name = create(database, f"{TABLE})")
    update = UPDATE.replace("@", name)
    require(database, update, True)
    column(database, f"ALTER TABLE {name} ADD n int CHECK (n > 0)")
    require(database, update, True)


def a_table_without_features_is_checked_after_each_group():
    for change in (trigger("@"), "ALTER TABLE @ ADD CHECK (txid_current() > 0)",
                   "ALTER TABLE @ ENABLE ROW LEVEL SECURITY",
                   f"CREATE TABLE @_heir () INHERITS (@); {trigger('@_heir')}"):
        name = create("ledger", f"{TABLE})")
        require("ledger", DELETE.replace("@", name), True)
        column("ledger", change.replace("@", name))
        require("ledger", DELETE.replace("@", name), False)


def no_member_satisfies_the_deferred_constraint_of_another():
    name = create("ledger", f"{TABLE}); {CHILD} INITIALLY DEFERRED)")
    insert = INSERT.replace("@", name)
    for _ in range(3):
        require("ledger", insert, True)
        ids = [str(uuid.uuid4()) for _ in range(8)]
        # Each child has its parent only while the two members share a transaction.
        child = [[sql("ledger", f"INSERT INTO {name}_child VALUES (?)", ids[n]), sql("ledger", insert, ids[n ^ 1])]
                 for n in range(len(ids))]
        assert {answer.get("sqlstate") for answer in burst(child)} == {"23503"}


def a_parameter_for_the_current_time_runs_alone():
    name = create("ledger", "CREATE TABLE @ (during tstzrange)")
    answers = burst([[sql("ledger", f"INSERT INTO {name} VALUES (?)", "[now,)")]] * 4)
    assert {answer["group"] for answer in answers} == {"1;reason=statement"}, answers


def main():
    if DATABASES[0] == "blind":
        require(DATABASES[1], INSERT.replace("@", "entry"), False)
        return
    column("ledger", "CREATE FUNCTION idle() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END'")
    for database in DATABASES:
        for schema, combined, alone in {"ledger": POSTGRESQL, "shop": MARIADB, "depot": MYSQL}[database]:
            name = create(database, schema)
            for statement in combined + alone:
                require(database, statement.replace("@", name), statement in combined)
        a_new_trigger_never_sees_a_group(database)
        a_harmless_change_does_not_end_combining(database)
        if database != "ledger":
            a_trigger_that_was_waiting_during_the_inspection_never_sees_a_group(database)
    a_table_without_features_is_checked_after_each_group()
    no_member_satisfies_the_deferred_constraint_of_another()
    a_parameter_for_the_current_time_runs_alone()


if __name__ == "__main__":
    main()
