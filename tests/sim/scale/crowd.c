/* Many participants in one process, for real coordinators to talk to: each has the real core,
 * storage and transport with sockets of its own, and its disk in memory.
 *
 *     crowd DIR PORT PARTICIPANTS DATACENTERS COORDINATORS
 *
 * Puts into DIR the cluster file (layout.h), the client's key, and the data directories of the
 * coordinators, p1 and p2, for whoever starts these. Is all the other participants, says "ready",
 * and runs until it is killed. */
#include <err.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coordinator/node.h"
#include "lib/daemon/daemon.h"
#include "lib/daemon/driver.h"
#include "lib/network/transport.h"
#include "participant/node.h"
#include "lib/system/log.h"
#include "lib/system/process.h"
#include "lib/system/test_clock.h"
#include "tests/sim/scale/layout.h"
#include "tests/sim/config.h"

#define OUTSIDE 2 /* participants */

struct guest {
    struct node_role role;
    struct driver driver;
    struct node_start start;
    char dir[NAME_BYTES_MAX + 2];
    struct storage *storage;
    struct transport *transport;
    uv_timer_t timer;
};

static uint64_t now_us(void *arg)
{
    (void)arg;
    return uv_hrtime() / 1000;
}

static uint64_t wall_ms(void *arg)
{
    (void)arg;
    return test_clock_wall_ms();
}

static void on_timer(uv_timer_t *timer)
{
    struct guest *g = timer->data;
    if (storage_due_us(g->storage) <= now_us(g) && storage_turn(g->storage) != STORAGE_GOES_ON)
        errx(1, "a storage has stopped");
    storage_poll(g->storage);
    driver_step(&g->driver, &(struct event){.kind = EVENT_TICK});
}

static void arm(void *arg)
{
    struct guest *g = arg;
    uint64_t core = driver_deadline(&g->driver), disk = storage_due_us(g->storage);
    uint64_t at = core < disk ? core : disk, now = now_us(g);
    uv_timer_start(&g->timer, on_timer, at > now ? (at - now + 999) / 1000 : 1, 0);
}

/* Every turn is followed by a poll. */
static void wake(void *arg)
{
    (void)arg;
}

static void send_message(void *arg, struct addr to, struct msg *m)
{
    transport_send(((struct guest *)arg)->transport, to, m);
}

static void submit(void *arg, struct storage_job *job)
{
    storage_submit(((struct guest *)arg)->storage, job);
}

static void run_aside(void *arg, struct storage_job *job)
{
    (void)arg;
    job->status = job->run(job, NULL);
    job->done(job);
}

static void halt(void *arg, const char *why)
{
    (void)arg;
    errx(1, "%s", why);
}

static void tell_of(struct guest *g, enum event_kind kind, const struct peer *peer)
{
    struct event e = {.kind = kind, .peer = {peer->node, peer->incarnation}};
    if (peer->node != 0)
        driver_step(&g->driver, &e);
}

static void on_up(void *arg, const struct peer *peer)
{
    tell_of(arg, EVENT_PEER_UP, peer);
    tell_of(arg, EVENT_PEER_CLOCK, peer); /* all have this machine's */
}

static void on_down(void *arg, const struct peer *peer, const char *why)
{
    (void)why;
    tell_of(arg, EVENT_PEER_DOWN, peer);
}

static void on_message(void *arg, const struct peer *peer, struct msg *m)
{
    struct guest *g = arg;
    struct event e = {.kind = EVENT_MESSAGE, .from = {peer->node, peer->conn}, .msg = m};
    struct writer text = {0};
    e.client = peer->node == 0 ? &peer->name : NULL;
    if (m->type != MSG_STATUS) {
        driver_step(&g->driver, &e);
        return;
    }
    struct msg *answer = msg_new(MSG_STATUS_RESULT, NULL);
    g->role.status(g->role.arg, now_us(g), &text);
    answer->status_result.request = m->status.request;
    answer->status_result.text = writer_blob(&text);
    send_message(g, e.from, answer);
    msg_unref(answer);
}

