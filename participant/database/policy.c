/* Only a limited number of statements run at a time, and all other jobs go first, because the
 * statements may be waiting for locks that those jobs release. */
#include "participant/database/policy.h"

#include <sys/param.h>

#include "lib/base/mutant.h"
#include "lib/protocol/sql/sql_text.h"

/* A connection that is unused for this long is closed: the server has few, and after a failover
 * each one to an unresponsive host would cost a transaction its time. */
#define IDLE_US    10000000u
#define REFUSED_US 5000000u
#define GREET_US   20000000u
/* A connection costs the server far more than a commit or a rollback does. */
#define DECISIONS_PER_OPENING 8u
/* More groups at a time would only slow each other down, until all of them run out of time. */
#define GROUPS_MAX        16u
#define BATCH_PATIENCE_US 20000u
#define REST_US           1000000u  /* This is far longer than XA RECOVER takes. */
#define INSPECT_EVERY_US  10000000u /* The time between inspections, while nothing is missing. */
#define COUNT_VALID_US    3000000u  /* After this, other programs may have taken the room. */

#define GATHER_FROM         4u /* The number of busy connections. */
#define GATHER_PAUSES       8
#define GATHER_PAUSE_US_MIN 50u
#define GATHER_PAUSE_US_MAX 1000u

/* The jobs of the queues before GATHERED wait for a connection, in this order of priority. */
enum queue { SCANS, LOOKUPS, FINISHES, CLEANUPS, STATEMENTS, GATHERED, DONE, QUEUES };

struct member {
    TAILQ_ENTRY(member) link; /* It is in policy->idle while it is IDLE. */
    uint64_t since_us;        /* When it entered its state. */
    uint64_t opened_us;       /* Its session has existed since this time. */
    uint64_t rests_until_us;  /* See may_decide(). */
    uint64_t number;          /* Each connection has a higher one than those opened before. */
    enum connection_state state;
    bool runs, runs_group, runs_batch, lost;
};

struct policy {
    enum sql_dialect dialect;
    bool records; /* The participant writes the journal's rows of a branch, before it commits. */
    uint64_t now_us;

    TAILQ_HEAD(, job) queue[QUEUES];
    uint32_t queued[QUEUES];
    uint32_t running, running_max, running_groups, running_batches;
    uint64_t batch_began_us;
    uint32_t gathered_before; /* This many jobs had ended when the turn began. */
    int pauses;               /* The gathered jobs have waited for this many. */
    uint64_t commit_us;       /* The moving average of the time that a commit takes. */

    uint32_t allowed;            /* The server has room for this many connections of the pool. */
    struct connection_room room; /* The last count of the server's connections. */
    uint64_t counted_us;
    uint32_t granted; /* It had this many when the server last refused one, or 0. It then rises. */
    uint32_t warm;    /* The load has recently called for this many warm connections. */
    uint64_t refused_until_us; /* Until then, the pool does not ask for additional connections. */
    uint64_t mark; /* Each new connection checks that the server has at least this restore mark. */
    struct mark_rows mark_rows;
    bool behind; /* The server has a lower mark, so only scans reach it. */
    bool sound;  /* The last inspection was of this server, and has found nothing missing. */
    uint64_t inspected_us;
    struct facts facts;
    struct writer notices; /* Those of the last inspection, which every scan reports. */

    uint64_t opened;           /* The number of the newest connection, or 0. */
    TAILQ_HEAD(, member) idle; /* The one that was used last comes first. */
    uint32_t in_state[CONNECTION_STATES], members;
    struct member member[];
};

struct policy *policy_new(enum sql_dialect dialect, uint32_t statements)
{
    const uint32_t members = statements + SQL_CONNECTIONS_SPARE;
    struct policy *p = xcalloc(1, sizeof *p + members * sizeof p->member[0]);
    p->dialect = dialect;
    p->records = dialect == SQL_POSTGRESQL;
    p->running_max = statements;
    p->in_state[STATE_CLOSED] = p->allowed = p->members = members;
    for (enum queue q = 0; q < QUEUES; q++)
        TAILQ_INIT(&p->queue[q]);
    TAILQ_INIT(&p->idle);
    return p;
}

