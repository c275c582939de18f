/* The clients. Each request goes through an entrance and the retry loop, as in libassent. */
#include <sys/param.h>

#include "lib/wire/ops_codec.h"
#include "tests/sim/overload/peak.h"

#define GATEWAY_COMMIT_US  2500u
#define GATEWAY_REFUSAL_US 25u

static void try(struct world *w, const struct action *a);

struct attempt *peak_attempt(const struct peak *peak, const struct txid *txid)
{
    struct attempt *found;
    HASH_FIND(hh, peak->attempts, txid, sizeof *txid, found);
    return found;
}

static struct blob *statement(const struct request *r, enum contention contention)
{
    const struct sql_key key = sql_key_of("db");
    struct writer text = {0}, encoded = {0};
    writer_format(&text, "UPDATE %s SET n = 0 WHERE id = %llu",
                  r->stream->light ? "light" : "heavy",
                  contention == ON_ROW ? 0 : (unsigned long long)r->retry.began_us);
    sql_statement_write(&encoded, writer_view(&text), 1, NULL, 0);
    const struct op op[] = {
        {.kind = OP_SQL, .key = bytes_of_text(key.text), .value = writer_view(&encoded)},
        {.kind = OP_GUARD, .key = bytes_of_text("g")}};
    struct blob *ops = ops_encode(op, contention == ON_GUARD ? 2 : 1);
    writer_free(&text);
    writer_free(&encoded);
    return ops;
}

static void end_attempt(struct world *w, struct request *r, assent_status status,
                        struct overload overload)
{
    uint64_t wait_us;
    if (status == ASSENT_OK) {
        retry_earn(&r->retry, w->now_us);
    } else if (retry_next(&r->retry, status, w->now_us, &wait_us) &&
               retry_afford(&r->retry, status, overload, w->now_us, &wait_us)) {
        sim_after(w, wait_us, (struct action){.run = try, .arg = r});
        return;
    }
    r->status = status;
    r->ended_us = w->now_us;
    fair_queue_leave(&w->peak->intake.queue, &r->pass, w->now_us);
    if (r->stream->interval_us == 0 && w->now_us < r->stream->until_us)
        sim_after(w, status == ASSENT_OK ? sim_latency_us(w) : SECOND_US / 50,
                  (struct action){.run = peak_request, .arg = r->stream});
}

static void try(struct world *w, const struct action *a)
{
    struct peak *peak = w->peak;
    struct request *r = a->arg;
    struct node *home = &w->node[r->home];
    const struct closure *closure = entrance_closure(&peak->entrance[r->home - 1], r->stream->light,
                                                     r->retry.deadline_us, w->now_us);
    if (closure != NULL) {
        end_attempt(w, r, ASSENT_OVERLOADED, closure->overload);
        return;
    }
    struct attempt *attempt = xcalloc(1, sizeof *attempt);
    attempt->txid = txid_make(wall_ms(w), 0, prng_u64(&w->prng));
    attempt->request = r;
    HASH_ADD(hh, peak->attempts, txid, sizeof attempt->txid, attempt);
    struct msg *m =
        msg_new(MSG_COMMIT, &(struct tx_head){.txid = attempt->txid,
                                              .home = {home->id, home->incarnation},
                                              .epoch = coordinator_map(home->coordinator)->number});
    m->commit = (struct msg_commit){
        .priority_ms = r->retry.priority_ms,
        .timeout_ms = retry_left_ms(&r->retry, w->now_us) / 8 * 7 + 1,
        .participants = {2, {SHOP, coordinator_owner(home)}},
        .ops = {statement(r, ON_NOTHING),
                statement(r, r->stream->light ? ON_NOTHING : peak->limits.contention)}};
    r->sent++;
    r->sent_us = w->now_us;
    net_request(home, m);
}

static void hear(struct world *w, const struct action *a)
{
    struct request *r = a->arg;
    const struct msg_result *m = &a->msg->result;
    entrance_hears(&w->peak->entrance[r->home - 1], r->stream->light, m->culprit, m->cause.overload,
                   (struct time_limit){r->sent_us, r->retry.deadline_us, false}, w->now_us);
    if (m->status == ASSENT_TIMED_OUT)
        retry_spare(&r->retry, w->now_us - r->retry.began_us);
    end_attempt(w, r, m->status, m->cause.overload);
}

