/* libFuzzer target: what the gateway parses. A body or URL is taken, or refused in a way that can
 * be sent; a URL that is written again decodes to the same. */
#include <assert.h>

#include "lib/base/json_scan.h"
#include "tools/gateway/tracing/otlp.h"
#include "tools/gateway/http/head.h"
#include "tools/gateway/http/json_text.h"
#include "tools/gateway/api/plan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_refusal(const struct refusal *no)
{
    json_t *json = refusal_json(no);
    assert(json != NULL && no->code >= 400 && no->code < 500);
    json_decref(json);
}

static void fuzz_body(struct bytes body)
{
    struct plan plan = {0};
    struct refusal no = {0};
    if (!plan_parse(body, bytes_of_text("_txn/"), &plan, &no))
        check_refusal(&no);
    else
        for (const struct step *s = plan.step; s < plan.step + plan.steps; s++)
            assert(s->kind != STEP_CALL || json_scan_valid(s->value) ||
                   s->value.len > SERVICE_PAYLOAD_BYTES_MAX ||
                   memchr(body.data, 0, body.len) != NULL);
    plan_free(&plan);
}

static void check_written_again(const struct target *t)
{
    struct target back;
    struct refusal no;
    char *url = target_url(t, t, "");
    bool parsed = target_parse(url, &back, &no);
    assert(parsed && bytes_equal(t->path, back.path) && t->parameters == back.parameters);
    for (int i = 0; i < t->parameters; i++)
        assert(bytes_equal(t->parameter[i].value, target_get(&back, t->parameter[i].name)));
    free(url);
}

static void fuzz_url(char *url)
{
    struct target target;
    struct span span = {0};
    struct refusal no = {0};
    bool parsed = target_parse(url, &target, &no);
    if (parsed)
        check_written_again(&target);
    if (!parsed || !span_of_target(&target, &span, &no))
        check_refusal(&no);
    else if (span_has(&span, target.path))
        assert(bytes_has_prefix(target.path, bytes_of(span.start.data, span.stem)));
    span_free(&span);
}

/* The input is "METHOD TARGET|NAME:VALUE|...". */
static void fuzz_head(struct bytes input)
{
    char *text = strndup((const char *)input.data, input.len), *rest = text;
    char *target = strsep(&rest, "|");
    struct head head = {.method = strsep(&target, " "), .is_http_1_0 = input.len % 2 == 0};
    struct refusal no = {0};
    size_t fields = 0;
    for (; rest != NULL; fields++) {
        char *value = strsep(&rest, "|"), *name = strsep(&value, ":");
        head_add(&head, name, value != NULL ? value : "");
    }
    for (const char *name = head_next(&head, NULL); name != NULL; name = head_next(&head, name))
        fields--;
    assert(fields == 0);
    if (head_check(&head, &no) && target != NULL) {
        const char *path = head_take_target(&head, target, &no);
        assert(path == NULL ? no.code == 400 : *path == '/' || strcmp(path, "*") == 0);
    }
    head_free(&head);
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *url = strndup((const char *)data, size);
    struct receipt receipt;
    struct bytes message;
    otlp_read_response(bytes_of(data, size), &message);
    if (message.len > 0 && (message.data < data || message.data + message.len > data + size))
        abort();
    fuzz_body(bytes_of(data, size));
    fuzz_head(bytes_of(data, size));
    fuzz_url(url);
    receipt_parse(bytes_of(data, size), (uint8_t[32]){0}, &receipt);
    free(url);
    return 0;
}
