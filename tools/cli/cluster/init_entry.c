/* `assent node init` and `assent client init`: people write a new node or client into the cluster
 * file; these make its key, and a node's database, and put the public half of the key there.
 *
 * The cluster file comes last. What fails before leaves nothing behind; a run after one that was
 * ended goes on with the key that is there. */
#include "lib/system/text_file.h"
#include "tools/cli/subcommands.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/cluster/cluster_key.h"
#include "lib/cluster/keys.h"
#include "tools/cli/cluster/lost_key.h"
#include "tools/cli/cluster/node_files.h"
#include "lib/daemon/daemon.h"
#include "lib/system/file.h"
#include "tools/common/show.h"

#define PATH_BYTES 4096

struct entry_call {
    const char *file, *name;
    enum cluster_section section;
    struct writer text; /* of the file */
    struct cluster *cluster;
    char dir[PATH_BYTES]; /* for the node's, or the key file */
    char data[PATH_BYTES];
    char key_file[PATH_BYTES];
    bool made_dir, made_data, made_key;
    struct writer as_written; /* The text before lost_key_correct(). */
    bool corrected;
    struct cluster_node earlier; /* The node in another file of the cluster, or else zeroed. */
    /* the entry */
    const uint8_t (*key)[NOISE_KEY_BYTES];
    int keys;
    bool lacks_key;
    uint8_t public_key[NOISE_KEY_BYTES]; /* of key_file */
};

/* ---- the file ---- */

static bool parse(struct entry_call *own, struct bytes text, char why[512])
{
    struct cluster *c =
        cluster_parse_keyless((const char *)text.data, text.len, own->file, why, 512);
    if (c == NULL)
        return false;
    cluster_free(own->cluster);
    own->cluster = c;
    const struct cluster_node *node = cluster_node_named(own->cluster, own->name);
    const struct cluster_client *client = cluster_client_named(own->cluster, own->name);
    own->key = NULL;
    if (own->section == SECTION_NODES && node != NULL) {
        own->key = node->key;
        own->keys = node->keys;
        own->lacks_key = node->lacks_key;
    } else if (own->section == SECTION_CLIENTS && client != NULL) {
        own->key = client->key;
        own->keys = client->keys;
        own->lacks_key = client->lacks_key;
    }
    return true;
}

static int read_file(const struct command_call *call, struct entry_call *own)
{
    char why[512];
    if (!text_file_read(own->file, CLUSTER_FILE_BYTES_MAX, "the cluster file", &own->text, why,
                        sizeof why))
        return command_fail(EX_CONFIG, "%s: %s", call->command->name, why);
    writer_raw(&own->as_written, own->text.data, own->text.len);
    own->corrected =
        own->section == SECTION_NODES && lost_key_correct(&own->text, own->file, own->name);
    if (!parse(own, writer_view(&own->text), why))
        return command_fail(EX_CONFIG, "%s: %s", call->command->name, why);
    if (own->section == SECTION_NODES)
        lost_key_find_earlier(own->cluster, own->file, own->name, &own->earlier);
    return 0;
}

static bool is_listed(const struct entry_call *own)
{
    bool listed = false;
    for (int i = 0; i < own->keys; i++)
        listed |= memcmp(own->key[i], own->public_key, NOISE_KEY_BYTES) == 0;
    return listed;
}

/* Whether the node has already run with this key, as far as another file tells. */
static bool was_listed(const struct entry_call *own)
{
    return cluster_node_has_key(&own->earlier, own->public_key);
}

/* Only if the text is then what it was and the key. */
static int write_key(const struct command_call *call, struct entry_call *own)
{
    struct writer text = {0};
    char hex[2 * NOISE_KEY_BYTES + 1];
    char unused[512];
    const char *why = "the entry was not found in the file";
    bool good =
        cluster_key_put(writer_view(&own->text), own->section, own->name, own->public_key, &text) &&
        parse(own, writer_view(&text), unused) && is_listed(own);
    if (good && !file_replace(own->file, writer_view(&text))) {
        good = false;
        why = strerror(errno);
    }
    writer_free(&own->text);
    own->text = text;
    bytes_hex(bytes_of(own->public_key, NOISE_KEY_BYTES), hex);
    return good ? 0
                : command_fail(EX_CANTCREAT,
                               "%s: %s: could not write the key to this file: %s: write it "
                               "yourself, for %s: keys: [\"%s\"]",
                               call->command->name, own->file, why, own->name, hex);
}

/* ---- the key ---- */

