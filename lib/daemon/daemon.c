/* The loop of a node: messages and finished storage jobs become events; the core's effects become
 * sends and storage jobs. The loop thread never touches the disk.
 *
 *   transport --message--> step() --effects--> send now
 *   storage   --done-----> step()          \-> job: run, sync, then send what waited for it
 *
 * Stopping: SIGTERM or SIGINT refuses new work, waits for what is under way (at most STOP_WAIT_MS),
 * sends what is queued, finishes all storage jobs and exits 0. A second signal exits at once. The
 * loop outlives the storage thread, which wakes it to the last. */
#include "lib/daemon/daemon.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sysexits.h>
#include <unistd.h>
#include <uv.h>

#include "lib/base/index.h"
#include "lib/base/version.h"
#include "lib/daemon/active_file.h"
#include "lib/daemon/crashpoint.h"
#include "lib/daemon/identity.h"
#include "lib/daemon/daemon_args.h"
#include "lib/protocol/admission/refusals.h"
#include "lib/daemon/disk_probe.h"
#include "lib/daemon/database.h"
#include "lib/daemon/driver.h"
#include "lib/daemon/figures.h"
#include "lib/daemon/listen_file.h"
#include "lib/daemon/membership.h"
#include "lib/daemon/outdated.h"
#include "lib/daemon/reload.h"
#include "lib/daemon/signals.h"
#include "lib/cluster/keys.h"
#include "lib/protocol/clocks.h"
#include "lib/storage/storage.h"
#include "lib/system/clock.h"
#include "lib/system/log_queue.h"
#include "lib/system/process.h"
#include "lib/system/supervisor.h"
#include "lib/system/test_clock.h"
#include "lib/network/admission.h"
#include "lib/network/transport.h"
#include "lib/wire/random.h"
#include "lib/wire/relay.h"

#define BEAT_MS          200u
#define BEATS_PER_SECOND 5u

#define STOP_WAIT_MS     5000u
#define STOP_DRAIN_MS    500u
#define WHY_BYTES        512u
#define CLOCK_MATTERS_MS 1000
#define FIRST_SECOND     1700000000u /* of Unix time: no cluster is older */

struct daemon {
    const struct node_role *role;
    struct daemon_args args;
    char **argv;
    struct cluster *file;          /* of the start */
    const struct cluster *cluster; /* in force */
    const struct cluster_node *self;
    struct driver driver;
    struct node_start start;
    uv_loop_t loop;
    struct transport_bounds room;
    struct transport *transport;
    struct storage *storage;
    uv_async_t stored;
    uv_poll_t database;
    uv_work_t aside;
    uv_prepare_t turn;
    uv_timer_t deadline, beat, stopping, crash, follow;
    struct signals signals;
    struct figures figures;
    struct outdated outdated;
    struct refusals gateways; /* It counts their reports. */
    struct disk_probe disk;
    struct reload reload;
    struct active_file active_file;
    struct membership membership;
    struct identity identity;
    uint64_t stop_at_us;
    bool closing;
    uint64_t started_us;
    uint64_t beats, beat_ms;
    bool silent[COORDINATORS_MAX]; /* what the core was told last */
    uint64_t armed_us;             /* when `deadline` fires; UINT64_MAX: it does not run */
};

static _Noreturn void exit_at_once(int status)
{
    log_queue_flush();
    _exit(status);
}

/* ---- the host of the driver and of the storage ---- */

static uint64_t host_now_us(void *arg)
{
    (void)arg;
    return clock_boot_us();
}

/* The storage thread waits on CLOCK_MONOTONIC. */
static uint64_t storage_now_us(void *arg)
{
    (void)arg;
    return uv_hrtime() / 1000;
}

static uint64_t host_wall_ms(void *arg)
{
    (void)arg;
    return test_clock_wall_ms();
}

static void on_deadline(uv_timer_t *timer);

/* A deadline that has moved away is looked at when the timer fires: most are never reached. */
static void arm_deadline(void *arg)
{
    struct daemon *d = arg;
    uint64_t at = driver_deadline(&d->driver);
    if (d->closing || at >= d->armed_us)
        return;
    uint64_t now = clock_boot_us();
    d->armed_us = at;
    uv_timer_start(&d->deadline, on_deadline, at > now ? (at - now + 999) / 1000 : 0, 0);
}

static void on_deadline(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    struct event e = {.kind = EVENT_TICK};
    d->armed_us = UINT64_MAX;
    if (driver_deadline(&d->driver) <= clock_boot_us())
        driver_step(&d->driver, &e);
    else
        arm_deadline(d);
}

