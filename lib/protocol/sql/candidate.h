/* The participants of a database that has standbys are its candidates, and the map names one of
 * them as the owner (docs/internals/standbys.md). This file has the map's part of that, and the
 * body of the message CANDIDATE. */
#ifndef LIB_PROTOCOL_SQL_CANDIDATE_H
#define LIB_PROTOCOL_SQL_CANDIDATE_H

#include "lib/protocol/map.h"

#define CANDIDATE_REPORT_US 300000u
#define CANDIDATE_SILENT_US 1200000u /* An older report says nothing about its sender. */
#define FIRST_TERM          1u       /* No other candidate has owned the database before it. */

/* NOLINTBEGIN(bugprone-macro-parentheses): `each` is the name that the loop declares. */
#define EACH_CANDIDATE(each, m)                                                                    \
    for (struct map_candidate *each = (m)->candidate;                                              \
         each != NULL && each < (m)->candidate + (m)->candidates; each++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* Returns the map's own entry, or NULL if the node's database has never had a standby. */
struct map_candidate *map_candidate(const struct map *m, node_id node);
/* Invalidates pointers to the other entries. */
void map_add_candidate(struct map *m, struct map_candidate candidate);
/* Returns the owner of the node's database. A node that is no candidate is its own owner. */
node_id map_owner(const struct map *m, node_id node);
/* Returns whether the node has lost its exclusive right to a prepared transaction with this id. No
 * owner votes for such statements, and any owner can adopt such a branch. */
bool map_fences_name(const struct map *m, node_id node, const struct txid *id);
void map_candidates_write(struct writer *w, const struct map *m);
/* Sets r->bad unless each database has exactly one owner. */
void map_candidates_read(struct reader *r, struct map *m);

/* Returns whether the two are the same node, or candidates of the same database. */
static inline bool map_are_peers(const struct map *m, node_id a, node_id b)
{
    return map_owner(m, a) == map_owner(m, b);
}

static inline bool map_is_standby(const struct map *m, node_id node)
{
    return map_owner(m, node) != node;
}

/* The numbers are part of the wire format. */
enum fitness {
    CANDIDATE_UNFIT = 0,
    CANDIDATE_FIT = 1,     /* It can do an owner's work. */
    CANDIDATE_LEAVING = 2, /* It makes no more use of its lease in this term. */
};

struct candidate_report {
    node_id node;
    enum fitness fitness;
    uint32_t term; /* It is 0 if the sender knows that it is a standby. */
    /* With 0, a coordinator speaks for a silent node, and repeats only its `yields`. */
    uint32_t incarnation;
    uint64_t sent_us;   /* With the incarnation, it orders the copies that coordinators relay. */
    uint32_t problems;  /* The number of settings and privileges that the sender misses. */
    struct bytes notes; /* Only participants read it. */
    bool yields;        /* The sender lets an owner adopt its branches. Protocol 6 asks for it. */
    /* The sender is a standby in the map with this number, and none of its rollbacks can still
     * reach the server. Otherwise it is 0. */
    uint32_t quiet_at;
};

/* Returns a CANDIDATE message, with the caller's reference. */
struct msg *candidate_report_msg(const struct candidate_report *report);
/* Returns false if the body is malformed. out->notes points into it. */
bool candidate_report_decode(struct bytes body, struct candidate_report *out);

#endif
