#include "lib/protocol/msg.h"

#include <stdlib.h>

#define PART(name, field)                                                                          \
    case MSG_##name:                                                                               \
        return offsetof(struct msg, field) + sizeof(((struct msg *)NULL)->field)
#define PARTS(name, other, field)                                                                  \
    case MSG_##other:                                                                              \
        PART(name, field)
#define EMPTY(name, other)                                                                         \
    case MSG_##name:                                                                               \
    case MSG_##other:                                                                              \
        return offsetof(struct msg, commit)

size_t msg_size(enum msg_type type)
{
    switch (type) {
        PART(COMMIT, commit);
        PART(PREPARE, prepare);
        PART(VOTE, vote);
        PART(ACCEPTED, accepted);
        PART(REJECTED, rejected);
        PART(DECIDE, decide);
        PART(DECIDED, decided);
        PART(INQUIRE, inquire);
        PART(PROMISE_ASK, promise_ask);
        PART(PROMISE, promise);
        PART(PROPOSE, propose);
        PART(OUTCOME, outcome);
        PART(RESULT, result);
        PART(FORGET, forget);
        PART(SETTLE_ASK, settle_ask);
        PART(SETTLED, settled);
        PART(EXPIRED, expired);
        PART(READ, read);
        PART(READ_RESULT, read_result);
        PART(STATUS, status);
        PART(STATUS_RESULT, status_result);
        PARTS(PING, PONG, ping);
        PART(WATCH, watch);
        PART(FEED, watch);
        PART(FEED_OLD, watch);
        PART(WATCH_RESULT, watch_result);
        PART(MAP_ASK, map);
        PART(MAP_PROMISE, map);
        PART(MAP_PROPOSE, map);
        PART(MAP_CHOSEN, map);
        PART(MAP_ACCEPTED, map_accepted);
        PART(MAP_GET, map_get);
        PART(LEASE_ASK, lease_ask);
        PART(LEASE, lease);
        PART(ROLL_CALL, roll);
        PART(ROLL_HERE, roll);
        PART(ROLL, roll);
        PART(ROLL_LEASES, roll);
        PART(MAP_DELTA, map);
        PART(FILL_ASK, fill_ask);
        PART(FOLLOW_ASK, fill_ask);
        PART(FILL, fill);
        PART(MERGE_ASK, merge_ask);
        PART(MERGED, merged);
        PART(BASE_ASK, base_ask);
        PART(BASE, base);
        PART(HEALTH, health);
        PART(DETOUR, detour);
        PART(RELAY, relay);
        EMPTY(VOTE_ASK, RECEIPT);
        PART(KEEP, keep);
        PART(STANDING, members);
        PARTS(COLLECT, COLLECTED, members);
        PARTS(SECURE, SECURED, members);
        PART(MARK, members);
        PARTS(ROLLED_BACK, READMIT, members);
        PARTS(CANDIDATE, APPLIED, members);
        PART(UNCONFIRMED, members);
        PART(NAME_BOUND, ping);
        PART(ACCEPT_LOSS, doubt_ask);
        PART(CONTEXT, members);
        PART(ACTIVITY, doubt_ask);
        PART(NAME_ASK, doubt_ask);
        PART(FOLLOWED, fill);
        PART(FAILOVER, failover);
        PART(DOUBT_ASK, doubt_ask);
        PART(FORCE, doubt_ask);
        PART(RESCUE, doubt_ask);
        PART(DOUBTS, doubts);
        PART(MAP_ORDER, map_order);
        PART(MAP_ORDERED, map_ordered);
    }
    return sizeof(struct msg);
}

struct msg *msg_new(enum msg_type type, const struct tx_head *head)
{
    struct msg *m = xcalloc(1, msg_size(type));
    m->refs = 1;
    m->type = type;
    if (head != NULL)
        m->head = *head;
    return m;
}

struct msg *msg_ref(struct msg *m)
{
    m->refs++;
    return m;
}

static void unref_all(struct blob **blob, size_t n)
{
    for (size_t i = 0; i < n; i++)
        blob_unref(blob[i]);
}

