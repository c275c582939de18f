#!/usr/bin/env bash
# docs/guides/clients.md, typed word for word under a bank load. Every command is first killed at each of its steps.
#
#     tests/integration/operations/test_clients_guide.sh BUILD_DIR
#
# Needs: network namespaces
# shellcheck source=tests/integration/operations/machines.sh
. "$(dirname "$0")/machines.sh"

with_key=(KEY_STORED ACTIVATED COMPLETED KEY_ACTIVE KEY_DELIVERED)
as() { "${@:2}" --cluster "$1"; } # CREDENTIALS COMMAND...

# killed_at_each_step CREDENTIALS COMMAND...: the credentials must work after every step.
killed_at_each_step() {
    local step
    for step in "${with_key[@]}"; do
        ASSENT_CRASH_AT=task:$step "${@:2}" --yes
        [ $? = 137 ] || { echo "not killed at $step" && return 1; }
        as "$1" assent map || return 1
    done
}

# shellcheck disable=SC2119
town
ok 'the bank gets a client of its own' assent client add bank --read '' --write '' --yes
ASSENT_CREDENTIALS=$(cat bank.credentials) bank_start accounts/

ok 'Add a client' follow clients 'Add a client' "${with_key[@]}"
as_shown clients 'Add a client' 1 "$(cat said)"
is 'only the owner can read its credentials, and no other copy is left' "$(stat -c '%n %a' reports.*)" 'reports.credentials 600'
machine 10.9.0.5
ok 'the line is all that another machine needs' \
    on 10.9.0.5 env ASSENT_CREDENTIALS="$(cat reports.credentials)" assent get accounts/0
fails 'the client has no other right' 1 DENIED as reports.credentials assent put accounts/x 1

ok "Change a client's grants" follow clients "Change a client's grants" ACTIVATED COMPLETED
as_shown clients "Change a client's grants" 1 "$(cat said)"
ok 'the new right applies' as reports.credentials assent put summaries/1 one
fails 'the revoked one does not' 1 DENIED as reports.credentials assent get accounts/0

cp -p reports.credentials old
ok 'a rotation is killed at each step' killed_at_each_step reports.credentials assent client rotate reports
ok 'the old key still works' as old assent get summaries/1
ok 'Rotate a client key' follow clients 'Rotate a client key' COMPLETED
ok 'the new key works' as reports.credentials assent get summaries/1
fails 'the old one is refused' 78 'does not accept' as old assent get summaries/1
ok 'the key is rotated a second time' follow clients 'Rotate a client key' ACTIVATED COMPLETED
ok 'and works' as reports.credentials assent get summaries/1

cp -p town.credentials old
ok "the admin's own rotation is killed at each step" killed_at_each_step town.credentials assent client rotate admin
ok 'it is finished' assent client rotate admin --finish --yes
fails "the admin's old key is refused" 78 'does not accept' as old assent map

ok 'Remove a client' follow clients 'Remove a client' ACTIVATED COMPLETED
fails 'its credentials are refused' 78 'does not accept' as reports.credentials assent get summaries/1

mv town.credentials old
fails 'without credentials, the admin is pointed to the recovery' 78 'assent client recover' assent status
{ read -r recover && read -r verify; } < <(commands_of clients 'Recover a lost admin key')
for step in "${with_key[@]}"; do
    fails "the recovery is killed at $step" 137 . on 10.2.0.5 env ASSENT_CRASH_AT="task:$step" bash -c "exec $recover --yes"
done
as_shown clients 'Recover a lost admin key' 1 "$(on 10.2.0.5 bash -c "$recover" 2>&1)"
ok 'the new credentials work' on 10.2.0.5 bash -c "$verify"
fails 'the lost ones do not' 78 'does not accept' as old assent map
mv 10.2.0.5/admin.credentials town.credentials
bank_stop

rm town.credentials
destroy 10.2.0.5
destroy 10.3.0.5
as_coordinator=$(sed -n '/^--cluster DIR/s|DIR|10.1.0.5/assent-data/ams-c|gp' "$ROOT/docs/guides/clients.md")
ok "without any admin key, a coordinator's key recovers the majority" \
    run_task "assent cluster recover fra=10.2.0.7 lhr=10.3.0.7 $as_coordinator"
ok 'and then the admin key' on 10.1.0.5 bash -c "$recover --yes"
ok 'which can write' as 10.1.0.5/admin.credentials assent txn add accounts/0 -1 , add accounts/1 1
finish
