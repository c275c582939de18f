#include "chaos/replicas.h"

#include <inttypes.h>
#include <sqlite3.h>
#include <stdio.h>
#include <string.h>

#include "clients/c/admin.h"
#include "lib/base/text.h"
#include "lib/cluster/write.h"
#include "lib/protocol/map.h"
#include "participant/kv/tables/values.h"
#include "tools/status/verify.h"

#define PATH_BYTES  4400
#define VERIFY_MS   3000u
#define NOTES_BYTES 1024u

#define COLUMNS 5

/* One replica of a prefix, at one of its keys. */
struct copy {
    const struct cluster_node *node;
    sqlite3 *db;
    sqlite3_stmt *keys;
    bool more; /* there is a key */
};

static struct bytes column(const struct copy *c, int i)
{
    const void *data = sqlite3_column_blob(c->keys, i);
    return bytes_of(data, (size_t)sqlite3_column_bytes(c->keys, i));
}

/* To the next key that is placed by this prefix, and not by a longer one. */
static void copy_next(struct copy *c, const struct cluster *cluster, const struct placement *p)
{
    do
        c->more = sqlite3_step(c->keys) == SQLITE_ROW && bytes_has_prefix(column(c, 0), p->prefix);
    while (c->more && cluster_place(cluster, column(c, 0)) != p);
}

static bool copy_open(struct copy *c, const char *dir, const struct cluster *cluster,
                      const struct placement *p)
{
    char path[PATH_BYTES];
    snprintf(path, sizeof path, "%.4000s/node.db", dir);
    if (sqlite3_open_v2(path, &c->db, SQLITE_OPEN_READONLY, NULL) != SQLITE_OK ||
        kv_values_prepare_keys(c->db, &c->keys) != SQLITE_OK)
        return false;
    sqlite3_bind_blob(c->keys, 1, p->prefix.data, (int)p->prefix.len, SQLITE_STATIC);
    copy_next(c, cluster, p);
    return true;
}

static void copy_close(struct copy *c)
{
    sqlite3_finalize(c->keys);
    sqlite3_close(c->db);
}

static bool same_key(const struct copy *a, const struct copy *b)
{
    bool same = a->more && b->more;
    for (int i = 0; same && i < COLUMNS; i++)
        same = bytes_equal(column(a, i), column(b, i));
    return same;
}

static bool fail(struct judgement *j, const struct placement *p, const char *what)
{
    j->verdict = VERDICT_FAILED;
    snprintf(j->text, sizeof j->text, "%s: %s", cluster_word_prefix(p->prefix).text, what);
    return false;
}

/* Counts the keys that are the same at both. */
static bool compare(const struct cluster *cluster, const struct placement *p, struct copy *a,
                    const char *a_dir, struct copy *b, const char *b_dir, uint64_t *keys,
                    struct judgement *j)
{
    char what[512] = "";
    if (!copy_open(a, a_dir, cluster, p) || !copy_open(b, b_dir, cluster, p))
        snprintf(what, sizeof what, "%s and %s cannot be read", a->node->name, b->node->name);
    while (what[0] == '\0' && (a->more || b->more)) {
        if (!same_key(a, b)) {
            struct bytes key = column(a->more ? a : b, 0);
            snprintf(what, sizeof what, "%s and %s differ at the key %.*s, or one of them lacks it",
                     a->node->name, b->node->name, (int)key.len, (const char *)key.data);
            break;
        }
        ++*keys;
        copy_next(a, cluster, p);
        copy_next(b, cluster, p);
    }
    copy_close(a);
    copy_close(b);
    return what[0] == '\0' || fail(j, p, what);
}

/* Compares all replicas of a prefix, including its standbys, except those of lost nodes, followers,
 * and those that have left. */
