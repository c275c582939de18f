/* A group is one ordinary transaction with copies of its members' operations. When it ends, each
 * member's call is filled in as if that member had been sent alone under the group's txid. */
#include "clients/c/group/groups.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/wire/ops_codec.h"
#include "lib/wire/random.h"

struct commit {
    struct member member; /* It comes first. */
    assent_txn *t;
    struct pursuit_call *call;
    const struct pursuit_config *config;
    uint32_t first[PARTICIPANTS_MAX]; /* Its first operation in each part of its group. */
};

struct attempt {
    struct pursuit_call call;
    struct groups *all;
    assent_txn *t;        /* It is NULL for a lone member. */
    assent_status unsent; /* Why it was not started, or ASSENT_OK. */
    struct results results[PARTICIPANTS_MAX];
};

static struct commit *commit_at(const struct group *g, uint32_t index)
{
    return (struct commit *)g->member[index];
}

/* ---- ticks ---- */

static void schedule(struct groups *all)
{
    const uint64_t due_us = combiner_deadline(&all->combiner);
    if (due_us >= all->wake_us || (due_us != 0 && engine_is_closing(all->engine)))
        return;
    if (all->wake_us != TIMERS_NEVER)
        engine_end_pause(all->engine, &all->wake);
    else if (due_us == 0)
        engine_start_nothing(all->engine, &all->wake);
    else
        engine_start_pause(all->engine, &all->wake, due_us);
    all->wake_us = due_us;
}

static void on_wake(struct call *call)
{
    struct groups *all = call->arg;
    all->wake_us = TIMERS_NEVER;
    combiner_tick(&all->combiner, engine_time_us(all->engine));
    schedule(all);
}

/* ---- the end of an attempt ---- */

/* Returns whether a database has refused the group because of a table, and remembers that table. */
static bool note_refusal(const struct attempt *a)
{
    const struct pursuit *s = &a->call.pursuit;
    const int part = participants_index(&a->t->participants, s->culprit);
    const uint32_t number = s->cause.op;
    if (part < 0 || number == 0 || number > a->t->part[part].n ||
        s->cause.kind != ABORT_UNCOMBINABLE)
        return false;
    eligible_refuse(&a->all->refused, a->t, &a->t->op[a->t->part[part].op[number - 1]],
                    engine_time_us(a->all->engine));
    return true;
}

/* Returns the member with the refused operation, or NULL. A wrong answer only costs time. */
static const struct member *culprit_of(const struct group *g, const struct attempt *a)
{
    const struct pursuit *s = &a->call.pursuit;
    const int part = participants_index(&a->t->participants, s->culprit);
    const struct member *culprit = NULL;
    for (uint32_t i = 0; i < g->n && part >= 0; i++) {
        const struct commit *c = commit_at(g, i);
        if (c != NULL && c->first[part] < s->cause.op)
            culprit = &c->member;
    }
    return culprit;
}

/* A database returns one result for each operation. Returns NULL if the results were lost. */
static struct blob *share_of(struct attempt *a, const struct commit *c, int part)
{
    struct blob *encoded = a->call.pursuit.results[part];
    struct results *all = &a->results[part];
    struct result own[MEMBER_OPS_MAX];
    const uint32_t n = c->t->part[part].n;
    if (!c->t->part[part].reads || encoded == NULL ||
        (all->n == 0 && results_decode(encoded, all) != ASSENT_OK) || c->first[part] + n > all->n)
        return NULL;
    for (uint32_t i = 0; i < n; i++) {
        own[i] = all->result[c->first[part] + i];
        own[i].op = i;
    }
    return results_encode(own, n);
}

static void fail(struct pursuit_call *call, assent_status status, const char *why)
{
    char txid[TXID_TEXT_BYTES];
    call->pursuit = (struct pursuit){.status = status, .config = call->pursuit.config};
    call->call.status = status;
    snprintf(call->call.why, sizeof call->call.why, "%s: %s",
             txid_text(&call->pursuit.config.head.txid, txid), why);
}

