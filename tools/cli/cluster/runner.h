/* Runs the programs of a local cluster as child processes, and shows their logs. */
#ifndef TOOLS_CLI_CLUSTER_RUNNER_H
#define TOOLS_CLI_CLUSTER_RUNNER_H

#define RUNNER_LOG_FILE "assent.log"

/* The nodes start first. The probe then waits until they can commit, and exits. At the end, the
 * closer runs between the gateway's exit and that of the nodes. */
enum child_kind { CHILD_COORDINATOR, CHILD_PARTICIPANT, CHILD_GATEWAY, CHILD_PROBE, CHILD_CLOSER };

struct runner;

/* With a `summary`, the runner is quiet: it writes the logs to a file in `dir`, and prints only
 * problems and, after the probe, the summary. Both strings are borrowed. */
struct runner *runner_new(const char *dir, const char *summary);
/* Copies the arguments, and borrows the name. argv[0] is the name of one of Assent's programs. */
void runner_add(struct runner *r, enum child_kind kind, const char *name, const char *const argv[]);
__attribute__((format(printf, 2, 3))) void runner_say(const struct runner *r, const char *format,
                                                      ...);
/* Runs the children until a signal stops them, frees the runner, and returns the exit status. */
int runner_run(struct runner *r);
/* Removes the variables that would lead a child to another cluster, or hide that it is ready. */
void runner_clear_environment(void);

#endif
