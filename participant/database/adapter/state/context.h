/* What all modules of the adapter share: the configuration, the host, and the current step. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_STATE_CONTEXT_H
#define PARTICIPANT_DATABASE_ADAPTER_STATE_CONTEXT_H

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/mutant.h"
#include "lib/base/timers.h"
#include "lib/protocol/rollback.h"
#include "participant/core/point.h"
#include "participant/database/adapter/host.h"

/* The ids of the DATABASE records. The newest record of each id counts. */
enum {
    NOTE_DECISIONS = 1,
    NOTE_HEURISTIC = 2,
    NOTE_WITNESSES = 3,
    NOTE_ID_HORIZON = 4,
    NOTE_RESTORE_POINT = 5,
    NOTE_OWNERSHIP = 6,
    NOTE_PREDECESSORS = 7,
    NOTE_INTENTS = 16 /* They have SQL_PARTS_MAX ids. */
};

enum adapter_timer {
    TIMER_TRANSACTION,
    TIMER_JOB, /* Its owner is a job, which has taken too long. */
    TIMER_SCAN,
    TIMER_LOG_BATCH,
    TIMER_BREAKER,
    TIMER_HOLD,
    TIMER_SUCCESSOR,
    TIMER_EXTRA_SLOT,
    TIMER_REPORT,
    TIMER_SAMPLE
};

/* The time limit of a job to which no transaction's deadline applies. */
#define JOB_TIMEOUT_US 20000000u
/* A transaction can begin this long before the database prepares it. */
#define PREPARE_MS_MAX 300000u
/* Applications see 4 KiB of a node's status. The log has all warnings. */
#define STATUS_BYTES 3900u

/* The constants in which a database and a service differ. */
struct traits {
    const char *noun;
    const char *data; /* What the operator corrects after a heuristic outcome. */
    const char *unfinished_event, *heuristic_event;
    uint32_t pause_doublings; /* The pause before a decision is repeated doubles this often. */
    bool has_journal;         /* The server has evidence of ids and of commits. */
    bool has_pool;            /* Its jobs wait for connections, and the adapter times them. */
};

struct adapter;

/* A module that has state defines its structure, and NAME_module, in its own source file. The
 * adapter allocates the state as zeros, and frees it. All functions are optional. */
struct module {
    size_t size;
    void (*init)(struct adapter *a);
    void (*destroy)(struct adapter *a);
    uint32_t note; /* The id of its DATABASE record, or 0. */
    bool (*restore)(struct adapter *a, struct bytes body); /* Returns false if that is damaged. */
    void (*stored)(struct adapter *a);
};

/* clang-format off */
#define ADAPTER_MODULES(X) \
    X(transactions) X(log_batch) X(scan_schedule) X(journal) X(ownership) X(breaker) X(intent) \
    X(voting) X(vote_barrier) X(slot_queue) X(row_queue) X(id_horizon) X(heuristic) \
    X(lost_commits) X(restore_point) X(idempotency) X(name_query) X(adoption) X(orphans) \
    X(successor) X(drain) X(owner_notes) X(standby_health) X(branch_lookup) X(second_phase) \
    X(service) X(first_phase) X(commit_order) X(running_blocks) X(wait_graph) X(audit) \
    X(inquiry) X(brief_rows)
/* clang-format on */

struct adapter {
    /* Only adapter.c sets these. */
    struct adapter_config config;
    struct adapter_host host;
    const struct backend_ops *ops;
    const struct traits *traits;
    uint32_t branch_timeout_ms;
    bool has_new_log;         /* This is the participant's first start. */
    bool confirmed;           /* The peers have checked this start for a restored disk. */
    struct rollback rollback; /* The restores of the participant's disk, as of this start. */
    hlc_ts watermark;         /* The log may have forgotten earlier transactions. */
    uint64_t now_us, wall_ms;

    struct effects from_core; /* The adapter has yet to examine these. */
    struct effects *effects;  /* These go to the driver. */
    struct timers timers;

#define ADAPTER_MEMBER(name) struct name *name; /* NOLINT(bugprone-macro-parentheses) */
    ADAPTER_MODULES(ADAPTER_MEMBER)
};

/* The client of a READ that the adapter answers itself. */
struct asker {
    struct addr from;
    uint64_t request;
    struct sql_id id; /* A client without one takes ASSENT_UNKNOWN for a plain commit. */
};

/* The node's status while it is being written. */
struct status {
    struct writer *text;
    int warnings;
};

struct sentence {
    char text[2 * DETAIL_BYTES_MAX];
};

struct participant *context_core(const struct adapter *a);
/* Returns NULL if the cluster has no map. */
const struct map *context_map(const struct adapter *a);
struct drain_order context_drain_order(const struct adapter *a);
bool context_is_draining(const struct adapter *a);
/* Returns the name in the database of this participant's `id`. With NULL, it returns the prefix. */
struct sql_name context_name(const struct adapter *a, const struct txid *id);
/* Returns the greatest id in the cluster. Any lower one that it lacks is that of a removed node. */
node_id context_last_node(const struct adapter *a);
/* Returns the participant's name for a command in a message. */
const char *context_own_name(const struct adapter *a);

/* Steps the core, whose effects go to `from_core`. */
void context_tell_core(struct adapter *a, struct event e);
/* Takes over the reference to the message. */
void context_tell_coordinators(struct adapter *a, struct msg *m);
/* Lends the job to the host, and sets the timer that cancels it. */
void context_submit(struct adapter *a, struct job *job, struct timer *timer, uint64_t deadline_us);
/* Appends a DATABASE record to `effects`, and frees the body. */
struct effect *context_note(struct effects *effects, uint32_t id, struct writer *body);
/* See `waits` in struct adapter_host. */
void context_waits(const struct adapter *a, const struct txid *txid, enum stage stage,
                   const struct txid *ahead);

/* These two return a READ_RESULT with the caller's reference. The first takes over `results`, which
 * may be NULL, and the second frees `value`. */
struct msg *context_reply(const struct asker *asker, struct blob *results);
struct msg *context_reply_value(const struct asker *asker, struct writer *value);
/* The first returns such a message with a status, and the second sends it. `detail` may be NULL. */
struct msg *context_status(const struct asker *asker, assent_status status, const char *detail);
void context_answer(struct adapter *a, const struct asker *asker, assent_status status,
                    const char *detail);

__attribute__((format(printf, 3, 4))) void context_log(const struct adapter *a, const char *event,
                                                       const char *format, ...);
/* Counts a warning, and appends it if there is room. */
__attribute__((format(printf, 2, 3))) void context_warn(struct status *status, const char *format,
                                                        ...);

#endif
