/* `assent failover`: followers take over what is lost. Says first what that costs, as a coordinator
 * works it out, and orders just that. */
#include "tools/cli/subcommands.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "lib/cluster/write.h"
#include "tools/common/output.h"
#include "tools/common/show.h"
#include "tools/status/waits.h"
#include "lib/protocol/failover.h"
#include "lib/protocol/map.h"
#include "lib/system/clock.h"

#define TIMEOUT_MS     10000u
#define LOOK_MS        3000u /* at all nodes, of which some are lost */
#define TURN_MS        100u
#define TURNS          600 /* then it is said that it takes long */
#define PREFIXES_NAMED 5
#define CONTACT_MS     1000u /* for the status of nodes to which the command is connected */
#define AGREE_MS       2000u /* Coordinators notice a failure at slightly different times. */

#define HALF_APPLIED                                                                               \
    "! A lost transaction that also wrote to other prefixes keeps those writes, and so is half "   \
    "applied"

enum { OPTION_YES = 'y', OPTION_EMPTY = 'e' };

struct failover_call {
    bool yes, empty;

    assent *db;
    const struct view *view; /* by which the words were read */
    struct blob *to, *prefixes;
    struct failover_plan plan;
    uint32_t map; /* by which the plan was made */
};

static const struct argp_option options[] = {
    {"yes", OPTION_YES, NULL, 0, "Do not ask for confirmation", 0},
    {"empty", OPTION_EMPTY, NULL, 0,
     "Abandon the lost data, and restart the given prefixes empty in DATACENTER", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct failover_call *own = call->own;
    (void)arg;
    own->yes |= key == OPTION_YES;
    own->empty |= key == OPTION_EMPTY;
    return 0;
}

static uint32_t timeout_of(const struct command_call *call)
{
    return call->timeout_ms == 0 ? TIMEOUT_MS : call->timeout_ms;
}

/* ---- who, and what ---- */

/* The participants of the datacenter; 0, or an exit status. */
static int choose_nodes(const struct command_call *call)
{
    struct failover_call *own = call->own;
    const struct cluster *c = own->view->cluster;
    struct writer w = {0};
    for (int i = 0; i < c->nodes; i++)
        if (c->node[i].role == ROLE_PARTICIPANT &&
            strcmp(c->datacenter[c->node[i].datacenter], call->word[0]) == 0)
            writer_u16(&w, c->node[i].id);
    bool any = w.len > 0;
    own->to = writer_blob(&w);
    return any ? 0
               : command_fail(EX_USAGE,
                              "failover: no participant is in a datacenter \"%s\": check the name "
                              "in the cluster file",
                              call->word[0]);
}

/* Those that were named; none: all that are lost. */
static const struct placement *placement_of(const struct cluster *c, struct bytes prefix)
{
    const struct placement *p = cluster_place(c, prefix);
    return p != NULL && bytes_equal(p->prefix, prefix) ? p : NULL;
}

/* The word has the prefix's own bytes, or the escapes of the cluster file. */
static const struct placement *placement_named(const struct cluster *c, const char *word)
{
    const struct placement *p = placement_of(c, bytes_of_text(word));
    char *copy = xstrdup(word);
    struct bytes prefix;
    if (p == NULL && cluster_prefix_parse(copy, &prefix) == NULL)
        p = placement_of(c, prefix);
    free(copy);
    return p;
}

static int choose_prefixes(const struct command_call *call)
{
    struct failover_call *own = call->own;
    const struct cluster *c = own->view->cluster;
    struct writer w = {0};
    int rc = 0;
    for (int i = 1; i < call->words && rc == 0; i++) {
        const struct placement *p = placement_named(c, call->word[i]);
        if (p == NULL)
            rc = command_fail(EX_USAGE,
                              "failover: \"%s\" is no prefix listed under 'placement': run 'assent "
                              "map' to see the prefixes",
                              call->word[i]);
        else
            writer_u16(&w, (uint16_t)(p - c->placement));
    }
    own->prefixes = w.len == 0 ? NULL : writer_blob(&w);
    return rc;
}

/* Names mean what they mean in the file in force. */
static int choose(const struct command_call *call)
{
    struct failover_call *own = call->own;
    if (!command_learn_map(own->db))
        return command_fail(
            EX_UNAVAILABLE,
            "failover: no coordinator returned the cluster map: see 'assent status'");
    own->view = admin_view(own->db);
    int rc = choose_nodes(call);
    return rc == 0 ? choose_prefixes(call) : rc;
}

static bool is_chosen(const struct failover_call *own, int placement)
{
    struct reader r = reader_of(blob_bytes(own->prefixes));
    bool chosen = own->prefixes == NULL;
    while (r.rest.len > 0 && !chosen)
        chosen = reader_u16(&r) == placement;
    return chosen;
}

/* For each prefix; the caller frees them. */
static struct way_out *ways_out(const struct command_call *call)
{
    const struct failover_call *own = call->own;
    assent_node *nodes = NULL;
    size_t n = 0;
    if (assent_nodes(own->db, call->timeout_ms == 0 ? LOOK_MS : call->timeout_ms, &nodes, &n) !=
        ASSENT_OK)
        n = 0;
    struct cluster_state *state = cluster_state_read(own->view, nodes, n);
    struct way_out *ways = waits_ways_out(state, call->word[0]);
    cluster_state_free(state);
    return ways;
}

/* Says so if all that could take over are in other datacenters; else 0. */
static int point_elsewhere(const struct command_call *call)
{
    const struct failover_call *own = call->own;
    const struct cluster *c = own->view->cluster;
    struct way_out *ways = ways_out(call);
    int elsewhere = -1, rc = 0;
    bool there = false;
    for (int p = 0; p < c->placements; p++) {
        if (!is_chosen(own, p) || !ways[p].lost || ways[p].follower == NULL)
            continue;
        there |= strcmp(ways[p].follower, call->word[0]) == 0;
        elsewhere = elsewhere < 0 ? p : elsewhere;
    }
    if (elsewhere >= 0 && !there)
        rc = command_fail(EX_USAGE,
                          "failover: no follower in %s can take over. Specify the datacenter to "
                          "promote; the followers of %s are in %s: 'assent failover %s'",
                          call->word[0], cluster_word_prefix(c->placement[elsewhere].prefix).text,
                          ways[elsewhere].follower, ways[elsewhere].follower);
    free(ways);
    return rc;
}

/* Moves plan.heard_ms to the last time when any coordinator heard from a failed participant.
 * Returns the contact of a prefix whose participant has not failed; its names are NULL if there is
 * no such prefix. */
static struct contact ask_contacts(struct failover_call *own)
{
    const uint64_t asked_ms = clock_wall_ms();
    struct contact alive = {0};
    struct cluster_state *state = cluster_state_ask(own->db, CONTACT_MS);
    const struct view *view = state->view;
    struct contact *contacts = waits_contacts(state);
    for (uint32_t i = 0; i < own->plan.n; i++) {
        const struct failover_prefix *p = &own->plan.prefix[i];
        if (p->kind != FAILOVER_TAKES_OVER || p->placement >= view->map->placements)
            continue;
        const struct contact *c = &contacts[p->placement];
        if (c->coordinator != NULL)
            alive = *c;
        if (c->silent_ms != 0 && asked_ms - c->silent_ms > own->plan.heard_ms)
            own->plan.heard_ms = asked_ms - c->silent_ms;
    }
    free(contacts);
    cluster_state_free(state);
    return alive;
}

/* The plan is the view of one coordinator. If its link to a participant is cut, that participant
 * may have kept committing through the other coordinators. Returns 0 or an exit status. */
static int check_plan(const struct command_call *call)
{
    const uint64_t until_us = clock_now_us() + AGREE_MS * UINT64_C(1000);
    struct contact alive = ask_contacts(call->own);
    while (alive.coordinator != NULL && clock_now_us() < until_us) {
        usleep(TURN_MS * 1000);
        alive = ask_contacts(call->own);
    }
    if (alive.coordinator == NULL)
        return 0;
    return command_fail(EX_USAGE,
                        "failover: nothing is lost: %s still responds to %s and may be committing, "
                        "although another coordinator does not hear it. Run 'assent status' to "
                        "find the failed link",
                        alive.replica, alive.coordinator);
}

static int look(const struct command_call *call)
{
    struct failover_call *own = call->own;
    struct blob *plan = NULL;
    char why[ADMIN_ERROR_TEXT_MAX];
    int rc = choose(call);
    if (rc != 0)
        return rc;
    const struct admin_failover ask = {.to = own->to, .prefixes = own->prefixes};
    assent_status status = admin_failover(own->db, &ask, timeout_of(call), &plan);
    if (status == ASSENT_OK && !failover_plan_decode(blob_bytes(plan), &own->plan))
        status = ASSENT_MALFORMED;
    own->map = admin_view(own->db)->map->number;
    blob_unref(plan);
    if (status == ASSENT_OK)
        return check_plan(call);
    snprintf(why, sizeof why, "%s", assent_error());
    rc = status == ASSENT_INVALID ? point_elsewhere(call) : 0;
    return rc != 0 ? rc : command_fail_status(call, status, why);
}

/* What the coordinator would refuse the order for is said before anybody is asked; else 0. */
static int refuse_empty(const struct command_call *call, struct bytes prefix, struct way_out way)
{
    const struct cluster_word word = cluster_word_prefix(prefix);
    if (!way.lost)
        return command_fail(EX_USAGE,
                            "failover: nothing is lost of %s: a participant that holds all of its "
                            "data is still responding",
                            word.text);
    if (way.follower != NULL)
        return command_fail(EX_USAGE,
                            "failover: %s does not need --empty, because a follower can be "
                            "promoted: 'assent failover %s'",
                            word.text, way.follower);
    if (way.unready != NULL)
        return command_fail(EX_USAGE,
                            "failover: nobody there can begin with nothing: %s follows %s. Start "
                            "that follower, or remove it from the prefix",
                            way.unready, word.text);
    if (way.empty == NULL)
        return command_fail(EX_USAGE,
                            "failover: nobody there can begin with nothing: --empty needs a "
                            "running participant that the cluster file assigns to %s. Add one to "
                            "the cluster file, start it, apply the file, and try again",
                            word.text);
    if (strcmp(way.empty, call->word[0]) != 0)
        return command_fail(
            EX_USAGE,
            "failover: nobody there can begin with nothing: --empty needs the participant assigned "
            "to %s, which is in %s: assent failover --empty %s %s",
            word.text, way.empty, way.empty, word.text);
    return 0;
}

/* Here no coordinator has a plan to tell: all of the prefixes that are named. */
static int look_at_nothing(const struct command_call *call)
{
    struct failover_call *own = call->own;
    if (call->words < 2)
        return command_fail(
            EX_USAGE,
            "failover: --empty requires you to name the prefixes that will restart empty");
    int rc = choose(call);
    if (rc != 0)
        return rc;
    struct way_out *ways = ways_out(call);
    struct reader r = reader_of(blob_bytes(own->prefixes));
    const struct view *newest = admin_view(own->db);
    own->map = (newest->cluster == own->view->cluster ? newest : own->view)->map->number;
    own->plan.cut = FAILOVER_EMPTY;
    own->plan.prefix = xcalloc(r.rest.len / 2, sizeof *own->plan.prefix);
    while (r.rest.len > 0 && rc == 0) {
        uint16_t p = reader_u16(&r);
        own->plan.prefix[own->plan.n++] =
            (struct failover_prefix){p, FAILOVER_TAKES_OVER, FAILOVER_EMPTY};
        rc = refuse_empty(call, own->view->cluster->placement[p].prefix, ways[p]);
    }
    free(ways);
    return rc;
}

/* ---- telling ---- */

static int print_prefixes(const struct failover_call *own, enum failover_kind kind)
{
    const struct cluster *c = admin_view(own->db)->cluster;
    int n = 0;
    for (uint32_t i = 0; i < own->plan.n; i++) {
        const struct failover_prefix *p = &own->plan.prefix[i];
        if (p->kind != kind || p->placement >= c->placements)
            continue;
        if (n++ < PREFIXES_NAMED)
            printf("%s%s", n == 1 ? "" : ", ",
                   cluster_word_prefix(c->placement[p->placement].prefix).text);
    }
    if (n > PREFIXES_NAMED)
        printf(" and %d more", n - PREFIXES_NAMED);
    return n;
}

static double lost_s(const struct failover_plan *plan)
{
    uint64_t cut_ms = hlc_to_ms(plan->cut);
    return plan->heard_ms > cut_ms ? (double)(plan->heard_ms - cut_ms) / 1000 : 0;
}

static void warn_of_majorities(const struct failover_call *own)
{
    const struct view *view = admin_view(own->db);
    for (uint32_t i = 0; i < own->plan.n; i++) {
        const struct failover_prefix *p = &own->plan.prefix[i];
        if (p->kind != FAILOVER_TAKES_OVER || p->placement >= view->map->placements ||
            !view->map->placement[p->placement].majority.active)
            continue;
        printf("! %s is written at a majority. If you can start a majority of its members on their "
               "data directories, do that instead: a standby then takes over and loses no commit\n",
               cluster_word_prefix(view->cluster->placement[p->placement].prefix).text);
        return;
    }
}

/* A replica finds its discarded writes when it catches up, which one that has left never does. */
static void warn_of_moves(const struct failover_call *own)
{
    const struct map *map = admin_view(own->db)->map;
    bool moves = false;
    for (uint32_t i = 0; i < own->plan.n && own->plan.prefix[i].placement < map->placements; i++) {
        const struct map_placement *p = &map->placement[own->plan.prefix[i].placement];
        for (int k = 0; own->plan.prefix[i].kind == FAILOVER_TAKES_OVER && k < p->replicas; k++)
            moves |= p->replica[k].going && p->replica[k].state == REPLICA_FULL;
    }
    if (moves)
        puts("! A failed participant is giving up its prefix, so its discarded writes could not be "
             "listed when it returns. To keep them, first run 'assent change cancel --no-wait'");
}

static void print_plan(const struct command_call *call)
{
    const struct failover_call *own = call->own;
    char time[COMMAND_TIME_TEXT];
    print_prefixes(own, FAILOVER_TAKES_OVER);
    if (own->empty) {
        printf(": %s begins with nothing, as if all keys had been deleted\n", call->word[0]);
        puts(HALF_APPLIED);
        return;
    }
    printf(": %s takes over, complete to %s, ", call->word[0],
           command_time_text(own->plan.cut, time));
    if (lost_s(&own->plan) >= 0.1)
        printf("%.1f s behind the last that was heard of the failed participants\n",
               lost_s(&own->plan));
    else
        puts("which is the recovery point");
    puts("! The number of lost commits is not known: the failed participants may have acknowledged "
         "commits even after they were last heard");
    puts(HALF_APPLIED);
    warn_of_majorities(own);
    warn_of_moves(own);
    for (int kind = FAILOVER_NOT_COMPLETE; kind <= FAILOVER_NOBODY; kind++) {
        bool any = false;
        for (uint32_t i = 0; i < own->plan.n; i++)
            any |= own->plan.prefix[i].kind == (enum failover_kind)kind;
        if (!any)
            continue;
        printf("! ");
        print_prefixes(own, (enum failover_kind)kind);
        printf(
            kind == FAILOVER_NOBODY
                ? ": no follower in this datacenter: unavailable until their participants return\n"
                : ": the follower in this datacenter has not finished its initial copy and cannot "
                  "be promoted: start the failed participants, or restore these prefixes from a "
                  "backup\n");
    }
}

static void print_json(const struct failover_call *own, bool done)
{
    const struct cluster *c = admin_view(own->db)->cluster;
    char time[COMMAND_TIME_TEXT];
    json_t *prefixes = json_array();
    for (uint32_t i = 0; i < own->plan.n; i++) {
        const struct failover_prefix *p = &own->plan.prefix[i];
        if (p->placement < c->placements)
            json_array_append_new(prefixes,
                                  json_pack("{s:o, s:b}", "prefix",
                                            command_json_bytes(c->placement[p->placement].prefix),
                                            "taken_over", done && p->kind == FAILOVER_TAKES_OVER));
    }
    command_json_print(json_pack(
        "{s:s, s:f, s:b, s:o, s:b}", "complete_to", command_time_text(own->plan.cut, time),
        "behind_s", lost_s(&own->plan), "loss_known", false, "prefixes", prefixes, "done", done));
}

/* ---- doing ---- */

static int ask(const struct command_call *call)
{
    const struct failover_call *own = call->own;
    char answer[16] = "";
    if (own->yes)
        return 0;
    if (isatty(STDIN_FILENO) == 0 || call->output == OUTPUT_JSON)
        return command_fail(EX_USAGE, "failover: cannot ask for confirmation without a terminal or "
                                      "with -o json: say --yes on the command line to proceed");
    fputs(own->empty
              ? "All data in these prefixes will be discarded. If a failed participant comes back, "
                "'assent failover leftovers' lists its data. Continue? [y/N] "
              : "Later commits will be discarded. If a failed participant comes back, 'assent "
                "failover leftovers' lists them. Continue? [y/N] ",
          stdout);
    command_output_flush();
    if (fgets(answer, sizeof answer, stdin) != NULL && (*answer == 'y' || *answer == 'Y'))
        return 0;
    return command_fail(EXIT_ABORTED, "failover: nothing was changed");
}

static bool is_full(const struct map_placement *p, const struct blob *to)
{
    struct reader r = reader_of(blob_bytes(to));
    if (p->majority.active) /* The failover ends the mode. An unfinished primary is full before. */
        return false;
    while (r.rest.len > 0 && !r.bad) {
        node_id node = reader_u16(&r);
        for (int i = 0; i < p->replicas; i++)
            if (p->replica[i].node == node && p->replica[i].state == REPLICA_FULL)
                return true;
    }
    return false;
}

/* Asked for their status, coordinators tell the newest map, too. */
static bool has_taken_over(const struct failover_call *own)
{
    bool full = true;
    cluster_state_free(cluster_state_ask(own->db, CONTACT_MS));
    const struct map *map = admin_view(own->db)->map;
    for (uint32_t i = 0; i < own->plan.n; i++) {
        const struct failover_prefix *p = &own->plan.prefix[i];
        full &= p->kind != FAILOVER_TAKES_OVER || p->placement >= map->placements ||
                is_full(&map->placement[p->placement], own->to);
    }
    return full;
}

/* Those that can be taken over, as they were told. */
static struct blob *agreed(const struct failover_plan *plan)
{
    struct writer w = {0};
    for (uint32_t i = 0; i < plan->n; i++)
        if (plan->prefix[i].kind == FAILOVER_TAKES_OVER)
            writer_u16(&w, plan->prefix[i].placement);
    return writer_blob(&w);
}

static int take_over(const struct command_call *call)
{
    const struct failover_call *own = call->own;
    const struct timespec turn = {0, TURN_MS * 1000000};
    struct blob *prefixes = agreed(&own->plan);
    const struct admin_failover order = {own->to, prefixes, own->map, own->plan.cut};
    assent_status status = admin_failover(own->db, &order, timeout_of(call), NULL);
    blob_unref(prefixes);
    if (status != ASSENT_OK)
        return command_fail_status(call, status, assent_error());
    for (int i = 0; i < TURNS; i++) {
        if (has_taken_over(own))
            return 0;
        nanosleep(&turn, NULL);
    }
    return command_fail(EX_UNAVAILABLE,
                        "failover: the failover was accepted, but %s is not ready yet: run 'assent "
                        "map' to follow its progress",
                        call->word[0]);
}

static int run(struct command_call *call)
{
    struct failover_call *own = call->own;
    int rc = command_open(call, &own->db);
    if (rc != 0)
        return rc;
    rc = own->empty ? look_at_nothing(call) : look(call);
    if (rc == 0 && call->output != OUTPUT_JSON)
        print_plan(call);
    if (rc == 0)
        rc = ask(call);
    if (rc == 0)
        rc = take_over(call);
    if (rc == 0 && call->output == OUTPUT_JSON)
        print_json(own, true);
    else if (rc == 0)
        printf("done: %s now serves reads and writes. When the failed participants return, list "
               "their discarded writes with 'assent failover leftovers'\n",
               call->word[0]);
    failover_plan_free(&own->plan);
    blob_unref(own->to);
    blob_unref(own->prefixes);
    assent_close(own->db);
    return rc;
}

const struct command command_failover = {
    .name = "failover",
    .words = "DATACENTER [PREFIX...]",
    .words_min = 1,
    .words_max = -1,
    .summary = "Promote a datacenter's followers after their participants fail",
    .detail =
        "The command promotes the followers in DATACENTER for each prefix that has lost its "
        "primary or all in-sync replicas, or only for the given prefixes. Followers replicate "
        "asynchronously, so "
        "failover discards every commit after the recovery point, including acknowledged ones. The "
        "command shows that point and asks for confirmation. It cannot know how many commits "
        "follow that point. Afterwards, 'assent status' warns until you have reviewed the "
        "discarded writes with 'assent failover leftovers'.\n\n"
        "A prefix with 'writes: majority' needs this command only if its primary and a majority of "
        "its members are permanently lost. If a majority survives the primary, a standby takes "
        "over automatically, and no commit is lost.\n\n"
        "For a planned switchover while all participants are running, use 'assent prefix set' "
        "instead.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct failover_call),
    .run = run,
};
