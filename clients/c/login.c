/* Finds the cluster file, the client and the key that the options of a handle stand for. */
#include "clients/c/admin.h"

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "clients/c/error.h"
#include "clients/c/fetch.h"
#include "lib/cluster/keys.h"
#include "lib/system/secret_mode.h"
#include "lib/system/text_file.h"
#include "lib/wire/armor.h"

#define WHY_BYTES 1024u

static bool in_variable(const char *source)
{
    return strcmp(source, CREDENTIALS_IN_VARIABLE) == 0;
}

/* Reads a file, or the variable that CREDENTIALS_IN_VARIABLE stands for. */
static assent_status read_source(const char *source, struct writer *text)
{
    char why[WHY_BYTES];
    const char *value = secure_getenv(CREDENTIALS_VARIABLE);
    const bool named = value != NULL && strcmp(source, value) == 0;
    if (in_variable(source) && value != NULL) {
        writer_raw(text, value, strlen(value));
        if (!text_file_accept(source, text, why, sizeof why))
            return error_set(ASSENT_CONFIG, "%s", why);
    } else if (!text_file_read(source, CLUSTER_FILE_BYTES_MAX,
                               named ? "the credentials in " CREDENTIALS_VARIABLE
                                     : "the cluster file",
                               text, why, sizeof why)) {
        return error_set(ASSENT_CONFIG, "%s%s", why,
                         named && text->len == 0 ? ". " CREDENTIALS_IF_LOST : "");
    }
    return ASSENT_OK;
}

static assent_status read_credentials(const char *source, struct bytes text,
                                      struct credentials *out)
{
    struct stat st;
    if (stat(source, &st) == 0 && S_ISREG(st.st_mode) &&
        (secret_mode(st.st_mode) & CREDENTIALS_MODE_REFUSED) != 0)
        return error_set(ASSENT_KEY_FILE,
                         "%s: other users can access these credentials (the mode is %04o): run: "
                         "chmod 600 %s%s",
                         source, st.st_mode & 07777, source, secret_mode_advice(st.st_mode));
    if (credentials_read(text, out))
        return ASSENT_OK;
    const char *wrapping = credentials_wrapping(text);
    return error_set(ASSENT_KEY_FILE, "%s: %s", source,
                     wrapping != NULL
                         ? wrapping
                         : "the credentials are incomplete or damaged: copy the whole line again");
}

