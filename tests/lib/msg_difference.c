#include "tests/lib/msg_difference.h"

#include <string.h>

/* Leaves the function with the field's name when `same` does not hold. */
#define EXPECT(same, field)                                                                        \
    do {                                                                                           \
        if (!(same))                                                                               \
            return #field;                                                                         \
    } while (0)
#define SAME(field)            EXPECT(a->field == b->field, field)
#define SAME_BLOB(field)       EXPECT(blob_same(a->field, b->field), field)
#define SAME_WITH(same, field) EXPECT(same(&a->field, &b->field), field)

static bool blob_same(const struct blob *a, const struct blob *b)
{
    return (a == NULL) == (b == NULL) && bytes_equal(blob_bytes(a), blob_bytes(b));
}

static bool cause_same(const struct abort_cause *a, const struct abort_cause *b)
{
    return a->kind == b->kind && a->op == b->op && strcmp(a->sqlstate, b->sqlstate) == 0 &&
           a->overload.at == b->overload.at && a->overload.wait_ms == b->overload.wait_ms &&
           a->overload.pace_us == b->overload.pace_us &&
           a->overload.sustained == b->overload.sustained;
}

static bool vote_same(const struct vote *a, const struct vote *b)
{
    return a->kind == b->kind && a->prepare_ts == b->prepare_ts && a->reason == b->reason;
}

static bool outcome_same(const struct outcome *a, const struct outcome *b)
{
    return a->kind == b->kind && a->commit_ts == b->commit_ts && a->reason == b->reason;
}

static bool ballot_same(const struct ballot *a, const struct ballot *b)
{
    return ballot_equal(*a, *b);
}

static bool txids_same(const struct txid *a, const struct txid *b, size_t n)
{
    return n == 0 || memcmp(a, b, n * sizeof *a) == 0;
}

static const char *head_difference(const struct tx_head *a, const struct tx_head *b)
{
    SAME_WITH(txid_equal, txid);
    SAME(home.node);
    SAME(home.incarnation);
    SAME(epoch);
    SAME(set_hash);
    return NULL;
}

static const char *commit_difference(const struct msg_commit *a, const struct msg_commit *b)
{
    SAME(priority_ms);
    SAME(timeout_ms);
    SAME(ts);
    SAME(placement_hash);
    SAME_WITH(participants_equal, participants);
    for (int i = 0; i < a->participants.n; i++)
        SAME_BLOB(ops[i]);
    SAME_WITH(participants_equal, standbys);
    for (int i = 0; i < a->standbys.n; i++)
        SAME_BLOB(writes[i]);
    SAME_BLOB(needs);
    return NULL;
}

static const char *prepare_difference(const struct msg_prepare *a, const struct msg_prepare *b)
{
    SAME_WITH(participants_equal, participants);
    SAME(priority_ms);
    EXPECT(strcmp(a->client.text, b->client.text) == 0, client);
    SAME(ts);
    SAME(time_left_ms);
    SAME(placement_hash);
    SAME(pin);
    SAME(refuse);
    SAME(one_phase);
    SAME(has_standbys);
    SAME_BLOB(ops);
    return NULL;
}

static const char *vote_message_difference(const struct msg_vote *a, const struct msg_vote *b)
{
    SAME_WITH(participants_equal, participants);
    SAME_WITH(vote_same, vote);
    SAME(one_phase);
    SAME_BLOB(detail);
    SAME_WITH(cause_same, cause);
    SAME_BLOB(results);
    SAME(lock_wait_us);
    SAME(sync_us);
    SAME_BLOB(needs);
    return NULL;
}

static const char *accepted_difference(const struct msg_accepted *a, const struct msg_accepted *b)
{
    SAME_WITH(ballot_same, ballot);
    SAME(whole_abort);
    SAME_WITH(participants_equal, participants);
    for (int i = 0; i < a->participants.n; i++)
        SAME_WITH(vote_same, votes[i]);
    return NULL;
}