static void answer(void *arg, struct group *g, uint32_t index)
{
    struct attempt *a = g->attempt;
    struct commit *c = commit_at(g, index);
    struct pursuit_call *call = c->call;
    const struct call own = call->call;
    (void)arg;
    *call = a->call;
    call->call.finished = own.finished;
    call->call.arg = own.arg;
    for (int i = 0; a->t != NULL && i < PARTICIPANTS_MAX; i++)
        call->pursuit.results[i] = i < c->t->parts ? share_of(a, c, i) : NULL;
    if (a->unsent != ASSENT_OK)
        fail(call, a->unsent,
             a->unsent == ASSENT_CLOSED
                 ? "it has not committed, because the handle was closed"
                 : "its group has aborted, and it cannot be sent again under this txid");
    else if (a->t != NULL && (!a->call.call.done || a->call.call.status != ASSENT_OK) &&
             !assent_maybe_committed(a->call.call.status))
        fail(call, ASSENT_UNKNOWN,
             "its outcome could not be learned in time, so it may have committed: query its "
             "outcome again");
    free(c);
    call->call.finished(&call->call);
}

static void on_ended(struct call *call)
{
    struct group *g = call->arg;
    struct attempt *a = g->attempt;
    const assent_status status = a->unsent != ASSENT_OK ? a->unsent : call->status;
    /* Several members may have a refused table, so none is blamed, and all are sent alone. */
    const bool blames = status != ASSENT_OK && a->t != NULL && !note_refusal(a);
    combiner_ended(&a->all->combiner, g, status, blames ? culprit_of(g, a) : NULL,
                   engine_time_us(a->all->engine));
    schedule(a->all);
    for (int i = 0; a->t != NULL && i < a->t->parts; i++)
        results_free(&a->results[i]);
    if (a->t != NULL) /* A lone member has taken the results over. */
        pursuit_free(&a->call.pursuit);
    assent_txn_free(a->t);
    free(a);
}

/* ---- sending ---- */

static void append(assent_txn *group, struct commit *c)
{
    const assent_txn *t = c->t;
    char tag[TXN_TAG_DIGITS + 1];
    for (int i = 0; i < t->parts; i++)
        c->first[i] = group->part[i].n;
    txn_append(group, t);
    group->priority_ms = MIN(group->priority_ms, t->priority_ms);
    if (t->tag == 0)
        return;
    const struct txn_op *receipt = &group->op[group->n - 1];
    snprintf(tag, sizeof tag, "%08x", group->tag);
    memcpy(receipt->data + receipt->op.key.len + t->tag_at, tag, TXN_TAG_DIGITS);
}

/* On a handle of assent/uv.h, a program can ask for the txid of a commit that is under way. */
static bool any_told(const struct group *g)
{
    for (uint32_t i = 0; i < g->n; i++)
        if (commit_at(g, i)->t->told)
            return true;
    return false;
}

static assent_status build_group(struct group *g, struct attempt *a, struct pursuit_config *config)
{
    const assent_txn *first = commit_at(g, 0)->t;
    assent_txn *t = a->t = txn_new(first->db, first->view);
    t->priority_ms = UINT64_MAX;
    t->tag = (uint32_t)random_bits() | 1;
    for (uint32_t i = 0; i < g->n; i++)
        append(t, commit_at(g, i));
    if (any_told(g) || txn_seal(t, clock_cluster_ms(first->clock), random_bits()) != ASSENT_OK)
        return ASSENT_NOT_SENT;
    for (uint32_t i = 0; i < g->n; i++) {
        assent_txn *member = commit_at(g, i)->t;
        member->txid = t->txid;
        member->group_size = g->n;
        /* If the group aborts, an older attempt waits for its locks instead of conflicting. */
        member->priority_ms = t->priority_ms - 1;
    }
    config->head.txid = t->txid;
    config->priority_ms = t->priority_ms;
    config->deadline_us = g->deadline_us;
    config->decide_by_us = g->decide_by_us;
    config->participants = &t->participants;
    config->has_results = txn_has_results(t);
    config->ops = t->encoded;
    config->txn = t;
    config->standbys = &t->standbys;
    t->context = first->context;
    t->context.members = g->n;
    config->context = &t->context;
    return ASSENT_OK;
}

