/* The applications that were last refused because their release is too old. `assent status` shows
 * them, since the refused program's own error may never reach the operator. */
#ifndef LIB_DAEMON_OUTDATED_H
#define LIB_DAEMON_OUTDATED_H

#include "lib/protocol/protocol.h"

struct outdated_program {
    char name[3 * NAME_BYTES_MAX]; /* It is empty if no program was refused. */
    uint64_t refused_us;
};

/* It begins as zeros. */
struct outdated {
    struct outdated_program client, package;
};

/* Records a program with libassent that this node has refused. */
void outdated_note_client(struct outdated *o, const struct client_name *client, uint64_t now_us);
/* Records a package that the gateway with this client name has refused. */
void outdated_note_package(struct outdated *o, struct bytes package,
                           const struct client_name *gateway, uint64_t now_us);
/* Appends the status line "outdated.KIND AGE_MS NAME" for each refusal of the last minutes. */
void outdated_status(const struct outdated *o, uint64_t now_us, struct writer *text);

#endif