static void on_crash(uv_timer_t *timer)
{
    (void)timer;
    crashpoint_die();
}

static void count_result(struct daemon *d, const struct msg *m)
{
    uint32_t floor_us = 0;
    for (int i = 0; i < m->result.participants.n; i++) {
        const struct peer *peer = transport_peer(d->transport, m->result.participants.id[i]);
        if (peer != NULL && peer->rtt_us > floor_us)
            floor_us = peer->rtt_us;
        const struct cluster_node *node = cluster_node(d->cluster, m->result.participants.id[i]);
        if (node != NULL)
            d->figures.work[node->id] = figures_work_of(node->database.dialect);
    }
    figures_result(&d->figures, m, floor_us, clock_boot_us());
}

/* Only a relayed request makes a node receive an answer that is meant for a client. The address
 * then has the coordinator and the route. */
static assent_status send_or_relay(struct daemon *d, struct addr to, const struct msg *m)
{
    if (to.node == 0 || (m->type != MSG_READ_RESULT && m->type != MSG_STATUS_RESULT))
        return transport_send(d->transport, to, m);
    struct msg *relay = relay_wrap(m, 0, to.conn);
    const assent_status status =
        relay == NULL ? ASSENT_TOO_LARGE : transport_send(d->transport, to, relay);
    msg_unref(relay);
    return status;
}

static void send_message(void *arg, struct addr to, struct msg *m)
{
    struct daemon *d = arg;
    crashpoint("before-send", msg_name(m->type));
    if (m->type == MSG_RESULT && to.node == 0)
        count_result(d, m);
    if (m->type == MSG_VOTE)
        figures_vote(&d->figures, m, to.node, clock_boot_us());
    assent_status status = send_or_relay(d, to, m);
    if (status == ASSENT_OVERLOADED || status == ASSENT_TOO_LARGE)
        LOG(LOGGER_WARN, "daemon.not_sent", assent_status_text(status),
            LOG_TEXT("type", msg_name(m->type)), LOG_NUMBER("peer_id", to.node));
    if (crashpoint_reached("after-send", msg_name(m->type)))
        uv_timer_start(&d->crash, on_crash, 1, 0); /* the loop turn's messages leave at its end */
}

static void submit(void *arg, struct storage_job *job)
{
    storage_queue(((struct daemon *)arg)->storage, job);
}

static void aside_run(uv_work_t *work)
{
    struct storage_job *job = work->data;
    job->status = job->run(job, NULL);
}

static void aside_done(uv_work_t *work, int status)
{
    struct storage_job *job = work->data;
    (void)status;
    job->done(job);
}

static void run_aside(void *arg, struct storage_job *job)
{
    struct daemon *d = arg;
    d->aside.data = job;
    uv_queue_work(&d->loop, &d->aside, aside_run, aside_done);
}

static bool disk_full(void *arg)
{
    return storage_disk_full(((struct daemon *)arg)->storage);
}

static void follow_cluster(uv_timer_t *timer);

/* libuv runs the handle first that was started last: this one after the transport's, in which a
 * failed write is an event, too. */
static void on_turn_over(uv_prepare_t *prepare)
{
    struct daemon *d = prepare->data;
    if (!d->closing && d->role->database != NULL)
        d->role->database->flush();
    if (d->storage != NULL)
        storage_wake(d->storage);
    if (!d->closing && d->role->cluster(d->role->arg) != d->cluster)
        uv_timer_start(&d->follow, follow_cluster, 0, 0);
}

static void halt(void *arg, const char *why)
{
    (void)arg;
    LOG(LOGGER_ERROR, "daemon.broken_invariant", why,
        LOG_TEXT("action", "stopped; keep the data directories and report this as a bug"));
    exit_at_once(EX_SOFTWARE);
}

/* The new process image keeps the process id, so no supervisor has to take part. */
static void restart(void *arg, const struct rollback *found)
{
    const struct daemon *d = arg;
    const struct cluster_node *peer = cluster_node(d->cluster, found->peer);
    char path[PATH_MAX];
    LOG(LOGGER_ERROR, "daemon.rolled_back",
        "the data directory is older than a peer remembers, as after the restore of a disk "
        "snapshot; restarting in quarantine: see 'assent status'",
        LOG_TEXT("peer", peer == NULL ? "" : peer->name), LOG_NUMBER("from_ms", found->from_ms),
        LOG_NUMBER("to_ms", found->to_ms));
    if (d->stop_at_us != 0)
        return;
    log_queue_flush();
    signal(SIGHUP, process_is_nohup() ? SIG_IGN : SIG_DFL);
    if (realpath("/proc/self/exe", path) != NULL)
        execv(path, d->argv);
    execv("/proc/self/exe", d->argv); /* An upgrade has replaced the file. */
    _exit(EX_IOERR);
}