/* What participants tell each other, and the coordinators, of their replicas. */
static void replicas_free(struct msg *m)
{
    switch (m->type) {
    case MSG_HEALTH:
        blob_unref(m->health.unheard);
        blob_unref(m->health.slow);
        blob_unref(m->health.unbacked);
        break;
    case MSG_STATUS:
        blob_unref(m->status.outdated);
        break;
    case MSG_DETOUR:
        blob_unref(m->detour.participants);
        break;
    case MSG_RELAY:
        blob_unref(m->relay.body);
        break;
    case MSG_LEASE_ASK:
        blob_unref(m->lease_ask.copies);
        break;
    case MSG_MAP_DELTA:
        blob_unref(m->map.body);
        break;
    case MSG_FILL_ASK:
    case MSG_FOLLOW_ASK:
        blob_unref(m->fill_ask.key);
        break;
    case MSG_FILL:
    case MSG_FOLLOWED:
        blob_unref(m->fill.rows);
        break;
    case MSG_BASE_ASK:
        blob_unref(m->base_ask.key);
        break;
    case MSG_BASE:
        blob_unref(m->base.piece);
        break;
    case MSG_MERGED:
        blob_unref(m->merged.ops);
        break;
    case MSG_KEEP:
        blob_unref(m->keep.writes);
        break;
    case MSG_STANDING:
    case MSG_COLLECT:
    case MSG_COLLECTED:
    case MSG_SECURE:
    case MSG_SECURED:
    case MSG_MARK:
    case MSG_ROLLED_BACK:
    case MSG_READMIT:
    case MSG_CANDIDATE:
    case MSG_APPLIED:
    case MSG_UNCONFIRMED:
    case MSG_CONTEXT:
        blob_unref(m->members.body);
        break;
    default:
        break;
    }
}

/* Frees the parts of a message that an operator sends or receives. It passes on any other. */
static void operator_free(struct msg *m)
{
    switch (m->type) {
    case MSG_MAP_ORDER:
        blob_unref(m->map_order.text);
        break;
    case MSG_DOUBT_ASK:
    case MSG_FORCE:
    case MSG_RESCUE:
    case MSG_ACCEPT_LOSS:
    case MSG_ACTIVITY:
    case MSG_NAME_ASK:
        blob_unref(m->doubt_ask.body);
        break;
    case MSG_DOUBTS:
        blob_unref(m->doubts.detail);
        blob_unref(m->doubts.body);
        break;
    case MSG_FAILOVER:
        blob_unref(m->failover.to);
        blob_unref(m->failover.prefixes);
        break;
    case MSG_MAP_ORDERED:
        blob_unref(m->map_ordered.detail);
        blob_unref(m->map_ordered.history);
        break;
    case MSG_STATUS_RESULT:
        blob_unref(m->status_result.text);
        break;
    default:
        replicas_free(m);
        break;
    }
}

static void msg_free(struct msg *m)
{
    switch (m->type) {
    case MSG_COMMIT:
        unref_all(m->commit.ops, PARTICIPANTS_MAX);
        unref_all(m->commit.writes, m->commit.standbys.n);
        blob_unref(m->commit.needs);
        break;
    case MSG_PREPARE:
        blob_unref(m->prepare.ops);
        break;
    case MSG_VOTE:
        blob_unref(m->vote.detail);
        blob_unref(m->vote.results);
        blob_unref(m->vote.needs);
        break;
    case MSG_RESULT:
        blob_unref(m->result.detail);
        unref_all(m->result.results, PARTICIPANTS_MAX);
        break;
    case MSG_FORGET:
        free(m->forget.entry);
        break;
    case MSG_SETTLE_ASK:
        free(m->settle_ask.txid);
        break;
    case MSG_SETTLED:
        free(m->settled.txid);
        break;
    case MSG_READ:
        blob_unref(m->read.ops);
        break;
    case MSG_READ_RESULT:
        blob_unref(m->read_result.detail);
        blob_unref(m->read_result.results);
        break;
    case MSG_WATCH:
    case MSG_FEED:
    case MSG_FEED_OLD:
        blob_unref(m->watch.ops);
        break;
    case MSG_WATCH_RESULT:
        blob_unref(m->watch_result.detail);
        blob_unref(m->watch_result.results);
        break;
    case MSG_MAP_ASK:
    case MSG_MAP_PROMISE:
    case MSG_MAP_PROPOSE:
    case MSG_MAP_CHOSEN:
        blob_unref(m->map.body);
        break;
    default:
        operator_free(m);
        break;
    }
    blob_unref(m->manifest);
    free(m);
}

