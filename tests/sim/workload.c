/* One worker is one client process that does one operation after the other:
 *
 *     think -> (look at the lists first) -> commit or read -> (ask, while unknown) -> think
 *
 * Appends look at the lists outside of the transaction, and check the values that they found;
 * interactive ones look inside of it, and what they saw is checked as the library does it.
 *
 * A transaction that ends with a retryable status is tried again now and then, under a new id and
 * with its priority kept, as assent_run() does it. */
#include "tests/sim/workload.h"

#include <stdlib.h>
#include <string.h>

#include "chaos/check/bank.h"
#include "chaos/check/counter.h"
#include "chaos/check/cycles.h"
#include "chaos/check/levels.h"
#include "chaos/check/reads_fresh.h"
#include "chaos/check/register.h"
#include "chaos/check/set.h"
#include "chaos/check/timestamps.h"
#include "clients/c/list.h"
#include "clients/c/txn/look.h"
#include "chaos/check/watches.h"
#include "lib/wire/ops_codec.h"
#include "tests/sim/rig.h"

#define MICROS_MAX       8
#define LIST_TEXT_MAX    16384
#define TRIES_MAX        4
#define FINAL_TRIES_MAX  400
#define ASK_TIMEOUT_US   20000000u
#define NUMBERS_MAX      4096
#define FINAL_TIMEOUT_US 10000000u
#define SLOW_THINK_US    50000u
#define FINAL_REPLICAS   5 /* there are no more participants */

struct worker {
    struct workload *all;
    int index;
    struct client client;
    struct sim_timer timer;
    bool busy; /* an operation is under way, or is asked about */
    enum work work;
    assent_txn *txn;
    int tries;
    uint64_t priority_ms;
    uint32_t op; /* number in its history; HISTORY_NEVER: not invoked */
    int n;
    struct micro micro[MICROS_MAX];
    char *list[MICROS_MAX]; /* text of what was found; NULL: no such key */
    bool ranges;            /* lists are read as ranges of all that a placement has */
    int step;               /* of the look at the lists */
    struct look look;       /* of WORK_INTERACTIVE; t NULL: none is under way */
    bool looked[MICROS_MAX];
    int final;                      /* of workload_read_all: which read comes next */
    int replica;                    /* of that: at which replica, from 1 on */
    bool ok;                        /* the last operation was */
    uint32_t weak;                  /* number of its read below strong; HISTORY_NEVER: none */
    struct client_reading snapshot; /* as invoke_snapshot() has set it */
    int64_t balance[WORKLOAD_KEYS_MAX];
    hlc_ts token;     /* of its session, which outlives the process */
    hlc_ts written;   /* the token as it was last written down, for other sessions; 0: never */
    uint32_t writing; /* the number of that */
    /* what it watches and how far it is, which outlive the process, too; since 0: nothing yet */
    struct read_watch watch;
    int64_t watched; /* a list, or -1 - prefix */
};

struct workload {
    struct workload_config config;
    struct worker worker[WORKLOAD_CLIENTS_MAX];
    struct history *history[WORKLOAD_COUNTER + 1];
    struct watch_log watches;
    int64_t next_value;
    uint64_t begun; /* operations */
    bool funded;
    bool reading_all;
    int final_tries;
    int asking_again; /* questions of workload_ask_again that are under way */
    struct workload_stats stats;
};

static const enum history_kind history_of[WORKS] = {
    [WORK_TRANSFER] = WORKLOAD_BANK,
    [WORK_READ_ACCOUNTS] = WORKLOAD_BANK,
    [WORK_APPEND] = WORKLOAD_LIST,
    [WORK_READ_LISTS] = WORKLOAD_LIST,
    [WORK_READ_LIST_STRONGLY] = WORKLOAD_LIST,
    [WORK_REGISTER_WRITE] = WORKLOAD_REGISTER,
    [WORK_REGISTER_READ] = WORKLOAD_REGISTER,
    [WORK_REGISTER_CAS] = WORKLOAD_REGISTER,
    [WORK_SET_ADD] = WORKLOAD_SET,
    [WORK_SET_READ] = WORKLOAD_SET,
    [WORK_INTERACTIVE] = WORKLOAD_LIST,
    [WORK_READ_AT_LEVEL] = WORKLOAD_LIST,
    [WORK_SNAPSHOT_ACCOUNTS] = WORKLOAD_BANK,
    [WORK_COUNTER_ADD] = WORKLOAD_COUNTER,
    [WORK_COUNTER_READ] = WORKLOAD_COUNTER,
};

static const struct client_reading strongly = {.level = READ_STRONG};

static void think(struct worker *w);

/* ---- keys and values ---- */

struct key {
    char text[64];
    size_t len;
};

static struct key key_of(enum history_kind kind, int64_t number)
{
    static const char *const names[] = {[WORKLOAD_LIST] = "list/",
                                        [WORKLOAD_REGISTER] = "register/",
                                        [WORKLOAD_BANK] = "account/",
                                        [WORKLOAD_SET] = "set/",
                                        [WORKLOAD_COUNTER] = "counter/"};
    const struct workload_config *c = &rig.config.workload;
    const bool set = kind == WORKLOAD_SET; /* The set is one range of one placement. */
    struct key key;
    key.len = (size_t)snprintf(key.text, sizeof key.text, "%s%s%0*lld",
                               c->prefix[set ? 0 : number % c->prefixes], names[kind], set ? 8 : 3,
                               (long long)number);
    return key;
}

/* All lists in the placement of this one are in [from, end). */
static void list_range(int64_t list, struct key *from, struct key *end)
{
    const char *prefix = rig.config.workload.prefix[list % rig.config.workload.prefixes];
    from->len = (size_t)snprintf(from->text, sizeof from->text, "%slist/", prefix);
    end->len = (size_t)snprintf(end->text, sizeof end->text, "%slist0", prefix);
}

static int64_t now_ns(void)
{
    return (int64_t)rig.sim.now_us * 1000;
}

static struct history *history(const struct worker *w)
{
    return w->all->history[history_of[w->work]];
}

static int64_t numbers[NUMBERS_MAX]; /* Holds a result until a history has copied it. */

/* Numbers in a text, separated by blanks. */
static uint32_t numbers_of(const char *text, size_t len, int64_t *out)
{
    uint32_t n = 0;
    size_t at = 0;
    while (at < len && n < NUMBERS_MAX) {
        bool negative = text[at] == '-';
        int64_t value = 0;
        for (at += negative; at < len && text[at] != ' '; at++)
            value = value * 10 + (text[at] - '0');
        out[n++] = negative ? -value : value;
        at++;
    }
    return n;
}

