/* Planted bugs, by which the simulator is tested (tests/mutants/run): each must make it fail, or
 * the unit test that is named for it there.
 *
 * MUTANT(NAME) stands where the bug is, and is the constant 0 unless the build has
 * -DASSENT_MUTANTS: programs have no trace of it. */
#ifndef LIB_BASE_MUTANT_H
#define LIB_BASE_MUTANT_H

/* X(NAME, what is broken) */
/* clang-format off */
#define MUTANT_MAP(X)                                                                              \
    X(NONE, "nothing")                                                                             \
    X(CANARY, "in one of eight seeds, the client of a leader is told that a commit is aborted")    \
    /* the leader */                                                                               \
    X(F_ACCEPTANCES, "F acceptances of each vote are enough to commit")                            \
    X(LAST_VOTE_NOT_AWAITED, "the leader commits without the last participant's vote")             \
    X(OWN_ACCEPT_AT_ONCE, "the leader counts its own acceptance before it is durable")             \
    X(COMMIT_TS_OF_LEADER, "commit_ts is the leader's clock, not the greatest prepare_ts")         \
    X(LEADER_TIMES_OUT, "the leader aborts by itself at the deadline")                             \
    X(PIN_ANEW, "PREPARE is sent again with the participant's new incarnation as its pin")         \
    X(LEADS_AS_OLD_HOME, "a restarted home leads what was sent to its earlier incarnation")        \
    X(SUSPECT_DECIDES_ALONE, "a suspect's vote commits before the others have been asked")         \
    X(REFUSED_THOUGH_SENT, "a commit without F+1 coordinators is refused, but PREPARE has left")   \
    X(COMMITS_BEFORE_FIRST_MAPS, "a new cluster commits before it has completed its first map") \
    X(FIRST_MAPS_AWAITED_FOREVER, "commits keep waiting for first maps that do not come") \
    /* the planner */ \
    X(TARGET_ENDS_WITH_MAP, "a map that drops a replica also ends the target") \
    X(TARGET_OUTLIVES_FILE, "a coordinator continues with a target that was replaced") \
    X(TARGET_NOT_RESTORED, "a cancellation does not restore the suspended settings") \
    X(TARGET_SUSPENDS_UNASKED, "a mode or followers are suspended without consent") \
    X(TARGET_EMPTIES_UNASKED, "a prefix starts empty without consent") \
    X(TARGET_KEEPS_CONSENT, "consent to a loss outlasts the return of the replica") \
    X(TARGET_HURRIES_MODE, "a new prefix gets its mode before a removed one has joined it") \
    X(TARGET_HURRIES_COORDINATORS, "a coordinator is replaced before the last successor runs") \
    /* restored disks */                                                                           \
    X(MARK_ONLY_INCARNATION, "only a lower incarnation reveals a restored disk")                   \
    X(MARK_BEFORE_DURABLE, "a mark includes records that are not durable yet")                     \
    X(MARKS_NOT_SAVED, "a restart forgets the marks of the peers")                                 \
    X(SERVES_UNCONFIRMED, "a node serves before its peers have checked its log")                   \
    X(ROLLED_BACK_SERVES, "a replica serves although its disk was restored")                       \
    X(ROLLED_BACK_NOT_RESET, "a restored replica catches up from the map that dropped it")         \
    X(STANDBY_RESET_EARLY, "a restored standby returns while its receipts count")                  \
    X(VOTES_FOR_LOST_INCARNATION, "a restored participant refuses what it had prepared")           \
    X(LOST_RECORD_IS_ABORT, "a restored participant reports a lost commit as aborted")             \
    X(MASTER_SKIPS_OWN_WRITES, "a restored master does not fetch its own lost writes")             \
    X(INCOMPLETE_STANDBY_IS_COPY, "standbys that still copy count as an intact copy")              \
    X(READMITS_ITSELF, "a restored coordinator votes again without a map")                         \
    /* majority prefixes */                                                                        \
    X(VOTE_NOT_HELD, "a primary's vote is accepted without receipts")                              \
    X(LEADER_DOES_NOT_HOLD, "the leader accepts a primary's vote without receipts")                \
    X(RECEIPTS_COUNT_TOGETHER, "a receipt for one prefix counts for another one")                  \
    X(NEEDS_LOST_BY_RESTART, "a restarted primary repeats its vote without the needs")             \
    X(RECEIPT_BEFORE_DURABLE, "RECEIPT leaves before the writes are durable")                      \
    X(KEEPS_A_PART, "a standby gets only a part of the writes")                                    \
    X(KEEPS_LATE_FORCED, "a standby keeps a commit that was forced after its term")                \
    X(STALLED_MEMBER_ANSWERS, "a member whose disk hangs answers a successor")                     \
    X(WAITS_FOR_SILENT_DONOR, "a successor waits indefinitely for a silent donor")                 \
    X(ASKS_DEAF_DONORS, "a successor tries to copy from members that have not answered")           \
    X(KEEPS_OLD_TERM, "a standby keeps writes from before a takeover")                             \
    X(PLACED_BEFORE_STANDBY, "a transaction from before a standby joined is prepared")             \
    X(KEEP_TO_ONE_STANDBY, "only one standby gets the writes")                                     \
    X(RECEIPT_TO_LEADER_ONLY, "only the leader gets the receipts")                                 \
    X(MAJORITY_VOTES_THRIFTY, "a transaction with standbys sends votes to F+1 acceptors")          \
    X(KEPT_DROPPED_WHEN_DECIDED, "a standby releases a commit before it is copied")                \
    X(POSITION_NOT_DURABLE, "a standby reports a position that is not durable")                    \
    X(POSITION_NOT_NOTED, "a position is not stored before a new map")                             \
    X(COPYING_HAS_NO_POSITION, "a standby that copies anew reports no position")                   \
    X(COPIED_BY_TWO, "one standby's position is enough, however many there are")                   \
    X(DECIDED_BEFORE_COPIED, "a primary acknowledges a commit when it is durable")                 \
    X(DECIDE_AGAIN_ACKNOWLEDGES, "a repeated DECIDE is answered before the copy")                  \
    X(PREPARE_AGAIN_ACKNOWLEDGES, "a repeated PREPARE gets DECIDED before the copy")               \
    X(SETTLED_BEFORE_COPIED, "SETTLED names a commit that is not copied")                          \
    X(UNCOPIED_FORGOTTEN_BY_RESTART, "a restarted primary acknowledges every commit")              \
    X(SECURED_NOT_STORED, "a standby answers SECURE without storing the outcome")                  \
    X(OUTCOMES_NOT_SECURED, "commits behind a transaction in doubt are never settled")             \
    X(FOLLOWED_TXIDS_ALTERED, "a standby lists commits under other txids")                         \
    X(STANDBY_AWAITS_OPEN, "a standby waits although all participants have settled")               \
    X(RECOVERY_KEEPS_RECORD, "a standby's inquiries keep an old record open")                      \
    X(SILENT_PEER_NOT_DESCRIBED, "a late standby never learns that it may adopt branches")         \
    X(ORPHAN_SETTLES_EARLY, "a record ends while a lost participant needs its outcome")            \
    X(AUDIT_ENDS_WITH_FORGET, "a coordinator without the manifest ends the audit of a part")       \
    X(PRIMARY_NOT_CLOSED, "the map that deposes a primary fences nothing")                         \
    X(COLLECTS_FROM_TOO_FEW, "a successor collects from less than a majority")                     \
    X(COLLECTS_UNRESOLVED, "kept writes are collected before their outcomes are known")            \
    X(POSITION_RESOLVES_NOTHING, "a takeover waits for outcomes that the tables already have")     \
    X(POSITIONS_NOT_CONFIRMED, "one round of COLLECT is enough for five replicas")                 \
    X(CONFIRMS_WITH_OTHERS, "a successor takes positions from another majority")                   \
    X(SUCCESSOR_DOES_NOT_COPY, "a successor ignores the positions of the others")                  \
    X(REPLAYS_ABORTED, "the kept writes of an aborted transaction are replayed")                   \
    X(REPLAYS_ALL, "a successor replays commits below its position")                               \
    X(REPLAYS_DUPLICATES, "a commit that two replicas have kept is replayed twice")                \
    X(SUCCESSOR_SERVES_EARLY, "a successor serves before it has finished")                         \
    X(SAME_TERM, "a primary that is named again does not collect")                                 \
    X(DEPOSED_HURRIES, "a deposed primary takes a position while it is in doubt")                  \
    X(DEPOSED_KEEPS_POSITION, "a deposed primary continues from its old position")                 \
    X(POSITION_OF_NEWEST_MAP, "a deposed primary takes the newest map's ceiling")                  \
    X(UNFINISHED_SUCCESSOR_HAS_ALL, "a deposed successor claims what it never collected")          \
    X(FIRST_POSITION_NOT_NOTED, "a new member reports a position that a restart forgets")          \
    X(FULL_PRIMARY_STAYS, "a primary whose disk is full is not replaced")                          \
    X(CUT_OFF_PRIMARY_STAYS, "a primary stays although a datacenter reaches only a standby")       \
    X(CHANGE_BEFORE_REPORT, "a planned change does not wait for the pause")                        \
    X(PAUSE_NOT_DURABLE, "a pause is acknowledged before its map is durable")                      \
    X(SERVES_WHILE_PAUSED, "a primary serves a paused prefix")                                     \
    X(STANDBY_FULL_TOO_EARLY, "the mode ends with a standby that lacks commits")                   \
    X(MEMBERS_CHANGE_UNREPORTED, "the members change without the primary's report")                \
    X(CLEARED_WHILE_IN_DOUBT, "a change of members is cleared over older transactions")            \
    X(CLEARED_WHILE_UNCOPIED, "a change of members is cleared before the copy")                    \
    /* the acceptor */                                                                             \
    X(ACCEPTS_AFTER_PROMISE, "a vote at ballot 0 is accepted after a promise")                     \
    X(ACCEPTS_BELOW_PROMISE, "a proposal below the promised ballot is accepted")                   \
    X(PROMISE_FORGOTTEN, "the record of a promise does not have the ballot")                       \
    X(PROMISE_BEFORE_DURABLE, "PROMISE leaves before its record is durable")                       \
    X(ACCEPTED_BEFORE_DURABLE, "ACCEPTED leaves before its record is durable")                     \
    X(PROMISE_HIDES_VOTES, "PROMISE does not report the accepted votes")                           \
    X(RESTORED_WITHOUT_VOTES, "a restarted acceptor has forgotten the votes that it accepted")     \
    X(RESTORED_WITHOUT_PROMISE, "a restarted acceptor has forgotten what it promised")             \
    /* recovery */                                                                                 \
    X(F_PROMISES, "a recoverer proposes after F promises")                                         \
    X(F_ACCEPTED, "a recoverer decides after F acceptances")                                       \
    X(BALLOT_REUSED, "a recoverer tries again with the ballot that it had")                        \
    X(BALLOT_WITHOUT_INCARNATION, "ballots of two starts of a coordinator are the same")           \
    X(FIRST_VOTE_REPORTED_WINS, "a recoverer takes the vote it hears first, whatever its ballot")  \
    X(WHOLE_ABORT_IGNORED, "a recoverer overlooks that the abort of the whole was accepted")       \
    X(ROLLS_BACK_VOTED, "a recoverer aborts although all votes are durable")                       \
    X(NO_RECORD_IS_ABORT, "a coordinator that is asked, and has no record, says aborted")          \
    X(NOT_LEADING_IS_ABORT, "a home that does not lead is taken to mean aborted")                  \
    X(COMMIT_TS_OF_RECOVERER, "a recovered commit is at the recoverer's clock")                    \
    /* outcomes and forgetting */                                                                  \
    X(FORGETS_UNSETTLED, "the decider forgets when the first participant has settled")             \
    X(FORGETS_WHEN_TOLD, "an acceptor forgets as soon as it is told the outcome")                  \
    X(DECIDES_ONCE, "DECIDE is not repeated")                                                      \
    X(PENDING_IS_ABORT, "a client whose question must wait for too long is told aborted")          \
    X(DISK_NOT_ASKED, "a coordinator does not look for old outcomes on its disk")                  \
    X(FORGOTTEN_IS_ABORT, "who asks about what is below W is told aborted, not EXPIRED")           \
    X(TAKES_PART_BELOW_W, "a coordinator decides anew what it and others may have forgotten")      \
    X(SETTLED_WHILE_PREPARED, "a participant in doubt says that it has settled")                   \
    /* the map */                                                                                  \
    X(MAP_DOES_NOT_FREEZE, "who promised a map goes on with the transactions that it closes")      \
    X(REBORN_KNOWS_NOTHING, "who replaced a coordinator says that it knows nothing of before")     \
    X(NEW_MEMBER_NEVER_FORGETS, "a new coordinator never answers about an older transaction")      \
    X(NEW_MEMBERS_FORGET_OPEN, "new coordinators abort an older transaction that is still open")   \
    X(FREEZE_IS_VOLATILE, "a restarted coordinator has forgotten whom the next map closes")        \
    X(MAP_HEARS_ONE, "a map lists what one coordinator has told, without asking the others")       \
    X(MAP_TAKES_FIRST_VOTE, "a map takes the vote that is heard first, whatever its ballot")       \
    X(MAP_ABORTS_ALL, "a map aborts whatever it closes")                                           \
    X(MAP_REOPENS_FORGOTTEN, "each map leaves open what a quorum has forgotten")                   \
    X(MAP_KEPT_UNTIL_CEILING, "a map with an old ceiling is dropped with its outcomes") \
    X(MAP_LISTS_FORGOTTEN, "a map aborts what may have committed and be forgotten")                \
    X(SET_CLOSES_NOBODY, "a map with other coordinators leaves open what the ones before count")   \
    X(NEW_SET_JUDGES_OLD, "fewer coordinators say that nobody knows what more have decided")       \
    X(MAP_ASKS_LAST_SENDER, "a coordinator asks only the last sender for the maps that it missed") \
    X(CLIENT_EPOCH_COUNTS, "a recovery uses the map of the client instead of the leader") \
    X(OLD_SET_RECOVERS_NEW, "a recoverer counts promises among coordinators that have changed")    \
    X(OLD_SET_PROMISES_NEW, "an acceptor that awaits a map joins recoveries that go by it")        \
    X(NEW_PARTICIPANT_IS_GONE, "a participant that a missed map added counts as removed")          \
    X(FAILOVER_JUDGED_BLINDLY, "a coordinator that has just started refuses a failover")           \
    X(FOLLOWER_NOT_AWAITED, "a failover is planned before a follower has confirmed the map") \
    X(FAILOVER_REFUSED_EARLY, "a failover is refused while its map may still be chosen")           \
    X(FORGETS_WHILE_FROZEN, "what waits for a map is forgotten before it comes")                   \
    X(MAP_IS_BUILT_ANEW, "a driver proposes its own map although another one was accepted")        \
    X(LEASES_NOT_AWAITED, "a replica is dropped while it may still answer")                        \
    X(LEASE_FORGOTTEN_BY_RESTART, "a restarted coordinator counts no leases from before")          \
    X(GRANTS_TO_THE_CLOSED, "a coordinator that promised to drop a replica renews its lease")      \
    X(LEASE_NOT_NEEDED, "a replica answers without a lease")                                       \
    X(LEASE_COUNTS_FROM_RECEIPT, "a lease counts from when it came")                               \
    X(COPY_HURRIES, "a copy is told as of now, although older transactions are under way")         \
    X(CHANGE_NOT_KEPT, "a donor forgets what was written while a replica was away")                \
    X(LAST_PART_HURRIES, "the last part of a copy does not wait for what is prepared")             \
    X(JUDGED_ON_ARRIVAL, "who waits for locks is not judged by a map that came meanwhile")         \
    X(LEAVES_EARLY, "a replica leaves before the others are full")                                 \
    X(LEAVES_BEFORE_DURABLE, "a replica confirms that it leaves before its map is durable")        \
    X(LEAVES_UNAWARE, "a leaving replica is taken out before it knows that it leaves")             \
    X(MAP_TOLD_EARLY, "a coordinator tells a new map before it is durable there")                  \
    X(PLACED_BEFORE_IS_GOOD, "who was placed before a replica was written is taken without it")    \
    X(OLD_GRANTS_COUNT, "a lease that was granted under an older map counts")                      \
    X(LEASE_LOOKED_AT_EARLY, "a read is answered by the lease as it was before the read came")     \
    X(DELETIONS_NOT_FILLED, "a copy leaves out the keys that were deleted")                        \
    X(PIECE_COUNTS_EARLY, "a copy counts as far as a piece that is not durable")                   \
    X(FILLED_ABOVE_CEILING, "a donor tells a round that ends above its granted ceiling")           \
    X(GIVES_WITHOUT_CEILING, "a donor that has no ceiling yet passes keys without sending them")   \
    X(TAKES_PIECE_WITHOUT_TIME, "a copy continues behind a piece that ends at timestamp 0")        \
    X(MAP_BEHIND_PREPARE, "who connects gets the map behind what goes by it")                      \
    X(IGNORED_VOTE_IS_LOST, "a vote that was ignored for a map is not requested again") \
    X(LOOKUP_COUNTS_TWICE, "a promise for a map takes a repeated lookup for another one")          \
    X(ANYONE_DISCOUNTS_VOTES, "any coordinator disregards ballot 0 after a map")                   \
    X(DISCOUNTS_RECOVERY, "the leader disregards the votes of a recovery after a map")             \
    X(MISSED_MAP_IGNORED, "a leader that has missed a map disregards ballot 0")                    \
    X(MAP_LEAVES_OUT_FINISHED, "a promise for a map does not tell what has finished there")        \
    X(PREPARING_NOT_COUNTED, "a copy passes what is being prepared")                               \
    X(FILLS_MIXED_UP, "after a new cluster file a copy goes on where another prefix had got to")   \
    /* the participant */                                                                          \
    X(FOLLOWER_GETS_THE_LAST, "a follower gets of several versions of a key only the last")        \
    X(FOLLOWER_ANSWERS_ANY, "a follower answers a snapshot or session that is ahead of it")        \
    X(FOLLOWER_IS_YOUNG, "a follower says that it lacks nothing, however old it is")               \
    X(FAILOVER_CUTS_EACH, "prefixes that are taken over begin each where its own follower was")    \
    X(TAKEOVER_KEEPS_LATER, "a follower that takes over keeps what is later than the others have") \
    X(LOST_STAYS, "who was lost keeps what others do not have, as if it were newer")               \
    X(LEFT_NOT_KEPT, "what was lost by a failover is not kept apart")                              \
    X(VOTES_BEFORE_DURABLE, "VOTE prepared leaves before its record is durable")                   \
    X(PIN_SKIPPED, "a participant prepares what began before it restarted")                        \
    X(PREPARES_AFTER_ABORT, "a participant prepares what it has voted to abort")                   \
    X(SOLE_ABORT_NOT_REMEMBERED, "the only participant answers aborted, and may apply it later")   \
    X(SOLE_ABORT_NOT_DURABLE, "the only participant answers aborted before that is durable")       \
    X(DECIDED_BEFORE_DURABLE, "DECIDED leaves before the decision is durable")                     \
    X(IN_DOUBT_TIMES_OUT, "a participant in doubt aborts by itself")                               \
    X(ASKS_HOME_ONLY, "a participant in doubt asks nobody but the home")                           \
    X(ASKS_ONCE, "a participant in doubt asks once")                                               \
    X(RESTARTED_ASKS_HOME_ONLY, "a restarted participant waits for the home to come back")         \
    X(LOSES_PREPARED, "a restarted participant has forgotten what it prepared, and says DECIDED")  \
    X(OUTCOME_NOT_LOOKED_UP, "a participant does not look for old outcomes on its disk")           \
    /* forced outcomes and rescues */                                                              \
    X(FORCED_BESIDE_MAJORITY, "a participant obeys FORCE while it hears a majority")               \
    X(FORCE_ANSWERED_EARLY, "FORCE is confirmed before the outcome is durable")                    \
    X(FORCED_LOST_BY_RESTART, "a restart forgets what was forced, and what is mixed")              \
    X(FORCED_NEVER_ASKS, "coordinators that return are not asked about forced outcomes")           \
    X(FORCED_ACKNOWLEDGES_EARLY, "DECIDED leaves before a mixed outcome is durable")               \
    X(FORCED_BELOW_VOTE, "a forced commit may be below the participant's own vote")                \
    X(FORCES_AGAINST_COMMIT, "an abort may be forced although a node has committed")               \
    X(FORCES_UNPREPARED, "a commit may be forced although a participant has not prepared")         \
    X(HALF_APPLIED_NOT_MIXED, "a forced commit that a participant never saw is not mixed")         \
    X(RESCUE_BESIDE_MAJORITY, "a node takes a rescue while it hears a majority")                   \
    X(RESCUE_LISTS_NO_ABORT, "the map of a rescue leaves out forced aborts")                       \
    X(PRESUMES_OVER_RESCUE, "an abort is presumed for what is older than a rescue")                \
    X(CONTRADICTED_IN_SILENCE, "a participant that missed a rescue records nothing as mixed")      \
    /* clocks */                                                                                   \
    X(TS_BEFORE_LOCKS, "prepare_ts is taken before the locks are held")                            \
    X(COMMIT_TS_NOT_HEARD, "a participant's clock does not follow the commit_ts that it is told")  \
    X(CLIENT_CLOCK_NOT_HEARD, "what a client writes may be before what it has read")               \
    X(OWN_CLOCK_MOVES_W, "W follows the node's own clock, whatever the others' show")              \
    X(PEER_CLOCKS_STEP_ALONG, "a step of the own clock moves the estimates of other clocks")       \
    X(SLOW_PING_IGNORED, "an estimate of a clock stays although a slow ping contradicts it")       \
    X(OWN_CLOCK_BELIEVED, "a wrong clock gets into timestamps")                                    \
    /* locks and data */                                                                           \
    X(RELEASES_AT_VOTE, "locks are given up at the vote")                                          \
    X(READ_LOCKS_END_AT_VOTE, "shared locks are given up at the vote")                             \
    X(RELEASES_BEFORE_APPLIED, "locks are given up before the decision is applied")                \
    X(RESTORES_NO_LOCKS, "a restarted participant does not take its locks again")                  \
    X(READS_DO_NOT_LOCK, "a write does not wait for those who have read the key")                  \
    X(RANGES_DO_NOT_LOCK, "a write does not wait for those who have read a range with the key")    \
    X(RANGE_SEES_FIRST_KEY, "a range waits for writers of its first locked key only")              \
    X(ESCROW_IGNORES_PENDING, "an add is admitted without regard to pending ones")                 \
    X(STRONG_READ_HURRIES, "a strong read does not wait for prepared writers")                     \
    X(OVERLAY_NOT_READ, "reads do not see what is not in the tables yet")                          \
    X(SNAPSHOT_HURRIES, "a snapshot does not wait for prepared writers below its timestamp")       \
    X(SNAPSHOT_NOT_HEARD, "what prepares after a snapshot may commit below its timestamp")         \
    X(CEILING_IGNORES_READS, "after a restart, timestamps may be below those that were read at")   \
    X(SESSION_IGNORES_TOKEN, "a session reads whatever needs no waiting")                          \
    X(BOUNDED_ANSWERS_ANY, "a bounded read is answered, however old it is")                        \
    X(AGE_UNDERSTATED, "a read says that it lacks nothing, however old it is")                     \
    X(LATE_ADD_NOT_SEEN, "an add is missing in a snapshot if later ones came first")             \
    X(CHANGES_NOT_IN_OVERLAY, "changes in a range are overlooked until they are in the tables")  \
    X(WATCH_POSITION_HURRIES, "the position of a watch passes what is prepared and not decided")   \
    X(WATCH_OVER_RESTART, "a watch goes on over a restart although changes may be missing")        \
    X(WATCH_LEAVES_OUT_LATE, "a watch is not told of a commit with an older timestamp than others")\
    X(WATCH_TRUSTS_A_COPY, "a watch resumes at a new replica that lacks earlier deletions")        \
    X(FORMER_HAS_ALL, "a former replica serves timestamps from after it left")                     \
    X(FEED_LEAVES_OUT, "a feed is told of several changes of a key only the last"           )      \
    X(FEED_UNSORTED, "a feed is told of commits in the order in which they were applied")          \
    X(FEED_TELLS_PREPARED, "a feed is told of writes that are prepared, and may yet abort")        \
    X(HALF_APPLIED, "a half of a transaction's writes gets into the tables")                       \
    X(PREPARED_NOT_IN_TABLES, "the log is trimmed of a prepared record that is nowhere else")      \
    X(PREPARED_STAYS_IN_TABLES, "a decided transaction is prepared again after a restart")         \
    X(REPLICA_MISSES_WRITE, "a write does not go to the last replica of its key")                  \
    X(PROMOTED_GETS_THE_LAST, "the last part of a promoted follower lacks versions")               \
    X(PROMOTION_VOLATILE, "a restart forgets that a joining replica was a follower")               \
    X(PROMOTED_IS_DROPPED, "a follower that is silent while it joins does not follow again")       \
    /* several masters */                                                                          \
    X(MASTER_LATE_WINS, "a write that comes late to a master replaces later ones")                 \
    X(MASTER_ADDS_LOST, "what was added after a put is lost where that comes later")               \
    X(MASTER_FORGETS_EARLY, "a master forgets writes before all others have them")                 \
    X(MASTER_SKIPS_REFUSED, "what a master cannot take for locks counts as taken")                 \
    X(BASE_HURRIES, "a new master stores a piece before it has the writes that are in it") \
    X(BASE_ADDS_TWICE, "a new master adds to a piece what is in it already") \
    X(BASE_ADDS_LOST, "a piece replaces what a new master has added since it was read") \
    X(REMOVED_NOT_REFUSED, "writes of a removed master are merged however old they are")           \
    X(REMOVED_DENIES_LOST_WRITES, "a removed master says that it has sent all after a restore")    \
    X(REMOVED_RELAYS_NOT_AWAITED, "masters forget while a relay may bring older writes") \
    X(MASTER_DROPPED, "a silent master is dropped while one that leaves is there") \
    /* partial failures: tests/sim/progress must find these */                                     \
    X(HEALTH_NOT_SHARED, "each coordinator drops replicas by its own view")                        \
    X(STALLED_KEEPS_LEASE, "a participant whose log is stalled keeps its lease")                   \
    X(FULL_DISK_STAYS, "a replica whose disk is full is not dropped")                              \
    X(FULL_DISK_RETURNS, "a replica returns while its disk is full")                               \
    X(FULL_DISKS_ALL_GO, "full disks leave fewer replicas than min-replicas")                      \
    X(FULL_DISK_NOT_TESTED, "a disk without writes counts as full although it has room")           \
    X(FULL_COORDINATOR_LEADS, "a coordinator whose disk is full keeps its clients")                \
    X(UNANSWERED_KEEPS_LEASE, "a participant that can only send keeps its lease")                  \
    X(REPORT_IS_AN_ANSWER, "a coordinator that can only send counts as heard")                     \
    X(PAUSE_BLAMES_LINK, "a participant takes its own pause for a link that does not answer") \
    X(PAUSES_NOT_REPORTED, "a participant does not report its pauses")                             \
    X(ONE_DELAY_IS_SLOW, "a single delay makes a replica slow")                                    \
    X(SLOW_IS_NEVER_DROPPED, "a slow replica stays")                                               \
    X(SLOW_WITHOUT_PEERS, "a replica is dropped although its peers are late too")                  \
    X(SLOW_DISK_NOT_TESTED, "a slow disk without writes seems to have recovered")                  \
    X(HOMELESS_PREFIX_STAYS, "only replicas that a majority has lost are dropped")                 \
    X(RETURNS_WHILE_UNUSABLE, "a replica returns if one coordinator hears it")                     \
    X(BACKING_NOT_ASSESSED, "a home needs no acceptors that hear the participants")                \
    X(NO_DETOUR, "a client is never sent to a better home coordinator")                            \
    X(ISOLATED_HOME_IS_KEPT, "a coordinator without a quorum does not send clients elsewhere")     \
    X(WAITS_FOR_THE_UNREACHABLE, "a leader waits for a vote behind a cut link")                    \
    X(LATE_ACCEPTORS_NOT_AVOIDED, "votes keep going to an acceptor that is late")                  \
    X(DETOURED_VOTES_ARE_PROMPT, "a replica beside a hung coordinator delays every commit") \
    X(LOSSES_NOT_GATHERED, "replicas that fail together are dropped one by one") \
    X(LATE_LINKS_FORGOTTEN, "votes use a link that loses packets between its stalls") \
    X(EVICTED_RETURNS_AT_ONCE, "an evicted replica returns without a delay") \
    X(UNANSWERED_IS_NOT_LATE, "a replica that receives only now and then never becomes slow") \
    X(IMPAIRED_HOME_IS_KEPT, "a coordinator that cannot store a map keeps its clients") \
    X(BALLOT_EXPIRES_IN_PROGRESS, "a ballot for a map has no time for its second question") \
    X(ONE_REFUSAL_ENDS_BALLOT, "one coordinator that hears a lost replica blocks its drop") \
    X(VOTES_NOT_ASKED_AGAIN, "a late acceptance waits for the in-doubt timeout")                   \
    /* backups */                                                                                  \
    X(BACKUP_NOT_PINNED, "the snapshot of a backup is pruned while it is read")                    \
    X(BACKUP_MISSES_DELETES, "a deleted key is not among the changes since a backup")              \
    X(BACKUP_MISSES_MEMORY, "changes since a backup lack what is not in the tables yet")           \
    X(BACKUP_SINCE_ANY, "changes are told since a time before anybody kept a list of them")        \
    /* storage */                                                                                  \
    X(POSITION_NOT_MOVED, "the log is replayed over tables that have it already")                  \
    X(TAIL_NOT_WRITTEN, "a commit waits for nothing durable")                                      \
    X(WAL_NOT_SYNCED, "the tail forgets what is not synced elsewhere")                             \
    X(TAIL_FORGETS, "the tail forgets rows that were not applied yet")                             \
    X(TAIL_NOT_RESTORED, "rows that only the tail has are not put back")                           \
    X(WRITE_ERROR_IGNORED, "a failed write of the tail counts as a success")                       \
    X(DISK_FULL_IS_OK, "jobs that a full disk has refused are reported as done")                   \
    X(TAIL_SUM_NOT_CHECKED, "a torn or damaged entry of the tail is believed")                     \
    X(DAMAGE_IS_IGNORED, "a start that finds its log damaged goes on with what is left of it")     \
    X(PAGE_SUM_NOT_CHECKED, "a damaged page of the database is believed")                          \
    X(INCARNATION_NOT_DURABLE, "every start has the same incarnation")                             \
    /* the client */                                                                               \
    X(WATCH_CURSOR_ANYWHERE, "a watch uses the cursor of one participant at another")              \
    X(CLIENT_UNKNOWN_IS_ABORT, "a client without an answer believes that it was aborted")          \
    X(LED_TXID_SENT_AGAIN, "a txid is used again although a coordinator may have aborted it") \
    X(QUESTION_TAKES_REFUSAL, "a question takes the refusal of a COMMIT for the outcome") \
    X(CLIENT_COMMITS_TWICE, "a client that has lost the home sends COMMIT to another one")         \
    X(SEEN_NOT_CHECKED, "what a transaction has read may have changed when it commits")            \
    X(SEEN_IN_PART, "of a range that a transaction has read only the first key is checked")        \
    X(LOOKS_ANYWHERE, "the reads of a transaction are of different snapshots")

