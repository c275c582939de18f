/* The values of OP_POINT and of its result (docs/internals/points.md). */
#ifndef LIB_PROTOCOL_SQL_POINT_H
#define LIB_PROTOCOL_SQL_POINT_H

#include "lib/protocol/sql/sql.h"

#define POINT_LIMIT_MS_DEFAULT 500u
#define POINT_LIMIT_MS_MAX     5000u

/* These numbers are part of the wire format. The steps from POINT_MARK on need an admin client. */
enum point_step {
    POINT_PROBE = 1, /* Asks whether a hold would be granted. */
    POINT_HOLD = 2,
    POINT_POLL = 3,
    POINT_RELEASE = 4,
    POINT_MARK = 5,     /* Writes the mark of a restore point into the journal. */
    POINT_POSITION = 6, /* Reads the position of the server's log. */
    POINT_PASS = 7,     /* Replaces the mark by a greater one. */
    POINT_INSPECT = 8,  /* Fails unless the database has been restored to a mark. */
    POINT_RESUME = 9,   /* Discards what is prepared at that mark, and ends the fence. */
};

struct point_request {
    enum point_step step;
    uint32_t limit_ms;
    uint64_t token;
    hlc_ts ts; /* It is 0 in the RELEASE of an attempt that has failed. */
    /* INSPECT and RESUME name a mark, and the participant that wrote it. */
    uint64_t mark;
    uint8_t cluster[SQL_CLUSTER_BYTES];
    node_id node;
    struct bytes gtids; /* Their position in a binary log, or empty. */
};

struct point_report {
    uint64_t token;
    uint32_t wait_us; /* If it is not 0, no hold is granted for about this long. */
    hlc_ts clock;
    uint64_t mark;
    struct bytes voted, unvoted; /* Each is a series of txids. */
    struct bytes position;       /* Lines of the form "NAME VALUE". */
    uint64_t server_ms; /* The server's Unix time after that position, or 0 in other steps. */
};

void point_request_write(struct writer *w, const struct point_request *request);
void point_report_write(struct writer *w, const struct point_report *report);
/* These return false if the value is malformed. The bytes in `out` point into `from`. */
bool point_request_read(struct bytes from, struct point_request *out);
bool point_report_read(struct bytes from, struct point_report *out);

#endif
