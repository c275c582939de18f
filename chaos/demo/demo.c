/* `assent-chaos demo`: three datacenters on this machine, real round trips between them, and what
 * Assent promises shown on real data. Ends by itself; exit status 0 only if everything held. */
#include "chaos/demo/demo.h"

#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "chaos/cluster/change.h"
#include "chaos/demo/emulated.h"
#include "chaos/demo/tellers.h"
#include "lib/base/histogram.h"

#define LOAD_THREADS   8
#define LOAD_ROWS      10 /* per transaction */
#define TRANSFER_MS    12000
#define KILL_AFTER_MS  6000
#define SETTLE_WAIT_MS 15000
#define LOOK_MS        2000
#define CUT_LOOK_MS    500 /* more than the round trip from ireland to tokyo */
#define CUT_AFTER_MS   2000
#define CUT_BOUND_MS   5000
#define LATENCY_MS     10000
#define LOST_BOUND_MS  10000
#define CHANGE_US      30000000
#define LOST_WRITES    20
#define ORDERS_EACH    9 /* in each datacenter */
#define ORDERS_KEY     "all/orders"
#define FILE_BYTES_MAX (1024 * 1024)

struct demo {
    struct emulated cluster;
    struct change *change; /* of its file */
    int checks, failed;
};

static __attribute__((format(printf, 3, 4))) void check(struct demo *d, bool held,
                                                        const char *format, ...)
{
    va_list args;
    va_start(args, format);
    printf("  %s ", held ? "held  " : "FAILED");
    vprintf(format, args);
    printf("\n");
    fflush(stdout);
    va_end(args);
    d->checks++;
    d->failed += !held;
}

static void section(const char *title)
{
    printf("\n%s\n", title);
    fflush(stdout);
}

struct load {
    struct demo *demo;
    const char *data;
    size_t *line; /* offsets; lines + 1 of them */
    int lines;
    atomic_int next, failed, transactions;
};

static assent_status put_lines(assent_txn *t, void *arg)
{
    struct load *l = ((void **)arg)[0];
    int first = *(int *)((void **)arg)[1];
    for (int i = first; i < first + LOAD_ROWS && i < l->lines; i++) {
        char key[32];
        int n = snprintf(key, sizeof key, "services/%06d", i);
        assent_status s =
            assent_put(t, key, (size_t)n, l->data + l->line[i], l->line[i + 1] - l->line[i]);
        if (s != ASSENT_OK)
            return s;
    }
    return ASSENT_OK;
}

static void *load_main(void *arg)
{
    struct load *l = arg;
    int first;
    while ((first = atomic_fetch_add(&l->next, LOAD_ROWS)) < l->lines) {
        void *both[] = {l, &first};
        if (assent_run(l->demo->cluster.db[0], put_lines, both, 0, NULL) != ASSENT_OK) {
            if (atomic_fetch_add(&l->failed, 1) == 0)
                fprintf(stderr, "demo: load: %s\n", assent_error());
        }
        atomic_fetch_add(&l->transactions, 1);
    }
    return NULL;
}

/* The keys of the prefix, as one datacenter's replica has them, one after the other. */
static size_t read_back(assent *db, const char *dc, char *out)
{
    char from[32] = "services/";
    size_t from_len = strlen(from), size = 0;
    bool more = true;
    while (more) {
        assent_list *list;
        if (assent_scan(db, dc, from, from_len, "services0", 9, 0, &list) != ASSENT_OK) {
            fprintf(stderr, "demo: scan in %s: %s\n", dc, assent_error());
            return 0;
        }
        size_t n = assent_list_size(list);
        more = false;
        for (size_t i = 0; i < n; i++) {
            const assent_entry *e = assent_list_entry(list, i);
            if (size + e->value_len <= FILE_BYTES_MAX)
                memcpy(out + size, e->value, e->value_len);
            size += e->value_len;
            more = e->truncated;
            if (more) { /* go on behind the last key */
                from_len = e->key_len + 1;
                memcpy(from, e->key, e->key_len);
                from[e->key_len] = '\0';
            }
        }
        assent_list_free(list);
    }
    return size;
}

static const char *data_file(void)
{
    static const char *const files[] = {"/etc/services", "/usr/share/zoneinfo/zone1970.tab",
                                        "/usr/share/zoneinfo/zone.tab"};
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        if (access(files[i], R_OK) == 0)
            return files[i];
    return NULL;
}

