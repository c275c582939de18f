#include "tools/cli/cluster/apply_wait.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "lib/system/clock.h"
#include "tools/cli/cluster/apply_modes.h"
#include "tools/status/copies.h"
#include "tools/status/cluster_state.h"
#include "tools/status/waits.h"
#include "lib/protocol/map.h"
#include "lib/system/progress.h"

#define TURN_MS   250u
#define ANSWER_MS 2000u /* for nodes across the world */
/* A node that is new, or was restarted, is heard by then. */
#define WAIT_TURNS 8
/* One coordinator's brief complaint about a node does not keep it from becoming a primary. */
#define PATIENT_TURNS 60u

/* A participant, and in how many prefixes it is what. */
struct member {
    const struct cluster_node *node;
    int named;    /* in the cluster file */
    int full;     /* of these */
    int lost;     /* of these, where it was full and is not heard */
    int leaving;  /* held, and not named any more */
    int complete; /* of those that it follows and could take over, not counted as full yet */
    const struct node_state *said;
    uint64_t bytes; /* copied since it started */
    struct copies copies;
};

struct members {
    int n;
    struct member *member; /* those that hold something, or shall */
    bool deciding;         /* enough coordinators know the change, */
    char known[96];        /* or else: */
    struct apply_modes modes;
};

/* Said once, when it has lasted. */
struct seen_wait {
    struct wait wait;
    int turns;
};

/* What was shown last. */
struct shown {
    uint64_t turns;
    struct writer line;
    uint64_t bytes[NODES_MAX + 1], at_us[NODES_MAX + 1];
    double rate[NODES_MAX + 1]; /* bytes a second */
    struct seen_wait *wait;     /* what it waits for, or has waited for */
    size_t waits;
    int lagging; /* turns in which all was done, but some node had an older file */
};

static bool is_reachable(const struct member *m)
{
    return m->said->reachable;
}

/* Nobody waits for a follower that is away. */
static int followed_completely(const struct member *m)
{
    return is_reachable(m) ? (int)(m->said->follows - m->said->follows_far) : INT32_MAX;
}

/* One that was lost has kept what was committed up to some time. */
static void count(struct member *m, const struct map_replica *r, bool majority)
{
    if (m == NULL)
        return;
    m->leaving += r->going && !replica_has_left(r);
    m->named += !r->going;
    if (!r->going && replica_is_ready(r))
        m->full += !r->follows || m->complete-- > 0;
    else if (!r->going && !is_reachable(m))
        m->lost += majority || (r->state == REPLICA_OUT && r->ts != 0);
}

/* Whether the node was a member of this majority prefix when the command started. The map may have
 * no timestamp for such a replica. */
static bool was_member(const struct apply_wait *w, const struct placement *is, node_id node)
{
    const struct placement *was = cluster_place(w->before, is->prefix);
    for (int i = 0; was != NULL && was->majority && i < was->replicas; i++)
        if (was->replica[i] == node)
            return true;
    return false;
}

/* A node counts these prefixes among those that it follows. */
static int copied_for_majority(const struct map *map, node_id node)
{
    int n = 0;
    for (int i = 0; i < map->placements; i++) {
        const struct map_replica *r = map_replica(map, i, node);
        n += r != NULL && r->state == REPLICA_FOLLOWING && !r->follows &&
             map->placement[i].majority.active;
    }
    return n;
}

static struct members members_of(const struct apply_wait *w, const struct cluster *cluster,
                                 const struct map *map, const struct cluster_state *state)
{
    struct member *by_node[NODES_MAX + 1] = {NULL};
    struct members all = {.member = xcalloc((size_t)cluster->nodes, sizeof *all.member)};
    for (int i = 0; i < cluster->nodes; i++) {
        struct member *m = &all.member[i];
        m->node = &cluster->node[i];
        m->said = &state->node[i];
        m->bytes = m->said->copied_bytes;
        m->complete = followed_completely(m) - copied_for_majority(map, m->node->id);
        m->copies = copies_of(map, m->node, state);
        by_node[m->node->id] = m;
    }
    for (int i = 0; i < map->placements; i++) {
        for (int k = 0; k < map->placement[i].replicas; k++) {
            const struct map_replica *r = &map->placement[i].replica[k];
            count(by_node[r->node], r,
                  w->cancels || was_member(w, &cluster->placement[i], r->node));
        }
    }
    for (int i = 0; i < cluster->nodes; i++)
        if (all.member[i].named + all.member[i].leaving > 0)
            all.member[all.n++] = all.member[i];
    return all;
}

