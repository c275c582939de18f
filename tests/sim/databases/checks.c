/* Checks each job, vote and record of the database participants when it occurs. */
#include "tests/sim/databases/payments.h"

#define WAIT_US    (SQL_BRANCH_WAIT_MS * UINT64_C(1000))
#define DECIDED_US 50000u /* Without faults, rows are unlocked this soon after the decision. */
#define ORPHAN_US  ((BRANCH_MS + 2500) * UINT64_C(1000)) /* Two recovery scans may be needed. */

struct share *share_of(const struct txid *txid, node_id node)
{
    EACH_ATTEMPT (a)
        if (node >= SHOP_NODE && txid_equal(&a->txid, txid))
            return &a->share[bed.process[node].side];
    return NULL;
}

enum outcome_kind outcome_of(const struct share *s)
{
    return oracle_decision(rig.oracle, &s->attempt->txid);
}

node_id voter_of(const struct share *s)
{
    const struct participants *all = &s->attempt->participants;
    return all->n == 0 ? 0 : all->id[s->part[0]->side == SHOP ? 0 : all->n - 1];
}

bool all_parts_are(const struct share *s, enum server_state state)
{
    return s->part[0]->txn->state == state &&
           (s->part[1] == NULL || s->part[1]->txn->state == state);
}

bool is_owed(node_id node, bool guarded)
{
    EACH_PART (p)
        if (p->side == LEDGER && p->txn->state == IS_PREPARED && !p->reused &&
            (has(STANDBYS) ? voter_of(p->share) != node && !p->restored : p->node < node) &&
            outcome_of(p->share) == OUTCOME_COMMITTED &&
            (!guarded || (p->share->kind == GUARDED && !p->listed)))
            return true;
    return false;
}

bool contains(const struct blob *b, const void *data, size_t len)
{
    return b != NULL && len > 0 && memmem(b->data, b->len, data, len) != NULL;
}

bool has_intent(const struct share *s)
{
    for (int i = 0; i < world.attempts; i++)
        if (contains(world.note[FIRST_INTENT + i], s->attempt->txid.b, TXID_BYTES))
            return true;
    return false;
}

static bool may_commit(const struct share *s)
{
    return s->vote == VOTE_PREPARED && outcome_of(s) != OUTCOME_ABORTED;
}

/* ---- jobs ---- */

static void check_call(const struct job *job, const struct part *p)
{
    require(txid_equal(&job->call.txid, &p->id) && contains(job->call.payload, p->id.b, TXID_BYTES),
            p, "a call does not carry its transaction's id and payload");
    require(NOW_US >= p->not_before_us || p->by_hand, p, "a call ignores Retry-After");
    require(job->kind != JOB_RUN || has_intent(p->share), p,
            "a service is asked to prepare without a durable intent");
    require(job->kind != JOB_ROLLBACK || !may_commit(p->share), p,
            "a service is told to abort a transaction that can commit or has committed");
    require(job->kind != JOB_COMMIT || p->txn->state == IS_PREPARED ||
                p->txn->state == IS_COMMITTED,
            p, "a service is told to commit what it has not reserved");
}

void checks_submitted(const struct process *p, const struct job *job, struct part *part)
{
    const struct share *s = part->share;
    require(p->server != &world.copy, part, "a transaction goes to a copy of the ledger");
    if (!has(ONE_OWNER)) /* A map can decide, which the oracle learns only later. */
        return;
    if (p->server->flavour == SERVER_SERVICE)
        check_call(job, part);
    require(job->kind != JOB_COMMIT || outcome_of(s) == OUTCOME_COMMITTED, part,
            "a database is told to commit without a decision");
    if (job->kind == JOB_COMMIT && part->commit_lost && p->side == LEDGER)
        require(s->ended || contains(world.note[1], s->attempt->txid.b, TXID_BYTES), part,
                "a commit that has failed is repeated before its decision is durable");
    if (job->kind == JOB_ROLLBACK && s->grouped && share_of(&job->call.txid, p->id) == s &&
        job->branch)
        require(job->call.retried || part->txn->state != IS_PREPARED || part->unconfirmed, part,
                "an aborted group rolls back a member that could still commit");
    if (job->kind != JOB_RUN || s->kind != HOT_ROW ||
        (s->received_us != 0 && NOW_US - s->received_us >= SECOND_US))
        return;
    EACH_ATTEMPT (a) {
        const struct share *other = &a->share[p->side];
        require(other->kind != HOT_ROW || other->start != p->machine->starts ||
                    other->vote != VOTE_PREPARED || outcome_of(other) != OUTCOME_NONE,
                part, "statements run at once although an undecided transaction has their row");
    }
}

