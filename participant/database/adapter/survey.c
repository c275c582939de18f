/* Once a second the database is asked what is prepared there. A name of this cluster that is no
 * part is a stray: this participant died before its vote, a backend finished late, a program never
 * handed in its branch, or the server was restored. Nothing commits without this participant's
 * vote, so its log alone decides:
 *
 *   the log has                 statements                   a program's branch
 *   a commit                    committed: it has come back  listed: the name may be used again
 *   an abort, or nothing        rolled back                  rolled back, after branch-timeout
 *   nothing, below the floor    listed, until the coordinators can tell (successor.c)
 *
 * A branch that is named for another participant is listed after its timeout. That participant may
 * share the server, so only the operator can know that nobody will finish it. If it has been
 * removed, or is a former owner of this database, successor.c takes over. A standby leaves all
 * orphans to the owner, except those of its own that it can roll back. */
#include "participant/database/adapter/part.h"

#include <stdio.h>
#include <sys/param.h>

#include "participant/database/adapter/foreign.h"

#define SURVEY_US 1000000u
/* Blocks that were open during a takeover go on preparing for a while. */
#define TAKEOVER_US        2000000u
#define TAKEOVER_SURVEY_US 100000u
#define JOURNAL_MS         60000u /* rows that nobody needs stay so long, for people who look */

struct stray *stray_find(struct adapter *l, const struct sql_name *name)
{
    struct stray *s;
    HASH_FIND(hh, l->strays, name->text, (unsigned)strlen(name->text), s);
    return s;
}

static void stray_remove(struct adapter *l, struct stray *s)
{
    timer_clear(&l->timers, &s->timer);
    HASH_DELETE(hh, l->strays, s);
    job_free(s->job);
    free(s->why);
    free(s);
}

void stray_stays(struct adapter *l, struct stray *s, const char *why)
{
    char sentence[2 * DETAIL_BYTES_MAX];
    if (s->why != NULL)
        return;
    snprintf(sentence, sizeof sentence, "'%s' stays prepared, with its locks: %s", s->name.text,
             why);
    s->why = xstrdup(sentence);
    l->host.warn(l->host.arg, "database.left_prepared", sentence);
}

void stray_list(struct adapter *l, struct stray *s, const char *why)
{
    char more[DETAIL_BYTES_MAX + 64];
    snprintf(more, sizeof more, "%s; commit it or roll it back by hand", why);
    s->state = STRAY_LISTED;
    stray_stays(l, s, more);
}

bool stray_yield(struct adapter *l, const struct sql_name *name)
{
    struct stray *s = stray_find(l, name);
    if (s == NULL)
        return true;
    bool yields = s->state == STRAY_WAITING;
    if (MUTANT(SQL_JUDGED_IS_ADOPTED))
        yields |= s->state == STRAY_JUDGED && s->job == NULL;
    if (yields)
        stray_remove(l, s);
    return yields;
}

void stray_tell(struct adapter *l, struct stray *s)
{
    if (s->verdict == JOB_COMMIT)
        hold_expire(l, UINT64_MAX);
    s->job = job_new(s->verdict, s->name);
    if (s->verdict == JOB_ROLLBACK)
        job_finish(s->job)->cleans_up = s->inherited;
    s->job->branch = s->inherited && s->verdict != JOB_ROLLBACK && sql_is_branch(&s->id);
    if (s->verdict == JOB_COMMIT) {
        s->job->proof = s->proof;
        job_finish(s->job)->row = s->row;
    }
    timer_set(&l->timers, &s->timer, l->now_us + JOB_PATIENCE_US);
    l->host.submit(l->host.arg, s->job);
}

void stray_timer(struct adapter *l, struct stray *s)
{
    l->host.cut(l->host.arg, s->job);
}

