#include "tools/common/receipt.h"

#include <stdio.h>

#include "clients/c/admin.h"
#include "lib/base/number.h"
#include "lib/wire/random.h"
#include "lib/wire/secretbox.h"

/* Gateways reject a receipt of this size or more. The longest encrypted one just fits. */
#define TEXT_BYTES    660u
#define MESSAGE_BYTES (sizeof((struct receipt *)NULL)->sentence - 1)
#define PADDING_BYTES 64u /* The length of a message would reveal the length of a value. */

struct receipt receipt_of_commit(uint32_t keep_ms)
{
    return (struct receipt){.fingerprint = RECEIPT_NONE,
                            .keep_ms = keep_ms,
                            .reason = "OK",
                            .txid = RECEIPT_NONE,
                            .sqlstate = RECEIPT_NONE};
}

bool receipt_committed(const struct receipt *r)
{
    return strcmp(r->reason, "OK") == 0;
}

/* A txid aborts once, with one message, so no nonce is used for two messages. */
static struct hash nonce_of(const struct receipt *r)
{
    return hash_of((struct bytes[]){bytes_of_text(r->txid), bytes_of_text(r->fingerprint)}, 2);
}

static void write_encrypted(const struct receipt *r, const uint8_t *data_key, struct writer *out)
{
    uint8_t plain[MESSAGE_BYTES] = {0};
    const size_t len = strlen(r->sentence);
    size_t padded = (len / PADDING_BYTES + 1) * PADDING_BYTES;
    padded = padded < MESSAGE_BYTES ? padded : MESSAGE_BYTES;
    memcpy(plain, r->sentence, len);
    writer_format(out, "details are encrypted");
    writer_u8(out, 0);
    secretbox_seal(data_key, nonce_of(r), bytes_of(plain, padded), out);
}

static void read_encrypted(struct bytes sealed, const uint8_t *data_key, struct receipt *out)
{
    memset(out->sentence, 0, sizeof out->sentence);
    if (data_key == NULL ||
        !secretbox_open(data_key, nonce_of(out), sealed, out->sentence, MESSAGE_BYTES))
        snprintf(out->sentence, sizeof out->sentence,
                 "the transaction aborted; only a gateway with the client key that sent it can "
                 "read the details");
}

assent_status receipt_claim(assent_txn *t, struct bytes key, const struct receipt *r,
                            const uint8_t *data_key)
{
    struct writer text = {0};
    writer_format(&text, "receipt %s %u %s ", r->fingerprint, r->keep_ms, r->reason);
    if (receipt_committed(r)) {
        const uint32_t tag = (uint32_t)random_bits() | 1;
        admin_txn_set_tag(t, tag, text.len);
        const struct participants databases = admin_txn_databases(t);
        writer_format(&text, "%08x%s", tag, databases.n > 0 ? " SQL" : "");
        for (int i = 0; i < databases.n; i++)
            writer_format(&text, " %u", databases.id[i]);
    } else {
        writer_format(&text, "%s %s ", r->txid, r->sqlstate);
        if (strcmp(r->txid, RECEIPT_NONE) == 0) /* A cancellation's message quotes no data. */
            writer_format(&text, "%s", r->sentence);
        else
            write_encrypted(r, data_key, &text);
    }
    assent_status status = assent_check_absent(t, key.data, key.len);
    if (status == ASSENT_OK)
        status = assent_put(t, key.data, key.len, text.data, text.len);
    writer_free(&text);
    return status;
}

static void read_databases(struct receipt *r)
{
    char *rest = r->sentence;
    for (unsigned long id; r->databases.n < PARTICIPANTS_MAX &&
                           (id = strtoul(rest, &rest, 10)) > 0 && id <= NODES_MAX;)
        r->databases.id[r->databases.n++] = (node_id)id;
}

bool receipt_parse(struct bytes value, const uint8_t *data_key, struct receipt *out)
{
    char text[TEXT_BYTES] = "", keep[11];
    int64_t keep_ms;
    if (value.len == 0 || value.len >= sizeof text)
        return false;
    memcpy(text, value.data, value.len);
    *out = (struct receipt){0};
    int fields = sscanf(
        text, "receipt %32[0-9a-f-] %10[0-9] %31[A-Z_] %36[0-9a-f-] %5[0-9A-Z-] %511[\x01-\xff]",
        out->fingerprint, keep, out->reason, out->txid, out->sqlstate, out->sentence);
    if (fields < (receipt_committed(out) ? 3 : 5) || !number_parse(bytes_of_text(keep), &keep_ms))
        return false;
    const size_t clear = strlen(text) + 1;
    if (receipt_committed(out) && strcmp(out->sqlstate, "SQL") == 0)
        read_databases(out);
    if (receipt_committed(out))
        out->tag = (uint32_t)strtoul(out->txid, NULL, 16);
    else if (clear < value.len)
        read_encrypted(bytes_of(value.data + clear, value.len - clear), data_key, out);
    out->keep_ms = (uint32_t)keep_ms;
    return keep_ms <= UINT32_MAX;
}

enum receipt_origin receipt_origin(const struct receipt *r, const assent_txid *writer)
{
    const uint32_t tag = htobe32(r->tag);
    if (r->tag == 0)
        return RECEIPT_UNTAGGED;
    return memcmp(writer->bytes + sizeof writer->bytes - sizeof tag, &tag, sizeof tag) == 0
               ? RECEIPT_ORIGINAL
               : RECEIPT_COPY;
}
