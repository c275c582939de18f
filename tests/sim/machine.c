/* Storage: a turn runs as soon as something is ripe and the disk is not busy; what it finished is
 * handed back when the sync would be over. A crash in between leaves a batch that is durable and
 * was never acknowledged. */
#include "tests/sim/machine.h"

#include <stdlib.h>
#include <string.h>

#include "coordinator/node.h"
#include "lib/storage/log/log_store_inner.h"
#include "participant/kv/store.h"
#include "participant/node.h"
#include "tests/sim/databases/memory_log.h"
#include "tests/sim/trace.h"

#define SECOND_US     1000000u
#define BEAT_US       200000u /* so often it looks for another cluster file */
#define STOP_CHECK_US 20000u
#define STOP_WAIT_US  5000000u
#define SLOW_PINGS_US 5000000u /* longer than a core distrusts measurements after a step */
#define SLOW_PING_NS  400000000u

bool machine_is_coordinator(const struct machine *m)
{
    return m->self->role == ROLE_COORDINATOR;
}

/* ---- clocks ---- */

static uint64_t monotonic_us(const struct machine *m, uint64_t at_us)
{
    uint64_t passed = at_us - m->base_at_us;
    return m->base_us + passed + (uint64_t)((int64_t)passed / 1000000 * m->rate_ppm) +
           (uint64_t)((int64_t)(passed % 1000000) * m->rate_ppm / 1000000);
}

/* When the machine's monotonic clock shows this. */
static uint64_t real_us(const struct machine *m, uint64_t monotonic)
{
    if (monotonic <= m->base_us)
        return m->base_at_us;
    uint64_t passed = monotonic - m->base_us;
    /* Rounded up: the clock must have got there. */
    return m->base_at_us + passed * 1000000 / (uint64_t)(1000000 + m->rate_ppm) + 1;
}

void machine_set_rate(struct machine *m, int32_t ppm)
{
    m->base_us = monotonic_us(m, m->sim->now_us);
    m->base_at_us = m->sim->now_us;
    m->rate_ppm = ppm;
}

void machine_right_clock(struct machine *m)
{
    machine_set_rate(m, 0);
    m->pings_held_until_us = m->pings_slow_until_us = 0;
    m->wall_offset_ms = (int64_t)(m->sim->now_us / 1000) - (int64_t)(m->base_us / 1000);
}

uint64_t machine_wall_ms(const struct machine *m)
{
    return MACHINE_WALL_START_MS + (uint64_t)m->wall_offset_ms +
           monotonic_us(m, m->sim->now_us) / 1000;
}

/* ---- the host of the driver and of the storage ---- */

static uint64_t host_now_us(void *arg)
{
    const struct machine *m = arg;
    return monotonic_us(m, m->sim->now_us);
}

/* Every step of the core begins with this question. */
static uint64_t host_step_us(void *arg)
{
    const struct machine *m = arg;
    m->sim->at_work = m->self->name;
    return host_now_us(arg);
}

static uint64_t host_wall_ms(void *arg)
{
    return machine_wall_ms(arg);
}

static void host_send(void *arg, struct addr to, struct msg *msg)
{
    struct machine *m = arg;
    if (m->dying)
        return;
    if (m->watch.sent != NULL)
        m->watch.sent(m->watch.arg, m, to, msg);
    net_send(&m->end, to, msg);
}

static void arm_turn(struct machine *m)
{
    if (m->storage_busy)
        return;
    uint64_t due = m->memory == NULL                 ? storage_due_us(m->storage)
                   : TAILQ_EMPTY(&m->memory->queued) ? UINT64_MAX
                                                     : 0;
    if (due != UINT64_MAX)
        sim_at(m->sim, &m->turn, due == 0 ? m->sim->now_us : real_us(m, due));
}

static void host_submit(void *arg, struct storage_job *job)
{
    struct machine *m = arg;
    if (m->memory != NULL)
        TAILQ_INSERT_TAIL(&m->memory->queued, job, link);
    else
        storage_submit(m->storage, job);
    arm_turn(m);
}

static void host_run_aside(void *arg, struct storage_job *job)
{
    struct machine *m = arg;
    job->status = job->run(job, NULL);
    if (disks_state(m->disks, m->dir)->dead)
        machine_crash(m, DISKS_LOSE_POWER);
    job->done(job);
}