static void show_load(struct demo *d)
{
    const char *path = data_file();
    static char data[FILE_BYTES_MAX], back[FILE_BYTES_MAX];
    pthread_t thread[LOAD_THREADS];
    struct load l = {.demo = d, .data = data};
    section("1. Replicate a file to all three datacenters");
    FILE *f = path == NULL ? NULL : fopen(path, "r");
    if (f == NULL) {
        check(d, false, "found no file to load; install the package netbase or tzdata");
        return;
    }
    size_t size = fread(data, 1, sizeof data, f);
    fclose(f);
    l.line = xcalloc(size + 2, sizeof *l.line);
    for (size_t i = 0; i < size; i++)
        if (i == 0 || data[i - 1] == '\n')
            l.line[l.lines++] = i;
    l.line[l.lines] = size;
    uint64_t start = emulated_now_ms();
    for (int i = 0; i < LOAD_THREADS; i++)
        pthread_create(&thread[i], NULL, load_main, &l);
    for (int i = 0; i < LOAD_THREADS; i++)
        pthread_join(thread[i], NULL);
    printf("  Wrote %s (%d lines, %zu bytes) in %d transactions, each across %d participants, in "
           "%.1f s.\n",
           path, l.lines, size, l.transactions, EMULATED_DATACENTERS,
           (double)(emulated_now_ms() - start) / 1000);
    check(d, l.failed == 0, "every transaction committed");
    for (int dc = 0; dc < EMULATED_DATACENTERS; dc++) {
        size_t n = read_back(d->cluster.db[dc], emulated_name[dc], back);
        check(d, n == size && memcmp(data, back, size) == 0,
              "%s reads back the same %zu bytes from its own replica", emulated_name[dc], size);
    }
    free(l.line);
}

/* ---- money ---- */

static void kill_leader(struct demo *d, struct tellers *t)
{
    struct process *leader = emulated_process(&d->cluster, "virginia-c");
    if (leader == NULL) {
        check(d, false, "the cluster has no node named virginia-c");
        return;
    }
    while (atomic_load(&t->under_way[0]) < 2)
        emulated_sleep_ms(1);
    int caught = atomic_load(&t->under_way[0]);
    process_kill(leader);
    printf(
        "  Killed the coordinator virginia-c (kill -9) with %d commits in progress in virginia.\n",
        caught);
}

static void wait_settled(struct demo *d)
{
    uint64_t start = emulated_now_ms();
    int in_doubt = 1;
    bool seen = false;
    while (emulated_now_ms() - start < SETTLE_WAIT_MS) {
        seen = emulated_look(&d->cluster, 1, d->cluster.site->first - 1, LOOK_MS, &in_doubt);
        if (seen && in_doubt == 0)
            break;
        emulated_sleep_ms(50);
    }
    check(d, seen && in_doubt == 0,
          "no transaction is in doubt %.1f s after the last transfer, with virginia-c still down",
          (double)(emulated_now_ms() - start) / 1000);
}

static void restart_leader(struct demo *d)
{
    struct process *leader = emulated_process(&d->cluster, "virginia-c");
    int in_doubt;
    bool up = leader != NULL && process_start(leader) && emulated_wait_ready(&d->cluster) &&
              emulated_look(&d->cluster, 0, d->cluster.site->first, LOOK_MS, &in_doubt);
    check(d, up && in_doubt == 0,
          "virginia-c has restarted, all six nodes are connected, and nothing is in doubt");
}

static void check_money(struct demo *d)
{
    for (int dc = 0; dc < EMULATED_DATACENTERS; dc++) {
        long long sum = tellers_audit(&d->cluster, dc);
        check(d, sum == TELLERS_TOTAL, "the balances add up to %lld, as read from %s", sum,
              emulated_name[dc]);
    }
}

static void say_transfers(const struct tellers *t)
{
    printf("  %d transfers committed, %d aborted, and %d have an unknown outcome.\n", t->committed,
           t->aborted, t->unknown);
}

static void show_accounts(struct demo *d)
{
    assent_status s = tellers_open_accounts(&d->cluster);
    check(d, s == ASSENT_OK, "one transaction opened 24 accounts with 1000 each%s%s",
          s == ASSENT_OK ? "" : ": ", s == ASSENT_OK ? "" : assent_error());
}

