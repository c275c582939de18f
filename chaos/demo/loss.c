#include "chaos/demo/loss.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <assent/assent.h>

#include "chaos/cluster/change.h"
#include "chaos/cluster/site.h"

#define DATACENTERS  3
#define RTT_MS       100
#define RUNS         20
#define MOVES        5
#define READY_US     20000000u
#define WHOLE_US     300000000u
#define LOST_US      30000000u
#define LOOK_MS      1000
#define LOOK_US      20000u
#define COMMIT_MS    30000
#define VALUE_BYTES  1024
#define ROWS         204800 /* 200 MiB of values */
#define ROWS_PER_TXN 500
#define WRITERS      8

struct loss {
    struct scenario scenario;
    struct site *site;
    assent *db[DATACENTERS]; /* a client in each */
    assent *observer;
    atomic_int next, failed;
    atomic_bool moved;
    uint64_t longest_us;
    uint32_t commits;
};

static bool open_site(struct loss *l, const char *dir, uint32_t rtt_ms)
{
    struct scenario *s = &l->scenario;
    char path[4096];
    *s = (struct scenario){.datacenters = DATACENTERS,
                           .coordinators = DATACENTERS,
                           .participants = 1,
                           .retention_ms = RETENTION_MS_DEFAULT,
                           .in_doubt_ms = IN_DOUBT_TIMEOUT_MS,
                           .txid_skew_ms = TXID_SKEW_MS_DEFAULT,
                           .lease_ms = LEASE_MS_DEFAULT};
    for (int i = 0; i < DATACENTERS; i++) {
        snprintf(s->datacenter[i], sizeof s->datacenter[i], "dc%d", i + 1);
        for (int k = 0; k < DATACENTERS; k++)
            s->rtt_ms[i * DATACENTERS + k] = i == k ? 0 : rtt_ms;
    }
    snprintf(path, sizeof path, "%s/%ums", dir, rtt_ms);
    l->site = site_open(s, path);
    if (l->site == NULL)
        return false;
    for (int i = 0; i < DATACENTERS; i++)
        l->db[i] = site_client(l->site, i);
    l->observer = site_observer(l->site);
    return l->observer != NULL && site_wait_ready(l->site, READY_US);
}

static bool close_site(struct loss *l)
{
    for (int i = 0; i < DATACENTERS; i++)
        assent_close(l->db[i]);
    assent_close(l->observer);
    bool clean = site_stop(l->site);
    site_free(l->site);
    return clean;
}

/* Until replicas are missed, or none is. */
static bool wait_away(struct loss *l, bool away, uint64_t bound_us)
{
    struct site_look seen = {.away = -1};
    for (uint64_t end_us = chaos_now_us() + bound_us; chaos_now_us() < end_us;) {
        site_look(l->site, l->observer, LOOK_MS, &seen);
        if (seen.away >= 0 && (seen.away > 0) == away)
            return true;
        chaos_sleep_us(LOOK_US);
    }
    if (away)
        fprintf(stderr, "loss: the cluster has not dropped the failed replica\n");
    else
        fprintf(stderr, "loss: %d replicas are still not in sync\n", seen.away);
    return false;
}

static void lose(struct loss *l, int datacenter)
{
    for (int i = 0; i < l->site->nodes; i++)
        if (l->site->cluster->node[i].datacenter == datacenter)
            process_kill(&l->site->process[i]);
}

static bool bring_back(struct loss *l, int datacenter)
{
    bool started = true;
    for (int i = 0; i < l->site->nodes; i++)
        if (l->site->cluster->node[i].datacenter == datacenter)
            started &= process_start(&l->site->process[i]);
    return started && site_wait_ready(l->site, READY_US);
}

/* ---- the next commit ---- */

static assent_status put_one(assent_txn *t, void *arg)
{
    (void)arg;
    return assent_put(t, "all/next", 8, "x", 1);
}

