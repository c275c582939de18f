/* The change of the map that drops a replica, for spin: docs/internals/reconfiguration.md,
 * "The cluster map". The commit protocol is commit.pml.
 *
 * Map 1 places x at D and E, y at P. Transaction T of map 1 reads (or checks) x at D and writes y at P; its home is the
 * last coordinator. Map 2 is one Paxos instance among the coordinators. Its value is one of
 *
 *   DROP_C   x is at E only; T, which is older and names D, is committed
 *   DROP_A   x is at E only; T is aborted
 *   DROP_U   x is at E only; T is not in the list: who is in doubt aborts. It may have committed if nobody is
 *   OTHER    another change, which leaves D alone, and T to the commit protocol
 *
 * Under map 2 W writes x at E only, so D never hears of it. Then R reads y.
 *
 * A message that was sent stays for ever and may arrive at any later time or never: loss, delay, cut-off nodes. Answers are
 * counted in the step that sends them, or lost. Making a record durable and sending what waits for it is one step.
 *
 * What is asserted
 *   ONE      nobody holds two outcomes of T; committed only if both participants voted prepared       outcome()
 *   STALE    a strong read of x at D is not answered once W is done                                   participant D
 *   CYCLE    not T before W (it read the old x), W before R (R began when W was done), R before T
 *            (R did not see T's y)                                                                    no_cycle()
 *   ONE MAP  one value is chosen                                                                      chosen()
 *   ENDS     with LIVE: faults stop at any point, at most one coordinator is lost for good, c2 drives with the last ballot:
 *            then map 2 is in force and nobody is in doubt                                            healer
 *
 * Rules, by the names that core/map/*.c, drive.c and leases.c have for them, and the flags that take them away
 *   V1  Paxos: F+1 promise, F+1 accept                        F_PROMISES, F_ACCEPTED
 *       a value that was accepted is proposed again, with its outcomes
 *                                                             OUTCOMES_ANEW: the map again, the outcomes anew
 *   V2  who promises map 2 to a driver that drops D takes part in no older transaction that names D,
 *       with or without a record of it                        NO_FREEZE; FREEZES_VOTES_ONLY: ballot 0 only;
 *                                                             RECORD_GOES_ON: only if it has no record
 *       nor in one of which it does not know the participants UNKNOWN_GOES_ON
 *       durably                                               FREEZE_VOLATILE
 *       until it knows map 2, whatever it promises later      FREEZE_ENDS_WITH_BALLOT
 *                                                             LEASE_ONLY: the map does not care for T at all
 *   V3  and grants D no lease any more                        GRANTS_ON
 *   V4  what the promises tell of T decides it, by the rule of every recovery
 *                                                             ALL_ABORTED; FIRST_REPORT: not the highest ballot's
 *       also what those tell who have finished it             FINISHED_UNREPORTED (with FORGET)
 *   V5  the value is proposed when all leases that these F+1 have granted to D are over
 *                                                             NO_LEASE_WAIT; LEASE_FORGOTTEN: a restart forgets grants
 *   V6  D answers strong reads under a lease of F+1           NO_LEASE; LEASE_OF_F
 *   V7  nobody works by map 2 before it is chosen             EARLY: once it is proposed
 */
