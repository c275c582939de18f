/* `assent explain`: the timeline of one transaction, and its main cause. */
#include <sys/param.h>

#include "tools/cli/activity/query.h"
#include "tools/cli/activity/screen.h"
#include "tools/cli/data/name.h"
#include "tools/cli/repair/doubt.h"
#include "tools/cli/subcommands.h"
#include "tools/common/receipt.h"
#include "tools/status/activity/explanation.h"

#define BAR_COLUMNS    40
#define NUMBER_COLUMNS 34 /* The columns of a row beside the node's name and the bar. */

struct explain_call {
    const char *receipts;
};

static const struct argp_option options[] = {
    {"receipts", 0x100, "PREFIX", 0, "The prefix of the gateway's receipts (default: _txn/)", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    (void)key;
    ((struct explain_call *)call->own)->receipts = arg;
    return 0;
}

static void print_timeline(struct screen *s, const json_t *json)
{
    const json_t *all = json_object_get(json, "timeline"), *row;
    const long long total_us = MAX(field_number(json, "total_us"), 1);
    int names = (int)strlen("client");
    size_t i;
    json_array_foreach (all, i, row)
        names = MAX(names, (int)strlen(field_text(row, "node", "")));
    const int columns = MIN(BAR_COLUMNS, s->columns - names - NUMBER_COLUMNS);
    if (json_array_size(all) > 0)
        printf("\n%-*s  %-11s %8s %9s\n", names, "NODE", "WAIT", "START", "DURATION");
    json_array_foreach (all, i, row) {
        char bar[BAR_COLUMNS + 3] = "";
        if (columns > 0) {
            const long long from =
                MIN(field_number(row, "start_us") * columns / total_us, columns - 1);
            const long long len = MAX(field_number(row, "duration_us") * columns / total_us, 1);
            memset(bar, ' ', (size_t)from + 2);
            memset(bar + from + 2, json_is_true(json_object_get(row, "critical")) ? '#' : '-',
                   (size_t)len);
        }
        printf("%-*s  %-11s %8s %9s%s\n", names, field_text(row, "node", "client"),
               field_text(row, "kind", ""), field_duration(row, "start_us").text,
               field_duration(row, "duration_us").text, bar);
    }
}

static void print(const json_t *json)
{
    static const char *const fields[] = {"txid",  "status",      "reason",     "client",
                                         "label", "traceparent", "coordinator"};
    struct screen s = screen_open(false);
    const json_t *node;
    size_t i;
    for (i = 0; i < sizeof fields / sizeof *fields; i++)
        if (*field_text(json, fields[i], "") != '\0')
            printf("%-12s %s\n", fields[i], field_text(json, fields[i], ""));
    if (field_number(json, "group") > 0)
        printf("group        %lld transactions, of which this describes the first\n",
               field_number(json, "group"));
    if (field_number(json, "retries") > 0)
        printf("retries      %lld, such as %s\n", field_number(json, "retries"),
               field_text(json, "earlier_txid", "-"));
    printf("total        %s\n", field_duration(json, "total_us").text);
    print_timeline(&s, json);
    putchar('\n');
    json_array_foreach (json_object_get(json, "silent"), i, node)
        screen_line(&s, 2, "No answer from %s: %s", field_text(node, "node", ""),
                    field_text(node, "why", ""));
    screen_line(&s, 0, "%s", field_text(json_object_get(json, "cause"), "sentence", ""));
}

/* The receipt of a commit has the txid as its version, unless a restore has written it. */
static assent_status txid_from_receipt(const struct command_call *call, assent *db,
                                       struct txid *out)
{
    const struct explain_call *own = call->own;
    const assent_read_options strong = {.timeout_ms = query_timeout_ms(call)};
    struct writer key = {0};
    struct receipt receipt;
    assent_list *list = NULL;
    writer_format(&key, "%s%s", own->receipts == NULL ? "_txn/" : own->receipts, call->word[0]);
    const assent_status status = assent_get_with(db, key.data, key.len, &strong, &list);
    const assent_entry *entry = status == ASSENT_OK ? assent_list_entry(list, 0) : NULL;
    bool found =
        entry != NULL && receipt_parse(bytes_of(entry->value, entry->value_len), NULL, &receipt);
    if (found && receipt_committed(&receipt)) {
        memcpy(out->b, entry->version.txid.bytes, TXID_BYTES);
        found = receipt_origin(&receipt, &entry->version.txid) != RECEIPT_COPY;
    } else if (found) {
        found = txid_parse(receipt.txid, out);
    }
    assent_list_free(list);
    writer_free(&key);
    return status == ASSENT_OK && !found ? ASSENT_NOT_FOUND : status;
}

/* An id without an outcome has no receipt, but a coordinator may know its latest attempt. */
static assent_status txid_of_id(const struct command_call *call, assent *db,
                                struct records *records, struct txid *out)
{
    assent_status status = txid_from_receipt(call, db, out);
    if (status == ASSENT_OK)
        return status;
    query_nodes(call, db,
                (struct activity_query){.topic = ACTIVITY_BY_ID,
                                        .id_hash = bytes_hash(bytes_of_text(call->word[0]))},
                records);
    for (size_t i = 0; i < records->n; i++) {
        const struct activity_item *item = &records->all[i].item;
        if (item->kind == ITEM_TRANSACTION &&
            (status != ASSENT_OK || txid_compare(&item->transaction.txid, out) > 0)) {
            *out = item->transaction.txid;
            status = ASSENT_OK;
        }
    }
    return status;
}

static int find_by_name(const struct command_call *call, assent *db, struct records *records)
{
    struct name_finding found;
    const int rc = name_find(call, db, call->word[0], &found);
    if (rc != 0)
        return rc;
    if (!found.has_txid)
        return command_fail(EXIT_FAILURE, "explain: %s", name_without_txid(&found));
    query_nodes(call, db, (struct activity_query){.topic = ACTIVITY_BY_TXID, .txid = found.txid},
                records);
    return query_check_answered(call, records);
}

/* The id of a gateway transaction can look like a txid, or like a name. */
static int find(const struct command_call *call, assent *db, struct records *records)
{
    struct activity_query query = {.topic = ACTIVITY_BY_TXID};
    const bool is_txid = txid_parse(call->word[0], &query.txid);
    if (is_txid) {
        query_nodes(call, db, query, records);
        const int rc = query_check_answered(call, records);
        if (rc != 0 || records->n > 0)
            return rc;
    }
    const assent_status status = txid_of_id(call, db, records, &query.txid);
    if (status != ASSENT_OK && name_is_meant(call->word[0]))
        return find_by_name(call, db, records);
    if (status == ASSENT_OK)
        query_nodes(call, db, query, records);
    const int rc = query_check_answered(call, records);
    if (rc != 0 || status == ASSENT_OK || is_txid)
        return rc;
    return command_fail(command_exit_of(status),
                        "explain: the argument is not a txid, and no gateway receipt gives a txid "
                        "for it (%s): check the id and --receipts",
                        assent_status_text(status));
}

static int show(const struct command_call *call, assent *db, const struct records *records)
{
    struct activity_query query = {.topic = ACTIVITY_BY_TXID};
    struct records earlier = {0};
    if (explanation_needs(records, &query.txid))
        query_nodes(call, db, query, &earlier);
    json_t *json = explanation_json(records, &earlier);
    records_free(&earlier);
    if (json == NULL)
        return command_fail(EXIT_FAILURE, "explain: " EXPLANATION_MISSING);
    const char *status, *txid;
    if (json_unpack(json, "{s:s, s:s}", "status", &status, "txid", &txid) == 0 &&
        strcmp(status, "committed") == 0 && txid_parse(txid, &query.txid))
        doubt_warn_unless_whole(db, &query.txid, call->output == OUTPUT_JSON ? json : NULL);
    if (call->output == OUTPUT_JSON)
        command_json_print(json_incref(json));
    else
        print(json);
    json_decref(json);
    return 0;
}

static int run(struct command_call *call)
{
    struct records records = {0};
    assent *db;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    command_learn_map(db);
    rc = find(call, db, &records);
    if (rc == 0)
        rc = show(call, db, &records);
    records_free(&records);
    assent_close(db);
    return rc;
}

const struct command command_explain = {
    .name = "explain",
    .words = "TXID|ID|NAME",
    .words_min = 1,
    .words_max = 1,
    .summary = "Show why a transaction was slow or aborted",
    .detail =
        "The command takes a txid, the id of a gateway transaction, or the name of a prepared "
        "transaction in a database. It prints one timeline "
        "across all nodes, in which # marks the waits that delayed the transaction, and then "
        "names the main cause. It changes nothing. The exit status is 1 if no node has a "
        "record of the transaction.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct explain_call),
    .run = run,
};
