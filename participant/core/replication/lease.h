/* The cluster map, and the leases that permit a participant to answer for replicated keys. */
#ifndef PARTICIPANT_CORE_REPLICATION_LEASE_H
#define PARTICIPANT_CORE_REPLICATION_LEASE_H

#include "lib/base/timers.h"
#include "lib/protocol/effects.h"
#include "participant/core/resource.h"

struct map;
struct participant;

/* What one coordinator has granted. */
struct lease {
    uint64_t asked_us; /* the question to which it was the answer */
    uint64_t until_us;
    hlc_ts ceiling;
};

struct leases {
    struct lease from[COORDINATORS_MAX];
    hlc_ts ceiling_asked;
    bool leased;       /* durably: it never starts without leases again */
    uint64_t asked_us; /* when it last asked */
    bool by_roll;      /* that was through its caller */
    bool ask_deferred; /* A request waits until the map is durable. */
    struct timer timer;
};

void lease_start(struct participant *p);
/* Leave of F+1 coordinators to tell the newest of keys that others hold, too. */
bool lease_held(const struct participant *p);
bool lease_held_at(const struct participant *p, uint64_t now_us);
/* Whether the claim is about such keys. */
bool lease_needed(const struct participant *p, const struct claim *claim);
/* Up to this timestamp it may be told without a lease. */
hlc_ts lease_ceiling(const struct participant *p);
/* 0 with a lease; else how long ago it is that all which was known then was below lease_ceiling().
 * UINT64_MAX: not known. */
uint64_t lease_gap_us(const struct participant *p);
/* Asks for a ceiling above ts at once, if nobody has asked for one. */
void lease_want(struct participant *p, hlc_ts ts);
void lease_ask(struct participant *p);
void lease_message(struct participant *p, const struct event *e);
void lease_call_message(struct participant *p, const struct event *e);
/* It asks by itself only if the next round of its caller, or its own, is late. */
void lease_await_roll(struct participant *p);
/* Takes over the map in the place of the present one, and no more than that. */
void lease_set_map(struct participant *p, struct map *m);
/* Lists the prefixes that it holds under its map. In quarantine, it holds none. */
void lease_list_held(struct participant *p);
void lease_delta_message(struct participant *p, const struct event *e);
/* -1: it is none. */
int participant_coordinator_index(const struct participant *p, node_id node);
/* Takes over a later map, and works by it. */
void lease_adopt(struct participant *p, struct map *m);
/* The MAP_CHOSEN record of an adopted map is durable. */
void lease_map_stored(struct participant *p);
void lease_map_message(struct participant *p, const struct event *e);
bool lease_restore_map(struct participant *p, const struct record *record);

#endif
