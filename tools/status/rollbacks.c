#include "tools/status/rollbacks.h"

#include <stdlib.h>

#include "lib/cluster/write.h"
#include "lib/system/utc.h"
#include "tools/status/majority.h"
#include "tools/status/readiness.h"

#define PREFIXES_NAMED 8

static struct rollback rollback_of(const struct node_state *node)
{
    return (struct rollback){.stage = (enum rollback_stage)node->rolled_back,
                             .map = (uint32_t)node->rolled_back_map,
                             .from_ms = node->rolled_back_from_ms,
                             .to_ms = node->rolled_back_to_ms};
}

static bool is_intact(const void *answers, const struct map_replica *r)
{
    const struct cluster_state *a = answers;
    const struct node_state *node = cluster_state_node(a, r->node);
    const struct rollback rollback = rollback_of(node);
    return node->reachable && rollback.stage != ROLLBACK_QUARANTINED &&
           !rollback_spoils(&rollback, r);
}

static bool has_intact_copy(const struct cluster_state *a, int placement)
{
    const struct map_placement *p = &a->view->map->placement[placement];
    uint32_t incomplete = 0;
    for (int i = 0; i < p->replicas; i++)
        incomplete |= (uint32_t)!readiness_is_complete(a, p->replica[i].node, placement) << i;
    return rollback_has_intact_copy(p, incomplete, is_intact, a);
}

/* Whether the primary is intact, but cannot let a standby return. */
static bool lacks_majority(const struct cluster_state *a, const struct map_placement *p)
{
    const struct map_replica *primary = map_primary(p);
    int intact = 0;
    for (const struct map_replica *r = p->replica; r < p->replica + p->replicas; r++)
        intact += r->member && is_intact(a, r);
    return primary != NULL && is_intact(a, primary) && intact <= map_members(p) / 2;
}

/* Whether a takeover is under way, and too few intact members have a complete copy. */
static bool is_stuck(const struct cluster_state *a, int placement)
{
    const struct map_placement *p = &a->view->map->placement[placement];
    const struct map_replica *primary = map_primary(p);
    int complete = 0;
    for (const struct map_replica *r = p->replica; r < p->replica + p->replicas; r++)
        complete += r->member && r->state > REPLICA_COPYING && is_intact(a, r) &&
                    (r == primary || readiness_is_complete(a, r->node, placement));
    return primary != NULL && majority_is_taking_over(a, primary->node, placement) &&
           complete <= map_members(p) / 2;
}

static void find_prefixes(const struct cluster_state *a, struct node_rollback *r)
{
    const struct cluster *cluster = a->view->cluster;
    r->prefix = xcalloc((size_t)cluster->placements + 1, sizeof *r->prefix);
    for (int i = 0; i < cluster->placements; i++) {
        const struct map_placement *p = &a->view->map->placement[i];
        const struct map_replica *own = map_replica(a->view->map, i, r->node->id);
        if (own != NULL && own->member && r->rollback.stage == ROLLBACK_QUARANTINED &&
            lacks_majority(a, p))
            r->minority = &cluster->placement[i];
        if (own != NULL && own->member && is_stuck(a, i))
            r->stuck = &cluster->placement[i];
        if (own == NULL || !rollback_spoils(&r->rollback, own) || has_intact_copy(a, i))
            continue;
        r->prefix[r->prefixes++] = cluster->placement[i].prefix;
        r->lacks_older |= rollback_complete_ms(&r->rollback, p, own) < r->rollback.from_ms;
        for (int k = 0; k < p->replicas; k++)
            r->has_others |= &p->replica[k] != own && !replica_has_left(&p->replica[k]);
    }
}

