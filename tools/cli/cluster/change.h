/* An online change of the cluster file, as `assent apply` and the task commands make it: fetch the
 * active file, show the differences, ask, store the target, and follow the progress.
 *
 * Functions that return an int give 0, or an exit status after printing the error. */
#ifndef TOOLS_CLI_CLUSTER_CHANGE_H
#define TOOLS_CLI_CLUSTER_CHANGE_H

#include <jansson.h>

#include "clients/c/admin.h"
#include "lib/cluster/plan.h"
#include "tools/common/command.h"
#include "tools/status/change_state.h"
#include "tools/status/unfinished.h"

enum {
    CHANGE_OPTION_YES = 'y',
    CHANGE_OPTION_DRY_RUN = 0x400,
    CHANGE_OPTION_NO_WAIT,
    CHANGE_OPTION_CALLS,
    CHANGE_OPTION_LOSS
};

/* For the option table of a command. */
#define CHANGE_OPTIONS                                                                             \
    {"yes", CHANGE_OPTION_YES, NULL, 0, "Do not ask for confirmation", 0},                         \
        {"dry-run", CHANGE_OPTION_DRY_RUN, NULL, 0, "Show the changes without applying them", 0}

#define CHANGE_WAIT_OPTION                                                                         \
    {"no-wait", CHANGE_OPTION_NO_WAIT, NULL, 0, "Return once the cluster has stored the change", 0}
#define CHANGE_LOSS_OPTION                                                                         \
    {"accept-data-loss",                                                                           \
     CHANGE_OPTION_LOSS,                                                                           \
     NULL,                                                                                         \
     0,                                                                                            \
     "Start a prefix empty if the failed nodes had its only copy",                                 \
     0}
#define CHANGE_CALLS_OPTION                                                                        \
    {"abandon-calls",                                                                              \
     CHANGE_OPTION_CALLS,                                                                          \
     NULL,                                                                                         \
     0,                                                                                            \
     "Remove a database or a service even if it has unconfirmed parts",                            \
     0}

#define CHANGE_STORED "the cluster has stored the change: follow it with 'assent change wait'"

/* It starts zeroed. */
struct change {
    bool yes, dry_run, no_wait, accepts_loss, abandons_calls;
    bool replaces; /* The new file is no edit of the wanted one. */
    bool cancels;
    bool only_clients; /* The command does not wait for any other change. */
    bool only_waits;
    bool checks_unfinished;
    bool reviewed; /* The operator has agreed, so no loss may be added. */

    /* change_open() and change_refresh() set these. */
    const struct command_call *call;
    struct admin_login login;
    assent *db;
    const struct cluster *before; /* The active file. It lives as long as the handle. */
    uint32_t described;           /* The map that activated that file. */
    /* This is the stored target, or else the active file with its suspended settings restored. Its
     * file is NULL if no change is unfinished. */
    struct cluster_target wanted;
    struct cluster_target origin; /* A cancellation would lead to this file. */
    bool pending;                 /* It is a stored target. */
    struct cluster_state *state;
    struct wait *waits;

    /* change_propose() sets these. */
    const char *file; /* The name of the new file, or NULL if a command has generated it. */
    struct writer text;
    struct cluster *next;
    struct cluster_target target;
    struct cluster_difference *difference;
    int differences;
    /* The new file is the command's own cluster file, which was edited in place before any file had
     * been applied. Only the nodes know what has changed. */
    bool blind;
    bool always; /* The new file is activated even if the list of differences would be empty. */

    struct unfinished unfinished; /* change_check_unfinished() adds to it. */

    /* change_carry_out() sets these. */
    int files, blocked_turns;
    bool ordered; /* This command has activated a file. */
};

/* Takes one of CHANGE_OPTIONS. Returns false for any other key. */
bool change_option(struct change *c, int key);
/* This is the option handler of a command whose own data is a struct change. */
int change_take_option(struct command_call *call, int key, char *arg);
/* Connects as the client that the options name, and calls change_refresh(). */
int change_open(struct change *c, const struct command_call *call);
/* Asks the nodes for their status and the active file. A coordinator must answer. */
int change_refresh(struct change *c);
/* Returns the file that a task command edits. */
const struct cluster *change_base(const struct change *c);
/* Returns whether the node with this name answered when change_refresh() asked. */
bool change_heard(const struct change *c, const char *node);
/* Returns how many coordinators of `cluster` answered. */
int change_coordinators_heard(const struct change *c, const struct cluster *cluster);
/* Returns how many of those nodes had a connection from the client with this public key. */
int change_connected(const struct change *c, const char *client, const uint8_t *key);
/* Sets the new file, in place of any earlier one. `file` is its name, or NULL. */
int change_propose(struct change *c, struct bytes text, const char *file);
/* Lists the differences from the active file, without checking or printing them. */
void change_compare(struct change *c);
/* Adds a line to the differences. */
__attribute__((format(printf, 3, 4))) void change_note(struct change *c, bool warns,
                                                       const char *format, ...);
/* Checks that the new file can be applied, and lists its differences. */
int change_check(struct change *c);
/* Prints the differences, unless the output is JSON. */
void change_show(struct change *c);
/* Checks that enough of the new file's coordinators respond, if it adds any. */
int change_check_coordinators(const struct change *c);
/* Asks for confirmation, unless --yes was given. */
int change_confirm(const struct change *c);
/* Lists the unconfirmed parts of the databases and services that the change removes, and fails
 * unless the operator has agreed to abandon them. */
int change_check_unfinished(struct change *c, enum unfinished_stage stage);
/* Returns whether the cluster has yet to store the new file, or some consent. */
bool change_is_new(const struct change *c);
/* Is called at each look during the wait. It fails if the change cannot be completed any more. */
int change_follow(struct change *c, const struct view *view, const struct change_state *state);
/* Stores the target, and waits until the cluster has completed the change. */
int change_carry_out(struct change *c);
/* Returns {"changes", "applied", "map", "may_be_switched_off"}. The caller owns the reference. */
json_t *change_json(const struct change *c);
/* Prints a line for each node that the change has removed. */
void change_print_removed(const struct change *c);
void change_free(struct change *c);

#endif
