# shellcheck shell=bash disable=SC2154 # ../gateway.sh sets the gateway's URL.
# The requests of store-databases and test_released_databases.sh.
export no_proxy=127.0.0.1

# inserts ID: prints the operations that insert the id into both databases.
inserts() {
    jq -nr --arg sql "INSERT INTO payment VALUES ('$1')" '[{op: "sql", database: ("ledger", "shop"), statement: $sql} | tojson] | join(",")'
}

is_answered() {
    [[ $(curl -sS -o "$WORK/answer" -w '%{http_code}' -X "$1" "$gateway_url/v1/txn/$2" ${3:+--json "{\"ops\": [$3]}"}) != 50[34] ]]
}

# request METHOD ID [OPERATIONS]: prints the transaction's status. It repeats the request after a temporary failure.
request() { eventually is_answered "$@" && jq -r .status "$WORK/answer"; }
