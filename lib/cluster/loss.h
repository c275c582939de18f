/* A loss is a span of time whose commits a failover, a restore or a rescue may have discarded. The
 * history of the cluster map records each one (docs/internals/outcomes.md). */
#ifndef LIB_CLUSTER_LOSS_H
#define LIB_CLUSTER_LOSS_H

#include "lib/cluster/cluster.h"
#include "lib/protocol/map_history.h"

#define LOSS_PREFIX_BYTES_MAX 128

enum loss_cause { LOSS_FAILOVER, LOSS_RESTORE, LOSS_RESCUE };

struct loss {
    enum loss_cause cause;
    bool exact;              /* If it is false, the prefix and the span may be too wide. */
    uint64_t from_ms, to_ms; /* These are Unix times. A span without a beginning starts at 0. */
    size_t prefix_len;
    uint8_t prefix[LOSS_PREFIX_BYTES_MAX];
};

struct losses_recorded {
    size_t n;
    struct loss *loss; /* The oldest comes first. The caller frees the array. */
};

struct loss_text {
    char text[256];
};

/* Writes the lines that record a loss of n prefixes into an empty writer. */
void loss_write(struct writer *out, const struct bytes *prefix, int n, uint64_t from_ms);
/* Does the same if some of those commits may have survived. */
void loss_write_possible(struct writer *out, const struct bytes *prefix, int n, uint64_t from_ms);
/* Does the same for a map whose cause is MAP_FAILOVER, and the cluster file of both maps. */
void loss_write_failover(struct writer *out, const struct cluster *c, const struct map *before,
                         const struct map *after);
/* Returns the losses in a history of maps. Lines that it cannot read are ignored. */
struct losses_recorded loss_read_all(struct bytes history);

/* Returns whether a commit lies in the span of time. */
bool loss_spans(const struct loss *loss, const struct txid *txid, hlc_ts commit_ts);
bool loss_may_cover(const struct loss *loss, struct bytes key);
/* Returns whether the loss has certainly discarded the commits to this key. */
bool loss_covers(const struct loss *loss, const struct cluster *c, struct bytes key);
const char *loss_cause_name(enum loss_cause cause);
/* Returns a clause such as "a restore at TIME discarded the commits to 'a/' since TIME". */
struct loss_text loss_describe(const struct loss *loss);

#endif
