/* What a role (coordinator, participant) brings to the process that runs it: its store and its
 * core, behind one table of functions. */
#ifndef LIB_DAEMON_ROLE_H
#define LIB_DAEMON_ROLE_H

#include "lib/protocol/effects.h"
#include "lib/protocol/rollback.h"
#include "lib/cluster/cluster.h"
#include "lib/storage/log/log_store.h"
#include "lib/storage/marks.h"

struct recorder;

/* What the core needs to start, found on the disk or in the cluster file. */
struct node_start {
    const struct cluster *cluster;
    const struct cluster_node *self;
    struct log_store *store;
    uint32_t incarnation;
    /* No earlier start under its id has had a greater incarnation. A replacement begins above it,
     * and so does a node whose disk was restored. */
    uint32_t incarnations_before;
    struct mark mark; /* The end of the log before this start. */
    const struct disk *disk;
    const char *dir;
    struct store_node recovered; /* as the node left it, before this start */
    bool roll_forced;            /* as for cluster_roll() */
    uint64_t seed; /* before driver_open: random, or 0 for a run that can be repeated */
};

/* The result of checks and reads on the storage thread; blobs owned by the caller. */
struct node_verdict {
    assent_status status;
    struct blob *detail;
    struct blob *results;
    struct read_reached reached; /* of a feed */
    uint32_t op;                 /* The refused operation, counting from 1, or 0. */
};

/* A server outside of the node, to which the role has connections of its own. */
struct node_database {
    enum sql_dialect dialect;
    /* --check-config: appends a line for each thing that the server lacks. */
    void (*check)(const struct cluster_node *self, const char *data_dir, struct writer *problems);
    /* Open files that it needs at most. */
    uint32_t (*descriptors)(const struct cluster_node *self);
    /* Is called before start(), and returns a descriptor for the event loop to watch. */
    int (*connect)(const struct cluster_node *self, const char *data_dir);
    /* Is called when that descriptor is readable. Returns whether the role needs an EVENT_TICK. */
    bool (*poll)(void);
    /* Is called before the event loop waits. */
    void (*flush)(void);
    void (*disconnect)(void);
    /* Reads its files in the data directory, and appends a line for each problem. It is called at
     * every start and before check(). It may be NULL. */
    void (*configure)(const char *data_dir, struct writer *problems);
};

struct node_role {
    enum role role;
    const char *program; /* "assent-coordinator" */
    const char *summary; /* one line for --help */
    void *arg;
    const struct node_database *database; /* NULL: none */

    /* before the storage thread starts */
    struct store_role (*store_role)(void *arg);
    /* Builds the core from what the store holds; in_doubt: how many transactions it found
     * undecided. With `why` (512 bytes) ASSENT_STORAGE: it could not be read; ASSENT_CORRUPT: it is
     * damaged; ASSENT_CONFIG: it is of another coordinator set. */
    assent_status (*open)(void *arg, const struct node_start *start, uint32_t *in_doubt, char *why,
                          size_t why_size);
    void (*close)(void *arg);

    /* the core, on the loop thread */
    /* Lends the recorder before start(), for waits that only the role sees. It may be NULL. */
    void (*report_to)(void *arg, struct recorder *recorder);
    void (*start)(void *arg, uint64_t now_us, uint64_t wall_ms, struct effects *effects);
    void (*step)(void *arg, const struct event *event, struct effects *effects);
    /* A coordinator answers a denied MAP_ORDER or FAILOVER. Other roles receive neither. */
    void (*deny_order)(void *arg, const struct event *e, const char *why, struct effects *effects);
    uint64_t (*deadline)(void *arg);
    /* Refuses new work from now on. */
    void (*stop)(void *arg);
    /* Whether nothing is under way that stopping would disturb. */
    bool (*idle)(void *arg);
    /* Appends lines "name value". */
    void (*status)(void *arg, uint64_t now_us, struct writer *text);
    /* Takes note that a person wants the status to be current. It may be NULL. */
    void (*inspect)(void *arg);
    /* The cluster file in force: that of the start, or what a map has brought since. It lives as
     * long as the role. */
    const struct cluster *(*cluster)(void *arg);
    /* The state of the recovery from a restored disk. It lives as long as the core. */
    const struct rollback *(*rollback)(void *arg);
    /* The participants with whom this one talks. NULL: this is none. */
    struct node_set (*partners)(void *arg);

    /* on the storage thread; NULL where the role has no such effect */
    /* Checks and reads for EFFECT_PREPARE. May replace record->body, to add what was read. */
    void (*check)(void *arg, struct sqlite3 *db, struct record *record, struct blob *ops,
                  struct node_verdict *out);
    void (*durable)(void *arg, const struct record *record);
    void (*read)(void *arg, struct sqlite3 *db, const struct read_point *point, struct blob *ops,
                 struct node_verdict *out);
    assent_status (*lookup)(void *arg, struct sqlite3 *db, const struct txid *txid, bool *found,
                            struct record *out);
};

#endif
