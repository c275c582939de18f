#!/usr/bin/env bash
# Credentials and the `assent client` commands in a cluster that `assent init` has made: the ways to pass credentials,
# mistakes that must not lock anybody out or show a secret, and the recovery of a lost admin key.
#
#     tests/integration/operations/test_client_keys.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

build_program open_with_credentials
PATH=$BUILD:$PATH
cd "$WORK" || exit 1

in_variable() { ASSENT_CREDENTIALS=$1 "${@:2}"; }
crashes() { # STEP COMMAND...
    ASSENT_CRASH_AT=task:$1 "${@:2}"
    [ $? = 137 ]
}
reads() { [ "$(assent get dc1/a --cluster "$1" 2>&1)" = 1 ]; }
private_copy() { install -m 600 "$1" "$2"; }

cluster_make local
start_all
report $? 'a cluster starts'
ok 'it has a key' eventually assent put dc1/a 1

# ---- recovery before any file has been applied ----

mv local/app.key lost.key
fails 'without its key file, the admin is pointed to the recovery' 78 'assent client recover' assent status
fails "a participant's directory cannot recover" 66 'dc1-p is a participant' assent client recover app --data local/dc1-p --yes
fails 'nor can its key' 78 'not the key of a coordinator' assent map --client @recovery --key-file local/dc1-p/node.key
fails "a coordinator's key reads no data" 1 DENIED assent get dc1/a --client @recovery --key-file local/dc1-c/node.key
fails 'a mistyped client is not added' 64 'such as app' assent client recover ap --data local/dc1-c --yes
ok 'a dry run of the recovery' assent client recover app --data local/dc1-c --dry-run
is 'writes nothing' "$(echo app.credentials*)" 'app.credentials*'
ok 'the recovery' assent client recover app --data local/dc1-c --yes
ok 'gives working credentials' reads app.credentials
fails 'and revokes the lost key' 69 refused assent map --key-file lost.key --timeout 1s
ok 'the coordinator warns' eventually logged dc1-c '"warn".*peer.recovery'
export ASSENT_CREDENTIALS=app.credentials
like 'the history shows it' "$(assent map --history)" 'by @recovery' 'removes key .* of client app'

# ---- a user of a cluster file and a key file ----

assent map --save local/next.yaml
sed -i 's/^clients:/&\n  - {name: old, keys: [new], admin: true}/' local/next.yaml
fails 'client init needs a cluster file' 78 'cannot use credentials' env -u ASSENT_CLUSTER assent client init old
ok 'client init edits the cluster file although credentials are set' \
    env ASSENT_CLUSTER=local/next.yaml assent client init old
assent apply local/next.yaml --yes >/dev/null 2>&1
mv local/next.yaml local/cluster.yaml
is 'of two clients, the one whose key file exists is used' "$(in_variable '' assent get dc1/a 2>&1)" 1
is 'or the one that --key-file belongs to' "$(in_variable '' assent get dc1/a --key-file local/old.key 2>&1)" 1
ok 'refresh turns the two files into credentials' in_variable '' assent client refresh
ok 'which work' reads old.credentials

# ---- adding ----

echo precious >taken
fails 'another file is not overwritten' 73 'name another file' assent client add reports --save taken --yes
fails "nor are another client's credentials" 73 'name another file' assent client add reports --save old.credentials --yes
fails 'a file that cannot be written stops the change' 73 'cannot write' assent client add reports --save no/file --yes
is 'so there is no such client' "$(assent names clients | xargs)" 'app old'
ok 'printing is interrupted' crashes KEY_ACTIVE assent client add reports --read dc1/ --save - --yes
line=$(assent client add reports --read dc1/ --save - --yes 2>/dev/null)
is 'and repeated: the line works in the variable' "$(in_variable "$line" assent get dc1/a 2>&1)" 1
ok "a new shell's first transaction commits under the changed map" eventually sh -c "echo 'begin; put first 1; commit' | $ASSENT shell"
is 'no copy of the secret is left' "$(ls state/assent)" ''
fails 'it cannot be printed twice' 1 'assent client rotate' assent client add reports --read dc1/ --save - --yes
fails 'adding with other rights is no repetition' 1 'other rights' assent client add reports --admin --yes
fails 'only an admin changes clients' 1 'may not change' in_variable "$line" assent client grant reports --admin --yes
fails 'a right that a wider grant includes is not revoked' 64 'could still read' assent client revoke reports --read dc1/a --yes
fails 'an admin cannot demote itself' 64 'lock every' assent client revoke app --admin --yes
fails 'or remove itself' 64 'lock every' assent client remove app --yes
fails 'a mistyped name is no repetition' 64 "no client 'report'" assent client remove report --yes
assent client grant old --read dc1/ --yes >/dev/null 2>&1 && assent client revoke old --admin --yes >/dev/null 2>&1
ok "an admin's grant applies after its demotion" reads old.credentials
fails 'and no other right does' 1 DENIED assent put dc1/a 2 --cluster old.credentials
assent watch dc1/watched --cluster old.credentials >watched 2>&1 &
children+=($!)
is_watching() { assent put dc1/watched public >/dev/null && grep -q public watched; }
is_denied() { ! reads old.credentials; }
eventually is_watching
assent client revoke old --read dc1/ --yes >/dev/null 2>&1
eventually is_denied
eventually assent put dc1/watched secret >/dev/null
eventually grep -q DENIED watched
is 'a revocation ends a waiting watch before the next write' "$(grep -c secret watched) $(grep -c DENIED watched)" '0 1'
private_copy old.credentials stolen
assent client remove old --yes >/dev/null 2>&1 && assent client add old --read dc1/ --yes >/dev/null 2>&1
ok 'a client that is added again works' reads old.credentials
fails 'but its former key stays revoked' 78 'does not accept.*client recover' assent map --cluster stolen

