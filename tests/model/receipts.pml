/* One transaction that writes to a majority prefix and to a database, for spin.
 *
 * The participants are the prefix's primary P and the database D. Each standby stores the writes that it receives in KEEP
 * and sends a receipt to the three coordinators. Coordinator 0 is in P's datacenter, and coordinator s + 1 is in that of
 * standby s. A message may arrive at any time, any number of times, or never. Ballots 1 and 2 belong to recoverers, which
 * may start at any time; a map that fences P acts like one of them. Acceptors and standbys may restart at any time.
 *
 *   (default)   There are two standbys, and one receipt is needed.
 *   FIVE        There are four standbys, and two receipts are needed. A standby stores and answers in one step.
 *   TWO         P has two prefixes. One needs a receipt from standby 0 or 1, and the other from standby 1 or 2.
 *   SILENT=d    Datacenter d sends nothing. There is no other failure, and no timer expires.
 *
 * Invariants
 *   agreed    all decisions are the same
 *   durable   the writes of a committed transaction are durable at a majority of each prefix's replicas
 *   prompt    with SILENT, the leader commits at ballot 0
 *
 * Rules, and the flags that remove them
 *   The leader sends KEEP to all standbys.                                           KEEP_TO_NEAREST
 *   A standby sends its receipt only when the writes are durable.                    RECEIPT_EARLY
 *   An acceptor holds back P's vote until it has enough receipts.                    NOT_HELD
 *     The leader's own acceptor does so too.                                         LEADER_ACCEPTS
 *     A coordinator of a version that would not do so is not admitted.               OLD_ACCEPTOR
 *     The receipts must come from different standbys.                                COUNTS_TWICE (FIVE)
 *     They are counted separately for each prefix.                                   COUNTS_TOGETHER (TWO)
 *   A promise does not report a vote that is held back.                              HELD_IS_TOLD
 *   The acceptor checks its promise when it releases the vote.                       JUDGED_ON_ARRIVAL
 *   P's vote names its standbys even after a restart.                                NEEDS_VOLATILE
 *   Receipts go to all coordinators.                                                 RECEIPT_TO_LEADER
 *     So do P's votes,                                                               PRIMARY_THRIFTY
 *     and the votes of all other participants.                                       OTHERS_THRIFTY
 */
#ifndef HOME
#define HOME 0
#endif
#ifndef BALLOTS
#define BALLOTS 1
#endif
#ifndef REACH
#define REACH 0
#endif
#define P 0
#define D 1
#define NONE 0
#define PREPARED 1
#define ABORTED 2
#define BIT(n) (1 << (n))
#define IN(n, mask) (((mask) >> (n)) & 1)
#define COUNT(m) (IN(0, m) + IN(1, m) + IN(2, m) + IN(3, m))

#if defined(FIVE)
#define STANDBYS 4
#define ENOUGH(m) (COUNT(m) >= 2)
#elif defined(TWO)
#define STANDBYS 3
#define ENOUGH(m) (((m) & 3) != 0 && ((m) & 6) != 0)
#else
#define STANDBYS 2
#define ENOUGH(m) ((m) != 0)
#endif
#ifdef SILENT
#define UP(datacenter) ((datacenter) != SILENT)
#define FAULTS false
#else
#define UP(datacenter) true
#define FAULTS true
#endif

byte vote[2];       /* sent */
bit plain;          /* P's vote was sent without its standbys */
byte written, kept; /* masks of standbys: on its way to the disk; durable */
byte receipts;      /* mask: sent */

/* an acceptor's memory */
bit held[3];
byte heard[3];      /* mask of standbys */
bit twice[3];
/* and its disk */
byte promised[3];
byte accepted[6], at_ballot[6]; /* 2 * acceptor + participant */
byte said[2];       /* by participant, mask of acceptors: ACCEPTED at ballot 0 was sent */

/* by ballot - 1; the first two promises count */
byte promises[2], acceptances[2];
byte best[4], best_ballot[4]; /* 2 * (ballot - 1) + participant */

