#include "participant/database/adapter/protocol/wait_graph.h"

#include "participant/database/adapter/queues/lock_queue.h"
#include "participant/database/adapter/state/running_blocks.h"
#include "participant/database/adapter/state/transaction.h"

/* InnoDB refreshes its list of lock waits only if nobody has read it for 100 ms. */
#define PAUSE_US         150000u
#define FAILURE_PAUSE_US 2000000u
#define PATIENCE_US      10000000u
#define OUTDATED_MAX     20         /* The operator is told after so many outdated samples. */
#define MISSING_US       600000000u /* The operator is told for this long about a false session. */
#define SLOW_MAX         2          /* The operator is told after so many slow samples in a row. */
#define SLOW_US          60000000u  /* That advice ends this long after the last of them. */

/* A block's vertex has the session under which the block has reported it. */
struct party {
    struct txid vertex;
    uint64_t session;
};

struct edge {
    struct {
        struct party waiter, holder;
        uint64_t instance;
    } key;
    uint64_t since_us; /* The first sample that had it ended at this time. */
    const struct lock_wait *wait;
};

struct wait_graph {
    struct job *job, *last; /* The sample that is under way, and the one that has given `edges`. */
    struct timer next, patience;
    uint64_t asked_us, last_us; /* When those two were submitted. */
    uint64_t not_before_us, missing_until_us, slow_until_us;
    struct writer edges; /* They are sorted by key. */
    const char *obstacle;
    uint32_t outdated, slow;
    bool is_wanted, has_tried;
};

/* ---- samples ---- */

void wait_graph_want_sample(struct adapter *a)
{
    struct wait_graph *g = a->wait_graph;
    g->is_wanted = true;
    g->next.kind = TIMER_SAMPLE;
    if (g->job == NULL && !g->next.set)
        timer_set(&a->timers, &g->next, MAX(a->now_us, g->not_before_us));
}

void wait_graph_try_sample(struct adapter *a)
{
    if (a->config.tries_sample && !a->wait_graph->has_tried && a->wait_graph->job == NULL)
        wait_graph_want_sample(a);
}

void wait_graph_sample(struct adapter *a)
{
    struct wait_graph *g = a->wait_graph;
    g->is_wanted = false;
    g->asked_us = a->now_us;
    g->job = job_new(JOB_SAMPLE, (struct sql_name){""});
    running_blocks_seek(a, job_sample(g->job));
    context_submit(a, g->job, &g->patience, a->now_us + PATIENCE_US);
}

/* Returns the session's mark if it has a reported one. A report of its number is then no proof,
 * because a pooler can have invented that number. */
static uint64_t as_reported(const struct adapter *a, const struct sample_job *sample,
                            uint64_t session)
{
    const struct found_session *found = (const struct found_session *)sample->found.data;
    if (MUTANT(DEADLOCK_IGNORES_MARKS))
        return session;
    if (MUTANT(DEADLOCK_NUMBER_BEATS_MARK) &&
        running_blocks_with(a, session, &(struct sql_name){""}) != NULL)
        return session;
    for (size_t i = 0; i < sample->found.len / sizeof *found; i++)
        if (found[i].session == session && found[i].reported >= WAITS_MARK_MIN)
            return found[i].reported;
    return session;
}

/* A prepared branch stands for its block and also for its transaction, because either can be what
 * keeps it from ending. Returns the number of parties. */
static int parties_of(struct adapter *a, const struct sample_job *sample, uint64_t session,
                      const struct sql_name *name, struct party out[2])
{
    const struct piece *piece = transactions_piece(a, name);
    const struct running_block *b = running_blocks_with(a, as_reported(a, sample, session), name);
    int n = 0;
    if (MUTANT(DEADLOCK_IGNORES_BRANCHES) && session == 0)
        b = NULL;
    if (b != NULL && b->first_us <= a->wait_graph->asked_us && (session == 0 || piece == NULL))
        out[n++] = (struct party){b->report.block, b->report.session};
    if (piece != NULL)
        out[n++] = (struct party){.vertex = piece->transaction->head.txid};
    if (n == 0)
        out[n++] = (struct party){.vertex = waits_session_vertex(a->config.self, session)};
    return n;
}

