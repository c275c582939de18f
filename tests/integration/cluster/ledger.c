/* The load of test_majority.sh: ledger DATACENTER...
 *
 * One thread for each datacenter moves money between the accounts m/account/0 to m/account/3, none
 * of which may be overdrawn, and counts its commits at m/count/DATACENTER. Every second commit also
 * adds 1 to m/both and to the key "both", which belongs to another prefix. After SIGTERM, the
 * program prints the number of commits of each datacenter. Any unexpected status ends it. */
#include <assent/assent.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define THREADS_MAX 8
#define ACCOUNTS    4

static atomic_bool stop;

struct teller {
    const char *datacenter;
    unsigned seed;
    long committed;
};

static assent_status add(assent_txn *t, const char *key, int64_t delta, const assent_bounds *bounds)
{
    return assent_add(t, key, strlen(key), delta, bounds);
}

static assent_status build(assent_txn *t, void *arg)
{
    struct teller *teller = arg;
    char from[32], to[32], count[64];
    const int source = rand_r(&teller->seed) % ACCOUNTS, amount = 1 + rand_r(&teller->seed) % 60;
    const int target = (source + 1 + rand_r(&teller->seed) % (ACCOUNTS - 1)) % ACCOUNTS;
    snprintf(from, sizeof from, "m/account/%d", source);
    snprintf(to, sizeof to, "m/account/%d", target);
    snprintf(count, sizeof count, "m/count/%s", teller->datacenter);
    assent_status s = add(t, from, -amount, &(assent_bounds){.has_lower = true});
    if (s == ASSENT_OK)
        s = add(t, to, amount, NULL);
    if (s == ASSENT_OK)
        s = add(t, count, 1, NULL);
    if (s == ASSENT_OK && teller->committed % 2 == 1)
        s = add(t, "m/both", 1, NULL);
    if (s == ASSENT_OK && teller->committed % 2 == 1)
        s = add(t, "both", 1, NULL);
    return s;
}

static void *run(void *arg)
{
    struct teller *teller = arg;
    assent *db = NULL;
    /* The timeout is longer than a restart of all nodes takes on a slow machine. */
    const assent_options options = {.cluster_file = getenv("ASSENT_CLUSTER"),
                                    .datacenter = teller->datacenter,
                                    .timeout_ms = 80000};
    assent_status s = assent_open(&db, &options);
    while ((s == ASSENT_OK || s == ASSENT_OUT_OF_BOUNDS) && !atomic_load(&stop)) {
        s = assent_run(db, build, teller, 0, NULL);
        teller->committed += s == ASSENT_OK;
        usleep(5000);
    }
    if (s != ASSENT_OK && s != ASSENT_OUT_OF_BOUNDS) {
        fprintf(stderr, "%s: %s: %s\n", teller->datacenter, assent_status_name(s), assent_error());
        exit(1);
    }
    assent_close(db);
    return NULL;
}

int main(int argc, char **argv)
{
    pthread_t thread[THREADS_MAX];
    struct teller teller[THREADS_MAX];
    const int threads = argc - 1;
    sigset_t end;
    int signal;
    if (threads < 1 || threads > THREADS_MAX)
        return 64;
    sigemptyset(&end);
    sigaddset(&end, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &end, NULL);
    for (int i = 0; i < threads; i++) {
        teller[i] = (struct teller){.datacenter = argv[i + 1], .seed = (unsigned)i};
        pthread_create(&thread[i], NULL, run, &teller[i]);
    }
    sigwait(&end, &signal);
    atomic_store(&stop, true);
    for (int i = 0; i < threads; i++) {
        pthread_join(thread[i], NULL);
        printf("%s %ld\n", teller[i].datacenter, teller[i].committed);
    }
    return 0;
}
