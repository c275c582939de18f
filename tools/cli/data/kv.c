/* `assent put`, `del`, `add`, `get` and `outcome`: one key, one line. */
#include "tools/cli/subcommands.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "lib/base/text.h"
#include "tools/cli/data/level.h"
#include "tools/cli/data/name.h"
#include "tools/cli/data/value.h"
#include "tools/common/commit.h"
#include "tools/common/show.h"

enum { OPTION_FILE = 'f', OPTION_AT = 256, OPTION_MIN, OPTION_MAX, OPTION_RETURN, OPTION_RAW };

/* ---- writes ---- */

struct write_call {
    const char *file; /* where the value is */
    struct bytes key;
    struct bytes value;
    int64_t delta;
    assent_bounds bounds;
};

static void show_commit(const struct command_call *call, assent_status status,
                        const assent_commit_info *info, const assent_entry *entry)
{
    char text[COMMAND_TIME_TEXT], txid[ASSENT_TXID_TEXT];
    if (call->output == OUTPUT_JSON) {
        json_t *json = command_json_commit(status, info);
        if (entry != NULL)
            json_object_set_new(json, "entry", command_json_entry(entry));
        command_json_print(json);
    } else if (entry != NULL) {
        command_print_bytes(stdout, bytes_of(entry->value, entry->value_len));
        putchar('\n');
    } else if (status == ASSENT_OK) {
        printf("committed %s at %s\n", assent_txid_text(&info->txid, txid),
               command_time_text(info->commit_ts, text));
    } else if (assent_maybe_committed(status)) {
        printf("unknown %s: ask 'assent outcome'\n", assent_txid_text(&info->txid, txid));
    }
}

static int commit(const struct command_call *call, assent_build build)
{
    assent *db;
    assent_txn *t;
    assent_commit_info info;
    assent_entry entry;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    assent_status status = command_commit(call, db, build, call->own, false, &t, &info);
    if (status != ASSENT_OK)
        rc = command_fail_status(call, status, assent_error());
    bool has_entry = status == ASSENT_OK && assent_txn_entries(t) > 0 &&
                     assent_txn_entry(t, 0, &entry) == ASSENT_OK;
    show_commit(call, status, &info, has_entry ? &entry : NULL);
    if (status == ASSENT_OK && assent_txn_read_status(t) != ASSENT_OK)
        command_print_line(stderr, "assent: %s", assent_error());
    assent_txn_free(t);
    assent_close(db);
    return rc;
}

static assent_status build_put(assent_txn *t, void *arg)
{
    const struct write_call *w = arg;
    return assent_put(t, w->key.data, w->key.len, w->value.data, w->value.len);
}

static assent_status build_del(assent_txn *t, void *arg)
{
    const struct write_call *w = arg;
    return assent_del(t, w->key.data, w->key.len);
}

static assent_status build_add(assent_txn *t, void *arg)
{
    const struct write_call *w = arg;
    return assent_add(t, w->key.data, w->key.len, w->delta, &w->bounds);
}

static const struct argp_option put_options[] = {
    {"file", OPTION_FILE, "FILE", 0,
     "Read the value from FILE, byte for byte (- for standard input)", 0},
    {0},
};

static int put_option(struct command_call *call, int key, char *arg)
{
    struct write_call *w = call->own;
    (void)key;
    w->file = arg;
    return 0;
}

static int run_put(struct command_call *call)
{
    struct write_call *w = call->own;
    struct writer value = {0};
    if ((call->words == 2) == (w->file != NULL))
        return command_fail(
            EX_USAGE, "put: %s: usage: assent put KEY VALUE, or assent put KEY --file FILE",
            w->file != NULL ? "both a value and --file were given" : "missing argument");
    if (call->words == 2 && call->words_plain == 0 && strcmp(call->word[1], "-") == 0)
        w->file = "-";
    int rc = w->file == NULL ? 0 : command_value_read(w->file, &value);
    w->key = bytes_of_text(call->word[0]);
    w->value = w->file == NULL ? bytes_of_text(call->word[1]) : writer_view(&value);
    if (rc == 0)
        rc = commit(call, build_put);
    writer_free(&value);
    return rc;
}

static int run_del(struct command_call *call)
{
    struct write_call *w = call->own;
    w->key = bytes_of_text(call->word[0]);
    return commit(call, build_del);
}

static int run_add(struct command_call *call)
{
    struct write_call *w = call->own;
    w->key = bytes_of_text(call->word[0]);
    int rc = command_number("add: DELTA", call->word[1], INT64_MIN, INT64_MAX, &w->delta);
    return rc != 0 ? rc : commit(call, build_add);
}

static const struct argp_option add_options[] = {
    {"min", OPTION_MIN, "N", 0, "Abort if the result would be less than N", 0},
    {"max", OPTION_MAX, "N", 0, "Abort if the result would be greater than N", 0},
    {"return", OPTION_RETURN, NULL, 0,
     "Print the result; this blocks concurrent additions to the key", 0},
    {0},
};

