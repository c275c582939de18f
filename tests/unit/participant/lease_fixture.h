/* Coordinators that grant every lease at once, and a resource whose keys need one, for the tests of
 * a participant's core that have another subject. */
#ifndef TESTS_UNIT_PARTICIPANT_LEASE_FIXTURE_H
#define TESTS_UNIT_PARTICIPANT_LEASE_FIXTURE_H

#include "participant/core/core.h"

static inline bool always_shared(void *, const struct claim *)
{
    return true;
}

static inline hlc_ts has_all_versions(void *, const struct claim *)
{
    return 0;
}

static inline const struct followed *never_followed(void *, const struct claim *)
{
    return NULL;
}

#define REPLICATED_KEYS                                                                            \
    .shared = always_shared, .begins = has_all_versions, .followed = never_followed

static inline struct effect *next_of_leases(struct effects *effects)
{
    struct effect *e;
    TAILQ_FOREACH (e, effects, link)
        if (e->kind == EFFECT_SEND ? e->msg->type == MSG_LEASE_ASK || e->msg->type == MSG_HEALTH
                                   : e->kind == EFFECT_PERSIST && e->record.kind == RECORD_LEASED)
            return e;
    return NULL;
}

/* Call it after each step. It removes the effects that concern leases, and answers them. */
static inline void serve_leases(struct participant *p, struct effects *effects,
                                const struct event *step)
{
    for (struct effect *asked; (asked = next_of_leases(effects)) != NULL; effect_free(asked)) {
        struct event e = {.now_us = step->now_us, .wall_ms = step->wall_ms};
        TAILQ_REMOVE(effects, asked, link);
        if (asked->kind == EFFECT_PERSIST) {
            e.kind = EVENT_STORED;
            e.stored = (struct event_stored){.kind = RECORD_LEASED};
            participant_step(p, &e, effects);
        } else if (asked->msg->type == MSG_LEASE_ASK) {
            const struct msg_lease_ask *ask = &asked->msg->lease_ask;
            e.kind = EVENT_MESSAGE;
            e.from = asked->to;
            e.msg = msg_new(MSG_LEASE, NULL);
            e.msg->lease = (struct msg_lease){.map = ask->map,
                                              .sent_us = ask->sent_us,
                                              .lease_us = LEASE_MS_DEFAULT * 1000,
                                              .ceiling = ask->ceiling};
            participant_step(p, &e, effects);
            msg_unref(e.msg);
        }
    }
}

#endif
