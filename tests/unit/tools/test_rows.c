/* Files to load, as people and programs write them: which keys and values come out of them, or what
 * is said. What was read is a text of lines "row:line key=value"; what was refused ends in
 * "row:line! sentence". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/prng.h"
#include "tools/import/rows.h"
#include "tools/import/scan_csv.h"
#include "lib/base/limits.h"

#define OPTIONS(...) (&(struct rows_options){__VA_ARGS__})
/* a text that may have zero bytes, and its length */
#define TEXT(text) text, sizeof(text) - 1

static struct writer transcript;

static void note(const struct row *row, const char *why)
{
    char place[64];
    snprintf(place, sizeof place, "%d:%d%s", (int)row->number, (int)row->line, why ? "! " : " ");
    writer_raw(&transcript, place, strlen(place));
    if (why != NULL) {
        writer_raw(&transcript, why, strlen(why));
        return;
    }
    writer_raw(&transcript, row->key->data, row->key->len);
    writer_u8(&transcript, '=');
    writer_raw(&transcript, row->value->data, row->value->len);
    writer_u8(&transcript, '\n');
}

/* Reads the file twice, as a load does; the same must come out. */
static const char *read_all(const struct rows_options *options, const char *text, size_t len)
{
    char why[1024] = "";
    struct writer first = {0};
    FILE *file = tmpfile();
    assert_non_null(file);
    assert_int_equal(fwrite(text, 1, len, file), len);
    rewind(file);
    struct rows *r = rows_open(file, options);
    for (int pass = 0; pass < 2; pass++) {
        struct row row;
        enum rows_result got;
        writer_free(&first);
        first = transcript;
        transcript = (struct writer){0};
        while ((got = rows_next(r, &row, why, sizeof why)) == ROWS_ROW) {
            note(&row, NULL);
            blob_unref(row.key);
            blob_unref(row.value);
        }
        assert_null(row.key);
        if (got == ROWS_ERROR)
            note(&row, why);
        rows_rewind(r);
    }
    rows_close(r);
    fclose(file);
    assert_true(bytes_equal(writer_view(&first), writer_view(&transcript)));
    writer_free(&first);
    writer_u8(&transcript, '\0');
    return (const char *)transcript.data;
}

static void gives(const struct rows_options *options, const char *text, size_t len,
                  const char *wanted)
{
    assert_string_equal(read_all(options, text, len), wanted);
}

/* What was read before does not matter: nothing is stored. */
static void refused(const struct rows_options *options, const char *text, size_t len,
                    const char *place, const char *part)
{
    const char *got = read_all(options, text, len);
    const char *last = strrchr(got, '\n');
    last = last == NULL ? got : last + 1;
    if (strncmp(last, place, strlen(place)) != 0 || last[strlen(place)] != '!' ||
        strstr(last, part) == NULL)
        fail_msg("expected '%s! ... %s' in: %s", place, part, got);
}

/* ---- tables ---- */

static void csv_fields_are_quoted_as_rfc_4180_says(void **state)
{
    (void)state;
    gives(OPTIONS(.prefix = "p/", .value_column = "v"),
          TEXT("\xef\xbb\xbfk,v\r\n"
               "a,\"1,\"\"2\"\"\r\n\r\n3\"\r\n"
               "\r\n"
               "b b, c \n"
               "d,"),
          "1:2 p/a=1,\"2\"\r\n\r\n3\n"
          "2:6 p/b b= c \n"
          "3:7 p/d=\n");
}

static void a_row_becomes_a_json_object_in_the_order_of_its_columns(void **state)
{
    (void)state;
    gives(OPTIONS(.key_column = "id"), TEXT("z,id,a\n1.50,x,\"q\"\"\t\x01\"\n"),
          "1:2 x={\"z\":\"1.50\",\"id\":\"x\",\"a\":\"q\\\"\\t\\u0001\"}\n");
}

static void lines_may_end_in_any_way(void **state)
{
    (void)state;
    static const char wanted[] = "1:2 a=1\n2:3 b=2\n";
    const struct rows_options *o = OPTIONS(.value_column = "v");
    gives(o, TEXT("k,v\na,1\nb,2\n"), wanted);
    gives(o, TEXT("k,v\ra,1\rb,2"), wanted);
    gives(o, TEXT("k,v\r\na,1\rb,2\n"), wanted);
}

static void columns_are_separated_as_the_file_shows(void **state)
{
    (void)state;
    static const char wanted[] = "1:2 1={\"id\":\"1\",\"p\":\"19,99\"}\n";
    gives(OPTIONS(0), TEXT("id;p\n1;19,99\n"), wanted);
    gives(OPTIONS(0), TEXT("id\tp\n1\t19,99\n"), wanted);
    gives(OPTIONS(0), TEXT("id|p\n1|19,99\n"), wanted);
    gives(OPTIONS(0), TEXT("id, p\n1, \"19,99\"\n"), wanted);
    gives(OPTIONS(0), TEXT("\"id\";\"p\"\n\"1\";\"19,99\"\n"), wanted);
    gives(OPTIONS(0), TEXT("sep=^\r\nid^p\r\n1^19,99\r\n"),
          "1:3 1={\"id\":\"1\",\"p\":\"19,99\"}\n");
    gives(OPTIONS(0), TEXT("\"sep=;\",\nid,p\n1,\"19,99\"\n"),
          "1:3 1={\"id\":\"1\",\"p\":\"19,99\"}\n");
    gives(OPTIONS(0), TEXT("sep=;;\nid;p\n1;19,99\n"), "1:3 1={\"id\":\"1\",\"p\":\"19,99\"}\n");
    gives(OPTIONS(0), TEXT("id;a, b\n1;c, d\n"), "1:2 1={\"id\":\"1\",\"a, b\":\"c, d\"}\n");
    gives(OPTIONS(0), TEXT("id,p\n1,\\N\n\x1a"), "1:2 1={\"id\":\"1\",\"p\":\"\\\\N\"}\n");
    gives(OPTIONS(.separator = ':'), TEXT("id:p\n1:19,99\n"), wanted);
    gives(OPTIONS(0), TEXT("note\n1;2\nx\n\"3;4\"\n"),
          "1:2 1;2={\"note\":\"1;2\"}\n2:3 x={\"note\":\"x\"}\n3:4 3;4={\"note\":\"3;4\"}\n");
    refused(OPTIONS(0), TEXT("a;b,c\n1;2,3\n"), "0:1", "say with --separator");
    refused(OPTIONS(0), TEXT("Report\nid;p\n1;2\n3;4\n"), "1:2", "--skip");
    refused(OPTIONS(0), TEXT("id;p\n1;2\n3\n"), "2:3", "';' between them");
}

