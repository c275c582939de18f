/* chaos/check/reservations, with the reservations that chaos/cluster/ledger records from calls. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "chaos/check/plant.h"
#include "chaos/check/reservations.h"
#include "chaos/cluster/ledger.h"

enum { SEATS = 1, ROOMS = 2, BOTH = 3, SEED = 1 };

struct world {
    struct history *history;
    struct ledger *ledger;
    struct finding finding;
};

static struct txid txid_of(uint32_t op)
{
    return txid_make(1000, 0, op);
}

static uint32_t transaction(struct world *w, int64_t services, enum op_result result)
{
    const struct micro m = {.kind = MICRO_ADD, .other = services};
    const int64_t now_ns = w->history->n;
    const uint32_t op = history_invoke(w->history, 0, 0, LEVEL_TRANSACTION, now_ns, &m, 1);
    const struct txid txid = txid_of(op);
    history_txid(w->history, op, &txid);
    if (result == RESULT_OK)
        history_ok(w->history, op, now_ns, 1);
    else if (result == RESULT_FAIL)
        history_fail(w->history, op, now_ns);
    else
        history_info(w->history, op, now_ns);
    return op;
}

/* Each letter is a call: p, c or a for one that succeeds, and P, C or A for one with status 500.
 * The letter t is a prepare whose response is cut short. Three letters change the later calls: n
 * their `created`, i the suffix of their id, and x their txid. The letter r is a wrong result. */
static void send_calls(struct world *w, int service, uint32_t op, const char *calls)
{
    char body[256], id[TXID_TEXT_BYTES], payload[64];
    int created = 1, suffix = 1;
    struct txid txid = txid_of(op);
    for (const char *c = calls; *c != '\0'; c++) {
        created += *c == 'n';
        suffix += *c == 'i';
        txid = *c == 'x' ? txid_of(op + 1) : txid;
        if (*c == 'r')
            ledger_result(w->ledger, service, 0, op, bytes_of_text("\"other\""));
        if (strchr("nixr", *c) != NULL)
            continue;
        snprintf(body, sizeof body,
                 "{\"step\":\"%s\",\"id\":\"%s-%d\",\"service\":\"%s\",\"created\":%d,"
                 "\"payload\":%s}",
                 strchr("pPt", *c) != NULL  ? "prepare"
                 : strchr("cC", *c) != NULL ? "commit"
                                            : "abort",
                 txid_text(&txid, id), suffix, reservation_service_name(service), created,
                 ledger_payload(0, op, payload));
        struct ledger_response response = ledger_call(w->ledger, service, bytes_of_text(body));
        response.status = strchr("PCA", *c) != NULL ? 500 : 200; /* This overrides a refusal. */
        response.mishap = *c == 't' ? MISHAP_CUT_SHORT : MISHAP_NONE;
        ledger_responding(w->ledger, &response);
    }
}

static struct world *world_new(void)
{
    struct world *w = xcalloc(1, sizeof *w);
    w->history = history_new(WORKLOAD_COUNTER, 1);
    w->ledger = ledger_new(SEED);
    return w;
}

static void world_free(struct world *w)
{
    history_free(w->history);
    ledger_free(w->ledger);
    free(w);
}

static enum verdict judge(struct world *w, unsigned lost)
{
    size_t n;
    struct reservation *all = ledger_reservations(w->ledger, 0, &n);
    const enum verdict verdict = check_reservations(w->history, all, n, lost, &w->finding);
    free(all);
    return verdict;
}

