/*   T2  A member answers when it has the successor's map, and knows the outcome of every earlier
 *       transaction that it keeps or has prepared. */
#include "participant/core/majority/collect.h"

#include "lib/protocol/health.h"
#include "participant/core/participant.h"

void collect_message(struct participant *p, const struct event *e)
{
    struct reader r = reader_of(blob_bytes(e->msg->members.body));
    struct collect ask;
    struct replica_set *s = collect_read(&r, &ask) ? set_find(p, ask.id) : NULL;
    if (s == NULL || ask.term < s->term)
        return;
    s->collector = e->from.node;
    s->collect = ask;
    collect_answer(p, s);
}

void collect_answer(struct participant *p, struct replica_set *s)
{
    if (s->collector == 0 || s->collect.term != s->term || set_is_ending(p, s) ||
        !kept_is_resolved(p, s))
        return;
    /* The successor would have to copy up to this member's position, from a disk that hangs. */
    bool stalled = p->vitals.log_wait_us >= HEALTH_STALLED_US;
    if (MUTANT(STALLED_MEMBER_ANSWERS))
        stalled = false;
    if (stalled)
        return;
    struct commit_list commits = {.after = s->collect.after};
    struct collect head = s->collect;
    struct writer body = {0}, w = {0};
    size_t told = 0;
    kept_each_commit(p, s, commit_list_add, &commits);
    commit_list_sort(&commits);
    while (told < commits.n && body.len < COLLECTED_BYTES)
        commit_list_write(&body, &commits, told++);
    set_advance(p, s);
    head.more = told < commits.n;
    head.position = s->position;
    if (MUTANT(COPYING_HAS_NO_POSITION) && !fill_follows(p, s->placement))
        head.position = 0;
    collect_write(&w, &head);
    struct msg *m = msg_new(MSG_COLLECTED, NULL);
    m->members.body = blob_join(writer_view(&w), writer_view(&body));
    participant_send(p, s->collector, m);
    s->collector = 0;
    writer_free(&w);
    writer_free(&body);
    commit_list_free(&commits);
}