static int by_key(const void *a, const void *b)
{
    const struct edge *x = a, *y = b;
    return memcmp(&x->key, &y->key, sizeof x->key);
}

static struct edge *edges_of(const struct writer *edges, size_t *n)
{
    *n = edges->len / sizeof(struct edge);
    return (struct edge *)edges->data;
}

static void add_edges(struct adapter *a, const struct sample_job *sample,
                      const struct lock_wait *wait, struct writer *edges)
{
    struct party waiter[2], holder[2];
    size_t n;
    const struct edge *old = edges_of(&a->wait_graph->edges, &n);
    parties_of(a, sample, wait->waiter, &wait->waiter_name, waiter);
    for (int i = parties_of(a, sample, wait->holder, &wait->holder_name, holder); i-- > 0;) {
        struct edge edge = {{waiter[0], holder[i], wait->instance}, a->now_us, wait};
        if (MUTANT(DEADLOCK_WAITS_CONFUSED))
            edge.key.instance = 0;
        const struct edge *same = n == 0 ? NULL : bsearch(&edge, old, n, sizeof edge, by_key);
        if (same != NULL)
            edge.since_us = same->since_us;
        writer_raw(edges, &edge, sizeof edge);
    }
}

static void take_sample(struct adapter *a, struct job *job)
{
    struct wait_graph *g = a->wait_graph;
    struct sample_job *sample = job_sample(job);
    struct writer edges = {0};
    size_t n;
    lock_queue_reduce(sample);
    if (g->last != NULL)
        lock_queue_name_holders(sample, job_sample(g->last));
    for (size_t at = 0; at < sample->waits.len; at += sizeof(struct lock_wait))
        add_edges(a, sample, (const struct lock_wait *)(sample->waits.data + at), &edges);
    struct edge *edge = edges_of(&edges, &n);
    if (n > 0)
        qsort(edge, n, sizeof *edge, by_key);
    writer_free(&g->edges);
    job_free(g->last);
    g->edges = edges;
    g->last = job;
    g->last_us = g->asked_us;
    running_blocks_check(a, sample, g->asked_us);
}

/* A server that is in trouble rests for half as long as a sample has taken. Two participants of one
 * server would keep each other's samples outdated if both had one pause. */
static uint64_t pause_after(const struct adapter *a, const struct job *job, uint64_t took_us)
{
    if (job->status != ASSENT_OK)
        return FAILURE_PAUSE_US;
    if (MUTANT(DEADLOCK_SAMPLES_WITHOUT_REST))
        took_us = 0;
    return MIN(MAX(PAUSE_US, took_us / 2), FAILURE_PAUSE_US) +
           (job_sample(job)->is_outdated ? a->now_us % PAUSE_US : 0);
}

void wait_graph_sampled(struct adapter *a)
{
    struct wait_graph *g = a->wait_graph;
    struct job *job = g->job;
    const struct sample_job *sample = job_sample(job);
    const uint64_t took_us = a->now_us - g->asked_us;
    const bool is_slow = job->status == ASSENT_TIMED_OUT ||
                         (job->status == ASSENT_OK && took_us >= RUNNING_BLOCK_US);
    timer_clear(&a->timers, &g->patience);
    g->job = NULL;
    g->not_before_us = a->now_us + pause_after(a, job, took_us);
    g->slow = is_slow ? g->slow + 1 : 0;
    g->slow_until_us = g->slow >= SLOW_MAX ? a->now_us + SLOW_US : 0;
    if (job->status == ASSENT_OK || sample->obstacle != NULL) {
        g->has_tried = true;
        g->obstacle = sample->obstacle;
        g->outdated = sample->is_outdated ? g->outdated + 1 : 0;
    }
    if (job->status == ASSENT_OK && !sample->is_outdated)
        take_sample(a, job);
    else
        job_free(job);
    if (g->is_wanted)
        wait_graph_want_sample(a);
}

