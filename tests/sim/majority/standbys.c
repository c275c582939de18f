#include "tests/sim/majority/standbys.h"

#include <sys/param.h>
#include <uthash.h>

#include "lib/protocol/majority.h"
#include "lib/wire/ops_codec.h"
#include "participant/core/record.h"

#define IDS_MAX      24 /* The node ids of a simulated cluster are small. */
#define PREFIXES_MAX 32

/* Sets of nodes are masks with one bit for each node id. */

/* What one transaction writes to one majority prefix. */
struct write {
    struct write *next_of_txn, *next_of_prefix;
    struct txn *txn;
    struct prefix *prefix;
    node_id primary;
    uint32_t epoch;
    uint32_t map;     /* under which it was prepared */
    uint32_t members; /* in that map */
    uint32_t ops;
    hlc_ts prepare_ts;
    bool settled; /* The primary has its outcome durably. */
};

struct txn {
    UT_hash_handle hh;
    struct txid txid;
    struct write *writes;
    struct outcome outcome;
    struct blob *kept[IDS_MAX]; /* the writes that a standby has stored */
    uint32_t secured;           /* the standbys that have stored the outcome */
    uint32_t restored;          /* the nodes that may have lost their records of it */
    bool cleared;               /* It was still undecided when the members gave it up. */
};

struct prefix {
    uint64_t id;
    struct write *writes;
    hlc_ts reported[IDS_MAX]; /* the greatest position that a node has sent */
    hlc_ts stored[IDS_MAX];   /* It has no commit after this time durably. */
    hlc_ts noted[IDS_MAX];    /* the position in its last durable STANDING record */
    uint32_t cleared;
    hlc_ts lost[IDS_MAX]; /* its position before its disk was restored */
    bool absent[IDS_MAX]; /* It has reported no position since then. */
};

struct standbys {
    struct sim *sim;
    const struct net *net;
    const struct chosen *chosen;
    struct txn *txns;
    int prefixes;
    struct prefix prefix[PREFIXES_MAX];
};

struct standbys *standbys_new(const struct net *net, const struct chosen *chosen)
{
    struct standbys *s = xcalloc(1, sizeof *s);
    s->sim = net->sim;
    s->net = net;
    s->chosen = chosen;
    return s;
}

void standbys_free(struct standbys *s)
{
    struct txn *t, *next;
    HASH_ITER (hh, s->txns, t, next) {
        HASH_DEL(s->txns, t);
        for (struct write *w = t->writes; w != NULL; w = t->writes) {
            t->writes = w->next_of_txn;
            free(w);
        }
        for (int i = 0; i < IDS_MAX; i++)
            blob_unref(t->kept[i]);
        free(t);
    }
    free(s);
}

static struct txn *find(const struct standbys *s, const struct txid *txid)
{
    struct txn *t;
    HASH_FIND(hh, s->txns, txid, sizeof *txid, t);
    return t;
}

static struct txn *see(struct standbys *s, const struct txid *txid)
{
    struct txn *t = find(s, txid);
    if (t != NULL)
        return t;
    t = xcalloc(1, sizeof *t);
    t->txid = *txid;
    HASH_ADD(hh, s->txns, txid, sizeof t->txid, t);
    return t;
}

static struct prefix *prefix_of(struct standbys *s, uint64_t id)
{
    int i = 0;
    while (i < s->prefixes && s->prefix[i].id != id)
        i++;
    if (i == PREFIXES_MAX)
        abort();
    if (i == s->prefixes)
        s->prefix[s->prefixes++].id = id;
    return &s->prefix[i];
}

void standbys_restored(struct standbys *s, node_id node)
{
    for (struct txn *t = s->txns; t != NULL; t = t->hh.next) {
        t->restored |= (uint32_t)(t->kept[node] != NULL) << node;
        for (struct write *w = t->writes; w != NULL; w = w->next_of_txn)
            w->settled |= w->primary == node;
    }
    for (struct prefix *p = s->prefix; p < s->prefix + s->prefixes; p++) {
        p->lost[node] = p->reported[node];
        p->absent[node] = true;
    }
}

/* ---- maps ---- */

/* The members of the prefix, or 0 if it is not an active majority prefix in this map. */
static uint32_t members_in(const struct map *map, uint64_t id)
{
    uint32_t members = 0;
    for (int p = 0; p < map->placements; p++)
        for (int i = 0; map->placement[p].majority.id == id && i < map->placement[p].replicas; i++)
            members |= (uint32_t)map->placement[p].replica[i].member
                       << map->placement[p].replica[i].node;
    return members;
}

static bool is_majority(uint32_t nodes, uint32_t members)
{
    return 2 * __builtin_popcount(nodes & members) > __builtin_popcount(members);
}

/* Whether the write is safe without the coordinators and without `node`'s kept writes. `others`
 * count as having it. Its primary has it, and so has everybody once the mode has ended. */
