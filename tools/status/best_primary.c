/* The leader sends the transaction to the primary and to all standbys at once. An acceptor accepts
 * when it has the primary's vote and the receipts of enough standbys to make a majority. The commit
 * is decided when the leader has the vote and the acceptances of a majority of the coordinators. */
#include "tools/status/best_primary.h"

#include <stdlib.h>
#include <sys/param.h>

/* Another primary is recommended only if it saves both this time and this percentage. */
#define GAIN_US      2000u
#define GAIN_PERCENT 5u

static int datacenter_of(const struct cluster *c, node_id node)
{
    return cluster_node(c, node)->datacenter;
}

static uint64_t one_way_us(const struct round_trips *trips, int a, int b)
{
    return a == b ? 0 : trips->us[a][b] / 2;
}

static int ascending(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

/* Returns the time by which `needed` of the n messages have arrived. Sorts the times. */
static uint64_t arrival_us(uint64_t *us, int n, int needed)
{
    qsort(us, (size_t)n, sizeof *us, ascending);
    return us[needed - 1];
}

static uint64_t acceptance_us(const struct cluster *c, const struct round_trips *trips,
                              const struct placement *p, node_id primary, int from, int acceptor)
{
    uint64_t vote_us = 0, receipt_us[REPLICAS_MAX];
    int standbys = 0;
    for (int i = 0; i < p->replicas; i++) {
        const int via = datacenter_of(c, p->replica[i]);
        const uint64_t us = one_way_us(trips, from, via) + one_way_us(trips, via, acceptor);
        if (p->replica[i] == primary)
            vote_us = us;
        else
            receipt_us[standbys++] = us;
    }
    const uint64_t receipts_us = arrival_us(receipt_us, standbys, p->replicas / 2);
    return MAX(vote_us, receipts_us) + one_way_us(trips, acceptor, from);
}

uint64_t primary_commit_us(const struct cluster *c, const struct round_trips *trips,
                           const struct placement *p, node_id primary, int from)
{
    uint64_t us[COORDINATORS_MAX];
    for (int i = 0; i < c->coordinators; i++)
        us[i] = acceptance_us(c, trips, p, primary, from, datacenter_of(c, c->coordinator[i]));
    const uint64_t quorum_us = arrival_us(us, c->coordinators, c->coordinators / 2 + 1);
    const uint64_t own_us = acceptance_us(c, trips, p, primary, from, from);
    return MAX(quorum_us, own_us);
}

static uint64_t mean_us(const struct cluster *c, const struct round_trips *trips,
                        const struct placement *p, node_id primary)
{
    bool counted[DATACENTERS_MAX] = {false};
    uint64_t sum_us = 0, n = 0;
    for (int i = 0; i < c->coordinators; i++) {
        const int from = datacenter_of(c, c->coordinator[i]);
        if (counted[from])
            continue;
        counted[from] = true;
        sum_us += primary_commit_us(c, trips, p, primary, from);
        n++;
    }
    return n == 0 ? 0 : sum_us / n;
}

static bool coordinators_reach(const struct cluster *c, const struct round_trips *trips,
                               const node_id *nodes, int n)
{
    for (int i = 0; i < c->coordinators; i++) {
        for (int k = 0; k < n; k++) {
            const int a = datacenter_of(c, c->coordinator[i]), b = datacenter_of(c, nodes[k]);
            if (a != b && trips->us[a][b] == 0)
                return false;
        }
    }
    return true;
}

struct best_primary best_primary_of(const struct cluster *c, const struct round_trips *trips,
                                    const struct placement *p)
{
    if (!p->majority || !coordinators_reach(c, trips, p->replica, p->replicas) ||
        !coordinators_reach(c, trips, c->coordinator, c->coordinators))
        return (struct best_primary){0};
    const uint64_t preferred_us = mean_us(c, trips, p, p->ranked[0]);
    const uint64_t gain_us = MAX(GAIN_US, preferred_us * GAIN_PERCENT / 100);
    struct best_primary best = {p->ranked[0], preferred_us, preferred_us};
    for (int i = 1; i < p->replicas; i++) {
        const uint64_t us = mean_us(c, trips, p, p->ranked[i]);
        if (us + gain_us <= preferred_us && us < best.mean_us) {
            best.node = p->ranked[i];
            best.mean_us = us;
        }
    }
    return best;
}
