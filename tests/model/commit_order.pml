/* Two committed blocks have entered two databases in opposite orders (docs/internals/databases.md,
 * "The order of commits"). Block t commits in database t last. An owner can be lost at any step, and
 * its successor knows a prepared part only after a scan. Messages can be lost, and are repeated.
 * With CALM, no operator ends a wait, and every part must still commit. */
#define OTHER(d) (1 - (d))
#define BIT(t) (1 << (t))

byte prepared[2] = 3; /* For each database, a bit for each block. */
byte known[2] = 3;    /* Its owner has these as transactions or as orphans. */
bool scanned[2] = true, successor[2];
bool asked[2], answered[2]; /* These messages about block t are on their way. */
bool released[2], reported[2];
byte losses;

#ifdef ORDER_SUCCESSOR_ANSWERS_EARLY
#define HAS_ENDED(d, t) !(known[d] & BIT(t))
#elif defined(ORDER_AWAITS_ALL_ORPHANS)
#define HAS_ENDED(d, t) (scanned[d] && !(known[d] & (successor[d] -> 3 : BIT(t))))
#else
#define HAS_ENDED(d, t) (scanned[d] && !(known[d] & BIT(t)))
#endif
#ifdef ORDER_NOT_IN_MANIFEST
#define MAY_COMMIT(d) (released[d] || successor[d])
#else
#define MAY_COMMIT(d) released[d]
#endif

inline commit(t) { prepared[me] = prepared[me] & ~BIT(t); known[me] = known[me] & ~BIT(t) }

active [2] proctype owner()
{
    byte me = _pid;
    do
    :: atomic { !scanned[me] -> known[me] = prepared[me]; scanned[me] = true }
    :: atomic { known[me] & BIT(OTHER(me)) -> commit(OTHER(me)) }
    :: atomic { asked[OTHER(me)] && HAS_ENDED(me, OTHER(me)) ->
                asked[OTHER(me)] = false; answered[OTHER(me)] = true }
    :: atomic { (known[me] & BIT(me)) && !released[me] && !asked[me] && !answered[me] -> asked[me] = true }
    :: atomic { answered[me] -> answered[me] = false; released[me] = (known[me] & BIT(me)) != 0 }
#ifndef CALM
    :: atomic { (known[me] & BIT(me)) && !released[me] -> released[me] = true; reported[me] = true }
#endif
    :: atomic { (known[me] & BIT(me)) && MAY_COMMIT(me) ->
                bool in_order = !(prepared[OTHER(me)] & BIT(me)) || reported[me];
                assert(in_order);
                commit(me) }
    :: atomic { losses < 3 -> losses++;
                if
                :: known[me] = 0; scanned[me] = false; successor[me] = true; released[me] = false
                :: asked[me] = false; answered[me] = false
                fi }
    :: atomic { timeout -> assert(prepared[me] == 0); break }
    od
}
