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

static struct backups {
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
    void (*then)(void);
    uint64_t pinned[NET_ENDS_MAX]; /* by node: the incarnation that keeps the snapshot; 0: none */
} backups;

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

static void on_write(void *arg);

static void on_written(struct call *call)
{
    (void)call;
    backups.commit[backups.commits - 1].txid =
        backups.txn->txid; /* only now: it may have been placed anew */
    assent_txn_free(backups.txn);
    backups.txn = NULL;
    rig_after(&backups.write_timer, sim_below(&rig.sim, THINK_US), on_write, NULL);
}

static void on_write(void *arg)
{
    static const enum op_kind kinds[] = {OP_PUT, OP_DELETE, OP_ADD};
    (void)arg;
    if (rig.stopping)
        return;
    backups.commit = xrealloc(backups.commit, ++backups.commits * sizeof *backups.commit);
    struct commit *c = &backups.commit[backups.commits - 1];
    *c = (struct commit){.writes = (int)sim_between(&rig.sim, 1, WRITES_MAX)};
    backups.txn = txn_new(NULL, client_view(&backups.client));
    for (int i = 0; i < c->writes; i++) {
        char value[WIDE_TEXT_BYTES];
        c->write[i].kind = kinds[sim_below(&rig.sim, 3)];
        c->write[i].key = (int)sim_below(&rig.sim, (uint64_t)backups.keys);
        c->write[i].number = (int64_t)backups.commits;
        const struct key key = key_of(c->write[i].key);
        number_text(c->write[i].number, value);
        if (c->write[i].kind == OP_PUT)
            assent_put(backups.txn, key.text, strlen(key.text), value, strlen(value));
        else if (c->write[i].kind == OP_DELETE)
            assent_del(backups.txn, key.text, strlen(key.text));
        else
            assent_add(backups.txn, key.text, strlen(key.text), c->write[i].number, NULL);
    }
    client_commit(&backups.client, backups.txn, rig.config.workload.timeout_us, on_written, NULL);
}

/* ---- asking ---- */

static struct image *under_way(void)
{
    return &backups.image[backups.images];
}

/* For the keys from `first` to the end of its placement. */
static void ask(struct op op, int first, const struct client_reading *how,
                void (*done)(struct call *call))
{
    const struct key key = key_of(first), end = key_in(first / KEYS_EACH, KEYS_EACH);
    op.key = bytes_of_text(key.text);
    op.end = bytes_of_text(end.text);
    client_read(&backups.client, ops_encode(&op, 1), how, TIMEOUT_US, done, NULL);
}

/* A pin counts if it came in good time: before that snapshot could be marked for pruning. */
static void on_answer(struct call *call)
{
    const struct read *r = &call->read;
    if (r->status == ASSENT_OK && r->config.stale_ms == PIN_MS_MAX &&
        (rig.sim.now_us - backups.began_us) / 1000 < rig.config.retention_ms / 2)
        backups.pinned[r->answered] = backups.client.roster.node[r->answered].incarnation;
    if (--backups.awaited == 0)
        backups.then();
}

/* As in tools/common/everywhere.c, who does not answer is left out. */
static void ask_all(enum op_kind kind, struct client_reading how, void (*then)(void))
{
    backups.then = then;
    for (int first = 0; first < backups.keys; first += KEYS_EACH) {
        const struct key key = key_of(first);
        const struct placement *at =
            cluster_place(client_view(&backups.client)->cluster, bytes_of_text(key.text));
        for (how.replica = 1; how.replica <= at->replicas; how.replica++, backups.awaited++)
            ask((struct op){.kind = kind, .limit = 1}, first, &how, on_answer);
    }
}

static void keep_for(uint32_t ms, void (*then)(void))
{
    const struct client_reading how = {
        .level = READ_SNAPSHOT, .at = under_way()->ts, .stale_ms = ms};
    ask_all(OP_READ_RANGE, how, then);
}

/* ---- one backup ---- */

static void on_due(void *arg);
static void on_page(struct call *call);

static void rest(void)
{
    backups.busy = false;
    rig_after(&backups.timer, sim_below(&rig.sim, BETWEEN_US), on_due, NULL);
}

static void end(bool whole)
{
    sim_say(&rig.sim, "the backup at %llu is %s", (unsigned long long)under_way()->ts,
            whole ? "whole" : "given up");
    keep_for(1, rest);
    backups.images += whole;
}

static void ask_page(void *arg)
{
    (void)arg;
    const struct client_reading how = {.level = READ_SNAPSHOT,
                                       .at = under_way()->ts,
                                       .replica = (int)sim_below(&rig.sim, REPLICAS_MAX)};
    const struct op op = {.kind = backups.changes ? OP_READ_CHANGED : OP_READ_RANGE,
                          .limit = (uint32_t)sim_between(&rig.sim, 1, KEYS_EACH),
                          .version.ts = backups.changes ? under_way()->since : 0};
    ask(op, backups.next, &how, on_page);
}

/* A key that a page leaves out is as it was in the earlier backup, or is not there. */
static void pass_over(void)
{
    if (!backups.changes)
        under_way()->value[backups.next] = ABSENT;
    backups.next++;
}

static bool is_next(struct bytes key)
{
    const struct key next = key_of(backups.next);
    return bytes_equal(key, bytes_of_text(next.text));
}

static bool take_page(const struct results *page)
{
    int end = (backups.next / KEYS_EACH + 1) * KEYS_EACH;
    under_way()->incremental |= backups.changes;
    for (uint32_t i = 0; i < page->n; i++) {
        const struct result *r = &page->result[i];
        int64_t value = ABSENT;
        while (backups.next < end && !is_next(r->key))
            pass_over();
        if (backups.next == end || (r->found && !number_parse(r->value, &value)))
            return false;
        under_way()->value[backups.next++] = value;
        if (r->truncated)
            return true;
    }
    while (backups.next < end)
        pass_over();
    backups.changes = under_way()->since != 0;
    return true;
}

