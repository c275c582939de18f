/* Node processes of a local cluster: started, killed, stopped, each with its log in a file. None
 * outlives this process, however that ends. */
#ifndef CHAOS_CLUSTER_PROCESS_H
#define CHAOS_CLUSTER_PROCESS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "chaos/cluster/program.h"
#include "lib/cluster/cluster.h"
#include "lib/system/process.h"

struct process {
    char name[NAME_BYTES_MAX + 1];
    enum role role;
    char cluster_file[4096];
    char data_dir[4096];
    char clock_file[4096];         /* ASSENT_TEST_CLOCK of the next start; "": none */
    char crash_at[64];             /* ASSENT_CRASH_AT of the next start; "": none */
    char preload[4096];            /* The slow-disk library (disks.h), or "". */
    char disk_file[4096];          /* Its control file. */
    const struct program *program; /* What a process other than a node runs. It is borrowed. */
    pid_t session;                 /* The first process of its last start. */
    pid_t pid;                     /* 0: not running */
    atomic_bool running;           /* as pid says, for any thread */
    int status;                    /* as waitpid() gives it, of its last end */
};

/* Runs a program to its end, what it prints aside; its exit status, or -1. */
int process_run(char *const argv[]);
/* Starts a program with `p` empty but for its name; what it prints is appended to `log`. False with
 * a line on stderr. */
bool process_begin(struct process *p, char *const argv[], const char *log);
/* Waits for its end, and kills it after the bound. Whether it ended with status 0. */
bool process_wait(struct process *p, uint32_t bound_ms);
/* Starts its program, or else the node, whose log is appended to <data_dir>/log. Returns false
 * after a line on stderr. */
bool process_start(struct process *p);
/* Sends a signal. With a program, all processes that it has started get the signal too. */
void process_signal(struct process *p, int signal);
/* Prints the end of a log on stderr, indented, and the file's name. */
void process_show_log(const char *log);
/* Returns "status 1" or "signal 9" for its last end, in a buffer of the calling thread. */
const char *process_end_text(const struct process *p);
/* kill -9 in the same way, and waits for its end. Fine if it is not running. */
void process_kill(struct process *p);
/* SIGTERM to all, waits up to 10 s for each; false, with a line on stderr, if one had to be killed
 * or ended badly. */
bool process_stop_all(struct process *p, int n);
/* Whether it still runs. */
bool process_alive(struct process *p);

#endif
