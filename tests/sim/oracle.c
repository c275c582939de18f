/* What is durable is known from the records, as the storage reports them; what was told, from the
 * messages. The checks carry the invariant's number, or "durable" for the order of
 * docs/internals/commit-protocol.md, "Durability order" (I5). */
#include "tests/sim/oracle.h"

#include <stdlib.h>
#include <string.h>
#include <uthash.h>

#include "coordinator/core/record.h"
#include "participant/core/record.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/majority/standbys.h"

#define IDS_MAX      24  /* node ids of a simulated cluster are small */
#define BALLOTS_MAX  256 /* accepted (participant, ballot, vote) of one transaction */
#define ATTEMPTS_MAX 128 /* ballots that recoverers of one transaction have used */
#define WHOLE        0   /* in place of a participant: all of them */

/* What one participant has durably, and has said. */
struct branch_seen {
    bool prepared;
    hlc_ts prepare_ts;
    enum outcome_kind settled; /* COMMITTED, APPLIED or ABORTED is durable */
    bool voted_prepared, voted_aborted;
    bool restored; /* Its records may be lost. What it says must still be true. */
};

/* What one acceptor has durably. */
struct acceptor_seen {
    bool any;
    struct acceptor_record record; /* the newest */
    uint64_t install;              /* the machine's installation whose disk holds that record */
    bool finished;
    bool forgot; /* and has said so: takes part in nothing any more */
};

/* Which acceptors durably accepted this vote of a participant at a ballot, while they were
 * coordinators by the same map. */
struct quorum_seen {
    node_id participant;
    uint16_t set; /* that map */
    struct ballot ballot;
    uint8_t vote, f;
    uint32_t acceptors;
};

/* When a ballot was used, to ask for promises and to propose. */
struct attempt_seen {
    struct ballot ballot;
    bool proposing;
    uint64_t at_us;
};

struct seen {
    UT_hash_handle hh;
    struct txid txid;
    struct participants participants; /* n = 0: not known yet */
    struct outcome outcome;
    uint32_t epoch;    /* the map under which it was prepared */
    bool listed;       /* decided by a map: F+1 have accepted that, not the votes */
    bool has_manifest; /* A database has voted for it. */
    char told_by[NAME_BYTES_MAX + 16];
    struct branch_seen branch[IDS_MAX];
    struct acceptor_seen *acceptor[IDS_MAX]; /* NULL: nothing yet */
    int quorums;
    struct quorum_seen *quorum;
    int attempts;
    struct attempt_seen *attempt;
};

struct oracle {
    struct sim *sim;
    const struct net *net;
    struct seen *seen;
    bool replaying; /* the record may be known already, or older than what is */
    struct chosen *chosen;
    struct standbys *standbys;
    hlc_ts begins_at[IDS_MAX];    /* where a node's clock would begin if it started now, at least */
    hlc_ts watermark[IDS_MAX];    /* The last one that a node has made durable. */
    struct writer taken[IDS_MAX]; /* by master: the timestamps of what another one has of it */
    struct oracle_stats stats;
};

struct oracle *oracle_new(const struct net *net, const struct cluster *cluster)
{
    struct oracle *o = xcalloc(1, sizeof *o);
    o->sim = net->sim;
    o->net = net;
    o->chosen = chosen_new(net, cluster);
    o->standbys = standbys_new(net, o->chosen);
    return o;
}

void oracle_free(struct oracle *o)
{
    struct seen *t, *next;
    HASH_ITER (hh, o->seen, t, next) {
        HASH_DEL(o->seen, t);
        for (int i = 0; i < IDS_MAX; i++)
            free(t->acceptor[i]);
        free(t->quorum);
        free(t->attempt);
        free(t);
    }
    for (int i = 0; i < IDS_MAX; i++)
        writer_free(&o->taken[i]);
    standbys_free(o->standbys);
    chosen_free(o->chosen);
    free(o);
}

static const char *name_of(const struct oracle *o, node_id node)
{
    return net_end_of(o->net, node)->name;
}

static struct seen *find(const struct oracle *o, const struct txid *txid)
{
    struct seen *t;
    HASH_FIND(hh, o->seen, txid, sizeof *txid, t);
    return t;
}

