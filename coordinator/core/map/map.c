/* A coordinator as one who learns maps, keeps them, and goes by them. Map n+1 is one instance of
 * Paxos among the coordinators: F+1 durable promises, F+1 durable acceptances.
 *
 *   V4  what a chosen map lists is decided by it; what it closes and does not list cannot commit
 *       any more, or has settled everywhere
 *   V7  nobody works by a map before it is chosen, and durable here
 *   V9  a majority of the former coordinators recovers no transaction of the new ones. It contains
 *       an acceptor that promised the map which changed them. Until that acceptor has adopted the
 *       map it does not answer (maps_may_predate). Afterwards it sends the map ahead of its answer,
 *       and the recoverer stops counting (maps_members_outdated). */
#include "coordinator/core/txn.h"

#include <stdlib.h>
#include <sys/param.h>

#include "lib/base/delta.h"

#define LARGE_BYTES 4096u /* a map of more goes to participants as a delta */
#define SPREADS_US  1000000u
#define TICK_US     100000u
#define THAW_US     5000000u
#define KEPT_LONGER 8u /* of the retention; then the record of an old map is written anew */

/* ---- the maps that were chosen ---- */

void maps_init(struct coordinator *c, const struct map *first)
{
    TAILQ_INIT(&c->maps.kept);
    c->maps.first = c->maps.map = map_copy(first);
    c->maps.timer.kind = TIMER_MAP;
}

/* In the order of their numbers: one that was written anew comes late at a restart. */
static void kept_add(struct maps *s, struct map *m, hlc_ts until)
{
    struct kept_map *k = xcalloc(1, sizeof *k), *later = TAILQ_FIRST(&s->kept);
    k->map = m;
    k->until = until;
    while (later != NULL && later->map->number < m->number)
        later = TAILQ_NEXT(later, link);
    if (later == NULL)
        TAILQ_INSERT_TAIL(&s->kept, k, link);
    else
        TAILQ_INSERT_BEFORE(later, k, link);
}

/* A map that brings a cluster file is in force when the node works by that. False: it cannot. */
static bool keep(struct coordinator *c, struct map *m, hlc_ts until, char *why, size_t why_size)
{
    const struct coordinator_files *files = c->config.files;
    struct maps *s = &c->maps;
    bool described = m->described != s->map->described;
    kept_add(s, m, until);
    s->map = m;
    return !described || files == NULL || files->describe(files->arg, c, m, why, why_size);
}

static void forget_oldest(struct maps *s)
{
    struct kept_map *k = TAILQ_FIRST(&s->kept);
    TAILQ_REMOVE(&s->kept, k, link);
    map_free(k->map);
    free(k);
}

/* The oldest number under which something began that has not settled everywhere; not 0. */
static uint32_t oldest_open(const struct coordinator *c)
{
    uint32_t oldest = UINT32_MAX;
    const struct txn *t;
    TAILQ_FOREACH (t, &c->open, link)
        if (txid_route(&t->head.txid) == 0 && t->head.epoch < oldest)
            oldest = t->head.epoch;
    return oldest == 0 ? 1 : oldest; /* not known: of any */
}

static hlc_ts keep_longer(const struct coordinator *c)
{
    return hlc_from_ms(c->config.retention_ms / KEPT_LONGER);
}

static void write_anew(struct coordinator *c, struct kept_map *k, hlc_ts watermark)
{
    const struct txid id = record_id(k->map->number);
    k->until = watermark + keep_longer(c);
    effect_persist(c->effects, RECORD_MAP_CHOSEN, &id, k->until, map_encode(k->map, true));
}

/* Else the loss of one of the others could leave a transaction that began meanwhile with nobody to
 * decide it: this one would not know whether it has never had it, or has forgotten it. */
void maps_wait_for_others(struct coordinator *c)
{
    if (!hears_majority(c))
        c->maps.thaws_us = c->now_us + THAW_US;
}