void checks_runs(const struct part *part)
{
    require(part->txn->state == IS_ABSENT, part, "statements run twice");
    if (part->share->kind != GUARDED)
        return;
    part->share->early = part->side == LEDGER && is_owed(part->node, true);
    EACH_PART (p)
        require(p->node != part->node || p->share->kind != GUARDED ||
                    p->txn->state != IS_PREPARED || p->restored || p->share->vote != VOTE_PREPARED,
                part, "statements run while another transaction with their guard is prepared");
}

static void check_order(const struct part *outer)
{
    if (!outer->share->is_outer || outer->by_hand || outer->restored || outer->reused)
        return;
    EACH_PART_OF (inner, &outer->share->attempt->share[outer->side == SHOP ? LEDGER : SHOP])
        require(inner->finished_us != 0, outer,
                "a database commits before the one that was entered later");
}

static void check_order_abandoned(struct attempt *a, const struct process *by)
{
    const struct share *inner = &a->share[by->side == SHOP ? LEDGER : SHOP];
    a->share[by->side].is_outer = false;
    require(cluster_node(rig_file(), voter_of(inner)) == NULL, inner->part[0],
            "a commit stops waiting for a participant that has not been removed");
}

void checks_changed(struct server_txn *txn, enum server_state from)
{
    static const char *const states[] = {"lost", "open", "prepared", "committed", "rolled back"};
    struct part *p = txn->arg;
    if (p == NULL)
        return;
    sim_say(&rig.sim, "%s is %s%s", txn->name.text, states[txn->state],
            p->by_hand ? " (by hand)" : "");
    p->lost |= txn->state == IS_ABSENT && !has(PROMOTES);
    p->position = p->position == 0 ? txn->position : p->position;
    if (txn->state == IS_COMMITTED)
        check_order(p);
    if (txn->state == IS_COMMITTED || txn->state == IS_ROLLED_BACK)
        p->finished_us = NOW_US;
    if (txn->state == IS_PREPARED)
        p->unlock_by_us = NOW_US + ORPHAN_US;
    if (from == IS_PREPARED)
        require(NOW_US <= (has(CALM) ? p->unlock_by_us
                                     : MAX(p->unlock_by_us, world.faults_until_us + RECOVERY_US)),
                p, "rows stay locked for too long");
    if (has(ONE_OWNER) && txn->state == IS_ROLLED_BACK && !p->by_hand)
        require(!may_commit(p->share), p, "a part that can commit or has committed is rolled back");
    keys_follow(p);
}

/* ---- votes and records ---- */

/* D13. What a person or an asynchronous replica has done to a part is checked at the end. */
void checks_replica(const struct share *s, bool confirms)
{
    EACH_PART_OF (p, s) {
        const uint64_t record = confirms ? p->txn->commit_record : p->txn->prepare_record;
        const bool is_replicated = record <= bed.server[p->side].replicated;
        require(is_replicated || p->by_hand || p->restored || p->reused || p->share != s ||
                    bed.server[p->side].flavour == SERVER_SERVICE,
                p,
                confirms ? "a commit is confirmed before the replica has it"
                         : "a participant votes before the replica has the part");
    }
}

static bool lacks_a_commit(void)
{
    EACH_PART (p)
        if (p->lost || p->restored || p->reused)
            return true;
    return false;
}

