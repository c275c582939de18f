/* Summarizes the answers to ACTIVITY_TOP, for `assent top` and the live page. */
#ifndef TOOLS_STATUS_ACTIVITY_TOP_H
#define TOOLS_STATUS_ACTIVITY_TOP_H

#include "tools/status/activity/records.h"

/* Returns a new object with the arrays "waiting", "keys" and "participants", each with its `limit`
 * worst rows, and "silent". It reorders the records. */
json_t *top_json(struct records *records, size_t limit);

/* A lock wait of a block is a problem after this time. A deadlock has ended well before. */
#define LONG_LOCK_WAIT_MS 5000

#endif