static int missing(const struct member *m)
{
    return m->named - m->full - m->lost;
}

static bool is_done(const struct members *all)
{
    bool done = all->modes.pending == 0;
    for (int i = 0; i < all->n; i++)
        done &= missing(&all->member[i]) == 0 && all->member[i].leaving == 0;
    return done;
}

/* How many of the coordinators are there and have the file. F+1 must, before a former one is
 * switched off or a new one is counted on. */
static int know(const struct apply_wait *w, const struct cluster_state *state)
{
    int known = 0;
    EACH_NODE (node, state)
        known += node->has.map && node->map >= w->described;
    return known;
}

/* Whether a node that answers still lets clients in by an older file. */
static bool some_lag(const struct apply_wait *w, const struct cluster_state *state)
{
    bool lag = false;
    EACH_NODE (node, state)
        lag |= node->has.map ? node->map < w->described
                             : node->has.file_of_map && node->file_of_map < w->described;
    return lag;
}

/* A node accepts only the coordinators of the file that it has, and may know none that stays. */
static void warn_of_uninformed(const struct apply_wait *w, const struct cluster_state *state)
{
    EACH_NODE (node, state) {
        if ((node->has.map ? node->map : node->file_of_map) < w->described)
            fprintf(stderr,
                    "warning: %s has not learned of the new coordinators. Keep at least one other "
                    "former coordinator running until 'assent status' shows that it is back.\n",
                    node->name);
    }
}

/* ---- showing ---- */

static void put(struct writer *out, const char *text)
{
    writer_raw(out, text, strlen(text));
}

/* "dc2-p2 has 1 of 3 prefixes"; nothing of who is done. */
static void put_member(struct writer *out, const struct member *m, const char *between)
{
    char text[512] = "";
    int n = 0;
    if (missing(m) > 0)
        n = snprintf(text, sizeof text, "%s%s has %d of %d prefixes", between, m->node->name,
                     m->full, m->named);
    else if (m->leaving > 0)
        n = snprintf(text, sizeof text, "%s%s leaves %d prefix%s", between, m->node->name,
                     m->leaving, m->leaving == 1 ? "" : "es");
    if (n > 0 && !is_reachable(m))
        snprintf(text + n, sizeof text - (size_t)n, " and is not reachable (%s)",
                 m->said == NULL ? "it is new" : m->said->why);
    put(out, text);
}

static void put_bytes(struct writer *out, struct shown *shown, const struct member *m)
{
    char text[2 * COPIES_TEXT_BYTES], copied[COPIES_TEXT_BYTES];
    node_id id = m->node->id;
    uint64_t now = clock_now_us();
    if (missing(m) == 0 || m->bytes == 0)
        return;
    if (shown->at_us[id] != 0 && m->bytes >= shown->bytes[id] && now > shown->at_us[id]) {
        double rate =
            (double)(m->bytes - shown->bytes[id]) * 1e6 / (double)(now - shown->at_us[id]);
        shown->rate[id] = shown->rate[id] == 0 ? rate : 0.7 * shown->rate[id] + 0.3 * rate;
    }
    shown->bytes[id] = m->bytes;
    shown->at_us[id] = now;
    int n = snprintf(text, sizeof text, ", %s", copies_text(&m->copies, copied));
    if (shown->rate[id] > 0)
        snprintf(text + n, sizeof text - (size_t)n, ", %.1f MiB/s", shown->rate[id] / 1048576);
    put(out, text);
}