/* Room for one more behind `n`: most transactions need one or two. */
static void *grow(void *array, int n, size_t size)
{
    bool full = (n & (n - 1)) == 0;
    return full ? xrealloc(array, (n == 0 ? 1 : 2 * (size_t)n) * size) : array;
}

static struct seen *see(struct oracle *o, const struct txid *txid)
{
    struct seen *t = find(o, txid);
    if (t != NULL)
        return t;
    t = xcalloc(1, sizeof *t);
    t->txid = *txid;
    o->stats.transactions++;
    HASH_ADD(hh, o->seen, txid, sizeof t->txid, t);
    return t;
}

static struct acceptor_seen *acceptor_of(struct seen *t, const struct machine *m)
{
    struct acceptor_seen **a = &t->acceptor[m->self->id];
    if (*a == NULL)
        *a = xcalloc(1, sizeof **a);
    return *a;
}

static void learn_participants(struct oracle *o, struct seen *t, const struct participants *p)
{
    if (p->n == 0)
        return;
    if (t->participants.n == 0)
        t->participants = *p;
    else if (!participants_equal(&t->participants, p))
        sim_fail(o->sim, "participants", "%s has two lists of participants",
                 sim_txid(&t->txid).text);
}

/* ---- outcomes: I1, I2, I4, timestamps ---- */

static bool has_quorum(const struct seen *t, node_id participant, enum vote_kind vote)
{
    for (int i = 0; i < t->quorums; i++)
        if (t->quorum[i].participant == participant && t->quorum[i].vote == vote &&
            __builtin_popcount(t->quorum[i].acceptors) > t->quorum[i].f)
            return true;
    return false;
}

/* Whether or not anybody has learnt it: what F+1 acceptors have accepted in one ballot is chosen.
 */
static bool commit_is_chosen(const struct seen *t)
{
    bool chosen = t->participants.n > 0 && txid_route(&t->txid) == 0;
    for (int i = 0; i < t->participants.n; i++)
        chosen = chosen && has_quorum(t, t->participants.id[i], VOTE_PREPARED);
    return chosen;
}

static bool is_committed(const struct seen *t)
{
    return t->outcome.kind == OUTCOME_COMMITTED || commit_is_chosen(t);
}

static void check_chosen(struct oracle *o, const struct seen *t)
{
    bool whole = has_quorum(t, WHOLE, VOTE_ABORTED);
    if (t->outcome.kind == OUTCOME_ABORTED && commit_is_chosen(t))
        sim_fail(o->sim, "I1", "%s: aborted by %s, and its commit is chosen",
                 sim_txid(&t->txid).text, t->told_by);
    for (int i = 0; i < t->participants.n; i++) {
        node_id p = t->participants.id[i];
        if ((whole || has_quorum(t, p, VOTE_ABORTED)) && has_quorum(t, p, VOTE_PREPARED))
            sim_fail(o->sim, "chosen", "%s: both votes of %s are chosen", sim_txid(&t->txid).text,
                     name_of(o, p));
    }
}

static void check_committed(struct oracle *o, const struct seen *t, hlc_ts commit_ts)
{
    const struct sim_name name = sim_txid(&t->txid);
    const char *id = name.text;
    hlc_ts greatest = 0;
    bool one_phase = txid_route(&t->txid) != 0;
    if (t->participants.n == 0)
        sim_fail(o->sim, "I2", "%s is committed, and nobody named its participants", id);
    for (int i = 0; i < t->participants.n; i++) {
        node_id p = t->participants.id[i];
        const struct branch_seen *b = &t->branch[p];
        if (!b->prepared && b->settled != OUTCOME_COMMITTED)
            sim_fail(o->sim, "I2", "%s is committed, and %s is not durably prepared", id,
                     name_of(o, p));
        if (b->prepare_ts > greatest)
            greatest = b->prepare_ts;
        if (!one_phase && !t->listed && !has_quorum(t, p, VOTE_PREPARED))
            sim_fail(o->sim, "I4",
                     "%s is committed, and the vote of %s is not durable at F+1 "
                     "acceptors in one ballot",
                     id, name_of(o, p));
    }
    if (commit_ts != greatest)
        sim_fail(o->sim, "commit_ts", "%s: commit_ts %llx, greatest prepare_ts %llx", id,
                 (unsigned long long)commit_ts, (unsigned long long)greatest);
}

