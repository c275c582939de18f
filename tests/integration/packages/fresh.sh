#!/usr/bin/env bash
# Types the README's quick start and its examples on a freshly bootstrapped Debian, as a user with sudo. It tests the
# last commit. Run it as root. The base system is kept in DIR, and MIRROR says where mmdebstrap takes it from.
#
#     tests/integration/packages/fresh.sh DIR SUITE
[ "$(id -u)" = 0 ] || { echo "$0: a fresh system needs root" >&2 && exit 1; }
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/applications.sh"

suite=${2:?usage: bash $0 DIR SUITE}
root=$WORK/root
home=$root/home/newcomer
if [ ! -e "$BUILD/$suite.tar" ]; then
    ok "Debian $suite is bootstrapped" mmdebstrap --variant=minbase --include=sudo --dpkgopt=force-unsafe-io \
        "$suite" "$WORK/base.tar" ${MIRROR:+"$MIRROR"} || finish
    mv "$WORK/base.tar" "$BUILD/$suite.tar"
fi
mkdir "$root" && tar -x -f "$BUILD/$suite.tar" -C "$root" --exclude='./dev/*'
cp /etc/{hosts,resolv.conf} "$root/etc"
[ ! -d /usr/local/share/ca-certificates ] || cp -r --parents /usr/local/share/ca-certificates "$root" # A proxy for pip may need them.
echo "127.0.1.1 $HOSTNAME" >>"$root/etc/hosts"
# The system shares this machine's network, so its packages must not start their servers.
printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root/usr/sbin/policy-rc.d"
chroot "$root" useradd --create-home --shell /bin/bash newcomer
echo 'newcomer ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/newcomer"
git bundle create -q "$home/assent.bundle" HEAD

# `enter DIRECTORY COMMAND` runs a command in the user's login shell. Its mounts and processes end with it.
install /dev/stdin "$WORK/enter" <<END
#!/bin/sh
[ \$\$ = 1 ] || exec unshare --mount --pid --kill-child "\$0" "\$@"
[ ! -t 0 ] || session="setsid --wait --ctty" # Job control needs a process group inside the namespace.
mount --rbind /dev "$root/dev" && mount -t proc proc "$root/proc" &&
    \$session chroot "$root" setpriv --reuid newcomer --regid newcomer --init-groups --reset-env bash -lc "cd ~/\$1 && \$2"
exit
END

directory=.
while IFS= read -r line; do
    echo "# $suite: $line"
    ok "$suite: ${line%%  *}" "$WORK/enter" $directory "${line/REPOSITORY/assent.bundle}" </dev/null || finish
    tail -n 1 "$WORK/ok.out" | sed 's/^/    # /'
    [ ! -d "$home/assent" ] || directory=assent
done < <(blocks_of ../../README 'Quick start' sh)

version=$("$WORK/enter" assent packaging/version)
for program in assent assent-{chaos,coordinator,participant,gateway,postgresql,mariadb,service,service-check}; do
    is "$suite: $program is installed" "$("$WORK/enter" . "$program --version" 2>&1 | cut -d' ' -f2-)" "$version"
done
is "$suite: sudo has left no file of root in the checkout" "$(find "$home/assent" -user root)" ''

# The example needs a newer Python than Debian's.
python=$(packaging/conda-server python 3.15) && cp -r "${python%/bin}" "$root/opt/python" &&
    ln -s /opt/python/bin/python3 "$root/usr/local/bin/python3"
report $? "$suite: Python 3.15 is installed" || finish
example() { blocks_of ../../README 'A transfer from an application' "$1"; }
example python >"$home/assent/transfer.py"
keys=()
while IFS= read -r line; do keys+=('databases> ' "$line\\n"); done < <(example console | sed -n 's/^databases> //p')
at_terminal "timeout --foreground -s KILL $((20 * DEADLINE)) $WORK/enter assent '$(example console | sed -n 's/^\$ //p')'" \
    "${keys[@]}" 'databases> ' '\x04' >"$WORK/screen"
report $? "$suite: make try-databases starts and ends" "$(tail -n 30 "$WORK/screen")"
is "$suite: the example prints what the README shows" \
    "$(sed -E '1,/^Press Ctrl-D/d; /databases> /d; s/\x1b\[[?0-9]*[a-zA-Z]|\r//g; /^$/d' "$WORK/screen")" \
    "$(example console | grep -vE '^(\$|databases>) ')"

# The servers use their default ports, so they get a network of their own.
isolated() { "$WORK/enter" . "sudo unshare --net sh -c 'ip link set lo up && $1'"; }
ok "$suite: the applications' packages are installed" "$WORK/enter" . "sudo apt-get install -y $APPLICATION_PACKAGES" </dev/null
check_applications "$root" isolated
finish
