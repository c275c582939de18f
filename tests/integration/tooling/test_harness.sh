#!/usr/bin/env bash
# The test runner and the helpers of lib.sh, on a small tree with tests that fail in various ways.
# shellcheck disable=SC2016 # The quoted texts are programs.
. "$(dirname "$0")/../lib.sh"

unset MAKEFLAGS TEST SEEDS LANES SAMPLE STRIDE
names() { tests/run --list "$@" | cut -d' ' -f2 | sort -u; }
in_gate=$(names build/release quick gate model build/asan asan)
listed() { awk -v tiers="$1" '!/^#/ && $2 ~ tiers { print $1 }' tests/times | sort; }
is 'the gate runs every test of its tiers' "$(listed 'quick|gate|asan' | grep -vxFf <(echo "$in_gate"))" ''
is 'also under the sanitizers' "$(listed asan | grep -vxFf <(names build/asan asan))" ''
is 'tests/times lists no deleted test' "$(listed . | grep -vxFf <(names build/release build/release databases))" ''
is 'no two tests have the same name' "$(tests/run --list build/release | sort | uniq -d)" ''
is 'each folder has a test in the gate' "$(for folder in tests/integration/*/; do
    basename -s .sh "$folder"test_*.sh | grep -cxFf <(cut -d/ -f2 <<<"$in_gate") | sed -n "s|^0$|$folder|p"
done)" ''
is 'the release tests run every test file' "$(names build/release | sed -n 's|.*/test_|test_|p' | sort)" \
    "$(find tests/{unit,integration} -name 'test_*.c' -o -name 'test_*.sh' | sed 's|.*/||; s/\.[a-z]*$//' | sort)"
like 'and the long suites' "$(make -n test-release)" ' test-all ' ' test-databases ' ' chaos-databases ' ' chaos-services ' \
    ' test-crashes ' ' model ' ' fuzz ' ' bench-overload '

for _ in {1..20}; do free_ports 5 >>"$WORK/ports" & done
wait
is 'concurrent callers get different ports' "$(awk '{ for (i = 0; i < 5; i++) print $1 + i }' "$WORK/ports" | sort -u | wc -l)" 100

mkdir -p "$WORK"/tree/{build/release,tests/integration/some,chaos,clients,coordinator,include,lib,participant,tools}
cp -r --parents tests/{release,run,runner,sample,selectors.sh,times} tests/integration/{lib,ports}.sh "$WORK/tree"
cd "$WORK/tree" || exit 1
printf '%s\n' build ran resumed passed >.gitignore
git init -q

# run_test BODY [OPTION]: runs a test that has one good check and this body.
run_test() {
    printf '%s\n' '. tests/integration/lib.sh' 'DEADLINE=1; ok fine true' "$1" finish >tests/integration/some/test_it.sh
    tests/run "${@:2}" build/release integration
}

like 'the runner counts the checks and names the slowest tests' "$(run_test 'eventually true')" \
    '^1 passed, 0 failed$' 'The slowest were' '^ +integration/test_it '
is 'a test that passes leaves nothing' "$(ls build/release/failed)" ''
for body in 'eventually false' '(eventually false) || true' 'eventually false | cat' 'eventually false & wait' \
    'eventually false; echo "1 passed, 0 failed"; exit 0'; do
    fails "an impossible wait fails its test: $body" 1 'not ok .* timed out after 1 s at test_it.sh:3: false' run_test "$body"
