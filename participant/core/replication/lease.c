/* The map at a participant, and its leases (docs/internals/reconfiguration.md, "The cluster map").
 *
 *   P1  a map is emitted before whatever goes by it, so it is durable before a vote leaves
 *   P2  a transaction is judged by the newest map, when it holds its locks
 *   P3  with a new map, all that is in doubt is asked about at once
 *   V6  what was found in a prefix that others hold, too, is told only under a lease, or at a
 *       timestamp up to a ceiling that F+1 coordinators have granted
 *
 * A lease counts from when it was asked for, on the monotonic clock, and a 32nd less: no clock of
 * another node has a part in it. */
#include "participant/core/replication/lease.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/delta.h"
#include "participant/core/participant.h"

#define ROLL_LATE_US 100000u
#define CEILING_MS   1000u /* how far ahead of the wall clock a ceiling is asked for */
#define TICKS_MS     10u   /* and of the own timestamps, which then go on tick by tick */

int participant_coordinator_index(const struct participant *p, node_id node)
{
    for (int i = 0; i < p->config.coordinators; i++)
        if (p->config.coordinator[i] == node)
            return i;
    return -1;
}

bool lease_held_at(const struct participant *p, uint64_t now_us)
{
    int n = 0;
    if (MUTANT(LEASE_NOT_NEEDED))
        return true;
    for (int i = 0; i < p->config.coordinators; i++)
        n += p->leases.from[i].until_us > now_us;
    return n > p->f;
}

bool lease_held(const struct participant *p)
{
    return lease_held_at(p, p->now_us);
}

/* The greatest that F+1 coordinators have granted. */
hlc_ts lease_ceiling(const struct participant *p)
{
    hlc_ts best = 0;
    for (int i = 0; i < p->config.coordinators; i++) {
        int n = 0;
        for (int k = 0; k < p->config.coordinators; k++)
            n += p->leases.from[k].ceiling >= p->leases.from[i].ceiling;
        if (n > p->f && p->leases.from[i].ceiling > best)
            best = p->leases.from[i].ceiling;
    }
    return best;
}

uint64_t lease_gap_us(const struct participant *p)
{
    uint64_t last_us = 0;
    if (lease_held(p))
        return 0;
    for (int i = 0; i < p->config.coordinators; i++) {
        int n = 0;
        for (int k = 0; k < p->config.coordinators; k++)
            n += p->leases.from[k].asked_us >= p->leases.from[i].asked_us;
        if (n > p->f && p->leases.from[i].asked_us > last_us)
            last_us = p->leases.from[i].asked_us;
    }
    return last_us == 0 ? UINT64_MAX : p->now_us - last_us;
}

void lease_want(struct participant *p, hlc_ts ts)
{
    if (ts > p->leases.ceiling_asked)
        lease_ask(p);
}

bool lease_needed(const struct participant *p, const struct claim *claim)
{
    return p->resource->shared(p->resource->arg, claim);
}

/* A map begins above all ceilings: measured from the own timestamps alone, each would push the
 * clocks of the cluster further ahead. */
static hlc_ts next_ceiling(const struct participant *p)
{
    hlc_ts wall = hlc_from_ms(p->stamp_ms + CEILING_MS);
    hlc_ts own = p->clock.last + hlc_from_ms(TICKS_MS);
    return wall > own ? wall : own;
}

/* Coordinators drop who has once asked: it must never answer without a lease again. */
void lease_start(struct participant *p)
{
    if (!p->leases.leased)
        effect_persist(p->effects, RECORD_LEASED, NULL, 0, NULL);
    else
        lease_ask(p);
}

static bool is_leaving(const struct participant *p)
{
    for (int i = 0; i < p->map->placements; i++) {
        const struct map_replica *r = map_replica(p->map, i, p->config.self);
        if (r != NULL && r->state == REPLICA_LEAVING)
            return true;
        if (MUTANT(PAUSE_NOT_DURABLE))
            continue;
        if (r != NULL && r->state == REPLICA_FULL && p->map->placement[i].majority.paused)
            return true;
    }
    return false;
}

/* A leaving replica is taken out once it has named its map in a request, and nobody waits for its
 * leases. It must therefore never restart with an earlier map, under which it would serve reads.
 * The same holds for a full replica of a paused prefix. */
static bool map_must_be_durable_first(const struct participant *p)
{
    if (MUTANT(LEAVES_BEFORE_DURABLE))
        return false;
    return p->maps_storing > 0 && is_leaving(p);
}

void lease_map_stored(struct participant *p)
{
    p->maps_storing--;
    if (p->leases.ask_deferred)
        lease_ask(p);
}

