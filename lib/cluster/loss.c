#include "lib/cluster/loss.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/cluster/write.h"
#include "lib/protocol/causes/stored_text.h"
#include "lib/system/utc.h"
#include "lib/wire/armor.h"

_Static_assert(STORED_PREFIX_BYTES_MAX <= LOSS_PREFIX_BYTES_MAX, "a stored prefix must fit");

/* The change's text keeps room to say how many other lines were left out. */
#define LINES_BYTES_MAX (MAP_CHANGE_TEXT_MAX - 32)

static void write_sentence(struct writer *out, struct bytes prefix, uint64_t from_ms, bool exact)
{
    char time[UTC_TEXT];
    writer_format(out, "%s%s" STORED_LOSS_TO, exact ? STORED_LOSS_EXACT : STORED_LOSS_INEXACT,
                  utc_text(from_ms, time));
    for (size_t i = 0; i < prefix.len; i++) {
        const uint8_t byte = prefix.data[i];
        if (byte < ' ' || byte > '~' || byte == '%' || byte == '\'')
            writer_format(out, "%%%02x", byte);
        else
            writer_u8(out, byte);
    }
    writer_format(out, "'\n");
}

/* The sentences are for people. Programs read the record. */
static void write_each(struct writer *out, const struct bytes *prefix, int n, uint64_t from_ms,
                       bool exact)
{
    struct writer record = {0};
    writer_u64(&record, from_ms);
    for (int i = 0; i < n; i++) {
        const size_t len = MIN(prefix[i].len, LOSS_PREFIX_BYTES_MAX);
        const bool is_exact = exact && len == prefix[i].len;
        write_sentence(out, bytes_of(prefix[i].data, len), from_ms, is_exact);
        writer_u8(&record, is_exact);
        writer_u8(&record, (uint8_t)len);
        writer_raw(&record, prefix[i].data, len);
    }
    if (n > 0)
        armor_write(MAP_LOSS_RECORD, writer_view(&record), out);
    writer_free(&record);
}

static void write_lines(struct writer *out, const struct bytes *prefix, int n, uint64_t from_ms,
                        bool exact)
{
    write_each(out, prefix, n, from_ms, exact);
    if (out->len <= LINES_BYTES_MAX)
        return;
    struct bytes common = prefix[0];
    for (int i = 1; i < n; i++)
        while (!bytes_has_prefix(prefix[i], common))
            common.len--;
    out->len = 0;
    write_each(out, &common, 1, from_ms, false);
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

static void add(struct losses_recorded *all, const struct loss *loss)
{
    all->loss = xrealloc(all->loss, (all->n + 1) * sizeof *loss);
    all->loss[all->n++] = *loss;
}

/* Adds a copy of `loss` for each prefix in the text's record, or none if that is damaged. */
static void read_record(struct bytes text, struct loss loss, struct losses_recorded *all)
{
    const size_t before = all->n;
    struct writer record = {0};
    while (text.len > 0 && !armor_read(MAP_LOSS_RECORD, bytes_take_line(&text), &record))
        ;
    struct reader r = reader_of(writer_view(&record));
    loss.from_ms = reader_u64(&r);
    while (r.rest.len > 0 && !r.bad) {
        loss.exact = reader_u8(&r) != 0;
        loss.prefix_len = reader_u8(&r);
        r.bad |= loss.prefix_len > sizeof loss.prefix;
        reader_raw(&r, loss.prefix, MIN(loss.prefix_len, sizeof loss.prefix));
        add(all, &loss);
    }
    if (r.bad)
        all->n = before;
    writer_free(&record);
}

static void read_sentences(struct bytes text, struct loss loss, struct losses_recorded *all)
{
    struct stored_loss said;
    while (text.len > 0) {
        if (!stored_loss(bytes_take_line(&text), &said))
            continue;
        loss.exact = said.exact;
        loss.from_ms = said.from_ms;
        loss.prefix_len = said.prefix_len;
        memcpy(loss.prefix, said.prefix, said.prefix_len);
        add(all, &loss);
    }
}

struct losses_recorded loss_read_all(struct bytes history)
{
    struct losses_recorded all = {0};
    struct map_change change;
    for (struct reader r = reader_of(history); map_history_next(&r, &change);) {
        if (!map_change_is_loss(&change))
            continue;
        const size_t before = all.n;
        const struct loss unbounded = {.to_ms = change.made_ms,
                                       .cause = change.cause == MAP_FAILOVER ? LOSS_FAILOVER
                                                : change.cause == MAP_AGAIN  ? LOSS_RESTORE
                                                                             : LOSS_RESCUE};
        read_record(change.text, unbounded, &all);
        if (all.n == before)
            read_sentences(change.text, unbounded, &all);
        if (all.n == before) /* It is a rescue, or a stored failover that names no prefix. */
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
