#include "participant/database/adapter/state/journal.h"

#include "lib/base/invariant.h"

struct journal {
    uint64_t newest_ms; /* The time of the latest own row that has committed. */
    uint64_t pruned_ms;
};

struct proof journal_row(const struct adapter *a, hlc_ts prepare_ts)
{
    struct proof row = {.kind = PROOF_JOURNAL_ROW};
    snprintf(row.text, sizeof row.text, "%.40s%016" PRIx64, context_name(a, NULL).text, prepare_ts);
    return row;
}

/* The key of a branch's row is its name. */
uint64_t journal_key_ms(const struct piece *piece)
{
    return sql_is_branch(&piece->id) ? txid_ms(&piece->id)
                                     : hlc_to_ms(piece->transaction->prepare_ts);
}

uint64_t journal_ms_of(const struct adapter *a, const char *key)
{
    const size_t prefix_len = strlen(context_name(a, NULL).text);
    char digits[13] = "";
    if (strlen(key) > prefix_len)
        snprintf(digits, sizeof digits, "%.12s", key + prefix_len);
    return strtoull(digits, NULL, 16);
}

void journal_committed(struct adapter *a, const struct piece *piece)
{
    if (piece->node == a->config.self && piece->job->proof.kind == PROOF_JOURNAL_ROW)
        a->journal->newest_ms = MAX(a->journal->newest_ms, journal_key_ms(piece));
}

bool journal_peer_may_prune(const struct adapter *a, const struct piece *piece)
{
    return piece->node != a->config.self &&
           journal_key_ms(piece) + JOURNAL_KEEP_MS / 2 < a->wall_ms;
}

bool journal_may_lose(const struct adapter *a, const struct piece *piece)
{
    return journal_key_ms(piece) < a->journal->pruned_ms;
}

/* Transactions that are still to come have later timestamps. */
void journal_prune(struct adapter *a, struct scan_job *scan, uint64_t needed_ms)
{
    const uint64_t old_ms = MAX(a->journal->newest_ms, JOURNAL_KEEP_MS) - JOURNAL_KEEP_MS;
    uint64_t ms = MIN(old_ms, needed_ms);
    EACH_TRANSACTION (t, a)
        EACH_PIECE (piece, t)
            ms = MIN(ms, MAX(journal_key_ms(piece), JOURNAL_KEEP_MS) - JOURNAL_KEEP_MS);
    if (MUTANT(SQL_JOURNAL_SWEPT_EARLY))
        ms = old_ms;
    if (ms <= a->journal->pruned_ms)
        return;
    a->journal->pruned_ms = ms;
    const struct proof first = journal_row(a, hlc_from_ms(ms));
    memcpy(scan->prune_before.text, first.text, sizeof first.text);
    EACH_TRANSACTION (t, a)
        EACH_PIECE (piece, t)
            INVARIANT(D6, !journal_may_lose(a, piece));
}

const struct module journal_module = {.size = sizeof(struct journal)};