/* ---- ends of operations ---- */

static void worker_clear(struct worker *w)
{
    assent_list *none;
    if (w->look.t != NULL)
        look_close(&w->look, ASSENT_CLOSED, &none);
    assent_txn_free(w->txn);
    w->txn = NULL;
    for (int i = 0; i < MICROS_MAX; i++) {
        free(w->list[i]);
        w->list[i] = NULL;
        w->looked[i] = false;
    }
    w->op = w->weak = HISTORY_NEVER;
    w->busy = false;
}

static void finish(struct worker *w)
{
    worker_clear(w);
    think(w);
}

/* A session for each worker. */
static void session_saw(struct worker *w, hlc_ts ts)
{
    w->token = ts > w->token ? ts : w->token;
}

static void on_asked(struct call *call)
{
    struct worker *w = call->arg;
    assent_status status = call->pursuit.status;
    sim_say(&rig.sim, "%s learns of %s: %s", w->client.end.name,
            sim_txid(&call->pursuit.config.head.txid).text, assent_status_name(status));
    session_saw(w, call->pursuit.commit_ts);
    if (status == ASSENT_OK)
        history_committed(history(w), w->op, now_ns(), call->pursuit.commit_ts);
    else if (!assent_maybe_committed(status))
        history_aborted(history(w), w->op, now_ns());
    finish(w);
}

/* The numbers that a read of the committed transaction found. */
static void note_entry(struct worker *w, uint32_t index, const assent_entry *e)
{
    uint32_t n = e->found ? numbers_of(e->value, e->value_len, numbers) : 0;
    if (w->work == WORK_REGISTER_READ && n == 0)
        numbers[n++] = HISTORY_NIL;
    if (w->work == WORK_COUNTER_READ && n == 0)
        numbers[n++] = 0;
    history_read(history(w), w->op, index, numbers, n);
}

static void note_accounts(struct worker *w)
{
    int64_t balance[WORKLOAD_KEYS_MAX];
    int accounts = w->all->config.accounts;
    for (int i = 0; i < accounts; i++) {
        struct key key = key_of(WORKLOAD_BANK, i);
        balance[i] = HISTORY_NIL;
        for (size_t e = 0; e < assent_txn_entries(w->txn); e++) {
            assent_entry entry;
            assent_txn_entry(w->txn, e, &entry);
            if (entry.found && entry.key_len == key.len &&
                memcmp(entry.key, key.text, key.len) == 0)
                numbers_of(entry.value, entry.value_len, &balance[i]);
        }
    }
    history_read(history(w), w->op, 0, balance, (uint32_t)accounts);
}

static void note_set(struct worker *w)
{
    uint32_t n = 0;
    for (size_t e = 0; e < assent_txn_entries(w->txn); e++) {
        assent_entry entry;
        assent_txn_entry(w->txn, e, &entry);
        if (entry.truncated || n == NUMBERS_MAX)
            return; /* not the whole set: no result */
        if (entry.found)
            n += numbers_of((const char *)entry.key + entry.key_len - 8, 8, &numbers[n]);
    }
    history_read(history(w), w->op, 0, numbers, n);
}

static void note_lists(struct worker *w)
{
    for (int i = 0; i < w->n; i++) {
        struct key key = key_of(WORKLOAD_LIST, w->micro[i].key);
        bool seen = !w->ranges; /* who is not in a range is not there at all */
        if (w->micro[i].kind != MICRO_READ || w->list[i] != NULL)
            continue;
        for (size_t e = 0; e < assent_txn_entries(w->txn); e++) {
            assent_entry entry;
            assent_txn_entry(w->txn, e, &entry);
            seen |= entry.truncated;
            if (entry.key_len != key.len || memcmp(entry.key, key.text, key.len) != 0)
                continue;
            note_entry(w, (uint32_t)i, &entry);
            seen = true;
        }
        if (!seen)
            history_read(history(w), w->op, (uint32_t)i, NULL, 0);
    }
}

static void note_results(struct worker *w)
{
    assent_entry entry;
    switch (w->work) {
    case WORK_READ_ACCOUNTS:
        note_accounts(w);
        break;
    case WORK_SET_READ:
        note_set(w);
        break;
    case WORK_READ_LISTS:
        note_lists(w);
        break;
    case WORK_REGISTER_READ:
    case WORK_COUNTER_READ:
        if (assent_txn_entries(w->txn) == 1) {
            assent_txn_entry(w->txn, 0, &entry);
            note_entry(w, 0, &entry);
        }
        break;
    default:
        break;
    }
}

static void attempt(struct worker *w);

/* Whether clocks are apart by less than txid-skew, in this run. */
static bool clocks_are_near(const struct sim *sim)
{
    return sim->faults[SIM_CLOCK_SLOW] + sim->faults[SIM_CLOCK_FAST] +
               sim->faults[SIM_CLOCK_JUMPED_AHEAD] + sim->faults[SIM_CLOCK_JUMPED_BACK] ==
           0;
}

static void on_commit(struct call *call)
{
    struct worker *w = call->arg;
    struct workload *all = w->all;
    assent_status status = call->pursuit.status;
    sim_say(&rig.sim, "%s ends %s: %s", w->client.end.name, sim_txid(&w->txn->txid).text,
            assent_status_name(status));
    if (status == ASSENT_CLOCK_AHEAD && clocks_are_near(&rig.sim))
        sim_fail(&rig.sim, "clocks", "%s is refused for a clock: %s", w->client.end.name,
                 call->pursuit.detail);
    if (w->op == HISTORY_NEVER) { /* the funding */
        /* A check that fails: an attempt without an answer had committed. */
        all->funded = all->funded || status == ASSENT_OK || status == ASSENT_CHECK_FAILED;
        finish(w);
        return;
    }
    history_txid(history(w), w->op, &w->txn->txid);
    if (status == ASSENT_OK) {
        txn_take_results(w->txn, call->pursuit.results);
        if (assent_txn_read_status(w->txn) == ASSENT_OK)
            note_results(w);
        session_saw(w, call->pursuit.commit_ts);
        history_ok(history(w), w->op, now_ns(), call->pursuit.commit_ts);
        all->stats.ok++;
        w->ok = true;
        finish(w);
    } else if (assent_maybe_committed(status)) {
        history_info(history(w), w->op, now_ns());
        all->stats.unknown++;
        client_ask(&w->client, &w->txn->txid, ASK_TIMEOUT_US, on_asked, w);
    } else if (assent_retryable(status) && ++w->tries < TRIES_MAX &&
               (w->work == WORK_TRANSFER || w->work == WORK_READ_ACCOUNTS ||
                w->work == WORK_COUNTER_ADD || w->work == WORK_SET_ADD)) {
        w->priority_ms = w->txn->priority_ms;
        assent_txn_free(w->txn);
        w->txn = NULL;
        attempt(w);
    } else {
        history_fail(history(w), w->op, now_ns());
        all->stats.failed++;
        finish(w);
    }
}