#ifndef N
#define N 3 /* coordinators: 1, 3 or 5 (with NO_LEASES) */
#endif
#ifndef DRIVE
#define DRIVE 3 /* mask of the coordinators that drive map 2; the second and later ballots of each have a flag of their own */
#endif
#ifndef BALLOTS
#define BALLOTS N /* of map 2; ballot b is of coordinator (b - 1) % N */
#endif
#ifndef KEEPS
#define KEEPS 0 /* mask of ballots (1 << b) whose driver wants OTHER */
#endif
#ifndef RECOVER
#define RECOVER 4 /* mask of the coordinators that recover T, each with one ballot */
#endif
#ifndef CRASH
#define CRASH 0 /* mask of the coordinators that may restart, once each */
#endif
#ifndef CRASHD
#define CRASHD 1 /* D may restart, once */
#endif
/* To narrow a search: NO_LEASES: D neither asks for leases nor answers reads; NO_T: T never begins. */
#ifdef NO_LEASES
#define LEASES false
#else
#define LEASES true
#endif
#ifdef NO_T
#define BEGINS false
#else
#define BEGINS true
#endif
#ifndef REACH
#define REACH 0
#endif
#define F (N / 2)
#define HOME (N - 1)
#define EACH(c) (1 << (c))
#if N == 1
#define COUNT(mask) (mask)
#elif N == 3
#define COUNT(mask) (((mask) & 1) + (((mask) >> 1) & 1) + (((mask) >> 2) & 1))
#else
#define COUNT(mask) (((mask) & 1) + (((mask) >> 1) & 1) + (((mask) >> 2) & 1) + (((mask) >> 3) & 1) + (((mask) >> 4) & 1))
#endif
#ifdef F_PROMISES
#define PROMISES_NEEDED F
#else
#define PROMISES_NEEDED (F + 1)
#endif
#ifdef F_ACCEPTED
#define ACCEPTED_NEEDED F
#else
#define ACCEPTED_NEEDED (F + 1)
#endif
#ifdef LEASE_OF_F
#define GRANTS_NEEDED F
#else
#define GRANTS_NEEDED (F + 1)
#endif

#define PREPARED 1
#define ABORTED 2
#define COMMITTED 1
#define DROP_C 1
#define DROP_A 2
#define OTHER 3
#define DROP_U 4
#define DROP_L 5 /* of LEASE_ONLY */
#define DROPS(value) ((value) != 0 && (value) != OTHER)

/* T's participants: 0 is D, 1 is P */
#define NOTHING 0
#define IN_DOUBT 1
#define APPLIED 2
#define UNDONE 3
byte branch[2];
byte voted[2];    /* VOTE messages */
byte told;        /* every outcome of T that anybody holds: a mask */
bit restarted;    /* D */

/* acceptors, of T: durable */
byte vote0[N];    /* prepared votes accepted at ballot 0: a mask */
byte tpromise[N];
byte tballot[N];  /* of the proposal accepted, and what it was */
byte tvalue[N];
/* the home: memory */
bit leads;
byte accepted0[2]; /* who accepted each prepared vote at ballot 0 */
/* recoverers of T: memory. Ballot 1 + c */
byte rstate[N];   /* 0, 1 promising, 2 proposing, 3 over */
byte ranswer[N];
byte rvotes[N];
byte rballot[N];
byte rvalue[N];
byte tproposal[N + 1];

/* acceptors, of map 2: durable */
byte mpromise[N];
byte mballot[N];
byte mvalue[N];
byte frozen;      /* mask: has promised map 2 to one that drops D */
byte knows;       /* mask: knows the value chosen */
/* drivers: memory */
byte dstate[N];
byte dballot[N];
byte danswer[N];
byte dvotes[N];   /* what is reported of T */
byte dtballot[N];
byte dtvalue[N];
bit dlisted[N];    /* somebody has a record of it that is not finished */
byte dknown[N];   /* the outcome, from one that has finished it */
byte dmballot[N]; /* a map that was accepted */
byte dmvalue[N];
byte begun;       /* ballots of map 2 that were used */
byte mproposal[BALLOTS + 1];
byte map;         /* the value chosen, as told */

byte finished;    /* mask: T is settled everywhere, its record is gone here, its outcome stays */

byte lease;       /* mask: D counts on the grant of this coordinator */
byte forgets;     /* mask: a mutant's restart has forgotten its grant */
byte crashed;     /* mask */
bit wdone;        /* W is committed and its client knows it */
bit yold;         /* R, which began after that, did not see T */

