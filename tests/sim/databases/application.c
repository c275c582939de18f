/* The applications. They send statements and calls, or run blocks: a block gets a name, prepares
 * its branch, and sends the commit request after the prepare or while that is still running. */
#include "tests/sim/databases/payments.h"

struct sql_id application_id(int caller, const char *body)
{
    struct sql_id id = {.keep_ms = KEEP_MS};
    id.is_brief = caller >= 0 && caller < ids.payments && ids.payment[caller].generated;
    snprintf(id.hash, sizeof id.hash, "%026x000000", (unsigned)caller);
    snprintf(id.body, sizeof id.body, "%s", body);
    return id;
}

node_id application_owner(struct client *c)
{
    const struct chosen *chosen = oracle_chosen(rig.oracle);
    const struct machine *m = rig_machine((node_id)(1 + below(bed.layout.coordinators)));
    const uint32_t number =
        fault(1) ? chosen_held(chosen, m->self->id) : chosen_newest(chosen)->number;
    if (number > client_view(c)->map->number && rig.net.cut[m->end.index][c->end.index] == 0)
        client_tell(c, &(struct view){.map = chosen_map(chosen, number)});
    return view_successor(client_view(c), FIRST_OWNER);
}

struct attempt *application_attempt(struct part *branch)
{
    assert(world.attempts < ATTEMPTS_MAX);
    struct attempt *a = &world.attempt[world.attempts++];
    a->share[SHOP].attempt = a;
    a->share[LEDGER] = (struct share){a, {branch}, .kind = branch == NULL ? UNUSED : BRANCH};
    a->body = BODY;
    a->timeout_us = has(POINTS)  ? 400000
                    : has(FLAKY) ? 8 * SECOND_US
                                 : 500000 + below(3 * SECOND_US);
    return a;
}

static void name_part(struct part *part, node_id owner, struct txid id)
{
    part->id = id;
    part->node = part->side == SHOP ? SHOP_NODE : owner;
    part->txn =
        server_txn(&bed.server[part->side], sql_name_of(rig.cluster->id, part->node, &id).text);
    part->txn->arg = part;
}

/* Statements get their name when they are sent. Some blocks have missed every takeover. */
struct part *application_add(struct attempt *a, enum side side, enum share_kind kind, int caller,
                             bool tagged)
{
    struct share *s = &a->share[side];
    struct client *c = &world.client[below(COORDINATORS)];
    struct part *part = &world.part[world.parts++];
    *part = (struct part){.txn = server_txn(&bed.server[side], "unnamed"),
                          .share = s,
                          .caller = caller,
                          .side = side,
                          .tagged = tagged};
    part->jammed_until_us = has(FLAKY) && side == LEDGER && fault(30) ? NOW_US + 75 * SECOND_US : 0;
    s->kind = kind;
    s->part[s->part[0] != NULL] = part;
    if (kind != BRANCH)
        return part;
    node_id owner = application_owner(c);
    if (has(STANDBYS) && (has(CALM) ? one_in(4) : fault(has(BOUNCES) ? 2 : 12)))
        owner = cluster_node_named(client_view(c)->cluster, "ledger")->id;
    name_part(part, owner,
              sql_branch_id(WALL_MS, s->part[1] == part ? BRANCH_MS / 2 : 0, below(UINT64_MAX)));
    return part;
}

/* In MariaDB, an application writes the journal itself. Without that, its branch has no proof. */
void application_prepare(void *part)
{
    struct part *p = part;
    struct server_model *server = &bed.server[p->side];
    const struct sql_id id = application_id(p->caller, "");
    const struct sql_id_row row = sql_id_row(&id, p->node, &p->id);
    const bool writes = server->flavour == SERVER_MARIADB && !(has(STANDBYS) && fault(3));
    p->lacks_proof = server->flavour == SERVER_MARIADB && !writes;
    server_prepare(server, p->txn->name.text, writes, writes && p->tagged ? &row : NULL);
}