static int add_option(struct command_call *call, int key, char *arg)
{
    struct write_call *w = call->own;
    switch (key) {
    case OPTION_MIN:
        w->bounds.has_lower = true;
        return command_number("--min", arg, INT64_MIN, INT64_MAX, &w->bounds.lower);
    case OPTION_MAX:
        w->bounds.has_upper = true;
        return command_number("--max", arg, INT64_MIN, INT64_MAX, &w->bounds.upper);
    default:
        w->bounds.returns_value = true;
        return 0;
    }
}

/* ---- get ---- */

struct get_call {
    bool raw;
    struct command_level level;
};

static const struct argp_option get_options[] = {
    {"at", OPTION_AT, "NODE|DC", 0, "Read from this participant or datacenter", 0},
    {"raw", OPTION_RAW, NULL, 0, "Print only the bytes of the value, without a trailing newline",
     0},
    COMMAND_LEVEL_OPTIONS,
    {0},
};

static int get_option(struct command_call *call, int key, char *arg)
{
    struct get_call *own = call->own;
    if (key == OPTION_RAW) {
        own->raw = true;
        return 0;
    }
    if (key != OPTION_AT)
        return command_level_option(&own->level, key, arg);
    own->level.options.where = arg;
    return 0;
}

static void show_value(const struct command_call *call, const assent_entry *entry)
{
    const struct get_call *own = call->own;
    if (call->output == OUTPUT_JSON) {
        json_t *json = command_json_entry(entry);
        command_level_show(call, &own->level, json);
        command_json_print(json);
        return;
    }
    command_level_show(call, &own->level, NULL);
    if (!entry->found)
        return;
    if (isatty(STDOUT_FILENO) && !own->raw)
        command_print_bytes(stdout, bytes_of(entry->value, entry->value_len));
    else
        fwrite(entry->value, 1, entry->value_len, stdout);
    if (!own->raw)
        putchar('\n');
}

static assent_status get(const struct command_call *call, assent *db, assent_list **out)
{
    struct get_call *own = call->own;
    const struct bytes key = bytes_of_text(call->word[0]);
    const assent_read_options options = command_level_for(call, &own->level, db, key);
    return assent_get_with(db, key.data, key.len, &options, out);
}

static int run_get(struct command_call *call)
{
    struct get_call *own = call->own;
    const char *key = call->word[0];
    char shown[KEY_TEXT_MAX];
    assent *db;
    assent_list *list = NULL;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    rc = command_level_open(call, &own->level, db);
    if (rc != 0) {
        assent_close(db);
        return rc;
    }
    assent_status status = get(call, db, &list);
    if (command_file_was_old(db, status))
        status = get(call, db, &list);
    if (status == ASSENT_OK || status == ASSENT_NOT_FOUND) {
        own->level.info = *assent_list_info(list);
        show_value(call, assent_list_entry(list, 0));
    }
    if (status == ASSENT_NOT_FOUND)
        rc =
            command_fail(EXIT_ABORTED, "get: %s: no such key", key_text(bytes_of_text(key), shown));
    else if (status != ASSENT_OK)
        rc = command_fail_status(call, status, assent_error());
    assent_list_free(list);
    command_level_close(&own->level);
    assent_close(db);
    return rc;
}

/* ---- outcome ---- */

static void show_outcome(const struct command_call *call, const char *txid, assent_status status,
                         assent_ts ts, bool confirmed)
{
    char text[COMMAND_TIME_TEXT];
    const bool never_seen = status != ASSENT_OK && admin_error_cause() == ADMIN_CAUSE_NEVER_SEEN;
    if (call->output == OUTPUT_JSON) {
        command_json_print(
            command_json_outcome(txid, status, never_seen, confirmed, ts, assent_error()));
        return;
    }
    if (never_seen)
        printf("never seen: no node of %s knows this transaction: is the id right, and the "
               "cluster?\n",
               command_cluster_file(call));
    if (status == ASSENT_OK)
        printf("committed at %s (%llu)\n", command_time_text(ts, text), (unsigned long long)ts);
    else
        printf("%s: %s: %s\n", command_outcome_word(status), assent_status_name(status),
               command_outcome_text(status, assent_error()));
    if (status == ASSENT_OK && !confirmed)
        fputs(COMMAND_UNCONFIRMED, stderr);
}

static int tell_outcome(struct command_call *call, assent *db, const char *txid)
{
    assent_txid id;
    assent_ts ts = 0;
    int rc = 0;
    assent_txid_parse(txid, &id);
    bool confirmed;
    assent_status status = assent_outcome_confirmed(db, &id, call->timeout_ms, &ts, &confirmed);
    bool failed = status == ASSENT_INVALID || status == ASSENT_CLOSED || status == ASSENT_NOT_SENT;
    if (failed || status == ASSENT_UNKNOWN)
        rc = command_fail_status(call, status, assent_error());
    else
        rc = status == ASSENT_OK              ? EXIT_SUCCESS
             : assent_maybe_committed(status) ? command_exit_of(status)
                                              : EXIT_ABORTED;
    if (!failed)
        show_outcome(call, txid, status, ts, confirmed);
    return rc;
}