static void titles_units_and_totals_are_left_out_when_told(void **state)
{
    (void)state;
    static const char text[] = "Report,\n\nid,price\n,EUR\n1,2\nTotal,2\n";
    refused(OPTIONS(0), TEXT(text), "1:3", "--skip");
    refused(OPTIONS(.skip = {1, {{1, 2}}}), TEXT(text), "1:4", "the key is empty");
    gives(OPTIONS(.skip = {3, {{1, 2}, {4, 4}, {6, 6}}}), TEXT(text),
          "1:5 1={\"id\":\"1\",\"price\":\"2\"}\n");
}

static void empty_rows_and_columns_are_none(void **state)
{
    (void)state;
    gives(OPTIONS(0), TEXT("k,v,,\n\na,1,,\n,,,\n \nb,2,,\n,,,\n"),
          "1:3 a={\"k\":\"a\",\"v\":\"1\"}\n2:6 b={\"k\":\"b\",\"v\":\"2\"}\n");
    gives(OPTIONS(0), TEXT("k,v\na,1,\n"), "1:2 a={\"k\":\"a\",\"v\":\"1\"}\n");
    gives(OPTIONS(0), TEXT(",v\n0,1\n"), "1:2 0={\"\":\"0\",\"v\":\"1\"}\n");
    refused(OPTIONS(0), TEXT("k,,v\na,1,2\n"), "1:2", "column 2 has '1' here, but no name");
}

static void names_of_columns_are_found_and_differ(void **state)
{
    (void)state;
    gives(OPTIONS(.key_column = "id", .value_column = " n"), TEXT("n ,\xc2\xa0ID\n1,a\n"),
          "1:2 a=1\n");
    refused(OPTIONS(0), TEXT("k,v,v \na,1,2\n"), "0:1", "columns 2 and 3 are both named 'v'");
    refused(OPTIONS(.value_column = "v"), TEXT("k,v,v\na,1,2\n"), "0:1", "2 columns are named 'v'");
    refused(OPTIONS(.key_column = "x"), TEXT("k,v\na,1\n"), "0:1", "no column is named 'x'");
}

static void spaces_of_keys_need_a_word(void **state)
{
    (void)state;
    static const char text[] = "k,v\na\xc2\xa0, 1 \n";
    refused(OPTIONS(0), TEXT(text), "1:2", "--spaces trim");
    gives(OPTIONS(.spaces = ROWS_SPACES_KEEP, .value_column = "v"), TEXT(text),
          "1:2 a\xc2\xa0= 1 \n");
    gives(OPTIONS(.spaces = ROWS_SPACES_TRIM, .value_column = "v"), TEXT(text), "1:2 a=1\n");
    refused(OPTIONS(0), TEXT("k,v\na\xc2\xa0\x62,1\n"), "1:2", "none of the keyboard's");
    gives(OPTIONS(.spaces = ROWS_SPACES_TRIM, .value_column = "v"), TEXT("k,v\na\xc2\xa0\x62,1\n"),
          "1:2 a b=1\n");
}

static void rows_that_are_none_are_doubted(void **state)
{
    (void)state;
    const struct rows_options *o = OPTIONS(0);
    refused(o, TEXT("id,p\n1,2\n2,3\nTotal,5\n"), "3:4", "--skip 4 leaves it out, --keep 4");
    refused(o, TEXT("id,p,q\na,2,x\nb,3,y\nSum:,9,\n"), "3:4", "a total");
    refused(o, TEXT("id,p\n1,2\nid,p\n2,3\n"), "2:3", "repeats the names");
    refused(o, TEXT("id,p\n--,--\n2,3\n"), "1:2", "underlines");
    refused(o, TEXT("id,p\n[-],EUR\n2,3\n3,4\n"), "1:2", "units");
    refused(o, TEXT("id\tp\n1\t\\N\n2\ta\\tb\n"), "2:3", "a database has written this");
    refused(o, TEXT("id,p\n1.23457E+11,1\n"), "1:2", "a spreadsheet has spoilt");
    refused(o, TEXT("1,a\n2,b\n3,c\n"), "0:1", "--names");
    refused(o, TEXT("a,1\nb,2.5\n"), "0:1", "--names");
    refused(o, TEXT("2024-01-01,x\n2024-01-02,y\n"), "0:1", "--names");
    gives(OPTIONS(.names = "id,p"), TEXT("1,a\n"), "1:1 1={\"id\":\"1\",\"p\":\"a\"}\n");
    gives(OPTIONS(.keep = {1, {{4, 4}}}, .value_column = "p"), TEXT("id,p\n1,2\n2,3\nTotal,5\n"),
          "1:2 1=2\n2:3 2=3\n3:4 Total=5\n");
}