static assent_status take_identity(const assent_options *options, const char *source,
                                   const struct credentials *c, struct admin_login *login)
{
    if (options->client != NULL && strcmp(options->client, c->client) != 0)
        return error_set(ASSENT_INVALID,
                         "%s holds the credentials of client %s, not %.32s: do not name a client "
                         "(--client, ASSENT_CLIENT), or use that client's credentials",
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
    if (status == ASSENT_OK &&
        (in_variable(login->source) || credentials_recognize(writer_view(&text)))) {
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
    const char *wrapping =
        login->cluster == NULL ? credentials_wrapping(blob_bytes(login->text)) : NULL;
    if (wrapping != NULL)
        return error_set(ASSENT_CONFIG, "%s: %s", login->source, wrapping);
    return login->cluster != NULL ? ASSENT_OK : error_set(ASSENT_CONFIG, "%s", why);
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

static bool has_default_key_file(const struct admin_login *login, const char *client)
{
    char *path = default_key_file(login->source, client);
    const bool has = access(path, F_OK) == 0;
    free(path);
    return has;
}

/* Credentials can take the place of a key file, for use with a cluster file. */
static assent_status load_key_credentials(const assent_options *options, const char *source,
                                          struct admin_login *login)
{
    struct stat st;
    struct writer text = {0};
    assent_status status = ASSENT_OK;
    if (in_variable(source) || (stat(source, &st) == 0 && S_ISREG(st.st_mode)))
        status = read_source(source, &text) == ASSENT_OK ? ASSENT_OK : ASSENT_KEY_FILE;
    if (status == ASSENT_OK && (in_variable(source) || credentials_recognize(writer_view(&text)))) {
        struct credentials *c = xcalloc(1, sizeof *c);
        status = read_credentials(source, writer_view(&text), c);
        if (status == ASSENT_OK && memcmp(c->cluster_id, login->cluster->id, CLUSTER_ID_BYTES) != 0)
            status = error_set(ASSENT_KEY_FILE,
                               "%s holds credentials for another cluster than that of %s: specify "
                               "the correct key file",
                               source, login->source);
        if (status == ASSENT_OK)
            status = take_identity(options, source, c, login);
        keypair_wipe(&c->keys);
        free(c);
    }
    armor_wipe(&text);
    return status;
}

/* Returns how many of the clients that the options allow have a key file next to the cluster file,
 * and sets *found to one of them. */
static int clients_with_key_file(const assent_options *options, const struct admin_login *login,
                                 const struct cluster_client **found)
{
    int n = 0;
    for (int i = 0; i < login->cluster->clients; i++) {
        const struct cluster_client *client = &login->cluster->client[i];
        if ((options->client == NULL || strcmp(options->client, client->name) == 0) &&
            has_default_key_file(login, client->name)) {
            *found = client;
            n++;
        }
    }
    return n;
}

/* With a cluster file, the credentials of the environment serve if there is no other key. */
static const char *key_source(const assent_options *options, const struct admin_login *login)
{
    const struct cluster_client *client;
    if (options->key_file != NULL || clients_with_key_file(options, login, &client) > 0)
        return options->key_file;
    return credentials_from_environment();
}

/* Returns the only client that the key can belong to, or NULL. A program that names no client
 * therefore keeps working when other clients are added to its cluster file. */
static const struct cluster_client *infer_client(const assent_options *options,
                                                 const struct admin_login *login)
{
    char why[WHY_BYTES];
    struct noise_keypair keys;
    const struct cluster *cluster = login->cluster;
    const struct cluster_client *found = NULL;
    int n = 0;
    if (cluster->clients == 1)
        return &cluster->client[0];
    if (options->key_file == NULL)
        return clients_with_key_file(options, login, &found) == 1 ? found : NULL;
    if (key_file_load(options->key_file, &keys, why, sizeof why) != ASSENT_OK)
        return NULL;
    for (int i = 0; i < cluster->clients; i++) {
        if (cluster_client_has_key(&cluster->client[i], keys.public)) {
            found = &cluster->client[i];
            n++;
        }
    }
    keypair_wipe(&keys);
    return n == 1 ? found : NULL;
}

static assent_status find_client(const assent_options *options, struct admin_login *login)
{
    const struct cluster *cluster = login->cluster;
    const char *name = login->credentials != NULL ? login->client : options->client;
    if (name != NULL && strcmp(name, CLUSTER_RECOVERY_CLIENT) == 0) {
        snprintf(login->client, sizeof login->client, CLUSTER_RECOVERY_CLIENT);
        return ASSENT_OK;
    }
    const struct cluster_client *client =
        name == NULL ? infer_client(options, login) : cluster_client_named(cluster, name);
    if (client == NULL && name == NULL) {
        error_set(ASSENT_INVALID, "%s lists %d clients: say which one to connect as", login->source,
                  cluster->clients);
        error_set_cause(ADMIN_CAUSE_CLIENT_UNNAMED);
        return ASSENT_INVALID;
    }
    if (client == NULL)
        return error_set(
            ASSENT_CONFIG,
            "%s lists no client \"%.32s\": add the client and its key to that file, or "
            "connect with the client's credentials",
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

static assent_status load_keys(const assent_options *options, struct admin_login *login)
{
    char why[WHY_BYTES];
    const struct cluster_client *client = cluster_client_named(login->cluster, login->client);
    char *path = options->key_file != NULL ? xstrdup(options->key_file)
                                           : default_key_file(login->source, login->client);
    assent_status status = ASSENT_OK;
    if (login->credentials == NULL)
        status = key_file_load(path, &login->keys, why, sizeof why);
    if (status != ASSENT_OK && client != NULL && client->admin && access(path, F_OK) != 0)
        error_set(status, "%s. " CREDENTIALS_IF_LOST, why);
    else if (status != ASSENT_OK)
        error_set(status, "%s", why);
    else if (client == NULL && !cluster_is_coordinator_key(login->cluster, login->keys.public))
        status = error_set(
            ASSENT_KEY_FILE,
            "%s is not the key of a coordinator in %s, which the client " CLUSTER_RECOVERY_CLIENT
            " needs: specify a coordinator's key file",
            path, login->source);
    else if (client != NULL && !cluster_client_has_key(client, login->keys.public))
        status = error_set(ASSENT_KEY_FILE,
                           "%s is not a key of the client %s in %s: specify the correct key "
                           "file, or the cluster file that lists this key. " CREDENTIALS_IF_LOST,
                           login->credentials != NULL ? login->credentials : path, login->client,
                           login->source);
    if (login->credentials == NULL || !in_variable(login->credentials))
        login->key_path = xstrdup(login->credentials != NULL ? login->credentials : path);
    free(path);
    return status;
}

static const assent_options no_options;

static assent_status begin(const assent_options *options, struct admin_login *login)
{
    *login = (struct admin_login){
        .source =
            options->cluster_file != NULL ? options->cluster_file : credentials_from_environment(),
        .timeout_ms = options->timeout_ms == 0 ? TXN_TIMEOUT_MS_DEFAULT : options->timeout_ms};
    if (login->source == NULL)
        return error_set(ASSENT_INVALID, "no cluster file: set cluster_file in the options, or set "
                                         "the environment variable " CREDENTIALS_VARIABLE);
    if (credentials_resemble(login->source) || credentials_resemble(options->key_file))
        return error_set(ASSENT_INVALID,
                         "credentials were given in place of a file name: put them in a file, or "
                         "in the environment variable " CREDENTIALS_VARIABLE);
    return load_cluster(options, login);
}

assent_status admin_login_load(const assent_options *options, struct admin_login *login)
{
    if (options == NULL)
        options = &no_options;
    assent_status status = begin(options, login);
    if (login->cluster == NULL) {
        admin_login_free(login);
        return status;
    }
    const char *key = login->credentials == NULL ? key_source(options, login) : NULL;
    if (key != NULL)
        status = load_key_credentials(options, key, login);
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
    const assent_status status = begin(options != NULL ? options : &no_options, &login);
    *out = login.cluster;
    login.cluster = NULL;
    admin_login_free(&login);
    return status;
}

void admin_login_free(struct admin_login *login)
{
    free(login->key_path);
    blob_unref(login->text);
    cluster_free(login->cluster);
    explicit_bzero(login, sizeof *login);
}