/* These are in the adapter of a database. */
#define DATABASE_MUTANT_MAP(X)                                                                     \
    X(SQL_MAYBE_IS_PREPARED, "a connection that is lost while preparing counts as a yes")          \
    X(SQL_TOLD_BEFORE_DURABLE, "a decision is repeated before it is durable here")                 \
    X(SQL_SETTLED_BEFORE_TOLD, "guards end before the database has committed")                     \
    X(SQL_GONE_IS_DONE, "what is not prepared any more counts as finished as decided")             \
    X(SQL_JOURNAL_SWEPT_EARLY, "the journal loses the row of a part that is not finished")         \
    X(DRAIN_ADMITS_BRANCHES, "a drained database still votes for branches") \
    X(DRAIN_IGNORES_ORPHANS, "a drain is complete although an orphan is prepared") \
    X(DRAIN_MOVES_AT_ONCE, "a new URL is used while parts are prepared at the old one") \
    X(SQL_CLIENT_HURRIES, "a client is told that the database has committed before it has")        \
    X(SQL_JUDGED_IS_ADOPTED, "a branch is voted for while its rollback is under way")              \
    X(SQL_FORGOTTEN_IS_ABORT, "what a restore brings back from long ago is rolled back")           \
    X(SQL_BRANCH_NEEDS_NO_PROOF, "a participant votes for a branch without a row in the journal")  \
    X(SQL_BRANCH_NOT_AWAITED, "a branch whose prepare is still running is refused at once")        \
    X(SQL_SLOW_PREPARE_REFUSED, "a branch is refused although its prepare is seen to be running")  \
    X(SQL_LAST_BRANCH_VOTES, "only the last of several branches has to be prepared")               \
    X(SQL_FIRST_BRANCH_FINISHES, "only the first of several branches is committed")                \
    X(SQL_OVERTAKES_IN_ROW, "statements do not wait for an earlier writer of their row")           \
    X(SQL_ID_REPEATED, "an id that has committed gets another vote") \
    X(SQL_ID_NOT_HELD, "two transactions with one id are prepared together") \
    X(SQL_UNDECIDED_ID_IS_ABSENT, "an id that may still commit is reported as absent") \
    X(SQL_BRANCH_WITHOUT_ID_ROW, "a branch commits without evidence of its id") \
    X(SQL_LOGGED_ID_IGNORED, "a database with a journal ignores the evidence in the log") \
    X(SQL_ID_SWEPT_EARLY, "the row of an id is deleted before it expires") \
    X(BRIEF_ABSENCE_PROVES, "an id whose row was deleted early is reported as aborted") \
    X(BRIEF_ABSENCE_IS_LOSS, "a new owner takes a row that was deleted early for a lost commit") \
    X(BRIEF_LOSS_IS_EXPIRY, "a new owner takes a lost commit for one whose row was deleted early") \
    X(BRIEF_EXPIRES_IN_OUTAGE, "the row of a generated id is deleted while nothing commits") \
    X(BRIEF_EXPIRES_IN_LOSS, "the row of a generated id is deleted within the span of a loss") \
    X(BRIEF_CHOSEN_ID_EXPIRES, "the row of a chosen id is deleted early") \
    X(SQL_BLINDNESS_FORGOTTEN, "a restart forgets that commits have left no evidence") \
    X(SQL_LOST_ID_IS_ABSENT, "absence counts as proof on a server that has lost commits") \
    X(SQL_ONE_WITNESS, "a commit on the new server hides the loss of the old one's") \
    X(SQL_WITNESS_FORGOTTEN, "a restart forgets what the server has confirmed") \
    X(SQL_WITNESS_SWEPT, "a witness's row is deleted, and then reported as lost") \
    X(SQL_OLD_REPORT_IS_LOSS, "a peer's report of a row that an earlier term deleted is a loss") \
    X(SQL_GROUP_HAS_ONE_ID, "only the first id of a group is checked and recorded") \
    X(SQL_GROUP_ROLLS_BACK, "an aborted group rolls back the branches of its members") \
    X(SQL_GROUP_SHARES_DAMAGE, "one branch that was ended by hand makes every member mixed") \
    X(SQL_RELEASE_NOT_AWAITED, "a member is refused because its aborted group has its branch") \
    X(SQL_RELEASED_UNCHECKED, "an aborted group does not notice a branch that has committed") \
    X(SQL_BRANCH_NOT_REMEMBERED, "the log does not know that a branch has committed")

