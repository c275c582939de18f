/* One consistent point over two databases (docs/internals/points.md).
 *
 * Transaction 0 writes both databases, and a key whose participant may have a later clock. Transaction 1 writes
 * the same row in database 0. A share is one transaction's work in one database. Once a transaction is decided,
 * its application may commit a share without the participant. Unless CALM is set, transactions abort, holds
 * expire, database 1 gets a second HOLD, the participant of database 0 restarts, and the requester dies.
 *
 *   whole     A confirmed point has transaction 0 in both databases or in neither.
 *   fresh     It has every transaction that was decided before the request.
 *   aligned   It has exactly the commits up to its timestamp, including those that are decided later.
 *   live      Every transaction finishes. With CALM, the point is also confirmed, although no timeout exists.
 *
 * Each POINT_ flag removes one rule, as the mutant with that name in lib/base/mutant.h does. */

#define DB(s) ((s) % 2)
#define TXN(s) ((s) / 2)
#define BIT(s) (1 << TXN(s))
#define RAISE(x, y) x = ((y) > x -> (y) : x)
#define OWN 1 /* The requester's token. */

mtype = { unsent, waiting, ready, voted, applied, ended, open, commit, abort };

mtype share[3] = unsent, decision[2] = open;
byte stamp[3], commit_ts[2];
byte clock[2], hold[2], last_point[2];
bool disturbed; /* The restart or the second HOLD has happened. */

/* The requester. `held`, `captured` and `released` are sets of databases; the other sets are of transactions. */
byte held, captured, released, pending[2], blocked, earlier, image[2], ts;
bool drained, gone;

#ifdef POINT_HOLDS_COMMITS
#define VOTES(s) true
#define FINISHES(s) (hold[DB(s)] == 0)
#else
#define VOTES(s) (hold[DB(s)] == 0)
#define FINISHES(s) true
#endif

#if defined(POINT_DECIDED_IS_DONE)
#define COUNTS(s) (decision[TXN(s)] == open)
#elif defined(POINT_SKIPS_IN_DOUBT)
#define COUNTS(s) (decision[TXN(s)] != open)
#else
#define COUNTS(s) true
#endif

#ifdef POINT_KEEPS_TIMESTAMP
#define STALE(s) false
#else
#define STALE(s) (stamp[s] <= last_point[DB(s)])
#endif

#ifdef POINT_RELEASES_EARLY
#define MAY_RELEASE(d) HAS(captured, d)
#else
#define MAY_RELEASE(d) (captured == 3)
#endif

#define HAS(set, d) ((set & (1 << d)) != 0)
#define IN(d, F) (d == 0 -> (F(0) | F(2)) : F(1))
#define PENDING(s) ((share[s] == voted || share[s] == applied) && COUNTS(s) -> BIT(s) : 0)
#define BLOCKED(s) (share[s] == waiting || share[s] == ready -> BIT(s) : 0)
#define DECIDED(s) (decision[TXN(s)] == commit -> BIT(s) : 0)
#define VISIBLE(s) (share[s] == applied || share[s] == ended -> DECIDED(s) : 0)
#define BELOW(s) (commit_ts[TXN(s)] <= ts -> DECIDED(s) : 0)
#define HAS_NEWS(d) (hold[d] != OWN || pending[d] != IN(d, PENDING) || (IN(d, BLOCKED) & ~blocked) != 0)
#define ROW_IS_FREE(s) (s == 1 || (share[2 - s] != ready && share[2 - s] != voted))

inline issue(s) { clock[DB(s)]++; stamp[s] = clock[DB(s)] }

inline participant(s) {
    if
    :: d_step { share[s] == unsent && decision[TXN(s)] == open -> issue(s); share[s] = waiting }
    :: d_step { share[s] == waiting && ROW_IS_FREE(s) -> share[s] = ready }
    :: d_step { share[s] == ready && decision[TXN(s)] == open && VOTES(s) ->
                if :: STALE(s) -> issue(s) :: else fi;
                RAISE(commit_ts[TXN(s)], stamp[s]); stamp[s] = 0; share[s] = voted }
    :: d_step { share[s] == voted && decision[TXN(s)] == commit -> share[s] = applied }
    :: d_step { share[s] != ended && decision[TXN(s)] != open && FINISHES(s) ->
                RAISE(clock[DB(s)], commit_ts[TXN(s)]); stamp[s] = 0; share[s] = ended }
    fi
}

