/* Records where each transaction spends its time at this node (docs/internals/recorder.md). It
 * observes the driver's events and effects, so no core knows of it. Only the loop's thread may call
 * it. All arguments are borrowed, and calls about a transaction without a record do nothing. */
#ifndef LIB_DAEMON_RECORDER_RECORDER_H
#define LIB_DAEMON_RECORDER_RECORDER_H

#include "lib/protocol/activity/activity.h"
#include "lib/protocol/effects.h"

struct driver;
struct recorder;

/* ---- for the driver ---- */

/* The driver must outlive the recorder. */
struct recorder *recorder_new(const struct driver *driver, node_id self, uint64_t seed);
/* Accepts NULL. */
void recorder_free(struct recorder *r);
/* Handles CONTEXT and ACTIVITY, which no core may see. */
void recorder_message(struct recorder *r, const struct event *e);
/* These two surround each step of the core. The second adds the other party to the vote of a
 * conflict, and sends CONTEXT ahead of PREPARE. */
void recorder_event(struct recorder *r, const struct event *e);
void recorder_effects(struct recorder *r, const struct event *e, struct effects *effects);
/* An ACCEPT record that was submitted at this monotonic time has become durable. */
void recorder_accepted(struct recorder *r, const struct txid *txid, uint64_t submitted_us);

/* ---- for a participant, whose waits are not visible as effects ---- */

/* Reads the clocks. Call it before reporting anything outside a step. */
void recorder_read_clocks(struct recorder *r);
/* The transaction now waits for something else. STAGE_OVER only ends STAGE_COMMIT. */
void recorder_stage(struct recorder *r, const struct txid *txid, enum stage stage);
/* The transaction conflicts with `holder` on a key or guard. An empty key stands for a row. */
void recorder_blocked(struct recorder *r, const struct txid *txid, struct bytes key,
                      const struct txid *holder);
/* The database has reported on the transaction's running statement. `session` describes the session
 * that blocks it, and is NULL if none does. `holder` is that session's transaction, or NULL. */
void recorder_sampled(struct recorder *r, const struct txid *txid, const char *session,
                      const struct txid *holder);
/* Makes the recorder also list the waits that next() describes, of which it has no records. That
 * function returns false after the last one, and its index begins at 0. */
void recorder_add_waits(struct recorder *r, bool (*next)(size_t *index, struct activity *out));
/* Returns the transaction's place in a trace, or zeros. */
struct traceparent recorder_traceparent(const struct recorder *r, const struct txid *txid);
/* Lends the label of the transaction until the next call, or returns "". */
const char *recorder_label(const struct recorder *r, const struct txid *txid);

#endif
