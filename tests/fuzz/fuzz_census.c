/* libFuzzer target: whatever nodes say of themselves, the live page gets JSON, and each line of the
 * metrics is one of Assent's. */
#include <assert.h>

#include "clients/c/request/nodes.h"
#include "tools/gateway/monitor/metrics.h"
#include "tools/gateway/monitor/overview.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

#define HEX "0123456789abcdef0123456789abcdef"
static const char file[] =
    "cluster: {id: '" HEX "', name: fuzz, epoch: 1}\n"
    "datacenters: [a, b]\nclients: []\nplacement: [{prefix: '', participants: [p]}]\nnodes:\n"
    "- {id: 1, name: c, role: coordinator, datacenter: a, address: 'c:1', keys: [new]}\n"
    "- {id: 2, name: p, role: participant, datacenter: b, address: 'p:1', keys: [new]}\n";

/* A byte below 10 stands for the beginning of a line, so the fuzzer need not guess names. */
static struct blob *text_of(const uint8_t *data, size_t size)
{
    static const char *const begin[10] = {
        "\nversion ", "\npeer.",     "\nslow.",     "\nmaster.",      "\ncopying.0 ",
        "\nvotes.2 ", "\nended.OK ", "\ntook.all ", "\ntook.excess ", " 9223372036854775806 1 -7"};
    struct writer text = {0};
    for (size_t i = 0; i < size; i++) {
        if (data[i] < 10)
            writer_format(&text, "%s", begin[data[i]]);
        else
            writer_u8(&text, data[i]);
    }
    struct blob *blob = blob_new(writer_view(&text));
    writer_free(&text);
    return blob;
}

static void check(const struct cluster_state *census)
{
    struct writer out = {0};
    overview_write(census, "_txn/", &(struct doubts){0}, 1, &out);
    json_t *json = json_loadb((const char *)out.data, out.len, 0, NULL);
    assert(json_array_size(json_object_get(json, "nodes")) == 2);
    json_decref(json);
    out.len = 0;
    metrics_write(census, "_txn/", 1, &out);
    writer_u8(&out, 0);
    for (const char *line = (const char *)out.data; *line != '\0'; line = strchr(line, '\n') + 1)
        assert(strncmp(line, "assent_", 7) == 0 || strncmp(line, "# ", 2) == 0);
    writer_free(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct roster roster = {.node = {[1] = {.up = true}, [2] = {.up = true}}};
    static struct view view;
    char why[512];
    struct nodes nodes;

    struct call_effects effects;
    if (view.cluster == NULL) {
        view.cluster = cluster_parse_keyless(file, sizeof file - 1, "file", why, sizeof why);
        assert(view.cluster != NULL);
        view.map = cluster_map(view.cluster);
    }
    struct msg *m = msg_new(MSG_STATUS_RESULT, NULL);
    struct call_event e = {.kind = CALL_EVENT_RESULT, .roster = &roster, .result = m};
    m->status_result.text = text_of(data, size);
    nodes_init(&nodes, view.cluster, 1);
    for (e.node = 1; e.node <= 2; e.node++)
        nodes_step(&nodes, &e, NULL, &effects);
    struct cluster_state *state = cluster_state_read(&view, nodes.node, nodes.n);
    check(state);
    cluster_state_free(state);
    nodes_free(&nodes);
    msg_unref(m);
    return 0;
}
