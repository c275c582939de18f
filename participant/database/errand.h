/* An errand makes a driver's blocking calls for one connection, on a thread of its own. The thread
 * owns the errand, its connection and their jobs from errand_start() until errand_join(). */
#ifndef PARTICIPANT_DATABASE_ERRAND_H
#define PARTICIPANT_DATABASE_ERRAND_H

#include <pthread.h>
#include <semaphore.h>

#include "participant/database/server.h"

enum errand_kind {
    ERRAND_CONNECT,
    ERRAND_GREET,  /* Verifies the server, and takes over the slot. */
    ERRAND_LEARN,  /* Comes before a RUN that the session does not know. */
    ERRAND_SETTLE, /* Comes after an exchange that has left a job unsettled. */
    ERRAND_SURVEY,
};

struct errand {
    const struct server *server;
    const struct setup *setup;
    uint32_t slot;
    int bell; /* The thread writes `slot` to this pipe when it has finished. */

    enum errand_kind kind;
    /* The errand inspects the server. A GREET then also ends the sessions of the last start. */
    bool inspects;
    struct connection *connection; /* CONNECT sets it, unless it fails. */
    struct job *opening;           /* It takes the failure of CONNECT or GREET. */
    struct facts facts;

    pthread_t thread;
    bool started, busy;
    bool dismissed; /* The thread has been told to end, but has not been joined. */
    sem_t begun, ended;
};

/* If no thread can be started, the jobs fail, and the bell rings all the same. */
void errand_start(struct errand *e, enum errand_kind kind, bool inspects);
/* Waits for the end of the errand, if one is under way. */
void errand_join(struct errand *e);
/* Tells the thread to end, instead of waiting for the next errand. None may be under way. It does
 * not wait, because on a busy machine that would stop the event loop. */
void errand_dismiss(struct errand *e);
/* Waits for the end of a dismissed thread, if there is one. */
void errand_reap(struct errand *e);

#endif
