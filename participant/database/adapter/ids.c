/* The evidence that a caller's id has committed (rule D8 in part.h). It is a row of the journal. A
 * service, or a database without a journal, has it in the participant's log instead. So does a
 * commit whose part the database has not applied. */
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/wire/ops_codec.h"
#include "participant/database/adapter/part.h"

#define BLIND_AHEAD_MS 60000u /* One record covers this much time. */
#define PAGE_ROWS_MIN  256u
#define PAGE_ROWS_MAX  65536u
#define LOG_ROUTE      0xffd /* No node and no branch has it. */

/* Each fact about an id has a key in the log. */
enum { LOG_COMMITTED, LOG_BODY, LOG_UNDONE, LOG_FACTS, LOG_KEYS = 2 * LOG_FACTS };

/* One look-up, for a part or for a client. */
struct recall {
    TAILQ_ENTRY(recall) link;
    struct sql_id id;
    uint64_t now_ms;
    struct part *part; /* It is NULL if a client has asked. */
    uint32_t op;
    struct asker asker;
    struct txid txid; /* The commit about which the client has asked, or zeros. */
    struct job *job;
    bool incomplete; /* A predecessor's commit may have been prepared when it began. */
    struct timer timer;
    uint32_t awaited; /* It has a bit for each key that is being read from the log. */
};

static struct claim *holder_of(struct adapter *l, const struct sql_id *id)
{
    struct claim *claim;
    HASH_FIND(hh, l->ids.holders, id->hash, SQL_ID_HASH_DIGITS, claim);
    return claim;
}

void ids_refuse_rival(struct adapter *l, struct part *p)
{
    if (MUTANT(SQL_ID_NOT_HELD))
        return;
    EACH_CLAIM (claim, p)
        if (holder_of(l, &claim->id) != NULL)
            part_fail(p, claim->op, ASSENT_CONFLICT,
                      "another transaction with this id is in progress");
}

void ids_hold(struct adapter *l, struct part *p)
{
    EACH_CLAIM (claim, p) {
        claim->held = true;
        HASH_ADD(hh, l->ids.holders, id.hash, SQL_ID_HASH_DIGITS, claim);
    }
}

void ids_release(struct adapter *l, struct part *p)
{
    EACH_CLAIM (claim, p) {
        if (claim->held && l->ids.holders != NULL)
            HASH_DELETE(hh, l->ids.holders, claim);
        claim->held = false;
    }
}

/* A clock that is ahead must not expire any evidence. */
static uint64_t now_ms(const struct adapter *l)
{
    return l->ids.epoch_ms == 0 ? l->wall_ms : MIN(l->wall_ms, l->ids.epoch_ms + l->now_us / 1000);
}

/* ---- commits without evidence ---- */

static void note(struct adapter *l)
{
    const struct txid id = record_id(NOTE_BLIND);
    struct writer w = {0};
    writer_u64(&w, l->ids.blind_noted_ms);
    writer_u64(&w, l->ids.logged_ms);
    effect_persist(l->effects, RECORD_DATABASE, &id, 0, writer_blob(&w));
}

void ids_blind(struct adapter *l, uint64_t ms)
{
    l->ids.blind_ms = MAX(l->ids.blind_ms, ms);
    if (ms <= l->ids.blind_noted_ms)
        return;
    l->ids.blind_noted_ms = ms + BLIND_AHEAD_MS;
    note(l);
}

void ids_start(struct adapter *l)
{
    const uint64_t noted_ms = l->ids.blind_noted_ms;
    ids_blind(l, noted_ms == 0 ? l->wall_ms : MIN(noted_ms, l->wall_ms));
    ids_blind(l, l->rollback.to_ms);
    if (MUTANT(SQL_BLINDNESS_FORGOTTEN))
        l->ids.blind_ms = 0;
    /* A participant that restarts often must not always sweep the same rows. */
    snprintf(l->ids.page.after.text, sizeof l->ids.page.after.text, SQL_ID_ROWS "%02x",
             (uint8_t)l->wall_ms);
    l->ids.page.limit = PAGE_ROWS_MIN;
}

static uint64_t blind_ms(const struct adapter *l)
{
    uint64_t ms = l->ids.blind_ms;
    for (const struct part *p = l->parts; p != NULL; p = p->hh.next)
        if (p->claims == 0)
            ms = MAX(ms, txid_ms(&p->head.txid));
    return ms;
}

/* ---- evidence in the log ---- */

/* The log keeps an outcome until the time in its txid has passed, so the key has the end of the
 * next period. From LOG_FACTS on, `which` selects the keys of the period before. */
static struct txid log_key(const struct sql_id *id, uint64_t ms, uint32_t which)
{
    const uint64_t fact[LOG_FACTS] = {
        [LOG_BODY] = strtoull(id->body, NULL, 16) | 1, [LOG_UNDONE] = 2};
    uint64_t period_ms = 1;
    while (period_ms < id->keep_ms)
        period_ms *= 2;
    return txid_make((ms / period_ms + 2 - which / LOG_FACTS) * period_ms, LOG_ROUTE,
                     strtoull(id->hash + SQL_ID_HASH_DIGITS / 2, NULL, 16) ^
                         fact[which % LOG_FACTS]);
}