#ifdef LIVE /* with NO_LEASES, and a last ballot of c2: BALLOTS 2 */
bit healed;
byte lost; /* 1 + the coordinator that is gone */
#define ALIVE (7 & ~(lost -> 1 << (lost - 1) : 0))
#define HEARD (!healed || (knows & ALIVE))
#define MAY_START(b) ((b) == BALLOTS -> healed : !healed)
#define PROVIDED provided (lost != _pid - 1)
#else
#define HEARD true
#define MAY_START(b) true
#define PROVIDED
#endif

#define OWNER(b) (((b) - 1) % N)
#define NAME(c) ((c) + 1)

inline reached(point) { assert(REACH != point) }

inline no_cycle() { assert(!(yold && (told & COMMITTED))) } /* CYCLE */

inline outcome(what) {
    told = told | what;
    assert(told != (COMMITTED | ABORTED));                                              /* ONE */
    assert(!(told & COMMITTED) || ((voted[0] & PREPARED) && (voted[1] & PREPARED)));    /* ONE */
    no_cycle()
}

/* ---- T: participants ---- */
#ifdef EARLY
#define NEW_MAP (DROPS(map) || DROPS(mproposal[1]))
#else
#define NEW_MAP (DROPS(map))
#endif

proctype participants() {
end:
    do
    :: d_step { BEGINS && branch[0] == NOTHING && !voted[0] ->
        printf("D reads x for T and votes prepared\n");
        branch[0] = IN_DOUBT; voted[0] = PREPARED }
    :: d_step { BEGINS && branch[1] == NOTHING && !voted[1] ->
        printf("P votes prepared\n");
        branch[1] = IN_DOUBT; voted[1] = PREPARED }
    :: d_step { BEGINS && branch[1] == NOTHING && !voted[1] ->
        printf("P votes aborted\n");
        branch[1] = UNDONE; voted[1] = ABORTED }
    /* DECIDE */
    :: d_step { branch[0] == IN_DOUBT && told && HEARD -> branch[0] = (told == COMMITTED -> APPLIED : UNDONE) }
    :: d_step { branch[1] == IN_DOUBT && told && HEARD -> branch[1] = (told == COMMITTED -> APPLIED : UNDONE) }
    /* asked when in doubt, a coordinator that knows map 2, which does not list T: abort */
    :: d_step { (branch[0] == IN_DOUBT || branch[1] == IN_DOUBT) && map == DROP_U && HEARD -> reached(8); outcome(ABORTED) }

    /* strong reads of x at D */
#ifdef NO_LEASE
    :: d_step { LEASES && wdone -> printf("D answers a strong read of x\n"); assert(!wdone) } /* STALE */
#else
    :: d_step { wdone && COUNT(lease) >= GRANTS_NEEDED -> printf("D answers a strong read of x\n"); assert(!wdone) }
#endif
    /* a grant may end at any time; D's clock began before the coordinator's */
    :: d_step { lease & 1 -> lease = lease & ~1 }
#if N > 1
    :: d_step { lease & 2 -> lease = lease & ~2 }
    :: d_step { lease & 4 -> lease = lease & ~4 }
#endif
    :: d_step { CRASHD && !restarted && lease -> restarted = 1; lease = 0 }

    /* W, led by a coordinator that knows map 2; then R at P, which waits for a transaction in doubt */
    :: d_step { !wdone && NEW_MAP -> printf("W writes x at E, and is done\n"); wdone = 1; reached(1) }
    :: d_step { wdone && !yold && (branch[1] == NOTHING || branch[1] == UNDONE) ->
        printf("R reads y at P without T\n"); yold = 1; no_cycle() }
    od
}

/* ---- coordinators ---- */

