/* Messages of the commit protocol, including recovery and the forgetting of outcomes. */
#include "lib/wire/messages/bodies.h"

#include "lib/protocol/majority.h"

/* One phase is for a transaction of one participant: several could each decide for themselves. */
static bool one_phase_unpack(struct unpack *u, const struct participants *participants)
{
    bool one_phase = unpack_bool(u, "one_phase");
    if (one_phase && participants->n != 1)
        unpack_fail(u, ASSENT_MALFORMED, "one_phase", "with several participants");
    return one_phase;
}

/* The place of a client's signature (docs/internals/wire-format.md, "Messages"): only nil is
 * accepted. */
static void reserved_unpack(struct unpack *u)
{
    if (!unpack_nil(u))
        unpack_fail(u, ASSENT_MALFORMED, "reserved", "missing or not nil");
}

/* Returns the number of bytes in the writes. */
static size_t standbys_pack(struct pack *p, const struct msg_commit *c)
{
    size_t total = 0;
    participants_pack(p, &c->standbys);
    pack_array(p, c->standbys.n);
    for (uint32_t i = 0; i < c->standbys.n; i++) {
        total += blob_bytes(c->writes[i]).len;
        pack_blob(p, c->writes[i], OPS_BYTES_MAX);
    }
    pack_blob(p, c->needs, NEEDS_BYTES_MAX);
    return total;
}

static struct blob *needs_unpack(struct unpack *u)
{
    struct blob *needs = unpack_blob(u, 1, NEEDS_BYTES_MAX, "needs");
    if (unpack_good(u) && !needs_valid(blob_bytes(needs)))
        unpack_fail(u, ASSENT_MALFORMED, "needs", "not a list of standbys");
    return needs;
}

/* `total` is the number of bytes in the participants' operations. */
static void standbys_unpack(struct unpack *u, struct msg_commit *c, size_t total)
{
    c->standbys = participants_unpack(u, 1);
    struct unpack writes = unpack_array(u, c->standbys.n, c->standbys.n, "writes");
    for (uint32_t i = 0; writes.left > 0 && unpack_good(u); i++) {
        c->writes[i] = unpack_blob(&writes, 1, OPS_BYTES_MAX, "writes");
        total += blob_bytes(c->writes[i]).len;
        if (total > TXN_BYTES_MAX)
            unpack_fail(u, ASSENT_TOO_LARGE, "writes", "too long together");
    }
    c->needs = needs_unpack(u);
}

void commit_pack(struct pack *p, const struct msg *m)
{
    const struct msg_commit *c = &m->commit;
    size_t total = 0;
    message_pack(p, m, c->standbys.n > 0 ? 10 : 7);
    pack_uint(p, c->priority_ms);
    pack_uint(p, c->timeout_ms);
    pack_uint(p, c->ts);
    pack_uint(p, c->placement_hash);
    participants_pack(p, &c->participants);
    pack_array(p, c->participants.n);
    for (uint32_t i = 0; i < c->participants.n; i++) {
        total += blob_bytes(c->ops[i]).len;
        pack_blob(p, c->ops[i], OPS_BYTES_MAX);
    }
    pack_nil(p);
    if (c->standbys.n > 0)
        total += standbys_pack(p, c);
    p->refused |= total > TXN_BYTES_MAX;
}

void commit_unpack(struct unpack *u, struct msg *m)
{
    struct msg_commit *c = &m->commit;
    size_t total = 0;
    c->priority_ms = u64_unpack(u, "priority_ms");
    c->timeout_ms = u32_unpack(u, "timeout_ms");
    c->ts = u64_unpack(u, "ts");
    c->placement_hash = u64_unpack(u, "placement_hash");
    c->participants = participants_unpack(u, 1);
    struct unpack ops = unpack_array(u, c->participants.n, c->participants.n, "ops");
    for (uint32_t i = 0; ops.left > 0 && unpack_good(u); i++) {
        c->ops[i] = unpack_blob(&ops, 1, OPS_BYTES_MAX, "ops");
        total += blob_bytes(c->ops[i]).len;
        if (total > TXN_BYTES_MAX)
            unpack_fail(u, ASSENT_TOO_LARGE, "ops", "too long together");
    }
    reserved_unpack(u);
    if (u->left > 0)
        standbys_unpack(u, c, total);
}