static bool log_may_have_evidence(const struct adapter *l)
{
    if (MUTANT(SQL_LOGGED_ID_IGNORED))
        return false;
    return now_ms(l) <= l->ids.logged_ms;
}

static void log_evidence(struct adapter *l, const struct claim *claim, bool undone)
{
    const uint64_t ms = txid_ms(&claim->part->head.txid);
    if (ms + claim->id.keep_ms > l->ids.logged_ms) {
        l->ids.logged_ms = ms + claim->id.keep_ms + BLIND_AHEAD_MS;
        note(l);
    }
    for (uint32_t i = 0; i < (undone ? LOG_FACTS : LOG_UNDONE); i++) {
        const struct txid key = log_key(&claim->id, ms, i);
        finish_remember(l, claim->part, &key);
    }
}

void ids_committed(struct adapter *l, const struct part *p)
{
    const struct diverged *diverged = diverged_find(l, &p->head.txid);
    if (p->claims == 0)
        ids_blind(l, txid_ms(&p->head.txid));
    EACH_CLAIM (claim, p) {
        const bool undone = diverged != NULL && (claim->undone || !diverged->partial);
        if (MUTANT(SERVICE_ID_NOT_LOGGED))
            continue;
        if (undone || !claim->has_row)
            log_evidence(l, claim, undone);
    }
}

/* ---- look-ups ---- */

void ids_take_finding(struct part *p, uint32_t op, const struct job *found)
{
    if (MUTANT(SQL_ID_REPEATED) && found->status == ASSENT_OK)
        return;
    if (found->status != ASSENT_OK)
        job_fail_like(p->job, p->group ? op + 1 : 0, found);
    else if (job_lookup(found)->evidence.state == SQL_ID_COMMITTED)
        part_fail(p, op, SQL_ID_USED, "an earlier transaction with this id has committed");
}

static void answer_evidence(struct adapter *l, struct asker asker, struct sql_evidence evidence)
{
    struct writer w = {0};
    sql_evidence_write(&w, &evidence);
    const struct result result = {
        .found = true, .key = bytes_of_text("-"), .value = writer_view(&w)};
    adapter_answer_results(l, asker, results_encode(&result, 1));
    writer_free(&w);
}

static void answer(struct adapter *l, const struct recall *r)
{
    struct sql_evidence evidence = job_lookup(r->job)->evidence;
    const bool absent = evidence.state == SQL_ID_ABSENT;
    const struct diverged *diverged = diverged_find(l, &r->txid);
    evidence.undone &= l->divergences > 0;
    evidence.since_ms = blind_ms(l);
    if (r->job->status != ASSENT_OK)
        adapter_answer(l, r->asker, txid_valid(&r->txid) ? ASSENT_UNKNOWN : ASSENT_PENDING,
                       r->job->detail);
    else if (diverged != NULL && evidence.undone)
        adapter_answer(l, r->asker, diverged_answer(l, diverged, &r->asker), NULL);
    else if (txid_valid(&r->txid))
        adapter_answer(l, r->asker, r->job->journaled && !absent ? ASSENT_OK : ASSENT_UNKNOWN,
                       NULL);
    else if (absent && (r->incomplete || !ownership_covers(l, 0) ||
                        (r->job->journaled && witnesses_are_due(l))))
        answer_evidence(l, r->asker, (struct sql_evidence){.state = SQL_ID_PENDING});
    else
        answer_evidence(l, r->asker, evidence);
}

static void recall_free(struct adapter *l, struct recall *r)
{
    TAILQ_REMOVE(&l->ids.recalls, r, link);
    timer_clear(&l->timers, &r->timer);
    job_free(r->job);
    free(r);
}

static void recall_ends(struct adapter *l, struct recall *r)
{
    if (r->part != NULL)
        ids_take_finding(r->part, r->op, r->job);
    else
        answer(l, r);
    if (r->part != NULL && --r->part->awaited == 0)
        part_vote(l, r->part);
    recall_free(l, r);
}

static void read_log(struct adapter *l, struct recall *r)
{
    for (uint32_t i = 0; i < LOG_KEYS; i += r->part != NULL ? LOG_FACTS : 1) {
        const struct txid key = log_key(&r->id, r->now_ms, i);
        r->awaited |= 1U << i;
        effect_lookup(l->effects, &key);
    }
}

static void recall_begin(struct adapter *l, struct recall how, bool journaled, uint64_t deadline_us)
{
    struct recall *r = xmalloc(sizeof *r);
    *r = how;
    r->incomplete = r->part == NULL && l->ownership.term > FIRST_TERM &&
                    (l->successor.waits || survey_doubt(l) != NULL);
    r->timer = (struct timer){.kind = TIMER_RECALL, .owner = r};
    r->job = job_new(JOB_LOOKUP, (struct sql_name){""});
    job_lookup(r->job)->id = r->id;
    job_lookup(r->job)->now_ms = r->now_ms;
    TAILQ_INSERT_TAIL(&l->ids.recalls, r, link);
    if (!journaled) {
        read_log(l, r);
        return;
    }
    timer_set(&l->timers, &r->timer, deadline_us);
    l->host.submit(l->host.arg, r->job);
}