void lease_ask(struct participant *p)
{
    if (!p->leases.leased)
        return;
    p->leases.ask_deferred = map_must_be_durable_first(p);
    if (p->leases.ask_deferred)
        return;
    p->leases.ceiling_asked = next_ceiling(p);
    p->leases.asked_us = p->now_us;
    p->leases.by_roll = false;
    for (int i = 0; i < p->config.coordinators; i++) {
        node_id node = p->config.coordinator[i];
        if (p->up[node] == 0)
            continue;
        vitals_report(p, i);
        if (p->quarantine.rollback.stage != ROLLBACK_OVER)
            participant_send(p, node, rollback_msg(MSG_ROLLED_BACK, &p->quarantine.rollback));
        struct msg *m = msg_new(MSG_LEASE_ASK, NULL);
        m->lease_ask.map = p->map->number;
        m->lease_ask.sent_us = p->now_us;
        m->lease_ask.ceiling = p->leases.ceiling_asked;
        m->lease_ask.copies = fill_stages(p, vitals_lacks_room(p));
        participant_send(p, node, m);
    }
    vitals_reported(p);
    timer_set(&p->timers, &p->leases.timer, p->now_us + LEASE_ASK_US);
}

static void take_grant(struct participant *p, node_id from, const struct msg_lease *m)
{
    int i = participant_coordinator_index(p, from);
    if (i < 0 || m->map != p->map->number || m->sent_us > p->now_us)
        return;
    uint64_t from_us = m->sent_us;
    if (MUTANT(LEASE_COUNTS_FROM_RECEIPT))
        from_us = p->now_us;
    uint64_t until_us = from_us + m->lease_us - m->lease_us / 32;
    if (m->lease_us > 0 && until_us > p->leases.from[i].until_us) {
        p->leases.from[i].until_us = until_us;
        p->leases.from[i].asked_us = m->sent_us;
    }
    if (m->ceiling > p->leases.from[i].ceiling)
        p->leases.from[i].ceiling = m->ceiling;
    read_lease_came(p);
    watch_ceiling_durable(p);
    fill_donate(p);
}

void lease_message(struct participant *p, const struct event *e)
{
    take_grant(p, e->from.node, &e->msg->lease);
    vitals_answered(p, e->from.node, &e->msg->lease);
}

/* ---- as a member of a roll (roll.c) ---- */

void lease_await_roll(struct participant *p)
{
    timer_set(&p->timers, &p->leases.timer, p->now_us + LEASE_ASK_US + ROLL_LATE_US);
}

/* Whether every connected coordinator has granted what was asked last, by whichever way. Then the
 * lease outlasts a round that fails, and the question that follows it. */
static bool all_is_well(const struct participant *p)
{
    for (int i = 0; i < p->config.coordinators; i++) {
        node_id node = p->config.coordinator[i];
        if (p->up[node] != 0 && p->leases.from[i].asked_us < p->leases.asked_us)
            return false;
    }
    return lease_held(p) && vitals_is_quiet(p);
}

void lease_call_message(struct participant *p, const struct event *e)
{
    const struct msg_roll *call = &e->msg->roll;
    if (!p->leases.leased || call->lease.map != p->map->number)
        return;
    for (int i = 0; i < call->nodes.n; i++)
        take_grant(p, call->nodes.id[i], &call->lease);
    struct blob *copies = fill_stages(p, vitals_lacks_room(p)); /* a roll has no room for them */
    struct msg *m = msg_new(MSG_ROLL_HERE, NULL);
    m->roll.lease.map = p->map->number;
    if (copies == NULL && all_is_well(p)) {
        m->roll.lease.sent_us = p->now_us;
        m->roll.lease.ceiling = next_ceiling(p);
        p->leases.asked_us = p->now_us;
        p->leases.by_roll = true;
    } else {
        lease_ask(p);
    }
    participant_send(p, e->from.node, m);
    blob_unref(copies);
    lease_await_roll(p);
}

/* ---- a new map ---- */

void lease_set_map(struct participant *p, struct map *m)
{
    map_free(p->map);
    p->map = m;
    lease_list_held(p);
}

void lease_list_held(struct participant *p)
{
    const struct map *m = p->map;
    p->holds = 0;
    for (int i = 0; i < m->placements && !quarantine_holds(p); i++)
        if (map_replica(m, i, p->config.self) != NULL)
            p->held[p->holds++] = (uint16_t)i;
    sets_attach(p);
}

