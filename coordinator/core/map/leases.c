/* Leases: leave for a participant to tell what it found in keys that others hold, too. It has one
 * while F+1 coordinators say so. A coordinator grants none to whom a map closes for which it has
 * promised (V3), and says in that promise how long the last one may still be in use (V5).
 *
 * Ceilings: what is granted or accepted here is at or below c->maps.ceiling, durably, so that all
 * that is committed under the next map can be above it (C1). */
#include "coordinator/core/txn.h"

#define START_US        10000000u
#define CEILING_MS      1500u /* ahead of the wall clock; participants ask for 1000 */
#define CEILING_STEP_MS 10u   /* once timestamps are further ahead than that */

bool leases_lost(const struct coordinator *c, node_id node)
{
    return c->now_us - c->maps.heard_us[node] >= LEASE_LOST_US;
}

bool leases_undetermined(const struct coordinator *c, node_id node)
{
    return c->maps.since_us[node] == 0 && !leases_lost(c, node);
}

bool leases_starting(const struct coordinator *c, node_id node)
{
    return c->maps.since_us[node] == 0 && c->now_us - c->maps.started_us < START_US;
}

/* An evicted replica may have been heard all along, which must not count towards its return. */
void leases_map_adopted(struct coordinator *c)
{
    struct maps *s = &c->maps;
    if (s->map->cause != MAP_LOST)
        return;
    if (MUTANT(EVICTED_RETURNS_AT_ONCE))
        return;
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (s->map->closed_at[node] == s->map->number && s->since_us[node] != 0)
            s->since_us[node] = c->now_us;
}

bool leases_any_lost(const struct coordinator *c, const struct node_set *nodes)
{
    for (size_t i = 0; i < sizeof nodes->bits / sizeof nodes->bits[0]; i++)
        for (uint64_t bits = nodes->bits[i]; bits != 0; bits &= bits - 1)
            if (leases_lost(c, (node_id)(64 * i + (size_t)__builtin_ctzll(bits))))
                return true;
    return false;
}

uint64_t coordinator_silent_us(const struct coordinator *c, node_id participant, uint64_t now_us)
{
    uint64_t silent_us = now_us - c->maps.heard_us[participant];
    return silent_us >= LEASE_LOST_US && !leases_unused_by(c, participant) ? silent_us : 0;
}

bool coordinator_hears_no_room(const struct coordinator *c, node_id participant)
{
    return node_set_has(&c->maps.no_room, participant) && !leases_lost(c, participant);
}

static int by_placement(const void *a, const void *b)
{
    return ((const struct copied *)a)->placement - ((const struct copied *)b)->placement;
}

/* Decodes the reports of a LEASE_ASK once, because there may be thousands. */
static void take_copies(struct copies *copies, const struct blob *encoded)
{
    struct reader r = reader_of(blob_bytes(encoded));
    free(copies->of);
    *copies = (struct copies){0};
    if (encoded == NULL)
        return;
    copies->of = xcalloc(r.rest.len / 3 + 1, sizeof *copies->of);
    while (r.rest.len > 0 && !r.bad) {
        struct copied one = {.placement = reader_u16(&r)};
        const uint8_t stage = reader_u8(&r);
        one.stage = (enum copy_stage)(stage & ~COPY_NO_ROOM);
        one.no_room = (stage & COPY_NO_ROOM) != 0;
        one.upto = one.stage == COPY_FOLLOWS || one.stage == COPY_DRAINED ? reader_u64(&r) : 0;
        if (!r.bad && one.stage <= COPY_DRAINED)
            copies->of[copies->n++] = one;
    }
    qsort(copies->of, copies->n, sizeof *copies->of, by_placement);
}

struct copied leases_copied(const struct coordinator *c, node_id node, int placement)
{
    const struct copies *copies = &c->maps.copies[node];
    const struct copied none = {.placement = (uint16_t)placement, .stage = COPY_FAR};
    const struct copied *found =
        copies->n == 0 ? NULL : bsearch(&none, copies->of, copies->n, sizeof none, by_placement);
    return found == NULL ? none : *found;
}

/* A participant with protocol 6 can run without leases, and would continue to answer after it was
 * dropped. One that has asked for a lease never runs without one again, and all have asked before
 * the map first changes. */
