/* Backups under faults. A client writes keys of every placement, and meanwhile reads them as
 * `assent backup` does: at a pinned snapshot, page by page, all of them or what has changed since
 * an earlier backup. Each backup must equal a replay of the commits up to its timestamp. */
#ifndef TESTS_SIM_BACKUPS_H
#define TESTS_SIM_BACKUPS_H

#include "tests/sim/config.h"

struct backups_stats {
    uint64_t checked;
    uint64_t incremental; /* of these: with pages of changes */
};

void backups_start(void);
void backups_free(void);
/* One more after the clients have stopped, when old versions and deletions may be forgotten. */
void backups_last(void);
bool backups_idle(void);
/* Fails the run at the first backup that differs. All transactions must be decided. */
struct backups_stats backups_check(void);

#endif
