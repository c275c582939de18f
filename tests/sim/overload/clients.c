/* The clients. Each request goes through an entrance and the retry loop, as in libassent. */
#include <sys/param.h>

#include "lib/protocol/sql/candidate.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/overload/peak.h"

#define GATEWAY_COMMIT_US  2500u
#define GATEWAY_REFUSAL_US 25u

struct peak peak;

static void try(void *request);

uint64_t peak_latency_us(void)
{
    return sim_between(&rig.sim, 1, sim_one_in(&rig.sim, 8) ? 8000 : 1500);
}

struct server_txn *peak_attempt(const struct txid *txid)
{
    return server_txn(&bed.server[SHOP], sql_name_of(rig.cluster->id, SHOP_NODE, txid).text);
}

static struct blob *statement(const struct request *r, enum side side)
{
    const enum contention contention =
        side == SHOP || r->stream->light ? ON_NOTHING : peak.limits.contention;
    const struct sql_key key = testbed_key(side, NULL);
    struct writer encoded = {0};
    char text[80];
    snprintf(text, sizeof text, "UPDATE %s SET n = 0 WHERE id = %llu",
             r->stream->light ? "light" : "heavy",
             contention == ON_ROW ? 0 : (unsigned long long)r->retry.began_us);
    sql_statement_write(&encoded, bytes_of_text(text), 1, NULL, 0);
    const struct op op[] = {
        {.kind = OP_SQL, .key = bytes_of_text(key.text), .value = writer_view(&encoded)},
        {.kind = OP_GUARD, .key = bytes_of_text("g")}};
    struct blob *ops = ops_encode(op, contention == ON_GUARD ? 2 : 1);
    writer_free(&encoded);
    return ops;
}

static void end_attempt(struct request *r, assent_status status, struct overload overload)
{
    uint64_t wait_us;
    if (status == ASSENT_OK) {
        retry_earn(&r->retry, rig.sim.now_us);
    } else if (retry_next(&r->retry, status, rig.sim.now_us, &wait_us) &&
               retry_afford(&r->retry, status, overload, rig.sim.now_us, &wait_us)) {
        testbed_after(wait_us, try, r);
        return;
    }
    r->status = status;
    r->ended_us = rig.sim.now_us;
    fair_queue_leave(&peak.intake.queue, &r->pass, rig.sim.now_us);
    if (r->stream->interval_us == 0 && rig.sim.now_us < r->stream->until_us)
        testbed_after(status == ASSENT_OK ? peak_latency_us() : SECOND_US / 50, peak_request,
                      r->stream);
}

static void try(void *request)
{
    struct request *r = request;
    const struct view *view = client_view(&peak.client);
    const struct closure *closure = entrance_closure(&peak.entrance[r->home - 1], r->stream->light,
                                                     r->retry.deadline_us, rig.sim.now_us);
    if (closure != NULL) {
        end_attempt(r, ASSENT_OVERLOADED, closure->overload);
        return;
    }
    r->awaited = txid_make(client_wall_ms(&peak.client), 0, prng_u64(&rig.sim.prng));
    peak_attempt(&r->awaited)->arg = r;
    struct msg *m = msg_new(
        MSG_COMMIT, &(struct tx_head){.txid = r->awaited,
                                      .home = {r->home, rig_machine(r->home)->start.incarnation},
                                      .set_hash = rig.cluster->set_hash,
                                      .epoch = view->map->number});
    m->commit =
        (struct msg_commit){.priority_ms = r->retry.priority_ms,
                            .timeout_ms = retry_left_ms(&r->retry, rig.sim.now_us) / 8 * 7 + 1,
                            .placement_hash = view->cluster->placement_hash,
                            .participants = {2, {SHOP_NODE, map_owner(view->map, FIRST_OWNER)}},
                            .ops = {statement(r, SHOP), statement(r, LEDGER)}};
    r->sent++;
    r->sent_us = rig.sim.now_us;
    net_send(&peak.client.end, addr_node(r->home), m);
    msg_unref(m);
}