void policy_free(struct policy *p)
{
    writer_free(&p->facts.unsafe);
    writer_free(&p->notices);
    free(p);
}

void policy_begin_turn(struct policy *p, uint64_t now_us)
{
    p->now_us = now_us;
    p->gathered_before = p->queued[GATHERED];
}

static uint32_t open_connections(const struct policy *p)
{
    return p->in_state[STATE_IDLE] + p->in_state[STATE_BUSY];
}

/* However full the server is, decisions and scans do not have to wait for statements. */
static uint32_t connection_limit(const struct policy *p)
{
    if (MUTANT(POOL_STARVES_DECISIONS))
        return p->allowed;
    return MAX(p->allowed, p->running + 1);
}

static void move(struct policy *p, struct member *m, enum connection_state to)
{
    assert(to == STATE_CLOSED || to == m->state + 1 ||
           (to == STATE_IDLE && m->state == STATE_BUSY));
    if (m->state == STATE_IDLE)
        TAILQ_REMOVE(&p->idle, m, link);
    if (to == STATE_IDLE)
        TAILQ_INSERT_HEAD(&p->idle, m, link);
    if (m->runs || to == STATE_CLOSED)
        m->rests_until_us = to == STATE_CLOSED ? 0 : p->now_us + REST_US;
    p->running -= m->runs;
    p->running_groups -= m->runs_group;
    p->running_batches -= m->runs_batch;
    m->runs = m->runs_group = m->runs_batch = false;
    p->in_state[m->state]--;
    p->in_state[to]++;
    m->state = to;
    m->since_us = p->now_us;
}

/* ---- queues ---- */

static enum queue queue_of(const struct job *job)
{
    if (job->kind == JOB_LOOKUP || job_records(job))
        return LOOKUPS;
    if (job_finishes(job))
        return job_finish(job)->cleans_up ? CLEANUPS : FINISHES;
    return job->kind == JOB_RUN ? STATEMENTS : SCANS;
}

static void append(struct policy *p, enum queue q, struct job *job)
{
    TAILQ_INSERT_TAIL(&p->queue[q], job, link);
    p->queued[q]++;
}

/* Returns NULL if the queue is empty. */
static struct job *take(struct policy *p, enum queue q)
{
    struct job *job = TAILQ_FIRST(&p->queue[q]);
    if (job != NULL) {
        TAILQ_REMOVE(&p->queue[q], job, link);
        p->queued[q]--;
    }
    return job;
}

void policy_submit(struct policy *p, struct job *job)
{
    if (job->kind == JOB_COMMIT)
        job_finish(job)->records = job->branch && p->records && !p->facts.without_journal;
    if (job->kind == JOB_SCAN && job_scan(job)->mark != NULL) {
        p->mark = job_scan(job)->mark->known;
        p->mark_rows = job_scan(job)->mark->others;
    }
    if (job->kind == JOB_SCAN && job_scan(job)->room.connections.sharers != 0)
        p->room.sharers = job_scan(job)->room.connections.sharers;
    append(p, queue_of(job), job);
}

void policy_cancel(struct policy *p, struct job *job)
{
    const enum queue q = queue_of(job);
    const struct job *waiting = TAILQ_FIRST(&p->queue[q]);
    while (waiting != NULL && waiting != job)
        waiting = TAILQ_NEXT(waiting, link);
    if (waiting == NULL)
        return;
    TAILQ_REMOVE(&p->queue[q], job, link);
    p->queued[q]--;
    job_fail(job, ASSENT_TIMED_OUT, "%s",
             p->in_state[STATE_BUSY] == 0
                 ? "the database did not accept a connection in time"
                 : "all connections to the database were busy: see 'connections' in the cluster "
                   "file");
    append(p, GATHERED, job);
}

