/* Finds the cluster file, the client and the key that the options of a handle stand for. */
#include "clients/c/admin.h"

#include <stdio.h>
#include <sys/stat.h>

#include "clients/c/error.h"
#include "clients/c/fetch.h"
#include "lib/cluster/keys.h"
#include "lib/system/file.h"
#include "lib/wire/armor.h"

#define WHY_BYTES          1024u
#define KEY_FILE_BYTES_MAX (1u << 20)

/* Reads a file, or the variable that CREDENTIALS_IN_VARIABLE stands for. */
static assent_status read_source(const char *source, struct writer *text)
{
    char why[WHY_BYTES];
    const char *value = secure_getenv(CREDENTIALS_VARIABLE);
    if (strcmp(source, CREDENTIALS_IN_VARIABLE) == 0 && value != NULL)
        writer_raw(text, value, strlen(value));
    else if (!file_read(source, CLUSTER_FILE_BYTES_MAX, "the cluster file", text, why, sizeof why))
        return error_set(ASSENT_CONFIG, "%s", why);
    return ASSENT_OK;
}

static assent_status read_credentials(const char *source, struct bytes text,
                                      struct credentials *out)
{
    struct stat st;
    if (stat(source, &st) == 0 && S_ISREG(st.st_mode) && (st.st_mode & (S_IRWXO | S_IWGRP)) != 0)
        return error_set(ASSENT_KEY_FILE,
                         "%s: other users can access these credentials (the mode is %04o): run: "
                         "chmod 600 %s",
                         source, st.st_mode & 07777, source);
    if (!credentials_read(text, out))
        return error_set(ASSENT_KEY_FILE,
                         "%s: the credentials are incomplete or damaged: copy the whole line again",
                         source);
    return ASSENT_OK;
}

static assent_status take_identity(const assent_options *options, const char *source,
                                   const struct credentials *c, struct admin_login *login)
{
    if (options->client != NULL && strcmp(options->client, c->client) != 0)
        return error_set(ASSENT_INVALID,
                         "%s holds the credentials of client %s, not %.32s: do not name a client, "
                         "or use that client's credentials",
                         source, c->client, options->client);
    memcpy(login->client, c->client, sizeof login->client);
    login->keys = c->keys;
    login->credentials = source;
    memcpy(login->datacenter, c->datacenter, sizeof login->datacenter);
    return ASSENT_OK;
}

/* Sets login->text and login->cluster, and with credentials also the identity. */
static assent_status load_cluster(const assent_options *options, struct admin_login *login)
{
    char why[WHY_BYTES];
    struct writer text = {0};
    assent_status status = read_source(login->source, &text);
    if (status == ASSENT_OK && credentials_recognize(writer_view(&text))) {
        struct credentials *c = xcalloc(1, sizeof *c);
        status = read_credentials(login->source, writer_view(&text), c);
        if (status == ASSENT_OK)
            status = take_identity(options, login->source, c, login);
        if (status == ASSENT_OK)
            status = fetch_cluster_file(c, login->source, login->timeout_ms, &login->text);
        keypair_wipe(&c->keys);
        free(c);
    } else if (status == ASSENT_OK) {
        login->text = blob_new(writer_view(&text));
    }
    armor_wipe(&text);
    if (status != ASSENT_OK)
        return status;
    login->cluster = cluster_parse(
        (const char *)login->text->data, login->text->len,
        login->credentials != NULL ? "the active cluster file" : login->source, why, sizeof why);
    return login->cluster != NULL ? ASSENT_OK : error_set(ASSENT_CONFIG, "%s", why);
}

/* Credentials can take the place of a key file, for use with a cluster file. */
static assent_status load_key_credentials(const assent_options *options, struct admin_login *login)
{
    char why[WHY_BYTES];
    struct stat st;
    struct writer text = {0};
    assent_status status = ASSENT_OK;
    if (stat(options->key_file, &st) == 0 && S_ISREG(st.st_mode) &&
        file_read(options->key_file, KEY_FILE_BYTES_MAX, "", &text, why, sizeof why) &&
        credentials_recognize(writer_view(&text))) {
        struct credentials *c = xcalloc(1, sizeof *c);
        status = read_credentials(options->key_file, writer_view(&text), c);
        if (status == ASSENT_OK)
            status = take_identity(options, options->key_file, c, login);
        keypair_wipe(&c->keys);
        free(c);
    }
    armor_wipe(&text);
    return status;
}

