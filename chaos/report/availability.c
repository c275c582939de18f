#include "chaos/report/availability.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/bytes.h"
#include "lib/base/histogram.h"

/* ---- the progress check ---- */

/* A replica that a fault has cost is of no use to a majority until it has caught up. The cluster
 * may drop it up to a lease after the fault has ended. */
static uint64_t recovered_us(const struct result *r, const struct fault *fault)
{
    size_t n;
    const struct doubt *look = samples_doubts(r->samples, &n);
    uint64_t lease_us = (uint64_t)r->scenario->lease_ms * 1000;
    for (size_t i = 0; fault->end_us != FAULT_NEVER && i < n; i++)
        if (look[i].at_us > fault->end_us + lease_us && look[i].in_sync)
            return look[i].at_us;
    return FAULT_NEVER;
}

/* The caller frees *outages. */
static struct progress_run progress_run_of(const struct result *r, struct outage **outages)
{
    struct outage *outage = xcalloc((size_t)r->faults + 1, sizeof *outage);
    for (int i = 0; i < r->faults; i++) {
        const struct fault *fault = &r->fault[i];
        outage[i] =
            (struct outage){fault->begin_us, recovered_us(r, fault), fault->damage, fault->text};
    }
    *outages = outage;
    return (struct progress_run){.scenario = r->scenario,
                                 .within_us = (uint64_t)scenario_progress_ms(r->scenario) * 1000,
                                 .end_us = r->probes_end_us,
                                 .probes = r->probes,
                                 .probe = r->probe,
                                 .outages = r->faults,
                                 .outage = outage};
}

void availability_judge(struct result *r)
{
    struct outage *outages;
    struct finding finding = {0};
    struct progress_run run = progress_run_of(r, &outages);
    if (r->probes > 0 && check_progress(&run, &finding) != VERDICT_UNJUDGED) {
        struct judgement *j = judgements_add(&r->judgements, "progress",
                                             "a healthy majority keeps committing during faults");
        j->verdict = finding.verdict;
        memcpy(j->text, finding.text, sizeof j->text);
        if (finding.verdict == VERDICT_FAILED)
            snprintf(j->anomaly, sizeof j->anomaly, "%s", anomaly_name(finding.anomaly));
    } else {
        judgements_skip(&r->judgements, "progress",
                        r->probes == 0 ? "no probes ran; they need loads and faults"
                                       : "no fault left a healthy majority for long enough");
    }
    free(outages);
}

/* ---- figures ---- */

struct interval {
    uint64_t from_us, to_us;
};

/* Returns how much of the interval was unavailable between two consecutive commits. */
static uint64_t unavailable_us(struct interval during, uint64_t commit_us, uint64_t next_us)
{
    uint64_t from_us = commit_us + AVAILABILITY_GRACE_US;
    uint64_t to_us = next_us < during.to_us ? next_us : during.to_us;
    from_us = from_us > during.from_us ? from_us : during.from_us;
    return to_us > from_us ? to_us - from_us : 0;
}

static double available_share(const struct result *r, int datacenter, struct interval during)
{
    uint64_t commit_us = r->begin_us, lost_us = 0;
    for (size_t i = 0; i < r->probes; i++) {
        const struct probe *probe = &r->probe[i];
        if (probe->datacenter != datacenter || !probe->is_write || !probe->succeeded)
            continue;
        lost_us += unavailable_us(during, commit_us, probe->end_us);
        commit_us = probe->end_us;
    }
    lost_us += unavailable_us(during, commit_us, during.to_us);
    return lost_us == 0 ? 1 : 1 - (double)lost_us / (double)(during.to_us - during.from_us);
}

static void count_probes(const struct result *r, int datacenter, struct interval during,
                         struct availability *out)
{
    struct histogram *latency = xcalloc(1, sizeof *latency);
    for (size_t i = 0; i < r->probes; i++) {
        const struct probe *probe = &r->probe[i];
        if (probe->datacenter != datacenter || probe->begin_us >= during.to_us ||
            probe->end_us < during.from_us)
            continue;
        if (probe->is_write) {
            out->writes++;
            out->failed_writes += !probe->succeeded;
            histogram_add(latency, (uint32_t)(probe->end_us - probe->begin_us));
        } else {
            out->reads++;
            out->failed_reads += !probe->succeeded;
        }
    }
    out->p50_us = histogram_percentile(latency, 50);
    out->p99_us = histogram_percentile(latency, 99);
    out->longest_us = latency->max;
    free(latency);
}

void availability_during(const struct result *r, const struct fault *fault,
                         struct availability out[SCENARIO_DATACENTERS_MAX])
{
    struct outage *outages;
    struct progress_run run = progress_run_of(r, &outages);
    struct interval during = {fault->begin_us,
                              fault->end_us < run.end_us ? fault->end_us : run.end_us};
    uint32_t members = progress_quorum_members(&run, during.from_us, during.to_us);
    for (int dc = 0; dc < r->scenario->datacenters; dc++) {
        out[dc] = (struct availability){.in_quorum = (members >> dc & 1) != 0,
                                        .available = available_share(r, dc, during)};
        count_probes(r, dc, during, &out[dc]);
    }
    free(outages);
}
