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
    ERRAND_ADOPT,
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
    struct adoptions adoptions;
    struct facts facts;

    pthread_t thread;
    bool started, busy;
    bool stays; /* Adoptions are frequent, so their thread waits for the next errand. */
    sem_t begun, ended;
};

/* If no thread can be started, the jobs fail, and the bell rings all the same. */
void errand_start(struct errand *e, enum errand_kind kind, bool inspects);
/* Waits for the end of the errand, if one is under way. */
void errand_join(struct errand *e);
/* Ends a thread that has stayed. No errand is under way. */
void errand_dismiss(struct errand *e);

#endif
