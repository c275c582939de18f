#include "clients/c/handle.h"

#include <unistd.h>

assent_status handle_check_process(const assent *db)
{
    if (db->pid == getpid())
        return ASSENT_OK;
    return error_set(ASSENT_INVALID,
                     "the handle belongs to process %ld and cannot be used after a fork: open a "
                     "new handle in this process",
                     (long)db->pid);
}

const struct view *handle_view(const assent *db)
{
    return engine_view(db->engine);
}

/* A timestamp that was given by a clock which was wrong by more than the cluster allows is no
 * matter: nobody can read at it either. Until that is known the own clock, which gave it, is in
 * every message. */
hlc_ts handle_heard(const assent *db)
{
    hlc_ts heard = atomic_load(&db->heard), given = atomic_load(&db->given);
    uint64_t latest_ms = clock_cluster_ms(&db->clock) + handle_view(db)->cluster->txid_skew_ms;
    bool counts = atomic_load(&db->clock.known) && hlc_to_ms(given) <= latest_ms;
    return counts && given > heard ? given : heard;
}

uint64_t handle_deadline_us(const assent *db, uint32_t timeout_ms)
{
    uint64_t ms = timeout_ms == 0 ? db->timeout_ms : timeout_ms;
    return engine_time_us(db->engine) + ms * 1000;
}

assent_status handle_check_uv(const assent *db, bool has_callback)
{
    if (db == NULL || !has_callback)
        return error_set(ASSENT_INVALID, "no handle or no callback: NULL");
    if (db->worker != NULL)
        return error_set(ASSENT_INVALID, "a function of assent/uv.h was called on a handle from "
                                         "assent_open: use the blocking functions");
    if (db->closing)
        return error_set(ASSENT_CLOSED, "the handle was closed");
    assent_status status = handle_check_process(db);
    return status == ASSENT_OK ? error_if_no_memory(0) : status;
}
