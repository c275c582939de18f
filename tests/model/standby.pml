/* Two candidates own a database in turn (docs/internals/standbys.md). One branch is named for
 * candidate 0, which has the terms 1 and 3. Either candidate can pause or restart at any step, act
 * on a map that is out of date, or lose its disk. A command can reach the server at any later time.
 * The coordinators are one atomic store, because map.pml and replacement.pml check that. */
#define TERMS 4
#define OWNER(t) (((t) + 1) % 2)
#define OWNS(me) (alive[me] && OWNER(knows[me]) == me)

mtype = { absent, prepared, done, undone };
mtype server = absent;
byte term = 1, knows[2] = 1;
bool alive[2] = true;
bool fenced, knows_fenced; /* The map has fenced the name, and candidate 0 has that map. */
byte voted;                /* The term of the open transaction that has the branch, or 0. */
byte attempts;             /* An aborted group releases its branch for a second transaction. */
bool committed, acknowledged;
bool commit_sent, rollback_sent;
bool ready[2], leased[2];
bool failed_over, returned; /* A failover of the server has brought the commit back as prepared. */
bool id_row;

#ifdef OWNER_VOTES_ON_FENCED
#define MAY_VOTE true
#else
#define MAY_VOTE (!knows_fenced)
#endif
#ifdef NAMES_BEYOND_FENCE
#define UNUSED (OWNER(term) == 1 && !committed)
#else
#define UNUSED (OWNER(term) == 1 && !committed && fenced)
#endif
#ifdef OWNER_NEEDS_NO_LEASE
#define LEASED true
#else
#define LEASED leased[1]
#endif
#ifdef STANDBY_VOTES
#define LED true
#else
#define LED (OWNS(0) && knows[0] == term)
#endif

active [2] proctype candidate()
{
    byte me = _pid;
end:
    do
    :: atomic { alive[me] && knows[me] < term -> knows[me] = term;
                knows_fenced = knows_fenced || (me == 0 && fenced);
#ifdef OWNER_VOTES_EARLY
                ready[me] = true
#else
                ready[me] = false
#endif
       }
    :: atomic { OWNS(me) && knows[me] == term && !leased[me] -> leased[me] = true }
    :: atomic { OWNS(me) && !ready[me] && !(server == prepared && committed) -> ready[me] = true }
    :: atomic { me == 0 && LED && ready[0] && MAY_VOTE && server == prepared && voted == 0 &&
                !committed && attempts < 2 -> voted = term; attempts++ }
    :: atomic { (OWNS(me) || (me == 0 && alive[0] && !acknowledged)) && committed &&
                server == prepared && !commit_sent -> commit_sent = true }
    :: atomic { me == 0 && alive[0] && server == done && !acknowledged -> acknowledged = true }
    :: atomic { me == 1 && OWNS(1) && server == prepared && UNUSED && !rollback_sent ->
                rollback_sent = true }
    :: atomic { me == 0 && alive[0] -> alive[0] = false }
    od
}

active proctype world()
{
    do
    :: atomic { server == absent -> server = prepared }
    :: atomic { voted != 0 -> committed = true; voted = 0 }
    :: atomic { voted != 0 -> voted = 0 }
    /* The map waits for the lease, and decides the open transaction. */
    :: atomic { term < TERMS -> leased[OWNER(term)] = false; term++;
#ifndef OWNER_NOT_CLOSED
                voted = 0
#endif
       }
    :: atomic { OWNER(term) == 1 && !fenced -> fenced = true }
    :: atomic { commit_sent -> commit_sent = false; id_row = true; returned = false;
                server = (server == prepared -> done : server) }
    :: atomic { rollback_sent -> rollback_sent = false;
                server = (server == prepared -> undone : server) }
    :: atomic { server == done && !failed_over -> server = prepared; failed_over = true;
                returned = true; id_row = false }
    /* Candidate 1 confirms a point, or says that the id is unused, although the commit is missing. */
    :: atomic { OWNS(1) && ready[1] && LEASED && !returned && (server != done || !id_row) &&
                committed -> assert(!committed) }
    :: atomic { server == undone && committed -> assert(!committed) }
    :: timeout -> break
    od;
    assert(server == (committed -> done : undone))
}
