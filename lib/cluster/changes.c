#include "lib/cluster/changes.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/plan.h"
#include "lib/cluster/write.h"
#include "lib/protocol/causes/stored_text.h"
#include "lib/protocol/sql/candidate.h"

#define PREFIXES_NAMED 3
#define LEFT_OUT_BYTES 32u /* "and 1234567 more changes" */

struct lines {
    struct writer *out;
    int left_out;
};

static void line(struct lines *l, const char *text)
{
    size_t len = strlen(text);
    if (l->left_out > 0 || l->out->len + len + 1 + LEFT_OUT_BYTES > MAP_CHANGE_TEXT_MAX) {
        l->left_out++;
        return;
    }
    if (l->out->len > 0)
        writer_u8(l->out, '\n');
    writer_raw(l->out, text, len);
}

static void lines_end(struct lines *l)
{
    char text[LEFT_OUT_BYTES];
    if (l->left_out == 0)
        return;
    int n = snprintf(text, sizeof text, "\nand %d more changes", l->left_out);
    writer_raw(l->out, text, (size_t)n);
}

static const char *verb(const struct map_replica *r)
{
    switch (r->state) {
    case REPLICA_OUT:
        return replica_has_left(r) ? "has left" : "is out of";
    case REPLICA_COPYING:
        return "copies";
    case REPLICA_JOINING:
        return "joins";
    case REPLICA_LEAVING:
        return "leaves";
    case REPLICA_FOLLOWING:
        return r->member ? "is a standby of" : "follows";
    case REPLICA_FULL:
        break;
    }
    return r->member ? "is the primary of" : "is full in";
}

static bool changes(const struct map *before, const struct map_replica *r, int placement)
{
    const struct map_replica *was = map_replica(before, placement, r->node);
    return was != NULL && (was->state != r->state || was->member != r->member);
}

/* One sentence for all prefixes, from this one on, that went the same way at the node. */
static void say_replica(struct lines *l, const struct cluster *now, const struct map *before,
                        const struct map *after, int placement, const struct map_replica *first)
{
    const struct cluster_node *node = cluster_node(now, first->node);
    char text[384];
    int named = 0,
        n = snprintf(text, sizeof text, "%s %s", node == NULL ? "?" : node->name, verb(first));
    for (int p = placement; p < after->placements; p++) {
        const struct map_replica *r = map_replica(after, p, first->node);
        if (r == NULL || !changes(before, r, p) || verb(r) != verb(first))
            continue;
        if (named++ < PREFIXES_NAMED)
            n += snprintf(text + n, sizeof text - (size_t)n, "%s%s", named == 1 ? " " : ", ",
                          cluster_word_prefix(now->placement[p].prefix).text);
    }
    if (named > PREFIXES_NAMED)
        snprintf(text + n, sizeof text - (size_t)n, " and %d more", named - PREFIXES_NAMED);
    line(l, text);
}

static void say_replicas(struct lines *l, const struct cluster *now, const struct map *before,
                         const struct map *after)
{
    uint16_t said[NODES_MAX + 1] = {0}; /* by node, a bit for each verb */
    for (int p = 0; p < after->placements; p++) {
        for (int i = 0; i < after->placement[p].replicas; i++) {
            const struct map_replica *r = &after->placement[p].replica[i];
            unsigned place = replica_has_left(r) ? 7 : r->state;
            uint16_t bit = (uint16_t)(1u << (r->member && replica_is_ready(r) ? place + 8 : place));
            if (!changes(before, r, p) || (said[r->node] & bit) != 0)
                continue;
            said[r->node] |= bit;
            say_replica(l, now, before, after, p, r);
        }
    }
}

static void say_pauses(struct lines *l, const struct cluster *now, const struct map *before,
                       const struct map *after)
{
    char text[128];
    for (int p = 0; p < after->placements; p++) {
        const struct map_majority *was = &before->placement[p].majority;
        const struct map_majority *is = &after->placement[p].majority;
        if (was->paused == is->paused || was->active != is->active || was->term != is->term)
            continue;
        snprintf(text, sizeof text, "%s %s", cluster_word_prefix(now->placement[p].prefix).text,
                 is->paused ? "pauses for a planned change" : "resumes without a change");
        line(l, text);
    }
}

static void say_owners(struct lines *l, const struct cluster *now, const struct map *before,
                       const struct map *after)
{
    char text[4 * NAME_BYTES_MAX];
    EACH_CANDIDATE (each, after) {
        const struct cluster_node *is = cluster_node(now, each->node);
        if (each->term == 0 || is == NULL || !map_is_standby(before, each->node))
            continue;
        snprintf(text, sizeof text, "%s " STORED_TAKEOVER " %s", is->name,
                 cluster_database_name(is));
        line(l, text);
    }
}

void cluster_changes(const struct cluster *now, const struct cluster *next,
                     const struct map *before, const struct map *after, struct writer *out)
{
    struct lines l = {.out = out};
    if (next == NULL) {
        say_owners(&l, now, before, after);
        say_replicas(&l, now, before, after);
        say_pauses(&l, now, before, after);
    } else {
        struct cluster_difference *difference = cluster_compare(now, next);
        for (int i = 0; difference[i].text[0] != '\0'; i++)
            line(&l, difference[i].text);
        free(difference);
    }
    lines_end(&l);
}
