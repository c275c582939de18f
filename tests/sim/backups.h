/* Backups under faults. A client writes keys of every placement, and meanwhile reads them as
 * `assent backup` does: at a pinned snapshot, page by page, all of them or what has changed since
 * an earlier backup. Each backup must equal a replay of the commits up to its timestamp.
 *
 * Every function takes NULL, which stands for a run without backups. */
#ifndef TESTS_SIM_BACKUPS_H
#define TESTS_SIM_BACKUPS_H

#include "tests/sim/config.h"

struct backups;

struct backups_stats {
    uint64_t checked;
    uint64_t incremental; /* of these: with pages of changes */
};

struct backups *backups_start(void);
void backups_free(struct backups *b);
/* One more after the clients have stopped, when old versions and deletions may be forgotten. */
void backups_last(struct backups *b);
bool backups_idle(const struct backups *b);
/* Fails the run at the first backup that differs. All transactions must be decided. */
struct backups_stats backups_check(struct backups *b);

#endif