static void tell(struct oracle *o, struct seen *t, struct outcome outcome, const char *by)
{
    static const char *const names[] = {"none", "committed", "aborted"};
    if (outcome.kind == OUTCOME_NONE)
        return;
    if (t->outcome.kind == OUTCOME_NONE) {
        t->outcome = outcome;
        snprintf(t->told_by, sizeof t->told_by, "%s", by);
        o->stats.committed += outcome.kind == OUTCOME_COMMITTED;
        o->stats.aborted += outcome.kind == OUTCOME_ABORTED;
        o->stats.one_phase += txid_route(&t->txid) != 0;
        standbys_decided(o->standbys, &t->txid, outcome);
        if (outcome.kind == OUTCOME_COMMITTED)
            check_committed(o, t, outcome.commit_ts);
        else
            check_chosen(o, t);
        return;
    }
    if (t->outcome.kind != outcome.kind)
        sim_fail(o->sim, "I1", "%s: %s by %s, %s by %s", sim_txid(&t->txid).text,
                 names[t->outcome.kind], t->told_by, names[outcome.kind], by);
    if (outcome.kind == OUTCOME_COMMITTED && outcome.commit_ts != t->outcome.commit_ts)
        sim_fail(o->sim, "I1", "%s: two commit timestamps, by %s and %s", sim_txid(&t->txid).text,
                 t->told_by, by);
}

/* ---- records ---- */

/* A record has all that was accepted earlier, too, perhaps under other coordinators. */
static void note_quorum(struct oracle *o, struct seen *t, node_id acceptor, uint32_t epoch,
                        node_id participant, struct ballot ballot, enum vote_kind vote)
{
    int f, i = t->quorums;
    uint32_t set = chosen_set(o->chosen, acceptor, epoch, &f);
    for (int k = 0; k < t->quorums; k++) {
        const struct quorum_seen *q = &t->quorum[k];
        if (q->participant != participant || q->vote != vote || !ballot_equal(q->ballot, ballot))
            continue;
        if ((q->acceptors >> acceptor & 1) != 0)
            return;
        i = q->set == set ? k : i;
    }
    if (i == BALLOTS_MAX) {
        sim_fail(o->sim, "oracle", "%s: more ballots than the oracle can hold",
                 sim_txid(&t->txid).text);
        return;
    }
    if (i == t->quorums) {
        t->quorum = grow(t->quorum, t->quorums, sizeof *t->quorum);
        t->quorum[t->quorums++] =
            (struct quorum_seen){participant, (uint16_t)set, ballot, (uint8_t)vote, (uint8_t)f, 0};
    }
    t->quorum[i].acceptors |= 1u << acceptor;
    if (vote == VOTE_PREPARED)
        standbys_accepted(o->standbys, &t->txid, participant);
    check_chosen(o, t);
}

static void durable_acceptance(struct oracle *o, struct seen *t, const struct machine *m,
                               const struct record *record)
{
    struct acceptor_seen *a = acceptor_of(t, m);
    struct acceptor_record now;
    if (!acceptor_record_decode(blob_bytes(record->body), &now)) {
        sim_fail(o->sim, "record", "%s wrote an acceptor's record that cannot be read",
                 m->self->name);
        return;
    }
    if (!o->replaying && a->any && ballot_compare(now.promised, a->record.promised) < 0)
        sim_fail(o->sim, "promise", "%s takes back a promise for %s", m->self->name,
                 sim_txid(&t->txid).text);
    if (!o->replaying && a->finished)
        sim_fail(o->sim, "I8", "%s accepts for %s, which it had finished", m->self->name,
                 sim_txid(&t->txid).text);
    if (!o->replaying && a->forgot)
        sim_fail(o->sim, "forgotten", "%s has said that it has forgotten %s, and takes part again",
                 m->self->name, sim_txid(&t->txid).text);
    learn_participants(o, t, &now.participants);
    for (int i = 0; i < now.participants.n; i++) {
        const struct accepted *held = &now.accepted[i];
        bool had = a->record.participants.n > 0 && a->record.accepted[i].vote.kind != VOTE_NONE;
        if (held->vote.kind == VOTE_NONE)
            continue;
        /* names_store_abort() keeps a known abort in this form, whatever it has promised. */
        if (held->vote.kind == VOTE_ABORTED && t->outcome.kind == OUTCOME_ABORTED &&
            t->has_manifest)
            continue;
        if (!o->replaying && a->any && !had && ballot_compare(held->ballot, a->record.promised) < 0)
            sim_fail(o->sim, "promise", "%s accepts a vote for %s below its promise", m->self->name,
                     sim_txid(&t->txid).text);
        note_quorum(o, t, m->self->id, now.head.epoch, now.participants.id[i], held->ballot,
                    held->vote.kind);
    }
    if (now.whole_abort)
        note_quorum(o, t, m->self->id, now.head.epoch, WHOLE, now.whole_ballot, VOTE_ABORTED);
    a->any = true;
    a->install = m->installs;
    a->record = now;
}

