/* Reads outside transactions (docs/internals/reads-and-feeds.md, "Reads").
 *
 *   strong             waits in the lock table for the writers of its keys, then reads the newest
 *   snapshot(s)        the clock merges s, so that whoever prepares from now on does so above s;
 *                      what is left are the writers of these keys with prepare_ts <= s, and they
 *                      only get fewer. When there are none any more it reads what was committed up
 *                      to s
 *   session, bounded   as snapshot, at the latest s that needs no waiting: just below the oldest
 *                      writer of these keys, or else the clock
 *   eventual           reads the newest at once
 *
 * Of keys that are only followed here (fill.c) all these, but for strong, read what was committed
 * up to where the follower is, or up to s if that is earlier. Nothing is awaited.
 *
 * Invariants
 *   1. A read at s is answered only when a clock ceiling at or above s is durable, so that after a
 *      restart, too, nobody prepares at or below s.
 *   2. A read waits for one writer at a time, and is in that one's list until its claim is given
 *      up.
 *
 * How old: all that any client may have been told about before a transaction was locked here, and
 * before those were locked that were under way then, is below that transaction's prepare_ts or does
 * not touch what it writes: a commit with a greater timestamp was under way here, or came later.
 * So a read just below a writer lacks nothing that was committed before its `fresh_us`. No clock
 * but the monotonic one has a part in this. */
#include "participant/core/read/read.h"

#include <stdio.h>
#include <stdlib.h>

#include "participant/core/participant.h"
#include "participant/core/read/reviewed.h"

#define READ_TIMEOUT_MS_MAX 60000u

static struct msg *result_of(struct participant *p, const struct read *r, assent_status status,
                             struct blob *detail, struct blob *results)
{
    struct msg *m = msg_new(MSG_READ_RESULT, NULL);
    bool newest = r->point.at == READ_NEWEST;
    m->read_result.request = r->request;
    m->read_result.status = status;
    m->read_result.ts = newest ? hlc_now(&p->clock, p->stamp_ms) : r->point.at;
    m->read_result.stale_us = r->stale_us;
    m->read_result.detail = detail;
    m->read_result.results = results;
    return m;
}

void read_drop(struct participant *p, struct read *r)
{
    timer_clear(&p->timers, &r->timer);
    TAILQ_REMOVE(&p->reads.list, r, link);
    p->reads.n--;
    if (r->writer != NULL)
        TAILQ_REMOVE(&r->writer->readers, r, writer_link);
    struct claim *claim = r->claim;
    blob_unref(r->ops);
    free(r);
    if (claim != NULL && p->effects != NULL)
        release_claim(p, &claim);
    else if (claim != NULL)
        p->resource->release(p->resource->arg, claim);
}

static void refuse(struct participant *p, struct read *r, assent_status status, struct blob *detail)
{
    effect_send(p->effects, r->from, result_of(p, r, status, detail, NULL));
    read_drop(p, r);
}

/* What is newest here may be told only while nobody can have dropped this replica. */
static bool may_tell_newest(struct participant *p, struct read *r)
{
    if (r->point.level != READ_STRONG || !lease_needed(p, r->claim) || lease_held(p))
        return true;
    if (!r->leaseless)
        timer_set(&p->timers, &r->timer, p->now_us + p->config.lease_ms * UINT64_C(1000));
    r->leaseless = true;
    return false;
}

void read_locked(struct participant *p, struct read *r)
{
    if (!may_tell_newest(p, r))
        return;
    r->leaseless = false;
    r->reading = true;
    r->point.clock = p->clock.last;
    timer_clear(&p->timers, &r->timer);
    effect_read(p->effects, r->token, &r->point, blob_ref(r->ops));
}

void read_lease_came(struct participant *p)
{
    struct read *r;
    TAILQ_FOREACH (r, &p->reads.list, link)
        if (r->leaseless)
            read_locked(p, r);
    read_ceiling_durable(p);
}

void read_map_came(struct participant *p)
{
    struct read *r, *next;
    TAILQ_FOREACH_SAFE (r, &p->reads.list, link, next)
        if (r->claim != NULL && !p->resource->placed(p->resource->arg, r->claim, NULL, 0))
            refuse(p, r, ASSENT_MAP_CHANGED,
                   blob_new(
                       bytes_of_text("this replica was taken out of the prefix: ask another one")));
}