struct node_set coordinator_unleased(const struct coordinator *c)
{
    const struct maps *s = &c->maps;
    struct node_set missing = {0};
    for (node_id node = 1; node <= NODES_MAX && !s->leased && s->map == s->first; node++)
        if (c->is_participant[node] && s->since_us[node] == 0)
            node_set_add(&missing, node);
    return missing;
}

bool leases_unused_by(const struct coordinator *c, node_id node)
{
    const int i = coordinator_index(c, node);
    return !c->maps.leased && c->maps.map == c->maps.first && c->up[node] != 0 &&
           (i < 0 ? c->maps.since_us[node] : c->health.peer[i].received_us) == 0;
}

static void note_leased(struct coordinator *c)
{
    const struct node_set missing = coordinator_unleased(c);
    if (c->maps.leased || !node_set_empty(&missing))
        return;
    c->maps.leased = true;
    effect_persist(c->effects, RECORD_LEASED, NULL, 0, NULL);
}

/* A participant that keeps running uses its lease again in a later term. */
static bool has_given_up(const struct maps *s, node_id node)
{
    const struct map_candidate *candidate = map_candidate(s->map, node);
    return s->candidacy[node].fitness == CANDIDATE_LEAVING &&
           (candidate == NULL || candidate->term <= s->candidacy[node].term);
}

/* Of what was granted before a restart nothing is known, so a whole one counts from its start. */
uint64_t leases_left_us(const struct coordinator *c, const struct node_set *nodes)
{
    const struct maps *s = &c->maps;
    uint64_t until_us =
        s->started_us + map_lease_ms_max(s->map, c->config.lease_ms) * UINT64_C(1000);
    if (node_set_empty(nodes))
        return 0;
    if (MUTANT(LEASES_NOT_AWAITED))
        return 0;
    if (MUTANT(LEASE_FORGOTTEN_BY_RESTART))
        until_us = 0;
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (node_set_has(nodes, node) && s->granted_us[node] > until_us && !has_given_up(s, node))
            until_us = s->granted_us[node];
    return until_us > c->now_us ? until_us - c->now_us : 0;
}

static void await_ceilings(struct maps *s)
{
    s->ceiling_next = s->ceiling;
    s->ceilings_awaited = s->ceilings;
}

/* A map brings the ceiling into all clocks: the own one counts when others bear it out, which they
 * cannot just after a start. */
static struct effect *cover(struct coordinator *c, hlc_ts ts)
{
    struct maps *s = &c->maps;
    bool believed = c->f == 0 || clocks_passed(&c->clocks) != 0;
    if (ts <= s->ceiling)
        return NULL;
    if (s->ceilings++ == 0)
        s->ceiling_durable = s->ceiling;
    s->ceiling = ts + hlc_from_ms(CEILING_STEP_MS);
    if (believed && s->ceiling < hlc_from_ms(c->wall_ms + CEILING_MS))
        s->ceiling = hlc_from_ms(c->wall_ms + CEILING_MS);
    if (s->ceilings == 1)
        await_ceilings(s);
    return effect_persist(c->effects, RECORD_CEILING, NULL, s->ceiling, NULL);
}

void leases_cover(struct coordinator *c, hlc_ts ts)
{
    cover(c, ts);
}

static bool may_grant(const struct coordinator *c, node_id node, uint32_t map)
{
    const struct maps *s = &c->maps;
    if (MUTANT(GRANTS_TO_THE_CLOSED))
        return map == s->map->number;
    /* A removed participant keeps its connections for a moment. */
    return map == s->map->number && c->is_participant[node] && !node_set_has(&s->frozen, node);
}

static hlc_ts durable_ceiling(const struct maps *s)
{
    return s->ceilings == 0 ? s->ceiling : s->ceiling_durable;
}

void leases_ceiling_stored(struct coordinator *c)
{
    struct maps *s = &c->maps;
    s->ceilings--;
    if (--s->ceilings_awaited > 0)
        return;
    s->ceiling_durable = s->ceiling_next;
    await_ceilings(s);
    if (node_set_empty(&s->short_of_ceiling))
        return;
    for (node_id node = 1; node <= NODES_MAX; node++) {
        if (!node_set_has(&s->short_of_ceiling, node) || !may_grant(c, node, s->has_map[node]))
            continue;
        struct msg *m = msg_new(MSG_LEASE, NULL);
        m->lease = (struct msg_lease){.map = s->map->number, .ceiling = durable_ceiling(s)};
        effect_send(c->effects, addr_node(node), m);
    }
    if (s->ceilings == 0)
        s->short_of_ceiling = (struct node_set){0};
}