static struct blob *encode(const struct share *s, enum side side, const struct map *map)
{
    const bool calls = bed.server[side].flavour == SERVER_SERVICE;
    struct writer sql = {0};
    struct sql_key key[2];
    uint8_t value[2][SQL_BRANCH_VALUE_BYTES_MAX];
    struct op op[2] = {[1] = {.kind = OP_GUARD, .key = bytes_of_text("g")}};
    uint32_t n = 0;
    sql_statement_write(
        &sql, bytes_of_text(s->kind == HOT_ROW ? "UPDATE t SET n = 1 WHERE id = 7" : "SELECT 1"),
        has(FLAKY) && fault(12) ? 0 : 1, NULL, 0);
    EACH_PART_OF (part, s) {
        const struct sql_id id = application_id(part->caller, s->attempt->body);
        key[n] =
            sql_key_mark(testbed_key(side, part->tagged && (n == 0 || s->grouped) ? &id : NULL),
                         s->grouped ? SQL_MARK_GROUP : "");
        key[n] = sql_key_mark(key[n], s->attempt->marked ? SQL_MARK_REPEATS : "");
        if (s->is_outer && n == 0)
            key[n] = sql_key_mark_after(key[n], side == SHOP ? LEDGER : SHOP);
        const bool adopted = s->kind == BRANCH && (part->node != voter_of(s) ||
                                                   map_fences_name(map, part->node, &part->id));
        op[n].kind = calls ? OP_CALL : s->kind == BRANCH ? OP_BRANCH : OP_SQL;
        op[n].key = bytes_of_text(key[n].text);
        op[n].value = op[n].kind == OP_SQL
                          ? writer_view(&sql)
                          : sql_branch_value(&part->id, adopted ? part->node : 0, value[n]);
        n++;
    }
    struct blob *ops = ops_encode(op, s->kind == GUARDED ? 2 : n);
    writer_free(&sql);
    return ops;
}

/* A guard can delay a PREPARE, which a block's branches never need. */
static bool can_be_ordered(const struct attempt *a)
{
    for (const struct share *s = a->share; s < a->share + SIDES; s++)
        if (s->kind == UNUSED || s->kind == GUARDED)
            return false;
    return true;
}

void application_send(struct attempt *a, struct client *c, void (*done)(struct call *), void *arg)
{
    const node_id owner = application_owner(c);
    a->txid = txid_make(WALL_MS, 0, below(UINT64_MAX));
    a->late = false;
    a->share[a->txid.b[TXID_BYTES - 1] % SIDES].is_outer = has(ORDERED) && can_be_ordered(a);
    for (enum side side = 0; side < SIDES; side++) {
        const struct share *s = &a->share[side];
        if (s->kind == UNUSED)
            continue;
        if (s->kind != BRANCH)
            name_part(s->part[0], owner, a->txid);
        sim_say(&rig.sim, "%s has %s", sim_txid(&a->txid).text, s->part[0]->txn->name.text);
        const bool follows = has(STANDBYS) && side == LEDGER;
        a->participants.id[a->participants.n++] = follows ? owner : s->part[0]->node;
        a->ops[a->participants.n - 1] = encode(s, side, client_view(c)->map);
    }
    client_commit_encoded(c,
                          (struct pursuit_config){.head.txid = a->txid,
                                                  .deadline_us = NOW_US + a->timeout_us,
                                                  .priority_ms = WALL_MS - below(1000),
                                                  .participants = &a->participants,
                                                  .ops = a->ops},
                          done, arg);
}

static void submit_again(void *branch)
{
    struct part *part = branch;
    if (world.attempts >= ATTEMPTS_MAX / 4 - 2 * PAYMENTS - STRIKES * 10 || !fault(1))
        return;
    struct attempt *again = application_attempt(part);
    again->marked = !one_in(3);
    application_add(again, SHOP, PLAIN, part->caller, has(SABOTAGE));
    application_commit(again);
}

