/* Signals for a child of this process and all that it has started. A process group is not enough,
 * because PostgreSQL's processes and many applications' workers each have their own. */
#ifndef CHAOS_CLUSTER_DESCENDANTS_H
#define CHAOS_CLUSTER_DESCENDANTS_H

#include <stdbool.h>
#include <sys/types.h>

/* Makes this process the parent of the orphans among its descendants, so that none escapes. */
void descendants_adopt(void);
/* Signals the members of the child's session, and their descendants. The child may have ended. */
void descendants_signal(pid_t child, int signal);
/* Returns whether one of the same processes has not ended. */
bool descendants_run(pid_t child);
/* Kills the same processes, and waits until they have ended. With 0, it kills every descendant of
 * this process. */
void descendants_kill(pid_t child);

#endif
