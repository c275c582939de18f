/* Takes points in the ledger, from any participant that may believe that it is the owner. The
 * request number of each message is the index of its attempt. */
#include <sys/param.h>

#include "lib/wire/ops_codec.h"
#include "tests/sim/replacement/world.h"

#define PROBE_US 20000u
#define TAKE_US  150000u
#define LIMIT_MS 3000u

static void ask(struct node *n, uint64_t attempt, const struct point_request *request)
{
    struct writer value = {0};
    struct msg *m = msg_new(MSG_READ, NULL);
    point_request_write(&value, request);
    m->read.request = attempt;
    m->read.ops = ops_encode(&(struct op){.kind = OP_POINT,
                                          .key = bytes_of_text("database:db/"),
                                          .value = writer_view(&value)},
                             1);
    writer_free(&value);
    net_request(n, m);
}

static void repeat(struct world *w, const struct action *a, uint64_t after_us)
{
    struct action again = *a;
    if (--again.number > 0)
        sim_after(w, after_us, again);
}

void points_probe(struct world *w, const struct action *a)
{
    ask(&w->node[a->from], 0, &(struct point_request){.step = POINT_PROBE, .limit_ms = 500});
    repeat(w, a, PROBE_US);
}

void points_take(struct world *w, const struct action *a)
{
    ask(&w->node[a->from != 0 ? a->from : w->wanted.seat[below(w, SEATS)]], ++w->points,
        &(struct point_request){.step = POINT_HOLD, .limit_ms = LIMIT_MS});
    repeat(w, a, TAKE_US);
}

static void release(struct world *w, const struct action *a)
{
    w->point[a->number].commits_at_release = w->ledger_commits;
    ask(&w->node[a->from], a->number, &w->point[a->number].release);
}

/* Another database's clock can be ahead. An attempt that would have to drain is given up. */
static void capture(struct node *from, uint32_t attempt, const struct point_report *hold)
{
    struct world *w = from->w;
    const hlc_ts other = hlc_from_ms(wall_ms(w) + (below(w, 10) == 0 ? below(w, 4000) : 0));
    w->point[attempt] =
        (struct point){.release = {.step = POINT_RELEASE,
                                   .limit_ms = LIMIT_MS,
                                   .token = hold->token,
                                   .ts = hold->voted.len > 0 ? 0 : MAX(hold->clock, other)},
                       .commits = w->ledger_commits,
                       .torn = server_owes(from, false)};
    sim_after(w, below(w, below(w, 30) == 0 ? 2500000 : 3000),
              (struct action){.run = release, .from = from->id, .number = attempt});
}

static void confirm(struct world *w, const struct point *p)
{
    require(w, !p->torn, "a point lacks a committed part");
    require(w, p->commits == p->commits_at_release, "the ledger commits during a point");
    for (struct transfer *t = w->transfer; t < w->transfer + TRANSFERS; t++)
        if (t->ledger.committed_as == 0 || t->ledger.committed_as > p->commits)
            t->after = MAX(t->after, p->release.ts);
    w->confirmed_points++;
}

void points_hear(struct node *from, const struct msg_read_result *m)
{
    struct world *w = from->w;
    struct results results = {0};
    struct point_report report;
    const bool granted = m->status == ASSENT_OK &&
                         results_decode(m->results, &results) == ASSENT_OK &&
                         point_report_read(results.result->value, &report) && report.wait_us == 0;
    if (granted && m->request == 0)
        require(w, !server_owes(from, false),
                "a point is granted while a committed part is prepared");
    else if (granted && report.token != 0)
        capture(from, (uint32_t)m->request, &report);
    else if (granted && w->point[m->request].release.ts != 0)
        confirm(w, &w->point[m->request]);
    results_free(&results);
}