static const char *promise_difference(const struct msg_promise *a, const struct msg_promise *b)
{
    SAME_WITH(ballot_same, ballot);
    SAME_WITH(outcome_same, outcome);
    SAME(forgotten);
    SAME(whole_abort);
    SAME_WITH(ballot_same, whole_ballot);
    SAME_WITH(participants_equal, participants);
    for (int i = 0; i < a->participants.n; i++) {
        SAME_WITH(ballot_same, accepted[i].ballot);
        SAME_WITH(vote_same, accepted[i].vote);
    }
    return NULL;
}

static const char *propose_difference(const struct msg_propose *a, const struct msg_propose *b)
{
    SAME_WITH(ballot_same, ballot);
    SAME(whole_abort);
    SAME_WITH(participants_equal, participants);
    for (int i = 0; i < a->participants.n; i++)
        SAME_WITH(vote_same, votes[i]);
    return NULL;
}

static const char *result_difference(const struct msg_result *a, const struct msg_result *b)
{
    SAME(status);
    SAME(commit_ts);
    SAME(culprit);
    SAME_BLOB(detail);
    SAME_WITH(cause_same, cause);
    SAME(total_us);
    SAME(quorum_us);
    SAME_WITH(participants_equal, participants);
    for (int i = 0; i < a->participants.n; i++) {
        SAME(breakdown[i].network_us);
        SAME(breakdown[i].lock_wait_us);
        SAME(breakdown[i].sync_us);
        SAME_BLOB(results[i]);
    }
    return NULL;
}

static const char *forget_difference(const struct msg_forget *a, const struct msg_forget *b)
{
    SAME(n);
    for (int i = 0; i < a->n; i++) {
        SAME_WITH(txid_equal, entry[i].txid);
        SAME_WITH(outcome_same, entry[i].outcome);
    }
    return NULL;
}

static const char *majority_difference(const struct msg *a, const struct msg *b)
{
    switch (a->type) {
    case MSG_KEEP:
        SAME_WITH(participants_equal, keep.participants);
        EXPECT(strcmp(a->keep.client.text, b->keep.client.text) == 0, keep.client);
        SAME_BLOB(keep.writes);
        break;
    case MSG_RECEIPT:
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
        SAME_BLOB(members.body);
        break;
    default:
        return "type";
    }
    return NULL;
}

static const char *health_difference(const struct msg *a, const struct msg *b)
{
    switch (a->type) {
    case MSG_HEALTH:
        SAME(health.sent_us);
        SAME(health.echo_us);
        SAME(health.held_us);
        SAME(health.link_us);
        SAME(health.paused_us);
        SAME(health.disk_us);
        SAME(health.failure);
        SAME_BLOB(health.unheard);
        SAME_BLOB(health.slow);
        SAME_BLOB(health.unbacked);
        break;
    case MSG_DETOUR:
        SAME(detour.home);
        SAME(detour.valid_ms);
        SAME_BLOB(detour.participants);
        break;
    case MSG_RELAY:
        SAME(relay.participant);
        SAME(relay.route);
        SAME_BLOB(relay.body);
        return strcmp(a->relay.client.text, b->relay.client.text) == 0 ? NULL : "relay.client";
    case MSG_VOTE_ASK:
        break;
    default:
        return majority_difference(a, b);
    }
    return NULL;
}

