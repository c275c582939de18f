#include "participant/database/adapter/evidence/idempotency.h"

#include "participant/database/adapter/evidence/brief_rows.h"
#include "participant/database/adapter/evidence/heuristic.h"
#include "participant/database/adapter/evidence/id_horizon.h"
#include "participant/database/adapter/evidence/restore_point.h"
#include "participant/database/adapter/state/log_batch.h"
#include "participant/database/adapter/state/ownership.h"

#define PAGE_ROWS_MIN    256u
#define PAGE_ROWS_MAX    65536u
#define LIGHT_PAGE_EVERY 10u   /* One of so many light scans reads a page. */
#define LOG_ROUTE        0xffd /* No node and no branch has it. */

/* Each fact about an id has a key in the log. */
enum { LOG_COMMITTED, LOG_BODY, LOG_UNDONE, LOG_FACTS, LOG_KEYS = 2 * LOG_FACTS };

struct lookup {
    TAILQ_ENTRY(lookup) link;
    const struct claim *claim; /* It is NULL if a client has asked. */
    struct id_question question;
    struct job *job;
    struct timer timer;
    uint32_t awaited; /* It has a bit for each key that is being read from the log. */
};

struct idempotency {
    struct claim *holders;
    TAILQ_HEAD(, lookup) lookups;
    uint64_t epoch_ms; /* The last heard coordinator's clock less the monotonic one, or 0. */
    struct id_page page;
    uint32_t light_scans;
};

static void init(struct adapter *a)
{
    TAILQ_INIT(&a->idempotency->lookups);
}

/* A participant that restarts often must not always examine the same rows. */
void idempotency_start(struct adapter *a)
{
    struct id_page *page = &a->idempotency->page;
    snprintf(page->after.text, sizeof page->after.text, SQL_ID_ROWS "%02x", (uint8_t)a->wall_ms);
    page->limit = PAGE_ROWS_MIN;
}

void idempotency_hear_clock(struct adapter *a, int64_t ahead_ms)
{
    a->idempotency->epoch_ms = a->wall_ms + (uint64_t)ahead_ms - a->now_us / 1000;
}

/* A clock that is ahead must not expire any evidence. */
static uint64_t now_ms(const struct adapter *a)
{
    return a->idempotency->epoch_ms == 0
               ? a->wall_ms
               : MIN(a->wall_ms, a->idempotency->epoch_ms + a->now_us / 1000);
}

const struct claim *idempotency_holder(const struct adapter *a, const struct sql_id *id)
{
    struct claim *claim;
    HASH_FIND(idempotency.hh, a->idempotency->holders, id->hash, SQL_ID_HASH_DIGITS, claim);
    return claim;
}

bool idempotency_admits(struct adapter *a, struct transaction *t)
{
    if (MUTANT(SQL_ID_NOT_HELD))
        return true;
    EACH_CLAIM (claim, t)
        if (idempotency_holder(a, &claim->id) != NULL)
            transaction_fail(t, claim->op, ASSENT_CONFLICT,
                             "another transaction with this id is in progress");
    return t->job->status == ASSENT_OK;
}

void idempotency_hold(struct adapter *a, struct transaction *t)
{
    EACH_CLAIM (claim, t) {
        claim->idempotency.held = true;
        HASH_ADD(idempotency.hh, a->idempotency->holders, id.hash, SQL_ID_HASH_DIGITS, claim);
    }
}

void idempotency_release(struct adapter *a, struct transaction *t)
{
    EACH_CLAIM (claim, t) {
        if (claim->idempotency.held && a->idempotency->holders != NULL)
            HASH_DELETE(idempotency.hh, a->idempotency->holders, claim);
        claim->idempotency.held = false;
    }
}

/* The log keeps an outcome until the time in its txid has passed, so the key has the end of the
 * next period. From LOG_FACTS on, `which` selects the keys of the period before. */
static struct txid log_key(const struct sql_id *id, uint64_t ms, uint32_t which)
{
    const uint64_t fact[LOG_FACTS] = {[LOG_BODY] = strtoull(id->body, NULL, 16) | 1,
                                      [LOG_UNDONE] = 2};
    uint64_t period_ms = 1;
    while (period_ms < id->keep_ms)
        period_ms *= 2;
    return txid_make((ms / period_ms + 2 - which / LOG_FACTS) * period_ms, LOG_ROUTE,
                     strtoull(id->hash + SQL_ID_HASH_DIGITS / 2, NULL, 16) ^
                         fact[which % LOG_FACTS]);
}

