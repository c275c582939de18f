/* File -> raw bytes -> decoded text -> whoever takes it. A failure waits behind the text before it,
 * so that the rows up to there are read and the sentence can name line and column. */
#include "tools/import/text.h"

#include <errno.h>
#include <iconv.h>

#include "lib/base/utf8.h"

#define CHUNK_BYTES (64u * 1024u)
/* UTF-8 takes at most 3 bytes for one of UTF-16, or of a code page */
#define GROWTH 4u

struct table_text {
    FILE *file;
    const char *encoding; /* asked for */
    iconv_t convert;      /* It is NO_CONVERSION until the file has begun. */
    bool begun, ended;
    struct writer raw;  /* read, not decoded */
    struct writer text; /* decoded */
    size_t taken;       /* of text */
    uint64_t bytes, line, column;
    bool after_cr;
    char why[400];
};

#define NO_CONVERSION ((iconv_t) - 1)

/* ---- lines ---- */

bool table_lines_parse(const char *text, struct table_lines *out)
{
    *out = (struct table_lines){0};
    for (char *end;; text = end + 1) {
        if (*text < '0' || *text > '9' || out->n == TABLE_RANGES_MAX)
            return false;
        uint64_t first = strtoull(text, &end, 10), last = first;
        if (*end == '-' && end[1] >= '0' && end[1] <= '9')
            last = strtoull(end + 1, &end, 10);
        out->range[out->n].first = first;
        out->range[out->n++].last = last;
        if (first == 0 || last < first || (*end != ',' && *end != '\0'))
            return false;
        if (*end == '\0')
            return true;
    }
}

bool table_lines_have(const struct table_lines *lines, uint64_t line)
{
    for (size_t i = 0; i < lines->n; i++)
        if (line >= lines->range[i].first && line <= lines->range[i].last)
            return true;
    return false;
}

/* ---- the file ---- */

struct table_text *table_text_open(FILE *file, const char *encoding)
{
    struct table_text *t = xcalloc(1, sizeof *t);
    t->file = file;
    t->encoding = encoding;
    t->convert = NO_CONVERSION;
    t->line = t->column = 1;
    return t;
}

static void convert_end(struct table_text *t)
{
    if (t->convert != NO_CONVERSION)
        iconv_close(t->convert);
    t->convert = NO_CONVERSION;
}

void table_text_close(struct table_text *t)
{
    if (t == NULL)
        return;
    convert_end(t);
    writer_free(&t->raw);
    writer_free(&t->text);
    free(t);
}

void table_text_rewind(struct table_text *t)
{
    rewind(t->file);
    convert_end(t);
    t->begun = t->ended = t->after_cr = false;
    t->raw.len = t->text.len = t->taken = 0;
    t->bytes = 0;
    t->line = t->column = 1;
    t->why[0] = '\0';
}

/* ---- the beginning of a file ---- */

static const struct {
    const char *begin;
    size_t len;
    const char *what;
} no_texts[] = {
    {"PK\x03\x04", 4, "a workbook or a zip archive; save the sheet as CSV, or unpack the archive"},
    {"\xd0\xcf\x11\xe0", 4, "a workbook; save the sheet as CSV"},
    {"\x1f\x8b", 2, "compressed; run 'zcat FILE | assent load -'"},
    {"(\xb5/\xfd", 4, "compressed; run 'zstdcat FILE | assent load -'"},
    {"\xfd"
     "7zXZ",
     5, "compressed; run 'xzcat FILE | assent load -'"},
    {"SQLite format 3", 15, "a SQLite database; save the table as CSV"},
    {"%PDF-", 5, "a PDF document; save the table as CSV"},
};

/* Where a table belongs, these are no text that has one. */
static const char *const markup[] = {"<", "{\\rtf"};

static bool begins(const struct table_text *t, const char *text, size_t len)
{
    return bytes_has_prefix(writer_view(&t->raw), bytes_of(text, len));
}

static void drop(struct writer *w, size_t n)
{
    w->len -= n;
    if (n > 0 && w->len > 0)
        memmove(w->data, w->data + n, w->len);
}

static void begin(struct table_text *t)
{
    const char *encoding = t->encoding != NULL ? t->encoding : "UTF-8";
    for (size_t i = 0; i < sizeof no_texts / sizeof no_texts[0]; i++)
        if (begins(t, no_texts[i].begin, no_texts[i].len)) {
            snprintf(t->why, sizeof t->why, "the file is not text; it is %s", no_texts[i].what);
            return;
        }
    const struct bytes unmarked = utf8_without_mark(writer_view(&t->raw));
    for (size_t i = 0; i < sizeof markup / sizeof markup[0]; i++)
        if (bytes_has_prefix(unmarked, bytes_of_text(markup[i]))) {
            snprintf(t->why, sizeof t->why,
                     "the file is an HTML, XML or RTF document; save the table as CSV");
            return;
        }
    t->convert = iconv_open("UTF-8", encoding);
    if (t->convert == NO_CONVERSION)
        snprintf(t->why, sizeof t->why,
                 "--encoding: '%.80s' is not known; 'iconv -l' lists the supported encodings",
                 encoding);
}