/* A PREPARE with `refuse` needs no pin, and has this reserved value in its place. */
static constexpr uint32_t PIN_REFUSE = UINT32_MAX;

void prepare_pack(struct pack *p, const struct msg *m)
{
    const struct msg_prepare *c = &m->prepare;
    message_pack(p, m, c->has_standbys ? 11 : 10);
    participants_pack(p, &c->participants);
    pack_uint(p, c->priority_ms);
    client_pack(p, &c->client);
    pack_uint(p, c->ts);
    pack_uint(p, c->time_left_ms);
    pack_uint(p, c->placement_hash);
    pack_uint(p, c->refuse ? PIN_REFUSE : c->pin);
    pack_bool(p, c->one_phase);
    pack_blob(p, c->ops, OPS_BYTES_MAX);
    pack_nil(p);
    if (c->has_standbys)
        pack_bool(p, true);
}

void prepare_unpack(struct unpack *u, struct msg *m)
{
    struct msg_prepare *c = &m->prepare;
    c->participants = participants_unpack(u, 1);
    c->priority_ms = u64_unpack(u, "priority_ms");
    client_unpack(u, &c->client);
    c->ts = u64_unpack(u, "ts");
    c->time_left_ms = u32_unpack(u, "time_left_ms");
    c->placement_hash = u64_unpack(u, "placement_hash");
    const uint32_t pin = u32_unpack(u, "pin");
    c->refuse = pin == PIN_REFUSE;
    c->pin = c->refuse ? 0 : pin;
    c->one_phase = one_phase_unpack(u, &c->participants);
    c->ops = unpack_blob(u, 1, OPS_BYTES_MAX, "ops");
    reserved_unpack(u);
    c->has_standbys = u->left > 0;
    if (c->has_standbys && (!unpack_bool(u, "has_standbys") || c->one_phase))
        unpack_fail(u, ASSENT_MALFORMED, "has_standbys", "false, or with one phase");
}

/* A cause ends its message, and is left out if it is empty. So is an overload within it. */
#define CAUSE_FIELDS    3u
#define OVERLOAD_FIELDS 4u

static bool cause_follows(const struct unpack *u)
{
    return u->left == CAUSE_FIELDS || u->left == CAUSE_FIELDS + OVERLOAD_FIELDS;
}

static uint32_t cause_fields(const struct abort_cause *cause)
{
    if (cause->overload.at != BOTTLENECK_NONE)
        return CAUSE_FIELDS + OVERLOAD_FIELDS;
    return abort_cause_is_known(cause) ? CAUSE_FIELDS : 0;
}

static void cause_pack(struct pack *p, const struct abort_cause *cause)
{
    if (!abort_cause_is_known(cause))
        return;
    pack_uint(p, cause->kind);
    pack_uint(p, cause->op);
    pack_text(p, bytes_of_text(cause->sqlstate), SQLSTATE_BYTES, false);
    if (cause->overload.at == BOTTLENECK_NONE)
        return;
    pack_uint(p, cause->overload.at);
    pack_uint(p, cause->overload.wait_ms);
    pack_uint(p, cause->overload.pace_us);
    pack_bool(p, cause->overload.sustained);
}