# ---- programs ----

admin=$(cat app.credentials)
for source in "$admin" app.credentials; do
    is 'both kinds of handle open with the variable' "$(in_variable "$source" ./open_with_credentials dc1/a 2>&1 | xargs)" '1 1'
done
is 'the shell works' "$(in_variable "$admin" assent shell <<<'get dc1/a' 2>&1 | grep -c 1)" 1
is 'so does completion' "$(in_variable "$admin" assent names participants | xargs)" 'dc1-p dc2-p dc3-p'
is 'the variable supplies the key for a cluster file' \
    "$(assent map --save bare.yaml && in_variable "$admin" assent get dc1/a --cluster bare.yaml 2>&1)" 1
in_variable "$admin" assent backup backups >said 2>&1
report $? 'a backup works' "$(cat said)"
private_copy <(echo "x$admin") damaged
cp app.credentials open && chmod 644 open
fails 'a file that others can read is refused' 78 'chmod 600' assent map --cluster open
fails 'a cut line is refused' 78 'incomplete or damaged' in_variable "${admin:0:200}" assent map
{
    in_variable "$admin" assent doctor
    in_variable "$admin" assent debug report.tar
    in_variable "${admin:3}" assent map
    in_variable "ASSENT_CREDENTIALS=$admin" ./open_with_credentials dc1/a
    assent map --cluster "$admin"
    assent map --cluster bare.yaml --key-file "$admin"
    assent map --cluster damaged
    assent client init --cluster "$admin" x
    assent apply app.credentials
    assent up "$admin"
} >>said 2>&1
is 'no message, log or backup shows the secret' "$(grep -rlF -- "${admin:56:20}" said backups report.tar* local)" ''

# ---- rotating one's own key ----

private_copy app.credentials first
ok 'a rotation is interrupted before the change' crashes KEY_STORED assent client rotate app --yes
fails 'it cannot be finished' 1 'first step .* was interrupted' assent client rotate app --finish --yes
ok 'it is interrupted after the change' crashes ACTIVATED assent client rotate app --yes
ok 'the credentials are still the old ones' cmp app.credentials first
fails 'it still cannot be finished' 1 'old key stays valid' assent client rotate app --finish --yes
ok 'it is repeated' assent client rotate app --yes
fails 'the old key cannot finish it' 1 'connected with it' assent client rotate app --finish --yes --cluster first
fails 'or be refreshed over the new one' 73 'holds the other key' assent client refresh --cluster first --save app.credentials
rm app.credentials
fails 'a rotation whose credentials are lost is not silently replaced' 1 'with --restart' assent client rotate app --yes --cluster first
ok 'but on request' assent client rotate app --restart --yes --cluster first --save app.credentials
assent watch dc1/never --cluster first --timeout 5m >/dev/null 2>&1 3>&- &
children+=($!)
warns() { assent client rotate app --finish --dry-run | grep -q '^! client app is connected with key'; }
ok 'a program with the old key causes a warning' eventually warns
ok 'the rotation is finished' assent client rotate app --finish --yes
ok 'the new key works' reads app.credentials
fails 'and the old one does not' 78 'does not accept' assent map --cluster first

# ---- rotating the key of a client on another machine ----

ok 'a rotation is abandoned' crashes KEY_STORED assent client rotate reports --yes
assent client rotate reports --save elsewhere --yes >/dev/null 2>&1
fails 'a new key that nobody has used keeps the old one valid' 1 'not been seen' assent client rotate reports --finish --yes
assent watch dc1/never --cluster elsewhere --timeout 5m >/dev/null 2>&1 3>&- &
children+=($!)
ok 'a connected program is the proof' eventually assent client rotate reports --finish --yes
ok 'the abandoned key is deleted' test ! -e reports.credentials.pending

# ---- the admin key and the majority are lost ----

kill "${children[@]}"
eventually all_settled
unset ASSENT_CREDENTIALS
rm app.credentials
kill9 dc2-c
kill9 dc3-c
rm -r local/dc2-c local/dc3-c
fails 'the recovery names the way out' 69 'first run .* --client @recovery' assent client recover app --data local --yes
read -ra as_coordinator < <(sed -n '/^--cluster DIR/s|DIR|local/dc1-c|gp' "$ROOT/docs/guides/clients.md")
grep -v '^# The node keeps' local/dc1-c/cluster.yaml |
    sed -E '/name: "dc[23]-c"/,/[0-9a-f]{64}/s/"([0-9a-f]{64})"/"lost:\1"\n      - new/' >local/cluster.yaml
for node in dc2-c dc3-c; do assent node init "$node" >/dev/null; done
for node in dc2-c dc3-c; do start "$node"; done
ok "the coordinator's key recovers the majority" \
    eventually assent rescue local/cluster.yaml --confirm local "${as_coordinator[@]}"
ok 'and then the admin key' eventually assent client recover app --data local --yes
ok 'which reads the data' eventually reads app.credentials
stop_all

finish
