#include "clients/c/open.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clients/c/room.h"
#include "lib/base/version.h"
#include "lib/cluster/keys.h"
#include "lib/system/process.h"

const char *assent_library_version(void)
{
    return version_text;
}

static void derive_data_key(assent *db, const struct noise_keypair *keys)
{
    const struct bytes part[] = {bytes_of_text("assent data key"),
                                 bytes_of(keys->secret, NOISE_KEY_BYTES)};
    db->data_key = hash_of(part, 2);
}

/* Takes over the cluster. */
static assent *handle_new(const struct admin_login *login, struct cluster *cluster)
{
    assent *db = xcalloc(1, sizeof *db);
    db->pid = getpid();
    db->timeout_ms = login->timeout_ms == 0 ? TXN_TIMEOUT_MS_DEFAULT : login->timeout_ms;
    db->cluster = cluster;
    memcpy(db->client, login->client, sizeof db->client);
    for (int i = 0; i < cluster->datacenters; i++) {
        if (strcmp(cluster->datacenter[i], login->datacenter) == 0) {
            db->datacenter = i;
            db->place = cluster->datacenter[i];
        }
    }
    db->clock.ahead_ms_max = cluster->clock_ahead_ms / 2;
    memcpy(db->key, login->keys.public, sizeof db->key);
    derive_data_key(db, &login->keys);
    return db;
}

assent_status open_handle(assent **out, const assent_options *options, struct noise_keypair *keys)
{
    struct admin_login login;
    *out = NULL;
    process_fill_standard();
    assent_status status = error_if_no_memory(0);
    if (status == ASSENT_OK)
        status = room_for_descriptors();
    if (status == ASSENT_OK)
        status = admin_login_load(options, &login);
    if (status != ASSENT_OK)
        return status;
    *out = handle_new(&login, login.cluster);
    login.cluster = NULL;
    *keys = login.keys;
    key_watch_init(&(*out)->key_watch, login.key_path, keys->public);
    admin_login_free(&login);
    return status;
}

assent_status open_handle_as(assent **out, const struct admin_login *login, struct bytes text)
{
    char why[1024];
    struct cluster *cluster =
        cluster_parse((const char *)text.data, text.len, "the cluster file", why, sizeof why);
    if (cluster == NULL)
        return error_set(ASSENT_CONFIG, "%s", why);
    *out = handle_new(login, cluster);
    return ASSENT_OK;
}

static bool new_keys(void *arg, struct noise_keypair *out)
{
    assent *db = arg;
    const bool found = key_watch_poll(&db->key_watch, handle_view(db)->cluster, db->client,
                                      engine_revoked(db->engine) != NULL, out);
    if (found)
        derive_data_key(db, out);
    return found;
}

void open_engine(assent *db, uv_loop_t *loop, struct noise_keypair *keys, bool stays)
{
    struct engine_config config = {
        db->cluster, *keys, db->client, db->datacenter, db->place, &db->clock, stays, new_keys, db};
    keypair_wipe(keys);
    db->engine = engine_new(loop, &config);
    keypair_wipe(&config.keys);
    groups_init(&db->groups, db->engine);
}

void open_free(assent *db)
{
    combiner_free(&db->groups.combiner);
    engine_free(db->engine);
    free(db->key_watch.path);
    cluster_free(db->cluster);
    explicit_bzero(&db->data_key, sizeof db->data_key);
    free(db);
}
