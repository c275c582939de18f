#include "lib/wire/sql_id.h"

#include <inttypes.h>
#include <stdio.h>

/* It follows the id, unless the later marks of lib/protocol/sql/sql.h would lack their room. */
#define BRIEF_MARK  "~"
#define MARKS_BYTES sizeof(BRIEF_MARK SQL_MARK_GROUP SQL_MARK_REPEATS "<0")

struct sql_key sql_id_attach(struct sql_key key, const struct sql_id *id)
{
    const size_t len = strlen(key.text);
    if (id != NULL)
        snprintf(key.text + len, sizeof key.text - len, "%s-%s-%x", id->hash, id->body,
                 id->keep_ms);
    const bool has_room = strlen(key.text) + MARKS_BYTES <= sizeof key.text;
    return id != NULL && id->is_brief && has_room ? sql_key_mark(key, BRIEF_MARK) : key;
}

struct sql_id sql_id_of(struct bytes key)
{
    struct sql_key copy = {""};
    struct sql_id id = {0};
    char keep[9];
    if (key.len < SQL_ID_HASH_DIGITS || key.len >= sizeof copy.text)
        return id;
    memcpy(copy.text, key.data, key.len);
    if (sscanf(copy.text, "%*[^/]/%32[0-9a-f]-%16[0-9a-f]-%8[0-9a-f]", id.hash, id.body, keep) !=
            3 ||
        strlen(id.hash) != SQL_ID_HASH_DIGITS)
        return (struct sql_id){0};
    id.keep_ms = (uint32_t)strtoul(keep, NULL, 16);
    id.is_brief = sql_key_has(key, BRIEF_MARK);
    return id;
}

struct sql_id_row sql_id_row(const struct sql_id *id, node_id node, const struct txid *writer)
{
    struct sql_id_row row;
    char hex[2 * TXID_BYTES + 1];
    bytes_hex(bytes_of(writer->b, TXID_BYTES), hex);
    snprintf(row.entry, sizeof row.entry, SQL_ID_ROWS "%s-%03x%.16s", id->hash, node,
             hex + TXID_BYTES);
    snprintf(row.name, sizeof row.name, "%012" PRIx64 " %s %s",
             (txid_ms(writer) + id->keep_ms) & (UINT64_MAX >> 16), hex, id->body);
    return row;
}

void sql_id_row_template(struct writer *out, struct bytes receipts, uint32_t keep_ms, node_id node,
                         const struct txid *branch, const char *name)
{
    writer_format(out, "(CONCAT('" SQL_ID_ROWS "', LEFT(SHA2(CONCAT(X'");
    for (size_t i = 0; i < receipts.len; i++)
        writer_format(out, "%02x", receipts.data[i]);
    writer_format(out,
                  "', SUBSTRING_INDEX(X'{id}', '" SQL_ID_ATTEMPT "', 1)), 256), 32), '-%03x', "
                  "RIGHT('%s', 16)), CONCAT('%012" PRIx64 " ', RIGHT('%s', 32)))",
                  node, name, txid_ms(branch) + keep_ms, name);
}

bool sql_id_row_read(const struct sql_id *id, const char *entry, const char *name, uint64_t now_ms,
                     struct sql_evidence *out)
{
    char expiry[13], hex[2 * TXID_BYTES + 1], body[SQL_ID_BODY_DIGITS + 1] = "";
    struct txid writer;
    if (*id->hash == '\0' || strncmp(entry, SQL_ID_ROWS, strlen(SQL_ID_ROWS)) != 0 ||
        strncmp(entry + strlen(SQL_ID_ROWS), id->hash, SQL_ID_HASH_DIGITS) != 0 ||
        sscanf(name, "%12[0-9a-f] %32[0-9a-f] %16[0-9a-f]", expiry, hex, body) < 2 ||
        !bytes_from_hex(hex, writer.b, TXID_BYTES) || strtoull(expiry, NULL, 16) < now_ms)
        return false;
    if (out->state != SQL_ID_COMMITTED || *body != '\0')
        *out = (struct sql_evidence){
            .state = SQL_ID_COMMITTED, .writer = writer, .same_body = strcmp(body, id->body) == 0};
    return true;
}

void sql_evidence_write(struct writer *w, const struct sql_evidence *e)
{
    writer_u8(w, (uint8_t)e->state);
    writer_raw(w, e->writer.b, TXID_BYTES);
    writer_u8(w, e->same_body);
    writer_u64(w, e->since_ms);
    writer_u8(w, e->undone);
    writer_u64(w, e->born_ms);
}

bool sql_evidence_read(struct bytes from, struct sql_evidence *out)
{
    struct reader r = reader_of(from);
    const uint8_t state = reader_u8(&r);
    out->state = state;
    reader_raw(&r, out->writer.b, TXID_BYTES);
    out->same_body = reader_u8(&r) != 0;
    out->since_ms = reader_u64(&r);
    out->undone = reader_u8(&r) != 0;
    out->born_ms = r.rest.len > 0 ? reader_u64(&r) : 0;
    return !r.bad && state <= SQL_ID_COMMITTED;
}
