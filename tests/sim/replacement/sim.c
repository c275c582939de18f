/* sim [SEEDS [FIRST]]: that many runs of world.h must pass, and each mutant must fail one.
 * A single seed prints its events instead of searching for mutants. With --overload as the first
 * argument, it runs the trials of tests/sim/overload. */
#define ASSENT_MUTANTS 1 /* The linter does not get this flag from the Makefile. */

#include <stdio.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "tests/sim/replacement/world.h"

#define MUTANT_SEEDS 100000
#define HEAL_US      20000000u
#define LAST_US      2000000u
#define PAUSED_US    50000u

enum mutant mutant_active;
bool sim_traces;

static unsigned long commits, left, points;

void sim_trace(const struct node *n, const char *text)
{
    if (sim_traces)
        printf("%9.3f s  node %u: %s\n", (double)n->w->now_us / 1e6, n->id, text);
}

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
    return 1 + below(w, fault(w, 300) ? 300000 : below(w, 8) == 0 ? 8000 : 1500);
}

static void action_free(struct action *a)
{
    msg_unref(a->msg);
    job_free(a->copy);
    free(a);
}

static void advance(struct world *w)
{
    struct action *a = TAILQ_FIRST(&w->actions);
    struct node *due = &w->node[1];
    for (struct node *n = due + 1; n < w->node + NODES; n++)
        due = node_deadline_us(n) < node_deadline_us(due) ? n : due;
    if (node_deadline_us(due) <= a->at_us) {
        w->now_us = MAX(w->now_us, node_deadline_us(due));
        node_step(due, (struct event){.kind = EVENT_TICK});
        return;
    }
    TAILQ_REMOVE(&w->actions, a, link);
    w->now_us = a->at_us;
    if (a->node != NULL && a->node->paused) {
        sim_after(w, a->node->id == w->gone ? FOREVER_US : PAUSED_US - w->now_us % PAUSED_US, *a);
        free(a);
        return;
    }
    if (a->call != NULL
            ? gateway_awaits(a)
            : a->incarnation == 0 || (a->node->running && a->incarnation == a->node->incarnation))
        a->run(w, a);
    action_free(a);
}

void sim_run_until(struct world *w, uint64_t until_us)
{
    while (w->now_us < until_us && w->violation == NULL)
        advance(w);
}

/* After the retention time, an acceptor that has missed an outcome, or has lost it in a restart,
 * cannot recover it. Its word is needed if another coordinator is lost. */
static bool may_stay(const struct world *w, const struct transfer *t)
{
    bool complete = true;
    for (node_id id = 1; id <= COORDINATORS; id++)
        complete &= w->node[id].running && w->node[id].generation == 0;
    return t->ledger.reused ||
           (w->released && t->ledger.node == FIRST_OWNER &&
            (!w->standbys || txid_ms(&t->ledger.id) <= w->upgraded_ms)) ||
           (w->outlasted && !complete && w->restarted);
}

static void check(struct world *w, const struct transfer *t)
{
    const struct share *s = &t->ledger;
    commits += has_committed(t);
    left += s->state == PREPARED;
    if (s == w->sabotaged || s->lost)
        return;
    /* A former owner may run them, as long as they cannot commit. */
    require(w, !t->early || (w->standbys && !has_committed(t)),
            "statements run before an earlier commit with the same guard");
    require(w, !s->condemned || !has_committed(t), "a rollback was sent for a part that commits");
    require(w, !has_committed(t) || t->commit_ts > t->after, "a point lacks an earlier commit");
    for (const struct transfer *other = w->transfer; other < t; other++)
        require(w,
                other->id != t->id || !t->is_branch || !other->is_branch || !has_committed(t) ||
                    !has_committed(other),
                "an id commits twice");
    require(w, !w->standbys || shop_parts(t, PREPARED) == 0,
            "a part stays prepared in the other database");
    require(w, shop_parts(t, COMMITTED) <= 1, "a transfer commits twice");
    require(w, !s->reused || s->state == PREPARED, "a reused name is finished");
    if (s->state == PREPARED)
        require(w, s->listed && may_stay(w, t), "a part stays prepared");
    else if (shop_parts(t, PREPARED) == 0)
        require(w, (s->state == COMMITTED) == has_committed(t), "a transfer is half applied");
    require(w, s->state != COMMITTED || !t->is_branch || s->has_id_row,
            "a branch commits without evidence of its id");
}

void sim_begin(struct world *w)
{
    TAILQ_INIT(&w->actions);
    for (node_id id = 1; id < NODES; id++)
        w->node[id] = (struct node){.w = w, .id = id, .first_file = w->wanted};
    for (node_id id = 1; id <= FIRST_OWNER; id++)
        node_start(&w->node[id]);
    sim_after(w, 0, (struct action){.run = net_tend});
}

void sim_end(struct world *w)
{
    struct action *a, *next;
    for (node_id id = 1; id < NODES; id++)
        node_erase(&w->node[id]);
    TAILQ_FOREACH_SAFE (a, &w->actions, link, next)
        action_free(a);
    if (w->ids != NULL)
        callers_free(w);
}

