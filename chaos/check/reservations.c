#include "chaos/check/reservations.h"

#include <inttypes.h>

/* The reservations of one operation. A service that it never reached has NULL. */
struct booking {
    const struct reservation *at[RESERVATION_SERVICES];
};

static bool calls_service(const struct operation *o, int service)
{
    return o->micro[0].kind == MICRO_ADD && (o->micro[0].other >> service & 1) != 0;
}

static enum verdict fail(const struct history *h, const struct reservation *r, enum anomaly anomaly,
                         const char *what, struct finding *out)
{
    char who[OP_TEXT_BYTES];
    finding_failed(out, anomaly,
                   "the reservation %s at %s %s; it got %" PRIu32 " prepare, %" PRIu32
                   " commit and %" PRIu32 " abort calls",
                   r->id, reservation_service_name(r->service), what, r->prepares, r->commits,
                   r->aborts);
    if (r->op < h->n) {
        finding_say(out, " for %s", op_text(h, r->op, who));
        finding_op(out, r->op);
    }
    return out->verdict;
}

static bool was_requested(const struct history *h, const struct reservation *r)
{
    char txid[TXID_TEXT_BYTES];
    return r->op < h->n && calls_service(&h->op[r->op], r->service) &&
           strncmp(r->id, txid_text(&h->op[r->op].txid, txid), TXID_TEXT_BYTES - 1) == 0;
}

/* Checks the rules that hold whatever the outcome is. */
static enum verdict check_calls(const struct history *h, const struct reservation *r, unsigned lost,
                                struct finding *out)
{
    if (!was_requested(h, r))
        return fail(h, r, ANOMALY_WRONG_CALL, "was not requested by its transaction", out);
    if (r->altered)
        return fail(h, r, ANOMALY_WRONG_CALL, "had a call or a result that was altered", out);
    if (r->commits > 0 && r->aborts > 0)
        return fail(h, r, ANOMALY_WRONG_OUTCOME, "was both committed and aborted", out);
    if (r->early_commit)
        return fail(h, r, ANOMALY_WRONG_CALL, "was committed without a successful prepare", out);
    if (!r->confirmed && (lost >> r->service & 1) == 0)
        return fail(h, r, ANOMALY_LEFT_OPEN,
                    r->commits + r->aborts == 0
                        ? "was neither committed nor aborted"
                        : "is open because a call that failed was not repeated",
                    out);
    return VERDICT_HELD;
}

/* If the client never learned the outcome, the services must at least agree with each other. */
static bool has_committed(const struct operation *o, const struct booking *b)
{
    bool any = false;
    for (int i = 0; i < RESERVATION_SERVICES; i++)
        any |= b->at[i] != NULL && b->at[i]->commits > 0;
    return o->result == RESULT_OK || (o->result != RESULT_FAIL && any);
}

static enum verdict check_outcome(const struct history *h, uint32_t op, const struct booking *b,
                                  struct finding *out)
{
    char who[OP_TEXT_BYTES];
    const bool committed = has_committed(&h->op[op], b);
    for (int i = 0; i < RESERVATION_SERVICES; i++) {
        const struct reservation *r = b->at[i];
        if (r != NULL && !committed && r->commits > 0)
            return fail(h, r, ANOMALY_WRONG_OUTCOME, "was committed, but its transaction aborted",
                        out);
        if (r != NULL && committed && r->aborts > 0)
            return fail(h, r, ANOMALY_WRONG_OUTCOME, "was aborted, but its transaction committed",
                        out);
        if (committed && calls_service(&h->op[op], i) && (r == NULL || !r->promised)) {
            finding_failed(out, ANOMALY_WRONG_OUTCOME, "%s committed without a reservation at %s",
                           op_text(h, op, who), reservation_service_name(i));
            finding_op(out, op);
            return out->verdict;
        }
    }
    return VERDICT_HELD;
}

static enum verdict summarize(const struct reservation *all, size_t n, struct finding *out)
{
    size_t committed = 0, aborted = 0, refused = 0, repeated = 0;
    for (const struct reservation *r = all; r < all + n; r++) {
        committed += r->commits > 0;
        aborted += r->aborts > 0;
        refused += r->refused;
        repeated += r->commits + r->aborts > 1;
    }
    if (committed == 0 || aborted == 0)
        return finding_unjudged(out, "no reservation was %s; make the run longer",
                                committed == 0 ? "committed" : "aborted");
    return finding_held(out,
                        "%zu reservations were committed and %zu aborted, of which %zu had been "
                        "refused; the commit or abort was repeated for %zu",
                        committed, aborted, refused, repeated);
}

enum verdict check_reservations(const struct history *h, const struct reservation *all, size_t n,
                                unsigned lost, struct finding *out)
{
    struct booking *bookings = xcalloc((size_t)h->n + 1, sizeof *bookings);
    enum verdict v = VERDICT_HELD;
    for (const struct reservation *r = all; r < all + n && v == VERDICT_HELD; r++) {
        v = check_calls(h, r, lost, out);
        if (v != VERDICT_HELD)
            break;
        if (bookings[r->op].at[r->service] != NULL)
            v = fail(h, r, ANOMALY_WRONG_CALL, "is its transaction's second one there", out);
        bookings[r->op].at[r->service] = r;
    }
    for (uint32_t op = 0; op < h->n && v == VERDICT_HELD; op++)
        v = check_outcome(h, op, &bookings[op], out);
    free(bookings);
    return v == VERDICT_HELD ? summarize(all, n, out) : v;
}
