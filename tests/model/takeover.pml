/* Takeovers of a majority prefix, in which a standby replaces a failed primary, for spin.
 *
 * N replicas hold one key x, which is initially 3. Three transactions may run at any time and under any map. A adds -1
 * and B adds -2, both with the bound x >= 0, and they may be prepared at the same time. C reads x and puts 2. Another
 * participant with a faster clock can raise A's commit timestamp to that of the next transaction, or beyond it. Each new
 * map names another primary, which is called the successor until it serves.
 *
 * A replica's position is the timestamp up to which it has applied every commit. A commit is copied when the positions of
 * a majority have reached it. Until then, standbys keep its writes without applying them.
 *
 * The model assumes the results of other models. A transaction commits only if the primary has prepared it and enough
 * standbys keep its writes (receipts.pml), and it may abort at any time. A map decides all older transactions, waits for
 * the old primary's lease, and has a ceiling that separates the timestamps before it from those after it (map.pml,
 * map_stamps.pml).
 *
 * No step reads kept writes before their transaction is decided, so the model chooses the standbys that keep them at the
 * decision. When a successor asks for them, it chooses which ones the standby has dropped and which outcomes the
 * coordinators have forgotten. A restart loses only a successor's memory.
 *
 * Invariants
 *   serializable   conflicting transactions commit in timestamp order, and C has read all commits before it
 *   bounded        x is never negative
 *   linearizable   whenever a replica would answer a strong read, it has exactly the committed transactions
 *   complete       every replica has exactly the commits up to its position, and the value that results from them,
 *                  so snapshots, feeds and backups are the same at every replica and at every time
 *   settled        in a final state, the primary serves, every replica has every commit, and every commit is copied
 *
 * Rules, and the flags that remove them
 *   A vote counts only with the receipts of enough standbys.                         NO_RECEIPTS
 *   A standby keeps the writes of a commit until it is copied.                       DROPS_WHEN_DECIDED
 *   A position is below every transaction that is in doubt at the primary.           POSITION_HURRIES
 *   The primary acknowledges a commit only when it is copied,                        SETTLES_EARLY
 *     which requires a majority.                                                     COPIED_BY_TWO (N=5)
 *   A standby that copies all keys again still reports its old position.             POSITION_FORGOTTEN (ANEW)
 *   The map fences the old primary                                                   NOT_CLOSED
 *     and waits for its lease to expire.                                             NO_LEASE_WAIT
 *   The successor collects the kept writes of a majority,                            ASKS_TOO_FEW
 *     but only those of committed transactions.                                      REPLAYS_ABORTED
 *   It catches up to the positions of a majority.                                    NO_CATCH_UP
 *     It reads the positions after all writes have arrived,                          POSITIONS_FIRST, ONE_ANSWER (N=5)
 *     and from the replicas that sent the writes.                                    OTHER_MAJORITY
 *   It replays only the writes above its position,                                   REPLAYS_ALL
 *     in timestamp order,                                                            REPLAYS_ANY_ORDER
 *     with all writes of one timestamp in one record.                                REPLAYS_SINGLY
 *   It serves only after the replay,                                                 SERVES_EARLY
 *     with timestamps above the map ceiling.                                         CLOCK_STAYS
 *   A former primary first resolves its in-doubt transactions.                       DEPOSED_HURRIES
 *     It then takes its latest commit as its position.                               OLD_POSITION, POSITION_OF_MAP
 *     It does both even if the newest map names it again.                            SAME_TERM
 *
 * The implementation differs in the last two rules: a former primary takes the ceiling of the map that replaced it, and
 * no map names it again before it has done so. handover.pml checks that variant.
 */
#ifndef N
#define N 3 /* replicas: 3 or 5 */
#endif
#ifndef MAPS
#define MAPS 1 /* changes of the primary */
#endif
#ifndef TXNS
#define TXNS 7 /* mask of A, B, C */
#endif
#ifndef LATER
#define LATER 1 /* A may commit above its prepare_ts */
#endif
#ifndef REACH
#define REACH 0
#endif
#define MAJORITY (N / 2 + 1)
#define A 0
#define B 1
#define C 2
#define TERM 6 /* timestamps under one primary */
#define CEILING(m) ((m) * TERM)
#define NEWEST 250
#define STANDBY 0
#define PRIMARY 1
#define DEPOSED 2
#define NOBODY 7