/* Returns no edges if the last sample is too old to say anything about the present. */
static const struct edge *current_edges(const struct adapter *a, size_t *n)
{
    const struct edge *edge = edges_of(&a->wait_graph->edges, n);
    if (a->now_us - a->wait_graph->last_us >= RUNNING_BLOCK_US)
        *n = 0;
    return edge;
}

/* ---- reports ---- */

static bool is_proven(const struct adapter *a, const struct edge *edge, const struct party *party)
{
    if (MUTANT(DEADLOCK_SESSION_NOT_PROVEN))
        return true;
    if (!waits_is_block(&party->vertex))
        return true;
    const struct running_block *b = running_blocks_find(a, &party->vertex, party->session);
    return b != NULL && b->proven_us >= edge->since_us;
}

static struct waits_answer answer_for(const struct adapter *a, const struct running_block *b)
{
    const struct wait_graph *g = a->wait_graph;
    const bool is_unseen = b != NULL && g->obstacle == NULL && g->last_us < b->first_us;
    struct waits_answer answer = {a->now_us, is_unseen, is_unseen,
                                  us_clamped(a->now_us - g->last_us)};
    size_t n;
    const struct edge *edge = current_edges(a, &n);
    for (size_t i = 0; i < n && b != NULL; i++) {
        answer.may_wait |= txid_equal(&edge[i].key.waiter.vertex, &b->report.block);
        answer.may_hold |= txid_equal(&edge[i].key.holder.vertex, &b->report.block);
    }
    return answer;
}

/* A block that has no session here only asks for the edges. */
void wait_graph_report(struct adapter *a, struct bytes value, const struct client_name *client,
                       const struct asker *asker)
{
    struct waits_report report;
    struct writer out = {0};
    size_t n;
    if (!waits_report_read(value, &report)) {
        context_answer(a, asker, ASSENT_MALFORMED, "the report of a block is malformed");
        return;
    }
    const bool is_here = report.session != 0 || *report.branch.text != '\0';
    const struct running_block *b = is_here ? running_blocks_hear(a, &report, client) : NULL;
    if (b != NULL)
        wait_graph_want_sample(a);
    if (b != NULL && b->missed_us != 0 && b->proven_us >= b->missed_us)
        a->wait_graph->missing_until_us = a->now_us + MISSING_US;
    const struct waits_answer answer = answer_for(a, b);
    const struct edge *edge = current_edges(a, &n);
    waits_answer_write(&out, &answer);
    for (size_t i = 0; i < n && report.wants_edges; i++)
        if (is_proven(a, &edge[i], &edge[i].key.waiter) &&
            is_proven(a, &edge[i], &edge[i].key.holder))
            waits_edge_write(&out, &(struct waits_edge){edge[i].key.waiter.vertex,
                                                        edge[i].key.holder.vertex,
                                                        us_clamped(a->now_us - edge[i].since_us)});
    effect_send(a->effects, asker->from, context_reply_value(asker, &out));
}

/* ---- what the operator sees ---- */

static const struct running_block *block_of(const struct adapter *a, const struct party *party)
{
    return running_blocks_find(a, &party->vertex, party->session);
}

static int by_waiter(const void *vertex, const void *edge)
{
    return txid_compare(vertex, &((const struct edge *)edge)->key.waiter.vertex);
}

/* Follows a chain of waits in this database to its last one. */
static const struct edge *last_of_chain(const struct edge *all, size_t n, const struct edge *edge)
{
    const struct edge *next;
    for (int i = 0; i < 8; i++)
        if ((next = bsearch(&edge->key.holder.vertex, all, n, sizeof *all, by_waiter)) != NULL)
            edge = next;
    return edge;
}

