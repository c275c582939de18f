/* Takeovers of a majority prefix while its replica set changes, for spin. With SECURE, the model also has the early
 * acknowledgement of a commit whose outcome a majority has stored.
 *
 * There are five nodes and one transaction. Node 0 is the first primary, and SET is the first replica set, as a mask.
 * Each map adds a standby, removes a standby, or names a successor, which starts a new term. A node that was removed is
 * not added again. A primary or successor that has been replaced keeps working until it adopts a later term.
 *
 * To keep the model small, a position is one bit: whether the node has passed the commit. A node adopts a term only when
 * a step requires it, because adopting it earlier could only prevent steps. Where a delay could only help, there is
 * none: a primary draws its conclusions at once, a standby drops its kept writes as soon as any rule allows it, and a
 * successor reads the positions when the last writes arrive. The model omits aborts, and a takeover while the
 * transaction is undecided, which would abort it.
 *
 * Invariants
 *   findable   every majority of the current set has the commit, kept or applied
 *   complete   a successor that finishes has the commit, even if it has been replaced meanwhile
 *
 * Rules, and the flags that remove them
 *   A change of the set waits until the primary has cleared the previous map,        CHANGES_UNCLEARED
 *     even if that map was a takeover.                                               TAKEOVER_CLEARS
 *   A primary clears a map only after it has finished collecting,                    CLEARS_UNSERVED
 *     when no transaction of an earlier map is in doubt there,                       CLEARS_IN_DOUBT
 *     and when a majority of the present set has passed those commits.               CLEARS_OLD_SET
 *   It rejects a transaction that began before the last change.                      OLD_EPOCH
 *   A successor collects from a majority of the present set.                         COLLECTS_HALF
 *   It reads their positions after all writes have arrived.                          ONE_ROUND
 *   A primary or successor uses only reports and answers of its own term.            ANY_TERM
 *   A standby refuses a KEEP from an earlier term.                                   KEEPS_OLD_TERM
 *   It answers SECURE only if it has the writes.                                     SECURES_WITHOUT_WRITES
 *   The primary acknowledges the commit only when a majority has answered.           SECURED_BY_TWO
 */
#ifndef SET
#define SET 7
#endif
#ifndef CHANGES
#define CHANGES 2
#endif
#ifndef TAKEOVERS
#define TAKEOVERS 1
#endif
#ifndef REACH
#define REACH 0
#endif
#define MAPS (CHANGES + TAKEOVERS)
#define BIT(n) (1 << (n))
#define IN(n, mask) (((mask) >> (n)) & 1)
#define COUNT(m) (IN(0, m) + IN(1, m) + IN(2, m) + IN(3, m) + IN(4, m))
#define MAJORITY(m, of) (2 * COUNT((m) & (of)) > COUNT(of))
#define EACH(f) f(0) f(1) f(2) f(3) f(4)

/* The coordinators. Terms are numbered consecutively here. */
byte map, term, cleared;
byte set[MAPS + 1] = SET;
byte used = SET; /* mask of the nodes that are or were in the set */
byte primary[TAKEOVERS + 1];
byte last_map[TAKEOVERS + 1];

/* The transaction */
bit prepared, committed;
byte epoch, judged, its_term; /* judged: the primary's map when it prepared the transaction */
bit released;                 /* the standbys have dropped its writes */
bit forgotten;                /* the coordinators answer "abort if you are in doubt" */

/* The nodes */
byte term_of[5];
byte kept, past, secured; /* masks of nodes */

/* The primary of each term */
byte view[TAKEOVERS + 1];  /* its map */
byte heard[TAKEOVERS + 1]; /* mask of the standbys that have reported a position past the commit */
byte gave[TAKEOVERS + 1];  /* mask of the nodes whose writes it has collected */
bit copied[TAKEOVERS + 1]; /* it has found that a majority has passed the commit */
bit got[TAKEOVERS + 1], collecting[TAKEOVERS + 1];

hidden byte findable, complete;

#define OWNER primary[its_term]

inline reach(point, condition) { assert(REACH != point || !(condition)) }

inline adopt(n, t) {
    if
    :: term_of[n] < t ->
        if
        :: primary[term_of[n]] == n ->
            view[term_of[n]] = 0; heard[term_of[n]] = 0; gave[term_of[n]] = 0; copied[term_of[n]] = 0;
            got[term_of[n]] = 0; collecting[term_of[n]] = 0
        :: else
        fi;
        term_of[n] = t
    :: else
    fi
}

