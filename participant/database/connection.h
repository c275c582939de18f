/* One connection of the pool. It carries out the policy's decisions with the driver and a worker,
 * and reports the results to the policy. */
#ifndef PARTICIPANT_DATABASE_CONNECTION_H
#define PARTICIPANT_DATABASE_CONNECTION_H

#include "participant/database/policy.h"
#include "participant/database/worker.h"

struct pool_connection {
    struct policy *policy;
    struct worker worker; /* It has the index, and the driver's connection. */
    int epoll;            /* It watches the socket, with the index as the event's data. */
    int socket;           /* A duplicate, because the libraries close theirs at will; or -1. */
    uint32_t events;      /* What the socket is watched for; 0 if it is not. */
    uint32_t overdue;     /* It has a bit for each job of the batch that has taken too long. */
    bool blocked;         /* The worker has a task. */
    bool cut;             /* A job has taken too long. */
    bool retired;         /* It closes instead of becoming IDLE. */
    bool demoted;         /* The server is no primary, so the pool must retire all connections. */
};

void connection_open(struct pool_connection *pc);
void connection_begin(struct pool_connection *pc, const struct assignment *jobs, uint64_t now_us);
void connection_socket_ready(struct pool_connection *pc);
void connection_worker_done(struct pool_connection *pc);
/* Makes whatever the connection is waiting for fail soon. */
void connection_cut(struct pool_connection *pc);
/* Does the same if the connection has this job. */
void connection_cut_job(struct pool_connection *pc, const struct job *job);
/* Closes the connection as soon as it is idle. */
void connection_retire(struct pool_connection *pc);
/* Closes a connection that is idle or has been cut, and waits for its worker's thread. */
void connection_free(struct pool_connection *pc);

#endif
