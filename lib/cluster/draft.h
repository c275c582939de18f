/* A draft is an editable copy of a cluster file. It is a struct cluster for cluster_text() and the
 * lookups by name and id; parse its text to validate it. A draft borrows its prefixes and URLs, so
 * their owners must outlive it. Adding or removing an entry invalidates pointers to its kind. */
#ifndef LIB_CLUSTER_DRAFT_H
#define LIB_CLUSTER_DRAFT_H

#include "lib/cluster/cluster.h"

void draft_init(struct cluster *draft, const struct cluster *from);
void draft_free(struct cluster *draft);

/* Returns the index of the datacenter, which is added if it is missing. */
int draft_datacenter(struct cluster *draft, const char *name);
/* The datacenter must have no nodes. */
void draft_remove_datacenter(struct cluster *draft, int index);

/* These return NULL if there is no such node. */
struct cluster_node *draft_node(struct cluster *draft, const char *name);
const struct cluster_node *draft_node_at(const struct cluster *draft, const char *host,
                                         uint16_t port);
/* Copies the entry and its alternate addresses. */
void draft_add_node(struct cluster *draft, const struct cluster_node *node);
/* Does the same in place of any entry with that id, without the addresses for unknown places. */
void draft_put_node(struct cluster *draft, const struct cluster_node *node);
/* Also removes the node from all prefixes. */
void draft_remove_node(struct cluster *draft, node_id id);

/* Returns the entry of exactly this prefix. If there is none, it returns a new entry without
 * participants if `add` is set, and otherwise NULL. */
struct placement *draft_placement(struct cluster *draft, struct bytes prefix, bool add);
void draft_remove_placement(struct cluster *draft, struct placement *p);
/* Returns whether the node is a participant or a follower of the prefix. */
bool draft_lists(const struct placement *p, node_id id);
/* Appends a participant, or a follower. Returns false if the prefix has too many. */
bool draft_add_replica(struct placement *p, node_id id, bool follower);
/* Puts another node in the place that a node has in every prefix. */
void draft_substitute(struct cluster *draft, node_id old_id, node_id new_id);

/* Returns the client. If there is none, it returns a new one without keys or rights if `add` is
 * set, and otherwise NULL. */
struct cluster_client *draft_client(struct cluster *draft, const char *name, bool add);
void draft_remove_client(struct cluster *draft, struct cluster_client *client);
/* Sets the client's rights (a mask of grant_right) for exactly this prefix; 0 removes the grant. */
void draft_set_grant(struct cluster_client *client, struct bytes prefix, int rights);

/* Gives a node of the draft a new URL, which must outlive the draft. Its standbys get it too if
 * they had the same one. */
void draft_set_url(struct cluster *draft, const struct cluster_node *node, const char *url);

#endif
