/* The pure logic of an order: a new cluster file for the whole cluster. Any coordinator takes it,
 * and ordering the same file again changes nothing: so the nearest is asked, another one when its
 * connection is lost, when it stops, or stays silent, and the first answer counts.
 *
 *     WAITING --> ASKED     a coordinator is connected: MAP_ORDER is queued for it
 *     ASKED --> WAITING     nobody else is connected, or all were asked: after a back-off
 *     any --> DONE          the answer, the deadline, the end of the handle */
#ifndef CLIENTS_C_REQUEST_ORDER_H
#define CLIENTS_C_REQUEST_ORDER_H

#include "clients/c/request/pursuit.h"

enum order_state : int { ORDER_WAITING, ORDER_ASKED, ORDER_DONE };

struct order_config {
    uint64_t request;
    uint64_t deadline_us;
    uint64_t seed;      /* of the back-off */
    struct blob *text;  /* borrowed until the order is done. NULL: only asks for the history */
    uint32_t described; /* the map that brought the file which this one was compared with, or 0 */
    /* The history must have every loss, so a majority has to answer. One of any majority has
     * accepted the map of a loss, and does not answer until it has adopted a map. */
    bool complete;
    /* A failover instead, if `to` is not NULL: as in FAILOVER, borrowed. */
    struct blob *to, *prefixes;
    uint32_t map;
    uint64_t cut;
};

struct order {
    enum order_state state;
    struct order_config config;
    struct prng prng;
    uint32_t sent;            /* questions that may have left */
    uint32_t declined;        /* of these, the number answered with STOPPING */
    node_id asked;            /* ASKED */
    uint64_t asked_round;     /* as in struct pursuit */
    struct node_set answered; /* For `complete`. */
    uint32_t round;
    uint64_t wake_us;

    /* DONE */
    assent_status status;
    uint32_t number;      /* OK: of the map that has the file in force */
    struct blob *history; /* or what a failover would do; who takes the order's result frees it */
    char detail[DETAIL_BYTES_MAX + 1];
};

void order_init(struct order *o, const struct order_config *config);
void order_step(struct order *o, const struct call_event *e, struct call_effects *out);
/* When the next TICK is due; UINT64_MAX when done. */
uint64_t order_deadline(const struct order *o);

#endif