/* ---- operations ---- */

static void put_number(assent_txn *t, const struct key *key, int64_t value)
{
    char text[24];
    int len = snprintf(text, sizeof text, "%lld", (long long)value);
    assent_put(t, key->text, key->len, text, (size_t)len);
}

static void build_append(struct worker *w, int i)
{
    const struct micro *m = &w->micro[i];
    struct key key = key_of(WORKLOAD_LIST, m->key);
    char text[LIST_TEXT_MAX];
    if (m->kind == MICRO_READ) {
        if (w->list[i] == NULL)
            assent_check_absent(w->txn, key.text, key.len);
        else
            assent_check_value(w->txn, key.text, key.len, w->list[i], strlen(w->list[i]));
        return;
    }
    const char *old = w->list[i - 1];
    int len = snprintf(text, sizeof text, "%s%s%lld", old == NULL ? "" : old,
                       old == NULL ? "" : " ", (long long)m->value);
    assent_put(w->txn, key.text, key.len, text, (size_t)len);
}

static void build_cas(struct worker *w, const struct key *key)
{
    char text[24];
    int len = snprintf(text, sizeof text, "%lld", (long long)w->micro[0].other);
    if (w->micro[0].other == HISTORY_NIL)
        assent_check_absent(w->txn, key->text, key->len);
    else
        assent_check_value(w->txn, key->text, key->len, text, (size_t)len);
    put_number(w->txn, key, w->micro[0].value);
}

/* False: another cluster file has cut the range in two. */
static bool build_range(struct worker *w, const struct key *key, const struct key *end)
{
    return assent_read_range(w->txn, key->text, key->len, end->text, end->len, 0) == ASSENT_OK;
}

static bool build_reads(struct worker *w)
{
    uint32_t taken = 0;
    bool good = true;
    for (int i = 0; i < w->n; i++) {
        struct key key = key_of(WORKLOAD_LIST, w->micro[i].key), end;
        int prefix = (int)(w->micro[i].key % w->all->config.prefixes);
        if (!w->ranges) {
            assent_read(w->txn, key.text, key.len);
        } else if ((taken & 1u << prefix) == 0) {
            list_range(prefix, &key, &end);
            good &= build_range(w, &key, &end);
        }
        taken |= 1u << prefix;
    }
    return good;
}

static bool build(struct worker *w)
{
    const struct micro *m = &w->micro[0];
    const assent_bounds not_negative = {.has_lower = true, .lower = 0};
    const enum history_kind kind = history_of[w->work];
    struct key key = key_of(kind, kind == WORKLOAD_SET ? m->value : m->key), end;
    switch (w->work) {
    case WORK_TRANSFER:
        assent_add(w->txn, key.text, key.len, -m->value, &not_negative);
        key = key_of(kind, m->other);
        assent_add(w->txn, key.text, key.len, m->value, NULL);
        break;
    case WORK_READ_ACCOUNTS:
        for (int i = 0; i < w->all->config.accounts; i++) {
            key = key_of(kind, i);
            assent_read(w->txn, key.text, key.len);
        }
        break;
    case WORK_APPEND:
        for (int i = 0; i < w->n; i++)
            build_append(w, i);
        break;
    case WORK_READ_LISTS:
        return build_reads(w);
    case WORK_REGISTER_WRITE:
        put_number(w->txn, &key, m->value);
        break;
    case WORK_REGISTER_CAS:
        build_cas(w, &key);
        break;
    case WORK_REGISTER_READ:
    case WORK_COUNTER_READ:
        assent_read(w->txn, key.text, key.len);
        break;
    case WORK_SET_ADD:
        put_number(w->txn, &key, 1);
        break;
    case WORK_SET_READ:
        end = key_of(kind, 99999999);
        return build_range(w, &key, &end);
    case WORK_COUNTER_ADD:
        assent_add(w->txn, key.text, key.len, m->value, NULL);
        break;
    case WORK_READ_LIST_STRONGLY:
    case WORK_READ_AT_LEVEL:
    case WORK_SNAPSHOT_ACCOUNTS:
    case WORK_INTERACTIVE:
    case WORK_WATCH:
    case WORKS:
        break;
    }
    return true;
}

static uint64_t timeout_us(const struct worker *w)
{
    return w->all->reading_all ? FINAL_TIMEOUT_US : w->all->config.timeout_us;
}

static void attempt(struct worker *w)
{
    w->txn = txn_new(NULL, client_view(&w->client));
    w->txn->priority_ms = w->priority_ms;
    if (build(w)) {
        client_commit(&w->client, w->txn, timeout_us(w), on_commit, w);
        return;
    }
    history_fail(history(w), w->op, now_ns());
    finish(w);
}

static void invoke(struct worker *w)
{
    enum level level = w->work == WORK_READ_LIST_STRONGLY ? LEVEL_STRONG : LEVEL_TRANSACTION;
    w->op = history_invoke(history(w), (uint32_t)w->index, (uint32_t)w->client.end.datacenter,
                           level, now_ns(), w->micro, (uint32_t)w->n);
    history_session(history(w), w->op, (uint32_t)w->index);
    for (int i = 0; i < w->n; i++) {
        if ((w->work != WORK_APPEND && w->work != WORK_INTERACTIVE) ||
            w->micro[i].kind != MICRO_READ)
            continue;
        uint32_t n = w->list[i] == NULL ? 0 : numbers_of(w->list[i], strlen(w->list[i]), numbers);
        history_read(history(w), w->op, (uint32_t)i, numbers, n);
    }
}

/* ---- reading one key of one placement, strongly ---- */

static void read_key(struct worker *w, int64_t number, const struct client_reading *how,
                     void (*done)(struct call *call))
{
    const struct key key = key_of(history_of[w->work], number);
    const struct op op = {.kind = OP_READ_KEY, .key = bytes_of(key.text, key.len)};
    client_read(&w->client, ops_encode(&op, 1), how, timeout_us(w), done, w);
}

