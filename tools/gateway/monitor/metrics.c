#include "tools/gateway/monitor/metrics.h"

#include "lib/protocol/admission/refusals.h"
#include "lib/protocol/figures.h"
#include "lib/protocol/hlc.h"
#include "tools/gateway/monitor/exposition.h"
#include "tools/gateway/monitor/impairment_metrics.h"
#include "tools/gateway/monitor/majority_metrics.h"
#include "tools/status/blocks/availability.h"
#include "tools/status/activity/bottlenecks.h"
#include "tools/status/databases.h"
#include "tools/status/databases/places.h"
#include "tools/status/failovers.h"

#define MS 1e-3
#define US 1e-6

/* Metrics that are one line of a node's, times its unit. */
static const struct plain {
    const char *name;
    enum node_field field;
    double unit;
    const char *help;
} plain[] = {
    {"unknown_answers_total", NODE_FIELD_unknown, 1,
     "Responses that did not tell the client the outcome."},
    {"recoveries_total", NODE_FIELD_recoveries, 1, "Recoveries started by this coordinator."},
    {"redirects_total", NODE_FIELD_detours, 1,
     "Times that this coordinator sent a client to another one."},
    {"vote_requests_total", NODE_FIELD_votes_asked, 1,
     "Votes that this coordinator requested again because an acceptor was late."},
    {"change_pending", NODE_FIELD_change_pending, 1,
     "1 if a change of the cluster has further steps to take."},
    {"leading_transactions", NODE_FIELD_leading, 1,
     "Transactions that this coordinator is leading."},
    {"recovering_transactions", NODE_FIELD_recovering, 1,
     "Transactions that this coordinator is recovering."},
    {"unsettled_transactions", NODE_FIELD_unsettled, 1,
     "Decided transactions that a participant has not yet acknowledged."},
    {"in_doubt_transactions", NODE_FIELD_in_doubt, 1,
     "Prepared transactions whose outcome this participant does not know yet."},
    {"in_doubt_oldest_age_seconds", NODE_FIELD_in_doubt_oldest_ms, MS,
     "Age of the oldest in-doubt transaction."},
    {"forced_transactions", NODE_FIELD_forced, 1,
     "Outcomes that an operator forced at this participant (heuristic decisions)."},
    {"mixed_transactions", NODE_FIELD_mixed, 1,
     "Outcomes that were contradicted after a force or a rescue (heuristic mixed outcomes)."},
    {"divergent_writes", NODE_FIELD_divergent_writes, 1,
     "Writes that a failover discarded and that this participant still holds."},
    {"database_up", NODE_FIELD_database_up, 1, "1 if the participant can use its database."},
    {"database_diverged_transactions", NODE_FIELD_database_diverged, 1,
     "Transactions that the database finished against the decision, until assent mended "
     "acknowledges them."},
    {"database_warnings", NODE_FIELD_database_warnings, 1,
     "Database warnings that assent status shows."},
    {"database_journal_bytes", NODE_FIELD_database_journal_bytes, 1,
     "Size of the journal table with its index, as the database server estimates it."},
    {"database_lock_waits", NODE_FIELD_database_lock_waits, 1,
     "Lock waits in which a block that has run for more than a second waits or holds the lock."},
    {"database_lock_wait_seconds", NODE_FIELD_database_lock_wait_ms, MS,
     "Time for which the participant has seen the longest of those waits."},
    {"database_points_total", NODE_FIELD_database_points, 1,
     "Holds for a consistent point that were released in time."},
    {"database_failed_holds_total", NODE_FIELD_database_failed_holds, 1,
     "Holds that ended without a point."},
    {"database_held_seconds_total", NODE_FIELD_database_held_us, 1e-6,
     "Time for which votes were paused for consistent points."},
    {"breaker_open", NODE_FIELD_breaker_open, 1,
     "1 while the participant refuses transactions because its service or database is failing."},
    {"breaker_refusals_total", NODE_FIELD_breaker_refused, 1,
     "Transactions that the participant has refused while its circuit breaker was open."},
    {"service_calls_total", NODE_FIELD_service_calls, 1,
     "Calls from the participant to its service."},
    {"service_failed_calls_total", NODE_FIELD_service_failed_calls, 1,
     "Calls that failed. A refused prepare does not count."},
    {"service_unconfirmed_transactions", NODE_FIELD_service_unconfirmed, 1,
     "Transactions whose commit or abort call is being repeated."},
    {"service_abandoned_transactions", NODE_FIELD_service_abandoned, 1,
     "Transactions whose call an operator abandoned, until assent mended acknowledges them."},
    {"reads_total", NODE_FIELD_reads, 1, "Reads served by this participant."},
    {"reads_waiting", NODE_FIELD_reads_waiting, 1, "Reads that are waiting."},
    {"locks_held", NODE_FIELD_locks_held, 1, "Locks held by transactions."},
    {"locks_waiting", NODE_FIELD_locks_waiting, 1, "Requests waiting for a lock."},
    {"watches", NODE_FIELD_watches, 1, "Watches and feeds waiting for a change."},
    {"feed_lag_seconds", NODE_FIELD_feed_lag_ms, MS,
     "Age of the oldest position that a feed consumer requested in the last minute."},
    {"follower_lag_seconds", NODE_FIELD_follows_behind_ms, MS,
     "Upper bound on the replication lag of this follower or standby."},
    {"kept_transactions", NODE_FIELD_kept, 1, "Transactions whose writes this standby keeps."},
    {"kept_bytes", NODE_FIELD_kept_bytes, 1, "Size of the writes that this standby keeps."},
    {"kept_in_doubt_transactions", NODE_FIELD_kept_in_doubt, 1,
     "Transactions whose writes this standby keeps without knowing the outcome."},
    {"kept_in_doubt_oldest_age_seconds", NODE_FIELD_kept_in_doubt_oldest_ms, MS,
     "Age of the oldest kept transaction whose outcome this standby does not know."},
    {"kept_refused_total", NODE_FIELD_kept_refused, 1,
     "Transactions whose writes this standby refused to keep because it had reached a limit."},
    {"uncopied_commits", NODE_FIELD_uncopied, 1,
     "Commits that this primary has not acknowledged because a majority has yet to copy them."},
    {"takeovers_total", NODE_FIELD_takeovers, 1,
     "Takeovers and handovers that this participant completed."},
    {"timestamps_ahead_seconds", NODE_FIELD_timestamps_ahead_ms, MS,
     "How far timestamps are ahead of the coordinators' clocks; 0 within the allowed skew."},
    {"lease_held", NODE_FIELD_has_lease, 1, "1 if the participant holds a lease."},
    {"copied_bytes_total", NODE_FIELD_copied_bytes, 1, "Bytes copied from other replicas."},
    {"map_number", NODE_FIELD_map, 1,
     "Number of the cluster map that is active at this coordinator."},
    {"storage_syncs_total", NODE_FIELD_syncs, 1, "Disk syncs (fsync) of the log and the database."},
    {"storage_records_total", NODE_FIELD_stored_rows, 1, "Records appended to the log."},
    {"storage_queue_length", NODE_FIELD_storage_queued, 1, "Jobs waiting for the storage thread."},
    {"storage_stalled_seconds", NODE_FIELD_storage_stalled_ms, MS,
     "How long a probe job has been waiting for the storage thread."},
    {"disk_size_bytes", NODE_FIELD_disk_bytes, 1, "Size of the data directory's file system."},
    {"disk_available_bytes", NODE_FIELD_disk_free_bytes, 1,
     "Free space in the data directory's file system."},
    {"disk_full", NODE_FIELD_disk_full, 1, "1 while the node refuses writes for lack of space."},
    {"node_rolled_back", NODE_FIELD_rolled_back, 1,
     "1 while a node with a restored disk is in quarantine, 2 while it repairs, and otherwise 0."},
    {"connections", NODE_FIELD_connections, 1, "Authenticated connections with nodes and clients."},
    {"connections_refused_total", NODE_FIELD_connections_refused, 1,
     "Connections that the node refused."},
    {"network_received_bytes_total", NODE_FIELD_bytes_in, 1, "Bytes received."},
    {"network_sent_bytes_total", NODE_FIELD_bytes_out, 1, "Bytes sent."},
    {"memory_peak_bytes", NODE_FIELD_memory_kib_max, 1024,
     "Peak resident memory since the node started."},
    {"node_uptime_seconds", NODE_FIELD_uptime_ms, MS, "Time since the node started."},
    {"node_incarnation", NODE_FIELD_incarnation, 1,
     "A number that increases with every start of the node."},
};

