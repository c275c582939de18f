/* The lines of node status that tools use (docs/internals/wire-format.md). Each entry becomes a
 * member of struct node_state that has the name of its line. */
#ifndef TOOLS_STATUS_NODE_FIELDS_H
#define TOOLS_STATUS_NODE_FIELDS_H

#include "lib/protocol/figures.h"

/* Lines of the form "NAME NUMBER". */
#define NODE_NUMBERS(X)                                                                            \
    X(breaker_open)                                                                                \
    X(breaker_refused)                                                                             \
    X(bytes_in)                                                                                    \
    X(bytes_out)                                                                                   \
    X(change_pending)                                                                              \
    X(clients_max)                                                                                 \
    X(clock_ahead_ms)                                                                              \
    X(clock_behind_ms)                                                                             \
    X(connections)                                                                                 \
    X(connections_refused)                                                                         \
    X(copied_bytes)                                                                                \
    X(database_bytes)                                                                              \
    X(database_diverged)                                                                           \
    X(database_drained)                                                                            \
    X(database_draining)                                                                           \
    X(database_failed_holds)                                                                       \
    X(database_held_us)                                                                            \
    X(database_journal_bytes)                                                                      \
    X(database_lock_wait_ms)                                                                       \
    X(database_lock_waits)                                                                         \
    X(database_oldest_ms)                                                                          \
    X(database_only_innodb)                                                                        \
    X(database_oracle_mode)                                                                        \
    X(database_own_prepared)                                                                       \
    X(database_owner)                                                                              \
    X(database_parts)                                                                              \
    X(database_points)                                                                             \
    X(database_slots)                                                                              \
    X(database_slots_taken)                                                                        \
    X(database_prepared)                                                                           \
    X(database_up)                                                                                 \
    X(database_warnings)                                                                           \
    X(deciding)                                                                                    \
    X(detours)                                                                                     \
    X(disk_bytes)                                                                                  \
    X(disk_free_bytes)                                                                             \
    X(disk_full)                                                                                   \
    X(divergent_writes)                                                                            \
    X(feed_lag_ms)                                                                                 \
    X(file_of_map)                                                                                 \
    X(file_system)                                                                                 \
    X(follows)                                                                                     \
    X(follows_behind_ms)                                                                           \
    X(follows_far)                                                                                 \
    X(follows_upto)                                                                                \
    X(forced)                                                                                      \
    X(has_lease)                                                                                   \
    X(in_doubt)                                                                                    \
    X(in_doubt_oldest_ms)                                                                          \
    X(incarnation)                                                                                 \
    X(kept)                                                                                        \
    X(kept_bytes)                                                                                  \
    X(kept_in_doubt)                                                                               \
    X(kept_in_doubt_oldest_ms)                                                                     \
    X(kept_refused)                                                                                \
    X(key_mode)                                                                                    \
    X(leading)                                                                                     \
    X(locking)                                                                                     \
    X(locks)                                                                                       \
    X(locks_held)                                                                                  \
    X(locks_waiting)                                                                               \
    X(map)                                                                                         \
    X(memory_kib_max)                                                                              \
    X(mixed)                                                                                       \
    X(preparing)                                                                                   \
    X(protocol)                                                                                    \
    X(own_votes)                                                                                   \
    X(own_votes_server_us)                                                                         \
    X(own_votes_sync_us)                                                                           \
    X(reads)                                                                                       \
    X(reads_waiting)                                                                               \
    X(recent_votes)                                                                                \
    X(recent_votes_sync_us)                                                                        \
    X(recoveries)                                                                                  \
    X(recovering)                                                                                  \
    X(replicas_away)                                                                               \
    X(rolled_back)                                                                                 \
    X(rolled_back_from_ms)                                                                         \
    X(rolled_back_map)                                                                             \
    X(rolled_back_to_ms)                                                                           \
    X(server_connections)                                                                          \
    X(server_connections_taken)                                                                    \
    X(server_connections_withheld)                                                                 \
    X(service_abandoned)                                                                           \
    X(service_calls)                                                                               \
    X(service_failed_calls)                                                                        \
    X(service_failing)                                                                             \
    X(service_parts)                                                                               \
    X(service_unconfirmed)                                                                         \
    X(storage_queued)                                                                              \
    X(standby_ready)                                                                               \
    X(storage_stalled_ms)                                                                          \
    X(stored_rows)                                                                                 \
    X(syncs)                                                                                       \
    X(takeovers)                                                                                   \
    X(timestamps_ahead_ms)                                                                         \
    X(unconfirmed)                                                                                 \
    X(uncopied)                                                                                    \
    X(undecided)                                                                                   \
    X(unknown)                                                                                     \
    X(unsettled)                                                                                   \
    X(uptime_ms)                                                                                   \
    X(votes_asked)                                                                                 \
    X(watches)