static const char *replicas_difference(const struct msg *a, const struct msg *b)
{
    switch (a->type) {
    case MSG_LEASE_ASK:
        SAME(lease_ask.map);
        SAME(lease_ask.sent_us);
        SAME(lease_ask.ceiling);
        SAME_BLOB(lease_ask.copies);
        break;
    case MSG_LEASE:
        SAME(lease.map);
        SAME(lease.sent_us);
        SAME(lease.lease_us);
        SAME(lease.ceiling);
        break;
    case MSG_ROLL_CALL:
    case MSG_ROLL_HERE:
    case MSG_ROLL:
    case MSG_ROLL_LEASES:
        SAME(roll.lease.map);
        SAME(roll.lease.sent_us);
        SAME(roll.lease.lease_us);
        SAME(roll.lease.ceiling);
        SAME_WITH(participants_equal, roll.nodes);
        break;
    case MSG_FILL_ASK:
    case MSG_FOLLOW_ASK:
        SAME(fill_ask.request);
        SAME(fill_ask.map);
        SAME(fill_ask.placement);
        SAME(fill_ask.last);
        SAME(fill_ask.from);
        SAME(fill_ask.to);
        SAME_BLOB(fill_ask.key);
        SAME(fill_ask.stored);
        break;
    case MSG_FILL:
    case MSG_FOLLOWED:
        SAME(fill.request);
        SAME(fill.number);
        SAME(fill.status);
        SAME(fill.to);
        SAME(fill.stale_us);
        SAME_BLOB(fill.rows);
        break;
    case MSG_MERGE_ASK:
        SAME(merge_ask.request);
        SAME(merge_ask.after);
        SAME(merge_ask.of);
        SAME(merge_ask.heard);
        break;
    case MSG_MERGED:
        SAME(merged.request);
        SAME(merged.upto);
        SAME(merged.settled);
        SAME(merged.ts);
        SAME_BLOB(merged.ops);
        break;
    case MSG_BASE_ASK:
        SAME(base_ask.request);
        SAME(base_ask.map);
        SAME(base_ask.placement);
        SAME(base_ask.keys);
        SAME_BLOB(base_ask.key);
        break;
    case MSG_BASE:
        SAME(base.request);
        SAME_BLOB(base.piece);
        break;
    default:
        return health_difference(a, b);
    }
    return NULL;
}

static const char *map_difference(const struct msg *a, const struct msg *b)
{
    switch (a->type) {
    case MSG_MAP_ASK:
    case MSG_MAP_DELTA:
    case MSG_MAP_PROMISE:
    case MSG_MAP_PROPOSE:
    case MSG_MAP_CHOSEN:
        SAME_WITH(ballot_same, map.ballot);
        SAME(map.oldest);
        SAME_BLOB(map.body);
        break;
    case MSG_MAP_ACCEPTED:
        SAME(map_accepted.number);
        SAME_WITH(ballot_same, map_accepted.ballot);
        break;
    case MSG_MAP_GET:
        SAME(map_get.number);
        break;
    case MSG_MAP_ORDER:
        SAME(map_order.request);
        SAME(map_order.described);
        SAME(map_order.timeout_ms);
        SAME_BLOB(map_order.text);
        break;
    case MSG_MAP_ORDERED:
        SAME(map_ordered.request);
        SAME(map_ordered.status);
        SAME(map_ordered.number);
        SAME_BLOB(map_ordered.detail);
        SAME_BLOB(map_ordered.history);
        break;
    case MSG_DOUBT_ASK:
    case MSG_FORCE:
    case MSG_RESCUE:
    case MSG_ACCEPT_LOSS:
    case MSG_ACTIVITY:
    case MSG_NAME_ASK:
        SAME(doubt_ask.request);
        SAME_BLOB(doubt_ask.body);
        break;
    case MSG_DOUBTS:
        SAME(doubts.request);
        SAME(doubts.status);
        SAME_BLOB(doubts.detail);
        SAME_BLOB(doubts.body);
        break;
    case MSG_FAILOVER:
        SAME(failover.request);
        SAME(failover.map);
        SAME(failover.timeout_ms);
        SAME(failover.cut);
        SAME_BLOB(failover.to);
        SAME_BLOB(failover.prefixes);
        break;
    default:
        return replicas_difference(a, b);
    }
    return NULL;
}

