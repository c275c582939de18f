/* What operators ask nodes about transactions in doubt, what nodes answer, and what is forced: the
 * bodies of DOUBT_ASK, DOUBTS and FORCE, and of the record FORCED (docs/internals/quorum-loss.md,
 * "Heuristic decisions"). Readers set reader.bad for what does not fit; their bytes point into the
 * body. */
#ifndef LIB_PROTOCOL_DOUBT_H
#define LIB_PROTOCOL_DOUBT_H

#include "lib/protocol/map.h"
#include "lib/protocol/record.h"

#define DOUBTS_MAX      4096u /* transactions of one question or answer */
#define DOUBT_LOCKS_MAX 8u    /* told of one transaction; the others are counted */
#define DOUBT_WAITS_MAX 4u    /* likewise */
#define DOUBT_KEY_BYTES 128u  /* of a key that is told */

/* What is asked for. Numbers are part of the wire format. */
enum doubt_topic {
    DOUBT_NAMED = 0,    /* an account of each transaction that is named, in their order */
    DOUBT_MAP = 1,      /* the node's map */
    DOUBT_IN_DOUBT = 2, /* this and the following: txids, the oldest first */
    DOUBT_FORCED = 3,
    DOUBT_MIXED = 4,
    DOUBT_OPEN = 5,     /* not finished at a coordinator; forced, and not decided since */
    DOUBT_LOCKS = 6,    /* Every lock of one named transaction in doubt, with its whole key. */
    DOUBT_MANIFEST = 7, /* A coordinator's manifest of the named transactions, without details. */
};

struct doubt_ask {
    enum doubt_topic topic;
    uint32_t limit;      /* of txids in the answer: up to DOUBTS_MAX */
    uint32_t age_ms_min; /* DOUBT_IN_DOUBT: for so long at least */
    /* A series of txids. A request for a list may name one, after which the list continues. */
    struct bytes named;
};

struct blob *doubt_ask_encode(const struct doubt_ask *ask);
bool doubt_ask_decode(struct bytes body, struct doubt_ask *out);

/* How every answer to DOUBT_ASK begins. */
struct doubt_head {
    bool majority; /* the node hears F+1 coordinators */
    uint32_t map;  /* its number */
    hlc_ts clock;  /* at or above all that it has issued, accepted, granted or been granted */
    bool more;     /* there are more txids than were asked for */
};

void doubt_head_write(struct writer *w, const struct doubt_head *head);
void doubt_head_read(struct reader *r, struct doubt_head *head);
/* Decodes an answer to DOUBT_MAP. Returns NULL if it is malformed; the caller frees the map. */
struct map *doubt_map_decode(struct bytes body, struct doubt_head *head);

/* Sorts txids that stand one after the other, and keeps the oldest `limit`, each once. True: there
 * were more. */
bool doubt_txids_cut(struct writer *txids, uint32_t limit);
/* Keeps only the txids that are greater than `after`. */
void doubt_txids_skip(struct writer *txids, const struct txid *after);

enum doubt_state {
    DOUBT_UNHEARD = 0,   /* nothing is known of it here, and it would be */
    DOUBT_FORGOTTEN = 1, /* nothing is known, and it is below the floor or watermark */
    DOUBT_UNDER_WAY = 2, /* a participant has not voted yet; a coordinator knows no outcome */
    DOUBT_PREPARED = 3,
    DOUBT_DECIDED = 4,
};

/* An outcome that a participant has carried out without, or against, the coordinators. */
struct forced {
    struct tx_head head;
    struct participants participants;
    hlc_ts prepare_ts;      /* 0: not known */
    struct outcome outcome; /* what was done here */
    struct client_name by;  /* who forced it; empty: not here, but it is contradicted */
    uint64_t at_ms;
    /* What coordinators have said since. OUTCOME_NONE: nothing yet; outcome_expired(): that they
     * will never know. */
    struct outcome told;
};

void forced_write(struct writer *w, const struct forced *f);
void forced_read(struct reader *r, struct forced *f);
/* Whether the coordinators have said the opposite of what was done. */
bool forced_is_mixed(const struct forced *f);

struct doubt_lock {
    bool writes;
    bool range; /* from this key on */
    bool cut;   /* the key is longer */
    struct bytes key;
};

void doubt_lock_write(struct writer *w, const struct doubt_lock *lock);
void doubt_lock_read(struct reader *r, size_t key_bytes_max, struct doubt_lock *lock);

struct doubt_wait {
    struct client_name client;
    struct txid txid; /* zero: a read */
};

/* What one node knows of one transaction. */
struct doubt_account {
    enum doubt_state state;
    struct tx_head head; /* epoch 0: only its id is known */
    struct outcome outcome;
    struct participants participants;    /* n = 0: not known */
    hlc_ts prepare_ts[PARTICIPANTS_MAX]; /* of the votes *prepared* that it has; else 0 */
    struct client_name client;           /* empty: not known */
    bool is_forced;
    struct forced forced;
    uint32_t locks, locks_told; /* keys are told to an admin only */
    struct doubt_lock lock[DOUBT_LOCKS_MAX];
    uint32_t waits; /* for keys that it writes; the first DOUBT_WAITS_MAX are told */
    struct doubt_wait wait[DOUBT_WAITS_MAX];
};

void doubt_account_write(struct writer *w, const struct doubt_account *a);
void doubt_account_read(struct reader *r, struct doubt_account *a);

struct blob *force_encode(const struct txid *txid, const struct outcome *outcome);
bool force_decode(struct bytes body, struct txid *txid, struct outcome *outcome);

#endif
