#!/bin/sh
# Moves 30 from alice to bob, at most once for the id. Exit status: 0 committed, 1 not, 2 unknown.
#
#     sh transfer.sh http://127.0.0.1:7080 order-21
answer=$(mktemp) || exit 2
trap 'rm "$answer"' EXIT
status=$(curl -sS --retry 10 --retry-all-errors --max-time 15 -o "$answer" -w '%{http_code}' \
    -X PUT "$1/v1/txn/$2" --json '{"ops": [
        {"op": "add", "key": "dc1/alice", "by": -30, "min": 0},
        {"op": "add", "key": "dc2/bob", "by": 30}]}')
cat "$answer"
case $status in
200) exit 0 ;;
409) exit 1 ;;
*) exit 2 ;;
esac