static void titles_and_units_that_fit_the_table_are_doubted(void **state)
{
    (void)state;
    const struct rows_options *o = OPTIONS(0);
    refused(o, TEXT("Report,May\nid,name\n1,Ann\n2,Bob\n"), "1:2", "below a title");
    refused(o, TEXT("Report\nid\n1\n2\n"), "1:2", "below a title");
    refused(o, TEXT("Sales,2024\nname,price\na,2\nb,3\n"), "1:2", "below a title");
    refused(o, TEXT("Report,May,\nkey,value,\na,x,\nb,y,\n"), "1:2", "below a title");
    refused(o, TEXT("id,\nkg,\n1,\n2,\n"), "1:2", "units");
    refused(o, TEXT("id,weight\n(text),(kg)\na,5\nb,7\n"), "1:2", "units");
    refused(o, TEXT("id,weight\ncode,kg\na,5\nb,7\n"), "1:2", "units");
    gives(o, TEXT(",,\nid,p\n1,2\n"), "1:3 1={\"id\":\"1\",\"p\":\"2\"}\n");
}

static void what_stands_beside_the_rows_is_doubted(void **state)
{
    (void)state;
    const struct rows_options *o = OPTIONS(0);
    refused(o, TEXT("id;p\na;5,5\nb;6,75\nTotal sales;12,25\n"), "3:4", "a total");
    refused(o, TEXT("id,p\na,5\nTotal,$5.00\n"), "2:3", "a total");
    refused(o, TEXT("id,p\na,5\nb,7\nAverage,6\n"), "3:4", "a total");
    refused(o, TEXT("id,p\na,5\n#b,7\nc,7\n"), "2:3", "a comment");
    refused(o, TEXT("id,p\na,5\nb,7\n\nSource: x,\n"), "3:5", "a note");
    refused(o, TEXT("id,p\n1,5\n2,7\nEurope,\n4,5\n"), "3:4", "a note or a heading");
    refused(o, TEXT("id\n1\n2\nSource: x\n"), "3:4", "a note");
    refused(o, TEXT("id,v\n1,x\nSource: x,\n"), "2:3", "a note");
    refused(o, TEXT("id\n1\n2\n(2 rows)\n"), "3:4", "is no row");
    refused(o, TEXT("id,p\n1,2\n...,...\n9,1\n"), "2:3", "is no row");
    gives(OPTIONS(.value_column = "v"), TEXT("tag,v\n#a,1\n#b,2\nc,3\n"),
          "1:2 #a=1\n2:3 #b=2\n3:4 c=3\n");
    gives(OPTIONS(.value_column = "v"), TEXT("name,v\nAnn Lee,1\nBob Ray,\nCid,3\n"),
          "1:2 Ann Lee=1\n2:3 Bob Ray=\n3:4 Cid=3\n");
    gives(OPTIONS(.value_column = "v"), TEXT("name,v\nAnn,1\nCid,3\nBob Ray,\n"),
          "1:2 Ann=1\n2:3 Cid=3\n3:4 Bob Ray=\n");
}

static void first_rows_of_values_are_doubted(void **state)
{
    (void)state;
    const struct rows_options *o = OPTIONS(0);
    refused(o, TEXT("1,2\n"), "0:1", "--names");
    refused(o, TEXT("a1,Ann\na2,Bob\na3,Cid\n"), "0:1", "--names");
    refused(o, TEXT("a,Ann,Bonn\nb,Bob,Ulm\nc,Cid,Bonn\n"), "0:1", "--names");
    refused(o, TEXT("a@b.example,x\nc@d.example,y\n"), "0:1", "--names");
    refused(o, TEXT("a,true\nb,false\n"), "0:1", "--names");
    gives(o, TEXT("id,2024\n"), "");
    gives(OPTIONS(.value_column = "v"), TEXT("key,v\nkey,1\nv,v\n"), "1:2 key=1\n2:3 v=v\n");
}

static void quotes_of_other_kinds_are_refused(void **state)
{
    (void)state;
    const struct rows_options *o = OPTIONS(0);
    refused(o, TEXT("'id','v'\n'a','b'\n"), "0:1", "no part of CSV");
    refused(o, TEXT("id,v\n1,“a”\n2,“b”\n"), "0:1", "column 2 stand in quotes");
    refused(o, TEXT("id,v\n\"=\"\"001\"\"\",x\n"), "0:1", "no part of CSV");
    refused(o, TEXT("id,v\n'001,x\n"), "1:2", "a spreadsheet's mark for text");
    refused(o, TEXT("\"id,v\"\n\"1,a\"\n"), "0:1", "every line stands in quotes");
}

/* What people load on purpose, although it is near to what is doubted. */
static void ordinary_rows_are_not_doubted(void **state)
{
    (void)state;
    const struct rows_options *o = OPTIONS(.value_column = "v");
    gives(o, TEXT("k,v\nhost,local\nport,80\nwait,30\n"),
          "1:2 host=local\n2:3 port=80\n3:4 wait=30\n");
    gives(o, TEXT("k,v\nerrors,5\nlate,2\ntotal,9\n"), "1:2 errors=5\n2:3 late=2\n3:4 total=9\n");
    gives(OPTIONS(.value_column = "2021"), TEXT("k,2020,2021\na,1,2\nb,3,4\n"),
          "1:2 a=2\n2:3 b=4\n");
    gives(OPTIONS(.value_column = "2"), TEXT("k,1,2,3\na,1,2,5\n"), "1:2 a=2\n");
    gives(o, TEXT("k,v\n1.0,1\n1E5,-\n--,--\n"), "1:2 1.0=1\n2:3 1E5=-\n3:4 --=--\n");
}

