#include "tools/cli/data/words.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/text.h"
#include "lib/base/utf8.h"

void command_words_clear(struct command_words *w)
{
    for (int i = 0; i < w->n; i++)
        blob_unref(w->word[i]);
    w->n = 0;
}

void command_words_add(struct command_words *w, struct blob *word)
{
    if (w->n < COMMAND_WORDS_MAX)
        w->word[w->n++] = word;
    else
        blob_unref(word);
}

int command_words_shown(const struct blob *word)
{
    return word->len < 40 ? (int)word->len : 40;
}

/* What stands in a word without quotes and only looks like the end of it, or like quotes. NULL:
 * nothing does. */
static const char *lookalike(uint32_t code, bool first)
{
    bool space = code == 0xa0 || code == 0x1680 || (code >= 0x2000 && code <= 0x200b) ||
                 code == 0x202f || code == 0x205f || code == 0x3000 || code == 0xfeff;
    bool quote = first && (code == 0xab || (code >= 0x2018 && code <= 0x201f));
    return space   ? "a space of another kind than the ASCII space: type a plain space, or put "
                     "the word in quotes"
           : quote ? "a typographic quote: type a plain \" or ' instead"
                   : NULL;
}

static bool is_bare(struct bytes b)
{
    size_t n = 0;
    uint32_t code;
    if (b.len == 0 || *b.data == '#' || bytes_equal(b, bytes_of_text(",")))
        return false;
    for (size_t i = 0; i < b.len; i += n) {
        n = text_shown(bytes_of(b.data + i, b.len - i));
        if (n == 0 || memchr(" ;\"'\\", b.data[i], 5) != NULL)
            return false;
        if (n > 1 && utf8_character(bytes_of(b.data + i, n), &code) > 0 &&
            lookalike(code, i == 0) != NULL)
            return false;
    }
    return true;
}

void command_words_quote(struct bytes b, bool goes_on, struct writer *out)
{
    static const char digits[] = "0123456789abcdef";
    if (is_bare(b)) {
        writer_raw(out, b.data, b.len);
        return;
    }
    writer_u8(out, '"');
    for (size_t i = 0, n; i < b.len; i += n == 0 ? 1 : n) {
        uint8_t c = b.data[i];
        n = text_shown(bytes_of(b.data + i, b.len - i));
        if (c == '"' || c == '\\')
            writer_u8(out, '\\');
        if (n > 0)
            writer_raw(out, b.data + i, n);
        else
            writer_raw(out, (char[]){'\\', 'x', digits[c >> 4], digits[c & 15]}, 4);
    }
    if (!goes_on)
        writer_u8(out, '"');
}

bool command_words_integer(struct bytes b, int64_t *out)
{
    char text[24], *end;
    if (b.len == 0 || b.len >= sizeof text)
        return false;
    memcpy(text, b.data, b.len);
    text[b.len] = '\0';
    if (strspn(text + (*text == '-'), "0123456789") != b.len - (*text == '-'))
        return false;
    errno = 0;
    *out = strtoll(text, &end, 10);
    return errno == 0 && end == text + b.len && end[-1] != '-';
}

/* The escape that starts after the backslash at the start of *rest; false if there is none like it.
 */
static bool escape(struct bytes *rest, struct writer *out)
{
    static const char names[] = "nrt\\\"'; #,", bytes[] = "\n\r\t\\\"'; #,";
    const uint8_t *c = rest->data + 1;
    const char *at = rest->len < 2 || *c == 0 ? NULL : strchr(names, *c);
    size_t len = 2;
    uint8_t byte;
    if (rest->len >= 4 && *c == 'x' &&
        bytes_from_hex((char[]){(char)c[1], (char)c[2], 0}, &byte, 1)) {
        writer_u8(out, byte);
        len = 4;
    } else if (at != NULL) {
        writer_u8(out, (uint8_t)bytes[at - names]);
    } else {
        return false;
    }
    *rest = bytes_of(rest->data + len, rest->len - len);
    return true;
}

static bool ends_word(uint8_t c, uint8_t quote)
{
    return quote == 0 && (c == ' ' || c == '\t' || c == '\r' || c == '\n' || c == ';');
}

/* Takes a character of several bytes, which must be one, in a word without quotes or in "...". */
static bool take_wide(struct bytes *rest, bool quoted, struct writer *out, char *why,
                      size_t why_size)
{
    uint32_t code;
    size_t n = utf8_character(*rest, &code);
    const char *what = n == 0    ? "a character that is not UTF-8: save the text as UTF-8, or "
                                   "write its bytes as \\xNN"
                       : !quoted ? lookalike(code, out->len == 0)
                                 : NULL;
    if (what != NULL) {
        snprintf(why, why_size, "%s", what);
        return false;
    }
    writer_raw(out, rest->data, n);
    *rest = bytes_of(rest->data + n, rest->len - n);
    return true;
}

/* Reads one word; *bare is whether nothing of it was quoted or escaped. */
static bool read_word(struct bytes *rest, struct writer *out, bool *bare, char *why,
                      size_t why_size)
{
    uint8_t quote = 0;
    *bare = true;
    while (rest->len > 0 && !ends_word(*rest->data, quote)) {
        uint8_t c = *rest->data;
        bool special = (quote == 0 && (c == '"' || c == '\'')) || (quote != 0 && c == quote);
        *bare &= c != '"' && c != '\'' && c != '\\';
        if (c == '\n')
            break;
        if (c == '\\' && quote != '\'') {
            if (escape(rest, out))
                continue;
            snprintf(why, why_size,
                     "unknown escape '\\%.1s': use \\xNN, \\n, \\r, \\t, \\\\, \\\" or \\'",
                     rest->len < 2 ? "" : (const char *)rest->data + 1);
            return false;
        }
        if (c >= 0x80 && quote != '\'') {
            if (take_wide(rest, quote != 0, out, why, why_size))
                continue;
            return false;
        }
        if (special)
            quote = quote == 0 ? c : 0;
        else
            writer_u8(out, c);
        *rest = bytes_of(rest->data + 1, rest->len - 1);
    }
    if (quote == 0)
        return true;
    snprintf(why, why_size, "the quote %c is not closed on its line", quote);
    return false;
}

bool command_words_token(struct command_words *w, struct bytes *rest, bool *ends, char *why,
                         size_t why_size)
{
    uint8_t c = *rest->data;
    *ends = c == ';' || c == '\n' || c == '\r';
    if (*ends || c == ' ' || c == '\t') {
        *rest = bytes_of(rest->data + 1, rest->len - 1);
        return true;
    }
    if (c == '#') {
        size_t len = 0;
        while (len < rest->len && rest->data[len] != '\n' && rest->data[len] != '\r')
            len++;
        *rest = bytes_of(rest->data + len, rest->len - len);
        return true;
    }
    struct writer word = {0};
    bool bare, good = read_word(rest, &word, &bare, why, why_size);
    *ends = good && bare && bytes_equal(writer_view(&word), bytes_of_text(","));
    if (good && !*ends)
        command_words_add(w, blob_new(writer_view(&word)));
    writer_free(&word);
    return good;
}
