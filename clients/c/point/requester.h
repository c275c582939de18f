/* The pure logic of the client that takes a consistent point (docs/internals/points.md). It works
 * in rounds, in which each database gets one request.
 *
 *     PROBE -> HOLD -> POLL... -> [MARK -> POSITION... -> PASS] -> (a capture) -> RELEASE
 *       ^                 | a failure
 *       +---- RELEASE <---+ */
#ifndef CLIENTS_C_POINT_REQUESTER_H
#define CLIENTS_C_POINT_REQUESTER_H

#include "lib/base/prng.h"
#include "lib/protocol/sql/point.h"

struct requester_member {
    node_id node;
    uint64_t token; /* It is 0 without a hold. */
    uint64_t mark;
    /* These are Unix times of the server: the start of the point's second, and the last reading. */
    uint64_t second_ms, server_ms;
    struct blob *voted, *position;
};

struct requester {
    /* The caller sets these, and zeroes the rest. */
    size_t n;
    struct requester_member *member; /* requester_free() frees the array. */
    uint32_t limit_ms;               /* With 0, the requester chooses it. */
    uint64_t deadline_us;
    uint64_t end_by_us; /* Unless it is 0, no reply is awaited beyond this time. */
    bool marks;         /* It takes a restore point. */
    bool timed;         /* That point contains a whole second of each server's clock. */
    struct prng prng;

    enum point_step step; /* That of the next round, or 0 if no round is due. */
    uint64_t round_us;    /* When that round is to begin. */
    uint32_t hold_ms, wait_us, failures;
    hlc_ts ts;
    struct writer unvoted;
    bool ending;
    /* These describe the first failure of the attempt. */
    assent_status status;
    size_t culprit;
    bool final;
    char why[2 * DETAIL_BYTES_MAX];
};

/* Each of these is followed by rounds until `step` is 0. `status` then has the result. */
void requester_begin(struct requester *r, uint64_t now_us);
void requester_end(struct requester *r, uint64_t now_us);

/* Returns false if member i gets no request in this round. */
bool requester_request(const struct requester *r, size_t i, struct point_request *out);
/* Returns when a request of this round that is sent now should time out. */
uint64_t requester_patience_us(const struct requester *r, uint64_t now_us);
/* Takes the reply of member i: `value` with ASSENT_OK, and otherwise `why`. */
void requester_reply(struct requester *r, size_t i, assent_status status, struct bytes value,
                     const char *why);
/* Ends a round after its last reply. `clock` is the client's own. */
void requester_advance(struct requester *r, uint64_t now_us, hlc_ts clock);
void requester_free(struct requester *r);

#endif