/* the coordinators */
byte map;
byte primary[MAPS + 1];
byte begun, committed, aborted; /* masks of transactions */
byte epoch[3];
byte ts[3];    /* prepare_ts; commit_ts when it is committed */
byte prepared[3]; /* prepare_ts, while it is in doubt at the primary */
short seen;    /* what C has read */

/* a replica; all of this is durable */
byte has_map[N], role[N];
byte position[N]; /* it has all commits up to here */
byte has[N];      /* mask: commits in its tables */
short x[N] = 3;
byte kept[N];     /* mask: writes that it keeps as a standby */
byte pending[N];  /* mask: what it has prepared as the primary */
byte clock[N];
byte anew = NOBODY; /* copies all keys, and has nothing to give */
/* a successor's memory */
byte got[N];      /* mask: committed writes */
byte gave[N], passed[N]; /* masks of replicas: it has their writes; it is as far as they are */

byte lost = NOBODY;
bit wiped;
hidden byte serializable, bounded, linearizable, complete, settled, least, limit, i, some;

#define BIT(n) (1 << (n))
#define IN(n, mask) (((mask) >> (n)) & 1)
#define COUNT(m) (IN(0, m) + IN(1, m) + IN(2, m) + IN(3, m) + IN(4, m))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define UPTO(s) (committed & ((ts[A] <= (s)) | (ts[B] <= (s)) << 1 | (ts[C] <= (s)) << 2))
#define AFTER_PUT(t, m) (IN(t, m) && (!IN(C, m) || ts[t] > ts[C]))
#define VALUE(m) (3 - IN(C, m) - AFTER_PUT(A, m) - 2 * AFTER_PUT(B, m))
#define TS_OF(t, m, none) (IN(t, m) -> ts[t] : none)
#define BELOW(t, r) (IN(t, pending[r]) -> prepared[t] - 1 : NEWEST)
#define RESOLVED(r) MIN(MIN(clock[r], BELOW(A, r)), MIN(BELOW(B, r), BELOW(C, r)))
#define UP(r) (r < N && r != lost)
#define SUCCEEDS(r) (role[r] == STANDBY && primary[has_map[r]] == r)
#if N == 3
#define SUM(f, t) (f(0, t) + f(1, t) + f(2, t))
#define EACH(f) f(0) f(1) f(2)
#else
#define SUM(f, t) (f(0, t) + f(1, t) + f(2, t) + f(3, t) + f(4, t))
#define EACH(f) f(0) f(1) f(2) f(3) f(4)
#endif
/* A node learns that a commit is copied only after it is. Here every node may know it at once. */
#define COVERS(r, t) (position[r] >= ts[t] || (role[r] != STANDBY && IN(t, has[r])))
#ifdef COPIED_BY_TWO
#define COPIED(t) (IN(t, committed) && SUM(COVERS, t) >= 2)
#else
#define COPIED(t) (IN(t, committed) && SUM(COVERS, t) >= MAJORITY)
#endif

inline reach(point) { assert(REACH != point) }
inline apply(r, t) {
    has[r] = has[r] | BIT(t);
    x[r] = (t == C -> 2 : x[r] - 1 - t)
}
/* least = the least timestamp of these transactions, or NEWEST */
inline first_of(m) { least = MIN(MIN(TS_OF(A, m, NEWEST), TS_OF(B, m, NEWEST)), TS_OF(C, m, NEWEST)) }
/* A chunk contains values, not operations. It ends at the next commit or at the donor's position. */
inline piece(from, r) {
    some = has[from] & ~UPTO(position[r]);
    first_of(some);
    position[r] = MIN(least, limit);
    some = some & UPTO(position[r]);
    has[r] = has[r] | some;
    i = has[from] & UPTO(position[r]);
    x[r] = (some -> VALUE(i) : x[r])
}
inline begin_again(r) { got[r] = 0; gave[r] = 0; passed[r] = 0 }

/* ---- the coordinators ---- */

#define UNDECIDED(t) IN(t, begun & ~committed & ~aborted)
#ifdef NO_RECEIPTS
#define RECEIPTS 0
#else
#define RECEIPTS (MAJORITY - 1)
#endif
#define OPEN(t) (UNDECIDED(t) && CLOSED(t) == 0)
#ifdef NOT_CLOSED
#define CLOSED(t) 0
#else
#define CLOSED(t) (epoch[t] < map)
#endif

