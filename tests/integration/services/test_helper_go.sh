#!/usr/bin/env bash
# Tests the Go package for services, its guide, and the client's Call against PostgreSQL, MariaDB and MySQL.
# Needs: Go 1.25 or later, the database servers, and the Go module proxy.
# shellcheck disable=SC1091,SC2154 # The sourced files set variables.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../databases.sh"
. "$(dirname "$0")/../gateway.sh"
. "$(dirname "$0")/seat_service.sh"

CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/assent/go
export GOMODCACHE=$CACHE/modules GOCACHE=$CACHE/build GOFLAGS='-modcacherw -trimpath -buildvcs=false' \
    GOTOOLCHAIN=local GOWORK=off CGO_ENABLED=0

ok 'Go 1.25 or later is installed' packaging/current-go || finish
PATH=$(packaging/current-go):$PATH

build() {
    cp -r "$(dirname "$0")/go" "$WORK/go" && mkdir "$WORK/go/guide" "$WORK/bin" || return
    blocks_of services-go 'A complete service' go >"$WORK/go/guide/main.go"
    cat >"$WORK/go/guide/call.go" <<END
package main
import ("context"; "assent.example/assent")
func _(ctx context.Context, client *assent.Client) error {
$(blocks_of services-go 'Call a service' go)
return err }
END
    go -C "$WORK/go" mod edit -replace "assent.example/assent=$ROOT/clients/go" &&
        go -C "$WORK/go" build -ldflags=-w -o "$WORK/bin" ./...
}

echo "# installing the pinned Go drivers into $CACHE; the first build takes about a minute"
build >"$WORK/build.log" 2>&1 &
builder=$!
children+=("$builder")
seats_make services-go
wait "$builder"
report $? 'the service and the code in the guide build' "$(cat "$WORK/build.log")" || finish

service_start rooms "$WORK/bin/seats" serve "$port" "$WORK/secrets"
seats_check_handler
service_start seats "$WORK/bin/guide" "127.0.0.1:$guide_port" "$LEDGER" "$cluster/seats/service.secret"
seats_check_client "$WORK/bin/seats" check
finish