/* ---- the coordinators ---- */

#if defined(CHANGES_UNCLEARED)
#define MAY_CHANGE true
#elif defined(TAKEOVER_CLEARS)
#define MAY_CHANGE (cleared == map || set[map] == set[map - 1])
#else
#define MAY_CHANGE (cleared == map)
#endif
/* Unused nodes are alike, so the lowest one is added. */
#define MAY_ADD(n) (used == BIT(n) - 1)
#define MAY_REMOVE(n) (IN(n, set[map]) && n != primary[term] && COUNT(set[map]) > 3)
#define CHANGE(n) \
    :: d_step { map - term < CHANGES && MAY_CHANGE && (MAY_ADD(n) || MAY_REMOVE(n)) -> \
        map++; set[map] = set[map - 1] ^ BIT(n); used = used | BIT(n); last_map[term] = map; \
        printf("map %d has the set %d\n", map, set[map]) }
/* The successor has reported a position in the term that ends. The first standbys are alike, so the first takeover
 * names node 1 or a node that was added. */
#define STANDS_FOR_ALL(n) (term > 0 || n == 1 || !IN(n, SET))
#define NAME(n) \
    :: d_step { term < TAKEOVERS && prepared == committed && IN(n, set[map]) && n != primary[term] && STANDS_FOR_ALL(n) -> \
        adopt(n, term); map++; term++; set[map] = set[map - 1]; primary[term] = n; view[term] = map; \
        last_map[term] = map; collecting[term] = 1; printf("map %d names %d\n", map, n) }

/* A KEEP that a standby accepts after the commit is stored with the commit here. It matters only to SECURE. */
#ifdef SECURE
#define KEEPERS(n) ((n) >= COUNT(set[judged]) / 2)
#else
#define KEEPERS(n) ((n) == COUNT(set[judged]) / 2)
#endif
#if defined(KEEPS_OLD_TERM) || defined(SECURES_WITHOUT_WRITES)
#define SECURES(n) IN(n, set[judged] & ~BIT(OWNER))
#else
#define SECURES(n) IN(n, kept)
#endif
#ifdef SECURED_BY_TWO
#define ENOUGH_SECURED true
#else
#define ENOUGH_SECURED MAJORITY(secured | BIT(OWNER), set[judged])
#endif

/* The primary that prepared the transaction sends SECURE even after it has been replaced. It counts the answers in the
 * set under which it prepared the transaction. */
inline secure(n) {
#ifdef KEEPS_OLD_TERM
    kept = kept | BIT(n);
#endif
    secured = secured | BIT(n);
    printf("%d answers SECURED\n", n);
    if
    :: ENOUGH_SECURED -> forgotten = 1; kept = kept & secured; secured = 0; printf("the coordinators forget T\n")
    :: else
    fi
}
#define SECURE_AT(n) :: d_step { committed && !released && !forgotten && !IN(n, secured) && SECURES(n) -> secure(n) }

active proctype coordinators() {
    byte standbys;
end:
    do
    :: d_step { committed && MAJORITY(~(kept | past), set[map]) -> findable = 0; assert(findable) }
    :: atomic { prepared && !committed ->
        select (standbys : 1 .. 31);
        d_step {
            if
            :: (standbys & ~set[judged]) == 0 && !IN(OWNER, standbys) && KEEPERS(COUNT(standbys)) ->
                committed = 1; past = BIT(OWNER); kept = (epoch < cleared -> 0 : standbys);
                printf("T is committed, kept by %d\n", standbys)
            :: else
            fi;
            standbys = 0
        } }
    EACH(CHANGE)
    EACH(NAME)
#ifdef SECURE
    EACH(SECURE_AT)
#endif
    od
}

/* ---- the primary of term t ---- */

#define ME primary[t]
#define IN_OFFICE (t <= term && term_of[ME] == t)
#define SERVES (IN_OFFICE && !collecting[t])
#define COLLECTS (IN_OFFICE && collecting[t])
#define MEMBERS set[view[t]]
#define OWNS (prepared && its_term == t)
#define APPLIED IN(ME, past)
#define MOST_PASSED MAJORITY(heard[t] | BIT(ME), MEMBERS)

