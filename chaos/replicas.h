/* Whether all who hold a prefix have the same in the end: keys, values, versions, by the nodes' own
 * databases after they have stopped. And whether nobody was left half-way. */
#ifndef CHAOS_REPLICAS_H
#define CHAOS_REPLICAS_H

#include <assent/assent.h>

#include "chaos/check/judgement.h"
#include "chaos/cluster/site.h"

struct map; /* lib/protocol/map.h */

/* Appends "replicas", unless there is no key that two hold. `observer` has heard of the last map
 * before the nodes stopped. */
void replicas_judge(const struct site *site, const assent *observer, struct judgements *out);
/* The same over data directories, by the nodes of `cluster`; NULL: that node was lost. The map is
 * of that cluster file. */
void replicas_judge_dirs(const struct cluster *cluster, const struct map *map,
                         const char *const *dir, struct judgements *out);
/* Runs the comparison of `assent verify` while the nodes are running. Appends "verify", unless no
 * key could be compared. */
void replicas_verify(const struct site *site, assent *observer, struct judgements *out);

#endif
