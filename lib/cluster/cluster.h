/* The cluster file (YAML, docs/reference/cluster-file.md): the same for every node and client. */
#ifndef LIB_CLUSTER_CLUSTER_H
#define LIB_CLUSTER_CLUSTER_H

#include "lib/protocol/protocol.h"
#include "lib/protocol/sql/sql.h"
#include "lib/wire/channel.h"

#define CLUSTER_PORT_DEFAULT 7100 /* of the first node on a machine */

struct map; /* lib/protocol/map.h */
struct map_placement;

/* How a node is reached from elsewhere than its own address says. */
struct cluster_route {
    char from[NAME_BYTES_MAX + 1]; /* a datacenter, or another node */
    char host[256];
    uint16_t port;
};

enum combine { COMBINE_ON_REQUEST, COMBINE_ALWAYS, COMBINE_NEVER };

static inline const char *combine_name(enum combine combine)
{
    return combine == COMBINE_ON_REQUEST ? "on-request"
           : combine == COMBINE_ALWAYS   ? "always"
                                         : "never";
}

/* What a participant commits in place of keys (docs/guides/postgresql-mariadb.md and
 * docs/guides/services.md). */
struct cluster_database {
    enum sql_dialect dialect; /* SQL_NONE: it has none */
    const char *url;          /* lives as long as the cluster */
    uint32_t connections;
    uint32_t branch_timeout_ms;
    const char *journal;      /* It lives as long as the cluster. NULL stands for the default. */
    uint32_t call_timeout_ms; /* of SQL_SERVICE */
    enum combine combine;
    bool drained;
    /* It is empty, or names the participant from which this one has its journal, its branch
     * timeout, `combine` and `drained`. */
    char standby_of[NAME_BYTES_MAX + 1];
};

struct cluster_node {
    node_id id;
    char name[NAME_BYTES_MAX + 1];
    enum role role;
    int datacenter; /* index */
    char host[256];
    uint16_t port;
    int routes;
    struct cluster_route *route;
    struct cluster_database database;
    uint8_t key[2][NOISE_KEY_BYTES]; /* one or, during a rotation, two valid public keys */
    int keys;
    /* Of a coordinator: the first key that one with this id ever had, part of what the set of
     * coordinators is; and whether another one has taken its place since, so that it counts for
     * nothing else. */
    uint8_t set_key[NOISE_KEY_BYTES];
    bool replaced;
    bool added;     /* a coordinator that was not there when the cluster began */
    bool lacks_key; /* cluster_parse_keyless() */
};

static inline bool cluster_holds_keys(const struct cluster_node *node)
{
    return node->role == ROLE_PARTICIPANT && node->database.dialect == SQL_NONE;
}

static inline bool cluster_has_database(const struct cluster_node *node)
{
    return node->database.dialect != SQL_NONE && node->database.dialect != SQL_SERVICE;
}

/* Returns whether the file has the node as a standby. The map can make it the owner. */
static inline bool cluster_is_standby(const struct cluster_node *node)
{
    return *node->database.standby_of != '\0';
}

/* Returns the name by which applications and grants refer to the node's database or service. */
static inline const char *cluster_database_name(const struct cluster_node *node)
{
    return cluster_is_standby(node) ? node->database.standby_of : node->name;
}

enum grant_right { GRANT_READ = 1, GRANT_WRITE = 2, GRANT_CALL = 4, GRANT_NO_CALL = 8 };

#define GRANTS_OF_CALLS (GRANT_CALL | GRANT_NO_CALL)

/* Returns the word for one right in the cluster file. */
const char *grant_right_name(int right);

struct grant {
    struct bytes prefix;
    int rights; /* mask of grant_right */
};

struct cluster_client {
    char name[NAME_BYTES_MAX + 1];
    uint8_t key[2][NOISE_KEY_BYTES];
    int keys;
    bool lacks_key; /* cluster_parse_keyless() */
    bool admin;
    int grants;
    struct grant *grant;
};

