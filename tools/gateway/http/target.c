#include "tools/gateway/http/target.h"

#include <ctype.h>
#include <inttypes.h>

#include "lib/cluster/cluster.h"
#include "lib/base/number.h"

/* `plus` is what '+' stands for: in a query a space, as forms and URL libraries write it. */
static bool decode(char *text, char plus, struct bytes *out, struct refusal *no)
{
    char *to = text;
    for (const char *at = text; *at != '\0'; at++) {
        if (*at != '%') {
            *to++ = *at == '+' ? plus : *at;
            continue;
        }
        if (!isxdigit((uint8_t)at[1]) || !isxdigit((uint8_t)at[2]))
            return refuse_invalid(
                no, "'%.3s' in the URL is not a valid escape; write a percent sign as %%25", at);
        *to++ = (char)strtol((char[]){at[1], at[2], '\0'}, NULL, 16);
        at += 2;
    }
    *to = '\0';
    *out = bytes_of(text, (size_t)(to - text));
    return true;
}

bool percent_decode(char *text, struct bytes *out)
{
    struct refusal no;
    return decode(text, '+', out, &no);
}

bool target_parse(char *text, struct target *out, struct refusal *no)
{
    out->parameters = 0;
    if (!decode(strsep(&text, "?"), '+', &out->path, no))
        return false;
    while (text != NULL) {
        char *rest = strsep(&text, "&"), *name = strsep(&rest, "=");
        struct bytes decoded = {0}, value = bytes_of("", 0);
        if (*name == '\0' && rest == NULL)
            continue;
        if (!decode(name, ' ', &decoded, no) || (rest != NULL && !decode(rest, ' ', &value, no)))
            return false;
        if (strlen(name) != decoded.len)
            return refuse_invalid(no, "a parameter name contains a zero byte");
        if (!target_add(out, name, value, no))
            return false;
    }
    return true;
}

bool target_add(struct target *t, const char *name, struct bytes value, struct refusal *no)
{
    const struct bytes before = target_get(t, name);
    if (before.data != NULL)
        return bytes_equal(before, value) ||
               refuse_invalid(no, "'%.64s' is given twice with different values; give it once",
                              name);
    if (t->parameters == TARGET_PARAMETERS_MAX)
        return refuse_invalid(no, "the request has more than %d parameters", TARGET_PARAMETERS_MAX);
    t->parameter[t->parameters].name = name;
    t->parameter[t->parameters++].value = value;
    return true;
}

bool word_among(const char *word, const char *words)
{
    while (*words != '\0') {
        size_t len = strcspn(words, " ");
        if (strncmp(word, words, len) == 0 && word[len] == '\0')
            return true;
        words += len + (words[len] == ' ');
    }
    return false;
}

bool target_only(const struct target *t, const char *names, struct refusal *no)
{
    for (int i = 0; i < t->parameters; i++)
        if (!word_among(t->parameter[i].name, names))
            return refuse_invalid(no, "unknown parameter '%.64s'; this request takes: %s",
                                  t->parameter[i].name, *names != '\0' ? names : "none");
    return true;
}

struct bytes target_get(const struct target *t, const char *name)
{
    for (int i = 0; i < t->parameters; i++)
        if (strcmp(t->parameter[i].name, name) == 0)
            return t->parameter[i].value;
    return bytes_of(NULL, 0);
}

bool target_text(const struct target *t, const char *name, const char **out, struct refusal *no)
{
    struct bytes value = target_get(t, name);
    if (value.data == NULL)
        return true;
    *out = (const char *)value.data;
    return strlen(*out) == value.len || refuse_invalid(no, "%s must not contain a zero byte", name);
}

bool target_flag(const struct target *t, const char *name, bool *out, struct refusal *no)
{
    struct bytes value = target_get(t, name);
    if (value.data == NULL)
        return true;
    *out = value.len == 0 || bytes_equal(value, bytes_of_text("true"));
    return *out || bytes_equal(value, bytes_of_text("false")) ||
           refuse_invalid(no, "%s: '%.64s' is neither true nor false", name, value.data);
}

bool target_number(const struct target *t, const char *name, uint64_t most, uint64_t *out,
                   struct refusal *no)
{
    struct bytes value = target_get(t, name);
    int64_t n;
    if (value.data == NULL)
        return true;
    if (!number_parse(value, &n) || n < 1 || (uint64_t)n > most)
        return refuse_invalid(no, "%s: '%.64s' is not an integer from 1 to %" PRIu64, name,
                              value.data, most);
    *out = (uint64_t)n;
    return true;
}

bool timestamp_check(const char *name, uint64_t ts, struct refusal *no)
{
    return ts < UINT64_C(1000000000) || ts >= UINT64_C(10000000000000000) ||
           refuse_invalid(no,
                          "%s: the value looks like a Unix time; use a timestamp from a response, "
                          "or Unix milliseconds multiplied by 65536",
                          name);
}

bool target_timestamp(const struct target *t, const char *name, uint64_t *ts, struct refusal *no)
{
    return target_number(t, name, INT64_MAX, ts, no) && timestamp_check(name, *ts, no);
}

bool target_time(const struct target *t, const char *name, uint32_t most_ms, uint32_t *ms,
                 struct refusal *no)
{
    const char *text = NULL;
    if (!target_text(t, name, &text, no))
        return false;
    if (text == NULL || (duration_parse(text, ms) && *ms > 0 && *ms <= most_ms))
        return true;
    return refuse_invalid(
        no, "%s: '%.64s' is not valid; give a duration from 1ms to %us, such as 500ms or 10s", name,
        text, most_ms / 1000);
}

static void encode(struct bytes text, struct writer *out)
{
    for (size_t i = 0; i < text.len; i++) {
        char piece[4];
        uint8_t c = text.data[i];
        bool plain = isalnum(c) || (c != 0 && strchr("-._~/", c) != NULL);
        writer_raw(out, piece, (size_t)snprintf(piece, sizeof piece, plain ? "%c" : "%%%02X", c));
    }
}

static void encode_parameter(const struct target *t, int i, bool first, struct writer *out)
{
    writer_u8(out, first ? '?' : '&');
    encode(bytes_of_text(t->parameter[i].name), out);
    writer_u8(out, '=');
    encode(t->parameter[i].value, out);
}

char *target_url(const struct target *t, const struct target *from, const char *kept)
{
    struct writer url = {0};
    int written = 0;
    encode(t->path, &url);
    for (int i = 0; i < t->parameters; i++)
        encode_parameter(t, i, written++ == 0, &url);
    for (int i = 0; i < from->parameters; i++)
        if (word_among(from->parameter[i].name, kept))
            encode_parameter(from, i, written++ == 0, &url);
    writer_u8(&url, 0);
    return (char *)url.data;
}