done
ok 'an expected timeout does not' run_test 'may_time_out 1 false; is "it times out" $? 1'
fails 'a check that fails in a subshell fails its test' 1 '^1 passed, 1 failed$' run_test '(ok other false)'
fails 'a test that reports nothing fails' 1 '^0 passed, 1 failed$' run_test 'exit 0'
TEST_PATIENCE=1 fails 'a test that hangs is stopped' 1 'test_it: .* hung for' run_test 'sleep 600'
run_test '(timeout 600 sh -c "echo \$\$ >left; exec sleep 600" &); until [ -s left ]; do sleep 0.1; done' >/dev/null
has_ended() { ! grep -sq '^State:.*[RS] ' "/proc/$1/status"; }
ok 'a process that a test leaves in another group is killed' eventually has_ended "$(<left)"
under_nohup() (trap '' HUP && "$@")
ok 'a run under nohup survives a hangup' under_nohup run_test 'kill -HUP $PPID; sleep 0.2'
echo 'int main(int n, char **v) { char a[1] = {0}; return a[n]; }' | gcc -fsanitize=address -x c - -o overflow
fails "a sanitizer's report fails a test that has discarded it" 1 stack-buffer-overflow run_test './overflow 2>/dev/null'
for sanitizers in undefined address,undefined; do
    echo 'int main(int n, char **v) { return 1 << (n + 40); }' | gcc -fsanitize=$sanitizers -x c - -o shift
    fails "so does undefined behavior, with -fsanitize=$sanitizers" 1 UndefinedBehaviorSanitizer run_test './shift 2>/dev/null'
done

like "the summary quotes a report from a node's log" \
    "$(run_test "echo 'a.c:1: runtime error: shift' >\$WORK/log; is sum 3 4" | sed '1,/The slowest/d')" \
    'not ok 2 - sum' 'runtime error: shift'

for body in 'echo a >>ran; exit 1'{,} 'echo b >>ran'{,} 'echo c >>ran'; do run_test "$body" --resume=resumed >/dev/null; done
is 'a resumed run omits only a test that has passed and is unchanged' "$(xargs <ran)" 'a a b c'

# repeated_after BODY FILE...: changes one file after the other, and prints those for which the test runs again.
repeated_after() {
    local file
    run_test "$1" --resume=resumed >/dev/null
    for file in "${@:2}"; do
        mkdir -p "$(dirname "$file")" && echo '# A change.' >>"$file"
        [[ $(TEST=test_it run_test "$1" --resume=resumed) == *'in an earlier run'* ]] || echo "$file"
    done | xargs
}
changes=(lib/b.c tests/integration/{ports.sh,some/helper.py,other/helper.sh} docs/page.md tests/unit/lib/test_other.c tests/times)
is "it repeats a test after a change to the product, a shared file or a helper in the test's folder" \
    "$(repeated_after true "${changes[@]}")" "${changes[*]:0:3}"
is 'or to a helper or a page that the test uses' \
    "$(repeated_after '. tests/integration/other/helper.sh; cat docs/page.md' "${changes[@]}")" "${changes[*]:0:5}"
rm -r tests/unit

for commands in false 'false | sort' 'false | grep word' 'grep word absent 2>/dev/null'; do
    fails "a check that expects no output requires success: $commands" 1 '^1 passed, 1 failed$' \
        run_test "is silent \"\$($commands)\" ''"
done
ok 'but grep may find nothing, in that check alone' run_test "false; is a \"\${u-}\" ''; is b \"\$(echo a | grep b)\" ''
    grep b /dev/null; is c \$? 1; false | true; is d \$? 0"

# ---- skipped checks ----

like 'a skipped check is named, and counted apart' "$(run_test '(skip "no moon") >/dev/null' --resume=passed)" \
    '^SKIP  integration/test_it: no moon$' '^1 passed, 0 failed, 1 skipped$'
fails 'a resumed run repeats its test' 0 '1 skipped' run_test '(skip "no moon") >/dev/null' --resume=passed
fails 'a skip after an unfinished line is counted' 0 '^1 passed, 0 failed, 1 skipped$' run_test 'printf partial; skip x'
fails "so are cmocka's" 0 '^1 passed, 0 failed, 1 skipped$' \
    run_test 'printf "[  SKIPPED ] %s\n" a_case "1 test(s), listed below:" a_case'
fails "and Node.js's" 0 '^2 passed, 0 failed, 1 skipped$' run_test 'report_tap "$(printf "ok 1 - a\nok 2 - b # SKIP")"'

# ---- samples ----

