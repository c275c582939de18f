#include "lib/protocol/rollback.h"

#include "lib/base/mutant.h"

struct blob *rollback_encode(const struct rollback *r)
{
    struct writer w = {0};
    writer_u8(&w, (uint8_t)r->stage);
    writer_u8(&w, r->accepted);
    writer_u16(&w, r->peer);
    writer_u32(&w, r->incarnation);
    writer_u32(&w, r->map);
    writer_u32(&w, r->reset_map);
    writer_u64(&w, r->from_ms);
    writer_u64(&w, r->to_ms);
    return writer_blob(&w);
}

bool rollback_decode(struct bytes body, struct rollback *out)
{
    struct reader in = reader_of(body);
    const uint8_t stage = reader_u8(&in);
    struct rollback r = {.accepted = flag_read(&in)};
    r.peer = reader_u16(&in);
    r.incarnation = reader_u32(&in);
    r.map = reader_u32(&in);
    r.reset_map = reader_u32(&in);
    r.from_ms = reader_u64(&in);
    r.to_ms = reader_u64(&in);
    if (!reader_done(&in) || stage > ROLLBACK_REPAIRING || r.peer > NODES_MAX)
        return false;
    r.stage = (enum rollback_stage)stage;
    *out = r;
    return true;
}

struct msg *rollback_msg(enum msg_type type, const struct rollback *r)
{
    struct msg *m = msg_new(type, NULL);
    m->members.body = rollback_encode(r);
    return m;
}

bool rollback_spoils(const struct rollback *r, const struct map_replica *own)
{
    const bool promoted = own->state == REPLICA_JOINING && own->apart != 0;
    if (r->stage == ROLLBACK_REPAIRING && own->member) /* It has copied all keys since. */
        return false;
    return r->stage != ROLLBACK_OVER && (own->state == REPLICA_FULL || promoted) &&
           (r->map == 0 || own->since <= r->map);
}

uint64_t rollback_complete_ms(const struct rollback *r, const struct map_placement *p,
                              const struct map_replica *own)
{
    const hlc_ts from = hlc_from_ms(r->from_ms);
    return own->state == REPLICA_FULL && own->ts < from && p->majority.begins < from ? r->from_ms
                                                                                     : 0;
}

bool rollback_has_reset(const struct rollback *r, const struct map_replica *own)
{
    return own->state == REPLICA_OUT && own->since > r->map && (own->ts == 0 || own->apart != 0);
}

bool rollback_has_intact_copy(const struct map_placement *p, uint32_t incomplete,
                              bool (*is_intact)(const void *arg, const struct map_replica *r),
                              const void *arg)
{
    int members = 0;
    bool has_successor = false;
    for (int i = 0; i < p->replicas; i++) {
        const struct map_replica *r = &p->replica[i];
        if (!is_intact(arg, r))
            continue;
        if (r->state == REPLICA_FULL)
            return true;
        members += r->member;
        has_successor |= r->member && r->state == REPLICA_FOLLOWING && (incomplete >> i & 1) == 0;
    }
    if (MUTANT(INCOMPLETE_STANDBY_IS_COPY))
        has_successor = true;
    return has_successor && members > map_members(p) / 2;
}
