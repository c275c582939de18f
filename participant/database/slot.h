/* What pool.c and slot.c share. A slot is the place of one connection. pool.c decides which slot
 * does what, and slot.c takes a slot through these states:
 *
 *     CLOSED -> OPENING -> IDLE <-> BUSY
 *        ^---------+--------+--------+ */
#ifndef PARTICIPANT_DATABASE_SLOT_H
#define PARTICIPANT_DATABASE_SLOT_H

#include "participant/database/errand.h"
#include "participant/database/pool.h"

TAILQ_HEAD(jobs, job);

enum slot_state { SLOT_CLOSED, SLOT_OPENING, SLOT_IDLE, SLOT_BUSY, SLOT_STATES };

struct slot {
    struct pool *pool;
    enum slot_state state;
    TAILQ_ENTRY(slot) link; /* It is in pool->idle while it is IDLE. */
    struct errand errand;   /* It has the connection. */
    bool away;              /* The errand is under way. */
    int socket;             /* A duplicate, because the libraries close theirs at will; or -1. */
    uint32_t events;        /* What the socket is watched for; 0 if it is not. */
    uint64_t since_us;      /* When it entered its state. */
    uint64_t number;        /* Each connection of the pool has a higher one than those before. */
    bool runs, runs_group;  /* It counts in pool->running. */
    bool cut;               /* A job has taken too long. */
    uint32_t overdue;       /* It has a bit for each adoption that has taken too long. */
    bool retired;           /* It closes instead of becoming IDLE. */
    bool lost;              /* Its last session may still be running on the server. */
};

struct pool {
    const struct server *server;
    struct setup setup;
    uint32_t connections, running; /* For statements: the limit, and how many are in use. */
    uint32_t running_groups;
    uint32_t allowed; /* The server has room for so many connections of this pool. */
    uint32_t granted; /* It had so many when the server last refused one, or 0. This then rises. */
    uint32_t in_state[SLOT_STATES];
    uint64_t now_us;
    uint64_t opened; /* The number of the newest connection. */

    struct jobs statements, finishes, cleanups, adoptions,
        surveys; /* These wait for a connection. */
    struct jobs gathered, done;
    uint32_t waiting_statements, waiting_adoptions, waiting_cleanups, waiting_others, gathered_jobs;
    uint32_t adopting;       /* The number of slots that do adoptions. */
    uint64_t adopted_us;     /* When the last of them began. */
    TAILQ_HEAD(, slot) idle; /* The one that was used last comes first. */

    bool alone;                /* The sessions of the last start are gone. */
    uint64_t refused_until_us; /* Until then, the pool does not ask for additional connections. */
    uint64_t mark; /* Each new connection checks that the server has at least this one. */
    struct mark_rows mark_rows;
    bool behind; /* It has not, so only surveys reach it. */
    struct facts facts;
    struct writer notices; /* Those of the last inspection, which every survey reports. */
    int inspect_in;        /* The number of surveys until the next inspection. */

    int outer, inner; /* These are epoll instances. The inner one has all sockets. */
    int bell[2], chores, pause, wake;
    int pauses;         /* How many pauses the jobs in `gathered` have waited. */
    bool pausing;       /* The inner instance is ignored until the pause ends. */
    uint64_t commit_us; /* The moving average of the time that a commit takes. */

    uint32_t slots;
    struct slot slot[];
};

/* slot.c */
void slot_open(struct slot *s);
/* Gives an IDLE slot a COMMIT or ROLLBACK, a RUN, a SURVEY, or a COMMIT or ROLLBACK and a RUN. */
void slot_begin(struct slot *s, struct job *finish, struct job *job);
/* Makes an IDLE slot do the adoptions that have been put into its connection. */
void slot_adopt(struct slot *s);
void slot_socket_ready(struct slot *s);
void slot_errand_done(struct slot *s);
/* Makes whatever the slot is waiting for fail soon. */
void slot_cut(struct slot *s);
/* Closes the connection, if there is one. The slot has no errand under way. */
void slot_close(struct slot *s, bool lost);
/* Closes each connection as soon as it is idle. */
void slot_retire_all(struct pool *p);

/* pool.c */
/* Takes back a job from a slot. */
void pool_job_ends(struct pool *p, struct job *job);
void pool_opening_failed(struct pool *p, const struct job *opening);

#endif
