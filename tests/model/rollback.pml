/* One participant whose disk is restored, and three coordinators that remember its marks
 * (docs/internals/restored-disks.md). Every record has its own bit, so `log` says what the disk
 * really has. Each flag removes one rule. */
#define STARTS  3
#define RECORDS 2

byte seq, incarnation, log;                  /* on the disk */
byte begins[STARTS + 1], nonce[STARTS + 1];  /* also on the disk, by incarnation */
byte old_seq, old_incarnation, old_log;      /* in the snapshot, which has a prefix of those two */
bool copied, restored, running, caught;
byte starts, records, pending;
byte answered;                               /* a bit for each coordinator */
byte mark_incarnation[3], mark_nonce[3], mark_seq[3], mark_log[3];
byte i;

#ifdef ONE_ANSWER
#define SERVES (running && answered != 0)
#else
#define SERVES (running && (answered == 3 || answered >= 5))
#endif
/* The records whose marks a majority had when the disk was restored. */
byte promised;

#ifdef NO_NONCE
#define FORKED(c) false
#else
#define FORKED(c) (nonce[mark_incarnation[c]] != mark_nonce[c])
#endif
#ifdef NO_HISTORY
#define END(c) seq
#else
#define END(c) (mark_incarnation[c] == incarnation -> seq : begins[mark_incarnation[c] + 1])
#endif
#ifdef MARK_BEFORE_CHECK
#define MAY_MARK(c) running
#else
#define MAY_MARK(c) (running && (answered >> c & 1))
#endif
#ifdef MARK_BEFORE_DURABLE
#define TOLD (seq + (pending != 0))
#else
#define TOLD seq
#endif

#define ANSWER(c) atomic { running -> \
    caught = mark_incarnation[c] > incarnation || FORKED(c) || mark_seq[c] > END(c); \
    running = !caught; answered = answered | 1 << c }
#define MARK(c) atomic { MAY_MARK(c) -> mark_incarnation[c] = incarnation; \
    mark_nonce[c] = nonce[incarnation]; mark_seq[c] = TOLD; mark_log[c] = log }

active proctype world()
{
    bool whole, justified;
end:
    do
    :: atomic { !running && !caught && starts < STARTS ->
           starts++; incarnation++; nonce[incarnation] = starts; begins[incarnation] = seq; seq++;
           running = true }
    :: atomic { running -> running = false; answered = 0; pending = 0 }
    /* Even a node that does not serve writes records, such as maps. */
    :: atomic { running && pending == 0 && records < RECORDS -> pending = 1 << records; records++ }
    :: atomic { running && pending != 0 -> log = log | pending; seq++; pending = 0 }
    :: atomic { !copied -> copied = true; old_seq = seq; old_incarnation = incarnation; old_log = log }
    :: atomic { copied && !restored && !running && !caught ->
           restored = true; seq = old_seq; incarnation = old_incarnation; log = old_log;
           for (i : incarnation + 1 .. STARTS) { begins[i] = 0; nonce[i] = 0 }
           i = 0;
           promised = (mark_log[0] & (mark_log[1] | mark_log[2])) | (mark_log[1] & mark_log[2]) }
    :: ANSWER(0)
    :: ANSWER(1)
    :: ANSWER(2)
    :: MARK(0)
    :: MARK(1)
    :: MARK(2)
    :: atomic { whole = !SERVES || (log & promised) == promised; assert(whole); whole = false }
    :: atomic { justified = !caught || restored; assert(justified); justified = false }
#if REACH == 1
    :: atomic { SERVES && starts == STARTS && answered != 7 -> assert(1 != 1) }
#endif
    od
}
