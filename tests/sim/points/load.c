/* The applications and the coordinators of the transactions. */
#include <sys/param.h>

#include "lib/wire/ops_codec.h"
#include "tests/sim/points/world.h"

#define TIMEOUT_MS 400u /* It exceeds the limit, so that an abort does not hide a stuck drain. */
#define RESEND_US  50000u

static void send_prepare(struct database *db, const struct txn *t)
{
    const struct share *s = &t->share[db->index];
    const struct sql_key key = sql_key_of("db");
    const char *text = s->kind == HOT_ROW ? "UPDATE t SET n = 1 WHERE id = 7" : "SELECT 1";
    struct writer statement = {0};
    sql_statement_write(&statement, bytes_of_text(text), 1, NULL, 0);
    const struct op op[] = {
        {.kind = s->kind >= BRANCH ? OP_BRANCH : OP_SQL,
         .key = bytes_of_text(key.text),
         .value = s->kind >= BRANCH ? bytes_of(s->id.b, TXID_BYTES) : writer_view(&statement)},
        {.kind = OP_GUARD, .key = bytes_of_text("g")}};
    struct msg *m = msg_new(MSG_PREPARE, &t->head);
    m->prepare = (struct msg_prepare){.participants = t->participants,
                                      .priority_ms = t->priority_ms,
                                      .time_left_ms = TIMEOUT_MS,
                                      .pin = s->pin,
                                      .ops = ops_encode(op, s->kind == GUARDED ? 2 : 1)};
    writer_free(&statement);
    sim_send_to(db, m);
}

static void send_decision(struct database *db, const struct txn *t)
{
    struct msg *m = msg_new(MSG_DECIDE, &t->head);
    m->decide = (struct msg_decide){t->outcome, t->participants};
    sim_send_to(db, m);
}

/* Returns false once every participant has acknowledged the outcome. */
static bool send_all(struct world *w, struct txn *t)
{
    bool open = false;
    for (int d = 0; d < DATABASES; d++) {
        if (t->share[d].kind == UNUSED || t->share[d].settled)
            continue;
        open = true;
        t->open_ms = wall_ms(w);
        if (t->outcome.kind != OUTCOME_NONE)
            send_decision(&w->db[d], t);
        else if (t->share[d].vote.kind == VOTE_NONE)
            send_prepare(&w->db[d], t);
    }
    return open;
}

static void resend(struct world *w, const struct action *a)
{
    if (a->txn->outcome.kind == OUTCOME_NONE && (w->now_us >= a->txn->deadline_us || fault(w, 30)))
        a->txn->outcome = (struct outcome){OUTCOME_ABORTED, 0, ASSENT_TIMED_OUT};
    if (send_all(w, a->txn))
        sim_after(w, RESEND_US, (struct action){.run = resend, .txn = a->txn});
}

void load_begin(struct world *w, const struct action *a)
{
    static const uint8_t cluster[SQL_CLUSTER_BYTES];
    struct txn *t = a->txn;
    const int unused = (int)below(w, 6);
    t->head = (struct tx_head){txid_make(wall_ms(w), 0, prng_u64(&w->prng)), {HOME, 1}, 1, 0};
    t->deadline_us = w->now_us + TIMEOUT_MS * UINT64_C(1000);
    t->priority_ms = wall_ms(w) - below(w, 1000);
    for (int d = 0; d < DATABASES; d++) {
        struct share *s = &t->share[d];
        const node_id node = (node_id)(FIRST_NODE + d);
        if (d == unused)
            continue;
        t->participants.id[t->participants.n++] = node;
        s->kind =
            below(w, 2) == 0 ? w->usual : (enum share_kind)(PLAIN + below(w, SHARE_KINDS - PLAIN));
        s->id = s->kind >= BRANCH ? txid_make(wall_ms(w), SQL_BRANCH_ROUTE, prng_u64(&w->prng))
                                  : t->head.txid;
        s->state = s->kind >= BRANCH ? PREPARED : ABSENT;
        s->name = sql_name_of(cluster, node, &s->id);
        s->pin = w->db[d].incarnation;
    }
    resend(w, a);
}

static void count_votes(struct world *w, struct txn *t)
{
    /* Some transactions also write keys, at a participant whose clock is ahead. */
    hlc_ts ts = below(w, 3) == 0 ? hlc_from_ms(wall_ms(w) + below(w, 2000)) : 0;
    int prepared = 0;
    for (const struct share *s = t->share; s < t->share + DATABASES; s++) {
        prepared += s->vote.kind == VOTE_PREPARED;
        ts = MAX(ts, s->vote.prepare_ts);
        if (s->vote.kind == VOTE_ABORTED)
            t->outcome = (struct outcome){OUTCOME_ABORTED, 0, s->vote.reason};
    }
    if (prepared == t->participants.n)
        t->outcome = (struct outcome){OUTCOME_COMMITTED, ts, ASSENT_OK};
    if (t->outcome.kind != OUTCOME_NONE)
        send_all(w, t);
}

void load_receive(struct world *w, const struct action *a)
{
    const struct msg *m = a->msg;
    for (struct txn *t = w->txn; t < w->txn + TXNS; t++) {
        struct share *s = &t->share[a->db->index];
        if (!txid_equal(&t->head.txid, &m->head.txid))
            continue;
        s->settled |= m->type == MSG_DECIDED;
        if (m->type == MSG_VOTE && t->outcome.kind == OUTCOME_NONE) {
            s->vote = m->vote.vote;
            count_votes(w, t);
        }
    }
}
