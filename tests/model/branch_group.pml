/* A branch that is tried in a group and then alone
 * (docs/internals/combining.md). The other members appear only as the group's freedom to abort. As
 * in database.pml, a command can take effect at any time until the participant's next start. */
mtype = { none, prepared, committed, aborted };

mtype server = prepared;
mtype decision[2] = none; /* The index is 0 for the group, and 1 for the lone attempt. */
mtype logged[2] = none;
bool commit_sent, rollback_sent;
bool evidence; /* The journal has the row of the id. */
bool by_hand, reported;

#ifdef RELEASED_EARLY
#define FREE true
#else
#define FREE (logged[1 - _pid] != prepared)
#endif
#define SENT          (_pid == 0 || decision[0] == aborted)
#define TOLD(outcome) (logged[_pid] == prepared && decision[_pid] == outcome)

active [2] proctype attempt()
{
    mtype record;
end:
    do
    :: atomic { SENT && FREE && logged[_pid] == none && server == prepared -> logged[_pid] = prepared }
    :: atomic { decision[_pid] == none && logged[_pid] == prepared -> decision[_pid] = committed }
    :: atomic { SENT && decision[_pid] == none -> decision[_pid] = aborted }
    :: atomic { TOLD(committed) -> evidence = true }
    :: atomic { TOLD(committed) && evidence -> commit_sent = true }
    /* A group releases the branch, unless it has begun to roll it back after a failed check. */
    :: atomic { TOLD(aborted) -> rollback_sent = true }
    :: atomic { TOLD(aborted) && _pid == 0 && server == prepared && !rollback_sent -> logged[0] = aborted }
    :: atomic { logged[_pid] == prepared && decision[_pid] != none && server != prepared ->
                record = decision[_pid]; logged[_pid] = record; reported = server != record;
                assert(server == record || (by_hand && reported)) }
    od
}

active proctype surroundings()
{
end:
    do
    :: atomic { commit_sent = false; rollback_sent = false } /* The participant restarts. */
    :: atomic { commit_sent && server == prepared -> server = committed; assert(evidence) }
    :: atomic { rollback_sent && server == prepared -> server = aborted }
    :: atomic { server == prepared -> by_hand = true; if :: server = committed :: server = aborted fi }
    od
}
