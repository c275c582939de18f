/* `assent bench`: closed-loop load: every client commits a transaction at K participants, and then
 * the next one.
 *
 *     WARMING: until every client has committed once, or some have and the time for that is over
 *     RUNNING: what ends in the given time is measured
 *     DRAINING: what is in flight ends, unmeasured */
#include "tools/cli/subcommands.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <assent/uv.h>

#include "clients/c/admin.h"
#include "lib/system/clock.h"
#include "tools/cli/bulk/bench.h"
#include "tools/cli/bulk/zipf.h"
#include "lib/base/prng.h"
#include "lib/wire/random.h"
#include "tools/status/cluster_state.h"

#define ZIPF_MOST     5.0
#define WARM_TIMEOUTS 3 /* so many times a transaction's time for the warm-up */
/* Clients begin one after the other over this time: begun at once over a long round trip, they
 * would stay together, and each of them would wait for all the others. */
#define SPREAD_MS     500
#define RETRY_MS      50u
#define KEY_DIRECTORY "bench/"

enum {
    OPTION_CLIENTS = 256,
    OPTION_PARTICIPANTS,
    OPTION_AMONG,
    OPTION_SECONDS,
    OPTION_KEYS,
    OPTION_ZIPF,
    OPTION_VALUE_SIZE,
    OPTION_READ,
    OPTION_ADD,
    OPTION_SQL,
    OPTION_NO_WAIT,
    OPTION_COMBINE,
    OPTION_FAIL,
};

enum bench_phase { BENCH_WARMING, BENCH_RUNNING, BENCH_DRAINING };

struct bench_client {
    struct bench_call *bench;
    uv_timer_t timer; /* before it begins, or tries again */
    bool warm;
};

struct bench_call {
    const struct command_call *call;
    struct bench_config config;
    const struct cluster *cluster; /* in force */
    assent *nodes;                 /* a second handle, to ask the nodes what they count */
    assent *db;
    uv_loop_t loop;
    uv_timer_t end;
    struct prng prng;
    struct zipf zipf;
    int order[PARTICIPANTS_MAX]; /* of result.part, shuffled: the first K are the next ones */
    uint8_t *value;
    struct bench_client *client;
    int64_t busy, cold; /* clients with a transaction or a retry under way; without a commit yet */
    enum bench_phase phase;
    uint64_t warm_deadline_us, began_us;
    bool closing;
    int rc;
    struct bench_result result;
};

static const struct argp_option options[] = {
    {"clients", OPTION_CLIENTS, "N", 0, "Concurrent transactions (default: 16)", 0},
    {"participants", OPTION_PARTICIPANTS, "K", 0,
     "Participants per transaction: first one in the client's datacenter, then one in each other "
     "datacenter (default: 2, or fewer if the cluster has fewer)",
     0},
    {"among", OPTION_AMONG, "N", 0,
     "Choose each transaction's K participants at random among N (default: all transactions use "
     "the same ones)",
     0},
    {"seconds", OPTION_SECONDS, "N", 0, "How long to measure (default: 10)", 0},
    {"keys", OPTION_KEYS, "N", 0, "Keys at each participant (default: 10000)", 0},
    {"zipf", OPTION_ZIPF, "THETA", 0,
     "Skew the choice of keys: the probability of the Nth is proportional to 1/N^THETA (default: "
     "0, uniform)",
     0},
    {"value-size", OPTION_VALUE_SIZE, "BYTES", 0, "The size of each value (default: 100)", 0},
    {"read", OPTION_READ, "PERCENT", 0, "The percentage of read-only transactions (default: 0)", 0},
    {"add", OPTION_ADD, NULL, 0, "Add 1 to integers instead of putting values", 0},
    {"sql", OPTION_SQL, "STATEMENT", 0,
     "Run this in databases instead; its parameter is a number from 1 to --keys", 0},
    {"no-wait", OPTION_NO_WAIT, NULL, 0,
     "Continue as soon as the outcome is decided, without waiting for the databases to commit", 0},
    {"combine", OPTION_COMBINE, NULL, 0, "Send transactions that wait at the same time as one", 0},
    {"fail", OPTION_FAIL, "PERCENT", 0,
     "With --sql, the percentage of transactions that fail a check (default: 0)", 0},
    {0},
};

