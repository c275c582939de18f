/* Blocks that lock rows in any order, wait, and report to the participants through a gateway's real
 * search. The servers' lock tables are modelled here, so the oracle knows the true wait-for graph.
 * Every cycle must end, and a victim must be the youngest block of a cycle between databases. */
#include "lib/protocol/sql/deadlock.h"
#include "tests/sim/databases/world.h"

#define ACTORS      8
#define ROWS        3
#define STEPS_MAX   4
#define REQUESTS    (ACTORS * STEPS_MAX)
#define PATIENCE_US (12 * SECOND_US) /* Without faults, some lock changes hands this often. */

/* The requests of all rows are in one array, in their order of arrival. */
struct request {
    struct block *block;
    enum side side;
    uint64_t row, number;
    bool is_shared;
};

/* A transaction of one actor. One with a single database is no block, and sends no reports. */
struct block {
    struct block *earlier;
    struct txid id;
    uint64_t session[SIDES], stamp[SIDES]; /* It gives a session back when it has prepared. */
    struct sql_name branch[SIDES];
    bool is_prepared[SIDES];
    int steps;
    struct request last; /* With `retries`, the next step repeats this request. */
    bool retries, reports, wants_edges, has_ended;
    bool may_be_victim; /* It has been the youngest block of a cycle between the databases. */
};

struct round {
    struct round *earlier;
    struct block *block;
    struct deadlock_search search;
    struct waits_report report[SIDES];
    uint64_t began_us;
    int awaited;
};

static struct {
    struct block *latest;
    struct round *round;
    struct request request[REQUESTS];
    int requests, running;
    uint64_t numbers, until_us, changed_us;
    uint32_t busy[SIDES]; /* Each session of the pools has a bit. */
} locks;

