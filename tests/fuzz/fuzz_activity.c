/* libFuzzer target: the traceparent header, CONTEXT, ACTIVITY, and the reports that are made from
 * the answers of four nodes. */
#include "lib/base/text.h"
#include "tools/status/activity/explanation.h"
#include "tools/status/activity/top.h"

#define NODES      4
#define ITEM_BYTES 256u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void parse_requests(struct bytes input)
{
    struct blob *text = blob_join(input, bytes_of("", 1));
    struct reader r = reader_of(input);
    struct txn_context context;
    struct activity_query query;
    struct activity_item item;
    traceparent_parse((const char *)text->data, &context.parent);
    blob_unref(text);
    activity_query_decode(input, &query);
    context_read(&r, &context);
    if (!label_valid(bytes_of_text(context.label)))
        abort();
    for (r = reader_of(input); activity_item_read(&r, &item);)
        continue;
}

/* Zeros are valid in every field, so the padding lets short inputs reach the reports. */
static struct blob *next_item(struct reader *r)
{
    uint8_t item[ITEM_BYTES] = {0};
    struct writer w = {0};
    writer_u8(&w, reader_u8(r) % 3);
    for (uint8_t at; (at = reader_u8(r)) != 0;)
        item[at] = reader_u8(r);
    writer_bytes(&w, bytes_of(item, sizeof item));
    return writer_blob(&w);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct cluster_node member[NODES] = {{.id = 1}, {.id = 2}, {.id = 3}, {.id = 4}};
    static const struct cluster cluster = {.nodes = NODES, .node = member};
    static assent_node node[NODES];
    struct node_answer answer[NODES];
    struct reader r = reader_of(bytes_of(data, size));
    struct txid earlier;
    parse_requests(r.rest);
    for (int i = 0; i < NODES; i++) {
        node[i].name = "node";
        answer[i] = (struct node_answer){ASSENT_OK, next_item(&r)};
    }
    struct records records = records_read(&(struct node_answers){&cluster, NODES, node, answer}),
                   none = {0};
    json_t *json =
        explanation_json(&records, explanation_needs(&records, &earlier) ? &records : &none);
    const char *sentence =
        json_string_value(json_object_get(json_object_get(json, "cause"), "sentence"));
    if (json != NULL && (sentence == NULL || !text_printable(bytes_of_text(sentence), false)))
        abort();
    json_decref(json);
    json_decref(top_json(&records, 2));
    records_free(&records);
    for (int i = 0; i < NODES; i++)
        blob_unref(answer[i].body);
    return 0;
}