static void check_vote(struct share *s, const struct machine *m, const struct msg_vote *vote)
{
    static const char taken[] = "another transaction is deciding", old_server[] = "old primary";
    const struct part *p = s->part[0];
    s->vote = vote->vote.kind;
    s->voted_us = NOW_US;
    s->condemned = !has(ONE_OWNER) && connections_roll_back(p);
    if (s->vote == VOTE_PREPARED)
        checks_replica(s, false);
    if (contains(vote->detail, old_server, sizeof old_server - 1)) {
        require(lacks_a_commit() && world.takeovers > 0, p, "an intact server is refused");
        world.is_server_refused = world.loss_reported && NOW_US > world.faults_until_us;
    }
    EACH_PART_OF (each, s)
        require(s->vote != VOTE_PREPARED || !each->lacks_proof, each,
                "a participant votes for a branch whose commit it could not confirm");
    if (!has(ONE_OWNER))
        return;
    require(!s->attempt->repeats || !contains(vote->detail, taken, sizeof taken - 1), p,
            "a member is refused because of its own aborted group");
    if (s->vote == VOTE_PREPARED) {
        /* A restart repeats the logged vote, even if an abort has been carried out since (D2). */
        require(all_parts_are(s, IS_PREPARED) || (!may_commit(s) && s->start != m->starts), p,
                "a participant votes for a part that is not prepared");
        require(p->side == SHOP || !world.order.drained || s->drain != world.drains, p,
                "a drained database votes for a new transaction");
        EACH_PART_OF (each, s)
            questions_check_vote(each);
    } else if (vote->vote.reason == ASSENT_SQL_FAILED && s->kind == BRANCH && s->part[1] == NULL) {
        require(p->txn->state != IS_ABSENT || txid_ms(&p->id) < hlc_to_ms(world.floor[p->side]) ||
                    NOW_US - s->received_us >= MIN(WAIT_US, s->patience_us),
                p, "a branch is refused before its application had time to prepare it");
        require(p->preparing_us == 0 || NOW_US - p->preparing_us >= WAIT_US ||
                    NOW_US - s->received_us >= s->patience_us,
                p, "a branch is refused while its prepare is running");
    }
}

static void check_candidate(const struct machine *m, struct bytes body)
{
    struct candidate_report report;
    require(m->state != MACHINE_RUNNING || !candidate_report_decode(body, &report) ||
                report.node != m->self->id || report.term != 0 ||
                report.fitness != CANDIDATE_LEAVING,
            NULL, "an owner that has handed over does not stand by");
}

static void on_sent(void *oracle, struct machine *m, struct addr to, const struct msg *msg)
{
    oracle_machine_watch(oracle).sent(oracle, m, to, msg);
    if (msg->type == MSG_CANDIDATE)
        check_candidate(m, blob_bytes(msg->members.body));
    if (msg->type == MSG_READ_RESULT) {
        questions_check_answer(&msg->read_result);
        points_answered(&bed.process[m->self->id], &msg->read_result);
    }
    struct share *s =
        msg_has_head(msg->type) ? share_of(&msg->head.txid, MAX(m->self->id, to.node)) : NULL;
    if (s == NULL)
        return;
    if (msg->type == MSG_VOTE && s->vote == VOTE_NONE)
        check_vote(s, m, &msg->vote);
    if (msg->type == MSG_DECIDED)
        s->settled_us = NOW_US;
    if (msg->type == MSG_DECIDED && outcome_of(s) == OUTCOME_COMMITTED)
        checks_replica(s, true);
    if (msg->type == MSG_DECIDE && s->attempt->committed_us == 0 &&
        outcome_of(s) == OUTCOME_COMMITTED)
        s->attempt->committed_us = NOW_US;
    EACH_PART_OF (p, s)
        if (msg->type == MSG_DECIDE && s->vote == VOTE_PREPARED && has(CALM) && !has(STANDBYS))
            p->unlock_by_us = MIN(p->unlock_by_us, NOW_US + (s->is_outer ? 2 : 1) * DECIDED_US);
}

static void take_record(const struct machine *m, const struct record *r)
{
    struct share *s = share_of(&r->txid, m->self->id);
    if (s != NULL) {
        s->logged |= r->kind == RECORD_PREPARED;
        s->ended |= r->kind == RECORD_COMMITTED || r->kind == RECORD_ABORTED;
    }
    if (r->kind == RECORD_MAP_CHOSEN && has(GATEWAYS))
        keys_observe(m);
    if (r->kind != RECORD_DATABASE || m->self->id != FIRST_OWNER)
        return;
    blob_unref(world.note[record_id_number(&r->txid)]);
    world.note[record_id_number(&r->txid)] = blob_ref(r->body);
    EACH_PART (p)
        p->noted |= has(FAILS_OVER) && contains(r->body, p->witness.text, strlen(p->witness.text));
}

