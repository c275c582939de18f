/* Planned changes of a majority prefix, for spin: the handover to another primary, and the conversion between
 * `writes: all` and `writes: majority` in both directions. A takeover may interrupt any of them.
 *
 * The prefix has three replicas. Up to two transactions each add to one key. A planned change takes two maps: the first
 * pauses the prefix, and the second makes the change without waiting for a lease. A map may also end the pause without
 * a change. Each replica adopts maps at any time and may skip some. A restart loses a pausing map that is not durable.
 *
 * The model assumes the results of other models. A transaction commits only if a standby has kept its writes
 * (receipts.pml). A map decides the transactions that it fences, and its ceiling separates the timestamps before it
 * from those after it (map.pml, map_stamps.pml). A successor collects in one step (takeover.pml). The model omits
 * aborted transactions, which can only delay other steps, and chunks that contain no commit.
 *
 *   CONVERT   the prefix starts with `writes: all`; otherwise it starts with replica 0 as its primary
 *   ANEW      a map may make a standby discard its data and copy all keys again
 *
 * Invariants
 *   linearizable   a replica that would answer a strong read has every commit
 *   complete       a standby has every commit up to its position, and so has a primary up to any position that it gives
 *   once           no replica applies an add twice
 *
 * Rules, and the flags that remove them
 *   A paused replica refuses reads.                                                  READS_WHILE_PAUSED
 *   It acknowledges the pause only when the map is durable.                          ACK_VOLATILE
 *   An acknowledgement counts only for the current map.                              STALE_ACK
 *   A handover needs the primary's acknowledgement.                                  HANDOVER_UNACKED
 *   It fences the old primary.                                                       HANDOVER_UNFENCED
 *   A successor must have reported a position under the current map.                 SUCCESSOR_UNREPORTED
 *   It serves only after it has collected.                                           SERVES_UNCOLLECTED
 *   A former primary takes `ended` as its position,                                  ENDED_IGNORED
 *     but only if it served in that term,                                            ENDED_UNSERVED
 *     and only after it has resolved its in-doubt transactions.                      ENDED_IN_DOUBT
 *   The conversion to `majority` needs every replica's acknowledgement.              CONVERTS_UNACKED
 *   It requires that no replica was dropped during the pause.                        CONVERTS_DROPPED
 *   The primary reports DRAINED only when it has no in-doubt transaction,            DRAINED_IN_DOUBT
 *     only if it has finished collecting,                                            DRAINED_UNSERVED
 *     and only when the pausing map is durable.                                      DRAINED_VOLATILE
 *   It prepares nothing while it is paused.                                          PREPARES_WHILE_PAUSED
 *   DRAINED counts only for the current map.                                         STALE_DRAINED
 *   The conversion to `all` promotes only standbys that have reached its timestamp,  PROMOTES_BEHIND
 *     and none that is copying all keys again.                                       PROMOTES_COPYING
 *   Afterward the primary rejects transactions that began before the conversion.     OLD_PLACEMENT
 */
#ifndef MAPS
#define MAPS 3 /* maps after the first */
#endif
#ifndef TXNS
#define TXNS 1
#endif
#ifndef REACH
#define REACH 0
#endif
#define BIT(n) (1 << (n))
#define IN(n, mask) (((mask) >> (n)) & 1)
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define MIN(a, b) ((a) < (b) -> (a) : (b))
#define EACH(f) f(0) f(1) f(2)
#define ALL 7
#define CEILING(m) (3 * (m))
#define NEWEST 250

typedef Map {
    bit majority, paused, founded;
    byte primary, term;
    byte changed;       /* the last map that changed the primary or added a full replica */
    byte in_sync, copying; /* masks of replicas */
    byte ended[3], ended_term[3]
};

/* The coordinators */
Map maps[MAPS + 1];
byte map;
byte acked;      /* mask of the replicas that have acknowledged the pause */
byte drained;    /* the timestamp in DRAINED plus 1, or 0 */
byte expired[3]; /* the last map that waited for the replica's lease */

