#!/usr/bin/env python3
"""An order in PostgreSQL and its stock in Assent's keys: both change, or neither.

    orders.py postgresql:///bank ledger alice teapot 2

The program works on its own connection and prepares; `assent txn` decides. Wherever the program
dies there is nothing to clean up: the participant rolls back what no commit names.

It needs ASSENT_CLUSTER, a key stock/ITEM, and
CREATE TABLE orders (id serial PRIMARY KEY, customer text, item text, count int).
Exit status: 0 ordered, 2 not known yet, anything else not ordered.
"""
import argparse
import subprocess
import sys

import psycopg2


def order(url: str, participant: str, customer: str, item: str, count: int) -> int:
    """Returns the exit status of `assent txn`, which has said on stderr what went wrong."""
    branch = subprocess.check_output(["assent", "branch", participant], text=True).strip()
    connection = psycopg2.connect(url)
    connection.tpc_begin(branch)
    connection.cursor().execute(
        "INSERT INTO orders (customer, item, count) VALUES (%s, %s, %s)", (customer, item, count)
    )
    connection.tpc_prepare()
    connection.close()  # from here on the branch is Assent's to commit or roll back
    stock = ["add", f"stock/{item}", str(-count), "min=0"]
    status = subprocess.call(["assent", "txn", "branch", branch, ",", *stock])
    return status


def main() -> int:
    parser = argparse.ArgumentParser(description="Orders an item, if it is in stock.")
    parser.add_argument("url", help="of the PostgreSQL database")
    parser.add_argument("participant", help="its name in the cluster file")
    parser.add_argument("customer")
    parser.add_argument("item")
    parser.add_argument("count", type=int)
    args = parser.parse_args()
    if args.count < 1:
        parser.error("count must be 1 or more")
    return order(args.url, args.participant, args.customer, args.item, args.count)


if __name__ == "__main__":
    sys.exit(main())