/* ---- transport ---- */

static void on_up(void *arg, const struct peer *peer)
{
    struct event e = {.kind = EVENT_PEER_UP,
                      .peer = {.node = peer->node, .incarnation = peer->incarnation}};
    if (peer->node != 0)
        driver_step(&((struct daemon *)arg)->driver, &e);
}

static void on_down(void *arg, const struct peer *peer, const char *why)
{
    struct event e = {.kind = EVENT_PEER_DOWN, .peer = {.node = peer->node}};
    (void)why; /* the transport has logged it */
    if (peer->node == 0) {
        e.kind = EVENT_CLIENT_DOWN;
        e.from = (struct addr){0, peer->conn};
    }
    driver_step(&((struct daemon *)arg)->driver, &e);
}

/* "clock_ahead_ms N" or "clock_behind_ms N", if the own clock is not that of F+1 coordinators. */
static void say_clock(const struct daemon *d, struct writer *text)
{
    int64_t over_ms[COORDINATORS_MAX], behind_ms;
    int known = 0;
    char line[64];
    for (int i = 0; i < d->cluster->coordinators; i++) {
        const struct peer *peer = transport_peer(d->transport, d->cluster->coordinator[i]);
        if (d->cluster->coordinator[i] == d->self->id)
            over_ms[known++] = 0;
        else if (peer != NULL && peer->rtt_us != 0)
            over_ms[known++] = transport_clock_ahead_ms(d->transport, peer);
    }
    if (!clocks_quorum(over_ms, known, d->cluster->coordinators, &behind_ms) ||
        llabs(behind_ms) < CLOCK_MATTERS_MS)
        return;
    int n = snprintf(line, sizeof line, "clock_%s_ms %lld\n", behind_ms > 0 ? "behind" : "ahead",
                     llabs(behind_ms));
    writer_raw(text, line, (size_t)n);
}

static void say_clients(const struct daemon *d, struct writer *text)
{
    size_t n;
    struct transport_client *client = transport_clients(d->transport, &n);
    for (size_t i = 0; i < n; i++) {
        char hex[2 * FIGURES_KEY_BYTES + 1];
        bytes_hex(bytes_of(client[i].key, FIGURES_KEY_BYTES), hex);
        writer_format(text, "client.%s.%s %u\n", client[i].name.text, hex, client[i].connections);
    }
    free(client);
}

/* Behind an empty line, as many lines as a message has room for. */
static void say_figures(const struct daemon *d, const struct transport_stats *net,
                        struct writer *text)
{
    writer_format(text,
                  "\nversion %s\nstorage_queued %u\nbytes_in %" PRIu64 "\nbytes_out %" PRIu64
                  "\nconnections_refused %" PRIu64 "\n",
                  version_text, storage_queued(d->storage), net->bytes_in, net->bytes_out,
                  net->refused);
    writer_format(text, "clients_max %u\n", d->room.clients);
    disk_probe_say(&d->disk, clock_boot_us(), text);
    for (int i = 0; i < d->cluster->nodes; i++) {
        const struct peer *peer = transport_peer(d->transport, d->cluster->node[i].id);
        if (peer != NULL && peer->rtt_us != 0)
            writer_format(text, "peer.%u %u %" PRId64 "\n", (unsigned)peer->node, peer->rtt_us,
                          transport_clock_ahead_ms(d->transport, peer));
    }
    figures_say(&d->figures, d->role->role, clock_boot_us(), text);
    say_clients(d, text);
    while (text->len > STATUS_TEXT_BYTES_MAX || text->data[text->len - 1] != '\n')
        text->len--;
}

static void say_links(const struct daemon *d, struct writer *text)
{
    for (int i = 0; i < d->cluster->nodes; i++) {
        const node_id id = d->cluster->node[i].id;
        if (id != d->self->id &&
            (transport_peer(d->transport, id) == NULL || transport_is_silent(d->transport, id)))
            writer_format(text, "disconnected.%u 1\n", (unsigned)id);
    }
}

