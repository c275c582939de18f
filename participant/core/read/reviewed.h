/* The record of how far an operator has reviewed the writes that a failover discarded. It is a
 * REACHED record with an id of its own, whose body is the u32 id of the last reviewed write. It
 * lists no prefix. */
#ifndef PARTICIPANT_CORE_READ_REVIEWED_H
#define PARTICIPANT_CORE_READ_REVIEWED_H

#include "lib/protocol/effects.h"

#define REVIEWED_RECORD_ID 1u

static inline struct effect *reviewed_persist(struct effects *effects, uint32_t last)
{
    const struct txid id = record_id(REVIEWED_RECORD_ID);
    struct writer body = {0};
    writer_u32(&body, last);
    return effect_persist(effects, RECORD_REACHED, &id, 0, writer_blob(&body));
}

/* Returns the id of the last reviewed write, or 0 for any other record. */
static inline uint32_t reviewed_of(const struct record *record)
{
    if (record->kind != RECORD_REACHED || record_id_number(&record->txid) != REVIEWED_RECORD_ID)
        return 0;
    struct reader body = reader_of(blob_bytes(record->body));
    return reader_u32(&body);
}

#endif
