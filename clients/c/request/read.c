/* A round tries every replica once, in the order of read_next(). A replica that was asked and is
 * slow may still answer after the next one was asked. */
#include "clients/c/request/read.h"

#include <stdio.h>

#include <string.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "lib/protocol/sm.h"
#include "lib/wire/ops_codec.h"

#define DIAL_PATIENCE_US   500000u
#define ANSWER_PATIENCE_US 250000u
#define WATCH_END_US       20000u /* with so little time left a watch does not ask again */
#define MAP_PATIENCE_US    500000u
#define AWAY_PATIENCE_US   10000u

static const struct sm_state read_states[] = {
    [READ_WAITING] = {"waiting", SM_TO(READ_WAITING) | SM_TO(READ_ASKED) | SM_TO(READ_DONE)},
    [READ_ASKED] = {"asked", SM_TO(READ_WAITING) | SM_TO(READ_ASKED) | SM_TO(READ_DONE)},
    [READ_DONE] = {"done", 0},
};

static void read_invariant(const void *machine, int)
{
    const struct read *r = machine;
    INVARIANT(ASKED,
              r->state != READ_ASKED || (r->current >= 0 && r->current < r->config.replicas &&
                                         (r->tried >> r->current & 1) != 0));
}

static const struct sm_table read_table = {"read", 3, read_states, read_invariant};

static void read_move(struct read *r, enum read_state to)
{
    sm_move(&read_table, r, &r->state, to, NULL);
    r->ask_map_us = UINT64_MAX;
}

void read_init(struct read *r, const struct read_config *config)
{
    memset(r, 0, sizeof *r);
    r->config = *config;
    r->current = -1;
    r->wake_us = r->ask_map_us = UINT64_MAX;
    r->watch = config->watch;
    prng_seed(&r->prng, config->seed);
}

void read_free(struct read *r)
{
    blob_unref(r->results);
    r->results = NULL;
}

uint64_t read_deadline(const struct read *r)
{
    if (r->state == READ_DONE)
        return UINT64_MAX;
    return MIN(MIN(r->wake_us, r->ask_map_us), r->config.deadline_us);
}

static void read_finish(struct read *r, assent_status status)
{
    read_move(r, READ_DONE);
    r->status = status;
    r->wake_us = UINT64_MAX;
}

void read_split(struct read *r)
{
    snprintf(r->detail, sizeof r->detail, "the placement of these keys changed during the read");
    read_finish(r, ASSENT_WRONG_PLACEMENT);
}

static assent_status status_without_history(const struct read *r)
{
    return r->watch.on ? ASSENT_BEHIND : ASSENT_PRUNED;
}

static void read_lacks_history(struct read *r)
{
    if (r->refusal != status_without_history(r)) {
        snprintf(r->detail, sizeof r->detail, "no replica has the history for that timestamp");
        r->answered = 0;
    }
    read_finish(r, status_without_history(r));
}

/* In a single round: this replica will not answer. Returns true if it was the last one. */
static bool read_rule_out(struct read *r, int i)
{
    r->refused |= UINT32_C(1) << i;
    r->tried |= UINT32_C(1) << i;
    if (__builtin_popcount(r->refused) < r->config.replicas)
        return false;
    read_lacks_history(r);
    return true;
}

/* At the end of the time or of the tries: the reason that stays, else that no answer came. */
static void read_give_up(struct read *r)
{
    if (r->config.once) {
        read_lacks_history(r);
        return;
    }
    bool stays = r->refusal == ASSENT_TOO_STALE ||
                 (r->watch.on && r->refusal == ASSENT_OVERLOADED) ||
                 (r->refusal != ASSENT_OK && !assent_retryable(r->refusal));
    read_finish(r, stays ? r->refusal : ASSENT_READ_TIMED_OUT);
}

static int replica_index(const struct read *r, node_id node)
{
    for (int i = 0; i < r->config.replicas; i++) {
        if (r->config.replica[i] == node)
            return i;
    }
    return -1;
}

/* The replica to try next, or -1: full before others, not failing before failing, then the nearer
 * one. Masters that respond keep their order instead, which is that of writes. */
static int read_next(const struct read *r, const struct roster *roster)
{
    int best = -1;
    for (int i = 0; i < r->config.replicas; i++) {
        if ((r->tried >> i & 1) != 0)
            continue;
        if (best < 0) {
            best = i;
            continue;
        }
        node_id a = r->config.replica[i], b = r->config.replica[best];
        bool a_full = (r->config.not_full >> i & 1) == 0;
        bool b_full = (r->config.not_full >> best & 1) == 0;
        bool a_fails = roster->node[a].failing, b_fails = roster->node[b].failing;
        bool better = r->config.merge ? roster->node[b].silent && !roster->node[a].silent
                                      : roster_nearer(roster, a, b);
        if (a_full != b_full ? a_full : a_fails != b_fails ? b_fails : better)
            best = i;
    }
    return best;
}

