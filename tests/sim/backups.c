/* One backup, with the steps of tools/cli/bulk/backup.c:
 *
 *     all replicas remember what is written -> all pin the snapshot -> pages -> all let it go
 *
 * Each page comes from any replica. One that fails is asked for again, as by a command that is run
 * again; a backup whose snapshot is gone is given up. */
#include "tests/sim/backups.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/number.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/rig.h"

#define KEYS_EACH   6 /* of a placement */
#define KEYS_MAX    (KEYS_EACH * WORKLOAD_KEYS_MAX)
#define WRITES_MAX  3 /* of a transaction */
#define BACKUPS_MAX 32
#define ABSENT      0 /* values are greater */
#define THINK_US    200000u
#define BETWEEN_US  1000000u
#define TIMEOUT_US  1000000u

struct commit {
    struct txid txid;
    hlc_ts ts; /* known at the end; 0: it has not committed */
    int writes;
    struct {
        enum op_kind kind;
        int key;
        int64_t number;
    } write[WRITES_MAX];
};

struct image {
    hlc_ts ts;
    hlc_ts since; /* of the backup on which it builds; 0: none */
    bool incremental;
    int64_t value[KEYS_MAX];
};

struct backups {
    struct client client;
    int keys;

    struct sim_timer write_timer;
    assent_txn *txn; /* under way, or NULL */
    struct commit *commit;
    size_t commits;

    struct sim_timer timer;
    struct image image[BACKUPS_MAX + 1]; /* those that are whole, then the one under way */
    int images;
    bool busy;
    uint64_t began_us;
    int next;     /* the first key of the next page */
    bool changes; /* that page has only what has changed */
    int awaited;  /* answers to ask_all() */
    void (*then)(struct backups *b);
    uint64_t pinned[NET_ENDS_MAX]; /* by node: the incarnation that keeps the snapshot; 0: none */
};

struct key {
    char text[NAME_BYTES_MAX + 24];
};

static struct key key_in(int prefix, int number)
{
    struct key key;
    snprintf(key.text, sizeof key.text, "%skept/%d", rig.config.workload.prefix[prefix], number);
    return key;
}

static struct key key_of(int key)
{
    return key_in(key / KEYS_EACH, key % KEYS_EACH);
}

/* ---- writing ---- */

static void on_written(struct call *call)
{
    struct backups *b = call->arg;
    b->commit[b->commits - 1].txid = b->txn->txid; /* only now: it may have been placed anew */
    assent_txn_free(b->txn);
    b->txn = NULL;
    sim_at(&rig.sim, &b->write_timer, rig.sim.now_us + sim_below(&rig.sim, THINK_US));
}

static void on_write(void *arg)
{
    static const enum op_kind kinds[] = {OP_PUT, OP_DELETE, OP_ADD};
    struct backups *b = arg;
    if (rig.stopping)
        return;
    b->commit = xrealloc(b->commit, ++b->commits * sizeof *b->commit);
    struct commit *c = &b->commit[b->commits - 1];
    *c = (struct commit){.writes = (int)sim_between(&rig.sim, 1, WRITES_MAX)};
    b->txn = txn_new(NULL, client_view(&b->client));
    for (int i = 0; i < c->writes; i++) {
        char value[WIDE_TEXT_BYTES];
        c->write[i].kind = kinds[sim_below(&rig.sim, 3)];
        c->write[i].key = (int)sim_below(&rig.sim, (uint64_t)b->keys);
        c->write[i].number = (int64_t)b->commits;
        const struct key key = key_of(c->write[i].key);
        number_text(c->write[i].number, value);
        if (c->write[i].kind == OP_PUT)
            assent_put(b->txn, key.text, strlen(key.text), value, strlen(value));
        else if (c->write[i].kind == OP_DELETE)
            assent_del(b->txn, key.text, strlen(key.text));
        else
            assent_add(b->txn, key.text, strlen(key.text), c->write[i].number, NULL);
    }
    client_commit(&b->client, b->txn, rig.config.workload.timeout_us, on_written, b);
}

/* ---- asking ---- */

static struct image *under_way(struct backups *b)
{
    return &b->image[b->images];
}

/* For the keys from `first` to the end of its placement. */
static void ask(struct backups *b, struct op op, int first, const struct client_reading *how,
                void (*done)(struct call *call))
{
    const struct key key = key_of(first), end = key_in(first / KEYS_EACH, KEYS_EACH);
    op.key = bytes_of_text(key.text);
    op.end = bytes_of_text(end.text);
    client_read(&b->client, ops_encode(&op, 1), how, TIMEOUT_US, done, b);
}