/* Takes part in T. */
#define MAP_KNOWN(c) (knows & EACH(c))
#define CLOSED(c) (MAP_KNOWN(c) && DROPS(map))
#define HAS_RECORD(c) (vote0[c] || tballot[c])
#if N == 1
#define RECORDS HAS_RECORD(0)
#elif N == 3
#define RECORDS (HAS_RECORD(0) + 2 * HAS_RECORD(1) + 4 * HAS_RECORD(2))
#else
#define RECORDS (HAS_RECORD(0) + 2 * HAS_RECORD(1) + 4 * HAS_RECORD(2) + 8 * HAS_RECORD(3) + 16 * HAS_RECORD(4))
#endif
#ifdef ANYONE_DISCOUNTS_VOTES
#define UNDECIDED_AT_0 true
#else
#define UNDECIDED_AT_0 leads
#endif
#ifdef DISCOUNTS_RECOVERY
#define RECOVERED 0
#else
#define RECOVERED_AT(c) (tballot[(c) % N] -> EACH((c) % N) : 0)
#define RECOVERED (RECOVERED_AT(0) | RECOVERED_AT(1) | RECOVERED_AT(2) | RECOVERED_AT(3) | RECOVERED_AT(4))
#endif
#if defined(NO_FREEZE) || defined(LEASE_ONLY)
#define SERVES0(c) (!(finished & EACH(c)))
#define SERVES(c) SERVES0(c)
#elif defined(FREEZES_VOTES_ONLY)
#define SERVES0(c) (!CLOSED(c) && !(frozen & EACH(c)))
#define SERVES(c) (!CLOSED(c))
#elif defined(RECORD_GOES_ON)
#define SERVES0(c) (!CLOSED(c) && (!(frozen & EACH(c)) || HAS_RECORD(c)))
#define SERVES(c) SERVES0(c)
#else
#define SERVES0(c) (!CLOSED(c) && (MAP_KNOWN(c) || !(frozen & EACH(c))) && !(finished & EACH(c)))
#define SERVES(c) SERVES0(c)
#endif
#ifdef GRANTS_ON
#define GRANTS(c) true
#else
#define GRANTS(c) (!CLOSED(c) && (MAP_KNOWN(c) || !(frozen & EACH(c))))
#endif

inline clear_recovery(c) { rstate[c] = 0; ranswer[c] = 0; rvotes[c] = 0; rballot[c] = 0; rvalue[c] = 0 }
inline clear_driver(c) {
    dstate[c] = 0; dballot[c] = 0; danswer[c] = 0; dvotes[c] = 0; dtballot[c] = 0; dtvalue[c] = 0; dmballot[c] = 0;
    dmvalue[c] = 0; dlisted[c] = 0; dknown[c] = 0
}

#if defined(UNKNOWN_GOES_ON) || defined(FORGET)
byte wholes; /* mask: ballots that propose "the whole transaction aborted", which does not name participants */
#ifdef UNKNOWN_GOES_ON
#define ASKED(c) (SERVES(c) || (!MAP_KNOWN(c) && !HAS_RECORD(c)))
#define TOLD(c, r) (SERVES(c) || (!MAP_KNOWN(c) && !HAS_RECORD(c) && (wholes & EACH(r))))
#else /* If the map does not list T, a recoverer that finds no vote can still abort it. */
#define UNLISTED(c) (MAP_KNOWN(c) && map == DROP_U && !(finished & EACH(c)))
#define ASKED(c) (SERVES(c) || (UNLISTED(c) && !HAS_RECORD(c)))
#define TOLD(c, r) (SERVES(c) || (UNLISTED(c) && (wholes & EACH(r))))
#endif
#define WHOLE(r) wholes = wholes | (!rballot[r] && !rvotes[r] -> EACH(r) : 0)
#else
#define ASKED(c) SERVES(c)
#define TOLD(c, r) SERVES(c)
#define WHOLE(r) skip
#endif

