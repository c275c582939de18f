/* `assent scan`: keys in order, over as many placements and answers as it takes. */
#include "tools/cli/subcommands.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "tools/cli/data/level.h"
#include "tools/common/show.h"
#include "tools/import/scan_csv.h"
#include "tools/common/walk.h"
#include "lib/cluster/cluster.h"

enum { OPTION_AT = 256, OPTION_FROM, OPTION_TO, OPTION_LIMIT };

struct scan_call {
    const char *at, *from, *to;
    struct command_level level;
    int64_t limit;   /* 0: none */
    bool held;       /* some part of the range is where --at says */
    bool redirected; /* The notice about a standby has been printed. */
    enum command_output output;
    bool terminal; /* Standard output is one. */
    const char *prefix;
    int64_t shown;
    assent *db;
    const struct command_call *call;
};

static const struct argp_option options[] = {
    {"from", OPTION_FROM, "KEY", 0, "Start at this key (default: the first key with the prefix)",
     0},
    {"to", OPTION_TO, "KEY", 0, "Stop before this key", 0},
    {"limit", OPTION_LIMIT, "N", 0, "Print at most N keys", 0},
    {"at", OPTION_AT, "NODE|DC", 0, "Read from this participant or datacenter", 0},
    COMMAND_LEVEL_OPTIONS,
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct scan_call *own = call->own;
    switch (key) {
    case OPTION_AT:
        own->at = arg;
        return 0;
    case OPTION_FROM:
        own->from = arg;
        return 0;
    case OPTION_TO:
        own->to = arg;
        return 0;
    case OPTION_LEVEL:
    case OPTION_TOKEN:
        return command_level_option(&own->level, key, arg);
    default:
        return command_number("--limit", arg, 1, INT64_MAX, &own->limit);
    }
}

/* One document: {"entries": [...], "at_limit": ..., "prefix": ...}. It is written as the answers
 * come, and is not whole if one of them fails. */
static void show_json(const struct scan_call *own, const assent_entry *entry)
{
    json_t *json = command_json_entry(entry);
    fputs(own->shown == 0 ? "{\"entries\":[" : ",", stdout);
    command_json_dump(json);
    json_decref(json);
}

static void end_json(const struct command_call *call, const struct scan_call *own, bool at_limit)
{
    json_t *json = json_pack("{s:b}", "at_limit", at_limit);
    command_level_show(call, &own->level, json);
    json_object_set_new(json, "prefix", command_json_bytes(bytes_of_text(own->prefix)));
    char *text = json_dumps(json, JSON_COMPACT);
    printf("%s],", own->shown == 0 ? "{\"entries\":[" : "");
    command_json_write(text + 1);
    putchar('\n');
    free(text);
    json_decref(json);
}

static void show_csv(const struct scan_call *own, const assent_entry *entry)
{
    if (own->shown == 0)
        scan_csv_header(stdout, bytes_of_text(own->prefix), own->terminal);
    scan_csv_row(stdout, bytes_of(entry->key, entry->key_len),
                 bytes_of(entry->value, entry->value_len), own->terminal);
}

static void show(void *arg, const assent_entry *entry)
{
    struct scan_call *own = arg;
    if (own->output == OUTPUT_JSON) {
        show_json(own, entry);
    } else if (own->output == OUTPUT_CSV) {
        show_csv(own, entry);
    } else {
        command_print_bytes(stdout, bytes_of(entry->key, entry->key_len));
        putchar('\t');
        command_print_bytes(stdout, bytes_of(entry->value, entry->value_len));
        putchar('\n');
    }
    own->shown++;
}

/* Returns whether --at selects only standbys of the key's prefix, which serve no strong reads. */
static bool is_at_standby(const struct scan_call *own, struct bytes key)
{
    const struct view *view = admin_view(own->db);
    const struct placement *p = cluster_place(view->cluster, key);
    if (own->at == NULL || p == NULL)
        return false;
    const struct map_placement *m = view_replicas(view, p);
    bool standby = false;
    for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
        const struct cluster_node *node = cluster_node(view->cluster, r->node);
        if (node == NULL || (strcmp(node->name, own->at) != 0 &&
                             strcmp(view->cluster->datacenter[node->datacenter], own->at) != 0))
            continue;
        if (r->state == REPLICA_FULL)
            return false;
        standby |= r->member;
    }
    return standby;
}