/* The transactions */
byte begun, committed; /* masks */
byte epoch[2], voted[2];
byte ts[2];       /* the highest prepare_ts, which becomes the commit_ts */
byte prepared[2]; /* the primary's prepare_ts, while the transaction is in doubt there */

/* The replicas. Only has_map is volatile. */
byte has_map[3], disk_map[3], served[3];
byte position[3], clock[3];
byte has[3], kept[3], pending[3]; /* masks of transactions */

hidden byte linearizable, complete, once, i, some;

#define NOW maps[map]
#define OWN(r) maps[has_map[r]]
#define FULL(r) IN(r, OWN(r).in_sync)
#define STANDBY(r) (OWN(r).majority && !FULL(r))
#define COPYING(r) IN(r, OWN(r).copying)
#define COLLECTS(r) (FULL(r) && OWN(r).majority && !OWN(r).founded && served[r] != OWN(r).term)
#ifdef SERVES_UNCOLLECTED
#define SERVES(r) FULL(r)
#else
#define SERVES(r) (FULL(r) && !COLLECTS(r))
#endif
#define UPTO(s) (committed & ((ts[0] <= (s)) | (ts[1] <= (s)) << 1))
#define LATEST(m) MAX((IN(0, m) -> ts[0] : 0), (IN(1, m) -> ts[1] : 0))
#define BELOW(t, r) (IN(t, pending[r]) -> prepared[t] - 1 : NEWEST)
#define RESOLVED(r) MIN(clock[r], MIN(BELOW(0, r), BELOW(1, r)))

#if defined(ENDED_IGNORED)
#define HAS_SERVED(r) false
#elif defined(ENDED_UNSERVED)
#define HAS_SERVED(r) true
#else
#define HAS_SERVED(r) (OWN(r).ended_term[r] == 0 || OWN(r).ended_term[r] == served[r])
#endif
#define TAKES_ENDED(r) (STANDBY(r) && HAS_SERVED(r) && position[r] < OWN(r).ended[r])
/* Only such a standby follows, reports a position, or answers a successor. */
#define READY(r) (STANDBY(r) && !pending[r] && !TAKES_ENDED(r))
#define REPORTED(r) (has_map[r] == map && READY(r))

inline reach(point, condition) { assert(REACH != point || !(condition)) }

/* ---- the coordinators ---- */

inline next_map() {
    map++;
    NOW.majority = maps[map - 1].majority; NOW.paused = maps[map - 1].paused; NOW.founded = maps[map - 1].founded;
    NOW.primary = maps[map - 1].primary; NOW.term = maps[map - 1].term; NOW.changed = maps[map - 1].changed;
    NOW.in_sync = maps[map - 1].in_sync; NOW.copying = maps[map - 1].copying;
    for (i : 0 .. 2) { NOW.ended[i] = maps[map - 1].ended[i]; NOW.ended_term[i] = maps[map - 1].ended_term[i] };
#ifndef STALE_ACK
    acked = 0;
#endif
#ifndef STALE_DRAINED
    drained = 0;
#endif
    printf("map %d: ", map)
}

/* A map that fences a replica decides its transactions. Those that it commits are committed in the step before. */
#define UNDECIDED(t) IN(t, begun & ~committed)
#define OPEN_AT(t, replicas) (UNDECIDED(t) && (maps[epoch[t]].in_sync & (replicas)))
#define FENCES(replicas) (!OPEN_AT(0, replicas) && !OPEN_AT(1, replicas))

inline name_successor(r) {
    NOW.ended[NOW.primary] = CEILING(map);
    NOW.ended_term[NOW.primary] = (NOW.founded -> 0 : NOW.term);
    NOW.primary = r; NOW.in_sync = BIT(r); NOW.founded = 0; NOW.term = map; NOW.changed = map
}

