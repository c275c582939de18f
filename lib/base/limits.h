/* Every bound of Assent, each with who uses it. Nothing outside this file sets a limit on outside
 * bytes, counts or memory. */
#ifndef LIB_BASE_LIMITS_H
#define LIB_BASE_LIMITS_H

/* names of nodes, datacenters and clients in the cluster file, without the terminating zero */
#define NAME_BYTES_MAX 32

/* coordinators of one cluster: 2F+1 with F <= 4 */
#define COORDINATORS_MAX 9
/* nodes of one cluster, coordinators and participants together; node ids are 1..NODES_MAX */
#define NODES_MAX       1023
#define DATACENTERS_MAX 64
#define CLIENTS_MAX     1024
#define PLACEMENTS_MAX  4096
#define GRANTS_MAX      64
#define REPLICAS_MAX    16
/* the cluster file's text; 4096 prefixes of any sensible length fit */
#define CLUSTER_FILE_BYTES_MAX (16u * 1024u * 1024u)
/* one text in a line of a daemon's log; the rest of it is left out */
#define LOG_TEXT_BYTES_MAX 1024u
/* log lines that wait for their reader; what comes then is dropped and counted */
#define LOG_QUEUE_BYTES_MAX (1024u * 1024u)

/* participants of one transaction: bit masks over them are 64 bits wide */
#define PARTICIPANTS_MAX 32

/* the embedded resource */
#define KEY_BYTES_MAX   4096u
#define VALUE_BYTES_MAX (1024u * 1024u)
/* operations of one participant in one transaction */
#define OPS_MAX 4096u
/* encoded operations of one participant in one transaction */
#define OPS_BYTES_MAX (4u * 1024u * 1024u)
/* encoded operations of one transaction, all participants together; carried whole in COMMIT */
#define TXN_BYTES_MAX (12u * 1024u * 1024u)
/* encoded read results of one participant: a scan is cut to fit and says so */
#define RESULTS_BYTES_MAX (2u * 1024u * 1024u)
/* the same to a feed that is told old values, too: the largest value over another one fits */
#define FEED_OLD_BYTES_MAX (RESULTS_BYTES_MAX + 16u * 1024u)
/* savepoints of one transaction, and the bytes of their names */
#define SAVEPOINTS_MAX           256u
#define SAVEPOINT_NAME_BYTES_MAX 64u
/* the sentence in a vote or answer that says which key failed and what was found */
#define DETAIL_BYTES_MAX 512u
/* the text in STATUS_RESULT */
#define STATUS_TEXT_BYTES_MAX 65536u

/* databases */
#define SQL_PARAMETERS_MAX       65535u /* of a statement: what both servers take */
#define SQL_URL_BYTES_MAX        1024u
#define SQL_CONNECTIONS_DEFAULT  64u /* of one participant, that run statements */
#define SQL_CONNECTIONS_MAX      1000u
#define SQL_CONNECTIONS_SPARE    4u       /* These run no statements, which may all be waiting. */
#define SQL_PARTS_MAX            4096u    /* transactions under way at one database */
#define SQL_DIVERGED_MAX         1024u    /* remembered of those that somebody else has finished */
#define SQL_STANDBYS_MAX         7        /* of one database */
#define SQL_BRANCHES_MAX         64u      /* of one transaction in one database */
#define SQL_IDENTIFIER_BYTES_MAX 63u      /* of the journal's schema, and of its table */
#define SQL_BRANCH_WAIT_MS       1000u    /* A commit request may precede its prepare by this. */
#define SQL_BRANCH_MS_MAX        3600000u /* of a branch's own timeout */
#define SQL_BRANCH_MS_DEFAULT    30000u   /* until a branch that no commit names is rolled back */

/* services */
#define SERVICE_PAYLOAD_BYTES_MAX 65536u
#define SERVICE_RESULT_BYTES_MAX  65536u /* This also limits the headers of a response. */
#define SERVICE_REASON_BYTES_MAX  400u
#define SERVICE_CALL_MS_DEFAULT   10000u
#define SERVICE_SECRETS_MAX       4u