/* The members of an aborted group return alone. With standbys, any branch may return, even if an
 * owner is still trying to roll it back. */
static void on_result(struct call *call)
{
    const struct share *s = &((struct attempt *)call->arg)->share[LEDGER];
    world.refusals += call->pursuit.status == ASSENT_OVERLOADED;
    EACH_PART_OF (part, s) {
        if (has(FLAKY))
            questions_ask(part);
        if (has(STANDBYS) && s->kind == BRANCH && !s->grouped &&
            call->pursuit.status != ASSENT_OK && !one_in(4))
            testbed_after(below(one_in(2) ? 50000 : 3 * SECOND_US), submit_again, part);
        if (!s->grouped || outcome_of(s) != OUTCOME_ABORTED || fault(6))
            continue;
        struct attempt *again = application_attempt(part);
        again->repeats = true;
        application_add(again, SHOP, PLAIN, part->caller, has(SABOTAGE));
        application_commit(again);
    }
}

void application_commit(void *attempt)
{
    application_send(attempt, &world.client[below(COORDINATORS)], on_result, attempt);
}

static void end_block(void *attempt)
{
    struct attempt *a = attempt;
    for (const struct share *s = a->share; s < a->share + SIDES; s++) {
        EACH_PART_OF (part, s) {
            part->txn->preparing = s->kind == BRANCH && one_in(2);
            if (s->kind == BRANCH && one_in(3))
                testbed_after(has(FLAKY) ? below(2 * SECOND_US) : latency_us(), application_prepare,
                              part);
            else if (s->kind == BRANCH)
                application_prepare(part);
        }
    }
    a->late = a->share[LEDGER].kind == BRANCH && !has(POINTS) && fault(6);
    if (!a->late)
        testbed_after(a->share[LEDGER].kind == BRANCH && has(STANDBYS) &&
                              fault(has(BOUNCES) ? 2 : 4)
                          ? below(3 * SECOND_US)
                          : latency_us(),
                      application_commit, a);
}

static enum share_kind any_kind(void)
{
    return one_in(2) ? world.usual : PLAIN + (unsigned)below(has(POINTS) ? 4 : 3);
}

/* Every receipt is lost, so the ledger alone has to refuse a repeated id. Its journal has no row
 * for a part that was rolled back by hand, so with sabotage the shop gets the id too. */
static void begin(void *unused)
{
    (void)unused;
    struct attempt *a = application_attempt(NULL);
    struct share *s = &a->share[LEDGER];
    const bool shares_id = has(FLAKY) ? one_in(2) : has(STANDBYS) && !has(UNNAMED) && fault(4);
    const int caller = shares_id ? (int)below(SHARED_IDS) : SHARED_IDS + 2 * world.attempts;
    const bool tagged = !has(POINTS) && !(has(FLAKY) && one_in(8));
    const uint64_t omitted = has(ONE_OWNER) ? below(6) : SIDES;
    if (omitted != SHOP)
        application_add(a, SHOP, has(POINTS) ? any_kind() : PLAIN, caller, has(SABOTAGE));
    if (omitted != LEDGER || has(FLAKY))
        application_add(a, LEDGER, has(SERVICE) ? PLAIN : any_kind(), caller, tagged);
    s->grouped = s->kind == BRANCH && tagged && one_in(3);
    a->marked = has(STANDBYS) && s->kind == BRANCH && one_in(2);
    if (has(FLAKY) && s->kind == BRANCH && (s->grouped || one_in(4)))
        application_add(a, LEDGER, BRANCH, caller + s->grouped, tagged);
    testbed_after(!has(ONE_OWNER) && fault(12) ? below(5 * SECOND_US) : 0, end_block, a);
}

void application_burst(uint64_t from_us, uint64_t for_us, uint64_t n)
{
    while (n-- > 0)
        testbed_after(from_us + below(for_us), has(GATEWAYS) ? callers_begin : begin, NULL);
}