/* The text of the value, or NULL. */
static char *value_of(struct blob *blob)
{
    struct results results;
    char *text = NULL;
    if (blob == NULL || results_decode(blob, &results) != ASSENT_OK)
        return NULL;
    if (results.n == 1 && results.result[0].found)
        text = strndup((const char *)results.result[0].value.data, results.result[0].value.len);
    results_free(&results);
    return text;
}

static void on_strong_read(struct call *call)
{
    struct worker *w = call->arg;
    if (call->read.status != ASSENT_OK) {
        history_fail(history(w), w->op, now_ns());
        finish(w);
        return;
    }
    char *text = value_of(call->read.results);
    uint32_t n = text == NULL ? 0 : numbers_of(text, strlen(text), numbers);
    free(text);
    session_saw(w, call->read.ts);
    history_read(history(w), w->op, 0, numbers, n);
    history_ok(history(w), w->op, now_ns(), 0);
    finish(w);
}

/* ---- reading at other levels ---- */

static void invoke_weak(struct worker *w, const struct weak_how *how)
{
    w->weak =
        history_weak_invoke(history(w), (uint32_t)w->index, (uint32_t)w->client.end.datacenter, how,
                            now_ns(), w->micro, (uint32_t)w->n);
}

static void invoke_snapshot(struct worker *w, hlc_ts at)
{
    const struct weak_how how = {.level = READ_SNAPSHOT,
                                 .session = HISTORY_NO_SESSION,
                                 .asked = at,
                                 .bound_ns = HISTORY_AGE_UNKNOWN};
    w->snapshot = (struct client_reading){.level = READ_SNAPSHOT, .at = at};
    invoke_weak(w, &how);
}

static void on_level_read(struct call *call)
{
    struct worker *w = call->arg;
    if (call->read.status == ASSENT_OK) {
        char *text = value_of(call->read.results);
        uint32_t n = text == NULL ? 0 : numbers_of(text, strlen(text), numbers);
        free(text);
        bool aged = call->read.stale_us != STALE_UNKNOWN &&
                    history(w)->weak[w->weak].level != READ_SNAPSHOT;
        history_weak_found(history(w), w->weak, 0, numbers, n);
        history_weak_ok(history(w), w->weak, now_ns(), call->read.ts,
                        aged ? (int64_t)call->read.stale_us * 1000 : HISTORY_AGE_UNKNOWN);
        session_saw(w, call->read.ts);
        w->ok = true;
    } else {
        history_weak_fail(history(w), w->weak, now_ns());
    }
    finish(w);
}

static hlc_ts some_snapshot(struct worker *w)
{
    hlc_ts now = client_now(&w->client);
    if (sim_one_in(&rig.sim, 3)) /* clocks differ, and so this is asked for */
        return now + hlc_from_ms(sim_below(&rig.sim, sim_one_in(&rig.sim, 2) ? 4000 : 500));
    uint64_t most_ms = sim_one_in(&rig.sim, 6) ? 2 * rig.cluster->retention_ms : 2000;
    uint64_t back_ms = sim_one_in(&rig.sim, 3) ? 0 : sim_below(&rig.sim, most_ms);
    return now - hlc_from_ms(back_ms);
}

/* Now and then the token is written down, or the session goes on from another one's. */
static void move_token(struct worker *w)
{
    struct workload *all = w->all;
    const struct worker *from = &all->worker[sim_below(&rig.sim, (uint64_t)all->config.clients)];
    if (sim_one_in(&rig.sim, 4)) {
        w->written = w->token;
        w->writing = history_export(history(w), (uint32_t)w->index, (uint32_t)w->index, now_ns());
    } else if (from != w && from->written != 0 && sim_one_in(&rig.sim, 3)) {
        session_saw(w, from->written);
        hlc_merge(&w->client.clock, from->written);
        history_import(history(w), (uint32_t)w->index, (uint32_t)w->index, from->writing, now_ns());
    }
}

static void read_at_level(struct worker *w)
{
    struct weak_how how = {.session = (uint32_t)w->index,
                           .bound_ns = HISTORY_AGE_UNKNOWN,
                           .after_all = w->all->reading_all};
    struct client_reading reading = {0};
    static const enum read_level levels[] = {READ_SESSION, READ_SNAPSHOT, READ_BOUNDED,
                                             READ_EVENTUAL};
    if (w->all->reading_all)
        reading.replica = w->replica;
    else
        move_token(w);
    reading.level = how.level = levels[w->all->reading_all ? 3 : sim_below(&rig.sim, 4)];
    if (how.level == READ_SNAPSHOT)
        reading.at = how.asked = some_snapshot(w);
    if (how.level == READ_SESSION)
        reading.at = how.asked = w->token;
    if (how.level == READ_BOUNDED) {
        reading.stale_ms = (uint32_t)sim_below(&rig.sim, sim_one_in(&rig.sim, 2) ? 5 : 500);
        how.bound_ns = (int64_t)reading.stale_ms * 1000000;
    }
    invoke_weak(w, &how);
    read_key(w, w->micro[0].key, &reading, on_level_read);
}

/* ---- watching ---- */

static uint64_t watched_lists(const struct worker *w)
{
    uint64_t lists = 0;
    for (int i = 0; i < w->all->config.lists; i++)
        if (i == w->watched || i % w->all->config.prefixes == -1 - w->watched)
            lists |= UINT64_C(1) << i;
    return lists;
}

static void note_watch(struct worker *w, enum watch_seen_kind kind, hlc_ts ts)
{
    watch_log_add(&w->all->watches, &(struct watch_seen){.kind = kind,
                                                         .watcher = (uint32_t)w->index,
                                                         .ts = ts,
                                                         .feed = w->watch.feed,
                                                         .at_ns = now_ns(),
                                                         .keys = watched_lists(w)});
}

static void note_changes(struct worker *w, struct blob *blob)
{
    struct results results;
    if (blob == NULL)
        return;
    if (results_decode(blob, &results) != ASSENT_OK) {
        sim_fail(&rig.sim, "watch", "an answer cannot be decoded");
        return;
    }
    for (uint32_t i = 0; i < results.n; i++) {
        const struct result *r = &results.result[i];
        struct watch_seen seen = {
            .kind = WATCH_SEEN_LIST, .watcher = (uint32_t)w->index, .ts = r->version.ts};
        for (seen.key = 0; seen.key < w->all->config.lists; seen.key++) {
            struct key key = key_of(WORKLOAD_LIST, seen.key);
            if (bytes_equal(r->key, bytes_of(key.text, key.len)))
                break;
        }
        if (w->watch.feed && w->all->config.true_txids &&
            oracle_outcome(rig.oracle, &r->version.txid).commit_ts != r->version.ts)
            sim_fail(&rig.sim, "T7", "a feed names a change by %s, which did not commit then",
                     sim_txid(&r->version.txid).text);
        seen.n = numbers_of((const char *)r->value.data, r->value.len, numbers);
        seen.values = numbers;
        watch_log_add(&w->all->watches, &seen);
    }
    results_free(&results);
}