/* T: promise of acceptor c at the ballot of recoverer r; its answer is heard. */
#define T_HEARS(r) \
    :: d_step { rstate[r] == 1 && ASKED(c) && tpromise[c] < 1 + r && !(ranswer[r] & EACH(c)) -> \
        tpromise[c] = 1 + r; \
        ranswer[r] = ranswer[r] | EACH(c); \
        rvotes[r] = rvotes[r] | vote0[c]; \
        if \
        :: tballot[c] > rballot[r] -> rballot[r] = tballot[c]; rvalue[r] = tvalue[c] \
        :: else \
        fi; \
        if \
        :: COUNT(ranswer[r]) == F + 1 -> \
            WHOLE(r); \
            tproposal[1 + r] = (rballot[r] -> rvalue[r] : (rvotes[r] == 3 -> COMMITTED : ABORTED)); \
            printf("c%d proposes for T: %d\n", NAME(r), tproposal[1 + r]); \
            clear_recovery(r); \
            rstate[r] = 2 \
        :: else \
        fi } \
    :: d_step { tproposal[1 + r] && TOLD(c, r) && tpromise[c] <= 1 + r && tballot[c] < 1 + r -> \
        printf("c%d accepts for T at b%d: %d\n", NAME(c), 1 + r, tproposal[1 + r]); \
        tpromise[c] = 1 + r; tballot[c] = 1 + r; tvalue[c] = tproposal[1 + r]; \
        if \
        :: rstate[r] == 2 -> ranswer[r] = ranswer[r] | EACH(c) \
        :: else \
        fi }

/* map 2: promise at ballot b; reports T if the driver drops D */
#define DROPPING(b) (!(KEEPS & (1 << (b))))
#define M_HEARS(b) \
    :: d_step { dstate[OWNER(b)] == 1 && dballot[OWNER(b)] == b && mpromise[c] < b -> \
        printf("c%d promises map 2 at b%d; T here: votes %d, b%d %d\n", NAME(c), b, vote0[c], tballot[c], tvalue[c]); \
        mpromise[c] = b; \
        if \
        :: DROPPING(b) -> \
            frozen = frozen | EACH(c); \
            dvotes[OWNER(b)] = dvotes[OWNER(b)] | vote0[c]; \
            REPORT_FINISHED(c, OWNER(b)) \
            if \
            :: HAS_RECORD(c) -> dlisted[OWNER(b)] = 1 \
            :: else \
            fi; \
            if \
            :: BETTER(c, OWNER(b)) -> dtballot[OWNER(b)] = tballot[c]; dtvalue[OWNER(b)] = tvalue[c] \
            :: else \
            fi \
        :: else -> ENDS(c) \
        fi; \
        if \
        :: mballot[c] > dmballot[OWNER(b)] -> dmballot[OWNER(b)] = mballot[c]; dmvalue[OWNER(b)] = mvalue[c] \
        :: else \
        fi; \
        danswer[OWNER(b)] = danswer[OWNER(b)] | EACH(c) } \
    :: d_step { mproposal[b] && mpromise[c] <= b && mballot[c] < b -> \
        printf("c%d accepts map 2 at b%d: %d\n", NAME(c), b, mproposal[b]); \
        mpromise[c] = b; mballot[c] = b; mvalue[c] = mproposal[b]; \
        if \
        :: dstate[OWNER(b)] == 2 && dballot[OWNER(b)] == b -> danswer[OWNER(b)] = danswer[OWNER(b)] | EACH(c) \
        :: else \
        fi }
#ifdef FINISHED_UNREPORTED
#define REPORT_FINISHED(c, d)
#else
#define REPORT_FINISHED(c, d) \
            if \
            :: finished & EACH(c) -> dknown[d] = told \
            :: else \
            fi;
#endif
#ifdef FIRST_REPORT
#define BETTER(c, d) (dvotes[d] != 3 && dtballot[d] == 0 && tballot[c] > 0)
#else
#define BETTER(c, d) (tballot[c] > dtballot[d])
#endif
#ifdef FREEZE_ENDS_WITH_BALLOT
#define ENDS(c) frozen = frozen & ~EACH(c)
#else
#define ENDS(c) skip
#endif

#define START(b) \
    :: d_step { MAY_START(b) && c == OWNER(b) && (DRIVE & EACH(c)) && !(begun & (1 << (b - 1))) && dstate[c] != 2 && mpromise[c] < b && \
                !MAP_KNOWN(c) -> \
        printf("c%d drives map 2 with b%d\n", NAME(c), b); \
        begun = begun | (1 << (b - 1)); \
        clear_driver(c); \
        dstate[c] = 1; dballot[c] = b }