static void durable_finished(struct oracle *o, struct seen *t, const struct machine *m,
                             const struct record *record)
{
    struct outcome outcome;
    struct acceptor_seen *a = acceptor_of(t, m);
    a->finished = true;
    if (!finished_record_decode(record, &outcome))
        return;
    tell(o, t, outcome, m->self->name);
    /* A bare promise may go without the outcome: who drops it takes part in nothing any more. Below
     * the watermark that also holds if it has learned the outcome, because it had no vote to keep
     * and sends no FORGET. */
    bool votes = a->record.participants.n > 0;
    if (!votes && txid_ms(&t->txid) < hlc_to_ms(o->watermark[m->self->id]))
        return;
    bool committed = outcome.kind == OUTCOME_COMMITTED || (votes && is_committed(t));
    for (int i = 0; i < t->participants.n && committed; i++)
        if (t->branch[t->participants.id[i]].settled != OUTCOME_COMMITTED &&
            !t->branch[t->participants.id[i]].restored &&
            /* A participant that was removed holds no keys, and never returns. */
            cluster_node(chosen_file(o->chosen), t->participants.id[i]) != NULL)
            sim_fail(o->sim, "I8", "%s forgets %s, and %s has not settled", m->self->name,
                     sim_txid(&t->txid).text, name_of(o, t->participants.id[i]));
}

static void durable_prepared(struct oracle *o, struct seen *t, const struct machine *m,
                             const struct record *record)
{
    struct branch_seen *b = &t->branch[m->self->id];
    struct prepared_record body;
    if (o->replaying && b->prepared)
        return;
    if (b->prepared || b->settled != OUTCOME_NONE)
        sim_fail(o->sim, "I3", "%s prepares %s again", m->self->name, sim_txid(&t->txid).text);
    if (prepared_record_decode(blob_bytes(record->body), &body)) {
        learn_participants(o, t, &body.participants);
        chosen_used(o->chosen, m, body.head.epoch);
        t->epoch = body.head.epoch;
    }
    b->prepared = true;
    b->prepare_ts = record->ts;
}

static void note_taken(struct oracle *o, struct bytes encoded)
{
    struct blob *source = blob_new(encoded);
    struct ops ops = {0};
    char why[DETAIL_BYTES_MAX];
    if (ops_decode(source, &ops, why, sizeof why) != ASSENT_OK)
        sim_fail(o->sim, "masters", "what a master has taken cannot be read: %s", why);
    for (uint32_t i = 0; i < ops.n; i++)
        writer_u64(&o->taken[ops.op[i].merge.node], ops.op[i].merge.ts);
    ops_free(&ops);
    blob_unref(source);
}