static void host_stepped(void *arg)
{
    struct machine *m = arg;
    uint64_t at = driver_deadline(&m->driver);
    if (m->role.cluster(m->role.arg) != m->end.cluster && !m->driver.closing)
        sim_at(m->sim, &m->follow, (m->sim->now_us / BEAT_US + 1) * BEAT_US);
    if (at == UINT64_MAX || m->driver.closing)
        sim_clear(m->sim, &m->deadline);
    else
        sim_at(m->sim, &m->deadline, real_us(m, at));
}

static void host_halt(void *arg, const char *why)
{
    struct machine *m = arg;
    sim_fail(m->sim, "halt", "%s stopped on a broken invariant: %s", m->self->name, why);
}

static void host_restart(void *arg, const struct rollback *found)
{
    struct machine *m = arg;
    sim_say(m->sim, "%s learns from node %u that it was rolled back", m->self->name, found->peer);
    if (m->restored_us == 0)
        sim_fail(m->sim, "false alarm", "%s was never restored", m->self->name);
    machine_crash(m, DISKS_LOSE_PROCESS);
}

static bool host_disk_full(void *arg)
{
    const struct machine *m = arg;
    return m->memory == NULL && storage_disk_full(m->storage);
}

static void host_durable(void *arg, const struct record *record)
{
    struct machine *m = arg;
    trace_record(&m->end, record);
    if (m->watch.durable != NULL)
        m->watch.durable(m->watch.arg, m, record);
    sim_point(m->sim, m->end.index);
}

static void host_wake(void *arg)
{
    struct machine *m = arg;
    m->storage_finished = true;
    if (!m->storage_busy) /* refused at once */
        sim_at(m->sim, &m->poll, m->sim->now_us);
}

static void host_broken(void *arg, const char *why)
{
    struct machine *m = arg;
    sim_say(m->sim, "%s storage: %.150s", m->self->name, why);
    machine_crash(m, DISKS_LOSE_PROCESS);
}

/* ---- timers ---- */

/* A paused machine does what is due when it goes on, a dying one nothing. */
static bool postponed(struct machine *m, struct sim_timer *t)
{
    if (m->dying)
        return true;
    if (m->sim->now_us >= m->paused_until_us)
        return false;
    sim_at(m->sim, t, m->paused_until_us);
    return true;
}

static void on_deadline(void *arg)
{
    struct machine *m = arg;
    struct event e = {.kind = EVENT_TICK};
    if (!m->misses_timers && !postponed(m, &m->deadline))
        driver_step(&m->driver, &e);
}

static void on_wake(void *arg)
{
    struct machine *m = arg;
    if (!postponed(m, &m->wake))
        driver_step(&m->driver, &(struct event){.kind = EVENT_TICK});
}

static void on_turn(void *arg)
{
    struct machine *m = arg;
    if (postponed(m, &m->turn))
        return;
    if (m->sim->now_us < m->disk_hangs_until_us) {
        sim_at(m->sim, &m->turn, m->disk_hangs_until_us);
        return;
    }
    if (m->memory != NULL)
        memory_log_turn(m->memory, m->full_one_in != 0 && sim_one_in(m->sim, m->full_one_in));
    enum storage_turn turn = m->memory != NULL ? STORAGE_GOES_ON : storage_turn(m->storage);
    bool dead = disks_state(m->disks, m->dir)->dead;
    if (dead)
        sim_fault(m->sim, SIM_POWER_LOST_IN_A_WRITE);
    if (dead || turn == STORAGE_BROKEN) {
        sim_say(m->sim, "%s %s", m->self->name,
                dead ? "loses power in a write" : "stops on an I/O error");
        machine_crash(m, dead ? DISKS_LOSE_POWER : DISKS_LOSE_PROCESS);
        return;
    }
    m->storage_busy = true;
    uint64_t us = sim_between(m->sim, m->sync_us / 2, m->sync_us * 3 / 2);
    sim_at(m->sim, &m->poll, m->sim->now_us + us);
}

static void on_poll(void *arg)
{
    struct machine *m = arg;
    if (postponed(m, &m->poll))
        return;
    m->storage_busy = false;
    m->storage_finished = false;
    if (m->memory != NULL)
        memory_log_poll(m->memory);
    else
        storage_poll(m->storage);
    arm_turn(m);
}

void machine_slow_pings(struct machine *m)
{
    m->pings_held_until_us = m->sim->now_us + SLOW_PINGS_US;
    m->pings_slow_until_us = m->pings_held_until_us + SLOW_PINGS_US;
}

