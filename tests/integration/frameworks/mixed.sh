# shellcheck shell=bash disable=SC2154 # The files that are sourced before this one set the variables.
# Produces a real mixed outcome for the tests of the client packages. Sourced after lib.sh and databases.sh.

has_paused() { grep -q '^State:.*T' "/proc/${pid[$1]}/status"; }

# reports_mixed SENTENCE REGEX COMMAND...: the command commits a transfer from alice in ledger to bob in shop. An
# operator rolls back the branch in ledger after its vote, and the command must fail with a message that matches.
reports_mixed() {
    local alice bob application
    alice=$(balance ledger alice) bob=$(balance shop bob)
    settled
    stop ledger
    start ledger ASSENT_CRASH_AT=before-database:COMMIT ASSENT_CRASH_PAUSES=1
    connected
    "${@:3}" >"$WORK/mixed.out" 2>&1 &
    application=$!
    eventually has_paused ledger
    ledger "ROLLBACK PREPARED '$(ledger 'SELECT gid FROM pg_prepared_xacts')'"
    kill -CONT "${pid[ledger]}"
    wait "$application"
    like "$1" "status $?: $(cat "$WORK/mixed.out")" '^status 1:' "$2"
    is 'only the other database has committed' "$(balance ledger alice) $(($(balance shop bob) > bob))" "$alice 1"
}