static bool is_copied(const struct standbys *s, const struct write *w, uint32_t others,
                      node_id node, uint32_t from_map)
{
    uint32_t have = others | 1u << w->primary;
    for (node_id i = 1; i < IDS_MAX; i++)
        have |= (uint32_t)(w->prefix->reported[i] >= w->txn->outcome.commit_ts) << i;
    for (uint32_t number = w->map; number <= chosen_newest(s->chosen)->number; number++) {
        const uint32_t members = members_in(chosen_map(s->chosen, number), w->prefix->id);
        if (members == 0 || (node != 0 && (members >> node & 1) == 0) ||
            (number >= from_map && is_majority(have, members)))
            return true;
    }
    return false;
}

/* M2. */
static void check_cleared(struct standbys *s, struct prefix *p, uint32_t before, const char *by)
{
    for (struct write *w = p->writes; w != NULL; w = w->next_of_prefix) {
        w->txn->cleared |= w->epoch < before && w->txn->outcome.kind == OUTCOME_NONE;
        if (w->epoch < before && w->txn->outcome.kind == OUTCOME_COMMITTED &&
            !is_copied(s, w, 0, 0, before))
            sim_fail(s->sim, "M2", "%s takes map %u for cleared, but %s is not copied", by, before,
                     sim_txid(&w->txn->txid).text);
    }
}

void standbys_map(struct standbys *s, const struct map *map)
{
    const struct map *before = chosen_map(s->chosen, map->number - 1);
    for (int p = 0; before != NULL && map->described == before->described && p < map->placements;
         p++) {
        const struct map_majority *was = &before->placement[p].majority;
        if (!was->active || !map->placement[p].majority.active)
            continue;
        const uint32_t change = members_in(map, was->id) ^ members_in(before, was->id);
        if (__builtin_popcount(change) > 1)
            sim_fail(s->sim, "M1", "map %u changes several members at once", map->number);
        if (change != 0)
            check_cleared(s, prefix_of(s, was->id), was->changed, "a map");
    }
}

/* ---- transactions ---- */

/* Counts the writes by prefix of the cluster file. */
static void count_writes(const struct cluster *file, struct bytes encoded, uint32_t *count)
{
    struct blob *source = blob_new(encoded);
    struct ops ops = {0};
    char why[DETAIL_BYTES_MAX];
    if (ops_decode(source, &ops, why, sizeof why) != ASSENT_OK)
        ops.n = 0;
    for (uint32_t i = 0; i < ops.n; i++) {
        const struct placement *at = cluster_place(file, ops.op[i].key);
        if (at != NULL && op_is_write(ops.op[i].kind))
            count[at - file->placement]++;
    }
    ops_free(&ops);
    blob_unref(source);
}

static void durable_prepared(struct standbys *s, const struct machine *m,
                             const struct record *record, bool replaying)
{
    struct prepared_record body;
    uint32_t count[PREFIXES_MAX] = {0};
    const struct txn *known = find(s, &record->txid);
    for (const struct write *w = known == NULL ? NULL : known->writes; w; w = w->next_of_txn)
        if (w->primary == m->self->id)
            return;
    if (!prepared_record_decode(blob_bytes(record->body), &body) ||
        (replaying && body.needs.len == 0))
        return;
    const uint32_t number = replaying ? body.head.epoch : chosen_held(s->chosen, m->self->id);
    const struct map *map = chosen_map(s->chosen, number);
    if (map == NULL || !map_has_majority(map))
        return;
    count_writes(chosen_file_of(s->chosen, number), body.ops, count);
    for (int p = 0; p < map->placements; p++) {
        if (count[p] == 0 || !map->placement[p].majority.active)
            continue;
        struct txn *t = see(s, &record->txid);
        struct prefix *prefix = prefix_of(s, map->placement[p].majority.id);
        struct write *w = xmalloc(sizeof *w);
        *w = (struct write){t->writes,   prefix->writes,  t,      prefix,
                            m->self->id, body.head.epoch, number, members_in(map, prefix->id),
                            count[p],    record->ts,      false};
        t->writes = prefix->writes = w;
        if (body.head.epoch < map->placement[p].majority.changed)
            sim_fail(s->sim, "W5", "%s prepares %s, which was placed before the present members",
                     m->self->name, sim_txid(&t->txid).text);
    }
}

static bool keeps_all(const struct standbys *s, const struct write *w, node_id node)
{
    const struct map *map = chosen_map(s->chosen, w->map);
    uint32_t count[PREFIXES_MAX] = {0};
    if (w->txn->kept[node] == NULL)
        return false;
    count_writes(chosen_file_of(s->chosen, w->map), blob_bytes(w->txn->kept[node]), count);
    for (int p = 0; p < map->placements; p++)
        if (map->placement[p].majority.id == w->prefix->id)
            return count[p] == w->ops;
    return false;
}

