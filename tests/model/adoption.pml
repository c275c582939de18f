/* Two candidates own a database in turn, and either can adopt one branch that is named for candidate 0
 * (docs/internals/standbys.md, "Adopting a branch"). An owner can decide to roll the branch back
 * whenever it has no vote outstanding, which covers every abort and every timeout. It can pause at any
 * step, and a rollback can reach the server at any time until its session ends. The branch can be
 * submitted any number of times. The coordinators are one atomic store, as in standby.pml. */
#define TERMS 4
#define OWNER(t) (((t) + 1) % 2)
#define OWNS(me) (OWNER(knows[me]) == me)

mtype = { prepared, done, undone };
mtype server = prepared;
byte term = 1, knows[2] = 1;
bool voted, committed;
bool leased[2];
bool ready[2];     /* It has finished the commits of earlier terms. */
bool acted[2];     /* In this term, it has a vote that has not aborted. */
bool judged[2];    /* In this term, it has decided to roll the branch back. */
bool trusted[2];   /* Its connection was open while it had a lease. */
bool rolling[2];   /* Its rollback is on its way, on a session that has not ended. */
bool doubtful[2];  /* It has sent a rollback, and has not seen the answer. */
bool condemned[2]; /* That was so when one of its terms ended. */
byte quiet_at[2];  /* The other candidate knows that this one has been quiet since this term. */

#ifdef ADOPTS_BESIDE_SESSIONS
#define ALONE(me) true
#else
#define ALONE(me) (knows[me] == 1 || quiet_at[1 - me] >= knows[me])
#endif
#ifdef ROLLS_BACK_UNLEASED
#define TRUSTED(me) true
#else
#define TRUSTED(me) trusted[me]
#endif
#ifdef QUIET_DESPITE_ROLLBACK
#define QUIET(me) true
#else
#define QUIET(me) (!doubtful[me])
#endif
#ifdef STANDBY_ROLLS_BACK
#define MAY_ROLL_BACK(me) true
#else
#define MAY_ROLL_BACK(me) (OWNS(me) && ready[me])
#endif

active [2] proctype candidate()
{
    byte me = _pid;
end:
    do
    :: atomic { knows[me] < term -> knows[me] = term; ready[me] = false; acted[me] = false;
                judged[me] = false;
#ifndef ADOPTS_OWN_CONDEMNED
                condemned[me] = condemned[me] || doubtful[me]
#endif
       }
    :: atomic { OWNS(me) && knows[me] == term && !leased[me] -> leased[me] = true }
    :: atomic { leased[me] && !trusted[me] -> trusted[me] = true }
    :: atomic { trusted[me] -> trusted[me] = false } /* It opens a new connection. */
    :: atomic { leased[me] && !ready[me] && !(committed && server == prepared) -> ready[me] = true }
    /* It ends the other one's sessions, perhaps long after its own term. */
    :: atomic { OWNS(me) && quiet_at[1 - me] < knows[me] -> rolling[1 - me] = false;
                trusted[1 - me] = false; quiet_at[1 - me] = knows[me] }
    :: atomic { !OWNS(me) && QUIET(me) && quiet_at[me] < knows[me] -> quiet_at[me] = knows[me] }
    :: atomic { OWNS(me) && knows[me] == term && ready[me] && ALONE(me) && !condemned[me] &&
                !acted[me] && !judged[me] && server == prepared -> voted = true; acted[me] = true }
    :: atomic { acted[me] && knows[me] == term && voted -> voted = false; acted[me] = false }
    :: atomic { MAY_ROLL_BACK(me) && !acted[me] && TRUSTED(me) && !rolling[me] ->
                judged[me] = true; rolling[me] = true; doubtful[me] = true }
    /* The map has aborted its vote, and it hears of that before it hears of the map. */
    :: atomic { acted[me] && knows[me] < term && !committed -> acted[me] = false }
    :: atomic { rolling[me] -> rolling[me] = false;
                server = (server == prepared -> undone : server);
                if :: doubtful[me] = false :: skip fi }
    od
}

active proctype world()
{
end:
    do
    :: atomic { voted -> committed = true; voted = false }
    :: atomic { committed && server == prepared -> server = done }
    /* The map waits for the lease, and decides the open transaction. */
    :: atomic { term < TERMS -> leased[OWNER(term)] = false; term++; voted = false }
    :: atomic { server == undone -> assert(!committed) }
    od
}
