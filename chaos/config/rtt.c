/* A matrix of round trips between datacenters, from CSV as people and spreadsheets save it: a line
 * with the names of datacenters, then a row for each. Titles above it and rows of other things are
 * passed over; what could be read in two ways is refused. */
#include <csv.h>
#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "chaos/config/scenario.h"
#include "lib/base/bytes.h"
#include "lib/system/text_file.h"

#define FILE_BYTES_MAX (1u << 20)
#define COLUMNS_MAX    257 /* the row's name and 256 datacenters */
#define FIELD_BYTES    64
#define MS_MAX         5000 /* no round trip takes longer (scenario_check.c) */

struct matrix {
    const char *path;
    char *why;
    unsigned why_size;
    unsigned line;
    int datacenters;
    const char (*datacenter)[NAME_BYTES_MAX + 1];
    uint32_t *rtt_ms;
    bool bad;
    bool *given; /* of rtt_ms */
    char separator;
    unsigned names_line;             /* where the names of the columns are; 0: nowhere */
    unsigned point_line, comma_line; /* where a number had one; 0: nowhere yet */
    int fields;                      /* of the row so far */
    char (*field)[FIELD_BYTES];
    bool long_field;             /* one of the row was cut off */
    int columns;                 /* of the line of names */
    char (*column)[FIELD_BYTES]; /* their names */
    bool row_done;
};

__attribute__((format(printf, 2, 3))) static bool refuse(struct matrix *m, const char *format, ...)
{
    char what[384];
    va_list args;
    if (m->bad)
        return false; /* the first one is told */
    va_start(args, format);
    vsnprintf(what, sizeof what, format, args);
    va_end(args);
    snprintf(m->why, m->why_size, "%s:%u: %s", m->path, m->line, what);
    m->bad = true;
    return false;
}

/* ---- fields ---- */

