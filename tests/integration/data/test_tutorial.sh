#!/usr/bin/env bash
# Types the tutorial, and compares the output that it shows.
#
#     tests/integration/data/test_tutorial.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../manual.sh"

ln -s "$ROOT/clients" "$WORK/clients"
export PYTHONDONTWRITEBYTECODE=1
unset ASSENT_LOG
port=$(free_ports 7)
type_page docs/tutorial.md '^(assent status|grep signal)' "s/assent init local/& --base-port $port/; $(gateway_on $((port + 6)))"
finish