static void hear(void *request)
{
    struct request *r = request;
    const struct msg_result *m = &r->answer;
    entrance_hears(&peak.entrance[r->home - 1], r->stream->light, m->culprit, m->cause.overload,
                   (struct time_limit){r->sent_us, r->retry.deadline_us, false}, rig.sim.now_us);
    if (m->status == ASSENT_TIMED_OUT)
        retry_spare(&r->retry, rig.sim.now_us - r->retry.began_us);
    end_attempt(r, m->status, m->cause.overload);
}

static void on_result(void *arg, struct client *c, node_id from, const struct msg *m)
{
    struct request *r = peak_attempt(&m->head.txid)->arg;
    (void)arg, (void)from;
    if (m->result.status == ASSENT_MAP_CHANGED)
        client_ask_map(c);
    if (!txid_equal(&r->awaited, &m->head.txid))
        return;
    r->awaited = (struct txid){0};
    r->answer = m->result;
    testbed_after(peak.lag_us, hear, r);
}

static void turn_away(void *request)
{
    end_attempt(request, ASSENT_OVERLOADED, (struct overload){.at = BOTTLENECK_GATEWAY});
}

static void end_wait(struct request *r, uint64_t *turn_us)
{
    const bool refused = r->pass.state == PASS_NONE;
    *turn_us += refused ? GATEWAY_REFUSAL_US : GATEWAY_COMMIT_US;
    testbed_after(*turn_us, refused ? turn_away : try, r);
}

/* One turn of the gateway's loop. It does not know how long a request has been in its socket. */
static void turn(void *arg)
{
    uint64_t turn_us = 0;
    intake_turn(&peak.intake);
    for (const struct pass *p; (p = intake_next(&peak.intake, rig.sim.now_us)) != NULL;)
        end_wait(p->owner, &turn_us);
    for (struct request *r; (r = peak.unread) != NULL; peak.unread = r->next_unread) {
        const uint64_t deadline_us = rig.sim.now_us + r->stream->timeout_ms * UINT64_C(1000);
        r->pass = (struct pass){.owner = r, .limit = {rig.sim.now_us, deadline_us, false}};
        if (intake_enter(&peak.intake, &r->pass, r->stream->light, rig.sim.now_us) != PASS_WAITING)
            end_wait(r, &turn_us);
    }
    peak.turning = turn_us > 0;
    if (peak.turning)
        testbed_after(turn_us, turn, arg);
}

/* The intervals have a geometric distribution, so the arrivals are almost a Poisson process. */
static uint64_t next_interval_us(uint64_t mean_us)
{
    uint64_t steps = 1;
    while (sim_below(&rig.sim, 16) != 0)
        steps++;
    return MAX(steps * mean_us / 16, 1);
}

void peak_request(void *arg)
{
    struct stream *stream = arg;
    if (rig.sim.now_us >= stream->until_us)
        return;
    struct request *r = xmalloc(sizeof *r);
    *r = (struct request){.earlier = peak.latest,
                          .stream = stream,
                          .status = ASSENT_UNKNOWN,
                          .home = (node_id)(1 + sim_below(&rig.sim, peak.limits.homes))};
    peak.latest = r;
    retry_begin(&r->retry, RETRY_SPARE_END, stream->timeout_ms, rig.sim.now_us,
                client_wall_ms(&peak.client), prng_u64(&rig.sim.prng));
    r->retry.budget = &peak.budget[r->home - 1];
    if (stream->interval_us != 0)
        testbed_after(next_interval_us(stream->interval_us), peak_request, stream);
    if (peak.limits.contention != ON_GATEWAY) {
        try(r);
        return;
    }
    *(peak.unread == NULL ? &peak.unread : &peak.last_unread->next_unread) = r;
    peak.last_unread = r;
    if (!peak.turning)
        testbed_after(0, turn, NULL);
    peak.turning = true;
}

void peak_open(const struct limits *limits)
{
    peak = (struct peak){.limits = *limits, .intake = intake_new()};
    rig_add_client(&peak.client, 0);
    peak.client.watch.result = on_result;
    client_start(&peak.client);
}

void peak_close(void)
{
    for (struct request *r; (r = peak.latest) != NULL; free(r)) {
        fair_queue_leave(&peak.intake.queue, &r->pass, 0);
        peak.latest = r->earlier;
    }
}
