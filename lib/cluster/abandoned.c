#include "lib/cluster/abandoned.h"

#include <stdio.h>
#include <string.h>

#include "lib/cluster/write.h"
#include "lib/protocol/failover.h"
#include "lib/system/utc.h"

/* These texts are stored in maps, so later versions must recognize them. */
#define LINE_ABANDONED "abandons "
#define LINE_REVIEWED  "records that the failovers were reviewed"
#define COMMENT        "# An operator reviewed the failovers under the cluster file of map "
#define COMMENT_BYTES  (sizeof COMMENT + 16)

/* Removes the first line from *text, and returns it without its line feed. */
static struct bytes take_line(struct bytes *text)
{
    const uint8_t *end = memchr(text->data, '\n', text->len);
    const size_t len = end == NULL ? text->len : (size_t)(end - text->data);
    const struct bytes line = bytes_of(text->data, len);
    *text = bytes_of(text->data + len + (end != NULL), text->len - len - (end != NULL));
    return line;
}

void abandoned_describe(const struct cluster *c, int placement, const struct map_replica *r,
                        struct writer *out)
{
    const struct cluster_node *node = cluster_node(c, r->node);
    char time[UTC_TEXT];
    writer_format(out, "the writes of %s to %s", node == NULL ? "?" : node->name,
                  cluster_word_prefix(c->placement[placement].prefix).text);
    if (r->ts != FAILOVER_EMPTY)
        writer_format(out, " after %s", utc_text(hlc_to_ms(r->ts), time));
}

bool abandoned_find(const struct blob *history, struct bytes *description)
{
    const size_t skip = strlen(LINE_ABANDONED);
    struct reader r = reader_of(blob_bytes(history));
    struct map_change change;
    bool found = false;
    while (map_history_next(&r, &change)) {
        const struct bytes line = change.text.len == 0 ? change.text : take_line(&change.text);
        if (bytes_has_prefix(line, bytes_of_text(LINE_REVIEWED))) {
            found = false;
        } else if (bytes_has_prefix(line, bytes_of_text(LINE_ABANDONED))) {
            *description = bytes_of(line.data + skip, line.len - skip);
            found = true;
        }
    }
    return found;
}

/* The comment names the file that it replaces, so it has no effect in any later file. */
static const char *comment_for(const struct map *replaced, char out[COMMENT_BYTES])
{
    snprintf(out, COMMENT_BYTES, COMMENT "%u.", replaced->described);
    return out;
}

void abandoned_mark_reviewed(const struct map *map, struct writer *out)
{
    char comment[COMMENT_BYTES];
    for (struct bytes rest = blob_bytes(map->text); rest.len > 0;) {
        const struct bytes line = take_line(&rest);
        if (bytes_has_prefix(line, bytes_of_text(COMMENT)))
            continue;
        writer_raw(out, line.data, line.len);
        writer_u8(out, '\n');
    }
    writer_format(out, "%s\n", comment_for(map, comment));
}

static bool is_review(const struct map *before, const struct map *after)
{
    char comment[COMMENT_BYTES];
    comment_for(before, comment);
    for (struct bytes rest = blob_bytes(after->text); rest.len > 0;)
        if (bytes_has_prefix(take_line(&rest), bytes_of_text(comment)))
            return true;
    return false;
}

/* Writes one line for all replicas that owe writes and that the next map no longer has. */
static void put_abandoned(const struct cluster *now, const struct cluster *next,
                          const struct map *before, const struct map *after, struct writer *line)
{
    int count = 0;
    for (int p = 0; p < before->placements; p++) {
        const struct map_placement *m = &before->placement[p];
        const struct placement *to = cluster_place(next, now->placement[p].prefix);
        for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
            const bool stays =
                to != NULL && map_replica(after, (int)(to - next->placement), r->node) != NULL;
            if (!replica_owes_writes(r) || stays || count++ > 0)
                continue;
            writer_format(line, LINE_ABANDONED);
            abandoned_describe(now, p, r, line);
        }
    }
    if (count > 1)
        writer_format(line, " and those of %d more replica%s", count - 1, count == 2 ? "" : "s");
}

/* Puts `line`, unless it is empty, before the lines of the change that still fit. */
static struct blob *add_with_line(const struct blob *history, struct map_change change,
                                  struct writer *line)
{
    for (struct bytes rest = change.text; line->len > 0 && rest.len > 0;) {
        const struct bytes more = take_line(&rest);
        if (line->len + 1 + more.len > MAP_CHANGE_TEXT_MAX)
            break;
        writer_u8(line, '\n');
        writer_raw(line, more.data, more.len);
    }
    if (line->len > 0)
        change.text = writer_view(line);
    return map_history_add(history, &change);
}

struct blob *abandoned_history_add(const struct cluster *now, const struct cluster *next,
                                   const struct map *before, const struct map *after,
                                   struct map_change change)
{
    struct writer line = {0};
    struct bytes open, kept;
    if (next != NULL && is_review(before, after))
        writer_format(&line, LINE_REVIEWED);
    else if (next != NULL)
        put_abandoned(now, next, before, after, &line);
    struct blob *history = add_with_line(before->history, change, &line);
    /* The oldest changes leave a full history, so the newest one inherits their line. */
    if (line.len == 0 && abandoned_find(before->history, &open) &&
        !abandoned_find(history, &kept)) {
        blob_unref(history);
        writer_format(&line, LINE_ABANDONED "%.*s", (int)open.len, (const char *)open.data);
        history = add_with_line(before->history, change, &line);
    }
    writer_free(&line);
    return history;
}
