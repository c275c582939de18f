#include "lib/protocol/map.h"

#include <stdlib.h>

#include "lib/protocol/failover.h"
#include "lib/protocol/map_history.h"
#include "lib/protocol/sql/candidate.h"

/* A list may name as many transactions as one coordinator can hold in memory. */
#define LISTED_MAX ACCEPTED_MAX

/* What the cluster file says of a replica: a bit each. */
enum { REPLICA_GOES = 1, REPLICA_FOLLOWS = 2, REPLICA_APART = 4 };
enum { MAJORITY_WANTED = 1, MAJORITY_ACTIVE = 2, MAJORITY_PAUSED = 4, MAJORITY_FOUNDED = 8 };
/* This bit in the number of replicas announces the fields of a majority prefix behind them. */
#define HAS_MAJORITY 0x80u
/* This bit in the cause announces candidates behind the prefixes. */
#define HAS_CANDIDATES 0x80u

const char *replica_state_name(enum replica_state state)
{
    static const char *const name[] = {"out", "copying", "joining", "full", "leaving", "following"};
    return name[state];
}

/* ---- sets of nodes ---- */

bool node_set_empty(const struct node_set *s)
{
    uint64_t any = 0;
    for (size_t i = 0; i < sizeof s->bits / sizeof s->bits[0]; i++)
        any |= s->bits[i];
    return any == 0;
}

int node_set_count(const struct node_set *s)
{
    int n = 0;
    for (size_t i = 0; i < sizeof s->bits / sizeof s->bits[0]; i++)
        n += __builtin_popcountll(s->bits[i]);
    return n;
}

void node_set_join(struct node_set *s, const struct node_set *other)
{
    for (size_t i = 0; i < sizeof s->bits / sizeof s->bits[0]; i++)
        s->bits[i] |= other->bits[i];
}

bool node_set_covers(const struct node_set *s, const struct node_set *part)
{
    for (size_t i = 0; i < sizeof s->bits / sizeof s->bits[0]; i++)
        if ((part->bits[i] & ~s->bits[i]) != 0)
            return false;
    return true;
}

static void node_set_write(struct writer *w, const struct node_set *s)
{
    writer_u16(w, (uint16_t)node_set_count(s));
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (node_set_has(s, node))
            writer_u16(w, node);
}

static node_id node_read(struct reader *r)
{
    node_id node = reader_u16(r);
    if (node == 0 || node > NODES_MAX)
        r->bad = true;
    return r->bad ? 1 : node;
}

static void node_set_read(struct reader *r, struct node_set *s)
{
    uint16_t n = reader_u16(r);
    *s = (struct node_set){0};
    for (int i = 0; i < n && !r->bad; i++)
        node_set_add(s, node_read(r));
}

struct blob *node_set_list(const struct node_set *s)
{
    struct writer w = {0};
    for (size_t i = 0; i < sizeof s->bits / sizeof s->bits[0]; i++)
        for (uint64_t bits = s->bits[i]; bits != 0; bits &= bits - 1)
            writer_u16(&w, (node_id)(64 * i + (size_t)__builtin_ctzll(bits)));
    return w.len == 0 ? NULL : writer_blob(&w);
}

void node_set_add_list(struct node_set *s, const struct blob *list)
{
    struct reader r = reader_of(blob_bytes(list));
    while (r.rest.len > 0) {
        node_id node = node_read(&r);
        if (r.bad)
            return;
        node_set_add(s, node);
    }
}

/* ---- parts ---- */

static uint32_t count_read(struct reader *r, uint32_t max, size_t least_bytes)
{
    uint32_t n = reader_u32(r);
    if (n > max || n > r->rest.len / least_bytes)
        r->bad = true;
    return r->bad ? 0 : n;
}

/* ---- maps ---- */

struct map *map_new(int placements)
{
    struct map *m = xcalloc(1, sizeof *m);
    m->placements = placements;
    m->placement = xcalloc((size_t)placements + 1, sizeof *m->placement);
    return m;
}