static void answer_status(struct daemon *d, const struct event *e)
{
    const struct msg *ask = e->msg;
    struct msg *m = msg_new(MSG_STATUS_RESULT, NULL);
    struct writer text = {0};
    struct store_stats stats;
    struct transport_stats net;
    struct rusage usage;
    char line[512];
    storage_stats(d->storage, &stats);
    transport_stats(d->transport, &net);
    getrusage(RUSAGE_SELF, &usage);
    int n = snprintf(
        line, sizeof line,
        "incarnation %u\nuptime_ms %llu\nstored_rows %llu\nstored_batches %llu\n"
        "syncs %llu\nreplayed_rows %llu\nmessages_in %llu\nmessages_out %llu\n"
        "writes %llu\nconnections %llu\nrefused %llu\nmemory_kib_max %ld\n"
        "disk_full %d\n",
        d->start.incarnation, (unsigned long long)((clock_boot_us() - d->started_us) / 1000),
        (unsigned long long)stats.rows, (unsigned long long)stats.batches,
        (unsigned long long)stats.syncs, (unsigned long long)stats.replayed,
        (unsigned long long)net.messages_in, (unsigned long long)net.messages_out,
        (unsigned long long)net.writes, (unsigned long long)net.connections,
        (unsigned long long)net.refused, usage.ru_maxrss, storage_disk_full(d->storage));
    writer_raw(&text, line, (size_t)n);
    writer_format(&text, "database_bytes %llu\n", (unsigned long long)d->disk.database_bytes);
    writer_format(&text, "protocol %u\nfeatures %u\n", PROTOCOL_NUMBER, PROTOCOL_6_FLAGS);
    say_clock(d, &text);
    driver_status(&d->driver, clock_boot_us(), &text);
    const struct status_options *options = &ask->status.options;
    if (options->refusal.at != BOTTLENECK_NONE)
        refusals_count(&d->gateways, options->refusal, e->client, clock_boot_us());
    refusals_status(&d->gateways, "gateway_bottleneck", clock_boot_us(), &text);
    if (ask->status.outdated != NULL)
        outdated_note_package(&d->outdated, blob_bytes(ask->status.outdated), e->client,
                              clock_boot_us());
    outdated_status(&d->outdated, clock_boot_us(), &text);
    if (options->links && d->role->role == ROLE_COORDINATOR)
        say_links(d, &text);
    if (options->inspection && d->role->inspect != NULL)
        d->role->inspect(d->role->arg);
    if (options->figures)
        say_figures(d, &net, &text);
    m->status_result.request = ask->status.request;
    m->status_result.text = blob_new(writer_view(&text));
    writer_free(&text);
    send_or_relay(d, e->from, m);
    msg_unref(m);
}

static void forward_relay(struct daemon *d, const struct event *e)
{
    struct addr to;
    struct msg *m = relay_forward(e->msg, e->from, e->client, d->start.incarnation, &to);
    if (m == NULL)
        return;
    const struct peer *target = transport_peer(d->transport, to.node);
    if (to.node == 0 || (target != NULL && target->role == ROLE_PARTICIPANT &&
                         !transport_is_silent(d->transport, to.node)))
        send_message(d, to, m);
    msg_unref(m);
}

/* The request takes the same path as a direct one, and so passes the same check of rights. */
static void serve_relay(struct daemon *d, node_id coordinator, const struct msg *relay)
{
    struct event e = {.kind = EVENT_MESSAGE,
                      .from = {coordinator, relay->relay.route},
                      .client = &relay->relay.client,
                      .msg = relay_unwrap(relay, ROLE_PARTICIPANT)};
    if (e.msg != NULL && driver_step(&d->driver, &e) && e.msg->type == MSG_STATUS)
        answer_status(d, &e);
    msg_unref(e.msg);
}

static void on_message(void *arg, const struct peer *peer, struct msg *m)
{
    struct daemon *d = arg;
    struct event e = {.kind = EVENT_MESSAGE,
                      .from = {peer->node, peer->conn},
                      .client = peer->node == 0 ? &peer->name : NULL,
                      .msg = m};
    if (!driver_step(&d->driver, &e))
        return;
    if (m->type == MSG_FEED || m->type == MSG_FEED_OLD)
        figures_feed(&d->figures, m->watch.since, test_clock_wall_ms(), clock_boot_us());
    if (m->type == MSG_STATUS)
        answer_status(d, &e);
    if (m->type != MSG_RELAY ||
        (peer->role == ROLE_COORDINATOR) == (d->role->role == ROLE_COORDINATOR))
        return; /* Exactly one end of each hop is a coordinator. */
    if (peer->role == ROLE_COORDINATOR)
        serve_relay(d, peer->node, m);
    else
        forward_relay(d, &e);
}

static void on_unreachable(void *arg, node_id node, enum connect_cause cause, const char *why)
{
    if (connect_was_refused(cause))
        membership_refused(&((struct daemon *)arg)->membership, node, cause);
    (void)why;
}

