/* Applications that take one consistent point after another with the real requester, and may stall
 * or die. A snapshot of a server is a position in its log. */
#include "clients/c/point/requester.h"
#include "lib/base/mutant.h"
#include "tests/sim/databases/world.h"

#define LIMIT_US (has(POINTS) ? UINT64_C(150000) : 3 * SECOND_US)

/* Its members are the ledger, and perhaps the shop. */
struct point {
    struct point *earlier;
    struct requester requester;
    uint64_t began_us, series_until_us;
    uint64_t snapshot[SIDES], at_release[SIDES];
    size_t awaited, captured;
    node_id node;
    bool confirmed;
};

static struct point *latest;

static void proceed(struct point *p);

static void send_request(struct point *p, size_t i, const struct point_request *request,
                         void (*done)(struct call *call))
{
    const struct sql_key key = testbed_key(i == 0 ? LEDGER : SHOP, NULL);
    struct writer value = {0};
    point_request_write(&value, request);
    /* Only the requests for a hold get odd numbers. */
    world.client[2].last_request +=
        world.client[2].last_request % 2 == (request->step == POINT_HOLD);
    client_read(
        &world.client[2],
        ops_encode(&(struct op){.kind = OP_POINT,
                                .key = bytes_of_text(key.text),
                                .value = writer_view(&value)},
                   1),
        &(struct client_reading){.level = READ_EVENTUAL, .node = p->requester.member[i].node},
        has(POINTS) ? SECOND_US / 2 : 2 * SECOND_US, done, p);
    writer_free(&value);
}

/* Even without faults, transactions can deadlock across the databases until their timeout. */
static bool has_old_vote(node_id node)
{
    EACH_PART (p) {
        const uint64_t open_us = p->share->settled_us != 0 ? p->share->settled_us : NOW_US;
        if (p->node == node && p->share->vote == VOTE_PREPARED &&
            open_us >= p->share->received_us + LIMIT_US && open_us + LIMIT_US >= NOW_US)
            return true;
    }
    return false;
}

static void end_request(struct point *p)
{
    if (--p->awaited > 0)
        return;
    requester_advance(&p->requester, NOW_US, hlc_from_ms(WALL_MS + (fault(3) ? below(4000) : 0)));
    proceed(p);
}

static void on_reply(struct call *call)
{
    struct point *p = call->arg;
    const node_id node = call->read.config.replica[0];
    require(!has(CALM) || has(STANDBYS) || call->read.status == ASSENT_OK ||
                (p->requester.step <= POINT_HOLD && has_old_vote(node)),
            NULL, "a hold fails without a fault");
    requester_reply(&p->requester, node == SHOP_NODE,
                    fault(100) ? ASSENT_TIMED_OUT : call->read.status, value_of(call->read.results),
                    "it has failed");
    end_request(p);
}

void ignore_reply(struct call *call)
{
    (void)call;
}

/* The client library can repeat a request. */
static void begin_round(void *point)
{
    struct point *p = point;
    struct point_request request;
    application_owner(&world.client[2]);
    p->awaited = 1;
    for (size_t i = 0; i < p->requester.n; i++) {
        if (!requester_request(&p->requester, i, &request))
            continue;
        p->awaited++;
        if (fault(100))
            send_request(p, i, &request, ignore_reply);
        send_request(p, i, &request, on_reply);
    }
    end_request(p);
}

static void capture(void *point)
{
    struct point *p = point;
    struct requester *r = &p->requester;
    const size_t i = p->captured++;
    const enum side side = i == 0 ? LEDGER : SHOP;
    if (i == r->n) {
        p->at_release[SHOP] = bed.server[SHOP].position;
        p->at_release[LEDGER] = bed.server[LEDGER].position;
        requester_end(r, NOW_US);
        proceed(p);
        return;
    }
    p->snapshot[side] =
        r->marks ? strtoull((const char *)r->member[i].position->data + strlen("lsn "), NULL, 10)
                 : bed.server[side].position;
    if (MUTANT(POINT_RELEASES_EARLY))
        send_request(p, i,
                     &(struct point_request){
                         .step = POINT_RELEASE, .token = r->member[i].token, .ts = r->ts},
                     ignore_reply);
    testbed_after(below(fault(20) ? (has(POINTS) ? 400000 : 2500000) : 8000), capture, p);
}

