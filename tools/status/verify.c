/* Each step reads one page from every replica at the same snapshot, and merges the pages up to the
 * end of the shortest. Each step uses the newest cluster map, so a run follows a prefix that moves.
 * The snapshot is renewed instead of held, so a slow run does not delay pruning.
 *
 * Versions are not compared, because a follower may have stored other ones than its master. */
#include "tools/status/verify.h"

#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "clients/c/admin.h"
#include "lib/system/clock.h"
#include "tools/common/everywhere.h"
#include "tools/common/range.h"
#include "tools/status/cluster_state.h"

#define PAGE_KEYS_MAX    1000u
#define PAGES_PER_SECOND 10u
#define KEY_COST_BYTES   1024u
#define PAUSE_US         100000u
#define STATUS_MS        2000u
#define RETENTION_SHARE  4u /* A snapshot is used for this fraction of the retention time. */
#define EXCHANGES        2

struct pass {
    struct verify *v;
    struct writer key; /* The first key that has not been compared. */
    assent_ts ts;
    uint64_t renew_us;
    uint32_t page_keys;
    uint64_t give_up_us; /* When the retries of the current step end, or 0 if it has not failed. */
    struct node_set reported;
    const struct placement *exchanged;  /* The multi-master prefix to which `later` belongs. */
    assent_ts later[EXCHANGES];         /* The end of each exchange, or 0 if it timed out. */
    const struct placement *unwritable; /* A repair of this prefix has failed. */
};

struct step {
    const struct view *view;
    const struct placement *placement;
    struct writer end;
    int replicas, followers; /* These include the copies that cannot be read. */
    struct verify_difference row;
    assent_list *page[REPLICAS_MAX];
    size_t at[REPLICAS_MAX];
};

static struct bytes key_of(const assent_entry *e)
{
    return bytes_of(e->key, e->key_len);
}

static bool same_value(const assent_entry *a, const assent_entry *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return bytes_equal(bytes_of(a->value, a->value_len), bytes_of(b->value, b->value_len));
}

static bool proceeds(const struct pass *p)
{
    return p->v->proceed == NULL || p->v->proceed(p->v);
}

static void report_once(struct pass *p, const struct cluster_node *node, const char *why)
{
    if (node_set_has(&p->reported, node->id))
        return;
    node_set_add(&p->reported, node->id);
    p->v->counts.unverified++;
    p->v->unverified(p->v, node->name, why);
}

static void report_unverified(struct pass *p, const struct cluster_node *node, const char *why)
{
    p->v->counts.unavailable = true;
    report_once(p, node, why);
}

static assent_read_options read_at(const struct pass *p, const struct verify_copy *c, assent_ts ts)
{
    return (assent_read_options){.level = ASSENT_SNAPSHOT,
                                 .snapshot = ts,
                                 .where = c->node->name,
                                 .limit = p->page_keys,
                                 .timeout_ms = p->v->timeout_ms};
}

/* ---- multi-master prefixes ---- */

static bool has_received(const struct step *s, const struct node_state *node, assent_ts ts)
{
    const struct map_placement *m = view_replicas(s->view, s->placement);
    for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
        const struct node_row *received = node_row_of(&node->master, r->node);
        if (r->node != node->id && !replica_has_left(r) && (received == NULL || received->ts < ts))
            return false;
    }
    return true;
}

/* Returns a timestamp at which the masters have each other's writes up to `ts`, or 0. */
static assent_ts await_exchange(const struct pass *p, const struct step *s, assent_ts ts)
{
    const uint64_t end_us = clock_now_us() + p->v->timeout_ms * UINT64_C(1000);
    while (clock_now_us() < end_us && proceeds(p)) {
        struct cluster_state *state = cluster_state_ask(p->v->db, STATUS_MS);
        int ready = 0;
        for (const struct verify_copy *c = s->row.copy; c < s->row.copy + s->row.copies; c++) {
            /* The read advances this client's clock past everything that the master has applied. */
            assent_read_options newest = read_at(p, c, 0);
            assent_list *list = NULL;
            newest.level = ASSENT_EVENTUAL;
            if (has_received(s, cluster_state_node(state, c->node->id), ts))
                assent_get_with(p->v->db, s->row.key.data, s->row.key.len, &newest, &list);
            ready += list != NULL;
            assent_list_free(list);
        }
        cluster_state_free(state);
        if (ready == s->row.copies)
            return assent_now(p->v->db);
        usleep(PAUSE_US);
    }
    return 0;
}