static void describe(const struct world *w)
{
    for (const struct transfer *t = w->transfer; t < w->transfer + w->transfers; t++)
        if (t->ledger.state == PREPARED)
            printf("%s is prepared: named at %d ms, committed %d, returned %d\n",
                   t->ledger.name.text, (int)(txid_ms(&t->ledger.id) - WALL_MS), has_committed(t),
                   t->ledger.returned);
    printf("released %d, gone %u, astray %u, coordinator lost %d\n", w->released, w->gone,
           w->astray, w->loses_coordinator);
}

/* Some mutants need a rare plan, so the search for them skips the other plans. */
static bool suits_mutant(const struct world *w)
{
    if (mutant_active >= MUTANT_ID_ABORT_NOT_STORED || w->ids != NULL)
        return mutant_active == 0 ||
               (mutant_active >= MUTANT_ID_ABORT_NOT_STORED && w->ids != NULL);
    if (mutant_active == MUTANT_NAMES_BOUND_STAYS || mutant_active == MUTANT_NAMES_BOUND_TOO_LOW)
        return w->released;
    if (mutant_active == MUTANT_NAMES_BEYOND_FENCE || mutant_active == MUTANT_OWNER_VOTES_ON_FENCED)
        return w->bounces;
    if (mutant_active != 0 && w->standbys != (mutant_active >= MUTANT_NAMES_BEYOND_FENCE &&
                                              mutant_active <= MUTANT_STANDBY_REPORTS_MIXED))
        return false;
    if (mutant_active == MUTANT_NAMES_NOBODY_INQUIRES)
        return w->restarts_all && !w->loses_coordinator && !w->released && !w->owner_returns;
    if (mutant_active == MUTANT_NAMES_WAIT_FOR_ALL)
        return w->outlasted && w->loses_coordinator && !w->restarts_all && !w->released;
    if (mutant_active == MUTANT_NAMES_OF_NEWCOMER)
        return w->loses_coordinator;
    return mutant_active != MUTANT_SUCCESSOR_SURVEYS_EARLY || w->owner_returns;
}

/* Returns the first violation, or NULL. */
static const char *run_seed(uint64_t seed)
{
    static struct world w;
    w = (struct world){.now_us = 1,
                       .wanted.seat[0] = FIRST_OWNER,
                       .last_node = FIRST_OWNER,
                       .connections = seed % 5 == 0,
                       .standbys = seed % 2 == 0};
    prng_seed(&w.prng, seed);
    const bool gateways = seed % 3 == 0;
    w.released = below(&w, 8) == 0 && !gateways;
    w.sabotages = gateways && below(&w, 4) == 0;
    w.loses_commits = gateways && below(&w, 4) == 0;
    sim_begin(&w);
    w.faults_until_us = (w.standbys ? takeovers_plan : operator_plan)(&w);
    if (gateways)
        callers_plan(&w);
    if (!suits_mutant(&w)) {
        sim_end(&w);
        return NULL;
    }
    sim_run_until(&w, w.faults_until_us + HEAL_US);
    struct transfer *last = &w.transfer[w.transfers];
    load_begin(&w, NULL);
    sim_run_until(&w, w.now_us + LAST_US);
    if (gateways) {
        callers_ask_last(&w);
        sim_run_until(&w, w.now_us + LAST_US);
    }
    for (const struct transfer *t = w.transfer; t < w.transfer + w.transfers; t++)
        check(&w, t);
    require(&w, has_committed(last), "the last owner commits nothing");
    if (w.standbys)
        takeovers_check(&w);
    if (gateways)
        callers_check(&w);
    if (sim_traces)
        describe(&w);
    points += w.confirmed_points;
    sim_end(&w);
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
    if (argc > 1 && strcmp(argv[1], "--overload") == 0)
        return peak_main(argc > 2 ? strtoul(argv[2], NULL, 10) : 3,
                         argc > 3 ? strtoul(argv[3], NULL, 10) : 1);
    unsigned long seeds = argc > 1 ? strtoul(argv[1], NULL, 10) : 1000, failed = 0, all = seeds;
    const unsigned long first = argc > 2 ? strtoul(argv[2], NULL, 10) : 1;
    sim_traces = seeds == 1;
    for (unsigned long seed = first; seed < first + seeds; seed++) {
        const char *violation = run_seed(seed);
        if (violation != NULL && failed++ < 10)
            printf("seed %lu: %s\n", seed, violation);
    }
    printf("%lu commits, %lu points, %lu answers of gateways, %lu parts left to the operator\n",
           commits, points, callers_answers, left);
#define FIND(name, what) all++, failed += !is_found(MUTANT_##name, #name);
    if (failed == 0 && !sim_traces) { /* Otherwise any mutant might seem to be found. */
        REPLACEMENT_MUTANT_MAP(FIND)
        ID_MUTANT_MAP(FIND)
    }
    printf("%lu passed, %lu failed\n", all - failed, failed);
    return failed != 0;
}