/* These concern consistent points. */
#define POINT_MUTANT_MAP(X) \
    X(POINT_HOLDS_COMMITS, "a hold delays commits instead of votes") \
    X(POINT_DRAINS_ALL, "a point also waits for transactions that are held elsewhere") \
    X(POINT_DECIDED_IS_DONE, "a point does not wait for the database's commit") \
    X(POINT_SKIPS_IN_DOUBT, "a point does not wait for undecided transactions") \
    X(POINT_RELEASES_EARLY, "one database is released before the others are captured") \
    X(POINT_RELEASE_UNCHECKED, "a point counts although one of its holds has ended") \
    X(POINT_TOKEN_REUSED, "a new hold has the token of one that has ended") \
    X(POINT_KEEPS_TIMESTAMP, "a held part keeps its timestamp") \
    X(POINT_EARLY_TIMESTAMP, "the timestamp is chosen before the drain") \
    X(POINT_NO_CEILING, "a restart forgets the timestamp of a point") \
    X(POINT_NO_LIMIT, "a hold has no time limit") \
    X(POINT_IGNORES_GUARDS, "a transaction that waits for a guard is not reported") \
    X(POINT_LOSES_JOURNAL_KEY, "a part with a new timestamp does not store its journal key") \
    X(POINT_FIRST_RELEASE_ENDS_ALL, "one release lets votes pass although other holds remain")

