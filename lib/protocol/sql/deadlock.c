#include "lib/protocol/sql/deadlock.h"

#include <sys/param.h>

#include "lib/base/mutant.h"

struct edge {
    struct txid waiter, holder;
    int64_t began_us; /* The wait had begun this long before the search. */
    node_id database;
    bool followed[2]; /* The index is the member `has_crossed` of a path. */
};

struct path {
    const struct edge *last;
    bool has_crossed; /* It has waits in more than one database. */
};

uint64_t deadlock_add(struct deadlock_search *s, node_id database, struct bytes answer,
                      uint64_t elapsed_us)
{
    struct reader r = reader_of(answer);
    const struct waits_answer head = waits_answer_read(&r);
    const size_t before = s->edges.len;
    while (!r.bad && r.rest.len > 0) {
        const struct waits_edge read = waits_edge_read(&r);
        const struct edge edge = {read.waiter, read.holder,
                                  .began_us = (int64_t)read.first_seen_us - (int64_t)elapsed_us,
                                  .database = database};
        writer_raw(&s->edges, &edge, sizeof edge);
    }
    if (r.bad) {
        s->edges.len = before;
        return 0;
    }
    s->may_wait |= head.may_wait;
    s->may_hold |= head.may_hold;
    if (s->edges.len > before)
        s->last_seen_us = MAX(s->last_seen_us, head.last_seen_us);
    return head.stamp;
}

static int by_waiter(const void *a, const void *b)
{
    return txid_compare(&((const struct edge *)a)->waiter, &((const struct edge *)b)->waiter);
}

/* Returns the index of the vertex's first edge, or of the place that it would have. */
static size_t first_edge(const struct edge *edge, size_t n, const struct txid *waiter)
{
    size_t low = 0;
    for (size_t high = n; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (txid_compare(&edge[middle].waiter, waiter) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* The instant of L3 is last_seen_us before the search. No wait had ended by then. */
static bool counts(const struct deadlock_search *s, const struct edge *edge)
{
    const bool is_younger =
        waits_is_block(&edge->holder) && txid_compare(&edge->holder, &s->block) > 0;
    return (edge->began_us >= s->last_seen_us || MUTANT(DEADLOCK_NOT_CONFIRMED)) &&
           (!is_younger || MUTANT(DEADLOCK_ANY_VICTIM));
}

static bool begins_cycle(const struct deadlock_search *s, struct edge *edge, size_t n,
                         const struct edge *start)
{
    struct path *open = xcalloc(2 * n + 1, sizeof *open);
    size_t paths = 0;
    bool found = false;
    for (size_t i = 0; i < n; i++)
        edge[i].followed[0] = edge[i].followed[1] = false;
    open[paths++] = (struct path){start, MUTANT(DEADLOCK_IN_ONE_DATABASE)};
    while (paths > 0 && !found) {
        const struct path path = open[--paths];
        const struct txid *end = &path.last->holder;
        if (txid_equal(end, &s->block)) {
            found = path.has_crossed;
            continue;
        }
        for (size_t i = first_edge(edge, n, end); i < n && txid_equal(&edge[i].waiter, end); i++) {
            const bool has_crossed = path.has_crossed || edge[i].database != start->database;
            if (!edge[i].followed[has_crossed] && counts(s, &edge[i]))
                open[paths++] = (struct path){&edge[i], has_crossed};
            edge[i].followed[has_crossed] = true;
        }
    }
    free(open);
    return found;
}

node_id deadlock_find(struct deadlock_search *s)
{
    struct edge *edge = (struct edge *)s->edges.data;
    const size_t n = s->edges.len / sizeof *edge;
    if (n > 0)
        qsort(edge, n, sizeof *edge, by_waiter);
    for (size_t i = first_edge(edge, n, &s->block); i < n && txid_equal(&edge[i].waiter, &s->block);
         i++)
        if (counts(s, &edge[i]) && begins_cycle(s, edge, n, &edge[i]))
            return edge[i].database;
    return 0;
}

bool deadlock_is_possible(const struct deadlock_search *s)
{
    return s->may_wait && s->may_hold;
}

uint32_t deadlock_pause_ms(const struct deadlock_search *s)
{
    return deadlock_is_possible(s) ? 150 : s->may_wait || s->may_hold ? 400 : 1000;
}

void deadlock_free(struct deadlock_search *s)
{
    writer_free(&s->edges);
}
