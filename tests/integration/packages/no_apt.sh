# Replaces Debian's package tools with programs that fail and record their arguments in $WORK/apt.calls.
# Source it after lib.sh.
mkdir "$WORK/no-apt"
: >"$WORK/apt.calls"
for tool in apt apt-get dpkg dpkg-query sudo; do
    # shellcheck disable=SC2016 # the new program expands them
    printf '#!/bin/sh\necho "${0##*/} $*" >>"%s"\nexit 1\n' "$WORK/apt.calls" >"$WORK/no-apt/$tool"
    chmod +x "$WORK/no-apt/$tool"
done
PATH=$WORK/no-apt:$PATH
unset MAKEFLAGS MAKELEVEL
