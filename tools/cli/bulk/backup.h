/* What `assent backup`, `backup list`, `backup verify` and `restore` share. */
#ifndef TOOLS_CLI_BULK_BACKUP_H
#define TOOLS_CLI_BULK_BACKUP_H

#include "tools/common/command.h"

/* Who reads or writes all keys waits for a transaction in doubt, or a replica that is replaced,
 * rather than give up; --timeout says otherwise. */
#define BACKUP_PATIENCE_MS 60000u

/* Those of --prefix. */
struct backup_prefixes {
    int n;
    struct blob **prefix;
};

/* 0, or EX_USAGE after saying what is wrong. */
int backup_prefix(struct backup_prefixes *p, const char *arg);
/* Ascending, without those that begin with another. */
void backup_prefixes_sort(struct backup_prefixes *p);
void backup_prefixes_free(struct backup_prefixes *p);

/* Chooses the timestamp of a backup. It may be called again, and returns 0 or an exit status. */
typedef int (*backup_timer)(const struct command_call *call, assent *db, assent_ts *out);

/* These two do the work on the keys for `assent point`. They print no result, and return 0 or an
 * exit status. The backup is incremental, and the restore also resets all receipts. */
int backup_for_point(struct command_call *call, const char *path, backup_timer timer);
int restore_for_point(struct command_call *call, const char *path);

#endif