/* Messages that are about no transaction. */
static const char *headless_difference(const struct msg *a, const struct msg *b)
{
    switch (a->type) {
    case MSG_FORGET:
        return forget_difference(&a->forget, &b->forget);
    case MSG_SETTLE_ASK:
        SAME(settle_ask.n);
        EXPECT(txids_same(a->settle_ask.txid, b->settle_ask.txid, a->settle_ask.n),
               settle_ask.txid);
        break;
    case MSG_SETTLED:
        SAME(settled.floor);
        SAME(settled.n);
        EXPECT(txids_same(a->settled.txid, b->settled.txid, a->settled.n), settled.txid);
        break;
    case MSG_READ:
        SAME(read.request);
        SAME(read.timeout_ms);
        SAME(read.ts);
        SAME(read.level);
        SAME(read.at);
        SAME(read.stale_ms);
        SAME_BLOB(read.ops);
        break;
    case MSG_READ_RESULT:
        SAME(read_result.request);
        SAME(read_result.status);
        SAME(read_result.ts);
        SAME(read_result.stale_us);
        SAME_BLOB(read_result.detail);
        SAME_BLOB(read_result.results);
        break;
    case MSG_WATCH:
    case MSG_FEED:
    case MSG_FEED_OLD:
        SAME(watch.request);
        SAME(watch.timeout_ms);
        SAME(watch.ts);
        SAME(watch.since);
        SAME(watch.cursor.incarnation);
        SAME(watch.cursor.sequence);
        SAME_BLOB(watch.ops);
        break;
    case MSG_WATCH_RESULT:
        SAME(watch_result.request);
        SAME(watch_result.status);
        SAME(watch_result.since);
        SAME(watch_result.ts);
        SAME(watch_result.cursor.incarnation);
        SAME(watch_result.cursor.sequence);
        SAME_BLOB(watch_result.detail);
        SAME_BLOB(watch_result.results);
        break;
    case MSG_STATUS:
        SAME(status.request);
        SAME(status.options.figures);
        SAME(status.options.links);
        SAME(status.options.inspection);
        SAME(status.options.refusal.at);
        SAME(status.options.refusal.wait_ms);
        SAME_BLOB(status.outdated);
        break;
    case MSG_STATUS_RESULT:
        SAME(status_result.request);
        SAME_BLOB(status_result.text);
        break;
    case MSG_PING:
    case MSG_PONG:
    case MSG_NAME_BOUND:
        SAME(ping.token);
        SAME(ping.wall_ms);
        break;
    default:
        return map_difference(a, b);
    }
    return NULL;
}

const char *msg_difference(const struct msg *a, const struct msg *b)
{
    SAME(type);
    const char *head = head_difference(&a->head, &b->head);
    if (head != NULL)
        return head;
    if (!bytes_equal(blob_bytes(a->manifest), blob_bytes(b->manifest)))
        return "manifest";
    switch (a->type) {
    case MSG_COMMIT:
        return commit_difference(&a->commit, &b->commit);
    case MSG_PREPARE:
        return prepare_difference(&a->prepare, &b->prepare);
    case MSG_VOTE:
        return vote_message_difference(&a->vote, &b->vote);
    case MSG_ACCEPTED:
        return accepted_difference(&a->accepted, &b->accepted);
    case MSG_REJECTED:
        SAME_WITH(ballot_same, rejected.ballot);
        SAME_WITH(ballot_same, rejected.promised);
        break;
    case MSG_DECIDE:
        SAME_WITH(outcome_same, decide.outcome);
        SAME_WITH(participants_equal, decide.participants);
        break;
    case MSG_DECIDED:
        SAME(decided.outcome);
        break;
    case MSG_INQUIRE:
        SAME_WITH(participants_equal, inquire.participants);
        break;
    case MSG_PROMISE_ASK:
        SAME_WITH(ballot_same, promise_ask.ballot);
        break;
    case MSG_PROMISE:
        return promise_difference(&a->promise, &b->promise);
    case MSG_PROPOSE:
        return propose_difference(&a->propose, &b->propose);
    case MSG_OUTCOME:
        SAME(outcome.wait_ms);
        break;
    case MSG_RESULT:
        return result_difference(&a->result, &b->result);
    case MSG_EXPIRED:
        SAME(expired.floor);
        break;
    default:
        return headless_difference(a, b);
    }
    return NULL;
}
