/* libFuzzer target: questions about transactions in doubt, and answers. Accounts that can be read
 * are written and read again, and weighed together. */
#include <stdlib.h>

#include "lib/protocol/evidence.h"
#include "lib/protocol/sql/applied.h"
#include "lib/protocol/sql/unconfirmed.h"
#include "lib/protocol/sql/candidate.h"
#include "lib/protocol/sql/manifest.h"

#define NODES 4

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void round_trip(const struct doubt_account *account)
{
    struct writer once = {0}, twice = {0};
    struct doubt_account again;
    doubt_account_write(&once, account);
    struct reader r = reader_of(writer_view(&once));
    doubt_account_read(&r, &again);
    doubt_account_write(&twice, &again);
    if (!reader_done(&r) || !bytes_equal(writer_view(&once), writer_view(&twice)))
        abort();
    writer_free(&once);
    writer_free(&twice);
}

static void read_names(struct bytes input)
{
    struct manifest_entry entry;
    struct name_answer answer;
    struct reader r = reader_of(input);
    struct txid txid;
    name_ask_decode(input, &entry);
    if (name_answer_decode(input, &answer) && answer.fate == input.data[0]) {
        struct blob *again = name_answer_encode(&answer);
        if (!bytes_equal(blob_bytes(again), input))
            abort();
        blob_unref(again);
    }
    for (struct bytes entries; manifest_next_txn(&r, &txid, &entries);) {
        struct blob *merged = NULL;
        manifest_merge(&merged, input, &txid);
        if (!manifest_valid(blob_bytes(merged)))
            abort();
        blob_unref(merged);
    }
}

static void read_candidates(struct bytes input)
{
    struct candidate_report report;
    struct applied applied;
    struct reader r = reader_of(input);
    struct map *m = map_new(0);
    if (candidate_report_decode(input, &report))
        msg_unref(candidate_report_msg(&report));
    if (applied_decode(input, &applied))
        msg_unref(applied_msg(&applied));
    struct reader list = reader_of(input);
    for (struct unconfirmed_part part; unconfirmed_next(&list, &part);)
        if (part.participants.n > PARTICIPANTS_MAX)
            abort();
    map_candidates_read(&r, m);
    EACH_CANDIDATE (each, m)
        if (!r.bad && map_is_standby(m, each->node) != (each->term == 0))
            abort();
    map_free(m);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct reader r = reader_of(bytes_of(data, size));
    struct testimony all[NODES];
    struct doubt_ask ask;
    struct txid txid = {{0}};
    struct outcome outcome;
    struct evidence e;
    size_t n = 0;
    read_names(r.rest);
    read_candidates(r.rest);
    doubt_ask_decode(r.rest, &ask);
    force_decode(r.rest, &txid, &outcome);
    for (; n < NODES; n++) {
        all[n].node = (node_id)(n + 1);
        all[n].role = n == 1 ? ROLE_COORDINATOR : ROLE_PARTICIPANT;
        doubt_head_read(&r, &all[n].head);
        doubt_account_read(&r, &all[n].account);
        if (r.bad)
            break;
        round_trip(&all[n].account);
    }
    evidence_weigh(&e, &txid, all, n, 3);
    for (int i = 0; i < e.parts; i++)
        if (evidence_part_word(&e.part[i]) == NULL)
            abort();
    if (evidence_advice(&e) != OUTCOME_NONE && evidence_against(&e, evidence_advice(&e)) != 0)
        abort();
    evidence_free(&e);
    return 0;
}