static assent_status read_some(void *arg, struct bytes key, struct bytes end, uint32_t limit,
                               assent_list **out)
{
    struct scan_call *own = arg;
    assent_read_options read = command_level_for(own->call, &own->level, own->db, key);
    read.where = own->at;
    read.limit = limit;
    if (!own->level.given && is_at_standby(own, key)) {
        read.where = NULL;
        if (!own->redirected)
            fprintf(stderr,
                    "assent: scan: %s is a standby for some of these keys, so they are read at "
                    "their primary\n",
                    own->at);
        own->redirected = true;
    }
    assent_status status =
        assent_scan_with(own->db, key.data, key.len, end.data, end.len, &read, out);
    /* These keys are held elsewhere. If the range was split instead, the walk cuts it again. */
    if (status == ASSENT_WRONG_PLACEMENT && own->at != NULL &&
        cluster_place_range(admin_view(own->db)->cluster, key, end) != NULL)
        return ASSENT_OK;
    if (status != ASSENT_OK)
        return status;
    own->held = true;
    own->level.info = *assent_list_info(*out);
    return ASSENT_OK;
}

static struct bytes text_of(const char *word)
{
    return bytes_of_text(word == NULL ? "" : word);
}

static int run(struct command_call *call)
{
    struct scan_call *own = call->own;
    assent *db;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    rc = command_level_open(call, &own->level, db);
    if (rc != 0) {
        assent_close(db);
        return rc;
    }
    if (own->at != NULL) /* what it does not hold is left out without asking anybody */
        command_learn_map(db);
    own->output = call->output;
    own->terminal = isatty(STDOUT_FILENO) != 0;
    own->prefix = call->words > 0 ? call->word[0] : "";
    own->db = db;
    own->call = call;
    struct command_walk walk = {
        .db = db, .read = read_some, .show = show, .arg = own, .limit = own->limit};
    bool forward =
        command_walk_range(&walk, text_of(own->prefix), text_of(own->from), text_of(own->to));
    assent_status status = forward ? command_walk(&walk) : ASSENT_INVALID;
    if (!forward)
        rc = command_fail(EX_USAGE, "scan: the range is empty: --to does not come after --from");
    else if (status != ASSENT_OK)
        rc = command_fail_status(call, status, assent_error());
    else if (own->at != NULL && !own->held)
        rc = command_fail(
            EXIT_ABORTED,
            "scan: %s holds none of these keys; omit --at to read them from another participant",
            own->at);
    else
        rc = walk.found > 0 ? EXIT_SUCCESS : EXIT_ABORTED;
    if (call->output == OUTPUT_JSON && status == ASSENT_OK) {
        end_json(call, own, walk.more);
    } else if (status == ASSENT_OK) {
        if (call->output == OUTPUT_CSV && own->shown == 0)
            scan_csv_header(stdout, bytes_of_text(own->prefix), own->terminal);
        command_level_show(call, &own->level, NULL);
    }
    command_level_close(&own->level);
    command_walk_free(&walk);
    assent_close(db);
    return rc;
}

const struct command command_scan = {
    .name = "scan",
    .words = "[PREFIX]",
    .words_max = 1,
    .summary = "List keys and values in key order",
    .detail =
        "Each line has a key, a tab and a value, with \\xNN for unprintable bytes and \\\\ for a "
        "backslash. A long scan, or one over several placements, consists of several reads; use "
        "--level snapshot to make them consistent with each other. By default, multi-master "
        "prefixes are read at level eventual, and a primary replaces a standby that --at selects, "
        "with a notice on standard error. 'assent load' can "
        "read the output of -o json and -o csv, which is complete if the exit status is 0.",
    .csv = true,
    .connects = true,
    .tells_waiting = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct scan_call),
    .run = run,
};