static int zipf_option(const char *arg, double *out)
{
    char *end;
    double theta = strtod(arg, &end);
    if (strspn(arg, "0123456789.") != strlen(arg) || end == arg || *end != '\0' ||
        theta > ZIPF_MOST)
        return command_fail(EX_USAGE, "--zipf: '%.80s' is not a number from 0 to %g", arg,
                            ZIPF_MOST);
    *out = theta;
    return 0;
}

static int option(struct command_call *call, int key, char *arg)
{
    struct bench_config *c = &((struct bench_call *)call->own)->config;
    switch (key) {
    case OPTION_CLIENTS:
        return command_number("--clients", arg, 1, LED_MAX, &c->clients);
    case OPTION_PARTICIPANTS:
        return command_number("--participants", arg, 1, PARTICIPANTS_MAX, &c->participants);
    case OPTION_AMONG:
        return command_number("--among", arg, 1, PARTICIPANTS_MAX, &c->among);
    case OPTION_SECONDS:
        return command_number("--seconds", arg, 1, 86400, &c->seconds);
    case OPTION_KEYS:
        return command_number("--keys", arg, 1, INT32_MAX, &c->keys);
    case OPTION_ZIPF:
        return zipf_option(arg, &c->zipf);
    case OPTION_VALUE_SIZE:
        return command_number("--value-size", arg, 1, VALUE_BYTES_MAX, &c->value_size);
    case OPTION_READ:
        return command_number("--read", arg, 0, 100, &c->read_percent);
    case OPTION_SQL:
        c->sql = arg;
        return 0;
    case OPTION_COMBINE:
        c->combines = true;
        return 0;
    case OPTION_FAIL:
        return command_number("--fail", arg, 0, 99, &c->fail_percent);
    case OPTION_NO_WAIT:
        c->no_wait = true;
        return 0;
    default:
        c->adds = true;
        return 0;
    }
}

/* ---- where the keys are ---- */

/* A prefix whose keys are at this participant only, or NULL. */
static const struct placement *own_placement(const struct cluster *cluster, node_id node)
{
    for (int i = 0; i < cluster->placements; i++)
        if (cluster->placement[i].replicas == 1 && cluster->placement[i].replica[0] == node)
            return &cluster->placement[i];
    return NULL;
}

/* The `round`th participant of the datacenter that has keys of its own, or a database; or NULL. */
static const struct cluster_node *nth_of_dc(const struct cluster *cluster, int dc, int round,
                                            bool database)
{
    for (int i = 0; i < cluster->nodes; i++) {
        const struct cluster_node *node = &cluster->node[i];
        bool fits = database ? cluster_has_database(node) && !cluster_is_standby(node)
                             : own_placement(cluster, node->id) != NULL;
        if (fits && node->datacenter == dc && round-- == 0)
            return node;
    }
    return NULL;
}

