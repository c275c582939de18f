# shellcheck shell=bash
# broken_links DIR: prints an error for each relative link of the installed manual that has no target.
broken_links() {
    (cd "$1" && grep -oE '\]\([^)#:]+[)#]' ./*.md docs/*.md docs/*/*.md | sed -E 's|[^/]*:\]\((.*).|\1|' | xargs ls -dL >/dev/null) 2>&1
}
