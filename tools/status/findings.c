#include "tools/status/findings.h"

#include <inttypes.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>

#include "lib/base/version.h"
#include "tools/status/activity/bottlenecks.h"
#include "tools/status/databases.h"
#include "tools/status/databases/database_messages.h"
#include "tools/status/databases/places.h"

/* Older kernel headers lack these numbers. */
#ifndef FUSE_SUPER_MAGIC
#define FUSE_SUPER_MAGIC 0x65735546
#endif
#ifndef CIFS_SUPER_MAGIC
#define CIFS_SUPER_MAGIC 0xFF534D42
#define SMB2_SUPER_MAGIC 0xFE534D42
#endif

#define CLOCK_MS       250 /* beyond what the round trip leaves open */
#define DISK_LOW_BYTES (UINT64_C(256) << 20)
#define DISK_LOW_PART  10
#define STALLED_MS     5000u
#define SYNC_SLOW_US   20000u
#define SERVER_SLOW_US 250000u
#define SYNCS_COUNTED  20u /* fewer say nothing */
#define MIB            (1024u * 1024u)
#define ZFS_MAGIC      0x2fc12fc1

struct patient {
    json_t *all;
    const struct cluster *cluster;
    const struct cluster_state *state;
    const struct impairments *reported;
    const struct cluster_node *node; /* that is looked at */
    const struct node_state *own;
};

void findings_add(json_t *all, bool problem, const char *topic, const char *format, ...)
{
    char text[2048];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    for (char *c = text; *c != '\0'; c++) /* a file's name may be anything */
        if (*c < ' ' || *c > '~')
            *c = '?';
    json_array_append_new(all, json_pack("{s:s, s:s, s:s}", "level", problem ? "problem" : "advice",
                                         "topic", topic, "text", text));
}

static void look_at_version(const struct patient *p)
{
    if (p->own->version != NULL && strcmp(p->own->version, version_text) != 0)
        findings_add(p->all, false, "versions",
                     "%s runs %s, but this command is version %s: finish the upgrade",
                     p->node->name, p->own->version, version_text);
}

static void look_at_disk(const struct patient *p)
{
    uint64_t bytes = p->own->disk_bytes, left = p->own->disk_free_bytes;
    if (bytes > 0 && (left < DISK_LOW_BYTES || left < bytes / DISK_LOW_PART))
        findings_add(p->all, left < DISK_LOW_BYTES, "disks",
                     "%s has %" PRIu64 " of %" PRIu64
                     " MiB free, and will refuse writes when its disk is full: free disk space",
                     p->node->name, left / MIB, bytes / MIB);
    if (p->own->storage_stalled_ms >= STALLED_MS &&
        !impairments_affect(p->reported, IMPAIRMENT_HUNG_DISK, p->node->id))
        findings_add(p->all, true, "disks",
                     "the disk of %s has not answered for %" PRIu64
                     " s: check the kernel log on that machine, and stop the node so that the "
                     "cluster continues without it",
                     p->node->name, p->own->storage_stalled_ms / 1000);
}

static void look_at_server(const struct patient *p)
{
    const bool service = p->node->database.dialect == SQL_SERVICE;
    const uint64_t votes = p->own->own_votes, sum_us = p->own->own_votes_server_us;
    if (votes >= SYNCS_COUNTED && sum_us / votes >= SERVER_SLOW_US)
        findings_add(p->all, false, service ? "services" : "databases",
                     "the %s of %s takes %" PRIu64
                     " ms on average to prepare, while its transactions hold their locks: make it "
                     "faster, or raise 'connections' if they are all busy",
                     service ? "service" : "database", p->node->name, sum_us / votes / 1000);
}

static void look_at_syncs(const struct patient *p)
{
    const bool has_server = p->node->database.dialect != SQL_NONE;
    const uint64_t votes = has_server ? p->own->own_votes : p->own->recent_votes;
    const uint64_t sum_us = has_server ? p->own->own_votes_sync_us : p->own->recent_votes_sync_us;
    if (has_server)
        look_at_server(p);
    if (votes >= SYNCS_COUNTED && sum_us / votes >= SYNC_SLOW_US)
        findings_add(p->all, false, "syncs",
                     "%s takes %" PRIu64
                     " ms on average to make a vote durable (fsync), which delays each of its "
                     "commits: give it a faster or dedicated disk",
                     p->node->name, sum_us / votes / 1000);
}