sample=$(tests/sample)
touch lib/notes.md lib/a.c~ tests/integration/lib.sh
is 'the sample does not depend on pages, backup files or times' "$(tests/sample)" "$sample"
echo '/* changed */' >lib/a.c
ok 'it changes with a source' test "$(tests/sample)" != "$sample"
cases='for each in {0..6}; do ! in_sample 3 || echo $each >>cases; done'
for number in 0 1 2; do SAMPLE=$number run_test "$cases" >/dev/null; done
is 'successive samples run every case once' "$(sort cases | xargs)" '0 1 2 3 4 5 6'
rm cases && STRIDE=1 run_test "$cases" >/dev/null
is 'and so does STRIDE=1' "$(xargs <cases)" '0 1 2 3 4 5 6'
SAMPLE=1 fails 'a sample without a case fails' 1 'the sample has none of the 1 cases' run_test 'in_sample 2'
STRIDE=0 fails 'and so does a stride of 0' 1 'STRIDE must be a positive number' run_test "$cases"
said=$(run_test 'is sample "$SAMPLE" none')
like "a failure's command has its sample" "$said" "repeat: env.* SAMPLE=$(tests/sample) "
SAMPLE=5 TEST=seeds-1-50 fails 'the sample chooses the seeds' 1 'repeat: .*sim --from 500001 --seeds 50' tests/run build/release sim
SAMPLE=x fails 'a sample must be a number' 64 'SAMPLE must be a number' tests/run build/release integration

is 'the gate runs a test that tests/times does not list' "$(TEST=test_it names build/asan asan)" integration/test_it
echo 'unit/test_it assan' >>tests/times
fails 'a misspelled tier is refused' 64 'tests/times:[0-9]+: expected' run_test true
sed -i '$d' tests/times

# ---- evidence ----

said=$(run_test "echo clue >\$WORK/node.log; is sum 3 4")
logs=$(sed -n 's/^ *logs: *//p' <<<"$said")
is 'a failed test leaves its files' "$(cat "$logs"/*/node.log)" clue
like 'and its whole output' "$(cat "$logs/output")" '^ok 1 - fine' '^not ok 2 - sum'
TEST_EVIDENCE=$WORK fails 'and a command that repeats it' 1 '^not ok 2 - sum' sh -c "$(sed -n 's/^ *repeat: //p' <<<"$said")"
mkdir "$WORK/memory"
like 'a test has its files in MEMORY_DIR, also when it is repeated' "$(MEMORY_DIR=$WORK/memory run_test "is place \${WORK%/*} none")" \
    "got: +$WORK/memory\$" "repeat: env.* TMPDIR=$WORK/memory "
like 'unless it needs a disk' "$(MEMORY_DIR=$WORK/memory run_test "is 'the place for the doctor' \${WORK%/*} none")" "got: +${WORK%/*}\$"
fails 'an unknown kind is refused' 64 "'units' is not a kind" tests/run build/release units
TEST=absent fails 'and so is a selection without tests' 64 "no test has 'absent'" tests/run build/release integration

printf '%s\n' 'release: ; @tests/release $(TARGETS)' 'good:' $'\t@ls tests/model' 'filtered: ; test -n "$(TEST)"' 'edits: ; echo >>left' \
    'skips: ; @$(RUN_TESTS) build/release integration' >Makefile
mkdir tests/model && touch tests/model/a.pml
run_test 'skip "no moon"' >/dev/null
commit() { git add . && git -c user.name=test -c user.email=test@example.org commit -qm test; }
commit
ok 'a release target passes' make release TARGETS=good
fails 'and is not repeated' 0 'good, in an earlier run' make release TARGETS=good
echo '# A change.' | tee -a lib/notes.md >>tests/integration/some/test_it.sh && commit
fails 'not even after a change to a page and to another test' 0 'good, in an earlier run' make release TARGETS=good
for file in lib/a.c tests/model/a.pml; do
    echo '/* A change. */' >>$file && commit
    fails "it is repeated after a change to $file" 0 'good, in [0-9]+ s' make release TARGETS=good
done
fails 'a release run cannot be filtered' 2 '^FAIL  filtered' make release TARGETS=filtered TEST=some
fails 'a skipped check fails it' 2 '^FAIL  skips: it has skipped checks' make release TARGETS=skips
fails 'an edit during the run fails it' 2 'sources have changed' make release TARGETS=edits
finish