#ifdef SUCCESSOR_UNREPORTED
#define ELIGIBLE(r) (NOW.majority && r != NOW.primary && !IN(r, NOW.copying))
#else
#define ELIGIBLE(r) (REPORTED(r) && !IN(r, NOW.copying))
#endif
#ifdef HANDOVER_UNACKED
#define PRIMARY_ACKED true
#else
#define PRIMARY_ACKED IN(NOW.primary, acked)
#endif
#ifdef HANDOVER_UNFENCED
#define HANDOVER_FENCES true
#else
#define HANDOVER_FENCES FENCES(NOW.in_sync)
#endif
#ifdef CONVERTS_UNACKED
#define ALL_ACKED IN(0, acked)
#else
#define ALL_ACKED ((acked & NOW.in_sync) == NOW.in_sync)
#endif
#ifdef CONVERTS_DROPPED
#define ALL_FULL true
#else
#define ALL_FULL (NOW.in_sync == ALL)
#endif
#ifdef PROMOTES_BEHIND
#define REACHED(r) true
#else
#define REACHED(r) (position[r] >= drained - 1)
#endif
#ifdef PROMOTES_COPYING
#define PROMOTABLE(r) (REPORTED(r) && REACHED(r))
#else
#define PROMOTABLE(r) (REPORTED(r) && REACHED(r) && !IN(r, NOW.copying))
#endif
#define MORE (map < MAPS)
/* The standbys are alike, so the first successor is replica 1. */
#define STANDS_FOR_BOTH(r) (!NOW.founded || r == 1)

#define HAND_OVER(r) \
    :: d_step { MORE && NOW.paused && PRIMARY_ACKED && HANDOVER_FENCES && ELIGIBLE(r) && STANDS_FOR_BOTH(r) -> \
        next_map(); name_successor(r); NOW.paused = 0; printf("handover to %d\n", r) }
/* A takeover keeps the pause or ends it. */
#define TAKE_OVER_WITH(r, pause) \
    :: d_step { MORE && FENCES(NOW.in_sync) && ELIGIBLE(r) && STANDS_FOR_BOTH(r) && NOW.paused >= pause -> \
        next_map(); expired[NOW.primary] = map; name_successor(r); NOW.paused = pause; \
        printf("takeover by %d, paused: %d\n", r, pause) }
#define TAKE_OVER(r) TAKE_OVER_WITH(r, 0) TAKE_OVER_WITH(r, 1)
#define COPY_ANEW(r) \
    :: d_step { MORE && REPORTED(r) && !NOW.copying -> next_map(); NOW.copying = BIT(r); printf("%d copies anew\n", r) }
/* The reports of the standbys outside `heard` have not arrived. */
#define CONVERT_OUT(heard) \
    :: d_step { MORE && NOW.majority && NOW.paused && drained -> \
        some = (heard) & (PROMOTABLE(0) | PROMOTABLE(1) << 1 | PROMOTABLE(2) << 2); \
        next_map(); end_majority() }

inline end_majority() {
    NOW.majority = 0; NOW.paused = 0; NOW.founded = 0; NOW.primary = 0; NOW.term = 0; NOW.in_sync = NOW.in_sync | some;
    for (i : 0 .. 2) { NOW.ended[i] = 0; NOW.ended_term[i] = 0 };
#ifndef OLD_PLACEMENT
    NOW.changed = (some -> map : NOW.changed);
#endif
    printf("writes: all, the full replicas are %d\n", NOW.in_sync)
}

inline begin_majority() {
    NOW.majority = 1; NOW.paused = 0; NOW.founded = 1; NOW.term = map; NOW.changed = map; NOW.in_sync = BIT(0);
    NOW.ended[1] = CEILING(map); NOW.ended[2] = CEILING(map);
    printf("writes: majority\n")
}

#define COMMIT(t, k) \
    :: d_step { UNDECIDED(t) && voted[t] == maps[epoch[t]].in_sync -> \
        committed = committed | BIT(t); some = (maps[epoch[t]].primary + k) % 3; \
        kept[some] = kept[some] | maps[epoch[t]].majority << t; voted[t] = 0; \
        printf("T%d is committed at %d\n", t, ts[t]); \
        reach(1, map == 2 && NOW.term == 2 && !NOW.founded && !expired[0] && epoch[t] == 2); \
        reach(2, NOW.founded && NOW.term > 0 && epoch[t] == map); \
        reach(3, map > 0 && maps[map - 1].majority && NOW.in_sync == ALL && epoch[t] == map) }