static void on_watched(struct call *call)
{
    struct worker *w = call->arg;
    const struct read *r = &call->read;
    bool first = w->watch.since == 0;
    w->ok = r->status == ASSENT_OK || r->watch.since != w->watch.since;
    w->watch = r->watch;
    if (r->status == ASSENT_BEHIND || r->status == ASSENT_CLOCK_AHEAD) {
        sim_say(&rig.sim, "%s begins to watch anew", w->client.end.name);
        w->all->stats.behind += r->status == ASSENT_BEHIND;
        w->watch.since = 0;
        w->ok = true;
    } else {
        if (first && r->watch.since != 0)
            note_watch(w, WATCH_SEEN_BEGIN, r->watch.since);
        note_changes(w, r->results);
        if (r->watch.since != 0)
            note_watch(w, WATCH_SEEN_UPTO, r->watch.since);
        w->all->stats.told += r->results != NULL;
    }
    finish(w);
}

static void watch(struct worker *w)
{
    struct workload *all = w->all;
    struct key key, end;
    struct op op = {.kind = OP_READ_KEY};
    if (w->watch.since == 0 || sim_one_in(&rig.sim, 20)) {
        w->watched = (int64_t)sim_below(&rig.sim, (uint64_t)all->config.lists);
        if (sim_one_in(&rig.sim, 2))
            w->watched = -1 - w->watched % all->config.prefixes;
        w->watch = (struct read_watch){.on = true, .feed = sim_one_in(&rig.sim, 2)};
        if (sim_one_in(&rig.sim, 2)) {
            w->watch.since = client_now(&w->client) - hlc_from_ms(sim_below(&rig.sim, 500));
            note_watch(w, WATCH_SEEN_FROM, w->watch.since);
        }
    }
    if (w->watched >= 0) {
        key = key_of(WORKLOAD_LIST, w->watched);
    } else {
        list_range(-1 - w->watched, &key, &end);
        op.kind = OP_READ_RANGE;
        op.end = bytes_of(end.text, end.len);
    }
    op.key = bytes_of(key.text, key.len);
    uint64_t most_us = sim_one_in(&rig.sim, 3) ? timeout_us(w) : 200000;
    w->watch.wait_ms = w->watch.feed ? (uint32_t)sim_below(&rig.sim, 300) : 0;
    /* often at whatever replica, with a cursor of another one */
    struct client_reading reading = {
        .watch = w->watch,
        .replica = sim_one_in(&rig.sim, 2) ? 1 + (int)sim_below(&rig.sim, REPLICAS_MAX) : 0};
    client_read(&w->client, ops_encode(&op, 1), &reading, 1000 + sim_below(&rig.sim, most_us),
                on_watched, w);
}

/* The accounts are read one after the other, all at the same timestamp. */
static void on_account(struct call *call)
{
    struct worker *w = call->arg;
    uint32_t accounts = (uint32_t)w->all->config.accounts;
    char *text = call->read.status == ASSENT_OK ? value_of(call->read.results) : NULL;
    if (text == NULL) { /* not answered, or from before the funding */
        history_weak_fail(history(w), w->weak, now_ns());
        finish(w);
        return;
    }
    numbers_of(text, strlen(text), &w->balance[w->step]);
    free(text);
    if (++w->step < w->all->config.accounts) {
        read_key(w, w->step, &w->snapshot, on_account);
        return;
    }
    history_weak_found(history(w), w->weak, 0, w->balance, accounts);
    history_weak_ok(history(w), w->weak, now_ns(), w->snapshot.at, HISTORY_AGE_UNKNOWN);
    w->ok = true;
    finish(w);
}

static void snapshot_accounts(struct worker *w)
{
    invoke_snapshot(w, some_snapshot(w));
    read_key(w, 0, &w->snapshot, on_account);
}

/* Before an append: what the lists hold now. The commit checks that it is still so. */
static void on_looked(struct call *call)
{
    struct worker *w = call->arg;
    if (call->read.status != ASSENT_OK) {
        finish(w);
        return;
    }
    w->list[w->step] = value_of(call->read.results);
    if (w->list[w->step] != NULL && strlen(w->list[w->step]) > LIST_TEXT_MAX - 64) {
        finish(w);
        return;
    }
    do
        w->step++;
    while (w->step < w->n && w->micro[w->step].kind != MICRO_READ);
    if (w->step < w->n) {
        read_key(w, w->micro[w->step].key, &strongly, on_looked);
        return;
    }
    invoke(w);
    attempt(w);
}

/* ---- looking inside of a transaction ---- */

/* What it saw is a cut at its snapshot; nothing else is promised of it, and its session is not
 * told.
 */
static void note_snapshot(struct worker *w)
{
    invoke_snapshot(w, assent_txn_snapshot(w->txn));
    for (int i = 0; i < w->n; i++) {
        const char *text = w->list[i] == NULL ? "" : w->list[i];
        history_weak_found(history(w), w->weak, (uint32_t)i, numbers,
                           numbers_of(text, strlen(text), numbers));
    }
    history_weak_ok(history(w), w->weak, now_ns(), w->snapshot.at, HISTORY_AGE_UNKNOWN);
}

static void interactive_end(struct worker *w)
{
    if (w->micro[w->n - 1].kind == MICRO_READ && sim_one_in(&rig.sim, 3))
        assent_txn_strict(w->txn);
    if (look_only(w->txn)) {
        note_snapshot(w);
        w->all->stats.ok++;
        w->ok = true;
        finish(w);
        return;
    }
    invoke(w);
    client_commit(&w->client, w->txn, timeout_us(w), on_commit, w);
}

