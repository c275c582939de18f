/* Techniques of keeping data in several datacenters, each run with the same load (compare/load.h)
 * on the same distances until the first datacenter is lost for good, with its nodes, disks and
 * clients. That is the worst one to lose: where a technique has a master, or a single coordinator,
 * it stands there. Then the operator does what the technique needs, at once, and clients go on. */
#ifndef CHAOS_COMPARE_TECHNIQUE_H
#define CHAOS_COMPARE_TECHNIQUE_H

#include "chaos/compare/load.h"

/* What all techniques have in common. */
struct technique_terms {
    int datacenters;
    char datacenter[SCENARIO_DATACENTERS_MAX][NAME_BYTES_MAX + 1];
    uint32_t rtt_ms[SCENARIO_DATACENTERS_MAX * SCENARIO_DATACENTERS_MAX];
    uint32_t calm_ms;         /* of load before the loss */
    uint32_t backup_every_ms; /* the loss is half of it behind the beginning of the last backup */
    int clients;              /* in each datacenter */
    uint64_t seed;
    bool quiet;
};

struct trial;

struct technique {
    const char *id;      /* for options and programs: "two-phase-commit" */
    const char *name;    /* "two-phase commit" */
    const char *keeps;   /* how the data is kept */
    const char *by_hand; /* what has to be done after the loss */
    int coordinators;
    enum keeping keeping;
    bool majority; /* The keys have `writes: majority`. */
    bool backs_up;
    bool only_near; /* as in struct technique_load */
    bool moves;     /* afterwards clients work with the spare cluster */
    /* What the operator does, up to where clients can go on; NULL: nothing. False with a line on
     * stderr. */
    bool (*mend)(struct trial *t);
};

extern const struct technique techniques[];
extern const int techniques_n;

/* One run of a technique. */
struct trial {
    const struct technique *technique;
    const struct technique_terms *terms;
    char dir[4096];
    struct scenario scenario, spare_scenario;
    struct site *site;
    struct site *spare; /* an empty cluster in the other datacenters; NULL: none is needed */
    struct technique_load *load;
    struct crew *crew, *heirs; /* heirs: those who begin when the operator is done */
    struct process backup;
    uint64_t begin_us, lost_us, mended_us, end_us;
    uint64_t looked_us; /* at the followers */
    /* The failover that was done: when it was begun, and up to when it said that all is there. */
    uint64_t failover_us, complete_ms;
    /* Of this process's sleeps before the loss: a machine that is too busy wakes it late. */
    uint64_t sleeps, late_us;
    const char *shown; /* the progress */
    uint64_t shown_at;
};

/* Runs it in `dir`, which must not exist. False after saying on stderr why there is no result, and
 * after a signal. technique_end() is needed all the same. */
bool technique_run(struct trial *t, const struct technique *technique,
                   const struct technique_terms *terms, const char *dir);
void technique_end(struct trial *t);

#endif
