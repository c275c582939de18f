/* The successor of a lost database participant judges one prepared transaction
 * (docs/internals/databases.md, "Replacing a participant"). The old participant's vote can reach any
 * of three acceptors at any time, and the other participants have voted "prepared". The choice of
 * the fencing map is atomic, because map.pml checks it. */
bool has_manifest;  /* It is false if the stored vote names no prepared transactions. */
bool vote[3];       /* The acceptor has a record with the vote. */
bool finished[3];   /* It has accepted the vote, and has since deleted the record. */
bool frozen[3];     /* It has promised or learned the map. */
bool took_map[3], fenced[3];
bool kept[3], gap[3], newcomer[3];
bool unused[3];     /* The successor has had this answer from the acceptor. */
bool committed, map_chosen, map_commits, map_has_names, rolled_back;

#define HAS(i)    (vote[i] || finished[i])
#define COUNT(a)  (a[0] + a[1] + a[2])
#define NEXT(i)   ((i + 1) % 3)
#define AFTER(i)  ((i + 2) % 3)
#define KNOWS(i)  (kept[i] || (vote[i] && has_manifest))

#ifdef NAMES_GAP_IGNORED
#define IN_GAP(i) false
#else
#define IN_GAP(i) (gap[i] || (vote[i] && !has_manifest))
#endif
#ifdef NAMES_OF_NEWCOMER
#define TOO_NEW(i) false
#else
#define TOO_NEW(i) newcomer[i]
#endif
#ifdef NAMES_UNFENCED
#define FENCED(i) true
#else
#define FENCED(i) fenced[i]
#endif
#ifdef SUCCESSOR_ASKS_ONE
#define QUORUM 1
#else
#define QUORUM 2
#endif

active [3] proctype acceptor()
{
    byte me = _pid;
end:
    do
    :: atomic { !frozen[me] && !HAS(me) -> vote[me] = true }
    :: atomic { !map_chosen && HAS(me) && HAS(NEXT(me)) -> committed = true }
    :: atomic { committed && vote[me] -> vote[me] = false; finished[me] = true;
#ifndef NAMES_END_WITH_RECORD
                kept[me] = kept[me] || has_manifest;
#endif
                gap[me] = gap[me] || !has_manifest }
    /* This acceptor and the next one promise the map, and any two accept it. */
    :: atomic { !map_chosen -> map_chosen = true; frozen[me] = true; frozen[NEXT(me)] = true;
                map_commits = vote[me] || vote[NEXT(me)];
                map_has_names = has_manifest;
                committed = committed || map_commits;
                if
                :: took_map[me] = true; took_map[NEXT(me)] = true
                :: took_map[me] = true; took_map[AFTER(me)] = true
                fi }
    :: atomic { map_chosen && !fenced[me] -> fenced[me] = true; frozen[me] = true;
#ifndef NAMES_NOT_FROM_MAPS
                kept[me] = kept[me] || (took_map[me] && map_commits && map_has_names);
                gap[me] = gap[me] || (took_map[me] && map_commits && !map_has_names)
#endif
       }
    /* The map that replaces a coordinator fences all participants. */
    :: atomic { map_chosen && COUNT(newcomer) == 0 -> newcomer[me] = true; frozen[me] = true;
                vote[me] = false; finished[me] = false; took_map[me] = false;
                kept[me] = false; gap[me] = false }
    :: atomic { FENCED(me) && !KNOWS(me) && !IN_GAP(me) && !TOO_NEW(me) -> unused[me] = true }
    od
}

active proctype successor()
{
end:
    do
    :: atomic { !map_chosen && COUNT(vote) + COUNT(finished) == 0 -> has_manifest = true }
    :: atomic { COUNT(unused) >= QUORUM -> rolled_back = true }
    :: atomic { rolled_back -> assert(!committed) }
    od
}
