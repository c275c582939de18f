/* `assent map`: which participants hold which prefix, and in what state
 * (docs/internals/reconfiguration.md, "The cluster map"). Asked for their status, coordinators tell
 * the present map, too. */
#include "tools/cli/subcommands.h"

#include <string.h>

#include "clients/c/admin.h"
#include "lib/protocol/hlc.h"
#include "tools/cli/cluster/map_save.h"
#include "tools/common/show.h"
#include "tools/status/majority.h"
#include "tools/status/map_history.h"
#include "tools/status/own_file.h"
#include "lib/protocol/map.h"

/* As in status.c. */
#define MAP_TIMEOUT_MS 3000u

enum { OPTION_SAVE = 256, OPTION_HISTORY, OPTION_DATA };

struct map_call {
    const char *save, *data;
    bool history;
};

static const struct argp_option options[] = {
    {"save", OPTION_SAVE, "FILE", 0,
     "Write the active cluster file to FILE (- for standard output)", 0},
    {"data", OPTION_DATA, "DIR", 0,
     "With --save, read the file from a node's data directory. The node may be running or "
     "stopped, and you need no cluster file or key",
     0},
    {"history", OPTION_HISTORY, NULL, 0,
     "Show recent changes instead, with their author, time, cause and differences", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct map_call *own = call->own;
    if (key == OPTION_HISTORY)
        own->history = true;
    else if (key == OPTION_DATA)
        own->data = arg;
    else
        own->save = arg;
    return 0;
}

struct shown {
    const struct cluster *cluster;
    const struct map *map;
    int answered; /* coordinators that have told theirs */
};

static const char *node_name(const struct shown *v, node_id id)
{
    const struct cluster_node *node = cluster_node(v->cluster, id);
    return node == NULL ? "?" : node->name;
}

/* Fewer than F+1 may have missed a newer one. */
static bool may_be_old(const struct shown *v)
{
    return v->answered < v->cluster->coordinators / 2 + 1;
}

/* For example, "full", "primary" or "standby (copying)". */
static void print_state(const struct map_replica *r)
{
    const char *role = majority_role_name(r), *state = replica_state_name(r->state);
    if (role == NULL || replica_is_ready(r))
        fputs(role == NULL ? state : role, stdout);
    else
        printf("%s (%s)", role, state);
    if (r->going && (r->state == REPLICA_FULL || r->member))
        fputs(" until it leaves", stdout);
}

static void print_mode(const struct map_majority *m)
{
    if (m->wanted != m->active)
        printf("; converting to writes: %s", m->wanted ? "majority" : "all");
    else if (m->active)
        fputs("; writes: majority", stdout);
    if (m->paused)
        fputs(", paused for a planned change", stdout);
}

static json_t *mode_json(const struct shown *v, const struct map_placement *p)
{
    const struct map_replica *primary = map_primary(p);
    if (!majority_is_involved(&p->majority))
        return NULL;
    return json_pack("{s:b, s:b, s:b, s:s*}", "wanted", p->majority.wanted, "active",
                     p->majority.active, "paused", p->majority.paused, "primary",
                     primary == NULL ? NULL : node_name(v, primary->node));
}

static void print_table(const struct shown *v)
{
    char time[COMMAND_TIME_TEXT];
    printf("map %u", v->map->number);
    if (v->map->cause != MAP_FIRST)
        printf(", since %s, by %s", command_time_text(hlc_from_ms(v->map->made_ms), time),
               node_name(v, v->map->driver));
    printf(": %s\n", map_cause_explanation(v->map));
    if (v->map->described != 0)
        printf("the cluster file is that of map %u, ordered by %s\n", v->map->described,
               v->map->by.text);
    if (may_be_old(v))
        printf("reported by only %d of %d coordinators: a newer map may exist\n", v->answered,
               v->cluster->coordinators);
    for (int i = 0; i < v->map->placements; i++) {
        const struct map_placement *p = &v->map->placement[i];
        putchar('\'');
        command_print_bytes(stdout, v->cluster->placement[i].prefix);
        putchar('\'');
        const char *between = "  ";
        for (int k = 0; k < p->replicas; k++) {
            const struct map_replica *r = &p->replica[k];
            if (replica_has_left(r))
                continue;
            printf("%s%s ", between, node_name(v, r->node));
            print_state(r);
            between = ", ";
        }
        print_mode(&p->majority);
        putchar('\n');
    }
}

static void print_json(const struct shown *v)
{
    char time[COMMAND_TIME_TEXT];
    json_t *prefixes = json_array();
    for (int i = 0; i < v->map->placements; i++) {
        const struct map_placement *p = &v->map->placement[i];
        json_t *replicas = json_array();
        for (int k = 0; k < p->replicas; k++) {
            if (replica_has_left(&p->replica[k]))
                continue;
            json_t *replica =
                json_pack("{s:s, s:s, s:s*}", "participant", node_name(v, p->replica[k].node),
                          "state", replica_state_name(p->replica[k].state), "role",
                          majority_role_name(&p->replica[k]));
            if (p->replica[k].going)
                json_object_set_new(replica, "leaves", json_true());
            json_array_append_new(replicas, replica);
        }
        json_array_append_new(prefixes,
                              json_pack("{s:o, s:o, s:o*}", "prefix",
                                        command_json_bytes(v->cluster->placement[i].prefix),
                                        "replicas", replicas, "majority", mode_json(v, p)));
    }
    json_t *json = json_pack("{s:i, s:s, s:b}", "number", (int)v->map->number, "cause",
                             map_cause_text(v->map), "newest", !may_be_old(v));
    if (v->map->cause != MAP_FIRST) {
        json_object_set_new(json, "since",
                            json_string(command_time_text(hlc_from_ms(v->map->made_ms), time)));
        json_object_set_new(json, "coordinator", json_string(node_name(v, v->map->driver)));
    }
    if (v->map->described != 0) {
        json_object_set_new(json, "file_of_map", json_integer(v->map->described));
        json_object_set_new(json, "ordered_by", json_string(v->map->by.text));
    }
    json_object_set_new(json, "prefixes", prefixes);
    command_json_print(json);
}

static int show(struct command_call *call, assent *db, const struct cluster_state *state,
                uint32_t timeout_ms)
{
    const struct map_call *own = call->own;
    const struct view *view = state->view;
    char misfit[OWN_FILE_TEXT];
    if (own_file_misfits(command_cluster_file(call), state, misfit))
        return command_fail(EX_CONFIG, "map: %s", misfit);
    if (own->history)
        return map_history(call, db, timeout_ms);
    struct shown shown = {view->cluster, view->map, cluster_state_coordinators(state)};
    (call->output == OUTPUT_JSON ? print_json : print_table)(&shown);
    return 0;
}

static int run(struct command_call *call)
{
    assent *db;
    const struct map_call *own = call->own;
    uint32_t timeout_ms = call->timeout_ms == 0 ? MAP_TIMEOUT_MS : call->timeout_ms;
    if (own->data != NULL && own->save == NULL)
        return command_fail(EX_USAGE, "map: --data needs --save: add --save FILE, or --save -");
    if (own->data != NULL)
        return map_save_from_directory(call, own->data, own->save);
    if (own->save != NULL)
        return map_save_from_nodes(call, timeout_ms, own->save);
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    struct cluster_state *state = cluster_state_ask(db, timeout_ms);
    rc = cluster_state_coordinators(state) == 0
             ? command_fail_unanswered(call, state->answer, state->answers)
             : show(call, db, state, timeout_ms);
    cluster_state_free(state);
    assent_close(db);
    return rc;
}

const struct command command_map = {
    .name = "map",
    .words = "",
    .summary = "Show which participants hold each key prefix, and their states",
    .detail = "A replica that is in sync is 'full'. A new or dropped replica goes through the "
              "states 'out', 'copying' and 'joining' until it is full. A removed replica is listed "
              "until it leaves. A prefix with 'writes: majority' has one 'primary', and each of "
              "its other participants is a 'standby'. The "
              "exit status is 69 if no coordinator is reachable. With --save, any one node is "
              "enough.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct map_call),
    .run = run,
};
