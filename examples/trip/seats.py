"""An airline's seat service, with its data in SQLite.

    seats.py PORT SECRET_FILE DATABASE_FILE
"""

import sqlite3
import sys
from wsgiref.simple_server import make_server

from assent.service import Call, Refusal, Service, WsgiApp, read_secrets


def prepare(tx: sqlite3.Connection, call: Call) -> dict[str, str]:
    flight = call.payload["flight"]
    reserve = "UPDATE flight SET available = available - 1, reserved = reserved + 1 WHERE name = ? AND available > 0"
    if tx.execute(reserve, [flight]).rowcount == 0:
        raise Refusal(f"flight {flight} has no seat left")
    print(f"seats: reserved a seat on {flight}")
    return {"ticket": f"{flight}/{call.id}"}


def commit(tx: sqlite3.Connection, call: Call) -> None:
    flight = call.payload["flight"]
    tx.execute("UPDATE flight SET reserved = reserved - 1, sold = sold + 1 WHERE name = ?", [flight])
    print(f"seats: sold the seat on {flight}")


def abort(tx: sqlite3.Connection, call: Call) -> None:
    flight = call.payload["flight"]
    tx.execute("UPDATE flight SET reserved = reserved - 1, available = available + 1 WHERE name = ?", [flight])
    print(f"seats: released the seat on {flight}")


port, secret_file, database_file = sys.argv[1:]
service = Service(lambda: sqlite3.connect(database_file), secrets=read_secrets(secret_file),
                  prepare=prepare, commit=commit, abort=abort)
service.create_table()
server = make_server("127.0.0.1", int(port), WsgiApp(service))
print("seats: listening")
server.serve_forever()