byte decided;       /* mask of PREPARED (committed) and ABORTED */
hidden byte agreed, durable, prompt, k;

inline decide(outcome) {
    printf("decided: %d, kept by %d\n", outcome, kept);
    decided = decided | outcome;
    agreed = decided != (PREPARED | ABORTED);
    assert(agreed);
    durable = outcome == ABORTED || (vote[P] == PREPARED && ENOUGH(kept));
    assert(durable)
}

proctype participants() {
end:
    do
    :: d_step { !vote[P] -> vote[P] = PREPARED }
    :: d_step { !vote[D] -> vote[D] = PREPARED }
    :: d_step { FAULTS && !vote[P] -> vote[P] = ABORTED }
    :: d_step { FAULTS && !vote[D] -> vote[D] = ABORTED }
#ifdef NEEDS_VOLATILE
    :: d_step { vote[P] == PREPARED && !plain -> plain = 1; printf("P restarts, and votes again\n") }
#endif
    od
}

#ifdef KEEP_TO_NEAREST
#define GETS_KEEP(s) (s == 0)
#else
#define GETS_KEEP(s) true
#endif
#ifdef RECEIPT_EARLY
#define MAY_SAY (written | kept)
#else
#define MAY_SAY kept
#endif
proctype standby(byte s) {
end:
    do
#ifdef FIVE
    :: d_step { !IN(s, kept) -> kept = kept | BIT(s); receipts = kept }
#else
    :: d_step { UP(s + 1) && GETS_KEEP(s) && !IN(s, written | kept) -> written = written | BIT(s) }
#endif
    :: d_step { IN(s, written) -> written = written & ~BIT(s); kept = kept | BIT(s) }
    :: d_step { FAULTS && IN(s, written) -> written = written & ~BIT(s); printf("standby %d restarts\n", s) }
    :: d_step { IN(s, MAY_SAY & ~receipts) -> receipts = receipts | BIT(s); printf("standby %d sends receipts\n", s) }
    od
}

/* In these mutants a vote goes only to the leader, the local coordinator and the nearest one. D is next to P. */
#define THRIFTY(c) (c == HOME || c == 0 || (HOME == 0 && c == 1))
#ifdef PRIMARY_THRIFTY
#define GETS_P(c) THRIFTY(c)
#else
#define GETS_P(c) true
#endif
#ifdef OTHERS_THRIFTY
#define GETS_D(c) THRIFTY(c)
#else
#define GETS_D(c) true
#endif
#ifdef RECEIPT_TO_LEADER
#define GETS_RECEIPT(c) (c == HOME)
#else
#define GETS_RECEIPT(c) true
#endif
#if defined(NOT_HELD)
#define LETS_GO(c) true
#elif defined(LEADER_ACCEPTS)
#define LETS_GO(c) (c == HOME || ENOUGH(heard[c]))
#elif defined(OLD_ACCEPTOR)
#define LETS_GO(c) (c == (HOME + 1) % 3 || ENOUGH(heard[c]))
#elif defined(COUNTS_TWICE)
#define LETS_GO(c) (twice[c] || ENOUGH(heard[c]))
#elif defined(COUNTS_TOGETHER)
#define LETS_GO(c) (COUNT(heard[c]) >= 1)
#else
#define LETS_GO(c) (plain || ENOUGH(heard[c]))
#endif
#ifdef JUDGED_ON_ARRIVAL
#define IN_TIME(c) true
#else
#define IN_TIME(c) (promised[c] == 0)
#endif
#ifdef HELD_IS_TOLD
#define TELLS(c, p) (p == P && held[c] && !accepted[2 * c + P] -> PREPARED : accepted[2 * c + p])
#else
#define TELLS(c, p) accepted[2 * c + p]
#endif