static void show_kill(struct demo *d)
{
    struct tellers t = {0};
    section("2. Transfer money between datacenters, and kill a coordinator in mid-commit");
    show_accounts(d);
    tellers_start(&t, &d->cluster, EMULATED_DATACENTERS);
    emulated_sleep_ms(KILL_AFTER_MS);
    atomic_store(&t.phase, PHASE_DEAD);
    kill_leader(d, &t);
    emulated_sleep_ms(TRANSFER_MS - KILL_AFTER_MS);
    tellers_join(&t);
    say_transfers(&t);
    check(d, t.committed > 0 && t.unknown == 0, "the outcome of every transfer is known");
    wait_settled(d);
    check_money(d);
    restart_leader(d);
    tellers_show_latency(&t, true);
    printf("  A commit takes about one round trip. While virginia-c is down, a quorum needs both "
           "of the\n"
           "  other coordinators, so commits also wait for the round trip between them.\n");
    tellers_free(&t);
}

/* The leaders' datacenter loses all its links while they commit: the others decide without it. */
static void show_cut(struct demo *d)
{
    struct tellers t = {0};
    int in_doubt = 1;
    section("3. Cut off the leading coordinator's datacenter in mid-commit");
    tellers_start(&t, &d->cluster, 1);
    emulated_sleep_ms(CUT_AFTER_MS);
    wan_isolate(d->cluster.site->wan, 0, true);
    uint64_t cut = emulated_now_ms();
    atomic_store(&t.stop, true);
    printf("  Cut all network links of virginia with %d commits in progress.\n",
           atomic_load(&t.under_way[0]));
    while (in_doubt != 0 && emulated_now_ms() - cut < SETTLE_WAIT_MS)
        if (!emulated_look(&d->cluster, 1, d->cluster.site->first - 2, CUT_LOOK_MS, &in_doubt))
            in_doubt = 1;
    uint64_t decided = emulated_now_ms() - cut;
    check(d, in_doubt == 0 && decided < CUT_BOUND_MS,
          "ireland and tokyo resolved their in-doubt transactions without virginia in %.1f s",
          (double)decided / 1000);
    wan_isolate(d->cluster.site->wan, 0, false);
    tellers_join(&t);
    printf("  Restored the links.\n");
    say_transfers(&t);
    check(d, t.unknown == 0, "the outcome of every transfer is known");
    check(d, emulated_wait_ready(&d->cluster), "all six nodes are connected again");
    check_money(d);
    tellers_free(&t);
}

/* ---- a datacenter ---- */

static assent_status change_line(assent_txn *t, void *arg)
{
    char key[32];
    int i = *(const int *)arg, n = snprintf(key, sizeof key, "services/%06d", i);
    return i % 2 == 0 ? assent_put(t, key, (size_t)n, "written meanwhile\n", 18)
                      : assent_del(t, key, (size_t)n);
}

/* Lines that the file had are written or deleted in the two datacenters that are left. */
static void write_without(struct demo *d, uint64_t lost_ms)
{
    int first = 0, failed = 0;
    assent_status s = assent_run(d->cluster.db[1], change_line, &first, 3 * LOST_BOUND_MS, NULL);
    uint64_t took_ms = emulated_now_ms() - lost_ms;
    check(d, s == ASSENT_OK && took_ms < LOST_BOUND_MS,
          "%.1f s later, a write to data that tokyo replicated has committed",
          (double)took_ms / 1000);
    for (int i = 1; i < LOST_WRITES; i++)
        failed += assent_run(d->cluster.db[1], change_line, &i, 0, NULL) != ASSENT_OK;
    check(d, failed == 0, "%d more writes and deletions committed without tokyo", LOST_WRITES - 1);
}

static bool hold_the_same(struct demo *d, size_t *size)
{
    static char first[FILE_BYTES_MAX], other[FILE_BYTES_MAX];
    *size = read_back(d->cluster.db[0], emulated_name[0], first);
    bool same = *size > 0;
    for (int dc = 1; dc < EMULATED_DATACENTERS; dc++)
        same &= read_back(d->cluster.db[dc], emulated_name[dc], other) == *size &&
                memcmp(first, other, *size) == 0;
    return same;
}

/* What only tokyo holds would be lost with it, so virginia gets it, too, before. */
static void show_apply(struct demo *d, int tokyo)
{
    int virginia = site_node(d->cluster.site, "virginia-p");
    d->change = change_new(d->cluster.site);
    change_hold(d->change, "tokyo/", CHANGE_NOBODY, virginia);
    change_hold(d->change, "p/tokyo-p/", CHANGE_NOBODY, virginia);
    check(d, tokyo >= 0 && change_finish(d->change, CHANGE_US),
          "tokyo's accounts now have a second replica in virginia (assent apply)");
}