/* Bit k of `standbys` is the replica k + 1 places behind the primary. */
inline keep(t, standbys) {
    for (i : 0 .. N - 2) {
        some = (primary[epoch[t]] + 1 + i) % N;
        kept[some] = kept[some] | IN(i, standbys) << t
    }
}

inline commit(t) {
    ts[t] = prepared[t] + later;
    printf("%c is committed at %d, kept by %d\n", 'A' + t, ts[t], standbys);
    keep(t, standbys);
    some = committed & (t == C -> 7 : BIT(C)); /* in conflict with it */
    serializable = (some & ~UPTO(ts[t] - 1)) == 0 && (t != C || seen == VALUE(committed));
    assert(serializable);
    committed = committed | BIT(t);
    bounded = VALUE(committed) >= 0;
    assert(bounded);
    seen = (t == C -> 0 : seen);
    assert(REACH != 1 || committed != TXNS || map < MAPS || epoch[A] == epoch[C])
}

inline abort(t) {
    aborted = aborted | BIT(t);
#ifdef REPLAYS_ABORTED
    keep(t, 15);
#endif
    printf("%c is aborted\n", 'A' + t)
}

/* A transaction that a map would commit is committed in the step before. */
#define DECIDE(t) \
    :: atomic { OPEN(t) -> \
        if :: later = 0 :: t == A && LATER -> later = 1 :: t == A && LATER -> later = 2 fi; \
        select (standbys : 0 .. BIT(N - 1) - 1); \
        d_step { if :: COUNT(standbys) >= RECEIPTS -> commit(t) :: else -> abort(t) fi; later = 0; standbys = 0 } } \
    :: d_step { UNDECIDED(t) && CLOSED(t) -> abort(t) }

/* Replicas are alike, so the first successor is replica 1. */
#define NAME(r) \
    :: d_step { map < MAPS && UP(r) && r != primary[map] && r <= map + 1 -> \
        map++; primary[map] = r; printf("map %d names %d\n", map, r) }

#define LOSE(r) \
    :: d_step { lost == NOBODY -> lost = r; printf("%d is lost for good\n", r); \
        for (i : 0 .. N - 1) { begin_again(i) }; i = 0 }

proctype coordinators() {
    byte later, standbys;
end:
    do
    DECIDE(A)
    DECIDE(B)
    DECIDE(C)
    EACH(NAME)
#ifdef LOSS
    EACH(LOSE)
#endif
    od
}

/* ---- a replica ---- */

#ifdef SERVES_EARLY
#define SERVES(r) (role[r] == PRIMARY || SUCCEEDS(r))
#else
#define SERVES(r) (role[r] == PRIMARY)
#endif
#define LOCKS_FREE(t) (t == C -> pending[me] == 0 : !IN(C, pending[me]))
#define ESCROW(t) (t == C || x[me] - IN(A, pending[me]) - 2 * IN(B, pending[me]) - 1 - t >= 0)

#define WRITE(t) \
    :: d_step { UP(me) && SERVES(me) && IN(t, TXNS & ~begun) && LOCKS_FREE(t) && ESCROW(t) -> \
        begun = begun | BIT(t); epoch[t] = has_map[me]; \
        clock[me]++; ts[t] = clock[me]; prepared[t] = clock[me]; pending[me] = pending[me] | BIT(t); \
        seen = (t == C -> x[me] : seen); printf("%d prepares %c at %d\n", me, 'A' + t, ts[t]) } \
    :: d_step { UP(me) && IN(t, pending[me] & aborted) -> \
        pending[me] = pending[me] & ~BIT(t); prepared[t] = 0; ts[t] = NEWEST; epoch[t] = 0; seen = (t == C -> 0 : seen) } \
    :: d_step { UP(me) && IN(t, pending[me] & committed) -> \
        pending[me] = pending[me] & ~BIT(t); prepared[t] = 0; apply(me, t); clock[me] = MAX(clock[me], ts[t]); \
        printf("%d applies %c\n", me, 'A' + t) }

#ifdef POSITION_HURRIES
#define GIVES(r) clock[r]
#else
#define GIVES(r) RESOLVED(r)
#endif
#define PEER(o) (UP(me) && UP(o) && has_map[o] == has_map[me])
#define FOLLOW(o) \
    :: d_step { PEER(o) && role[o] == PRIMARY && role[me] == STANDBY && anew != me && position[me] < GIVES(o) -> \
        limit = GIVES(o); piece(o, me); printf("%d follows %d up to %d\n", me, o, position[me]) } \
    :: d_step { PEER(o) && role[o] == PRIMARY && anew == me && position[me] <= GIVES(o) -> \
        position[me] = GIVES(o); has[me] = has[o] & UPTO(position[me]); x[me] = VALUE(has[me]); anew = NOBODY }