/* The first three are those of a vote, in the order of the line "votes.ID". */
static const char *const phases[] = {"network", "locks", "disk", "decision", "service", "database"};
enum { VOTE_WORK_COLUMN = 3 };

static void write_nodes(struct exposition *x, const struct cluster_state *c)
{
    int64_t value;
    exposition_family(x, "node_up", "1 if the node answered the gateway.");
    EACH_NODE (n, c)
        exposition_sample(
            x, LABELS("node", n->name, "role", role_name(n->role), "datacenter", n->datacenter),
            n->answered);
    exposition_family(x, "node_info", "The node's version.");
    EACH_NODE (n, c)
        if (n->answered)
            exposition_sample(
                x, LABELS("node", n->name, "version", n->version == NULL ? "" : n->version), 1);
    exposition_family(x, "coordinators_needed",
                      "Size of a quorum, which is a majority of the coordinators.");
    const int quorum = c->view->cluster->coordinators / 2 + 1;
    exposition_sample(x, NULL, quorum);
    exposition_family(x, "clock_offset_seconds",
                      "The node's clock minus the median coordinator's clock.");
    EACH_NODE (n, c)
        if (cluster_state_clock_ms(c, n, &value))
            exposition_sample(x, LABELS("node", n->name), (double)value * MS);
    for (const struct plain *p = plain; p < plain + sizeof plain / sizeof *plain; p++) {
        exposition_family(x, p->name, p->help);
        EACH_NODE (n, c) {
            const uint64_t *number = node_field_of(n, p->field);
            if (number != NULL)
                exposition_sample(x, LABELS("node", n->name), (double)*number * p->unit);
        }
    }
}

