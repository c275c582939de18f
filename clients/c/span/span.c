#include "clients/c/span/span.h"

#include <stdio.h>
#include <stdlib.h>

#include "clients/c/place.h"
#include "clients/c/span/history.h"
#include "clients/c/span/merge.h"
#include "clients/c/span/scan.h"

struct span {
    assent *db;
    struct read_call *call;
    struct read_config config;
    bool catching_up; /* A watch is reading the feed of a former replica. */
    void (*finished)(struct call *call);
    void *arg;
};

static void on_attempt(struct call *call);

static void attempt(struct span *s)
{
    s->call->call.finished = on_attempt;
    s->call->call.arg = s;
    if (s->config.replicas > 0)
        history_start(s->db, s->call, &s->config);
    else if (s->config.watch.on)
        merge_start(s->db, s->call, &s->config, MERGE_CURRENT);
    else
        scan_start(s->db, s->call, &s->config);
}

static void finish(struct span *s)
{
    struct call *call = &s->call->call;
    call->finished = s->finished;
    call->arg = s->arg;
    free(s);
    call->finished(call);
}

static void attempt_again(struct span *s)
{
    struct read_call *c = s->call;
    assent_list_free(c->list);
    c->list = NULL;
    c->call.status = place_span_again(handle_view(s->db), &s->config);
    if (c->call.status == ASSENT_OK) {
        attempt(s);
        return;
    }
    snprintf(c->call.why, sizeof c->call.why, "%s", assent_error());
    finish(s);
}

static void on_attempt(struct call *call)
{
    struct span *s = call->arg;
    struct read_call *c = s->call;
    const bool was_catching_up = s->catching_up, open = !engine_is_closing(s->db->engine);
    const bool replaced = call->status == ASSENT_WRONG_PLACEMENT &&
                          s->config.placed_by->cluster != handle_view(s->db)->cluster;
    const bool caught_up =
        was_catching_up && call->status == ASSENT_OK && assent_list_size(c->list) == 0;
    s->config.watch = c->read.watch;
    s->catching_up = call->status == ASSENT_BEHIND && !was_catching_up && !s->config.watch.feed &&
                     s->config.replicas > 0 && history_may_exist(s->db, &s->config);
    if (open && s->catching_up)
        merge_start(s->db, c, &s->config, MERGE_FORMER);
    else if (open && (replaced || caught_up))
        attempt_again(s);
    else
        finish(s);
}

void span_start(assent *db, struct read_call *c, const struct read_config *config)
{
    struct span *s = xmalloc(sizeof *s);
    *s = (struct span){
        .db = db, .call = c, .config = *config, .finished = c->call.finished, .arg = c->call.arg};
    attempt(s);
}