static int choose_participants(struct bench_call *b)
{
    const struct cluster *cluster = b->cluster;
    struct bench_config *c = &b->config;
    bool asked = c->participants != 0 || c->among != 0;
    const char *local =
        admin_opened(b->nodes).cluster->datacenter[admin_opened(b->nodes).datacenter];
    int first = 0;
    c->participants = c->participants != 0 ? c->participants : 2;
    int64_t wanted = c->among != 0 ? c->among : c->participants;
    for (int i = 0; i < cluster->datacenters; i++)
        if (strcmp(cluster->datacenter[i],
                   b->call->datacenter != NULL ? b->call->datacenter : local) == 0)
            first = i;
    bool more = true;
    for (int round = 0; more && b->result.parts < wanted; round++) {
        more = false;
        for (int i = 0; i < cluster->datacenters && b->result.parts < wanted; i++) {
            const struct cluster_node *node =
                nth_of_dc(cluster, (first + i) % cluster->datacenters, round, c->sql != NULL);
            if (node == NULL)
                continue;
            const struct placement *own = own_placement(cluster, node->id);
            more = true;
            b->result.part[b->result.parts++] = (struct bench_part){
                .name = node->name, .prefix = own == NULL ? bytes_of_text("") : own->prefix};
        }
    }
    if (b->result.parts == 0 || (asked && b->result.parts < wanted))
        return command_fail(EX_USAGE,
                            "%s: %d have %s in the cluster file, not "
                            "%d; ask for fewer participants, or add placements",
                            c->among != 0 ? "--among" : "--participants", b->result.parts,
                            c->sql != NULL ? "a database" : "a prefix of their own", (int)wanted);
    if (asked && c->participants > wanted)
        return command_fail(
            EX_USAGE, "--among: %d participants are fewer than the %d that one transaction needs",
            (int)wanted, (int)c->participants);
    c->among = b->result.parts;
    c->participants = c->participants < c->among ? c->participants : c->among;
    for (int i = 0; i < b->result.parts; i++)
        b->order[i] = i;
    return 0;
}

/* ---- what the nodes count ---- */

static bool count_syncs(const struct bench_call *b, uint64_t *out)
{
    struct cluster_state *state = cluster_state_ask(b->nodes, 2000);
    bool any = false;
    *out = 0;
    EACH_NODE (node, state) {
        *out += node->syncs;
        any |= node->has.syncs;
    }
    cluster_state_free(state);
    return any;
}

/* ---- the load ---- */

static void client_next(struct bench_client *c);

/* The first K of `order` are any K of them, where there are more. */
static void shuffle(struct bench_call *b)
{
    int k = (int)b->config.participants, n = b->result.parts;
    for (int i = 0; k < n && i < k; i++) {
        int j = i + (int)prng_below(&b->prng, (uint64_t)(n - i)), at = b->order[i];
        b->order[i] = b->order[j];
        b->order[j] = at;
    }
}

static assent_status build_sql(struct bench_call *b, assent_txn *t)
{
    assent_status status = b->config.no_wait ? assent_txn_no_wait(t) : ASSENT_OK;
    const bool fails =
        b->phase == BENCH_RUNNING && prng_below(&b->prng, 100) < (uint64_t)b->config.fail_percent;
    shuffle(b);
    for (int i = 0; status == ASSENT_OK && i < b->config.participants; i++) {
        char number[24];
        int len = snprintf(number, sizeof number, "%" PRIu64, 1 + zipf_next(&b->zipf, &b->prng));
        status = assent_sql(t, b->result.part[b->order[i]].name, b->config.sql,
                            &(assent_value){ASSENT_NUMBER, number, (size_t)len}, 1,
                            fails && i == 0 ? INT32_MAX : ASSENT_ANY_ROWS);
    }
    return status;
}

static assent_status build(struct bench_call *b, assent_txn *t)
{
    assent_status status = ASSENT_OK;
    bool reads = prng_below(&b->prng, 100) < (uint64_t)b->config.read_percent;
    shuffle(b);
    for (int i = 0; status == ASSENT_OK && i < b->config.participants; i++) {
        char key[KEY_BYTES_MAX + 64];
        struct bytes prefix = b->result.part[b->order[i]].prefix;
        memcpy(key, prefix.data, prefix.len);
        int digits = snprintf(key + prefix.len, 64, KEY_DIRECTORY "%s%08" PRIu64,
                              b->config.adds ? "n" : "v", zipf_next(&b->zipf, &b->prng));
        size_t len = prefix.len + (size_t)digits;
        if (reads)
            status = assent_read(t, key, len);
        else if (b->config.adds)
            status = assent_add(t, key, len, 1, NULL);
        else
            status = assent_put(t, key, len, b->value, (size_t)b->config.value_size);
    }
    return status;
}

