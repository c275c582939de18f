/* Joins the participant's core and the key-value resource to the daemon. */
#ifndef PARTICIPANT_NODE_H
#define PARTICIPANT_NODE_H

#include "lib/daemon/role.h"

struct participant_node;

struct participant_node *participant_node_new(void);
void participant_node_free(struct participant_node *n);

/* Who stands between this node and a database (participant/database/adapter/adapter.h). */
struct participant_database {
    void *arg;
    /* Is shown each note and PREPARED record that a start finds. False: damaged. */
    bool (*restore)(void *arg, const struct record *record);
};

/* Before it is opened. */
void participant_node_with_database(struct participant_node *n,
                                    struct participant_database database);
/* Returns the `arg` of that database. */
void *participant_node_database(const struct participant_node *n);
/* Returns the core of an open node. */
struct participant *participant_node_core(void *n);
/* Borrows n. */
struct node_role participant_node_role(struct participant_node *n);

#endif