void peak_hears(struct world *w, struct msg *m)
{
    struct attempt *a = m->type == MSG_RESULT ? peak_attempt(w->peak, &m->head.txid) : NULL;
    if (a == NULL || a->answered)
        return;
    a->answered = true;
    sim_after(w, w->peak->lag_us,
              (struct action){.run = hear, .arg = a->request, .msg = msg_ref(m)});
}

static void turn_away(struct world *w, const struct action *a)
{
    end_attempt(w, a->arg, ASSENT_OVERLOADED, (struct overload){.at = BOTTLENECK_GATEWAY});
}

static void end_wait(struct world *w, struct request *r, uint64_t *turn_us)
{
    const bool refused = r->pass.state == PASS_NONE;
    *turn_us += refused ? GATEWAY_REFUSAL_US : GATEWAY_COMMIT_US;
    sim_after(w, *turn_us, (struct action){.run = refused ? turn_away : try, .arg = r});
}

/* One turn of the gateway's loop. It does not know how long a request has been in its socket. */
static void turn(struct world *w, const struct action *a)
{
    struct peak *peak = w->peak;
    uint64_t turn_us = 0;
    intake_turn(&peak->intake);
    for (const struct pass *p; (p = intake_next(&peak->intake, w->now_us)) != NULL;)
        end_wait(w, p->owner, &turn_us);
    for (struct request *r; (r = peak->unread) != NULL; peak->unread = r->next_unread) {
        const uint64_t deadline_us = w->now_us + r->stream->timeout_ms * UINT64_C(1000);
        r->pass = (struct pass){.owner = r, .limit = {w->now_us, deadline_us, false}};
        if (intake_enter(&peak->intake, &r->pass, r->stream->light, w->now_us) != PASS_WAITING)
            end_wait(w, r, &turn_us);
    }
    peak->turning = turn_us > 0;
    if (peak->turning)
        sim_after(w, turn_us, *a);
}

static void pass_gateway(struct world *w, struct request *r)
{
    struct peak *peak = w->peak;
    *(peak->unread == NULL ? &peak->unread : &peak->last_unread->next_unread) = r;
    peak->last_unread = r;
    if (!peak->turning)
        sim_after(w, 0, (struct action){.run = turn});
    peak->turning = true;
}

/* The intervals have a geometric distribution, so the arrivals are almost a Poisson process. */
static uint64_t next_interval_us(struct world *w, uint64_t mean_us)
{
    uint64_t steps = 1;
    while (below(w, 16) != 0)
        steps++;
    return MAX(steps * mean_us / 16, 1);
}

void peak_request(struct world *w, const struct action *a)
{
    struct peak *peak = w->peak;
    struct stream *stream = a->arg;
    if (w->now_us >= stream->until_us)
        return;
    struct request *r = xmalloc(sizeof *r);
    *r = (struct request){.earlier = peak->latest,
                          .stream = stream,
                          .status = ASSENT_UNKNOWN,
                          .home = (node_id)(1 + below(w, peak->limits.homes))};
    peak->latest = r;
    retry_begin(&r->retry, RETRY_SPARE_END, stream->timeout_ms, w->now_us, wall_ms(w),
                prng_u64(&w->prng));
    r->retry.budget = &peak->budget[r->home - 1];
    if (stream->interval_us != 0)
        sim_after(w, next_interval_us(w, stream->interval_us), *a);
    if (peak->limits.contention == ON_GATEWAY)
        pass_gateway(w, r);
    else
        try(w, &(struct action){.arg = r});
}

void peak_free(struct peak *peak)
{
    struct attempt *a = peak->attempts, *next;
    HASH_CLEAR(hh, peak->attempts);
    for (; a != NULL; a = next) {
        next = a->hh.next;
        free(a);
    }
    for (struct request *r; (r = peak->latest) != NULL; free(r)) {
        fair_queue_leave(&peak->intake.queue, &r->pass, 0);
        peak->latest = r->earlier;
    }
}
