/* One pass over the characters, which knows quotes and comments as far as it must to tell spaces
 * between words from those within them. What it leaves alone is judged by libyaml and the checks of
 * the values; the lookalikes explain their errors. */
#include "lib/cluster/text.h"

#include "lib/base/utf8.h"
#include "lib/cluster/stored_text.h"

struct lookalike {
    uint32_t first, last;
    const char *says;
};

#define SPACE "a space of another kind that looks like a plain space: retype it"
#define QUOTE "a typographic quote: write a plain one, \" or '"
#define DASH  "a typographic dash: write a plain one, -"

static const struct lookalike spaces[] = {
    {0xa0, 0xa0, "a non-breaking space: write a plain one"},
    {0x1680, 0x1680, SPACE},
    {0x2000, 0x200a, SPACE},
    {0x202f, 0x202f, "a non-breaking space: write a plain one"},
    {0x205f, 0x205f, SPACE},
    {0x3000, 0x3000, SPACE},
};

static const struct lookalike others[] = {
    {0x80, 0x9f, "a control character: remove it"},
    {0xad, 0xad, "an invisible hyphen: remove it"},
    {0xab, 0xab, QUOTE},
    {0xb4, 0xb4, QUOTE},
    {0xbb, 0xbb, QUOTE},
    {0x200b, 0x200f, "an invisible character: retype the line"},
    {0x2010, 0x2015, DASH},
    {0x2018, 0x201f, QUOTE},
    {0x2028, 0x202e, "an invisible character: retype the line"},
    {0x2032, 0x2036, QUOTE},
    {0x2039, 0x203a, QUOTE},
    {0x2060, 0x2064, "an invisible character: retype the line"},
    {0x2212, 0x2212, DASH},
    {0xfeff, 0xfeff, "a byte-order mark in the middle: remove it"},
    {0xff0c, 0xff0c, "a wide comma: write a plain one"},
    {0xff1a, 0xff1a, "a wide colon: write a plain one"},
};

static const char *find(const struct lookalike *list, size_t n, uint32_t code)
{
    for (size_t i = 0; i < n; i++)
        if (code >= list[i].first && code <= list[i].last)
            return list[i].says;
    return NULL;
}

#define FIND(list, code) find(list, sizeof(list) / sizeof *(list), code)

static struct bytes after(struct bytes b, size_t n)
{
    return bytes_of(b.data + n, b.len - n);
}

/* Bytes of the blank at the start: a space of any kind, or a tab. */
static size_t blank(struct bytes b)
{
    uint32_t code;
    size_t n = b.len == 0 ? 0 : utf8_character(b, &code);
    return n > 0 && (code == ' ' || code == '\t' || FIND(spaces, code) != NULL) ? n : 0;
}

/* ---- reading ---- */

struct pass {
    struct bytes rest;
    struct writer *out;
    unsigned line;
    uint8_t quote; /* within one; 0: not */
    bool comment;
    bool between; /* nothing of a word came since the last sign of YAML's */
};

/* Whether a word ends here, if one was there: only blanks are left of it. */
static bool ends(struct bytes b)
{
    for (size_t n; (n = blank(b)) > 0;)
        b = after(b, n);
    return b.len == 0 || memchr("\r\n#,]}", *b.data, 6) != NULL;
}

static void line_end(struct pass *p, uint8_t c)
{
    bool pair = c == '\r' && p->rest.len > 1 && p->rest.data[1] == '\n';
    p->line += !pair;
    p->comment = false;
    p->between |= p->quote == 0;
}

/* An ASCII character that is not in a comment. */
static void sign(struct pass *p, uint8_t c, bool after_blank)
{
    struct bytes next = after(p->rest, 1);
    if (p->quote != 0) {
        p->quote = c == p->quote ? 0 : p->quote;
        p->between = false;
    } else if (c == '#' && (after_blank || p->between)) {
        p->comment = true;
    } else if ((c == '"' || c == '\'') && p->between) {
        p->quote = c;
    } else if (memchr("[]{},", c, 5) != NULL ||
               (memchr(":-?", c, 3) != NULL && (blank(next) > 0 || ends(next)))) {
        p->between = true;
    } else if (c != ' ' && c != '\t') {
        p->between = false;
    }
}