static const struct row {
    int64_t services;
    enum op_result result;
    const char *seats, *rooms;
    unsigned lost;
    enum anomaly anomaly;
    const char *says;
} rows[] = {
    {BOTH, RESULT_OK, "pc", "PpCCcp", 0, ANOMALY_NONE, "3 reservations were committed"},
    {BOTH, RESULT_FAIL, "pAa", "ap", 0, ANOMALY_NONE, "3 aborted"},
    {BOTH, RESULT_FAIL, "ta", "", 0, ANOMALY_NONE, "2 aborted"},
    {BOTH, RESULT_INFO, "pc", "pc", 0, ANOMALY_NONE, "3 reservations were committed"},
    {BOTH, RESULT_INFO, "pa", "", 0, ANOMALY_NONE, "2 aborted"},
    {BOTH, RESULT_OK, "pc", "p", ROOMS, ANOMALY_NONE, "2 reservations were committed"},
    {BOTH, RESULT_OK, "pc", "p", SEATS, ANOMALY_LEFT_OPEN, "at rooms was neither"},
    {SEATS, RESULT_FAIL, "P", "", 0, ANOMALY_LEFT_OPEN, "at seats was neither"},
    {SEATS, RESULT_OK, "pCC", "", 0, ANOMALY_LEFT_OPEN, "not repeated"},
    {SEATS, RESULT_FAIL, "pA", "", 0, ANOMALY_LEFT_OPEN, "not repeated"},
    {SEATS, RESULT_OK, "pAc", "", 0, ANOMALY_WRONG_OUTCOME, "both committed and aborted"},
    {SEATS, RESULT_FAIL, "pc", "", 0, ANOMALY_WRONG_OUTCOME, "its transaction aborted"},
    {BOTH, RESULT_OK, "pc", "pa", ROOMS, ANOMALY_WRONG_OUTCOME, "its transaction committed"},
    {BOTH, RESULT_INFO, "pa", "pc", 0, ANOMALY_WRONG_OUTCOME, "at seats was aborted"},
    {BOTH, RESULT_OK, "pc", "", 0, ANOMALY_WRONG_OUTCOME, "without a reservation at rooms"},
    {BOTH, RESULT_OK, "pc", "P", ROOMS, ANOMALY_WRONG_OUTCOME, "without a reservation at rooms"},
    {SEATS, RESULT_OK, "tc", "", 0, ANOMALY_WRONG_CALL, "without a successful prepare"},
    {SEATS, RESULT_OK, "cp", "", 0, ANOMALY_WRONG_CALL, "without a successful prepare"},
    {SEATS, RESULT_OK, "pc", "pc", 0, ANOMALY_WRONG_CALL, "at rooms was not requested"},
    {SEATS, RESULT_OK, "xpc", "", 0, ANOMALY_WRONG_CALL, "was not requested"},
    {SEATS, RESULT_OK, "pnc", "", 0, ANOMALY_WRONG_CALL, "altered"},
    {SEATS, RESULT_OK, "pcr", "", 0, ANOMALY_WRONG_CALL, "altered"},
    {SEATS, RESULT_OK, "pcipc", "", 0, ANOMALY_WRONG_CALL, "second one"},
};

static void each_sequence_of_calls_is_judged(void **state)
{
    (void)state;
    for (const struct row *row = rows; row < rows + sizeof rows / sizeof rows[0]; row++) {
        struct world *w = world_new();
        send_calls(w, 0, transaction(w, SEATS, RESULT_OK), "pc");
        send_calls(w, 1, transaction(w, ROOMS, RESULT_FAIL), "pa");
        const uint32_t op = transaction(w, row->services, row->result);
        send_calls(w, 0, op, row->seats);
        send_calls(w, 1, op, row->rooms);
        if (judge(w, row->lost) != (row->anomaly == ANOMALY_NONE ? VERDICT_HELD : VERDICT_FAILED) ||
            w->finding.anomaly != row->anomaly || strstr(w->finding.text, row->says) == NULL)
            fail_msg("row %d: %s", (int)(row - rows), w->finding.text);
        world_free(w);
    }
}

static void a_verdict_needs_a_commit_and_an_abort(void **state)
{
    (void)state;
    struct world *w = world_new();
    assert_int_equal(judge(w, 0), VERDICT_UNJUDGED);
    send_calls(w, 0, transaction(w, SEATS, RESULT_OK), "pc");
    assert_int_equal(judge(w, 0), VERDICT_UNJUDGED);
    world_free(w);
}

static void a_falsified_outcome_is_found(void **state)
{
    (void)state;
    struct plant p;
    struct world *w = world_new();
    send_calls(w, 0, transaction(w, SEATS, RESULT_FAIL), "pa");
    assert_false(plant_history(&p, w->history, PLANT_OUTCOME));
    send_calls(w, 0, transaction(w, SEATS, RESULT_OK), "pc");
    assert_true(plant_history(&p, w->history, PLANT_OUTCOME));
    assert_int_equal(judge(w, 0), VERDICT_FAILED);
    plant_undo(&p);
    assert_int_equal(judge(w, 0), VERDICT_HELD);
    world_free(w);
}

static void a_malformed_call_is_rejected(void **state)
{
    (void)state;
    static const char *const bodies[] = {"", "[]", "{\"step\":\"prepare\"}", "{\"step\":\"x\"}"};
    struct world *w = world_new();
    for (size_t i = 0; i < sizeof bodies / sizeof bodies[0]; i++)
        assert_int_equal(ledger_call(w->ledger, 0, bytes_of_text(bodies[i])).status, 400);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_sequence_of_calls_is_judged),
        cmocka_unit_test(a_verdict_needs_a_commit_and_an_abort),
        cmocka_unit_test(a_falsified_outcome_is_found),
        cmocka_unit_test(a_malformed_call_is_rejected),
    };
    return cmocka_run_group_tests_name("check_reservations", tests, NULL, NULL);
}
