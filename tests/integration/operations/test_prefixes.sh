#!/usr/bin/env bash
# docs/guides/prefixes.md, typed word for word under a bank load. Every command is first killed at each of its steps.
#
#     tests/integration/operations/test_prefixes.sh BUILD_DIR
#
# Needs: network namespaces
# shellcheck source=tests/integration/operations/machines.sh
. "$(dirname "$0")/machines.sh"

entry() { assent map | grep -F "'$1'  "; }
killed_at() { # STEP COMMAND...
    ASSENT_CRASH_AT=task:$1 "${@:2}" --yes
    [ $? = 137 ]
}
has_note() { shows '^# (Unfinished|assent-target)' assent map --save -; }
no_note() { ! has_note; }

# shellcheck disable=SC2119
town
bank_start accounts/ other/

fails 'a dry run shows the change' 0 "adds prefix 'accounts/' at fra-p" assent prefix set accounts/ --participants fra-p --dry-run
is 'and does not make it' "$(entry accounts/)" ''
fails 'an unknown participant is refused' 64 "no participant 'fra-c'" assent prefix set accounts/ --participants fra-c --yes
fails 'so is a majority of two' 64 'at least 3' assent prefix set accounts/ --participants ams-p,fra-p --writes majority --yes
fails 'and multi-master for existing keys' 64 'merge cannot be put in' assent prefix set accounts/ --merge --yes
fails 'a mistyped prefix is no repetition' 64 'has no prefix' assent prefix remove acounts/ --yes
fails 'the empty prefix cannot be removed' 64 'no shorter prefix' assent prefix remove '' --yes

for section in 'Move a prefix' 'Change the replicas' 'Change the followers' 'Change the mode'; do
    ok "$section" follow prefixes "$section" ACTIVATED COMPLETED
    as_shown prefixes "$section" 1 "$(cat said)"
    [ "$section" != 'Change the followers' ] ||
        like 'an option that is left out keeps its value' "$(assent map --save -)" 'min-replicas: 2'
    ok 'the bank runs' bank_runs
done
like 'the order chooses the primary' "$(assent prefix set accounts/ --participants lhr-p,fra-p,ams-p --yes -o json 2>/dev/null)" '"applied":true'
majority="'accounts/'  ams-p standby, fra-p standby, lhr-p primary; writes: majority"
is 'and the mode stays' "$(entry accounts/)" "$majority"

# ---- changes of several steps ----

split=(assent prefix set accounts/1 --participants ams-p --writes all)
ok 'a split of a majority prefix is killed after its first file' killed_at ACTIVATED "${split[@]}"
ok 'another task runs in between' assent client add other --yes
ok 'the cluster completes the split' assent change wait
is 'the enclosing prefix has its mode and primary back' "$(entry accounts/)" "$majority"
is 'the new prefix is as requested' "$(entry accounts/1)" "'accounts/1'  ams-p full"
ok 'no record is left' no_note

ok 'a removal is killed after its first step' killed_at COMPLETED assent prefix remove accounts/1
ok 'the operator gives up that mode' assent prefix set accounts/ --writes all --yes
ok 'which ends the record' no_note
ok 'the removal is completed' assent prefix remove accounts/1 --yes
is 'the mode is not restored' "$(entry accounts/)" "'accounts/'  ams-p full, fra-p full, lhr-p full"

# The removal now needs all four steps.
ok 'the empty prefix gets a follower' assent prefix set '' --participants ams-p,fra-p --followers lhr-p --yes
ok 'Remove a prefix' follow prefixes 'Remove a prefix' ACTIVATED COMPLETED
as_shown prefixes 'Remove a prefix' 1 "$(cat said)"
is 'the prefix is gone' "$(entry accounts/)" ''
is 'the follower is back' "$(entry '')" "''  ams-p full, fra-p full, lhr-p following"

# ---- warnings ----

warnings() { assent prefix set "$@" --dry-run 2>&1 | grep -oE '^! (drops comments|commits through the gateway)|^assent:.*'; }
convert=(--participants 'ams-p,fra-p,lhr-p' --writes majority)
is 'a conversion warns of the receipts' "$(warnings new/ "${convert[@]}")" '! commits through the gateway'
is 'unless it includes them' "$(warnings '' "${convert[@]}")" ''
is 'generated comments cause no warning' "$(warnings new/)" ''
assent map --save - | sed 's/retention: .*/retention: 47m # The auditors need this./' >commented.yaml
ok 'a file with a comment is applied' assent apply commented.yaml --yes
is 'a task warns before it drops the comment' "$(warnings new/)" '! drops comments'
bank_stop
finish
