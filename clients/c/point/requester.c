#include "clients/c/point/requester.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/base/mutant.h"

#define POLL_US         500u
#define RETRY_US        2000u
#define RETRY_DOUBLINGS 6u
#define REPLY_US        1000000u
#define HOLD_ROUNDS     6u
#define ROUND_MS_MAX    400u /* A slower probe has waited for something else than the network. */
#define MARKING_FACTOR  4u   /* A restore point also waits for several syncs. */

static void plan(struct requester *r, enum point_step step, uint64_t at_us)
{
    r->step = step;
    r->round_us = at_us;
    r->unvoted.len = 0;
}

void requester_begin(struct requester *r, uint64_t now_us)
{
    for (size_t i = 0; i < r->n; i++)
        r->member[i].token = 0;
    r->hold_ms = r->limit_ms != 0 ? r->limit_ms : MAX(r->hold_ms, POINT_LIMIT_MS_DEFAULT);
    r->status = ASSENT_OK;
    r->wait_us = 0;
    r->ts = 0;
    plan(r, POINT_PROBE, now_us);
}

void requester_end(struct requester *r, uint64_t now_us)
{
    r->ending = true;
    plan(r, POINT_RELEASE, now_us);
}

bool requester_request(const struct requester *r, size_t i, struct point_request *out)
{
    *out = (struct point_request){.step = r->step,
                                  .limit_ms = r->hold_ms,
                                  .token = r->member[i].token,
                                  .ts = r->ending ? r->ts : 0};
    return r->step != POINT_RELEASE || r->ending || out->token != 0;
}

uint64_t requester_patience_us(const struct requester *r, uint64_t now_us)
{
    const uint64_t until_us =
        MAX(now_us + REPLY_US + (r->step == POINT_PROBE ? 0 : r->hold_ms * UINT64_C(1000)),
            r->step == POINT_PROBE ? r->deadline_us : 0);
    return r->end_by_us != 0 ? MIN(until_us, r->end_by_us) : until_us;
}

static void fail(struct requester *r, size_t i, assent_status status, const char *why)
{
    const bool own_status = status == ASSENT_DENIED || status == ASSENT_CLOSED;
    const bool final = own_status || status == ASSENT_MALFORMED || status == ASSENT_SQL_FAILED;
    if (r->final || (r->status != ASSENT_OK && !final))
        return;
    r->status = own_status ? status : ASSENT_NO_POINT;
    r->final = final;
    if (r->step == POINT_POLL && status == ASSENT_NO_POINT)
        return; /* is_drained() has named the transaction for which the hold was waiting. */
    r->culprit = i;
    snprintf(r->why, sizeof r->why, "%s", why);
}

static void replace(struct blob **place, struct bytes value)
{
    blob_unref(*place);
    *place = blob_new(value);
}

/* The first position counts, because a restore to the second must contain it. */
static void take_position(struct requester *r, size_t i, const struct point_report *report)
{
    struct requester_member *m = &r->member[i];
    if (r->timed && report->server_ms == 0)
        fail(r, i, ASSENT_SQL_FAILED, "the server has not reported its time");
    else if (report->server_ms < m->server_ms)
        fail(r, i, ASSENT_NO_POINT, "the server's clock has been set back");
    if (m->server_ms == 0) {
        replace(&m->position, report->position);
        m->second_ms = r->timed ? report->server_ms / 1000 * 1000 + 1000 : 0;
    }
    m->server_ms = report->server_ms;
}

/* Returns how long it takes until each server's second has passed. */
static uint64_t second_left_us(const struct requester *r)
{
    uint64_t left_ms = 0;
    for (const struct requester_member *m = r->member; r->timed && m < r->member + r->n; m++)
        left_ms = MAX(left_ms, MAX(m->second_ms + 1000, m->server_ms) - m->server_ms);
    return left_ms * 1000;
}

