/* The harness's own connection to a database, without a link. It runs the server's command-line
 * client, so the harness needs no driver. One thread uses a session at a time. */
#ifndef CHAOS_APPLICATION_SQL_SESSION_H
#define CHAOS_APPLICATION_SQL_SESSION_H

#include "chaos/cluster/process.h"
#include "lib/base/bytes.h"

/* The owner fills `client`, and leaves the rest as zeros. */
struct sql_session {
    struct program client; /* It must print one line for each row, and exit after an error. */
    struct process process;
    int socket; /* It is 0 while the client does not run. */
    struct writer text;
};

/* Runs statements, and connects first if necessary. Returns their rows as lines of text, or NULL
 * after an error or the timeout. The text is valid until the next call, and may be changed. */
char *sql_session_run(struct sql_session *s, const char *statements, uint32_t timeout_ms);
/* Returns the client's message after a call that has returned NULL, on one line. */
const char *sql_session_error(struct sql_session *s);
/* Returns the next line of such a text, or NULL after the last one, and advances *text. */
char *sql_next_row(char **text);
void sql_session_free(struct sql_session *s);

#endif