static int ascending(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Each datacenter in turn; whoever writes is in the one after it. */
static bool next_commits(struct loss *l)
{
    uint64_t took_us[RUNS];
    printf("Time to the next commit after one of three datacenters fails (round trip %d ms):",
           RTT_MS);
    for (int i = 0; i < RUNS; i++) {
        assent *db = l->db[(i + 1) % DATACENTERS];
        if (!wait_away(l, false, WHOLE_US) || assent_run(db, put_one, NULL, 0, NULL) != ASSENT_OK)
            return false;
        lose(l, i % DATACENTERS);
        uint64_t lost_us = chaos_now_us();
        if (assent_run(db, put_one, NULL, COMMIT_MS, NULL) != ASSENT_OK) {
            fprintf(stderr, "loss: no commit succeeded after the failure: %s\n", assent_error());
            return false;
        }
        took_us[i] = chaos_now_us() - lost_us;
        printf(" %.2f", (double)took_us[i] / 1e6);
        fflush(stdout);
        if (!wait_away(l, true, LOST_US) || !bring_back(l, i % DATACENTERS))
            return false;
    }
    qsort(took_us, RUNS, sizeof *took_us, ascending);
    printf(" s\n  median %.2f s, worst %.2f s\n",
           (double)(took_us[RUNS / 2 - 1] + took_us[RUNS / 2]) / 2e6,
           (double)took_us[RUNS - 1] / 1e6);
    return wait_away(l, false, WHOLE_US);
}

/* ---- a planned move ---- */

static void *commit_on(void *arg)
{
    struct loss *l = arg;
    while (!atomic_load(&l->moved)) {
        uint64_t begun_us = chaos_now_us();
        if (assent_run(l->db[0], put_one, NULL, COMMIT_MS, NULL) != ASSENT_OK)
            atomic_fetch_add(&l->failed, 1);
        uint64_t took_us = chaos_now_us() - begun_us;
        if (took_us > l->longest_us)
            l->longest_us = took_us;
        l->commits++;
    }
    return NULL;
}

/* A replica is taken out and comes back as a new one, again and again, while somebody commits. */
static bool moves(struct loss *l)
{
    pthread_t writer;
    struct change *change = change_new(l->site);
    int node = site_node(l->site, "dc3-p");
    bool good = true;
    pthread_create(&writer, NULL, commit_on, l);
    for (int i = 0; i < MOVES && good; i++) {
        change_hold(change, "all/", node, CHANGE_NOBODY);
        good = change_finish(change, WHOLE_US);
        change_hold(change, "all/", CHANGE_NOBODY, node);
        good = good && change_finish(change, WHOLE_US);
    }
    atomic_store(&l->moved, true);
    pthread_join(writer, NULL);
    change_free(change);
    printf(
        "Removed and re-added a replica %d times: %u commits, %d failed, the slowest took %.2f s\n",
        MOVES, l->commits, atomic_load(&l->failed), (double)l->longest_us / 1e6);
    return good && atomic_load(&l->failed) == 0;
}

/* ---- filling ---- */

static assent_status put_rows(assent_txn *t, void *arg)
{
    char key[32], value[VALUE_BYTES];
    int first = *(const int *)arg;
    for (int i = first; i < first + ROWS_PER_TXN && i < ROWS; i++) {
        int n = snprintf(key, sizeof key, "all/row/%08d", i);
        memset(value, 'a' + i % 26, sizeof value);
        assent_status s = assent_put(t, key, (size_t)n, value, sizeof value);
        if (s != ASSENT_OK)
            return s;
    }
    return ASSENT_OK;
}

static void *write_rows(void *arg)
{
    struct loss *l = arg;
    int first;
    while ((first = atomic_fetch_add(&l->next, ROWS_PER_TXN)) < ROWS)
        if (assent_run(l->db[0], put_rows, &first, COMMIT_MS, NULL) != ASSENT_OK &&
            atomic_fetch_add(&l->failed, 1) == 0)
            fprintf(stderr, "loss: %s\n", assent_error());
    return NULL;
}

static uint64_t copied_bytes(struct loss *l)
{
    struct site_look seen;
    site_look(l->site, l->observer, LOOK_MS, &seen);
    return seen.copied_bytes;
}

/* From the first piece on: before it the replica is only watched. */
static bool fill(struct loss *l, uint32_t rtt_ms)
{
    pthread_t writer[WRITERS];
    const int last = DATACENTERS - 1;
    lose(l, last);
    if (!wait_away(l, true, LOST_US))
        return false;
    for (int i = 0; i < WRITERS; i++)
        pthread_create(&writer[i], NULL, write_rows, l);
    for (int i = 0; i < WRITERS; i++)
        pthread_join(writer[i], NULL);
    if (l->failed > 0 || !bring_back(l, last))
        return false;
    uint64_t end_us = chaos_now_us() + LOST_US, begun_us;
    while (copied_bytes(l) == 0 && chaos_now_us() < end_us)
        chaos_sleep_us(LOOK_US);
    begun_us = chaos_now_us();
    if (!wait_away(l, false, WHOLE_US))
        return false;
    double seconds = (double)(chaos_now_us() - begun_us) / 1e6;
    double mib = (double)copied_bytes(l) / 1048576;
    printf("Copied a replica over a round trip of %u ms: %.0f MiB in %.1f s, %.1f MiB/s\n", rtt_ms,
           mib, seconds, mib / seconds);
    fflush(stdout);
    return true;
}

int loss_main(const char *dir)
{
    static struct loss far, near;
    if (mkdir(dir, 0755) != 0) {
        perror(dir);
        return 1;
    }
    bool good = open_site(&near, dir, 0) && fill(&near, 0);
    good &= close_site(&near);
    if (good) {
        good =
            open_site(&far, dir, RTT_MS) && fill(&far, RTT_MS) && moves(&far) && next_commits(&far);
        good &= close_site(&far);
    }
    return good ? 0 : 1;
}
