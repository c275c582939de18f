/* The client that measures majority prefixes: writes keys that are never written again.
 *
 *     writer CLUSTER_DIR DATACENTER WRITERS PAUSE_MS PREFIX...
 *
 * Each transaction puts one key with the same name under every PREFIX. After each transaction, the
 * program prints "write BEGIN_US END_US SUCCEEDED NAME" at once, so its output is complete even if
 * it is killed. After SIGTERM, it finishes the transactions in flight and exits. */
#include <inttypes.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include "chaos/cluster/site.h"
#include "chaos/workload/probes.h"
#include "lib/base/bytes.h"
#include "lib/base/prng.h"
#include "lib/system/thread.h"

#define FIRST_PREFIX 5 /* its place among the arguments */

struct job {
    assent *db;
    const char *datacenter;
    uint64_t pause_us;
    char **prefix; /* ends with NULL */
    atomic_bool stop;
};

struct writer_thread {
    struct job *job;
    int number;
    char name[NAME_BYTES_MAX + 40]; /* of the keys that it is writing */
    pthread_t thread;
};

static assent_status build_write(assent_txn *txn, void *arg)
{
    const struct writer_thread *w = arg;
    assent_status status = ASSENT_OK;
    for (char **prefix = w->job->prefix; *prefix != NULL && status == ASSENT_OK; prefix++) {
        char key[KEY_BYTES_MAX];
        int len = snprintf(key, sizeof key, "%.64s%s", *prefix, w->name);
        status = assent_put(txn, key, (size_t)len, "probe", sizeof "probe" - 1);
    }
    return status;
}

static void *writer_main(void *arg)
{
    struct writer_thread *w = arg;
    struct job *job = w->job;
    struct prng prng;
    prng_seed(&prng, chaos_now_us() + (uint64_t)w->number);
    for (uint64_t n = 0; !job->stop; n++) {
        snprintf(w->name, sizeof w->name, "%.16s/%d/%" PRIu64, job->datacenter, w->number, n);
        uint64_t begin_us = chaos_now_us();
        bool good = assent_run(job->db, build_write, w, PROBE_TIMEOUT_MS, NULL) == ASSENT_OK;
        printf("write %" PRIu64 " %" PRIu64 " %d %s\n", begin_us, chaos_now_us(), good, w->name);
        if (!good)
            fprintf(stderr, "%s failed: %s\n", w->name, assent_error());
        /* A random pause keeps the writers from locking step with a periodic fault. */
        chaos_sleep_us(job->pause_us / 2 + prng_below(&prng, job->pause_us + 1));
    }
    return NULL;
}

static void run_until_signal(struct job *job, int writers, const sigset_t *signals)
{
    struct writer_thread *w = xcalloc((size_t)writers, sizeof *w);
    int signum;
    for (int i = 0; i < writers; i++) {
        w[i] = (struct writer_thread){.job = job, .number = i};
        if (thread_start(&w[i].thread, writer_main, &w[i]) != 0)
            abort();
    }
    sigwait(signals, &signum);
    job->stop = true;
    for (int i = 0; i < writers; i++)
        pthread_join(w[i].thread, NULL);
    free(w);
}

int main(int argc, char **argv)
{
    char file[4200], key[4200];
    sigset_t signals;
    if (argc <= FIRST_PREFIX) {
        fprintf(stderr, "usage: %s CLUSTER_DIR DATACENTER WRITERS PAUSE_MS PREFIX...\n", argv[0]);
        return EX_USAGE;
    }
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    setvbuf(stdout, NULL, _IOLBF, 0);
    snprintf(file, sizeof file, "%.4096s/cluster.yaml", argv[1]);
    snprintf(key, sizeof key, "%.4096s/app.key", argv[1]);
    struct job job = {.datacenter = argv[2],
                      .pause_us = 1000 * strtoull(argv[4], NULL, 10),
                      .prefix = argv + FIRST_PREFIX};
    const assent_options options = {
        .cluster_file = file, .client = "app", .key_file = key, .datacenter = job.datacenter};
    if (assent_open(&job.db, &options) != ASSENT_OK) {
        fprintf(stderr, "%s: %s\n", argv[0], assent_error());
        return EX_UNAVAILABLE;
    }
    run_until_signal(&job, (int)strtol(argv[3], NULL, 10), &signals);
    assent_close(job.db);
    return 0;
}