#define TRANSACTION(t) \
    :: d_step { t < TXNS && begun == BIT(t) - 1 -> begun = begun | BIT(t); epoch[t] = map; printf("T%d begins\n", t) } \
    COMMIT(t, 1) COMMIT(t, 2)

/* The map that pauses for a conversion to `all` also fences the primary. That only shortens the wait for DRAINED, so
 * the model leaves it out, and any second map may follow any pause. */
proctype coordinators() {
end:
    do
    TRANSACTION(0)
    TRANSACTION(1)
    :: d_step { MORE && !NOW.paused && (NOW.majority || NOW.in_sync == ALL) -> next_map(); NOW.paused = 1; printf("pause\n") }
    :: d_step { MORE && NOW.paused -> next_map(); NOW.paused = 0; printf("the pause ends\n") }
    :: d_step { MORE && !NOW.majority && NOW.paused && ALL_FULL && ALL_ACKED && FENCES(BIT(1) | BIT(2)) ->
        next_map(); begin_majority() }
    :: d_step { MORE && !NOW.majority && NOW.in_sync == ALL && FENCES(BIT(2)) ->
        next_map(); expired[2] = map; NOW.in_sync = 3; printf("2 is dropped\n") }
    EACH(HAND_OVER)
    EACH(TAKE_OVER)
    CONVERT_OUT(ALL) CONVERT_OUT(1) CONVERT_OUT(2) CONVERT_OUT(4)
#ifdef ANEW
    EACH(COPY_ANEW)
#endif
    od
}

/* ---- a replica ---- */

/* The map is durable before any record that depends on it. The acknowledgement is available from then on. */
inline store_map() {
    disk_map[me] = has_map[me];
    acked = acked | (has_map[me] == map && NOW.paused && FULL(me)) << me
}

inline adopt(m) {
    has_map[me] = m;
    printf("%d has map %d\n", me, has_map[me]);
    clock[me] = (FULL(me) -> MAX(clock[me], CEILING(has_map[me])) : 0);
    has[me] = (COPYING(me) -> 0 : has[me]);
    /* The end of the mode discards the kept writes, except those that were sent under a later conversion. */
    kept[me] = (OWN(me).majority || maps[epoch[0]].term > has_map[me] || maps[epoch[1]].term > has_map[me] -> kept[me] : 0);
#ifdef ACK_VOLATILE
    acked = acked | (has_map[me] == map && NOW.paused && FULL(me)) << me;
#endif
    if
    :: OWN(me).paused && FULL(me)
    :: else -> store_map()
    fi
}

inline apply(transactions) {
    once = (has[me] & (transactions)) == 0;
    assert(once);
    has[me] = has[me] | (transactions)
}

inline copy(from, limit) {
    position[me] = MAX(position[me], limit);
    has[me] = has[me] | (has[from] & UPTO(limit))
}

#ifdef PREPARES_WHILE_PAUSED
#define HOLDS_BACK false
#else
#define HOLDS_BACK OWN(me).paused
#endif
#define EPOCH_FITS(t) (OWN(me).changed <= epoch[t] && (epoch[t] <= has_map[me] || !(OWN(me).majority || maps[epoch[t]].majority)))
#define WRITE(t) \
    :: d_step { UNDECIDED(t) && IN(me, maps[epoch[t]].in_sync & ~voted[t]) && SERVES(me) && !HOLDS_BACK && EPOCH_FITS(t) -> \
        store_map(); clock[me]++; ts[t] = MAX(ts[t], clock[me]); voted[t] = voted[t] | BIT(me); \
        prepared[t] = (me == maps[epoch[t]].primary -> clock[me] : prepared[t]); \
        pending[me] = pending[me] | BIT(t); printf("%d prepares T%d at %d\n", me, t, clock[me]) } \
    :: d_step { IN(t, pending[me] & committed) -> \
        pending[me] = pending[me] & ~BIT(t); apply(BIT(t)); \
        prepared[t] = (me == maps[epoch[t]].primary -> 0 : prepared[t]); \
        clock[me] = (FULL(me) -> MAX(clock[me], ts[t]) : clock[me]); \
        printf("%d applies T%d\n", me, t) }

