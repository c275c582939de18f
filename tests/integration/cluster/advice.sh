# shellcheck shell=bash
# For tests that produce a problem, read the advice of a command, follow it, and see the problem go. Source it after
# lib.sh.

PATH=$BUILD:$PATH
advice=

# advises REGEX COMMAND: the shell command prints a line that matches. The line is left in $advice.
advises() {
    bash -c "$2" >"$WORK/advice.out" 2>&1
    advice=$(grep -m 1 -E -- "$1" "$WORK/advice.out")
}

no_longer_advises() {
    ! advises "$@"
}

# told SENTENCE REGEX COMMAND: a check that the command eventually gives that advice.
told() {
    eventually advises "$2" "$3"
    report $? "$1" "$3 printed:"$'\n'"$(cat "$WORK/advice.out")"$'\n'"nothing in it matches: $2"
}

# gone SENTENCE REGEX COMMAND: a check that the command eventually stops giving it.
gone() {
    eventually no_longer_advises "$2" "$3"
    report $? "$1" "$advice"
}

# advised BEGINNING: prints the last command in quotes in $advice that begins so.
advised() {
    grep -oE "'$1[^']*'" <<<"$advice" | tail -n 1 | tr -d "'" | grep . || echo 'echo no such command was advised; false'
}

# follow BEGINNING [SED_SCRIPT]: a check that the advised command succeeds. The script fills in its placeholders.
follow() {
    local command
    command=$(advised "$1" | sed -E "${2-}")
    ok "  $command" bash -c "$command"
}
