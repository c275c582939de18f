#include "tools/gateway/monitor/group_metrics.h"

#include "tools/gateway/monitor/exposition.h"

void group_metrics_write(const struct combining_counts *counts, struct writer *out)
{
    static const char *const splits[SPLIT_REASONS] = {"member", "unattributed", "slow", "cluster"};
    struct exposition x = {.out = out};
    exposition_family(&x, "gateway_groups_total",
                      "Groups of transactions that this gateway has sent.");
    exposition_sample(&x, NULL, (double)counts->groups);
    exposition_family(&x, "gateway_group_members_total", "Transactions in those groups.");
    exposition_sample(&x, NULL, (double)counts->members);
    exposition_family(&x, "gateway_group_splits_total", "Groups that have aborted, by cause.");
    for (int i = 0; i < SPLIT_REASONS; i++)
        exposition_sample(&x, LABELS("reason", splits[i]), (double)counts->splits[i]);
    exposition_family(&x, "gateway_uncombined_total",
                      "Transactions that were sent alone, by cause.");
    for (enum alone_reason i = 0; i < ALONE_REASONS; i++)
        exposition_sample(&x, LABELS("reason", alone_reason_name(i)), (double)counts->alone[i]);
}