void ids_timer(struct adapter *l, struct recall *r)
{
    l->host.cut(l->host.arg, r->job);
}

void ids_job_done(struct adapter *l, const struct job *job)
{
    struct recall *r = TAILQ_FIRST(&l->ids.recalls);
    while (r->job != job)
        r = TAILQ_NEXT(r, link);
    timer_clear(&l->timers, &r->timer);
    if (job->status == ASSENT_OK &&
        (txid_valid(&r->txid) ? diverged_find(l, &r->txid) != NULL : log_may_have_evidence(l)))
        read_log(l, r);
    else
        recall_ends(l, r);
}

static bool take_loaded(const struct adapter *l, struct recall *r,
                        const struct event_loaded *loaded)
{
    for (uint32_t i = 0; i < LOG_KEYS; i++) {
        const struct txid key = log_key(&r->id, r->now_ms, i);
        if ((r->awaited >> i & 1) == 0 || !txid_equal(&key, &loaded->txid))
            continue;
        r->awaited &= ~(1U << i);
        const uint64_t ms = loaded->record == NULL ? 0 : hlc_to_ms(loaded->record->ts);
        if (loaded->record != NULL && ms + r->id.keep_ms >= r->now_ms &&
            !fence_discarded(l, loaded->record->ts)) {
            if (job_lookup(r->job)->evidence.state != SQL_ID_COMMITTED)
                job_lookup(r->job)->evidence.writer = txid_make(ms, LOG_ROUTE, 0);
            job_lookup(r->job)->evidence.state = SQL_ID_COMMITTED;
            job_lookup(r->job)->evidence.same_body |= i % LOG_FACTS == LOG_BODY;
            job_lookup(r->job)->evidence.undone |= i % LOG_FACTS == LOG_UNDONE;
        }
        return true;
    }
    return false;
}

bool ids_loaded(struct adapter *l, const struct event_loaded *loaded)
{
    struct recall *r = txid_route(&loaded->txid) == LOG_ROUTE ? TAILQ_FIRST(&l->ids.recalls) : NULL;
    while (r != NULL && !take_loaded(l, r, loaded))
        r = TAILQ_NEXT(r, link);
    if (r == NULL)
        return false;
    if (r->awaited == 0)
        recall_ends(l, r);
    return true;
}

/* The adoption of a branch has already searched the journal. */
void ids_check(struct adapter *l, struct part *p)
{
    if (p->claims == 0 || p->job->status != ASSENT_OK ||
        (p->job->branch && !log_may_have_evidence(l))) {
        part_vote(l, p);
        return;
    }
    part_move(p, PART_RECALLING);
    p->awaited = p->claims;
    EACH_CLAIM (claim, p)
        recall_begin(
            l, (struct recall){.id = claim->id, .now_ms = now_ms(l), .part = p, .op = claim->op},
            p->job->journaled && !p->job->branch, p->held->deadline_us);
}

void ids_asked(struct adapter *l, const struct txid *txid, struct asker asker)
{
    const struct claim *held = txid_valid(txid) ? NULL : holder_of(l, &asker.id);
    if (MUTANT(SQL_UNDECIDED_ID_IS_ABSENT))
        held = NULL;
    if (held == NULL)
        recall_begin(
            l, (struct recall){.id = asker.id, .now_ms = now_ms(l), .asker = asker, .txid = *txid},
            l->kind->has_journal, l->now_us + JOB_PATIENCE_US);
    else
        answer_evidence(
            l, asker,
            (struct sql_evidence){
                held->part->outcome.kind == OUTCOME_COMMITTED ? SQL_ID_COMMITTED : SQL_ID_PENDING,
                held->part->head.txid, strcmp(held->id.body, asker.id.body) == 0, 0, false});
}

void ids_free(struct adapter *l)
{
    struct recall *r, *next;
    TAILQ_FOREACH_SAFE (r, &l->ids.recalls, link, next)
        recall_free(l, r);
}

/* ---- deleting expired rows ---- */

struct id_page ids_next_page(const struct adapter *l)
{
    struct id_page page = {.after = l->ids.page.after, .limit = l->ids.page.limit};
    uint64_t ms = l->ids.epoch_ms == 0 ? 0 : now_ms(l);
    if (MUTANT(SQL_ID_SWEPT_EARLY))
        ms += BLIND_AHEAD_MS;
    snprintf(page.now, sizeof page.now, "%012" PRIx64, ms);
    return page;
}

/* The keys are random, so a page is a sample. The pages grow while an eighth of the rows have
 * expired, which bounds that share without an index. */
void ids_swept(struct adapter *l, const struct id_page *page)
{
    l->ids.page.after = page->seen < page->limit ? (struct journal_key){SQL_ID_ROWS} : page->after;
    l->ids.page.limit = page->expired > page->seen / 8 ? MIN(2 * page->limit, PAGE_ROWS_MAX)
                                                       : MAX(page->limit / 2, PAGE_ROWS_MIN);
}