/* Pings do not travel through the simulated network, and usually take no time. */
static int64_t measure_clock(struct machine *m, struct machine_pings *p,
                             const struct net_peer *peer)
{
    const struct machine *other = net_end_of(m->end.net, peer->node)->arg;
    const uint64_t now_ns = monotonic_us(m, m->sim->now_us) * 1000;
    const bool first = p->peer.node != peer->node || p->peer.conn != peer->conn;
    const uint64_t took_ns = !first && m->sim->now_us < m->pings_slow_until_us ? SLOW_PING_NS : 0;
    if (first)
        *p = (struct machine_pings){.peer = {.conn = peer->conn, .node = peer->node}};
    if (first || m->sim->now_us >= m->pings_held_until_us) {
        const struct msg_ping pong = {.token = pings_send(&p->pings, now_ns - took_ns),
                                      .wall_ms = machine_wall_ms(other) - took_ns / 2000000};
        pings_hear(&p->pings, &pong, now_ns, machine_wall_ms(m), &p->peer);
    }
    return pings_ahead_ms(&p->peer, now_ns, machine_wall_ms(m));
}

/* Tells the core how far the others' clocks are, how near, and who is silent: now and then of one
 * who is not, as where a host is busy. */
static void on_second(void *arg)
{
    struct machine *m = arg;
    if (postponed(m, &m->second))
        return;
    const struct cluster *cluster = m->end.cluster;
    for (int i = 0; i < cluster->coordinators; i++) {
        const struct net_peer *peer = net_peer(&m->end, cluster->coordinator[i]);
        if (peer == NULL)
            continue;
        struct event e = {
            .kind = EVENT_PEER_CLOCK,
            .peer = {peer->node, peer->incarnation, measure_clock(m, &m->pinged[i], peer),
                     peer->rtt_us,
                     net_silent(&m->end, peer->node) ||
                         (!m->steady && (m->sim->now_us / SECOND_US + peer->node) % 16 == 0)}};
        driver_step(&m->driver, &e);
    }
    sim_at(m->sim, &m->second, m->sim->now_us + SECOND_US);
}

/* ---- network ---- */

static void on_up(void *arg, const struct net_peer *peer)
{
    struct machine *m = arg;
    struct event e = {.kind = EVENT_PEER_UP,
                      .peer = {.node = peer->node, .incarnation = peer->incarnation}};
    if (peer->node != 0 && !m->dying)
        driver_step(&m->driver, &e);
}

static void on_down(void *arg, const struct net_peer *peer)
{
    struct machine *m = arg;
    struct event e = {.kind = EVENT_PEER_DOWN, .peer = {.node = peer->node}};
    if (m->dying)
        return;
    if (peer->node == 0) {
        e.kind = EVENT_CLIENT_DOWN;
        e.from = (struct addr){0, peer->conn};
    }
    driver_step(&m->driver, &e);
}

static void on_message(void *arg, const struct net_peer *peer, struct msg *msg)
{
    struct machine *m = arg;
    struct event e = {.kind = EVENT_MESSAGE,
                      .from = {peer->node, peer->conn},
                      .client = peer->node == 0 ? peer->client : NULL,
                      .msg = msg};
    if (m->suspicious && msg->type == MSG_VOTE && msg->vote.vote.reason == ASSENT_CONFLICT)
        msg->vote.vote.reason = ASSENT_UNREACHABLE;
    if (!m->dying)
        driver_step(&m->driver, &e);
}

static void dial_peers(struct machine *m)
{
    const struct cluster *cluster = m->end.cluster;
    const struct node_set dials = driver_dials(&m->driver, m->self->id);
    for (int i = 0; i < cluster->nodes; i++)
        if (node_set_has(&dials, cluster->node[i].id))
            net_dial(&m->end, cluster->node[i].id);
}

/* A map has brought another cluster file: not within the step that learnt it, as in the daemon. */
static void on_follow(void *arg)
{
    struct machine *m = arg;
    const struct cluster *cluster = m->role.cluster(m->role.arg);
    if (postponed(m, &m->follow))
        return;
    net_follow(&m->end, cluster);
    if (cluster_node(cluster, m->self->id) != NULL)
        dial_peers(m);
}

/* ---- an ear at the replay of the log ---- */

/* The role knows nothing of machines: this one is being opened. */
static struct machine *opening;

static int ear_replay(void *arg, const struct record *record)
{
    struct machine *m = opening;
    if (m->watch.replayed != NULL)
        m->watch.replayed(m->watch.arg, m, record);
    return m->store_role.replay(arg, record);
}

