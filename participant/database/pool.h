/* The connections to one database, which are opened on demand. One thread makes all calls, and none
 * of them blocks, except for pool_free(). The caller's event loop does this in every turn:
 *
 *     pool_flush();
 *     wait until pool_fd() or anything else is readable;
 *     if pool_fd() is readable and pool_poll() returns true:
 *         call pool_done() until it returns NULL; */
#ifndef PARTICIPANT_DATABASE_POOL_H
#define PARTICIPANT_DATABASE_POOL_H

#include "participant/database/server.h"

struct pool;

/* The pool's own file descriptors. Each connection takes two more. */
#define POOL_DESCRIPTORS 7

/* `connections` may run statements, and SQL_CONNECTIONS_SPARE more are for other jobs. The pool
 * copies the setup, but not the texts that it points to. Aborts if no descriptors are left. */
struct pool *pool_new(const struct server *server, const struct setup *setup, uint32_t connections);
/* Cuts off what is under way, and waits for the workers. Jobs stay their owners'. NULL is fine. */
void pool_free(struct pool *p);

const char *pool_url(const struct pool *p);
/* Sends all jobs that have not begun to this URL. It does not copy the text. */
void pool_move(struct pool *p, const char *url);
int pool_fd(const struct pool *p);
/* Sends the jobs that were submitted since the last call. */
void pool_flush(struct pool *p);
/* Reads what the server has sent. Returns whether any job is done. */
bool pool_poll(struct pool *p);

/* As in struct adapter_host. */
void pool_submit(struct pool *p, struct job *job);
struct job *pool_done(struct pool *p);
void pool_cut(struct pool *p, struct job *job);

/* Returns whether any RUN is waiting or running. */
bool pool_has_statements(const struct pool *p);
/* Returns the next connection that has been running the same RUN since that time, or NULL. Begin
 * with an index of 0. The result is valid until the pool's next turn. */
const struct connection *pool_next_running(const struct pool *p, uint64_t since_us,
                                           uint32_t *index);

#endif
