# A program's --help, with one paragraph a line, as a man page.
#
#     awk -v page=assent-get -v version=1.2.3 -v date=2026-01-31 -v docdir=DIR -v see="assent ..." -f man.awk
function text(s,    out, i, c) {
    for (i = 1; i <= length(s); i++) {
        c = substr(s, i, 1)
        out = out (c in escape ? escape[c] : c)
    }
    return (s ~ /^\./ ? "\\&" : "") out
}

# What is typed as it stands is bold; what stands for something, italic.
function syntax(s,    out, word) {
    while (match(s, /[-?A-Za-z0-9]+/)) {
        word = substr(s, RSTART, RLENGTH)
        out = out text(substr(s, 1, RSTART - 1)) (word ~ /^[A-Z]/ ? "\\fI" : "\\fB") text(word) "\\fR"
        s = substr(s, RSTART + RLENGTH)
    }
    out = out text(s)
    gsub(/\|/, "|\\:", out)
    return out
}

function add(line) {
    body[section] = body[section] line "\n"
}

# Ends the block that is open, and begins one: "item", "prose", "lines" (as they stand), or none.
function begin(kind, where) {
    if (block == "lines")
        add(".fi")
    block = kind
    section = where
    if (kind ~ /prose|lines/ && body[section] != "")
        add(".PP")
    if (kind == "lines")
        add(".nf")
}

function item(where, length_,    rest) {
    rest = substr(line, length_ + 1)
    begin("item", where)
    add(".TP\n" syntax(substr(line, 1, length_)))
    sub(/^:? */, "", rest)
    if (rest != "")
        add(text(rest))
}

BEGIN {
    escape["\\"] = "\\e"
    escape["-"] = "\\-"
    escape["'"] = "\\(aq"
    escape["`"] = "\\(ga"
}

{
    sub(/ +$/, "")
    line = $0
    sub(/^ +/, "", line)
}

/^(Usage|  or): / {
    sub(/^[^:]*: +/, "", line)
    section = "SYNOPSIS"
    add((NR > 1 ? ".br\n" : "") syntax(line))
    next
}
/^Mandatory or optional arguments/ { next }
/^$/ { begin("", section); next }
summary == "" { summary = line }
/^ [A-Z].*:$/ { begin("", "OPTIONS"); add(".SS " text(substr(line, 1, length(line) - 1))); next }
/^[A-Z].*:$/ && body["SYNOPSIS"] ~ /SUBCOMMAND/ { begin("", "COMMANDS"); add(".SS " text(substr(line, 1, length(line) - 1))); next }
block == "item" && /^        / { add(text(line)); next }
/^  / && block != "lines" && match(line, /^(-[^ ]+, )*--[^ ]*[^ :]/) { item("OPTIONS", RLENGTH); next }
/^  [a-z]/ && body["SYNOPSIS"] ~ /SUBCOMMAND/ && match(line, / +[A-Z]/) { item("COMMANDS", RSTART - 1); next }
/^ / {
    if (block != "lines")
        begin("lines", "DESCRIPTION")
    add(text($0))
    next
}
sub(/^Exit status: /, "", line) { begin("prose", "EXIT STATUS") }
block != "prose" { begin("prose", "DESCRIPTION") }
{ add(text(line)) }

END {
    if (body["SYNOPSIS"] == "" || summary == "") {
        print page ": its help has no usage line, or no sentence below that" >"/dev/stderr"
        exit 1
    }
    begin("", "SEE ALSO")
    n = split(see, pages, " ")
    for (i = 1; i <= n; i++)
        add(".BR " text(pages[i]) " (1)" (i < n ? "," : ""))
    add(".PP\nThe full manual is in\n.IR " text(docdir) "/README.md .")
    sub(/(\.$|[.:] .*)/, "", summary)
    print ".TH " text(toupper(page)) " 1 " date " \"Assent " version "\" \"Assent Manual\"\n.nh\n.ad l"
    print ".SH NAME\n" text(page) " \\- " text(summary)
    n = split("SYNOPSIS,DESCRIPTION,COMMANDS,OPTIONS,EXIT STATUS,SEE ALSO", sections, ",")
    for (i = 1; i <= n; i++)
        if (body[sections[i]] != "")
            printf ".SH %s\n%s", sections[i], body[sections[i]]
}