/* Reasons are there from 0 on: rate() does not see the step with which a series begins. */
static void write_aborts(struct exposition *x, const struct cluster_state *c)
{
#define STATUS(name, number, retry, maybe, text) ASSENT_##name,
    static const assent_status all[] = {ASSENT_STATUS_MAP(STATUS)};
    exposition_family(x, "aborts_total", "Transactions that aborted or were refused, by reason.");
    EACH_NODE (n, c) {
        if (node_row_named(&n->ended, "OK") == NULL)
            continue;
        for (size_t i = 1; i < sizeof all / sizeof *all; i++) {
            const char *reason = assent_status_name(all[i]);
            const struct node_row *row = node_row_named(&n->ended, reason);
            if (row != NULL || all[i] < ASSENT_PENDING)
                exposition_sample(x, LABELS("node", n->name, "reason", reason),
                                  row != NULL ? (double)row->count : 0);
        }
    }
}

static void write_took(struct exposition *x, const struct cluster_state *c, const char *kind,
                       bool phase)
{
    EACH_NODE (n, c) {
        const struct node_row *row = node_row_named(&n->took, kind);
        if (row != NULL)
            exposition_histogram(x, LABELS("node", n->name, phase ? "phase" : NULL, kind),
                                 row->number);
    }
}

static void write_commits(struct exposition *x, const struct cluster_state *c)
{
    exposition_family(x, "commits_total", "Committed transactions that this coordinator led.");
    EACH_NODE (n, c) {
        const struct node_row *row = node_row_named(&n->ended, "OK");
        if (row != NULL)
            exposition_sample(x, LABELS("node", n->name), (double)row->count);
    }
    exposition_histogram_family(
        x, "commit_duration_seconds",
        "Commit latency from request to response, at the leading coordinator.");
    write_took(x, c, "all", false);
    exposition_histogram_family(x, "commit_above_floor_seconds",
                                "Commit latency minus the round trip to the farthest participant.");
    write_took(x, c, "excess", false);
    exposition_histogram_family(x, "commit_phase_seconds", "Duration of each phase of a commit.");
    for (size_t i = 0; i < sizeof phases / sizeof *phases; i++)
        write_took(x, c, phases[i], true);
}

/* One number of each coordinator's votes or peers. phase: NULL, or one more label. */
static void write_pairs(struct exposition *x, const struct cluster_state *c, bool votes, int column,
                        double unit, const char *phase)
{
    EACH_NODE (n, c) {
        if (n->role != ROLE_COORDINATOR)
            continue;
        EACH_NODE (peer, c) {
            const struct node_row *row = node_row_of(votes ? &n->votes : &n->peer, peer->id);
            if (column == VOTE_WORK_COLUMN)
                phase = figures_work_name[figures_work_of(
                    cluster_node(c->view->cluster, peer->id)->database.dialect)];
            if (row != NULL)
                exposition_sample(
                    x, LABELS("node", n->name, "peer", peer->name, phase ? "phase" : NULL, phase),
                    (double)row->number[column] * unit);
        }
    }
}

