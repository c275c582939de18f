"""Moves money from Alice in PostgreSQL to Bob in MariaDB or MySQL, with the plain drivers.

    transfer_dbapi.py GATEWAY POSTGRESQL_URL MYSQL_OPTION_FILE AMOUNT

Both databases need the table account(name, balance), and are the participants `ledger` and `shop`.
"""

import sys

import assent
import psycopg
import pymysql

gateway, ledger_url, shop_options, amount = *sys.argv[1:4], int(sys.argv[4])
ledger = psycopg.connect(ledger_url)
shop = pymysql.connect(read_default_file=shop_options)

db = assent.Client(gateway)
with db.atomic(ledger=ledger, shop=shop) as t:
    shop.cursor().execute("UPDATE account SET balance = balance + %s WHERE name = 'bob'", [amount])
    ledger.execute("UPDATE account SET balance = balance - %s WHERE name = 'alice'", [amount])
    t.add("dc1/transferred", amount)
print("committed")