#ifdef ASKS_TOO_FEW
#define ENOUGH (MAJORITY - 1)
#else
#define ENOUGH MAJORITY
#endif
#define TAKES (SUCCEEDS(me) && anew != me)
#define ASKS(o) (PEER(o) && TAKES && role[o] == STANDBY)
#define OLDER (begun & ((epoch[A] < has_map[me]) | (epoch[B] < has_map[me]) << 1 | (epoch[C] < has_map[me]) << 2))
#ifdef REPLAYS_ABORTED
#define TO_REPLAY OLDER
#else
#define TO_REPLAY (OLDER & committed)
#endif
#ifdef DROPS_WHEN_DECIDED
#define DROPPED(t) IN(t, committed)
#else
#define DROPPED(t) COPIED(t)
#endif
/* For an acknowledged commit, the coordinators may answer "abort if you are in doubt". */
#ifdef SETTLES_EARLY
#define FORGOTTEN(t) (IN(t, committed) && !prepared[t])
#else
#define FORGOTTEN(t) (COPIED(t) && !prepared[t])
#endif
#define MAY_LOSE(o, t) if :: IN(t, kept[o]) && (DROPPED(t) || FORGOTTEN(t)) -> gone = gone | BIT(t) :: true fi
#if defined(POSITIONS_FIRST) || defined(ONE_ANSWER)
#define POSITION_COUNTS(o) IN(o, gave[me])
#elif defined(OTHER_MAJORITY)
#define POSITION_COUNTS(o) (COUNT(gave[me]) == ENOUGH && COUNT(passed[me]) < ENOUGH)
#else
#define POSITION_COUNTS(o) (COUNT(gave[me]) == ENOUGH && IN(o, gave[me]))
#endif
#ifdef NO_CATCH_UP
#define AS_FAR(o) true
#else
#define AS_FAR(o) (position[me] >= position[o])
#endif
#ifdef ONE_ANSWER /* its own writes first, then one answer from each standby, which suffices for three replicas */
#define MAY_GIVE(o) (o == me || (IN(me, gave[me]) && COUNT(gave[me]) < ENOUGH))
#else
#define MAY_GIVE(o) (o == me || COUNT(gave[me] & ~BIT(me)) < ENOUGH - 1)
#endif
#define COLLECT(o) \
    :: atomic { ASKS(o) && !IN(o, gave[me]) && MAY_GIVE(o) -> MAY_LOSE(o, A); MAY_LOSE(o, B); MAY_LOSE(o, C); d_step { \
        got[me] = got[me] | (kept[o] & TO_REPLAY & ~gone); gave[me] = gave[me] | BIT(o); \
        passed[me] = passed[me] | (o == me) << o; \
        printf("%d has the writes that %d keeps, but for %d\n", me, o, gone); gone = 0 } } \
    :: d_step { ASKS(o) && anew != o && position[me] < position[o] -> \
        limit = position[o]; piece(o, me); printf("%d copies from %d up to %d\n", me, o, position[me]); reach(2) } \
    :: d_step { ASKS(o) && !IN(o, passed[me]) && POSITION_COUNTS(o) && AS_FAR(o) -> \
        passed[me] = passed[me] | BIT(o); printf("%d is as far as %d\n", me, o) }

#define COLLECTED (UP(me) && TAKES && COUNT(passed[me]) == ENOUGH)
#if defined(REPLAYS_ALL) || defined(REPLAYS_ANY_ORDER)
#define LEFT got[me]
#else
#define LEFT (got[me] & ~UPTO(position[me]))
#endif
inline replay(t) {
    if
    :: IN(t, some) && ts[t] == least ->
        printf("%d replays %c\n", me, 'A' + t); apply(me, t); got[me] = got[me] & ~BIT(t);
#ifdef REPLAYS_SINGLY
        some = 0
#endif
    :: else
    fi
}

inline adopt(m) {
    has_map[me] = m;
    printf("%d has map %d\n", me, has_map[me]);
    begin_again(me);
#ifdef SAME_TERM
    role[me] = (role[me] == PRIMARY && primary[has_map[me]] != me -> DEPOSED : role[me])
#else
    role[me] = (role[me] == PRIMARY -> DEPOSED : role[me])
#endif
}

