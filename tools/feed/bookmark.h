/* The position of a feed, kept under a key of the cluster, and with it the right to publish: one
 * feed at a time has it, and loses it when it falls silent.
 *
 *   value = "POSITION FEED BEAT", or "POSITION" alone: whoever comes may take it
 *
 * Behind it stands " new" as long as nothing later than the first position has been published. */
#ifndef TOOLS_FEED_BOOKMARK_H
#define TOOLS_FEED_BOOKMARK_H

#include "tools/common/command.h"

struct bookmark;

/* Waits until nobody else has the right. *position: where to go on; where the key has none as it
 * was given, 0 being the present. 0, or an exit status after saying why. */
int bookmark_open(const struct command_call *call, const char *key, assent_ts *position,
                  struct bookmark **out);
/* Whether events may wait that were committed before there was a position: they come first. */
bool bookmark_is_new(const struct bookmark *k);
/* Returns whether a restore has brought the position from another cluster, and then says so. The
 * caller must begin with a gap. It blocks, and returns false for NULL. */
bool bookmark_is_foreign(const struct bookmark *k);
/* Whether it has the right, for some seconds more: renews that if need be. False: another one has
 * taken over, or nobody can be asked. */
bool bookmark_holds(struct bookmark *k);
/* All up to there has been published. Now and then it is written down. */
bool bookmark_reached(struct bookmark *k, assent_ts position);
/* This key is to be removed when the position has passed it: together with writing that. */
void bookmark_removes(struct bookmark *k, struct bytes key);
/* What came after the position was not published after all: its keys stay. */
void bookmark_goes_back(struct bookmark *k);
/* Says why it has the right no more; the exit status. */
int bookmark_say_lost(const struct bookmark *k);
/* Gives up the right, if it has it. NULL is fine. */
void bookmark_close(struct bookmark *k);

#endif
