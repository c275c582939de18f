#include "chaos/cluster/change.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/bytes.h"
#include "lib/system/file.h"

#define PATH_BYTES    4200
#define WORDS_MAX     12
#define INIT_MS       20000
#define AGAIN_US      300000 /* after an apply that failed */
#define LOOK_AGAIN_US 50000

struct change {
    struct site *site;
    bool has[SITE_NODES_MAX];
    struct placement *placement; /* in the order of the site's cluster */
    uint32_t count, asked, done;
    struct process apply; /* of `asked` */
    bool applies;
    uint64_t again_us;
    int tries;
};

struct change *change_new(struct site *site)
{
    struct change *c = xcalloc(1, sizeof *c);
    size_t n = (size_t)site->cluster->placements;
    c->site = site;
    for (int i = 0; i < site->first; i++)
        c->has[i] = true;
    c->placement = xcalloc(n, sizeof *c->placement);
    memcpy(c->placement, site->cluster->placement, n * sizeof *c->placement);
    return c;
}

void change_free(struct change *c)
{
    if (c == NULL)
        return;
    process_kill(&c->apply);
    free(c->placement);
    free(c);
}

/* ---- files and commands ---- */

/* Its path, by the number of the change. */
static bool write_file(const struct change *c, char path[PATH_BYTES])
{
    const struct site *s = c->site;
    struct cluster next = *s->cluster;
    struct writer text = {0};
    next.nodes = 0;
    next.node = xcalloc((size_t)s->nodes, sizeof *next.node);
    next.placement = c->placement;
    for (int i = 0; i < s->nodes; i++)
        if (c->has[i])
            next.node[next.nodes++] = s->cluster->node[i];
    wan_text(s->wan, &next, &text);
    free(next.node);
    snprintf(path, PATH_BYTES, "%.4000s/cluster.%u.yaml", s->dir, c->count);
    bool good = file_create(path, 0644, writer_view(&text)) ||
                (errno == EEXIST && file_replace(path, writer_view(&text)));
    if (!good)
        fprintf(stderr, "\nassent-chaos: %s: %s\n", path, strerror(errno));
    writer_free(&text);
    return good;
}

/* Starts an `assent` command; what it says goes to a log. */
static bool begin(const struct change *c, struct process *p, const char *const word[WORDS_MAX])
{
    char program[4096], log[PATH_BYTES], text[WORDS_MAX][PATH_BYTES];
    char *argv[WORDS_MAX + 2] = {program};
    for (int i = 0; i < WORDS_MAX && word[i] != NULL; i++) {
        snprintf(text[i], sizeof text[i], "%s", word[i]);
        argv[i + 1] = text[i];
    }
    *p = (struct process){.name = "assent"};
    snprintf(log, sizeof log, "%.4000s/changes.log", c->site->dir);
    return process_sibling("assent", program, sizeof program) && process_begin(p, argv, log);
}

/* ---- what the file shall have ---- */

/* Takes the key that `assent node init` has put into the file. */
static bool take_key(struct cluster_node *node, const char *path)
{
    char why[512];
    struct cluster *made = cluster_load(path, why, sizeof why);
    if (made == NULL)
        fprintf(stderr, "\nassent-chaos: %s\n", why);
    else
        memcpy(node->key[0], cluster_node(made, node->id)->key[0], NOISE_KEY_BYTES);
    node->keys = 1;
    node->lacks_key = made == NULL;
    cluster_free(made);
    return made != NULL;
}

/* Key and data directory of a node that is in the file. */
static bool make_node(struct change *c, int node)
{
    struct site *s = c->site;
    struct cluster_node *entry = &s->cluster->node[node];
    struct process *p = &s->process[node], make;
    char path[PATH_BYTES];
    entry->keys = 0;
    entry->lacks_key = true;
    c->has[node] = true;
    c->count++;
    bool good = write_file(c, path) &&
                begin(c, &make,
                      (const char *[WORDS_MAX]){"node", "init", "--cluster", path, entry->name}) &&
                process_wait(&make, INIT_MS) && take_key(entry, path);
    if (!good)
        fprintf(stderr, "\nassent-chaos: could not create %s; see %s/changes.log\n", entry->name,
                s->dir);
    snprintf(p->cluster_file, sizeof p->cluster_file, "%.4000s", path);
    s->presence[node] = NODE_HERE;
    return good;
}

bool change_join(struct change *c, int node)
{
    return make_node(c, node);
}

bool change_renew(struct change *c, int coordinator)
{
    struct cluster_node *entry = &c->site->cluster->node[coordinator];
    const char *dir = c->site->process[coordinator].data_dir;
    char lost[PATH_BYTES];
    snprintf(lost, sizeof lost, "%.4000s.lost", dir);
    if (rename(dir, lost) != 0) {
        fprintf(stderr, "\nassent-chaos: %s: %s\n", dir, strerror(errno));
        return false;
    }
    entry->replaced = true; /* its set_key is the lost one's already */
    return make_node(c, coordinator);
}