static void write_peers(struct exposition *x, const struct cluster_state *c)
{
    exposition_family(x, "round_trip_seconds",
                      "Round-trip time from a coordinator to a connected node.");
    write_pairs(x, c, false, 0, US, NULL);
    exposition_family(x, "votes_total",
                      "Votes that a participant cast in commits led by this coordinator.");
    write_pairs(x, c, true, 0, 1, NULL);
    exposition_family(x, "vote_seconds_total",
                      "Total time that a participant's votes took, by phase.");
    for (int i = 0; i < 3; i++)
        write_pairs(x, c, true, 1 + i, US, phases[i]);
}

/* One that has heard nothing since its start lacks at least that long. */
static void write_masters(struct exposition *x, const struct cluster_state *c, uint64_t wall_ms)
{
    exposition_family(x, "master_lag_seconds",
                      "Replication lag of this master behind another master.");
    EACH_NODE (n, c) {
        EACH_ROW (row, &n->master) {
            const char *peer = view_node_name(c->view, row->id);
            uint64_t ms = 0;
            if (row->ts == 0)
                ms = n->uptime_ms;
            else if (wall_ms > hlc_to_ms(row->ts))
                ms = wall_ms - hlc_to_ms(row->ts);
            if (peer != NULL)
                exposition_sample(x, LABELS("node", n->name, "peer", peer), (double)ms * MS);
        }
    }
}

/* By node, not by prefix: there may be thousands of those. */
static void write_replicas(struct exposition *x, const struct cluster_state *c)
{
    struct {
        double in_state[REPLICA_FOLLOWING + 1], left_bytes;
    } *of = xcalloc(NODES_MAX + 1, sizeof *of);
    int unavailable = 0;
    for (int p = 0; p < c->view->map->placements; p++) {
        const struct map_placement *m = &c->view->map->placement[p];
        unavailable += !cluster_state_is_available(c, p);
        for (const struct map_replica *r = m->replica; r < m->replica + m->replicas; r++) {
            const struct node_row *row = node_row_of(&cluster_state_node(c, r->node)->copying, p);
            of[r->node].in_state[r->state] += !replica_has_left(r);
            if (row != NULL && row->copying.total > row->copying.bytes)
                of[r->node].left_bytes += (double)(row->copying.total - row->copying.bytes);
        }
    }
    exposition_family(x, "prefixes_unavailable", "Prefixes for which no in-sync replica responds.");
    exposition_sample(x, NULL, unavailable);
    exposition_family(x, "replicas", "Prefixes that the participant holds, by state.");
    EACH_NODE (n, c)
        for (enum replica_state s = 0; n->role == ROLE_PARTICIPANT && s <= REPLICA_FOLLOWING; s++)
            exposition_sample(x, LABELS("node", n->name, "state", replica_state_name(s)),
                              of[n->id].in_state[s]);
    exposition_family(x, "copy_remaining_bytes",
                      "Estimated bytes that replicas have left to copy during catch-up.");
    EACH_NODE (n, c)
        if (n->role == ROLE_PARTICIPANT && n->answered)
            exposition_sample(x, LABELS("node", n->name), of[n->id].left_bytes);
    free(of);
}

static void write_databases(struct exposition *x, const struct cluster_state *c)
{
    struct database_state d;
    exposition_family(x, "database_owner", "1 for the participant that owns the database.");
    EACH_NODE (n, c)
        if (database_state_of(c, n->id, &d))
            exposition_sample(x, LABELS("database", d.name, "node", n->name), 1);
    exposition_family(x, "standby_ready", "1 if the standby could take over the database.");
    EACH_NODE (n, c) {
        if (!database_state_of(c, n->id, &d))
            continue;
        for (int i = 0; i < d.standbys; i++)
            exposition_sample(x, LABELS("database", d.name, "node", d.standby[i].node->name),
                              d.standby[i].obstacle == NULL);
    }
}

