/* `assent force`: ends a transaction in doubt without the coordinators
 * (docs/internals/quorum-loss.md, "Heuristic decisions"). The nodes are asked before the operator
 * is, and again afterwards. */
#include "tools/common/unanswered.h"
#include "tools/cli/repair/force.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <unistd.h>

#include "lib/system/file.h"
#include "tools/cli/repair/doubt.h"
#include "tools/cli/subcommands.h"
#include "tools/common/output.h"
#include "tools/common/show.h"
#include "tools/common/state_dir.h"

enum { OPTION_CONFIRM = 0x100 };

struct force_call {
    const char *confirm;

    assent *db;
    struct txid txid;
    enum outcome_kind outcome;
    struct doubts doubts;
};

static const struct argp_option options[] = {
    {"confirm", OPTION_CONFIRM, "TXID", 0,
     "Confirm by repeating the transaction id, instead of at the prompt", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    if (key == OPTION_CONFIRM)
        ((struct force_call *)call->own)->confirm = arg;
    return 0;
}

static int look(const struct command_call *call)
{
    struct force_call *own = call->own;
    admin_doubts_free(&own->doubts);
    return doubt_ask(call, own->db, (struct doubts_query){.topic = DOUBT_NAMED, .txid = own->txid},
                     &own->doubts);
}

static int judge(const struct command_call *call, const struct doubts *d, const struct evidence *e,
                 enum outcome_kind outcome)
{
    const char *name = call->command->name;
    node_id against = evidence_against(e, outcome);
    if (e->in_doubt == 0 && (e->outcome.kind == OUTCOME_NONE || evidence_is_mixed(e)))
        return command_fail(EXIT_ABORTED, "%s: refused: %s", name, evidence_remedy(e));
    if (e->in_doubt > 0 && evidence_is_decidable(e) && !e->maybe_restored)
        return command_fail(EXIT_ABORTED, "%s: refused: %s", name, evidence_remedy(e));
    if (against != 0)
        return command_fail(EXIT_ABORTED, "%s: refused: %s has %s", name,
                            doubt_node_name(d, against),
                            against == e->committed_at ? "it committed"
                            : against == e->aborted_at ? "it aborted"
                                                       : "not prepared it");
    for (int i = 0; i < d->cluster->nodes; i++) {
        const struct cluster_node *node = &d->cluster->node[i];
        bool witness =
            node->role == ROLE_COORDINATOR || participants_index(&e->participants, node->id) >= 0;
        witness &= d->answer[i].status != ASSENT_CORRUPT; /* Its disk was restored. */
        if (witness && unanswered_is_running(d->node, (size_t)d->cluster->nodes, (size_t)i))
            return command_fail(EX_UNAVAILABLE,
                                "%s: refused: %s runs and may know the outcome, but did not "
                                "report it (%s): try again, or stop that node",
                                name, node->name, d->node[i].why);
    }
    return 0;
}

static int force_at(const struct command_call *call, assent *db, const struct txid *txid,
                    node_id node, struct blob *order)
{
    char text[TXID_TEXT_BYTES];
    struct node_answers nodes;
    assent_status status =
        admin_ask(db, &(struct nodes_question){.type = MSG_FORCE, .body = order, .only = node},
                  doubt_timeout_ms(call), &nodes);
    int rc = status == ASSENT_OK ? 0 : command_fail_status(call, status, assent_error());
    for (size_t i = 0; rc == 0 && i < nodes.n; i++) {
        status = nodes.answer[i].status;
        if (nodes.cluster->node[i].id == node && status != ASSENT_OK)
            rc = command_fail(status == ASSENT_DENIED ? command_exit_of(status) : EXIT_MAYBE,
                              "%s: stopped at %s: %s. Run 'assent indoubt %s' to see which "
                              "participants have the outcome",
                              call->command->name, nodes.node[i].name, nodes.node[i].why,
                              txid_text(txid, text));
    }
    admin_answers_free(&nodes);
    return rc;
}

/* A participant's report has only the beginnings of the first keys. This function puts all of them
 * into `json`, and returns false if the participant does not list them. */
static bool complete_keys(const struct command_call *call, assent *db, const struct txid *txid,
                          const struct evidence_part *part, json_t *json)
{
    const struct doubt_account *a = &part->account;
    bool complete = a->locks == a->locks_told;
    for (uint32_t i = 0; i < a->locks_told; i++)
        complete &= !a->lock[i].cut;
    if (complete)
        return true;
    const struct doubt_ask ask = {.topic = DOUBT_LOCKS, .named = bytes_of(txid->b, TXID_BYTES)};
    const struct nodes_question question = {
        .type = MSG_DOUBT_ASK, .body = doubt_ask_encode(&ask), .only = part->node};
    struct node_answers nodes;
    struct reader r = {.bad = true};
    const assent_status status = admin_ask(db, &question, doubt_timeout_ms(call), &nodes);
    for (size_t i = 0; status == ASSENT_OK && i < nodes.n; i++)
        if (nodes.cluster->node[i].id == part->node && nodes.answer[i].status == ASSENT_OK)
            r = reader_of(blob_bytes(nodes.answer[i].body));
    doubt_head_read(&r, &(struct doubt_head){0});
    json_t *keys = json_array();
    for (uint32_t i = 0; i < a->locks && !r.bad; i++) {
        struct doubt_lock lock;
        doubt_lock_read(&r, OPS_BYTES_MAX, &lock);
        json_array_append_new(keys, doubt_json_lock(&lock));
    }
    complete = reader_done(&r);
    if (complete)
        json_object_set(json, "keys", keys);
    json_decref(keys);
    admin_answers_free(&nodes);
    blob_unref(question.body);
    return complete;
}

/* The nodes forget the keys of a transaction when it ends. A recovery must not depend on this
 * machine's disk, so a failure is only reported. */
static void save_keys(const struct command_call *call, assent *db, const struct doubts *d,
                      const struct evidence *e)
{
    char path[PATH_MAX] = "forced.jsonl";
    struct writer line = {0};
    json_t *json = doubt_json(d, e, true);
    for (int i = 0; i < e->parts; i++)
        if (!complete_keys(call, db, &e->head.txid, &e->part[i],
                           json_array_get(json_object_get(json, "participants"), (size_t)i)))
            command_fail(0,
                         "%s: %s did not list all of the transaction's keys, so find the others in "
                         "your application's records",
                         call->command->name, doubt_node_name(d, e->part[i].node));
    char *text = json_dumps(json, JSON_COMPACT);
    writer_raw(&line, text, strlen(text));
    writer_u8(&line, '\n');
    const int fd = state_dir_path("forced.jsonl", true, path, sizeof path)
                       ? open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600)
                       : -1;
    if (fd < 0 || !file_write_all(fd, writer_view(&line)) || fsync(fd) != 0)
        command_fail(0,
                     "%s: cannot add the transaction's keys to %s (%s), so save them yourself: %s",
                     call->command->name, path, strerror(errno), text);
    if (fd >= 0)
        close(fd);
    writer_free(&line);
    free(text);
    json_decref(json);
}

