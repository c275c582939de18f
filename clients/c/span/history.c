#include "clients/c/span/history.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

/* How long one group of participants may take to answer. A search is given the minimum even if the
 * call has less time left; otherwise a caller with short timeouts would never get past a move. */
#define PATIENCE_US     3000000u
#define PATIENCE_US_MIN 500000u

struct search {
    assent *db;
    struct read_call *call;
    struct read_config config;
    struct node_set asked;
    uint64_t deadline_us;     /* 0 until the search begins */
    char why[ERROR_TEXT_MAX]; /* The refusal of the current replicas. */
    void (*finished)(struct call *call);
    void *arg;
};

bool history_may_exist(const assent *db, const struct read_config *config)
{
    const struct cluster *cluster = handle_view(db)->cluster;
    const hlc_ts ts = config->watch.on ? config->watch.since : config->at;
    return config->where[0] == '\0' && !config->merge &&
           hlc_to_ms(ts) + cluster->retention_ms > clock_cluster_ms(&db->clock);
}

static void add_candidate(struct search *s, struct read_config *group, node_id node)
{
    if (group->replicas == REPLICAS_MAX || node_set_has(&s->asked, node))
        return;
    node_set_add(&s->asked, node);
    group->replica[group->replicas++] = node;
}

/* The replicas that the map lists as not in sync are the most likely ones, so they come first. */
static bool ask_next_group(struct search *s)
{
    const struct cluster *cluster = handle_view(s->db)->cluster;
    const uint64_t now_us = engine_time_us(s->db->engine);
    struct read_config group = s->config;
    if (s->deadline_us == 0)
        s->deadline_us = MAX(s->config.deadline_us, now_us + PATIENCE_US_MIN);
    group.once = true;
    group.replicas = 0;
    group.not_full = 0;
    group.watch.wait_ms = 0;
    group.watch.node = 0;
    group.deadline_us = MIN(s->deadline_us, now_us + PATIENCE_US);
    for (int i = 0; i < s->config.replicas; i++)
        if ((s->config.not_full >> i & 1) != 0)
            add_candidate(s, &group, s->config.replica[i]);
    for (int i = 0; i < cluster->nodes; i++)
        if (cluster->node[i].role == ROLE_PARTICIPANT)
            add_candidate(s, &group, cluster->node[i].id);
    if (group.replicas == 0 || now_us >= s->deadline_us)
        return false;
    engine_start_read(s->db->engine, s->call, &group);
    return true;
}

static void on_answer(struct call *call)
{
    struct search *s = call->arg;
    const bool lacking = call->status == ASSENT_PRUNED || call->status == ASSENT_BEHIND;
    if (lacking && s->why[0] == '\0')
        memcpy(s->why, call->why, sizeof s->why);
    if (lacking && !engine_is_closing(s->db->engine) && ask_next_group(s))
        return;
    if (lacking)
        memcpy(call->why, s->why, sizeof s->why);
    call->finished = s->finished;
    call->arg = s->arg;
    free(s);
    call->finished(call);
}

static struct search *search_new(assent *db, struct read_call *c, const struct read_config *config)
{
    struct search *s = xmalloc(sizeof *s);
    *s = (struct search){
        .db = db, .call = c, .config = *config, .finished = c->call.finished, .arg = c->call.arg};
    c->call.finished = on_answer;
    c->call.arg = s;
    return s;
}

void history_start(assent *db, struct read_call *c, const struct read_config *config)
{
    if (config->historic && history_may_exist(db, config))
        search_new(db, c, config);
    engine_start_read(db->engine, c, config);
}

void history_search(assent *db, struct read_call *c, const struct read_config *config)
{
    if (!ask_next_group(search_new(db, c, config)))
        engine_start_read(db->engine, c, config);
}