inline cancel(t) { decision[t] = abort; commit_ts[t] = 0 }

inline give_up() {
    gone = true; drained = false; held = 0; captured = 0; released = 0; blocked = 0; earlier = 0; ts = 0;
    pending[0] = 0; pending[1] = 0; image[0] = 0; image[1] = 0
}

inline report(d) { pending[d] = IN(d, PENDING); blocked = blocked | IN(d, BLOCKED) }

inline requester(d) {
    if
    :: d_step { !gone && !HAS(held, d) ->
                earlier = (held == 0 -> IN(0, DECIDED) : earlier);
                held = held | (1 << d); hold[d] = OWN; report(d); RAISE(ts, clock[d]) }
    :: d_step { held == 3 && !drained && HAS_NEWS(d) ->
                report(d);
#ifndef POINT_EARLY_TIMESTAMP
                RAISE(ts, clock[d]);
#endif
                if :: hold[d] != OWN -> give_up() :: else fi; skip }
    :: d_step { drained && !HAS(captured, d) -> captured = captured | (1 << d); image[d] = IN(d, VISIBLE) }
    :: d_step { MAY_RELEASE(d) && !HAS(released, d) ->
                released = released | (1 << d);
                if
                :: hold[d] == OWN -> hold[d] = 0; last_point[d] = ts; RAISE(clock[d], ts)
                :: else ->
#ifndef POINT_RELEASE_UNCHECKED
                   give_up();
#endif
                   skip
                fi; skip }
    fi
}

active proctype world() {
    bool whole, fresh, aligned, live;
    if
    :: clock[0] = 3
    :: clock[1] = 3
    :: commit_ts[0] = 4
    fi;
    do
    :: participant(0)
    :: participant(1)
    :: participant(2)
    :: d_step { decision[0] == open && share[0] == voted && share[1] == voted -> decision[0] = commit }
    :: d_step { decision[1] == open && share[2] == voted -> decision[1] = commit }
    :: requester(0)
    :: requester(1)
#ifdef POINT_DRAINS_ALL
    :: d_step { held == 3 && !drained && (pending[0] | pending[1]) == 0 ->
#else
    :: d_step { held == 3 && !drained && ((pending[0] | pending[1]) & ~blocked) == 0 ->
#endif
                drained = true; pending[0] = 0; pending[1] = 0; blocked = 0 }
#ifndef CALM
    /* Transaction 1 has no timeout, so only the end of a hold lets it finish. */
    :: d_step { decision[0] == open -> cancel(0) }
    :: d_step { held != 0 && released != 3 -> give_up() }
#ifndef POINT_NO_LIMIT
    :: d_step { hold[0] != 0 -> hold[0] = 0 }
    :: d_step { hold[1] != 0 -> hold[1] = 0 }
#endif
    :: d_step { !disturbed && HAS(held, 1) && hold[1] == 0 -> disturbed = true;
#ifdef POINT_TOKEN_REUSED
                hold[1] = OWN }
#else
                hold[1] = OWN + 1 }
#endif
    :: d_step { !disturbed && held != 0 -> disturbed = true;
#ifdef POINT_NO_CEILING
                clock[0] = (clock[0] == last_point[0] -> 0 : clock[0]);
#endif
                if :: BLOCKED(0) != 0 -> cancel(0) :: else fi;
                if :: BLOCKED(2) != 0 -> cancel(1) :: else fi;
                hold[0] = 0; last_point[0] = 0 }
#endif
    :: timeout -> break
    od;
    atomic {
        whole = released != 3 || (image[0] & 1) == image[1];
        fresh = released != 3 || (earlier & ~image[0]) == 0;
        aligned = released != 3 || image[0] == IN(0, BELOW);
        live = share[0] == ended && share[1] == ended && share[2] == ended;
#ifdef CALM
        live = live && released == 3;
#endif
#ifdef ONLY
        assert(ONLY)
#else
        assert(whole); assert(fresh); assert(aligned); assert(live)
#endif
    }
}