#ifdef NO_LEASE_WAIT
#define LEASES_OVER(c) true
#else
#define LEASES_OVER(c) (!(lease & danswer[c] & ~forgets))
#endif
#ifdef LEASE_ONLY
#define T_OUTCOME(c) DROP_L
#elif defined(ALL_ABORTED)
#define T_OUTCOME(c) DROP_A
#elif defined(FIRST_REPORT)
#define T_OUTCOME(c) (dvotes[c] == 3 -> DROP_C : (dtballot[c] && dtvalue[c] == COMMITTED -> DROP_C : DROP_A))
#else
#define T_OUTCOME(c) (!dlisted[c] -> DROP_U : (dknown[c] -> (dknown[c] == COMMITTED -> DROP_C : DROP_A) : \
    (dtballot[c] -> (dtvalue[c] == COMMITTED -> DROP_C : DROP_A) : (dvotes[c] == 3 -> DROP_C : DROP_A))))
#endif
#ifdef OUTCOMES_ANEW
#define AGAIN(c) (DROPS(dmvalue[c]) && DROPPING(dballot[c]) -> T_OUTCOME(c) : dmvalue[c])
#else
#define AGAIN(c) dmvalue[c]
#endif

inline chosen(value) {
    printf("map 2 is chosen: %d (D is dropped and T 1: committed, 2: aborted, 4: not listed; 3: another)\n", value);
    assert(map == 0 || map == value); /* ONE MAP */
    map = value;
    if
    :: value == DROP_C -> reached(2); outcome(COMMITTED)
    :: value == DROP_A -> reached(3); outcome(ABORTED)
    :: value == DROP_U -> reached(9)
    :: else -> reached(4)
    fi
}

