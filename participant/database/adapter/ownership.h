/* The adapter's role in a database that has standbys (docs/internals/standbys.md). A participant
 * without standbys is always the owner, and none of this costs it anything. */
#ifndef PARTICIPANT_DATABASE_ADAPTER_OWNERSHIP_H
#define PARTICIPANT_DATABASE_ADAPTER_OWNERSHIP_H

#include "lib/base/timers.h"
#include "lib/protocol/sql/candidate.h"
#include "participant/database/adapter/adapter.h"

struct part;

/* Another candidate for this database. */
struct peer_candidate {
    struct candidate_report report; /* The last one, without its notes. `node` is always set. */
    uint64_t heard_us;              /* When that arrived, or when the peer became known. */
    uint32_t problems;   /* Those of its last report as a fit candidate, or UINT32_MAX. */
    bool may_hold_locks; /* It has been the owner, and may still have open sessions. */
};

struct ownership {
    /* These five are in the record. */
    uint32_t term;         /* It is 0 for a standby. */
    uint64_t unseen_us;    /* When the surveys began to miss the owner's sessions. */
    bool verified;         /* This participant is known to use the same database as the owner. */
    uint64_t inherited_ms; /* Other participants have voted for the database up to this time. */
    node_id marker;        /* The participant whose row of the journal has the restore mark. */
    struct blob *notes;    /* A standby has the last ones of the owner, or NULL. */

    bool is_candidate;
    uint32_t peers;
    struct peer_candidate peer[SQL_STANDBYS_MAX];
    uint32_t unseen;     /* So many surveys in a row have not seen the sessions of a fit owner. */
    uint64_t began_us;   /* When this start has taken over, or 0. */
    uint64_t store_us;   /* When changed notes are to be stored, or 0. */
    uint64_t leaving_us; /* When it was told to stop, or 0. */
    struct timer timer;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `each` is the name that the loop declares. */
#define EACH_PEER(each, l)                                                                         \
    for (__typeof__(&(l)->ownership.peer[0]) each = (l)->ownership.peer;                           \
         each < (l)->ownership.peer + (l)->ownership.peers; each++)
/* NOLINTEND(bugprone-macro-parentheses) */

#define NOT_THE_OWNER "this participant is a standby, and another one owns the database"

/* ownership.c */
bool ownership_restore(struct adapter *l, struct bytes body);
void ownership_note(struct adapter *l);
/* Takes the role that the core's map gives this participant. Call it at the start, and right
 * after the record of each map has been emitted. */
void ownership_follow(struct adapter *l);
/* Returns NULL unless the node is another candidate for this database. */
struct peer_candidate *ownership_peer(struct adapter *l, node_id node);
/* Returns false after failing the job of a new part. */
bool ownership_admits(const struct adapter *l, struct part *p);
/* Returns whether a successor may have finished the part. */
bool ownership_has_passed(const struct adapter *l, const struct part *p);
/* Returns whether no other candidate has committed yet, or ever will at a timestamp up to `ts`. */
bool ownership_covers(const struct adapter *l, hlc_ts ts);
/* Keeps the notes of a peer's report, or takes them over if this participant is the owner. */
void ownership_take_notes(struct adapter *l, const struct candidate_report *report);
void ownership_write_notes(const struct adapter *l, struct writer *w);

/* fitness.c */
/* Sends CANDIDATE to the coordinators, and sets the timer for the next one. */
void fitness_report(struct adapter *l);
void fitness_hears(struct adapter *l, const struct msg *m);
/* These are called when a survey begins, and when it ends. */
void fitness_ask(struct adapter *l, struct job *survey);
void fitness_surveyed(struct adapter *l, const struct job *survey);
void fitness_status(const struct adapter *l, struct writer *text);

#endif
