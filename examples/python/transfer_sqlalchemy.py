"""Moves money from Alice in one database to Bob in another, with a SQLAlchemy session.

    transfer_sqlalchemy.py GATEWAY LEDGER_URL SHOP_URL AMOUNT

Both databases need the table account(name, balance), and are the participants `ledger` and `shop`.
"""

import sys

import assent.sqlalchemy
from sqlalchemy import create_engine
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, sessionmaker


class Columns:
    __tablename__ = "account"
    name: Mapped[str] = mapped_column(primary_key=True)
    balance: Mapped[int]


class Ledger(DeclarativeBase):
    pass


class Shop(DeclarativeBase):
    pass


class LedgerAccount(Columns, Ledger):
    pass


class ShopAccount(Columns, Shop):
    pass


ledger, shop, amount = create_engine(sys.argv[2]), create_engine(sys.argv[3]), int(sys.argv[4])
Session = sessionmaker(binds={Ledger: ledger, Shop: shop})

db = assent.Client(sys.argv[1])
assent.sqlalchemy.enlist(db, ledger=ledger, shop=shop)
with Session.begin() as session:
    session.get_one(ShopAccount, "bob", with_for_update=True).balance += amount
    session.get_one(LedgerAccount, "alice", with_for_update=True).balance -= amount
    assent.sqlalchemy.transaction(db, session).add("dc1/transferred", amount)
print("committed")
