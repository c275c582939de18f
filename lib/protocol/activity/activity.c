#include "lib/protocol/activity/activity.h"

#include "lib/base/text.h"
#include "lib/protocol/sql/waits.h"

const char *stage_name(enum stage stage, bool service)
{
    static const char *const names[STAGES + 1] = {
        "queue",    "takeover", "lock",      "connection", "statement", "row_lock", "votes",
        "standbys", "disk",     "acceptors", "recovery",   "decision",  "commit",   "over"};
    return stage == STAGE_WORK && service ? "service" : names[stage];
}

uint64_t activity_before_us(const struct activity *a, enum stage end)
{
    uint64_t us = 0;
    for (enum stage stage = 0; stage < end; stage++)
        us += a->spent_us[stage];
    return us;
}

const struct vote_times *activity_last_vote(const struct activity *a)
{
    const struct vote_times *last = NULL;
    for (const struct vote_times *v = a->vote; v < a->vote + a->votes; v++) {
        if (v->asked && v->node == a->culprit)
            return v;
        if (v->asked &&
            (last == NULL || (last->voted && (!v->voted || v->voted_us > last->voted_us))))
            last = v;
    }
    return last;
}

/* Escapes everything that could end the quotation or control a terminal. */
static void write_quoted(struct writer *text, struct bytes b)
{
    writer_u8(text, '\'');
    for (size_t at = 0; at < b.len;) {
        const size_t len = text_shown(bytes_of(b.data + at, b.len - at));
        if (len == 0 || b.data[at] == '\'' || b.data[at] == '\\') {
            writer_format(text, "\\x%02x", b.data[at++]);
        } else {
            writer_raw(text, b.data + at, len);
            at += len;
        }
    }
    writer_u8(text, '\'');
}

void blocker_write_subject(struct writer *text, const struct blocker *b)
{
    if (b->kind != BLOCKER_KEY && b->kind != BLOCKER_GUARD) {
        writer_format(text, "%s", b->kind == BLOCKER_ROW ? "a database lock" : "a lock");
        return;
    }
    writer_format(text, "%s ", b->kind == BLOCKER_KEY ? "key" : "guard");
    write_quoted(text, bytes_of(b->key, b->key_len));
    if (b->cut)
        writer_format(text, "...");
}

void blocker_write_holder(struct writer *text, const struct blocker *b)
{
    char txid[TXID_TEXT_BYTES];
    if (!txid_valid(&b->txid)) {
        writer_format(text, "%s",
                      *b->session != '\0'         ? b->session
                      : b->kind == BLOCKER_KEY    ? "a strong read"
                      : b->kind == BLOCKER_HIDDEN ? "a holder that this client may not see"
                                                  : "an unknown holder");
        return;
    }
    const bool is_block = waits_is_block(&b->txid);
    writer_format(text, "%s %s (", is_block ? "block" : "transaction", txid_text(&b->txid, txid));
    if (*b->client.text != '\0')
        writer_format(text, "client %s, ", b->client.text);
    writer_format(text, "%u %s old%s", is_block ? b->age_ms / 1000 : b->age_ms,
                  is_block ? "s" : "ms", *b->label != '\0' ? ", label " : "");
    if (*b->label != '\0')
        write_quoted(text, bytes_of_text(b->label));
    writer_format(text, "%s%s)", is_block ? "; " : "", is_block ? b->session : "");
}