static struct store_role ear(void *arg)
{
    (void)arg;
    struct store_role role = opening->store_role;
    role.replay = ear_replay;
    return role;
}

/* ---- life and death ---- */

static void node_new(struct machine *m)
{
    if (machine_is_coordinator(m)) {
        m->coordinator = coordinator_node_new();
        coordinator_node_set_places(m->coordinator, m->places);
        m->role = coordinator_node_role(m->coordinator);
    } else {
        m->participant = participant_node_new();
        m->role = participant_node_role(m->participant);
    }
    if (m->extend_role != NULL)
        m->extend_role(m);
    m->store_role = m->role.store_role(m->role.arg);
    if (m->all_long && !machine_is_coordinator(m))
        kv_store_all_long(m->store_role.arg);
    m->role.store_role = ear;
    m->sim->at_work = m->self->name;
    opening = m;
}

static void node_free(struct machine *m)
{
    m->role.close(m->role.arg);
    coordinator_node_free(m->coordinator);
    participant_node_free(m->participant);
    m->coordinator = NULL;
    m->participant = NULL;
}

static void clear_timers(struct machine *m)
{
    struct sim_timer *const timers[] = {&m->deadline, &m->turn,     &m->poll,  &m->second,
                                        &m->follow,   &m->stopping, &m->death, &m->wake};
    for (size_t i = 0; i < sizeof timers / sizeof timers[0]; i++)
        sim_clear(m->sim, timers[i]);
}

/* Everything that the process had in memory; its store is closed already, or abandoned. */
static void process_gone(struct machine *m)
{
    clear_timers(m);
    driver_free(&m->driver);
    node_free(m);
    m->storage = NULL;
    m->start.store = NULL;
    m->storage_busy = false;
    m->storage_finished = false;
    m->dying = false;
    m->paused_until_us = 0;
    m->state = MACHINE_DOWN;
}

static void on_death(void *arg)
{
    struct machine *m = arg;
    sim_say(m->sim, "%s is gone", m->self->name);
    if (m->state == MACHINE_RUNNING || m->state == MACHINE_STOPPING) {
        net_stop(&m->end, m->loss == DISKS_LOSE_POWER);
        disks_crash(m->disks, m->dir, m->loss);
        m->needs_wal = m->start.store->in_file < m->start.store->bypassed;
        if (m->memory != NULL) {
            memory_log_drop(m->memory);
        } else {
            storage_drop(m->storage, driver_drop);
            log_store_abandon(m->start.store);
        }
        process_gone(m);
    }
}

void machine_crash(struct machine *m, enum disks_loss loss)
{
    if (m->state != MACHINE_RUNNING && m->state != MACHINE_STOPPING) {
        if (loss == DISKS_LOSE_POWER)
            disks_crash(m->disks, m->dir, loss);
        return;
    }
    m->loss = m->dying && m->loss == DISKS_LOSE_POWER ? m->loss : loss;
    m->dying = true;
    m->driver.closing = true;
    sim_at(m->sim, &m->death, m->sim->now_us);
}

static void begin(struct machine *m)
{
    const struct storage_host host = {m, host_wake, host_now_us, host_broken, m->apply_step};
    m->state = MACHINE_RUNNING;
    m->starts++;
    if (m->start.incarnation > m->incarnation_max)
        m->incarnation_max = m->start.incarnation;
    disks_state(m->disks, m->dir)->unmended = false;
    m->needs_wal = false;
    m->storage = m->memory != NULL ? NULL : storage_new(m->start.store, &host);
    m->driver = (struct driver){.role = &m->role,
                                .host = {.arg = m,
                                         .now_us = host_step_us,
                                         .wall_ms = host_wall_ms,
                                         .send = host_send,
                                         .submit = host_submit,
                                         .run_aside = host_run_aside,
                                         .durable = host_durable,
                                         .stepped = host_stepped,
                                         .halt = host_halt,
                                         .disk_full = host_disk_full,
                                         .restart = host_restart}};
    net_start(&m->end, m->start.incarnation, m->role.cluster(m->role.arg));
    if (m->watch.started != NULL)
        m->watch.started(m->watch.arg, m);
    sim_at(m->sim, &m->second, m->sim->now_us + SECOND_US);
    driver_start(&m->driver, &m->start);
    arm_turn(m);
    dial_peers(m);
}