static void on_outdated(void *arg, const struct client_name *client)
{
    outdated_note_client(&((struct daemon *)arg)->outdated, client, clock_boot_us());
}

static void dial_peers(struct daemon *d);

static void say_taken_out(void)
{
    LOG(LOGGER_WARN, "daemon.taken_out",
        "this node was removed from the cluster: it may be switched off");
}

static void keep_active_file(struct daemon *d)
{
    if (!d->closing)
        active_file_keep(&d->active_file, &d->loop, d->cluster,
                         cluster_share_key(d->start.self, cluster_node(d->cluster, d->self->id)),
                         d->membership.disowned);
}

/* An idle client would otherwise not know of new databases, prefixes and coordinators. A
 * coordinator's core answers STATUS with nothing but its map. */
static void announce_map(struct daemon *d)
{
    size_t n;
    struct addr *client = transport_client_addresses(d->transport, &n);
    struct msg *m = msg_new(MSG_STATUS, NULL);
    for (size_t i = 0; i < n; i++)
        driver_step(&d->driver,
                    &(struct event){.kind = EVENT_MESSAGE, .from = client[i], .msg = m});
    msg_unref(m);
    free(client);
}

/* A map has brought another cluster file. Not within the step that learnt it: who is cut off by it
 * is an event of its own. But in the next turn: who was told of the map counts on it. */
static void follow_cluster(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    const struct cluster *cluster = d->role->cluster(d->role->arg);
    if (d->closing || cluster == d->cluster)
        return;
    const struct cluster_node *self = cluster_node(cluster, d->self->id);
    d->cluster = cluster;
    if (!cluster_share_key(d->self, self))
        say_taken_out();
    if (self != NULL)
        d->self = self;
    LOG(LOGGER_INFO, "daemon.new_cluster_file", "now using a new cluster file",
        LOG_NUMBER("nodes", cluster->nodes), LOG_NUMBER("clients", cluster->clients));
    transport_change(d->transport, cluster);
    keep_active_file(d);
    if (d->role->role == ROLE_COORDINATOR)
        announce_map(d);
    if (self != NULL)
        dial_peers(d);
}

/* Tells the core, once a second, how far the others' clocks are and how near they are; and at every
 * beat who has fallen silent, or speaks again. A process that stood still itself first reads what
 * has come meanwhile. */
static void on_beat(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    bool second = ++d->beats % BEATS_PER_SECOND == 0;
    uint64_t now_ms = uv_now(&d->loop);
    bool stood_still = now_ms - d->beat_ms > 2 * BEAT_MS;
    d->beat_ms = now_ms;
    d->membership.admitted |= d->start.incarnation > 1;
    if (!d->closing && second)
        membership_check(&d->membership, d->transport, d->cluster, d->self->id);
    keep_active_file(d);
    if (!d->closing && second)
        disk_probe_ask(&d->disk, d->storage, d->args.data_dir, clock_boot_us());
    for (int i = 0; i < d->cluster->coordinators; i++) {
        const struct peer *peer = transport_peer(d->transport, d->cluster->coordinator[i]);
        bool silent = transport_is_silent(d->transport, d->cluster->coordinator[i]);
        /* The end of a silence comes with a reading of the clock, so it waits for the first one. */
        if (stood_still || (!silent && peer != NULL && peer->rtt_us == 0))
            silent = d->silent[i];
        bool changed = silent != d->silent[i];
        d->silent[i] = silent;
        if (peer == NULL || (!changed && (!second || peer->rtt_us == 0)))
            continue;
        struct event e = {.kind = EVENT_PEER_CLOCK,
                          .peer = {peer->node, peer->incarnation,
                                   transport_clock_ahead_ms(d->transport, peer), peer->rtt_us,
                                   silent}};
        driver_step(&d->driver, &e);
    }
}

static void dial_peers(struct daemon *d)
{
    const struct node_set dials = driver_dials(&d->driver, d->self->id);
    for (node_id node = 1; node <= NODES_MAX; node++)
        if (node_set_has(&dials, node))
            transport_dial(d->transport, node);
}

/* ---- start and stop ---- */

/* All but the one that the storage thread may still wake. */
static void close_handle(uv_handle_t *handle, void *arg)
{
    struct daemon *d = arg;
    if (handle == (uv_handle_t *)&d->stored)
        uv_unref(handle);
    else if (!uv_is_closing(handle))
        uv_close(handle, NULL);
}

static void on_transport_closed(void *arg)
{
    struct daemon *d = arg;
    d->transport = NULL;
    uv_walk(&d->loop, close_handle, d);
}