/* Leases and ceilings of the ones before count for nothing. */
static void take_coordinators(struct participant *p, const struct participant_terms *terms)
{
    int from[COORDINATORS_MAX];
    p->config.near_coordinator = terms->near_coordinator;
    if (!coordinators_moved(p->config.coordinator, p->config.coordinators, terms->coordinator,
                            terms->coordinators, from))
        return;
    clocks_move(&p->clocks, from, terms->coordinators);
    memcpy(p->config.coordinator, terms->coordinator,
           (size_t)terms->coordinators * sizeof(node_id));
    p->config.coordinators = terms->coordinators;
    p->f = (terms->coordinators - 1) / 2;
    memset(p->leases.from, 0, sizeof p->leases.from);
    memset(p->vitals.link, 0, sizeof p->vitals.link);
}

static void ask_about_doubts(struct participant *p)
{
    struct branch *b, *next;
    TAILQ_FOREACH_SAFE (b, &p->branches.open, link, next)
        if (b->state == BRANCH_PREPARED && map_closes(p->map, &b->head, &b->participants))
            prepare_timer(p, b);
}

/* Takes the map. False: it brings a cluster file that cannot be used here. */
static bool work_by(struct participant *p, struct map *m, char *why, size_t why_size)
{
    const struct participant_files *files = p->config.files;
    struct participant_terms terms = {0};
    bool described = m->described != p->map->described && files != NULL, good = true;
    int before = p->map->placements;
    lease_set_map(p, m);
    if (!described)
        return true;
    int *from = xcalloc((size_t)m->placements + 1, sizeof *from);
    good = files->describe(files->arg, m, &terms, from, why, why_size);
    if (good) {
        take_coordinators(p, &terms);
        p->config.in_doubt_timeout_ms = terms.in_doubt_timeout_ms;
        p->config.clock_ahead_ms = terms.clock_ahead_ms;
        p->config.txid_skew_ms = terms.txid_skew_ms;
        p->config.retention_ms = terms.retention_ms;
        p->config.lease_ms = terms.lease_ms;
        p->config.members = terms.members;
        fill_moved(p, before, from);
    }
    free(from);
    return good;
}

void lease_adopt(struct participant *p, struct map *m)
{
    char why[DETAIL_BYTES_MAX];
    former_map_comes(p, m);
    sets_map_goes(p);
    if (!work_by(p, m, why, sizeof why)) {
        effect_halt(p->effects, "map %u contains a cluster file that this version cannot use: %s",
                    m->number, why);
        return;
    }
    effect_persist(p->effects, RECORD_MAP_CHOSEN, NULL, m->ceiling, map_encode(m, false));
    p->maps_storing++;
    /* whatever is prepared from here on is above all that was committed under the maps before */
    hlc_merge(&p->clock, m->ceiling);
    for (int i = 0; i < COORDINATORS_MAX; i++)
        if (!MUTANT(OLD_GRANTS_COUNT))
            p->leases.from[i].until_us = 0;
    sets_map_came(p);
    lease_ask(p);
    roll_map_came(p);
    ask_about_doubts(p);
    read_map_came(p);
    watch_map_came(p);
    fill_map_came(p);
    merge_map_came(p);
    prepare_early(p);
}

/* Its prefixes are those of the cluster file that is in force here, or it brings its own. */
static bool fits(const struct map *now, const struct map *m)
{
    return m->described != now->described || m->placements == now->placements;
}

static void take_map(struct participant *p, const struct blob *body)
{
    struct map *m = map_decode(blob_bytes(body));
    if (m != NULL && m->number > p->map->number && fits(p->map, m))
        lease_adopt(p, m);
    else
        map_free(m);
}

void lease_map_message(struct participant *p, const struct event *e)
{
    take_map(p, e->msg->map.body);
}

/* Where it does not fit the map that is here, a later LEASE_ASK brings the whole. */
void lease_delta_message(struct participant *p, const struct event *e)
{
    struct reader r = reader_of(blob_bytes(e->msg->map.body));
    if (reader_u32(&r) <= p->map->number)
        return;
    struct blob *before = map_encode(p->map, false);
    struct blob *body = delta_apply(blob_bytes(before), r.rest, MAP_BYTES_MAX);
    if (body != NULL)
        take_map(p, body);
    blob_unref(before);
    blob_unref(body);
}

bool lease_restore_map(struct participant *p, const struct record *record)
{
    struct map *m = map_decode(blob_bytes(record->body));
    char why[DETAIL_BYTES_MAX];
    if (m == NULL)
        return false;
    if (m->number <= p->map->number || !fits(p->map, m)) {
        map_free(m);
        return true;
    }
    hlc_merge(&p->clock, m->ceiling);
    return work_by(p, m, why, sizeof why);
}