static void show_replaced(struct demo *d, int participant, int coordinator)
{
    struct site *site = d->cluster.site;
    size_t size;
    uint64_t start_ms = emulated_now_ms();
    int node = site_newcomer(site, site->cluster->node[participant].datacenter);
    bool done = change_join(d->change, node) && process_start(&site->process[node]) &&
                change_renew(d->change, coordinator);
    change_replace(d->change, participant, node);
    done = done && change_finish(d->change, CHANGE_US);
    check(d, done,
          "after %.1f s, the new participant %s has all the data (assent node init, assent apply)",
          (double)(emulated_now_ms() - start_ms) / 1000, site->process[node].name);
    done = done && process_start(&site->process[coordinator]) && emulated_wait_ready(&d->cluster);
    check(d, done, "a new coordinator has replaced tokyo-c, and all nodes are connected");
    bool same = hold_the_same(d, &size);
    check(d, same, "all three datacenters hold the same %zu bytes of the file", size);
    check_money(d);
}

static void show_lost(struct demo *d)
{
    struct site *site = d->cluster.site;
    int participant = site_node(site, "tokyo-p"), coordinator = site_node(site, "tokyo-c");
    section("4. Lose a whole datacenter permanently, and replace it");
    show_apply(d, participant);
    site->presence[coordinator] = site->presence[participant] = NODE_LOST;
    process_kill(&site->process[coordinator]);
    process_kill(&site->process[participant]);
    printf("  Killed all nodes in tokyo (kill -9). They will not come back.\n");
    write_without(d, emulated_now_ms());
    show_replaced(d, participant, coordinator);
}

/* ---- a majority prefix ---- */

static assent_status count_order(assent_txn *t, void *arg)
{
    (void)arg;
    return assent_add(t, ORDERS_KEY, strlen(ORDERS_KEY), 1, NULL);
}

/* Returns the counter as a strong read in this datacenter finds it, or -1. */
static long long read_orders(struct demo *d, int dc)
{
    assent_list *list = NULL;
    char text[32] = "-1";
    if (assent_get_with(d->cluster.db[dc], ORDERS_KEY, strlen(ORDERS_KEY), NULL, &list) ==
        ASSENT_OK) {
        const assent_entry *e = assent_list_entry(list, 0);
        snprintf(text, sizeof text, "%.*s", (int)e->value_len, (const char *)e->value);
    }
    assent_list_free(list);
    return strtoll(text, NULL, 10);
}

/* Commits from one datacenter, prints the median latency, and returns the number of commits. */
static int place_orders(struct demo *d, int dc)
{
    struct histogram *latency = xcalloc(1, sizeof *latency);
    int committed = 0, detoured = 0;
    for (int i = 0; i < ORDERS_EACH; i++) {
        uint64_t begin_us = chaos_now_us();
        assent_commit_info info = {0};
        committed += assent_run(d->cluster.db[dc], count_order, NULL, 0, &info) == ASSENT_OK;
        detoured += info.coordinator != NULL && strstr(info.coordinator, emulated_name[dc]) == NULL;
        histogram_add(latency, (uint32_t)(chaos_now_us() - begin_us));
    }
    uint32_t a = emulated_rtt_ms(dc, (dc + 1) % EMULATED_DATACENTERS);
    uint32_t b = emulated_rtt_ms(dc, (dc + 2) % EMULATED_DATACENTERS);
    printf("  A commit from %s takes %.0f ms. The other datacenters are %u and %u ms away.\n",
           emulated_name[dc], histogram_percentile(latency, 50) / 1000.0, a < b ? a : b,
           a < b ? b : a);
    if (detoured > 0)
        printf("  %d of these commits took a detour, because the local coordinator was late.\n",
               detoured);
    free(latency);
    return committed;
}

