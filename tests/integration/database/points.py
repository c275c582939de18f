"""Reads at consistent points while members.py writes. ../members.sh sets the environment."""

import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from members import CHOSEN, DATABASES, GATEWAY, KEYS, SQL_ERRORS, WORK, call, connect, recorded, run

import assent

ACCOUNTS, MONEY = int(os.environ.get("ACCOUNTS", "0")), 100  # These describe the bank of assent-chaos.


def column(connection, query):
    cursor = connection.cursor()
    cursor.execute(query)
    return [row[0] for row in cursor.fetchall()]


def verdict(connections, keys):
    counts = [column(each, "SELECT count(*) FROM joined")[0] for each in connections]
    if KEYS:
        counts.append(len(list(keys.scan(KEYS))))
    if ACCOUNTS:
        money = [int(entry.value) for entry in keys.scan("p/")]
        money += [balance for each in connections for balance in column(each, "SELECT balance FROM assent_chaos")]
        if (len(money), sum(money)) != (ACCOUNTS, ACCOUNTS * MONEY):
            return f"wrong total {sum(money)} in {len(money)} accounts"
    state = hash(tuple(money)) if ACCOUNTS else 0
    return f"right {counts[0]} {state}" if len(set(counts)) == 1 else f"wrong members {counts}"


def read_until_stopped(at_points):
    db, connections = assent.Client(GATEWAY, timeout=3), {}
    while not (WORK / "members.stop").exists():
        try:
            connections = connections or {name: connect(name) for name in DATABASES}
            if at_points:
                with db.snapshot(**connections) as point:
                    line = "point " + verdict(connections.values(), point)
            else:
                line = "plain " + verdict(connections.values(), db)
        except (assent.Error, *SQL_ERRORS) as error:
            line, connections = f"failed {error!r}", {}
        with (WORK / "points").open("a") as file:
            file.write(line + "\n")
        time.sleep(float(os.environ.get("POINT_PAUSE", "0.1")) if line.startswith("point") else 0.2)


def load(readers):
    """Appends one line for each read to $WORK/points. One more reader does without points."""
    list(ThreadPoolExecutor(int(readers) + 1).map(read_until_stopped, [False] + [True] * int(readers)))


def example():
    exec(sys.stdin.read(), {"db": assent.Client(GATEWAY, timeout=60)} | {name: connect(name) for name in DATABASES})


def restored(timestamp):
    """Exactly the members that committed up to the timestamp have rows, a key, a receipt and that outcome."""
    db = assent.Client(GATEWAY, timeout=60)
    committed = [member for member in recorded() if member["status"] == "committed"]
    kept = sorted(member["id"] for member in committed if int(member["timestamp"]) <= int(timestamp))
    assert 0 < len(kept) < len(committed), (len(kept), len(committed))
    for name in DATABASES:
        assert sorted(run(name, "SELECT id FROM joined")) == kept, name
    assert any(id.endswith(CHOSEN) for id in kept), kept
    assert len(list(db.scan(KEYS))) == len(kept)
    for member in committed:
        answer = call("GET", f"/v1/txn/{member['id']}")
        found = [db.get(prefix + member["id"]) is not None for prefix in (KEYS, "_txn/")]
        # A database deletes the evidence of a generated id after a minute, and cannot vouch for it after a restore.
        is_old = not member["id"].endswith(CHOSEN) and (int(timestamp) - int(member["timestamp"])) >> 16 > 50000
        has_committed = answer["status"] == "committed" or is_old and "has committed, but" in answer.get("message", "")
        assert {*found, has_committed} == {member["id"] in kept}, (member, found, answer)


if __name__ == "__main__":
    {command.__name__: command for command in (load, example, restored)}[sys.argv[1]](*sys.argv[2:])