/* Whoever is in doubt since before a map may come back after a long time, and ask here only. */
void maps_keep(struct coordinator *c)
{
    struct maps *s = &c->maps;
    const hlc_ts to = c->past.watermark_emitted;
    struct kept_map *k, *next;
    uint32_t oldest = 0;
    TAILQ_FOREACH_SAFE (k, &s->kept, link, next) {
        if (k->until >= to)
            continue;
        oldest = oldest == 0 ? oldest_open(c) : oldest;
        if (oldest < k->map->number)
            write_anew(c, k, to);
        else if (k->map != s->map && k == TAILQ_FIRST(&s->kept) && k->until < c->past.watermark &&
                 k->map->made_ms < hlc_to_ms(c->past.watermark))
            forget_oldest(s);
    }
}

/* The number of the last map up to `m` that closed everybody, as the coordinators changed. */
static uint32_t everybody_closed_at(const struct map *m)
{
    uint32_t born_at = map_last_born_at(m);
    return born_at > m->set.at ? born_at : m->set.at;
}

/* Whether what is kept speaks for it: none is missing since its beginning, or there is one that
 * closed everybody, as the coordinators changed. That one lists all that was open. */
bool maps_remember(const struct coordinator *c, const struct txn *t)
{
    const struct map *m = c->maps.map;
    uint32_t from = m->number + 1;
    const struct kept_map *k;
    TAILQ_FOREACH_REVERSE(k, &c->maps.kept, kept_maps, link)
    {
        if (k->map->number == from - 1)
            from--;
    }
    return t->head.epoch + 1 >= from || everybody_closed_at(m) >= from;
}

bool maps_unbroken(const struct coordinator *c, const struct txn *t)
{
    if (MUTANT(MISSED_MAP_IGNORED))
        return true;
    return everybody_closed_at(c->maps.map) <= t->head.epoch && maps_remember(c, t);
}

static void next_number(struct maps *s)
{
    s->promised = s->accepted_ballot = (struct ballot){0};
    s->frozen = (struct node_set){0};
    s->freezes = false;
    free(s->settled);
    s->settled = NULL;
    map_free(s->accepted);
    s->accepted = NULL;
}

uint64_t maps_age_us(const struct coordinator *c)
{
    const struct maps *s = &c->maps;
    return c->now_us - (s->adopted_us > s->started_us ? s->adopted_us : s->started_us);
}

void maps_free(struct coordinator *c)
{
    struct maps *s = &c->maps;
    drive_end(c);
    order_forget(c);
    blob_unref(s->takeover.prefixes);
    maps_forget_asks(s);
    next_number(s);
    while (!TAILQ_EMPTY(&s->kept))
        forget_oldest(s);
    for (int i = 0; i <= NODES_MAX; i++)
        free(s->copies[i].of);
    map_free(s->adopting);
    map_free(s->first);
}

/* Whether it may be taken without those before it. */
static bool is_oldest(const struct coordinator *c, const struct map *map)
{
    const struct kept_map *oldest = TAILQ_FIRST(&c->maps.kept);
    return (oldest != NULL && oldest->map == map) || map_is_rescue(map);
}

static void send_map(struct coordinator *c, struct addr to, const struct map *map, bool list)
{
    struct msg *m = msg_new(MSG_MAP_CHOSEN, NULL);
    m->map.body = map_encode(map, list);
    m->map.oldest = is_oldest(c, map);
    effect_send(c->effects, to, m);
}

void maps_tell(struct coordinator *c, struct addr to, bool list)
{
    send_map(c, to, c->maps.map, list);
}

void maps_tell_client(struct coordinator *c, struct addr to)
{
    if (!TAILQ_EMPTY(&c->maps.kept))
        maps_tell(c, to, false);
}

/* Who was no coordinator for a while has missed some. What is behind such a gap is not sent: the
 * other one could not take it, and would ask again for each. */
static void send_maps_from(struct coordinator *c, uint32_t number, node_id to)
{
    const struct kept_map *k;
    TAILQ_FOREACH (k, &c->maps.kept, link) {
        if (k->map->number < number || (k->map->number > number && !is_oldest(c, k->map)))
            continue;
        send_map(c, addr_node(to), k->map, true);
        number = k->map->number + 1;
    }
}

static void get_maps(struct coordinator *c, node_id from)
{
    struct msg *m = msg_new(MSG_MAP_GET, NULL);
    m->map_get.number = c->maps.map->number + 1;
    coordinator_send(c, from, m);
}