/* A pin counts if it came in good time: before that snapshot could be marked for pruning. */
static void on_answer(struct call *call)
{
    struct backups *b = call->arg;
    const struct read *r = &call->read;
    if (r->status == ASSENT_OK && r->config.stale_ms == PIN_MS_MAX &&
        (rig.sim.now_us - b->began_us) / 1000 < rig.config.retention_ms / 2)
        b->pinned[r->answered] = b->client.roster.node[r->answered].incarnation;
    if (--b->awaited == 0)
        b->then(b);
}

/* As in tools/common/everywhere.c, who does not answer is left out. */
static void ask_all(struct backups *b, enum op_kind kind, struct client_reading how,
                    void (*then)(struct backups *b))
{
    b->then = then;
    for (int first = 0; first < b->keys; first += KEYS_EACH) {
        const struct key key = key_of(first);
        const struct placement *at =
            cluster_place(client_view(&b->client)->cluster, bytes_of_text(key.text));
        for (how.replica = 1; how.replica <= at->replicas; how.replica++, b->awaited++)
            ask(b, (struct op){.kind = kind, .limit = 1}, first, &how, on_answer);
    }
}

static void keep_for(struct backups *b, uint32_t ms, void (*then)(struct backups *b))
{
    const struct client_reading how = {
        .level = READ_SNAPSHOT, .at = under_way(b)->ts, .stale_ms = ms};
    ask_all(b, OP_READ_RANGE, how, then);
}

/* ---- one backup ---- */

static void on_due(void *arg);
static void on_page(struct call *call);

static void after(struct backups *b, uint64_t us, void (*fire)(void *arg))
{
    b->timer.fire = fire;
    sim_at(&rig.sim, &b->timer, rig.sim.now_us + us);
}

static void rest(struct backups *b)
{
    b->busy = false;
    after(b, sim_below(&rig.sim, BETWEEN_US), on_due);
}

static void end(struct backups *b, bool whole)
{
    sim_say(&rig.sim, "the backup at %llu is %s", (unsigned long long)under_way(b)->ts,
            whole ? "whole" : "given up");
    keep_for(b, 1, rest);
    b->images += whole;
}

static void ask_page(void *arg)
{
    struct backups *b = arg;
    const struct client_reading how = {.level = READ_SNAPSHOT,
                                       .at = under_way(b)->ts,
                                       .replica = (int)sim_below(&rig.sim, REPLICAS_MAX)};
    const struct op op = {.kind = b->changes ? OP_READ_CHANGED : OP_READ_RANGE,
                          .limit = (uint32_t)sim_between(&rig.sim, 1, KEYS_EACH),
                          .version.ts = b->changes ? under_way(b)->since : 0};
    ask(b, op, b->next, &how, on_page);
}

/* A key that a page leaves out is as it was in the earlier backup, or is not there. */
static void pass_over(struct backups *b)
{
    if (!b->changes)
        under_way(b)->value[b->next] = ABSENT;
    b->next++;
}

static bool is_next(const struct backups *b, struct bytes key)
{
    const struct key next = key_of(b->next);
    return bytes_equal(key, bytes_of_text(next.text));
}

static bool take_page(struct backups *b, const struct results *page)
{
    int end = (b->next / KEYS_EACH + 1) * KEYS_EACH;
    under_way(b)->incremental |= b->changes;
    for (uint32_t i = 0; i < page->n; i++) {
        const struct result *r = &page->result[i];
        int64_t value = ABSENT;
        while (b->next < end && !is_next(b, r->key))
            pass_over(b);
        if (b->next == end || (r->found && !number_parse(r->value, &value)))
            return false;
        under_way(b)->value[b->next++] = value;
        if (r->truncated)
            return true;
    }
    while (b->next < end)
        pass_over(b);
    b->changes = under_way(b)->since != 0;
    return true;
}

/* A restart, a new copy of a replica and a wrong clock may each end a pin. */
static bool must_keep(const struct backups *b, node_id node)
{
    const struct sim_config *c = &rig.config;
    return c->lease_ms == 0 && !c->does[NEMESIS_CLOCK_RATE] && !c->does[NEMESIS_CLOCK_JUMP] &&
           b->pinned[node] != 0 && b->pinned[node] == b->client.roster.node[node].incarnation &&
           (rig.sim.now_us - b->began_us) / 1000 < PIN_MS_MAX;
}

static void page_refused(struct backups *b, const struct read *r)
{
    bool pruned = r->status == ASSENT_PRUNED;
    if (pruned && b->changes) { /* nobody remembers so much */
        b->changes = false;
        ask_page(b);
    } else if (pruned && must_keep(b, r->answered)) {
        sim_fail(&rig.sim, "backup", "node %u has pinned a snapshot, and says: %s", r->answered,
                 r->detail);
    } else if (pruned || rig.stopping) {
        end(b, false);
    } else {
        after(b, THINK_US, ask_page);
    }
}

