"""Books a seat and a room, and charges an account for them. Either all three happen, or none does.

    book.py GATEWAY_URL TRAVELER FLIGHT HOTEL PRICE
"""

import sys

import assent

gateway, traveler, flight, hotel, price = sys.argv[1:]
trip = assent.Client(gateway, timeout=300).txn()
trip.call("seats", {"flight": flight})
trip.call("rooms", {"hotel": hotel})
trip.sql("ledger", "UPDATE account SET balance = balance - $1 WHERE name = $2", int(price), traveler, expect_rows=1)
try:
    results = trip.commit().results
except assent.Aborted as error:
    sys.exit(f"Not booked. {error.reason}: {error.message}")

print("Booked.")
for result in results:
    if isinstance(result, assent.Reply):
        print(f"{result.service} replied {result.json()}")