static void fail_waiting(struct policy *p, enum queue from, const struct job *failed)
{
    for (enum queue q = from; q < GATHERED; q++)
        for (struct job *job; (job = take(p, q)) != NULL;) {
            job_fail_like(job, 0, failed);
            append(p, GATHERED, job);
        }
}

void policy_exchange_ended(struct policy *p, uint32_t index)
{
    p->running_batches -= p->member[index].runs_batch;
    p->member[index].runs_batch = false;
}

void policy_job_ended(struct policy *p, uint32_t index, struct job *job)
{
    assert(p->member[index].state == STATE_BUSY);
    if (job->again) {
        job_rewind(job);
        TAILQ_INSERT_HEAD(&p->queue[queue_of(job)], job, link);
        p->queued[queue_of(job)]++;
        return;
    }
    if (job->kind == JOB_COMMIT && job->status == ASSENT_OK)
        p->commit_us = (7 * p->commit_us + (p->now_us - p->member[index].since_us)) / 8;
    append(p, GATHERED, job);
}

/* Each delivery of jobs costs a sync here, one at the coordinators, and messages, whether it has
 * one job or thirty. While many connections are busy, the pool therefore looks at them only after
 * short pauses, and holds back finished jobs as long as more keep finishing: the others may be
 * waiting for their locks. The pauses follow the time of a commit, which waits for no lock, so they
 * are short where the server keeps up. */
uint64_t policy_deliver(struct policy *p)
{
    const bool crowded = p->in_state[STATE_BUSY] >= GATHER_FROM;
    if (MUTANT(POOL_GATHERS_FOREVER))
        p->pauses = 0;
    if (!crowded || p->queued[GATHERED] == p->gathered_before || ++p->pauses >= GATHER_PAUSES) {
        while (p->queued[GATHERED] > 0)
            append(p, DONE, take(p, GATHERED));
        p->pauses = 0;
    }
    return crowded ? MIN(MAX(p->commit_us / 4, GATHER_PAUSE_US_MIN), GATHER_PAUSE_US_MAX) : 0;
}

struct job *policy_done(struct policy *p)
{
    return take(p, DONE);
}

struct policy_load policy_load(const struct policy *p)
{
    struct policy_load load = {.statements = p->running + p->queued[STATEMENTS],
                               .undelivered = p->queued[GATHERED],
                               .done = p->queued[DONE]};
    for (enum queue q = 0; q < GATHERED; q++)
        load.waiting += p->queued[q];
    return load;
}

/* ---- which connection gets which jobs ---- */

static bool tables_are_safe(const struct policy *p, struct job *job)
{
    const struct run_job *run = job_run(job);
    if (run->group && p->facts.refuses_groups)
        return job_uncombinable(job, 1);
    for (struct reader r = reader_of(writer_view(&p->facts.unsafe)); r.rest.len > 0 && !r.bad;) {
        struct bytes table = reader_bytes(&r, KEY_BYTES_MAX);
        for (uint32_t i = 0; i < run->statements; i++)
            if (sql_text_names(p->dialect, run->statement[i].text, table))
                job_fail_at(job, i + 1, ASSENT_SQL_FAILED,
                            "table %.*s has an engine without transactions: make it InnoDB",
                            (int)table.len, (const char *)table.data);
    }
    return job->status == ASSENT_OK;
}

/* Returns how many of the waiting statements can begin. */
static uint32_t room_for_statements(const struct policy *p)
{
    const struct job *first = TAILQ_FIRST(&p->queue[STATEMENTS]);
    uint32_t room = p->running_max - MIN(p->running, p->running_max);
    if (MUTANT(POOL_NO_SPARE))
        room = p->members;
    if (first != NULL && job_run(first)->group)
        room = MIN(room, GROUPS_MAX - p->running_groups);
    return MIN(room, p->queued[STATEMENTS]);
}

static struct job *next_statements(struct policy *p)
{
    for (struct job *job; room_for_statements(p) > 0 && (job = take(p, STATEMENTS)) != NULL;) {
        if (tables_are_safe(p, job))
            return job;
        append(p, GATHERED, job);
    }
    return NULL;
}

