/* Released versions state some facts only in sentences. This module alone reads those sentences,
 * and returns typed values (docs/internals/wire-format.md, "Texts of released versions").
 *
 * Every function accepts any bytes and allocates nothing. Released programs search for the phrases
 * below, so current writers still include them. Never reword one. */
#ifndef LIB_PROTOCOL_CAUSES_RELEASED_H
#define LIB_PROTOCOL_CAUSES_RELEASED_H

#include "lib/protocol/protocol.h"

/* ---- refusals ---- */

#define RELEASED_NEVER_SEEN "no node had ever seen it"
#define RELEASED_TOO_SLOW   "the database took too long, and its work was cancelled"
#define RELEASED_SQLSTATE   "SQLSTATE "
#define RELEASED_STATEMENT  "statement "
#define RELEASED_NO_NAME    "is not in this node's cluster file"
#define RELEASED_NO_KEY     "is not one that this node's cluster file gives"
/* No release writes this phrase, but a released coordinator relays it without its cause. */
#define RELEASED_UNCOMBINABLE "its table is not known to be safe for combining"

/* Returns the cause that the detail of a VOTE or RESULT states. */
struct abort_cause released_abort_cause(struct bytes detail);
/* Returns CONNECT_DISOWNED or CONNECT_REFUSED for the refusal in a greeting. */
enum connect_cause released_connect_cause(struct bytes refusal);
/* Returns whether a coordinator has refused a cluster file because it predates `writes`. */
bool released_lacks_majority(struct bytes refusal);

/* ---- the history of the map ---- */

#define RELEASED_LOSS         "discards "
#define RELEASED_LOSS_EXACT   RELEASED_LOSS "the commits since "
#define RELEASED_LOSS_INEXACT RELEASED_LOSS "some commits since "
#define RELEASED_LOSS_TO      " to '"
#define RELEASED_FULL_DISK    "full disk: "
#define RELEASED_ABANDONED    "abandons "
#define RELEASED_TAKEOVER     "takes over the database"
#define RELEASED_REVIEWED     "records that the failovers were reviewed"

#define RELEASED_PREFIX_BYTES_MAX 128

enum history_line {
    HISTORY_OTHER,
    HISTORY_LOSS,
    HISTORY_FULL_DISK,
    HISTORY_ABANDONED,
    HISTORY_REVIEWED,
};

struct released_loss {
    bool exact;
    uint64_t from_ms; /* This is a Unix time. */
    size_t prefix_len;
    uint8_t prefix[RELEASED_PREFIX_BYTES_MAX];
};

/* Classifies the first line of a change's text. Unless `subject` is NULL, it receives the part of
 * that line after the phrase, which points into the text. */
enum history_line released_history_line(struct bytes text, struct bytes *subject);
/* Returns false if the line is not a whole sentence about a loss. */
bool released_loss(struct bytes line, struct released_loss *out);
/* Returns whether a change's text has these whole words, such as the name of a node. */
bool released_mentions(struct bytes text, const char *words);

/* ---- comments in the active cluster file ---- */

#define RELEASED_REVIEW     "# An operator reviewed the failovers under the cluster file of map "
#define RELEASED_SUSPENSION "# Unfinished: the next 'assent prefix' command restores prefix="
#define RELEASED_MEMBERS    " majority="
#define RELEASED_FOLLOWERS  " followers="

struct released_suspension {
    size_t prefix_len;
    uint8_t prefix[KEY_BYTES_MAX];
    int members, followers;
    node_id member[REPLICAS_MAX], follower[REPLICAS_MAX];
};

/* Returns whether the line records a review, and gives the number of the map that it names. */
bool released_review(struct bytes line, uint32_t *map);
/* Returns whether the line begins like a suspension, even if the rest is unreadable. */
bool released_is_suspension(struct bytes line);
/* Returns false if the line is no suspension with a readable prefix. */
bool released_suspension(struct bytes line, struct released_suspension *out);

#endif
