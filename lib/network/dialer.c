/* See lib/network/dialer.h.
 *
 *   IDLE -> LOOKING_UP (names only) -> TRYING -> UP        dialer_start, on_poll, dialer_up
 *   LOOKING_UP or TRYING -> WAITING -> LOOKING_UP ...      dialer_wait, on_wait_over
 *   UP -> WAITING                                          dialer_again
 *   any -> IDLE                                            dialer_stop
 *
 * A lookup cannot be cancelled. If the dialer is stopped and started while one runs, it waits for
 * that one again, so that threads do not pile up. */
#include "lib/network/dialer.h"

#include <stdio.h>
#include <string.h>

#include "lib/network/lookup.h"

#define POLL_MS_MAX 50u

static void dialer_look_up(struct dialer *d);

static void dialer_forget_addresses(struct dialer *d)
{
    if (d->found != NULL)
        uv_freeaddrinfo(d->found);
    d->found = d->next = NULL;
}

static void on_wait_over(uv_timer_t *timer)
{
    dialer_look_up(timer->data);
}

/* Anything between the shortest wait and twice the last, so that two nodes that lost each other, or
 * a hundred that lost the same one, do not dial in step. */
static void dialer_wait(struct dialer *d)
{
    uint32_t doublings = d->failures < 5 ? d->failures : 5;
    uint64_t longest = (uint64_t)(2 * DIALER_BACK_OFF_MS_MIN) << doublings;
    if (longest > DIALER_BACK_OFF_MS_MAX)
        longest = DIALER_BACK_OFF_MS_MAX;
    d->failures++;
    d->state = DIALER_WAITING;
    dialer_forget_addresses(d);
    uint64_t spread = longest - DIALER_BACK_OFF_MS_MIN + 1;
    uv_timer_start(&d->timer, on_wait_over, DIALER_BACK_OFF_MS_MIN + prng_below(d->prng, spread),
                   0);
}

bool dialer_numeric(const char *host, uint16_t port, struct sockaddr_storage *out)
{
    memset(out, 0, sizeof *out);
    return uv_ip4_addr(host, port, (struct sockaddr_in *)out) == 0 ||
           uv_ip6_addr(host, port, (struct sockaddr_in6 *)out) == 0;
}

bool dialer_is_reserved(const char *host)
{
    const char *domain = strrchr(host, '.');
    return domain != NULL && strcmp(domain, ".invalid") == 0;
}

static void dialer_lookup_failed(struct dialer *d, const char *reason)
{
    char why[512];
    snprintf(why, sizeof why, "looking up %.255s: %s", d->host, reason);
    dialer_wait(d);
    d->lookup_failed(d, why);
}

static void on_poll(uv_timer_t *timer)
{
    const char *why;
    struct dialer *d = timer->data;
    if (!lookup_is_for(d->lookup, d->host, d->port)) {
        dialer_look_up(d);
        return;
    }
    if (!lookup_is_done(d->lookup)) {
        d->poll_ms += d->poll_ms < POLL_MS_MAX;
        uv_timer_start(timer, on_poll, d->poll_ms, 0);
        return;
    }
    d->found = d->next = lookup_take(d->lookup, &why);
    if (d->found == NULL) {
        dialer_lookup_failed(d, why);
        return;
    }
    d->state = DIALER_TRYING;
    d->attempt(d, d->next->ai_addr);
}

static void dialer_look_up(struct dialer *d)
{
    struct sockaddr_storage address;
    if (dialer_numeric(d->host, d->port, &address)) {
        d->state = DIALER_TRYING;
        d->attempt(d, (struct sockaddr *)&address);
        return;
    }
    d->state = DIALER_LOOKING_UP;
    if (dialer_is_reserved(d->host)) {
        dialer_lookup_failed(d, uv_strerror(UV_EAI_NONAME));
        return;
    }
    if (d->lookup == NULL || lookup_is_done(d->lookup) ||
        !lookup_is_for(d->lookup, d->host, d->port)) {
        lookup_free(d->lookup);
        d->lookup = lookup_start(d->host, d->port);
    }
    d->poll_ms = 1;
    uv_timer_start(&d->timer, on_poll, d->poll_ms, 0);
}

void dialer_init(struct dialer *d)
{
    d->timer.data = d;
    uv_timer_init(d->loop, &d->timer);
}

void dialer_start(struct dialer *d)
{
    if (d->state == DIALER_IDLE && !d->closing)
        dialer_look_up(d);
}

void dialer_turn(struct dialer *d, const char *host, uint16_t port)
{
    d->host = host;
    d->port = port;
}

void dialer_move(struct dialer *d, const char *host, uint16_t port)
{
    dialer_turn(d, host, port);
    d->failures = 0;
}

void dialer_up(struct dialer *d)
{
    dialer_forget_addresses(d);
    d->state = DIALER_UP;
    d->up_since_ms = uv_now(d->loop);
}

void dialer_failed(struct dialer *d, bool elsewhere)
{
    if (d->state != DIALER_TRYING)
        return;
    if (elsewhere && d->next != NULL && d->next->ai_next != NULL) {
        d->next = d->next->ai_next;
        d->attempt(d, d->next->ai_addr);
    } else {
        dialer_wait(d);
    }
}

void dialer_again(struct dialer *d)
{
    if ((d->state != DIALER_UP && d->state != DIALER_IDLE) || d->closing)
        return;
    /* A peer that accepts and drops at once gets no fresh start. */
    if (d->state == DIALER_UP && uv_now(d->loop) - d->up_since_ms >= DIALER_BACK_OFF_MS_MAX)
        d->failures = 0;
    dialer_wait(d);
}

void dialer_stop(struct dialer *d)
{
    uv_timer_stop(&d->timer);
    dialer_forget_addresses(d);
    d->state = DIALER_IDLE;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct dialer *d = handle->data;
    d->closed(d);
}

void dialer_close(struct dialer *d)
{
    dialer_stop(d);
    d->closing = true;
    uv_close((uv_handle_t *)&d->timer, on_timer_closed);
    lookup_free(d->lookup);
    d->lookup = NULL;
}