/* A start that did not get to its end. */
static void start_failed(struct machine *m, assent_status status)
{
    bool dead = disks_state(m->disks, m->dir)->dead;
    disks_crash(m->disks, m->dir, dead ? DISKS_LOSE_POWER : DISKS_LOSE_PROCESS);
    if (m->memory == NULL)
        log_store_abandon(m->start.store);
    process_gone(m);
    if (dead) {
        sim_fault(m->sim, SIM_POWER_LOST_IN_A_WRITE);
        sim_say(m->sim, "%s loses power while it starts", m->self->name);
        return;
    }
    sim_say(m->sim, "%s does not start: %s %.150s", m->self->name, assent_status_text(status),
            m->why);
    if (status != ASSENT_STORAGE || !m->disk_trouble)
        m->state = MACHINE_REFUSED;
    if (m->state == MACHINE_REFUSED && !m->damaged)
        sim_fail(m->sim, "refused", "%s does not start: %s", m->self->name, m->why);
}

static assent_status open_node(struct machine *m, uint32_t *in_doubt)
{
    m->start.disk = disks_disk(m->disks);
    m->start.dir = m->dir;
    if (m->memory == NULL)
        return driver_open(&m->role, m->start.disk, m->dir, m->self->key[0], false, &m->start,
                           in_doubt, m->why, sizeof m->why);
    memory_log_open(m->memory, &m->role, &m->store_role, &m->start);
    return m->role.open(m->role.arg, &m->start, in_doubt, m->why, sizeof m->why);
}

void machine_start(struct machine *m)
{
    uint32_t in_doubt = 0;
    if (m->state != MACHINE_DOWN)
        return;
    node_new(m);
    m->why[0] = '\0';
    m->start =
        (struct node_start){.cluster = m->cluster, .self = m->self, .roll_forced = m->roll_forced};
    m->start.incarnations_before = m->incarnation_max;
    m->start.seed = m->restored_us;
    assent_status status = open_node(m, &in_doubt);
    if (status != ASSENT_OK) {
        start_failed(m, status);
        return;
    }
    sim_say(m->sim, "%s starts, incarnation %u, %u in doubt", m->self->name, m->start.incarnation,
            in_doubt);
    begin(m);
}

/* Stopping as the daemon does it: what is under way first, then all jobs, then the store. */
static void on_stop_check(void *arg)
{
    struct machine *m = arg;
    if (postponed(m, &m->stopping))
        return;
    bool idle = m->role.idle(m->role.arg) && (m->memory != NULL || storage_queued(m->storage) == 0);
    if (!idle && m->sim->now_us < m->stop_at_us) {
        sim_at(m->sim, &m->stopping, m->sim->now_us + STOP_CHECK_US);
        return;
    }
    /* storage_stop() would wait for a hung disk, or between tries on one that fills up, and no
     * simulated time passes during a call. */
    bool would_wait = m->sim->now_us < m->disk_hangs_until_us ||
                      (m->disk_trouble && storage_queued(m->storage) > 0);
    if (m->memory != NULL || m->storage_busy || storage_disk_full(m->storage) || would_wait) {
        machine_crash(m, DISKS_LOSE_PROCESS);
        return;
    }
    m->driver.closing = true;
    net_stop(&m->end, false);
    storage_stop(m->storage);
    sim_say(m->sim, "%s has stopped", m->self->name);
    bool broken = m->dying; /* an I/O error at the end: the store is still open */
    disks_crash(m->disks, m->dir,
                disks_state(m->disks, m->dir)->dead ? DISKS_LOSE_POWER : DISKS_LOSE_PROCESS);
    if (broken)
        log_store_abandon(m->start.store);
    process_gone(m);
}

void machine_stop(struct machine *m)
{
    if (m->state != MACHINE_RUNNING || m->dying)
        return;
    sim_say(m->sim, "%s is told to stop", m->self->name);
    m->state = MACHINE_STOPPING;
    driver_stop(&m->driver);
    m->stop_at_us = m->sim->now_us + STOP_WAIT_US;
    sim_at(m->sim, &m->stopping, m->sim->now_us);
}

void machine_pause(struct machine *m, uint64_t until_us)
{
    struct sim_timer *timers[] = {&m->deadline, &m->turn,     &m->poll, &m->second,
                                  &m->follow,   &m->stopping, &m->wake};
    /* If a pause ends early, what it has postponed happens now. */
    for (size_t i = 0; until_us == 0 && i < sizeof timers / sizeof timers[0]; i++)
        if (timers[i]->timer.set && timers[i]->timer.at_us == m->paused_until_us &&
            m->paused_until_us > m->sim->now_us)
            sim_at(m->sim, timers[i], m->sim->now_us);
    m->paused_until_us = until_us;
}

