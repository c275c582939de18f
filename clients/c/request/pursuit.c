/* START: pursuit_commit() sends COMMIT to the nearest connected coordinator, which becomes the
 * home, or waits for one. SENT: pursuit_result() or the loss of the home. ASKING: pursuit_ask()
 * puts the question to one connected coordinator after the other, nearest first, a back-off between
 * them.
 *
 * The leader gets less time than the pursuit has, so that its own "aborted, timed out" arrives; a
 * home that is silent beyond that is not waited for: another coordinator is asked. Statuses of a
 * RESULT that are no outcome are never believed as one. */
#include "clients/c/request/pursuit.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "lib/protocol/admission/refusals.h"
#include "lib/protocol/sm.h"

/* How long an asked coordinator may take to say PENDING, and how long beyond that it may be silent.
 */
#define ASK_WAIT_MS_MAX 1000u
#define ASK_PATIENCE_US 250000u
#define BACKOFF_MS_MIN  20u
#define BACKOFF_MS_MAX  500u
#define UNSENT_RETRY_US 20000u
/* How long a commit waits for the own datacenter's coordinator while a farther one is connected
 * already: a wide-area round trip more would cost about as much. */
#define NEAR_WAIT_US  200000u
#define MARGIN_US_MAX 1000000u
/* A recommended home may have failed since it was recommended. After this long without its answer,
 * the nearest coordinator is asked for the outcome too. */
#define DETOUR_PATIENCE_US 1000000u
/* How long a transaction that is known to have committed waits for its results. */
#define RESULTS_PATIENCE_US 1000000u

static const struct sm_state pursuit_states[] = {
    [PURSUIT_START] = {"start", SM_TO(PURSUIT_SENT) | SM_TO(PURSUIT_ASKING) | SM_TO(PURSUIT_DONE)},
    [PURSUIT_SENT] = {"sent", SM_TO(PURSUIT_START) | SM_TO(PURSUIT_ASKING) | SM_TO(PURSUIT_DONE)},
    [PURSUIT_ASKING] = {"asking", SM_TO(PURSUIT_COMMITTED) | SM_TO(PURSUIT_DONE)},
    [PURSUIT_COMMITTED] = {"committed", SM_TO(PURSUIT_DONE)},
    [PURSUIT_DONE] = {"done", 0},
};

/* A COMMIT that may have left has one home, and is never sent to another one. */
static void pursuit_invariant(const void *machine, int)
{
    const struct pursuit *s = machine;
    INVARIANT(C4, s->state != PURSUIT_START || !s->may_have_left);
    INVARIANT(C4, s->state != PURSUIT_SENT || (s->may_have_left && s->config.head.home.node != 0));
}

static const struct sm_table pursuit_table = {"pursuit", 5, pursuit_states, pursuit_invariant};

static void pursuit_move(struct pursuit *s, enum pursuit_state to)
{
    sm_move(&pursuit_table, s, &s->state, to, NULL);
}

void pursuit_init(struct pursuit *s, const struct pursuit_config *config)
{
    memset(s, 0, sizeof *s);
    s->config = *config;
    s->wake_us = UINT64_MAX;
    prng_seed(&s->prng, config->seed);
}

void pursuit_free(struct pursuit *s)
{
    for (int i = 0; i < PARTICIPANTS_MAX; i++) {
        blob_unref(s->results[i]);
        s->results[i] = NULL;
    }
}

static uint64_t decide_by_us(const struct pursuit *s)
{
    return s->config.decide_by_us != 0 ? s->config.decide_by_us : s->config.deadline_us;
}

static uint64_t end_us(const struct pursuit *s)
{
    return s->may_have_left ? s->config.deadline_us : decide_by_us(s);
}

uint64_t pursuit_deadline(const struct pursuit *s)
{
    if (s->state == PURSUIT_DONE)
        return UINT64_MAX;
    return s->wake_us < end_us(s) ? s->wake_us : end_us(s);
}