/* A list that the transaction saw; once it has appended to it, that must be what it sees. */
static void note_look(struct worker *w, int i, const assent_entry *e)
{
    char text[LIST_TEXT_MAX];
    bool found = e != NULL && e->found;
    if (w->looked[i]) {
        const char *old = w->list[i] == NULL ? "" : w->list[i];
        bool appended = i + 1 < w->n && w->micro[i + 1].kind == MICRO_APPEND;
        int len = appended ? snprintf(text, sizeof text, "%s%s%lld", old, *old == '\0' ? "" : " ",
                                      (long long)w->micro[i + 1].value)
                           : snprintf(text, sizeof text, "%s", old);
        if (len != (int)(found ? e->value_len : 0) ||
            (found && memcmp(e->value, text, e->value_len) != 0))
            sim_fail(&rig.sim, "own writes", "%s sees \"%.*s\" where it has seen or written \"%s\"",
                     w->client.end.name, found ? (int)e->value_len : 0,
                     found ? (const char *)e->value : "", text);
        return;
    }
    w->looked[i] = true;
    if (found)
        w->list[i] = strndup(e->value, e->value_len);
    if (i + 1 < w->n && w->micro[i + 1].kind == MICRO_APPEND)
        build_append(w, i + 1);
}

static const assent_entry *entry_of_key(const assent_list *list, const struct key *key)
{
    for (size_t i = 0; i < assent_list_size(list); i++) {
        const assent_entry *e = assent_list_entry(list, i);
        if (e->key_len == key->len && memcmp(e->key, key->text, key->len) == 0)
            return e;
    }
    return NULL;
}

/* All lists of a range that was read, or the one that was. */
static bool note_looks(struct worker *w, const assent_list *list, bool range)
{
    for (int i = 0; i < w->n; i++) {
        struct key key = key_of(WORKLOAD_LIST, w->micro[i].key);
        bool same = w->micro[i].key % w->all->config.prefixes ==
                    w->micro[w->step].key % w->all->config.prefixes;
        if (w->micro[i].kind != MICRO_READ || (range ? !same : i != w->step))
            continue;
        const assent_entry *e = entry_of_key(list, &key);
        if (e != NULL && e->found && e->value_len > LIST_TEXT_MAX - 64)
            return false;
        note_look(w, i, e);
    }
    return true;
}

static void look_at_list(struct worker *w);

static void look_next(struct worker *w, assent_status status)
{
    assent_list *list;
    bool range = w->look.op.kind == OP_READ_RANGE;
    status = look_close(&w->look, status, &list);
    bool good = (status == ASSENT_OK || status == ASSENT_NOT_FOUND) && note_looks(w, list, range);
    assent_list_free(list);
    if (!good) {
        finish(w);
        return;
    }
    /* some again, after its own writes */
    if (sim_one_in(&rig.sim, 8)) {
        look_at_list(w);
        return;
    }
    do
        w->step++;
    while (w->step < w->n && (w->micro[w->step].kind != MICRO_READ || w->looked[w->step]));
    if (w->step < w->n)
        look_at_list(w);
    else
        interactive_end(w);
}

static void look_ask_for(struct worker *w);

static void on_look(struct call *call)
{
    struct worker *w = call->arg;
    assent_list *list = NULL;
    assent_status status = call->read.status;
    if (status == ASSENT_OK)
        status = list_new(call->read.results, &list);
    if (status == ASSENT_OK)
        list_describe(list, &(assent_read_info){.ts = call->read.ts});
    status = look_answer(&w->look, status, list, assent_status_text(status));
    if (status == ASSENT_OK && w->look.asks)
        look_ask_for(w);
    else
        look_next(w, status);
}

static void look_ask_for(struct worker *w)
{
    const struct look *l = &w->look;
    bool first = l->options.level == ASSENT_SESSION;
    struct client_reading how = {.level = first ? READ_SESSION : READ_SNAPSHOT,
                                 .at = first ? l->session.ts : l->options.snapshot};
    client_read(&w->client, ops_encode(&l->op, 1), &how, timeout_us(w), on_look, w);
}

static void look_at_list(struct worker *w)
{
    struct key key = key_of(WORKLOAD_LIST, w->micro[w->step].key), end;
    struct op op = {.kind = OP_READ_KEY, .key = bytes_of(key.text, key.len)};
    if (sim_one_in(&rig.sim, 3)) {
        list_range(w->micro[w->step].key, &key, &end);
        op = (struct op){.kind = OP_READ_RANGE,
                         .key = bytes_of(key.text, key.len),
                         .end = bytes_of(end.text, end.len),
                         .descending = sim_one_in(&rig.sim, 2)};
    }
    assent_status status = look_open(&w->look, w->txn, &op, client_now(&w->client));
    if (status == ASSENT_WRONG_PLACEMENT && w->txn->view->map->described != 0)
        finish(w); /* another cluster file has cut the range in two */
    else if (status != ASSENT_OK)
        sim_fail(&rig.sim, "interactive", "a read is refused: %s", assent_error());
    else if (w->look.asks)
        look_ask_for(w);
    else
        look_next(w, ASSENT_OK);
}

/* ---- choosing ---- */

static int64_t some(int keys)
{
    /* Some keys are hot. */
    uint64_t bound = sim_one_in(&rig.sim, 2) ? (uint64_t)(keys + 2) / 3 : (uint64_t)keys;
    return (int64_t)sim_below(&rig.sim, bound);
}

static void choose_lists(struct worker *w)
{
    int lists = w->all->config.lists;
    int want = 1 + (int)sim_below(&rig.sim, lists < 3 ? (uint64_t)lists : 3);
    uint32_t taken = 0;
    w->n = 0;
    while (want-- > 0) {
        int64_t key = some(lists);
        if ((taken & 1u << key) != 0)
            continue;
        taken |= 1u << key;
        w->micro[w->n++] = (struct micro){.kind = MICRO_READ, .key = key};
        bool appends = w->work == WORK_APPEND && (w->n == 1 || sim_one_in(&rig.sim, 2));
        if (appends || (w->work == WORK_INTERACTIVE && sim_one_in(&rig.sim, 2)))
            w->micro[w->n++] =
                (struct micro){.kind = MICRO_APPEND, .key = key, .value = w->all->next_value++};
    }
}

static bool only_watches(const struct worker *w)
{
    return w->index >= w->all->config.clients - w->all->config.watchers;
}

static void choose_work(struct worker *w)
{
    const uint32_t *weight = w->all->config.weight;
    uint64_t total = 0;
    w->work = WORK_WATCH;
    if (only_watches(w))
        return;
    for (int i = 0; i < WORKS; i++)
        total += weight[i];
    uint64_t pick = sim_below(&rig.sim, total);
    w->work = 0;
    while (pick >= weight[w->work])
        pick -= weight[w->work++];
}

