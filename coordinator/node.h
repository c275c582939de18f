/* Joins the coordinator's core and tables to the daemon. */
#ifndef COORDINATOR_NODE_H
#define COORDINATOR_NODE_H

#include "lib/daemon/role.h"

struct coordinator_node;

struct coordinator_node *coordinator_node_new(void);
void coordinator_node_free(struct coordinator_node *n);
/* Sets `places` of struct coordinator_config, before the node opens. */
void coordinator_node_set_places(struct coordinator_node *n, uint32_t places);
/* Borrows n. */
struct node_role coordinator_node_role(struct coordinator_node *n);

#endif