/* A key prefix and the participants that hold it; longest prefix wins. */
struct placement {
    struct bytes prefix;
    int replicas;
    node_id replica[REPLICAS_MAX];  /* ascending */
    int followers;                  /* copy behind the commit; with the replicas REPLICAS_MAX */
    node_id follower[REPLICAS_MAX]; /* ascending */
    int least;     /* min-replicas: a lost one is dropped only while so many full ones stay */
    bool merge;    /* last-write: each replica is a master, and they exchange what they commit */
    bool majority; /* `writes: majority` */
    node_id ranked[REPLICAS_MAX]; /* with `majority`: the replicas in the order of the file */
    int parent; /* index of the longest other prefix that this one begins with, or -1 */
};

struct cluster {
    uint8_t id[CLUSTER_ID_BYTES];
    char name[NAME_BYTES_MAX + 1];
    uint32_t epoch;
    uint64_t set_hash;       /* of cluster id, epoch, and its coordinators' ids and first keys */
    uint64_t placement_hash; /* of all placements: prefixes and participants' ids */
    int datacenters;
    char (*datacenter)[NAME_BYTES_MAX + 1];
    int nodes;
    struct cluster_node *node; /* ascending by id */
    int coordinators;
    node_id coordinator[COORDINATORS_MAX]; /* ascending */
    int clients;
    struct cluster_client *client; /* ascending by name */
    int placements;
    struct placement *placement; /* ascending by prefix */
    uint32_t in_doubt_timeout_ms;
    uint32_t retention_ms;
    uint32_t clock_ahead_ms;
    uint32_t txid_skew_ms;
    uint32_t lease_ms;
    uint32_t slow_replica_ms;  /* 0: not given, so the default applies; or SLOW_REPLICA_OFF */
    struct document *document; /* the parsed file that the prefixes above point into */
};

/* Reads and checks the whole file. NULL on any error, with what, where (line or entry) and what to
 * do in `why` (at least 512 bytes). Unknown keys, wrong types, duplicates, missing parts, even
 * numbers of coordinators, unknown participants in placements, limits that do not fit: errors. */
struct cluster *cluster_load(const char *path, char *why, size_t why_size);
struct cluster *cluster_parse(const char *text, size_t len, const char *path, char *why,
                              size_t why_size);
/* The same of a file in which keys are yet to be made: a node or client has no `keys`, or the word
 * `new` in the place of one. Such an entry lacks a key; its `keys` may be 0. */
#define CLUSTER_KEY_NEW  "new"
#define CLUSTER_KEY_LOST "lost:" /* before the first key of a coordinator that was replaced */
/* Before the keys of a coordinator that was not there when the cluster began. */
#define CLUSTER_KEY_ADDED "added"
struct cluster *cluster_parse_keyless(const char *text, size_t len, const char *path, char *why,
                                      size_t why_size);
void cluster_free(struct cluster *c);
/* Sets the epoch and the times that a new cluster gets. */
void cluster_set_defaults(struct cluster *c);
/* Returns the part of a parser's error that follows ":LINE: ", for a text parsed with an empty
 * path. The result points into `why`. */
const char *cluster_error_without_line(const char *why);
/* Returns whether the text is valid as the name of a cluster, datacenter, node or client. */
bool cluster_name_valid(const char *name);
/* Reads "host:port" or "[v6 address]:port". The port may be left out if default_port is not 0. */
bool cluster_address_parse(const char *text, uint16_t default_port, char host[256], uint16_t *port);
/* Turns the escapes of a prefix into bytes, in place. Returns NULL, or what is wrong with it. */
const char *cluster_prefix_parse(char *text, struct bytes *prefix);

/* Whether the hash is of the same coordinators, in this epoch or one near it: an epoch that was
 * raised too early, or in vain, changes nobody's quorum. */
bool cluster_same_set(const struct cluster *c, uint64_t set_hash);

const struct cluster_node *cluster_node(const struct cluster *c, node_id id);
const struct cluster_node *cluster_node_named(const struct cluster *c, const char *name);
const struct cluster_client *cluster_client_named(const struct cluster *c, const char *name);
/* Whether one of their keys is the same: then it is the same node. Either may be NULL. */
bool cluster_share_key(const struct cluster_node *a, const struct cluster_node *b);
/* Returns whether the key is one of the node's. `node` may be NULL. */
bool cluster_node_has_key(const struct cluster_node *node, const uint8_t key[NOISE_KEY_BYTES]);
/* Returns whether the key is one of the client's. `client` may be NULL. */
bool cluster_client_has_key(const struct cluster_client *client,
                            const uint8_t key[NOISE_KEY_BYTES]);
