/* What `make fill` does to its cluster: writers that each overwrite one random key of a prefix that
 * all datacenters hold after the other, and a look at the cluster ten times a second.
 *
 *     fill_writes CLUSTER_FILE KEYS VALUE_BYTES CLIENTS [PAUSE_MS]
 *
 * Without clients it puts all keys once, and ends. With them it goes on until it is stopped, each
 * pausing between two commits, and prints lines of: seconds, commits, bytes that participants have
 * copied since they started, replicas that are away (-1: no coordinator answers). */
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <assent/assent.h>

#define LOADERS    8
#define PUTS       250 /* of a transaction that loads */
#define TRY_MS     60000
#define LOOK_MS    500
#define EVERY_US   100000
#define CLIENT_MAX 1000

static assent *db;
static int keys, value_bytes;
static unsigned pause_us;
static atomic_int next, commits, failed;
static atomic_bool stopping;

struct work {
    int first, n;
    unsigned seed;
    char *value;
};

/* Random letters: compression takes no more than a quarter. */
static void new_value(struct work *w)
{
    unsigned bits = 0;
    for (int i = 0; i < value_bytes; i++, bits >>= 6) {
        if (i % 5 == 0)
            bits = (unsigned)rand_r(&w->seed);
        w->value[i] = (char)('0' + bits % 64);
    }
}

static assent_status put(assent_txn *t, void *arg)
{
    struct work *w = arg;
    assent_status status = ASSENT_OK;
    for (int i = w->first; i < w->first + w->n && i < keys && status == ASSENT_OK; i++) {
        char key[32];
        int len = snprintf(key, sizeof key, "rows/%010d", i);
        new_value(w);
        status = assent_put(t, key, (size_t)len, w->value, (size_t)value_bytes);
    }
    return status;
}

static struct work work_new(int client)
{
    return (struct work){.seed = (unsigned)client + 1, .value = malloc((size_t)value_bytes + 1)};
}

static void *load(void *arg)
{
    struct work w = work_new(*(int *)arg);
    w.n = PUTS;
    while ((w.first = atomic_fetch_add(&next, PUTS)) < keys) {
        if (assent_run(db, put, &w, TRY_MS, NULL) != ASSENT_OK && failed++ == 0)
            fprintf(stderr, "fill_writes: %s\n", assent_error());
    }
    free(w.value);
    return NULL;
}

static void *overwrite(void *arg)
{
    struct work w = work_new(*(int *)arg);
    w.n = 1;
    while (!stopping) {
        w.first = rand_r(&w.seed) % keys;
        if (assent_run(db, put, &w, TRY_MS, NULL) == ASSENT_OK)
            commits++;
        else if (failed++ == 0)
            fprintf(stderr, "fill_writes: %s\n", assent_error());
        if (pause_us > 0)
            usleep(pause_us);
    }
    free(w.value);
    return NULL;
}

/* -1: it does not say. */
static long long number(const assent_node *node, const char *name)
{
    const char *at = strstr(node->text, name);
    return at == NULL ? -1 : strtoll(at + strlen(name), NULL, 10);
}

static void look(void)
{
    assent_node *nodes = NULL;
    size_t n = 0;
    long long copied = 0, away = -1;
    struct timespec now;
    if (assent_nodes(db, LOOK_MS, &nodes, &n) != ASSENT_OK)
        n = 0;
    for (size_t i = 0; i < n; i++) {
        long long bytes = number(&nodes[i], "\ncopied_bytes ");
        long long missed = number(&nodes[i], "\nreplicas_away ");
        copied += bytes > 0 ? bytes : 0;
        away = missed > away ? missed : away;
    }
    assent_nodes_free(nodes);
    clock_gettime(CLOCK_MONOTONIC, &now);
    printf("%.2f %d %lld %lld\n", (double)now.tv_sec + (double)now.tv_nsec / 1e9, (int)commits,
           copied, away);
    fflush(stdout);
}

static int argument(int argc, char **argv, int i, int otherwise)
{
    return argc > i ? (int)strtol(argv[i], NULL, 10) : otherwise;
}

static void stop(int sig)
{
    (void)sig;
    stopping = true;
}

int main(int argc, char **argv)
{
    static pthread_t thread[CLIENT_MAX];
    static int id[CLIENT_MAX];
    int clients = argument(argc, argv, 4, -1);
    keys = argument(argc, argv, 2, 0);
    value_bytes = argument(argc, argv, 3, 0);
    pause_us = (unsigned)argument(argc, argv, 5, 0) * 1000;
    if (clients < 0 || clients > CLIENT_MAX || keys <= 0 || value_bytes <= 0) {
        fprintf(stderr, "usage: %s CLUSTER_FILE KEYS VALUE_BYTES CLIENTS [PAUSE_MS]\n", argv[0]);
        return 64;
    }
    if (assent_open(&db, &(assent_options){.cluster_file = argv[1]}) != ASSENT_OK) {
        fprintf(stderr, "fill_writes: %s\n", assent_error());
        return 1;
    }
    signal(SIGTERM, stop);
    int threads = clients == 0 ? LOADERS : clients;
    for (int i = 0; i < threads; i++) {
        id[i] = i;
        pthread_create(&thread[i], NULL, clients == 0 ? load : overwrite, &id[i]);
    }
    while (clients > 0 && !stopping) {
        look();
        usleep(EVERY_US);
    }
    for (int i = 0; i < threads; i++)
        pthread_join(thread[i], NULL);
    assent_close(db);
    return failed > 0;
}