static void choose(struct worker *w)
{
    struct workload *all = w->all;
    struct micro m = {.kind = MICRO_READ};
    w->n = 1;
    switch (w->work) {
    case WORK_TRANSFER:
        m.kind = MICRO_TRANSFER;
        m.key = some(all->config.accounts);
        m.other = (m.key + 1 + (int64_t)sim_below(&rig.sim, (uint64_t)all->config.accounts - 1)) %
                  all->config.accounts;
        m.value = 1 + (int64_t)sim_below(&rig.sim, 40);
        break;
    case WORK_REGISTER_WRITE:
    case WORK_REGISTER_CAS:
        m.kind = w->work == WORK_REGISTER_CAS ? MICRO_CAS : MICRO_WRITE;
        m.key = some(all->config.registers);
        m.value = (int64_t)sim_below(&rig.sim, 5);
        m.other = sim_one_in(&rig.sim, 6) ? HISTORY_NIL : (int64_t)sim_below(&rig.sim, 5);
        break;
    case WORK_REGISTER_READ:
        m.key = some(all->config.registers);
        break;
    case WORK_SET_ADD:
        m.kind = MICRO_ADD;
        m.value = all->next_value++;
        break;
    case WORK_COUNTER_ADD:
        m.kind = MICRO_ADD;
        m.key = some(all->config.counters);
        m.value = 1 + (int64_t)sim_below(&rig.sim, 3);
        break;
    case WORK_COUNTER_READ:
        m.key = some(all->config.counters);
        break;
    case WORK_READ_LIST_STRONGLY:
    case WORK_READ_AT_LEVEL:
        m.key = some(all->config.lists);
        break;
    case WORK_APPEND:
    case WORK_READ_LISTS:
    case WORK_INTERACTIVE:
        choose_lists(w);
        return;
    case WORK_READ_ACCOUNTS:
    case WORK_SNAPSHOT_ACCOUNTS:
    case WORK_SET_READ:
    case WORK_WATCH:
    case WORKS:
        break;
    }
    w->micro[0] = m;
}

static void begin(struct worker *w)
{
    w->busy = true;
    w->ok = false;
    w->tries = 0;
    w->priority_ms = 0;
    w->step = 0;
    w->ranges = w->work == WORK_READ_LISTS && sim_one_in(&rig.sim, 3);
    if (w->work == WORK_APPEND) {
        read_key(w, w->micro[0].key, &strongly, on_looked);
    } else if (w->work == WORK_READ_AT_LEVEL) {
        read_at_level(w);
    } else if (w->work == WORK_INTERACTIVE) {
        w->txn = txn_new(NULL, client_view(&w->client));
        look_at_list(w);
    } else if (w->work == WORK_WATCH) {
        watch(w);
    } else if (w->work == WORK_SNAPSHOT_ACCOUNTS) {
        snapshot_accounts(w);
    } else if (w->work == WORK_READ_LIST_STRONGLY) {
        invoke(w);
        read_key(w, w->micro[0].key, &strongly, on_strong_read);
    } else {
        invoke(w);
        attempt(w);
    }
}

static void fund(struct worker *w)
{
    w->busy = true;
    w->work = WORK_TRANSFER;
    w->txn = txn_new(NULL, client_view(&w->client));
    for (int i = 0; i < w->all->config.accounts; i++) {
        struct key key = key_of(WORKLOAD_BANK, i);
        assent_check_absent(w->txn, key.text, key.len);
        put_number(w->txn, &key, WORKLOAD_MONEY);
    }
    client_commit(&w->client, w->txn, timeout_us(w), on_commit, w);
}

/* The final reads, one kind and key after the other, each until it succeeds. */
static bool choose_final(struct worker *w)
{
    const struct workload_config *c = &w->all->config;
    int step = w->final;
    struct micro m = {.kind = MICRO_READ};
    w->n = 1;
    if (step < c->lists) {
        w->work = WORK_READ_LISTS;
        m.key = step;
    } else if ((step -= c->lists) < c->registers) {
        w->work = WORK_REGISTER_READ;
        m.key = step;
    } else if ((step -= c->registers) < c->counters) {
        w->work = WORK_COUNTER_READ;
        m.key = step;
    } else if ((step -= c->counters) == 0) {
        w->work = WORK_READ_ACCOUNTS;
    } else if (step == 1) {
        w->work = WORK_SET_READ;
    } else if ((step -= 2) < c->lists * FINAL_REPLICAS) {
        w->work = WORK_READ_AT_LEVEL;
        m.key = step % c->lists;
        w->replica = 1 + step / c->lists;
    } else if (step == c->lists * FINAL_REPLICAS) {
        w->work = WORK_WATCH;
    } else {
        return false;
    }
    w->micro[0] = m;
    return true;
}

static void on_think(void *arg)
{
    struct worker *w = arg;
    struct workload *all = w->all;
    if (rig.stopping) /* what is read at the end, nobody may change any more */
        return;
    if (!w->client.alive) {
        client_start(&w->client);
        hlc_merge(&w->client.clock, w->token); /* as a program does that takes a session over */
        think(w);
        return;
    }
    if (!all->funded) {
        if (w->index == 0)
            fund(w);
        else
            think(w);
        return;
    }
    if (++all->begun == all->config.hasty_operations && all->config.think_us < SLOW_THINK_US)
        all->config.think_us = SLOW_THINK_US;
    choose_work(w);
    choose(w);
    begin(w);
}

static void on_final(void *arg);

static void think(struct worker *w)
{
    if (w->all->reading_all) {
        rig_after(&w->timer, w->ok ? 1000 : 300000, on_final, w);
        return;
    }
    uint64_t think_us = only_watches(w) ? 0 : w->all->config.think_us;
    uint64_t us = 100 + sim_below(&rig.sim, 2 * think_us + 1);
    if (!w->all->funded)
        us += 10000;
    rig_after(&w->timer, us, on_think, w);
}

static void on_final(void *arg)
{
    struct worker *w = arg;
    w->final += w->ok;
    w->ok = false;
    if (w->all->funded && !choose_final(w)) {
        w->all->reading_all = false;
        return;
    }
    if (++w->all->final_tries > FINAL_TRIES_MAX) {
        sim_fail(&rig.sim, "I9", "the final reads do not succeed, although nothing fails");
        return;
    }
    if (w->all->funded)
        begin(w);
    else
        fund(w);
}

/* ---- set-up ---- */

