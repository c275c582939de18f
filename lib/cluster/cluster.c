/* The cluster file in memory: reading it from disk, and every question about it. */
#include "lib/cluster/cluster.h"

#include <stdlib.h>
#include <string.h>

#include "lib/cluster/database_url.h"
#include "lib/cluster/schema.h"
#include "lib/cluster/standbys.h"
#include "lib/protocol/map.h"
#include "lib/system/text_file.h"

struct cluster *cluster_load(const char *path, char *why, size_t why_size)
{
    struct writer text = {0};
    struct cluster *c = NULL;
    if (text_file_read(path, CLUSTER_FILE_BYTES_MAX, "the cluster file", &text, why, why_size))
        c = cluster_parse((const char *)text.data, text.len, path, why, why_size);
    writer_free(&text);
    return c;
}

void cluster_set_defaults(struct cluster *c)
{
    c->epoch = 1;
    c->in_doubt_timeout_ms = IN_DOUBT_TIMEOUT_MS;
    c->retention_ms = RETENTION_MS_DEFAULT;
    c->clock_ahead_ms = CLOCK_AHEAD_MS_DEFAULT;
    c->txid_skew_ms = TXID_SKEW_MS_DEFAULT;
    c->lease_ms = LEASE_MS_DEFAULT;
}

const char *cluster_error_without_line(const char *why)
{
    const char *rest = why + strspn(why, ":0123456789");
    return *rest == ' ' ? rest + 1 : why;
}

void cluster_free(struct cluster *c)
{
    if (c == NULL)
        return;
    for (int i = 0; i < c->clients; i++)
        free(c->client[i].grant);
    for (int i = 0; i < c->nodes; i++)
        free(c->node[i].route);
    free(c->datacenter);
    free(c->node);
    free(c->client);
    free(c->placement);
    document_free(c->document);
    free(c);
}

/* ---- entries ---- */

static int node_find(const void *id, const void *node)
{
    return *(const node_id *)id - ((const struct cluster_node *)node)->id;
}

const struct cluster_node *cluster_node(const struct cluster *c, node_id id)
{
    return c->nodes == 0 ? NULL
                         : bsearch(&id, c->node, (size_t)c->nodes, sizeof *c->node, node_find);
}

const struct cluster_node *cluster_node_named(const struct cluster *c, const char *name)
{
    for (int i = 0; i < c->nodes; i++)
        if (strcmp(c->node[i].name, name) == 0)
            return &c->node[i];
    return NULL;
}

bool cluster_client_has_key(const struct cluster_client *client, const uint8_t key[NOISE_KEY_BYTES])
{
    for (int i = 0; client != NULL && i < client->keys; i++)
        if (memcmp(client->key[i], key, NOISE_KEY_BYTES) == 0)
            return true;
    return false;
}

bool cluster_node_has_key(const struct cluster_node *node, const uint8_t key[NOISE_KEY_BYTES])
{
    for (int i = 0; node != NULL && i < node->keys; i++)
        if (memcmp(node->key[i], key, NOISE_KEY_BYTES) == 0)
            return true;
    return false;
}

bool cluster_share_key(const struct cluster_node *a, const struct cluster_node *b)
{
    for (int i = 0; a != NULL && b != NULL && i < a->keys * b->keys; i++)
        if (memcmp(a->key[i % a->keys], b->key[i / a->keys], NOISE_KEY_BYTES) == 0)
            return true;
    return false;
}

bool cluster_has_place(const struct cluster *c, const char *name)
{
    bool has = cluster_node_named(c, name) != NULL;
    for (int i = 0; i < c->datacenters; i++)
        has |= strcmp(c->datacenter[i], name) == 0;
    return has;
}

static const struct cluster_route *route_from(const struct cluster_node *node, const char *from)
{
    for (int i = 0; from != NULL && i < node->routes; i++)
        if (strcmp(node->route[i].from, from) == 0)
            return &node->route[i];
    return NULL;
}

const char *cluster_reach(const struct cluster_node *node, const char *name, const char *datacenter,
                          uint16_t *port)
{
    const struct cluster_route *route = route_from(node, name);
    if (route == NULL)
        route = route_from(node, datacenter);
    *port = route != NULL ? route->port : node->port;
    return route != NULL ? route->host : node->host;
}

static int client_find(const void *name, const void *client)
{
    return strcmp(name, ((const struct cluster_client *)client)->name);
}

