"""The cases of test_group_branches.sh: group_branches.py CASE [ARGUMENT...]

A case returns whether it has met the situation that it is about. A slow machine may need several tries.
"""

import copy
import json
import os
import signal
import sys
from pathlib import Path

from members import DATABASES, SIZE, WORK, Member, attempts, call, end_branch, greet, run, send


def prepared(way):
    greet()
    return [Member(way).prepare() for _ in range(SIZE)]


def statuses(sent):
    for member, connection in sent:
        member.hear(connection)
    return [member.answer["status"] for member, _ in sent]


def rows(members, database=DATABASES[0]):
    ids = run(database, "SELECT id FROM joined")
    return [ids.count(member.id) for member in members]


def expect(got, wanted):
    assert got == wanted, f"got {got}, wanted {wanted}"


def roll_back(member):
    """The first database is the one under test."""
    return end_branch(DATABASES[0], next(iter(member.branches)), "ROLLBACK")


def outcomes(ids):
    return [call("GET", f"/v1/txn/{id}")["status"] for id in ids]


def failing(way):
    """The groups that follow an abort race with it, so this takes several rounds."""
    return sum(failing_once(way) for _ in range(int(os.environ.get("ROUNDS", "3")))) > 0


def failing_once(way):
    members = prepared(way)
    missing, cancelled, repeated = members[1], members[3], members[5]
    assert roll_back(missing)
    expect(call("DELETE", f"/v1/txn/{cancelled.id}")["reason"], "ROLLED_BACK")
    first = copy.copy(repeated)
    expect(statuses(send([first])), ["committed"])
    wanted = ["aborted" if member in (missing, cancelled) else "committed" for member in members]
    assert statuses(send(members)) == wanted, [member.answer.get("message") for member in members]
    assert next(iter(missing.branches)) in missing.answer["message"], missing.answer
    expect(cancelled.answer["reason"], "ROLLED_BACK")
    expect(repeated.answer["txid"], first.answer["txid"])
    expect(outcomes([missing.id]), ["unknown"])  # Its block may run again, until the id is cancelled.
    expect(call("DELETE", f"/v1/txn/{missing.id}")["reason"], "SQL_FAILED")
    expect(outcomes(member.id for member in members), wanted)
    for database in DATABASES:
        any(rows(members, database) == [status == "committed" for status in wanted] for _ in attempts())
    for member in missing, cancelled:
        for name, database in member.branches.items():
            end_branch(database, name, "ROLLBACK")
    return any(member.answer["group"] > 1 for member in members)


def offered():
    members = prepared("bare")
    expect(statuses(send(members)), ["committed"] * SIZE)
    expect([member.answer.get("yours") for member in members], [None] * SIZE)
    for database in DATABASES:
        expect(rows(members, database), [1] * SIZE)
    return True


def damaged(members):
    group = {"txid": members[2].answer["txid"], "ids": [member.id for member in members]}
    (WORK / "damaged").write_text(json.dumps(group))
    still_mixed()
    expect(members[2].repeat()["status"], "mixed")
    for database in DATABASES:
        wanted = [member is not members[2] or database != DATABASES[0] for member in members]
        any(rows(members, database) == wanted for _ in attempts())


def still_mixed():
    wanted = ["mixed" if number == 2 else "committed" for number in range(SIZE)]
    expect(outcomes(json.loads((WORK / "damaged").read_text())["ids"]), wanted)
    return True


def mixed_branches(participant):
    """The participant pauses before its first commit."""
    members = prepared("branches")
    sent = send(members)
    any("State:\tT" in Path(f"/proc/{participant}/status").read_text() for _ in attempts())
    assert roll_back(members[2])
    os.kill(int(participant), signal.SIGCONT)
    answers = statuses(sent)
    if members[2].answer["group"] < 2:
        return False
    expect(answers, ["mixed" if number == 2 else "committed" for number in range(SIZE)])
    damaged(members)
    return True


sys.exit(0 if globals()[sys.argv[1]](*sys.argv[2:]) else os.EX_TEMPFAIL)
