#!/usr/bin/env bash
# `assent load` and `assent scan` against a real cluster: one table in the forms that people bring gives the
# same keys and values; what is refused stores nothing; what was scanned is loaded as what it was, to the byte.
#
#     tests/integration/data/test_tables.sh BUILD_DIR
. "$(dirname "$0")/../lib.sh"

cluster_make tables --datacenters 1
start_all
report $? 'a cluster of one datacenter connects'
cd "$WORK" || exit 1

load() {
    "$ASSENT" load --client app "$@" 2>&1
}

# What a prefix holds, without it: held PREFIX
held() {
    { "$ASSENT" scan --client app "$1" 2>&1 || [ $? = 1 ]; } | sed "s|^$1||"
}

# ---- one table in many forms ----

cat >table.csv <<'END'
id,name,price,note
1,Müller,19.99,"first, and
last"
2,"O""Neil",1.50,
3,Łukasz,1e400,x
END
ok 'a table is loaded' load --prefix dc1/as-is/ table.csv
wanted=$(held dc1/as-is/)
is 'as its columns and fields' "$(tail -n 2 <<<"$wanted")" \
    $'2\t{"id":"2","name":"O\\\\"Neil","price":"1.50","note":""}\n3\t{"id":"3","name":"Łukasz","price":"1e400","note":"x"}'

semicolons() { sed -E 's/^"?([^,"]*)"?,("[^"]*""[^"]*"|[^,]*),([^,]*),/\1;\2;\3;/' table.csv; }
form() { # NAME OPTIONS...: the file NAME.csv gives the same
    local name=$1 said
    shift
    said=$(load --prefix "dc1/$name/" "$@" "$name.csv")
    is "$name" "$(held "dc1/$name/")" "$wanted" || echo "    # $said"
}

{ printf '\xef\xbb\xbf'; cat table.csv; } >utf-8-mark.csv
{ printf '\xff\xfe'; iconv -f UTF-8 -t UTF-16LE table.csv; } >utf-16-mark.csv
iconv -f UTF-8 -t UTF-16BE table.csv >utf-16.csv
iconv -f UTF-8 -t ISO-8859-16 table.csv >code-page.csv
semicolons >semicolons.csv
{ echo 'sep=;'; semicolons; } >sep-line.csv
semicolons | tr ';' '\t' >tabs.csv
semicolons | tr ';' '|' >bars.csv
{ printf 'Prices 2024,,,\n,,,\n'; cat table.csv; printf 'Total,,21.49,\n'; } >title-and-total.csv
sed '/and$/!s/$/,/' table.csv >empty-column.csv
sed '/^last/a\\n,,,' table.csv >empty-rows.csv
form utf-8-mark
form utf-16-mark --encoding UTF-16
form utf-16 --encoding UTF-16BE
form code-page --encoding ISO-8859-16
form semicolons
form sep-line
form tabs
form bars
form title-and-total --skip 1-2,8
form empty-rows
form empty-column
# line ends in quotes stay what they are
tr '\n' '\r' <table.csv >cr.csv
load --prefix dc1/cr/ cr.csv >/dev/null
is 'CR' "$(held dc1/cr/)" "$(sed 's/\\\\nlast/\\\\rlast/' <<<"$wanted")"
sed 's/$/\r/' table.csv >crlf.csv
load --prefix dc1/crlf/ crlf.csv >/dev/null
is 'CR LF' "$(held dc1/crlf/)" "$(sed 's/\\\\nlast/\\\\r\\\\nlast/' <<<"$wanted")"
# shellcheck disable=SC2002
cat table.csv | load --prefix dc1/input/ - >/dev/null
is 'a pipe' "$(held dc1/input/)" "$wanted"

# ---- refused ----

refuses() { # SENTENCE REGEX ARGUMENTS...
    local sentence=$1 regex=$2
    shift 2
    fails "$sentence" 65 "$regex" load --prefix dc1/refused/ "$@"
}
refuses 'a code page is asked for' 'line 2: .*0xfc is not UTF-8; .*--encoding' <(printf 'id,name\n1,M\xfcller\n')
refuses 'so is the byte order' 'no line break.*UTF-16BE' --encoding UTF-16LE <(printf 'id,name\n1,a\n' | iconv -t UTF-16BE)
ok 'but a table may have only its header' load --encoding UTF-16BE <(printf 'id,name\n' | iconv -t UTF-16BE)
refuses 'a title is named' 'line 3: .*--skip' title-and-total.csv
refuses 'a total is named' 'line 8: .*a total.*--skip 8' --skip 1-2 title-and-total.csv
refuses 'two columns of one name are' "columns 2 and 3 are both named 'x'" <(printf 'id,x,x\n1,2,3\n')
refuses 'a bad row is named, and none before it stored' 'row 301, line 302: ' --per-txn 1 \
    <(echo k,v; seq -f '%g,1' 300; echo 301)
is 'nothing of them is stored' "$(held dc1/refused/)" ''

# ---- rows of one key, and no rows ----

{ echo k,v; for ((i = 0; i < 3000; i++)); do echo "k$((i % 7)),$i"; done; } >changes.csv
load --prefix dc1/last/ --value v --clients 50 --per-txn 3 changes.csv >/dev/null
is 'the last row of every key remains' "$(held dc1/last/ | cut -f2 | sort -n | paste -sd ' ')" \
    '2993 2994 2995 2996 2997 2998 2999'
is 'a dry run says what would be stored' "$("$ASSENT" load --dry-run --prefix dc1/as-is/ table.csv 2>/dev/null)" \
    "$("$ASSENT" scan --client app dc1/as-is/)"
is 'and stores nothing' "$(load --dry-run --prefix dc1/dry/ table.csv >/dev/null && held dc1/dry/)" ''

# ---- there and back ----

{
    for i in $(seq 0 255); do
        x=$(printf '\\x%02x' "$i")
        printf 'put "dc1/from/%s" "a%sb"\nput "dc1/from/k%s " "%s"\n' "$x" "$x" "$x" "$x"
    done
    printf 'put dc1/from/empty ""\nput dc1/from/json "{\\"hex\\":\\"00\\"}"\nput "dc1/from/=1,2;\\"3" " \\\\x "\n'
} >bytes.txt
ok 'keys and values of all bytes' "$ASSENT" txn --client app -f bytes.txt
wanted=$(held dc1/from/)
is 'are there' "$(wc -l <<<"$wanted")" 515
for form in json csv; do
    "$ASSENT" scan --client app -o $form dc1/from/ >scan.$form
    ok "what scan -o $form wrote is loaded" load --prefix "dc1/$form/" scan.$form
    is 'as what it was' "$(held "dc1/$form/")" "$wanted"
done
jq -c '.entries[]' scan.json | load - >/dev/null
is 'entries that jq took out are loaded under their own keys' "$(held dc1/from/)" "$wanted"
head -c 5000 scan.json >cut.json
refuses 'half of a scan is refused' 'not whole|not closed|ends before' cut.json

ok 'all nodes stop' stop_all
finish