void standbys_accepted(struct standbys *s, const struct txid *txid, node_id participant)
{
    const struct txn *t = find(s, txid);
    for (const struct write *w = t == NULL ? NULL : t->writes; w != NULL; w = w->next_of_txn) {
        uint32_t have = 1u << w->primary;
        if (w->primary != participant || t->outcome.kind != OUTCOME_NONE)
            continue;
        for (node_id node = 1; node < IDS_MAX; node++)
            have |= (uint32_t)keeps_all(s, w, node) << node;
        if (!is_majority(have, w->members))
            sim_fail(s->sim, "W3", "a vote for %s is accepted before a majority has its writes",
                     sim_txid(txid).text);
    }
}

void standbys_decided(struct standbys *s, const struct txid *txid, struct outcome outcome)
{
    struct txn *t = find(s, txid);
    if (t == NULL)
        return;
    t->outcome = outcome;
    if (outcome.kind != OUTCOME_COMMITTED)
        return;
    if (t->cleared)
        sim_fail(s->sim, "M2", "%s commits after it was cleared", sim_txid(txid).text);
    for (const struct write *w = t->writes; w != NULL; w = w->next_of_txn)
        for (node_id node = 1; node < IDS_MAX; node++)
            if (w->prefix->reported[node] >= outcome.commit_ts)
                sim_fail(s->sim, "K2", "%s commits below the position of %s", sim_txid(txid).text,
                         net_end_of(s->net, node)->name);
}

/* A successor counts itself as soon as it has stored its position (K2), which can be before it has
 * reported that position. */
static uint32_t counts_itself(const struct standbys *s, const struct write *w, node_id node)
{
    for (uint32_t number = w->map + 1; number <= chosen_newest(s->chosen)->number; number++) {
        const struct map *map = chosen_map(s->chosen, number);
        for (const struct map_placement *p = map->placement; p < map->placement + map->placements;
             p++)
            if (p->majority.id == w->prefix->id && p->majority.active &&
                map_primary(p)->node == node && p->majority.begins >= w->txn->outcome.commit_ts &&
                w->prefix->noted[node] >= p->majority.begins)
                return 1u << node;
    }
    return 0;
}

/* K1 for a standby that releases the writes, and K3 for a primary that acknowledges the commit. */
static void check_copied(struct standbys *s, const struct machine *m, const struct txid *txid,
                         bool releases)
{
    const struct txn *t = find(s, txid);
    const node_id node = m->self->id;
    if (t == NULL || t->outcome.kind != OUTCOME_COMMITTED ||
        (releases && (t->restored >> node & 1) != 0))
        return;
    for (const struct write *w = t->writes; w != NULL; w = w->next_of_txn)
        if ((releases ? keeps_all(s, w, node) : w->primary == node) &&
            !is_copied(s, w, (t->secured & ~(1u << node)) | counts_itself(s, w, node), node, 0))
            sim_fail(s->sim, releases ? "K1" : "K3", "%s %s %s, which is not copied", m->self->name,
                     releases ? "releases" : "acknowledges", sim_txid(txid).text);
}

/* ---- positions ---- */

/* A commit of the prefix after `from` and up to `to`, or NULL. */
static const struct txn *commit_between(const struct prefix *p, hlc_ts from, hlc_ts to)
{
    for (const struct write *w = p->writes; from < to && w != NULL; w = w->next_of_prefix)
        if (w->txn->outcome.kind == OUTCOME_COMMITTED && w->txn->outcome.commit_ts > from &&
            w->txn->outcome.commit_ts <= to)
            return w->txn;
    return NULL;
}

/* R5. A restored standby takes part again only when no commit needs the writes that it had kept. */
static void check_return(struct standbys *s, const struct machine *m, const struct prefix *p)
{
    const node_id node = m->self->id;
    for (const struct write *w = p->writes; w != NULL; w = w->next_of_prefix)
        if ((w->txn->restored >> node & 1) != 0 && w->txn->outcome.kind == OUTCOME_COMMITTED &&
            !is_copied(s, w, 0, node, 0))
            sim_fail(s->sim, "R5", "%s returns, but %s is not copied", m->self->name,
                     sim_txid(&w->txn->txid).text);
}

static void sent_position(struct standbys *s, const struct machine *m, struct prefix *p,
                          hlc_ts position)
{
    const node_id node = m->self->id;
    const struct txn *lacks = commit_between(p, MAX(p->stored[node], p->reported[node]), position);
    const struct txn *loses = commit_between(p, MAX(position, p->lost[node]), p->reported[node]);
    if (p->absent[node])
        check_return(s, m, p);
    p->absent[node] = false;
    if (lacks != NULL)
        sim_fail(s->sim, "durable", "%s reports a position past %s, which it has not stored",
                 m->self->name, sim_txid(&lacks->txid).text);
    if (loses != NULL)
        sim_fail(s->sim, "K4", "the position of %s falls below %s", m->self->name,
                 sim_txid(&loses->txid).text);
    p->reported[node] = MAX(p->reported[node], position);
}

