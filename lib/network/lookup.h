/* Resolves a host name on a thread of its own. libuv's pool runs only two lookups at a time and
 * cannot abandon them, so the names of one unreachable datacenter would delay all others. The owner
 * polls for the result, which lets the thread outlive the owner's event loop. */
#ifndef LIB_NETWORK_LOOKUP_H
#define LIB_NETWORK_LOOKUP_H

#include <netdb.h>
#include <stdbool.h>
#include <stdint.h>

struct lookup;

/* Copies the name. If no thread can be started, the lookup is done and has failed. */
struct lookup *lookup_start(const char *host, uint16_t port);
bool lookup_is_for(const struct lookup *l, const char *host, uint16_t port);
bool lookup_is_done(const struct lookup *l);
/* Returns the addresses of a lookup that is done, which the caller frees with freeaddrinfo(). After
 * a failure, it returns NULL and sets *why to a static text. */
struct addrinfo *lookup_take(struct lookup *l, const char **why);
/* Releases the lookup without waiting for it. It accepts NULL. */
void lookup_free(struct lookup *l);

#endif