static void keys_are_found_where_nobody_names_their_column(void **state)
{
    (void)state;
    const struct rows_options *o = OPTIONS(.value_column = "v");
    gives(o, TEXT("city,v,id\nBonn,1,a\nUlm,2,b\nBonn,3,c\n"), "1:2 a=1\n2:3 b=2\n3:4 c=3\n");
    gives(o, TEXT("day,orderId,v\n2024-01-01,7,1\n"), "1:2 7=1\n");
    gives(o, TEXT("day,v,team_id\nmo,1,7\ntu,2,7\n"), "1:2 mo=1\n2:3 tu=2\n");
    gives(o, TEXT("user_id,id,v\n1,8,1\n2,9,2\n"), "1:2 8=1\n2:3 9=2\n");
    gives(OPTIONS(0), TEXT(",,id,v\n,,1,2\n"), "1:2 1={\"id\":\"1\",\"v\":\"2\"}\n");
    gives(OPTIONS(0), TEXT(",v\n,1\n,2\n"), "1:2 1={\"v\":\"1\"}\n2:3 2={\"v\":\"2\"}\n");
}

static void rows_of_one_key_replace_each_other_where_that_is_meant(void **state)
{
    (void)state;
    static const char text[] = "city,v\nBonn,1\nUlm,2\nBonn,3\n";
    refused(OPTIONS(0), TEXT(text), "3:4", "an earlier row has the same 'city'");
    refused(OPTIONS(0), TEXT("order_id,v\n1,a\n1,b\n"), "2:3", "--key");
    gives(OPTIONS(.key_column = "city", .value_column = "v"), TEXT(text),
          "1:2 Bonn=1\n2:3 Ulm=2\n3:4 Bonn=3\n");
    gives(OPTIONS(.value_column = "v"), TEXT("id,v\na,1\na,2\n"), "1:2 a=1\n2:3 a=2\n");
    gives(OPTIONS(.value_column = "v"), TEXT("city,v\na,1\na,1\n"), "1:2 a=1\n2:3 a=1\n");
}

static void a_duplicate_of_a_guessed_key_is_found_after_a_million_rows(void **state)
{
    struct writer w = {0};
    (void)state;
    writer_format(&w, "city,v\n");
    for (int i = 0; i < 1 << 20; i++)
        writer_format(&w, "c%d,1\n", i);
    writer_format(&w, "d1,1\nd1,2\n");
    const char *got = read_all(OPTIONS(.value_column = "v"), (char *)w.data, w.len);
    assert_non_null(strstr(got, "1048578:1048579! an earlier row has the same 'city'"));
    writer_free(&w);
}

static void text_that_is_no_table_is_refused(void **state)
{
    (void)state;
    refused(OPTIONS(0), TEXT("id   name\n1    a\n"), "0:1", "aligned with spaces");
    refused(OPTIONS(0), TEXT("id:name\n1:a\n"), "0:1", "every row has ':'");
    refused(OPTIONS(0), TEXT("<table>\n<tr>\n"), "0:1", "HTML");
    refused(OPTIONS(0), TEXT("id name\n1 Ann\n2 Bob\n"), "0:1", "every row has ' '");
    refused(OPTIONS(0), TEXT("+--+--+\n|id|n |\n+--+--+\n"), "0:1", "drawn with lines");
    refused(OPTIONS(0), TEXT("-- dump\nINSERT INTO t VALUES (1);\n"), "0:1", "SQL");
    refused(OPTIONS(0),
            TEXT("id,v\xe2\x80\xa8"
                 "1,2\xe2\x80\xa8"),
            "0:1", "a control character");
    refused(OPTIONS(0),
            TEXT("id\x1fv\x1e"
                 "1\x1f"
                 "2\x1e"),
            "0:1", "a control character");
    gives(OPTIONS(0), TEXT("name\nAnn Lee\n"), "1:2 Ann Lee={\"name\":\"Ann Lee\"}\n");
    gives(OPTIONS(0), TEXT("url\nhttp://a\n"), "1:2 http://a={\"url\":\"http://a\"}\n");
    gives(OPTIONS(.separator = ','), TEXT("id:n\n1:a\n"), "1:2 1:a={\"id:n\":\"1:a\"}\n");
}

static void bad_csv_is_named_by_row_and_line(void **state)
{
    (void)state;
    refused(OPTIONS(0), TEXT("k,v\na,\"1\n2\"\nb\n"), "2:4",
            "1 fields, but line 1 names 2 columns");
    refused(OPTIONS(0), TEXT("k,v\na,b,c\n"), "1:2", "3 fields");
    refused(OPTIONS(0), TEXT("k,v\na,\"b\n"), "1:2", "a quote is opened and not closed");
    refused(OPTIONS(0), TEXT("k,v\na,b\"c\n"), "1:2", "a quote inside");
    refused(OPTIONS(0), TEXT("k,v\n,b\n"), "1:2", "the key is empty");
    refused(OPTIONS(0), TEXT(""), "0:1", "the file is empty");
}

/* ---- encodings ---- */