static void look_at_file_system(const struct patient *p)
{
    static const char memory[] = "the data is gone when the machine stops: move it to a disk",
                      remote[] = "file locks and fsync are unreliable: move it to a local disk",
                      copies[] = "even overwriting needs free space: keep several hundred MiB free";
    static const struct {
        uint32_t magic;
        bool problem;
        const char *name, *why;
    } known[] = {
        {TMPFS_MAGIC, true, "tmpfs", memory},
        {RAMFS_MAGIC, true, "ramfs", memory},
        {NFS_SUPER_MAGIC, true, "NFS", remote},
        {CIFS_SUPER_MAGIC, true, "SMB", remote},
        {SMB2_SUPER_MAGIC, true, "SMB", remote},
        {V9FS_MAGIC, false, "9p", remote},
        {FUSE_SUPER_MAGIC, false, "FUSE", remote},
        {OVERLAYFS_SUPER_MAGIC, false, "overlayfs",
         "the data is deleted with the container: mount a volume"},
        {BTRFS_SUPER_MAGIC, false, "btrfs", copies},
        {ZFS_MAGIC, false, "ZFS", copies},
    };
    for (size_t i = 0; i < sizeof known / sizeof known[0]; i++)
        if (known[i].magic == p->own->file_system)
            findings_add(p->all, known[i].problem, "file systems",
                         "the data directory of %s is on %s, where %s", p->node->name,
                         known[i].name, known[i].why);
}

static void look_at_process(const struct patient *p)
{
    uint64_t clients = p->own->clients_max, mode = p->own->key_mode;
    if (clients > 0 && clients < CONNECTIONS_MAX)
        findings_add(p->all, false, "limits",
                     "%s may open files for %" PRIu64 " clients only, not %u: raise its hard limit "
                     "(LimitNOFILE= of systemd, ulimit -Hn)",
                     p->node->name, clients, CONNECTIONS_MAX);
    if (!p->own->has.key_mode)
        return;
    if (mode == 0)
        findings_add(
            p->all, true, "keys",
            "%s cannot read its node.key any more, so its next start will fail: put it back",
            p->node->name);
    else if ((mode & 077) != 0)
        findings_add(p->all, true, "keys",
                     "node.key of %s has mode %04o, so other users can access it and the node's "
                     "next start will fail: run chmod 600",
                     p->node->name, (unsigned)mode);
}

static bool is_reported_as_cut(const struct patient *p, node_id other)
{
    for (size_t i = 0; i < p->reported->n; i++) {
        const struct impairment *it = &p->reported->item[i];
        int ends = node_set_has(&it->ends, p->node->id) + node_set_has(&it->ends, other);
        if (it->cause == IMPAIRMENT_CUT_LINK && ends >= (it->observer != 0 ? 2 : 1))
            return true;
    }
    return false;
}

/* Its clock is wrong if it differs from those of most coordinators. */
static void look_at_peers(const struct patient *p)
{
    const struct cluster *c = p->cluster;
    uint32_t patience_ms =
        c->lease_ms < c->in_doubt_timeout_ms ? c->lease_ms : c->in_doubt_timeout_ms;
    int differing = 0;
    int64_t off_ms = 0;
    for (int i = 0; i < c->nodes; i++) {
        const struct cluster_node *other = &c->node[i];
        if (other == p->node || other->role != ROLE_COORDINATOR)
            continue;
        bool once = p->node->role == ROLE_PARTICIPANT || other < p->node;
        const struct node_row *row = node_row_of(&p->own->peer, other->id);
        if (row == NULL) {
            if (once && p->state->node[i].answered && !is_reported_as_cut(p, other->id))
                findings_add(p->all, true, "round trips",
                             "%s and %s both run but cannot reach each other: look for "
                             "peer.unreachable and peer.refused in their logs",
                             p->node->name, other->name);
            continue;
        }
        const int64_t rtt_us = row->peer.rtt_us, ahead_ms = row->peer.ahead_ms;
        if (llabs(ahead_ms) > CLOCK_MS + rtt_us / 2000) {
            differing++;
            off_ms = -ahead_ms;
        }
        if (once && rtt_us / 1000 > patience_ms / 2)
            findings_add(p->all, false, "round trips",
                         "%s and %s are %lld ms apart: fix the link, or set in-doubt-timeout and "
                         "lease to more than twice that",
                         p->node->name, other->name, (long long)rtt_us / 1000);
    }
    if (differing > c->coordinators / 2)
        findings_add(
            p->all, llabs(off_ms) > c->clock_ahead_ms / 2, "clocks",
            "the clock of %s is %.1f s %s most coordinators' clocks: synchronize it with NTP",
            p->node->name, (double)llabs(off_ms) / 1000, off_ms > 0 ? "ahead of" : "behind");
}

