/* Answers to an operator's queries about in-doubt transactions. */
#ifndef PARTICIPANT_CORE_DOUBT_H
#define PARTICIPANT_CORE_DOUBT_H

#include "lib/protocol/effects.h"

struct participant;

void doubt_message(struct participant *p, const struct event *e);
void doubt_loaded(struct participant *p, const struct event_loaded *loaded);
bool doubt_hears_majority(const struct participant *p);

#endif
