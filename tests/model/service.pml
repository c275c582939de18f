/* One transaction at a service participant (docs/internals/services.md). The coordinators are one
 * decision. A call that was sent can arrive at any later time and any number of times, also after
 * the participant has restarted. */
mtype = { none, prepared, committed, aborted };

mtype service = none;   /* what the service has */
mtype decision = none;  /* of the coordinators */
mtype record = none;    /* in the participant's log */
bool intent;            /* in its log */
bool began, running;    /* Its PREPARE has arrived; it has neither restarted nor given up since. */
bool prepare_sent, commit_sent, abort_sent;

#ifdef CALLED_BEFORE_INTENT
#define MAY_CALL true
#else
#define MAY_CALL intent
#endif
#ifdef INTENT_BEATS_VOTE
#define UNVOTED true
#else
#define UNVOTED (record == none)
#endif
#ifdef SETTLED_BEFORE_ERASED
#define ERASED true
#else
#define ERASED !intent
#endif
#ifdef ABORT_IS_FORGOTTEN
#define RESERVES (service == none || service == aborted)
#else
#define RESERVES (service == none)
#endif

active proctype world()
{
end:
    do
    /* the participant */
    :: atomic { !began -> began = true; running = true }
    :: atomic { running && record == none && !prepare_sent -> intent = true }
    :: atomic { running && MAY_CALL -> prepare_sent = true }
    :: atomic { running && record == none && service == prepared -> record = prepared }
    :: atomic { running = false }
    /* A start sees a PREPARED record only while the transaction is unfinished. */
    :: atomic { !running && intent && (UNVOTED || record == committed) -> abort_sent = true }
    :: atomic { record == prepared && decision == committed -> commit_sent = true }
    :: atomic { record == prepared && decision == aborted -> abort_sent = true }
    :: atomic { service == committed || service == aborted -> intent = false }
    :: atomic { record == prepared && service == decision && ERASED -> record = decision }
    /* the coordinators */
    :: atomic { decision == none && record == prepared -> decision = committed }
    :: atomic { decision == none -> decision = aborted }
    /* the service */
    :: atomic { prepare_sent && RESERVES -> service = prepared }
    :: atomic { commit_sent && service == prepared -> service = committed }
    :: atomic { abort_sent && service != committed -> service = aborted }
    /* An abort call excludes a commit, and the log remembers every open reservation. */
    :: assert(!(abort_sent && decision == committed))
    :: assert(service != prepared || intent || record == prepared)
    od
}