uint32_t time_for_node(uint64_t now_us, uint64_t deadline_us, uint32_t rtt_us)
{
    uint64_t left = deadline_us > now_us ? deadline_us - now_us : 0;
    uint64_t margin = left / 8 < MARGIN_US_MAX ? left / 8 : MARGIN_US_MAX;
    margin += rtt_us < left / 4 ? rtt_us : left / 4;
    uint64_t ms = (left - margin) / 1000;
    if (ms > TXN_TIMEOUT_MS_MAX)
        ms = TXN_TIMEOUT_MS_MAX;
    return ms == 0 ? 1 : (uint32_t)ms;
}

uint64_t backoff_us(struct prng *prng, uint32_t attempt)
{
    uint32_t top = attempt < 4 ? 2 * BACKOFF_MS_MIN << attempt : BACKOFF_MS_MAX;
    uint64_t spread = (uint64_t)(top - BACKOFF_MS_MIN) * 1000;
    return BACKOFF_MS_MIN * UINT64_C(1000) + prng_below(prng, spread + 1);
}

void detail_text(const struct blob *detail, char out[DETAIL_BYTES_MAX + 1])
{
    struct bytes b = blob_bytes(detail);
    size_t len = b.len < DETAIL_BYTES_MAX ? b.len : DETAIL_BYTES_MAX;
    for (size_t i = 0; i < len; i++)
        out[i] = b.data[i] < 0x20 || b.data[i] == 0x7f ? '?' : (char)b.data[i];
    out[len] = '\0';
}

static void pursuit_finish(struct pursuit *s, assent_status status)
{
    pursuit_move(s, PURSUIT_DONE);
    s->status = status;
    s->asked = 0;
    s->wake_us = UINT64_MAX;
}

/* The number of a transaction's abort reasons; everything else in a RESULT is no outcome. */
static bool status_is_abort(assent_status status)
{
    return status >= ASSENT_CONFLICT && status <= ASSENT_SERVICE_FAILED;
}

static struct msg *commit_message(const struct pursuit *s, const struct call_event *e,
                                  uint32_t timeout_ms)
{
    const struct participants *participants = s->config.participants;
    struct msg *m = msg_new(MSG_COMMIT, &s->config.head);
    m->commit.priority_ms = s->config.priority_ms;
    m->commit.timeout_ms = timeout_ms;
    m->commit.ts = e->ts;
    m->commit.placement_hash = s->config.placement_hash;
    m->commit.participants = *participants;
    for (int i = 0; i < participants->n; i++)
        m->commit.ops[i] = blob_ref(s->config.ops[i]);
    const struct txn_standbys *standbys = s->config.standbys;
    if (standbys == NULL)
        return m;
    m->commit.standbys = standbys->nodes;
    m->commit.needs = blob_ref(standbys->needs);
    for (int i = 0; i < standbys->nodes.n; i++)
        m->commit.writes[i] = blob_ref(standbys->writes[i]);
    return m;
}

/* Whether a coordinator of the own datacenter is being dialled for the first time. */
static bool near_may_come(const struct roster *r, node_id avoid)
{
    bool may = false;
    for (int i = 0; i < r->coordinators; i++) {
        node_id id = r->coordinator[i];
        const struct roster_node *node = &r->node[id];
        if (!node->near || id == avoid)
            continue;
        if (node->up)
            return false;
        may |= !node->failing;
    }
    return may;
}

