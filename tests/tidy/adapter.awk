# Checks the modules of the database adapter against the diagram in participant/README.md. A module includes only
# modules that follow it there, which rules out a cycle, and uses no member that has another module's name.
#
#     awk -f adapter.awk participant/README.md SOURCE...
function module_of(path) {
    gsub(/^.*\/|\.[ch]"?$/, "", path)
    return path
}

function report(problem) {
    print "tidy: " FILENAME ":" FNR ": " problem
}

FNR == NR {
    if (/^```/)
        in_diagram = !in_diagram
    if (in_diagram && split($0, cells, "|") == 4)
        for (i = 1; i <= split(cells[3], names, " "); i++)
            rank[names[i]] = ++modules
    next
}

FILENAME !~ /^participant\/database\/adapter\// {
    if (FILENAME !~ /^tests\/unit\// && /^#include "participant\/database\/adapter\/.*\//)
        report("only the adapter includes the headers of its layers")
    next
}

FNR == 1 && !((own = module_of(FILENAME)) in rank) {
    report("the diagram in participant/README.md lacks this module")
}

/^#include "participant\/database\/adapter\// && rank[module_of($2)] < rank[own] {
    report(own " must not call " module_of($2) ", which precedes it in participant/README.md")
}

FILENAME ~ /\.c$/ && /^[a-z].*\);$/ && !/^static / {
    report("declare a function in its own module's header")
}

{
    for (rest = $0; match(rest, /(->|[]a-z)]\.)[a-z_]+/); rest = substr(rest, RSTART + RLENGTH)) {
        member = substr(rest, RSTART + 2, RLENGTH - 2)
        if (member in rank && member != own && member !~ /^(transaction|host|job|proof|database)$/)
            report(own " uses the fields of " member)
    }
}
