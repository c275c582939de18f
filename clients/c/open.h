/* Creates and frees handles, for both assent_open() and assent_open_uv(). */
#ifndef CLIENTS_C_OPEN_H
#define CLIENTS_C_OPEN_H

#include "clients/c/admin.h"
#include "clients/c/handle.h"

/* Reads and checks the files that the options name, and starts nothing. The caller must wipe the
 * keys or pass them to open_engine(). */
assent_status open_handle(assent **out, const assent_options *options, struct noise_keypair *keys);
/* Does the same for the client of `login` and the cluster file in `text`. */
assent_status open_handle_as(assent **out, const struct admin_login *login, struct bytes text);
/* Starts the handle's engine on this loop, and wipes the keys. With `stays`, the engine keeps the
 * cluster file that was opened. */
void open_engine(assent *db, uv_loop_t *loop, struct noise_keypair *keys, bool stays);
/* Frees a handle whose engine has closed or was never started. */
void open_free(assent *db);

#endif