/* Without spaces around it, in small letters, and without a unit behind a name: "Ams (ms)". */
static void tidy(char *field)
{
    size_t len = strlen(field), from = strspn(field, " \t");
    static const char *const units[] = {"(ms)", "[ms]"};
    memmove(field, field + from, len - from + 1);
    for (char *c = field; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    for (size_t i = 0; i <= sizeof units / sizeof units[0]; i++) {
        len = strlen(field);
        while (len > 0 && strchr(" \t", field[len - 1]) != NULL)
            field[--len] = '\0';
        if (i < sizeof units / sizeof units[0] && len > 4 && strcmp(field + len - 4, units[i]) == 0)
            field[len - 4] = '\0';
    }
}

static int find(const struct matrix *m, const char *name)
{
    for (int i = 0; i < m->datacenters; i++)
        if (strcmp(m->datacenter[i], name) == 0)
            return i;
    return -1;
}

static bool is_empty(const char *field)
{
    static const char *const dashes[] = {"", "-", "\u2013", "\u2014"};
    for (size_t i = 0; i < sizeof dashes / sizeof dashes[0]; i++)
        if (strcmp(field, dashes[i]) == 0)
            return true;
    return false;
}

/* "7.5", "7,5", "7.5 ms", "7.5e+00". */
static bool read_milliseconds(struct matrix *m, const char *text, uint32_t *out)
{
    char number[FIELD_BYTES];
    size_t whole = strspn(text, "0123456789"), part = 0;
    char mark = text[whole];
    if (mark == '.' || mark == ',')
        part = 1 + strspn(text + whole + 1, "0123456789");
    size_t len = whole + part;
    if (text[len] == 'e')
        len += 1 + strspn(text + len + 1, "+-0123456789");
    const char *unit = text + len + strspn(text + len, " ");
    snprintf(number, sizeof number, "%.*s", (int)len, text);
    if (part > 0)
        number[whole] = '.';
    char *rest;
    double ms = strtod(number, &rest);
    if (whole == 0 || *rest != '\0' || (*unit != '\0' && strcmp(unit, "ms") != 0) || ms > 60000)
        return refuse(m, "\"%s\" is not a number of milliseconds", text);
    if (mark == ',' && part == 4 && len == whole + part && ms >= 1 && ms * 1000 <= MS_MAX)
        return refuse(m, "\"%s\" may be %s or %.0f milliseconds: write %.0f or %.2f", text, number,
                      ms * 1000, ms * 1000, ms);
    if (part > 0)
        *(mark == ',' ? &m->comma_line : &m->point_line) = m->line;
    if (m->comma_line != 0 && m->point_line != 0)
        return refuse(m,
                      "numbers have a comma in line %u and a point in line %u: write all of them "
                      "one way",
                      m->comma_line, m->point_line);
    *out = (uint32_t)(ms + 0.5);
    return true;
}

/* ---- rows ---- */

static bool take_names(struct matrix *m)
{
    for (int i = 0; i < m->fields; i++)
        for (int j = 0; j < i; j++)
            if (m->field[i][0] != '\0' && strcmp(m->field[i], m->field[j]) == 0)
                return refuse(m, "\"%s\" is there twice: give each datacenter one column",
                              m->field[i]);
    memcpy(m->column, m->field, (size_t)m->fields * sizeof *m->column);
    m->columns = m->fields;
    while (m->columns > 0 && m->column[m->columns - 1][0] == '\0')
        m->columns--;
    return true;
}

/* Where the row has the name of a datacenter of the scenario: in a column that is none's. -1: it is
 * about something else, another datacenter, an average, units. */
static int name_of_row(const struct matrix *m)
{
    for (int i = 0; i < m->fields; i++)
        if ((i >= m->columns || find(m, m->column[i]) < 0) && find(m, m->field[i]) >= 0)
            return i;
    return -1;
}

/* What else is in the table does not matter, unless it changes the meaning of the numbers. */
static bool pass_over(struct matrix *m)
{
    static const char *const units[] = {"s", "sec", "seconds", "us", "\u00b5s", "\u03bcs", "ns"};
    for (int i = 0; i < m->fields && i < m->columns; i++) {
        const char *unit = m->field[i] + strspn(m->field[i], "([");
        size_t len = strcspn(unit, ")]");
        for (size_t k = 0; k < sizeof units / sizeof units[0]; k++)
            if (find(m, m->column[i]) >= 0 && strlen(units[k]) == len &&
                memcmp(units[k], unit, len) == 0)
                return refuse(m, "\"%s\": round trips are in milliseconds", m->field[i]);
    }
    return true;
}

static bool take_cell(struct matrix *m, int from, int to, const char *text)
{
    uint32_t ms = 0;
    bool empty = is_empty(text);
    int at = from * m->datacenters + to;
    if (!empty && !read_milliseconds(m, text, &ms))
        return false;
    if (m->given[at])
        return refuse(m, "\"%s\" is there twice: give each datacenter one row",
                      m->datacenter[from]);
    if (empty && from != to)
        return refuse(m, "there is no round trip from %s to %s: add it, in milliseconds",
                      m->datacenter[from], m->datacenter[to]);
    m->rtt_ms[at] = ms;
    m->given[at] = true;
    return true;
}

static bool take_row(struct matrix *m)
{
    int name = name_of_row(m);
    if (name < 0)
        return pass_over(m);
    if (m->long_field)
        return refuse(m, "a field is not a name and not a number");
    int fields = m->fields;
    while (fields > m->columns && (fields - 1 == name || m->field[fields - 1][0] == '\0'))
        fields--;
    if (fields != m->columns)
        return refuse(m, "%d fields: the line of names, %u, has %d", m->fields, m->names_line,
                      m->columns);
    for (int i = 0; i < m->columns; i++) {
        int to = find(m, m->column[i]);
        if (to >= 0 && !take_cell(m, find(m, m->field[name]), to, m->field[i]))
            return false;
    }
    return true;
}

/* ---- lines ---- */

static void on_field(void *data, size_t len, void *arg)
{
    struct matrix *m = arg;
    if (m->fields == COLUMNS_MAX) {
        refuse(m, "more than %d fields", COLUMNS_MAX);
        return;
    }
    m->long_field = m->long_field || len >= FIELD_BYTES || memchr(data, '\0', len) != NULL;
    len = len < FIELD_BYTES ? len : FIELD_BYTES - 1;
    memcpy(m->field[m->fields], data, len);
    m->field[m->fields][len] = '\0';
    tidy(m->field[m->fields++]);
}

static void on_row(int end, void *arg)
{
    (void)end;
    ((struct matrix *)arg)->row_done = true;
}

static bool split(struct matrix *m, const char *line, size_t len)
{
    struct csv_parser parser;
    m->fields = 0;
    m->row_done = m->long_field = false;
    if (csv_init(&parser, CSV_STRICT | CSV_STRICT_FINI) != 0)
        abort(); /* out of memory */
    csv_set_delim(&parser, (unsigned char)m->separator);
    bool good = csv_parse(&parser, line, len, on_field, on_row, m) == len;
    bool closed = m->row_done || csv_fini(&parser, on_field, on_row, m) == 0;
    csv_free(&parser);
    return (good || refuse(m, "not CSV: a quote is misplaced")) &&
           (closed || refuse(m, "not CSV: a quote is not closed")) && !m->bad;
}

/* How many datacenters it names behind its first field, if its fields are separated so. */
static int names_in(const struct matrix *m, const char *line, size_t len, char separator)
{
    int names = 0;
    const char *end = line + len, *at = memchr(line, separator, len);
    while (at != NULL) {
        at++;
        const char *next = memchr(at, separator, (size_t)(end - at));
        size_t size = (size_t)((next == NULL ? end : next) - at);
        char field[FIELD_BYTES];
        while (size > 0 && strchr(" \t\"", *at) != NULL && *at != '\0') {
            at++;
            size--;
        }
        while (size > 0 && at[size - 1] == '"')
            size--;
        if (size < sizeof field) {
            memcpy(field, at, size);
            field[size] = '\0';
            tidy(field);
            names += find(m, field) >= 0;
        }
        at = next;
    }
    return names;
}

/* What begins with # is for people. */
static bool is_comment(const char *line, size_t len)
{
    return len == 0 || line[0] == '#' || strspn(line, " \t") >= len;
}

typedef bool (*line_taker)(struct matrix *m, const char *line, size_t len);

/* Lines end with LF, CRLF or CR. A zero byte is behind the text. */
static bool each_line(struct matrix *m, const char *text, size_t len, line_taker take)
{
    m->line = 0;
    for (size_t at = 0; at < len;) {
        size_t n = strcspn(text + at, "\r\n");
        m->line++;
        if (!is_comment(text + at, n) && !take(m, text + at, n))
            return false;
        at += n + (text[at + n] == '\r' && text[at + n + 1] == '\n' ? 2 : 1);
    }
    return true;
}

/* The line that names most datacenters, and what separates its fields. */
static bool look_for_names(struct matrix *m, const char *line, size_t len)
{
    static const char separators[] = ",;\t|";
    for (const char *c = separators; *c != '\0'; c++) {
        int names = names_in(m, line, len, *c);
        if (names > m->fields) {
            m->fields = names;
            m->separator = *c;
            m->names_line = m->line;
        }
    }
    return true;
}

static bool take_line(struct matrix *m, const char *line, size_t len)
{
    if (m->line < m->names_line)
        return true; /* a title */
    return split(m, line, len) && (m->line == m->names_line ? take_names(m) : take_row(m));
}

static bool take_text(struct matrix *m, const char *text, size_t len)
{
    if (strlen(text) != len)
        return refuse(m, "the file contains a zero byte, so it is not a text file");
    each_line(m, text, len, look_for_names);
    if (m->names_line == 0)
        return refuse(m,
                      "no line names the datacenters of the scenario: add a header line that "
                      "starts with an empty field, as in \",%s,...\"",
                      m->datacenter[0]);
    return each_line(m, text, len, take_line);
}

static bool is_whole(struct matrix *m)
{
    for (int i = 0; i < m->datacenters * m->datacenters; i++) {
        const char *from = m->datacenter[i / m->datacenters],
                   *to = m->datacenter[i % m->datacenters];
        if (from == to && !m->given[i])
            m->rtt_ms[i] = 0;
        else if (!m->given[i])
            return refuse(m,
                          "the file ends without a round trip from %s to %s: every datacenter of "
                          "the scenario needs a row and a column",
                          from, to);
    }
    return true;
}

/* Ends the text with a zero byte, and replaces the spaces that spreadsheets put into numbers. */
static void normalize_spaces(struct writer *out)
{
    static const char *const spaces[] = {"\u00a0", "\u202f", "\u2009"};
    writer_u8(out, '\0');
    char *text = (char *)out->data;
    for (size_t i = 0; i < sizeof spaces / sizeof spaces[0]; i++)
        for (char *at = text; (at = strstr(at, spaces[i])) != NULL;)
            memset(at, ' ', strlen(spaces[i]));
}

bool rtt_load(const char *path, int datacenters, const char datacenter[][NAME_BYTES_MAX + 1],
              uint32_t *rtt_ms, char *why, unsigned why_size)
{
    struct writer text = {};
    struct matrix m = {.path = path,
                       .why = why,
                       .why_size = why_size,
                       .datacenters = datacenters,
                       .datacenter = datacenter,
                       .rtt_ms = rtt_ms};
    bool good = false;
    if (text_file_read(path, FILE_BYTES_MAX, "the round-trip matrix", &text, why, why_size)) {
        m.given = xcalloc((size_t)(datacenters * datacenters), sizeof *m.given);
        m.field = xcalloc(COLUMNS_MAX, sizeof *m.field);
        m.column = xcalloc(COLUMNS_MAX, sizeof *m.column);
        normalize_spaces(&text);
        good = take_text(&m, (const char *)text.data, text.len - 1) && is_whole(&m);
        free(m.given);
        free(m.field);
        free(m.column);
    }
    writer_free(&text);
    return good;
}
