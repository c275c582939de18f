#include "participant/database/adapter/recovery/recovery_scan.h"

#include "lib/protocol/figures.h"
#include "lib/base/invariant.h"
#include "participant/database/adapter/evidence/brief_rows.h"
#include "participant/database/adapter/evidence/idempotency.h"
#include "participant/database/adapter/evidence/lost_commits.h"
#include "participant/database/adapter/evidence/restore_point.h"
#include "participant/database/adapter/foreign.h"
#include "participant/database/adapter/queues/breaker.h"
#include "participant/database/adapter/queues/slot_queue.h"
#include "participant/database/adapter/recovery/audit.h"
#include "participant/database/adapter/recovery/drain.h"
#include "participant/database/adapter/recovery/orphans.h"
#include "participant/database/adapter/recovery/standby_health.h"
#include "participant/database/adapter/recovery/successor.h"
#include "participant/database/adapter/state/journal.h"
#include "participant/database/adapter/state/log_batch.h"
#include "participant/database/adapter/state/ownership.h"
#include "participant/database/adapter/state/scan_schedule.h"
#include "participant/database/adapter/state/transaction.h"

#define URGENT_INTERVAL_US 100000u
/* These two are the intervals during a rest. A standby then only looks for the owner's sessions. */
#define COSTLY_INTERVAL_US  2000000u
#define STANDBY_INTERVAL_US 5000000u
/* A busy database's candidates keep connections open, because opening one takes up to 15 round
 * trips. All open blocks pile up in a takeover, and each commit takes a connection for a round
 * trip. A candidate therefore keeps two for each of the database's prepared transactions. */
#define WARM_CONNECTIONS_MIN 4u
#define WARM_CONNECTIONS_MAX 24u

/* Other databases of the cluster may share the server. The owner inherits from a removed node. */
static bool is_of_database(const struct adapter *a, node_id node)
{
    return ownership_is_peer(a, node) || node == a->config.self || a->host.node_name(node) == NULL;
}

/* The transactions of this database that a scan has found prepared. */
struct prepared {
    uint32_t n;
    uint64_t oldest_ms; /* It is UINT64_MAX if there is none. */
};

static struct prepared prepared_in(const struct adapter *a, const struct job *scan)
{
    struct prepared own = {.oldest_ms = UINT64_MAX};
    for (uint32_t i = 0; scan != NULL && i < job_scan(scan)->listed; i++) {
        const struct found *found = &job_scan(scan)->found[i];
        node_id node;
        struct txid id;
        if (!found->here ||
            !sql_name_read(a->config.cluster, bytes_of_text(found->name.text), &node, &id) ||
            !is_of_database(a, node))
            continue;
        own.n++;
        own.oldest_ms = MIN(own.oldest_ms, txid_ms(&id));
    }
    return own;
}

/* Several prepared transactions show a new load some seconds before the schedule does. */
static uint32_t warm_connections(const struct adapter *a)
{
    const uint32_t wanted = 2 * prepared_in(a, scan_schedule_last(a)).n;
    const bool is_busy = scan_schedule_is_busy(a) || wanted > WARM_CONNECTIONS_MIN;
    return ownership_is_candidate(a) && is_busy
               ? MIN(MAX(wanted, WARM_CONNECTIONS_MIN), WARM_CONNECTIONS_MAX)
               : 0;
}

/* An audit and a check for lost commits may still need the rows of a removed participant. */
static void plan_deletions(struct adapter *a, struct scan_job *scan)
{
    journal_prune(a, scan, lost_commits_needed_ms(a));
    brief_rows_expire(a, scan);
    scan->page = idempotency_next_page(a, scan->light);
    if (a->confirmed && !successor_waits(a) && orphans_count(a, false) == 0 && audit_is_over(a) &&
        !lost_commits_check_is_due(a) && restore_point_server_is_usable(a))
        journal_retire(a, scan);
}