static bool is_unchanged(struct pass *p, const struct verify_copy *c, struct bytes key,
                         assent_ts ts)
{
    const assent_read_options options = read_at(p, c, ts);
    assent_list *list = NULL;
    const assent_status status = assent_get_with(p->v->db, key.data, key.len, &options, &list);
    bool unchanged = status == ASSENT_NOT_FOUND && c->entry == NULL;
    if (status == ASSENT_OK && c->entry != NULL) {
        const assent_entry *now = assent_list_entry(list, 0);
        unchanged = same_value(now, c->entry) && now->version.ts == c->entry->version.ts;
    }
    if (status != ASSENT_OK && status != ASSENT_NOT_FOUND)
        report_unverified(p, c->node, assent_error());
    assent_list_free(list);
    return unchanged;
}

/* Masters differ while a write is in transit, so a difference counts only if it outlasts their
 * exchange of writes. The second exchange reveals a key that arrived and was deleted again. */
static bool masters_diverge(struct pass *p, const struct step *s)
{
    if (p->exchanged != s->placement) {
        p->exchanged = s->placement;
        p->later[0] = await_exchange(p, s, p->ts);
        p->later[1] = p->later[0] == 0 ? 0 : await_exchange(p, s, p->later[0]);
    }
    bool lasts = p->later[1] != 0;
    for (const struct verify_copy *c = s->row.copy; c < s->row.copy + s->row.copies; c++) {
        if (p->later[1] == 0)
            report_unverified(p, c->node, "the masters did not exchange their writes in time");
        for (int i = 0; i < EXCHANGES && lasts; i++)
            lasts = is_unchanged(p, c, s->row.key, p->later[i]);
    }
    return lasts;
}

/* ---- repair ---- */

/* Followers may have copied a wrong value, so the majority must hold both with and without them. */
static bool has_majority(const struct step *s, const assent_entry *entry)
{
    int all = 0, replicas = 0;
    for (const struct verify_copy *c = s->row.copy; c < s->row.copy + s->row.copies; c++) {
        const bool agrees = same_value(c->entry, entry);
        all += agrees;
        replicas += agrees && !c->follower;
    }
    return 2 * all > s->replicas + s->followers && 2 * replicas > s->replicas;
}

struct rewrite {
    const struct verify_difference *row;
    const struct verify_copy *good;
};

static assent_status build_rewrite(assent_txn *t, void *arg)
{
    const struct rewrite *r = arg;
    const struct bytes key = r->row->key;
    const assent_entry *e = r->good->entry;
    struct writer end = {0};
    command_range_next(key, &end);
    const assent_status status =
        assent_check_range(t, key.data, key.len, end.data, end.len, r->row->ts);
    writer_free(&end);
    if (status != ASSENT_OK)
        return status;
    return e == NULL ? assent_del(t, key.data, key.len)
                     : assent_put(t, key.data, key.len, e->value, e->value_len);
}

static enum admin_verdict judge_rewrite(const struct admin_attempt *attempt, void *arg)
{
    (void)arg;
    return attempt->status != ASSENT_CHANGED && assent_retryable(attempt->status)
               ? ADMIN_AGAIN_AFTER_PAUSE
               : ADMIN_GIVE_UP;
}

