/* Finds out whether this participant can do an owner's work, and exchanges reports about that with
 * the database's other candidates, through the coordinators.
 *
 *   O8  A standby is fit only after it has seen the owner's sessions, in its own database and of
 *       its own user. No copy of the database passes that test, and each survey repeats it.
 *   O9  An owner ends the sessions of a former owner that has failed, because their open
 *       transactions hold locks. Safety does not depend on that. */
#include "participant/core/point.h"
#include "participant/database/adapter/part.h"

#define SURVEY_VALID_US 3000000u
#define UNSEEN_MAX      5u /* The owner may just be reconnecting. */
#define HAND_OVER_US    2000000u
#define NO_ANSWER       "it gets no answer from the database"

static bool reports(const struct adapter *l, const struct peer_candidate *peer,
                    enum fitness fitness)
{
    return peer->report.incarnation != 0 && peer->report.fitness == fitness &&
           l->now_us - peer->heard_us < CANDIDATE_SILENT_US;
}

/* Returns NULL unless a peer is the owner. */
static const struct peer_candidate *owner_of(const struct adapter *l)
{
    EACH_PEER (peer, l)
        if (peer->report.node == map_owner(adapter_map(l), l->config.self))
            return peer;
    return NULL;
}

static uint32_t problems_of(const struct job *survey)
{
    uint32_t lines = 0;
    for (size_t i = 0; survey != NULL && i < job_scan(survey)->problems.len; i++)
        lines += job_scan(survey)->problems.data[i] == '\n';
    return lines;
}

/* A dead owner has no sessions either, so a miss counts only if the owner has outlived it. */
static bool misses_working_owner(const struct adapter *l, const struct peer_candidate *owner)
{
    return l->ownership.unseen > 0 && reports(l, owner, CANDIDATE_FIT) &&
           owner->heard_us > l->ownership.unseen_us;
}

static const char *standby_obstacle(const struct adapter *l)
{
    const struct peer_candidate *owner = owner_of(l);
    if (owner == NULL)
        return "the active cluster file does not have it as a standby: run 'assent apply'";
    if (l->now_us - l->surveyed_us > SURVEY_VALID_US)
        return NO_ANSWER;
    if (MUTANT(STANDBY_UNVERIFIED))
        return NULL;
    if (!l->ownership.verified || misses_working_owner(l, owner))
        return l->ownership.unseen > 0
                   ? "it does not see the owner's sessions, so its URL leads to another server, "
                     "database or user"
                   : "it has not seen a working owner yet, so it cannot verify its database; if "
                     "the owner is lost, use 'assent node replace'";
    if (problems_of(l->surveyed) > owner->problems)
        return "it lacks a privilege or a setting that the owner has: see its warnings";
    return NULL;
}

/* Returns why the participant cannot do an owner's work, or NULL. */
static const char *obstacle(const struct adapter *l)
{
    const struct participant *core = l->host.core(l->host.arg);
    const char *distrust = participant_distrusts(core, NULL, false);
    if (l->surveyed == NULL)
        return "it has not connected to the database yet";
    if (l->surveyed->status != ASSENT_OK)
        return l->surveyed->detail;
    if (breaker_is_open(l))
        return NO_ANSWER;
    if (participant_lacks_room(core))
        return "its disk is full";
    return distrust != NULL || is_owner(l) ? distrust : standby_obstacle(l);
}

/* ---- reports ---- */

/* A standby relies on the owner's knowing, even after a restart, that it needs a lease (O6). */
void fitness_report(struct adapter *l)
{
    struct ownership *o = &l->ownership;
    const struct participant *core = l->host.core(l->host.arg);
    const struct participant_config *config = participant_config_of(core);
    struct writer notes = {0};
    if (o->peers == 0)
        return;
    timer_set(&l->timers, &o->timer, l->now_us + CANDIDATE_REPORT_US);
    if (!participant_map_is_durable(core))
        return;
    ownership_write_notes(l, &notes);
    const enum fitness fitness = obstacle(l) == NULL ? CANDIDATE_FIT : CANDIDATE_UNFIT;
    struct msg *m = candidate_report_msg(
        &(struct candidate_report){.node = l->config.self,
                                   .fitness = o->leaving_us != 0 ? CANDIDATE_LEAVING : fitness,
                                   .term = o->term,
                                   .incarnation = config->incarnation,
                                   .sent_us = l->now_us,
                                   .problems = problems_of(l->surveyed),
                                   .notes = writer_view(&notes)});
    for (int i = 0; i < config->coordinators; i++)
        effect_send(l->effects, addr_node(config->coordinator[i]), msg_ref(m));
    msg_unref(m);
    writer_free(&notes);
}