/* These concern replacements and standbys. */
#define REPLACEMENT_MUTANT_MAP(X) \
    X(NAMES_NOT_DURABLE, "an acceptor's record lacks the manifest") \
    X(NAMES_NOT_PROPOSED, "a recovery's proposal lacks the manifest") \
    X(NAMES_NOT_FROM_MAPS, "the commits that a map decides leave no names") \
    X(NAMES_END_WITH_RECORD, "an acknowledged commit leaves no names") \
    X(NAMES_GAP_IGNORED, "a vote without a manifest leaves no gap") \
    X(NAMES_UNFENCED, "a name is called unused although its transaction can still be recovered") \
    X(NAMES_OF_NEWCOMER, "a new coordinator answers for names that are older than it") \
    X(NAMES_NOBODY_INQUIRES, "an old transaction of a removed participant is never recovered") \
    X(NAMES_WAIT_FOR_ALL, "an overdue vote of a database is recovered only if all can be asked") \
    X(NAMES_BEYOND_FENCE, "a standby's name is called unused although it is not fenced") \
    X(NAMES_BOUND_STAYS, "a participant's bound also narrows the gaps that arise later") \
    X(NAMES_BOUND_TOO_LOW, "a participant's bound leaves out the votes of its earlier starts") \
    X(OWNER_MAY_BE_UNFIT, "a standby that cannot use the database takes over") \
    X(LEAVER_NEVER_RETURNS, "an owner that has handed over never becomes fit again") \
    X(OWNER_NEVER_GIVES_WAY, "an owner that cannot reach the database stays the owner") \
    X(OWNER_NOT_CLOSED, "the map that ends a term leaves the owner's transactions open") \
    X(OWNER_VOTES_ON_FENCED, "an owner votes for a fenced name without adopting it") \
    X(ADOPTS_BESIDE_SESSIONS, "an owner adopts a branch while a former owner can roll it back") \
    X(ADOPTS_NOTHING, "a new owner aborts the blocks that have a name of its predecessor") \
    X(ADOPTED_NOT_IN_MANIFEST, "the vote for an adopted branch lacks the branch's own name") \
    X(OWN_FENCED_BY_LOG, "an owner that has returned judges its fenced names by its own log") \
    X(LEAVER_KEEPS_ROLLBACKS, "a waiting rollback relies on a lease that its owner has given up") \
    X(ROLLS_BACK_UNLEASED, "a former owner rolls back on a connection newer than its lease") \
    X(QUIET_DESPITE_ROLLBACK, "a former owner reports that it is quiet during a rollback") \
    X(STANDBY_ROLLS_BACK, "a standby rolls back the branches of its aborted transactions") \
    X(UNUSED_NOT_AWAITED, "a new owner rolls back an unused branch before its timeout") \
    X(TEMPORARY_ABORT_ROLLS_BACK, "an abort that the gateway repeats rolls the branches back") \
    X(BLOCK_GIVES_UP_LATE, "a gateway repeats a block until its request times out") \
    X(BLOCK_TOLD_LAST_REASON, "a block is told of the missing branch, not the first failure") \
    X(BLOCK_NOT_AWAITED, "a gateway answers before a new owner has confirmed the commit") \
    X(OWNER_VOTES_EARLY, "a new owner does not wait for the commits of its predecessor") \
    X(REPLACED_NOT_CLOSED, "a replaced participant can commit above the ceiling of its last map") \
    X(REPLACED_KEEPS_LEASE, "a replacement does not wait for the lease of the old participant") \
    X(OWNER_NEEDS_NO_LEASE, "an owner confirms a point without a lease") \
    X(OWNER_IGNORES_CEILING, "an owner confirms a point above its lease ceiling") \
    X(OWNER_LEAVES_SESSIONS, "a new owner does not end the sessions of a silent predecessor") \
    X(OWNER_FORGETS_WARNINGS, "a new owner does not inherit the warnings of its predecessor") \
    X(STANDBY_VOTES, "a standby is asked for votes, and gives them") \
    X(STANDBY_UNVERIFIED, "a standby is fit without having seen the owner's sessions") \
    X(SUCCESSOR_ASKS_ONE, "one coordinator's answer suffices for a rollback") \
    X(SUCCESSOR_SURVEYS_EARLY, "a successor trusts a survey from before it has joined") \
    X(SUCCESSOR_VOTES_EARLY, "a successor votes before it has finished the inherited commits") \
    X(SUCCESSOR_GRANTS_POINT, "a point is granted while an inherited commit is prepared") \
    X(AUDIT_NOT_REPORTED, "a new owner is silent about a part that was finished by hand") \
    X(AUDIT_NOT_AWAITED, "a removed participant's part is settled before it has been audited") \
    X(REPLICA_LACKS_VOTE, "a vote does not wait for the server's synchronous replica") \
    X(REPLICA_LACKS_COMMIT, "a commit is confirmed before the synchronous replica has it") \
    X(REPLICA_LACKS_AUDITED, "a predecessor's commit is confirmed before the replica has it") \
    X(AUDIT_JUDGES_PREPARED, "a part that is still prepared counts as rolled back") \
    X(AUDIT_IGNORES_REPEATS, "a branch that another transaction has committed is reported") \
    X(SUCCESSOR_WITHOUT_ID_ROW, "an inherited branch commits without evidence of its id") \
    X(SUCCESSOR_COMMITS_REUSED, "a second branch with the name of a committed one is committed")

