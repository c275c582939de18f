/* Connects a handle's combiner to its engine. Only the engine's loop may call these functions. */
#ifndef CLIENTS_C_GROUP_GROUPS_H
#define CLIENTS_C_GROUP_GROUPS_H

#include "clients/c/group/eligible.h"
#include "clients/c/request/engine.h"

struct groups {
    struct engine *engine;
    struct combiner combiner;
    struct refused_tables refused;
    struct call wake;
    uint64_t wake_us; /* It is TIMERS_NEVER unless `wake` is under way. */
};

void groups_init(struct groups *all, struct engine *engine);
/* Works as engine_start_pursuit() does, but may send config->txn as part of a group. The
 * configuration must live until the call has finished. */
void groups_start(struct groups *all, struct pursuit_call *call,
                  const struct pursuit_config *config);

#endif