/* A restart, a new copy of a replica and a wrong clock may each end a pin. */
static bool must_keep(node_id node)
{
    const struct sim_config *c = &rig.config;
    return chosen_stats(oracle_chosen(rig.oracle)).maps == 0 && !c->does[NEMESIS_CLOCK_RATE] &&
           !c->does[NEMESIS_CLOCK_JUMP] && backups.pinned[node] != 0 &&
           backups.pinned[node] == backups.client.roster.node[node].incarnation &&
           (rig.sim.now_us - backups.began_us) / 1000 < PIN_MS_MAX;
}

static void page_refused(const struct read *r)
{
    bool pruned = r->status == ASSENT_PRUNED;
    if (pruned && backups.changes) { /* nobody remembers so much */
        backups.changes = false;
        ask_page(NULL);
    } else if (pruned && must_keep(r->answered)) {
        sim_fail(&rig.sim, "backup", "node %u has pinned a snapshot, and says: %s", r->answered,
                 r->detail);
    } else if (pruned || rig.stopping) {
        end(false);
    } else {
        rig_after(&backups.timer, THINK_US, ask_page, NULL);
    }
}

static void on_page(struct call *call)
{
    struct results page = {0};
    if (call->read.status != ASSENT_OK) {
        page_refused(&call->read);
        return;
    }
    if ((call->read.results != NULL && results_decode(call->read.results, &page) != ASSENT_OK) ||
        !take_page(&page))
        sim_fail(&rig.sim, "backup", "a page is out of order, or has what nobody wrote");
    results_free(&page);
    if (backups.next == backups.keys)
        end(true);
    else
        ask_page(NULL);
}

/* Some take longer than the retention time, where the run is long enough for that. */
static void begin_pages(void)
{
    uint64_t slow_us = rig.config.retention_ms * UINT64_C(1500);
    bool slow = rig.sim.now_us + slow_us < rig.config.duration_us && sim_one_in(&rig.sim, 3);
    rig_after(&backups.timer, slow ? slow_us : 0, ask_page, NULL);
}

/* Mostly on the last one; or on any, or on none. */
static void choose_time(void)
{
    struct image *image = under_way();
    int base = sim_one_in(&rig.sim, 4) ? (int)sim_below(&rig.sim, (uint64_t)backups.images + 1)
                                       : backups.images;
    *image = base == 0 ? (struct image){0} : backups.image[base - 1];
    image->since = image->ts;
    image->ts = client_now(&backups.client);
    image->incremental = false;
    hlc_merge(&backups.client.clock, image->ts + 1); /* no two share a pin */
    backups.began_us = rig.sim.now_us;
    backups.next = 0;
    backups.changes = image->since != 0;
    memset(backups.pinned, 0, sizeof backups.pinned);
    sim_say(&rig.sim, "a backup begins at %llu, since %llu", (unsigned long long)image->ts,
            (unsigned long long)image->since);
    keep_for(PIN_MS_MAX, begin_pages);
}

static void begin(void)
{
    backups.busy = true;
    sim_clear(&rig.sim, &backups.timer);
    ask_all(OP_READ_CHANGED, (struct client_reading){.level = READ_EVENTUAL}, choose_time);
}

static void on_due(void *arg)
{
    (void)arg;
    if (!rig.stopping && backups.images < BACKUPS_MAX)
        begin();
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

static void check_image(const struct image *image)
{
    int64_t value[KEYS_MAX] = {ABSENT};
    for (size_t i = 0; i < backups.commits && backups.commit[i].ts <= image->ts; i++)
        if (backups.commit[i].ts != 0)
            replay(&backups.commit[i], value);
    for (int key = 0; key < backups.keys; key++)
        if (image->value[key] != value[key])
            sim_fail(&rig.sim, "backup",
                     "the one at %llu, since %llu, has %lld at %s; the commits up to there give "
                     "%lld (0: no such key)",
                     (unsigned long long)image->ts, (unsigned long long)image->since,
                     (long long)image->value[key], key_of(key).text, (long long)value[key]);
}

struct backups_stats backups_check(void)
{
    struct backups_stats stats = {0};
    if (!rig.config.backups || rig.sim.failed)
        return stats;
    for (size_t i = 0; i < backups.commits; i++) {
        struct outcome outcome = oracle_outcome(rig.oracle, &backups.commit[i].txid);
        backups.commit[i].ts = outcome.kind == OUTCOME_COMMITTED ? outcome.commit_ts : 0;
    }
    qsort(backups.commit, backups.commits, sizeof *backups.commit, by_ts);
    for (int i = 0; i < backups.images; i++) {
        check_image(&backups.image[i]);
        stats.checked++;
        stats.incremental += backups.image[i].incremental;
    }
    return stats;
}

/* ---- set-up ---- */

void backups_start(void)
{
    memset(&backups, 0, sizeof backups);
    if (!rig.config.backups)
        return;
    backups.keys = KEYS_EACH * rig.config.workload.prefixes;
    rig_add_client(&backups.client, 0);
    client_start(&backups.client);
    on_write(NULL);
    rest();
}

void backups_free(void)
{
    assent_txn_free(backups.txn);
    free(backups.commit);
}

void backups_last(void)
{
    if (rig.config.backups && !backups.busy)
        begin();
}

bool backups_idle(void)
{
    return backups.txn == NULL && !backups.busy;
}