static void durable_settled(struct oracle *o, struct seen *t, const struct machine *m,
                            const struct record *record)
{
    struct branch_seen *b = &t->branch[m->self->id];
    struct prepared_record body;
    struct outcome outcome = {.kind = OUTCOME_COMMITTED, .commit_ts = record->ts};
    const struct sim_name name = sim_txid(&t->txid);
    const char *id = name.text;
    if ((o->replaying && b->settled != OUTCOME_NONE) || b->restored)
        return;
    if (b->settled == OUTCOME_COMMITTED)
        sim_fail(o->sim, "once", "%s has %s, and now %s", m->self->name, id,
                 record_name(record->kind));
    if (record->kind == RECORD_ABORTED) {
        outcome = (struct outcome){.kind = OUTCOME_ABORTED};
    } else if (record->kind == RECORD_COMMITTED && !b->prepared) {
        sim_fail(o->sim, "I2", "%s commits %s without having prepared it", m->self->name, id);
    } else if (record->kind == RECORD_APPLIED) {
        bool known = prepared_record_decode(blob_bytes(record->body), &body);
        if (known)
            learn_participants(o, t, &body.participants);
        if (known && body.head.home.node == m->self->id)
            note_taken(o, body.ops);
        b->prepare_ts = record->ts;
    }
    if (outcome.kind == OUTCOME_COMMITTED && b->settled == OUTCOME_ABORTED)
        sim_fail(o->sim, "I1", "%s commits %s, which it had aborted", m->self->name, id);
    b->settled = outcome.kind;
    tell(o, t, outcome, m->self->name);
}

static void note_ts(struct oracle *o, const struct machine *m, hlc_ts ts)
{
    hlc_ts *begins_at = &o->begins_at[m->self->id];
    *begins_at = ts > *begins_at ? ts : *begins_at;
}

/* What became durable just before the last death is known only now. */
static void on_started(void *arg, struct machine *m)
{
    note_ts(arg, m, m->start.recovered.ceiling);
    note_ts(arg, m, m->start.recovered.newest);
    ((struct oracle *)arg)->watermark[m->self->id] = m->start.recovered.watermark;
}

/* What a map lists is the outcome. */
static void durable_map(struct oracle *o, const struct machine *m, const struct record *record)
{
    const struct map *map = chosen_durable(o->chosen, m, record);
    for (uint32_t i = 0; map != NULL && i < map->listed; i++) {
        struct seen *t = see(o, &map->list[i].head.txid);
        if (map->list[i].participants.n > 0)
            learn_participants(o, t, &map->list[i].participants);
        t->listed = map->list[i].outcome.kind != OUTCOME_NONE;
        tell(o, t, map->list[i].outcome, "a map");
    }
    if (map != NULL)
        standbys_map(o->standbys, map);
}

static void on_durable(void *arg, struct machine *m, const struct record *record)
{
    struct oracle *o = arg;
    if (record->kind == RECORD_FORCED)
        return; /* the record of its outcome follows */
    if (record->kind != RECORD_WATERMARK)
        note_ts(o, m, record->ts);
    else if (!o->replaying)
        o->watermark[m->self->id] = record->ts;
    if (record->kind == RECORD_MAP_CHOSEN)
        durable_map(o, m, record);
    standbys_durable(o->standbys, m, record, o->replaying);
    if (record->kind < RECORD_ACCEPT || record->kind == RECORD_KEPT ||
        record->kind == RECORD_SECURED || record->kind == RECORD_RELEASED ||
        record->kind == RECORD_STANDING)
        return;
    if (record->kind == RECORD_MAP_PROMISE || record->kind == RECORD_MAP_ACCEPT ||
        record->kind == RECORD_FILLED || record->kind == RECORD_REACHED ||
        record->kind == RECORD_NAMES_GAP || record->kind == RECORD_NAMES ||
        record->kind == RECORD_DATABASE)
        return;
    if (record->kind == RECORD_APPLIED && !cluster_holds_keys(m->self))
        return; /* The adapter remembers a branch or an id. */
    struct seen *t = see(o, &record->txid);
    switch (record->kind) {
    case RECORD_ACCEPT:
    case RECORD_PROMISE:
        durable_acceptance(o, t, m, record);
        break;
    case RECORD_FINISHED:
        durable_finished(o, t, m, record);
        break;
    case RECORD_PREPARED:
        durable_prepared(o, t, m, record);
        break;
    default:
        durable_settled(o, t, m, record);
        break;
    }
}

static void on_replayed(void *arg, struct machine *m, const struct record *record)
{
    struct oracle *o = arg;
    o->replaying = true;
    on_durable(arg, m, record);
    o->replaying = false;
}

/* ---- messages ---- */