/* While one batch is running, further lookups gather for the next. If that batch is slow, they
 * begin on another connection as soon as an event or the chores wake the pool. */
static bool batch_may_begin(const struct policy *p)
{
    return p->queued[LOOKUPS] > 0 &&
           (p->running_batches == 0 || p->now_us - p->batch_began_us >= BATCH_PATIENCE_US);
}

static uint32_t warm_connections(const struct policy *p)
{
    if (MUTANT(POOL_STANDBY_STAYS_COLD))
        return 0;
    return MIN(p->warm, (p->allowed + 1) / 2);
}

/* Scans use the warm connections in turn, which keeps them open and tested. */
static struct member *next_idle(const struct policy *p)
{
    struct member *m = TAILQ_FIRST(&p->idle);
    const uint32_t turn = MIN(warm_connections(p), p->in_state[STATE_IDLE]);
    for (uint32_t i = 1; m != NULL && i < turn && p->queued[SCANS] > 0; i++)
        m = TAILQ_NEXT(m, link);
    return m;
}

/* A new owner has many names to roll back, and few connections. As long as more can be opened,
 * three stay free for scans and new transactions. */
static struct job *next_finish(struct policy *p)
{
    if (p->queued[FINISHES] > 0)
        return take(p, FINISHES);
    if (MUTANT(POOL_CLEANUPS_TAKE_ALL))
        return take(p, CLEANUPS);
    const bool grows = p->in_state[STATE_OPENING] > 0 ||
                       (open_connections(p) < p->allowed && p->now_us >= p->refused_until_us);
    const bool spares = grows && p->in_state[STATE_IDLE] <= 3 && p->in_state[STATE_BUSY] > 0;
    return spares ? NULL : take(p, CLEANUPS);
}

/* MySQL corrupts its memory if a session commits or rolls back a prepared transaction while any
 * XA RECOVER is running that began during that session's own transaction. A connection therefore
 * rests between its statements and its next decision. */
static bool may_decide(const struct policy *p, const struct member *m)
{
    if (MUTANT(POOL_NEVER_RESTS))
        return true;
    return !p->facts.needs_rest || (!m->runs && p->now_us >= m->rests_until_us);
}

/* Returns the idle connection that was used last among those with this answer, or NULL. */
static struct member *find_idle(const struct policy *p, bool decides)
{
    struct member *m = TAILQ_FIRST(&p->idle);
    while (m != NULL && may_decide(p, m) != decides)
        m = TAILQ_NEXT(m, link);
    return m;
}

/* Returns an idle connection for statements, or NULL. They prefer one that has to rest anyway, and
 * leave one for decisions. If there is none, they pause until the waiting decisions have one. */
static struct member *find_runner(const struct policy *p)
{
    if (MUTANT(POOL_STATEMENTS_TAKE_RESTED))
        return TAILQ_FIRST(&p->idle);
    if (!p->facts.needs_rest)
        return TAILQ_FIRST(&p->idle);
    uint32_t deciders = 0;
    for (const struct member *m = p->member; m < p->member + p->members; m++)
        deciders += (m->state == STATE_IDLE || m->state == STATE_BUSY) && may_decide(p, m);
    if (deciders == 0 && p->queued[FINISHES] + p->queued[CLEANUPS] > 0)
        return NULL;
    struct member *resting = find_idle(p, false);
    if (resting != NULL)
        return resting;
    return deciders > 1 || open_connections(p) == 1 ? TAILQ_FIRST(&p->idle) : NULL;
}

/* Takes the next jobs, and returns their idle connection, or NULL if it has to be called again.
 *
 * A branch that has no others to share its record with is committed in the same message. The next
 * statements travel behind a decision, except for that of a branch, which may need a further
 * question before it counts. */