static struct abort_cause cause_unpack(struct unpack *u)
{
    struct abort_cause cause = {0};
    if (!cause_follows(u))
        return cause;
    const uint32_t kind = u32_unpack(u, "cause");
    cause.kind = kind < ABORT_KINDS ? (enum abort_kind)kind : ABORT_OTHER;
    cause.op = u32_unpack(u, "op");
    const struct bytes sqlstate = unpack_text(u, SQLSTATE_BYTES, false, "sqlstate");
    if (sqlstate.len > 0)
        memcpy(cause.sqlstate, sqlstate.data, sqlstate.len);
    if (u->left != OVERLOAD_FIELDS)
        return cause;
    const uint32_t at = u32_unpack(u, "bottleneck");
    cause.overload.at =
        at > 0 && at < BOTTLENECK_KINDS ? (enum bottleneck_kind)at : BOTTLENECK_NODE;
    cause.overload.wait_ms = u32_unpack(u, "wait_ms");
    cause.overload.pace_us = u32_unpack(u, "pace_us");
    cause.overload.sustained = unpack_bool(u, "sustained");
    return cause;
}

void vote_message_pack(struct pack *p, const struct msg *m)
{
    const struct msg_vote *c = &m->vote;
    message_pack(p, m, (c->needs != NULL ? 8 : 7) + cause_fields(&c->cause));
    participants_pack(p, &c->participants);
    vote_pack(p, &c->vote);
    pack_bool(p, c->one_phase);
    text_pack(p, c->detail, DETAIL_BYTES_MAX, false);
    pack_blob(p, c->results, RESULTS_BYTES_MAX);
    pack_uint(p, c->lock_wait_us);
    pack_uint(p, c->sync_us);
    if (c->needs != NULL)
        pack_blob(p, c->needs, NEEDS_BYTES_MAX);
    cause_pack(p, &c->cause);
}

void vote_message_unpack(struct unpack *u, struct msg *m)
{
    struct msg_vote *c = &m->vote;
    c->participants = participants_unpack(u, 1);
    c->vote = vote_unpack(u, false);
    c->one_phase = one_phase_unpack(u, &c->participants);
    c->detail = text_unpack(u, DETAIL_BYTES_MAX, false, "detail");
    c->results = unpack_blob_or_nil(u, RESULTS_BYTES_MAX, "results");
    c->lock_wait_us = u32_unpack(u, "lock_wait_us");
    c->sync_us = u32_unpack(u, "sync_us");
    if (u->left > 0 && !cause_follows(u))
        c->needs = needs_unpack(u);
    c->cause = cause_unpack(u);
}

void accepted_pack(struct pack *p, const struct msg *m)
{
    const struct msg_accepted *c = &m->accepted;
    message_pack(p, m, BALLOT_FIELDS + 3);
    ballot_pack(p, c->ballot);
    pack_bool(p, c->whole_abort);
    participants_pack(p, &c->participants);
    votes_pack(p, c->participants.n, c->votes);
}

/* Without participants every vote of none would be prepared: only a whole abort may have none. */
void accepted_unpack(struct unpack *u, struct msg *m)
{
    struct msg_accepted *c = &m->accepted;
    c->ballot = ballot_unpack(u);
    c->whole_abort = unpack_bool(u, "whole_abort");
    c->participants = participants_unpack(u, c->whole_abort ? 0 : 1);
    votes_unpack(u, c->participants.n, true, c->votes);
}

void rejected_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 2 * BALLOT_FIELDS);
    ballot_pack(p, m->rejected.ballot);
    ballot_pack(p, m->rejected.promised);
}

void rejected_unpack(struct unpack *u, struct msg *m)
{
    m->rejected.ballot = ballot_unpack(u);
    m->rejected.promised = ballot_unpack(u);
}

void decide_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, OUTCOME_FIELDS + 1);
    outcome_pack(p, &m->decide.outcome);
    participants_pack(p, &m->decide.participants);
}

/* A coordinator may know an outcome without its participants: from FORGET, or a whole abort. */
void decide_unpack(struct unpack *u, struct msg *m)
{
    m->decide.outcome = decision_unpack(u);
    m->decide.participants = participants_unpack(u, 0);
}

void decided_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 1);
    pack_uint(p, m->decided.outcome);
}

