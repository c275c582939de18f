/* A bank over databases and Assent's own keys: the accounts are dealt out to all of them in turn.
 * Each has a guard, so that transfers and reads of all accounts are serializable as over keys.
 * Guards do not cover branches, so where transfers use those, reads also lock their rows.
 * Row locks do not order commit timestamps, so these transfers and reads also share one key. */
#include "chaos/application/deployment.h"
#include "chaos/workload/load_work.h"

#include <inttypes.h>

#include "lib/base/number.h"

#define ACCOUNTS_MAX  200
#define AMOUNT_MAX    40
#define READ_ONE_IN   8
#define BRANCH_ONE_IN 4
#define BRANCH_MS     2000

static int sql_keys_most(const struct load *l)
{
    (void)l;
    return ACCOUNTS_MAX;
}

/* The places are the keys, and each database of the command line or of the scenario. */
static int places_of(const struct load *l)
{
    return l->all->site->scenario->databases + l->all->site->scenario->servers + 1;
}

/* NULL: it is a key. The participants for the command line's are the last of the first nodes. */
static const char *database_of(const struct load *l, int64_t account)
{
    const struct site *s = l->all->site;
    int64_t turn = account % places_of(l);
    return turn == 0               ? NULL
           : s->deployment != NULL ? s->scenario->server[s->scenario->servers - turn].name
                                   : s->cluster->node[s->first - turn].name;
}

static struct load_key key_of(const struct load *l, int64_t account)
{
    return load_key_at(l, (int)account / places_of(l), "account", account);
}

static struct load_key branch_counter(const struct load *l)
{
    return load_key_everywhere(l, "branches", ACCOUNTS_MAX);
}

/* The row's number stands between the two texts. */
static void add_statement(const struct load *l, assent_txn *t, int64_t account, const char *before,
                          const char *behind, int64_t rows)
{
    char text[256];
    const struct load_key guard = key_of(l, account);
    snprintf(text, sizeof text, "%s%" PRId64 "%s", before, l->number * ACCOUNTS_MAX + account,
             behind);
    load_must(assent_guard(t, guard.text, guard.len));
    load_must(assent_sql(t, database_of(l, account), text, NULL, 0, rows));
}

static bool sql_begin(const struct load *l, assent_txn *t, uint32_t *next)
{
    char money[16];
    bool any = *next < (uint32_t)l->keys;
    snprintf(money, sizeof money, ", %d)", LOAD_MONEY);
    for (; *next < (uint32_t)l->keys; ++*next) {
        const struct load_key key = key_of(l, *next);
        if (database_of(l, *next) == NULL) {
            load_check_number(t, &key, HISTORY_NIL);
            load_put_number(t, &key, LOAD_MONEY);
        } else {
            add_statement(l, t, *next, "DELETE FROM assent_chaos WHERE account = ", "",
                          ASSENT_ANY_ROWS);
            add_statement(l, t, *next, "INSERT INTO assent_chaos VALUES (", money, 1);
        }
    }
    return any;
}

static void note_accounts(struct load_client *c, const assent_txn *t, uint32_t op, const void *arg)
{
    assent_entry e;
    assent_rows rows;
    size_t statement = 0;
    (void)arg;
    for (int i = 0; i < c->load->keys; i++) {
        c->numbers[i] = HISTORY_NIL;
        if (database_of(c->load, i) == NULL)
            continue;
        load_must(assent_txn_rows(t, statement++, &rows));
        if (rows.rows == 1)
            number_parse(sql_value_bytes(rows.value), &c->numbers[i]);
    }
    for (size_t i = 0; assent_txn_entry(t, i, &e) == ASSENT_OK; i++)
        if (load_entry_number(&e) != ACCOUNTS_MAX)
            c->numbers[load_entry_number(&e)] = load_entry_value(&e, HISTORY_NIL);
    load_found(c, op, 0, c->numbers, (uint32_t)c->load->keys);
}