void maps_peer_up(struct coordinator *c, node_id node)
{
    struct maps *s = &c->maps;
    if (coordinator_index(c, node) >= 0) /* It may be a successor, and will send its map. */
        s->has_map[node] = 0;
    s->candidacy[node] = (struct candidacy){};
    if (!TAILQ_EMPTY(&c->maps.kept))
        maps_tell(c, addr_node(node), !c->is_participant[node]);
}

/* ---- what a map decides ---- */

bool maps_freeze(const struct coordinator *c, const struct txn *t)
{
    const struct maps *s = &c->maps;
    if (txid_route(&t->head.txid) != 0 || t->head.epoch > s->map->number)
        return false;
    /* Promised or not: what is behind that map in the log counts among its coordinators. */
    if (s->adopting != NULL && s->adopting->set.at > s->map->number)
        return true;
    if (!s->freezes)
        return false;
    if (MUTANT(MAP_DOES_NOT_FREEZE))
        return false;
    for (int i = 0; i < t->participants.n; i++)
        if (node_set_has(&s->frozen, t->participants.id[i]))
            return true;
    return t->participants.n == 0;
}

bool maps_may_predate(const struct coordinator *c, const struct txn *t)
{
    if (MUTANT(OLD_SET_PROMISES_NEW))
        return false;
    return c->maps.freezes && t->head.epoch > c->maps.map->number;
}

bool maps_members_outdated(const struct coordinator *c)
{
    if (MUTANT(OLD_SET_RECOVERS_NEW))
        return false;
    return c->maps.members_heard_at > c->maps.map->number;
}

/* What the maps since its beginning have decided of it. What one leaves open a later one may
 * decide; one that closes everybody also by not listing it, as new coordinators have no other. */
static const struct map_listed *find_listed(const struct coordinator *c, const struct txn *t)
{
    const struct kept_map *k;
    const struct map_listed *open = NULL;
    TAILQ_FOREACH (k, &c->maps.kept, link) {
        const struct map_listed *l = map_find(k->map, &t->head.txid);
        if (l != NULL && l->outcome.kind != OUTCOME_NONE)
            return l;
        if (l != NULL || everybody_closed_at(k->map) == k->map->number)
            open = l;
    }
    return open;
}

/* Of one whose participants are not known here nothing is said, unless it is listed: ballots go on,
 * and end where somebody knows them. */
bool maps_closed(struct coordinator *c, struct txn *t)
{
    static const struct participants any = {0};
    if (TAILQ_EMPTY(&c->maps.kept) || t->outcome.kind != OUTCOME_NONE || t->stays_open ||
        t->state == TXN_FINISHED || !map_closes(c->maps.map, &t->head, &any))
        return false;
    const struct map_listed *l = find_listed(c, t);
    if (l == NULL)
        return t->participants.n > 0 && map_closes(c->maps.map, &t->head, &t->participants);
    if (l->participants.n > 0)
        txn_participants(t, &l->participants);
    if (l->outcome.kind == OUTCOME_NONE)
        t->stays_open = true;
    else
        txn_decided(c, t, l->outcome, c->maps.map->driver == c->config.self);
    return false;
}

bool maps_over(const struct coordinator *c, const struct txn *t)
{
    return t->outcome.kind == OUTCOME_NONE && !t->stays_open && t->state != TXN_FINISHED &&
           t->participants.n > 0 && map_closes(c->maps.map, &t->head, &t->participants) &&
           find_listed(c, t) == NULL;
}

/* Nobody forgets what a map lists before all participants have settled: of those who know it some
 * have no other record. */
static void take_list(struct coordinator *c, const struct map *m)
{
    for (uint32_t i = 0; i < m->listed; i++)
        if (txn_find(c, &m->list[i].head.txid) == NULL)
            txn_add(c, &m->list[i].head);
    for (uint32_t i = 0; i < m->listed; i++) {
        struct txn *t = txn_find(c, &m->list[i].head.txid);
        if (!maps_closed(c, t) && t->state == TXN_DECIDED)
            t->listed = t->participants.n > 0;
    }
}