/* NOLINTBEGIN(bugprone-macro-parentheses): `each` is the name that the loop declares. */
#define EACH_REQUEST(each)                                                                         \
    for (struct request *each = locks.request; each < locks.request + locks.requests; each++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- the true graph ---- */

static bool waits_for(const struct request *waiter, const struct request *holder)
{
    return holder < waiter && holder->side == waiter->side && holder->row == waiter->row &&
           !(holder->is_shared && waiter->is_shared);
}

static struct request *wait_of(const struct block *b)
{
    EACH_REQUEST(waiter)
    EACH_REQUEST(holder)
    if (waiter->block == b && waits_for(waiter, holder))
        return waiter;
    return NULL;
}

/* Looks for a path to `to`. `sides` has a bit for each database on the path so far, and must end as
 * `wanted`. A path must not change its database at a younger block. Within one database, such a
 * block passes for a plain session until it has reported. */
/* NOLINTNEXTLINE(misc-no-recursion): a path has at most ACTORS blocks. */
static bool reaches(const struct block *from, const struct block *to, unsigned sides,
                    unsigned wanted, int depth)
{
    const struct request *wait = wait_of(from);
    if (wait == NULL || depth == ACTORS || (1U << wait->side & wanted) == 0)
        return false;
    sides |= 1U << wait->side;
    EACH_REQUEST(r)
    {
        const struct request *next = waits_for(wait, r) ? wait_of(r->block) : NULL;
        const bool is_younger = txid_compare(&r->block->id, &to->id) > 0;
        if (next != NULL && !(is_younger && next->side != r->side) &&
            (r->block == to ? sides == wanted : reaches(r->block, to, sides, wanted, depth + 1)))
            return true;
    }
    return false;
}

void deadlocks_sample(enum side side, struct job *job)
{
    struct sample_job *sample = job_sample(job);
    const bool names = bed.server[side].flavour == SERVER_POSTGRESQL;
    sample->waits.len = sample->prepared.len = 0;
    sample->is_outdated = !names && fault(10);
    for (const struct block *b = locks.latest; b != NULL && !names; b = b->earlier)
        if (b->is_prepared[side] && !b->has_ended)
            writer_raw(&sample->prepared, &b->branch[side], sizeof(struct sql_name));
    EACH_REQUEST(waiter)
    {
        EACH_REQUEST(holder)
        {
            if (waiter->side != side || !waits_for(waiter, holder))
                continue;
            const struct block *b = holder->block;
            struct lock_wait wait = {waiter->block->session[side], b->session[side], waiter->number,
                                     .is_prepared = b->is_prepared[side]};
            if (wait.is_prepared && names)
                wait.holder_name = b->branch[side];
            if (!names)
                wait.instance += holder->number << 32;
            writer_raw(&sample->waits, &wait, sizeof wait);
        }
    }
}

/* ---- the applications ---- */

static void begin(void *unused);
static void step(void *block);

static uint64_t think_us(void)
{
    return below(one_in(12) ? 3 * SECOND_US : one_in(2) ? 600000 : 20000);
}

/* Removes one request of the block, or with 0 all, and wakes those that now have their lock. */
static void release(const struct block *b, uint64_t number)
{
    struct block *waiting[REQUESTS];
    int n = 0, kept = 0;
    EACH_REQUEST(r)
    if (r->block != b && wait_of(r->block) == r)
        waiting[n++] = r->block;
    EACH_REQUEST(r)
    if (r->block != b || (number != 0 && r->number != number))
        locks.request[kept++] = *r;
    locks.requests = kept;
    locks.changed_us = NOW_US;
    while (n-- > 0)
        if (wait_of(waiting[n]) == NULL)
            testbed_after(think_us(), step, waiting[n]);
}

static void give_back(struct block *b, enum side side)
{
    locks.busy[side] &= ~(1U << b->session[side]);
    b->session[side] = 0;
}

static void end(void *block)
{
    struct block *b = block;
    if (b->has_ended)
        return;
    b->has_ended = true;
    locks.running--;
    release(b, 0);
    give_back(b, SHOP);
    give_back(b, LEDGER);
    testbed_after(below(30000), begin, NULL);
}

/* The application has a lock timeout, returns to a savepoint, and tries again or continues. */
static void time_out(void *number)
{
    EACH_REQUEST(r)
    {
        struct block *b = r->block;
        if (r->number == (uintptr_t)number && wait_of(b) == r) {
            b->retries = one_in(2) && NOW_US < locks.until_us;
            b->last = *r;
            release(b, r->number);
            testbed_after(below(400000), step, b);
            return;
        }
    }
}

/* A server finds its own cycles, and takes as long as PostgreSQL with a raised deadlock_timeout. */
static void check_locally(void *block)
{
    const struct request *wait = wait_of(block);
    if (wait != NULL && reaches(block, block, 0, 1U << wait->side, 0))
        end(block);
}

/* The last lock can be one for which a prepare waits, after the other database has prepared.
 * Nothing names such a holder in MariaDB if several are prepared, so its timeout ends it. */
static void prepare(struct block *b, enum side side)
{
    b->is_prepared[side] = true;
    give_back(b, side);
    if (bed.server[side].flavour != SERVER_POSTGRESQL)
        testbed_after(PATIENCE_US / 2, end, b);
}

static void step(void *block)
{
    struct block *b = block;
    if (b->has_ended || b->steps == 0) {
        end(b);
        return;
    }
    const enum side side = b->reports && !b->retries ? (enum side)below(SIDES) : b->last.side;
    const struct request next = {b, side, b->retries ? b->last.row : below(ROWS), ++locks.numbers,
                                 one_in(5)};
    b->steps -= !b->retries;
    b->retries = false;
    EACH_REQUEST(r)
    {
        if (r->block == b && r->side == side && r->row == next.row) {
            testbed_after(think_us(), step, b);
            return;
        }
    }
    if (b->steps == 0 && b->reports && one_in(3))
        prepare(b, side == SHOP ? LEDGER : SHOP);
    locks.request[locks.requests++] = next;
    locks.changed_us = NOW_US;
    if (wait_of(b) == NULL) {
        testbed_after(think_us(), step, b);
        return;
    }
    EACH_REQUEST(r)
    r->block->may_be_victim |= reaches(r->block, r->block, 0, 3, 0);
    testbed_after(3 * SECOND_US, check_locally, b);
    if (one_in(3)) /* NOLINTNEXTLINE(performance-no-int-to-ptr) */
        testbed_after(below(3 * SECOND_US / 2), time_out, (void *)(uintptr_t)next.number);
}

/* ---- their reports ---- */

static void report(void *block);

/* The answer takes time to reach the application. */
static void take_verdict(void *round)
{
    struct round *r = round;
    struct block *b = r->block;
    b->wants_edges = deadlock_is_possible(&r->search);
    if (deadlock_find(&r->search) != 0) {
        sim_say(&rig.sim, "block %s is the victim of a deadlock", sim_txid(&b->id).text);
        require(b->may_be_victim, NULL, "a block is cancelled that is not a cycle's youngest");
        end(b);
    }
    testbed_after(deadlock_pause_ms(&r->search) * UINT64_C(1000), report, b);
}

static void on_answer(struct call *call)
{
    struct round *r = call->arg;
    const enum side side = bed.process[call->read.config.replica[0]].side;
    r->block->stamp[side] = deadlock_add(&r->search, (node_id)(side + 1),
                                         value_of(call->read.results), NOW_US - r->began_us);
    if (--r->awaited == 0)
        testbed_after(latency_us(), take_verdict, r);
}

static void forward(void *round)
{
    struct round *r = round;
    struct client *c = &world.client[below(2)];
    const node_id owner = application_owner(c);
    r->began_us = NOW_US;
    for (enum side side = 0; side < SIDES; side++) {
        struct writer value = {0};
        const struct sql_key key = testbed_key(side, NULL);
        waits_report_write(&value, &r->report[side]);
        client_read(c,
                    ops_encode(&(struct op){.kind = OP_WAITS,
                                            .key = bytes_of_text(key.text),
                                            .value = writer_view(&value)},
                               1),
                    &(struct client_reading){.level = READ_EVENTUAL,
                                             .node = side == SHOP ? SHOP_NODE : owner},
                    SECOND_US, on_answer, r);
        writer_free(&value);
    }
}

static void report(void *block)
{
    struct block *b = block;
    if (b->has_ended)
        return;
    struct round *r = xmalloc(sizeof *r);
    *r = (struct round){locks.round, b, .search.block = b->id, .awaited = SIDES};
    locks.round = r;
    for (enum side side = 0; side < SIDES; side++)
        r->report[side] = (struct waits_report){b->id, b->session[side], b->branch[side],
                                                b->stamp[side], .wants_edges = b->wants_edges};
    testbed_after(one_in(8) ? below(SECOND_US) : latency_us(), forward, r);
}

static void begin(void *unused)
{
    (void)unused;
    if (NOW_US >= locks.until_us)
        return;
    struct block *b = xmalloc(sizeof *b);
    *b = (struct block){locks.latest, txid_make(WALL_MS, WAITS_BLOCK_ROUTE, below(UINT64_MAX)),
                        .steps = 1 + (int)below(STEPS_MAX), .last.side = (enum side)below(SIDES),
                        .reports = !one_in(6)};
    locks.latest = b;
    locks.running++;
    for (enum side side = 0; side < SIDES; side++) {
        b->session[side] = (uint64_t)__builtin_ctz(~(locks.busy[side] | 1));
        locks.busy[side] |= 1U << b->session[side];
        b->branch[side] = sql_name_of(rig.cluster->id, (node_id)(SHOP_NODE + side), &b->id);
    }
    testbed_after(think_us(), step, b);
    if (b->reports)
        testbed_after(SECOND_US, report, b);
}

void deadlocks_begin(uint64_t until_us)
{
    locks.until_us = until_us;
    for (int i = 0; i < ACTORS; i++)
        testbed_after(below(SECOND_US), begin, NULL);
}

void deadlocks_finish(void)
{
    const uint64_t recovered_us = NOW_US;
    while (locks.running > 0 && !rig.sim.failed) {
        sim_run_for(&rig.sim, SECOND_US);
        require(NOW_US < MAX(locks.changed_us, recovered_us) + PATIENCE_US, NULL,
                "a deadlock does not end");
    }
}

void deadlocks_free(void)
{
    for (struct block *b; (b = locks.latest) != NULL; free(b))
        locks.latest = b->earlier;
    for (struct round *r; (r = locks.round) != NULL; free(r)) {
        locks.round = r->earlier;
        deadlock_free(&r->search);
    }
    memset(&locks, 0, sizeof locks);
}