void decided_unpack(struct unpack *u, struct msg *m)
{
    m->decided.outcome = outcome_kind_unpack(u, false);
}

void inquire_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 1);
    participants_pack(p, &m->inquire.participants);
}

void inquire_unpack(struct unpack *u, struct msg *m)
{
    m->inquire.participants = participants_unpack(u, 1);
}

void promise_ask_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, BALLOT_FIELDS);
    ballot_pack(p, m->promise_ask.ballot);
}

void promise_ask_unpack(struct unpack *u, struct msg *m)
{
    m->promise_ask.ballot = ballot_unpack(u);
}

void promise_pack(struct pack *p, const struct msg *m)
{
    const struct msg_promise *c = &m->promise;
    message_pack(p, m, 2 * BALLOT_FIELDS + OUTCOME_FIELDS + 4);
    ballot_pack(p, c->ballot);
    outcome_pack(p, &c->outcome);
    pack_bool(p, c->forgotten);
    pack_bool(p, c->whole_abort);
    ballot_pack(p, c->whole_ballot);
    participants_pack(p, &c->participants);
    pack_array(p, c->participants.n);
    for (uint32_t i = 0; i < c->participants.n; i++) {
        pack_array(p, BALLOT_FIELDS + 1);
        ballot_pack(p, c->accepted[i].ballot);
        vote_pack(p, &c->accepted[i].vote);
    }
}

void promise_unpack(struct unpack *u, struct msg *m)
{
    struct msg_promise *c = &m->promise;
    c->ballot = ballot_unpack(u);
    c->outcome = outcome_unpack(u, true);
    c->forgotten = unpack_bool(u, "forgotten");
    c->whole_abort = unpack_bool(u, "whole_abort");
    c->whole_ballot = ballot_unpack(u);
    c->participants = participants_unpack(u, 0);
    struct unpack list = unpack_array(u, c->participants.n, c->participants.n, "accepted");
    for (uint32_t i = 0; list.left > 0 && unpack_good(u); i++) {
        struct unpack one = unpack_array(&list, BALLOT_FIELDS + 1, BALLOT_FIELDS + 1, "accepted");
        c->accepted[i].ballot = ballot_unpack(&one);
        c->accepted[i].vote = vote_unpack(&one, true);
    }
    if (c->forgotten &&
        (c->outcome.kind != OUTCOME_NONE || c->whole_abort || c->participants.n > 0))
        unpack_fail(u, ASSENT_MALFORMED, "forgotten", "with something that is known");
}

void propose_pack(struct pack *p, const struct msg *m)
{
    const struct msg_propose *c = &m->propose;
    message_pack(p, m, BALLOT_FIELDS + 3);
    ballot_pack(p, c->ballot);
    pack_bool(p, c->whole_abort);
    participants_pack(p, &c->participants);
    votes_pack(p, c->participants.n, c->votes);
}

void propose_unpack(struct unpack *u, struct msg *m)
{
    struct msg_propose *c = &m->propose;
    c->ballot = ballot_unpack(u);
    c->whole_abort = unpack_bool(u, "whole_abort");
    c->participants = participants_unpack(u, c->whole_abort ? 0 : 1);
    votes_unpack(u, c->participants.n, c->whole_abort, c->votes);
}

void outcome_message_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 1);
    pack_uint(p, m->outcome.wait_ms);
}

void outcome_message_unpack(struct unpack *u, struct msg *m)
{
    m->outcome.wait_ms = u32_unpack(u, "wait_ms");
}

