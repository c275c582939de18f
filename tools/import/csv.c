/* Lines go into libcsv one by one, and come out as rows: a row may take several, as quotes hide the
 * ends of lines. How the columns are separated is judged once, from the first lines. */
#include "tools/import/csv.h"

#include <csv.h>

#include "tools/import/table_shape.h"

#define HEAD_BYTES (256u * 1024u)

struct table_csv {
    struct table_text *text;
    const struct table_lines *skip;
    char asked; /* separator, 0: none */
    bool trim;
    bool judged, begun;
    uint64_t hint; /* the line "sep=;", or 0 */
    struct table_shape shape;
    struct csv_parser parser;
    struct writer line;
    struct table_fields *out;
    bool complete; /* the row has ended */
};

struct bytes table_field(const struct table_fields *f, size_t i)
{
    size_t begin = i == 0 ? 0 : f->end[i - 1];
    return f->end[i] == begin ? bytes_of("", 0) : bytes_of(f->text.data + begin, f->end[i] - begin);
}

void table_fields_add(struct table_fields *f, struct bytes field)
{
    if (f->n == f->cap) {
        f->cap = f->cap == 0 ? 16 : 2 * f->cap;
        f->end = xrealloc(f->end, f->cap * sizeof *f->end);
    }
    writer_raw(&f->text, field.data, field.len);
    f->end[f->n++] = f->text.len;
}

void table_fields_free(struct table_fields *f)
{
    writer_free(&f->text);
    free(f->end);
    *f = (struct table_fields){0};
}

struct table_csv *table_csv_open(struct table_text *text, const struct table_lines *skip,
                                 char separator, bool trim)
{
    struct table_csv *c = xcalloc(1, sizeof *c);
    c->text = text;
    c->skip = skip;
    c->asked = separator;
    c->trim = trim;
    return c;
}

void table_csv_close(struct table_csv *c)
{
    if (c == NULL)
        return;
    if (c->begun)
        csv_free(&c->parser);
    writer_free(&c->line);
    free(c);
}

void table_csv_rewind(struct table_csv *c)
{
    table_text_rewind(c->text);
    if (c->begun)
        csv_free(&c->parser);
    c->begun = false;
}

char table_csv_separator(const struct table_csv *c)
{
    return c->shape.separator;
}

/* RFC 4180: spaces are part of a field. */
static int never_space(unsigned char c)
{
    (void)c;
    return 0;
}

static void on_field(void *data, size_t len, void *arg)
{
    table_fields_add(((struct table_csv *)arg)->out, bytes_of(data, len));
}

static void on_row(int end, void *arg)
{
    (void)end;
    ((struct table_csv *)arg)->complete = true;
}

/* Texts of DOS end in \x1a. */
static bool blank(struct bytes line)
{
    for (size_t i = 0; i < line.len; i++)
        if (strchr(" \t\r\n\f\x1a", line.data[i]) == NULL)
            return false;
    return true;
}

/* The line with which a row may begin; false as table_text_line() says. */
static bool first_line(struct table_csv *c, uint64_t *number)
{
    do {
        *number = table_text_number(c->text);
        if (!table_text_line(c->text, TABLE_ROW_BYTES_MAX, &c->line))
            return false;
    } while (*number == c->hint || table_lines_have(c->skip, *number) ||
             blank(writer_view(&c->line)));
    return true;
}

/* Reads the first lines, judges, and goes back. */
static bool judge(struct table_csv *c, char *why, size_t why_size)
{
    struct writer head = {0};
    uint64_t line;
    bool more;
    char hinted = 0;
    while ((more = first_line(c, &line)) && head.len < HEAD_BYTES) {
        if (head.len == 0 && c->hint == 0 &&
            table_shape_line(writer_view(&c->line), &c->shape.separator)) {
            c->hint = line;
            hinted = c->shape.separator;
            continue;
        }
        writer_raw(&head, c->line.data, c->line.len);
    }
    c->judged = table_shape_of(writer_view(&head), !more, c->asked == 0 ? hinted : c->asked,
                               &c->shape, why, why_size);
    /* a program has changed the separators below that line, or there is one column */
    if (c->judged && c->asked == 0 && hinted != 0 && !c->shape.cuts)
        c->judged = table_shape_of(writer_view(&head), !more, 0, &c->shape, why, why_size);
    writer_free(&head);
    table_text_rewind(c->text);
    return c->judged;
}

static void begin(struct table_csv *c)
{
    if (csv_init(&c->parser, CSV_STRICT | CSV_STRICT_FINI) != 0)
        abort();
    /* libcsv grows its buffer in steps of this size. With its default, a long field takes quadratic
     * time wherever realloc() copies. */
    csv_set_blk_size(&c->parser, 64 * 1024);
    csv_set_delim(&c->parser, (unsigned char)c->shape.separator);
    if (!c->trim && !c->shape.spaced)
        csv_set_space_func(&c->parser, never_space);
    c->begun = true;
}

static bool parse(struct table_csv *c, bool ended)
{
    return ended ? csv_fini(&c->parser, on_field, on_row, c) == 0
                 : csv_parse(&c->parser, c->line.data, c->line.len, on_field, on_row, c) ==
                       c->line.len;
}

static enum table_result failed(const struct table_csv *c, uint64_t line, size_t total, char *why,
                                size_t why_size)
{
    const char *text = table_text_failed(c->text);
    if (text != NULL)
        snprintf(why, why_size, "%s", text);
    else if (total > TABLE_ROW_BYTES_MAX)
        snprintf(why, why_size, "the row is longer than %u bytes; check for an unclosed quote",
                 TABLE_ROW_BYTES_MAX);
    else
        snprintf(why, why_size,
                 "line %llu has a quote inside an unquoted field, or text after a closing quote; "
                 "put the field in quotes, and write each quote in it as \"\"",
                 (unsigned long long)line);
    return TABLE_ERROR;
}

enum table_result table_csv_next(struct table_csv *c, struct table_fields *out, uint64_t *line,
                                 char *why, size_t why_size)
{
    *line = 1;
    if (!c->judged && !judge(c, why, why_size))
        return TABLE_ERROR;
    if (!c->begun)
        begin(c);
    out->n = out->text.len = 0;
    c->out = out;
    c->complete = false;
    if (!first_line(c, line) && c->line.len <= TABLE_ROW_BYTES_MAX)
        return table_text_failed(c->text) == NULL ? TABLE_END : failed(c, 0, 0, why, why_size);
    uint64_t at = *line;
    for (size_t total = c->line.len;; total += c->line.len) {
        if (total > TABLE_ROW_BYTES_MAX || !parse(c, false))
            return failed(c, at, total, why, why_size);
        if (c->complete)
            return TABLE_ROW;
        at = table_text_number(c->text);
        if (table_text_line(c->text, TABLE_ROW_BYTES_MAX, &c->line))
            continue;
        if (table_text_failed(c->text) != NULL || c->line.len > 0)
            return failed(c, at, total + c->line.len, why, why_size);
        if (parse(c, true) && c->complete)
            return TABLE_ROW;
        snprintf(why, why_size, "a quote is opened and not closed until the end of the file");
        return TABLE_ERROR;
    }
}
