/* At the end of a seed, compares the servers with the decisions and with the warnings. */
#include "tests/sim/databases/payments.h"

/* After the retention time, an acceptor that has lost an outcome in a restart cannot recover it.
 * Its answer is needed if another coordinator is lost. */
static bool may_be_stranded(void)
{
    const uint64_t starts =
        rig_machine(1)->starts + rig_machine(2)->starts + rig_machine(3)->starts;
    return has(OUTLASTS) && has(LOSES_TWO) &&
           starts > COORDINATORS + (bed.layout.replaced != 0 ? 1U : 0);
}

static bool may_stay(const struct part *p)
{
    if (has(SERVICE) && p->share->diverged)
        return true;
    if (!p->listed)
        return p->side == SHOP && may_be_stranded();
    if (has(ONE_OWNER))
        return txid_ms(&p->id) < hlc_to_ms(world.floor[p->side]) ||
               (p->restored && sql_is_branch(&p->id));
    return p->reused || may_be_stranded() ||
           (has(UNNAMED) && p->node == FIRST_OWNER &&
            (!has(STANDBYS) || txid_ms(&p->id) <= world.upgraded_ms));
}

bool outcomes_are_settled(void)
{
    EACH_PART (p)
        if ((p->txn->state == IS_PREPARED && !may_stay(p)) || has_intent(p->share))
            return false;
    return world.pending == 0 && NOW_US >= world.serverless_until_us[operator_owner()->self->id] &&
           !rig_is_busy(operator_owner()) && !rig_is_busy(rig_machine(SHOP_NODE));
}

static bool agrees(const struct part *p)
{
    return p->txn->state == IS_PREPARED
               ? !has(SERVICE)
               : (p->txn->state == IS_COMMITTED) == (outcome_of(p->share) == OUTCOME_COMMITTED);
}

static bool has_evidence(const struct part *p)
{
    struct job lookup = {.kind = JOB_LOOKUP, .as.lookup.id = application_id(p->caller, BODY)};
    server_execute(&bed.server[p->side], LAST_NODE + 1, &lookup);
    return lookup.as.lookup.evidence.state == SQL_ID_COMMITTED;
}

static void check_part(const struct part *p)
{
    const struct share *s = p->share;
    const bool committed = outcome_of(s) == OUTCOME_COMMITTED;
    require(p->txn->state != IS_PREPARED || may_stay(p), p, "rows stay locked after the recovery");
    require(p != world.sabotaged || !has(HIDES) || s->diverged || may_be_stranded(), p,
            "no successor reports a part that was rolled back by hand");
    require(p != world.sabotaged || !s->diverged || !has_evidence(p), p,
            "a part that was rolled back keeps the evidence of its id");
    if (p == world.sabotaged || p->lost)
        return;
    require(agrees(p) || (p->by_hand && s->diverged), p,
            "a transaction is half applied without a warning");
    /* A former owner may run them, as long as they cannot commit. */
    require(!s->early || (has(STANDBYS) && !committed), p,
            "statements run before an earlier commit with the same guard");
    require(!s->condemned || !committed, p, "a rollback can arrive for a part that commits");
    require(!p->reused || p->txn->state == IS_PREPARED, p, "a reused name is finished");
    if (has(ONE_OWNER) || !committed || !p->tagged)
        return;
    const struct payment *payment = s->attempt->payment;
    require(p->txn->state != IS_COMMITTED || has_evidence(p) ||
                (payment != NULL && payment->has_expired),
            p, "a part commits without evidence of its id");
    for (const struct part *other = world.part; other < p; other++)
        require(other->caller != p->caller || other->side != p->side ||
                    outcome_of(other->share) != OUTCOME_COMMITTED,
                p, "an id commits twice");
}

static void check_share(const struct share *s)
{
    bool damaged = false;
    EACH_PART_OF (p, s) {
        require(p->share == s || outcome_of(s) != OUTCOME_COMMITTED, p, "a branch commits twice");
        damaged |= has(SERVICE) ? p->by_hand && p->unconfirmed : p->lost || !agrees(p);
    }
    require(!s->diverged || damaged, s->part[0], "an intact transaction is reported as damaged");
    require(!has_intent(s), s->part[0], "an intent outlives its transaction");
}

void outcomes_check(void)
{
    bool lost = false, restored = false, witnessed = false;
    uint64_t diverged = 0;
    EACH_PART (p) {
        check_part(p);
        lost |= p->lost;
        restored |= p->restored || p->reused;
        witnessed |= p->lost && p->witnessed;
        diverged += p == world.sabotaged;
    }
    EACH_ATTEMPT (a)
        check_share(&a->share[LEDGER]);
    require(may_be_stranded() ||
                (!rig_is_busy(operator_owner()) && !rig_is_busy(rig_machine(SHOP_NODE))),
            NULL, "a transaction does not settle");
    require(world.loss_reported || !witnessed || has(REPLACES), NULL,
            "a server loses a confirmed commit unnoticed");
    require(!world.loss_reported || lost || restored, NULL,
            "a server is said to have lost commits that it has");
    if (!has(STANDBYS))
        return;
    const uint64_t reported = machine_status(operator_owner(), "database_diverged");
    require(reported == diverged + lost || (restored && reported == diverged + world.loss_reported),
            NULL, "the last owner does not report exactly the divergence that there is");
    require(world.gone == 0 || !rig_machine(world.gone)->end.paused ||
                !node_set_has(&bed.server[LEDGER].sessions, world.gone),
            NULL, "a paused owner keeps its sessions");
}