static void guest_start(struct guest *g, const struct cluster *cluster,
                        const struct cluster_node *self, const struct disk *disk)
{
    struct node_start start = {.cluster = cluster, .self = self};
    struct store_identity id = driver_identity(cluster, self, self->key[0]);
    char *dir = g->dir, why[512];
    uint32_t in_doubt;
    uint16_t port;
    snprintf(dir, sizeof g->dir, "/%s", self->name);
    g->role = participant_node_role(participant_node_new());
    struct store_role store = g->role.store_role(g->role.arg);
    if (log_store_create(disk, dir, &id, &store, DISKS_TAIL_BYTES, why, sizeof why) != ASSENT_OK ||
        driver_open(&g->role, disk, dir, self->key[0], false, &start, &in_doubt, why, sizeof why) !=
            ASSENT_OK)
        errx(1, "%s", why);
    g->start = start;
    g->storage = storage_new(
        start.store,
        &(struct storage_host){.arg = g, .wake = wake, .now_us = now_us, .broken = halt});
    g->driver = (struct driver){.role = &g->role,
                                .host = {.arg = g,
                                         .now_us = now_us,
                                         .wall_ms = wall_ms,
                                         .send = send_message,
                                         .submit = submit,
                                         .run_aside = run_aside,
                                         .stepped = arm,
                                         .halt = halt}};
    struct transport_config config = {.cluster = cluster,
                                      .keys = layout_keys(self->id),
                                      .self = {.role = self->role,
                                               .node = self->id,
                                               .incarnation = start.incarnation,
                                               .epoch = cluster->epoch,
                                               .set_hash = cluster->set_hash,
                                               .protocol = PROTOCOL_NUMBER}};
    memcpy(config.self.name, self->name, sizeof config.self.name);
    uv_update_time(uv_default_loop());
    g->transport =
        transport_new(uv_default_loop(), &config,
                      &(struct transport_handlers){
                          .arg = g, .up = on_up, .down = on_down, .message = on_message});
    if (transport_listen(g->transport, self->host, self->port, &port, why, sizeof why) != 0)
        errx(1, "%s", why);
    uv_timer_init(uv_default_loop(), &g->timer);
    g->timer.data = g;
}

static void guest_join(struct guest *g, node_id self)
{
    const struct node_set dials = driver_dials(&g->driver, self);
    driver_start(&g->driver, &g->start);
    for (node_id node = self; node <= NODES_MAX; node++)
        if (node_set_has(&dials, node))
            transport_dial(g->transport, node);
}

/* ---- the files of those outside ---- */

static void write_file(const char *path, struct bytes text)
{
    FILE *f = fopen(path, "wx");
    if (f == NULL || fwrite(text.data, 1, text.len, f) != text.len || fclose(f) != 0)
        err(1, "%s", path);
}

static void write_key(const char *path, node_id node)
{
    char hex[2 * NOISE_KEY_BYTES + 1];
    bytes_hex(bytes_of(layout_keys(node).secret, NOISE_KEY_BYTES), hex);
    write_file(path, bytes_of_text(hex));
}

static void make_directory(const struct cluster *cluster, const struct cluster_node *node)
{
    struct node_role role = node->role == ROLE_COORDINATOR
                                ? coordinator_node_role(coordinator_node_new())
                                : participant_node_role(participant_node_new());
    char path[PATH_MAX], why[512];
    if (daemon_create_store(&role, cluster, node, node->name, why, sizeof why) != ASSENT_OK)
        errx(1, "%s", why);
    snprintf(path, sizeof path, "%s/" NODE_KEY_FILE, node->name);
    write_key(path, node->id);
}

int main(int argc, char **argv)
{
    static struct guest guest[NODES_MAX];
    struct layout layout;
    if (argc != 6 || !layout_parse(&layout, argv + 3))
        errx(64, "usage: crowd DIR PORT PARTICIPANTS DATACENTERS COORDINATORS");
    layout.port = (uint16_t)atoi(argv[2]);
    uint32_t wanted = (uint32_t)(layout.participants * (layout.coordinators + 7));
    if (process_descriptors(wanted) < wanted)
        errx(1, "needs %u open files: raise the limit (ulimit -Hn)", wanted);
    if (chdir(argv[1]) != 0)
        err(1, "%s", argv[1]);
    umask(077);
    process_signals();
    logger_open("crowd", LOGGER_ERROR);
    struct blob *text = layout_text(&layout);
    write_file("cluster.yaml", blob_bytes(text));
    const struct cluster *cluster = sim_config_parse(text);
    const struct disk *disk = disks_disk(disks_new(1));
    int first = layout.coordinators + OUTSIDE;
    write_key("app.key", 0);
    for (int i = 0; i < first; i++)
        make_directory(cluster, &cluster->node[i]);
    for (int i = first; i < cluster->nodes; i++)
        guest_start(&guest[i], cluster, &cluster->node[i], disk);
    for (int i = first; i < cluster->nodes; i++)
        guest_join(&guest[i], cluster->node[i].id);
    puts("ready");
    fflush(stdout);
    return uv_run(uv_default_loop(), UV_RUN_DEFAULT);
}
