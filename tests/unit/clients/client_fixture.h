/* libassent against a fake cluster: coordinators and participants on the real transport, in a
 * thread of their own, which answer as each test tells them to.
 *
 *   datacenters a, b, c; coordinators ca (1), cb (2), cc (3); participants pa (11, in a), pb (12,
 * in b) placement: "a/" at pa; "r/" at pa and pb. The client is in a. */
#ifndef TESTS_UNIT_CLIENTS_CLIENT_FIXTURE_H
#define TESTS_UNIT_CLIENTS_CLIENT_FIXTURE_H

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include <assent/uv.h>

#include "lib/protocol/figures.h"
#include "clients/c/request/clock.h"
#include "lib/cluster/keys.h"
#include "lib/system/log.h"
#include "lib/network/transport.h"
#include "lib/wire/ops_codec.h"

#define FAKES   5
#define COMMITS 4096
#define K(text) (text), (sizeof(text) - 1)

struct fakes;

struct fake {
    struct fakes *all;
    const char *name;
    node_id id;
    enum role role;
    const char *datacenter;
    uint16_t port;
    uint32_t incarnation;
    struct transport *transport; /* NULL: not running */
};

/* What a test can look at: the COMMITs that arrived, in order. */
struct seen_commit {
    struct txid txid;
    node_id at;
    struct home home;
    uint64_t priority_ms;
    uint32_t timeout_ms;
    hlc_ts ts;
};

typedef void (*fake_answer)(struct fake *at, const struct peer *peer, struct msg *m);

struct fakes {
    uv_loop_t loop;
    uv_async_t wake;
    uv_thread_t thread;
    uv_mutex_t mutex;
    uv_cond_t changed;
    void (*todo)(struct fakes *f, void *arg); /* run on the fakes' thread */
    void *todo_arg;
    int closing; /* transports that are not closed yet */
    bool ending;

    char folder[64];
    char cluster_file[128];
    struct noise_keypair keys[FAKES];
    struct cluster *cluster; /* as the nodes know it */
    struct fake fake[FAKES];

    /* on the fakes' thread, or under the mutex */
    fake_answer answer;
    int commits, outcomes, reads;
    int surveys; /* STATUS requests of assent_nodes() */
    struct seen_commit commit[COMMITS];
    node_id outcome_at;
    struct home outcome_home;
    struct txid outcome_txid;
    assent_status outcome_status; /* what questions are answered */
};

static struct fakes *fakes;
/* The clocks of all nodes are so far ahead of this program's. */
static _Atomic int64_t fakes_ahead_ms;

static uint64_t fake_wall_ms(void)
{
    return clock_wall_ms() + (uint64_t)fakes_ahead_ms;
}

/* ---- the fakes' thread ---- */

static void up(void *arg, const struct peer *peer)
{
    (void)arg;
    (void)peer;
}

static void down(void *arg, const struct peer *peer, const char *why)
{
    (void)arg;
    (void)peer;
    (void)why;
}

static void message(void *arg, const struct peer *peer, struct msg *m)
{
    struct fake *at = arg;
    struct fakes *f = at->all;
    uv_mutex_lock(&f->mutex);
    if (m->type == MSG_COMMIT && f->commits < COMMITS)
        f->commit[f->commits++] = (struct seen_commit){m->head.txid,         at->id,
                                                       m->head.home,         m->commit.priority_ms,
                                                       m->commit.timeout_ms, m->commit.ts};
    if (m->type == MSG_OUTCOME) {
        f->outcomes++;
        f->outcome_at = at->id;
        f->outcome_home = m->head.home;
        f->outcome_txid = m->head.txid;
    }
    if (m->type == MSG_READ)
        f->reads++;
    if (m->type == MSG_STATUS && m->status.options.figures)
        f->surveys++;
    fake_answer answer = f->answer;
    uv_cond_broadcast(&f->changed);
    uv_mutex_unlock(&f->mutex);
    if (m->type == MSG_MAP_ORDER && m->map_order.text == NULL) { /* The history has no loss. */
        struct msg *r = msg_new(MSG_MAP_ORDERED, NULL);
        r->map_ordered = (struct msg_map_ordered){.request = m->map_order.request, .number = 1};
        transport_send(at->transport, (struct addr){0, peer->conn}, r);
        msg_unref(r);
    } else if (m->type != MSG_CONTEXT) {
        answer(at, peer, m);
    }
}