static void show_majority(struct demo *d)
{
    struct process *primary = emulated_process(&d->cluster, "virginia-p");
    struct process *coordinator = emulated_process(&d->cluster, "virginia-c");
    int orders = 0;
    section("5. Commit at the nearest majority (writes: majority), and kill the primary");
    for (int dc = 0; dc < EMULATED_DATACENTERS; dc++)
        orders += place_orders(d, dc);
    check(d, orders == EMULATED_DATACENTERS * ORDERS_EACH, "%d adds to one counter committed",
          orders);
    process_kill(primary);
    process_kill(coordinator);
    uint64_t lost_ms = emulated_now_ms();
    printf("  Killed all nodes in virginia (kill -9), including the primary of the counter.\n");
    assent_status s = assent_run(d->cluster.db[1], count_order, NULL, 3 * LOST_BOUND_MS, NULL);
    uint64_t took_ms = emulated_now_ms() - lost_ms;
    check(d, s == ASSENT_OK && took_ms < LOST_BOUND_MS,
          "%.1f s later, a standby has taken over, and another add has committed",
          (double)took_ms / 1000);
    long long found = read_orders(d, 2);
    check(d, found == orders + 1, "tokyo reads %lld, so no add was lost or repeated", found);
    bool back = process_start(primary) && process_start(coordinator) &&
                emulated_wait_ready(&d->cluster) && emulated_wait_whole(&d->cluster);
    check(d, back && read_orders(d, 0) == found, "virginia has restarted, and reads the same");
}

/* ---- */

static void keep_up(const char *dir)
{
    sigset_t wait;
    int signum;
    printf("\n"
           "The cluster keeps running until you press Ctrl-C. Try these commands in another "
           "terminal:\n\n");
    for (int i = 0; i < EMULATED_DATACENTERS; i++)
        printf("  build/release/assent status -c %s/cluster.yaml --dc %s\n", dir, emulated_name[i]);
    printf("  build/release/assent txn -c %s/cluster.yaml --dc ireland \\\n"
           "      put greeting hello , add tokyo/visits 1\n",
           dir);
    fflush(stdout);
    sigemptyset(&wait);
    sigaddset(&wait, SIGINT);
    sigaddset(&wait, SIGTERM);
    sigwait(&wait, &signum);
}

static int finish(struct demo *d, uint64_t start, const char *dir)
{
    change_free(d->change);
    check(d, emulated_close(&d->cluster), "all nodes stopped cleanly");
    printf("\n%s: %d of %d checks passed in %.0f s. The logs and databases are in %s\n",
           d->failed == 0 ? "All held" : "FAILED", d->checks - d->failed, d->checks,
           (double)(emulated_now_ms() - start) / 1000, dir);
    return d->failed == 0 ? 0 : 1;
}

int demo_main(const char *dir, bool keep)
{
    static struct demo d;
    sigset_t block;
    uint64_t start = emulated_now_ms();
    sigemptyset(&block);
    sigaddset(&block, SIGINT);
    sigaddset(&block, SIGTERM);
    if (keep)
        pthread_sigmask(SIG_BLOCK, &block, NULL);
    section("This demo runs a real cluster on this machine and injects failures into it. It takes "
            "about a minute.\n"
            "Each line marked \"held\" is a check that passed.\n\n"
            "0. Start three datacenters: virginia, ireland and tokyo (round trips of 80, 140 and "
            "220 ms)");
    bool up = emulated_open(&d.cluster, dir, 3);
    check(&d, up && emulated_wait_ready(&d.cluster),
          "three coordinators and three participants are connected");
    if (d.failed == 0)
        show_load(&d);
    if (d.failed == 0)
        show_kill(&d);
    if (d.failed == 0)
        show_cut(&d);
    if (d.failed == 0)
        show_lost(&d);
    if (d.failed == 0)
        show_majority(&d);
    if (keep && d.failed == 0)
        keep_up(dir);
    return finish(&d, start, dir);
}

int latency_main(const char *dir, int coordinators)
{
    static struct demo d;
    struct tellers t = {0};
    uint64_t start = emulated_now_ms();
    bool up = emulated_open(&d.cluster, dir, coordinators);
    check(&d, up && emulated_wait_ready(&d.cluster),
          "%d coordinator%s and three participants are connected", coordinators,
          coordinators == 1 ? ", in virginia," : "s");
    if (d.failed > 0)
        return finish(&d, start, dir);
    show_accounts(&d);
    tellers_start(&t, &d.cluster, coordinators == 1 ? 1 : EMULATED_DATACENTERS);
    emulated_sleep_ms(LATENCY_MS);
    tellers_join(&t);
    say_transfers(&t);
    check(&d, t.committed > 0 && t.unknown == 0, "the outcome of every transfer is known");
    tellers_show_latency(&t, false);
    tellers_free(&t);
    return finish(&d, start, dir);
}