struct workload *workload_new(void)
{
    const struct workload_config *config = &rig.config.workload;
    struct workload *all = xcalloc(1, sizeof *all);
    all->config = *config;
    all->next_value = 1;
    for (enum history_kind i = WORKLOAD_LIST; i <= WORKLOAD_COUNTER; i++)
        all->history[i] = history_new(i, (uint32_t)config->clients);
    for (int i = 0; i < config->clients; i++) {
        struct worker *w = &all->worker[i];
        w->all = all;
        w->index = i;
        w->op = w->weak = HISTORY_NEVER;
        rig_add_client(&w->client, i % rig.cluster->datacenters);
        if (rig.sim.seed % 8 == 3 && i % 2 == 1) /* half of the clients have slow clocks */
            w->client.wall_offset_ms = -(int64_t)(rig.cluster->txid_skew_ms / 4 * 3);
        w->client.watch = oracle_client_watch(rig.oracle);
        w->client.repeat_one_in = config->repeat_one_in;
    }
    return all;
}

void workload_free(struct workload *all)
{
    for (int i = 0; i < all->config.clients; i++)
        worker_clear(&all->worker[i]);
    for (enum history_kind i = WORKLOAD_LIST; i <= WORKLOAD_COUNTER; i++)
        history_free(all->history[i]);
    watch_log_free(&all->watches);
    free(all);
}

void workload_start(struct workload *all)
{
    for (int i = 0; i < all->config.clients; i++) {
        client_start(&all->worker[i].client);
        think(&all->worker[i]);
    }
}

bool workload_idle(const struct workload *all)
{
    for (int i = 0; i < all->config.clients; i++)
        if (all->worker[i].busy)
            return false;
    return !all->reading_all && all->asking_again == 0;
}

void workload_kill_client(struct workload *all, int client, uint64_t back_after_us)
{
    struct worker *w = &all->worker[client];
    if (!w->client.alive)
        return;
    sim_fault(&rig.sim, SIM_CLIENT_DIED);
    sim_say(&rig.sim, "%s dies", w->client.end.name);
    struct history *h = w->op == HISTORY_NEVER ? NULL : history(w);
    if (h != NULL && h->op[w->op].result == RESULT_OPEN) {
        if (w->txn != NULL)
            history_txid(h, w->op, &w->txn->txid);
        history_info(h, w->op, now_ns());
    }
    if (w->weak != HISTORY_NEVER)
        history_weak_fail(history(w), w->weak, now_ns());
    client_die(&w->client);
    w->watch.node = 0;
    w->watch.cursor = (struct watch_cursor){0};
    worker_clear(w);
    rig_after(&w->timer, back_after_us, on_think, w);
}

static bool knows_a_coordinator(const struct cluster *known, const struct cluster *active)
{
    for (int i = 0; i < active->coordinators; i++) {
        const node_id id = active->coordinator[i];
        if (cluster_share_key(cluster_node(active, id), cluster_node(known, id)))
            return true;
    }
    return false;
}

void workload_read_all(struct workload *all)
{
    struct worker *w = &all->worker[0];
    if (!knows_a_coordinator(client_view(&w->client)->cluster, rig_file()))
        client_tell(&w->client, &(struct view){.map = rig_map()});
    all->reading_all = true;
    if (!w->client.alive)
        client_start(&w->client);
    w->ok = false;
    think(w);
}

/* The answer has gone to the oracle already. */
static void on_asked_again(struct call *call)
{
    struct workload *all = call->arg;
    all->asking_again--;
}

void workload_ask_again(struct workload *all, int questions)
{
    for (; questions > 0; questions--) {
        const struct history *h = all->history[sim_below(&rig.sim, WORKLOAD_COUNTER + 1)];
        struct worker *w = &all->worker[sim_below(&rig.sim, (uint64_t)all->config.clients)];
        const struct operation *op = h->n == 0 ? NULL : &h->op[sim_below(&rig.sim, h->n)];
        if (op == NULL || txid_ms(&op->txid) == 0)
            continue;
        if (!w->client.alive)
            client_start(&w->client);
        all->asking_again++;
        client_ask(&w->client, &op->txid, ASK_TIMEOUT_US, on_asked_again, all);
    }
}

void workload_stats(const struct workload *all, struct workload_stats *out)
{
    *out = all->stats;
}

/* ---- judging ---- */

static void judge(enum verdict verdict, const struct finding *f)
{
    if (verdict == VERDICT_FAILED)
        sim_fail(&rig.sim, anomaly_name(f->anomaly), "%s", f->text);
    else if (verdict == VERDICT_UNJUDGED)
        sim_say(&rig.sim, "not judged: %.200s", f->text);
}

/* Operations without an answer: the oracle knows what became of most. */
static void resolve(struct history *h)
{
    for (uint32_t i = 0; i < h->n; i++) {
        const struct operation *op = &h->op[i];
        if (op->result != RESULT_INFO)
            continue;
        struct outcome outcome = oracle_outcome(rig.oracle, &op->txid);
        if (outcome.kind == OUTCOME_COMMITTED)
            history_committed(h, i, now_ns(), outcome.commit_ts);
        else if (outcome.kind == OUTCOME_ABORTED)
            history_aborted(h, i, now_ns());
    }
}

void workload_check(struct workload *all)
{
    struct finding *f = xcalloc(1, sizeof *f);
    for (enum history_kind i = WORKLOAD_LIST; i <= WORKLOAD_COUNTER; i++) {
        history_end(all->history[i], now_ns());
        resolve(all->history[i]);
    }
    int64_t initial[WORKLOAD_KEYS_MAX];
    for (int i = 0; i < all->config.accounts; i++)
        initial[i] = WORKLOAD_MONEY;
    const struct bank_terms bank = {
        .accounts = (uint32_t)all->config.accounts, .initial = initial, .bounded = true};
    judge(check_cycles(all->history[WORKLOAD_LIST], f), f);
    for (enum history_kind i = WORKLOAD_LIST; i <= WORKLOAD_COUNTER; i++)
        judge(check_timestamps(all->history[i], f), f);
    judge(check_reads_fresh(all->history[WORKLOAD_LIST], f), f);
    judge(check_levels(all->history[WORKLOAD_LIST], LEVELS_ALL, f), f);
    judge(check_level_accounts(all->history[WORKLOAD_BANK], (uint32_t)all->config.accounts, initial,
                               f),
          f);
    judge(check_watches(all->history[WORKLOAD_LIST], &all->watches, f), f);
    judge(check_register(all->history[WORKLOAD_REGISTER], f), f);
    judge(check_bank(all->history[WORKLOAD_BANK], &bank, f), f);
    judge(check_set(all->history[WORKLOAD_SET], f), f);
    judge(check_counter(all->history[WORKLOAD_COUNTER], f), f);
    free(f);
}
