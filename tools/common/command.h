/* A command is a subcommand of `assent`, or a whole program such as a sink. This header describes
 * a command and its options, and opens the cluster that the options name.
 *
 * A command's run() returns the exit status. It prints results on stdout, and each error as one
 * line on stderr. */
#ifndef TOOLS_COMMON_COMMAND_H
#define TOOLS_COMMON_COMMAND_H

#include <argp.h>
#include <stdio.h>

#include <assent/assent.h>

#include "lib/base/bytes.h"
#include "tools/common/fail.h"

enum command_output { OUTPUT_TABLE, OUTPUT_JSON, OUTPUT_CSV };

struct admin_login;
struct cluster;
struct command_call;

struct command {
    const char *name;
    const char *words; /* for the usage line: "KEY VALUE" */
    int words_min;
    int words_max;                     /* -1: any number */
    const char *summary;               /* one line */
    const char *detail;                /* below the options in its help; may be NULL */
    bool csv;                          /* -o csv is one of its forms */
    bool connects;                     /* takes the options that say which cluster, and as whom */
    bool tells_waiting;                /* says what it waits for (tools/common/waiting.h) */
    const struct argp_option *options; /* its own; NULL: none */
    /* Takes one of its own options: 0, or an exit status after saying what is wrong. */
    int (*option)(struct command_call *call, int key, char *arg);
    size_t own_size; /* zeroed bytes for what its options say */
    int (*run)(struct command_call *call);
};

/* One run of the command, as its arguments say. */
struct command_call {
    const struct command *command;
    const char *cluster_file; /* NULL: the default */
    const char *client;
    const char *key_file;
    const char *datacenter;
    uint32_t timeout_ms; /* 0: the library's */
    enum command_output output;
    int words;
    char **word;
    int words_plain; /* the last so many stand behind `--`: they mean nothing but themselves */
    void *own;
    int rc; /* of parsing */
};

/* Reports a failed library call and returns its exit status. `why` may be empty. */
int command_fail_status(const struct command_call *call, assent_status status, const char *why);
/* Says why none of the coordinators among these has answered; EX_UNAVAILABLE. */
int command_fail_unanswered(const struct command_call *call, const assent_node *nodes, size_t n);
/* Only the packages' command knows the machine's cluster: one that is built for tests and trials
 * must not come upon it. */
#ifdef ASSENT_PACKAGED
#define COMMAND_CLUSTER_SYSTEM "/etc/assent/cluster.yaml"
#define COMMAND_CLUSTER_FILES  "./cluster.yaml or " COMMAND_CLUSTER_SYSTEM
#else
#define COMMAND_CLUSTER_FILES "./cluster.yaml"
#endif
/* The cluster file to use, or NULL after saying that there is none. */
const char *command_cluster_file(const struct command_call *call);
/* The same, but it ignores credentials in the environment. */
const char *command_cluster_file_to_edit(const struct command_call *call);
/* 0, or an exit status after saying why. */
int command_options(const struct command_call *call, assent_options *out);
int command_open(const struct command_call *call, assent **out);
/* The two halves of command_open(), for a command that opens several handles. */
int command_login(const struct command_call *call, struct admin_login *out);
int command_open_as(const struct command_call *call, const struct admin_login *login,
                    struct bytes text, bool as_written, assent **out);
/* Reads the cluster file, or fetches it if the options name credentials. The caller frees *out. */
int command_load_cluster(const struct command_call *call, struct cluster **out);
/* For what walks nodes or prefixes: from here on admin_view() has those in force, which the
 * command's own cluster file may be too old to know. False: no coordinator has told them. */
bool command_learn_map(assent *db);
/* For a call that has failed: whether that may be for a node or prefix which the command's own
 * cluster file does not have, and a newer one is known now. Then it is worth another try. */
bool command_file_was_old(assent *db, assent_status status);
/* For numbers that options and words hold: 0, or EX_USAGE after naming `what`. */
int command_number(const char *what, const char *text, int64_t least, int64_t most, int64_t *out);

#endif