/* ---- writers of what is read ---- */

struct looking {
    hlc_ts at;
    struct branch *oldest;  /* of all */
    struct branch *waiting; /* the youngest at or below `at`: likely the last to be decided */
};

static void look_at_writer(void *arg, void *owner)
{
    struct looking *look = arg;
    struct branch *b = owner;
    if (b->owner != OWNER_BRANCH)
        return;
    if (look->oldest == NULL || b->prepare_ts < look->oldest->prepare_ts)
        look->oldest = b;
    if (b->prepare_ts <= look->at &&
        (look->waiting == NULL || b->prepare_ts > look->waiting->prepare_ts))
        look->waiting = b;
}

static struct looking look_around(struct participant *p, const struct read *r)
{
    struct looking look = {.at = r->point.at};
    p->resource->writers(p->resource->arg, r->claim, look_at_writer, &look);
    return look;
}

/* Reads, or waits for a writer or the ceiling. */
static void read_go(struct participant *p, struct read *r)
{
    struct branch *writer = look_around(p, r).waiting;
    bool covered = r->point.at <= p->ceiling_durable;
    if (lease_needed(p, r->claim) && r->point.at > lease_ceiling(p)) {
        covered = false;
        lease_want(p, r->point.at);
    }
    if (MUTANT(SNAPSHOT_HURRIES))
        writer = NULL;
    if (MUTANT(CEILING_IGNORES_READS))
        covered = true;
    if (writer != NULL) {
        r->writer = writer;
        TAILQ_INSERT_TAIL(&writer->readers, r, writer_link);
    } else if (covered) {
        read_locked(p, r);
    }
}

void read_writer_gone(struct participant *p, struct branch *b)
{
    struct read *r;
    while ((r = TAILQ_FIRST(&b->readers)) != NULL) {
        TAILQ_REMOVE(&b->readers, r, writer_link);
        r->writer = NULL;
        read_go(p, r);
    }
}

void read_ceiling_durable(struct participant *p)
{
    struct read *r;
    TAILQ_FOREACH (r, &p->reads.list, link)
        if (r->point.at != READ_NEWEST && r->writer == NULL && !r->reading)
            read_go(p, r);
}

/* A 32nd more than was measured: as for leases, this clock may be so much slower than another. */
static uint32_t at_most_us(uint64_t measured_us)
{
    if (measured_us >= STALE_UNKNOWN || measured_us + measured_us / 32 >= STALE_UNKNOWN)
        return STALE_UNKNOWN;
    return (uint32_t)(measured_us + measured_us / 32);
}

uint32_t read_stale_us(const struct participant *p, const struct branch *writer)
{
    if (MUTANT(AGE_UNDERSTATED))
        return 0;
    if (writer == NULL)
        return 0;
    if (writer->fresh_us == 0) /* from before a restart */
        return STALE_UNKNOWN;
    return at_most_us(p->now_us - writer->fresh_us);
}

/* The timestamp of a read that is not strong. False: it is refused, and gone. */
static bool choose_point(struct participant *p, struct read *r, const struct msg_read *m)
{
    char why[DETAIL_BYTES_MAX];
    bool shared = lease_needed(p, r->claim);
    if (m->level == READ_SNAPSHOT) {
        r->point.at = m->at;
        return true;
    }
    const struct branch *oldest = look_around(p, r).oldest;
    hlc_ts free_ts = oldest == NULL ? hlc_now(&p->clock, p->stamp_ms) : oldest->prepare_ts - 1;
    r->stale_us = read_stale_us(p, oldest);
    if (shared && !lease_held(p)) {
        uint64_t gap_us = at_most_us(lease_gap_us(p));
        bool known = gap_us + r->stale_us < STALE_UNKNOWN;
        r->stale_us = known ? (uint32_t)gap_us + r->stale_us : STALE_UNKNOWN;
        free_ts = free_ts < lease_ceiling(p) ? free_ts : lease_ceiling(p);
    }
    if (m->level == READ_EVENTUAL)
        return true;
    r->point.at = free_ts;
    if (MUTANT(SESSION_IGNORES_TOKEN) && m->level == READ_SESSION)
        return true;
    if (m->level == READ_SESSION && m->at > free_ts) {
        r->point.at = m->at;
        r->stale_us = STALE_UNKNOWN;
    }
    if (MUTANT(BOUNDED_ANSWERS_ANY))
        return true;
    if (m->level != READ_BOUNDED || r->stale_us <= UINT64_C(1000) * m->stale_ms)
        return true;
    snprintf(why, sizeof why,
             "these keys are behind here by more than the %u ms that the read allows, because %s",
             m->stale_ms,
             shared && !lease_held(p)
                 ? "this participant has no current lease from the coordinators"
                 : "a transaction that writes them is not decided yet");
    refuse(p, r, ASSENT_TOO_STALE, blob_new(bytes_of_text(why)));
    return false;
}

