/* One look at a whole cluster. */
#ifndef COMMAND_DOCTOR_H
#define COMMAND_DOCTOR_H

#include "client/view.h"
#include "command/command.h"

struct checkup {
    assent *db;
    const struct view *view;
    assent_node *nodes;
    size_t n;
    json_t *findings; /* command/findings.h */
};

/* 0, also where no node answers; or an exit status after saying why, and nothing is to be freed. */
int doctor_look(const struct command_call *call, struct checkup *out);
void doctor_free(struct checkup *c);

#endif
