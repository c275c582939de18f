#include "tools/gateway/api/preferences.h"

#include <stdio.h>

static bool is(const char *value, const char *word)
{
    return value != NULL && strcasecmp(value, word) == 0;
}

static bool prefers(const char *list, const char *preference)
{
    for (size_t len; list != NULL && *list != '\0'; list += strcspn(list, ",")) {
        list += strspn(list, ", \t");
        len = strcspn(list, ",; \t");
        if (len == strlen(preference) && strncasecmp(list, preference, len) == 0)
            return true;
    }
    return false;
}

bool preferences_read(const struct request *r, struct preferences *out, struct refusal *no)
{
    const char *combine = request_header(r, "Assent-Combine");
    const char *list = request_header(r, "Prefer");
    if (combine != NULL && !is(combine, "true") && !is(combine, "false"))
        return refuse_invalid(no, "the header Assent-Combine must be true or false");
    if (is(combine, "false") || prefers(list, "assent-combine=false"))
        out->combine = COMBINE_NEVER;
    else if (combine != NULL || prefers(list, "assent-combine=true"))
        out->combine = COMBINE_ALWAYS;
    out->next_names = prefers(list, "assent-next");
    out->brief_evidence = prefers(list, "assent-generated-id");
    return true;
}

void preferences_apply(const struct preferences *p, assent_txn *t)
{
    if (p->combine != COMBINE_ON_REQUEST)
        assent_txn_combine(t, p->combine == COMBINE_ALWAYS);
}

void preferences_report(const struct preferences *p, const assent_txn *t, struct request *r)
{
    const uint32_t size = assent_txn_group_size(t);
    char text[64];
    if (size < 2 && p->combine != COMBINE_ALWAYS)
        return;
    snprintf(text, sizeof text, "%u%s%s", size, size < 2 ? ";reason=" : "",
             assent_txn_alone_reason(t));
    request_set_header(r, "Assent-Group", text);
}
