/* Ctrl-C, and the waits that it ends. Any thread may ask. */
#ifndef CHAOS_CLUSTER_INTERRUPT_H
#define CHAOS_CLUSTER_INTERRUPT_H

#include "chaos/cluster/process.h"

/* Forgets earlier signals, and catches SIGINT, SIGTERM and, except under nohup, SIGHUP. */
void chaos_catch_signals(void);
bool chaos_is_interrupted(void);
/* Returns whether the process has ended within the time, and before an interrupt. */
bool chaos_await(struct process *p, uint64_t bound_us);

#endif