static void reply(struct fake *at, const struct peer *peer, struct msg *m)
{
    transport_send(at->transport, (struct addr){0, peer->conn}, m);
    msg_unref(m);
}

static struct blob *one_result(struct bytes key, const char *value, bool found)
{
    struct result result = {.found = found,
                            .key = key,
                            .value = bytes_of_text(value),
                            .version = {.ts = 9, .applies = 1}};
    return results_encode(&result, 1);
}

static void answer_result(struct fake *at, const struct peer *peer, const struct msg *m,
                          assent_status status)
{
    struct msg *r = msg_new(MSG_RESULT, &m->head);
    r->result.status = status;
    r->result.commit_ts = status == ASSENT_OK ? hlc_from_ms(txid_ms(&m->head.txid)) : 0;
    if (m->type == MSG_COMMIT) {
        r->result.total_us = 500;
        r->result.quorum_us = 50;
        r->result.participants = m->commit.participants;
        for (int i = 0; i < m->commit.participants.n; i++) {
            r->result.breakdown[i] = (struct breakdown){10, 20, 30};
            r->result.results[i] = one_result(bytes_of_text("r/k"), "as of the commit", true);
        }
    }
    if (status == ASSENT_CONFLICT) {
        r->result.culprit = 11;
        r->result.detail = blob_new(bytes_of_text("key a/x is taken"));
    }
    reply(at, peer, r);
}

/* The value of a key is the name of the participant; keys with "absent" in them are not there. */
static void answer_read(struct fake *at, const struct peer *peer, const struct msg *m)
{
    struct ops ops;
    char why[128];
    struct msg *r = msg_new(MSG_READ_RESULT, NULL);
    r->read_result.request = m->read.request;
    r->read_result.status = ops_decode(m->read.ops, &ops, why, sizeof why);
    r->read_result.ts = hlc_from_ms(fake_wall_ms());
    struct bytes key = ops.op[0].key;
    bool found = memmem(key.data, key.len, "absent", 6) == NULL;
    r->read_result.results = one_result(key, found ? at->name : "", found);
    ops_free(&ops);
    reply(at, peer, r);
}

static void answer_all(struct fake *at, const struct peer *peer, struct msg *m)
{
    struct msg *r;
    switch (m->type) {
    case MSG_COMMIT:
        answer_result(at, peer, m, ASSENT_OK);
        break;
    case MSG_OUTCOME:
        answer_result(at, peer, m, at->all->outcome_status);
        break;
    case MSG_READ:
        answer_read(at, peer, m);
        break;
    case MSG_STATUS:
        r = msg_new(MSG_STATUS_RESULT, NULL);
        r->status_result.request = m->status.request;
        r->status_result.text = blob_new(bytes_of_text("led 3\n"));
        reply(at, peer, r);
        break;
    default:
        break;
    }
}

static inline void answer_nothing(struct fake *at, const struct peer *peer, struct msg *m)
{
    (void)at;
    (void)peer;
    (void)m;
}

static void fake_closed(void *arg)
{
    struct fake *fake = arg;
    uv_mutex_lock(&fake->all->mutex);
    fake->all->closing--;
    uv_cond_broadcast(&fake->all->changed);
    uv_mutex_unlock(&fake->all->mutex);
}

static void fake_stop(struct fake *fake)
{
    struct fakes *f = fake->all;
    if (fake->transport == NULL)
        return;
    uv_mutex_lock(&f->mutex);
    f->closing++;
    uv_mutex_unlock(&f->mutex);
    transport_close(fake->transport, 0, fake_closed, fake);
    fake->transport = NULL;
}