static assent_status find_client(const assent_options *options, struct admin_login *login)
{
    const struct cluster *cluster = login->cluster;
    const char *name = login->credentials != NULL ? login->client : options->client;
    if (name == NULL && cluster->clients != 1) {
        error_set(ASSENT_INVALID, "%s lists %d clients: say which one to connect as", login->source,
                  cluster->clients);
        error_set_cause(ADMIN_CAUSE_CLIENT_UNNAMED);
        return ASSENT_INVALID;
    }
    const struct cluster_client *client =
        name == NULL ? &cluster->client[0] : cluster_client_named(cluster, name);
    if (client == NULL)
        return error_set(ASSENT_CONFIG,
                         "%s lists no client \"%.32s\": add the client and its key to that file",
                         login->source, name);
    memcpy(login->client, client->name, sizeof login->client);
    return ASSENT_OK;
}

/* The datacenter of the credentials is only a preference, and may have been removed. */
static assent_status find_datacenter(const assent_options *options, struct admin_login *login)
{
    const char *name = options->datacenter != NULL ? options->datacenter : login->datacenter;
    for (int i = 0; i < login->cluster->datacenters; i++) {
        if (strcmp(login->cluster->datacenter[i], name) == 0) {
            memcpy(login->datacenter, login->cluster->datacenter[i], sizeof login->datacenter);
            return ASSENT_OK;
        }
    }
    login->datacenter[0] = '\0';
    return options->datacenter == NULL
               ? ASSENT_OK
               : error_set(ASSENT_INVALID, "%s lists no datacenter \"%.32s\"", login->source, name);
}

/* "<client>.key" beside the cluster file. */
static char *default_key_file(const char *cluster_file, const char *client)
{
    const char *slash = strrchr(cluster_file, '/');
    size_t folder = slash == NULL ? 0 : (size_t)(slash + 1 - cluster_file);
    size_t size = folder + strlen(client) + sizeof ".key";
    char *path = xmalloc(size);
    snprintf(path, size, "%.*s%s.key", (int)folder, cluster_file, client);
    return path;
}

static assent_status load_keys(const assent_options *options, struct admin_login *login)
{
    char why[WHY_BYTES];
    const struct cluster_client *client = cluster_client_named(login->cluster, login->client);
    char *path = options->key_file != NULL ? xstrdup(options->key_file)
                                           : default_key_file(login->source, login->client);
    assent_status status = ASSENT_OK;
    if (login->credentials == NULL)
        status = key_file_load(path, &login->keys, why, sizeof why);
    if (status != ASSENT_OK)
        error_set(status, "%s", why);
    else if (!cluster_client_has_key(client, login->keys.public))
        status = error_set(ASSENT_KEY_FILE,
                           "%s is not a key of the client %s in %s: add its public key to that "
                           "file, or specify the correct key file",
                           login->credentials != NULL ? login->credentials : path, login->client,
                           login->source);
    free(path);
    return status;
}

static assent_status begin(const assent_options *options, struct admin_login *login)
{
    *login = (struct admin_login){0};
    if (options != NULL) {
        login->source =
            options->cluster_file != NULL ? options->cluster_file : credentials_from_environment();
        login->timeout_ms = options->timeout_ms == 0 ? TXN_TIMEOUT_MS_DEFAULT : options->timeout_ms;
    }
    if (login->source == NULL)
        return error_set(ASSENT_INVALID, "no cluster file: set cluster_file in the options, or set "
                                         "the environment variable " CREDENTIALS_VARIABLE);
    if (credentials_recognize(bytes_of_text(login->source)))
        return error_set(ASSENT_INVALID,
                         "credentials were given in place of a file name: put them in a file, or "
                         "in the environment variable " CREDENTIALS_VARIABLE);
    return load_cluster(options, login);
}

assent_status admin_login_load(const assent_options *options, struct admin_login *login)
{
    assent_status status = begin(options, login);
    if (status == ASSENT_OK && login->credentials == NULL && options->key_file != NULL)
        status = load_key_credentials(options, login);
    if (status == ASSENT_OK)
        status = find_client(options, login);
    if (status == ASSENT_OK)
        status = find_datacenter(options, login);
    if (status == ASSENT_OK)
        status = load_keys(options, login);
    if (status != ASSENT_OK)
        admin_login_free(login);
    return status;
}

assent_status admin_load_cluster(const assent_options *options, struct cluster **out)
{
    struct admin_login login;
    const assent_status status = begin(options, &login);
    *out = login.cluster;
    login.cluster = NULL;
    admin_login_free(&login);
    return status;
}

void admin_login_free(struct admin_login *login)
{
    blob_unref(login->text);
    cluster_free(login->cluster);
    explicit_bzero(login, sizeof *login);
}
