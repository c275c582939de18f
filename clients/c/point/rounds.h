/* Runs the rounds of a requester in the engine. */
#ifndef CLIENTS_C_POINT_ROUNDS_H
#define CLIENTS_C_POINT_ROUNDS_H

#include <assent/point.h>

#include "clients/c/handle.h"
#include "clients/c/point/requester.h"

struct assent_point {
    struct call call; /* It finishes when no round is due. */
    assent *db;
    const struct view *view;
    const struct cluster_node **node; /* For each member, the participant that was asked last. */
    struct requester requester;
    char **check; /* Each member has one; see assent_point_check(). */
    struct call pause;
    size_t awaited;
    assent_point_cb cb;
    void *arg;
};

/* Records which participant owns a member's database. */
void point_set_member(assent_point *point, size_t member, const struct cluster_node *node);
/* Call it on the engine's loop, after requester_begin() or requester_end(). */
void rounds_start(assent_point *point);

#endif
