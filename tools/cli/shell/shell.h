/* `assent shell`, its parts:
 *
 *     shell.c          the subcommand, reading lines, errors and the exit status
 *     shell/line.c     from text to a command
 *     shell/run.c      the commands
 *     shell/explain.c  where the time went
 *     shell/call.c     calls that wait for the cluster, and Ctrl-C
 *     shell/json.c     what -o json prints
 *     shell/keys.c     keys for completion
 *     shell/edit.c     the terminal: editing, history, completion */
#ifndef TOOLS_CLI_SHELL_SHELL_H
#define TOOLS_CLI_SHELL_SHELL_H

#include <jansson.h>
#include <signal.h>

#include "tools/common/command.h"
#include "tools/cli/shell/line.h"
#include "lib/base/limits.h"
#include "lib/cluster/cluster.h"

struct shell_calls;
struct shell_edit;

#define SHELL_WHY 1024 /* bytes of a sentence that says why a call failed */

enum shell_last { SHELL_LAST_NONE, SHELL_LAST_COMMIT, SHELL_LAST_READ };

struct shell {
    struct command_call *call;
    assent *db;
    const struct cluster *cluster; /* It belongs to the handle. */
    const char *datacenter;        /* where it runs, for the prompt */
    bool terminal;
    bool interactive; /* prompts, and errors do not end it */
    bool keep_going;
    unsigned long line_number;
    int rc; /* of the first error */
    bool quits;
    bool has_begun;

    json_t *json; /* with -o json: what the command that runs will print */

    assent_session *session;     /* all reads and commits of the shell */
    assent_read_options reading; /* outside transactions */
    assent_txn *txn;             /* NULL: no transaction */
    struct shell_calls *calls;

    enum shell_last last; /* what explain is about */
    assent_status last_status;
    assent_commit_info last_commit;
    assent_read_info last_read;
};

/* ---- shell.c ---- */

/* "<sentence>" on stderr, with the line of a script before it; returns code. */
__attribute__((format(printf, 3, 4))) int shell_fail(struct shell *s, int code, const char *format,
                                                     ...);

/* ---- shell/run.c ---- */

/* 0, or the exit status of what went wrong and has been told. */
int shell_run(struct shell *s, const struct shell_line *line);

/* ---- shell/json.c: nothing but with -o json ---- */

void shell_json_begin(struct shell *s);
/* Prints the object, if a command was there. */
void shell_json_end(struct shell *s, bool print);
void shell_json_name(struct shell *s, const char *command);
void shell_json_failed(struct shell *s, const char *message);
/* The rest only where s->json is set. Takes the reference. */
void shell_json_add(struct shell *s, json_t *members);
void shell_json_entries(struct shell *s, const assent_txn *t);
void shell_json_level(struct shell *s);
void shell_json_help(struct shell *s, const struct shell_command *topic);

/* ---- shell/explain.c ---- */

void shell_explain_commit(assent *db, assent_status status, const assent_commit_info *info);
void shell_explain_read(const assent_read_info *info);

/* ---- shell/call.c ---- */

enum { SHELL_EXIT_INTERRUPTED = 130 };

enum shell_call_kind { SHELL_CALL_GET, SHELL_CALL_SCAN, SHELL_CALL_COMMIT, SHELL_CALL_OUTCOME };

/* One call of the library, made by a thread of its own. It owns what it holds: Ctrl-C leaves it to
 * itself. */
struct shell_call {
    enum shell_call_kind kind;
    const struct command_call *call;
    assent *db;
    assent_txn *txn; /* of a read in a transaction and of a commit; may be NULL */
    struct blob *key, *end;
    assent_read_options options;
    struct command_op op; /* of a commit without txn: all of the transaction */
    assent_txid txid;     /* of an outcome that is asked for */
    /* what it gave */
    assent_status status;
    char why[SHELL_WHY];
    bool confirmed;  /* See assent_outcome_confirmed(). */
    bool never_seen; /* No node had seen the transaction whose outcome was asked for. */
    assent_list *list;
    assent_commit_info info;
    assent_ts ts;
};

struct shell_calls *shell_calls_open(void);
/* Ends calls that nobody waited for, when the handle is closed, and tells what became of them. */
void shell_calls_close(struct shell_calls *calls);
/* Makes the call and waits for it. NULL, and it is no longer the caller's: it was interrupted;
 * *txid is that of its commit, zero if it cannot have committed anything. */
struct shell_call *shell_call(struct shell_calls *calls, struct shell_call *call,
                              assent_txid *txid);
struct shell_call *shell_call_new(const struct shell *s, enum shell_call_kind kind);
void shell_call_free(struct shell_call *call);
/* Tells, on stdout, of commits that ended after nobody waited for them any more. */
void shell_calls_tell(struct shell_calls *calls);

/* Ctrl-C is blocked but in these two. Waits until the file can be read or another signal came;
 * false if Ctrl-C came. */
bool shell_wait_readable(int fd);
/* Whether Ctrl-C came when nobody waited; it is forgotten then. */
bool shell_interrupted(void);

/* ---- shell/keys.c ---- */

#define SHELL_KEYS_SHOWN 32

/* The first keys with a prefix, in order, and if there are more the last one behind them. */
struct shell_keys {
    int n;
    bool more;
    struct blob *key[SHELL_KEYS_SHOWN + 1];
};

/* False if there is none, or if the cluster does not answer at once: nothing is to be freed. */
bool shell_keys_find(struct shell *s, struct bytes prefix, struct shell_keys *keys);
/* How many bytes all keys have in common, the typed ones included. */
size_t shell_keys_common(const struct shell_keys *keys, size_t typed);
void shell_keys_free(struct shell_keys *keys);

/* ---- shell/edit.c ---- */

struct shell_edit *shell_edit_open(struct shell *s);
void shell_edit_close(struct shell_edit *e);
/* The next line without its end, until the next call; NULL at the end of input. */
const char *shell_edit_line(struct shell_edit *e, const char *prompt);

#endif