static struct member *choose(struct policy *p, struct assignment *out)
{
    struct member *const m = next_idle(p);
    if (p->queued[SCANS] > 0) {
        out->job = take(p, SCANS);
        return m;
    }
    if (batch_may_begin(p)) {
        if (p->queued[LOOKUPS] == 1 && job_records(TAILQ_FIRST(&p->queue[LOOKUPS])))
            out->finish = take(p, LOOKUPS);
        while (out->batch.n < LOOKUP_BATCH_MAX && p->queued[LOOKUPS] > 0)
            out->batch.job[out->batch.n++] = take(p, LOOKUPS);
        return m;
    }
    struct member *const decider = find_idle(p, true);
    struct job *finish = decider == NULL ? NULL : next_finish(p);
    if (finish == NULL) {
        struct member *const runner = find_runner(p);
        out->job = runner == NULL ? NULL : next_statements(p);
        return runner == NULL ? m : runner;
    }
    /* A newer connection may follow a crash of the server, which can have lost the record. */
    if (job_finish(finish)->recorded != 0 && job_finish(finish)->recorded < decider->number) {
        job_finish(finish)->recorded = 0;
        policy_submit(p, finish);
        return NULL;
    }
    out->finish = finish;
    if (!finish->branch && !p->facts.needs_rest)
        out->job = next_statements(p);
    return decider;
}

/* Tells a job, which may be NULL, its connection and whether it can use the journal. */
static void begin_job(const struct policy *p, const struct member *m, struct job *job)
{
    if (job == NULL)
        return;
    job->connection = m->number;
    if (job_records(job))
        job_finish(job)->recorded = p->opened;
    if (MUTANT(POOL_TRUSTS_OLD_RECORD) && job_records(job))
        job_finish(job)->recorded = 0;
    if (job_records(job) || job->kind != JOB_COMMIT || !job->branch || !p->records)
        job->journaled = !p->facts.without_journal;
    if (job->kind == JOB_RUN && p->facts.without_journal)
        job->proof = (struct proof){.kind = PROOF_NONE};
    if (job->kind == JOB_SCAN && p->facts.without_journal)
        job_scan(job)->prune_before = (struct journal_key){""};
}

/* Returns `m` or another idle connection that is old enough for the decision. If there is none, it
 * fails the job and returns NULL. */
static struct member *old_enough(struct policy *p, struct member *m, struct job *finish)
{
    const uint64_t before_us = finish == NULL ? 0 : job_finish(finish)->opened_before_us;
    if (before_us == 0 || m->opened_us < before_us)
        return m;
    TAILQ_FOREACH (m, &p->idle, link)
        if (m->opened_us < before_us && may_decide(p, m))
            return m;
    job_fail(finish, ASSENT_UNREACHABLE, JOB_UNLEASED);
    append(p, GATHERED, finish);
    return NULL;
}

/* Returns whether the scan also inspects the server's settings. */
static bool takes_inspection(const struct policy *p, const struct scan_job *scan)
{
    bool is_urgent = scan->urgent;
    if (MUTANT(POOL_URGENT_SCAN_INSPECTS))
        is_urgent = false;
    return !p->sound ||
           (!is_urgent && !scan->light && p->now_us - p->inspected_us >= INSPECT_EVERY_US);
}

bool policy_assign(struct policy *p, struct assignment *out)
{
    struct member *m = next_idle(p);
    if (p->behind)
        fail_waiting(p, LOOKUPS, &(struct job){.status = ASSENT_UNREACHABLE, .detail = JOB_FENCED});
    if (m == NULL)
        return false;
    do {
        *out = (struct assignment){0};
        m = choose(p, out);
    } while (m == NULL || (m = old_enough(p, m, out->finish)) == NULL);
    out->index = (uint32_t)(m - p->member);
    if (out->finish == NULL && out->job == NULL && out->batch.n == 0)
        return false;
    move(p, m, STATE_BUSY);
    begin_job(p, m, out->finish);
    begin_job(p, m, out->job);
    for (uint32_t i = 0; i < out->batch.n; i++)
        begin_job(p, m, out->batch.job[i]);
    m->runs = out->job != NULL && out->job->kind == JOB_RUN;
    m->runs_group = m->runs && job_run(out->job)->group;
    m->runs_batch = out->batch.n > 0;
    p->running += m->runs;
    p->running_groups += m->runs_group;
    p->running_batches += m->runs_batch;
    if (m->runs_batch)
        p->batch_began_us = p->now_us;
    if (out->job != NULL && out->job->kind == JOB_SCAN)
        out->inspects = takes_inspection(p, job_scan(out->job));
    return true;
}