static void text_is_utf8_unless_an_option_names_its_encoding(void **state)
{
    (void)state;
    static const char wanted[] = "1:2 \xc3\xbc=1\n";
    const struct rows_options *o = OPTIONS(.value_column = "v");
    const struct rows_options *wide = OPTIONS(.value_column = "v", .encoding = "UTF-16");
    const struct rows_options *little = OPTIONS(.value_column = "v", .encoding = "UTF-16LE");
    gives(wide, TEXT("\xff\xfek\0,\0v\0\n\0\xfc\0,\0001\0"), wanted);
    gives(wide, TEXT("\xfe\xff\0k\0,\0v\0\n\0\xfc\0,\0001"), wanted);
    gives(little, TEXT("\xff\xfek\0,\0v\0\n\0\xfc\0,\0001\0"), wanted);
    gives(little, TEXT("k\0,\0v\0\n\0\xfc\0,\0001\0"), wanted);
    refused(o, TEXT("\xff\xfek\0,\0v\0\n\0"), "0:1", "--encoding UTF-16");
    refused(o, TEXT("k\0,\0v\0\n\0"), "0:1", "--encoding UTF-16LE");
    gives(OPTIONS(.value_column = "v", .encoding = "windows-1252"), TEXT("k,v\n\xfc,1"), wanted);
    refused(o, TEXT("k,v\n\xfc,1\n"), "1:2", "--encoding windows-1252");
    gives(OPTIONS(.value_column = "v", .encoding = "utf8"), TEXT("\xef\xbb\xbfk,v\n\xc3\xbc,1"),
          wanted);
    refused(OPTIONS(.encoding = "windows-1252"), TEXT("\xef\xbb\xbfk,v\n\xc3\xbc,1"), "0:1",
            "marked as UTF-8");
    refused(o, TEXT("k,v\n\xc3\xbc,1\na,\xfc\n"), "2:3", "correct this place");
    refused(o, TEXT("k,v\na,\xed\xa0\x80\n"), "1:2", "not UTF-8");
    refused(o, TEXT("k,v\na,1\0\n"), "1:2", "a zero byte");
    refused(o, TEXT("PK\x03\x04..."), "0:1", "a workbook");
    refused(OPTIONS(.encoding = "no-such"), TEXT("k,v\n"), "0:1", "'no-such' is not known");
}

/* ---- limits ---- */

static void a_key_that_is_too_long_with_its_prefix_is_refused(void **state)
{
    (void)state;
    char text[KEY_BYTES_MAX + 64] = "k,v\n";
    memset(text + 4, 'x', KEY_BYTES_MAX - 1);
    strcpy(text + 4 + KEY_BYTES_MAX - 1, ",1\n");
    refused(OPTIONS(.prefix = "p/"), text, strlen(text), "1:2", "at most 4096 fit");
    const char *got = read_all(OPTIONS(.prefix = "p", .value_column = "v"), text, strlen(text));
    assert_int_equal(strlen(got), strlen("1:2 =1\n") + KEY_BYTES_MAX);
}

static void a_value_over_a_mebibyte_is_refused(void **state)
{
    (void)state;
    struct writer w = {0};
    writer_raw(&w, "k,v\na,", 6);
    writer_reserve(&w, VALUE_BYTES_MAX + 1);
    memset(w.data + w.len, 'x', VALUE_BYTES_MAX + 1);
    w.len += VALUE_BYTES_MAX;
    const char *got = read_all(OPTIONS(.value_column = "v"), (char *)w.data, w.len);
    assert_int_equal(strlen(got), strlen("1:2 a=\n") + VALUE_BYTES_MAX);
    refused(OPTIONS(.value_column = "v"), (char *)w.data, w.len + 1, "1:2", "at most 1048576 fit");
    writer_free(&w);
}

/* ---- JSON ---- */

static void json_keeps_its_numbers_as_written(void **state)
{
    (void)state;
    gives(OPTIONS(.format = ROWS_JSONL, .prefix = "j/"),
          TEXT("{\"key\": \"a\", \"n\" : 1.10, \"s\": \"x \\\" y\\\\\"}\n"
               "\n"
               "  {\"key\": 12, \"n\": [1e400, 18446744073709551615, -0.0]}"),
          "1:1 j/a={\"key\":\"a\",\"n\":1.10,\"s\":\"x \\\" y\\\\\"}\n"
          "2:3 j/12={\"key\":12,\"n\":[1e400,18446744073709551615,-0.0]}\n");
    gives(OPTIONS(.key_column = "id", .value_column = "v"),
          TEXT("{\"id\":\"a\",\"v\":[1.50, \"\\u00e9\\/\"]}\n{\"id\":\"b\",\"v\":19.99}\n"
               "{\"id\":\"c\",\"v\":\"t\\n\\u00e9\"}\n"),
          "1:1 a=[1.50,\"\xc3\xa9/\"]\n2:2 b=19.99\n3:3 c=t\n\xc3\xa9\n");
}

static void objects_may_have_lines_and_stand_in_an_array(void **state)
{
    (void)state;
    static const char wanted[] = "1:2 a={\"key\":\"a\"}\n2:5 b={\"key\":\"b\"}\n";
    gives(OPTIONS(0), TEXT("\n{\n\"key\": \"a\"\n}\n{\"key\":\"b\"}"), wanted);
    gives(OPTIONS(0), TEXT("[\n{\"key\":\"a\"\n},\n\n{\"key\":\"b\"}]\n"), wanted);
    gives(OPTIONS(.format = ROWS_JSONL), TEXT("[]"), "");
    refused(OPTIONS(0), TEXT("[{\"key\":\"a\"},]"), "2:1", "begins with ']'");
    refused(OPTIONS(0), TEXT("[{\"key\":\"a\"} {\"key\":\"b\"}]"), "2:1", "begins with '{'");
    refused(OPTIONS(0), TEXT("[{\"key\":\"a\"}"), "2:1", "it is not whole");
}

