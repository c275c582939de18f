/* Plans the new nodes of a task, and enters them into a draft of the cluster file.
 *
 * Functions that return an int give 0, or an exit status after printing the error. */
#ifndef TOOLS_CLI_TASKS_NEWCOMERS_H
#define TOOLS_CLI_TASKS_NEWCOMERS_H

#include "tools/cli/tasks/intake.h"

/* An argument NAME=ADDRESS. */
struct target {
    char name[NAME_BYTES_MAX + 1];
    char host[256]; /* It is empty if the argument has no address. */
    uint16_t port;  /* It is 0 if the address has no port. */
};

/* What planning needs to know. */
struct planning {
    struct change *change; /* Its `before` is the active file. */
    struct intake *intake;
    const struct map *map; /* The newest map, or NULL for a new cluster. */
};

int target_parse(const struct change *c, const char *word, bool needs_address, struct target *out);
/* Checks a URL, and sets the dialect and the URL of *out. */
int newcomers_parse_url(const char *url, bool service, struct cluster_database *out);

/* Adds a node to the intake's last machine, with a new id and the first free port of the target.
 * `database` may be NULL. */
int newcomers_add(const struct planning *p, const struct target *at, const char *name,
                  enum role role, const char *datacenter, const struct cluster_database *database);
/* Warns of each server that is too small for the newcomers. */
void newcomers_check_databases(const struct planning *p);
/* Adds a machine with successors for the node or datacenter that the target names. It leaves out
 * nodes that already run at the target; with `only_failed`, it leaves out all that run. */
int newcomers_replace(const struct planning *p, const struct target *target, bool only_failed);
/* Gives new ids to the newcomers whose ids another change has taken. No machine may have received
 * the cluster file yet. */
int newcomers_renumber(const struct planning *p);
/* Fails if a newcomer was admitted and then removed since the map with the number `planned`. */
int newcomers_check_removed(const struct change *c, const struct intake *in, uint32_t planned);

/* Enters one newcomer, unless the draft has it already, and removes the node that it replaces. A
 * newcomer without a key gets a placeholder, so that the draft can be shown and checked. */
int newcomers_enter(const struct change *c, struct cluster *draft, const struct newcomer *n);
/* Adds a line to the differences for each coordinator that is still to be replaced. */
void newcomers_note(struct change *c, const struct intake *in);

#endif