/* START: the nearest connected coordinator becomes the home. */
static void pursuit_commit(struct pursuit *s, const struct call_event *e, struct call_effects *out)
{
    int number = 0;
    node_id home = roster_coordinator(e->roster, s->avoid, 0, &number);
    s->wake_us = UINT64_MAX;
    if (home == 0) {
        if (s->avoid != 0)
            s->wake_us = e->now_us + UNSENT_RETRY_US;
        return;
    }
    if (s->near_until_us == 0)
        s->near_until_us = e->now_us + NEAR_WAIT_US;
    if (e->now_us < s->near_until_us && near_may_come(e->roster, s->avoid)) {
        s->wake_us = s->near_until_us;
        return;
    }
    node_id better = roster_follow_detour(e->roster, home, &s->config.head.txid,
                                          s->config.participants, e->now_us);
    bool detoured = better != home && better != s->avoid;
    if (detoured) {
        home = better;
        number = roster_number(e->roster, home);
    }
    const struct roster_node *node = &e->roster->node[home];
    uint32_t timeout_ms = time_for_node(e->now_us, decide_by_us(s), node->rtt_us);
    s->config.head.home = (struct home){home, node->incarnation};
    s->may_have_left = s->home_owes = true;
    s->asked_round = UINT64_C(1) << number;
    /* half of what is left after the leader's time is for its answer, half for asking another */
    uint64_t leader_end_us = e->now_us + timeout_ms * UINT64_C(1000);
    uint64_t last_us = 2 * decide_by_us(s) - e->now_us; /* A group's members have at least this. */
    last_us = last_us < s->config.deadline_us ? last_us : s->config.deadline_us;
    if (leader_end_us < last_us)
        s->wake_us = leader_end_us + (last_us - leader_end_us) / 2;
    if (detoured && s->wake_us > e->now_us + DETOUR_PATIENCE_US)
        s->wake_us = e->now_us + DETOUR_PATIENCE_US;
    out->to = home;
    out->msg = commit_message(s, e, timeout_ms);
    pursuit_move(s, PURSUIT_SENT);
}

/* ASKING: puts the question to the nearest connected coordinator that this round has not asked yet.
 * A round does not go as far as those who are silent, unless all are. */
static void pursuit_ask(struct pursuit *s, const struct call_event *e, struct call_effects *out)
{
    int number = 0;
    node_id to = roster_coordinator(e->roster, 0, s->asked_round, &number);
    if (to == 0 || e->roster->node[to].silent) {
        int first_number = 0;
        node_id first = roster_coordinator(e->roster, 0, 0, &first_number);
        if (to == 0 || !e->roster->node[first].silent) {
            s->asked_round = 0;
            to = first;
            number = first_number;
        }
    }
    s->asked = to;
    s->wake_us = UINT64_MAX;
    if (to == 0)
        return;
    s->asked_round |= UINT64_C(1) << number;
    uint32_t rtt_us = e->roster->node[to].rtt_us;
    uint32_t wait_ms = time_for_node(e->now_us, s->config.deadline_us, rtt_us);
    if (wait_ms > ASK_WAIT_MS_MAX)
        wait_ms = ASK_WAIT_MS_MAX;
    s->wake_us = e->now_us + wait_ms * UINT64_C(1000) + rtt_us + ASK_PATIENCE_US;
    out->to = to;
    out->msg = msg_new(MSG_OUTCOME, &s->config.head);
    out->msg->outcome.wait_ms = wait_ms;
}

/* The question that is out has no answer: the next one after a back-off. */
static void pursuit_ask_later(struct pursuit *s, uint64_t now_us)
{
    s->asked = 0;
    s->wake_us = now_us + backoff_us(&s->prng, s->attempt++);
}

static void pursuit_take_result(struct pursuit *s, node_id from, const struct msg_result *r)
{
    s->answered = from;
    s->commit_ts = r->status == ASSENT_OK ? r->commit_ts : 0;
    s->culprit = r->culprit;
    detail_text(r->detail, s->detail);
    s->cause = r->cause;
    s->never_seen = r->status == ASSENT_RECOVERED && r->cause.kind == ABORT_NEVER_SEEN;
    s->total_us = r->total_us;
    s->quorum_us = r->quorum_us;
    s->participants = r->participants;
    for (int i = 0; i < r->participants.n; i++) {
        s->breakdown[i] = r->breakdown[i];
        /* blobs belong to one thread: only a commit takes them to its caller's */
        if (!s->config.question && r->results[i] != NULL)
            s->results[i] = blob_ref(r->results[i]);
    }
}

/* Only the home has the results, and the answer of another coordinator can overtake its own. */
static bool results_may_come(const struct pursuit *s, const struct call_event *e)
{
    return s->config.has_results && s->home_owes &&
           !e->roster->node[s->config.head.home.node].silent && e->now_us < s->config.deadline_us;
}

