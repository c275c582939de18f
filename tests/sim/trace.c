#include "tests/sim/trace.h"

#include "lib/protocol/sm.h"
#include "tests/lib/say.h"

static struct sim *listening;

static void on_move(const struct sm_table *table, const struct txid *about, int from, int to)
{
    fprintf(listening->out, "%14s%s %s %s -> %s\n", "", listening->at_work, sim_txid(about).text,
            sm_name(table, from), sm_name(table, to));
}

void trace_moves(struct sim *s)
{
    listening = s;
    sm_listener = s->out == NULL ? NULL : on_move;
}

static void name_node(void *arg, node_id id, char out[SAY_NAME_BYTES])
{
    snprintf(out, SAY_NAME_BYTES, "%s", net_end_of(arg, id)->name);
}

static void name_txid(void *arg, const struct txid *txid, char out[SAY_NAME_BYTES])
{
    (void)arg;
    snprintf(out, SAY_NAME_BYTES, "%s", sim_txid(txid).text);
}

void trace_message(struct net *n, const char *from, const char *to, const struct msg *m)
{
    if (n->sim->out != NULL) {
        say(&n->sim->instead, "%s > %s ", from, to);
        say_msg(&n->sim->instead, &(struct say_names){name_node, name_txid, n, true}, m);
    }
    if (msg_has_head(m->type))
        sim_say(n->sim, "%s > %s %s %s", from, to, msg_name(m->type), sim_txid(&m->head.txid).text);
    else
        sim_say(n->sim, "%s > %s %s", from, to, msg_name(m->type));
}

void trace_record(struct net_end *at, const struct record *r)
{
    struct sim *sim = at->net->sim;
    if (sim->out != NULL) {
        say(&sim->instead, "%s * ", at->name);
        say_record(&sim->instead, &(struct say_names){name_node, name_txid, at->net, true}, r);
    }
    sim_say(sim, "%s * %s %s", at->name, record_name(r->kind), sim_txid(&r->txid).text);
}
