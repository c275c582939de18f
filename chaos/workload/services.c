/* Transactions that call one or both of the harness's services. Most also add to a counter; the
 * others appear in the history as adds of 0. */
#include "chaos/workload/load_work.h"

#include <assent/service.h>

#include "chaos/check/counter.h"
#include "chaos/check/reservations.h"

#define READ_ONE_IN        8
#define WITHOUT_KEY_ONE_IN 3
#define FAILS_ONE_IN       8
#define AMOUNT_MAX         5

static struct ledger *ledger_of(const struct load *l)
{
    return services_ledger(l->all->site->services);
}

static void note_counter(struct load_client *c, const assent_txn *t, uint32_t op, const void *arg)
{
    assent_entry e;
    (void)arg;
    load_must(assent_txn_entry(t, 0, &e));
    const int64_t value = load_entry_value(&e, 0);
    load_found(c, op, 0, &value, 1);
}

static assent_status read_counter(struct load_client *c, int64_t number)
{
    const struct micro m = {.kind = MICRO_READ, .key = number};
    const struct load_key key = load_key_at(c->load, (int)number, "paid", number);
    assent_txn *t = assent_txn_new(c->db);
    load_must(assent_read(t, key.text, key.len));
    return load_commit(c, t, load_invoke(c, LEVEL_TRANSACTION, &m, 1), note_counter, NULL);
}

/* A client that has died reads no results, because its handle is closed. */
static void note_results(struct load_client *c, const assent_txn *t, uint32_t op, const void *arg)
{
    const struct micro *m = arg;
    pthread_mutex_lock(&c->life);
    for (int i = 0; i < RESERVATION_SERVICES && c->db != NULL; i++) {
        const void *result = NULL;
        size_t len = 0;
        if ((m->other >> i & 1) == 0)
            continue;
        if (assent_txn_call_result(t, reservation_service_name(i), &result, &len) != ASSENT_OK)
            len = 0;
        ledger_result(ledger_of(c->load), i, c->load->number, op, bytes_of(result, len));
    }
    pthread_mutex_unlock(&c->life);
}

/* Half of the transactions call both services. Some have a check that fails, so that they abort
 * although the services have reserved. */
static assent_status book(struct load_client *c, int64_t number)
{
    char payload[64];
    struct micro m = {.kind = MICRO_ADD, .key = number, .other = (1 << RESERVATION_SERVICES) - 1};
    assent_txn *t = assent_txn_new(c->db);
    if (load_one_in(c, 2))
        m.other = INT64_C(1) << load_below(c, RESERVATION_SERVICES);
    if (!load_one_in(c, WITHOUT_KEY_ONE_IN)) {
        const struct load_key key = load_key_at(c->load, (int)number, "paid", number);
        const struct load_key absent = load_key_at(c->load, (int)number, "absent", number);
        m.value = 1 + (int64_t)load_below(c, AMOUNT_MAX);
        load_must(assent_add(t, key.text, key.len, m.value, NULL));
        if (load_one_in(c, FAILS_ONE_IN))
            load_check_number(t, &absent, 1);
    }
    if (load_one_in(c, 2))
        load_must(assent_txn_no_wait(t));
    const uint32_t op = load_invoke(c, LEVEL_TRANSACTION, &m, 1);
    ledger_payload(c->load->number, op, payload);
    for (int i = 0; i < RESERVATION_SERVICES; i++)
        if ((m.other >> i & 1) != 0)
            load_must(assent_call(t, reservation_service_name(i), payload, strlen(payload)));
    return load_commit(c, t, op, note_results, &m);
}

static assent_status services_step(struct load_client *c)
{
    const int64_t number = (int64_t)load_below(c, (uint64_t)c->load->keys);
    return load_one_in(c, READ_ONE_IN) ? read_counter(c, number) : book(c, number);
}

static uint32_t services_finals(const struct load *l)
{
    return (uint32_t)l->keys;
}

static assent_status services_final(struct load_client *c, uint32_t i)
{
    return load_place_lives(c->load, (int)i) && load_turn(c, i) ? read_counter(c, i) : ASSENT_OK;
}

static enum verdict check_ended(const struct load *l, struct finding *out)
{
    const struct site *site = l->all->site;
    unsigned lost = 0;
    size_t n;
    for (int i = 0; i < RESERVATION_SERVICES; i++)
        if (!site_has(site, site_node(site, reservation_service_name(i))))
            lost |= 1u << i;
    struct reservation *all = ledger_reservations(ledger_of(l), l->number, &n);
    const enum verdict verdict = check_reservations(l->history, all, n, lost, out);
    free(all);
    return verdict;
}

static enum verdict check_sum(const struct load *l, struct finding *out)
{
    return check_counter(l->history, out);
}

static const struct load_check services_checks[] = {
    {"reservations", "every reservation ends as its transaction did", check_ended, PLANT_OUTCOME},
    {"sum", "a counter is the sum of its adds", check_sum, PLANT_READ},
    {0},
};

const struct load_work load_services = {.history = WORKLOAD_COUNTER,
                                        .step = services_step,
                                        .finals = services_finals,
                                        .final = services_final,
                                        .checks = services_checks};
