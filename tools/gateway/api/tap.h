/* A feed of libassent that tells only whole commits, and may be closed while it waits. */
#ifndef TOOLS_GATEWAY_API_TAP_H
#define TOOLS_GATEWAY_API_TAP_H

#include "tools/gateway/gateway.h"
#include "tools/gateway/api/span.h"

/* All changes of one timestamp. */
struct commit {
    assent_ts ts;
    size_t changes;
    struct change {
        const assent_entry *entry;
        struct writer json; /* empty until a watcher needs it; then kept for the others */
    } *change;
};

struct tap_calls {
    void (*commit)(struct commit *c, void *arg); /* borrowed; must not close the tap */
    /* Ends each tap_ask(), after the commits; `no` is NULL if it went well. */
    void (*answered)(const struct refusal *no, void *arg);
    void *arg;
};

/* since 0: from the first answer on. NULL: refused. */
struct tap *tap_open(assent *db, const struct span *keys, assent_ts since, struct tap_calls calls,
                     struct refusal *no);
/* Waits so long for a change. One at a time. False: refused, and no call comes. */
bool tap_ask(struct tap *t, uint32_t wait_ms, struct refusal *no);
/* Ends the running tap_ask() as early as possible. Afterwards the tap may only be closed. */
void tap_interrupt(struct tap *t);
/* All up to here has been told, and nothing later. */
assent_ts tap_position(const struct tap *t);
/* No call comes after it. */
void tap_close(struct tap *t);

#endif