bool stray_loaded(struct adapter *l, const struct sql_name *name, const struct record *outcome)
{
    struct stray *s = stray_find(l, name);
    if (s == NULL || s->state != STRAY_LOOKING)
        return false;
    bool committed = outcome != NULL && outcome->kind == RECORD_COMMITTED;
    bool forgotten = outcome == NULL && txid_ms(&s->id) < hlc_to_ms(l->floor);
    if (MUTANT(SQL_FORGOTTEN_IS_ABORT))
        forgotten = false;
    const bool lost = rollback_may_have_lost(&l->rollback, &s->id, l->config.txid_skew_ms);
    if ((committed || forgotten || lost) && !ownership_covers(l, 0)) {
        s->state = STRAY_WAITING;
    } else if (!committed && lost) {
        stray_list(l, s, "the participant's disk was restored, so it may have lost its vote");
    } else if (forgotten) {
        stray_list(l, s, "it is older than the retention time, so its outcome is not known");
        s->inherited = true;
        successor_ask(l, s);
    } else if (committed && sql_is_branch(&s->id)) {
        stray_list(l, s,
                   "a branch with this name was already committed, so either the server was "
                   "restored or the name was reused");
    } else {
        s->state = STRAY_JUDGED;
        s->verdict = committed ? JOB_COMMIT : JOB_ROLLBACK;
        stray_tell(l, s);
    }
    return true;
}

static void report_finished(struct adapter *l, const struct stray *s)
{
    char sentence[DETAIL_BYTES_MAX], txid[TXID_TEXT_BYTES];
    snprintf(sentence, sizeof sentence, "'%s' was found prepared, and is %s%s", s->name.text,
             s->verdict == JOB_ROLLBACK ? "rolled back: no transaction can commit it"
             : s->inherited             ? "committed: it belongs to transaction "
                            : "committed again: the server has been restored to an earlier state",
             s->verdict == JOB_COMMIT && s->inherited ? txid_text(&s->txid, txid) : "");
    l->host.warn(l->host.arg, "database.stray_finished", sentence);
}

void stray_told(struct adapter *l, const struct job *job)
{
    struct stray *s = stray_find(l, &job->name);
    if (s == NULL)
        return;
    struct job *ended = s->job;
    timer_clear(&l->timers, &s->timer);
    s->job = NULL;
    s->answered =
        job->status == ASSENT_SQL_FAILED || (job->status == ASSENT_OK && job->kind != JOB_LOOKUP);
    if (job->status != ASSENT_OK && (job_finishes(job) || !job_lookup(job)->absent))
        stray_stays(l, s, job->detail);
    else if (job_finishes(job) && job_finish(job)->fate != FATE_UNKNOWN)
        report_finished(l, s);
    if (job->kind == JOB_COMMIT &&
        job->branch) /* Whatever has this name next may be another one. */
        s->verdict = JOB_LOOKUP;
    else if (job->kind == JOB_LOOKUP && job->status == ASSENT_OK)
        successor_adopted(l, s, &job->proof);
    job_free(ended);
    successor_review(l);
}

static void list_misplaced(struct adapter *l, struct stray *s, const char *owner)
{
    char why[DETAIL_BYTES_MAX];
    snprintf(why, sizeof why,
             "it was named for %s and has outlasted its timeout; unless %s uses this server, it "
             "was prepared in the wrong database and no transaction includes it",
             owner, owner);
    s->misplaced = true;
    stray_list(l, s, why);
}