static void fake_start(struct fake *fake)
{
    struct fakes *f = fake->all;
    char why[256] = "";
    struct transport_config config = {
        .cluster = f->cluster,
        .keys = f->keys[fake - f->fake],
        .self = {.role = fake->role,
                 .node = fake->id,
                 .incarnation = ++fake->incarnation,
                 .epoch = f->cluster->epoch,
                 .set_hash = f->cluster->set_hash,
                 .protocol = PROTOCOL_NUMBER},
        .wall_ms = fake_wall_ms,
    };
    snprintf(config.self.name, sizeof config.self.name, "%s", fake->name);
    struct transport_handlers handlers = {.arg = fake, .up = up, .down = down, .message = message};
    fake->transport = transport_new(&f->loop, &config, &handlers);
    if (transport_listen(fake->transport, "127.0.0.1", fake->port, &fake->port, why, sizeof why) !=
        0) {
        fprintf(stderr, "%s\n", why);
        abort();
    }
}

static void woken(uv_async_t *wake)
{
    struct fakes *f = wake->data;
    uv_mutex_lock(&f->mutex);
    void (*todo)(struct fakes *, void *) = f->todo;
    bool ending = f->ending && f->closing == 0;
    uv_mutex_unlock(&f->mutex);
    if (todo != NULL)
        todo(f, f->todo_arg);
    uv_mutex_lock(&f->mutex);
    if (f->todo == todo)
        f->todo = NULL;
    uv_cond_broadcast(&f->changed);
    uv_mutex_unlock(&f->mutex);
    if (ending)
        uv_close((uv_handle_t *)wake, NULL);
}

static void run_fakes(void *arg)
{
    struct fakes *f = arg;
    sigset_t pipe;
    sigemptyset(&pipe);
    sigaddset(&pipe, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &pipe, NULL); /* as the daemons ignore it */
    uv_run(&f->loop, UV_RUN_DEFAULT);
}

/* ---- what tests do with them ---- */

/* Runs todo on the fakes' thread and waits for it. */
static void on_fakes(void (*todo)(struct fakes *f, void *arg), void *arg)
{
    uv_mutex_lock(&fakes->mutex);
    fakes->todo = todo;
    fakes->todo_arg = arg;
    uv_async_send(&fakes->wake);
    while (fakes->todo != NULL)
        uv_cond_wait(&fakes->changed, &fakes->mutex);
    uv_mutex_unlock(&fakes->mutex);
}

static struct fake *fake_named(const char *name)
{
    for (int i = 0; i < FAKES; i++) {
        if (strcmp(fakes->fake[i].name, name) == 0)
            return &fakes->fake[i];
    }
    abort();
}

static void do_start(struct fakes *f, void *arg)
{
    (void)f;
    fake_start(fake_named(arg));
}

static void do_stop(struct fakes *f, void *arg)
{
    (void)f;
    fake_stop(fake_named(arg));
}

static inline void start_node(const char *name)
{
    char copy[8];
    snprintf(copy, sizeof copy, "%s", name);
    on_fakes(do_start, copy);
}

static inline void stop_node(const char *name)
{
    char copy[8];
    snprintf(copy, sizeof copy, "%s", name);
    on_fakes(do_stop, copy);
}

static inline void answer_with(fake_answer answer, assent_status outcome)
{
    uv_mutex_lock(&fakes->mutex);
    fakes->answer = answer;
    fakes->outcome_status = outcome;
    uv_mutex_unlock(&fakes->mutex);
}

static inline int counted(const int *counter)
{
    uv_mutex_lock(&fakes->mutex);
    int n = *counter;
    uv_mutex_unlock(&fakes->mutex);
    return n;
}

/* What the fakes have written so far may be read now. */
static inline void look(void)
{
    uv_mutex_lock(&fakes->mutex);
    uv_mutex_unlock(&fakes->mutex);
}