static void bad_json_is_named_by_row_and_line(void **state)
{
    (void)state;
    const struct rows_options *o = OPTIONS(.format = ROWS_JSONL);
    refused(o, TEXT("{\"key\":\"a\"}\n\n{\"key\":\n"), "2:3", "not a JSON object");
    refused(o, TEXT("[1]\n"), "1:1", "not a JSON object");
    refused(o, TEXT("k,v\n"), "1:1", "--format csv");
    refused(o, TEXT("{\"k\":1,\"v\":2}\n"), "1:1",
            "no member 'key': name the key's with --key, of these: \"k\" \"v\"");
    refused(o, TEXT("{\"key\":1},\n{\"key\":2}\n"), "2:1", "put [ and ] around all");
    refused(o, TEXT("{\"key\":1}\n\xef\xbb\xbf{\"key\":2}\n"), "2:2", "begins with 0xef");
    refused(o, TEXT("{\"key\":1.5}\n"), "1:1", "'key'");
    refused(o, TEXT("{\"key\":1,\"n\":01}\n"), "1:1", "not a JSON object");
    refused(o, TEXT("{\"key\":1,\"n\":1.}\n"), "1:1", "not a JSON object");
    refused(o, TEXT("{\"key\":1,\"s\":\"\\ud800\"}\n"), "1:1", "not a JSON object");
    refused(o, TEXT("{\"key\":1,\"key\":2}\n"), "1:1", "duplicate");
    refused(OPTIONS(.value_column = "v"), TEXT("{\"key\":1}\n"), "1:1", "no member 'v'");
}

/* ---- what `assent scan` wrote ---- */

static void a_scan_is_loaded_as_what_it_was(void **state)
{
    (void)state;
    static const char entries[] =
        "{\"entries\":[{\"key\":\"o/a\",\"found\":true,\"value\":\"1\\u0000\",\"version\":7},"
        "{\"key\":{\"hex\":\"6f2fff\"},\"found\":true,\"value\":{\"hex\":\"fe\"},\"version\":7}],"
        "\"at_limit\":false,\"prefix\":\"o/\"}\n";
    (void)read_all(OPTIONS(0), TEXT(entries));
    static const char wanted[] = "1:1 o/a=1\0\n2:1 o/\xff=\xfe\n";
    assert_memory_equal(transcript.data, wanted, sizeof wanted);
    (void)read_all(OPTIONS(.prefix = "new/"), TEXT(entries));
    static const char moved[] = "1:1 new/a=1\0\n2:1 new/\xff=\xfe\n";
    assert_memory_equal(transcript.data, moved, sizeof moved);
    gives(OPTIONS(0),
          TEXT("{\"key\":\"a\",\"found\":true,\"value\":{\"hex\":\"fe\"},\"version\":7}\n"),
          "1:1 a=\xfe\n");
    refused(OPTIONS(0), entries, sizeof entries - 20, "1:1", "not whole");
    refused(OPTIONS(.value_column = "v"), TEXT("{\"key\":1,\"v\":{\"hex\":\"ff0000\"}}"), "1:1",
            "--hex");
    gives(OPTIONS(.value_column = "v", .hex = ROWS_HEX_TEXT),
          TEXT("{\"key\":1,\"v\":{\"hex\":\"ff0000\"}}"), "1:1 1={\"hex\":\"ff0000\"}\n");
}

static void a_scan_as_csv_is_loaded_as_what_it_was(void **state)
{
    (void)state;
    static const char text[] = "\"key\",\"value\",\"assent scan o/\"\n"
                               "\"o/ a \",\" 1 \",\"\"\n"
                               "\"6f2fff\",\"b\",\"hex key\"\n";
    gives(OPTIONS(0), TEXT(text), "1:2 o/ a = 1 \n2:3 o/\xff=b\n");
    gives(OPTIONS(.prefix = ""), TEXT(text), "1:2  a = 1 \n2:3 \xff=b\n");
}

static void json_that_rfc_8259_forbids_is_refused(void **state)
{
    (void)state;
    static const char *const values[] = {"1.5.5",
                                         "--1",
                                         "1e5e5",
                                         "1e5.5",
                                         "1.0.0e1",
                                         "-",
                                         "+1",
                                         ".5",
                                         "-.5",
                                         "1e",
                                         "1e+",
                                         "-01",
                                         "1-1",
                                         "0x1",
                                         "NaN",
                                         "-Infinity",
                                         "1 1",
                                         "[1,]",
                                         "[,1]",
                                         "{,}",
                                         "'a'",
                                         "tru",
                                         "True",
                                         "\"\t\"",
                                         "\"\\x41\"",
                                         "\"\\u12\"",
                                         "1/**/",
                                         "\f1",
                                         "\xc2\xa0"
                                         "1",
                                         "1,"};
    static const char *const documents[] = {"{\"at_limit\":tru,\"entries\":[]}",
                                            "{\"prefix\" \"a\" \"entries\" []}",
                                            "{\"read\":1.5.5,\"entries\":[]}",
                                            "{\"entries\":[].5}",
                                            "{\"entries\":[]e1}",
                                            "{\"entries\":[],}",
                                            "{\"entries\":[]}}",
                                            "[,{\"key\":1}]"};
    char text[64];
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        snprintf(text, sizeof text, "{\"key\":1,\"n\":%s}", values[i]);
        refused(OPTIONS(0), text, strlen(text), "1:1", "not a JSON object");
    }
    for (size_t i = 0; i < sizeof documents / sizeof documents[0]; i++)
        refused(OPTIONS(.format = ROWS_JSONL), documents[i], strlen(documents[i]), "1:1", "");
}