static bool judge_prefix(const struct cluster *cluster, const struct map_placement *m,
                         const struct placement *p, const char *const *dir, uint64_t *keys,
                         struct judgement *j)
{
    const struct cluster_node *first = NULL;
    if (p->majority && map_primary(m) == NULL)
        return fail(j, p, "it has 'writes: majority', but had no primary in the end");
    for (int i = 0; i < m->replicas; i++) {
        const struct map_replica *r = &m->replica[i];
        const struct cluster_node *node = cluster_node(cluster, r->node);
        const char *where = node == NULL ? NULL : dir[node - cluster->node];
        char what[128];
        if (where == NULL || r->follows || (r->going && r->state == REPLICA_OUT))
            continue;
        if (!replica_is_ready(r) || r->going) {
            snprintf(what, sizeof what, "%s was still '%s' in the end", node->name,
                     replica_state_name(r->state));
            return fail(j, p, what);
        }
        struct copy a = {.node = first}, b = {.node = node};
        if (first == NULL)
            first = node;
        else if (!compare(cluster, p, &a, dir[first - cluster->node], &b, where, keys, j))
            return false;
    }
    return true;
}

/* Appends how many of the majority prefixes had a takeover or a handover. */
static void count_successions(const struct map *map, struct judgement *j)
{
    int prefixes = 0, succeeded = 0;
    size_t len = strlen(j->text);
    for (int i = 0; i < map->placements; i++) {
        const struct map_majority *m = &map->placement[i].majority;
        prefixes += m->active;
        succeeded += m->active && !m->founded;
    }
    if (prefixes > 0)
        snprintf(j->text + len, sizeof j->text - len,
                 "; the primary changed in %d of %d majority prefixes", succeeded, prefixes);
}

void replicas_judge_dirs(const struct cluster *cluster, const struct map *map,
                         const char *const *dir, struct judgements *out)
{
    struct judgement *j =
        judgements_add(out, "replicas", "all replicas of a prefix hold the same data");
    uint64_t keys = 0;
    bool same = true;
    for (int i = 0; i < map->placements && same; i++)
        same = judge_prefix(cluster, &map->placement[i], &cluster->placement[i], dir, &keys, j);
    if (!same)
        return;
    if (keys == 0) { /* nothing in this run was meant for two */
        out->n--;
        judgements_skip(out, "replicas", "no key has two surviving replicas");
        return;
    }
    j->verdict = VERDICT_HELD;
    snprintf(j->text, sizeof j->text, "%" PRIu64 " keys and their versions match between replicas",
             keys);
    count_successions(map, j);
}

void replicas_judge(const struct site *site, const assent *observer, struct judgements *out)
{
    const struct view *view = admin_view(observer);
    const char **dir = xcalloc((size_t)view->cluster->nodes, sizeof *dir);
    for (int i = 0; i < view->cluster->nodes; i++) {
        int node = site_node(site, view->cluster->node[i].name);
        if (node >= 0 && site_has(site, node))
            dir[i] = site->process[node].data_dir;
    }
    replicas_judge_dirs(view->cluster, view->map, dir, out);
    free(dir);
}

static void note(char *notes, const char *subject, const char *finding)
{
    const size_t len = strlen(notes);
    snprintf(notes + len, NOTES_BYTES - len, "; %s %s", subject, finding);
}

static void note_difference(struct verify *v, const struct verify_difference *d)
{
    char key[KEY_TEXT_MAX];
    note(v->arg, key_text(d->key, key), "differs");
}

static void note_unverified(struct verify *v, const char *participant, const char *why)
{
    (void)why;
    note(v->arg, participant, "was not verified");
}

void replicas_verify(const struct site *site, assent *observer, struct judgements *out)
{
    char notes[NOTES_BYTES] = "";
    struct verify v = {.db = observer,
                       .rate = UINT32_MAX,
                       .timeout_ms = VERIFY_MS,
                       .differs = note_difference,
                       .unverified = note_unverified,
                       .arg = notes};
    const struct cluster *cluster = admin_view(observer)->cluster;
    for (int i = 0; i < cluster->nodes; i++) {
        const int node = site_node(site, cluster->node[i].name);
        node_set_put(&v.failed, cluster->node[i].id, node < 0 || !site_has(site, node));
    }
    const bool finished = verify_run(&v);
    if (finished && v.counts.compared == 0) {
        judgements_skip(out, "verify", "no key has two readable replicas");
        return;
    }
    struct judgement *j =
        judgements_add(out, "verify", "all readable replicas return the same data");
    if (!finished) {
        snprintf(j->text, sizeof j->text, "no coordinator supplied the cluster map");
        return;
    }
    j->verdict = v.counts.differing == 0 ? VERDICT_HELD : VERDICT_FAILED;
    snprintf(j->text, sizeof j->text, "%" PRIu64 " keys compared%s", v.counts.compared, notes);
}