/* A new map: what it lists is decided; whoever leads what it has closed must ask the others. */
static void carry_out(struct coordinator *c)
{
    struct txn *t, *next;
    const struct map *m = c->maps.map;
    TAILQ_FOREACH (t, &c->open, link)
        if (everybody_closed_at(m) == m->number || map_find(m, &t->head.txid) != NULL)
            t->stays_open = false;
    take_list(c, m);
    TAILQ_FOREACH_SAFE (t, &c->open, link, next) {
        const bool closed = maps_closed(c, t);
        /* A promise from before the map may also be from before a commit, so it proves no abort.
         * The promises themselves may show that the map has closed the transaction. */
        if (t->state == TXN_PROMISING ||
            (closed && (t->state == TXN_COLLECTING || t->state == TXN_WAITING))) {
            recovery_start(c, t);
        } else if (t->state == TXN_COLLECTING) {
            leader_thaw(c, t);
        } else if (!closed) {
            if (t->stays_open && t->has_record && m->cause == MAP_AGAIN)
                recovery_soon(c, t); /* it holds up a change, even if nobody is there to ask */
            txn_drop_if_empty(c, t); /* listed as one that stays open: others go on with it */
        }
    }
}

/* NULL: the map is small. */
static struct msg *delta_of(const struct map *before, const struct map *map)
{
    struct blob *from = map_encode(before, false), *to = map_encode(map, false);
    struct msg *m = NULL;
    if (to->len > LARGE_BYTES) {
        struct writer w = {0};
        writer_u32(&w, map->number);
        delta_write(&w, blob_bytes(from), blob_bytes(to));
        m = msg_new(MSG_MAP_DELTA, NULL);
        m->map.body = writer_blob(&w);
    }
    blob_unref(from);
    blob_unref(to);
    return m;
}

/* Whoever is connected has been told the map before. Who is a coordinator no more gets the list,
 * too: others may learn the map from it. */
static void tell_all(struct coordinator *c, const struct map *before, const struct map *m)
{
    struct maps *s = &c->maps;
    struct msg *delta = m->number == before->number + 1 ? delta_of(before, m) : NULL;
    for (node_id node = 1; node <= NODES_MAX; node++) {
        if (c->up[node] == 0 || node == c->config.self)
            continue;
        if (delta != NULL && c->is_participant[node])
            effect_send(c->effects, addr_node(node), msg_ref(delta));
        else
            send_map(c, addr_node(node), m, !c->is_participant[node]);
    }
    if (delta != NULL)
        s->spreads_until_us = c->now_us + SPREADS_US;
    msg_unref(delta);
}

static void adopted(struct coordinator *c)
{
    struct maps *s = &c->maps;
    const struct map *before = s->map;
    char why[DETAIL_BYTES_MAX];
    if (!keep(c, s->adopting, s->adopting_until, why, sizeof why)) {
        effect_halt(c->effects, "map %u contains a cluster file that this version cannot use: %s",
                    s->adopting->number, why);
        return;
    }
    s->adopting = NULL;
    s->adopted_us = c->now_us;
    leases_map_adopted(c);
    if (s->map->ceiling > s->ceiling)
        s->ceiling = s->map->ceiling;
    if (s->freezes)
        s->thaws_us = c->now_us + THAW_US;
    next_number(s);
    maps_forget_asks(s);
    drive_end(c);
    tell_all(c, before, s->map);
    carry_out(c);
    rollbacks_map_adopted(c);
    members_changed(c);
    order_map_came(c);
    failover_map_came(c);
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (node_set_has(&s->more_from, node))
            get_maps(c, node);
    s->more_from = (struct node_set){0};
}

void maps_learn(struct coordinator *c, const struct map *m, bool oldest)
{
    struct maps *s = &c->maps;
    const char *fault = NULL;
    if (s->adopting != NULL || m->number <= s->map->number)
        return;
    if (m->number == s->map->number + 1 && c->seated)
        fault = map_follow_fault(s->map, m);
    else if (!oldest && c->seated)
        return;
    if (fault != NULL) {
        effect_halt(c->effects, "map %u cannot follow map %u: %s", m->number, s->map->number,
                    fault);
        return;
    }
    const struct txid id = record_id(m->number);
    names_learn_map(c, m);
    s->adopting = map_copy(m);
    /* After an outage, the ceiling can be below the watermark, and the store would drop the map. */
    s->adopting_until =
        MAX(m->ceiling, MAX(hlc_from_ms(c->wall_ms), c->past.watermark_emitted + keep_longer(c)));
    if (MUTANT(MAP_KEPT_UNTIL_CEILING))
        s->adopting_until = m->ceiling;
    effect_persist(c->effects, RECORD_MAP_CHOSEN, &id, s->adopting_until, map_encode(m, true));
    if (MUTANT(MAP_TOLD_EARLY))
        tell_all(c, s->map, m);
}

