#include "lib/network/lookup.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>

#include "lib/base/bytes.h"

#define STACK_BYTES ((size_t)1 << 20)

struct lookup {
    atomic_int holders; /* The owner and the thread. The last of them frees the lookup. */
    char host[256];
    uint16_t port;
    struct addrinfo *found;
    const char *why;
};

static void *resolve(void *arg)
{
    char service[8];
    struct lookup *l = arg;
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV};
    snprintf(service, sizeof service, "%u", l->port);
    const int error = getaddrinfo(l->host, service, &hints, &l->found);
    if (error != 0) {
        l->found = NULL;
        l->why = gai_strerror(error);
    }
    lookup_free(l);
    return NULL;
}

struct lookup *lookup_start(const char *host, uint16_t port)
{
    pthread_attr_t attributes;
    pthread_t thread;
    sigset_t all, before;
    struct lookup *l = xcalloc(1, sizeof *l);
    snprintf(l->host, sizeof l->host, "%s", host);
    l->port = port;
    atomic_init(&l->holders, 2);
    pthread_attr_init(&attributes);
    pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&attributes, STACK_BYTES);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, &attributes, resolve, l) != 0) {
        l->why = "the process cannot start another thread";
        atomic_store(&l->holders, 1);
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    return l;
}

bool lookup_is_for(const struct lookup *l, const char *host, uint16_t port)
{
    return l->port == port && strcmp(l->host, host) == 0;
}

bool lookup_is_done(const struct lookup *l)
{
    return atomic_load(&l->holders) == 1;
}

struct addrinfo *lookup_take(struct lookup *l, const char **why)
{
    struct addrinfo *found = l->found;
    l->found = NULL;
    *why = l->why;
    return found;
}

void lookup_free(struct lookup *l)
{
    if (l == NULL || atomic_fetch_sub(&l->holders, 1) > 1)
        return;
    if (l->found != NULL)
        freeaddrinfo(l->found);
    free(l);
}