/* Transactions wait for the first scans of a term, so those do only what is urgent. */
void recovery_scan_begin(struct adapter *a)
{
    struct job *job = job_new(JOB_SCAN, context_name(a, NULL));
    struct scan_job *scan = job_scan(job);
    brief_rows_scan_ended(a, NULL); /* The last scan may have been abandoned. */
    scan->light = scan_schedule_may_be_light(a);
    if (ownership_is_owner(a) && !ownership_is_taking_over(a))
        plan_deletions(a, scan);
    scan->urgent = ownership_is_taking_over(a) && successor_waits(a);
    scan->is_listed = scan->light && !ownership_is_owner(a);
    scan->warm = warm_connections(a);
    scan->room.wanted = !ownership_is_taking_over(a) && !scan->light;
    if (scan->room.wanted && a->host.sharers != NULL)
        scan->room.connections.sharers = a->host.sharers(a->config.self);
    standby_health_scan_begins(a, job);
    lost_commits_scan_begins(a, job);
    audit_scan_begins(a, job);
    if (ownership_is_owner(a) && a->confirmed && !successor_waits(a))
        brief_rows_scan_begins(a, job);
    if (!scan->is_listed)
        restore_point_scan_begins(a, job);
    breaker_scan_begins(a);
    successor_scan_begins(a);
    INVARIANT(O9, !scan->sessions.ends ||
                      (ownership_is_owner(a) && is_of_database(a, scan->sessions.node)));
    scan_schedule_submit(a, job);
}

/* Takes the next line off the problems of a scan. */
static bool next_problem(struct bytes *rest, char out[DETAIL_BYTES_MAX + 1])
{
    if (rest->len == 0)
        return false;
    size_t len = (size_t)((const uint8_t *)memchr(rest->data, '\n', rest->len) - rest->data);
    snprintf(out, DETAIL_BYTES_MAX + 1, "%.*s", (int)len, (const char *)rest->data);
    *rest = bytes_of(rest->data + len + 1, rest->len - len - 1);
    return true;
}

static void log_changes(struct adapter *a, const struct job *before, const struct job *job)
{
    char problem[DETAIL_BYTES_MAX + 1];
    struct bytes problems = writer_view(&job_scan(job)->problems);
    if (strcmp(before == NULL ? "" : before->detail, job->detail) != 0)
        context_log(a, job->status == ASSENT_OK ? "database.back" : "database.away", "%s",
                    job->status == ASSENT_OK ? "the database answers again" : job->detail);
    if (before == NULL || !bytes_equal(writer_view(&job_scan(before)->problems), problems))
        while (next_problem(&problems, problem))
            context_log(a, "database.lacks", "%s", problem);
    if (job_scan(job)->stall != NULL && (before == NULL || job_scan(before)->stall == NULL))
        context_log(a, "database.lacks", "%s", job_scan(job)->stall);
}

static void count_misses(struct adapter *a, const struct scan_job *scan)
{
    EACH_TRANSACTION (t, a)
        EACH_PIECE (piece, t)
            piece->recovery_scan.misses += t->state == TXN_PREPARED && !ownership_has_passed(a, t);
    for (uint32_t i = 0; i < scan->listed; i++) {
        struct piece *piece = transactions_piece(a, &scan->found[i].name);
        if (piece != NULL)
            piece->recovery_scan.misses = 0;
    }
}

/* A new connection may lead to a server that has restarted with other settings. */
static bool ends_rest(const struct adapter *a, const struct job *before, const struct job *job)
{
    const struct scan_job *scan = job_scan(job);
    return job->status != ASSENT_OK || scan->problems.len > 0 || scan->stall != NULL ||
           prepared_in(a, job).n > 0 || transactions_count(a) > 0 || scan->page.expired > 0 ||
           scan->sessions.ends || restore_point_is_fenced(a) ||
           (scan->light && before->connection != job->connection);
}

void recovery_scan_ended(struct adapter *a, const struct job *scan)
{
    const struct scan_job *found = job_scan(scan);
    log_changes(a, scan_schedule_last(a), scan);
    if (ends_rest(a, scan_schedule_last(a), scan))
        scan_schedule_wake(a);
    scan_schedule_ended(a);
    const bool urgent =
        ownership_is_taking_over(a) || (context_is_draining(a) && ownership_is_owner(a) &&
                                        scan->status == ASSENT_OK && !drain_is_complete(a));
    if (urgent)
        scan_schedule_in(a, URGENT_INTERVAL_US);
    else
        scan_schedule_next(a, !ownership_is_owner(a) ? STANDBY_INTERVAL_US
                              : found->is_costly     ? COSTLY_INTERVAL_US
                                                     : SCAN_INTERVAL_US);
    standby_health_scan_ended(a, scan);
    brief_rows_retry(a, scan);
    restore_point_scan_ended(a, scan);
    if (restore_point_server_is_usable(a))
        lost_commits_scan_ended(a, scan);
    if (lost_commits_store(a))
        log_batch_schedule(a);
    if (restore_point_server_is_usable(a)) {
        if (found->page.limit > 0)
            idempotency_page_ended(a, &found->page);
        count_misses(a, found);
        audit_scan_ended(a, scan);
        brief_rows_scan_ended(a, found);
        slot_queue_resize(a, &found->room, orphans_scanned(a, found));
    }
    drain_scan_ended(a);
    successor_scan_ended(a);
}

