#include "participant/database/adapter/queues/commit_order.h"

#define WARN_US 10000000u

/* The last commit that was found waiting for longer than WARN_US. */
struct commit_order {
    uint64_t seen_us;
    struct txid txid;
    node_id awaited;
};

/* The leader has sent its PREPAREs before it gets this question, so the other participant usually
 * has the transaction when the question arrives. */
void commit_order_ask_early(struct adapter *a, struct transaction *t)
{
    if (MUTANT(ORDER_NOT_ASKED_EARLY))
        return;
    if (t->order.awaited == 0)
        return;
    t->order.is_asked = true;
    effect_send(a->effects, addr_node(t->head.home.node),
                applied_msg(&(struct applied){APPLIED_ASK_EARLY, t->head.txid, a->config.self,
                                              t->order.awaited}));
}

bool commit_order_delays(struct adapter *a, struct order_wait *wait, const struct txid *txid)
{
    char text[TXID_TEXT_BYTES];
    if (wait->awaited == 0)
        return false;
    if (wait->began_us == 0) {
        wait->began_us = a->now_us;
        wait->ask_us = a->now_us + (wait->is_asked ? ORDER_REPEAT_US : 0);
    }
    const bool is_long = a->now_us - wait->began_us >= WARN_US;
    if (MUTANT(ORDER_TIMES_OUT) && is_long)
        return false;
    /* The successor of a removed participant gets some time to finish its transactions. */
    if (is_long && a->host.node_name(wait->awaited) == NULL) {
        context_log(a, "database.order_abandoned",
                    "transaction %s commits here without waiting for another database, because "
                    "the participant of that database has been removed",
                    txid_text(txid, text));
        return false;
    }
    if (is_long)
        *a->commit_order = (struct commit_order){a->now_us, *txid, wait->awaited};
    if (a->now_us < wait->ask_us)
        return true;
    wait->ask_us = a->now_us + ORDER_REPEAT_US;
    if (MUTANT(ORDER_ASKS_ONCE) && wait->is_asked)
        return true;
    context_tell_coordinators(
        a, applied_msg(&(struct applied){APPLIED_ASK, *txid, a->config.self, wait->awaited}));
    return true;
}

void commit_order_status(const struct adapter *a, struct status *status)
{
    enum { VALID_US = 3000000 }; /* An orphan is looked at only with each scan. */
    const struct commit_order *last = a->commit_order;
    const char *name = last->awaited == 0 ? NULL : a->host.node_name(last->awaited);
    char text[TXID_TEXT_BYTES];
    if (name != NULL && a->now_us - last->seen_us < VALID_US)
        context_warn(status,
                     "committed transactions such as %s keep their locks here until %s has "
                     "committed its part: repair that participant or its database, or give up the "
                     "protection of those locks with 'assent force TXID commit'",
                     txid_text(&last->txid, text), name);
}

const struct module commit_order_module = {.size = sizeof(struct commit_order)};