/* On a terminal all the time, elsewhere when something else than the bytes has changed. */
static void show(struct shown *shown, const struct members *all, const char *step)
{
    bool terminal = isatty(STDERR_FILENO) != 0;
    struct writer line = {0};
    put(&line, all->deciding ? step : all->known);
    for (int i = 0; i < all->n; i++) {
        size_t before = line.len;
        put_member(&line, &all->member[i], line.len == 0 ? "" : "; ");
        if (terminal && line.len > before)
            put_bytes(&line, shown, &all->member[i]);
    }
    bool leaves = false;
    for (int i = 0; i < all->n; i++)
        leaves |= all->member[i].leaving > 0;
    for (int i = 0; leaves && i < all->n; i++)
        if (all->member[i].lost > 0) /* A replica leaves only when all that stay are in sync. */
            writer_format(&line, "; %s is down, which can delay this: start or replace it",
                          all->member[i].node->name);
    if (all->modes.pending > 0)
        writer_format(&line, "%s%s", line.len == 0 ? "" : "; ", all->modes.text);
    if (terminal)
        progress_show("%.*s", (int)line.len, (const char *)line.data);
    else if (line.len > 0 && !bytes_equal(writer_view(&line), writer_view(&shown->line)))
        fprintf(stderr, "%.*s\n", (int)line.len, (const char *)line.data);
    writer_free(&shown->line);
    shown->line = line;
}

/* A line of its own for what may last, as it says what to do. */
static void tell_waits(struct shown *shown, const struct cluster_state *state)
{
    struct wait *waits = waits_find(state);
    for (const struct wait *w = waits; w->text[0] != '\0'; w++) {
        size_t i = 0;
        while (i < shown->waits && !wait_same(&shown->wait[i].wait, w))
            i++;
        if (i == shown->waits) {
            shown->wait = xrealloc(shown->wait, (i + 1) * sizeof *shown->wait);
            shown->wait[shown->waits++] = (struct seen_wait){*w, 0};
        }
        if (++shown->wait[i].turns != WAIT_TURNS)
            continue;
        if (isatty(STDERR_FILENO) != 0)
            progress_clear();
        fprintf(stderr, "waiting: %s\n", w->text);
    }
    free(waits);
}

/* ---- waiting ---- */

/* Whether it is done; *rc is not 0 if it cannot be any more. */
static bool look(struct change *c, struct shown *shown, int *rc)
{
    struct cluster_state *state = cluster_state_ask(c->db, ANSWER_MS);
    const struct view *view = state->view;
    struct change_state change = change_state_of(state);
    const struct apply_wait *w =
        &(struct apply_wait){view->map->described, c->before, c->cancels,
                             c->differences == 0 && !c->cancels, shown->turns++ < PATIENT_TURNS};
    bool done = false;
    if ((*rc = change_follow(c, view, &change)) == 0) {
        struct members all = members_of(w, view->cluster, view->map, state);
        all.modes = apply_modes_pending(w, state);
        int known = know(w, state), coordinators = view->cluster->coordinators;
        all.deciding = known > coordinators / 2;
        snprintf(all.known, sizeof all.known,
                 "waiting for the coordinators to confirm the change (%d of %d)", known,
                 coordinators);
        done = all.deciding && (c->only_clients || (change.target.file == NULL && is_done(&all)));
        if (done && some_lag(w, state)) /* not for ever: it may be cut off from the others */
            done = ++shown->lagging > WAIT_TURNS;
        if (!done)
            tell_waits(shown, state);
        if (!c->only_clients)
            show(shown, &all,
                 change.target.file != NULL && change.step.reason == STEP_COORDINATOR ? change.waits
                                                                                      : "");
        if (done && view->map->set.at > 0 &&
            view->map->set.at + (c->differences == 0) > c->state->view->map->described)
            warn_of_uninformed(w, state);
        free(all.member);
    }
    change_state_free(&change);
    cluster_state_free(state);
    return done || *rc != 0;
}

int apply_wait(struct change *c)
{
    const struct timespec turn = {0, TURN_MS * 1000000};
    struct shown *shown = xcalloc(1, sizeof *shown);
    int rc = 0;
    while (!look(c, shown, &rc))
        nanosleep(&turn, NULL);
    if (isatty(STDERR_FILENO) != 0)
        progress_clear();
    writer_free(&shown->line);
    free(shown->wait);
    free(shown);
    return rc;
}
