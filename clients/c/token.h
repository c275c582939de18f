/* Session tokens, and their text: what a session has seen, for another process to go on from.
 *
 *     as1-<cluster id, 32 hex digits>-<timestamp, 16 hex digits>-<check, 8 hex digits> */
#ifndef CLIENTS_C_TOKEN_H
#define CLIENTS_C_TOKEN_H

#include <stdatomic.h>

#include <assent/assent.h>

#include "clients/c/request/clock.h"
#include "lib/protocol/hlc.h"
#include "lib/cluster/view.h"

struct assent_session {
    assent *db;
    _Atomic hlc_ts ts;
};

/* Writes the text into out[ASSENT_TOKEN_TEXT]; returns out. */
const char *token_text(const struct cluster *cluster, hlc_ts ts, char *out);
/* The wall_ms for the next two functions: the cluster's time, or a later one that just admits the
 * cluster's own timestamps if wrong clocks have left them ahead. `clock` may be NULL. */
uint64_t token_now_ms(const struct view *view, const struct host_clock *clock);
/* Whether a commit can have it whose cluster's clocks are within their bounds. */
bool token_possible(const struct cluster *cluster, hlc_ts ts, uint64_t wall_ms);
/* ASSENT_INVALID, ASSENT_CLOCK_AHEAD: of no use here, with the sentence for assent_error(). */
assent_status token_parse(const struct cluster *cluster, const char *text, uint64_t wall_ms,
                          hlc_ts *out);
/* Makes *ts at least `seen`. Any thread. */
void token_raise(_Atomic hlc_ts *ts, hlc_ts seen);

#endif