static int tell_without_txid(const struct command_call *call, const struct name_finding *found)
{
    const assent_status status = found->fate == NAME_UNUSED    ? ASSENT_RECOVERED
                                 : found->fate == NAME_UNKNOWN ? ASSENT_EXPIRED
                                                               : ASSENT_PENDING;
    if (call->output == OUTPUT_JSON)
        command_json_print(json_pack("{s:s, s:s, s:s}", "branch", call->word[0], "status",
                                     command_outcome_word(status), "reason",
                                     assent_status_name(status)));
    else
        printf("%s: %s: %s\n", command_outcome_word(status), assent_status_name(status),
               name_without_txid(found));
    return found->fate == NAME_UNUSED ? EXIT_ABORTED : EXIT_MAYBE;
}

/* If the transaction of a branch aborts, a group's member may still be sent again. */
static int tell_of_name(struct command_call *call, assent *db)
{
    char txid[TXID_TEXT_BYTES];
    struct name_finding found;
    assent_txid id;
    int rc = name_find(call, db, call->word[0], &found);
    if (rc == 0 && found.is_branch && found.fate == NAME_UNDECIDED) {
        memcpy(id.bytes, found.txid.b, TXID_BYTES);
        if (!assent_maybe_committed(admin_decision(db, &id, call->timeout_ms, &(assent_ts){0})))
            rc = name_find(call, db, call->word[0], &found);
    }
    if (rc != 0)
        return rc;
    if (found.is_branch && found.fate != NAME_COMMITTED && found.fate != NAME_UNDECIDED)
        return tell_without_txid(call, &found);
    txid_text(&found.txid, txid);
    if (call->output != OUTPUT_JSON)
        printf("transaction %s\n", txid);
    if (!found.is_branch || found.fate == NAME_COMMITTED)
        return tell_outcome(call, db, txid);
    show_outcome(call, txid, ASSENT_PENDING, 0, false);
    return EXIT_MAYBE;
}

static int run_outcome(struct command_call *call)
{
    assent *db;
    const bool named = name_is_meant(call->word[0]);
    if (!named && assent_txid_parse(call->word[0], &(assent_txid){0}) != ASSENT_OK)
        return command_fail(EX_USAGE, "outcome: %s", assent_error());
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    rc = named ? tell_of_name(call, db) : tell_outcome(call, db, call->word[0]);
    assent_close(db);
    return rc;
}

/* ---- the table's rows ---- */

const struct command command_put = {
    .name = "put",
    .words = "KEY VALUE|-",
    .words_min = 1,
    .words_max = 2,
    .summary = "Write a value",
    .detail = "The command retries after conflicts until the timeout. A write to a replicated key "
              "reaches all of its replicas or none, but some may apply it later.\n\n"
              "With - or --file, the bytes are stored unchanged, including a trailing newline; "
              "'get --raw' returns them. Arguments after -- are taken literally and may "
              "begin with a dash:\n\n"
              "  printf %s \"$PASSWORD\" | assent put password -\n"
              "  assent put -- limit -\n",
    .connects = true,
    .tells_waiting = true,
    .options = put_options,
    .option = put_option,
    .own_size = sizeof(struct write_call),
    .run = run_put,
};

const struct command command_del = {
    .name = "del",
    .words = "KEY",
    .words_min = 1,
    .words_max = 1,
    .summary = "Delete a key",
    .connects = true,
    .tells_waiting = true,
    .own_size = sizeof(struct write_call),
    .run = run_del,
};

const struct command command_add = {
    .name = "add",
    .words = "KEY DELTA",
    .words_min = 2,
    .words_max = 2,
    .summary = "Add to an integer; an absent key counts as 0",
    .connects = true,
    .tells_waiting = true,
    .options = add_options,
    .option = add_option,
    .own_size = sizeof(struct write_call),
    .run = run_add,
};

const struct command command_get = {
    .name = "get",
    .words = "KEY",
    .words_min = 1,
    .words_max = 1,
    .summary = "Print the value of a key",
    .detail = "The read is strong unless you give --level or --token. A multi-master prefix has"
              " no strong reads, so by default its keys are read at level eventual, with a "
              "notice on standard error.",
    .connects = true,
    .tells_waiting = true,
    .options = get_options,
    .option = get_option,
    .own_size = sizeof(struct get_call),
    .run = run_get,
};

const struct command command_outcome = {
    .name = "outcome",
    .words = "TXID|NAME",
    .words_min = 1,
    .words_max = 1,
    .summary = "Show the outcome of a transaction",
    .detail =
        "If no coordinator knows the transaction, this query aborts it permanently, and the answer "
        "begins with \"never seen\" (with -o json: \"seen\":false). After the retention time, the "
        "outcome is no longer stored, and the answer is \"expired\" (exit status 2). The same "
        "holds for a transaction that a restore or a failover may have discarded. If a "
        "participant or a database has the opposite outcome, the exit status is 4.\n\n"
        "NAME is that of a prepared transaction, as pg_prepared_xacts or XA RECOVER shows it.",
    .connects = true,
    .tells_waiting = true,
    .run = run_outcome,
};
