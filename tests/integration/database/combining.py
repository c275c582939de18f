"""Runs one random workload with and without combining, and requires results that each transaction could have alone.

    combining.py SEED GATEWAY GATEWAY PAYEE...
"""

import http.client
import json
import random
import sys
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

from servers import column, connect, sql

SEED, GATEWAYS, PAYEES = int(sys.argv[1]), sys.argv[2:4], sys.argv[4:]
STOCK = 5
# For each kind: its weight, and the reasons with which it can end alone. None stands for a commit.
KINDS = {
    "plain": (60, {None}),
    "hot": (15, {None}),
    "duplicate": (2, {"SQL_FAILED"}),
    "no-row": (2, {"CHECK_FAILED"}),
    "no-key": (2, {"CHECK_FAILED"}),
    "scarce": (4, {None, "SQL_FAILED"}),
    "text": (8, {None}),
    "number": (2, {"SQL_FAILED"}),
    "withdrawal": (6, {None, "SQL_FAILED"}),
    "repeated": (6, {None}),
    "cancelled": (4, {None, "ROLLED_BACK"}),
    "hurried": (3, {None, "TIMED_OUT", "ROLLED_BACK"}),
    "blocked": (0, {"TIMED_OUT", "ROLLED_BACK"}),
    "deadlock": (0, {None}),
}


def call(gateway, method, path, body=None, prefer=""):
    connection = http.client.HTTPConnection(gateway.removeprefix("http://"))
    connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json", "Prefer": prefer})
    response = connection.getresponse()
    return json.load(response) | {"group": int(response.headers.get("Assent-Group", "1").split(";")[0])}


def operations(name, kind, payee, rng):
    at = rng.choice(["ledger", payee])
    count = "UPDATE counter SET n = n + 1 WHERE id = ?"
    hidden = "UPDATE counter SET n = n + 1 WHERE ? = id"  # The participant does not recognize this row.
    more = {
        "hot": [sql("ledger", count + " RETURNING n", 1), sql(payee, count, 1)],
        "duplicate": [sql(at, "INSERT INTO entry VALUES (?)", name)],
        "no-row": [sql(at, "UPDATE entry SET id = id WHERE id = ? AND 1 = 0", name)],
        "no-key": [{"op": "check", "key": f"{name}/none", "exists": True}],
        "scarce": [sql("ledger", "UPDATE counter SET n = n - 1 WHERE id = ?", 2)],
        "text": [sql("ledger", "INSERT INTO typed (id, word) VALUES (?, ?)", name, True)],
        "number": [sql("ledger", "INSERT INTO typed (id, n) VALUES (?, ?)", name, True)],
        "withdrawal": [sql(payee, "INSERT INTO withdrawal VALUES (?)", name)],
        "blocked": [sql("ledger", count, 3)],
        "deadlock": [sql(payee, hidden, row) for row in rng.sample([4, 5], 2)],
    }
    return [sql("ledger", "INSERT INTO entry VALUES (?) RETURNING id", name),
            sql(payee, "INSERT INTO entry VALUES (?)", name), {"op": "put", "key": name, "value": ""},
            *more.get(kind, [])]


def send(request):
    name, kind, gateway, method, body, prefer = request
    timeout = {"hurried": "15ms", "blocked": "2500ms"}.get(kind, "120s")
    for _ in range(600):  # On a busy machine, admission control refuses some transactions on the hot row.
        answer = call(gateway, method, f"/v1/txn/{name}?timeout={timeout}", body, prefer)
        if (timeout, answer["status"], answer.get("reason")) != ("120s", "refused", "OVERLOADED"):
            break
        time.sleep(0.2)
    if timeout != "120s" and (answer["status"] == "unknown" or answer.get("reason") == "OVERLOADED"):
        answer = call(gateway, "DELETE", f"/v1/txn/{name}?timeout=120s")
    assert answer.get("reason") in KINDS[kind][1], (kind, answer)
    assert kind not in ("duplicate", "no-row") or "statement 2:" in answer["message"], answer
    assert kind != "no-key" or name in answer["message"], answer
    assert answer.get("results", [{}])[0].get("rows", [[name]]) == [[name]], answer
    return answer


def workload(prefix, payee, prefer):
    rng = random.Random(SEED)
    kinds = rng.choices(list(KINDS), [weight for weight, _ in KINDS.values()], k=400)
    kinds[350:350] = ["deadlock"] * 4 + ["blocked"]
    for number, kind in enumerate(kinds):
        name = f"{prefix}{number}"
        body = {"ops": operations(name, kind, payee, rng)}
        copies = [("PUT", body)] + {"repeated": [("PUT", body)] * 2, "cancelled": [("DELETE", None)]}.get(kind, [])
        for method, content in rng.sample(copies, len(copies)):
            yield name, kind, GATEWAYS[rng.random() < 0.15], method, content, prefer


def statements(payee, combines, attempt=0):
    """Returns the outcomes, and whether any group has committed."""
    prefix = f"dc1/{SEED}-{payee}-{combines}{attempt}/"
    for database in "ledger", payee:
        column(database, f"UPDATE counter SET n = CASE id WHEN 2 THEN {STOCK} ELSE 0 END")
    column(payee, "DELETE FROM withdrawal")
    blocker = connect("ledger")
    blocker.execute("BEGIN; SELECT FROM counter WHERE id = 3 FOR UPDATE")
    requests = list(workload(prefix, payee, f"assent-combine={combines}"))
    answers = list(ThreadPoolExecutor(48).map(send, requests))
    blocker.execute("ROLLBACK")
    outcomes, counted = {}, []
    for (name, kind, *_), answer in zip(requests, answers, strict=True):
        outcome = kind, answer.get("reason"), answer.get("sqlstate"), answer.get("timestamp")
        assert outcomes.setdefault(name, outcome) == outcome, f"{name} has two outcomes"
        if kind == "hot":
            counted.append(int(answer["results"][3]["rows"][0][0]["number"]))
    committed = sorted(name for name, outcome in outcomes.items() if outcome[1] is None)
    tally = Counter(outcomes[name][0] for name in committed)
    assert sorted(counted) == list(range(1, tally["hot"] + 1)), counted
    assert tally["scarce"] == min(STOCK, sum(kind == "scarce" for kind, *_ in outcomes.values()))
    assert tally["withdrawal"] == min(STOCK, sum(kind == "withdrawal" for kind, *_ in outcomes.values()))
    typed = Counter(column("ledger", f"SELECT concat(word, n) FROM typed WHERE id LIKE '{prefix}%'"))
    assert typed == Counter({"true": tally["text"]}), typed
    for database in "ledger", payee:
        assert sorted(column(database, f"SELECT id FROM entry WHERE id LIKE '{prefix}%'")) == committed
    assert column(payee, "SELECT n FROM counter ORDER BY id") == [tally["hot"], STOCK, 0, 4, 4]
    keys = call(GATEWAYS[0], "GET", f"/v1/keys?prefix={prefix}&limit=1000")["entries"]
    assert [entry["key"] for entry in keys] == committed
    return ([outcome[:3] for outcome in outcomes.values() if len(KINDS[outcome[0]][1]) == 1],
            any(answer["group"] > 1 for answer in answers))


def main():
    for payee in PAYEES:
        alone, grouped = statements(payee, "false")
        assert not grouped
        for attempt in range(8):  # One slow abort can suspend combining for a whole workload.
            combined, grouped = statements(payee, "true", attempt)
            assert combined == alone
            if grouped:
                break
        assert grouped


if __name__ == "__main__":
    main()
