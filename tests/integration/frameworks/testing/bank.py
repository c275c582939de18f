"""The application whose tests docs/guides/testing.md shows."""

import os

import assent.sqlalchemy
from sqlalchemy import column, create_engine, delete, func, insert, select, table
from sqlalchemy.orm import sessionmaker

db = assent.Client("http://127.0.0.1:9", timeout=90)
engines = {"ledger": create_engine(os.environ["LEDGER_URL"].replace(":", "+psycopg:", 1)),
           "shop": create_engine(os.environ["SHOP_URL"].replace("mariadb:", "mysql+pymysql:").replace("?", "?unix_"))}
assent.sqlalchemy.enlist(db, engines, within=90)
Session = sessionmaker()
payment = table("payment", column("id"))


def everywhere(session, statement):
    return [session.execute(statement, bind_arguments={"bind": engine}) for engine in engines.values()]


def pay(order):
    def work(session):
        assent.sqlalchemy.transaction(db, session).id = order
        everywhere(session, insert(payment).values(id=order))

    try:
        db.retry(Session.begin, work)
        return "paid"
    except assent.Refused as error:
        if error.reason == "ID_REUSED":
            return "already paid"
        raise


def count_payments():
    with Session() as session:
        [count] = {result.scalar() for result in everywhere(session, select(func.count()).select_from(payment))}
        return count


def delete_payments():
    with Session.begin() as session:
        everywhere(session, delete(payment))