static void on_chosen(struct coordinator *c, const struct msg *msg, node_id from)
{
    struct maps *s = &c->maps;
    struct map *m = map_decode(blob_bytes(msg->map.body));
    if (m == NULL)
        return;
    if (!c->is_participant[from] && m->number > s->has_map[from]) {
        s->has_map[from] = m->number;
        if (m->number == s->map->number)
            drive_caught_up(c, coordinator_index(c, from));
    }
    if (everybody_closed_at(m) > s->members_heard_at)
        s->members_heard_at = everybody_closed_at(m);
    /* A coordinator that has left sends nothing else, so the sender would wait for it forever. */
    if (!c->member && from != 0 && m->number < s->map->number && !TAILQ_EMPTY(&s->kept))
        maps_tell(c, addr_node(from), true);
    if (MUTANT(MAP_ASKS_LAST_SENDER))
        s->more_from = (struct node_set){0};
    if (s->adopting != NULL && m->number > s->adopting->number)
        node_set_add(&s->more_from, from);
    else if (s->adopting == NULL && m->number > s->map->number + 1 && !msg->map.oldest && c->seated)
        get_maps(c, from);
    else
        maps_learn(c, m, msg->map.oldest);
    map_free(m);
}

/* Whoever asks about another number than the next one is behind, or ahead. */
bool maps_is_next(struct coordinator *c, uint32_t number, node_id from)
{
    uint32_t next = c->maps.map->number + 1;
    if (number < next && from != c->config.self)
        send_maps_from(c, number, from);
    else if (number > next)
        get_maps(c, from);
    return number == next;
}

/* ---- restart ---- */

static void restore_ballot(struct maps *s, uint32_t number, struct ballot b)
{
    if (number < s->promised_number ||
        (number == s->promised_number && ballot_compare(b, s->promised) < 0))
        return;
    s->promised_number = number;
    s->promised = b;
}

static bool restore_accept(struct maps *s, struct bytes body)
{
    struct reader r = reader_of(body);
    struct ballot b = ballot_read(&r);
    struct map *m = map_read(&r);
    if (m == NULL || r.bad || !manifest_valid(r.rest)) {
        map_free(m);
        return false;
    }
    m->manifest = r.rest.len == 0 ? NULL : blob_new(r.rest);
    map_free(s->accepted);
    s->accepted = m;
    s->accepted_ballot = b;
    restore_ballot(s, m->number, b);
    return true;
}

static bool restore_promise(struct maps *s, struct bytes body)
{
    struct map_ask p;
    if (!map_ask_decode(body, &p))
        return false;
    restore_ballot(s, p.number, p.ballot);
    s->frozen = p.close;
    s->frozen_number = p.number;
    map_ask_free(&p);
    return true;
}

bool maps_restore(struct coordinator *c, const struct record *record)
{
    struct maps *s = &c->maps;
    struct bytes body = blob_bytes(record->body);
    if (record->kind == RECORD_MAP_ACCEPT)
        return restore_accept(s, body);
    if (record->kind == RECORD_MAP_PROMISE)
        return restore_promise(s, body);
    struct map *m = map_decode(body);
    char why[DETAIL_BYTES_MAX];
    if (m == NULL)
        return false;
    if (m->number > s->map->number)
        return keep(c, m, record->ts, why, sizeof why);
    if (m->number > s->first->number && m->number < s->map->number)
        kept_add(s, m, record->ts);
    else
        map_free(m);
    return true;
}

void maps_begin_listening(struct coordinator *c)
{
    c->maps.started_us = c->maps.promised_us = c->now_us;
    for (int i = 0; i <= NODES_MAX; i++)
        c->maps.heard_us[i] = c->now_us;
}

