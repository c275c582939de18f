/* `assent join`: makes this machine's nodes part of a cluster, and starts them. */
#include "lib/system/text_file.h"
#include "tools/cli/subcommands.h"

#include <errno.h>
#include <limits.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "lib/daemon/listen_file.h"
#include "lib/system/clock.h"
#include "lib/system/file.h"
#include "lib/system/utc.h"
#include "tools/cli/cluster/up.h"
#include "tools/cli/join/enroll.h"
#include "tools/cli/join/link.h"
#include "tools/cli/join/local.h"
#include "tools/cli/join/secret.h"
#include "tools/common/interrupt.h"
#include "tools/common/output.h"
#include "tools/common/show.h"

#define TURN_MS              200
#define PATIENCE_US          5000000u
#define SERVICES_DIR         "/var/lib/assent"
#define TOKEN_FILE_BYTES_MAX (1u << 20)

#define LOST_DISK                                                                                  \
    "If this machine has lost its data, its nodes cannot return under their old identities: run "  \
    "'assent datacenter replace NAME' or 'assent node replace NAME' as an administrator, and "     \
    "join as it tells you"

enum { OPTION_SYSTEMD = 256, OPTION_NO_START, OPTION_LISTEN };

struct address {
    char host[256]; /* It is empty if no valid address was given. */
    uint16_t port;
};

struct join_call {
    bool systemd, no_start;
    const char *listen_text;
    struct address advertised;
    struct address listen; /* With port 0, each node listens on its advertised port. */

    struct enrollment enrollment;
    bool has_token;
    const char *token_file;  /* It is NULL unless the token came from there. */
    struct local_node *node; /* The nodes that joined with the token, or all if there is none. */
    int nodes;
};

