/* `assent rescue`: new coordinators in the places of a lost majority, by a map that is made here
 * (docs/internals/quorum-loss.md, "Rescue"). Where a node has that map already it is only passed
 * on, so the command can be repeated. */
#include "tools/common/unanswered.h"
#include "tools/cli/repair/rescue.h"

#include <stdlib.h>
#include <uv.h>

#include "clients/c/admin.h"
#include "lib/cluster/plan.h"
#include "lib/system/clock.h"
#include "lib/system/text_file.h"
#include "tools/cli/cluster/step.h"
#include "tools/cli/repair/doubt.h"
#include "tools/cli/subcommands.h"
#include "tools/common/show.h"
#include "tools/status/rollbacks.h"
#include "tools/status/waits.h"
#include "lib/protocol/map_history.h"

#define TURN_MS  100u
#define WAIT_US  60000000u
#define START_US 5000000u

enum { OPTION_CONFIRM = 0x100 };

struct rescue_call {
    const char *confirm;

    const struct admin_login *login;      /* Its text is the cluster file that was in use. */
    const struct admin_login *next_login; /* The client that connects with the new one. */
    const char *file;                     /* The name of the new one, for messages. */
    bool quiet;                           /* Another command asks, and reports the result. */
    bool passes_on;           /* It only passes the active map to nodes that missed a rescue. */
    struct node_set restored; /* These coordinators were rolled back. */
    struct writer text;
    assent *before;            /* by the cluster file that was in use */
    assent *next;              /* by the new one: it reaches the new coordinators */
    struct node_answers nodes; /* of the new one, with what they answered last */
    struct map *newest;        /* of their maps */
    hlc_ts clock;              /* the latest of theirs */
    const char *hearing;       /* one of them that hears a majority, or NULL */
    const char *unready;       /* one that does not, or has an earlier map than a rescue's */
    struct cluster *parsed;    /* what the newest map has brought, or NULL */
    struct map *map;           /* of the rescue */
};