struct map *map_copy(const struct map *m)
{
    struct map *copy = map_new(m->placements);
    struct map_placement *placement = copy->placement;
    *copy = *m;
    blob_ref(copy->text);
    blob_ref(copy->history);
    blob_ref(copy->manifest);
    copy->placement = placement;
    memcpy(placement, m->placement, (size_t)m->placements * sizeof *placement);
    copy->replaced = (struct node_set){0};
    copy->candidate = NULL;
    copy->candidates = 0;
    EACH_CANDIDATE (each, m)
        map_add_candidate(copy, *each);
    copy->list = xcalloc((size_t)m->listed + 1, sizeof *m->list);
    if (m->listed > 0)
        memcpy(copy->list, m->list, m->listed * sizeof *m->list);
    return copy;
}

void map_free(struct map *m)
{
    if (m == NULL)
        return;
    blob_unref(m->text);
    blob_unref(m->history);
    blob_unref(m->manifest);
    free(m->placement);
    free(m->candidate);
    free(m->list);
    free(m);
}

static uint8_t replica_flags(const struct map_replica *r)
{
    return (uint8_t)((r->going ? REPLICA_GOES : 0) | (r->follows ? REPLICA_FOLLOWS : 0) |
                     (r->apart != 0 ? REPLICA_APART : 0));
}

static void majority_write(struct writer *w, const struct map_placement *p)
{
    const struct map_majority *m = &p->majority;
    writer_u8(w,
              (uint8_t)((m->wanted ? MAJORITY_WANTED : 0) | (m->active ? MAJORITY_ACTIVE : 0) |
                        (m->paused ? MAJORITY_PAUSED : 0) | (m->founded ? MAJORITY_FOUNDED : 0)));
    writer_u64(w, m->id);
    writer_u32(w, m->term);
    writer_u32(w, m->changed);
    writer_u64(w, m->begins);
    for (int k = 0; k < p->replicas; k++) {
        writer_u8(w, p->replica[k].rank);
        writer_u8(w, p->replica[k].member);
        writer_u64(w, p->replica[k].ended);
        writer_u32(w, p->replica[k].ended_term);
    }
}

static void majority_read(struct reader *r, struct map_placement *p)
{
    struct map_majority *m = &p->majority;
    const uint8_t flags = reader_u8(r);
    int full = 0;
    m->wanted = (flags & MAJORITY_WANTED) != 0;
    m->active = (flags & MAJORITY_ACTIVE) != 0;
    m->paused = (flags & MAJORITY_PAUSED) != 0;
    m->founded = (flags & MAJORITY_FOUNDED) != 0;
    m->id = reader_u64(r);
    m->term = reader_u32(r);
    m->changed = reader_u32(r);
    m->begins = reader_u64(r);
    for (int k = 0; k < p->replicas; k++) {
        struct map_replica *replica = &p->replica[k];
        replica->rank = reader_u8(r);
        replica->member = flag_read(r);
        replica->ended = reader_u64(r);
        replica->ended_term = reader_u32(r);
        full += replica->state == REPLICA_FULL;
        r->bad |= m->active ? replica->state == REPLICA_FULL && !replica->member : replica->member;
    }
    r->bad |= flags >= 2 * MAJORITY_FOUNDED || !majority_is_involved(m) ||
              (m->active && (full != 1 || map_members(p) < MAJORITY_MIN));
}

