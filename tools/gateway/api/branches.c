#include "tools/gateway/api/branches.h"

#include "lib/base/limits.h"
#include "tools/common/branch.h"

#define NAMES_MAX 256

static bool choose(const struct request *r, char name[ASSENT_BRANCH_TEXT], struct refusal *no)
{
    const char *database = (const char *)r->rest.data;
    uint32_t within_ms = 0;
    uint32_t timeout_ms; /* clients send one with every request; this one never waits */
    if (strlen(database) != r->rest.len)
        return refuse_invalid(no, "the database name must not contain a zero byte");
    if (!target_time(&r->target, "timeout", REQUEST_TIMEOUT_MS_MAX, &timeout_ms, no) ||
        !target_time(&r->target, "within", SQL_BRANCH_MS_MAX, &within_ms, no))
        return false;
    assent_status status = assent_branch_name_within(r->gateway->db, database, within_ms, name);
    return status == ASSENT_OK || refuse_status(no, status, assent_error());
}

/* Adds `count` further names to the answer. Their statements differ only in the name. */
static bool add_more(const struct request *r, json_t *answer, uint64_t count, struct refusal *no)
{
    char name[ASSENT_BRANCH_TEXT];
    json_t *more = json_array();
    json_object_set_new(answer, "more", more);
    while (json_array_size(more) < count && choose(r, name, no))
        json_array_append_new(more, json_string(name));
    return json_array_size(more) == count;
}

void branches_name(struct request *r)
{
    char name[ASSENT_BRANCH_TEXT];
    struct refusal no;
    uint64_t count = 1;
    if (!target_number(&r->target, "count", NAMES_MAX, &count, &no) || !choose(r, name, &no)) {
        request_refuse(r, &no);
        return;
    }
    json_t *answer = command_json_branch(r->gateway->db, (const char *)r->rest.data, name);
    if (count == 1 || add_more(r, answer, count - 1, &no)) {
        request_answer_json(r, 200, answer);
        return;
    }
    json_decref(answer);
    request_refuse(r, &no);
}
