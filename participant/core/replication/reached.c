/* How far followers are, for a restart. A round without changes has no record of its own; so once a
 * second one record has all of them, and another one is written when a donor is lost: whoever takes
 * over later must not go back by more than what nobody has. The record also tells a restart which
 * joining replicas are promoted followers (J6 in fill.c). */
#include "participant/core/replication/reached.h"

#include "participant/core/participant.h"

#define NOTE_US 1000000u

void reached_note(struct participant *p, bool at_once)
{
    struct writer w = {0};
    uint64_t sum = 0;
    if (!at_once && p->now_us < p->reached.noted_us + NOTE_US)
        return;
    writer_u32(&w, p->map->described);
    for (int i = 0; i < p->map->placements; i++) {
        if (!fill_has_versions(&p->fills.prefix[i]))
            continue;
        writer_u16(&w, (uint16_t)i);
        writer_u64(&w, p->fills.prefix[i].reached);
        sum += p->fills.prefix[i].reached;
    }
    if (sum != p->reached.sum) /* some have advanced, or are no longer listed */
        effect_persist(p->effects, RECORD_REACHED, NULL, 0, blob_new(writer_view(&w)));
    p->reached.noted_us = p->now_us;
    p->reached.sum = sum;
    writer_free(&w);
}

void reached_forget(struct participant *p)
{
    p->reached.sum = UINT64_MAX;
    reached_note(p, true);
}

bool reached_restore(struct participant *p, const struct record *record)
{
    struct reader r = reader_of(blob_bytes(record->body));
    bool same = reader_u32(&r) == p->map->described && !quarantine_holds(p);
    while (r.rest.len > 0 && !r.bad) {
        uint16_t i = reader_u16(&r);
        hlc_ts reached = reader_u64(&r);
        if (r.bad || !same || i >= p->map->placements)
            continue;
        p->fills.prefix[i].reached = reached;
        p->fills.prefix[i].promoted = true; /* fill_map_came() keeps this only if it joins */
        if (MUTANT(PROMOTION_VOLATILE))
            p->fills.prefix[i].promoted = false;
        p->reached.sum += reached;
    }
    return !r.bad;
}
