# Condenses the help texts of one program, each of which follows a line "### COMMAND", for docs/reference/cli.md.
# An option with the same description in at least `often` subcommands is described once. A subcommand's closing
# paragraphs repeat the guides, so they are left out unless they include a syntax or an example.
function squeezed(text) {
    gsub(/[ \n]+/, " ", text)
    return text
}

function block(text) {
    gsub(/\n\n+/, "\n\n", text)
    sub(/\n+$/, "", text)
    print "\n```text\n" text "\n```"
}

function condensed(c,    i, key, own, names) {
    for (i = 1; i <= options[c]; i++) {
        key = squeezed(option[c, i])
        match(key, /--[a-z-]+/)
        if (substr(key, RSTART, RLENGTH) ~ /^--(help|usage)$/)
            continue
        if (uses[key] < often) {
            own = own option[c, i]
            continue
        }
        if (group[c, i] == "")
            names = names " " substr(key, RSTART, RLENGTH)
        if (!(key in described))
            common[group[c, i]] = common[group[c, i]] option[c, i]
        described[key] = 1
    }
    return head[c] own (names == "" ? "" : "\nAlso:" names "\n") "\n" (has_example[c] ? tail[c] : statuses[c])
}

{ sub(/ +$/, "") }
/^### / { title[++n] = $0; part = "head"; heading = ""; next }
n == 0 && top ~ /SUBCOMMAND/ && /^[A-Z].*:$/ && !/^(Get help|Aliases):/ { task = substr($0, 1, length($0) - 1); next }
task != "" { if ($0 == "") task = ""; else task_of[++listed] = task; next } # The sections replace this list.
n == 0 { top = top $0 "\n"; next }
part == "head" { head[n] = head[n] $0 "\n"; if ($0 == "") part = "options"; next }
/^[^ ]/ { part = "tail" }
part == "tail" {
    tail[n] = tail[n] $0 "\n"
    has_example[n] += /^  /
    if (/^Exit status:/ || statuses[n] != "")
        statuses[n] = statuses[n] $0 "\n"
    next
}
/^ [A-Z].*:$/ { heading = $0; if (!(heading in common)) { headings[++groups] = heading; common[heading] = "" }; next }
/^(  |      )-/ { options[n]++; group[n, options[n]] = heading }
$0 != "" { option[n, options[n]] = option[n, options[n]] $0 "\n" }

END {
    for (key in option)
        uses[squeezed(option[key])]++
    for (c = 1; c <= n; c++)
        text[c] = condensed(c)
    block(top)
    if (n == 0)
        exit
    for (g = 1; g <= groups; g++)
        common[""] = common[""] "\n" headings[g] "\n" common[headings[g]]
    print "\n### Common options of " program
    block(common[""])
    for (c = 1; c <= n; c++) {
        if (task_of[c] != task_of[c - 1])
            print "\n### " task_of[c]
        print "\n" (task_of[c] == "" ? "" : "#") title[c]
        block(text[c])
    }
}