static void on_stop_check(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    bool idle = d->role->idle(d->role->arg) && storage_queued(d->storage) == 0;
    if (d->closing || (!idle && clock_boot_us() < d->stop_at_us))
        return;
    d->closing = true;
    d->driver.closing = true;
    uv_timer_stop(&d->deadline);
    uv_timer_stop(&d->beat);
    uv_timer_stop(&d->stopping);
    LOG(LOGGER_INFO, "daemon.stopping",
        idle ? "drained" : "stopping with transactions in progress; recovery will decide them",
        LOG_NUMBER("incarnation", d->start.incarnation));
    transport_close(d->transport, STOP_DRAIN_MS, on_transport_closed, d);
}

static void on_signal(void *arg, int signum)
{
    struct daemon *d = arg;
    if (d->stop_at_us != 0 && signum == SIGHUP) /* both the shell and the kernel send it */
        return;
    if (d->stop_at_us != 0)
        exit_at_once(128 + signum);
    LOG(LOGGER_INFO, "daemon.signal", "stopping on a signal", LOG_NUMBER("signal", signum));
    d->stop_at_us = clock_boot_us() + STOP_WAIT_MS * UINT64_C(1000);
    if (!d->closing) {
        driver_stop(&d->driver);
        driver_step(&d->driver, &(struct event){.kind = EVENT_TICK});
    }
    uv_timer_start(&d->stopping, on_stop_check, 0, 20);
}

static void on_reload(void *arg)
{
    struct daemon *d = arg;
    reload_begin(&d->reload, &d->loop);
}

static void on_wake(void *arg)
{
    uv_async_send(&((struct daemon *)arg)->stored);
}

static void storage_broken(void *arg, const char *why)
{
    (void)arg;
    fprintf(stderr,
            "assent: storage failed, stopping immediately: %s; repair the disk and start it again: "
            "the node checks its files and recovers from the log\n",
            why);
    exit_at_once(EX_IOERR);
}

static void on_stored(uv_async_t *async)
{
    struct daemon *d = async->data;
    if (d->transport == NULL || d->closing)
        return;
    storage_poll(d->storage);
}

static void on_database(uv_poll_t *poll, int status, int events)
{
    struct daemon *d = poll->data;
    (void)status;
    (void)events;
    if (d->closing)
        uv_poll_stop(poll);
    else if (d->role->database->poll())
        driver_step(&d->driver, &(struct event){.kind = EVENT_TICK});
}

static void connect_database(struct daemon *d)
{
    uv_poll_init(&d->loop, &d->database, d->role->database->connect(d->self, d->args.data_dir));
    d->database.data = d;
    uv_poll_start(&d->database, UV_READABLE, on_database);
}

static int fail(const struct daemon *d, int code, const char *what, const char *why)
{
    fprintf(stderr, "%s: %s: %s\n", d->role->program, what, why);
    return code;
}

assent_status daemon_create_store(const struct node_role *role, const struct cluster *cluster,
                                  const struct cluster_node *node, const char *dir, char *why,
                                  size_t why_size)
{
    struct store_identity id = driver_identity(cluster, node, node->key[0]);
    struct store_role store = role->store_role(role->arg);
    return log_store_create(&disk_posix, dir, &id, &store, LOG_STORE_TAIL_BYTES, why, why_size);
}

/* Whether starting again may help: a lost database does not come back by itself. */
static int store_exit_status(const struct daemon *d, assent_status status)
{
    if (status != ASSENT_STORAGE || !identity_has_database(d->args.data_dir))
        return EX_CONFIG;
    return EX_IOERR;
}

/* How many connections this process may have. 0, or an exit status after saying why. */
static int find_room(struct daemon *d)
{
    uint32_t others = (uint32_t)d->cluster->nodes - 1;
    uint32_t own = d->role->database == NULL ? 0 : d->role->database->descriptors(d->self);
    uint32_t wanted = admission_descriptors(others) + own, given = process_descriptors(wanted);
    if (given > own && admission_room(given - own, others, &d->room.clients, &d->room.handshakes))
        return 0;
    char why[WHY_BYTES];
    snprintf(why, sizeof why,
             "this process can open only %u more files, but needs %u to serve the maximum number "
             "of clients: raise the limit (ulimit -n, or LimitNOFILE= in systemd)",
             given, wanted);
    return fail(d, EX_UNAVAILABLE, "open files", why);
}

/* The file that the cluster works by may be newer than the one that was given. False: this node is
 * not in it. A coordinator runs all the same: others may have to learn from it who came after. */
