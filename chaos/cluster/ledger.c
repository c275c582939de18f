#include "chaos/cluster/ledger.h"

#include <inttypes.h>
#include <jansson.h>
#include <pthread.h>
#include <uthash.h>

#include "lib/base/prng.h"
#include "lib/system/clock.h"
#include "lib/system/utc.h"

#define REFUSE_ONE_IN 10
#define MISHAP_ONE_IN 6
#define DELAY_MS_MAX  (LEDGER_CALL_TIMEOUT_MS * 3 / 2)

struct entry {
    UT_hash_handle hh;
    struct reservation reservation;
    json_t *first_call; /* It lacks the step, so it equals all other calls. */
};

struct ledger {
    pthread_mutex_t lock;
    struct entry *entries[RESERVATION_SERVICES];
    struct prng prng;
    bool mishaps;
    FILE *log;
};

struct ledger *ledger_new(uint64_t seed)
{
    struct ledger *l = xcalloc(1, sizeof *l);
    if (pthread_mutex_init(&l->lock, NULL) != 0)
        abort();
    prng_seed(&l->prng, seed);
    return l;
}

void ledger_log_to(struct ledger *l, FILE *log)
{
    pthread_mutex_lock(&l->lock);
    l->log = log;
    pthread_mutex_unlock(&l->lock);
}

void ledger_free(struct ledger *l)
{
    for (int i = 0; i < RESERVATION_SERVICES; i++) {
        struct entry *e = l->entries[i];
        HASH_CLEAR(hh, l->entries[i]);
        for (struct entry *next; e != NULL; e = next) {
            next = e->hh.next;
            json_decref(e->first_call);
            free(e);
        }
    }
    if (l->log != NULL)
        fclose(l->log);
    pthread_mutex_destroy(&l->lock);
    free(l);
}

void ledger_allow_mishaps(struct ledger *l, bool allowed)
{
    pthread_mutex_lock(&l->lock);
    l->mishaps = allowed;
    pthread_mutex_unlock(&l->lock);
}

const char *ledger_payload(int load, uint32_t op, char out[64])
{
    snprintf(out, 64, "{\"load\":%d,\"op\":%" PRIu32 "}", load, op);
    return out;
}

static void write_result(int service, uint32_t op, char out[32])
{
    snprintf(out, 32, "\"%s %" PRIu32 "\"", reservation_service_name(service), op);
}

/* Finds or creates the call's reservation. Returns NULL if the call is malformed. */
static struct reservation *reservation_of(struct ledger *l, int service, json_t *call)
{
    const char *id, *name;
    int load, op;
    struct entry *e;
    if (json_unpack(call, "{s:s, s:s, s:{s:i, s:i}}", "id", &id, "service", &name, "payload",
                    "load", &load, "op", &op) != 0 ||
        strlen(id) >= RESERVATION_ID_BYTES || strcmp(name, reservation_service_name(service)) != 0)
        return NULL;
    HASH_FIND_STR(l->entries[service], id, e);
    if (e == NULL) {
        e = xcalloc(1, sizeof *e);
        e->reservation = (struct reservation){.service = service, .load = load, .op = (uint32_t)op};
        e->reservation.refused = prng_below(&l->prng, REFUSE_ONE_IN) == 0;
        e->first_call = json_deep_copy(call);
        snprintf(e->reservation.id, sizeof e->reservation.id, "%s", id);
        HASH_ADD_STR(l->entries[service], reservation.id, e);
    }
    e->reservation.altered |= !json_equal(call, e->first_call);
    return &e->reservation;
}

/* Returns the response of a service that works. */
static struct ledger_response apply(struct reservation *r, const char *step)
{
    struct ledger_response response = {.status = 200, .body = "{}", .reservation = r};
    if (strcmp(step, "commit") == 0) {
        r->commits++;
        r->early_commit |= !r->promised;
    } else if (strcmp(step, "abort") == 0) {
        r->aborts++;
        r->refused &= r->prepares > 0;
    } else {
        r->prepares++;
        response.is_prepare = true;
        write_result(r->service, r->op, response.body);
        if (r->refused || r->aborts > 0) {
            response.status = 409;
            snprintf(response.body, sizeof response.body, "%s", r->refused ? "full" : "aborted");
        }
    }
    return response;
}