static void sent_vote(struct oracle *o, struct seen *t, const struct machine *m,
                      const struct msg *msg)
{
    struct branch_seen *b = &t->branch[m->self->id];
    const struct msg_vote *vote = &msg->vote;
    const struct sim_name name = sim_txid(&t->txid);
    const char *id = name.text;
    learn_participants(o, t, &vote->participants);
    t->has_manifest |= msg->manifest != NULL;
    if (vote->one_phase) {
        bool applied = vote->vote.kind == VOTE_PREPARED;
        if (applied && b->settled != OUTCOME_COMMITTED)
            sim_fail(o->sim, "durable", "%s says that it applied %s, and has no record of it",
                     m->self->name, id);
        tell(o, t,
             applied ? (struct outcome){OUTCOME_COMMITTED, vote->vote.prepare_ts, 0}
                     : (struct outcome){.kind = OUTCOME_ABORTED},
             m->self->name);
        return;
    }
    if (vote->vote.kind == VOTE_PREPARED) {
        if (!b->prepared)
            sim_fail(o->sim, "durable", "%s votes for %s before it is durably prepared",
                     m->self->name, id);
        b->voted_prepared = true;
    } else {
        b->voted_aborted = true;
    }
    if (b->voted_prepared && b->voted_aborted && t->outcome.kind == OUTCOME_NONE)
        sim_fail(o->sim, "I3", "%s casts both votes for %s", m->self->name, id);
}

static void sent_accepted(struct oracle *o, struct seen *t, const struct machine *m,
                          const struct msg *msg)
{
    const struct msg_accepted *said = &msg->accepted;
    const struct acceptor_seen *a = acceptor_of(t, m);
    bool held = a->any;
    if (said->whole_abort)
        held = held && a->record.whole_abort &&
               ballot_compare(a->record.whole_ballot, said->ballot) >= 0;
    for (int i = 0; i < said->participants.n && !said->whole_abort; i++) {
        if (said->votes[i].kind == VOTE_NONE)
            continue;
        int at = held ? participants_index(&a->record.participants, said->participants.id[i]) : -1;
        held = at >= 0 && ballot_compare(a->record.accepted[at].ballot, said->ballot) >= 0 &&
               (!ballot_equal(a->record.accepted[at].ballot, said->ballot) ||
                a->record.accepted[at].vote.kind == said->votes[i].kind);
        if (!held)
            break;
    }
    if (!held)
        sim_fail(o->sim, "durable", "%s says ACCEPTED for %s, and has not accepted it durably",
                 m->self->name, sim_txid(&t->txid).text);
}

/* All messages of one use leave at the same time. */
static void sent_ballot(struct oracle *o, struct seen *t, const struct machine *m,
                        struct ballot ballot, bool proposing)
{
    for (int i = 0; i < t->attempts; i++) {
        const struct attempt_seen *a = &t->attempt[i];
        if (!ballot_equal(a->ballot, ballot) || a->proposing != proposing)
            continue;
        if (a->at_us != o->sim->now_us)
            sim_fail(o->sim, "ballot", "%s uses a ballot for %s twice", m->self->name,
                     sim_txid(&t->txid).text);
        return;
    }
    if (t->attempts == ATTEMPTS_MAX)
        return;
    t->attempt = grow(t->attempt, t->attempts, sizeof *t->attempt);
    t->attempt[t->attempts++] = (struct attempt_seen){ballot, proposing, o->sim->now_us};
}

static bool is_closed(const struct oracle *o, const struct seen *t, const struct msg *msg)
{
    return map_closes(chosen_newest(o->chosen), &msg->head, &t->participants);
}

static void sent_promise(struct oracle *o, struct seen *t, const struct machine *m,
                         const struct msg *msg)
{
    struct acceptor_seen *a = acceptor_of(t, m);
    if (msg->promise.forgotten) {
        if (a->any && !a->finished && a->install == m->installs)
            sim_fail(o->sim, "forgotten", "%s says that it has forgotten %s, and has a record",
                     m->self->name, sim_txid(&t->txid).text);
        a->forgot = true;
        return;
    }
    if (msg->promise.outcome.kind != OUTCOME_NONE)
        tell(o, t, msg->promise.outcome, m->self->name);
    else if (is_closed(o, t, msg))
        return; /* no promise: only what it knows */
    else if (!a->any || ballot_compare(a->record.promised, msg->promise.ballot) < 0)
        sim_fail(o->sim, "durable", "%s promises for %s, and has not done so durably",
                 m->self->name, sim_txid(&t->txid).text);
}