static struct blocker blocker_of(const struct adapter *a, const struct edge *edge)
{
    const struct running_block *b = block_of(a, &edge->key.holder);
    struct blocker blocker = {.kind = BLOCKER_ROW};
    snprintf(blocker.session, sizeof blocker.session, "%s",
             b != NULL ? b->report.sessions : edge->wait->description);
    if (b == NULL)
        return blocker;
    blocker.txid = b->report.block;
    blocker.age_ms = (uint32_t)(a->wall_ms - MIN(txid_ms(&blocker.txid), a->wall_ms));
    blocker.client = b->client;
    memcpy(blocker.label, b->report.label, sizeof blocker.label);
    return blocker;
}

static struct txn_context waiter_context(const struct edge *edge, const struct running_block *b)
{
    struct txn_context waiter = {0};
    if (b != NULL)
        memcpy(waiter.label, b->report.label, sizeof waiter.label);
    else
        snprintf(waiter.label, sizeof waiter.label, "session %" PRIu64, edge->wait->waiter);
    return waiter;
}

/* The recorder has its own entries for the statements of Assent's transactions. */
bool wait_graph_next_wait(const struct adapter *a, size_t *index, struct activity *out)
{
    size_t n;
    const struct edge *all = current_edges(a, &n);
    while (*index < n) {
        const struct edge *edge = &all[(*index)++], *last = last_of_chain(all, n, edge);
        const struct running_block *b = block_of(a, &edge->key.waiter);
        if (b == NULL &&
            (txid_valid(&edge->key.waiter.vertex) || block_of(a, &last->key.holder) == NULL))
            continue;
        *out = (struct activity){.txid = edge->key.waiter.vertex,
                                 .role = ACTIVITY_PARTICIPANT,
                                 .stage = STAGE_ROW_LOCK,
                                 .status = ASSENT_PENDING,
                                 .sampled = true,
                                 .context = waiter_context(edge, b),
                                 .blocker = blocker_of(a, last)};
        out->spent_us[STAGE_ROW_LOCK] = us_clamped(a->now_us - edge->since_us);
        if (b != NULL)
            out->client = b->client;
        return true;
    }
    return false;
}

static const char *obstacle_of(const struct adapter *a)
{
    const struct wait_graph *g = a->wait_graph;
    if (g->obstacle != NULL)
        return g->obstacle;
    if (g->outdated >= OUTDATED_MAX)
        return "InnoDB's list of lock waits is never refreshed, because another program reads "
               "information_schema.innodb_trx more than ten times a second: slow that program down";
    if (a->now_us < g->slow_until_us)
        return "the server takes too long to list its lock waits, as it does if it is overloaded "
               "or if more than a thousand sessions queue for one row: shorten that queue with a "
               "lock timeout or with smaller connection pools";
    if (a->now_us < g->missing_until_us)
        return "a running block has reported a session that the server does not have: if blocks "
               "use a connection pooler such as PgBouncer, upgrade the packages and gateways, "
               "and do not let a block change application_name or release all user locks";
    return NULL;
}

void wait_graph_status(const struct adapter *a, struct status *status)
{
    struct activity wait;
    uint32_t waits = 0, longest_us = 0;
    for (size_t index = 0; wait_graph_next_wait(a, &index, &wait); waits++)
        longest_us = MAX(longest_us, wait.spent_us[STAGE_ROW_LOCK]);
    writer_format(status->text, "database_lock_waits %u\ndatabase_lock_wait_ms %u\n", waits,
                  longest_us / 1000);
    if (obstacle_of(a) != NULL)
        writer_format(status->text, "database_waits_obstacle %s\n", obstacle_of(a));
}

static void destroy(struct adapter *a)
{
    job_free(a->wait_graph->job);
    job_free(a->wait_graph->last);
    writer_free(&a->wait_graph->edges);
}

const struct module wait_graph_module = {.size = sizeof(struct wait_graph), .destroy = destroy};