/* What the read needs is not here yet: another replica may have it. */
static void refuse_followed(struct participant *p, struct read *r, const struct followed *f,
                            const struct msg_read *m)
{
    char why[DETAIL_BYTES_MAX];
    if (m->level == READ_BOUNDED)
        snprintf(why, sizeof why,
                 "this follower is behind by more than the %u ms that the read "
                 "allows",
                 m->stale_ms);
    else
        snprintf(why, sizeof why,
                 "this follower is complete up to %llu, but the read needs all commits up to %llu",
                 (unsigned long long)f->upto, (unsigned long long)m->at);
    refuse(p, r, ASSENT_TOO_STALE, blob_new(bytes_of_text(why)));
}

static void read_followed(struct participant *p, struct read *r, const struct followed *f,
                          const struct msg_read *m)
{
    bool exact = m->level == READ_SNAPSHOT, ahead = m->at > f->upto;
    if (MUTANT(FOLLOWER_ANSWERS_ANY))
        ahead = false;
    r->stale_us = f->fresh_us == 0 ? STALE_UNKNOWN : at_most_us(p->now_us - f->fresh_us);
    if (MUTANT(FOLLOWER_IS_YOUNG))
        r->stale_us = 0;
    r->point.at = exact ? m->at : f->upto;
    if ((m->level == READ_BOUNDED && r->stale_us > UINT64_C(1000) * m->stale_ms) ||
        ((exact || m->level == READ_SESSION) && ahead)) {
        refuse_followed(p, r, f, m);
    } else if (r->point.at < p->resource->begins(p->resource->arg, r->claim)) {
        refuse(p, r, ASSENT_PRUNED,
               blob_new(bytes_of_text("this follower's history begins after that timestamp")));
    } else {
        read_locked(p, r);
    }
}

static void read_at(struct participant *p, struct read *r, const struct msg_read *m,
                    const struct client_name *client)
{
    const struct followed *followed = p->resource->followed(p->resource->arg, r->claim);
    if (followed == NULL && !choose_point(p, r, m))
        return;
    /* A standby holds snapshots too, because it may be the primary by the time they are read. */
    if (m->level == READ_SNAPSHOT && m->stale_ms > 0 && (followed == NULL || p->sets.members > 0) &&
        !pin_snapshot(p, client, m->at, m->stale_ms)) {
        refuse(p, r, ASSENT_OVERLOADED,
               blob_new(bytes_of_text("too many snapshots are held at this participant")));
        return;
    }
    if (followed != NULL) {
        read_followed(p, r, followed, m);
        return;
    }
    if (r->point.at < p->resource->begins(p->resource->arg, r->claim)) {
        refuse(p, r, ASSENT_PRUNED,
               blob_new(bytes_of_text("this replica's history begins after that timestamp")));
        return;
    }
    if (m->level == READ_EVENTUAL) {
        read_locked(p, r);
        return;
    }
    if (!MUTANT(SNAPSHOT_NOT_HEARD))
        hlc_merge(&p->clock, r->point.at);
    if (!MUTANT(CEILING_IGNORES_READS))
        cover_ts(p, r->point.at);
    read_go(p, r);
}

/* ---- arrival and end ---- */

