/* What the `assent client` subcommands share. */
#ifndef TOOLS_CLI_TASKS_CLIENT_H
#define TOOLS_CLI_TASKS_CLIENT_H

#include "tools/cli/tasks/client_file.h"

enum {
    CLIENT_OPTION_ADMIN = 0x500,
    CLIENT_OPTION_READ,
    CLIENT_OPTION_WRITE,
    CLIENT_OPTION_CALL,
    CLIENT_OPTION_NO_CALL,
    CLIENT_OPTION_SAVE,
    CLIENT_OPTION_DC,
    CLIENT_OPTION_FINISH,
    CLIENT_OPTION_RESTART,
    CLIENT_OPTION_DATA,
};

/* For the option table of a command that writes credentials. */
#define CLIENT_FILE_OPTIONS                                                                        \
    {"save",                                                                                       \
     CLIENT_OPTION_SAVE,                                                                           \
     "FILE",                                                                                       \
     0,                                                                                            \
     "The file for the credentials, or - to print them (default: NAME.credentials)",               \
     0},                                                                                           \
        {"dc", CLIENT_OPTION_DC, "NAME", 0, "The datacenter in which the client runs", 0}

struct client_call {
    struct change change;
    struct client_file file;
    const char *name;
    bool admin, finish, restart;
    const char *data;
    int grants;
    struct grant *grant; /* One for each --read and --write. */
    /* An edit sets this if the command delivers file.keys as credentials. */
    bool delivers;
};

/* The option parser of all client subcommands. */
int client_option(struct command_call *call, int key, char *arg);
/* Finds the client that the command names. Returns NULL after printing an error. */
struct cluster_client *client_named(const struct client_call *own, struct cluster *draft);
/* Returns 0, or an exit status after printing why the text cannot name a client. */
int client_check_name(const struct command_call *call, const char *name);
/* Runs a task on a change that is open, and delivers credentials if the edit asks for that. */
int client_run(struct client_call *own, task_edit *edit);
/* Frees the contents, including the change. */
void client_call_free(struct client_call *own);

#endif