/* A connection under this name must prove the key of a coordinator, and then counts as an admin
 * without access to keys. No cluster file can contain the name. */
#define CLUSTER_RECOVERY_CLIENT "@recovery"
/* Returns whether the key is a current key of a coordinator. */
bool cluster_is_coordinator_key(const struct cluster *c, const uint8_t key[NOISE_KEY_BYTES]);
/* Returns whether an admitted client with this name may administer the cluster. */
bool cluster_is_admin(const struct cluster *c, const char *client);
/* Whether a node or a datacenter has this name. */
bool cluster_has_place(const struct cluster *c, const char *name);
/* Where whoever has this name, and is in this datacenter, reaches the node: by the route from the
 * one, else from the other, else at its address. Either may be NULL. *port is set. */
const char *cluster_reach(const struct cluster_node *node, const char *name, const char *datacenter,
                          uint16_t *port);
/* Whose leases this participant renews as their caller (docs/internals/reconfiguration.md,
 * "Lease groups"); as a rule nobody's. All have higher ids. `forced`, for tests: as if the cluster
 * were large, and in one datacenter. */
struct participants cluster_roll(const struct cluster *c, node_id caller, bool forced);
/* The placement of a key, or NULL: no prefix covers it. */
const struct placement *cluster_place(const struct cluster *c, struct bytes key);
/* For each placement i of `next`, from[i]: the one of `before` with its prefix, if that had all of
 * its keys; else -1. */
void cluster_origins(const struct cluster *before, const struct cluster *next, int *from);
/* The placement of every key of [key, end), or NULL if they have not all the same one. An empty end
 * means "no end"; where end is not after key, the range is empty and this is the placement of key.
 * Two placements are never the same, even with the same participants. */
const struct placement *cluster_place_range(const struct cluster *c, struct bytes key,
                                            struct bytes end);
/* Records in a map's placement what the file asks of the prefix's mode: whether it is a majority
 * prefix, its id, and the ranks of the replicas. */
void cluster_want_mode(const struct placement *p, struct map_placement *m);
/* The first map: the file's prefixes, every replica full, and followers that have nothing yet. Its
 * number is 1; in a cluster whose map never changes, the epoch. The caller's. */
struct map *cluster_map(const struct cluster *c);
/* The default prefix of the gateway's receipts. */
#define RECEIPTS_PREFIX "_txn/"
/* The ranges of all keys that are placed by this prefix and not by a longer one, from `key` on (all
 * of them if it is empty). The caller frees *out; its keys live as long as the cluster and key. */
struct key_range {
    struct bytes key;
    struct bytes end; /* empty: no end */
};
uint32_t cluster_part(const struct cluster *c, int placement, struct bytes key,
                      struct key_range **out);
/* Cuts [key, end) wherever the placement changes, and returns the number of pieces. A piece may
 * have no placement. The caller frees *out; its keys live as long as the cluster, key and end. */
uint32_t cluster_cut(const struct cluster *c, struct bytes key, struct bytes end,
                     struct key_range **out);
/* Whether the client may do `right` with the key; admin may everything. */
bool cluster_granted(const struct cluster *c, const char *client, struct bytes key,
                     enum grant_right right);
/* `key` is "service:NAME/". The longest prefix with `call` or `no-call` decides. Without one, the
 * right to write does. */
bool cluster_may_call(const struct cluster *c, const char *client, struct bytes key);
/* Whether it may read all of [key, end), several grants side by side included. An empty end means
 * "no end"; an empty range takes the right to key. */
bool cluster_granted_range(const struct cluster *c, const char *client, struct bytes key,
                           struct bytes end);
/* "500ms", "10s", "5m", "1h": strictly; false for anything else or over 32 bits of ms. */
bool duration_parse(const char *text, uint32_t *ms);

/* Returns how many owners and standbys use the server of this database URL. */
uint32_t cluster_count_on_server(const struct cluster *c, const char *url);

#endif