inline accept(p) {
    accepted[2 * c + p] = PREPARED; at_ballot[2 * c + p] = 0; said[p] = said[p] | BIT(c);
    printf("%d accepts the vote of %c\n", c, (p == P -> 'P' : 'D'))
}
inline forget() { held[c] = 0; heard[c] = 0; twice[c] = 0 }
inline tell(b, p) {
    k = 2 * (b - 1) + p;
    if
    :: TELLS(c, p) && (!best[k] || at_ballot[2 * c + p] > best_ballot[k]) ->
        best[k] = TELLS(c, p); best_ballot[k] = at_ballot[2 * c + p]
    :: else
    fi
}

#define OPEN (!accepted[2 * c + P] && IN_TIME(c))
#define HEAR(s) \
    :: d_step { UP(c) && OPEN && GETS_RECEIPT(c) && IN(s, receipts & ~heard[c]) -> heard[c] = heard[c] | BIT(s) }
#define PROPOSED(b, p) (best[2 * (b - 1) + p] -> best[2 * (b - 1) + p] : ABORTED)
#define BALLOT(b) \
    :: d_step { FAULTS && b <= BALLOTS && promised[c] < b && COUNT(promises[b - 1]) < 2 -> \
        promised[c] = b; promises[b - 1] = promises[b - 1] | BIT(c); tell(b, P); tell(b, D); \
        printf("%d promises %d\n", c, b) } \
    :: d_step { FAULTS && b <= BALLOTS && promised[c] < b && COUNT(promises[b - 1]) == 2 -> promised[c] = b } \
    :: d_step { COUNT(promises[b - 1]) == 2 && promised[c] <= b && !IN(c, acceptances[b - 1]) -> \
        promised[c] = b; acceptances[b - 1] = acceptances[b - 1] | BIT(c); \
        accepted[2 * c + P] = PROPOSED(b, P); accepted[2 * c + D] = PROPOSED(b, D); \
        at_ballot[2 * c + P] = b; at_ballot[2 * c + D] = b; forget(); printf("%d accepts proposal %d\n", c, b) }

proctype acceptor(byte c) {
end:
    do
    :: d_step { UP(c) && GETS_D(c) && vote[D] == PREPARED && !promised[c] && !accepted[2 * c + D] -> accept(D) }
    :: d_step { UP(c) && GETS_P(c) && vote[P] == PREPARED && !promised[c] && !accepted[2 * c + P] && !held[c] -> held[c] = 1 }
    HEAR(0) HEAR(1) HEAR(2) HEAR(3)
#ifdef COUNTS_TWICE
    :: d_step { heard[c] && !twice[c] -> twice[c] = 1 }
#endif
    :: d_step { held[c] && OPEN && LETS_GO(c) -> accept(P); forget() }
    :: d_step { FAULTS && (held[c] || heard[c]) -> forget(); printf("%d restarts\n", c) }
    BALLOT(1)
    BALLOT(2)
    od
}

#define OUTCOME(b) (PROPOSED(b, P) == PREPARED && PROPOSED(b, D) == PREPARED -> PREPARED : ABORTED)
#define RECOVERED(b) \
    :: d_step { COUNT(acceptances[b - 1]) >= 2 && !(decided & OUTCOME(b)) -> \
        k = OUTCOME(b); decide(k); assert(REACH != 2 || k != PREPARED); \
        assert(REACH != 3 || vote[P] != PREPARED || vote[D] != PREPARED || k != ABORTED) }
proctype deciders() {
end:
    do
    :: d_step { COUNT(said[P]) >= 2 && COUNT(said[D]) >= 2 && !(decided & PREPARED) -> decide(PREPARED); assert(REACH != 1) }
    :: d_step { (vote[P] == ABORTED || vote[D] == ABORTED) && !(decided & ABORTED) -> decide(ABORTED) }
    RECOVERED(1)
    RECOVERED(2)
    od
}

proctype healer() {
    timeout;
    prompt = FAULTS || decided == PREPARED;
    assert(prompt)
}

init {
    byte n;
    atomic {
        for (n : 0 .. STANDBYS - 1) { run standby(n) };
        for (n : 0 .. 2) { run acceptor(n) };
        run participants(); run deciders(); run healer()
    }
}
