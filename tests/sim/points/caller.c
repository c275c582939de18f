/* Programs that take one point after another with the real requester, and may stall or die. The
 * first one takes restore points. Each takes a last point after the faults have ended. */
#include "lib/base/mutant.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/points/world.h"

#define PATIENCE_US 2000000u
#define REPEAT_US   60000u

static void proceed(struct world *w, struct caller *c);

static void begin_later(struct world *w, struct caller *c)
{
    const bool rests = w->now_us >= LOAD_US && w->now_us < HEALED_US;
    sim_after(w, rests ? HEALED_US - w->now_us : 15000 + below(w, 150000),
              (struct action){.run = caller_begin, .caller = c});
}

void caller_begin(struct world *w, const struct action *a)
{
    struct caller *c = a->caller;
    struct requester *r = &c->requester;
    requester_free(r);
    *c = (struct caller){.began_us = w->now_us};
    *r = (struct requester){.n = DATABASES,
                            .member = xcalloc(DATABASES, sizeof *r->member),
                            .limit_ms = LIMIT_MS,
                            .deadline_us = w->now_us + PATIENCE_US,
                            .marks = c == w->caller};
    prng_seed(&r->prng, prng_u64(&w->prng));
    for (int i = 0; i < TXNS; i++)
        c->point.decided |= (uint64_t)(w->txn[i].outcome.kind == OUTCOME_COMMITTED) << i;
    requester_begin(r, w->now_us);
    proceed(w, c);
}

static void send_request(struct database *db, uint64_t number, const struct point_request *request)
{
    const struct sql_key key = sql_key_of("db");
    struct writer value = {0};
    point_request_write(&value, request);
    sim_send_read(db, number,
                  &(struct op){.kind = OP_POINT,
                               .key = bytes_of_text(key.text),
                               .value = writer_view(&value)});
    writer_free(&value);
}

static void end_round_if_answered(struct world *w, struct caller *c)
{
    if (c->awaited[0] != 0 || c->awaited[1] != 0)
        return;
    requester_advance(&c->requester, w->now_us,
                      hlc_from_ms(wall_ms(w) + (fault(w, 3) ? below(w, 4000) : 0)));
    proceed(w, c);
}

/* Even without faults, transactions can deadlock across the databases until their timeout. */
static bool has_old_vote(const struct database *db)
{
    for (const struct txn *t = db->w->txn; t < db->w->txn + TXNS; t++)
        if (t->share[db->index].vote.kind == VOTE_PREPARED &&
            t->open_ms >= txid_ms(&t->head.txid) + LIMIT_MS &&
            t->open_ms + LIMIT_MS >= wall_ms(db->w))
            return true;
    return false;
}

static void take_reply(struct caller *c, struct database *db, assent_status status,
                       struct bytes value)
{
    const bool may_refuse = c->requester.step <= POINT_HOLD && has_old_vote(db);
    require(db->w, db->w->faulty || status == ASSENT_OK || may_refuse,
            "a hold fails without a fault");
    c->awaited[db->index] = 0;
    requester_reply(&c->requester, (size_t)db->index, status, value, "it has failed");
    end_round_if_answered(db->w, c);
}

void caller_receive(struct world *w, const struct action *a)
{
    struct results results = {0};
    struct blob *encoded = a->msg->read_result.results;
    const bool has_value = encoded != NULL && results_decode(encoded, &results) == ASSENT_OK;
    for (struct caller *c = w->caller; c < w->caller + CALLERS; c++)
        if (c->awaited[a->db->index] == a->msg->read_result.request)
            take_reply(c, a->db, a->msg->read_result.status,
                       has_value ? results.result->value : bytes_of(NULL, 0));
    results_free(&results);
}

/* The client library repeats a request that has no reply, and eventually gives up. */
static void repeat(struct world *w, const struct action *a)
{
    struct point_request request;
    if (a->caller->awaited[a->db->index] != a->request)
        return;
    if (below(w, 2) == 0) {
        take_reply(a->caller, a->db, ASSENT_TIMED_OUT, bytes_of(NULL, 0));
        return;
    }
    requester_request(&a->caller->requester, (size_t)a->db->index, &request);
    send_request(a->db, a->request, &request);
    sim_after(w, REPEAT_US, *a);
}

static void begin_round(struct world *w, const struct action *a)
{
    struct caller *c = a->caller;
    struct point_request request;
    for (struct database *db = w->db; db < w->db + DATABASES; db++) {
        if (!requester_request(&c->requester, (size_t)db->index, &request))
            continue;
        c->awaited[db->index] = ++w->requests;
        send_request(db, w->requests, &request);
        sim_after(w, REPEAT_US,
                  (struct action){.run = repeat, .db = db, .caller = c, .request = w->requests});
    }
    end_round_if_answered(w, c);
}

static void capture(struct world *w, const struct action *a)
{
    struct caller *c = a->caller;
    struct requester *r = &c->requester;
    const int d = a->db->index;
    struct reader position = reader_of(blob_bytes(r->member[d].position));
    c->point.seen[d] = r->marks ? reader_u64(&position) : server_snapshot(a->db);
    c->point.ts = r->ts;
    if (MUTANT(POINT_RELEASES_EARLY))
        send_request(a->db, ++w->requests,
                     &(struct point_request){
                         .step = POINT_RELEASE, .token = r->member[d].token, .ts = r->ts});
    if (d + 1 < DATABASES) {
        sim_after(w, below(w, fault(w, 10) ? 400000 : 15000),
                  (struct action){.run = capture, .db = a->db + 1, .caller = c});
        return;
    }
    requester_end(r, w->now_us);
    proceed(w, c);
}

static void finish(struct world *w, struct caller *c)
{
    const bool confirmed = c->requester.status == ASSENT_OK;
    require(w, confirmed || w->faulty, "a requester gets no point without a fault");
    if (confirmed && w->points == POINTS_MAX)
        abort();
    if (confirmed)
        w->point[w->points++] = c->point;
    if (c->began_us < HEALED_US)
        begin_later(w, c);
    else
        w->healed_points += confirmed;
}

static void proceed(struct world *w, struct caller *c)
{
    const struct requester *r = &c->requester;
    if (fault(w, 80)) /* The program dies, and leaves its holds behind. */
        begin_later(w, c);
    else if (r->step != 0)
        sim_after(w, r->round_us - w->now_us, (struct action){.run = begin_round, .caller = c});
    else if (r->status == ASSENT_OK && !r->ending)
        sim_after(w, sim_latency_us(w), (struct action){.run = capture, .db = w->db, .caller = c});
    else
        finish(w, c);
}