static void look_at_layout(json_t *all, const struct cluster *c)
{
    int in[DATACENTERS_MAX] = {0};
    if (c->coordinators == 1) {
        findings_add(all, false, "layout",
                     "nothing can commit while the only coordinator is down: add two more with "
                     "'assent node add "
                     "NAME=ADDRESS NAME=ADDRESS --datacenter DC,DC --role coordinator'");
        return;
    }
    for (const struct cluster_node *node = c->node; node < c->node + c->nodes; node++)
        if (node->role == ROLE_COORDINATOR && ++in[node->datacenter] == c->coordinators / 2 + 1 &&
            c->datacenters > 1)
            findings_add(
                all, false, "layout",
                "a majority of the coordinators is in %s, and would be lost with it: "
                "spread them over three datacenters with 'assent node replace NAME=ADDRESS "
                "--datacenter DC'",
                c->datacenter[node->datacenter]);
}

static bool lacks_standby(const struct cluster_state *, const struct database_state *d)
{
    return d->standbys == 0;
}

/* The participant with the database's name is presumably the nearest to its server. */
static bool has_distant_owner(const struct cluster_state *state, const struct database_state *d)
{
    return strcmp(cluster_state_named(state, d->name)->datacenter, d->owner->datacenter) != 0;
}

/* Returns a new list of the databases that pass the test, or NULL if none does. */
static char *databases_with(const struct cluster_state *state,
                            bool (*test)(const struct cluster_state *,
                                         const struct database_state *))
{
    const char **name = xcalloc(state->nodes + 1, sizeof *name);
    struct database_state d;
    struct writer list = {0};
    size_t n = 0;
    EACH_NODE (node, state)
        if (database_state_of(state, node->id, &d) && test(state, &d))
            name[n++] = d.name;
    places_write_names(&list, name, n);
    if (n > 0)
        writer_u8(&list, 0);
    free(name);
    return (char *)list.data;
}

static void advise_standby(json_t *all, const char *database)
{
    findings_add(all, false, "databases",
                 "if the participant %s fails, its prepared transactions keep their locks: add a "
                 "standby with 'assent node add NAME=ADDRESS --datacenter DC --standby-of %s'",
                 database, database);
}

static void look_at_standbys(json_t *all, const struct cluster_state *state)
{
    struct database_state d;
    int lacking = 0;
    EACH_NODE (node, state)
        lacking += database_state_of(state, node->id, &d) && lacks_standby(state, &d);
    EACH_NODE (node, state)
        if (lacking < PLACES_MANY && database_state_of(state, node->id, &d) &&
            lacks_standby(state, &d))
            advise_standby(all, d.name);
    char *many = lacking < PLACES_MANY ? NULL : databases_with(state, lacks_standby);
    char *distant = databases_with(state, has_distant_owner);
    if (many != NULL)
        findings_add(all, false, "databases",
                     "%s have no standby, so their prepared transactions keep their locks if a "
                     "participant fails: add standbys with 'assent node add' and --standby-of",
                     many);
    if (distant != NULL)
        findings_add(
            all, false, "databases",
            "a standby in another datacenter owns %s, and is probably far from the server, "
            "which slows every commit: run 'assent database move --back'",
            distant);
    free(many);
    free(distant);
}

static void look_at_load(json_t *all, const struct cluster_state *state)
{
    json_t *bottlenecks = bottlenecks_json(state);
    for (size_t i = 0; i < json_array_size(bottlenecks); i++)
        findings_add(all, true, "load", "%s",
                     json_string_value(json_object_get(json_array_get(bottlenecks, i), "text")));
    json_decref(bottlenecks);
}

void findings_of_nodes(json_t *all, const struct cluster_state *state,
                       const struct impairments *reported)
{
    const struct cluster *cluster = state->view->cluster;
    uint64_t lead_ms = 0;
    for (int i = 0; i < cluster->nodes; i++) {
        const struct patient p = {all,      cluster,           state,
                                  reported, &cluster->node[i], &state->node[i]};
        if (!p.own->answered)
            continue;
        look_at_version(&p);
        look_at_disk(&p);
        look_at_syncs(&p);
        look_at_file_system(&p);
        look_at_process(&p);
        look_at_peers(&p);
        if (lead_ms == 0)
            lead_ms = p.own->timestamps_ahead_ms;
    }
    if (lead_ms > 0)
        findings_add(all, true, "clocks", FINDINGS_TIMESTAMPS_AHEAD, (double)lead_ms / 1000);
    look_at_standbys(all, state);
    look_at_load(all, state);
    look_at_layout(all, cluster);
}

void findings_of_databases(json_t *all, const struct cluster_state *state, const char *receipts)
{
    struct database_message *messages = database_messages_find(state, receipts, false);
    for (const struct database_message *m = messages; m->text != NULL; m++)
        findings_add(all, m->is_problem, m->of_service ? "services" : "databases", "%s", m->text);
    database_messages_free(messages);
}