static void sent_decided(struct oracle *o, const struct seen *t, const struct machine *m,
                         const struct msg *msg)
{
    const struct branch_seen *b = &t->branch[m->self->id];
    bool committed = msg->decided.outcome == OUTCOME_COMMITTED;
    if (b->settled == OUTCOME_NONE && (b->prepared || committed) && !b->restored)
        sim_fail(o->sim, "durable", "%s says DECIDED for %s, and the decision is not durable",
                 m->self->name, sim_txid(&t->txid).text);
}

static bool is_abort(assent_status status)
{
    return status >= ASSENT_CONFLICT && status <= ASSENT_NO_LEASE;
}

/* A participant's, about a transaction that it decides alone. */
static void sent_result(struct oracle *o, const struct seen *t, const struct machine *m,
                        const struct msg *msg)
{
    if (!machine_is_coordinator(m) && is_abort(msg->result.status) &&
        t->branch[m->self->id].settled != OUTCOME_ABORTED)
        sim_fail(o->sim, "durable", "%s answers aborted for %s, and has no record of it",
                 m->self->name, sim_txid(&t->txid).text);
}

static void result(struct oracle *o, const struct msg *msg, const char *by)
{
    assent_status status = msg->result.status;
    if (status == ASSENT_OK)
        tell(o, see(o, &msg->head.txid),
             (struct outcome){OUTCOME_COMMITTED, msg->result.commit_ts, 0}, by);
    else if (is_abort(status))
        tell(o, see(o, &msg->head.txid), (struct outcome){.kind = OUTCOME_ABORTED}, by);
}

static void on_sent(void *arg, struct machine *m, struct addr to, const struct msg *msg)
{
    struct oracle *o = arg;
    (void)to;
    chosen_sent(o->chosen, m, msg);
    standbys_sent(o->standbys, m, msg);
    if (!msg_has_head(msg->type))
        return;
    struct seen *t = see(o, &msg->head.txid);
    switch (msg->type) {
    case MSG_PREPARE:
        learn_participants(o, t, &msg->prepare.participants);
        break;
    case MSG_VOTE:
        sent_vote(o, t, m, msg);
        break;
    case MSG_ACCEPTED:
        sent_accepted(o, t, m, msg);
        break;
    case MSG_PROMISE:
        sent_promise(o, t, m, msg);
        break;
    case MSG_PROMISE_ASK:
        sent_ballot(o, t, m, msg->promise_ask.ballot, false);
        break;
    case MSG_PROPOSE:
        sent_ballot(o, t, m, msg->propose.ballot, true);
        if (!chosen_has_set(o->chosen, m->self->id, t->epoch))
            sim_fail(o->sim, "I4", "%s proposes for %s on promises of the former coordinators",
                     m->self->name, sim_txid(&t->txid).text);
        o->stats.recovered++;
        break;
    case MSG_DECIDE:
        if (!outcome_expired(&msg->decide.outcome))
            tell(o, t, msg->decide.outcome, m->self->name);
        break;
    case MSG_DECIDED:
        sent_decided(o, t, m, msg);
        break;
    case MSG_RESULT:
        sent_result(o, t, m, msg);
        result(o, msg, m->self->name);
        break;
    default:
        break;
    }
}

struct machine_watch oracle_machine_watch(struct oracle *o)
{
    return (struct machine_watch){o, on_started, on_sent, on_durable, on_replayed};
}

static void on_result(void *arg, struct client *c, node_id from, const struct msg *msg)
{
    (void)from;
    result(arg, msg, c->end.name);
}

/* Nobody may prepare any more at or below a timestamp that was read at. */
static void on_read_result(void *arg, struct client *c, node_id from, enum read_level level,
                           const struct msg *msg)
{
    const struct oracle *o = arg;
    bool newest = level == READ_STRONG || level == READ_EVENTUAL;
    if (newest || msg->read_result.status != ASSENT_OK || msg->read_result.ts <= o->begins_at[from])
        return;
    sim_fail(o->sim, "durable", "%s has read at %llx from %s, whose clock would begin below that",
             c->end.name, (unsigned long long)msg->read_result.ts, name_of(o, from));
}