/* Waits, as long as it takes, until the counter has reached n. */
static inline void wait_for(const int *counter, int n)
{
    uv_mutex_lock(&fakes->mutex);
    while (*counter < n)
        uv_cond_wait(&fakes->changed, &fakes->mutex);
    uv_mutex_unlock(&fakes->mutex);
}

/* ---- the cluster's files ---- */

static void key_hex(const struct noise_keypair *pair, char out[2 * NOISE_KEY_BYTES + 1])
{
    bytes_hex(bytes_of(pair->public, NOISE_KEY_BYTES), out);
}

static void put(struct writer *w, const char *format, ...)
{
    char line[512];
    va_list args;
    va_start(args, format);
    int n = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    writer_raw(w, line, (size_t)n);
}

/* The cluster file with these clients. */
static void write_text(struct writer *w, const char *clients)
{
    char hex[2 * NOISE_KEY_BYTES + 1];
    put(w, "cluster: {id: 000102030405060708090a0b0c0d0e0f, name: t, epoch: 1}\n"
           "datacenters: [a, b, c]\nnodes:\n");
    for (int i = 0; i < FAKES; i++) {
        const struct fake *fake = &fakes->fake[i];
        key_hex(&fakes->keys[i], hex);
        put(w,
            "  - {id: %u, name: %s, role: %s, datacenter: %s, address: \"127.0.0.1:%u\", "
            "keys: [\"%s\"]}\n",
            fake->id, fake->name, role_name(fake->role), fake->datacenter,
            fake->port == 0 ? (unsigned)i + 1 : fake->port, hex);
    }
    put(w, "clients:\n%s", clients);
    put(w, "placement:\n  - {prefix: \"a/\", participants: [pa]}\n"
           "  - {prefix: \"r/\", participants: [pa, pb]}\n");
}

static void write_file(const char *path, struct bytes text)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    assert_int_equal(fwrite(text.data, 1, text.len, file), text.len);
    assert_int_equal(fclose(file), 0);
}

static void file_path(char out[128], const char *name)
{
    snprintf(out, 128, "%s/%s", fakes->folder, name);
}

static void do_start_all(struct fakes *f, void *arg)
{
    (void)arg;
    for (int i = 0; i < FAKES; i++)
        fake_start(&f->fake[i]);
}

static void do_stop_all(struct fakes *f, void *arg)
{
    (void)arg;
    for (int i = 0; i < FAKES; i++)
        fake_stop(&f->fake[i]);
}

/* Keys and files: the nodes' own view, which knows only "app", and the file that the client opens,
 * with the ports that the nodes got and a client that the nodes do not know. */
static void make_files(void)
{
    static const char *const client_names[] = {"app", "stranger"};
    char path[128], why[512], clients[2][160], both[320];
    struct writer w = {0};
    for (int i = 0; i < 2; i++) {
        struct noise_keypair pair;
        char hex[2 * NOISE_KEY_BYTES + 1], name[32];
        snprintf(name, sizeof name, "%s.key", client_names[i]);
        file_path(path, name);
        noise_keypair_new(&pair);
        assert_int_equal(key_file_create(path, &pair, why, sizeof why), ASSENT_OK);
        key_hex(&pair, hex);
        snprintf(clients[i], sizeof clients[i], "  - {name: %s, admin: true, keys: [\"%s\"]}\n",
                 client_names[i], hex);
    }
    write_text(&w, clients[0]);
    fakes->cluster = cluster_parse((const char *)w.data, w.len, "t.yaml", why, sizeof why);
    if (fakes->cluster == NULL)
        fail_msg("%s", why);
    w.len = 0;
    on_fakes(do_start_all, NULL);
    snprintf(both, sizeof both, "%s%s", clients[0], clients[1]);
    write_text(&w, both);
    file_path(fakes->cluster_file, "cluster.yaml");
    write_file(fakes->cluster_file, writer_view(&w));
    writer_free(&w);
}

