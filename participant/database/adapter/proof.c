#include "participant/database/adapter/proof.h"

#include <stdio.h>

static struct proof make(enum proof_kind kind, const char *text, size_t len)
{
    struct proof proof = {.kind = kind};
    snprintf(proof.text, sizeof proof.text, "%.*s", (int)len, text);
    return proof;
}

struct proof proof_by_row(const char *key)
{
    return make(PROOF_JOURNAL_ROW, key, strlen(key));
}

struct proof proof_by_transaction_id(const char *id)
{
    return make(PROOF_TRANSACTION_ID, id, strlen(id));
}

struct proof proof_decode(struct bytes text)
{
    if (text.len == 0 || text.data[0] == '\0')
        return (struct proof){.kind = PROOF_NONE};
    const bool is_key = bytes_has_prefix(text, bytes_of_text("assent-"));
    return make(is_key ? PROOF_JOURNAL_ROW : PROOF_TRANSACTION_ID, (const char *)text.data,
                text.len);
}