/* ---- the results of scans ---- */

static void take_facts(struct policy *p, struct job *job, struct facts *facts)
{
    struct scan_job *scan = job_scan(job);
    if (facts == NULL || job->status != ASSENT_OK) {
        scan->notices.len = 0;
        writer_raw(&scan->notices, p->notices.data, p->notices.len);
        return;
    }
    p->notices.len = 0;
    writer_raw(&p->notices, scan->notices.data, scan->notices.len);
    writer_free(&p->facts.unsafe);
    p->facts = *facts;
    *facts = (struct facts){0};
    p->sound = scan->problems.len == 0;
    p->inspected_us = p->now_us;
}

/* Those that are opening may have been counted, and will count again. */
static uint32_t own_connections(const struct policy *p)
{
    return p->members - p->in_state[STATE_CLOSED];
}

/* Without `may_rise`, the count only lowers the limit, because each participant may take its share
 * only once between two scans. */
static void take_count(struct policy *p, struct connection_room room, bool may_rise)
{
    room.sharers = p->room.sharers;
    const int64_t share = room_share(&room, own_connections(p));
    if (room.limit == 0 || (share >= 0 && !may_rise))
        return;
    p->room = room;
    p->allowed = (uint32_t)MIN(MAX(own_connections(p) + share, 1), p->members);
    if (MUTANT(POOL_FILLS_SERVER))
        p->allowed = p->members;
    p->running_max = MAX(MAX(p->allowed, SQL_CONNECTIONS_SPARE + 1) - SQL_CONNECTIONS_SPARE,
                         MIN(p->allowed / 2, p->members - SQL_CONNECTIONS_SPARE));
}

static void take_room(struct policy *p, struct server_room *room)
{
    take_count(p, room->connections, true);
    p->counted_us = p->now_us;
    room->statements = p->running_max;
    if (p->granted == 0) /* A pooler can have a lower limit than the server. */
        return;
    if (p->now_us >= p->refused_until_us)
        p->granted = MIN(2 * p->granted, p->members);
    room->statements = MIN(room->statements, p->granted);
}

void policy_scanned(struct policy *p, struct job *job, struct facts *facts)
{
    struct scan_job *scan = job_scan(job);
    if (!MUTANT(POOL_TRUSTS_ABANDONED_SCAN) && scan->abandoned)
        return;
    take_facts(p, job, facts);
    p->warm = scan->warm == 0 ? 0 : MAX(scan->warm, MAX(p->warm, 1) - 1);
    if (scan->mark != NULL && job->status == ASSENT_OK) {
        p->behind = scan->mark->behind;
        p->mark = scan->mark->known;
    }
    if (scan->room.wanted && job->status == ASSENT_OK)
        take_room(p, &scan->room);
    scan->room.connections = p->room;
    scan->journal_bytes = p->facts.journal_bytes;
    scan->lacks_connections = room_is_short(&p->room, own_connections(p), scan->connection_advice);
}

void policy_moved(struct policy *p)
{
    p->sound = false;
    p->refused_until_us = 0;
}

/* ---- opening and closing ---- */

/* The first connection opens alone, because it ends all sessions of the last start. */
bool policy_wants_connection(const struct policy *p, uint32_t *index)
{
    const uint32_t open = open_connections(p);
    uint32_t wanted = p->queued[SCANS] + batch_may_begin(p) + room_for_statements(p) +
                      howmany(p->queued[FINISHES] + p->queued[CLEANUPS], DECISIONS_PER_OPENING);
    if (open > 0 && open < warm_connections(p))
        wanted = MAX(wanted, warm_connections(p) - open);
    wanted = MIN(wanted, connection_limit(p) - MIN(open, connection_limit(p)));
    if (p->now_us - p->counted_us > COUNT_VALID_US) /* The first new connection counts again. */
        wanted = MIN(wanted, 1);
    if (p->opened == 0 || p->now_us < p->refused_until_us)
        wanted = p->in_state[STATE_CLOSED] == p->members ? MIN(wanted, 1) : 0;
    for (*index = 0; p->in_state[STATE_OPENING] < wanted && *index < p->members; ++*index)
        if (p->member[*index].state == STATE_CLOSED)
            return true;
    return false;
}