static void choose_mishap(struct ledger *l, struct ledger_response *response)
{
    static const unsigned statuses[] = {202, 307, 404, 409, 429, 500, 503};
    if (!l->mishaps || prng_below(&l->prng, MISHAP_ONE_IN) != 0)
        return;
    response->mishap = (enum mishap)(1 + prng_below(&l->prng, MISHAPS - 1));
    if (response->mishap == MISHAP_SLOW)
        response->delay_ms = (uint32_t)prng_below(&l->prng, DELAY_MS_MAX);
    else if (response->mishap == MISHAP_STATUS)
        response->status = statuses[prng_below(&l->prng, sizeof statuses / sizeof statuses[0])];
    else if (response->mishap == MISHAP_HANG_UP || response->mishap == MISHAP_GARBAGE)
        response->status = 0;
}

static void log_call(const struct ledger *l, int service, const char *step,
                     const struct ledger_response *response)
{
    static const char *const mishaps[MISHAPS] = {
        [MISHAP_NONE] = "normal",        [MISHAP_SLOW] = "slow",
        [MISHAP_STATUS] = "failed",      [MISHAP_HANG_UP] = "hung-up",
        [MISHAP_GARBAGE] = "garbage",    [MISHAP_CUT_SHORT] = "cut-short",
        [MISHAP_OVERSIZED] = "oversized"};
    char time[UTC_TEXT];
    if (l->log != NULL)
        fprintf(l->log, "%s %s %s %s %u %s\n", utc_text(clock_wall_ms(), time),
                reservation_service_name(service),
                response->reservation == NULL ? "malformed" : response->reservation->id, step,
                response->status, mishaps[response->mishap]);
}

struct ledger_response ledger_call(struct ledger *l, int service, struct bytes body)
{
    static const char *const steps[] = {"prepare", "commit", "abort"};
    struct ledger_response response = {.status = 400};
    json_t *call = json_loadb((const char *)body.data, body.len, 0, NULL);
    const char *given = json_string_value(json_object_get(call, "step")), *step = NULL;
    for (size_t i = 0; given != NULL && i < sizeof steps / sizeof steps[0]; i++)
        step = strcmp(given, steps[i]) == 0 ? steps[i] : step;
    json_object_del(call, "step");
    pthread_mutex_lock(&l->lock);
    struct reservation *r = step == NULL ? NULL : reservation_of(l, service, call);
    if (r != NULL) {
        response = apply(r, step);
        choose_mishap(l, &response);
    }
    log_call(l, service, step == NULL ? "unknown" : step, &response);
    pthread_mutex_unlock(&l->lock);
    json_decref(call);
    return response;
}

/* The status alone confirms a commit or an abort, but a prepare also needs its whole body. */
void ledger_responding(struct ledger *l, const struct ledger_response *response)
{
    if (response->status != 200)
        return;
    pthread_mutex_lock(&l->lock);
    if (!response->is_prepare)
        response->reservation->confirmed = true;
    else if (response->mishap == MISHAP_NONE || response->mishap == MISHAP_SLOW)
        response->reservation->promised = true;
    pthread_mutex_unlock(&l->lock);
}

void ledger_result(struct ledger *l, int service, int load, uint32_t op, struct bytes result)
{
    char expected[32];
    write_result(service, op, expected);
    if (bytes_equal(result, bytes_of_text(expected)))
        return;
    pthread_mutex_lock(&l->lock);
    for (struct entry *e = l->entries[service]; e != NULL; e = e->hh.next)
        e->reservation.altered |= e->reservation.load == load && e->reservation.op == op;
    pthread_mutex_unlock(&l->lock);
}

struct reservation *ledger_reservations(struct ledger *l, int load, size_t *n)
{
    struct writer all = {0};
    pthread_mutex_lock(&l->lock);
    for (int i = 0; i < RESERVATION_SERVICES; i++)
        for (const struct entry *e = l->entries[i]; e != NULL; e = e->hh.next)
            if (e->reservation.load == load)
                writer_raw(&all, &e->reservation, sizeof e->reservation);
    pthread_mutex_unlock(&l->lock);
    *n = all.len / sizeof(struct reservation);
    return (struct reservation *)all.data;
}
