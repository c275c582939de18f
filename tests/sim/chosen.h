/* The maps that the coordinators of a simulated cluster have chosen: whether each may follow the
 * one before, across new cluster files, too, and whether somebody goes by one that is not durable
 * there. Part of the oracle, which hears all messages and records. */
#ifndef TESTS_SIM_CHOSEN_H
#define TESTS_SIM_CHOSEN_H

#include "lib/protocol/map.h"
#include "tests/sim/machine.h"

struct chosen;

/* The first map is that of the cluster file, which is borrowed. */
struct chosen *chosen_new(const struct net *net, const struct cluster *cluster);
void chosen_free(struct chosen *c);
/* The node's disk has returned to a state with this map. */
void chosen_restored(struct chosen *c, node_id node, uint32_t map);

const struct map *chosen_newest(const struct chosen *c);
/* The cluster file that is in force by the newest one. */
const struct cluster *chosen_file(const struct chosen *c);
/* The map with this number, or NULL if it is not known, and the cluster file in force by it. */
const struct map *chosen_map(const struct chosen *c, uint32_t number);
const struct cluster *chosen_file_of(const struct chosen *c, uint32_t number);
/* The number of the newest map that the node has durably. */
uint32_t chosen_held(const struct chosen *c, node_id node);
/* Whether there was only one coordinator by one of them. */
bool chosen_alone(const struct chosen *c);
/* With whom a coordinator accepts a vote of a transaction that began under the map `epoch`: which
 * map brought the coordinators that there are (0: they are the first ones), and how many of them
 * may be lost. The transaction's map may be newer than the coordinator's own. */
uint32_t chosen_set(const struct chosen *c, node_id node, uint32_t epoch, int *f);
/* Whether the node durably knows who the coordinators are under map `epoch`. */
bool chosen_has_set(const struct chosen *c, node_id node, uint32_t epoch);
/* The machine does by the map of this number what must not be before that is durable. */
void chosen_used(struct chosen *c, const struct machine *m, uint32_t number);
void chosen_sent(struct chosen *c, const struct machine *m, const struct msg *msg);
/* A record MAP_CHOSEN. Returns a map that no coordinator had before; NULL: there is none. */
const struct map *chosen_durable(struct chosen *c, const struct machine *m,
                                 const struct record *record);
/* A client was told that the cluster file is in force by the map of this number. */
void chosen_ordered(struct chosen *c, uint32_t number, const struct blob *text);

struct chosen_stats {
    uint64_t maps, dropped, returned, listed; /* maps; replicas dropped, full again; outcomes */
    uint64_t sets;                            /* maps with other coordinators */
    /* Of majority prefixes: new primaries, changes of the mode, and members that came or went. */
    uint64_t takeovers, conversions, members;
};
struct chosen_stats chosen_stats(const struct chosen *c);

#endif