/* These concern the gateway's ids. */
#define ID_MUTANT_MAP(X) \
    X(ID_ABORT_NOT_STORED, "a cancellation is reported without a receipt") \
    X(ID_BODY_NOT_COMPARED, "another transaction gets the outcome of the id") \
    X(ID_PARTS_NOT_ASKED, "a repeat does not ask the databases about their parts") \
    X(ID_LOSSES_NOT_FRESH, "a repeat relies on losses that were fetched earlier") \
    X(ID_SLOW_INQUIRY_TRUSTED, "an inquiry counts although a loss has happened meanwhile") \
    X(ID_ASSUMES_READ, "an inquiry without a read makes its request count as younger") \
    X(ID_BLOCK_READS_FIRST, "the first request of a block waits for a read of its receipt") \
    X(ID_REPEAT_RUNS_FIRST, "a repeat runs before it has asked about losses") \
    X(ID_NO_HISTORY_NO_LOSS, "an id counts as unused although the losses are unknown") \
    X(ID_HISTORY_OF_ONE, "the history of one coordinator counts as complete") \
    X(ID_ACCEPTED_LOSS_HIDDEN, "a coordinator leaves out a loss that it has accepted") \
    X(ID_SILENCE_DISPROVES, "a database that does not answer counts as having no evidence") \
    X(ID_CANCELS_AFTER_LOSS, "an id that may have lost its receipt is cancelled") \
    X(ID_RUNS_WITHOUT_PROOF, "an old request runs although no database has proof") \
    X(ID_KEYS_WRITTEN_AGAIN, "keys that have outlived their receipt are written again") \
    X(ID_LOST_ABORT_COMMITS, "an id commits after the loss of its abort") \
    X(ID_REFUSED_UNINQUIRED, "a busy gateway refuses a committed id whose receipt is lost") \
    X(ID_REPEAT_TURNED_AWAY, "a repeat is told that nothing was done, although a copy can commit") \
    X(ID_NEW_IDS_SUSPECTED, "an id that is younger than a loss is reported as forgotten") \
    X(ID_SUCCESSOR_CONFIRMS, "a replacement confirms its predecessor's parts without the journal") \
    X(VERDICT_SILENCE_CONFIRMS, "a missing answer counts as an applied part") \
    X(VERDICT_UNDONE_IGNORED, "a commit with a part that was rolled back is whole") \
    X(VERDICT_UNSURE_IGNORED, "a commit with a part that cannot be shown is whole") \
    X(VERDICT_NO_HISTORY_NO_LOSS, "a commit is whole although the losses are unknown") \
    X(VERDICT_LOST_KEYS_IGNORED, "a commit whose keys were discarded is whole") \
    X(VERDICT_UNKNOWN_KEYS_SAFE, "a commit within a loss is whole if its keys are not known") \
    X(VERDICT_ANY_TIME, "a loss counts for commits outside its span") \
    X(VERDICT_ANY_PREFIX, "a loss counts for keys outside its prefix") \
    X(VERDICT_POSSIBLE_IS_MIXED, "a possible loss counts as a certain one") \
    X(VERDICT_RESCUE_HARMLESS, "a rescue that has discarded a receipt is taken to spare its keys")

