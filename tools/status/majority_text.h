/* Describes majority prefixes in sentences and in JSON. Pure. */
#ifndef TOOLS_STATUS_MAJORITY_TEXT_H
#define TOOLS_STATUS_MAJORITY_TEXT_H

#include <jansson.h>

#include "tools/status/majority.h"

enum majority_topic {
    MAJORITY_SUMMARY, /* the primary, the standbys and the change in progress */
    MAJORITY_RISK,    /* A member is lost, and writes continue. */
    MAJORITY_WAIT,    /* Writes or a conversion wait, and what the operator can do about it. */
    MAJORITY_ADVICE,  /* Another primary would be faster. */
};

struct majority_line {
    char *text;    /* begins with the prefixes; NULL ends the list */
    int placement; /* the first of those prefixes */
};

/* Returns one line for all prefixes about which the same is to be said. If `skip` is not NULL, it
 * marks the prefixes to leave out. Release the result with majority_lines_free(). */
struct majority_line *majority_lines(const struct majority_nodes *all, enum majority_topic topic,
                                     const bool *skip);
void majority_lines_free(struct majority_line *lines);

/* Returns NULL unless majority_state_of() returns true for the prefix. */
json_t *majority_json(const struct majority_nodes *all, int placement);
/* Returns a phrase such as "a takeover is in progress", or "" for MAJORITY_STEADY. */
const char *majority_change_text(enum majority_change change);

#endif