/* A standby has dropped the writes of every commit that a majority has applied. */
#define COVERS(r, t) (position[r] >= ts[t] || IN(t, has[r]) && r == maps[epoch[t]].primary)
#define COPIED(t) (COVERS(0, t) + COVERS(1, t) + COVERS(2, t) >= 2)
#define STILL_KEPT(o) ((kept[me] | kept[o]) & committed & ~(COPIED(0) | COPIED(1) << 1))
#define SAME_TERM(o) (OWN(o).majority && OWN(o).term == OWN(me).term)
#define PEER(o) \
    :: d_step { READY(me) && !COPYING(me) && SAME_TERM(o) && SERVES(o) && (has[o] & ~has[me] & UPTO(RESOLVED(o))) -> \
        some = RESOLVED(o); copy(o, some); printf("%d follows %d up to %d\n", me, o, position[me]) } \
    :: d_step { COLLECTS(me) && !pending[me] && SAME_TERM(o) && READY(o) && !COPYING(o) -> \
        store_map(); some = position[o]; copy(o, some); some = STILL_KEPT(o) & ~UPTO(position[me]); apply(some); \
        position[me] = CEILING(OWN(me).term); served[me] = OWN(me).term; \
        printf("%d collects from %d, replays %d and serves\n", me, o, some); \
        reach(4, me == 0 && some) }

#ifdef ENDED_IN_DOUBT
#define MAY_TAKE_ENDED TAKES_ENDED(me)
#else
#define MAY_TAKE_ENDED (TAKES_ENDED(me) && !pending[me])
#endif
#if defined(DRAINED_IN_DOUBT)
#define IS_DRAINED (SERVES(me) && disk_map[me] == map)
#elif defined(DRAINED_UNSERVED)
#define IS_DRAINED (FULL(me) && disk_map[me] == map && !pending[me])
#elif defined(DRAINED_VOLATILE)
#define IS_DRAINED (SERVES(me) && has_map[me] == map && !pending[me])
#else
#define IS_DRAINED (SERVES(me) && disk_map[me] == map && !pending[me])
#endif

proctype replica(byte me) {
end:
    do
    WRITE(0)
    WRITE(1)
    EACH(PEER)
    :: d_step { has_map[me] < map -> adopt(map) }
    :: d_step { has_map[me] + 1 < map -> adopt(has_map[me] + 1) }
    :: d_step { disk_map[me] < has_map[me] -> store_map() }
    :: d_step { disk_map[me] < has_map[me] -> has_map[me] = disk_map[me]; printf("%d restarts\n", me) }
    :: d_step { MAY_TAKE_ENDED -> position[me] = OWN(me).ended[me]; printf("%d takes position %d\n", me, position[me]) }
    /* The timestamp is the lowest that the rule allows. */
    :: d_step { MORE && NOW.majority && NOW.paused && !drained && IS_DRAINED ->
        drained = LATEST(has[me]) + 1; printf("%d reports DRAINED at %d\n", me, drained - 1) }
    od
}

/* ---- a reader, which takes a step only if the answer would be wrong ---- */

#ifdef READS_WHILE_PAUSED
#define ANSWERS(r) SERVES(r)
#else
#define ANSWERS(r) (SERVES(r) && !OWN(r).paused)
#endif
#define TOLD(r) (STANDBY(r) -> position[r] : RESOLVED(r))
#define READ(r) \
    :: d_step { ANSWERS(r) && has_map[r] >= expired[r] && !pending[r] && has[r] != committed -> \
        printf("%d answers a strong read\n", r); linearizable = 0; assert(linearizable) } \
    :: d_step { OWN(r).majority && !COPYING(r) && !COLLECTS(r) && (UPTO(TOLD(r)) & ~has[r]) -> \
        printf("%d answers at its position\n", r); complete = 0; assert(complete) }

proctype reader() {
end:
    do
    EACH(READ)
    od
}

init {
    atomic {
#ifdef CONVERT
        NOW.in_sync = ALL;
#else
        NOW.majority = 1; NOW.founded = 1; NOW.in_sync = BIT(0);
#endif
        run reader(); run replica(0); run replica(1); run replica(2); run coordinators()
    }
}
