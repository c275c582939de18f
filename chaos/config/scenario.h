/* What a chaos run does: the cluster, its links, the load, the faults. Read from a YAML file
 * (chaos/scenarios/, docs/reference/chaos-scenarios.md), and changed by options of the command
 * line. */
#ifndef CHAOS_CONFIG_SCENARIO_H
#define CHAOS_CONFIG_SCENARIO_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "chaos/config/fault.h"
#include "lib/base/limits.h"

#define SITE_NODES_MAX           64 /* of the test cluster */
#define SCENARIO_DATACENTERS_MAX FAULT_DATACENTERS_MAX
#define SCENARIO_PLACEMENTS_MAX  16
#define SCENARIO_LOADS_MAX       16
#define SCENARIO_FAULTS_MAX      64
#define SCENARIO_SERVERS_MAX     8
#define SCENARIO_STANDBYS_MAX    2
#define SCENARIO_COMMAND_BYTES   2048
#define SCENARIO_URL_BYTES       512
#define SCENARIO_CLIENTS_MAX     256 /* of all loads together */

#define DATACENTER_BYTES_MAX  (NAME_BYTES_MAX - 8) /* a node's name is this and "-p12" */
#define SCENARIO_PREFIX_BYTES (NAME_BYTES_MAX + 8)

/* X(NAME, text): workloads. */
#define LOAD_MAP(X)                                                                                \
    X(BANK, "bank")         /* transfers between accounts, all of them read by one transaction */  \
    X(LIST, "list")         /* transactions that append to lists and read them */                  \
    X(REGISTER, "register") /* reads, writes, compare-and-set */                                   \
    X(SET, "set")                                                                                  \
    X(ROUTES, "routes")   /* tenant, service and endpoint written together, in all datacenters */  \
    X(COUNTER, "counter") /* one hot key */                                                        \
    X(LARGE, "large")     /* transactions of many keys and long values */                          \
    X(LEVELS, "levels")   /* lists, read at every level by sessions that hand their tokens on */   \
    X(INTERACTIVE, "interactive") /* lists: read, decide, write, commit */                         \
    X(READWRITE, "readwrite")     /* lists read by the transactions that append to others */       \
    X(TICKETS, "tickets")         /* adds that return what they made */                            \
    X(SQL, "sql")                 /* a bank over databases and keys */                             \
    X(SERVICES, "services")       /* calls to two HTTP services, with adds to counters */          \
    X(LOCAL, "local") /* transfers within one datacenter: the floor of what a commit costs */

enum load_kind {
#define LOAD_ENUM(name, text) LOAD_##name,
    LOAD_MAP(LOAD_ENUM)
#undef LOAD_ENUM
        LOAD_KINDS
};

/* X(NAME, text): what goes on beside the load, through all faults. */
#define BESIDE_MAP(X)                                                                              \
    X(FEED, "feed")       /* every change is followed: feed.h */                                   \
    X(BACKUPS, "backups") /* made, and some of them restored: backups.h */

enum beside {
#define BESIDE_ENUM(name, text) BESIDE_##name,
    BESIDE_MAP(BESIDE_ENUM)
#undef BESIDE_ENUM
        BESIDE_KINDS
};

struct scenario_load {
    enum load_kind kind;
    int clients; /* spread over the datacenters of `from` */
    int keys;    /* spread over the datacenters of `in` */
    uint32_t think_ms;
    uint32_t timeout_ms; /* of each attempt */
    uint32_t in, from;   /* masks of datacenters: where its keys are, where its clients are */
    bool dies; /* clients die in mid-commit, now and then, and ask for the outcome elsewhere */
};

/* X(NAME, text): what an application may suffer in one period. Times are in ms, and round trips in
 * thousandths. */
#define LIMIT_MAP(X)                                                                               \
    X(FAILED, "failed")                                                                            \
    X(UNKNOWN, "unknown")                                                                          \
    X(LATE, "late")                                                                                \
    X(PAUSE, "pause")                                                                              \
    X(LOCKED, "locked")                                                                            \
    X(PREPARED, "prepared")                                                                        \
    X(TOOK, "took")                                                                                \
    X(ROUND_TRIPS, "round-trips")

enum limit {
#define LIMIT_ENUM(name, text) LIMIT_##name,
    LIMIT_MAP(LIMIT_ENUM)
#undef LIMIT_ENUM
        LIMITS
};

#define LIMIT_NONE UINT32_MAX

enum server_kind { SERVER_POSTGRESQL, SERVER_MARIADB, SERVER_MYSQL };

/* A database with its server and its participants. */
struct scenario_server {
    char name[DATACENTER_BYTES_MAX + 1];
    enum server_kind kind;        /* A given MySQL server counts as MariaDB. */
    char url[SCENARIO_URL_BYTES]; /* It is empty for a scratch server. */
    char ids[200]; /* The TABLE.COLUMN with the ids of the application's attempts, or "". */
    int in;        /* the datacenter of the server and of its first owner */
    int shares;    /* 1 + the earlier database whose scratch server it is in, or 0 */
    int standbys, standby_in[SCENARIO_STANDBYS_MAX];
};

/* The commands are for the shell. Each but `run` may be empty. */
struct scenario_application {
    uint32_t in; /* The mask of its datacenters is 0 if there is no application. */
    char setup[SCENARIO_COMMAND_BYTES], run[SCENARIO_COMMAND_BYTES];
    char separately[SCENARIO_COMMAND_BYTES], check[SCENARIO_COMMAND_BYTES];
};

