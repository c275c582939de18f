/* The `assent` command: finds the subcommand, parses its arguments, runs it.
 *
 * Arguments are parsed in order and words are collected for the subcommand, so that a negative
 * number may stand where a word does: argp sees "-5" as the option '5', which is a word here. */
#include "tools/cli/subcommands.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "tools/common/output.h"
#include "tools/common/waiting.h"

/* In the help, a heading begins each group. The everyday subcommands come first. */
static const struct {
    const struct command *command;
    const char *heading;
} commands[] = {
    {&command_up, "Run and inspect a cluster"},
    {&command_status, NULL},
    {&command_top, NULL},
    {&command_explain, NULL},
    {&command_doctor, NULL},
    {&command_sandbox, NULL},
    {&command_forget_ids, NULL},
    {&command_init, NULL},
    {&command_txn, "Read and write data"},
    {&command_shell, NULL},
    {&command_get, NULL},
    {&command_put, NULL},
    {&command_del, NULL},
    {&command_add, NULL},
    {&command_scan, NULL},
    {&command_outcome, NULL},
    {&command_ids, NULL},
    {&command_branch, NULL},
    {&command_watch, NULL},
    {&command_feed, NULL},
    {&command_load, NULL},
    {&command_cluster_create, "Add, replace and remove machines"},
    {&command_join, NULL},
    {&command_node_add, NULL},
    {&command_node_replace, NULL},
    {&command_node_remove, NULL},
    {&command_datacenter_add, NULL},
    {&command_datacenter_replace, NULL},
    {&command_datacenter_remove, NULL},
    {&command_map, "Change the configuration"},
    {&command_prefix_set, NULL},
    {&command_prefix_remove, NULL},
    {&command_apply, NULL},
    {&command_init_node, NULL},
    {&command_change_show, NULL},
    {&command_change_wait, NULL},
    {&command_change_resume, NULL},
    {&command_change_cancel, NULL},
    {&command_client_add, "Manage clients"},
    {&command_client_grant, NULL},
    {&command_client_revoke, NULL},
    {&command_client_remove, NULL},
    {&command_client_rotate, NULL},
    {&command_client_refresh, NULL},
    {&command_client_recover, NULL},
    {&command_init_client, NULL},
    {&command_database_add, "Maintain databases and services"},
    {&command_database_drain, NULL},
    {&command_database_resume, NULL},
    {&command_database_move, NULL},
    {&command_mended, NULL},
    {&command_service_check, NULL},
    {&command_service_abandon, NULL},
    {&command_backup, "Back up and restore"},
    {&command_backup_list, NULL},
    {&command_backup_verify, NULL},
    {&command_restore, NULL},
    {&command_point_create, NULL},
    {&command_point_list, NULL},
    {&command_point_reorder, NULL},
    {&command_point_restore, NULL},
    {&command_indoubt, "Recover from failures"},
    {&command_resolve, NULL},
    {&command_force, NULL},
    {&command_failover, NULL},
    {&command_leftovers, NULL},
    {&command_conflicts, NULL},
    {&command_cluster_recover, NULL},
    {&command_rescue, NULL},
    {&command_accept_loss, NULL},
    {&command_wait, "Check, measure and automate"},
    {&command_health, NULL},
    {&command_verify, NULL},
    {&command_bench, NULL},
    {&command_debug, NULL},
    {&command_names, NULL},
};

#define COMMANDS (sizeof commands / sizeof commands[0])

/* The field's usual terms for some subcommands. */
static const struct {
    const char *name;
    const struct command *command;
} aliases[] = {
    {"acknowledge", &command_mended},
    {"failover divergent-writes", &command_leftovers},
    {"in-doubt", &command_indoubt},
    {"recover-quorum", &command_rescue},
};

#define ALIASES (sizeof aliases / sizeof aliases[0])

enum { OPTION_CLIENT = 0x1000, OPTION_KEY, OPTION_DC, OPTION_TIMEOUT };