void machine_hang_disk(struct machine *m, uint64_t until_us)
{
    bool sooner = until_us < m->disk_hangs_until_us;
    m->disk_hangs_until_us = until_us;
    if (sooner && m->state == MACHINE_RUNNING)
        arm_turn(m);
}

/* ---- set-up ---- */

static void make_store(struct machine *m)
{
    char why[512];
    if (m->in_memory) {
        memory_log_free(m->memory);
        m->memory = xcalloc(1, sizeof *m->memory);
        return;
    }
    node_new(m);
    struct store_identity id = driver_identity(m->cluster, m->self, m->self->key[0]);
    struct store_role store = m->role.store_role(m->role.arg);
    if (log_store_create(disks_disk(m->disks), m->dir, &id, &store, DISKS_TAIL_BYTES, why,
                         sizeof why) != ASSENT_OK)
        sim_fail(m->sim, "create", "%s", why);
    node_free(m);
}

void machine_init(struct machine *m, struct sim *sim, struct disks *disks, struct net *net,
                  const struct cluster *cluster, const struct cluster_node *self)
{
    memset(m, 0, sizeof *m);
    m->sim = sim;
    m->disks = disks;
    m->cluster = cluster;
    m->self = self;
    m->sync_us = 100;
    snprintf(m->dir, sizeof m->dir, "/%s", self->name);
    m->deadline = (struct sim_timer){.fire = on_deadline, .arg = m};
    m->wake = (struct sim_timer){.fire = on_wake, .arg = m};
    m->turn = (struct sim_timer){.fire = on_turn, .arg = m};
    m->poll = (struct sim_timer){.fire = on_poll, .arg = m};
    m->second = (struct sim_timer){.fire = on_second, .arg = m};
    m->follow = (struct sim_timer){.fire = on_follow, .arg = m};
    m->stopping = (struct sim_timer){.fire = on_stop_check, .arg = m};
    m->death = (struct sim_timer){.fire = on_death, .arg = m};
    m->end.node = self->id;
    m->end.role = self->role;
    m->end.datacenter = self->datacenter;
    m->end.key = self->key[0];
    memcpy(m->end.name, self->name, sizeof m->end.name);
    m->end.handlers = (struct net_handlers){on_up, on_down, on_message, NULL};
    m->end.arg = m;
    net_add(net, &m->end);
    m->absent = self->added;
    if (!m->absent)
        make_store(m);
}

void machine_arrive(struct machine *m, struct bytes file)
{
    char why[512];
    struct cluster *c = cluster_parse((const char *)file.data, file.len, "sim", why, sizeof why);
    machine_install(m, c);
    cluster_free(m->taken);
    m->taken = c;
}

void machine_install(struct machine *m, const struct cluster *c)
{
    const struct cluster_node *self = cluster_node(c, m->self->id);
    m->cluster = c;
    m->self = self;
    m->end.key = self->key[0];
    m->state = MACHINE_DOWN;
    m->damaged = m->disk_trouble = false;
    snprintf(m->dir, sizeof m->dir, "/%s.%llu", m->end.name, (unsigned long long)m->starts);
    if (m->absent)
        sim_say(m->sim, "%s is there, and is started", self->name);
    else
        sim_say(m->sim, "another %s takes the place of the one that was lost", self->name);
    m->absent = false;
    m->installs++;
    make_store(m);
}

void machine_free(struct machine *m)
{
    if (m->state == MACHINE_RUNNING || m->state == MACHINE_STOPPING) {
        m->loss = DISKS_LOSE_PROCESS;
        on_death(m);
    }
    memory_log_free(m->memory);
    cluster_free(m->taken);
}

/* ---- what it says of itself ---- */

uint64_t machine_status(const struct machine *m, const char *name)
{
    struct writer text = {0};
    uint64_t value = UINT64_MAX;
    if (m->state != MACHINE_RUNNING)
        return value;
    driver_status(&m->driver, monotonic_us(m, m->sim->now_us), &text);
    writer_u8(&text, 0);
    const size_t len = strlen(name);
    for (struct bytes rest = writer_view(&text); rest.len > 0;) {
        const char *line = (const char *)bytes_take_line(&rest).data;
        if (strncmp(line, name, len) == 0 && line[len] == ' ')
            value = strtoull(line + len, NULL, 10);
    }
    writer_free(&text);
    return value;
}

bool machine_storage_idle(const struct machine *m)
{
    return m->storage == NULL || (storage_queued(m->storage) == 0 && !m->storage_finished);
}