/* Commits the good value at all replicas. Returns NULL, or the reason for a failure. */
static const char *repair(struct pass *p, struct step *s)
{
    struct verify *v = p->v;
    struct rewrite r = {.row = &s->row};
    if (s->placement->merge)
        return "a multi-master prefix cannot detect a concurrent write; write the key yourself";
    if (p->unwritable == s->placement)
        return "an earlier repair in this prefix failed";
    for (int i = 0; i < s->row.copies && r.good == NULL; i++) {
        const struct verify_copy *c = &s->row.copy[i];
        if (v->source != 0 ? c->node->id == v->source : has_majority(s, c->entry))
            r.good = c;
    }
    if (r.good == NULL)
        return v->source != 0 ? "the participant named by --from has no readable replica of the key"
                              : "no value has a majority; name the good replica with --from";
    const struct admin_run run = {.policy = RETRY_UNTIL_DEADLINE,
                                  .timeout_ms = v->timeout_ms,
                                  .build = build_rewrite,
                                  .judge = judge_rewrite,
                                  .arg = &r};
    const assent_status status = admin_run(v->db, &run, NULL, NULL);
    if (status == ASSENT_CHANGED)
        return "the key was written after the snapshot; verify it again";
    if (status != ASSENT_OK) {
        p->unwritable = s->placement;
        return assent_error();
    }
    s->row.repaired_from = r.good->node->name;
    v->counts.repaired++;
    return NULL;
}

/* ---- comparison ---- */

static void compare_row(struct pass *p, struct step *s)
{
    struct verify *v = p->v;
    bool same = true;
    for (int i = 1; i < s->row.copies; i++)
        same &= same_value(s->row.copy[0].entry, s->row.copy[i].entry);
    if (!same && s->placement->merge && !masters_diverge(p, s)) {
        v->counts.changing++;
        return;
    }
    v->counts.compared++;
    if (same)
        return;
    v->counts.differing++;
    s->row.repaired_from = NULL;
    s->row.not_repaired = v->repair ? repair(p, s) : NULL;
    v->differs(v, &s->row);
}

/* Takes the least key from the pages, and returns an entry that has it, or NULL at their end. Sets
 * *last if a truncated page ends with that key. */
static const assent_entry *next_row(struct step *s, bool *last)
{
    const assent_entry *least = NULL;
    for (int i = 0; i < s->row.copies; i++) {
        const assent_entry *e = assent_list_entry(s->page[i], s->at[i]);
        if (e != NULL && (least == NULL || bytes_compare(key_of(e), key_of(least)) < 0))
            least = e;
    }
    if (least == NULL)
        return NULL;
    s->row.key = key_of(least);
    for (int i = 0; i < s->row.copies; i++) {
        const assent_entry *e = assent_list_entry(s->page[i], s->at[i]);
        const bool has = e != NULL && bytes_equal(key_of(e), s->row.key);
        s->row.copy[i].entry = has && e->found ? e : NULL;
        s->at[i] += has;
        *last |= has && e->truncated;
    }
    return least;
}

/* Advances p->key past the pages, and returns their cost in keys. */
static uint64_t compare_pages(struct pass *p, struct step *s)
{
    uint64_t keys = 0, bytes = 0;
    bool truncated = false;
    while (s->row.copies > 1 && !truncated && proceeds(p)) {
        const assent_entry *e = next_row(s, &truncated);
        if (e == NULL)
            break;
        keys++;
        bytes += e->key_len + e->value_len;
        compare_row(p, s);
    }
    const uint64_t cost = keys + bytes / KEY_COST_BYTES;
    const uint64_t budget = MIN(PAGE_KEYS_MAX, p->v->rate / PAGES_PER_SECOND);
    if (cost > 0)
        p->page_keys = (uint32_t)MAX(1, budget * keys / cost);
    p->key.len = 0;
    if (truncated)
        command_range_next(s->row.key, &p->key);
    else
        writer_raw(&p->key, s->end.data, s->end.len);
    return cost;
}

/* Returns false if the step must be repeated with a new map and snapshot. That may take several
 * attempts, because the history of a new replica begins slightly in the future. */