static void note_alone(struct groups *all, assent_txn *t, enum alone_reason reason)
{
    t->group_size = 1;
    t->alone = reason;
    all->combiner.counts.alone[reason]++;
}

static assent_status build_lone(struct groups *all, struct group *g, struct pursuit_config *config)
{
    assent_txn *t = commit_at(g, 0)->t;
    const bool used = t->group_size > 1; /* Its txid is that of an aborted group. */
    if (used && !t->told)
        txn_choose_id(t, clock_cluster_ms(t->clock), txid_route(&config->head.txid), random_bits());
    config->head.txid = t->txid;
    config->priority_ms = t->priority_ms;
    note_alone(all, t, g->reason);
    return used && t->told ? ASSENT_CONFLICT : ASSENT_OK;
}

static void send_attempt(void *arg, struct group *g)
{
    struct groups *all = arg;
    struct attempt *a = g->attempt = xcalloc(1, sizeof *a);
    struct pursuit_config config = *commit_at(g, 0)->config;
    a->all = all;
    a->call.call.finished = on_ended;
    a->call.call.arg = g;
    a->unsent = g->n > 1 ? build_group(g, a, &config) : build_lone(all, g, &config);
    if (engine_is_closing(all->engine))
        a->unsent = ASSENT_CLOSED;
    a->call.pursuit.config = config;
    if (a->unsent == ASSENT_OK)
        engine_start_pursuit(all->engine, &a->call, &config);
    else
        engine_start_nothing(all->engine, &a->call.call);
}

/* ---- joining ---- */

/* The members of a group agree in everything that its request and its participants have once. */
static void write_route(const assent_txn *t, struct writer *w)
{
    writer_u64(w, (uintptr_t)t->view);
    writer_u8(w, t->no_wait);
    writer_u8(w, t->caller_id != NULL);
    for (const struct txn_part *part = t->part; part < t->part + t->parts; part++) {
        writer_u16(w, part->node);
        writer_u8(w, t->op[part->op[0]].op.kind == OP_BRANCH);
    }
    for (const struct txn_op *op = t->op; op < t->op + t->n; op++)
        if (op->op.kind == OP_BRANCH) /* All members need the same order of commits. */
            writer_u16(w, op->database);
}

static enum alone_reason join(struct groups *all, struct pursuit_call *call,
                              const struct pursuit_config *config)
{
    assent_txn *t = config->txn;
    struct writer route = {0};
    if (config->deadline_us < engine_time_us(all->engine) + MEMBER_LEFT_US_MIN)
        return ALONE_DEADLINE;
    struct commit *c = xcalloc(1, sizeof *c);
    c->member.deadline_us = config->deadline_us;
    c->t = t;
    c->call = call;
    c->config = config;
    t->group_size = 1;
    eligible_describe(t, &c->member);
    write_route(t, &route);
    const enum alone_reason reason = c->member.most < 2 ? ALONE_SIZE
                                     : combiner_add(&all->combiner, &c->member, writer_view(&route))
                                         ? ALONE_REASONS
                                         : ALONE_SHARED_KEY;
    writer_free(&route);
    if (reason != ALONE_REASONS)
        free(c);
    schedule(all);
    return reason;
}

void groups_start(struct groups *all, struct pursuit_call *call,
                  const struct pursuit_config *config)
{
    if (config->txn != NULL) {
        enum alone_reason reason =
            eligible_obstacle(config->txn, &all->refused, engine_time_us(all->engine));
        if (reason == ALONE_REASONS)
            reason = join(all, call, config);
        if (reason == ALONE_REASONS)
            return;
        note_alone(all, config->txn, reason);
    }
    engine_start_pursuit(all->engine, call, config);
}

void groups_init(struct groups *all, struct engine *engine)
{
    all->engine = engine;
    all->wake = (struct call){.finished = on_wake, .arg = all};
    all->wake_us = TIMERS_NEVER;
    combiner_init(&all->combiner, &(struct combiner_host){all, send_attempt, answer});
}
