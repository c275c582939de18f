#include "coordinator/core/record.h"

struct blob *acceptor_record_encode(const struct tx_head *head, struct ballot promised,
                                    bool whole_abort, struct ballot whole_ballot,
                                    const struct participants *participants,
                                    const struct accepted *accepted)
{
    struct writer w = {0};
    tx_head_write(&w, head);
    ballot_write(&w, promised);
    writer_u8(&w, whole_abort);
    ballot_write(&w, whole_ballot);
    participants_write(&w, participants);
    for (int i = 0; i < participants->n; i++)
        accepted_write(&w, &accepted[i]);
    struct blob *body = blob_new(writer_view(&w));
    writer_free(&w);
    return body;
}

bool acceptor_record_decode(struct bytes body, struct acceptor_record *out)
{
    struct reader r = reader_of(body);
    *out = (struct acceptor_record){0};
    tx_head_read(&r, &out->head);
    out->promised = ballot_read(&r);
    out->whole_abort = reader_u8(&r) != 0;
    out->whole_ballot = ballot_read(&r);
    participants_read(&r, &out->participants);
    for (int i = 0; i < out->participants.n; i++)
        accepted_read(&r, &out->accepted[i]);
    out->manifest = r.rest;
    return !r.bad && manifest_valid(r.rest) &&
           (out->participants.n == 0 || participants_valid(&out->participants));
}

struct blob *finished_record_encode(const struct outcome *outcome)
{
    struct writer w = {0};
    writer_u8(&w, (uint8_t)outcome->kind);
    writer_u16(&w, (uint16_t)outcome->reason);
    struct blob *body = blob_new(writer_view(&w));
    writer_free(&w);
    return body;
}

bool finished_record_decode(const struct record *record, struct outcome *out)
{
    struct reader r = reader_of(blob_bytes(record->body));
    uint8_t kind = reader_u8(&r);
    out->reason = (assent_status)reader_u16(&r);
    out->commit_ts = record->ts;
    out->kind = kind <= OUTCOME_ABORTED ? (enum outcome_kind)kind : OUTCOME_NONE;
    return reader_done(&r) && kind <= OUTCOME_ABORTED;
}

struct blob *names_record_encode(enum name_fate fate, struct bytes manifest)
{
    const uint8_t first = (uint8_t)fate;
    return blob_join(bytes_of(&first, 1), manifest);
}

struct reader names_record_decode(struct bytes body, enum name_fate *fate)
{
    struct reader r = reader_of(body);
    *fate = reader_u8(&r) == NAME_COMMITTED ? NAME_COMMITTED : NAME_UNKNOWN;
    return r;
}

struct blob *names_gap_record_encode(uint64_t prune_ms)
{
    struct writer w = {0};
    writer_u64(&w, prune_ms);
    return writer_blob(&w);
}

uint64_t names_gap_record_decode(struct bytes body)
{
    struct reader r = reader_of(body);
    return reader_u64(&r);
}

struct txid names_key(node_id node, const struct txid *id)
{
    return txid_make(txid_ms(id), node, txid_half(id, 1));
}