static const struct argp_option cluster_options[] = {
    {NULL, 0, NULL, 0, "Connection options:", 10},
    {"cluster", 'c', "FILE", 0,
     "The credentials or the cluster file (default: $ASSENT_CREDENTIALS, $ASSENT_CLUSTER, or "
     "else " COMMAND_CLUSTER_FILES ")",
     0},
    {"client", OPTION_CLIENT, "NAME", 0,
     "The client name to connect as (default: $ASSENT_CLIENT, or else the only client whose key is "
     "found)",
     0},
    {"key-file", OPTION_KEY, "FILE", 0,
     "The client's secret key (default: NAME.key next to the cluster file)", 0},
    {"key", 0, NULL, OPTION_ALIAS, NULL, 0},
    {"dc", OPTION_DC, "NAME", 0, "The local datacenter; its nodes are preferred", 0},
    {"timeout", OPTION_TIMEOUT, "DURATION", 0,
     "How long to keep trying, such as 500ms or 1m (default: usually 10s, but 3s for node status "
     "queries)",
     0},
    {0},
};

#define DIGIT(key) {NULL, key, "N", OPTION_HIDDEN | OPTION_ARG_OPTIONAL, NULL, 20}

#define CLUSTER_OPTIONS (sizeof cluster_options / sizeof cluster_options[0])

static const struct argp_option general_options[] = {
    {NULL, 0, NULL, 0, "General options:", 20},
    {"output", 'o', "FORM", 0, "The output format: table (default) or json", 0},
    {"help", 'h', NULL, 0, "Show this help and exit", 0},
    DIGIT('0'),
    DIGIT('1'),
    DIGIT('2'),
    DIGIT('3'),
    DIGIT('4'),
    DIGIT('5'),
    DIGIT('6'),
    DIGIT('7'),
    DIGIT('8'),
    DIGIT('9'),
    {0},
};