proctype replica(byte me) {
    byte gone;
end:
    do
    WRITE(A)
    WRITE(B)
    WRITE(C)
    EACH(FOLLOW)
    EACH(COLLECT)
    :: d_step { UP(me) && has_map[me] < map -> adopt(map) }
    :: d_step { UP(me) && has_map[me] + 1 < map -> adopt(has_map[me] + 1) }
#ifdef DEPOSED_HURRIES
    :: d_step { UP(me) && role[me] == DEPOSED ->
#else
    :: d_step { UP(me) && role[me] == DEPOSED && pending[me] == 0 ->
#endif
        role[me] = STANDBY; clock[me] = 0; some = has[me];
#if defined(POSITION_OF_MAP)
        position[me] = CEILING(has_map[me]);
#elif !defined(OLD_POSITION)
        position[me] = MAX(MAX(position[me], TS_OF(A, some, 0)), MAX(TS_OF(B, some, 0), TS_OF(C, some, 0)));
#endif
        printf("%d is a standby at %d\n", me, position[me]) }
#ifdef REPLAYS_ANY_ORDER
    :: d_step { COLLECTED && LEFT ->
        some = got[me] & ~UPTO(position[me]); got[me] = 0;
        for (i : A .. C) { if :: IN(i, some) -> apply(me, i); position[me] = MAX(position[me], ts[i]) :: else fi }; i = 0 }
#else
    :: d_step { COLLECTED && LEFT ->
        some = LEFT; first_of(some); replay(A); replay(B); replay(C);
        position[me] = (least > CEILING(has_map[me]) -> position[me] : MAX(position[me], least)); reach(3) }
#endif
    :: d_step { COLLECTED && !LEFT ->
        position[me] = CEILING(has_map[me]); role[me] = PRIMARY; begin_again(me);
#ifndef CLOCK_STAYS
        clock[me] = position[me];
#endif
        printf("%d serves\n", me); assert(REACH != 4 || me != 0) }
#ifndef NO_RESTARTS /* with them `settled` would miss a successor that is stuck */
    :: d_step { gave[me] -> begin_again(me); printf("%d restarts\n", me) }
#endif
#ifdef ANEW
    :: d_step { !wiped && role[me] == STANDBY -> wiped = 1; anew = me; has[me] = 0; x[me] = 3; begin_again(me);
#ifdef POSITION_FORGOTTEN
        position[me] = 0;
#endif
        printf("%d copies anew\n", me) }
#endif
    od
}

/* ---- a reader, which takes a step only if the answer would be wrong ---- */

#ifdef NO_LEASE_WAIT
#define LEASED(r) true
#else
#define LEASED(r) (has_map[r] == map)
#endif
#define STALE(r) (SERVES(r) && LEASED(r) && !pending[r] && (has[r] != committed || x[r] != VALUE(committed)))
#define TOLD(r) (role[r] == STANDBY -> position[r] : RESOLVED(r))
#define WRONG(r) (r != anew && ((has[r] ^ committed) & UPTO(TOLD(r)) || x[r] != VALUE(has[r]) || has[r] & ~committed))
#define READ_STRONG(r) \
    :: d_step { STALE(r) -> printf("%d answers a strong read\n", r); linearizable = 0; assert(linearizable) }
#define READ_SNAPSHOT(r) \
    :: d_step { WRONG(r) -> printf("%d answers at its position\n", r); complete = 0; assert(complete) }

proctype reader() {
end:
    do
#ifndef NO_STRONG
    EACH(READ_STRONG)
#endif
#ifndef NO_SNAPSHOT
    EACH(READ_SNAPSHOT)
#endif
    :: false
    od
}

#define BEHIND(r, t) (UP(r) && (has[r] != committed || pending[r]))
proctype healer() {
    timeout;
    /* A primary that is lost, or has nothing, would be followed by one more map. */
    settled = !UP(primary[map]) || wiped || (role[primary[map]] == PRIMARY && SUM(BEHIND, 0) == 0 &&
              COPIED(A) + COPIED(B) + COPIED(C) == COUNT(committed));
    assert(settled)
}

init {
    byte r;
    atomic {
        role[0] = PRIMARY;
        for (r : 0 .. N - 1) { run replica(r) };
        run coordinators(); run reader();
#if !defined(NO_STRONG) && !defined(NO_SNAPSHOT) /* these ask which of the other assertions fails */
        run healer()
#endif
    }
}