/* Lines of the form "NAME TEXT". */
#define NODE_TEXTS(X)                                                                              \
    X(abandoned_writes)                                                                            \
    X(change_refused)                                                                              \
    X(coordinator_addresses)                                                                       \
    X(database_product)                                                                            \
    X(database_waits_obstacle)                                                                     \
    X(first_placement)                                                                             \
    X(in_doubt_oldest)                                                                             \
    X(standby_obstacle)                                                                            \
    X(version)

/* Lines of the form "NAME.KEY NUMBER... TEXT", with the kind of key and the count of numbers. */
#define NODE_LISTS(X)                                                                              \
    X(bottleneck, ROW_BY_NAME, 3)                                                                  \
    X(client, ROW_BY_NAME, 1)                                                                      \
    X(copying, ROW_BY_PREFIX, 2)                                                                   \
    X(database_notice, ROW_BY_NAME, 0)                                                             \
    X(database_warning, ROW_BY_NAME, 0)                                                            \
    X(disconnected, ROW_BY_NODE, 1)                                                                \
    X(ended, ROW_BY_NAME, 1)                                                                       \
    X(full_disk, ROW_BY_NODE, 1)                                                                   \
    X(gateway_bottleneck, ROW_BY_NAME, 3)                                                          \
    X(handover, ROW_BY_NODE, 1)                                                                    \
    X(incomplete, ROW_BY_PREFIX, 1)                                                                \
    X(interrupted, ROW_BY_NODE, 1)                                                                 \
    X(keeps, ROW_BY_NAME, 1)                                                                       \
    X(master, ROW_BY_NODE, 1)                                                                      \
    X(no_acceptor, ROW_BY_NODE, 1)                                                                 \
    X(no_donor, ROW_BY_PREFIX, 1)                                                                  \
    X(outdated, ROW_BY_NAME, 1)                                                                    \
    X(peer, ROW_BY_NODE, 2)                                                                        \
    X(refused_master, ROW_BY_NODE, 1)                                                              \
    X(silent, ROW_BY_NODE, 1)                                                                      \
    X(slow, ROW_BY_NAME, 8)                                                                        \
    X(slow_disk, ROW_BY_NODE, 1)                                                                   \
    X(slow_link, ROW_BY_NODE, 1)                                                                   \
    X(stalled_disk, ROW_BY_NODE, 1)                                                                \
    X(taking_over, ROW_BY_PREFIX, 1)                                                               \
    X(took, ROW_BY_NAME, ROW_NUMBERS_MAX)                                                          \
    X(unanswered, ROW_BY_NODE, 1)                                                                  \
    X(unheard, ROW_BY_NODE, 1)                                                                     \
    X(unleased, ROW_BY_NODE, 1)                                                                    \
    X(votes, ROW_BY_NODE, 4)

#define ROW_NUMBERS_MAX (FIGURES_BOUNDS + 2) /* A histogram has a sum and its buckets. */

#endif