/* one frame: the largest message is COMMIT, or RESULT with the results of a few large scans */
#define FRAME_BYTES_MAX (16u * 1024u * 1024u)
/* the map, or what goes between coordinators to decide one: 50,000 closed transactions fit */
#define MAP_BYTES_MAX (15u * 1024u * 1024u)
/* a cluster file that a map may bring; at a start it may be longer */
#define MAP_TEXT_MAX (4u * 1024u * 1024u)
/* the last changes of the map: some hundred; what is told of one */
#define MAP_HISTORY_BYTES_MAX (32u * 1024u)
#define MAP_CHANGE_TEXT_MAX   1024u
/* how far a participant's copies are: up to 11 bytes for each prefix */
#define COPIES_BYTES_MAX (11u * PLACEMENTS_MAX)
/* versions in one FILL: all that one transaction writes fits */
#define FILL_BYTES_MAX (5u * 1024u * 1024u)
/* as a rule it ends with the one that reaches this */
#define FILL_PIECE_BYTES (128u * 1024u)
/* so many of these on their way to the disk, or larger ones with as many bytes: what 100 ms take at
 * 100 MiB/s, as who takes them also stops for its checkpoints */
#define FILL_AHEAD 80u
/* Keys in a piece for a new master: its donor answers no other read meanwhile. */
#define BASE_KEYS_MAX 4096u
/* Majority prefixes. A standby sends no receipt while it keeps KEPT_BYTES_MAX of writes, or while
 * KEPT_STORING_MAX transactions wait for its disk. */
#define KEPT_BYTES_MAX   (256u * 1024u * 1024u)
#define KEPT_STORING_MAX 32768u
#define MAJORITY_MIN     3 /* participants of such a prefix */
#define NEEDS_BYTES_MAX  (PLACEMENTS_MAX * (2u + 2u * REPLICAS_MAX))
/* A message between the replicas of such a prefix. One with kept writes ends with the transaction
 * that reaches COLLECTED_BYTES. */
#define COLLECTED_BYTES   (4u * 1024u * 1024u)
#define MEMBERS_BYTES_MAX (COLLECTED_BYTES + OPS_BYTES_MAX + 1024u)
/* txids in one FORGET, SETTLE_ASK or SETTLED */
#define FORGET_MAX 1024u

/* one Noise transport record, tag included (Noise specification, section 3) */
#define CHANNEL_RECORD_BYTES_MAX 65535u

/* work in flight: over these, OVERLOADED */
#define LED_MAX              20000u  /* transactions that one coordinator leads */
#define ACCEPTED_MAX         200000u /* in memory of one coordinator, finished ones too */
#define PREPARING_MAX        50000u /* at one participant: locking to decided and not applied yet */
#define READS_WAITING_MAX    10000u /* strong reads waiting at one participant */
#define WATCHES_MAX          4096u  /* parked at one participant */
#define PINS_MAX             64u    /* snapshots that clients keep readable at one participant */
#define WATCHES_OF_CONN_MAX  256u   /* of these, of one connection */
#define OUTCOME_WAITERS_MAX  16u    /* clients waiting for the outcome of one transaction */
#define CONNECTIONS_MAX      2048u  /* clients connected to one node; nodes come on top */
#define HANDSHAKES_MAX       256u   /* connections that are not authenticated yet, or refused */
#define DESCRIPTORS_OWN      32u    /* open files of a node: database, loop, lookups of names */
#define SEND_QUEUE_BYTES_MAX (64u * 1024u * 1024u) /* unsent bytes per connection */
#define STORAGE_QUEUE_MAX    65536u                /* jobs waiting for the storage thread */
#define STORAGE_BATCH_MAX    4096u                 /* jobs in one group commit */