/* tests/sim/overload must find these. */
#define OVERLOAD_MUTANT_MAP(X) \
    X(LOAD_WAIT_NOT_PREDICTED, "a request is queued although the queue outlasts its deadline") \
    X(LOAD_WORK_NOT_COUNTED, "work starts although it cannot end in time") \
    X(LOAD_NEVER_SUSTAINED, "a queue stays long for as long as the overload lasts") \
    X(LOAD_BURST_IS_SUSTAINED, "one burst counts as sustained overload") \
    X(LOAD_PATIENCE_IGNORED, "the overload of hurried clients also refuses patient ones") \
    X(LOAD_SOCKETS_UNSEEN, "a gateway starts all it reads, so requests wait in its sockets") \
    X(LOAD_STAYS_SUSTAINED, "a queue stays short after the overload has ended") \
    X(LOAD_STALL_SETS_PACE, "one stall is taken for the pace of a queue") \
    X(LOAD_TAIL_STAYS, "a request is not judged again after it has been queued") \
    X(LOAD_BLOCKED_QUEUE_GROWS, "a queue that has never moved admits everything") \
    X(LOAD_ROW_FLOODS_SERVER, "the whole queue of a blocked row goes to the server") \
    X(LOAD_ONE_FLOW, "all clients share one queue") \
    X(LOAD_NO_RESERVE, "one flow may take all places") \
    X(LOAD_NEVER_NARROWS, "statements crowd a server until all of them time out") \
    X(LOAD_ALL_SLOTS, "a participant ignores its server's limit of prepared transactions") \
    X(LOAD_FOREIGN_SLOTS, "the prepared transactions of other programs are not counted") \
    X(LOAD_NO_KEY_QUEUE, "the writers of a hot key only conflict and retry") \
    X(LOAD_NO_EXTRA_SLOT, "two databases give all slots to different transactions, and deadlock") \
    X(LOAD_ANY_WAIT_IS_DEADLOCK, "a wait for a connection counts as a deadlock on slots") \
    X(LOAD_SLOTS_BY_ARRIVAL, "each database gives out its slots in another order") \
    X(LOAD_KEY_NEVER_RESTS, "a key's queue runs empty through conflicts with another coordinator") \
    X(LOAD_ENTRANCE_OPEN, "the client sends what a bottleneck has just refused") \
    X(LOAD_LATE_REFUSAL_IGNORED, "a client that reads its refusals late never closes") \
    X(LOAD_ENTRANCE_STAYS_CLOSED, "the client never asks a bottleneck again") \
    X(LOAD_ENTRANCE_OPENS_WIDE, "a crowd rushes in whenever the entrance opens") \
    X(LOAD_REFUSAL_RETRIED, "the refusal of a queue is retried") \
    X(LOAD_NO_RETRY_BUDGET, "conflicts are retried at any rate")

