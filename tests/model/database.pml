/* One program's branch in a database, with its participant (docs/internals/databases.md). The
 * coordinators are one decision, which the database is told before it is in the participant's log.
 * A command that was sent may be done at any later time, although its
 * connection is lost; a start of the participant ends those of the one before. */
mtype = { none, prepared, committed, aborted };

mtype server = none;      /* what the database has */
mtype decision = none;    /* of the coordinators */
mtype record = none;      /* in the participant's log */
bool adopted, judged;     /* in its memory: it is a part; it is a stray to be rolled back */
bool commit_sent, rollback_sent;
bool by_hand, reported;

#ifdef JUDGED_IS_ADOPTED
#define ADOPTABLE true
#else
#define ADOPTABLE !judged
#endif
#ifdef SETTLED_BEFORE_TOLD
#define TOLD true
#else
#define TOLD (server != prepared)
#endif

active proctype world()
{
end:
    do
    /* the participant */
    :: atomic { !adopted && record == none && server == prepared && ADOPTABLE -> adopted = true }
    :: atomic { adopted && record == none -> record = prepared }
    :: atomic { !adopted && record == none -> judged = true; rollback_sent = true }
    :: atomic { record == prepared && decision == committed -> commit_sent = true }
    :: atomic { record == prepared && decision == aborted -> rollback_sent = true }
    :: atomic { record == prepared && decision != none && TOLD -> record = decision;
#ifndef GONE_IS_DONE
                reported = server != decision
#endif
       }
    :: atomic { adopted = false; judged = false; /* it dies, and starts */
#ifndef SESSIONS_SURVIVE
                commit_sent = false; rollback_sent = false
#endif
       }
    /* the coordinators */
    :: atomic { decision == none && record == prepared -> decision = committed }
    :: atomic { decision == none -> decision = aborted }
    /* the application, whose prepare may follow its commit request */
    :: atomic { server == none -> server = prepared }
    /* the server, and its operator */
    :: atomic { commit_sent && server == prepared -> server = committed }
    :: atomic { rollback_sent && server == prepared -> server = aborted }
    :: atomic { server == prepared -> by_hand = true; if :: server = committed :: server = aborted fi }
    /* what has settled is in the database, or somebody's hand is reported */
    :: atomic { record == committed || record == aborted -> assert(server == record || (by_hand && reported)) }
    od
}