/* T6. */
static void durable_standing(struct standbys *s, const struct machine *m,
                             const struct record *record, bool replaying)
{
    struct reader id = reader_of(bytes_of(record->txid.b, TXID_BYTES));
    struct reader r = reader_of(blob_bytes(record->body));
    struct prefix *p = prefix_of(s, reader_u64(&id));
    const hlc_ts position = reader_u64(&r);
    const node_id node = m->self->id;
    p->stored[node] = MAX(p->stored[node], position);
    p->noted[node] = position;
    for (const struct write *w = p->writes; w != NULL && !replaying; w = w->next_of_prefix)
        if (w->primary == node && !w->settled && w->prepare_ts <= position)
            sim_fail(s->sim, "T6", "%s stores a position while it is in doubt about %s",
                     m->self->name, sim_txid(&w->txn->txid).text);
}

static void durable_filled(struct standbys *s, const struct machine *m, const struct record *record)
{
    struct filled_record piece;
    const struct map *map = filled_record_decode(blob_bytes(record->body), &piece)
                                ? chosen_map(s->chosen, piece.map)
                                : NULL;
    if (map == NULL || map->placement[piece.placement].majority.id == 0)
        return;
    hlc_ts *stored =
        &prefix_of(s, map->placement[piece.placement].majority.id)->stored[m->self->id];
    *stored = MAX(*stored, piece.to);
}

static void durable_settled(struct standbys *s, const struct machine *m,
                            const struct record *record)
{
    const struct txn *t = find(s, &record->txid);
    for (struct write *w = t == NULL ? NULL : t->writes; w != NULL; w = w->next_of_txn)
        w->settled |= w->primary == m->self->id;
}

/* ---- what the oracle hears ---- */

void standbys_durable(struct standbys *s, const struct machine *m, const struct record *record,
                      bool replaying)
{
    struct reader r = reader_of(blob_bytes(record->body));
    struct kept_record kept;
    struct commit_id commit;
    switch (record->kind) {
    case RECORD_PREPARED:
        durable_prepared(s, m, record, replaying);
        break;
    case RECORD_COMMITTED:
    case RECORD_ABORTED:
        durable_settled(s, m, record);
        break;
    case RECORD_KEPT:
        if (kept_record_decode(r.rest, &kept) && see(s, &record->txid)->kept[m->self->id] == NULL)
            see(s, &record->txid)->kept[m->self->id] = blob_new(kept.writes);
        break;
    case RECORD_SECURED:
        while (commit_id_read(&r, &commit))
            see(s, &commit.txid)->secured |= 1u << m->self->id;
        break;
    case RECORD_RELEASED:
        while (r.rest.len > 0 && !replaying) {
            reader_raw(&r, commit.txid.b, TXID_BYTES);
            check_copied(s, m, &commit.txid, true);
        }
        break;
    case RECORD_STANDING:
        durable_standing(s, m, record, replaying);
        break;
    case RECORD_FILLED:
        durable_filled(s, m, record);
        break;
    default:
        break;
    }
}

static void sent_standing(struct standbys *s, const struct machine *m, struct reader r)
{
    struct standing standing;
    while (standing_read(&r, &standing)) {
        struct prefix *p = prefix_of(s, standing.id);
        sent_position(s, m, p, standing.position);
        if (standing.cleared > p->cleared)
            check_cleared(s, p, p->cleared = standing.cleared, m->self->name);
    }
}

void standbys_sent(struct standbys *s, const struct machine *m, const struct msg *msg)
{
    struct collect answer;
    struct reader r;
    switch (msg->type) {
    case MSG_RECEIPT:
        if (see(s, &msg->head.txid)->kept[m->self->id] == NULL)
            sim_fail(s->sim, "durable", "%s sends a receipt for %s before it has stored the writes",
                     m->self->name, sim_txid(&msg->head.txid).text);
        break;
    case MSG_DECIDED:
        check_copied(s, m, &msg->head.txid, false);
        break;
    case MSG_SETTLED:
        for (uint16_t i = 0; i < msg->settled.n; i++)
            check_copied(s, m, &msg->settled.txid[i], false);
        break;
    case MSG_STANDING:
        sent_standing(s, m, reader_of(blob_bytes(msg->members.body)));
        break;
    case MSG_COLLECTED:
        r = reader_of(blob_bytes(msg->members.body));
        if (collect_read(&r, &answer))
            sent_position(s, m, prefix_of(s, answer.id), answer.position);
        break;
    default:
        break;
    }
}