static struct msg *read_question(const struct read *r, const struct call_event *e,
                                 uint32_t timeout_ms)
{
    struct msg *m = msg_new(MSG_READ, NULL);
    m->read.request = r->config.request;
    m->read.timeout_ms = timeout_ms;
    m->read.ts = e->ts;
    m->read.level = r->config.level;
    m->read.at = r->config.at;
    m->read.stale_ms = r->config.stale_ms;
    m->read.ops = blob_ref(r->config.ops);
    return m;
}

node_id read_awaited(const struct read *r)
{
    if (r->current < 0 || r->watch.on || r->config.once ||
        (r->config.not_full >> r->current & 1) != 0)
        return 0;
    return r->config.replica[r->current];
}

struct msg *read_copy(const struct read *r, const struct call_event *e)
{
    struct ops ops;
    char why[128];
    if (ops_decode(r->config.ops, &ops, why, sizeof why) != ASSENT_OK)
        return NULL;
    const enum op_kind kind = ops.op[0].kind;
    ops_free(&ops);
    if (kind != OP_FINISHED && (op_is_for_database(kind) || kind == OP_READ_LEFT))
        return NULL;
    const uint32_t rtt_us = e->roster->node[read_awaited(r)].rtt_us;
    return read_question(r, e, time_for_node(e->now_us, r->config.deadline_us, rtt_us));
}

static struct msg *watch_question(const struct read *r, const struct call_event *e, node_id node,
                                  uint32_t timeout_ms)
{
    const enum msg_type feed = r->watch.old ? MSG_FEED_OLD : MSG_FEED;
    struct msg *m = msg_new(r->watch.feed ? feed : MSG_WATCH, NULL);
    m->watch.request = r->config.request;
    m->watch.timeout_ms = timeout_ms;
    m->watch.ts = e->ts;
    m->watch.since = r->watch.since;
    if (r->watch.feed || node == r->watch.node || MUTANT(WATCH_CURSOR_ANYWHERE))
        m->watch.cursor = r->watch.cursor;
    m->watch.ops = blob_ref(r->config.ops);
    return m;
}

/* A replica that is not full is tried only in case the map is old. It may be the failed primary,
 * whose successor is about to serve, so it must not hold up the next round. */
static void limit_patience(struct read *r, const struct call_event *e, int i)
{
    const struct roster_node *node = &e->roster->node[r->config.replica[i]];
    if ((r->config.not_full >> i & 1) == 0 || r->config.historic || r->watch.on ||
        __builtin_popcount(r->config.not_full) == r->config.replicas)
        return;
    const uint64_t wait_us =
        node->silent || node->failing ? AWAY_PATIENCE_US : node->rtt_us + ANSWER_PATIENCE_US;
    r->wake_us = MIN(r->wake_us, e->now_us + wait_us);
}

static void read_ask(struct read *r, const struct call_event *e, int i, struct read_effects *out)
{
    node_id node = r->config.replica[i];
    r->current = i;
    r->tried |= UINT32_C(1) << i;
    uint32_t rtt_us = e->roster->node[node].rtt_us;
    uint32_t time_ms = time_for_node(e->now_us, r->config.deadline_us, rtt_us);
    uint32_t untried = (uint32_t)(r->config.replicas - __builtin_popcount(r->tried));
    out->to = node;
    r->wake_us = UINT64_MAX;
    if (r->watch.on) { /* it is silent until something changes, or its time */
        uint32_t poll_ms = r->watch.feed ? r->watch.wait_ms : WATCH_POLL_MS;
        time_ms = time_ms < poll_ms ? time_ms : poll_ms;
        r->heard = false;
        r->wake_us = e->now_us + time_ms * UINT64_C(1000) + rtt_us + ANSWER_PATIENCE_US;
        out->msg = watch_question(r, e, node, time_ms);
    } else {
        uint64_t share = (r->config.deadline_us - e->now_us) / (untried + 1);
        if (untried > 0)
            r->wake_us = e->now_us + (share > ANSWER_PATIENCE_US ? share : ANSWER_PATIENCE_US);
        out->msg = read_question(r, e, time_ms);
    }
    limit_patience(r, e, i);
    read_move(r, READ_ASKED);
    if (!r->watch.on && !r->config.once && (r->config.replicas > 1 || r->config.of_owner))
        r->ask_map_us = e->now_us + rtt_us + MAP_PATIENCE_US;
}

