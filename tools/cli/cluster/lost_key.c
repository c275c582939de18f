#include "tools/cli/cluster/lost_key.h"

#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/cluster_key.h"

static bool find_in(const char *path, const struct cluster *c, const char *name,
                    struct cluster_node *out)
{
    char why[512];
    const struct cluster_node *node = cluster_node_named(c, name);
    struct cluster *earlier = cluster_load(path, why, sizeof why);
    const struct cluster_node *was = earlier == NULL ? NULL : cluster_node_named(earlier, name);
    const bool same = node != NULL && was != NULL && was->id == node->id &&
                      was->role == node->role && earlier->epoch == c->epoch &&
                      memcmp(earlier->id, c->id, sizeof c->id) == 0;
    if (same)
        *out = *was;
    cluster_free(earlier);
    return same;
}

bool lost_key_find_earlier(const struct cluster *c, const char *path, const char *name,
                           struct cluster_node *out)
{
    char next_to[PATH_MAX], *copy = xstrdup(path);
    const char *environment = getenv("ASSENT_CLUSTER");
    snprintf(next_to, sizeof next_to, "%s/cluster.yaml", dirname(copy));
    free(copy);
    return (environment != NULL && find_in(environment, c, name, out)) ||
           find_in(next_to, c, name, out) || find_in("cluster.yaml", c, name, out);
}

static bool rewrite(struct writer *text, const char *name, const uint8_t key[NOISE_KEY_BYTES])
{
    struct writer next = {0};
    if (!cluster_key_put_lost(writer_view(text), name, key, &next))
        return false;
    writer_free(text);
    *text = next;
    return true;
}

/* The first key of an id never changes, so even an outdated file has the right one. */
bool lost_key_correct(struct writer *text, const char *path, const char *name)
{
    uint8_t first[NOISE_KEY_BYTES];
    struct cluster_node earlier;
    char why[512];
    const int entries = cluster_key_find_lost(writer_view(text), name, first);
    bool changed = entries > 2 && rewrite(text, name, first);
    if (entries == 0)
        return false;
    struct cluster *c =
        cluster_parse_keyless((const char *)text->data, text->len, path, why, sizeof why);
    if (c != NULL && lost_key_find_earlier(c, path, name, &earlier) &&
        memcmp(earlier.set_key, first, sizeof first) != 0)
        changed |= rewrite(text, name, earlier.set_key);
    cluster_free(c);
    return changed;
}