int force_transaction(const struct command_call *call, assent *db, const struct doubts *d,
                      const struct evidence *e, enum outcome_kind outcome)
{
    int rc = judge(call, d, e, outcome);
    bool has_keys = false; /* Only an admin client sees them. */
    for (int i = 0; i < e->parts; i++)
        has_keys |= e->part[i].account.locks_told > 0;
    if (rc == 0 && has_keys)
        save_keys(call, db, d, e);
    struct blob *order =
        force_encode(&e->head.txid, &(struct outcome){outcome, e->commit_ts, ASSENT_OK});
    for (int i = 0; i < e->parts && rc == 0; i++) {
        if (e->part[i].account.state != DOUBT_PREPARED)
            continue;
        rc = force_at(call, db, &e->head.txid, e->part[i].node, order);
        if (rc == 0 && call->output != OUTPUT_JSON)
            printf("%s: %s by force\n", doubt_node_name(d, e->part[i].node),
                   doubt_outcome_word(outcome));
    }
    blob_unref(order);
    return rc;
}

/* Returns whether a database may be keeping a committed transaction until another has committed. */
static bool may_wait(const struct force_call *own)
{
    const struct evidence *e = own->doubts.txn;
    int databases = 0;
    for (int i = 0; i < e->participants.n; i++) {
        const struct cluster_node *node = cluster_node(own->doubts.cluster, e->participants.id[i]);
        databases += node != NULL && cluster_has_database(node);
    }
    return databases > 1 && e->in_doubt == 0 && own->outcome == OUTCOME_COMMITTED;
}

