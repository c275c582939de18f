#include "tests/lib/say.h"

#include <stdarg.h>
#include <stdio.h>

#include "coordinator/core/record.h"
#include "lib/protocol/majority.h"
#include "participant/core/record.h"

void say(struct writer *out, const char *format, ...)
{
    char line[512];
    va_list args;
    va_start(args, format);
    int n = vsnprintf(line, sizeof line, format, args);
    va_end(args);
    writer_raw(out, line, (size_t)n < sizeof line ? (size_t)n : sizeof line - 1);
}

static void say_node(struct writer *out, const struct say_names *names, node_id id)
{
    char name[SAY_NAME_BYTES];
    names->node(names->arg, id, name);
    say(out, "%s", name);
}

static void say_txid(struct writer *out, const struct say_names *names, const struct txid *txid)
{
    char name[SAY_NAME_BYTES];
    names->txid(names->arg, txid, name);
    say(out, " %s", name);
}

static void say_vote(struct writer *out, const struct vote *v)
{
    if (v->kind == VOTE_PREPARED)
        say(out, "prepared");
    else if (v->kind == VOTE_ABORTED)
        say(out, "aborted(%s)", assent_status_name(v->reason));
    else
        say(out, "-");
}

void say_outcome(struct writer *out, const struct outcome *o)
{
    if (o->kind == OUTCOME_COMMITTED)
        say(out, " committed");
    else if (o->kind == OUTCOME_ABORTED)
        say(out, " aborted(%s)", assent_status_name(o->reason));
}

static void say_ballot(struct writer *out, const struct say_names *names, struct ballot b)
{
    say(out, " b%u", b.round);
    if (b.round == 0)
        return;
    say(out, ".");
    say_node(out, names, b.node);
}

static void say_vote_of(struct writer *out, const struct say_names *names, node_id id,
                        const struct vote *vote)
{
    say(out, " ");
    say_node(out, names, id);
    say(out, "=");
    say_vote(out, vote);
}

static void say_votes(struct writer *out, const struct say_names *names,
                      const struct participants *p, const struct vote *votes)
{
    for (int i = 0; i < p->n; i++)
        if (votes[i].kind != VOTE_NONE)
            say_vote_of(out, names, p->id[i], &votes[i]);
}

static void say_whole_abort(struct writer *out, bool whole_abort)
{
    if (whole_abort)
        say(out, " whole-abort");
}

static void say_detail(struct writer *out, const struct say_names *names, const struct blob *detail)
{
    if (names->details && detail != NULL)
        say(out, ": %.*s", (int)detail->len, (const char *)detail->data);
}

static void say_promise(struct writer *out, const struct say_names *names,
                        const struct msg_promise *p)
{
    say_ballot(out, names, p->ballot);
    say_outcome(out, &p->outcome);
    if (p->forgotten)
        say(out, " forgotten");
    say_whole_abort(out, p->whole_abort);
    for (int i = 0; i < p->participants.n; i++) {
        if (p->accepted[i].vote.kind == VOTE_NONE)
            continue;
        say_vote_of(out, names, p->participants.id[i], &p->accepted[i].vote);
        say_ballot(out, names, p->accepted[i].ballot);
    }
}

static void say_read_result(struct writer *out, const struct msg_read_result *r)
{
    say(out, " %s", assent_status_name(r->status));
    if (r->stale_us == STALE_UNKNOWN)
        say(out, " may be old");
    else if (r->stale_us > 0)
        say(out, " at most %u ms old", (r->stale_us + 999) / 1000);
}

/* The results of a resource whose values are text are shown. */
static void say_watch_result(struct writer *out, const struct msg_watch_result *r)
{
    say(out, " %s", assent_status_name(r->status));
    for (uint32_t i = 0; r->results != NULL && i < r->results->len; i++)
        if (r->results->data[i] < ' ' || r->results->data[i] > '~')
            return;
    if (r->results != NULL)
        say(out, " %.*s", (int)r->results->len, (const char *)r->results->data);
}

static void say_txids(struct writer *out, const struct say_names *names, const struct txid *txid,
                      uint16_t n)
{
    for (uint16_t i = 0; names->details && i < n; i++)
        say_txid(out, names, &txid[i]);
}

static void say_needs(struct writer *out, const struct say_names *names, const struct blob *needs)
{
    const struct node_set standbys = needs_standbys(blob_bytes(needs));
    if (needs != NULL)
        say(out, " standbys");
    for (node_id id = 1; needs != NULL && id <= NODES_MAX; id++) {
        if (!node_set_has(&standbys, id))
            continue;
        say(out, " ");
        say_node(out, names, id);
    }
}

/* The messages between the members of a majority prefix. */
static void say_members(struct writer *out, const struct say_names *names, const struct msg *m)
{
    struct reader r = reader_of(blob_bytes(m->members.body));
    struct standing standing;
    struct collect collect;
    struct kept_commit commit;
    if (!names->details)
        return;
    while (m->type == MSG_STANDING && standing_read(&r, &standing))
        say(out, " [term %u position %llx copied %llx cleared %u]", standing.term,
            (unsigned long long)standing.position, (unsigned long long)standing.copied,
            standing.cleared);
    if ((m->type == MSG_COLLECT || m->type == MSG_COLLECTED) && collect_read(&r, &collect))
        say(out, " term %u after %llx position %llx%s", collect.term,
            (unsigned long long)collect.after.ts, (unsigned long long)collect.position,
            collect.more ? " more" : "");
    while (m->type == MSG_COLLECTED && kept_commit_read(&r, &commit))
        say_txid(out, names, &commit.id.txid);
    while ((m->type == MSG_SECURE || m->type == MSG_SECURED) && commit_id_read(&r, &commit.id))
        say_txid(out, names, &commit.id.txid);
}