void map_write(struct writer *w, const struct map *m, bool list)
{
    uint16_t closed = 0;
    writer_u32(w, m->number);
    writer_u64(w, m->ceiling);
    writer_u64(w, m->made_ms);
    writer_u16(w, m->driver);
    writer_u8(w, (uint8_t)(m->cause | (m->candidates > 0 ? HAS_CANDIDATES : 0)));
    writer_u32(w, m->described);
    writer_bytes(w, bytes_of_text(m->by.text));
    writer_bytes(w, blob_bytes(m->text));
    writer_bytes(w, blob_bytes(list ? m->history : NULL));
    writer_u16(w, (uint16_t)m->placements);
    for (int i = 0; i < m->placements; i++) {
        const bool majority = majority_is_involved(&m->placement[i].majority);
        writer_u8(w, m->placement[i].least);
        writer_u8(w, (uint8_t)((unsigned)m->placement[i].replicas | (majority ? HAS_MAJORITY : 0)));
        for (int k = 0; k < m->placement[i].replicas; k++) {
            writer_u16(w, m->placement[i].replica[k].node);
            writer_u8(w, (uint8_t)m->placement[i].replica[k].state);
            writer_u8(w, replica_flags(&m->placement[i].replica[k]));
            writer_u32(w, m->placement[i].replica[k].since);
            writer_u64(w, m->placement[i].replica[k].ts);
            if (m->placement[i].replica[k].apart != 0)
                writer_u64(w, m->placement[i].replica[k].apart);
        }
        if (majority)
            majority_write(w, &m->placement[i]);
    }
    if (m->candidates > 0)
        map_candidates_write(w, m);
    writer_u32(w, m->set.at);
    writer_u64(w, m->set.ms);
    writer_u8(w, m->set.quorum);
    writer_u32(w, m->earlier.lease_ms_max);
    writer_u32(w, m->earlier.retention_ms_min);
    writer_u8(w, (uint8_t)m->borns);
    for (int i = 0; i < m->borns; i++) {
        writer_u16(w, m->born[i].node);
        writer_u32(w, m->born[i].at);
        writer_u64(w, m->born[i].ms);
    }
    for (int node = 1; node <= NODES_MAX; node++)
        closed = (uint16_t)(closed + (m->closed_at[node] != 0));
    writer_u16(w, closed);
    for (int node = 1; node <= NODES_MAX; node++) {
        if (m->closed_at[node] == 0)
            continue;
        writer_u16(w, (uint16_t)node);
        writer_u32(w, m->closed_at[node]);
    }
    writer_u32(w, list ? m->listed : 0);
    for (uint32_t i = 0; list && i < m->listed; i++) {
        tx_head_write(w, &m->list[i].head);
        outcome_write(w, &m->list[i].outcome);
        participants_write(w, &m->list[i].participants);
    }
}

static void placement_read(struct reader *r, struct map_placement *p)
{
    p->least = reader_u8(r);
    const uint8_t count = reader_u8(r), n = count & (HAS_MAJORITY - 1);
    if (n == 0 || n > REPLICAS_MAX)
        r->bad = true;
    for (int k = 0; k < n && !r->bad; k++) {
        p->replica[k].node = node_read(r);
        uint8_t state = reader_u8(r);
        uint8_t flags = reader_u8(r);
        if (state > REPLICA_FOLLOWING || flags > (REPLICA_GOES | REPLICA_FOLLOWS | REPLICA_APART))
            r->bad = true;
        else
            p->replica[k].state = (enum replica_state)state;
        p->replica[k].going = (flags & REPLICA_GOES) != 0;
        p->replica[k].follows = (flags & REPLICA_FOLLOWS) != 0;
        p->replica[k].since = reader_u32(r);
        p->replica[k].ts = reader_u64(r);
        p->replica[k].apart = (flags & REPLICA_APART) != 0 ? reader_u64(r) : 0;
    }
    p->replicas = r->bad ? 0 : n;
    if ((count & HAS_MAJORITY) != 0)
        majority_read(r, p);
}

static void list_read(struct reader *r, struct map *m)
{
    m->listed = count_read(r, LISTED_MAX, TXID_BYTES);
    m->list = xcalloc((size_t)m->listed + 1, sizeof *m->list);
    for (uint32_t i = 0; i < m->listed && !r->bad; i++) {
        struct map_listed *l = &m->list[i];
        tx_head_read(r, &l->head);
        outcome_read(r, &l->outcome);
        some_participants_read(r, &l->participants);
        if (i > 0 && txid_compare(&m->list[i - 1].head.txid, &l->head.txid) >= 0)
            r->bad = true;
    }
}

uint32_t map_lease_ms_max(const struct map *m, uint32_t lease_ms)
{
    return m->earlier.lease_ms_max > lease_ms ? m->earlier.lease_ms_max : lease_ms;
}

uint32_t map_retention_ms_min(const struct map *m, uint32_t retention_ms)
{
    uint32_t earlier_ms = m->earlier.retention_ms_min;
    return earlier_ms != 0 && earlier_ms < retention_ms ? earlier_ms : retention_ms;
}

