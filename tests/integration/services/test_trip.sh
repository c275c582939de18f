#!/usr/bin/env bash
# Runs examples/trip, and checks the outcome of each trip and the contents of the databases after it.
# Needs: PostgreSQL, Node.js, and node-postgres from the npm registry
# shellcheck disable=SC1091 # The sourced file sets variables.
. "$(dirname "$0")/../lib.sh"

said=$(examples/trip/run "$BUILD" 2>&1)
report $? 'the example runs' "$said" || finish

trip() { awk -v number="$1." '/^[0-9]\. / { on = $1 == number } on && NF' <<<"$said"; }

like 'the first trip is booked, with the results of both services' "$(trip 1)" '^  Booked' \
    "seats replied \{'ticket': 'AS101/" "rooms replied \{'voucher': 'Lodge/"
like 'the second is refused, with the reason' "$(trip 2)" 'SERVICE_REFUSED: .*rooms: the Lodge has no room left'
like 'the third would overdraw the account' "$(trip 3)" 'Not booked. SQL_FAILED: .*no_overdraft'
for number in 1 2 3; do
    is "after trip $number, only the first is sold and paid, and nothing is reserved" "$(trip $number | tail -n 5)" \
        '  flight AS101 has 2 available, 0 reserved, 1 sold
  hotel Lodge has 0 available, 0 reserved, 1 sold
  hotel Palace has 5 available, 0 reserved, 0 sold
  account alice has 400
  account bob has 1000'
done
finish