static void grant(struct coordinator *c, node_id node)
{
    INVARIANT(V5, !node_set_has(&c->maps.frozen, node));
    uint64_t until_us = c->now_us + c->config.lease_ms * UINT64_C(1000);
    if (c->maps.granted_us[node] < until_us) /* an earlier one may be longer */
        c->maps.granted_us[node] = until_us;
}

/* Takes over m, of which `lease` is a part. It waits for a new ceiling to be durable, and so for
 * all that was emitted before it. It does not wait for one that is on its way already, lest a slow
 * disk end all leases: that ceiling follows by itself. */
static void send_grant(struct coordinator *c, struct addr to, struct msg *m,
                       struct msg_lease *lease, hlc_ts wanted)
{
    struct effect *persist = cover(c, wanted);
    lease->lease_us = c->config.lease_ms * 1000;
    lease->ceiling = persist != NULL ? c->maps.ceiling : durable_ceiling(&c->maps);
    if (lease->ceiling < wanted)
        node_set_add(&c->maps.short_of_ceiling, to.node);
    if (persist != NULL)
        effect_then_send(persist, to, m);
    else
        effect_send(c->effects, to, m);
}

void leases_ask(struct coordinator *c, const struct event *e)
{
    struct maps *s = &c->maps;
    const struct msg_lease_ask *ask = &e->msg->lease_ask;
    node_id node = e->from.node;
    const bool intact = rollbacks_lease_asked(c, node, ask->map);
    bool working = health_lease_asked(c, node) && intact;
    if (s->since_us[node] == 0 || (working && leases_lost(c, node)))
        s->since_us[node] = c->now_us;
    if (working)
        s->heard_us[node] = c->now_us;
    s->has_map[node] = ask->map;
    take_copies(&s->copies[node], ask->copies);
    node_set_put(&s->no_room, node, s->copies[node].n > 0 && s->copies[node].of[0].no_room);
    note_leased(c);
    bool on_its_way = ask->map + 1 == s->map->number && c->now_us < s->spreads_until_us;
    if (ask->map < s->map->number && !on_its_way)
        maps_tell(c, e->from, false);
    struct msg *m = msg_new(MSG_LEASE, NULL);
    m->lease.map = s->map->number;
    m->lease.sent_us = ask->sent_us;
    if (!working || !may_grant(c, node, ask->map)) {
        effect_send(c->effects, e->from, m);
        return;
    }
    grant(c, node);
    send_grant(c, e->from, m, &m->lease, ask->ceiling);
}

/* A roll only says that the last LEASE_ASK still holds. It must not keep a replica in the map
 * that its caller reaches and this coordinator does not: who leaves a message unanswered asks by
 * itself. Only a direct request shows that the repair of a restored disk is over. */
static bool may_renew(const struct coordinator *c, node_id node, uint32_t map)
{
    const struct maps *s = &c->maps;
    bool answers = s->unanswered_us[node] == 0 || c->now_us - s->unanswered_us[node] < LEASE_ASK_US;
    return c->up[node] != 0 && answers && !leases_lost(c, node) && s->has_map[node] == map &&
           s->copies[node].of == NULL && !node_set_has(&c->rollbacks.reporting, node) &&
           may_grant(c, node, map);
}

void leases_roll(struct coordinator *c, const struct event *e)
{
    const struct msg_roll *roll = &e->msg->roll;
    if (roll->lease.map != c->maps.map->number)
        return;
    struct msg *m = msg_new(MSG_ROLL_LEASES, NULL);
    m->roll.lease = roll->lease;
    for (int i = 0; i < roll->nodes.n; i++) {
        node_id node = roll->nodes.id[i];
        if (!may_renew(c, node, roll->lease.map))
            continue;
        c->maps.heard_us[node] = c->now_us;
        grant(c, node);
        m->roll.nodes.id[m->roll.nodes.n++] = node;
    }
    send_grant(c, e->from, m, &m->roll.lease, roll->lease.ceiling);
}
