#include "tests/sim/rescue/ledger.h"

#include <stdarg.h>
#include <stdlib.h>

#include "coordinator/core/record.h"

__attribute__((format(printf, 4, 5))) static void
fail(struct ledger *l, const char *check, const struct ledger_entry *t, const char *format, ...)
{
    char text[SIM_LINE_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    sim_fail(l->sim, check, "%s: %s", sim_txid(&t->txid).text, text);
}

static const char *word(enum outcome_kind kind)
{
    return kind == OUTCOME_COMMITTED ? "committed" : "aborted";
}

static enum outcome_kind opposite(enum outcome_kind kind)
{
    return kind == OUTCOME_COMMITTED ? OUTCOME_ABORTED : OUTCOME_COMMITTED;
}

struct ledger_entry *ledger_entry(struct ledger *l, const struct txid *txid)
{
    struct ledger_entry *t;
    HASH_FIND(hh, l->entries, txid, sizeof *txid, t);
    if (t == NULL) {
        t = xcalloc(1, sizeof *t);
        t->txid = *txid;
        HASH_ADD(hh, l->entries, txid, sizeof t->txid, t);
    }
    return t;
}

void ledger_free(struct ledger *l)
{
    struct ledger_entry *t = l->entries, *next;
    HASH_CLEAR(hh, l->entries);
    for (; t != NULL; t = next) {
        next = t->hh.next;
        free(t);
    }
}

/* ---- records ---- */

static void note_forced(struct ledger *l, const struct machine *m, const struct record *record)
{
    struct ledger_entry *t = ledger_entry(l, &record->txid);
    struct ledger_part *part = &t->part[m->self->id];
    struct reader r = reader_of(blob_bytes(record->body));
    struct forced f;
    forced_read(&r, &f);
    part->forced |= f.by.text[0] != '\0';
    part->is_told |= f.told.kind != OUTCOME_NONE;
    t->forced |= part->forced;
}

static void note_settled(struct ledger *l, const struct machine *m, const struct record *record)
{
    struct ledger_entry *t = ledger_entry(l, &record->txid);
    struct ledger_part *part = &t->part[m->self->id];
    bool commit = record->kind == RECORD_COMMITTED;
    const struct outcome outcome = {commit ? OUTCOME_COMMITTED : OUTCOME_ABORTED, record->ts, 0};
    if (part->settled.kind == opposite(outcome.kind))
        fail(l, "once", t, "%s has both outcomes", m->self->name);
    if (commit && (part->prepare_ts == 0 || record->ts < part->prepare_ts))
        fail(l, "I7", t, "%s commits without a vote, or below it", m->self->name);
    if (part->settled.kind == OUTCOME_NONE)
        part->settled_us = l->sim->now_us;
    part->settled = outcome;
}

static void note_map(struct ledger *l, const struct record *record)
{
    struct map *map = map_decode(blob_bytes(record->body));
    l->rescued |= map_era(map->number) > 0;
    for (int i = 0; i < map->placements; i++)
        l->took_over |= map->placement[i].majority.active && !map->placement[i].majority.founded;
    for (uint32_t i = 0; i < map->listed; i++) {
        struct ledger_entry *t = ledger_entry(l, &map->list[i].head.txid);
        t->handed_on |= map_is_rescue(map);
        if (map->list[i].outcome.kind != OUTCOME_NONE)
            t->announced |= 1u << map->list[i].outcome.kind;
    }
    map_free(map);
}

/* A record may be reported again when a restart replays it. */
static void on_durable(void *arg, struct machine *m, const struct record *record)
{
    struct ledger *l = arg;
    struct outcome outcome;
    if (record->kind == RECORD_PREPARED)
        ledger_entry(l, &record->txid)->part[m->self->id].prepare_ts = record->ts;
    else if (record->kind == RECORD_COMMITTED || record->kind == RECORD_ABORTED)
        note_settled(l, m, record);
    else if (record->kind == RECORD_FORCED)
        note_forced(l, m, record);
    else if (record->kind == RECORD_MAP_CHOSEN)
        note_map(l, record);
    else if (record->kind == RECORD_FINISHED && finished_record_decode(record, &outcome) &&
             outcome.kind != OUTCOME_NONE)
        ledger_entry(l, &record->txid)->announced |= 1u << outcome.kind;
}

/* ---- messages ---- */

static void on_sent(void *arg, struct machine *m, struct addr to, const struct msg *msg)
{
    struct ledger *l = arg;
    if (!msg_has_head(msg->type))
        return;
    struct ledger_entry *t = ledger_entry(l, &msg->head.txid);
    struct ledger_part *part = &t->part[m->self->id];
    if (msg->type == MSG_PREPARE && t->participants.n == 0) {
        t->participants = msg->prepare.participants;
        l->begun(l->arg, t, msg->prepare.ops);
    } else if (msg->type == MSG_VOTE) {
        part->voted_prepared |= msg->vote.vote.kind == VOTE_PREPARED;
        bool undecided = !part->was_sent_decide;
        if (msg->vote.vote.kind == VOTE_ABORTED && part->voted_prepared && undecided)
            fail(l, "I3", t, "%s casts both votes", m->self->name);
    } else if (msg->type == MSG_DECIDE) {
        t->part[to.node].was_sent_decide = true;
        if (outcome_expired(&msg->decide.outcome))
            t->presumed = true;
        else
            t->announced |= 1u << msg->decide.outcome.kind;
    } else if (msg->type == MSG_DECIDED && to.node != m->self->id && part->forced &&
               !part->is_told) {
        fail(l, "durable", t, "%s acknowledges an outcome that its forced record lacks",
             m->self->name);
    }
}

static void on_result(void *arg, struct client *c, node_id from, const struct msg *msg)
{
    assent_status status = msg->result.status;
    (void)c, (void)from;
    if (status == ASSENT_OK || (status >= ASSENT_CONFLICT && status <= ASSENT_NO_LEASE))
        ledger_entry(arg, &msg->head.txid)->announced |=
            1u << (status == ASSENT_OK ? OUTCOME_COMMITTED : OUTCOME_ABORTED);
}

struct machine_watch ledger_machine_watch(struct ledger *l)
{
    return (struct machine_watch){l, NULL, on_sent, on_durable, on_durable};
}

struct client_watch ledger_client_watch(struct ledger *l)
{
    return (struct client_watch){l, on_result, NULL};
}

/* ---- checks ---- */

/* A participant that never prepared counts as aborted. */
static enum outcome_kind effect_at(const struct ledger_entry *t, node_id participant)
{
    return t->part[participant].settled.kind == OUTCOME_COMMITTED ? OUTCOME_COMMITTED
                                                                  : OUTCOME_ABORTED;
}

static unsigned effects_of(const struct ledger_entry *t)
{
    unsigned effects = 0;
    for (int i = 0; i < t->participants.n; i++)
        effects |= 1u << effect_at(t, t->participants.id[i]);
    return effects;
}

bool ledger_is_split(const struct ledger_entry *t)
{
    return __builtin_popcount(effects_of(t)) > 1;
}

bool ledger_splits_replicas(const struct ledger *l, const struct ledger_entry *t)
{
    return ledger_is_split(t) ||
           (l->took_over && t->forced && __builtin_popcount(effects_of(t) | t->announced) > 1);
}

void ledger_check_force(struct ledger *l, const struct evidence *e, enum outcome_kind outcome,
                        uint64_t asked_us)
{
    const struct ledger_entry *t = ledger_entry(l, &e->head.txid);
    unsigned known = 0, possible = t->announced;
    hlc_ts greatest = 0;
    bool unprepared = false;
    for (int i = 0; i < e->parts; i++) {
        const struct ledger_part *part = &t->part[e->part[i].node];
        possible |= 1u << part->settled.kind;
        if (!e->part[i].answered)
            continue;
        if (part->settled_us < asked_us)
            known |= 1u << part->settled.kind;
        unprepared |= part->prepare_ts == 0;
        if (e->part[i].account.state == DOUBT_PREPARED && part->prepare_ts > greatest)
            greatest = part->prepare_ts;
    }
    if ((possible >> outcome & 1) != 0 || e->outcome.kind == outcome || evidence_is_mixed(e))
        return; /* It repeats an outcome that some node has. */
    if ((known >> opposite(outcome) & 1) != 0)
        fail(l, "force", t, "a participant that answers has it %s", word(opposite(outcome)));
    if (outcome == OUTCOME_COMMITTED && (unprepared || e->commit_ts < greatest))
        fail(l, "force", t, "a commit is forced %s",
             unprepared ? "that a participant has not prepared" : "below a vote");
}

void ledger_check_rescue(void *arg, const struct map *map, unsigned answered)
{
    struct ledger *l = arg;
    for (const struct ledger_entry *t = l->entries; t != NULL; t = t->hh.next)
        for (node_id id = 1; id < OPERATOR_NODES_MAX; id++)
            if ((answered >> id & 1) != 0 && t->part[id].forced && !t->part[id].was_sent_decide &&
                map_find(map, &t->txid) == NULL)
                fail(l, "rescue", t, "it was forced, and the map of the rescue does not list it");
}

static const struct evidence *find(const struct findings *f, const struct txid *txid)
{
    for (uint32_t i = 0; i < f->n; i++)
        if (txid_equal(&f->txn[i].head.txid, txid))
            return &f->txn[i];
    return NULL;
}

/* Coordinators that return tell every participant their outcome. After a rescue they know only what
 * its map lists, and the rest shows when the participants are compared. */
static void check_reported(struct ledger *l, const struct ledger_entry *t,
                           const struct evidence *forced, bool mixed)
{
    bool contradicted = __builtin_popcount(effects_of(t) | t->announced) > 1;
    bool must_know = l->rescued ? ledger_is_split(t) && t->handed_on : contradicted;
    if (!t->forced && contradicted)
        fail(l, "I1", t, "it has two outcomes, and nobody forced it");
    if (t->forced && forced == NULL)
        fail(l, "mixed", t, "it is not listed as forced");
    if (must_know && !mixed)
        fail(l, "mixed", t, "it is not listed as mixed");
    if (ledger_is_split(t) && forced != NULL && !evidence_is_mixed(forced))
        fail(l, "mixed", t, "its participants differ, and it is not marked as mixed");
    bool reported = mixed || (forced != NULL && evidence_is_mixed(forced));
    bool presumed_against = t->presumed && effects_of(t) == 1u << OUTCOME_COMMITTED && t->forced;
    if (reported && !contradicted && !presumed_against)
        fail(l, "mixed", t, "it has one outcome, and is reported as mixed");
}

void ledger_check_end(struct ledger *l, const struct findings *forced, const struct findings *mixed)
{
    for (const struct ledger_entry *t = l->entries; t != NULL; t = t->hh.next) {
        for (node_id id = 1; id < OPERATOR_NODES_MAX; id++)
            if (t->part[id].prepare_ts != 0 && t->part[id].settled.kind == OUTCOME_NONE)
                fail(l, "I9", t, "it is still prepared at node %u", (unsigned)id);
        check_reported(l, t, find(forced, &t->txid), find(mixed, &t->txid) != NULL);
    }
}