static bool log_may_have_evidence(const struct adapter *a)
{
    if (MUTANT(SQL_LOGGED_ID_IGNORED))
        return false;
    return now_ms(a) <= id_horizon_logged_ms(a);
}

static void log_evidence(struct adapter *a, const struct claim *claim, bool undone)
{
    const uint64_t ms = txid_ms(&claim->transaction->head.txid);
    id_horizon_log_until(a, ms + claim->id.keep_ms);
    for (uint32_t i = 0; i < (undone ? LOG_FACTS : LOG_UNDONE); i++) {
        const struct txid key = log_key(&claim->id, ms, i);
        log_batch_add_alias(a, claim->transaction, &key);
    }
}

void idempotency_piece_ended(const struct piece *piece, bool undone, bool has_rows)
{
    EACH_CLAIM (claim, piece->transaction) {
        if (MUTANT(SQL_GROUP_SHARES_DAMAGE))
            claim->idempotency.undone |= undone;
        if (piece->claim != NULL && piece->claim != claim)
            continue;
        claim->idempotency.undone |= undone;
        claim->idempotency.has_row |= has_rows;
    }
}

bool idempotency_is_unharmed(const struct transaction *t, const struct sql_id *id)
{
    EACH_CLAIM (claim, t)
        if (strcmp(claim->id.hash, id->hash) == 0)
            return !claim->idempotency.undone;
    return false;
}

void idempotency_committed(struct adapter *a, const struct transaction *t)
{
    const struct heuristic_outcome *diverged = heuristic_find(a, &t->head.txid);
    if (t->claims == 0)
        id_horizon_raise(a, txid_ms(&t->head.txid));
    if (diverged == NULL && ownership_is_owner(a))
        brief_rows_committed(a, t);
    EACH_CLAIM (claim, t) {
        const bool undone = diverged != NULL && (claim->idempotency.undone || !diverged->partial);
        if (MUTANT(SERVICE_ID_NOT_LOGGED))
            continue;
        if (undone || !claim->idempotency.has_row)
            log_evidence(a, claim, undone);
    }
}

void idempotency_take_finding(struct transaction *t, uint32_t op, const struct job *found)
{
    if (MUTANT(SQL_ID_REPEATED) && found->status == ASSENT_OK)
        return;
    if (found->status != ASSENT_OK)
        job_fail_like(t->job, t->group ? op + 1 : 0, found);
    else if (job_lookup(found)->evidence.state == SQL_ID_COMMITTED)
        transaction_fail(t, op, SQL_ID_USED, "an earlier transaction with this id has committed");
}

static void lookup_free(struct adapter *a, struct lookup *l)
{
    TAILQ_REMOVE(&a->idempotency->lookups, l, link);
    timer_clear(&a->timers, &l->timer);
    job_free(l->job);
    free(l);
}

static void destroy(struct adapter *a)
{
    struct lookup *l, *next;
    TAILQ_FOREACH_SAFE (l, &a->idempotency->lookups, link, next)
        lookup_free(a, l);
}

static struct id_result lookup_end(struct adapter *a, struct lookup *l)
{
    struct id_result result = {.question = l->question};
    if (l->claim == NULL) {
        result.found = l->job;
        l->job = NULL;
    } else {
        struct transaction *t = l->claim->transaction;
        idempotency_take_finding(t, l->claim->op, l->job);
        result.checked = --t->awaited == 0 ? t : NULL;
    }
    lookup_free(a, l);
    return result;
}

static void read_log(struct adapter *a, struct lookup *l)
{
    const struct lookup_job *job = job_lookup(l->job);
    for (uint32_t i = 0; i < LOG_KEYS; i += l->claim != NULL ? LOG_FACTS : 1) {
        const struct txid key = log_key(&job->id, job->now_ms, i);
        l->awaited |= 1U << i;
        effect_lookup(a->effects, &key);
    }
}

static void lookup_begin(struct adapter *a, struct lookup how, bool journaled, uint64_t deadline_us)
{
    struct lookup *l = xmalloc(sizeof *l);
    *l = how;
    l->job = job_new(JOB_LOOKUP, (struct sql_name){""});
    job_lookup(l->job)->id = l->claim != NULL ? l->claim->id : l->question.asker.id;
    job_lookup(l->job)->now_ms = now_ms(a);
    TAILQ_INSERT_TAIL(&a->idempotency->lookups, l, link);
    if (journaled)
        context_submit(a, l->job, &l->timer, deadline_us);
    else
        read_log(a, l);
}