struct client_watch oracle_client_watch(struct oracle *o)
{
    return (struct client_watch){o, on_result, on_read_result};
}

/* ---- at the end ---- */

/* Of the coordinators that were there too few have forgotten it, and too few have not. */
static bool is_stranded(const struct oracle *o, const struct seen *t)
{
    const struct cluster *file = chosen_file(o->chosen);
    const struct map *map = chosen_newest(o->chosen);
    int forgot = 0, others = 0;
    for (int i = 0; i < file->coordinators; i++) {
        const struct map_born *born = map_born(map, file->coordinator[i]);
        const struct acceptor_seen *a = t->acceptor[file->coordinator[i]];
        if (born == NULL || born->at <= t->epoch)
            ++*(a != NULL && a->forgot ? &forgot : &others);
    }
    return map->set.at <= t->epoch && forgot > 0 && forgot <= file->coordinators / 2 &&
           others <= file->coordinators / 2;
}

int oracle_stranded(const struct oracle *o, oracle_each_doubt each, void *arg)
{
    int n = 0;
    for (const struct seen *t = o->seen; t != NULL; t = t->hh.next) {
        struct outcome right = {.kind = is_committed(t) ? OUTCOME_COMMITTED : OUTCOME_ABORTED};
        for (node_id id = 1; id < IDS_MAX && right.kind == OUTCOME_COMMITTED; id++)
            if (t->branch[id].prepare_ts > right.commit_ts)
                right.commit_ts = t->branch[id].prepare_ts;
        for (node_id id = 1; id < IDS_MAX; id++) {
            const struct branch_seen *b = &t->branch[id];
            if (!b->prepared || b->settled != OUTCOME_NONE || !is_stranded(o, t))
                continue;
            each(arg, id, &t->txid, &right);
            n++;
        }
    }
    return n;
}

void oracle_check_settled(struct oracle *o)
{
    for (struct seen *t = o->seen; t != NULL; t = t->hh.next)
        for (node_id id = 1; id < IDS_MAX; id++)
            if (t->branch[id].prepared && t->branch[id].settled == OUTCOME_NONE &&
                !t->branch[id].restored && cluster_node(chosen_file(o->chosen), id) != NULL)
                sim_fail(o->sim, "I9", "%s is still prepared at %s", sim_txid(&t->txid).text,
                         name_of(o, id));
}

void oracle_restored(struct oracle *o, node_id node)
{
    for (struct seen *t = o->seen; t != NULL; t = t->hh.next) {
        t->branch[node].restored =
            t->branch[node].prepared || t->branch[node].settled != OUTCOME_NONE;
        free(t->acceptor[node]);
        t->acceptor[node] = NULL;
    }
    standbys_restored(o->standbys, node);
}

bool oracle_may_be_lost(const struct oracle *o, const struct txid *txid, node_id node)
{
    const struct seen *t = find(o, txid);
    return t != NULL && t->branch[node].restored;
}

struct chosen *oracle_chosen(const struct oracle *o)
{
    return o->chosen;
}

struct outcome oracle_outcome(const struct oracle *o, const struct txid *txid)
{
    const struct seen *t = find(o, txid);
    return t == NULL ? (struct outcome){0} : t->outcome;
}

enum outcome_kind oracle_decision(const struct oracle *o, const struct txid *txid)
{
    const struct seen *t = find(o, txid);
    return t == NULL ? OUTCOME_NONE : is_committed(t) ? OUTCOME_COMMITTED : t->outcome.kind;
}

bool oracle_was_taken(const struct oracle *o, node_id master, hlc_ts commit_ts)
{
    for (struct reader r = reader_of(writer_view(&o->taken[master])); r.rest.len > 0;)
        if (reader_u64(&r) == commit_ts)
            return true;
    return false;
}

void oracle_stats(const struct oracle *o, struct oracle_stats *out)
{
    *out = o->stats;
    out->maps = chosen_stats(o->chosen);
}