#ifdef CLEARS_UNSERVED
#define MAY_CLEAR true
#else
#define MAY_CLEAR (!collecting[t])
#endif
#ifdef CLEARS_IN_DOUBT
#define NONE_IN_DOUBT true
#else
#define NONE_IN_DOUBT (!OWNS || judged == view[t] || committed)
#endif
#ifdef CLEARS_OLD_SET
#define ALL_PASSED (!APPLIED || copied[t])
#else
#define ALL_PASSED (!APPLIED || MOST_PASSED)
#endif

/* The primary does this after every step that gives it new information. */
inline conclude() {
    copied[t] = copied[t] || (!collecting[t] && APPLIED && MOST_PASSED);
    if
    :: MAY_CLEAR && cleared < view[t] && NONE_IN_DOUBT && ALL_PASSED ->
        cleared = view[t]; printf("%d clears map %d\n", ME, cleared);
        reach(1, cleared == MAPS && APPLIED && t > its_term)
    :: else
    fi;
    if
    :: committed && !released && (copied[t] || epoch < cleared) ->
        released = 1; kept = 0; secured = 0; forgotten = 0; printf("the standbys drop T\n")
    :: else
    fi
}

#ifdef ANY_TERM
#define REPORTS(n) (term_of[n] <= t || IN(n, past))
#else
#define REPORTS(n) (term_of[n] <= t)
#endif
#define FOLLOW(n) \
    :: d_step { SERVES && APPLIED && !MOST_PASSED && n != ME && IN(n, MEMBERS & ~heard[t]) && REPORTS(n) -> \
        adopt(n, t); past = past | BIT(n); heard[t] = heard[t] | BIT(n); \
        printf("%d reports to %d that it has T\n", n, ME); conclude() }

#ifdef COLLECTS_HALF
#define HAS_WRITES (2 * COUNT(gave[t]) >= COUNT(MEMBERS))
#else
#define HAS_WRITES MAJORITY(gave[t], MEMBERS)
#endif
#ifdef ANY_TERM
#define ANSWERS(n) IN(n, set[map])
#else
#define ANSWERS(n) (term_of[n] <= t)
#endif
#define STILL_ANSWERS(n) (!IN(n, gave[t]) || n == ME || ANSWERS(n))
#define ALL_ANSWER (STILL_ANSWERS(0) && STILL_ANSWERS(1) && STILL_ANSWERS(2) && STILL_ANSWERS(3) && STILL_ANSWERS(4))

inline serve() {
    printf("%d serves in term %d\n", ME, t);
    complete = !committed || its_term >= t || got[t] || APPLIED;
    assert(complete);
    reach(2, got[t] && !APPLIED && set[judged] != MEMBERS);
    reach(3, got[t] && !APPLIED && forgotten);
    past = past | (committed && its_term < t) << ME;
    collecting[t] = 0; gave[t] = 0; got[t] = 0;
    conclude()
}

inline collect(n) {
    adopt(n, t);
    gave[t] = gave[t] | BIT(n);
    got[t] = got[t] | IN(n, kept);
    printf("%d collects from %d, which keeps T: %d, has applied it: %d\n", ME, n, IN(n, kept), IN(n, past));
#ifdef ONE_ROUND
    past = past | IN(n, past) << ME;
    if
    :: HAS_WRITES -> serve()
#else
    if
    :: HAS_WRITES && ALL_ANSWER -> past = past | ((past & gave[t]) != 0) << ME; serve()
#endif
    :: else -> conclude()
    fi
}
#define COLLECT(n) \
    :: d_step { COLLECTS && !HAS_WRITES && IN(n, MEMBERS & ~gave[t]) && ANSWERS(n) -> collect(n) }

inline prepare(placed) {
    prepared = 1; epoch = placed; judged = view[t]; its_term = t;
    printf("%d prepares T of map %d\n", ME, epoch)
}

active [TAKEOVERS + 1] proctype office() {
    byte t = _pid - 1;
end:
    do
    /* A successor resolves its own kept writes before it asks the others. */
    :: d_step { t <= term && term_of[ME] < t -> collect(ME) }
    EACH(COLLECT)
    :: d_step { IN_OFFICE && view[t] < last_map[t] -> view[t]++; printf("%d has map %d\n", ME, view[t]); conclude() }
    :: d_step { SERVES && t == term && !prepared -> prepare(view[t]) }
#ifdef OLD_EPOCH
    :: d_step { SERVES && t == term && !prepared && view[t] > 0 -> prepare(view[t] - 1) }
#endif
    EACH(FOLLOW)
    od
}
