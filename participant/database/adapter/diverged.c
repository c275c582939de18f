/* A database has not what was decided: somebody has finished its part by hand, or the server has
 * lost it. Nothing here can mend that. It is told, after restarts too, until somebody has. */
#include "participant/database/adapter/part.h"

#include <stdio.h>

#define PARTIAL_BIT 0x80u /* It is stored with the outcome. */

struct sentence {
    char text[2 * DETAIL_BYTES_MAX];
};

static struct sentence sentence_of(const struct adapter *l, const struct diverged *d)
{
    static const char *const fates[] = {
        [FATE_UNKNOWN] = "no longer has its part, and cannot tell how it ended",
        [FATE_COMMITTED] = "has committed its part: that was done by hand",
        [FATE_ROLLED_BACK] = "has rolled back its part: by hand, or its server has lost it"};
    struct sentence s;
    struct writer others = {0};
    char txid[TXID_TEXT_BYTES];
    const char *self = l->host.node_name(l->host.arg, l->config.self);
    for (int i = 0; i < d->participants.n; i++) {
        const char *name = l->host.node_name(l->host.arg, d->participants.id[i]);
        const char *joint = others.len == 0 ? " for " : ", ";
        if (name == NULL || map_owner(adapter_map(l), d->participants.id[i]) ==
                                map_owner(adapter_map(l), l->config.self))
            continue;
        writer_raw(&others, joint, strlen(joint));
        writer_raw(&others, name, strlen(name));
    }
    writer_u8(&others, 0);
    txid_text(&d->txid, txid);
    snprintf(
        s.text, sizeof s.text,
        "transaction %s is %s%.400s, but %s%s%s. Correct its %s, then run: assent mended %s %s",
        txid, d->outcome == OUTCOME_COMMITTED ? "committed" : "aborted", (const char *)others.data,
        l->kind->has_journal ? "this database " : "",
        l->kind->has_journal ? fates[d->fate] : "its call to this service was abandoned",
        d->partial ? ". It is a group, and the log names the affected branches" : "", l->kind->data,
        self == NULL ? "DATABASE" : self, txid);
    writer_free(&others);
    return s;
}

void diverged_write(const struct adapter *l, struct writer *w)
{
    writer_u32(w, l->divergences);
    for (uint32_t i = 0; i < l->divergences; i++) {
        const struct diverged *d = &l->diverged[i];
        writer_raw(w, d->txid.b, TXID_BYTES);
        writer_u8(w, (uint8_t)(d->outcome | (d->partial ? PARTIAL_BIT : 0)));
        writer_u8(w, (uint8_t)d->fate);
        participants_write(w, &d->participants);
    }
}

static bool read_one(struct reader *r, struct diverged *d)
{
    reader_raw(r, d->txid.b, TXID_BYTES);
    const uint8_t outcome = reader_u8(r);
    d->outcome = outcome & ~PARTIAL_BIT;
    d->partial = (outcome & PARTIAL_BIT) != 0;
    d->fate = reader_u8(r);
    participants_read(r, &d->participants);
    r->bad |= d->fate > FATE_ROLLED_BACK;
    return !r->bad;
}

static struct effect *note(struct adapter *l)
{
    const struct txid id = record_id(NOTE_DIVERGED);
    struct writer w = {0};
    diverged_write(l, &w);
    return effect_persist(l->effects, RECORD_DATABASE, &id, 0, writer_blob(&w));
}

static void drop(struct adapter *l, struct diverged *d)
{
    l->divergences--;
    memmove(d, d + 1, (l->divergences - (size_t)(d - l->diverged)) * sizeof *d);
}

static void keep(struct adapter *l, const struct diverged *d)
{
    if (l->divergences == SQL_DIVERGED_MAX)
        drop(l, l->diverged);
    l->diverged = xrealloc(l->diverged, (l->divergences + 1) * sizeof *d);
    l->diverged[l->divergences++] = *d;
}

bool diverged_restore(struct adapter *l, struct bytes body)
{
    struct reader r = reader_of(body);
    struct diverged d;
    for (uint32_t n = reader_u32(&r); n > 0 && read_one(&r, &d); n--)
        keep(l, &d);
    return reader_done(&r);
}

/* Only the log of its first finder shows which members of a group are unharmed. */
void diverged_merge(struct adapter *l, struct reader *r)
{
    struct diverged d;
    bool changed = false;
    for (uint32_t n = reader_u32(r); n > 0 && read_one(r, &d); n--) {
        struct diverged *own = diverged_find(l, &d.txid);
        changed |= is_owner(l) == (own == NULL);
        d.fate = d.partial ? FATE_UNKNOWN : d.fate;
        d.partial = false;
        if (is_owner(l) && own == NULL)
            keep(l, &d);
        else if (!is_owner(l) && own != NULL)
            drop(l, own);
    }
    if (changed)
        note(l);
}

struct diverged *diverged_find(struct adapter *l, const struct txid *txid)
{
    for (uint32_t i = 0; i < l->divergences; i++)
        if (txid_equal(&l->diverged[i].txid, txid))
            return &l->diverged[i];
    return NULL;
}

void diverged_add(struct adapter *l, const struct piece *piece, enum fate fate)
{
    const struct part *p = piece->part;
    const struct diverged d = {p->head.txid, p->outcome.kind, fate, part_releases(p),
                               p->participants};
    char sentence[DETAIL_BYTES_MAX], txid[TXID_TEXT_BYTES];
    snprintf(sentence, sizeof sentence, "'%s' has not ended as its group %s was decided",
             piece->name.text, txid_text(&d.txid, txid));
    if (d.partial)
        l->host.warn(l->host.arg, "database.branch_diverged", sentence);
    if (diverged_find(l, &d.txid) != NULL)
        return;
    keep(l, &d);
    note(l);
    l->host.warn(l->host.arg, l->kind->diverged_event, sentence_of(l, &d).text);
}

assent_status diverged_answer(const struct adapter *l, const struct diverged *d,
                              const struct asker *asker)
{
    return d->fate == FATE_UNKNOWN && *asker->id.hash != '\0' && l->kind->has_journal
               ? ASSENT_UNKNOWN
               : ASSENT_SQL_FAILED;
}

void diverged_forget(struct adapter *l)
{
    l->divergences = 0;
    note(l);
}

void diverged_confirm(struct adapter *l, struct asker asker)
{
    struct msg *m = msg_new(MSG_READ_RESULT, NULL);
    m->read_result.request = asker.request;
    finish_release(l);
    effect_then_send(note(l), asker.from, m);
}

void diverged_mended(struct adapter *l, const struct txid *txid, struct asker asker)
{
    struct diverged *d = diverged_find(l, txid);
    if (fence_mended(l, txid, asker))
        return;
    if (l->witnesses.storing && txid_equal(txid, &l->witnesses.lost)) { /* The client retries. */
        adapter_answer(l, asker, ASSENT_OVERLOADED, "the warning is still being saved");
        return;
    }
    if (!witnesses_mended(l, txid) && d == NULL) {
        adapter_answer(l, asker, ASSENT_NOT_FOUND, "there is no warning about this transaction");
        return;
    }
    if (d != NULL)
        drop(l, d);
    diverged_confirm(l, asker);
}

void diverged_status(const struct adapter *l, struct writer *text, int *warnings)
{
    for (uint32_t i = 0; i < l->divergences; i++)
        adapter_warning(text, warnings, "%s", sentence_of(l, &l->diverged[i]).text);
}