/* Why it cannot even ask for its keys, or ASSENT_OK. */
static assent_status refuse_early(const struct participant *p, const struct event *e, char *why,
                                  size_t why_size)
{
    const struct msg_read *m = &e->msg->read;
    if (p->reads.n > READS_WAITING_MAX) {
        snprintf(why, why_size, "%u reads are waiting at this participant", READS_WAITING_MAX);
        return ASSENT_OVERLOADED;
    }
    char ahead[CLOCKS_WHY_BYTES];
    if (ts_refused(p, m->ts, ahead, sizeof ahead) ||
        (m->at > m->ts && chosen_ts_refused(p, m->at, m->ts, ahead, sizeof ahead))) {
        snprintf(why, why_size, "%s client %s %s %s",
                 m->at > m->ts ? "the timestamp requested by" : "the latest timestamp that",
                 e->client->text, m->at > m->ts ? "is" : "has seen is", ahead);
        return ASSENT_CLOCK_AHEAD;
    }
    return ASSENT_OK;
}

static struct read *read_new(struct participant *p, const struct event *e)
{
    const struct msg_read *m = &e->msg->read;
    struct read *r = xcalloc(1, sizeof *r);
    r->owner = OWNER_READ;
    r->token = ++p->read_token;
    r->from = e->from;
    r->client = *e->client;
    r->request = m->request;
    r->point = (struct read_point){.level = m->level, .at = READ_NEWEST};
    r->ops = blob_ref(m->ops);
    r->timer.kind = TIMER_READ;
    r->timer.owner = r;
    TAILQ_INSERT_TAIL(&p->reads.list, r, link);
    p->reads.n++;
    return r;
}

void read_message(struct participant *p, const struct event *e)
{
    const struct msg_read *m = &e->msg->read;
    char why[DETAIL_BYTES_MAX];
    struct refusal refusal = {.status = ASSENT_OK};
    struct read *r = read_new(p, e);
    assent_status early = refuse_early(p, e, why, sizeof why);
    if (early != ASSENT_OK) {
        refuse(p, r, early, blob_new(bytes_of_text(why)));
        return;
    }
    if (!MUTANT(CLIENT_CLOCK_NOT_HEARD))
        hlc_merge(&p->clock, m->ts);
    enum claim_state got = CLAIM_HELD;
    if (m->level != READ_SNAPSHOT || former_claim(p, m->ops, m->at, m->at, r, &r->claim) == 0)
        got = p->resource->claim_read(p->resource->arg, m, r, &r->claim, &refusal);
    if (got == CLAIM_REFUSED) {
        refuse(p, r, refusal.status, refusal.detail);
        return;
    }
    uint64_t wait = m->timeout_ms < READ_TIMEOUT_MS_MAX ? m->timeout_ms : READ_TIMEOUT_MS_MAX;
    timer_set(&p->timers, &r->timer, p->now_us + wait * 1000);
    if (MUTANT(STRONG_READ_HURRIES))
        got = CLAIM_HELD;
    if (m->level != READ_STRONG)
        read_at(p, r, m, e->client);
    else if (got == CLAIM_HELD)
        read_locked(p, r);
}

void read_done(struct participant *p, const struct event_read_done *d)
{
    struct read *r;
    TAILQ_FOREACH (r, &p->reads.list, link) {
        if (r->token != d->token)
            continue;
        p->stats.reads++;
        struct msg *m = result_of(p, r, d->status, blob_ref(d->detail), blob_ref(d->results));
        if (d->status == ASSENT_OK && d->reached.told != 0) /* It forgets divergent writes. */
            effect_then_send(reviewed_persist(p->effects, (uint32_t)d->reached.told), r->from, m);
        else
            effect_send(p->effects, r->from, m);
        read_drop(p, r);
        return;
    }
    watch_read_done(p, d);
}

void read_timer(struct participant *p, struct read *r)
{
    if (r->leaseless) {
        refuse(p, r, ASSENT_NO_LEASE,
               blob_new(bytes_of_text("this replica is cut off from the coordinators")));
        return;
    }
    const char *why = "waited for a transaction that is not decided yet";
    if (r->point.at != READ_NEWEST && r->writer == NULL)
        why = lease_needed(p, r->claim) && r->point.at > lease_ceiling(p)
                  ? "waited for a lease from the coordinators that covers the read's timestamp"
                  : "waited for this participant's disk, which may be full or slow";
    refuse(p, r, ASSENT_READ_TIMED_OUT, blob_new(bytes_of_text(why)));
}