/* Whether the key that was found belongs to the node that the new one replaces. */
static bool is_lost_one(const struct entry_call *own)
{
    char hex[2 * NOISE_KEY_BYTES + 1];
    const struct cluster_node *node =
        own->section == SECTION_NODES ? cluster_node_named(own->cluster, own->name) : NULL;
    if (node == NULL || !node->replaced)
        return false;
    bool lost = memcmp(node->set_key, own->public_key, NOISE_KEY_BYTES) == 0;
    bytes_hex(bytes_of(own->public_key, NOISE_KEY_BYTES), hex);
    lost |= own->lacks_key &&
            memmem(own->as_written.data, own->as_written.len, hex, strlen(hex)) != NULL;
    return lost || (own->lacks_key && was_listed(own));
}

/* What to do about a node that has lost its data. */
static const char *replacement_of(const struct entry_call *own, char out[128])
{
    snprintf(out, 128, "replace the node with 'assent node replace %s'", own->name);
    return out;
}

static int find_key(const struct command_call *call, struct entry_call *own)
{
    struct noise_keypair pair;
    char why[512];
    if (key_file_load(own->key_file, &pair, why, sizeof why) != ASSENT_OK)
        return command_fail(EX_CONFIG, "%s: %s", call->command->name, why);
    memcpy(own->public_key, pair.public, NOISE_KEY_BYTES);
    keypair_wipe(&pair);
    if (is_lost_one(own))
        return command_fail(EX_USAGE,
                            "%s: %s is the key of the %s that was lost, according to %s: move that "
                            "directory away, or specify another directory for the new node",
                            call->command->name, own->key_file, own->name, own->file);
    if (own->lacks_key && is_listed(own))
        return command_fail(
            EX_USAGE,
            "%s: %s is a key that %s already lists for %s: specify another file for the new key",
            call->command->name, own->key_file, own->file, own->name);
    if (!own->lacks_key && !is_listed(own))
        return command_fail(EX_CONFIG,
                            "%s: %s is not the key that %s lists for %s: use the matching key "
                            "file, or write keys: [new] in the cluster file",
                            call->command->name, own->key_file, own->file, own->name);
    return 0;
}

/* The one that is there, or a new one. */
static int take_key(const struct command_call *call, struct entry_call *own)
{
    char advice[128];
    if (access(own->key_file, F_OK) == 0 || errno != ENOENT)
        return find_key(call, own);
    const bool is_node = own->section == SECTION_NODES;
    if (!own->lacks_key)
        return command_fail(EX_CONFIG, "%s: %s has a key for %s already, and there is no %s: %s%s",
                            call->command->name, own->file, own->name, own->key_file,
                            is_node ? "move the node's data directory there. If it is lost, "
                                    : "move the key file there, or ",
                            is_node ? replacement_of(own, advice)
                                    : "write keys: [new] to generate a new key");
    int rc = node_files_key(call, own->key_file, own->public_key);
    own->made_key = rc == 0;
    return rc;
}

/* ---- a node ---- */

static int refuse_unknown_node(const struct command_call *call, const struct entry_call *own)
{
    const struct cluster *c = own->cluster;
    int id = c->node[c->nodes - 1].id + 1;
    return command_fail(EX_USAGE,
                        "%s: %s has no node '%.40s': add it to its nodes, as - {id: %d, name: "
                        "%.40s, role: participant, datacenter: %s, address: \"HOST:PORT\", keys: "
                        "[new]}",
                        call->command->name, own->file, own->name, id, own->name, c->datacenter[0]);
}

static int make_data(const struct command_call *call, struct entry_call *own)
{
    own->made_dir = mkdir(own->dir, 0755) == 0;
    own->made_data = mkdir(own->data, 0700) == 0;
    if (own->made_data || errno == EEXIST)
        return 0;
    return command_fail(EX_CANTCREAT, "%s: %s: %s: could not create the node's directory",
                        call->command->name, own->data, strerror(errno));
}

static int make_store(const struct command_call *call, const struct entry_call *own)
{
    char db[PATH_BYTES + 16], advice[128];
    struct cluster_node node = *cluster_node_named(own->cluster, own->name);
    memcpy(node.key[0], own->public_key, NOISE_KEY_BYTES);
    snprintf(db, sizeof db, "%s/node.db", own->data);
    bool there = access(db, F_OK) == 0;
    /* The key is listed only after the database was made, so this node has lost its data. */
    if (!there && (!own->lacks_key || was_listed(own)))
        return command_fail(EX_CONFIG,
                            "%s: %s has the key of %s, but no node.db. An empty database under "
                            "that key would pass for the node's data and could lose commits: put "
                            "the files back, or %s",
                            call->command->name, own->data, own->name, replacement_of(own, advice));
    return (there ? node_files_check : node_files_store)(call, own->cluster, &node, own->data);
}