void requester_reply(struct requester *r, size_t i, assent_status status, struct bytes value,
                     const char *why)
{
    struct requester_member *m = &r->member[i];
    struct point_report report;
    if (MUTANT(POINT_RELEASE_UNCHECKED) && r->ending)
        return;
    if (status != ASSENT_OK || !point_report_read(value, &report)) {
        fail(r, i, status == ASSENT_OK ? ASSENT_MALFORMED : status, why);
    } else if (report.wait_us != 0) {
        r->wait_us = MAX(r->wait_us, report.wait_us);
        /* The rest after a failed hold must not hide the reason for that failure. */
        if (r->failures > 0 && r->status == ASSENT_OK)
            r->status = ASSENT_NO_POINT;
        fail(r, i, ASSENT_NO_POINT, "it has paused commits for other points too recently");
    } else if (r->step == POINT_HOLD || r->step == POINT_POLL) {
        m->token = report.token;
        replace(&m->voted, report.voted);
        writer_raw(&r->unvoted, report.unvoted.data, report.unvoted.len);
        if (!MUTANT(POINT_EARLY_TIMESTAMP) || r->step == POINT_HOLD)
            r->ts = MAX(r->ts, report.clock);
    } else if (r->step == POINT_MARK) {
        m->mark = report.mark;
        m->server_ms = 0;
    } else if (r->step == POINT_POSITION) {
        take_position(r, i, &report);
    }
}

static int compare_txids(const void *a, const void *b)
{
    return memcmp(a, b, TXID_BYTES);
}

/* A transaction that has not voted somewhere cannot commit while that hold lasts. */
static bool is_drained(struct requester *r)
{
    size_t unvoted = r->unvoted.len / TXID_BYTES;
    if (MUTANT(POINT_DRAINS_ALL))
        unvoted = 0;
    if (unvoted > 0)
        qsort(r->unvoted.data, unvoted, TXID_BYTES, compare_txids);
    for (size_t i = 0; i < r->n; i++) {
        for (struct reader voted = reader_of(blob_bytes(r->member[i].voted)); voted.rest.len > 0;) {
            struct txid txid;
            char text[TXID_TEXT_BYTES];
            reader_raw(&voted, txid.b, TXID_BYTES);
            if (unvoted > 0 &&
                bsearch(txid.b, r->unvoted.data, unvoted, TXID_BYTES, compare_txids) != NULL)
                continue;
            r->culprit = i;
            snprintf(r->why, sizeof r->why,
                     "transaction %s did not finish within the limit of %u ms",
                     txid_text(&txid, text), r->hold_ms);
            return false;
        }
    }
    return true;
}

static void retry(struct requester *r, uint64_t now_us)
{
    r->failures += r->wait_us == 0;
    const uint64_t pause_us = RETRY_US << MIN(r->failures, RETRY_DOUBLINGS);
    const uint64_t at_us = now_us + r->wait_us + prng_below(&r->prng, pause_us);
    if (r->final || at_us >= r->deadline_us)
        r->step = 0;
    else
        requester_begin(r, at_us);
}

static uint32_t chosen_limit_ms(const struct requester *r, uint64_t now_us)
{
    const uint64_t round_ms = now_us > r->round_us ? (now_us - r->round_us) / 1000 : 0;
    const uint64_t ms = POINT_LIMIT_MS_DEFAULT + HOLD_ROUNDS * MIN(round_ms, ROUND_MS_MAX);
    if (r->timed)
        return POINT_LIMIT_MS_MAX;
    return (uint32_t)MIN(r->marks ? MARKING_FACTOR * ms : ms, POINT_LIMIT_MS_MAX);
}

void requester_advance(struct requester *r, uint64_t now_us, hlc_ts clock)
{
    const bool failed = r->status != ASSENT_OK;
    if (r->step == POINT_PROBE && r->limit_ms == 0)
        r->hold_ms = chosen_limit_ms(r, now_us);
    if (r->ending || (r->step == POINT_PASS && !failed)) {
        r->step = 0;
    } else if (failed && (r->step == POINT_PROBE || r->step == POINT_RELEASE)) {
        retry(r, now_us);
    } else if (failed) {
        plan(r, POINT_RELEASE, now_us);
    } else if (r->step == POINT_POSITION && second_left_us(r) > 0) {
        plan(r, POINT_POSITION, now_us + second_left_us(r));
    } else if (r->step != POINT_HOLD && r->step != POINT_POLL) {
        plan(r, r->step + 1, now_us);
    } else if (is_drained(r)) {
        r->ts = MAX(r->ts, clock);
        plan(r, r->marks ? POINT_MARK : 0, now_us);
    } else {
        plan(r, POINT_POLL, now_us + POLL_US);
    }
}

void requester_free(struct requester *r)
{
    for (size_t i = 0; i < r->n; i++) {
        blob_unref(r->member[i].voted);
        blob_unref(r->member[i].position);
    }
    free(r->member);
    writer_free(&r->unvoted);
}
