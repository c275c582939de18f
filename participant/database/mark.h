/* The server's side of restore points (participant/database/adapter/fence.c). */
#ifndef PARTICIPANT_DATABASE_MARK_H
#define PARTICIPANT_DATABASE_MARK_H

#include "participant/database/server.h"

/* Carries out job_scan(job)->mark, which may be NULL, and blocks. Returns false if the job has failed or the
 * server is behind; the caller must then not write to it. */
bool mark_check(const struct server *server, struct connection *c, struct job *job);

#endif