static const struct argp_option options[] = {
    {"systemd", OPTION_SYSTEMD, NULL, 0,
     "Create the nodes in " SERVICES_DIR ", and enable and start their systemd units", 0},
    {"no-start", OPTION_NO_START, NULL, 0, "Exit when the nodes are ready to be started", 0},
    {"listen", OPTION_LISTEN, "HOST[:PORT]", 0,
     "Listen here instead of at ADDRESS, now and at later starts. The ports of all nodes are "
     "shifted by the same amount (default: $ASSENT_LISTEN)",
     0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct join_call *own = call->own;
    if (key == OPTION_LISTEN)
        own->listen_text = arg;
    own->systemd |= key == OPTION_SYSTEMD;
    own->no_start |= key == OPTION_NO_START;
    return 0;
}

/* Returns the argument, or else the variable, or else NULL. */
static const char *setting(const struct command_call *call, int word, const char *variable)
{
    const char *value = call->words > word ? call->word[word] : getenv(variable);
    return value == NULL || *value == '\0' ? NULL : value;
}

static int read_addresses(const struct command_call *call)
{
    struct join_call *own = call->own;
    struct address *at = &own->advertised;
    const char *text = setting(call, 0, "ASSENT_ADDRESS");
    if (text == NULL || !cluster_address_parse(text, CLUSTER_PORT_DEFAULT, at->host, &at->port))
        *at = (struct address){0};
    at = &own->listen;
    text = own->listen_text != NULL ? own->listen_text : getenv("ASSENT_LISTEN");
    if (text != NULL && *text != '\0' && !cluster_address_parse(text, 0, at->host, &at->port) &&
        !cluster_address_parse(text, CLUSTER_PORT_DEFAULT, at->host, &(uint16_t){0}))
        return command_fail(EX_USAGE,
                            "join: --listen: '%.300s' is not an address: write HOST, HOST:PORT or "
                            "[IPv6 address]:PORT",
                            text);
    unsetenv("ASSENT_LISTEN"); /* The nodes would inherit it, and compete for one port. */
    return 0;
}

/* Returns whether there are nodes, and all of them have completed their joining. */
static bool find_nodes(struct join_call *own)
{
    char id[JOIN_TOKEN_ID_BYTES];
    bool joined = true;
    free(own->node);
    const int all = local_nodes(own->enrollment.dir, &own->node);
    own->nodes = 0;
    for (int i = 0; i < all; i++) {
        const struct local_node *node = &own->node[i];
        if (own->has_token ? strcmp(node->token, join_token_id(&own->enrollment.token, id)) != 0
                           : node->state != LOCAL_JOINED)
            continue;
        joined &= node->state == LOCAL_JOINED;
        own->node[own->nodes++] = *node;
    }
    return own->nodes > 0 && joined;
}

static int parse_token(struct join_call *own, struct bytes text)
{
    own->has_token = join_token_parse(text, &own->enrollment.token);
    return own->has_token
               ? 0
               : command_fail(EX_USAGE, "join: the token is incomplete or mistyped: copy "
                                        "it again from the admin's command");
}

static bool derive_token(struct join_call *own, char why[LINK_WHY_BYTES])
{
    return join_secret_token(own->advertised.host, own->advertised.port, &own->enrollment.token,
                             why, LINK_WHY_BYTES);
}

/* A machine that has joined does not read the secret, which may have been replaced since. */
static int read_secret(struct join_call *own)
{
    char why[LINK_WHY_BYTES];
    struct local_node *node;
    bool interrupted = false;
    const int n = local_nodes(own->enrollment.dir, &node);
    for (int i = 0; i < n; i++)
        interrupted |= node[i].state == LOCAL_JOINING;
    free(node);
    if (!interrupted && find_nodes(own))
        return 0;
    own->has_token = derive_token(own, why);
    return own->has_token ? 0 : command_fail(EX_NOINPUT, "join: %s", why);
}

/* A machine that has joined needs no token, so it does not wait for the file. */
static int read_token(const struct command_call *call)
{
    char why[512];
    struct join_call *own = call->own;
    const char *token = setting(call, 1, "ASSENT_TOKEN"), *file = getenv("ASSENT_TOKEN_FILE");
    if (token != NULL)
        return parse_token(own, bytes_of_text(token));
    const bool named = file != NULL && *file != '\0';
    if (!named && join_secret_is_set())
        return read_secret(own);
    if ((!named || access(file, F_OK) != 0) && find_nodes(own))
        return 0;
    if (!named)
        return command_fail(EX_USAGE,
                            "join: there is no token, and %s has no nodes: usage: assent join "
                            "ADDRESS TOKEN [DIR]. " LOST_DISK,
                            own->enrollment.dir);
    for (int turn = 0; access(file, F_OK) != 0 && errno == ENOENT; turn++) {
        if (turn == 0)
            fprintf(stderr, "waiting for the token in %s\n", file);
        uv_sleep(TURN_MS);
    }
    own->token_file = file;
    struct writer text = {0};
    const int rc = text_file_read(file, TOKEN_FILE_BYTES_MAX, "the token", &text, why, sizeof why)
                       ? parse_token(own, writer_view(&text))
                       : command_fail(EX_NOINPUT, "join: %s", why);
    writer_free(&text);
    return rc;
}

/* A file that is missing or half written leaves the token as it is. */
static void follow_token_file(struct join_call *own)
{
    char why[512];
    struct enrollment *e = &own->enrollment;
    struct writer text = {0};
    struct join_token token;
    if (text_file_read(own->token_file, TOKEN_FILE_BYTES_MAX, "the token", &text, why,
                       sizeof why) &&
        join_token_parse(writer_view(&text), &token) &&
        memcmp(token.secret, e->token.secret, sizeof token.secret) != 0) {
        fprintf(stderr, "using the new token in %s\n", own->token_file);
        e->token = token;
        e->asked = e->bound = false;
    }
    writer_free(&text);
}

static int check_expiry(const struct enrollment *e)
{
    char time[UTC_TEXT];
    if (e->bound || clock_wall_ms() < e->token.expires_ms)
        return 0;
    return command_fail(EX_NOPERM,
                        "join: the token expired at %s by this machine's clock: run the admin's "
                        "command again to get a new one. " LOST_DISK,
                        utc_text(e->token.expires_ms, time));
}

static int serve(struct join_call *own, int listener)
{
    char why[LINK_WHY_BYTES];
    struct enrollment *e = &own->enrollment;
    const bool derived = e->token.expires_ms == JOIN_SECRET_EXPIRY;
    const uint64_t start_us = clock_now_us();
    bool said_other = false, said_silent = false;
    while (!e->installed && e->rc == 0 && (e->rc = check_expiry(e)) == 0) {
        if (own->token_file != NULL)
            follow_token_file(own);
        const bool asked = e->asked;
        if (derived && !e->bound) /* The operator may replace the secret while the machine waits. */
            derive_token(own, why);
        const enum link_result result = link_serve(listener, TURN_MS, &e->token, enroll_answer, e);
        if (e->asked && !asked && e->rc == 0 && !e->installed)
            fputs("created the keys; waiting for the cluster file\n", stderr);
        if (result == LINK_OTHER_TOKEN && !said_other) {
            said_other = true;
            fputs(derived
                      ? "warning: refused a connection that has another join secret, or that was "
                        "meant for another address\n"
                      : "warning: refused a connection that has another token. If it came from the "
                        "admin's command, press Ctrl-C and use the token that the command shows\n",
                  stderr);
        }
        if (!e->asked && !said_silent && clock_now_us() - start_us > PATIENCE_US) {
            said_silent = true;
            fputs(derived ? "still waiting: the admin's command must be running with the same join "
                            "secret, and must be able to connect to this address. " LOST_DISK "\n"
                          : "still waiting: the command that issued the token must be running, and "
                            "must be "
                            "able to connect to this address. A token works only once. " LOST_DISK
                            "\n",
                  stderr);
        }
    }
    return e->rc;
}

static int enroll(const struct command_call *call)
{
    char why[LINK_WHY_BYTES];
    struct join_call *own = call->own;
    struct enrollment *e = &own->enrollment;
    const char *host = own->listen.host[0] != '\0' ? own->listen.host : own->advertised.host;
    const uint16_t port = own->listen.port != 0 ? own->listen.port : own->advertised.port;
    if (own->advertised.host[0] == '\0')
        return command_fail(EX_USAGE, "join: give this machine's address as HOST or HOST:PORT, as "
                                      "the admin's command shows it");
    e->bound = own->nodes > 0;
    if ((e->rc = check_expiry(e)) != 0)
        return e->rc;
    if (!file_make_directories(e->dir, 0755) || access(e->dir, W_OK) != 0)
        return command_fail(EX_CANTCREAT, "join: %s: %s: give a directory that you can write to",
                            e->dir, strerror(errno));
    const int listener = link_listen(host, port, why);
    if (listener < 0)
        return command_fail(
            EX_UNAVAILABLE,
            "join: cannot listen on %s port %u: %s. Run this command on the machine "
            "that has this address, and stop any program that uses the port. If the address is "
            "forwarded to this machine, give the local one with --listen",
            host, port, why);
    fprintf(stderr, "waiting at %s port %u for the admin's command\n", host, port);
    const int rc = serve(own, listener);
    close(listener);
    find_nodes(own);
    return rc;
}

/* Without an ADDRESS, the port of --listen is that of the first node. */
static int save_listen_address(struct join_call *own, const char *name)
{
    char why[512], data[PATH_MAX];
    const struct cluster_node *node;
    struct cluster *cluster = local_node_load(own->enrollment.dir, name, &node, why, sizeof why);
    if (cluster == NULL)
        return command_fail(EX_CONFIG, "join: %s", why);
    if (own->advertised.port == 0)
        own->advertised.port = node->port;
    const int port =
        node->port + (own->listen.port == 0 ? 0 : own->listen.port - own->advertised.port);
    cluster_free(cluster);
    if (port < 1 || port > UINT16_MAX)
        return command_fail(EX_USAGE, "join: --listen: %s would get port %d: give another port",
                            name, port);
    snprintf(data, sizeof data, "%s/%s", own->enrollment.dir, name);
    return listen_file_write(data, own->listen.host, (uint16_t)port)
               ? 0
               : command_fail(EX_CANTCREAT, "join: %s: %s", data, strerror(errno));
}

static int start_unit(const char *dir, const char *name)
{
    char why[512], unit[64], program[] = "systemctl", enable[] = "enable", now[] = "--now";
    const struct cluster_node *node;
    struct cluster *cluster = local_node_load(dir, name, &node, why, sizeof why);
    if (cluster == NULL)
        return command_fail(EX_CONFIG, "join: %s", why);
    snprintf(unit, sizeof unit, "assent-%s@%s", role_name(node->role), name);
    cluster_free(cluster);
    pid_t pid;
    int status = 0;
    const int error = posix_spawnp(&pid, program, NULL, NULL,
                                   (char *[]){program, enable, now, unit, NULL}, environ);
    if (error == 0 && waitpid(pid, &status, 0) == pid && status == 0)
        return 0;
    return command_fail(EX_UNAVAILABLE,
                        "join: 'systemctl enable --now %s' failed%s%s: correct the cause, and run "
                        "this command again",
                        unit, error != 0 ? ": " : "", error != 0 ? strerror(error) : "");
}

static int start(const struct command_call *call)
{
    const struct join_call *own = call->own;
    const char *dir = own->enrollment.dir;
    const char **names = xcalloc((size_t)own->nodes + 1, sizeof *names);
    json_t *list = json_array();
    int rc = 0;
    for (int i = 0; i < own->nodes; i++) {
        names[i] = own->node[i].name;
        json_array_append_new(list, json_string(names[i]));
        if (call->output != OUTPUT_JSON)
            printf("%s: its data directory is %s/%s\n", names[i], dir, names[i]);
    }
    if (call->output == OUTPUT_JSON)
        command_json_print(json_pack("{s:O, s:o}", "nodes", list, "directory",
                                     command_json_bytes(bytes_of_text(dir))));
    json_decref(list);
    command_output_flush();
    for (int i = 0; own->systemd && !own->no_start && rc == 0 && i < own->nodes; i++)
        rc = start_unit(dir, names[i]);
    if (!own->systemd && !own->no_start)
        rc = up_run(dir, names, own->nodes);
    free(names);
    return rc;
}

static int run(struct command_call *call)
{
    struct join_call *own = call->own;
    const char *dir = call->words > 2 ? call->word[2]
                      : own->systemd  ? SERVICES_DIR
                                      : local_directory();
    if (*dir == '\0' || strlen(dir) > PATH_MAX / 2)
        return command_fail(EX_USAGE, "join: the directory name is empty or too long");
    if (own->systemd && strcmp(dir, SERVICES_DIR) != 0)
        return command_fail(EX_USAGE, "join: the systemd units use " SERVICES_DIR
                                      ": leave out the directory, or --systemd");
    own->enrollment = (struct enrollment){.call = call, .dir = dir};
    interrupt_says(EXIT_INTERRUPTED,
                   "\nassent: join: interrupted: run the same command again to continue\n");
    int rc = read_addresses(call);
    if (rc == 0)
        rc = read_token(call);
    if (rc == 0 && !find_nodes(own))
        rc = enroll(call);
    for (int i = 0; rc == 0 && own->listen.host[0] != '\0' && i < own->nodes; i++)
        rc = save_listen_address(own, own->node[i].name);
    interrupt_forget();
    if (rc == 0)
        rc = start(call);
    free(own->node);
    return rc;
}

const struct command command_join = {
    .name = "join",
    .words = "[ADDRESS TOKEN [DIR]]",
    .words_max = 3,
    .summary = "Make this machine part of a cluster, and run its nodes",
    .detail =
        "An administrator's command, such as 'assent cluster create' or 'assent node add', shows "
        "the ADDRESS and the TOKEN. ADDRESS leads to this machine. This command listens there "
        "until the administrator's command connects, creates a key and a data directory in DIR for "
        "each node, and then runs the nodes as 'assent up' does. The secret keys stay on this "
        "machine. If you run the command again, it continues or starts the nodes that "
        "are not running.\n\n"
        "ADDRESS defaults to $ASSENT_ADDRESS, and DIR to $ASSENT_DATA or else ./assent-data. TOKEN "
        "defaults to $ASSENT_TOKEN, or else the contents of the file $ASSENT_TOKEN_FILE, which "
        "the command awaits and follows. If $ASSENT_JOIN_SECRET_FILE names a file with the same "
        "secret for both "
        "commands, you need no token. The exit status is 77 if the token has expired or was "
        "already used.",
    .options = options,
    .option = option,
    .own_size = sizeof(struct join_call),
    .run = run,
};