/* ---- decoding ---- */

bool table_text_holds(struct bytes b)
{
    return utf8_span(b) == b.len;
}

static void decode(struct table_text *t)
{
    writer_reserve(&t->text, GROWTH * t->raw.len + GROWTH);
    char *in = (char *)t->raw.data, *out = (char *)t->text.data + t->text.len;
    size_t in_left = t->raw.len, out_left = t->text.cap - t->text.len;
    size_t got = iconv(t->convert, &in, &in_left, &out, &out_left);
    int error = got == (size_t)-1 ? errno : 0;
    if (error == 0 && t->ended) /* some encodings hold back a character that might go on */
        iconv(t->convert, NULL, NULL, &out, &out_left);
    size_t len = (size_t)(out - (char *)t->text.data);
    const uint8_t *zero = memchr(t->text.data + t->text.len, 0, len - t->text.len);
    if (zero != NULL)
        snprintf(t->why, sizeof t->why,
                 "the text contains a zero byte; remove it, or name the file's encoding, as in "
                 "--encoding UTF-16LE");
    else if (error == EILSEQ || (error == EINVAL && t->ended))
        snprintf(
            t->why, sizeof t->why,
            "the byte 0x%02x is not %.80s; correct this place, or name the file's encoding, as "
            "in --encoding windows-1252 or --encoding UTF-16",
            (uint8_t)*in, t->encoding != NULL ? t->encoding : "UTF-8");
    t->text.len = zero != NULL ? (size_t)(zero - t->text.data) : len;
    drop(&t->raw, t->raw.len - in_left);
}

static void read_on(struct table_text *t)
{
    drop(&t->text, t->taken);
    t->taken = 0;
    writer_reserve(&t->raw, CHUNK_BYTES);
    size_t got = fread(t->raw.data + t->raw.len, 1, CHUNK_BYTES, t->file);
    t->raw.len += got;
    t->bytes += got;
    t->ended = got < CHUNK_BYTES;
    if (ferror(t->file)) {
        snprintf(t->why, sizeof t->why, "the file could not be read: %s", strerror(errno));
        return;
    }
    const bool is_marked = !t->begun && utf8_without_mark(writer_view(&t->raw)).len < t->raw.len;
    if (!t->begun)
        begin(t);
    /* A file that fills its last chunk ends with an empty read, and iconv may hold a character. */
    if (t->why[0] == '\0')
        decode(t);
    if (!t->begun)
        t->taken = t->text.len - utf8_without_mark(writer_view(&t->text)).len;
    if (is_marked && t->taken == 0 && t->text.len > 0) {
        snprintf(t->why, sizeof t->why, "the file is marked as UTF-8; omit --encoding");
        t->text.len = 0;
    }
    t->begun = true;
}

/* ---- taking ---- */

struct bytes table_text_view(struct table_text *t, size_t least)
{
    while (t->text.len - t->taken < least && !t->ended && t->why[0] == '\0')
        read_on(t);
    if (t->text.len == t->taken)
        return bytes_of(NULL, 0);
    return bytes_of(t->text.data + t->taken, t->text.len - t->taken);
}

void table_text_take(struct table_text *t, size_t n)
{
    if (n == 0)
        return;
    const uint8_t *data = t->text.data + t->taken;
    for (size_t i = 0; i < n; i++) {
        uint8_t c = data[i];
        if (c == '\n' || c == '\r') {
            t->line += c == '\r' || !t->after_cr;
            t->column = 1;
        } else {
            t->column += (c & 0xc0) != 0x80;
        }
        t->after_cr = c == '\r';
    }
    t->taken += n;
}

const char *table_text_failed(const struct table_text *t)
{
    return t->why[0] != '\0' && t->taken == t->text.len ? t->why : NULL;
}

/* Bytes of the line that the view begins with, its end included; 0: the view has no end of it. */
static size_t line_bytes(struct table_text *t, struct bytes view)
{
    size_t n = 0;
    while (n < view.len && view.data[n] != '\n' && view.data[n] != '\r')
        n++;
    if (n == view.len)
        return 0;
    if (view.data[n] == '\n')
        return n + 1;
    view = table_text_view(t, n + 2);
    return n + 1 < view.len && view.data[n + 1] == '\n' ? n + 2 : n + 1;
}

bool table_text_line(struct table_text *t, size_t most, struct writer *line)
{
    line->len = 0;
    for (;;) {
        struct bytes view = table_text_view(t, 1);
        if (view.len == 0)
            return line->len > 0 && table_text_failed(t) == NULL;
        size_t n = line_bytes(t, view);
        view = table_text_view(t, 1);
        writer_raw(line, view.data, n == 0 ? view.len : n);
        table_text_take(t, n == 0 ? view.len : n);
        if (line->len > most)
            return false;
        if (n > 0)
            return true;
    }
}

uint64_t table_text_number(const struct table_text *t)
{
    return t->line;
}

uint64_t table_text_bytes(const struct table_text *t)
{
    return t->bytes;
}