/* `assent up DIR` looks for cluster.yaml there. */
static bool lists_node(const struct entry_call *own, const char *file)
{
    char why[512];
    struct cluster *c = cluster_load(file, why, sizeof why);
    const struct cluster_node *node = c == NULL ? NULL : cluster_node_named(c, own->name);
    bool lists = false;
    for (int i = 0; node != NULL && i < node->keys; i++) /* not the one that it replaces */
        lists |= memcmp(node->key[i], own->public_key, NOISE_KEY_BYTES) == 0;
    cluster_free(c);
    return lists;
}

static void print_node(const struct command_call *call, const struct entry_call *own)
{
    char hex[2 * NOISE_KEY_BYTES + 1], beside[PATH_BYTES + 16];
    bytes_hex(bytes_of(own->public_key, NOISE_KEY_BYTES), hex);
    if (call->output == OUTPUT_JSON) {
        command_json_print(json_pack("{s:s, s:s, s:s, s:s}", "node", own->name, "data", own->data,
                                     "key", hex, "cluster_file", own->file));
        return;
    }
    if (own->corrected)
        printf("corrected the keys of %s in %s: the lost key must be the first one that it had\n",
               own->name, own->file);
    printf("%s: its data directory is %s, its key is in %s\n\nNext:\n", own->name, own->data,
           own->file);
    snprintf(beside, sizeof beside, "%s/cluster.yaml", own->dir);
    if (lists_node(own, beside))
        printf("  assent up %s --only %s    # starts it\n", own->dir, own->name);
    else
        printf("  assent-%s --cluster %s --node %s --data %s    # starts it\n",
               role_name(cluster_node_named(own->cluster, own->name)->role), own->file, own->name,
               own->data);
    printf("  assent apply %s    # adds it to the cluster\n", own->file);
    if (cluster_node_named(own->cluster, own->name)->replaced)
        printf("  assent rescue %s    # use this instead if a majority of coordinators is lost\n",
               own->file);
}

/* For `assent up`, on a machine that has no other node. */
static int bring_file(const struct command_call *call, const struct entry_call *own)
{
    char path[PATH_BYTES + 16];
    snprintf(path, sizeof path, "%s/cluster.yaml", own->dir);
    if (call->words < 2 || access(path, F_OK) == 0 ||
        file_create(path, 0644, writer_view(&own->text)))
        return 0;
    return command_fail(EX_CANTCREAT, "%s: %s: %s", call->command->name, path, strerror(errno));
}

/* Refuses an entry under which a node with an empty database would pass for an existing one. */
static int check_entry(const struct command_call *call, const struct entry_call *own,
                       const struct cluster_node *node)
{
    char first[2 * NOISE_KEY_BYTES + 1] = "ITS KEY", advice[128];
    const bool needs_marker = node->role == ROLE_COORDINATOR;
    const bool existed = own->earlier.keys > 0;
    if (existed || node->keys > 0)
        bytes_hex(bytes_of(existed ? own->earlier.set_key : node->set_key, NOISE_KEY_BYTES), first);
    if (needs_marker && !node->replaced &&
        (existed ? node->lacks_key : node->keys > 0 && node->lacks_key))
        return command_fail(EX_USAGE,
                            "%s: %s is a coordinator that already has a key: to replace it, write "
                            "keys: [\"" CLUSTER_KEY_LOST "%s\", new]",
                            call->command->name, own->name, first);
    if (needs_marker && !node->replaced && !node->added)
        return command_fail(EX_USAGE,
                            "%s: %s is a coordinator: write keys: [" CLUSTER_KEY_ADDED
                            ", new] if it is an additional one, or keys: [\"" CLUSTER_KEY_LOST
                            "%s\", new] if it replaces a lost one",
                            call->command->name, own->name, first);
    if (node->keys > 0 && node->lacks_key)
        return command_fail(EX_USAGE,
                            "%s: %s lists both a key and 'new' for %s, so an empty database would "
                            "pass for that node's data: remove 'new'. If the node has lost its "
                            "data, %s",
                            call->command->name, own->file, own->name, replacement_of(own, advice));
    return 0;
}

static int make_node(const struct command_call *call, struct entry_call *own)
{
    const struct cluster_node *node = cluster_node_named(own->cluster, own->name);
    if (node == NULL)
        return refuse_unknown_node(call, own);
    int rc = check_entry(call, own, node);
    if (rc != 0)
        return rc;
    rc = make_data(call, own);
    if (rc == 0)
        rc = take_key(call, own);
    if (rc == 0)
        rc = make_store(call, own);
    if (rc != 0 && own->made_key)
        unlink(own->key_file);
    if (rc != 0 && own->made_data)
        rmdir(own->data);
    if (rc != 0 && own->made_dir)
        rmdir(own->dir);
    if (rc == 0 && own->lacks_key)
        rc = write_key(call, own);
    return rc == 0 ? bring_file(call, own) : rc;
}

/* ---- a client ---- */