/* Promises and acceptances are of the next map, or as good as none. */
void maps_start(struct coordinator *c)
{
    struct maps *s = &c->maps;
    uint32_t next = s->map->number + 1;
    if (s->promised_number != next)
        s->promised = (struct ballot){0};
    if (s->accepted != NULL && s->accepted->number != next) {
        map_free(s->accepted);
        s->accepted = NULL;
        s->accepted_ballot = (struct ballot){0};
    }
    if (s->frozen_number != next)
        s->frozen = (struct node_set){0};
    if (MUTANT(FREEZE_IS_VOLATILE))
        s->frozen = (struct node_set){0};
    s->freezes = !node_set_empty(&s->frozen);
    if (s->map->ceiling > s->ceiling)
        s->ceiling = s->map->ceiling;
    maps_begin_listening(c);
    const struct kept_map *k;
    TAILQ_FOREACH (k, &s->kept, link)
        take_list(c, k->map);
    if (!TAILQ_EMPTY(&s->kept))
        carry_out(c);
    timer_set(&c->timers, &s->timer, c->now_us + TICK_US);
}

/* ---- events ---- */

bool maps_is_record(enum record_kind kind)
{
    return kind == RECORD_MAP_CHOSEN || kind == RECORD_MAP_PROMISE || kind == RECORD_MAP_ACCEPT;
}

void maps_stored(struct coordinator *c, const struct event_stored *stored)
{
    struct maps *s = &c->maps;
    if (stored->kind == RECORD_MAP_CHOSEN) {
        if (s->adopting != NULL && record_id_number(&stored->txid) == s->adopting->number)
            adopted(c);
    } else if (stored->kind == RECORD_MAP_ACCEPT) {
        if (stored->ballot.node == c->config.self && s->accepted != NULL)
            drive_accepted(c, c->self_index, s->accepted->number, stored->ballot);
    } else if (s->own != NULL && ballot_equal(s->own->ballot, stored->ballot)) {
        struct map_promise *own = s->own;
        s->own = NULL;
        drive_promise(c, c->self_index, own);
        map_promise_free(own);
        free(own);
    }
}

void maps_timer(struct coordinator *c)
{
    maps_try_promise(c);
    if (c->member)
        drive_tick(c);
    timer_set(&c->timers, &c->maps.timer, c->now_us + TICK_US);
}

bool maps_is_message(enum msg_type type)
{
    return (type >= MSG_MAP_ASK && type <= MSG_LEASE_ASK) || type == MSG_MAP_ORDER ||
           type == MSG_FAILOVER || type == MSG_ROLL || type == MSG_ROLLED_BACK ||
           type == MSG_CANDIDATE;
}

void maps_message(struct coordinator *c, const struct event *e)
{
    const struct msg *m = e->msg;
    node_id from = e->from.node;
    int acceptor = coordinator_index(c, from);
    struct map_ask ask;
    struct map_promise p;
    struct map *map;
    switch (m->type) {
    case MSG_LEASE_ASK:
        leases_ask(c, e);
        names_ask_bound(c, from);
        break;
    case MSG_CANDIDATE:
        owners_report(c, e);
        break;
    case MSG_ROLLED_BACK:
        rollbacks_report(c, e);
        break;
    case MSG_ROLL:
        leases_roll(c, e);
        break;
    case MSG_MAP_ORDER:
        order_message(c, e);
        break;
    case MSG_FAILOVER:
        failover_message(c, e);
        break;
    case MSG_MAP_ASK:
        if (!map_ask_decode(blob_bytes(m->map.body), &ask))
            break;
        if (ask.ballot.node == from)
            maps_ask(c, &ask, from);
        else
            map_ask_free(&ask);
        break;
    case MSG_MAP_PROMISE:
        if (acceptor >= 0 && map_promise_decode(blob_bytes(m->map.body), &p)) {
            p.manifest = blob_ref(m->manifest);
            drive_promise(c, acceptor, &p);
            map_promise_free(&p);
        }
        break;
    case MSG_MAP_PROPOSE:
        map = map_decode(blob_bytes(m->map.body));
        if (map != NULL && m->map.ballot.node == from) {
            map->manifest = blob_ref(m->manifest);
            maps_propose(c, m->map.ballot, map, from);
        }
        map_free(map);
        break;
    case MSG_MAP_ACCEPTED:
        if (acceptor >= 0)
            drive_accepted(c, acceptor, m->map_accepted.number, m->map_accepted.ballot);
        break;
    case MSG_MAP_CHOSEN:
        on_chosen(c, m, from);
        break;
    case MSG_MAP_GET:
        send_maps_from(c, m->map_get.number, from);
        break;
    default:
        break;
    }
}
