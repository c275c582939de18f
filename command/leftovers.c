/* `assent failover leftovers`: what participants had that was lost to the others when followers
 * took over. It is no part of the data; somebody looks at it, and then has it forgotten. */
#include "command/command.h"

#include "client/handle.h"

#define TIMEOUT_MS 3000u
#define AT_A_TIME  1000u

enum { OPTION_FORGET = 256 };

struct leftovers_call {
    bool forget;

    json_t *all; /* -o json */
    uint64_t n;
};

static const struct argp_option options[] = {
    {"forget", OPTION_FORGET, NULL, 0, "Show them for the last time: what is shown is deleted", 0},
    {0},
};

static int option(struct command_call *call, int key, char *arg)
{
    struct leftovers_call *own = call->own;
    (void)arg;
    own->forget |= key == OPTION_FORGET;
    return 0;
}

static void show(const struct command_call *call, const char *node, const assent_entry *e)
{
    struct leftovers_call *own = call->own;
    char time[COMMAND_TIME_TEXT], txid[ASSENT_TXID_TEXT];
    command_time_text(e->version.ts, time);
    assent_txid_text(&e->version.txid, txid);
    own->n++;
    if (call->output == OUTPUT_JSON) {
        json_t *json =
            json_pack("{s:s, s:o, s:s, s:s}", "participant", node, "key",
                      command_json_bytes(bytes_of(e->key, e->key_len)), "time", time, "txid", txid);
        json_object_set_new(json, "value",
                            e->found ? command_json_bytes(bytes_of(e->value, e->value_len))
                                     : json_null());
        json_array_append_new(own->all, json);
        return;
    }
    printf("%s  %s  %s  ", node, time, txid);
    command_print_entry(e);
}

/* All of one participant. */
static assent_status ask(const struct command_call *call, assent *db, const char *node)
{
    const struct leftovers_call *own = call->own;
    uint32_t timeout_ms = call->timeout_ms == 0 ? TIMEOUT_MS : call->timeout_ms;
    uint64_t last = 0;
    size_t n;
    do {
        assent_list *list = NULL;
        assent_status status = handle_left(db, node, last, AT_A_TIME, timeout_ms, &list);
        if (status != ASSENT_OK)
            return status;
        n = assent_list_size(list);
        for (size_t i = 0; i < n; i++) {
            const assent_entry *e = assent_list_entry(list, i);
            show(call, node, e);
            last = e->version.applies;
        }
        assent_list_free(list);
    } while (n > 0);
    assent_list *none = NULL;
    assent_status status =
        own->forget && last > 0 ? handle_left(db, node, last, 0, timeout_ms, &none) : ASSENT_OK;
    assent_list_free(none);
    return status;
}

static int run(struct command_call *call)
{
    struct leftovers_call *own = call->own;
    assent *db;
    int rc = command_open(call, &db);
    if (rc != 0)
        return rc;
    const struct cluster *c = handle_view(db)->cluster;
    own->all = json_array();
    for (int i = 0; i < c->nodes; i++) {
        if (!cluster_holds_keys(&c->node[i]))
            continue;
        assent_status status = ask(call, db, c->node[i].name);
        if (status != ASSENT_OK)
            rc = command_fail(command_exit_of(status), "failover leftovers: %s is not asked: %s",
                              c->node[i].name, assent_error());
    }
    if (call->output == OUTPUT_JSON)
        command_json_print(
            json_pack("{s:O, s:b}", "leftovers", own->all, "forgotten", rc == 0 && own->forget));
    else if (own->n == 0 && rc == 0)
        printf("nothing is kept apart\n");
    else if (own->forget && rc == 0)
        printf("forgotten: %llu\n", (unsigned long long)own->n);
    json_decref(own->all);
    assent_close(db);
    return rc;
}

const struct command command_leftovers = {
    .name = "failover leftovers",
    .words = "",
    .summary = "Lists what was lost to the others when followers took over",
    .detail =
        "A line for each version: participant, time, transaction, key and value. A participant "
        "that was lost has its own listed when it is back, as far as it has copied.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct leftovers_call),
    .run = run,
};
