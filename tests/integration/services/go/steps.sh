# shellcheck shell=bash disable=SC2154 # The test sets variables.
# The steps of test_helper_libraries.sh for Go.

go_build() {
    local directory
    export GOMODCACHE=$CACHE/go/modules GOCACHE=$CACHE/go/build GOFLAGS='-modcacherw -trimpath -buildvcs=false' \
        GOTOOLCHAIN=local GOWORK=off CGO_ENABLED=0
    directory=$(packaging/current-go) || return
    PATH=$directory:$PATH
    cp -r "$here/go" "$WORK/go" && mkdir "$WORK/go/seats" "$WORK/bin" || return
    cp "$ROOT/examples/go/seats/main.go" "$WORK/go/seats/main.go"
    cat >"$WORK/go/seats/call.go" <<END
package main
import ("context"; "assent.example/assent")
func _(ctx context.Context, client *assent.Client) error {
$(blocks_of service-libraries 'Call the service' go)
return err }
END
    go -C "$WORK/go" mod edit -replace "assent.example/assent=$ROOT/clients/go" &&
        go -C "$WORK/go" build -ldflags=-w -o "$WORK/bin" ./...
}

go_rooms() { exec "$WORK/bin/rooms" serve "$1" "$WORK/secrets"; }

go_seats() { exec "$WORK/bin/seats" "127.0.0.1:$seats_port" "$LEDGER" "$SECRET_FILE"; }

go_check_client() { verdicts "$WORK/bin/rooms" check "$GATEWAY"; }