/* Not at first sight: a survey may be older than the end of a part. */
static void seen(struct adapter *l, node_id node, const struct txid *id, bool here)
{
    const struct sql_name name = sql_name_of(l->config.cluster, node, id);
    const bool own = node == l->config.self;
    const char *owner =
        ownership_peer(l, node) != NULL ? NULL : l->host.node_name(l->host.arg, node);
    struct piece *piece = own ? piece_named(l, &name) : NULL;
    if (piece != NULL)
        piece->missed = 0;
    if (own ? piece != NULL : !here || !is_owner(l) || (owner != NULL && !sql_is_branch(id)))
        return;
    const uint64_t wait_us =
        sql_is_branch(id) &&
                !(own && (map_fences_name(adapter_map(l), node, id) || drain_is_active(l)))
            ? sql_branch_timeout_ms(id, l->branch_timeout_ms) * UINT64_C(1000)
            : 0;
    struct stray *s = stray_find(l, &name);
    if (s == NULL) {
        s = xmalloc(sizeof *s);
        *s = (struct stray){.name = name,
                            .node = node,
                            .id = *id,
                            .since_us = l->now_us,
                            .timer = {.kind = TIMER_STRAY, .owner = s}};
        HASH_ADD(hh, l->strays, name.text[0], (unsigned)strlen(name.text), s);
    } else if (s->state == STRAY_JUDGED && s->job == NULL) {
        stray_tell(l, s);
    } else if (!own) {
        if (owner != NULL && l->now_us - s->since_us >= wait_us)
            list_misplaced(l, s, owner);
    } else if (s->state == STRAY_WAITING && l->confirmed &&
               l->now_us - s->since_us >= MAX(wait_us, SURVEY_US)) {
        s->state = STRAY_LOOKING;
        effect_lookup(l->effects, id);
    }
    if ((own ? s->inherited : owner == NULL) && s->state != STRAY_JUDGED)
        successor_seen(l, s);
    s->survey = l->surveys;
}

/* ---- surveys ---- */

/* D6. Parts that are still to come have later timestamps. */
static hlc_ts journal_needed_from(const struct adapter *l)
{
    hlc_ts from = l->newest > hlc_from_ms(JOURNAL_MS) ? l->newest - hlc_from_ms(JOURNAL_MS) : 0;
    if (MUTANT(SQL_JOURNAL_SWEPT_EARLY))
        return from;
    for (const struct piece *piece = l->pieces; piece != NULL; piece = piece->hh.next) {
        /* The key of a branch's row is its name, which sorts by the time when it was named. */
        const hlc_ts ts =
            sql_is_branch(&piece->id) ? hlc_from_ms(txid_ms(&piece->id)) : piece->part->prepare_ts;
        from = ts < from ? ts : from;
    }
    /* Witnesses count in whole milliseconds. */
    return hlc_from_ms(MIN(witnesses_needed_ms(l), hlc_to_ms(from)));
}

/* Transactions wait for the first surveys of a term. */
static bool is_taking_over(const struct adapter *l)
{
    return l->ownership.began_us != 0 && l->now_us - l->ownership.began_us < TAKEOVER_US;
}

void survey_timer(struct adapter *l)
{
    if (l->survey != NULL) {
        l->host.cut(l->host.arg, l->survey);
        return;
    }
    l->survey = job_new(JOB_SCAN, sql_name_of(l->config.cluster, l->config.self, NULL));
    hlc_ts from = journal_needed_from(l);
    const bool sweeps = is_owner(l) && !is_taking_over(l);
    if (from > l->swept && sweeps)
        memcpy(job_scan(l->survey)->prune_before.text, adapter_journal_key(l, l->swept = from).text,
               PROOF_TEXT_BYTES);
    if (sweeps)
        job_scan(l->survey)->page = ids_next_page(l);
    job_scan(l->survey)->room.wanted = !is_taking_over(l);
    fitness_ask(l, l->survey);
    witnesses_ask(l, l->survey);
    fence_ask(l, l->survey);
    breaker_surveys(l);
    l->successor.sent_late = l->confirmed;
    timer_set(&l->timers, &l->survey_timer, l->now_us + JOB_PATIENCE_US);
    l->host.submit(l->host.arg, l->survey);
}

void survey_hasten(struct adapter *l)
{
    if (l->survey == NULL)
        timer_set(&l->timers, &l->survey_timer, l->now_us);
}