/* All replicas were tried. Others may have taken their place. */
static void read_round_over(struct read *r, const struct call_event *e, struct read_effects *out)
{
    /* A replica that is not full asks for patience, and will never have what is older. */
    if (!r->config.once && r->pruned != 0 && (r->tried & ~(r->pruned | r->config.not_full)) == 0) {
        read_lacks_history(r);
        return;
    }
    if (r->config.once) { /* Answers that are still due may come until the deadline. */
        r->current = -1;
        r->wake_us = UINT64_MAX;
        read_move(r, READ_WAITING);
        return;
    }
    bool elsewhere = r->refused == r->tried && r->refusal == ASSENT_WRONG_PLACEMENT;
    if (elsewhere && r->map_until_us == 0)
        r->map_until_us = e->now_us + MAP_PATIENCE_US;
    if (r->refused == r->tried && (!elsewhere || e->now_us >= r->map_until_us)) {
        read_give_up(r);
        return;
    }
    r->current = -1;
    read_move(r, READ_WAITING);
    if (elsewhere) {
        r->wake_us = r->map_until_us;
        return;
    }
    out->map = true;
    r->tried = r->refused = r->pruned = 0;
    r->wake_us = e->now_us + backoff_us(&r->prng, r->round++);
}

/* Tries the next replica; when all were tried, starts another round after a back-off. */
static void read_advance(struct read *r, const struct call_event *e, struct read_effects *out)
{
    int i = read_next(r, e->roster);
    if (i < 0) {
        read_round_over(r, e, out);
        return;
    }
    if (roster_is_up(e->roster, r->config.replica[i], ROLE_PARTICIPANT)) {
        read_ask(r, e, i, out);
        return;
    }
    r->current = i;
    r->tried |= UINT32_C(1) << i;
    r->wake_us = e->now_us + DIAL_PATIENCE_US;
    limit_patience(r, e, i);
    out->dial = r->config.replica[i];
    read_move(r, READ_WAITING);
}

/* Whether every replica would say the same. */
static bool refusal_is_definite(assent_status status)
{
    switch (status) {
    case ASSENT_DENIED:
    case ASSENT_TOO_LARGE:
    case ASSENT_MALFORMED:
    case ASSENT_CLOCK_AHEAD:
    case ASSENT_NO_POINT:
        return true;
    default:
        return false;
    }
}

/* Nothing changed: waits on, at the same replica, unless the time is as good as over. */
static void watch_again(struct read *r, const struct call_event *e, int i, struct read_effects *out)
{
    r->heard = true;
    r->refusal = ASSENT_OK;
    r->detail[0] = '\0';
    r->tried = r->refused = r->pruned = 0;
    if (e->now_us + WATCH_END_US >= r->config.deadline_us)
        read_give_up(r);
    else
        read_ask(r, e, i, out);
}

/* All replicas say the same of a time that is over. */
static void feed_result(struct read *r, const struct call_event *e)
{
    const struct msg_watch_result *m = &e->result->watch_result;
    if (m->since != r->watch.since)
        return;
    r->watch.since = r->ts = m->ts;
    r->watch.node = e->node;
    r->watch.cursor = m->cursor;
    r->stale_us = STALE_UNKNOWN;
    r->results = blob_ref(m->results);
    read_finish(r, ASSENT_OK);
}

/* Also of an earlier question, or of a replica that was given up: what it tells counts. But where
 * to begin is asked once. */
static void watch_result(struct read *r, const struct call_event *e, int i,
                         struct read_effects *out)
{
    const struct msg_watch_result *m = &e->result->watch_result;
    bool begins = m->since == 0;
    if (begins ? r->watch.since != 0 : m->results == NULL && r->current != i)
        return;
    hlc_ts since = m->ts > r->watch.since ? m->ts : r->watch.since;
    r->watch.since = since;
    r->watch.node = e->node;
    r->watch.cursor = m->cursor;
    r->ts = since;
    if (m->results == NULL) {
        watch_again(r, e, i, out);
        return;
    }
    r->stale_us = STALE_UNKNOWN;
    r->results = blob_ref(m->results);
    read_finish(r, ASSENT_OK);
}

static void read_refused(struct read *r, const struct call_event *e, int i, assent_status status,
                         struct read_effects *out)
{
    r->refusal = status;
    out->map = status == ASSENT_WRONG_PLACEMENT || status == ASSENT_MAP_CHANGED;
    /* Not in the first round: the map may be old, and is asked for by then. */
    if (status == ASSENT_MAP_CHANGED && r->config.only_followers && r->round > 0) {
        read_finish(r, ASSENT_INVALID);
        return;
    }
    if (refusal_is_definite(status)) {
        read_finish(r, status);
        return;
    }
    if (r->config.once && read_rule_out(r, i))
        return;
    /* At these levels the replica chooses the timestamp. One that has just come into sync may
     * choose one before its history, but only while an older transaction is undecided. */
    const bool passes = status == ASSENT_PRUNED &&
                        (r->config.level == READ_SESSION || r->config.level == READ_BOUNDED);
    if (status == status_without_history(r) && !passes)
        r->pruned |= UINT32_C(1) << i;
    if (!assent_retryable(status) && !passes)
        r->refused |= UINT32_C(1) << i & r->tried;
    if (i == r->current)
        read_advance(r, e, out);
}