static bool take_cluster(struct daemon *d, const struct noise_keypair *keys)
{
    const struct cluster *cluster = d->role->cluster(d->role->arg);
    if (cluster == d->cluster)
        return true;
    const struct cluster_node *self = cluster_node(cluster, d->self->id);
    if (self == NULL && d->role->role == ROLE_COORDINATOR) {
        say_taken_out();
        d->cluster = cluster;
        return true;
    }
    if (self == NULL || !cluster_node_has_key(self, keys->public))
        return false;
    LOG(LOGGER_INFO, "daemon.newer_cluster_file",
        "using the most recently applied cluster file (see 'assent map') instead of the file given "
        "at startup",
        LOG_TEXT("file", d->identity.path));
    d->cluster = cluster;
    d->self = self;
    return true;
}

/* The database and the core. 0, or an exit status after saying why. */
static int open_node(struct daemon *d, const struct noise_keypair *keys)
{
    char why[WHY_BYTES];
    struct store_stats stats;
    uint32_t in_doubt = 0;
    d->start = (struct node_start){.cluster = d->cluster, .self = d->self, .seed = random_bits()};
    /* A node starts at most once a second. */
    d->start.incarnations_before =
        (uint32_t)(MAX(test_clock_wall_ms() / 1000, FIRST_SECOND) - FIRST_SECOND);
    assent_status status = driver_open(d->role, &disk_posix, d->args.data_dir, keys->public,
                                       d->args.check_config, &d->start, &in_doubt, why, sizeof why);
    if (status != ASSENT_OK) {
        const int rc = fail(d, store_exit_status(d, status), d->args.data_dir, why);
        if (rc == EX_CONFIG && !identity_has_database(d->args.data_dir))
            identity_advise_replacement(d->role, d->self->name);
        return rc;
    }
    if (!take_cluster(d, keys))
        return fail(
            d, EX_CONFIG, d->args.data_dir,
            "this node was taken out of its cluster, or replaced: delete its data directory. "
            "To run a node here again, use 'assent node add'");
    log_store_stats(d->start.store, &stats);
    LOG(LOGGER_INFO, "daemon.recovered", "replayed the log",
        LOG_NUMBER("incarnation", d->start.incarnation), LOG_NUMBER("rows", stats.seq),
        LOG_NUMBER("restored", stats.restored), LOG_NUMBER("replayed", stats.replayed),
        LOG_NUMBER("in_doubt", in_doubt));
    return 0;
}

static void init_handles(struct daemon *d)
{
    uv_async_init(&d->loop, &d->stored, on_stored);
    uv_prepare_init(&d->loop, &d->turn);
    uv_prepare_start(&d->turn, on_turn_over);
    uv_timer_init(&d->loop, &d->deadline);
    d->armed_us = UINT64_MAX;
    uv_timer_init(&d->loop, &d->beat);
    uv_timer_init(&d->loop, &d->stopping);
    uv_timer_init(&d->loop, &d->crash);
    uv_timer_init(&d->loop, &d->follow);
    d->follow.data = d;
    d->stored.data = d->turn.data = d->deadline.data = d->beat.data = d->stopping.data = d;
    d->reload = (struct reload){
        .path = d->identity.path, .in_force = &d->cluster, .transport = &d->transport};
    signals_open(&d->signals, &d->loop, on_signal, on_reload, d);
    uv_timer_start(&d->beat, on_beat, BEAT_MS, BEAT_MS);
}

static int open_network(struct daemon *d, const struct noise_keypair *keys)
{
    bool taken_out = cluster_node(d->cluster, d->self->id) == NULL;
    const struct cluster *own = taken_out ? d->file : d->cluster;
    struct transport_config config = {.cluster = own, /* it has the node's address */
                                      .file = d->file,
                                      .keys = *keys,
                                      .datacenter = own->datacenter[d->self->datacenter],
                                      .bounds = d->room,
                                      .find_neighbor = listen_file_of_neighbor,
                                      .data_dir = d->args.data_dir,
                                      .wall_ms = test_clock_wall_ms};
    struct transport_handlers handlers = {d,          on_up,          on_down,
                                          on_message, on_unreachable, on_outdated};
    char why[WHY_BYTES];
    const char *host = d->args.listen_host[0] != '\0' ? d->args.listen_host : NULL;
    uint16_t bound = 0;
    bool mapped = d->cluster != d->file || d->self->added;
    config.self = (struct hello){.role = d->role->role,
                                 .node = d->self->id,
                                 .incarnation = d->start.incarnation,
                                 .epoch = d->cluster->epoch,
                                 .set_hash = d->cluster->set_hash,
                                 .protocol = PROTOCOL_NUMBER,
                                 .file_came_with_map = mapped};
    memcpy(config.self.name, d->self->name, sizeof config.self.name);
    d->transport = transport_new(&d->loop, &config, &handlers);
    if (transport_listen(d->transport, host, d->args.listen_port, &bound, why, sizeof why) != 0)
        return fail(d, EX_UNAVAILABLE, "listen", why);
    if (taken_out)
        transport_change(d->transport, d->cluster);
    LOG(LOGGER_INFO, "daemon.listening", "ready for connections", LOG_NUMBER("port", bound),
        LOG_NUMBER("coordinators", d->cluster->coordinators),
        LOG_NUMBER("clients_max", d->room.clients));
    return 0;
}