/* Takes the next line off the problems of a survey. */
static bool next_problem(struct bytes *rest, char out[DETAIL_BYTES_MAX + 1])
{
    if (rest->len == 0)
        return false;
    size_t len = (size_t)((const uint8_t *)memchr(rest->data, '\n', rest->len) - rest->data);
    snprintf(out, DETAIL_BYTES_MAX + 1, "%.*s", (int)len, (const char *)rest->data);
    *rest = bytes_of(rest->data + len + 1, rest->len - len - 1);
    return true;
}

static void say_news(struct adapter *l, const struct job *before, const struct job *job)
{
    char problem[DETAIL_BYTES_MAX + 1];
    struct bytes problems = writer_view(&job_scan(job)->problems);
    if (strcmp(before == NULL ? "" : before->detail, job->detail) != 0)
        l->host.warn(l->host.arg, job->status == ASSENT_OK ? "database.back" : "database.away",
                     job->status == ASSENT_OK ? "the database answers again" : job->detail);
    if (before == NULL || !bytes_equal(writer_view(&job_scan(before)->problems), problems))
        while (next_problem(&problems, problem))
            l->host.warn(l->host.arg, "database.lacks", problem);
}

static void take_survey(struct adapter *l)
{
    struct stray *s, *next;
    uint32_t foreign = 0;
    say_news(l, l->surveyed, l->survey);
    job_free(l->surveyed);
    l->surveyed = l->survey;
    l->survey = NULL;
    l->surveyed_us = l->now_us;
    l->successor.late = l->successor.sent_late;
    timer_set(&l->timers, &l->survey_timer,
              l->now_us + (is_taking_over(l) ? TAKEOVER_SURVEY_US : SURVEY_US));
    fitness_surveyed(l, l->surveyed);
    fence_surveyed(l, l->surveyed);
    if (l->surveyed->status == ASSENT_OK && !l->fence.up)
        witnesses_checked(l, l->surveyed);
    if (witnesses_note(l))
        finish_linger(l);
    if (l->surveyed->status != ASSENT_OK || l->fence.up)
        return;
    l->surveys++;
    if (job_scan(l->surveyed)->page.limit > 0)
        ids_swept(l, &job_scan(l->surveyed)->page);
    for (struct piece *piece = l->pieces; piece != NULL; piece = piece->hh.next)
        piece->missed +=
            piece->part->state == PART_PREPARED && !ownership_has_passed(l, piece->part);
    for (struct reader r = reader_of(writer_view(&job_scan(l->surveyed)->names));
         r.rest.len > 0 && !r.bad;) {
        node_id node;
        struct txid id;
        const struct bytes name = reader_bytes(&r, VALUE_BYTES_MAX);
        const bool here = reader_u8(&r) != 0;
        const bool named = sql_name_read(l->config.cluster, name, &node, &id);
        if (named)
            seen(l, node, &id, here);
        foreign += !named || node != l->config.self;
    }
    for (s = l->strays; s != NULL; s = s->hh.next) /* These have been seen more than once. */
        foreign += s->node == l->config.self && s->survey == l->surveys && s->since_us < l->now_us;
    places_surveyed(l, l->surveyed, foreign);
    HASH_ITER (hh, l->strays, s, next)
        if (s->survey != l->surveys && s->state != STRAY_LOOKING && s->job == NULL)
            stray_remove(l, s);
}

void survey_done(struct adapter *l)
{
    take_survey(l);
    drain_surveyed(l);
    successor_review(l);
}

const char *survey_doubt(const struct adapter *l)
{
    for (const struct stray *s = l->strays; s != NULL; s = s->hh.next) {
        const bool may_commit =
            (s->inherited || s->state == STRAY_JUDGED) && s->verdict != JOB_ROLLBACK;
        if (s->state == STRAY_LISTED ? !s->misplaced
                                     : may_commit && (!s->answered || s->why != NULL))
            return "a prepared transaction in the database may have committed: see 'assent status'";
    }
    return NULL;
}

