/* Runs the nodes of this machine as child processes. */
#ifndef TOOLS_CLI_CLUSTER_UP_H
#define TOOLS_CLI_CLUSTER_UP_H

/* Runs the named nodes of the directory, or all of them if n is 0, until a signal stops them.
 * Returns the exit status. */
int up_run(const char *dir, const char **names, int n);

#endif