const struct cluster_client *cluster_client_named(const struct cluster *c, const char *name)
{
    if (c->clients == 0)
        return NULL; /* nor is there an array */
    return bsearch(name, c->client, (size_t)c->clients, sizeof *c->client, client_find);
}

bool cluster_is_coordinator_key(const struct cluster *c, const uint8_t key[NOISE_KEY_BYTES])
{
    for (const struct cluster_node *n = c->node; n < c->node + c->nodes; n++)
        if (n->role == ROLE_COORDINATOR && cluster_node_has_key(n, key))
            return true;
    return false;
}

bool cluster_is_admin(const struct cluster *c, const char *client)
{
    const struct cluster_client *found = cluster_client_named(c, client);
    return found != NULL ? found->admin : strcmp(client, CLUSTER_RECOVERY_CLIENT) == 0;
}

/* ---- rolls ---- */

/* Participants of a roll, with its caller; a cluster with no more has none. The square root of
 * NODES_MAX: a caller has about as many to talk to as a coordinator. */
#define ROLL_SIZE 32
_Static_assert(ROLL_SIZE <= PARTICIPANTS_MAX, "the members fit one list");

struct participants cluster_roll(const struct cluster *c, node_id caller, bool forced)
{
    const struct cluster_node *self = cluster_node(c, caller);
    struct participants members = {0};
    int before = 0;
    bool large = forced || c->nodes - c->coordinators > ROLL_SIZE;
    /* A lease must outlast the round that brings it, one that fails, and the way out. */
    if (self == NULL || !large || c->lease_ms < 4 * LEASE_ASK_US / 1000)
        return members;
    for (int i = 0; i < c->nodes && members.n < ROLL_SIZE - 1; i++) {
        const struct cluster_node *node = &c->node[i];
        if (node->role != ROLE_PARTICIPANT || (!forced && node->datacenter != self->datacenter))
            continue;
        before += node->id < caller;
        if (node->id > caller && before % ROLL_SIZE == 0)
            members.id[members.n++] = node->id;
    }
    return members;
}

/* ---- placement ---- */