void map_bear(struct map *m, node_id node, uint32_t at, uint64_t ms)
{
    int i = 0;
    while (i < m->borns && m->born[i].node != node)
        i++;
    if (i == COORDINATORS_MAX)
        return; /* there are no more coordinators */
    m->born[i] = (struct map_born){node, at, ms};
    m->borns += i == m->borns;
}

static void borns_read(struct reader *r, struct map *m)
{
    uint8_t n = reader_u8(r);
    if (n > COORDINATORS_MAX)
        r->bad = true;
    for (int i = 0; i < n && !r->bad; i++) {
        m->born[i].node = node_read(r);
        m->born[i].at = reader_u32(r);
        m->born[i].ms = reader_u64(r);
    }
    m->borns = r->bad ? 0 : n;
}

/* A cluster file has its map's number, and no other map has one. */
static void texts_read(struct reader *r, struct map *m)
{
    m->described = reader_u32(r);
    struct bytes by = reader_bytes(r, NAME_BYTES_MAX);
    struct bytes text = reader_bytes(r, MAP_TEXT_MAX);
    struct bytes history = reader_bytes(r, MAP_HISTORY_BYTES_MAX);
    if ((m->described == 0) != (text.len == 0) || m->described > m->number ||
        !map_history_valid(history))
        r->bad = true;
    if (r->bad)
        return;
    memcpy(m->by.text, by.data, by.len);
    m->text = text.len == 0 ? NULL : blob_new(text);
    m->history = history.len == 0 ? NULL : blob_new(history);
}

struct map *map_read(struct reader *r)
{
    uint32_t number = reader_u32(r);
    hlc_ts ceiling = reader_u64(r);
    uint64_t made_ms = reader_u64(r);
    node_id driver = reader_u16(r);
    const uint8_t flagged = reader_u8(r), cause = flagged & (HAS_CANDIDATES - 1);
    struct map head = {.number = number,
                       .ceiling = ceiling,
                       .made_ms = made_ms,
                       .driver = driver,
                       .cause = cause > MAP_FAILOVER ? MAP_FIRST : (enum map_cause)cause};
    texts_read(r, &head);
    uint16_t placements = reader_u16(r);
    if (r->bad || cause > MAP_FAILOVER || placements > PLACEMENTS_MAX) {
        blob_unref(head.text);
        blob_unref(head.history);
        r->bad = true;
        return NULL;
    }
    struct map *m = map_new(placements);
    head.placements = placements;
    head.placement = m->placement;
    *m = head;
    for (int i = 0; i < placements && !r->bad; i++)
        placement_read(r, &m->placement[i]);
    if ((flagged & HAS_CANDIDATES) != 0)
        map_candidates_read(r, m);
    m->set.at = reader_u32(r);
    m->set.ms = reader_u64(r);
    m->set.quorum = reader_u8(r);
    m->earlier.lease_ms_max = reader_u32(r);
    m->earlier.retention_ms_min = reader_u32(r);
    if (m->set.at > number || m->set.quorum > COORDINATORS_MAX)
        r->bad = true;
    borns_read(r, m);
    uint16_t closed = reader_u16(r);
    for (int i = 0; i < closed && !r->bad; i++) {
        node_id node = node_read(r);
        m->closed_at[node] = reader_u32(r);
    }
    list_read(r, m);
    if (!r->bad)
        return m;
    map_free(m);
    return NULL;
}

static struct blob *blob_of_writer(struct writer *w)
{
    struct blob *blob = blob_new(writer_view(w));
    writer_free(w);
    return blob;
}

struct blob *map_encode(const struct map *m, bool list)
{
    struct writer w = {0};
    map_write(&w, m, list);
    return blob_of_writer(&w);
}

struct map *map_decode(struct bytes body)
{
    struct reader r = reader_of(body);
    struct map *m = map_read(&r);
    if (m != NULL && reader_done(&r))
        return m;
    map_free(m);
    return NULL;
}

bool replica_goes_on(const struct map_replica *was, const struct map_replica *is)
{
    bool took_over = was->state == REPLICA_JOINING && was->apart != 0;
    bool begins = was->state == REPLICA_FOLLOWING || was->member || is->ts == FAILOVER_EMPTY;
    bool succeeds = was->state == REPLICA_FOLLOWING && was->member && is->member;
    if (is->state == REPLICA_FULL)
        return was->state == REPLICA_FULL || took_over || succeeds;
    return is->state == REPLICA_JOINING && is->apart != 0 && (begins || took_over);
}

