/* Lists the calls that services have not confirmed. `assent service abandon` ends them. */
#include "tools/cli/repair/unconfirmed.h"

#include "tools/cli/repair/doubt.h"
#include "tools/cli/subcommands.h"
#include "tools/common/show.h"

static json_t *call_json(const char *service, const struct txid *txid, const assent_entry *entry)
{
    char text[DETAIL_BYTES_MAX + 32], id[TXID_TEXT_BYTES], *rest = text;
    snprintf(text, sizeof text, "%.*s", (int)entry->value_len, (const char *)entry->value);
    const char *step = strsep(&rest, " "), *attempts = strsep(&rest, " ");
    return json_pack("{s:s, s:s, s:s, s:I, s:s?}", "service", service, "txid", txid_text(txid, id),
                     "step", step, "attempts",
                     (json_int_t)(attempts == NULL ? 0 : strtoll(attempts, NULL, 10)), "error",
                     rest);
}

static void append_calls(json_t *calls, const char *service, const assent_list *list,
                         const struct txid *only, uint32_t limit)
{
    for (size_t i = 0; i < assent_list_size(list) && limit > 0; i++) {
        const assent_entry *entry = assent_list_entry(list, i);
        struct txid txid;
        if (entry->key_len != TXID_BYTES)
            continue;
        memcpy(txid.b, entry->key, TXID_BYTES);
        if (only != NULL && !txid_equal(only, &txid))
            continue;
        json_array_append_new(calls, call_json(service, &txid, entry));
        limit--;
    }
}

json_t *unconfirmed_ask(assent *db, const struct doubts *d, const struct txid *txid, uint32_t limit,
                        uint32_t timeout_ms)
{
    json_t *calls = NULL;
    for (int i = 0; i < d->cluster->nodes; i++) {
        const struct cluster_node *node = &d->cluster->node[i];
        assent_list *list = NULL;
        if (node->database.dialect != SQL_SERVICE)
            continue;
        calls = calls == NULL ? json_array() : calls;
        if (d->node[i].why[0] != '\0')
            continue;
        if (admin_unconfirmed(db, node->name, timeout_ms, &list) == ASSENT_OK)
            append_calls(calls, node->name, list, txid, limit);
        else
            json_array_append_new(
                calls, json_pack("{s:s, s:s}", "service", node->name, "error", assent_error()));
        assent_list_free(list);
    }
    return calls;
}

static const char *member(const json_t *call, const char *name)
{
    const char *text = json_string_value(json_object_get(call, name));
    return text == NULL ? "" : text;
}

void unconfirmed_print(const json_t *calls)
{
    bool any = false;
    for (size_t i = 0; i < json_array_size(calls); i++) {
        const json_t *call = json_array_get(calls, i);
        if (*member(call, "txid") == '\0') {
            command_print_line(stdout, "%s has not listed its calls: %s", member(call, "service"),
                               member(call, "error"));
            continue;
        }
        any = true;
        command_print_line(stdout, "%s  %s has not confirmed the %s (attempts: %lld): %s",
                           member(call, "txid"), member(call, "service"), member(call, "step"),
                           json_integer_value(json_object_get(call, "attempts")),
                           member(call, "error"));
    }
    if (any)
        puts("These calls are repeated until they succeed. Repair the service, or see 'assent help "
             "service abandon'.");
}

static int abandon(const struct command_call *call, assent *db, const char *text)
{
    assent_txid txid;
    assent_status status = assent_txid_parse(text, &txid);
    if (status == ASSENT_OK)
        status = admin_abandon(db, call->word[0], &txid);
    if (command_file_was_old(db, status))
        status = admin_abandon(db, call->word[0], &txid);
    if (status != ASSENT_OK)
        return command_fail_status(call, status, assent_error());
    if (call->output != OUTPUT_JSON)
        printf("Abandoned. Correct the reservation in the service, then run: assent mended %s %s\n",
               call->word[0], text);
    return 0;
}

static int run(struct command_call *call)
{
    assent *db;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    for (int i = 1; rc == 0 && i < call->words; i++)
        rc = abandon(call, db, call->word[i]);
    if (rc == 0 && call->output == OUTPUT_JSON)
        command_json_print(json_pack("{s:i}", "abandoned", call->words - 1));
    assent_close(db);
    return rc;
}

const struct command command_service_abandon = {
    .name = "service abandon",
    .words = "SERVICE TXID...",
    .words_min = 2,
    .words_max = -1,
    .summary = "Stop repeating a commit or abort call that a service does not confirm",
    .detail = "The transaction keeps its outcome in all other participants, so you must confirm or "
              "release the reservation in the service yourself. `assent indoubt` lists the calls. "
              "`assent status` warns of an abandoned call until you run `assent mended`. The "
              "command requires an admin client.",
    .connects = true,
    .run = run,
};