/* Index of the first placement whose prefix is after the key. */
static int placement_after(const struct cluster *c, struct bytes key)
{
    int low = 0, high = c->placements;
    while (low < high) {
        int middle = low + (high - low) / 2;
        if (bytes_compare(c->placement[middle].prefix, key) <= 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Every prefix of the key that is in the table is also one of the last prefix p that is not after
 * the key, as p is between the two: so p or one of its parents. */
const struct placement *cluster_place(const struct cluster *c, struct bytes key)
{
    int i = placement_after(c, key) - 1;
    if (i < 0)
        return NULL;
    struct bytes last = c->placement[i].prefix;
    size_t shared = 0;
    while (shared < last.len && shared < key.len && last.data[shared] == key.data[shared])
        shared++;
    while (i >= 0 && c->placement[i].prefix.len > shared)
        i = c->placement[i].parent;
    return i < 0 ? NULL : &c->placement[i];
}

/* Bytes of the prefix that count for where its keys end: the first key after them all is these with
 * the last one raised by one. 0: no key is after them. */
static size_t prefix_last(struct bytes prefix)
{
    size_t n = prefix.len;
    while (n > 0 && prefix.data[n - 1] == 0xff)
        n--;
    return n;
}

/* Whether keys that begin with the prefix are all that a range beginning in it has before `end`. */
static bool prefix_reaches(struct bytes prefix, struct bytes end)
{
    size_t n = prefix_last(prefix);
    if (n == 0 || end.len == 0)
        return n == 0;
    struct bytes head = bytes_of(prefix.data, n - 1);
    if (end.len < n || !bytes_has_prefix(end, head))
        return bytes_compare(end, head) <= 0;
    int last = end.data[n - 1], after = prefix.data[n - 1] + 1;
    return last < after || (last == after && end.len == n);
}

const struct placement *cluster_place_range(const struct cluster *c, struct bytes key,
                                            struct bytes end)
{
    const struct placement *p = cluster_place(c, key);
    if (p == NULL || (end.len > 0 && bytes_compare(end, key) <= 0))
        return p;
    if (!prefix_reaches(p->prefix, end))
        return NULL;
    /* A prefix that is not after key and covers a later key of the range covers key too, so it is
     * no longer than p's: only a prefix inside the range can be of another placement. */
    int next = placement_after(c, key);
    bool inside =
        next < c->placements && (end.len == 0 || bytes_compare(c->placement[next].prefix, end) < 0);
    return inside ? NULL : p;
}

static int by_node(const void *a, const void *b)
{
    return ((const struct map_replica *)a)->node - ((const struct map_replica *)b)->node;
}

void cluster_want_mode(const struct placement *p, struct map_placement *m)
{
    m->majority.wanted = p->majority;
    if (p->majority)
        m->majority.id = bytes_hash(p->prefix);
    for (int i = 0; i < m->replicas && p->majority; i++) {
        uint8_t rank = 0;
        while (rank < p->replicas && p->ranked[rank] != m->replica[i].node)
            rank++;
        m->replica[i].rank = rank;
    }
}

struct map *cluster_map(const struct cluster *c)
{
    struct map *m = map_new(c->placements);
    /* an epoch that is raised must not hide the maps that were decided since */
    m->number = 1;
    for (int i = 0; i < c->placements; i++) {
        const struct placement *p = &c->placement[i];
        m->placement[i].replicas = p->replicas;
        m->placement[i].least = (uint8_t)p->least;
        for (int k = 0; k < p->replicas; k++)
            m->placement[i].replica[k] =
                (struct map_replica){.node = p->replica[k], .state = REPLICA_FULL};
        for (int k = 0; k < p->followers; k++)
            m->placement[i].replica[m->placement[i].replicas++] =
                (struct map_replica){.node = p->follower[k], .follows = true};
        qsort(m->placement[i].replica, (size_t)m->placement[i].replicas,
              sizeof *m->placement[i].replica, by_node);
        cluster_want_mode(p, &m->placement[i]);
    }
    standbys_first(c, m);
    return m;
}

/* The first key after all that begin with the prefix, written at `to`; empty: there is none. */
static struct bytes key_after(struct bytes prefix, uint8_t *to)
{
    size_t n = prefix_last(prefix);
    if (n == 0)
        return bytes_of(NULL, 0);
    memcpy(to, prefix.data, n);
    to[n - 1]++;
    return bytes_of(to, n);
}

/* Longer prefixes inside are holes: those directly below this one have all others in them. */
uint32_t cluster_part(const struct cluster *c, int placement, struct bytes key,
                      struct key_range **out)
{
    static const uint8_t lowest[1] = {0};
    struct bytes prefix = c->placement[placement].prefix;
    uint32_t holes = 0, n = 0;
    size_t room = prefix.len + 1;
    for (int i = placement + 1; i < c->placements; i++) {
        holes += c->placement[i].parent == placement;
        room += c->placement[i].parent == placement ? c->placement[i].prefix.len + 1 : 0;
    }
    struct key_range *range = xcalloc(1, (holes + 1) * sizeof *range + room);
    uint8_t *after = (uint8_t *)&range[holes + 1];
    struct bytes from = key.len > 0 ? key : prefix.len > 0 ? prefix : bytes_of(lowest, 1);
    for (int i = placement + 1; i < c->placements; i++) {
        if (c->placement[i].parent != placement)
            continue;
        struct bytes hole = c->placement[i].prefix, behind = key_after(hole, after);
        after += behind.len;
        if (bytes_compare(from, hole) < 0)
            range[n++] = (struct key_range){from, hole};
        if (behind.len == 0) { /* the hole reaches the end of all keys */
            *out = range;
            return n;
        }
        if (bytes_compare(from, behind) < 0)
            from = behind;
    }
    struct bytes end = key_after(prefix, after);
    if (end.len == 0 || bytes_compare(from, end) < 0)
        range[n++] = (struct key_range){from, end};
    *out = range;
    return n;
}

static int by_first_key(const void *a, const void *b)
{
    return bytes_compare(((const struct key_range *)a)->key, ((const struct key_range *)b)->key);
}

uint32_t cluster_cut(const struct cluster *c, struct bytes key, struct bytes end,
                     struct key_range **out)
{
    const int placements = cluster_place_range(c, key, end) != NULL ? 0 : c->placements;
    const size_t most = 2 * (size_t)placements + 1;
    size_t room = 0;
    uint32_t borders = 1, n = 1;
    for (int i = 0; i < placements; i++)
        room += c->placement[i].prefix.len;
    struct key_range *range = xcalloc(1, most * sizeof *range + room);
    uint8_t *after = (uint8_t *)&range[most];
    range[0].key = key;
    for (int i = 0; i < placements; i++) {
        const struct bytes prefix = c->placement[i].prefix;
        const struct bytes border[] = {prefix, key_after(prefix, after)};
        after += border[1].len;
        for (int k = 0; k < 2; k++)
            if (bytes_compare(border[k], key) > 0 &&
                (end.len == 0 || bytes_compare(border[k], end) < 0))
                range[borders++].key = border[k];
    }
    qsort(range, borders, sizeof *range, by_first_key);
    for (uint32_t i = 1; i < borders; i++) {
        if (bytes_equal(range[i].key, range[n - 1].key))
            continue;
        range[n - 1].end = range[i].key;
        range[n++].key = range[i].key;
    }
    range[n - 1].end = end;
    *out = range;
    return n;
}

/* ---- grants ---- */

/* The grant of the right with the shortest prefix that covers the key, or NULL. */
static const struct grant *grant_widest(const struct cluster_client *client, struct bytes key,
                                        enum grant_right right)
{
    const struct grant *widest = NULL;
    for (int i = 0; i < client->grants; i++) {
        const struct grant *grant = &client->grant[i];
        if ((grant->rights & (int)right) != 0 && bytes_has_prefix(key, grant->prefix) &&
            (widest == NULL || grant->prefix.len < widest->prefix.len))
            widest = grant;
    }
    return widest;
}

bool cluster_granted(const struct cluster *c, const char *client, struct bytes key,
                     enum grant_right right)
{
    const struct cluster_client *found = cluster_client_named(c, client);
    return found != NULL && (found->admin || grant_widest(found, key, right) != NULL);
}

const char *grant_right_name(int right)
{
    static const char *const names[] = {[GRANT_READ] = "read",
                                        [GRANT_WRITE] = "write",
                                        [GRANT_CALL] = "call",
                                        [GRANT_NO_CALL] = "no-call"};
    return names[right];
}

bool cluster_may_call(const struct cluster *c, const char *client, struct bytes key)
{
    const struct cluster_client *found = cluster_client_named(c, client);
    const struct grant *longest = NULL;
    for (int i = 0; found != NULL && !found->admin && i < found->grants; i++) {
        const struct grant *g = &found->grant[i];
        if ((g->rights & GRANTS_OF_CALLS) != 0 && bytes_has_prefix(key, g->prefix) &&
            (longest == NULL || g->prefix.len > longest->prefix.len))
            longest = g;
    }
    return longest != NULL ? (longest->rights & GRANT_CALL) != 0
                           : cluster_granted(c, client, key, GRANT_WRITE);
}

bool cluster_granted_range(const struct cluster *c, const char *client, struct bytes key,
                           struct bytes end)
{
    const struct cluster_client *found = cluster_client_named(c, client);
    if (found == NULL || found->admin)
        return found != NULL;
    uint8_t after[KEY_BYTES_MAX];
    for (;;) {
        const struct grant *grant = grant_widest(found, key, GRANT_READ);
        if (grant == NULL || prefix_reaches(grant->prefix, end))
            return grant != NULL;
        /* Every turn begins after the keys of the grant before: no grant is taken twice. */
        size_t n = prefix_last(grant->prefix);
        memcpy(after, grant->prefix.data, n);
        after[n - 1]++;
        key = bytes_of(after, n);
    }
}

void cluster_origins(const struct cluster *before, const struct cluster *next, int *from)
{
    for (int i = 0; i < next->placements; i++) {
        const struct placement *was = cluster_place(before, next->placement[i].prefix);
        bool same = was != NULL && bytes_equal(was->prefix, next->placement[i].prefix);
        from[i] = same ? (int)(was - before->placement) : -1;
    }
    for (int i = 0; i < before->placements; i++) {
        const struct placement *is = cluster_place(next, before->placement[i].prefix);
        if (is != NULL && !bytes_equal(is->prefix, before->placement[i].prefix))
            from[is - next->placement] = -1;
    }
}

uint32_t cluster_count_on_server(const struct cluster *c, const char *url)
{
    uint32_t n = 0;
    for (const struct cluster_node *node = c->node; node < c->node + c->nodes; node++)
        n += cluster_has_database(node) && database_urls_share_server(node->database.url, url);
    return n;
}