static void on_durable(void *oracle, struct machine *m, const struct record *r)
{
    const bool ends = r->kind == RECORD_COMMITTED || r->kind == RECORD_ABORTED;
    const struct share *s = ends ? share_of(&r->txid, m->self->id) : NULL;
    oracle_machine_watch(oracle).durable(oracle, m, r);
    take_record(m, r);
    const bool releases = s != NULL && r->kind == RECORD_ABORTED && s->kind == BRANCH &&
                          (s->grouped || s->attempt->marked || has(STANDBYS));
    if (s == NULL || !s->logged || releases)
        return;
    EACH_PART_OF (p, s)
        require(p->txn->state != IS_PREPARED || (has(SERVICE) && s->diverged), p,
                "the log forgets a part that is still prepared");
}

static void on_replayed(void *oracle, struct machine *m, const struct record *r)
{
    oracle_machine_watch(oracle).replayed(oracle, m, r);
    take_record(m, r);
}

struct machine_watch checks_watch(void)
{
    return (struct machine_watch){rig.oracle, oracle_machine_watch(rig.oracle).started, on_sent,
                                  on_durable, on_replayed};
}

void checks_stepped(const struct process *p, const struct event *e, const struct effects *effects)
{
    const bool prepares = e->kind == EVENT_MESSAGE && e->msg->type == MSG_PREPARE;
    struct share *s = prepares ? share_of(&e->msg->head.txid, p->id) : NULL;
    const struct effect *effect;
    if (s != NULL && s->received_us == 0) {
        s->received_us = NOW_US;
        s->patience_us = e->msg->prepare.time_left_ms * UINT64_C(700);
        s->start = p->machine->starts;
        s->drain = world.drains;
    }
    TAILQ_FOREACH (effect, effects, link) {
        if (effect->record.kind == RECORD_WATERMARK)
            world.floor[p->side] = effect->record.ts;
        if (effect->kind != EFFECT_PREPARE || (s = share_of(&effect->record.txid, p->id)) == NULL)
            continue;
        s->storing = true;
        EACH_PART_OF (part, s) {
            const bool is_superseded = has(STANDBYS) && part->share->storing &&
                                       (outcome_of(part->share) == OUTCOME_COMMITTED ||
                                        (p->side == LEDGER && p->machine != operator_owner()));
            part->share = is_superseded ? part->share : s;
            part->released = false;
        }
        if (has(MEDDLES) && p->side == LEDGER && fault(s->grouped ? 2 : 6))
            testbed_after(below(4 * (uint64_t)p->machine->sync_us), dba_meddle,
                          s->part[s->part[1] != NULL && one_in(2)]);
    }
    if (TAILQ_EMPTY(&p->done) && adapter_is_drained(backend_adapter()))
        dba_check_drained();
}

void checks_warned(const char *event, const char *sentence)
{
    const struct process *by = backend_arg();
    const bool diverged =
        strcmp(event, "database.diverged") == 0 || strcmp(event, "service.abandoned") == 0;
    const bool lost = strcmp(event, "database.lost_commits") == 0;
    char txid[TXID_TEXT_BYTES];
    sim_say(&rig.sim, "%s warns: %s", by->machine->end.name, sentence);
    require(by->side == LEDGER || !(lost || diverged), NULL,
            "an intact database is reported as damaged");
    world.loss_reported |= lost;
    world.takeovers += strcmp(event, "database.taken_over") == 0;
    EACH_ATTEMPT (a)
        a->share[by->side].diverged |=
            diverged && strstr(sentence, txid_text(&a->txid, txid)) != NULL;
    if (strcmp(event, "database.order_abandoned") == 0)
        EACH_ATTEMPT (a)
            if (strstr(sentence, txid_text(&a->txid, txid)) != NULL)
                check_order_abandoned(a, by);
    if (strcmp(event, "database.left_prepared") == 0)
        EACH_PART (p)
            p->listed |= strstr(sentence, p->txn->name.text) != NULL &&
                         (p->reused || strstr(sentence, "connection was lost") == NULL);
}