/* The storage thread ends before what it wakes. Meanwhile a second signal does what it does to any
 * program. */
static void close_store(struct daemon *d)
{
    signal(SIGHUP, SIG_IGN); /* but this one: its handler went with the loop's handles */
    if (d->role->database != NULL)
        d->role->database->disconnect();
    if (d->storage != NULL)
        storage_stop(d->storage);
    else
        log_store_close(d->start.store);
}

static int run(struct daemon *d, const struct noise_keypair *keys)
{
    const struct storage_host host = {d, on_wake, storage_now_us, storage_broken, 0};
    uv_loop_init(&d->loop);
    init_handles(d);
    int rc = open_network(d, keys);
    if (rc == 0) {
        d->storage = storage_new(d->start.store, &host);
        storage_start(d->storage);
        disk_probe_ask(&d->disk, d->storage, d->args.data_dir, clock_boot_us());
        if (d->role->database != NULL)
            connect_database(d);
        driver_start(&d->driver, &d->start);
        dial_peers(d);
        d->active_file.dir = d->args.data_dir;
        keep_active_file(d);
        supervisor_ready();
    } else {
        d->closing = true;
        transport_close(d->transport, 0, on_transport_closed, d);
    }
    uv_run(&d->loop, UV_RUN_DEFAULT);
    close_store(d);
    driver_free(&d->driver);
    uv_close((uv_handle_t *)&d->stored, NULL);
    uv_run(&d->loop, UV_RUN_DEFAULT);
    uv_loop_close(&d->loop);
    reload_free(&d->reload);
    return rc;
}

int daemon_main(const struct node_role *role, int argc, char **argv)
{
    struct daemon d = {.role = role, .argv = argv, .started_us = clock_boot_us()};
    d.driver.role = role;
    d.driver.host = (struct driver_host){.arg = &d,
                                         .now_us = host_now_us,
                                         .wall_ms = host_wall_ms,
                                         .send = send_message,
                                         .submit = submit,
                                         .run_aside = run_aside,
                                         .stepped = arm_deadline,
                                         .halt = halt,
                                         .disk_full = disk_full,
                                         .restart = restart};
    struct noise_keypair keys;
    process_fill_standard();
    daemon_args_parse(&d.args, role->program, role->summary, argc, argv);
    d.driver.slow_log_ms = d.args.slow_log_ms;
    process_signals();
    index_seed(random_bits());
    const char *mistake = crashpoint_open();
    if (mistake == NULL)
        mistake = test_clock_open();
    if (mistake != NULL)
        return fail(&d, EX_USAGE, "environment", mistake);
    int rc = identity_load(&d.identity, role, &d.args, &keys);
    d.cluster = d.file = d.identity.cluster;
    d.self = d.identity.self;
    if (rc == 0) {
        logger_open(d.self->name, d.args.level);
        log_queue_open();
        rc = database_choose_program(role, d.self, argv);
    }
    if (rc == 0 && !d.args.check_config)
        rc = find_room(&d);
    if (rc == 0)
        rc = open_node(&d, &keys);
    if (rc == 0)
        rc = database_check(role, d.self, d.args.data_dir, d.args.check_config);
    if (rc == 0 && d.args.check_config)
        printf("%s: %s, cluster %s, epoch %u: the configuration is valid\n", role->program,
               d.self->name, d.cluster->name, d.cluster->epoch);
    if (rc == 0 && !d.args.check_config)
        rc = run(&d, &keys);
    else
        log_store_close(d.start.store);
    keypair_wipe(&keys);
    role->close(role->arg);
    cluster_free(d.file);
    if (rc == 0 && !d.args.check_config)
        LOG(LOGGER_INFO, "daemon.stopped", "stopped cleanly", LOG_NUMBER("status", 0));
    return rc;
}