static void report_others(const struct adapter *l, struct writer *text, int *warnings)
{
    char line[DETAIL_BYTES_MAX + 1];
    struct writer foreign = {0};
    int notices = 0;
    foreign_describe(l->surveyed, l->config.cluster, l->config.dialect, l->wall_ms, &foreign);
    for (struct bytes rest = writer_view(&foreign); next_problem(&rest, line);)
        adapter_warning(text, warnings, "%s", line);
    writer_free(&foreign);
    for (struct bytes rest = writer_view(&job_scan(l->surveyed)->notices);
         next_problem(&rest, line);)
        if (text->len + strlen(line) < STATUS_BYTES)
            writer_format(text, "database_notice.%d %s\n", notices++, line);
    writer_format(text, "database_prepared %u\n", job_scan(l->surveyed)->listed);
}

/* Other databases of the cluster may share the server. The owner inherits from a removed node. */
static bool is_of_database(const struct adapter *l, node_id node)
{
    for (uint32_t i = 0; i < l->ownership.peers; i++)
        if (l->ownership.peer[i].report.node == node)
            return true;
    return node == l->config.self || l->host.node_name(l->host.arg, node) == NULL;
}

static void report_prepared(const struct adapter *l, struct writer *text)
{
    const uint64_t surveyed_ms = l->wall_ms - (l->now_us - l->surveyed_us) / 1000;
    uint64_t oldest_ms = surveyed_ms;
    unsigned prepared = 0;
    for (struct reader r = reader_of(writer_view(&job_scan(l->surveyed)->names));
         r.rest.len > 0 && !r.bad;) {
        node_id node;
        struct txid id;
        const struct bytes name = reader_bytes(&r, VALUE_BYTES_MAX);
        if (reader_u8(&r) == 0 || !sql_name_read(l->config.cluster, name, &node, &id) ||
            !is_of_database(l, node))
            continue;
        prepared++;
        oldest_ms = MIN(oldest_ms, txid_ms(&id));
    }
    writer_format(text, "database_own_prepared %u\ndatabase_oldest_ms %llu\n", prepared,
                  (unsigned long long)(surveyed_ms - oldest_ms));
}

void survey_status(const struct adapter *l, struct writer *text, int *warnings)
{
    char problem[DETAIL_BYTES_MAX + 1], txid[TXID_TEXT_BYTES];
    if (breaker_is_open(l) && is_owner(l)) /* A standby reports this as its obstacle. */
        adapter_warning(text, warnings, BREAKER_SILENT);
    if (l->surveyed == NULL)
        return;
    if (l->surveyed->status != ASSENT_OK)
        adapter_warning(text, warnings, "%s", l->surveyed->detail);
    else if (is_owner(l) && !breaker_is_open(l))
        report_prepared(l, text);
    for (struct bytes rest = writer_view(&job_scan(l->surveyed)->problems);
         next_problem(&rest, problem);)
        adapter_warning(text, warnings, "%s", problem);
    for (const struct stray *s = l->strays; s != NULL; s = s->hh.next)
        if (s->why != NULL)
            adapter_warning(text, warnings, "%s", s->why);
    for (const struct piece *piece = l->pieces; piece != NULL; piece = piece->hh.next)
        if (piece->part->state == PART_PREPARED && piece->missed > 1) /* One survey may be older. */
            adapter_warning(text, warnings,
                            "transaction %s is in doubt, and '%s' is not prepared any more: if it "
                            "was finished by hand, force only that outcome",
                            txid_text(&piece->part->head.txid, txid), piece->name.text);
    if (is_owner(l))
        report_others(l, text, warnings);
}

void survey_free(struct adapter *l)
{
    while (l->strays != NULL)
        stray_remove(l, l->strays);
    job_free(l->survey);
    job_free(l->surveyed);
}