static error_t parse_cluster(int key, char *arg, struct argp_state *state)
{
    struct command_call *call = state->input;
    switch (key) {
    case 'c':
        call->cluster_file = arg;
        return 0;
    case OPTION_CLIENT:
        call->client = arg;
        return 0;
    case OPTION_KEY:
        call->key_file = arg;
        return 0;
    case OPTION_DC:
        call->datacenter = arg;
        return 0;
    case OPTION_TIMEOUT:
        if (duration_parse(arg, &call->timeout_ms) && call->timeout_ms > 0)
            return 0;
        call->rc = command_fail(
            EX_USAGE, "--timeout: '%.80s' is not a duration: write it as 500ms, 10s or 1m", arg);
        return EINVAL;
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

/* A URL can contain a password, so the message leaves it out. */
static int refuse_option(const struct command_call *call, const char *option)
{
    const size_t len = strstr(option, "://") != NULL ? strcspn(option, "=:") : strnlen(option, 80);
    return command_fail(EX_USAGE,
                        "%s: '%.*s' is an unknown option or lacks its argument: see 'assent help "
                        "%s'. Put -- before arguments that begin with a dash",
                        call->command->name, (int)len, option, call->command->name);
}

static error_t parse_general(int key, char *arg, struct argp_state *state)
{
    struct command_call *call = state->input;
    switch (key) {
    case 'o':
        if (strcmp(arg, "table") == 0 || strcmp(arg, "json") == 0) {
            call->output = *arg == 't' ? OUTPUT_TABLE : OUTPUT_JSON;
            return 0;
        }
        if (call->command->csv && strcmp(arg, "csv") == 0) {
            call->output = OUTPUT_CSV;
            return 0;
        }
        call->rc = command_fail(EX_USAGE, "--output: '%.80s' is not an output format: use %s", arg,
                                call->command->csv ? "table, json or csv" : "table or json");
        return EINVAL;
    case 'h':
        argp_help(state->root_argp, stdout, ARGP_HELP_STD_HELP & ~ARGP_HELP_EXIT_OK, state->name);
        exit(command_output_end("help", EXIT_SUCCESS));
    case ARGP_KEY_ARG:
        call->words_plain += state->quoted != 0;
        call->word[call->words++] = arg;
        return 0;
    case ARGP_KEY_ERROR:
        if (call->rc == 0)
            call->rc = refuse_option(call, state->argv[state->next > 1 ? state->next - 1 : 1]);
        return 0;
    default:
        if (key < '0' || key > '9')
            return ARGP_ERR_UNKNOWN;
        call->word[call->words++] = state->argv[state->next - 1];
        return 0;
    }
}

static bool is_own(const struct command *command, int key)
{
    const struct argp_option *o = command->options;
    for (; o != NULL && (o->name != NULL || o->key != 0); o++)
        if (o->key == key)
            return true;
    return false;
}

static error_t parse(int key, char *arg, struct argp_state *state)
{
    struct command_call *call = state->input;
    const struct command *command = call->command;
    if (key == ARGP_KEY_INIT) {
        for (int i = 0; state->root_argp->children[i].argp != NULL; i++)
            state->child_inputs[i] = call;
        return 0;
    }
    if (!is_own(command, key))
        return ARGP_ERR_UNKNOWN;
    call->rc = command->option(call, key, arg);
    return call->rc == 0 ? 0 : EINVAL;
}

/* Those of cluster_options of whose names the subcommand has no option of its own. */
static void cluster_options_of(const struct command *command, struct argp_option *out)
{
    for (size_t i = 0; i < CLUSTER_OPTIONS; i++) {
        const struct argp_option *own = command->options;
        const char *name = cluster_options[i].name;
        while (name != NULL && own != NULL && own->name != NULL && strcmp(own->name, name) != 0)
            own++;
        if (name == NULL || own == NULL || own->name == NULL)
            *out++ = cluster_options[i];
    }
}

static int check_words(const struct command_call *call)
{
    const struct command *c = call->command;
    if (call->words >= c->words_min && (c->words_max < 0 || call->words <= c->words_max))
        return 0;
    return command_fail(EX_USAGE, "%s: %s: usage: assent %s%s%s", c->name,
                        call->words < c->words_min ? "missing argument" : "too many arguments",
                        c->name, *c->words == '\0' ? "" : " ", c->words);
}

static int run(const struct command *command, int argc, char **argv)
{
    const struct argp general = {.options = general_options, .parser = parse_general};
    struct argp_option shared[CLUSTER_OPTIONS];
    cluster_options_of(command, shared);
    const struct argp cluster = {.options = shared, .parser = parse_cluster};
    const struct argp_child children[] = {
        {&general, 0, NULL, 20}, {command->connects ? &cluster : NULL, 0, NULL, 10}, {0}};
    char doc[4096], name[64];
    snprintf(doc, sizeof doc, "%s.\v%s", command->summary,
             command->detail == NULL ? "" : command->detail);
    snprintf(name, sizeof name, "assent %s", command->name);
    const struct argp argp = {command->options, parse, command->words, doc, children, NULL, NULL};
    struct command_call call = {.command = command};
    call.word = xcalloc((size_t)argc, sizeof *call.word);
    call.own = xcalloc(1, command->own_size + 1);
    argv[0] = name;
    error_t error =
        argp_parse(&argp, argc, argv, ARGP_IN_ORDER | ARGP_NO_ERRS | ARGP_NO_HELP, NULL, &call);
    int rc = call.rc;
    if (error != 0 && rc == 0)
        rc = command_fail(EX_USAGE, "%s: %s: see 'assent help %s'", command->name, strerror(error),
                          command->name);
    if (rc == 0)
        rc = check_words(&call);
    if (rc == 0) {
        struct command_waiting *waiting =
            command->tells_waiting ? command_waiting_begin(&call, COMMAND_PATIENCE_S) : NULL;
        rc = command->run(&call);
        command_waiting_end(waiting);
    }
    rc = command_output_end(command->name, rc);
    free(call.own);
    free(call.word);
    return rc;
}

static void print_help(void)
{
    puts("Usage: assent SUBCOMMAND [OPTION...] [ARGUMENT...]\n"
         "Run atomic transactions across databases and datacenters, and manage a cluster.");
    for (size_t i = 0; i < COMMANDS; i++) {
        if (commands[i].heading != NULL)
            printf("\n%s:\n", commands[i].heading);
        printf("  %-18s %s\n", commands[i].command->name, commands[i].command->summary);
    }
    puts("\nGet help:\n"
         "  help               Show the help of a subcommand: assent help SUBCOMMAND\n"
         "  --version          Show the version\n\nAliases:");
    for (size_t i = 0; i < ALIASES; i++)
        printf("  %-26s Alias for 'assent %s'\n", aliases[i].name, aliases[i].command->name);
    puts("\n"
         "Exit status: 0 committed or found; 1 aborted, refused, not found or nothing\n"
         "changed; 2 outcome unknown; 3 a watch or feed missed changes; 4 a participant\n"
         "or database has the opposite outcome; 64 usage error; 65 invalid input rows or\n"
         "lines; 66 cannot read a file; 69 cluster unreachable; 71 operating system\n"
         "error; 73 cannot create a file or directory; 74 cannot write the output;\n"
         "77 join token expired or used; 78 configuration error; 130 interrupted.");
}

static const struct command *find(const char *name)
{
    for (size_t i = 0; i < COMMANDS; i++)
        if (strcmp(commands[i].command->name, name) == 0)
            return commands[i].command;
    for (size_t i = 0; i < ALIASES; i++)
        if (strcmp(aliases[i].name, name) == 0)
            return aliases[i].command;
    return NULL;
}

/* Whether one letter more, less or other, or two that changed places, make a of b. */
static bool is_slip(const char *a, const char *b)
{
    while (*a != '\0' && *a == *b) {
        a++;
        b++;
    }
    if (*a == '\0' || *b == '\0')
        return strlen(a) + strlen(b) == 1;
    return strcmp(a + 1, b) == 0 || strcmp(a, b + 1) == 0 || strcmp(a + 1, b + 1) == 0 ||
           (a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0);
}

/* A subcommand of two words is one argument from here on: "node init". */
static void join_words(int *argc, char **argv, int first)
{
    static char name[64];
    if (*argc <= first + 1)
        return;
    snprintf(name, sizeof name, "%.30s %.30s", argv[first], argv[first + 1]);
    if (find(name) == NULL)
        return;
    argv[first] = name;
    memmove(&argv[first + 1], &argv[first + 2],
            (size_t)(*argc - first - 1) * sizeof *argv); /* with the NULL at the end */
    --*argc;
}

static int fail_unknown(const char *name)
{
    char words[256] = "";
    for (size_t i = 0, len = 0; i < COMMANDS && len < sizeof words; i++)
        if (strncmp(name, commands[i].command->name, strlen(name)) == 0 &&
            commands[i].command->name[strlen(name)] == ' ')
            len += (size_t)snprintf(words + len, sizeof words - len, "%s'assent help %s'",
                                    len == 0 ? "" : ", ", commands[i].command->name);
    if (words[0] != '\0')
        return command_fail(EX_USAGE, "'%s' is an incomplete subcommand: see %s", name, words);
    for (size_t i = 0; i < COMMANDS; i++)
        if (is_slip(name, commands[i].command->name))
            return command_fail(EX_USAGE,
                                "'%s' is no subcommand: did you mean %s? See 'assent help'", name,
                                commands[i].command->name);
    return command_fail(EX_USAGE, "'%.40s' is no subcommand of assent: see 'assent help'", name);
}

int main(int argc, char **argv)
{
    static char help[] = "--help";
    join_words(&argc, argv, argc > 1 && strcmp(argv[1], "help") == 0 ? 2 : 1);
    const char *first = argc > 1 ? argv[1] : "";
    command_output_open();
    /* a pipe that nobody reads is an error of the write, not the end of the process */
    signal(SIGPIPE, SIG_IGN);
    if (strcmp(first, "--version") == 0 || strcmp(first, "-V") == 0) {
        printf("assent %s\n", assent_library_version());
        return command_output_end("version", EXIT_SUCCESS);
    }
    bool asks_help = strcmp(first, "help") == 0;
    if ((asks_help && argc == 2) || strcmp(first, "--help") == 0 || strcmp(first, "-h") == 0) {
        print_help();
        return command_output_end("help", EXIT_SUCCESS);
    }
    const char *name = asks_help ? argv[2] : first;
    const struct command *command = find(name);
    if (command == NULL && *name == '\0')
        return command_fail(EX_USAGE, "no subcommand: see 'assent help'");
    if (command == NULL)
        return fail_unknown(name);
    if (asks_help)
        return run(command, 2, (char *[]){argv[0], help, NULL});
    return run(command, argc - 1, argv + 1);
}