struct id_result idempotency_job_ended(struct adapter *a, const struct job *job)
{
    struct lookup *l = TAILQ_FIRST(&a->idempotency->lookups);
    while (l->job != job)
        l = TAILQ_NEXT(l, link);
    const struct txid *txid = &l->question.txid;
    const bool needs_log =
        txid_valid(txid) ? heuristic_find(a, txid) != NULL : log_may_have_evidence(a);
    if (job->status != ASSENT_OK || !needs_log)
        return lookup_end(a, l);
    timer_clear(&a->timers, &l->timer);
    read_log(a, l);
    return (struct id_result){0};
}

static bool take_loaded(const struct adapter *a, struct lookup *l,
                        const struct event_loaded *loaded)
{
    struct lookup_job *job = job_lookup(l->job);
    for (uint32_t i = 0; i < LOG_KEYS; i++) {
        const struct txid key = log_key(&job->id, job->now_ms, i);
        if ((l->awaited >> i & 1) == 0 || !txid_equal(&key, &loaded->txid))
            continue;
        l->awaited &= ~(1U << i);
        const uint64_t ms = loaded->record == NULL ? 0 : hlc_to_ms(loaded->record->ts);
        if (loaded->record != NULL && ms + job->id.keep_ms >= job->now_ms &&
            !restore_point_undid_commit(a, loaded->record->ts)) {
            if (job->evidence.state != SQL_ID_COMMITTED)
                job->evidence.writer = txid_make(ms, LOG_ROUTE, 0);
            job->evidence.state = SQL_ID_COMMITTED;
            job->evidence.same_body |= i % LOG_FACTS == LOG_BODY;
            job->evidence.undone |= i % LOG_FACTS == LOG_UNDONE;
        }
        return true;
    }
    return false;
}

bool idempotency_loaded(struct adapter *a, const struct event_loaded *loaded, struct id_result *out)
{
    struct lookup *l =
        txid_route(&loaded->txid) == LOG_ROUTE ? TAILQ_FIRST(&a->idempotency->lookups) : NULL;
    while (l != NULL && !take_loaded(a, l, loaded))
        l = TAILQ_NEXT(l, link);
    if (l == NULL)
        return false;
    *out = l->awaited == 0 ? lookup_end(a, l) : (struct id_result){0};
    return true;
}

/* The lookup of a branch has already searched the journal. */
bool idempotency_check(struct adapter *a, struct transaction *t)
{
    if (t->claims == 0 || t->job->status != ASSENT_OK ||
        (t->job->branch && !log_may_have_evidence(a)))
        return false;
    transaction_move(t, TXN_CHECKING_ID);
    t->awaited = t->claims;
    EACH_CLAIM (claim, t)
        lookup_begin(a, (struct lookup){.claim = claim}, t->job->journaled && !t->job->branch,
                     t->record->deadline_us);
    return true;
}

void idempotency_ask(struct adapter *a, const struct id_question *question)
{
    lookup_begin(a, (struct lookup){.question = *question}, a->traits->has_journal,
                 a->now_us + JOB_TIMEOUT_US);
}

struct id_page idempotency_next_page(struct adapter *a, bool is_light)
{
    if (is_light && ++a->idempotency->light_scans % LIGHT_PAGE_EVERY != 0)
        return (struct id_page){0};
    struct id_page page = {.after = a->idempotency->page.after,
                           .limit = a->idempotency->page.limit};
    uint64_t ms = a->idempotency->epoch_ms == 0 ? 0 : now_ms(a);
    if (MUTANT(SQL_ID_SWEPT_EARLY))
        ms += 60000;
    snprintf(page.now, sizeof page.now, "%012" PRIx64, ms);
    return page;
}

/* The keys are random, so a page is a sample. The pages grow while an eighth of the rows have
 * expired, which bounds that share without an index. */
void idempotency_page_ended(struct adapter *a, const struct id_page *page)
{
    a->idempotency->page.after =
        page->seen < page->limit ? (struct journal_key){SQL_ID_ROWS} : page->after;
    a->idempotency->page.limit = page->expired > page->seen / 8
                                     ? MIN(2 * page->limit, PAGE_ROWS_MAX)
                                     : MAX(page->limit / 2, PAGE_ROWS_MIN);
}

const struct module idempotency_module = {
    .size = sizeof(struct idempotency), .init = init, .destroy = destroy};