static void a_member_named_prefix_does_not_change_keys(void **state)
{
    (void)state;
    gives(OPTIONS(.prefix = "p/", .value_column = "v"),
          TEXT("{\"prefix\":\"a\",\"key\":\"ab\",\"v\":1}"), "1:1 p/ab=1\n");
}

/* Returns the export of these rows, which alternate between key and value. The caller frees it. */
static char *export_of(const struct bytes *field, size_t fields, bool terminal)
{
    char *text;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    scan_csv_header(out, bytes_of(NULL, 0), terminal);
    for (size_t i = 0; i < fields; i += 2)
        scan_csv_row(out, field[i], field[i + 1], terminal);
    fclose(out);
    return text;
}

static void exports(const char *key, const char *value, bool terminal, const char *wanted)
{
    char *text = export_of((struct bytes[]){bytes_of_text(key), bytes_of_text(value)}, 2, terminal);
    assert_string_equal(strchr(text, '\n') + 1, wanted);
    free(text);
}

static void no_exported_cell_is_a_formula(void **state)
{
    (void)state;
    static const char *const formulas[] = {"=1+1", "+1",  "-1+1", "@A1", "\t=1",
                                           "\r=1", " =1", "-",    "＝1", "-1e5"};
    char wanted[64];
    for (size_t i = 0; i < sizeof formulas / sizeof formulas[0]; i++) {
        snprintf(wanted, sizeof wanted, "\"'%s\",\"'%s\",\"quoted\"\n", formulas[i], formulas[i]);
        exports(formulas[i], formulas[i], false, wanted);
    }
    exports("'=1", "-12.50", false, "\"'=1\",\"-12.50\",\"\"\n");
    exports("a\x1b", "=", true, "\"611b\",\"'=\",\"hex key quoted value\"\n");
    gives(OPTIONS(.value_column = "value"),
          TEXT("key,value,assent scan\na,'=1,quoted value\nb,=2,quoted value\nc,'=3,\n"),
          "1:2 a==1\n2:3 b==2\n3:4 c='=3\n");
}

static void an_edited_export_is_not_taken_for_an_ordinary_table(void **state)
{
    (void)state;
    gives(OPTIONS(0), TEXT("key,value,assent scan,\na,'=1,quoted value,\n"), "1:2 a==1\n");
    refused(OPTIONS(0), TEXT("KEY,VALUE,ASSENT SCAN\na,1,\n"), "0:1", "changed columns");
    refused(OPTIONS(0), TEXT("key,value,assent scan p/,note\na,1,,x\n"), "0:1", "changed columns");
}

static void any_export_is_loaded_to_the_byte(void **state)
{
    (void)state;
    static const char *const pieces[] = {"=",  "-", "'", "\"",   ",",    ";",
                                         "\t", "|", " ", "\r",   "\n",   "\\",
                                         "1",  "a", "é", "\xff", "\x1a", "\xef\xbb\xbf"};
    struct prng prng;
    prng_seed(&prng, 1);
    for (int round = 0; round < 3000; round++) {
        struct writer made[6] = {{0}};
        struct bytes field[6];
        struct row row;
        char why[1024];
        size_t fields = 2 * (1 + prng_below(&prng, 3));
        for (size_t i = 0; i < fields; i++) {
            for (uint64_t n = prng_below(&prng, 5) + (i % 2 == 0); n > 0; n--) {
                const char *piece = pieces[prng_below(&prng, sizeof pieces / sizeof pieces[0])];
                writer_raw(&made[i], piece, strlen(piece));
            }
            field[i] = writer_view(&made[i]);
        }
        char *text = export_of(field, fields, round % 4 == 0);
        FILE *file = fmemopen(text, strlen(text), "r");
        const struct rows_options options = {0};
        struct rows *r = rows_open(file, &options);
        for (size_t i = 0; i < fields; i += 2) {
            if (rows_next(r, &row, why, sizeof why) != ROWS_ROW)
                fail_msg("%s in:\n%s", why, text);
            if (!bytes_equal(blob_bytes(row.key), field[i]) ||
                !bytes_equal(blob_bytes(row.value), field[i + 1]))
                fail_msg("row %zu differs in:\n%s", i / 2 + 1, text);
            blob_unref(row.key);
            blob_unref(row.value);
        }
        assert_int_equal(rows_next(r, &row, why, sizeof why), ROWS_END);
        rows_close(r);
        fclose(file);
        free(text);
        for (size_t i = 0; i < fields; i++)
            writer_free(&made[i]);
    }
}

/* ---- the edges of buffers ---- */

/* Pads the first value so that each byte of `tail`, and the end of the file, falls on each edge.
 * Files are read in chunks of 64 KiB, and a table's separator is chosen from its first 256 KiB. */
