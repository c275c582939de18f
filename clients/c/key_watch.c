#include "clients/c/key_watch.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/cluster/credentials.h"
#include "lib/cluster/keys.h"
#include "lib/system/file_stamp.h"
#include "lib/system/secret_mode.h"
#include "lib/system/text_file.h"
#include "lib/wire/armor.h"

/* The application may change its directory. Symbolic links stay unresolved, as they may change. */
void key_watch_init(struct key_watch *w, const char *path, const uint8_t key[NOISE_KEY_BYTES])
{
    struct writer whole = {0};
    if (path == NULL)
        return;
    char *dir = path[0] == '/' ? NULL : getcwd(NULL, 0);
    if (dir != NULL)
        writer_format(&whole, "%s/", dir);
    writer_raw(&whole, path, strlen(path) + 1);
    free(dir);
    w->path = (char *)whole.data;
    memcpy(w->key, key, sizeof w->key);
}

static bool load(const char *path, const struct cluster *cluster, const char *client,
                 struct noise_keypair *out)
{
    char why[1024];
    struct stat st;
    struct writer text = {0};
    bool good = text_file_read(path, CLUSTER_FILE_BYTES_MAX, "the key", &text, why, sizeof why);
    if (good && credentials_recognize(writer_view(&text))) {
        struct credentials *c = xcalloc(1, sizeof *c);
        good = stat(path, &st) == 0 && (secret_mode(st.st_mode) & CREDENTIALS_MODE_REFUSED) == 0 &&
               credentials_read(writer_view(&text), c) && strcmp(c->client, client) == 0 &&
               memcmp(c->cluster_id, cluster->id, CLUSTER_ID_BYTES) == 0;
        *out = c->keys;
        keypair_wipe(&c->keys);
        free(c);
    } else if (good) {
        good = key_file_load(path, out, why, sizeof why) == ASSENT_OK;
    }
    armor_wipe(&text);
    return good;
}

bool key_watch_poll(struct key_watch *w, const struct cluster *cluster, const char *client,
                    bool revoked, struct noise_keypair *out)
{
    const uint64_t stamp = file_stamp(w->path);
    if (stamp == 0 || stamp == w->stamp || !load(w->path, cluster, client, out))
        return false;
    const bool differs = memcmp(out->public, w->key, sizeof w->key) != 0;
    if (differs && !revoked &&
        !cluster_client_has_key(cluster_client_named(cluster, client), out->public))
        return false;
    w->stamp = stamp;
    memcpy(w->key, out->public, sizeof w->key);
    return differs;
}
