/* A database participant in the world of scenarios: the real adapter, and the model of a server. */
#ifndef TESTS_LIB_WORLD_DATABASE_H
#define TESTS_LIB_WORLD_DATABASE_H

#include "participant/database/adapter/adapter.h"
#include "tests/sim/databases/server.h"

struct world_database {
    char name[4];
    node_id id;
    struct writer *const *trace;
    struct server_model server;
    struct participant *core;
    struct adapter *adapter; /* It is NULL while the participant is down. */
    TAILQ_HEAD(, job) submitted;
    struct job *done;
    struct txid branch; /* The name that the application has taken last. */
};

/* `flavour` is "postgresql" or "mariadb". */
struct world_database *world_database_new(const char *name, node_id id, const char *flavour,
                                          struct writer *const *trace);
/* These two accept NULL. */
void world_database_free(struct world_database *d);
void world_database_crash(struct world_database *d);
/* Creates the adapter, which the caller restores and starts. */
void world_database_open(struct world_database *d, struct participant *core);
/* Steps the adapter, and traces the states of its transactions. */
void world_database_step(struct world_database *d, const struct event *e, struct effects *effects);
/* Lets the server carry out the oldest job. If it returns true, the adapter needs EVENT_TICK. */
bool world_database_serve(struct world_database *d);
/* Acts as the application or the DBA: `verb` is "name", "prepare" or "rollback". */
void world_database_act(struct world_database *d, const char *verb, uint64_t wall_ms);
/* Returns one operation with this value and the block's id, with the caller's reference. */
struct blob *world_database_op(const struct world_database *d, enum op_kind kind,
                               const struct txid *value);

#endif