void result_pack(struct pack *p, const struct msg *m)
{
    const struct msg_result *c = &m->result;
    message_pack(p, m, 9 + cause_fields(&c->cause));
    pack_uint(p, c->status);
    pack_uint(p, c->commit_ts);
    pack_uint(p, c->culprit);
    text_pack(p, c->detail, DETAIL_BYTES_MAX, false);
    pack_uint(p, c->total_us);
    pack_uint(p, c->quorum_us);
    participants_pack(p, &c->participants);
    pack_array(p, c->participants.n);
    for (uint32_t i = 0; i < c->participants.n; i++) {
        pack_array(p, 3);
        pack_uint(p, c->breakdown[i].network_us);
        pack_uint(p, c->breakdown[i].lock_wait_us);
        pack_uint(p, c->breakdown[i].sync_us);
    }
    pack_array(p, c->participants.n);
    for (uint32_t i = 0; i < c->participants.n; i++)
        pack_blob(p, c->results[i], RESULTS_BYTES_MAX);
    cause_pack(p, &c->cause);
}

void result_unpack(struct unpack *u, struct msg *m)
{
    struct msg_result *c = &m->result;
    c->status = status_unpack(u, "status");
    c->commit_ts = u64_unpack(u, "commit_ts");
    c->culprit = node_unpack(u, "culprit");
    c->detail = text_unpack(u, DETAIL_BYTES_MAX, false, "detail");
    c->total_us = u32_unpack(u, "total_us");
    c->quorum_us = u32_unpack(u, "quorum_us");
    c->participants = participants_unpack(u, 0);
    uint32_t n = c->participants.n;
    struct unpack times = unpack_array(u, n, n, "breakdown");
    for (uint32_t i = 0; times.left > 0 && unpack_good(u); i++) {
        struct unpack one = unpack_array(&times, 3, 3, "breakdown");
        c->breakdown[i].network_us = u32_unpack(&one, "network_us");
        c->breakdown[i].lock_wait_us = u32_unpack(&one, "lock_wait_us");
        c->breakdown[i].sync_us = u32_unpack(&one, "sync_us");
    }
    struct unpack results = unpack_array(u, n, n, "results");
    for (uint32_t i = 0; results.left > 0 && unpack_good(u); i++)
        c->results[i] = unpack_blob_or_nil(&results, RESULTS_BYTES_MAX, "results");
    c->cause = cause_unpack(u);
}

void forget_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 1);
    p->refused |= m->forget.n > FORGET_MAX;
    pack_array(p, m->forget.n);
    for (uint32_t i = 0; i < m->forget.n; i++) {
        pack_array(p, 1 + OUTCOME_FIELDS);
        txid_pack(p, &m->forget.entry[i].txid);
        outcome_pack(p, &m->forget.entry[i].outcome);
    }
}

void forget_unpack(struct unpack *u, struct msg *m)
{
    struct unpack list = unpack_array(u, 0, FORGET_MAX, "entries");
    m->forget.entry = xcalloc(list.left, sizeof *m->forget.entry);
    while (list.left > 0 && unpack_good(u)) {
        struct unpack one = unpack_array(&list, 1 + OUTCOME_FIELDS, 1 + OUTCOME_FIELDS, "entry");
        struct forget_entry *entry = &m->forget.entry[m->forget.n++];
        entry->txid = txid_unpack(&one);
        entry->outcome = outcome_unpack(&one, false);
    }
}

void settle_ask_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 1);
    txids_pack(p, m->settle_ask.n, m->settle_ask.txid);
}

void settle_ask_unpack(struct unpack *u, struct msg *m)
{
    m->settle_ask.txid = txids_unpack(u, &m->settle_ask.n);
}

void settled_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 2);
    pack_uint(p, m->settled.floor);
    txids_pack(p, m->settled.n, m->settled.txid);
}

void settled_unpack(struct unpack *u, struct msg *m)
{
    m->settled.floor = u64_unpack(u, "floor");
    m->settled.txid = txids_unpack(u, &m->settled.n);
}

void expired_pack(struct pack *p, const struct msg *m)
{
    message_pack(p, m, 1);
    pack_uint(p, m->expired.floor);
}

void expired_unpack(struct unpack *u, struct msg *m)
{
    m->expired.floor = u64_unpack(u, "floor");
}
