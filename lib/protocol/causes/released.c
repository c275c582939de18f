#include "lib/protocol/causes/released.h"

/* Each take function removes what it has read from the front of *rest. */

static struct bytes after(struct bytes text, size_t n)
{
    return bytes_of(text.data + n, text.len - n);
}

static bool take(struct bytes *rest, const char *phrase)
{
    if (!bytes_has_prefix(*rest, bytes_of_text(phrase)))
        return false;
    *rest = after(*rest, strlen(phrase));
    return true;
}

static bool take_number(struct bytes *rest, uint32_t max, uint32_t *out)
{
    uint64_t value = 0;
    size_t n = 0;
    while (n < rest->len && rest->data[n] >= '0' && rest->data[n] <= '9' && value <= max)
        value = value * 10 + (uint64_t)(rest->data[n++] - '0');
    if (n == 0 || value > max)
        return false;
    *out = (uint32_t)value;
    *rest = after(*rest, n);
    return true;
}

static bool take_hex(struct bytes *rest, uint8_t *out)
{
    if (rest->len < 2 ||
        !bytes_from_hex((char[]){(char)rest->data[0], (char)rest->data[1], '\0'}, out, 1))
        return false;
    *rest = after(*rest, 2);
    return true;
}

static bool contains(struct bytes text, const char *phrase)
{
    return text.len > 0 && memmem(text.data, text.len, phrase, strlen(phrase)) != NULL;
}

/* ---- refusals ---- */

/* A server's own message can quote a user's data, so only the beginning counts. */
struct abort_cause released_abort_cause(struct bytes detail)
{
    struct abort_cause cause = {0};
    if (take(&detail, RELEASED_STATEMENT) && take_number(&detail, UINT32_MAX, &cause.op))
        take(&detail, ": ");
    if (take(&detail, RELEASED_NEVER_SEEN)) {
        cause.kind = ABORT_NEVER_SEEN;
    } else if (take(&detail, RELEASED_TOO_SLOW)) {
        cause.kind = ABORT_TOO_SLOW;
    } else if (take(&detail, RELEASED_UNCOMBINABLE)) {
        cause.kind = ABORT_UNCOMBINABLE;
    } else if (take(&detail, RELEASED_SQLSTATE) && detail.len >= SQLSTATE_BYTES) {
        memcpy(cause.sqlstate, detail.data, SQLSTATE_BYTES);
        detail = after(detail, SQLSTATE_BYTES);
        if (take(&detail, " in " RELEASED_STATEMENT))
            take_number(&detail, UINT32_MAX, &cause.op);
    }
    return cause;
}

enum connect_cause released_connect_cause(struct bytes refusal)
{
    const bool disowns = contains(refusal, RELEASED_NO_NAME) || contains(refusal, RELEASED_NO_KEY);
    return disowns ? CONNECT_DISOWNED : CONNECT_REFUSED;
}

bool released_lacks_majority(struct bytes refusal)
{
    return contains(refusal, "Unexpected key: writes");
}

/* ---- the history of the map ---- */

enum history_line released_history_line(struct bytes text, struct bytes *subject)
{
    struct bytes line = bytes_take_line(&text);
    const enum history_line kind = take(&line, RELEASED_LOSS)        ? HISTORY_LOSS
                                   : take(&line, RELEASED_FULL_DISK) ? HISTORY_FULL_DISK
                                   : take(&line, RELEASED_ABANDONED) ? HISTORY_ABANDONED
                                   : take(&line, RELEASED_REVIEWED)  ? HISTORY_REVIEWED
                                                                     : HISTORY_OTHER;
    if (subject != NULL)
        *subject = line;
    return kind;
}

/* Counts days from a fixed date. Its years begin in March, so that a leap day comes last. */
static uint64_t day_number(uint64_t year, uint64_t month, uint64_t day)
{
    year -= month < 3;
    return year * 365 + year / 4 - year / 100 + year / 400 + (153 * ((month + 9) % 12) + 2) / 5 +
           day;
}

/* Reads a time such as 2026-03-01T09:12:44.701Z. */
static bool take_time(struct bytes *rest, uint64_t *unix_ms)
{
    enum { YEAR, MONTH, DAY, HOUR, MINUTE, SECOND, MS, FIELDS };
    static const struct {
        uint32_t min, max;
        const char *end;
    } form[FIELDS] = {{1970, 9999, "-"}, {1, 12, "-"}, {1, 31, "T"}, {0, 23, ":"},
                      {0, 59, ":"},      {0, 59, "."}, {0, 999, "Z"}};
    uint32_t n[FIELDS];
    for (int i = 0; i < FIELDS; i++)
        if (!take_number(rest, form[i].max, &n[i]) || n[i] < form[i].min ||
            !take(rest, form[i].end))
            return false;
    const uint64_t days = day_number(n[YEAR], n[MONTH], n[DAY]) - day_number(1970, 1, 1);
    *unix_ms = (((days * 24 + n[HOUR]) * 60 + n[MINUTE]) * 60 + n[SECOND]) * 1000 + n[MS];
    return true;
}

bool released_loss(struct bytes line, struct released_loss *out)
{
    *out = (struct released_loss){.exact = take(&line, RELEASED_LOSS_EXACT)};
    if ((!out->exact && !take(&line, RELEASED_LOSS_INEXACT)) || !take_time(&line, &out->from_ms) ||
        !take(&line, RELEASED_LOSS_TO))
        return false;
    while (!take(&line, "'")) {
        if (line.len == 0 || out->prefix_len == sizeof out->prefix)
            return false;
        uint8_t *byte = &out->prefix[out->prefix_len++];
        *byte = line.data[0];
        line = after(line, 1);
        if (*byte == '%' && !take_hex(&line, byte))
            return false;
    }
    return true;
}

bool released_mentions(struct bytes text, const char *words)
{
    for (size_t i = 0; i < text.len; i++) {
        struct bytes rest = after(text, i);
        if ((i == 0 || strchr(" \n", text.data[i - 1]) != NULL) && take(&rest, words) &&
            (rest.len == 0 || strchr(" ,:\n", rest.data[0]) != NULL))
            return true;
    }
    return false;
}

/* ---- comments in the active cluster file ---- */

bool released_review(struct bytes line, uint32_t *map)
{
    return take(&line, RELEASED_REVIEW) && take_number(&line, UINT32_MAX, map) && take(&line, ".");
}

bool released_is_suspension(struct bytes line)
{
    return take(&line, RELEASED_SUSPENSION);
}

static int read_ids(struct bytes line, const char *label, node_id id[REPLICAS_MAX])
{
    uint32_t number;
    int n = 0;
    while (line.len > 0 && !take(&line, label))
        line = after(line, 1);
    while (n < REPLICAS_MAX && take_number(&line, NODES_MAX, &number) && take(&line, ","))
        id[n++] = (node_id)number;
    return n;
}

bool released_suspension(struct bytes line, struct released_suspension *out)
{
    if (!take(&line, RELEASED_SUSPENSION))
        return false;
    for (out->prefix_len = 0; line.len > 0 && line.data[0] != ' '; out->prefix_len++)
        if (out->prefix_len == sizeof out->prefix ||
            !take_hex(&line, &out->prefix[out->prefix_len]))
            return false;
    out->members = read_ids(line, RELEASED_MEMBERS, out->member);
    out->followers = read_ids(line, RELEASED_FOLLOWERS, out->follower);
    return true;
}