static bool read_page(struct pass *p, struct step *s, const struct verify_copy *c)
{
    const assent_read_options options = read_at(p, c, p->ts);
    const assent_status status = assent_scan_with(p->v->db, p->key.data, p->key.len, s->end.data,
                                                  s->end.len, &options, &s->page[s->row.copies]);
    if (status == ASSENT_OK) {
        s->row.copy[s->row.copies++] = *c;
        return true;
    }
    if (status == ASSENT_DENIED) {
        report_once(p, c->node, assent_error());
        return true;
    }
    const bool timed_out = status == ASSENT_READ_TIMED_OUT || status == ASSENT_TOO_STALE;
    if (p->give_up_us == 0)
        p->give_up_us = clock_now_us() + p->v->timeout_ms * UINT64_C(1000);
    if (clock_now_us() < p->give_up_us && (!timed_out || admin_view(p->v->db) != s->view))
        return false;
    report_unverified(p, c->node, assent_error());
    node_set_add(&p->v->failed, c->node->id);
    return true;
}

static bool is_expected(const struct map_replica *r)
{
    return !r->going || r->state == REPLICA_FULL;
}

static bool read_pages(struct pass *p, struct step *s)
{
    const struct map_placement *m = view_replicas(s->view, s->placement);
    for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
        s->replicas += is_expected(r) && !r->follows;
        s->followers += is_expected(r) && r->follows;
    }
    if (s->replicas + s->followers < 2)
        return true;
    for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
        const struct verify_copy c = {cluster_node(s->view->cluster, r->node), r->follows, NULL};
        if (c.node == NULL || !is_expected(r) || !proceeds(p))
            continue;
        if (node_set_has(&p->v->failed, r->node))
            report_unverified(p, c.node, "it has failed");
        else if (r->state != REPLICA_FULL && r->state != REPLICA_FOLLOWING)
            report_unverified(p, c.node, "it has a replica that is not in sync; see 'assent map'");
        else if (!read_page(p, s, &c))
            return false;
    }
    return true;
}

static void run_step(struct pass *p, struct bytes end)
{
    struct verify *v = p->v;
    struct step s = {.view = admin_view(v->db)};
    uint64_t due_us = clock_now_us();
    if (p->give_up_us != 0 || due_us >= p->renew_us) {
        p->ts = assent_now(v->db);
        p->renew_us = due_us + s.view->cluster->retention_ms * UINT64_C(1000) / RETENTION_SHARE;
        p->exchanged = NULL;
    }
    s.row.ts = p->ts;
    s.placement = cluster_place(s.view->cluster, writer_view(&p->key));
    command_range_placed(s.view->cluster, writer_view(&p->key), end, &s.end);
    if (s.placement == NULL || read_pages(p, &s)) {
        p->give_up_us = 0;
        due_us += compare_pages(p, &s) * 1000000 / v->rate;
    } else {
        admin_learn_map(v->db, STATUS_MS);
        due_us += PAUSE_US;
    }
    for (int i = 0; i < s.row.copies; i++)
        assent_list_free(s.page[i]);
    writer_free(&s.end);
    for (uint64_t now_us = clock_now_us(); now_us < due_us && proceeds(p); now_us = clock_now_us())
        usleep((useconds_t)MIN(due_us - now_us, PAUSE_US));
}

/* Commits can have timestamps ahead of this host's clock, for example just after a map change. The
 * first snapshot must include them. */
static void catch_up(const struct verify *v)
{
    struct blob *prefix = blob_new(v->prefix);
    everywhere_read(v->db, &(struct everywhere){.n = 1, .prefix = &prefix, .away = v->failed},
                    &(assent_read_options){.level = ASSENT_EVENTUAL});
    blob_unref(prefix);
}

bool verify_run(struct verify *v)
{
    struct pass p = {.v = v, .page_keys = 1};
    struct writer end = {0};
    if (!admin_learn_map(v->db, v->timeout_ms))
        return false;
    catch_up(v);
    command_range_after(v->prefix, &end);
    if (v->prefix.len == 0)
        writer_u8(&p.key, 0);
    else
        writer_raw(&p.key, v->prefix.data, v->prefix.len);
    while (p.key.len > 0 && command_range_has(writer_view(&p.key), writer_view(&end)) &&
           proceeds(&p))
        run_step(&p, writer_view(&end));
    writer_free(&p.key);
    writer_free(&end);
    return proceeds(&p);
}