static void proceed(struct point *p)
{
    const struct requester *r = &p->requester;
    const bool dies = has(POINTS) && fault(80); /* It leaves its holds behind. */
    if (!dies && r->step != 0) {
        testbed_after(r->round_us - NOW_US +
                          (r->step == POINT_POLL ? (NOW_US - p->began_us) / 16 : 0),
                      begin_round, p);
    } else if (!dies && r->status == ASSENT_OK && !r->ending) {
        testbed_after(latency_us(), capture, p);
    } else {
        const uint64_t pause_us = 15000 + below(has(STANDBYS) ? 300000 : 150000);
        p->confirmed = !dies && r->status == ASSENT_OK;
        world.pending--;
        if (NOW_US + pause_us < p->series_until_us)
            points_take(pause_us, p->series_until_us - NOW_US - pause_us, p->node);
    }
}

void points_take(uint64_t from_us, uint64_t for_us, node_id node)
{
    struct point *p = xmalloc(sizeof *p);
    struct requester *r = &p->requester;
    *p = (struct point){latest, .began_us = NOW_US + from_us,
                        .series_until_us = NOW_US + from_us + for_us, .node = node};
    latest = p;
    r->n = has(CALM) || one_in(4) != has(POINTS) ? SIDES : 1;
    r->member = xcalloc(SIDES, sizeof *r->member);
    r->member[0].node = node != 0 ? node : operator_owner()->self->id;
    r->member[1].node = SHOP_NODE;
    r->limit_ms = (uint32_t)(LIMIT_US / 1000);
    r->deadline_us = p->began_us + (has(POINTS) ? 2 * SECOND_US : 0);
    r->marks = has(POINTS) && node != 0;
    prng_seed(&r->prng, below(UINT64_MAX));
    requester_begin(r, p->began_us);
    world.pending++;
    proceed(p);
}

void points_answered(const struct process *p, const struct msg_read_result *m)
{
    struct point_report report;
    if (!point_report_read(value_of(m->results), &report) || report.wait_us != 0)
        return;
    require(!has(REPLACES) || p->id != bed.layout.seat[0] || !is_owed(p->id, false), NULL,
            "a point is granted while a committed part is prepared");
    if (m->request % 2 == 1)
        world.held_until_us[p->side] = NOW_US + LIMIT_US + 1;
    if (has(POINTS) && report.token == 0 && fault(30))
        machine_crash(p->machine, DISKS_LOSE_PROCESS);
}

/* Is called once the participant knows that the part is prepared. */
void points_check_hold(void *part)
{
    const struct part *p = part;
    const struct machine *m = rig_machine(p->node);
    if (p->share->storing || outcome_of(p->share) != OUTCOME_NONE || m->state != MACHINE_RUNNING ||
        m->starts != p->share->start)
        return;
    require(NOW_US <= world.held_until_us[p->side], p, "a vote is held beyond the limit");
    testbed_after(world.held_until_us[p->side] + 1 - NOW_US, points_check_hold, part);
}

/* Both parts of a transaction have one timestamp, so no point that passes shows only one. */
static void check_point(const struct point *point)
{
    EACH_PART (p) {
        if ((p->side == SHOP && point->requester.n == 1) || p->by_hand)
            continue;
        const struct attempt *a = p->share->attempt;
        const struct outcome outcome = oracle_outcome(rig.oracle, &a->txid);
        const bool earlier =
            outcome.kind == OUTCOME_COMMITTED && outcome.commit_ts <= point->requester.ts;
        const bool seen = p->position != 0 && p->position <= point->snapshot[p->side];
        require(seen || a->committed_us == 0 || a->committed_us >= point->began_us, p,
                "a point lacks a commit from before its request");
        require(seen || !earlier, p, "a point lacks a commit up to its timestamp");
        require(!seen || earlier, p, "a point shows a commit above its timestamp");
        require(seen || p->position == 0 || p->position > point->at_release[p->side], p,
                "a database commits during a point");
    }
}

void points_check_and_free(void)
{
    for (struct point *p; (p = latest) != NULL; free(p)) {
        latest = p->earlier;
        world.points += p->confirmed;
        if (p->confirmed)
            check_point(p);
        require(
            p->confirmed || !has(POINTS) ||
                ((!has(CALM) || has(STANDBYS)) && p->began_us < world.faults_until_us + SECOND_US),
            NULL, "a requester gets no point although there is no fault");
        requester_free(&p->requester);
    }
}