static void slides(const struct rows_options *o, struct bytes head, struct bytes pad,
                   struct bytes tail, const char *wanted_head, const char *wanted_tail)
{
    static const size_t edges[] = {64 * 1024, 256 * 1024};
    for (size_t i = 0; i < sizeof edges / sizeof edges[0]; i++)
        for (size_t at = edges[i] - tail.len - 2 * pad.len; at <= edges[i] + 2; at += pad.len) {
            struct writer file = {0}, wanted = {0};
            writer_raw(&file, head.data, head.len);
            writer_raw(&wanted, wanted_head, strlen(wanted_head));
            while (file.len < at) {
                writer_raw(&file, pad.data, pad.len);
                writer_u8(&wanted, 'x');
            }
            writer_raw(&file, tail.data, tail.len);
            writer_raw(&wanted, wanted_tail, strlen(wanted_tail) + 1);
            const char *got = read_all(o, (char *)file.data, file.len);
            if (strcmp(got, (char *)wanted.data) != 0)
                fail_msg("%zu bytes: ...%s", file.len,
                         got + (strlen(got) > 200 ? strlen(got) - 200 : 0));
            writer_free(&file);
            writer_free(&wanted);
        }
}

#define BYTES(text) bytes_of(TEXT(text))

static void tables_may_cross_the_edges_of_buffers_anywhere(void **state)
{
    (void)state;
    slides(OPTIONS(.value_column = "v"), BYTES("k,v\r\na,"), BYTES("x"),
           BYTES("\r\nb,\"\"\"\r\n😀\"\r\nc,é"), "1:2 a=", "\n2:3 b=\"\r\n😀\n3:5 c=é\n");
    slides(OPTIONS(.value_column = "v", .encoding = "UTF-16"), BYTES("\xff\xfek\0,\0v\0\n\0a\0,\0"),
           BYTES("x\0"), BYTES("\x3d\xd8\x00\xde\r\0\n\0"), "1:2 a=", "😀\n");
    /* This encoding holds a letter back, because an accent may follow. */
    slides(OPTIONS(.value_column = "v", .encoding = "windows-1258"), BYTES("k,v\na,"), BYTES("x"),
           BYTES("a"), "1:2 a=", "a\n");
}

static void json_may_cross_the_edges_of_buffers_anywhere(void **state)
{
    (void)state;
    slides(OPTIONS(.value_column = "v"), BYTES("[{\"key\":1,\"v\":\""), BYTES("x"),
           BYTES("\\\"é\\\\\"} ,\r\n{\"key\":2,\"v\":1.5e3}]"), "1:1 1=", "\"é\\\n2:2 2=1.5e3\n");
    slides(OPTIONS(.prefix = "q/"),
           BYTES("{\"entries\":[{\"key\":\"p/a\",\"found\":true,\"value\":\""), BYTES("x"),
           BYTES("\",\"version\":7}],\"prefix\":\"p/\"}\n"), "1:1 q/a=", "\n");
}

static int end(void **state)
{
    (void)state;
    writer_free(&transcript);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(csv_fields_are_quoted_as_rfc_4180_says),
        cmocka_unit_test(a_row_becomes_a_json_object_in_the_order_of_its_columns),
        cmocka_unit_test(lines_may_end_in_any_way),
        cmocka_unit_test(columns_are_separated_as_the_file_shows),
        cmocka_unit_test(titles_units_and_totals_are_left_out_when_told),
        cmocka_unit_test(empty_rows_and_columns_are_none),
        cmocka_unit_test(names_of_columns_are_found_and_differ),
        cmocka_unit_test(spaces_of_keys_need_a_word),
        cmocka_unit_test(rows_that_are_none_are_doubted),
        cmocka_unit_test(titles_and_units_that_fit_the_table_are_doubted),
        cmocka_unit_test(what_stands_beside_the_rows_is_doubted),
        cmocka_unit_test(first_rows_of_values_are_doubted),
        cmocka_unit_test(quotes_of_other_kinds_are_refused),
        cmocka_unit_test(ordinary_rows_are_not_doubted),
        cmocka_unit_test(keys_are_found_where_nobody_names_their_column),
        cmocka_unit_test(rows_of_one_key_replace_each_other_where_that_is_meant),
        cmocka_unit_test(a_duplicate_of_a_guessed_key_is_found_after_a_million_rows),
        cmocka_unit_test(text_that_is_no_table_is_refused),
        cmocka_unit_test(bad_csv_is_named_by_row_and_line),
        cmocka_unit_test(text_is_utf8_unless_an_option_names_its_encoding),
        cmocka_unit_test(a_key_that_is_too_long_with_its_prefix_is_refused),
        cmocka_unit_test(a_value_over_a_mebibyte_is_refused),
        cmocka_unit_test(json_keeps_its_numbers_as_written),
        cmocka_unit_test(objects_may_have_lines_and_stand_in_an_array),
        cmocka_unit_test(bad_json_is_named_by_row_and_line),
        cmocka_unit_test(a_scan_is_loaded_as_what_it_was),
        cmocka_unit_test(a_scan_as_csv_is_loaded_as_what_it_was),
        cmocka_unit_test(json_that_rfc_8259_forbids_is_refused),
        cmocka_unit_test(a_member_named_prefix_does_not_change_keys),
        cmocka_unit_test(no_exported_cell_is_a_formula),
        cmocka_unit_test(an_edited_export_is_not_taken_for_an_ordinary_table),
        cmocka_unit_test(any_export_is_loaded_to_the_byte),
        cmocka_unit_test(tables_may_cross_the_edges_of_buffers_anywhere),
        cmocka_unit_test(json_may_cross_the_edges_of_buffers_anywhere),
    };
    return cmocka_run_group_tests_name("rows", tests, NULL, end);
}