static void end_closed(void *arg)
{
    struct bench_call *b = arg;
    uv_close((uv_handle_t *)&b->end, NULL);
    for (int64_t i = 0; i < b->config.clients; i++)
        uv_close((uv_handle_t *)&b->client[i].timer, NULL);
}

/* Once nothing is in flight. */
static void close_when_idle(struct bench_call *b)
{
    if (b->busy > 0 || b->closing)
        return;
    b->closing = true;
    assent_close_uv(b->db, end_closed, b);
}

static void stop(struct bench_call *b, int rc)
{
    if (b->rc == 0)
        b->rc = rc;
    b->phase = BENCH_DRAINING;
    for (int64_t i = 0; i < b->config.clients; i++)
        if (uv_is_active((uv_handle_t *)&b->client[i].timer)) {
            uv_timer_stop(&b->client[i].timer);
            b->busy--;
        }
    close_when_idle(b);
}

static void on_end(uv_timer_t *timer)
{
    struct bench_call *b = timer->data;
    b->result.seconds = (double)(clock_now_us() - b->began_us) / 1e6;
    stop(b, 0);
}

static void start_measuring(struct bench_call *b)
{
    b->phase = BENCH_RUNNING;
    b->began_us = clock_now_us();
    uv_update_time(&b->loop);
    uv_timer_start(&b->end, on_end, (uint64_t)b->config.seconds * 1000, 0);
}

static void on_later(uv_timer_t *timer)
{
    struct bench_client *c = timer->data;
    c->bench->busy--;
    client_next(c);
}

static void client_later(struct bench_client *c, uint64_t ms)
{
    c->bench->busy++;
    uv_timer_start(&c->timer, on_later, ms, 0);
}

static void warmed(struct bench_client *c, assent_status status, const char *why, uint32_t pause_ms)
{
    struct bench_call *b = c->bench;
    const bool overdue = clock_now_us() >= b->warm_deadline_us;
    if (status != ASSENT_OK && (assent_retryable(status) || assent_maybe_committed(status)) &&
        (!overdue || b->cold < b->config.clients)) {
        if (overdue) /* In an overloaded cluster, some clients may never get their turn. */
            start_measuring(b);
        client_later(c, pause_ms);
        return;
    }
    if (status != ASSENT_OK) {
        stop(b, command_fail_status(b->call, status, why));
        return;
    }
    b->cold -= !c->warm;
    c->warm = true;
    if (b->cold == 0)
        start_measuring(b);
    client_next(c);
}

static void on_commit(assent_txn *t, assent_status status, const assent_commit_info *info,
                      const char *why, void *arg)
{
    struct bench_client *c = arg;
    struct bench_call *b = c->bench;
    b->busy--;
    const uint32_t asked_ms = assent_txn_retry_after_ms(t);
    const uint32_t pause_ms =
        RETRY_MS + (asked_ms == 0 ? 0 : (uint32_t)random_bits() % (2 * asked_ms));
    b->result.committed_all += status == ASSENT_OK;
    if (status == ASSENT_OK)
        b->result.attempts += 1.0 / assent_txn_group_size(t);
    assent_txn_free(t);
    switch (b->phase) {
    case BENCH_WARMING:
        warmed(c, status, why, pause_ms);
        return;
    case BENCH_RUNNING:
        bench_count(&b->result, status, info);
        if (status == ASSENT_OVERLOADED)
            client_later(c, pause_ms);
        else
            client_next(c);
        return;
    case BENCH_DRAINING:
        close_when_idle(b);
        return;
    }
}