static void report_others(const struct adapter *a, struct status *status)
{
    const struct job *scan = scan_schedule_last(a);
    char line[DETAIL_BYTES_MAX + 1];
    struct writer foreign = {0};
    int notices = 0;
    foreign_describe(scan, a->config.cluster, a->config.dialect, a->wall_ms, &foreign);
    for (struct bytes rest = writer_view(&foreign); next_problem(&rest, line);)
        context_warn(status, "%s", line);
    writer_free(&foreign);
    for (struct bytes rest = writer_view(&job_scan(scan)->notices); next_problem(&rest, line);)
        if (status->text->len + strlen(line) < STATUS_BYTES)
            writer_format(status->text, "database_notice.%d %s\n", notices++, line);
    if (job_scan(scan)->lacks_connections)
        writer_format(status->text, "database_notice." NOTICE_CONNECTIONS " %s\n",
                      job_scan(scan)->connection_advice);
    writer_format(status->text, "database_prepared %u\n", job_scan(scan)->listed);
}

static void report_prepared(const struct adapter *a, struct status *status)
{
    const struct job *scan = scan_schedule_last(a);
    const uint64_t scanned_ms = a->wall_ms - scan_schedule_age_us(a) / 1000;
    const struct prepared own = prepared_in(a, scan);
    const struct connection_room *room = &job_scan(scan)->room.connections;
    writer_format(status->text, "database_own_prepared %u\ndatabase_oldest_ms %" PRIu64 "\n", own.n,
                  scanned_ms - MIN(own.oldest_ms, scanned_ms));
    if (room->limit != 0 && strcmp(room->setting, ROOM_SERVER_LIMIT) == 0)
        writer_format(status->text,
                      "server_connections %u\nserver_connections_withheld %u\n"
                      "server_connections_taken %u\n",
                      room->limit, room->withheld, room->taken);
}

void recovery_scan_status(const struct adapter *a, struct status *status)
{
    const struct job *scan = scan_schedule_last(a);
    char problem[DETAIL_BYTES_MAX + 1], txid[TXID_TEXT_BYTES];
    if (ownership_is_owner(a)) /* A standby reports this as its obstacle. */
        breaker_warn(a, status);
    if (scan == NULL)
        return;
    if (job_scan(scan)->product != NULL)
        writer_format(status->text, "database_product %s\n", job_scan(scan)->product);
    if (job_scan(scan)->traits != NULL)
        writer_format(status->text, "%s", job_scan(scan)->traits);
    if (ownership_is_owner(a))
        writer_format(status->text, "database_journal_bytes %" PRIu64 "\n",
                      job_scan(scan)->journal_bytes);
    if (scan->status != ASSENT_OK)
        context_warn(status, "%s", scan->detail);
    else if (ownership_is_owner(a) && !breaker_is_open(a))
        report_prepared(a, status);
    if (job_scan(scan)->stall != NULL)
        context_warn(status, "%s", job_scan(scan)->stall);
    for (struct bytes rest = writer_view(&job_scan(scan)->problems); next_problem(&rest, problem);)
        context_warn(status, "%s", problem);
    orphans_status(a, status);
    EACH_TRANSACTION (t, a)
        EACH_PIECE (piece, t)
            if (t->state == TXN_PREPARED &&
                piece->recovery_scan.misses > 1) /* One scan may be older. */
                context_warn(status,
                             "transaction %s is in doubt, and '%s' is not prepared any more: if it "
                             "was finished by hand, force only that outcome",
                             txid_text(&t->head.txid, txid), piece->name.text);
    if (ownership_is_owner(a))
        report_others(a, status);
}