static void follow(struct placement *p, node_id node, bool follows)
{
    int n = 0;
    for (int i = 0; i < p->followers; i++)
        if (p->follower[i] != node)
            p->follower[n++] = p->follower[i];
    for (int i = 0; i < p->replicas; i++)
        follows &= p->replica[i] != node;
    if (follows)
        p->follower[n++] = node;
    p->followers = n;
}

static void hold(struct placement *p, node_id from, node_id to)
{
    int n = 0;
    bool has = to == 0;
    if (p->majority)
        memcpy(p->replica, p->ranked, sizeof p->replica);
    for (int i = 0; i < p->replicas; i++) {
        has |= p->replica[i] == to;
        if (p->replica[i] != from)
            p->replica[n++] = p->replica[i];
    }
    if (!has)
        p->replica[n++] = to;
    p->replicas = n;
    memcpy(p->ranked, p->replica, sizeof p->ranked);
    follow(p, to, false);
}

static node_id id_of(const struct change *c, int node)
{
    return node == CHANGE_NOBODY ? 0 : c->site->cluster->node[node].id;
}

void change_hold(struct change *c, const char *prefix, int from, int to)
{
    for (int i = 0; i < c->site->cluster->placements; i++)
        if (bytes_equal(c->placement[i].prefix, bytes_of_text(prefix)))
            hold(&c->placement[i], id_of(c, from), id_of(c, to));
    c->count++;
}

void change_follow(struct change *c, const char *prefix, int node, bool follows)
{
    for (int i = 0; i < c->site->cluster->placements; i++)
        if (bytes_equal(c->placement[i].prefix, bytes_of_text(prefix)))
            follow(&c->placement[i], id_of(c, node), follows);
    c->count++;
}

static void take_out(struct change *c, int node, int heir)
{
    for (int i = 0; i < c->site->cluster->placements; i++) {
        struct placement *p = &c->placement[i];
        follow(p, id_of(c, node), false);
        for (int k = 0; k < p->replicas; k++)
            if (p->replica[k] == id_of(c, node))
                hold(p, id_of(c, node), id_of(c, heir));
    }
    c->has[node] = false;
    c->count++;
}

void change_replace(struct change *c, int lost, int node)
{
    take_out(c, lost, node);
}

void change_leave(struct change *c, int node)
{
    c->site->presence[node] = NODE_LEAVING;
    take_out(c, node, CHANGE_NOBODY);
}

uint32_t change_count(const struct change *c)
{
    return c->count;
}

bool change_is_done(const struct change *c, uint32_t count)
{
    return c->done >= count;
}

/* ---- applying ---- */

/* From each datacenter in turn, as some may be cut off. */
static void apply(struct change *c)
{
    const struct site *s = c->site;
    char path[PATH_BYTES], first[PATH_BYTES], key[PATH_BYTES];
    const char *where = s->scenario->datacenter[c->tries++ % s->scenario->datacenters];
    snprintf(first, sizeof first, "%.4000s/cluster.yaml", s->dir);
    snprintf(key, sizeof key, "%.4000s/app.key", s->dir);
    const char *const word[WORDS_MAX] = {"apply", path, "--yes", "--cluster", first,
                                         "--key", key,  "--dc",  where};
    c->applies = write_file(c, path) && begin(c, &c->apply, word);
    c->asked = c->count;
    c->again_us = chaos_now_us() + AGAIN_US;
}

static void switch_off(struct site *s)
{
    for (int i = 0; i < s->nodes; i++) {
        if (s->presence[i] != NODE_LEAVING)
            continue;
        s->presence[i] = NODE_LEFT;
        s->ended_badly |= !process_stop_all(&s->process[i], 1);
    }
}

void change_tick(struct change *c)
{
    bool ended = c->applies && !process_alive(&c->apply);
    if (ended && c->apply.status == 0 && c->asked == c->count) {
        c->done = c->count;
        switch_off(c->site);
    }
    if (ended)
        c->applies = false;
    if (c->done == c->count || (c->asked == c->count && c->applies) || chaos_now_us() < c->again_us)
        return;
    process_kill(&c->apply); /* it waits for what is not wanted any more */
    apply(c);
}

bool change_finish(struct change *c, uint64_t bound_us)
{
    uint64_t end_us = chaos_now_us() + bound_us;
    for (change_tick(c); c->done != c->count && chaos_now_us() < end_us; change_tick(c))
        chaos_sleep_us(LOOK_AGAIN_US);
    if (c->done == c->count)
        return true;
    fprintf(stderr,
            "\n"
            "assent-chaos: the cluster did not reach the configuration in cluster.%u.yaml; see "
            "%s/changes.log\n",
            c->asked, c->site->dir);
    return false;
}
