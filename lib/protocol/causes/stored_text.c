#include "lib/protocol/causes/stored_text.h"

#include <time.h>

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

/* ---- the history of the map ---- */

enum history_line stored_history_line(struct bytes text, struct bytes *subject)
{
    struct bytes line = bytes_take_line(&text);
    const enum history_line kind = take(&line, STORED_LOSS)        ? HISTORY_LOSS
                                   : take(&line, STORED_FULL_DISK) ? HISTORY_FULL_DISK
                                   : take(&line, STORED_ABANDONED) ? HISTORY_ABANDONED
                                   : take(&line, STORED_REVIEWED)  ? HISTORY_REVIEWED
                                                                   : HISTORY_OTHER;
    if (subject != NULL)
        *subject = line;
    return kind;
}

/* Reads a time such as 2026-03-01T09:12:44.701Z. */
static bool take_time(struct bytes *rest, uint64_t *unix_ms)
{
    char text[sizeof "2026-03-01T09:12:44."] = {};
    struct tm time = {};
    uint32_t ms;
    if (rest->len < sizeof text)
        return false;
    memcpy(text, rest->data, sizeof text - 1);
    *rest = after(*rest, sizeof text - 1);
    if (strptime(text, "%Y-%m-%dT%H:%M:%S.", &time) == NULL || time.tm_year < 70 ||
        !take_number(rest, 999, &ms) || !take(rest, "Z"))
        return false;
    *unix_ms = (uint64_t)timegm(&time) * 1000 + ms;
    return true;
}

bool stored_loss(struct bytes line, struct stored_loss *out)
{
    *out = (struct stored_loss){.exact = take(&line, STORED_LOSS_EXACT)};
    if ((!out->exact && !take(&line, STORED_LOSS_INEXACT)) || !take_time(&line, &out->from_ms) ||
        !take(&line, STORED_LOSS_TO))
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

bool stored_mentions(struct bytes text, const char *words)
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

bool stored_review(struct bytes line, uint32_t *map)
{
    return take(&line, STORED_REVIEW) && take_number(&line, UINT32_MAX, map) && take(&line, ".");
}

bool stored_is_suspension(struct bytes line)
{
    return take(&line, STORED_SUSPENSION);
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

bool stored_suspension(struct bytes line, struct stored_suspension *out)
{
    if (!take(&line, STORED_SUSPENSION))
        return false;
    for (out->prefix_len = 0; line.len > 0 && line.data[0] != ' '; out->prefix_len++)
        if (out->prefix_len == sizeof out->prefix ||
            !take_hex(&line, &out->prefix[out->prefix_len]))
            return false;
    out->members = read_ids(line, STORED_MEMBERS, out->member);
    out->followers = read_ids(line, STORED_FOLLOWERS, out->follower);
    return true;
}