static void take(struct pass *p, size_t n)
{
    p->rest = after(p->rest, n == 0 ? 1 : n);
}

/* Takes one; NULL, or what is wrong with it. */
static const char *character(struct pass *p, bool after_blank)
{
    uint32_t code;
    size_t n = utf8_character(p->rest, &code);
    uint8_t c = *p->rest.data;
    bool control = n == 1 && ((c < 0x20 && c != '\t' && c != '\r' && c != '\n') || c == 0x7f);
    if (c == '\r' || c == '\n')
        line_end(p, c);
    else if (p->comment && (n != 1 || control))
        return writer_u8(p->out, '?'), take(p, n), NULL;
    else if (control)
        return "a control character: remove it";
    else if (n == 0)
        return "a character that is not UTF-8: save the file as UTF-8";
    else if (n == 1 && !p->comment)
        sign(p, c, after_blank);
    else if (n > 1 && p->quote == 0 && blank(p->rest) > 0 && (p->between || ends(p->rest)))
        return writer_u8(p->out, ' '), take(p, n), NULL;
    else if (n > 1)
        p->between = false;
    writer_raw(p->out, p->rest.data, n);
    take(p, n);
    /* in double quotes what follows a backslash ends nothing */
    if (c == '\\' && p->quote == '"' && p->rest.len > 0 &&
        memchr("\\\"", *p->rest.data, 2) != NULL) {
        writer_u8(p->out, *p->rest.data);
        take(p, 1);
    }
    return NULL;
}

const char *cluster_text_read(struct bytes text, struct writer *out, unsigned *line)
{
    struct writer utf8 = {0};
    *line = 1;
    const char *why = stored_text_decode(text, &utf8);
    struct pass p = {.rest = writer_view(&utf8), .out = out, .line = 1, .between = true};
    while (p.rest.len > 0 && p.rest.data[p.rest.len - 1] == 0x1a) /* how DOS ends a file */
        p.rest.len--;
    for (bool after_blank = true; why == NULL && p.rest.len > 0;) {
        bool is_blank = blank(p.rest) > 0;
        why = character(&p, after_blank);
        *line = p.line;
        after_blank = is_blank;
    }
    writer_free(&utf8);
    return why;
}

/* ---- explaining ---- */

static const char *lookalike_at(struct bytes b, size_t *n)
{
    uint32_t code;
    *n = utf8_character(b, &code);
    const char *says = *n < 2 ? NULL : FIND(spaces, code);
    says = *n < 2 || says != NULL ? says : FIND(others, code);
    *n += *n == 0;
    return says;
}

const char *cluster_text_lookalike(struct bytes text)
{
    const char *says = NULL;
    for (size_t n; says == NULL && text.len > 0; text = after(text, n))
        says = lookalike_at(text, &n);
    return says;
}

const char *cluster_text_cause(struct bytes text, unsigned first, unsigned last, unsigned *line)
{
    bool indents = true;
    *line = 1;
    while (text.len > 0 && *line <= last) {
        size_t n;
        uint8_t c = *text.data;
        const char *says = lookalike_at(text, &n);
        if (indents && c == '\t')
            says = "a tab in front of it: write spaces, YAML takes no others there";
        if (indents && c == '`')
            says = "a line of Markdown: remove it";
        if (says != NULL && *line >= first)
            return says;
        indents = c == '\n' || c == '\r' || (indents && (c == ' ' || c == '\t'));
        *line += c == '\n' || (c == '\r' && (text.len < 2 || text.data[1] != '\n'));
        text = after(text, n);
    }
    return NULL;
}