void msg_unref(struct msg *m)
{
    if (m != NULL && --m->refs == 0)
        msg_free(m);
}

const char *msg_name(enum msg_type type)
{
    switch (type) {
#define NAME_CASE(name, number, from, to)                                                          \
    case MSG_##name:                                                                               \
        return #name;
        MSG_MAP(NAME_CASE)
#undef NAME_CASE
    }
    return "?";
}

bool msg_type_known(uint64_t number)
{
    switch (number) {
#define KNOWN_CASE(name, number, from, to) case (number):
        MSG_MAP(KNOWN_CASE)
#undef KNOWN_CASE
        return true;
    default:
        return false;
    }
}

bool msg_allowed(enum msg_type type, enum role from, enum role to)
{
    switch (type) {
#define ALLOWED_CASE(name, number, from_roles, to_roles)                                           \
    case MSG_##name:                                                                               \
        return ((from) & (from_roles)) != 0 && ((to) & (to_roles)) != 0;
        MSG_MAP(ALLOWED_CASE)
#undef ALLOWED_CASE
    }
    return false;
}

uint16_t msg_protocol(const struct msg *m)
{
    return m->type == MSG_STATUS && m->status.outdated != NULL ? 7 : PROTOCOL_MIN;
}

bool msg_takes_manifest(enum msg_type type)
{
    return type == MSG_VOTE || type == MSG_PROMISE || type == MSG_PROPOSE ||
           type == MSG_MAP_PROMISE || type == MSG_MAP_PROPOSE;
}

bool msg_has_head(enum msg_type type)
{
    switch (type) {
    case MSG_FORGET:
    case MSG_SETTLE_ASK:
    case MSG_SETTLED:
    case MSG_READ:
    case MSG_READ_RESULT:
    case MSG_STATUS:
    case MSG_STATUS_RESULT:
    case MSG_PING:
    case MSG_PONG:
    case MSG_NAME_BOUND:
    case MSG_WATCH:
    case MSG_WATCH_RESULT:
    case MSG_MAP_ASK:
    case MSG_MAP_PROMISE:
    case MSG_MAP_PROPOSE:
    case MSG_MAP_ACCEPTED:
    case MSG_MAP_CHOSEN:
    case MSG_MAP_DELTA:
    case MSG_MAP_GET:
    case MSG_LEASE_ASK:
    case MSG_LEASE:
    case MSG_ROLL_CALL:
    case MSG_ROLL_HERE:
    case MSG_ROLL:
    case MSG_ROLL_LEASES:
    case MSG_HEALTH:
    case MSG_DETOUR:
    case MSG_RELAY:
    case MSG_FILL_ASK:
    case MSG_FOLLOW_ASK:
    case MSG_FILL:
    case MSG_MAP_ORDER:
    case MSG_MAP_ORDERED:
    case MSG_FEED:
    case MSG_MERGE_ASK:
    case MSG_MERGED:
    case MSG_BASE_ASK:
    case MSG_BASE:
    case MSG_FEED_OLD:
    case MSG_FOLLOWED:
    case MSG_DOUBT_ASK:
    case MSG_FORCE:
    case MSG_RESCUE:
    case MSG_ACCEPT_LOSS:
    case MSG_DOUBTS:
    case MSG_FAILOVER:
    case MSG_STANDING:
    case MSG_COLLECT:
    case MSG_COLLECTED:
    case MSG_SECURE:
    case MSG_SECURED:
    case MSG_MARK:
    case MSG_ROLLED_BACK:
    case MSG_CONTEXT:
    case MSG_ACTIVITY:
    case MSG_NAME_ASK:
    case MSG_READMIT:
    case MSG_CANDIDATE:
    case MSG_APPLIED:
    case MSG_UNCONFIRMED:
        return false;
    default:
        return true;
    }
}
