"""Places, repeats and cancels orders until the file $WORK/stop exists: order_load.py GATEWAY SEED

Each order inserts its id into both databases. It runs in its own process, which is often killed at one of its steps.
Every answer is appended to $WORK/answers as "ID ANSWER".
"""

import inspect
import itertools
import os
import random
import signal
import sys
import time
from pathlib import Path

import assent
import psycopg2
import pymysql

WORK = Path(os.environ["WORK"])
STEPS = 32
OPTIONS = {"combine": True} if "combine" in inspect.signature(assent.Client).parameters else {}


def tell(id, answer):
    with (WORK / "answers").open("a") as answers:
        answers.write(f"{id} {answer}\n")


def die_at(step, id):
    """A step is the beginning or the end of a statement or of a part of an HTTP request."""
    steps = itertools.count()

    def count(frame, event, _):
        is_step = event in ("call", "return") and frame.f_code.co_name in ("execute", "getresponse")
        if is_step and next(steps) == step:
            tell(id, "killed")
            os.kill(os.getpid(), signal.SIGKILL)

    sys.setprofile(count)


def with_branches(db, id):
    ledger = psycopg2.connect(os.environ["LEDGER"])
    shop = pymysql.connect(unix_socket=str(WORK / "shop/socket"), user="app", password="sesame", database="bank",
                           ssl_disabled=True)  # Otherwise PyMySQL parses all trusted certificates.
    with db.atomic(ledger=ledger, shop=shop, id=id, within=2):
        for connection in ledger, shop:
            connection.cursor().execute("INSERT INTO item (id) VALUES (%s)", [id])
    return True


def with_statements(db, id):
    insert = "INSERT INTO item (id) VALUES "
    return db.txn().sql("ledger", insert + "($1)", id).sql("shop", insert + "(?)", id).commit(id)


def answer_of(action, id):
    try:
        return "committed" if action(assent.Client(sys.argv[1], timeout=3, **OPTIONS), id) else "aborted"
    except assent.Refused as error:
        return "committed" if error.reason == "ID_REUSED" and "committed" in error.message else "refused"
    except assent.Error as error:
        return type(error).__name__.lower()
    except (psycopg2.Error, pymysql.Error):
        return "refused"


def choose(new_id):
    """An application does not repeat an id that it knows to have aborted, but it may ask about it."""
    lines = (WORK / "answers").read_text().splitlines()
    own = [line.split()[0] for line in lines if line.startswith(f"{sys.argv[2]}-")]
    place = random.choice([with_branches, with_branches, with_statements])
    if not own or random.random() < 0.5:
        return place, new_id
    id = random.choice(own[-random.choice([2, 50, len(own)]):])
    return assent.Client.cancel if f"{id} aborted" in lines or random.random() < 0.3 else place, id


random.seed(sys.argv[2])
for number in itertools.count():
    if (WORK / "stop").exists():
        break
    action, id = choose(f"{sys.argv[2]}-{os.getpid()}-{number}")
    if os.fork() == 0:
        if number % 3 == 0:
            die_at(number % STEPS, id)
        tell(id, answer_of(action, id))
        os._exit(0)
    os.wait()
    time.sleep(0.05)