static void read_result(struct read *r, const struct call_event *e, struct read_effects *out)
{
    const struct msg *m = e->result;
    int i = replica_index(r, e->node);
    bool watch = m->type == MSG_WATCH_RESULT;
    assent_status status = watch ? m->watch_result.status : m->read_result.status;
    if (i < 0 || watch != r->watch.on)
        return;
    r->answered = e->node;
    detail_text(watch ? m->watch_result.detail : m->read_result.detail, r->detail);
    if (status != ASSENT_OK) {
        if (watch && m->watch_result.ts > r->ts)
            r->ts = m->watch_result.ts;
        read_refused(r, e, i, status, out);
    } else if (r->watch.feed) {
        feed_result(r, e);
    } else if (watch) {
        watch_result(r, e, i, out);
    } else {
        r->ts = m->read_result.ts;
        r->stale_us = m->read_result.stale_us;
        r->results = m->read_result.results == NULL ? NULL : blob_ref(m->read_result.results);
        read_finish(r, ASSENT_OK);
    }
}

void read_place_anew(struct read *r, const struct read_config *place)
{
    node_id asked = r->current < 0 ? 0 : r->config.replica[r->current];
    r->config.replicas = place->replicas;
    r->config.not_full = place->not_full;
    r->config.only_followers = place->only_followers;
    r->config.of_owner = place->of_owner;
    memcpy(r->config.replica, place->replica, sizeof r->config.replica);
    r->current = asked == 0 ? -1 : replica_index(r, asked);
    if (r->current >= 0 && (r->config.not_full >> r->current & 1) != 0)
        r->current = -1;
    r->tried = r->current < 0 ? 0 : UINT32_C(1) << r->current;
    r->refused = r->pruned = 0;
    r->map_until_us = 0;
    if (r->current < 0)
        r->wake_us = 0;
}

static void read_up(struct read *r, const struct call_event *e, struct read_effects *out)
{
    int i = replica_index(r, e->node);
    if (i >= 0 && r->state == READ_WAITING && roster_is_up(e->roster, e->node, ROLE_PARTICIPANT) &&
        (r->refused >> i & 1) == 0)
        read_ask(r, e, i, out);
}

static void read_down(struct read *r, const struct call_event *e, struct read_effects *out)
{
    const int i = replica_index(r, e->node);
    if (i < 0 || (r->config.once && read_rule_out(r, i)))
        return;
    if (i == r->current)
        read_advance(r, e, out);
}

static void read_unsent(struct read *r, const struct call_event *e, struct read_effects *out)
{
    if (e->status == ASSENT_TOO_LARGE) {
        read_finish(r, e->status);
        return;
    }
    r->refusal = e->status;
    if (r->current >= 0 && r->config.replica[r->current] == e->node)
        read_advance(r, e, out);
}

static void read_tick(struct read *r, const struct call_event *e, struct read_effects *out)
{
    if (e->now_us >= r->ask_map_us) {
        out->map = true;
        r->ask_map_us = e->now_us + ANSWER_PATIENCE_US;
    }
    if (e->now_us >= r->config.deadline_us)
        read_give_up(r);
    else if (e->now_us >= r->wake_us)
        read_advance(r, e, out);
}

static void read_begin(struct read *r, const struct call_event *e, struct read_effects *out)
{
    int i = r->watch.on ? replica_index(r, r->watch.node) : -1;
    if (e->now_us >= r->config.deadline_us)
        read_give_up(r);
    else if (i >= 0 && roster_is_up(e->roster, r->watch.node, ROLE_PARTICIPANT))
        read_ask(r, e, i, out);
    else
        read_advance(r, e, out);
}

void read_step(struct read *r, const struct call_event *e, struct read_effects *out)
{
    *out = (struct read_effects){0};
    if (r->state == READ_DONE)
        return;
    switch (e->kind) {
    case CALL_EVENT_BEGIN:
        read_begin(r, e, out);
        break;
    case CALL_EVENT_UP:
        read_up(r, e, out);
        break;
    case CALL_EVENT_DOWN:
        read_down(r, e, out);
        break;
    case CALL_EVENT_RESULT:
        read_result(r, e, out);
        break;
    case CALL_EVENT_UNSENT:
        read_unsent(r, e, out);
        break;
    case CALL_EVENT_TICK:
        read_tick(r, e, out);
        break;
    case CALL_EVENT_CLOSE:
        read_finish(r, ASSENT_CLOSED);
        break;
    }
}