static bool is_newer(const struct adapter *l, const struct candidate_report *report,
                     const struct peer_candidate *peer)
{
    if (report->incarnation == peer->report.incarnation)
        return report->sent_us > peer->report.sent_us;
    return report->incarnation > peer->report.incarnation ||
           l->now_us - peer->heard_us >= CANDIDATE_SILENT_US; /* Its disk may have been restored. */
}

static void set_verified(struct adapter *l, bool verified)
{
    if (verified == l->ownership.verified)
        return;
    l->ownership.verified = verified;
    ownership_note(l);
}

void fitness_hears(struct adapter *l, const struct msg *m)
{
    struct candidate_report report;
    struct peer_candidate *peer = candidate_report_decode(blob_bytes(m->members.body), &report)
                                      ? ownership_peer(l, report.node)
                                      : NULL;
    if (peer == NULL || !is_newer(l, &report, peer))
        return;
    const bool was_fit = reports(l, peer, CANDIDATE_FIT);
    const bool missed = peer == owner_of(l) && misses_working_owner(l, peer);
    if (missed && report.fitness == CANDIDATE_LEAVING)
        set_verified(l, false);
    ownership_take_notes(l, &report);
    peer->report = report;
    peer->report.notes = bytes_of(NULL, 0);
    peer->heard_us = l->now_us;
    if (report.fitness == CANDIDATE_FIT)
        peer->problems = report.problems;
    if (!missed && peer == owner_of(l) && misses_working_owner(l, peer))
        fitness_report(l);
    if (peer == owner_of(l) && report.fitness == CANDIDATE_FIT && !was_fit)
        survey_hasten(l);
}

/* ---- surveys ---- */

/* A former owner that works finishes its own parts, and needs its sessions for that. */
static bool has_failed(const struct adapter *l, const struct peer_candidate *peer)
{
    return l->now_us - peer->heard_us >= CANDIDATE_SILENT_US || reports(l, peer, CANDIDATE_UNFIT);
}

void fitness_ask(struct adapter *l, struct job *survey)
{
    const struct peer_candidate *owner = owner_of(l);
    if (owner != NULL && reports(l, owner, CANDIDATE_FIT))
        job_scan(survey)->sessions = (struct session_work){.node = owner->report.node};
    if (MUTANT(OWNER_LEAVES_SESSIONS))
        return;
    EACH_PEER (peer, l)
        if (peer->may_hold_locks && has_failed(l, peer) && ownership_covers(l, 0))
            job_scan(survey)->sessions =
                (struct session_work){.node = peer->report.node, .ends = true};
}

void fitness_surveyed(struct adapter *l, const struct job *survey)
{
    struct ownership *o = &l->ownership;
    const struct session_work *work = &job_scan(survey)->sessions;
    struct peer_candidate *peer = ownership_peer(l, work->node);
    bool verified = o->verified || ownership_covers(l, 0);
    if (survey->status != ASSENT_OK || !o->is_candidate)
        return;
    if (peer != NULL && work->ends) {
        peer->may_hold_locks = false;
    } else if (peer != NULL) {
        if (o->unseen == 0)
            o->unseen_us = l->now_us;
        o->unseen = work->found ? 0 : o->unseen + 1;
        verified = work->found || (verified && o->unseen < UNSEEN_MAX);
    } else if (verified) {
        o->unseen = 0;
    }
    set_verified(l, verified);
}

/* ---- a planned stop ---- */

static bool has_fit_standby(const struct adapter *l)
{
    EACH_PEER (peer, l)
        if (reports(l, peer, CANDIDATE_FIT))
            return true;
    return false;
}

void adapter_stop(struct adapter *l)
{
    l->ownership.leaving_us = l->now_us;
    timer_set(&l->timers, &l->ownership.timer, l->now_us);
}

bool adapter_has_handed_over(const struct adapter *l)
{
    return !has_fit_standby(l) || (!is_owner(l) && l->parts == NULL) ||
           l->now_us - l->ownership.leaving_us >= HAND_OVER_US;
}

void fitness_status(const struct adapter *l, struct writer *text)
{
    writer_format(text, "database_owner %d\n", is_owner(l));
    if (is_owner(l))
        return;
    const char *why = obstacle(l);
    if (why == NULL && l->ownership.leaving_us != 0)
        why = "it is stopping";
    else if (why == NULL && !point_is_leased(l->host.core(l->host.arg), l->now_us, 0))
        why = "it does not reach a majority of the coordinators";
    writer_format(text, "standby_ready %d\n", why == NULL);
    if (why != NULL)
        writer_format(text, "standby_obstacle %s\n", why);
}
