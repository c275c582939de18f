"""Sessions with the servers of databases.sh, and statements for the gateway."""

import os

import psycopg2
import pymysql


def connect(database):
    work = os.environ["WORK"]
    if database != "ledger":
        return pymysql.connect(unix_socket=f"{work}/{database}/socket", user=os.environ["TABLE_OWNER"],
                               password="sesame", database="bank", autocommit=True, ssl_disabled=True).cursor()
    connection = psycopg2.connect(host=f"{work}/ledger", user="app", dbname="bank")
    connection.autocommit = True
    return connection.cursor()


def column(database, query):
    cursor = connect(database)
    cursor.execute(query)
    return [row[0] for row in cursor.fetchall()] if cursor.description else []


def sql(database, statement, *parameters, rows=1):
    """Each ? is a placeholder. With `rows=None`, the statement may affect any number of rows."""
    for number in range(len(parameters) if database == "ledger" else 0):
        statement = statement.replace("?", f"${number + 1}", 1)
    operation = {"op": "sql", "database": database, "statement": statement, "parameters": parameters}
    return operation if rows is None else operation | {"expect_rows": rows}