static void client_next(struct bench_client *c)
{
    struct bench_call *b = c->bench;
    assent_txn *t = assent_txn_new(b->db);
    assent_status status = b->config.sql != NULL ? build_sql(b, t) : build(b, t);
    if (status == ASSENT_OK && b->config.combines)
        status = assent_txn_combine(t, true);
    if (status == ASSENT_OK)
        status = assent_commit_uv(t, 0, on_commit, c);
    b->busy += status == ASSENT_OK;
    if (status == ASSENT_OK)
        return;
    assent_txn_free(t);
    stop(b, command_fail_status(b->call, status, assent_error()));
}

/* ---- the subcommand ---- */

static int run_load(struct bench_call *b, const assent_options *how)
{
    uv_loop_init(&b->loop);
    assent_status status = assent_open_uv(&b->db, &b->loop, how);
    if (status != ASSENT_OK) {
        uv_loop_close(&b->loop);
        return command_fail_status(b->call, status, assent_error());
    }
    uint64_t ms = b->call->timeout_ms == 0 ? TXN_TIMEOUT_MS_DEFAULT : b->call->timeout_ms;
    b->warm_deadline_us = clock_now_us() + ms * 1000 * WARM_TIMEOUTS;
    b->client = xcalloc((size_t)b->config.clients, sizeof *b->client);
    b->value = xmalloc((size_t)b->config.value_size);
    memset(b->value, 'x', (size_t)b->config.value_size);
    prng_seed(&b->prng, random_bits());
    zipf_init(&b->zipf, (uint64_t)b->config.keys, b->config.zipf);
    b->cold = b->config.clients;
    uv_timer_init(&b->loop, &b->end);
    b->end.data = b;
    for (int64_t i = 0; i < b->config.clients; i++) {
        b->client[i].bench = b;
        uv_timer_init(&b->loop, &b->client[i].timer);
        b->client[i].timer.data = &b->client[i];
        client_later(&b->client[i], (uint64_t)(i * SPREAD_MS / b->config.clients));
    }
    uv_run(&b->loop, UV_RUN_DEFAULT);
    uv_loop_close(&b->loop);
    free(b->client);
    free(b->value);
    return b->rc;
}

static void defaults(struct bench_config *c)
{
    c->clients = c->clients == 0 ? 16 : c->clients;
    c->seconds = c->seconds == 0 ? 10 : c->seconds;
    c->keys = c->keys == 0 ? 10000 : c->keys;
    c->value_size = c->value_size == 0 ? 100 : c->value_size;
}

static int run_opened(struct bench_call *b, const assent_options *how)
{
    uint64_t before = 0, after;
    command_learn_map(b->nodes);
    b->cluster = admin_view(b->nodes)->cluster;
    int rc = choose_participants(b);
    if (rc != 0)
        return rc;
    bool counted = count_syncs(b, &before);
    rc = run_load(b, how);
    if (rc == 0) {
        b->result.has_syncs = counted && count_syncs(b, &after) && after >= before;
        b->result.syncs = b->result.has_syncs ? after - before : 0;
        bench_show(&b->config, &b->result, b->call->output);
        if (b->result.committed.n == 0)
            rc = command_fail(EXIT_ABORTED,
                              "bench: nothing committed; run 'assent status' to check the cluster");
    }
    return rc;
}

static int run(struct command_call *call)
{
    struct bench_call *b = call->own;
    assent_options how;
    b->call = call;
    defaults(&b->config);
    int rc = command_options(call, &how);
    if (rc == 0)
        rc = command_open(call, &b->nodes);
    if (rc != 0)
        return rc;
    rc = run_opened(b, &how);
    assent_close(b->nodes);
    return rc;
}

const struct command command_bench = {
    .name = "bench",
    .words = "",
    .summary = "Measure commit throughput and latency",
    .detail =
        "Each client commits transactions in sequence. Without --sql, a transaction uses one "
        "random key at each "
        "of K participants, under a prefix that only that participant holds (PREFIX" KEY_DIRECTORY
        "...). Latencies include only committed transactions.",
    .connects = true,
    .options = options,
    .option = option,
    .own_size = sizeof(struct bench_call),
    .run = run,
};