/* the latest changes that a participant keeps in memory for watches; older ones are dropped */
#define CHANGES_MAX       65536u
#define CHANGES_BYTES_MAX (8u * 1024u * 1024u) /* of their keys, CHANGE_BYTES more for each */
#define CHANGE_BYTES      64u
/* keys in one answer to a watch; a poll of a client, in milliseconds */
#define WATCH_KEYS_MAX 256u
#define WATCH_ROWS_MAX 10000u /* read to find these, if the changes are not in memory any more */
#define WATCH_POLL_MS  10000u
/* how long a snapshot stays readable after who keeps it was last heard, in milliseconds */
#define PIN_MS_MAX 60000u

/* times, in milliseconds */
#define TXN_TIMEOUT_MS_DEFAULT 10000u
#define TXN_TIMEOUT_MS_MAX     60000u
#define IN_DOUBT_TIMEOUT_MS    1000u /* default age at which a participant in doubt asks */
#define RETENTION_MS_DEFAULT   3600000u
#define CLOCK_AHEAD_MS_DEFAULT 5000u
#define TXID_SKEW_MS_DEFAULT   300000u
#define FAILOVER_BACK_PART     2u /* of the retention: so far a follower goes back to take over */
#define LEASE_MS_MIN           600u
#define LEASE_MS_MAX           60000u
#define LEASE_MS_DEFAULT       1200u
#define LEASE_ASK_US           300000u /* so often a lease is renewed */
/* The delay from which a replica counts as late: `times.slow-replica`. */
#define SLOW_REPLICA_MS_DEFAULT 300u
#define SLOW_REPLICA_MS_MIN     100u
#define SLOW_REPLICA_MS_MAX     60000u
#define SLOW_REPLICA_OFF        UINT32_MAX              /* no replica is dropped for being slow */
#define NODE_LIST_BYTES_MAX     ((size_t)2 * NODES_MAX) /* a list of nodes in a message */

#define PRIORITY_AGE_MS_MAX 60000u /* how much older than its txid a priority may claim to be */
/* well below CLOCK_AHEAD_MS_DEFAULT: a restart begins there */
#define CLOCK_CEILING_STEP_MS 1000u
#define HANDSHAKE_TIMEOUT_MS  5000u
#define STORAGE_LAZY_US       500u /* how long a batch of only lazy jobs waits for others */
#define PING_INTERVAL_MS      1000u
#define PEER_AWAY_MS          1200u /* who was silent for so long is asked last */
#define PEER_SILENT_MS        5000u /* a connection that was silent for so long is closed */

_Static_assert(PARTICIPANTS_MAX <= 64, "participants of a transaction fit a 64-bit mask");
_Static_assert(NODES_MAX < 4096, "a node id fits the 12 routing bits of a txid");
_Static_assert(OPS_BYTES_MAX <= TXN_BYTES_MAX, "one participant's operations fit a transaction");
_Static_assert(TXN_BYTES_MAX + 65536u <= FRAME_BYTES_MAX, "COMMIT fits a frame");
_Static_assert(KEY_BYTES_MAX + VALUE_BYTES_MAX + 1024u <= OPS_BYTES_MAX, "one put fits");
_Static_assert(OPS_BYTES_MAX + OPS_MAX * CHANGE_BYTES <= CHANGES_BYTES_MAX,
               "the changes of one transaction are kept together");
_Static_assert(2 * (KEY_BYTES_MAX + VALUE_BYTES_MAX + 64u) < FEED_OLD_BYTES_MAX,
               "a change fits with what was there before");
_Static_assert(WATCH_KEYS_MAX <= OPS_MAX, "the keys of one answer are one list of reads");
_Static_assert(PING_INTERVAL_MS < PEER_AWAY_MS, "who lives is heard in time");
_Static_assert(FRAME_BYTES_MAX < SEND_QUEUE_BYTES_MAX, "one frame fits a send queue");
_Static_assert(RETENTION_MS_DEFAULT >= 4 * TXID_SKEW_MS_DEFAULT,
               "nothing is forgotten that may still be committed");

#endif