struct scenario_fault {
    enum fault_kind kind;
    uint32_t at_ms, for_ms; /* at_ms from the end of the calm beginning */
    char target[NAME_BYTES_MAX +
                1];                /* a node or a datacenter; "": chosen by chance, from the seed */
    char step[64];                 /* of FAULT_STEP: as ASSENT_CRASH_AT; "": by chance */
    char peer[NAME_BYTES_MAX + 1]; /* The other end of one link, or "". */
    char run[SCENARIO_COMMAND_BYTES]; /* The command of FAULT_COMMAND. */
    uint32_t limit[LIMITS];
};

/* Who holds the keys of all datacenters. */
enum keeping {
    KEEPING_ALL,       /* a participant in each, and all take part in every commit */
    KEEPING_ONE,       /* that of the first datacenter alone */
    KEEPING_FOLLOWERS, /* the same, and those of the others follow it */
    KEEPING_MASTERS,   /* a participant in each, and each commits by itself */
};

/* How a prefix of the workloads is written. */
struct scenario_placement {
    char prefix[SCENARIO_PREFIX_BYTES]; /* "all/", "p/NODE/", or "p/" for that of every node */
    bool majority;
};

struct scenario {
    char name[NAME_BYTES_MAX + 1];
    uint64_t seed;        /* 0: by chance */
    uint32_t calm_ms;     /* before the first fault */
    uint32_t duration_ms; /* of load in all, calm_ms included */
    uint32_t settle_ms;   /* bound on the time after it until nothing is in doubt */
    int datacenters;
    char datacenter[SCENARIO_DATACENTERS_MAX][NAME_BYTES_MAX + 1];
    /* round trip, [a * datacenters + b]; on the diagonal that within one */
    uint32_t rtt_ms[SCENARIO_DATACENTERS_MAX * SCENARIO_DATACENTERS_MAX];
    uint32_t jitter_us;
    int coordinators; /* 1, 3 or 5; the i-th in datacenter i modulo datacenters */
    int participants; /* in each datacenter */
    int databases; /* participants with one, on top; datacenters take turns, after the services */
    char *database[SCENARIO_DATACENTERS_MAX]; /* URLs, of the command line */
    int servers; /* The databases of the file, which exclude those of the command line. */
    struct scenario_server server[SCENARIO_SERVERS_MAX];
    struct scenario_application application;
    uint32_t limit[LIMITS];
    const char *path;     /* The command line sets it to the file, beside which commands run. */
    char *branch_program; /* It prepares the branches of the sql workload. NULL: there are none. */
    uint32_t spares; /* mask of datacenters that may get a node later, not by a fault: the demo's */
    enum keeping keeping; /* of "all/": technique.h has others than KEEPING_ALL */
    uint32_t retention_ms, in_doubt_ms, txid_skew_ms, lease_ms; /* of the cluster file */
    uint32_t progress_ms; /* The limit of the progress check; 0 selects the default. */
    int placements;
    struct scenario_placement placement[SCENARIO_PLACEMENTS_MAX];
    int loads;
    struct scenario_load load[SCENARIO_LOADS_MAX];
    uint32_t beside; /* mask of 1 << enum beside */
    /* Scripted faults, in the order of at_ms; and faults by chance: each kind of the mask once in a
     * random order, then any, one every every_ms on average, lasting about for_ms. */
    int faults;
    struct scenario_fault fault[SCENARIO_FAULTS_MAX];
    uint64_t mix; /* mask of FAULT_BIT(); 0: none by chance */
    uint32_t every_ms, for_ms;
};

static inline bool scenario_has_application(const struct scenario *s)
{
    return s->application.in != 0;
}

/* Reads and checks the whole file. False with what, where (file and line) and what to do in `why`
 * (512 bytes). `rtt_file` (NULL: what the scenario says): a matrix as rtt_load() reads it. */
bool scenario_load(struct scenario *out, const char *path, const char *rtt_file, char *why,
                   unsigned why_size);
/* Checks it as a whole again, after options have changed it. */
bool scenario_check(const struct scenario *s, char *why, unsigned why_size);
/* As a scenario file, with all that the one it came from left out: load as it is read. */
void scenario_write(const struct scenario *s, FILE *out);
/* Writes the names of a mask of datacenters as a list. */
void scenario_write_datacenters(const struct scenario *s, uint32_t datacenters, FILE *out);
const char *limit_text(enum limit limit);
bool limit_is_time(enum limit limit);
/* Returns whether a database stores the ids of the application's attempts. */
bool scenario_has_ids(const struct scenario *s);
const char *load_text(enum load_kind kind);
const char *beside_text(enum beside kind);
/* Whether any of its faults changes the cluster (fault_changes). */
bool scenario_changes(const struct scenario *s);
/* Returns whether the prefix has `writes: majority`. The longest matching entry decides. */
bool scenario_is_majority(const struct scenario *s, const char *prefix);
/* Returns the number of services that the harness hosts, each with a participant of its own. */
int scenario_services(const struct scenario *s);
/* Returns the number of nodes with which the cluster starts. */
int scenario_first_nodes(const struct scenario *s);
/* Returns the time within which a healthy majority must commit again. */
uint32_t scenario_progress_ms(const struct scenario *s);

/* A matrix of round trips: CSV, a line and a column with names of datacenters, milliseconds in
 * between, symmetric or not, empty on the diagonal. Fills rtt_ms for the datacenters named, which
 * must all be there. False with the line in `why`. */
bool rtt_load(const char *path, int datacenters, const char datacenter[][NAME_BYTES_MAX + 1],
              uint32_t *rtt_ms, char *why, unsigned why_size);

#endif