proctype coordinator(byte c) PROVIDED {
end:
    do
    /* T at ballot 0 */
    :: d_step { voted[0] == PREPARED && SERVES0(c) && !tpromise[c] && !(vote0[c] & 1) ->
        printf("c%d accepts D's vote\n", NAME(c));
        vote0[c] = vote0[c] | 1; accepted0[0] = accepted0[0] | EACH(c) }
    :: d_step { voted[1] == PREPARED && SERVES0(c) && !tpromise[c] && !(vote0[c] & 2) ->
        printf("c%d accepts P's vote\n", NAME(c));
        vote0[c] = vote0[c] | 2; accepted0[1] = accepted0[1] | EACH(c) }
    :: d_step { c == HOME && leads && COUNT(accepted0[0]) >= F + 1 && COUNT(accepted0[1]) >= F + 1 ->
        printf("c%d commits T\n", NAME(c)); leads = 0; reached(5); outcome(COMMITTED) }
    :: d_step { c == HOME && leads && voted[1] == ABORTED ->
        printf("c%d aborts T\n", NAME(c)); leads = 0; outcome(ABORTED) }
    /* recovery of T */
    :: d_step { BEGINS && (RECOVER & EACH(c)) && rstate[c] == 0 && !tproposal[1 + c] && tpromise[c] < 1 + c && SERVES(c) &&
                !(crashed & EACH(c)) ->
        printf("c%d recovers T\n", NAME(c)); rstate[c] = 1 }
    T_HEARS(0)
#if N > 1
    T_HEARS(1)
    T_HEARS(2)
#endif
#if N > 3
    T_HEARS(3)
    T_HEARS(4)
#endif
    :: d_step { rstate[c] == 2 && COUNT(ranswer[c]) >= F + 1 ->
        printf("c%d has recovered T: %d\n", NAME(c), tproposal[1 + c]);
        clear_recovery(c); rstate[c] = 3; reached(6); outcome(tproposal[1 + c]) }

#ifdef FORGET
    /* FINISHED, FORGET: both have settled */
    :: d_step { !(finished & EACH(c)) && told && (branch[0] & 2) && (branch[1] & 2) ->
        printf("c%d has finished T\n", NAME(c));
        finished = finished | EACH(c);
        clear_recovery(c); rstate[c] = 3;
        vote0[c] = 0; tballot[c] = 0; tvalue[c] = 0 }
    /* a client asks: F+1 that know map 2 have neither a record nor the outcome */
    :: d_step { c == 0 && map == DROP_U && COUNT(knows & ~finished & ~RECORDS) >= F + 1 -> reached(10); outcome(ABORTED) }
    /* The home has not decided T at ballot 0, so only the votes of a recovery could back a commit. */
    :: d_step { c == HOME && UNDECIDED_AT_0 && MAP_KNOWN(c) && map == DROP_U &&
                COUNT((EACH(N) - 1) & ~finished & ~RECOVERED) >= F + 1 -> outcome(ABORTED) }
#endif

    /* leases */
    :: d_step { LEASES && GRANTS(c) && !(lease & EACH(c)) && !(forgets & EACH(c)) -> lease = lease | EACH(c) }

    /* map 2 */
    START(1)
    M_HEARS(1)
#if BALLOTS > 1
    START(2)
    M_HEARS(2)
#endif
#if BALLOTS > 2
    START(3)
    M_HEARS(3)
#endif
#if BALLOTS > 3
    START(4)
    M_HEARS(4)
#endif
    :: d_step { dstate[c] == 1 && COUNT(danswer[c]) >= PROMISES_NEEDED && (dmballot[c] || !DROPPING(dballot[c]) || LEASES_OVER(c)) ->
        mproposal[dballot[c]] = (dmballot[c] -> AGAIN(c) : (DROPPING(dballot[c]) -> T_OUTCOME(c) : OTHER));
        printf("c%d proposes map 2 at b%d: %d\n", NAME(c), dballot[c], mproposal[dballot[c]]);
        if
        :: dmballot[c] -> reached(7)
        :: else
        fi;
        danswer[c] = 0; dvotes[c] = 0; dtballot[c] = 0; dtvalue[c] = 0; dmballot[c] = 0; dmvalue[c] = 0;
        dlisted[c] = 0; dknown[c] = 0;
        dstate[c] = 2 }
    :: d_step { dstate[c] == 2 && COUNT(danswer[c]) >= ACCEPTED_NEEDED ->
        knows = knows | EACH(c);
        chosen(mproposal[dballot[c]]);
        clear_driver(c) }
    :: d_step { map && !MAP_KNOWN(c) && HEARD -> knows = knows | EACH(c); clear_driver(c) }

    :: d_step { (CRASH & EACH(c)) && !(crashed & EACH(c)) && (vote0[c] || mpromise[c] || tpromise[c] || (lease & EACH(c))) ->
        printf("c%d restarts\n", NAME(c));
        crashed = crashed | EACH(c);
        clear_recovery(c);
        clear_driver(c);
        if
        :: c == HOME -> leads = 0
        :: else
        fi;
#ifdef FREEZE_VOLATILE
        frozen = frozen & ~EACH(c);
#endif
#ifdef LEASE_FORGOTTEN
        forgets = forgets | (lease & EACH(c));
#endif
        skip }
    od
}

#ifdef LIVE
proctype healer() {
    if
    :: d_step { healed = 1; lost = 0 }
    :: d_step { healed = 1; lost = 1 }
    :: d_step { healed = 1; lost = 3 }
    fi;
    timeout;
    printf("all is quiet\n");
    reached(11);
    assert(map && branch[0] != IN_DOUBT && branch[1] != IN_DOUBT) /* ENDS */
}
#endif

init {
    atomic {
        leads = 1;
        run participants();
        run coordinator(0);
#if N > 1
        run coordinator(1);
        run coordinator(2);
#endif
#if N > 3
        run coordinator(3);
        run coordinator(4);
#endif
#ifdef LIVE
        run healer();
#endif
    }
}
