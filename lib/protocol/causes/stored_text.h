/* Stored maps state some facts only in sentences. This module alone reads those sentences, and
 * returns typed values (docs/internals/wire-format.md, "Texts in stored maps").
 *
 * Every function accepts any bytes and allocates nothing. Never reword one of the phrases below. */
#ifndef LIB_PROTOCOL_CAUSES_STORED_TEXT_H
#define LIB_PROTOCOL_CAUSES_STORED_TEXT_H

#include "lib/protocol/protocol.h"

/* ---- the history of the map ---- */

#define STORED_LOSS         "discards "
#define STORED_LOSS_EXACT   STORED_LOSS "the commits since "
#define STORED_LOSS_INEXACT STORED_LOSS "some commits since "
#define STORED_LOSS_TO      " to '"
#define STORED_FULL_DISK    "full disk: "
#define STORED_ABANDONED    "abandons "
#define STORED_TAKEOVER     "takes over the database"
#define STORED_REVIEWED     "records that the failovers were reviewed"

#define STORED_PREFIX_BYTES_MAX 128

enum history_line {
    HISTORY_OTHER,
    HISTORY_LOSS,
    HISTORY_FULL_DISK,
    HISTORY_ABANDONED,
    HISTORY_REVIEWED,
};

struct stored_loss {
    bool exact;
    uint64_t from_ms; /* This is a Unix time. */
    size_t prefix_len;
    uint8_t prefix[STORED_PREFIX_BYTES_MAX];
};

/* Classifies the first line of a change's text. Unless `subject` is NULL, it receives the part of
 * that line after the phrase, which points into the text. */
enum history_line stored_history_line(struct bytes text, struct bytes *subject);
/* Returns false if the line is not a whole sentence about a loss. */
bool stored_loss(struct bytes line, struct stored_loss *out);
/* Returns whether a change's text has these whole words, such as the name of a node. */
bool stored_mentions(struct bytes text, const char *words);

/* ---- comments in the active cluster file ---- */

#define STORED_REVIEW     "# An operator reviewed the failovers under the cluster file of map "
#define STORED_SUSPENSION "# Unfinished: the next 'assent prefix' command restores prefix="
#define STORED_MEMBERS    " majority="
#define STORED_FOLLOWERS  " followers="

struct stored_suspension {
    size_t prefix_len;
    uint8_t prefix[KEY_BYTES_MAX];
    int members, followers;
    node_id member[REPLICAS_MAX], follower[REPLICAS_MAX];
};

/* Returns whether the line records a review, and gives the number of the map that it names. */
bool stored_review(struct bytes line, uint32_t *map);
/* Returns whether the line begins like a suspension, even if the rest is unreadable. */
bool stored_is_suspension(struct bytes line);
/* Returns false if the line is no suspension with a readable prefix. */
bool stored_suspension(struct bytes line, struct stored_suspension *out);

#endif
