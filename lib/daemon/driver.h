/* Drives the core of one node: events go in; of the effects that come out, messages go to the host
 * and records, checks, look-ups and reads to the storage as jobs, whose ends are events again. No
 * loop, clock or socket: the daemon is its host on libuv, the simulator on virtual time. */
#ifndef LIB_DAEMON_DRIVER_H
#define LIB_DAEMON_DRIVER_H

#include "lib/daemon/role.h"
#include "lib/storage/storage.h"

struct driver_host {
    void *arg;
    uint64_t (*now_us)(void *arg);  /* monotonic */
    uint64_t (*wall_ms)(void *arg); /* Unix time */
    /* Borrows m; it may be lost. */
    void (*send)(void *arg, struct addr to, struct msg *m);
    void (*submit)(void *arg, struct storage_job *job);
    /* Calls the job's run() without a store, on a thread for which no commit waits, and then its
     * done() on this one. Only one such job is under way at a time. */
    void (*run_aside)(void *arg, struct storage_job *job);
    /* A record is durable; on the storage thread. For observers; may be NULL. */
    void (*durable)(void *arg, const struct record *record);
    /* After every step: the core's deadline may have changed. */
    void (*stepped)(void *arg);
    /* A broken invariant: ends the process, or never lets the core run again. */
    void (*halt)(void *arg, const char *why);
    /* Whether the storage waits for free space, which is no slow disk. May be NULL. */
    bool (*disk_full)(void *arg);
    /* The node has recorded that its disk was restored. The host must start it again. */
    void (*restart)(void *arg, const struct rollback *found);
};

struct driver {
    const struct node_role *role;
    struct driver_host host;
    bool closing;         /* finished jobs do not reach the core any more */
    uint32_t jobs;        /* submitted and not finished */
    uint64_t progress_us; /* when a job last finished, or the first of them was submitted */
    uint64_t step_us;     /* When the last step began. */
    uint32_t slow_log_ms; /* The host sets this threshold of txn.slow. With 0, nothing is logged. */
    const struct cluster_node *self; /* The node as it was started. */
    struct recorder *recorder;
    /* continuity.c maintains the rest. */
    struct continuity *continuity;
    bool unconfirmed; /* As in struct event. */
    bool convicted;   /* The core runs no more, because the disk was restored. */
    uint64_t due_us;
};

/* Opens the store, begins the next incarnation there, unless `only_look`, and builds the core.
 * `start` comes with cluster and self, and is filled in; start->store is open whenever it is not
 * NULL. A status other than ASSENT_OK is log_store_open's, or that of the role's open(). `why` as
 * for log_store_open. */
assent_status driver_open(const struct node_role *role, const struct disk *disk, const char *dir,
                          const uint8_t public_key[NOISE_KEY_BYTES], bool only_look,
                          struct node_start *start, uint32_t *in_doubt, char *why, size_t why_size);
/* The core's first step. */
void driver_start(struct driver *d, const struct node_start *start);
/* Refuses new work from now on. */
void driver_stop(struct driver *d);
/* Call it when the storage has stopped. */
void driver_free(struct driver *d);
/* When the driver needs EVENT_TICK, in monotonic microseconds, or UINT64_MAX. */
uint64_t driver_deadline(const struct driver *d);
/* Appends the node's lines "name value". */
void driver_status(const struct driver *d, uint64_t now_us, struct writer *text);
/* Fills in the event's times and log_wait_us. Returns false if the event is a request for which the
 * client lacks the right (rights.h). The driver has then sent the denial, and no handler ran. */
bool driver_step(struct driver *d, struct event *e);
/* Whom this node dials, by the cluster file in force; the others dial it. */
struct node_set driver_dials(const struct driver *d, node_id self);
/* Frees a job of this driver whose done() will never be called. */
void driver_drop(struct storage_job *job);

/* Appends INCARNATION to the open batch. */
assent_status driver_append_incarnation(struct log_store *store, uint32_t incarnation);

/* Whose database it is: the node of the cluster file, and its key. */
struct store_identity driver_identity(const struct cluster *cluster,
                                      const struct cluster_node *node,
                                      const uint8_t public_key[NOISE_KEY_BYTES]);

#endif
