/* Changes of a majority prefix's replica set during writes, for spin.
 *
 * There are five nodes and two transactions. Node 0 is the primary, and the first set consists of nodes 0, 1 and 2. A node
 * that is removed loses all of its data, although its receipts may still be in transit. The primary adopts the newest map
 * at any time. members_takeover.pml adds changes of the primary.
 *
 * Invariant
 *   findable   every majority of the current set has each commit, kept or applied, so a successor would find it
 *
 * Rules, and the flags that remove them
 *   A map adds or removes only one replica.                                          TWO_AT_ONCE
 *   The next change waits until the primary has adopted that map,                    NOT_REPORTED
 *     has the outcomes of all transactions that it prepared under earlier sets,      REPORTS_IN_DOUBT
 *     and a majority of the present set has applied those commits.                   REPORTS_UNCOPIED
 */
#ifndef MAPS
#define MAPS 3
#endif
#ifndef REACH
#define REACH 0
#endif
#define BIT(n) (1 << (n))
#define IN(n, mask) (((mask) >> (n)) & 1)
#define COUNT(m) (IN(0, m) + IN(1, m) + IN(2, m) + IN(3, m) + IN(4, m))
#define MAJORITY(m, of) (2 * COUNT((m) & (of)) > COUNT(of))

byte map, set = 7;                /* the current map and its set */
byte primary_map, primary_set = 7;
bit reported = 1;                 /* the primary has cleared the current map */
byte needs[2];                    /* the set under which it was prepared; 0: it was not */
bit older[2];                     /* prepared before the primary's map */
bit committed[2];
byte receipts[2], kept[2], copied[2]; /* masks of nodes */
hidden byte findable;

#define COPIED(t) (committed[t] && MAJORITY(copied[t], primary_set))
#define STANDBY(t, n) \
    :: d_step { !committed[t] && IN(n, needs[t] & set & ~receipts[t]) -> \
        kept[t] = kept[t] | BIT(n); receipts[t] = receipts[t] | BIT(n) } \
    :: d_step { committed[t] && IN(n, primary_set & set & ~copied[t]) -> copied[t] = copied[t] | BIT(n) }
#define WRITE(t) \
    :: d_step { !needs[t] && (t == 0 || needs[0]) -> needs[t] = primary_set; receipts[t] = 1 } \
    :: d_step { needs[t] && !committed[t] && MAJORITY(receipts[t], needs[t]) -> \
        committed[t] = 1; copied[t] = 1; receipts[t] = 0; needs[t] = 1; printf("%d is committed, kept by %d\n", t, kept[t]) } \
    :: d_step { kept[t] && COPIED(t) -> kept[t] = 0 } \
    STANDBY(t, 1) STANDBY(t, 2) STANDBY(t, 3) STANDBY(t, 4) \
    :: d_step { committed[t] && MAJORITY(~(kept[t] | copied[t]), set) -> findable = 0; assert(findable) }

#if defined(REPORTS_IN_DOUBT)
#define DONE(t) (!older[t] || !committed[t] || COPIED(t))
#elif defined(REPORTS_UNCOPIED)
#define DONE(t) (!older[t] || committed[t])
#else
#define DONE(t) (!older[t] || COPIED(t))
#endif
#ifdef NOT_REPORTED
#define MAY_CHANGE (map < MAPS)
#else
#define MAY_CHANGE (map < MAPS && reported)
#endif
#define CHANGE(nodes) \
    :: d_step { MAY_CHANGE -> map++; set = set ^ nodes; reported = 0; printf("map %d has %d\n", map, set); \
        kept[0] = kept[0] & set; kept[1] = kept[1] & set; copied[0] = copied[0] & set; copied[1] = copied[1] & set; \
        assert(REACH != 1 || map < MAPS || !committed[0] || !committed[1]) }

active proctype cluster() {
end:
    do
    WRITE(0)
    WRITE(1)
    CHANGE(2) CHANGE(4) CHANGE(8) CHANGE(16)
#ifdef TWO_AT_ONCE
    CHANGE(10) CHANGE(24)
#endif
    :: d_step { primary_map < map -> primary_map = map; primary_set = set; older[0] = needs[0] != 0; older[1] = needs[1] != 0 }
    :: d_step { !reported && primary_map == map && DONE(0) && DONE(1) -> reported = 1 }
    od
}
