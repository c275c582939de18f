#include "tools/cli/activity/query.h"

#include "tools/cli/repair/doubt.h"

uint32_t query_timeout_ms(const struct command_call *call)
{
    return doubt_timeout_ms(call);
}

void query_nodes(const struct command_call *call, assent *db, struct activity_query query,
                 struct records *out)
{
    const struct nodes_question question = {.type = MSG_ACTIVITY,
                                            .body = activity_query_encode(&query)};
    struct node_answers answers;
    admin_ask(db, &question, query_timeout_ms(call), &answers); /* A failure leaves no answers. */
    records_free(out);
    *out = records_read(&answers);
    admin_answers_free(&answers);
    blob_unref(question.body);
}

int query_check_answered(const struct command_call *call, const struct records *records)
{
    const json_t *first = json_array_get(records->silent, 0);
    if (records->cluster != NULL &&
        json_array_size(records->silent) < (size_t)records->cluster->nodes)
        return 0;
    return command_fail(EX_UNAVAILABLE, "%s: no node has answered (%s: %s): run 'assent status'",
                        call->command->name, field_text(first, "node", ""),
                        field_text(first, "why", ""));
}

const char *field_text(const json_t *object, const char *name, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text == NULL ? otherwise : text;
}

long long field_number(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

struct duration_text field_duration(const json_t *object, const char *name)
{
    struct duration_text out;
    command_us_text((double)field_number(object, name), out.text);
    return out;
}
