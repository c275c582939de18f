/* Empties a database of prepared transactions, while the cluster file says `drained` or has a URL
 * that the connections do not use yet. The file is the only durable state of a drain.
 *
 *   R1  During a drain, no new part gets a prepared vote. Its branches are rolled back.
 *   R2  A drain is complete once there has been neither a part nor an orphan for QUIET_US under
 *       one cluster file, because a resume and a new drain can both fall between two surveys.
 *   R3  The connections move only when the old server has nothing left to finish, or is lost. */
#include "participant/database/adapter/part.h"

/* Applications go on preparing under the names that they have already got. */
#define QUIET_US 2000000u
#define LOST_US  5000000u

static struct drain_order order_of(const struct adapter *l)
{
    return l->host.drain == NULL ? (struct drain_order){0} : l->host.drain(l->host.arg);
}

static uint32_t file_of(const struct adapter *l)
{
    const struct map *map = adapter_map(l);
    return map == NULL ? 0 : map->described;
}

bool drain_is_active(const struct adapter *l)
{
    const struct drain_order order = order_of(l);
    return order.drained || order.moves;
}

bool drain_awaits_move(const struct adapter *l)
{
    return order_of(l).moves;
}

bool drain_refuses(struct adapter *l, struct part *p)
{
    if (MUTANT(DRAIN_ADMITS_BRANCHES) && p->job->branch)
        return false;
    p->turned_away = drain_is_active(l);
    if (p->job->branch || !p->turned_away)
        l->drain.quiet_us = 0;
    if (p->turned_away)
        job_fail(p->job, ASSENT_UNREACHABLE, "%s",
                 order_of(l).drained ? SQL_DRAINED : "the database is moving to a new URL");
    return p->turned_away;
}

/* Another participant can share the server. A move waits only for orphans that will go away, and
 * not for those that applications have just prepared. */
static uint32_t count_unfinished(struct adapter *l, bool for_move)
{
    uint32_t n = 0;
    for (const struct part *p = l->parts; p != NULL; p = p->hh.next)
        n += !for_move || !p->turned_away;
    if (MUTANT(DRAIN_IGNORES_ORPHANS))
        return n;
    for (const struct stray *s = l->strays; s != NULL; s = s->hh.next)
        n += (s->node == l->config.self || s->inherited) &&
             (!for_move || (s->why == NULL && (s->inherited || s->since_us < l->now_us)));
    return n;
}

/* A server that has not answered since this start gets no time. */
static bool may_move(struct adapter *l, bool answers)
{
    if (MUTANT(DRAIN_MOVES_AT_ONCE))
        return true;
    if (answers)
        return count_unfinished(l, true) == 0;
    return l->drain.answered_us == 0 || l->now_us - l->drain.answered_us >= LOST_US;
}

void drain_surveyed(struct adapter *l)
{
    struct drain *d = &l->drain;
    const struct drain_order order = order_of(l);
    const bool answers = l->surveyed->status == ASSENT_OK && !l->fence.up;
    if (answers)
        d->answered_us = l->now_us;
    if (!order.drained || order.moves || !answers || !is_owner(l) || count_unfinished(l, false) > 0)
        d->quiet_us = 0;
    else if (d->quiet_us == 0 || d->file != file_of(l))
        d->quiet_us = l->now_us;
    d->file = file_of(l);
    if (!order.moves || !may_move(l, answers))
        return;
    l->host.move(l->host.arg);
    l->host.warn(l->host.arg, "database.moved", "the participant now uses the database's new URL");
    d->answered_us = 0;
    l->fence.inspected = 0;
    survey_hasten(l);
}

bool adapter_is_drained(const struct adapter *l)
{
    return order_of(l).drained && l->drain.quiet_us != 0 && l->drain.file == file_of(l) &&
           l->drain.answered_us - l->drain.quiet_us >= QUIET_US;
}

void drain_status(const struct adapter *l, struct writer *text, int *warnings)
{
    const struct drain_order order = order_of(l);
    writer_format(text, "database_draining %d\ndatabase_drained %d\n", drain_is_active(l),
                  adapter_is_drained(l));
    if (order.moves)
        adapter_warning(text, warnings,
                        "the database has a new URL, and refuses transactions until those at the "
                        "old one have ended");
    if (order.drained && is_owner(l))
        adapter_warning(text, warnings,
                        "the database is drained%s, and refuses transactions until you run 'assent "
                        "database resume'",
                        adapter_is_drained(l) ? "" : " but may still have prepared transactions");
}