static const char *placement_fault(const struct map_placement *p, const struct map_placement *next)
{
    bool kept = false;
    if (p->replicas != next->replicas)
        return "a prefix has other replicas";
    for (int i = 0; i < p->replicas; i++) {
        if (p->replica[i].node != next->replica[i].node)
            return "a prefix has other replicas";
        kept |= replica_goes_on(&p->replica[i], &next->replica[i]);
    }
    return kept ? NULL : "a prefix keeps no full replica";
}

static bool has_full(const struct map_placement *p)
{
    bool full = false;
    for (int i = 0; i < p->replicas; i++)
        full |= p->replica[i].state == REPLICA_FULL;
    return full;
}

const char *map_follow_fault(const struct map *m, const struct map *next)
{
    const char *fault = NULL;
    if (next->number != m->number + 1)
        return "its number is not the next one";
    if (next->described != m->described) {
        for (int i = 0; i < next->placements; i++)
            if (!has_full(&next->placement[i]))
                return "a prefix keeps no full replica";
        return next->described == next->number ? NULL : "its cluster file belongs to another map";
    }
    if (next->placements != m->placements)
        return "it has other prefixes";
    for (int i = 0; i < m->placements && fault == NULL; i++)
        fault = placement_fault(&m->placement[i], &next->placement[i]);
    return fault;
}

bool map_closes(const struct map *m, const struct tx_head *head, const struct participants *p)
{
    if (txid_route(&head->txid) != 0)
        return false;
    for (int i = 0; i < p->n; i++)
        if (m->closed_at[p->id[i]] > head->epoch)
            return true;
    for (int node = 1; p->n == 0 && node <= NODES_MAX; node++)
        if (m->closed_at[node] > head->epoch)
            return true;
    return false;
}

struct node_set map_sharers(const struct map *m, node_id node)
{
    struct node_set sharers = {0};
    for (int i = 0; i < m->placements; i++) {
        if (map_replica(m, i, node) == NULL)
            continue;
        for (int k = 0; k < m->placement[i].replicas; k++)
            node_set_add(&sharers, m->placement[i].replica[k].node);
    }
    return sharers;
}

uint32_t map_away(const struct map *m)
{
    uint32_t away = 0;
    for (int i = 0; i < m->placements; i++)
        for (int k = 0; k < m->placement[i].replicas; k++)
            away += !replica_is_ready(&m->placement[i].replica[k]) &&
                    !replica_has_left(&m->placement[i].replica[k]);
    return away;
}

bool map_has_majority(const struct map *m)
{
    for (int i = 0; i < m->placements; i++)
        if (majority_is_involved(&m->placement[i].majority))
            return true;
    return false;
}

const struct map_replica *map_primary(const struct map_placement *p)
{
    for (int i = 0; p->majority.active && i < p->replicas; i++)
        if (p->replica[i].state == REPLICA_FULL)
            return &p->replica[i];
    return NULL;
}

int map_members(const struct map_placement *p)
{
    int n = 0;
    for (int i = 0; i < p->replicas; i++)
        n += p->replica[i].member;
    return n;
}

bool map_mode_is_reached(const struct map_placement *p)
{
    for (int i = 0; p->majority.active && i < p->replicas; i++)
        if (p->replica[i].member == (p->replica[i].going || p->replica[i].follows))
            return false;
    return p->majority.wanted == p->majority.active && !p->majority.paused;
}

static int find_listed(const void *txid, const void *listed)
{
    return txid_compare(txid, &((const struct map_listed *)listed)->head.txid);
}

const struct map_listed *map_find(const struct map *m, const struct txid *txid)
{
    if (m->listed == 0)
        return NULL;
    return bsearch(txid, m->list, m->listed, sizeof *m->list, find_listed);
}

/* ---- MAP_ASK ---- */

