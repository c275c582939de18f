/* Carries out the adapter's jobs as HTTP calls to one service. One thread calls all functions, and
 * none of them blocks. The caller's event loop uses them as it would those of a pool of database
 * connections (participant/database/pool.h). */
#ifndef PARTICIPANT_SERVICE_CALLS_H
#define PARTICIPANT_SERVICE_CALLS_H

#include "lib/cluster/cluster.h"
#include "lib/service/secret.h"
#include "participant/database/adapter/job.h"

struct calls;

/* The descriptors that it needs, in addition to those of its connections. */
#define CALLS_DESCRIPTORS 8u
/* A connection that is being opened can have two sockets, and the resolver has two more. */
#define CALLS_DESCRIPTORS_EACH 4u

struct calls_config {
    const struct cluster_node *self; /* It must outlive the calls. */
    struct service_secrets secrets;
    char secret_file[4096]; /* When it changes, its secrets replace those above. */
    char ca_file[4096];     /* If it is empty, the system's certificates are trusted. */
    void (*run_begins)(const struct job *run); /* It may be NULL. */
};

/* Does not copy the configuration. Aborts if the process has no descriptors left. */
struct calls *calls_new(const struct calls_config *config);
/* Drops the calls under way. Jobs stay their owners'. Accepts NULL. */
void calls_free(struct calls *c);

/* Replaces the URL if all calls so far have failed. It does not copy the text. */
void calls_correct_url(struct calls *c, const char *url);
int calls_fd(const struct calls *c);
/* Starts the calls for which there is a connection. Call it before the event loop waits. */
void calls_flush(struct calls *c);
/* Call it when calls_fd() is readable. Returns whether any job is done. */
bool calls_poll(struct calls *c);

/* As in struct adapter_host. */
void calls_submit(struct calls *c, struct job *job);
struct job *calls_done(struct calls *c);
void calls_cut(struct calls *c, struct job *job);

#endif
