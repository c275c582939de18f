#include "lib/cluster/abandoned.h"

#include "lib/cluster/write.h"
#include "lib/protocol/failover.h"
#include "lib/protocol/causes/stored_text.h"
#include "lib/system/utc.h"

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
    struct reader r = reader_of(blob_bytes(history));
    struct map_change change;
    bool found = false;
    while (map_history_next(&r, &change)) {
        struct bytes subject;
        const enum history_line kind = stored_history_line(change.text, &subject);
        if (kind == HISTORY_REVIEWED) {
            found = false;
        } else if (kind == HISTORY_ABANDONED) {
            *description = subject;
            found = true;
        }
    }
    return found;
}

/* The comment names the file that it replaces, so it has no effect in any later file. */
void abandoned_mark_reviewed(const struct map *map, struct writer *out)
{
    uint32_t named;
    for (struct bytes rest = blob_bytes(map->text); rest.len > 0;) {
        const struct bytes line = bytes_take_line(&rest);
        if (stored_review(line, &named))
            continue;
        writer_raw(out, line.data, line.len);
        writer_u8(out, '\n');
    }
    writer_format(out, STORED_REVIEW "%u.\n", map->described);
}

static bool is_review(const struct map *before, const struct map *after)
{
    uint32_t named;
    for (struct bytes rest = blob_bytes(after->text); rest.len > 0;)
        if (stored_review(bytes_take_line(&rest), &named) && named == before->described)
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
            writer_format(line, STORED_ABANDONED);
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
        const struct bytes more = bytes_take_line(&rest);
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
        writer_format(&line, STORED_REVIEWED);
    else if (next != NULL)
        put_abandoned(now, next, before, after, &line);
    struct blob *history = add_with_line(before->history, change, &line);
    /* The oldest changes leave a full history, so the newest one inherits their line. */
    if (line.len == 0 && abandoned_find(before->history, &open) &&
        !abandoned_find(history, &kept)) {
        blob_unref(history);
        writer_format(&line, STORED_ABANDONED "%.*s", (int)open.len, (const char *)open.data);
        history = add_with_line(before->history, change, &line);
    }
    writer_free(&line);
    return history;
}
