/* sim [SEEDS [FIRST]]: that many runs of world.h must pass, and each mutant must fail one. */
#define ASSENT_MUTANTS 1 /* The linter does not get this flag from the Makefile. */

#include <stdio.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/points/world.h"

#define MUTANT_SEEDS 5000

enum mutant mutant_active;

static unsigned long commits, points;

void sim_after(struct world *w, uint64_t delay_us, struct action a)
{
    struct action *added = xmalloc(sizeof *added), *later;
    *added = a;
    added->at_us = w->now_us + delay_us;
    TAILQ_FOREACH (later, &w->actions, link) {
        if (later->at_us > added->at_us) {
            TAILQ_INSERT_BEFORE(later, added, link);
            return;
        }
    }
    TAILQ_INSERT_TAIL(&w->actions, added, link);
}

uint64_t sim_latency_us(struct world *w)
{
    return 1 + below(w, fault(w, 150) ? 200000 : below(w, 8) == 0 ? 8000 : 1500);
}

/* The network can lose, repeat and reorder messages. */
static void transmit(struct world *w, struct action a)
{
    for (uint64_t copies = fault(w, 60) ? 2 * below(w, 2) : 1; copies > 0; copies--) {
        msg_ref(a.msg);
        sim_after(w, sim_latency_us(w), a);
    }
    msg_unref(a.msg);
}

void sim_send_to(struct database *db, struct msg *m)
{
    transmit(db->w, (struct action){.run = node_receive, .db = db, .msg = m});
}

void sim_send_from(struct database *db, struct msg *m)
{
    const bool of_point = m->type == MSG_READ_RESULT && m->read_result.request > TXNS;
    transmit(db->w,
             (struct action){.run = of_point ? caller_receive : load_receive, .db = db, .msg = m});
}

void sim_send_read(struct database *db, uint64_t request, const struct op *op)
{
    struct msg *m = msg_new(MSG_READ, NULL);
    m->read.request = request;
    m->read.ops = ops_encode(op, 1);
    sim_send_to(db, m);
}

static void advance(struct world *w)
{
    struct action *a = TAILQ_FIRST(&w->actions);
    struct database *due = &w->db[node_deadline_us(&w->db[1]) < node_deadline_us(&w->db[0])];
    if (a == NULL || node_deadline_us(due) <= a->at_us) {
        w->now_us = MAX(w->now_us, node_deadline_us(due));
        node_step(due, (struct event){.kind = EVENT_TICK});
        return;
    }
    TAILQ_REMOVE(&w->actions, a, link);
    w->now_us = a->at_us;
    if (a->incarnation == 0 || a->incarnation == a->db->incarnation)
        a->run(w, a);
    msg_unref(a->msg);
    free(a);
}

static void check_point(struct world *w, const struct point *p)
{
    uint64_t uses[DATABASES] = {0}, earlier = 0;
    for (int i = 0; i < TXNS; i++) {
        const struct txn *t = &w->txn[i];
        if (t->outcome.kind == OUTCOME_COMMITTED && t->outcome.commit_ts <= p->ts)
            earlier |= UINT64_C(1) << i;
        for (int d = 0; d < DATABASES; d++)
            uses[d] |= (uint64_t)(t->share[d].kind != UNUSED) << i;
    }
    const uint64_t seen = p->seen[0] | p->seen[1];
    require(w, (p->seen[0] & uses[1]) == (p->seen[1] & uses[0]),
            "a point shows half a transaction");
    require(w, (p->decided & ~seen) == 0, "a point lacks a commit from before its request");
    require(w, (seen & ~earlier) == 0, "a point shows a commit above its timestamp");
    require(w, (earlier & ~seen) == 0, "a point lacks a commit up to its timestamp");
}

static void check(struct world *w)
{
    for (int i = 0; i < w->points; i++)
        check_point(w, &w->point[i]);
    points += (unsigned long)w->points;
    require(w, w->healed_points == CALLERS, "a requester gets no point after the faults");
    for (const struct txn *t = w->txn; t < w->txn + TXNS; t++) {
        const bool committed = t->outcome.kind == OUTCOME_COMMITTED;
        commits += committed;
        for (const struct share *s = t->share; s < t->share + DATABASES; s++)
            require(w,
                    s->kind == UNUSED || (s->settled && s->state != PREPARED &&
                                          (s->state == COMMITTED) == committed),
                    "a transaction does not finish as decided");
    }
}

static void clean_up(struct world *w)
{
    struct action *a, *next;
    for (struct database *db = w->db; db < w->db + DATABASES; db++) {
        node_stop(db);
        for (int i = 0; i < RECORDS; i++)
            blob_unref(db->log[i].body);
    }
    for (int i = 0; i < CALLERS; i++)
        requester_free(&w->caller[i].requester);
    TAILQ_FOREACH_SAFE (a, &w->actions, link, next) {
        msg_unref(a->msg);
        free(a);
    }
}

/* Returns the first violation, or NULL. */
static const char *run_seed(uint64_t seed)
{
    static struct world w;
    w = (struct world){.now_us = 1, .requests = TXNS, .faulty = seed % 4 != 0};
    prng_seed(&w.prng, seed);
    w.usual = (enum share_kind)(PLAIN + below(&w, SHARE_KINDS - PLAIN));
    TAILQ_INIT(&w.actions);
    for (int d = 0; d < DATABASES; d++) {
        w.db[d] = (struct database){.w = &w, .index = d, .ahead_ms = below(&w, 200)};
        node_start(&w.db[d]);
    }
    for (struct txn *t = w.txn; t < w.txn + TXNS; t++)
        sim_after(&w, below(&w, LOAD_US), (struct action){.run = load_begin, .txn = t});
    for (struct caller *c = w.caller; c < w.caller + CALLERS; c++)
        sim_after(&w, below(&w, LOAD_US / 8), (struct action){.run = caller_begin, .caller = c});
    while (w.now_us < END_US && w.violation == NULL)
        advance(&w);
    check(&w);
    clean_up(&w);
    return w.violation;
}

static bool is_found(enum mutant mutant, const char *name)
{
    const char *violation = NULL;
    int seed = 0;
    mutant_active = mutant;
    while (violation == NULL && seed < MUTANT_SEEDS)
        violation = run_seed((uint64_t)++seed);
    printf("%-28s seed %4d: %s\n", name, seed, violation == NULL ? "NOT FOUND" : violation);
    return violation != NULL;
}

int main(int argc, char **argv)
{
    unsigned long seeds = argc > 1 ? strtoul(argv[1], NULL, 10) : 1000, failed = 0, all = seeds;
    const unsigned long first = argc > 2 ? strtoul(argv[2], NULL, 10) : 1;
    for (unsigned long seed = first; seed < first + seeds; seed++) {
        const char *violation = run_seed(seed);
        if (violation != NULL && failed++ < 10)
            printf("seed %lu: %s\n", seed, violation);
    }
    printf("%lu commits, %lu points\n", commits, points);
#define FIND(name, what) all++, failed += !is_found(MUTANT_##name, #name);
    POINT_MUTANT_MAP(FIND)
    printf("%lu passed, %lu failed\n", all - failed, failed);
    return failed != 0;
}