static void on_page(struct call *call)
{
    struct backups *b = call->arg;
    struct results page = {0};
    if (call->read.status != ASSENT_OK) {
        page_refused(b, &call->read);
        return;
    }
    if ((call->read.results != NULL && results_decode(call->read.results, &page) != ASSENT_OK) ||
        !take_page(b, &page))
        sim_fail(&rig.sim, "backup", "a page is out of order, or has what nobody wrote");
    results_free(&page);
    if (b->next == b->keys)
        end(b, true);
    else
        ask_page(b);
}

/* Some take longer than the retention time, where the run is long enough for that. */
static void begin_pages(struct backups *b)
{
    uint64_t slow_us = rig.config.retention_ms * UINT64_C(1500);
    bool slow = rig.sim.now_us + slow_us < rig.config.duration_us && sim_one_in(&rig.sim, 3);
    after(b, slow ? slow_us : 0, ask_page);
}

/* Mostly on the last one; or on any, or on none. */
static void choose_time(struct backups *b)
{
    struct image *image = under_way(b);
    int base =
        sim_one_in(&rig.sim, 4) ? (int)sim_below(&rig.sim, (uint64_t)b->images + 1) : b->images;
    *image = base == 0 ? (struct image){0} : b->image[base - 1];
    image->since = image->ts;
    image->ts = client_now(&b->client);
    image->incremental = false;
    hlc_merge(&b->client.clock, image->ts + 1); /* no two share a pin */
    b->began_us = rig.sim.now_us;
    b->next = 0;
    b->changes = image->since != 0;
    memset(b->pinned, 0, sizeof b->pinned);
    sim_say(&rig.sim, "a backup begins at %llu, since %llu", (unsigned long long)image->ts,
            (unsigned long long)image->since);
    keep_for(b, PIN_MS_MAX, begin_pages);
}

static void begin(struct backups *b)
{
    b->busy = true;
    sim_clear(&rig.sim, &b->timer);
    ask_all(b, OP_READ_CHANGED, (struct client_reading){.level = READ_EVENTUAL}, choose_time);
}

static void on_due(void *arg)
{
    struct backups *b = arg;
    if (!rig.stopping && b->images < BACKUPS_MAX)
        begin(b);
}

/* ---- judging ---- */

static int by_ts(const void *a, const void *b)
{
    const struct commit *x = a, *y = b;
    return (x->ts > y->ts) - (x->ts < y->ts);
}

static void replay(const struct commit *c, int64_t value[KEYS_MAX])
{
    for (int i = 0; i < c->writes; i++) {
        int64_t *v = &value[c->write[i].key];
        if (c->write[i].kind != OP_ADD)
            *v = ABSENT;
        if (c->write[i].kind != OP_DELETE)
            *v += c->write[i].number;
    }
}

static void check_image(struct backups *b, const struct image *image)
{
    int64_t value[KEYS_MAX] = {ABSENT};
    for (size_t i = 0; i < b->commits && b->commit[i].ts <= image->ts; i++)
        if (b->commit[i].ts != 0)
            replay(&b->commit[i], value);
    for (int key = 0; key < b->keys; key++)
        if (image->value[key] != value[key])
            sim_fail(&rig.sim, "backup",
                     "the one at %llu, since %llu, has %lld at %s; the commits up to there give "
                     "%lld (0: no such key)",
                     (unsigned long long)image->ts, (unsigned long long)image->since,
                     (long long)image->value[key], key_of(key).text, (long long)value[key]);
}

struct backups_stats backups_check(struct backups *b)
{
    struct backups_stats stats = {0};
    if (b == NULL || rig.sim.failed)
        return stats;
    for (size_t i = 0; i < b->commits; i++) {
        struct outcome outcome = oracle_outcome(rig.oracle, &b->commit[i].txid);
        b->commit[i].ts = outcome.kind == OUTCOME_COMMITTED ? outcome.commit_ts : 0;
    }
    qsort(b->commit, b->commits, sizeof *b->commit, by_ts);
    for (int i = 0; i < b->images; i++) {
        check_image(b, &b->image[i]);
        stats.checked++;
        stats.incremental += b->image[i].incremental;
    }
    return stats;
}

/* ---- set-up ---- */

struct backups *backups_start(void)
{
    if (!rig.config.backups)
        return NULL;
    struct backups *b = xcalloc(1, sizeof *b);
    b->keys = KEYS_EACH * rig.config.workload.prefixes;
    b->write_timer = (struct sim_timer){.fire = on_write, .arg = b};
    b->timer.arg = b;
    rig_add_client(&b->client, 0);
    client_start(&b->client);
    on_write(b);
    rest(b);
    return b;
}

void backups_free(struct backups *b)
{
    if (b == NULL)
        return;
    assent_txn_free(b->txn);
    free(b->commit);
    free(b);
}

void backups_last(struct backups *b)
{
    if (b != NULL && !b->busy)
        begin(b);
}

bool backups_idle(const struct backups *b)
{
    return b == NULL || (b->txn == NULL && !b->busy);
}