static void print_client(const struct command_call *call, const struct entry_call *own)
{
    char hex[2 * NOISE_KEY_BYTES + 1];
    bytes_hex(bytes_of(own->public_key, NOISE_KEY_BYTES), hex);
    if (call->output == OUTPUT_JSON)
        command_json_print(json_pack("{s:s, s:s, s:s, s:s}", "client", own->name, "key_file",
                                     own->key_file, "key", hex, "cluster_file", own->file));
    else
        printf("%s: its secret key is %s, and its public key is in %s\n\n"
               "Next:\n"
               "  assent apply %s    # grants it access\n",
               own->name, own->key_file, own->file, own->file);
}

static int make_client(const struct command_call *call, struct entry_call *own)
{
    if (own->key == NULL)
        return command_fail(EX_USAGE,
                            "%s: %s has no client '%.40s': add it to its clients, as - {name: "
                            "%.40s, keys: [new], grants: [{prefix: \"\", rights: [read]}]}",
                            call->command->name, own->file, own->name, own->name);
    int rc = take_key(call, own);
    return rc == 0 && own->lacks_key ? write_key(call, own) : rc;
}

/* ---- the subcommands ---- */

static const struct argp_option options[] = {
    {"cluster", 'c', "FILE", 0,
     "The new cluster file (default: $ASSENT_CLUSTER, or else " COMMAND_CLUSTER_FILES ")", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    (void)key; /* there is one */
    call->cluster_file = arg;
    return 0;
}

static int set_paths(const struct command_call *call, struct entry_call *own)
{
    const char *slash = strrchr(own->file, '/'), *second = call->words > 1 ? call->word[1] : NULL;
    for (int i = 0; i < call->words; i++)
        if (*call->word[i] == '\0' || strlen(call->word[i]) > PATH_BYTES / 4)
            return command_fail(EX_USAGE,
                                "%s: '%.40s' is no name that Assent accepts: choose another one",
                                call->command->name, call->word[i]);
    if (own->section == SECTION_NODES && second != NULL)
        snprintf(own->dir, sizeof own->dir, "%s", second);
    else if (slash == NULL)
        snprintf(own->dir, sizeof own->dir, ".");
    else
        snprintf(own->dir, sizeof own->dir, "%.*s", (int)(slash - own->file), own->file);
    snprintf(own->data, sizeof own->data, "%.1024s/%.1024s", own->dir, own->name);
    if (own->section == SECTION_NODES)
        snprintf(own->key_file, sizeof own->key_file, "%.3000s/" NODE_KEY_FILE, own->data);
    else if (second != NULL)
        snprintf(own->key_file, sizeof own->key_file, "%s", second);
    else
        snprintf(own->key_file, sizeof own->key_file, "%.3000s.key", own->data);
    return 0;
}

static int run(struct command_call *call)
{
    struct entry_call *own = call->own;
    bool is_node = call->command == &command_init_node;
    own->file = command_cluster_file_to_edit(call);
    own->name = call->word[0];
    own->section = is_node ? SECTION_NODES : SECTION_CLIENTS;
    int rc = own->file == NULL ? EX_CONFIG : set_paths(call, own);
    if (rc == 0)
        rc = read_file(call, own);
    if (rc == 0)
        rc = (is_node ? make_node : make_client)(call, own);
    if (rc == 0)
        (is_node ? print_node : print_client)(call, own);
    cluster_free(own->cluster);
    writer_free(&own->text);
    writer_free(&own->as_written);
    return rc;
}

const struct command command_init_node = {
    .name = "node init",
    .words = "NAME [DIR]",
    .words_min = 1,
    .words_max = 2,
    .summary = "Create the key and data directory of a new node",
    .detail = "First add the node to FILE with 'keys: [new]'. The command replaces 'new' with the "
              "generated key and leaves the rest of FILE unchanged. The data directory is "
              "DIR/NAME, or NAME next to FILE if you omit DIR. If you interrupt the command, run "
              "it again.\n\n"
              "For an additional coordinator, write 'keys: [added, new]'. To replace a lost one, "
              "write 'lost:' before its key and add 'new'. If the coordinator was added or "
              "replaced before, the command corrects its entry.",
    .options = options,
    .option = option,
    .own_size = sizeof(struct entry_call),
    .run = run,
};

const struct command command_init_client = {
    .name = "client init",
    .words = "NAME [KEY-FILE]",
    .words_min = 1,
    .words_max = 2,
    .summary = "Create the key of a new client",
    .detail =
        "First add the client to FILE with 'keys: [new]'. The command replaces 'new' with the "
        "public key and leaves the rest of FILE unchanged. It writes the secret key to KEY-FILE, "
        "by default NAME.key next to FILE, where the CLI and libassent look for it.",
    .options = options,
    .option = option,
    .own_size = sizeof(struct entry_call),
    .run = run,
};
