#include "lib/cluster/loss.h"

#include <stdio.h>
#include <time.h>

#include "lib/cluster/write.h"
#include "lib/system/utc.h"

/* These texts are stored in maps, so later versions must recognize them. */
#define EXACT   MAP_LOSS_WORD "the commits since "
#define INEXACT MAP_LOSS_WORD "some commits since "
#define BETWEEN "Z to '"

/* The rest of a change's text is left to its other lines. */
#define LINES_BYTES_MAX (MAP_CHANGE_TEXT_MAX * 3 / 4)

static void write_line(struct writer *out, struct bytes prefix, uint64_t from_ms, bool exact)
{
    char time[UTC_TEXT];
    exact = exact && prefix.len <= LOSS_PREFIX_BYTES_MAX;
    writer_format(out, "%s%s%s to '", out->len > 0 ? "\n" : "", exact ? EXACT : INEXACT,
                  utc_text(from_ms, time));
    for (size_t i = 0; i < prefix.len && i < LOSS_PREFIX_BYTES_MAX; i++) {
        const uint8_t byte = prefix.data[i];
        if (byte < ' ' || byte > '~' || byte == '%' || byte == '\'')
            writer_format(out, "%%%02x", byte);
        else
            writer_u8(out, byte);
    }
    writer_u8(out, '\'');
}

static void write_lines(struct writer *out, const struct bytes *prefix, int n, uint64_t from_ms,
                        bool exact)
{
    struct bytes common = n > 0 ? prefix[0] : bytes_of(NULL, 0);
    for (int i = 0; i < n; i++) {
        write_line(out, prefix[i], from_ms, exact);
        while (!bytes_has_prefix(prefix[i], common))
            common.len--;
    }
    if (out->len <= LINES_BYTES_MAX)
        return;
    out->len = 0;
    write_line(out, common, from_ms, false);
}

void loss_write(struct writer *out, const struct bytes *prefix, int n, uint64_t from_ms)
{
    write_lines(out, prefix, n, from_ms, true);
}

void loss_write_possible(struct writer *out, const struct bytes *prefix, int n, uint64_t from_ms)
{
    write_lines(out, prefix, n, from_ms, false);
}

void loss_write_failover(struct writer *out, const struct cluster *c, const struct map *before,
                         const struct map *after)
{
    struct bytes *prefix = xcalloc((size_t)after->placements + 1, sizeof *prefix);
    hlc_ts cut = 0;
    int n = 0;
    for (int p = 0; p < after->placements; p++) {
        const struct map_placement *is = &after->placement[p];
        for (const struct map_replica *r = is->replica; r < is->replica + is->replicas; r++) {
            if (r->state != REPLICA_JOINING || r->since <= before->number)
                continue;
            prefix[n++] = c->placement[p].prefix;
            cut = r->ts;
            break;
        }
    }
    loss_write(out, prefix, n, hlc_to_ms(cut));
    free(prefix);
}

static bool read_line(const char *line, struct loss *out)
{
    struct tm time = {0};
    char *rest;
    out->exact = strncmp(line, EXACT, strlen(EXACT)) == 0;
    if (!out->exact && strncmp(line, INEXACT, strlen(INEXACT)) != 0)
        return false;
    line = strptime(line + strlen(out->exact ? EXACT : INEXACT), "%Y-%m-%dT%H:%M:%S.", &time);
    if (line == NULL)
        return false;
    out->from_ms = (uint64_t)timegm(&time) * 1000 + strtoul(line, &rest, 10);
    if (strncmp(rest, BETWEEN, strlen(BETWEEN)) != 0)
        return false;
    for (rest += strlen(BETWEEN); *rest != '\''; rest += *rest == '%' ? 3 : 1) {
        if (*rest == '\0' || out->prefix_len == LOSS_PREFIX_BYTES_MAX)
            return false;
        uint8_t *byte = &out->prefix[out->prefix_len++];
        *byte = (uint8_t)*rest;
        if (*rest == '%' &&
            (rest[1] == '\0' || !bytes_from_hex((char[]){rest[1], rest[2], '\0'}, byte, 1)))
            return false;
    }
    return true;
}

static void add(struct losses_recorded *all, const struct loss *loss)
{
    all->loss = xrealloc(all->loss, (all->n + 1) * sizeof *loss);
    all->loss[all->n++] = *loss;
}

struct losses_recorded loss_read_all(struct bytes history)
{
    struct losses_recorded all = {0};
    struct map_change change;
    for (struct reader r = reader_of(history); map_history_next(&r, &change);) {
        if (!map_change_is_loss(&change))
            continue;
        char text[MAP_CHANGE_TEXT_MAX + 1] = "";
        const size_t before = all.n;
        const struct loss unbounded = {.to_ms = change.made_ms,
                                       .cause = change.cause == MAP_FAILOVER ? LOSS_FAILOVER
                                                : change.cause == MAP_AGAIN  ? LOSS_RESTORE
                                                                             : LOSS_RESCUE};
        if (change.text.len > 0)
            memcpy(text, change.text.data, change.text.len);
        for (char *rest = text, *line; (line = strsep(&rest, "\n")) != NULL;) {
            struct loss loss = unbounded;
            if (read_line(line, &loss))
                add(&all, &loss);
        }
        if (all.n == before) /* It is a rescue, or the failover of a released coordinator. */
            add(&all, &unbounded);
    }
    return all;
}

/* The span begins at a timestamp, but ends by the wall clock, of which timestamps can be ahead. */
bool loss_spans(const struct loss *loss, const struct txid *txid, hlc_ts commit_ts)
{
    return hlc_to_ms(commit_ts) >= loss->from_ms && txid_ms(txid) < loss->to_ms;
}

bool loss_may_cover(const struct loss *loss, struct bytes key)
{
    return bytes_has_prefix(key, bytes_of(loss->prefix, loss->prefix_len));
}

/* A failover leaves alone the longer prefixes that have placements of their own. */
bool loss_covers(const struct loss *loss, const struct cluster *c, struct bytes key)
{
    const struct placement *placement = cluster_place(c, key);
    return loss->exact && loss_may_cover(loss, key) &&
           (loss->cause == LOSS_RESTORE ||
            (placement != NULL && placement->prefix.len == loss->prefix_len));
}

const char *loss_cause_name(enum loss_cause cause)
{
    return cause == LOSS_FAILOVER ? "failover" : cause == LOSS_RESTORE ? "restore" : "rescue";
}

struct loss_text loss_describe(const struct loss *loss)
{
    struct loss_text out;
    char from[UTC_TEXT], to[UTC_TEXT];
    const struct cluster_word word = cluster_word_prefix(bytes_of(loss->prefix, loss->prefix_len));
    snprintf(out.text, sizeof out.text, "a %s at %.24s %s commits%s%.100s%s%.24s",
             loss_cause_name(loss->cause), utc_text(loss->to_ms, to),
             loss->exact ? "discarded the" : "may have discarded",
             loss->prefix_len > 0 ? " to " : "", loss->prefix_len > 0 ? word.text : "",
             loss->from_ms > 0 ? " since " : "",
             loss->from_ms > 0 ? utc_text(loss->from_ms, from) : "");
    return out;
}