/* A standby may have inherited the wait, so every node with a database is asked. */
static void end_waits(const struct command_call *call)
{
    const struct force_call *own = call->own;
    const struct cluster *c = own->doubts.cluster;
    struct blob *order = force_encode(
        &own->txid, &(struct outcome){OUTCOME_COMMITTED, own->doubts.txn->commit_ts, ASSENT_OK});
    for (int i = 0; i < c->nodes; i++) {
        const struct nodes_question question = {
            .type = MSG_FORCE, .body = order, .only = c->node[i].id};
        struct node_answers nodes = {0};
        if (cluster_has_database(&c->node[i]) && own->doubts.answer[i].status == ASSENT_OK &&
            admin_ask(own->db, &question, doubt_timeout_ms(call), &nodes) == ASSENT_OK &&
            nodes.cluster == c && nodes.answer[i].status == ASSENT_OK &&
            call->output != OUTPUT_JSON)
            printf("%s: commits without waiting for the other databases\n", c->node[i].name);
        admin_answers_free(&nodes);
    }
    blob_unref(order);
}

static int force(const struct command_call *call)
{
    const struct force_call *own = call->own;
    char txid[TXID_TEXT_BYTES];
    int rc = doubt_confirm(call, "the transaction id", txid_text(&own->txid, txid), own->confirm);
    if (rc == 0 && own->confirm == NULL)
        rc = look(call);
    if (rc == 0)
        rc = force_transaction(call, own->db, &own->doubts, own->doubts.txn, own->outcome);
    if (rc == 0 && may_wait(own))
        end_waits(call);
    return rc == 0 && call->output == OUTPUT_JSON ? look(call) : rc;
}

static int run(struct command_call *call)
{
    struct force_call *own = call->own;
    bool commit = strcmp(call->word[1], "commit") == 0;
    own->outcome = commit ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
    int rc = doubt_txid(call, call->word[0], &own->txid);
    if (rc == 0 && !commit && strcmp(call->word[1], "abort") != 0)
        rc = command_fail(EX_USAGE, "force: the outcome must be commit or abort, not \"%s\"",
                          call->word[1]);
    if (rc == 0)
        rc = command_open(call, &own->db);
    if (rc != 0)
        return rc;
    rc = look(call);
    if (rc == 0 && call->output != OUTPUT_JSON) {
        doubt_print(&own->doubts, own->doubts.txn);
        doubt_print_silent(&own->doubts);
        doubt_print_databases(call, own->db, &own->doubts);
        command_output_flush();
    }
    if (rc == 0)
        rc = judge(call, &own->doubts, own->doubts.txn, own->outcome);
    if (rc == 0 && (own->doubts.txn->in_doubt > 0 || may_wait(own)))
        rc = force(call);
    if (rc == 0 && call->output == OUTPUT_JSON)
        command_json_print(doubt_json(&own->doubts, own->doubts.txn, true));
    admin_doubts_free(&own->doubts);
    assent_close(own->db);
    return rc;
}

const struct command command_force = {
    .name = "force",
    .words = "TXID commit|abort",
    .words_min = 2,
    .words_max = 2,
    .summary = "Force the outcome of an in-doubt transaction after quorum loss",
    .detail =
        "This is a heuristic decision. Use it only after the loss of a quorum or a disk restore. "
        "The command shows each node's state and asks you to confirm by typing the transaction id. "
        "It refuses (exit status 1) if the nodes know only the opposite outcome, or if the "
        "coordinators can still decide (except for database or service branches older than the "
        "retention time). If the coordinators later turn out to have decided otherwise, the "
        "transaction is permanently reported as mixed (a heuristic mixed outcome). The command "
        "adds the transaction's keys to $XDG_STATE_HOME/assent/forced.jsonl (by default under "
        "~/.local/state), and requires an admin client. For a committed transaction, it makes each "
        "database commit without waiting for the others, which frees its locks early.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct force_call),
    .run = run,
};