/* Half of the remaining time is left for the databases to confirm the commit. */
static void pursuit_await_results(struct pursuit *s, uint64_t now_us)
{
    pursuit_move(s, PURSUIT_COMMITTED);
    s->wake_us = now_us + MIN(RESULTS_PATIENCE_US, (s->config.deadline_us - now_us) / 2);
}

/* COMMITTED: the outcome stands, however the wait ends. */
static void pursuit_committed(struct pursuit *s, const struct call_event *e)
{
    if (e->kind == CALL_EVENT_RESULT && e->result->result.status == ASSENT_OK && !s->home_owes)
        pursuit_take_result(s, e->node, &e->result->result);
    if (!results_may_come(s, e) || e->now_us >= s->wake_us || e->kind == CALL_EVENT_CLOSE)
        pursuit_finish(s, ASSENT_OK);
}

static void pursuit_result(struct pursuit *s, const struct call_event *e)
{
    const struct msg_result *r = &e->result->result;
    if (s->state == PURSUIT_START)
        return;
    bool is_for_commit = r->cause.kind == ABORT_NOT_LED; /* That txid may commit after all. */
    if (MUTANT(QUESTION_TAKES_REFUSAL))
        is_for_commit = false;
    if (s->config.question && is_for_commit)
        return;
    if (r->status == ASSENT_OK || r->status == ASSENT_EXPIRED || status_is_abort(r->status)) {
        node_id home = s->config.head.home.node;
        s->try_elsewhere = r->status == ASSENT_UNREACHABLE && !s->config.question &&
                           roster_follow_detour(e->roster, home, &s->config.head.txid,
                                                s->config.participants, e->now_us) != home;
        pursuit_take_result(s, e->node, r);
        s->id_is_unused = r->cause.kind == ABORT_NOT_LED && s->state == PURSUIT_SENT;
        if (MUTANT(LED_TXID_SENT_AGAIN))
            s->id_is_unused = r->status == ASSENT_MAP_CHANGED;
        if (s->state == PURSUIT_ASKING && r->status == ASSENT_OK && r->participants.n == 0 &&
            results_may_come(s, e))
            pursuit_await_results(s, e->now_us);
        else
            pursuit_finish(s, r->status);
        return;
    }
    s->pending = r->status == ASSENT_PENDING;
    if (s->state == PURSUIT_SENT && e->node == s->config.head.home.node) {
        pursuit_move(s, PURSUIT_ASKING);
        pursuit_ask_later(s, e->now_us);
    } else if (s->state == PURSUIT_ASKING && e->node == s->asked) {
        pursuit_ask_later(s, e->now_us);
    }
}

static void pursuit_down(struct pursuit *s, const struct call_event *e, struct call_effects *out)
{
    if (MUTANT(CLIENT_COMMITS_TWICE) && s->state == PURSUIT_SENT &&
        e->node == s->config.head.home.node) {
        pursuit_move(s, PURSUIT_START);
        pursuit_commit(s, e, out);
    } else if (s->state == PURSUIT_SENT && e->node == s->config.head.home.node) {
        pursuit_move(s, PURSUIT_ASKING);
        pursuit_ask(s, e, out);
    } else if (s->state == PURSUIT_ASKING && e->node == s->asked) {
        pursuit_ask_later(s, e->now_us);
    }
}

static void pursuit_up(struct pursuit *s, const struct call_event *e, struct call_effects *out)
{
    if (!roster_is_up(e->roster, e->node, ROLE_COORDINATOR))
        return;
    if (s->state == PURSUIT_START)
        pursuit_commit(s, e, out);
    else if (s->state == PURSUIT_ASKING && s->asked == 0 && s->wake_us == UINT64_MAX)
        pursuit_ask(s, e, out);
}

/* Nothing of the message has left. */
static void pursuit_unsent(struct pursuit *s, const struct call_event *e)
{
    if (s->state == PURSUIT_SENT && e->node == s->config.head.home.node) {
        s->may_have_left = false;
        s->config.head.home = (struct home){0, 0};
        if (e->status != ASSENT_UNREACHABLE) {
            pursuit_finish(s, e->status);
            return;
        }
        s->avoid = e->node;
        s->wake_us = e->now_us;
        pursuit_move(s, PURSUIT_START);
    } else if (s->state == PURSUIT_ASKING && e->node == s->asked) {
        pursuit_ask_later(s, e->now_us);
    }
}

