#include "participant/database/adapter/queues/commit_order.h"

struct commit_order {
    uint64_t timeouts;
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

static void give_up(struct adapter *a, struct order_wait *wait, const struct txid *txid)
{
    char text[TXID_TEXT_BYTES];
    const char *name = a->host.node_name(wait->awaited);
    a->commit_order->timeouts++;
    context_log(a, "database.order_timeout",
                "%s has not confirmed transaction %s within %u s, so this database does not wait "
                "for it. The other database may commit after this one has released its locks",
                name != NULL ? name : "a removed participant", txid_text(txid, text),
                ORDER_WAIT_US / 1000000);
    wait->awaited = 0;
}

bool commit_order_delays(struct adapter *a, struct order_wait *wait, const struct txid *txid)
{
    if (wait->awaited == 0)
        return false;
    if (wait->until_us == 0) {
        wait->until_us = a->now_us + ORDER_WAIT_US;
        wait->ask_us = a->now_us + (wait->is_asked ? ORDER_REPEAT_US : 0);
    }
    if (MUTANT(ORDER_WAITS_FOREVER))
        wait->until_us = UINT64_MAX;
    if (a->now_us >= wait->until_us) {
        give_up(a, wait, txid);
        return false;
    }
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
    writer_format(status->text, "database_order_timeouts %" PRIu64 "\n", a->commit_order->timeouts);
}

const struct module commit_order_module = {.size = sizeof(struct commit_order)};