static void say_replication(struct writer *out, const struct say_names *names, const struct msg *m)
{
    switch (m->type) {
    case MSG_FILL_ASK:
    case MSG_FOLLOW_ASK:
        if (names->details)
            say(out, " prefix %u after %llx", m->fill_ask.placement,
                (unsigned long long)m->fill_ask.from);
        break;
    case MSG_FILL:
    case MSG_FOLLOWED:
        if (names->details)
            say(out, " %s up to %llx, %zu bytes", assent_status_name(m->fill.status),
                (unsigned long long)m->fill.to, blob_bytes(m->fill.rows).len);
        break;
    case MSG_STANDING:
    case MSG_COLLECT:
    case MSG_COLLECTED:
    case MSG_SECURE:
    case MSG_SECURED:
        say_members(out, names, m);
        break;
    default:
        break;
    }
}

static void say_fields(struct writer *out, const struct say_names *names, const struct msg *m)
{
    switch (m->type) {
    case MSG_COMMIT:
        say_needs(out, names, m->commit.needs);
        break;
    case MSG_PREPARE:
        say(out, " pin=%u%s%s", m->prepare.pin, m->prepare.refuse ? " refuse" : "",
            m->prepare.one_phase ? " one-phase" : "");
        say(out, "%s", m->prepare.has_standbys ? " with-standbys" : "");
        break;
    case MSG_VOTE:
        say(out, " ");
        say_vote(out, &m->vote.vote);
        say(out, "%s", m->vote.one_phase ? " one-phase" : "");
        say_needs(out, names, m->vote.needs);
        say_detail(out, names, m->vote.detail);
        break;
    case MSG_ACCEPTED:
        say_ballot(out, names, m->accepted.ballot);
        say_whole_abort(out, m->accepted.whole_abort);
        say_votes(out, names, &m->accepted.participants, m->accepted.votes);
        break;
    case MSG_REJECTED:
        say_ballot(out, names, m->rejected.ballot);
        say(out, " promised");
        say_ballot(out, names, m->rejected.promised);
        break;
    case MSG_DECIDE:
        say_outcome(out, &m->decide.outcome);
        break;
    case MSG_PROMISE_ASK:
        say_ballot(out, names, m->promise_ask.ballot);
        break;
    case MSG_PROMISE:
        say_promise(out, names, &m->promise);
        break;
    case MSG_PROPOSE:
        say_ballot(out, names, m->propose.ballot);
        say_whole_abort(out, m->propose.whole_abort);
        say_votes(out, names, &m->propose.participants, m->propose.votes);
        break;
    case MSG_RESULT:
        say(out, " %s", assent_status_name(m->result.status));
        say_detail(out, names, m->result.detail);
        break;
    case MSG_DOUBTS:
        say(out, " %s", assent_status_name(m->doubts.status));
        break;
    case MSG_READ_RESULT:
        say_read_result(out, &m->read_result);
        break;
    case MSG_WATCH_RESULT:
        say_watch_result(out, &m->watch_result);
        break;
    case MSG_SETTLED:
        say(out, " %u", m->settled.n);
        say_txids(out, names, m->settled.txid, m->settled.n);
        break;
    case MSG_SETTLE_ASK:
        say_txids(out, names, m->settle_ask.txid, m->settle_ask.n);
        break;
    case MSG_FORGET:
        for (uint16_t i = 0; names->details && i < m->forget.n; i++)
            say_txid(out, names, &m->forget.entry[i].txid);
        break;
    default:
        say_replication(out, names, m);
        break;
    }
}

void say_msg(struct writer *out, const struct say_names *names, const struct msg *m)
{
    say(out, "%s", msg_name(m->type));
    if (msg_has_head(m->type))
        say_txid(out, names, &m->head.txid);
    say_fields(out, names, m);
}

void say_record(struct writer *out, const struct say_names *names, const struct record *r)
{
    struct acceptor_record a;
    struct outcome outcome;
    say(out, "%s", record_name(r->kind));
    if (r->kind >= RECORD_ACCEPT)
        say_txid(out, names, &r->txid);
    if ((r->kind == RECORD_ACCEPT || r->kind == RECORD_PROMISE) &&
        acceptor_record_decode(blob_bytes(r->body), &a)) {
        if (a.promised.round > 0)
            say_ballot(out, names, a.promised);
        say_whole_abort(out, a.whole_abort);
        for (int i = 0; i < a.participants.n; i++)
            if (a.accepted[i].vote.kind != VOTE_NONE)
                say_vote_of(out, names, a.participants.id[i], &a.accepted[i].vote);
    }
    if (r->kind == RECORD_FINISHED && finished_record_decode(r, &outcome))
        say_outcome(out, &outcome);
    if (r->kind == RECORD_ABORTED)
        say(out, " (%s)", assent_status_name(aborted_record_decode(blob_bytes(r->body))));
}