struct job *policy_opening(struct policy *p, uint32_t index, struct sql_name participant)
{
    struct job *opening = job_new(JOB_SCAN, participant);
    move(p, &p->member[index], STATE_OPENING);
    job_scan(opening)->mark = xcalloc(1, sizeof(struct mark_work));
    job_scan(opening)->mark->known = p->mark;
    job_scan(opening)->mark->others = p->mark_rows;
    return opening;
}

bool policy_connected(struct policy *p, uint32_t index)
{
    assert(p->member[index].state == STATE_OPENING);
    p->member[index].since_us = p->now_us;
    return p->opened == 0;
}

void policy_opened(struct policy *p, uint32_t index, struct job *opening, struct facts *facts,
                   uint64_t now_us)
{
    assert(p->member[index].state == STATE_OPENING);
    p->member[index].opened_us = now_us;
    take_facts(p, opening, facts);
    const bool is_stale = p->opened == 0 || p->now_us - p->counted_us > COUNT_VALID_US;
    if (!MUTANT(POOL_KEEPS_LATE_CONNECTION))
        take_count(p, job_scan(opening)->room.connections, is_stale);
    if (is_stale)
        p->counted_us = p->now_us;
    if (!MUTANT(POOL_USES_RESTORED_SERVER))
        p->behind |= job_scan(opening)->mark->behind;
    if (open_connections(p) == 0)
        p->refused_until_us = p->granted = 0; /* The server was unreachable, not full. */
    p->member[index].lost = false;
    p->member[index].number = ++p->opened;
}

/* If the server takes no more connections, jobs wait for one of the existing ones. */
void policy_opening_failed(struct policy *p, const struct job *opening)
{
    if (!MUTANT(POOL_IGNORES_REFUSAL))
        p->refused_until_us = p->now_us + REFUSED_US;
    p->granted = p->members - p->in_state[STATE_CLOSED];
    if (p->granted == 0)
        fail_waiting(p, SCANS, opening);
}

bool policy_release(struct policy *p, uint32_t index)
{
    const struct member *m = &p->member[index];
    const uint32_t others = open_connections(p) - (m->state == STATE_BUSY);
    if (others >= MAX(p->allowed, connection_limit(p) - m->runs))
        return false;
    move(p, &p->member[index], STATE_IDLE);
    return true;
}

void policy_closed(struct policy *p, uint32_t index, bool lost)
{
    if (!MUTANT(POOL_LEAVES_LOST_SESSION))
        p->member[index].lost = lost;
    move(p, &p->member[index], STATE_CLOSED);
}

/* A lost connection opens again, because that ends its old session and any statement in it. */
enum chore policy_chore(const struct policy *p, uint32_t index)
{
    const struct member *m = &p->member[index];
    const uint64_t age_us = p->now_us - m->since_us;
    if (m->state == STATE_CLOSED && m->lost)
        return CHORE_OPEN;
    if (m->state == STATE_OPENING && age_us >= GREET_US)
        return CHORE_CUT;
    const bool is_spare = age_us >= IDLE_US || open_connections(p) > connection_limit(p);
    return m->state == STATE_IDLE && is_spare ? CHORE_CLOSE : CHORE_NONE;
}

enum connection_state policy_state(const struct policy *p, uint32_t index)
{
    return p->member[index].state;
}

bool policy_is_lost(const struct policy *p, uint32_t index)
{
    return p->member[index].lost;
}

bool policy_runs_since(const struct policy *p, uint32_t index, uint64_t since_us)
{
    return p->member[index].runs && p->member[index].since_us <= since_us;
}
