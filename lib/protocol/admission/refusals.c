#include "lib/protocol/admission/refusals.h"

#include <inttypes.h>
#include <stdio.h>

static const struct {
    const char *name, *subject, *remedy;
} kinds[BOTTLENECK_KINDS] = {
    [BOTTLENECK_NODE] = {"node", "the nodes' processors and disks",
                         "combine transactions, or spread the keys over more participants"},
    [BOTTLENECK_KEY] = {"key", "one key or guard",
                        "use adds that return no value, or split the key"},
    [BOTTLENECK_ROW] = {"row", "one row", "shorten or combine the transactions that write it"},
    [BOTTLENECK_CONNECTIONS] = {"connections", "a connection to the database",
                                "speed up the statements, or raise 'connections' in the cluster "
                                "file and max_connections in the server"},
    [BOTTLENECK_PREPARED] = {"prepared", "a slot for a prepared transaction",
                             "look for a slow participant, or raise max_prepared_transactions"},
    [BOTTLENECK_SERVICE] = {"service", "a connection to the service",
                            "speed up the service, or raise 'connections' in the cluster file"},
    [BOTTLENECK_RETRIES] = {"retries", "a retry", "reduce the conflicts between transactions"},
    [BOTTLENECK_GATEWAY] = {"gateway", "the gateway's processor", "add gateways"},
};

const char *bottleneck_name(enum bottleneck_kind kind)
{
    return kinds[kind].name;
}

const char *bottleneck_subject(enum bottleneck_kind kind)
{
    return kinds[kind].subject;
}

const char *bottleneck_remedy(enum bottleneck_kind kind)
{
    return kinds[kind].remedy;
}

struct overload_text overload_describe(struct overload o)
{
    struct overload_text out;
    snprintf(out.text, sizeof out.text, "the queue for %s %s; try again later", kinds[o.at].subject,
             o.sustained ? "gets more transactions than it can serve"
                         : "is too long for the timeout of this transaction");
    return out;
}

void refusals_count(struct refusals *r, struct overload o, const struct client_name *client,
                    uint64_t now_us)
{
    r->at[o.at].count++;
    r->at[o.at].last_us = now_us;
    r->at[o.at].wait_ms = o.wait_ms;
    r->at[o.at].client = *client;
}

void refusals_status(const struct refusals *r, const char *list, uint64_t now_us,
                     struct writer *text)
{
    for (int i = BOTTLENECK_NODE; i < BOTTLENECK_KINDS; i++)
        if (r->at[i].count > 0)
            writer_format(text, "%s.%s %" PRIu64 " %" PRIu64 " %u %s\n", list, kinds[i].name,
                          r->at[i].count, (now_us - r->at[i].last_us) / 1000, r->at[i].wait_ms,
                          r->at[i].client.text);
}
