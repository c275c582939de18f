/* Notes the other party of each lock conflict, and decides which clients may learn of it. */
#include <sys/param.h>

#include "lib/base/text.h"
#include "lib/daemon/recorder/entries.h"
#include "lib/daemon/rights.h"

static uint64_t lock_wait_us(const struct recorder *r, const struct entry *x)
{
    return (uint64_t)entry_spent_us(r, x, STAGE_LOCK) + entry_spent_us(r, x, STAGE_ROW_LOCK);
}

struct blocker blocker_of(const struct recorder *r, const struct entry *x)
{
    if (x->activity.blocker.kind == BLOCKER_NONE)
        return (struct blocker){0};
    struct blocker b = x->activity.blocker;
    b.age_ms += (uint32_t)((lock_wait_us(r, x) - x->blocked_us) / 1000);
    return b;
}

void blocker_keep_longest(const struct recorder *r, struct entry *x)
{
    if (x->longest_us == 0 || x->longest_us <= lock_wait_us(r, x) - x->blocked_us)
        return;
    x->activity.blocker = x->longest;
    x->blocked_us = lock_wait_us(r, x);
}

static void set_blocker(struct recorder *r, struct entry *x, struct blocker *next)
{
    struct blocker *b = &x->activity.blocker;
    entry_enter(r, x, next->kind == BLOCKER_ROW ? STAGE_ROW_LOCK : STAGE_LOCK);
    if (b->kind == next->kind && txid_equal(&b->txid, &next->txid) &&
        strcmp(b->session, next->session) == 0)
        return;
    if (lock_wait_us(r, x) - x->blocked_us > x->longest_us) {
        x->longest_us = lock_wait_us(r, x) - x->blocked_us;
        x->longest = blocker_of(r, x);
    }
    x->blocked_us = lock_wait_us(r, x);
    const struct entry *holder = entry_find(r, &next->txid);
    if (holder != NULL) {
        next->client = holder->activity.client;
        memcpy(next->label, holder->activity.context.label, sizeof next->label);
    }
    if (txid_valid(&next->txid) && r->wall_ms > txid_ms(&next->txid))
        next->age_ms = (uint32_t)MIN(r->wall_ms - txid_ms(&next->txid), UINT32_MAX);
    *b = *next;
}

void recorder_blocked(struct recorder *r, const struct txid *txid, struct bytes key,
                      const struct txid *holder)
{
    struct entry *x = entry_find_open(r, txid);
    struct blocker b = {.kind = BLOCKER_ROW, .txid = *holder};
    if (x == NULL)
        return;
    if (key.len > 0) {
        b.kind = r->driver->role->database != NULL ? BLOCKER_GUARD : BLOCKER_KEY;
        b.cut = key.len > BLOCKER_KEY_BYTES;
        b.key_len = (uint8_t)MIN(key.len, BLOCKER_KEY_BYTES);
        memcpy(b.key, key.data, b.key_len);
    }
    set_blocker(r, x, &b);
}

void blocker_set_session(struct blocker *b, const char *session)
{
    const size_t size = strnlen(session, BLOCKER_SESSION_BYTES);
    memmove(b->session, session, size);
    for (size_t at = 0, len; at < size; at += MAX(len, 1))
        if ((len = text_shown(bytes_of(b->session + at, size - at))) == 0)
            b->session[at] = '?';
}

void recorder_sampled(struct recorder *r, const struct txid *txid, const char *session,
                      const struct txid *holder)
{
    struct entry *x = entry_find_open(r, txid);
    struct blocker b = {.kind = BLOCKER_ROW};
    if (x == NULL || (x->activity.stage != STAGE_WORK && x->activity.stage != STAGE_ROW_LOCK))
        return;
    x->activity.sampled = true;
    if (session == NULL) {
        entry_enter(r, x, STAGE_WORK);
        return;
    }
    blocker_set_session(&b, session);
    if (holder != NULL)
        b.txid = *holder;
    set_blocker(r, x, &b);
}

bool blocker_is_visible(const struct recorder *r, const struct blocker *b, const char *client)
{
    const struct requester by = {recorder_cluster(r), r->driver->self, client};
    struct op keys = {.kind = OP_READ_KEY, .key = bytes_of(b->key, b->key_len)};
    uint8_t end[BLOCKER_KEY_BYTES];
    if (b->kind != BLOCKER_KEY)
        return rights_disclose(&by, DISCLOSE_DATABASE_BLOCKER, NULL);
    if (b->cut) { /* The client needs the right for every possible rest of the key. */
        size_t len = b->key_len;
        memcpy(end, b->key, len);
        while (len > 0 && ++end[len - 1] == 0)
            len--;
        keys.kind = OP_READ_RANGE;
        keys.end = bytes_of(end, len);
    }
    return rights_disclose(&by, DISCLOSE_KEY_BLOCKER, &keys);
}

void blocker_amend_vote(const struct recorder *r, const struct entry *x, struct msg_vote *vote)
{
    const struct blocker aged = blocker_of(r, x), *b = &aged;
    struct writer text = {0};
    if (vote->detail == NULL || !blocker_is_visible(r, b, x->activity.client.text))
        return;
    writer_raw(&text, vote->detail->data, vote->detail->len);
    writer_format(&text, "; blocked by ");
    blocker_write_holder(&text, b);
    if (b->kind != BLOCKER_ROW &&
        lock_wait_us(r, x) > 0) { /* An immediate refusal names the key. */
        writer_format(&text, " on ");
        blocker_write_subject(&text, b);
    }
    blob_unref(vote->detail);
    vote->detail = writer_blob(&text);
}