/* test_pool_policy must find these. */
#define POOL_MUTANT_MAP(X) \
    X(POOL_NO_SPARE, "statements take the connections that decisions need") \
    X(POOL_CLEANUPS_TAKE_ALL, "a new owner's rollbacks occupy all of its connections") \
    X(POOL_TRUSTS_OLD_RECORD, "a branch commits although a crash may have lost its record") \
    X(POOL_USES_RESTORED_SERVER, "a new connection ignores that its server has been restored") \
    X(POOL_FILLS_SERVER, "the pool leaves no connections for the server's other clients") \
    X(POOL_KEEPS_LATE_CONNECTION, "a new connection stays although the server has filled since") \
    X(POOL_STARVES_DECISIONS, "a decision waits for the statements on a pool's only connection") \
    X(POOL_IGNORES_REFUSAL, "the pool asks a full server again at once") \
    X(POOL_NEVER_RESTS, "a decision follows statements on one connection to MySQL") \
    X(POOL_STATEMENTS_TAKE_RESTED, "statements leave no connection to MySQL for decisions") \
    X(POOL_LEAVES_LOST_SESSION, "the session of a lost connection is never ended") \
    X(POOL_STANDBY_STAYS_COLD, "a standby opens its connections only when it takes over") \
    X(POOL_URGENT_SCAN_INSPECTS, "blocks wait while a new owner inspects its server again") \
    X(POOL_TRUSTS_ABANDONED_SCAN, "a scan from before a term replaces newer knowledge") \
    X(POOL_GATHERS_FOREVER, "ended jobs are held back for as long as others keep ending")

/* test_ownership must find these. */
#define OWNERSHIP_MUTANT_MAP(X) \
    X(ADOPTS_OWN_CONDEMNED, "an owner ignores its own rollback of an earlier term") \
    X(FORGOTTEN_ABORT_ROLLS_BACK, "an abort that the coordinator has forgotten fails its block")

/* test_pauses must find these. */
#define PAUSE_MUTANT_MAP(X) \
    X(STANDBY_SEEMS_SILENT, "a distant standby is unfit while it inspects its server") \
    X(STANDBY_KEEPS_INSPECTING, "a takeover waits for the standby's inspection") \
    X(STANDBY_INSPECTS_AGAIN, "a standby begins an inspection although its owner is unfit") \
    X(ORDER_NOT_ASKED_EARLY, "the order of commits costs a round trip of its own") \
    X(ORDER_DROPS_EARLY_QUESTION, "a question about the order is lost while its PREPARE waits") \
    X(OWNER_ACCEPTS_OLD_SERVER, "a new owner votes at a server without its inherited commits") \
    X(ORDER_TIMES_OUT, "a database frees its locks while the later one is still down") \
    X(ORDER_AWAITS_ALL_ORPHANS, "a successor confirms no commit while another one waits") \
    X(DRAIN_ENDS_EARLY, "a drain ends before the applications have used their names") \
    X(DRAIN_NEEDS_NO_QUIET, "a drain ends between two blocks") \
    X(DRAIN_AWAITS_SCAN, "a drain begins only with the next regular scan")

/* test_successor must find these. */
#define SUCCESSOR_MUTANT_MAP(X) \
    X(STANDBY_REPORTS_MIXED, "a former owner reports its successor's commit as a divergence") \
    X(AUDIT_ANSWERS_EARLY, "a new owner confirms a part before it has audited it") \
    X(AUDIT_TRUSTS_BRANCH_ROW, "the row that precedes a branch's commit is taken for that commit") \
    X(AUDIT_KEEPS_ID_ROW, "the row of an id outlives the rollback of its part") \
    X(AUDIT_IGNORES_PRUNING, "a part whose row has been deleted counts as rolled back") \
    X(FAILED_LOOKUP_IS_A_LOSS, "an inherited part counts as lost while its database is down") \
    X(OPEN_QUESTION_WAITS, "an open question about a listed orphan is repeated after ten scans") \
    X(OVERDUE_BRANCH_WAITS, "a restart begins the timeout of an abandoned branch again") \
    X(HEIR_IGNORES_ELSEWHERE, "a new owner is silent about a branch in the wrong database") \
    X(REPORTED_BRANCH_TIMES_OUT, "a branch times out although its block keeps reporting it")

