#!/usr/bin/env bash
# The test runner and the helpers of lib.sh, on a small tree with tests that fail in various ways.
# shellcheck disable=SC2016 # The quoted texts are programs.
. "$(dirname "$0")/../lib.sh"

unset TEST SEEDS LANES
listed=$(tests/run --list build/release quick unsanitized build/asan sanitized | sed -n 's|.*/test_|test_|p' | sort -u)
is 'the gate runs every test file' "$listed" \
    "$(find tests/{unit,integration} -name 'test_*.c' -o -name 'test_*.sh' | sed 's|.*/||; s/\.[a-z]*$//' | sort -u)"

for _ in {1..20}; do free_ports 5 >>"$WORK/ports" & done
wait
is 'concurrent callers get different ports' "$(awk '{ for (i = 0; i < 5; i++) print $1 + i }' "$WORK/ports" | sort -u | wc -l)" 100

mkdir -p "$WORK"/tree/{build/release,tests/integration/some}
cp -r --parents tests/{release,run,runner,times} tests/integration/{lib,ports}.sh "$WORK/tree"
cd "$WORK/tree" || exit 1

# run_test BODY: runs a test that has one good check and this body.
run_test() {
    printf '%s\n' '. tests/integration/lib.sh' 'DEADLINE=1; ok fine true' "$1" finish >tests/integration/some/test_it.sh
    tests/run build/release integration
}

like 'the runner counts the checks and names the slowest tests' "$(run_test 'eventually true')" \
    '^1 passed, 0 failed$' 'The slowest were' '^ +integration/test_it '
is 'a test that passes leaves nothing' "$(ls build/release/failed)" ''
for body in 'eventually false' '(eventually false) || true' 'eventually false | cat' 'eventually false & wait' \
    'eventually false; echo "1 passed, 0 failed"; exit 0'; do
    fails "an impossible wait fails its test: $body" 1 'not ok .* timed out after 1 s at test_it.sh:3: false' run_test "$body"
done
ok 'an expected timeout does not' run_test 'may_time_out 1 false; is "it times out" $? 1'
fails 'a test that reports nothing fails' 1 '^0 passed, 1 failed$' run_test 'exit 0'
TEST_PATIENCE=1 fails 'a test that hangs is stopped' 1 'test_it: .* hung for' run_test 'sleep 600'
run_test '(timeout 600 sh -c "echo \$\$ >left; exec sleep 600" &); until [ -s left ]; do sleep 0.1; done' >/dev/null
has_ended() { ! grep -sq '^State:.*[RS] ' "/proc/$1/status"; }
ok 'a process that a test leaves in another group is killed' eventually has_ended "$(<left)"
under_nohup() (trap '' HUP && "$@")
ok 'a run under nohup survives a hangup' under_nohup run_test 'kill -HUP $PPID; sleep 0.2'
echo 'int main(int n, char **v) { char a[1] = {0}; return a[n]; }' | gcc -fsanitize=address -x c - -o overflow
fails "a sanitizer's report fails a test that has discarded it" 1 stack-buffer-overflow run_test './overflow 2>/dev/null'

like "the summary quotes a report from a node's log" \
    "$(run_test "echo 'a.c:1: runtime error: shift' >\$WORK/log; is sum 3 4" | sed '1,/The slowest/d')" \
    'not ok 2 - sum' 'runtime error: shift'

for body in 'echo a >>ran' 'echo a >>ran' 'echo b >>ran' 'echo c >>ran; exit 1' 'echo c >>ran; exit 1'; do
    TEST_PASSED=passed run_test "$body" >/dev/null
done
is 'a resumed run skips only an unchanged test that has passed' "$(paste -sd ' ' ran)" 'a b c c'

said=$(run_test "echo clue >\$WORK/node.log; is sum 3 4")
logs=$(sed -n 's/^ *logs: *//p' <<<"$said")
is 'a failed test leaves its files' "$(cat "$logs"/*/node.log)" clue
like 'and its whole output' "$(cat "$logs/output")" '^ok 1 - fine' '^not ok 2 - sum'
TEST_EVIDENCE=$WORK fails 'and a command that repeats it' 1 '^not ok 2 - sum' sh -c "$(sed -n 's/^ *repeat: //p' <<<"$said")"
fails 'an unknown kind is refused' 64 "'units' is not a kind" tests/run build/release units
TEST=absent fails 'and so is a selection without tests' 64 "no test has 'absent'" tests/run build/release integration

printf '%s\n' 'release: ; @tests/release $(TARGETS)' 'good: ; @true' 'filtered: ; test -n "$(TEST)"' 'edits: ; echo >>left' >Makefile
echo build >.gitignore
git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm test
ok 'a release target passes' make release TARGETS=good
fails 'and is not repeated' 0 'good, in an earlier run' make release TARGETS=good
fails 'a release run cannot be filtered' 2 '^FAIL  filtered' make release TARGETS=filtered TEST=some
fails 'an edit during the run fails it' 2 'sources have changed' make release TARGETS=edits
finish