/* The connection to a silent home would stay open for several more seconds. */
static bool home_fell_silent(const struct pursuit *s, const struct roster *r)
{
    int number;
    if (s->state != PURSUIT_SENT || !r->node[s->config.head.home.node].silent)
        return false;
    const node_id other = roster_coordinator(r, s->config.head.home.node, 0, &number);
    return other != 0 && !r->node[other].silent;
}

static void pursuit_tick(struct pursuit *s, const struct call_event *e, struct call_effects *out)
{
    if (e->now_us >= end_us(s)) {
        if (s->may_have_left)
            pursuit_finish(s, MUTANT(CLIENT_UNKNOWN_IS_ABORT) ? ASSENT_TIMED_OUT : ASSENT_UNKNOWN);
        else if (s->config.question)
            pursuit_finish(s, s->pending ? ASSENT_PENDING : ASSENT_UNKNOWN);
        else
            pursuit_finish(s, ASSENT_NOT_SENT);
        return;
    }
    if (e->now_us < s->wake_us && !home_fell_silent(s, e->roster))
        return;
    switch (s->state) {
    case PURSUIT_START:
        pursuit_commit(s, e, out);
        s->avoid = 0;
        break;
    case PURSUIT_SENT:
        pursuit_move(s, PURSUIT_ASKING);
        pursuit_ask(s, e, out);
        break;
    case PURSUIT_ASKING:
        s->attempt += s->asked != 0;
        pursuit_ask(s, e, out);
        break;
    case PURSUIT_COMMITTED:
    case PURSUIT_DONE:
        break;
    }
}

static void pursuit_begin(struct pursuit *s, const struct call_event *e, struct call_effects *out)
{
    if (e->now_us >= s->config.deadline_us) {
        pursuit_tick(s, e, out);
    } else if (s->config.closure != NULL) {
        s->culprit = s->config.closure->culprit;
        s->cause.overload = s->config.closure->overload;
        snprintf(s->detail, sizeof s->detail, "%s", overload_describe(s->cause.overload).text);
        pursuit_finish(s, ASSENT_OVERLOADED);
    } else if (s->config.question) {
        pursuit_move(s, PURSUIT_ASKING);
        pursuit_ask(s, e, out);
    } else {
        pursuit_commit(s, e, out);
    }
}

/* Returns whether the home has answered the COMMIT, or no longer can. While ASKING, a PENDING may
 * answer only a question. */
static bool ends_commit_request(const struct pursuit *s, const struct call_event *e)
{
    const bool answers = e->kind == CALL_EVENT_RESULT &&
                         (s->state == PURSUIT_SENT || e->result->result.status != ASSENT_PENDING);
    return e->node == s->config.head.home.node && (answers || e->kind == CALL_EVENT_DOWN);
}

void pursuit_step(struct pursuit *s, const struct call_event *e, struct call_effects *out)
{
    *out = (struct call_effects){0};
    if (s->state == PURSUIT_DONE)
        return;
    if (ends_commit_request(s, e))
        s->home_owes = false;
    if (s->state == PURSUIT_COMMITTED) {
        pursuit_committed(s, e);
        return;
    }
    switch (e->kind) {
    case CALL_EVENT_BEGIN:
        pursuit_begin(s, e, out);
        break;
    case CALL_EVENT_UP:
        pursuit_up(s, e, out);
        break;
    case CALL_EVENT_DOWN:
        pursuit_down(s, e, out);
        break;
    case CALL_EVENT_RESULT:
        pursuit_result(s, e);
        break;
    case CALL_EVENT_UNSENT:
        pursuit_unsent(s, e);
        break;
    case CALL_EVENT_TICK:
        pursuit_tick(s, e, out);
        break;
    case CALL_EVENT_CLOSE:
        pursuit_finish(s, s->may_have_left || s->config.question ? ASSENT_UNKNOWN : ASSENT_CLOSED);
        break;
    }
}
