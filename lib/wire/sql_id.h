/* The id that a caller of the gateway gives its transaction, as databases and services see it, and
 * the evidence that they keep of its commit (docs/internals/outcomes.md). */
#ifndef LIB_WIRE_SQL_ID_H
#define LIB_WIRE_SQL_ID_H

#include "lib/protocol/sql/sql.h"

#define SQL_ID_HASH_DIGITS 32
#define SQL_ID_BODY_DIGITS 16
/* The keys of the journal's rows for ids lie between these two. */
#define SQL_ID_ROWS     "assent-id-"
#define SQL_ID_ROWS_END "assent-id."
/* The later attempts of an id have this text and a number after it. No hash includes them. */
#define SQL_ID_ATTEMPT "~attempt-"
/* A participant refuses an id that has committed with this status. */
#define SQL_ID_USED ASSENT_ROLLED_BACK

/* The row of a generated id stays until a commit that is this much younger, unless it lies in a
 * span of time that may have been lost. */
#define SQL_ID_BRIEF_MS 60000u

struct sql_id {
    char hash[SQL_ID_HASH_DIGITS + 1]; /* SHA-256 of the receipt's key; empty if there is no id. */
    char body[SQL_ID_BODY_DIGITS + 1]; /* The beginning of the request's fingerprint. */
    uint32_t keep_ms;
    bool is_brief; /* The id is generated, and its cluster records losses. */
};

/* Appends the id, unless it is NULL, to the key of an operation. */
struct sql_key sql_id_attach(struct sql_key key, const struct sql_id *id);
/* Returns the id in an operation's key. Its hash is empty if there is none. */
struct sql_id sql_id_of(struct bytes key);

/* A row of the journal. Its `name` begins with the time at which it expires. */
struct sql_id_row {
    char entry[64], name[64];
};

/* `writer` is a txid or the id of a branch. Each has a row of its own, so no insert ever waits. */
struct sql_id_row sql_id_row(const struct sql_id *id, node_id node, const struct txid *writer);
/* Appends the values of that row for a branch in MariaDB, as SQL in which the application replaces
 * "{id}" with the hex of its id. `receipts` is the prefix of the receipt's key. */
void sql_id_row_template(struct writer *out, struct bytes receipts, uint32_t keep_ms, node_id node,
                         const struct txid *branch, const char *name);

/* The numbers are part of the wire format. */
enum sql_id_state { SQL_ID_ABSENT = 0, SQL_ID_PENDING = 1, SQL_ID_COMMITTED = 2 };

struct sql_evidence {
    enum sql_id_state state;
    struct txid writer; /* For a commit: its txid, the id of its branch, or only its time. */
    bool same_body;     /* It is false if a branch has written the row. */
    uint64_t since_ms;  /* Absence proves nothing for an id that was used up to this Unix time. */
    bool undone;        /* The id has committed, but this participant has not applied its part. */
    uint64_t born_ms; /* The Unix time of the participant's first start, or 0 if it is not known. */
};

/* Fills *out if the row is evidence of this id and has not expired at the Unix time `now_ms`. */
bool sql_id_row_read(const struct sql_id *id, const char *entry, const char *name, uint64_t now_ms,
                     struct sql_evidence *out);
void sql_evidence_write(struct writer *w, const struct sql_evidence *e);
/* Returns false if the bytes are malformed. */
bool sql_evidence_read(struct bytes from, struct sql_evidence *out);

#endif