static int start_fakes(void **state)
{
    static const struct fake nodes[FAKES] = {
        {.name = "ca", .id = 1, .role = ROLE_COORDINATOR, .datacenter = "a"},
        {.name = "cb", .id = 2, .role = ROLE_COORDINATOR, .datacenter = "b"},
        {.name = "cc", .id = 3, .role = ROLE_COORDINATOR, .datacenter = "c"},
        {.name = "pa", .id = 11, .role = ROLE_PARTICIPANT, .datacenter = "a"},
        {.name = "pb", .id = 12, .role = ROLE_PARTICIPANT, .datacenter = "b"},
    };
    (void)state;
    const char *tmp = getenv("TMPDIR");
    fakes = xcalloc(1, sizeof *fakes);
    fakes_ahead_ms = 0;
    snprintf(fakes->folder, sizeof fakes->folder, "%.32s/assent-client-XXXXXX",
             tmp == NULL ? "/tmp" : tmp);
    if (mkdtemp(fakes->folder) == NULL)
        return -1;
    fakes->answer = answer_all;
    for (int i = 0; i < FAKES; i++) {
        fakes->fake[i] = nodes[i];
        fakes->fake[i].all = fakes;
        noise_keypair_new(&fakes->keys[i]);
    }
    uv_mutex_init(&fakes->mutex);
    uv_cond_init(&fakes->changed);
    uv_loop_init(&fakes->loop);
    uv_async_init(&fakes->loop, &fakes->wake, woken);
    fakes->wake.data = fakes;
    uv_thread_create(&fakes->thread, run_fakes, fakes);
    make_files();
    return 0;
}

static int stop_fakes(void **state)
{
    (void)state;
    on_fakes(do_stop_all, NULL);
    uv_mutex_lock(&fakes->mutex);
    while (fakes->closing > 0)
        uv_cond_wait(&fakes->changed, &fakes->mutex);
    fakes->ending = true;
    uv_async_send(&fakes->wake);
    uv_mutex_unlock(&fakes->mutex);
    uv_thread_join(&fakes->thread);
    int left = uv_loop_close(&fakes->loop);
    uv_cond_destroy(&fakes->changed);
    uv_mutex_destroy(&fakes->mutex);
    static const char *const files[] = {"app.key", "stranger.key", "cluster.yaml", "bad.yaml",
                                        "other.key"};
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        char path[128];
        file_path(path, files[i]);
        unlink(path);
    }
    left |= rmdir(fakes->folder);
    cluster_free(fakes->cluster);
    free(fakes);
    return left;
}

/* ---- opening, and small transactions ---- */

static assent *open_as(const char *client, uint32_t timeout_ms)
{
    assent *db;
    assent_options options = {.cluster_file = fakes->cluster_file,
                              .client = client,
                              .datacenter = "a",
                              .timeout_ms = timeout_ms};
    if (assent_open(&db, &options) != ASSENT_OK)
        fail_msg("%s", assent_error());
    return db;
}

/* So long that only a lost answer can end it. */
static assent *open_app(void)
{
    return open_as("app", 60000);
}

static assent_txn *put_txn(assent *db)
{
    assent_txn *t = assent_txn_new(db);
    assert_int_equal(assent_put(t, K("a/x"), K("v")), ASSENT_OK);
    return t;
}

static void assert_status(assent_status status, assent_status expected)
{
    if (status != expected)
        fail_msg("%s instead of %s: %s", assent_status_name(status), assent_status_name(expected),
                 assent_error());
}

static assent_status commit_one(assent *db, uint32_t timeout_ms, assent_commit_info *info)
{
    assent_txn *t = put_txn(db);
    assent_status status = assent_commit_within(t, timeout_ms, info);
    assent_txn_free(t);
    return status;
}

/* Until the client is connected to the coordinator of its own datacenter. */
static void connect_near(assent *db)
{
    assent_commit_info info = {0};
    for (;;) {
        assert_status(commit_one(db, 0, &info), ASSENT_OK);
        if (strcmp(info.coordinator, "ca") == 0)
            break;
        uv_sleep(2);
    }
    uv_mutex_lock(&fakes->mutex);
    fakes->commits = 0;
    uv_mutex_unlock(&fakes->mutex);
}

#endif
