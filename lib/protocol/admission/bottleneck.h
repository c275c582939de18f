/* Decides which requests may wait in a queue (docs/internals/admission.md). Every queue of new work
 * has one, and reports its events to it. It is pure, and begins as zeros.
 *
 *   A1  a request waits only if it can be expected to end before its deadline
 *   A2  once demand has exceeded the pace for some time, and the wait has become long by the
 *       request's own time limit, it waits only if the wait is short
 *   A3  in doubt, a request waits, and is judged again whenever the queue moves
 *
 * All times are microseconds of one monotonic clock. */
#ifndef LIB_PROTOCOL_ADMISSION_BOTTLENECK_H
#define LIB_PROTOCOL_ADMISSION_BOTTLENECK_H

#include "lib/protocol/causes/cause.h"

/* A queue that has not moved for this long is blocked, and perhaps deadlocked. This equals the
 * lock timeout of the database servers. */
#define STANDSTILL_US 1000000u

struct time_limit {
    uint64_t arrived_us, deadline_us;
    /* Its wait harms others, so a long queue is an overload even if it does not grow. */
    bool holds_locks;
};

struct bottleneck {
    uint32_t waiting;
    uint64_t changed_us; /* When `waiting` last changed. */
    uint64_t moved_us;   /* When a request last had its turn. */
    uint64_t served_us;  /* When work was last measured. */
    /* These have the two latest measurements, or 0. The lower one counts, which hides a stall. */
    uint64_t pace_us[2], work_us[2];
    struct {
        uint64_t busy_us;
        uint32_t starts;
        bool wanted; /* A request has been refused since the last start, so it is still busy. */
    } round;         /* It yields the next pace, which is the mean time between two starts. */
    struct {
        uint64_t began_us;
        uint32_t arrivals, departures;
        bool refused;
    } period;
    uint32_t growth;       /* It rises with each period in which demand has exceeded the pace. */
    uint32_t record;       /* The length of a long queue when `growth` last rose. */
    int64_t excess;        /* The number of requests by which demand has exceeded the pace. */
    uint64_t long_wait_us; /* A shorter queue is no overload for the latest request. */
    bool holds_locks;      /* That of the latest request. */
    uint64_t sustained_until_us;
    uint64_t longest_us; /* The longest time to the end of a request's work in this overload. */
};

/* How a request stops waiting. */
enum departure { DEPARTS_STARTED, DEPARTS_WITHDRAWN, DEPARTS_REFUSED };

/* Counts a request that cannot start at once as waiting. Returns false if it has to be refused. */
bool bottleneck_arrives(struct bottleneck *b, struct time_limit limit, uint64_t now_us);
/* `parallel` is the number of requests that are being served. */
void bottleneck_departs(struct bottleneck *b, enum departure how, uint32_t parallel,
                        uint64_t now_us);
/* Reports the end of a request's work. */
void bottleneck_served(struct bottleneck *b, struct time_limit limit, uint64_t started_us,
                       uint64_t now_us);
/* Returns whether a request may stay at this position, counting from 1. With 0, it returns whether
 * one whose turn has come may start. */
bool bottleneck_keeps(const struct bottleneck *b, uint32_t position, struct time_limit limit,
                      uint64_t now_us);
/* Returns what a refused request is told. */
struct overload bottleneck_refusal(const struct bottleneck *b, enum bottleneck_kind at,
                                   uint64_t now_us);

#endif
