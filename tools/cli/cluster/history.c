#include "tools/cli/cluster/history.h"

#include <stdio.h>
#include <string.h>

#include "clients/c/admin.h"
#include "lib/protocol/map_history.h"
#include "lib/protocol/causes/stored_text.h"

static struct blob *fetch_history(const struct change *c)
{
    struct blob *history = NULL;
    return admin_history(c->db, 0, &history) == ASSENT_OK ? history : NULL;
}

/* Searches the maps whose numbers are above `after`. */
static bool mentions(const struct blob *history, uint32_t after, const char *word)
{
    struct map_change change;
    bool found = false;
    struct reader r = reader_of(blob_bytes(history));
    while (!found && map_history_next(&r, &change))
        found = change.number > after && stored_mentions(change.text, word);
    return found;
}

bool history_mentions(const struct change *c, const char *word)
{
    struct blob *history = fetch_history(c);
    const bool found = mentions(history, 0, word);
    blob_unref(history);
    return found;
}

bool history_has_removal(const struct change *c, const char *name, uint32_t after)
{
    static const char *const kinds[] = {"participant", "coordinator", "datacenter"};
    char phrase[128];
    struct blob *history = fetch_history(c);
    bool found = false;
    for (size_t i = 0; !found && i < sizeof kinds / sizeof kinds[0]; i++) {
        snprintf(phrase, sizeof phrase, "removes %s %.64s", kinds[i], name);
        found = mentions(history, after, phrase);
    }
    blob_unref(history);
    return found;
}

bool history_has_retired_key(const struct change *c, const struct cluster_node *node)
{
    char hex[2 * 4 + 1], phrase[128];
    struct blob *history = fetch_history(c);
    bool found = false;
    for (int i = 0; !found && i < node->keys; i++) {
        bytes_hex(bytes_of(node->key[i], 4), hex);
        snprintf(phrase, sizeof phrase, "removes key %s... of %s %.64s", hex, role_name(node->role),
                 node->name);
        found = mentions(history, 0, phrase);
    }
    blob_unref(history);
    return found;
}
