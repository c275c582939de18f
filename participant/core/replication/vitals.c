/* A healthy participant sends no HEALTH. One that is slow reports the delay ahead of each
 * LEASE_ASK. One that cannot do its work, because its log is stalled or because it receives
 * nothing, waives the lease: the coordinator then does not count the request as a sign of life.
 * One whose disk is full keeps its lease for reads, and says so in each LEASE_ASK. */
#include "participant/core/replication/vitals.h"

#include <sys/param.h>

#include "lib/protocol/health.h"
#include "participant/core/participant.h"

#define UNANSWERED_US 450000u  /* beyond the usual round trip: two requests have had no answer */
#define AVOID_US      1000000u /* a home coordinator repeats its list more often than this */
/* A link that loses packets alternates between stalls and prompt answers. */
#define DOUBT_FROM_US 300000u
#define DOUBT_US      8000000u
#define FULL_US       5000000u /* A disk that was full counts as full for this long. */
#define ROOM_TEST_US  3000000u /* Tests use up the tail file, so they are rare. */

void vitals_peer_up(struct participant *p, const struct event_peer *peer)
{
    int i = participant_coordinator_index(p, peer->node);
    if (i >= 0) /* The requests on the previous connection will never be answered. */
        p->vitals.link[i] =
            (struct vitals_link){.baseline_us = p->vitals.link[i].baseline_us,
                                 .doubted_until_us = p->vitals.link[i].doubted_until_us};
}

void vitals_disk_full(struct participant *p)
{
    p->sets.stage_changed |= !vitals_lacks_room(p);
    p->vitals.full_until_us = p->now_us + FULL_US;
}

bool vitals_lacks_room(const struct participant *p)
{
    return p->now_us < p->vitals.full_until_us;
}

static enum health_failure failure_of(const struct participant *p, const struct vitals_link *link)
{
    /* The time for which the process itself stood still says nothing about its disk or links. */
    uint64_t due_us = MAX(link->waiting_us + link->baseline_us, link->answered_us);
    if (!MUTANT(PAUSE_BLAMES_LINK))
        due_us += link->paused_us;
    bool stalled = p->vitals.log_wait_us >= HEALTH_STALLED_US + p->vitals.paused_us;
    bool unanswered =
        link->waiting_us != 0 && link->baseline_us != 0 && p->now_us > due_us + UNANSWERED_US;
    if (MUTANT(STALLED_KEEPS_LEASE))
        stalled = false;
    if (MUTANT(UNANSWERED_KEEPS_LEASE))
        unanswered = false;
    return stalled ? HEALTH_STALLED : unanswered ? HEALTH_UNANSWERED : HEALTH_WORKING;
}

static uint32_t reportable(uint64_t delay_us)
{
    return delay_us < HEALTH_DELAY_US_MIN ? 0 : (uint32_t)MIN(delay_us, UINT32_MAX);
}

void vitals_report(struct participant *p, int coordinator)
{
    struct vitals_link *link = &p->vitals.link[coordinator];
    node_id node = p->config.coordinator[coordinator];
    if (MUTANT(PAUSES_NOT_REPORTED))
        p->vitals.paused_us = 0;
    if (link->waiting_us != 0)
        link->paused_us = MAX(link->paused_us, p->vitals.paused_us);
    const struct msg_health report = {.link_us = link->excess_us,
                                      .paused_us = reportable(p->vitals.paused_us),
                                      .disk_us = reportable(p->vitals.disk_us),
                                      .failure = failure_of(p, link)};
    link->withdrawn = report.failure == HEALTH_UNANSWERED;
    if (link->withdrawn || link->excess_us >= DOUBT_FROM_US)
        link->doubted_until_us = p->now_us + DOUBT_US;
    link->excess_us = 0;
    link->asked_us = p->now_us;
    if (link->waiting_us == 0)
        link->waiting_us = p->now_us;
    if (report.link_us != 0 || !vitals_is_quiet(p) || report.failure != HEALTH_WORKING) {
        struct msg *m = msg_new(MSG_HEALTH, NULL);
        m->health = report;
        participant_send(p, node, m);
    }
}

bool vitals_is_quiet(const struct participant *p)
{
    return reportable(p->vitals.disk_us) == 0 && reportable(p->vitals.paused_us) == 0;
}

/* A dropped replica has no writes, so without a test a slow disk would seem to have recovered,
 * and a full one would seem to stay full. The test writes the clock ceiling again, which
 * changes nothing. */
void vitals_reported(struct participant *p)
{
    bool test = reportable(p->vitals.disk_us) != 0 && reportable(p->vitals.log_wait_us) == 0;
    p->vitals.paused_us = 0;
    p->vitals.disk_us = p->vitals.log_wait_us;
    if (MUTANT(SLOW_DISK_NOT_TESTED))
        test = false;
    if (MUTANT(FULL_DISK_NOT_TESTED))
        p->vitals.room_tested_us = p->now_us;
    if (vitals_lacks_room(p) && p->ceilings == 0 &&
        p->now_us - p->vitals.room_tested_us >= ROOM_TEST_US) {
        p->vitals.room_tested_us = p->now_us;
        test = true;
    }
    if (test) {
        p->ceilings++;
        effect_persist(p->effects, RECORD_CEILING, NULL, p->ceiling_emitted, NULL);
    }
}

void vitals_answered(struct participant *p, node_id from, const struct msg_lease *answer)
{
    int i = participant_coordinator_index(p, from);
    if (i < 0)
        return;
    struct vitals_link *link = &p->vitals.link[i];
    if (link->waiting_us == 0 || answer->sent_us < link->waiting_us || answer->sent_us > p->now_us)
        return;
    uint32_t excess_us = health_excess_us(&link->baseline_us, p->now_us - answer->sent_us);
    link->excess_us = MAX(link->excess_us, excess_us);
    link->answered_us = p->now_us;
    link->paused_us = 0;
    link->waiting_us = answer->sent_us >= link->asked_us ? 0 : answer->sent_us + 1;
    if (link->withdrawn)
        lease_ask(p);
}

void vitals_message(struct participant *p, const struct event *e)
{
    int home = participant_coordinator_index(p, e->from.node);
    struct node_set late = {0};
    if (home < 0)
        return;
    node_set_add_list(&late, e->msg->health.unheard);
    node_set_add_list(&late, e->msg->health.slow);
    struct vitals_link *link = &p->vitals.link[home];
    link->avoided = 0;
    link->avoided_until_us = p->now_us + AVOID_US;
    for (int i = 0; i < p->config.coordinators; i++)
        if (node_set_has(&late, p->config.coordinator[i]))
            link->avoided |= UINT64_C(1) << i;
}

bool vitals_avoids(const struct participant *p, node_id home, node_id acceptor)
{
    int h = participant_coordinator_index(p, home), a = participant_coordinator_index(p, acceptor);
    const struct vitals_link *link = p->vitals.link;
    return a >= 0 && (link[a].withdrawn || (h >= 0 && p->now_us < link[h].avoided_until_us &&
                                            (link[h].avoided >> a & 1) != 0));
}

bool vitals_doubts(const struct participant *p, node_id acceptor)
{
    int i = participant_coordinator_index(p, acceptor);
    if (MUTANT(LATE_LINKS_FORGOTTEN))
        return false;
    return i >= 0 && p->now_us < p->vitals.link[i].doubted_until_us;
}