static void write_refusals(struct exposition *x, const struct cluster_state *c,
                           const char *receipts)
{
    const struct availability a = availability_of(c);
    struct database_state d;
    exposition_family(x, "blocks_refused",
                      "1 while atomic blocks on the database are refused for this cause.");
    EACH_NODE (n, c) {
        if (!database_state_of(c, n->id, &d))
            continue;
        const enum outage outage = availability_of_blocks(&a, n->id, receipts);
        for (enum outage cause = OUTAGE_NO_QUORUM; cause < OUTAGES; cause++)
            exposition_sample(x, LABELS("database", d.name, "cause", outage_name(cause)),
                              outage == cause);
    }
    exposition_family(x, "database_drained", "1 if the participant's database is drained.");
    EACH_NODE (n, c) {
        const struct cluster_node *entry = cluster_node(c->view->cluster, n->id);
        if (cluster_has_database(entry))
            exposition_sample(x, LABELS("node", n->name),
                              cluster_node_named(c->view->cluster, cluster_database_name(entry))
                                  ->database.drained);
    }
}

static void write_places(struct exposition *x, const struct cluster_state *c)
{
    struct place *at = places_find(c);
    const struct cluster_node *entry = c->view->cluster->node;
    exposition_family(x, "server_down",
                      "1 if the participant and at least three owners cannot use this server.");
    for (size_t i = 0; i < c->nodes; i++)
        if (at[i].server != NULL)
            exposition_sample(x,
                              LABELS("server", at[i].server, "database",
                                     cluster_database_name(&entry[i]), "node", entry[i].name),
                              at[i].server_down);
    exposition_family(x, "machine_down",
                      "1 if this is one of at least three silent database participants there.");
    for (size_t i = 0; i < c->nodes; i++)
        if (at[i].server != NULL)
            exposition_sample(x,
                              LABELS("machine", at[i].machine, "database",
                                     cluster_database_name(&entry[i]), "node", entry[i].name),
                              at[i].machine_down);
    places_free(c, at);
}

static void write_failovers(struct exposition *x, const struct cluster_state *c)
{
    double in_state[REVIEW_STATES] = {0};
    struct failover_review *reviews = failover_reviews_find(c);
    for (const struct failover_review *r = reviews; r->text[0] != '\0'; r++)
        in_state[r->state]++;
    free(reviews);
    exposition_family(x, "failover_warnings",
                      "Warnings that a failover may have left transactions half applied.");
    for (enum failover_review_state s = 0; s < REVIEW_STATES; s++)
        exposition_sample(x, LABELS("state", failover_review_state_name(s)), in_state[s]);
}

static bool has_queue(const struct cluster_node *node, enum bottleneck_kind kind)
{
    if (node->role == ROLE_COORDINATOR)
        return kind == BOTTLENECK_NODE || kind == BOTTLENECK_KEY;
    if (cluster_has_database(node))
        return kind >= BOTTLENECK_ROW && kind <= BOTTLENECK_PREPARED;
    return node->database.dialect == SQL_SERVICE && kind == BOTTLENECK_SERVICE;
}

/* Each series begins at 0, because rate() does not see its first value. */
static void write_queues(struct exposition *x, const struct cluster_state *c, bool waits)
{
    EACH_NODE (n, c) {
        for (enum bottleneck_kind kind = BOTTLENECK_NODE; n->answered && kind < BOTTLENECK_KINDS;
             kind++) {
            const struct node_row *row = node_row_named(&n->bottleneck, bottleneck_name(kind));
            double value = 0;
            if (row != NULL && !waits)
                value = (double)row->bottleneck.refused;
            else if (row != NULL && bottleneck_is_refusing(row))
                value = (double)row->bottleneck.wait_ms * MS;
            if (has_queue(cluster_node(c->view->cluster, n->id), kind))
                exposition_sample(x, LABELS("node", n->name, "bottleneck", bottleneck_name(kind)),
                                  value);
        }
    }
}

static void write_bottlenecks(struct exposition *x, const struct cluster_state *c)
{
    exposition_family(x, "overload_refusals_total",
                      "Transactions that a queue of the node has refused.");
    write_queues(x, c, false);
    exposition_family(x, "overload_wait_seconds",
                      "Wait in a queue that is refusing transactions, or 0.");
    write_queues(x, c, true);
}

void metrics_write(const struct cluster_state *c, const char *receipts, uint64_t wall_ms,
                   struct writer *out)
{
    struct exposition x = {.out = out};
    write_nodes(&x, c);
    write_aborts(&x, c);
    write_commits(&x, c);
    write_peers(&x, c);
    write_masters(&x, c, wall_ms);
    write_replicas(&x, c);
    write_failovers(&x, c);
    write_databases(&x, c);
    write_refusals(&x, c, receipts);
    write_places(&x, c);
    write_bottlenecks(&x, c);
    majority_metrics_write(&x, c);
    impairment_metrics_write(&x, c);
}
