#include "tools/gateway/blocks/decisions.h"

#include "lib/base/mutant.h"

/* A block is repeated for the time of a takeover. It waits for a quorum only for as long as a
 * restarted coordinator needs to connect. */
#define BLOCK_PATIENCE_US  4000000u
#define QUORUM_PATIENCE_US 300000u

/* If a later attempt finds its branch rolled back, the first failure is the cause to report. */
void block_note_failure(struct block_progress *p, const struct block_failure *f, uint64_t now_us)
{
    p->keeps_failure = f->lacks_branch && p->failed_us != 0;
    if (MUTANT(BLOCK_TOLD_LAST_REASON))
        p->keeps_failure = false;
    p->failed_us = p->failed_us == 0 ? now_us : p->failed_us;
    bool is_overdue = now_us - p->failed_us >= BLOCK_PATIENCE_US;
    if (MUTANT(BLOCK_GIVES_UP_LATE))
        is_overdue = false;
    p->is_final = f->is_final || p->keeps_failure || f->status == ASSENT_TIMED_OUT ||
                  f->status == ASSENT_DISK_FULL || (is_overdue && assent_retryable(f->status));
}

/* The abort could not be stored, and the attempt to store it would end as unknown. */
bool block_is_turned_away(const struct block_progress *p, const struct block_failure *f,
                          enum block_outage outage, bool is_only_copy, uint64_t now_us)
{
    if (MUTANT(OUTAGE_KEEPS_BLOCK_WAITING))
        return false;
    if (MUTANT(OUTAGE_REFUSES_COPY))
        is_only_copy = true;
    if (!is_only_copy || !assent_retryable(f->status))
        return false;
    if (MUTANT(OUTAGE_REFUSES_AT_ONCE))
        return true;
    if (outage == BLOCK_OUTAGE_LASTS || (outage == BLOCK_OUTAGE_BEGINS && p->is_final))
        return true;
    return f->lacks_quorum && now_us - p->failed_us >= QUORUM_PATIENCE_US;
}

bool block_reason_passes(const char *reason)
{
#define X(name, ...)                                                                               \
    if (strcmp(reason, #name) == 0)                                                                \
        return assent_retryable(ASSENT_##name);
    ASSENT_STATUS_MAP(X)
#undef X
    return false;
}
