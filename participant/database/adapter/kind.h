/* What differs between a database and a service. database.c and service.c each have one table. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_KIND_H
#define PARTICIPANT_DATABASE_ADAPTER_KIND_H

#include "participant/database/adapter/adapter.h"

struct part;

#define KIND_READ(op) (UINT64_C(1) << (op))

/* A function that is marked as optional may be NULL. */
struct kind {
    const char *noun;
    const char *data; /* What the operator corrects after a divergence. */
    const char *unfinished_event, *diverged_event;
    uint64_t reads;           /* KIND_READ() of each operation that the adapter answers itself. */
    uint32_t pause_doublings; /* The pause before a decision is repeated doubles so often. */
    bool has_journal;         /* The server has evidence of ids and of commits. */
    bool has_pool;            /* Its jobs wait for connections, and the adapter times them. */

    /* Takes a DATABASE record from NOTE_INTENTS on. Returns false if it is damaged. Optional. */
    bool (*restore)(struct adapter *l, const struct record *record);
    void (*start)(struct adapter *l);     /* Optional. */
    void (*confirmed)(struct adapter *l); /* The peers have checked this start. Optional. */
    /* Reads the operations of a new or restored part. It may fail p->job. */
    void (*read)(const struct adapter *l, struct part *p);
    /* Checks those of a new part, and may fail p->job. */
    void (*admit)(struct adapter *l, struct part *p);
    /* Fails the job while the breaker is open. Returns false. */
    bool (*refuse)(const struct adapter *l, struct job *job);
    void (*begin)(struct adapter *l, struct part *p);
    void (*job_ended)(struct adapter *l, const struct job *job);
    /* Returns whether the part's failed RUN will be repeated. Optional. */
    bool (*retries)(struct adapter *l, struct part *p);
    /* Continues a part that is AWAITING. */
    void (*resume)(struct adapter *l, struct part *p);
    /* The part is about to vote. `slow` says that its RUN has taken long. Optional. */
    void (*votes)(struct adapter *l, const struct part *p, bool slow);
    /* May add to a vote that the core sends. Optional. */
    void (*inform)(struct adapter *l, struct msg *vote);
    /* The core has emitted this COMMITTED or ABORTED record. Optional. */
    void (*decided)(struct adapter *l, struct effect *record);
    void (*status)(const struct adapter *l, struct writer *text);
};

extern const struct kind kind_database, kind_service;

#endif