struct blob *map_ask_encode(const struct map_ask *a)
{
    struct writer w = {0};
    writer_u32(&w, a->number);
    ballot_write(&w, a->ballot);
    writer_u8(&w, a->evicts ? 2 : a->lost);
    node_set_write(&w, &a->close);
    writer_u32(&w, a->n);
    for (uint32_t i = 0; i < a->n; i++) {
        writer_raw(&w, a->named[i].txid.b, TXID_BYTES);
        writer_u32(&w, a->named[i].epoch);
    }
    return blob_of_writer(&w);
}

bool map_ask_decode(struct bytes body, struct map_ask *out)
{
    struct reader r = reader_of(body);
    *out = (struct map_ask){.number = reader_u32(&r)};
    out->ballot = ballot_read(&r);
    uint8_t lost = reader_u8(&r);
    r.bad |= lost > 2;
    out->lost = lost != 0;
    out->evicts = lost == 2;
    node_set_read(&r, &out->close);
    out->n = count_read(&r, LISTED_MAX, TXID_BYTES);
    out->named = xcalloc((size_t)out->n + 1, sizeof *out->named);
    for (uint32_t i = 0; i < out->n; i++) {
        reader_raw(&r, out->named[i].txid.b, TXID_BYTES);
        out->named[i].epoch = reader_u32(&r);
    }
    if (reader_done(&r))
        return true;
    map_ask_free(out);
    return false;
}

void map_ask_free(struct map_ask *a)
{
    free(a->named);
    a->named = NULL;
    a->n = 0;
}

/* ---- MAP_PROMISE ---- */

static void held_write(struct writer *w, const struct map_held *h)
{
    tx_head_write(w, &h->head);
    outcome_write(w, &h->outcome);
    writer_u8(w, h->forgotten);
    writer_u8(w, h->whole_abort);
    ballot_write(w, h->whole_ballot);
    participants_write(w, &h->participants);
    for (int i = 0; i < h->participants.n; i++)
        accepted_write(w, &h->accepted[i]);
}

static void held_read(struct reader *r, struct map_held *h)
{
    tx_head_read(r, &h->head);
    outcome_read(r, &h->outcome);
    h->forgotten = flag_read(r);
    h->whole_abort = flag_read(r);
    h->whole_ballot = ballot_read(r);
    some_participants_read(r, &h->participants);
    if (h->participants.n > 0)
        h->accepted = xcalloc(h->participants.n, sizeof *h->accepted);
    for (int i = 0; i < h->participants.n; i++)
        accepted_read(r, &h->accepted[i]);
}

struct blob *map_promise_encode(const struct map_promise *p)
{
    struct writer w = {0};
    writer_u32(&w, p->number);
    ballot_write(&w, p->ballot);
    writer_u8(&w, p->refused);
    ballot_write(&w, p->promised);
    writer_u64(&w, p->lease_left_us);
    writer_u64(&w, p->ceiling);
    ballot_write(&w, p->accepted_ballot);
    writer_u8(&w, p->accepted != NULL);
    if (p->accepted != NULL)
        map_write(&w, p->accepted, true);
    writer_u32(&w, p->n);
    for (uint32_t i = 0; i < p->n; i++)
        held_write(&w, &p->held[i]);
    return blob_of_writer(&w);
}

bool map_promise_decode(struct bytes body, struct map_promise *out)
{
    struct reader r = reader_of(body);
    *out = (struct map_promise){.number = reader_u32(&r)};
    out->ballot = ballot_read(&r);
    out->refused = flag_read(&r);
    out->promised = ballot_read(&r);
    out->lease_left_us = reader_u64(&r);
    out->ceiling = reader_u64(&r);
    out->accepted_ballot = ballot_read(&r);
    if (flag_read(&r))
        out->accepted = map_read(&r);
    out->n = count_read(&r, LISTED_MAX, TXID_BYTES);
    out->held = xcalloc((size_t)out->n + 1, sizeof *out->held);
    for (uint32_t i = 0; i < out->n && !r.bad; i++)
        held_read(&r, &out->held[i]);
    if (reader_done(&r))
        return true;
    map_promise_free(out);
    return false;
}

void map_promise_free(struct map_promise *p)
{
    blob_unref(p->manifest);
    for (uint32_t i = 0; i < p->n; i++)
        free(p->held[i].accepted);
    free(p->held);
    map_free(p->accepted);
    *p = (struct map_promise){0};
}