/* test_unfinished must find these. */
#define REMOVAL_MUTANT_MAP(X) \
    X(REMOVAL_IGNORES_PARTS, "a database with unconfirmed parts is removed without consent") \
    X(REMOVAL_TRUSTS_SILENCE, "a database counts as idle although too few coordinators answer") \
    X(REMOVAL_TRUSTS_OTHER_URL, "a participant of another database counts as a successor")

/* test_block_outage must find these. */
#define OUTAGE_MUTANT_MAP(X) \
    X(OUTAGE_KEEPS_BLOCK_WAITING, "a block keeps its locks although nothing can commit") \
    X(OUTAGE_REFUSES_AT_ONCE, "a block fails while a coordinator only restarts") \
    X(OUTAGE_REFUSES_COPY, "a block is told that nothing was done, although a copy can commit")

/* These rules apply only to questions about a txid. test_verdict must find them. */
#define TXID_MUTANT_MAP(X) \
    X(VERDICT_UNKNOWN_IS_ABORT, "a decision that is not known counts as an abort") \
    X(VERDICT_FORCE_IGNORED, "an outcome that was forced the other way is whole") \
    X(VERDICT_TRUSTS_PRESUMED_ABORT, "a restored cluster's presumed abort counts") \
    X(VERDICT_TRUSTS_SURVIVORS, "a commit has no keys if no surviving participant has them")

/* These apply to requests that pass through a coordinator. test_relay must find them. */
#define RELAY_MUTANT_MAP(X) \
    X(RELAY_TRUSTS_NAME, "a coordinator passes on the name that a client claims") \
    X(RELAY_SURVIVES_RESTART, "an answer goes to the client that now has the connection's number") \
    X(RELAY_KEEPS_COORDINATOR, "a client insists on a coordinator that brings no answer")

/* These are in the client's combiner. */
#define GROUP_MUTANT_MAP(X) \
    X(GROUP_SHARES_KEY, "two members of a group have the same key") \
    X(GROUP_REPEATS_UNKNOWN, "the members of a group that may have committed are sent again") \
    X(GROUP_KEEPS_ANSWERED, "a member is sent again after its deadline has been reported") \
    X(GROUP_SHARES_ERROR, "all members get the error of one") \
    X(GROUP_AWAITED_FOREVER, "a queue waits for a group that is stuck")

/* These are in the adapter of a service. */
#define SERVICE_MUTANT_MAP(X)                                                                      \
    X(SERVICE_CALLED_BEFORE_INTENT, "a service is called before the intent is durable")            \
    X(SERVICE_INTENT_FORGOTTEN, "a restart does not abort an intent without a vote")               \
    X(SERVICE_INTENT_BEATS_VOTE, "a restart aborts an intent although it has voted")               \
    X(SERVICE_INTENT_STAYS, "the intent of a finished transaction is not erased")                  \
    X(SERVICE_INTENT_REUSED_EARLY, "an intent's id is reused before its erasure is durable")       \
    X(SERVICE_FAILED_INTENT_COUNTS, "a service is called although its intent was not written")     \
    X(SERVICE_ID_NOT_LOGGED, "the log keeps no evidence of an id") \
    X(SERVICE_RETRY_FORGETS_CALL, "only the last attempt of a prepare is owed an abort")           \
    X(SERVICE_RETRY_AFTER_IGNORED, "a call is repeated before the time of Retry-After")            \
    X(SERVICE_TRIAL_NOT_RELEASED, "transactions wait for a trial without end")                     \
    X(SERVICE_NOT_REPEATED, "a commit or abort call that has failed is not repeated")              \
    X(SERVICE_ABANDONS_ANYTHING, "an operator can abandon a transaction that is not decided")

/* These concern the order of commits. */
#define ORDER_MUTANT_MAP(X) \
    X(ORDER_IGNORED, "a database commits before the one that the block has entered later") \
    X(ORDER_NOT_IN_MANIFEST, "a successor commits without regard to the order") \
    X(ORDER_SUCCESSOR_ANSWERS_EARLY, "a successor confirms a commit that is still prepared") \
    X(ORDER_EARLY_QUESTION_ANSWERED, "a transaction that has not arrived counts as finished") \
    X(ORDER_ASKS_ONCE, "a commit waits forever if its question or the answer is lost") \
    X(ORDER_ASKS_FORMER_OWNER, "the question goes to the participant that has voted")

/* These concern deadlocks between databases. */
#define DEADLOCK_MUTANT_MAP(X) \
    X(DEADLOCK_SESSION_NOT_PROVEN, "a session counts as a block's after that block has ended") \
    X(DEADLOCK_ANY_VICTIM, "an older block of a cycle is cancelled") \
    X(DEADLOCK_IN_ONE_DATABASE, "a cycle that the server can see has a second victim") \
    X(DEADLOCK_IGNORES_QUEUES, "a wait behind another waiting session is not seen") \
    X(DEADLOCK_QUEUE_HOLDS, "a session that is ahead in a queue counts as a holder") \
    X(DEADLOCK_IGNORES_MARKS, "a session that is reported by its mark is not recognized") \
    X(DEADLOCK_IGNORES_BRANCHES, "a wait for a prepared branch is not seen")

/* test_wait_graph must find these. */
#define WAIT_MUTANT_MAP(X) \
    X(DEADLOCK_NOT_CONFIRMED, "waits that have never existed together count as a cycle") \
    X(DEADLOCK_WAITS_CONFUSED, "two successive waits for one holder count as one") \
    X(DEADLOCK_QUEUES_CONFUSED, "a wait in a queue lasts although the lock changes hands") \
    X(DEADLOCK_NUMBER_BEATS_MARK, "a marked session belongs to a block that reports its number") \
    X(DEADLOCK_SAMPLES_WITHOUT_REST, "a slow sample is repeated as soon as a quick one") \
    X(DEADLOCK_BLAMES_FORMER_SESSION, "a prepared transaction's metadata lock is its session's") \
    X(DEADLOCK_GUESSES_BRANCH, "an unnamed prepared transaction counts as any of those listed")

/* `sim --databases` must find all of these. */
#define DATABASE_SEED_MUTANT_MAP(X) \
    DATABASE_MUTANT_MAP(X) SERVICE_MUTANT_MAP(X) GROUP_MUTANT_MAP(X) POINT_MUTANT_MAP(X) \
    REPLACEMENT_MUTANT_MAP(X) ID_MUTANT_MAP(X) ORDER_MUTANT_MAP(X) DEADLOCK_MUTANT_MAP(X)
/* clang-format on */

enum mutant {
#define MUTANT_ENUM(name, what) MUTANT_##name,
    MUTANT_MAP(MUTANT_ENUM) MUTANTS,
    DATABASE_SEED_MUTANT_MAP(MUTANT_ENUM) TXID_MUTANT_MAP(MUTANT_ENUM)
        OVERLOAD_MUTANT_MAP(MUTANT_ENUM) POOL_MUTANT_MAP(MUTANT_ENUM) RELAY_MUTANT_MAP(MUTANT_ENUM)
            OWNERSHIP_MUTANT_MAP(MUTANT_ENUM) OUTAGE_MUTANT_MAP(MUTANT_ENUM)
                PAUSE_MUTANT_MAP(MUTANT_ENUM) SUCCESSOR_MUTANT_MAP(MUTANT_ENUM)
                    WAIT_MUTANT_MAP(MUTANT_ENUM) REMOVAL_MUTANT_MAP(MUTANT_ENUM)
#undef MUTANT_ENUM
};

#ifdef ASSENT_MUTANTS
extern enum mutant mutant_active;
#define MUTANT(name) (mutant_active == MUTANT_##name)
#else
#define MUTANT(name) 0
#endif

#endif