static assent_status read_accounts(struct load_client *c)
{
    const struct micro m = {.kind = MICRO_READ};
    const struct load_key counter = branch_counter(c->load);
    assent_txn *t = assent_txn_new(c->db);
    if (c->load->all->site->scenario->branch_program != NULL)
        load_must(assent_read(t, counter.text, counter.len));
    for (int i = 0; i < c->load->keys; i++) {
        const struct load_key key = key_of(c->load, i);
        if (database_of(c->load, i) == NULL)
            load_must(assent_read(t, key.text, key.len));
        else
            add_statement(c->load, t, i, "SELECT balance FROM assent_chaos WHERE account = ",
                          c->load->all->site->scenario->branch_program == NULL ? "" : " FOR UPDATE",
                          ASSENT_ANY_ROWS);
    }
    return load_commit(c, t, load_invoke(c, LEVEL_TRANSACTION, &m, 1), note_accounts, NULL);
}

static void pay(const struct load *l, assent_txn *t, int64_t account, int64_t amount)
{
    char update[160];
    const struct load_key key = key_of(l, account);
    snprintf(update, sizeof update,
             "UPDATE assent_chaos SET balance = balance + %" PRId64 " WHERE balance >= %" PRId64
             " AND account = ",
             amount, -amount);
    if (database_of(l, account) == NULL)
        load_must(assent_add(t, key.text, key.len, amount, &(assent_bounds){.has_lower = true}));
    else
        add_statement(l, t, account, update, "", 1);
}

/* If the program fails, as it does when the table's constraint refuses an overdraft, nothing is
 * prepared and the commit aborts. */
static void pay_in_branch(struct load_client *c, assent_txn *t, int64_t account, int64_t amount)
{
    const struct site *s = c->load->all->site;
    const struct cluster_node *node = cluster_node_named(s->cluster, database_of(c->load, account));
    char name[ASSENT_BRANCH_TEXT];
    struct writer text = {0};
    load_must(assent_branch_name_within(c->db, node->name, BRANCH_MS, name));
    const struct sql_branch_statements around =
        sql_branch_statements(node->database.dialect, node->database.journal, name);
    writer_format(&text,
                  "%s; UPDATE assent_chaos SET balance = balance + %" PRId64
                  " WHERE account = %" PRId64,
                  around.begin, amount, c->load->number * ACCOUNTS_MAX + account);
    for (int i = 0; i < around.prepares; i++)
        writer_format(&text, "; %s", around.prepare[i]);
    writer_u8(&text, 0);
    char *url = s->deployment == NULL
                    ? xstrdup(node->database.url)
                    : server_application_url(
                          &s->deployment->server[participant_database(s->scenario, node->name)], 0);
    process_run((char *const[]){s->scenario->branch_program, url, (char *)text.data, NULL});
    free(url);
    writer_free(&text);
    load_must(assent_branch_add(t, name));
}

static assent_status sql_step(struct load_client *c)
{
    const uint64_t keys = (uint64_t)c->load->keys, from = load_below(c, keys);
    if (load_one_in(c, READ_ONE_IN))
        return read_accounts(c);
    struct micro m = {.kind = MICRO_TRANSFER, .key = (int64_t)from};
    m.other = (int64_t)((from + 1 + load_below(c, keys - 1)) % keys);
    m.value = 1 + (int64_t)load_below(c, AMOUNT_MAX);
    assent_txn *t = assent_txn_new(c->db);
    const bool branches =
        c->load->all->site->scenario->branch_program != NULL && load_one_in(c, BRANCH_ONE_IN);
    const int64_t leg[][2] = {{m.key, -m.value}, {m.other, m.value}};
    for (int i = 0; i < 2; i++)
        if (branches && database_of(c->load, leg[i][0]) != NULL)
            pay_in_branch(c, t, leg[i][0], leg[i][1]);
        else
            pay(c->load, t, leg[i][0], leg[i][1]);
    const struct load_key counter = branch_counter(c->load);
    if (branches)
        load_must(assent_add(t, counter.text, counter.len, 1, NULL));
    if (load_one_in(c, 2))
        load_must(assent_txn_no_wait(t));
    return load_commit(c, t, load_invoke(c, LEVEL_TRANSACTION, &m, 1), NULL, NULL);
}

static uint32_t sql_finals(const struct load *l)
{
    return atomic_load(&l->all->site->lost) == 0;
}

static assent_status sql_final(struct load_client *c, uint32_t i)
{
    (void)i;
    return read_accounts(c);
}

const struct load_work load_sql = {.history = WORKLOAD_BANK,
                                   .keys_most = sql_keys_most,
                                   .begin = sql_begin,
                                   .step = sql_step,
                                   .finals = sql_finals,
                                   .final = sql_final,
                                   .checks = load_bank_checks + 1};