static void say_participant(const struct cluster_state *a, struct node_rollback *r,
                            struct writer *text)
{
    const bool external = r->node->database.dialect != SQL_NONE;
    find_prefixes(a, r);
    r->needs_operator = r->prefixes > 0 || external;
    if (r->stuck != NULL)
        writer_format(text,
                      "The takeover of %s may need commits that it has lost: start the other "
                      "members, and if the takeover does not finish, run 'assent failover'%s",
                      cluster_word_prefix(r->stuck->prefix).text, r->needs_operator ? ". " : "");
    else if (r->minority != NULL)
        writer_format(text,
                      "It cannot return while %s has no intact majority: start the other members, "
                      "or convert the prefix with 'assent prefix set --writes all'%s",
                      cluster_word_prefix(r->minority->prefix).text, r->needs_operator ? ". " : "");
    else if (!r->needs_operator)
        writer_format(text,
                      "It copies its prefixes from the other replicas, and returns automatically");
    for (int i = 0; i < r->prefixes && i < PREFIXES_NAMED; i++)
        writer_format(text, "%s%s", i == 0 ? "It refuses " : ", ",
                      cluster_word_prefix(r->prefix[i]).text);
    if (r->prefixes > PREFIXES_NAMED)
        writer_format(text, " and %d more prefixes", r->prefixes - PREFIXES_NAMED);
    if (r->prefixes > 0)
        writer_format(text, ", because no other responding replica has those commits. ");
    if (r->lacks_older)
        writer_format(text, "It came into sync only after the snapshot, so older commits, and even "
                            "all keys, may be missing too. ");
    if (r->has_others)
        writer_format(text, "Other replicas may have more: first start them, and promote a "
                            "follower or standby with 'assent failover'. ");
    if (external)
        writer_format(text,
                      "It refuses transactions, because it may have lost votes and outcomes. ");
}

static void say_coordinator(const struct cluster_state *a, struct node_rollback *r,
                            struct writer *text)
{
    const struct cluster *cluster = a->view->cluster;
    int others = 0;
    for (int i = 0; i < cluster->coordinators; i++)
        others += cluster_state_node(a, cluster->coordinator[i])->rolled_back == 0;
    r->needs_operator = others <= cluster->coordinators / 2;
    if (r->needs_operator)
        writer_format(text,
                      "It counts toward no quorum, and no intact majority is left to readmit it. ");
    else
        writer_format(text,
                      "It counts toward no quorum, and returns automatically when %d intact "
                      "coordinators are running",
                      cluster->coordinators / 2 + 1);
}

static void say_rolled_back(const struct cluster_state *a, struct node_rollback *r,
                            struct writer *text)
{
    char time[UTC_TEXT];
    writer_format(text, "the disk of %s was restored to an older state, and is missing records ",
                  r->node->name);
    if (r->rollback.from_ms != 0)
        writer_format(text, "from %s ", utc_text(r->rollback.from_ms, time));
    writer_format(text, "up to %s. ", utc_text(r->rollback.to_ms, time));
    (r->node->role == ROLE_COORDINATOR ? say_coordinator : say_participant)(a, r, text);
    r->facts = (int)text->len;
    if (r->needs_operator)
        writer_format(text, "To continue without those records, run 'assent accept-loss %s'",
                      r->node->name);
}

struct node_rollback node_rollback_of(const struct cluster_state *state, const char *name)
{
    struct node_rollback r = {.node = cluster_node_named(state->view->cluster, name)};
    struct writer text = {0};
    const struct node_state *own = cluster_state_named(state, name);
    if (r.node == NULL || !own->reachable)
        return r;
    r.rollback = rollback_of(own);
    r.unconfirmed = r.node->role == ROLE_PARTICIPANT && own->unconfirmed != 0;
    if (r.rollback.stage != ROLLBACK_OVER)
        say_rolled_back(state, &r, &text);
    else if (r.unconfirmed)
        writer_format(&text,
                      "%s serves only eventual reads, because it has not reached a majority of the "
                      "coordinators since it started. Start them, or, if you know that its data "
                      "directory is current, run 'assent accept-loss %s'",
                      name, name);
    if (text.len > 0)
        writer_u8(&text, 0);
    r.text = (char *)text.data;
    return r;
}

void node_rollback_free(struct node_rollback *r)
{
    free(r->prefix);
    free(r->text);
    *r = (struct node_rollback){0};
}