static const struct argp_option options[] = {
    {"confirm", OPTION_CONFIRM, "NAME", 0,
     "Confirm with the cluster name, instead of at the prompt", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    if (key == OPTION_CONFIRM)
        ((struct rescue_call *)call->own)->confirm = arg;
    return 0;
}

/* ---- how it stands ---- */

static int ask(const struct command_call *call, enum msg_type type, struct blob *body, node_id only)
{
    struct rescue_call *own = call->own;
    admin_answers_free(&own->nodes);
    assent_status status =
        admin_ask(own->next, &(struct nodes_question){.type = type, .body = body, .only = only},
                  doubt_timeout_ms(call), &own->nodes);
    blob_unref(body);
    return status == ASSENT_OK ? 0 : command_fail_status(call, status, assent_error());
}

static void hear(struct rescue_call *own, size_t i)
{
    struct doubt_head head;
    struct map *m = doubt_map_decode(blob_bytes(own->nodes.answer[i].body), &head);
    if (m == NULL) {
        own->nodes.answer[i].status = ASSENT_UNREACHABLE;
        return;
    }
    own->clock = head.clock > own->clock ? head.clock : own->clock;
    if (head.majority)
        own->hearing = own->nodes.node[i].name;
    if (!head.majority || (own->map != NULL && m->number < own->map->number))
        own->unready = own->nodes.node[i].name;
    /* Only coordinators keep its history and its list. */
    if (own->newest == NULL || m->number > own->newest->number ||
        (m->number == own->newest->number && m->history != NULL)) {
        map_free(own->newest);
        own->newest = m;
    } else {
        map_free(m);
    }
}

static int look(const struct command_call *call)
{
    struct rescue_call *own = call->own;
    int rc = ask(call, MSG_DOUBT_ASK, doubt_ask_encode(&(struct doubt_ask){.topic = DOUBT_MAP}), 0);
    own->hearing = own->unready = NULL;
    for (size_t i = 0; rc == 0 && i < own->nodes.n; i++)
        hear(own, i);
    if (rc == 0 && own->newest == NULL)
        return command_fail(EX_UNAVAILABLE, "rescue: no node answers; %s: %s",
                            own->nodes.node[0].name, own->nodes.node[0].why);
    return rc;
}

static bool lacks_coordinator(const struct node_answers *nodes)
{
    for (size_t i = 0; i < nodes->n; i++)
        if (nodes->cluster->node[i].role == ROLE_COORDINATOR &&
            nodes->answer[i].status != ASSENT_OK)
            return true;
    return false;
}

/* The new coordinators may have been started a moment ago. */
static int look_first(const struct command_call *call)
{
    const struct rescue_call *own = call->own;
    uint64_t end_us = clock_now_us() + START_US;
    int rc;
    while ((rc = look(call)) == 0 && lacks_coordinator(&own->nodes) && clock_now_us() < end_us)
        uv_sleep(TURN_MS);
    return rc;
}

/* Nodes that are cut off from a majority that lives do not know of it; this machine may. */
static int majority_is_lost(const struct command_call *call)
{
    const struct rescue_call *own = call->own;
    struct cluster_state *state = cluster_state_ask(own->before, doubt_timeout_ms(call));
    int there = 0;
    EACH_NODE (node, state)
        there += node->reachable && node->rolled_back == 0 && node->role == ROLE_COORDINATOR;
    cluster_state_free(state);
    if (there > admin_view(own->before)->cluster->coordinators / 2)
        return command_fail(EXIT_ABORTED,
                            "rescue: refused: a majority of the coordinators of %s is responding: "
                            "use 'assent apply' to replace a lost coordinator",
                            command_cluster_file(call));
    if (own->hearing != NULL)
        return command_fail(
            EXIT_ABORTED,
            "rescue: refused: %s can reach a majority of the coordinators. If those are the new "
            "coordinators, start it again with its previous cluster file",
            own->hearing);
    return 0;
}

static int all_are_there(const struct command_call *call)
{
    const struct node_answers *nodes = &((const struct rescue_call *)call->own)->nodes;
    bool any = false;
    for (size_t i = 0; i < nodes->n; i++) {
        bool coordinator = nodes->cluster->node[i].role == ROLE_COORDINATOR;
        if (nodes->answer[i].status == ASSENT_OK)
            any |= !coordinator;
        else if (coordinator || unanswered_is_running(nodes->node, nodes->n, i))
            return command_fail(EX_UNAVAILABLE,
                                "rescue: no answer from %s (%s): all coordinators in %s and all "
                                "running participants must respond",
                                nodes->node[i].name, nodes->node[i].why,
                                ((const struct rescue_call *)call->own)->file);
    }
    return any ? 0
               : command_fail(
                     EX_UNAVAILABLE,
                     "rescue: no participant answers: start the participants, and try again");
}

/* ---- the map ---- */

static int open_next(const struct command_call *call, assent **out)
{
    const struct rescue_call *own = call->own;
    return command_open_as(call, own->next_login, writer_view(&own->text), false, out);
}

/* Otherwise the map would lack the outcomes that a node knows, or contradict them. */
static int all_still_answer(const struct rescue_call *own, const struct doubts *d)
{
    for (size_t i = 0; i < own->nodes.n; i++) {
        const struct cluster_node *node = &own->nodes.cluster->node[i];
        const struct cluster_node *asked = cluster_node(d->cluster, node->id);
        if (own->nodes.answer[i].status != ASSENT_OK || node_set_has(&own->restored, node->id) ||
            !cluster_share_key(node, asked) || asked->port != node->port ||
            strcmp(asked->host, node->host) != 0)
            continue;
        const char *why = d->node[asked - d->cluster->node].why;
        if (why[0] != '\0')
            return command_fail(EX_UNAVAILABLE,
                                "rescue: nothing was changed, because %s stopped answering (%s). "
                                "Run the command again",
                                node->name, why);
    }
    return 0;
}

/* Nodes refuse a map beyond either limit. An encoded entry is no larger than its struct. */
static bool has_room_for_page(const struct map *m)
{
    struct blob *encoded = map_encode(m, true);
    const size_t bytes = encoded->len + DOUBTS_MAX * sizeof *m->list;
    blob_unref(encoded);
    return bytes <= MAP_BYTES_MAX && m->listed + DOUBTS_MAX <= ACCEPTED_MAX;
}

/* Adds the outcomes of the unfinished transactions to the map, one page at a time. */
static int list_outcomes(const struct command_call *call, assent *db)
{
    const struct rescue_call *own = call->own;
    struct doubts_query query = {.topic = DOUBT_OPEN};
    bool more = true, advances = true;
    int rc = 0;
    while (rc == 0 && more && advances && has_room_for_page(own->map)) {
        struct doubts d;
        rc = doubt_ask(call, db, query, &d);
        if (rc == 0)
            rc = all_still_answer(own, &d);
        more = d.more;
        advances = d.n > 0;
        if (rc == 0 && advances) {
            evidence_hand_on(d.txn, d.n, own->map);
            query.txid = d.txn[d.n - 1].head.txid;
        }
        admin_doubts_free(&d);
    }
    if (rc == 0 && more)
        fprintf(stderr,
                "warning: the new coordinators get the outcomes of only %u unfinished "
                "transactions, because %s. If a participant returns with another one in doubt, "
                "resolve it with 'assent indoubt' and 'assent force'\n",
                own->map->listed,
                advances ? "the cluster map is full" : "a node runs a version that lists no more");
    return rc;
}

/* On a handle of its own: a coordinator that is left tells it the file that is still in force. */
static int gather_outcomes(const struct command_call *call)
{
    struct doubts d;
    char txid[TXID_TEXT_BYTES];
    assent *db;
    int rc = open_next(call, &db);
    if (rc != 0)
        return rc;
    rc = doubt_ask(call, db, (struct doubts_query){.topic = DOUBT_IN_DOUBT, .limit = 1}, &d);
    if (rc == 0 && d.n > 0)
        rc = command_fail(EXIT_ABORTED,
                          "rescue: refused: %s%s in doubt, and new coordinators cannot decide "
                          "that: resolve it first with 'assent indoubt' and 'assent force'",
                          txid_text(&d.txn->head.txid, txid), d.more ? " and others are" : " is");
    admin_doubts_free(&d);
    if (rc == 0)
        rc = list_outcomes(call, db);
    assent_close(db);
    return rc;
}

static void sign(struct rescue_call *own, const struct cluster *now)
{
    struct map *m = own->map;
    struct writer text = {0};
    m->text = blob_new(writer_view(&own->text));
    memcpy(m->by.text, admin_opened(own->next).client, sizeof m->by.text);
    m->ceiling = own->clock > m->ceiling ? own->clock : m->ceiling;
    writer_format(&text, "rescue: a majority of the coordinators was lost\n");
    for (int i = 0; i < m->borns; i++)
        if (m->born[i].at == m->number)
            writer_format(&text, "replaces coordinator %s\n",
                          cluster_node(now, m->born[i].node)->name);
    m->history =
        map_history_add(own->newest->history, &(struct map_change){m->number, m->made_ms, m->cause,
                                                                   m->by, writer_view(&text)});
    writer_free(&text);
}

static int plan(const struct command_call *call)
{
    struct rescue_call *own = call->own;
    const struct blob *text = own->newest->text;
    const struct cluster *now = admin_opened(own->before).cluster;
    char why[DETAIL_BYTES_MAX];
    cluster_free(own->parsed);
    map_free(own->map);
    own->parsed = NULL;
    if (text != NULL)
        now = own->parsed = cluster_parse((const char *)text->data, text->len,
                                          "the active cluster file", why, sizeof why);
    /* The nodes' time, which this machine's may not be: txids are compared with it. */
    uint64_t now_ms =
        hlc_to_ms(own->clock) > clock_wall_ms() ? hlc_to_ms(own->clock) : clock_wall_ms();
    own->map = now == NULL ? NULL
                           : cluster_plan_rescue(now, own->newest, admin_opened(own->next).cluster,
                                                 &own->restored, now_ms, why, sizeof why);
    if (own->map == NULL)
        return command_fail(EX_CONFIG, "rescue: %s: %s", own->file, why);
    sign(own, now);
    int rc = majority_is_lost(call);
    if (rc == 0)
        rc = all_are_there(call);
    return rc == 0 ? gather_outcomes(call) : rc;
}

static void print_plan(const struct rescue_call *own)
{
    for (size_t i = 0; i < own->nodes.n; i++) {
        const struct cluster_node *node = &own->nodes.cluster->node[i];
        const struct map_born *born = map_born(own->map, node->id);
        if (born != NULL && born->at == own->map->number)
            printf("%s is replaced: never start the lost coordinator again\n", node->name);
        else if (own->nodes.answer[i].status != ASSENT_OK)
            printf("! %s does not answer: if it kept running without the other nodes, its commits "
                   "since then may be lost\n",
                   node->name);
    }
    struct cluster_difference *all =
        cluster_compare(own->parsed != NULL ? own->parsed : admin_opened(own->before).cluster,
                        admin_opened(own->next).cluster);
    for (const struct cluster_difference *d = all; d->text[0] != '\0'; d++)
        printf("%s%s\n", d->warns ? "! " : "  ", d->text);
    free(all);
    printf("cluster %s continues from map %u; outcomes passed to the new coordinators: %u\n",
           admin_opened(own->next).cluster->name, own->newest->number, own->map->listed);
}

/* ---- doing ---- */

/* To one node, which must take it, or to all, of which none may refuse. */
static int hand_over(const struct command_call *call, node_id only)
{
    const struct rescue_call *own = call->own;
    int rc = ask(call, MSG_RESCUE, map_encode(own->map, true), only);
    for (size_t i = 0; rc == 0 && i < own->nodes.n; i++) {
        assent_status status = own->nodes.answer[i].status;
        bool later = status == ASSENT_UNREACHABLE || status == ASSENT_PENDING;
        if (status != ASSENT_OK && (own->nodes.cluster->node[i].id == only || !later))
            rc = command_fail(status == ASSENT_DENIED ? command_exit_of(status) : EXIT_MAYBE,
                              "rescue: stopped at %s: %s. Run the same command again to resume",
                              own->nodes.node[i].name, own->nodes.node[i].why);
    }
    return rc;
}

/* Its driver gets it first: of two operators that one refuses the second. */
static int begin(const struct command_call *call)
{
    const struct rescue_call *own = call->own;
    int rc = plan(call);
    if (own->quiet)
        return rc == 0 ? hand_over(call, own->map->driver) : rc;
    if (rc == 0 && call->output != OUTPUT_JSON)
        print_plan(own);
    if (rc == 0)
        rc = doubt_confirm(call, "the cluster name", admin_opened(own->next).cluster->name,
                           own->confirm);
    if (rc == 0 && own->confirm == NULL && (rc = look(call)) == 0) /* that may have taken long */
        rc = plan(call);
    return rc == 0 ? hand_over(call, own->map->driver) : rc;
}

static int finish(const struct command_call *call)
{
    const struct rescue_call *own = call->own;
    uint64_t end_us = clock_now_us() + WAIT_US;
    int rc = hand_over(call, 0);
    for (node_id node = 1; node <= NODES_MAX && rc == 0; node++)
        if (node_set_has(&own->restored, node))
            rc = doubt_accept_loss(call, own->next, node, own->map->number);
    while (rc == 0 && (rc = look(call)) == 0 && own->unready != NULL) {
        if (clock_now_us() > end_us)
            return command_fail(
                EX_UNAVAILABLE,
                "rescue: the new configuration is active, but %s cannot reach a majority yet: "
                "check its log, then run the same command again to resume",
                own->unready);
        uv_sleep(TURN_MS);
    }
    if (rc == 0 && call->output != OUTPUT_JSON)
        puts("The lost coordinators may have known outcomes of earlier transactions. Without other "
             "proof, 'assent outcome' and the gateways report these as unknown.");
    if (own->quiet)
        return rc;
    if (rc == 0 && call->output == OUTPUT_JSON)
        command_json_print(json_pack("{s:I, s:b}", "map", (json_int_t)own->map->number, "done", 1));
    else if (rc == 0 && own->passes_on)
        printf("done: all nodes that answer have map %u\n", own->map->number);
    else if (rc == 0)
        printf("done: %s is active, with map %u. Give it to the applications that use a "
               "cluster file\n",
               own->file, own->map->number);
    return rc;
}

/* The restored coordinators may have an older cluster file than the participants. */
static int take_newest_file(const struct command_call *call)
{
    struct rescue_call *own = call->own;
    own->text.len = 0;
    writer_raw(&own->text, own->newest->text->data, own->newest->text->len);
    admin_answers_free(&own->nodes);
    assent_close(own->next);
    own->next = NULL;
    const int rc = open_next(call, &own->next);
    return rc == 0 ? look_first(call) : rc;
}

static int rescue(const struct command_call *call)
{
    struct rescue_call *own = call->own;
    int rc = command_open_as(call, own->login, blob_bytes(own->login->text), false, &own->before);
    if (rc == 0)
        rc = open_next(call, &own->next);
    if (rc == 0)
        rc = look_first(call);
    const bool in_place = !node_set_empty(&own->restored);
    if (rc == 0 && (in_place || own->passes_on) && own->newest->text != NULL)
        rc = take_newest_file(call);
    if (rc != 0)
        return rc;
    if (!in_place && map_era(own->newest->number) > 0 &&
        bytes_equal(blob_bytes(own->newest->text), writer_view(&own->text)))
        own->map = map_copy(own->newest);
    else if (own->passes_on)
        rc = command_fail(EX_USAGE,
                          "rescue: no node that answers knows of an earlier recovery: name the "
                          "FILE with the new coordinators, or use 'assent cluster recover'");
    else if ((rc = begin(call)) == 0)
        task_step("RESCUE_BEGUN");
    return rc == 0 ? finish(call) : rc;
}

static void rescue_free(struct rescue_call *own)
{
    admin_answers_free(&own->nodes);
    map_free(own->map);
    map_free(own->newest);
    cluster_free(own->parsed);
    writer_free(&own->text);
    assent_close(own->next);
    assent_close(own->before);
}

static int perform(const struct command_call *call, const struct admin_login *login,
                   struct bytes next, const struct node_set *restored)
{
    struct rescue_call own = {.login = login,
                              .next_login = login,
                              .file = "the new configuration",
                              .quiet = true,
                              .restored = *restored};
    struct command_call inner = *call;
    inner.own = &own;
    writer_raw(&own.text, next.data, next.len);
    const int rc = rescue(&inner);
    rescue_free(&own);
    return rc;
}

int rescue_perform(const struct command_call *call, const struct admin_login *login,
                   struct bytes next)
{
    return perform(call, login, next, &(struct node_set){0});
}

int rescue_restored(const struct command_call *call, const struct admin_login *login,
                    const struct node_set *restored)
{
    return perform(call, login, blob_bytes(login->text), restored);
}

/* With a key file, the client's key is looked for next to the new file. */
static int run(struct command_call *call)
{
    char why[DETAIL_BYTES_MAX];
    struct rescue_call *own = call->own;
    struct admin_login login = {0}, next_login = {0};
    struct command_call with_next = *call;
    own->passes_on = call->words == 0;
    if (!own->passes_on)
        with_next.cluster_file = own->file = call->word[0];
    int rc = own->passes_on || text_file_read(own->file, MAP_TEXT_MAX, "the cluster file",
                                              &own->text, why, sizeof why)
                 ? command_login(call, &login)
                 : command_fail(EX_NOINPUT, "rescue: %s", why);
    if (rc == 0 && own->passes_on)
        writer_raw(&own->text, login.text->data, login.text->len);
    if (rc == 0 && login.credentials == NULL)
        rc = command_login(&with_next, &next_login);
    own->login = &login;
    own->next_login = login.credentials == NULL ? &next_login : &login;
    if (rc == 0)
        rc = rescue(call);
    rescue_free(own);
    admin_login_free(&login);
    admin_login_free(&next_login);
    return rc;
}

const struct command command_rescue = {
    .name = "rescue",
    .words = "[FILE]",
    .words_max = 1,
    .summary = "Recover from the permanent loss of a majority of coordinators",
    .detail = "FILE is a copy of the cluster file in which each lost coordinator has keys: "
              "[\"lost:ITS KEY\", new]. Create the new coordinators with 'assent node init' and "
              "start them before you run this command. The command refuses (exit status 1) if a "
              "majority of the coordinators responds, or if a transaction is in doubt. The "
              "participants keep their data. Without FILE, the command tells the participants that "
              "missed a recovery about the new coordinators. It requires an admin client.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct rescue_call),
    .run = run,
};
